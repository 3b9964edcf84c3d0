//! Random queries over random events, beside PostgreSQL running the same queries. Core computes the rows of each query,
//! and every tenth is also built as a view.
//!
//! `GUNDB_QUERIES` sets the number of queries for each version, and `GUNDB_SEED` the random seed.

use super::forms::Query;
use super::generator::Generator;
use super::templates::ZONES;
use gundb_clusters::{Cluster, Postgres, Session, seed};
use gundb_core::fold::{Contexts, EventPosition, Fold, FoldValue};
use gundb_core::path::EventView;
use gundb_core::view::{Batch, ColumnType, Definition, Folder, ReadEvent, Settings, View, fold_events};
use gundb_core::{Datum, DatumType, Json, Limits, StreamId};
use uuid::Uuid;

const EVENTS: usize = 16;
const QUERIES_OF_EVENTS: usize = 50;
const NULL: &str = "∅";

/// The selected columns of all rows, sorted.
type Rows = Vec<Vec<String>>;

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
    differing: usize,
    /// Events that are left out, and of those the ones on which PostgreSQL fails too.
    errors: (usize, usize),
}

async fn new_events(site: &Session, generator: &mut Generator, zone: &str) -> Vec<Event> {
    let appends: Vec<_> = (0..EVENTS).map(|_| generator.event()).collect();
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

/// Returns the rows that core gives, the number of those that it cannot compute, and the events that are left out.
fn fold(view: &View, events: &[Event]) -> (Rows, usize, Vec<Uuid>) {
    let mut batch = Batch::of_all(&view.key);
    for Event { id, mark, kind, key, data, meta } in events {
        let seen = EventView { key: key.as_deref(), kind, id: *id, site: mark.site, hlc: mark.hlc, data, meta };
        batch.insert(ReadEvent { id: *id, mark: *mark, reading: view.read(&seen) });
    }
    let folder = Folder { view, shape: &view.shape(), causality: &Contexts::new(StreamId::of_name("events")) };
    let (mut rows, mut failures) = (Rows::new(), 0);
    for group in batch.groups.into_values() {
        let folded = folder.fold(fold_events(group.events));
        assert_eq!(folded.left_out, []);
        failures += usize::from(view.failure(&folded.state).is_some());
        let Some(values) = folded.values else { continue };
        let text = |value: &FoldValue| {
            if let FoldValue::Array(_) = value { Some(value.json_text()) } else { value.sql_text() }
        };
        let texts = group.key.iter().map(Datum::sql_text).chain(values.iter().map(text));
        rows.push(
            texts.zip(columns(view)).filter_map(|(text, column)| column.and(text.or(Some(NULL.into())))).collect(),
        );
    }
    rows.sort();
    assert_eq!(batch.skipped, 0, "a key is NULL, although it was thought not to be");
    (rows, failures, batch.left_out.iter().map(|event| event.id).collect())
}

/// Returns the expression and type by which each column is read; None for one that the query does not select.
fn columns(view: &View) -> impl Iterator<Item = Option<(String, DatumType)>> {
    let columns = view.columns.0.iter().map(|column| match column.column_type {
        ColumnType::Datum(datum_type) if column.fold != Fold::Mv => Some((column.name.clone(), datum_type)),
        _ => Some((format!("to_jsonb({})", column.name), DatumType::Jsonb)),
    });
    let is_selected = |name: &str| name[1..].parse::<u8>().is_ok();
    view.key
        .0
        .iter()
        .map(move |part| is_selected(&part.name).then(|| (part.name.clone(), part.datum_type)))
        .chain(columns)
}

/// Returns the rows of a subquery or table, as views print them. None for a data exception.
async fn rows_of(site: &Session, view: &View, with: &str, from: &str) -> Option<Rows> {
    let columns = Vec::from_iter(columns(view).flatten());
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
    let canonical = |(text, (_, datum_type)): (String, &(String, DatumType))| match datum_type {
        DatumType::Float if text == "-0" => "0".to_owned(),
        DatumType::Numeric | DatumType::Timestamptz | DatumType::Timestamp if text != NULL => {
            datum_type.cast(&Json::String(text)).unwrap().unwrap().to_string()
        }
        _ => text,
    };
    let mut rows = Rows::from_iter(rows.into_iter().map(|row| row.into_iter().zip(&columns).map(canonical).collect()));
    rows.sort();
    Some(rows)
}

async fn oracle(site: &Session, view: &View, query: &Query, test: &str, ids: &[Uuid]) -> Option<Rows> {
    let ids = ids.iter().map(Uuid::to_string).collect::<Vec<_>>().join(",");
    let with = format!("WITH events AS MATERIALIZED (SELECT * FROM public.events WHERE id {test} ('{{{ids}}}'))");
    rows_of(site, view, &with, &format!("({})", query.oracle)).await
}

async fn compare(site: &Session, zone: &str, events: &[Event], query: &Query, as_view: bool, tally: &mut Tally) {
    let text = &query.text;
    let settings =
        Settings { stream: None, zone, zone_file: &|name| std::fs::read(format!("/usr/share/zoneinfo/{name}")).ok() };
    let view = match Definition::of_query(text, false).and_then(|definition| definition.fixed(&settings)?.parse()) {
        Ok(view) => view,
        Err(error) if error.hint == "Correct the constant." => return tally.refused += 1,
        Err(error) => {
            println!("{error}\nin {text}");
            return tally.differing += 1;
        }
    };
    let (rows, failures, left_out) = fold(&view, events);
    (tally.events, tally.left_out) = (tally.events + events.len(), tally.left_out + left_out.len());
    match oracle(site, &view, query, "<> ALL", &left_out).await {
        Some(expected) if rows == expected => {
            (tally.compared, tally.rows) = (tally.compared + 1, tally.rows + rows.len())
        }
        Some(expected) => {
            let only = |own: &Rows, other: &Rows| own.iter().find(|row| !other.contains(row)).cloned();
            println!(
                "in {zone}, core has {:?} and PostgreSQL {:?}\nin {text}",
                only(&rows, &expected),
                only(&expected, &rows)
            );
            tally.differing += 1;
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
        let counts = site
            .rows(
                "SELECT skipped, (SELECT count(*) FROM gundb.pending), (SELECT count(*) FROM gundb.check_view(view))
                                  FROM gundb.view",
            )
            .await;
        assert_eq!(counts, [["0", &(left_out.len() + failures).to_string(), "0"]], "{text}");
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
            let zone = generator.pick(ZONES);
            let events = new_events(&site, &mut generator, zone).await;
            for number in 0..QUERIES_OF_EVENTS {
                compare(&site, zone, &events, &generator.query(), number % 10 == 0, &mut tally).await;
            }
            site.run("ROLLBACK").await;
            site.run("VACUUM events").await;
        }
        println!("{postgres}, ICU {has_icu}: {tally:?}");
        assert_eq!(tally.differing, 0, "core and PostgreSQL differ");
        assert!(tally.compared * 10 >= queries * 9, "too few queries were compared");
        assert!(tally.left_out * 10 <= tally.events, "too few events count");
        assert!(tally.errors.1 * 10 >= tally.errors.0 * 7, "events are left out that PostgreSQL takes");
    }
}
