//! The scope of an event that was written in a table's old stream, unknown to the hub that gave the table scopes.

use std::collections::BTreeMap;

use gundb_core::fold::EventPosition;
use gundb_core::tracked::holdover::{ChildFacts, Fate, Holdover, Reference, ScopedRows, child_fate};
use gundb_core::tracked::old_stream::{Forgotten, OldStream, Parent, first_row_id, parent_of};
use gundb_core::tracked::{Change, DELETED, History, INSERTED, UPDATED, Write};
use gundb_core::{Clock, Hlc, Json, StreamId};
use serde_json::json;
use uuid::Uuid;

use super::network::{Network, PARIS, TOKYO};

const STREAM: StreamId = StreamId(Uuid::nil());
const KEY: &str = "1";

type Read<T> = Result<T, !>;

/// The old stream of a table with one key. Paris is the hub.
#[derive(Default)]
struct Table {
    network: Network,
    covered: Clock,
    /// The scope of each event that has one.
    scopes: BTreeMap<Uuid, String>,
    /// The changes of the key in its scope.
    in_scope: Vec<Change>,
}

impl Table {
    fn with_a_row_in(scope: &str) -> Table {
        let mut table = Table::default();
        table.network.write(PARIS, INSERTED, json!({"shop": scope, "price": 1}));
        table.network.meet();
        table
    }

    /// Lets the hub give the table scopes.
    fn switch(&mut self) {
        self.covered = self.network.held[PARIS].iter().map(|mark| mark.dot(STREAM)).collect();
        let held = self.network.events.iter().filter(|event| self.network.held[PARIS].contains(&event.mark));
        if let Some(row) = self.network.history_of(held).row() {
            let shop = super::network::values(&row)["shop"].as_str().unwrap().to_owned();
            self.scopes.insert(first_row_id(STREAM, KEY), shop);
        }
    }

    fn fates(&self) -> Vec<Fate<String>> {
        let history = self.network.history();
        Holdover::all(self, KEY, &history, &self.covered).map(|holdover| holdover.fate(self).unwrap()).collect()
    }

    /// Returns the parent of a child that a site writes now.
    fn parent_at(&mut self, site: usize) -> Parent<String> {
        // The child's event has the site's context, and is no change of the parent.
        self.network.write(site, UPDATED, json!({}));
        let child = self.network.history_of(self.network.events.last()).changes()[0].clone();
        parent_of(self, &child, KEY).unwrap()
    }
}

impl OldStream for Table {
    type Scope = String;
    type Causality = Network;
    type Error = !;

    fn id(&self) -> StreamId {
        STREAM
    }
    fn covered(&self) -> Option<&Clock> {
        Some(&self.covered)
    }
    fn decides_scope(&self, column: &str) -> bool {
        column == "shop"
    }
    fn original_id(&self, id: Uuid) -> Uuid {
        id
    }
    fn history(&self, _: &str) -> Read<History<'_, Network>> {
        Ok(self.network.history())
    }
    fn positions(&self, id: Uuid) -> Read<Vec<EventPosition>> {
        Ok(self.network.events.iter().filter(|event| event.id == id).map(|event| event.mark).collect())
    }
    fn forgotten(&self, _: &str) -> Read<Vec<Forgotten>> {
        Ok(Vec::new())
    }
    fn is_known_to(&self, change: &Change, id: Uuid) -> Read<bool> {
        let author = self.network.events.iter().find(|event| event.mark == change.mark).unwrap();
        Ok(self.positions(id)?.iter().any(|mark| author.context.contains(mark)))
    }
    fn scope_with(&self, id: Uuid) -> Read<Option<String>> {
        Ok(self.scopes.get(&id).cloned())
    }
    fn since(&self, _: &String, _: Uuid) -> Read<Option<Hlc>> {
        Ok(None)
    }
}

impl ScopedRows<Table> for Table {
    fn lacks_context_of(&self, _: &Change) -> Read<bool> {
        Ok(false)
    }
    fn has_row(&self, _: &str) -> Read<bool> {
        Ok(!self.scopes.is_empty())
    }
    fn with_changes<T>(&self, _: &String, _: &str, read: impl FnOnce(&[Change]) -> T) -> Read<T> {
        Ok(read(&self.in_scope))
    }
    fn fate_of_values(&self, _: &str, _: &Change, write: &Write) -> Read<Option<Fate<String>>> {
        Ok(match write.values.iter().find(|(column, _)| column == "shop") {
            Some((_, Json::String(shop))) => Some(Fate::Copy(shop.clone())),
            _ => None,
        })
    }
}

fn copy(scope: &str) -> Fate<String> {
    Fate::Copy(scope.to_owned())
}

#[test]
fn update_goes_to_the_scope_of_the_first_row() {
    let mut table = Table::with_a_row_in("north");
    table.network.write(TOKYO, UPDATED, json!({"price": 2}));
    table.network.write(PARIS, UPDATED, json!({"shop": "south"}));
    table.switch();
    assert_eq!(table.fates(), [copy("south")]);
}

#[test]
fn insert_goes_by_its_values_and_takes_its_updates_along() {
    let mut table = Table::default();
    table.switch();
    let insert = table.network.write(TOKYO, INSERTED, json!({"shop": "east"}));
    table.network.write(TOKYO, UPDATED, json!({"price": 2}));
    table.scopes.insert(insert, "east".to_owned());
    assert_eq!(table.fates(), [copy("east"), copy("east")]);

    let mut table = Table::default();
    table.network.write(TOKYO, INSERTED, json!({"shop": null}));
    assert_eq!(table.fates(), [Fate::Ignored("a late insert, since its key or scope is invalid")]);
}

#[test]
fn change_of_a_deleted_row_is_listed_and_a_second_delete_is_not() {
    let mut table = Table::with_a_row_in("north");
    table.network.write(TOKYO, UPDATED, json!({"price": 2}));
    table.network.write(TOKYO, DELETED, json!({}));
    table.network.write(PARIS, DELETED, json!({}));
    table.switch();
    let ignored = Fate::Ignored("a late change, since its row was deleted or its history is closed");
    assert_eq!(table.fates(), [ignored, Fate::Nothing]);
}

#[test]
fn change_never_reaches_another_row_with_its_key() {
    let mut table = Table::with_a_row_in("north");
    table.switch();
    table.network.write(TOKYO, UPDATED, json!({"price": 2}));
    let mut scope = Network::default();
    for (id, kind) in [(1, INSERTED), (2, DELETED), (3, INSERTED)] {
        scope.append(PARIS, Uuid::from_u128(id), kind, json!({}), json!({}));
    }
    table.in_scope = scope.history().changes().to_vec();
    assert_eq!(table.fates(), [Fate::Ignored("a late change, since another row has its key now")]);
}

#[test]
fn only_another_value_of_the_scope_column_is_a_move() {
    for (data, is_move) in
        [(json!({"price": 2}), false), (json!({"shop": "north"}), false), (json!({"shop": "x"}), true)]
    {
        let mut table = Table::with_a_row_in("north");
        table.switch();
        table.network.write(TOKYO, UPDATED, data);
        let history = table.network.history();
        let holdover = Holdover::all(&table, KEY, &history, &table.covered).next().unwrap();
        assert_eq!(holdover.is_move(&table, &"north".to_owned(), |column| column == "shop"), Ok(is_move));
    }
}

#[test]
fn parent_is_the_row_that_the_author_knew_and_no_stranger() {
    let mut table = Table::with_a_row_in("north");
    table.switch();
    assert_eq!(table.parent_at(TOKYO), Parent::In("north".to_owned()));
    table.scopes.clear();
    assert_eq!(table.parent_at(TOKYO), Parent::Elsewhere);

    let mut table = Table::with_a_row_in("north");
    table.network.write(PARIS, UPDATED, json!({"shop": "south"}));
    table.switch();
    assert_eq!(table.parent_at(TOKYO), Parent::Gone);
    assert_eq!(table.parent_at(PARIS), Parent::In("south".to_owned()));
}

/// A child whose parent's key belongs to a row of the scope "stranger" now.
struct Child {
    parent: Parent<&'static str>,
    are_parents_coming: bool,
}

impl ChildFacts for Child {
    type Scope = &'static str;
    type Error = !;

    fn reference(&self) -> Read<Reference> {
        Ok(Reference::Key(KEY.to_owned()))
    }
    fn may_mean(&self, _: &str) -> Read<bool> {
        Ok(false)
    }
    fn parent(&self, _: &str) -> Read<Parent<&'static str>> {
        Ok(self.parent.clone())
    }
    fn has_copy(&self) -> Read<bool> {
        Ok(false)
    }
    fn scope_by_table(&self) -> Read<&'static str> {
        Ok("stranger")
    }
    fn scope_of_orphans(&self) -> Read<&'static str> {
        Ok("orphans")
    }
    fn is_for_orphans(&self, scope: &&'static str) -> bool {
        *scope == "orphans"
    }
    fn are_parents_coming(&self) -> Read<bool> {
        Ok(self.are_parents_coming)
    }
}

#[test]
fn only_the_hub_makes_an_orphan_and_only_when_no_parent_can_come() {
    let insert = Table::with_a_row_in("north").network.history().changes()[0].clone();
    let fate = |parent, is_hub, are_parents_coming| {
        child_fate(&Child { parent, are_parents_coming }, &insert, is_hub).unwrap()
    };
    assert_eq!(fate(Parent::In("north"), false, true), Fate::Copy("north"));
    for parent in [Parent::Gone, Parent::Unknown] {
        assert_eq!(fate(parent.clone(), true, false), Fate::Copy("orphans"));
        assert_eq!(fate(parent.clone(), true, true), Fate::Wait);
        assert_eq!(fate(parent, false, false), Fate::Wait);
    }
    assert_eq!(fate(Parent::Elsewhere, false, false), Fate::Wait);
}
