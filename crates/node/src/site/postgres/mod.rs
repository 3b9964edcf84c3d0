//! A database with the extension as a site. Each method runs one or a few SQL statements.
//!
//! Invariants: all names except gundb's own are quoted, and all values are parameters. Rows are read from the
//! connection one by one, so that a large result is never in memory as a whole. Tables are found through the role's
//! search path, as in psql.
//!
//! | file | contents |
//! |---|---|
//! | [`connection`] | statements with parameters and rows |
//! | `fault` | conversion of PostgreSQL errors to [`crate::error`] |
//! | `events` | streams, event types, events, consumers |
//! | [`consumers`] | parked events, and what waits for consumers |
//! | `views` | views and their rows |
//! | `range` | selections of rows as SQL |
//! | `rights` | the right that a role lacks |
//! | `values` | column values, parsed from PostgreSQL's JSON |
//! | `bundles` | export and import of bundles |
//! | [`task`] | the owner's writes as SQL |
//! | `figures` | statistics, pending events, damage |
//! | `inspect` | reads for people who look around |
//! | `admin` | reads for whoever looks after the site |
//! | [`peers`] | the site's peers |
//! | [`init`] | turns a database into a site |

mod admin;
mod bundles;
pub mod connection;
pub mod consumers;
#[cfg(feature = "cli")]
pub(crate) mod dump;
mod events;
mod fault;
mod figures;
pub mod init;
mod inspect;
pub mod left_out;
mod peers;
mod range;
mod rights;
pub mod task;
mod values;
mod views;

use std::cell::{Cell, OnceCell};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use gundb_core::bundle::Bundle;
use gundb_core::health::Finding;
use gundb_core::phrases::{ACCEPT_OWN, AN_UPCAST, NO_SCHEMA, TRACKED_TABLE};
use gundb_core::report::SiteStatus;
use gundb_core::{Chain, Clock, Dot, Hlc, SiteId, StreamId};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::progress::Progress;
use crate::site::forgetting::Forgetting;
use crate::site::retention::{self, RetainedStream};
use crate::site::trust::Trust;
use crate::site::{
    EventType, Figures, Found, KnownSite, Next, Page, PeerStatus, Pending, ReadEvent, Reverted, Site, SiteReader,
    StreamRow, Task,
};
use crate::store::{Appended, New, Restamped};
use crate::view::range::RowRange;
use crate::view::{Change, Definition, Row, View};
use connection::{Connection, Limits, Record, Value};

pub struct Database {
    connection: Connection,
    /// Names of sites, loaded on first use.
    site_names: OnceCell<HashMap<SiteId, String>>,
    /// True if the connection receives notifications.
    listens: Cell<bool>,
}

impl Database {
    /// Connects to a database, which must have the extension.
    pub fn open(url: &str) -> Result<Database> {
        Database::open_as(url, None)
    }

    /// Connects without looking for the extension. If it is missing, the server refuses the first statement.
    pub fn open_unchecked(url: &str) -> Result<Database> {
        Connection::dial(url, None).map(Database::of)
    }

    /// Connects for reading only, as the URL's role or as another one. No query takes longer than 5 s, or
    /// waits for a lock longer than 1 s.
    pub fn open_to_read(url: &str, role: Option<&str>) -> Result<Database> {
        let database = Database::open_as(url, role)?;
        let limits = Limits { is_read_only: true, statement_timeout: Some("5s"), lock_timeout: Some("1s") };
        database.connection.limits.set(limits);
        Ok(database)
    }

    fn open_as(url: &str, role: Option<&str>) -> Result<Database> {
        let connection = Connection::dial(url, role)?;
        if connection.extension()?.is_none() {
            return Err(Error::new(
                Kind::NotFound,
                format!("database \"{}\" does not have the extension gundb", connection.database()),
            )
            .hint(format!("Create the extension with gundb init --store {url} --name NAME")));
        }
        Ok(Database::of(connection))
    }

    /// Runs `gundb.restamp()`, which gives this site's events from the future correct stamps.
    pub fn restamp(&self, force: bool) -> Result<Restamped> {
        figures::restamp(&self.connection, force)
    }

    fn of(connection: Connection) -> Database {
        Database { connection, site_names: OnceCell::new(), listens: Cell::new(false) }
    }

    fn all<T>(&self, statement: &str, values: &[Value<'_>], one: impl Fn(&Record) -> Result<T>) -> Result<Vec<T>> {
        self.connection.rows(statement, values)?.iter().map(one).collect()
    }

    fn site_names(&self) -> Result<&HashMap<SiteId, String>> {
        if let Some(names) = self.site_names.get() {
            return Ok(names);
        }
        let names = figures::site_names(&self.connection)?;
        Ok(self.site_names.get_or_init(|| names))
    }
}

impl Site for Database {
    fn reader(&self) -> &dyn SiteReader {
        self
    }

    fn run_task(&self, task: Task) -> Result<serde_json::Value> {
        task::run(&self.connection, task)
    }

    fn close(self: Box<Self>) -> Result<()> {
        self.connection.close();
        Ok(())
    }

    fn create_stream(&self, name: &str, closed: bool) -> Result<bool> {
        events::create_stream(&self.connection, name, closed)
    }

    fn define_upcast(&self, stream: &str, kind: &str, version: i32, mapping: &str) -> Result<()> {
        events::define_upcast(&self.connection, stream, kind, version, mapping)
    }

    fn define_event(&self, stream: &str, kind: &str, schema: Option<&str>) -> Result<u32> {
        events::define_event(&self.connection, stream, kind, schema)
    }

    fn append(&self, events: Vec<New>, depends_on: Option<Clock>) -> Result<Vec<Appended>> {
        let appended = events::append(&self.connection, &events, depends_on.as_ref());
        appended.map_err(|why| match why.kind {
            Kind::Invalid | Kind::Conflict if why.event.is_none() && events.len() > 1 => {
                let event = events::first_refused(&self.connection, &events);
                // Discard the warnings of the attempts.
                self.connection.warnings();
                Error { event, ..why }
            }
            _ => why,
        })
    }

    fn check_append(&self, stream: &str) -> Result<()> {
        events::insert_nothing(&self.connection, stream)
    }

    fn insert(&self, events: &[New]) -> Result<bool> {
        let is_inserted = events::insert(&self.connection, events)?;
        if !is_inserted {
            self.connection.warnings();
        }
        Ok(is_inserted)
    }

    fn consume(
        &self,
        consumer: &str,
        stream: &str,
        types: &[String],
        events_max: usize,
        found: Found<'_, ReadEvent>,
    ) -> Result<Next> {
        self.site_names()?;
        events::consume(&self.connection, consumer, stream, types, events_max, found)
    }

    fn consumed(&self, _consumer: &str, _stream: &str, _next: &Next) -> Result<()> {
        // The position moves in the transaction that returned the events.
        self.connection.commit()
    }

    fn revert(&self, stream: &str, ids: &[Uuid]) -> Result<Vec<Reverted>> {
        events::revert(&self.connection, stream, ids)
    }

    fn create_view(&self, name: &str, definition: Definition, _progress: &Progress) -> Result<bool> {
        views::create(&self.connection, name, &definition)
    }

    fn define_view(&self, name: &str, version: i32, definition: Definition) -> Result<bool> {
        views::define(&self.connection, name, version, &definition)
    }

    fn withdraw_view(&self, name: &str) -> Result<()> {
        views::withdraw(&self.connection, name)
    }

    fn create_reducer_view(&self, name: &str, stream: &str, reducer: &str, key: &str) -> Result<bool> {
        views::create_reduced(&self.connection, name, stream, reducer, key)
    }

    fn rebuild_view(&self, name: &str, _progress: &Progress) -> Result<u64> {
        views::Known::find(&self.connection, name)?.rebuild(&self.connection)
    }

    fn drop_view(&self, name: &str) -> Result<()> {
        views::Known::find(&self.connection, name)?.drop(&self.connection)
    }

    fn export(
        &self,
        streams: Option<&[String]>,
        since: &Clock,
        _progress: &Progress,
        found: Found<'_, (Bundle, Vec<u8>)>,
    ) -> Result<()> {
        bundles::export(&self.connection, streams, since, found)
    }

    fn export_sealed(
        &self,
        receiver: &str,
        streams: Option<&[String]>,
        since: &Clock,
        found: Found<'_, Vec<u8>>,
    ) -> Result<()> {
        bundles::export_sealed(&self.connection, receiver, streams, since, found)
    }
}

impl SiteReader for Database {
    fn trust(&self) -> &dyn Trust {
        &self.connection
    }

    fn forgetting(&self) -> &dyn Forgetting {
        &self.connection
    }

    fn streams(&self) -> Result<Vec<StreamRow>> {
        events::streams(&self.connection)
    }

    fn partial_before_ms(&self, view: &str) -> Result<Option<u64>> {
        views::Known::find(&self.connection, view)?.partial_before_ms(&self.connection)
    }

    fn retained_streams(&self) -> Result<Vec<RetainedStream>> {
        retention::at_database(&self.connection)
    }

    fn stream_name(&self, stream: StreamId) -> Result<Option<String>> {
        events::stream_name(&self.connection, stream)
    }

    fn sites(&self) -> Result<Vec<KnownSite>> {
        figures::sites(&self.connection)
    }

    fn site_name(&self, site: SiteId) -> Result<String> {
        Ok(self.site_names()?.get(&site).cloned().unwrap_or_else(|| site.to_string()))
    }

    fn event_types(&self, stream: &str) -> Result<Vec<EventType>> {
        events::event_types(&self.connection, stream)
    }

    fn warnings(&self, _: &[Appended]) -> Result<Vec<String>> {
        Ok(self.connection.warnings())
    }

    fn read(&self, stream: &str, page: &Page, events_max: usize, found: Found<'_, ReadEvent>) -> Result<Next> {
        // Load the names first: the callback needs them, and the connection is busy until it has returned all rows.
        self.site_names()?;
        events::read(&self.connection, stream, page, events_max, found)
    }

    fn await_news(&self, stream: &str) -> Result<()> {
        if self.listens.replace(true) {
            return self.connection.await_news();
        }
        // Return at once after the first LISTEN, so that earlier events are read before waiting.
        events::listen(&self.connection, stream)
    }

    fn id_of(&self, dot: &Dot) -> Result<Uuid> {
        figures::id_of(&self.connection, dot)
    }

    fn stored_data(&self, stream: &str, ids: &[Uuid]) -> Result<BTreeMap<Uuid, String>> {
        events::stored_data(&self.connection, stream, ids)
    }

    fn views(&self) -> Result<Vec<(String, Definition)>> {
        views::all(&self.connection)
    }

    fn view(&self, name: &str) -> Result<Arc<View>> {
        views::Known::find(&self.connection, name).map(|known| Arc::new(known.view))
    }

    fn view_rows(&self, name: &str, range: &RowRange, at: Option<&Clock>, found: Found<'_, Row>) -> Result<()> {
        views::Known::find(&self.connection, name)?.rows(&self.connection, range, at, found)
    }

    fn view_history(&self, name: &str, key: &str) -> Result<Vec<Change>> {
        views::Known::find(&self.connection, name)?.history(&self.connection, key)
    }

    fn check_view(&self, name: &str) -> Result<Vec<(String, String)>> {
        views::Known::find(&self.connection, name)?.check(&self.connection)
    }

    fn view_digest(&self, name: &str) -> Result<[u8; 16]> {
        views::Known::find(&self.connection, name)?.digest(&self.connection)
    }

    /// The server has warned with the definition, of all views at once.
    fn path_warnings(&self, _: &str) -> Vec<String> {
        let is_of_paths =
            |warning: &String| [AN_UPCAST, NO_SCHEMA, TRACKED_TABLE, ACCEPT_OWN].iter().any(|it| warning.contains(it));
        self.connection.warnings().into_iter().filter(is_of_paths).collect()
    }

    fn view_left_out(&self, name: &str) -> Result<Vec<(Dot, String)>> {
        views::Known::find(&self.connection, name)?.left_out(&self.connection)
    }

    fn now_ms(&self) -> Result<u64> {
        figures::now_ms(&self.connection)
    }

    fn health(&self, _: &[PeerStatus]) -> Result<Vec<Finding>> {
        figures::health(&self.connection)
    }

    fn site_states(&self, _: &[PeerStatus]) -> Result<Vec<SiteStatus>> {
        figures::site_states(&self.connection)
    }

    fn figures(&self) -> Result<Figures> {
        figures::figures(&self.connection)
    }

    fn clock(&self) -> Result<Clock> {
        figures::clock(&self.connection)
    }

    fn clock_at(&self, millis: u64) -> Result<Clock> {
        figures::clock_at(&self.connection, millis)
    }

    fn clock_before(&self, stream: &str, stamp: Hlc) -> Result<Clock> {
        events::clock_before(&self.connection, stream, stamp)
    }

    fn chains(&self, dots: &[Dot]) -> Result<Vec<Option<Chain>>> {
        figures::chains(&self.connection, dots)
    }

    fn digest(&self, stream: Option<&str>) -> Result<[u8; 16]> {
        figures::digest(&self.connection, stream)
    }

    fn verify(&self, _progress: &Progress) -> Result<Vec<String>> {
        figures::verify(&self.connection)
    }

    fn pending(&self) -> Result<Vec<Pending>> {
        figures::pending(&self.connection)
    }
}
