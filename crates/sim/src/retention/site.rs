//! The retention of a signing site, by the procedures that ship. Faults are planted here.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::members::Members;
use gundb_core::retention::{Gate, Keeper, Plan, Setting, Settings, Window, gaps};
use gundb_core::tracked::Cut;
use gundb_core::{Clock, Dot, Event, Hlc, Seq, SiteId, StreamId};
use gundb_replication::replication_set::Query;
use gundb_site::Backend;
use gundb_site::dropping::{self, Deleted};
use gundb_site::retention::{self, NewSetting};

use super::{Mutation, STREAM};
use crate::Failure;
use crate::site::Site;

/// The state of a site that only retention reads.
#[derive(Clone, Default)]
pub struct Retention {
    /// The events that the consumer has read, if there is one.
    pub consumer: Option<Clock>,
    /// The numbers of dropped events, by stream and entry.
    pub(crate) counts: BTreeMap<(StreamId, i64), u64>,
    /// A number that a restore changes, unless it is that of a whole disk.
    pub place: u64,
    /// The cut that the rows follow, if the stream is a table's history.
    pub(crate) rows_cut: Option<Cut>,
    /// The cut that views follow.
    pub(crate) window_cut: Option<Cut>,
    pub(crate) mutation: Option<Mutation>,
    pub(super) dropped: BTreeSet<Dot>,
    /// Events that were deleted, and that the checks have not seen.
    pub(crate) deleted: Vec<Event>,
    /// True if events have arrived after their hole was noted, and only the later ones were dropped.
    pub(crate) has_split_hole: bool,
    /// The stamp from which the views of each stream show events.
    pub(crate) since: BTreeMap<String, Option<Hlc>>,
}

impl Retention {
    /// Returns a query as the planted fault changes it.
    pub(crate) fn planted_in(&self, query: &Query) -> Query {
        let mut query = query.clone();
        if let (Query::Next { scope, .. }, Some(Mutation::AnyPeerSkips)) = (&mut query, self.mutation) {
            scope.holes.iter_mut().flatten().for_each(|(_, limits)| limits.skipped_before = Some(limits.taken_before));
        }
        query
    }
}

impl Site {
    pub fn setting(&self) -> Setting {
        self.settings().of(STREAM)
    }

    /// Sets the retention, unless core refuses it.
    pub fn retain(&mut self, keep_ms: Option<u64>, keeper: Option<SiteId>) -> Result<(), Failure> {
        let keeper = keep_ms.and(keeper).map(|site| Keeper { name: site.to_string(), site: Some(site) });
        retention::set(self, NewSetting { stream: STREAM, keep_ms, keeper, shrinks_views: false })
    }

    /// Returns the stamp before which the site reports missing events.
    pub fn gap(&self) -> Option<Hlc> {
        gaps(self, &self.settings(), self.now_ms + self.ahead_ms).expect("memory").into_values().next()
    }

    /// Returns false if no gap is reported.
    pub fn accept_gap(&mut self) -> bool {
        retention::accept_gap(self, STREAM).expect("memory").is_some()
    }

    /// Completes the settings and acknowledges, until neither is due.
    pub fn acknowledge(&mut self) {
        while self.review_retention() {}
    }

    /// Does that once. Returns false if nothing was due.
    pub(crate) fn review_retention(&mut self) -> bool {
        let before = self.holds();
        retention::review(self).expect("memory");
        self.holds() != before
    }

    /// Drops about so many old events, and returns them.
    pub fn drop_old(&mut self, events_max: Seq) -> Vec<Event> {
        dropping::move_window(self, STREAM).expect("memory");
        loop {
            let left = events_max.saturating_sub(self.retention.deleted.len() as Seq);
            match dropping::delete_some(self, STREAM, left).expect("memory") {
                Deleted::Nothing => break,
                Deleted::Some(..) => {}
                Deleted::NotOfThisRun => self.end_run().expect("memory"),
            }
        }
        let dropped = std::mem::take(&mut self.retention.deleted);
        self.retention.dropped.extend(dropped.iter().map(|event| event.dot));
        dropped
    }

    /// Approves a deletion without an operator, which is a fault.
    pub(crate) fn open_gate(&mut self, stream: &str) -> Result<(), Failure> {
        let Some(mut gate) = Plan::of(self, &self.members(), &self.settings(), stream, self.now_ms)?.gate else {
            return Ok(());
        };
        gate.approve();
        self.set_gate_note(&Gate::note_name(self.id, stream), &gate.note())
    }

    pub(super) fn plan(&self) -> Plan {
        let now_ms = self.now_ms + self.ahead_ms;
        Plan::of(self, &self.members(), &self.settings(), STREAM, now_ms).expect("memory")
    }

    pub(crate) fn stated_windows(&self) -> Vec<Window> {
        match self.retention.mutation {
            Some(Mutation::AnyHoleTaken) => {
                vec![Window(Setting { gaps_before: Hlc::new(self.now_ms, 0), keep_ms: None, ..self.setting() })]
            }
            _ => Window::all(self).expect("memory"),
        }
    }

    pub(crate) fn settings(&self) -> Settings {
        Settings::read(self).expect("memory")
    }

    pub(crate) fn members(&self) -> Members {
        <Site as Backend>::members(self).expect("memory")
    }
}
