//! Tables for which `track_schema` has said `waits`, as the worker tracks them.

use crate::catalog::{self, WaitingTable};
use crate::error::Result;
use crate::pg::spi;
use crate::tracking::schema::outcome::{Outcome, Plan};
use crate::tracking::schema::request::Request;
use crate::tracking::schema::rules::{self, Rules};
use gundb_core::tracked::TABLE_TRACKED;
use pgrx::pg_sys::Oid;
use std::collections::HashMap;

/// Tables that were refused, each with the number of layouts that its history had. An attempt may read all rows, so
/// there is no other until a site's table has changed.
#[derive(Default)]
pub struct Refusals(HashMap<Oid, usize>);

/// Tracks a waiting table if its time has come. Returns true if a lock was in the way.
pub fn try_to_track(table: Oid, refusals: &mut Refusals) -> Result<bool> {
    let Some(table) = catalog::schema_table(table)? else {
        return catalog::replace_waiting_tables(&[table], &[]).map(|()| false);
    };
    if !rules::try_lock(&table.schema) {
        return Ok(true);
    }
    let Some(waiting) = catalog::waiting_tables()?.into_iter().find(|one| one.table == table.oid) else {
        return Ok(false);
    };
    let mut request = Request::parse(&waiting.request)?;
    // The call has resolved this name, by its own search path.
    request.options.sequence = None;
    let rules = Rules::read(&table.schema)?;
    let plan = Plan::of(&table, &request, &rules)?;
    let layouts = catalog::table_definitions(&plan.stream, &[TABLE_TRACKED])?.len();
    if waiting.is_refused && refusals.0.get(&table.oid) == Some(&layouts) {
        return Ok(false);
    }
    match spi::as_table_owner(table.oid, || plan.carry_out(plan.predict()?))? {
        Outcome::Locked(_) => return Ok(true),
        Outcome::Waits(_) => {}
        Outcome::Refused(_) => {
            refusals.0.insert(table.oid, layouts);
            catalog::replace_waiting_tables(&[table.oid], &[WaitingTable { is_refused: true, ..waiting }])?;
        }
        Outcome::Tracked | Outcome::Joined | Outcome::Already | Outcome::Local(_) => {
            refusals.0.remove(&table.oid);
            catalog::replace_waiting_tables(&[table.oid], &[])?;
        }
    }
    Ok(false)
}
