//! Sites in memory whose events have a given size.

use super::couriers::now_ms;
use gundb_core::{Event, Run, SiteId};
use gundb_replication::Identity;
pub use gundb_replication::memory::MemoryStore;
use gundb_replication::memory::NewEvent;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use uuid::Uuid;

pub trait TestSite {
    /// Creates a site with this name that has these streams. Each call begins another run.
    fn named(name: &str, streams: &[&str]) -> Arc<Self>;
    /// Appends `count` events in one transaction, each with data of about `bytes` bytes.
    fn append(&self, stream: &str, count: usize, bytes: usize);
    fn events(&self) -> Vec<Event>;
    fn count(&self) -> usize;
}

impl TestSite for MemoryStore {
    fn named(name: &str, streams: &[&str]) -> Arc<MemoryStore> {
        static RUNS: AtomicU64 = AtomicU64::new(1);
        let site = SiteId(Uuid::new_v5(&Uuid::NAMESPACE_DNS, name.as_bytes()));
        let run = Run::new(RUNS.fetch_add(1, Ordering::Relaxed)).unwrap();
        Arc::new(MemoryStore::new(Identity { site, run, name: name.to_owned() }, streams))
    }

    fn append(&self, stream: &str, count: usize, bytes: usize) {
        // Random text does not compress well.
        let mut random = fastrand::Rng::with_seed(self.count() as u64);
        let event = |_| {
            let noise: String = (0..bytes).map(|_| random.alphabetic()).collect();
            NewEvent { stream, lane: 0, kind: "Measured", data: format!("{{\"text\": \"{noise}\"}}") }
        };
        self.append_at(now_ms(), (0..count).map(event));
    }

    fn events(&self) -> Vec<Event> {
        self.contents().events.values().cloned().collect()
    }

    fn count(&self) -> usize {
        self.contents().events.len()
    }
}
