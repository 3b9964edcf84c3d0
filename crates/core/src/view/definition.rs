//! The complete definition of a view, and the effect of an event on one of its rows.
//!
//! Invariant: a path that leads nowhere has no effect. JSON null becomes NULL for `lww fww mv`, is listed by
//! `list`, and has no effect elsewhere. A value that cannot be cast is an error that names the column and the path, and
//! affects only its own event.

use std::borrow::Cow;
use std::sync::Arc;

use uuid::Uuid;

use super::columns::{Column, ColumnType, Columns, Selector, Source};
use super::filter::Filter;
use super::key::{Key, KeyPart, encode_key};
use super::life::yielded_in;
use super::query::{self, Query, QueryError, Rules};
use super::reading::{ReadError, Reading};
use crate::crdt::{Crdt, CrdtTextError};
use crate::datum::{CastError, Datum, DatumType};
use crate::decimal::Decimal;
use crate::fold::{Effect, Fold, FoldError, FoldValue, Operation, REVERTED, RowState, Shape, revert_id};
use crate::json::{Json, Limits};
use crate::limits::VIEW_KEY_BYTES_MAX;
use crate::path::{Document, EventView, PathSegment};
use crate::tracked::{CARRIED, YIELDED};

/// Definition of a view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct View {
    /// Key by which events are grouped.
    pub key: Key,
    /// Filter that events must also pass.
    pub filter: Option<Filter>,
    /// Event types that the view reads; None means all.
    pub types: Option<Vec<String>>,
    /// Event types that delete a row.
    pub deletes: Vec<String>,
    /// Event types that begin a row. If there are none, any event does.
    pub begins: Vec<String>,
    /// Columns of the view.
    pub columns: Columns,
    /// Query that computes key and columns. A view with a query has no filter, types, deletes or begins.
    pub query: Option<Arc<Query>>,
}

impl View {
    /// Returns a warning for a view of a tracked table that is to lose rows as the table does, and whose key or filter
    /// reads a column. Deletes have no columns, and updates only those that changed.
    pub fn misses_changes(&self, label: &str) -> Option<String> {
        let of_key = self.key.0.iter().filter_map(|part| part.path.as_ref()).map(|path| ("key", path));
        let of_filter = self.filter.iter().flat_map(|filter| &filter.0).map(|condition| ("filter", &condition.path));
        let (part, path) = of_key.chain(of_filter).find(|(_, path)| path.root == crate::path::Root::Data)?;
        self.deletes.iter().any(|kind| kind == crate::tracked::DELETED).then(|| {
            format!("view {label} misses updates and deletes of its table, since its {part} reads the column {path}")
        })
    }

    /// Compiles a `SELECT` without [`Rules`], as gundb 0.4 has stored them.
    pub fn of_query(text: &str) -> Result<View, QueryError> {
        View::of_compiled(text, Some(&Rules::default()))
    }

    /// Compiles a `SELECT`. Without rules, the result only describes the query, and must not read events.
    pub(super) fn of_compiled(text: &str, rules: Option<&Rules>) -> Result<View, QueryError> {
        let (query, key, columns) = query::compile(text, rules)?;
        let (deletes, begins, query) = (Vec::new(), Vec::new(), Some(Arc::new(query)));
        Ok(View { key, filter: None, types: None, deletes, begins, columns, query })
    }

    /// Returns the names of the key's and the other columns, in the order of the view's table.
    pub fn column_names(&self) -> Vec<&str> {
        let own = self.key.0.iter().map(|part| &*part.name).chain(self.columns.0.iter().map(|column| &*column.name));
        self.query.as_ref().map_or_else(|| own.collect(), |query| query.column_names().collect())
    }

    /// Returns the name of the column that a fold of the [shape](View::shape) serves.
    pub fn fold_name(&self, fold: usize) -> &str {
        match &self.query {
            Some(query) => query.folds().nth(fold).map_or("", |(name, _)| name),
            None => self.columns.0.get(fold).map_or("", |column| &column.name),
        }
    }

    /// Returns true if an event can affect several rows.
    pub fn has_several_rows(&self) -> bool {
        self.query.as_ref().is_some_and(|query| query.has_array())
    }

    /// Structure of the view's rows.
    pub fn shape(&self) -> Shape {
        Shape {
            folds: match &self.query {
                Some(query) => query.folds().map(|(_, fold)| fold).collect(),
                None => self.columns.0.iter().map(|column| column.fold).collect(),
            },
            deletes: !self.deletes.is_empty(),
            begins: !self.begins.is_empty(),
        }
    }

    /// Returns true if a query computes the rows from their aggregates, which can hide a row or fail.
    pub fn has_last_step(&self) -> bool {
        self.last_step().is_some()
    }

    fn last_step(&self) -> Option<&Query> {
        self.query.as_deref().filter(|query| query.has_last_step())
    }

    /// Returns true if a state gives a row.
    pub fn has_row(&self, state: &RowState) -> bool {
        if self.has_last_step() { matches!(self.values(state), Ok(Some(_))) } else { state.exists() }
    }

    /// Returns the reason why the last step cannot compute the row of a state, such as a division by zero.
    pub fn failure(&self, state: &RowState) -> Option<String> {
        self.last_step()?.row(state).ok()?.err()
    }

    /// Returns the row of a state, or None if there is none. Fails if a column cannot hold its value.
    pub fn values(&self, state: &RowState) -> Result<Option<Vec<FoldValue>>, FoldError> {
        if let Some(query) = self.last_step() {
            return Ok(query.row(state)?.unwrap_or(None));
        }
        let values = state.values()?;
        for (at, (column, value)) in self.columns.0.iter().zip(values.iter().flatten()).enumerate() {
            if column.column_type == ColumnType::Datum(DatumType::Bigint)
                && let FoldValue::Datum(Some(Datum::Numeric(number))) = value
                && number.to_string().parse::<i64>().is_err()
            {
                return Err(FoldError::Range { column: at, value: number.to_string() });
            }
        }
        Ok(values)
    }

    /// Reads an event: finds its key, and its effect on the row.
    pub fn read(&self, event: &EventView<'_>) -> Reading {
        if event.kind == REVERTED {
            return reverted_by(&event.id, event.kind, event.meta).map_or(Reading::NotTaken, Reading::Reverts);
        }
        if event.kind == crate::chain::FORGOTTEN || event.kind == CARRIED {
            return Reading::NotTaken;
        }
        if let Some(query) = &self.query {
            return query.read(event);
        }
        let deletes = self.deletes.iter().any(|kind| kind == event.kind);
        let of_type = self.types.as_ref().is_none_or(|types| types.iter().any(|kind| kind == event.kind));
        let begins = self.begins.iter().any(|kind| kind == event.kind);
        let taken = match !self.begins.is_empty() && event.kind == YIELDED {
            // Types and filter apply to the write in whose place the event counts.
            true => yielded_in(event).is_some(),
            false => (begins || deletes || of_type) && self.filter.as_ref().is_none_or(|filter| filter.takes(event)),
        };
        if !taken {
            return Reading::NotTaken;
        }
        let key = match self.key.of(event) {
            Ok(Some(key)) => key,
            Ok(None) => return Reading::NoKey,
            Err((KeyPart { name, path, .. }, error)) => {
                let path = path.as_ref().map(ToString::to_string).unwrap_or_default();
                let error = ReadError::Key { name: name.clone(), path, error };
                return Reading::LeftOut { key: None, error };
            }
        };
        let bytes = encode_key(&key);
        if bytes.len() > VIEW_KEY_BYTES_MAX {
            return Reading::LeftOut { key: Some(key), error: ReadError::KeyLength };
        }
        let effect = if !self.begins.is_empty() {
            self.life_effect(event).map(|effect| Effect::Life(Box::new(effect)))
        } else if deletes {
            Ok(Effect::Delete)
        } else {
            self.columns.0.iter().map(|column| column.operations(event)).collect::<Result<_, _>>().map(Effect::Fold)
        };
        match effect {
            Ok(effect) => Reading::of_row(key, bytes, effect),
            Err(error) => Reading::LeftOut { key: Some(key), error },
        }
    }
}

/// Returns the id of the event that another one reverts. None unless it has the type of a revert, and the id that
/// follows from the reverted event's id.
pub fn reverted_by(id: &Uuid, kind: &str, meta: &dyn Document) -> Option<Uuid> {
    if kind != REVERTED {
        return None;
    }
    let first = [PathSegment::Name("reverts".to_owned()), PathSegment::Index(0)];
    let json = meta.at(&first)?;
    let Json::String(text) = &*json else { return None };
    text.parse().ok().filter(|of| revert_id(of) == *id)
}

/// The value of a selector, with its source.
pub(super) struct Given<'a> {
    json: Cow<'a, Json>,
    source: &'a Source,
    negated: bool,
}

impl Column {
    /// Returns the operations of an event on this column.
    pub fn operations(&self, event: &EventView<'_>) -> Result<Vec<Operation>, ReadError> {
        let value = given(&self.value, event);
        let datum_type = match self.column_type {
            ColumnType::Datum(datum_type) => datum_type,
            ColumnType::Crdt(_) => DatumType::Jsonb,
        };
        let cast = |given: &Given<'_>| self.cast(given, datum_type);
        let operations = match self.fold {
            Fold::Count => match (&self.value, value) {
                (None, _) => vec![Operation::Count],
                (Some(_), Some(given)) if *given.json != Json::Null => vec![Operation::Count],
                _ => Vec::new(),
            },
            Fold::Sum | Fold::Avg | Fold::Min | Fold::Max => {
                let datum = value.map(|given| cast(&given)).transpose()?.flatten();
                datum.map(Operation::Give).into_iter().collect()
            }
            Fold::Lww | Fold::Fww | Fold::Mv | Fold::List => {
                let typed = |given: Given<'_>| match self.by_type {
                    Some(datum_type) => self.cast(&given, datum_type),
                    None => self.scalar(&given),
                };
                let by = given(&self.by, event).map(typed).transpose()?.flatten();
                match value {
                    // A write is ignored if it lacks the value that orders it.
                    Some(given) if by.is_some() || self.by.is_none() => {
                        vec![Operation::Write { by, value: cast(&given)? }]
                    }
                    _ => Vec::new(),
                }
            }
            Fold::Set | Fold::RwSet => {
                let add = value.map(|given| cast(&given)).transpose()?.flatten();
                let remove = given(&self.remove, event).map(|given| cast(&given)).transpose()?.flatten();
                let (add, remove) = (add.map(Operation::Add), remove.map(Operation::Remove));
                add.into_iter().chain(remove).collect()
            }
            Fold::Flag | Fold::DwFlag => {
                let datum = value.map(|given| cast(&given)).transpose()?.flatten();
                let operation = datum.map(|datum| match datum {
                    Datum::Boolean(true) => Operation::Enable,
                    _ => Operation::Disable,
                });
                operation.into_iter().collect()
            }
            Fold::Map => {
                let text = |given: Given<'_>| self.cast(&given, DatumType::Text);
                let key = given(&self.key, event).map(text).transpose()?.flatten();
                let value = value.map(|given| cast(&given)).transpose()?.flatten();
                let put = key.zip(value).map(|(key, value)| Operation::Put { key, value });
                let dropped = given(&self.remove, event).map(text).transpose()?.flatten();
                put.into_iter().chain(dropped.map(|key| Operation::Drop { key })).collect()
            }
            Fold::Bag | Fold::Greatest | Fold::Distinct => Vec::new(),
            Fold::Merge => match value {
                Some(given) if *given.json != Json::Null => vec![Operation::Merge(self.crdt(&given)?)],
                _ => Vec::new(),
            },
        };
        Ok(operations)
    }

    pub(super) fn cast(&self, given: &Given<'_>, datum_type: DatumType) -> Result<Option<Datum>, ReadError> {
        let datum = datum_type.cast(&given.json).map_err(|error| self.cast_error(given, error))?;
        let negative = match (datum, given.negated) {
            (Some(Datum::Numeric(number)), true) => Datum::Numeric(number.negated()),
            // The smallest integer has no positive counterpart, so negating it fails, like casting any other value that
            // does not fit.
            (Some(Datum::Bigint(number)), true) => match number.checked_neg() {
                Some(number) => Datum::Bigint(number),
                None => {
                    let error = CastError::of(&given.json, datum_type);
                    return Err(self.cast_error(given, error));
                }
            },
            (datum, _) => return Ok(datum),
        };
        Ok(Some(negative))
    }

    /// Returns the value of `by` as it comes: a number, a text or a boolean.
    fn scalar(&self, given: &Given<'_>) -> Result<Option<Datum>, ReadError> {
        match (&*given.json, given.negated) {
            (Json::Null, _) => Ok(None),
            (Json::String(text), false) => Ok(Some(Datum::Text(text.clone()))),
            (Json::Bool(value), false) => Ok(Some(Datum::Boolean(*value))),
            (Json::Number(number), negated) => {
                let number = Decimal::from(number);
                Ok(Some(Datum::Numeric(if negated { number.negated() } else { number })))
            }
            (json, _) => Err(self.cast_error(given, CastError::of(json, DatumType::Numeric))),
        }
    }

    fn crdt(&self, given: &Given<'_>) -> Result<Crdt, ReadError> {
        let value = match &*given.json {
            // The text of a CRDT value, as SQL puts it into an event.
            Json::String(text) => Json::parse(text, Limits::default())
                .map_err(CrdtTextError::from)
                .and_then(|json| Crdt::from_json(&json)),
            json => Crdt::from_json(json),
        };
        let value = value.and_then(|value| match self.column_type {
            ColumnType::Crdt(kind) if kind != value.kind() => {
                Err(CrdtTextError::OtherKind { expected: kind.name(), found: value.kind().name() })
            }
            _ => Ok(value),
        });
        value.map_err(|error| ReadError::Crdt {
            column: self.name.clone(),
            source_text: source_text(given.source),
            error,
        })
    }

    fn cast_error(&self, given: &Given<'_>, error: CastError) -> ReadError {
        ReadError::Cast { column: self.name.clone(), source_text: source_text(given.source), error }
    }
}

/// Evaluates a selector for an event. None if the path leads nowhere.
fn given<'a>(selector: &'a Option<Selector>, event: &EventView<'a>) -> Option<Given<'a>> {
    given_by(selector.as_ref()?.of(event.kind)?, event)
}

pub(super) fn given_by<'a>(source: &'a Source, event: &EventView<'a>) -> Option<Given<'a>> {
    let (json, negated) = match source {
        Source::Path(path) => (path.find(event)?, path.negated),
        Source::Constant(json) => (Cow::Borrowed(json), false),
    };
    Some(Given { json, source, negated })
}

fn source_text(source: &Source) -> String {
    match source {
        Source::Path(path) => format!("path {path}"),
        Source::Constant(json) => format!("constant {json}"),
    }
}
