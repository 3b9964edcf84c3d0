//! JSON: canonical text parses to the value that it was printed from, and prints as itself.

use gundb_core::{Json, Limits, canonical_text};

pub fn run(text: &str) {
    let limits = Limits::default();
    let Ok(value) = Json::parse(text, limits) else { return };
    let canonical = canonical_text(text, limits).unwrap();
    assert_eq!(Json::parse(&canonical, limits).as_ref(), Ok(&value));
    assert_eq!(value.to_string(), canonical);
    // serde_json reads the same value from the canonical text.
    let value = serde_json::Value::from(&value);
    assert_eq!(serde_json::from_str::<serde_json::Value>(&canonical).unwrap(), value);
}
