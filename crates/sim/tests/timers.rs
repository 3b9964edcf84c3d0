//! Rules that wait for a timer, over simulated days. The cluster tests have one real case of each duty.

use gundb_core::StreamId;
use gundb_core::health::Check;
use gundb_core::milliseconds::DAY_MS;
use gundb_sim::fleet::{Fleet, HUB, STREAM};

const GATEWAY: usize = 1;
const A_DAY: Option<u64> = Some(DAY_MS);

fn hub_and_gateway() -> Fleet {
    let mut fleet = Fleet::new(1, None, false);
    fleet.add(HUB, true).unwrap();
    assert!(fleet.sync(GATEWAY).unwrap());
    fleet
}

/// Writes events, each in a transaction of its own.
fn write(fleet: &mut Fleet, at: usize, key: &str, count: usize) {
    (0..count).for_each(|_| drop(fleet.write(at, key, 1).unwrap()));
}

fn pass_a_week(fleet: &mut Fleet, has_lines: bool) {
    (0..7).for_each(|_| fleet.pass_days(1, has_lines).unwrap());
}

fn held(fleet: &Fleet, at: usize, key: &str) -> usize {
    fleet.nodes[at].site.select(StreamId::of_name(STREAM), |event| event.key.as_deref() == Some(key)).len()
}

#[track_caller]
fn retention_says(fleet: &Fleet, at: usize, part: &str) {
    let findings = fleet.nodes[at].site.findings().unwrap();
    let finding = findings.iter().find(|finding| finding.check == Check::Retention.name()).unwrap();
    let text = format!("{} {}", finding.status.name(), finding.message);
    assert!(text.contains(part), "{text:?} lacks {part:?}");
}

#[test]
fn site_without_a_keeper_waits_for_each_member_until_that_is_retired() {
    let mut fleet = hub_and_gateway();
    assert!(fleet.retain(HUB, STREAM, A_DAY, None).unwrap());
    write(&mut fleet, HUB, "a", 5);
    pass_a_week(&mut fleet, true);
    assert_eq!([held(&fleet, HUB, "a"), held(&fleet, GATEWAY, "a")], [1, 5]);
    assert!(!fleet.retain(GATEWAY, STREAM, Some(2 * DAY_MS), Some(HUB)).unwrap());

    write(&mut fleet, HUB, "b", 5);
    pass_a_week(&mut fleet, false);
    retention_says(&fleet, HUB, "WARNING Dropping old events of stream patients is held up: site site1.");
    assert_eq!(held(&fleet, HUB, "b"), 5);
    fleet.retire(HUB, GATEWAY).unwrap();
    pass_a_week(&mut fleet, false);
    assert_eq!(held(&fleet, HUB, "b"), 1);
}

#[test]
fn sites_that_name_each_other_while_apart_drop_nothing() {
    let mut fleet = hub_and_gateway();
    write(&mut fleet, HUB, "a", 5);
    fleet.sync(GATEWAY).unwrap();
    assert!(fleet.retain(HUB, STREAM, A_DAY, Some(GATEWAY)).unwrap());
    assert!(fleet.retain(GATEWAY, STREAM, A_DAY, Some(HUB)).unwrap());
    pass_a_week(&mut fleet, true);
    for at in [HUB, GATEWAY] {
        retention_says(&fleet, at, "cannot be each other's keeper");
        assert_eq!(held(&fleet, at, "a"), 5);
    }
}

#[test]
fn events_stay_that_the_keeper_has_dropped_itself() {
    let mut fleet = hub_and_gateway();
    fleet.write(HUB, "a", 10).unwrap();
    assert!(fleet.retain(GATEWAY, STREAM, A_DAY, Some(HUB)).unwrap());
    pass_a_week(&mut fleet, true);
    assert_eq!(held(&fleet, GATEWAY, "a"), 1);

    assert!(fleet.retain(GATEWAY, STREAM, None, None).unwrap());
    fleet.sync(GATEWAY).unwrap();
    write(&mut fleet, HUB, "b", 5);
    assert!(fleet.retain(HUB, STREAM, A_DAY, Some(GATEWAY)).unwrap());
    pass_a_week(&mut fleet, true);
    assert_eq!([held(&fleet, HUB, "a"), held(&fleet, HUB, "b")], [10, 1]);
}

#[test]
fn device_drops_nothing_until_its_peer_has_answered() {
    let mut fleet = Fleet::new(1, None, false);
    let device = fleet.add(HUB, false).unwrap();
    assert!(fleet.retain(device, STREAM, A_DAY, None).unwrap());
    write(&mut fleet, device, "a", 5);
    pass_a_week(&mut fleet, false);
    retention_says(&fleet, device, "held up: peer site0.");
    assert_eq!(held(&fleet, device, "a"), 5);
    pass_a_week(&mut fleet, true);
    assert_eq!([held(&fleet, HUB, "a"), held(&fleet, device, "a")], [5, 1]);
}

#[test]
fn forgotten_content_is_hidden_at_once_and_destroyed_after_the_waiting_time() {
    let mut fleet = hub_and_gateway();
    write(&mut fleet, GATEWAY, "anna", 3);
    fleet.sync(GATEWAY).unwrap();
    fleet.forget(HUB, "anna").unwrap();
    fleet.sync(GATEWAY).unwrap();
    let originals = |fleet: &Fleet| [HUB, GATEWAY].map(|at| fleet.nodes[at].site.forgetting.originals.len());
    fleet.pass_days(1, true).unwrap();
    assert_eq!((held(&fleet, HUB, "anna"), held(&fleet, GATEWAY, "anna"), originals(&fleet)), (0, 0, [3, 3]));
    pass_a_week(&mut fleet, true);
    assert_eq!(originals(&fleet), [0, 0]);
}

const A_MONTH: Option<u64> = Some(30 * DAY_MS);
const FIFTEEN_YEARS_MS: i64 = 15 * 365 * DAY_MS as i64;

#[test]
fn wrong_year_at_all_sites_deletes_nothing() {
    let mut fleet = hub_and_gateway();
    assert!(fleet.retain(HUB, STREAM, A_MONTH, None).unwrap());
    assert!(fleet.retain(GATEWAY, STREAM, A_MONTH, Some(HUB)).unwrap());
    write(&mut fleet, HUB, "a", 5);
    (0..2).for_each(|_| pass_a_week(&mut fleet, true));
    [HUB, GATEWAY].into_iter().for_each(|at| fleet.set_clock(at, FIFTEEN_YEARS_MS));
    for _ in 0..4 {
        fleet.pass(DAY_MS / 24);
        fleet.pass_days(0, true).unwrap();
    }
    assert_eq!([held(&fleet, HUB, "a"), held(&fleet, GATEWAY, "a")], [5, 5]);
    retention_says(&fleet, HUB, "WARNING This site still keeps 4 events");
    retention_says(&fleet, GATEWAY, "The system clock has jumped ahead");
}

#[test]
fn site_that_was_off_for_months_needs_an_approval_unless_it_has_a_keeper() {
    let mut fleet = hub_and_gateway();
    assert!(fleet.retain(HUB, STREAM, A_MONTH, None).unwrap());
    assert!(fleet.retain(GATEWAY, STREAM, A_MONTH, Some(HUB)).unwrap());
    write(&mut fleet, HUB, "a", 5);
    (0..9).for_each(|_| fleet.pass_days(7, true).unwrap());
    assert_eq!([held(&fleet, HUB, "a"), held(&fleet, GATEWAY, "a")], [5, 1]);
    retention_says(&fleet, GATEWAY, "OK");
    assert_eq!(fleet.approve_deletion(HUB, STREAM).unwrap(), Some(4));
    fleet.work(HUB).unwrap();
    assert_eq!(held(&fleet, HUB, "a"), 1);
    retention_says(&fleet, HUB, "OK");
}

#[test]
fn events_that_are_old_when_they_arrive_stay_for_a_week_with_a_warning() {
    let mut fleet = Fleet::new(1, None, false);
    assert!(fleet.retain(HUB, STREAM, A_MONTH, None).unwrap());
    let till = fleet.add(HUB, false).unwrap();
    fleet.set_clock(till, -FIFTEEN_YEARS_MS);
    write(&mut fleet, till, "a", 5);
    fleet.set_clock(till, 0);
    for _ in 0..7 {
        fleet.pass_days(1, true).unwrap();
        retention_says(&fleet, HUB, "WARNING 4 events of stream patients from before");
        assert_eq!(held(&fleet, HUB, "a"), 5);
    }
    pass_a_week(&mut fleet, true);
    assert_eq!(held(&fleet, HUB, "a"), 1);
    retention_says(&fleet, HUB, "OK");
}

#[test]
fn shorter_keep_and_a_copy_each_wait_a_day() {
    let mut fleet = Fleet::new(1, None, false);
    assert!(fleet.retain(HUB, STREAM, A_MONTH, None).unwrap());
    write(&mut fleet, HUB, "a", 5);
    (0..2).for_each(|_| pass_a_week(&mut fleet, false));
    assert!(fleet.retain(HUB, STREAM, Some(90_000), None).unwrap());
    let hours_later = |fleet: &mut Fleet, hours| {
        fleet.pass(hours * DAY_MS / 24);
        fleet.work(HUB).unwrap();
        held(fleet, HUB, "a")
    };
    assert_eq!(hours_later(&mut fleet, 23), 5);
    retention_says(&fleet, HUB, "keeps less than before");
    fleet.nodes[HUB].site.retention.place += 1;
    assert_eq!([2, 23].map(|hours| hours_later(&mut fleet, hours)), [5, 5]);
    retention_says(&fleet, HUB, "was restored");
    assert_eq!(hours_later(&mut fleet, 2), 1);
}

#[test]
fn call_after_a_restore_beats_the_slip_that_a_peer_brings_back() {
    let mut fleet = hub_and_gateway();
    write(&mut fleet, HUB, "a", 5);
    pass_a_week(&mut fleet, true);
    fleet.back_up(HUB);
    assert!(fleet.retain(HUB, STREAM, Some(90_000), None).unwrap());
    fleet.sync(GATEWAY).unwrap();
    fleet.pass(60_000);
    fleet.restore(HUB);
    assert!(fleet.retain(HUB, STREAM, None, None).unwrap());
    pass_a_week(&mut fleet, true);
    assert_eq!(held(&fleet, HUB, "a"), 5);
    retention_says(&fleet, HUB, "OK This site drops no events.");
}

#[test]
fn order_that_arrives_under_a_clock_that_is_ahead_is_carried_out_in_time() {
    let mut fleet = hub_and_gateway();
    write(&mut fleet, HUB, "anna", 1);
    fleet.forget(HUB, "anna").unwrap();
    fleet.set_clock(GATEWAY, FIFTEEN_YEARS_MS);
    fleet.sync(GATEWAY).unwrap();
    assert_eq!(fleet.nodes[GATEWAY].site.forgetting.originals.len(), 1);
    fleet.set_clock(GATEWAY, 0);
    pass_a_week(&mut fleet, true);
    assert!(fleet.nodes[GATEWAY].site.forgetting.originals.is_empty());
}

#[test]
fn dropping_a_peer_that_has_never_answered_waits_a_day_and_its_answer_does_not() {
    for is_dropped in [true, false] {
        let mut fleet = Fleet::new(1, None, false);
        let device = fleet.add(HUB, false).unwrap();
        assert!(fleet.retain(device, STREAM, A_DAY, None).unwrap());
        write(&mut fleet, device, "a", 5);
        pass_a_week(&mut fleet, false);
        if is_dropped {
            fleet.nodes[device].site.peering.as_mut().unwrap().peer = None;
        } else {
            fleet.sync(device).unwrap();
        }
        fleet.pass(DAY_MS / 2);
        fleet.work(device).unwrap();
        assert_eq!(held(&fleet, device, "a"), 5);
        retention_says(&fleet, device, if is_dropped { "never got them was dropped" } else { "held up: site site0" });
    }
}

#[test]
fn day_that_a_wrong_year_counts_for_deletes_nothing_by_itself() {
    let mut fleet = Fleet::new(1, None, false);
    assert!(fleet.retain(HUB, STREAM, A_DAY, None).unwrap());
    write(&mut fleet, HUB, "a", 5);
    for skew_ms in [0, FIFTEEN_YEARS_MS, 0] {
        fleet.set_clock(HUB, skew_ms);
        fleet.pass(4 * DAY_MS / 24);
        fleet.work(HUB).unwrap();
        assert_eq!(held(&fleet, HUB, "a"), 5);
    }
    pass_a_week(&mut fleet, false);
    assert_eq!(held(&fleet, HUB, "a"), 1);
}

#[test]
fn restored_keeper_accepts_no_gap_that_a_device_is_about_to_fill() {
    let mut fleet = Fleet::new(1, None, false);
    let [author, holder] = [(); 2].map(|()| fleet.add(HUB, false).unwrap());
    assert!(fleet.retain(author, STREAM, A_DAY, Some(HUB)).unwrap());
    fleet.pass_days(1, true).unwrap();
    fleet.back_up(HUB);
    write(&mut fleet, author, "a", 5);
    pass_a_week(&mut fleet, true);
    assert_eq!([held(&fleet, author, "a"), held(&fleet, holder, "a")], [1, 5]);
    fleet.restore(HUB);
    (0..2).for_each(|_| fleet.pass_days(0, true).unwrap());
    retention_says(&fleet, HUB, "CRITICAL");
    let refusal = gundb_site::retention::accept_gap(&mut fleet.nodes[HUB].site, STREAM).unwrap_err();
    assert!(refusal.detail.contains("\"site2\" has shown events of the gap"), "{refusal}");
    (0..2).for_each(|_| fleet.pass_days(1, true).unwrap());
    assert_eq!(held(&fleet, HUB, "a"), 5);
    retention_says(&fleet, HUB, "OK");
}

#[test]
fn slip_that_is_corrected_within_the_day_ends_no_probation() {
    let mut fleet = Fleet::new(1, None, false);
    assert!(fleet.retain(HUB, STREAM, A_MONTH, None).unwrap());
    let till = fleet.add(HUB, false).unwrap();
    fleet.set_clock(till, -FIFTEEN_YEARS_MS);
    write(&mut fleet, till, "a", 5);
    fleet.set_clock(till, 0);
    (0..2).for_each(|_| fleet.pass_days(1, true).unwrap());
    for keep_ms in [Some(90_000), A_MONTH] {
        assert!(fleet.retain(HUB, STREAM, keep_ms, None).unwrap());
        fleet.pass(DAY_MS / 2);
        fleet.work(HUB).unwrap();
    }
    (0..3).for_each(|_| fleet.pass_days(1, true).unwrap());
    assert_eq!(held(&fleet, HUB, "a"), 5);
    pass_a_week(&mut fleet, true);
    assert_eq!(held(&fleet, HUB, "a"), 1);
}

#[test]
fn restore_of_an_old_backup_announces_the_events_that_go_when_its_day_is_over() {
    // The window moves in steps, so the day of the backup matters.
    for days in 12..16 {
        let mut fleet = Fleet::new(1, None, false);
        assert!(fleet.retain(HUB, STREAM, Some(10 * DAY_MS), None).unwrap());
        for _ in 0..days {
            write(&mut fleet, HUB, "a", 3);
            fleet.pass_days(1, false).unwrap();
        }
        let before = held(&fleet, HUB, "a");
        fleet.nodes[HUB].site.retention.place += 1;
        fleet.pass_days(4, false).unwrap();
        retention_says(&fleet, HUB, "will be deleted from");
        assert_eq!(held(&fleet, HUB, "a"), before);
    }
}
