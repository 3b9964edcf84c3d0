//! Keeps the actions of foreign keys from changing the children of another scope. Those are orphans, or their own
//! parent is pending under the same key.
//!
//! Unsafe: trigger data, rows.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::partition;
use crate::tracking::scopes::children::{self, Family, values};
use crate::tracking::table::Tracked;
use crate::tracking::table::row_text::{Row, is_same};
use gundb_core::StreamId;
use pgrx::pg_sys;

/// The trigger functions for CASCADE, SET NULL and SET DEFAULT, as `fmgroids.h` numbers them.
const ON_DELETE: [u32; 3] = [1646, 1650, 1652];
const ON_UPDATE: [u32; 3] = [1647, 1651, 1653];

/// Raises an error if a delete or an update has reached such children. The statement's snapshot still shows them as
/// they were.
///
/// # Safety
/// Versions of a row of the table, and the open relation that has fired a trigger for it.
pub unsafe fn refuse(parent: &Tracked, relation: pg_sys::Relation, old: &Row, new: Option<&Row>) -> Result<()> {
    let functions = if new.is_some() { ON_UPDATE } else { ON_DELETE };
    // SAFETY: the caller's promise, and a variable of this process.
    let (triggers, role) = unsafe {
        let all = &*(*relation).trigdesc;
        (std::slice::from_raw_parts(all.triggers, all.numtriggers as usize), pg_sys::SessionReplicationRole)
    };
    let acting = triggers.iter().filter(|trigger| functions.contains(&trigger.tgfoid.to_u32()));
    let reached = Vec::from_iter(acting.map(|trigger| trigger.tgconstrrelid));
    if reached.is_empty() || role == pg_sys::SESSION_REPLICATION_ROLE_REPLICA as i32 {
        return Ok(());
    }
    for child in children::of(parent)?.iter().filter(|child| child.is_partitioned || reached.contains(&child.table)) {
        // SAFETY: the caller's promise.
        let is_kept = |it: &Family| new.is_some_and(|new| it.referred().all(|to| unsafe { is_same(to, old, new) }));
        let Some(family) = Family::of(child)?.filter(|family| !is_kept(family)) else { continue };
        if !partition::tree(child.table)?.iter().any(|table| reached.contains(table)) {
            continue;
        }
        // SAFETY: as above.
        let own = unsafe { parent.scope_of(old)? };
        let scopes = family.kinship()?.scopes_of_children(values(family.referred(), old))?;
        if let Some(other) = scopes.into_iter().find(|scope| *scope != own) {
            return Err(refusal(parent, child, &other.unwrap_or_default())?.into());
        }
    }
    Ok(())
}

fn refusal(parent: &Tracked, child: &Tracked, scope: &str) -> Result<Error> {
    let stream = format!("{}/{scope}", parent.scoping().map_or("", |it| &it.group));
    let (label, parent_label) = (catalog::quoted_table(child.table)?, catalog::quoted_table(parent.table)?);
    let message = format!("rows of {label} in {stream} refer to this key of table {parent_label}");
    let error = Error::new(state::FOREIGN_KEY, message);
    Ok(if catalog::delayed_row_streams(parent.table)?.contains(&StreamId::of_name(&stream)) {
        let hint = "Change the row at a site that holds only one of the two scopes.";
        error.detail("Their own parent may be in gundb.pending.").hint(hint)
    } else {
        let list = format!("SELECT * FROM gundb.orphans({});", catalog::quote_literal(&label));
        error.detail("They may belong to a former row.").hint(format!("Change or delete them first: {list}"))
    })
}
