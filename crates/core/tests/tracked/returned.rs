//! Writes that come back to tokyo after it has run step 1.

use std::collections::BTreeSet;

use gundb_core::migration::{Moment, ReturnedWrites};
use gundb_core::tracked::{Change, DELETED, DOUBT, Doubt, Loss, STEP, UPDATED};
use gundb_core::{Clock, Dot, Hlc, Lane, Run, StreamId};
use serde_json::json;
use uuid::Uuid;

use super::network::{LIMA, Network, PARIS, TOKYO, site_id};
use super::steps::{STREAM, step_now, with_a_row};

/// Returns true if the row is to be marked. All events of tokyo come back, and their epochs have this clock.
fn is_missed(network: &Network, moment: &Moment, reports: &[(Dot, Hlc)], context: &Clock) -> bool {
    let history = network.history();
    let mut writes = ReturnedWrites::new(STREAM);
    for change in history.changes().iter().filter(|change: &&Change| change.mark.site == site_id(TOKYO)) {
        writes.add("row", change, |_| Ok::<_, ()>(context.clone())).unwrap();
    }
    history.lacks_step(moment.step, writes.missed_by(moment, reports).get("row").unwrap_or(&BTreeSet::new()))
}

fn with_a_lost_write() -> (Network, Moment) {
    let mut network = with_a_row();
    let moment = step_now(&network);
    network.write(TOKYO, UPDATED, json!({"price": 2}));
    (network, moment)
}

/// The lost events are of run 1.
fn report(run: u64, hlc: Hlc) -> (Dot, Hlc) {
    let lane = Lane::new(Run::new(run).unwrap(), 0);
    (Dot { site: site_id(TOKYO), stream: StreamId(Uuid::max()), lane, seq: 1 }, hlc)
}

fn convert(network: &mut Network, site: usize) {
    network.append(site, network.new_id(), UPDATED, json!({"price": 20}), json!({STEP: 1}));
}

#[test]
fn write_is_missed_unless_the_author_had_it_and_its_results_are_here() {
    let (mut network, moment) = with_a_lost_write();
    assert!(is_missed(&network, &moment, &[], &Clock::new()));
    network.send(TOKYO, PARIS);
    let later = step_now(&network);
    assert!(!is_missed(&network, &later, &[], &Clock::new()));
    assert!(is_missed(&network, &Moment { lacking: [STREAM].into(), ..later }, &[], &Clock::new()));
}

#[test]
fn write_follows_a_script_only_if_it_has_seen_the_report() {
    let (network, moment) = with_a_lost_write();
    assert!(!is_missed(&network, &moment, &[report(1, Hlc::MIN)], &Clock::new()));
    let of_other_run = report(2, Hlc::MIN);
    assert!(is_missed(&network, &moment, &[of_other_run], &Clock::new()));
    assert!(!is_missed(&network, &moment, &[of_other_run], &Clock::from_iter([of_other_run.0])));
}

#[test]
fn script_of_a_lost_run_counts_once_a_later_event_of_the_stream_is_back() {
    let (mut network, moment) = with_a_lost_write();
    let reports = [report(1, Hlc::tick(network.events.last().unwrap().mark.hlc, 0).unwrap())];
    assert!(is_missed(&network, &moment, &reports, &Clock::new()));
    network.skew[TOKYO] = 1_000;
    network.write(TOKYO, UPDATED, json!({"seen": 2}));
    assert!(!is_missed(&network, &moment, &reports, &Clock::new()));
}

#[test]
fn only_a_conversion_that_has_seen_the_write_counts() {
    let (mut network, moment) = with_a_lost_write();
    convert(&mut network, LIMA);
    assert!(is_missed(&network, &moment, &[], &Clock::new()));
    network.send(TOKYO, LIMA);
    convert(&mut network, LIMA);
    assert!(!is_missed(&network, &moment, &[], &Clock::new()));
}

#[test]
fn mark_ends_when_another_follower_has_converted_all_that_it_doubts() {
    for has_write in [false, true] {
        let (mut network, _) = with_a_lost_write();
        if has_write {
            network.send(TOKYO, LIMA);
        }
        network.append(TOKYO, network.new_id(), UPDATED, json!({}), json!({STEP: 1, DOUBT: Doubt::PassedOver.name()}));
        convert(&mut network, LIMA);
        let history = network.history();
        let is_marked = history.beside_steps(|_| false).iter().any(|it| it.1 == Loss::OfStep(1, Doubt::PassedOver));
        assert_eq!(is_marked, !has_write);
    }
}

#[test]
fn deleted_rows_and_reverted_writes_need_no_script() {
    let (mut network, moment) = with_a_lost_write();
    network.write(PARIS, DELETED, json!({}));
    assert!(!is_missed(&network, &moment, &[], &Clock::new()));
    let (mut network, moment) = with_a_lost_write();
    network.revert(TOKYO, network.events.last().unwrap().id);
    assert!(!is_missed(&network, &moment, &[], &Clock::new()));
}
