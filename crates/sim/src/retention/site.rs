//! The retention of a signing site, which calls core as a database's worker does. Faults are planted here.

use std::collections::BTreeSet;
use std::error::Error;

use gundb_core::forget::{Log, NewEvent, Record, UpkeepInput};
use gundb_core::members::{KnownSites, Members, Statement};
use gundb_core::retention::{
    Hole, Keeper, Plan, RetainedLog, Setting, Settings, Window, acknowledgement_due, gaps, obsolete, promises,
};
use gundb_core::sync::filter::system_stream;
use gundb_core::tracked::Cut;
use gundb_core::{Chain, Clock, Dot, Epoch, Event, Hlc, Lane, Limits, Seq, SiteId, StreamId, canonical_text};
use gundb_replication::Snapshot;
use gundb_replication::replication_set::Query;
use gundb_replication::signatures::before_dropping;
use uuid::Uuid;

use super::{Mutation, STREAM};
use crate::signatures::Site;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// The state of a site that only retention reads.
#[derive(Clone, Default)]
pub struct Retention {
    /// The true time.
    pub now_ms: u64,
    /// The error of the site's clock.
    pub ahead_ms: u64,
    /// The events that the consumer has read, if there is one.
    pub consumer: Option<Clock>,
    /// The cut that the rows follow, if the stream is a table's history.
    pub(crate) rows_cut: Option<Cut>,
    /// The cut that views follow.
    pub(crate) window_cut: Option<Cut>,
    pub(crate) known: KnownSites,
    pub(super) mutation: Option<Mutation>,
    pub(super) dropped: BTreeSet<Dot>,
    since: Option<Hlc>,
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
    pub fn holds(&self) -> Clock {
        gundb_replication::Store::clock(&self.store).expect("memory")
    }

    pub fn setting(&self) -> Setting {
        self.settings().of(STREAM)
    }

    /// Sets the retention, unless core refuses it.
    pub fn retain(&self, keep_ms: Option<u64>, keeper: Option<SiteId>) -> Result<()> {
        let keeper = keep_ms.and(keeper).map(|site| Keeper { name: site.to_string(), site: Some(site) });
        let new = Setting { keep_ms, keeper, ..self.setting() };
        self.settings().check(self, &self.members(), &new, |site| Ok(site.to_string()))?;
        self.define(new.event(Uuid::nil()));
        Ok(())
    }

    /// Returns the stamp before which the site reports missing events.
    pub fn gap(&self) -> Option<Hlc> {
        gaps(self, &self.settings()).expect("memory").into_values().next()
    }

    /// Returns false if no gap is reported.
    pub fn accept_gap(&self) -> bool {
        let Some(before) = self.gap() else { return false };
        self.define(Setting { gaps_before: Some(before), ..self.setting() }.event(Uuid::nil()));
        true
    }

    /// Acknowledges if another site waits for that.
    pub fn acknowledge(&self) {
        while self.acknowledge_once(&self.settings()) {}
    }

    /// Completes the setting, or else acknowledges. Returns false if neither is due.
    pub(crate) fn acknowledge_once(&self, settings: &Settings) -> bool {
        let (members, now_ms) = (self.members(), self.retention.now_ms);
        if let Some(setting) = settings.of(STREAM).completed(&members, |_| Ok::<_, ()>(None)).expect("no peer") {
            self.define(setting.event(Uuid::nil()));
            return true;
        }
        let input = UpkeepInput { now_ms, ..UpkeepInput::default() };
        if acknowledgement_due(self, &members, settings, &input).expect("memory").is_none_or(|ms| ms > now_ms) {
            return false;
        }
        let promises = promises(self, &members, settings, now_ms).expect("memory");
        self.define(Statement::default().with_promises(promises).event(self.id, Uuid::nil()));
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
        let now_ms = self.retention.now_ms + self.retention.ahead_ms;
        Plan::of(self, &self.members(), &self.settings(), STREAM, now_ms).expect("memory")
    }

    pub(crate) fn stated_windows(&self) -> Vec<Window> {
        match self.retention.mutation {
            Some(Mutation::AnyHoleTaken) => vec![Window(Setting {
                gaps_before: Hlc::new(self.retention.now_ms, 0),
                keep_ms: None,
                ..self.setting()
            })],
            _ => Window::all(self).expect("memory"),
        }
    }

    pub(crate) fn settings(&self) -> Settings {
        Settings::read(self).expect("memory")
    }

    pub(crate) fn members(&self) -> Members {
        Members::read(self, self.retention.known.clone()).expect("memory")
    }

    pub(crate) fn define(&self, event: NewEvent) {
        self.append(system_stream(), 0, event);
    }

    /// Appends an event as a transaction of its own. A nil id is replaced by a new one.
    pub(crate) fn append(&self, stream: StreamId, lane: u16, NewEvent { id, kind, key, data, meta }: NewEvent) -> Dot {
        let mut contents = self.store.contents();
        let (site, lane) = (self.id, Lane::new(contents.identity.run, lane));
        let head = contents.head(site, stream, lane);
        let (seq, chain) = head.map_or((1, Chain::genesis(site, stream, lane)), |head| (head.seq + 1, head.chain));
        let (epoch, hlc) = (contents.current_epoch().number, contents.tick(self.retention.now_ms));
        let dot = Dot { site, stream, lane, seq };
        let id = if id.is_nil() { Uuid::from_u64_pair(lane.to_bits(), seq) } else { id };
        let data = canonical_text(&data, Limits::default()).expect("JSON");
        let event = Event { dot, hlc, xact: hlc, epoch, id, kind, key, data, meta, salt: id.into_bytes(), chain };
        contents.insert(Event { chain: event.chain_after(&chain), ..event });
        dot
    }

    pub(super) fn select(&self, stream: StreamId, is_wanted: impl Fn(&Event) -> bool) -> Vec<Event> {
        let contents = self.store.contents();
        contents.events.values().filter(|event| event.dot.stream == stream && is_wanted(event)).cloned().collect()
    }
}

impl Log for Site {
    type Error = Box<dyn Error>;

    fn site(&self) -> SiteId {
        self.id
    }

    fn clock(&self) -> Result<Clock> {
        Ok(self.holds())
    }

    fn epoch_clock(&self, epoch: &Epoch) -> Result<Option<Clock>> {
        if self.retention.mutation == Some(Mutation::NoConfirmationAwaited) && epoch.site != self.id {
            return Ok(Some(self.holds()));
        }
        Ok(self.store.contents().epochs.get(epoch).cloned())
    }

    fn event(&self, dot: &Dot) -> Result<Option<Event>> {
        Ok(self.store.contents().events.get(dot).cloned())
    }

    fn events_of_ids(&self, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<Vec<Event>> {
        Ok(self.select(stream, |event| ids.contains(&event.id)))
    }

    fn events_of_key(&self, stream: StreamId, key: &str, count_max: usize) -> Result<Vec<Event>> {
        let contents = self.store.contents();
        let has_key = |event: &&Event| event.dot.stream == stream && event.key.as_deref() == Some(key);
        let mut events = Vec::from_iter(contents.events.values().filter(has_key));
        events.sort_by(|a, b| Event::cmp_total(b, a));
        Ok(events.into_iter().take(count_max).cloned().collect())
    }

    fn records(&self) -> Result<Vec<Record>> {
        Ok(Vec::new())
    }

    fn records_of(&self, _: StreamId, _: &BTreeSet<Uuid>) -> Result<Vec<Record>> {
        Ok(Vec::new())
    }

    fn names(&self, _: StreamId, _: &BTreeSet<Uuid>) -> Result<Vec<(Uuid, Uuid)>> {
        Ok(Vec::new())
    }

    fn originals(&self, _: &[Dot]) -> Result<Vec<Event>> {
        Ok(Vec::new())
    }
}

/// Only [`STREAM`] has a retention, so the arguments that name a stream are ignored.
impl RetainedLog for Site {
    fn event_from(&self, dot: &Dot) -> Result<Option<Event>> {
        Ok(self.store.contents().events.range(*dot..=Dot { seq: Seq::MAX, ..*dot }).next().map(|(_, one)| one.clone()))
    }

    fn holes(&self, _: Option<StreamId>) -> Result<Vec<Hole>> {
        Ok(self.store.contents().holes.values().copied().collect())
    }

    fn since(&self, _: &str) -> Result<Option<Hlc>> {
        Ok(self.retention.since)
    }

    fn cut(&self, _: &str) -> Result<Option<Cut>> {
        Ok(self.retention.window_cut.clone())
    }

    fn is_definer(&self, _: &SiteId) -> Result<bool> {
        Ok(true)
    }

    fn consumers(&self, _: &str) -> Result<Vec<(String, Clock)>> {
        Ok(self.retention.consumer.iter().map(|done| ("reader".to_owned(), done.clone())).collect())
    }

    fn orders(&self, _: StreamId) -> Result<BTreeSet<Dot>> {
        Ok(self.store.contents().orders(STREAM).expect("memory").unwrap_or_default())
    }
}
