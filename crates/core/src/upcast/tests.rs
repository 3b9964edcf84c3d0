use crate::definitions::{TABLE_TRACKED, UPCAST_DEFINED};
use std::borrow::Cow;

use super::*;

const MAPPING: &str = r#"[{"rename": "qty", "to": "n"}, {"move": "city", "to": "at.city"}, {"drop": "note"},
    {"rename": "at.city", "to": "town"}, {"default": "unit", "value": "kg"}, {"convert": "n", "to": "numeric"}]"#;

/// Stored data, and its new form under `MAPPING`.
const CASES: [(&str, &str); 7] = [
    (r#"{"qty": "3", "city": "Oslo", "note": 1, "x": 1}"#, r#"{"n": 3, "at": {"town": "Oslo"}, "unit": "kg", "x": 1}"#),
    (r#"{"n": 1.50, "unit": null}"#, r#"{"n": 1.50, "unit": null}"#),
    (r#"{"qty": 1, "n": 2}"#, r#"{"n": 2, "unit": "kg"}"#),
    (r#"{"qty": "many"}"#, r#"{"n": "many", "unit": "kg"}"#),
    (r#"{"qty": [7]}"#, r#"{"n": [7], "unit": "kg"}"#),
    (r#"{"city": "Oslo", "at": 5}"#, r#"{"city": "Oslo", "at": 5, "unit": "kg"}"#),
    ("{}", r#"{"unit": "kg"}"#),
];

fn json(text: &str) -> Json {
    Json::parse(text, Limits::default()).unwrap()
}

fn upcasts(all: &[(i32, &str)]) -> Upcasts {
    let texts = all.iter().map(|(version, mapping)| Upcast::new("T", *version, mapping).unwrap().data());
    ViewInput::from_texts(&texts.collect::<Vec<_>>()).upcasts
}

fn at(document: &dyn Document, path: &str) -> Option<Json> {
    document.at(&path.parse::<Path>().unwrap().steps).map(Cow::into_owned)
}

#[test]
fn old_data_gets_the_new_form_and_new_data_keeps_it() {
    let upcasts = upcasts(&[(2, MAPPING)]);
    for (old, new) in CASES {
        assert_eq!(upcasts.apply("T", &json(old)), Some(json(new)));
        assert_eq!(upcasts.apply("T", &json(new)), Some(json(new)));
    }
    assert_eq!(upcasts.apply("T", &json("[1]")), None);
    assert_eq!(upcasts.apply("Other", &json("{}")), None);
}

#[test]
fn views_read_the_new_form_by_new_and_old_paths() {
    let upcasts = upcasts(&[(2, MAPPING)]);
    for (old, new) in CASES {
        let (seen, new) = (UpcastDocument { groups: &upcasts.groups["T"], stored: &json(old) }, json(new));
        for path in ["n", "n[0]", "at", "at.town", "unit", "note", "x"] {
            assert_eq!(at(&seen, path), at(&new, path), "{path} of {old}");
        }
        assert_eq!(at(&seen, "qty"), at(&new, "n"));
        assert_eq!(at(&seen, "city"), at(&json(old), "city"));
    }
}

#[test]
fn versions_apply_in_order_and_the_last_definition_of_each_counts() {
    let all = upcasts(&[
        (3, r#"[{"rename": "a", "to": "b"}]"#),
        (2, r#"[{"default": "a", "value": 1}]"#),
        (2, r#"[{"default": "a", "value": 2}]"#),
        (4, r#"[{"drop": "b"}]"#),
        (4, "[]"),
    ]);
    assert_eq!(all.apply("T", &json("{}")), Some(json(r#"{"b": 2}"#)));
    assert_eq!(all.apply("T", &json(r#"{"b": 5}"#)), Some(json(r#"{"b": 5}"#)));
    let input = ViewInput { upcasts: all.clone(), ..ViewInput::default() };
    assert_eq!(ViewInput::from_texts(&input.texts()), input);
}

#[test]
fn invalid_definitions_and_those_of_tracked_tables_are_ignored() {
    let valid = Upcast::new("T", 2, MAPPING).unwrap();
    let data = valid.data();
    let texts = [data.clone(), "7".to_owned(), data.replace("drop", "burn"), data.replace("\"T\"", "\"gundb.T\"")];
    assert_eq!(ViewInput::from_texts(&texts).texts(), [data.as_str()]);
    let tracked = Upcasts::of([(UPCAST_DEFINED, data.as_str()), (TABLE_TRACKED, "{}")]);
    assert!(!tracked.has_type("T"));
    assert_eq!(tracked.check(&valid), Err(UpcastError::Tracked));
}

#[test]
fn a_path_cannot_get_a_new_meaning() {
    let check = |version, mapping| upcasts(&[(2, MAPPING)]).check(&Upcast::new("T", version, mapping).unwrap());
    for mapping in [
        r#"[{"rename": "n", "to": "qty"}]"#,
        r#"[{"default": "note", "value": 1}]"#,
        r#"[{"convert": "n", "to": "text"}]"#,
    ] {
        assert!(matches!(check(3, mapping), Err(UpcastError::Conflict { version: 2, .. })), "{mapping}");
        assert_eq!(check(2, mapping), Ok(true));
    }
    assert_eq!((check(2, MAPPING), check(3, "[]"), check(2, "[]")), (Ok(false), Ok(false), Ok(true)));
}

#[test]
fn a_move_never_nests_data_too_deeply() {
    let upcasts = upcasts(&[(2, r#"[{"move": "a", "to": "b.c"}]"#)]);
    for (levels, is_moved) in [(998, true), (999, false)] {
        let data = json(&format!(r#"{{"a": {}{}}}"#, "[".repeat(levels), "]".repeat(levels)));
        let new = json(&upcasts.apply("T", &data).unwrap().to_string());
        assert_eq!(at(&new, "b").is_some(), is_moved);
    }
}

#[test]
fn stored_paths_include_all_earlier_places() {
    let upcasts = upcasts(&[(2, MAPPING)]);
    let stored = |kind, path: &str| {
        upcasts.stored_paths(kind, &path.parse().unwrap()).iter().map(Path::to_string).collect::<Vec<_>>()
    };
    assert_eq!(stored(None, "n.x"), ["n.x", "qty.x"]);
    assert_eq!(stored(Some("T"), "at.town"), ["at.city", "at.town", "city"]);
    assert_eq!(stored(None, "qty"), ["n", "qty"]);
    assert_eq!(stored(None, "at"), ["at", "at.city", "city"]);
    assert_eq!(stored(Some("Other"), "n"), ["n"]);
    assert_eq!(stored(None, "@meta.n"), ["@meta.n"]);
}
