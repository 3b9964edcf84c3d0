//! Runs the seeds of CI for a fleet with all features. `make sim KIND=fleet` runs more.

use gundb_core::health::Status;
use gundb_core::milliseconds::DAY_MS;
use gundb_sim::Counts;
use gundb_sim::fleet::{
    CRITICAL_SHOWS, Feature, Fleet, HELD_BEFORE_DROPPED, HUB, Mutation, REVOKED_EVENTS_REVERTED, SENT_BEFORE_DROPPED,
    SHUT_OUT, STREAM, run,
};

#[test]
fn fleet_with_all_features_comes_to_rest() {
    let mut counts = Counts::default();
    for seed in (1..=10).chain([14]) {
        counts.add(&run(seed, None, false).unwrap_or_else(|failure| panic!("seed {seed} fails: {failure}")));
    }
    let actions = ["order to forget", "revocation", "restore", "key changed", "stick with a lie", "clock ahead"];
    let outcomes = ["dropped", "reported destroyed", "revoked site refused", "critical site reported", "cut"];
    for kind in Feature::ALL.map(|(_, name)| name).iter().chain(&actions).chain(&outcomes) {
        assert!(counts.hits.contains_key(kind), "never happened: {kind}");
    }
}

#[test]
fn rare_lives_of_a_restored_site_come_to_rest() {
    for (seed, case) in [
        (301_745, "it has forgotten a revoked site"),
        (400_024, "it lacks events that their author has lost too"),
        (401_016, "it collects a lane with forgotten events"),
        (401_268, "it keeps a named event that the shop has dropped"),
        (403_927, "it cannot collect events on which those of their holder depend"),
        (500_225, "it collects the events of a device that has joined after the backup"),
        (501_302, "a device behind its gap has the later orders of a request, but not the first"),
        (501_424, "a device holds events that a revocation after the restore excludes"),
        (700_649, "those events are of a table, whose cuts go on"),
        (1_005_489, "those events are orders, and the device has dropped what they name"),
    ] {
        run(seed, None, false).unwrap_or_else(|failure| panic!("{case}: {failure}"));
    }
}

#[test]
fn same_seed_reproduces_the_same_run() {
    assert_eq!(run(2, None, false), run(2, None, false));
}

#[test]
fn hub_takes_the_reports_of_a_device_behind_a_shop_after_its_key_has_changed() {
    let mut fleet = Fleet::new(1, None, false);
    let shop = fleet.add(HUB, true).unwrap();
    fleet.sync(shop).unwrap();
    assert!(fleet.retain(shop, STREAM, Some(DAY_MS), Some(HUB)).unwrap());
    (0..3).for_each(|_| drop(fleet.write(shop, "anna", 1).unwrap()));
    (0..5).for_each(|_| fleet.pass_days(1, true).unwrap());
    let device = fleet.add(shop, false).unwrap();
    let at_hub = |fleet: &mut Fleet| {
        (0..2).for_each(|_| fleet.pass_days(1, true).unwrap());
        fleet.nodes[HUB].site.reports_finding().unwrap().status
    };
    assert_eq!(at_hub(&mut fleet), Status::Warning, "the device lacks the events that the shop has dropped");
    fleet.change_key(device);
    fleet.attend(device).unwrap();
    assert_eq!(at_hub(&mut fleet), Status::Ok);
}

#[test]
fn site_behind_a_gap_is_not_done_with_an_order_of_which_it_has_only_a_part() {
    let mut fleet = Fleet::new(1, None, false);
    let shop = fleet.add(HUB, true).unwrap();
    let device = fleet.add(shop, false).unwrap();
    fleet.write(HUB, "ben", 1).unwrap();
    fleet.write(shop, "ben", 1).unwrap();
    fleet.pass_days(1, true).unwrap();
    assert!(fleet.retain(shop, STREAM, Some(DAY_MS), Some(HUB)).unwrap());
    fleet.write(HUB, "anna", 3).unwrap();
    for day in 0..6 {
        if day == 5 {
            fleet.forget(HUB, "ben").unwrap();
        }
        fleet.pass_days(1, false).unwrap();
        fleet.sync(shop).unwrap();
    }
    // Each step checks that nobody reports the content as destroyed while the device has it.
    let of_ben = |fleet: &Fleet| {
        fleet.nodes[device]
            .site
            .select(gundb_core::StreamId::of_name(STREAM), |one| one.key.as_deref() == Some("ben"))
            .len()
    };
    (0..5).for_each(|_| fleet.pass_days(1, true).unwrap());
    assert_eq!(of_ben(&fleet), 1);
    fleet.attend(device).unwrap();
    fleet.pass_days(1, true).unwrap();
    assert_eq!(of_ben(&fleet), 0);
}

#[test]
fn each_planted_fault_breaks_its_property() {
    // The search begins at the first seed that is known to catch each.
    for (mutation, property, first) in [
        (Mutation::SilentPeerNotAwaited, SENT_BEFORE_DROPPED, 10),
        (Mutation::GateOpen, HELD_BEFORE_DROPPED, 1),
        (Mutation::ReportLacksChecks, CRITICAL_SHOWS, 2),
        (Mutation::RevokedSiteAdmitted, SHUT_OUT, 2),
        (Mutation::LateEventsStay, REVOKED_EVENTS_REVERTED, 41),
    ] {
        let failure = (first..first + 200).find_map(|seed| run(seed, Some(mutation), false).err());
        assert_eq!(failure.map(|failure| failure.property), Some(property), "{mutation:?}");
    }
}
