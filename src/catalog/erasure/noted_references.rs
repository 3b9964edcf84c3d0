//! The table `gundb.forget_reference`: events of forgotten rows, cut down to the columns that foreign keys refer to.
//! An extension before 0.4.0 has none.

use crate::catalog::Feature;
use crate::catalog::erasure::forgotten::{byteas, damaged};
use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::spi::{Mode, arg};
use gundb_core::record::{decode_event, encode_event};
use gundb_core::{Dot, Event, StreamId};

/// Returns the notes of a stream that the active snapshot shows.
pub fn noted_references(stream: StreamId) -> Result<Vec<Event>> {
    let statement = "SELECT dot, event FROM gundb.forget_reference WHERE substr(dot, 17, 16) = uuid_send($1)";
    let query = Query::owner(Mode::Read).needs(Feature::NotedReferences);
    let rows = query.rows(statement, &[arg::stream(stream)], |row| row.bytes(1).zip(row.bytes(2)))?;
    rows.iter()
        .map(|(dot, event)| decode_event(Dot::from_bytes(dot).map_err(damaged)?, event).map_err(damaged))
        .collect()
}

pub fn note_references(events: &[Event]) -> Result<()> {
    let args = [byteas(events.iter().map(|event| event.dot.to_bytes())), byteas(events.iter().map(encode_event))];
    let statement = "INSERT INTO gundb.forget_reference SELECT * FROM unnest($1, $2) ON CONFLICT DO NOTHING";
    Query::owner(Mode::Latest).needs(Feature::NotedReferences).run(statement, &args)
}

pub fn delete_noted_references(events: &[Event]) -> Result<()> {
    let args = [byteas(events.iter().map(|event| event.dot.to_bytes()))];
    let statement = "DELETE FROM gundb.forget_reference WHERE dot = ANY ($1)";
    Query::owner(Mode::Latest).needs(Feature::NotedReferences).run(statement, &args)
}
