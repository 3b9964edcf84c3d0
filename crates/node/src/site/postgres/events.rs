//! Streams, event types, events and consumers of a database.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use gundb_core::{Clock, Dot, Hlc, StreamId};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::postgres::connection::{Connection, Record, Value, quoted};
use crate::site::{EventType, Found, Next, Page, ReadEvent, Reverted, StreamRow};
use crate::store::{Appended, New};

pub fn create_stream(connection: &Connection, name: &str, closed: bool) -> Result<bool> {
    let known = "SELECT (EXISTS (SELECT FROM gundb.stream_table t WHERE t.name = $1))::text";
    let is_known = connection.row(known, &[Value::Text(name)])?.is(0)?;
    let closed = Value::Text(if closed { "true" } else { "false" });
    connection
        .row("SELECT gundb.create_stream($1, closed => $2::boolean)::text", &[Value::Text(name), closed])
        .map(|_| !is_known)
}

pub fn streams(connection: &Connection) -> Result<Vec<StreamRow>> {
    let clock = super::figures::clock(connection)?;
    let statement = "SELECT s.name, s.closed::text,
                            (SELECT pg_catalog.count(*) FROM gundb.event_type e WHERE e.stream = s.name)::text,
                            CASE WHEN pg_catalog.to_regclass('gundb.hole') IS NOT NULL THEN s.rows::text END
                       FROM gundb.stream s ORDER BY s.name COLLATE \"C\"";
    let row = |row: &Record| {
        let name = row.text(0)?;
        let id = StreamId::of_name(name);
        let held = clock.restrict_to_streams(|stream| stream == id);
        Ok(StreamRow {
            name: name.to_owned(),
            // The clock also covers dropped events.
            events: held.iter().map(|dot| dot.seq).sum::<u64>().min(row.number(3)?.unwrap_or(u64::MAX)),
            lanes: held.len() as u64,
            closed: row.is(1)?,
            types: row.parsed(2)?,
        })
    };
    connection.rows(statement, &[])?.iter().map(row).collect()
}

pub fn stream_name(connection: &Connection, stream: StreamId) -> Result<Option<String>> {
    let known = connection.rows("SELECT name FROM gundb.stream_table", &[])?;
    let names = known.iter().map(|row| row.text(0).map(str::to_owned)).collect::<Result<Vec<_>>>()?;
    Ok(names.into_iter().find(|name| StreamId::of_name(name) == stream))
}

pub fn define_upcast(connection: &Connection, stream: &str, kind: &str, version: i32, mapping: &str) -> Result<()> {
    let version = version.to_string();
    let values = [stream, kind, &version, mapping].map(Value::Text);
    connection.row("SELECT gundb.define_upcast($1, $2, $3::integer, $4::jsonb)", &values).map(drop)
}

pub fn define_event(connection: &Connection, stream: &str, kind: &str, schema: Option<&str>) -> Result<u32> {
    let values = [Value::Text(stream), Value::Text(kind), Value::Maybe(schema)];
    connection.value("SELECT gundb.define_event($1, $2, $3::jsonb)::text", &values)
}

pub fn event_types(connection: &Connection, stream: &str) -> Result<Vec<EventType>> {
    // Fails if the stream does not exist, and suggests a similar name.
    connection.row("SELECT gundb.stream_regclass($1)::text", &[Value::Text(stream)])?;
    let statement = "SELECT type, version::text, schema::text FROM gundb.event_type
                      WHERE stream = $1 ORDER BY type COLLATE \"C\"";
    let row = |row: &Record| {
        let schema = row.optional(2)?.map(str::to_owned);
        Ok(EventType { name: row.text(0)?.to_owned(), version: row.parsed(1)?, schema })
    };
    connection.rows(statement, &[Value::Text(stream)])?.iter().map(row).collect()
}

pub fn append(connection: &Connection, events: &[New], depends_on: Option<&Clock>) -> Result<Vec<Appended>> {
    let Some(first) = events.first() else { return Ok(Vec::new()) };
    if events.iter().any(|event| event.stream != first.stream) {
        return Err(Error::new(Kind::Invalid, "one call can only append to one stream"));
    }
    let mut batch = String::from("[");
    for (at, event) in events.iter().enumerate() {
        if at > 0 {
            batch.push(',');
        }
        object(&mut batch, event).map_err(|why| why.of_event(at))?;
    }
    batch.push(']');
    let depends_on = depends_on.map(Clock::to_string);
    let statement = "SELECT a.dot::text, a.id::text, a.hlc::text, a.version::text, a.duplicate::text
                       FROM gundb.append_batch($1, $2::jsonb, $3::gundb.clock) a";
    let values = [Value::Text(&first.stream), Value::Text(&batch), Value::Maybe(depends_on.as_deref())];
    let row = |row: &Record| {
        let version = row.optional(3)?.map(super::connection::parsed).transpose()?;
        Ok(Appended { dot: row.parsed(0)?, id: row.parsed(1)?, hlc: row.parsed(2)?, version, duplicate: row.is(4)? })
    };
    connection.rows(statement, &values)?.iter().map(row).collect()
}

/// Raises the errors of an INSERT that concern no row: a missing right, a standby, the history of a table.
pub fn insert_nothing(connection: &Connection, stream: &str) -> Result<()> {
    let statement = format!("INSERT INTO {} (type) SELECT '' WHERE false", table_of(connection, stream)?);
    connection.affected(&statement, &[]).map(drop)
}

/// Appends events with one INSERT, which is faster than `append_batch` but does not report the result for each event.
/// Returns false, and appends nothing, if the site does not accept all of them as new events.
pub fn insert(connection: &Connection, events: &[New]) -> Result<bool> {
    let Some(first) = events.first() else { return Ok(true) };
    if events.iter().any(|event| {
        event.stream != first.stream || event.id.is_some() != first.id.is_some() || event.expected_version.is_some()
    }) {
        return Ok(false);
    }
    let column = |value: fn(&New) -> Option<&str>| events.iter().map(value).collect::<Vec<_>>();
    let ids: Vec<Option<String>> = events.iter().map(|event| event.id.map(|id| id.to_string())).collect();
    let ids: Vec<Option<&str>> = ids.iter().map(Option::as_deref).collect();
    let columns = [
        column(|event| Some(&event.kind)),
        column(|event| event.key.as_deref()),
        column(|event| Some(&event.data)),
        column(|event| event.meta.as_deref()),
        ids,
    ];
    let values = columns.each_ref().map(Value::Column);
    // A known id is an error here. ON CONFLICT DO NOTHING would make the site read the lane's head again for each row.
    let inserted = connection.transaction(|| {
        let table = connection.row("SELECT gundb.stream_regclass($1)::text", &[Value::Text(&first.stream)])?;
        let statement = format!(
            "INSERT INTO {} (type, key, data, meta, id)
             SELECT e.type, e.key, e.data::jsonb, e.meta::jsonb, e.id::uuid
               FROM ROWS FROM (pg_catalog.unnest($1), pg_catalog.unnest($2), pg_catalog.unnest($3), pg_catalog.unnest($4), pg_catalog.unnest($5))
                    e (type, key, data, meta, id)",
            table.text(0)?
        );
        let rows = connection.affected(&statement, &values)?;
        if rows == events.len() as u64 { Ok(()) } else { Err(Error::new(Kind::Conflict, "an event was not inserted")) }
    });
    // Ignore the reason. If the connection is lost, the next statement reports it.
    Ok(inserted.is_ok())
}

/// Finds the first event that the site refuses, by bisection. Returns its index, and appends nothing.
pub fn first_refused(connection: &Connection, events: &[New]) -> Option<usize> {
    let (mut taken, mut refused) = (0, events.len());
    let attempt = |events: &[New]| {
        connection.run("SAVEPOINT attempt")?;
        append(connection, events, None).map_err(|why| connection.run("ROLLBACK TO attempt").err().unwrap_or(why))
    };
    connection.begin().ok()?;
    while refused - taken > 1 {
        let middle = taken + (refused - taken) / 2;
        match attempt(&events[taken..middle]) {
            Ok(_) => taken = middle,
            Err(_) => refused = middle,
        }
    }
    // If the events are only refused at commit, none of them is at fault by itself.
    let is_refused = attempt(&events[taken..refused]).is_err();
    connection.roll_back().ok()?;
    is_refused.then_some(taken)
}

/// Writes an event as JSON for `append_batch`. Its documents are validated first, so that invalid JSON cannot change
/// the rest of the batch.
fn object(batch: &mut String, event: &New) -> Result<()> {
    let (data, meta) = event.documents()?;
    let text = |text: &str| gundb_core::Json::String(text.to_owned()).to_string();
    let _ = write!(batch, "{{\"type\": {}, \"data\": {data}, \"meta\": {meta}", text(&event.kind));
    if let Some(key) = &event.key {
        let _ = write!(batch, ", \"key\": {}", text(key));
    }
    if let Some(id) = &event.id {
        let _ = write!(batch, ", \"id\": \"{id}\"");
    }
    if let Some(version) = event.expected_version {
        let _ = write!(batch, ", \"expected_version\": {version}");
    }
    batch.push('}');
    Ok(())
}

/// Columns that represent an event.
const EVENT: &str = "e.dot::text, e.hlc::text, e.id::text, e.type, e.key, e.data::text, e.meta::text";

pub fn event(row: &Record) -> Result<ReadEvent> {
    Ok(ReadEvent {
        dot: row.parsed(0)?,
        hlc: row.parsed(1)?,
        id: row.parsed(2)?,
        kind: row.text(3)?.to_owned(),
        key: row.optional(4)?.map(str::to_owned),
        data: row.text(5)?.to_owned(),
        meta: row.text(6)?.to_owned(),
    })
}

pub fn read(
    connection: &Connection,
    stream: &str,
    page: &Page,
    events_max: usize,
    found: Found<'_, ReadEvent>,
) -> Result<Next> {
    // Only the last row has the clock after the page, because clocks are large.
    let statement = format!(
        "SELECT {EVENT}, CASE WHEN pg_catalog.lead(true) OVER () IS NULL THEN e.next::text END
           FROM gundb.read($1, $2::gundb.clock, $3::integer, $4, $5) e"
    );
    let (after, max) = (page.after.to_string(), events_max.to_string());
    let values = [
        Value::Text(stream),
        Value::Text(&after),
        Value::Text(&max),
        Value::Texts(page.kind.as_ref().map(std::slice::from_ref)),
        Value::Maybe(page.key.as_deref()),
    ];
    let mut next = None;
    connection.each(&statement, &values, |row| {
        next = row.optional(7)?.map(super::connection::parsed).transpose()?;
        found(event(&row)?)
    })?;
    // An empty page is always the last one.
    Ok(Next { more: next.is_some(), after: next.unwrap_or_else(|| page.after.clone()) })
}

pub fn clock_before(connection: &Connection, stream: &str, stamp: Hlc) -> Result<Clock> {
    let id = StreamId::of_name(stream);
    let held = super::figures::clock(connection)?.restrict_to_streams(|stream| stream == id);
    // Stamps grow along a lane. The later events are searched, since the caller is about to read them anyway.
    let statement = format!(
        "SELECT gundb.dot(e.site, gundb.stream_id($1), e.lane, pg_catalog.min(e.seq))::text
           FROM ONLY {} e WHERE e.hlc >= '{stamp}' GROUP BY e.site, e.lane",
        table_of(connection, stream)?
    );
    let rows = connection.rows(&statement, &[Value::Text(stream)])?;
    let firsts = rows.iter().map(|row| row.parsed::<Dot>(0)).collect::<Result<Clock>>()?;
    let before =
        |last: Dot| Dot { seq: firsts.get(last.site, id, last.lane).checked_sub(1).unwrap_or(last.seq), ..last };
    Ok(held.iter().map(before).collect())
}

/// Subscribes to notifications about a stream.
pub fn listen(connection: &Connection, stream: &str) -> Result<()> {
    connection.listen(&quoted(&format!("gundb_{stream}")))
}

pub fn consume(
    connection: &Connection,
    consumer: &str,
    stream: &str,
    types: &[String],
    events_max: usize,
    found: Found<'_, ReadEvent>,
) -> Result<Next> {
    // Keep the transaction open until the events are processed. If the connection ends before, the position is rolled
    // back.
    connection.begin()?;
    let name = Value::Text(consumer);
    let types = Value::Texts((!types.is_empty()).then_some(types));
    let statement = "SELECT c.stream, ($2 IS NULL OR (c.types @> $2 AND c.types <@ $2) IS TRUE)::text
                       FROM gundb.consumer c WHERE c.name = $1";
    let known = connection.rows(statement, &[name, types])?;
    match known.first() {
        None => {
            connection.row("SELECT gundb.create_consumer($1, $2, $3)", &[name, Value::Text(stream), types])?;
        }
        Some(row) => match row.optional(0)? {
            Some(of) if of == stream && row.is(1)? => {}
            Some(of) if of == stream => {
                return Err(Error::new(Kind::Conflict, format!("consumer \"{consumer}\" reads other types"))
                    .hint("It keeps the types with which it was created. Omit --type, or use another consumer."));
            }
            of => {
                let of = of.map_or_else(|| "all streams".to_owned(), |of| format!("stream \"{of}\""));
                return Err(Error::new(Kind::Conflict, format!("consumer \"{consumer}\" reads {of}"))
                    .hint("Use another consumer for another stream."));
            }
        },
    }
    let max = events_max.to_string();
    let statement = format!("SELECT {EVENT} FROM gundb.consume($1, $2::integer) e");
    connection.each(&statement, &[name, Value::Text(&max)], |row| found(event(&row)?))?;
    // The database stores the position itself.
    Ok(Next { after: Clock::new(), more: false })
}

/// Returns the quoted name of a stream's table.
pub fn table_of(connection: &Connection, stream: &str) -> Result<String> {
    connection.value("SELECT gundb.stream_regclass($1)::text", &[Value::Text(stream)])
}

pub fn stored_data(connection: &Connection, stream: &str, ids: &[Uuid]) -> Result<BTreeMap<Uuid, String>> {
    let statement = format!(
        "SELECT DISTINCT ON (e.id) e.id::text, e.data::text FROM ONLY {} e
          WHERE e.id = ANY ($1::uuid[]) ORDER BY e.id, e.hlc, e.site",
        table_of(connection, stream)?
    );
    let ids: Vec<String> = ids.iter().map(Uuid::to_string).collect();
    let rows = connection.rows(&statement, &[Value::Texts(Some(&ids))])?;
    rows.iter().map(|row| Ok((row.parsed(0)?, row.parsed(1)?))).collect()
}

pub fn revert(connection: &Connection, stream: &str, ids: &[Uuid]) -> Result<Vec<Reverted>> {
    let ids: Vec<String> = ids.iter().map(Uuid::to_string).collect();
    let statement = "SELECT r.id::text, r.dot::text FROM gundb.revert($1, $2::uuid[]) r ORDER BY r.id";
    let row = |row: &Record| Ok(Reverted { id: row.parsed(0)?, dot: row.parsed(1)? });
    connection.rows(statement, &[Value::Text(stream), Value::Texts(Some(&ids))])?.iter().map(row).collect()
}
