//! The tables that keep an order open: those with rows that refer to the forgotten row, also in their histories, and
//! the row's own table if this site has stopped tracking it, or has detached it as a partition.
//!
//! Must hold: a table that cannot be read now counts as having such rows. Each table is read as its owner.

use crate::catalog::{self, ForeignKey, StreamTable};
use crate::error::Result;
use crate::forget::claims::{Claims, Parent};
use crate::forget::log::DatabaseLog;
use crate::forget::moved::{self, are_of_one_scope};
use crate::forget::reach::{Reparented, declared_references_to, references_to};
use crate::forget::undone::is_undone_elsewhere;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::spi;
use crate::tracking::past::forget::{property_at, readable_key, tracked_by};
use crate::tracking::past::untracked_tables;
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::text_settings::Settings;
use crate::tracking::table::{Part, Tracked, part};
use gundb_core::StreamId;
use gundb_core::forget::{Decision, Obstacle, Progress, Record, Request};
use gundb_core::log::Log;
use gundb_core::members::DECLARED;
use pgrx::pg_sys::Oid;
use std::collections::{BTreeMap, BTreeSet};

/// Names of tables, by the keys of the rows that they tell of.
pub type Tables = BTreeMap<String, BTreeSet<String>>;

/// Gives the requests of a stream the tables that hold them up.
pub fn add_obstacles(log: &DatabaseLog, stream: &StreamTable, requests: &mut [Request]) -> Result<()> {
    let of_stream = || requests.iter().filter(|request| request.first.dot.stream == stream.stream);
    let mut keys = BTreeSet::new();
    let mut unrestored = BTreeSet::new();
    let mut remarks = Vec::new();
    let late = format!(
        "late changes in {}, which the moved row lacks; repeat them there, then give the order for that scope again",
        stream.name
    );
    let returned = format!("a move has brought the row back to {}; give the order again", stream.name);
    for Request { first, .. } in of_stream() {
        let Some(key) = &first.key else { continue };
        // Rows may refer to a new life of the key.
        let is_gone = log.events_of_key(stream.stream, key, 1)?.is_empty();
        keys.extend(is_gone.then(|| key.clone()));
        unrestored.extend((is_gone || first.decision != Some(Decision::Approve)).then(|| key.clone()));
        if !is_gone && first.decision != Some(Decision::Approve) && first.keep.is_empty() {
            let table = log.reading(|| moved::with_late_changes(log, stream, first, key))?;
            remarks.extend(table.map(|table| (key, table, &late)));
            let table = log.reading(|| moved::with_returned_row(stream, first, key))?;
            remarks.extend(table.map(|table| (key, table, &returned)));
        }
    }
    let mut tables = log.reading(|| search(&stream.name, &keys, &unrestored))?.0;
    for (key, table, remark) in remarks {
        tables.entry(key.clone()).or_default().insert(format!("{} ({remark})", catalog::quoted_table(table)?));
    }
    let waiting = waiting_keys(stream.stream, of_stream().flat_map(|request| &request.records));
    for key in log.reading(|| catalog::noted_references(stream.stream))?.into_iter().filter_map(|event| event.key) {
        // The worker has yet to see that the last row is gone.
        if !waiting.contains(&key) {
            tables.entry(key).or_insert_with(|| BTreeSet::from(["gundb.forget_reference".to_owned()]));
        }
    }
    for at in 0..requests.len() {
        let first = &requests[at].first;
        if let Some(tables) = first.key.as_ref().and_then(|key| tables.get(key))
            && first.dot.stream == stream.stream
            && !is_undone_elsewhere(first, requests)?
        {
            requests[at].obstacle = Some(Obstacle::Tables(tables.iter().cloned().collect()));
        }
    }
    Ok(())
}

/// Deletes the noted values of rows whose content is destroyed, unless other rows refer to them. The stream is locked.
pub fn drop_notes(log: &DatabaseLog, stream: &StreamTable) -> Result<()> {
    let mut notes = log.reading(|| catalog::noted_references(stream.stream))?;
    if notes.is_empty() {
        return Ok(());
    }
    let records = log.records()?;
    let waiting = waiting_keys(stream.stream, records.iter());
    notes.retain(|event| event.key.as_ref().is_none_or(|key| !waiting.contains(key)));
    let (noted, mut keys) =
        (notes.iter().filter_map(|event| event.key.as_ref()).collect::<BTreeSet<_>>(), BTreeSet::new());
    for key in records.iter().filter_map(|record| record.key.as_ref()).filter(|key| noted.contains(key)) {
        keys.extend(log.events_of_key(stream.stream, key, 1)?.is_empty().then(|| key.clone()));
    }
    let referring = || log.reading(|| search(&stream.name, &keys, &BTreeSet::new()));
    let Ok((tables, _)) = attempt(LockTimeout::Short, referring)? else { return Ok(()) };
    notes.retain(|event| event.key.as_ref().is_none_or(|key| !tables.contains_key(key)));
    catalog::delete_noted_references(&notes)
}

/// Returns the keys of a stream's orders that are not carried out yet.
fn waiting_keys<'a>(stream: StreamId, records: impl Iterator<Item = &'a Record>) -> BTreeSet<String> {
    let waiting = records.filter(|record| record.dot.stream == stream && record.progress != Progress::Destroyed);
    waiting.filter_map(|record| record.key.clone()).collect()
}

/// Returns the tables with rows that refer to the forgotten rows with these `keys`. The stream's own table is among
/// them if it is no longer tracked, and has a row with one of the `own_keys`. Also returns the rows that once did.
pub fn search(stream: &str, keys: &BTreeSet<String>, own_keys: &BTreeSet<String>) -> Result<(Tables, Reparented)> {
    let (mut tables, mut reparented) = (Tables::new(), Reparented::new());
    for (own, of_table) in part::by_own_stream(stream, keys | own_keys)? {
        let (more, moved) = search_table(&own, stream, &(keys & &of_table), &(own_keys & &of_table))?;
        tables.extend(more);
        moved.into_iter().for_each(|(table, mut keys)| reparented.entry(table).or_default().append(&mut keys));
    }
    Ok((tables, reparented))
}

/// Like [`search`], for the table with this own stream. The orders are those of the stream `ordered`.
fn search_table(
    stream: &str,
    ordered: &str,
    keys: &BTreeSet<String>,
    own_keys: &BTreeSet<String>,
) -> Result<(Tables, Reparented)> {
    // The caller's log may be open for one stream only, and would show the histories of other tables as empty.
    let log = &DatabaseLog::for_reading()?;
    let (_settings, mut tables, mut reparented) = (Settings::pin(), Tables::new(), Reparented::new());
    if let Some(tracked) = spi::as_owner(|| tracked_by(stream))? {
        let part = tracked.part_in(ordered).unwrap_or_else(|| tracked.with_part(Part::Own));
        let mut spared = BTreeSet::new();
        for key in keys {
            let Some(others) = moved::elsewhere(log, &part, key)? else {
                spared.insert(key.clone());
                continue;
            };
            for other in others {
                let label =
                    format!("{} (in {other}; give the order at this site too)", catalog::quoted_table(part.table)?);
                tables.entry(key.clone()).or_default().insert(label);
            }
        }
        add_children(log, &part, &(keys - &spared), None, &mut tables, &mut reparented)?;
        add_children(log, &part, &spared, Some(ordered), &mut tables, &mut Reparented::new())?;
        add_declared(log, &part, &(keys - &spared), &mut tables)?;
    } else if let Some(table) = spi::as_owner(|| untracked_tables::table_of_stream(stream))? {
        let mut of_children = Tables::new();
        add(table, " (no longer tracked)", own_keys, &mut tables, || {
            let Some(described) = spi::as_owner(|| untracked_tables::describe(table))? else { return Ok(Vec::new()) };
            add_children(log, &described, keys, None, &mut of_children, &mut reparented)?;
            let parents = parents(&described, own_keys)?;
            let values: Vec<_> = parents.iter().map(|parent| parent.values.clone()).collect();
            let found = spi::as_table_owner(table, || catalog::key_as_foreign_key(table)?.referred(&values))?;
            Ok(keys_at(&parents, found))
        })?;
        of_children.into_iter().for_each(|(key, mut more)| tables.entry(key).or_default().append(&mut more));
    }
    add_detached(stream, stream != ordered, own_keys, &mut tables)?;
    Ok((tables, reparented))
}

/// Adds the tables that have rows with these keys, and were partitions of the stream's table.
fn add_detached(stream: &str, is_scope: bool, keys: &BTreeSet<String>, tables: &mut Tables) -> Result<()> {
    let detached = if keys.is_empty() { Vec::new() } else { catalog::detached_tables(Some(stream))? };
    if detached.is_empty() {
        return Ok(());
    }
    let keys: BTreeSet<_> = match spi::as_owner(|| tracked_by(stream))? {
        Some(tracked) => parents(&tracked, keys)?.into_iter().filter_map(|parent| parent.key).collect(),
        None => keys.clone(),
    };
    let prefix = if is_scope { format!("{stream}/") } else { String::new() };
    let shown = keys.iter().filter_map(|key| key.strip_prefix(&prefix).map(str::to_owned)).collect();
    let search = |one: &catalog::Detached| Ok(one.keys_among(&shown)?.iter().map(|key| prefix.clone() + key).collect());
    detached.iter().try_for_each(|one| add(one.table, " (detached)", &keys, tables, || search(one)))
}

/// Adds the tables whose rows refer by the option `references`. The site of an order and the hub look for those,
/// unless their owner has accepted them.
fn add_declared(log: &DatabaseLog, table: &Tracked, keys: &BTreeSet<String>, tables: &mut Tables) -> Result<()> {
    let references = if keys.is_empty() { Vec::new() } else { declared_references_to(table.table)? };
    if references.is_empty() {
        return Ok(());
    }
    let (own, mut orders) = (own_sites()?, log.records()?);
    let is_hub = table.declarations.origin.is_some_and(|origin| own.contains(&origin));
    orders.retain(|order| order.dot.stream == StreamId::of_name(table.stream_name()) && order.id == order.request);
    orders.retain(|order| !order.keeps_declared && (is_hub || own.contains(&order.dot.site)));
    let keys = keys & &orders.into_iter().filter_map(|order| order.key).collect();
    let parents = parents(table, &keys)?;
    for reference in references.iter().filter(|_| !parents.is_empty()) {
        add(reference.child, DECLARED, &keys, tables, || {
            Ok(keys_at(&parents, referred(log, reference, table, &parents, None, &mut Reparented::new())?))
        })?;
    }
    Ok(())
}

/// Adds the tables whose rows refer by foreign keys. With a `scope`, only their events in that one count.
fn add_children(
    log: &DatabaseLog,
    table: &Tracked,
    keys: &BTreeSet<String>,
    scope: Option<&str>,
    tables: &mut Tables,
    reparented: &mut Reparented,
) -> Result<()> {
    let foreign_keys = if keys.is_empty() { Vec::new() } else { references_to(table.table)? };
    let parents = if foreign_keys.is_empty() { Vec::new() } else { parents(table, keys)? };
    for foreign_key in foreign_keys.iter().filter(|_| !parents.is_empty()) {
        add(
            foreign_key.child,
            &scope.map(|scope| format!(" (in {scope} only)")).unwrap_or_default(),
            keys,
            tables,
            || Ok(keys_at(&parents, referred(log, foreign_key, table, &parents, scope, reparented)?)),
        )?;
    }
    Ok(())
}

/// Adds a table for the keys that a search finds, or for all if the search fails.
fn add(
    table: Oid,
    remark: &str,
    keys: &BTreeSet<String>,
    tables: &mut Tables,
    search: impl FnOnce() -> Result<Vec<String>>,
) -> Result<()> {
    let label = catalog::quoted_table(table)? + remark;
    let (found, label) = match attempt(LockTimeout::Short, search)? {
        Ok(found) => (found, label),
        Err(why) => {
            (keys.iter().cloned().collect(), format!("{label} (perhaps; reading it fails with {})", why.sqlstate))
        }
    };
    for key in found {
        tables.entry(key).or_default().insert(label.clone());
    }
    Ok(())
}

/// Returns the indexes of the forgotten parents to which rows refer, or did when they were deleted.
fn referred(
    log: &DatabaseLog,
    foreign_key: &ForeignKey,
    table: &Tracked,
    parents: &[Parent],
    scope: Option<&str>,
    reparented: &mut Reparented,
) -> Result<Vec<usize>> {
    let claims = spi::as_table_owner(table.table, || Claims::read(log, foreign_key, Some(table), parents))?;
    let child = spi::as_owner(|| untracked_tables::with_history(foreign_key.child))?.filter(|_| !foreign_key.unlinks());
    // Events have no values of generated and excluded columns.
    let (values, indexes) = match foreign_key.pairs.iter().all(|pair| property_at(table, pair.parent_place).is_some()) {
        true => claims.present(),
        false => parents.iter().map(|parent| parent.values.clone()).zip(0..).unzip(),
    };
    let found = spi::as_table_owner(foreign_key.child, || foreign_key.referred(&values))?;
    let mut found: Vec<usize> = found.into_iter().filter(|_| scope.is_none()).map(|index| indexes[index]).collect();
    if let Some(child) = child {
        let mut referrers = spi::as_table_owner(child.stream_table()?, || claims.referrers(&child))?;
        referrers.children.retain(|one| scope.is_none_or(|scope| are_of_one_scope(scope, one.part.stream_name())));
        found.extend(referrers.children.iter().flat_map(|child| &child.lives).map(|(_, parent)| *parent));
        reparented.entry(foreign_key.child.to_u32()).or_default().append(&mut referrers.reparented);
    }
    Ok(found)
}

/// Returns the forgotten rows with those of these keys that the table could have.
fn parents(table: &Tracked, keys: &BTreeSet<String>) -> Result<Vec<Parent>> {
    let mut parents = Vec::new();
    for key in keys {
        let values = spi::as_table_owner(table.table, || readable_key(table, key))?;
        parents.extend(values.map(|values| Parent { values, key: Some(key.clone()), ..Parent::default() }));
    }
    Ok(parents)
}

fn keys_at(parents: &[Parent], indexes: Vec<usize>) -> Vec<String> {
    indexes.into_iter().filter_map(|index| parents[index].key.clone()).collect()
}
