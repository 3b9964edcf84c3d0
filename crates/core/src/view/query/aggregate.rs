//! Aggregates: each is a fold, with expressions for what a row gives to it.

use uuid::Uuid;

use super::expression::{Expression, Input};
use super::order::Order;
use super::types::Typed;
use super::value::{Type, Value};
use crate::chain::hash;
use crate::datum::Datum;
use crate::fold::{Fold, Operation};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Aggregate {
    pub fold: Fold,
    /// Type of the result.
    pub kind: Type,
    pub filter: Option<Expression>,
    pub value: Expression,
    /// The name of a member, for `jsonb_object_agg`.
    pub name: Option<Expression>,
    pub order: Order,
    /// True if NULL is a value like any other.
    pub keeps_null: bool,
}

impl Aggregate {
    /// Returns a fold of all values that are not NULL, with a result of their type.
    pub fn of(fold: Fold, value: Typed) -> Aggregate {
        let Typed { expression: value, kind, .. } = value;
        Aggregate { fold, kind, filter: None, value, name: None, order: Order::Total, keeps_null: false }
    }

    pub fn expressions(&self) -> impl Iterator<Item = &Expression> {
        self.filter.iter().chain([&self.value]).chain(&self.name).chain(self.order.expressions())
    }

    /// Adds the operation of a row to those of the event's earlier rows with the same key. `slot` is the aggregate's
    /// place in the query.
    pub fn add(&self, input: Input<'_>, slot: usize, operations: &mut Vec<Operation>) -> Result<(), String> {
        if !self.filter.as_ref().map_or(Ok(true), |filter| filter.is_true(input))? {
            return Ok(());
        }
        let value = self.value.evaluate(input)?;
        input.spend(value.size() + size_of::<u64>())?;
        let value = match (self.fold, value) {
            (_, Value::Null) if !self.keeps_null => return Ok(()),
            (Fold::List | Fold::Greatest, value) => Some(Datum::Jsonb(value.into_json_text())),
            (_, value) => value.into_datum(),
        };
        let Some(by) = self.order.rank(input)? else { return Ok(()) };
        // An event writes `first` and `last` once, so that its elements have no conflict with each other.
        if let (Fold::Lww | Fold::Fww, Some(Operation::Write { by: earlier, .. })) = (self.fold, operations.first()) {
            if (by >= *earlier) != (self.fold == Fold::Lww) {
                return Ok(());
            }
            operations.clear();
        }
        let datum = |value: Option<Datum>| value.unwrap_or(Datum::Null);
        operations.push(match (self.fold, &self.name) {
            (Fold::Count, _) => Operation::Count,
            (Fold::Lww | Fold::Fww | Fold::List, _) => Operation::Write { by, value },
            (Fold::Distinct, _) => Operation::Give(member(slot, &datum(value))),
            (_, Some(name)) => match name.evaluate(input)?.into_datum() {
                // The rank comes first, so the last value is the greatest.
                Some(key) => Operation::Put { key, value: Datum::Text(format!("{} {}", datum(by), datum(value))) },
                None if input.event.is_some_and(|event| event.is_shortened()) => return Ok(()),
                None => return Err("the name of a member is NULL".to_owned()),
            },
            _ => Operation::Give(datum(value)),
        });
        Ok(())
    }
}

/// Returns the hash by which `count(DISTINCT)` knows a value.
fn member(slot: usize, value: &Datum) -> Datum {
    let hash = hash(&[&(slot as u64).to_be_bytes(), value.to_string().as_bytes()]);
    Datum::Uuid(Uuid::from_bytes(hash.first_chunk().copied().unwrap_or_default()))
}
