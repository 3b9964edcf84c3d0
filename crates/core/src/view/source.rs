//! The definition of a view as its author wrote it, which sites store and share.
//!
//! Invariant: a query is stored in place of the columns, as a JSON string, and its [`Rules`] in place of the filter. So
//! whatever stores, dumps or compares definitions handles queries too.

use serde::{Deserialize, Serialize};

use super::definition::View;
use super::example::example;
use super::query::{QueryError, Rules, Settings};
use crate::json::{Json, Limits};
use crate::phrases::TRACKED_TABLE;

/// Definition of a view: the parameters of `gundb.create_view` and `gundb.set_view_begin`, or a query.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Definition {
    /// Name of the stream.
    pub stream: String,
    /// Expression that groups the events. For a query, the names of the key's columns.
    pub key: String,
    /// Columns as JSON text, which keeps their order and spelling; or a query as a JSON string.
    pub columns: String,
    /// Event types that the view includes. None includes all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub types: Option<Vec<String>>,
    /// Condition that events must also meet; or the rules of a query, as JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub filter: Option<String>,
    /// Event types that delete a row.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub delete: Vec<String>,
    /// Event types that begin a row. If there are none, any event does.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub begin: Vec<String>,
    /// True if a site refuses to append events that the view cannot fold. Such events from other sites are always left
    /// out instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub strict: bool,
}

/// Error in the definition of a view.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct DefinitionError {
    /// Description of the error.
    pub message: String,
    /// Remedy, as a sentence.
    pub hint: String,
}

impl From<QueryError> for DefinitionError {
    fn from(error: QueryError) -> DefinitionError {
        DefinitionError { message: format!("invalid query of the view: {error}"), hint: error.hint }
    }
}

/// Returns the query that is stored in place of a view's columns, if it is one.
pub fn stored_query(columns: &str) -> Option<String> {
    let is_string = columns.trim_start().starts_with('"');
    match is_string.then(|| Json::parse(columns, Limits::default()))? {
        Ok(Json::String(query)) => Some(query),
        _ => None,
    }
}

impl Definition {
    /// Returns the definition of the view that a `SELECT` describes. The site that takes it [fixes](Definition::fixed)
    /// its rules.
    pub fn of_query(text: &str, strict: bool) -> Result<Definition, DefinitionError> {
        Ok(Definition::of_view(&View::of_compiled(text, None)?, text, &Rules::default(), strict))
    }

    /// Returns the definition of a query under its rules.
    pub(super) fn with_rules(text: &str, rules: &Rules, strict: bool) -> Result<Definition, DefinitionError> {
        Ok(Definition::of_view(&View::of_compiled(text, Some(rules))?, text, rules, strict))
    }

    fn of_view(view: &View, text: &str, rules: &Rules, strict: bool) -> Definition {
        let key = match view.key.0.as_slice() {
            [part] if view.key.event_key().is_some() && part.name == "key" => "@key".to_owned(),
            parts => parts.iter().map(|part| part.name.as_str()).collect::<Vec<_>>().join(", "),
        };
        let stream = view.query.as_ref().map(|query| query.stream().to_owned()).unwrap_or_default();
        let columns = Json::String(text.trim().to_owned()).to_string();
        let filter = serde_json::to_string(rules).ok().filter(|_| *rules != Rules::default());
        Definition { stream, key, columns, filter, strict, ..Definition::default() }
    }

    /// Gives a new query the rules that follow from a site's settings. Any other definition stays as it is.
    pub fn fixed(self, settings: &Settings<'_>) -> Result<Definition, DefinitionError> {
        let Some(text) = self.query().filter(|_| self.filter.is_none()) else { return Ok(self) };
        let view = View::of_compiled(&text, None)?;
        if Definition::of_view(&view, &text, &Rules::default(), self.strict) != self {
            return self.parse().map(|_| self);
        }
        Definition::with_rules(&text, &view.query.map(|query| query.rules(settings)).unwrap_or_default(), self.strict)
    }

    /// Like [`Definition::of_query`], for a query that names a tracked table, whose stream has changes instead of rows.
    /// Refuses it, unless gundb 0.4 accepted its form; then also returns the warning. `history` names the changes.
    pub fn over_table(
        text: &str,
        strict: bool,
        history: &str,
    ) -> Result<(Definition, DefinitionError), DefinitionError> {
        let problem = DefinitionError {
            message: format!("the query names a {TRACKED_TABLE}, and would read its changes instead of its rows"),
            hint: format!(
                "For the rows, use CREATE VIEW or CREATE MATERIALIZED VIEW. For the changes, select FROM {history}."
            ),
        };
        match View::of_compiled(text, None).ok().and_then(|view| view.query) {
            Some(query) if query.is_plain() => Ok((Definition::of_query(text, strict)?, problem)),
            _ => Err(problem),
        }
    }

    /// Returns the rules of a query. Other views have none.
    pub fn rules(&self) -> Result<Rules, DefinitionError> {
        let text = self.filter.as_deref().filter(|_| self.query().is_some());
        text.map_or(Ok(Rules::default()), serde_json::from_str).map_err(|why| DefinitionError {
            message: format!("invalid rules of the view: {why}"),
            hint: "Update gundb, or define the view again.".to_owned(),
        })
    }

    /// Returns the text of the view's query, if it has one.
    pub fn query(&self) -> Option<String> {
        stored_query(&self.columns)
    }

    /// Parses the definition.
    pub fn parse(&self) -> Result<View, DefinitionError> {
        fn invalid<E: std::fmt::Display>(what: &'static str) -> impl Fn(E) -> DefinitionError {
            move |why| DefinitionError {
                message: format!("invalid {what} of the view: {why}"),
                hint: example(what).to_owned(),
            }
        }
        if let Some(query) = self.query() {
            let rules = self.rules()?;
            let view = View::of_compiled(&query, Some(&rules))?;
            if Definition::of_view(&view, &query, &rules, self.strict) != *self {
                return Err(invalid("columns")("expected an object of columns"));
            }
            return Ok(view);
        }
        let view = View {
            key: self.key.parse().map_err(invalid("key"))?,
            filter: self.filter.as_deref().map(str::parse).transpose().map_err(invalid("filter"))?,
            types: self.types.clone(),
            deletes: self.delete.clone(),
            begins: self.begin.clone(),
            columns: self.columns.parse().map_err(invalid("columns"))?,
            query: None,
        };
        let hint = "Remove it from --begin.".to_owned();
        view.check_begins().map_err(|why| DefinitionError { message: why.to_string(), hint })?;
        Ok(view)
    }

    /// Returns true if two definitions differ at most in spelling and rules, so that repeating one changes nothing.
    pub fn is_same(&self, other: &Definition) -> bool {
        let bare =
            |one: &Definition| one.query().map_or_else(|| one.parse().ok(), |text| View::of_compiled(&text, None).ok());
        let is_alike = || bare(self).is_some_and(|own| Some(own) == bare(other));
        self == other || (&self.stream, self.strict) == (&other.stream, other.strict) && is_alike()
    }
}
