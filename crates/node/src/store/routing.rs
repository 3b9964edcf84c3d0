//! Finds the scope for an event that is appended under the name of a table with scopes.
//!
//! Invariant: an event goes to the scope in which its row lives. A device moves no row.

use gundb_core::forget::Log;
use gundb_core::tracked::scope::{self, ScopeType};
use gundb_core::tracked::{CARRIED, DELETED, INSERTED};
use gundb_core::{Event, StreamId, StreamName};
use serde_json::Value;

use crate::error::{Error, Kind, Result};
use crate::store::append::New;
use crate::store::definitions::ScopedTable;
use crate::store::link_states::stored_peers;
use crate::store::reader::Reader;
use crate::store::transaction::StoreTransaction;

/// Returns the stream and the key of an event in its table's scopes. Returns None if it stays in the stream that it
/// names. `earlier` are the events before it in the same call, which have been routed.
pub fn route<'a>(
    writing: &StoreTransaction<'_, '_>,
    new: &New,
    data: &Value,
    earlier: impl Iterator<Item = &'a New>,
) -> Result<Option<(String, String)>> {
    let Some(table) = writing.state.definitions.scoped_tables.iter().find(|table| table.stream == new.stream) else {
        return Ok(None);
    };
    // Programs from before the scopes count versions in the old stream, and repeat appends that are stored there.
    let is_repeated = |id| writing.tables.events_of_id(StreamId::of_name(&table.stream), id).map(|it| !it.is_empty());
    if table.has_gained && new.expected_version.is_some() || new.id.as_ref().map_or(Ok(false), is_repeated)? {
        return Ok(None);
    }
    let router = Router { writing, table, earlier: earlier.collect() };
    match router.scope_of(new, data) {
        Ok(stream) => Ok(new.key.as_ref().map(|key| (stream, format!("{}/{key}", table.stream)))),
        // The hub copies such late events into their scopes.
        Err(error) if error.kind == Kind::Invalid && table.has_gained => {
            if stored_peers(writing).is_sent_to_nobody(&table.stream) { Err(error) } else { Ok(None) }
        }
        Err(error) => Err(error),
    }
}

struct Router<'a, 'b, 'c> {
    writing: &'a StoreTransaction<'b, 'c>,
    table: &'a ScopedTable,
    earlier: Vec<&'a New>,
}

impl Router<'_, '_, '_> {
    fn scope_of(&self, new: &New, data: &Value) -> Result<String> {
        let ScopedTable { stream: table, group, .. } = self.table;
        let invalid = |message: String, hint: String| Err(Error::new(Kind::Invalid, message).hint(hint));
        let Some(key) = &new.key else {
            return invalid(format!("an event of table \"{table}\" needs a key"), "Give the row's key.".to_owned());
        };
        let (present, named) = (self.home(&format!("{table}/{key}"), new.kind == INSERTED)?, self.named(data)?);
        let stream = match (present, named) {
            (Some(present), Some(named)) if present != named => {
                let message = format!("row {key} of table \"{table}\" is in \"{present}\", not in \"{named}\"");
                return invalid(message, "A device cannot move a row. Change its scope at a database.".to_owned());
            }
            (Some(stream), _) | (None, Some(stream)) => stream,
            (None, None) if new.kind != INSERTED => {
                let message = format!("table \"{table}\" has no row {key} in the scopes that this site holds");
                return invalid(
                    message,
                    format!("Exchange events first, or append to \"{group}/VALUE\" with the key {table}/{key}."),
                );
            }
            (None, None) => match self.held_scopes().as_slice() {
                [only] if self.table.parent.is_none() || self.parent_key(data).is_none() => only.clone(),
                _ => {
                    let hint = match &self.table.parent {
                        Some((parent, _)) => format!("Refer to a row of \"{parent}\" that this site holds."),
                        None => format!("Give \"{}\" in the data.", self.table.column),
                    };
                    return invalid(format!("cannot tell the scope of the new row of table \"{table}\""), hint);
                }
            },
        };
        let has_events = self.held_scopes().contains(&stream);
        if !has_events && stored_peers(self.writing).is_sent_to_nobody(&stream) {
            let message = format!("no peer takes \"{stream}\" from this site");
            return invalid(message, "Check the value, or have that scope granted.".to_owned());
        }
        Ok(stream)
    }

    /// Returns the scope that an event's data names: by the scope column, or by the parent to which it refers.
    fn named(&self, data: &Value) -> Result<Option<String>> {
        let ScopedTable { stream: table, group, column, .. } = self.table;
        if let Some(stream) = self.parent_key(data).map(|key| self.home(&key, true)).transpose()?.flatten() {
            return Ok(Some(stream));
        }
        let Some(value) = data.get(column) else { return Ok(None) };
        let types = self.writing.state.definitions.streams.get(table).map(|stream| &stream.table_types);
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
    fn parent_key(&self, data: &Value) -> Option<String> {
        let (parent, by) = self.table.parent.as_ref()?;
        let referring = |property: &String| data.get(&by.iter().find(|(_, to)| to == property)?.0);
        let key = self.writing.state.definitions.streams.get(parent)?.table_key.iter().map(referring);
        match key.collect::<Option<Vec<_>>>()?.as_slice() {
            [one] => Some(format!("{parent}/{}", text_of(one)?)),
            _ => None,
        }
    }

    fn held_scopes(&self) -> Vec<String> {
        let (state, prefix) = (&self.writing.state, format!("{}/", self.table.group));
        let held = std::collections::BTreeSet::from_iter(state.clock.origins().map(|(_, stream)| stream));
        let scopes =
            state.definitions.streams.range(prefix.clone()..).take_while(|(name, _)| name.starts_with(&prefix));
        scopes.filter(|(_, stream)| held.contains(&stream.id)).map(|(name, _)| name.clone()).collect()
    }

    /// Returns the scope in which the row with this key lives. Unless it `must_live`, a deleted row counts too.
    fn home(&self, key: &str, must_live: bool) -> Result<Option<String>> {
        if let Some(new) = self.earlier.iter().rfind(|new| new.key.as_deref() == Some(key)) {
            return Ok((!must_live || new.kind != DELETED).then(|| new.stream.clone()));
        }
        let mut found = Vec::new();
        for stream in self.held_scopes() {
            let mut events = self.writing.events_of_key(StreamId::of_name(&stream), key, usize::MAX)?;
            events.retain(|event| [INSERTED, DELETED, CARRIED].contains(&event.kind.as_str()));
            let last = events.into_iter().max_by(Event::cmp_total);
            found.extend(last.map(|last| (last.kind != DELETED, last.hlc, stream)));
        }
        Ok(found.into_iter().max().filter(|(lives, ..)| *lives || !must_live).map(|(.., stream)| stream))
    }
}

fn text_of(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    }
}
