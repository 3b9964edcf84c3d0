//! The streams of scopes. Each gets its table with its first event, local or arriving.

use crate::catalog::{self, QualifiedName, SCHEMA, StreamKind};
use crate::error::{Error, Result, state};
use crate::pg::relation::has_row_security;
use crate::pg::spi::{self, as_owner, as_table_owner};
use crate::state::{shared, stream, transaction};
use crate::tracking::declare::schema::rules::Rules;
use crate::tracking::table::declarations::{Declarations, own_sites};
use crate::tracking::table::{Part, Tracked, linked_streams, part};
use gundb_core::SiteId;
use gundb_core::definitions::TABLE_TRACKED;
use pgrx::pg_sys::Oid;
use std::cell::Cell;
use std::time::Instant;

thread_local! {
    static IS_WAIVED: Cell<bool> = const { Cell::new(false) };
}

/// While this lives, rows need no right to their scope, so that a site can revert or convert what no peer takes.
pub struct Waiver(bool);

impl Waiver {
    pub fn begin() -> Waiver {
        Waiver(IS_WAIVED.replace(true))
    }
}

impl Drop for Waiver {
    fn drop(&mut self) {
        IS_WAIVED.set(self.0);
    }
}

/// Runs before a part is written. Raises an error if no peer would take that, and creates its stream.
pub fn before_write(part: &Tracked) -> Result<()> {
    let Part::Scope(name) = &part.part else { return Ok(()) };
    let generation = shared::database()?.peers_generation();
    let last = part.open_scopes.borrow().get(&part.part).copied();
    if !IS_WAIVED.get()
        && last.is_none_or(|(at, seen)| seen != generation || at.elapsed() >= linked_streams::CHECK_EVERY)
    {
        if !spi::with_latest_snapshot(|| may_write(part))? {
            let message = format!("permission denied for \"{name}\" in table {}", catalog::quoted_table(part.table)?);
            return Err(Error::new(state::PRIVILEGE, message)
                .detail("No peer takes that scope from this site.")
                .hint("Add it to push in the peer's invitation or grant, and exchange events once.")
                .into());
        }
        part.open_scopes.borrow_mut().insert(part.part.clone(), (Instant::now(), generation));
    }
    if stream::table_by_name(name)?.is_some() { Ok(()) } else { create(name, part.table).map(drop) }
}

pub fn may_write(part: &Tracked) -> Result<bool> {
    Ok(is_hub(part)? || !linked_streams::is_sent_to_nobody(part.stream_name())?)
}

/// Returns the site that begins the tables of a table's schema, or else the one that has begun the table.
pub fn hub_of(tracked: &Tracked) -> Result<Option<SiteId>> {
    Ok(Rules::read(&catalog::qualified_name(tracked.table)?.schema)?.beginner().or(tracked.declarations.origin))
}

/// Does the same for a table that is not tracked here, by its own stream.
pub fn hub_of_untracked(stream: &str) -> Result<Option<SiteId>> {
    let origin = Declarations::read(stream)?.declared_scoping().map(|scoping| SiteId(scoping.origin));
    Ok(Rules::read(stream.split_once('.').map_or("public", |(schema, _)| schema))?.beginner().or(origin))
}

pub fn is_hub(tracked: &Tracked) -> Result<bool> {
    let hub = hub_of(tracked)?;
    Ok(own_sites()?.iter().any(|site| Some(*site) == hub))
}

/// Creates the stream of a scope for the owner of one of its tables, unless another transaction has done so.
pub fn create(name: &str, table: Oid) -> Result<Oid> {
    as_owner(catalog::lock_streams)?;
    spi::with_latest_snapshot(|| {
        if let Some(history) = catalog::stream_table(name)? {
            return Ok(history);
        }
        let place = QualifiedName { schema: SCHEMA.to_owned(), table: name.to_owned() };
        let history = as_table_owner(table, || catalog::create_stream_table(name, &place, StreamKind::History))?;
        as_owner(|| catalog::declare_stream(name, false))?;
        define_as_history(name)?;
        let comes_back = catalog::take_stream(name)?;
        transaction::with(|t| t.peers_changed |= comes_back);
        adopt(history, name, table).map(|()| history)
    })
}

/// Makes all sites treat a scope as a history, also those of 0.4.0. The definition is no layout.
fn define_as_history(name: &str) -> Result<()> {
    if catalog::tracked_at(name)?.is_some() {
        return Ok(());
    }
    catalog::define_for_table(TABLE_TRACKED, name, &serde_json::json!({ "scope": true }))
}

/// Gives the new table of a stream that has arrived to its tracked tables, if it is a scope of any.
pub fn adopt_arrived(history: Oid, name: &str) -> Result<()> {
    let tables = if catalog::scoped_in(name)?.is_empty() { Vec::new() } else { part::tables_in(name)? };
    let Some(&table) = tables.first() else { return Ok(()) };
    if part::find(table, name)?.map_or(Ok(false), |part| is_hub(&part))? {
        // A device may have begun the scope.
        define_as_history(name)?;
    }
    adopt(history, name, table)
}

/// Makes the streams of a table's scopes follow its row security, and perhaps its owner.
pub fn adopt_all(tracked: &Tracked, with_owner: bool) -> Result<()> {
    let follow = if with_owner { adopt } else { protect };
    tracked.parts()?.iter().try_for_each(|part| follow(part.stream_table()?, part.stream_name(), tracked.table))
}

fn adopt(history: Oid, name: &str, table: Oid) -> Result<()> {
    if !catalog::is_history(history)? || spi::owner_of(history)? != spi::owner_of(table)? {
        catalog::adopt_history(history, table)?;
    }
    protect(history, name, table)
}

fn protect(history: Oid, name: &str, table: Oid) -> Result<()> {
    let is_new = stream::of_table(history)?.is_some_and(|stream| stream.by_key_but_updates.is_none());
    if is_new {
        catalog::index_history(history)?;
        catalog::guard_history(history)?;
    }
    if !is_new && has_row_security(history) == has_row_security(table) {
        return Ok(());
    }
    let strictest = part::tables_in(name)?.into_iter().find(|other| has_row_security(*other));
    catalog::follow_row_security(history, strictest.unwrap_or(table))
}
