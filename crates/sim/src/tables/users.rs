//! Users, who see only their site's table and are bound by its constraints.

use gundb_core::Json;
use gundb_core::fold::{REVERTED, revert_id};
use gundb_core::json::Object;
use gundb_core::tracked::{ADD, CLOSES, Change, DELETED, INSERTED, LATE, UPDATED};

use super::Mutation;
use super::log::{Draft, Stored};
use super::schema::{self, COLUMNS, KEYS, Key, SUM, Table, UNIQUE, Values};
use super::site::Site;
use crate::Failure;
use crate::random::Random;

impl Site {
    /// Runs some statements, and commits those that the constraints allow. Each changed row becomes one event.
    pub fn transact(&mut self, random: &mut Random) -> Result<(), Failure> {
        let mut table = self.table.clone();
        for _ in 0..random.between(1, 4) {
            let mut changed = table.clone();
            let statement = run_statement(&mut changed, random);
            if changed != table && schema::keeps_constraints(&changed) {
                self.log.counts.hit(statement);
                table = changed;
            }
        }
        let drafts: Vec<_> = (0..KEYS).filter_map(|key| self.capture(key, table.get(&key), random)).collect();
        if drafts.is_empty() {
            return Ok(());
        }
        self.table = table;
        self.log.append(drafts);
        self.apply(Stored::new())
    }

    fn capture(&mut self, key: Key, new: Option<&Values>, random: &mut Random) -> Option<Draft> {
        let old = self.table.get(&key);
        let (kind, mut data) = match (old, new) {
            _ if old == new => return None,
            (_, None) => (DELETED, Values::new()),
            (None, Some(new)) => (INSERTED, new.clone()),
            (Some(old), Some(new)) => {
                let changed = COLUMNS.into_iter().filter(|&column| old[column] != new[column]);
                let written = changed.flat_map(|column| self.group_of(column, Mutation::WrittenApart));
                (UPDATED, written.map(|column| (column.clone(), new[&column].clone())).collect())
            }
        };
        if let Some(sum) = data.remove(SUM) {
            let amount = schema::integer(&sum) - old.map_or(0, |old| schema::integer(&old[SUM]));
            data.insert(ADD.to_owned(), schema::object([(SUM, schema::from_integer(amount))]));
        }
        let delayed_since = self.delayed.get(&key).and_then(|delayed| delayed.first());
        if delayed_since.is_some() {
            self.log.counts.hit("write to a late row");
        }
        let meta = delayed_since.map(|mark| (LATE, Json::String(mark.hlc.to_string())));
        Some(Draft { id: random.uuid(), key, kind, data: schema::object(data), meta })
    }

    /// Reverts any event, also a revert or a settlement, if the constraints allow the resulting row.
    pub fn revert(&mut self, random: &mut Random) -> Result<(), Failure> {
        let key = random.below(KEYS);
        let changes = self.log.changes(key);
        if changes.is_empty() || self.locked.contains(&key) {
            return Ok(());
        }
        let target = random.pick(changes);
        let id = revert_id(&self.log.history(key).to_revert(target));
        // The position of a revert has no effect on the row.
        let revert = Change::read(id, target.mark, REVERTED, None, None);
        let mut table = self.table.clone();
        schema::put(&mut table, key, self.log.history_of(changes.iter().chain([&revert])).row().map(schema::values));
        if !schema::keeps_constraints(&table) {
            return Ok(());
        }
        self.log.counts.hit("revert");
        let data = Json::Object(Object::default());
        let stored = self.log.append(vec![Draft { id, key, kind: REVERTED, data, meta: None }]);
        self.apply(stored)
    }

    /// Closes the conflicts of a key, which must leave none.
    pub fn close_conflicts(&mut self, random: &mut Random) -> Result<(), Failure> {
        let key = random.below(KEYS);
        if self.conflicts(key).is_empty() {
            return Ok(());
        }
        self.log.counts.hit("closing");
        let (data, meta) = (Json::Object(Object::default()), Some((CLOSES, Json::Bool(true))));
        self.log.append(vec![Draft { id: random.uuid(), key, kind: UPDATED, data, meta }]);
        match self.conflicts(key)[..] {
            [] => Ok(()),
            ref left => Err(Failure::new("closing leaves no conflict", format!("key {key}: {left:?}"))),
        }
    }

    pub fn lock_or_unlock(&mut self, random: &mut Random) -> Result<(), Failure> {
        self.locked = (0..random.below(3)).map(|_| random.below(KEYS)).collect();
        self.apply(Stored::new())
    }
}

/// Changes a table at random, and returns the kind of the statement.
fn run_statement(table: &mut Table, random: &mut Random) -> &'static str {
    let (key, other_key) = (random.below(KEYS), random.below(KEYS));
    let Some(mut row) = table.remove(&key) else {
        table.insert(key, COLUMNS.map(|column| (column.to_owned(), schema::random_value(column, random))).into());
        return "insert";
    };
    let (statement, key) = match (random.below(12), table.get_mut(&other_key)) {
        (0, _) => return "delete",
        (1, None) => ("change of key", other_key),
        (1..=3, Some(other)) => {
            let column = *random.pick(&UNIQUE);
            let theirs = other.insert(column.to_owned(), row[column].clone());
            row.extend(theirs.map(|value| (column.to_owned(), value)));
            ("swap", key)
        }
        _ => {
            let column = *random.pick(&COLUMNS);
            row.insert(column.to_owned(), schema::random_value(column, random));
            ("update", key)
        }
    };
    table.insert(key, row);
    statement
}
