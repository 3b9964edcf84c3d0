//! Contents, paths and the format of orders. The simulator tests how sites carry orders out.

use super::*;
use crate::fold::REVERTED;
use crate::{Chain, Hlc, Lane, Run, SiteId, content_hash};

const ID: &str = "00000000-0000-0000-0000-000000000007";
const VISIT: &str = r#"{"qty": 5, "tags": [1, 2], "address": {"city": "Oslo", "street": "Storgata"}}"#;

fn event(kind: &str, data: &str, meta: &str) -> Event {
    let (site, stream, lane) = (SiteId(Uuid::nil()), StreamId::of_name("s"), Lane::new(Run::new(1).unwrap(), 0));
    let (dot, chain, hlc) = (Dot { site, stream, lane, seq: 1 }, Chain::genesis(site, stream, lane), Hlc::MIN);
    let (kind, key, data, meta) = (kind.to_owned(), Some("P-1".to_owned()), data.to_owned(), meta.to_owned());
    Event { dot, hlc, xact: hlc, epoch: 0, id: ID.parse().unwrap(), kind, key, data, meta, salt: [1; 16], chain }
}

fn visit() -> Event {
    event("Seen", VISIT, r#"{"till": 3}"#)
}

fn keep(paths: &[&str]) -> Result<Keep, ForgetError> {
    Keep::parse(&paths.iter().map(ToString::to_string).collect::<Vec<_>>())
}

#[test]
fn meet_gives_the_same_text_in_any_sequence() {
    let values = ["1", "1.0", "2", "null", "[1]", "[1.0]", "{}", r#"{"b": 1}"#, r#"{"b": 1, "c": 2}"#, r#"{"c": 3}"#];
    let mut all = values.map(|value| Content::of(&event("Seen", &format!(r#"{{"a": {value}}}"#), "{}"))).to_vec();
    all.push(Content::default());
    let text = |content: Content| content.to_json().to_string();
    for (a, b) in all.iter().flat_map(|a| all.iter().map(move |b| (a, b))) {
        assert_eq!(a.meet(a), *a);
        assert_eq!(text(a.meet(b)), text(b.meet(a)));
        all.iter().for_each(|c| assert_eq!(text(a.meet(b).meet(c)), text(a.meet(&b.meet(c)))));
    }
}

#[test]
fn paths_keep_what_they_lead_to_and_nothing_else() {
    let left = |paths: &[&str]| keep(paths).unwrap().of(&Content::of(&visit())).to_json().to_string();
    assert_eq!(left(&["address.zip", "qty.more", "till"]), "{}");
    assert_eq!(left(&["tags", "address.city"]), r#"{"data": {"tags": [1, 2], "address": {"city": "Oslo"}}}"#);
    assert_eq!(left(&["@key", "@meta.till"]), r#"{"key": "P-1", "meta": {"till": 3}}"#);
    assert_eq!(left(&["address.city", "address"]), left(&["address"]));
    for path in ["", "-qty", "tags[0]", "@id", "a["] {
        assert!(keep(&[path]).is_err(), "{path}");
        assert_eq!(Keep::read(&[path.to_owned()]), Keep::default());
    }
}

#[test]
fn malformed_parts_of_an_order_count_as_missing() {
    let read = |data: &str| Order::read(&event(FORGOTTEN, data, "{}"));
    for data in ["[]", "null", r#"{"of": "x", "key": 1, "keep": [2], "events": {"x": {}}}"#, r#"{"events": []}"#] {
        assert_eq!(read(data), Order::default(), "{data}");
    }
    let long_key = format!(r#"{{"key": "{}"}}"#, "k".repeat(crate::limits::KEY_BYTES_MAX + 1));
    for left in ["4", r#"{"key": 1, "data": [], "meta": {"gundb.forgotten": "0"}}"#, &long_key] {
        let order = read(&format!(r#"{{"events": {{"{ID}": {left}}}}}"#));
        assert_eq!(order.events, [(visit().id, Content::default())].into());
    }
}

#[test]
fn texts_of_an_order_and_a_shortened_event_never_change() {
    let (whole, keep) = (visit(), keep(&["qty"]).unwrap());
    let left = keep.of(&Content::of(&whole));
    let events = [(whole.id, left.clone())].into();
    let order = Order { key: whole.key.clone(), keep: keep.texts(), events, ..Order::default() };
    let text = r#"{"key": "P-1", "keep": ["qty"], "events": {"ID": {"data": {"qty": 5}}}}"#.replace("ID", ID);
    assert_eq!(order.event(Uuid::nil()).data, text);
    assert_eq!(Order::read(&event(FORGOTTEN, &text, "{}")), order);

    let shortened = left.in_place_of(&whole);
    let hash = blake3::Hash::from(content_hash(&whole.salt, Some("P-1"), VISIT, &whole.meta));
    let (data, meta) = (r#"{"qty": 5}"#.to_owned(), format!(r#"{{"gundb.forgotten": "{hash}"}}"#));
    assert_eq!(shortened, Event { key: None, data, meta, salt: [0; 16], ..visit() });
    let twice = Content::default().in_place_of(&shortened);
    assert_eq!(twice.chain_after(&whole.chain), whole.chain_after(&whole.chain));
}

#[test]
fn no_order_changes_what_a_revert_reverts() {
    let revert = event(REVERTED, "{}", r#"{"reverts": ["a"]}"#);
    for left in [Content::default(), Content::of(&event(REVERTED, "{}", r#"{"reverts": ["b"]}"#))] {
        assert_eq!(Content::of(&left.in_place_of(&revert)).meta, Content::of(&revert).meta);
    }
}

#[test]
fn third_site_vouches_for_a_key_only_with_a_trusted_order_that_arrives_within_a_day_of_the_first() {
    let vouches = |after_ms: u64, is_trusted: bool| {
        let record = |number: u128, since_ms: u64, is_trusted: bool| {
            let id = Uuid::from_u128(number);
            let request = Uuid::from_u128(1);
            let dot = Dot { site: SiteId(id), ..visit().dot };
            let notes = serde_json::json!({
                "id": id, "request": request, "dot": dot.to_string(), "hlc": Hlc::MIN.to_string(), "is_by_key": true,
                "keep": [], "since_ms": since_ms, "is_trusted": is_trusted, "progress": Progress::Waiting,
                "is_settled": true, "is_destroyed": false,
            });
            serde_json::from_str::<Record>(&notes.to_string()).unwrap()
        };
        let third = record(2, DAY_MS + after_ms, is_trusted);
        requests(vec![record(1, DAY_MS, true), third.clone()])[0].vouches_after_absence(&third)
    };
    assert_eq!([vouches(DAY_MS - 1, true), vouches(DAY_MS, true), vouches(0, false)], [true, false, false]);
}

#[test]
fn large_order_is_split_into_parts_of_one_request() {
    let events = (0..2_500).map(|id| (Uuid::from_u128(id), Content::default())).collect();
    let (order, request) = (Order { events, ..Order::default() }, Uuid::max());
    let parts = order.split(request, SiteId(Uuid::nil()), 1);
    let read = parts.iter().map(|part| Order::read(&event(FORGOTTEN, &part.data, "{}")));
    let sizes: Vec<_> = read.map(|part| (part.of, part.events.len())).collect();
    assert_eq!(sizes, [(None, 1_000), (Some(request), 1_000), (Some(request), 500)]);
    assert!(parts[0].id == request && parts[1].id != parts[2].id);
}
