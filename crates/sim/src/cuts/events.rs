//! All events that were ever written to the table, each parsed once, and the rows that some of them give.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use gundb_core::fold::{Contexts, is_reverted};
use gundb_core::path::EventView;
use gundb_core::tracked::{Change, Cut, DELETED, History, INSERTED, UPDATED};
use gundb_core::upcast::ViewInput;
use gundb_core::view::{Folder, ReadEvent, View, as_one};
use gundb_core::{Dot, Event, Json, Limits};
use uuid::Uuid;

use super::{Node, TABLE};
use crate::site::table::change;
use crate::tables::schema::{self, Key, Values};

const COLUMNS: &str = r#"{
    "slot": {"fold": "lww", "value": "slot", "type": "numeric"},
    "note": {"fold": "lww", "value": "note", "type": "numeric"},
    "stock": {"fold": "sum", "value": "\"gundb.add\".stock"}
}"#;

static READ_COPY: LazyLock<View> = LazyLock::new(|| View {
    key: "@key".parse().expect("a key"),
    filter: None,
    types: Some(vec![UPDATED.to_owned()]),
    deletes: vec![DELETED.to_owned()],
    begins: vec![INSERTED.to_owned()],
    query: None,
    columns: COLUMNS.parse().expect("columns"),
});

pub struct Written {
    pub event: Event,
    pub change: Change,
    pub data: Json,
    meta: Json,
}

pub struct Events {
    /// The events of each key, in the order in which they were written.
    by_key: BTreeMap<Key, Vec<Written>>,
    contexts: Contexts,
}

impl Events {
    pub fn new() -> Events {
        Events { by_key: BTreeMap::new(), contexts: Contexts::new(*TABLE) }
    }

    /// Notes an event that a site has just appended, and returns it.
    pub fn insert(&mut self, node: &Node, dot: Dot) -> Event {
        let contents = node.site.store.contents();
        let event = &contents.events[&dot];
        self.contexts.insert(event.epoch_id(), contents.epochs[&event.epoch_id()].clone());
        let key = event.key.as_ref().and_then(|key| key.parse().ok()).expect("a key");
        let [data, meta] = [&event.data, &event.meta].map(|text| Json::parse(text, Limits::default()).expect("JSON"));
        self.by_key.entry(key).or_default().push(Written { event: event.clone(), change: change(event), data, meta });
        event.clone()
    }

    pub fn of(&self, key: Key) -> &[Written] {
        self.by_key.get(&key).map_or(&[], Vec::as_slice)
    }

    /// Returns the events of a key that are on a site's disk.
    pub fn stored(&self, node: &Node, key: Key) -> Vec<&Written> {
        let contents = node.site.store.contents();
        self.of(key).iter().filter(|one| contents.events.contains_key(&one.event.dot)).collect()
    }

    /// Returns true if a site holds an event that a cut does not cover, with the id of one that the cut covers.
    pub fn repeats_closed_id(&self, node: &Node, key: Key, cut: &Cut) -> bool {
        let is_covered = |one: &&Written| cut.covers(&one.change.mark);
        let closed = BTreeSet::from_iter(self.of(key).iter().filter(is_covered).map(|one| one.event.id));
        self.stored(node, key).iter().any(|one| !is_covered(one) && closed.contains(&one.event.id))
    }

    pub fn history<'a>(
        &self,
        events: impl IntoIterator<Item = &'a Written>,
        cut: Option<&Cut>,
    ) -> History<'_, Contexts> {
        let changes = Vec::from_iter(events.into_iter().map(|one| one.change.clone()));
        History::new(if let Some(cut) = cut { cut.apply(changes) } else { changes }, &[], &self.contexts)
    }

    /// Returns a row of a site's table, without parsing its events again.
    pub fn row(&self, node: &Node, key: Key) -> Option<Values> {
        self.history(self.stored(node, key), node.cut()).row().map(schema::values)
    }

    /// Returns a row of a read copy that is built from these events of a key.
    pub fn copied_row(&self, mut events: Vec<&Written>, cut: Option<&Cut>) -> Option<Values> {
        let (view, mut input, mut by_id) = (&*READ_COPY, ViewInput::default(), BTreeMap::<Uuid, Vec<ReadEvent>>::new());
        (input.since, input.cut) = (cut.map(|cut| cut.before), cut.cloned());
        events.sort_by_key(|one| one.change.mark);
        for Written { event, change, data, meta } in events {
            let (id, mark, key) = (event.id, change.mark, event.key.as_deref());
            let seen = EventView { key, kind: &event.kind, id, site: mark.site, hlc: mark.hlc, data, meta };
            by_id.entry(id).or_default().push(ReadEvent { id, mark, reading: input.read_at(view, &seen, &mark) });
        }
        let reverts = BTreeSet::from_iter(by_id.values().flatten().filter_map(|one| one.reverts().map(|_| one.id)));
        let counted = by_id.iter().filter_map(|(id, copies)| {
            let event = as_one(copies, copies[0].keys().next()?.0)?;
            (is_reverted(id, |revert| Ok::<_, ()>(reverts.contains(revert))) == Ok(false)).then_some(event)
        });
        let values = Folder { view, shape: &view.shape(), causality: &self.contexts }.fold(counted.collect()).values?;
        let values = values.iter().map(|value| Json::parse(&value.json_text(), Limits::default()).expect("JSON"));
        Some(view.columns.0.iter().map(|column| column.name.clone()).zip(values).collect())
    }
}
