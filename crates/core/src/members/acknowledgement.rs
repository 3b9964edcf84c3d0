//! An acknowledgement: an event of the system stream whose context says which events its site holds, and whose data
//! says which orders to forget it has carried out.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::Members;
use crate::definitions::{ACKNOWLEDGED, DefinitionType};
use crate::forget::{Progress, Receipt, Record, Request, UpkeepInput, has_seen};
use crate::log::{Log, NewEvent};
use crate::milliseconds::DAY_MS;
use crate::stream_name::system_stream;
use crate::{Clock, Dot, Event, Hlc, Run, SiteId, StreamId, as_text};

/// Maximum orders with a problem that an acknowledgement lists. The others count as waiting.
const PROBLEMS_MAX: usize = 100;
/// Maximum receipts of an acknowledgement.
const RECEIPTS_MAX: usize = 5_000;
/// Age of the latest event from which on a site acknowledges no events by itself. Its system clock may have jumped, and
/// one stamp in the future would drag all later ones along.
const SILENCE_MAX_MS: u64 = 90 * DAY_MS;

/// The data of an acknowledgement. Its clocks cover the dots of orders and of recalls.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Statement {
    /// Orders that the site holds.
    #[serde(with = "as_text", skip_serializing_if = "Clock::is_empty")]
    pub(super) heard: Clock,
    /// Orders whose content the site has destroyed, except those with a problem.
    #[serde(with = "as_text", skip_serializing_if = "Clock::is_empty")]
    destroyed: Clock,
    /// Orders that others have acknowledged, in streams of which the site has no event.
    #[serde(with = "as_text", skip_serializing_if = "Clock::is_empty")]
    pub(super) absent: Clock,
    /// Orders that others have acknowledged and that the site lacks, in streams of which it has events.
    #[serde(with = "as_text", skip_serializing_if = "Clock::is_empty")]
    pub(super) missed: Clock,
    /// The site's own events in those streams, which its context may not cover.
    #[serde(with = "as_text", skip_serializing_if = "Clock::is_empty")]
    pub(super) holds: Clock,
    /// Streams whose missed orders may concern a kept state, each with the orders that do not.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    kept: BTreeMap<Uuid, Excused>,
    /// Recalls whose events the site had dropped, until all members are done.
    #[serde(with = "as_text::each", skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) dropped: BTreeSet<Dot>,
    /// State of orders that wait for more than time, by their ids; that of recalls by their dots.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    problems: BTreeMap<String, Progress>,
    /// Members that a direct peer may not know and that are not done, each with the stamp of its oldest open request.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) awaited: BTreeMap<Uuid, Since>,
    /// Results that no earlier acknowledgement has told, by the ids of their requests.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) receipts: BTreeMap<String, Receipt>,
    /// The site's word as a keeper, by the names of the streams.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) pledges: BTreeMap<String, Pledge>,
    /// The site's word on the tables whose history is closed, by the names of their streams.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) consents: BTreeMap<String, Consent>,
}

/// Orders whose content is in no kept state, by the word of the site's owner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Excused(#[serde(with = "as_text")] Clock);

/// The stamp from which on something holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Since(#[serde(with = "as_text")] pub Hlc);

/// A member's word that it reads the cuts of a table, and reverts nothing in its closed history.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Consent {
    /// Id of the definition that the member follows.
    pub closing: Uuid,
    /// False if it has no event of the table.
    pub has_events: bool,
    /// True for a group, if the member holds only those of its scopes that have consents of their own.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lists_scopes: bool,
    /// The sites to which it sends a scope, except the closing site. They may hold it before they can say so.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub sent_to: BTreeSet<Uuid>,
    /// Its own events, which the context may not cover.
    #[serde(with = "as_text", skip_serializing_if = "Clock::is_empty")]
    pub own: Clock,
}

/// The parts of an acknowledgement on which retention relies.
#[derive(Debug, Clone, Default)]
pub struct Promises {
    pub(crate) pledges: BTreeMap<String, Pledge>,
    pub(crate) consents: BTreeMap<String, Consent>,
}

/// A keeper's word that it answers for the events of a stream which the context of its acknowledgement covers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Pledge {
    /// Events before this stamp are excepted, since the keeper lacks some of them.
    #[serde(with = "as_text::optional", skip_serializing_if = "Option::is_none")]
    pub(crate) from: Option<Hlc>,
    /// The keeper's own events, which the context may not cover.
    #[serde(with = "as_text", skip_serializing_if = "Clock::is_empty")]
    pub(crate) own: Clock,
}

/// An acknowledgement that is held.
#[derive(Debug, Clone)]
pub struct Acknowledgement {
    pub(crate) event: Event,
    pub(crate) context: Clock,
    pub(crate) statement: Statement,
}

/// The time for this site's next acknowledgement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Due {
    /// Time at which news about orders is to be acknowledged.
    pub orders_ms: Option<u64>,
    /// Time at which events are to be acknowledged.
    pub events_ms: Option<u64>,
}

pub(super) fn key_of(site: SiteId) -> String {
    format!("{}{site}", DefinitionType::Acknowledged.key_prefix())
}

impl Statement {
    /// Returns the state of an order at the site, if it holds the order.
    pub(super) fn progress(&self, record: &Record) -> Option<Progress> {
        self.progress_of(&record.dot, record.id)
    }

    /// Returns the state of a recall at the site, if it has reported on the recall.
    pub(super) fn progress_of_recall(&self, dot: &Dot) -> Option<Progress> {
        self.progress_of(dot, dot)
    }

    fn progress_of(&self, dot: &Dot, name: impl ToString) -> Option<Progress> {
        let usual = if self.destroyed.covers(dot) { Progress::Destroyed } else { Progress::Waiting };
        self.heard.covers(dot).then(|| self.problems.get(&name.to_string()).copied().unwrap_or(usual))
    }

    /// Returns true if a kept state may have the content of an order that the site does not get.
    pub(super) fn may_keep(&self, order: &Dot) -> bool {
        self.kept.get(&order.stream.0).is_some_and(|excused| !excused.0.covers(order))
    }

    /// Returns the part whose change is a reason to acknowledge.
    fn news(&self) -> Statement {
        Statement { holds: Clock::new(), receipts: BTreeMap::new(), ..self.clone() }.with_promises(Promises::default())
    }

    /// Adds the [promises](crate::retention::promises) of a site.
    pub fn with_promises(self, Promises { pledges, consents }: Promises) -> Statement {
        Statement { pledges, consents, ..self }
    }

    /// Returns a site's acknowledgement, with a new id.
    pub fn event(&self, site: SiteId, id: Uuid) -> NewEvent {
        let data = serde_json::to_string(self).unwrap_or_default();
        NewEvent { id, kind: ACKNOWLEDGED.to_owned(), key: Some(key_of(site)), data, meta: "{}".to_owned() }
    }
}

impl Acknowledgement {
    /// Returns the last two acknowledgements of a site, the last one first; only one if a restore lies between them.
    pub(super) fn last_of<L: Log>(log: &L, site: SiteId) -> Result<Vec<Acknowledgement>, L::Error> {
        let is_own = |event: &Event| event.dot.site == site && event.kind == ACKNOWLEDGED;
        let mut events = log.events_of_key(system_stream(), &key_of(site), 2)?;
        if !events.iter().all(is_own) {
            events = log.events_of_key(system_stream(), &key_of(site), usize::MAX)?;
            events.retain(is_own);
        }
        events.sort_by(|a, b| Event::cmp_total(b, a));
        let read = |event| Acknowledgement::read(log, event);
        let mut found: Vec<Acknowledgement> = events.into_iter().take(2).map(read).collect::<Result<_, L::Error>>()?;
        if matches!(found.as_slice(), [last, before] if !last.confirms(before)) {
            found.pop();
        }
        Ok(found)
    }

    /// Returns this site's last acknowledgement up to a time. Reads all of them.
    pub(crate) fn own_at<L: Log>(log: &L, at_ms: u64) -> Result<Option<Acknowledgement>, L::Error> {
        let mut events = log.events_of_key(system_stream(), &key_of(log.site()), usize::MAX)?;
        events.retain(|event| event.dot.site == log.site() && event.hlc.millis() <= at_ms);
        events.into_iter().max_by(Event::cmp_total).map(|event| Acknowledgement::read(log, event)).transpose()
    }

    fn read<L: Log>(log: &L, event: Event) -> Result<Acknowledgement, L::Error> {
        let context = log.epoch_clock(&event.epoch_id())?.unwrap_or_default();
        Ok(Acknowledgement { statement: serde_json::from_str(&event.data).unwrap_or_default(), event, context })
    }

    /// Returns true if the site still held an earlier acknowledgement, and all that this vouches for.
    fn confirms(&self, earlier: &Acknowledgement) -> bool {
        self.has_seen(&earlier.event) && earlier.context <= self.context
    }

    pub(crate) fn has_seen(&self, event: &Event) -> bool {
        has_seen(&self.event, &self.context, &event.dot, event.hlc)
    }
}

impl Members {
    /// Returns the data of an acknowledgement that this site would append now.
    pub fn statement(&self, requests: &[Request]) -> Statement {
        let (mut statement, mut states) = (Statement::default(), Vec::new());
        let mut held_orders = BTreeSet::new();
        for request in requests {
            let (first, held_up) = (&request.first, request.held_up());
            for &Record { id, dot, progress, is_held, .. } in &request.records {
                states.push((dot, id.to_string(), if dot == first.dot { progress.max(held_up) } else { progress }));
                held_orders.extend(is_held.then_some(dot));
            }
            let is_news = request.progress() == Progress::Destroyed && !self.has_reported_destroyed(request);
            if let Some(receipt) = first.receipt.filter(|_| is_news && statement.receipts.len() < RECEIPTS_MAX) {
                statement.receipts.insert(first.request.to_string(), receipt);
            }
        }
        let recalls = self.recalls.iter().filter(|held| held.dot.site != self.own);
        states.extend(recalls.filter_map(|held| Some((held.dot, held.dot.to_string(), held.progress(requests)?))));
        // Orders come first, so that recalls do not take their room among the problems.
        states.sort_by_key(|(dot, ..)| (dot.stream == system_stream(), *dot));
        let mut waiting = BTreeSet::new();
        for (dot, name, progress) in states {
            statement.heard.advance(&dot);
            let lane = (dot.site, dot.stream, dot.lane);
            // An order that is held must not keep the later ones of its lane from counting as destroyed.
            if (progress > Progress::Waiting || held_orders.contains(&dot)) && statement.problems.len() < PROBLEMS_MAX {
                statement.problems.insert(name, progress);
            } else if progress != Progress::Destroyed {
                waiting.insert(lane);
            } else if !waiting.contains(&lane) {
                statement.destroyed.advance(&dot);
            }
        }
        let is_done = |request| self.recalls.iter().any(|held| held.recall.done && held.recall.request == request);
        let dropped = self.recalls.iter().filter(|held| held.is_dropped() && !is_done(held.recall.request));
        statement.dropped = dropped.map(|held| held.dot).collect();
        statement.awaited = self.awaited_strangers(requests);
        self.add_lacked_orders(&mut statement);
        for kept in self.kept.iter().filter(|kept| kept.lacks_any_of(&statement.missed)) {
            let all = statement.kept.entry(StreamId::of_name(&kept.stream).0).or_insert(Excused(kept.excused.clone()));
            all.0 = all.0.meet(&kept.excused);
        }
        statement
    }

    /// Returns the last orders that others have acknowledged and this site lacks, in streams of which it has events.
    pub fn missed_orders(&self) -> Clock {
        let mut statement = Statement::default();
        self.add_lacked_orders(&mut statement);
        statement.missed
    }

    /// Adds the orders that others have acknowledged, and that have not come here.
    fn add_lacked_orders(&self, statement: &mut Statement) {
        let held: BTreeSet<StreamId> = self.clock.origins().map(|(_, stream)| stream).collect();
        let heard = self.sites.values().filter_map(|last| last.first()).flat_map(|last| last.statement.heard.iter());
        for order in heard.filter(|order| order.stream != system_stream() && !self.clock.covers(order)) {
            if held.contains(&order.stream) { &mut statement.missed } else { &mut statement.absent }.advance(&order);
        }
        let streams: BTreeSet<StreamId> = statement.missed.iter().map(|order| order.stream).collect();
        let last = self.sites.get(&self.own).and_then(|last| last.first()).filter(|_| !self.was_restored);
        let own = self.clock.of_site(self.own).restrict_to_streams(|stream| streams.contains(&stream));
        statement.holds = own.iter().filter(|head| last.is_none_or(|last| !last.context.covers(head))).collect();
    }

    /// Returns when this site should acknowledge. `run` is its present run, if it has one.
    pub fn due<L: Log>(
        &self,
        log: &L,
        statement: &Statement,
        run: Option<Run>,
        situation: &UpkeepInput,
    ) -> Result<Due, L::Error> {
        let own = self.sites.get(&self.own).map_or(&[][..], Vec::as_slice);
        let last_ms = self.acknowledged_ms();
        let said = own.first().map(|last| last.statement.clone()).unwrap_or_default();
        // A restored site has content again that it has said to be destroyed. That cannot wait for a day.
        let is_of_earlier_run = own.first().is_some_and(|last| Some(last.event.dot.lane.run()) != run);
        let retracts = is_of_earlier_run && !said.destroyed.difference(&statement.destroyed).is_empty();
        let has_news = said.news() != statement.news() || self.was_restored && said.news() != Statement::default();
        let orders_ms = has_news.then(|| if retracts { 0 } else { last_ms + situation.day_ms() });
        // An acknowledgement vouches that the transactions have ended that were open at the one before.
        if !situation.has_none_open_since(last_ms) {
            return Ok(Due { orders_ms: orders_ms.map(|at_ms| at_ms.max(situation.now_ms + 1_000)), events_ms: None });
        }
        let is_wanted =
            self.sites.len() > 1 && self.has_event_since(log, situation.now_ms.saturating_sub(SILENCE_MAX_MS))?;
        // An event that is older still would not make the acknowledgement due any sooner.
        let old_enough_ms = last_ms.max(situation.now_ms.saturating_sub(DAY_MS));
        let oldest = if is_wanted { self.first_unacknowledged(log, self.own, old_enough_ms)? } else { None };
        Ok(Due { orders_ms, events_ms: oldest.map(|oldest| oldest.millis().max(last_ms) + DAY_MS) })
    }

    fn has_event_since<L: Log>(&self, log: &L, since_ms: u64) -> Result<bool, L::Error> {
        // A large fleet has many lanes that ended long ago. This site's own are few, and probably have such an event.
        let own = self.clock.of_site(self.own);
        for head in own.iter().chain(self.clock.difference(&own).iter()) {
            if log.event(&head)?.is_some_and(|event| event.hlc.millis() >= since_ms) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
