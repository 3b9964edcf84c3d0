//! Processing of JSON documents by PostgreSQL.

use crate::catalog::query::Query;
use crate::error::{Error, Result, internal, state};
use crate::pg::datum;
use crate::pg::spi::{Mode, Row, arg};
use pgrx::pg_sys::{self, Datum};

/// An event of a batch.
pub struct Object {
    pub kind: Option<String>,
    pub data: Option<Datum>,
    pub key: Option<String>,
    pub meta: Option<Datum>,
    pub id: Option<String>,
    pub expected_version: Option<String>,
    /// Name of a property that events do not have.
    pub unknown: Option<String>,
    /// Name of a property with the wrong JSON type.
    pub wrong_type: Option<String>,
}

/// Returns the objects of a jsonb array, in order.
pub fn objects(array: Datum) -> Result<Vec<Object>> {
    let args = [arg::of(pg_sys::JSONBOID, Some(array))];
    let shape = "SELECT pg_catalog.jsonb_typeof($1), (SELECT min(o) FROM pg_catalog.jsonb_array_elements(
                        CASE pg_catalog.jsonb_typeof($1) WHEN 'array' THEN $1 ELSE '[]' END) WITH ORDINALITY AS a(e, o)
                      WHERE pg_catalog.jsonb_typeof(e) <> 'object')";
    let (kind, other) =
        Query::caller(Mode::Read).first(shape, &args, |row| Some((row.text(1), row.int8(2))))?.unwrap_or_default();
    if kind.as_deref() != Some("array") {
        return Err(Error::new(state::INVALID_PARAMETER, "events must be a JSON array of objects").into());
    }
    if let Some(place) = other {
        return Err(Error::new(state::INVALID_PARAMETER, format!("event {place} of the batch is not an object")).into());
    }
    let statement = "SELECT e->>'type', e->'data', e->>'key', e->'meta', e->>'id', e->>'expected_version',
                    (SELECT k FROM pg_catalog.jsonb_object_keys(e) AS k
                      WHERE k NOT IN ('type', 'data', 'key', 'meta', 'id', 'expected_version') ORDER BY k LIMIT 1),
                    (SELECT k FROM pg_catalog.jsonb_each(e) AS p (k, v)
                      WHERE k IN ('type', 'key', 'id') AND pg_catalog.jsonb_typeof(v) NOT IN ('string', 'null')
                         OR k = 'expected_version' AND pg_catalog.jsonb_typeof(v) NOT IN ('number', 'null')
                      ORDER BY k LIMIT 1)
               FROM pg_catalog.jsonb_array_elements($1) WITH ORDINALITY AS a(e, o) ORDER BY o";
    // SAFETY: jsonb columns, copied because SPI frees its memory when it disconnects.
    let copied = |datum: Option<Datum>| datum.map(|datum| unsafe { datum::copy_out(datum) });
    Query::caller(Mode::Read).rows(statement, &args, |row| {
        Some(Object {
            kind: row.text(1),
            data: copied(row.datum(2)),
            key: row.text(3),
            meta: copied(row.datum(4)),
            id: row.text(5),
            expected_version: row.text(6),
            unknown: row.text(7),
            wrong_type: row.text(8),
        })
    })
}

/// Returns `meta` with the session user in `actor`.
pub fn with_actor(meta: Option<Datum>) -> Result<Datum> {
    let statement = "SELECT coalesce($1, '{}') || pg_catalog.jsonb_build_object('actor', SESSION_USER)";
    // SAFETY: a jsonb is a varlena. It is copied because SPI frees its memory when it disconnects.
    let copied = |row: Row| row.datum(1).map(|datum| unsafe { datum::copy_out(datum) });
    let meta = Query::caller(Mode::Read).first(statement, &[arg::of(pg_sys::JSONBOID, meta)], copied)?;
    meta.ok_or_else(|| internal("a query returned no meta"))
}
