//! Finds the rows whose new events may have broken a reference or a rule, so that a large table need not be read.

use crate::catalog::{self, quote_identifier, quote_literal};
use crate::error::Result;
use crate::log::run;
use crate::pg::jsonb;
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use crate::tracking::past::forget::readable_key;
use crate::tracking::table::Tracked;
use crate::tracking::table::column::Column;
use crate::view::build::clock_of;
use crate::view::online_build::with_stream;
use gundb_core::tracked::{CARRIED, DELETED, INSERTED, UPDATED};
use gundb_core::{Clock, Dot};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// Maximum keys that are checked one by one. For more, the whole table is read.
pub const KEYS_MAX: usize = 2_000;
/// Maximum events that one search reads.
const EVENTS_MAX: u64 = 20_000;

/// The events that matter: changes of some columns, and the inserts of a child or the deletes of a parent.
pub struct Search<'a> {
    pub columns: &'a [String],
    pub is_child: bool,
    /// True to leave out the events of this site.
    pub skips_own: bool,
}

impl Search<'_> {
    /// Adds the keys of a part's events that are not `checked`; without that clock, none. Returns the part's clock,
    /// and false if there are too many.
    pub fn add_keys(
        &self,
        part: &Tracked,
        checked: Option<&Clock>,
        keys: &mut BTreeSet<String>,
    ) -> Result<(Clock, bool)> {
        let is_linked =
            |property: &str| part.column(property).is_some_and(|column| self.columns.contains(&column.name));
        let matters = |event: &Stored| match event.kind {
            UPDATED => jsonb::members_where(event.data, is_linked).is_some_and(|values| !values.is_empty()),
            INSERTED => self.is_child,
            DELETED => !self.is_child,
            kind => kind != CARRIED,
        };
        with_stream(part.stream_table()?, |relation, stream| {
            let held = clock_of(stream, Visibility::Snapshot)?;
            let Some(checked) = checked else { return Ok((held, true)) };
            let here = run::site()?;
            let new = held.difference(checked);
            let new = new.iter().filter(|head| head.site != here || !self.skips_own);
            let lanes = Vec::from_iter(new.map(|head| (head, checked.get(head.site, head.stream, head.lane))));
            if lanes.iter().map(|(head, after)| head.seq - after).sum::<u64>() > EVENTS_MAX {
                return Ok((held, false));
            }
            for (Dot { site, lane, .. }, after) in lanes {
                let which = EventScan::Lane { index: stream.primary_key, site, lane, after };
                let found = |event: &Stored| {
                    keys.extend(
                        event.key.filter(|key| part.without_prefix(key).is_some() && matters(event)).map(str::to_owned),
                    );
                    Ok(if keys.len() > KEYS_MAX { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
                };
                // SAFETY: the relation is open.
                unsafe { scan::walk(relation, which, Visibility::Snapshot, found)? };
            }
            Ok((held, keys.len() <= KEYS_MAX))
        })
    }
}

/// Returns the condition that the row `c` has one of a table's keys. `name` gives the column of `c` for each of theirs.
pub fn condition(
    table: &Tracked,
    name: impl Fn(&Column) -> Option<String>,
    keys: &BTreeSet<String>,
) -> Result<Option<String>> {
    let columns = Vec::from_iter(table.key.iter().map(|at| &table.columns[*at]));
    let mut rows = Vec::new();
    for key in keys {
        let Some(values) = readable_key(table, key)? else { continue };
        let literals = columns
            .iter()
            .filter_map(|column| Some(format!("{}::{}", quote_literal(values.get(&column.place)?), column.type_name)));
        rows.push(format!("({})", Vec::from_iter(literals).join(", ")));
    }
    let mut tests = Vec::new();
    for (column, number) in columns.iter().zip(1..) {
        let own = quote_identifier(&name(column).unwrap_or_default());
        tests.push(format!("c.{own} {} v.column{number}", catalog::equality_of(column.base.0)?));
    }
    Ok((!rows.is_empty())
        .then(|| format!("EXISTS (SELECT FROM (VALUES {}) v WHERE {})", rows.join(", "), tests.join(" AND "))))
}
