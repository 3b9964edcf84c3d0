//! Rows that an order takes for their parent's sake, although another site has meanwhile given them to another parent.
//!
//! No site may keep more than an order says. So a person is told while the originals are still there.

use crate::catalog::{self, ForeignKey, Values};
use crate::error::Result;
use crate::forget::log::DatabaseLog;
use crate::forget::reach::references_to;
use crate::forget::taken::{Call, Row, Taken, call_of, may_have_changed};
use crate::pg::attempt::{AttemptError, LockTimeout, attempt};
use crate::pg::spi;
use crate::settings;
use crate::tracking::past::forget::{property_at, readable_key, tracked_by};
use crate::tracking::table::text_settings::Settings;
use crate::tracking::table::{self, Tracked};
use gundb_core::forget::{Record, Request, requests, restored_ms};
use gundb_core::health::{Code, Problem, Tool};
use gundb_core::log::Log;
use gundb_core::members::{approve_command, restore_command};
use pgrx::pg_sys::Oid;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// Problems that health lists. The next ones show when these have ended.
const PROBLEMS_MAX: usize = 20;

/// A foreign key, with the table to which it refers.
struct Reference {
    parent: Oid,
    key: ForeignKey,
}

/// The state of a search through the rows of several calls.
#[derive(Default)]
struct Search {
    problems: Vec<Problem>,
    references: BTreeMap<u32, Rc<[Reference]>>,
    /// Tables whose parents could not be read. Each further row would wait for the same lock.
    unchecked: BTreeSet<u32>,
}

/// Returns a warning for each order that takes such a row or one that depends on it, unless somebody has approved or
/// undone it.
pub fn problems(log: &DatabaseLog, requests: &[Request]) -> Result<Vec<Problem>> {
    let mut search = Search::default();
    for call in Call::all(log, requests) {
        if search.problems.len() < PROBLEMS_MAX {
            search.look_through(&call)?;
        }
    }
    search.problems.truncate(PROBLEMS_MAX);
    Ok(search.problems)
}

/// Returns true if health warns that a request takes such a row, or cannot tell.
pub fn may_be_taken(request: &Request) -> Result<bool> {
    let log = &DatabaseLog::for_reading()?;
    if request.first.key.is_none() || !may_have_changed(log, request)? {
        return Ok(false);
    }
    let all = requests(log.records()?);
    let call = Call::of(log, all.iter().filter(|other| call_of(other) == call_of(request)).collect());
    let Some(row) = call.row_of(request)?.filter(|row| call.requests.len() > 1 && !row.is_decided) else {
        return Ok(false);
    };
    let mut search = Search::default();
    Ok((search.has_other_parent(&call, &row)? || !search.unchecked.is_empty()) && !is_restored(log, &row)?)
}

impl Search {
    fn look_through(&mut self, call: &Call) -> Result<()> {
        let mut wanted = Vec::new();
        let mut others = Vec::new();
        for request in &call.requests {
            let Some(row) = call.row_of(request)? else { continue };
            let is_given_up = row.is_decided && !is_restored(call.log, &row)?;
            if !is_given_up {
                if self.has_other_parent(call, &row)? { wanted.push(row) } else { others.push(row) }
            }
        }
        let reparented = wanted.len();
        let mut searched = 0;
        while searched < wanted.len() {
            searched = wanted.len();
            for row in std::mem::take(&mut others) {
                if self.depends_on(&row, &wanted)? { wanted.push(row) } else { others.push(row) }
            }
        }
        for (at, row) in wanted.iter().enumerate() {
            if self.problems.len() < PROBLEMS_MAX && !is_restored(call.log, row)? {
                self.problems.push(warning(row, at < reparented)?);
            }
        }
        Ok(())
    }

    /// Returns true if a row has left a forgotten parent, and all its parents are there.
    fn has_other_parent(&mut self, call: &Call, row: &Taken) -> Result<bool> {
        if row.ordered == row.last {
            return Ok(false);
        }
        self.ask(&row.table, |references| {
            let mut has_left = false;
            for reference in references {
                if reference.is_vacant(&row.table, &row.last)? {
                    return Ok(false);
                }
                has_left = has_left || reference.was_left(call, row)?;
            }
            Ok(has_left)
        })
    }

    /// Returns true if a row refers to one of `parents`, and lacks no other parent.
    fn depends_on(&mut self, row: &Taken, parents: &[Taken]) -> Result<bool> {
        let is_to_parent = |reference: &Reference| parents.iter().any(|parent| reference.leads(row, parent));
        if self.references.get(&row.table.table.to_u32()).is_some_and(|known| !known.iter().any(is_to_parent)) {
            return Ok(false);
        }
        self.ask(&row.table, |references| {
            for reference in references.iter().filter(|reference| !is_to_parent(reference)) {
                if reference.is_vacant(&row.table, &row.last)? {
                    return Ok(false);
                }
            }
            Ok(references.iter().any(is_to_parent))
        })
    }

    /// Answers a question about the references of a table. If it fails, that is a problem, and the answer is false.
    fn ask(&mut self, child: &Tracked, question: impl FnOnce(&[Reference]) -> Result<bool>) -> Result<bool> {
        let table = child.table.to_u32();
        if self.unchecked.contains(&table) {
            return Ok(false);
        }
        let answer = attempt(LockTimeout::Short, || {
            let _settings = Settings::pin();
            let references = self.references.get(&table).cloned().map_or_else(|| references_of(child), Ok)?;
            question(&references).map(|answer| (references, answer))
        })?;
        match answer {
            Ok((references, answer)) => {
                self.references.insert(table, references);
                Ok(answer)
            }
            Err(why) => {
                self.unchecked.insert(table);
                self.problems.push(unknown(&why, &catalog::quoted_table(child.table)?));
                Ok(false)
            }
        }
    }
}

impl Reference {
    /// Returns the values of the parent to which a row refers, unless one of them is null or unknown.
    fn values(&self, child: &Tracked, row: &Row) -> Option<Values> {
        self.key.pairs.iter().map(|pair| Some((pair.parent_place, text(child, row, pair.child_place)?))).collect()
    }

    /// Returns true if a row refers to one that its table does not have.
    fn is_vacant(&self, child: &Tracked, row: &Row) -> Result<bool> {
        let Some(values) = self.values(child, row) else { return Ok(false) };
        Ok(!spi::as_table_owner(self.parent, || self.key.vacant(&[values]))?.is_empty())
    }

    fn leads(&self, row: &Taken, parent: &Taken) -> bool {
        let is_in_parent = |(place, value): (usize, String)| text(&parent.table, &parent.last, place) == Some(value);
        self.parent == parent.table.table
            && self.values(&row.table, &row.last).is_some_and(|values| values.into_iter().all(is_in_parent))
    }

    /// Returns true if a row has ceased to refer to a forgotten one.
    fn was_left(&self, call: &Call, row: &Taken) -> Result<bool> {
        let Request { first, records, .. } = row.request;
        if !row.ordered.is_empty() {
            // The first order of a call is mostly for the person, whose own parent may be gone for any reason.
            let is_child = || Ok(first.with.is_some() || call.keys_in(self.parent)?.is_some());
            return if self.is_vacant(&row.table, &row.ordered)? { is_child() } else { Ok(false) };
        }
        // A change that has come after the row's past was destroyed does not say which parent it has replaced.
        let is_late = |record: &Record| record.since_ms >= first.since_ms.saturating_add(settings::forget_after_ms());
        let is_set = |place| property_at(&row.table, place).is_some_and(|property| row.last.contains_key(property));
        if !(row.is_whole || records.iter().any(is_late)) || !self.key.pairs.iter().any(|it| is_set(it.child_place)) {
            return Ok(false);
        }
        let parent = spi::as_owner(|| table::find(self.parent))?;
        let Some((parent, keys)) = parent.zip(call.keys_in(self.parent)?) else { return Ok(false) };
        let forgotten = keys.iter().map(|key| readable_key(&parent, key)).collect::<Result<Vec<_>>>()?;
        // An insert sets all columns, also those that have always been null.
        Ok(self.values(&row.table, &row.last).map_or(!row.is_whole, |values| !forgotten.contains(&Some(values))))
    }
}

fn references_of(child: &Tracked) -> Result<Rc<[Reference]>> {
    let mut parents = BTreeSet::from_iter(catalog::referred_tables(child.table)?.into_iter().map(u32::from));
    if let Some(name) = child.scoping().and_then(|scoping| scoping.parent.as_ref()) {
        parents.extend(spi::as_owner(|| tracked_by(name))?.map(|parent| parent.table.to_u32()));
    }
    let mut references = Vec::new();
    for parent in parents.into_iter().map(Oid::from) {
        let keys = references_to(parent)?.into_iter().filter(|key| key.child == child.table);
        references.extend(keys.map(|key| Reference { parent, key }));
    }
    Ok(references.into())
}

fn text(table: &Tracked, row: &Row, place: usize) -> Option<String> {
    row.get(property_at(table, place)?)?.clone()
}

fn is_restored(log: &DatabaseLog, row: &Taken) -> Result<bool> {
    Ok(restored_ms(log, [row.request])?.is_some())
}

fn warning(row: &Taken, is_reparented: bool) -> Result<Problem> {
    let id = row.request.first.request;
    let table = catalog::quoted_table(row.table.table)?;
    let which = if is_reparented { "that" } else { "that depends on a row which" };
    let message = format!("Order {id} forgets a row of {table} {which} has meanwhile got another parent, or none.");
    let mut problem = Problem::warning(Code::OrderDropsValues, message)
        .about(id.to_string())
        .command("To see its key, run", format!("SELECT DISTINCT key FROM gundb.forgotten WHERE id = '{id}';"));
    problem = if row.is_whole {
        problem.command("To bring the row back, with its history, run", restore_command(id, Tool::Sql))
    } else {
        let author = catalog::name_of_site(&row.author)?;
        problem.advise(format!(
            "This site has destroyed the row's past. To bring the row back, restore the order at {author}. If the \
             waiting time is over there too, enter the row anew."
        ))
    };
    if is_reparented && !references_to(row.table.table)?.is_empty() {
        problem = problem.advise(
            "Rows that referred to it have orders of their own. Health lists those that this site can restore. \
             Restore the others at a site that still waits, or enter them anew.",
        );
    }
    Ok(problem.command("To let it go, run", approve_command(id, Tool::Sql)))
}

/// Returns the problem of a failed look at parents, without the error's text, which may quote a forgotten value.
fn unknown(why: &AttemptError, table: &str) -> Problem {
    let question = format!("whether a forgotten row of {table} has got another parent");
    if why.is_of_lock() {
        return Problem::locked(format!("A lock hides {question}."));
    }
    Problem::failed(&format!("error {} hides {question}", why.sqlstate), Some("Let each table's owner read it."))
}
