//! The table of epochs. Each row has one epoch, packed together with later epochs of the same run. Baselines
//! come first, under keys that no run has.
//!
//! Invariant: an epoch is in the last row of its run whose number does not exceed its own.

use gundb_core::epochs::{Baselines, EpochBlock, StoredEpoch, pack, repack};
use gundb_core::{Clock, Epoch};
use redb::{Database, ReadableTable, Table};
use std::collections::BTreeSet;
use std::ops::Bound;

use crate::error::{Error, Result};
use crate::store::reader::WriteTables;
use crate::store::tables::{epoch_bytes, epoch_number};

/// Maximum rows of a run that are packed at once.
const ROWS_MAX: usize = 1_000;

type Key = &'static [u8; 30];
type Value = &'static [u8];

/// Returns the row that would contain the epoch.
pub fn block_of(table: &impl ReadableTable<Key, Value>, epoch: &Epoch) -> Result<Option<EpochBlock>> {
    let (first, last) = (epoch_bytes(&Epoch { number: 0, ..*epoch }), epoch_bytes(epoch));
    let found = table.range(&first..=&last)?.next_back().transpose()?;
    found.map(|(key, block)| decode(table, key.value(), block.value())).transpose()
}

fn decode(table: &impl ReadableTable<Key, Value>, key: &[u8; 30], block: &[u8]) -> Result<EpochBlock> {
    let Some(id) = EpochBlock::baseline_of(block) else {
        return EpochBlock::decode(epoch_number(key), block).map_err(Error::damaged);
    };
    let baseline = table.get(&baseline_key(id))?.ok_or_else(|| Error::damaged("a baseline of epochs is missing"))?;
    let baseline = Clock::decode(baseline.value()).map_err(Error::damaged)?;
    EpochBlock::decode_relative(epoch_number(key), block, &baseline).map_err(Error::damaged)
}

fn baseline_key(id: u64) -> [u8; 30] {
    of_run(&[0; 30], id)
}

struct BaselineRows<'a, 't>(&'a mut Table<'t, Key, Value>);

impl Baselines for BaselineRows<'_, '_> {
    type Error = Error;

    fn around(&self, id: u64) -> Result<Vec<(u64, Clock)>> {
        let between = |first, last| self.0.range(&baseline_key(first)..=&baseline_key(last));
        let mut found = Vec::new();
        for row in between(0, id)?.next_back().into_iter().chain(between(id + 1, u64::MAX)?.next()) {
            let (key, clock) = row?;
            found.push((epoch_number(key.value()), Clock::decode(clock.value()).map_err(Error::damaged)?));
        }
        Ok(found)
    }

    fn add(&mut self, id: u64, clock: &Clock) -> Result<()> {
        Ok(self.0.insert(&baseline_key(id), clock.encode().as_slice()).map(drop)?)
    }
}

/// Writes a block's row.
fn put(table: &mut Table<'_, Key, Value>, key: &[u8; 30], block: &EpochBlock) -> Result<()> {
    let bytes = block.encode_relative(&mut BaselineRows(table))?.unwrap_or_else(|| block.encode());
    Ok(table.insert(key, bytes.as_slice()).map(drop)?)
}

/// Replaces the later epochs in the row of `before`, without searching for a baseline again.
fn replace_later(
    table: &mut Table<'_, Key, Value>,
    key: &[u8; 30],
    before: &EpochBlock,
    block: &EpochBlock,
) -> Result<()> {
    let relative = table.get(key)?.and_then(|row| {
        EpochBlock::baseline_of(row.value())?;
        Some([row.value().strip_suffix(before.later.as_slice())?, &block.later].concat())
    });
    Ok(table.insert(key, relative.unwrap_or_else(|| block.encode()).as_slice()).map(drop)?)
}

/// Stores epochs of the run to which `run` belongs.
pub fn store(table: &mut Table<'_, Key, Value>, run: &Epoch, mut epochs: Vec<StoredEpoch>) -> Result<()> {
    epochs.sort_by_key(|epoch| epoch.number);
    let key = |number| epoch_bytes(&Epoch { number, ..*run });
    while let Some(first) = epochs.first().map(|epoch| epoch.number) {
        // Epochs from the next row's number on belong to that row.
        let next = match table.range(&key(first.saturating_add(1))..=&key(u64::MAX))?.next() {
            Some(row) => Some(epoch_number(row?.0.value())),
            None => None,
        };
        let rest = epochs.split_off(epochs.partition_point(|epoch| next.is_none_or(|next| epoch.number < next)));
        let before = block_of(table, &Epoch { number: first, ..*run })?;
        let blocks = match before.clone() {
            Some(before) => before.with_epochs(epochs).map_err(Error::damaged)?,
            None => pack(epochs),
        };
        for block in &blocks {
            match before.as_ref().filter(|before| before.first == block.first) {
                Some(before) => replace_later(table, &key(block.first.number), before, block)?,
                None => put(table, &key(block.first.number), block)?,
            }
        }
        epochs = rest;
    }
    Ok(())
}

/// Returns the numbers of a run's stored epochs, from `first` on and less than `end`.
pub fn numbers(table: &impl ReadableTable<Key, Value>, first: &Epoch, end: u64) -> Result<BTreeSet<u64>> {
    let (mut numbers, mut before) = (BTreeSet::new(), end);
    while before > first.number
        && let Some(block) = block_of(table, &Epoch { number: before - 1, ..*first })?
    {
        numbers.extend(numbers_in(&block)?.range(first.number..end));
        before = block.first.number;
    }
    Ok(numbers)
}

fn numbers_in(block: &EpochBlock) -> Result<BTreeSet<u64>> {
    Ok(block.beginnings().map_err(Error::damaged)?.into_iter().map(|(number, _)| number).collect())
}

/// Deletes epochs of the run to which `run` belongs.
pub fn delete(table: &mut Table<'_, Key, Value>, run: &Epoch, mut numbers: BTreeSet<u64>) -> Result<()> {
    let key = |number| epoch_bytes(&Epoch { number, ..*run });
    while let Some(&number) = numbers.last()
        && let Some(block) = block_of(table, &Epoch { number, ..*run })?
    {
        let kept = &numbers_in(&block)? - &numbers.split_off(&block.first.number);
        table.remove(&key(block.first.number))?;
        for block in repack(&[block], &kept).map_err(Error::damaged)? {
            put(table, &key(block.first.number), &block)?;
        }
    }
    Ok(())
}

/// Packs the epochs of a file written by an older release, which has one row per epoch, or no baselines.
pub fn pack_all(database: &Database) -> Result<()> {
    let mut transaction = database.begin_write()?;
    transaction.set_two_phase_commit(true);
    {
        let table = &mut WriteTables::open(&transaction)?.epoch;
        let mut after = Bound::Excluded(baseline_key(u64::MAX));
        while let Some((last, rows)) = unpacked(table, after)? {
            if rows.len() > 1 {
                let run = last;
                for block in &rows {
                    table.remove(&of_run(&run, block.first.number))?;
                }
                for block in pack(rows.into_iter().map(|block| block.first).collect()) {
                    put(table, &of_run(&run, block.first.number), &block)?;
                }
            } else if let Some(block) = rows.first() {
                put(table, &last, block)?;
            }
            after = Bound::Excluded(last);
        }
    }
    Ok(transaction.commit()?)
}

/// Returns the key of another epoch of the same run.
fn of_run(key: &[u8; 30], number: u64) -> [u8; 30] {
    let mut key = *key;
    key[22..].copy_from_slice(&number.to_be_bytes());
    key
}

/// Returns the next rows of one run that have a single epoch each, or one row with several, and the key of the last
/// of them. None at the end of the table.
fn unpacked(
    table: &impl ReadableTable<Key, Value>,
    after: Bound<[u8; 30]>,
) -> Result<Option<([u8; 30], Vec<EpochBlock>)>> {
    let mut found: Option<([u8; 30], Vec<EpochBlock>)> = None;
    for row in table.range((after.as_ref(), Bound::Unbounded))? {
        let (key, block) = row?;
        let (key, block) = (*key.value(), decode(table, key.value(), block.value())?);
        let (last, rows) = found.get_or_insert((key, Vec::new()));
        if last[..22] != key[..22] || !block.later.is_empty() && !rows.is_empty() || rows.len() >= ROWS_MAX {
            break;
        }
        *last = key;
        let is_packed = !block.later.is_empty();
        rows.push(block);
        if is_packed {
            break;
        }
    }
    Ok(found)
}

#[cfg(test)]
mod fleet_tests;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::tables::EPOCH;
    use gundb_core::{Clock, Dot, Lane, Run, SiteId, StreamId};
    use redb::{Builder, ReadableDatabase, ReadableTableMetadata, backends::InMemoryBackend};
    use uuid::Uuid;

    fn run(number: u64) -> Epoch {
        Epoch { site: SiteId(Uuid::from_u128(7)), run: Run::new(number).unwrap(), number: 0 }
    }

    fn epoch(number: u64) -> StoredEpoch {
        let lane = Lane::new(Run::new(3).unwrap(), 0);
        let dot = Dot { site: SiteId(Uuid::from_u128(1)), stream: StreamId::of_name("s"), lane, seq: number + 1 };
        StoredEpoch { number, since: None, clock: Clock::from_iter([dot]) }
    }

    /// Checks that exactly the expected epochs of two runs are found. Returns the number of rows.
    fn check(database: &Database, held: impl Fn(u64) -> bool) -> u64 {
        let table = database.begin_read().unwrap().open_table(EPOCH).unwrap();
        for (run_number, number) in [1, 2].into_iter().flat_map(|run| (0..2_000).map(move |number| (run, number))) {
            let block = block_of(&table, &Epoch { number, ..run(run_number) }).unwrap();
            let found = block.map_or(Vec::new(), |block| block.find(&[number].into()).unwrap());
            assert_eq!(found, held(number).then(|| epoch(number)).into_iter().collect::<Vec<_>>());
        }
        table.len().unwrap()
    }

    pub(super) fn write(database: &Database, write: impl FnOnce(&mut Table<'_, Key, Value>)) {
        let transaction = database.begin_write().unwrap();
        write(&mut transaction.open_table(EPOCH).unwrap());
        transaction.commit().unwrap();
    }

    #[test]
    fn epochs_stored_in_any_order_are_found_and_use_few_rows() {
        let database = Builder::new().create_with_backend(InMemoryBackend::new()).unwrap();
        let mut numbers = (0..1_000).map(|number| 2 * number).collect::<Vec<_>>();
        // Most epochs arrive in order, some blocks of them late.
        numbers[300..900].rotate_left(250);
        write(&database, |table| {
            for of_delivery in numbers.chunks(7) {
                for run_number in [1, 2] {
                    store(table, &run(run_number), of_delivery.iter().copied().map(epoch).collect()).unwrap();
                }
            }
        });
        // A delivery that arrives late for a full block adds at most one row.
        assert!(check(&database, |number| number % 2 == 0) < 100);
    }

    #[test]
    fn a_file_of_an_earlier_release_is_read_and_packed() {
        let database = Builder::new().create_with_backend(InMemoryBackend::new()).unwrap();
        write(&database, |table| {
            for (run_number, number) in [1, 2].into_iter().flat_map(|run| (0..1_500).map(move |number| (run, number))) {
                let key = epoch_bytes(&Epoch { number, ..run(run_number) });
                table.insert(&key, epoch(number).clock.encode().as_slice()).unwrap();
            }
        });
        let held = |number| number < 1_500;
        assert_eq!(check(&database, held), 3_000);
        pack_all(&database).unwrap();
        let packed = check(&database, held);
        assert!(packed < 40);
        pack_all(&database).unwrap();
        assert_eq!(check(&database, held), packed);
    }
}
