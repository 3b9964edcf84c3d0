//! A site as the engine's [`Store`]. Without peering its sessions are in clear, so that a relay can alter them.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::apply::{Problem, Refusal, Verdict};
use gundb_core::bundle::Part;
use gundb_core::forget::{Content, for_sending, is_order};
use gundb_core::hole::Hole;
use gundb_core::log::Log;
use gundb_core::retention::{Cuts, Window, is_tracked};
use gundb_core::sync::message::Accept;
use gundb_core::sync::transfer::{self, Transfers};
use gundb_core::{Clock, Dot, Epoch, EpochRecord, Event, Hlc, LaneKey, Run, Seq, SiteId, StreamId, Transaction};
use gundb_replication::replication_set::{Page, Query};
use gundb_replication::reports::Reporter;
use gundb_replication::session::receiver::{Delivery, Stage};
use gundb_replication::signatures::{Signatures, Signer, Verifier};
use gundb_replication::{Buffered, BundleBuffer, BundleId, Identity, Origin, Snapshot, Store, StoreError};
use gundb_trust::signatures::{Announcement, SigningKey, signing_key};
use gundb_trust::{Admitted, Denial, Keyring, OwnKeys, PeerIdentity, Recovery};

use super::{Release, Site, name_of};
use crate::forget::STREAM;
use crate::signatures::Mutation;
use crate::{Failure, fleet};

impl Site {
    /// Applies a delivery together with the parts that it completes.
    pub(crate) fn take(&self, origin: &Origin, mut delivery: Delivery) -> Result<Vec<Verdict>, StoreError> {
        let as_delivery = |stage: Stage| {
            let transactions = vec![Transaction::new(stage.transaction, stage.events)];
            let signatures = Signatures::decode(&stage.signatures);
            Delivery { transactions, epochs: stage.epochs, signatures, ..Delivery::default() }
        };
        let mut parts = Vec::from_iter(self.store.complete(origin, &delivery)?.into_iter().map(as_delivery));
        if delivery.completes.take().is_some() {
            let last = delivery.clone();
            for mut part in parts.clone() {
                delivery.transactions[0].events.append(&mut part.transactions[0].events);
                delivery.epochs.extend(part.epochs);
                delivery.signatures.append(part.signatures);
            }
            delivery.transactions[0].events.sort_by(Event::cmp_total);
            parts.push(last);
        }
        match self.release {
            Release::Old => self.store.apply(origin, delivery),
            _ => self.verify(origin, delivery, parts).map_err(broken),
        }
    }

    /// Verifies and applies a delivery, whose transaction may have come in these parts.
    fn verify(&self, origin: &Origin, told: Delivery, parts: Vec<Delivery>) -> Result<Vec<Verdict>, Failure> {
        if self.mutation == Some(Mutation::KeysNotPinned) && !told.signatures.declarations.is_empty() {
            self.state.borrow_mut().notes.retain(|name, _| !name.starts_with("author/"));
        }
        let (mut verifier, mut delivery) = (Verifier::new(self, origin)?, told.clone());
        if self.keeps_parts && !parts.is_empty() {
            for mut part in parts {
                self.make(verifier.check_part(self, &mut part)?);
            }
            if !verifier.end_parts(self, &told.transactions[0].events[0]) {
                delivery = Delivery::default();
            }
        } else {
            self.make(verifier.check(self, &mut delivery)?);
        }
        match self.mutation {
            Some(Mutation::EpochsBelieved) => delivery.epochs.clone_from(&told.epochs),
            Some(Mutation::EndsBelieved) if delivery.transactions.len() == told.transactions.len() => {
                delivery.transactions.clone_from(&told.transactions);
            }
            _ => {}
        }
        self.state.borrow_mut().members = None;
        self.state.borrow_mut().definers.extend(delivery.signatures.definers(&delivery.transactions));
        let (verdicts, writes) = verifier.finish(self, self.store.apply(origin, delivery).expect("memory"))?;
        self.make(writes);
        self.state.borrow_mut().alarms.extend(verdicts.iter().filter_map(|verdict| match verdict {
            Verdict::Refuse(one) if !matches!(one.problem, Problem::Gap { .. } | Problem::Cause) => Some(one.clone()),
            _ => None,
        }));
        let is_ignored = |verdict: &Verdict| match (verdict, self.mutation) {
            (Verdict::Refuse(Refusal { problem: Problem::Forged(_), .. }), Some(Mutation::MismatchIgnored)) => true,
            (Verdict::Refuse(Refusal { problem: Problem::Unproven(why), .. }), Some(Mutation::CutIgnored)) => {
                why.contains("missing")
            }
            _ => false,
        };
        Ok(if verdicts.iter().any(is_ignored) { self.store.apply(origin, told).expect("memory") } else { verdicts })
    }
}

pub(super) fn broken(failure: Failure) -> StoreError {
    StoreError::Broken(failure.detail.into())
}

impl Store for Site {
    type Error = StoreError;

    fn identity(&self) -> Result<Identity, StoreError> {
        self.store.identity()
    }

    fn clock(&self) -> Result<Clock, StoreError> {
        self.store.clock()
    }

    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>, StoreError> {
        self.store.known_streams()
    }

    fn read(&self, query: &Query) -> Result<Page, StoreError> {
        gundb_replication::read(self, &self.retention.planted_in(query))
    }

    fn apply(&self, origin: &Origin, delivery: Delivery) -> Result<Vec<Verdict>, StoreError> {
        if self.forgetting.is_on { self.apply_with_orders(origin, delivery) } else { self.take(origin, delivery) }
    }

    fn stage(&self, origin: &Origin, stage: Stage) -> Result<(), StoreError> {
        self.store.stage(origin, stage)
    }

    fn transfers(&self, peer: &str) -> Result<Option<Transfers>, StoreError> {
        Ok(self.store.transfers(peer)?.filter(|_| !matches!(self.release, Release::Old)))
    }

    fn note_transfer(&self, peer: &str, change: transfer::Change) -> Result<(), StoreError> {
        self.store.note_transfer(peer, change)
    }

    fn next_bundle_number(&self) -> Result<u64, StoreError> {
        self.store.next_bundle_number()
    }

    fn own_keys(&self) -> Result<Option<OwnKeys>, StoreError> {
        self.peering.as_ref().map(|_| self.decide(gundb_trust::own_keys)).transpose().map_err(broken)
    }

    fn admit(&self, visitor: &PeerIdentity) -> Result<Result<Admitted, Denial>, StoreError> {
        if self.peering.is_none() {
            return Ok(Ok(Admitted::default()));
        }
        match self.decide(|keys| gundb_trust::admit(keys, visitor)).map_err(broken)? {
            Err(_) if self.has_fault(fleet::Mutation::RevokedSiteAdmitted) => {
                let terms = gundb_trust::usual_terms(self, &name_of(visitor.site), true).map_err(broken)?.0;
                Ok(Ok(Admitted { terms: Some(terms), ..Admitted::default() }))
            }
            admitted => Ok(admitted),
        }
    }

    fn recovery(&self, peer: &str, accept: Accept) -> Result<Recovery, StoreError> {
        gundb_trust::lost::recovery(self, peer, accept == Accept::Any).map_err(broken)
    }

    fn trust_generation(&self) -> Result<u64, StoreError> {
        Ok(Keyring::definitions(self).map_err(broken)?.len() as u64 + self.state.borrow().session_reviews)
    }

    fn reporter(&self) -> Option<&dyn Reporter<StoreError>> {
        self.peering.as_ref().map(|_| self as _)
    }

    fn announcement(&self) -> Result<Option<Announcement>, StoreError> {
        (self.release != Release::Old).then(|| Announcement::of(self)).transpose().map_err(broken)
    }

    fn windows(&self) -> Result<Vec<Window>, StoreError> {
        Ok(self.stated_windows())
    }

    fn signing_key(&self) -> Result<Option<SigningKey>, StoreError> {
        if self.release == Release::Old { Ok(None) } else { self.decide(signing_key).map_err(broken) }
    }

    fn sign(&self, signer: &mut Signer, page: &Page) -> Result<(), StoreError> {
        if self.release == Release::Old { Ok(()) } else { signer.sign(self, page).map_err(broken) }
    }
}

impl BundleBuffer for Site {
    fn waiting(&self) -> Result<Clock, StoreError> {
        self.store.waiting()
    }

    fn buffer(&self, id: &BundleId, part: Option<Part>, bundle: &[u8]) -> Result<(), StoreError> {
        self.store.buffer(id, part, bundle)
    }

    fn buffered(&self) -> Result<Vec<Buffered>, StoreError> {
        self.store.buffered()
    }

    fn buffered_bundle(&self, id: &BundleId, part: Option<u64>) -> Result<Option<Vec<u8>>, StoreError> {
        self.store.buffered_bundle(id, part)
    }

    fn forget_buffered(&self, id: &BundleId) -> Result<(), StoreError> {
        self.store.forget_buffered(id)
    }
}

impl Snapshot for Site {
    type Error = StoreError;

    fn heads(&self) -> Result<Vec<(LaneKey, Seq)>, StoreError> {
        self.store.contents().heads()
    }

    fn stream_name(&self, stream: StreamId) -> Result<Option<String>, StoreError> {
        self.store.contents().stream_name(stream)
    }

    fn events(&self, lane: &LaneKey, from: Seq, to: Seq, bytes_max: u64) -> Result<Vec<Event>, StoreError> {
        let mut events = self.store.contents().events(lane, from, to, bytes_max)?;
        for_sending(&mut events, |dots| Ok::<_, StoreError>(Log::originals(self, dots).unwrap_or_default()))?;
        if self.forgetting.shortens_without_order && lane.stream == *STREAM {
            for event in events.iter_mut().filter(|event| !is_order(event) && event.id.as_u128().is_multiple_of(4)) {
                *event = Content::default().in_place_of(event);
            }
        }
        Ok(events)
    }

    fn spans(&self, site: SiteId, run: Run, transactions: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>, StoreError> {
        self.store.contents().spans(site, run, transactions)
    }

    fn holes(&self, lane: &LaneKey) -> Result<Vec<Hole>, StoreError> {
        self.store.contents().holes(lane)
    }

    fn orders(&self, stream: &str) -> Result<Option<BTreeSet<Dot>>, StoreError> {
        self.store.contents().orders(stream)
    }

    fn cuts(&self, stream: &str) -> Result<Option<Cuts>, StoreError> {
        is_tracked(self, stream).map_err(broken)?.then(|| Cuts::read(self, stream).map_err(broken)).transpose()
    }

    fn epochs(&self, epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>, StoreError> {
        self.store.contents().epochs(epochs)
    }
}
