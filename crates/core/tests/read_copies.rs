//! A view with `begin` shows the rows of a tracked table, in whatever order the table's events arrive.

use crate::strategies;

use std::collections::BTreeSet;

use crate::world::{Chance, World};
use gundb_core::fold::*;
use gundb_core::path::EventView;
use gundb_core::tracked::{ADD, CLASH, Change, Clash, DELETED, History, INSERTED, SEEN, UPDATED, YIELDED};
use gundb_core::view::{Batch, Folder, Lookup, ReadEvent, Update, View, as_one};
use gundb_core::*;
use serde_json::{Value, json};
use uuid::Uuid;

/// Columns of the table, in the order of the view's.
const COLUMNS: [&str; 3] = ["name", "code", "on_hand"];

fn view() -> View {
    let columns = r#"{"title": {"fold": "lww", "value": "name", "type": "jsonb"},
        "code": {"fold": "lww", "value": {"Inserted": "code", "Updated": "code"}, "type": "jsonb"},
        "on_hand": {"fold": "sum", "value": "\"gundb.add\".on_hand"}}"#;
    View {
        key: "@key".parse().unwrap(),
        filter: None,
        types: Some(vec![UPDATED.into()]),
        deletes: vec![DELETED.into()],
        begins: vec![INSERTED.into()],
        columns: columns.parse().unwrap(),
        query: None,
    }
}

/// Returns an event as the view reads it, and as the table does.
fn read(view: &View, id: Uuid, mark: EventPosition, kind: &str, documents: [Value; 2]) -> (ReadEvent, Change) {
    let [data, meta] = &documents.map(|value| Json::parse(&value.to_string(), Limits::default()).unwrap());
    let Json::Object(members) = data else { panic!("{data} is no object") };
    let reading = view.read(&EventView { key: Some("k"), kind, id, site: mark.site, hlc: mark.hlc, data, meta });
    (ReadEvent { id, mark, reading }, Change::read(id, mark, kind, Some(members.entries().to_vec()), Some(meta)))
}

fn random_data(chance: &mut Chance, has_totals: bool) -> Value {
    let mut data = json!({});
    for column in &COLUMNS[..2 + usize::from(has_totals)] {
        if chance.one_in(2) {
            data[column] = json!((!chance.one_in(6)).then(|| chance.below(1000)));
        }
    }
    if chance.one_in(2) {
        data[ADD] = json!({ "on_hand": chance.below(200) as f64 / 4.0 - 20.0 });
    }
    data
}

/// Returns random events of one row, with the positions and ids of a world's events.
fn random_events(view: &View, world: &World, chance: &mut Chance) -> Vec<(ReadEvent, Change)> {
    let mut events: Vec<(ReadEvent, Change)> = Vec::new();
    let has_totals = chance.one_in(3);
    for &Appended { mut id, mut mark, .. } in &world.events {
        let of = events.iter().rev().nth(chance.below(4)).map_or(Uuid::nil(), |(event, _)| event.id);
        let mut meta = json!({});
        let kind = match chance.below(16) {
            0..3 => INSERTED,
            3..5 => DELETED,
            5..9 => {
                let undone = COLUMNS.into_iter().filter(|_| chance.one_in(3)).map(String::from).collect();
                let clash = Clash { of, undone, constraint: "unique".into(), holder: "other".into() };
                meta[CLASH] = clash.to_json().to_string().parse().unwrap();
                YIELDED
            }
            9 => {
                (id, meta["reverts"]) = (revert_id(&of), json!([of.to_string()]));
                REVERTED
            }
            10 => ["Unknown", YIELDED][chance.below(2)],
            _ => UPDATED,
        };
        if chance.one_in(4) {
            // The event's meta says what its author had seen, and its epoch covers nothing.
            let mut seen = Clock::new();
            let earlier = world.events.iter().filter(|other| world.contexts.happened_before(&other.mark, &mark));
            earlier.for_each(|other| seen.advance(&other.mark.dot(strategies::stream(1))));
            (mark.epoch, meta[SEEN]) = (1 << 20, json!(seen.to_string()));
        }
        events.push(read(view, id, mark, kind, [random_data(chance, has_totals), meta]));
    }
    events
}

/// Stored events in total order.
#[derive(Default)]
struct Stored(Vec<ReadEvent>);

impl Lookup for Stored {
    type Error = !;

    fn events(&mut self, id: &Uuid) -> Result<Vec<ReadEvent>, !> {
        Ok(self.0.iter().filter(|event| event.id == *id).cloned().collect())
    }

    fn is_reverted(&mut self, id: &Uuid) -> Result<bool, !> {
        is_reverted(id, |revert| Ok(self.0.iter().any(|event| event.id == *revert)))
    }
}

impl Stored {
    fn standing(&mut self, key: &[u8]) -> Vec<FoldEvent> {
        let mut ids: BTreeSet<_> = self.0.iter().map(|event| event.id).collect();
        ids.retain(|id| self.is_reverted(id) == Ok(false));
        ids.iter().filter_map(|id| as_one(self.0.iter().filter(|event| event.id == *id), key)).collect()
    }
}

fn specified(shape: &Shape, events: &[FoldEvent], contexts: &Contexts) -> Option<Vec<FoldValue>> {
    let dots = events.iter().flat_map(|event| {
        let Effect::Life(effect) = &event.effect else { panic!("{event:?}") };
        event.all_marks().map(|mark| Appended { id: effect.id, mark, effect: event.effect.clone() })
    });
    specification::row(&shape.folds, &dots.collect::<Vec<_>>(), &BTreeSet::new(), contexts).unwrap()
}

#[test]
fn view_with_begin_shows_the_row_of_the_table_after_each_batch() {
    let (view, mut rows, mut gaps) = (view(), 0, 0);
    let shape = view.shape();
    for seed in 0..u64::from(strategies::cases(1500).cases) {
        let mut chance = Chance(!seed);
        let world = World::new(seed, 1 + chance.below(28), false, seed % 3 == 0);
        let mut events = random_events(&view, &world, &mut chance);
        if chance.one_in(2) {
            chance.shuffle(&mut events);
        }
        let folder = Folder { view: &view, shape: &shape, causality: &world.contexts };
        let (mut stored, mut changes, mut state) = (Stored::default(), Vec::new(), RowState::empty(&shape));
        for arrived in events.chunks(1 + chance.below(3)) {
            let mut batch = Batch::default();
            for (event, change) in arrived {
                batch.insert(event.clone());
                stored.0.push(event.clone());
                changes.push(change.clone());
            }
            stored.0.sort_by_key(|event| event.mark);
            for (key, update) in batch.decide(&mut stored).unwrap() {
                let all = stored.standing(&key);
                let rebuilt = folder.fold(all.clone());
                if let Update::Merge(new) = update {
                    let Ok(merged) = folder.merge(state, new, |_, _| Ok::<_, !>(all.clone()));
                    assert_eq!(merged, rebuilt, "seed {seed}");
                }
                assert_eq!(rebuilt.values, specified(&shape, &all, &world.contexts), "seed {seed}");
                state = RowState::decode(&rebuilt.state.encode()).unwrap();
            }
            let history = History::new(changes.clone(), &[], &world.contexts);
            let of_table = history.row().map(|row| {
                COLUMNS.map(|name| row.cells.get(name).map_or("null".into(), |cell| cell.value().to_string())).to_vec()
            });
            let of_view = state.values().unwrap().map(|row| row.iter().map(FoldValue::json_text).collect::<Vec<_>>());
            assert_eq!(of_view, of_table, "seed {seed}");
            *(if of_view.is_some() { &mut rows } else { &mut gaps }) += 1;
        }
    }
    assert!(rows > 3000 && gaps > 3000, "{rows} rows, {gaps} keys without one");
}

fn mark(seq: u64) -> EventPosition {
    let (site, lane) = (strategies::site(1), strategies::lane(1, 0));
    EventPosition { hlc: Hlc::new(seq, 0).unwrap(), site, lane, seq, epoch: 0 }
}

#[test]
fn changes_of_one_writer_need_no_refold() {
    let (view, contexts) = (view(), Contexts::new(strategies::stream(1)));
    let mut state = RowState::empty(&view.shape());
    for (seq, kind) in (1..).zip([INSERTED, UPDATED, DELETED, INSERTED, UPDATED]) {
        let data = json!({ "name": seq, ADD: { "on_hand": seq } });
        let (event, _) = read(&view, Uuid::from_u128(seq.into()), mark(seq), kind, [data, json!({})]);
        let effect = event.reading.rows()[0].effect.clone();
        let outcome = state.merge(&[FoldEvent::new(event.mark, effect)], &contexts);
        let Ok(Outcome::Merged(merged)) = outcome else { panic!("{kind}: {outcome:?}") };
        state = merged;
    }
    let row: Vec<_> = state.values().unwrap().unwrap().iter().map(FoldValue::json_text).collect();
    assert_eq!(row, ["5", "null", "9"]);
}
