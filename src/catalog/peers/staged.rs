//! Waiting and refused transactions of other sites. Each statement processes a whole delivery.

use crate::catalog;
use crate::catalog::Feature;
use crate::catalog::argument::{chains, dots, hlcs, int8s, texts, uuids};
use crate::catalog::query::{Query, required};
use crate::error::Result;
use crate::pg::datum;
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::{Chain, Clock, Dot, Hlc, SiteId, StreamId, TransactionId};
use pgrx::pg_sys::{self, Datum};
use std::collections::BTreeSet;

/// A transaction to be staged, or an update of a staged one.
pub struct StagedRow {
    pub id: TransactionId,
    pub greatest: Hlc,
    /// First event of the transaction.
    pub dot: Dot,
    pub kind: &'static str,
    pub stream: Option<StreamId>,
    pub until: Option<Hlc>,
    pub reason: String,
    /// SQLSTATE with which its table has refused it.
    pub sqlstate: Option<String>,
    /// True if the transaction did not wait before; then `document` is its content.
    pub is_new: bool,
    /// True if this counts as a failed retry.
    pub is_try: bool,
    /// True if a trusted link has brought it; None if no link has. Stored as a member of the document.
    pub is_trusted: Option<bool>,
    pub document: String,
}

/// Stages new waiting transactions, and updates the reasons of those that waited already.
pub fn stage(all: &[StagedRow]) -> Result<()> {
    let (new, old): (Vec<&StagedRow>, Vec<&StagedRow>) = all.iter().partition(|one| one.is_new);
    for (waits, statement) in [
        (
            new,
            "INSERT INTO gundb.staged (site, run, xact, greatest, dot, kind, stream, until, reason, document)
             SELECT site, run, xact, greatest, dot, kind, stream, until, reason,
                    document::jsonb || jsonb_strip_nulls(jsonb_build_object('trusted', is_trusted))
               FROM unnest($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)
                    AS new (site, run, xact, greatest, dot, kind, stream, until, reason, document, is_try, is_trusted)",
        ),
        (
            old,
            "UPDATE gundb.staged AS s SET kind = new.kind, stream = new.stream, until = new.until, reason = new.reason,
                                          tries = s.tries + new.is_try::int
               FROM unnest($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)
                    AS new (site, run, xact, greatest, dot, kind, stream, until, reason, document, is_try, is_trusted)
              WHERE s.site = new.site AND s.run = new.run AND s.xact = new.xact AND s.dot = new.dot",
        ),
    ] {
        if waits.is_empty() {
            continue;
        }
        let streams = waits.iter().map(|one| one.stream.map(|stream| datum::fixed(stream.0.as_bytes())));
        let args = [
            uuids(waits.iter().map(|one| one.id.site.0.as_bytes())),
            int8s(waits.iter().map(|one| one.id.run.number())),
            hlcs(waits.iter().map(|one| Some(one.id.xact)))?,
            hlcs(waits.iter().map(|one| Some(one.greatest)))?,
            dots(waits.iter().map(|one| &one.dot))?,
            texts(waits.iter().map(|one| Some(one.kind))),
            arg::array(pg_sys::UUIDOID, streams),
            hlcs(waits.iter().map(|one| one.until))?,
            texts(waits.iter().map(|one| Some(one.reason.as_str()))),
            texts(waits.iter().map(|one| Some(one.document.as_str()))),
            arg::array(pg_sys::BOOLOID, waits.iter().map(|one| Some(Datum::from(one.is_try)))),
            arg::array(pg_sys::BOOLOID, waits.iter().map(|one| one.is_trusted.map(Datum::from))),
        ];
        Query::owner(Mode::Write).run(statement, &args)?;
    }
    note_sqlstates(all)
}

/// Records the SQLSTATEs with which tables have refused transactions.
fn note_sqlstates(all: &[StagedRow]) -> Result<()> {
    let refused = all.iter().filter(|one| one.sqlstate.is_some()).collect::<Vec<_>>();
    if refused.is_empty() || !Feature::StagedSqlstates.is_installed() {
        return Ok(());
    }
    let args = [
        uuids(refused.iter().map(|one| one.id.site.0.as_bytes())),
        int8s(refused.iter().map(|one| one.id.run.number())),
        hlcs(refused.iter().map(|one| Some(one.id.xact)))?,
        dots(refused.iter().map(|one| &one.dot))?,
        texts(refused.iter().map(|one| one.sqlstate.as_deref())),
    ];
    let statement = "UPDATE gundb.staged AS s SET sqlstate = new.sqlstate
                       FROM unnest($1, $2, $3, $4, $5) AS new (site, run, xact, dot, sqlstate)
                      WHERE s.site = new.site AND s.run = new.run AND s.xact = new.xact AND s.dot = new.dot";
    Query::owner(Mode::Write).run(statement, &args)
}

/// A row of `gundb.staged`.
pub struct Staged {
    pub id: TransactionId,
    /// First event of the transaction that is here.
    pub dot: Dot,
    pub accepted: bool,
    /// True if a trusted link has brought it; None if no link has.
    pub is_trusted: Option<bool>,
    pub kind: String,
    pub reason: String,
    /// Greatest stamp of the transaction.
    pub greatest: Hlc,
    /// Stream that the transaction waits for.
    pub stream: Option<StreamId>,
    /// Stamp that the transaction waits for.
    pub until: Option<Hlc>,
    pub document: String,
}

/// Returns the waiting transactions of these sites. They are sorted by stamp, which is also each lane's order within a
/// run, and puts causes before their effects.
pub fn staged(sites: &BTreeSet<SiteId>) -> Result<Vec<Staged>> {
    read_staged("site = ANY ($1)", uuids(sites.iter().map(|site| site.0.as_bytes())))
}

/// Like [`staged`], for all transactions up to a stamp.
pub fn staged_until(stamp: Hlc) -> Result<Vec<Staged>> {
    by_index(|| read_staged("greatest <= ($1)[1]", hlcs(std::iter::once(Some(stamp)))?))
}

/// Runs a query that finds few rows. Its plan is kept, and the table may have been empty when it was made.
pub(in crate::catalog) fn by_index<T>(query: impl FnOnce() -> Result<T>) -> Result<T> {
    let _index = crate::pg::guc::GucGuard::new(c"enable_seqscan", c"off");
    query()
}

/// Returns the waiting transactions of all other sites.
pub fn staged_of_others(sites: &BTreeSet<SiteId>) -> Result<Vec<Staged>> {
    read_staged("site <> ALL ($1)", uuids(sites.iter().map(|site| site.0.as_bytes())))
}

fn read_staged(which: &str, argument: spi::Arg) -> Result<Vec<Staged>> {
    let statement = format!(
        "SELECT site, run, xact, accepted, (document - 'trusted')::text, stream, until, dot, kind, reason, greatest,
                (document->'trusted')::boolean
           FROM gundb.staged WHERE {which} ORDER BY greatest, site, run"
    );
    Query::owner(Mode::Read).as_of_now().rows(&statement, &[argument], |row| {
        Some(Staged {
            id: TransactionId { site: row.site(1)?, run: row.run(2)?, xact: row.hlc(3)? },
            dot: row.dot(8)?,
            accepted: row.bool(4)?,
            is_trusted: row.bool(12),
            greatest: row.hlc(11)?,
            document: row.text(5)?,
            stream: row.stream(6),
            until: row.hlc(7),
            kind: row.text(9)?,
            reason: row.text(10)?,
        })
    })
}

/// Deletes transactions that wait no longer. The first event identifies one further, since its streams may have arrived
/// by several ways.
pub fn unstage(all: &[(TransactionId, Dot)]) -> Result<()> {
    if all.is_empty() {
        return Ok(());
    }
    let args = keys_of(all)?;
    let statement = "DELETE FROM gundb.staged AS s USING unnest($1, $2, $3, $4) AS done (site, run, xact, dot)
                  WHERE s.site = done.site AND s.run = done.run AND s.xact = done.xact AND s.dot = done.dot";
    by_index(|| Query::owner(Mode::Write).run(statement, &args))
}

/// Returns true if all of these transactions wait, as of now.
pub fn are_staged(all: &[(TransactionId, Dot)]) -> Result<bool> {
    let statement = "SELECT FROM unnest($1, $2, $3, $4) AS one (site, run, xact, dot),
                            LATERAL (SELECT FROM gundb.staged s
                                      WHERE s.site = one.site AND s.run = one.run AND s.xact = one.xact AND s.dot = one.dot LIMIT 1) s";
    let args = keys_of(all)?;
    Ok(by_index(|| Query::owner(Mode::Read).as_of_now().count(statement, &args))? == all.len())
}

fn keys_of(all: &[(TransactionId, Dot)]) -> Result<[spi::Arg; 4]> {
    Ok([
        uuids(all.iter().map(|(id, _)| id.site.0.as_bytes())),
        int8s(all.iter().map(|(id, _)| id.run.number())),
        hlcs(all.iter().map(|(id, _)| Some(id.xact)))?,
        dots(all.iter().map(|(_, dot)| dot))?,
    ])
}

/// Waiting transactions to retry, besides those whose stream exists now.
pub struct Due {
    /// Greatest stamp that is not in the future.
    pub stamp_max: Hlc,
    /// True to include transactions that tables have refused.
    pub refused: bool,
}

/// Returns the sites with waiting transactions, or with those that are due.
pub fn staged_sites(due: Option<Due>) -> Result<BTreeSet<SiteId>> {
    let (statement, args) = match due {
        None => ("SELECT DISTINCT site FROM gundb.staged", Vec::new()),
        // A transaction may be behind one of any site. It is retried together with those that are due, and when no
        // earlier one waits for a reason of its own any more.
        Some(Due { stamp_max, refused }) => (
            "WITH due AS (
                 SELECT site FROM gundb.staged s
                  WHERE s.kind <> 'behind'
                    AND (s.kind = 'time' AND (s.accepted OR s.until <= ($1)[1])
                         OR s.kind = 'table' AND $2
                         OR s.kind = 'stream' AND EXISTS (
                                SELECT FROM gundb.stream_table t WHERE gundb.stream_id(t.name) = s.stream)))
             TABLE due
             UNION
             SELECT site FROM gundb.staged s
              WHERE s.kind = 'behind'
                AND (EXISTS (TABLE due) OR (s.greatest < (
                         SELECT f.greatest FROM gundb.staged f WHERE f.kind <> 'behind' ORDER BY 1 LIMIT 1)) IS NOT FALSE)",
            vec![hlcs(std::iter::once(Some(stamp_max)))?, arg::bool(refused)],
        ),
    };
    Query::owner(Mode::Read).as_of_now().collect(statement, &args, |row| row.site(1))
}

/// Remaining transactions in `gundb.staged`.
pub struct StagedLeft {
    pub is_any: bool,
    /// True if a table has refused one of them.
    pub is_refused: bool,
}

/// Returns whether any transactions wait, as of now.
pub fn staged_left() -> Result<StagedLeft> {
    let statement = "SELECT EXISTS (SELECT FROM gundb.staged),
                            EXISTS (SELECT FROM gundb.staged WHERE kind <> 'behind' AND kind = 'table')";
    let left = |row: Row| Some(StagedLeft { is_any: row.bool(1)?, is_refused: row.bool(2)? });
    required(by_index(|| Query::owner(Mode::Read).as_of_now().first(statement, &[], left))?, statement)
}

/// Returns the reason why a transaction waits whose first event a clock covers, if there is one, as of now.
pub fn why_staged(clock: &Clock) -> Result<Option<String>> {
    // With the clock in the statement, each row would decode it again.
    let statements = [
        "SELECT * FROM (SELECT dot, reason, greatest FROM gundb.staged WHERE kind <> 'behind' OFFSET 0) s ORDER BY greatest",
        "SELECT dot, reason FROM gundb.staged ORDER BY greatest LIMIT 1",
        "SELECT dot, reason FROM gundb.staged ORDER BY greatest",
    ];
    for statement in statements {
        let mut reason = None;
        let look = |row: Row| {
            if reason.is_none() && row.dot(1).is_some_and(|dot| clock.covers(&dot)) {
                reason = row.text(2);
            }
            Ok(())
        };
        by_index(|| Query::owner(Mode::Read).as_of_now().each(statement, look))?;
        if reason.is_some() {
            return Ok(reason);
        }
    }
    Ok(None)
}

/// Returns the number of waiting transactions, as of now.
pub fn staged_count() -> Result<i64> {
    Ok(Query::owner(Mode::Read)
        .as_of_now()
        .rows("SELECT count(*) FROM gundb.staged", &[], |row| row.int8(1))?
        .pop()
        .unwrap_or(0))
}

/// Locks the tables of waiting and refused transactions exclusively. Must precede locks on streams, the order in which
/// waiting transactions are applied.
pub fn lock_applied() -> Result<()> {
    let statement = "LOCK TABLE gundb.staged, gundb.refused IN ACCESS EXCLUSIVE MODE";
    Query::caller(Mode::Write).needs(Feature::Deliveries).run_once(statement)
}

/// Deletes all waiting and all refused transactions.
pub fn delete_waiting_and_refused() -> Result<()> {
    if !Feature::Deliveries.is_installed() {
        return Ok(());
    }
    catalog::delete_staged_parts()?;
    catalog::delete_delayed_rows(None)?;
    Query::caller(Mode::Write).run_once("TRUNCATE gundb.staged, gundb.refused")
}

/// A refused transaction, identified by the offending event.
pub struct Refused {
    pub dot: Dot,
    pub chain: Chain,
    pub kind: &'static str,
    pub reason: String,
    pub document: String,
}

/// Stores refused transactions as evidence. Known ones only count another try.
pub fn record_refused(all: &[Refused]) -> Result<()> {
    if all.is_empty() {
        return Ok(());
    }
    let args = [
        dots(all.iter().map(|one| &one.dot))?,
        chains(all.iter().map(|one| &one.chain))?,
        texts(all.iter().map(|one| Some(one.kind))),
        texts(all.iter().map(|one| Some(one.reason.as_str()))),
        texts(all.iter().map(|one| Some(one.document.as_str()))),
    ];
    let statement = "INSERT INTO gundb.refused AS r (dot, chain, kind, reason, transaction)
                 SELECT DISTINCT ON (dot, chain) dot, chain, kind, reason, transaction::jsonb
                   FROM unnest($1, $2, $3, $4, $5) AS new (dot, chain, kind, reason, transaction)
                 ON CONFLICT (dot, chain) DO UPDATE SET tries = r.tries + 1";
    Query::owner(Mode::Write).run(statement, &args)
}

/// Returns the tables of the streams in which transactions of these sites wait because a table has refused them.
pub fn refusing_tables(sites: &BTreeSet<SiteId>) -> Result<Vec<pgrx::pg_sys::Oid>> {
    let statement = "SELECT DISTINCT s.site, t.relid::oid FROM gundb.staged s, gundb.stream_table t
                      WHERE s.kind = 'table' AND gundb.stream_id(t.name) IN (s.stream, gundb.stream_of(s.dot)) ORDER BY 2";
    let table = |row: Row| row.oid(2).filter(|_| row.site(1).is_some_and(|site| sites.contains(&site)));
    by_index(|| Query::owner(Mode::Latest).filter_map(statement, &[], table))
}
