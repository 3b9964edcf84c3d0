//! The part of a call of `track_schema` that concerns scopes. Only the site that begins tables has a say in them.

use crate::catalog::{self, SchemaTable};
use crate::error::{Error, Result, state};
use crate::tracking::declare::options::definitions;
use crate::tracking::declare::schema::outcome::Refusal;
use crate::tracking::declare::schema::rules::Rules;
use crate::tracking::declare::schema::{scope_census, scope_forecast};
use crate::tracking::scopes::choice::{Choice, Choices, Doubt};
use crate::tracking::scopes::gain::switch;
use crate::tracking::table::{self, Tracked};
use gundb_core::tracked::options::{Scope, TableOptions};
use std::collections::BTreeMap;
use std::rc::Rc;

#[derive(Default)]
pub struct ScopePlan {
    choices: Choices,
    /// The tracked tables that gain scopes, and whether each becomes a child.
    gaining: Vec<(Rc<Tracked>, bool)>,
    /// True if the schema gets its first scopes.
    pub is_first: bool,
    /// The options for each table that are to be kept. A schema has scopes once these have `scope`.
    pub each: TableOptions,
    /// The locks that the new scopes take.
    pub locks: i64,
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
            return Ok(ScopePlan { choices, each, ..ScopePlan::default() });
        }
        if !catalog::Feature::TableOptions.is_installed() {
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
        let (mut gaining, names_tables) = (Vec::new(), tables.iter().any(&is_named));
        for table in shared {
            refuse_slash(&mut choices, table, options.get(&table.name))?;
            let Some((tracked, verdict)) = table::find(table.oid)?.zip(choices.0.get_mut(&table.name)) else {
                continue;
            };
            let present = Choice::of(&tracked)?;
            let Some(choice) = verdict.as_ref().ok().filter(|choice| **choice != present) else { continue };
            let why = if present != Choice::Everywhere {
                Some("its scopes cannot be changed".to_owned())
            } else if names_tables && !is_named(table) {
                Some("it would gain scopes, but the argument tables does not name it".to_owned())
            } else {
                switch::obstacle(&tracked)?
            };
            match why {
                Some(why) => *verdict = Err(Doubt { why, fix: None }),
                None => gaining.push((tracked, matches!(choice, Choice::Child { .. }))),
            }
        }
        Ok(ScopePlan { choices, gaining, is_first, each, locks: 0 })
    }

    /// Counts the scopes of the rows, which may refuse tables.
    pub fn count(&mut self, tables: &[SchemaTable], is_dry_run: bool) -> Result<()> {
        if self.choices.0.values().flatten().any(|choice| *choice != Choice::Everywhere) && !self.is_held_up() {
            self.locks = scope_census::take(&mut self.choices, tables, is_dry_run)?;
        }
        Ok(())
    }

    /// Returns true if the call must change nothing, since tables would get scopes while others are in doubt.
    pub fn is_held_up(&self) -> bool {
        (self.is_first || !self.gaining.is_empty()) && self.choices.0.values().any(|verdict| verdict.is_err())
    }

    pub fn lock(&self) -> Result<()> {
        if self.gaining.is_empty() { Ok(()) } else { switch::lock(&self.gaining) }
    }

    pub fn gains(&self, table: &SchemaTable) -> bool {
        self.gaining.iter().any(|(tracked, _)| tracked.table == table.oid)
    }

    /// Gives a tracked table its scopes. A failure ends the call, or the table would go on reaching all sites.
    pub fn gain(&self, table: &SchemaTable) -> Result<()> {
        self.choice(table).filter(|_| self.gains(table)).map_or(Ok(()), |choice| switch::declare(table.oid, &choice))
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
        // The column `fix` is run as SQL, and these options are a person's choice.
        let why = fix.map_or_else(|| why.clone(), |options| format!("{why}. Try the options {options}"));
        Some(Refusal { sqlstate: *state::INVALID_PARAMETER, why, fix: Vec::new() })
    }

    /// Warns of what new scopes mean for peers, conflicts and children, and in a dry run for references.
    pub fn warn(&self, tables: &[SchemaTable], is_dry_run: bool) -> Result<()> {
        if !self.is_first && self.gaining.is_empty() {
            return Ok(());
        }
        let gaining = Vec::from_iter(self.gaining.iter().map(|(tracked, _)| &**tracked));
        scope_forecast::warn_of_links(&self.choices, &gaining)?;
        scope_forecast::warn_of_conflicts(&gaining)?;
        scope_forecast::warn_of_loose_children(&self.choices, tables)?;
        if is_dry_run { scope_forecast::warn_of_references(&self.choices, tables) } else { Ok(()) }
    }
}

/// Refuses a table for all sites whose stream has a slash, since the filters of scopes would keep it from them.
fn refuse_slash(choices: &mut Choices, table: &SchemaTable, options: Option<&TableOptions>) -> Result<()> {
    let Some(verdict @ Ok(Choice::Everywhere)) = choices.0.get_mut(&table.name) else { return Ok(()) };
    let stream = options.and_then(|options| options.stream.clone());
    if !catalog::is_tracked(table.oid)?
        && stream.map_or_else(|| catalog::stream_name_of_table(table.oid), Ok)?.contains('/')
    {
        let fix = serde_json::json!({ &table.name: { "scope": false, "stream": table.name.replace('/', "_") } });
        let why = "the name of its stream has a slash, so sites with scopes would not get it".to_owned();
        *verdict = Err(Doubt { why, fix: Some(fix.to_string()) });
    }
    Ok(())
}
