//! The bundle buffer `gundb.inbox`: received bundles that cannot be applied yet.

use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::datum::to_stored;
use crate::pg::spi::{Arg, Mode, Row, arg};
use gundb_core::{Run, SiteId, TransactionId};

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
            arg::site(self.site),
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
    args.push(arg::bytea(&buffered.bundle));
    Query::owner(Mode::Write).run(
        "INSERT INTO gundb.inbox (peer, site, run, number, part, is_last, bundle)
         VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING",
        &args,
    )
}

/// Returns a buffered bundle.
pub fn buffered_bundle(under: &BufferKey, part: Option<u64>) -> Result<Option<BufferedBundle>> {
    let mut args = under.args().to_vec();
    args.push(part_arg(part));
    let buffered =
        |row: Row| Some(BufferedBundle { under: under.clone(), part, is_last: row.bool(1)?, bundle: row.bytes(2)? });
    let statement = "SELECT is_last, bundle FROM gundb.inbox
                      WHERE peer = $1 AND site = $2 AND run = $3 AND number = $4 AND part = $5";
    Ok(Query::owner(Mode::Read).as_of_now().rows(statement, &args, buffered)?.pop())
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
    let statement = "SELECT site, run, number, min(part),
                            coalesce(min(part) < 0 OR max(part) = count(*) - 1
                                     AND max(part) = min(part) FILTER (WHERE is_last), false)
                       FROM gundb.inbox WHERE peer = $1 GROUP BY site, run, number ORDER BY site, run, number";
    Query::owner(Mode::Read).as_of_now().rows(statement, &[arg::text(peer)], |row| {
        let number = row.int8(3)? as u64 ^ (1 << 63);
        let under = BufferKey { peer: peer.to_owned(), site: row.site(1)?, run: row.run(2)?, number };
        Some(Kept { under, first: u64::try_from(row.int8(4)?).ok(), is_whole: row.bool(5)? })
    })
}

/// Returns the number of buffered parts.
pub fn count_buffered_parts(under: &BufferKey) -> Result<u64> {
    let statement = "SELECT count(*) FROM gundb.inbox
                                  WHERE peer = $1 AND site = $2 AND run = $3 AND number = $4";
    Ok(Query::owner(Mode::Read).as_of_now().rows(statement, &under.args(), |row| row.int8(1))?.pop().unwrap_or(0)
        as u64)
}

/// Reassigns the parts of a transaction to `gundb.staged`.
pub fn stage_buffered_parts(under: &BufferKey, transaction: TransactionId) -> Result<()> {
    let staged = BufferKey::staged(transaction);
    Query::owner(Mode::Write).run(
        "UPDATE gundb.inbox SET peer = $5, site = $6, run = $7, number = $8
          WHERE peer = $1 AND site = $2 AND run = $3 AND number = $4",
        &[under.args(), staged.args()].concat(),
    )
}

/// Deletes a buffered bundle, or all parts of a transaction.
pub fn delete_buffered(under: &BufferKey) -> Result<()> {
    Query::owner(Mode::Write)
        .run("DELETE FROM gundb.inbox WHERE peer = $1 AND site = $2 AND run = $3 AND number = $4", &under.args())
}

/// Deletes all buffered bundles of a peer.
pub fn delete_buffered_of(peer: &str) -> Result<()> {
    Query::owner(Mode::Write).run("DELETE FROM gundb.inbox WHERE peer = $1", &[arg::text(peer)])
}

/// Deletes the parts of all waiting transactions.
pub fn delete_staged_parts() -> Result<()> {
    delete_buffered_of(STAGED)
}

/// Returns whether any bundle of a peer is buffered.
pub fn has_buffered_bundles(peer: &str) -> Result<bool> {
    let statement = "SELECT FROM gundb.inbox WHERE peer = $1 LIMIT 1";
    Query::owner(Mode::Read).as_of_now().exists(statement, &[arg::text(peer)])
}

/// Passes each buffered bundle to `found`, one at a time.
pub fn each_buffered(mut found: impl FnMut(&[u8])) -> Result<()> {
    let pass = |row: Row| {
        row.bytes(1).inspect(|bytes| found(bytes));
        Ok(())
    };
    Query::owner(Mode::Read).each("SELECT bundle FROM gundb.inbox", pass)
}
