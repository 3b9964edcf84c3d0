//! Bundles in flight to a courier peer: the events that they cover, and whether the peer can import them.
//!
//! Invariants: a bundle counts only if its dependencies are held by the peer or covered by other bundles that count. A
//! bundle that depends on a lost one would wait, and others for it. A bundle with a stream that the peer no longer
//! accepts, of a version that it cannot read, or for an earlier key, would be refused as a whole. Such bundles are
//! useless, and their events are sent again.
//!
//! A useless bundle is removed only if the peer or this site holds all its events. After a site was restored or
//! replaced, the medium may have the only copy of what it lost. So a sealed parcel that this site cannot open stays.

use crate::peers::courier_store::CourierStore;
use crate::peers::courier_sync::CourierSyncError;
use gundb_core::bundle::{Bundle, From, Part, WireLimits, decode_bundle};
use gundb_core::{Clock, Dot, Run, SiteId, TransactionId};
use gundb_replication::courier::envelope::Sent;
use gundb_transport::courier::{Parcel, Sink};
use std::collections::{BTreeMap, HashMap};

/// The bundles in flight, by parcel; None for a parcel that is sealed for other keys.
#[derive(Debug, Default)]
pub(super) struct InFlight(HashMap<Parcel, Option<InFlightBundle>>);

#[derive(Debug, Clone)]
struct InFlightBundle {
    bundle: (SiteId, Run, u64),
    part: Option<(TransactionId, Part)>,
    /// Clock of the events on which the bundle depends.
    from: Clock,
    content: Clock,
    has_shortened: bool,
    /// True if it has other keys than the present ones.
    is_outdated: bool,
}

/// A bundle, or all parts of a large transaction.
type Group = Vec<(Parcel, InFlightBundle)>;

impl InFlight {
    /// Reads the new parcels, except the one named `but`. Returns those that cannot be read: partial copies or foreign
    /// files.
    pub(super) fn look(
        &mut self,
        store: &dyn CourierStore,
        sink: &mut dyn Sink,
        but: &str,
        limits: &WireLimits,
    ) -> Result<Vec<Parcel>, CourierSyncError> {
        let mut parcels = sink.parcels()?;
        parcels.retain(|parcel| parcel.name != but);
        self.0.retain(|parcel, _| parcels.binary_search(parcel).is_ok());
        let mut useless = Vec::new();
        for parcel in parcels.into_iter().filter(|parcel| !self.0.contains_key(parcel)).collect::<Vec<_>>() {
            let read =
                |bytes: Vec<u8>, is_outdated| InFlightBundle::of(decode_bundle(&bytes, limits).ok()?, is_outdated);
            let entry = match sink.read(&parcel)?.map(|bytes| store.reopen(&bytes)).transpose()? {
                Some(Sent::Current(bytes)) => read(bytes, false).map(Some),
                Some(Sent::Outdated(bytes)) => read(bytes, true).map(Some),
                Some(Sent::Foreign) => Some(None),
                Some(Sent::Damaged) | None => None,
            };
            match entry {
                Some(entry) => drop(self.0.insert(parcel, entry)),
                None => useless.push(parcel),
            }
        }
        Ok(useless)
    }

    /// Adds the events of the bundles that count to `presumed`, the clock that the peer will have. `ships` selects the
    /// lanes that are sent to this peer; only their dependencies matter.
    ///
    /// Returns the parcels that can be removed, and the number of the others. A parcel can be removed if the peer
    /// `holds` its events, or if it is useless and `own`, this site's clock, covers what the peer lacks.
    pub(super) fn count(
        &mut self,
        presumed: &mut Clock,
        holds: &Clock,
        own: &Clock,
        ships: impl Fn(&Dot) -> bool,
        reads_shortened: bool,
    ) -> (Vec<Parcel>, u64) {
        let (mut done, mut unconfirmed) = (Vec::new(), 0);
        let is_taken = |group: &Group| {
            let mut covers = group.iter().flat_map(|(_, entry)| entry.content.iter());
            covers.all(|dot| holds.covers(&dot) || ships(&dot))
                && !group.iter().any(|(_, entry)| entry.is_outdated)
                && (reads_shortened || !group.iter().any(|(_, entry)| entry.has_shortened))
        };
        let (mut groups, mut useless): (Vec<Group>, Vec<Group>) = self.groups().into_iter().partition(is_taken);
        loop {
            let (follow, rest): (Vec<Group>, Vec<Group>) = groups.into_iter().partition(|group| {
                let mut needs = group.iter().flat_map(|(_, entry)| entry.from.iter());
                is_whole(group) && needs.all(|dot| presumed.covers(&dot) || !ships(&dot))
            });
            groups = rest;
            if follow.is_empty() {
                break;
            }
            for group in follow {
                if group.iter().all(|(_, entry)| entry.content <= *holds) {
                    done.extend(group.into_iter().map(|(parcel, _)| parcel));
                } else {
                    unconfirmed += group.len() as u64;
                    group.iter().for_each(|(_, entry)| *presumed = presumed.join(&entry.content));
                }
            }
        }
        useless.extend(groups);
        let held = holds.join(own);
        for group in useless {
            if group.iter().all(|(_, entry)| entry.content <= held) {
                done.extend(group.into_iter().map(|(parcel, _)| parcel));
            } else {
                unconfirmed += group.len() as u64;
            }
        }
        for parcel in &done {
            self.0.remove(parcel);
        }
        (done, unconfirmed)
    }

    /// Returns the bundles in the order in which they were written, with the parts of each transaction together.
    fn groups(&self) -> Vec<Group> {
        let mut groups: BTreeMap<(SiteId, Run, u64), Group> = BTreeMap::new();
        let mut first_of: BTreeMap<(SiteId, Run, TransactionId), u64> = BTreeMap::new();
        let mut all: Vec<(&Parcel, &InFlightBundle)> =
            self.0.iter().filter_map(|(parcel, entry)| Some((parcel, entry.as_ref()?))).collect();
        all.sort_by_key(|(parcel, entry)| (entry.bundle, (*parcel).clone()));
        for (parcel, entry) in all {
            let (site, run, number) = entry.bundle;
            let key = match entry.part {
                // Parts that follow another first part belong to another attempt.
                Some((transaction, part)) if part.index == 0 => {
                    first_of.insert((site, run, transaction), number);
                    number
                }
                Some((transaction, _)) => *first_of.get(&(site, run, transaction)).unwrap_or(&number),
                None => number,
            };
            groups.entry((site, run, key)).or_default().push((parcel.clone(), entry.clone()));
        }
        groups.into_values().collect()
    }
}

impl InFlightBundle {
    fn of(bundle: Bundle, is_outdated: bool) -> Option<InFlightBundle> {
        let (content, has_shortened) = (content(&bundle), bundle.has_shortened());
        let From::Clock(from) = bundle.from else { return None };
        let transaction = bundle.transactions.first().map(|transaction| transaction.id);
        Some(InFlightBundle {
            bundle: (bundle.site, bundle.run, bundle.number),
            part: transaction.zip(bundle.part),
            from,
            content,
            has_shortened,
            is_outdated,
        })
    }
}

/// Returns the clock of a bundle's events.
pub(super) fn content(bundle: &Bundle) -> Clock {
    bundle.transactions.iter().flat_map(|transaction| &transaction.events).map(|event| event.dot).collect()
}

/// Returns true if no part is missing.
fn is_whole(group: &Group) -> bool {
    let mut parts: Vec<Part> = group.iter().filter_map(|(_, entry)| entry.part).map(|(_, part)| part).collect();
    parts.sort_by_key(|part| part.index);
    parts.dedup();
    let in_order = parts.iter().enumerate().all(|(at, part)| at as u64 == part.index);
    parts.is_empty() || in_order && parts.last().is_some_and(|part| part.is_last)
}
