//! The rows of an edge store that a [`RowRange`] selects.
//!
//! The encoding of a key's first parts begins that of the whole key, but it does not keep the order of values. So a
//! page reads all keys with its prefix. It holds at most twice as many present rows as it returns.

use gundb_core::fold::RowState;
use gundb_core::view::{decode_key, encode_key};
use gundb_core::{Clock, Datum};

use crate::error::Result;
use crate::store::Edge;
use crate::store::reader::Reader;
use crate::view::View;
use crate::view::as_of::{Change, Row, history, row};
use crate::view::range::RowRange;

impl Edge {
    /// Returns the number of selected rows, now or as of a clock, and the first [`RowRange::rows_max`] of them. An
    /// error of `in_time` ends the scan.
    pub(crate) fn scan_rows(
        &self,
        view: &View,
        range: &RowRange,
        at: Option<&Clock>,
        in_time: &dyn Fn() -> Result<()>,
    ) -> Result<(usize, Vec<Row>)> {
        let keep_first = |rows: &mut Vec<Row>| {
            rows.sort_by(|a, b| range.order.compare(a, b));
            rows.truncate(range.rows_max());
        };
        let mut total = 0;
        let mut rows = Vec::new();
        let mut take = |row: Row| {
            total += 1;
            rows.push(row);
            if rows.len() / 2 >= range.rows_max() {
                keep_first(&mut rows);
            }
        };
        let is_selected = |row: &Row| range.contains(&row.key);
        match (at, range.whole_key(view)) {
            (Some(clock), key) => self.past_rows(view, clock, key)?.into_iter().filter(is_selected).for_each(take),
            (None, key @ Some(_)) => self.current_rows(view, key)?.into_iter().filter(is_selected).for_each(take),
            (None, None) => {
                let prefix = if range.prefix.is_empty() { Vec::new() } else { encode_key(&range.prefix) };
                let takes_all = range.from.is_empty() && range.before.is_empty() && range.cursor.is_none();
                self.snapshot()?.each_row_after(view.group, Some(&prefix), &mut |key, state| {
                    let is_within = key.starts_with(&prefix);
                    if is_within && (takes_all || range.contains(&decode_key(key)?)) {
                        row(view, key, &RowState::decode(state)?)?.into_iter().for_each(&mut take);
                    }
                    in_time().map(|()| is_within)
                })?;
            }
        }
        keep_first(&mut rows);
        Ok((total, rows))
    }

    /// Like [`Edge::view_history`], for a key that is parsed.
    pub(crate) fn row_history(&self, view: &View, key: &[Datum]) -> Result<Vec<Change>> {
        history(&self.snapshot()?, view, &encode_key(key))
    }
}
