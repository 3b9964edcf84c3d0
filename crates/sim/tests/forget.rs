//! Runs the seeds of CI for forgetting. `make sim-forget` runs more.

use gundb_sim::Counts;
use gundb_sim::forget::{Mutation, run};

#[test]
fn sites_come_to_rest_with_nothing_left_of_what_was_forgotten() {
    let mut counts = Counts::default();
    for seed in 1..=48 {
        counts.add(&run(seed, None, false).unwrap_or_else(|failure| panic!("seed {seed} fails: {failure}")));
    }
    let actions = ["order by key", "order by ids", "revert", "repeated id", "open transaction", "appended anew"];
    let faults =
        ["restore", "old stick", "filter narrowed", "forged: takes all", "forged: alters", "forged: malformed"];
    let outcomes = ["came shortened", "recall", "withheld from protocol 1", "reported destroyed", "reported stable"];
    for kind in actions.iter().chain(&faults).chain(&outcomes) {
        assert!(counts.hits.contains_key(kind), "never happened: {kind}");
    }
}

/// Returns the counts of a seed whose life is too rare for the seeds above.
fn rare(seed: u64) -> Counts {
    run(seed, None, false).unwrap_or_else(|failure| panic!("seed {seed} fails: {failure}"))
}

#[test]
fn order_of_which_a_restore_has_left_only_the_recall_is_reported_and_can_be_closed() {
    assert!(rare(15_891).hits.contains_key("order lost"));
}

#[test]
fn author_of_a_repeated_id_is_awaited_although_its_event_came_shortened() {
    assert!(rare(17_561).hits.contains_key("came shortened"));
}

#[test]
fn second_order_of_a_thief_does_not_shield_a_late_event() {
    assert!(rare(7_620).hits.contains_key("forged: takes nothing"));
}

#[test]
fn same_seed_reproduces_the_same_run() {
    assert_eq!(run(1, None, false), run(1, None, false));
}

#[test]
fn every_planted_fault_is_caught() {
    for (mutation, property) in [
        (Mutation::DestroyedAtOnce, "content stays for the waiting time"),
        (Mutation::LastOrderCounts, "equal clocks mean equal events, views and digests"),
        (Mutation::OrderBlocksItsRun, "nothing waits or is refused"),
        (Mutation::LateEventsNotNamed, "a site is reported destroyed only if that was true"),
        (Mutation::OrdersNotCut, "nothing forgotten shows or stands in an order"),
        (Mutation::KeyStays, "nothing is left at rest"),
        (Mutation::RestoreUnnoticed, "no acknowledgement counts after a restore"),
        (Mutation::OpenTransactionsIgnored, "a site is reported destroyed only if that was true"),
        (Mutation::EverybodyTrusted, "the hub keeps what a stolen device orders away"),
    ] {
        let is_caught = |seed| run(seed, Some(mutation), false).is_err_and(|failure| failure.property == property);
        assert!((1..=1_000).any(is_caught), "{mutation:?}");
    }
}
