//! Follows a row through its moves, as far as this site holds its places.

use crate::catalog;
use crate::error::Result;
use crate::log::{heads, run};
use crate::pg::scan::{EventScan, Visibility};
use crate::pg::spi;
use crate::state::stream;
use crate::tracking::past::histories::{Histories, change, with_histories};
use crate::tracking::scopes::streams::is_hub;
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::{Part, Tracked};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::stream_name::group_of;
use gundb_core::tracked::{Action, Change, Departure, RowConflict, other_half};
use gundb_core::{Clock, Dot, SiteId, StreamId};
use std::cell::RefCell;
use std::collections::BTreeSet;
use uuid::Uuid;

/// Maximum moves that are followed. Wrong clocks or forged events could make a circle.
const MOVES_MAX: usize = 1_000;

thread_local! {
    /// The scope in which the last half was found. Rows mostly move together.
    static LAST_FOUND: RefCell<Part> = const { RefCell::new(Part::Whole) };
}

/// A key in a part of a table.
#[derive(Clone)]
pub struct Place {
    pub part: Tracked,
    pub key: String,
}

impl PartialEq for Place {
    fn eq(&self, other: &Place) -> bool {
        (&self.part.part, &self.key) == (&other.part.part, &other.key)
    }
}

/// Returns the part that has the other half of a paired event, with that half and its key, unless it is forgotten.
pub fn find_half(part: &Tracked, id: &Uuid, site: &SiteId) -> Result<Option<(Tracked, Option<String>, Change)>> {
    let find = |histories: &Histories| {
        let mut found = None;
        histories.walk(EventScan::Id { index: histories.stream.by_id, id: other_half(id) }, |event| {
            found = found.take().or((event.mark.site == *site).then(|| (event.key.map(str::to_owned), change(event))));
            Ok(())
        })?;
        Ok(found)
    };
    search(part, find).map(|found| found.map(|(part, (key, half))| (part, key, half)))
}

/// Returns the first part of a table for which `find` has a result.
fn search<T>(part: &Tracked, find: impl Fn(&Histories) -> Result<Option<T>>) -> Result<Option<(Tracked, T)>> {
    let last = LAST_FOUND.with_borrow(|last| if let Part::Scope(name) = last { part.part_in(name) } else { None });
    if let Some(last) = last.filter(|_| part.scoping().is_some())
        && stream::table_by_name(last.stream_name())?.is_some()
        && let Some(found) = with_histories(&last, Visibility::Latest, &find)?
    {
        return Ok(Some((last, found)));
    }
    let parts = if part.scoping().is_some() { part.with_part(Part::Whole).parts()? } else { vec![part.clone()] };
    for other in parts {
        if let Some(found) = with_histories(&other, Visibility::Latest, &find)? {
            LAST_FOUND.set(other.part.clone());
            return Ok(Some((other, found)));
        }
    }
    Ok(None)
}

/// Returns the insert that belongs to the delete of a move, and its place.
pub fn insert_of(part: &Tracked, key: &str, delete: &Change) -> Result<Option<(Place, Change)>> {
    if delete.is_paired {
        let found = find_half(part, &delete.id, &delete.mark.site)?;
        return Ok(found.and_then(|(part, key, insert)| Some((Place { part, key: key? }, insert))));
    }
    // Versions before 0.6.0 pair nothing, but append the insert soon after the delete.
    let (key, is_within) = match &delete.departure {
        Some(Departure::Key(key)) => (&**key, true),
        _ => (key, false),
    };
    let find = |histories: &Histories| {
        let is_its = |one: &Change| {
            let distance_ms = one.mark.hlc.millis().abs_diff(delete.mark.hlc.millis());
            matches!(one.action, Action::Insert(_)) && one.mark.site == delete.mark.site && distance_ms < 3_600_000
        };
        let is_wanted = (histories.tracked.part == part.part) == is_within;
        Ok(if is_wanted { histories.changes(key)?.into_iter().rfind(is_its) } else { None })
    };
    Ok(search(part, find)?.map(|(part, insert)| (Place { part, key: key.to_owned() }, insert)))
}

/// Returns true if `fits` holds of the changes that a row had at a place from which moves have brought it.
pub fn had_before(part: &Tracked, changes: &[Change], fits: impl Fn(&[Change], StreamId) -> bool) -> Result<bool> {
    let is_arrival = |one: &Change| one.is_paired && matches!(one.action, Action::Insert(_));
    let mut arrivals = Vec::from_iter(changes.iter().filter(|one| is_arrival(one)).cloned());
    let mut met = BTreeSet::from_iter(arrivals.iter().map(|one| one.id));
    while let Some(insert) = arrivals.pop() {
        let Some((from, Some(key), _)) = find_half(part, &insert.id, &insert.mark.site)? else { continue };
        let mut earlier = with_histories(&from, Visibility::Latest, |histories| histories.changes(&key))?;
        earlier.retain(|one| one.mark.hlc < insert.mark.hlc);
        if fits(&earlier, StreamId::of_name(from.stream_name())) {
            return Ok(true);
        }
        arrivals.extend(earlier.into_iter().filter(|one| is_arrival(one) && met.insert(one.id)));
    }
    Ok(false)
}

/// Returns the place at which the row of a move lives now.
pub fn row_after(part: &Tracked, key: &str, delete: &Change) -> Result<Option<Place>> {
    let mut next = insert_of(part, key, delete)?;
    for _ in 0..MOVES_MAX {
        let Some((place, insert)) = next else { break };
        let (is_alive, end) = with_histories(&place.part, Visibility::Latest, |histories| {
            let history = histories.of(&place.key)?;
            let ends = |one: &&Change| one.action == Action::Delete && one.has_seen(&insert, &histories.contexts);
            Ok((history.row().is_some(), history.standing().into_iter().find(ends).cloned()))
        })?;
        next = match end {
            None => return Ok(is_alive.then_some(place)),
            Some(delete) if delete.departure.is_some() => insert_of(&place.part, &place.key, &delete)?,
            Some(_) => None,
        };
    }
    Ok(None)
}

/// Returns true if this site is the hub, and no scope has the insert for a delete, or can have had it.
pub fn lacks_insert(part: &Tracked, key: &str, delete: &Change) -> Result<bool> {
    let Some(scoping) = part.scoping().filter(|_| delete.departure == Some(Departure::Scope)) else { return Ok(false) };
    let is_found = || match delete.is_paired {
        true => Result::Ok(find_half(part, &delete.id, &delete.mark.site)?.is_some()),
        // The row's new key is not known.
        false if part.key.iter().any(|at| part.columns[*at].property == scoping.column) => Ok(true),
        false => Ok(insert_of(part, key, delete)?.is_some()),
    };
    Ok(is_hub(part)? && !is_found()? && has_all_scopes_since(part, &scoping.group, delete)?)
}

/// Returns true if this site is the hub, and no open double move tells of the insert of a move between scopes. A
/// delete may be missing or forgotten, or a person has closed the double move before the insert came.
pub fn is_untold(part: &Tracked, insert: &Change) -> Result<bool> {
    let Some(scoping) = part.scoping() else { return Ok(false) };
    let is_told = || {
        let Some((from, Some(key), delete)) = find_half(part, &insert.id, &insert.mark.site)? else { return Ok(false) };
        with_histories(&from, Visibility::Latest, |histories| {
            // A cut does not end a double move.
            let whole = histories.history_under(None, histories.changes(&key)?);
            let has_it = |one: &RowConflict| [one.winner.mark, one.other.mark].contains(&delete.mark);
            Ok(delete.departure != Some(Departure::Scope) || whole.double_moves().iter().any(has_it))
        })
    };
    Ok(is_hub(part)? && !is_told()? && has_all_scopes_since(part, &scoping.group, insert)?)
}

/// Returns false if this site has left a scope, or may have dropped its events from the time of a change.
fn has_all_scopes_since(part: &Tracked, group: &str, change: &Change) -> Result<bool> {
    let is_of_group = |name: &String| group_of(name) == Some(group);
    let is_closed = |histories: &Histories| {
        let covers = histories.cut.as_ref().is_some_and(|cut| change.mark.hlc < cut.before);
        Ok((covers && !catalog::holes(Some(StreamId::of_name(&histories.stream.name)))?.is_empty()).then_some(()))
    };
    Ok(!catalog::left_streams()?.iter().any(is_of_group) && search(part, is_closed)?.is_none())
}

/// Returns true if the insert that belongs to a delete can no longer be on its way.
pub fn is_overdue(delete: &Change) -> Result<bool> {
    let (site, at_ms) = (&delete.mark.site, delete.mark.hlc.millis());
    Ok(own_sites()?.contains(site)
        || at_ms + DAY_MS < run::now_ms()
        || catalog::has_synced_since(site, at_ms)?
        || has_rest_of_run(delete)?)
}

/// Returns true if the author of a change has written or called in a later run, and had no more of the change's run
/// than is here. So a site that this one does not dial shows what it has lost in a restore.
fn has_rest_of_run(change: &Change) -> Result<bool> {
    let author = change.mark.site;
    let run = change.mark.lane.run();
    let mut held = Clock::new();
    let mut later = BTreeSet::new();
    let is_whole = heads::each_now(Visibility::Latest, |table, site, lane, head| {
        if site == author && lane.run() == run {
            held.advance(&Dot { site, stream: table.stream, lane, seq: head.seq });
        } else if site == author && head.hlc > change.mark.hlc {
            later.insert((lane.run(), head.epoch));
        }
    })?;
    let lacks_none = |had: Clock| had.of_site(author).difference(&held).iter().all(|head| head.lane.run() != run);
    for (later_run, epoch) in later.into_iter().filter(|_| is_whole) {
        if catalog::epoch_clock(&author, later_run, epoch)?.is_some_and(lacks_none) {
            return Ok(true);
        }
    }
    if !is_whole || !catalog::has_called_since(&author, run, change.mark.hlc.millis())? {
        return Ok(false);
    }
    let said = spi::as_owner(catalog::held_by_peers)?.into_iter().filter(|peer| peer.site == Some(author));
    Ok(said.map(|peer| peer.holds).reduce(|all, holds| Clock::join(&all, &holds)).is_some_and(lacks_none))
}
