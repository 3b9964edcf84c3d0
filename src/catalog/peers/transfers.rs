//! The unfinished transfers with each peer, in `gundb.transfer`.
//!
//! Must hold: whoever changes the parts that a peer's session has sent holds the lock of the peer's row.

use crate::catalog::query::Query;
use crate::catalog::{BufferKey, Feature, count_buffered_parts, delete_buffered, delete_buffered_of};
use crate::error::{Error, Result, state};
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::sync::transfer::{Change, Transfers};
use std::collections::BTreeMap;

fn decoded(row: Row) -> Option<Transfers> {
    Transfers::decode(row.text(1)?.as_bytes())
}

/// Returns the records of all peers.
pub fn all_transfers() -> Result<BTreeMap<String, Transfers>> {
    let named = |row: Row| row.text(2).zip(decoded(row));
    Ok(Query::owner(Mode::Read)
        .as_of_now()
        .filter_map("SELECT state, peer FROM gundb.transfer", &[], named)?
        .into_iter()
        .collect())
}

/// Returns a peer's record, without the transactions of which somebody has deleted parts.
pub fn transfers(peer: &str) -> Result<Transfers> {
    let statement = "SELECT state FROM gundb.transfer WHERE peer = $1 FOR UPDATE";
    let found = Query::owner(Mode::Latest).as_of_now().filter_map(statement, &[arg::text(peer)], decoded)?.pop();
    let mut transfers = found.unwrap_or_default();
    for partial in std::mem::take(&mut transfers.partials) {
        if count_buffered_parts(&BufferKey::of(peer, partial.transaction))? == partial.parts {
            transfers.partials.push(partial);
        }
    }
    Ok(transfers)
}

/// Changes a peer's record, and deletes the parts that it no longer lists.
pub fn change_transfers(peer: &str, what: Change, now_ms: u64) -> Result<()> {
    const LOCK: &str = "INSERT INTO gundb.transfer AS t VALUES ($1, '{}')
                        ON CONFLICT (peer) DO UPDATE SET state = t.state RETURNING state";
    let found = Query::owner(Mode::Latest).as_of_now().filter_map(LOCK, &[arg::text(peer)], decoded)?.pop();
    let mut transfers = found.unwrap_or_default();
    let obsolete = transfers.change(what, now_ms).map_err(|why| Error::new(state::WRONG_STATE, why.to_string()))?;
    obsolete.into_iter().try_for_each(|transaction| delete_buffered(&BufferKey::of(peer, transaction)))?;
    let statement = match transfers.is_empty() {
        true => "DELETE FROM gundb.transfer WHERE peer = $1",
        false => "UPDATE gundb.transfer SET state = $2 WHERE peer = $1",
    };
    Query::owner(Mode::Write).run(statement, &[arg::text(peer), arg::text(&transfers.encode())])
}

/// Deletes a peer's parts if it has no record: they are from a dump, or from an earlier release.
pub fn delete_unlisted_parts(peer: &str) -> Result<()> {
    const UNLISTED: &str =
        "DELETE FROM gundb.inbox WHERE peer = $1 AND NOT EXISTS (SELECT FROM gundb.transfer t WHERE t.peer = $1)";
    if Feature::Transfers.is_installed() {
        Query::owner(Mode::Write).run(UNLISTED, &[arg::text(peer)])
    } else {
        delete_buffered_of(peer)
    }
}

/// Like [`delete_unlisted_parts`], for all peers. Imported bundles and waiting transactions have no peer's name.
pub fn delete_all_unlisted_parts() -> Result<()> {
    const UNLISTED: &str = "DELETE FROM gundb.inbox i WHERE i.peer ~ '^[^/]'
                               AND NOT EXISTS (SELECT FROM gundb.transfer t WHERE t.peer = i.peer)";
    Query::owner(Mode::Write).run(UNLISTED, &[])
}
