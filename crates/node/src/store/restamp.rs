//! Recovery from a wrong wall clock: events with stamps from the future are removed. Those of this site are appended
//! again with correct stamps, and waiting transactions of other sites are accepted or dismissed.
//!
//! Invariants: all changes are one commit, so a power cut leaves the store in the old or the new state; no event is
//! lost; the new run has seen nothing from the future.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use gundb_core::apply::{BlockedTransactions, Incoming, LaneHead, Verdict};
use gundb_core::forget::{LogMut, for_sending};
use gundb_core::restamp::{ahead_ms, check_accept, dismissible, restamp, transactions, unset_clock};
use gundb_core::{Chain, Clock, Dot, Event, Hlc, LaneKey, Run, Seq, SiteId, TransactionId};
use gundb_replication::signatures::before_removal;
use redb::ReadableTable;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::progress::Progress;
use crate::store::reader::{Reader, head_bytes};
use crate::store::tables::{EventAddress, hash, id_bytes, keyed_bytes, lane_bytes, transaction_bytes};
use crate::store::transaction::{StoreTransaction, now_ms, random_run};
use crate::store::{Edge, apply, consume, keys, meta_keys};
use crate::view::fold_anew;

/// Result of [`Edge::restamp`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Restamped {
    /// Events of this site that got new stamps.
    pub events: u64,
    /// Events of other sites that wait for their time again.
    pub waiting: u64,
}

/// Result of [`Edge::dismiss_pending`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Dismissal {
    pub transactions: u64,
    /// Transactions that still wait, because events of their run are nowhere else in this store.
    pub left: u64,
}

/// Runs whose transactions are refused, each from a given stamp on.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Dismissed(BTreeMap<(SiteId, Run), Hlc>);

impl Dismissed {
    /// Returns true if the transaction is refused.
    pub fn covers(&self, transaction: &TransactionId) -> bool {
        self.0.get(&(transaction.site, transaction.run)).is_some_and(|since| transaction.xact >= *since)
    }

    fn add(&mut self, runs: BTreeMap<(SiteId, Run), Hlc>) {
        for (run, since) in runs {
            let known = self.0.entry(run).or_insert(since);
            *known = since.min(*known);
        }
    }

    fn encode(&self) -> Vec<u8> {
        let entry = |((site, run), since): (&(SiteId, Run), &Hlc)| {
            [site.0.as_bytes().as_slice(), &run.number().to_be_bytes(), &since.to_bits().to_be_bytes()].concat()
        };
        self.0.iter().flat_map(entry).collect()
    }

    /// Decodes the output of [`Dismissed::encode`].
    pub fn decode(bytes: &[u8]) -> Result<Dismissed> {
        let number = |bytes: &[u8]| bytes.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte));
        let entry = |entry: &[u8]| {
            let (site, rest) = entry.split_at_checked(16)?;
            let (run, since) = rest.split_at_checked(8)?;
            let run = (SiteId(Uuid::from_slice(site).ok()?), Run::new(number(run))?);
            (since.len() == 8).then(|| Hlc::from_bits(number(since))).flatten().map(|since| (run, since))
        };
        let entries = bytes.chunks(32).map(entry).collect::<Option<_>>();
        entries.map(Dismissed).ok_or_else(|| Error::damaged("the list of dismissed runs"))
    }
}

/// The events at the end of a lane that belong to transactions from the future.
struct Ahead {
    number: u32,
    lane: LaneKey,
    /// The last event that stays; 0 if none does.
    keep: Seq,
    events: Vec<Event>,
}

/// Finds the events of transactions that end after a stamp. They are the last ones of each lane, since stamps ascend.
fn ahead(reader: &impl Reader, bound: Hlc) -> Result<Vec<Ahead>> {
    let mut all = Vec::new();
    for (number, head) in reader.lanes(None)? {
        let (mut next, mut keep, mut events, mut last) = (head.last.seq, 0, Vec::new(), None);
        while let Some(event) = reader.event_up_to(number, next)? {
            let transaction = event.transaction();
            if event.hlc <= bound && last != Some(transaction) && reader.span_of(&transaction)? <= Some(bound) {
                keep = event.dot.seq;
                break;
            }
            last = Some(transaction);
            next = event.dot.seq - 1;
            events.push(event);
        }
        if !events.is_empty() {
            all.push(Ahead { number, lane: head.lane, keep, events });
        }
    }
    Ok(all)
}

impl Edge {
    /// Returns how far this site's stamps are ahead of the wall clock. Peers hold back events that are more than
    /// [`Edge::DRIFT_MAX`] ahead.
    pub fn clock_ahead(&self) -> Duration {
        Duration::from_millis(ahead_ms(self.shown().hlc, now_ms()))
    }

    /// Maximum time that an event's stamp may be ahead of the wall clock.
    pub const DRIFT_MAX: Duration = Duration::from_millis(gundb_core::limits::CLOCK_LEAD_MAX_MS);

    /// Returns the events of this site that [`Edge::restamp`] would append again, the first one of each lane.
    pub fn to_restamp(&self) -> Result<Vec<Dot>> {
        let (site, snapshot) = (self.site(), self.snapshot()?);
        let lanes = ahead(&snapshot, apply::bounds(false).stamp_max)?;
        Ok(lanes
            .iter()
            .filter(|lane| lane.lane.site == site)
            .filter_map(|lane| Some(lane.events.last()?.dot))
            .collect())
    }

    /// Appends this site's events with stamps from the future again: with current stamps but the same ids and order, in
    /// a new run that has seen nothing from the future. Such events of other sites go back to waiting for their time.
    /// The wall clock must be correct. Does nothing if there are no such events.
    pub fn restamp(&self) -> Result<Restamped> {
        if let Some((message, hint)) = unset_clock(now_ms()) {
            return Err(Error::new(Kind::Conflict, message).hint(hint));
        }
        self.writer.call(true, restamp_all)
    }

    /// Applies waiting transactions with stamps up to `until` although their time has not come. Without `until`,
    /// applies all, or fails with [`Kind::Differs`] if one is more than a day ahead. This site's clock moves past their
    /// stamps, and whatever it writes then waits at its peers for as long. Returns the number of transactions that no
    /// longer wait.
    pub fn accept_pending(&self, until: Option<Hlc>) -> Result<u64> {
        self.writer.call(true, move |writing| {
            let early = early(writing)?;
            let stamps = early.iter().map(|incoming| incoming.transaction.greatest_stamp());
            let all = until.map_or_else(|| check_accept(stamps, now_ms()).map(|_| Hlc::MAX), Ok);
            let until = all.map_err(|why| {
                let message = format!("cannot accept {} waiting transactions: {why}", why.count);
                let hint = format!(
                    "This site's clock would move to {0}, and its new events would wait at its peers until then. \
                     Restamp the transactions at the site that wrote them, with gundb restamp, then dismiss them here: \
                     gundb pending --dismiss. To accept them anyway: gundb pending --accept --until {0}",
                    why.greatest
                );
                Error::new(Kind::Differs, message).hint(hint)
            })?;
            apply::retry(writing, Some(until))
        })
    }

    /// Dismisses transactions that wait for their time: removes them, and refuses them when a peer sends them again.
    /// Keeps a run if one of its waiting events has no copy here with the same id, as [`Edge::restamp`] makes at the
    /// site that wrote it, unless `force` is set.
    pub fn dismiss_pending(&self, force: bool) -> Result<Dismissal> {
        self.writer.call(true, move |writing| dismiss(writing, force))
    }
}

/// Returns the transactions that wait for their time.
fn early(writing: &StoreTransaction<'_, '_>) -> Result<Vec<Incoming>> {
    let bound = apply::bounds(false).stamp_max;
    let mut waiting = apply::waiting(writing.tables)?;
    waiting.retain(|incoming| !incoming.accepted && incoming.transaction.greatest_stamp() > bound);
    Ok(waiting)
}

fn restamp_all(writing: &mut StoreTransaction<'_, '_>) -> Result<Restamped> {
    let bound = apply::bounds(false).stamp_max;
    let lanes = ahead(writing.tables, bound)?;
    if lanes.is_empty() && writing.state.hlc <= bound {
        return Ok(Restamped::default());
    }
    writing.change();
    let mut ends = BTreeMap::new();
    let streams: BTreeSet<_> = lanes.iter().map(|ahead| ahead.lane.stream).collect();
    keys::note_removal(writing, &lanes.iter().flat_map(|ahead| &ahead.events).map(|event| event.dot).collect())?;
    for event in lanes.iter().flat_map(|ahead| &ahead.events) {
        let transaction = event.transaction();
        if let Some(greatest) = writing.tables.span_of(&transaction)? {
            writing.tables.span.remove(&transaction_bytes(&transaction))?;
            ends.insert(transaction, greatest);
        }
    }
    let firsts = lanes.iter().filter_map(|ahead| ahead.events.iter().map(|event| event.dot).min());
    let writes = before_removal(&keys::Keys::of(&*writing), firsts)?;
    super::signatures::write(writing, writes)?;
    let mut events = Vec::new();
    for ahead in lanes {
        events.extend(take_out(writing, ahead)?);
    }
    for hole in writing.tables.stream_holes(None)? {
        if hole.is_of_own_future(writing.state.site, now_ms()) {
            writing.remove_meta(&meta_keys::hole(&hole.anchor))?;
        }
    }
    begin_anew(writing, bound)?;
    for stream in streams {
        let views: Vec<_> = writing.state.views.of_stream(stream).cloned().collect();
        views.iter().try_for_each(|view| fold_anew(writing, view, &Progress::default()))?;
    }

    let site = writing.state.site;
    let all = transactions(events, |id| ends.get(id).copied());
    let (own, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|transaction| transaction.id.site == site);
    let (kept, last) = ((*writing.state.clock).clone(), writing.state.hlc);
    let restamped = restamp(own, (site, random_run()?), kept, last, now_ms());
    let restamped = restamped.ok_or_else(|| Error::new(Kind::Storage, "the system clock is after the year 9999"))?;
    move_consumers(writing, |position| restamped.position(position))?;
    let counts = Restamped {
        events: restamped.moved.len() as u64,
        waiting: others.iter().map(|transaction| transaction.events.len() as u64).sum(),
    };
    let own_count = restamped.transactions.len();
    let delivered = restamped.transactions.into_iter().chain(others);
    let delivered = delivered.map(|transaction| Incoming { transaction, accepted: false }).collect();
    let verdicts =
        apply::judge_and_write(writing, delivered, &[restamped.epoch], BlockedTransactions::default(), false)?;
    // An error rolls back everything.
    match verdicts.iter().take(own_count).find(|verdict| !matches!(verdict, Verdict::Take(_))) {
        None => Ok(counts),
        Some(verdict) => Err(Error::damaged(format!("cannot store a restamped event: {verdict:?}"))),
    }
}

/// Removes the last events of a lane and returns them.
fn take_out(writing: &mut StoreTransaction<'_, '_>, ahead: Ahead) -> Result<Vec<Event>> {
    let Ahead { number, lane, keep, mut events } = ahead;
    let group = writing.group_of(lane.stream);
    let place = |seq| EventAddress::new(number, seq).ok_or_else(|| Error::damaged("a lane is too long"));
    for event in &events {
        let place = place(event.dot.seq)?;
        writing.tables.event.remove(place.0)?;
        writing.tables.id.remove(&id_bytes(&event.id, place))?;
        if let (Some(key), Some(group)) = (&event.key, group) {
            writing.tables.keyed.remove(&keyed_bytes(group, hash(key.as_bytes()), place))?;
        }
    }
    // This site's anchors move to another lane, and their stamps must not keep the window in the future.
    for hole in writing.tables.lane_holes(&lane)? {
        if lane.site == writing.state.site && hole.anchor.seq > keep {
            writing.remove_meta(&meta_keys::hole(&hole.anchor))?;
        }
    }
    writing.state.needs_upkeep |= writing.state.definitions.has_retention;
    let last = if keep > 0 { writing.tables.event(place(keep)?)? } else { None };
    let genesis = LaneHead { seq: 0, hlc: Hlc::MIN, chain: Chain::genesis(lane.site, lane.stream, lane.lane) };
    let head = last.map_or(genesis, |event| LaneHead { seq: keep, hlc: event.hlc, chain: event.chain });
    writing.tables.lane.insert(&lane_bytes(&lane), &head_bytes(number, &head))?;
    writing.state.lanes.insert(lane, (number, head));
    // Forgotten events are hidden again when they are stored.
    for_sending(&mut events, |dots| {
        let originals = super::reader::originals(writing.tables, dots)?;
        writing.discard(dots).map(|()| originals)
    })?;
    Ok(events)
}

/// Ends the run, and resets the hybrid clock to the greatest remaining stamp.
fn begin_anew(writing: &mut StoreTransaction<'_, '_>, bound: Hlc) -> Result<()> {
    let issued = writing.tables.meta(meta_keys::STAMP)?;
    let issued =
        issued.map(|bytes| crate::store::writer_state::number_of(&bytes)).transpose()?.and_then(Hlc::from_bits);
    if issued > Some(bound) {
        writing.tables.meta.remove(meta_keys::STAMP)?;
    }
    let state = &mut *writing.state;
    let heads = state.lanes.iter().map(|(lane, (_, head))| (lane, head));
    let dot = |(lane, head): (&LaneKey, &LaneHead)| Dot {
        site: lane.site,
        stream: lane.stream,
        lane: lane.lane,
        seq: head.seq,
    };
    state.clock = Arc::new(heads.clone().map(dot).collect::<Clock>());
    state.hlc = heads.map(|(_, head)| head.hlc).chain(issued.filter(|stamp| *stamp <= bound)).max().unwrap_or(Hlc::MIN);
    (state.run, state.epoch) = (None, 0);
    Ok(())
}

fn move_consumers(writing: &mut StoreTransaction<'_, '_>, moved: impl Fn(&Clock) -> Clock) -> Result<()> {
    let mut consumers = Vec::new();
    for entry in writing.tables.consumer.iter()? {
        let (name, kept) = entry?;
        let (stream, position) = consume::read(kept.value())?;
        consumers.push((name.value().to_owned(), consume::write(&stream, &moved(&position))));
    }
    for (name, kept) in consumers {
        writing.tables.consumer.insert(name.as_str(), kept.as_slice())?;
    }
    Ok(())
}

fn dismiss(writing: &mut StoreTransaction<'_, '_>, force: bool) -> Result<Dismissal> {
    let early = early(writing)?;
    let mut waiting = Vec::with_capacity(early.len());
    for Incoming { transaction, .. } in &early {
        let mut is_held = true;
        for event in &transaction.events {
            is_held = is_held && !writing.tables.events_of_id(event.dot.stream, &event.id)?.is_empty();
        }
        waiting.push((transaction.id, is_held));
    }
    let runs = dismissible(waiting, force);
    if runs.is_empty() {
        return Ok(Dismissal { transactions: 0, left: early.len() as u64 });
    }
    writing.change();
    writing.state.dismissed.add(runs);
    let kept = writing.state.dismissed.encode();
    writing.tables.meta.insert(meta_keys::DISMISSED, kept.as_slice())?;
    let before = early.len() as u64;
    for incoming in early {
        if writing.state.dismissed.covers(&incoming.transaction.id) {
            apply::delete_pending(writing, &incoming.transaction)?;
        }
    }
    // Transactions that waited for the dismissed ones may be ready now.
    apply::retry(writing, None)?;
    let left = self::early(writing)?.len() as u64;
    Ok(Dismissal { transactions: before - left, left })
}
