//! Columns that need no contexts. Their states merge in any order and equal what set-based SQL computes.
//!
//! Invariant: taking events one by one gives the same state as merging the states of two disjoint sets of events.

use super::collection::Collection;
use super::event::{FoldValue, Operation};
use super::position::{Causality, EventPosition, is_before};
use super::rank::Rank;
use super::{Fold, FoldError};
use crate::bytes::{DecodeError, DecodeProblem, Reader, put_text, put_varint};
use crate::crdt::{Crdt, Mismatch};
use crate::datum::Datum;
use crate::decimal::Decimal;

/// State of a column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Plain {
    /// `count`
    Count(u64),
    /// `sum avg`: the exact sum and the number of values.
    Sum {
        sum: Decimal,
        count: u64,
    },
    /// `min max`
    Extreme(Option<Datum>),
    /// `lww fww`
    Written(Option<Written>),
    /// `merge`
    Merged(Option<Crdt>),
    /// `list`: in order. The values of one event keep the order of its operations.
    List(Vec<Written>),
    Collection(Collection),
}

/// The write that has won so far, or an entry of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Written {
    /// Value of `by` as the event gave it.
    by: Option<Datum>,
    rank: Rank,
    mark: EventPosition,
    value: Option<Datum>,
}

impl Written {
    fn new(by: Option<Datum>, mark: EventPosition, value: Option<Datum>) -> Written {
        Written { rank: Rank::of(&by), by, mark, value }
    }

    fn order(&self) -> (&Rank, EventPosition) {
        (&self.rank, self.mark)
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        put_optional(bytes, self.by.as_ref());
        self.mark.encode(bytes);
        put_optional(bytes, self.value.as_ref());
    }

    fn decode(reader: &mut Reader<'_>) -> Result<Written, DecodeError> {
        Ok(Written::new(optional(reader)?, EventPosition::decode(reader)?, optional(reader)?))
    }
}

impl Plain {
    /// State of a column before its first event; None for folds that need contexts.
    pub(super) fn empty(fold: Fold) -> Option<Plain> {
        match fold {
            Fold::Count => Some(Plain::Count(0)),
            Fold::Sum | Fold::Avg => Some(Plain::Sum { sum: Decimal::zero(), count: 0 }),
            Fold::Min | Fold::Max => Some(Plain::Extreme(None)),
            Fold::Lww | Fold::Fww => Some(Plain::Written(None)),
            Fold::Merge => Some(Plain::Merged(None)),
            Fold::List => Some(Plain::List(Vec::new())),
            _ => Collection::empty(fold).map(Plain::Collection),
        }
    }

    /// Applies one operation of the event at `mark`.
    pub(super) fn take(
        &mut self,
        fold: Fold,
        operation: &Operation,
        mark: EventPosition,
        column: usize,
    ) -> Result<(), FoldError> {
        if let Plain::Collection(collection) = self {
            return collection.take(operation).ok_or(FoldError::Operation { column });
        }
        let own = match operation {
            Operation::Count => Plain::Count(1),
            Operation::Give(datum) => match (fold, datum) {
                (Fold::Min | Fold::Max, datum) => Plain::Extreme(Some(datum.clone())),
                (Fold::Sum | Fold::Avg, Datum::Numeric(number)) => Plain::Sum { sum: number.clone(), count: 1 },
                (Fold::Sum | Fold::Avg, Datum::Bigint(number)) => Plain::Sum { sum: Decimal::from(*number), count: 1 },
                _ => return Err(FoldError::Operation { column }),
            },
            Operation::Write { by, value } if fold == Fold::List => {
                Plain::List(vec![Written::new(by.clone(), mark, value.clone())])
            }
            Operation::Write { by, value } => Plain::Written(Some(Written::new(by.clone(), mark, value.clone()))),
            Operation::Merge(value) => Plain::Merged(Some(value.clone())),
            _ => return Err(FoldError::Operation { column }),
        };
        self.merge(fold, own, column)
    }

    /// Takes back an operation of `count`, `sum` or `avg`. None if the state cannot contain it.
    pub(super) fn subtract(&mut self, operation: &Operation) -> Option<()> {
        let (sum, count, number) = match (self, operation) {
            (Plain::Collection(collection), _) => return collection.subtract(operation),
            (Plain::Count(count), Operation::Count) => return count.checked_sub(1).map(|less| *count = less),
            (Plain::Sum { sum, count }, Operation::Give(Datum::Numeric(number))) => (sum, count, number.clone()),
            (Plain::Sum { sum, count }, Operation::Give(Datum::Bigint(number))) => (sum, count, Decimal::from(*number)),
            _ => return None,
        };
        (*sum, *count) = (sum.plus(&number.negated()), count.checked_sub(1)?);
        (*count > 0 || *sum == Decimal::zero()).then_some(())
    }

    /// Returns true if, of the winner of a `lww` column and one of these writes, the better has not seen the other.
    pub(super) fn is_contested_by<'a>(
        &self,
        writes: impl Iterator<Item = (&'a Option<Datum>, EventPosition)>,
        causality: &impl Causality,
    ) -> bool {
        let Plain::Written(written) = self else { return false };
        let mut winner = written.as_ref().map(|written| (written.rank.clone(), written.mark));
        writes.map(|(by, mark)| (Rank::of(by), mark)).any(|write| {
            let Some(before) = winner.take() else { return winner.replace(write).is_some() };
            let (worse, better) = if write > before { (before, write) } else { (write, before) };
            !is_before(&worse.1, &winner.insert(better).1, causality)
        })
    }

    /// Merges the state of a disjoint set of events.
    pub(super) fn merge(&mut self, fold: Fold, other: Plain, column: usize) -> Result<(), FoldError> {
        match (self, other) {
            (Plain::Count(own), Plain::Count(other)) => *own = own.saturating_add(other),
            (Plain::Sum { sum, count }, Plain::Sum { sum: other, count: others }) => {
                *sum = sum.plus(&other);
                *count = count.saturating_add(others);
            }
            (Plain::Extreme(own), Plain::Extreme(other)) => {
                *own = pick(own.take(), other, |own, other| (other < own) == (fold == Fold::Min));
            }
            (Plain::Written(own), Plain::Written(other)) => {
                *own = pick(own.take(), other, |own, other| (other.order() < own.order()) == (fold == Fold::Fww));
            }
            (Plain::Merged(own), Plain::Merged(other)) => match (own.as_mut(), other) {
                (Some(own), Some(other)) => {
                    let merged = own.merge(&other);
                    merged.map_err(|mismatch: Mismatch| FoldError::Merge { column, mismatch })?;
                }
                (None, other) => *own = other,
                (Some(_), None) => {}
            },
            (Plain::Collection(own), Plain::Collection(other)) => {
                own.merge(other).ok_or(FoldError::Operation { column })?;
            }
            (Plain::List(own), Plain::List(other)) => {
                for entry in other {
                    own.insert(own.partition_point(|earlier| earlier.order() <= entry.order()), entry);
                }
            }
            _ => return Err(FoldError::Operation { column }),
        }
        Ok(())
    }

    /// Returns the column's value.
    pub(super) fn value(&self, fold: Fold, column: usize) -> Result<FoldValue, FoldError> {
        let checked = |sum: Decimal| sum.checked().map_err(|overflow| FoldError::Overflow { column, overflow });
        let datum = match self {
            Plain::Count(count) => Some(Datum::Bigint(i64::try_from(*count).unwrap_or(i64::MAX))),
            Plain::Sum { count: 0, .. } => None,
            Plain::Sum { sum, count } if fold == Fold::Avg => {
                sum.average(*count).map(checked).transpose()?.map(Datum::Numeric)
            }
            Plain::Sum { sum, .. } => Some(Datum::Numeric(checked(sum.clone())?)),
            Plain::Extreme(datum) => datum.clone(),
            Plain::Written(written) => written.as_ref().and_then(|written| written.value.clone()),
            Plain::Collection(collection) => return Ok(collection.value()),
            Plain::Merged(value) => return Ok(FoldValue::Crdt(value.clone())),
            Plain::List(entries) => Datum::json_array(entries.iter().map(|entry| entry.value.as_ref())),
        };
        Ok(FoldValue::Datum(datum))
    }

    pub(super) fn encode(&self, bytes: &mut Vec<u8>) {
        match self {
            Plain::Count(count) => put_varint(bytes, *count),
            Plain::Sum { sum, count } => {
                put_varint(bytes, *count);
                put_text(bytes, &sum.to_string());
            }
            Plain::Collection(collection) => collection.encode(bytes),
            Plain::Extreme(datum) => put_optional(bytes, datum.as_ref()),
            Plain::Written(written) => {
                bytes.push(u8::from(written.is_some()));
                written.iter().for_each(|written| written.encode(bytes));
            }
            Plain::List(entries) => {
                put_varint(bytes, entries.len() as u64);
                entries.iter().for_each(|entry| entry.encode(bytes));
            }
            Plain::Merged(value) => {
                let encoded = value.as_ref().map(Crdt::encode).unwrap_or_default();
                put_varint(bytes, encoded.len() as u64);
                bytes.extend_from_slice(&encoded);
            }
        }
    }

    pub(super) fn decode(fold: Fold, reader: &mut Reader<'_>) -> Result<Option<Plain>, DecodeError> {
        let empty = Plain::empty(fold);
        Ok(Some(match empty {
            None => return Ok(None),
            Some(Plain::Collection(empty)) => Plain::Collection(empty.decode(reader)?),
            Some(Plain::Count(_)) => Plain::Count(reader.events()?),
            Some(Plain::Sum { .. }) => {
                let count = reader.events()?;
                let offset = reader.offset();
                let sum = Decimal::of_canonical(reader.text()?).ok_or(Reader::error_at(offset, DecodeProblem::Text))?;
                if count == 0 && sum != Decimal::zero() {
                    return Err(Reader::error_at(offset, DecodeProblem::Impossible));
                }
                Plain::Sum { sum, count }
            }
            Some(Plain::Extreme(_)) => Plain::Extreme(optional(reader)?),
            Some(Plain::Written(_)) => Plain::Written(reader.bool()?.then(|| Written::decode(reader)).transpose()?),
            Some(Plain::List(_)) => {
                let offset = reader.offset();
                let entries = (0..reader.count(EventPosition::BYTES_MIN)?).map(|_| Written::decode(reader));
                let entries = entries.collect::<Result<Vec<_>, _>>()?;
                if !entries.is_sorted_by(|a, b| a.order() <= b.order()) {
                    return Err(Reader::error_at(offset, DecodeProblem::Order));
                }
                Plain::List(entries)
            }
            Some(Plain::Merged(_)) => {
                let offset = reader.offset();
                let encoded = reader.counted()?;
                let value = (!encoded.is_empty()).then(|| Crdt::decode(encoded)).transpose();
                Plain::Merged(value.map_err(|error| Reader::error_at(offset, error.problem))?)
            }
        }))
    }
}

/// Returns the preferred one of two values, or the only one.
fn pick<T>(own: Option<T>, other: Option<T>, prefer_other: impl Fn(&T, &T) -> bool) -> Option<T> {
    match (own, other) {
        (Some(own), Some(other)) => Some(if prefer_other(&own, &other) { other } else { own }),
        (own, other) => own.or(other),
    }
}

pub(super) fn put_optional(bytes: &mut Vec<u8>, datum: Option<&Datum>) {
    bytes.push(u8::from(datum.is_some()));
    if let Some(datum) = datum {
        datum.encode(bytes);
    }
}

pub(super) fn optional(reader: &mut Reader<'_>) -> Result<Option<Datum>, DecodeError> {
    if reader.bool()? { Datum::decode(reader).map(Some) } else { Ok(None) }
}
