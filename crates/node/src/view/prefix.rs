//! Rows by the first parts of their key. The encoding of these parts begins that of the whole key.

use gundb_core::Datum;
use gundb_core::fold::RowState;
use gundb_core::view::encode_key;

use crate::error::Result;
use crate::store::Edge;
use crate::store::reader::Reader;
use crate::view::View;
use crate::view::as_of::{Change, Row, history, row};

impl Edge {
    /// Returns the rows whose key begins with these values, ordered by key. Reads no other rows.
    pub(crate) fn rows_with_prefix(&self, view: &View, prefix: Vec<Datum>) -> Result<Vec<Row>> {
        if prefix.len() == view.parsed.key.0.len() {
            return self.current_rows(view, Some(prefix));
        }
        let (prefix, mut rows) = (encode_key(&prefix), Vec::new());
        self.snapshot()?.each_row_after(view.group, Some(&prefix), &mut |key, state| {
            let is_within = key.starts_with(&prefix);
            if is_within {
                rows.extend(row(view, key, &RowState::decode(state)?)?);
            }
            Ok(is_within)
        })?;
        rows.sort_by(|a, b| a.key.cmp(&b.key));
        Ok(rows)
    }

    /// Like [`Edge::view_history`], for a key that is parsed.
    pub(crate) fn row_history(&self, view: &View, key: &[Datum]) -> Result<Vec<Change>> {
        history(&self.snapshot()?, view, &encode_key(key))
    }
}
