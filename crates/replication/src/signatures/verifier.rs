//! The transactions of a delivery that may be judged: those that their authors have signed, and those that need no
//! signature.
//!
//! Invariants: nothing of a refused transaction reaches the store, not even an epoch. A signature covers an event's
//! chain; that the content gives this chain is for [`gundb_core::apply`] to check.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use gundb_core::apply::{Problem, Refusal, Verdict, firsts};
use gundb_core::forget::{is_blank, is_shortened};
use gundb_core::hole::{Cause, Hole};
use gundb_core::stream_name::system_stream;
use gundb_core::sync::message::Accept;
use gundb_core::{Chain, Clock, Dot, Epoch, EpochRecord, Event, Hlc, SiteId, StreamName, Transaction};
use gundb_trust::lost;
use gundb_trust::signatures::{Author, Gap, are_required, context, lane_of, peer_name};

use super::Signatures;
use super::log::{Evidence, SignedLog, Writes};
use super::proven::{Finding, Proven};
use crate::Origin;
use crate::session::receiver::Delivery;

const UNSIGNED: Problem = Problem::Unproven("it has no signature of its site that counts here");
const INCOMPLETE: Problem = Problem::Unproven("a part of its transaction is missing");
const CONTRADICTED: Problem = Problem::Forged("the signature of its site does not match");
const OTHER_HISTORY: Problem = Problem::Forged("it differs from the history that its site has signed");
const SHORTENED: Problem = Problem::Forged("a definition cannot be forgotten");
const OTHER_CONTEXT: Problem =
    Problem::Forged("its transaction's end or epochs are not those that its site has signed");

/// The verification of one delivery. Nobody else may apply events of its [authors](Signatures::authors) meanwhile.
///
/// Call [`Verifier::check`], or [`Verifier::check_part`] for each part and then [`Verifier::end_parts`]. Apply what
/// passes, and call [`Verifier::finish`].
pub struct Verifier {
    peer: String,
    accept: Accept,
    /// True if a person wants lost events back, once that was read.
    is_named: Option<bool>,
    held: Clock,
    authors: BTreeMap<SiteId, Author>,
    rules: BTreeMap<SiteId, Rule>,
    proven: Proven,
    /// Epochs to which new events refer that have passed.
    used: BTreeSet<Epoch>,
    /// Epochs that parts have brought and that are not stored, and true if a part contradicts one.
    of_parts: (BTreeSet<Epoch>, bool),
    examined: Vec<Examined>,
    /// Sites of which an event was refused. Only the first is reported.
    reported: BTreeSet<(SiteId, bool)>,
    writes: Writes,
}

/// The unsigned events of a site that are taken.
enum Rule {
    All,
    /// Events in its history, and those that a person has asked for.
    History(Clock),
}

/// The findings about one transaction.
#[derive(Default)]
struct Examined {
    refusal: Option<Refusal>,
    /// Ascending.
    lanes: Vec<NewEvents>,
    /// The greatest stamp that the author has signed, and the one that the sender has told.
    signed_ends: Option<Hlc>,
    told_ends: Option<Hlc>,
}

/// The events of a transaction in one lane that are not held.
struct NewEvents {
    events: Gap,
    /// The epoch of the last one, and the earlier epochs.
    epochs: (u64, Vec<u64>),
    /// True if the author has signed that more follow.
    goes_on: bool,
    /// True if one has no signature, and is not in its site's history.
    lacks_signature: bool,
}

impl Verifier {
    /// Begins with the events that are held now.
    pub fn new<L: SignedLog>(log: &L, origin: &Origin) -> Result<Verifier, L::Error> {
        Ok(Verifier {
            peer: origin.peer.clone(),
            accept: origin.accept,
            is_named: None,
            held: log.held()?,
            authors: BTreeMap::new(),
            rules: BTreeMap::new(),
            proven: Proven::default(),
            used: BTreeSet::new(),
            of_parts: Default::default(),
            examined: Vec::new(),
            reported: BTreeSet::new(),
            writes: Writes::default(),
        })
    }

    /// Takes the refused transactions out of a delivery of whole ones, and gives the others the ends and the epochs
    /// that their authors have signed. Returns the writes to make before they are judged.
    pub fn check<L: SignedLog>(&mut self, log: &L, delivery: &mut Delivery) -> Result<Writes, L::Error> {
        let Delivery { transactions, left_out, epochs, refused, signatures, .. } = delivery;
        self.proven.contexts.read(log, epochs.iter().map(|record| record.epoch))?;
        self.verify(log, transactions, left_out, epochs, signatures)?;
        self.examined.reserve(transactions.len());
        for transaction in transactions.iter_mut() {
            let mut examined = Examined::default();
            self.examine(log, transaction, &mut examined)?;
            // An event in a place that is held is not examined, and must not move the end.
            if let (Some(ends), None) = (examined.signed_ends, &examined.refusal)
                && transaction.events.iter().any(|event| event.hlc > ends)
                && let Some(new) = transaction.events.iter().find(|event| !self.held.covers(&event.dot))
            {
                examined.refusal = Some(self.refuse(log, new.dot, OTHER_CONTEXT, Some((new.chain, transaction))));
            }
            self.end(log, &mut examined);
            transaction.ends = examined.signed_ends.unwrap_or(transaction.ends);
            if examined.refusal.is_some() {
                refused
                    .add(&transaction.id, firsts(transaction.events.iter().filter(|one| !self.held.covers(&one.dot))));
            }
            self.examined.push(examined);
        }
        let mut examined = self.examined.iter();
        transactions.retain(|_| examined.next().is_some_and(|examined| examined.refusal.is_none()));
        epochs.retain(|record| self.used.contains(&record.epoch) && self.is_known(record));
        Ok(Writes { holes: self.holes(log, transactions, &signatures.holes)?, ..Writes::default() })
    }

    /// Examines the next part of a transaction that is too large for memory. Returns the writes for its proofs.
    pub fn check_part<L: SignedLog>(&mut self, log: &L, part: &mut Delivery) -> Result<Writes, L::Error> {
        let Delivery { transactions, epochs, signatures, .. } = part;
        let told = || epochs.iter().map(|record| record.epoch);
        self.proven.contexts.read(log, told())?;
        self.of_parts.0.extend(told().filter(|epoch| self.proven.contexts.get(epoch).is_none()));
        self.verify(log, transactions, &[], epochs, signatures)?;
        self.of_parts.1 |= !epochs.iter().all(|record| self.is_known(record));
        let (mut examined, mut writes) = (self.examined.pop().unwrap_or_default(), Writes::default());
        for transaction in transactions.iter() {
            self.examine(log, transaction, &mut examined)?;
            examined.told_ends = examined.told_ends.max(Some(transaction.greatest_stamp()));
        }
        if examined.refusal.is_none() {
            writes.holes = self.holes(log, transactions, &signatures.holes)?;
        }
        let is_kept = |first: &Dot| examined.refusal.is_none() || self.held.covers(first);
        self.proven.store(log, &self.held, is_kept, &mut writes)?;
        self.examined.push(examined);
        Ok(writes)
    }

    /// Returns true if the transaction in parts may be judged. Stored parts cannot be corrected, so a wrong end or
    /// epoch refuses it. `first` is its first event.
    pub fn end_parts<L: SignedLog>(&mut self, log: &L, first: &Event) -> bool {
        let mut examined = self.examined.pop().unwrap_or_default();
        self.end(log, &mut examined);
        let is_altered = examined.signed_ends.is_some_and(|ends| Some(ends) != examined.told_ends)
            || self.of_parts.1
            || !self.of_parts.0.is_subset(&self.used);
        if is_altered && examined.refusal.is_none() {
            let part = Transaction::new(first.transaction(), vec![first.clone()]);
            examined.refusal = Some(self.refuse(log, first.dot, OTHER_CONTEXT, Some((first.chain, &part))));
        }
        let passes = examined.refusal.is_none();
        self.examined.push(examined);
        passes
    }

    /// Takes the verdicts on the transactions that have passed. Returns the verdicts on all, and what is to be stored.
    pub fn finish<L: SignedLog>(mut self, log: &L, judged: Vec<Verdict>) -> Result<(Vec<Verdict>, Writes), L::Error> {
        let (mut judged, mut verdicts) = (judged.into_iter(), Vec::with_capacity(self.examined.len()));
        let (mut taken, mut waiting) = (Clock::new(), Clock::new());
        for Examined { refusal, lanes, .. } in std::mem::take(&mut self.examined) {
            let was_judged = refusal.is_none();
            let Some(verdict) = refusal.map(Verdict::Refuse).or_else(|| judged.next()) else { break };
            let waits = matches!(verdict, Verdict::Wait(_));
            let passed_over = lanes.iter().map(|lane| &lane.events.first).filter(|first| match &verdict {
                Verdict::Take(fresh) => fresh.held.covers(first),
                other => *other == Verdict::Held,
            });
            self.proven.passed_over.extend(passed_over.map(lane_of));
            match &verdict {
                Verdict::Take(_) | Verdict::Wait(_) => {
                    for NewEvents { events, lacks_signature, .. } in lanes {
                        if waits { &mut waiting } else { &mut taken }
                            .advance(&Dot { seq: events.last, ..events.first });
                        if lacks_signature && let Some(author) = self.authors.get_mut(&events.first.site) {
                            author.took_unsigned(&self.peer, events, waits);
                        }
                    }
                }
                Verdict::Refuse(Refusal { dot, problem })
                    if was_judged && !problem.is_gap() && !self.peer.is_empty() =>
                {
                    let chain = self.proven.signed(dot).map(|(leaf, _)| leaf.chain);
                    self.writes.evidence.extend(chain.map(|chain| evidence(*dot, chain, problem, None)));
                }
                Verdict::Refuse(_) | Verdict::Held => {}
            }
            verdicts.push(verdict);
        }
        if !self.writes.evidence.is_empty() {
            let by = format!("; brought by {}", peer_name(log, &self.peer)?);
            self.writes.evidence.iter_mut().for_each(|evidence| evidence.reason += &by);
        }
        let held = self.held.join(&taken);
        self.proven.store(log, &held, |first| held.covers(first) || waiting.covers(first), &mut self.writes)?;
        for author in self.authors.into_values() {
            self.writes.changes.extend(author.ask_for_gaps(log)?);
            self.writes.changes.extend(author.into_changes());
        }
        Ok((verdicts, self.writes))
    }

    /// Returns the holes to note. One is taken only with its anchor, which has passed and is old enough.
    fn holes<L: SignedLog>(&self, log: &L, passed: &[Transaction], told: &[Hole]) -> Result<Vec<Hole>, L::Error> {
        if told.is_empty() {
            return Ok(Vec::new());
        }
        let events = BTreeMap::from_iter(passed.iter().flat_map(|one| &one.events).map(|event| (event.dot, event)));
        let known = log.own_windows()?;
        let declared = events.values().copied().filter_map(StreamName::declared_by);
        let of_new = declared.filter_map(|name| known.iter().find_map(|group| group.of_scope(name.as_str())));
        let windows = BTreeMap::from_iter(of_new.chain(known.clone()).map(|window| (window.0.stream_id(), window)));
        let note = |hole: &Hole| {
            let Dot { site, stream, lane, .. } = hole.anchor;
            let hole = Hole { first: hole.first.max(self.held.get(site, stream, lane) + 1), ..*hole };
            if !hole.is_taken() {
                return Some(hole);
            }
            let Event { hlc, .. } =
                **events.get(&hole.anchor).filter(|one| one.chain_after(&hole.chain) == one.chain)?;
            let cause = windows.get(&stream).map_or(Cause::Missing, |window| window.cause(hlc, log.now_ms()));
            Some(Hole { hlc, cause, ..hole })
        };
        let is_lacking = |hole: &&Hole| hole.anchor.stream != system_stream() && !self.held.covers(&hole.last());
        let notes = told.iter().filter(is_lacking).filter_map(note);
        Ok(notes.filter(|hole| !hole.is_of_own_future(log.site(), log.now_ms())).collect())
    }

    fn is_known(&self, record: &EpochRecord) -> bool {
        self.proven.contexts.get(&record.epoch) == Some(context(record))
    }

    fn verify<L: SignedLog>(
        &mut self,
        log: &L,
        transactions: &[Transaction],
        left_out: &[Transaction],
        epochs: &[EpochRecord],
        signatures: &mut Signatures,
    ) -> Result<(), L::Error> {
        self.proven.contexts.add(epochs);
        let bringing = Signatures::default().authors(transactions);
        for site in signatures.authors(transactions) {
            let author = match self.authors.entry(site) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(Author::read(log, site)?),
            };
            // Otherwise a peer with accept = own could bring the first key of another site.
            if bringing.contains(&site) {
                author.learn(log, &signatures.declarations)?;
            }
        }
        let unheld = left_out.iter().flat_map(|one| &one.events).filter(|event| !self.held.covers(&event.dot));
        let events = transactions.iter().flat_map(|one| &one.events).chain(unheld);
        self.proven.verify(log, &self.held, &mut self.authors, events, std::mem::take(&mut signatures.proofs))
    }

    /// Examines a transaction, or its next part, up to the first event that is refused.
    fn examine<L: SignedLog>(&mut self, log: &L, part: &Transaction, examined: &mut Examined) -> Result<(), L::Error> {
        for event in &part.events {
            if examined.refusal.is_some() || self.held.covers(&event.dot) {
                continue;
            }
            let checked = match self.proven.find(event) {
                _ if is_shortened(event) && event.dot.stream == system_stream() => Err(SHORTENED),
                Finding::Contradicted => Err(CONTRADICTED),
                // No signature covers the values that are left of a forgotten event.
                Finding::Signed(_) if is_shortened(event) && self.is_unasked(log, event)? && !is_blank(event) => {
                    Err(UNSIGNED)
                }
                Finding::Signed(end) => Ok((Some(end), false)),
                Finding::Unsigned if self.is_unasked(log, event)? => Err(UNSIGNED),
                Finding::Unsigned => self.unsigned(log, event)?.map(|lacks_signature| (None, lacks_signature)),
            };
            match checked {
                Ok((end, lacks_signature)) => examined.add(event, end, lacks_signature),
                Err(problem) => {
                    examined.refusal = Some(self.refuse(log, event.dot, problem, Some((event.chain, part))))
                }
            }
        }
        Ok(())
    }

    /// Returns true if a peer with accept = own brings an event of this site, and no person has named a peer for that.
    fn is_unasked<L: SignedLog>(&mut self, log: &L, event: &Event) -> Result<bool, L::Error> {
        if self.accept != Accept::Own || event.dot.site != log.site() {
            return Ok(false);
        }
        if self.is_named.is_none() {
            self.is_named = Some(!lost::wanted(log)?.is_empty());
        }
        Ok(self.is_named == Some(false))
    }

    /// Decides about an event without a proof. If it is taken, returns whether its signature is still wanted.
    fn unsigned<L: SignedLog>(&mut self, log: &L, event: &Event) -> Result<Result<bool, Problem>, L::Error> {
        let (site, is_own) = (event.dot.site, event.dot.site == log.site());
        let Some(author) = self.authors.get_mut(&site) else { return Ok(Err(UNSIGNED)) };
        let rule = match self.rules.entry(site) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let wanted = if is_own { lost::wanted(log)? } else { Clock::new() };
                new.insert(if author.signs(log)? && are_required(log)? { Rule::History(wanted) } else { Rule::All })
            }
        };
        let history = author.history(log)?;
        let is_history = history.covers(&event.dot);
        Ok(match rule {
            _ if history.heads.get(&event.dot).is_some_and(|chain| *chain != event.chain) => Err(OTHER_HISTORY),
            Rule::All => Ok(!is_history && !is_own),
            Rule::History(wanted) if is_history || wanted.covers(&event.dot) => Ok(false),
            Rule::History(_) => Err(UNSIGNED),
        })
    }

    /// Ends the examination of a transaction.
    fn end<L: SignedLog>(&mut self, log: &L, examined: &mut Examined) {
        if let Some(cut) = examined.lanes.iter().find(|lane| lane.goes_on).filter(|_| examined.refusal.is_none()) {
            examined.refusal = Some(self.refuse(log, cut.events.first, INCOMPLETE, None));
        }
        for NewEvents { events, epochs, .. } in examined.lanes.iter().filter(|_| examined.refusal.is_none()) {
            let (site, run) = (events.first.site, events.first.lane.run());
            self.used.extend(epochs.1.iter().chain([&epochs.0]).map(|&number| Epoch { site, run, number }));
        }
    }

    fn refuse<L: SignedLog>(
        &mut self,
        log: &L,
        dot: Dot,
        problem: Problem,
        refused: Option<(Chain, &Transaction)>,
    ) -> Refusal {
        if self.reported.insert((dot.site, problem.is_gap())) {
            if let Some((chain, part)) = refused.filter(|_| !problem.is_gap()) {
                self.writes.evidence.push(evidence(dot, chain, &problem, Some(part.clone())));
            } else if let Some(author) = self.authors.get_mut(&dot.site) {
                author.refused_unsigned(&self.peer, dot, log.now_ms());
            }
        }
        Refusal { dot, problem }
    }
}

impl Examined {
    /// Adds a new event, with its end if it is signed.
    fn add(&mut self, event: &Event, end: Option<u64>, lacks_signature: bool) {
        let (dot, goes_on) = (event.dot, end == Some(0));
        // Only a lane's last event tells the end. In history from before signatures, that one may have no proof.
        let ends = end.and_then(|end| Some(event.hlc.to_bits().saturating_add(end.checked_sub(1)?)));
        self.signed_ends = self.signed_ends.max(ends.map(|bits| Hlc::from_bits(bits).unwrap_or(Hlc::MAX)));
        let at = self.lanes.partition_point(|lane| lane_of(&lane.events.first) < lane_of(&dot));
        let Some(lane) = self.lanes.get_mut(at).filter(|lane| lane_of(&lane.events.first) == lane_of(&dot)) else {
            let (events, epochs) = (Gap { first: dot, last: dot.seq }, (event.epoch, Vec::new()));
            return self.lanes.insert(at, NewEvents { events, epochs, goes_on, lacks_signature });
        };
        if lane.epochs.0 != event.epoch {
            lane.epochs.1.push(std::mem::replace(&mut lane.epochs.0, event.epoch));
        }
        if dot.seq > lane.events.last {
            (lane.events.last, lane.goes_on) = (dot.seq, goes_on);
        }
        lane.lacks_signature |= lacks_signature;
    }
}

fn evidence(dot: Dot, chain: Chain, problem: &Problem, transaction: Option<Transaction>) -> Evidence {
    Evidence { dot, chain, problem: problem.clone(), reason: problem.to_string(), transaction }
}
