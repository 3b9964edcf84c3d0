//! Reads free numbers for rows whose integers clash, from sequences and from the series of
//! [`gundb_core::tracked::renumbering`].

use crate::catalog::{self, Sequence};
use crate::error::Result;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::spi;
use crate::tracking::merge::writer::Writer;
use crate::tracking::table::Tracked;
use crate::tracking::table::constraints::UniqueIndex;
use crate::tracking::table::row_text::Row;
use gundb_core::tracked;
use gundb_core::tracked::clash_round::{FreeNumber, Offer};
use gundb_core::tracked::renumbering::{IndexedInteger, NumberedIndex, SeriesNumbers};
use std::collections::BTreeMap;

/// The numbers of one round of settlements.
pub struct Numbers {
    /// Numbered columns by their constraints.
    columns: BTreeMap<usize, Numbered>,
    pub in_series: SeriesNumbers,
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
    /// Returns the column of an index that is a running number.
    fn choose(tracked: &Tracked, index: &UniqueIndex, sequences: &[Sequence]) -> Result<Option<Numbered>> {
        let references = tracked.references();
        let table = catalog::qualified_name(tracked.table)?.table;
        let sequence_of = |name: &str| sequences.iter().find(|sequence| sequence.column == name);
        let integer = |&(at, place): &(usize, usize)| {
            let column = tracked.columns.iter().position(|column| column.place == place)?;
            let name = &tracked.columns[column].name;
            Some(IndexedInteger {
                name,
                column,
                at,
                has_sequence: sequence_of(name).is_some(),
                is_reference: references.contains(&place),
                is_in_key: tracked.key.contains(&column),
            })
        };
        let described = NumberedIndex {
            table: &table,
            first_step: tracked.declarations.choices().clash,
            width: index.width,
            integers: index.integers.iter().filter_map(integer).collect(),
        };
        let chosen = described.running_number(|one| catalog::runs_without_gaps(tracked.table, index.oid, one.at))?;
        Ok(chosen.map(|one| Numbered { column: one.column, at: one.at, sequence: sequence_of(one.name).cloned() }))
    }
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
        Ok(Numbers { columns, in_series: SeriesNumbers::default() })
    }

    /// Counts the numbers of a row that waits, which the writer has staged, and those of the other rows of its series.
    pub fn count(&mut self, writer: &mut Writer, key: &str, row: &Row) -> Result<()> {
        for (&constraint, numbered) in self.columns.iter().filter(|(_, numbered)| numbered.sequence.is_none()) {
            let Some(last) = writer.last_in_series(constraint, numbered.at)? else { continue };
            // SAFETY: a row of the table.
            let series = unsafe { writer.content.key(&last)? };
            for row in [&last, row] {
                let value = row.value(&writer.tracked.columns[numbered.column]);
                // SAFETY: a value of the column.
                let value = unsafe { writer.content.parsed(numbered.column, value)? };
                let number = tracked::number(&value).and_then(|value| value.to_i64());
                self.in_series.count(constraint, key, &series, number);
            }
        }
        Ok(())
    }

    /// Returns a number for either row of a clash, given the key of the one that waits.
    pub fn offer(&self, tracked: &Tracked, constraint: usize, key: &str) -> Result<Offer> {
        let Some(Numbered { column, sequence, .. }) = self.columns.get(&constraint) else { return Ok(Offer::Nothing) };
        let offer = |value| Offer::Number(FreeNumber { place: tracked.columns[*column].place, value });
        if let Some(sequence) = sequence {
            let next = attempt(LockTimeout::Short, || spi::as_table_owner(tracked.table, || sequence.next()))?;
            return Ok(next.map_or(Offer::Later, offer));
        }
        Ok(self.in_series.free(constraint, key).map_or(Offer::Nothing, offer))
    }
}
