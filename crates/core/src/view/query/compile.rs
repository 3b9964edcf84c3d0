//! Turns the syntax of an expression into a typed expression, by PostgreSQL's rules.

use sqlparser::ast::{
    self, AccessExpr, BinaryOperator, CastKind, CeilFloorKind, DataType, DateTimeField, Expr, InTarget, SelectItem,
    SelectItemQualifiedWildcardKind, Subscript, TrimWhereField, UnaryOperator,
};
use sqlparser::tokenizer::Location;

use super::aggregation::{self, Aggregates, FIRST_OF_ARRAY};
use super::clauses::UNITE_VIEWS;
use super::expression::Operator;
use super::infix::at_path;
use super::literal::{self, cast, literal, number, target};
use super::operator::Unary;
use super::scope::Scope;
use super::syntax::{
    DEPTH_MAX, Result, SEE_MANUAL, bare, default_name, name, position, qualified_name, refuse, too_deep,
};
use super::types::{CAST_STAMP, Typed, comparable, unify};
use super::value::{Type, Value};
use super::{function, pattern};

/// Compiles expressions at one level of nesting.
#[derive(Clone, Copy)]
pub(super) struct Compiler<'a> {
    pub scope: &'a Scope,
    /// None where no aggregate may stand.
    pub aggregates: Option<&'a Aggregates>,
    /// True if the trailing zeros of a number can show in the result: in a text, or in the digits of a quotient.
    pub needs_scale: bool,
    depth: usize,
    /// Position of the surrounding expression or clause.
    pub at: Location,
}

impl<'a> Compiler<'a> {
    pub fn new(scope: &'a Scope, at: Location) -> Compiler<'a> {
        Compiler { scope, aggregates: None, needs_scale: false, depth: 0, at }
    }

    pub fn with_aggregates(self, aggregates: &'a Aggregates) -> Compiler<'a> {
        Compiler { aggregates: Some(aggregates), ..self }
    }

    pub fn with_scale(self) -> Compiler<'a> {
        Compiler { needs_scale: true, ..self }
    }

    /// Compiles the columns of a `SELECT`. A name may be empty.
    pub fn select_list(self, list: &[SelectItem]) -> Result<Vec<(String, Typed)>> {
        let mut columns = Vec::new();
        for item in list {
            match item {
                SelectItem::UnnamedExpr(expr) => columns.push((default_name(expr)?, self.or_stamp(expr)?.settled()?)),
                SelectItem::ExprWithAlias { expr, alias } => {
                    columns.push((name(alias)?, self.or_stamp(expr)?.settled()?))
                }
                SelectItem::Wildcard(star) => columns.extend(self.scope.all(None, star.wildcard_token.0.span.start)?),
                SelectItem::QualifiedWildcard(SelectItemQualifiedWildcardKind::ObjectName(table), _) => {
                    let (table, at) = qualified_name(table)?;
                    columns.extend(self.scope.all(Some(&table), at)?);
                }
                _ => return refuse(self.at, "cannot read the select list", "List the columns."),
            }
        }
        Ok(columns)
    }

    pub fn condition(self, expr: &Expr) -> Result<Typed> {
        self.compile(expr)?.coerce(Type::Boolean)
    }

    pub fn compile(self, expr: &Expr) -> Result<Typed> {
        match self.or_stamp(expr)? {
            Typed { kind: Type::Stamp, at, .. } => refuse(at, "hlc can only be cast, or be in ORDER BY", CAST_STAMP),
            typed => Ok(typed),
        }
    }

    /// Compiles an expression that may also be the column `hlc`.
    pub fn or_stamp(self, expr: &Expr) -> Result<Typed> {
        let at = position(expr).unwrap_or(self.at);
        if self.depth >= DEPTH_MAX {
            return too_deep(at);
        }
        let typed = Compiler { depth: self.depth + 1, at, ..self }.node(expr)?;
        // Casts and the columns of subqueries add levels to those of the syntax.
        if typed.expression.height() > 3 * DEPTH_MAX { too_deep(at) } else { Ok(typed) }
    }

    pub fn all<'e>(self, exprs: impl IntoIterator<Item = &'e Expr>) -> Result<Vec<Typed>> {
        exprs.into_iter().map(|expr| self.compile(expr)).collect()
    }

    /// Compiles the elements of `ARRAY[…]` or `'{…}'`, which may have a cast such as `::text[]`.
    pub fn array(self, expr: &Expr) -> Result<Vec<Typed>> {
        match bare(expr) {
            Expr::Cast {
                kind: CastKind::Cast | CastKind::DoubleColon,
                expr: array,
                data_type: DataType::Array(ast::ArrayElemTypeDef::SquareBracket(element_type, None)),
                format: None,
            } => self.with_scale().elements(array)?.into_iter().map(|element| cast(element, element_type)).collect(),
            other => self.elements(other),
        }
    }

    fn elements(self, expr: &Expr) -> Result<Vec<Typed>> {
        match bare(expr) {
            Expr::Array(array) => self.all(&array.elem),
            other => literal::array(&self.compile(other)?),
        }
    }

    pub fn test(self, operator: Operator, operands: Vec<Typed>, is_negated: bool) -> Result<Typed> {
        Typed::call(operator, operands, Type::Boolean, self.at)?.negated_if(is_negated)
    }

    fn node(self, expr: &Expr) -> Result<Typed> {
        match expr {
            Expr::Nested(inner) => self.or_stamp(inner),
            Expr::Identifier(ident) => self.scope.column(std::slice::from_ref(ident)),
            Expr::CompoundIdentifier(idents) => self.scope.column(idents),
            Expr::Value(value) => literal(&value.value, self.at),
            Expr::TypedString(ast::TypedString { data_type, value, uses_odbc_syntax: false }) => {
                cast(literal(&value.value, self.at)?, data_type)
            }
            Expr::Cast { kind: CastKind::Cast | CastKind::DoubleColon, expr, data_type, format: None } => {
                self.cast(expr, data_type)
            }
            Expr::UnaryOp { op, expr } => self.prefix(op, expr),
            Expr::BinaryOp { left, op, right } => self.infix(left, op, right),
            Expr::Case { operand, conditions, else_result, .. } => {
                self.case(operand.as_deref(), conditions, else_result.as_deref())
            }
            Expr::Collate { expr, collation } => self.collate(expr, collation),
            Expr::Function(call) => function::compile(self, call),
            Expr::Interval(interval) => self.interval(interval),
            Expr::CompoundFieldAccess { root, access_chain } => self.subscripts(root, access_chain),
            other => self.predicate(other),
        }
    }

    fn predicate(self, expr: &Expr) -> Result<Typed> {
        let is = |tested, truth, is_same| {
            let truth = Typed::constant(Value::Boolean(truth), Type::Boolean, self.at);
            self.test(Operator::IsDistinct, vec![self.condition(tested)?, truth], is_same)
        };
        let among = |tested, list: Vec<Typed>, is_negated| {
            self.test(Operator::In, comparable([vec![self.compile(tested)?], list].concat(), false)?, is_negated)
        };
        match expr {
            Expr::IsNull(inner) => self.test(Operator::IsNull, vec![self.compile(inner)?], false),
            Expr::IsNotNull(inner) => self.test(Operator::IsNull, vec![self.compile(inner)?], true),
            Expr::IsTrue(inner) => is(inner, true, true),
            Expr::IsNotTrue(inner) => is(inner, true, false),
            Expr::IsFalse(inner) => is(inner, false, true),
            Expr::IsNotFalse(inner) => is(inner, false, false),
            Expr::IsDistinctFrom(left, right) | Expr::IsNotDistinctFrom(left, right) => {
                let operands = comparable(self.all([&**left, right])?, false)?;
                self.test(Operator::IsDistinct, operands, matches!(expr, Expr::IsNotDistinctFrom(..)))
            }
            Expr::In { expr, target: InTarget::List(list), negated, global: false } if !list.is_empty() => {
                among(expr, self.all(list)?, *negated)
            }
            Expr::AnyOp { left, compare_op: BinaryOperator::Eq, right, .. } => among(left, self.array(right)?, false),
            Expr::AllOp { left, compare_op: BinaryOperator::NotEq, right } => among(left, self.array(right)?, true),
            Expr::Between { expr, negated, low, high } => {
                self.test(Operator::Between, comparable(self.all([&**expr, low, high])?, true)?, *negated)
            }
            Expr::Like { negated, any: false, expr: text, pattern, escape_char }
            | Expr::ILike { negated, any: false, expr: text, pattern, escape_char } => {
                let escape = escape_char.as_deref().map(|escape| self.compile(escape)).transpose()?;
                let ignores_case = matches!(expr, Expr::ILike { .. });
                pattern::like(self.compile(text)?, self.compile(pattern)?, escape, ignores_case)?.negated_if(*negated)
            }
            other => self.with_scale().call_with_keywords(other),
        }
    }

    /// Compiles the functions that have a syntax of their own.
    fn call_with_keywords(self, expr: &Expr) -> Result<Typed> {
        const PLAIN: CeilFloorKind = CeilFloorKind::DateTimeField(DateTimeField::NoDateTime);
        let (name, arguments) = match expr {
            Expr::AtTimeZone { timestamp, time_zone } => ("timezone", self.all([&**time_zone, timestamp])?),
            Expr::Extract { field, expr, .. } => {
                ("extract", vec![Typed::text(field.to_string().trim_matches('\''), self.at), self.compile(expr)?])
            }
            Expr::Ceil { expr, field } if *field == PLAIN => ("ceil", vec![self.compile(expr)?]),
            Expr::Floor { expr, field } if *field == PLAIN => ("floor", vec![self.compile(expr)?]),
            Expr::Position { expr, r#in } => ("strpos", self.all([&**r#in, expr])?),
            Expr::Substring { expr, substring_from, substring_for, .. } => {
                let from = substring_from.as_ref().map_or_else(|| number("1", self.at), |from| self.compile(from))?;
                if !from.kind.is_number() {
                    return refuse(
                        from.at,
                        "a view cannot use substring with a pattern",
                        "Use split_part or position.",
                    );
                }
                ("substr", [vec![self.compile(expr)?, from], self.all(substring_for.as_deref())?].concat())
            }
            Expr::Trim { trim_where, trim_what, expr, trim_characters } => {
                let name = match trim_where {
                    Some(TrimWhereField::Leading) => "ltrim",
                    Some(TrimWhereField::Trailing) => "rtrim",
                    _ => "btrim",
                };
                (
                    name,
                    self.all(
                        [&**expr].into_iter().chain(trim_what.as_deref()).chain(trim_characters.iter().flatten()),
                    )?,
                )
            }
            other => return unsupported(other, self.at),
        };
        function::call(name, arguments, self.at)
    }

    fn cast(self, expr: &Expr, data_type: &DataType) -> Result<Typed> {
        let needs_scale = self.needs_scale || target(data_type, self.at)?.0 == Type::Text;
        cast(Compiler { needs_scale, ..self }.or_stamp(expr)?, data_type)
    }

    fn interval(self, interval: &ast::Interval) -> Result<Typed> {
        let value = self.compile(&interval.value)?;
        let precision = interval.leading_precision.or(interval.fractional_seconds_precision);
        match (
            value.literal().filter(|_| precision.is_none() && interval.last_field.is_none()),
            &interval.leading_field,
        ) {
            (Some(_), None) => value.cast(Type::Interval),
            (Some(count), Some(unit)) if count.parse::<i32>().is_ok() => {
                Typed::text(&format!("{count} {unit}"), self.at).cast(Type::Interval)
            }
            _ => refuse(self.at, "cannot read the interval", "Write interval '15 minutes'."),
        }
    }

    fn subscripts(self, root: &Expr, chain: &[AccessExpr]) -> Result<Typed> {
        let (column, chain) = match (root, chain) {
            (Expr::Identifier(table), [AccessExpr::Dot(Expr::Identifier(column)), rest @ ..]) => {
                (Some(self.scope.column(&[table.clone(), column.clone()])?), rest)
            }
            _ => (None, chain),
        };
        let steps = chain.iter().map(|access| match access {
            AccessExpr::Subscript(Subscript::Index { index }) => self.compile(index)?.cast(Type::Text),
            _ => refuse(self.at, "a view cannot use slices or fields", "Use -> and ->>."),
        });
        let steps = steps.collect::<Result<Vec<_>>>()?;
        match (bare(root), steps.as_slice()) {
            (Expr::Function(call), [step])
                if step.literal() == Some("1") && qualified_name(&call.name)?.0 == "array_agg" =>
            {
                aggregation::compile(self, FIRST_OF_ARRAY, call, self.at)
            }
            _ => at_path(column.map_or_else(|| self.compile(root), Ok)?, steps, false),
        }
    }

    fn prefix(self, op: &UnaryOperator, expr: &Expr) -> Result<Typed> {
        if let (UnaryOperator::Minus, Expr::Value(value)) = (op, bare(expr))
            && let ast::Value::Number(digits, false) = &value.value
        {
            return number(&format!("-{digits}"), self.at);
        }
        let operand = self.compile(expr)?;
        let kind = operand.kind;
        match op {
            UnaryOperator::Not => operand.coerce(Type::Boolean)?.unary(Unary::Not, Type::Boolean),
            UnaryOperator::Minus if kind == Type::Interval => operand.through("-"),
            UnaryOperator::Minus | UnaryOperator::Plus if !kind.is_number() => operand.mismatch("a number"),
            UnaryOperator::Minus => operand.unary(Unary::Negate(kind), kind),
            UnaryOperator::Plus => Ok(operand),
            other => refuse(self.at, format!("a view cannot use the operator {other}"), SEE_MANUAL),
        }
    }

    fn case(self, operand: Option<&Expr>, branches: &[ast::CaseWhen], otherwise: Option<&Expr>) -> Result<Typed> {
        let tests = branches.iter().map(|branch| &branch.condition);
        let (operator, tests) = match operand {
            None => (Operator::Case, tests.map(|test| self.condition(test)).collect::<Result<_>>()?),
            Some(operand) => {
                let operand = self.compile(operand)?;
                let operand = if operand.kind == Type::Unknown { operand.cast(Type::Text)? } else { operand };
                (Operator::CaseOf, comparable([vec![operand], self.all(tests)?].concat(), false)?)
            }
        };
        let mut results = self.all(branches.iter().map(|branch| &branch.result))?;
        results.push(otherwise.map_or_else(|| literal(&ast::Value::Null, self.at), |expr| self.compile(expr))?);
        let (mut results, kind) = unify(results)?;
        let (otherwise, mut tests) = (results.pop(), tests.into_iter());
        let mut operands = Vec::from_iter(operand.and_then(|_| tests.next()));
        operands.extend(tests.zip(results).flat_map(|(test, result)| [test, result]).chain(otherwise));
        Typed::call(operator, operands, kind, self.at)
    }

    fn collate(self, expr: &Expr, collation: &ast::ObjectName) -> Result<Typed> {
        let (name, at) = qualified_name(collation)?;
        if name != "C" {
            return refuse(at, "this collation may differ between sites", "Use COLLATE \"C\".");
        }
        Ok(Typed { is_bytewise: true, ..self.compile(expr)?.coerce(Type::Text)? })
    }
}

fn unsupported<T>(expr: &Expr, at: Location) -> Result<T> {
    let (what, hint) = match expr {
        Expr::Subquery(_) | Expr::Exists { .. } | Expr::In { target: InTarget::Subquery(_), .. } => (
            "a subquery",
            "Within one stream, group and test: HAVING NOT bool_or(type = 'Paid'). Otherwise define two \
                 views, and combine them in an ordinary one.",
        ),
        Expr::Like { .. } | Expr::ILike { .. } | Expr::SimilarTo { .. } => ("this kind of pattern", "Use LIKE or ~."),
        Expr::AnyOp { .. } | Expr::AllOp { .. } => ("this kind of ANY or ALL", "Use AND or OR."),
        Expr::Rollup(_) | Expr::Cube(_) | Expr::GroupingSets(_) => ("grouping sets", UNITE_VIEWS),
        Expr::Tuple(_) => ("rows as values", "Remove the parentheses, or join the values with concat_ws."),
        Expr::Array(_) => ("arrays as values", "Use jsonb_build_array."),
        _ => ("this kind of expression", SEE_MANUAL),
    };
    refuse(at, format!("a view cannot use {what}"), hint)
}
