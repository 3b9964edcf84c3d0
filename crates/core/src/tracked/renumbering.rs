//! Free numbers for rows whose integers clash.
//!
//! A *series* is the rows that agree in all columns of a unique index but its numbered one, such as the items of one
//! list. It is known by the key of its row with the greatest number.

use std::collections::BTreeMap;

use super::FirstStep;
use super::names::{is_named_like_number, is_named_like_reference};

/// Endings of names whose values may have no gaps, and yet stand for something: the first users, or the last years.
const THINGS: [&str; 14] = [
    "user", "member", "owner", "person", "account", "role", "group", "team", "year", "quarter", "month", "week", "day",
    "hour",
];

/// An integer column of a unique index.
#[derive(Debug, Clone, Copy, Default)]
pub struct IndexedInteger<'a> {
    /// Name of the column.
    pub name: &'a str,
    /// Number of the column in the tracked table.
    pub column: usize,
    /// Position in the index.
    pub at: usize,
    /// True if a sequence gives its values.
    pub has_sequence: bool,
    /// True if it is declared to refer to other rows.
    pub is_reference: bool,
    /// True if it is part of the table's key.
    pub is_in_key: bool,
}

/// A unique index whose rows may be renumbered.
#[derive(Debug, Clone)]
pub struct NumberedIndex<'a> {
    /// Name of its table.
    pub table: &'a str,
    /// The table's option `clash`.
    pub first_step: Option<FirstStep>,
    /// Number of the columns and expressions in its key.
    pub width: usize,
    /// The integers among them.
    pub integers: Vec<IndexedInteger<'a>>,
}

impl<'a> NumberedIndex<'a> {
    /// Returns the column that is a running number. Among several columns that takes evidence: any other integer may
    /// refer to something, and another number would refer to something else. `has_no_gaps` reads the whole table.
    pub fn running_number<E>(
        &self,
        has_no_gaps: impl FnOnce(&IndexedInteger) -> Result<bool, E>,
    ) -> Result<Option<IndexedInteger<'a>>, E> {
        let evidence = |one: &IndexedInteger| {
            (one.has_sequence, is_named_like_number(self.table, one.name), !is_named_like_reference(one.name))
        };
        let candidates = self.integers.iter().filter(|one| !one.is_reference && !one.is_in_key);
        let Some(best) = candidates.max_by_key(|one| (evidence(one), one.at)) else { return Ok(None) };
        let (has_sequence, has_name, may_be_number) = evidence(best);
        let is_thing = THINGS.iter().any(|thing| best.name.to_lowercase().ends_with(thing));
        let is_number = has_sequence
            || has_name
            || self.first_step == Some(FirstStep::Renumber)
            || may_be_number && (self.width == 1 || !is_thing && has_no_gaps(best)?);
        Ok(is_number.then_some(*best))
    }
}

/// The numbers that are in use in the series of waiting rows, during one round of settlements.
#[derive(Debug, Default)]
pub struct SeriesNumbers {
    /// The series of each waiting row, by constraint and key.
    series: BTreeMap<(usize, String), String>,
    /// The greatest number that is in use, by constraint and series.
    greatest: BTreeMap<(usize, String), i64>,
}

impl SeriesNumbers {
    /// Counts a number in the series of the waiting row with a key.
    pub fn count(&mut self, constraint: usize, key: &str, series: &str, number: Option<i64>) {
        let greatest = self.greatest.entry((constraint, series.to_owned())).or_insert(i64::MIN);
        *greatest = number.unwrap_or(i64::MIN).max(*greatest);
        self.series.insert((constraint, key.to_owned()), series.to_owned());
    }

    /// Returns the next free number in the series of a waiting row.
    pub fn free(&self, constraint: usize, key: &str) -> Option<i64> {
        self.greatest.get(&self.series_of(constraint, key)?)?.checked_add(1)
    }

    /// Records that a row has got that number.
    pub fn take(&mut self, constraint: usize, key: &str) {
        if let Some(greatest) = self.series_of(constraint, key).and_then(|series| self.greatest.get_mut(&series)) {
            *greatest += 1;
        }
    }

    fn series_of(&self, constraint: usize, key: &str) -> Option<(usize, String)> {
        Some((constraint, self.series.get(&(constraint, key.to_owned()))?.clone()))
    }
}
