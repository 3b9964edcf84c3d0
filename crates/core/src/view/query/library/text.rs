//! Functions of texts. They count characters, and change the case of each letter by itself, as Unicode says.

use std::collections::{BTreeMap, BTreeSet};

use super::super::expression::VALUE_BYTES_MAX;
use super::super::value::Type::{Boolean, Integer, Jsonb, Pattern, Text};
use super::super::value::Value;
use super::{Arguments, Function, Result, VARIADIC, count, text};
use crate::json::Json;

pub(super) static FUNCTIONS: &[Function] = &[
    Function("lower", &[Text], Text, |a| collected(a.text(0).chars().map(lower))),
    Function("upper", &[Text], Text, |a| collected(a.text(0).chars().map(upper))),
    Function("initcap", &[Text], Text, initcap),
    Function("_ascii_lower", &[Text], Text, |a| text(a.text(0).to_ascii_lowercase())),
    Function("_ascii_upper", &[Text], Text, |a| text(a.text(0).to_ascii_uppercase())),
    Function("length", &[Text], Integer, |a| count(a.text(0).chars().count())),
    Function("char_length", &[Text], Integer, |a| count(a.text(0).chars().count())),
    Function("octet_length", &[Text], Integer, |a| count(a.text(0).len())),
    Function("left", &[Text, Integer], Text, |a| collected(a.text(0).chars().take(kept(a)))),
    Function("right", &[Text, Integer], Text, |a| {
        collected(a.text(0).chars().skip(a.text(0).chars().count() - kept(a)))
    }),
    Function("substr", &[Text, Integer], Text, |a| substr(a, u32::MAX.into())),
    Function("substr", &[Text, Integer, Integer], Text, |a| substr(a, a.integer(2))),
    Function("btrim", &[Text], Text, |a| text(a.text(0).trim_matches(' '))),
    Function("btrim", &[Text, Text], Text, |a| text(a.text(0).trim_matches(among(a.text(1))))),
    Function("ltrim", &[Text], Text, |a| text(a.text(0).trim_start_matches(' '))),
    Function("ltrim", &[Text, Text], Text, |a| text(a.text(0).trim_start_matches(among(a.text(1))))),
    Function("rtrim", &[Text], Text, |a| text(a.text(0).trim_end_matches(' '))),
    Function("rtrim", &[Text, Text], Text, |a| text(a.text(0).trim_end_matches(among(a.text(1))))),
    Function("lpad", &[Text, Integer], Text, |a| padded(a, " ", true)),
    Function("lpad", &[Text, Integer, Text], Text, |a| padded(a, a.text(2), true)),
    Function("rpad", &[Text, Integer], Text, |a| padded(a, " ", false)),
    Function("rpad", &[Text, Integer, Text], Text, |a| padded(a, a.text(2), false)),
    Function("replace", &[Text, Text, Text], Text, |a| joined(fields(a), a.text(2))),
    Function("translate", &[Text, Text, Text], Text, translate),
    Function("split_part", &[Text, Text, Integer], Text, split_part),
    Function("strpos", &[Text, Text], Integer, |a| {
        count(a.text(0).split_once(a.text(1)).map_or(0, |(before, _)| before.chars().count() + 1))
    }),
    Function("starts_with", &[Text, Text], Boolean, |a| Ok(Value::Boolean(a.text(0).starts_with(a.text(1))))),
    Function("concat", VARIADIC, Text, |a| joined(a.0.iter().filter_map(printed), "")),
    Function("concat_ws", VARIADIC, Text, |a| match a.0 {
        [Value::Text(separator), values @ ..] => joined(values.iter().filter_map(printed), separator),
        _ => Ok(Value::Null),
    }),
    Function("_join", &[Jsonb, Text], Text, |a| joined(a.items(0).iter().map(string), a.text(1))),
    Function("_matches", &[Text, Pattern], Boolean, |a| {
        Ok(Value::Boolean(matches!(a.0, [_, Value::Pattern(pattern)] if pattern.0.is_match(a.text(0)))))
    }),
];

pub(super) fn string(json: &Json) -> &str {
    if let Json::String(text) = json { text } else { "" }
}

fn collected(characters: impl Iterator<Item = char>) -> Result {
    text(String::from_iter(characters))
}

fn lower(letter: char) -> char {
    letter.to_lowercase().next().unwrap_or(letter)
}

/// Returns the capital of a letter, if that is one letter: ß stays.
fn upper(letter: char) -> char {
    let mut capitals = letter.to_uppercase();
    capitals.next().filter(|_| capitals.len() == 0).unwrap_or(letter)
}

fn initcap(a: Arguments<'_>) -> Result {
    let before = [' '].into_iter().chain(a.text(0).chars());
    collected(
        a.text(0)
            .chars()
            .zip(before)
            .map(|(one, before)| if before.is_alphanumeric() { lower(one) } else { upper(one) }),
    )
}

fn natural(number: i64) -> usize {
    number.clamp(0, i32::MAX.into()) as usize
}

/// Returns the number of characters that `left` and `right` keep.
fn kept(a: Arguments<'_>) -> usize {
    let (length, wanted) = (a.text(0).chars().count() as i64, a.integer(1));
    natural(if wanted < 0 { length + wanted } else { length.min(wanted) })
}

fn substr(a: Arguments<'_>, length: i64) -> Result {
    if length < 0 {
        return Err("the length of a substring is negative".to_owned());
    }
    collected(a.text(0).chars().take(natural(a.integer(1) - 1 + length)).skip(natural(a.integer(1) - 1)))
}

fn among(characters: &str) -> impl Fn(char) -> bool {
    let characters = BTreeSet::from_iter(characters.chars());
    move |character| characters.contains(&character)
}

fn limited(length: usize) -> Result<usize> {
    if length > VALUE_BYTES_MAX { Err(format!("a text exceeds {VALUE_BYTES_MAX} bytes")) } else { Ok(length) }
}

fn padded(a: Arguments<'_>, fill: &str, is_left: bool) -> Result {
    let length = limited(natural(a.integer(1)))?;
    let own = a.text(0).chars().take(length);
    let padding = fill.chars().cycle().take(length - own.clone().count());
    if is_left { collected(padding.chain(own)) } else { collected(own.chain(padding)) }
}

/// Splits the first argument at the second, unless that is empty.
fn fields(a: Arguments<'_>) -> impl Iterator<Item = &str> {
    a.text(0).splitn(if a.text(1).is_empty() { 1 } else { usize::MAX }, a.text(1))
}

fn joined<'a>(mut parts: impl Iterator<Item = &'a str>, separator: &str) -> Result {
    let first = parts.next().unwrap_or_default().to_owned();
    text(parts.try_fold(first, |all, part| limited(all.len()).map(|_| all + separator + part))?)
}

fn split_part(a: Arguments<'_>) -> Result {
    let before = match a.integer(2) {
        0 => return Err("the position of a field must not be zero".to_owned()),
        number @ 1.. => number - 1,
        from_end => fields(a).count() as i64 + from_end,
    };
    text(usize::try_from(before).ok().and_then(|before| fields(a).nth(before)).unwrap_or_default())
}

fn translate(a: Arguments<'_>) -> Result {
    let (mut table, mut replacements) = (BTreeMap::new(), a.text(2).chars());
    for character in a.text(1).chars() {
        table.entry(character).or_insert(replacements.next());
    }
    collected(a.text(0).chars().filter_map(|character| table.get(&character).copied().unwrap_or(Some(character))))
}

fn printed<'a>(value: &'a Value<'_>) -> Option<&'a str> {
    match value {
        Value::Text(text) => Some(text),
        Value::Boolean(value) => Some(if *value { "t" } else { "f" }),
        _ => None,
    }
}
