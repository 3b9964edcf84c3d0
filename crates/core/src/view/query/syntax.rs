//! Reads the text of a query with the crate `sqlparser`, and gives names and positions to its parts.
//!
//! Invariant: a syntax tree can be thousands of levels deep, so nothing prints it or asks for its span; both recurse.

use sqlparser::ast::{Expr, Ident, ObjectName, Query};
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Location, Token, TokenWithSpan, Tokenizer};

/// Maximum bytes of a query.
const TEXT_BYTES_MAX: usize = 16 << 10;
/// Maximum nesting of expressions.
pub(super) const DEPTH_MAX: usize = 64;
/// Maximum tokens other than literals and commas. The parser's own limit does not count a chain such as `1 + 1 + …`.
const TOKENS_MAX: usize = 2_000;
/// Maximum occurrences of SELECT and JOIN.
const CLAUSES_MAX: usize = 8;
/// Maximum patterns, each of which is compiled into an automaton.
const PATTERNS_MAX: usize = 100;
/// Bytes of the stack on which a query is parsed and compiled. Unoptimised, the parser takes about 100 kB for a level.
const STACK_BYTES: usize = if cfg!(debug_assertions) { 32 << 20 } else { 4 << 20 };
/// Maximum levels of the parser. The query and its clauses take a few too.
const LEVELS_MAX: usize = DEPTH_MAX + 4;
const MESSAGE_CHARACTERS_MAX: usize = 160;
/// Position of errors that concern the whole query.
pub(super) const START: Location = Location { line: 1, column: 1 };

/// Error in the query of a view.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{problem}, at line {line}, column {column}")]
pub struct QueryError {
    /// Description of the error.
    pub problem: String,
    /// Remedy, as a sentence.
    pub hint: String,
    /// Line in the query, from 1.
    pub line: u64,
    /// Character in the line, from 1.
    pub column: u64,
}

pub(super) type Result<T> = std::result::Result<T, QueryError>;

pub(super) fn refuse<T>(at: Location, problem: impl Into<String>, hint: impl Into<String>) -> Result<T> {
    Err(QueryError { problem: problem.into(), hint: hint.into(), line: at.line.max(1), column: at.column.max(1) })
}

pub(super) const SEE_MANUAL: &str = "\"Views in SQL\" in the manual lists what a view can use.";

pub(super) const JOIN_VIEWS: &str = "Define a view of each stream, and join them in an ordinary view: CREATE VIEW report AS \
                                     SELECT * FROM a JOIN b USING (key).";

pub(super) fn too_deep<T>(at: Location) -> Result<T> {
    refuse(
        at,
        format!("the query has more than {DEPTH_MAX} levels"),
        "Shorten the expression; IN can replace many ORs.",
    )
}

/// A parsed query, with its tokens for the positions of clauses.
pub(super) struct Syntax {
    pub query: Box<Query>,
    tokens: Vec<TokenWithSpan>,
}

impl Syntax {
    /// Parses a query and passes it to `f`, on a stack of their own, so that a small one of the caller does no harm.
    pub fn with<T>(text: &str, f: impl FnOnce(&Syntax) -> Result<T>) -> Result<T> {
        stacker::grow(STACK_BYTES, || f(&Syntax::parse(text)?))
    }

    fn parse(text: &str) -> Result<Syntax> {
        let split = "Split it into several views.";
        if text.len() > TEXT_BYTES_MAX {
            return refuse(START, format!("the query is longer than {TEXT_BYTES_MAX} bytes"), split);
        }
        if text.contains('\0') {
            return refuse(START, "the query contains a NUL character", "Save it as UTF-8.");
        }
        let dialect = PostgreSqlDialect {};
        let tokens = Tokenizer::new(&dialect, text).tokenize_with_location();
        let tokens = tokens.or_else(|error| syntax_error(error.location, &error.message))?;
        let counts = |token: &&TokenWithSpan| {
            !matches!(
                token.token,
                Token::Whitespace(_) | Token::Comma | Token::Number(..) | Token::SingleQuotedString(_)
            )
        };
        if let Some(token) = tokens.iter().filter(counts).nth(TOKENS_MAX) {
            return refuse(
                token.span.start,
                format!("the query has more than {TOKENS_MAX} words and operators"),
                split,
            );
        }
        check_nesting(&tokens)?;
        let is_match = |token: &&TokenWithSpan| match &token.token {
            Token::Word(word) => matches!(word.keyword, Keyword::LIKE | Keyword::ILIKE),
            Token::Tilde | Token::TildeAsterisk => true,
            other => matches!(other, Token::ExclamationMarkTilde | Token::ExclamationMarkTildeAsterisk),
        };
        if let Some(token) = tokens.iter().filter(is_match).nth(PATTERNS_MAX) {
            return refuse(token.span.start, format!("the query has more than {PATTERNS_MAX} patterns"), split);
        }
        let mut parser =
            Parser::new(&dialect).with_recursion_limit(LEVELS_MAX).with_tokens_with_locations(tokens.clone());
        let query = match parser.parse_query() {
            Ok(query) => query,
            Err(ParserError::RecursionLimitExceeded) => return too_deep(START),
            Err(ParserError::ParserError(message) | ParserError::TokenizerError(message)) => {
                let end = tokens.last().map_or(START, |token| token.span.end);
                let (message, at) = split_position(&message).unwrap_or((&message, end));
                return syntax_error(at, message);
            }
        };
        while parser.consume_token(&Token::SemiColon) {}
        match parser.peek_token() {
            TokenWithSpan { token: Token::EOF, .. } => Ok(Syntax { query, tokens }),
            TokenWithSpan { token, span } => syntax_error(span.start, &format!("unexpected {token}")),
        }
    }

    /// Returns the position of the last occurrence of a keyword or a quoted text.
    pub fn position_of(&self, wanted: &str) -> Location {
        let is_it = |token: &&TokenWithSpan| match &token.token {
            Token::Word(word) => word.value.eq_ignore_ascii_case(wanted),
            Token::SingleQuotedString(text) => text == wanted,
            _ => false,
        };
        self.tokens.iter().rfind(is_it).map_or(START, |token| token.span.start)
    }
}

/// Refuses what would exhaust the stack of a thread. The parser's limit counts neither a chain of JOINs nor nested
/// lists of columns, and it recurses for both.
fn check_nesting(tokens: &[TokenWithSpan]) -> Result<()> {
    let (mut depth, mut clauses) = (0_usize, 0);
    for TokenWithSpan { token, span } in tokens {
        match token {
            Token::LParen => depth += 1,
            Token::RParen => depth = depth.saturating_sub(1),
            Token::Word(word) if matches!(word.keyword, Keyword::SELECT | Keyword::JOIN) => clauses += 1,
            _ => {}
        }
        if depth > LEVELS_MAX {
            return too_deep(START);
        }
        if clauses > CLAUSES_MAX {
            return refuse(span.start, "a view cannot use joins, or so many subqueries", JOIN_VIEWS);
        }
    }
    Ok(())
}

fn syntax_error<T>(at: Location, message: &str) -> Result<T> {
    let message = message.replace("Expected: ", "expected ").replace("found: EOF", "found the end");
    // The message quotes a token, which can be long.
    let message: String = message.replace("found: ", "found ").chars().take(MESSAGE_CHARACTERS_MAX).collect();
    refuse(at, format!("syntax error: {message}"), "A view is one statement: SELECT … FROM stream GROUP BY ….")
}

/// Separates a message of the parser from the position at its end.
fn split_position(message: &str) -> Option<(&str, Location)> {
    let (message, position) = message.rsplit_once(" at Line: ")?;
    let (line, column) = position.split_once(", Column: ")?;
    Some((message, Location { line: line.parse().ok()?, column: column.parse().ok()? }))
}

/// Returns a name as PostgreSQL reads it: in lower case, unless it is quoted.
pub(super) fn name(ident: &Ident) -> Result<String> {
    match ident.quote_style {
        None => Ok(ident.value.to_ascii_lowercase()),
        Some('"') => Ok(ident.value.clone()),
        Some(_) => refuse(ident.span.start, "a text stands in place of a name", "Put names in double quotes."),
    }
}

/// Returns a name that may be qualified, with dots between its parts, and its position.
pub(super) fn qualified_name(object: &ObjectName) -> Result<(String, Location)> {
    let parts = || object.0.iter().filter_map(|part| part.as_ident());
    let names = parts().map(name).collect::<Result<Vec<_>>>()?;
    Ok((names.join("."), parts().next().map_or(START, |first| first.span.start)))
}

/// Returns an expression without the parentheses around it.
pub(super) fn bare(mut expr: &Expr) -> &Expr {
    while let Expr::Nested(inner) = expr {
        expr = inner;
    }
    expr
}

/// Returns the position of the first name or literal of an expression, or None for unusual syntax.
pub(super) fn position(mut expr: &Expr) -> Option<Location> {
    loop {
        expr = match expr {
            Expr::Identifier(ident) => return Some(ident.span.start),
            Expr::CompoundIdentifier(idents) => return Some(idents.first()?.span.start),
            Expr::Value(value) => return Some(value.span.start),
            Expr::TypedString(typed) => return Some(typed.value.span.start),
            Expr::Function(function) => return Some(function.name.0.first()?.as_ident()?.span.start),
            Expr::Case { case_token, .. } => return Some(case_token.0.span.start),
            Expr::Subquery(query) | Expr::Exists { subquery: query, .. } => {
                return Some(query.body.as_select()?.select_token.0.span.start);
            }
            Expr::Interval(interval) => &interval.value,
            Expr::Array(array) => array.elem.first()?,
            Expr::Tuple(items) => items.first()?,
            Expr::Rollup(sets) | Expr::Cube(sets) | Expr::GroupingSets(sets) => sets.iter().flatten().next()?,
            Expr::Nested(first)
            | Expr::IsNull(first)
            | Expr::IsNotNull(first)
            | Expr::IsTrue(first)
            | Expr::IsFalse(first)
            | Expr::IsNotTrue(first)
            | Expr::IsNotFalse(first)
            | Expr::AllOp { left: first, .. }
            | Expr::SimilarTo { expr: first, .. }
            | Expr::Ceil { expr: first, .. }
            | Expr::Floor { expr: first, .. }
            | Expr::Position { expr: first, .. }
            | Expr::Trim { expr: first, .. }
            | Expr::Overlay { expr: first, .. }
            | Expr::IsDistinctFrom(first, _)
            | Expr::IsNotDistinctFrom(first, _)
            | Expr::BinaryOp { left: first, .. }
            | Expr::AnyOp { left: first, .. }
            | Expr::CompoundFieldAccess { root: first, .. }
            | Expr::AtTimeZone { timestamp: first, .. }
            | Expr::In { expr: first, .. }
            | Expr::Between { expr: first, .. }
            | Expr::Like { expr: first, .. }
            | Expr::ILike { expr: first, .. }
            | Expr::UnaryOp { expr: first, .. }
            | Expr::Cast { expr: first, .. }
            | Expr::Extract { expr: first, .. }
            | Expr::Substring { expr: first, .. }
            | Expr::Collate { expr: first, .. } => first,
            _ => return None,
        };
    }
}

/// Returns the name that PostgreSQL gives a column without an alias, if it takes it from a column or function.
pub(super) fn default_name(mut expr: &Expr) -> Result<String> {
    loop {
        let ident = match expr {
            Expr::Identifier(ident) => Some(ident),
            Expr::CompoundIdentifier(idents) => idents.last(),
            Expr::Function(call) => call.name.0.last().and_then(|last| last.as_ident()),
            Expr::Extract { .. } => return Ok("extract".to_owned()),
            Expr::Ceil { .. } => return Ok("ceil".to_owned()),
            Expr::Floor { .. } => return Ok("floor".to_owned()),
            Expr::Nested(inner) | Expr::Cast { expr: inner, .. } | Expr::Collate { expr: inner, .. } => {
                expr = inner;
                continue;
            }
            _ => None,
        };
        return ident.map_or(Ok(String::new()), name);
    }
}
