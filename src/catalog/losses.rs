//! The losses in the [notes of contested keys](super::contested).

use crate::catalog::contested::keeps_losses;
use crate::catalog::extension::read_unlogged;
use crate::catalog::tracked_schemas::select;
use crate::error::Result;
use crate::pg::spi::{Arg, Row, arg, as_owner};
use gundb_core::tracked::Loss;
use gundb_core::{SiteId, StreamId};
use pgrx::pg_sys::Oid;
use uuid::Uuid;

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
    read(statement, &[], |row| {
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
    read(statement, &args, |row| Some((StreamId(Uuid::from_bytes(row.uuid(1)?)), row.text(2)?)))
}

/// Returns the time since which lost numbers warn, in milliseconds since 1970. A time in the future is no excuse.
pub fn losses_watched_since_ms() -> Result<u64> {
    let statement = "SELECT (date_part('epoch', min(since)) * 1000)::bigint FROM gundb.losses_watched
                      WHERE since <= clock_timestamp()";
    Ok(read(statement, &[], |row| row.int8(1))?.pop().map_or(0, i64::unsigned_abs))
}

/// Returns true if everything was exchanged with a site after a time in milliseconds since 1970.
pub fn has_synced_since(site: &SiteId, at_ms: u64) -> Result<bool> {
    let statement = "SELECT FROM gundb.peer_state WHERE site = $1 AND synced > to_timestamp($2 / 1000.0)";
    let args = [arg::uuid(site.0.as_bytes()), arg::int8(at_ms.cast_signed())];
    read_unlogged(|| Ok(!select(statement, &args, |_| Some(()))?.is_empty()))
}

fn read<T>(statement: &str, args: &[Arg], of_row: impl Fn(Row) -> Option<T>) -> Result<Vec<T>> {
    if keeps_losses()? { as_owner(|| select(statement, args, of_row)) } else { Ok(Vec::new()) }
}
