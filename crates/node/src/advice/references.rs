//! References that no foreign key declares, guessed from names and from the values of rows.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use gundb_core::tracked::names::{
    has_word, is_named_like_choice, is_named_like_number, is_named_like_reference, snake_case, words,
};
use serde_json::Value;

use crate::advice::history::TIMES_MIN;
use crate::advice::numbers::is_named_like_count;
use crate::advice::schema::{Column, Schema, Table};

/// Words in the names of columns that say who.
const PEOPLE: [&str; 12] = [
    "actor",
    "assigned",
    "assignedto",
    "assignee",
    "author",
    "by",
    "creator",
    "editor",
    "owner",
    "reporter",
    "uid",
    "user",
];

/// Returns the words of a column's name, without a last `id`.
fn thing(column: &Column) -> Vec<String> {
    let mut words = words(&column.name);
    words.pop_if(|last| last == "id");
    words
}

pub fn is_person(column: &Column) -> bool {
    thing(column).last().is_some_and(|word| PEOPLE.contains(&word.as_str()))
}

pub fn is_reference(column: &Column) -> bool {
    column.parent.is_some()
        || column.is_exact && !column.has_sequence && (is_named_like_reference(&column.name) || is_person(column))
}

pub fn is_time(column: &Column) -> bool {
    column.kind.starts_with("timestamp")
        || column.is_exact && has_word(&column.name, &["unix", "created", "updated", "modification", "creation"])
}

/// Returns true if a row only says that two things belong together.
pub fn is_link(table: &Table) -> bool {
    let content = Vec::from_iter(table.columns.iter().filter(|column| !column.has_sequence && !is_time(column)));
    content.len() > 1 && content.iter().all(|column| is_reference(column))
}

/// Returns the table of such things, which are given in snake case.
pub fn table_of<'a>(schema: &'a Schema, thing: &str) -> Option<&'a Table> {
    let names =
        [thing.to_owned(), format!("{thing}s"), format!("{thing}es"), format!("{}ies", thing.trim_end_matches('y'))];
    schema.tables.iter().find(|table| names.contains(&table.snake_name))
}

/// Returns the table whose keys the name of a column suggests, and true if it says so plainly.
pub fn named_parent<'a>(schema: &'a Schema, table: &'a Table, column: &Column) -> Option<(&'a Table, bool)> {
    let (thing, has_id) = (thing(column), snake_case(&column.name).ends_with("_id"));
    let whole = thing.join("_");
    // A column named "comments" counts them.
    if !has_id && whole.ends_with('s') && !whole.ends_with("us") {
        return None;
    }
    // In action_task_step, task_id refers to action_task.
    let beginnings = table.snake_name.match_indices('_').map(|(end, _)| &table.snake_name[..end]);
    let mut of_family = beginnings.filter(|name| has_id && name.ends_with(&format!("_{whole}")));
    if let Some(parent) = of_family.find_map(|name| table_of(schema, name)).or_else(|| table_of(schema, &whole)) {
        return (parent.name != table.name).then_some((parent, has_id));
    }
    let abbreviated = || {
        let mut all =
            schema.tables.iter().filter(|it| it.snake_name.starts_with(&whole) && !it.snake_name.contains('_'));
        all.next().filter(|_| has_id && whole.len() >= "repo".len() && all.next().is_none())
    };
    let parent = (["parent", "root"].contains(&whole.as_str()).then_some(table))
        .or_else(|| {
            (1..thing.len()).find_map(|from| table_of(schema, &thing[from..].join("_"))).filter(|_| column.is_exact)
        })
        .or_else(abbreviated)
        .or_else(|| table_of(schema, "user").filter(|_| is_person(column)))?;
    Some((parent, false))
}

/// The keys that each transaction has given to new rows.
pub struct References<'a> {
    schema: &'a Schema,
    /// Names of the tables that other sites may not get.
    may_be_local: &'a BTreeSet<String>,
    /// The numbers of tables, by transaction and key.
    new_keys: HashMap<(i64, i64), Vec<usize>>,
}

impl<'a> References<'a> {
    pub fn of(schema: &'a Schema, may_be_local: &'a BTreeSet<String>) -> References<'a> {
        let mut new_keys = HashMap::<_, Vec<_>>::new();
        for (at, table) in schema.tables.iter().enumerate() {
            let key = table.key_column().filter(|key| table.columns[*key].has_sequence);
            for (transaction, _, number) in table.history.numbers.iter().filter(|it| Some(it.1) == key) {
                new_keys.entry((*transaction, *number as i64)).or_default().push(at);
            }
        }
        References { schema, may_be_local, new_keys }
    }

    /// Returns the table whose keys a column without a foreign key seems to hold, with the evidence.
    pub fn parent_of(&self, table: &'a Table, number: usize) -> Option<(&'a Table, &'static str)> {
        let column = Some(&table.columns[number]).filter(|it| it.parent.is_none() && !it.has_sequence)?;
        // Such a column refers to another table in each row.
        let has_type = |other: &Column| words(&other.name) == [thing(column), vec!["type".to_owned()]].concat();
        let has_values = table.history.values(number).next().is_some();
        let is_no_key = is_named_like_count(&column.name)
            || is_named_like_choice(&column.name)
            || is_named_like_number(&table.name, &column.name)
            || is_time(column);
        let may_hold_keys = column.is_exact && (is_named_like_reference(&column.name) || !is_no_key);
        let (parent, evidence) = match named_parent(self.schema, table, column) {
            _ if table.columns.iter().any(has_type) => return None,
            Some((parent, true)) => (parent, "its name says so"),
            Some((parent, false)) if has_values && !is_named_like_count(&column.name) => {
                (parent, "its name suggests it")
            }
            _ if !may_hold_keys => return None,
            _ if inherits(table, number) => (table, "its rows agree with those whose keys it holds"),
            _ => (self.inserted_along(table, number)?, "it gets the keys of rows that are inserted along with it"),
        };
        let key = &parent.columns[parent.key_column()?];
        let fits = key.kind == column.kind || key.is_exact && column.is_exact;
        let is_own_key = parent.name == table.name && key.name == column.name;
        (fits && !is_own_key && !self.may_be_local.contains(&parent.name)).then_some((parent, evidence))
    }

    /// Returns the only other table whose new keys a column gets, for at least half of its values.
    fn inserted_along(&self, table: &Table, number: usize) -> Option<&'a Table> {
        let inserted = table.history.numbers.iter().filter(|it| it.1 == number).map(|it| (it.0, it.2 as i64));
        let updated =
            table.history.steps.get(&number).into_iter().flatten().map(|it| (it.transaction, it.after as i64));
        let (mut values, mut keys) = (BTreeSet::new(), BTreeMap::<usize, BTreeSet<i64>>::new());
        for written @ (_, value) in inserted.chain(updated).filter(|(_, value)| *value > 0) {
            values.insert(value);
            self.new_keys
                .get(&written)
                .into_iter()
                .flatten()
                .for_each(|at| _ = keys.entry(*at).or_default().insert(value));
        }
        keys.retain(|_, keys| keys.len() >= TIMES_MIN && keys.len() * 2 >= values.len());
        let only = keys.keys().next().filter(|_| keys.len() == 1)?;
        Some(&self.schema.tables[*only]).filter(|parent| parent.name != table.name)
    }
}

/// Returns true if a column holds keys of other rows of its table, and each row repeats a value of that other row.
fn inherits(table: &Table, number: usize) -> bool {
    let Some(key) = table.key_column().filter(|key| *key != number) else { return false };
    let by_key =
        HashMap::<_, _>::from_iter(table.history.rows.iter().filter_map(|row| Some((row[key].as_ref()?, row))));
    let pairs =
        Vec::from_iter(table.history.rows.iter().filter_map(|row| Some((row, *by_key.get(row[number].as_ref()?)?))));
    let distinct = |at: usize| {
        BTreeSet::from_iter(pairs.iter().filter_map(|(row, _)| row[at].as_ref()).map(Value::to_string)).len()
    };
    let is_repeated = |at: usize| pairs.iter().all(|(row, parent)| row[at] == parent[at]) && distinct(at) > 1;
    distinct(number) >= TIMES_MIN
        && pairs.iter().all(|(row, parent)| row[number] != parent[number])
        && (0..table.columns.len()).any(is_repeated)
}
