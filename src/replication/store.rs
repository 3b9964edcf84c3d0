//! This database as the [`gundb_replication`] of the replication engine.
//!
//! Must hold: events to send are read through the active snapshot, whoever calls. Received events are applied in the
//! caller's transaction.

use crate::catalog::{self, CurrentStreams};
use crate::error::{Error, Failure, Result, internal};
use crate::log::{heads, run};
use crate::pg::attempt;
use crate::pg::scan::Visibility;
use crate::pg::spi::{self, as_owner};
use crate::replication::keyring;
use crate::replication::{durability, incoming, lanes};
use crate::state::shared;
use gundb_core::apply::Verdict;
use gundb_core::page::LaneKey;
use gundb_core::retention::{Cuts, Hole, RetainedLog, Window, is_tracked};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_core::sync::transfer::{Change, Transfers};
use gundb_core::{Clock, Dot, Epoch, EpochRecord, Event, Hlc, Run, Seq, SiteId, StreamId};
use gundb_replication::replication_set::{Page, Query};
use gundb_replication::reports::Reporter;
use gundb_replication::session::receiver::{Delivery, Stage};
use gundb_replication::signatures::{SignedLog, Signer};
use gundb_replication::{Coordinates, Identity, Origin, Snapshot, Store, StoreError, read};
use gundb_tls::Rustls;
use gundb_trust::signatures::{Announcement, SigningKey, signing_key, stored_signing_key};
use gundb_trust::tls::Provider;
use gundb_trust::{Admitted, Denial, DenialKind, Expected, Keyring, OwnKeys, PeerIdentity, Recipient, Recovery, lost};
use pgrx::{PgMemoryContexts, pg_sys};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use uuid::Uuid;

/// Maximum events per read of a lane.
const EVENTS_AT_ONCE: usize = 1_000;

/// Returns this site's id and its current run.
pub fn own_run() -> Result<(SiteId, Run)> {
    let (_, running) = run::open()?;
    let run = Run::new(running.run).ok_or_else(|| internal("a run was opened without a number"))?;
    Ok((SiteId(Uuid::from_bytes(running.site)), run))
}

pub fn is_read_only() -> bool {
    // SAFETY: reads a flag.
    unsafe { pg_sys::XactReadOnly }
}

/// Lets a copy of a site repeat its first name, which counts only where its former identity is trusted.
pub fn repeat_first_name() -> Result<()> {
    match keyring::read(|keys| catalog::site_names(Some(&keys.site())))?.pop() {
        Some(named) if !named.is_own && !is_read_only() => catalog::name_site(&named.site, &named.name),
        _ => Ok(()),
    }
}

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Failure {
        internal(error.to_string())
    }
}

/// This database, within the caller's transaction.
#[derive(Default)]
pub struct Database {
    has_read_names: Cell<bool>,
}

thread_local! {
    /// Names of streams by id. They cannot go stale, since an id is the hash of its name.
    static NAMES: RefCell<BTreeMap<StreamId, String>> = const { RefCell::new(BTreeMap::new()) };
}

#[deny(clippy::missing_trait_methods)]
impl Store for Database {
    type Error = Failure;

    fn identity(&self) -> Result<Identity> {
        as_owner(|| {
            spi::with_latest_snapshot(|| {
                let (site, run) = own_run()?;
                Ok(Identity { site, run, name: catalog::name_of_site(&site)? })
            })
        })
    }

    fn clock(&self) -> Result<Clock> {
        as_owner(|| spi::with_latest_snapshot(|| heads::clock(None, Visibility::Snapshot)))
    }

    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>> {
        let names = as_owner(catalog::known_streams)?.into_iter();
        Ok(names.map(|name| (StreamId::of_name(&name), name)).collect())
    }

    fn stream_name(&self, stream: StreamId) -> Result<Option<String>> {
        if !NAMES.with_borrow(|names| names.contains_key(&stream)) && !self.has_read_names.replace(true) {
            NAMES.set(self.known_streams()?);
        }
        Ok(NAMES.with_borrow(|names| names.get(&stream).cloned()))
    }

    fn epoch_clock(&self, Epoch { site, run, number }: &Epoch) -> Result<Option<Clock>> {
        spi::with_latest_snapshot(|| catalog::epoch_clock(site, *run, *number))
    }

    fn read(&self, query: &Query) -> Result<Page> {
        let read = || read(&ReadSnapshot { tables: catalog::current_streams()? }, query);
        // SAFETY: a page has nothing that PostgreSQL allocated.
        let page = unsafe { PgMemoryContexts::new("gundb page").switch_to(|_| as_owner(read))? };
        if !matches!(&page, Page::Transactions { transactions, .. } if transactions.is_empty()) {
            durability::before_sending()?;
        }
        Ok(page)
    }

    fn apply(&self, origin: &Origin, delivery: Delivery) -> Result<Vec<Verdict>> {
        incoming::apply(origin, delivery).or_else(without_quoted_data)
    }

    fn stage(&self, origin: &Origin, stage: Stage) -> Result<()> {
        incoming::stage(&origin.peer, stage)
    }

    fn transfers(&self, peer: &str) -> Result<Option<Transfers>> {
        catalog::keeps_transfers()?.then(|| catalog::transfers(peer)).transpose()
    }

    fn note_transfer(&self, peer: &str, change: Change) -> Result<()> {
        if !catalog::keeps_transfers()? {
            return Ok(());
        }
        attempt::if_possible(|| catalog::change_transfers(peer, change, run::now_ms()))
    }

    /// Returns the next bundle number. Numbers ascend within the run, whichever process exports.
    fn next_bundle_number(&self) -> Result<u64> {
        Ok(run::next_stamp()?.to_bits())
    }

    fn own_keys(&self) -> Result<Option<OwnKeys>> {
        if !catalog::keeps_keys()? {
            return Ok(None);
        }
        let own = keyring::decide(gundb_trust::own_keys)?;
        repeat_first_name()?;
        Ok(Some(own))
    }

    fn tls(&self) -> Option<&dyn Provider> {
        Some(&Rustls)
    }

    fn speaks_tls(&self, peer: &str) -> Result<bool> {
        keyring::read(|keys| gundb_trust::speaks_tls(keys, peer))
    }

    fn admit(&self, visitor: &PeerIdentity) -> Result<core::result::Result<Admitted, Denial>> {
        if !catalog::keeps_keys()? {
            return Ok(Ok(Admitted::default()));
        }
        let admitted = keyring::decide(|keys| gundb_trust::admit(keys, visitor))?;
        if let Err(Denial { kind: DenialKind::OtherKey(site, key), .. }) = admitted {
            shared::database()?.report_refused_key(site, key);
        }
        Ok(admitted)
    }

    fn recipient(&self, peer: &str, expected: Option<Expected>) -> Result<core::result::Result<Recipient, Denial>> {
        keyring::read(|keys| gundb_trust::recipient(keys, peer, expected))
    }

    fn recovery(&self, peer: &str, accept: Accept) -> Result<Recovery> {
        if !catalog::keeps_keys()? {
            return Ok(Recovery::None);
        }
        keyring::read(|keys| lost::recovery(keys, peer, accept == Accept::Any))
    }

    fn trust_generation(&self) -> Result<u64> {
        Ok(shared::database()?.peers_generation().into())
    }

    fn announcement(&self) -> Result<Option<Announcement>> {
        catalog::keeps_signatures()?.then(|| keyring::read(Announcement::of)).transpose()
    }

    fn windows(&self) -> Result<Vec<Window>> {
        keyring::read(SignedLog::own_windows)
    }

    fn signing_key(&self) -> Result<Option<SigningKey>> {
        if !catalog::keeps_signatures()? {
            return Ok(None);
        }
        if is_read_only() { keyring::read(stored_signing_key) } else { keyring::decide(signing_key) }
    }

    fn sign(&self, signer: &mut Signer, page: &Page) -> Result<()> {
        if catalog::keeps_signatures()? { keyring::read(|keys| signer.sign(keys, page)) } else { Ok(()) }
    }

    /// The configurations of this site's links leave those streams out already.
    fn narrowed(&self, push: Filter, _peer: &str) -> Result<Filter> {
        Ok(push)
    }

    fn is_database(&self) -> bool {
        true
    }

    fn reporter(&self) -> Option<&dyn Reporter<Failure>> {
        Some(self)
    }
}

/// The streams in the active snapshot.
struct ReadSnapshot {
    tables: Rc<CurrentStreams>,
}

#[deny(clippy::missing_trait_methods)]
impl Snapshot for ReadSnapshot {
    type Error = Failure;

    fn heads(&self) -> Result<Vec<(LaneKey, Seq)>> {
        let head = |Dot { site, stream, lane, seq }| (LaneKey { site, stream, lane }, seq);
        Ok(self.clock()?.iter().map(head).collect())
    }

    fn clock(&self) -> Result<Clock> {
        heads::clock_of(&self.tables)
    }

    fn stream_name(&self, stream: StreamId) -> Result<Option<String>> {
        Ok(self.tables.by_id(stream).map(|table| table.name.clone()))
    }

    fn events(&self, lane: &LaneKey, from: Seq, to: Seq, bytes_max: u64) -> Result<Vec<Event>> {
        let Some(table) = self.tables.by_id(lane.stream) else { return Ok(Vec::new()) };
        lanes::events(table, lane, from..=to, EVENTS_AT_ONCE, bytes_max)
    }

    fn coordinates(&self, lane: &LaneKey, from: Seq, to: Seq) -> Result<Vec<Coordinates>> {
        let Some(table) = self.tables.by_id(lane.stream) else { return Ok(Vec::new()) };
        lanes::coordinates(table, lane, from..=to)
    }

    fn spans(&self, site: SiteId, _: Run, transactions: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>> {
        catalog::spans(&site, transactions)
    }

    fn holes(&self, lane: &LaneKey) -> Result<Vec<Hole>> {
        catalog::holes_of_lane(lane)
    }

    fn orders(&self, stream: &str) -> Result<Option<BTreeSet<Dot>>> {
        keyring::read(|keys| keys.log()?.orders(StreamId::of_name(stream)).map(Some))
    }

    fn cuts(&self, stream: &str) -> Result<Option<Cuts>> {
        keyring::read(|keys| is_tracked(keys.log()?, stream)?.then(|| Cuts::read(keys.log()?, stream)).transpose())
    }

    fn epochs(&self, epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>> {
        catalog::epochs_to_send(epochs)
    }
}

/// Replaces the text of an error that a trigger has raised by its place: logs and monitors at both ends show why a
/// session has ended.
fn without_quoted_data<T>(failure: Failure) -> Result<T> {
    let Failure::Postgres(error) = &failure else { return Err(failure) };
    let Some(sqlstate) = error.sqlstate().into_bytes().first_chunk().copied().filter(|_| error.is_of_language()) else {
        return Err(failure);
    };
    let place = error.place().map(|place| format!(" in {place}")).unwrap_or_default();
    let message = format!("a trigger has raised error {}{place}", error.sqlstate());
    Err(Error::new(&sqlstate, message).into())
}
