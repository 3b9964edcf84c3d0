//! Finds the scope for an event that is appended under the name of a table with scopes.
//!
//! Invariant: an event goes to the scope in which its row lives. A device moves no row.

use std::cell::LazyCell;
use std::collections::{BTreeSet, HashMap};

use gundb_core::fold::is_reverted;
use gundb_core::log::Log;
use gundb_core::sync::filter::Filter;
use gundb_core::tracked::scope::{self, ScopeType};
use gundb_core::tracked::{CARRIED, DELETED, INSERTED, UPDATED};
use gundb_core::{Clock, Event, StreamId, StreamName};
use gundb_site::delivery::Peers;
use serde_json::Value;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::store::definitions::{Definitions, ScopedTable};

/// The parts of a new event that decide its scope.
pub struct Change<'e> {
    pub stream: &'e str,
    pub kind: &'e str,
    pub key: Option<&'e str>,
    pub id: Option<Uuid>,
    pub data: &'e Value,
    pub expects_version: bool,
}

/// Routes the events of one call, in their order.
pub struct Router<'a, L> {
    log: &'a L,
    definitions: &'a Definitions,
    /// The streams to which the caller may append. The router knows of no other scope.
    allowed: &'a Filter,
    /// The scopes among these that have events here.
    held: Vec<&'a str>,
    peers: LazyCell<Peers, &'a dyn Fn() -> Peers>,
    /// For each key of the events so far, its scope, and true unless the last event deletes the row.
    earlier: HashMap<String, (String, bool)>,
}

impl<'a, L: Log<Error = Error>> Router<'a, L> {
    /// Returns a router. It calls `peers` at most once.
    pub fn new(
        log: &'a L,
        definitions: &'a Definitions,
        clock: &Clock,
        allowed: &'a Filter,
        peers: &'a dyn Fn() -> Peers,
    ) -> Self {
        let ids = BTreeSet::from_iter(clock.origins().map(|(_, stream)| stream));
        let scopes = definitions.streams.iter().filter(|(name, stream)| name.contains('/') && ids.contains(&stream.id));
        let held = scopes.map(|(name, _)| name.as_str()).filter(|name| allowed.matches(name)).collect();
        Router { log, definitions, allowed, held, peers: LazyCell::new(peers), earlier: HashMap::new() }
    }

    /// Returns the stream and the key of an event in its table's scopes. Returns None if it stays in the stream that it
    /// names.
    pub fn route(&mut self, new: &Change) -> Result<Option<(String, String)>> {
        let place = self.place(new)?;
        if let Some((stream, key)) = place.clone().or_else(|| Some((new.stream.to_owned(), new.key?.to_owned()))) {
            self.earlier.insert(key, (stream, new.kind != DELETED));
        }
        Ok(place)
    }

    fn place(&self, new: &Change) -> Result<Option<(String, String)>> {
        let tables = &self.definitions.scoped_tables;
        let Some(table) = tables.iter().find(|table| table.stream == new.stream) else { return Ok(None) };
        // Programs from before the scopes count versions in the old stream, and repeat appends that are stored there.
        let is_repeated = |id| self.holds(&table.stream, id);
        if table.has_gained && new.expects_version || new.id.as_ref().map_or(Ok(false), is_repeated)? {
            return Ok(None);
        }
        if let Some((id, key)) = new.id.as_ref().zip(new.key) {
            // A repeated append goes where the first one went, although its row may be gone.
            for stream in self.held_of(&table.group) {
                if self.holds(stream, id)? {
                    return Ok(Some((stream.to_owned(), format!("{}/{key}", table.stream))));
                }
            }
        }
        match self.scope_of(table, new) {
            Ok(stream) => Ok(new.key.map(|key| (stream, format!("{}/{key}", table.stream)))),
            // The hub copies such holdovers into their scopes.
            Err(error) if error.kind == Kind::Invalid && table.has_gained && self.is_sent(&table.stream) => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn holds(&self, stream: &str, id: &Uuid) -> Result<bool> {
        Ok(!self.log.events_of_ids(StreamId::of_name(stream), &[*id].into())?.is_empty())
    }

    fn is_sent(&self, stream: &str) -> bool {
        !self.peers.is_sent_to_nobody(stream)
    }

    fn scope_of(&self, table: &ScopedTable, new: &Change) -> Result<String> {
        let ScopedTable { stream: name, group, .. } = table;
        let invalid = |message: String, hint: String| Err(Error::new(Kind::Invalid, message).hint(hint));
        let Some(key) = new.key else {
            return invalid(format!("an event of table \"{name}\" needs a key"), "Give the row's key.".to_owned());
        };
        let is_change = [INSERTED, UPDATED, DELETED].contains(&new.kind);
        let present = self.home(group, &format!("{name}/{key}"), is_change)?;
        let stream = match (present, self.named(table, new.data)?) {
            (Some(present), Some(named)) if present != named => {
                let message = format!("row {key} of table \"{name}\" is in \"{present}\", not in \"{named}\"");
                return invalid(message, "A device cannot move a row. Change its scope at a database.".to_owned());
            }
            (Some(stream), _) => stream,
            (None, Some(stream)) if new.kind == INSERTED || !is_change => stream,
            (None, _) if new.kind != INSERTED => {
                let message =
                    format!("table \"{name}\" has no row {key} in the scopes that you may write at this site");
                let hint = format!("Exchange events first, or append to \"{group}/VALUE\" with the key {name}/{key}.");
                return invalid(message, hint);
            }
            (None, _) => match Vec::from_iter(self.held_of(group)).as_slice() {
                [only] if self.parent_key(table, new.data).is_none() => (*only).to_owned(),
                _ => {
                    let hint = match &table.parent {
                        Some((parent, _)) => format!("Refer to a row of \"{parent}\" that this site holds."),
                        None => format!("Give \"{}\" in the data.", table.column),
                    };
                    return invalid(format!("cannot tell the scope of the new row of table \"{name}\""), hint);
                }
            },
        };
        if !self.allowed.matches(&stream) {
            let message = format!("you may not append to \"{stream}\", which is the scope of this row");
            return invalid(message, "Check the value, or have that stream added to your grant.".to_owned());
        }
        if !self.held.contains(&stream.as_str()) && !self.is_sent(&stream) {
            let message = format!("no peer takes \"{stream}\" from this site");
            return invalid(message, "Check the value, or have that scope granted.".to_owned());
        }
        Ok(stream)
    }

    /// Returns the scope that an event's data names: by the scope column, or by the parent to which it refers.
    fn named(&self, table: &ScopedTable, data: &Value) -> Result<Option<String>> {
        let (parent, ScopedTable { stream: table, group, column, .. }) = (self.parent_key(table, data), table);
        if let Some(stream) = parent.map(|key| self.home(group, &key, true)).transpose()?.flatten() {
            return Ok(Some(stream));
        }
        let Some(value) = data.get(column) else { return Ok(None) };
        let types = self.definitions.streams.get(table).map(|stream| &stream.table_types);
        let kind = types.and_then(|types| types.get(column)).map_or(ScopeType::Text, |name| ScopeType::named(name));
        let cast = text_of(value).and_then(|text| kind.cast(&text)).filter(|text| scope::is_value(text));
        let stream = cast.or(value.is_null().then(String::new)).map(|text| format!("{group}/{text}"));
        match stream.filter(|stream| stream.parse::<StreamName>().is_ok()) {
            None => Err(Error::new(
                Kind::Invalid,
                format!("invalid scope {:.70} for a row of table \"{table}\"", value.to_string()),
            )),
            valid => Ok(valid),
        }
    }

    /// Returns the key of a child's parent in its scope, if the child refers to that key.
    fn parent_key(&self, table: &ScopedTable, data: &Value) -> Option<String> {
        let (parent, by) = table.parent.as_ref()?;
        let referring = |property: &String| data.get(&by.iter().find(|(_, to)| to == property)?.0);
        let key = self.definitions.streams.get(parent)?.table_key.iter().map(referring);
        match key.collect::<Option<Vec<_>>>()?.as_slice() {
            [one] => Some(format!("{parent}/{}", text_of(one)?)),
            _ => None,
        }
    }

    fn held_of(&self, group: &str) -> impl Iterator<Item = &'a str> {
        self.held.iter().copied().filter(move |name| name.split_once('/').is_some_and(|(other, _)| other == group))
    }

    /// Returns the scope in which the row with this key lives. Unless it `must_live`, a deleted row counts too.
    fn home(&self, group: &str, key: &str, must_live: bool) -> Result<Option<String>> {
        if let Some((stream, lives)) = self.earlier.get(key) {
            return Ok((!must_live || *lives).then(|| stream.clone()));
        }
        let mut found = Vec::new();
        for stream in self.held_of(group) {
            let mut events = self.log.events_of_key(StreamId::of_name(stream), key, usize::MAX)?;
            events.retain(|event| [INSERTED, DELETED, CARRIED].contains(&event.kind.as_str()));
            events.sort_by(Event::cmp_total);
            while events.last().map_or(Ok(false), |last| is_reverted(&last.id, |id| self.holds(stream, id)))? {
                events.pop();
            }
            let last = events.pop();
            found.extend(last.map(|last| (last.kind != DELETED, last.hlc, stream)));
        }
        Ok(found.into_iter().max().filter(|(lives, ..)| *lives || !must_live).map(|(.., stream)| stream.to_owned()))
    }
}

fn text_of(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    }
}
