//! [`Site`] for an edge store that a daemon has: writes go through the daemon's socket, and reads to the file.

mod administration;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use axum::http::Method;
use data_encoding::BASE64;
use gundb_core::bundle::Bundle;
use gundb_core::health::Finding;
use gundb_core::report::SiteStatus;
use gundb_core::{Chain, Clock, Dot, Hlc, SiteId, StreamId};
use gundb_replication::Counts;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::http::client::Client;
use crate::http::documents::{self, NewEvent};
use crate::peers::application::ViewDefinition;
use crate::progress::Progress;
use crate::site::retention::{RetainedStream, Retention};
use crate::site::task::Task;
use crate::site::{
    EventType, Figures, Found, KnownSite, Next, Page, PeerStatus, Pending, ReadEvent, Reverted, Site, StreamRow, Walked,
};
use crate::store::{Appended, Dismissal, Edge, New, Options};
use crate::view::range::RowRange;
use crate::view::{Change, Definition, Row, View};

pub struct Served {
    daemon: Client,
    /// The store, opened for reading.
    edge: Edge,
    /// True if the last [`Site::consume`] has passed events on.
    has_delivered: Cell<bool>,
}

impl Served {
    /// Returns None if no daemon listens in this store.
    pub fn open(store: &Path, options: Options) -> Result<Option<Served>> {
        let Some(daemon) = Client::of(store)? else { return Ok(None) };
        let edge = Edge::open_to_read(store, options).map_err(|error| match error.kind {
            Kind::Busy => error.hint("Commands cannot work beside gundb run --durability lazy. Stop it, or use HTTP."),
            _ => error,
        })?;
        Ok(Some(Served { daemon, edge, has_delivered: Cell::new(false) }))
    }

    fn reader(&self) -> &dyn Site {
        &self.edge
    }

    /// Lets the daemon carry out a task, and returns its result.
    pub fn run<T: DeserializeOwned>(&self, task: &Task) -> Result<T> {
        self.write(Method::POST, &["tasks"], task, "result")
    }

    fn import_from(&self, sender: Option<&str>, bundle: &[u8]) -> Result<Counts> {
        let task = Task::Import { sender: sender.map(str::to_owned), base64: BASE64.encode(bundle) };
        let (new, known, pending, refused) = self.run(&task)?;
        Ok(Counts { new, known, pending, refused })
    }

    /// Calls a route, and returns one property of its answer. Afterwards reads show what it has written.
    fn write<T: DeserializeOwned>(
        &self,
        method: Method,
        segments: &[&str],
        body: &impl Serialize,
        property: &str,
    ) -> Result<T> {
        let answer: Value = self.daemon.call(method, segments, body)?;
        self.edge.renew()?;
        T::deserialize(answer.get(property).unwrap_or(&Value::Null)).map_err(unexpected)
    }
}

impl Site for Served {
    fn close(self: Box<Self>) -> Result<()> {
        self.edge.close()
    }

    fn create_stream(&self, name: &str, closed: bool) -> Result<bool> {
        self.write(Method::PUT, &["streams", name], &json!({ "closed": closed }), "created")
    }

    fn define_event(&self, stream: &str, kind: &str, schema: Option<&str>) -> Result<u32> {
        let body = BTreeMap::from([("schema", schema.map(|schema| raw("schema", schema)).transpose()?)]);
        self.write(Method::PUT, &["streams", stream, "types", kind], &body, "version")
    }

    fn define_upcast(&self, stream: &str, kind: &str, version: i32, mapping: &str) -> Result<()> {
        let body = BTreeMap::from([("mapping", raw("mapping", mapping)?)]);
        self.write(Method::PUT, &["streams", stream, "types", kind, "upcasts", &version.to_string()], &body, "")
    }

    fn append(&self, events: Vec<New>, depends_on: Option<Clock>) -> Result<Vec<Appended>> {
        #[derive(Serialize)]
        struct Transaction<'a> {
            events: Vec<NewEvent<'a>>,
            depends_on: Option<String>,
        }
        let Some(stream) = events.first().map(|event| event.stream.as_str()) else { return Ok(Vec::new()) };
        let documents = events.iter().enumerate().map(|(at, event)| new_event(event).map_err(|why| why.of_event(at)));
        let depends_on = depends_on.map(|clock| clock.to_string());
        let body = Transaction { events: documents.collect::<Result<_>>()?, depends_on };
        appended(self.write(Method::POST, &["streams", stream, "transactions"], &body, "appended")?)
    }

    fn revert(&self, stream: &str, ids: &[Uuid]) -> Result<Vec<Reverted>> {
        let reverts = self.write(Method::POST, &["streams", stream, "reverts"], &json!({ "ids": ids }), "reverts")?;
        Ok(appended(reverts)?.into_iter().map(|Appended { id, dot, .. }| Reverted { id, dot }).collect())
    }

    fn consume(
        &self,
        consumer: &str,
        stream: &str,
        types: &[String],
        events_max: usize,
        found: Found<'_, ReadEvent>,
    ) -> Result<Next> {
        self.has_delivered.set(false);
        self.reader().consume(consumer, stream, types, events_max, &mut |event| {
            self.has_delivered.set(true);
            found(event)
        })
    }

    fn consumed(&self, consumer: &str, stream: &str, next: &Next) -> Result<()> {
        if next.after.is_empty() {
            return Ok(());
        }
        let segments = ["streams", stream, "consumers", consumer, "advance"];
        let has_moved: bool =
            self.write(Method::POST, &segments, &json!({ "clock": next.after.to_string() }), "moved")?;
        if !has_moved && self.has_delivered.get() {
            let message = format!("another process has got the same events of consumer \"{consumer}\"");
            return Err(Error::new(Kind::Busy, message).hint("Run one process at a time for a consumer."));
        }
        Ok(())
    }

    fn create_view(&self, name: &str, definition: Definition, _: &Progress) -> Result<bool> {
        self.write(Method::PUT, &["views", name], &ViewDefinition::try_from(definition)?, "created")
    }

    fn rebuild_view(&self, name: &str, _: &Progress) -> Result<u64> {
        self.write(Method::POST, &["views", name, "rebuild"], &json!({}), "rows")
    }

    fn drop_view(&self, name: &str) -> Result<()> {
        self.write(Method::DELETE, &["views", name], &json!({}), "")
    }

    fn define_view(&self, name: &str, version: i32, definition: Definition) -> Result<bool> {
        let segments = ["shared-views", name, "versions", &version.to_string()];
        self.write(Method::PUT, &segments, &ViewDefinition::try_from(definition)?, "created")
    }

    fn withdraw_view(&self, name: &str) -> Result<()> {
        self.write(Method::DELETE, &["shared-views", name], &json!({}), "")
    }

    fn self_check(&self) -> Result<Vec<Walked>> {
        self.run(&Task::SelfCheck)
    }

    fn export(
        &self,
        streams: Option<&[String]>,
        since: &Clock,
        progress: &Progress,
        found: Found<'_, (Bundle, Vec<u8>)>,
    ) -> Result<()> {
        let next_number = || Ok(self.run(&Task::NextBundleNumber)?);
        self.edge.export_numbered(streams, since, progress, next_number, found)
    }

    fn import(&self, bundle: &[u8]) -> Result<Counts> {
        self.import_from(None, bundle)
    }

    fn retry_pending(&self, accept: bool) -> Result<u64> {
        self.run(&Task::RetryPending { accept })
    }

    fn accept_pending_until(&self, until: Hlc) -> Result<u64> {
        self.run(&Task::AcceptPendingUntil { until: until.to_string() })
    }

    fn dismiss_pending(&self, force: bool) -> Result<Dismissal> {
        let (transactions, left) = self.run(&Task::DismissPending { force })?;
        Ok(Dismissal { transactions, left })
    }

    fn warnings(&self, appended: &[Appended]) -> Result<Vec<String>> {
        self.reader().warnings(appended)
    }

    fn streams(&self) -> Result<Vec<StreamRow>> {
        self.reader().streams()
    }

    fn partial_before_ms(&self, view: &str) -> Result<Option<u64>> {
        self.reader().partial_before_ms(view)
    }

    fn retained_streams(&self) -> Result<Vec<RetainedStream>> {
        self.retention()
    }

    fn stream_name(&self, stream: StreamId) -> Result<Option<String>> {
        self.reader().stream_name(stream)
    }

    fn sites(&self) -> Result<Vec<KnownSite>> {
        self.reader().sites()
    }

    fn site_name(&self, site: SiteId) -> Result<String> {
        self.reader().site_name(site)
    }

    fn event_types(&self, stream: &str) -> Result<Vec<EventType>> {
        self.reader().event_types(stream)
    }

    fn read(&self, stream: &str, page: &Page, events_max: usize, found: Found<'_, ReadEvent>) -> Result<Next> {
        self.reader().read(stream, page, events_max, found)
    }

    fn await_news(&self, stream: &str) -> Result<()> {
        self.reader().await_news(stream)
    }

    fn id_of(&self, dot: &Dot) -> Result<Uuid> {
        self.reader().id_of(dot)
    }

    fn stored_data(&self, stream: &str, ids: &[Uuid]) -> Result<BTreeMap<Uuid, String>> {
        self.reader().stored_data(stream, ids)
    }

    fn unshared_warning(&self, name: &str) -> Result<Option<String>> {
        self.reader().unshared_warning(name)
    }

    fn create_reducer_view(&self, name: &str, stream: &str, reducer: &str, key: &str) -> Result<bool> {
        self.reader().create_reducer_view(name, stream, reducer, key)
    }

    fn views(&self) -> Result<Vec<(String, Definition)>> {
        self.reader().views()
    }

    fn view(&self, name: &str) -> Result<Arc<View>> {
        self.reader().view(name)
    }

    fn view_rows(&self, name: &str, range: &RowRange, at: Option<&Clock>, found: Found<'_, Row>) -> Result<()> {
        self.reader().view_rows(name, range, at, found)
    }

    fn view_history(&self, name: &str, key: &str) -> Result<Vec<Change>> {
        self.reader().view_history(name, key)
    }

    fn check_view(&self, name: &str) -> Result<Vec<(String, String)>> {
        self.reader().check_view(name)
    }

    fn view_digest(&self, name: &str) -> Result<[u8; 16]> {
        self.reader().view_digest(name)
    }

    fn path_warnings(&self, name: &str) -> Vec<String> {
        self.reader().path_warnings(name)
    }

    fn view_left_out(&self, name: &str) -> Result<Vec<(Dot, String)>> {
        self.reader().view_left_out(name)
    }

    fn now_ms(&self) -> Result<u64> {
        self.reader().now_ms()
    }

    fn health(&self, peers: &[PeerStatus]) -> Result<Vec<Finding>> {
        self.reader().health(peers)
    }

    fn site_states(&self, peers: &[PeerStatus]) -> Result<Vec<SiteStatus>> {
        self.reader().site_states(peers)
    }

    fn figures(&self) -> Result<Figures> {
        self.reader().figures()
    }

    fn clock(&self) -> Result<Clock> {
        self.reader().clock()
    }

    fn clock_at(&self, millis: u64) -> Result<Clock> {
        self.reader().clock_at(millis)
    }

    fn clock_before(&self, stream: &str, stamp: Hlc) -> Result<Clock> {
        self.reader().clock_before(stream, stamp)
    }

    fn chains(&self, dots: &[Dot]) -> Result<Vec<Option<Chain>>> {
        self.reader().chains(dots)
    }

    fn digest(&self, stream: Option<&str>) -> Result<[u8; 16]> {
        self.reader().digest(stream)
    }

    fn verify(&self, progress: &Progress) -> Result<Vec<String>> {
        self.reader().verify(progress)
    }

    fn pending(&self) -> Result<Vec<Pending>> {
        self.reader().pending()
    }
}

fn new_event(event: &New) -> Result<NewEvent<'_>> {
    Ok(NewEvent {
        kind: event.kind.clone(),
        key: event.key.clone(),
        data: Some(raw("data", &event.data)?),
        meta: event.meta.as_deref().map(|meta| raw("meta", meta)).transpose()?,
        id: event.id,
        expected_version: event.expected_version,
    })
}

fn appended(documents: Vec<documents::Appended>) -> Result<Vec<Appended>> {
    let parsed = |documents::Appended { id, dot, hlc, duplicate, version }| {
        let (id, dot) = (id.parse().map_err(unexpected)?, dot.parse().map_err(unexpected)?);
        Ok(Appended { dot, id, hlc: hlc.parse().map_err(unexpected)?, version, duplicate })
    };
    documents.into_iter().map(parsed).collect()
}

/// Marks a document, so that it is sent as it is.
fn raw<'a>(what: &str, text: &'a str) -> Result<&'a RawValue> {
    serde_json::from_str(text).map_err(|why| Error::new(Kind::Invalid, format!("the {what} is not JSON: {why}")))
}

fn unexpected(why: impl std::fmt::Display) -> Error {
    Error::new(Kind::Storage, format!("the daemon has done the work, but its answer cannot be read: {why}"))
        .hint("Restart gundb run, which may be of another version.")
}
