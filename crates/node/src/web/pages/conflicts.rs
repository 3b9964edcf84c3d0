//! The page Conflicts: both values, who wrote them, and a button for each.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use maud::{Markup, html};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::ReadEvent;
use crate::site::inspect::{Conflict, Inspect, SEARCH_MAX, Side, Table};
use crate::web::action::Action;
use crate::web::age::Age;
use crate::web::pages::overlap::Overlapping;
use crate::web::pages::{origin, row_address, table_link};
use crate::web::paging::Paging;
use crate::web::parts::{PAIR_CHARS_MAX, Tone, empty, notice};
use crate::web::section::Section;
use crate::web::text::{brief, count, sentence, short_name, value};
use crate::web::viewer::Viewer;

/// Maximum conflicts on one page.
const CONFLICTS_MAX: usize = 10;

/// One search of all views and tracked tables.
pub struct Found {
    conflicts: Vec<Listed>,
    /// Views and tables that could not be searched, with the reasons.
    left_out: Vec<(String, Error)>,
}

/// A conflict with its two events.
pub struct Listed {
    pub table: String,
    pub conflict: Conflict,
    winner: Option<ReadEvent>,
    other: Option<ReadEvent>,
    /// Number of the row's other conflicts that end if this one is settled by keeping the row as it is.
    closed_too: u64,
    /// The stream of both events.
    stream: String,
    /// The two transactions of an overlap, if they were read.
    transactions: Option<[Overlapping; 2]>,
}

impl Found {
    pub fn read(site: &dyn Inspect) -> Result<Found> {
        let mut found = Found { conflicts: Vec::new(), left_out: Vec::new() };
        let begun = Instant::now();
        let tables = site.tables()?;
        for table in tables.iter().cloned() {
            let conflicts = if begun.elapsed() < 2 * SEARCH_MAX {
                site.conflicts(&table, None)
            } else {
                Err(Error::new(Kind::Busy, "the views before it have used up the time"))
            };
            match conflicts.and_then(|conflicts| Listed::of(site, &table, conflicts)) {
                Err(error) if error.concerns_a_part() => found.left_out.push((table.name, error)),
                listed => found.conflicts.extend(listed?),
            }
        }
        Listed::read_transactions(site, &tables, &mut found.conflicts)?;
        Ok(found)
    }

    pub fn count(&self) -> usize {
        self.conflicts.len()
    }

    /// Returns true if every view and tracked table was searched.
    pub fn is_complete(&self) -> bool {
        self.left_out.is_empty()
    }

    /// Returns the overlapping transactions.
    pub fn overlaps(&self) -> impl Iterator<Item = &Listed> {
        self.conflicts.iter().filter(|listed| listed.is_overlap())
    }

    /// Returns the writes that gave way to a row with the same unique value.
    pub fn clashes(&self) -> impl Iterator<Item = &Listed> {
        self.conflicts.iter().filter(|listed| listed.conflict.kind == "clash")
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
    let left_out = html! {
        @for (table, error) in found.left_out.iter().take(CONFLICTS_MAX) { p { (table_link(table)) ": " (sentence(&error.message)) "." } }
        p { "The page of a row shows its conflicts, and " code { "gundb view conflicts NAME" } " all of them." }
    };
    let others = html! { "No change to a view or a shared table has lost against another." };
    html! {
        div #live {
            (age.heading(&heading, found.conflicts.is_empty()))
            p.lead { "In a conflict, two sites changed the same thing without knowing of each other. All sites show the same winner." }
            @if !found.is_complete() {
                (notice(Tone::Unknown, &html! { (count(found.left_out.len() as u64, "table")) " could not be searched" }, &left_out, &html! {}))
            } @else if found.conflicts.is_empty() && !age.is_old() { (empty(Section::Conflicts.icon(), "Nothing to settle", others)) }
            @for conflict in paging.entries(&found.conflicts) { (conflict.shown(viewer)) }
            (paging.links())
        }
    }
}

impl Listed {
    pub fn of(site: &dyn Inspect, table: &Table, conflicts: Vec<Conflict>) -> Result<Vec<Listed>> {
        let mut events = Vec::new();
        for some in conflicts.chunk_by(|a, b| a.scope == b.scope) {
            let ids: Vec<Uuid> = some.iter().flat_map(|one| [one.winner.id, one.other.id]).collect();
            events.extend(site.events(some[0].scope.as_ref().unwrap_or(&table.stream), &ids, 0)?);
        }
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
            stream: conflict.scope.clone().unwrap_or_else(|| table.stream.clone()),
            transactions: None,
            conflict,
        });
        // Two transactions overlap once, in however many columns.
        let mut pairs = BTreeSet::new();
        let is_new = |one: &Listed| !one.is_overlap() || pairs.insert([one.conflict.winner.id, one.conflict.other.id]);
        Ok(listed.filter(is_new).collect())
    }

    fn is_overlap(&self) -> bool {
        self.conflict.kind == "overlap"
    }

    /// Reads the transactions of the first overlaps.
    pub fn read_transactions(site: &dyn Inspect, tables: &[Table], all: &mut [Listed]) -> Result<()> {
        let begun = Instant::now();
        for one in all.iter_mut().filter(|one| one.is_overlap()).take(CONFLICTS_MAX) {
            let (Some(winner), Some(other)) = (&one.winner, &one.other) else { continue };
            let read = |event| Overlapping::read(site, tables, &one.stream, event);
            match read(winner).and_then(|first| Ok([first, read(other)?])) {
                Err(error) if error.concerns_a_part() => {}
                both => one.transactions = Some(both?),
            }
            if begun.elapsed() > SEARCH_MAX {
                break;
            }
        }
        Ok(())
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
                    div {
                        h3 { (title) }
                        @let is_long = [this, that].iter().any(|side| side.value.as_ref().is_some_and(|text| text.len() > PAIR_CHARS_MAX));
                        @if has_value { b.passage[is_long] { @match this.value.as_deref() { Some(text) => (brief(text)), None => (value(None)) } } }
                        @if let Some(event) = event { p { @if event.kind == "gundb.Yielded" { "Cleared" } @else { (short_name(&event.kind)) } " " (origin(event, viewer.overview())) } }
                    }
                    @if let Some(label) = label { (viewer.labelled_button(&settle, label)) }
                }
            }
        };
        let advice = advice(&self.conflict);
        let [keep, take] = ["Keep this", "Take this"].map(|label| advice.is_none().then_some(label));
        html! {
            section.card.conflict {
                h2 {
                    @if self.is_overlap() { "Overlap in " } @else { "Conflict in " } @if let Some(column) = column { code { (short_name(column)) } " of " }
                    a href=(row_address(&self.table, key)) { (short_name(&self.table)) " " (short_name(key)) }
                }
                @if let Some(advice) = advice { p { (advice) } }
                @if self.closed_too > 0 {
                    p { "Keeping the row as it is also closes its " (count(self.closed_too, "other conflict")) "." }
                }
                @if let Some(both) = &self.transactions { div.sides { @for one in both { (one.shown(viewer)) } } }
                @else {
                    div.sides { (side("Shown now", winner, &self.winner, keep, other)) (side("Not shown", other, &self.other, take, winner)) }
                    @if self.is_overlap() { p { "The page of the row shows both transactions, if you may read their tables." } }
                }
                @if advice.is_some() { p.buttons { (viewer.button(&Action::Close { table: self.table.clone(), key: key.clone() })) } }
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
        "clash" => {
            "Another row had this unique value first. Give this row another one in your application, or accept it without."
        }
        "same" => {
            "Both changed this number to the same value. If each added to it, one addition is lost: correct the \
             number, and make the column a sum."
        }
        "overlap" => {
            "One server would have made one of these transactions wait for the other. The rest of both stands, so an act \
             may count twice, or only in part. Revert one of them. Or correct it in your application, then accept the row."
        }
        "repeated" => "This change has come again after its history was closed, and counts twice. Correct the row.",
        "twice" => "Both inserted this row, and its sum has both amounts. If they mean one thing, revert one insert.",
        _ => return None,
    })
}
