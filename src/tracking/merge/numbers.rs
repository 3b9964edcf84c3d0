//! Free numbers for rows whose integers clash.
//!
//! A *series* is the rows that agree in all columns of a unique index but its numbered one, such as the items of one
//! list. It is known by the key of its row with the greatest number.

use crate::catalog::{self, Sequence};
use crate::error::Result;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::spi;
use crate::tracking::merge::writer::Writer;
use crate::tracking::table::Tracked;
use crate::tracking::table::constraints::UniqueIndex;
use crate::tracking::table::row_text::Row;
use gundb_core::tracked::names::{is_named_like_number, is_named_like_reference};
use gundb_core::tracked::{self, FirstStep};
use std::collections::BTreeMap;

/// Endings of names whose values may have no gaps, and yet stand for something: the first users, or the last years.
const THINGS: [&str; 14] = [
    "user", "member", "owner", "person", "account", "role", "group", "team", "year", "quarter", "month", "week", "day",
    "hour",
];

/// The numbers of one round of settlements.
pub struct Numbers {
    /// Numbered columns by their constraints.
    columns: BTreeMap<usize, Numbered>,
    /// The series of each waiting row, by constraint and key.
    series: BTreeMap<(usize, String), String>,
    /// The greatest number that is in use, by constraint and series.
    greatest: BTreeMap<(usize, String), i64>,
}

/// The column of a unique index that gets a new number in a clash.
struct Numbered {
    /// Number of the column in the tracked table.
    column: usize,
    /// Position in the index.
    at: usize,
    sequence: Option<Sequence>,
}

impl Numbered {
    /// Returns the column of an index that is a running number. Among several columns that takes evidence: any other
    /// integer may refer to something, and another number would refer to something else.
    fn choose(tracked: &Tracked, index: &UniqueIndex, sequences: &[Sequence]) -> Result<Option<Numbered>> {
        let references = tracked.references();
        let table = catalog::qualified_name(tracked.table)?.table;
        let name = |numbered: &Numbered| &tracked.columns[numbered.column].name;
        let candidate = |&(at, place): &(usize, usize)| {
            let column = tracked.columns.iter().position(|column| column.place == place)?;
            let sequence = sequences.iter().find(|sequence| sequence.column == tracked.columns[column].name).cloned();
            (!references.contains(&place) && !tracked.key.contains(&column)).then_some(Numbered {
                column,
                at,
                sequence,
            })
        };
        let evidence = |one: &Numbered| {
            (one.sequence.is_some(), is_named_like_number(&table, name(one)), !is_named_like_reference(name(one)))
        };
        let Some(best) = index.integers.iter().filter_map(candidate).max_by_key(|one| (evidence(one), one.at)) else {
            return Ok(None);
        };
        let (has_sequence, has_name, may_be_number) = evidence(&best);
        let is_thing = THINGS.iter().any(|thing| name(&best).to_lowercase().ends_with(thing));
        let has_no_gaps = || catalog::runs_without_gaps(tracked.table, index.oid, best.at);
        let is_number = has_sequence
            || has_name
            || tracked.declarations.choices().clash == Some(FirstStep::Renumber)
            || may_be_number && (index.width == 1 || !is_thing && has_no_gaps()?);
        Ok(is_number.then_some(best))
    }
}

/// The number that a row can get.
pub enum Offer {
    Number {
        column: usize,
        value: i64,
    },
    Nothing,
    /// The column's sequence has no value now.
    Later,
}

impl Numbers {
    /// Chooses the numbered column of each index.
    pub fn of(tracked: &Tracked) -> Result<Numbers> {
        let sequences = catalog::sequences_of(tracked.table)?;
        let mut columns = BTreeMap::new();
        for constraint in tracked.unique_constraints() {
            let chosen = Numbered::choose(tracked, tracked.unique_index(constraint)?, &sequences)?;
            columns.extend(chosen.map(|numbered| (constraint, numbered)));
        }
        Ok(Numbers { columns, series: BTreeMap::new(), greatest: BTreeMap::new() })
    }

    /// Counts the numbers of a row that waits, which the writer has staged, and those of the other rows of its series.
    pub fn count(&mut self, writer: &mut Writer, key: &str, row: &Row) -> Result<()> {
        for (&constraint, numbered) in self.columns.iter().filter(|(_, numbered)| numbered.sequence.is_none()) {
            let Some(last) = writer.last_in_series(constraint, numbered.at)? else { continue };
            // SAFETY: a row of the table.
            let series = unsafe { writer.content.key(&last)? };
            let greatest = self.greatest.entry((constraint, series.clone())).or_insert(i64::MIN);
            for row in [&last, row] {
                let value = row.value(&writer.tracked.columns[numbered.column]);
                // SAFETY: a value of the column.
                let value = unsafe { writer.content.parsed(numbered.column, value)? };
                *greatest = tracked::number(&value).and_then(|value| value.to_i64()).unwrap_or(i64::MIN).max(*greatest);
            }
            self.series.insert((constraint, key.to_owned()), series);
        }
        Ok(())
    }

    /// Returns a number for either row of a clash, given the key of the one that waits.
    pub fn offer(&mut self, tracked: &Tracked, constraint: usize, key: &str) -> Result<Offer> {
        let Some(Numbered { column, sequence, .. }) = self.columns.get(&constraint) else { return Ok(Offer::Nothing) };
        let column = *column;
        if let Some(sequence) = sequence {
            let next = attempt(LockTimeout::Short, || spi::as_table_owner(tracked.table, || sequence.next()))?;
            return Ok(next.map_or(Offer::Later, |value| Offer::Number { column, value }));
        }
        let next = self.greatest_mut(constraint, key).and_then(|greatest| greatest.checked_add(1));
        Ok(next.map_or(Offer::Nothing, |value| Offer::Number { column, value }))
    }

    /// Records that a row has got the number that was offered.
    pub fn take(&mut self, constraint: usize, key: &str) {
        if let Some(greatest) = self.greatest_mut(constraint, key) {
            *greatest += 1;
        }
    }

    fn greatest_mut(&mut self, constraint: usize, key: &str) -> Option<&mut i64> {
        let series = self.series.get(&(constraint, key.to_owned()))?;
        self.greatest.get_mut(&(constraint, series.clone()))
    }
}
