//! The event types that are in force.

use gundb_core::STREAM_DECLARED;
use gundb_site::definitions::{EVENT_DEFINED, EventType, EventTypes};

fn defined(all: &[(&str, &str)]) -> EventTypes {
    let mut types = EventTypes::default();
    for (version, schema) in all {
        types.take(EVENT_DEFINED, &format!(r#"{{"type": "Sold", "version": {version}, "schema": {schema}}}"#));
    }
    types
}

#[test]
fn highest_version_counts_and_among_equals_the_last() {
    let types = defined(&[("2", "true"), ("2", r#"{"type": "object"}"#), ("1", "null")]);
    let (schema, earlier) = (Some(r#"{"type": "object"}"#.to_owned()), vec![Some("true".to_owned()), None]);
    assert_eq!(types.defined["Sold"], EventType { version: 2, schema, earlier });
}

#[test]
fn version_that_not_every_site_can_store_has_no_effect() {
    let invalid = ["1000000000", "-1", "1.5", r#""3""#, "null"].map(|version| (version, "true"));
    assert_eq!(defined(&invalid), EventTypes::default());
}

#[test]
fn stream_stays_closed() {
    let mut types = EventTypes::default();
    for data in [r#"{"closed": true}"#, r#"{"closed": false}"#, "[]"] {
        types.take(STREAM_DECLARED, data);
        assert!(types.is_closed);
    }
}
