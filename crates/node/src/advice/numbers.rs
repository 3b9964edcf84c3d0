//! Advice on the numbers that rows count in: series and sums.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use gundb_core::tracked::names::{
    has_word, is_counter, is_named_like_choice, is_named_like_number, is_named_like_reference, words,
};

use crate::advice::history::{NumberChange, TIMES_MIN};
use crate::advice::references::{is_reference, named_parent};
use crate::advice::schema::{Schema, Table};

/// Words in the names of numbers that count things.
const COUNTING: [&str; 12] =
    ["num", "nb", "count", "total", "balance", "stock", "hits", "views", "visits", "votes", "likes", "editcount"];
/// The greatest step that is small by itself.
const SMALL: f64 = 10.0;

/// A column, by its numbers in the schema and in its table.
pub type Place = (usize, usize);

pub enum Verdict {
    /// Its values go into this column.
    Series(Place),
    Sum,
    /// Moves in small steps, as a count does, and as a choice from a short list does.
    Unclear,
    /// Transactions that insert rows compute it, in a way that is not known.
    Computed,
}

/// The numbers that each transaction has put into rows.
pub struct Numbers<'a> {
    schema: &'a Schema,
    written: HashMap<(i64, u64), BTreeSet<Place>>,
}

impl<'a> Numbers<'a> {
    pub fn of(schema: &'a Schema) -> Numbers<'a> {
        let steps = schema.tables.iter().flat_map(|table| table.history.steps.values().flatten());
        let (stepping, mut written) =
            (BTreeSet::from_iter(steps.map(|it| it.transaction)), HashMap::<_, BTreeSet<_>>::new());
        for (at, table) in schema.tables.iter().enumerate() {
            for (transaction, column, number) in table.history.numbers.iter().filter(|it| stepping.contains(&it.0)) {
                written.entry((*transaction, rounded(*number))).or_default().insert((at, *column));
            }
        }
        Numbers { schema, written }
    }

    /// Returns the columns that have got a number of nearly all of these steps.
    fn takers(&self, steps: &[NumberChange], number: impl Fn(&NumberChange) -> f64) -> Vec<Place> {
        let mut times = BTreeMap::<Place, usize>::new();
        for place in steps.iter().filter_map(|it| self.written.get(&(it.transaction, rounded(number(it))))).flatten() {
            *times.entry(*place).or_default() += 1;
        }
        times
            .into_iter()
            .filter(|(_, times)| *times >= 2 && times * 5 >= steps.len() * 4)
            .map(|(place, _)| place)
            .collect()
    }

    pub fn judge(&self, table: &Table, number: usize, steps: &[NumberChange]) -> Option<Verdict> {
        let column = &table.columns[number];
        if table.is_unique(&column.name) || column.parent.is_some() || column.has_sequence {
            return None;
        }
        let counts = is_named_like_count(&column.name);
        let is_free = column.is_exact && !column.is_tied && (counts || !is_named_like_choice(&column.name));
        if steps.is_empty() {
            return (is_free && is_surely_count(table, &column.name)).then_some(Verdict::Sum);
        }
        if steps.iter().all(|step| step.after > 1e9) {
            // It is a time.
            return None;
        }
        let of = |(table, column): &Place| &self.schema.tables[*table].columns[*column];
        let mut takers = [self.takers(steps, |step| step.after), self.takers(steps, |step| step.before)].concat();
        let points_to_new_row = takers.iter().any(|place| of(place).has_sequence) && !counts;
        takers.retain(|place| !of(place).has_sequence && of(place).parent.is_none());
        takers.sort_by_key(|place| !self.schema.tables[place.0].is_unique(&of(place).name));
        let is_pointer = points_to_new_row && takers.iter().all(|place| is_named_like_reference(&of(place).name));
        let is_small = steps.len() >= TIMES_MIN && steps.iter().all(|step| (step.after - step.before).abs() <= SMALL);
        let is_flag = steps.iter().all(|step| step.before + step.after == steps[0].before + steps[0].after);
        // A counter rises evenly. A reference jumps, and a flag makes the same step in each row.
        let is_even = |step: &&NumberChange| {
            step.after - step.before == steps[steps.len() - 1].after - steps[steps.len() - 1].before
        };
        let rises = steps.iter().all(|step| step.after > step.before)
            && steps.iter().filter(is_even).count() * 5 >= steps.len() * 4
            && !is_flag;
        let is_booked = || !self.takers(steps, |step| step.after - step.before).is_empty();
        match takers.first() {
            _ if is_pointer => None,
            Some(taker) if rises && !counts && is_free && ["int4", "int8"].contains(&column.kind.as_str()) => {
                Some(Verdict::Series(*taker))
            }
            _ if is_named_like_reference(&column.name) => None,
            _ if !counts && (is_reference(column) || named_parent(self.schema, table, column).is_some()) => None,
            _ if is_free && (counts || !is_flag && is_booked()) => Some(Verdict::Sum),
            _ if is_free && !is_flag && is_small => Some(Verdict::Unclear),
            _ => (counts || !is_flag && is_booked()).then_some(Verdict::Computed),
        }
    }
}

fn rounded(number: f64) -> u64 {
    (number.abs() * 1_000.0).round() as u64
}

pub fn is_named_like_count(column: &str) -> bool {
    is_counter(column) || has_word(column, &COUNTING) && !has_word(column, &["next", "last", "max"])
}

/// Returns true if the name alone is reason to ask, although the number has never changed.
fn is_surely_count(table: &Table, column: &str) -> bool {
    let counts_things = matches!(&words(column)[..], [first, _, ..] if ["num", "nb"].contains(&first.as_str()));
    is_counter(column) || counts_things && is_named_like_count(column) && !is_named_like_number(&table.name, column)
}
