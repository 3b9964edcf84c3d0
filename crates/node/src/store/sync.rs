//! The store's interface for sessions and couriers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::sync::{PoisonError, Weak};

use gundb_core::apply::Verdict;
use gundb_core::bundle::{Part, WireLimits, decode_bundle, decode_hello, encode_hello};
use gundb_core::report::Link;
use gundb_core::retention::Window;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Accept, Hello};
use gundb_core::sync::transfer::{Change, Transfers};
use gundb_core::{Chain, Clock, Dot, Epoch, StreamId};
use gundb_replication::replication_set::{Page, Query};
use gundb_replication::reports::Reporter;
use gundb_replication::session::receiver::{Delivery, Stage};
use gundb_replication::signatures::Signer;
use gundb_replication::{
    Buffered, BundleBuffer, BundleId, ConfiguredLink, Identity, LinkState, Links, Listener, NodeStore, Origin, Store,
    StoreError, apply_joined_parts, read,
};
use gundb_tls::Rustls;
use gundb_trust::signatures::{Announcement, SigningKey, new_hellos, signing_key, stored_signing_key};
use gundb_trust::tls::Provider;
use gundb_trust::{Admitted, Denial, DenialKind, Expected, OwnKeys, PeerIdentity, Recipient, Recovery, lost};

use crate::error::{Error, Kind, Result};
use crate::store::reader::Reader;
use crate::store::tables::letter_bytes;
use crate::store::writer::Shown;
use crate::store::{Edge, apply, frames, links, meta_keys, transfers};

#[deny(clippy::missing_trait_methods)]
impl Store for Edge {
    type Error = StoreError;

    fn identity(&self) -> Result<Identity, StoreError> {
        let mut shown = self.shown();
        if shown.run.is_none() {
            self.writer.call(true, |writing| writing.run())?;
            shown = self.shown();
        }
        let Shown { site, run, definitions, .. } = shown;
        let run = run.ok_or_else(|| Error::damaged("a run was drawn and is gone"))?;
        Ok(Identity { site, run, name: definitions.site_name(site) })
    }

    fn clock(&self) -> Result<Clock, StoreError> {
        Ok((*self.shown().clock).clone())
    }

    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>, StoreError> {
        Ok(self.shown().definitions.known.clone())
    }

    fn stream_name(&self, stream: StreamId) -> Result<Option<String>, StoreError> {
        Ok(self.shown().definitions.known.get(&stream).cloned())
    }

    fn epoch_clock(&self, epoch: &Epoch) -> Result<Option<Clock>, StoreError> {
        Ok(Reader::epoch_clock(&self.snapshot()?, epoch)?)
    }

    fn read(&self, query: &Query) -> Result<Page, StoreError> {
        read(&self.snapshot()?, query)
    }

    fn apply(&self, origin: &Origin, delivery: Delivery) -> Result<Vec<Verdict>, StoreError> {
        let origin = origin.clone();
        let applied = self.writer.call(true, move |writing| apply::apply(writing, &origin, delivery.clone()))?;
        self.session_reviews.fetch_add(applied.reviews_sessions.into(), Ordering::AcqRel);
        Ok(applied.verdicts)
    }

    fn stage(&self, origin: &Origin, stage: Stage) -> Result<(), StoreError> {
        let origin = origin.clone();
        Ok(self.writer.call(true, move |writing| {
            writing.change();
            transfers::stage(writing.tables, &origin, stage.clone())
        })?)
    }

    fn transfers(&self, peer: &str) -> Result<Option<Transfers>, StoreError> {
        Ok(Some(transfers::read(&self.snapshot()?, peer)?))
    }

    fn note_transfer(&self, peer: &str, change: Change) -> Result<(), StoreError> {
        let must_last = match &change {
            Change::Sending(Some(backlog)) | Change::Receiving(Some(backlog)) => backlog.unconfirmed.is_some(),
            _ => true,
        };
        let peer = peer.to_owned();
        let now_ms = self.now_ms();
        // A store that cannot be written must still send its events.
        let _ = self.writer.call(must_last, move |writing| {
            writing.change();
            transfers::change(writing.tables, &peer, change.clone(), now_ms)
        });
        Ok(())
    }

    fn next_bundle_number(&self) -> Result<u64, StoreError> {
        Ok(self.writer.call(true, |writing| writing.next_bundle())?)
    }

    fn own_keys(&self) -> Result<Option<OwnKeys>, StoreError> {
        Ok(self.directory().map(|_| self.decide(|keys| gundb_trust::own_keys(keys))).transpose()?)
    }

    fn tls(&self) -> Option<&dyn Provider> {
        Some(&Rustls)
    }

    fn speaks_tls(&self, peer: &str) -> Result<bool, StoreError> {
        Ok(self.read_keys(|keys| gundb_trust::speaks_tls(keys, peer))?)
    }

    fn admit(&self, visitor: &PeerIdentity) -> Result<Result<Admitted, Denial>, StoreError> {
        if self.directory().is_none() {
            return Ok(Ok(Admitted::default()));
        }
        let needs_hellos = self.changes_old_streams(visitor)?;
        let admitted = self.decide(|keys| {
            let (admitted, mut changes) = gundb_trust::admit(keys, visitor)?;
            if needs_hellos && admitted.is_ok() {
                changes.extend(new_hellos(self.now_ms()));
            }
            Ok((admitted, changes))
        })?;
        if let Err(Denial { kind: DenialKind::OtherKey(site, key), .. }) = admitted {
            self.decide(|keys| gundb_trust::refused_key(keys, site, key))?;
        }
        Ok(admitted)
    }

    fn recipient(&self, peer: &str, expected: Option<Expected>) -> Result<Result<Recipient, Denial>, StoreError> {
        let recipient = self.read_keys(|keys| gundb_trust::recipient(keys, peer, expected))?;
        if let Ok(Recipient::Invited(key)) = &recipient {
            self.note_invited(peer, key)?;
        }
        Ok(recipient)
    }

    fn recovery(&self, peer: &str, accept: Accept) -> Result<Recovery, StoreError> {
        Ok(self.read_keys(|keys| lost::recovery(keys, peer, accept == Accept::Any))?)
    }

    fn trust_generation(&self) -> Result<u64, StoreError> {
        Ok(self.shown().definitions.trust_events + self.session_reviews.load(Ordering::Acquire))
    }

    fn announcement(&self) -> Result<Option<Announcement>, StoreError> {
        Ok(Some(self.read_keys(|keys| Announcement::of(keys))?))
    }

    fn narrowed(&self, push: Filter, peer: &str) -> Result<Filter, StoreError> {
        Ok(self.without_old_streams(push, peer)?)
    }

    fn windows(&self) -> Result<Vec<Window>, StoreError> {
        Ok(if self.shown().definitions.has_retention { Window::all(&self.log()?)? } else { Vec::new() })
    }

    fn signing_key(&self) -> Result<Option<SigningKey>, StoreError> {
        Ok(match self.directory().and(self.thread.as_ref()) {
            Some(_) => self.decide(|keys| signing_key(keys))?,
            None => self.read_keys(|keys| stored_signing_key(keys))?,
        })
    }

    fn sign(&self, signer: &mut Signer, page: &Page) -> Result<(), StoreError> {
        Ok(self.read_keys(|keys| signer.sign(keys, page))?)
    }

    fn is_database(&self) -> bool {
        false
    }

    fn reporter(&self) -> Option<&dyn Reporter<StoreError>> {
        self.directory().map(|_| self as _)
    }
}

#[deny(clippy::missing_trait_methods)]
impl BundleBuffer for Edge {
    fn waiting(&self) -> Result<Clock, StoreError> {
        Ok(apply::waiting_clock(&self.snapshot()?)?)
    }

    /// An edge node cannot drop a stream.
    fn dropped_streams(&self) -> Result<BTreeSet<StreamId>, StoreError> {
        Ok(BTreeSet::new())
    }

    fn apply_bundle(&self, origin: &Origin, delivery: Delivery) -> Result<Vec<Verdict>, StoreError> {
        self.apply(origin, delivery)
    }

    fn apply_parts(
        &self,
        origin: &Origin,
        id: &BundleId,
        limits: &WireLimits,
    ) -> Result<Option<(u64, Verdict)>, StoreError> {
        apply_joined_parts(self, origin, id, limits)
    }

    fn buffer(&self, id: &BundleId, part: Option<Part>, bundle: &[u8]) -> Result<(), StoreError> {
        let (key, bundle) = (letter_bytes(id, part.map_or(0, |part| part.index)), bundle.to_vec());
        Ok(self.writer.call(true, move |writing| {
            writing.change();
            writing.tables.letter.insert(&key, bundle.as_slice())?;
            Ok(())
        })?)
    }

    fn buffered(&self) -> Result<Vec<Buffered>, StoreError> {
        let mut found = Vec::new();
        for (accept, bytes) in Reader::letters(&self.snapshot()?)? {
            let bundle = decode_bundle(&bytes, &frames::limits()).map_err(Error::damaged)?;
            found.push((BundleId::new(&bundle, accept), bundle.part));
        }
        Ok(Buffered::group(found))
    }

    fn buffered_bundle(&self, id: &BundleId, part: Option<u64>) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(Reader::letter(&self.snapshot()?, &letter_bytes(id, part.unwrap_or(0)))?)
    }

    fn forget_buffered(&self, id: &BundleId) -> Result<(), StoreError> {
        let id = *id;
        Ok(self.writer.call(true, move |writing| {
            writing.change();
            let (first, last) = (letter_bytes(&id, 0), letter_bytes(&id, u64::MAX));
            // The last byte says whose events the importer may bring.
            writing.tables.letter.retain_in(&first..=&last, |key, _| key.last() != first.last())?;
            Ok(())
        })?)
    }
}

#[deny(clippy::missing_trait_methods)]
impl NodeStore for Edge {
    fn chain(&self, dot: &Dot) -> Result<Option<Chain>, StoreError> {
        match self.event(dot) {
            Ok(event) => Ok(Some(event.chain)),
            Err(error) if error.kind == Kind::NotFound => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Treats a hello that cannot be decoded as missing, since the peer sends it again.
    fn last_hello(&self, peer: &str) -> Result<Option<Hello>, StoreError> {
        let kept = Reader::meta(&self.snapshot()?, &meta_keys::hello_key(peer))?;
        Ok(kept.and_then(|bytes| decode_hello(&bytes, &frames::limits()).ok()))
    }

    fn store_hello(&self, peer: &str, hello: &Hello) -> Result<(), StoreError> {
        let (name, bytes) = (meta_keys::hello_key(peer), encode_hello(hello));
        Ok(self.writer.call(true, move |writing| {
            writing.change();
            writing.tables.meta.insert(name.as_str(), bytes.as_slice())?;
            Ok(())
        })?)
    }

    fn listen(&self, listener: Weak<Listener>) {
        self.shared.listen(listener);
    }

    fn report_on(&self, links: Weak<Links>) {
        *self.links.lock().unwrap_or_else(PoisonError::into_inner) = Some(links);
    }

    fn note_link_state(&self, state: LinkState<'_>) {
        self.hear(state);
    }

    fn save_link_states(&self) {
        self.save_heard();
    }

    fn note_links(&self, configured: &[ConfiguredLink]) -> Result<(), StoreError> {
        let note = links::note(configured, self.directory())?;
        if Reader::meta(&self.snapshot()?, meta_keys::LINKS)? == note {
            return Ok(());
        }
        Ok(self.writer.call(true, move |writing| match &note {
            Some(note) => writing.put_meta(meta_keys::LINKS, note),
            None => writing.remove_meta(meta_keys::LINKS),
        })?)
    }
}

impl Edge {
    /// Returns the peers that a daemon of this process serves.
    pub(crate) fn links(&self) -> Vec<Link> {
        let links = self.links.lock().unwrap_or_else(PoisonError::into_inner).as_ref().and_then(Weak::upgrade);
        links.map(|links| links()).unwrap_or_default()
    }

    /// Tries waiting transactions again. With `accept`, does the same as [`Edge::accept_pending`]. Returns the number
    /// that no longer wait.
    pub fn retry_pending(&self, accept: bool) -> Result<u64> {
        if accept { self.accept_pending(None) } else { self.writer.call(true, |writing| apply::retry(writing, None)) }
    }

    /// Returns the transactions that are valid but wait to be applied.
    pub fn pending(&self) -> Result<Vec<gundb_core::Transaction>> {
        apply::waiting_transactions(&self.snapshot()?)
    }

    /// Returns the limits of a message.
    pub fn limits() -> WireLimits {
        frames::limits()
    }
}

impl Edge {
    /// Returns the records of the peers and grants with these names.
    pub(crate) fn transfers_with<'a>(&self, names: impl IntoIterator<Item = &'a str>) -> Result<Vec<Transfers>> {
        let (snapshot, mut all) = (self.snapshot()?, Vec::new());
        for name in std::collections::BTreeSet::from_iter(names) {
            let callers = Reader::metas(&snapshot, &meta_keys::transfers(&format!("{name}/")))?;
            all.extend(callers.iter().filter_map(|bytes| Transfers::decode(bytes)));
            all.push(transfers::read(&snapshot, name)?);
        }
        Ok(all)
    }
}
