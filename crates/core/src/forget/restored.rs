//! Undoes an order, by appending its content again. Acknowledgements speak only of the originals, so the log has to
//! tell whether that has happened.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::content::{object, without};
use super::limited::is_limited;
use super::request::named_by;
use super::{
    Decision, ForgetError, HASH, LogMut, Record, Request, decide, has_seen, is_shortened, originals_of, requests,
};
use crate::fold::{REVERTED, revert_id, reverts_of};
use crate::log::{Log, NewEvent};
use crate::tracked::{CARRIED, Cut, LATE, MOVED, PAIRED, other_half};
use crate::{Epoch, Event, Json, SiteId, StreamId};

/// Returns the id under which [`restore`] appends the content of an event again.
pub fn restored_id(id: &Uuid) -> Uuid {
    Uuid::new_v5(id, b"restored")
}

/// Like [`restored_id`] for a half of a move, so that the copies of both halves lead to each other too.
fn restored_half(id: &Uuid) -> Uuid {
    if id.as_u128().is_multiple_of(2) { restored_id(id) } else { other_half(&restored_id(&other_half(id))) }
}

/// Returns the ids that a restored copy of an event can have.
pub fn ids_of_copy(id: &Uuid) -> [Uuid; 2] {
    [restored_id(id), restored_half(id)]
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
    let mut of_suspects = BTreeSet::new();
    for other in requests(log.records()?) {
        let (suspect, sound): (Vec<_>, Vec<_>) = other.records.iter().partition(|one| other.suspect(one).is_some());
        of_suspects.extend(suspect.iter().map(|one| one.id));
        // Two sites may both have followed a row to its new key.
        let is_same = |one: &Record| {
            let Record { request, with, key, .. } = &request.first;
            one.request == *request || with.is_some() && key.is_some() && (&one.with, &one.key) == (with, key)
        };
        let sound = sound.into_iter().filter(|one| !is_same(one) && !one.is_hindered());
        in_force.extend(sound.filter(|one| !one.is_destroyed).map(|one| (one.id, one.request)));
    }
    let names = log.names(stream, &originals.iter().map(|event| event.id).collect())?;
    let forgotten_by: BTreeMap<Uuid, Uuid> =
        names.iter().filter_map(|(id, order)| Some((*id, *in_force.get(order)?))).collect();
    let with_id = |id: &Uuid| log.events_of_ids(stream, &BTreeSet::from([*id]));
    let is_held = |id: &Uuid| with_id(id).map(|events| !events.is_empty());
    // The other half of a move is not in an order for one scope.
    let parted: &[&str] = if is_limited(log, &request.first)? { &[MOVED, PAIRED] } else { &[] };
    let (mut anew, mut reverts, mut done, mut obstacle) = (Vec::new(), Vec::new(), BTreeSet::new(), None);
    let mut undone = Vec::new();
    for original in originals.iter().filter(|it| it.kind != REVERTED && it.kind != CARRIED && done.insert(it.id)) {
        let Event { id, kind, key, data, .. } = original.clone();
        let meta = [HASH, LATE].iter().chain(parted).fold(object(&original.meta), |meta, name| without(&meta, name));
        let mut new_id = if meta.get(PAIRED).is_some() { restored_half(&id) } else { restored_id(&id) };
        let suspect = request.suspect(&request.first).filter(|site| *site != original.dot.site);
        let mut places = vec![id];
        while let Some(suspect) = suspect
            && is_spoilt(log, original, &new_id, suspect, &of_suspects)?
        {
            places.push(new_id);
            new_id = restored_id(&new_id);
        }
        let mut standing = Vec::new();
        let mut last_revert = None;
        for place in &places {
            let held = reverts_of(place, is_held)?;
            last_revert = held.last().copied().filter(|_| held.len() % 2 == 1);
            standing.extend(last_revert.is_none().then(|| revert_of(held.last().unwrap_or(place), None)));
        }
        // The suspect's revert stays, but is no reason to lose the content.
        let reverters = last_revert.iter().map(with_id).collect::<Result<Vec<_>, _>>()?.concat();
        if reverters.iter().any(|revert| Some(revert.dot.site) != suspect) || is_held(&new_id)? {
            anew.extend(has_outdated_copy(log, stream, &id)?.then(|| revert_of(&new_id, key)));
        } else if let Some(other) = forgotten_by.get(&id) {
            obstacle = Some(*other);
        } else {
            undone.extend(last_revert.map(|_| revert_of(&new_id, key.clone())));
            anew.push(NewEvent { id: new_id, kind, key, data, meta: Json::Object(meta).to_string() });
            reverts.append(&mut standing);
        }
    }
    if !anew.is_empty() {
        let all = [reverts, anew.clone(), undone].concat();
        let ids = all.iter().map(|event| event.id).collect();
        log.append(stream, all)?;
        // Another site may have appended the same ids, and only the order that names them may have come here.
        log.hide(stream, &ids)?;
    } else if let Some(other) = obstacle {
        return Err(ForgetError::InForce(other).into());
    }
    decide(log, request, Decision::Approve)?;
    Ok(anew)
}

/// Returns true if only the suspect has written the copy of an event, and has altered it, or forgotten it by one of
/// these untrusted orders.
fn is_spoilt<L: Log>(
    log: &L,
    original: &Event,
    copy: &Uuid,
    suspect: SiteId,
    untrusted: &BTreeSet<Uuid>,
) -> Result<bool, L::Error> {
    let stream = original.dot.stream;
    let ids = BTreeSet::from([*copy]);
    let copies = log.events_of_ids(stream, &ids)?;
    let differs = |it: &Event| {
        is_shortened(it) || (&it.kind, &it.key, &it.data) != (&original.kind, &original.key, &original.data)
    };
    Ok(!copies.is_empty()
        && copies.iter().all(|it| it.dot.site == suspect && differs(it))
        && log.names(stream, &ids)?.iter().all(|(_, order)| untrusted.contains(order)))
}

/// Returns a warning if a request has concurrent events of one key. Their copies are successive, as one site writes
/// them.
pub fn lost_concurrency<L: Log>(log: &L, request: &Request) -> Result<Option<String>, L::Error> {
    let mut originals = Vec::from_iter(originals_of(log, &named_by(log, &request.records)?)?.into_values());
    originals.retain(|event| event.kind != REVERTED && event.kind != CARRIED);
    originals.sort_by(Event::cmp_total);
    let mut ids = BTreeSet::new();
    let mut last_of = BTreeMap::new();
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
    for request in requests {
        let copied_ms = || Ok(first_copy(log, request)?.map(|copy| copy.hlc.millis()));
        if let found @ Some(_) = request.first.restored_ms.map_or_else(copied_ms, |at_ms| Ok(Some(at_ms)))? {
            return Ok(found);
        }
    }
    Ok(None)
}

fn first_copy<L: Log>(log: &L, Request { first, records, .. }: &Request) -> Result<Option<Event>, L::Error> {
    let parts = records.iter().map(|record| record.ids(log)).collect::<Result<Vec<_>, _>>()?;
    let named: BTreeSet<_> = parts.iter().flatten().collect();
    for ids in &parts {
        // A request that follows a restored one names the originals and their copies.
        let ids = ids.iter().flat_map(ids_of_copy).filter(|id| !named.contains(id)).collect();
        let copies = log.events_of_ids(first.dot.stream, &ids)?.into_iter();
        let counting = copies.filter(|copy| copy.hlc > first.hlc || !is_shortened(copy));
        if let found @ Some(_) = counting.min_by_key(|copy| copy.hlc) {
            return Ok(found);
        }
    }
    Ok(None)
}

/// Returns a site that has undone all that it held of a call's requests, while those that it lacked are still to
/// destroy content here. A site that has left one of its own in force has meant to restore only a part.
pub fn partly_undone_by<L: Log>(log: &L, call: &[&Request]) -> Result<Option<SiteId>, L::Error> {
    let is_open = |request: &Request| request.has_content() && request.first.decision.is_none();
    if !call.iter().any(|request| is_open(request)) {
        return Ok(None);
    }
    let mut copies = BTreeMap::new();
    let mut in_force = Vec::new();
    for request in call.iter().filter(|request| request.first.restored_ms.is_none()) {
        match first_copy(log, request)? {
            Some(copy) => _ = copies.insert(copy.epoch_id(), copy),
            None => in_force.extend(request.records.iter().any(|record| !record.is_empty).then_some(*request)),
        }
    }
    for (epoch, copy) in copies.iter().filter(|_| in_force.iter().any(|request| is_open(request))) {
        let context = log.epoch_clock(epoch)?.unwrap_or_default();
        if !in_force.iter().any(|Request { first, .. }| has_seen(copy, &context, &first.dot, first.hlc)) {
            return Ok(Some(epoch.site));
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
