//! The DDL that clients send: the author records it, and a follower refuses it.
//!
//! Must hold: a statement is recorded only once it has succeeded, and has changed something.

use crate::catalog::{self, Following, SchemaNote};
use crate::error::{Error, Result, state};
use crate::migration::plan::Plan;
use crate::migration::role::Role;
use crate::migration::{author, script};
use crate::pg::parser::{self, Statement, Target};
use crate::pg::{boundary, guc, spi, wal, written};
use crate::settings;
use crate::state::transaction;
use crate::tracking::options::ranges;
use pgrx::pg_sys::{Oid, ProcessUtilityContext};
use std::cell::Cell;

/// The beginnings of the tags of DDL.
const VERBS: [&str; 7] = ["CREATE ", "ALTER ", "DROP ", "COMMENT", "GRANT", "REVOKE", "SELECT INTO"];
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
    if settings::share_ddl() == Some(true) {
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
    if script::is_running() {
        statement.clear_concurrent();
        return Ok(None);
    }
    if statement.controls_transaction() || !is_of_client(context) {
        return Ok(None);
    }
    let tag = statement.tag();
    if tag == "DO" {
        return Ok(Some(Recording::Block(DO_DEPTH.replace(parser::call_depth() + 2))));
    }
    let is_ddl = VERBS.iter().any(|verb| tag.starts_with(verb)) && !OF_SERVER.iter().any(|noun| tag.ends_with(noun));
    if !is_ddl || statement.only_restarts_sequence() || !is_watched()? || !is_shared(statement)? {
        return Ok(None);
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
            if statement.created_view()?.map(is_shared_relation).transpose()? != Some(false) {
                refuse_unfit(statement)?;
                author::add_to_step(script::part(vec![text.to_owned()])?);
            }
            Ok(())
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

/// Returns true if the DDL of this session is to be recorded or refused.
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
    let is_follower = |role: Role| role.followed() != Some(role.own);
    Ok(setting.is_some() || Following::read()?.is_some() && is_follower(Role::read()?))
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
            Target::Relation(Some(relation)) => is_shared_relation(relation)?,
            Target::New { schema, name } => {
                is_shared_schema(&schema) && !(statement.tag() == "CREATE SEQUENCE" && ranges::travels(&schema, &name)?)
            }
            Target::Extension(name) => !["gundb", "pg_repack"].contains(&name.as_str()),
            Target::OfServer => false,
            Target::Other(schema) => schema.as_deref().is_none_or(is_shared_schema),
        });
    }
    if verdicts.contains(&true) && verdicts.contains(&false) {
        let message = format!("cannot run {} for objects of the schema and of this site at once", statement.tag());
        let hint = "Name temporary objects, streams and views of gundb in a statement of their own.";
        return Err(Error::new(state::FEATURE_NOT_SUPPORTED, message).hint(hint).into());
    }
    Ok(verdicts.contains(&true))
}

fn is_shared_relation(relation: Oid) -> Result<bool> {
    let Some(facts) = catalog::relation_facts(relation)? else { return Ok(false) };
    if facts.is_of_gundb && settings::share_ddl() == Some(true) {
        boundary::notice(format!(
            "\"{}\" belongs to a stream or a view, so the statement is not recorded",
            facts.name
        ))?;
    }
    let travels = facts.is_sequence && ranges::travels(&facts.schema, &facts.name)?;
    Ok(is_shared_schema(&facts.schema) && !facts.is_only_here && !facts.is_of_gundb && !travels)
}

fn is_shared_schema(name: &str) -> bool {
    !name.starts_with("pg_") && !["gundb", catalog::SCHEMA].contains(&name)
}
