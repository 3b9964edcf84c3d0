//! A tracked table whose rows have a sum. The hub closes its history, and so makes the cuts.

use gundb_core::definitions::TABLE_TRACKED;
use gundb_core::log::NewEvent;
use gundb_core::milliseconds::DAY_MS;
use gundb_core::retention::Closing;
use gundb_core::tracked::{ADD, INSERTED, UPDATED};
use gundb_core::{Event, Json, Limits, StreamId};
use gundb_site::Backend;
use gundb_site::cutting::awaits_cut;
use uuid::Uuid;

use super::{Fleet, HUB, TABLE};
use crate::Failure;
use crate::retention::ensure;
use crate::tables::schema::{SUM, from_integer, integer, object};

const KEYS: [&str; 2] = ["tea", "rice"];
/// Age from which on events are final.
const AFTER_MS: u64 = DAY_MS;

/// Returns the amount that a user's write has added.
fn amount(event: &Event) -> Option<i64> {
    let is_write = [INSERTED, UPDATED].contains(&event.kind.as_str());
    let Json::Object(data) = Json::parse(&event.data, Limits::default()).ok().filter(|_| is_write)? else {
        return None;
    };
    let Json::Object(amounts) = data.get(ADD)? else { return None };
    amounts.get(SUM).map(integer)
}

impl Fleet {
    pub(super) fn track_table(&mut self) -> Result<(), Failure> {
        let (kind, key) = (TABLE_TRACKED.to_owned(), Some(TABLE.to_owned()));
        self.nodes[HUB].site.define(NewEvent { id: Uuid::nil(), kind, key, data: "{}".into(), meta: "{}".into() })?;
        KEYS.into_iter().for_each(|key| self.change_row(HUB, key, INSERTED));
        let closing = Closing { stream: TABLE.to_owned(), after_ms: Some(AFTER_MS), has_events: true };
        self.nodes[HUB].site.define(closing.event(Uuid::nil()))
    }

    /// Adds some amounts to a row, if the site has it.
    pub(super) fn add_to_stock(&mut self, at: usize) {
        let (site, key) = (&self.nodes[at].site, *self.random.pick(&KEYS));
        if site.row(key).is_some() && !awaits_cut(site, TABLE).expect("memory") {
            (0..self.random.between(1, 4)).for_each(|_| self.change_row(at, key, UPDATED));
        }
    }

    fn change_row(&mut self, at: usize, key: &str, kind: &str) {
        let data =
            object([(ADD, object([(SUM, from_integer(self.random.between(1, 999).cast_signed()))]))]).to_string();
        let event =
            NewEvent { id: self.random.uuid(), kind: kind.into(), key: Some(key.into()), data, meta: "{}".into() };
        self.nodes[at].site.append_one(StreamId::of_name(TABLE), 0, event);
        self.counts.transactions += 1;
        self.counts.events += 1;
    }

    /// Checks the rows of a site at rest. A restored or retired site may bring writes that a cut has passed over.
    pub(super) fn check_table(&mut self, at: usize) -> Result<(), Failure> {
        let (site, hub) = (&self.nodes[at].site, &self.nodes[HUB].site);
        let (held, rows) = (site.holds(), site.rows());
        if held == hub.holds() {
            ensure(rows == hub.rows(), "equal clocks give equal rows", site, (&rows, hub.rows()))?;
        }
        for key in KEYS.into_iter().filter(|_| self.ledger.restored_ms.is_empty() && self.ledger.retired.is_empty()) {
            let events =
                self.ledger.events.values().filter(|one| one.key.as_deref() == Some(key) && held.covers(&one.dot));
            let sum = events.filter(|one| !self.ledger.is_reverted(one, &held)).filter_map(amount).reduce(|a, b| a + b);
            let shown = rows.get(key).map(|row| integer(&row[SUM]));
            ensure(shown == sum, "a row has the sum of all its amounts", site, (key, shown, sum))?;
        }
        if site.retention.rows_cut.is_some() {
            self.counts.hit("cut");
        }
        Ok(())
    }
}
