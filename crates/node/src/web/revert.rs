//! Plans to revert an event or its whole transaction, or to bring an event back.

use std::collections::BTreeSet;

use gundb_core::fold::revert_id;
use gundb_core::tracked::{DELETED, INSERTED};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::ReadEvent;
use crate::site::inspect::{Inspect, Transaction};
use crate::web::pages::event::is_plain;
use crate::web::pages::overlap::place;
use crate::web::plan::{Described, Plan, described, event};
use crate::web::statement::Statement;
use crate::web::text::{count, plain};

/// Maximum changes that a note names.
const NAMED_MAX: usize = 12;

pub fn one(site: &dyn Inspect, stream: String, id: Uuid) -> Result<Plan> {
    let others = match site.transaction(&stream, &event(site, &stream, id, 0)?.dot) {
        Err(error) if error.concerns_a_part() => Vec::new(),
        transaction => Vec::from_iter(standing(site, transaction?)?.into_iter().filter(|(_, event)| event.id != id)),
    };
    let effect = "Views and tables at all sites will be as if it had not happened. You can bring it back.";
    let mut plan = plan(site, stream, [id, id], "Revert", effect)?;
    if !others.is_empty() {
        plan.notes.push(format!("The rest of its transaction stays: {}.", named(site, &others)?));
    }
    Ok(plan)
}

pub fn bring_back(site: &dyn Inspect, stream: String, id: Uuid) -> Result<Plan> {
    plan(site, stream, [id, revert_id(&id)], "Bring back", "The event will count again at all sites.")
}

pub fn transaction(site: &dyn Inspect, stream: &str, id: Uuid) -> Result<Plan> {
    let transaction = site.transaction(stream, &event(site, stream, id, 0)?.dot)?;
    if !transaction.is_whole {
        let error = Error::new(Kind::Invalid, "the transaction is too large, or this site lacks a part of it");
        return Err(error.hint("Correct it in the application, or at a site that has all of it."));
    }
    let events = standing(site, transaction)?;
    if events.is_empty() {
        return Err(Error::new(Kind::Conflict, "the transaction is reverted already").hint("Nothing was written."));
    }
    let ids = |stream: &str| events.iter().filter(|(of, _)| of == stream).map(|(_, event)| event.id).collect();
    let parts = streams_in_order(site, &events)?.into_iter().map(|stream| (stream.to_owned(), ids(stream))).collect();
    let notes = vec![
        format!("It was written {}: {}.", described(site, stream, id)?.origin, named(site, &events)?),
        "Views and tables at all sites will be as if it had not happened. You can bring each event back.".to_owned(),
        "Whatever it has caused outside the database stays, such as a payment or a letter.".to_owned(),
    ];
    let title = format!("Revert a transaction of {}", count(events.len() as u64, "change"));
    Ok(Plan { title, notes, data: None, statement: Statement::RevertAll(parts), basis: Vec::new() })
}

/// Returns the streams of some events in an order that foreign keys allow: a parent that was deleted comes back first,
/// and one that was inserted goes last.
fn streams_in_order<'a>(site: &dyn Inspect, events: &'a [(String, ReadEvent)]) -> Result<Vec<&'a str>> {
    let (tables, mut precedes) = (site.tables()?, BTreeSet::new());
    let of_table = |name: &str| {
        let table = tables.iter().find(|table| table.name == name);
        let is_its = |(stream, event): &&(String, ReadEvent)| table?.row_key(stream, event.key.as_deref()?).map(drop);
        BTreeSet::from_iter(
            events
                .iter()
                .filter(|one| is_its(one).is_some())
                .map(|(stream, event)| (stream.as_str(), event.kind.as_str())),
        )
    };
    for [child, parent] in site.foreign_keys()? {
        for (of_parent, kind) in of_table(&parent) {
            for (of_child, _) in of_table(&child).into_iter().filter(|(stream, _)| *stream != of_parent) {
                precedes.extend(
                    (kind == INSERTED)
                        .then_some((of_child, of_parent))
                        .or((kind == DELETED).then_some((of_parent, of_child))),
                );
            }
        }
    }
    let (mut left, mut ordered) = (BTreeSet::from_iter(events.iter().map(|(stream, _)| stream.as_str())), Vec::new());
    while let Some(&first) = left.first() {
        let is_free = |stream: &&str| left.iter().all(|other| !precedes.contains(&(*other, *stream)));
        let next = left.iter().copied().find(is_free).unwrap_or(first);
        left.remove(next);
        ordered.push(next);
    }
    Ok(ordered)
}

/// Plans to revert the second of two events, and describes the first.
fn plan(site: &dyn Inspect, stream: String, [shown, id]: [Uuid; 2], verb: &str, effect: &str) -> Result<Plan> {
    let Described { name, origin, data } = described(site, &stream, shown)?;
    let notes = vec![effect.to_owned(), format!("It was written to {} {origin}.", plain(&stream))];
    let statement = Statement::Revert { stream, id };
    Ok(Plan { title: format!("{verb} {name}"), notes, data, statement, basis: Vec::new() })
}

/// Returns the events of a transaction that are not reverted.
fn standing(site: &dyn Inspect, Transaction { mut events, .. }: Transaction) -> Result<Vec<(String, ReadEvent)>> {
    for stream in BTreeSet::from_iter(events.iter().map(|(stream, _)| stream.clone())) {
        let ids = Vec::from_iter(events.iter().filter(|(of, _)| *of == stream).map(|(_, event)| event.id));
        let reverted = site.reverted(&stream, &ids)?;
        events.retain(|(of, event)| is_plain(event) && !(*of == stream && reverted.contains(&event.id)));
    }
    Ok(events)
}

fn named(site: &dyn Inspect, events: &[(String, ReadEvent)]) -> Result<String> {
    let tables = site.tables()?;
    let name = |(stream, event): &(String, ReadEvent)| {
        format!("{} {}", plain(&event.kind), plain(&place(&tables, stream, event)))
    };
    let more = events.len().checked_sub(NAMED_MAX).filter(|more| *more > 0).map(|more| format!("and {more} more"));
    Ok(Vec::from_iter(events.iter().take(NAMED_MAX).map(name).chain(more)).join(", "))
}
