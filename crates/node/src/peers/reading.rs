//! Reads for applications: whole transactions in causal order, each id once, upcast, from the streams that they may
//! read.

use crate::store::{Edge, has_passed_copy};
use gundb_core::log::Log;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::sync::filter::{Filter, Flow};
use gundb_core::sync::message::Accept;
use gundb_core::{Clock, Event, SiteId, StreamId};
use gundb_replication::replication_set::{Page, Query, ReplicationSet};
use gundb_replication::{NodeStore, StoreError};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// Approximate bytes of a page. A larger transaction is a page of its own.
const PAGE_BYTES: u64 = 1 << 20;

/// A page of events.
#[derive(Debug, Default)]
pub struct Events {
    /// Events with the names of their streams.
    pub events: Vec<(String, Event)>,
    /// Position from which to continue.
    pub after: Clock,
    /// True if more events may be available now.
    pub more: bool,
}

/// Selection of events.
pub struct Wanted<F> {
    pub streams: Filter,
    /// Returns true for the events to include.
    pub fits: F,
    /// Number of events after which no further transaction is added.
    pub limit: usize,
}

/// Reads the next wanted events after a clock, from the streams that `may` allows. Includes the system stream only if
/// it is named.
pub fn read<F: Fn(&Event) -> bool>(
    edge: &Edge,
    after: Clock,
    may: &Filter,
    wanted: &Wanted<F>,
) -> Result<Events, StoreError> {
    let store: &dyn NodeStore = edge;
    let own = store.identity()?;
    let scope = ReplicationSet {
        flow: Flow { push: may.clone(), pull: wanted.streams.clone() },
        own: own.site,
        // An application is not a site and holds no events.
        receiver: (SiteId(Uuid::nil()), own.run),
        receiver_accepts: Some(Accept::Any),
        reads_shortened: true,
        reads_cuts: true,
        blocked: BTreeMap::new(),
        hold_back: None,
        runs_with_base: None,
        // An application gets the events that are held, so no lane stops at a hole.
        holes: None,
    };
    let (transactions, more) = match store.read(&Query::Next { after: after.clone(), scope, bytes_max: PAGE_BYTES })? {
        Page::Transactions { transactions, more, .. } => {
            (transactions.into_iter().map(|transaction| transaction.events).collect(), more)
        }
        Page::Large { transaction, ranges, .. } => {
            let (mut events, mut ranges) = (Vec::new(), ranges);
            while !ranges.is_empty() {
                let query = Query::Part { transaction, ranges, bytes_max: PAGE_BYTES };
                let Page::Part { events: some, ranges_left } = store.read(&query)? else { break };
                events.extend(some);
                ranges = ranges_left;
            }
            events.sort_unstable_by(Event::cmp_total);
            (vec![events], true)
        }
        Page::Part { .. } => (Vec::new(), false),
    };
    let mut read = Events { events: Vec::new(), after, more };
    let names = store.known_streams()?;
    let system = StreamId::of_name(SYSTEM_STREAM);
    let names_system = wanted.streams.patterns().any(|pattern| pattern == SYSTEM_STREAM);
    // Pages are made for peers, who get forgotten content until it is destroyed.
    let log = edge.log()?;
    let forgetting: BTreeSet<StreamId> = log.records()?.iter().map(|record| record.dot.stream).collect();
    let (snapshot, definitions) = (edge.snapshot()?, edge.shown().definitions);
    for transaction in transactions {
        if read.events.len() >= wanted.limit {
            read.more = true;
            break;
        }
        for mut event in transaction {
            read.after.advance(&event.dot);
            if forgetting.contains(&event.dot.stream) {
                let Some(shown) = log.event(&event.dot)? else { continue };
                event = shown;
            }
            let is_wanted = (event.dot.stream != system || names_system)
                && (wanted.fits)(&event)
                && !has_passed_copy(&snapshot, &event, &read.after, &wanted.fits)?;
            if let Some(name) = names.get(&event.dot.stream).filter(|_| is_wanted) {
                if let Some(stream) = definitions.streams.get(name) {
                    stream.upcast(std::slice::from_mut(&mut event))?;
                }
                read.events.push((name.clone(), event));
            }
        }
    }
    Ok(read)
}
