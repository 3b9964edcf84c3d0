//! `self_check`, `differences` and `mend`.

use crate::error::{Error, Result, state};
use crate::pg::call::ret;
use crate::pg::{boundary, datum, spi};
use crate::self_check::relation::{Relation, differences_of, scopes_of, with_relation};
use crate::self_check::results::{self, Listed};
use crate::self_check::walk::{LISTED_MAX, Progress, Walk};
use crate::tracking::declare::refusal::refuse_stranger;
use crate::view::batch::BETWEEN;
use crate::view::difference::{Difference, Key, Problem};
use crate::{catalog, sql_function, tracking, view};
use gundb_core::self_check::{REPAIR, Record};
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;

sql_function! {
    /// `self_check(table)`
    fn gundb_self_check(call) {
        let (rows, named) = (call.rows(), call.arg(0).map(|table| Oid::from(table.value() as u32)));
        let mut relations = Vec::from_iter(named.map(own).transpose()?);
        relations.extend(named.map(scopes_of).transpose()?.unwrap_or_default());
        for Listed { relation, .. } in if named.is_none() { results::all()? } else { Vec::new() } {
            relations.extend(spi::with_latest_snapshot(|| catalog::may_own(relation))?.then_some(relation));
        }
        for relation in relations {
            let Some(record) = walk(relation, LISTED_MAX, |_| Ok(()))? else { continue };
            if record.is_damaged {
                boundary::warning_with_hint(damage_of(relation)?, REPAIR)?;
            }
            let sites = |agree| datum::text_array(&record.sites(agree));
            let count = |count: u64| (!record.is_damaged).then(|| ret::int8(count.cast_signed()));
            let (keys, differing) = (count(record.keys), count(record.differing));
            rows.push(&[Some(relation.into()), keys, differing, Some(sites(true)), Some(sites(false))]);
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `mend(table, theirs)`
    fn gundb_mend(call) {
        let relation = own(Oid::from(call.required(call.arg(0), "table")?.value() as u32))?;
        let (theirs, mut found) = (call.required(call.bool(1), "theirs")?, 0);
        for scope in scopes_of(relation)? {
            refuse_damage(scope, walk(scope, 0, |_| Ok(()))?.as_ref())?;
        }
        let record = walk(relation, usize::MAX, |keys| {
            found = keys.len() as u64;
            match tracking::table::find(relation)? {
                Some(_) => tracking::past::mend::mend(relation, keys.into_iter().flatten().collect(), theirs),
                None => view::rebuild::mend(relation),
            }
        })?;
        refuse_damage(relation, record.as_ref())?;
        Ok(ret::int8(found.saturating_sub(record.map_or(0, |record| record.differing)).cast_signed()))
    }
}

sql_function! {
    /// `differences()`
    fn gundb_differences(call) {
        let rows = call.rows();
        for relation in results::all()?.iter().filter(|one| one.record.differing > 0).map(|one| one.relation) {
            if !catalog::has_privilege(relation, "SELECT")? || catalog::has_row_security(relation)? {
                continue;
            }
            catch_up(relation)?;
            let keys = catalog::differing_keys(relation)?.into_iter().collect();
            let tracked = tracking::table::find(relation)?;
            for Difference { key, problem } in differences_of(relation, &keys)? {
                let key = key.join(BETWEEN);
                let key = tracked.as_ref().map_or(key.as_str(), |tracked| tracked.shown(&key));
                let row = [relation.into(), ret::text(key), ret::text(problem.text())].map(Some);
                let Problem::Values(values) = problem else {
                    rows.push(&[row, [None; 3]].concat());
                    continue;
                };
                for value in values {
                    let texts = [Some(value.column), value.here, value.by_events];
                    rows.push(&[row, texts.map(|text| text.as_deref().map(ret::text))].concat());
                }
            }
        }
        Ok(rows.done())
    }
}

/// Returns a relation if it is a tracked table or a view of the caller's.
fn own(relation: Oid) -> Result<Oid> {
    spi::with_latest_snapshot(|| refuse_stranger(relation))?;
    match tracking::table::find(relation)?.is_some() || catalog::view_of_table(relation)?.is_some() {
        true => Ok(relation),
        false => Err(tracking::table::not_tracked(relation)?.into()),
    }
}

fn refuse_damage(relation: Oid, record: Option<&Record>) -> Result<()> {
    if record.is_some_and(|record| record.is_damaged) {
        return Err(Error::new(state::CORRUPTED, damage_of(relation)?).hint(REPAIR).into());
    }
    Ok(())
}

fn damage_of(relation: Oid) -> Result<String> {
    Ok(format!("events of {} are missing or were changed", catalog::quoted_table(relation)?))
}

/// Makes events of what the transaction has changed. Raises an error if a running statement is changing the relation.
fn catch_up(relation: Oid) -> Result<()> {
    tracking::capture::trigger::write_all()?;
    let refuse = |relation: &Relation| match relation {
        Relation::Table(tracked) => tracking::capture::running_statements::refuse_unfinished(tracked.table),
        Relation::View(view) if view::is_behind(relation.stream_table()?)? => {
            let message = format!("the views of stream \"{}\" are being updated", view.record.stream);
            let hint = "Call this function by a SELECT of its own, not from a trigger or a statement that appends.";
            Err(Error::new(state::OBJECT_IN_USE, message).hint(hint).into())
        }
        Relation::View(_) | Relation::Scope(_) => Ok(()),
    };
    with_relation(relation, refuse).map(drop)
}

/// Walks through a relation without pauses. `between` gets the keys that differ, before they are compared again.
fn walk(
    relation: Oid,
    suspects_max: usize,
    mut between: impl FnMut(BTreeSet<Key>) -> Result<()>,
) -> Result<Option<Record>> {
    // SAFETY: only the main thread reads and writes the flag.
    if unsafe { pg_sys::XactReadOnly } {
        return Err(Error::new(state::READ_ONLY, "cannot compare rows with events in a read-only transaction")
            .detail("The result is stored for gundb.health.")
            .into());
    }
    if results::is_restoring()? {
        return Err(Error::new(state::WRONG_STATE, "cannot compare rows with events during a restore")
            .hint("Once the data is loaded, run SELECT gundb.end_restore();")
            .into());
    }
    catch_up(relation)?;
    let mut walk = Walk::new(relation, suspects_max);
    loop {
        match walk.step()? {
            Progress::Going => {}
            Progress::Suspects(keys) => between(keys)?,
            Progress::Done(record) => return Ok(Some(record)),
            Progress::Gone => return Ok(None),
        }
    }
}
