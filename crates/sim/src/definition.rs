//! The views that each stream has.

use std::sync::LazyLock;

use gundb_core::fold::{FoldValue, RowState, Shape};
use gundb_core::view::View;

use crate::content::DELETED;

/// A view with a column of every fold.
pub const FOLDS: usize = 0;

const COLUMNS: &str = r#"{
    "total": {"fold": "sum", "value": "n"}, "events": {"fold": "count"}, "average": {"fold": "avg", "value": "n"},
    "least": {"fold": "min", "value": "n"}, "greatest": {"fold": "max", "value": "n"},
    "last": {"fold": "lww", "value": "s"}, "first": {"fold": "fww", "value": "s"}, "all": {"fold": "mv", "value": "s"},
    "of_greatest": {"fold": "lww", "value": "s", "by": "n"}, "of_least": {"fold": "fww", "value": "s", "by": "n"},
    "in": {"fold": "set", "add": "add", "remove": "remove"}, "rarely_in": {"fold": "rw_set", "add": "add", "remove": "remove"},
    "on": {"fold": "flag", "value": "on"}, "rarely_on": {"fold": "dw_flag", "value": "on"},
    "entries": {"fold": "map", "key": "put", "value": "s", "remove": "drop"},
    "ticks": {"fold": "merge", "value": "ticks", "type": "gcounter"}, "elements": {"fold": "merge", "value": "elements", "type": "set"},
    "register": {"fold": "merge", "value": "register", "type": "lww"}
}"#;

/// Makes up to three rows of an event, and leaves some events out.
const QUERY: &str = "
    SELECT key || (line->>'sku') AS article, count(*) AS lines,
           sum((line->>'qty')::numeric * (data->>'n')::numeric) AS total, max((line->>'qty')::bigint) AS most,
           gundb.last(data->>'s' ORDER BY hlc) AS last, gundb.first(place ORDER BY (line->>'qty')::bigint) AS first,
           jsonb_agg(line ORDER BY hlc) FILTER (WHERE data->>'s' = 'a') AS listed
      FROM events, jsonb_array_elements(data->'lines') WITH ORDINALITY AS lines (line, place)
     WHERE type <> 'Deleted' GROUP BY 1";

/// The view of [`FOLDS`], and one in SQL.
pub static DEFINITIONS: LazyLock<[Definition; 2]> = LazyLock::new(|| {
    let folds = View {
        key: "@key".parse().expect("a key"),
        filter: None,
        types: None,
        deletes: vec![DELETED.to_owned()],
        begins: Vec::new(),
        query: None,
        columns: COLUMNS.parse().expect("columns"),
    };
    [folds, View::of_query(QUERY).expect("a query")].map(|view| {
        let shape = view.shape();
        Definition { empty: RowState::empty(&shape), shape, view }
    })
});

pub struct Definition {
    pub view: View,
    pub shape: Shape,
    /// State of a row without events.
    pub empty: RowState,
}

impl Definition {
    /// Returns the values of a state's columns.
    pub fn values(&self, state: &RowState) -> Option<Vec<FoldValue>> {
        self.view.values(state).ok().flatten()
    }

    /// Describes the columns in which two rows differ.
    pub fn differing(&self, maintained: &Option<Vec<FoldValue>>, folded: &Option<Vec<FoldValue>>) -> String {
        let text = |row: &Option<Vec<FoldValue>>, at: usize| row.as_ref().map(|values| values[at].json_text());
        let names = self.view.columns.0.iter().map(|column| &column.name).enumerate();
        let differs = |at: usize| text(maintained, at) != text(folded, at);
        let columns = names.filter(|(at, _)| differs(*at)).map(|(at, name)| {
            let [maintained, folded] =
                [maintained, folded].map(|row| text(row, at).unwrap_or_else(|| "no row".to_owned()));
            format!("{name}: maintained {maintained}, folded {folded}")
        });
        let columns: Vec<String> = columns.collect();
        if columns.is_empty() { "the states differ, and the rows do not".to_owned() } else { columns.join("; ") }
    }
}
