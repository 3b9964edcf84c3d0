//! Definitions: events of the system stream. Its table is created with the first of them, because a table created by
//! CREATE EXTENSION would have its trigger before a dump's data is restored, and refuse that data.

use crate::catalog::{self, Feature, QualifiedName, StreamKind, StreamTable, create_stream_table, lock_streams};
use crate::error::{Error, Result, state};
use crate::pg::boundary::stop_reason;
use crate::pg::spi::{self, Mode, Row, arg, as_owner};
use gundb_core::definitions::SITE_NAMED;
use gundb_core::definitions::{self, EVENT_DEFINED, STREAM_DECLARED};
use gundb_core::retry::RETRY_PAUSE_MAX;
use gundb_core::schema::Schema;
use gundb_core::stream_name::{SYSTEM_STREAM, system_stream};
use gundb_core::view_warnings::TypeSchemas;
use gundb_core::{SiteId, StreamId};
use gundb_site::definitions::{Author, EventType, EventTypes, SiteNames};
use pgrx::pg_sys::Oid;
use std::collections::{BTreeSet, HashMap};
use uuid::Uuid;

const SYSTEM_TABLE: &str = "gundb.definition";

pub fn system_table() -> Result<Option<Oid>> {
    spi::connect(|spi| {
        let rows = spi.run("SELECT pg_catalog.to_regclass($1)::oid", &[arg::text(SYSTEM_TABLE)], Mode::Read, 1)?;
        Ok(rows.first().and_then(|row| row.oid(1)))
    })
}

/// Creates the table of the system stream, if it does not exist.
pub fn ensure_system_table() -> Result<()> {
    as_owner(|| {
        if system_table()?.is_none() {
            lock_streams()?;
        }
        if system_table()?.is_none() {
            let place = QualifiedName { schema: "gundb".to_owned(), table: "definition".to_owned() };
            create_stream_table(SYSTEM_STREAM, &place, StreamKind::Events)?;
            spi::connect(|spi| {
                spi.run_once("GRANT SELECT ON gundb.definition TO PUBLIC", Mode::Write)?;
                spi.run_once(
                    "COMMENT ON TABLE gundb.definition IS 'The system stream: streams, event types and sites, as events.'",
                    Mode::Write,
                )
                .map(drop)
            })?;
        }
        Ok(())
    })
}

/// Appends a definition, and creates the system stream's table if necessary.
pub(in crate::catalog) fn define(kind: &str, key: &str, data_sql: &str, args: &[spi::Arg]) -> Result<()> {
    debug_assert!(definitions::is_listed(kind, key), "gundb_core::definitions lacks {kind} with the key {key}");
    as_owner(|| {
        ensure_system_table()?;
        crate::state::transaction::with(|t| t.needs_key = true);
        spi::connect(|spi| {
            let mut all = vec![arg::text(kind), arg::text(key)];
            all.extend_from_slice(args);
            let statement = format!("INSERT INTO gundb.definition (type, key, data) VALUES ($1, $2, {data_sql})");
            spi.run(&statement, &all, Mode::Write, 0).map(drop)
        })
    })
}

/// Appends a definition that core has made, under a new id.
pub fn append_definition(event: &gundb_core::log::NewEvent) -> Result<()> {
    define(&event.kind, event.key.as_deref().unwrap_or_default(), "$3::jsonb", &[arg::text(&event.data)])
}

/// Declares a stream.
pub fn declare_stream(name: &str, closed: bool) -> Result<()> {
    if system_table()?.is_some() {
        let (known, _) = definitions(name)?;
        if (known || !closed) && is_declared(name)? {
            return Ok(());
        }
    }
    let args = [arg::bool(closed)];
    define(STREAM_DECLARED, name, "pg_catalog.jsonb_build_object('name', $2, 'closed', $3)", &args)
}

/// Returns whether a stream was declared, here or by a peer.
pub fn is_declared(name: &str) -> Result<bool> {
    if system_table()?.is_none() {
        return Ok(false);
    }
    as_owner(|| {
        spi::connect(|spi| {
            let rows = spi.run(
                "SELECT 1 FROM gundb.definition WHERE key = $1 AND type = 'StreamDeclared' LIMIT 1",
                &[arg::text(name)],
                Mode::Read,
                1,
            )?;
            Ok(!rows.is_empty())
        })
    })
}

/// Returns a site that has declared a stream which this site has not declared.
pub fn declared_elsewhere(name: &str) -> Result<Option<SiteId>> {
    if system_table()?.is_none() {
        return Ok(None);
    }
    as_owner(|| {
        spi::connect(|spi| {
            let rows = spi.run(
                "SELECT d.site FROM gundb.definition d WHERE d.key = $1 AND d.type = 'StreamDeclared'
                    AND NOT EXISTS (SELECT FROM gundb.definition o JOIN gundb.own_run r ON r.site = o.site
                                     WHERE o.key = $1 AND o.type = 'StreamDeclared')
                  ORDER BY d.hlc LIMIT 1",
                &[arg::text(name)],
                Mode::Read,
                1,
            )?;
            Ok(rows.first().and_then(|row| row.uuid(1)).map(|site| SiteId(Uuid::from_bytes(site))))
        })
    })
}

/// Defines an event type, or a new version of it.
pub fn define_event(stream: &str, kind: &str, version: i32, schema: Option<&str>) -> Result<()> {
    let args = [arg::text(kind), arg::int8(i64::from(version)), arg::text_or_null(schema)];
    define(
        EVENT_DEFINED,
        stream,
        "pg_catalog.jsonb_build_object('stream', $2, 'type', $3, 'version', $4, 'schema', $5::jsonb)",
        &args,
    )
}

/// Names a site.
pub fn name_site(site: &SiteId, name: &str) -> Result<()> {
    define(SITE_NAMED, &site.0.to_string(), "pg_catalog.jsonb_build_object('site', $2, 'name', $3)", &[arg::text(name)])
}

/// A version of an event type. The schema is canonical text; None accepts any data.
pub struct Definition {
    pub version: i32,
    pub schema: Option<String>,
}

/// Returns whether a stream is closed, and the definition of each type that is in force.
fn newest(stream: &str) -> Result<(bool, HashMap<String, Definition>)> {
    if stream == SYSTEM_STREAM || system_table()?.is_none() {
        return Ok((false, HashMap::new()));
    }
    // Only definitions of trusted sites count. This site's id comes from shared memory, because reading gundb.own_run
    // while others write to it fails at SERIALIZABLE.
    let own = catalog::site_if_any()?.unwrap_or(SiteId(uuid::Uuid::nil()));
    let counts = if catalog::Feature::Peers.is_installed() {
        format!("AND (d.site = $2 OR {})", catalog::names_definer("d.site"))
    } else {
        "AND $2 IS NOT NULL".to_owned()
    };
    let statement = format!(
        "SELECT type, data::text
           FROM gundb.definition d WHERE key = $1 AND type IN ('StreamDeclared', 'EventDefined') {counts}
          ORDER BY hlc, site, lane, seq"
    );
    let mut types = EventTypes::default();
    as_owner(|| {
        spi::with_latest_snapshot(|| {
            spi::connect(|spi| {
                let rows = spi.run(&statement, &[arg::text(stream), arg::uuid(own.0.as_bytes())], Mode::Read, 0)?;
                rows.iter()
                    .filter_map(|row| row.text(1).zip(row.text(2)))
                    .for_each(|(kind, data)| types.take(&kind, &data));
                Ok(())
            })
        })
    })?;
    let definition = |EventType { version, schema, .. }| Definition { version: version.cast_signed(), schema };
    Ok((types.is_closed, types.defined.into_iter().map(|(name, defined)| (name, definition(defined))).collect()))
}

/// Returns the event types of a stream if it accepts no others.
pub fn types_if_closed(stream: &str) -> Result<Option<Vec<String>>> {
    newest(stream).map(|(closed, types)| closed.then(|| types.into_keys().collect()))
}

/// Returns the schemas of the types that a stream defines.
pub fn type_schemas(stream: &str) -> Result<TypeSchemas> {
    let (closed, types) = newest(stream)?;
    Ok(TypeSchemas::new(closed, types.iter().map(|(kind, defined)| (kind.as_str(), defined.schema.as_deref()))))
}

/// Returns whether a stream is closed, and the newest schema of each defined type; None accepts any data.
pub fn definitions(stream: &str) -> Result<(bool, HashMap<String, Option<Schema>>)> {
    let (closed, types) = newest(stream)?;
    let types = types
        .into_iter()
        .map(|(kind, definition)| {
            let compile = |text| Schema::compile_with(text, stop_reason);
            let schema = definition.schema.as_deref().map(compile).transpose().map_err(|why| {
                Error::new(state::INVALID_PARAMETER, format!("cannot use the schema of event type \"{kind}\""))
                    .because(why)
                    .hint("Define the type again with gundb.define_event().")
            })?;
            Ok((kind, schema))
        })
        .collect::<Result<_>>()?;
    Ok((closed, types))
}

/// Returns the newest version of an event type.
pub fn newest_definition(stream: &str, kind: &str) -> Result<Option<Definition>> {
    Ok(newest(stream)?.1.remove(kind))
}

/// The name of a site.
pub struct SiteName {
    pub site: SiteId,
    pub name: String,
    /// False if it is the first name, which the site's former identity gave it.
    pub is_own: bool,
}

/// Returns the names of all sites, or of one, by the rule of [`SiteNames`].
pub fn site_names(only: Option<&SiteId>) -> Result<Vec<SiteName>> {
    if system_table()?.is_none() {
        return Ok(Vec::new());
    }
    let is_definer = if Feature::Peers.is_installed() { catalog::names_definer("d.site") } else { "true".to_owned() };
    let which = if only.is_some() { "d.key = $1" } else { "$1 IS NULL" };
    let statement = format!(
        "SELECT d.site, d.key, d.data::text, {is_definer},
                d.site IN (SELECT site FROM gundb.own_run), d.key IN (SELECT site::text FROM gundb.own_run)
           FROM gundb.definition d
          WHERE d.type = 'SiteNamed' AND {which}
          ORDER BY d.hlc, d.site, d.lane, d.seq"
    );
    let mut names = SiteNames::default();
    let mut take = |row: Row| {
        let author = match (row.bool(5)?, row.bool(4)?) {
            (true, _) => Author::Own,
            (false, true) => Author::Definer,
            (false, false) => Author::Stranger,
        };
        let by = SiteId(Uuid::from_bytes(row.uuid(1)?));
        names.take(by, author, &row.text(2)?, &row.text(3)?, row.bool(6)?);
        Some(())
    };
    let key = only.map(SiteId::to_string);
    as_owner(|| {
        spi::connect(|spi| {
            for row in spi.run(&statement, &[arg::text_or_null(key.as_deref())], Mode::Read, 0)?.iter() {
                take(row);
            }
            Ok(())
        })
    })?;
    let mut names =
        Vec::from_iter(names.0.into_iter().map(|(site, one)| SiteName { site, name: one.name, is_own: one.is_own }));
    let own = catalog::site_if_any()?.filter(|own| only.is_none_or(|only| only == own));
    if let Some(site) = own.filter(|own| names.iter().all(|named| named.site != *own))
        && Feature::Signatures.is_installed()
        && let Some(note) = catalog::trust_note(&first_name_note(&site))?
    {
        names.extend(serde_json::from_str(&note).ok().map(|name| SiteName { site, name, is_own: false }));
    }
    Ok(names)
}

fn first_name_note(site: &SiteId) -> String {
    format!("first-name/{site}")
}

/// Gives this database's next identity its first name, without an event.
pub fn note_first_name(site: &SiteId, name: &str) -> Result<()> {
    catalog::ensure_system_table()?;
    catalog::set_trust_note(&first_name_note(site), Some(&serde_json::Value::from(name).to_string()))
}

/// Returns the name of a site.
pub fn site_name(site: &SiteId) -> Result<Option<String>> {
    Ok(site_names(Some(site))?.pop().map(|named| named.name))
}

/// Returns the stream of definitions, once it has a table.
pub fn definitions_stream() -> Result<Option<StreamTable>> {
    Ok(system_table()?.map(|table| StreamTable { name: SYSTEM_STREAM.to_owned(), stream: system_stream(), table }))
}

/// Returns the sites that currently have this name.
pub fn sites_named(name: &str) -> Result<Vec<SiteId>> {
    if system_table()?.is_none() {
        return Ok(Vec::new());
    }
    as_owner(|| {
        spi::connect(|spi| {
            let rows = spi.run(
                "SELECT site FROM gundb.site WHERE name = $1 ORDER BY site",
                &[arg::text(name)],
                Mode::Read,
                0,
            )?;
            Ok(rows.iter().filter_map(|row| row.uuid(1)).map(|site| SiteId(Uuid::from_bytes(site))).collect())
        })
    })
}

/// Returns the names of all streams that have a table here or were declared.
pub fn known_streams() -> Result<BTreeSet<String>> {
    let mut names = catalog::streams()?.into_iter().map(|stream| stream.name).collect::<BTreeSet<_>>();
    if system_table()?.is_some() {
        as_owner(|| {
            spi::with_latest_snapshot(|| {
                spi::connect(|spi| {
                    let rows = spi.run(
                        "SELECT DISTINCT key FROM gundb.definition WHERE type = 'StreamDeclared' AND key IS NOT NULL",
                        &[],
                        Mode::Read,
                        0,
                    )?;
                    names.extend(rows.iter().filter_map(|row| row.text(1)));
                    Ok(())
                })
            })
        })?;
    }
    Ok(names)
}

/// Returns the streams that waiting transactions need: the first missing one of each transaction, or with `all` all of
/// its streams.
pub fn staged_streams(all: bool) -> Result<BTreeSet<StreamId>> {
    let statement = if all {
        "SELECT DISTINCT (e.stream #>> '{}')::uuid
           FROM gundb.staged s, pg_catalog.jsonb_path_query(s.document, '$.events[*].stream') AS e (stream)
          WHERE s.kind <> 'time'
          UNION
         SELECT pg_catalog.split_part(l.first #>> '{}', '/', 2)::uuid
           FROM gundb.staged s, pg_catalog.jsonb_path_query(s.document, '$.lanes[*].first') AS l (first)
          WHERE s.kind <> 'time'"
    } else {
        "SELECT DISTINCT stream FROM gundb.staged WHERE stream IS NOT NULL"
    };
    as_owner(|| {
        spi::with_latest_snapshot(|| {
            spi::connect(|spi| {
                let rows = spi.run(statement, &[], Mode::Read, 0)?;
                Ok(rows.iter().filter_map(|row| row.uuid(1)).map(|id| StreamId(Uuid::from_bytes(id))).collect())
            })
        })
    })
}

/// A stream without a table here, declared by a trusted definer.
pub struct Declared {
    pub name: String,
    /// True if it is time for the next attempt to create its table.
    pub is_due: bool,
    pub is_scope: bool,
}

/// Returns the declared streams that have no table, except those that were dropped here. Waiting transactions count as
/// well, since one that declares a stream and appends to it waits for that stream together with its declaration.
pub fn declared_without_table() -> Result<Vec<Declared>> {
    if system_table()?.is_none() {
        return Ok(Vec::new());
    }
    let here = catalog::current_streams()?;
    as_owner(|| {
        spi::connect(|spi| {
            let rows = spi.run(
                &format!("SELECT DISTINCT d.key,
                        coalesce(a.since < pg_catalog.now() - least(a.tries, $2) * interval '1 s', true), {is_scope}
                   FROM (SELECT f.key, f.site FROM gundb.definition f WHERE f.type = 'StreamDeclared'
                          UNION ALL
                         SELECT e.event->>'key', s.site
                           FROM gundb.staged s,
                                pg_catalog.jsonb_path_query(s.document, '$.events[*] ? (@.type == \"StreamDeclared\")') AS e (event)
                          WHERE s.kind = 'stream' AND (e.event->>'stream')::uuid = $1
                          UNION ALL
                         SELECT n.name #>> '{{}}', s.site
                           FROM gundb.staged s, pg_catalog.jsonb_path_query(s.document, '$.declares[*]') AS n (name)
                          WHERE s.kind = 'stream') d
                   LEFT JOIN gundb.adoption a ON a.name = d.key
                  WHERE d.key IS NOT NULL
                    AND ({is_trusted} OR {is_scope})
                    AND NOT EXISTS (SELECT FROM gundb.left_stream l WHERE l.name = d.key)
                  ORDER BY d.key", is_scope = catalog::streams::scope_names::names_scope("d.key"), is_trusted = catalog::names_trusted("d.site")),
                &[arg::uuid(system_stream().0.as_bytes()), arg::int8(RETRY_PAUSE_MAX.as_secs() as i64)],
                Mode::Latest,
                0,
            )?;
            let declared =
                |row: Row| Some(Declared { name: row.text(1)?, is_due: row.bool(2)?, is_scope: row.bool(3)? });
            let lacks_table = |declared: &Declared| here.by_id(StreamId::of_name(&declared.name)).is_none();
            Ok(rows.iter().filter_map(declared).filter(lacks_table).collect())
        })
    })
}

/// Records the problem that prevents a stream's table from getting the stream's name, and the name that was used
/// instead. Without a problem, deletes the record.
pub fn record_table_problem(name: &str, problem: Option<&str>, made: Option<&str>) -> Result<()> {
    as_owner(|| {
        spi::connect(|spi| {
            let (statement, args) = match problem {
                Some(problem) => (
                    "INSERT INTO gundb.adoption AS a (name, problem, made) VALUES ($1, $2, $3::name)
                     ON CONFLICT (name) DO UPDATE SET problem = excluded.problem, made = excluded.made, since = excluded.since, tries = a.tries + 1",
                    vec![arg::text(name), arg::text(problem), arg::text_or_null(made)],
                ),
                None => ("DELETE FROM gundb.adoption WHERE name = $1", vec![arg::text(name)]),
            };
            spi.run(statement, &args, Mode::Write, 0).map(drop)
        })
    })
}
