//! The epochs of a fleet whose devices restart often. `benches/epochs.sh` runs the ignored test.

use super::*;
use crate::store::tables::EPOCH;
use gundb_core::{Dot, Lane, Run, SiteId, StreamId};
use redb::{Builder, ReadableDatabase, ReadableTableMetadata, backends::InMemoryBackend};
use uuid::Uuid;

/// Returns the epochs of devices that write in turn: to a stream that all get, and to one that no other device gets.
fn fleet(devices: u64, restarts: u64, epochs_a_run: u64) -> impl Iterator<Item = (Epoch, StoredEpoch)> {
    let (mut shared, mut own) = (Clock::new(), vec![Clock::new(); devices as usize]);
    (0..devices * (restarts * epochs_a_run + 1)).map(move |turn| {
        let device = turn % devices;
        let step = turn / devices + device % epochs_a_run;
        let random = |text: String| StreamId::of_name(&text).0.as_u128();
        let site = SiteId(Uuid::from_u128(random(device.to_string())));
        let run = Run::new(random(format!("{device}/{}", step / epochs_a_run)) as u64 >> 16).unwrap();
        let number = step % epochs_a_run;
        let own = &mut own[device as usize];
        let clock = shared.join(own);
        let dot = Dot { site, stream: StreamId::of_name("gundb"), lane: Lane::new(run, 0), seq: number + 1 };
        shared.advance(&dot);
        own.advance(&Dot { stream: StreamId(site.0), seq: 500 * dot.seq, ..dot });
        (Epoch { site, run, number }, StoredEpoch { number, since: None, clock })
    })
}

/// Stores epochs one by one.
fn stored(epochs: impl Iterator<Item = (Epoch, StoredEpoch)>) -> Database {
    written(|table| epochs.for_each(|(run, epoch)| store(table, &run, vec![epoch]).unwrap()))
}

fn written(write: impl FnOnce(&mut Table<'_, Key, Value>)) -> Database {
    let database = Builder::new().create_with_backend(InMemoryBackend::new()).unwrap();
    tests::write(&database, write);
    database
}

/// Returns a copy in which each block has its whole clock.
fn without_baselines(database: &Database) -> Database {
    let table = database.begin_read().unwrap().open_table(EPOCH).unwrap();
    written(|copy| {
        for (key, block) in table.range(&baseline_key(u64::MAX)..).unwrap().map(|row| row.unwrap()) {
            copy.insert(key.value(), decode(&table, key.value(), block.value()).unwrap().encode().as_slice()).unwrap();
        }
    })
}

/// Returns the bytes of the table's rows, and of its pages.
fn size(database: &Database) -> (u64, u64) {
    let stats = database.begin_read().unwrap().open_table(EPOCH).unwrap().stats().unwrap();
    (stats.stored_bytes(), stats.stored_bytes() + stats.metadata_bytes() + stats.fragmented_bytes())
}

fn has(database: &Database, (id, epoch): &(Epoch, StoredEpoch)) -> bool {
    let block = block_of(&database.begin_read().unwrap().open_table(EPOCH).unwrap(), id).unwrap();
    let found = block.and_then(|block| block.find(&[id.number].into()).unwrap().pop());
    found.inspect(|found| assert_eq!(found, epoch)).is_some()
}

#[test]
fn runs_share_baselines_in_any_order_and_outlive_each_other() {
    let in_order: Vec<_> = fleet(20, 20, 2).collect();
    let mut by_site = in_order.clone();
    by_site.sort_by_key(|(id, _)| *id);
    for epochs in [in_order.iter().rev().cloned().collect(), by_site, in_order] {
        let database = stored(epochs.iter().cloned());
        assert!(epochs.iter().all(|epoch| has(&database, epoch)));
        assert!(size(&database).0 < size(&without_baselines(&database)).0 / 2);
        let (deleted, kept) = epochs.split_at(epochs.len() / 2);
        tests::write(&database, |table| {
            deleted.iter().for_each(|(id, _)| delete(table, id, [id.number].into()).unwrap())
        });
        assert!(kept.iter().all(|epoch| has(&database, epoch)) && !deleted.iter().any(|epoch| has(&database, epoch)));
    }
}

#[test]
fn compacting_gives_baselines_to_an_older_file() {
    let database = without_baselines(&stored(fleet(20, 20, 2)));
    let (before, _) = size(&database);
    for _ in 0..2 {
        pack_all(&database).unwrap();
        assert!(fleet(20, 20, 2).all(|epoch| has(&database, &epoch)) && size(&database).0 < before / 2);
    }
}

#[test]
#[ignore = "a benchmark"]
fn size_of_a_year_of_a_hundred_devices() {
    for epochs_a_run in [1, 7] {
        let database = stored(fleet(100, 52, epochs_a_run));
        assert!(fleet(100, 52, epochs_a_run).step_by(97).all(|epoch| has(&database, &epoch)));
        let [with, without] = [size(&database), size(&without_baselines(&database))]
            .map(|(rows, pages)| format!("{:.1} MB in pages of {:.1} MB", rows as f64 / 1e6, pages as f64 / 1e6));
        println!("edge store, {epochs_a_run} a run: {with}; without baselines {without}");
    }
}
