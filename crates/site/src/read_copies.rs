//! Views that show the rows of a tracked table, and lack what ADD COLUMN gave to its old rows. No event has that value.

use gundb_core::definitions::TABLE_TRACKED;
use gundb_core::fold::Fold;
use gundb_core::health::{Code, Problem};
use gundb_core::path::{PathSegment, Root};
use gundb_core::retention::RetainedLog;
use gundb_core::stream_name::system_stream;
use gundb_core::tracked::{ADD, INSERTED, Layout};
use gundb_core::view::{Column, Literal, Source, Test, View};
use gundb_core::{Dot, Event, Hlc, StreamId};

use crate::scopes::Groups;

/// Returns true if a view has a row for each key, which the table's inserts begin.
pub fn may_be_one(view: &View) -> bool {
    let reads_inserts = view.types.is_none() || view.event_types().any(|kind| kind == INSERTED);
    view.query.is_none() && view.key.event_key().is_some() && reads_inserts
}

/// Returns a problem for each column of a view that lacks the default of its table. `has_null` tells if a row of the
/// view has NULL in the column with this number.
pub fn problems<L: RetainedLog>(
    log: &L,
    name: &str,
    stream: &str,
    view: &View,
    has_null: impl Fn(usize) -> Result<bool, L::Error>,
) -> Result<Vec<Problem>, L::Error> {
    let mut problems = Vec::new();
    for table in tables(log, stream, view)? {
        for Added { property, value, at } in added_columns(log, &table)? {
            for (number, column) in view.columns.0.iter().enumerate().filter(|(_, it)| reads(it, &property)) {
                let lacks = || match column.fold {
                    Fold::Sum => Ok(value.trim_matches('"').parse::<f64>().is_ok_and(|amount| amount != 0.0)),
                    _ => has_null(number),
                };
                if has_event_before(log, stream, at)? && lacks()? {
                    let message = format!(
                        "Column {} of view {name} lacks the default that the old rows of table {table} got when \
                         {property} was added.",
                        column.name
                    );
                    let problem = Problem::warning(Code::ViewIncomplete, message).about(name);
                    problems.push(problem.advise(if column.fold == Fold::Sum {
                        "No event has that amount. Drop the column from the view, and read it in the table."
                    } else {
                        "Only a change makes an event: in the table, give these rows another value, commit, and set it \
                         back. Or drop the column from the view."
                    }));
                }
            }
        }
    }
    Ok(problems)
}

/// Returns the own streams of the tables whose rows a view may show.
fn tables<L: RetainedLog>(log: &L, stream: &str, view: &View) -> Result<Vec<String>, L::Error> {
    if !stream.contains('/') {
        return Ok(vec![stream.to_owned()]);
    }
    let passes = |table: &str| {
        let mut conditions = view.filter.iter().flat_map(|filter| &filter.0).filter(|it| it.path.root == Root::Table);
        conditions.all(|it| !matches!(&it.test, Test::In(names) if !names.contains(&Literal::Text(table.to_owned()))))
    };
    let groups = Groups::read(log)?;
    Ok(groups.streams_in(stream).filter(|table| passes(table)).chain([stream]).map(str::to_owned).collect())
}

/// A column that was added to a tracked table with a default.
struct Added {
    property: String,
    /// The default, as JSON.
    value: String,
    at: Hlc,
}

fn added_columns<L: RetainedLog>(log: &L, table: &str) -> Result<Vec<Added>, L::Error> {
    let mut events = log.events_of_key(system_stream(), table, usize::MAX)?;
    events.retain(|event| event.kind == TABLE_TRACKED);
    events.sort_by(Event::cmp_total);
    let (mut earlier, mut added) = (Vec::<Layout>::new(), Vec::<Added>::new());
    for event in events {
        let Ok(layout) = serde_json::from_str::<Layout>(&event.data) else { continue };
        for (property, value) in &layout.first {
            // The inserts of a table that had the column from the beginning have its value.
            if let Some(value) = value.clone().filter(|value| value != "null")
                && earlier.iter().any(|layout| !layout.has(property))
                && added.iter().all(|one| one.property != *property)
            {
                added.push(Added { property: property.clone(), value, at: event.hlc });
            }
        }
        earlier.push(layout);
    }
    Ok(added)
}

/// Returns true if a column of a view takes a property from inserts.
fn reads(column: &Column, property: &str) -> bool {
    let Some(Source::Path(path)) = column.value.as_ref().and_then(|value| value.of(INSERTED)) else { return false };
    path.root == Root::Data
        && match path.steps.as_slice() {
            [PathSegment::Name(name)] => name == property,
            [PathSegment::Name(add), PathSegment::Name(name)] => add == ADD && name == property,
            _ => false,
        }
}

/// Returns true if a stream has or had events before a stamp.
fn has_event_before<L: RetainedLog>(log: &L, stream: &str, before: Hlc) -> Result<bool, L::Error> {
    let id = StreamId::of_name(stream);
    for head in log.clock()?.iter().filter(|head| head.stream == id) {
        if log.event(&Dot { seq: 1, ..head })?.is_none_or(|first| first.hlc < before) {
            return Ok(true);
        }
    }
    Ok(false)
}
