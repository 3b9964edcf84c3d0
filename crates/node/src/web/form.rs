//! Fields of forms and queries, as browsers encode them.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::error::{Error, Kind, Result};

/// The field that makes a page read the site again.
pub const REFRESH: &str = "refresh";

/// Returns all fields with their values. Invalid UTF-8 becomes replacement characters.
pub fn fields(encoded: &str) -> impl Iterator<Item = (String, String)> {
    let fields = encoded.split('&').map(|field| field.split_once('=').unwrap_or((field, "")));
    fields.map(|(key, value)| (decoded(key), decoded(value)))
}

/// Returns the first field with this name.
pub fn field(encoded: &str, name: &str) -> Option<String> {
    fields(encoded).find(|(key, _)| key == name).map(|(_, value)| value)
}

/// Like [`field`], but an empty field counts as missing.
pub fn filled(encoded: &str, name: &str) -> Option<String> {
    field(encoded, name).filter(|value| !value.is_empty())
}

/// Like [`field`], but a missing field is an error.
pub fn required(encoded: &str, name: &str) -> Result<String> {
    field(encoded, name).ok_or_else(|| Error::new(Kind::Usage, format!("the address lacks the field \"{name}\"")))
}

/// Returns the address of a page with these fields.
pub fn address(path: &str, fields: &[(&str, &str)]) -> String {
    let fields: Vec<String> =
        fields.iter().map(|(name, value)| format!("{}={}", encoded(name), encoded(value))).collect();
    format!("{path}?{}", fields.join("&"))
}

/// Returns a query with another value for one field, or without the field. It begins with a question mark.
pub fn with_field(query: &str, name: &str, value: Option<&str>) -> String {
    let others: Vec<_> = fields(query).filter(|(key, _)| !["", REFRESH, name].contains(&key.as_str())).collect();
    let others = others.iter().map(|(key, value)| (key.as_str(), value.as_str()));
    address("", &others.chain(value.map(|value| (name, value))).collect::<Vec<_>>())
}

fn decoded(text: &str) -> String {
    percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned()
}

/// Encodes a value for a query.
fn encoded(value: &str) -> String {
    const SPECIAL: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
    utf8_percent_encode(value, SPECIAL).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_decoded() {
        let query = "kind=time&site=a%26b+c&empty&broken=%ff%zz&kind=other";
        let field = |name| field(query, name);
        assert_eq!(field("kind").as_deref(), Some("time"));
        assert_eq!(field("site").as_deref(), Some("a&b c"));
        assert_eq!(field("empty").as_deref(), Some(""));
        assert_eq!(field("broken").as_deref(), Some("\u{fffd}%zz"));
        assert_eq!(field("missing"), None);
        let name = "<img src=x>&kind=a b\u{202e}";
        assert_eq!(super::field(&format!("site={}", encoded(name)), "site").as_deref(), Some(name));
    }
}
