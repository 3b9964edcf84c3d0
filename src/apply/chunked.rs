//! A transaction that arrived in parts. The parts are read twice, first to judge the transaction, then to store it, so
//! that only one part is in memory at a time.
//!
//! Must hold: either the whole transaction is stored or nothing. A duplicate id is found only after earlier parts were
//! stored, which are then rolled back.

use crate::apply::local_state::LocalState;
use crate::apply::part::Part;
use crate::apply::store::{self, StoredLanes};
use crate::apply::{REFUSED, Work, batch, constraints, staged_json};
use crate::catalog::{self, BufferKey, Refused, Staged};
use crate::error::{Result, internal};
use crate::pg::progress::Progress;
use crate::pg::subtransaction::Subtransaction;
use crate::state::deferred::DeferredWork;
use crate::state::transaction;
use gundb_core::apply::{Fresh, Judging, Refusal, Verdict, Wait, Waiter};
use gundb_core::definitions::TABLE_TRACKED;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::{Dot, Event, Hlc, StreamId, StreamName, Transaction, TransactionId};
use std::collections::{BTreeMap, BTreeSet};

/// A transaction whose parts are all in `gundb.inbox`.
pub struct ChunkedTransaction {
    pub id: TransactionId,
    parts: BufferKey,
    /// True if its definitions come from a trusted definer.
    is_trusted: bool,
    accepted: bool,
    /// State from its time in `gundb.staged`, if it has waited.
    waited: Option<Waited>,
}

struct Waited {
    dot: Dot,
    is_refused: bool,
    stream: Option<StreamId>,
    until: Option<Hlc>,
    waiter: Waiter,
}

impl ChunkedTransaction {
    /// Creates a transaction whose last part has just arrived.
    pub fn received(id: TransactionId, parts: BufferKey, is_trusted: bool) -> ChunkedTransaction {
        ChunkedTransaction { id, parts, is_trusted, accepted: false, waited: None }
    }

    /// Creates a transaction that `gundb.staged` lists. Its definitions were trusted, if at all, when it arrived.
    pub fn staged(staged: Staged, waiter: Waiter) -> ChunkedTransaction {
        let Staged { id, dot, accepted, kind, stream, until, .. } = staged;
        let waited = Some(Waited { dot, is_refused: kind == REFUSED, stream, until, waiter });
        ChunkedTransaction { id, parts: BufferKey::staged(id), is_trusted: false, accepted, waited }
    }

    fn each_part(&self, local: &LocalState, leaves_out: bool, mut f: impl FnMut(Part) -> Result<()>) -> Result<()> {
        for index in 0.. {
            let mut part = Part::kept(&self.parts, index)?;
            let dropped = local.receive(part.events.iter().map(|event| event.dot.stream).collect())?;
            let is_left_out = |event: &Event| leaves_out && dropped.contains(&event.dot.stream);
            part.events.retain(|event| self.waited.is_some() || !is_left_out(event));
            let is_last = part.is_last;
            f(part)?;
            if is_last {
                break;
            }
        }
        Ok(())
    }
}

/// Summary of a transaction's parts.
struct Summary {
    judging: Judging,
    streams: BTreeMap<StreamId, u64>,
    /// First event in total order.
    first: Option<(Hlc, Dot)>,
    /// Greatest stamp of the events that are here.
    greatest: Hlc,
    /// Greatest stamp of the whole transaction.
    ends: Hlc,
    /// Streams that the transaction declares.
    declares: BTreeSet<StreamName>,
    /// Streams by which it tracks tables.
    tracks: Vec<String>,
    /// True if it has a step of the schema.
    has_step: bool,
    evidence: Option<Refused>,
}

impl Summary {
    fn declares(&self) -> Vec<String> {
        self.declares.iter().map(|name| name.as_str().to_owned()).collect()
    }
}

impl Work<'_> {
    /// Applies a transaction in parts. Returns the verdict, or None if it was a waiting one.
    pub fn apply_chunked(&mut self, chunked: &ChunkedTransaction) -> Result<Option<Verdict>> {
        if let Some(waited) = &chunked.waited {
            let lasts = waited.waiter.lanes.iter().map(|(first, last)| Dot { seq: last.seq, ..*first });
            self.waiting_parts.add(chunked.id, lasts.chain([waited.dot]));
        }
        if let Some(waiter) = self.waits_still(chunked)? {
            self.judge.waits(waiter);
            return Ok(None);
        }
        let mut summary = self.look_at(chunked)?;
        let mut verdict = self.judge.outlook(&summary.judging);
        if matches!(verdict, Verdict::Wait(Wait::Stream(_))) && self.leaves_strange(chunked, &summary)? {
            summary = self.look_at(chunked)?;
            verdict = self.judge.outlook(&summary.judging);
        }
        self.local.check()?;
        verdict = self.barrier.objection().filter(|_| matches!(verdict, Verdict::Take(_))).unwrap_or(verdict);
        let mut stored = StoredLanes::default();
        if let Verdict::Take(fresh) = &verdict {
            store::announce(self.database, summary.ends)?;
            let begun = Subtransaction::begin()?;
            let objection =
                match store::refusal(self.store_parts(chunked, fresh, summary.streams.values().sum(), &mut stored))? {
                    Ok(None) => None,
                    Ok(Some((refusal, evidence))) => {
                        summary.evidence = Some(evidence);
                        Some(Verdict::Refuse(refusal))
                    }
                    Err(why) => {
                        self.objections.insert(chunked.id, why);
                        Some(Verdict::Wait(Wait::Rules))
                    }
                };
            match objection {
                None => begun.release()?,
                Some(objection) => {
                    begun.undo()?;
                    (stored, verdict) = (StoredLanes::default(), objection);
                }
            }
        }
        self.barrier.pass(summary.has_step, &verdict);
        self.barrier.store()?;
        self.judge.end(&summary.judging, &verdict);
        self.keep_chunked(chunked, &summary, &verdict)?;
        stored.update_projections(self.local, None)?;
        Ok(chunked.waited.is_none().then_some(verdict))
    }

    /// Returns the waiter if the transaction still waits for the same reason, which saves reading its parts. A table
    /// that refused it is tried again only during a retry.
    fn waits_still(&self, chunked: &ChunkedTransaction) -> Result<Option<Waiter>> {
        let Some(waited) = &chunked.waited else { return Ok(None) };
        self.local.open(waited.stream.into_iter().collect::<BTreeSet<_>>())?;
        let lacks = waited.stream.is_some_and(|stream| self.local.stream(stream).is_none());
        let is_early = !chunked.accepted && waited.until.is_some_and(|until| until > self.bounds.stamp_max);
        let is_refused = waited.is_refused && !self.is_retry;
        let still_waits =
            lacks || is_early || is_refused || self.barrier.is_closed() || self.judge.is_behind(&waited.waiter);
        Ok(still_waits.then(|| waited.waiter.clone()))
    }

    /// Excludes unknown streams that the transaction declares, if its definitions are not trusted. Returns whether that
    /// changed anything.
    fn leaves_strange(&self, chunked: &ChunkedTransaction, summary: &Summary) -> Result<bool> {
        if chunked.is_trusted || chunked.waited.is_some() || !self.leaves_out {
            return Ok(false);
        }
        let is_news = catalog::exclude_streams_declared_by(&chunked.id.site, &summary.declares())?;
        transaction::with(|t| t.peers_changed |= is_news);
        Ok(is_news)
    }

    /// Reads the parts to judge the transaction.
    fn look_at(&self, chunked: &ChunkedTransaction) -> Result<Summary> {
        let mut summary = Summary {
            judging: self.judge.begin(chunked.id, chunked.accepted),
            streams: BTreeMap::new(),
            first: None,
            greatest: chunked.id.xact,
            ends: chunked.id.xact,
            declares: BTreeSet::new(),
            tracks: Vec::new(),
            has_step: false,
            evidence: None,
        };
        let mut progress = Progress::new(|done| Ok(format!("a large transaction: {done} events checked")));
        chunked.each_part(self.local, self.leaves_out, |Part { events, epochs, ends, .. }| {
            progress.advance(events.len() as u64)?;
            summary.judging.ends(ends);
            summary.ends = summary.ends.max(ends);
            self.local.learn(&epochs)?;
            self.local.look_for(events.iter())?;
            for event in &events {
                *summary.streams.entry(event.dot.stream).or_default() += 1;
                summary.greatest = event.hlc.max(summary.greatest);
                let order = event.total_order_key();
                summary.first = Some(summary.first.map_or(order, |first| first.min(order)));
                summary.declares.extend(StreamName::declared_by(event));
                if event.kind == TABLE_TRACKED && event.dot.stream == StreamId::of_name(SYSTEM_STREAM) {
                    summary.tracks.extend(event.key.clone());
                }
            }
            summary.has_step |= self.barrier.has_step(&events);
            let was_well = summary.judging.refusal().is_none();
            self.judge.part(&mut summary.judging, &events);
            if let Some(refusal) = summary.judging.refusal().filter(|refusal| was_well && !refusal.problem.is_gap()) {
                summary.evidence = Some(refused(chunked, refusal.clone(), events)?.1);
            }
            Ok(())
        })?;
        Ok(summary)
    }

    /// Reads the parts to store the events. At a duplicate id it stops, and returns the refusal with the part as
    /// evidence.
    fn store_parts(
        &self,
        chunked: &ChunkedTransaction,
        fresh: &Fresh,
        total: u64,
        stored: &mut StoredLanes,
    ) -> Result<Option<(Refusal, Refused)>> {
        let mut repeated = None;
        let mut progress = Progress::new(|done| Ok(format!("a large transaction: {done} of {total} events stored")));
        chunked.each_part(self.local, self.leaves_out, |Part { mut events, .. }| {
            progress.advance(events.len() as u64)?;
            events.retain(|event| fresh.has(event));
            if repeated.is_none() {
                repeated = match self.local.repeated_id(events.iter())? {
                    Some(refusal) => Some(refused(chunked, refusal, events)?),
                    None => {
                        store::store(self.local, events.iter())?;
                        events.iter().for_each(|event| stored.add(&event.dot));
                        None
                    }
                };
            }
            Ok(())
        })?;
        if repeated.is_none() {
            constraints::check(self.local, stored)?;
        }
        Ok(repeated)
    }

    /// Stages the transaction if it waits, and records the evidence if it was refused. Otherwise deletes its parts.
    fn keep_chunked(&self, chunked: &ChunkedTransaction, summary: &Summary, verdict: &Verdict) -> Result<()> {
        catalog::record_refused(summary.evidence.as_slice())?;
        let (is_new, id) = (chunked.waited.is_none(), chunked.id);
        match (verdict, summary.first) {
            (Verdict::Wait(wait), Some((_, first))) => {
                let document = match is_new {
                    true => Some(staged_json::write_in_parts(
                        &summary.judging.waiter(),
                        summary.declares(),
                        summary.tracks.clone(),
                    )?),
                    false => None,
                };
                if is_new {
                    transaction::defer_work(self.database, DeferredWork::StagedTransactions);
                    catalog::stage_buffered_parts(&chunked.parts, id)?;
                }
                // Another part of the transaction may wait under its first event.
                let firsts = summary.judging.waiter().lanes.into_iter().map(|(first, _)| first);
                let unused = [first].into_iter().chain(firsts).find(|dot| !self.waiting_parts.has(&id, dot));
                let first = chunked.waited.as_ref().map(|waited| waited.dot).or(unused).unwrap_or(first);
                catalog::stage(&[self.waiting(id, first, summary.ends, wait, document)])
            }
            (verdict, _) if is_new || !batch::stays(verdict) => {
                if let Some(waited) = &chunked.waited {
                    catalog::unstage(&[(id, waited.dot)])?;
                }
                if matches!(verdict, Verdict::Take(_)) {
                    catalog::record_spans(span(id, summary).as_slice())?;
                }
                catalog::delete_buffered(&chunked.parts)
            }
            _ => Ok(()),
        }
    }
}

/// Returns the refusal with the part as evidence.
fn refused(chunked: &ChunkedTransaction, refusal: Refusal, events: Vec<Event>) -> Result<(Refusal, Refused)> {
    let event = events.iter().find(|event| event.dot == refusal.dot).cloned();
    let event = event.ok_or_else(|| internal("a refused event is not part of the delivery"))?;
    let part = staged_json::write(&Transaction::new(chunked.id, events))?;
    let evidence = batch::evidence(&event, &refusal.problem, part);
    Ok((refusal, evidence))
}

/// For a transaction that spans several streams, including streams that have not arrived, returns the number of events
/// in each.
fn span(TransactionId { site, xact, .. }: TransactionId, summary: &Summary) -> Option<catalog::Span> {
    let spans = summary.streams.len() > 1 || summary.greatest < summary.ends;
    spans.then(|| catalog::Span { site, xact, greatest: summary.ends, streams: summary.streams.clone() })
}
