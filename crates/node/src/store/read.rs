//! Reads of events: pages of a stream, like PostgreSQL's `gundb.read`; single events; digests.

use std::collections::{BinaryHeap, HashSet};

use gundb_core::forget::{UNEXPLAINED, is_shortened};
use gundb_core::hole::chain_before;
use gundb_core::{Clock, Dot, Event, Hlc, LaneKey, Seq, SiteId, StreamId};

use crate::error::{Error, Kind, Result};
use crate::progress::Progress;
use crate::store::Edge;
use crate::store::page::{Reading, Selection, page};
use crate::store::reader::{ReadSnapshot, Reader};
use crate::store::tables::{EventAddress, hash};

impl Edge {
    /// Reads events of a stream beyond a clock: at most `events_max`, but at least one transaction. Each id is read
    /// once. Their data is in the form that the stream's upcasts give it.
    pub fn read_stream(&self, stream: &str, after: &Clock, events_max: usize) -> Result<Reading> {
        self.read_selected(stream, Selection::default(), after, events_max)
    }

    /// Like [`Edge::read_stream`], for some of the events. Those of other types count towards `events_max`.
    pub fn read_selected(
        &self,
        stream: &str,
        selection: Selection<'_>,
        after: &Clock,
        events_max: usize,
    ) -> Result<Reading> {
        let definitions = self.shown().definitions;
        let stream = definitions.stream(stream)?;
        let mut reading = page(&self.snapshot()?, stream, selection, &[], after, events_max)?;
        stream.upcast(&mut reading.events)?;
        Ok(reading)
    }

    /// Returns the events of a key in total order, each id once, like PostgreSQL's `gundb.history`. Their number is the
    /// key's version.
    pub fn history(&self, stream: &str, key: &str) -> Result<Vec<Event>> {
        let (definitions, snapshot) = (self.shown().definitions, self.snapshot()?);
        let stream = definitions.stream(stream)?;
        let (mut events, mut ids) = (Vec::new(), HashSet::new());
        snapshot.each_keyed(stream.group, Some(hash(key.as_bytes())), &mut |_, place| {
            let event = Reader::event(&snapshot, place)?;
            let event = event.ok_or_else(|| Error::damaged("a key refers to a missing event"))?;
            events.extend(Some(event).filter(|event| event.key.as_deref() == Some(key)));
            Ok(true)
        })?;
        events.sort_by(Event::cmp_total);
        events.retain(|event| ids.insert(event.id));
        stream.upcast(&mut events)?;
        Ok(events)
    }

    /// Returns the last events of a stream that are selected, of one site or of all, newest first.
    pub fn last_events(
        &self,
        stream: StreamId,
        site: Option<SiteId>,
        events_max: usize,
        is_selected: impl Fn(&Event) -> Result<bool>,
    ) -> Result<Vec<Event>> {
        let snapshot = self.snapshot()?;
        let lanes = snapshot.lanes(Some(stream))?.into_iter();
        let lanes = lanes.filter(|(_, head)| site.is_none_or(|site| head.lane.site == site));
        // For each lane, the next event to read, with a stamp that is not less than its own.
        let mut next: BinaryHeap<_> = lanes.map(|(number, head)| (head.last.hlc, number, head.last.seq)).collect();
        let mut events: Vec<Event> = Vec::new();
        while let Some((hlc, number, seq)) = next.pop() {
            if events.len() >= events_max && events.last().is_none_or(|oldest| hlc < oldest.hlc) {
                break;
            }
            let Some(event) = snapshot.event_up_to(number, seq)? else { continue };
            next.push((event.hlc, number, event.dot.seq - 1));
            if is_selected(&event)? {
                events.insert(events.partition_point(|other| Event::cmp_total(other, &event).is_gt()), event);
                events.truncate(events_max);
            }
        }
        Ok(events)
    }

    pub fn event(&self, dot: &Dot) -> Result<Event> {
        let lane = LaneKey { site: dot.site, stream: dot.stream, lane: dot.lane };
        let snapshot = self.snapshot()?;
        let found = Reader::lane(&snapshot, &lane)?.and_then(|(number, _)| EventAddress::new(number, dot.seq));
        let event = found.map(|place| Reader::event(&snapshot, place)).transpose()?.flatten();
        event.ok_or_else(|| {
            let origin = self.shown().definitions.origin(dot.site, dot.stream);
            Error::new(Kind::NotFound, format!("event {} of {origin} does not exist at this site", dot.seq))
        })
    }

    /// Returns a hash of all events held, or of those of one stream. Sites that hold the same events have the same
    /// hash.
    pub fn digest(&self, stream: Option<&str>) -> Result<[u8; 16]> {
        let id = stream.map(|name| self.shown().definitions.stream(name).map(|stream| stream.id)).transpose()?;
        let heads = self.snapshot()?.lanes(id)?.into_iter().map(|(_, head)| {
            let LaneKey { site, stream, lane } = head.lane;
            (Dot { site, stream, lane, seq: head.last.seq }, head.last.chain)
        });
        Ok(gundb_core::digest(heads.collect()))
    }

    /// Returns the clock that this site had at a time, reconstructed from stamps: its own events up to then, and the
    /// events of others in the epoch of the last of these.
    pub fn clock_at(&self, millis: u64) -> Result<Clock> {
        let before = Hlc::new(millis.saturating_add(1), 0).unwrap_or(Hlc::MAX);
        clock_before(&self.snapshot()?, before)
    }

    /// Returns the clock of the events whose stamps are less than this one, in the streams with some names.
    pub(crate) fn stamped_before(&self, stamp: Hlc, is_wanted: impl Fn(&str) -> bool) -> Result<Clock> {
        let snapshot = self.snapshot()?;
        let definitions = self.shown().definitions;
        let mut clock = Clock::new();
        for (number, head) in snapshot.lanes(None)? {
            if definitions.name(head.lane.stream).is_some_and(&is_wanted) {
                clock.extend(last_before(&snapshot, number, head.last.seq, stamp)?.map(|event| event.dot));
            }
        }
        Ok(clock)
    }

    /// Recomputes the chains of all events. Returns the mismatches; these are damage, since each chain was checked on
    /// arrival.
    pub fn verify(&self) -> Result<Vec<String>> {
        self.verify_told(&Progress::default())
    }

    /// Runs [`Edge::verify`] and reports its progress.
    pub fn verify_told(&self, progress: &Progress) -> Result<Vec<String>> {
        let snapshot = self.snapshot()?;
        let mut problems = Vec::new();
        progress.expect(snapshot.event_counts(&Clock::new(), &self.clock())?.values().sum());
        for (number, head) in snapshot.lanes(None)? {
            let LaneKey { site, stream, lane } = head.lane;
            let origin = self.shown().definitions.origin(site, stream);
            let (mut chain, mut next) = (gundb_core::Chain::genesis(site, stream, lane), 1);
            let mut shortened = Vec::new();
            snapshot.each_event((number, &head.lane), (1, head.last.seq), &mut |_, event| {
                if event.dot.seq != next {
                    let Some(before) = chain_before(&snapshot.lane_holes(&head.lane)?, next - 1, &event.dot) else {
                        problems.push(format!("an event of {origin} is missing before event {}", event.id));
                        return Ok(false);
                    };
                    (chain, next) = (before, event.dot.seq);
                }
                match gundb_core::verify_chain(&chain, &event) {
                    Ok(verified) => chain = verified,
                    Err(_) => {
                        problems.push(format!("event {} of {origin} does not match its hash", event.id));
                        return Ok(false);
                    }
                }
                shortened.extend(is_shortened(&event).then_some(event.id));
                next += 1;
                progress.advance(1);
                Ok(true)
            })?;
            if !shortened.is_empty()
                && let Some(id) = self.log()?.verify(stream, &shortened)?.first()
            {
                problems.push(format!("event {id} of {origin}: {UNEXPLAINED}"));
            }
            if next == head.last.seq + 1 && chain != head.last.chain {
                problems.push(format!("the last event of {origin} does not match the hash recorded for it"));
            }
        }
        Ok(problems)
    }
}

/// Returns the clock that this site had before a stamp.
fn clock_before(snapshot: &ReadSnapshot, before: Hlc) -> Result<Clock> {
    let site = snapshot.meta(crate::store::meta_keys::SITE)?;
    let mut clock = Clock::new();
    let mut last_own = None;
    for (number, head) in snapshot.lanes(None)? {
        let is_own = site.as_deref() == Some(head.lane.site.0.as_bytes().as_slice());
        if !is_own {
            continue;
        }
        if let Some(event) = last_before(snapshot, number, head.last.seq, before)? {
            clock.advance(&event.dot);
            if last_own.as_ref().is_none_or(|last: &Event| last.hlc < event.hlc) {
                last_own = Some(event);
            }
        }
    }
    // Events of others are known through the epoch of this site's last event.
    if let Some(event) = last_own {
        let epoch = gundb_core::Epoch { site: event.dot.site, run: event.dot.lane.run(), number: event.epoch };
        clock = clock.join(&snapshot.epoch_clock(&epoch)?.unwrap_or_default());
    }
    Ok(clock.meet(&snapshot.clock()?))
}

/// Returns the last event of a lane whose stamp is less than this one.
fn last_before(snapshot: &ReadSnapshot, lane: u32, last: Seq, before: Hlc) -> Result<Option<Event>> {
    let (mut low, mut high) = (0, last);
    let mut found = None;
    while low < high {
        let middle = low + (high - low).div_ceil(2);
        match snapshot.event_up_to(lane, middle)? {
            Some(event) if event.hlc >= before => high = event.dot.seq - 1,
            event => {
                low = middle;
                found = event;
            }
        }
    }
    Ok(found)
}
