//! Runs the seeds of CI for tracked tables. `make sim-tables` runs more.

use gundb_sim::Counts;
use gundb_sim::tables::{Mutation, run};

#[test]
fn sites_come_to_rest_with_equal_rows_that_keep_every_constraint() {
    let mut counts = Counts::default();
    for seed in 1..=20 {
        counts.add(&run(seed, None, false).unwrap_or_else(|failure| panic!("seed {seed} fails: {failure}")));
    }
    let statements = ["insert", "update", "swap", "change of key", "delete", "revert", "closing"];
    let clashes = ["clash: undone", "clash: null", "clash: marked", "clash: renumbered", "clash: removed"];
    let rows = ["event for a locked row", "write to a late row", "patched from recent events"];
    for kind in statements.iter().chain(&clashes).chain(&rows) {
        assert!(counts.hits.contains_key(kind), "never happened: {kind}");
    }
}

#[test]
fn same_seed_reproduces_the_same_run() {
    assert_eq!(run(1, None, false), run(1, None, false));
}

#[test]
fn columns_of_a_check_written_or_undone_apart_are_caught() {
    for mutation in [Mutation::WrittenApart, Mutation::UndoneApart] {
        let failure = (1..=300).find_map(|seed| run(seed, Some(mutation), false).err());
        assert_eq!(failure.map(|failure| failure.property), Some("every constraint is kept"), "{mutation:?}");
    }
}
