//! The part of the site that moves a row. The insert is made from the row, so the row must show all that its events
//! have.

use crate::catalog::{self, RowEvent};
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::random;
use crate::pg::scan::Visibility;
use crate::state::deferred::DeferredWork;
use crate::state::shared;
use crate::tracking::capture::moves::trail::Place;
use crate::tracking::conflicts::closed_history::HeldHistory;
use crate::tracking::conflicts::overlaps::column_of;
use crate::tracking::past::histories::with_histories;
use crate::tracking::table::Tracked;
use crate::tracking::table::event_text::UNLIMITED;
use gundb_core::json::Object;
use gundb_core::tracked::{CLASH, Clash, ConflictKind, YIELDED, paired_ids};
use gundb_core::{Hlc, Json, StreamId};
use uuid::Uuid;

/// A move whose events are being written.
pub struct Move {
    pub delete_id: Uuid,
    pub insert_id: Uuid,
    to: Place,
    /// The counters of other sites in the row's series.
    counters: Vec<(String, Json)>,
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
        let counters = values_beyond_row(from)?;
        let [delete_id, insert_id] = paired_ids(Uuid::from_bytes(random::uuid_v7(run::next_stamp()?)?));
        Ok(Move { delete_id, insert_id, to, counters, clashes: open_clashes(from)? })
    }

    /// Adds to the insert what the row does not show: counters, and the values of open clashes. Returns the events that
    /// take the latter out again, so that the clashes stay open at the new place.
    pub fn complete(&self, insert: &mut RowEvent) -> Result<Vec<RowEvent>> {
        let parsed = (self.clashes.len() + self.counters.len() > 0).then(|| Json::parse(&insert.data, UNLIMITED));
        let Some(Ok(Json::Object(data))) = parsed else { return Ok(Vec::new()) };
        let (mut values, mut yields) = ([data.entries(), &self.counters].concat(), Vec::new());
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
    let may_be_delayed = shared::database()?.deferred(DeferredWork::TableRows).may_exist();
    if !may_be_delayed || catalog::delayed_row_stamps(part.id(), [key.as_str()].into_iter())?.is_empty() {
        return Ok(());
    }
    Err(refusal(part)?
        .detail("It would replace another site's row with that key, which is pending here.")
        .hint("SELECT * FROM gundb.pending; says what that row waits for.")
        .into())
}

/// Returns the counters of other sites in a row's events. Raises an error for values of columns that this site lacks.
fn values_beyond_row(Place { part, key }: &Place) -> Result<Vec<(String, Json)>> {
    let is_known = |property: &str| {
        part.all_columns().any(|column| column.property == property)
            || part.dropped_properties().any(|it| it == property)
    };
    let mut declared =
        part.declarations.layouts(part.declarations.origin).flat_map(|(_, layout)| layout.columns.values());
    if part.options().series.is_none() && declared.all(|property| is_known(property)) {
        return Ok(Vec::new());
    }
    let values = with_histories(part, Visibility::Latest, |histories| {
        let history = histories.of(key)?;
        let cells = history.row().unwrap_or_default().cells.into_iter().filter(|(property, _)| !is_known(property));
        Ok(Vec::from_iter(cells.map(|(property, cell)| (property.to_owned(), cell.value().into_owned()))))
    })?;
    let (counters, others): (Vec<_>, Vec<_>) =
        values.into_iter().partition(|(property, _)| column_of(part, property).is_some());
    let is_lost = |(property, value): &&(String, Json)| {
        part.declarations.knows(property) && value != part.first_values.get(property).unwrap_or(&Json::Null)
    };
    let Some((property, _)) = others.iter().find(is_lost) else { return Ok(counters) };
    Err(refusal(part)?
        .detail(format!("The row would lose its value of \"{property}\", which this site lacks."))
        .hint("Run the missing migration first.")
        .into())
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
