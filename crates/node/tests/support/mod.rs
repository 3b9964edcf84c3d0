//! Helpers that the tests share.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use gundb_core::bundle::encode_bundle;
use gundb_core::fold::{Appended, Contexts, EventPosition, REVERTED, specification};
use gundb_core::path::EventView;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_core::view::Reading;
use gundb_core::{
    Chain, Clock, Datum, Epoch, EpochRecord, Event, Hlc, Json, Lane, Limits, Run, SiteId, StreamId, Transaction,
};
use gundb_node::store::reader::Reader;
use gundb_node::view::{Definition, Row};
use gundb_node::{Edge, New, Options};
use gundb_replication::session::receiver::Delivery;
use gundb_replication::{Export, Origin, import_bundle};

/// A small random generator (splitmix64). The same seed gives the same sequence.
pub struct Random(pub u64);

impl Random {
    pub fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    pub fn below(&mut self, bound: u64) -> u64 {
        self.next() % bound.max(1)
    }

    pub fn percent(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }
}

/// Returns the seed of a random test, from GUNDB_SEED or else from the clock. Prints it, so that a failure can be
/// repeated.
pub fn seed() -> u64 {
    let given = std::env::var("GUNDB_SEED").ok().and_then(|text| text.parse().ok());
    let seed = given.unwrap_or_else(|| {
        std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_nanos() as u64
    });
    println!("GUNDB_SEED={seed}");
    seed
}

pub fn event(stream: &str, kind: &str, key: &str, data: &str) -> New {
    New {
        stream: stream.to_owned(),
        kind: kind.to_owned(),
        key: Some(key.to_owned()),
        data: data.to_owned(),
        ..New::default()
    }
}

pub fn create(directory: &Path, name: &str) -> Edge {
    Edge::create(directory, name, Options::default()).unwrap()
}

pub fn open(directory: &Path) -> Edge {
    Edge::open(directory, Options::default()).unwrap()
}

/// Carries the events that `to` lacks from one store to the other.
pub fn carry(from: &Edge, to: &Edge) {
    let mut export = Export::begin(from, Filter::all(), &to.clock()).unwrap();
    while let Some(bundle) = export.next(from).unwrap() {
        let origin = Origin { peer: String::new(), accept: Accept::Any };
        let counts = import_bundle(to, &origin, &encode_bundle(&bundle, 1), &Edge::limits()).unwrap();
        assert!(counts.refused.is_empty(), "{counts:?}");
    }
}

/// Returns a transaction of an unknown site, with a stamp that is this far ahead.
pub fn from_ahead(stream: &str, ahead_ms: u64) -> Delivery {
    let now_ms = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_millis() as u64;
    let (site, run) = (SiteId(uuid::Uuid::from_u128(9)), Run::new(5).unwrap());
    let (stream, lane) = (StreamId::of_name(stream), Lane::new(run, 0));
    let hlc = Hlc::new(now_ms + ahead_ms, 0).unwrap();
    let genesis = Chain::genesis(site, stream, lane);
    let mut event = Event {
        dot: gundb_core::Dot::new(site, stream, lane, 1).unwrap(),
        hlc,
        xact: hlc,
        epoch: 0,
        id: uuid::Uuid::from_u128(10),
        kind: "A".into(),
        key: None,
        data: "{}".into(),
        meta: "{}".into(),
        salt: [0; 16],
        chain: genesis,
    };
    event.chain = event.chain_after(&genesis);
    let epoch = EpochRecord { epoch: Epoch { site, run, number: 0 }, clock: Clock::new() };
    let id = event.transaction();
    Delivery { transactions: vec![Transaction::new(id, vec![event])], epochs: vec![epoch], ..Delivery::default() }
}

/// Defines a view with every fold that an edge node supports.
pub fn every_fold(stream: &str) -> Definition {
    Definition {
        stream: stream.to_owned(),
        key: "@key".to_owned(),
        columns: r#"{
            "total": {"fold": "sum", "value": {"Moved": "qty", "Taken": "-qty"}},
            "events": {"fold": "count"},
            "least": {"fold": "min", "value": "qty"},
            "most": {"fold": "max", "value": "qty"},
            "mean": {"fold": "avg", "value": "qty"},
            "last": {"fold": "lww", "value": "place"},
            "first": {"fold": "fww", "value": "place"},
            "places": {"fold": "mv", "value": "place"},
            "labels": {"fold": "set", "add": {"Labelled": "label"}, "remove": {"Unlabelled": "label"}},
            "sure": {"fold": "rw_set", "add": {"Labelled": "label"}, "remove": {"Unlabelled": "label"}},
            "on": {"fold": "flag", "value": {"Switched": "on"}},
            "off": {"fold": "dw_flag", "value": {"Switched": "on"}},
            "notes": {"fold": "map", "key": {"Noted": "name"}, "value": {"Noted": "note"}, "remove": {"Erased": "name"}}
        }"#
        .to_owned(),
        delete: vec!["Gone".to_owned()],
        ..Definition::default()
    }
}

/// Returns a random event for the columns of [`every_fold`].
pub fn something(random: &mut Random, stream: &str) -> New {
    let key = format!("k{}", random.below(4));
    let (kind, data) = match random.below(9) {
        0 | 1 => ("Moved", format!(r#"{{"qty": {}, "place": "p{}"}}"#, random.below(100), random.below(3))),
        2 => ("Taken", format!(r#"{{"qty": {}.5}}"#, random.below(100))),
        3 => ("Labelled", format!(r#"{{"label": "l{}"}}"#, random.below(3))),
        4 => ("Unlabelled", format!(r#"{{"label": "l{}"}}"#, random.below(3))),
        5 => ("Switched", format!(r#"{{"on": {}}}"#, random.percent(50))),
        6 => ("Noted", format!(r#"{{"name": "n{}", "note": "text {}"}}"#, random.below(3), random.below(9))),
        7 => ("Erased", format!(r#"{{"name": "n{}"}}"#, random.below(3))),
        _ => ("Gone", "{}".to_owned()),
    };
    event(stream, kind, &key, &data)
}

/// A dot of an id, with its effects.
type Dot = (EventPosition, Reading);

/// Returns the rows of a view according to core's specification, which is slow but simple.
pub fn specified(edge: &Edge, view: &str) -> Vec<Row> {
    let view = edge.view(view).unwrap();
    let snapshot = edge.snapshot().unwrap();
    // Reading the stream would leave out the copies of an id, which a delete may have seen.
    let clock = edge.clock();
    let heads = clock.iter().filter(|head| head.stream == view.stream);
    let dots = heads.flat_map(|head| (1..=head.seq).map(move |seq| gundb_core::Dot { seq, ..head }));
    let mut events: Vec<Event> = dots.map(|dot| edge.event(&dot).unwrap()).collect();
    edge.shown().definitions.stream(&view.definition.stream).unwrap().upcast(&mut events).unwrap();
    events.sort_by(Event::cmp_total);
    let mut contexts = Contexts::new(view.stream);
    let mut reverts = BTreeSet::new();
    let mut by_id: BTreeMap<_, Vec<Dot>> = BTreeMap::new();
    for event in &events {
        let mark = EventPosition {
            hlc: event.hlc,
            site: event.dot.site,
            lane: event.dot.lane,
            seq: event.dot.seq,
            epoch: event.epoch,
        };
        let epoch: Epoch = mark.epoch_id();
        contexts.insert(epoch, snapshot.epoch_clock(&epoch).unwrap().expect("epochs come with events"));
        if event.kind == REVERTED {
            reverts.insert(event.id);
            continue;
        }
        let json = |text: &str| Json::parse(text, Limits::default()).unwrap();
        let seen = EventView {
            key: event.key.as_deref(),
            kind: &event.kind,
            id: event.id,
            site: event.dot.site,
            hlc: event.hlc,
            data: &json(&event.data),
            meta: &json(&event.meta),
        };
        by_id.entry(event.id).or_default().push((mark, view.parsed.read(&seen)));
    }
    // An id is one event, and belongs to the keys of its first dot.
    let mut keys: BTreeMap<Vec<Datum>, Vec<Appended>> = BTreeMap::new();
    for (id, dots) in by_id {
        for row in dots[0].1.rows() {
            let appended = dots.iter().map(|(mark, _)| Appended { id, mark: *mark, effect: row.effect.clone() });
            keys.entry(row.key.clone()).or_default().extend(appended);
        }
    }
    let rows = keys.into_iter().filter_map(|(key, appended)| {
        let values = specification::row(&view.shape.folds, &appended, &reverts, &contexts).unwrap()?;
        Some(Row { key, values })
    });
    rows.collect()
}
