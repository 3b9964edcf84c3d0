//! The definitions that are in force: the event types of a stream, and the names of sites.
//!
//! Invariants: the highest version of a type counts, then the last one in total order. A stream stays closed once it
//! was declared closed. A definition that cannot be read has no effect, and neither has an unknown property.

use std::collections::BTreeMap;

use gundb_core::definitions::{EVENT_DEFINED, STREAM_DECLARED};
use gundb_core::json::Object;
use gundb_core::log::Log;
use gundb_core::retention::RetainedLog;
use gundb_core::stream_name::system_stream;
use gundb_core::{Event, Json, Limits, SiteId};
use serde::de::DeserializeOwned;

/// The highest version that counts. Every site can store it, and the next one, as an integer.
const VERSION_MAX: u32 = 999_999_999;

/// The events that a stream accepts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EventTypes {
    /// True if the stream accepts only the defined types.
    pub is_closed: bool,
    /// The defined types by name.
    pub defined: BTreeMap<String, EventType>,
}

/// The version of an event type that is in force.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EventType {
    /// Number of the version.
    pub version: u32,
    /// Canonical text of its schema. None accepts any data.
    pub schema: Option<String>,
    /// The schemas of the other versions.
    pub earlier: Vec<Option<String>>,
}

impl EventTypes {
    /// Takes the type and data of the stream's next definition in total order. Its author must be this site, or one
    /// whose definitions count here.
    pub fn take(&mut self, kind: &str, data: &str) {
        let Some(data) = object(data) else { return };
        match (kind, data.get("type"), data.get("version")) {
            (STREAM_DECLARED, ..) => self.is_closed |= matches!(data.get("closed"), Some(Json::Bool(true))),
            (EVENT_DEFINED, Some(Json::String(name)), Some(version)) => {
                let schema = data.get("schema").filter(|schema| !matches!(schema, Json::Null)).map(Json::to_string);
                if let Ok(version @ ..=VERSION_MAX) = version.to_string().parse() {
                    self.define(name, version, schema);
                }
            }
            _ => {}
        }
    }

    fn define(&mut self, name: &str, version: u32, schema: Option<String>) {
        match self.defined.get_mut(name) {
            None => drop(self.defined.insert(name.to_owned(), EventType { version, schema, earlier: Vec::new() })),
            Some(known) if known.version > version => known.earlier.push(schema),
            Some(known) => {
                known.version = version;
                known.earlier.push(std::mem::replace(&mut known.schema, schema));
            }
        }
    }
}

/// The name of a site.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SiteName {
    /// The name.
    pub name: String,
    /// False if it is the first name, which the site's former identity gave it.
    pub is_own: bool,
}

/// The standing of a definition's author at this site.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Author {
    /// This site, or one of its former identities.
    Own,
    /// Another site whose definitions count here.
    Definer,
    /// Any other site.
    Stranger,
}

/// The names of sites. A site's name is the last that it has given itself; before that, the first that a definer gave
/// it, as a copy gets one from its former identity. This site takes a first name only from its former identities.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SiteNames(pub BTreeMap<SiteId, SiteName>);

impl SiteNames {
    /// Takes the author, key and data of the next [`SITE_NAMED`] in total order. `names_this_site` is true if the key
    /// is this site or one of its former identities.
    pub fn take(&mut self, by: SiteId, author: Author, key: &str, data: &str, names_this_site: bool) {
        let Some(site) = key.parse().ok().filter(|site: &SiteId| site.to_string() == key) else { return };
        let Some(Json::String(name)) = object(data).and_then(|data| data.get("name").cloned()) else { return };
        let may_name = author == Author::Own || author == Author::Definer && !names_this_site;
        if site == by || !self.0.contains_key(&site) && may_name {
            self.0.insert(site, SiteName { name, is_own: site == by });
        }
    }
}

/// Returns the authors and the data of the definitions with a key and a type, in total order. Leaves out those that
/// cannot be read.
pub(crate) fn read_all<L: Log, T: DeserializeOwned>(
    log: &L,
    key: &str,
    kind: &str,
) -> Result<Vec<(SiteId, T)>, L::Error> {
    let mut events = log.events_of_key(system_stream(), key, usize::MAX)?;
    events.retain(|event| event.kind == kind);
    events.sort_by(Event::cmp_total);
    Ok(events.iter().filter_map(|event| Some((event.dot.site, serde_json::from_str(&event.data).ok()?))).collect())
}

/// Returns true if the definitions of a site count here.
pub(crate) fn counts<L: RetainedLog>(log: &L, site: SiteId) -> Result<bool, L::Error> {
    Ok(site == log.site() || log.is_definer(&site)?)
}

fn object(data: &str) -> Option<Object> {
    match Json::parse(data, Limits { depth: Limits::DEPTH_MAX, bytes: usize::MAX }) {
        Ok(Json::Object(data)) => Some(data),
        _ => None,
    }
}
