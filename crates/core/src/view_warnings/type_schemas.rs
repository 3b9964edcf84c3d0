//! The paths of a view, compared with the schemas of its stream's event types.
//!
//! Invariant: this only gives warnings. Wherever a schema does not plainly list its properties, as behind a `$ref`, it
//! may have any property.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::path::{Path, PathSegment, Root};
use crate::phrases::NO_SCHEMA;
use crate::suggest::similar;
use crate::upcast::Upcasts;
use crate::view::{View, paths};

/// Keywords by which a schema describes properties or elements in a way that is not followed here.
const OPAQUE: [&str; 6] = ["$ref", "$dynamicRef", "patternProperties", "if", "dependentSchemas", "prefixItems"];

/// The defined event types of a stream.
#[derive(Debug, Default)]
pub struct TypeSchemas {
    is_closed: bool,
    /// Schemas by type; null accepts any data.
    schemas: BTreeMap<String, Value>,
}

/// A schema's knowledge of a path.
enum Listing<'a> {
    Listed,
    /// The schema lists other properties in that place, perhaps one with a similar name.
    Missing(Option<&'a str>),
    Unknown,
}

impl TypeSchemas {
    /// Parses the newest schema of each type.
    pub fn new<'a>(is_closed: bool, types: impl IntoIterator<Item = (&'a str, Option<&'a str>)>) -> TypeSchemas {
        let parse = |text: Option<&str>| text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or(Value::Null);
        TypeSchemas {
            is_closed,
            schemas: types.into_iter().map(|(kind, text)| (kind.to_owned(), parse(text))).collect(),
        }
    }

    /// Returns a warning for each path that a view reads, and that the schemas of its types do not list.
    pub fn unlisted_paths(&self, view: &View, upcasts: &Upcasts, label: &str) -> BTreeSet<String> {
        let all = Vec::from_iter(self.schemas.keys().map(String::as_str));
        let named = Vec::from_iter(view.event_types().filter(|_| view.types.is_some() || view.query.is_some()));
        let warning = |(path, only): (&Path, Option<&str>)| {
            let named = if only.is_some() { only.as_slice() } else { named.as_slice() };
            // A query may read other types besides those that it names.
            let read = if named.is_empty() || view.query.is_some() { all.as_slice() } else { named };
            let has = |kind: &&str| self.lists(kind, &path.steps) || upcasts.stored_paths(Some(*kind), path).len() > 1;
            if path.root != Root::Data || read.iter().any(has) {
                return None;
            }
            let meant = read.iter().find_map(|kind| match self.listing(kind, &path.steps) {
                Listing::Missing(Some(name)) => Some(format!("; a similar property is \"{name}\"")),
                _ => None,
            });
            let expected = if named.is_empty() && self.is_closed { all.as_slice() } else { named };
            let all_lack = !expected.is_empty() && expected.iter().all(|kind| self.lacks(kind, &path.steps));
            let path = Path { negated: false, ..path.clone() };
            let types = only.map_or_else(|| "its event types".to_owned(), |kind| format!("type \"{kind}\""));
            (all_lack || meant.is_some()).then(|| {
                format!("view {label} reads {path}, which {NO_SCHEMA} of {types} lists{}", meant.unwrap_or_default())
            })
        };
        paths(view).into_iter().filter_map(warning).collect()
    }

    pub(super) fn defines(&self, kind: &str) -> bool {
        self.schemas.contains_key(kind)
    }

    /// Returns true if the schemas show that one of two similar paths is a slip: the one that a view reads, or the one
    /// that an event of this type has.
    pub(super) fn confirms_slip(&self, kind: &str, read: &[PathSegment], found: &[PathSegment]) -> bool {
        match self.listing(kind, read) {
            Listing::Listed => self.lacks(kind, found),
            Listing::Missing(_) => !self.schemas.keys().any(|other| self.lists(other, read)),
            Listing::Unknown => false,
        }
    }

    pub(super) fn lacks(&self, kind: &str, steps: &[PathSegment]) -> bool {
        matches!(self.listing(kind, steps), Listing::Missing(_))
    }

    fn lists(&self, kind: &str, steps: &[PathSegment]) -> bool {
        matches!(self.listing(kind, steps), Listing::Listed)
    }

    fn listing(&self, kind: &str, steps: &[PathSegment]) -> Listing<'_> {
        let mut schemas = Vec::from_iter(self.schemas.get(kind));
        for step in steps {
            let outer = with_branches(schemas);
            let under = |keyword: &str| Vec::from_iter(outer.iter().copied().filter_map(|schema| schema.get(keyword)));
            let properties = Vec::from_iter(under("properties").into_iter().filter_map(Value::as_object));
            schemas = match step {
                PathSegment::Name(name) => properties.iter().copied().filter_map(|listed| listed.get(name)).collect(),
                PathSegment::Index(_) => under("items"),
            };
            if schemas.is_empty() {
                let PathSegment::Name(name) = step else { return Listing::Unknown };
                let may_have = properties.is_empty()
                    || OPAQUE.iter().any(|keyword| !under(keyword).is_empty())
                    || under("additionalProperties").iter().any(|others| others.as_bool() != Some(false))
                    || under("required").into_iter().filter_map(Value::as_array).flatten().any(|one| one == name);
                let names = properties.into_iter().flat_map(|listed| listed.keys()).map(String::as_str);
                return if may_have { Listing::Unknown } else { Listing::Missing(similar(name, names)) };
            }
        }
        Listing::Listed
    }
}

/// Returns the schemas together with all that they combine.
fn with_branches(mut rest: Vec<&Value>) -> Vec<&Value> {
    let mut all = Vec::new();
    while let Some(schema) = rest.pop() {
        rest.extend(
            ["allOf", "anyOf", "oneOf"].into_iter().filter_map(|keyword| schema.get(keyword)?.as_array()).flatten(),
        );
        all.push(schema);
    }
    all
}
