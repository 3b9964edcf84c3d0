//! Everything that one key reaches: its events, the former keys of its rows, and the rows that refer to those.
//!
//! Must hold: nothing is changed or locked here, and tables are read as the caller.

use crate::catalog::{self, ForeignKey, StreamTable, Values};
use crate::error::{Error, Failure, Result, state};
use crate::forget::claims::{Claims, FormerChild, Parent, Place, Referrers, owned_places};
use crate::forget::log::DatabaseLog;
use crate::forget::moved::{self, are_of_one_scope, former_places, is_past, may_have_come};
use crate::pg::spi;
use crate::tracking;
use crate::tracking::past::forget::{key_of, property_at, tracked_by, values_of_key};
use crate::tracking::past::untracked_tables;
use crate::tracking::table::Tracked;
use crate::tracking::table::text_settings::Settings;
use crate::view::table::ViewTable;
use gundb_core::definitions::TABLE_SCOPED;
use gundb_core::forget::lives::{Lives, events_of_key};
use gundb_core::forget::{self, EVENTS_MAX, ForgetError, Record, Target};
use gundb_core::log::Log;
use gundb_core::stream_name::is_permanent;
use gundb_core::tracked::names::is_named_like_reference;
use gundb_core::{Event, StreamId};
use pgrx::pg_sys::Oid;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use uuid::Uuid;

/// Maximum keys and rows of one call.
const ITEMS_MAX: usize = 10_000;

/// A key of a stream, or a row of a table.
#[derive(Clone)]
pub struct Item {
    /// The stream with its events; None for a row that is not forgotten by an order.
    pub stream: Option<StreamTable>,
    pub table: Oid,
    pub key: String,
    pub events: u64,
    pub action: Action,
    /// The foreign key that leads to it.
    pub foreign_key: Option<String>,
}

#[derive(Clone, PartialEq, Eq)]
pub enum Action {
    /// An order forgets it by its key, or by ids if the key has gone to a later row.
    Forget(Target),
    /// The order for the row's present key forgets this one too.
    FormerKey,
    Delete,
    Unlink,
    /// The row refers only by the option `references`, which may be a guess.
    Keep,
}

/// Keys of rows that have got another parent, by their tables.
pub type Reparented = BTreeMap<u32, BTreeSet<String>>;

#[derive(Default)]
pub struct Reach {
    pub items: Vec<Item>,
    /// The foreign keys whose rows are deleted or unlinked, each with the parents, nearest to the key first.
    pub references: Vec<(ForeignKey, Vec<Values>)>,
    /// Tracked tables that have the key, if no single one of them leads to all the others.
    pub unrelated: Vec<String>,
    /// Tables whose deleted rows cannot be searched, each with its foreign key, whose values are not in the events.
    pub unsearchable: BTreeSet<(String, String)>,
    /// Tables whose hidden rows cannot be searched, since only their partitions have the foreign key.
    pub with_hidden_rows: BTreeSet<String>,
    /// Keys of the rows that once referred to a row in the list and are not in it, by their tables.
    pub reparented: Reparented,
    /// True if the items are the past of a row in one scope, which it has left.
    pub is_limited: bool,
    /// Tables and keys whose orders also cover earlier rows that have nothing to do with the key.
    pub reused: BTreeSet<(String, String)>,
    /// The keys under which a row with the key has escaped an earlier order.
    pub escaped: BTreeSet<String>,
    /// Histories of dropped tables in which a column has the key as its value.
    pub dropped: Vec<String>,
    /// Keys that the rows with the key have had before, and no other rows.
    former_keys: Vec<String>,
    /// Table and key, or table and identity, of the rows that were found.
    found: BTreeSet<(u32, String)>,
    unlinked: BTreeSet<(u32, String)>,
    /// Table and id of the events of the earlier rows that were found.
    earlier: BTreeSet<(u32, Uuid)>,
}

impl Reach {
    /// Searches these streams, or all that have the key; if none has, the tables with an order for the key.
    pub fn of(key: &str, names: Option<Vec<String>>) -> Result<Reach> {
        if let Some([scope]) = names.as_deref()
            && let Some((own, bare)) = key.split_once('/')
            && catalog::scoped_in(scope)?.iter().any(|table| table == own)
            && is_past(&DatabaseLog::for_reading()?, scope, key)?
        {
            return Reach::in_scope(bare, own, scope);
        }
        let (log, _settings) = (DatabaseLog::for_reading()?, Settings::pin());
        let (mut reach, mut roots) = (Reach::default(), Vec::new());
        let is_chosen = names.is_some();
        let (streams, scoped) = (streams(names)?, catalog::defined_keys(TABLE_SCOPED)?);
        for stream in &streams {
            tracking::declare::refusal::refuse_stranger(stream.table)?;
            let divided = if scoped.contains(&stream.name) { table_of_stream(&stream.name)? } else { None };
            if let Some(tracked) = divided.filter(|it| it.is_divided()) {
                let places = places_of(&log, &tracked, &tracked.with_prefix(key.to_owned()))?;
                warn_of_namesakes(&tracked, key, places.len())?;
                warn_of_dropped_past(&tracked, &places)?;
                let has_key = !places.is_empty();
                if is_chosen && !has_key {
                    return Err(in_no_scope(&tracked, key));
                }
                roots.extend(has_key.then_some((Some(tracked), stream)));
            } else if is_chosen || has_had(&log, stream, key)? {
                if !catalog::scoped_in(&stream.name)?.is_empty() {
                    let error = Error::new(state::WRONG_OBJECT, format!("stream \"{}\" is a scope", stream.name));
                    return Err(error
                        .hint("Name the table's own stream and the row's key. For a row that has left the scope, name only the scope and TABLE/KEY.")
                        .into());
                }
                roots.push((table_of_stream(&stream.name)?, stream));
            }
        }
        // An earlier order may have taken the events, and left the rows that refer to them.
        let orders = if roots.is_empty() { log.records()? } else { Vec::new() };
        for stream in &streams {
            let is_given = |order: &Record| order.dot.stream == stream.stream && order.with.is_none();
            if orders.iter().any(|order| is_given(order) && order.key.as_deref() == Some(key)) {
                roots.extend(table_of_stream(&stream.name)?.map(|tracked| (Some(tracked), stream)));
            }
        }
        let tables: Vec<&Tracked> = roots.iter().filter_map(|(tracked, _)| tracked.as_deref()).collect();
        if !is_chosen && tables.len() > 1 && !has_one_source(&log, &tables, key)? {
            reach.unrelated = tables.iter().map(|one| catalog::quoted_table(one.table)).collect::<Result<_>>()?;
        }
        for (tracked, stream) in &roots {
            match tracked {
                Some(tracked) => reach.walk(&log, tracked, key)?,
                None => reach.add_key(&log, stream, key)?,
            }
        }
        // Other streams may have the person under a former key too. In a tracked table it is another row's.
        for former in core::mem::take(&mut reach.former_keys) {
            for stream in &streams {
                if catalog::tracked_at(&stream.name)?.is_none() && has_had(&log, stream, &former)? {
                    reach.add_key(&log, stream, &former)?;
                }
            }
        }
        if !tables.is_empty() {
            reach.dropped = dropped_with(key, &tables)?;
        }
        let found = &reach.found;
        reach
            .items
            .retain(|item| item.action != Action::Keep || !found.contains(&(item.table.to_u32(), item.key.clone())));
        for (table, keys) in &mut reach.reparented {
            keys.retain(|key| !reach.found.contains(&(*table, key.clone())));
        }
        Ok(reach)
    }

    /// Returns the part of a row's reach that lies in one scope, as the past of a row that has moved on.
    fn in_scope(key: &str, own_stream: &str, scope: &str) -> Result<Reach> {
        let mut items = Reach::of(key, Some(vec![own_stream.to_owned()]))?.items;
        items.retain(|item| item.stream.as_ref().is_some_and(|stream| are_of_one_scope(&stream.name, scope)));
        Ok(Reach { items, is_limited: true, ..Reach::default() })
    }

    /// Adds a row of a table that is tracked, or was, and all that refers to it.
    fn walk(&mut self, log: &DatabaseLog, root: &Tracked, key: &str) -> Result<()> {
        let (label, columns) = (catalog::rows_label(root.table)?, catalog::naming_columns(root.table)?);
        let key = &root.with_prefix(key.to_owned());
        let of_key = values_of_key(root, key)?;
        self.escaped.extend(moved::escaped_keys(log, root, &places_of(log, root, key)?)?);
        let row = self.add_row(log, root, key, catalog::values_of_row(&label, &columns, &of_key)?, None)?;
        if !catalog::is_tracked(root.table)? {
            self.add_untracked(&catalog::key_as_foreign_key(root.table)?, &[of_key], None)?;
        }
        let mut queue = VecDeque::from([(root.table, Vec::from_iter(row))]);
        while let Some((table, parents)) = queue.pop_front() {
            for foreign_key in if parents.is_empty() { Vec::new() } else { references_to(table)? } {
                let claims =
                    Claims::read(log, &foreign_key, untracked_tables::with_history(table)?.as_deref(), &parents)?;
                queue.push_back((foreign_key.child, self.add_children(log, &foreign_key, &claims)?));
            }
            for reference in if parents.is_empty() { Vec::new() } else { declared_references_to(table)? } {
                let claims =
                    Claims::read(log, &reference, untracked_tables::with_history(table)?.as_deref(), &parents)?;
                self.add_kept(&reference, &claims)?;
            }
        }
        Ok(())
    }

    /// Adds the rows that refer to some parents by a foreign key. Returns those that are new, and that go.
    fn add_children(&mut self, log: &DatabaseLog, foreign_key: &ForeignKey, claims: &Claims) -> Result<Vec<Parent>> {
        let (table, name, (parents, _)) = (foreign_key.child, Some(foreign_key.name.as_str()), claims.present());
        let Some(child) = untracked_tables::with_history(table)?.filter(|_| !foreign_key.unlinks()) else {
            return self.add_untracked(foreign_key, &parents, name);
        };
        let mut added = Vec::new();
        let first_item = self.items.len();
        if catalog::is_tracked(table)? {
            for (_, values) in foreign_key.rows(&parents, &catalog::naming_columns(table)?, ITEMS_MAX + 1)? {
                added.extend(self.add_row(log, &child, &key_of(&child, &values)?, Some(values), name)?);
            }
        } else {
            added = self.add_untracked(foreign_key, &parents, name)?;
        }
        if foreign_key.partition.is_some() && !catalog::hidden_ranges(&child.stream)?.is_empty() {
            self.with_hidden_rows.insert(catalog::quoted_table(table)?);
        }
        if foreign_key.pairs.iter().any(|pair| property_at(&child, pair.child_place).is_none()) {
            self.unsearchable.insert((catalog::quoted_table(table)?, foreign_key.name.clone()));
        }
        let Referrers { children, mut reparented } = claims.referrers(&child)?;
        self.reparented.entry(table.to_u32()).or_default().append(&mut reparented);
        let referring = BTreeSet::from_iter(children.iter().filter_map(FormerChild::place));
        let owned = owned_places(log, &child, &children, &referring)?;
        for former in children {
            added.extend(self.add_former_child(log, &child, former, &owned, name)?);
        }
        self.note_namesakes(log, &child, first_item, &referring).map(|()| added)
    }

    /// Notes the keys among the items since `first_item` whose orders also cover a stranger in another scope.
    fn note_namesakes(
        &mut self,
        log: &DatabaseLog,
        child: &Tracked,
        first_item: usize,
        referring: &BTreeSet<Place>,
    ) -> Result<()> {
        let keys = BTreeSet::from_iter(referring.iter().map(|(_, key)| key));
        for item in self.items[first_item..].iter().filter(|item| item.foreign_key.is_some() && item.events > 0) {
            if let Some(stream) = &item.stream
                && keys.contains(&item.key)
                && !referring.contains(&(stream.name.clone(), item.key.clone()))
                && !moved::has_gone_on(log, child, stream.stream, &item.key)?
            {
                self.reused.insert((catalog::quoted_table(child.table)?, child.shown(&item.key).to_owned()));
            }
        }
        Ok(())
    }

    /// Lists the rows that refer to some parents by a declared reference.
    fn add_kept(&mut self, reference: &ForeignKey, claims: &Claims) -> Result<()> {
        let Some(child) = untracked_tables::with_history(reference.child)? else { return Ok(()) };
        for FormerChild { part, lives, .. } in claims.referrers(&child)?.children {
            let Some(key) = lives.first().map(|(life, _)| life.key.clone()) else { continue };
            let events = lives.iter().flat_map(|(life, _)| life.events()).count() as u64;
            let stream = Some(stream_table(part.stream_name())?);
            self.push(Item { stream, table: child.table, key, events, action: Action::Keep, foreign_key: None })?;
        }
        Ok(())
    }

    /// Adds rows that no order forgets, since their table is not tracked or they outlive their parents. Returns those
    /// that are new, and that go.
    fn add_untracked(
        &mut self,
        foreign_key: &ForeignKey,
        parents: &[Values],
        name: Option<&str>,
    ) -> Result<Vec<Parent>> {
        let (table, mut added) = (foreign_key.child, Vec::new());
        let columns = catalog::naming_columns(table)?;
        let rows = foreign_key.rows(parents, &columns, ITEMS_MAX + 1)?;
        if !rows.is_empty() {
            self.references.push((foreign_key.clone(), parents.to_vec()));
        }
        let unlinks = foreign_key.unlinks();
        for (identity, values) in rows {
            let (seen, action) =
                if unlinks { (&mut self.unlinked, Action::Unlink) } else { (&mut self.found, Action::Delete) };
            if seen.insert((table.to_u32(), identity)) {
                let key = columns.iter().filter(|column| column.is_key).filter_map(|column| values.get(&column.place));
                let (key, foreign_key) = (key.cloned().collect::<Vec<_>>().join(", "), name.map(str::to_owned));
                self.push(Item { stream: None, table, key, events: 0, action, foreign_key })?;
                added.extend((!unlinks).then(|| Parent { values, is_present: true, ..Parent::default() }));
            }
        }
        Ok(added)
    }

    /// Adds a key of a tracked table, with its former keys. `row` has the values of its row, if there is one. Returns
    /// None if the key was found before.
    fn add_row(
        &mut self,
        log: &DatabaseLog,
        tracked: &Tracked,
        key: &str,
        row: Option<Values>,
        foreign_key: Option<&str>,
    ) -> Result<Option<Parent>> {
        if !self.found.insert((tracked.table.to_u32(), key.to_owned())) {
            return Ok(None);
        }
        let mut events = Vec::new();
        let places = places_of(log, tracked, key)?;
        for mut former in former_places(log, tracked, &places)? {
            let (stream, count, action) =
                (Some(former.stream), former.events.len() as u64, Action::Forget(former.target));
            self.push(Item {
                stream,
                table: tracked.table,
                key: former.key,
                events: count,
                action,
                foreign_key: None,
            })?;
            events.append(&mut former.events);
        }
        for (stream, key) in places {
            // In this scope a row has left the key. If it is the child, the child's moves have led to it.
            if foreign_key.is_some() && forget::later_key(log, stream.stream, &key)?.is_some() {
                continue;
            }
            self.add_order(log, &stream, tracked.table, &key, foreign_key)?;
            events.append(&mut events_of_key(log, stream.stream, &key)?);
            for former in forget::former_keys(log, stream.stream, &key)? {
                events.append(&mut match &former.target {
                    Target::Key(key) => {
                        self.former_keys.extend(foreign_key.is_none().then(|| tracked.shown(key).to_owned()));
                        events_of_key(log, stream.stream, key)?
                    }
                    Target::Ids(ids) => log.events_of_ids(stream.stream, ids)?,
                });
                let (stream, table, action) = (Some(stream.clone()), tracked.table, Action::FormerKey);
                self.push(Item { stream, table, key: former.key, events: former.events, action, foreign_key: None })?;
            }
        }
        let (is_present, values) = (row.is_some(), row.map_or_else(|| values_of_key(tracked, key), Ok)?);
        Ok(Some(Parent { values, is_present, key: Some(key.to_owned()), events: keys_and_ids(events.iter()) }))
    }

    /// Adds rows that a history has. Returns those that are new. `owned` has the streams and keys that such rows own.
    fn add_former_child(
        &mut self,
        log: &DatabaseLog,
        tracked: &Tracked,
        FormerChild { part, lives, owns_key, has_others }: FormerChild,
        owned: &BTreeSet<Place>,
        foreign_key: Option<&str>,
    ) -> Result<Vec<Parent>> {
        let (stream, table, mut added) = (stream_table(part.stream_name())?, tracked.table, Vec::new());
        tracking::declare::refusal::refuse_stranger(stream.table)?;
        let mut reader = Lives::new(log, stream.stream);
        for (life, _) in lives {
            let key = life.key.clone();
            let whole_key = tracked.with_prefix(part.shown(&key).to_owned());
            let is_owned = |(stream, key): (StreamTable, String)| owned.contains(&(stream.name, key));
            let owns_all = || places_of(log, tracked, &whole_key).map(|places| places.into_iter().all(is_owned));
            if owns_key && owns_all()? || self.found.contains(&(table.to_u32(), whole_key.clone())) {
                if has_others {
                    self.reused.insert((catalog::quoted_table(table)?, part.shown(&key).to_owned()));
                }
                return self.add_row(log, tracked, &whole_key, None, foreign_key).map(Vec::from_iter);
            }
            let events = keys_and_ids(reader.with_former(life)?.iter().flat_map(|life| life.events()));
            let ids: BTreeSet<_> =
                events.iter().map(|(_, id)| *id).filter(|id| self.earlier.insert((table.to_u32(), *id))).collect();
            if !ids.is_empty() {
                added.push(Parent { events, ..Parent::default() });
                let (stream, events, foreign_key) =
                    (Some(stream.clone()), ids.len() as u64, foreign_key.map(str::to_owned));
                self.push(Item { stream, table, key, events, action: Action::Forget(Target::Ids(ids)), foreign_key })?;
            }
        }
        Ok(added)
    }

    /// Adds a key of a stream, unless it was found before.
    fn add_key(&mut self, log: &DatabaseLog, stream: &StreamTable, key: &str) -> Result<()> {
        let is_new = self.found.insert((stream.table.to_u32(), key.to_owned()));
        if is_new { self.add_order(log, stream, stream.table, key, None) } else { Ok(()) }
    }

    fn add_order(
        &mut self,
        log: &DatabaseLog,
        stream: &StreamTable,
        table: Oid,
        key: &str,
        foreign_key: Option<&str>,
    ) -> Result<()> {
        tracking::declare::refusal::refuse_stranger(stream.table)?;
        if let Some(later) = forget::later_key(log, stream.stream, key)? {
            return Err(ForgetError::KeyChanged(later).into());
        }
        let ids: BTreeSet<_> =
            log.events_of_key(stream.stream, key, EVENTS_MAX + 1)?.iter().map(|one| one.id).collect();
        let action = Action::Forget(Target::of(Some(key), Vec::new())?);
        let (stream, key, foreign_key) = (Some(stream.clone()), key.to_owned(), foreign_key.map(str::to_owned));
        self.push(Item { stream, table, key, events: ids.len() as u64, action, foreign_key })
    }

    fn push(&mut self, item: Item) -> Result<()> {
        if self.items.len() == ITEMS_MAX {
            return Err(Error::new(state::TOO_LARGE, format!("the key reaches more than {ITEMS_MAX} rows"))
                .hint("Check that it is a person's key. If it is, forget or delete some of the rows first.")
                .into());
        }
        self.items.push(item);
        Ok(())
    }
}

/// Returns the caller's histories of dropped tables that have a value. Their foreign keys are gone with the tables.
/// A number may be anything, so it counts only in a column that is named like a reference, or after one of `parents`.
fn dropped_with(value: &str, parents: &[&Tracked]) -> Result<Vec<String>> {
    let names = parents.iter().map(|one| Ok(catalog::qualified_name(one.table)?.table)).collect::<Result<Vec<_>>>()?;
    let may_refer = |property: &String| {
        value.parse::<i64>().is_err()
            || is_named_like_reference(property) && !property.eq_ignore_ascii_case("id")
            || names.iter().any(|name| property.contains(name.strip_suffix('s').unwrap_or(name)))
    };
    let (streams, tracked, mut found) = (catalog::streams()?, catalog::tracked_tables()?, Vec::new());
    for history in catalog::declared_histories()?.into_iter().filter(|history| history.was_own) {
        if tracked.iter().all(|(_, stream)| *stream != history.stream)
            && let Some(stream) = streams.iter().find(|stream| stream.name == history.stream)
            && catalog::may_own(stream.table)?
            && untracked_tables::table_of_stream(&stream.name)?.is_none()
            && catalog::properties_with(stream.table, value)?.iter().any(may_refer)
        {
            found.push(history.stream);
        }
    }
    Ok(found)
}

pub fn stream_table(name: &str) -> Result<StreamTable> {
    Ok(StreamTable { name: name.to_owned(), stream: StreamId::of_name(name), table: catalog::table_of(name)? })
}

/// Returns the table that a stream tracks here, or has tracked.
pub fn table_of_stream(stream: &str) -> Result<Option<Rc<Tracked>>> {
    untracked_tables::table_of_stream(stream)?.map_or_else(|| tracked_by(stream), untracked_tables::describe)
}

/// Returns the foreign keys to a table, and the references of children that only declare it as their `parent`.
pub fn references_to(table: Oid) -> Result<Vec<ForeignKey>> {
    let mut all = catalog::foreign_keys_to(table)?;
    let Some(parent) = tracking::table::find(table)?.filter(|it| it.is_divided()) else { return Ok(all) };
    for child in tracking::scopes::children::of(&parent)? {
        let by = child.scoping().into_iter().flat_map(|scoping| &scoping.by);
        let columns = by.map(|(by, to)| child.column(by).zip(parent.column(to))).collect::<Option<Vec<_>>>();
        let Some(columns) = columns else { continue };
        let has_columns =
            |key: &ForeignKey| columns.iter().all(|(by, _)| key.pairs.iter().any(|it| it.child_place == by.place));
        if !all.iter().any(|key| key.child == child.table && has_columns(key)) {
            let pairs = columns.iter().map(|(by, to)| Ok((by.place, to.place, catalog::equality_of(to.base.0)?)));
            all.push(catalog::as_foreign_key(child.table, table, &pairs.collect::<Result<Vec<_>>>()?)?);
        }
    }
    Ok(all)
}

/// Returns the references to a table that only the option `references` of another declares.
pub fn declared_references_to(table: Oid) -> Result<Vec<ForeignKey>> {
    let (mut all, name) = (Vec::new(), catalog::qualified_name(table)?.table);
    let mut children = catalog::table_rules()?;
    children.retain(|rule| !rule.is_check && rule.name.ends_with(&format!(" refers to {name}")));
    children.dedup_by_key(|rule| rule.table);
    let Some(parent) = tracking::table::find(table)?.filter(|_| !children.is_empty()) else { return Ok(all) };
    let ([to], real) = (parent.key.as_slice(), references_to(table)?) else { return Ok(all) };
    let to = &parent.columns[*to];
    for child in children.iter().filter_map(|rule| tracking::table::find(rule.table).transpose()) {
        let child = child?;
        for (property, _) in child.options().references.iter().flatten().filter(|(_, other)| **other == name) {
            let Some(by) = child.column(property) else { continue };
            let is_real = real
                .iter()
                .any(|key| key.child == child.table && key.pairs.iter().any(|it| it.child_place == by.place));
            if !is_real && catalog::keyed_neighbour(child.table, &name)?.is_some_and(|(found, _)| found == table) {
                all.push(catalog::as_foreign_key(
                    child.table,
                    table,
                    &[(by.place, to.place, catalog::equality_of(to.base.0)?)],
                )?);
            }
        }
    }
    Ok(all)
}

/// Warns if a key that is to be forgotten may name different rows in several scopes.
pub fn warn_of_namesakes(tracked: &Tracked, key: &str, places: usize) -> Result<()> {
    let with_prefix = tracked.with_prefix(key.to_owned());
    if places < 2 || catalog::delayed_row_stamps(tracked.table.into(), [with_prefix.as_str()].into_iter())?.is_empty() {
        return Ok(());
    }
    crate::pg::boundary::warning_with_hint(
        format!("several scopes have a row \"{with_prefix}\", and the order covers them all"),
        "To forget only one, give gundb.forget its scope's stream. gundb.restore_forgotten takes an order back.",
    )
}

/// Warns if this site can no longer tell whether a row was ever in other scopes than these `places`.
pub fn warn_of_dropped_past(tracked: &Tracked, places: &[(StreamTable, String)]) -> Result<()> {
    let with_holes = catalog::holes(None)?.into_iter().map(|hole| hole.anchor.stream);
    let others = with_holes.filter(|id| places.iter().all(|(stream, _)| stream.stream != *id)).collect();
    if tracked.parts_among(|| Ok(Some(others)))?.is_empty() {
        return warn_of_former_scope(tracked, places);
    }
    crate::pg::boundary::warning_with_hint(
        format!(
            "this site has dropped old events of \"{}\", so it may miss a scope that the row has left",
            tracked.stream
        ),
        "If the row was ever in another scope, give the order also at a site with that scope's whole history.",
    )
}

/// Warns at a site other than the hub if a row may have come from a scope that it lacks.
fn warn_of_former_scope(tracked: &Tracked, places: &[(StreamTable, String)]) -> Result<()> {
    let ([(stream, key)], own) = (places, tracking::table::declarations::own_sites()?) else { return Ok(()) };
    let is_hub = tracked.declarations.origin.is_some_and(|origin| own.contains(&origin));
    if is_hub || !spi::with_latest_snapshot(|| may_have_come(&DatabaseLog::for_reading()?, stream.stream, key))? {
        return Ok(());
    }
    crate::pg::boundary::warning_with_hint(
        format!("the row may have come from another scope of \"{}\", whose sites then keep its past", tracked.stream),
        "Give the order also at the hub, and follow its warnings.",
    )
}

/// Returns the streams that need an order for a row, each with the key that it has there. Of a table with scopes, these
/// are only those that know the key, since an order tells it.
pub fn places_of(log: &DatabaseLog, tracked: &Tracked, key: &str) -> Result<Vec<(StreamTable, String)>> {
    if !tracked.is_divided() {
        return Ok(vec![(stream_table(&tracked.stream)?, key.to_owned())]);
    }
    let (mut with_events, mut others) = (Vec::new(), Vec::new());
    for part in tracked.all_parts()? {
        let Some(stream) = log.table(StreamId::of_name(part.stream_name())) else { continue };
        let key = part.with_prefix(tracked.shown(key).to_owned());
        if has_had(log, stream, &key)? { &mut with_events } else { &mut others }.push((stream.clone(), key));
    }
    // An earlier order may have taken the events, and left the rows that refer to them.
    let orders = if with_events.is_empty() { log.records()? } else { return Ok(with_events) };
    others
        .retain(|(stream, key)| orders.iter().any(|it| it.dot.stream == stream.stream && it.key.as_ref() == Some(key)));
    Ok(others)
}

pub fn in_no_scope(tracked: &Tracked, key: &str) -> Failure {
    let (group, key) = (tracked.scoping().map_or("", |it| &it.group), tracked.with_prefix(key.to_owned()));
    let [stream, literal] = [&format!("{group}/VALUE"), &key].map(|text| catalog::quote_literal(text));
    Error::new(state::UNDEFINED_OBJECT, format!("no scope at this site has key \"{key}\""))
        .hint(format!("For a row that has yet to arrive, name its scope: SELECT gundb.forget({stream}, {literal});"))
        .into()
}

fn keys_and_ids<'a>(events: impl Iterator<Item = &'a Event>) -> Vec<(String, Uuid)> {
    events.filter_map(|event| Some((event.key.clone()?, event.id))).collect()
}

fn streams(names: Option<Vec<String>>) -> Result<Vec<StreamTable>> {
    match names {
        Some(names) if names.iter().any(|name| is_permanent(StreamId::of_name(name))) => {
            Err(ForgetError::Definitions.into())
        }
        Some(names) => names.iter().map(|name| stream_table(name)).collect(),
        None => Ok(catalog::streams()?.into_iter().filter(|stream| !is_permanent(stream.stream)).collect()),
    }
}

/// Returns true if the row of one of these tables leads to the rows with the same key in all the others.
fn has_one_source(log: &DatabaseLog, tables: &[&Tracked], key: &str) -> Result<bool> {
    for source in tables {
        let mut reach = Reach::default();
        reach.walk(log, source, key)?;
        if tables.iter().all(|other| reach.found.contains(&(other.table.to_u32(), other.with_prefix(key.to_owned())))) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns true if a stream has events of a key, or has dropped some that a keeper or a kept view may still have.
fn has_had(log: &DatabaseLog, stream: &StreamTable, key: &str) -> Result<bool> {
    if !log.events_of_key(stream.stream, key, 1)?.is_empty() {
        return Ok(true);
    }
    if log.anchors(stream.stream)?.is_empty() {
        return Ok(false);
    }
    let dropped = catalog::dropped_of_key(stream.stream, key)?.ok();
    for view in ViewTable::of_stream(&stream.name)? {
        let Some(kept) = view.kept() else { continue };
        if kept.has_event_key(catalog::kept_in_snapshot, key)?
            || dropped.is_none() && view.view.key.event_key().is_none()
        {
            return Ok(true);
        }
    }
    Ok(dropped > Some(0))
}
