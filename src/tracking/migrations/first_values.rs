//! First values: what rows show in a column while no event speaks of it. [`gundb_core::tracked::Layouts`] says which
//! of the values that sites have proposed holds.
//!
//! Must hold: a column counts as following its basis only once every row does, or is listed as delayed.

use crate::catalog::{self, Basis};
use crate::error::{Result, internal};
use crate::log::run;
use crate::pg::scan::Visibility;
use crate::pg::spi;
use crate::tracking::declare::begin::Snapshot;
use crate::tracking::declare::differences;
use crate::tracking::merge;
use crate::tracking::migrations::defaults;
use crate::tracking::table::column::Column;
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::event_text::ANYTHING_ELSE;
use crate::tracking::table::{self, Tracked};
use gundb_core::SiteId;
use gundb_core::tracked::Layout;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use uuid::Uuid;

/// First values to propose, by property, as in [`Layout::first`].
pub type Proposals = BTreeMap<String, Option<String>>;

/// Declares a table's layout if it is new or proposes something.
///
/// Values that PostgreSQL has kept since ADD COLUMN are proposed too, for columns that no other site has declared, and
/// for all columns if an earlier version has declared the last layout.
pub fn publish(tracked: &Tracked, origin: SiteId, mut first: Proposals) -> Result<()> {
    let (layouts, here) = (tracked.declarations.layouts_of(Some(origin)), run::site()?);
    let is_outdated = tracked.declarations.own_layout()?.is_some_and(|layout| layout.types.is_empty());
    for column in tracked.all_columns().filter(|column| !layouts.is_decided(&column.declared)) {
        let is_unknown = layouts.0.iter().all(|(_, layout)| !layout.has(&column.declared));
        if (is_unknown || is_outdated)
            && let Some(value) = defaults::added_value(tracked.table, column)?
        {
            first.entry(column.declared.clone()).or_insert(Some(value));
        }
    }
    let holding = layouts.defined_values(&tracked.declarations.definers);
    first.retain(|property, _| !holding.contains_key(property));
    let layout = Layout { first, unique: Some(tracked.declared_constraints()?), ..tracked.layout(origin) };
    let has_switched = tracked.is_divided() && !tracked.declarations.switched.contains(&here);
    if has_switched
        || !layout.first.is_empty()
        || layouts.current().get(&here).is_none_or(|last| !last.is_like(&layout))
    {
        tracked.declarations.declare_layout(&tracked.stream, layout)?;
        table::invalidate(tracked.table);
    }
    Ok(())
}

/// Returns the first values of other sites that this one has yet to overrule.
pub fn to_overrule(tracked: &Tracked) -> BTreeMap<String, BTreeSet<Uuid>> {
    tracked.declarations.shared_layouts().to_overrule(&tracked.declarations.definers)
}

/// Declares this site's last layout again, if it has first values to overrule or its unique constraints have changed.
/// Many statements can drop a constraint, so each write that follows a change of the table comes here.
pub fn amend(tracked: &Tracked) -> Result<()> {
    let Some(last) = tracked.declarations.own_layout()? else { return Ok(()) };
    let unique = Some(tracked.declared_constraints()?);
    let overrules = to_overrule(tracked);
    if last.unique != unique || !overrules.is_empty() {
        tracked
            .declarations
            .declare_layout(&tracked.stream, Layout { first: Proposals::new(), overrules, unique, ..last.clone() })?;
        table::invalidate(tracked.table);
    }
    Ok(())
}

/// Returns a table as it is tracked after new declarations.
pub fn reread(tracked: &Tracked) -> Result<Rc<Tracked>> {
    table::find(tracked.table)?.ok_or_else(|| internal("a tracked table is not tracked"))
}

/// Records that the rows follow the present definitions in these columns. Those that are excluded follow none.
pub fn mark_fresh<'a>(tracked: &Tracked, columns: impl Iterator<Item = &'a Column>) -> Result<()> {
    let is_shared = |column: &Column| tracked.columns.iter().any(|other| other.place == column.place);
    let basis = |column| if is_shared(column) { tracked.basis(column) } else { Basis::default() };
    let bases = columns.map(|column| (column.declared.as_str(), basis(column))).collect::<Vec<_>>();
    if !bases.is_empty() {
        catalog::set_column_bases(&tracked.stream, &bases)?;
        table::invalidate(tracked.table);
    }
    Ok(())
}

/// Returns the columns whose rows must be written again.
pub fn stale(tracked: &Tracked) -> impl Iterator<Item = &Column> {
    tracked.columns.iter().filter(|column| column.is_stale)
}

pub fn properties<'a>(columns: impl Iterator<Item = &'a Column>) -> Vec<String> {
    columns.map(|column| column.property.clone()).collect()
}

/// Writes the stale columns of all rows again. The caller has locked all writers out of the table.
pub fn rewrite_stale(tracked: &Tracked) -> Result<()> {
    let properties = properties(stale(tracked));
    if !properties.is_empty() {
        merge::rewrite_all(tracked, Some(&properties))?;
    }
    mark_fresh(tracked, stale(tracked))
}

/// Returns the columns that lack a first value although rows may need one, each with the site that must decide it.
pub fn undecided(tracked: &Tracked) -> Vec<(&Column, SiteId)> {
    let (declarations, layouts) = (&tracked.declarations, tracked.declarations.shared_layouts());
    let site = |column: &Column| layouts.who_decides(&column.property, declarations.exclusions(&column.property) > 0);
    tracked
        .value_columns()
        .filter(|column| !column.is_series)
        .filter_map(|column| Some((column, site(column)?)))
        .collect()
}

/// Decides the first values that are up to this site: each becomes the commonest value of the rows without an event,
/// and the other rows get events. Returns the number of these. Nobody else may be writing to the table or its stream.
pub fn decide(tracked: &Tracked, origin: SiteId) -> Result<u64> {
    let (own, mut proposals) = (own_sites()?, Proposals::new());
    for (column, _) in undecided(tracked).into_iter().filter(|(_, site)| own.contains(site)) {
        let value = match commonest(tracked, column)? {
            None => defaults::default_value(tracked.table, column)?.filter(|it| it != "null" || !column.is_not_null),
            value => value,
        };
        proposals.insert(column.property.clone(), value);
    }
    if proposals.is_empty() {
        return Ok(0);
    }
    let decided = Vec::from_iter(proposals.keys().cloned());
    publish(tracked, origin, proposals)?;
    let tracked = reread(tracked)?;
    let written = differences::write_unspoken(&tracked, &decided, ANYTHING_ELSE, None)?;
    mark_fresh(&tracked, tracked.columns.iter().filter(|column| decided.contains(&column.property)))
        .map(|()| written.values().map(|keys| keys.len() as u64).sum())
}

/// Returns the commonest value of a column among the rows whose events do not speak of it. A value of one row alone is
/// not returned: it may be personal, and definitions can be read by everybody and cannot be forgotten.
fn commonest(tracked: &Tracked, column: &Column) -> Result<Option<String>> {
    /// Maximum different values that are counted.
    const VALUES_MAX: usize = 10_000;
    let number = tracked.columns.iter().position(|other| other.place == column.place);
    // Any value of a scope would leave it.
    let Some(number) = number.filter(|_| !tracked.is_divided()) else { return Ok(None) };
    let mut counts = BTreeMap::<String, u64>::new();
    let count = || {
        differences::each_key(tracked, Visibility::Latest, Snapshot::latest()?.get(), |_, content, _, row, history| {
            let is_unspoken = history.row().is_some_and(|row| !row.cells.contains_key(column.property.as_str()));
            if let Some(row) = row.filter(|_| is_unspoken) {
                // SAFETY: a value of the column.
                let json = unsafe { content.json(number, row.value(column))? };
                if counts.len() < VALUES_MAX || counts.contains_key(&json) {
                    *counts.entry(json).or_default() += 1;
                }
            }
            Ok(())
        })
    };
    spi::as_table_owner(tracked.table, || spi::with_latest_snapshot(count))?;
    Ok(counts.into_iter().filter(|(_, count)| *count > 1).max_by_key(|(_, count)| *count).map(|(json, _)| json))
}
