//! Undoes an order, by appending its content again. Acknowledgements speak only of the originals, so the log has to
//! tell whether that has happened.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::content::{object, without};
use super::request::named_by;
use super::{Decision, ForgetError, HASH, LogMut, Request, decide, has_seen, is_shortened, originals_of, requests};
use crate::fold::{REVERTED, revert_id, reverts_of};
use crate::log::{Log, NewEvent};
use crate::tracked::{CARRIED, Cut, LATE, PAIRED, other_half};
use crate::{Epoch, Event, Json, StreamId};

/// Returns the id under which [`restore`] appends the content of an event again.
pub fn restored_id(id: &Uuid) -> Uuid {
    Uuid::new_v5(id, b"restored")
}

/// Like [`restored_id`] for a half of a move, so that the copies of both halves lead to each other too.
fn restored_half(id: &Uuid) -> Uuid {
    if id.as_u128() % 2 == 0 { restored_id(id) } else { other_half(&restored_id(&other_half(id))) }
}

/// Appends the originals of a request's events as new events, and reverts the shortened ones, so that kept values count
/// once. The new ids follow from the old, so several sites may do this. Returns the new events.
///
/// Events are left alone if they are reverted, or if another request that is in force here names them. If such a
/// request leaves nothing to restore, that is an error. A repeated call reverts the copy of an event whose revert has
/// come late.
pub fn restore<L: LogMut<Error: From<ForgetError>>>(log: &mut L, request: &Request) -> Result<Vec<NewEvent>, L::Error> {
    restore_under(log, request, None)
}

/// Like [`restore`], for the events that count under a cut.
pub fn restore_under<L: LogMut<Error: From<ForgetError>>>(
    log: &mut L,
    request: &Request,
    cut: Option<&Cut>,
) -> Result<Vec<NewEvent>, L::Error> {
    let stream = request.first.dot.stream;
    let mut originals: Vec<Event> = originals_of(log, &named_by(log, &request.records)?)?.into_values().collect();
    if originals.is_empty() {
        return Err(ForgetError::Gone(request.first.request).into());
    }
    originals.sort_by(Event::cmp_total);
    if let Some(cut) = cut {
        originals = cut.counting(originals);
    }
    let mut in_force = BTreeMap::new();
    for other in requests(log.records()?).iter().filter(|other| other.first.request != request.first.request) {
        let records = other.records.iter().filter(|one| other.suspect(one).is_none() && one.hindrance().is_none());
        in_force.extend(records.filter(|one| !one.is_destroyed).map(|one| (one.id, one.request)));
    }
    let names = log.names(stream, &originals.iter().map(|event| event.id).collect())?;
    let forgotten_by: BTreeMap<Uuid, Uuid> =
        names.iter().filter_map(|(id, order)| Some((*id, *in_force.get(order)?))).collect();
    let is_held = |id: &Uuid| log.events_of_ids(stream, &BTreeSet::from([*id])).map(|events| !events.is_empty());
    let (mut anew, mut reverts, mut done, mut obstacle) = (Vec::new(), Vec::new(), BTreeSet::new(), None);
    for Event { id, kind, key, data, meta, .. } in originals {
        let new_id = if object(&meta).get(PAIRED).is_some() { restored_half(&id) } else { restored_id(&id) };
        let held = reverts_of(&id, is_held)?;
        if kind == REVERTED || kind == CARRIED || !done.insert(id) {
            continue;
        }
        if held.len() % 2 == 1 || is_held(&new_id)? {
            anew.extend(has_outdated_copy(log, stream, &id)?.then(|| revert_of(&new_id, key)));
            continue;
        }
        if let Some(other) = forgotten_by.get(&id) {
            obstacle = Some(*other);
            continue;
        }
        let meta = Json::Object(without(&without(&object(&meta), HASH), LATE)).to_string();
        anew.push(NewEvent { id: new_id, kind, key, data, meta });
        reverts.push(revert_of(held.last().unwrap_or(&id), None));
    }
    if !anew.is_empty() {
        let ids = reverts.iter().chain(&anew).map(|event| event.id).collect();
        log.append(stream, reverts.into_iter().chain(anew.iter().cloned()).collect())?;
        // Another site may have appended the same ids, and only the order that names them may have come here.
        log.hide(stream, &ids)?;
    } else if let Some(other) = obstacle {
        return Err(ForgetError::InForce(other).into());
    }
    decide(log, request, Decision::Approve)?;
    Ok(anew)
}

/// Returns a warning if a request has concurrent events of one key. Their copies are successive, as one site writes
/// them.
pub fn lost_concurrency<L: Log>(log: &L, request: &Request) -> Result<Option<String>, L::Error> {
    let mut originals = Vec::from_iter(originals_of(log, &named_by(log, &request.records)?)?.into_values());
    originals.retain(|event| event.kind != REVERTED && event.kind != CARRIED);
    originals.sort_by(Event::cmp_total);
    let (mut ids, mut last_of) = (BTreeSet::new(), BTreeMap::new());
    for event in originals.iter().filter(|event| ids.insert(event.id)) {
        let Some(earlier) = last_of.insert(&event.key, event) else { continue };
        let epoch = Epoch { site: event.dot.site, run: event.dot.lane.run(), number: event.epoch };
        if !has_seen(event, &log.epoch_clock(&epoch)?.unwrap_or_default(), &earlier.dot, earlier.hlc) {
            return Ok(Some(format!(
                "events {} and {} were concurrent, but their copies follow each other; the later one now replaces \
                 the other in sets, flags, multi-values and deletes, so check their rows",
                earlier.id, event.id
            )));
        }
    }
    Ok(None)
}

fn revert_of(id: &Uuid, key: Option<String>) -> NewEvent {
    let meta = format!(r#"{{"reverts": ["{id}"]}}"#);
    NewEvent { id: revert_id(id), kind: REVERTED.to_owned(), key, data: "{}".to_owned(), meta }
}

/// Returns the time of a restore of any of these requests, at any site. Looks up the copy of each forgotten event.
pub fn restored_ms<'a, L: Log>(
    log: &L,
    requests: impl IntoIterator<Item = &'a Request>,
) -> Result<Option<u64>, L::Error> {
    for Request { first, records, .. } in requests {
        if first.restored_ms.is_some() {
            return Ok(first.restored_ms);
        }
        let parts = records.iter().map(|record| record.ids(log)).collect::<Result<Vec<_>, _>>()?;
        let named: BTreeSet<_> = parts.iter().flatten().collect();
        for ids in &parts {
            // A request that follows a restored one names the originals and their copies.
            let ids = ids
                .iter()
                .flat_map(|id| [restored_id(id), restored_half(id)])
                .filter(|id| !named.contains(id))
                .collect();
            let copies = log.events_of_ids(first.dot.stream, &ids)?;
            let counting = copies.iter().filter(|copy| copy.hlc > first.hlc || !is_shortened(copy));
            if let Some(hlc) = counting.map(|copy| copy.hlc).min() {
                return Ok(Some(hlc.millis()));
            }
        }
    }
    Ok(None)
}

/// Returns true if the copy of an event stands, although somebody has reverted the event without knowing of the copy.
/// That revert has the id of the one that a restore writes, but its site has written no copy.
pub fn has_outdated_copy<L: Log>(log: &L, stream: StreamId, id: &Uuid) -> Result<bool, L::Error> {
    let with_id = |id: &Uuid| log.events_of_ids(stream, &BTreeSet::from([*id]));
    let copies = with_id(&restored_id(id))?;
    if copies.is_empty() || !with_id(&revert_id(&restored_id(id)))?.is_empty() {
        return Ok(false);
    }
    let reverts = reverts_of(id, |id| with_id(id).map(|events| !events.is_empty()))?;
    let Some(last) = reverts.last().filter(|_| reverts.len() % 2 == 1) else { return Ok(false) };
    Ok(with_id(last)?.iter().any(|revert| copies.iter().all(|copy| copy.dot.site != revert.dot.site)))
}
