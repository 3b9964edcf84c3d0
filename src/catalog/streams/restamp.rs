//! Statements that remove events with stamps in the future, and set the site's clock back.

use crate::catalog::query::Query;
use crate::catalog::{self, StreamTable, clock_arg, hlc_arg, table_label};
use crate::error::Result;
use crate::pg::datum::to_stored;
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::page::LaneKey;
use gundb_core::{Clock, Hlc, Seq, SiteId};
use pgrx::pg_sys::Oid;
use std::collections::BTreeMap;

/// Events at the end of a lane whose transactions end after a given stamp.
pub struct Ahead {
    pub table: StreamTable,
    pub lane: LaneKey,
    pub first: Seq,
    pub last: Seq,
}

/// Returns the events of transactions that end after a stamp. They are the last ones of their lanes, since stamps
/// ascend.
pub fn events_ahead(bound: Hlc) -> Result<Vec<Ahead>> {
    let tables = spi::with_latest_snapshot(catalog::streams)?;
    let bound = hlc_arg(bound)?;
    let statement = format!(
        "WITH late AS MATERIALIZED (
                         SELECT e.site, e.xact FROM gundb.event e WHERE e.hlc > $1
                          UNION
                         SELECT s.site, s.xact FROM {} s WHERE s.hlc > $1)
                     SELECT e.tableoid, e.site, e.lane, pg_catalog.min(e.seq), pg_catalog.max(e.seq)
                       FROM gundb.event e JOIN late l ON l.site = e.site AND l.xact = e.xact
                      WHERE e.hlc >= (SELECT xact FROM late ORDER BY xact LIMIT 1)
                      GROUP BY e.tableoid, e.site, e.lane",
        catalog::all_spans()?
    );
    Query::owner(Mode::Read).as_of_now().rows(&statement, &[bound], |row| {
        let table = tables.iter().find(|known| Some(known.table) == row.oid(1))?.clone();
        let lane = LaneKey { site: row.site(2)?, stream: table.stream, lane: row.lane(3)? };
        Some(Ahead { table, lane, first: row.int8(4)? as Seq, last: row.int8(5)? as Seq })
    })
}

/// Returns the greatest stamps of multi-stream transactions that end after a stamp.
pub fn spans_ahead(bound: Hlc) -> Result<BTreeMap<(SiteId, Hlc), Hlc>> {
    let bound = hlc_arg(bound)?;
    let statement = &format!("SELECT site, xact, hlc FROM {} s WHERE hlc > $1 ORDER BY hlc", catalog::all_spans()?);
    let span = |row: Row| Some(((row.site(1)?, row.hlc(2)?), row.hlc(3)?));
    Query::owner(Mode::Read).as_of_now().collect(statement, &[bound], span)
}

/// Deletes the last events of a lane. Returns their number.
pub fn delete_events(ahead: &Ahead) -> Result<usize> {
    let label = table_label(ahead.table.table)?;
    let args = [arg::site(ahead.lane.site), catalog::lane_arg(ahead.lane.lane)?, arg::int8(ahead.first as i64)];
    let statement = format!("DELETE FROM ONLY {label} WHERE site = $1 AND lane = $2 AND seq >= $3");
    Query::table_owner(ahead.table.table, Mode::Latest).count(&statement, &args)
}

/// Deletes runs and epochs of this site that began after a stamp, and multi-stream transactions that ended after it.
pub fn delete_records_after(bound: Hlc) -> Result<()> {
    let bound = hlc_arg(bound)?;
    for statement in [
        "DELETE FROM gundb.own_run WHERE started > $1",
        "DELETE FROM gundb.epoch WHERE since > $1",
        "DELETE FROM gundb.epoch_block WHERE since > $1",
    ] {
        Query::owner(Mode::Latest).run(statement, std::slice::from_ref(&bound))?;
    }
    for table in catalog::span_tables()? {
        Query::owner(Mode::Latest).run(&format!("DELETE FROM {table} WHERE hlc > $1"), &[bound])?;
    }
    Ok(())
}

/// Sets the stored mark of the hybrid logical clock, which may move it back. A rollback does not undo this, which is
/// harmless because the next run also checks the streams.
pub fn set_mark_back(mark: Hlc) -> Result<()> {
    let args = [arg::int8(to_stored(mark.to_bits()))];
    Query::owner(Mode::Write).run("SELECT pg_catalog.setval('gundb.hlc_mark', $1)", &args)
}

/// Rebuilds a view, as its owner.
pub fn rebuild_view(relation: Oid) -> Result<()> {
    Query::table_owner(relation, Mode::Write)
        .run("SELECT gundb.rebuild_view($1::pg_catalog.regclass)", &[arg::oid(relation)])
}

/// Moves the positions of all consumers.
pub fn move_consumers(moved: impl Fn(&Clock) -> Clock) -> Result<()> {
    let query = Query::owner(Mode::Latest);
    let all = "SELECT name, position FROM gundb.consumer_state FOR UPDATE";
    for consumer in query.try_rows(all, &[], |row| Ok(row.text(1).zip(row.clock(2)?)))? {
        let Some((name, before)) = consumer else { continue };
        let position = moved(&before);
        if position != before {
            let args = [arg::text(&name), clock_arg(&position)?];
            query.run("UPDATE gundb.consumer_state SET position = $2 WHERE name = $1", &args)?;
        }
    }
    Ok(())
}
