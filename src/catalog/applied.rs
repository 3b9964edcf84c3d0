//! Statements that store events of other sites and their multi-stream transactions, a whole delivery at a time.

use crate::catalog::argument::{chains, hlcs, int8s, texts, uuids};
use crate::catalog::{extension, lookup};
use crate::error::Result;
use crate::pg::datum::{stored_hlc, to_stored};
use crate::pg::spi::{self, Mode, arg, as_owner};
use gundb_core::{Event, Hlc, SiteId, StreamId, TransactionId};
use pgrx::pg_sys::Datum;
use std::collections::{BTreeMap, BTreeSet};

/// Inserts events unchanged. Returns the number of inserted rows, since a trigger of the table's owner might drop some.
pub fn insert_events(label: &str, events: &[&Event]) -> Result<usize> {
    let lanes = events.iter().map(|event| Some(Datum::from(to_stored(event.dot.lane.to_bits()))));
    let args = [
        uuids(events.iter().map(|event| event.dot.site.0.as_bytes())),
        arg::array(extension()?.lane_type, lanes),
        int8s(events.iter().map(|event| event.dot.seq)),
        hlcs(events.iter().map(|event| Some(event.hlc)))?,
        hlcs(events.iter().map(|event| Some(event.xact)))?,
        int8s(events.iter().map(|event| event.epoch)),
        uuids(events.iter().map(|event| event.id.as_bytes())),
        chains(events.iter().map(|event| &event.chain))?,
        uuids(events.iter().map(|event| &event.salt)),
        texts(events.iter().map(|event| Some(event.kind.as_str()))),
        texts(events.iter().map(|event| event.key.as_deref())),
        texts(events.iter().map(|event| Some(event.data.as_str()))),
        texts(events.iter().map(|event| Some(event.meta.as_str()))),
    ];
    spi::connect(|spi| {
        let statement = format!(
            "INSERT INTO {label} (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta)
             SELECT site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data::pg_catalog.jsonb, meta::pg_catalog.jsonb
               FROM unnest($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)
                    AS e (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta)"
        );
        Ok(spi.run(&statement, &args, Mode::Write, 0)?.len())
    })
}

/// Number of events that a multi-stream transaction has in one stream, and the transaction's greatest stamp.
pub struct Span {
    pub id: TransactionId,
    pub greatest: Hlc,
    pub stream: StreamId,
    pub events: u64,
}

/// Records multi-stream transactions.
pub fn record_spans(spans: &[Span]) -> Result<()> {
    if spans.is_empty() {
        return Ok(());
    }
    let args = [
        uuids(spans.iter().map(|span| span.id.site.0.as_bytes())),
        hlcs(spans.iter().map(|span| Some(span.id.xact)))?,
        hlcs(spans.iter().map(|span| Some(span.greatest)))?,
        uuids(spans.iter().map(|span| span.stream.0.as_bytes())),
        int8s(spans.iter().map(|span| span.events)),
    ];
    as_owner(|| {
        spi::connect(|spi| {
            spi.run(
                "INSERT INTO gundb.span (site, xact, hlc, stream, events) SELECT site, xact, hlc, stream, events
                   FROM unnest($1, $2, $3, $4, $5) AS new (site, xact, hlc, stream, events)
                  WHERE NOT EXISTS (SELECT FROM gundb.span s
                                     WHERE s.site = new.site AND s.xact = new.xact AND s.stream = new.stream)",
                &args,
                Mode::Write,
                0,
            )
            .map(drop)
        })
    })
}

/// Deletes the records of multi-stream transactions none of whose streams exists here.
pub fn delete_orphaned_spans() -> Result<()> {
    as_owner(|| {
        spi::connect(|spi| {
            spi.run(
                "DELETE FROM gundb.span s
                  WHERE NOT EXISTS (SELECT FROM gundb.span o
                                     WHERE o.site = s.site AND o.xact = s.xact
                                       AND o.stream IN (SELECT gundb.stream_id(t.name) FROM gundb.stream_table t))",
                &[],
                Mode::Latest,
                0,
            )
            .map(drop)
        })
    })
}

/// Returns the multi-stream transactions among these of a site, with their greatest stamps. Parts that arrived by
/// several ways may have recorded different ends; the greatest one counts.
pub fn spans(site: &SiteId, xacts: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>> {
    // A short range is scanned at once. A long one may have any number of the site's other transactions.
    const RANGE_MS: u64 = 1_000;
    let mut found = BTreeMap::new();
    for near in Vec::from_iter(xacts).chunk_by(|a, b| a.millis() / RANGE_MS == b.millis() / RANGE_MS) {
        let (Some(first), Some(last)) = (near.first(), near.last()) else { continue };
        let mut conditions = vec![lookup::is_site(0, site)];
        conditions.extend(lookup::is_between(1, to_stored(first.to_bits()), to_stored(last.to_bits())));
        // SAFETY: the columns of the table and its index.
        unsafe {
            lookup::each(("span", "span_xact"), conditions, |[_, xact, end]| {
                let [xact, end] = [xact, end].map(|stamp| stamp.map(|stamp| stored_hlc(stamp.value() as i64)));
                if let Some((xact, end)) = xact.filter(|xact| xacts.contains(xact)).zip(end) {
                    found.entry(xact).and_modify(|known: &mut Hlc| *known = end.max(*known)).or_insert(end);
                }
                Ok(())
            })?;
        }
    }
    Ok(found.into_iter().collect())
}
