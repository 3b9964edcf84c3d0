//! A site's table meets the history that other sites have written: it gives the rows that only it has. Where both have
//! a key with different rows, a person must say that the others' rows stand.
//!
//! Must hold: nobody else writes to the table or its stream.

use crate::catalog::{self, CutFor, RowEvent};
use crate::error::{Error, Result, state};
use crate::pg::scan::Visibility;
use crate::pg::{boundary, spi};
use crate::tracking::capture::appender::Appender;
use crate::tracking::declare::differences::{appending_for_each_key, write_unspoken};
use crate::tracking::past::histories::{Histories, History, with_histories};
use crate::tracking::table::Tracked;
use crate::tracking::table::column::Column;
use crate::tracking::table::conversion::shown;
use crate::tracking::table::event_text::{ExpectedRow, own_text, told};
use crate::tracking::table::row_text::{self, Before, Content};
use gundb_core::fold::{REVERTED, revert_id};
use gundb_core::hole::Hole;
use gundb_core::json::Object;
use gundb_core::tracked::{Action, Change, Cut, DELETED, INSERTED, Row, UPDATED, row_id};
use gundb_core::{Json, Limits, SiteId, StreamId, quantity};
use std::collections::BTreeMap;
use uuid::Uuid;

/// Appends events for the rows of an untracked table that the history does not know. Fails if other rows differ from
/// the history, unless `theirs`. The values of the properties that are `only_here` become events, or they would be lost
/// when another site adds such a column.
pub fn give_rows(tracked: &Tracked, only_here: &[String], theirs: bool) -> Result<()> {
    let mut joiner = Joiner::new(tracked, only_here)?;
    appending_for_each_key(tracked, |content, key, row, history| {
        // SAFETY: a row of the table.
        row.map_or(Ok(None), |row| unsafe { joiner.meet(content, key, row, history) })
    })?;
    if !theirs {
        joiner.differences.refuse()?;
    }
    joiner.warn_of_closed_history()?;
    write_unspoken(tracked, only_here, "null", None).map(drop)
}

/// Compares the rows of a table, or of a new partition, with the history.
pub struct Joiner<'a> {
    tracked: &'a Tracked,
    only_here: &'a [String],
    stream: StreamId,
    /// The cut of each part that a row has needed.
    cuts: BTreeMap<StreamId, Option<Cut>>,
    differences: Differences<'a>,
    /// Number of the rows that the history did not know, and the first of their keys.
    given: u64,
    examples: Vec<String>,
}

impl<'a> Joiner<'a> {
    pub fn new(tracked: &'a Tracked, only_here: &'a [String]) -> Result<Joiner<'a>> {
        let stream = StreamId::of_name(&tracked.stream);
        Ok(Joiner {
            tracked,
            only_here,
            stream,
            cuts: BTreeMap::new(),
            differences: Differences::new(tracked),
            given: 0,
            examples: Vec::new(),
        })
    }

    /// Returns the event that a row needs, and notes if it differs from its history.
    ///
    /// # Safety
    /// The row is one of the table's.
    pub unsafe fn meet(
        &mut self,
        content: &mut Content,
        key: &str,
        row: &row_text::Row,
        history: &History,
    ) -> Result<Option<RowEvent>> {
        let Joiner { tracked, only_here, stream, cuts, differences, given, examples } = self;
        let part = content.tracked;
        let of_part = part.id().scope.unwrap_or(*stream);
        if history.changes().is_empty() && !cuts.contains_key(&of_part) {
            cuts.insert(of_part, spi::with_latest_snapshot(|| catalog::cut(of_part, CutFor::Rows))?);
        }
        let cut = cuts.get(&of_part).and_then(Option::as_ref);
        // Closed history still tells that a row was deleted, as far as this site has it.
        let has_events = || with_histories(part, Visibility::Latest, |all| Ok(!all.first_marks(key, 1)?.is_empty()));
        // SAFETY: the caller's promise.
        unsafe {
            if history.changes().is_empty() && (cut.is_none() || !has_events()?) {
                let data = content.data(Before::Nothing, row)?.unwrap_or_default();
                *given += 1;
                examples.extend((examples.len() < Differences::EXAMPLES_MAX).then(|| key.to_owned()));
                // A row whose delete is closed must not get the id of its first life again.
                let id = Some(cut.iter().fold(row_id(*stream, &data), |id, cut| Uuid::new_v5(&cut.id, id.as_bytes())));
                return Ok(Some(RowEvent { id, ..RowEvent::new(INSERTED, key.to_owned(), data) }));
            }
            let shared = |(json, column): (Option<_>, &Column)| json.filter(|_| !only_here.contains(&column.property));
            let here = content.told(row)?.into_iter().zip(&tracked.columns).map(shared).collect();
            let there = history.row().map(|row| told(content.tracked, &row));
            let counters = there.as_ref().and_then(|there| risen_counters(tracked, &here, there));
            differences.compare(key, Some(here), there)?;
            Ok(counters.map(|data| RowEvent::new(UPDATED, key.to_owned(), data.to_string())))
        }
    }

    /// Fails if rows of a table that is being attached differ from the history.
    pub fn refuse_partition(&self, label: &str) -> Result<()> {
        let Differences { count, examples, .. } = &self.differences;
        if *count == 0 {
            return Ok(());
        }
        let root = catalog::quoted_table(self.tracked.table)?;
        let message = format!("table {label} differs from the history of {root} in {}", quantity(*count, "row"));
        let hint = format!("Delete those rows from {label}, and attach it again. It then gets the history's rows.");
        Err(Error::new(state::BEGUN_APART, message).detail(examples.join("\n")).hint(hint).into())
    }

    /// Warns if rows were given whose deletes this site may have dropped.
    pub fn warn_of_closed_history(self) -> Result<()> {
        let Joiner { tracked, cuts, given, examples, .. } = self;
        let holes = if given > 0 { spi::with_latest_snapshot(|| catalog::holes(None))? } else { Vec::new() };
        let taken = holes.into_iter().filter(Hole::is_taken);
        if let Some(cut) = taken.filter_map(|hole| cuts.get(&hole.anchor.stream)?.as_ref()).max_by_key(|it| it.before) {
            let (label, rows, time) =
                (catalog::quoted_table(tracked.table)?, quantity(given, "row"), cut.before.time_text());
            let warning = Error::new(b"01000", format!("table {label} gives {rows} to the other sites"))
                .detail(format!("They may have deleted these before {time}. The first keys: {}.", examples.join(", ")));
            boundary::warn_client(warning.hint("If the table is an old copy, delete these rows."))?;
        }
        Ok(())
    }
}

/// Returns this site's counters that have risen while the table was not tracked, since their numbers are used.
fn risen_counters(tracked: &Tracked, here: &ExpectedRow, there: &ExpectedRow) -> Option<Json> {
    let (range, number) = (tracked.range()?, |json: &Option<String>| json.as_ref()?.parse::<i64>().ok());
    let series = tracked.columns.iter().enumerate().filter(|(_, column)| column.is_series);
    let risen = Vec::from_iter(series.filter_map(|(at, column)| {
        let value = number(&here[at]).filter(|value| range.contains(*value) && Some(*value) > number(&there[at]))?;
        Some((column.property.clone(), Json::parse(&value.to_string(), Limits::default()).ok()?))
    }));
    (!risen.is_empty()).then(|| Json::Object(Object::of(risen)))
}

/// Reverts the events of a table that was begun apart, for each key that the table of `origin` has too. Fails if such
/// rows differ, unless `theirs`.
pub fn give_way(tracked: &Tracked, origin: SiteId, theirs: bool) -> Result<()> {
    let mut differences = Differences::new(tracked);
    let revert = |histories: &Histories| {
        let mut appender = Appender::open(tracked)?;
        catalog::note_reverts(&tracked.stream)?;
        histories.each(None, |key, changes| {
            let (mut others, own): (Vec<_>, _) =
                changes.into_iter().partition(|one| histories.is_apart(&one.mark.site));
            let lineage = &tracked.declarations.lineage;
            others.retain(|one| lineage.origin_of(&one.mark.site).is_none_or(|other| other == origin));
            if others.is_empty() || own.is_empty() {
                return Ok(());
            }
            let (own, others) = (histories.history(own), histories.history_of_all(others));
            let [here, there] = [&own, &others].map(|history| history.row().map(|row| told(tracked, &row)));
            differences.compare(key, here, there)?;
            if own.changes().iter().any(|change| change.carried.is_some()) {
                return Err(Error::new(state::WRONG_STATE, "a table whose history was cut cannot give way to another")
                    .hint("Call gundb.track_table_with(..., theirs => true) at the other site.")
                    .into());
            }
            // A row that both tables had from the start has one id, so its revert would also hit the closed insert.
            let is_twin = |change: &&Change| {
                histories.cut.is_some()
                    && matches!(change.action, Action::Insert(_))
                    && change.id.get_version_num() == 5
            };
            let (twins, surplus): (Vec<_>, Vec<_>) =
                own.standing().into_iter().filter(|change| !others.holds(&change.id)).partition(is_twin);
            if !twins.is_empty() {
                let both = histories.ordered(None, others.changes().iter().chain(twins).cloned().collect());
                let (kind, data) =
                    others.row().map_or((DELETED, Object::default()), |row| (UPDATED, differing(&row, both.row())));
                appender.push(RowEvent::new(kind, key.to_owned(), Json::Object(data).to_string()))?;
            }
            for change in surplus {
                let of = own.to_revert(change);
                let event =
                    RowEvent { id: Some(revert_id(&of)), ..RowEvent::new(REVERTED, key.to_owned(), "{}".into()) };
                appender.push_noting(event, "reverts", Json::Array(vec![Json::String(of.to_string())]))?;
            }
            Ok(())
        })?;
        appender.flush()
    };
    spi::as_table_owner(tracked.table, || with_histories(tracked, Visibility::Latest, revert))?;
    if theirs { Ok(()) } else { differences.refuse() }
}

/// Returns the values of a row that another lacks.
fn differing(wanted: &Row, shown: Option<Row>) -> Object {
    let shown = shown.unwrap_or_default().cells;
    let cells =
        wanted.cells.iter().filter(|(column, cell)| shown.get(*column).is_none_or(|it| it.value() != cell.value()));
    Object::of(cells.map(|(column, cell)| ((*column).to_owned(), cell.value().into_owned())).collect())
}

/// Keys under which this site and the others have different rows.
struct Differences<'a> {
    tracked: &'a Tracked,
    count: u64,
    examples: Vec<String>,
}

impl<'a> Differences<'a> {
    const EXAMPLES_MAX: usize = 10;

    fn new(tracked: &'a Tracked) -> Differences<'a> {
        Differences { tracked, count: 0, examples: Vec::new() }
    }

    fn compare(&mut self, key: &str, here: Option<ExpectedRow>, there: Option<ExpectedRow>) -> Result<()> {
        let difference = match (here, there) {
            (None, None) => None,
            (None, Some(_)) => Some("deleted here".to_owned()),
            (Some(_), None) => Some("deleted there".to_owned()),
            (Some(here), Some(there)) => self.first_difference(here, there)?,
        };
        self.count += u64::from(difference.is_some());
        if self.examples.len() < Self::EXAMPLES_MAX {
            self.examples.extend(difference.map(|difference| format!("Key {key}: {difference}.")));
        }
        Ok(())
    }

    fn first_difference(&self, here: ExpectedRow, there: ExpectedRow) -> Result<Option<String>> {
        for (column, (here, there)) in self.tracked.columns.iter().zip(here.into_iter().zip(there)) {
            let Some((here, there)) = here.zip(there).filter(|(here, there)| here != there && !column.is_series) else {
                continue;
            };
            let read = |json: &str| own_text(json).map_or(Ok(None), |text| shown(column, &text));
            let value = read(&here)?;
            if value.is_none() || value != read(&there)? {
                return Ok(Some(format!("{} is {here:.60} here and {there:.60} there", column.name)));
            }
        }
        Ok(None)
    }

    fn refuse(&self) -> Result<()> {
        if self.count == 0 {
            return Ok(());
        }
        let (label, rows) = (catalog::quoted_table(self.tracked.table)?, quantity(self.count, "row"));
        Err(Error::new(state::BEGUN_APART, format!("table {label} differs from that of the other sites in {rows}"))
            .detail(self.examples.join("\n"))
            .hint(format!(
                "Give new keys to the rows that you want to keep. Then take the other sites' rows: SELECT \
                 gundb.track_table_with({}, theirs => true);",
                catalog::quote_literal(&label)
            ))
            .into())
    }
}
