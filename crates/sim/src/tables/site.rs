//! A site's table, which follows the events by patches alone.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::Json;
use gundb_core::fold::EventPosition;
use gundb_core::tracked::{Action, CLASH, Change, Concession, Patch, Settlement, merge_crdts};
use uuid::Uuid;

use super::log::{Draft, Log, Stored};
use super::schema::{self, KEYS, Key, SUM, Table, Values};
use super::{Mutation, RESTS};
use crate::Failure;

const CONSTRAINTS_HOLD: &str = "every constraint is kept";
/// Maximum clashes that a site settles in one go.
const SETTLEMENTS_MAX: usize = 200;

pub struct Site {
    pub log: Log,
    pub table: Table,
    /// Events that the site holds and its table lacks.
    pub delayed: BTreeMap<Key, BTreeSet<EventPosition>>,
    /// Keys that a user holds. The user can write their rows, while arriving events must wait.
    pub locked: BTreeSet<Key>,
    /// False for a site of version 0.3.4, which removes a row whose number clashes.
    pub renumbers: bool,
    mutation: Option<Mutation>,
}

impl Site {
    pub fn new(number: u64, mutation: Option<Mutation>, trace: bool) -> Site {
        let (table, delayed, locked) = Default::default();
        Site { log: Log::new(number, trace), table, delayed, locked, renumbers: true, mutation }
    }

    /// Returns a column and those tied to it, or the column alone if this fault is planted.
    pub fn group_of(&self, column: &str, fault: Mutation) -> Vec<String> {
        if self.mutation == Some(fault) { vec![column.to_owned()] } else { schema::group_of(column) }
    }

    pub fn receive(&mut self, bundle: &[u8]) -> Result<(), Failure> {
        let stored = self.log.import(bundle)?;
        self.apply(stored)
    }

    /// Writes these events and all delayed ones to the table as one batch, so that rows can swap values. Rows that are
    /// locked, or that a unique index refuses, stay delayed.
    pub fn apply(&mut self, stored: Stored) -> Result<(), Failure> {
        for (key, mark) in stored {
            self.delayed.entry(key).or_default().insert(mark);
            if self.locked.contains(&key) {
                self.log.counts.hit("event for a locked row");
            }
        }
        let mut keys: Vec<_> = self.delayed.keys().copied().filter(|key| !self.locked.contains(key)).collect();
        let mut table = self.table.clone();
        for &key in &keys {
            let row = self.patched_row(key);
            if !row.as_ref().is_none_or(schema::is_valid) {
                return Err(Failure::new(CONSTRAINTS_HOLD, format!("the events of key {key} give {row:?}")));
            }
            schema::put(&mut table, key, row);
        }
        while let Some(at) = keys.iter().position(|key| schema::clash(&table, *key).is_some()) {
            let refused = keys.remove(at);
            schema::put(&mut table, refused, self.table.get(&refused).cloned());
        }
        self.delayed.retain(|key, _| !keys.contains(key));
        self.table = table;
        Ok(())
    }

    fn patched_row(&mut self, key: Key) -> Option<Values> {
        let (delayed, row) = (&self.delayed[&key], self.table.get(&key).cloned().unwrap_or_default());
        let is_new = |mark: &EventPosition| delayed.contains(mark);
        let first = delayed.first().map(|mark| mark.hlc);
        let is_needed =
            |change: &&Change| !matches!(change.action, Action::Update(_)) || Some(change.mark.hlc) >= first;
        let recent = self.log.history_of(self.log.changes(key).iter().filter(is_needed));
        let (way, row) = match recent.recent_patches(is_new, &[SUM.to_owned()]) {
            Some(patches) => ("patched from recent events", Some(patched(row, patches))),
            None => {
                let history = self.log.history(key);
                ("patched from all events", history.patches(is_new).map(|patches| patched(row, patches)))
            }
        };
        self.log.counts.hit(way);
        row
    }

    /// Settles the clashes of refused rows. The events decide, since the other row may be delayed too.
    pub fn settle(&mut self) -> Result<(), Failure> {
        self.apply(Stored::new())?;
        for _ in 0..SETTLEMENTS_MAX {
            let mut rows = self.table.clone();
            self.delayed.keys().for_each(|&key| schema::put(&mut rows, key, self.fold(key)));
            let mut refused = self.delayed.keys().filter(|key| !self.locked.contains(key));
            let Some((key, (column, other))) = refused.find_map(|&key| Some((key, schema::clash(&rows, key)?))) else {
                return Ok(());
            };
            self.settle_clash(&rows, column, [key, other])?;
        }
        Err(Failure::new(RESTS, format!("rows still clash after {SETTLEMENTS_MAX} settlements")))
    }

    fn settle_clash(&mut self, rows: &Table, column: &str, mut keys: [Key; 2]) -> Result<(), Failure> {
        let unique = [schema::unique_column(column, self.renumbers.then_some(rows))];
        keys.sort_by_key(|key| self.log.history(*key).row().and_then(|row| row.claim(&unique)));
        let [holder, key] = keys;
        let settlements = self.log.history(key).settlements(&unique, &self.group_of(column, Mutation::UndoneApart));
        let is_allowed = |settlement: &Settlement| {
            let Concession::Replace(column, value) = &settlement.concession else { return true };
            let mut row = rows[&key].clone();
            row.insert(column.clone(), value.clone());
            schema::is_valid(&row)
        };
        let Some(settlement) = settlements.into_iter().find(is_allowed) else {
            return Err(Failure::new(RESTS, format!("key {key} cannot give up its {column}")));
        };
        self.log.counts.hit(match settlement.concession {
            Concession::Undo(_) => "clash: undone",
            Concession::Replace(_, Json::Null) => "clash: null",
            Concession::Replace(_, Json::Number(_)) => "clash: renumbered",
            Concession::Replace(..) => "clash: marked",
            Concession::Remove => "clash: removed",
        });
        let id = settlement.id;
        let (kind, data, clash) = settlement.event(column, &holder.to_string());
        let draft = Draft { id, key, kind, data: Json::Object(data), meta: Some((CLASH, clash.to_json())) };
        let stored = self.log.append(vec![draft]);
        self.apply(stored)
    }

    fn fold(&self, key: Key) -> Option<Values> {
        self.log.history(key).row().map(schema::values)
    }

    pub fn check(&self) -> Result<(), Failure> {
        self.log.tell(|| format!("{:?}, late {:?}, locked {:?}", self.table, self.delayed.keys(), self.locked));
        if !schema::keeps_constraints(&self.table) {
            return Err(Failure::new(CONSTRAINTS_HOLD, format!("{:?}", self.table)));
        }
        for key in (0..KEYS).filter(|key| !self.delayed.contains_key(key)) {
            let (shown, fold) = (self.table.get(&key), self.fold(key));
            if shown != fold.as_ref() {
                let detail = format!("key {key} shows {shown:?} instead of {fold:?}");
                return Err(Failure::new("a row is the fold of its events", detail));
            }
        }
        Ok(())
    }

    pub fn check_at_rest(&self, other: &Site) -> Result<(), Failure> {
        if !self.delayed.is_empty() {
            return Err(Failure::new("no row stays late", format!("keys {:?}", self.delayed.keys())));
        }
        for key in 0..KEYS {
            let [ours, theirs] = [self, other].map(|site| (site.table.get(&key), site.conflicts(key)));
            if ours != theirs {
                let detail = format!("key {key}: {ours:?} and {theirs:?}");
                return Err(Failure::new("all sites have the same rows and conflicts", detail));
            }
            if let Some(invalid) = self.log.history(key).invalid().first() {
                return Err(Failure::new("a table writes only valid events", format!("key {key}: {invalid:?}")));
            }
        }
        Ok(())
    }

    /// Returns the winner and the loser of each conflict.
    pub fn conflicts(&self, key: Key) -> Vec<(Uuid, Uuid)> {
        self.log.history(key).conflicts(|_| false).iter().map(|one| (one.winner.id, one.other.id)).collect()
    }
}

fn patched(mut row: Values, patches: BTreeMap<&str, Patch<'_>>) -> Values {
    for (column, patch) in patches {
        let value = row.entry(column.to_owned()).or_insert(Json::Null);
        *value = match patch {
            Patch::Set(new) => new.into_owned(),
            Patch::Add(amount) => {
                schema::from_integer(schema::integer(value) + amount.to_i64().expect("sums are small"))
            }
            Patch::Merge(new) => merge_crdts(value, &new),
            Patch::Reset => Json::Null,
        };
    }
    row
}
