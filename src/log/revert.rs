//! `revert`: appends events that take others out of every fold, as [`gundb_core::fold::is_reverted`] defines. A revert
//! is an event like any other, so it is read, consumed and replicated.
//!
//! The rows are read and inserted as the caller, so privileges, row security and the user's triggers are those of a
//! plain SELECT and INSERT.

use crate::error::{Error, Failure, Result, internal, state};
use crate::log::reverts::Reverts;
use crate::log::{causality, run};
use crate::pg::call::ret;
use crate::pg::relation::with_table;
use crate::pg::scan::Visibility;
use crate::pg::spi::{self, Mode, arg};
use crate::pg::{boundary, datum};
use crate::state::stream::{self, Stream};
use crate::state::transaction;
use crate::tracking::past::revert;
use crate::{catalog, sql_function};
use gundb_core::fold::REVERTED;
use gundb_core::forget::FORGOTTEN;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::view::Revert;
use gundb_core::{Dot, SiteId};
use gundb_site::revert::{Refusal, Revert as New, Target, plan};
use pgrx::pg_sys::{self, Oid};
use std::collections::{HashMap, HashSet};
use uuid::Uuid;

/// A revert that was appended.
struct Appended {
    dot: Dot,
    id: Uuid,
    reverts: Uuid,
}

sql_function! {
    /// `revert(stream, ids)`
    fn gundb_revert(call) {
        let name = call.required(call.text(0), "stream")?;
        let ids = call.required(call.arg(1), "ids")?;
        // SAFETY: declared as uuid[].
        let ids = unsafe { crate::pg::datum::array_elements(ids, pg_sys::UUIDOID) };
        let ids = ids.into_iter().map(|id| match id {
            // SAFETY: an element of a uuid array.
            Some(id) => Ok(Uuid::from_bytes(unsafe { datum::uuid_bytes(id) })),
            None => Err(Error::new(state::INVALID_PARAMETER, "the array must not contain NULL").into()),
        });
        let ids = ids.collect::<Result<Vec<_>>>()?;
        let rows = call.rows();
        for appended in revert(name, catalog::table_of(name)?, ids)? {
            let (id, reverts) = (ret::uuid(appended.id.as_bytes()), ret::uuid(appended.reverts.as_bytes()));
            rows.push(&[Some(ret::dot(&appended.dot)), Some(id), Some(reverts)]);
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `revert(event)`
    fn gundb_revert_event(call) {
        let dot = causality::dot_of(call, 0)?;
        let streams = catalog::streams()?;
        let table = streams.iter().find(|stream| stream.stream == dot.stream);
        let table = table.ok_or_else(|| causality::no_event(&dot))?;
        let label = stream::label(table.table)?;
        let id = spi::connect_as_caller(|spi| {
            let statement = format!(
                "SELECT id FROM ONLY {label} WHERE site OPERATOR(pg_catalog.=) $1
                    AND lane OPERATOR(pg_catalog.=) $2 AND seq OPERATOR(pg_catalog.=) $3"
            );
            let place = [arg::uuid(dot.site.0.as_bytes()), catalog::lane_arg(dot.lane)?, arg::int8(dot.seq as i64)];
            Ok(spi.run(&statement, &place, Mode::Read, 1)?.first().and_then(|row| row.uuid(1)))
        })?;
        let id = Uuid::from_bytes(id.ok_or_else(|| causality::no_event(&dot))?);
        if let Some(revert) = reverted_by_statement(table.table, &id)? {
            return Ok(ret::dot(&revert));
        }
        let appended = revert(&table.name, table.table, vec![id])?;
        let appended = appended.first().ok_or_else(|| internal("a revert was appended and is gone"))?;
        Ok(ret::dot(&appended.dot))
    }
}

/// Returns the revert of an event if the running statement has appended it, as when it has met another copy of the
/// event.
fn reverted_by_statement(table: Oid, id: &Uuid) -> Result<Option<Dot>> {
    let Some(stream) = stream::of_table(table)? else { return Ok(None) };
    let held = reverts_held(&stream, id, Visibility::Latest)?;
    let Some(last) = held.last().filter(|_| held.len() % 2 == 1) else { return Ok(None) };
    let dot = last.mark.dot(stream.id);
    let is_own = dot.site == run::site()?
        && transaction::with(|t| {
            t.written().any(|(of, lane, after)| (of, lane) == (table, dot.lane) && dot.seq > after)
        });
    Ok((is_own && reverts_held(&stream, id, Visibility::Snapshot)?.len() < held.len()).then_some(dot))
}

/// Reverts events, all of them or none. One half of a row's move takes the other along, which comes last.
fn revert(name: &str, table: Oid, mut ids: Vec<Uuid>) -> Result<Vec<Appended>> {
    if name == SYSTEM_STREAM {
        return Err(Error::new(state::WRONG_OBJECT, "cannot revert definitions")
            .hint("Append a new definition, for example with gundb.define_event().")
            .into());
    }
    let Some(stream) = stream::of_table(table)? else { return Err(catalog::undefined_stream(name)?) };
    let own = planned(&stream, ids.clone())?;
    let halves =
        revert::other_halves(name, own.iter().filter_map(|new| Some((new.reverts, new.key.clone()?))).collect())?;
    let (mut all, own_ids) = (Vec::new(), HashSet::<Uuid>::from_iter(own.iter().map(|new| new.id)));
    for (other, mut more) in halves.ids {
        if other == name {
            ids.append(&mut more);
        } else if let Some(other) = stream::of_table(catalog::table_of(&other)?)? {
            all.push((planned(&other, more)?, other));
        }
    }
    all.insert(0, (if ids.len() > own.len() { planned(&stream, ids)? } else { own }, stream));
    let mut appended = Vec::new();
    for (new, stream) in &all {
        let mut some = revert::reverting(stream, || insert(stream, new))?;
        if some.len() < new.len() {
            return Err(Error::new(b"40001", "a concurrent transaction has reverted some of the events")
                .hint("Run the transaction again.")
                .into());
        }
        appended.append(&mut some);
    }
    appended.sort_by_key(|one| !own_ids.contains(&one.id));
    let keys = all.iter().map(|(new, stream)| (&**stream, new.iter().filter_map(|new| new.key.clone()).collect()));
    revert::apply(keys.collect(), &halves.leaving)?;
    all.iter().try_for_each(|(new, stream)| warn_of_consumers(stream, new)).map(|()| appended)
}

/// Warns of each consumer that gets one of the reverted events, and whose types keep the revert from it.
fn warn_of_consumers(stream: &Stream, new: &[New]) -> Result<()> {
    let consumers = catalog::consumers_without_reverts(&stream.name)?;
    if consumers.is_empty() {
        return Ok(());
    }
    let statement = format!(
        "SELECT site, lane, seq, type FROM ONLY {}
          WHERE id OPERATOR(pg_catalog.=) ANY ($1::pg_catalog.text[]::pg_catalog.uuid[])",
        stream.label
    );
    let ids = Vec::from_iter(new.iter().map(|new| new.reverts.to_string()));
    let reverted = spi::connect_as_caller(|spi| {
        let event = |row: spi::Row| {
            let site = SiteId(Uuid::from_bytes(row.uuid(1)?));
            Dot::new(site, stream.id, row.lane(2)?, row.int8(3)? as u64).zip(row.text(4))
        };
        let rows = spi.run(&statement, &[catalog::text_array_arg(Some(&ids))], Mode::Read, 0)?;
        Ok(Vec::from_iter(rows.iter().filter_map(event)))
    })?;
    for (name, consumer) in consumers {
        let gets = |(dot, kind): &(Dot, String)| {
            consumer.types.iter().flatten().any(|other| other == kind)
                && (!consumer.skips_reverted || consumer.position.covers(dot))
        };
        if reverted.iter().any(gets) {
            boundary::warning_with_hint(
                format!("consumer \"{name}\" gets the reverted event, but not the revert"),
                "Undo its effect yourself. A consumer gets reverts if its types include gundb.Reverted.",
            )?;
        }
    }
    Ok(())
}

/// Returns the reverts for some events of a stream. Raises an error if one cannot be reverted.
fn planned(stream: &Stream, mut ids: Vec<Uuid>) -> Result<Vec<New>> {
    ids.sort_unstable();
    ids.dedup();
    let targets = targets_of(stream, &ids)?;
    let find = |id: &Uuid| {
        let Some(target) = targets.get(id) else { return Ok(None) };
        let reverts = reverts_held(stream, id, Visibility::Latest)?.iter().map(|revert| revert.id).collect();
        Ok(Some(Target { reverts, ..target.clone() }))
    };
    let new = plan(&stream.name, &ids, find, |why| refusal(&stream.name, why))?;
    revert::refuse_final(&stream.name, &ids).map(|()| new)
}

fn refusal(stream: &str, why: Refusal) -> Failure {
    let (sqlstate, hint) = match &why {
        Refusal::NoEvent { .. } => (
            state::UNDEFINED_OBJECT,
            "Use the column \"id\" of the stream's table. You can only revert events that you may read.".to_owned(),
        ),
        Refusal::Order => (
            state::WRONG_STATE,
            "Until the content is destroyed, gundb.restore_forgotten() appends it anew.".to_owned(),
        ),
        Refusal::Reverted { last, .. } => (
            state::WRONG_STATE,
            format!("To bring it back, revert the revert: SELECT gundb.revert('{stream}', '{{{last}}}');"),
        ),
    };
    Error::new(sqlstate, why.to_string()).hint(hint).into()
}

/// Returns the events with these ids that the caller may read, without their reverts.
fn targets_of(stream: &Stream, ids: &[Uuid]) -> Result<HashMap<Uuid, Target>> {
    let statement = format!(
        "SELECT id, key, type FROM ONLY {} WHERE id OPERATOR(pg_catalog.=) ANY ($1::pg_catalog.text[]::pg_catalog.uuid[])
          ORDER BY hlc, site, lane, seq",
        stream.label
    );
    let ids = ids.iter().map(Uuid::to_string).collect::<Vec<_>>();
    spi::connect_as_caller(|spi| {
        let rows = spi.run(&statement, &[catalog::text_array_arg(Some(&ids))], Mode::Read, 0)?;
        let mut targets = HashMap::new();
        for (id, row) in rows.iter().filter_map(|row| Some((Uuid::from_bytes(row.uuid(1)?), row))) {
            let first = || Target { key: row.text(2), is_order: false, reverts: Vec::new() };
            targets.entry(id).or_insert_with(first).is_order |= row.text(3).as_deref() == Some(FORGOTTEN);
        }
        Ok(targets)
    })
}

/// Returns the stored reverts of an event, including those that the caller may not read.
fn reverts_held(stream: &Stream, id: &Uuid, at: Visibility) -> Result<Vec<Revert>> {
    // SAFETY: the relation is open while it is looked at.
    with_table(stream.table, |relation| unsafe {
        Reverts::LookedUp { relation, stream, at, shown: Box::new(|_| true) }.of(id)
    })
}

/// Appends reverts, each with the key of what it reverts, in one statement, so that views take them in together.
fn insert(stream: &Stream, new: &[New]) -> Result<Vec<Appended>> {
    let statement = format!(
        "INSERT INTO {} (type, key, meta, id)
         SELECT '{REVERTED}', r.key, pg_catalog.jsonb_build_object('reverts', pg_catalog.jsonb_build_array(r.reverts)),
                r.id::pg_catalog.uuid
           FROM unnest($1::pg_catalog.text[], $2::pg_catalog.text[], $3::pg_catalog.text[]) AS r (id, reverts, key)
             ON CONFLICT DO NOTHING RETURNING site, lane, seq, id",
        stream.label
    );
    let ids = new.iter().map(|new| new.id.to_string()).collect::<Vec<_>>();
    let reverts = new.iter().map(|new| new.reverts.to_string()).collect::<Vec<_>>();
    let keys = new.iter().map(|new| new.key.clone()).collect::<Vec<_>>();
    let keys = arg::of(pg_sys::TEXTARRAYOID, Some(datum::nullable_text_array(&keys)));
    let args = [catalog::text_array_arg(Some(&ids)), catalog::text_array_arg(Some(&reverts)), keys];
    spi::connect_as_caller(|spi| {
        let rows = spi.run(&statement, &args, Mode::Write, 0)?;
        let appended = |row: spi::Row| -> Option<Appended> {
            let site = SiteId(Uuid::from_bytes(row.uuid(1)?));
            let dot = Dot::new(site, stream.id, row.lane(2)?, row.int8(3)? as u64)?;
            let id = Uuid::from_bytes(row.uuid(4)?);
            let reverts = new[new.binary_search_by_key(&id, |new| new.id).ok()?].reverts;
            Some(Appended { dot, id, reverts })
        };
        Ok(rows.iter().filter_map(appended).collect())
    })
}
