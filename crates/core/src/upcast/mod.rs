//! Upcasts: declarative mappings by which readers see old events in a new form.
//!
//! Invariant: the new form is a function of an event's type and data and of the definitions held, and it always exists.
//! Events carry no version, so every rule is tried on every event of its type, whoever wrote it and when.
//!
//! | file | contents |
//! |---|---|
//! | `mapping` | the JSON of a mapping, and its errors |
//! | `rule` | the effect of one rule on data and on paths |
//! | `input` | [`ViewInput`]: the events that a view reads, and their form |
//! | `document` | the new form of single values, for views |

mod document;
mod input;
mod mapping;
mod rule;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use crate::definitions::{TABLE_TRACKED, UPCAST_DEFINED};
use crate::json::{Json, Limits};
use crate::limits::TYPE_BYTES_MAX;
use crate::path::{Document, EventView, Path, PathSegment, Root};
use crate::phrases::AN_UPCAST;
use crate::view::{Reading, View};
use document::{RuleGroup, UpcastDocument};
pub use input::ViewInput;
pub use mapping::UpcastError;
use rule::Rule;

/// Types of the definitions on which the upcasts of a stream depend.
pub const DEFINITION_TYPES: [&str; 2] = [UPCAST_DEFINED, TABLE_TRACKED];

/// The mapping that leads to one version of an event type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Upcast {
    /// The event type.
    pub kind: String,
    /// Position among the upcasts of the type.
    pub version: i32,
    /// The rules as they were given.
    pub mapping: Json,
    rules: Vec<Rule>,
}

impl Upcast {
    /// Checks and parses an upcast. An empty mapping withdraws the upcast with its version.
    pub fn new(kind: &str, version: i32, mapping: &str) -> Result<Upcast, UpcastError> {
        if kind.is_empty() || kind.len() > TYPE_BYTES_MAX {
            return Err(UpcastError::TypeLength);
        }
        if kind.starts_with("gundb.") {
            return Err(UpcastError::OwnType(kind.to_owned()));
        }
        if version < 1 {
            return Err(UpcastError::Version(version));
        }
        let (mapping, rules) = mapping::parse(mapping)?;
        Ok(Upcast { kind: kind.to_owned(), version, mapping, rules })
    }

    /// Returns the data of the upcast's definition, as canonical text.
    pub fn data(&self) -> String {
        let kind = Json::String(self.kind.clone());
        format!(r#"{{"type": {kind}, "mapping": {}, "version": {}}}"#, self.mapping, self.version)
    }

    fn from_data(data: &str) -> Option<Upcast> {
        let Json::Object(data) = Json::parse(data, Limits::default()).ok()? else { return None };
        let (Json::String(kind), Json::Number(version)) = (data.get("type")?, data.get("version")?) else {
            return None;
        };
        Upcast::new(kind, version.as_str().parse().ok()?, &data.get("mapping")?.to_string()).ok()
    }
}

/// The upcasts that apply to a stream.
#[derive(Debug, Clone, Default)]
pub struct Upcasts {
    /// Upcasts by type and version.
    all: BTreeMap<(String, i32), Upcast>,
    /// Rules of all versions, by type.
    groups: BTreeMap<String, Vec<RuleGroup>>,
    is_tracked: bool,
}

impl PartialEq for Upcasts {
    fn eq(&self, other: &Upcasts) -> bool {
        self.all == other.all
    }
}

impl Upcasts {
    /// Returns true if the stream is the history of a tracked table, which has no upcasts.
    pub fn is_tracked(&self) -> bool {
        self.is_tracked
    }

    /// Collects the upcasts from the types and data of a stream's trusted definitions, which must be in total order.
    /// The last one for a type and version counts, and invalid ones are ignored. The stream of a tracked table has
    /// none, even if a site defined one before it knew of the table.
    pub fn of<'a>(definitions: impl IntoIterator<Item = (&'a str, &'a str)>) -> Upcasts {
        let mut all = BTreeMap::new();
        for (kind, data) in definitions {
            match kind {
                TABLE_TRACKED => return Upcasts { is_tracked: true, ..Upcasts::default() },
                UPCAST_DEFINED => all.extend(Upcast::from_data(data).map(|new| ((new.kind.clone(), new.version), new))),
                _ => {}
            }
        }
        all.retain(|_, upcast: &mut Upcast| !upcast.rules.is_empty());
        let mut groups = BTreeMap::new();
        for upcast in all.values() {
            let groups = groups.entry(upcast.kind.clone()).or_default();
            upcast.rules.iter().for_each(|rule| RuleGroup::add(groups, rule));
        }
        Upcasts { all, groups, ..Upcasts::default() }
    }

    /// Returns the upcasts, ordered by type and version.
    pub fn iter(&self) -> impl Iterator<Item = &Upcast> {
        self.all.values()
    }

    /// Returns whether there are no upcasts.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Returns whether an event type has upcasts.
    pub fn has_type(&self, kind: &str) -> bool {
        self.groups.contains_key(kind)
    }

    /// Checks an upcast that is about to be defined against the others. Returns whether it changes anything.
    pub fn check(&self, new: &Upcast) -> Result<bool, UpcastError> {
        if self.is_tracked {
            return Err(UpcastError::Tracked);
        }
        let of_type = self.iter().filter(|upcast| upcast.kind == new.kind);
        let mut versions: BTreeMap<_, _> = of_type.map(|upcast| (upcast.version, upcast.rules.as_slice())).collect();
        if versions.insert(new.version, &new.rules).unwrap_or_default() == new.rules {
            return Ok(false);
        }
        let rules = versions.into_iter().flat_map(|(version, rules)| rules.iter().map(move |rule| (version, rule)));
        let rules: Vec<_> = rules.collect();
        for (at, &(version, earlier)) in rules.iter().enumerate() {
            // Conflicts between concurrent definitions must not prevent their correction.
            let mut later = rules.iter().skip(at + 1).filter(|(other, _)| [version, *other].contains(&new.version));
            if let Some(path) = later.find_map(|(_, later)| earlier.conflict_with(later)) {
                return Err(UpcastError::Conflict { path: mapping::text(path), version });
            }
        }
        Ok(true)
    }

    /// Returns the data of an event in its new form. None if its type has no upcast, or if the data is not an object.
    pub fn apply(&self, kind: &str, data: &dyn Document) -> Option<Json> {
        whole(self.groups.get(kind)?, data)
    }

    /// Reads an event for a view, in its new form. A path of the view whose value was moved leads to the new place.
    fn read(&self, view: &View, event: &EventView<'_>) -> Reading {
        match self.groups.get(event.kind) {
            Some(groups) if event.data.is_object() => {
                view.read(&EventView { data: &UpcastDocument { groups, stored: event.data }, ..*event })
            }
            _ => view.read(event),
        }
    }

    /// Returns a warning for each value that a view's query reads at its old path and at its new one. Both lead to the
    /// value, so a query that adds them up counts it twice.
    pub fn read_twice(&self, view: &View, label: &str) -> BTreeSet<String> {
        let paths = || view.query.iter().flat_map(|query| query.paths()).filter(|path| path.root == Root::Data);
        let mut warnings = BTreeSet::new();
        for rule in self.groups.values().flatten().flat_map(|group| &group.rules) {
            for old in paths() {
                let moved = rule.destination_of(&old.steps);
                if let Some(new) = paths().find(|new| Some(&new.steps) == moved.as_ref()) {
                    warnings
                        .insert(format!("view {label} reads {old} and {new}, which {AN_UPCAST} makes the same value"));
                }
            }
        }
        warnings
    }

    /// Returns the event types that have upcasts.
    pub fn kinds(&self) -> impl Iterator<Item = &str> {
        self.groups.keys().map(String::as_str)
    }

    /// Returns each path that a rule for an event type empties, and where the value goes unless it is dropped.
    pub fn removals(&self, kind: &str) -> impl Iterator<Item = (&[PathSegment], Option<&[PathSegment]>)> {
        self.groups.get(kind).into_iter().flatten().flat_map(|group| &group.rules).filter_map(Rule::removal)
    }

    /// Returns the paths in stored events from which the value at a path of the new form may come, including the path
    /// itself. An old path also stands for its new one, as in views. `kind` selects one event type;
    /// None stands for any.
    pub fn stored_paths(&self, kind: Option<&str>, path: &Path) -> Vec<Path> {
        let mut all = BTreeSet::from([path.steps.clone()]);
        let applies = |of: &str| path.root == Root::Data && kind.is_none_or(|kind| kind == of);
        for group in self.groups.iter().filter(|(of, _)| applies(of)).flat_map(|(_, groups)| groups) {
            let mut paths = BTreeSet::from([path.steps.clone()]);
            for rule in &group.rules {
                paths.extend(paths.iter().filter_map(|path| rule.destination_of(path)).collect::<Vec<_>>());
            }
            for rule in group.rules.iter().rev() {
                paths.extend(paths.iter().filter_map(|path| rule.source_of(path)).collect::<Vec<_>>());
            }
            all.append(&mut paths);
        }
        all.into_iter().map(|steps| Path { steps, ..*path }).collect()
    }
}

fn whole(groups: &[RuleGroup], data: &dyn Document) -> Option<Json> {
    let Json::Object(object) = data.at(&[])?.into_owned() else { return None };
    Some(Json::Object(groups.iter().fold(object, |object, group| group.apply(object))))
}
