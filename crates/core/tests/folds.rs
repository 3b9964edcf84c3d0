//! Folds: maintained, rebuilt and specified rows are the same. Run these tests when anything in `fold` changes.
//!
//! Each case creates a `world` and lets its events arrive in random order and in random batches. After each batch it
//! compares the maintained state with a rebuilt one, byte for byte, and its values with the specification. Faults
//! planted in the maintenance must be found.

use crate::strategies;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::strategies::cases;
use crate::world::{Chance, World, folds};
use gundb_core::fold::*;
use gundb_core::view::{Batch, Columns, Folder, Lookup, ReadEvent, Reading, Update, View, as_one};
use gundb_core::*;
use proptest::prelude::*;
use uuid::Uuid;

/// Known ways to maintain a row wrongly.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    FloatArithmeticInASum,
    RemoveKillsUnseenAdd,
    RwSetForgetsRemoves,
    SameIdCountedTwice,
    LateEventWithoutRefold,
    DeleteWithoutRefold,
}

const FAULTS: [Fault; 6] = [
    Fault::FloatArithmeticInASum,
    Fault::RemoveKillsUnseenAdd,
    Fault::RwSetForgetsRemoves,
    Fault::SameIdCountedTwice,
    Fault::LateEventWithoutRefold,
    Fault::DeleteWithoutRefold,
];

/// Contexts as the maintenance sees them, with planted faults.
struct FaultyContexts<'a> {
    contexts: &'a Contexts,
    by_stamp: bool,
    /// Events that no event is said to have seen.
    unseen: RefCell<BTreeSet<EventPosition>>,
}

impl Causality for FaultyContexts<'_> {
    fn happened_before(&self, a: &EventPosition, b: &EventPosition) -> bool {
        !self.unseen.borrow().contains(a) && (self.by_stamp || self.contexts.happened_before(a, b))
    }
}

/// A site that maintains one row.
struct Maintained<'a> {
    world: &'a World,
    view: View,
    shape: Shape,
    fault: Option<Fault>,
    /// The stored events of each id, in total order.
    held: BTreeMap<Uuid, Vec<ReadEvent>>,
    state: RowState,
    refolds: BTreeMap<RefoldReason, usize>,
}

/// The only key.
const KEY: &[u8] = b"k";

impl Lookup for Maintained<'_> {
    type Error = !;

    fn events(&mut self, id: &Uuid) -> Result<Vec<ReadEvent>, !> {
        Ok(self.dots(id).to_vec())
    }

    fn is_reverted(&mut self, id: &Uuid) -> Result<bool, !> {
        Ok(!self.lives(id))
    }

    fn is_repeated(&mut self, id: &Uuid) -> Result<bool, !> {
        Ok(self.fault != Some(Fault::SameIdCountedTwice) && self.dots(id).len() > 1)
    }
}

impl<'a> Maintained<'a> {
    fn new(world: &'a World, fault: Option<Fault>) -> Maintained<'a> {
        let deletes = world.events.iter().any(|event| event.effect == Effect::Delete);
        let begins = world.events.iter().any(|event| matches!(event.effect, Effect::Life(_)));
        let shape = Shape { folds: folds(), deletes, begins };
        let columns = Columns(Vec::new());
        let view = View {
            key: "@key".parse().unwrap(),
            filter: None,
            types: None,
            deletes: Vec::new(),
            begins: Vec::new(),
            columns,
            query: None,
        };
        let state = RowState::empty(&shape);
        Maintained { world, view, state, shape, fault, held: BTreeMap::new(), refolds: BTreeMap::new() }
    }

    fn dots(&self, id: &Uuid) -> &[ReadEvent] {
        self.held.get(id).map_or(&[], Vec::as_slice)
    }

    fn lives(&self, id: &Uuid) -> bool {
        !is_reverted(id, |revert| Ok::<_, ()>(self.held.contains_key(revert))).unwrap()
    }

    /// The events that are not reverted, each id once.
    fn living(&self) -> Vec<FoldEvent> {
        let living = self.held.iter().filter(|(id, _)| self.lives(id));
        living.filter_map(|(_, dots)| as_one(dots, KEY)).collect()
    }

    /// Adds a revert. The reverted event, or an earlier revert in the series, may arrive later.
    fn arrive_revert(&mut self, of: Uuid) {
        let mark = self.world.events[0].mark;
        self.receive(vec![ReadEvent { id: revert_id(&of), mark, reading: Reading::Reverts(of) }]);
    }

    fn arrive(&mut self, batch: &[Appended]) {
        let read = |Appended { id, mark, effect }: &Appended| {
            let reading = Reading::of_row(Vec::new(), KEY.to_vec(), effect.clone());
            ReadEvent { id: *id, mark: *mark, reading }
        };
        self.receive(batch.iter().map(read).collect());
    }

    fn receive(&mut self, events: Vec<ReadEvent>) {
        let mut batch = Batch::default();
        for event in events {
            let dots = self.held.entry(event.id).or_default();
            dots.insert(dots.partition_point(|other| other.mark < event.mark), event.clone());
            batch.insert(event);
        }
        let Ok(mut updates) = batch.decide(self);
        let Some(update) = updates.remove(KEY) else { return };
        assert!(updates.is_empty());
        self.state = match update {
            Update::Merge(events) => self.merge(events),
            Update::Refold(reason) => {
                *self.refolds.entry(reason).or_default() += 1;
                self.rebuilt()
            }
        };
        // Read the stored state back before the next batch.
        self.state = RowState::decode(&self.state.encode()).unwrap();
    }

    fn merge(&mut self, mut events: Vec<FoldEvent>) -> RowState {
        let by_stamp = self.fault == Some(Fault::RemoveKillsUnseenAdd);
        let told = FaultyContexts { contexts: &self.world.contexts, by_stamp, unseen: RefCell::default() };
        match self.fault {
            Some(Fault::FloatArithmeticInASum) => events.iter_mut().for_each(through_floats),
            Some(Fault::RwSetForgetsRemoves) => self.drop_removes(&mut events),
            _ => {}
        }
        let (new, mut refolds) = (events.clone(), Vec::new());
        let folder = Folder { view: &self.view, shape: &self.shape, causality: &told };
        let Ok(folded) = folder.merge(self.state.clone(), events, |reason, _| {
            refolds.push(reason);
            let mut all = self.living();
            match (self.fault, reason) {
                (Some(Fault::LateEventWithoutRefold), RefoldReason::Late) => {
                    told.unseen.borrow_mut().extend(new.iter().map(|event| event.mark));
                }
                (Some(Fault::DeleteWithoutRefold), RefoldReason::DeleteHits) => {
                    all.retain(|event| event.effect != Effect::Delete || !new.contains(event));
                }
                _ => {}
            }
            Ok::<_, !>(all)
        });
        assert_eq!(folded.left_out, []);
        refolds.into_iter().for_each(|reason| *self.refolds.entry(reason).or_default() += 1);
        folded.state
    }

    fn rebuilt(&self) -> RowState {
        RowState::refold(&self.shape, &self.living(), &self.world.contexts).unwrap()
    }

    fn specified(&self) -> Option<Vec<FoldValue>> {
        let (mut events, mut reverts) = (Vec::new(), BTreeSet::new());
        for ReadEvent { id, mark, reading } in self.held.values().flatten().cloned() {
            match reading.effect_on(KEY).cloned() {
                Some(effect) => events.push(Appended { id, mark, effect }),
                None => drop(reverts.insert(id)),
            }
        }
        specification::row(&self.shape.folds, &events, &reverts, &self.world.contexts).unwrap()
    }

    /// Planted fault: drops removes of elements that are not present.
    fn drop_removes(&self, events: &mut [FoldEvent]) {
        let at = folds().iter().position(|fold| *fold == Fold::RwSet).unwrap();
        let present = match self.state.values().unwrap().map(|values| values[at].clone()) {
            Some(FoldValue::Array(values)) => values,
            _ => Vec::new(),
        };
        for event in events {
            if let Effect::Fold(columns) = &mut event.effect {
                columns[at].retain(|operation| match operation {
                    Operation::Remove(value) => present.contains(&Some(value.clone())),
                    _ => true,
                });
            }
        }
    }

    fn check(&self) -> Result<(), String> {
        let (values, specified) = (self.state.values().unwrap(), self.specified());
        if values != specified {
            return Err(format!("maintained {values:?}\nspecified {specified:?}"));
        }
        if self.state.encode() != self.rebuilt().encode() {
            return Err(format!("maintained {:?}\nrebuilt {:?}", self.state, self.rebuilt()));
        }
        Ok(())
    }
}

fn through_floats(event: &mut FoldEvent) {
    if let Effect::Fold(columns) = &mut event.effect {
        for operation in columns.iter_mut().flatten() {
            if let Operation::Give(Datum::Numeric(number)) = operation {
                let float: f64 = number.to_string().parse().unwrap();
                *number = format!("{float:e}").parse().unwrap();
            }
        }
    }
}

/// Gives a world's events the effects of a view with `begin`. Some begin the row, and some make the event before yield.
fn with_beginnings(mut world: World, seed: u64) -> World {
    let (mut chance, mut of) = (Chance(!seed), Uuid::nil());
    for event in &mut world.events {
        let action = match event.effect.clone() {
            _ if chance.one_in(6) => {
                let value = chance.one_in(2).then(|| Some(Datum::Text("yielded".into())));
                let replace = |column| Replacement { column, kind: None, value: value.clone() };
                LifeAction::Yield { of, replacements: (0..folds().len()).map(replace).collect() }
            }
            Effect::Fold(mut columns) => {
                // Only a query lists several values of one event, and a query has no `begin`.
                columns
                    .iter_mut()
                    .zip(folds())
                    .filter(|(_, fold)| *fold == Fold::List)
                    .for_each(|(all, _)| all.truncate(1));
                LifeAction::Write { begins: chance.one_in(3), kind: String::new(), columns }
            }
            _ => LifeAction::Delete,
        };
        event.effect = Effect::Life(Box::new(LifeEffect { id: event.id, seen: Clock::new(), action }));
        of = event.id;
    }
    world
}

/// Lets a world's events arrive in one order, and checks the row after each batch.
fn run<'a>(world: &'a World, order: u64, fault: Option<Fault>) -> Result<Maintained<'a>, String> {
    let mut chance = Chance(order);
    let mut arrivals = world.events.clone();
    match order % 4 {
        // In the order of creation, almost in that order, and otherwise at random.
        0 => {}
        1 => {
            for _ in 0..4 {
                let (a, b) = (chance.below(arrivals.len()), chance.below(arrivals.len()));
                arrivals.swap(a, b);
            }
        }
        _ => chance.shuffle(&mut arrivals),
    }
    deliver(world, &arrivals, &mut chance, fault)
}

/// Lets events arrive in batches of random sizes, and checks the row after each.
fn deliver<'a>(
    world: &'a World,
    arrivals: &[Appended],
    chance: &mut Chance,
    fault: Option<Fault>,
) -> Result<Maintained<'a>, String> {
    let mut site = Maintained::new(world, fault);
    let mut rest = arrivals;
    while !rest.is_empty() {
        let (batch, later) = rest.split_at(1 + chance.below(rest.len().min(5)));
        rest = later;
        site.arrive(batch);
        site.check()?;
    }
    Ok(site)
}

proptest! {
    #![proptest_config(cases(400))]

    #[test]
    fn incremental_and_rebuilt_rows_match_the_specification_in_any_order(
        seed in any::<u64>(), size in 1..24usize, deletes in any::<bool>(), same_ids in any::<bool>(), orders in any::<[u64; 4]>(),
    ) {
        let world = World::new(seed, size, deletes, same_ids);
        let mut bytes = None;
        for order in orders {
            let site = run(&world, order, None).map_err(TestCaseError::fail)?;
            let encoded = site.state.encode();
            prop_assert_eq!(bytes.get_or_insert_with(|| encoded.clone()), &encoded);
        }
    }

    #[test]
    fn rows_and_conflicts_of_views_with_begin_match_the_specification_in_any_order(
        seed in any::<u64>(), size in 1..24usize, same_ids in any::<bool>(), order in any::<u64>(),
    ) {
        let world = with_beginnings(World::new(seed, size, true, same_ids), seed);
        run(&world, order, None).map_err(TestCaseError::fail)?;
        let specified = specification::conflicts(&folds(), &world.events, &BTreeSet::new(), &world.contexts);
        prop_assert_eq!(conflicts(&folds(), &group_by_id(world.events), &world.contexts), specified);
    }

    #[test]
    fn conflicts_are_those_of_the_specification_in_every_order(
        seed in any::<u64>(), size in 1..40usize, deletes in any::<bool>(), same_ids in any::<bool>(),
    ) {
        let world = World::new(seed, size, deletes, same_ids);
        let specified = specification::conflicts(&folds(), &world.events, &BTreeSet::new(), &world.contexts);
        let of_deletes = specification::delete_conflicts(&world.events, &BTreeSet::new(), &world.contexts);
        let mut arrivals = world.events.clone();
        Chance(seed).shuffle(&mut arrivals);
        let events = group_by_id(arrivals);
        prop_assert_eq!(conflicts(&folds(), &events, &world.contexts), specified);
        prop_assert_eq!(delete_conflicts(&events, &world.contexts), of_deletes);
    }

    #[test]
    fn no_key_becomes_contested_or_gets_a_conflict_without_a_note(
        seed in any::<u64>(), size in 1..12usize, deletes in any::<bool>(), begins in any::<bool>(), batch in 1..4usize,
    ) {
        let world = World::new(seed, size, deletes || begins, false);
        let World { events, contexts } = if begins { with_beginnings(world, seed) } else { world };
        let (shape, mut events) = (Shape { folds: folds(), deletes: deletes || begins, begins }, group_by_id(events));
        if Chance(seed).one_in(2) {
            Chance(seed).shuffle(&mut events);
        }
        let ends = (0..events.len()).step_by(batch).map(|at| (at, events.len().min(at + batch)));
        for (before, new, all) in ends.map(|(at, end)| (&events[..at], &events[at..end], &events[..end])) {
            let state = RowState::refold(&shape, before, &contexts).unwrap();
            let is_noted = is_contested(&shape.folds, before, &contexts) || match state.merge(new, &contexts).unwrap() {
                Outcome::Merged(after) => after.exists() && state.is_contested_by(new, &contexts),
                Outcome::Refold(_) => RowState::refold(&shape, all, &contexts).unwrap().exists(),
            };
            let has_conflict =
                !conflicts(&shape.folds, all, &contexts).is_empty() || !delete_conflicts(all, &contexts).is_empty();
            let is_contested = is_contested(&shape.folds, all, &contexts);
            prop_assert!(has_conflict <= is_contested && is_contested <= is_noted, "after {} events", all.len());
        }
    }

    #[test]
    fn reverts_remove_and_restore_events_in_any_order(
        seed in any::<u64>(), size in 1..16usize, deletes in any::<bool>(), same_ids in any::<bool>(), orders in any::<[u64; 2]>(),
    ) {
        let world = World::new(seed, size, deletes, same_ids);
        let mut chance = Chance(seed);
        // For some events a revert, a revert of that revert, and so on.
        let mut reverts = Vec::new();
        for event in &world.events {
            let mut id = event.id;
            for _ in 0..chance.below(7).saturating_sub(3) {
                reverts.push(id);
                id = revert_id(&id);
            }
        }
        let mut bytes = None;
        for order in orders {
            let mut chance = Chance(order);
            let mut arrivals: Vec<_> = world.events.iter().map(Ok).chain(reverts.iter().map(Err)).collect();
            chance.shuffle(&mut arrivals);
            let mut site = Maintained::new(&world, None);
            for arrival in arrivals {
                match arrival {
                    Ok(event) => site.arrive(std::slice::from_ref(event)),
                    Err(revert) => site.arrive_revert(*revert),
                }
                site.check().map_err(TestCaseError::fail)?;
            }
            let encoded = site.state.encode();
            prop_assert_eq!(bytes.get_or_insert_with(|| encoded.clone()), &encoded);
        }
    }

    #[test]
    fn a_mutated_state_is_refused_or_encodes_to_itself(
        seed in any::<u64>(), edits in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>(), 0..3u8), 1..4),
    ) {
        let world = World::new(seed, 12, true, true);
        let world = if seed % 2 == 0 { with_beginnings(world, seed) } else { world };
        let mut bytes = run(&world, 0, None).map_err(TestCaseError::fail)?.state.encode();
        for (at, byte, edit) in edits {
            match edit {
                0 => { let at = at.index(bytes.len()); bytes[at] = byte }
                1 => bytes.insert(at.index(bytes.len() + 1), byte),
                _ => { bytes.remove(at.index(bytes.len())); }
            }
        }
        if let Ok(state) = RowState::decode(&bytes) {
            prop_assert_eq!(state.encode(), bytes);
            let _ = state.values();
        }
    }

    #[test]
    fn states_of_plain_folds_combine_in_any_grouping(seed in any::<u64>(), size in 1..30usize, cuts in any::<[prop::sample::Index; 2]>()) {
        let plain: Vec<usize> = (0..folds().len()).filter(|at| !folds()[*at].is_causal()).collect();
        let world = World::new(seed, size, false, false);
        let shape = Shape { folds: plain.iter().map(|at| folds()[*at]).collect(), deletes: false, begins: false };
        let mut events = group_by_id(world.events.iter().cloned());
        for event in &mut events {
            if let Effect::Fold(columns) = &mut event.effect {
                *columns = plain.iter().map(|at| columns[*at].clone()).collect();
            }
        }
        Chance(seed).shuffle(&mut events);
        let mut cuts = cuts.map(|cut| cut.index(events.len() + 1));
        cuts.sort();
        let fold = |events: &[FoldEvent]| RowState::refold(&shape, events, &world.contexts).unwrap();
        let (a, b, c) = (fold(&events[..cuts[0]]), fold(&events[cuts[0]..cuts[1]]), fold(&events[cuts[1]..]));
        let both = |a: &RowState, b: &RowState| a.combine(b).unwrap().unwrap();
        let all = fold(&events).encode();
        prop_assert_eq!(both(&both(&a, &b), &c).encode(), all.clone());
        prop_assert_eq!(both(&a, &both(&c, &b)).encode(), all);
    }
}

proptest! {
    #![proptest_config(cases(12))]

    #[test]
    fn a_thousand_random_orders_of_arrival_leave_one_row(
        seed in any::<u64>(), size in 3..8usize, deletes in any::<bool>(), same_ids in any::<bool>(),
    ) {
        let world = World::new(seed, size, deletes, same_ids);
        let whole = RowState::refold(
            &Maintained::new(&world, None).shape,
            &group_by_id(world.events.iter().cloned()),
            &world.contexts,
        );
        let whole = whole.unwrap().encode();
        let mut chance = Chance(seed);
        let mut arrivals = world.events.clone();
        for _ in 0..1000 {
            chance.shuffle(&mut arrivals);
            let site = deliver(&world, &arrivals, &mut chance, None).map_err(TestCaseError::fail)?;
            prop_assert_eq!(&site.state.encode(), &whole);
        }
    }
}

#[test]
fn events_in_causal_order_merge_without_refolding() {
    for seed in 0..300 {
        let world = World::new(seed, 30, false, false);
        let mut site = Maintained::new(&world, None);
        let mut arrivals = world.events.clone();
        arrivals.sort_by_key(|one| one.mark);
        for one in &arrivals {
            site.arrive(std::slice::from_ref(one));
        }
        site.check().unwrap();
        assert_eq!(site.refolds.len(), 0, "seed {seed}");
    }
}

#[test]
fn resuming_a_stored_state_matches_a_rebuild() {
    for seed in 0..200 {
        let world = World::new(seed, 24, false, false);
        let mut events = group_by_id(world.events.iter().cloned());
        events.sort_by_key(|event| event.mark);
        let shape = Shape { folds: folds(), deletes: false, begins: false };
        let cut = Chance(seed).below(events.len());
        let stored = RowState::refold(&shape, &events[..cut], &world.contexts).unwrap();
        let rebuilt = RowState::refold(&shape, &events, &world.contexts).unwrap();
        assert_eq!(stored.merge(&events[cut..], &world.contexts), Ok(Outcome::Merged(rebuilt)), "seed {seed}");
    }
}

#[test]
fn every_refold_path_is_covered_and_every_injected_fault_is_caught() {
    let mut met: BTreeMap<RefoldReason, usize> = BTreeMap::new();
    for seed in 0..300 {
        let world = World::new(seed, 20, seed % 2 == 0, seed % 3 == 0);
        let site = run(&world, seed, None).unwrap();
        site.refolds.into_iter().for_each(|(reason, times)| *met.entry(reason).or_default() += times);
    }
    println!("refolded {met:?}");
    assert_eq!(met.len(), 3);
    for fault in FAULTS {
        let found = (0..1000u64).find(|seed| {
            let world = World::new(*seed, 20, seed % 2 == 0, seed % 3 == 0);
            run(&world, *seed, Some(fault)).is_err()
        });
        println!("{fault:?}: found after {} worlds", found.map_or(0, |seed| seed + 1));
        assert!(found.is_some(), "{fault:?} was not found");
    }
}

#[test]
fn a_row_of_more_events_than_a_lane_can_hold_is_refused() {
    // LEB128 of i64::MAX and of the next number.
    let most = [&[0xff; 8][..], &[0x7f]].concat();
    let too_many = [&[0x80; 9][..], &[0x01]].concat();
    let decoded = |alive: &[u8], columns: &[u8]| RowState::decode(&[&[1, 0], alive, columns].concat());
    let impossible = |offset| Err(DecodeError { offset, problem: DecodeProblem::Impossible });
    let count = Fold::Count as u8;
    assert_eq!(decoded(&too_many, &[0]), impossible(2));
    assert_eq!(decoded(&[1], &[&[1, count], &too_many[..]].concat()), impossible(5));
    assert_eq!(decoded(&[1], &[&[1, Fold::Sum as u8], &too_many[..], &[1, b'0']].concat()), impossible(5));
    // Accepted states can be combined repeatedly without overflow.
    let state = decoded(&most, &[&[1, count], &most[..]].concat()).unwrap();
    let twice = state.combine(&state).unwrap().unwrap();
    let more = twice.combine(&state).unwrap().unwrap().combine(&state).unwrap().unwrap();
    assert_eq!(more.values().unwrap(), Some(vec![FoldValue::Datum(Some(Datum::Bigint(i64::MAX)))]));
}

/// Hand-written events, where each test says what their authors had seen.
mod told {
    use super::*;

    pub fn mark(site: u8, seq: u64, millis: u64, epoch: u64) -> EventPosition {
        EventPosition {
            hlc: Hlc::new(millis, 0).unwrap(),
            site: strategies::site(site),
            lane: strategies::lane(1, seq as u16),
            seq: 1,
            epoch,
        }
    }

    /// Contexts in which epoch 1 of each site covers these events, and epoch 0 covers none.
    pub fn contexts(seen: &[(u8, &[EventPosition])]) -> Contexts {
        let stream = strategies::stream(1);
        let mut contexts = Contexts::new(stream);
        for (site, marks) in seen {
            let clock = marks.iter().map(|mark| mark.dot(stream)).collect();
            contexts.insert(mark(*site, 1, 0, 1).epoch_id(), clock);
        }
        contexts
    }

    pub fn event(id: u128, mark: EventPosition, operation: Option<Operation>) -> Appended {
        let effect = operation.map_or(Effect::Delete, |operation| Effect::Fold(vec![vec![operation]]));
        let id = Uuid::from_u128(id);
        Appended { id, mark, effect }
    }

    /// The value of a column with one fold, after checking that every order of arrival gives the same.
    pub fn value(fold: Fold, contexts: &Contexts, events: &[Appended]) -> Option<FoldValue> {
        let shape = Shape {
            folds: vec![fold],
            deletes: events.iter().any(|event| event.effect == Effect::Delete),
            begins: false,
        };
        let specified = specification::row(&shape.folds, events, &BTreeSet::new(), contexts).unwrap();
        for seed in 0..20 {
            let mut arrivals = events.to_vec();
            Chance(seed).shuffle(&mut arrivals);
            let mut state = RowState::empty(&shape);
            for held in 1..=arrivals.len() {
                let grouped = group_by_id(arrivals[..held].iter().cloned());
                let last = &arrivals[held - 1];
                let new = FoldEvent::new(last.mark, last.effect.clone());
                let outcome = match arrivals[..held - 1].iter().any(|one| one.id == last.id) {
                    true => Outcome::Refold(RefoldReason::SameId),
                    false => state.merge(&[new], contexts).unwrap(),
                };
                state = match outcome {
                    Outcome::Merged(state) => state,
                    Outcome::Refold(_) => RowState::refold(&shape, &grouped, contexts).unwrap(),
                };
            }
            assert_eq!(state.values().unwrap(), specified);
        }
        specified.map(|values| values[0].clone())
    }

    pub fn texts(values: &[&str]) -> Option<FoldValue> {
        Some(FoldValue::Array(values.iter().map(|value| Some(Datum::Text((*value).into()))).collect()))
    }
}

#[test]
fn row_larger_than_the_value_limit_round_trips() {
    let long = |letter: &str| Datum::Text(letter.repeat(40 << 20));
    let event = |id, letter| {
        let Appended { mark, effect, .. } =
            told::event(id, told::mark(1, 1, id as u64, 0), Some(Operation::Add(long(letter))));
        FoldEvent::new(mark, effect)
    };
    let shape = Shape { folds: vec![Fold::Set], deletes: false, begins: false };
    let state = RowState::refold(&shape, &[event(1, "a"), event(2, "b")], &told::contexts(&[])).unwrap();
    let bytes = state.encode();
    assert!(bytes.len() > gundb_core::crdt::Crdt::BYTES_MAX);
    assert_eq!(RowState::decode(&bytes), Ok(state));
}

#[test]
fn add_in_a_long_transaction_loses_to_a_remove_committed_with_a_later_stamp() {
    let x = || Datum::Text("x".into());
    let contexts = told::contexts(&[]);
    for (add_at, expected) in [(10, told::texts(&[])), (30, told::texts(&["x"]))] {
        let events = [
            told::event(1, told::mark(1, 1, add_at, 0), Some(Operation::Add(x()))),
            told::event(2, told::mark(1, 2, 20, 0), Some(Operation::Remove(x()))),
        ];
        assert_eq!(told::value(Fold::Set, &contexts, &events), expected);
    }
}

#[test]
fn delete_removes_observed_events_and_keeps_a_concurrent_sum() {
    let give = |number: i64| Some(Operation::Give(Datum::Bigint(number)));
    let (seen, unseen) = (told::mark(1, 1, 10, 0), told::mark(2, 1, 11, 0));
    let contexts = told::contexts(&[(3, &[seen])]);
    let mut events = vec![told::event(1, seen, give(5)), told::event(2, told::mark(3, 1, 20, 1), None)];
    assert_eq!(told::value(Fold::Sum, &contexts, &events), None);
    events.push(told::event(3, unseen, give(7)));
    let seven = FoldValue::Datum(Some(Datum::Numeric(7i64.into())));
    assert_eq!(told::value(Fold::Sum, &contexts, &events), Some(seven));
}

#[test]
fn rw_set_remove_wins_over_a_later_concurrent_add() {
    let x = || Datum::Text("x".into());
    let (remove, add) = (told::mark(1, 1, 10, 0), told::mark(2, 1, 20, 0));
    let mut events =
        vec![told::event(1, remove, Some(Operation::Remove(x()))), told::event(2, add, Some(Operation::Add(x())))];
    let contexts = told::contexts(&[(3, &[remove])]);
    assert_eq!(told::value(Fold::RwSet, &contexts, &events), told::texts(&[]));
    events.push(told::event(3, told::mark(3, 1, 30, 1), Some(Operation::Add(x()))));
    assert_eq!(told::value(Fold::RwSet, &contexts, &events), told::texts(&["x"]));
}

#[test]
fn a_remove_that_saw_one_dot_of_an_id_has_seen_the_event() {
    let x = || Datum::Text("x".into());
    let (here, there) = (told::mark(1, 1, 10, 0), told::mark(2, 1, 11, 0));
    for seen in [here, there] {
        let contexts = told::contexts(&[(3, &[seen])]);
        let events = [
            told::event(1, here, Some(Operation::Add(x()))),
            told::event(1, there, Some(Operation::Add(x()))),
            told::event(2, told::mark(3, 1, 20, 1), Some(Operation::Remove(x()))),
        ];
        assert_eq!(told::value(Fold::Set, &contexts, &events), told::texts(&[]));
    }
}

#[test]
fn conflict_shows_the_winner_until_a_write_has_seen_both_values() {
    let write = |value: &str| Some(Operation::Write { by: None, value: Some(Datum::Text(value.into())) });
    let (paris, tokyo) = (told::mark(1, 1, 10, 0), told::mark(2, 1, 11, 0));
    let contexts = told::contexts(&[(3, &[paris, tokyo]), (4, &[paris]), (5, &[tokyo])]);
    let open = |events: &[Appended]| {
        let found = conflicts(&[Fold::Lww], &group_by_id(events.iter().cloned()), &contexts);
        assert_eq!(found, specification::conflicts(&[Fold::Lww], events, &BTreeSet::new(), &contexts));
        found.into_iter().map(|conflict| (conflict.winner, conflict.other)).collect::<Vec<_>>()
    };
    let both = [told::event(1, paris, write("a")), told::event(2, tokyo, write("b"))];
    assert_eq!(open(&both), [(tokyo, paris)]);
    let and = |last: Appended| open(&[both[0].clone(), both[1].clone(), last]);
    // A write that has seen both resolves the conflict; one that has seen only one of them is in conflict with the
    // other.
    let later = |site| told::mark(site, 1, 20, 1);
    assert_eq!(and(told::event(3, later(3), write("c"))), []);
    assert_eq!(and(told::event(3, later(4), write("c"))), [(later(4), tokyo)]);
    assert_eq!(and(told::event(3, later(5), write("c"))), [(later(5), paris)]);
    // Equal values are not in conflict, and neither are deleted ones.
    assert_eq!(open(&[both[0].clone(), told::event(2, tokyo, write("a"))]), []);
    assert_eq!(and(told::event(3, later(3), None)), []);
}

#[test]
fn concurrent_delete_and_edit_conflict_until_an_event_has_seen_both() {
    let write = |value: &str| Some(Operation::Write { by: None, value: Some(Datum::Text(value.into())) });
    let made = told::mark(1, 1, 10, 0);
    let (delete, edit) = (told::mark(2, 1, 20, 1), told::mark(3, 1, 21, 1));
    let contexts = told::contexts(&[(2, &[made]), (3, &[made]), (4, &[made, delete, edit]), (5, &[made, delete])]);
    let open = |events: &[Appended]| {
        let found = delete_conflicts(&group_by_id(events.iter().cloned()), &contexts);
        found.into_iter().map(|conflict| (conflict.event, conflict.delete)).collect::<Vec<_>>()
    };
    let events = [told::event(1, made, write("a")), told::event(2, delete, None), told::event(3, edit, write("b"))];
    assert_eq!(open(&events), [(edit, delete)]);
    assert_eq!(open(&events[..2]), []);
    let and = |last: Appended| open(&[events[0].clone(), events[1].clone(), events[2].clone(), last]);
    let later = |site| told::mark(site, 1, 30, 1);
    // An author who has seen both writes the row again, or deletes it again.
    assert_eq!(and(told::event(4, later(4), write("c"))), []);
    assert_eq!(and(told::event(4, later(4), None)), []);
    // A write by an author who has seen only the delete does not resolve the conflict with the edit.
    assert_eq!(and(told::event(4, later(5), write("c"))), [(edit, delete)]);
    // A delete that removed nothing is in no conflict.
    let alone = [told::event(2, told::mark(2, 1, 20, 0), None), events[2].clone()];
    assert_eq!(open(&alone), []);
}

#[test]
fn the_last_write_by_time_wins_in_every_order_of_arrival() {
    let contexts = told::contexts(&[]);
    let winner = |fold, bys: &[&str]| {
        let event = |(at, by): (usize, &&str)| {
            let by = Some(Datum::Text((*by).into()));
            let write = Operation::Write { by, value: Some(Datum::Bigint(at as i64)) };
            // Stamps descend, so that deciding by them gives the wrong result.
            told::event(at as u128, told::mark(1, 1 + at as u64, 90 - at as u64, 0), Some(write))
        };
        let events: Vec<Appended> = bys.iter().enumerate().map(event).collect();
        match told::value(fold, &contexts, &events) {
            Some(FoldValue::Datum(Some(Datum::Bigint(at)))) => bys[at as usize].to_owned(),
            other => panic!("{other:?}"),
        }
    };
    for ascending in [
        ["2026-05-11T12:26:37Z", "2026-05-11T12:26:37.131Z"],
        ["2026-12-01T10:30:00+01:00", "2026-12-01T10:00:00+00:00"],
        ["2026-10-25T02:45:00+02:00", "2026-10-25T02:15:00+01:00"],
        ["2026-12-01T10:30:00+01:00", "Tue, 01 Dec 2026 10:00:00 GMT"],
    ] {
        assert_eq!(winner(Fold::Lww, &ascending), ascending[1]);
        assert_eq!(winner(Fold::Fww, &ascending), ascending[0]);
    }
    // By bytes, the first is after the second and the second after the third; by time, the third is after the first.
    let circle = ["2026-10-25T02:45:00+02:00", "2026-10-25T02:30", "2026-10-25T02:15:00+01:00"];
    assert_eq!(winner(Fold::Lww, &circle), circle[1]);
}

#[test]
fn next_write_repairs_a_stored_state_with_the_wrong_winner() {
    let contexts = told::contexts(&[]);
    let shape = Shape { folds: vec![Fold::Lww], deletes: false, begins: false };
    let write = |at: u64, by: &str| {
        let value = Some(Datum::Bigint(at as i64));
        let write = Operation::Write { by: Some(Datum::Text(by.into())), value };
        FoldEvent::new(told::mark(1, at, at, 0), Effect::Fold(vec![vec![write]]))
    };
    let early = write(1, "2026-12-01T10:30:00+01:00");
    let late = write(2, "2026-12-01T10:00:00+00:00");
    let fold = |events: &[FoldEvent]| RowState::refold(&shape, events, &contexts).unwrap();
    // Version 0.2 compared texts, and kept nothing of the later event except its existence.
    let unread = FoldEvent::new(late.mark, Effect::Fold(vec![Vec::new()]));
    let stored = fold(std::slice::from_ref(&early)).combine(&fold(&[unread])).unwrap().unwrap().encode();
    assert_ne!(stored, fold(&[early.clone(), late.clone()]).encode());
    let next = write(3, "2026-12-01T12:00:00+01:00");
    let merged = RowState::decode(&stored).unwrap().merge(std::slice::from_ref(&next), &contexts);
    assert_eq!(merged, Ok(Outcome::Merged(fold(&[early, late, next]))));
}

#[test]
fn revert_removes_the_effect_of_the_event_from_the_row() {
    let give = |number: i64| Some(Operation::Give(Datum::Bigint(number)));
    let (first, second) = (told::mark(1, 1, 10, 0), told::mark(2, 1, 11, 0));
    let contexts = told::contexts(&[(3, &[first, second])]);
    let delete = told::event(3, told::mark(3, 1, 20, 1), None);
    let events = [told::event(1, first, give(5)), told::event(2, second, give(7)), delete.clone()];
    let sum = |events: &[Appended], reverts: &[Uuid]| {
        let reverts = reverts.iter().copied().collect();
        specification::row(&[Fold::Sum], events, &reverts, &contexts).unwrap().map(|values| values[0].clone())
    };
    let number = |number: i64| Some(FoldValue::Datum(Some(Datum::Numeric(number.into()))));
    let revert = revert_id(&events[0].id);
    assert_eq!(sum(&events[..2], &[revert]), number(7));
    assert_eq!(sum(&events[..2], &[revert, revert_id(&revert)]), number(12));
    // The same for the revert of a delete, and of the only event.
    assert_eq!(sum(&events, &[]), None);
    assert_eq!(sum(&events, &[revert_id(&delete.id)]), number(12));
    assert_eq!(sum(&events[..1], &[revert]), None);
    // A revert of a revert that is not stored has no effect.
    assert_eq!(sum(&events[..1], &[revert_id(&revert)]), number(5));
}
