//! The options of a call of `track_schema`, beyond those of `track_table_with`; and `table_options`.

use crate::catalog;
use crate::error::{Error, Result, internal, state};
use crate::pg::call::ret;
use crate::sql_function;
use crate::state::{drop_permission, stream, transaction};
use crate::tracking::capture::running_statements::refuse_unfinished;
use crate::tracking::capture::{home, trigger};
use crate::tracking::conflicts::rules;
use crate::tracking::declare::options::definitions::{self, Declared};
use crate::tracking::declare::options::follow;
use crate::tracking::declare::{refusal, upkeep};
use crate::tracking::keys::{own_keys, ranges, series};
use crate::tracking::migrations::{first_values, follower_hints};
use crate::tracking::scopes::{self, choice::Choice};
use crate::tracking::table::{self, Tracked};
use gundb_core::definitions::{SCHEMA_OPTIONS_SET, TABLE_OPTIONS_SET};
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
    // The series for each table add up, unless the list is empty.
    let series =
        if listed(&wanted.series).is_empty() { wanted.series.clone() } else { wanted.clone().after(&before).series };
    let wanted = TableOptions { series, ..wanted };
    let takes_back = wanted.contradiction(&before).is_some() && definitions::is_alone()?;
    let held = if takes_back {
        wanted.instead_of(&before)
    } else {
        // A single table can still keep blocks.
        refuse_change(&TableOptions { keys: None, series: None, ..wanted.clone() }, &before)?;
        wanted.after(&before)
    };
    ranges::refuse_unfit(schema, &if takes_back { TableOptions::default() } else { before.clone() }, &held)?;
    if !is_dry_run && held != before {
        if takes_back {
            ranges::release(schema)?;
            definitions::take_back(schema, &[SCHEMA_OPTIONS_SET])?;
        }
        catalog::define_for_table(SCHEMA_OPTIONS_SET, schema, &held)?;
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

/// Returns the options that travel, with properties for their columns. Raises an error if the table lacks a column.
pub fn by_properties(tracked: &Tracked, wanted: &TableOptions) -> Result<TableOptions> {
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
    Ok(by_properties)
}

/// Returns the options that would travel after a call. Raises an error if the table cannot have them.
fn resolve(tracked: &Tracked, wanted: &TableOptions) -> Result<TableOptions> {
    let by_properties = by_properties(tracked, wanted)?;
    // A series whose column is gone need not be named again.
    let before =
        tracked.options().clone().with_columns(|property| tracked.column(property).map(|_| property.to_owned()));
    let options = if by_properties.contradiction(&before).is_some() && definitions::is_alone()? {
        by_properties.instead_of(&before)
    } else {
        refuse_change(&by_properties, &before)?;
        by_properties.after(tracked.options())
    };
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

/// Like [`resolve`], but also raises the errors for which rows are read.
pub fn foretell(tracked: &Tracked, wanted: &TableOptions) -> Result<TableOptions> {
    let options = resolve(tracked, wanted)?;
    series::refuse_numbers(tracked, &options)?;
    if let Some(name) = history_name(tracked, wanted)
        && let Some(other) = catalog::relation_named(&[catalog::SCHEMA.to_owned(), name])?
        && stream::table_by_name(&tracked.stream)? != Some(other)
    {
        let message = format!("option \"history\" names {}, which exists", catalog::quoted_table(other)?);
        return Err(Error::new(state::INVALID_PARAMETER, message).into());
    }
    Ok(options)
}

/// Returns true if [`set`] would change anything. Raises the errors that it would.
pub fn changes(tracked: &Tracked, wanted: &TableOptions) -> Result<bool> {
    let has_new_checks = |check| catalog::rule_queries(tracked.table, true).map(|present| &present != check);
    Ok(foretell(tracked, wanted)? != *tracked.options()
        || wanted.check.as_ref().map_or(Ok(false), has_new_checks)?
        || new_history_name(tracked, wanted)?.is_some())
}

/// Gives a tracked table these options, and follows all that it has.
pub fn set(table: Oid, schema: &str, wanted: &TableOptions) -> Result<()> {
    let Some(mut tracked) = table::find(table)? else { return Ok(()) };
    let Some(origin) = tracked.declarations.origin else { return Ok(()) };
    refusal::refuse_stranger(table)?;
    refuse_unfinished(table)?;
    trigger::write_all()?;
    let options = resolve(&tracked, wanted)?;
    let takes_back = options.clone().after(tracked.options()) != options;
    if options != *tracked.options() {
        if options.series != tracked.options().series || takes_back {
            catalog::lock(table, pg_sys::ShareRowExclusiveLock)?;
            series::refuse_numbers(&tracked, &options)?;
        }
        if takes_back {
            take_back(&tracked, &options)?;
        }
        let declared = Declared { origin: origin.0, schema: schema.to_owned(), options };
        catalog::define_for_table(TABLE_OPTIONS_SET, &tracked.stream, &declared)?;
        table::invalidate(table);
        tracked = first_values::reread(&tracked)?;
    }
    if wanted.check.as_ref().map_or(Ok(false), |check| catalog::set_rule_queries(table, true, check))? {
        // This wakes the worker, which checks new rules at once.
        transaction::with(|t| t.peers_changed = true);
        follower_hints::warn_of_local("option \"check\" changes")?;
    }
    if let Some(name) = new_history_name(&tracked, wanted)? {
        catalog::rename_history(tracked.stream_table()?, &name)?;
    }
    scopes::declare::refuse_unfit(&tracked)?;
    follow::follow(&tracked)?;
    if tracked.options().is_interleaved() || takes_back {
        own_keys::maintain(&*first_values::reread(&tracked)?, own_keys::Turn::Migration)?;
    }
    if tracked.options().series.is_some() || takes_back { upkeep::finish(table) } else { Ok(()) }
}

/// Ends the present options of a table, and whatever follows from them that does not follow from the next ones.
fn take_back(tracked: &Tracked, next: &TableOptions) -> Result<()> {
    let turns = |options: &TableOptions| options.is_interleaved().then(|| options.site_count());
    if turns(next) != turns(tracked.options()) {
        own_keys::end_interleaving(tracked)?;
    }
    if next.series.is_none() {
        drop_permission::allowed(|| catalog::drop_series_trigger(tracked.table))?;
    }
    definitions::take_back(&tracked.stream, &[TABLE_OPTIONS_SET])
}

fn history_name(tracked: &Tracked, wanted: &TableOptions) -> Option<String> {
    wanted.history.as_ref().map(|pattern| catalog::shortened(pattern.replace('%', &tracked.stream)))
}

fn new_history_name(tracked: &Tracked, wanted: &TableOptions) -> Result<Option<String>> {
    let Some(name) = history_name(tracked, wanted) else { return Ok(None) };
    Ok((catalog::qualified_name(tracked.stream_table()?)?.table != name).then_some(name))
}
