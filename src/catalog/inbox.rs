//! The bundle buffer `gundb.inbox`: received bundles that cannot be applied yet.

use crate::error::{Result, internal};
use crate::pg::datum::{self, to_stored};
use crate::pg::spi::{self, Arg, Mode, Row, arg, as_owner};
use gundb_core::{Run, SiteId, TransactionId};
use pgrx::pg_sys;
use uuid::Uuid;

/// Identifies a buffered bundle, or all parts of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BufferKey {
    /// Peer whose session sent it; empty for imported bundles.
    pub peer: String,
    /// Author of the transaction in parts, or sender of the bundle, with the run.
    pub site: SiteId,
    pub run: Run,
    /// First stamp of the transaction, or number of the bundle.
    pub number: u64,
}

/// Value of `peer` for the parts of transactions in `gundb.staged`. No peer can have this name.
const STAGED: &str = "/staged";

impl BufferKey {
    /// Identifies the parts of a transaction from a peer's session.
    pub fn of(peer: &str, TransactionId { site, run, xact }: TransactionId) -> BufferKey {
        BufferKey { peer: peer.to_owned(), site, run, number: xact.to_bits() }
    }

    /// Identifies the parts of a waiting transaction.
    pub fn staged(transaction: TransactionId) -> BufferKey {
        BufferKey::of(STAGED, transaction)
    }

    fn args(&self) -> [Arg; 4] {
        [
            arg::text(&self.peer),
            arg::uuid(self.site.0.as_bytes()),
            arg::int8(self.run.number() as i64),
            arg::int8(to_stored(self.number)),
        ]
    }
}

/// A buffered bundle.
pub struct BufferedBundle {
    pub under: BufferKey,
    /// Index among the parts; None for a complete bundle.
    pub part: Option<u64>,
    pub is_last: bool,
    pub bundle: Vec<u8>,
}

fn part_arg(part: Option<u64>) -> Arg {
    arg::int8(part.map_or(-1, |part| part as i64))
}

/// Stores a bundle, unless it is stored already.
pub fn buffer_bundle(buffered: &BufferedBundle) -> Result<()> {
    let mut args = buffered.under.args().to_vec();
    args.push(part_arg(buffered.part));
    args.push(arg::bool(buffered.is_last));
    args.push(arg::of(pg_sys::BYTEAOID, Some(datum::varlena(&buffered.bundle))));
    change(
        "INSERT INTO gundb.inbox (peer, site, run, number, part, is_last, bundle)
         VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING",
        &args,
    )
}

/// Returns a buffered bundle.
pub fn buffered_bundle(under: &BufferKey, part: Option<u64>) -> Result<Option<BufferedBundle>> {
    let mut args = under.args().to_vec();
    args.push(part_arg(part));
    let buffered = |row: Row| {
        let (is_last, bundle) = row.bool(1).zip(row.bytes(2)).ok_or_else(damaged)?;
        Ok(BufferedBundle { under: under.clone(), part, is_last, bundle })
    };
    as_owner(|| {
        spi::with_latest_snapshot(|| {
            spi::connect(|spi| {
                let rows = spi.run(
                    "SELECT is_last, bundle FROM gundb.inbox
                      WHERE peer = $1 AND site = $2 AND run = $3 AND number = $4 AND part = $5",
                    &args,
                    Mode::Read,
                    0,
                )?;
                rows.first().map(buffered).transpose()
            })
        })
    })
}

fn damaged() -> crate::error::Failure {
    internal("gundb.inbox holds a damaged row")
}

/// A buffered bundle or transaction in parts.
pub struct Kept {
    pub under: BufferKey,
    /// First part that is there; None for a complete bundle.
    pub first: Option<u64>,
    /// True if no part is missing.
    pub is_whole: bool,
}

/// Returns the buffered bundles of a peer, in the order in which they were sent.
pub fn buffered_bundles(peer: &str) -> Result<Vec<Kept>> {
    let kept = |row: Row| -> Result<Kept> {
        let under = BufferKey {
            peer: peer.to_owned(),
            site: SiteId(Uuid::from_bytes(row.uuid(1).ok_or_else(damaged)?)),
            run: row.int8(2).and_then(|run| Run::new(run as u64)).ok_or_else(damaged)?,
            number: row.int8(3).ok_or_else(damaged)? as u64 ^ (1 << 63),
        };
        let first = u64::try_from(row.int8(4).ok_or_else(damaged)?).ok();
        Ok(Kept { under, first, is_whole: row.bool(5).ok_or_else(damaged)? })
    };
    as_owner(|| {
        spi::with_latest_snapshot(|| {
            spi::connect(|spi| {
                let rows = spi.run(
                    "SELECT site, run, number, min(part),
                            coalesce(min(part) < 0 OR max(part) = count(*) - 1
                                     AND max(part) = min(part) FILTER (WHERE is_last), false)
                       FROM gundb.inbox WHERE peer = $1 GROUP BY site, run, number ORDER BY site, run, number",
                    &[arg::text(peer)],
                    Mode::Read,
                    0,
                )?;
                rows.iter().map(kept).collect()
            })
        })
    })
}

/// Returns the number of buffered parts.
pub fn count_buffered_parts(under: &BufferKey) -> Result<u64> {
    as_owner(|| {
        spi::with_latest_snapshot(|| {
            spi::connect(|spi| {
                let statement = "SELECT count(*) FROM gundb.inbox
                                  WHERE peer = $1 AND site = $2 AND run = $3 AND number = $4";
                let rows = spi.run(statement, &under.args(), Mode::Read, 0)?;
                Ok(rows.first().and_then(|row| row.int8(1)).unwrap_or(0) as u64)
            })
        })
    })
}

/// Reassigns the parts of a transaction to `gundb.staged`.
pub fn stage_buffered_parts(under: &BufferKey, transaction: TransactionId) -> Result<()> {
    let staged = BufferKey::staged(transaction);
    change(
        "UPDATE gundb.inbox SET peer = $5, site = $6, run = $7, number = $8
          WHERE peer = $1 AND site = $2 AND run = $3 AND number = $4",
        &[under.args(), staged.args()].concat(),
    )
}

/// Deletes a buffered bundle, or all parts of a transaction.
pub fn delete_buffered(under: &BufferKey) -> Result<()> {
    change("DELETE FROM gundb.inbox WHERE peer = $1 AND site = $2 AND run = $3 AND number = $4", &under.args())
}

/// Deletes all buffered bundles of a peer.
pub fn delete_buffered_of(peer: &str) -> Result<()> {
    change("DELETE FROM gundb.inbox WHERE peer = $1", &[arg::text(peer)])
}

/// Deletes the parts of all waiting transactions.
pub fn delete_staged_parts() -> Result<()> {
    delete_buffered_of(STAGED)
}

fn change(statement: &str, args: &[Arg]) -> Result<()> {
    as_owner(|| spi::connect(|spi| spi.run(statement, args, Mode::Write, 0).map(drop)))
}

/// Returns whether any bundle of a peer is buffered.
pub fn has_buffered_bundles(peer: &str) -> Result<bool> {
    as_owner(|| {
        spi::with_latest_snapshot(|| {
            spi::connect(|spi| {
                let statement = "SELECT FROM gundb.inbox WHERE peer = $1 LIMIT 1";
                Ok(!spi.run(statement, &[arg::text(peer)], Mode::Read, 1)?.is_empty())
            })
        })
    })
}

/// Passes each buffered bundle to `found`, one at a time.
pub fn each_buffered(mut found: impl FnMut(&[u8])) -> Result<()> {
    let pass = |row: Row| {
        row.bytes(1).inspect(|bytes| found(bytes));
        Ok(())
    };
    as_owner(|| spi::connect(|spi| spi.each("SELECT bundle FROM gundb.inbox", Mode::Read, pass)))
}
