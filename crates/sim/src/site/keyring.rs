//! A site as the [`Keyring`] of `gundb-trust`, and as the engine's [`SignedLog`].

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use gundb_core::retention::Window;
use gundb_core::stream_name::system_stream;
use gundb_core::sync::filter::Filter;
use gundb_core::{Clock, Dot, Epoch, EpochRecord, Event, Hlc, LaneKey, Run, Seq, SiteId, StreamId};
use gundb_replication::signatures::{Mark, SignedLog};
use gundb_replication::{BundleBuffer, Snapshot, Store};
use gundb_trust::{DEFINITIONS_KEY, Denial, Fingerprint, Invitation, Keyring};
use uuid::Uuid;

use super::{Release, Site, name_of};
use crate::Failure;

impl From<Denial> for Failure {
    fn from(denial: Denial) -> Failure {
        Failure::new("a valid use of keys is allowed", denial.message)
    }
}

impl Keyring for Site {
    type Error = Failure;

    fn site(&self) -> SiteId {
        self.id
    }

    fn now_ms(&self) -> u64 {
        self.now_ms + self.ahead_ms
    }

    fn random(&self) -> Result<[u8; 32], Failure> {
        Ok(std::array::from_fn(|_| self.state.borrow_mut().random.bits() as u8))
    }

    fn secrets(&self) -> Result<Option<String>, Failure> {
        Ok(self.state.borrow().secrets.clone())
    }

    fn note(&self, name: &str) -> Result<Option<String>, Failure> {
        Ok(self.state.borrow().notes.get(name).cloned())
    }

    fn notes(&self, prefix: &str) -> Result<Vec<String>, Failure> {
        let notes = &self.state.borrow().notes;
        Ok(notes.iter().filter(|(name, _)| name.starts_with(prefix)).map(|(_, note)| note.clone()).collect())
    }

    fn invitation(&self, fingerprint: Fingerprint) -> Result<Option<Invitation>, Failure> {
        Ok(self.state.borrow().invitations.values().find(|one| one.key.fingerprint() == fingerprint).cloned())
    }

    fn invitation_for(&self, name: &str) -> Result<Option<Invitation>, Failure> {
        Ok(self.state.borrow().invitations.get(name).cloned())
    }

    fn name_of(&self, site: SiteId) -> Result<Option<String>, Failure> {
        Ok(Some(name_of(site)))
    }

    fn sites_named(&self, name: &str) -> Result<Vec<SiteId>, Failure> {
        Ok(self.held()?.origins().map(|(site, _)| site).filter(|site| name_of(*site) == name).collect())
    }

    fn clock(&self) -> Result<Clock, Failure> {
        Ok(self.store.clock().expect("memory"))
    }

    fn waiting_clock(&self) -> Result<Clock, Failure> {
        Ok(self.store.waiting().expect("memory"))
    }

    fn pull_of(&self, _: &str, is_peer: bool) -> Result<Option<Filter>, Failure> {
        Ok(is_peer.then(Filter::all))
    }

    fn retired(&self) -> Result<BTreeSet<SiteId>, Failure> {
        gundb_core::members::retired(self, |site| gundb_core::retention::RetainedLog::is_definer(self, site))
    }

    fn is_updated(&self) -> Result<bool, Failure> {
        Ok(self.release != Release::New)
    }

    fn definitions(&self) -> Result<Vec<Event>, Failure> {
        Ok(self.select(system_stream(), |event| event.key.as_deref() == Some(DEFINITIONS_KEY)))
    }

    fn event(&self, dot: &Dot) -> Result<Option<Event>, Failure> {
        Ok(self.store.contents().events.get(dot).cloned())
    }

    fn events_of_id(&self, stream: StreamId, id: Uuid) -> Result<Vec<Event>, Failure> {
        let contents = self.store.contents();
        Ok(contents.events.values().filter(|event| (event.dot.stream, event.id) == (stream, id)).cloned().collect())
    }
}

impl SignedLog for Site {
    fn marks(&self, lane: &LaneKey, seqs: RangeInclusive<Seq>) -> Result<Vec<Mark>, Failure> {
        let events = self.store.contents().events(lane, *seqs.start(), *seqs.end(), u64::MAX).expect("memory");
        Ok(events.iter().map(Mark::of).collect())
    }

    fn spans(&self, site: SiteId, run: Run, transactions: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>, Failure> {
        Ok(self.store.contents().spans(site, run, transactions).expect("memory"))
    }

    fn epochs(&self, epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>, Failure> {
        Ok(self.store.contents().epochs(epochs).expect("memory"))
    }

    fn proofs(&self, lane: &LaneKey, block: u64) -> Result<Option<Vec<u8>>, Failure> {
        Ok(self.state.borrow().blocks.get(&(*lane, block)).cloned())
    }

    fn own_windows(&self) -> Result<Vec<Window>, Failure> {
        Ok(self.stated_windows())
    }

    fn definers(&self) -> Result<BTreeSet<SiteId>, Failure> {
        Ok(self.state.borrow().definers.clone())
    }
}
