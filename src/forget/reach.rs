//! Everything that one key reaches: its events, the former keys of its rows, and the rows that refer to those.
//!
//! Must hold: nothing is changed or locked here, and tables are read as the caller.

use crate::catalog::{self, ForeignKey, StreamTable, Values};
use crate::error::{Error, Result, state};
use crate::forget::log::Database;
use crate::tracking::forget::{former_children, key_of, tracked_by, values_of_key};
use crate::tracking::pinned::Settings;
use crate::tracking::table::{self, Tracked};
use crate::{admin, tracking};
use gundb_core::StreamId;
use gundb_core::forget::{self, EVENTS_MAX, ForgetError, Log, Target};
use gundb_core::sync::filter::SYSTEM_STREAM;
use pgrx::pg_sys::Oid;
use std::collections::{BTreeSet, VecDeque};

/// Maximum keys and rows of one call.
const ITEMS_MAX: usize = 10_000;

/// A key of a stream, or a row of a table.
#[derive(Clone)]
pub struct Item {
    /// The stream with its events; None for a row that is not forgotten by an order.
    pub stream: Option<StreamTable>,
    pub table: Oid,
    pub key: String,
    pub events: u64,
    pub action: Action,
    /// The foreign key that leads to it.
    pub foreign_key: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Forget,
    /// The order for the row's present key forgets this one too.
    FormerKey,
    Delete,
    Unlink,
}

#[derive(Default)]
pub struct Reach {
    pub items: Vec<Item>,
    /// The foreign keys whose rows are deleted or unlinked, each with the parents, nearest to the key first.
    pub references: Vec<(ForeignKey, Vec<Values>)>,
    /// Tracked tables that have the key, if no single one of them leads to all the others.
    pub unrelated: Vec<String>,
    /// Keys that the rows with the key have had before, and no other rows.
    former_keys: Vec<String>,
    /// Table and key, or table and identity, of the rows that were found.
    found: BTreeSet<(u32, String)>,
    unlinked: BTreeSet<(u32, String)>,
}

impl Reach {
    /// Searches these streams, or all that have the key.
    pub fn of(key: &str, names: Option<Vec<String>>) -> Result<Reach> {
        let (log, _settings) = (Database::for_reading()?, Settings::pin());
        let (mut reach, mut roots) = (Reach::default(), Vec::new());
        let is_chosen = names.is_some();
        let streams = streams(names)?;
        for stream in &streams {
            tracking::refusal::refuse_stranger(stream.table)?;
            if is_chosen || !log.events_of_key(stream.stream, key, 1)?.is_empty() {
                roots.push((tracked_by(&stream.name)?, stream));
            }
        }
        let tables: Vec<&Tracked> = roots.iter().filter_map(|(tracked, _)| tracked.as_deref()).collect();
        if !is_chosen && tables.len() > 1 && !has_one_source(&log, &tables, key)? {
            reach.unrelated = tables.iter().map(|one| catalog::quoted_table(one.table)).collect::<Result<_>>()?;
        }
        for (tracked, stream) in &roots {
            match tracked {
                Some(tracked) => reach.walk(&log, tracked, key)?,
                None => drop(reach.add_key(&log, stream, stream.table, key, None)?),
            }
        }
        // Other streams may have the person under a former key too. In a tracked table it is another row's.
        for former in core::mem::take(&mut reach.former_keys) {
            for stream in &streams {
                if catalog::tracked_at(&stream.name)?.is_none()
                    && !log.events_of_key(stream.stream, &former, 1)?.is_empty()
                {
                    reach.add_key(&log, stream, stream.table, &former, None)?;
                }
            }
        }
        Ok(reach)
    }

    /// Adds a row of a tracked table, and all that refers to it.
    fn walk(&mut self, log: &Database, root: &Tracked, key: &str) -> Result<()> {
        let (label, columns) = (catalog::table_label(root.table)?, catalog::naming_columns(root.table)?);
        let of_key = values_of_key(root, key)?;
        let values = catalog::values_of_row(&label, &columns, &of_key)?.unwrap_or(of_key);
        let mut parents = VecDeque::from([(root.table, self.add_row(log, root, key, values, None)?)]);
        while let Some((table, rows)) = parents.pop_front() {
            for foreign_key in if rows.is_empty() { Vec::new() } else { catalog::foreign_keys_to(table)? } {
                parents.push_back((foreign_key.child, self.add_children(log, &foreign_key, &rows)?));
            }
        }
        Ok(())
    }

    /// Adds the rows that refer to some parents by a foreign key. Returns those that are new, and that go.
    fn add_children(&mut self, log: &Database, foreign_key: &ForeignKey, parents: &[Values]) -> Result<Vec<Values>> {
        let (table, name) = (foreign_key.child, Some(foreign_key.name.as_str()));
        let (columns, mut added) = (catalog::naming_columns(table)?, Vec::new());
        let rows = foreign_key.rows(parents, &columns, ITEMS_MAX + 1)?;
        let tracked = table::find(table)?;
        if let Some(tracked) = tracked.as_deref().filter(|_| !foreign_key.unlinks()) {
            for (_, values) in rows {
                added.extend(self.add_row(log, tracked, &key_of(tracked, &values)?, values, name)?);
            }
            for (key, _) in former_children(tracked, foreign_key, parents)? {
                added.extend(self.add_row(log, tracked, &key, values_of_key(tracked, &key)?, name)?);
            }
            return Ok(added);
        }
        if !rows.is_empty() {
            self.references.push((foreign_key.clone(), parents.to_vec()));
        }
        let action = if foreign_key.unlinks() { Action::Unlink } else { Action::Delete };
        for (identity, values) in rows {
            let seen = if action == Action::Unlink { &mut self.unlinked } else { &mut self.found };
            if seen.insert((table.to_u32(), identity)) {
                let key = columns.iter().filter(|column| column.is_key).filter_map(|column| values.get(&column.place));
                let (key, foreign_key) = (key.cloned().collect::<Vec<_>>().join(", "), name.map(str::to_owned));
                self.push(Item { stream: None, table, key, events: 0, action, foreign_key })?;
                added.extend((action == Action::Delete).then_some(values));
            }
        }
        Ok(added)
    }

    /// Adds a row of a tracked table. Returns its values, and those of the former keys that were its alone, unless it
    /// was found before.
    fn add_row(
        &mut self,
        log: &Database,
        tracked: &Tracked,
        key: &str,
        values: Values,
        foreign_key: Option<&str>,
    ) -> Result<Vec<Values>> {
        let stream = stream_table(&tracked.stream)?;
        if !self.add_key(log, &stream, tracked.table, key, foreign_key)? {
            return Ok(Vec::new());
        }
        let mut rows = vec![values];
        for former in forget::former_keys(log, stream.stream, key)? {
            if matches!(former.target, Target::Key(_)) {
                rows.push(values_of_key(tracked, &former.key)?);
                self.former_keys.extend(foreign_key.is_none().then(|| former.key.clone()));
            }
            let (stream, table, action) = (Some(stream.clone()), tracked.table, Action::FormerKey);
            self.push(Item { stream, table, key: former.key, events: former.events, action, foreign_key: None })?;
        }
        Ok(rows)
    }

    /// Adds a key of a stream. Returns false if it was found before.
    fn add_key(
        &mut self,
        log: &Database,
        stream: &StreamTable,
        table: Oid,
        key: &str,
        foreign_key: Option<&str>,
    ) -> Result<bool> {
        if !self.found.insert((table.to_u32(), key.to_owned())) {
            return Ok(false);
        }
        tracking::refusal::refuse_stranger(stream.table)?;
        if let Some(later) = forget::later_key(log, stream.stream, key)? {
            return Err(ForgetError::KeyChanged(later).into());
        }
        let ids: BTreeSet<_> =
            log.events_of_key(stream.stream, key, EVENTS_MAX + 1)?.iter().map(|one| one.id).collect();
        let (stream, key, foreign_key) = (Some(stream.clone()), key.to_owned(), foreign_key.map(str::to_owned));
        self.push(Item { stream, table, key, events: ids.len() as u64, action: Action::Forget, foreign_key })?;
        Ok(true)
    }

    fn push(&mut self, item: Item) -> Result<()> {
        if self.items.len() == ITEMS_MAX {
            return Err(Error::new(state::TOO_LARGE, format!("the key reaches more than {ITEMS_MAX} rows"))
                .hint("Check that it is a person's key. If it is, forget or delete some of the rows first.")
                .into());
        }
        self.items.push(item);
        Ok(())
    }
}

pub fn stream_table(name: &str) -> Result<StreamTable> {
    Ok(StreamTable { name: name.to_owned(), stream: StreamId::of_name(name), table: admin::table_of(name)? })
}

fn streams(names: Option<Vec<String>>) -> Result<Vec<StreamTable>> {
    match names {
        Some(names) if names.iter().any(|name| name == SYSTEM_STREAM) => Err(ForgetError::Definitions.into()),
        Some(names) => names.iter().map(|name| stream_table(name)).collect(),
        None => Ok(catalog::streams()?.into_iter().filter(|stream| stream.name != SYSTEM_STREAM).collect()),
    }
}

/// Returns true if the row of one of these tables leads to the rows with the same key in all the others.
fn has_one_source(log: &Database, tables: &[&Tracked], key: &str) -> Result<bool> {
    for source in tables {
        let mut reach = Reach::default();
        reach.walk(log, source, key)?;
        if tables.iter().all(|other| reach.found.contains(&(other.table.to_u32(), key.to_owned()))) {
            return Ok(true);
        }
    }
    Ok(false)
}
