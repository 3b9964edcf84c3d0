//! The row that the events of a key give: slow, obvious, and without the code of `gundb_core::tracked`.

use std::collections::BTreeSet;

use gundb_core::fold::{REVERTED, revert_id};
use gundb_core::tracked::{ADD, CLASH, DELETED, INSERTED, UPDATED, YIELDED};
use serde_json::{Value, json};
use uuid::Uuid;

use super::network::{Event, TAGS, Values};

pub fn row(all: &[Event]) -> Option<Values> {
    // The first event with an id counts. Whoever has seen a repetition has seen that event.
    let is_first = |event: &&Event| !all.iter().any(|other| other.id == event.id && other.mark < event.mark);
    let saw = |later: &Event, earlier: &Event| {
        all.iter().any(|copy| copy.id == earlier.id && later.context.contains(&copy.mark))
    };
    let mut events: Vec<_> = all.iter().filter(is_first).collect();
    events.sort_by_key(|event| event.mark);
    let standing: Vec<_> = events.iter().copied().filter(|event| !is_reverted(event.id, &events)).collect();
    let of_kind = |kind: &'static str| standing.iter().copied().filter(move |event| event.kind == kind);

    let lives: Vec<_> =
        of_kind(INSERTED).filter(|insert| !of_kind(DELETED).any(|delete| saw(delete, insert))).collect();
    if lives.is_empty() {
        return None;
    }
    let updates = of_kind(UPDATED).filter(|update| lives.iter().any(|insert| saw(update, insert)));
    let mut writes: Vec<_> = updates.chain(lives.iter().copied()).collect();
    writes.sort_by_key(|write| write.mark);
    let yields: Vec<_> = of_kind(YIELDED).collect();

    let objects = writes.iter().flat_map(|write| [&write.data, &write.data[ADD]]).filter_map(Value::as_object);
    let columns: BTreeSet<_> = objects.flat_map(Values::keys).filter(|name| *name != ADD).collect();
    let value = |column: &str| {
        let set: Vec<_> = writes.iter().filter_map(|write| Some((*write, written(write, column, &yields)?))).collect();
        let unseen = writes.iter().filter(|write| !set.iter().any(|(setter, _)| saw(setter, write)));
        let amounts: Vec<_> = unseen.filter_map(|write| write.data[ADD][column].as_i64()).collect();
        let last = set.last().map(|(_, value)| *value);
        if !amounts.is_empty() {
            Some(json!(last.and_then(Value::as_i64).unwrap_or(0) + amounts.iter().sum::<i64>()))
        } else if column == TAGS && set.iter().any(|(_, value)| value.is_string()) {
            Some(tags(set.iter().filter_map(|(_, value)| value.as_str()).flat_map(elements).collect()))
        } else {
            last.cloned()
        }
    };
    Some(columns.into_iter().filter_map(|column| Some((column.clone(), value(column)?))).collect())
}

fn is_reverted(id: Uuid, events: &[&Event]) -> bool {
    let revert = revert_id(&id);
    events.iter().any(|event| event.kind == REVERTED && event.id == revert) && !is_reverted(revert, events)
}

/// Returns the value that an event gives to a column: none if it is undone, else that of its first replacement.
fn written<'a>(event: &'a Event, column: &str, yields: &[&'a Event]) -> Option<&'a Value> {
    let value = event.data.get(column)?;
    let own = || yields.iter().filter(|other| other.meta[CLASH]["of"] == json!(event.id.to_string()));
    if own().any(|other| other.meta[CLASH]["undone"].as_array().unwrap().contains(&json!(column))) {
        return None;
    }
    own().find(|other| other.data.get(column).is_some()).map_or(Some(value), |other| written(other, column, yields))
}

/// Returns the text of a grow-only set.
pub fn tags(elements: BTreeSet<String>) -> Value {
    json!(format!("{{\"gset\": {:?}}}", Vec::from_iter(elements)))
}

fn elements(text: &str) -> Vec<String> {
    serde_json::from_value(serde_json::from_str::<Value>(text).unwrap()["gset"].take()).unwrap()
}
