//! Import of bundles that were carried here. Some are lost, doubled or late, and they arrive in any order.
//!
//! Invariant: a bundle is applied once this site holds every event that it requires, and buffered until then. The parts
//! of a large transaction are buffered until the last has arrived. Importing a bundle twice does no harm.

use std::collections::{BTreeMap, BTreeSet};

use crate::courier::bundles::{delivery, forbids, lacks, whole};
use crate::session::receiver::Delivery;
use crate::signatures::Signatures;
use crate::{Origin, SessionError, Store};
use gundb_core::apply::Verdict;
use gundb_core::bundle::{Bundle, From, Part, SignedBundle, WireError, WireLimits, decode_signed_bundle};
use gundb_core::sync::message::Accept;
use gundb_core::{Clock, Event, Run, SiteId, StreamId};

/// Identity of a buffered bundle, or of the parts into which one export has split a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BundleId {
    /// Site that made the bundle.
    pub site: SiteId,
    /// Run of that site.
    pub run: Run,
    /// Number of the bundle. All parts of a transaction have the same.
    pub number: u64,
    /// Sites whose events the importer may bring. A bundle from another importer is another bundle.
    pub accept: Accept,
}

impl BundleId {
    /// Returns the identity of a bundle that somebody imports who may bring these events.
    pub fn new(bundle: &Bundle, accept: Accept) -> BundleId {
        BundleId { site: bundle.site, run: bundle.run, number: bundle.number, accept }
    }
}

/// Buffered bundle, or buffered parts of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Buffered {
    /// Its identity.
    pub id: BundleId,
    /// First part that is here; None for a whole bundle.
    pub first_part: Option<u64>,
    /// True if no part is missing.
    pub is_complete: bool,
}

impl Buffered {
    /// Groups buffered bundles by identity.
    pub fn group(bundles: impl IntoIterator<Item = (BundleId, Option<Part>)>) -> Vec<Buffered> {
        let mut groups = BTreeMap::<BundleId, Vec<Part>>::new();
        for (id, part) in bundles {
            groups.entry(id).or_default().extend(part);
        }
        let group = |(id, parts): (BundleId, Vec<Part>)| {
            let first_part = parts.iter().map(|part| part.index).min();
            let last = parts.iter().find(|part| part.is_last).map(|part| part.index + 1);
            Buffered { id, first_part, is_complete: parts.is_empty() || last == Some(parts.len() as u64) }
        };
        groups.into_iter().map(group).collect()
    }
}

/// Store that buffers bundles which arrive before the events that they require.
pub trait BundleBuffer: Store {
    /// Returns the events that have arrived and wait to be applied.
    fn waiting(&self) -> Result<Clock, Self::Error>;

    /// Returns the streams that this site has dropped. No bundle waits for their events.
    fn dropped_streams(&self) -> Result<BTreeSet<StreamId>, Self::Error> {
        Ok(BTreeSet::new())
    }

    /// Buffers a bundle. One with the same identity and part is the same bundle.
    fn buffer(&self, id: &BundleId, part: Option<Part>, bundle: &[u8]) -> Result<(), Self::Error>;

    /// Returns what is buffered.
    fn buffered(&self) -> Result<Vec<Buffered>, Self::Error>;

    /// Returns a buffered bundle, or a part of a transaction.
    fn buffered_bundle(&self, id: &BundleId, part: Option<u64>) -> Result<Option<Vec<u8>>, Self::Error>;

    /// Removes a buffered bundle, or all parts of a transaction.
    fn forget_buffered(&self, id: &BundleId) -> Result<(), Self::Error>;

    /// Applies a bundle whose requirements are met. Returns what became of its transactions.
    fn apply_bundle(&self, origin: &Origin, delivery: Delivery) -> Result<Vec<Verdict>, Self::Error> {
        self.apply(origin, delivery)
    }

    /// Applies a transaction whose parts are all buffered. Returns its number of events, and what became of it.
    fn apply_parts(
        &self,
        origin: &Origin,
        id: &BundleId,
        limits: &WireLimits,
    ) -> Result<Option<(u64, Verdict)>, Self::Error> {
        apply_joined_parts(self, origin, id, limits)
    }
}

/// Does [`BundleBuffer::apply_parts`] by joining all parts in memory.
pub fn apply_joined_parts<S: BundleBuffer + ?Sized>(
    store: &S,
    origin: &Origin,
    id: &BundleId,
    limits: &WireLimits,
) -> Result<Option<(u64, Verdict)>, S::Error> {
    let (mut parts, mut signatures) = (Vec::new(), Signatures::default());
    while let Some(bytes) = store.buffered_bundle(id, Some(parts.len() as u64))? {
        let Ok(part) = decode_signed_bundle(&bytes, limits) else { return Ok(None) };
        signatures.append(Signatures::decode(&part.signatures));
        parts.push(part.bundle);
    }
    let Some(bundle) = whole(parts) else { return Ok(None) };
    let events = bundle.event_count();
    let Some(delivery) = delivery(bundle) else { return Ok(None) };
    Ok(store.apply_bundle(origin, Delivery { signatures, ..delivery })?.pop().map(|verdict| (events, verdict)))
}

/// Results of an import, in events.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Counts {
    /// Events that are new to this site.
    pub new: u64,
    /// Events that this site held before.
    pub known: u64,
    /// Events that wait for others, or for their time.
    pub pending: u64,
    /// Reasons why transactions were refused.
    pub refused: Vec<String>,
}

impl Counts {
    fn add(&mut self, events: u64, verdict: &Verdict) {
        match verdict {
            Verdict::Take(fresh) => {
                self.new += fresh.count;
                self.known += events.saturating_sub(fresh.count);
            }
            Verdict::Held => self.known += events,
            Verdict::Wait(_) => self.pending += events,
            Verdict::Refuse(refusal) => self.refused.push(format!("{}: {}", refusal.dot, refusal.problem)),
        }
    }
}

/// Imports a bundle, and buffered bundles that waited for it. A bundle that arrives too early is buffered.
///
/// Buffered bundles are tried again only after a bundle that was applied, and after a part. So however many arrive in
/// any order, each is read a few times, not once for each other. [`open_buffered`] tries them after events have arrived
/// in another way.
pub fn import_bundle<S: BundleBuffer + ?Sized>(
    store: &S,
    origin: &Origin,
    bytes: &[u8],
    limits: &WireLimits,
) -> Result<Counts, SessionError<S::Error>> {
    let bundle = decode_signed_bundle(bytes, limits)?;
    if !matches!(bundle.from, From::Clock(_)) {
        let why = "belongs to a session between two sites, so it cannot be imported";
        return Err(WireError::Malformed { field: "from", entry: None, why }.into());
    }
    import(store, origin, bundle, bytes, limits).map_err(SessionError::Store)
}

fn import<S: BundleBuffer + ?Sized>(
    store: &S,
    origin: &Origin,
    mut bundle: SignedBundle,
    bytes: &[u8],
    limits: &WireLimits,
) -> Result<Counts, S::Error> {
    let (mut counts, events) = (Counts::default(), bundle.event_count());
    let holds = store.clock()?;
    if is_held(&bundle, &holds) {
        counts.known = events;
        // The store may hold some of them shortened without an order, or without signatures, and fills those in.
        if forbids(&bundle, origin.accept).is_none() {
            bundle.transactions.iter_mut().for_each(|part| part.events.sort_by(Event::cmp_total));
            let (signatures, transactions) = (Signatures::decode(&bundle.signatures), bundle.bundle.transactions);
            store.apply_bundle(origin, Delivery { transactions, signatures, ..Delivery::default() })?;
        }
    } else if let Some(why) = forbids(&bundle, origin.accept) {
        counts.refused.push(why);
    } else if bundle.part.is_none() && is_covered(store, &bundle, &holds, origin.accept)? {
        apply(store, origin, bundle, &mut counts)?;
        open_buffered(store, limits, &mut counts)?;
    } else {
        let id = BundleId::new(&bundle, origin.accept);
        store.buffer(&id, bundle.part, bytes)?;
        // Other bundles may have waited for a part, but not for a bundle that itself waits.
        let is_applied = bundle.part.is_some() && open_buffered(store, limits, &mut counts)?.contains(&id);
        if !is_applied {
            counts.pending += events;
        }
    }
    Ok(counts)
}

/// Applies the buffered bundles whose requirements are met by now, and removes those whose events are held. Returns the
/// identities of those that it applied.
pub fn open_buffered<S: BundleBuffer + ?Sized>(
    store: &S,
    limits: &WireLimits,
    counts: &mut Counts,
) -> Result<BTreeSet<BundleId>, S::Error> {
    let mut applied = BTreeSet::new();
    loop {
        let before = applied.len();
        let mut holds = None;
        for Buffered { id, first_part, is_complete } in store.buffered()? {
            let bytes = store.buffered_bundle(&id, first_part)?;
            // The bundle was read before it was buffered. If that fails now, nobody can use it any more.
            let Some(bundle) = bytes.and_then(|bytes| decode_signed_bundle(&bytes, limits).ok()) else {
                store.forget_buffered(&id)?;
                continue;
            };
            let clock = match &holds {
                Some(clock) => clock,
                None => holds.insert(store.clock()?),
            };
            // If the events have arrived in another way, missing parts and requirements may never come.
            if is_held(&bundle, clock) {
                store.forget_buffered(&id)?;
                continue;
            }
            if !is_complete || !is_covered(store, &bundle, clock, id.accept)? {
                continue;
            }
            // The importer at the time decides whose events the bundle may bring, not the current one. Its name was not
            // kept, and evidence must not blame another.
            let origin = Origin { accept: id.accept, peer: String::new() };
            if first_part.is_none() {
                apply(store, &origin, bundle, counts)?;
            } else if let Some((events, verdict)) = store.apply_parts(&origin, &id, limits)? {
                counts.add(events, &verdict);
            }
            store.forget_buffered(&id)?;
            applied.insert(id);
            holds = None;
        }
        if applied.len() == before {
            return Ok(applied);
        }
    }
}

fn apply<S: BundleBuffer + ?Sized>(
    store: &S,
    origin: &Origin,
    bundle: SignedBundle,
    counts: &mut Counts,
) -> Result<(), S::Error> {
    let events: Vec<u64> = bundle.transactions.iter().map(|transaction| transaction.events.len() as u64).collect();
    let Some(delivery) = delivery(bundle) else { return Ok(()) };
    for (events, verdict) in events.into_iter().zip(store.apply_bundle(origin, delivery)?) {
        counts.add(events, &verdict);
    }
    Ok(())
}

/// Returns whether a store that holds `holds` has received all events that a bundle requires.
fn is_covered<S: BundleBuffer + ?Sized>(
    store: &S,
    bundle: &Bundle,
    holds: &Clock,
    accept: Accept,
) -> Result<bool, S::Error> {
    let Some(lacks) = lacks(bundle, holds, accept) else { return Ok(false) };
    if lacks.is_empty() {
        return Ok(true);
    }
    let (waiting, dropped) = (store.waiting()?, store.dropped_streams()?);
    Ok(lacks.iter().all(|dot| waiting.covers(&dot) || dropped.contains(&dot.stream)))
}

fn is_held(bundle: &Bundle, holds: &Clock) -> bool {
    let mut events = bundle.transactions.iter().flat_map(|transaction| &transaction.events);
    events.all(|event| holds.covers(&event.dot))
}
