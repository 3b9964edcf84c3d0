//! Sites that write the events of one key. Contexts are plain sets.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use gundb_core::fold::{Causality, EventPosition, REVERTED, revert_id};
use gundb_core::tracked::{CLASH, Change, History, Row, Settlement};
use gundb_core::{Hlc, Json, Lane, Limits, Run, SiteId};
use serde_json::{Map, Value, json};
use uuid::Uuid;

pub const PARIS: usize = 0;
pub const TOKYO: usize = 1;
pub const LIMA: usize = 2;
pub const SITES: usize = 3;
/// The column with a CRDT type, a grow-only set.
pub const TAGS: &str = "tags";

pub type Values = Map<String, Value>;

#[derive(Debug, Clone)]
pub struct Event {
    pub id: Uuid,
    pub mark: EventPosition,
    pub kind: &'static str,
    pub data: Value,
    pub meta: Value,
    /// All events that the author held.
    pub context: BTreeSet<EventPosition>,
}

#[derive(Default)]
pub struct Network {
    /// Events in the order of writing.
    pub events: Vec<Event>,
    pub held: [BTreeSet<EventPosition>; SITES],
    /// Milliseconds by which each site's clock is ahead.
    pub skew: [u64; SITES],
    epochs: BTreeMap<EventPosition, BTreeSet<EventPosition>>,
}

impl Causality for Network {
    fn happened_before(&self, a: &EventPosition, b: &EventPosition) -> bool {
        self.epochs[b].contains(a)
    }
}

impl Network {
    pub fn new_id(&self) -> Uuid {
        Uuid::from_u128((self.events.len() as u128 + 1).reverse_bits())
    }

    pub fn write(&mut self, site: usize, kind: &'static str, data: Value) -> Uuid {
        self.append(site, self.new_id(), kind, data, json!({}))
    }

    pub fn revert(&mut self, site: usize, id: Uuid) -> Uuid {
        self.append(site, revert_id(&id), REVERTED, json!({}), json!({}))
    }

    pub fn settle(&mut self, site: usize, settlement: Settlement) -> Uuid {
        let id = settlement.id;
        let (kind, data, clash) = settlement.event("unique", "other");
        self.append(site, id, kind, Value::from(&Json::Object(data)), json!({CLASH: Value::from(&clash.to_json())}))
    }

    pub fn append(&mut self, site: usize, id: Uuid, kind: &'static str, data: Value, meta: Value) -> Uuid {
        let seq = self.events.len() as u64 + 1;
        let last = self.held[site].last().map_or(Hlc::MIN, |mark| mark.hlc);
        let hlc = Hlc::tick(last, seq + self.skew[site]).unwrap();
        let lane = Lane::new(Run::new(1).unwrap(), 0);
        let mark = EventPosition { hlc, site: site_id(site), lane, seq, epoch: seq };
        self.epochs.insert(mark, self.held[site].clone());
        self.events.push(Event { id, mark, kind, data, meta, context: self.held[site].clone() });
        self.held[site].insert(mark);
        id
    }

    pub fn send(&mut self, from: usize, to: usize) {
        let sent = self.held[from].clone();
        self.held[to].extend(sent);
    }

    /// Gives all events to all sites.
    pub fn meet(&mut self) {
        self.held.fill(self.events.iter().map(|event| event.mark).collect());
    }

    pub fn history(&self) -> History<'_, Network> {
        self.history_of(&self.events)
    }

    pub fn history_of<'e>(&self, events: impl IntoIterator<Item = &'e Event>) -> History<'_, Network> {
        static CRDTS: LazyLock<Vec<String>> = LazyLock::new(|| vec![TAGS.to_owned()]);
        let read = |event: &Event| {
            let members = |data: &Values| data.iter().map(|(name, value)| (name.clone(), to_json(value))).collect();
            let data = event.data.as_object().map(members);
            Change::read(event.id, event.mark, event.kind, data, Some(&to_json(&event.meta)))
        };
        History::new(events.into_iter().map(read).collect(), &CRDTS, self)
    }

    /// Returns the row of all events, or null.
    pub fn row(&self) -> Value {
        json!(self.history().row().as_ref().map(values))
    }
}

pub fn site_id(site: usize) -> SiteId {
    SiteId(Uuid::from_u128(site as u128 + 1))
}

pub fn to_json(value: &Value) -> Json {
    Json::parse(&value.to_string(), Limits::default()).unwrap()
}

pub fn values(row: &Row<'_>) -> Values {
    row.cells.iter().map(|(column, cell)| ((*column).to_owned(), Value::from(&*cell.value()))).collect()
}
