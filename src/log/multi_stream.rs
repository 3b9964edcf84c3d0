//! Transactions over several streams: their greatest stamps, written just before commit.
//!
//! A reader of several streams gets a transaction as a whole, at its greatest stamp. In one stream, the transaction's
//! rows are side by side in one lane, but nothing there tells that it has rows elsewhere. So a transaction that wrote
//! to more than one stream leaves one row with its greatest stamp and its streams. Others, nearly all, leave nothing.

use crate::catalog;
use crate::error::Result;
use crate::pg::scan::{Scan, Visibility};
use crate::pg::spi;
use crate::state::{shared, stream, transaction};
use gundb_core::{Hlc, Lane, SiteId, StreamId};
use pgrx::pg_sys;
use std::collections::BTreeMap;

/// Runs at the last moment when a transaction can still fail.
pub fn before_commit() -> Result<()> {
    let (xact, written) = transaction::with(|t| (t.xact, t.written().collect::<Vec<_>>()));
    let Some(xact) = xact else { return Ok(()) };
    if written.len() < 2 {
        return Ok(());
    }
    let database = shared::database()?;
    let Some(site) = database.site() else { return Ok(()) };
    // At commit there is no active snapshot any more, and a stream's definition may have to be read again.
    spi::with_latest_snapshot(|| {
        let (streams, greatest) = parts(&site, xact, written)?;
        if streams.len() > 1 {
            catalog::record_spans(&[catalog::Span { site, xact, greatest, streams }])
        } else {
            Ok(())
        }
    })
}

/// Returns the number of a transaction's events in each stream, and its greatest stamp.
fn parts(site: &SiteId, xact: Hlc, written: Vec<(pg_sys::Oid, Lane, u64)>) -> Result<(BTreeMap<StreamId, u64>, Hlc)> {
    let mut parts = BTreeMap::new();
    let mut greatest = Hlc::MIN;
    for (table, lane, after) in written {
        let read = || read_head(site, xact, table, lane);
        let held = transaction::with(|t| t.held(table)).filter(|held| held.lane == lane && held.seq > after);
        let head = match held.zip(stream::known(table)) {
            Some((held, stream)) => {
                debug_assert_eq!(read()?, Some((stream.id, held.seq, held.hlc)), "stale head of a lane");
                Some((stream.id, held.seq, held.hlc))
            }
            None => read()?,
        };
        if let Some((stream, seq, hlc)) = head.filter(|(_, seq, _)| *seq > after) {
            greatest = greatest.max(hlc);
            *parts.entry(stream).or_default() += seq - after;
        }
    }
    Ok((parts, greatest))
}

/// Returns the stream, and the seq and stamp of a lane's last event, if that is the transaction's. A rollback to a
/// savepoint or ON CONFLICT may have removed any of its events.
fn read_head(site: &SiteId, xact: Hlc, table: pg_sys::Oid, lane: Lane) -> Result<Option<(StreamId, u64, Hlc)>> {
    // SAFETY: the table was written by this transaction, so it is locked and exists (unless dropped since).
    unsafe {
        let relation = pg_sys::try_relation_open(table, pg_sys::AccessShareLock as i32);
        if relation.is_null() {
            return Ok(None);
        }
        let stream = stream::of_relation(relation)?;
        let head = Scan::begin(relation, stream.primary_key, Visibility::Latest)?.head(site, lane);
        pg_sys::relation_close(relation, pg_sys::NoLock as i32);
        Ok(head.filter(|head| head.xact == xact).map(|head| (stream.id, head.seq, head.hlc)))
    }
}
