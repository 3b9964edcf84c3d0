//! Plans the end of a conflict.
//!
//! The chosen value is written again, by an author who has seen both; a tracked table that has it already only gets the
//! conflict closed. Where that is impossible, or would change anything else, the event that was not chosen is reverted
//! instead.

use std::slice;

use gundb_core::fold::{Effect, Fold, FoldValue, LifeAction, Operation};
use gundb_core::path::EventView;
use gundb_core::view::{Column, Reading, RowEffect};
use gundb_core::{Datum, Hlc, Json, Limits, SiteId};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::ReadEvent;
use crate::site::inspect::{Conflict, Inspect, Side, Table};
use crate::store::New;
use crate::view::View;
use crate::view::range::RowRange;
use crate::web::plan::{Described, Plan, described, event};
use crate::web::statement::Statement;
use crate::web::text::plain;

/// Maximum characters of data that a person is shown before it is written again.
const DATA_CHARS_MAX: usize = 20_000;

/// The fields of [`Action::Settle`](crate::web::action::Action::Settle).
pub struct Choice {
    pub table: String,
    pub key: String,
    pub column: String,
    pub chosen: Uuid,
    pub other: Uuid,
}

/// A statement that writes the chosen value again, or the reason why there is none.
type Rewrite = std::result::Result<Statement, String>;

pub fn plan(site: &dyn Inspect, choice: &Choice, actor: &str) -> Result<Plan> {
    let mut table = site.table(&choice.table)?;
    if table.tracked_key.is_some() {
        let mut of_row = site.conflicts(&table, Some(&choice.key))?.into_iter();
        let scope = of_row.find(|one| [one.winner.id, one.other.id].contains(&choice.chosen)).and_then(|one| one.scope);
        table.stream = scope.unwrap_or(table.stream);
    }
    let chosen_event = event(site, &table.stream, choice.chosen, DATA_CHARS_MAX)?;
    // Counted before the row is read, so that the append fails if an event arrives in between.
    let version = chosen_event.key.as_deref().map(|key| site.version(&table.stream, key)).transpose()?;
    let basis = site.history(&table, &choice.key)?.into_iter().map(|step| step.id.to_string()).collect();
    let of_row = site.conflicts(&table, Some(&choice.key))?;
    let (conflicts, of_others): (Vec<_>, Vec<_>) = of_row.into_iter().partition(|one| {
        let ids = [one.winner.id, one.other.id];
        ids == [choice.chosen, choice.other] || ids == [choice.other, choice.chosen]
    });
    let is_it = |one: &&Conflict| one.column.as_deref().unwrap_or_default() == choice.column;
    let conflict = conflicts.iter().find(is_it).ok_or_else(no_conflict)?;
    let chosen = if conflict.winner.id == choice.chosen { &conflict.winner } else { &conflict.other };
    let title = format!("Settle {} / {}", plain(&table.name), plain(&choice.key));
    if table.tracked_key.is_some() && chosen.id == conflict.winner.id {
        let others = conflicts.iter().filter(|one| !is_it(one)).chain(&of_others);
        let notes = ["The row stays as it is, at all sites.".to_owned()].into_iter().chain(others.map(also_closed));
        let statement =
            Statement::Close { table: table.name.clone(), key: choice.key.clone(), actor: actor.to_owned() };
        return Ok(Plan { title, notes: notes.collect(), data: None, statement, basis });
    }
    let rewrite = match (&conflict.column, &table.tracked_key) {
        (None, _) => Err("The conflict concerns the whole row.".to_owned()),
        (Some(column), Some(key_columns)) => Ok(Statement::Update {
            table: table.name.clone(),
            key: key_of(key_columns, &choice.key)?,
            column: column.clone(),
            values: [conflict.winner.value.clone(), chosen.value.clone()],
            actor: actor.to_owned(),
        }),
        (Some(column), None) => repeat(site, &table, (column, chosen), chosen_event, version, actor)?,
    };
    Ok(match rewrite {
        Ok(statement) => {
            let (column, value) = (plain(&choice.column), chosen.value.as_deref().unwrap_or("null"));
            let mut notes = vec![format!("At all sites, {column} will be {value}")];
            if conflicts.len() > 1 && table.tracked_key.is_none() {
                notes.push("The conflicts between these two events in other columns end too.".to_owned());
            }
            Plan { title, notes, data: None, statement, basis }
        }
        Err(why) => {
            let Described { name, origin, data } = described(site, &table.stream, choice.other)?;
            let other = format!("{name} {origin}");
            let instead = format!("Instead, the other event is reverted, with all that it did: {other}.");
            let notes = vec![why, instead, "An earlier write that it had replaced may then show again.".to_owned()];
            Plan { title, notes, data, statement: Statement::Revert { stream: table.stream, id: choice.other }, basis }
        }
    })
}

/// Plans to accept a row of a tracked table as it is.
pub fn close(site: &dyn Inspect, table: &str, key: &str, actor: &str) -> Result<Plan> {
    let table = site.table(table)?;
    let conflicts = site.conflicts(&table, Some(key))?;
    if conflicts.is_empty() {
        return Err(no_conflict());
    }
    let closed = conflicts.iter().map(|conflict| format!("This closes the conflict about {}.", subject(conflict)));
    Ok(Plan {
        title: format!("Accept {} / {} as it is", plain(&table.name), plain(key)),
        notes: ["The row stays as it is, at all sites.".to_owned()].into_iter().chain(closed).collect(),
        data: None,
        basis: site.history(&table, key)?.into_iter().map(|step| step.id.to_string()).collect(),
        statement: Statement::Close { table: table.name, key: key.to_owned(), actor: actor.to_owned() },
    })
}

fn no_conflict() -> Error {
    Error::new(Kind::Conflict, "the row has changed, and no longer has this conflict")
        .hint("Nothing was written. Look at the row again.")
}

/// Names the write that has lost.
fn subject(conflict: &Conflict) -> String {
    let (column, lost) = (conflict.column.as_deref(), conflict.other.value.as_deref());
    column
        .map_or_else(|| "the whole row".to_owned(), |column| format!("{} = {}", plain(column), lost.unwrap_or("null")))
}

/// Describes another conflict of the row, since a row's conflicts can only be closed together.
fn also_closed(conflict: &Conflict) -> String {
    format!("This also closes the conflict about {}. To take that write instead, do so first.", subject(conflict))
}

/// Returns the columns of a tracked table's key with their values. Several values come as a JSON array.
fn key_of(columns: &[String], key: &str) -> Result<Vec<(String, String)>> {
    let values = match columns {
        [_] => vec![key.to_owned()],
        _ => {
            let values: Vec<serde_json::Value> = serde_json::from_str(key).unwrap_or_default();
            values.iter().map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned)).collect()
        }
    };
    if values.len() != columns.len() {
        return Err(Error::new(Kind::Invalid, format!("the key does not have {} values", columns.len())));
    }
    Ok(columns.iter().cloned().zip(values).collect())
}

/// Plans to append the chosen event once more.
fn repeat(
    site: &dyn Inspect,
    table: &Table,
    (name, chosen): (&str, &Side),
    event: ReadEvent,
    expected_version: Option<u64>,
    actor: &str,
) -> Result<Rewrite> {
    let meta = serde_json::json!({ "actor": actor }).to_string();
    let documents = [&event.data, &event.meta, &meta].map(|text| Json::parse(text, Limits::default()));
    let [Ok(data), Ok(first_meta), Ok(new_meta)] = documents else {
        return Ok(Err("The event is too large to be written again from here.".to_owned()));
    };
    let (key, kind, data) = (event.key.as_deref(), event.kind.as_str(), &data);
    let first = EventView { key, kind, id: event.id, site: event.dot.site, hlc: event.hlc, data, meta: &first_meta };
    let again = EventView { id: Uuid::nil(), site: own_site(site)?, hlc: Hlc::MIN, meta: &new_meta, ..first };
    let (mut settles, mut besides) = (false, Vec::new());
    for other in site.tables()?.into_iter().filter(|other| other.stream == table.stream) {
        if other.tracked_key.is_some() {
            return Ok(Err(format!("The stream is the history of the table {}.", plain(&other.name))));
        }
        let view = site.view(&other.name)?;
        if [&first, &again].iter().all(|event| !matches!(view.parsed.read(event), Reading::Event { .. })) {
            continue;
        }
        // A view that reads the id, the site, the stamp or the metadata does not take it for the same event.
        let same = operations(&view, &again).filter(|again| Some(again) == operations(&view, &first).as_ref());
        let row = same.as_ref().map(|(key, _)| row_of(site, &other, key)).transpose()?.flatten();
        let Some(((_, operations), row)) = same.zip(row) else {
            besides.push(format!("change the view {}", plain(&other.name)));
            continue;
        };
        for (at, (column, operations)) in view.parsed.columns.0.iter().zip(&operations).enumerate() {
            if other.name == table.name && column.name == name {
                settles = writes(operations, chosen, row.get(at));
            } else {
                let changes = operations.iter().filter_map(|operation| change(column, operation, row.get(at)));
                besides.extend(
                    changes.map(|how| format!("change {} of {} {how}", plain(&column.name), plain(&other.name))),
                );
            }
        }
    }
    Ok(match (settles, besides.is_empty()) {
        (false, _) => Err("Writing this event again would not give the column its value.".to_owned()),
        (true, false) => Err(format!("Writing this event again would also {}.", besides.join(", and "))),
        (true, true) => {
            let (stream, ReadEvent { kind, key, data, .. }) = (table.stream.clone(), event);
            Ok(Statement::Append(New { stream, kind, key, data, meta: Some(meta), id: None, expected_version }))
        }
    })
}

/// Returns the key of an event's row and its operations on each column, if that is all that the event does.
fn operations(view: &View, event: &EventView<'_>) -> Option<(Vec<Datum>, Vec<Vec<Operation>>)> {
    let Reading::Event { rows, .. } = view.parsed.read(event) else { return None };
    let [RowEffect { key, effect, .. }] = <[RowEffect; 1]>::try_from(rows).ok()?;
    match effect {
        Effect::Fold(columns) if !view.is_reduced() => Some((key, columns)),
        Effect::Life(life) => match life.action {
            LifeAction::Write { begins: false, columns, .. } => Some((key, columns)),
            _ => None,
        },
        _ => None,
    }
}

/// Returns the values of a row; None if there is none.
fn row_of(site: &dyn Inspect, view: &Table, key: &[Datum]) -> Result<Option<Vec<FoldValue>>> {
    let mut row = None;
    let range = RowRange { prefix: key.to_vec(), ..RowRange::default() };
    let read = site.view_rows(&view.name, &range, None, &mut |found| {
        row = Some(found.values);
        Ok(())
    });
    read.map(|()| row)
}

fn own_site(site: &dyn Inspect) -> Result<SiteId> {
    let own = site.sites()?.into_iter().find(|known| known.is_own);
    Ok(own.map_or(SiteId(Uuid::nil()), |own| own.id))
}

/// Returns true if the operations make a column show the chosen value. With `by`, a write that has lost loses again.
fn writes(operations: &[Operation], chosen: &Side, now: Option<&FoldValue>) -> bool {
    matches!(operations, [Operation::Write { by, value }]
        if value.as_ref().map(Datum::to_string) == chosen.value
            && (by.is_none() || now == Some(&FoldValue::Datum(value.clone()))))
}

/// Says how a repeated operation changes a column, if it can.
fn change(column: &Column, operation: &Operation, now: Option<&FoldValue>) -> Option<String> {
    match (column.fold, operation, now) {
        (Fold::Min | Fold::Max | Fold::Fww | Fold::Merge, ..) => None,
        (Fold::List, ..) => Some("by another entry".to_owned()),
        (_, Operation::Write { value, .. }, Some(FoldValue::Datum(now))) if value == now => None,
        (_, Operation::Write { value, .. }, Some(FoldValue::Array(now))) if now == slice::from_ref(value) => None,
        (_, Operation::Write { value, .. }, _) => {
            Some(format!("to {}", value.as_ref().map_or_else(|| "null".to_owned(), |value| plain(&value.to_string()))))
        }
        (Fold::Sum, Operation::Give(amount), _) => Some(format!("by {amount}")),
        (_, Operation::Count, _) => Some("by 1".to_owned()),
        _ => Some("once more".to_owned()),
    }
}
