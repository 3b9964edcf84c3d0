//! Queries of views: each is refused with a position and a remedy, or reads an event and travels unchanged.

use gundb_core::view::shared::{SharedView, SharedViews};
use gundb_core::view::{Definition, EventView, View};
use gundb_core::{Hlc, Json, Limits, SiteId};
use uuid::Uuid;

pub fn run(text: &str) {
    let view = match View::of_query(text) {
        Ok(view) => view,
        Err(error) => return assert!(error.line > 0 && error.column > 0 && !error.hint.is_empty()),
    };
    let data = r#"{"a": 1.50, "s": "x", "at": "0001-01-01T00:41:07Z", "lines": [{"a": 1e900}, {"a": 0}, null, [1]]}"#;
    let data = Json::parse(data, Limits::default()).unwrap();
    let (id, site, hlc) = (Uuid::from_u128(1), SiteId(Uuid::from_u128(2)), Hlc::MAX);
    let reading = view.read(&EventView { key: Some("k"), kind: "A", id, site, hlc, data: &data, meta: &data });
    for row in reading.rows() {
        assert!(row.key.iter().map(|datum| datum.datum_type()).eq(view.key.0.iter().map(|part| part.datum_type)));
    }
    let shared = SharedView::new("v", 1, Definition::of_query(text, false).unwrap()).unwrap();
    assert_eq!(SharedViews::of([(shared.stream.as_str(), shared.data.as_str())]).current("v"), Some(&shared));
}
