//! Runs the seeds of CI for the account of delivery. `make sim KIND=delivery` runs more.

use gundb_sim::Counts;
use gundb_sim::delivery::{Mutation, NO_FALSE_ALARM, STALE_IS_TOLD, STRANDED_IS_TOLD, run};

#[test]
fn change_reaches_the_hub_or_a_site_on_its_way_warns() {
    let mut counts = Counts::default();
    for seed in 1..=40 {
        counts.add(&run(seed, None, false).unwrap_or_else(|failure| panic!("seed {seed} fails: {failure}")));
    }
    let changes = ["scope granted", "scope withdrawn", "trust changed", "push narrowed", "own filter narrowed"];
    let warnings = ["warning of stranded changes", "warning of a stale scope", "rest without a warning"];
    for kind in changes.iter().chain(&warnings).chain(&["notice at the hub", "notice behind a relay"]) {
        assert!(counts.hits.contains_key(kind), "never happened: {kind}");
    }
    assert_eq!(run(1, None, false), run(1, None, false));
}

#[test]
fn each_planted_fault_is_caught() {
    for (mutation, property) in [
        (Mutation::PeersFilterIgnored, STRANDED_IS_TOLD),
        (Mutation::OwnFilterIgnored, STRANDED_IS_TOLD),
        (Mutation::TrustIgnored, STRANDED_IS_TOLD),
        (Mutation::SourceIgnored, STALE_IS_TOLD),
        (Mutation::NoticesUnsaid, STALE_IS_TOLD),
        (Mutation::NoticesStay, NO_FALSE_ALARM),
        (Mutation::ConfirmationsIgnored, NO_FALSE_ALARM),
    ] {
        let mut failures = (1..=500).filter_map(|seed| run(seed, Some(mutation), false).err());
        assert!(failures.any(|failure| failure.property == property), "{mutation:?}");
    }
}
