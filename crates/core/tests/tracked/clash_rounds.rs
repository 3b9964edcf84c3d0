//! The row of a clash that gives way, and its concession.

use gundb_core::Json;
use gundb_core::tracked::clash_round::{Claimant, ClashingTable, FreeNumber, Offer, Pair, Trial, settle};
use gundb_core::tracked::renumbering::{IndexedInteger, NumberedIndex};
use gundb_core::tracked::{Claim, Concession, FirstStep, INSERTED, Settlement};
use serde_json::json;
use uuid::Uuid;

use super::network::{LIMA, Network, PARIS, TOKYO, site_id, to_json};

/// Returns the rows a, b and c, which three sites have inserted in this order.
fn rows() -> [Claimant; 3] {
    let mut network = Network::default();
    [(PARIS, "a"), (TOKYO, "b"), (LIMA, "c")].map(|(site, key)| {
        network.write(site, INSERTED, json!({}));
        let since = network.events.last().unwrap().mark;
        Claimant { claim: Some(Claim { is_replaced: false, since }), key: key.to_owned() }
    })
}

fn pair(waiting: &Claimant, holder: &Claimant) -> Pair {
    Pair::of(0, waiting.clone(), Some(holder.clone()), |_| false).unwrap()
}

/// A table whose rows can get the next number, or else be deleted.
struct Table {
    offer: Offer,
    trial: Trial,
    has_twins: bool,
}

const NUMBERED: Table =
    Table { offer: Offer::Number(FreeNumber { place: 0, value: 8 }), trial: Trial::Accepted, has_twins: false };

impl ClashingTable for Table {
    type History = ();
    type Error = !;

    fn offer(&mut self, _: &Pair) -> Result<Offer, !> {
        Ok(self.offer)
    }
    fn take_offer(&mut self, _: &Pair) {
        let Offer::Number(free) = &mut self.offer else { panic!("no number was offered") };
        free.value += 1;
    }
    fn settlements(&self, _: &Pair, free: Option<FreeNumber>) -> Result<((), Vec<Settlement>), !> {
        let replace = free.map(|free| number(free.value));
        let settlement = |concession| Settlement { id: Uuid::nil(), of: Uuid::nil(), concession };
        Ok(((), replace.into_iter().chain([Concession::Remove]).map(settlement).collect()))
    }
    fn try_out(&self, _: &str, _: &(), _: &str, _: &Json) -> Result<Trial, !> {
        Ok(self.trial)
    }
    fn are_twins(&self, _: &Pair) -> Result<bool, !> {
        Ok(self.has_twins)
    }
}

fn number(value: i64) -> Concession {
    Concession::Replace("no".to_owned(), to_json(&json!(value)))
}

fn round(mut table: Table, pairs: &[Pair], first_step: Option<FirstStep>) -> Vec<(String, Concession, bool)> {
    let settled = settle(&mut table, pairs.to_vec(), first_step).unwrap();
    settled.into_iter().map(|one| (one.pair.loser, one.settlement.concession, one.is_harmless)).collect()
}

#[test]
fn later_row_gives_way_whichever_arrives_first() {
    let [a, b, _] = rows();
    assert_eq!([pair(&a, &b).loser, pair(&b, &a).loser], ["b", "b"]);
    let of_another_scope = Pair::of(0, a.clone(), None, |_| false).unwrap();
    assert_eq!([of_another_scope.loser, of_another_scope.winner], ["a", ""]);
    assert!(Pair::of(0, a, Some(b), |site| site == site_id(PARIS)).is_none());
}

#[test]
fn renumbered_rows_keep_their_order_and_give_way_once_a_round() {
    let [a, b, c] = rows();
    let expected = [("b".to_owned(), number(8), false), ("c".to_owned(), number(9), false)];
    assert_eq!(round(NUMBERED, &[pair(&c, &a), pair(&b, &a), pair(&c, &b)], None), expected);
    assert_eq!(round(NUMBERED, &[pair(&b, &a), pair(&c, &b)], None), expected[..1]);
}

#[test]
fn row_is_deleted_for_a_refusal_and_never_for_a_lock_or_for_lack_of_keys() {
    let [a, b, _] = rows();
    let pairs = [pair(&b, &a)];
    let deleted = [("b".to_owned(), Concession::Remove, false)];
    assert_eq!(round(Table { trial: Trial::Refused, ..NUMBERED }, &pairs, None), deleted);
    assert_eq!(round(Table { trial: Trial::Locked, ..NUMBERED }, &pairs, None), []);
    assert_eq!(round(Table { offer: Offer::Later, ..NUMBERED }, &pairs, None), []);
}

#[test]
fn only_a_deleted_twin_and_a_chosen_delete_are_harmless() {
    let [a, b, _] = rows();
    let is_harmless = |table, first_step| round(table, &[pair(&b, &a)], first_step)[0].2;
    assert!(is_harmless(Table { offer: Offer::Nothing, has_twins: true, ..NUMBERED }, None));
    assert!(is_harmless(Table { offer: Offer::Nothing, ..NUMBERED }, Some(FirstStep::Delete)));
    assert!(!is_harmless(Table { has_twins: true, ..NUMBERED }, None));
}

#[test]
fn integer_that_may_refer_to_something_is_no_running_number() {
    let running = |names: &[&'static str], has_no_gaps| {
        let integer = |(at, &name)| IndexedInteger { name, at, ..IndexedInteger::default() };
        let integers = names.iter().enumerate().map(integer).collect();
        let index = NumberedIndex { table: "line", first_step: None, width: 2, integers };
        index.running_number(|_| Ok::<_, !>(has_no_gaps)).unwrap().map(|one| one.name)
    };
    assert_eq!(running(&["position", "order_id"], false), Some("position"));
    assert_eq!(running(&["team_id", "user_id"], true), None);
    assert_eq!(running(&["year"], true), None);
    assert_eq!([running(&["lap"], true), running(&["lap"], false)], [Some("lap"), None]);
}
