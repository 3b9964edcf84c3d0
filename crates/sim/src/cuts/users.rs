//! Writes, reverts and yields. The table has the columns `slot` and `note`, and the sum `stock`.

use gundb_core::fold::{REVERTED, revert_id};
use gundb_core::json::Object;
use gundb_core::log::NewEvent;
use gundb_core::retention::refuse_final;
use gundb_core::tracked::{ADD, CLASH, DELETED, INSERTED, UPDATED, UniqueColumn};
use gundb_core::{Dot, Event, Json};
use uuid::Uuid;

use super::{Mutation, TABLE, World};
use crate::retention::STREAM;
use crate::tables::schema::{Key, SUM, from_integer, object};

/// An event to append.
struct Draft {
    id: Uuid,
    kind: &'static str,
    data: Json,
    meta: Json,
}

fn empty() -> Json {
    Json::Object(Object::default())
}

impl World {
    pub(super) fn act(&mut self, at: usize) {
        let (node, key) = (&self.nodes[at], self.random.below(self.keys));
        if !(node.takes_table && (node.has_caught_up || self.is_troubled)) {
            return;
        }
        let drawn = match self.random.below(100) {
            _ if self.events.of(key).is_empty() || !node.is_complete() => Some(self.write(at, key)),
            0..18 => self.revert(at, key).map(|draft| (draft, "revert")),
            18..28 => self.give_way(at, key).map(|draft| (draft, "yield")),
            28..34 => self.repeat(at, key).map(|draft| (draft, "repeated id")),
            _ => Some(self.write(at, key)),
        };
        if let Some((draft, what)) = drawn {
            self.append(at, key, draft, what);
        }
    }

    /// Appends an event, unless the site holds its id.
    fn append(&mut self, at: usize, key: Key, Draft { id, kind, data, meta }: Draft, what: &'static str) {
        let node = &self.nodes[at];
        let mut copies = self.events.of(key).iter().filter(|one| one.event.id == id);
        if copies.any(|one| node.site.store.contents().events.contains_key(&one.event.dot)) {
            return;
        }
        let event = NewEvent {
            id,
            kind: kind.into(),
            key: Some(key.to_string()),
            data: data.to_string(),
            meta: meta.to_string(),
        };
        let dot = node.site.append_one(*TABLE, u16::from(self.random.percent(10)), event);
        self.note(at, dot, what);
    }

    /// Notes an event that a site has just appended.
    pub(super) fn note(&mut self, at: usize, dot: Dot, what: &'static str) {
        let Event { key, id, kind, data, meta, .. } = self.events.insert(&self.nodes[at], dot);
        if self.traces {
            println!("{} site{at}: key {key:?}, {} {} {id} {kind} {data} {meta}", self.now_ms, dot.lane, dot.seq);
        }
        self.counts.transactions += 1;
        self.counts.events += 1;
        self.counts.hit(what);
    }

    fn write(&mut self, at: usize, key: Key) -> (Draft, &'static str) {
        let value = from_integer(self.random.between(1, 999) as i64);
        let amount = (ADD, object([(SUM, value.clone())]));
        let (kind, members, what) = match self.random.below(100) {
            _ if self.events.row(&self.nodes[at], key).is_none() => {
                (INSERTED, vec![("slot", value.clone()), ("note", value), amount], "insert")
            }
            0..10 => (DELETED, Vec::new(), "delete"),
            10..16 => (UPDATED, vec![(SUM, value)], "total"),
            16..55 => (UPDATED, vec![amount], "amount"),
            _ => (UPDATED, vec![(*self.random.pick(&["slot", "note"]), value)], "update"),
        };
        (Draft { id: self.random.uuid(), kind, data: object(members), meta: empty() }, what)
    }

    /// Repeats a write that has not come to the site yet, as a client does that tries again there.
    fn repeat(&self, at: usize, key: Key) -> Option<Draft> {
        let (held, all) = (self.nodes[at].held(), self.events.of(key));
        all.iter().filter(|one| !held.covers(&one.event.dot)).find_map(|one| {
            let (id, kind) = (one.event.id, [INSERTED, UPDATED].into_iter().find(|kind| *kind == one.event.kind)?);
            let has_come = all.iter().any(|other| other.event.id == id && held.covers(&other.event.dot));
            (!has_come).then(|| Draft { id, kind, data: one.data.clone(), meta: empty() })
        })
    }

    fn is_final(&self, at: usize, id: Uuid) -> bool {
        refuse_final(&self.nodes[at].site, STREAM, &[id], self.now_ms).is_err()
    }

    /// Reverts any event, mostly a recent one.
    fn revert(&mut self, at: usize, key: Key) -> Option<Draft> {
        let stored = self.events.stored(&self.nodes[at], key);
        let reach = if self.random.percent(75) { 3 } else { stored.len() };
        let target = &stored.iter().rev().nth(self.random.index(reach))?.change;
        let is_unchecked = self.mutation == Some(Mutation::OldEventsReverted) && target.carried.is_none();
        if !is_unchecked && self.is_final(at, target.id) {
            self.counts.hit("revert refused");
            return None;
        }
        let meta = object([("reverts", Json::Array(vec![Json::String(target.id.to_string())]))]);
        Some(Draft { id: revert_id(&target.id), kind: REVERTED, data: empty(), meta })
    }

    /// Lets a row give up its slot, as after a clash. Only trouble makes a closed write give way.
    fn give_way(&mut self, at: usize, key: Key) -> Option<Draft> {
        let (node, next_number) = (&self.nodes[at], Some(self.random.between(1_000, 1_999) as i64));
        let slot = UniqueColumn { name: "slot".to_owned(), may_be_null: false, marked_length_max: None, next_number };
        let settlements = self.events.history(self.events.stored(node, key), node.cut()).settlements(&[slot], &[]);
        let settlement = settlements.into_iter().next().filter(|one| self.is_troubled || !self.is_final(at, one.of))?;
        let (id, (kind, data, clash)) = (settlement.id, settlement.event("slot", "other"));
        Some(Draft { id, kind, data: Json::Object(data), meta: object([(CLASH, clash.to_json())]) })
    }
}
