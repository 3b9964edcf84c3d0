//! Streams, event types with their schemas, and names of sites, as defined by the events of the system stream.
//!
//! Invariant: only definitions by this site and by trusted peers count, by the rules of [`gundb_site::definitions`].
//! But a stream is kept here whoever declared it, since it is not a table whose name could clash.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, OnceLock};

use gundb_core::definitions::{self, Authority};
use gundb_core::definitions::{
    ACKNOWLEDGED, EVENT_DEFINED, HISTORY_CLOSED, RETENTION_SET, SITE_NAMED, STREAM_DECLARED, TABLE_SCOPED,
    TABLE_TRACKED, VIEW_DEFINED,
};
use gundb_core::schema::Schema;
use gundb_core::stream_name::{SYSTEM_STREAM, system_stream};
use gundb_core::suggest::similar;
use gundb_core::tracked::Layout;
use gundb_core::upcast::{DEFINITION_TYPES, Upcasts, ViewInput};
use gundb_core::view::Definition;
use gundb_core::view::shared::{Content, SharedViews};
use gundb_core::{Event, Json, Limits, SiteId, StreamId, StreamName};
use gundb_site::append::accepts_undefined;
use gundb_site::definitions::{Author, EventType, EventTypes, SiteNames};
use serde::Deserialize;
use serde_json::Value;

use crate::error::{Error, Kind, Result};
use crate::store::reader::Reader;

#[derive(Debug, Default)]
pub struct Definitions {
    /// Streams in this store, by name.
    pub streams: BTreeMap<String, Stream>,
    /// Names of all declared streams.
    pub known: BTreeMap<StreamId, String>,
    /// Names of shared views with a later definition that does not count here, each with the problem.
    pub ignored_views: Vec<(String, String)>,
    /// Names of shared views that would be different without the definitions of this site.
    pub own_views: BTreeSet<String>,
    /// The latest names of sites.
    pub sites: BTreeMap<SiteId, String>,
    /// Declared streams that this store does not have yet.
    pub missing: BTreeSet<String>,
    /// Views that this site and trusted sites have shared.
    pub views: SharedViews,
    /// Number of admissions, revocations and answers to them, of this site's retention settings, and of tables that
    /// have gained scopes. Each makes open sessions ask again whether they may go on.
    pub trust_events: u64,
    /// True if any site has revoked another.
    pub has_revocations: bool,
    /// True if any site has ever set a retention, or closed a history.
    pub has_retention: bool,
    /// The tables that have scopes.
    pub scoped_tables: Vec<ScopedTable>,
}

/// A table with scopes.
#[derive(Debug, Clone)]
pub struct ScopedTable {
    /// Its own stream.
    pub stream: String,
    /// The first half of its scopes' names.
    pub group: String,
    /// The site that has declared them.
    pub hub: SiteId,
    /// True if the table was shared without scopes before.
    pub has_gained: bool,
    /// Property of the scope column.
    pub column: String,
    /// The own stream of a child's parent, and each property that refers to it with the parent's.
    pub parent: Option<(String, Vec<(String, String)>)>,
}

#[derive(Debug)]
pub struct Stream {
    pub id: StreamId,
    /// Group of the stream's keys.
    pub group: u32,
    /// True if the stream accepts only defined event types.
    pub closed: bool,
    /// Columns that sites have declared, as events name them, if the stream is the history of a tracked table.
    pub table_columns: BTreeSet<String>,
    /// The columns of that table's key.
    pub table_key: Vec<String>,
    /// The names of the types of its columns.
    pub table_types: BTreeMap<String, String>,
    pub types: BTreeMap<String, Type>,
    pub input: ViewInput,
}

#[derive(Debug)]
pub struct Type {
    pub version: u32,
    /// Canonical text. None accepts any data.
    pub schema: Option<String>,
    /// Schemas of older versions.
    pub earlier: Vec<Option<String>>,
    /// Compiled on first use. The mutex allows one validation at a time.
    compiled: OnceLock<Result<Mutex<Schema>>>,
}

impl Definitions {
    /// Reads all events of the system stream.
    pub fn read(reader: &impl Reader, own: SiteId) -> Result<Definitions> {
        let mut definitions = Definitions::default();
        for (id, group, name) in reader.streams()? {
            definitions.known.insert(id, name.clone());
            definitions.streams.insert(
                name,
                Stream {
                    id,
                    group,
                    closed: false,
                    table_columns: BTreeSet::new(),
                    table_key: Vec::new(),
                    table_types: BTreeMap::new(),
                    types: BTreeMap::new(),
                    input: ViewInput::default(),
                },
            );
        }
        let mut events = Vec::new();
        for (number, head) in reader.lanes(Some(system_stream()))? {
            let counts = head.lane.site == own || reader.is_definer(&head.lane.site.0)?;
            reader.each_event((number, &head.lane), (1, head.last.seq), &mut |_, event| {
                events.extend((event.kind != ACKNOWLEDGED).then_some((counts, event)));
                Ok(true)
            })?;
        }
        events.sort_by(|(_, a), (_, b)| Event::cmp_total(a, b));
        let mut names = SiteNames::default();
        for (counts, event) in &events {
            definitions.take(event, *counts);
            if let Some(key) = event.key.as_deref().filter(|_| event.kind == SITE_NAMED) {
                let other = if *counts { Author::Definer } else { Author::Stranger };
                let author = if event.dot.site == own { Author::Own } else { other };
                names.take(event.dot.site, author, key, &event.data, key == own.to_string());
            }
            definitions.trust_events += u64::from(event.key.as_deref() == Some(gundb_trust::DEFINITIONS_KEY));
            definitions.has_revocations |= gundb_trust::revocation::is_revocation(event);
            definitions.has_retention |= [RETENTION_SET, HISTORY_CLOSED].contains(&event.kind.as_str());
            definitions.trust_events += u64::from(event.kind == RETENTION_SET && event.dot.site == own);
        }
        definitions.trust_events += definitions.gained_tables();
        definitions.sites = names.0.into_iter().map(|(site, named)| (site, named.name)).collect();
        let mut types = BTreeMap::<&str, EventTypes>::new();
        for (_, event) in
            events.iter().filter(|(counts, one)| *counts && [STREAM_DECLARED, EVENT_DEFINED].contains(&&*one.kind))
        {
            types.entry(event.key.as_deref().unwrap_or_default()).or_default().take(&event.kind, &event.data);
        }
        for (name, stream) in &mut definitions.streams {
            let EventTypes { is_closed, defined } = types.remove(name.as_str()).unwrap_or_default();
            stream.closed = is_closed;
            stream.types = defined.into_iter().map(|(name, defined)| (name, Type::of(defined))).collect();
        }
        let views = |is_heard: &dyn Fn(bool, SiteId) -> bool| {
            let views =
                events.iter().filter(|(counts, event)| is_heard(*counts, event.dot.site) && event.kind == VIEW_DEFINED);
            SharedViews::of(views.filter_map(|(_, event)| Some((event.key.as_deref()?, &*event.data))))
        };
        definitions.views = views(&|counts, _| counts);
        let own_views = views(&|counts, author| counts && author != own).ignored(&definitions.views);
        definitions.own_views = own_views.into_iter().map(|(view, _)| view.name).collect();
        let ignored = definitions.views.ignored(&views(&|_, _| true));
        definitions.ignored_views = ignored.into_iter().map(|(view, problem)| (view.name, problem)).collect();
        events.retain(|(counts, event)| *counts && DEFINITION_TYPES.contains(&event.kind.as_str()));
        for (name, stream) in &mut definitions.streams {
            let of_stream = events.iter().filter(|(_, event)| event.key.as_ref() == Some(name));
            stream.input.upcasts = Upcasts::of(of_stream.map(|(_, event)| (event.kind.as_str(), event.data.as_str())));
            (stream.input.since, stream.input.cut) = (reader.window(stream.id)?, reader.cut(stream.id)?);
        }
        Ok(definitions)
    }

    fn take(&mut self, event: &Event, counts: bool) {
        let Some(key) = event.key.as_deref() else { return };
        // Ignore unknown properties, which another version of this program may have written, and events that cannot be
        // parsed.
        let Ok(data) = serde_json::from_str::<Value>(&event.data) else { return };
        match event.kind.as_str() {
            STREAM_DECLARED if !self.streams.contains_key(key) => {
                let Some(name) = StreamName::declared_by(event) else { return };
                self.known.insert(name.id(), name.as_str().to_owned());
                self.missing.insert(name.as_str().to_owned());
            }
            // An edge node joins no table, so no site is its origin.
            TABLE_SCOPED if definitions::counts(TABLE_SCOPED, Authority::trusted_if(counts)) => {
                let group = data.get("group").and_then(Value::as_str).map(str::to_owned);
                let (stream, hub, has_gained) = (key.to_owned(), event.dot.site, !data["gained"].is_null());
                let column = data["column"].as_str().unwrap_or_default().to_owned();
                let parent = data["parent"].as_str().map(str::to_owned).zip(Vec::deserialize(&data["by"]).ok());
                self.scoped_tables.extend(group.map(|group| ScopedTable {
                    stream,
                    group,
                    hub,
                    has_gained,
                    column,
                    parent,
                }));
            }
            TABLE_TRACKED => {
                if let (Some(stream), Ok(layout)) = (self.streams.get_mut(key), Layout::deserialize(&data)) {
                    stream.table_key = layout.key;
                    stream.table_types.extend(layout.types);
                    stream.table_columns.extend(layout.columns.into_values());
                }
            }
            _ => {}
        }
    }

    /// Returns the number of tables that were shared before they had scopes.
    pub fn gained_tables(&self) -> u64 {
        self.scoped_tables.iter().filter(|table| table.has_gained).count() as u64
    }

    pub fn stream(&self, name: &str) -> Result<&Stream> {
        self.streams.get(name).ok_or_else(|| {
            let error = Error::new(Kind::NotFound, format!("stream \"{name}\" does not exist"));
            match similar(name, self.streams.keys().map(String::as_str)) {
                Some(similar) => error.hint(format!("Did you mean \"{similar}\"?")),
                None => error.hint("Create it with gundb stream create NAME."),
            }
        })
    }

    /// Returns a stream that users may write to. Rejects the system stream.
    pub fn users_stream(&self, name: &str) -> Result<&Stream> {
        if name == SYSTEM_STREAM {
            return Err(Error::new(Kind::Invalid, "cannot append to the stream of definitions")
                .hint("Use gundb stream create, gundb event define or gundb init --name."));
        }
        self.stream(name)
    }

    /// Returns the current version of a shared view, if that has this definition.
    pub fn view_version(&self, name: &str, definition: &Definition) -> Option<i32> {
        let shared = self.views.current(name)?;
        matches!(&shared.content, Content::Defined(current) if current.is_same(definition)).then_some(shared.version)
    }

    pub fn name(&self, stream: StreamId) -> Option<&str> {
        self.known.get(&stream).map(String::as_str)
    }

    /// Returns the name of a site, or its uuid if it has none.
    pub fn site_name(&self, site: SiteId) -> String {
        self.sites.get(&site).cloned().unwrap_or_else(|| site.to_string())
    }

    /// Names the origin of events in a message, as in `site "paris" in stream "orders"`.
    pub fn origin(&self, site: SiteId, stream: StreamId) -> String {
        let site = self.site_name(site);
        match self.name(stream) {
            Some(stream) => format!("site \"{site}\" in stream \"{stream}\""),
            None => format!("site \"{site}\" in an unknown stream"),
        }
    }
}

impl Stream {
    /// Replaces the data of events by its new form, after which it no longer matches their chains.
    pub fn upcast(&self, events: &mut [Event]) -> Result<()> {
        for event in events.iter_mut().filter(|event| self.input.upcasts.has_type(&event.kind)) {
            let stored =
                Json::parse(&event.data, Limits { bytes: usize::MAX, ..Limits::default() }).map_err(Error::damaged)?;
            if let Some(new) = self.input.upcasts.apply(&event.kind, &stored) {
                event.data = new.to_string();
            }
        }
        Ok(())
    }

    /// Validates data against the schema of its event type.
    pub fn check(&self, stream: &str, kind: &str, data: &Value) -> Result<()> {
        let Some(defined) = self.types.get(kind) else {
            if accepts_undefined(self.closed, kind) {
                return Ok(());
            }
            let error = Error::new(Kind::Invalid, format!("stream \"{stream}\" has no event type \"{kind}\""));
            return Err(match similar(kind, self.types.keys().map(String::as_str)) {
                Some(similar) => error.hint(format!("Did you mean \"{similar}\"?")),
                None => {
                    error.hint(format!("The stream is closed. Define the type with gundb event define {stream} {kind}"))
                }
            });
        };
        let Some(schema) = defined.compiled(kind)? else { return Ok(()) };
        // A panic during validation leaves the schema intact.
        let schema = schema.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        schema.validate(data).map_err(|why| {
            Error::new(Kind::Invalid, format!("the data does not fit event type \"{kind}\": {why}")).hint(format!(
                "To see the schema of the type's version {}: gundb event show {stream} {kind}",
                defined.version
            ))
        })
    }
}

impl Type {
    fn of(EventType { version, schema, earlier }: EventType) -> Type {
        Type { version, schema, earlier, compiled: OnceLock::new() }
    }

    fn compiled(&self, kind: &str) -> Result<Option<&Mutex<Schema>>> {
        let Some(text) = &self.schema else { return Ok(None) };
        let compile = || {
            Schema::compile(text).map(Mutex::new).map_err(|why| {
                Error::new(Kind::Invalid, format!("cannot use the schema of event type \"{kind}\": {why}"))
                    .hint("Define the type again with gundb event define.")
            })
        };
        self.compiled.get_or_init(compile).as_ref().map(Some).map_err(Clone::clone)
    }
}
