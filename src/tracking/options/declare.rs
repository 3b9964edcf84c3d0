//! The options of a call of `track_schema`, beyond those of `track_table_with`; and `table_options`.

use crate::catalog;
use crate::error::{Error, Result, internal, state};
use crate::pg::call::ret;
use crate::sql_function;
use crate::state::transaction;
use crate::tracking::options::definitions::{self, Declared, SCHEMA_OPTIONS, TABLE_OPTIONS};
use crate::tracking::options::{follow, home, ranges, rules, series};
use crate::tracking::scopes::{self, choice::Choice};
use crate::tracking::table::{self, Tracked};
use crate::tracking::unfinished::refuse_unfinished;
use crate::tracking::{capture, first, followers, keys, refusal, upkeep};
use gundb_core::tracked::options::{TableOptions, listed};
use pgrx::pg_sys::{self, Oid};

sql_function! {
    /// `table_options(table)`
    fn gundb_table_options(call) {
        let table = Oid::from(call.required(call.arg(0), "table")?.value() as u32);
        let Some(tracked) = table::find(table)? else { return Ok(call.null()) };
        let check = catalog::may_own(table)?.then(|| catalog::rule_queries(table, true)).transpose()?;
        let options = TableOptions { check: check.filter(|all| !all.is_empty()), ..present(&tracked) };
        let options = options.or(&Choice::of(&tracked)?.options());
        ret::jsonb(&serde_json::to_string(&options).map_err(|why| internal(why.to_string()))?)
    }
}

/// Returns the options that hold at all sites, by the names of columns.
pub fn present(tracked: &Tracked) -> TableOptions {
    let choices = tracked.declarations.choices();
    let [sum, exclude] = [choices.sum, choices.exclude].map(|all| (!all.is_empty()).then_some(all));
    TableOptions { sum, exclude, clash: choices.clash, ..tracked.options().clone() }
        .with_columns(|property| Some(tracked.column(property)?.name.clone()))
}

/// Returns the options for each table of a schema as they hold after a call, and unless it `is_dry_run` keeps them for
/// later tables.
pub fn for_each_table(schema: &str, given: &TableOptions, is_dry_run: bool) -> Result<TableOptions> {
    let (before, note) = (definitions::for_each_table(schema)?, format!("history/{schema}"));
    let wanted = TableOptions { history: None, sequence: None, ..given.clone() };
    // A single table can still keep blocks.
    refuse_change(&TableOptions { keys: None, series: None, ..wanted.clone() }, &before)?;
    let held = wanted.after(&before);
    ranges::refuse_unfit(schema, &before, &held)?;
    if !is_dry_run && held != before {
        catalog::define_for_table(SCHEMA_OPTIONS, schema, &held)?;
    }
    if let Some(history) = given.history.as_ref().filter(|_| !is_dry_run) {
        catalog::set_trust_note(&note, Some(&serde_json::json!(history).to_string()))?;
    }
    let history = catalog::trust_note(&note)?.and_then(|note| serde_json::from_str(&note).ok());
    Ok(TableOptions { history, ..held })
}

fn refuse_change(wanted: &TableOptions, before: &TableOptions) -> Result<()> {
    let Some(option) = wanted.contradiction(before) else { return Ok(()) };
    let value = serde_json::json!(before)[option].to_string();
    Err(Error::new(state::INVALID_PARAMETER, format!("option \"{option}\" is {value}, which cannot be taken back"))
        .detail("Sites that are cut off rely on it to give each number once.")
        .into())
}

/// Returns the options that would travel after a call. Raises an error if the table cannot have them.
pub fn resolve(tracked: &Tracked, wanted: &TableOptions) -> Result<TableOptions> {
    let mut unknown = None;
    let by_properties = wanted.clone().travelling().with_columns(|name| {
        let column = tracked.all_columns().find(|column| column.name == name);
        unknown = unknown.take().or(column.is_none().then(|| name.to_owned()));
        Some(column?.declared.clone())
    });
    if let Some(name) = unknown {
        let label = catalog::quoted_table(tracked.table)?;
        return Err(Error::new(b"42703", format!("table {label} has no column \"{name}\" that can be written")).into());
    }
    // A series whose column is gone need not be named again.
    let before =
        tracked.options().clone().with_columns(|property| tracked.column(property).map(|_| property.to_owned()));
    refuse_change(&by_properties, &before)?;
    let options = by_properties.after(tracked.options());
    if options != *tracked.options() {
        let counters = listed(&options.series).iter().filter_map(|property| tracked.column(property));
        counters.into_iter().try_for_each(|column| series::refuse_option(tracked, column, &options))?;
        rules::refuse_unfit(tracked, &options)?;
        home::refuse_unfit(tracked, &options)?;
    }
    for (name, query) in wanted.check.iter().flatten() {
        rules::refuse_query(tracked.table, name, query)?;
    }
    Ok(options)
}

/// Returns true if [`set`] would change anything.
pub fn changes(tracked: &Tracked, wanted: &TableOptions) -> Result<bool> {
    let has_new_checks = |check| catalog::rule_queries(tracked.table, true).map(|present| &present != check);
    Ok(resolve(tracked, wanted)? != *tracked.options()
        || wanted.check.as_ref().map_or(Ok(false), has_new_checks)?
        || new_history_name(tracked, wanted)?.is_some())
}

/// Gives a tracked table these options, and follows all that it has.
pub fn set(table: Oid, schema: &str, wanted: &TableOptions) -> Result<()> {
    let Some(mut tracked) = table::find(table)? else { return Ok(()) };
    let Some(origin) = tracked.declarations.origin else { return Ok(()) };
    refusal::refuse_stranger(table)?;
    refuse_unfinished(table)?;
    capture::write_all()?;
    let options = resolve(&tracked, wanted)?;
    if options != *tracked.options() {
        if options.series != tracked.options().series {
            catalog::lock(table, pg_sys::ShareRowExclusiveLock)?;
            series::refuse_numbers(&tracked, &options)?;
        }
        let declared = Declared { origin: origin.0, schema: schema.to_owned(), options };
        catalog::define_for_table(TABLE_OPTIONS, &tracked.stream, &declared)?;
        table::invalidate(table);
        tracked = first::reread(&tracked)?;
    }
    if wanted.check.as_ref().map_or(Ok(false), |check| catalog::set_rule_queries(table, true, check))? {
        // This wakes the worker, which checks new rules at once.
        transaction::with(|t| t.peers_changed = true);
        followers::warn_of_local("option \"check\" changes")?;
    }
    if let Some(name) = new_history_name(&tracked, wanted)? {
        catalog::rename_history(tracked.stream_table()?, &name)?;
    }
    scopes::declare::refuse_unfit(&tracked)?;
    follow::follow(&tracked)?;
    if tracked.options().is_interleaved() {
        keys::maintain(&*first::reread(&tracked)?, keys::Turn::Migration)?;
    }
    if tracked.options().series.is_some() { upkeep::finish(table) } else { Ok(()) }
}

fn new_history_name(tracked: &Tracked, wanted: &TableOptions) -> Result<Option<String>> {
    let Some(pattern) = &wanted.history else { return Ok(None) };
    let name = catalog::shortened(pattern.replace('%', &tracked.stream));
    Ok((catalog::qualified_name(tracked.stream_table()?)?.table != name).then_some(name))
}
