//! Queries of views: each is refused with a position and a remedy, or makes rows of an event and travels unchanged.

use gundb_core::fold::{Contexts, EventPosition, FoldEvent, RowState};
use gundb_core::path::EventView;
use gundb_core::view::shared::{SharedView, SharedViews};
use gundb_core::view::{Definition, Folder, Settings, decode_key};
use gundb_core::{Datum, Hlc, Json, Limits, SiteId, StreamId};
use uuid::Uuid;

pub fn run(text: &str) {
    let settings = Settings { stream: None, zone: "CET-1CEST,M3.5.0,M10.5.0/3", zone_file: &|_| None };
    let definition = match Definition::of_query(text, false).and_then(|definition| definition.fixed(&settings)) {
        Ok(definition) => definition,
        Err(error) => return assert!(error.message.contains(", at line ") && !error.hint.is_empty()),
    };
    let view = definition.parse().unwrap();
    let data = r#"{"a": 1.50, "s": "x", "at": "0001-01-01T00:41:07Z", "lines": [{"a": 1e900}, {"a": 0}, null, [1]]}"#;
    let data = Json::parse(data, Limits::default()).unwrap();
    let (id, site, hlc) = (Uuid::from_u128(1), SiteId(Uuid::from_u128(2)), Hlc::MAX);
    let mark = EventPosition { hlc, site, lane: "9f3c01ab77e2-3".parse().unwrap(), seq: 1, epoch: 0 };
    let folder = Folder { view: &view, shape: &view.shape(), causality: &Contexts::new(StreamId::of_name("s")) };
    for row in view.read(&EventView { key: Some("k"), kind: "A", id, site, hlc, data: &data, meta: &data }).rows() {
        for (datum, part) in row.key.iter().zip(&view.key.0) {
            assert!(if *datum == Datum::Null { part.is_nullable } else { datum.datum_type() == part.datum_type });
        }
        assert_eq!(decode_key(&row.bytes).as_ref(), Ok(&row.key));
        let state = folder.fold(vec![FoldEvent::new(mark, row.effect.clone())]).state;
        assert_eq!(RowState::decode(&state.encode()), Ok(state));
    }
    let shared = SharedView::new("v", 1, definition).unwrap();
    assert_eq!(SharedViews::of([(shared.stream.as_str(), shared.data.as_str())]).current("v"), Some(&shared));
}
