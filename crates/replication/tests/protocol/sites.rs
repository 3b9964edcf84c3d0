//! Sites in memory, which can check that no event arrived before its causes.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use gundb_core::bundle::WireLimits;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Accept, Hello};
use gundb_core::{Clock, Dot, Run, SiteId, StreamId};
use gundb_replication::memory::{MemoryStore, NewEvent};
use gundb_replication::replication_set::{Page, Query};
use gundb_replication::session::receiver::LocalState;
use gundb_replication::{Identity, LinkConfiguration, ServerSession, Store};
use uuid::Uuid;

/// Events that each event's author held when writing it, which no real site knows.
pub type Truth = Rc<RefCell<BTreeMap<Dot, Clock>>>;

pub const STREAMS: [&str; 4] = ["gundb", "s", "t", "u"];
/// Bytes of five events. A transaction with more is sent in parts.
pub const PAGE_BYTES: u64 = 5 * 112;

#[derive(Clone)]
pub struct Site {
    pub store: MemoryStore,
    /// Streams that the site receives.
    pub filter: Filter,
    pub accept: Accept,
    pub now_ms: u64,
    pub truth: Truth,
    /// True if causes must arrive before their effects.
    pub is_ordered: bool,
}

impl Site {
    pub fn new(number: u8, truth: &Truth) -> Site {
        let (site, run) = (SiteId(Uuid::from_u128(number.into())), Run::new(u64::from(number) << 8).unwrap());
        Site {
            store: MemoryStore::new(Identity { site, run, name: format!("site {number}") }, &STREAMS),
            filter: Filter::all(),
            accept: Accept::Any,
            now_ms: 1_000_000,
            truth: truth.clone(),
            is_ordered: true,
        }
    }

    /// Starts a new run with this number.
    pub fn starts(&mut self, number: u64) {
        let run = &mut self.store.contents().identity.run;
        *run = Run::new(run.number() >> 8 << 8 | number).unwrap();
    }

    pub fn configuration(&self) -> LinkConfiguration {
        let (pull, accept) = (self.filter.clone(), self.accept);
        LinkConfiguration { pull, accept, bundle_bytes_max: PAGE_BYTES, ..LinkConfiguration::all() }
    }

    pub fn hello(&self) -> Hello {
        self.configuration().hello(&self.store, self.now_ms).unwrap()
    }

    pub fn server(&self) -> ServerSession {
        ServerSession::new("client", self.configuration(), WireLimits::default())
    }

    /// Writes one transaction. Each place is a stream and the number of a lane.
    pub fn writes(&mut self, places: &[(&str, u16)]) -> Vec<Dot> {
        self.writes_kind(places, "Happened")
    }

    pub fn writes_kind(&mut self, places: &[(&str, u16)], kind: &str) -> Vec<Dot> {
        let held = clock(self);
        let events = places.iter().map(|&(stream, lane)| NewEvent { stream, lane, kind, data: "{}".to_owned() });
        let written = self.store.append_at(self.now_ms, events);
        self.truth.borrow_mut().extend(written.iter().map(|dot| (*dot, held.clone())));
        written
    }

    pub fn holds(&self, dot: &Dot) -> bool {
        clock(self).covers(dot)
    }

    pub fn count(&self) -> usize {
        self.store.contents().events.len()
    }

    pub fn read(&self, query: &Query) -> Page {
        self.store.read(query).unwrap()
    }

    /// Panics if an event is here without something that its author had seen in the streams that the site receives.
    pub fn check_causes(&self) {
        let (truth, clock) = (self.truth.borrow(), clock(self));
        // The last event of a lane has seen all that the earlier ones have.
        for dot in clock.iter().filter(|_| self.is_ordered) {
            let missing = truth[&dot].difference(&clock);
            let missing = missing.iter().find(|dot| self.filter.matches(&self.stream_name(dot.stream).unwrap()));
            assert_eq!(missing, None, "{dot} is here, and what its author had seen is not");
        }
    }
}

impl LocalState for Site {
    fn clock(&self) -> Clock {
        clock(self)
    }

    fn stream_name(&self, stream: StreamId) -> Option<String> {
        self.store.stream_name(stream).unwrap()
    }
}

pub fn two() -> Vec<Site> {
    some(2)
}

pub fn some(count: u8) -> Vec<Site> {
    let truth = Truth::default();
    (1..=count).map(|number| Site::new(number, &truth)).collect()
}

pub fn set_time(sites: &mut [Site], now_ms: u64) {
    sites.iter_mut().for_each(|site| site.now_ms = now_ms);
}

pub fn clock(site: &Site) -> Clock {
    site.store.clock().unwrap()
}
