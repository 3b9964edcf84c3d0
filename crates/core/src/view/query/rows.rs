//! A compiled query, and the rows that it makes of an event.
//!
//! Invariant: an error in any row leaves the whole event out.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use super::aggregate::Aggregate;
use super::expression::{Expression, Input, Operator};
use super::operator::Binary;
use super::value::Value;
use crate::datum::{Datum, excerpt};
use crate::fold::{Effect, Operation};
use crate::json::Json;
use crate::limits::VIEW_KEY_BYTES_MAX;
use crate::view::key::encode_key;
use crate::view::path::{EventView, Path, Root, Step};
use crate::view::reading::{ReadError, Reading, RowEffect};

/// Maximum elements of the array.
const ELEMENTS_MAX: usize = 10_000;

/// The query of a view. Queries that differ only in spelling, such as in white space and aliases of tables, are equal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Query {
    stream: String,
    /// Conditions that do not use the element.
    event_conditions: Vec<Expression>,
    array: Option<Expression>,
    element_conditions: Vec<Expression>,
    keys: Vec<(String, Expression)>,
    aggregates: Vec<(String, Aggregate)>,
    event_types: BTreeSet<String>,
    paths: BTreeSet<Path>,
}

/// The values of each key that an event has given so far, and the operations on each of its columns.
type Groups = BTreeMap<Vec<u8>, (Vec<Datum>, Vec<Vec<Operation>>)>;

impl Query {
    pub(super) fn new(
        stream: String,
        array: Option<Expression>,
        conditions: Vec<Expression>,
        keys: Vec<(String, Expression)>,
        aggregates: Vec<(String, Aggregate)>,
    ) -> Query {
        let (mut event_types, mut paths) = (BTreeSet::new(), BTreeSet::new());
        let of_aggregates = aggregates.iter().flat_map(|(_, aggregate)| aggregate.expressions());
        for expression in array.iter().chain(&conditions).chain(keys.iter().map(|(_, key)| key)).chain(of_aggregates) {
            expression.walk(&mut |part| {
                event_types.extend(types_named_by(part));
                paths.extend(path_of(part, array.as_ref()));
            });
        }
        let (element_conditions, event_conditions) = conditions.into_iter().partition(Expression::uses_element);
        Query { stream, event_conditions, array, element_conditions, keys, aggregates, event_types, paths }
    }

    /// Returns the name of the stream in `FROM`.
    pub fn stream(&self) -> &str {
        &self.stream
    }

    pub(in crate::view) fn has_array(&self) -> bool {
        self.array.is_some()
    }

    /// Returns the texts that the column `type` is compared with.
    pub(in crate::view) fn event_types(&self) -> impl Iterator<Item = &str> {
        self.event_types.iter().map(String::as_str)
    }

    /// Returns the paths that the query reads. The first element of the array stands for all.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &Path> {
        self.paths.iter()
    }

    pub(in crate::view) fn read(&self, event: &EventView<'_>) -> Reading {
        let (mut groups, spent) = (Groups::new(), Cell::new(0));
        match self.add_rows(Input { event: Some(event), element: None, spent: &spent }, &mut groups) {
            Err(error) => {
                // Without an array, the only group is that of the row with the error.
                let key = groups.into_values().next().filter(|_| self.array.is_none()).map(|(key, _)| key);
                Reading::LeftOut { key, error }
            }
            Ok(0) if groups.is_empty() => Reading::NotTaken,
            Ok(1) if groups.is_empty() => Reading::NoKey,
            Ok(skipped) => {
                let row = |(bytes, (key, columns))| RowEffect { key, bytes, effect: Effect::Fold(columns) };
                Reading::Event { rows: groups.into_iter().map(row).collect(), skipped }
            }
        }
    }

    /// Returns the number of rows with NULL in their key.
    fn add_rows(&self, input: Input<'_>, groups: &mut Groups) -> Result<u64, ReadError> {
        if !passes(&self.event_conditions, input)? {
            return Ok(0);
        }
        let Some(array) = &self.array else { return self.add_row(input, groups) };
        let in_array = |problem| error("jsonb_array_elements".to_owned(), input, problem);
        let Value::Json(array) = array.evaluate(input).map_err(in_array)? else { return Ok(0) };
        let elements = match &*array {
            Json::Null => return Ok(0),
            Json::Array(elements) if elements.len() <= ELEMENTS_MAX => elements,
            Json::Array(_) => return Err(in_array(format!("the array has more than {ELEMENTS_MAX} elements"))),
            other => return Err(in_array(format!("{} is not an array", excerpt(&other.to_string())))),
        };
        let mut skipped = 0;
        for element in (1..).zip(elements) {
            let input = Input { element: Some(element), ..input };
            if passes(&self.element_conditions, input)? {
                skipped += self.add_row(input, groups)?;
            }
        }
        Ok(skipped)
    }

    /// Returns 1 if the row has NULL in its key, and otherwise 0.
    fn add_row(&self, input: Input<'_>, groups: &mut Groups) -> Result<u64, ReadError> {
        let mut key = Vec::with_capacity(self.keys.len());
        for (name, expression) in &self.keys {
            let value = expression.evaluate(input).map_err(|problem| error(format!("key {name:?}"), input, problem))?;
            let Some(datum) = value.into_datum() else { return Ok(1) };
            key.push(datum);
        }
        let bytes = encode_key(&key);
        if bytes.len() > VIEW_KEY_BYTES_MAX {
            return Err(ReadError::KeyLength);
        }
        input.spend(bytes.len() + self.aggregates.len()).map_err(|problem| error("key".to_owned(), input, problem))?;
        let (_, columns) = groups.entry(bytes).or_insert_with(|| (key, vec![Vec::new(); self.aggregates.len()]));
        for ((name, aggregate), operations) in self.aggregates.iter().zip(columns) {
            aggregate.add(input, operations).map_err(|problem| error(format!("column {name:?}"), input, problem))?;
        }
        Ok(0)
    }
}

fn passes(conditions: &[Expression], input: Input<'_>) -> Result<bool, ReadError> {
    for condition in conditions {
        if !condition.is_true(input).map_err(|problem| error("WHERE".to_owned(), input, problem))? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn error(part: String, input: Input<'_>, problem: String) -> ReadError {
    ReadError::Query { part, element: input.element.map(|(number, _)| number), problem }
}

/// Returns the texts that an expression compares with the column `type`.
fn types_named_by(expression: &Expression) -> Vec<String> {
    let compared = match expression {
        Expression::Call(Operator::In | Operator::Binary(Binary::Compare(std::cmp::Ordering::Equal, _)), operands) => {
            operands.iter().collect()
        }
        Expression::Call(Operator::CaseOf, operands) => {
            let tests = operands.get(1..).unwrap_or_default().chunks_exact(2).filter_map(<[Expression]>::first);
            operands.first().into_iter().chain(tests).collect()
        }
        _ => Vec::new(),
    };
    if !compared.iter().any(|operand| matches!(operand, Expression::Path(path) if path.root == Root::Type)) {
        return Vec::new();
    }
    let text = |operand: &Expression| match operand {
        Expression::Constant(Value::Text(text)) => Some(text.to_string()),
        _ => None,
    };
    compared.into_iter().filter_map(text).collect()
}

/// Returns the path that an expression follows, if it does nothing else.
fn path_of(expression: &Expression, array: Option<&Expression>) -> Option<Path> {
    let (mut path, step) = match expression {
        Expression::Path(path) => return Some(path.clone()),
        Expression::Element => (path_of(array?, None)?, Step::Index(0)),
        Expression::Call(Operator::Binary(Binary::Member), operands) => match operands.as_slice() {
            [of, Expression::Constant(Value::Text(name))] => (path_of(of, array)?, Step::Name(name.to_string())),
            _ => return None,
        },
        _ => return None,
    };
    path.steps.push(step);
    Some(path)
}
