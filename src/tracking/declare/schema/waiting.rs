//! Tables for which `track_schema` has said `waits`, as the worker tracks them.

use crate::catalog::{self, SchemaTable, WaitingTable};
use crate::error::Result;
use crate::pg::spi;
use crate::tracking::declare::schema::outcome::{Plan, TableResult};
use crate::tracking::declare::schema::parents::Parents;
use crate::tracking::declare::schema::request::Request;
use crate::tracking::declare::schema::rules::{self, Rules};
use gundb_core::definitions::TABLE_TRACKED;
use pgrx::pg_sys::Oid;
use std::collections::{BTreeMap, HashMap};

/// Tables that were refused, each with the number of layouts that its history had. An attempt may read all rows, so
/// there is no other until a site's table has changed.
#[derive(Default)]
pub struct Refusals(HashMap<Oid, usize>);

/// Returns the waiting tables, each after its parents.
pub fn in_order() -> Result<Vec<Oid>> {
    let (mut order, mut by_schema) = (Vec::new(), BTreeMap::<String, Vec<SchemaTable>>::new());
    for waiting in catalog::waiting_tables()? {
        match catalog::schema_table(waiting.table)? {
            Some(table) => by_schema.entry(table.schema.clone()).or_default().push(table),
            None => order.push(waiting.table),
        }
    }
    for (schema, tables) in by_schema {
        order.extend(Parents::read(&schema)?.order(&tables).into_iter().map(|at| tables[at].oid));
    }
    Ok(order)
}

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
    let predicted = spi::as_table_owner(table.oid, || plan.predict())?;
    if matches!(predicted, TableResult::Joined) && has_parent_to_join(&table, &rules)? {
        return Ok(false);
    }
    match spi::as_table_owner(table.oid, || plan.carry_out(predicted))? {
        TableResult::Locked(_) => return Ok(true),
        TableResult::Waits(_) => {}
        TableResult::Refused(_) => {
            refusals.0.insert(table.oid, layouts);
            catalog::replace_waiting_tables(&[table.oid], &[WaitingTable { is_refused: true, ..waiting }])?;
        }
        TableResult::Tracked | TableResult::Joined | TableResult::Already | TableResult::Local(_) => {
            refusals.0.remove(&table.oid);
            catalog::replace_waiting_tables(&[table.oid], &[])?;
        }
    }
    Ok(false)
}

/// Returns true if a table refers to another that other sites share, and that has not joined them. When that table
/// joins, its declaration makes the worker look at all waiting tables again.
fn has_parent_to_join(table: &SchemaTable, rules: &Rules) -> Result<bool> {
    let parents = Parents::read(&table.schema)?;
    for parent in parents.outside_circles(table.oid) {
        let Some(parent) = catalog::schema_table(parent)?.filter(|one| one.schema == table.schema) else { continue };
        if is_to_join(&parent, rules)? {
            return Ok(true);
        }
    }
    Ok(foreign_parent_to_join(table, &parents)?.is_some())
}

/// Returns such a parent in another schema. Only one with rows counts, since this site may never track that schema.
pub fn foreign_parent_to_join(table: &SchemaTable, parents: &Parents) -> Result<Option<Oid>> {
    for &parent in parents.of(table.oid) {
        if catalog::qualified_name(parent)?.schema != table.schema
            && parents.outside_circles(table.oid).any(|other| other == parent)
            && let Some(parent) = catalog::schema_table(parent)?
            && is_to_join(&parent, &Rules::read(&parent.schema)?)?
            && !catalog::is_empty(parent.oid)?
        {
            return Ok(Some(parent.oid));
        }
    }
    Ok(None)
}

fn is_to_join(table: &SchemaTable, rules: &Rules) -> Result<bool> {
    let waiting = catalog::waiting_tables()?.into_iter().find(|one| one.table == table.oid);
    let request = waiting.map(|one| Request::parse(&one.request)).transpose()?.unwrap_or_default();
    let plan = Plan::of(table, &request, rules)?;
    Ok(matches!(spi::as_table_owner(table.oid, || plan.predict())?, TableResult::Joined))
}
