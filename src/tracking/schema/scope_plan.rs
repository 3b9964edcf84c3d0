//! The part of a call of `track_schema` that concerns scopes. Only the site that begins tables has a say in them.

use crate::catalog::{self, SchemaTable};
use crate::error::{Error, Result, state};
use crate::pg::boundary;
use crate::tracking::options::definitions;
use crate::tracking::schema::drift::list;
use crate::tracking::schema::outcome::Refusal;
use crate::tracking::schema::rules::Rules;
use crate::tracking::scopes::choice::{Choice, Choices, Doubt};
use crate::tracking::{links, table};
use gundb_core::tracked::options::{Scope, TableOptions};
use std::collections::BTreeMap;

#[derive(Default)]
pub struct ScopePlan {
    choices: Choices,
    /// True if the schema gets its first scopes.
    pub is_first: bool,
    /// The options for each table that are to be kept. A schema has scopes once these have `scope`.
    pub each: TableOptions,
}

impl ScopePlan {
    pub fn make(
        schema: &str,
        tables: &[SchemaTable],
        is_named: impl Fn(&SchemaTable) -> bool,
        rules: &Rules,
        options: &BTreeMap<String, TableOptions>,
        each: &TableOptions,
    ) -> Result<ScopePlan> {
        let before = definitions::for_each_table(schema)?;
        let asks = |one: &TableOptions| {
            matches!(one.scope, Some(Scope::Column(_))) || one.parent.is_some() || one.by.is_some()
        };
        let is_first = before.scope.is_none() && options.values().chain([each]).any(asks);
        if rules.beginner().is_some() && !rules.may_begin() || before.scope.is_none() && !is_first {
            let each = TableOptions { scope: None, group: None, ..each.clone() };
            let marked = options.iter().filter(|(_, one)| matches!(one.scope, Some(Scope::None(_))));
            let choices = Choices(marked.map(|(name, _)| (name.clone(), Ok(Choice::Everywhere))).collect());
            return Ok(ScopePlan { choices, each, is_first: false });
        }
        if !catalog::takes_options()? {
            let error = Error::new(state::WRONG_STATE, "scopes need version 0.5.0 of the extension");
            return Err(error.hint("ALTER EXTENSION gundb UPDATE;").into());
        }
        let each =
            TableOptions { scope: each.scope.clone().or(is_first.then_some(Scope::None(false))), ..each.clone() };
        let mut shared = Vec::new();
        for table in tables {
            let is_wanted = is_named(table) || table.why_local.is_none() && !rules.skips(&table.name);
            shared.extend((is_wanted || catalog::is_tracked(table.oid)?).then_some(table));
        }
        let mut choices = Choices::make(&shared, options, &each.clone().or(&before), is_first)?;
        for table in shared {
            let Some((tracked, verdict)) = table::find(table.oid)?.zip(choices.0.get_mut(&table.name)) else {
                continue;
            };
            let present = Choice::of(&tracked)?;
            if verdict.as_ref().is_ok_and(|choice| *choice != present) {
                let why = if tracked.is_divided() {
                    "its scopes cannot be changed"
                } else {
                    "it is tracked without scopes already"
                };
                *verdict = Err(Doubt { why: why.to_owned(), fix: None });
            }
        }
        Ok(ScopePlan { choices, is_first, each })
    }

    pub fn has_doubts(&self) -> bool {
        self.choices.0.values().any(|verdict| verdict.is_err())
    }

    /// Returns a number that is greater for a child than for its parent.
    pub fn depth(&self, table: &SchemaTable) -> Option<usize> {
        self.choices.depth(&table.name)
    }

    pub fn choice(&self, table: &SchemaTable) -> Option<Choice> {
        self.choices.0.get(&table.name)?.clone().ok()
    }

    pub fn refusal(&self, table: &SchemaTable) -> Option<Refusal> {
        let Doubt { why, fix } = self.choices.0.get(&table.name)?.clone().err()?;
        Some(Refusal { sqlstate: *state::INVALID_PARAMETER, why, fix: Vec::from_iter(fix) })
    }

    /// Names the peers that get all scopes of a group, in the first call and its dry runs.
    pub fn warn_of_wide_links(&self) -> Result<()> {
        let any_scope = |choice: &Choice| {
            if let Choice::Column { group, .. } = choice { Some(format!("{group}/\u{1}")) } else { None }
        };
        let names = Vec::from_iter(self.choices.0.values().flatten().filter_map(any_scope));
        let links = if self.is_first { links::all()? } else { Vec::new() };
        let peers = Vec::from_iter(
            links.into_iter().filter(|link| names.iter().any(|it| link.sends(it))).map(|link| link.peer),
        );
        if peers.is_empty() {
            return Ok(());
        }
        let hint = "To give one only its own, set pull and push to '{*, !*/*, */VALUE}' before the scopes begin.";
        boundary::warning_with_hint(format!("these peers get all scopes: {}", list(&peers)), hint)
    }
}
