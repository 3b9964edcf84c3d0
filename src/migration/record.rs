//! The DDL that clients send: the author records it, and a follower refuses it.
//!
//! Must hold: a statement is recorded only once it has succeeded, and has changed something.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::migration::plan::Plan;
use crate::migration::role::Role;
use crate::migration::{author, script, status};
use crate::pg::parser::{self, Statement, Target};
use crate::pg::{boundary, guc, spi, wal, written};
use crate::settings;
use crate::state::step::{self, Runner};
use crate::state::transaction;
use crate::tracking::options::ranges;
use pgrx::pg_sys::{Oid, ProcessUtilityContext};
use std::cell::Cell;

/// The ends of the tags of DDL that is each site's own business.
const OF_SERVER: [&str; 14] = [
    "ROLE",
    "OWNED",
    "DATABASE",
    "TABLESPACE",
    "SYSTEM",
    "PUBLICATION",
    "SUBSCRIPTION",
    "SERVER",
    "WRAPPER",
    "USER MAPPING",
    "FOREIGN TABLE",
    "LARGE OBJECT",
    "EVENT TRIGGER",
    "ALTER EXTENSION",
];
const REFRESH: &str = "REFRESH MATERIALIZED VIEW";
const TO_KEEP_LOCAL: &str = " To change only this site, first run SET gundb.share_ddl = off;";

thread_local! {
    /// The [`parser::call_depth`] of the statements in the client's DO. Those of functions are deeper.
    static DO_DEPTH: Cell<usize> = const { Cell::new(0) };
    static HAS_WARNED_OF_DUMP: Cell<bool> = const { Cell::new(false) };
}

/// The work that is left for after a statement. It has nothing to drop if the statement fails.
#[derive(Clone, Copy)]
pub enum Recording {
    /// A DO, with the depth of the one around it.
    Block(usize),
    /// DDL, with the [`written::counter`] before it.
    Ddl(u32),
}

impl Recording {
    /// Leaves out what gundb has written in preparation of the statement.
    pub fn starting_now(self) -> Recording {
        if let Recording::Ddl(_) = self { Recording::Ddl(written::counter()) } else { self }
    }
}

/// Notes a table that a statement has written.
pub fn note_write(table: Oid) {
    if settings::share_ddl() == Some(true) || step::running() == Some(Runner::Author) {
        transaction::with(|t| {
            let written = &mut t.step.get_or_insert_default().written;
            written.extend((!written.contains(&table)).then_some(table));
        });
    }
}

/// Runs before a utility statement. Returns what [`after`] needs, if it is to be called.
pub fn before<'a>(
    statement: Statement,
    text: impl Fn() -> &'a str,
    context: ProcessUtilityContext::Type,
) -> Result<Option<Recording>> {
    if let Some(runner) = step::running() {
        statement.clear_concurrent();
        if runner == Runner::Follower {
            statement.remove_missing_grantees();
        }
        return Ok(None);
    }
    if statement.controls_transaction() || !is_of_client(context) {
        return Ok(None);
    }
    let tag = statement.tag();
    if tag == "DO" {
        return Ok(Some(Recording::Block(DO_DEPTH.replace(parser::call_depth() + 2))));
    }
    let is_ddl =
        statement.is_ddl() && !OF_SERVER.iter().any(|noun| tag.ends_with(noun)) && !statement.only_restarts_sequence();
    // Only the first refresh of a view is shared.
    let is_refresh = tag == REFRESH && settings::share_ddl() == Some(true);
    if !(is_ddl || is_refresh) || !is_watched()? || !is_shared(statement)? {
        return Ok(None);
    }
    if is_unrecorded_at_author()? {
        return Ok(Some(Recording::Ddl(0)));
    }
    // Applications repeat statements with IF NOT EXISTS at each start, and a view of a temporary table is temporary.
    let may_be_harmless = tag == "CREATE VIEW" || text().to_uppercase().contains("EXISTS");
    if statement.is_concurrent() || !may_be_harmless {
        refuse_unfit(statement)?;
    }
    if statement.is_concurrent() {
        // A refusal at its commit would leave it half done.
        author::require_all_steps(&Plan::read()?)?;
    }
    author::begin_step()?;
    Ok(Some(Recording::Ddl(0)))
}

/// Runs after a statement that has succeeded.
pub fn after(recording: Recording, statement: Statement, text: &str) -> Result<()> {
    match recording {
        Recording::Block(outer) => DO_DEPTH.set(outer),
        Recording::Ddl(before) if before == written::counter() && !statement.is_concurrent() => {}
        Recording::Ddl(_) => spi::with_latest_snapshot(|| {
            if statement.created_view()?.map(|view| is_shared_relation(statement, view)).transpose()? == Some(false) {
                return Ok(());
            }
            if is_unrecorded_at_author()? {
                let message = format!("this {} does not reach the sites that follow this one", statement.tag());
                return boundary::warning_with_hint(
                    message,
                    "Use gundb.migrate(), or set gundb.share_ddl to on or off.",
                );
            }
            refuse_unfit(statement)?;
            script::part(vec![text.to_owned()]).and_then(author::add_to_step)
        })?,
    }
    Ok(())
}

fn is_of_client(context: ProcessUtilityContext::Type) -> bool {
    match context {
        ProcessUtilityContext::PROCESS_UTILITY_TOPLEVEL => true,
        ProcessUtilityContext::PROCESS_UTILITY_SUBCOMMAND => false,
        _ => parser::is_within_do() && !spi::is_own_ddl() && parser::call_depth() <= DO_DEPTH.get(),
    }
}

/// Returns true if the DDL of this session is to be recorded, refused or warned of.
fn is_watched() -> Result<bool> {
    let setting = settings::share_ddl();
    if setting == Some(false) || wal::is_in_recovery() || catalog::find_extension()?.is_none() {
        return Ok(false);
    }
    if !catalog::has_schema_notes()? || guc::get(c"application_name") == "pg_repack" {
        return Ok(false);
    }
    // A restore of this site must neither become steps, nor be refused once the note that it follows is back.
    if [c"check_function_bodies", c"row_security", c"search_path"].map(guc::get) == ["off", "off", ""] {
        if setting.is_some() && !HAS_WARNED_OF_DUMP.replace(true) {
            let hint = "To create its objects at the followers too, give it to gundb.migrate() instead.";
            boundary::warning_with_hint("the statements of a dump are not recorded", hint)?;
        }
        return Ok(false);
    }
    let is_concerned = |role: Role| Ok(role.following.is_some() || status::has_followers(role.own)?);
    if setting.is_none() && Plan::is_needed()? { is_concerned(Role::read()?) } else { Ok(setting.is_some()) }
}

fn is_unrecorded_at_author() -> Result<bool> {
    Ok(settings::share_ddl().is_none() && Role::read()?.following.is_none())
}

fn refuse_unfit(statement: Statement) -> Result<()> {
    Role::read()?.require_author(&format!("run {}", statement.tag()), TO_KEEP_LOCAL)?;
    if !statement.fills_table() {
        return Ok(());
    }
    Err(Error::new(state::FEATURE_NOT_SUPPORTED, format!("cannot record {}", statement.tag()))
        .detail("Each site would compute its own rows.")
        .hint(format!("Create the table, and then insert its rows.{TO_KEEP_LOCAL}"))
        .into())
}

/// Returns true if a statement is about objects that followers have too.
fn is_shared(statement: Statement) -> Result<bool> {
    let mut verdicts = Vec::new();
    for target in statement.targets()? {
        verdicts.push(match target {
            Target::Relation(None) => continue,
            Target::Relation(Some(relation)) => is_shared_relation(statement, relation)?,
            Target::New { schema, name } => {
                is_shared_schema(&schema) && !(statement.tag() == "CREATE SEQUENCE" && ranges::travels(&schema, &name)?)
            }
            Target::Extension(name) => !["gundb", "pg_repack"].contains(&name.as_str()),
            Target::OfServer => false,
            Target::Other(schema) => schema.as_deref().is_none_or(is_shared_schema),
        });
    }
    if verdicts.contains(&true) && verdicts.contains(&false) && settings::share_ddl().is_some() {
        let message = format!("cannot run {} for objects of the schema and of this site at once", statement.tag());
        let hint = "Name temporary objects, streams and views of gundb in a statement of their own.";
        return Err(Error::new(state::FEATURE_NOT_SUPPORTED, message).hint(hint).into());
    }
    Ok(verdicts.contains(&true))
}

fn is_shared_relation(statement: Statement, relation: Oid) -> Result<bool> {
    let Some(facts) = catalog::relation_facts(relation)? else { return Ok(false) };
    if facts.is_of_gundb && settings::share_ddl() == Some(true) {
        boundary::notice(format!(
            "\"{}\" belongs to a stream or a view, so the statement is not recorded",
            facts.name
        ))?;
    }
    let travels = facts.is_sequence && ranges::travels(&facts.schema, &facts.name)?;
    let is_routine = facts.is_populated && statement.tag() == REFRESH;
    Ok(is_shared_schema(&facts.schema) && !is_routine && !facts.is_only_here && !facts.is_of_gundb && !travels)
}

fn is_shared_schema(name: &str) -> bool {
    !name.starts_with("pg_") && !["gundb", catalog::SCHEMA].contains(&name)
}
