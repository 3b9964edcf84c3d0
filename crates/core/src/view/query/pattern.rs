//! `LIKE` and regular expressions, matched by the crate `regex` in linear time.
//!
//! Invariant: only such syntax is passed on as means the same there and in PostgreSQL. Classes such as `\d` are ASCII.

use std::sync::Arc;

use regex::{Regex, RegexBuilder};

use super::library;
use super::syntax::{Result, refuse};
use super::types::Typed;
use super::value::{Type, Value};

/// Maximum bytes of a compiled pattern, and of its cache.
const COMPILED_BYTES_MAX: usize = 256 << 10;

#[derive(Debug, Clone)]
pub(super) struct Pattern(pub Arc<Regex>);

impl PartialEq for Pattern {
    fn eq(&self, other: &Pattern) -> bool {
        self.0.as_str() == other.0.as_str()
    }
}

impl Eq for Pattern {}

/// Compiles `LIKE` or `ILIKE`.
pub(super) fn like(text: Typed, pattern: Typed, escape: Option<Typed>, ignores_case: bool) -> Result<Typed> {
    let lower = if text.is_bytewise || pattern.is_bytewise { "_ascii_lower" } else { "lower" };
    let (text, pattern) = (text.coerce(Type::Text)?, pattern.coerce(Type::Text)?);
    let (text, pattern) = if ignores_case { (text.through(lower)?, pattern.through(lower)?) } else { (text, pattern) };
    let escape = escape.as_ref().map_or(Ok("\\"), constant)?.chars().next();
    let (mut translated, mut characters) = ("^".to_owned(), constant(&pattern)?.chars());
    while let Some(character) = characters.next() {
        translated += &match character {
            _ if Some(character) == escape => match characters.next() {
                Some(escaped) => regex::escape(&escaped.to_string()),
                None => return refuse(pattern.at, "the pattern ends with its escape character", "Write that twice."),
            },
            '%' => ".*".to_owned(),
            '_' => ".".to_owned(),
            _ => regex::escape(&character.to_string()),
        };
    }
    matching(text, &pattern, Some(translated + "$"))
}

/// Compiles `~` or `~*`.
pub(super) fn regular(text: Typed, pattern: &Typed, ignores_case: bool) -> Result<Typed> {
    let flags = if ignores_case { "(?i)" } else { "" };
    matching(text, pattern, translate(constant(pattern)?).map(|translated| format!("{flags}{translated}")))
}

fn translate(pattern: &str) -> Option<String> {
    let (mut translated, mut characters, mut is_in_class) = (String::new(), pattern.chars(), false);
    while let Some(character) = characters.next() {
        let rest = characters.as_str();
        match (character, is_in_class) {
            ('\\', _) => {
                translated += &escaped(characters.next()?)?;
                continue;
            }
            ('[', false) if !rest.trim_start_matches('^').starts_with(']') => is_in_class = true,
            (']', _) => is_in_class = false,
            ('[', _) => return None,
            ('&' | '-' | '~', true) if rest.starts_with(character) => return None,
            ('(', false) if rest.starts_with('?') && !rest.starts_with("?:") => return None,
            ('{', false) if !rest.starts_with(|next: char| next.is_ascii_digit()) => return None,
            _ => {}
        }
        translated.push(character);
    }
    Some(translated)
}

fn escaped(character: char) -> Option<String> {
    let class = match character.to_ascii_lowercase() {
        'd' => "digit",
        's' => "space",
        'w' => "word",
        _ if matches!(character, 'n' | 'r' | 't') => return Some(format!("\\{character}")),
        _ => return (!character.is_alphanumeric()).then(|| regex::escape(&character.to_string())),
    };
    Some(format!("[[:{}{class}:]]", if character.is_uppercase() { "^" } else { "" }))
}

fn constant(text: &Typed) -> Result<&str> {
    text.literal().map_or_else(|| refuse(text.at, "a pattern must be a constant", "Use starts_with or position."), Ok)
}

fn matching(text: Typed, pattern: &Typed, translated: Option<String>) -> Result<Typed> {
    let build = |text: String| {
        let mut builder = RegexBuilder::new(&text);
        builder
            .dot_matches_new_line(true)
            .nest_limit(32)
            .size_limit(COMPILED_BYTES_MAX)
            .dfa_size_limit(COMPILED_BYTES_MAX);
        builder.build().ok()
    };
    let Some(regex) = translated.and_then(build) else {
        let hint = r"Use a short one, with only . * + ? {n,m} | ( ) [ ] ^ $ \d \s and \w.";
        return refuse(pattern.at, "a view cannot use this pattern", hint);
    };
    let (at, compiled) = (text.at, Typed::constant(Value::Pattern(Pattern(regex.into())), Type::Pattern, pattern.at));
    library::call("_matches", vec![text.coerce(Type::Text)?, compiled], at)
}
