//! Conflicts of a view's rows. They are found from the events of the contested keys, as [`gundb_core::fold`] defines
//! them.

use gundb_core::Datum;
use gundb_core::fold::{EventPosition, conflicts, delete_conflicts};
use gundb_core::view::{decode_key, encode_key};

use crate::error::Result;
use crate::site::inspect::{Conflict, Side};
use crate::store::Edge;
use crate::store::reader::Reader;
use crate::view::folding::{contexts, living};
use crate::view::{contested, key_values};

impl Edge {
    /// Returns the conflicts of one row or of all. `go_on` is called for each row, and its error ends the search.
    pub fn view_conflicts(
        &self,
        name: &str,
        key: Option<&str>,
        go_on: &dyn Fn() -> Result<()>,
    ) -> Result<Vec<Conflict>> {
        let (view, snapshot, mut found) = (self.view(name)?, self.snapshot()?, Vec::new());
        if !view.shape.has_conflicts() {
            return Ok(found);
        }
        let contexts = contexts(&snapshot, view.stream);
        let side = |mark: EventPosition, value: Option<Datum>| -> Result<Side> {
            Ok(Side { id: self.event(&mark.dot(view.stream))?.id, value: value.map(|value| value.to_string()) })
        };
        let mut search = |bytes: &[u8]| -> Result<()> {
            let (events, key) = (living(&snapshot, &view, bytes, None)?, view.parsed.key.text(&decode_key(bytes)?));
            for one in conflicts(&view.shape.folds, &events, &contexts) {
                let column = Some(view.parsed.fold_name(one.column).to_owned());
                let (winner, other) = (side(one.winner, one.winner_value)?, side(one.other, one.other_value)?);
                found.push(Conflict { kind: "lww".to_owned(), key: key.clone(), column, winner, other, scope: None });
            }
            for one in delete_conflicts(&events, &contexts) {
                let (winner, other) = (side(one.event, None)?, side(one.delete, None)?);
                found.push(Conflict {
                    kind: "delete".to_owned(),
                    key: key.clone(),
                    column: None,
                    winner,
                    other,
                    scope: None,
                });
            }
            contexts.check().and_then(|()| go_on())
        };
        match key {
            Some(key) => search(&encode_key(&key_values(&view, key)?))?,
            None => match contested::keys(&snapshot, &view)? {
                Some(keys) => keys.iter().try_for_each(|key| search(key))?,
                None => snapshot.each_row(view.group, &mut |key, _| search(key).map(|()| true))?,
            },
        }
        Ok(found)
    }
}
