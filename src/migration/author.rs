//! `migrate`, and the step that a transaction appends when it commits.
//!
//! Must hold: entries are appended under one lock, which lasts until the commit. So steps are numbered in commit order.

use crate::catalog::{self, SchemaNote, SchemaProgress};
use crate::error::{Error, Failure, Result, state};
use crate::log::{consumer, heads};
use crate::migration::entries::Body;
use crate::migration::plan::{Plan, starting_at};
use crate::migration::role::{self, Role};
use crate::migration::{account, lists, rehearsal, removal, script, status};
use crate::pg::scan::Visibility;
use crate::pg::{boundary, parser, partition, spi, wal};
use crate::sql_function;
use crate::state::step::{self, Before, Draft, Part, ShapedTable};
use crate::state::transaction;
use crate::tracking::partitions::hidden;
use crate::tracking::past::untracked_tables;
use gundb_core::migration::objects::ObjectChanges;
use gundb_core::migration::{Entry, Kind, Next, TableChange, ancestors};
use gundb_core::stream_name::is_permanent;
use pgrx::pg_sys::{Datum, Oid};
use std::cell::RefCell;
use std::collections::{BTreeMap, HashSet};

sql_function! {
    /// `migrate(script, replaces)`
    fn gundb_migrate(call) {
        let plan = lock_as_author("migrate")?;
        let (mut part, lines) = script::parse(call.required(call.text(0), "script")?)?;
        if let Some(number) = call.int4(1) {
            return replace(&plan, number, part).map(|()| Datum::from(number));
        }
        if part.statements.is_empty() {
            return Err(Error::new(state::INVALID_PARAMETER, "the script has no statement").into());
        }
        require_all_steps(&plan)?;
        begin_step().and_then(|()| number_rows())?;
        let is_stale = note_epoch(&plan, &mut part)?;
        rehearsal::run(&mut part, &lines)?;
        if is_stale && part.ended.is_some() {
            return Err(Error::new(state::SERIALIZATION, "could not serialize access due to arriving events")
                .detail("Followers would assume that the script has seen their rows.")
                .hint("Repeat the transaction, or run it at READ COMMITTED.")
                .into());
        }
        add_to_step(part)?;
        Ok(Datum::from(plan.position().number + 1))
    }
}

/// Notes which events a script that may write rows will see. Returns true if the snapshot hides some of them.
fn note_epoch(plan: &Plan, part: &mut Part) -> Result<bool> {
    let own = plan.role.own;
    let statements = part.statements.iter().map(|text| parser::split(text)).collect::<Result<Vec<_>>>()?;
    if statements.iter().flatten().all(|(_, parsed)| parsed.is_ddl()) || !status::has_followers(own)? {
        return Ok(false);
    }
    // An epoch travels and is kept only if an event names it.
    status::Report::of(plan, &plan.duty()?)?.append()?;
    part.epoch = catalog::epoch_of_last_report(own)?;
    let rows = |at| Ok::<_, Failure>(heads::clock(None, at)?.restrict(|site, id| site != own && !is_permanent(id)));
    spi::as_owner(|| Ok(!consumer::sees_new_events() && rows(Visibility::Snapshot)? != rows(Visibility::Latest)?))
}

/// Raises an error unless the caller may append an entry.
pub fn lock_as_author(what: &str) -> Result<Plan> {
    if step::running().is_some() {
        return Err(Error::new(state::WRONG_STATE, format!("cannot {what} within a script")).into());
    }
    if wal::is_in_recovery() {
        return Err(Error::new(state::READ_ONLY, format!("cannot {what} during recovery")).into());
    }
    Role::read()?.require_author(what, "")?;
    role::lock()?;
    Plan::read()
}

/// Raises an error if a new step would fork those that this site has made.
pub fn require_all_steps(plan: &Plan) -> Result<()> {
    if matches!(plan.steps(plan.role.own).next(plan.position()), Next::Nothing) {
        return Ok(());
    }
    Err(Error::new(state::WRONG_STATE, "cannot change the schema while this site has not run all of its own steps")
        .hint("SELECT * FROM gundb.check_health('migrations'); says what to do.")
        .into())
}

/// Appends a script that followers run in place of one of this site's steps.
fn replace(plan: &Plan, number: i32, part: Part) -> Result<()> {
    let steps = || plan.entries.all.iter().filter(|entry| entry.head.kind == Kind::Step);
    let has_number = |step: &&Entry| u32::try_from(number) == Ok(step.position().number);
    let mut done = ancestors(&plan.entries.all, plan.role.own, plan.position())
        .into_iter()
        .filter(|it| it.head.kind == Kind::Step);
    // A restored author may itself be unable to run its next step.
    let next = || steps().filter(has_number).find(|it| it.site == plan.role.own && it.head.after == plan.position());
    let step = done.find(has_number).or_else(next);
    let step = step.ok_or_else(|| Error::new(state::UNDEFINED_OBJECT, format!("step {number} does not exist")))?;
    let rivals = steps().filter(|other| other.head.after == step.head.after && other.id != step.id);
    let kind = Kind::Replacement { of: step.id, supersedes: rivals.map(|other| other.id).collect() };
    let body = Body { parts: vec![part], ..Body::of(step)? };
    plan.entries.append(kind, step.head.after, step.head.tables.clone(), &body).map(drop)
}

/// Notes the tables and all other objects before a statement of a step.
pub fn begin_step() -> Result<()> {
    if transaction::with(|t| t.step.as_ref().is_none_or(|step| step.before.is_none())) {
        let before = removal::before()?;
        transaction::with(|t| t.step.get_or_insert_default().before = Some(before));
    }
    account::begin(false)
}

/// Lets the events of this transaction's rows name its step.
pub fn number_rows() -> Result<()> {
    if transaction::with(|t| t.step.as_ref().is_none_or(|step| step.number.is_none())) {
        let number = SchemaProgress::read()?.map_or(0, |progress| progress.position.number) + 1;
        transaction::with(|t| t.step.get_or_insert_default().number = Some(number));
    }
    Ok(())
}

/// Adds statements that have succeeded, and whose role may make steps.
pub fn add_to_step(part: Part) -> Result<()> {
    if part.statements.iter().any(|statement| script::has_bounds_by_clock(statement)) {
        let message = "these bounds depend on the time, so followers that run the step later get other partitions";
        boundary::warning_with_hint(message, "Write them as constants.")?;
    }
    transaction::with(|t| t.step.get_or_insert_default().parts.push(part));
    number_rows()
}

/// Finds out whether a transaction without DDL is a framework's migration of data, before its rows become events.
pub fn before_rows() -> Result<()> {
    let unknown = |step: &Draft| {
        NO_LISTS.with_borrow(|known| Vec::from_iter(step.written.iter().copied().filter(|it| !known.contains(it))))
    };
    let tables = transaction::with(|t| t.step.as_deref().filter(|step| step.parts.is_empty()).map(unknown));
    let Some(tables) = tables.filter(|tables| !tables.is_empty()) else { return Ok(()) };
    spi::with_latest_snapshot(|| {
        if catalog::find_extension()?.is_some()
            && catalog::Feature::SchemaNotes.is_installed()
            && has_written_list(&tables)?
        {
            transaction::with(|t| t.step.get_or_insert_default().has_written_list = true);
            number_rows()?;
        }
        Ok(())
    })
}

/// Appends the transaction's step, after the events of its rows.
pub fn before_commit() -> Result<()> {
    let is_due = |draft: &Draft| !draft.parts.is_empty() || draft.has_written_list;
    let Some(mut draft) = transaction::with(|t| t.step.take()) else { return Ok(()) };
    if !is_due(&draft) && draft.segment.is_none() {
        return warn_of_backfill(&draft);
    }
    spi::with_latest_snapshot(|| {
        if catalog::find_extension()?.is_none() || !catalog::Feature::SchemaNotes.is_installed() {
            return Ok(());
        }
        let mut objects = account::commit(&mut draft)?;
        objects.retain(|_, _| !draft.has_detached);
        if is_due(&draft) { append_step(*draft, objects) } else { Ok(()) }
    })
}

thread_local! {
    /// Tables that are known not to be lists of migrations.
    static NO_LISTS: RefCell<HashSet<Oid>> = RefCell::default();
    /// The tables that this session has altered for followers since it last wrote rows.
    static ALTERED: RefCell<Vec<Oid>> = RefCell::default();
}

/// Warns of an UPDATE that follows the change of its table, as in a migration without BEGIN.
fn warn_of_backfill(Draft { written, statement, .. }: &Draft) -> Result<()> {
    let mut tables = if written.is_empty() { Vec::new() } else { ALTERED.take() };
    tables.retain(|table| written.contains(table) && !statement.inserted.contains(table));
    if tables.is_empty() { Ok(()) } else { spi::with_latest_snapshot(|| warn_of_written_rows(&tables)) }
}

fn has_written_list(tables: &[Oid]) -> Result<bool> {
    for table in tables {
        if catalog::is_migration_list(*table)? {
            let role = Role::read()?;
            return Ok(role.author() == Some(role.own) && catalog::owns_schema()?);
        }
        NO_LISTS.with_borrow_mut(|known| known.insert(*table));
    }
    Ok(false)
}

fn append_step(
    Draft { parts, mut before, written, emptied, has_detached, .. }: Draft,
    objects: ObjectChanges,
) -> Result<()> {
    role::lock()?;
    let mut body = Body { emptied: hidden::named_among(emptied, false)?, ..Body::new(parts, objects)? };
    lists::add_to(&mut body, status::all_read_list_changes)?;
    if body.parts.is_empty() && body.lists.is_empty() && body.list_changes.is_empty() {
        return Ok(());
    }
    let plan = Plan::read()?;
    require_all_steps(&plan)?;
    let has_followers = status::has_followers(plan.role.own)?;
    if has_followers {
        warn_of_written_rows(&written)?;
    }
    before.iter_mut().try_for_each(|before| removal::at_commit(before, plan.position().number + 1))?;
    let mut tables = BTreeMap::new();
    if let Some(Before { tables: old, tracked, .. }) = before.filter(|_| !has_detached) {
        let now = catalog::shaped_tables()?;
        let is_altered = |table: &&ShapedTable| now.iter().any(|new| new.oid == table.oid && new.shape != table.shape);
        for table in old.iter().filter(|table| tracked.iter().all(|(other, _)| *other != table.oid)).filter(is_altered)
        {
            body.untracked.extend(untracked_tables::was_tracked(table.oid)?.then(|| table.name.clone()));
        }
        if has_followers && body.parts.iter().all(|part| part.written.as_ref().is_none_or(|all| all.is_empty())) {
            let unwritten = old.iter().filter(is_altered).map(|table| table.oid).filter(|it| !written.contains(it));
            ALTERED.with_borrow_mut(|altered| altered.extend(unwritten));
        }
        tables = changes_since(old, now)?;
    }
    starting_at(plan.entries.append(Kind::Step, plan.position(), tables, &body)?).write()
}

/// Recording takes no statement that writes rows, so a migration of data is incomplete at the followers.
fn warn_of_written_rows(written: &[Oid]) -> Result<()> {
    let roots = written.iter().map(|table| partition::root(*table)).collect::<Result<Vec<_>>>()?;
    for table in catalog::shaped_tables()?.into_iter().filter(|table| roots.contains(&table.oid)) {
        let (fault, hint) = if catalog::is_tracked(table.oid)? {
            let hint = "If those need the change too, give it to gundb.migrate(), which runs it at each site.";
            ("without the rows that followers have yet to send", hint)
        } else if catalog::schema_table(table.oid)?.is_some_and(|it| it.why_local.is_none()) {
            ("only at this site", "Its rows reach the followers once it is tracked, for which it needs a key.")
        } else {
            continue;
        };
        boundary::warning_with_hint(format!("this migration has written table {} {fault}", table.name), hint)?;
    }
    Ok(())
}

fn changes_since(before: Vec<ShapedTable>, after: Vec<ShapedTable>) -> Result<BTreeMap<String, TableChange>> {
    let of_others = catalog::changed_by_others(&before, &after)?;
    let mut changes = BTreeMap::<String, TableChange>::new();
    for table in before.into_iter().filter(|table| !of_others.contains(&table.oid)) {
        changes.entry(table.name).or_default().before = table.shape;
    }
    for table in after.into_iter().filter(|table| !of_others.contains(&table.oid)) {
        changes.entry(table.name).or_default().after = table.shape;
    }
    changes.retain(|_, change| change.before != change.after);
    Ok(changes)
}
