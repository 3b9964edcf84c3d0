//! The key of a tracked table, which says which events belong to a row: its primary key, or else the index of its
//! replica identity.
//!
//! Unsafe: relation and index descriptors.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::relation::find_key;
use pgrx::pg_sys;

/// Returns the positions of the key's columns.
///
/// # Safety
/// `relation` is open.
pub unsafe fn key_places(relation: pg_sys::Relation) -> Result<Vec<usize>> {
    unsafe {
        let Some(index) = find_key(relation) else {
            let label = catalog::quoted_table((*relation).rd_id)?;
            return Err(Error::new(state::WRONG_STATE, format!("tracked table {label} has no key"))
                .detail("Its primary key, or the index of its replica identity, is missing, as during a restore.")
                .hint("Give it the key that it had, by ALTER TABLE.")
                .into());
        };
        let index = pg_sys::index_open(index, pg_sys::AccessShareLock as i32);
        let form = &*(*index).rd_index;
        let places = form.indkey.values.as_slice(form.indnkeyatts as usize);
        let places = places.iter().map(|number| (*number - 1) as usize).collect();
        pg_sys::index_close(index, pg_sys::NoLock as i32);
        Ok(places)
    }
}
