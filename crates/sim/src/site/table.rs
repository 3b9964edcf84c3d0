//! A site's tracked table, whose history is the stream [`STREAM`]. Its rows are not stored: they are folded from the
//! site's own events whenever they are read. It has no CRDT values, and no site begins it apart.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::time::Duration;

use gundb_core::fold::Contexts;
use gundb_core::log::NewEvent;
use gundb_core::retention::Blocker;
use gundb_core::tracked::{Action, CARRIED, Change, Cut, FirstValues};
use gundb_core::{Clock, Event, Hlc, Json, Limits, SiteId, StreamId};
use gundb_site::cutting::{CutFor, Cutter, Cutting, KeyChanges, Postponed, Rewrite, Tables};

use super::Site;
use crate::Failure;
use crate::cuts::{CHANGES_NO_ROW, Mutation};
use crate::random::Random;
use crate::retention::{STREAM, ensure};
use crate::stored::mark;
use crate::tables::schema::{self, Values};

/// The state of a site that only cuts read. The cut that its rows follow is in its retention.
#[derive(Clone, Default)]
pub struct Table {
    pub(crate) mutation: Option<Mutation>,
    draft: Option<Cut>,
    oversized: Option<Cut>,
    /// The cut whose rows the present step carries, for the planted faults.
    carrying: Option<Cut>,
}

impl From<Postponed> for Failure {
    fn from(_: Postponed) -> Failure {
        Failure::new("a step of a cut makes no obstacle of its own", String::new())
    }
}

/// Reads an event of the table.
pub fn change(event: &Event) -> Change {
    let json = |text: &str| Json::parse(text, Limits::default()).expect("JSON");
    let members = if let Json::Object(data) = json(&event.data) { Some(data.entries().to_vec()) } else { None };
    Change::read(event.id, mark(event), &event.kind, members, Some(&json(&event.meta)))
}

impl Site {
    /// Returns the row of a key. It is right only while the site [awaits no cut](gundb_site::cutting::awaits_cut).
    pub fn row(&self, key: &str) -> Option<Values> {
        self.with_key(key, |_| true, |one| one.under(self.retention.rows_cut.as_ref()).row().map(schema::values))
    }

    /// Returns all rows by their keys.
    pub fn rows(&self) -> BTreeMap<String, Values> {
        self.keys_of(|_| true).into_iter().filter_map(|key| self.row(&key).map(|row| (key, row))).collect()
    }

    /// Takes the steps of cuts that are due, at most `steps_max`, as [`gundb_site::Host::cut`] asks. A step reads one
    /// key. A crash loses `cutter`, and no backup has it.
    pub fn cut(&mut self, cutter: &mut Cutter, histories: &[String], steps_max: usize) -> Result<Duration, Failure> {
        let steps = Cell::new(0);
        let uptime = || if steps.get() < steps_max { Duration::ZERO } else { Cutter::AT_ONCE };
        cutter.run(histories, uptime, |stream, cutting| {
            steps.set(steps.get() + 1);
            // A restored site would draw the id of a lost cut once more.
            let seed = self.state.get_mut().random.bits() ^ self.store.contents().identity.run.number();
            self.state.get_mut().random = Random::new(seed);
            self.table.carrying = match &cutting {
                Cutting::Surveying(walk, _) | Cutting::Writing(walk) => Some(walk.cut.clone()),
                _ => None,
            };
            cutting.step(self, stream).map(Some)
        })
    }

    fn keys_of(&self, is_wanted: impl Fn(&Event) -> bool) -> BTreeSet<String> {
        let (contents, stream) = (self.store.contents(), StreamId::of_name(STREAM));
        let events = contents.events.values().filter(|event| event.dot.stream == stream && is_wanted(event));
        events.filter_map(|event| event.key.clone()).collect()
    }

    fn with_key<T>(
        &self,
        key: &str,
        is_wanted: impl Fn(&Change) -> bool,
        read: impl FnOnce(KeyChanges<'_, Contexts>) -> T,
    ) -> T {
        let (contents, stream) = (self.store.contents(), StreamId::of_name(STREAM));
        let mut causality = Contexts::new(stream);
        let mut changes = Vec::new();
        for event in contents.events.values().filter(|one| one.dot.stream == stream && one.key.as_deref() == Some(key))
        {
            if let Some(clock) = contents.epochs.get(&event.epoch_id()) {
                causality.insert(event.epoch_id(), clock.clone());
            }
            changes.push(change(event));
        }
        drop(contents);
        changes.retain(is_wanted);
        let first_values = &FirstValues::new();
        read(KeyChanges { key: key.to_owned(), changes, crdts: &[], first_values, causality: &causality })
    }

    /// Returns true if the planted fault hides a change from the making of a cut.
    fn is_hidden(&self, change: &Change) -> bool {
        let fault = match change.action {
            Action::Revert | Action::Yield(_) => Mutation::LaterRevertsIgnored,
            _ => Mutation::CutNotLowered,
        };
        let is_later = self.table.carrying.as_ref().is_some_and(|cut| !cut.covers(&change.mark));
        self.table.mutation == Some(fault) && change.carried.is_none() && is_later
    }
}

impl Tables for Site {
    type Causality = Contexts;

    fn definitions_log(&self) -> Result<impl Deref<Target = Site>, Failure> {
        Ok(self)
    }

    fn held(&self, stream: &str) -> Result<Clock, Failure> {
        let id = StreamId::of_name(stream);
        Ok(self.holds().restrict_to_streams(|other| other == id))
    }

    fn stored_cut(&self, _: &str, purpose: CutFor) -> Result<Option<Cut>, Failure> {
        Ok(match purpose {
            CutFor::Rows => self.retention.rows_cut.clone(),
            CutFor::Draft => self.table.draft.clone(),
            CutFor::Oversized => self.table.oversized.clone(),
        })
    }

    fn tracks(&self, stream: &str) -> Result<bool, Failure> {
        Ok(stream == STREAM)
    }

    fn has_events_to_hide(&self, _: &str) -> Result<bool, Failure> {
        Ok(!self.forgetting.arrivals.borrow().is_empty())
    }

    fn layout_obstacle(
        &self,
        _: &str,
        _: impl Fn(SiteId) -> Result<bool, Failure>,
    ) -> Result<Option<Blocker>, Failure> {
        Ok(None)
    }

    fn next_keys(
        &self,
        stream: &str,
        after: Option<String>,
        skipped: &Clock,
        found: impl FnMut(KeyChanges<'_, Contexts>),
    ) -> Result<bool, Failure> {
        let id = StreamId::of_name(stream);
        let keys = self.keys_of(|event| event.key > after && !skipped.covers(&event.dot));
        if let Some(key) = keys.first() {
            self.with_key(key, |change| !skipped.covers(&change.mark.dot(id)) && !self.is_hidden(change), found);
        }
        Ok(keys.len() <= 1)
    }

    fn keys_since(
        &self,
        _: &str,
        mut keys: BTreeSet<String>,
        since: &Clock,
        mut found: impl FnMut(KeyChanges<'_, Contexts>),
    ) -> Result<(), Failure> {
        keys.extend(self.keys_of(|event| !since.covers(&event.dot) && event.kind != CARRIED));
        keys.iter().for_each(|key| self.with_key(key, |_| true, &mut found));
        Ok(())
    }

    fn event_bytes_max(&self) -> usize {
        usize::MAX
    }

    fn author(&mut self) -> Result<SiteId, Failure> {
        Ok(self.id)
    }

    fn next_stamp(&mut self) -> Result<Hlc, Failure> {
        Ok(self.store.contents().tick(self.now_ms))
    }

    fn lock_for_carrying(&mut self, _: &str) -> Result<(), Failure> {
        Ok(())
    }

    fn append_carried(&mut self, stream: &str, rows: Vec<NewEvent>) -> Result<(), Failure> {
        let lane = u16::from(self.state.get_mut().random.percent(10));
        if !rows.is_empty() {
            self.commit(self.stamp(StreamId::of_name(stream), lane, rows));
        }
        Ok(())
    }

    fn store_cut(&mut self, _: &str, purpose: CutFor, cut: Option<&Cut>) -> Result<(), Failure> {
        *match purpose {
            CutFor::Rows => &mut self.retention.rows_cut,
            CutFor::Draft => &mut self.table.draft,
            CutFor::Oversized => &mut self.table.oversized,
        } = cut.cloned();
        Ok(())
    }

    fn lock_rows(&mut self, stream: &str) -> Result<bool, Failure> {
        self.tracks(stream)
    }

    /// Fails if a row changes that a real table would not write anew.
    fn change_cut(&mut self, stream: &str, cut: &Cut, rows: Rewrite) -> Result<(), Failure> {
        let mut before = self.rows();
        self.store_cut(stream, CutFor::Rows, Some(cut))?;
        let Rewrite::Keys(written) = rows else { return Ok(()) };
        let mut after = self.rows();
        for rows in [&mut before, &mut after] {
            rows.retain(|key, _| !written.contains(key));
        }
        ensure(before == after, CHANGES_NO_ROW, self, (&before, &after))
    }
}
