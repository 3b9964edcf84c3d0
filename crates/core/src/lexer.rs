//! Lexer of paths, keys and filters.
//!
//! Invariant: texts are short (64 kB), reading is linear and does not recurse, and an error names the byte at which it
//! occurs.

use crate::datum::{UnknownType, did_you_mean};
use crate::json::{Json, Limits};

/// Maximum bytes of a path, a key or a filter.
const TEXT_BYTES_MAX: usize = 64 << 10;

/// Error in a path, a key or a filter.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{problem}, at byte {offset}")]
pub struct LanguageError {
    /// Position in bytes, from 0.
    pub offset: usize,
    /// Problem at this position.
    pub problem: LanguageProblem,
}

/// Problem in a path, a key or a filter.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LanguageProblem {
    /// Unexpected text.
    #[error("expected {expected}, found {found}")]
    Expected {
        /// Description of the expected text.
        expected: &'static str,
        /// Text found: a character, or the end.
        found: String,
    },
    /// `@` followed by a name that is not one of an event's fields.
    #[error("an event has no field @{name}{}", did_you_mean(.suggestion))]
    UnknownField {
        /// The name.
        name: String,
        /// Similar field.
        suggestion: Option<&'static str>,
    },
    /// A path into a field that has no parts.
    #[error("@{field} is a single value and has no parts")]
    NoParts {
        /// The field.
        field: &'static str,
    },
    /// A path in JSONPath syntax.
    #[error("a path begins with a name: qty, not $.qty (a property that is called $ is quoted)")]
    JsonPath,
    /// An invalid array index.
    #[error("an index is a number from 0 to 2147483647")]
    Index,
    /// A quoted text that is invalid in JSON or SQL.
    #[error("invalid quoted text")]
    Quoted,
    /// Not a JSON number.
    #[error("not a number")]
    Number,
    /// Unknown type.
    #[error(transparent)]
    Type(#[from] UnknownType),
    /// A key of type `jsonb`. `1` and `1.0` are equal in a database, but are different texts.
    #[error("a key cannot be of type jsonb: use text, or a part of the document")]
    JsonbKey,
    /// A `-` in a key, where numbers are not summed.
    #[error("a key cannot be negated: leave out the '-'")]
    Negative,
    /// Two columns of the key with the same name.
    #[error("duplicate name {name:?}: give one of them another name with 'as'")]
    Twice {
        /// The name.
        name: String,
    },
    /// A name that is empty, or so long that SQL would truncate it.
    #[error("a column's name must have 1 to 63 bytes")]
    NameLength,
    /// Too long.
    #[error("longer than {limit_bytes} bytes")]
    TooLong {
        /// The limit.
        limit_bytes: usize,
    },
}

pub(crate) struct Cursor<'a> {
    text: &'a str,
    offset: usize,
}

impl<'a> Cursor<'a> {
    pub(crate) fn new(text: &'a str) -> Result<Cursor<'a>, LanguageError> {
        let cursor = Cursor { text, offset: 0 };
        if text.len() > TEXT_BYTES_MAX {
            return Err(cursor.error(LanguageProblem::TooLong { limit_bytes: TEXT_BYTES_MAX }));
        }
        Ok(cursor)
    }

    pub(crate) fn offset(&self) -> usize {
        self.offset
    }

    pub(crate) fn rest(&self) -> &'a str {
        self.text.get(self.offset..).unwrap_or_default()
    }

    pub(crate) fn error(&self, problem: LanguageProblem) -> LanguageError {
        LanguageError { offset: self.offset, problem }
    }

    pub(crate) fn expected(&self, expected: &'static str) -> LanguageError {
        let found = match self.rest().chars().next() {
            Some(character) => format!("{character:?}"),
            None => "the end".to_owned(),
        };
        self.error(LanguageProblem::Expected { expected, found })
    }

    pub(crate) fn skip_spaces(&mut self) {
        self.offset += self.rest().len() - self.rest().trim_start_matches([' ', '\t', '\n', '\r']).len();
    }

    /// Consumes a symbol if it comes next.
    pub(crate) fn take(&mut self, mark: &str) -> bool {
        let comes = self.rest().starts_with(mark);
        self.offset += if comes { mark.len() } else { 0 };
        comes
    }

    /// Consumes white space and a symbol if they come next.
    pub(crate) fn take_spaced(&mut self, mark: &str) -> bool {
        let before = self.offset;
        self.skip_spaces();
        let comes = self.take(mark);
        self.offset = if comes { self.offset } else { before };
        comes
    }

    /// Consumes white space and a word, in upper or lower case, if they come next.
    pub(crate) fn take_word(&mut self, word: &str) -> bool {
        let before = self.offset;
        self.skip_spaces();
        let comes = self.bare().is_some_and(|found| found.eq_ignore_ascii_case(word));
        self.offset = if comes { self.offset } else { before };
        comes
    }

    /// Consumes a bare name: letters, digits, `_`, `$`, and `-` after the first character.
    pub(crate) fn bare(&mut self) -> Option<&'a str> {
        let rest = self.rest();
        let plain = |character: char| character.is_alphanumeric() || matches!(character, '_' | '$');
        if !rest.starts_with(plain) {
            return None;
        }
        let length = rest.find(|character: char| !plain(character) && character != '-').unwrap_or(rest.len());
        self.offset += length;
        rest.get(..length)
    }

    /// Consumes a bare or JSON-quoted name.
    pub(crate) fn name(&mut self, expected: &'static str) -> Result<String, LanguageError> {
        if let Some(bare) = self.bare() {
            return Ok(bare.to_owned());
        }
        if !self.rest().starts_with('"') {
            return Err(self.expected(expected));
        }
        let (offset, rest) = (self.offset, self.rest());
        let quoted_wrongly = LanguageError { offset, problem: LanguageProblem::Quoted };
        let mut escaped = false;
        let end = rest.bytes().enumerate().skip(1).find(|(_, byte)| {
            let ends = *byte == b'"' && !escaped;
            escaped = *byte == b'\\' && !escaped;
            ends
        });
        let (end, _) = end.ok_or(quoted_wrongly.clone())?;
        let quoted = rest.get(..=end).unwrap_or_default();
        self.offset += quoted.len();
        match Json::parse(quoted, Limits::default()) {
            Ok(Json::String(name)) => Ok(name),
            _ => Err(quoted_wrongly),
        }
    }

    /// Consumes a text in SQL quotes: `'it''s'`.
    pub(crate) fn sql_text(&mut self) -> Result<Option<String>, LanguageError> {
        if !self.rest().starts_with('\'') {
            return Ok(None);
        }
        let offset = self.offset;
        let mut text = String::new();
        let mut rest = self.rest().strip_prefix('\'').unwrap_or_default();
        loop {
            let Some((part, after)) = rest.split_once('\'') else {
                let problem = LanguageProblem::Quoted;
                return Err(LanguageError { offset, problem });
            };
            text.push_str(part);
            match after.strip_prefix('\'') {
                Some(after) => {
                    text.push('\'');
                    rest = after;
                }
                None => {
                    self.offset = self.text.len() - after.len();
                    return Ok(Some(text));
                }
            }
        }
    }

    /// Consumes the characters that may belong to a number.
    pub(crate) fn number_text(&mut self) -> &'a str {
        let rest = self.rest();
        let part = |character: char| character.is_ascii_alphanumeric() || matches!(character, '+' | '-' | '.');
        let length = rest.find(|character| !part(character)).unwrap_or(rest.len());
        self.offset += length;
        rest.get(..length).unwrap_or_default()
    }

    pub(crate) fn end(&mut self, expected: &'static str) -> Result<(), LanguageError> {
        self.skip_spaces();
        if self.rest().is_empty() { Ok(()) } else { Err(self.expected(expected)) }
    }
}
