//! The gate before any deletion of a stream's events, by [counted time](super::counted_time).
//!
//! Invariants, unless the owner approves: a shorter `keep` or closing, a restore or a copy deletes nothing for a day.
//! Without a keeper, an event stays for its *probation* after it has come here, and ages count by the believed time.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::counted_time::CountedTime;
use super::reverts::NeededRevert;
use super::setting::{definition, step_ms};
use super::{Closing, RetainedLog, Setting};
use crate::definitions::DELETION_APPROVED;
use crate::log::NewEvent;
use crate::milliseconds::DAY_MS;
use crate::{Clock, Dot, SiteId, as_text};

pub(super) const HOUR_MS: u64 = DAY_MS / 24;
/// The probation, unless `keep` is shorter.
const PROBATION_MAX_MS: u64 = 7 * DAY_MS;
/// Jump of the clock after which nothing is deleted for a day. A shorter one may be a device that was off.
pub(super) const ABSENCE_MAX_MS: u64 = 366 * DAY_MS;

/// The reason why a gate keeps old events.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Delay {
    /// The retention is new or shorter, or has no keeper any more.
    Setting,
    /// The table's history is closed earlier, which had kept events for longer than the retention.
    Closing,
    /// The store was restored, copied, promoted or updated.
    Copy,
    /// The system clock has jumped ahead.
    Clock,
    /// A peer was dropped before it had answered.
    Peer,
    /// The events were old when their probation began.
    Probation,
}

/// The events that were first seen at one time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Arrival {
    counted_ms: u64,
    pub believed_ms: u64,
    /// The heads of the lanes that had grown.
    #[serde(with = "as_text")]
    pub heads: Clock,
}

/// The gate of one stream. A site stores it as a note, which its backups have too.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gate {
    keep_ms: u64,
    has_keeper: bool,
    /// The age from which on a table's history is closed; 0 until a closing is known.
    #[serde(default)]
    pub(super) closed_after_ms: u64,
    /// The place of the store, as its host describes it.
    place: Option<String>,
    /// The peers that had never answered, with the number of sites that this one had met then.
    #[serde(default)]
    unanswered: (BTreeSet<String>, usize),
    time: CountedTime,
    /// The counted time before which nothing is deleted, with the reason.
    closed_until: Option<(u64, Delay)>,
    /// The events whose probation is over.
    #[serde(with = "as_text")]
    pub(super) ripe: Clock,
    /// The events on probation, the oldest first.
    arrivals: Vec<Arrival>,
    /// The old reverts that stay for the sake of newer events.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) reverts: Vec<NeededRevert>,
    /// The heads of the stream's lanes.
    #[serde(skip)]
    pub(super) held: Clock,
    /// True if the stored note is too far behind.
    #[serde(skip)]
    pub is_changed: bool,
}

impl Gate {
    /// Returns the name of the note. It has the site, since a copy with a new identity has no retention.
    pub fn note_name(own: SiteId, stream: &str) -> String {
        format!("gate/{own}/{stream}")
    }

    /// Returns the text of the note.
    pub fn note(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Returns the gate as of now, given the heads of the stream's lanes. None if the setting drops nothing.
    pub fn read<L: RetainedLog>(
        log: &L,
        setting: &Setting,
        held: &Clock,
        now_ms: u64,
    ) -> Result<Option<Gate>, L::Error> {
        let Some(keep_ms) = setting.keep_ms else { return Ok(None) };
        let has_keeper = setting.keeper.is_some();
        let note = log.gate_note(&Gate::note_name(log.site(), &setting.stream))?;
        // A gate that begins anew keeps more than any that it replaces.
        let stored = note.as_deref().and_then(|note| serde_json::from_str(note).ok());
        let mut gate = Gate { held: held.clone(), ..stored.unwrap_or_else(|| Gate::new(now_ms)) };
        gate.is_changed |= gate.time.last.wall_ms.abs_diff(now_ms) >= HOUR_MS;
        let advance_ms = gate.time.read(now_ms);
        if has_keeper || held.is_empty() {
            gate.time.believe();
        }
        if note.is_none() && log.since(&setting.stream)?.is_some() {
            // An earlier release has been dropping. A week without that could fill the disk.
            gate.ripe = held.clone();
            gate.close(log, Delay::Copy)?;
        } else if keep_ms < gate.keep_ms || gate.has_keeper && !has_keeper {
            gate.close(log, Delay::Setting)?;
        } else if advance_ms > ABSENCE_MAX_MS {
            gate.close(log, Delay::Clock)?;
        }
        gate.is_changed |= (gate.keep_ms, gate.has_keeper) != (keep_ms, has_keeper);
        gate.keep_ms = keep_ms;
        gate.has_keeper = has_keeper;
        gate.note_arrivals();
        gate.reverts = NeededRevert::still_needed(log, &gate.reverts)?;
        Ok(Some(gate))
    }

    /// Returns the gate of a stream that keeps all events.
    pub fn new(now_ms: u64) -> Gate {
        Gate {
            keep_ms: u64::MAX,
            has_keeper: false,
            closed_after_ms: 0,
            place: None,
            unanswered: Default::default(),
            time: CountedTime::new(now_ms),
            closed_until: None,
            ripe: Clock::new(),
            arrivals: Vec::new(),
            reverts: Vec::new(),
            held: Clock::new(),
            is_changed: true,
        }
    }

    /// Keeps these reverts for as long as they are needed.
    pub fn keep(&mut self, reverts: &[NeededRevert]) {
        self.reverts.extend(reverts);
        self.is_changed = true;
    }

    /// Notes where the store is now. In another place than before, it was restored or copied.
    pub fn locate<L: RetainedLog>(&mut self, log: &L, place: String) -> Result<(), L::Error> {
        let former = self.place.replace(place);
        self.is_changed |= former != self.place;
        if former.is_some() && former != self.place { self.close(log, Delay::Copy) } else { Ok(()) }
    }

    /// Notes the closing of a table's history. Events stay until they are both old and closed.
    pub(super) fn follow_closing<L: RetainedLog>(&mut self, log: &L, closing: &Closing) -> Result<(), L::Error> {
        let former_ms = std::mem::replace(&mut self.closed_after_ms, closing.after_ms.unwrap_or(u64::MAX));
        self.is_changed |= former_ms != self.closed_after_ms;
        if self.closed_after_ms.max(self.keep_ms) < former_ms { self.close(log, Delay::Closing) } else { Ok(()) }
    }

    /// Notes the peers that have never answered. One that is missing without a new site in its place was dropped.
    pub(super) fn await_peers<L: RetainedLog>(
        &mut self,
        log: &L,
        peers: BTreeSet<String>,
        sites: usize,
    ) -> Result<(), L::Error> {
        let sites = if peers.is_empty() && self.unanswered.0.is_empty() { self.unanswered.1 } else { sites };
        let former = std::mem::replace(&mut self.unanswered, (peers, sites));
        self.is_changed |= former != self.unanswered;
        let missing = former.0.difference(&self.unanswered.0).count();
        if missing > sites.saturating_sub(former.1) { self.close(log, Delay::Peer) } else { Ok(()) }
    }

    /// Lets all events go that are held now, and takes the system clock for right.
    pub fn approve(&mut self) {
        self.time.believe();
        self.closed_until = None;
        self.ripe = self.held.clone();
        self.arrivals.clear();
        self.is_changed = true;
    }

    /// Returns the definition that records an approval. No site acts on it.
    pub fn approval(stream: &str, events: u64) -> NewEvent {
        definition(Uuid::nil(), DELETION_APPROVED, &serde_json::json!({ "stream": stream, "events": events }))
    }

    /// Closes the gate for a day, unless all events are from the last hour.
    fn close<L: RetainedLog>(&mut self, log: &L, reason: Delay) -> Result<(), L::Error> {
        let now = self.time.last;
        for head in self.held.iter() {
            let first = log.event_from(&Dot { seq: 1, ..head })?;
            if first.is_some_and(|first| first.hlc.millis().abs_diff(now.wall_ms) > HOUR_MS) {
                self.closed_until = Some((now.counted_ms + DAY_MS, reason));
                break;
            }
        }
        Ok(())
    }

    /// Ends the probations that are over, and begins that of new events, at most eight times in a probation.
    fn note_arrivals(&mut self) {
        // A slip of `keep` that is corrected while the gate is closed must not end any.
        let is_closed = self.closed_for().is_some();
        let pause_ms = step_ms(self.probation_ms()).max(if is_closed { HOUR_MS } else { 0 });
        let over = self.arrivals.partition_point(|arrival| !is_closed && self.wait_ms(arrival) == 0);
        self.ripe =
            self.arrivals.drain(..over).fold(self.ripe.clone(), |ripe, one| ripe.join(&one.heads)).meet(&self.held);
        let is_due = |last: &Arrival| last.counted_ms + pause_ms <= self.time.last.counted_ms;
        if let Some(new) = self.unnoted().filter(|_| self.arrivals.last().is_none_or(is_due)) {
            self.arrivals.push(new);
            self.is_changed = true;
        }
    }

    /// Returns the events that need a probation, which has not begun.
    fn unnoted(&self) -> Option<Arrival> {
        let now = self.time.last;
        let heads = self.arrivals.iter().fold(self.held.difference(&self.ripe), |new, one| new.difference(&one.heads));
        (!self.has_keeper && !heads.is_empty()).then_some(Arrival {
            counted_ms: now.counted_ms,
            believed_ms: now.believed_ms,
            heads,
        })
    }

    pub(super) fn probation_ms(&self) -> u64 {
        if self.has_keeper { 0 } else { self.keep_ms.min(PROBATION_MAX_MS) }
    }

    /// Returns the events whose probation is not over, the oldest first.
    pub(super) fn on_probation(&self) -> impl Iterator<Item = Arrival> {
        self.arrivals.iter().cloned().chain(self.unnoted())
    }

    /// Returns the rest of a probation.
    pub(super) fn wait_ms(&self, arrival: &Arrival) -> u64 {
        (arrival.counted_ms + self.probation_ms()).saturating_sub(self.time.last.counted_ms)
    }

    /// Returns the time for which the gate stays closed, with the reason.
    pub(super) fn closed_for(&self) -> Option<(u64, Delay)> {
        let (until_ms, reason) = self.closed_until?;
        until_ms.checked_sub(self.time.last.counted_ms).filter(|rest_ms| *rest_ms > 0).map(|rest_ms| (rest_ms, reason))
    }

    /// Returns the time by which the age of events counts.
    pub(super) fn believed_ms(&self) -> u64 {
        self.time.last.believed_ms
    }

    /// Returns the events that may go once they are old.
    pub(super) fn passes(&self) -> Clock {
        match self.closed_for() {
            Some(_) => Clock::new(),
            None if self.has_keeper => self.held.clone(),
            None => self.ripe.clone(),
        }
    }
}
