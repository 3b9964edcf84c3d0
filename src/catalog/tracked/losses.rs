//! The losses in the [notes of contested keys](super::contested), and the excluded values of moving rows.

use crate::catalog::Feature;
use crate::catalog::argument::texts;
use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::tracked::Loss;
use gundb_core::{Clock, Run, SiteId, StreamId};
use pgrx::pg_sys::Oid;
use std::collections::BTreeMap;

const LOSSES: Query = Query::owner(Mode::Latest).needs(Feature::Losses);

/// The rows of a table that have one kind of loss.
pub struct Losses {
    pub table: Oid,
    pub loss: Loss,
    pub rows: u64,
}

/// Returns the losses of all tables. A note without a count belongs to a key whose conflicts were just closed.
pub fn loss_counts() -> Result<Vec<Losses>> {
    let statement = "SELECT relation, loss, count(DISTINCT key) FROM gundb.contested, unnest(losses) loss
                      WHERE lost IS NOT NULL GROUP BY 1, 2 ORDER BY 1, 2";
    LOSSES.filter_map(statement, &[], |row| {
        Some(Losses {
            table: row.oid(1)?,
            loss: serde_json::from_str(&row.text(2)?).ok()?,
            rows: row.int8(3)?.unsigned_abs(),
        })
    })
}

/// Returns the first keys with a loss, each with its stream.
pub fn keys_with_loss(table: Oid, loss: &Loss, keys_max: i64) -> Result<Vec<(StreamId, String)>> {
    let statement = "SELECT DISTINCT stream, key FROM gundb.contested
                      WHERE relation = $1 AND $2 = ANY (losses) AND lost IS NOT NULL ORDER BY 2, 1 LIMIT $3";
    let args = [arg::oid(table), arg::text(&serde_json::to_string(loss).unwrap_or_default()), arg::int8(keys_max)];
    LOSSES.rows(statement, &args, |row| Some((row.stream(1)?, row.text(2)?)))
}

/// Returns the time since which lost numbers warn, in milliseconds since 1970, and the events that were held then, if
/// that is known. A time in the future is no excuse.
pub fn losses_watched() -> Result<(u64, Option<Clock>)> {
    let statement = "SELECT (date_part('epoch', since) * 1000)::bigint, held FROM gundb.losses_watched
                      WHERE since <= clock_timestamp() ORDER BY 1 LIMIT 1";
    Ok(LOSSES
        .rows(statement, &[], |row| Some((row.int8(1)?.unsigned_abs(), row.clock(2).ok()?)))?
        .pop()
        .unwrap_or_default())
}

/// Returns true if everything was exchanged with a site after a time in milliseconds since 1970.
pub fn has_synced_since(site: &SiteId, at_ms: u64) -> Result<bool> {
    let statement = "SELECT FROM gundb.peer_state WHERE site = $1 AND synced > to_timestamp($2 / 1000.0)";
    let args = [arg::site(*site), arg::int8(at_ms.cast_signed())];
    Ok(Query::owner(Mode::Latest).unlogged().count(statement, &args)? > 0)
}

/// Returns true if a site was in contact after such a time, in another run than this one.
pub fn has_called_since(site: &SiteId, run: Run, at_ms: u64) -> Result<bool> {
    let statement =
        "SELECT FROM gundb.peer_state WHERE site = $1 AND run <> $2 AND last_contact > to_timestamp($3 / 1000.0)";
    let args = [arg::site(*site), arg::int8(run.number().cast_signed()), arg::int8(at_ms.cast_signed())];
    Ok(Query::owner(Mode::Latest).unlogged().count(statement, &args)? > 0)
}

/// The values of a row's excluded columns, by their properties.
pub type OwnValues = Vec<(String, Option<String>)>;

/// Keeps the excluded values of a row that is pending at its new place.
pub fn keep_own_values(table: Oid, stream: StreamId, key: &str, values: &OwnValues) -> Result<()> {
    let statement = "INSERT INTO gundb.moving_value SELECT $1, $2, $3, * FROM unnest($4, $5) ON CONFLICT DO NOTHING";
    let (names, values) =
        (texts(values.iter().map(|it| Some(it.0.as_str()))), texts(values.iter().map(|it| it.1.as_deref())));
    LOSSES.run(statement, &[arg::oid(table), arg::stream(stream), arg::text(key), names, values])
}

/// Takes out the kept values of a table's rows that are no longer pending, by stream and key.
pub fn take_own_values(table: Oid) -> Result<BTreeMap<(StreamId, String), OwnValues>> {
    let statement = "DELETE FROM gundb.moving_value v WHERE relation = $1 AND NOT EXISTS (
                         SELECT FROM gundb.table_late l WHERE l.relation = $1 AND l.key = v.key AND gundb.stream_of(l.dot) = v.stream)
                     RETURNING stream, key, \"column\", value";
    let value = |row: Row| Some(((row.stream(1)?, row.text(2)?), (row.text(3)?, row.text(4))));
    let mut all = BTreeMap::<_, OwnValues>::new();
    for (place, value) in LOSSES.rows(statement, &[arg::oid(table)], value)? {
        all.entry(place).or_default().push(value);
    }
    Ok(all)
}

/// Deletes the kept values of a key that is forgotten.
pub fn delete_own_values(stream: StreamId, key: &str) -> Result<()> {
    let statement = "DELETE FROM gundb.moving_value WHERE stream = $1 AND key = $2";
    LOSSES.run(statement, &[arg::stream(stream), arg::text(key)])
}
