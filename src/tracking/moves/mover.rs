//! The part of the site that moves a row. The insert is made from the row, so the row must show all that its events
//! have.

use crate::catalog::{self, RowEvent};
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::random;
use crate::pg::scan::Visibility;
use crate::state::deferred::DeferredWork;
use crate::state::shared;
use crate::tracking::closed::HeldHistory;
use crate::tracking::histories::with_histories;
use crate::tracking::moves::trail::Place;
use crate::tracking::overlaps::column_of;
use crate::tracking::table::Tracked;
use crate::tracking::told::UNLIMITED;
use gundb_core::json::Object;
use gundb_core::tracked::{CLASH, Clash, ConflictKind, YIELDED, paired_ids};
use gundb_core::{Hlc, Json, StreamId};
use uuid::Uuid;

/// A move whose events are being written.
pub struct Move {
    pub delete_id: Uuid,
    pub insert_id: Uuid,
    to: Place,
    clashes: Vec<LostValue>,
}

/// A value that a row has lost in an open clash.
struct LostValue {
    property: String,
    lost: Json,
    shown: Json,
    constraint: String,
}

impl Move {
    /// Raises an error if the move would lose values, or replace another row.
    pub fn begin(from: &Place, to: Place) -> Result<Move> {
        refuse_pending(&to)?;
        refuse_unknown_columns(from)?;
        let [delete_id, insert_id] = paired_ids(Uuid::from_bytes(random::uuid_v7(run::next_stamp()?)?));
        Ok(Move { delete_id, insert_id, to, clashes: open_clashes(from)? })
    }

    /// Puts the values of open clashes back into the insert. Returns the events that take them out again, so that the
    /// clashes stay open at the new place.
    pub fn restate_clashes(&self, insert: &mut RowEvent) -> Result<Vec<RowEvent>> {
        let parsed = (!self.clashes.is_empty()).then(|| Json::parse(&insert.data, UNLIMITED));
        let Some(Ok(Json::Object(data))) = parsed else { return Ok(Vec::new()) };
        let (mut values, mut yields) = (data.entries().to_vec(), Vec::new());
        for LostValue { property, lost, shown, constraint } in &self.clashes {
            // A move that writes the column settles the clash.
            let Some((_, value)) = values.iter_mut().find(|(name, value)| name == property && value == shown) else {
                continue;
            };
            *value = lost.clone();
            // The row that has kept the value may be in any scope.
            let clash =
                Clash { of: self.insert_id, undone: Vec::new(), constraint: constraint.clone(), holder: String::new() };
            let object = |name: &str, json| Json::Object(Object::of(vec![(name.to_owned(), json)])).to_string();
            yields.push(RowEvent {
                id: Some(Uuid::new_v5(&self.insert_id, format!("replace {property}").as_bytes())),
                meta: Some(object(CLASH, clash.to_json())),
                ..RowEvent::new(YIELDED, self.to.key.clone(), object(property, shown.clone()))
            });
        }
        insert.data = Json::Object(Object::of(values)).to_string();
        if yields.is_empty() {
            return Ok(yields);
        }
        let stream = StreamId::of_name(self.to.part.stream_name());
        catalog::note_contested(self.to.part.table, stream, std::slice::from_ref(&self.to.key)).map(|()| yields)
    }
}

fn refusal(tracked: &Tracked) -> Result<Error> {
    let message = format!("cannot give a row of table {} another key or scope", catalog::quoted_table(tracked.table)?);
    Ok(Error::new(state::WRONG_STATE, message))
}

fn refuse_pending(Place { part, key }: &Place) -> Result<()> {
    let may_be_late = shared::database()?.deferred(DeferredWork::TableRows).may_exist();
    if !may_be_late || catalog::late_stamps(part.id(), [key.as_str()].into_iter())?.is_empty() {
        return Ok(());
    }
    Err(refusal(part)?
        .detail("It would replace another site's row with that key, which is pending here.")
        .hint("SELECT * FROM gundb.pending; says what that row waits for.")
        .into())
}

fn refuse_unknown_columns(Place { part, key }: &Place) -> Result<()> {
    let is_known = |property: &str| {
        part.all_columns().any(|column| column.property == property)
            || part.dropped_properties().any(|it| it == property)
    };
    let mut declared =
        part.declarations.layouts(part.declarations.origin).flat_map(|(_, layout)| layout.columns.values());
    if part.options().series.is_none() && declared.all(|property| is_known(property)) {
        return Ok(());
    }
    let unknown = with_histories(part, Visibility::Latest, |histories| {
        let history = histories.of(key)?;
        let mut cells = history.row().unwrap_or_default().cells.into_iter();
        let first = |property: &str| part.first_values.get(property).unwrap_or(&Json::Null);
        let is_shared = |property: &str| part.declarations.knows(property) || column_of(part, property).is_some();
        let lost = cells.find(|(it, cell)| !is_known(it) && is_shared(it) && *cell.value() != *first(it));
        Ok(lost.map(|(property, _)| property.to_owned()))
    })?;
    let Some(property) = unknown else { return Ok(()) };
    let (detail, hint) = match column_of(part, &property) {
        Some(series) => (
            format!("The counter of another site in \"{}\" would begin again.", series.name),
            "Insert a new row instead.",
        ),
        None => (
            format!("The row would lose its value of \"{property}\", which this site lacks."),
            "Run the missing migration first.",
        ),
    };
    Err(refusal(part)?.detail(detail).hint(hint).into())
}

fn open_clashes(Place { part, key }: &Place) -> Result<Vec<LostValue>> {
    if catalog::contested_since(part.table, key)? == Some(Hlc::MAX) {
        return Ok(Vec::new());
    }
    with_histories(part, Visibility::Latest, |histories| {
        let history = HeldHistory::of(histories)?.whole(key)?;
        let clashes = history.conflicts(|_| false).into_iter().filter(|one| one.kind == ConflictKind::Clash);
        let lost = clashes.filter_map(|one| {
            let (property, constraint) = (one.column?.to_owned(), one.winner.clash.as_ref()?.constraint.clone());
            Some(LostValue { property, lost: one.other_value, shown: one.winner_value, constraint })
        });
        Ok(lost.collect())
    })
}
