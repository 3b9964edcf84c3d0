//! The rows that a script means at a follower, and the writes that its step has missed.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::migration::Moment;
use gundb_core::tracked::{ADD, Change, Doubt, INSERTED, Loss, STEP, UPDATED};
use gundb_core::{Hlc, Run, StreamId};
use serde_json::json;
use uuid::Uuid;

use super::network::{LIMA, Network, PARIS, TOKYO, site_id};

pub const STREAM: StreamId = StreamId(Uuid::nil());

/// Paris is the author, and all sites have one row.
pub fn with_a_row() -> Network {
    let mut network = Network::default();
    network.write(PARIS, INSERTED, json!({"price": 1, "seen": 1}));
    network.meet();
    network
}

fn last_stamp(network: &Network) -> Hlc {
    network.events.last().unwrap().mark.hlc
}

/// Returns step 1 at tokyo, whose script has just ended at paris.
pub fn step_now(network: &Network) -> Moment {
    let run = Run::new(1).unwrap();
    Moment {
        step: 1,
        author: site_id(PARIS),
        run,
        hlc: Hlc::tick(last_stamp(network), 0).unwrap(),
        context: network.held[PARIS].iter().map(|mark| mark.dot(STREAM)).collect(),
        lacking: [].into(),
        reported: BTreeMap::new(),
        reported_in: None,
        is_unproven: false,
        here: (site_id(TOKYO), run),
    }
}

fn passes_over(moment: &Moment, network: &Network) -> Option<bool> {
    let changes: Vec<Change> = network.history().changes().to_vec();
    moment.passes_over(&changes, STREAM)
}

#[test]
fn script_passes_over_a_row_that_the_author_has_written_since() {
    let mut network = with_a_row();
    let moment = step_now(&network);
    assert_eq!(passes_over(&moment, &network), None);
    network.write(PARIS, UPDATED, json!({"price": 2}));
    assert_eq!(passes_over(&moment, &network), Some(false));
}

#[test]
fn own_writes_are_never_later_and_are_doubted_beside_a_later_one() {
    let mut network = with_a_row();
    let moment = step_now(&network);
    network.write(TOKYO, UPDATED, json!({"price": 2}));
    assert_eq!(passes_over(&moment, &network), None);
    network.write(PARIS, UPDATED, json!({"seen": 2}));
    assert_eq!(passes_over(&moment, &network), Some(true));
}

#[test]
fn write_of_another_follower_is_later_once_it_has_reported_the_step() {
    let mut network = with_a_row();
    let mut moment = step_now(&network);
    let reported = Hlc::tick(moment.hlc, 0).unwrap();
    network.write(LIMA, UPDATED, json!({"price": 2}));
    assert_eq!(passes_over(&moment, &network), None);
    moment.reported.insert(site_id(LIMA), last_stamp(&network));
    assert_eq!(passes_over(&moment, &network), None);
    moment.reported.insert(site_id(LIMA), reported);
    assert_eq!(passes_over(&moment, &network), Some(false));
}

#[test]
fn own_write_from_before_a_restore_is_in_doubt_unless_its_run_has_reported_the_step() {
    let mut network = with_a_row();
    let mut moment = step_now(&network);
    let lost_run = moment.here.1;
    moment.here.1 = Run::new(2).unwrap();
    moment.reported.insert(site_id(TOKYO), last_stamp(&network));
    network.write(TOKYO, UPDATED, json!({"price": 2}));
    for (reported_in, is_in_doubt) in [(Run::new(3), true), (Some(lost_run), false)] {
        assert_eq!(passes_over(&Moment { reported_in, ..moment.clone() }, &network), Some(is_in_doubt));
    }
}

#[test]
fn write_that_is_concurrent_with_a_step_is_a_loss_unless_it_is_quiet() {
    for (written, has_seen_step, wanted) in [("price", false, 1), ("seen", false, 0), ("price", true, 0)] {
        let mut network = with_a_row();
        network.append(PARIS, network.new_id(), UPDATED, json!({"price": 100}), json!({STEP: 1}));
        if has_seen_step {
            network.meet();
        }
        network.write(TOKYO, UPDATED, json!({written: 2}));
        let history = network.history();
        let losses = Vec::from_iter(history.beside_steps(|column| column == "seen").into_iter().map(|(_, loss)| loss));
        assert_eq!(losses, vec![Loss::OfStep(1, Doubt::Concurrent); wanted], "{written} {has_seen_step}");
    }
}

#[test]
fn write_is_a_loss_if_the_step_has_converted_only_another_column_again() {
    let mut network = with_a_row();
    network.write(TOKYO, UPDATED, json!({"phone": "555"}));
    network.write(TOKYO, UPDATED, json!({"price": 2}));
    network.append(PARIS, network.new_id(), UPDATED, json!({"cents": 100, "phone": "unknown"}), json!({STEP: 1}));
    network.meet();
    network.append(TOKYO, network.new_id(), UPDATED, json!({"cents": 200}), json!({STEP: 1}));
    let history = network.history();
    let losses = history.beside_steps(|_| false);
    assert_eq!(Vec::from_iter(losses.iter().map(|(one, _)| &*one.other.write().unwrap().values[0].0)), ["phone"]);
}

#[test]
fn two_followers_lose_nothing_by_one_step_unless_they_give_different_values() {
    for (other, wanted) in [(15, 0), (16, 1)] {
        let mut network = with_a_row();
        network.append(TOKYO, network.new_id(), UPDATED, json!({"price": 15}), json!({STEP: 1}));
        network.append(LIMA, network.new_id(), UPDATED, json!({"price": other}), json!({STEP: 1}));
        let history = network.history();
        assert_eq!(history.beside_steps(|_| false).len(), wanted);
        assert_eq!(history.lost_numbers(|_| true, |_| false).len(), wanted);
    }
}

#[test]
fn write_is_a_loss_if_only_an_overwritten_conversion_has_seen_it() {
    let mut network = with_a_row();
    let convert = |network: &mut Network, site, total| {
        network.append(site, network.new_id(), UPDATED, json!({"total": total}), json!({STEP: 1}));
    };
    network.write(TOKYO, UPDATED, json!({"price": 2}));
    network.write(LIMA, UPDATED, json!({"amount": 3}));
    convert(&mut network, PARIS, 1);
    // The second conversion also disagrees with the first.
    for (follower, total, missed) in [(TOKYO, 2, &["amount"][..]), (LIMA, 3, &["price", "total"])] {
        network.send(PARIS, follower);
        convert(&mut network, follower, total);
        let history = network.history();
        let losses = history.beside_steps(|_| false);
        let columns = BTreeSet::from_iter(losses.iter().map(|(one, _)| &*one.other.write().unwrap().values[0].0));
        assert_eq!(Vec::from_iter(columns), missed);
    }
    network.meet();
    convert(&mut network, LIMA, 6);
    assert!(network.history().beside_steps(|_| false).is_empty());
}

#[test]
fn additions_of_one_step_at_two_followers_are_a_loss_unless_one_knew_the_other() {
    for (has_seen, wanted) in [(false, 1), (true, 0)] {
        let mut network = with_a_row();
        for follower in [TOKYO, LIMA] {
            network.append(follower, network.new_id(), UPDATED, json!({ADD: {"stock": 7}}), json!({STEP: 1}));
            if has_seen {
                network.meet();
            }
        }
        assert_eq!(network.history().beside_steps(|_| false).len(), wanted);
    }
}
