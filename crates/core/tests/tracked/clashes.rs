//! The ways in which a row gives up a unique value.

use std::collections::BTreeSet;

use gundb_core::Json;
use gundb_core::tracked::names::is_named_like_reference;
use gundb_core::tracked::{Concession, INSERTED, Settlement, UPDATED, UniqueColumn, tied_groups};
use serde_json::json;

use super::network::{Network, PARIS, TOKYO};

/// Returns a constraint on the column `code`.
pub fn code(may_be_null: bool, marked_length_max: Option<usize>) -> [UniqueColumn; 1] {
    [UniqueColumn { name: "code".to_owned(), may_be_null, marked_length_max, next_number: None }]
}

/// Returns a constraint on the column `code`, which has integers of which this one is free.
pub fn numbered(next: i64) -> [UniqueColumn; 1] {
    code(false, None).map(|column| UniqueColumn { next_number: Some(next), ..column })
}

/// Returns the mildest settlement. The column `kind` is tied to the constraint's.
pub fn mildest(network: &Network, columns: &[UniqueColumn]) -> Settlement {
    network.history().settlements(columns, &["kind".to_owned()]).remove(0)
}

#[test]
fn new_row_is_offered_null_then_a_mark_then_removal() {
    let mut network = Network::default();
    network.write(PARIS, INSERTED, json!({"code": "Ä-1001"}));
    let offered = network.history().settlements(&code(true, Some(8)), &[]);
    let offered: Vec<_> = offered.into_iter().map(|settlement| settlement.concession).collect();
    let [Concession::Replace(_, Json::Null), Concession::Replace(_, Json::String(text)), Concession::Remove] =
        &offered[..]
    else {
        panic!("{offered:?}")
    };
    assert!(text.starts_with("Ä-1~") && text.chars().count() == 8, "{text}");
    assert_eq!(mildest(&network, &code(false, Some(5))).concession, Concession::Remove);
}

#[test]
fn row_is_removed_if_three_marks_do_not_help() {
    let mut network = Network::default();
    network.write(PARIS, INSERTED, json!({"code": "a"}));
    for marks in 0..=3 {
        assert_eq!(network.row()["code"].as_str().unwrap().matches('~').count(), marks);
        network.settle(PARIS, mildest(&network, &code(false, Some(99))));
    }
    assert!(network.row().is_null());
}

#[test]
fn number_is_replaced_as_often_as_it_clashes() {
    let mut network = Network::default();
    network.write(PARIS, INSERTED, json!({"code": 7}));
    for next in 8..20 {
        network.settle(PARIS, mildest(&network, &numbered(next)));
        assert_eq!(network.row(), json!({"code": next}));
    }
}

#[test]
fn earliest_number_counts_if_sites_choose_different_ones() {
    let mut network = Network::default();
    network.write(PARIS, INSERTED, json!({"code": 7}));
    network.meet();
    let [eight, nine] = [8, 9].map(|next| mildest(&network, &numbered(next)));
    network.skew[PARIS] = 100;
    assert_eq!(network.settle(PARIS, eight), network.settle(TOKYO, nine));
    assert_eq!(network.row(), json!({"code": 9}));
}

#[test]
fn new_number_gives_way_to_a_later_one_that_an_application_has_chosen() {
    let (mut renumbered, mut later) = (Network::default(), Network::default());
    renumbered.write(PARIS, INSERTED, json!({"code": 7}));
    renumbered.settle(PARIS, mildest(&renumbered, &numbered(8)));
    later.skew[TOKYO] = 100;
    later.write(TOKYO, INSERTED, json!({"code": 8}));
    let [renumbered, later] = [renumbered, later].map(|row| row.history().row().unwrap().claim(&numbered(9)));
    assert!(renumbered > later);
}

#[test]
fn references_are_known_by_their_names() {
    for name in ["id", "label_id", "LABEL_ID", "labelId", "LabelID", "id_label", "labelid", "label_fk"] {
        assert!(is_named_like_reference(name), "{name}");
    }
    for name in ["no", "position", "bid", "PAID", "idx"] {
        assert!(!is_named_like_reference(name), "{name}");
    }
}

#[test]
fn amounts_may_end_in_id() {
    use gundb_core::tracked::is_named_like_amount;
    for name in ["financial_aid", "kwhFromGrid", "votes_invalid", "amountpaid", "Amount_Paid", "total"] {
        assert!(is_named_like_amount(name), "{name}");
    }
    for name in ["aid", "areaid", "mgrid", "aid_id", "jobId", "owner_uid"] {
        assert!(!is_named_like_amount(name), "{name}");
    }
}

#[test]
fn change_is_undone_with_its_tied_columns_also_after_a_revert() {
    let mut network = Network::default();
    network.write(PARIS, INSERTED, json!({"code": "a", "kind": 1, "note": 1}));
    network.write(PARIS, UPDATED, json!({"code": "b", "kind": 2, "note": 2}));
    for _ in 0..2 {
        let undo = network.settle(PARIS, mildest(&network, &code(true, None)));
        assert_eq!(network.row(), json!({"code": "a", "kind": 1, "note": 2}));
        network.revert(PARIS, undo);
        assert_eq!(network.row()["code"], "b");
    }
}

#[test]
fn tied_columns_stay_together_if_one_site_replaces_and_another_undoes() {
    let mut network = Network::default();
    network.write(PARIS, INSERTED, json!({}));
    network.meet();
    network.skew[PARIS] = 100;
    network.write(PARIS, UPDATED, json!({"code": "b", "kind": 2}));
    let replacement = mildest(&network, &code(true, None));
    network.write(TOKYO, UPDATED, json!({"code": "a", "kind": 1}));
    let undo = mildest(&network, &code(true, None));
    network.settle(PARIS, replacement);
    network.meet();
    network.settle(TOKYO, undo);
    assert_eq!(network.row(), json!({"code": "a", "kind": 1}));
}

#[test]
fn writing_the_same_value_again_keeps_the_claim() {
    let mut network = Network::default();
    for (kind, value, claim) in [(INSERTED, "a", 0), (UPDATED, "a", 0), (UPDATED, "b", 2), (UPDATED, "a", 3)] {
        network.write(PARIS, kind, json!({"code": value}));
        assert_eq!(
            network.history().row().unwrap().claim(&code(true, None)).unwrap().since,
            network.events[claim].mark
        );
    }
}

#[test]
fn columns_are_tied_by_way_of_a_third() {
    let groups = tied_groups(["ab", "cd", "e", "", "bc"].map(|columns| columns.chars().collect::<BTreeSet<_>>()));
    assert_eq!(groups.iter().map(String::from_iter).collect::<Vec<_>>(), ["e", "abcd"]);
}

#[test]
fn only_a_tables_own_numbers_are_named_like_running_numbers() {
    use gundb_core::tracked::names::is_named_like_number;
    for column in ["no", "Position", "line_no", "lineNumber", "invoice_number", "sort_order", "receipt_no"] {
        assert!(is_named_like_number("invoices", column), "{column}");
    }
    assert!(is_named_like_number("entries", "entry_no"));
    for column in ["uid", "user", "user_no", "account_number", "month", "casino"] {
        assert!(!is_named_like_number("team_user", column), "{column}");
    }
}
