//! Every way to compute a row agrees with the specification on random histories.

use std::collections::BTreeMap;

use gundb_core::fold::EventPosition;
use gundb_core::tracked::{
    ADD, Concession, DELETED, INSERTED, Patch, SEEN, Settlement, UPDATED, informed_patches, merge_crdts,
    patches_of_insert,
};
use gundb_core::{Clock, StreamId};
use serde_json::{Value, json};

use super::network::{Event, Network, SITES, TAGS, Values, to_json, values};
use super::{seeds, specification};
use crate::world::Chance;

const SUM: &str = "stock";
/// Columns that are written together.
const GROUPS: [&[&str]; 5] = [&["name"], &["low", "high"], &["rare"], &[TAGS], &[SUM]];

fn random_value(chance: &mut Chance, column: &str) -> Value {
    match chance.below(8) {
        0 => Value::Null,
        number if column == TAGS => specification::tags([number.to_string()].into()),
        number => json!(number),
    }
}

fn random_data(chance: &mut Chance) -> Value {
    let mut data = json!({});
    for (group, one_in) in GROUPS.into_iter().zip([2, 2, 15, 3, 8]) {
        if chance.one_in(one_in) {
            group.iter().for_each(|column| data[column] = random_value(chance, column));
        }
    }
    if chance.one_in(2) {
        data[ADD] = json!({SUM: chance.below(20) as i64 - 10});
    }
    data
}

fn random_network(chance: &mut Chance) -> Network {
    let mut network = Network::default();
    network.skew = [(); SITES].map(|()| chance.below(6) as u64);
    network.write(0, INSERTED, random_data(chance));
    for _ in 0..chance.below(30) {
        let site = chance.below(SITES);
        if chance.one_in(2) {
            network.send(chance.below(SITES), site);
        }
        let earlier = network.events[chance.below(network.events.len())].clone();
        let id = if chance.one_in(12) { earlier.id } else { network.new_id() };
        match chance.below(20) {
            0 | 1 => network.append(site, id, INSERTED, random_data(chance), json!({})),
            2 => network.append(site, id, DELETED, json!({}), json!({})),
            3 | 4 => network.revert(site, earlier.id),
            5 => network.append(site, earlier.id, earlier.kind, earlier.data, json!({})),
            6..=9 => {
                let group = GROUPS[chance.below(GROUPS.len())];
                let concession = match chance.one_in(2) {
                    true => Concession::Undo(group.iter().map(|column| (*column).to_owned()).collect()),
                    false => Concession::Replace(group[0].to_owned(), to_json(&random_value(chance, group[0]))),
                };
                network.settle(site, Settlement { id, of: earlier.id, concession })
            }
            _ => network.append(site, id, UPDATED, random_data(chance), json!({})),
        };
        if chance.one_in(6) {
            import_in_last_transaction(&mut network, chance.below(SITES));
        }
    }
    network
}

/// Lets the last event see those of a site. Its epoch and other transactions of its author do not cover them.
fn import_in_last_transaction(network: &mut Network, from: usize) {
    let event = network.events.last_mut().unwrap();
    let imported = network.held[from].range(..event.mark);
    let clock: Clock = imported.clone().map(|mark| mark.dot(StreamId::of_name("table"))).collect();
    event.meta[SEEN] = json!(clock.to_string());
    event.context.extend(imported);
}

fn patched(mut row: Values, patches: BTreeMap<&str, Patch<'_>>) -> Values {
    for (column, patch) in patches {
        let old = row.remove(column).unwrap_or_default();
        let new = match patch {
            Patch::Set(value) => Value::from(&*value),
            Patch::Add(amount) => json!(old.as_i64().unwrap_or(0) + amount.to_i64().unwrap()),
            Patch::Merge(value) => Value::from(&merge_crdts(&to_json(&old), &value)),
            Patch::Reset => continue,
        };
        row.insert(column.to_owned(), new);
    }
    row
}

/// Delivers random histories in batches, for every other seed against causal order. `check` gets the seed, the
/// network, the events held after a batch, and the index of the first new one.
fn each_delivery(mut check: impl FnMut(u64, &Network, &[Event], usize)) {
    for seed in seeds(400) {
        let mut chance = Chance(seed);
        let network = random_network(&mut chance);
        let mut events = network.events.clone();
        if seed.is_multiple_of(2) {
            chance.shuffle(&mut events);
        }
        let mut old = 0;
        while old < events.len() {
            let end = events.len().min(old + 1 + chance.below(3));
            check(seed, &network, &events[..end], old);
            old = end;
        }
    }
}

#[test]
fn row_and_each_state_follow_the_specification() {
    for seed in seeds(400) {
        let network = random_network(&mut Chance(seed));
        assert_eq!(network.row(), json!(specification::row(&network.events)), "seed {seed}");
        let (history, mut states) = (network.history(), 0);
        let Ok(()) = history.each_state(|change, row| {
            let past: Vec<_> = network.events.iter().filter(|event| event.mark <= change.mark).cloned().collect();
            assert_eq!(row.map(values), specification::row(&past), "seed {seed}, state {states}");
            states += 1;
            Ok::<_, !>(())
        });
        assert_eq!(states, history.changes().len(), "seed {seed}");
    }
}

#[test]
fn patches_lead_from_the_old_row_to_the_new() {
    each_delivery(|seed, network, held, old| {
        let history = network.history_of(held);
        let patches = history.patches(|mark| held[old..].iter().any(|event| event.mark == *mark));
        let before = specification::row(&held[..old]).unwrap_or_default();
        assert_eq!(patches.map(|patches| patched(before, patches)), specification::row(held), "seed {seed} at {old}");
    });
}

#[test]
fn recent_patches_need_no_earlier_updates_or_inserted_values() {
    let mut answers = 0;
    each_delivery(|seed, network, held, old| {
        let (before, new) = held.split_at(old);
        let first = new.iter().map(|event| event.mark.hlc).min().unwrap();
        let (recent, skipped): (Vec<_>, Vec<_>) =
            held.iter().partition(|event| event.kind != UPDATED || event.mark.hlc >= first);
        if skipped.iter().any(|skipped| recent.iter().any(|event| event.id == skipped.id)) {
            return;
        }
        let is_new = |mark: &EventPosition| new.iter().any(|event| event.mark == *mark);
        let mut bare: Vec<Event> = recent.iter().copied().cloned().collect();
        for insert in bare.iter_mut().filter(|event| event.kind == INSERTED && event.mark.hlc < first) {
            insert.data.as_object_mut().unwrap().retain(|name, _| name == ADD);
        }
        for history in [network.history_of(recent), network.history_of(&bare)] {
            if let Some(patches) = history.recent_patches(is_new, &[SUM.to_owned()]) {
                let row = specification::row(before).map(|row| patched(row, patches));
                assert_eq!(row, specification::row(held), "seed {seed} at {old}");
                answers += 1;
            }
        }
    });
    assert!(answers > *seeds(400).end(), "only {answers} deliveries did without the whole history");
}

#[test]
fn informed_changes_need_no_history() {
    let mut answers = [0, 0];
    for seed in seeds(800) {
        let mut chance = Chance(seed);
        let mut network = random_network(&mut chance);
        network.meet();
        let (before, old, site) = (specification::row(&network.events), network.events.len(), chance.below(SITES));
        for _ in 0..before.as_ref().map_or(1, |_| 1 + chance.below(3)) {
            network.write(site, if before.is_some() { UPDATED } else { INSERTED }, random_data(&mut chance));
        }
        let (new, first) = (network.history_of(&network.events[old..]), BTreeMap::new());
        let patches = match &before {
            Some(_) => informed_patches(new.changes(), &[SUM.to_owned()], |column| column == TAGS),
            None => patches_of_insert(new.changes()[0].write().unwrap(), &first),
        };
        let Some(patches) = patches else { continue };
        answers[usize::from(before.is_some())] += 1;
        let row = patched(before.unwrap_or_default(), patches);
        assert_eq!(Some(row), specification::row(&network.events), "seed {seed}");
    }
    assert!(answers.iter().all(|count| *count > 10), "only {answers:?} inserts and updates did without the history");
}

#[test]
fn sums_are_exact() {
    let mut network = Network::default();
    network.write(0, INSERTED, json!({ADD: {SUM: 0.1}}));
    network.write(0, UPDATED, json!({ADD: {SUM: 0.2}}));
    network.write(0, UPDATED, json!({ADD: {SUM: i64::MAX}}));
    assert_eq!(network.history().row().unwrap().cells[SUM].value().to_string(), "9223372036854775807.3");
}
