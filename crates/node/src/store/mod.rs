//! The edge store: a site's events and the state derived from them, in one redb file.
//!
//! Invariants: acknowledged events are on disk, unless `Durability::Lazy` was chosen; a commit is visible as a whole or
//! not at all; a copied or restored file never issues a dot a second time.
//!
//! | file | contents |
//! |---|---|
//! | `tables` | the tables and their key encodings |
//! | `meta_keys` | keys of the table `meta` |
//! | `reader` | reads, within a transaction or from a snapshot |
//! | `writer_state` | the writer's cached state |
//! | `definitions` | streams, event types, names |
//! | `shutdown_token` | clean-shutdown token: is this the file that was closed last? |
//! | `writer` | the writer thread and group commit |
//! | `upkeep`, `failures` | the work that this thread does by itself, and its failures |
//! | `transaction` | the current write transaction |
//! | `backend` | that transaction, for the procedures that all sites share |
//! | `append`, `routing` | appends of this site's events; the scopes of those that name a table |
//! | `last_words`, `link_states` | the filters and clocks that peers have told, in their file and as they come |
//! | `reserve` | room on the disk that appends leave free |
//! | `apply` | events from other sites |
//! | `frames` | such events as bundles, while they wait |
//! | `refusal` | stored refusals of such events |
//! | `declare` | streams, event types, the site's name |
//! | `epochs` | packed epochs |
//! | `corruption` | redb panics on damaged files, turned into errors |
//! | `restamp` | recovery from a wrong clock |
//! | `forget` | orders to forget, and acknowledgements |
//! | `retention`, `dropped_keys` | dropping of old events; their numbers by key |
//! | `keys` | this site's key, those of others, invitations and revocations |
//! | `links`, `old_streams` | the configured peers and grants; what they withhold of tables with scopes |
//! | `signatures` | proofs of events |
//! | `reports` | reports of other sites |
//! | `lazy_file` | a file that grows only as far as it is written |
//! | `given_file` | a storage backend that a program supplies |
//! | `compact` | compaction of the file |
//! | `read`, `page` | single events and digests; pages of events |
//! | `consume` | durable consumers |
//! | `sync` | the store's interface for sessions and couriers |
//! | `transfers` | unfinished transfers, and parts of transactions |

pub(crate) mod append;
pub(crate) mod apply;
mod backend;
mod compact;
mod consume;
pub(crate) mod corruption;
pub(crate) mod declare;
#[doc(hidden)]
pub mod definitions;
mod dropped_keys;
mod epochs;
mod failures;
#[doc(hidden)]
pub mod forget;
mod frames;
mod given_file;
#[doc(hidden)]
pub mod keys;
mod last_words;
mod lazy_file;
mod link_states;
mod links;
pub(crate) mod meta_keys;
mod old_streams;
mod page;
mod read;
#[doc(hidden)]
pub mod reader;
#[doc(hidden)]
pub mod refusal;
pub(crate) mod reports;
mod reserve;
pub(crate) mod restamp;
mod retention;
mod returned_work;
mod routing;
mod shutdown_token;
mod signatures;
mod sync;
#[doc(hidden)]
pub mod tables;
#[doc(hidden)]
pub mod transaction;
mod transfers;
mod upkeep;
mod writer;
#[doc(hidden)]
pub mod writer_state;

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex, Weak};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use gundb_core::report::KeptAlerts;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::{Clock, SiteId};
use gundb_replication::Links;
use redb::backends::FileBackend;
use redb::{Builder, ConcurrencyMode, Database, ReadableDatabase};
use uuid::Uuid;

pub use append::{Appended, New};
pub use consume::Batch;
pub(crate) use consume::check_consumer_name;
pub use definitions::{Definitions, Stream};
pub use failures::UpkeepFailure;
pub use frames::DATA_BYTES_MAX;
pub(crate) use page::has_passed_copy;
pub use page::{Reading, Selection};
pub use restamp::{Dismissal, Restamped};
pub use retention::request::{KeptChange, NewRetention};
pub use writer::{Durability, Shown};

use crate::durable::{create_directories, sync_directory};
use crate::error::{Error, Kind, Result};
use crate::store::corruption::catch_corruption;
use crate::store::failures::Failures;
use crate::store::given_file::GivenFile;
use crate::store::lazy_file::{Anchor, LazyFile};
use crate::store::reader::{ReadSnapshot, Reader, WriteTables};
use crate::store::shutdown_token::TokenPaths;
use crate::store::tables::STREAM;
use crate::store::writer::{File, FreePages, Open, Shared, Thread, Writer};
use crate::store::writer_state::WriterState;
use crate::view::self_check::Schedule;
use gundb_site::delivery::Peers;

/// File name within the store's directory.
pub(crate) const FILE: &str = "gundb.redb";
/// Version of the file format. Version 1, which has no packed epochs, 2, which has no shortened events, 3, which has no
/// notes of contested keys, 4, which has no proofs or holes, and 5, which has no baselines, are still read; a file
/// opened for writing is marked with this version.
const FORMAT: u8 = 6;
const FORMAT_UNPACKED: u8 = 1;
/// Time for which a reader waits for another process that is opening the store.
const OPENING_MAX: Duration = Duration::from_secs(2);

#[derive(Debug, Clone, Copy)]
pub struct Options {
    pub durability: Durability,
    /// Size of the page cache.
    pub cache_bytes: usize,
    /// Time between two comparisons of a view's rows with their events.
    pub self_check_interval: Duration,
}

impl Default for Options {
    fn default() -> Options {
        let self_check_interval = Duration::from_millis(gundb_core::self_check::INTERVAL_MS);
        Options { durability: Durability::Full, cache_bytes: 4 << 20, self_check_interval }
    }
}

/// An open edge store.
pub struct Edge {
    pub(crate) shared: Arc<Shared>,
    pub(crate) writer: Writer,
    thread: Option<JoinHandle<Result<()>>>,
    /// None if the store is not on a file.
    file: Option<PathBuf>,
    /// Held by the operation that may change keys.
    deciding: Mutex<()>,
    /// Number of decisions after which open sessions must ask again how their peers are to be treated.
    session_reviews: AtomicU64,
    /// Source of the peers in this site's reports.
    links: Mutex<Option<Weak<Links>>>,
    /// The words of peers that are not saved yet.
    heard: Mutex<last_words::Heard>,
    /// The links as appends have last read them, with the time.
    recent_peers: Mutex<Option<(Instant, Arc<Peers>)>>,
    /// The last results of the health checks in these reports.
    pub(crate) alerts: Mutex<Option<KeptAlerts>>,
    pub(crate) self_check_interval: Duration,
    /// True while the embedding program exchanges events.
    pub(crate) is_exchanging: AtomicBool,
    /// The failures of the writer thread's upkeep; None if the store is open for reading.
    failures: Option<Arc<Failures>>,
}

impl Edge {
    fn new(
        shared: Arc<Shared>,
        writer: Writer,
        thread: Option<JoinHandle<Result<()>>>,
        file: Option<PathBuf>,
        options: Options,
    ) -> Edge {
        let (deciding, session_reviews, links, heard, recent_peers, alerts) = Default::default();
        let self_check_interval = options.self_check_interval;
        let is_exchanging = AtomicBool::new(false);
        Edge {
            shared,
            writer,
            thread,
            file,
            deciding,
            session_reviews,
            links,
            heard,
            recent_peers,
            alerts,
            self_check_interval,
            is_exchanging,
            failures: None,
        }
    }

    /// Creates a store for a new site. Creates the directory too if it is missing.
    pub fn create(directory: &Path, name: &str, options: Options) -> Result<Edge> {
        refuse_file(directory)?;
        create_directories(directory).map_err(|why| {
            Error::new(Kind::Storage, format!("cannot create the directory {}: {why}", directory.display()))
                .hint("Set the store's directory with --store or GUNDB_STORE.")
        })?;
        let file = directory.join(FILE);
        if Edge::is_in(directory) {
            return Err(Error::new(Kind::Conflict, format!("there already is a store in {}", directory.display()))
                .hint("Use it, or choose another directory."));
        }
        // Create it under another name first, so that the final name always belongs to a complete store.
        let beginning = directory.join(format!("{FILE}.new"));
        let _ = std::fs::remove_file(&beginning);
        let database = builder(options).create(&beginning)?;
        begin(&database)?;
        drop(database);
        std::fs::rename(&beginning, &file)?;
        sync_directory(directory)?;
        let edge = Edge::open(directory, options)?;
        edge.name_site(name)?;
        edge.decide(|keys| gundb_trust::draw_key(keys))?;
        Ok(edge)
    }

    /// Returns true if the directory contains a store.
    pub fn is_in(directory: &Path) -> bool {
        directory.join(FILE).exists()
    }

    pub fn open(directory: &Path, options: Options) -> Result<Edge> {
        let file = existing(directory)?;
        let opened = file.clone();
        let open = move |anchor: &Anchor| open_file(&opened, options, anchor);
        Edge::start(Box::new(open), options, TokenPaths::of(&file), Some(file))
    }

    /// Opens or creates a store on any storage backend of redb 4, such as one that injects faults.
    pub fn on(backend: impl redb4::StorageBackend + Clone, options: Options) -> Result<Edge> {
        let open = move |anchor: &Anchor| {
            let file = LazyFile::new(GivenFile(backend.clone()), anchor);
            let database = Builder::new().set_cache_size(options.cache_bytes).create_with_backend(file)?;
            if database.begin_read()?.open_table(STREAM).is_err() {
                begin(&database)?;
            }
            Ok(database)
        };
        Edge::start(Box::new(open), options, TokenPaths::none(), None)
    }

    /// Opens a store for reading, also while another process writes to it. If no process writes and a crash left the
    /// file to be repaired, repairs it first.
    pub fn open_to_read(directory: &Path, options: Options) -> Result<Edge> {
        let begun = std::time::Instant::now();
        let mut was_opened = false;
        loop {
            // While another process opens the store, its file looks for a moment as after a crash.
            match Edge::try_to_read(directory, options)? {
                Some(edge) => return Ok(edge),
                None => match Edge::open(directory, options) {
                    Err(busy) if busy.kind == Kind::Busy && begun.elapsed() < OPENING_MAX => {
                        std::thread::sleep(OPENING_MAX / 200)
                    }
                    // A reader must not keep writers out. It does so only if closing fails, as on a full disk.
                    Ok(repaired) if !std::mem::replace(&mut was_opened, true) => drop(repaired),
                    opened => return opened,
                },
            }
        }
    }

    /// Returns None if the file must be repaired first.
    fn try_to_read(directory: &Path, options: Options) -> Result<Option<Edge>> {
        let file = existing(directory)?;
        let mut builder = Builder::new();
        builder.set_cache_size(options.cache_bytes).set_concurrency_mode(ConcurrencyMode::SingleWriter);
        match catch_corruption(|| Ok(builder.open_read_only(&file)))? {
            Ok(database) => {
                let snapshot = ReadSnapshot::open(&database.begin_read()?)?;
                check_format(&snapshot)?;
                let state = WriterState::load(&snapshot, |_| true)?;
                let shared = Arc::new(Shared::new(File::Read(database), &state));
                let writer = Writer::new(channel().0);
                writer.stop();
                Ok(Some(Edge::new(shared, writer, None, Some(file), options)))
            }
            Err(redb::DatabaseError::DatabaseAlreadyOpen) => Err(redb::DatabaseError::DatabaseAlreadyOpen.into()),
            Err(_) => Ok(None),
        }
    }

    /// Loads what another process has committed since. Only for stores opened for reading.
    pub fn renew(&self) -> Result<()> {
        self.shared.renew()
    }

    fn start(open: Open, options: Options, token_paths: TokenPaths, file: Option<PathBuf>) -> Result<Edge> {
        let anchor = Anchor::default();
        let database = catch_corruption(|| open(&anchor))?;
        let snapshot = ReadSnapshot::open(&database.begin_read()?)?;
        check_format(&snapshot)?;
        write_format(&database, &snapshot)?;
        let last = token_paths.take();
        let state = WriterState::load(&snapshot, |token| last.contains(token))?;
        drop(snapshot);
        let shared = Arc::new(Shared::new(File::Write(database), &state));
        let (sender, receiver) = channel();
        let Options { durability, self_check_interval, .. } = options;
        let directory = file.as_deref().and_then(Path::parent).map(Path::to_owned);
        let walks = Schedule::new(self_check_interval, directory.clone());
        let failures = Arc::new(Failures::read(directory.as_deref()));
        let mut thread = Thread {
            shared: shared.clone(),
            open,
            anchor,
            has_failed: false,
            free_pages: FreePages::None,
            has_lazy_appends: false,
            loss: None,
            state,
            durability,
            token_paths,
            reserve: reserve::Reserve::of(directory.clone()),
            walks,
            directory,
            failures: failures.clone(),
        };
        let timers = thread.first_upkeep();
        let thread =
            std::thread::Builder::new().name("gundb writer".to_owned()).spawn(move || thread.run(&receiver, timers))?;
        let mut edge = Edge::new(shared, Writer::new(sender), Some(thread), file, options);
        edge.failures = Some(failures);
        Ok(edge)
    }

    /// Returns the latest failure of the work that the store does by itself, such as forgetting and dropping old
    /// events, unless that work has succeeded since. It may be a failure of another or an earlier process.
    pub fn upkeep_failure(&self) -> Option<UpkeepFailure> {
        match &self.failures {
            Some(failures) => failures.last(),
            None => Failures::read(self.directory()).last(),
        }
    }

    /// Returns the state as of the last commit.
    pub fn shown(&self) -> Shown {
        self.shared.shown()
    }

    /// Returns the clock of all events held.
    pub fn clock(&self) -> Arc<Clock> {
        self.shown().clock
    }

    /// Returns the size of the file; 0 if there is none.
    pub fn file_bytes(&self) -> u64 {
        self.file.as_ref().and_then(|file| std::fs::metadata(file).ok()).map_or(0, |file| file.len())
    }

    pub fn site(&self) -> SiteId {
        self.shown().site
    }

    /// Returns a snapshot of the file.
    pub fn snapshot(&self) -> Result<ReadSnapshot> {
        self.shared.snapshot()
    }

    /// Closes the store after finishing all pending calls.
    pub fn close(mut self) -> Result<()> {
        self.stop()
    }

    fn stop(&mut self) -> Result<()> {
        self.save_heard();
        self.writer.stop();
        let ended = self.thread.take().map(JoinHandle::join);
        ended.map_or(Ok(()), |ended| ended.map_err(|_| Error::new(Kind::Storage, "the writer thread has panicked"))?)
    }
}

impl Drop for Edge {
    fn drop(&mut self) {
        let _ = self.stop();
    }
}

/// Rejects a file, since a store is a directory. The default name, `gundb`, may be that of this program's own binary.
fn refuse_file(directory: &Path) -> Result<()> {
    if !directory.is_file() {
        return Ok(());
    }
    Err(Error::new(Kind::Invalid, format!("{} is a file, but a store is a directory", directory.display()))
        .hint("Use a directory: --store DIR"))
}

fn existing(directory: &Path) -> Result<PathBuf> {
    refuse_file(directory)?;
    let file = directory.join(FILE);
    if file.is_file() {
        return Ok(file);
    }
    Err(Error::new(Kind::NotFound, format!("there is no store in {}", directory.display()))
        .hint("Create it with gundb init --store DIR --name NAME"))
}

fn builder(options: Options) -> Builder {
    let mut builder = Builder::new();
    builder.set_cache_size(options.cache_bytes);
    if options.durability == Durability::Full {
        // Lets other processes read meanwhile, such as a command line beside a daemon.
        builder.set_concurrency_mode(ConcurrencyMode::SingleWriter);
    }
    builder
}

/// Opens an existing file for writing.
fn open_file(path: &Path, options: Options, anchor: &Anchor) -> Result<Database> {
    let file = std::fs::File::options().read(true).write(true).open(path)?;
    if file.metadata()?.len() == 0 {
        return Err(Error::damaged("its file is empty"));
    }
    Ok(builder(options).create_with_backend(LazyFile::new(FileBackend::new(file), anchor))?)
}

/// Writes the metadata and the system stream, which every store has.
fn begin(database: &Database) -> Result<()> {
    let mut transaction = database.begin_write()?;
    transaction.set_two_phase_commit(true);
    {
        let mut tables = WriteTables::open(&transaction)?;
        let site = uuid::Builder::from_random_bytes(transaction::random()?).into_uuid();
        tables.meta.insert(meta_keys::FORMAT, [FORMAT].as_slice())?;
        tables.meta.insert(meta_keys::SITE, site.as_bytes().as_slice())?;
        tables.meta.insert(meta_keys::SIGNS, [].as_slice())?;
        tables.meta.insert(meta_keys::FORGETS_SINCE, transaction::now_ms().to_be_bytes().as_slice())?;
        tables.meta.insert(meta_keys::GROUP, 1u64.to_be_bytes().as_slice())?;
        tables.stream.insert(gundb_core::StreamId::of_name(SYSTEM_STREAM).0.as_bytes(), (1, SYSTEM_STREAM))?;
    }
    transaction.commit()?;
    Ok(())
}

fn check_format(snapshot: &ReadSnapshot) -> Result<()> {
    match snapshot.meta(meta_keys::FORMAT)?.as_deref() {
        Some([FORMAT_UNPACKED..=FORMAT]) => Ok(()),
        Some([newer]) => Err(Error::new(
            Kind::Damaged,
            format!("the store has format {newer}, but this program reads only formats up to {FORMAT}"),
        )
        .hint("Use the program that wrote the store, or a later release.")),
        _ => Err(Error::damaged("its format is missing")),
    }
}

/// Marks the file with the current format version, so that older programs refuse it.
fn write_format(database: &Database, snapshot: &ReadSnapshot) -> Result<()> {
    if snapshot.meta(meta_keys::FORMAT)?.as_deref() == Some(&[FORMAT]) {
        return Ok(());
    }
    let mut transaction = database.begin_write()?;
    transaction.set_two_phase_commit(true);
    WriteTables::open(&transaction)?.meta.insert(meta_keys::FORMAT, [FORMAT].as_slice())?;
    Ok(transaction.commit()?)
}

pub fn parse_id(text: &str) -> Result<Uuid> {
    text.parse().map_err(|_| Error::new(Kind::Invalid, format!("{text:?} is not a UUID")))
}
