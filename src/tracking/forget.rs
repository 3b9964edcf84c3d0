//! Prepares an order to forget a row of a tracked table.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::{advisory, spi};
use crate::tracking::content::Content;
use crate::tracking::table;
use crate::tracking::told::{key_texts, own_text};
use crate::tracking::unfinished::refuse_unfinished;
use gundb_core::forget::{ForgetError, Keep, Target};
use pgrx::pg_sys;

/// Waits for those who are changing the row, whose events the order must name. Returns the paths that keep these
/// columns; None if the stream is not that of a tracked table.
pub fn lock_row(stream: &str, target: &Target, columns: &[String]) -> Result<Option<Keep>> {
    let tracked = table::of_stream(stream)?.map(table::find).transpose()?.flatten();
    if tracked.is_none() && catalog::tracked_at(stream)?.is_none() {
        return Ok(None);
    }
    let Target::Key(key) = target else { return Err(ForgetError::WholeRows.into()) };
    let Some(tracked) = tracked else { return Ok(Some(Keep::of_columns(columns)?)) };
    refuse_unfinished(tracked.table)?;
    let label = catalog::quoted_table(tracked.table)?;
    let property = |name: &String| match tracked.value_columns().find(|column| column.name == *name) {
        Some(column) => Ok(column.property.clone()),
        None if name == "@key" || tracked.columns.iter().any(|column| column.name == *name) => {
            Err(ForgetError::WholeRows.into())
        }
        None => Err(Error::new(b"42703", format!("tracked table {label} has no column \"{name}\"")).into()),
    };
    let keep = Keep::of_columns(&columns.iter().map(property).collect::<Result<Vec<_>>>()?)?;
    let (access, texts) = (catalog::row_access(tracked.table)?, key_texts(&tracked, key)?);
    spi::connect_as_caller(|spi| {
        let (Some(row), mut content) = (access.lock(spi, &texts)?, Content::of(&tracked)) else { return Ok(()) };
        for (number, text) in tracked.key.iter().zip(&texts) {
            // SAFETY: a value of the column.
            let json = unsafe { content.json(*number, row.get(&tracked.columns[*number].place).copied().flatten())? };
            if let Some(spelt) = own_text(&json).filter(|spelt| spelt != text) {
                let message = format!("table {label} spells \"{text}\" as \"{spelt}\"");
                return Err(Error::new(state::INVALID_PARAMETER, message).hint("Give the key in that form.").into());
            }
        }
        Ok(())
    })?;
    advisory::lock_rows(tracked.table, pg_sys::ExclusiveLock)?;
    Ok(Some(keep))
}
