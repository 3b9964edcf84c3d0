//! The newest events of a table, reduced to what advice needs. Columns are known by their numbers.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use gundb_core::tracked::{CARRIED, DELETED, INSERTED, UPDATED};
use serde::Deserialize;
use serde_json::{Map, Value};

/// Time within which the delete of a new row suggests a queue.
const SOON_MS: i64 = 3_600_000;
/// Maximum values of a column that is taken for a state.
const STATES_MAX: usize = 6;
/// Changes from which on something counts as a habit.
pub const TIMES_MIN: usize = 3;

/// Its transaction, time, type, key, mark and data.
#[derive(Deserialize)]
pub struct Event(Option<i64>, i64, String, String, bool, Map<String, Value>);

/// A change of a number.
pub struct NumberChange {
    pub transaction: i64,
    pub before: f64,
    pub after: f64,
}

#[derive(Default)]
pub struct History {
    /// Events that the application has caused, and the inserts among them.
    pub events: usize,
    pub inserts: usize,
    /// New rows that were soon deleted by a transaction that inserted none into the table.
    pub short_lives: usize,
    /// Transactions that have deleted some rows and inserted others.
    pub replacements: usize,
    pub steps: BTreeMap<usize, Vec<NumberChange>>,
    /// Updates by column: all, and those of transactions that inserted rows.
    pub updates: BTreeMap<usize, (usize, usize)>,
    /// The numbers that transactions have put into new rows or empty columns, also as the end of a text.
    pub numbers: Vec<(i64, usize, f64)>,
    /// Columns that change together, and of which only some pairs of values occur.
    pub pairs: Vec<(usize, usize)>,
    /// Columns whose new values are each one more than an earlier row's, or 1.
    pub counted: BTreeSet<usize>,
    /// The rows that live, as far as the events show them.
    pub rows: Vec<Row>,
}

type Row = Vec<Option<Value>>;

impl History {
    /// Reads events in their order.
    pub fn of(events: Vec<Event>, properties: &[&String]) -> History {
        let inserting: BTreeSet<i64> = events.iter().filter(|it| it.2 == INSERTED).filter_map(|it| it.0).collect();
        let (mut history, mut rows) = (History::default(), HashMap::<String, (Option<i64>, Row)>::new());
        let (mut states, mut inserted, mut replacing) = (Vec::new(), Vec::new(), BTreeSet::new());
        let mut together = BTreeMap::<(usize, usize), usize>::new();
        for Event(transaction, at_ms, kind, key, is_marked, mut data) in events {
            let transaction = transaction.filter(|_| kind != CARRIED);
            history.events += usize::from(transaction.is_some());
            if kind == DELETED {
                let is_short =
                    rows.remove(&key).and_then(|(born_ms, _)| born_ms).is_some_and(|ms| at_ms - ms < SOON_MS);
                let replaces = transaction.filter(|it| inserting.contains(it));
                history.short_lives += usize::from(is_short && replaces.is_none());
                replacing.extend(replaces);
                continue;
            }
            let (born_ms, row) = rows.entry(key).or_insert_with(|| (None, vec![None; properties.len()]));
            let mut changed = Vec::new();
            for (column, (property, cell)) in properties.iter().zip(row.iter_mut()).enumerate() {
                let Some(value) = data.remove(*property).filter(|value| cell.as_ref() != Some(value)) else { continue };
                transaction
                    .into_iter()
                    .for_each(|transaction| history.note(transaction, column, cell.as_ref(), &value));
                changed.extend((kind == UPDATED).then_some(column));
                *cell = Some(value);
            }
            for &column in &changed {
                let (all, marked) = history.updates.entry(column).or_default();
                (*all, *marked) = (*all + 1, *marked + usize::from(is_marked));
                changed
                    .iter()
                    .filter(|other| **other > column)
                    .for_each(|other| *together.entry((column, *other)).or_default() += 1);
            }
            if kind == INSERTED {
                *born_ms = transaction.map(|_| at_ms);
                history.inserts += usize::from(transaction.is_some());
                inserted.push((states.len(), transaction.is_some()));
            }
            states.push(row.clone());
        }
        history.replacements = replacing.len();
        together.retain(|pair, times| *times >= TIMES_MIN && lacks_pairs(&states, *pair));
        history.pairs = together.into_keys().collect();
        let values = |column: usize| {
            let states = &states;
            inserted
                .iter()
                .filter_map(move |(at, is_new)| Some((number_in(states[*at][column].as_ref()?)? as i64, *is_new)))
        };
        history.counted = (0..properties.len()).filter(|column| is_counted(values(*column))).collect();
        history.rows = rows.into_values().map(|(_, row)| row).collect();
        history
    }

    /// Returns the values of a column that are not empty.
    pub fn values(&self, column: usize) -> impl Iterator<Item = &Value> {
        self.rows
            .iter()
            .filter_map(move |row| row[column].as_ref())
            .filter(|it| !it.is_null() && **it != "" && **it != 0)
    }

    /// Returns true if a column numbers the rows without a gap, from 0 or 1 for each value of another.
    pub fn is_position(&self, column: usize, within: Option<usize>) -> bool {
        let mut lists = HashMap::<_, Vec<i64>>::new();
        for row in &self.rows {
            let number = row[column].as_ref().and_then(|it| it.as_i64().or_else(|| it.as_str()?.parse().ok()));
            lists.entry(within.and_then(|at| row[at].as_ref())).or_default().push(number.unwrap_or(-1));
        }
        lists.values_mut().for_each(|list| list.sort_unstable());
        lists.values().all(|list| [0, 1].iter().any(|first| list.iter().copied().eq((*first..).take(list.len()))))
            && self.rows.len() >= lists.len() + 2
    }

    fn note(&mut self, transaction: i64, column: usize, before: Option<&Value>, value: &Value) {
        match (before.and_then(Value::as_f64), value.as_f64()) {
            (Some(before), Some(after)) => {
                self.steps.entry(column).or_default().push(NumberChange { transaction, before, after })
            }
            _ => self.numbers.extend(number_in(value).map(|number| (transaction, column, number))),
        }
    }
}

/// Returns a number, or the one at the end of a text such as `INV 2027/0012`.
fn number_in(value: &Value) -> Option<f64> {
    let digits = || value.as_str().filter(|text| !text.contains(':'))?.rsplit(|c: char| !c.is_ascii_digit()).next();
    value.as_f64().or_else(|| digits()?.parse().ok())
}

/// Returns true if some values of two columns never meet. Of a column with many values, only emptiness counts.
fn lacks_pairs(states: &[Row], (one, other): (usize, usize)) -> bool {
    let known = Vec::from_iter(states.iter().filter_map(|row| Some([row[one].as_ref()?, row[other].as_ref()?])));
    let classes = [0, 1].map(|side| {
        let texts = Vec::from_iter(known.iter().map(|pair| pair[side].to_string()));
        let count = BTreeSet::from_iter(&texts).len();
        let is_empty = |text: String| ["null", "\"\"", "0"].contains(&text.as_str()).to_string();
        if count <= STATES_MAX && count * TIMES_MIN <= texts.len() {
            texts
        } else {
            texts.into_iter().map(is_empty).collect()
        }
    });
    let possible: usize = classes.iter().map(|all| BTreeSet::from_iter(all).len()).product();
    BTreeSet::from_iter(classes[0].iter().zip(&classes[1])).len() < possible
}

/// Takes the values of inserted rows, each with whether the application has inserted it.
fn is_counted(values: impl Iterator<Item = (i64, bool)>) -> bool {
    let (mut seen, mut new, mut following) = (BTreeSet::new(), 0, 0);
    for (value, is_new) in values {
        new += usize::from(is_new && value > 1);
        following += usize::from(is_new && value > 1 && seen.contains(&(value - 1)));
        seen.insert(value);
    }
    following >= 2 && following + 1 >= new && seen.len() >= TIMES_MIN
}
