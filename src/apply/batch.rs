//! Complete transactions, judged and stored together.

use crate::apply::store::{self, StoredLanes};
use crate::apply::{REFUSED, Work, staged_json};
use crate::catalog::{self, Refused};
use crate::error::Result;
use crate::log::projections;
use crate::state::deferred::DeferredWork;
use crate::state::transaction;
use gundb_core::apply::{Fresh, Incoming, Problem, Verdict, Wait};
use gundb_core::{Dot, Event, Hlc, StreamId, Transaction, TransactionId};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// Complete transactions, in their order.
pub struct Batch {
    pub all: Vec<Incoming>,
    /// Kind and reason with which each has waited; None if they have just arrived.
    pub waited: Option<Vec<(String, String)>>,
}

impl Work<'_> {
    /// Applies complete transactions. Returns the verdict on each, or nothing if they were waiting ones.
    pub fn apply_batch(&mut self, Batch { mut all, waited }: Batch) -> Result<Vec<Verdict>> {
        let have_waited = waited.is_some();
        let streams = all.iter().flat_map(|incoming| &incoming.transaction.events).map(|event| event.dot.stream);
        let dropped = self.local.receive(streams.collect())?;
        if self.leaves_out && !dropped.is_empty() && !have_waited {
            for incoming in &mut all {
                incoming.transaction.events.retain(|event| !dropped.contains(&event.dot.stream));
            }
        }
        self.local.look_for(all.iter().flat_map(|incoming| &incoming.transaction.events))?;
        let verdicts = self.judge_and_store(&all)?;
        self.barrier.store()?;
        catalog::record_spans(&spans(&all, &verdicts))?;
        self.keep_rest(&all, &verdicts, waited.as_deref())?;
        let mut stored = StoredLanes::default();
        taken(&all, &verdicts).for_each(|event| stored.add(&event.dot));
        stored.update_projections(self.local, Some(&Vec::from_iter(taken(&all, &verdicts))))?;
        let held = all.iter().zip(&verdicts).filter(|(_, verdict)| **verdict == Verdict::Held);
        projections::came_again(&held.flat_map(|(incoming, _)| &incoming.transaction.events).collect::<Vec<_>>())?;
        Ok(if have_waited { Vec::new() } else { verdicts })
    }

    /// Judges transactions and stores the accepted ones. A unique index refuses repeated ids, so they are looked for
    /// only after a failure.
    fn judge_and_store(&mut self, all: &[Incoming]) -> Result<Vec<Verdict>> {
        let so_far = self.judge.so_far();
        let mut barrier = self.barrier;
        let verdicts = Vec::from_iter(all.iter().map(|incoming| {
            let verdict = self.judge.verdict_unless(incoming, |_| barrier.objection());
            barrier.pass(barrier.has_step(&incoming.transaction.events), &verdict);
            verdict
        }));
        self.local.check()?;
        let stored = all.iter().zip(&verdicts).filter(|(_, verdict)| matches!(verdict, Verdict::Take(_)));
        let Some(greatest) = stored.map(|(incoming, _)| incoming.transaction.greatest_stamp()).max() else {
            return Ok(verdicts);
        };
        match (store::attempt(self.database, self.local, greatest, taken(all, &verdicts))?, all) {
            (Ok(()), _) => {
                self.barrier = barrier;
                return Ok(verdicts);
            }
            (Err(why), [refused]) if self.local.repeated_id(taken(all, &verdicts))?.is_none() => {
                self.judge.go_back(so_far);
                self.objections.insert(refused.transaction.id, why);
                return Ok(vec![self.judge.verdict_unless(refused, |_| Some(Verdict::Wait(Wait::Rules)))]);
            }
            (Err(_), _) => {}
        }
        // A constraint, an index or a trigger refuses an event. Store the transactions one by one to find out which.
        self.judge.go_back(so_far);
        all.iter().map(|incoming| self.judge_and_store_one(incoming)).collect()
    }

    fn judge_and_store_one(&mut self, incoming: &Incoming) -> Result<Verdict> {
        let Work { judge, local, database, objections, barrier, .. } = self;
        let Transaction { id, events, .. } = &incoming.transaction;
        let mut object = |fresh: &Fresh| {
            if barrier.is_closed() {
                return Ok(barrier.objection());
            }
            let events = events.iter().filter(|event| fresh.has(event)).collect::<Vec<_>>();
            if let Some(refusal) = local.repeated_id(events.iter().copied())? {
                return Ok(Some(Verdict::Refuse(refusal)));
            }
            let greatest = incoming.transaction.greatest_stamp();
            Ok(store::attempt(database, local, greatest, events.into_iter())?.err().map(|why| {
                objections.insert(*id, why);
                Verdict::Wait(Wait::Rules)
            }))
        };
        let mut failure = None;
        let verdict = judge.verdict_unless(incoming, |fresh| {
            object(fresh).unwrap_or_else(|why| {
                failure = Some(why);
                None
            })
        });
        local.check()?;
        barrier.pass(barrier.has_step(events), &verdict);
        failure.map_or(Ok(verdict), Err)
    }

    /// Stages waiting transactions, records refused ones, and removes those that wait no longer.
    fn keep_rest(&mut self, all: &[Incoming], verdicts: &[Verdict], waited: Option<&[(String, String)]>) -> Result<()> {
        let waits = self.waits(all, verdicts, waited)?;
        if waits.iter().any(|one| one.is_new) {
            transaction::defer_work(self.database, DeferredWork::StagedTransactions);
        }
        catalog::stage(&waits)?;
        if waited.is_some() {
            let ended = all.iter().zip(verdicts).filter(|(_, verdict)| !stays(verdict));
            let known_by = |Transaction { id, events, .. }: &Transaction| Some((*id, events.first()?.dot));
            catalog::unstage(&ended.filter_map(|(incoming, _)| known_by(&incoming.transaction)).collect::<Vec<_>>())?;
        }
        catalog::record_refused(&refused(all, verdicts)?)
    }

    /// Returns the new waiting transactions, and old ones with a new reason or another failed attempt. The rows of the
    /// others are not rewritten, since there may be many.
    fn waits(
        &mut self,
        all: &[Incoming],
        verdicts: &[Verdict],
        waited: Option<&[(String, String)]>,
    ) -> Result<Vec<catalog::StagedRow>> {
        let (mut waits, mut lacking) = (Vec::new(), None);
        for (index, (incoming, verdict)) in all.iter().zip(verdicts).enumerate() {
            let transaction = match (waited, verdict) {
                (None, Verdict::Wait(_)) => self.waiting_parts.rest_of(&incoming.transaction),
                (Some(_), _) if stays(verdict) => Cow::Borrowed(&incoming.transaction),
                _ => continue,
            };
            self.waiting_parts.add(transaction.id, transaction.events.iter().map(|event| event.dot));
            let Verdict::Wait(wait) = verdict else { continue };
            let Some(first) = transaction.events.first() else { continue };
            let document = if waited.is_some() { None } else { Some(staged_json::write(&transaction)?) };
            let mut waiting = self.waiting(transaction.id, first.dot, transaction.greatest_stamp(), wait, document);
            if let Wait::Stream(stream) = wait {
                let reasons = match &lacking {
                    Some(reasons) => reasons,
                    None => lacking.insert(reasons_of_streams()?),
                };
                waiting.reason =
                    reasons.get(stream).cloned().unwrap_or_else(|| format!("stream {} does not exist here", stream.0));
            }
            let is_same = |(kind, reason): &(String, String)| *kind == waiting.kind && *reason == waiting.reason;
            if waiting.is_try || !waited.and_then(|waited| waited.get(index)).is_some_and(is_same) {
                waits.push(waiting);
            }
        }
        Ok(waits)
    }

    /// Returns the row for a waiting transaction with its first event and greatest stamp. `document` is set only if it
    /// did not wait before.
    pub fn waiting(
        &self,
        id: TransactionId,
        dot: Dot,
        greatest: Hlc,
        wait: &Wait,
        document: Option<String>,
    ) -> catalog::StagedRow {
        let objection = self.objections.get(&id).filter(|_| matches!(wait, Wait::Rules));
        let (kind, stream, until, reason) = match wait {
            Wait::Time(stamp) => (
                "time",
                None,
                Some(*stamp),
                format!("its time {} is too far ahead of this site's clock", stamp.time_text()),
            ),
            Wait::Stream(stream) => ("stream", Some(*stream), None, format!("stream {} does not exist here", stream.0)),
            Wait::Behind(_) => ("behind", None, None, "an earlier event of its site is pending".to_owned()),
            Wait::Cause(_) => ("behind", None, None, "an event on which it may depend is pending".to_owned()),
            Wait::Rules if objection.is_none() => ("behind", None, None, "a step of the schema runs first".to_owned()),
            Wait::Rules => (REFUSED, None, None, objection.map(|why| why.reason.clone()).unwrap_or_default()),
        };
        let is_new = document.is_some();
        catalog::StagedRow {
            id,
            greatest,
            dot,
            kind,
            stream,
            until,
            reason,
            sqlstate: objection.map(|why| why.sqlstate.clone()),
            is_new,
            is_try: !is_new && self.is_retry && kind == REFUSED,
            is_trusted: self.local.is_trusted.get(),
            document: document.unwrap_or_default(),
        }
    }
}

/// Returns the events that are to be stored.
fn taken<'a>(all: &'a [Incoming], verdicts: &'a [Verdict]) -> impl Iterator<Item = &'a Event> {
    all.iter().zip(verdicts).flat_map(|(incoming, verdict)| {
        let is_taken = move |event: &&Event| matches!(verdict, Verdict::Take(fresh) if fresh.has(event));
        incoming.transaction.events.iter().filter(is_taken)
    })
}

/// For transactions that span several streams, including streams that have not arrived, returns the greatest stamp and
/// the number of events in each stream.
fn spans(all: &[Incoming], verdicts: &[Verdict]) -> Vec<catalog::Span> {
    let mut spans = Vec::new();
    for (incoming, _) in all.iter().zip(verdicts).filter(|(_, verdict)| matches!(verdict, Verdict::Take(_))) {
        if incoming.transaction.spans() {
            let mut parts: BTreeMap<StreamId, u64> = BTreeMap::new();
            for event in &incoming.transaction.events {
                *parts.entry(event.dot.stream).or_default() += 1;
            }
            let (id, greatest) = (incoming.transaction.id, incoming.transaction.greatest_stamp());
            spans.push(catalog::Span { site: id.site, xact: id.xact, greatest, streams: parts });
        }
    }
    spans
}

/// Returns the reason for waiting for each known stream, with advice if its table will not be created automatically.
fn reasons_of_streams() -> Result<BTreeMap<StreamId, String>> {
    let coming = BTreeSet::from_iter(catalog::declared_without_table()?.into_iter().map(|declared| declared.name));
    let reason = |name: &String| {
        if coming.contains(name) {
            return format!("stream \"{name}\" does not exist here yet");
        }
        format!(
            "stream \"{name}\" does not exist here and is not created automatically: it was dropped, or the site that \
             declared it may not declare streams here (accept => 'own'). To create it: SELECT \
             gundb.create_stream('{name}');"
        )
    };
    Ok(catalog::known_streams()?.iter().map(|name| (StreamId::of_name(name), reason(name))).collect())
}

/// Returns whether a waiting transaction continues to wait. One behind a gap does, since it may never be sent again.
pub fn stays(verdict: &Verdict) -> bool {
    match verdict {
        Verdict::Wait(_) => true,
        Verdict::Refuse(refusal) => refusal.problem.is_gap(),
        Verdict::Take(_) | Verdict::Held => false,
    }
}

/// Returns the refused transactions to keep as evidence. A gap is no evidence.
fn refused(all: &[Incoming], verdicts: &[Verdict]) -> Result<Vec<Refused>> {
    let mut refused = Vec::new();
    for (incoming, verdict) in all.iter().zip(verdicts) {
        let Verdict::Refuse(refusal) = verdict else { continue };
        let event = incoming.transaction.events.iter().find(|event| event.dot == refusal.dot);
        let Some(event) = event.filter(|_| !refusal.problem.is_gap()) else { continue };
        refused.push(evidence(event, &refusal.problem, staged_json::write(&incoming.transaction)?));
    }
    Ok(refused)
}

/// Returns the evidence for a refused event, with its transaction.
pub fn evidence(event: &Event, problem: &Problem, document: String) -> Refused {
    Refused {
        dot: event.dot,
        chain: event.chain,
        kind: if matches!(problem, Problem::Malformed(_)) { "malformed" } else { "fork" },
        reason: problem.to_string(),
        document,
    }
}
