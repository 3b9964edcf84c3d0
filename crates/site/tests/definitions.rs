//! The event types and the names of sites that are in force.

use std::collections::BTreeMap;

use gundb_core::SiteId;
use gundb_core::definitions::{EVENT_DEFINED, STREAM_DECLARED};
use gundb_site::definitions::{Author, EventType, EventTypes, SiteNames};
use uuid::Uuid;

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

#[test]
fn site_has_the_last_name_that_it_gave_itself_or_else_the_first_from_a_definer() {
    let [own, definer, stranger, copy] = [1, 2, 3, 4].map(|number| SiteId(Uuid::from_u128(number)));
    let standings = BTreeMap::from([(own, Author::Own), (definer, Author::Definer)]);
    let mut names = SiteNames::default();
    let mut name = |by, site: SiteId, name: &str| {
        let author = standings.get(&by).copied().unwrap_or(Author::Stranger);
        names.take(by, author, &site.to_string(), &format!(r#"{{"name": {name}}}"#), site == own);
        names.0.get(&site).map(|named| named.name.clone()).unwrap_or_default()
    };
    assert_eq!(name(definer, own, r#""a""#), "");
    assert_eq!(name(stranger, copy, r#""b""#), "");
    assert_eq!(name(definer, copy, r#""c""#), "c");
    assert_eq!(name(own, copy, r#""d""#), "c");
    assert_eq!(name(copy, copy, r#""e""#), "e");
    assert_eq!(name(copy, copy, r#""f""#), "f");
    assert_eq!(name(copy, copy, "null"), "f");
}
