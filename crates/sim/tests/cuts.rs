//! Runs the seeds of CI for cuts of a table's history. `make sim KIND=cuts` runs more.

use gundb_sim::Counts;
use gundb_sim::cuts::{CHANGES_NO_ROW, FOLD_OF_ALL, Mutation, run};

#[test]
fn table_loses_history_and_never_rows() {
    let mut counts = Counts::default();
    // Few runs have a cut by a second closing site.
    for seed in (1..=40).chain([96]) {
        counts.add(&run(seed, None, false).unwrap_or_else(|failure| panic!("seed {seed} fails: {failure}")));
    }
    let writes = ["insert", "update", "amount", "total", "delete", "revert", "revert refused", "yield", "repeated id"];
    let cuts = ["cut", "cut lowered", "cut after a crash", "cut covers holes", "closing site changed", "dropped"];
    let breaks = ["crash within a cut", "pause within a cut"];
    let sites = ["join without the table", "restore", "retired", "ends complete"];
    let checks = ["compared with all events", "compared with equal events", "read copy compared"];
    for kind in writes.iter().chain(&cuts).chain(&breaks).chain(&sites).chain(&checks) {
        assert!(counts.hits.contains_key(kind), "never happened: {kind}");
    }
    assert_eq!(run(1, None, false), run(1, None, false));
}

#[test]
fn each_planted_fault_is_caught() {
    for (mutation, property) in [
        (Mutation::OldEventsReverted, FOLD_OF_ALL),
        (Mutation::LaterRevertsIgnored, CHANGES_NO_ROW),
        (Mutation::CutNotLowered, CHANGES_NO_ROW),
        (Mutation::MembersNotAwaited, FOLD_OF_ALL),
    ] {
        let mut failures = (1..=500).filter_map(|seed| run(seed, Some(mutation), false).err());
        assert!(failures.any(|failure| failure.property == property), "{mutation:?}");
    }
}
