//! Makes events of the values that defaults such as `gen_random_uuid()` have given to the rows of other sites.
//!
//! A row has no event for such a column if its author lacked the column, or if a revert has brought it back from before
//! the migration. Each site fills in a value of its own. The id of the event follows from the row's insert, so sites
//! append the same event, and the earliest value holds.

use crate::catalog::RowEvent;
use crate::error::{Result, state};
use crate::pg::attempt::AttemptError;
use crate::pg::spi;
use crate::tracking::capture::appender::Appender;
use crate::tracking::merge::target::Triggers;
use crate::tracking::merge::writer::{Writer, with_writer};
use crate::tracking::past::histories::{Histories, History};
use crate::tracking::table::column::Column;
use crate::tracking::table::event_text::{ANYTHING_ELSE, ExpectedRow};
use crate::tracking::table::row_text::Before;
use gundb_core::tracked::{Action, UPDATED};
use uuid::Uuid;

/// Returns the reason for which such a row is delayed. Like a locked row, it is tried again at once.
pub fn reason() -> AttemptError {
    AttemptError::new(state::LOCK_NOT_AVAILABLE, "a value from a default has yet to become an event".to_owned())
}

/// Appends the events for these rows, which this transaction has locked.
pub fn append(histories: &Histories, keys: &[String]) -> Result<()> {
    if keys.is_empty() {
        return Ok(());
    }
    let tracked = histories.tracked;
    let events = with_writer(tracked, Triggers::None, |writer| {
        keys.iter().map(|key| writer.for_row(|writer| event_for(writer, histories, key))).collect::<Result<Vec<_>>>()
    })?;
    histories.check()?;
    spi::as_table_owner(tracked.table, || {
        let mut appender = Appender::open(tracked)?;
        events.into_iter().flatten().try_for_each(|event| appender.push(event))?;
        appender.flush()
    })
}

/// Returns the id of a row's next such event.
pub fn next_id(history: &History) -> Option<Uuid> {
    let begun = history.changes().iter().rfind(|it| matches!(it.action, Action::Insert(_) | Action::Revert))?;
    let ids = core::iter::successors(Some(begun.id), |id| Some(Uuid::new_v5(id, b"made up")));
    ids.skip(1).find(|id| !history.holds(id))
}

fn event_for(writer: &mut Writer, histories: &Histories, key: &str) -> Result<Option<RowEvent>> {
    let key_row = writer.key_row(key)?;
    writer.find(&key_row)?;
    let history = histories.of(key)?;
    let (Some(row), Some(spoken)) = (&writer.old, history.row()) else { return Ok(None) };
    let is_made_up = |column: &Column| column.needs_event && !spoken.cells.contains_key(column.property.as_str());
    let before: ExpectedRow =
        histories.tracked.columns.iter().map(|it| is_made_up(it).then(|| ANYTHING_ELSE.to_owned())).collect();
    // SAFETY: a row of the table.
    let data = unsafe { writer.content.data(Before::Expected(&before), row)? };
    Ok(data.map(|data| RowEvent { id: next_id(&history), ..RowEvent::new(UPDATED, key.to_owned(), data) }))
}
