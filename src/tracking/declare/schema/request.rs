//! The arguments of `track_schema` that concern one table.

use crate::error::{Error, Result, internal, state};
use crate::tracking::declare::track::Options;
use crate::tracking::scopes::choice::Choice;
use crate::tracking::table::Tracked;
use gundb_core::tracked::options::TableOptions;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The way in which a table is to be tracked. `gundb.table_waiting` keeps it for the worker.
#[derive(Serialize, Deserialize, Default)]
pub struct Request {
    pub options: TableOptions,
    pub theirs: bool,
    /// True if the argument `tables` has named the table, which is then neither skipped nor local.
    pub is_named: bool,
    /// None in a schema without scopes, and at a site that only joins tables.
    pub scopes: Option<Choice>,
}

/// Parses the argument `options`.
pub fn parse_options(json: &str) -> Result<BTreeMap<String, TableOptions>> {
    TableOptions::parse_all(json).map_err(|why| {
        Error::new(state::INVALID_PARAMETER, "invalid options of tables")
            .because(why)
            .hint(r#"Write, for example, {"product": {"sum": ["on_hand"], "exclude": ["views"]}}."#)
            .into()
    })
}

impl Request {
    pub fn parse(json: &str) -> Result<Request> {
        serde_json::from_str(json).map_err(|why| internal(format!("gundb.table_waiting holds a damaged row: {why}")))
    }

    /// Returns true if there are options that `track_table_with` lacks.
    pub fn has_further_options(&self) -> bool {
        let options = &self.options;
        options.check.is_some() || options.history.is_some() || options.clone().travelling() != TableOptions::default()
    }

    pub fn to_json(&self) -> Result<String> {
        serde_json::to_string(self).map_err(|why| internal(why.to_string()))
    }

    pub fn for_tracking(&self, only_join: bool) -> Options<'_> {
        let TableOptions { sum, exclude, clash, stream, .. } = &self.options;
        Options {
            stream: stream.as_deref(),
            sum: sum.clone(),
            exclude: exclude.clone(),
            clash: *clash,
            theirs: self.theirs,
            only_join,
            scopes: self.scopes.as_ref(),
        }
    }

    /// Returns the names of the summed and of the excluded columns, as they are once the request is met.
    pub fn choices(&self, tracked: Option<&Tracked>) -> [BTreeSet<String>; 2] {
        let [sum, exclude] = tracked.map(chosen_columns).unwrap_or_default();
        let given = |names: &Option<Vec<String>>| names.as_ref().map(|names| names.iter().cloned().collect());
        [given(&self.options.sum).unwrap_or(sum), given(&self.options.exclude).unwrap_or(exclude)]
    }
}

/// Returns the names of the summed and of the excluded columns of a table.
pub fn chosen_columns(tracked: &Tracked) -> [BTreeSet<String>; 2] {
    let choices = tracked.declarations.choices();
    [choices.sum, choices.exclude].map(|properties| {
        let chosen = tracked.properties.values().filter(|(_, property)| properties.contains(property));
        chosen.map(|(name, _)| name.clone()).collect()
    })
}
