//! Holes in lanes, and where one may be made.
//!
//! Dropped events leave a *hole* in their lane. The event after a hole is its *anchor*.
//!
//! Invariant: a hole begins with the first event of a transaction. So a lane has its end, or nothing of it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use crate::limits::CLOCK_LEAD_MAX_MS;
use crate::page::transaction_end;
use crate::{Chain, Clock, Dot, Event, Hlc, Seq, SiteId};

/// Consecutive events of a lane that a site does not hold. A store has at most one hole for each anchor.
///
/// A hole is noted before its anchor is stored. If the events arrive after all, the note has no effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Hole {
    /// Seq of the first event in the hole.
    pub first: Seq,
    /// The event after the hole.
    pub anchor: Dot,
    /// The anchor's stamp. The events in the hole are older.
    pub hlc: Hlc,
    /// The chain of the last event in the hole.
    pub chain: Chain,
    /// The reason why the events are not here.
    pub cause: Cause,
}

/// The reason for a hole.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The events are older than the site keeps them.
    Retention,
    /// The owner has given the events up.
    Accepted,
    /// A peer has dropped the events, and the lane waits for another. Such a note replaces no other.
    Missing,
}

impl Cause {
    /// All causes, in the order of their numbers.
    pub const ALL: [Cause; 3] = [Cause::Retention, Cause::Accepted, Cause::Missing];

    /// Returns the name that PostgreSQL sites store.
    pub fn name(self) -> &'static str {
        match self {
            Cause::Retention => "retention",
            Cause::Accepted => "accepted",
            Cause::Missing => "missing",
        }
    }
}

impl Hole {
    /// Length of [`Hole::to_bytes`].
    pub const BYTES: usize = Dot::BYTES + 33;

    /// Returns true if the site does without the events.
    pub fn is_taken(&self) -> bool {
        self.cause != Cause::Missing
    }

    /// Returns true if the site does without this event.
    pub fn has(&self, dot: &Dot) -> bool {
        self.is_taken() && (Dot { seq: self.first, ..self.anchor }..self.anchor).contains(dot)
    }

    /// Returns true for missing events that the site `own` wrote under a clock in the future. They are no gap: it has
    /// [restamped](crate::restamp) them, and a peer whose clock went wrong again has offered the rest of the old lane.
    pub fn is_of_own_future(&self, own: SiteId, now_ms: u64) -> bool {
        !self.is_taken() && self.anchor.site == own && self.hlc.millis() > now_ms + CLOCK_LEAD_MAX_MS
    }

    /// Returns the last event in the hole.
    pub fn last(&self) -> Dot {
        Dot { seq: self.anchor.seq - 1, ..self.anchor }
    }

    /// Returns the bytes for a bundle or an edge store (`docs/format.md`).
    pub fn to_bytes(&self) -> Vec<u8> {
        let (first, hlc) = (self.first.to_be_bytes(), self.hlc.to_bits().to_be_bytes());
        [self.anchor.to_bytes().as_slice(), &first, &hlc, &self.chain.0, &[self.cause as u8]].concat()
    }

    /// Reads the result of [`Hole::to_bytes`].
    pub fn from_bytes(mut bytes: &[u8]) -> Option<Hole> {
        let anchor = Dot::from_bytes(bytes.split_off(..Dot::BYTES)?).ok()?;
        let mut number = || Some(u64::from_be_bytes(bytes.split_off(..8)?.try_into().ok()?));
        let (first, hlc) = (number().filter(|first| (1..anchor.seq).contains(first))?, Hlc::from_bits(number()?)?);
        let (chain, [cause]) = bytes.split_first_chunk()? else { return None };
        Some(Hole { first, anchor, hlc, chain: Chain(*chain), cause: *Cause::ALL.get(usize::from(*cause))? })
    }
}

/// Returns the chain from which an event follows, if a hole has all events between the seq `after` and that event.
pub fn chain_before(holes: &[Hole], after: Seq, dot: &Dot) -> Option<Chain> {
    holes.iter().find(|hole| hole.is_taken() && hole.anchor == *dot && hole.first <= after + 1).map(|hole| hole.chain)
}

/// Returns the number of events that a clock covers, and that lie in any of these holes.
pub fn dropped_by<'a>(holes: impl IntoIterator<Item = &'a Hole>, clock: &Clock) -> u64 {
    let range = |hole: &Hole| {
        let Dot { site, stream, lane, seq } = hole.last();
        let last = seq.min(clock.get(site, stream, lane));
        (hole.is_taken() && hole.first <= last).then_some((Dot { seq: hole.first, ..hole.anchor }, last))
    };
    let mut counted = Clock::new();
    let new = |(first, last): (Dot, Seq)| {
        let before = counted.get(first.site, first.stream, first.lane).max(first.seq - 1);
        counted.advance(&Dot { seq: last, ..first });
        last.saturating_sub(before)
    };
    BTreeSet::from_iter(holes.into_iter().filter_map(range)).into_iter().map(new).sum()
}

/// Returns the anchors of the notes of missing events that have arrived, or for which a later note stands.
pub fn obsolete(holes: &[Hole], held: &Clock) -> Vec<Dot> {
    let missing = BTreeSet::from_iter(holes.iter().filter(|hole| !hole.is_taken()).map(Hole::last));
    let latest = BTreeMap::from_iter(missing.iter().map(|last| (Dot { seq: 0, ..*last }, last)));
    let is_obsolete = |last: &&Dot| held.covers(last) || latest.get(&Dot { seq: 0, ..**last }) != Some(last);
    missing.iter().filter(is_obsolete).map(|last| Dot { seq: last.seq + 1, ..*last }).collect()
}

/// Returns the next events from the seq `from` on that may be left out of a lane, up to their anchor. The anchor is
/// older than `before`, and not beyond `last`. `event_from` returns the first event that is held from a seq on.
pub fn next_hole<E>(
    event_from: impl Fn(Seq) -> Result<Option<Event>, E>,
    (mut from, last): (Seq, Dot),
    before: Hlc,
    orders: &BTreeSet<Dot>,
) -> Result<Option<Range<Seq>>, E> {
    let old = |seq| Ok(event_from(seq)?.filter(|event| event.hlc < before && event.dot.seq <= last.seq));
    while from < last.seq
        && let Some(first) = old(from)?
    {
        if orders.contains(&first.dot) {
            let goes_on = |seq| Ok(event_from(seq)?.is_some_and(|event| event.xact == first.xact));
            from = transaction_end(first.dot.seq, goes_on)? + 1;
            continue;
        }
        let end = orders.range(first.dot..=last).next().unwrap_or(&last).seq;
        let anchor = transaction_end(first.dot.seq, |seq| Ok(seq <= end && old(seq)?.is_some()))?;
        return Ok((anchor > first.dot.seq).then_some(first.dot.seq..anchor));
    }
    Ok(None)
}
