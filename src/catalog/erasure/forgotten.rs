//! The tables of orders to forget. Queries use the active snapshot. An extension before 0.3.3 has no orders.

use crate::catalog::Feature;
use crate::catalog::argument::{dots, int8s, texts, uuids};
use crate::catalog::query::Query;
use crate::catalog::{self, StreamTable, extension, table_label};
use crate::error::{Result, internal};
use crate::pg::attempt::AttemptError;
use crate::pg::datum::{to_stored, varlena};
use crate::pg::spi::{self, Arg, Mode, Row, Spi, arg, as_table_owner};
use gundb_core::forget::Record;
use gundb_core::log::NewEvent;
use gundb_core::record::{decode_event, encode_event};
use gundb_core::{Clock, Dot, Event, SiteId, StreamId};
use pgrx::pg_sys::{self, Datum};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

const READ: Query = Query::owner(Mode::Read).needs(Feature::Forgetting);
const LATEST: Query = Query::owner(Mode::Latest).needs(Feature::Forgetting);

/// Returns true if a stream has orders.
pub fn has_orders(stream: StreamId) -> Result<bool> {
    READ.exists("SELECT FROM gundb.forget_order WHERE stream = $1 LIMIT 1", &[arg::stream(stream)])
}

/// Returns the records of all orders, or of those of a stream with these ids.
pub fn order_records(only: Option<(StreamId, &BTreeSet<Uuid>)>) -> Result<Vec<Record>> {
    let (condition, args) = match only {
        Some((stream, ids)) => ("WHERE stream = $1 AND id = ANY ($2)", vec![arg::stream(stream), ids_arg(ids)]),
        None => ("", Vec::new()),
    };
    let texts =
        READ.rows(&format!("SELECT record::text FROM gundb.forget_order {condition}"), &args, |row| row.text(1))?;
    texts.iter().map(|text| serde_json::from_str(text).map_err(damaged)).collect()
}

pub fn put_order_record(record: &Record) -> Result<()> {
    let (id, site) = (arg::uuid(record.id.as_bytes()), arg::uuid(record.dot.site.0.as_bytes()));
    let args = [arg::stream(record.dot.stream), id, site, arg::text(&serde_json::to_string(record).map_err(damaged)?)];
    let statement = "INSERT INTO gundb.forget_order VALUES ($1, $2, $3, $4::jsonb)
                     ON CONFLICT (stream, id, site) DO UPDATE SET record = excluded.record";
    LATEST.run(statement, &args)
}

/// Returns the ids that these orders name.
pub fn ids_named_by(stream: StreamId, orders: &BTreeSet<Uuid>) -> Result<Vec<Uuid>> {
    let statement = "SELECT id FROM gundb.forget_name WHERE stream = $1 AND \"order\" = ANY ($2)";
    READ.rows(statement, &[arg::stream(stream), ids_arg(orders)], |row| row.id(1))
}

/// Returns each pair of one of these ids and an order that names it.
pub fn forgotten_names(stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<Vec<(Uuid, Uuid)>> {
    let statement = "SELECT id, \"order\" FROM gundb.forget_name WHERE stream = $1 AND id = ANY ($2)";
    READ.rows(statement, &[arg::stream(stream), ids_arg(ids)], |row| row.id(1).zip(row.id(2)))
}

pub fn add_forgotten_names(stream: StreamId, order: Uuid, ids: &BTreeSet<Uuid>) -> Result<()> {
    let args = [arg::stream(stream), arg::uuid(order.as_bytes()), ids_arg(ids)];
    LATEST.run("INSERT INTO gundb.forget_name SELECT unnest($3), $1, $2", &args)
}

/// Returns the originals that are set aside for these dots.
pub fn originals(dots: &[Dot]) -> Result<Vec<Event>> {
    let statement = "SELECT dot, event FROM gundb.forget_original WHERE dot = ANY ($1)";
    let rows =
        READ.rows(statement, &[byteas(dots.iter().map(|dot| dot.to_bytes()))], |row| row.bytes(1).zip(row.bytes(2)))?;
    rows.iter()
        .map(|(dot, event)| decode_event(Dot::from_bytes(dot).map_err(damaged)?, event).map_err(damaged))
        .collect()
}

pub fn set_aside(events: &[&Event]) -> Result<()> {
    let dots = byteas(events.iter().map(|event| event.dot.to_bytes()));
    let args = [dots, byteas(events.iter().map(|event| encode_event(event)))];
    LATEST.run("INSERT INTO gundb.forget_original SELECT * FROM unnest($1, $2)", &args)
}

/// Deletes originals, and the evidence of refused transactions that have another version of their events.
pub fn discard_originals(all: &[Dot]) -> Result<()> {
    LATEST.run("UPDATE gundb.refused SET transaction = '{}' WHERE dot = ANY ($1)", &[dots(all.iter())?])?;
    LATEST
        .run("DELETE FROM gundb.forget_original WHERE dot = ANY ($1)", &[byteas(all.iter().map(|dot| dot.to_bytes()))])
}

/// Deletes all that is known of the orders of one stream, or of every stream.
pub fn delete_orders(stream: Option<StreamId>) -> Result<()> {
    let args = [stream.map_or(arg::of(pg_sys::UUIDOID, None), arg::stream)];
    for table in ["forget_order", "forget_name", "forget_due", "forget_searched"] {
        LATEST.run(&format!("DELETE FROM gundb.{table} WHERE $1 IS NULL OR stream = $1"), &args)?;
    }
    for (table, feature) in [("forget_original", Feature::Forgetting), ("forget_reference", Feature::NotedReferences)] {
        LATEST.needs(feature).run(
            &format!("DELETE FROM gundb.{table} WHERE $1 IS NULL OR substr(dot, 17, 16) = uuid_send($1)"),
            &args,
        )?;
    }
    Ok(())
}

/// Gives stored events the salt and content of these. Returns the number of rows that have them afterwards.
pub fn update_contents(label: &str, events: &[&Event]) -> Result<usize> {
    let lanes = events.iter().map(|event| Some(Datum::from(to_stored(event.dot.lane.to_bits()))));
    let args = [
        uuids(events.iter().map(|event| event.dot.site.0.as_bytes())),
        arg::array(extension()?.lane_type, lanes),
        int8s(events.iter().map(|event| event.dot.seq)),
        uuids(events.iter().map(|event| &event.salt)),
        texts(events.iter().map(|event| event.key.as_deref())),
        texts(events.iter().map(|event| Some(event.data.as_str()))),
        texts(events.iter().map(|event| Some(event.meta.as_str()))),
    ];
    let statement = format!(
        "UPDATE ONLY {label} e SET salt = n.salt, key = n.key, data = n.data, meta = n.meta
           FROM unnest($1, $2, $3, $4, $5, $6::jsonb[], $7::jsonb[]) AS n (site, lane, seq, salt, key, data, meta)
          WHERE e.site = n.site AND e.lane = n.lane AND e.seq = n.seq
         RETURNING e.key IS NOT DISTINCT FROM n.key AND e.data = n.data AND e.meta = n.meta"
    );
    let is_written = |row: &Row| row.bool(1) == Some(true);
    spi::connect(|spi| Ok(spi.run(&statement, &args, Mode::Latest, 0)?.iter().filter(is_written).count()))
}

/// Appends events by a statement. Returns the number of inserted rows.
pub fn append_events(spi: &Spi, label: &str, events: &[NewEvent]) -> Result<usize> {
    let args = [
        uuids(events.iter().map(|event| event.id.as_bytes())),
        texts(events.iter().map(|event| Some(event.kind.as_str()))),
        texts(events.iter().map(|event| event.key.as_deref())),
        texts(events.iter().map(|event| Some(event.data.as_str()))),
        texts(events.iter().map(|event| Some(event.meta.as_str()))),
    ];
    let statement = format!(
        "INSERT INTO {label} (id, type, key, data, meta)
         SELECT * FROM unnest($1, $2, $3, $4::pg_catalog.jsonb[], $5::pg_catalog.jsonb[])"
    );
    Ok(spi.run(&statement, &args, Mode::Write, 0)?.len())
}

/// Returns the dots of the last events of a key.
pub fn last_of_key(stream: &StreamTable, key: &str, count: usize) -> Result<Vec<Dot>> {
    let label = table_label(stream.table)?;
    let statement = format!("SELECT site, lane, seq FROM ONLY {label} WHERE key = $1 ORDER BY hlc DESC LIMIT {count}");
    let dot = |row: Row| Dot::new(SiteId(row.id(1)?), stream.stream, row.lane(2)?, row.int8(3)? as u64);
    let query = |spi: &Spi| Ok(spi.run(&statement, &[arg::text(key)], Mode::Read, 0)?.iter().filter_map(dot).collect());
    as_table_owner(stream.table, || spi::connect(query))
}

/// An entry of `gundb.forget_due`.
pub struct DueEvent {
    pub dot: Dot,
    pub id: Uuid,
    pub is_order: bool,
    /// True if the peer that brought it may bring any site's events; None if that is no longer known.
    pub is_trusted: Option<bool>,
}

/// Lists events as due, with the reason why they stay so. Without one, those that are listed keep theirs.
pub fn insert_due(stream: StreamId, all: &[DueEvent], why: Option<&AttemptError>) -> Result<()> {
    let flags =
        |of: fn(&DueEvent) -> Option<bool>| arg::array(pg_sys::BOOLOID, all.iter().map(|due| of(due).map(Datum::from)));
    let args = [
        arg::stream(stream),
        arg::text_or_null(why.map(|why| why.reason.as_str())),
        arg::text_or_null(why.map(|why| why.sqlstate.as_str())),
        dots(all.iter().map(|due| &due.dot))?,
        uuids(all.iter().map(|due| due.id.as_bytes())),
        flags(|due| Some(due.is_order)),
        flags(|due| due.is_trusted),
    ];
    let statement = "
        INSERT INTO gundb.forget_due AS d (stream, reason, sqlstate, dot, id, is_order, is_trusted)
        SELECT $1, $2, $3, * FROM unnest($4, $5, $6, $7)
            ON CONFLICT (dot) DO UPDATE SET reason = $2, sqlstate = $3, tries = d.tries + 1 WHERE $3 IS NOT NULL";
    if all.is_empty() { Ok(()) } else { LATEST.run(statement, &args) }
}

/// Returns the events of a stream that are due: the new ones, or also those that were tried in vain.
pub fn due_events(stream: StreamId, tries_again: bool) -> Result<Vec<DueEvent>> {
    let is_of_definer = catalog::names_definer("gundb.site_of(dot)");
    let statement = format!(
        "SELECT dot, id, is_order, coalesce(is_trusted, {is_of_definer})
           FROM gundb.forget_due WHERE stream = $1 AND sqlstate IS DISTINCT FROM 'GD007' AND ($2 OR reason IS NULL)"
    );
    READ.rows(&statement, &[arg::stream(stream), arg::bool(tries_again)], |row| {
        Some(DueEvent { dot: row.dot(1)?, id: row.id(2)?, is_order: row.bool(3)?, is_trusted: row.bool(4) })
    })
}

/// Returns true if events of a stream are not hidden yet, or are shortened without an order.
pub fn has_due_events(stream: StreamId) -> Result<bool> {
    READ.exists("SELECT FROM gundb.forget_due WHERE stream = $1 LIMIT 1", &[arg::stream(stream)])
}

/// Returns the streams that have events that are due.
pub fn streams_with_due_events() -> Result<Vec<StreamId>> {
    let statement = "SELECT DISTINCT stream FROM gundb.forget_due WHERE sqlstate IS DISTINCT FROM 'GD007'";
    READ.rows(statement, &[], |row| row.stream(1))
}

/// Returns those of these dots whose events are shortened without an order.
pub fn unexplained_among<'a>(all: impl Iterator<Item = &'a Dot>) -> Result<Vec<Dot>> {
    READ.rows("SELECT dot FROM gundb.forget_due WHERE dot = ANY ($1) AND sqlstate = 'GD007'", &[dots(all)?], |row| {
        row.dot(1)
    })
}

/// Takes the events with these ids off the list, unless they are orders.
pub fn delete_due_ids(stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<()> {
    let statement = "DELETE FROM gundb.forget_due WHERE stream = $1 AND id = ANY ($2) AND NOT is_order";
    LATEST.run(statement, &[arg::stream(stream), ids_arg(ids)])
}

pub fn delete_due(all: &[Dot]) -> Result<()> {
    LATEST.run("DELETE FROM gundb.forget_due WHERE dot = ANY ($1)", &[dots(all.iter())?])
}

/// Returns the ids of the open orders whose shortened events a table or view has not taken.
pub fn pending_orders(stream: StreamId) -> Result<Vec<Uuid>> {
    let statement = "
        SELECT n.\"order\" FROM gundb.forget_due d JOIN gundb.forget_name n USING (id, stream)
         WHERE d.stream = $1 AND d.sqlstate IS DISTINCT FROM 'GD007'
         UNION
        SELECT n.\"order\" FROM gundb.view_pending p JOIN gundb.view_definition v ON v.number = p.view
          JOIN gundb.forget_name n ON n.id = gundb.id_of(p.dot) AND n.stream = $1
         WHERE v.initial IS NOT NULL AND gundb.stream_id(v.stream) = $1
         UNION
        SELECT o.id FROM gundb.forget_order o
         WHERE o.stream = $1 AND o.record->>'progress' <> 'destroyed'
           AND (o.record->>'dot' IN (SELECT dot::text FROM gundb.view_late WHERE again)
                OR o.record->>'key' IN (SELECT key FROM gundb.table_late WHERE gundb.stream_of(dot) = $1))";
    READ.rows(statement, &[arg::stream(stream)], |row| row.id(1))
}

/// Returns the streams that were searched for orders.
pub fn searched_streams() -> Result<BTreeSet<StreamId>> {
    Ok(BTreeSet::from_iter(READ.rows("SELECT stream FROM gundb.forget_searched", &[], |row| row.stream(1))?))
}

pub fn mark_searched(stream: StreamId) -> Result<()> {
    LATEST.run("INSERT INTO gundb.forget_searched VALUES ($1) ON CONFLICT DO NOTHING", &[arg::stream(stream)])
}

/// Deletes the states of those of these locked keys that have no events.
pub fn delete_empty_states(view: i32, keys: &[Vec<u8>]) -> Result<()> {
    let args = [arg::of(pg_sys::INT4OID, Some(view.into())), byteas(keys.iter())];
    LATEST.run("DELETE FROM gundb.view_state WHERE view = $1 AND key = ANY ($2) AND state = ''", &args)
}

/// Returns the start, in milliseconds since 1970, and the process of the oldest other transaction that has written.
pub fn oldest_writer() -> Result<Option<(u64, i32)>> {
    let statement = "
        SELECT (date_part('epoch', coalesce(xact_start, backend_start)) * 1000)::bigint, pid FROM pg_stat_activity
         WHERE datname = current_database() AND backend_xid IS NOT NULL AND pid <> pg_backend_pid() ORDER BY 1 LIMIT 1";
    Ok(READ.filter_map(statement, &[], |row| Some((row.int8(1)? as u64, row.int4(2)?)))?.pop())
}

/// Returns each consumer with the furthest position that it has had.
pub fn consumer_positions() -> Result<Vec<(String, Clock)>> {
    let statement = "SELECT name, position FROM gundb.consumer_state ORDER BY name";
    let rows = READ.rows(statement, &[], |row| Some((row.text(1)?, row.clock(2))))?;
    rows.into_iter()
        .map(|(name, position)| {
            let furthest = position?.unwrap_or_default().join(&catalog::furthest_position(&name)?);
            Ok((name, furthest))
        })
        .collect()
}

/// Returns the sites of the direct peers, with their software.
pub fn peer_software() -> Result<BTreeMap<SiteId, String>> {
    let statement = "SELECT site, coalesce(software, '') FROM gundb.peer_states() ORDER BY last_contact NULLS FIRST";
    // A peer that has never answered has no site.
    Ok(BTreeMap::from_iter(READ.filter_map(statement, &[], |row| row.site(1).zip(row.text(2)))?))
}

fn ids_arg(ids: &BTreeSet<Uuid>) -> Arg {
    uuids(ids.iter().map(Uuid::as_bytes))
}

pub(in crate::catalog) fn byteas(all: impl Iterator<Item = impl AsRef<[u8]>>) -> Arg {
    arg::array(pg_sys::BYTEAOID, all.map(|bytes| Some(varlena(bytes.as_ref()))))
}

pub(in crate::catalog) fn damaged(why: impl std::fmt::Display) -> crate::error::Failure {
    internal(format!("the record of an order to forget is damaged: {why}"))
}
