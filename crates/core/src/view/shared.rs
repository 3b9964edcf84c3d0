//! Views whose definitions travel between sites, as events of the system stream.
//!
//! Invariant: of the trusted definitions of a name, the highest version counts. Within a version a withdrawal counts
//! before a definition, and otherwise the last in total order. A definition that this release cannot read still counts,
//! so that no site takes an older one for current.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};

use super::query::Rules;
use super::source::{Definition, DefinitionError};
use crate::limits::{NAME_BYTES_MAX, is_name};
use crate::phrases::ACCEPT_OWN;

/// Version of the language of queries and columns.
const LANGUAGE: u64 = 1;
/// Version of the queries that have rules. Without these, gundb 0.4 would compute other rows.
const LANGUAGE_WITH_RULES: u64 = 2;

/// One version of a shared view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SharedView {
    /// Name of the view at every site.
    pub name: String,
    /// Version, from 1.
    pub version: i32,
    /// Name of the stream.
    pub stream: String,
    /// Definition of this version.
    pub content: Content,
    /// Data of the event. A site records it once it has built, dropped or declined this version.
    pub data: String,
}

/// Content of a version of a shared view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Content {
    /// The view has this definition.
    Defined(Definition),
    /// The view is withdrawn.
    Withdrawn,
    /// This release cannot read the definition, for this reason.
    Unreadable(String),
}

/// The trusted definitions of each name, in total order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SharedViews(BTreeMap<String, Vec<SharedView>>);

/// Decision about a definition that a user gives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// A new definition, which must be appended.
    New,
    /// The current version.
    Current,
    /// An outdated version; the notice says why.
    Outdated(String),
    /// Its version has another definition.
    Conflict(DefinitionError),
}

impl SharedView {
    /// Returns a version with a definition. Fails if the name or the version is invalid.
    pub fn new(name: &str, version: i32, definition: Definition) -> Result<SharedView, DefinitionError> {
        let invalid = |message: String, hint: &str| Err(DefinitionError { message, hint: hint.to_owned() });
        if !is_view_name(name) {
            let message = format!("a shared view's name must have 1 to {NAME_BYTES_MAX} bytes, and no dot");
            return invalid(message, "Each site creates it in the schema of its stream's table.");
        }
        if version < 1 {
            return invalid(format!("invalid version {version} of a view"), "Versions begin with 1.");
        }
        let body = match definition.query() {
            Some(query) if definition.filter.is_some() => {
                json!({ "query": query, "strict": definition.strict, "rules": definition.rules()? })
            }
            Some(query) => json!({ "query": query, "strict": definition.strict }),
            None => json!({ "view": definition }),
        };
        Ok(SharedView::with_data(name, version, definition.stream.clone(), Content::Defined(definition), body))
    }

    /// Returns the withdrawal of this version.
    pub fn withdrawal(&self) -> SharedView {
        let body = json!({ "withdrawn": true });
        SharedView::with_data(&self.name, self.version, self.stream.clone(), Content::Withdrawn, body)
    }

    fn with_data(name: &str, version: i32, stream: String, content: Content, mut body: Value) -> SharedView {
        let language = language_of(&body);
        if let Value::Object(members) = &mut body {
            let head = [("name", json!(name)), ("version", json!(version)), ("language", json!(language))];
            members.extend(head.map(|(member, value)| (member.to_owned(), value)));
        }
        SharedView { name: name.to_owned(), version, stream, content, data: body.to_string() }
    }

    /// Reads the key and data of an event. None if it has no valid name and version.
    fn read(stream: &str, data: &str) -> Option<SharedView> {
        let body: Value = serde_json::from_str(data).ok()?;
        let name = body.get("name")?.as_str().filter(|name| is_view_name(name))?.to_owned();
        let version = i32::try_from(body.get("version")?.as_i64()?).ok()?;
        let content = match body.get("withdrawn") {
            Some(Value::Bool(true)) => Content::Withdrawn,
            _ => read_definition(stream, &body).map_or_else(Content::Unreadable, Content::Defined),
        };
        Some(SharedView { name, version, stream: stream.to_owned(), content, data: data.to_owned() })
    }
}

fn is_view_name(name: &str) -> bool {
    is_name(name) && !name.contains('.')
}

fn language_of(body: &Value) -> u64 {
    if body.get("rules").is_some() { LANGUAGE_WITH_RULES } else { LANGUAGE }
}

fn read_definition(stream: &str, body: &Value) -> Result<Definition, String> {
    if body.get("language").and_then(Value::as_u64) != Some(language_of(body)) {
        return Err("it needs a later release of gundb".to_owned());
    }
    let definition = match (body.get("query").and_then(Value::as_str), body.get("view")) {
        (Some(query), _) => {
            let rules = body.get("rules").map(Rules::deserialize).transpose().map_err(|why| why.to_string())?;
            Definition::with_rules(query, &rules.unwrap_or_default(), body.get("strict") == Some(&Value::Bool(true)))
        }
        (None, view) => {
            let definition = Definition::deserialize(view.unwrap_or(&Value::Null)).map_err(|why| why.to_string())?;
            definition.parse().map(|_| definition)
        }
    };
    let definition = definition.map_err(|why| why.message)?;
    if definition.stream == stream { Ok(definition) } else { Err("it names two streams".to_owned()) }
}

impl SharedViews {
    /// Reads the keys and data of the trusted events of type [`VIEW_DEFINED`], which must be in total order.
    pub fn of<'a>(events: impl IntoIterator<Item = (&'a str, &'a str)>) -> SharedViews {
        let mut all = SharedViews::default();
        for view in events.into_iter().filter_map(|(stream, data)| SharedView::read(stream, data)) {
            all.0.entry(view.name.clone()).or_default().push(view);
        }
        all
    }

    /// Returns the version of a view that counts.
    pub fn current(&self, name: &str) -> Option<&SharedView> {
        self.0.get(name)?.iter().max_by_key(|view| (view.version, view.content == Content::Withdrawn))
    }

    /// Returns the version that counts of each view, by name.
    pub fn iter(&self) -> impl Iterator<Item = &SharedView> {
        self.0.keys().filter_map(|name| self.current(name))
    }

    /// Returns the definitions that would count if all sites were trusted, and do not count here, each with the
    /// problem. `anybodys` has the definitions of all sites.
    pub fn ignored(&self, anybodys: &SharedViews) -> Vec<(SharedView, String)> {
        let is_ignored = |view: &&SharedView| match self.current(&view.name) {
            Some(current) => match (&current.content, &view.content) {
                (Content::Defined(current), Content::Defined(other)) => !current.is_same(other),
                (current, other) => current != other,
            },
            None => view.content != Content::Withdrawn,
        };
        let problem = |view: &SharedView| {
            let what = if view.content == Content::Withdrawn { "the withdrawal of version" } else { "version" };
            format!(
                "{what} {} is ignored here, because a site with {ACCEPT_OWN} wrote it, but it counts at that site; \
                 define a higher version here",
                view.version
            )
        };
        anybodys.iter().filter(is_ignored).map(|view| (view.clone(), problem(view))).collect()
    }

    /// Returns true if any version of a view has this definition. A local view that has one is the shared view.
    pub fn has_definition(&self, name: &str, local: &Definition) -> bool {
        let is_it = |view: &SharedView| matches!(&view.content, Content::Defined(shared) if shared.is_same(local));
        self.0.get(name).is_some_and(|versions| versions.iter().any(is_it))
    }

    /// Decides about a definition that a user gives.
    pub fn judge(&self, new: &SharedView) -> Verdict {
        let Some(current) = self.current(&new.name).filter(|current| current.version >= new.version) else {
            return Verdict::New;
        };
        let (name, version, next) = (&current.name, current.version, current.version.saturating_add(1));
        match (&current.content, &new.content) {
            (Content::Withdrawn, _) => Verdict::Outdated(format!(
                "view \"{name}\" was withdrawn, skipping; version {next} would define it again"
            )),
            _ if version > new.version => {
                Verdict::Outdated(format!("view \"{name}\" already has version {version}, skipping"))
            }
            (Content::Defined(current), Content::Defined(new)) if current.is_same(new) => Verdict::Current,
            _ => Verdict::Conflict(DefinitionError {
                message: format!("version {version} of view \"{name}\" has a different definition"),
                hint: format!("To replace it at all sites, give version {next}."),
            }),
        }
    }
}
