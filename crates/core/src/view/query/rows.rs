//! A compiled query, and the rows that it makes of an event.
//!
//! Invariant: an error in any row leaves the whole event out.

use std::collections::{BTreeMap, BTreeSet};

use super::aggregate::Aggregate;
use super::expression::{Context, Expression, Input, Operator};
use super::from::Source;
use super::last_step::LastStep;
use super::nulls::NotNull;
use super::operator::{Binary, Unary};
use super::rules::{Rules, Settings, ZONES_MAX, Zones};
use super::syntax::{self, Syntax, refuse};
use super::value::Value;
use crate::datum::{Datum, excerpt};
use crate::fold::{Effect, Fold, FoldError, FoldValue, Operation, RowState};
use crate::json::Json;
use crate::limits::VIEW_KEY_BYTES_MAX;
use crate::path::{EventView, Path, PathSegment, Root};
use crate::view::key::{Key, KeyPart, NAME_BYTES_MAX, encode_key};
use crate::view::reading::{ReadError, Reading, RowEffect};

/// Maximum elements of the array.
const ELEMENTS_MAX: usize = 10_000;

/// Maximum levels that are evaluated on the stack of the caller, however little of it is left.
const SHALLOW_LEVELS_MAX: usize = 16;

/// The query of a view. Queries that differ only in spelling, such as in white space and aliases of tables, are equal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Query {
    stream: String,
    /// Conditions that do not use the element.
    event_conditions: Vec<Expression>,
    array: Option<Expression>,
    element_conditions: Vec<Expression>,
    keys: Vec<(KeyPart, Expression)>,
    aggregates: Vec<(String, Aggregate)>,
    last_step: Option<LastStep>,
    outline: Outline,
    zones: Zones,
    /// True if an expression has more than [`SHALLOW_LEVELS_MAX`] levels.
    is_deep: bool,
    event_types: BTreeSet<String>,
    paths: BTreeSet<Path>,
}

/// The form in which a query was written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Outline {
    /// The columns of the view's table.
    pub names: Vec<String>,
    /// Number of the first columns, which the query selects.
    pub selected: usize,
    /// True if the query ends in an `ORDER BY` without an effect.
    pub is_sorted: bool,
    /// True if the query has `GROUP BY`.
    pub is_grouped: bool,
}

impl Outline {
    /// Adds a column that is not selected, under this name if it is free. Returns its name.
    pub fn add_column(&mut self, name: String) -> String {
        let is_free = |name: &String| (1..=NAME_BYTES_MAX).contains(&name.len()) && !self.names.contains(name);
        let name = [name].into_iter().chain((1..).map(|number| format!("key_{number}"))).find(is_free);
        self.names.extend(name.clone());
        name.unwrap_or_default()
    }
}

/// The values of each key that an event has given so far, and the operations on each of its columns.
type Groups = BTreeMap<Vec<u8>, (Vec<Datum>, Vec<Vec<Operation>>)>;

impl Query {
    pub(super) fn new(
        Source { name, array, conditions }: Source,
        keys: Vec<(KeyPart, Expression)>,
        aggregates: Vec<(String, Aggregate)>,
        last_step: Option<LastStep>,
        outline: Outline,
    ) -> Query {
        let (element_conditions, event_conditions) = conditions.into_iter().partition(Expression::uses_element);
        let (stream, (zones, event_types, paths)) = (name.join("."), Default::default());
        let query = Query {
            stream,
            event_conditions,
            array,
            element_conditions,
            keys,
            aggregates,
            last_step,
            outline,
            zones,
            is_deep: false,
            event_types,
            paths,
        };
        let (mut event_types, mut paths) = (BTreeSet::new(), BTreeSet::new());
        let mut is_deep = false;
        query.walk(|part| {
            is_deep = is_deep || part.height() > SHALLOW_LEVELS_MAX;
            event_types.extend(types_named_by(part));
            paths.extend(path_of(part, query.array.as_ref()));
        });
        Query { event_types, paths, is_deep, ..query }
    }

    /// Evaluates expressions with enough stack. Unoptimised, a level takes up to 10 kB.
    fn with_stack<T>(&self, evaluate: impl FnOnce() -> T) -> T {
        const BYTES: usize = if cfg!(debug_assertions) { 4 << 20 } else { 1 << 20 };
        if self.is_deep { stacker::maybe_grow(BYTES, BYTES, evaluate) } else { evaluate() }
    }

    fn conditions(&self) -> impl Iterator<Item = &Expression> {
        self.event_conditions.iter().chain(&self.element_conditions)
    }

    /// Calls `found` for each part of each expression.
    fn walk<'a>(&'a self, mut found: impl FnMut(&'a Expression)) {
        let of_aggregates = self.aggregates.iter().flat_map(|(_, aggregate)| aggregate.expressions());
        let of_rows =
            self.conditions().chain(&self.array).chain(self.keys.iter().map(|(_, key)| key)).chain(of_aggregates);
        of_rows.chain(self.last_step.iter().flat_map(LastStep::expressions)).for_each(|one| one.walk(&mut found));
    }

    fn zone_names(&self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        self.walk(|part| names.extend(if let Expression::Zone(name) = part { Some(name.clone()) } else { None }));
        names
    }

    /// Returns the rules that the query gets at a site.
    pub(in crate::view) fn rules(&self, settings: &Settings<'_>) -> Rules {
        let known = NotNull::under(self.conditions());
        let nullable = self.keys.iter().filter(|(_, key)| !known.has(key)).map(|(part, _)| part.name.clone()).collect();
        let stream = settings.stream.clone().filter(|stream| *stream != self.stream);
        let mut rules = Rules { stream, nullable, ..Rules::default() };
        self.zone_names().iter().take(ZONES_MAX).for_each(|name| rules.add_zone(name, settings));
        rules
    }

    /// Makes the query ready to read events.
    pub(super) fn follow(&mut self, rules: &Rules, syntax: &Syntax) -> syntax::Result<()> {
        rules.stream.iter().for_each(|stream| self.stream.clone_from(stream));
        self.keys.iter_mut().for_each(|(part, _)| part.is_nullable = rules.nullable.contains(&part.name));
        for name in self.zone_names() {
            let at = syntax.position_of(&name);
            if self.zones.len() == ZONES_MAX {
                return refuse(
                    at,
                    format!("the query has more than {ZONES_MAX} time zones"),
                    "Split it into several views.",
                );
            }
            let Some(zone) = rules.time_zone(&name) else {
                let name = excerpt(rules.zone.as_ref().filter(|_| name.is_empty()).unwrap_or(&name));
                let hint = "Name a zone such as 'Africa/Nairobi', at a site that has a time zone database.";
                return refuse(at, format!("time zone \"{name}\" is not known"), hint);
            };
            self.zones.insert(name, zone);
        }
        Ok(())
    }

    /// Returns what the author of the query should know of its view.
    pub fn notices(&self, rules: &Rules) -> Vec<String> {
        let added = self.outline.names.get(self.outline.selected..).filter(|names| !names.is_empty());
        let notices = [
            self.keys
                .is_empty()
                .then(|| "the view has one row, so the transactions that change it wait for each other".to_owned()),
            rules.zone.as_ref().map(|zone| format!("the view uses time zone \"{zone}\" at all sites")),
            self.outline.is_sorted.then(|| "a view has no order, so repeat ORDER BY when you read it".to_owned()),
            added.map(|names| format!("to tell its rows apart, the view has further columns: {}", names.join(", "))),
        ];
        notices.into_iter().flatten().collect()
    }

    /// Returns whether the query sorts texts, and whether it changes their case, without naming a collation.
    pub fn needs_collation(&self) -> [bool; 2] {
        let (mut sorts, mut changes_case) = (false, false);
        self.walk(|part| match part {
            Expression::Call(Operator::Unary(Unary::Collate), _) => sorts = true,
            Expression::Call(Operator::Function(function), _) => changes_case |= function.changes_case(),
            _ => {}
        });
        [sorts, changes_case]
    }

    /// Returns true for the only form that gundb 0.4 had: `GROUP BY`, and aggregates that are whole columns.
    pub fn is_plain(&self) -> bool {
        self.outline.is_grouped && !self.has_last_step()
    }

    pub(super) fn key(&self) -> Key {
        Key(self.keys.iter().map(|(part, _)| part.clone()).collect())
    }

    pub(in crate::view) fn column_names(&self) -> impl Iterator<Item = &str> {
        self.outline.names.iter().map(String::as_str)
    }

    /// Returns the folds, each with the column that it serves.
    pub(in crate::view) fn folds(&self) -> impl Iterator<Item = (&str, Fold)> {
        self.aggregates.iter().map(|(name, aggregate)| (name.as_str(), aggregate.fold))
    }

    pub(in crate::view) fn has_last_step(&self) -> bool {
        self.last_step.is_some()
    }

    /// Returns the result of the last step for a state. The inner error says why the row cannot be computed.
    pub(in crate::view) fn row(&self, state: &RowState) -> Result<Result<Option<Vec<FoldValue>>, String>, FoldError> {
        let Some(step) = self.last_step.as_ref().filter(|_| state.exists() || self.keys.is_empty()) else {
            return Ok(Ok(None));
        };
        let slots =
            state.results()?.into_iter().zip(&self.aggregates).map(|(result, (name, aggregate))| match result {
                FoldValue::Datum(Some(datum)) => {
                    Value::of_datum(datum, aggregate.kind).map_err(|problem| format!("column {name:?}: {problem}"))
                }
                _ => Ok(Value::Null),
            });
        Ok(slots.collect::<Result<Vec<_>, _>>().and_then(|slots| self.with_stack(|| step.row(&slots, &self.zones))))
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
        let (mut groups, context) = (Groups::new(), Context::new(&self.zones));
        let input = Input { event: Some(event), element: None, context: &context };
        match self.with_stack(|| self.add_rows(input, &mut groups)) {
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

    /// Returns the number of rows without a key.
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

    /// Returns 1 if the row has no key, and otherwise 0.
    fn add_row(&self, input: Input<'_>, groups: &mut Groups) -> Result<u64, ReadError> {
        let mut key = Vec::with_capacity(self.keys.len());
        for (KeyPart { name, datum_type, is_nullable, .. }, expression) in &self.keys {
            let value = expression.evaluate(input).map_err(|problem| error(format!("key {name:?}"), input, problem))?;
            let Some(datum) = value.into_column(*datum_type).or(is_nullable.then_some(Datum::Null)) else {
                return Ok(1);
            };
            key.push(datum);
        }
        let bytes = encode_key(&key);
        if bytes.len() > VIEW_KEY_BYTES_MAX {
            return Err(ReadError::KeyLength);
        }
        input.spend(bytes.len() + self.aggregates.len()).map_err(|problem| error("key".to_owned(), input, problem))?;
        let (_, columns) = groups.entry(bytes).or_insert_with(|| (key, vec![Vec::new(); self.aggregates.len()]));
        for (slot, ((name, aggregate), operations)) in self.aggregates.iter().zip(columns).enumerate() {
            aggregate
                .add(input, slot, operations)
                .map_err(|problem| error(format!("column {name:?}"), input, problem))?;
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
            let tests = operands.get(1..).unwrap_or_default().as_chunks().0.iter().map(|[test, _]| test);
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
        Expression::Element => (path_of(array?, None)?, PathSegment::Index(0)),
        Expression::Call(Operator::Binary(Binary::Member), operands) => match operands.as_slice() {
            [of, Expression::Constant(Value::Text(name))] => (path_of(of, array)?, PathSegment::Name(name.to_string())),
            _ => return None,
        },
        _ => return None,
    };
    path.steps.push(step);
    Some(path)
}
