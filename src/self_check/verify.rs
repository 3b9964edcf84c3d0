//! `verify`: recomputes the chains, to find events that were damaged or changed by hand.

use crate::catalog::{self, StreamTable, may_read};
use crate::error::{Result, internal};
use crate::forget::log::DatabaseLog;
use crate::log::{heads, read, stamp};
use crate::pg::call::ret;
use crate::pg::scan::Visibility;
use crate::pg::spi::{self, Mode, Spi, arg};
use crate::pg::{boundary, datum};
use crate::sql_function;
use crate::state::stream;
use gundb_core::chain::{Header, content_hash};
use gundb_core::forget::{NO_SALT, UNEXPLAINED, unexplained};
use gundb_core::log::Log;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::{Chain, Dot, Lane, SiteId, StreamId};
use std::collections::BTreeSet;
use uuid::Uuid;

/// Rows fetched at a time.
const CHUNK: i64 = 1_000;

sql_function! {
    /// `verify(stream)`
    fn gundb_verify(call) {
        let (rows, mut tables) = (call.rows(), read::streams(call.text(0))?);
        if call.text(0).is_some() {
            // Events that row security hides would look lost.
            tables.iter().try_for_each(|table| may_read(table.table))?;
        } else {
            let mut whole = Vec::new();
            for table in tables {
                if !catalog::has_row_security(table.table)? {
                    whole.push(table);
                }
            }
            tables = whole;
            tell_skipped(&tables)?;
        }
        for table in tables {
            let mut lanes = Vec::new();
            heads::each(Some(&table), Visibility::Snapshot, |_, site, lane, head| lanes.push((site, lane, head.seq)))?;
            for (site, lane, head) in lanes {
                if let Some((seq, problem)) = spi::connect_as_caller(|spi| lane_problem(spi, &table, &site, lane, head))? {
                    rows.push(&[
                        Some(ret::text(&table.name)),
                        Some(ret::uuid(site.0.as_bytes())),
                        Some(ret::lane(lane)),
                        Some(ret::int8(seq as i64)),
                        Some(ret::text(&problem)),
                    ]);
                }
            }
        }
        Ok(rows.done())
    }
}

/// Warns about streams that the caller may not read, so that an empty result is not taken to include them.
fn tell_skipped(readable: &[StreamTable]) -> Result<()> {
    let readable: BTreeSet<StreamId> = readable.iter().map(|table| table.stream).collect();
    let is_skipped = |table: &StreamTable| table.name != SYSTEM_STREAM && !readable.contains(&table.stream);
    let skipped: Vec<String> = catalog::streams()?.into_iter().filter(is_skipped).map(|table| table.name).collect();
    match skipped.as_slice() {
        [] => Ok(()),
        names => boundary::warning_with_hint(
            format!("streams that you may not read were not verified: {}", names.join(", ")),
            "Verification requires SELECT on their tables, as members of pg_read_all_data have it, and no row-level \
             security that hides rows from you.",
        ),
    }
}

/// Returns the first event of a lane that does not match its chain, and the reason.
fn lane_problem(spi: &Spi, table: &StreamTable, site: &SiteId, lane: Lane, head: u64) -> Result<Option<(u64, String)>> {
    let label = stream::label(table.table)?;
    let statement = format!(
        "SELECT seq, hlc, xact, epoch, id, type, key, data, meta, salt, chain FROM ONLY {label}
          WHERE site OPERATOR(pg_catalog.=) $1 AND lane OPERATOR(pg_catalog.=) $2 AND seq OPERATOR(pg_catalog.>) $3
          ORDER BY seq USING OPERATOR(pg_catalog.<) LIMIT {CHUNK}"
    );
    let mut chain = Chain::genesis(*site, table.stream, lane);
    let mut done = 0;
    while done < head {
        let args = [arg::uuid(site.0.as_bytes()), catalog::lane_arg(lane)?, arg::int8(done as i64)];
        let rows = spi.run(&statement, &args, Mode::Read, 0)?;
        if rows.is_empty() {
            return Ok(Some((done + 1, format!("missing: the lane's head is {head}"))));
        }
        let mut shortened = BTreeSet::new();
        for row in rows.iter() {
            let damaged = || internal("an event has a NULL coordinate");
            let seq = row.int8(1).ok_or_else(damaged)? as u64;
            if seq != done + 1 {
                match catalog::chain_before(done, &Dot { site: *site, stream: table.stream, lane, seq })? {
                    Some(before) => chain = before,
                    None => return Ok(Some((done + 1, format!("missing: the next event is {seq}")))),
                }
            }
            let kind = row.text(6).ok_or_else(damaged)?;
            let text = |column| -> Result<String> {
                let datum = row.datum(column).ok_or_else(damaged)?;
                // SAFETY: a jsonb column.
                stamp::canonical(unsafe { datum::bytes_of(datum) }, usize::MAX)
            };
            let content =
                content_hash(&row.uuid(10).ok_or_else(damaged)?, row.text(7).as_deref(), &text(8)?, &text(9)?);
            let header = Header {
                xact: row.hlc(3).ok_or_else(damaged)?,
                hlc: row.hlc(2).ok_or_else(damaged)?,
                id: Uuid::from_bytes(row.uuid(5).ok_or_else(damaged)?),
                kind: &kind,
                epoch: row.int8(4).ok_or_else(damaged)? as u64,
            };
            chain = chain.next(&header, &content);
            let stored = row.chain(11).ok_or_else(damaged)?;
            if stored != chain {
                return Ok(Some((
                    seq,
                    format!("the stored hash {stored} does not match the content, whose hash is {chain}"),
                )));
            }
            shortened.extend((row.uuid(10) == Some(NO_SALT)).then_some(header.id));
            done = seq;
        }
        // The chain says nothing about the part that is left; the orders do.
        if !shortened.is_empty() && catalog::Feature::Forgetting.is_installed() {
            let log = DatabaseLog::for_reading()?;
            let wrong = unexplained(&log, table.stream, log.events_of_ids(table.stream, &shortened)?)?;
            let here = wrong.iter().map(|event| event.dot).filter(|dot| (dot.site, dot.lane) == (*site, lane));
            if let Some(dot) = here.min() {
                return Ok(Some((dot.seq, UNEXPLAINED.to_owned())));
            }
        }
    }
    Ok(None)
}
