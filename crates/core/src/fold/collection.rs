//! States of the aggregates that collect distinct values.
//!
//! Invariant: the encoded state of [`Fold::Distinct`] is only a number, so that an event costs the same however many
//! values there are. Its *members*, the hashes of the values, are stored by the site, beside the state. Before events
//! are merged into a decoded state, the site must [tell it](super::RowState::assume) which of theirs it has.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::Fold;
use super::event::{FoldValue, Operation};
use crate::bytes::{Ascending, DecodeError, Reader, put_varint};
use crate::datum::Datum;

/// The folds of this file.
pub(super) const FOLDS: [Fold; 3] = [Fold::Bag, Fold::Greatest, Fold::Distinct];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Collection {
    /// The number of times that each value was given.
    Bag(BTreeMap<Datum, u64>),
    Greatest(BTreeMap<Datum, Datum>),
    Distinct(u64, Members),
}

/// The members that are in memory. States that differ only in these are equal.
#[derive(Debug, Clone, Default, Eq)]
pub(super) struct Members(pub BTreeSet<Uuid>);

impl PartialEq for Members {
    fn eq(&self, _: &Members) -> bool {
        true
    }
}

impl Collection {
    pub fn empty(fold: Fold) -> Option<Collection> {
        match fold {
            Fold::Bag => Some(Collection::Bag(BTreeMap::new())),
            Fold::Greatest => Some(Collection::Greatest(BTreeMap::new())),
            Fold::Distinct => Some(Collection::Distinct(0, Members::default())),
            _ => None,
        }
    }

    /// Applies an operation. None if it belongs to another fold.
    pub fn take(&mut self, operation: &Operation) -> Option<()> {
        match (self, operation) {
            (Collection::Bag(counts), Operation::Give(value)) => {
                counts.entry(value.clone()).and_modify(|count| *count = count.saturating_add(1)).or_insert(1);
            }
            (Collection::Greatest(values), Operation::Put { key, value }) => {
                if values.get(key) < Some(value) {
                    values.insert(key.clone(), value.clone());
                }
            }
            (Collection::Distinct(count, members), Operation::Give(Datum::Uuid(member))) => {
                *count += u64::from(members.0.insert(*member));
            }
            _ => return None,
        }
        Some(())
    }

    /// Merges the state of other events. None if it is of another fold, or if members are not in memory.
    pub fn merge(&mut self, other: Collection) -> Option<()> {
        match (&mut *self, other) {
            (Collection::Bag(counts), Collection::Bag(others)) => {
                others.into_iter().for_each(|(value, more)| *counts.entry(value).or_default() += more);
            }
            (Collection::Greatest(_), Collection::Greatest(others)) => {
                others.into_iter().try_for_each(|(key, value)| self.take(&Operation::Put { key, value }))?;
            }
            (Collection::Distinct(count, members), Collection::Distinct(more, mut others))
                if *count + more == (members.0.len() + others.0.len()) as u64 =>
            {
                members.0.append(&mut others.0);
                *count = members.0.len() as u64;
            }
            _ => return None,
        }
        Some(())
    }

    /// Takes back an operation of a bag. None if the state cannot contain it.
    pub fn subtract(&mut self, operation: &Operation) -> Option<()> {
        let (Collection::Bag(counts), Operation::Give(value)) = (self, operation) else { return None };
        let (value, count) = counts.remove_entry(value)?;
        counts.extend((count > 1).then(|| (value, count - 1)));
        Some(())
    }

    /// Returns the count, or a JSON array: of the values in ascending order, or of names and values in turn.
    pub fn value(&self) -> FoldValue {
        FoldValue::Datum(match self {
            Collection::Bag(counts) => Datum::json_array(counts.keys().map(Some)),
            Collection::Greatest(values) => Datum::json_array(values.iter().flat_map(<[&Datum; 2]>::from).map(Some)),
            Collection::Distinct(count, _) => Some(Datum::Bigint(*count as i64)),
        })
    }

    pub fn encode(&self, bytes: &mut Vec<u8>) {
        match self {
            Collection::Bag(counts) => put_entries(bytes, counts, |count, bytes| put_varint(bytes, *count)),
            Collection::Greatest(values) => put_entries(bytes, values, Datum::encode),
            Collection::Distinct(count, _) => put_varint(bytes, *count),
        }
    }

    /// Decodes a state of the same fold as this one.
    pub fn decode(&self, reader: &mut Reader<'_>) -> Result<Collection, DecodeError> {
        Ok(match self {
            Collection::Bag(_) => Collection::Bag(entries(reader, |reader| reader.positive())?),
            Collection::Greatest(_) => Collection::Greatest(entries(reader, Datum::decode)?),
            Collection::Distinct(..) => Collection::Distinct(reader.events()?, Members::default()),
        })
    }
}

fn put_entries<T>(bytes: &mut Vec<u8>, entries: &BTreeMap<Datum, T>, put: fn(&T, &mut Vec<u8>)) {
    put_varint(bytes, entries.len() as u64);
    for (key, value) in entries {
        key.encode(bytes);
        put(value, bytes);
    }
}

fn entries<T>(
    reader: &mut Reader<'_>,
    value: fn(&mut Reader<'_>) -> Result<T, DecodeError>,
) -> Result<BTreeMap<Datum, T>, DecodeError> {
    let mut order = Ascending::new();
    let entries = (0..reader.count(2)?).map(|_| {
        let offset = reader.offset();
        Ok((order.take(Datum::decode(reader)?, offset)?, value(reader)?))
    });
    entries.collect()
}
