//! Statements that remove events with stamps in the future, and set the site's clock back.

use crate::catalog::{StreamTable, clock_arg, hlc_arg, table_label};
use crate::error::{Result, internal};
use crate::pg::datum::to_stored;
use crate::pg::spi::{self, Mode, arg, as_owner, as_table_owner};
use gundb_core::page::LaneKey;
use gundb_core::{Clock, Hlc, Seq, SiteId};
use pgrx::pg_sys::Oid;
use std::collections::BTreeMap;
use uuid::Uuid;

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
    let tables = spi::with_latest_snapshot(super::streams)?;
    let bound = hlc_arg(bound)?;
    as_owner(|| {
        spi::with_latest_snapshot(|| {
            spi::connect(|spi| {
                let rows = spi.run(
                    &format!(
                        "WITH late AS MATERIALIZED (
                         SELECT e.site, e.xact FROM gundb.event e WHERE e.hlc > $1
                          UNION
                         SELECT s.site, s.xact FROM {} s WHERE s.hlc > $1)
                     SELECT e.tableoid, e.site, e.lane, pg_catalog.min(e.seq), pg_catalog.max(e.seq)
                       FROM gundb.event e JOIN late l ON l.site = e.site AND l.xact = e.xact
                      WHERE e.hlc >= (SELECT xact FROM late ORDER BY xact LIMIT 1)
                      GROUP BY e.tableoid, e.site, e.lane",
                        super::all_spans()?
                    ),
                    &[bound],
                    Mode::Read,
                    0,
                )?;
                let damaged = || internal("an event without coordinates");
                rows.iter()
                    .map(|row| {
                        let table = row.oid(1).and_then(|table| tables.iter().find(|known| known.table == table));
                        let table = table.ok_or_else(damaged)?.clone();
                        let site = SiteId(Uuid::from_bytes(row.uuid(2).ok_or_else(damaged)?));
                        let lane = LaneKey { site, stream: table.stream, lane: row.lane(3).ok_or_else(damaged)? };
                        let seq = |column| row.int8(column).map(|seq| seq as Seq).ok_or_else(damaged);
                        Ok(Ahead { table, lane, first: seq(4)?, last: seq(5)? })
                    })
                    .collect()
            })
        })
    })
}

/// Returns the greatest stamps of multi-stream transactions that end after a stamp.
pub fn spans_ahead(bound: Hlc) -> Result<BTreeMap<(SiteId, Hlc), Hlc>> {
    let bound = hlc_arg(bound)?;
    as_owner(|| {
        spi::with_latest_snapshot(|| {
            spi::connect(|spi| {
                let statement =
                    &format!("SELECT site, xact, hlc FROM {} s WHERE hlc > $1 ORDER BY hlc", super::all_spans()?);
                let rows = spi.run(statement, &[bound], Mode::Read, 0)?;
                let span = |row: spi::Row| Some(((SiteId(Uuid::from_bytes(row.uuid(1)?)), row.hlc(2)?), row.hlc(3)?));
                Ok(rows.iter().filter_map(span).collect())
            })
        })
    })
}

/// Deletes the last events of a lane. Returns their number.
pub fn delete_events(ahead: &Ahead) -> Result<usize> {
    let label = table_label(ahead.table.table)?;
    let args =
        [arg::uuid(ahead.lane.site.0.as_bytes()), super::lane_arg(ahead.lane.lane)?, arg::int8(ahead.first as i64)];
    as_table_owner(ahead.table.table, || {
        spi::connect(|spi| {
            let statement = format!("DELETE FROM ONLY {label} WHERE site = $1 AND lane = $2 AND seq >= $3");
            Ok(spi.run(&statement, &args, Mode::Latest, 0)?.len())
        })
    })
}

/// Deletes runs and epochs of this site that began after a stamp, and multi-stream transactions that ended after it.
pub fn delete_records_after(bound: Hlc) -> Result<()> {
    let bound = hlc_arg(bound)?;
    as_owner(|| {
        spi::connect(|spi| {
            for statement in [
                "DELETE FROM gundb.own_run WHERE started > $1",
                "DELETE FROM gundb.epoch WHERE since > $1",
                "DELETE FROM gundb.epoch_block WHERE since > $1",
            ] {
                spi.run(statement, std::slice::from_ref(&bound), Mode::Latest, 0)?;
            }
            for table in super::span_tables()? {
                spi.run(&format!("DELETE FROM {table} WHERE hlc > $1"), &[bound], Mode::Latest, 0)?;
            }
            Ok(())
        })
    })
}

/// Sets the stored mark of the hybrid logical clock, which may move it back. A rollback does not undo this, which is
/// harmless because the next run also checks the streams.
pub fn set_mark_back(mark: Hlc) -> Result<()> {
    as_owner(|| {
        spi::connect(|spi| {
            let args = [arg::int8(to_stored(mark.to_bits()))];
            spi.run("SELECT pg_catalog.setval('gundb.hlc_mark', $1)", &args, Mode::Write, 0).map(drop)
        })
    })
}

/// Rebuilds a view, as its owner.
pub fn rebuild_view(relation: Oid) -> Result<()> {
    as_table_owner(relation, || {
        spi::connect(|spi| {
            spi.run("SELECT gundb.rebuild_view($1::pg_catalog.regclass)", &[arg::oid(relation)], Mode::Write, 0)
                .map(drop)
        })
    })
}

/// Moves the positions of all consumers.
pub fn move_consumers(moved: impl Fn(&Clock) -> Clock) -> Result<()> {
    as_owner(|| {
        spi::connect(|spi| {
            let rows = spi.run("SELECT name, position FROM gundb.consumer_state FOR UPDATE", &[], Mode::Latest, 0)?;
            for row in rows.iter() {
                let (Some(name), Some(before)) = (row.text(1), row.clock(2)?) else { continue };
                let position = moved(&before);
                if position != before {
                    let args = [arg::text(&name), clock_arg(&position)?];
                    spi.run("UPDATE gundb.consumer_state SET position = $2 WHERE name = $1", &args, Mode::Latest, 0)?;
                }
            }
            Ok(())
        })
    })
}
