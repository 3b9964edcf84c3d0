//! Writes rows that wait for each other's unique values: first all rows, then their index entries.

use crate::error::{Error, Result, state};
use crate::tracking::merge::holders::Holder;
use crate::tracking::merge::row::{self, Lack};
use crate::tracking::merge::writer::{Found, Writer};
use crate::tracking::past::histories::Histories;
use gundb_core::SiteId;
use pgrx::pg_sys::ItemPointerData;
use std::collections::{BTreeMap, BTreeSet};

/// A row without index entries.
pub struct Unindexed {
    pub key: String,
    place: ItemPointerData,
    /// The meaning is that of [`row::Wanted`].
    pub apart: Option<SiteId>,
}

/// Returns the keys of the blocked rows that wait only for rows that are `moving` themselves.
pub fn candidates<'a>(
    blocked: impl Iterator<Item = (&'a String, &'a Vec<Holder>)>,
    moving: &BTreeSet<String>,
) -> BTreeSet<String> {
    let (mut waiters, mut keys) = (BTreeMap::<&str, Vec<&str>>::new(), BTreeSet::new());
    for (key, holders) in blocked {
        holders.iter().for_each(|holder| waiters.entry(&holder.key).or_default().push(key));
        keys.insert(key.clone());
    }
    let mut staying = waiters.keys().copied().filter(|holder| !moving.contains(*holder)).collect::<Vec<_>>();
    while let Some(holder) = staying.pop() {
        staying.extend(waiters.remove(holder).into_iter().flatten().filter(|key| keys.remove(*key)));
    }
    keys
}

/// Writes rows. [`index`] or a rollback must follow.
pub fn write<'a>(
    writer: &mut Writer,
    histories: &Histories,
    keys: impl IntoIterator<Item = &'a String>,
) -> Result<Vec<Unindexed>> {
    let write = |key: &String| {
        writer.for_row(|writer| {
            let key_row = writer.key_row(key)?;
            if writer.find(&key_row)? == Found::Foreign {
                return Err(clash().into());
            }
            let wanted = row::wanted(writer, histories, key, &key_row, Lack::Anything)?;
            let row = wanted.row.ok_or_else(clash)?;
            writer.stage(&row)?;
            Ok(Unindexed { key: key.clone(), place: writer.write_unindexed(&row)?, apart: wanted.apart })
        })
    };
    keys.into_iter().map(write).collect()
}

/// Adds the index entries of rows. Fails if one of them still clashes.
pub fn index(writer: &mut Writer, rows: &[Unindexed]) -> Result<()> {
    rows.iter().try_for_each(|Unindexed { key, place, .. }| {
        writer.for_row(|writer| {
            writer.key_row(key)?;
            writer.recall(*place)?;
            writer.stage(&writer.old.clone().ok_or_else(clash)?)?;
            let holders = writer.holders(writer.tracked.unique_constraints())?;
            if holders.is_empty() { writer.index() } else { Err(clash().into()) }
        })
    })
}

fn clash() -> Error {
    Error::new(state::REFUSED_ROW, "the rows clash")
}
