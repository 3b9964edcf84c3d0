//! The statement that stores events of other sites, a whole delivery at a time.

use crate::catalog::argument::{chains, hlcs, int8s, texts, uuids};
use crate::catalog::extension;
use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::datum::to_stored;
use crate::pg::spi::{Mode, arg};
use gundb_core::Event;
use pgrx::pg_sys::Datum;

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
    let statement = format!(
            "INSERT INTO {label} (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta)
             SELECT site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data::pg_catalog.jsonb, meta::pg_catalog.jsonb
               FROM unnest($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)
                    AS e (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta)"
        );
    Query::caller(Mode::Write).count(&statement, &args)
}
