//! The page Conflicts: both values, who wrote them, and a button for each.

use std::collections::BTreeMap;
use std::time::Instant;

use maud::{Markup, html};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::ReadEvent;
use crate::site::inspect::{Conflict, Inspect, SEARCH_MAX, Side, Table};
use crate::web::action::Action;
use crate::web::age::Age;
use crate::web::form::address;
use crate::web::layout::Viewer;
use crate::web::overview::concerns_a_part;
use crate::web::pages::{origin, row_address};
use crate::web::paging::Paging;
use crate::web::text::{count, name, sentence, time_of_day, value};

/// Maximum conflicts on one page.
const CONFLICTS_MAX: usize = 20;

/// One search of all views and tracked tables.
pub struct Found {
    searched_ms: u64,
    conflicts: Vec<Listed>,
    /// Views and tables that could not be searched, with the reasons.
    left_out: Vec<(String, Error)>,
}

/// A conflict with its two events.
pub struct Listed {
    table: String,
    conflict: Conflict,
    winner: Option<ReadEvent>,
    other: Option<ReadEvent>,
    /// Number of the row's other conflicts that end if this one is settled by keeping the row as it is.
    closed_too: u64,
}

impl Found {
    pub fn read(site: &dyn Inspect) -> Result<Found> {
        let mut found = Found { searched_ms: site.now_ms()?, conflicts: Vec::new(), left_out: Vec::new() };
        let begun = Instant::now();
        for table in site.tables()? {
            let conflicts = if begun.elapsed() < 2 * SEARCH_MAX {
                site.conflicts(&table, None)
            } else {
                Err(Error::new(Kind::Busy, "the views before it have used up the time"))
            };
            match conflicts.and_then(|conflicts| Listed::of(site, &table, conflicts)) {
                Err(error) if concerns_a_part(&error) => found.left_out.push((table.name, error)),
                listed => found.conflicts.extend(listed?),
            }
        }
        Ok(found)
    }
}

pub fn page(viewer: &Viewer, found: &Found, age: Age, query: &str) -> Markup {
    let paging = Paging::of(query, found.conflicts.len(), CONFLICTS_MAX);
    let heading = match (found.conflicts.len() as u64, found.left_out.is_empty()) {
        (0, true) => "No conflicts".to_owned(),
        (0, false) => "No conflicts were found".to_owned(),
        (conflicts, true) => count(conflicts, "conflict"),
        (conflicts, false) => format!("At least {}", count(conflicts, "conflict")),
    };
    html! {
        div #live {
            (age.heading(&heading, found.conflicts.is_empty()))
            p {
                "A conflict is a write that lost against another, although neither author had seen the other's. Searched at "
                (time_of_day(found.searched_ms)) "."
            }
            @for (table, error) in found.left_out.iter().take(CONFLICTS_MAX) {
                p.trouble {
                    a href=(address("/rows", &[("table", table)])) { (name(table)) } " was not searched: "
                    (sentence(&error.message)) ". The page of a row shows its conflicts, and "
                    code { "gundb view conflicts NAME" } " all of them."
                }
            }
            @if found.left_out.len() > CONFLICTS_MAX { p { "In all, " (found.left_out.len()) " were not searched." } }
            @for conflict in paging.entries(&found.conflicts) { (conflict.shown(viewer)) }
            (paging.links("/conflicts", ""))
        }
    }
}

impl Listed {
    pub fn of(site: &dyn Inspect, table: &Table, conflicts: Vec<Conflict>) -> Result<Vec<Listed>> {
        let ids: Vec<Uuid> = conflicts.iter().flat_map(|one| [one.winner.id, one.other.id]).collect();
        let events = if ids.is_empty() { Vec::new() } else { site.events(&table.stream, &ids, 0)? };
        let events: BTreeMap<Uuid, ReadEvent> = events.into_iter().map(|event| (event.id, event)).collect();
        let mut of_row: BTreeMap<String, u64> = BTreeMap::new();
        for conflict in conflicts.iter().filter(|_| table.tracked_key.is_some()) {
            *of_row.entry(conflict.key.clone()).or_default() += 1;
        }
        let listed = conflicts.into_iter().map(|conflict| Listed {
            table: table.name.clone(),
            winner: events.get(&conflict.winner.id).cloned(),
            other: events.get(&conflict.other.id).cloned(),
            closed_too: of_row.get(&conflict.key).map_or(0, |all| all - 1),
            conflict,
        });
        Ok(listed.collect())
    }

    pub fn shown(&self, viewer: &Viewer) -> Markup {
        let Conflict { key, column, winner, other, .. } = &self.conflict;
        let side = |title: &str, this: &Side, event: &Option<ReadEvent>, label: Option<&str>, that: &Side| {
            let (table, key, column) = (self.table.clone(), key.clone(), column.clone());
            let has_value = column.is_some() || this.value.is_some();
            let settle =
                Action::Settle { table, key, column: column.unwrap_or_default(), chosen: this.id, other: that.id };
            html! {
                div {
                    h3 { (title) }
                    @if has_value { p { b { (value(this.value.as_deref())) } } }
                    @if let Some(event) = event { p { (name(&event.kind)) " " (origin(event, &viewer.overview)) } }
                    @if let Some(label) = label { p { (viewer.labelled_button(&settle, label)) } }
                }
            }
        };
        let advice = advice(&self.conflict);
        let [keep, take] = ["Keep this", "Take this"].map(|label| advice.is_none().then_some(label));
        let [table, row] = [&self.table, key].map(|text| text.replace('\'', "''"));
        html! {
            section.trouble.warning {
                h2 {
                    a href=(row_address(&self.table, key)) { (name(&self.table)) " / " (name(key)) }
                    @if let Some(column) = column { " / " (name(column)) }
                }
                @if let Some(advice) = advice {
                    p { (advice) " To accept the row as it is: " code { "SELECT gundb.close_conflicts('" (table) "', '" (row) "');" } }
                }
                @if self.closed_too > 0 {
                    p { "Keeping the row as it is also closes its " (count(self.closed_too, "other conflict")) "." }
                }
                div.sides {
                    (side("Stands", winner, &self.winner, keep, other))
                    (side("Also written, unseen by the other", other, &self.other, take, winner))
                }
            }
        }
    }
}

/// Explains a conflict that is not settled by choosing one of its two values.
fn advice(conflict: &Conflict) -> Option<&'static str> {
    Some(match conflict.kind.as_str() {
        "clash" if conflict.column.is_none() => {
            "Another row had this unique value first, so this row was deleted. Insert it again with another value."
        }
        "clash" => "Another row had this unique value first. Give this row another one.",
        "same" => {
            "Both changed this number to the same value. If each added to it, one addition is lost: correct the \
             number, and make the column a sum."
        }
        "twice" => "Both inserted this row, and its sum has both amounts. If they mean one thing, revert one insert.",
        _ => return None,
    })
}
