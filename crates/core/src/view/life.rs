//! Events as a view with `begin` reads them, including the parts that only events of tracked tables have.
//!
//! Invariant: views without `begin` use nothing of this file, so their rows and states do not depend on it.

use super::columns::{Column, ColumnType, Selector, Source};
use super::definition::{View, given_by};
use super::reading::ReadError;
use crate::clock::Clock;
use crate::datum::Datum;
use crate::fold::{Fold, LifeAction, LifeEffect, Operation, REVERTED, Replacement};
use crate::json::Json;
use crate::path::{EventView, Path, PathSegment, Root};
use crate::tracked::{ADD, CLASH, Clash, SEEN, YIELDED};

/// An event type that cannot begin a row.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BeginError {
    /// The type deletes rows too.
    #[error("event type \"{0}\" is in both begin and delete")]
    Deletes(String),
    /// The type is empty, or its events only change other events.
    #[error("event type \"{0}\" cannot begin a row")]
    Unfit(String),
}

impl View {
    /// Checks the event types that begin a row.
    pub fn check_begins(&self) -> Result<(), BeginError> {
        self.begins.iter().try_for_each(|kind| match kind.as_str() {
            "" | REVERTED | YIELDED => Err(BeginError::Unfit(kind.clone())),
            _ if self.deletes.contains(kind) => Err(BeginError::Deletes(kind.clone())),
            _ => Ok(()),
        })
    }

    /// Returns the effect of an event that the view takes.
    pub(super) fn life_effect(&self, event: &EventView<'_>) -> Result<LifeEffect, ReadError> {
        let is_in = |types: &[String]| types.iter().any(|kind| kind == event.kind);
        let action = if let Some(clash) = yielded_in(event) {
            let mut replacements = Vec::new();
            for (at, column) in self.columns.0.iter().enumerate() {
                replacements.append(&mut column.replacements(at, event, &clash)?);
            }
            LifeAction::Yield { of: clash.of, replacements }
        } else if is_in(&self.deletes) {
            LifeAction::Delete
        } else {
            let columns = self.columns.0.iter().map(|column| column.operations_with_total(event));
            let columns = columns.collect::<Result<_, _>>()?;
            LifeAction::Write { begins: is_in(&self.begins), kind: event.kind.to_owned(), columns }
        };
        let seen = match event.meta.at(&[PathSegment::Name(SEEN.to_owned())]).as_deref() {
            Some(Json::String(text)) => text.parse().unwrap_or_default(),
            _ => Clock::new(),
        };
        Ok(LifeEffect { id: event.id, seen, action })
    }
}

/// Returns the clash that an event of type [`YIELDED`] settles.
pub(super) fn yielded_in(event: &EventView<'_>) -> Option<Clash> {
    if event.kind != YIELDED {
        return None;
    }
    Clash::read(&*event.meta.at(&[PathSegment::Name(CLASH.to_owned())])?)
}

impl Column {
    fn operations_with_total(&self, event: &EventView<'_>) -> Result<Vec<Operation>, ReadError> {
        let mut operations = self.operations(event)?;
        if self.fold == Fold::Sum
            && let Some(path) = self.value.as_ref().and_then(|value| self.written_at(value.of(event.kind)?))
            && let Some(value) = self.written(path, event)?
        {
            operations.push(Operation::Write { by: None, value });
        }
        Ok(operations)
    }

    /// Returns the changes that an event of type [`YIELDED`] makes to this column, whose number is `column`.
    fn replacements(&self, column: usize, event: &EventView<'_>, clash: &Clash) -> Result<Vec<Replacement>, ReadError> {
        let sources = match &self.value {
            None => Vec::new(),
            Some(Selector::Any(source)) => vec![(None, source)],
            Some(Selector::ByType(sources)) => sources.iter().map(|(kind, source)| (Some(kind), source)).collect(),
        };
        let mut replacements = Vec::new();
        for (kind, source) in sources {
            if let Some(path) = self.written_at(source)
                && let Some(member @ PathSegment::Name(name)) = path.steps.first()
                && (clash.undone.contains(name) || event.data.at(std::slice::from_ref(member)).is_some())
            {
                let value = if clash.undone.contains(name) { None } else { self.written(path, event)? };
                replacements.push(Replacement { column, kind: kind.cloned(), value });
            }
        }
        Ok(replacements)
    }

    /// Returns the path in an event's data at which the column's whole value is written. A table writes the total of
    /// a sum under the column's own name while it does not sum that column.
    fn written_at(&self, source: &Source) -> Option<Path> {
        let Source::Path(path @ Path { root: Root::Data, .. }) = source else { return None };
        match (self.fold, path.steps.as_slice()) {
            (Fold::Lww | Fold::Fww | Fold::Mv, _) => Some(path.clone()),
            (Fold::Sum, [PathSegment::Name(first), name]) if first == ADD => {
                Some(Path { steps: vec![name.clone()], ..*path })
            }
            _ => None,
        }
    }

    /// Returns the value at a path, which may be NULL; None if the path leads nowhere.
    fn written(&self, path: Path, event: &EventView<'_>) -> Result<Option<Option<Datum>>, ReadError> {
        let ColumnType::Datum(datum_type) = self.column_type else { return Ok(None) };
        given_by(&Source::Path(path), event).map(|given| self.cast(&given, datum_type)).transpose()
    }
}
