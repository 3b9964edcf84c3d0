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
use crate::replication::{durability, incoming, lanes, standby_slots};
use crate::state::{shared, transaction};
use gundb_core::apply::Verdict;
use gundb_core::forget::is_shortened;
use gundb_core::hole::Hole;
use gundb_core::page::LaneKey;
use gundb_core::retention::{Cuts, RetainedLog, Window, is_tracked};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_core::sync::transfer::{Change, Transfers};
use gundb_core::{Clock, Dot, Epoch, EpochRecord, Event, Hlc, Run, Seq, SiteId, StreamId};
use gundb_replication::replication_set::{Page, Query, ReplicationSet};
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
use std::time::Duration;
use uuid::Uuid;

/// Maximum events per read of a lane.
const EVENTS_AT_ONCE: usize = 1_000;

/// Time for which a pull waits for a missing standby, since its peer calls again at once; and that for a courier.
const PULL_PATIENCE: Duration = Duration::from_secs(1);
const COURIER_PATIENCE: Duration = Duration::from_secs(5);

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
pub struct DatabaseStore {
    has_read_names: Cell<bool>,
    reader: Reader,
}

/// The processes that read pages. They differ in what they do about a [standby](standby_slots) that is missing.
#[derive(Default, Clone, Copy, PartialEq, Eq)]
enum Reader {
    /// An export, which fails, since a bundle cannot say that more is to come.
    #[default]
    Courier,
    /// The backend of a peer that dials in.
    Session,
    /// The worker, which must not wait, since it serves all peers that this site dials.
    Worker,
}

impl DatabaseStore {
    pub fn of_session() -> DatabaseStore {
        DatabaseStore { reader: Reader::Session, ..DatabaseStore::default() }
    }

    pub fn of_worker() -> DatabaseStore {
        DatabaseStore { reader: Reader::Worker, ..DatabaseStore::default() }
    }

    /// Reads a page without the own events that no standby has yet, and without what depends on them.
    fn read_released(&self, mut snapshot: ReadSnapshot, query: &Query) -> Result<Page> {
        let Query::Next { after, scope, bytes_max } = query else { return read(&snapshot, query) };
        let own = snapshot.clock()?.of_site(scope.own);
        let is_sent = |Dot { site, stream, lane, .. }: &Dot| {
            let lane = LaneKey { site: *site, stream: *stream, lane: *lane };
            snapshot.tables.by_id(*stream).is_some_and(|table| scope.ships(&table.name, &lane))
        };
        let wanted = Clock::from_iter(own.difference(after).iter().filter(is_sent));
        let mut released = standby_slots::released(&own, &wanted)?;
        if self.reader == Reader::Courier && !wanted.difference(&released).is_empty() {
            standby_slots::wait(COURIER_PATIENCE)?;
            released = standby_slots::released(&own, &wanted)?;
        }
        let waiting = wanted.difference(&released);
        if waiting.is_empty() {
            return read(&snapshot, query);
        }
        if self.reader == Reader::Courier {
            return Err(standby_slots::refusal());
        }
        let released = released.join(after).meet(&own);
        let mut blocked = scope.blocked.clone();
        for Dot { site, stream, lane, .. } in waiting.iter() {
            let first = released.get(site, stream, lane) + 1;
            blocked.entry(LaneKey { site, stream, lane }).and_modify(|from| *from = first.min(*from)).or_insert(first);
        }
        snapshot.own = Some((scope.own, released.clone()));
        let scope = ReplicationSet { blocked, ..scope.clone() };
        let mut page = read(&snapshot, &Query::Next { after: after.clone(), scope, bytes_max: *bytes_max })?;
        if let Page::Transactions { transactions, more, held_back, unreleased, .. } = &mut page {
            // The order that has shortened an event may be among those that wait.
            let is_early =
                |event: &Event| is_shortened(event) && waiting.iter().any(|head| head.stream == event.dot.stream);
            if let Some(first) = transactions.iter().position(|transaction| transaction.events.iter().any(is_early)) {
                transactions.truncate(first);
                *more = false;
            }
            *held_back = true;
            *unreleased = waiting.iter().map(|head| head.seq - released.get(head.site, head.stream, head.lane)).sum();
            if transactions.is_empty() && self.reader == Reader::Session {
                standby_slots::wait(PULL_PATIENCE)?;
            }
        }
        Ok(page)
    }
}

thread_local! {
    /// Names of streams by id. They cannot go stale, since an id is the hash of its name.
    static NAMES: RefCell<BTreeMap<StreamId, String>> = const { RefCell::new(BTreeMap::new()) };
}

#[deny(clippy::missing_trait_methods)]
impl Store for DatabaseStore {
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
        let read = || {
            let snapshot = ReadSnapshot { tables: catalog::current_streams()?, own: None };
            if standby_slots::are_named() { self.read_released(snapshot, query) } else { read(&snapshot, query) }
        };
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
        catalog::Feature::Transfers.is_installed().then(|| catalog::transfers(peer)).transpose()
    }

    fn note_transfer(&self, peer: &str, change: Change) -> Result<()> {
        if !catalog::Feature::Transfers.is_installed() {
            return Ok(());
        }
        attempt::if_possible(|| catalog::change_transfers(peer, change, run::now_ms()))
    }

    /// Returns the next bundle number. Numbers ascend within the run, whichever process exports.
    fn next_bundle_number(&self) -> Result<u64> {
        Ok(run::next_stamp()?.to_bits())
    }

    fn own_keys(&self) -> Result<Option<OwnKeys>> {
        if !catalog::Feature::Keys.is_installed() {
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
        if !catalog::Feature::Keys.is_installed() {
            return Ok(Ok(Admitted::default()));
        }
        let has_appended = || transaction::with(|t| t.xact.is_some());
        let had_appended = has_appended();
        let admitted = keyring::decide(|keys| gundb_trust::admit(keys, visitor))?;
        if !had_appended && has_appended() && admitted.as_ref().is_ok_and(|admitted| admitted.terms.is_some()) {
            standby_slots::refuse_admission()?;
        }
        if let Err(Denial { kind: DenialKind::OtherKey(site, key), .. }) = admitted {
            shared::database()?.report_refused_key(site, key);
        }
        Ok(admitted)
    }

    fn recipient(&self, peer: &str, expected: Option<Expected>) -> Result<core::result::Result<Recipient, Denial>> {
        keyring::read(|keys| gundb_trust::recipient(keys, peer, expected))
    }

    fn recovery(&self, peer: &str, accept: Accept) -> Result<Recovery> {
        if !catalog::Feature::Keys.is_installed() {
            return Ok(Recovery::None);
        }
        keyring::read(|keys| lost::recovery(keys, peer, accept == Accept::Any))
    }

    fn trust_generation(&self) -> Result<u64> {
        Ok(shared::database()?.peers_generation().into())
    }

    fn announcement(&self) -> Result<Option<Announcement>> {
        catalog::Feature::Signatures.is_installed().then(|| keyring::read(Announcement::of)).transpose()
    }

    fn windows(&self) -> Result<Vec<Window>> {
        keyring::read(SignedLog::own_windows)
    }

    fn signing_key(&self) -> Result<Option<SigningKey>> {
        if !catalog::Feature::Signatures.is_installed() {
            return Ok(None);
        }
        if is_read_only() { keyring::read(stored_signing_key) } else { keyring::decide(signing_key) }
    }

    fn sign(&self, signer: &mut Signer, page: &Page) -> Result<()> {
        if catalog::Feature::Signatures.is_installed() { keyring::read(|keys| signer.sign(keys, page)) } else { Ok(()) }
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
    /// This site, and those of its events that may leave, unless all may.
    own: Option<(SiteId, Clock)>,
}

#[deny(clippy::missing_trait_methods)]
impl Snapshot for ReadSnapshot {
    type Error = Failure;

    fn heads(&self) -> Result<Vec<(LaneKey, Seq)>> {
        let head = |Dot { site, stream, lane, seq }| (LaneKey { site, stream, lane }, seq);
        Ok(self.clock()?.iter().map(head).collect())
    }

    fn clock(&self) -> Result<Clock> {
        let held = heads::clock_of(&self.tables)?;
        let Some((site, released)) = &self.own else { return Ok(held) };
        Ok(Clock::from_iter(held.iter().filter(|head| head.site != *site)).join(released))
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
