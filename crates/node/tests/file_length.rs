//! The store's file grows with its contents, and stays a valid file of redb.

use std::fs;
use std::path::Path;

use gundb_node::{Durability, Edge, Kind, Options};
use redb::ReadableDatabase;
use tempfile::tempdir;

use crate::support::{Random, create, event, open, seed};

fn length(store: &Path) -> u64 {
    fs::metadata(store.join("gundb.redb")).unwrap().len()
}

/// Appends up to 60 kB.
fn append(edge: &Edge, random: &mut Random) {
    let data = format!(r#"{{"text": "{}"}}"#, "x".repeat(random.below(6_000) as usize));
    edge.append((0..=random.below(10)).map(|_| event("s", "Noted", "k", &data)).collect(), None).unwrap();
}

/// Fills a store to 10 MB, past five doublings. Returns the greatest growth by one append.
fn greatest_step(options: Options, reopens_percent: u64) -> u64 {
    let mut random = Random(seed());
    let directory = tempdir().unwrap();
    let store = directory.path();
    let mut edge = Edge::create(store, "a", options).unwrap();
    edge.create_stream("s", false).unwrap();
    let mut greatest = 0;
    while length(store) < 10 << 20 {
        let before = length(store);
        if random.percent(reopens_percent) {
            edge.close().unwrap();
            edge = Edge::open(store, options).unwrap();
        }
        append(&edge, &mut random);
        greatest = greatest.max(length(store).saturating_sub(before));
    }
    assert_eq!(edge.verify().unwrap(), Vec::<String>::new());
    greatest
}

#[test]
fn file_of_a_running_store_grows_in_small_steps() {
    let step = greatest_step(Options::default(), 0);
    assert!(step <= 1 << 20, "{step}");
}

#[test]
fn file_of_a_store_that_is_often_closed_grows_in_small_steps() {
    let step = greatest_step(Options::default(), 10);
    assert!(step <= 1 << 20, "{step}");
}

#[test]
fn file_of_a_lazy_store_does_not_double() {
    // Up to 2 MB of pages wait in the cache, and are written at once.
    let step = greatest_step(Options { durability: Durability::Lazy, ..Options::default() }, 0);
    assert!(step <= 3 << 20, "{step}");
}

#[test]
fn redb_opens_the_file_of_a_closed_store_and_a_copy_of_an_open_one() {
    let mut random = Random(seed());
    let directory = tempdir().unwrap();
    let (file, copy) = (directory.path().join("gundb.redb"), directory.path().join("copy"));
    create(directory.path(), "a").create_stream("s", false).unwrap();
    for _ in 0..10 {
        let edge = open(directory.path());
        (0..5).for_each(|_| append(&edge, &mut random));
        fs::copy(&file, &copy).unwrap();
        edge.close().unwrap();
        redb::Database::open(&copy).unwrap().check_integrity().unwrap();
        // This refuses a file that needs a repair.
        redb::ReadOnlyDatabase::open(&file).unwrap().begin_read().unwrap();
    }
}

#[test]
fn truncated_file_is_refused_and_left_as_it_is() {
    let mut random = Random(seed());
    let directory = tempdir().unwrap();
    let edge = create(directory.path(), "a");
    edge.create_stream("s", false).unwrap();
    (0..20).for_each(|_| append(&edge, &mut random));
    edge.close().unwrap();
    let file = directory.path().join("gundb.redb");
    let whole = fs::read(&file).unwrap();
    for kept in [whole.len() - 1, whole.len() - 4_096, whole.len() / 2, 4_096, 0] {
        fs::write(&file, &whole[..kept]).unwrap();
        let error = Edge::open(directory.path(), Options::default()).err().unwrap();
        assert!(error.kind == Kind::Damaged, "{kept}: {error:?}");
        assert!(fs::read(&file).unwrap() == whole[..kept], "{kept}");
    }
}
