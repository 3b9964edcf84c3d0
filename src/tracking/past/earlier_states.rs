//! Earlier states of a tracked table and of its rows, computed from the events that the snapshot shows.

use crate::catalog::{self, CutFor, may_read};
use crate::error::Result;
use crate::pg::call::{Call, ret};
use crate::pg::scan::Visibility;
use crate::tracking::past::histories::{Histories, each_history, parts_with, with_histories};
use crate::tracking::table::conversion::session_text;
use crate::tracking::table::event_text::{ExpectedRow, told};
use crate::tracking::table::{self, Part, Tracked};
use crate::view::as_of::not_kept;
use crate::view::build::clock_up_to;
use gundb_core::retention::uncovered;
use gundb_core::tracked::{CARRIED, Cut};
use gundb_core::{Clock, Json};
use pgrx::pg_sys::{self, Datum, Oid};
use std::rc::Rc;

/// Returns a relation if it is a tracked table. Fails if it is an ordinary table that could be one.
pub fn tracked_or_view(relation: Oid) -> Result<Option<Rc<Tracked>>> {
    let tracked = table::find(relation)?;
    // SAFETY: a catalog cache lookup.
    let kind = unsafe { pg_sys::get_rel_relkind(relation) } as u8;
    let is_plain = tracked.is_none() && [pg_sys::RELKIND_RELATION, pg_sys::RELKIND_PARTITIONED_TABLE].contains(&kind);
    if is_plain && catalog::view_of_table(relation)?.is_none() && !catalog::is_stream_table(relation)? {
        return Err(table::not_tracked(relation)?.into());
    }
    Ok(tracked)
}

/// Answers `view_at`.
pub fn rows_at(call: Call, tracked: &Tracked, clock: Option<Clock>, key: Option<&str>) -> Result<Datum> {
    may_read(tracked.table)?;
    let rows = call.rows();
    let of_parent = tracked.scope_column().filter(|column| column.name == catalog::SCOPE_COLUMN);
    let names = tracked.columns.iter().chain(of_parent).map(|column| column.name.as_str());
    let mut texts = rows.of_texts(names)?.generating(tracked.table)?;
    each_history(&parts_at(tracked, clock.as_ref())?, Visibility::Snapshot, |histories| {
        let key = key.map(|key| histories.tracked.with_prefix(key.to_owned()));
        let (tracked, clock) = (histories.tracked, clock_up_to(histories.stream, clock.clone())?);
        let scope = of_parent.map(|_| tracked.scope().and_then(|(_, text)| text.map(str::to_owned)));
        let cut = match &histories.cut {
            Some(cut) if cut.is_within(&clock) => histories.refuse_incomplete().map(|()| Some(cut.clone()))?,
            _ => oldest_cut(histories)?,
        };
        if let Some(cut) = cut.as_ref().filter(|cut| !cut.covered.difference(&clock).is_empty()) {
            return Err(not_kept(&tracked.stream, cut.before).into());
        }
        histories.each(key.as_deref(), |_, mut changes| {
            changes.retain(|change| change.carried.is_some() || clock.covers(&change.mark.dot(histories.stream.id)));
            let history = histories.history_under(cut.as_ref(), changes);
            let Some(row) = history.row().map(|row| told(tracked, &row)) else { return Ok(()) };
            let text = |(column, json): (_, Option<String>)| json.map_or(Ok(None), |json| session_text(column, &json));
            texts.push(
                &tracked.columns.iter().zip(row).map(text).chain(scope.clone().map(Ok)).collect::<Result<Vec<_>>>()?,
            )
        })
    })?;
    Ok(rows.done())
}

/// Returns the parts that had a table's rows at a clock: its old stream, if no scope has events of it by then.
fn parts_at(tracked: &Tracked, clock: Option<&Clock>) -> Result<Vec<Tracked>> {
    let (parts, mut has_begun) = (tracked.parts()?, false);
    let Some((gained, clock)) = tracked.declarations.gained().zip(clock) else { return Ok(parts) };
    each_history(&parts, Visibility::Snapshot, |scope| {
        for head in clock.iter().filter(|head| head.stream == scope.stream.id) {
            has_begun = has_begun || scope.least_stamp(&Clock::from_iter([head]))?.is_none_or(|last| last > gained.at);
        }
        Ok(())
    })?;
    let old = tracked.with_part(Part::Own);
    let lacks_past = |old: &Histories| Ok(clock_up_to(old.stream, None)?.is_empty() && !gained.covered.is_empty());
    match has_begun || parts.is_empty() {
        true => Ok(parts),
        false if with_histories(&old, Visibility::Snapshot, lacks_past)? => {
            Err(not_kept(&tracked.stream, gained.at).into())
        }
        false => Ok(vec![old]),
    }
}

/// Returns the cut at which looking back ends; None if this site has all events.
fn oldest_cut(histories: &Histories) -> Result<Option<Cut>> {
    histories.refuse_incomplete()?;
    let (stream, holes) = (histories.stream.id, catalog::holes(Some(histories.stream.id))?);
    let candidates = [None, catalog::cut(stream, CutFor::Window)?, histories.cut.clone()];
    Ok(candidates.into_iter().find(|cut| uncovered(cut.as_ref(), &holes).is_none()).flatten())
}

/// Answers `view_history`.
pub fn history(call: Call, tracked: &Tracked, key: &str) -> Result<Datum> {
    may_read(tracked.table)?;
    may_read(tracked.stream_table()?)?;
    let (rows, mut states) = (call.rows(), Vec::new());
    let is_divided = tracked.is_divided();
    let mut parts = parts_with(tracked, &tracked.with_prefix(key.to_owned()), Visibility::Snapshot)?;
    parts.extend(tracked.declarations.gained().map(|_| tracked.with_part(Part::Own)));
    each_history(&parts, Visibility::Snapshot, |histories| {
        let (tracked, mut shown) = (histories.tracked, None);
        let mut changes = histories.changes(&tracked.with_prefix(key.to_owned()))?;
        if let Some(gained) = tracked.declarations.gained().filter(|_| tracked.part == Part::Own) {
            changes.retain(|change| gained.covered.covers(&change.mark.dot(histories.stream.id)));
        }
        histories.history_under(oldest_cut(histories)?.as_ref(), changes).each_state(|change, row| {
            pgrx::check_for_interrupts();
            let row = row.map(|row| object(tracked, told(tracked, row)));
            if row != shown {
                let (dot, id) = (ret::dot(&change.mark.dot(histories.stream.id)), ret::uuid(change.id.as_bytes()));
                let own = (change.action.kind(), change.mark.hlc);
                let (kind, hlc) = change.carried.as_ref().map_or(own, |carried| (Some(CARRIED), carried.last));
                let json = row.as_deref().map(ret::jsonb).transpose()?;
                let state = [Some(dot), Some(ret::hlc(hlc)), kind.map(ret::text), Some(id), json];
                if is_divided {
                    states.push((hlc, histories.stream.id, row.is_none(), state))
                } else {
                    rows.push(&state)
                }
                shown = row;
            }
            Ok(())
        })
    })?;
    states.sort_by_key(|(hlc, ..)| *hlc);
    // The two events of a move are stamped in the order of their streams' names.
    for at in 1..states.len() {
        if matches!(&states[at - 1..=at], [(_, to, false, _), (_, from, true, _)] if to != from) {
            states.swap(at - 1, at);
        }
    }
    states.iter().for_each(|(.., state)| rows.push(state));
    Ok(rows.done())
}

/// Returns a row as a JSON object, with the present names of its columns.
fn object(tracked: &Tracked, row: ExpectedRow) -> String {
    let names = tracked.columns.iter().map(|column| Json::String(column.name.clone()));
    let members = names.zip(row).map(|(name, json)| format!("{name}: {}", json.as_deref().unwrap_or("null")));
    format!("{{{}}}", members.collect::<Vec<_>>().join(", "))
}
