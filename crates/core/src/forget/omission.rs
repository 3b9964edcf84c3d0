//! The rows of tracked tables that a restore leaves out, since their events would do harm, and those that it replaces.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::lives::{Life, Lives};
use super::{Decision, ForgetError, LogMut, Request, decide, ids_of_copy, is_limited, restored_ms};
use crate::Event;
use crate::fold::is_reverted;
use crate::log::Log;
use crate::tracked::{Carried, DELETED, INSERTED, UPDATED};

/// The reason why a request is not restored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Omission {
    /// The request takes the past from before the table had scopes. The call's order in a scope brings the row back.
    BeforeScopes,
    /// The request takes an earlier row of this key, which another row has now.
    TakenKey(String),
    /// This site has only late changes of the row. The past that another site restores afterwards would replace them.
    PastDestroyed,
}

impl Omission {
    /// Returns the reason to leave out a request in the history of a table. `has_order_in_scope` is true if the stream
    /// is the table's own, and the same call has an order in one of the table's scopes.
    pub fn of<L: Log>(log: &L, request: &Request, has_order_in_scope: bool) -> Result<Option<Omission>, L::Error> {
        if has_order_in_scope {
            return Ok(Some(Omission::BeforeScopes));
        }
        if let Some(key) = taken_key(log, request)? {
            return Ok(Some(Omission::TakenKey(key)));
        }
        let late = if request.first.is_destroyed { forgotten_changes(log, request)? } else { Vec::new() };
        let lacks_insert = !late.is_empty() && late.iter().all(|event| event.kind != INSERTED);
        Ok((lacks_insert && restored_ms(log, [request])?.is_none()).then_some(Omission::PastDestroyed))
    }

    /// Lets the request go on, unless another site may still restore it.
    pub fn settle<L: LogMut<Error: From<ForgetError>>>(&self, log: &mut L, request: &Request) -> Result<(), L::Error> {
        if *self == Omission::PastDestroyed { Ok(()) } else { decide(log, request, Decision::Approve) }
    }

    /// Returns the words for a person, with a hint if they are a warning.
    pub fn words(&self, stream: &str) -> (String, Option<&'static str>) {
        match self {
            Omission::BeforeScopes => (format!("the past from before \"{stream}\" had scopes is not restored"), None),
            Omission::TakenKey(key) => (
                format!("an earlier row with key \"{key}\" of \"{stream}\" is not restored"),
                Some("Its events would replace the row that has the key now."),
            ),
            Omission::PastDestroyed => (
                format!("a row of \"{stream}\" is not restored, since this site has destroyed its past"),
                Some("Restore the order at a site whose waiting time is not over."),
            ),
        }
    }
}

/// Returns the key of an earlier row that a request has forgotten by ids or in one scope, if a row has that key now.
fn taken_key<L: Log>(log: &L, request: &Request) -> Result<Option<String>, L::Error> {
    let is_whole = request.first.key.is_some() && !is_limited(log, &request.first)?;
    if is_whole || request.first.recalled_by.is_some() {
        return Ok(None);
    }
    let mut lives = Lives::new(log, request.first.dot.stream);
    let events = originals(log, request, &named_ids(log, request)?)?;
    for key in BTreeSet::from_iter(events.into_iter().filter_map(|event| event.key)) {
        if lives.of_key(&key)?.iter().any(|life| life.is_alive) {
            return Ok(Some(key));
        }
    }
    Ok(None)
}

/// Returns a warning if the restore of a request is about to put an insert over another row that has its key.
pub fn replaced_row<L: Log>(log: &L, request: &Request) -> Result<Option<String>, L::Error> {
    let stream = request.first.dot.stream;
    let named = named_ids(log, request)?;
    let is_other = |life: &Life| life.is_alive && life.events().all(|event| !named.contains(&event.id));
    for insert in forgotten_changes(log, request)?.into_iter().filter(|event| event.kind == INSERTED) {
        if let Some(key) = &insert.key
            && log.events_of_ids(stream, &ids_of_copy(&insert.id).into())?.is_empty()
            && Lives::new(log, stream).of_key(key)?.iter().any(is_other)
        {
            return Ok(Some(format!(
                "another row had key \"{key}\", and the restored one has replaced it; its values are in the history"
            )));
        }
    }
    Ok(None)
}

fn named_ids<L: Log>(log: &L, request: &Request) -> Result<BTreeSet<Uuid>, L::Error> {
    let ids = request.records.iter().map(|record| record.ids(log)).collect::<Result<Vec<_>, _>>()?;
    Ok(ids.into_iter().flatten().collect())
}

fn originals<L: Log>(log: &L, request: &Request, named: &BTreeSet<Uuid>) -> Result<Vec<Event>, L::Error> {
    log.originals(&Vec::from_iter(log.events_of_ids(request.first.dot.stream, named)?.iter().map(|event| event.dot)))
}

/// Returns the originals of the changes that a request names and that are not reverted, in total order.
pub fn forgotten_changes<L: Log>(log: &L, request: &Request) -> Result<Vec<Event>, L::Error> {
    let ids = named_ids(log, request)?;
    let mut events = Vec::from_iter(originals(log, request, &ids)?.into_iter().map(Carried::as_insert));
    let stands = |event: &Event| is_reverted(&event.id, |id| Ok::<_, ()>(ids.contains(id))) == Ok(false);
    events.retain(|event| [INSERTED, UPDATED, DELETED].contains(&event.kind.as_str()) && stands(event));
    events.sort_by(Event::cmp_total);
    Ok(events)
}
