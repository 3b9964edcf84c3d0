//! SQL functions that list, and forget, everything that one key reaches.

use crate::error::{Error, Result, state};
use crate::forget::moved;
use crate::forget::reach::{Action, Reach};
use crate::forget::request::{Giver, new_id, warn_of_reparented};
use crate::pg::boundary::{warn_client, warning_with_hint};
use crate::pg::call::{Call, ret};
use crate::{catalog, sql_function, tracking};
use gundb_core::StreamId;
use gundb_core::forget::{ForgetError, Target};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

sql_function! {
    /// `forget_preview(key, streams)`
    fn gundb_forget_preview(call) {
        let (reach, rows) = (reach(call)?, call.rows());
        for item in &reach.items {
            let action = match &item.action {
                Action::Forget(_) | Action::FormerKey => "forget",
                Action::Delete => "delete",
                Action::Unlink => "unlink",
                Action::Keep => "keep",
            };
            let reason = match (&item.foreign_key, &item.action) {
                (Some(name), Action::Forget(Target::Ids(_))) => format!("foreign key {name}, earlier row"),
                (Some(name), _) => format!("foreign key {name}"),
                (None, Action::FormerKey) => "former key".to_owned(),
                (None, Action::Keep) => "declared reference".to_owned(),
                (None, _) => "key".to_owned(),
            };
            rows.push(&[
                item.stream.as_ref().map(|stream| ret::text(&stream.name)),
                Some(item.table.into()),
                Some(ret::text(&item.key)),
                item.stream.as_ref().map(|_| ret::int8(item.events as i64)),
                Some(ret::text(action)),
                Some(ret::text(&reason)),
            ]);
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `forget_all(key, streams, keep)`
    fn gundb_forget_all(call) {
        let keep = keep(call.text(2).unwrap_or("{}"))?;
        tracking::capture::trigger::write_all()?;
        let Reach { mut items, references, unrelated, is_limited, .. } = reach(call)?;
        if !unrelated.is_empty() {
            return Err(ForgetError::Ambiguous(unrelated).into());
        }
        let kept = items.extract_if(.., |item| item.action == Action::Keep).map(|item| catalog::quoted_table(item.table));
        for table in kept.collect::<Result<BTreeSet<_>>>()? {
            warning_with_hint(
                format!("rows of {table} refer to the forgotten row by a declared reference, and are kept"),
                "gundb.forget_preview() lists them. The order stays open until you forget them by their keys, or approve it.",
            )?;
        }
        if items.is_empty() {
            return Err(ForgetError::NoKey.into());
        }
        // An order that names no event is reported as unmatched only if it is the first.
        items.sort_by_key(|item| item.events == 0);
        let (first, mut givers, mut events) = (new_id()?, BTreeMap::<StreamId, Giver>::new(), 0);
        if is_limited {
            moved::limit(first)?;
        }
        let orders = items.iter().filter_map(|item| match &item.action {
            Action::Forget(target) => Some((item.stream.as_ref()?, target, &item.key)),
            _ => None,
        });
        // The paths to keep that no order of a stream has found.
        let mut unused = BTreeMap::<&str, Vec<String>>::new();
        for (number, (stream, target, key)) in orders.enumerate() {
            let giver = match givers.entry(stream.stream) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => entry.insert(Giver::open(stream.clone(), first)?),
            };
            let own = tracking::table::part::own_stream(&stream.name, key)?;
            let (id, paths) = (if number == 0 { first } else { new_id()? }, keep.get(own));
            let forgotten = giver.give(target, paths.map_or(&[], Vec::as_slice), id)?;
            events += forgotten.events;
            forgotten.dropped_key_warnings().try_for_each(|(message, hint)| warning_with_hint(message, hint))?;
            let paths = unused.entry(own).or_insert_with(|| forgotten.unused.clone());
            paths.retain(|path| forgotten.unused.contains(path));
        }
        for (stream, path) in unused.iter().flat_map(|(stream, paths)| paths.iter().map(move |path| (stream, path))) {
            let hint = "The path applies only to events that are yet to arrive.";
            warning_with_hint(format!("none of the events of \"{stream}\" has \"{path}\""), hint)?;
        }
        if events == 0 {
            let hint = "Check the key. The orders stand for events that other sites have written.";
            warning_with_hint("this site has no events with that key", hint)?;
        }
        givers.values().try_for_each(Giver::warn_of_refusal)?;
        givers.values().try_for_each(Giver::warn_of_added_columns)?;
        references.iter().rev().try_for_each(|(foreign_key, parents)| {
            let _settings = tracking::table::text_settings::Settings::pin();
            let _away = tracking::capture::home::away();
            foreign_key.clear(parents)
        })?;
        let rows = items.iter().filter(|item| item.stream.is_none()).count();
        call.row(&[Some(ret::uuid(first.as_bytes())), Some(ret::int8(events as i64)), Some(ret::int8(rows as i64))])
    }
}

fn reach(call: Call) -> Result<Reach> {
    let reach = Reach::of(call.required(call.text(0), "key")?, call.text_array(1)?)?;
    for (table, foreign_key) in &reach.unsearchable {
        warning_with_hint(
            format!("cannot search the deleted rows of {table} by foreign key \"{foreign_key}\""),
            "Its events lack a generated or excluded column. Forget such rows by their own keys.",
        )?;
    }
    for table in &reach.with_hidden_rows {
        warning_with_hint(
            format!("cannot search the hidden rows of {table} by the foreign keys of its partitions"),
            "Forget the key also at a site that shows all rows.",
        )?;
    }
    for stream in &reach.dropped {
        warning_with_hint(
            format!("history \"{stream}\" has the key as a value, but its table and foreign keys were dropped"),
            "If those events refer to the forgotten row, forget them by their own keys.",
        )?;
    }
    for key in &reach.escaped {
        warning_with_hint(
            format!("another site has moved the row meanwhile, and given it the key \"{key}\""),
            "The earlier order stays open until you forget that key too.",
        )?;
    }
    for (table, key) in &reach.reused {
        let message =
            format!("key \"{key}\" of {table} has had an unrelated earlier row, whose history is forgotten too");
        let hint = "gundb.view_history() shows that row. Copy what must be kept, or undo the order by gundb.restore_forgotten().";
        warn_client(Error::new(state::WARNING, message).hint(hint))?;
    }
    warn_of_reparented(&reach.reparented).map(|()| reach)
}

/// Parses the paths that stay, by the names of streams.
fn keep(text: &str) -> Result<BTreeMap<String, Vec<String>>> {
    let keep: BTreeMap<String, Vec<String>> = serde_json::from_str(text).map_err(|_| {
        Error::new(state::INVALID_PARAMETER, "invalid value for \"keep\"")
            .hint(r#"Give the paths that stay by stream, such as '{"visits": ["sku", "qty"]}'."#)
    })?;
    keep.keys().try_for_each(|name| catalog::table_of(name).map(drop))?;
    Ok(keep)
}
