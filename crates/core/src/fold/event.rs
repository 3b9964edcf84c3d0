//! Effects of an event on a row, as operations on each column, and the values of columns.
//!
//! Invariant: an id counts once. Callers pass all dots that have the same id as one [`FoldEvent`].

use std::borrow::Cow;
use std::collections::BTreeMap;

use uuid::Uuid;

use super::life::LifeEffect;
use super::position::{EventPosition, Marks};
use crate::crdt::Crdt;
use crate::datum::Datum;
use crate::json::Json;

/// An operation of an event on a column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Operation {
    /// `count`: adds one.
    Count,
    /// `sum min max avg`: contributes a value, which is numeric or bigint for `sum` and `avg`.
    Give(Datum),
    /// `lww fww mv list`: writes a value or NULL.
    Write {
        /// Value that `lww`, `fww` and `list` compare before the total order.
        by: Option<Datum>,
        /// Value to write.
        value: Option<Datum>,
    },
    /// `set rw_set`: adds an element.
    Add(Datum),
    /// `set rw_set`: removes an element.
    Remove(Datum),
    /// `flag dw_flag`: turns the flag on.
    Enable,
    /// `flag dw_flag`: turns the flag off.
    Disable,
    /// `map`: writes an entry.
    Put {
        /// Key of the entry.
        key: Datum,
        /// Value of the entry.
        value: Datum,
    },
    /// `map`: removes an entry.
    Drop {
        /// Key of the entry.
        key: Datum,
    },
    /// `merge`: merges a CRDT value.
    Merge(Crdt),
}

/// Effect of an event on a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Deletes the row as far as the event's author had seen it.
    Delete,
    /// Applies a list of operations, which may be empty, to each column in order.
    Fold(Vec<Vec<Operation>>),
    /// Has an effect that depends on the life of the row. Views with `begin` have only such effects, others none.
    Life(Box<LifeEffect>),
    /// Counts as an event at an earlier position, as the carried row of a tracked table does.
    Carried(Box<FoldEvent>),
}

impl Effect {
    pub(super) fn life(&self) -> Option<&LifeEffect> {
        match self {
            Effect::Life(effect) => Some(effect),
            _ => None,
        }
    }
}

/// One accepted append of an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Appended {
    /// The event's id.
    pub id: Uuid,
    /// Position of this append.
    pub mark: EventPosition,
    /// Effect of the event.
    pub effect: Effect,
}

/// An event with all of its dots that are stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FoldEvent {
    /// The first dot in total order, which gives the event its position and its context.
    pub mark: EventPosition,
    /// The other dots, in order. The event is in a context if any of its dots is.
    pub others: Vec<EventPosition>,
    /// Effect as appended under the first dot.
    pub effect: Effect,
}

impl FoldEvent {
    /// Creates an event with one dot.
    pub fn new(mark: EventPosition, effect: Effect) -> FoldEvent {
        FoldEvent { mark, others: Vec::new(), effect }
    }

    pub(super) fn marks(&self) -> Marks {
        Marks { first: self.mark, others: self.others.clone() }
    }
}

/// Returns events with each carried row in the place at which it counts.
pub(super) fn placed(events: &[FoldEvent]) -> Cow<'_, [FoldEvent]> {
    if !events.iter().any(|event| matches!(event.effect, Effect::Carried(_))) {
        return Cow::Borrowed(events);
    }
    events
        .iter()
        .map(|event| if let Effect::Carried(earlier) = &event.effect { earlier } else { event })
        .cloned()
        .collect()
}

/// Groups appends by event id and returns the events in total order. The first append of an id counts; the others only
/// add their dots.
pub fn group_by_id(appended: impl IntoIterator<Item = Appended>) -> Vec<FoldEvent> {
    let mut by_id: BTreeMap<Uuid, Vec<Appended>> = BTreeMap::new();
    for one in appended {
        by_id.entry(one.id).or_default().push(one);
    }
    let grouped = by_id.into_values().filter_map(|mut same| {
        same.sort_by_key(|one| one.mark);
        same.dedup_by_key(|one| one.mark);
        let mut rest = same.into_iter();
        let first = rest.next()?;
        Some(FoldEvent { mark: first.mark, others: rest.map(|one| one.mark).collect(), effect: first.effect })
    });
    let mut events: Vec<FoldEvent> = grouped.collect();
    events.sort_by_key(|event| event.mark);
    events
}

/// Value of a column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FoldValue {
    /// NULL, or a value.
    Datum(Option<Datum>),
    /// Distinct values in ascending order, NULL last.
    Array(Vec<Option<Datum>>),
    /// Entries by key.
    Entries(Vec<(Datum, Datum)>),
    /// A CRDT value, or NULL.
    Crdt(Option<Crdt>),
}

impl FoldValue {
    /// The value as PostgreSQL reads it: an array as `{"a","b",NULL}`, entries as a JSON object. None means NULL.
    pub fn sql_text(&self) -> Option<String> {
        match self {
            FoldValue::Datum(datum) => datum.as_ref().map(Datum::to_string),
            FoldValue::Crdt(value) => value.as_ref().map(Crdt::to_string),
            FoldValue::Array(values) => {
                let element = |value: &Option<Datum>| match value {
                    Some(datum) => {
                        format!("\"{}\"", datum.to_string().replace('\\', "\\\\").replace('"', "\\\""))
                    }
                    None => "NULL".to_owned(),
                };
                let elements: Vec<String> = values.iter().map(element).collect();
                Some(format!("{{{}}}", elements.join(",")))
            }
            FoldValue::Entries(entries) => {
                let entry = |(key, value): &(Datum, Datum)| format!("{}: {value}", Json::String(key.to_string()));
                let entries: Vec<String> = entries.iter().map(entry).collect();
                Some(format!("{{{}}}", entries.join(", ")))
            }
        }
    }

    /// The value as canonical JSON text. Numbers, booleans and JSON stay as they are; times, days and uuids become
    /// strings; a CRDT value becomes its JSON.
    pub fn json_text(&self) -> String {
        let null = || "null".to_owned();
        match self {
            FoldValue::Datum(datum) => datum.as_ref().map_or_else(null, Datum::json_text),
            FoldValue::Array(values) => {
                let elements: Vec<String> =
                    values.iter().map(|value| value.as_ref().map_or_else(null, Datum::json_text)).collect();
                format!("[{}]", elements.join(", "))
            }
            FoldValue::Entries(_) | FoldValue::Crdt(_) => self.sql_text().unwrap_or_else(null),
        }
    }

    pub(super) fn array(values: impl IntoIterator<Item = Option<Datum>>) -> FoldValue {
        let mut values: Vec<Option<Datum>> = values.into_iter().collect();
        values.sort_by(|a, b| (a.is_none(), a).cmp(&(b.is_none(), b)));
        values.dedup();
        FoldValue::Array(values)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_keep_their_json_type() {
        let text = |text: &str| Datum::Text(text.into());
        let told = |value: FoldValue| value.json_text();
        assert_eq!(told(FoldValue::Datum(None)), "null");
        assert_eq!(told(FoldValue::Datum(Some(text("say \"x\"")))), r#""say \"x\"""#);
        assert_eq!(told(FoldValue::Datum(Some(Datum::Numeric("1.50".parse().unwrap())))), "1.5");
        assert_eq!(told(FoldValue::Datum(Some(Datum::Jsonb(r#"{"a": 1}"#.into())))), r#"{"a": 1}"#);
        assert_eq!(
            told(FoldValue::Array(vec![Some(text("a")), Some(Datum::Boolean(true)), None])),
            r#"["a", true, null]"#
        );
        assert_eq!(told(FoldValue::Entries(vec![(text("k"), Datum::Jsonb("[1]".into()))])), r#"{"k": [1]}"#);
        assert_eq!(told(FoldValue::Crdt(None)), "null");
    }
}
