//! [`Site`] for an edge store that a daemon has: writes go through the daemon's socket, and reads to the file.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::Path;

use axum::http::Method;
use gundb_core::Clock;
use gundb_core::bundle::Bundle;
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
use crate::site::task::unreadable_answer;
use crate::site::{Found, Next, ReadEvent, Reverted, Site, SiteReader, Task};
use crate::store::{Appended, Edge, New, Options};
use crate::view::Definition;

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
        T::deserialize(answer.get(property).unwrap_or(&Value::Null)).map_err(unreadable_answer)
    }
}

impl Site for Served {
    fn reader(&self) -> &dyn SiteReader {
        &self.edge
    }

    fn run_task(&self, task: Task) -> Result<Value> {
        self.write(Method::POST, &["tasks"], &task, "result")
    }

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
        Site::consume(&self.edge, consumer, stream, types, events_max, &mut |event| {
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

    fn export(
        &self,
        streams: Option<&[String]>,
        since: &Clock,
        progress: &Progress,
        found: Found<'_, (Bundle, Vec<u8>)>,
    ) -> Result<()> {
        let next_number = || Ok(Task::NextBundleNumber.run(self)?);
        self.edge.export_numbered(streams, since, progress, next_number, found)
    }

    fn create_reducer_view(&self, name: &str, stream: &str, reducer: &str, key: &str) -> Result<bool> {
        self.edge.create_reducer_view(name, stream, reducer, key)
    }

    fn export_sealed(
        &self,
        receiver: &str,
        streams: Option<&[String]>,
        since: &Clock,
        found: Found<'_, Vec<u8>>,
    ) -> Result<()> {
        self.edge.export_sealed_by(self, receiver, streams, since, found)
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
        let id = id.parse().map_err(unreadable_answer)?;
        let dot = dot.parse().map_err(unreadable_answer)?;
        let hlc = hlc.parse().map_err(unreadable_answer)?;
        Ok(Appended { dot, id, hlc, version, duplicate })
    };
    documents.into_iter().map(parsed).collect()
}

/// Marks a document, so that it is sent as it is.
fn raw<'a>(what: &str, text: &'a str) -> Result<&'a RawValue> {
    serde_json::from_str(text).map_err(|why| Error::new(Kind::Invalid, format!("the {what} is not JSON: {why}")))
}
