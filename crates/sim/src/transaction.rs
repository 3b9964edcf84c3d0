//! A user's transaction: appends, rollbacks to a savepoint, commit or rollback.
//!
//! Invariant: a transaction holds one lane of a stream from its first append to its end, and reads the lane's head as
//! of now, whatever its snapshot. A rollback leaves no trace in a lane. An id that the node holds is not appended
//! again.

use std::collections::BTreeMap;
use std::rc::Rc;

use gundb_core::stream_name::system_stream;
use gundb_core::{Chain, Clock, Dot, Event, Hlc, Lane, LaneKey, Run, StreamId, TransactionId};

use crate::check::Failure;
use crate::content::Content;
use crate::mutation::Mutation;
use crate::node::Node;
use crate::oracle::Oracle;
use crate::stored::Stored;

/// An open transaction.
#[derive(Clone, Default)]
pub struct Open {
    xact: Option<Hlc>,
    /// Lane that the transaction holds in each stream, and the lane's last event.
    lanes: BTreeMap<StreamId, (LaneKey, u64, Chain)>,
    /// Appended events, each with the node's clock at that moment.
    events: Vec<(Rc<Stored>, Rc<Clock>)>,
    is_malformed: bool,
    /// The node's clock at the beginning: the snapshot under REPEATABLE READ.
    snapshot: Clock,
    savepoint: Option<Savepoint>,
}

/// State of a transaction at a savepoint.
#[derive(Clone)]
struct Savepoint {
    events: usize,
    lanes: BTreeMap<StreamId, (LaneKey, u64, Chain)>,
}

/// An append.
pub struct Append<'a> {
    pub stream: StreamId,
    pub content: &'a Content,
    /// True if the event is malformed, so that every other site refuses it.
    pub is_malformed: bool,
}

impl Node {
    /// Opens a transaction.
    pub fn begin(&mut self, number: u64) {
        let open = Open { snapshot: self.store.holds.clone(), ..Open::default() };
        self.memory.open.insert(number, open);
    }

    /// Appends in an open transaction. Returns false if there is no transaction, as after a crash, or if the node
    /// already holds the id.
    pub fn append(&mut self, number: u64, what: &Append<'_>, now_ms: u64, oracle: &mut Oracle) -> bool {
        if !self.memory.open.contains_key(&number) {
            return false;
        }
        if self.has_id(what.stream, &what.content.id) {
            if self.mutation == Mutation::DuplicateTakesSeq {
                self.event(number, what, now_ms, oracle);
            }
            return false;
        }
        let event = self.event(number, what, now_ms, oracle);
        let seen = Rc::new(self.store.holds.clone());
        if let Some(open) = self.memory.open.get_mut(&number) {
            open.is_malformed |= what.is_malformed;
            open.events.push((Stored::new(event), seen));
        }
        true
    }

    /// Returns true if the node holds an event with this id, or an open transaction has appended one.
    fn has_id(&self, stream: StreamId, id: &uuid::Uuid) -> bool {
        let is_it = |(event, _): &(Rc<Stored>, Rc<Clock>)| event.id == *id && event.dot.stream == stream;
        self.store.views.has_id(stream, id) || self.memory.open.values().any(|open| open.events.iter().any(is_it))
    }

    fn event(&mut self, number: u64, what: &Append<'_>, now_ms: u64, oracle: &mut Oracle) -> Event {
        let run = self.run(oracle);
        let hlc = self.stamp(now_ms);
        let salt = *self.random.uuid().as_bytes();
        let (lane, seq, previous) = self.place(number, what.stream, run);
        let is_ahead = self.mutation == Mutation::EpochBeforeCommit && self.random.percent(5);
        let open = self.memory.open.entry(number).or_default();
        let Content { id, kind, key, data, meta } = what.content.clone();
        let mut event = Event {
            dot: Dot { site: lane.site, stream: lane.stream, lane: lane.lane, seq },
            hlc,
            xact: *open.xact.get_or_insert(hlc),
            epoch: self.memory.epoch + u64::from(is_ahead),
            id,
            kind: kind.to_owned(),
            key,
            data: if what.is_malformed { format!(" {data}") } else { data },
            meta,
            salt,
            chain: previous,
        };
        event.chain = event.chain_after(&previous);
        open.lanes.insert(what.stream, (lane, seq, event.chain));
        event
    }

    /// Returns the lane that a transaction holds in a stream, the next seq and the chain before it.
    fn place(&mut self, number: u64, stream: StreamId, run: Run) -> (LaneKey, u64, Chain) {
        let open = self.memory.open.get(&number);
        if let Some((lane, seq, chain)) = open.and_then(|open| open.lanes.get(&stream)) {
            return (*lane, seq + 1, *chain);
        }
        let site = self.store.site;
        let mut lane = LaneKey { site, stream, lane: Lane::new(run, 0) };
        while !self.memory.busy.insert(lane) && self.mutation != Mutation::LaneShared {
            lane.lane = Lane::new(run, lane.lane.number() + 1);
        }
        let (seq, chain) = self.head(number, &lane);
        (lane, seq + 1, chain)
    }

    /// Returns the last seq and chain of a lane, as of now.
    fn head(&self, number: u64, lane: &LaneKey) -> (u64, Chain) {
        let genesis = (0, Chain::genesis(lane.site, lane.stream, lane.lane));
        let events = self.store.lanes.get(lane).map_or(&[][..], |events| events);
        let mut is_seen: Box<dyn Fn(u64) -> bool> = Box::new(|_| true);
        if let Some(open) = self.memory.open.get(&number).filter(|_| self.mutation == Mutation::StaleHead) {
            let seen = open.snapshot.get(lane.site, lane.stream, lane.lane);
            is_seen = Box::new(move |seq| seq <= seen);
        }
        let committed = events.iter().rev().find(|event| is_seen(event.dot.seq));
        let head = committed.map_or(genesis, |event| (event.dot.seq, event.chain));
        let others = self.memory.open.values().flat_map(|open| open.lanes.values()).filter(|(held, ..)| held == lane);
        others
            .map(|(_, seq, chain)| (*seq, *chain))
            .fold(head, |last, other| if other.0 > last.0 { other } else { last })
    }

    /// Sets a savepoint.
    pub fn set_savepoint(&mut self, number: u64) {
        if let Some(open) = self.memory.open.get_mut(&number) {
            open.savepoint = Some(Savepoint { events: open.events.len(), lanes: open.lanes.clone() });
        }
    }

    /// Rolls back to the savepoint, if there is one. Returns whether events were undone.
    pub fn go_back(&mut self, number: u64) -> bool {
        let Some(open) = self.memory.open.get_mut(&number) else { return false };
        let Some(Savepoint { events, lanes }) = open.savepoint.take() else { return false };
        let undoes = open.events.len() > events;
        open.events.truncate(events);
        if self.mutation != Mutation::HeadKeptAfterSavepoint {
            for (lane, ..) in open.lanes.iter().filter(|(stream, _)| !lanes.contains_key(stream)).map(|(_, held)| held)
            {
                self.memory.busy.remove(lane);
            }
            open.lanes = lanes;
        }
        undoes
    }

    /// Commits a transaction, or rolls it back. Returns its id if it committed events.
    pub fn end(&mut self, number: u64, keeps: bool, oracle: &mut Oracle) -> Result<Option<TransactionId>, Failure> {
        let Some(open) = self.memory.open.remove(&number) else { return Ok(None) };
        for (lane, _, _) in open.lanes.values() {
            self.memory.busy.remove(lane);
        }
        let keeps = keeps && !open.events.is_empty();
        let Some((xact, run)) = open.xact.zip(self.memory.run).filter(|_| keeps) else { return Ok(None) };
        let id = TransactionId { site: self.store.site, run, xact };
        let streams = open.events.iter().map(|(event, _)| event.dot.stream);
        if streams.collect::<std::collections::BTreeSet<_>>().len() > 1 {
            self.store.spans.extend(open.events.last().map(|(event, _)| (id, event.hlc)));
        }
        for (event, seen) in &open.events {
            self.context_is_what_was_seen(event, seen)?;
            self.stamp_is_after_causes(event, seen)?;
            self.hear_of(event);
            self.store.mark = self.store.mark.max(event.hlc);
            self.insert(event.clone())?;
        }
        oracle.committed(id, &open.events, open.is_malformed);
        let events: Vec<Rc<Stored>> = open.events.into_iter().map(|(event, _)| event).collect();
        self.fold(&events, true)?;
        Ok(Some(id))
    }

    /// Stores the next event of a lane.
    pub fn insert(&mut self, event: Rc<Stored>) -> Result<(), Failure> {
        let dot = event.dot;
        let held = self.store.holds.get(dot.site, dot.stream, dot.lane);
        if self.store.insert(event) {
            return Ok(());
        }
        let property = if dot.seq <= held { "no dot has two contents" } else { "lanes have no gaps" };
        Err(Failure::new(property, format!("{} stores {dot} where the lane ends with {held}", self.name)))
    }

    /// Checks that an event's epoch covers exactly what its author held of other sites and of earlier runs.
    fn context_is_what_was_seen(&self, event: &Event, seen: &Clock) -> Result<(), Failure> {
        let (site, run) = (event.dot.site, event.dot.lane.run());
        let epoch = gundb_core::Epoch { site, run, number: event.epoch };
        let of_others: Clock = seen.iter().filter(|dot| (dot.site, dot.lane.run()) != (site, run)).collect();
        if self.store.epochs.get(&epoch).is_some_and(|clock| **clock == of_others) {
            return Ok(());
        }
        let detail =
            format!("{} writes {}, and its epoch {} covers other than was held", self.name, event.dot, event.epoch);
        Err(Failure::new("a context is what its author had seen", detail))
    }

    /// Checks that an event's stamp is greater than those of all events that its author had seen.
    fn stamp_is_after_causes(&self, event: &Event, seen: &Clock) -> Result<(), Failure> {
        // Stamps ascend in a lane, so its last event stands for all.
        let causes = seen.iter().filter_map(|dot| self.store.event(&dot));
        let Some(cause) = causes.max_by_key(|cause| cause.hlc).filter(|cause| cause.hlc >= event.hlc) else {
            return Ok(());
        };
        let detail = format!(
            "{} stamps {} with {}, and had seen {} of {}",
            self.name, event.dot, event.hlc, cause.dot, cause.hlc
        );
        Err(Failure::new("a stamp is greater than those of its causes", detail))
    }

    /// Declares a stream, in a transaction of its own.
    pub fn declare(
        &mut self,
        name: &Rc<str>,
        now_ms: u64,
        oracle: &mut Oracle,
    ) -> Result<Option<TransactionId>, Failure> {
        self.make_table(name);
        let content = Content::declaration(self.random.uuid(), name);
        let number = u64::MAX;
        self.begin(number);
        self.append(
            number,
            &Append { stream: system_stream(), content: &content, is_malformed: false },
            now_ms,
            oracle,
        );
        self.end(number, true, oracle)
    }
}
