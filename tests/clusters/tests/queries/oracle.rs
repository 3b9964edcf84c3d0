//! Random queries over random events, beside PostgreSQL running the same queries. Core computes the rows of each query,
//! and every tenth is also built as a view.
//!
//! `GUNDB_QUERIES` sets the number of queries for each version, and `GUNDB_SEED` the random seed.

use super::generator::{Generator, Query};
use gundb_clusters::{Cluster, Postgres, Session, seed};
use gundb_core::fold::{Contexts, EventPosition, FoldValue};
use gundb_core::view::{Batch, ColumnType, EventView, Folder, ReadEvent, View, fold_events};
use gundb_core::{DatumType, Json, Limits, StreamId};
use std::collections::BTreeSet;
use uuid::Uuid;

const EVENTS: usize = 16;
const QUERIES_OF_EVENTS: usize = 50;
const ZONES: [&str; 4] = ["UTC", "Pacific/Kiritimati", "America/Los_Angeles", "Asia/Kathmandu"];
const NULL: &str = "∅";

type Rows = BTreeSet<Vec<String>>;

struct Event {
    id: Uuid,
    mark: EventPosition,
    kind: String,
    key: Option<String>,
    data: Json,
    meta: Json,
}

#[derive(Debug, Default)]
struct Tally {
    compared: usize,
    rows: usize,
    events: usize,
    left_out: usize,
    /// Queries with a constant that fails, such as a division by zero.
    refused: usize,
    /// Queries on which PostgreSQL fails, since it evaluates more: also for rows without a key, or in another order.
    failed: usize,
    /// Events that are left out, and of those the ones on which PostgreSQL fails too.
    errors: (usize, usize),
}

async fn new_events(site: &Session, generator: &mut Generator) -> Vec<Event> {
    let appends: Vec<_> = (0..EVENTS).map(|_| generator.event()).collect();
    let zone = ZONES[generator.random.usize(..ZONES.len())];
    site.run(&format!("BEGIN; SET LOCAL TimeZone = '{zone}'; {}", appends.join("; "))).await;
    let json = |text: &str| Json::parse(text, Limits::default()).unwrap();
    let event = |row: Vec<String>| Event {
        id: row[0].parse().unwrap(),
        mark: EventPosition {
            hlc: row[1].parse().unwrap(),
            site: row[2].parse().unwrap(),
            lane: row[3].parse().unwrap(),
            seq: row[4].parse().unwrap(),
            epoch: 0,
        },
        kind: row[5].clone(),
        key: Some(row[6].clone()).filter(|key| key != NULL),
        data: json(&row[7]),
        meta: json(&row[8]),
    };
    site.rows("SELECT id, hlc, site, lane, seq, type, key, data, meta FROM events")
        .await
        .into_iter()
        .map(event)
        .collect()
}

/// Returns the rows that core gives, the number of rows without a key, and the events that are left out.
fn fold(view: &View, events: &[Event]) -> (Rows, u64, Vec<Uuid>) {
    let mut batch = Batch::default();
    for Event { id, mark, kind, key, data, meta } in events {
        let seen = EventView { key: key.as_deref(), kind, id: *id, site: mark.site, hlc: mark.hlc, data, meta };
        batch.insert(ReadEvent { id: *id, mark: *mark, reading: view.read(&seen) });
    }
    let folder = Folder { view, shape: &view.shape(), causality: &Contexts::new(StreamId::of_name("events")) };
    let rows = batch.groups.into_values().map(|group| {
        let folded = folder.fold(fold_events(group.events));
        assert_eq!(folded.left_out, []);
        let text = |value: &FoldValue| value.sql_text().unwrap_or_else(|| NULL.to_owned());
        group.key.iter().map(ToString::to_string).chain(folded.values.unwrap().iter().map(text)).collect()
    });
    (rows.collect(), batch.skipped, batch.left_out.iter().map(|event| event.id).collect())
}

fn columns(view: &View) -> Vec<(&str, DatumType)> {
    let columns = view.columns.0.iter().map(|column| match column.column_type {
        ColumnType::Datum(datum_type) => (column.name.as_str(), datum_type),
        ColumnType::Crdt(_) => unreachable!(),
    });
    view.key.0.iter().map(|part| (part.name.as_str(), part.datum_type)).chain(columns).collect()
}

/// Returns the rows of a subquery or table that have a key, as views print them. None for a data exception.
async fn rows_of(site: &Session, view: &View, with: &str, from: &str) -> Option<Rows> {
    let columns = columns(view);
    let list: Vec<_> = columns.iter().map(|(name, _)| format!("{name}::text")).collect();
    let statement = format!("SAVEPOINT s; {with} SELECT {} FROM {from} r; RELEASE s", list.join(", "));
    let rows = match site.try_rows(&statement).await {
        Ok(rows) => rows,
        Err(failure) => {
            assert!(failure.sqlstate().starts_with("22"), "{failure}\nin {statement}");
            site.run("ROLLBACK TO s; RELEASE s").await;
            return None;
        }
    };
    let canonical = |(text, (_, datum_type)): (String, &(&str, DatumType))| match datum_type {
        DatumType::Numeric | DatumType::Timestamptz if text != NULL => {
            datum_type.cast(&Json::String(text)).unwrap().unwrap().to_string()
        }
        _ => text,
    };
    let keyed = rows.into_iter().filter(|row| !row[..view.key.0.len()].iter().any(|part| part == NULL));
    Some(keyed.map(|row| row.into_iter().zip(&columns).map(canonical).collect()).collect())
}

async fn oracle(site: &Session, view: &View, query: &Query, test: &str, ids: &[Uuid]) -> Option<Rows> {
    let ids = ids.iter().map(Uuid::to_string).collect::<Vec<_>>().join(",");
    let with = format!("WITH events AS MATERIALIZED (SELECT * FROM public.events WHERE id {test} ('{{{ids}}}'))");
    rows_of(site, view, &with, &format!("({})", query.oracle)).await
}

async fn compare(site: &Session, events: &[Event], query: &Query, as_view: bool, tally: &mut Tally) {
    let text = &query.text;
    let view = match View::of_query(text) {
        Ok(view) => view,
        Err(error) if error.hint == "Correct the constant." => return tally.refused += 1,
        Err(error) => panic!("{error}\nin {text}"),
    };
    let (rows, skipped, left_out) = fold(&view, events);
    (tally.events, tally.left_out) = (tally.events + events.len(), tally.left_out + left_out.len());
    match oracle(site, &view, query, "<> ALL", &left_out).await {
        Some(expected) => {
            assert_eq!(rows, expected, "core and PostgreSQL differ in {text}");
            (tally.compared, tally.rows) = (tally.compared + 1, tally.rows + rows.len());
        }
        None => tally.failed += 1,
    }
    if let Some(first) = left_out.first() {
        tally.errors.0 += 1;
        tally.errors.1 += usize::from(oracle(site, &view, query, "= ANY", &[*first]).await.is_none());
    }
    if as_view {
        site.run(&format!("SAVEPOINT v; SELECT gundb.define_view('v', $q${text}$q$, shared => false)")).await;
        assert_eq!(rows_of(site, &view, "", "v").await, Some(rows), "the view and core differ in {text}");
        let counts = site.rows("SELECT skipped, pending FROM gundb.view").await;
        assert_eq!(counts, [[skipped.to_string(), left_out.len().to_string()]], "{text}");
        site.run("ROLLBACK TO v; RELEASE v").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn random_queries_give_the_rows_that_postgresql_gives() {
    let (mut generator, queries) = (Generator::new(seed::generator()), seed::count("GUNDB_QUERIES", 600));
    for postgres in Postgres::all() {
        let cluster = Cluster::start(&postgres, &[("jit", "off")]);
        let server = cluster.connect("postgres").await;
        // With ICU, texts do not sort by bytes.
        let has_icu = server.number("SELECT count(*) FROM pg_collation WHERE collname = 'de-x-icu'").await > 0;
        let locale = if has_icu { "LOCALE_PROVIDER icu ICU_LOCALE 'de'" } else { "" };
        server.run(&format!("CREATE DATABASE shop TEMPLATE template0 ENCODING 'UTF8' {locale}")).await;
        let site = cluster.connect("shop").await;
        site.run("CREATE EXTENSION gundb").await;
        site.run("SELECT gundb.create_stream('events'); SET client_min_messages = error").await;
        let mut tally = Tally::default();
        for _ in 0..queries.div_ceil(QUERIES_OF_EVENTS) {
            let events = new_events(&site, &mut generator).await;
            for number in 0..QUERIES_OF_EVENTS {
                compare(&site, &events, &generator.query(), number % 10 == 0, &mut tally).await;
            }
            site.run("ROLLBACK").await;
            site.run("VACUUM events").await;
        }
        println!("{postgres}, ICU {has_icu}: {tally:?}");
        assert!(tally.compared * 10 >= queries * 9, "too few queries were compared");
        assert!(tally.left_out * 10 <= tally.events, "too few events count");
        assert!(tally.errors.1 * 10 >= tally.errors.0 * 7, "events are left out that PostgreSQL takes");
    }
}
