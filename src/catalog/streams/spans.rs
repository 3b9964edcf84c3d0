//! Transactions over several streams: in `gundb.packed_span`, and those from before 0.5.0 in `gundb.span`.
//!
//! Unsafe: lookups and inserts without a statement.

use crate::catalog::argument::{hlcs, int8s, uuids};
use crate::catalog::direct::DirectTable;
use crate::catalog::query::Query;
use crate::catalog::{Feature, hlc_arg, lookup};
use crate::error::Result;
use crate::pg::datum::{self, stored_hlc, to_stored, uuid_bytes};
use crate::pg::spi::{Mode, arg};
use gundb_core::{Hlc, SiteId, StreamId};
use pgrx::pg_sys::{self, Datum};
use std::collections::{BTreeMap, BTreeSet};

/// A transaction over several streams, of which some may not have arrived.
pub struct Span {
    pub site: SiteId,
    /// Its first stamp, and its greatest.
    pub xact: Hlc,
    pub greatest: Hlc,
    /// The number of its events in each stream.
    pub streams: BTreeMap<StreamId, u64>,
}

impl Span {
    fn packed_streams(&self) -> Option<Datum> {
        let mut bytes = Vec::new();
        for (stream, events) in &self.streams {
            bytes.extend(stream.0.as_bytes());
            bytes.extend(u32::try_from(*events).unwrap_or(u32::MAX).to_be_bytes());
        }
        Some(datum::varlena(&bytes))
    }
}

/// Returns the tables with spans.
pub(in crate::catalog) fn span_tables() -> Result<&'static [&'static str]> {
    Ok(if Feature::PackedSpans.is_installed() { &["gundb.span", "gundb.packed_span"] } else { &["gundb.span"] })
}

/// Returns SQL for the columns site, xact and hlc of all spans. Everybody may read it.
pub fn all_spans() -> Result<&'static str> {
    const BOTH: &str =
        "(SELECT site, xact, hlc FROM gundb.span UNION ALL SELECT site, xact, hlc FROM gundb.packed_span)";
    Ok(if Feature::PackedSpans.is_installed() { BOTH } else { "gundb.span" })
}

pub fn record_spans(spans: &[Span]) -> Result<()> {
    match spans {
        [] => Ok(()),
        _ if !Feature::PackedSpans.is_installed() => spans.iter().try_for_each(record_unpacked),
        _ if record_directly(spans)? => Ok(()),
        _ => {
            let args = [
                uuids(spans.iter().map(|span| span.site.0.as_bytes())),
                hlcs(spans.iter().map(|span| Some(span.xact)))?,
                hlcs(spans.iter().map(|span| Some(span.greatest)))?,
                arg::array(pg_sys::BYTEAOID, spans.iter().map(Span::packed_streams)),
            ];
            Query::owner(Mode::Latest).run("INSERT INTO gundb.packed_span SELECT * FROM unnest($1, $2, $3, $4)", &args)
        }
    }
}

/// Returns false if a statement is needed. Each commit over several streams comes here.
fn record_directly(spans: &[Span]) -> Result<bool> {
    let stamp = |hlc: Hlc| Datum::from(to_stored(hlc.to_bits()));
    // SAFETY: the columns of the table, and the key of its index.
    DirectTable::<4, 1>::with("packed_span", ["packed_span_xact"], |table| unsafe {
        let insert = |span: &Span| {
            let (site, xact) = (datum::fixed(span.site.0.as_bytes()), stamp(span.xact));
            Ok(([xact], table.insert([Some(site), Some(xact), Some(stamp(span.greatest)), span.packed_streams()])?))
        };
        table.enter(table.indexes[0], spans.iter().map(insert).collect::<Result<Vec<_>>>()?);
        Ok(())
    })
}

fn record_unpacked(Span { site, xact, greatest, streams }: &Span) -> Result<()> {
    let (ids, counts) = (uuids(streams.keys().map(|stream| stream.0.as_bytes())), int8s(streams.values().copied()));
    let args = [arg::site(*site), hlc_arg(*xact)?, hlc_arg(*greatest)?, ids, counts];
    Query::owner(Mode::Latest).run("INSERT INTO gundb.span SELECT $1, $2, $3, * FROM unnest($4, $5)", &args)
}

/// Takes a stream out of the spans of these transactions, since it has none of their events any more.
pub(in crate::catalog) fn delete_spans_of(site: &SiteId, stream: StreamId, xacts: Vec<Option<Hlc>>) -> Result<()> {
    let args = [arg::site(*site), arg::stream(stream), hlcs(xacts.into_iter())?];
    Query::owner(Mode::Latest)
        .run("DELETE FROM gundb.span WHERE site = $1 AND stream = $2 AND xact = ANY ($3)", &args)?;
    if !Feature::PackedSpans.is_installed() {
        return Ok(());
    }
    let which = "site = $1 AND xact = ANY ($3) AND position(uuid_send($2) IN streams) % 20 = 1";
    Query::owner(Mode::Latest)
        .run(&format!("DELETE FROM gundb.packed_span WHERE {which} AND length(streams) = 20"), &args)?;
    let rest = "overlay(streams PLACING '' FROM position(uuid_send($2) IN streams) FOR 20)";
    Query::owner(Mode::Latest).run(&format!("UPDATE gundb.packed_span SET streams = {rest} WHERE {which}"), &args)
}

/// Deletes the spans none of whose streams exists here.
pub fn delete_orphaned_spans() -> Result<()> {
    let all = if Feature::PackedSpans.is_installed() { "gundb.transaction_span" } else { "gundb.span" };
    span_tables()?.iter().try_for_each(|table| {
        let statement = format!(
            "DELETE FROM {table} WHERE (site, xact) IN (
                 SELECT site, xact FROM {all} GROUP BY site, xact
                 HAVING NOT bool_or(stream IN (SELECT gundb.stream_id(t.name) FROM gundb.stream_table t)))"
        );
        Query::owner(Mode::Latest).run(&statement, &[])
    })
}

/// Returns the greatest stamp of a transaction over several streams; None for others.
pub fn span(site: &SiteId, xact: Hlc) -> Result<Option<Hlc>> {
    Ok(spans(site, &[xact].into())?.pop().map(|(_, greatest)| greatest))
}

/// Returns true if a transaction over several streams has exactly one event in this one.
pub fn is_lone_in_span(site: &SiteId, xact: Hlc, stream: StreamId) -> Result<bool> {
    if span(site, xact)?.is_none() || !Feature::PackedSpans.is_installed() {
        return Ok(false);
    }
    let statement = "SELECT FROM gundb.transaction_span WHERE site = $1 AND xact = $2 AND stream = $3 AND events = 1";
    let args = [arg::site(*site), hlc_arg(xact)?, arg::stream(stream)];
    Ok(!Query::owner(Mode::Latest).rows(statement, &args, |_| Some(()))?.is_empty())
}

/// Returns the transactions over several streams among these of a site, with their greatest stamps. Parts that arrived
/// by several ways may have recorded different ends; the greatest one counts.
pub fn spans(site: &SiteId, xacts: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>> {
    // A short range is scanned at once. A long one may have any number of other transactions.
    const RANGE_MS: u64 = 1_000;
    let mut found = BTreeMap::new();
    let mut add = |[author, xact, end]: [Option<Datum>; 3]| {
        let [xact, end] = [xact, end].map(|stamp| stamp.map(|stamp| stored_hlc(stamp.value() as i64)));
        // SAFETY: a column of type uuid.
        let is_of_site = author.is_some_and(|author| unsafe { uuid_bytes(author) } == *site.0.as_bytes());
        if let Some((xact, end)) = xact.filter(|xact| is_of_site && xacts.contains(xact)).zip(end) {
            found.entry(xact).and_modify(|known: &mut Hlc| *known = end.max(*known)).or_insert(end);
        }
        Ok(())
    };
    let are_packed = Feature::PackedSpans.is_installed();
    for near in Vec::from_iter(xacts).chunk_by(|a, b| a.millis() / RANGE_MS == b.millis() / RANGE_MS) {
        let (Some(first), Some(last)) = (near.first(), near.last()) else { continue };
        let range = lookup::is_between(1, to_stored(first.to_bits()), to_stored(last.to_bits()));
        // SAFETY: the columns of the tables and their indexes.
        unsafe {
            lookup::each(("span", "span_xact"), [&[lookup::is_site(0, site)], &range[..]].concat(), &mut add)?;
            if are_packed {
                lookup::each(("packed_span", "packed_span_xact"), range, &mut add)?;
            }
        }
    }
    Ok(found.into_iter().collect())
}
