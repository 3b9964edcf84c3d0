//! The retention of a signing site, which calls core as a database's worker does. Faults are planted here.

use std::collections::BTreeSet;

use gundb_core::forget::UpkeepInput;
use gundb_core::members::{Members, Statement};
use gundb_core::retention::{
    Keeper, Plan, RetainedLog, Setting, Settings, Window, acknowledgement_due, gaps, obsolete, promises,
};
use gundb_core::tracked::Cut;
use gundb_core::{Clock, Dot, Event, Hlc, Seq, SiteId};
use gundb_replication::replication_set::Query;
use gundb_replication::signatures::before_dropping;
use uuid::Uuid;

use super::{Mutation, STREAM};
use crate::Failure;
use crate::site::Site;

/// The state of a site that only retention reads.
#[derive(Clone, Default)]
pub struct Retention {
    /// The events that the consumer has read, if there is one.
    pub consumer: Option<Clock>,
    /// The cut that the rows follow, if the stream is a table's history.
    pub(crate) rows_cut: Option<Cut>,
    /// The cut that views follow.
    pub(crate) window_cut: Option<Cut>,
    pub(crate) mutation: Option<Mutation>,
    pub(super) dropped: BTreeSet<Dot>,
    pub(crate) since: Option<Hlc>,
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
    pub fn retain(&self, keep_ms: Option<u64>, keeper: Option<SiteId>) -> Result<(), Failure> {
        let keeper = keep_ms.and(keeper).map(|site| Keeper { name: site.to_string(), site: Some(site) });
        let new = Setting { keep_ms, keeper, ..self.setting() };
        self.settings().check(self, &self.members(), &new, |site| Ok(site.to_string()))?;
        self.append_definition(new.event(Uuid::nil()));
        Ok(())
    }

    /// Returns the stamp before which the site reports missing events.
    pub fn gap(&self) -> Option<Hlc> {
        gaps(self, &self.settings()).expect("memory").into_values().next()
    }

    /// Returns false if no gap is reported.
    pub fn accept_gap(&self) -> bool {
        let Some(before) = self.gap() else { return false };
        self.append_definition(Setting { gaps_before: Some(before), ..self.setting() }.event(Uuid::nil()));
        true
    }

    /// Acknowledges if another site waits for that.
    pub fn acknowledge(&self) {
        while self.acknowledge_once(&self.settings()) {}
    }

    /// Completes the setting, or else acknowledges. Returns false if neither is due.
    pub(crate) fn acknowledge_once(&self, settings: &Settings) -> bool {
        let (members, now_ms) = (self.members(), self.now_ms);
        if let Some(setting) = settings.of(STREAM).completed(&members, |_| Ok::<_, ()>(None)).expect("no peer") {
            self.append_definition(setting.event(Uuid::nil()));
            return true;
        }
        let input = UpkeepInput { now_ms, ..UpkeepInput::default() };
        if acknowledgement_due(self, &members, settings, &input).expect("memory").is_none_or(|ms| ms > now_ms) {
            return false;
        }
        let promises = promises(self, &members, settings, now_ms).expect("memory");
        self.append_definition(Statement::default().with_promises(promises).event(self.id, Uuid::nil()));
        true
    }

    /// Drops about so many old events, and returns them.
    pub fn drop_old(&mut self, events_max: Seq) -> Vec<Event> {
        let obsolete = obsolete(&self.holes(None).expect("memory"), &self.holds());
        self.store.contents().holes.retain(|anchor, _| !obsolete.contains(anchor));
        let (mut plan, mut dropped) = (self.plan(), Vec::new());
        (self.retention.since, self.retention.window_cut) = (plan.since, plan.cut.clone());
        plan.limit_to(self.retention.rows_cut.as_ref());
        for removal in plan.removals(self, events_max).expect("memory") {
            let writes = before_dropping(self, &removal).expect("memory");
            self.store.contents().holes.retain(|anchor, _| !removal.replaced.contains(anchor));
            self.make(writes);
            let (first, anchor) = (removal.first.dot, removal.anchor.dot);
            let remove = |seq| self.store.contents().events.remove(&Dot { seq, ..first });
            dropped.extend((first.seq..anchor.seq).filter_map(remove));
        }
        self.retention.dropped.extend(dropped.iter().map(|event| event.dot));
        dropped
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
        Members::read(self, self.known.clone()).expect("memory")
    }
}
