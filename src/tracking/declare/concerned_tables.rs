//! The streams and sequences that new definitions concern. A migration of one table must not cost something for each of
//! the others.
//!
//! Unsafe: the system stream's table.

use crate::catalog;
use crate::error::Result;
use crate::log::heads;
use crate::pg::scan::{self, EventScan, Visibility};
use crate::view::online_build::with_stream;
use core::ops::ControlFlow;
use gundb_core::definitions::{self, Concern, STREAM_DECLARED, TABLE_SCOPED};
use gundb_core::{Clock, Lane, SiteId};
use pgrx::pg_sys::Oid;
use std::collections::BTreeSet;

#[derive(Default)]
pub struct Concerned {
    pub is_everything: bool,
    /// True if a table has got scopes.
    pub has_scopes: bool,
    /// True if a stream has been declared.
    pub has_declarations: bool,
    /// Streams whose definitions, or whose tables' declarations, have changed.
    pub streams: BTreeSet<String>,
    /// Names of ledgers of keys with new entries.
    pub ledgers: BTreeSet<String>,
}

impl Concerned {
    /// Reads the events after these seqs in the table of the system stream.
    pub fn read(system: Oid, lanes: &[(SiteId, Lane, u64)]) -> Result<Concerned> {
        let mut all = Concerned::default();
        with_stream(system, |relation, stream| {
            lanes.iter().try_for_each(|&(site, lane, after)| {
                let which = EventScan::Lane { index: stream.primary_key, site, lane, after };
                // SAFETY: the relation is open.
                unsafe {
                    scan::walk(relation, which, Visibility::Latest, |event| {
                        all.add(event.kind, event.key);
                        Ok(ControlFlow::Continue(()))
                    })
                }
            })
        })?;
        Ok(all)
    }

    /// Reads the definitions that a clock of the system stream lacks. Also returns the clock with them. An empty one,
    /// or one with events that are gone, concerns everything.
    pub fn since(known: &Clock) -> Result<(Concerned, Clock)> {
        let everything = Concerned { is_everything: true, ..Concerned::default() };
        let Some(stream) = catalog::definitions_stream()? else { return Ok((everything, Clock::new())) };
        let held = heads::clock(Some(&stream), Visibility::Snapshot)?;
        if known.is_empty() || !known.difference(&held).is_empty() {
            return Ok((everything, held));
        }
        let new = held.difference(known);
        let lanes = new.iter().map(|dot| (dot.site, dot.lane, known.get(dot.site, dot.stream, dot.lane)));
        Ok((Concerned::read(stream.table, &Vec::from_iter(lanes))?, held))
    }

    fn add(&mut self, kind: &str, key: Option<&str>) {
        self.has_scopes |= kind == TABLE_SCOPED;
        self.has_declarations |= kind == STREAM_DECLARED;
        match definitions::concern(kind) {
            Concern::Nothing => {}
            Concern::Stream => self.streams.extend(key.map(str::to_owned)),
            Concern::Ledger => self.ledgers.extend(key.map(str::to_owned)),
            Concern::Everything => self.is_everything = true,
        }
    }

    pub fn has_stream(&self, name: &str) -> bool {
        self.is_everything || self.streams.contains(name)
    }
}
