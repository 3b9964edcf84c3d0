//! Hidden ranges: the constraints of partitions that have left with rows.
//!
//! A row is hidden if it meets such a constraint, and no bounds of present partitions take it down to the same level.
//! So a smaller partition shows its part of a range, and rows of ordinary partitions are never tested.
//!
//! Unsafe: rows.

use crate::catalog::{self, PartitionRange};
use crate::error::{Error, ErrorClass, Result, state};
use crate::pg::condition::Condition;
use crate::pg::guc::GucGuard;
use crate::pg::{datum, spi};
use crate::sql_function;
use crate::state::step::NamedRange;
use crate::tracking::table::row_text::Row;
use crate::tracking::table::text_settings::{self, Settings};
use crate::tracking::table::{self, HiddenRange, Tracked};
use gundb_core::health::Problem;
use gundb_core::quantity;
use pgrx::pg_sys::Oid;

/// Maximum ranges that health names.
const NAMED_MAX: usize = 5;

sql_function! {
    /// `hidden_ranges(stream)`
    fn gundb_hidden_ranges(call) { Ok(datum::text_array(&bounds(call.required(call.text(0), "stream")?)?)) }
}

fn bounds(stream: &str) -> Result<Vec<String>> {
    Ok(catalog::hidden_ranges(stream)?.into_iter().map(|range| range.bounds).collect())
}

/// Returns those of some ranges that are hidden, or those that are not.
pub fn named_among(ranges: Vec<NamedRange>, is_hidden: bool) -> Result<Vec<NamedRange>> {
    let test = |one: NamedRange| Ok((bounds(&one.stream)?.contains(&one.bounds) == is_hidden).then_some(one));
    ranges.into_iter().map(test).filter_map(Result::transpose).collect()
}

/// Returns the note of health on a table's hidden ranges.
pub fn note(tracked: &Tracked, label: &str) -> Result<Option<Problem>> {
    let mut all = if tracked.is_partitioned { bounds(&tracked.stream)? } else { Vec::new() };
    if all.len() > NAMED_MAX {
        let others = all.split_off(NAMED_MAX).len() as u64;
        all.push(format!("and {} in gundb.tracked_table", quantity(others, "other range")));
    }
    Ok((!all.is_empty()).then(|| Problem::note(format!("Table {label} hides its rows {}.", all.join("; ")))))
}

/// Returns the range of a partition.
pub fn range_of(tracked: &Tracked, partition: Oid) -> Result<PartitionRange> {
    with_pinned_literals(|| catalog::partition_range(partition, tracked.key_names()))
}

/// Hides a range, or ends that.
pub fn set(tracked: &Tracked, range: &PartitionRange, is_hidden: bool) -> Result<()> {
    catalog::set_hidden(&tracked.stream, range, is_hidden).map(|()| table::invalidate(tracked.table))
}

pub fn ranges(tracked: &Tracked) -> Result<&[HiddenRange]> {
    if let Some(known) = tracked.hidden.get() {
        return Ok(known);
    }
    let compiled = |range| Ok(HiddenRange { condition: condition(tracked, &range)?, range });
    let all = catalog::hidden_ranges(&tracked.stream)?.into_iter().map(compiled).collect::<Result<_>>()?;
    Ok(tracked.hidden.get_or_init(|| all))
}

/// Returns a range as a condition on the table's rows.
pub fn condition(tracked: &Tracked, range: &PartitionRange) -> Result<Condition> {
    let key: Vec<_> = tracked.key.iter().map(|number| tracked.columns[*number].place).collect();
    let query = range.query(tracked.table, &key)?;
    let parsed =
        spi::as_table_owner(tracked.table, || with_pinned_literals(|| Condition::of_query(tracked.table, &query)));
    parsed.map_err(|failure| match failure.class() {
        ErrorClass::Refusal => {
            let message = format!("cannot read hidden range {}: {}", range.bounds, failure.message());
            let hint =
                "If a type or a label was renamed, give it its old name, or change gundb.table_hidden.condition.";
            Error::new(state::REFUSED_ROW, message).hint(hint).into()
        }
        _ => failure,
    })
}

fn with_pinned_literals<T>(f: impl FnOnce() -> Result<T>) -> Result<T> {
    let _money = text_settings::money();
    let _strings = GucGuard::new(c"standard_conforming_strings", c"on");
    let _settings = Settings::pin();
    f()
}

/// Returns the range that hides a row which no bounds take at `default_level`.
///
/// # Safety
/// The row has the key's columns.
pub unsafe fn range_with<'a>(
    tracked: &'a Tracked,
    row: &Row,
    default_level: usize,
) -> Result<Option<&'a PartitionRange>> {
    for HiddenRange { range, condition } in ranges(tracked)? {
        // SAFETY: the caller's promise.
        if default_level <= range.level && unsafe { condition.holds_for(&row.values, &row.nulls)? } {
            return Ok(Some(range));
        }
    }
    Ok(None)
}

/// Raises an error if a row of a default partition is in a hidden range. Arriving events would not reach it.
///
/// # Safety
/// The row is one of the table's.
pub unsafe fn refuse_row(tracked: &Tracked, row: &Row, default_level: usize) -> Result<()> {
    // SAFETY: the caller's promise.
    let Some(range) = (unsafe { range_with(tracked, row, default_level)? }) else { return Ok(()) };
    let label = catalog::quoted_table(tracked.table)?;
    Err(Error::new(state::CHECK, format!("row is in a range of table {label} that this site hides"))
        .detail(format!("The partition for values {} was detached or dropped with its rows.", range.bounds))
        .hint("Create or attach a partition for that range, which brings its rows back.")
        .into())
}

/// Raises an error if a migration that has computed values or keys has missed hidden rows.
pub fn refuse_computing(tracked: &Tracked) -> Result<()> {
    let Some(bounds) = bounds(&tracked.stream)?.pop() else { return Ok(()) };
    let label = catalog::quoted_table(tracked.table)?;
    Err(Error::new(state::IMMUTABLE, format!("cannot compute new values in table {label} while it hides rows"))
        .hint(format!("First bring them back by a partition for values {bounds}."))
        .into())
}
