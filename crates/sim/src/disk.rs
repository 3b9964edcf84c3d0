//! [`gundb_replication::Store`] over a node's disk. Sessions and couriers use it as they use PostgreSQL or a key-value
//! file at a real site.
//!
//! Invariant: a call is one commit or none, and reads one snapshot.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Weak;

use gundb_core::apply::Verdict;
use gundb_core::bundle::Part;
use gundb_core::sync::message::Hello;
use gundb_core::sync::transfer::{Change, Transfers};
use gundb_core::{
    Chain, Clock, Dot, Epoch, EpochRecord, Event, Hlc, LaneKey, Run, Seq, SiteId, StreamId, Transaction, TransactionId,
};
use gundb_replication::replication_set::{Page, Query};
use gundb_replication::session::receiver::{Delivery, Stage};
use gundb_replication::{
    Buffered, BundleBuffer, BundleId, Identity, Listener, NodeStore, Origin, SessionError, Snapshot, StoreError,
};

use crate::check::Failure;
use crate::mutation::Mutation;
use crate::store::{BufferedBundle, Store};
use crate::world::World;

/// Maximum number of buffered bundles.
const BUFFERED_MAX: usize = 200;

/// Disk of the node at an end of a link.
pub struct Disk<'a> {
    world: RefCell<&'a mut World>,
    link: usize,
    end: usize,
    /// Property that was violated while core used the disk.
    failure: RefCell<Option<Failure>>,
    /// Events of the deliveries that were applied.
    brought: RefCell<Vec<Dot>>,
}

/// Result of core's use of a disk.
pub struct Used<T> {
    pub value: Result<T, SessionError>,
    /// Events of the deliveries that were applied.
    pub brought: Vec<Dot>,
}

impl World {
    /// Lets core use the disk of the node at an end of a link.
    pub fn with_disk<T, E: Into<SessionError>>(
        &mut self,
        (link, end): (usize, usize),
        use_it: impl FnOnce(&Disk<'_>) -> Result<T, E>,
    ) -> Result<Used<T>, Failure> {
        let disk =
            Disk { world: RefCell::new(self), link, end, failure: RefCell::default(), brought: RefCell::default() };
        let value = use_it(&disk).map_err(Into::into);
        match (disk.failure.into_inner(), value) {
            (Some(failure), _) => Err(failure),
            (None, Err(SessionError::Store(StoreError::Broken(why)))) => {
                Err(Failure::new("a sound store is not called broken", why.to_string()))
            }
            (None, value) => Ok(Used { value, brought: disk.brought.into_inner() }),
        }
    }
}

fn unavailable(why: &str) -> StoreError {
    StoreError::Unavailable(why.into())
}

impl Disk<'_> {
    fn with<T>(&self, f: impl FnOnce(&mut World, usize) -> T) -> T {
        let mut world = self.world.borrow_mut();
        let node = world.links[self.link].nodes[self.end];
        f(&mut world, node)
    }

    fn read_store<T>(&self, f: impl FnOnce(&Store) -> T) -> T {
        self.with(|world, node| f(&world.nodes[node].store))
    }

    /// Returns true if one of these faults is planted and strikes now. It strikes at random until all faults heal.
    fn is_struck(&self, mutations: &[Mutation]) -> bool {
        self.with(|world, node| {
            mutations.contains(&world.mutation) && !world.is_healed() && world.nodes[node].random.percent(10)
        })
    }

    /// Returns the disk and the last epoch if a planted fault will spoil the next commit.
    fn before_spoilt_commit(&self) -> Option<(Store, u64)> {
        let is_spoilt = self.is_struck(&[Mutation::CommitLost, Mutation::ClockForgotten]);
        is_spoilt.then(|| {
            self.with(|world, node| {
                let node = &mut world.nodes[node];
                node.run(&mut world.oracle);
                (node.store.clone(), node.memory.epoch)
            })
        })
    }

    /// Undoes the last commit, or only the clock that covers it.
    fn spoil_commit(&self, (before, epoch): (Store, u64)) {
        self.with(|world, node| {
            let node = &mut world.nodes[node];
            if world.mutation == Mutation::ClockForgotten {
                node.store.holds = before.holds;
            } else {
                (node.store, node.memory.epoch) = (before, epoch);
            }
        });
    }
}

impl gundb_replication::Store for Disk<'_> {
    type Error = StoreError;

    fn identity(&self) -> Result<Identity, StoreError> {
        Ok(self.with(|world, node| {
            let node = &mut world.nodes[node];
            let run = node.run(&mut world.oracle);
            Identity { site: node.store.site, run, name: node.name.clone() }
        }))
    }

    fn clock(&self) -> Result<Clock, StoreError> {
        Ok(self.read_store(|store| store.holds.clone()))
    }

    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>, StoreError> {
        Ok(self.read_store(|store| store.known.iter().map(|(id, name)| (*id, name.to_string())).collect()))
    }

    fn epoch_clock(&self, epoch: &Epoch) -> Result<Option<Clock>, StoreError> {
        Ok(self.read_store(|store| store.epochs.get(epoch).map(|clock| (**clock).clone())))
    }

    fn read(&self, query: &Query) -> Result<Page, StoreError> {
        self.with(|world, node| read(&world.nodes[node].store, query, world.mutation))
    }

    fn apply(&self, origin: &Origin, delivery: Delivery) -> Result<Vec<Verdict>, StoreError> {
        if let Some(change) = delivery.change() {
            self.transfers(&origin.peer)?.unwrap_or_default().change(change, 0)?;
        }
        let events = delivery.transactions.iter().flat_map(|transaction| &transaction.events);
        let brought: Vec<Dot> = events.map(|event| event.dot).collect();
        let before = self.before_spoilt_commit();
        match self.with(|world, _| world.apply_from(self.link, self.end, delivery)) {
            Ok(Some(verdicts)) => {
                self.brought.borrow_mut().extend(brought);
                if let Some(before) = before {
                    self.spoil_commit(before);
                }
                Ok(verdicts)
            }
            Ok(None) => Err(unavailable("the transaction was rolled back")),
            Err(failure) => {
                self.failure.replace(Some(failure));
                Err(StoreError::Broken("a property does not hold".into()))
            }
        }
    }

    fn stage(&self, _: &Origin, stage: Stage) -> Result<(), StoreError> {
        let is_lost = self.is_struck(&[Mutation::PartLost]);
        self.with(|world, node| {
            if world.is_full(node) {
                return Err(unavailable("the disk is full"));
            }
            let parts = world.nodes[node].store.parts.entry((self.link, self.end)).or_default();
            Ok(if is_lost { parts.change(stage.change()) } else { parts.stage(stage) }?)
        })
    }

    fn transfers(&self, _: &str) -> Result<Option<Transfers>, StoreError> {
        let stored = self.read_store(|store| Some(store.parts.get(&(self.link, self.end))?.transfers.clone()));
        Ok(Some(stored.unwrap_or_default()))
    }

    fn note_transfer(&self, _: &str, change: Change) -> Result<(), StoreError> {
        self.with(|world, node| {
            Ok(world.nodes[node].store.parts.entry((self.link, self.end)).or_default().change(change)?)
        })
    }

    fn next_bundle_number(&self) -> Result<u64, StoreError> {
        Ok(self.with(|world, node| {
            world.nodes[node].memory.bundles += 1;
            world.nodes[node].memory.bundles
        }))
    }
}

impl BundleBuffer for Disk<'_> {
    fn waiting(&self) -> Result<Clock, StoreError> {
        let dots = |store: &Store| {
            let events = store.staged.iter().flat_map(|incoming| &incoming.transaction.events);
            events.map(|event| event.dot).collect()
        };
        Ok(self.read_store(dots))
    }

    fn buffer(&self, id: &BundleId, part: Option<Part>, bundle: &[u8]) -> Result<(), StoreError> {
        self.with(|world, node| {
            if world.is_full(node) {
                return Err(unavailable("the disk is full"));
            }
            world.counts.hit("courier bundle kept");
            let buffered = &mut world.nodes[node].store.buffered;
            buffered.retain(|other| (other.id, other.part) != (*id, part));
            // The oldest one is dropped, and sent again.
            if buffered.len() >= BUFFERED_MAX {
                buffered.remove(0);
            }
            buffered.push(BufferedBundle { id: *id, part, bytes: bundle.into() });
            Ok(())
        })
    }

    fn buffered(&self) -> Result<Vec<Buffered>, StoreError> {
        Ok(self.read_store(|store| Buffered::group(store.buffered.iter().map(|bundle| (bundle.id, bundle.part)))))
    }

    fn buffered_bundle(&self, id: &BundleId, part: Option<u64>) -> Result<Option<Vec<u8>>, StoreError> {
        let is_it = |bundle: &&BufferedBundle| (bundle.id, bundle.part.map(|part| part.index)) == (*id, part);
        Ok(self.read_store(|store| store.buffered.iter().find(is_it).map(|bundle| bundle.bytes.to_vec())))
    }

    fn forget_buffered(&self, id: &BundleId) -> Result<(), StoreError> {
        self.with(|world, node| world.nodes[node].store.buffered.retain(|bundle| bundle.id != *id));
        Ok(())
    }
}

impl NodeStore for Disk<'_> {
    fn chain(&self, dot: &Dot) -> Result<Option<Chain>, StoreError> {
        Ok(self.read_store(|store| store.event(dot).map(|stored| stored.chain)))
    }

    fn last_hello(&self, _: &str) -> Result<Option<Hello>, StoreError> {
        Ok(None)
    }

    fn store_hello(&self, _: &str, _: &Hello) -> Result<(), StoreError> {
        Ok(())
    }

    /// Does nothing: `World::news` notifies sessions of commits, late or never.
    fn listen(&self, _: Weak<Listener>) {}
}

/// Snapshot of a disk.
struct ReadSnapshot<'a> {
    store: &'a Store,
    mutation: Mutation,
    /// The site whose events a planted fault leaves out.
    suppressed: Option<SiteId>,
}

impl Snapshot for ReadSnapshot<'_> {
    type Error = StoreError;

    fn heads(&self) -> Result<Vec<(LaneKey, Seq)>, StoreError> {
        let lanes = self.store.lanes.iter().filter(|(lane, _)| self.suppressed != Some(lane.site));
        Ok(lanes.filter_map(|(lane, events)| Some((*lane, events.last()?.dot.seq))).collect())
    }

    fn stream_name(&self, stream: StreamId) -> Result<Option<String>, StoreError> {
        Ok(self.store.known.get(&stream).map(|name| name.to_string()))
    }

    fn events(&self, lane: &LaneKey, from: Seq, to: Seq, bytes_max: u64) -> Result<Vec<Event>, StoreError> {
        // Few events at a time, so that fetching in several pieces is tested.
        const EVENTS_AT_ONCE: usize = 16;
        let Some(events) = self.store.lanes.get(lane) else { return Ok(Vec::new()) };
        let to = if self.mutation == Mutation::ReadCutShort { to.saturating_sub(1) } else { to };
        let range = from.saturating_sub(1) as usize..(to as usize).min(events.len());
        let (mut bytes, mut found) = (0, Vec::new());
        for event in events.get(range).unwrap_or_default().iter().take(EVENTS_AT_ONCE) {
            bytes += gundb_replication::session::sender::bytes_of(event);
            found.push(Event::clone(event));
            if bytes >= bytes_max {
                break;
            }
        }
        Ok(found)
    }

    fn spans(&self, site: SiteId, run: Run, transactions: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>, StoreError> {
        if self.mutation == Mutation::SpanLost {
            return Ok(Vec::new());
        }
        let span = |&xact: &Hlc| Some((xact, *self.store.spans.get(&TransactionId { site, run, xact })?));
        Ok(transactions.iter().filter_map(span).collect())
    }

    fn epochs(&self, epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>, StoreError> {
        let record = |&epoch: &Epoch| Some(EpochRecord { epoch, clock: (**self.store.epochs.get(&epoch)?).clone() });
        Ok(epochs.iter().filter_map(record).collect())
    }
}

/// Answers a query, with the faults that are planted in reading.
fn read(store: &Store, query: &Query, mutation: Mutation) -> Result<Page, StoreError> {
    let suppressed = match query {
        Query::Next { scope, .. } if mutation == Mutation::OwnEventsSuppressed => Some(scope.receiver.0),
        _ => None,
    };
    let mut query = query.clone();
    if let Query::Next { after, .. } = &mut query
        && mutation == Mutation::Echo
    {
        *after = after.iter().filter(|dot| dot.site == store.site).collect();
    }
    let mut page = gundb_replication::read(&ReadSnapshot { store, mutation, suppressed }, &query)?;
    if let Page::Transactions { transactions, .. } = &mut page
        && mutation == Mutation::OrderOfFirstStamps
    {
        transactions.sort_by_key(|transaction: &Transaction| (transaction.id.xact, transaction.id));
    }
    Ok(page)
}
