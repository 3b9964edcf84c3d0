//! The reach of a write. Other sites learn the constraints under which it was made, and the writer is warned if no peer
//! takes it.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::boundary;
use crate::state::exchanging::is_exchanging;
use crate::state::shared;
use crate::tracking::declare::schema::rules::Rules;
use crate::tracking::migrations::first_values;
use crate::tracking::table::Tracked;
use crate::tracking::table::linked_streams::{CHECK_EVERY, is_sent_to_nobody};
use pgrx::PgLogLevel;
use std::time::Instant;

const REMEDY: &str = "Add the table's stream to push here, or in gundb.grant_peer at the peer. If this site is only to \
                      read the table, take the change back by gundb.revert, and revoke the right to write.";

/// Runs before a transaction's changes of a table become events.
pub fn before_write(tracked: &Tracked) -> Result<()> {
    if tracked.declarations.needs_scopes && tracked.declarations.scoping.is_none() {
        let message = format!("table {} has scopes, but was begun here without", catalog::quoted_table(tracked.table)?);
        let error = Error::new(state::BEGUN_APART, message).detail("All sites would get this change.");
        return Err(error.hint("Make a new site of this one, and copy its rows there.").into());
    }
    let generation = shared::database()?.peers_generation();
    if tracked.last_checked.get().is_some_and(|(at, seen)| seen == generation && at.elapsed() < CHECK_EVERY) {
        return Ok(());
    }
    first_values::amend(tracked)?;
    if is_exchanging() || !is_cut_off(tracked)? {
        tracked.last_checked.set(Some((Instant::now(), generation)));
        return Ok(());
    }
    let message = format!("no peer takes this change of table {}", catalog::quoted_table(tracked.table)?);
    let warning = Error::new(state::WARNING, message).detail("The table changes only at this site.");
    boundary::report(PgLogLevel::WARNING, warning.hint(REMEDY))
}

/// Returns true if other sites have the table, and the filters of all links keep this site's changes from them. The
/// hub has its own changes already.
// benches/instructions.sh finds this function by its name.
#[inline(never)]
fn is_cut_off(tracked: &Tracked) -> Result<bool> {
    Ok(tracked.declarations.scoping.is_none()
        && !tracked.declarations.layouts_of_others(tracked.declarations.origin)?.is_empty()
        && is_sent_to_nobody(&tracked.stream)?
        && !Rules::read(&catalog::qualified_name(tracked.table)?.schema)?.may_begin())
}
