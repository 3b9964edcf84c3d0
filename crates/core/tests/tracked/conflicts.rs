//! Writes that lost, and events that no table can have written.

use gundb_core::tracked::ConflictKind::{self, Clash, Deleted, Overwritten, Same, Twice};
use gundb_core::tracked::{ADD, CLOSES, DELETED, INSERTED, LATE, RowConflict, UPDATED, YIELDED};
use serde_json::{Value, json};
use uuid::Uuid;

use super::clashes::{code, mildest, numbered};
use super::network::{LIMA, Network, PARIS, TAGS, TOKYO};
use super::specification::tags;

/// Returns sites that all have one row.
fn shared_row() -> Network {
    let mut network = Network::default();
    network.write(PARIS, INSERTED, json!({"code": "a"}));
    network.meet();
    network
}

/// Returns the kind, the winner, the loser and the lost values of each conflict.
fn conflicts(network: &Network) -> Vec<(ConflictKind, Uuid, Uuid, Value)> {
    let summary = |one: &RowConflict<'_>| {
        let lost = Value::from(&one.other_value);
        (one.kind, one.winner.id, one.other.id, one.column.map_or(lost.clone(), |column| json!({column: lost})))
    };
    network.history().conflicts(|column| column == "at").iter().map(summary).collect()
}

fn close(network: &mut Network, site: usize) -> Uuid {
    network.append(site, network.new_id(), UPDATED, json!({}), json!({CLOSES: true}))
}

#[test]
fn overwritten_value_is_listed_until_a_write_has_seen_it() {
    let mut network = shared_row();
    let loser = network.write(PARIS, UPDATED, json!({"price": 35}));
    network.write(TOKYO, UPDATED, json!({"price": 31}));
    let winner = network.write(TOKYO, UPDATED, json!({"price": 30}));
    assert_eq!(conflicts(&network), [(Overwritten, winner, loser, json!({"price": 35}))]);
    assert_eq!(network.history().conflicts(|_| false)[0].winner_value.to_string(), "30");
    network.meet();
    network.write(LIMA, UPDATED, json!({"price": 30}));
    assert_eq!(conflicts(&network), []);
}

#[test]
fn equal_values_sums_crdts_and_accompanying_times_do_not_conflict() {
    let mut network = shared_row();
    for site in [PARIS, TOKYO] {
        let tags = tags([site.to_string()].into());
        network.write(site, UPDATED, json!({"price": 1, TAGS: tags, "at": site, ADD: {"stock": site}}));
    }
    assert_eq!(conflicts(&network), []);
}

#[test]
fn equal_numbers_are_listed_if_both_updates_have_changed_a_number() {
    let mut network = Network::default();
    network.write(PARIS, INSERTED, json!({"count": 0, "tied": 5, "filled": null, "name": "a"}));
    network.meet();
    network.write(TOKYO, UPDATED, json!({"count": 1}));
    let data = json!({"count": 2, "tied": 5, "filled": 3, "added": 4, "name": "b"});
    let [loser, winner] = [PARIS, TOKYO].map(|site| network.write(site, UPDATED, data.clone()));
    assert_eq!(conflicts(&network), [(Same, winner, loser, json!({"count": 2}))]);
    network.meet();
    network.write(LIMA, UPDATED, json!({"count": 4}));
    assert_eq!(conflicts(&network), []);
}

#[test]
fn sum_that_two_inserts_begin_is_listed_until_one_amount_is_gone() {
    for is_reverted in [true, false] {
        let mut network = Network::default();
        let data = json!({ADD: {"stock": 10, "reserved": 0}});
        let [first, last] = [PARIS, TOKYO].map(|site| network.write(site, INSERTED, data.clone()));
        network.meet();
        network.write(LIMA, UPDATED, json!({ADD: {"stock": 1}}));
        assert_eq!(conflicts(&network), [(Twice, last, first, json!({"stock": "10"}))]);
        assert_eq!(network.history().conflicts(|_| false)[0].winner_value.to_string(), "21");
        if is_reverted {
            network.revert(LIMA, first);
        } else {
            network.write(LIMA, UPDATED, json!({"stock": null}));
        }
        assert_eq!(conflicts(&network), []);
    }
}

#[test]
fn closing_ends_the_conflicts_that_its_author_had_seen_and_changes_no_row() {
    let mut network = shared_row();
    network.write(PARIS, UPDATED, json!({"price": 35}));
    network.write(TOKYO, UPDATED, json!({"price": 30}));
    network.settle(PARIS, mildest(&network, &code(true, None)));
    let row = network.row();
    close(&mut network, PARIS);
    assert!(matches!(conflicts(&network)[..], [(Overwritten, ..)]));
    network.meet();
    let closing = close(&mut network, LIMA);
    assert_eq!((network.row(), conflicts(&network), network.history().is_contested()), (row, vec![], false));
    network.revert(LIMA, closing);
    assert!(matches!(conflicts(&network)[..], [(Overwritten, ..)]));
}

#[test]
fn closing_does_not_cover_a_number_that_its_author_had_not_seen() {
    let mut network = Network::default();
    network.write(PARIS, INSERTED, json!({"code": 7}));
    network.meet();
    let [eight, nine] = [8, 9].map(|next| mildest(&network, &numbered(next)));
    network.settle(TOKYO, eight);
    network.settle(PARIS, nine);
    close(&mut network, PARIS);
    assert!(matches!(conflicts(&network)[..], [(Clash, ..)]));
}

#[test]
fn removal_by_an_older_site_beats_a_new_number_until_it_is_reverted() {
    let mut network = Network::default();
    let insert = network.write(PARIS, INSERTED, json!({"code": 7}));
    network.meet();
    let [renumbering, removal] = [numbered(8), code(false, None)].map(|columns| mildest(&network, &columns));
    let (renumbering, removal) = (network.settle(PARIS, renumbering), network.settle(TOKYO, removal));
    close(&mut network, LIMA);
    assert_eq!(conflicts(&network), [(Clash, removal, insert, json!({"code": 7}))]);
    network.revert(PARIS, removal);
    assert_eq!(network.row(), json!({"code": 8}));
    assert_eq!(conflicts(&network), [(Clash, renumbering, insert, json!({"code": 7}))]);
}

#[test]
fn times_conflict_if_nothing_else_was_written() {
    let mut network = shared_row();
    let [loser, winner] = [PARIS, TOKYO].map(|site| network.write(site, UPDATED, json!({"at": site})));
    assert_eq!(conflicts(&network), [(Overwritten, winner, loser, json!({"at": PARIS}))]);
}

#[test]
fn write_to_a_late_row_conflicts_with_what_the_row_lacked() {
    for (kind, conflict) in [(UPDATED, Overwritten), (DELETED, Deleted)] {
        let mut network = shared_row();
        let loser = network.write(PARIS, UPDATED, json!({"price": 35}));
        network.meet();
        let meta = json!({LATE: network.events[1].mark.hlc.to_string()});
        let winner = network.append(TOKYO, network.new_id(), kind, json!({"price": 30}), meta);
        assert_eq!(conflicts(&network), [(conflict, winner, loser, json!({"price": 35}))]);
    }
}

#[test]
fn write_beside_a_delete_is_listed_also_after_a_new_insert() {
    let mut network = shared_row();
    let delete = network.write(PARIS, DELETED, json!({}));
    assert_eq!(conflicts(&network), []);
    let loser = network.write(TOKYO, UPDATED, json!({"price": 30, ADD: {"stock": -2}}));
    network.write(PARIS, INSERTED, json!({"code": "b"}));
    assert_eq!(conflicts(&network), [(Deleted, delete, loser, json!({"price": 30, "stock": "add -2"}))]);
    assert_eq!(network.row(), json!({"code": "b"}));
}

#[test]
fn reverting_the_listed_delete_brings_the_write_back() {
    let mut network = Network::default();
    network.write(LIMA, INSERTED, json!({"price": 1}));
    network.write(LIMA, DELETED, json!({}));
    network.write(PARIS, INSERTED, json!({"price": 2}));
    network.send(PARIS, TOKYO);
    let delete = network.write(PARIS, DELETED, json!({}));
    let loser = network.write(TOKYO, UPDATED, json!({"price": 3}));
    assert_eq!(conflicts(&network), [(Deleted, delete, loser, json!({"price": 3}))]);
    network.revert(PARIS, delete);
    assert_eq!((network.row(), conflicts(&network)), (json!({"price": 3}), vec![]));
}

#[test]
fn undone_change_is_listed_until_the_column_is_written() {
    let mut network = shared_row();
    let loser = network.write(PARIS, UPDATED, json!({"code": "b"}));
    let undo = network.settle(PARIS, mildest(&network, &code(true, None)));
    assert_eq!(conflicts(&network), [(Clash, undo, loser, json!({"code": "b"}))]);
    network.write(PARIS, UPDATED, json!({"code": "c"}));
    assert_eq!(conflicts(&network), []);
}

#[test]
fn value_that_two_sites_mark_twice_is_listed_once() {
    let mut network = shared_row();
    for _ in 0..2 {
        let mark = mildest(&network, &code(false, Some(99)));
        network.settle(PARIS, mark.clone());
        let mark = network.settle(TOKYO, mark);
        assert_eq!(conflicts(&network), [(Clash, mark, network.events[0].id, json!({"code": "a"}))]);
    }
}

#[test]
fn removed_row_is_listed_until_its_key_is_inserted_again() {
    let mut network = shared_row();
    let removal = network.settle(PARIS, mildest(&network, &code(false, None)));
    assert_eq!(conflicts(&network), [(Clash, removal, network.events[0].id, json!({"code": "a"}))]);
    for kind in [INSERTED, DELETED] {
        network.write(PARIS, kind, json!({}));
        assert_eq!(conflicts(&network), [], "after {kind}");
    }
}

#[test]
fn invalid_event_has_no_effect_and_is_listed_until_it_is_reverted() {
    for (site, kind, data, reason) in [
        (PARIS, "Renamed", json!({"code": "b"}), "its type"),
        (PARIS, YIELDED, json!({"code": "b"}), "its type"),
        (PARIS, INSERTED, json!([1]), "its data"),
        (PARIS, UPDATED, json!({"code": "b", ADD: 1}), "finite numbers"),
        (PARIS, UPDATED, json!({ADD: {"stock": "NaN"}}), "finite numbers"),
        (TOKYO, UPDATED, json!({"code": "b"}), "did not have"),
    ] {
        let mut network = Network::default();
        network.write(PARIS, INSERTED, json!({"code": "a"}));
        let id = network.write(site, kind, data);
        assert_eq!(network.row(), json!({"code": "a"}));
        network.write(PARIS, DELETED, json!({}));
        let history = network.history();
        let invalid = history.invalid();
        assert!(matches!(invalid[..], [(change, why)] if change.id == id && why.contains(reason)), "{invalid:?}");
        assert_eq!(conflicts(&network), []);
        network.revert(site, id);
        assert_eq!(network.history().invalid(), []);
    }
}
