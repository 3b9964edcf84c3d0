//! The interface of a store that keeps signatures, and the leaves of its events.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use gundb_core::apply::Problem;
use gundb_core::hole::Hole;
use gundb_core::retention::Window;
use gundb_core::{Chain, Clock, Dot, Epoch, EpochRecord, Event, Hlc, LaneKey, Run, Seq, SiteId, Transaction};
use gundb_trust::signatures::{Hash, Leaf, context, outline_hash};
use gundb_trust::{Change, Keyring};

/// Maximum number of epochs that are read at once. Their clocks may be large.
const EPOCHS_AT_ONCE: usize = 16;

/// The fields of an event that its proof depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs, reason = "each is the event's field of that name")]
pub struct Mark {
    pub seq: Seq,
    pub hlc: Hlc,
    pub xact: Hlc,
    pub epoch: u64,
    pub chain: Chain,
    /// Its [`outline_hash`].
    pub outline: Option<Hash>,
}

impl Mark {
    /// Returns the mark of an event.
    pub fn of(event: &Event) -> Mark {
        let Event { dot, hlc, xact, epoch, chain, .. } = *event;
        Mark { seq: dot.seq, hlc, xact, epoch, chain, outline: outline_hash(event) }
    }
}

/// Read access to a store with signatures, as of one moment.
pub trait SignedLog: Keyring {
    /// Returns the clock of all events held. It is asked for each delivery.
    fn held(&self) -> Result<Clock, Self::Error> {
        self.clock()
    }
    /// Returns those of these events of a lane that are held, in their order.
    fn marks(&self, lane: &LaneKey, seqs: RangeInclusive<Seq>) -> Result<Vec<Mark>, Self::Error>;
    /// Does the same as [`Snapshot::spans`](crate::Snapshot::spans).
    fn spans(&self, site: SiteId, run: Run, transactions: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>, Self::Error>;
    /// Returns the clocks of those epochs that are stored.
    fn epochs(&self, epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>, Self::Error>;
    /// Returns the bytes that [`Writes::blocks`] last had for a block of a lane.
    fn proofs(&self, lane: &LaneKey, block: u64) -> Result<Option<Vec<u8>>, Self::Error>;
    /// Returns the other sites whose definitions count here.
    fn definers(&self) -> Result<BTreeSet<SiteId>, Self::Error>;
    /// Returns [`Window::all`] of this site.
    fn own_windows(&self) -> Result<Vec<Window>, Self::Error> {
        Ok(Vec::new())
    }
}

/// Changes that a store makes in the transaction in which it has asked for them.
#[derive(Clone, Default)]
pub struct Writes {
    /// The proofs of blocks of lanes, in place of the stored ones. An empty block is deleted.
    pub blocks: BTreeMap<(LaneKey, u64), Vec<u8>>,
    /// Notes to store, and [`Change::ReviewSessions`].
    pub changes: Vec<Change>,
    /// Holes, each in place of one with the same anchor. A missing one replaces none. If both are taken, the
    /// lower `first` stays, since a waiting anchor may rely on it.
    pub holes: Vec<Hole>,
    /// Refused events.
    pub evidence: Vec<Evidence>,
}

/// A refused event, with the peer that has brought it.
#[derive(Debug, Clone)]
pub struct Evidence {
    /// The event.
    pub dot: Dot,
    /// Its chain.
    pub chain: Chain,
    /// The reason of the refusal.
    pub problem: Problem,
    /// The reason for people, which names the peer.
    pub reason: String,
    /// The event's transaction or part; None if the store has kept that already, with another reason.
    pub transaction: Option<Transaction>,
}

/// The hashes of epochs. The first that is known of an epoch stays.
#[derive(Debug, Default)]
pub(super) struct Contexts(BTreeMap<Epoch, Hash>);

impl Contexts {
    pub fn add(&mut self, records: &[EpochRecord]) {
        for record in records {
            self.0.entry(record.epoch).or_insert_with(|| context(record));
        }
    }

    /// Adds those of these epochs that are stored.
    pub fn read<L: SignedLog>(&mut self, log: &L, epochs: impl Iterator<Item = Epoch>) -> Result<(), L::Error> {
        let mut last = None;
        let new = epochs.filter(|epoch| last.replace(*epoch) != Some(*epoch) && !self.0.contains_key(epoch));
        for some in Vec::from_iter(BTreeSet::from_iter(new)).chunks(EPOCHS_AT_ONCE) {
            self.add(&log.epochs(&some.iter().copied().collect())?);
        }
        Ok(())
    }

    pub fn get(&self, epoch: &Epoch) -> Option<Hash> {
        self.0.get(epoch).copied()
    }

    /// Returns the leaves of events of a lane, up to the first whose epoch is not known.
    pub fn leaves<L: SignedLog>(&mut self, log: &L, lane: &LaneKey, marks: &[Mark]) -> Result<Vec<Leaf>, L::Error> {
        let epoch = |mark: &Mark| Epoch { site: lane.site, run: lane.lane.run(), number: mark.epoch };
        let groups = || marks.chunk_by(|a, b| a.epoch == b.epoch);
        self.read(log, groups().filter_map(<[Mark]>::first).map(epoch))?;
        let mut leaves = Vec::with_capacity(marks.len());
        for (context, group) in groups().map_while(|group| Some((self.get(&epoch(group.first()?))?, group))) {
            leaves.extend(group.iter().map(|mark| Leaf::new(mark.chain, context, mark.outline)));
        }
        Ok(leaves)
    }

    /// Returns the leaves of stored events; None unless all are held.
    pub fn stored_leaves<L: SignedLog>(
        &mut self,
        log: &L,
        lane: &LaneKey,
        seqs: RangeInclusive<Seq>,
    ) -> Result<Option<Vec<Leaf>>, L::Error> {
        let marks = if seqs.is_empty() { Vec::new() } else { log.marks(lane, seqs.clone())? };
        Ok(Some(self.leaves(log, lane, &marks)?).filter(|leaves| leaves.len() == seqs.count()))
    }
}

/// Returns the hash after events, given the hash before them and their ends.
pub(super) fn hash_after(before: Hash, leaves: &[Leaf], ends: &[u64]) -> Hash {
    leaves.iter().zip(ends).fold(before, |hash, (leaf, end)| leaf.step(&hash, *end))
}
