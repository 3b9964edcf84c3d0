//! The tables and partitions that steps have removed at the author, and the writes that arrive for them afterwards.
//!
//! Must hold: each event that the author had not held at such a step is looked at once, and counted until a person
//! accepts it.
//!
//! Unsafe: the tables of streams.

use crate::catalog::{self, SchemaNote, StreamTable};
use crate::error::Result;
use crate::log::heads;
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use crate::pg::{jsonb, spi};
use crate::state::step::{Before, DroppedTable, NamedRange};
use crate::state::transaction;
use crate::tracking::partitions::placement;
use crate::tracking::past::forget::tracked_by;
use crate::tracking::table::Tracked;
use crate::tracking::table::declarations::declare_name;
use crate::view::online_build::with_stream;
use gundb_core::health::{Code, Problem};
use gundb_core::migration::Moment;
use gundb_core::tracked::{INSERTED, UPDATED};
use gundb_core::{Clock, Dot, as_text, quantity};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use uuid::Uuid;

/// Maximum events that the query of a problem lists.
const IDS_MAX: u64 = 50;

#[derive(Serialize, Deserialize, Default, Clone, PartialEq)]
struct Removals(Vec<Removal>);

impl SchemaNote for Removals {
    const NAME: &str = "removals";
}

#[derive(Serialize, Deserialize, Clone, PartialEq)]
struct Removal {
    step: u32,
    table: String,
    /// The table's own stream.
    stream: String,
    /// The bounds of a partition; None for the whole table.
    bounds: Option<String>,
    /// The events of the table's streams that the step had seen, or that were looked at since.
    #[serde(with = "as_text")]
    checked: Clock,
    /// Number of the writes that were found, and the ids of the first ones, by their histories.
    count: u64,
    ids: BTreeMap<String, Vec<Uuid>>,
}

/// Returns the facts from which a step begins.
pub fn before() -> Result<Before> {
    let tracked = catalog::tracked_tables()?;
    let (hidden, held) = (hidden_ranges(&tracked)?, heads::clock(None, Visibility::Latest)?);
    Ok(Before { tables: catalog::shaped_tables()?, tracked, hidden, held, dropped: Vec::new() })
}

fn hidden_ranges(tracked: &[(pgrx::pg_sys::Oid, String)]) -> Result<Vec<NamedRange>> {
    let mut all = Vec::new();
    for (_, stream) in tracked.iter().filter(|(table, _)| crate::pg::partition::is_partitioned(*table)) {
        let named = |range: catalog::PartitionRange| NamedRange { stream: stream.clone(), bounds: range.bounds };
        all.extend(catalog::hidden_ranges(stream)?.into_iter().map(named));
    }
    Ok(all)
}

/// Runs after each statement of a step.
pub fn after_statement(tag: &str) -> Result<()> {
    if !["DROP ", "DO", "CREATE TABLE"].iter().any(|start| tag.starts_with(start)) {
        return Ok(());
    }
    let take = |t: &mut transaction::Transaction| t.step.as_mut()?.before.take();
    let Some(mut before) = transaction::with(take) else { return Ok(()) };
    let outcome = free_names(&mut before, false);
    transaction::with(|t| t.step.get_or_insert_default().before = Some(before));
    outcome
}

/// Gives the name of a dropped table a new stream, so that a migration which is run again begins a new table. A copy
/// that is swapped in under the name in the same step keeps the history.
fn free_names(before: &mut Before, is_final: bool) -> Result<()> {
    let now = catalog::shaped_tables()?;
    // A rollback to a savepoint brings a table back.
    before.dropped.retain(|dropped| now.iter().all(|table| table.oid != dropped.table));
    for (table, _) in before.tracked.iter().filter(|(table, _)| now.iter().all(|other| other.oid != *table)) {
        if before.dropped.iter().all(|dropped| dropped.table != *table) {
            let others = now.iter().map(|table| table.oid).collect();
            before.dropped.push(DroppedTable { table: *table, others, is_settled: false });
        }
    }
    for dropped in before.dropped.iter_mut().filter(|dropped| !dropped.is_settled) {
        let Some(old) = before.tables.iter().find(|table| table.oid == dropped.table) else { continue };
        let heir = now.iter().find(|table| table.name == old.name);
        dropped.is_settled = is_final || heir.is_some();
        if dropped.is_settled && heir.is_none_or(|heir| !dropped.others.contains(&heir.oid)) {
            declare_name(&unused_stream(&old.stream)?, &old.stream)?;
        }
    }
    Ok(())
}

fn unused_stream(name: &str) -> Result<String> {
    let mut number = 2;
    while catalog::tracked_at(&catalog::shortened(format!("{name}~{number}")))?.is_some() {
        number += 1;
    }
    Ok(catalog::shortened(format!("{name}~{number}")))
}

/// Begins to watch what a step has removed.
pub fn at_commit(before: &mut Before, step: u32) -> Result<()> {
    free_names(before, true)?;
    watch(before, step)
}

/// Runs after a restored author has repeated its step. Only the events count as seen that the step had seen at first.
pub fn watch_again(before: Before, moment: &Moment) -> Result<()> {
    let own = before.held.iter().filter(|head| (head.site, head.lane.run()) == (moment.author, moment.run));
    let held = moment.context.join(&own.collect());
    watch(&Before { held, ..before }, moment.step)?;
    // Writes of a dropped column may have arrived before the repetition.
    catalog::tracked_tables()?.into_iter().try_for_each(|(table, _)| catalog::search_again(table))
}

fn watch(before: &Before, step: u32) -> Result<()> {
    let now = catalog::shaped_tables()?;
    let dropped = before.tracked.iter().filter(|(table, _)| now.iter().all(|other| other.oid != *table));
    let mut removed = Vec::from_iter(dropped.map(|(_, stream)| (stream.clone(), None)));
    let hidden = hidden_ranges(&catalog::tracked_tables()?)?.into_iter().filter(|range| !before.hidden.contains(range));
    removed.extend(hidden.map(|range| (range.stream, Some(range.bounds))));
    if removed.is_empty() {
        return Ok(());
    }
    let mut all = Removals::read()?.unwrap_or_default();
    for (stream, bounds) in removed {
        let oid = before.tracked.iter().find(|(_, other)| *other == stream).map(|(table, _)| *table);
        let table = before.tables.iter().find(|table| Some(table.oid) == oid).map_or(&stream, |table| &table.name);
        let streams = streams_of(&stream)?;
        let checked = before.held.restrict_to_streams(|id| streams.iter().any(|one| one.stream == id));
        all.0.push(Removal { step, table: table.clone(), stream, bounds, checked, count: 0, ids: BTreeMap::new() });
    }
    all.write()
}

fn streams_of(own: &str) -> Result<Vec<StreamTable>> {
    let mut found = Vec::new();
    for stream in catalog::streams()? {
        if stream.name == own || catalog::scoped_in(&stream.name)?.iter().any(|table| table == own) {
            found.push(stream);
        }
    }
    Ok(found)
}

impl Removals {
    /// Looks at the events that have arrived. Leaves out what is shown again, or has no history any more.
    fn advanced(&self) -> Result<Removals> {
        let mut all = Vec::new();
        for mut removal in self.0.iter().cloned() {
            let (tracked, streams) = (tracked_by(&removal.stream)?, streams_of(&removal.stream)?);
            let is_gone = match (&tracked, &removal.bounds) {
                (Some(_), Some(bounds)) => {
                    catalog::hidden_ranges(&removal.stream)?.iter().any(|it| it.bounds == *bounds)
                }
                (tracked, _) => tracked.is_none(),
            };
            if is_gone && !streams.is_empty() {
                streams.iter().try_for_each(|stream| removal.advance(stream, tracked.as_deref()))?;
                all.push(removal);
            }
        }
        Ok(Removals(all))
    }
}

impl Removal {
    fn advance(&mut self, stream: &StreamTable, tracked: Option<&Tracked>) -> Result<()> {
        let held = heads::clock(Some(stream), Visibility::Latest)?;
        let prefix = if stream.name == self.stream { String::new() } else { format!("{}/", self.stream) };
        let mut writes = Vec::new();
        for head @ Dot { site, lane, .. } in held.difference(&self.checked).iter() {
            let found = |event: &Stored| {
                let is_write = event.kind == INSERTED || event.kind == UPDATED && !jsonb::is_empty_object(event.data);
                let key = event.key.filter(|key| is_write && key.starts_with(&prefix) && event.mark.seq <= head.seq);
                writes.extend(key.map(|key| (event.id, key.to_owned())));
                Ok(ControlFlow::Continue(()))
            };
            with_stream(stream.table, |relation, table| {
                let after = self.checked.get(site, stream.stream, lane);
                let which = EventScan::Lane { index: table.primary_key, site, lane, after };
                // SAFETY: the relation is open.
                unsafe { scan::walk(relation, which, Visibility::Latest, found) }
            })?;
        }
        let part = tracked.and_then(|tracked| tracked.part_in(&stream.name));
        for (id, key) in writes {
            let is_lost = match (&part, &self.bounds) {
                (Some(part), Some(bounds)) => {
                    spi::as_table_owner(part.table, || placement::is_hidden_by(part, &key, bounds))?
                }
                _ => tracked.is_none(),
            };
            self.count += u64::from(is_lost);
            if is_lost && self.count <= IDS_MAX {
                self.ids.entry(catalog::table_label(stream.table)?).or_default().push(id);
            }
        }
        self.checked = self.checked.join(&held);
        Ok(())
    }
}

/// Stores what has been looked at, so that health has little to read. With `accepts`, the writes warn no longer.
pub fn keep_up(accepts: bool) -> Result<()> {
    let Some(old) = Removals::read()? else { return Ok(()) };
    let mut new = old.advanced()?;
    new.0.iter_mut().filter(|_| accepts).for_each(|removal| (removal.count, removal.ids) = (0, BTreeMap::new()));
    if new == old { Ok(()) } else { new.write() }
}

pub fn problems() -> Result<Vec<Problem>> {
    let problem = |Removal { step, table, bounds, count, ids, .. }| {
        let what = bounds.map_or(format!("table {table}"), |bounds| format!("the partition of {table} {bounds}"));
        let message = format!("Step {step} has removed {what}, and had not seen {} to it.", quantity(count, "write"));
        let query = |(history, ids): (String, Vec<Uuid>)| {
            let ids = Vec::from_iter(ids.iter().map(Uuid::to_string)).join(",");
            format!("SELECT key, data FROM {history} WHERE id = ANY ('{{{ids}}}')")
        };
        Problem::warning(Code::RemovedTableWritten, message)
            .about(table)
            .figure("writes", count)
            .command("The first of them:", Vec::from_iter(ids.into_iter().map(query)).join(" UNION ALL ") + ";")
            .command("Carry them over if they matter. Then run", "SELECT gundb.accept_schema();")
    };
    let all = Removals::read()?.unwrap_or_default().advanced()?;
    Ok(all.0.into_iter().filter(|removal| removal.count > 0).map(problem).collect())
}
