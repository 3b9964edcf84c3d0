//! Adds, changes and drops columns of a view while appends go on.
//!
//! States depend on the columns, so they are built anew, as for a rebuild. Then appenders and readers are locked out
//! briefly, the table is altered in place, and the values that are new are written. The table keeps its oid and
//! whatever the user has added to it.

use crate::catalog::{self, ColumnChanges, ViewRecord};
use crate::error::{Error, Failure, Result, state};
use crate::log::closed;
use crate::pg::spi::{Mode, as_table_owner};
use crate::sql_function;
use crate::view::build::ROWS_AT_ONCE;
use crate::view::compare::{note_differences, row_of, write_rows_of};
use crate::view::declare::{own_view, own_view_alone};
use crate::view::maintain::in_turn;
use crate::view::online_build::{OnlineBuild, with_stream};
use crate::view::rebuild::{made_anew, take_place};
use crate::view::table::ViewTable;
use crate::view::write::not_as_meant;
use crate::view::{guard, left_out, lock};
use gundb_core::view::{Alteration, AlterationError, example};

sql_function! {
    /// `alter_view(view, add, change, drop)`
    fn gundb_alter_view(call) {
        own_view(call)?;
        let alteration = Alteration {
            add: call.text(1).map(str::to_owned),
            change: call.text(2).map(str::to_owned),
            drop: call.text_array(3)?.unwrap_or_default(),
        };
        let view = own_view_alone(call)?;
        refuse_reduced(&view)?;
        view.refuse_query()?;
        let columns = match alteration.of(&view.record.columns) {
            Ok(columns) => columns,
            Err(error) => return Err(cannot_alter(&view, error)?),
        };
        let wanted = ViewTable::read(ViewRecord { columns, ..view.record.clone() })?;
        if !wanted.is_same(&view) {
            replace(&view, &wanted)?;
        }
        Ok(call.void())
    }
}

fn refuse_reduced(view: &ViewTable) -> Result<()> {
    if view.record.reducer.is_none() {
        return Ok(());
    }
    let label = catalog::table_label(view.relation)?;
    Err(Error::new(
        state::WRONG_OBJECT,
        format!("cannot alter the columns of view {label}, because a reducer computes them"),
    )
    .hint("Replace the function, then run SELECT gundb.rebuild_view('name');")
    .into())
}

/// Explains why the columns cannot be altered. A name may be that of a key column, or of a column that the user added.
fn cannot_alter(view: &ViewTable, error: AlterationError) -> Result<Failure> {
    let label = catalog::table_label(view.relation)?;
    let AlterationError::NoSuchColumn { name, .. } = &error else {
        return Ok(Error::new(state::INVALID_PARAMETER, error.to_string()).hint(example("columns")).into());
    };
    if view.view.key.0.iter().any(|part| part.name == *name) {
        return Ok(Error::new(state::INVALID_PARAMETER, format!("column {name:?} is part of the key of view {label}"))
            .hint(
                "The key cannot be changed. For another key: SELECT gundb.drop_view('name'); then create the view \
                 again.",
            )
            .into());
    }
    if catalog::has_column(view.relation, name)? {
        return Ok(Error::new(
            state::INVALID_PARAMETER,
            format!("column {name:?} of view {label} is not maintained by gundb"),
        )
        .hint("Change or drop it with ALTER TABLE.")
        .into());
    }
    Ok(Error::new(state::INVALID_PARAMETER, error.to_string()).hint(example("columns")).into())
}

/// Gives a view another definition with the same stream and key columns. `wanted` has the view's table and number.
pub fn replace(view: &ViewTable, wanted: &ViewTable) -> Result<()> {
    if !view.record.definition().is_same(&wanted.record.definition()) {
        view.refuse_kept()?;
    }
    closed::tell_undefined(&view.record.stream, wanted.view.event_types())?;
    let table = catalog::table_of(&view.record.stream)?;
    let changes = ColumnChanges::between(&view.view, &wanted.view);
    catalog::refuse_depended(view.relation, &changes.dropped)?;
    if !changes.dropped.is_empty() && catalog::is_published_whole(view.relation)? {
        let message = format!("view {} is published, and loses a column", catalog::table_label(view.relation)?);
        crate::pg::boundary::warning_with_hint(
            message,
            "A subscriber finds its rows by all columns. Drop the column there too, and copy the table again.",
        )?;
    }
    let mut online = made_anew(table, ViewRecord { upcasts: view.record.upcasts.clone(), ..wanted.record.clone() })?;
    // Compare the columns that stay, too: an event that only a dropped column could not fold counts from now on, and
    // one that a new column cannot fold no longer counts.
    let (stands, kept) = view.with_columns_of(wanted);
    let orphans = note_differences(&mut online, table, &stands, &kept)?;
    online.lock_out(&[lock::readers(view.relation)])?;
    catalog::refuse_depended(view.relation, &changes.dropped)?;
    // Events that triggers append while the rows are written are folded in after all rows are written.
    with_stream(table, |relation, _| {
        // SAFETY: the relation is open.
        unsafe {
            in_turn(relation, || {
                take_place(table, &mut online, view)?;
                let alter = || catalog::alter_view_table(&view.view, &wanted.view, view.relation, &changes);
                as_table_owner(view.relation, || guard::writing(view.relation, alter))?;
                write_columns(&online, &changes.written)?;
                write_rows_of(&online, &online.view, orphans)
            })
        }
    })?;
    left_out::warn_of_built(&online.view, &online.clock).map(drop)
}

/// Writes some columns of all rows.
fn write_columns(online: &OnlineBuild, columns: &[usize]) -> Result<()> {
    if columns.is_empty() {
        return Ok(());
    }
    let view = &online.view;
    let statement = catalog::set_statement(&view.view, view.relation, columns)?;
    let mut after = Vec::new();
    loop {
        let states = catalog::states_after(view.number, &after, ROWS_AT_ONCE)?;
        let Some((last, _)) = states.last() else { return Ok(()) };
        after = last.clone();
        let rows = states.into_iter().map(|state| row_of(view, state)).collect::<Result<Vec<_>>>()?;
        let rows = rows.into_iter().filter_map(|row| Some((row.key, row.values?))).collect::<Vec<_>>();
        let keys = catalog::key_columns(&view.view.key, rows.iter().map(|(key, _)| key.as_slice()));
        let values = columns.iter().map(|&at| rows.iter().map(|(_, values)| values[at].sql_text()).collect());
        let all = keys.into_iter().chain(values).collect::<Vec<_>>();
        as_table_owner(view.relation, || {
            guard::writing(view.relation, || {
                let given = catalog::write_rows(&statement.text, &all, Mode::Latest)?;
                if statement.is_checked && given > 0 { Err(not_as_meant(view)?) } else { Ok(()) }
            })
        })?;
    }
}
