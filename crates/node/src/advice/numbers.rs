//! Advice on the numbers that rows count in: series and sums.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use gundb_core::tracked::is_named_like_reference;
use gundb_core::tracked::schema::is_counter;

use crate::advice::history::{Step, TIMES_MIN};
use crate::advice::references::{is_reference, parent_of};
use crate::advice::schema::{Column, Schema, Table};

/// Words in the names of numbers that count things, and of those that are set rather than added to.
const COUNTING: [&str; 12] =
    ["num", "nb", "count", "total", "balance", "stock", "hits", "views", "visits", "votes", "likes", "editcount"];
const CHOSEN: [&str; 33] = [
    "status", "state", "type", "kind", "level", "priority", "position", "order", "sort", "rank", "mode", "flag",
    "flags", "price", "rate", "rating", "ratio", "percent", "lft", "rgt", "rght", "left", "right", "depth", "year",
    "len", "size", "is", "time", "date", "unix", "stage", "weight",
];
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
    fn takers(&self, steps: &[Step], number: impl Fn(&Step) -> f64) -> Vec<Place> {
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

    pub fn judge(&self, table: &Table, number: usize, steps: &[Step]) -> Option<Verdict> {
        let column = &table.columns[number];
        let is_time = steps.iter().all(|step| step.after > 1e9);
        if table.is_unique(&column.name) || column.parent.is_some() || is_time {
            return None;
        }
        let of = |(table, column): &Place| &self.schema.tables[*table].columns[*column];
        let counts =
            is_counter(&column.name) || has_word(column, &COUNTING) && !has_word(column, &["next", "last", "max"]);
        let mut takers = [self.takers(steps, |step| step.after), self.takers(steps, |step| step.before)].concat();
        let points_to_new_row = takers.iter().any(|place| of(place).has_sequence) && !counts;
        takers.retain(|place| !of(place).has_sequence && of(place).parent.is_none());
        takers.sort_by_key(|place| !self.schema.tables[place.0].is_unique(&of(place).name));
        let is_pointer = points_to_new_row && takers.iter().all(|place| is_named_like_reference(&of(place).name));
        let rises = steps.iter().all(|step| step.after > step.before);
        let is_free = column.is_exact && !column.is_tied && (counts || !has_word(column, &CHOSEN));
        let is_small = steps.len() >= TIMES_MIN && steps.iter().all(|step| (step.after - step.before).abs() <= SMALL);
        let is_by_one = is_small && steps.iter().all(|step| (step.after - step.before).abs() == 1.0);
        let is_flag = steps.iter().all(|step| step.before + step.after == steps[0].before + steps[0].after);
        let is_booked = || !self.takers(steps, |step| step.after - step.before).is_empty();
        match takers.first() {
            _ if is_pointer => None,
            Some(taker) if rises && !counts && is_free && ["int4", "int8"].contains(&column.kind.as_str()) => {
                Some(Verdict::Series(*taker))
            }
            _ if is_named_like_reference(&column.name) => None,
            _ if !counts && (is_reference(column) || parent_of(self.schema, table, number).is_some()) => None,
            _ if is_free && (counts || !is_flag && (is_by_one || is_booked())) => Some(Verdict::Sum),
            _ if is_free && !is_flag && is_small => Some(Verdict::Unclear),
            _ => (counts || !is_flag && is_booked()).then_some(Verdict::Computed),
        }
    }
}

fn rounded(number: f64) -> u64 {
    (number.abs() * 1_000.0).round() as u64
}

pub fn has_word(column: &Column, words: &[&str]) -> bool {
    column.name.to_lowercase().split('_').any(|word| words.contains(&word))
}
