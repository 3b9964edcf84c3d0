//! The definitions of a stream that are in force.
//!
//! Invariants: the highest version of a type counts, then the last one in total order. A stream stays closed once it
//! was declared closed. A definition that cannot be read has no effect, and neither has an unknown property.

use std::collections::BTreeMap;

use gundb_core::{Json, Limits, STREAM_DECLARED};

/// Type of the events that define an event type.
pub const EVENT_DEFINED: &str = "EventDefined";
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
        let Ok(Json::Object(data)) = Json::parse(data, Limits { depth: Limits::DEPTH_MAX, bytes: usize::MAX }) else {
            return;
        };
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
