//! The DDL that clients send: the author records it, and a follower refuses it.
//!
//! Must hold: a statement is recorded only once it has succeeded, and has changed something.

use crate::catalog::{self, RelationFacts};
use crate::error::{Error, Failure, Result, state};
use crate::migration::plan::Plan;
use crate::migration::role::Role;
use crate::migration::{account, author, removal, script, status};
use crate::pg::parser::{self, Statement, Target};
use crate::pg::{boundary, guc, spi, wal, written};
use crate::settings;
use crate::state::step::{self, Draft, Runner, StatementActs};
use crate::state::transaction;
use crate::tracking::keys::ranges;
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
    static ASIDE: Cell<Option<Box<Draft>>> = const { Cell::new(None) };
    static HAS_WARNED_OF_DUMP: Cell<bool> = const { Cell::new(false) };
}

/// The work that is left for after a statement. It has nothing to drop if the statement fails.
#[derive(Clone, Copy)]
pub enum Recording {
    /// A DO, with the depth of the one around it.
    Block(usize),
    /// DDL, with the [`written::counter`] before it.
    Ddl(u32),
    /// DDL for this site alone.
    Local,
}

impl Recording {
    /// Leaves out what gundb has written in preparation of the statement.
    pub fn starting_now(self) -> Recording {
        if let Recording::Ddl(_) = self { Recording::Ddl(written::counter()) } else { self }
    }
}

/// Notes a table that a statement has written.
pub fn note_write(table: Oid, may_insert: bool) {
    if settings::share_ddl() == Some(true) || step::running() == Some(Runner::Author) {
        transaction::with(|t| {
            let Draft { written, statement: StatementActs { inserted, .. }, .. } =
                &mut **t.step.get_or_insert_default();
            written.extend((!written.contains(&table)).then_some(table));
            inserted.extend((may_insert && !inserted.contains(&table)).then_some(table));
        });
    }
}

/// Notes the tables that a statement of the author's script has read.
pub fn note_reads(tables: &mut dyn Iterator<Item = Oid>) {
    if step::running() == Some(Runner::Author) {
        transaction::with(|t| t.step.get_or_insert_default().statement.read.extend(tables));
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
        if runner == Runner::Follower && !spi::is_own_ddl() {
            step::fit(statement);
        }
        let fills = statement.explained().fills_table();
        transaction::with(|t| t.step.iter_mut().for_each(|step| step.statement.has_filled |= fills));
        return Ok(None);
    }
    if statement.controls_transaction() {
        return Ok(None);
    }
    if settings::share_ddl() == Some(false) {
        let is_whole = context != ProcessUtilityContext::PROCESS_UTILITY_SUBCOMMAND && !spi::is_own_ddl();
        return if is_whole { before_local(statement.explained()) } else { Ok(None) };
    }
    if !is_of_client(context) {
        return Ok(None);
    }
    let (outer, statement) = (statement.tag(), statement.explained());
    let tag = statement.tag();
    if tag == "DO" {
        return Ok(Some(Recording::Block(DO_DEPTH.replace(parser::call_depth() + 2))));
    }
    // Only the first refresh of a view is shared.
    let is_refresh = tag == REFRESH && settings::share_ddl() == Some(true);
    if !(is_of_schema(statement) || is_refresh) || !is_watched()? || !is_shared(statement)? {
        return Ok(None);
    }
    if is_of_local_objects(statement)? {
        return before_local(statement);
    }
    if is_unrecorded_at_author()? {
        return Ok(Some(Recording::Ddl(0)));
    }
    if statement.grants_own_defaults() && !catalog::schema_owners()?.contains(&catalog::current_role()?.name) {
        return boundary::notice("this role owns no tracked table, so its default privileges are not recorded")
            .map(|()| None);
    }
    // A temporary function can only be called by that name. The body of another may name what it will create.
    if !tag.ends_with("FUNCTION") && !tag.ends_with("PROCEDURE") && tag != "COMMENT" && text().contains("pg_temp.") {
        return Err(cannot_record(tag, "Followers lack temporary objects.", "Give all of it to gundb.migrate()."));
    }
    if outer != tag {
        return Err(cannot_record(outer, "Each site would compute its own rows.", "Leave out ANALYZE."));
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
    if !may_be_harmless {
        author::number_rows()?;
    }
    note_unfinished(statement)?;
    set_aside(statement);
    Ok(Some(Recording::Ddl(0)))
}

fn is_of_schema(statement: Statement) -> bool {
    statement.is_ddl()
        && !OF_SERVER.iter().any(|noun| statement.tag().ends_with(noun))
        && !statement.only_restarts_sequence()
}

/// Lets the author account for DDL that is meant for itself alone.
fn before_local(statement: Statement) -> Result<Option<Recording>> {
    if !is_of_schema(statement) || parser::is_within_extension() || !is_possible()? || is_of_dump() {
        return Ok(None);
    }
    if !account::is_kept()? || !verdicts(statement)?.contains(&true) {
        return Ok(None);
    }
    account::begin(true)?;
    set_aside(statement);
    Ok(Some(Recording::Local))
}

/// Tells the step of what a statement with CONCURRENTLY does here in its own way, or has left half done.
fn note_unfinished(statement: Statement) -> Result<()> {
    let is_detach = statement.detaches_concurrently();
    transaction::with(|t| t.step.iter_mut().for_each(|step| step.has_detached |= is_detach));
    for target in statement.targets()? {
        let facts =
            if let Target::Relation(Some(relation)) = target { catalog::relation_facts(relation)? } else { None };
        if let Some(index) = facts.filter(|facts| facts.is_invalid) {
            transaction::with(|t| t.step.get_or_insert_default().shared_objects.insert(index.object, true));
        }
    }
    Ok(())
}

/// Keeps the draft from the commits within a statement with CONCURRENTLY.
fn set_aside(statement: Statement) {
    if statement.is_concurrent() {
        ASIDE.set(transaction::with(|t| t.step.take()));
    }
}

/// Runs after a statement that has succeeded.
pub fn after(recording: Recording, statement: Statement, text: &str) -> Result<()> {
    if let Some(draft) = ASIDE.take().filter(|_| statement.is_concurrent()) {
        transaction::with(|t| t.step = Some(draft));
    }
    match recording {
        Recording::Block(outer) => DO_DEPTH.set(outer),
        Recording::Local => {}
        Recording::Ddl(before) if before == written::counter() && !statement.is_concurrent() => {}
        Recording::Ddl(before) => spi::with_latest_snapshot(|| {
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
            // A statement with CONCURRENTLY has committed by now.
            if !statement.is_concurrent()
                && let Some(object) = account::lacking_since(before)?
            {
                let detail = format!("It needs the {object}, which was created for this site alone.");
                return Err(cannot_record(
                    statement.tag(),
                    &detail,
                    "If followers have that too, use gundb.migrate().",
                ));
            }
            script::part(vec![text.to_owned()]).and_then(author::add_to_step)?;
            removal::after_statement(statement.tag())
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
    if !is_possible()? {
        return Ok(false);
    }
    // A restore of this site must neither become steps, nor be refused once the note that it follows is back.
    if is_of_dump() {
        if setting.is_some() && !HAS_WARNED_OF_DUMP.replace(true) {
            let hint = "To create its objects at the followers too, give it to gundb.migrate() instead.";
            boundary::warning_with_hint("the statements of a dump are not recorded", hint)?;
        }
        return Ok(false);
    }
    let is_concerned = |role: Role| Ok(role.following.is_some() || status::has_followers(role.own)?);
    if setting.is_none() && Plan::is_needed()? { is_concerned(Role::read()?) } else { Ok(setting.is_some()) }
}

fn is_possible() -> Result<bool> {
    Ok(!wal::is_in_recovery()
        && catalog::find_extension()?.is_some()
        && catalog::Feature::SchemaNotes.is_installed()
        && guc::get(c"application_name") != "pg_repack")
}

fn is_of_dump() -> bool {
    [c"check_function_bodies", c"row_security", c"search_path"].map(guc::get) == ["off", "off", ""]
}

fn is_unrecorded_at_author() -> Result<bool> {
    Ok(settings::share_ddl().is_none() && Role::read()?.following.is_none())
}

fn refuse_unfit(statement: Statement) -> Result<()> {
    Role::read()?.require_author(&format!("run {}", statement.tag()), TO_KEEP_LOCAL)?;
    if statement.fills_table() {
        let hint = "Create the table, and then insert its rows.";
        return Err(cannot_record(statement.tag(), "Each site would compute its own rows.", hint));
    }
    for model in statement.models()?.into_iter().filter_map(|model| catalog::relation_facts(model).transpose()) {
        let model = model?;
        if model.schema.starts_with("pg_temp") || is_local(&model)? {
            let detail = format!("Followers lack the table \"{}\".", model.name);
            return Err(cannot_record(statement.tag(), &detail, "List the columns of the new table."));
        }
    }
    Ok(())
}

fn cannot_record(tag: &str, detail: &str, hint: &str) -> Failure {
    let error = Error::new(state::FEATURE_NOT_SUPPORTED, format!("cannot record {tag}"));
    error.detail(detail.to_owned()).hint(format!("{hint}{TO_KEEP_LOCAL}")).into()
}

/// Returns true if a statement is only about relations and functions that were created with `gundb.share_ddl` off.
fn is_of_local_objects(statement: Statement) -> Result<bool> {
    let targets = statement.targets()?;
    let names = targets.iter().filter_map(|target| local_name(target).transpose()).collect::<Result<Vec<_>>>()?;
    let Some(first) = names.first() else { return Ok(false) };
    if names.len() < targets.len() {
        let detail = format!("\"{first}\" was created for this site alone, unlike another of its objects.");
        let refusal = cannot_record(statement.tag(), &detail, "Name it in a statement of its own.");
        // A follower passes over what it lacks in a DROP with IF EXISTS.
        return if settings::share_ddl().is_some() && !statement.may_miss() { Err(refusal) } else { Ok(false) };
    }
    let message =
        format!("\"{}\" was created for this site alone, so the statement is not recorded", names.join("\", \""));
    boundary::notice(message).map(|()| true)
}

/// Returns the name of an object if it is local.
fn local_name(target: &Target) -> Result<Option<String>> {
    match target {
        Target::Relation(Some(relation)) => match catalog::relation_facts(*relation)? {
            Some(facts) if is_local(&facts)? => Ok(Some(facts.name)),
            _ => Ok(None),
        },
        Target::Function(function, _) => {
            let object = catalog::function_object(*function)?;
            Ok(account::is_local(&object)?.then(|| object.trim_start_matches("function ").to_owned()))
        }
        _ => Ok(None),
    }
}

/// A table that is tracked has become part of the schema.
fn is_local(facts: &RelationFacts) -> Result<bool> {
    Ok(!facts.is_tracked && account::is_local(&facts.object)?)
}

/// Returns true if a statement is about objects that followers may have too.
fn is_shared(statement: Statement) -> Result<bool> {
    let verdicts = verdicts(statement)?;
    if verdicts.contains(&true) && verdicts.contains(&false) && settings::share_ddl().is_some() {
        let message = format!("cannot run {} for objects of the schema and of this site at once", statement.tag());
        let hint = "Name temporary objects, streams and views of gundb in a statement of their own.";
        return Err(Error::new(state::FEATURE_NOT_SUPPORTED, message).hint(hint).into());
    }
    Ok(verdicts.contains(&true))
}

/// Returns that for each object of a statement.
fn verdicts(statement: Statement) -> Result<Vec<bool>> {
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
            Target::Function(_, schema) | Target::Other(schema) => schema.as_deref().is_none_or(is_shared_schema),
        });
    }
    Ok(verdicts)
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
    // After a failed CREATE INDEX the followers lack the index, and after a failed DROP INDEX they have it.
    let is_only_here = facts.is_foreign_table || facts.is_invalid && !account::is_known(&facts.object)?;
    Ok(is_shared_schema(&facts.schema) && !is_routine && !is_only_here && !facts.is_of_gundb && !travels)
}

fn is_shared_schema(name: &str) -> bool {
    !name.starts_with("pg_") && !["gundb", catalog::SCHEMA].contains(&name)
}
