//! Definitions made by this site: streams, event types and its name, stored as events of the system stream.

use std::str::FromStr;

use gundb_core::definitions::{EVENT_DEFINED, SITE_NAMED, STREAM_DECLARED, UPCAST_DEFINED};
use gundb_core::limits::TYPE_BYTES_MAX;
use gundb_core::schema::Schema;
use gundb_core::upcast::{Upcast, UpcastError};
use gundb_core::{Json, Limits, StreamName};
use gundb_replication::signatures::before_new_identity;
use gundb_trust::signatures::{has_secret, signing_key};
use serde_json::json;

use crate::error::{Error, Kind, Result};
use crate::store::transaction::StoreTransaction;
use crate::store::{Edge, append, apply};

/// Maximum bytes of a schema.
const SCHEMA_BYTES_MAX: usize = 1 << 20;
/// Maximum bytes of a site's name.
const NAME_BYTES_MAX: usize = 255;

impl Edge {
    /// Declares a stream, or closes an existing one. A closed stream cannot be opened again. Returns false if the
    /// stream was already as requested.
    pub fn create_stream(&self, name: &str, closed: bool) -> Result<bool> {
        let name = StreamName::from_str(name).map_err(|why| Error::new(Kind::Invalid, why.to_string()))?;
        self.writer.call(false, move |writing| {
            let name = name.as_str();
            // Use the same error as for all other commands on the system stream.
            if name == gundb_core::stream_name::SYSTEM_STREAM {
                writing.state.definitions.users_stream(name)?;
            }
            if writing.state.definitions.streams.get(name).is_some_and(|stream| stream.closed || !closed) {
                return Ok(false);
            }
            append::define(writing, STREAM_DECLARED, name, &json!({ "name": name, "closed": closed }))?;
            // Events of the stream may have arrived before its declaration.
            if writing.state.has_pending {
                apply::retry(writing, None)?;
            }
            Ok(true)
        })
    }

    /// Defines an event type or a new version of it. Returns the version, which stays the same for an unchanged schema.
    pub fn define_event(&self, stream: &str, kind: &str, schema: Option<&str>) -> Result<u32> {
        let schema = schema.map(canonical_schema).transpose()?;
        if kind.is_empty() || kind.len() > TYPE_BYTES_MAX {
            return Err(Error::new(Kind::Invalid, format!("an event's type must have 1 to {} bytes", TYPE_BYTES_MAX)));
        }
        let (stream, kind) = (stream.to_owned(), kind.to_owned());
        self.writer.call(false, move |writing| {
            let known = writing.state.definitions.users_stream(&stream)?.types.get(&kind);
            let mut version = 1;
            if let Some(known) = known {
                if same_schema(known.schema.as_deref(), schema.as_deref()) {
                    return Ok(known.version);
                }
                version = known.version + 1;
            }
            let parsed = schema.as_deref().map(serde_json::from_str::<serde_json::Value>).transpose();
            let parsed =
                parsed.map_err(|why| Error::new(Kind::Invalid, format!("the schema is not valid JSON: {why}")))?;
            let data = json!({ "stream": stream, "type": kind, "version": version, "schema": parsed });
            append::define(writing, EVENT_DEFINED, &stream, &data)?;
            Ok(version)
        })
    }

    /// Defines the upcast to a version of an event type, unless it exists, and rebuilds the stream's views.
    pub fn define_upcast(&self, stream: &str, kind: &str, version: i32, mapping: &str) -> Result<()> {
        let refusal =
            |why: UpcastError| Error::new(Kind::Invalid, format!("cannot define the upcast: {why}")).hint(why.hint());
        let (stream, upcast) = (stream.to_owned(), Upcast::new(kind, version, mapping).map_err(refusal)?);
        let data = json!({ "type": kind, "version": version, "mapping": serde_json::Value::from(&upcast.mapping) });
        self.writer.call(false, move |writing| {
            if writing.state.definitions.users_stream(&stream)?.input.upcasts.check(&upcast).map_err(refusal)? {
                append::define(writing, UPCAST_DEFINED, &stream, &data)?;
            }
            Ok(())
        })
    }

    /// Names this site.
    pub fn name_site(&self, name: &str) -> Result<()> {
        if name.is_empty() || name.len() > NAME_BYTES_MAX || name.chars().any(char::is_control) {
            let message = format!("a site's name must have 1 to {NAME_BYTES_MAX} bytes, and no control characters");
            return Err(Error::new(Kind::Invalid, message));
        }
        let name = name.to_owned();
        self.writer.call(false, move |writing| name_site(writing, &name))
    }

    /// Turns a copy of a store into a new site with this name. Events keep the site that wrote them.
    pub fn new_identity(&self, name: &str) -> Result<()> {
        let site = uuid::Builder::from_random_bytes(crate::store::transaction::random()?).into_uuid();
        if self.directory().is_some() {
            let key = self.decide(|keys| if has_secret(keys)? { signing_key(keys) } else { Ok((None, Vec::new())) })?;
            let writes = self.read_keys(|keys| before_new_identity(keys, key))?;
            self.writer.call(true, move |writing| super::signatures::write(writing, writes.clone()))?;
            self.decide(|keys| gundb_trust::new_identity(keys, gundb_core::SiteId(site)))?;
        }
        self.writer.call(true, move |writing| {
            writing.change();
            writing.tables.meta.insert(crate::store::meta_keys::SITE, site.as_bytes().as_slice())?;
            writing.state.site = gundb_core::SiteId(site);
            (writing.state.run, writing.state.epoch) = (None, 0);
            // Definitions by the old identity stay valid.
            keep_definers(writing)
        })?;
        self.name_site(name)
    }
}

pub(super) fn name_site(writing: &mut StoreTransaction<'_, '_>, name: &str) -> Result<()> {
    let site = writing.state.site;
    if writing.state.definitions.sites.get(&site).is_some_and(|present| present == name) {
        return Ok(());
    }
    append::define(writing, SITE_NAMED, &site.to_string(), &json!({ "site": site.to_string(), "name": name }))
}

/// Trusts all authors of the definitions in the store, so that these stay valid.
fn keep_definers(writing: &mut StoreTransaction<'_, '_>) -> Result<()> {
    let system = gundb_core::stream_name::system_stream();
    let sites: Vec<_> = writing.state.lanes.keys().filter(|lane| lane.stream == system).map(|lane| lane.site).collect();
    for site in sites {
        writing.tables.definer.insert(site.0.as_bytes(), ())?;
    }
    writing.learn()
}

fn canonical_schema(text: &str) -> Result<String> {
    let invalid = |why: String| Error::new(Kind::Invalid, format!("invalid schema: {why}"));
    let limits = Limits { bytes: SCHEMA_BYTES_MAX, ..Limits::default() };
    let json = Json::parse(text, limits).map_err(|why| invalid(why.to_string()))?;
    Schema::compile(text).map_err(|why| {
        invalid(why.to_string()).hint(
            "It must be a JSON Schema, draft 2020-12, that refers to nothing outside \
                                       itself.",
        )
    })?;
    json.to_text(SCHEMA_BYTES_MAX).map_err(|why| invalid(why.to_string()))
}

/// Returns true if both schemas are the same JSON document.
pub fn same_schema(a: Option<&str>, b: Option<&str>) -> bool {
    let canonical = |text: &str| Json::parse(text, Limits::default()).ok();
    a.map(canonical) == b.map(canonical)
}
