//! Epochs as a site keeps them: which are deleted and how they are packed, over random histories.

use std::collections::{BTreeMap, BTreeSet};

use crate::strategies::{any_clock, any_dot, cases, lane, site, stream};
use gundb_core::epochs::{Baselines, EpochBlock, EpochNumbers, StoredEpoch, pack};
use gundb_core::{Clock, Dot, Hlc};
use proptest::prelude::*;

const MINUTE_MS: u64 = 60_000;

/// An event in a site's history.
#[derive(Debug, Clone)]
enum Act {
    /// Time passes.
    Wait { ms: u64 },
    /// A transaction begins.
    Begin,
    /// An open transaction appends an event.
    Append { transaction: usize },
    /// An open transaction ends.
    End { transaction: usize, commits: bool },
    /// A transaction applies an event of another site. Open transactions append meanwhile, and again between its commit
    /// and the moment at which all know of it.
    Apply { commits: bool, appends: [Option<usize>; 2] },
}

fn any_act() -> impl Strategy<Value = Act> {
    prop_oneof![
        3 => (0..40_000u64).prop_map(|ms| Act::Wait { ms }),
        2 => Just(Act::Begin),
        2 => (0..4usize).prop_map(|transaction| Act::Append { transaction }),
        2 => (0..4usize, any::<bool>()).prop_map(|(transaction, commits)| Act::End { transaction, commits }),
        6 => (proptest::bool::weighted(0.9), any::<[Option<usize>; 2]>()).prop_map(|(commits, appends)| Act::Apply { commits, appends }),
    ]
}

/// A run of a site as PostgreSQL keeps it: a table of epochs, and the numbers in shared memory.
#[derive(Default)]
struct Site {
    now: u64,
    numbers: EpochNumbers,
    kept: BTreeMap<u64, StoredEpoch>,
    /// All epochs that ever existed.
    all: BTreeMap<u64, StoredEpoch>,
    /// Epochs that the events of open transactions refer to.
    open: Vec<Vec<u64>>,
    committed: BTreeSet<u64>,
}

impl Site {
    fn stamp(&self) -> Hlc {
        Hlc::new(1_800_000_000_000 + self.now, 0).unwrap()
    }

    fn append(&mut self, transaction: usize) {
        let count = self.open.len().max(1);
        if let Some(open) = self.open.get_mut(transaction % count) {
            open.push(self.numbers.refer());
        }
    }

    fn act(&mut self, act: &Act) {
        match act {
            Act::Wait { ms } => self.now += ms,
            Act::Begin => self.open.push(Vec::new()),
            Act::Append { transaction } => self.append(*transaction),
            Act::End { transaction, commits } if *transaction < self.open.len() => {
                let named = self.open.remove(*transaction);
                self.committed.extend(named.into_iter().filter(|_| *commits));
            }
            Act::End { .. } => {}
            Act::Apply { commits, appends: [before, after] } => {
                self.now += 1;
                let last = self.kept.last_key_value().unwrap().1.clone();
                let unused = self.numbers.unused(last.since.unwrap());
                let number = self.numbers.draw();
                before.iter().for_each(|transaction| self.append(*transaction));
                if !commits {
                    return self.numbers.give_back(number);
                }
                if let Some((unused, since)) = unused
                    && self.kept.get(&unused).is_some_and(|epoch| epoch.since >= Some(since))
                {
                    self.kept.remove(&unused);
                }
                let mut clock = last.clock;
                clock.advance(&Dot::new(site(2), stream(1), lane(7, 0), number).unwrap());
                let epoch = StoredEpoch { number, since: Some(self.stamp()), clock };
                self.kept.insert(number, epoch.clone());
                self.all.insert(number, epoch);
                after.iter().for_each(|transaction| self.append(*transaction));
                self.numbers.publish(number);
            }
        }
    }

    /// The last epoch that had begun before a time.
    fn at(epochs: &BTreeMap<u64, StoredEpoch>, at: Hlc) -> Option<&StoredEpoch> {
        epochs.values().rfind(|epoch| epoch.since < Some(at))
    }
}

#[derive(Default)]
struct StoredBaselines(BTreeMap<u64, Clock>);

impl Baselines for StoredBaselines {
    type Error = ();

    fn around(&self, id: u64) -> Result<Vec<(u64, Clock)>, ()> {
        let near = self.0.range(..=id).next_back().into_iter().chain(self.0.range(id + 1..).next());
        Ok(near.map(|(id, clock)| (*id, clock.clone())).collect())
    }

    fn add(&mut self, id: u64, clock: &Clock) -> Result<(), ()> {
        assert!(self.0.values().all(|other| other.len() != clock.len()));
        self.0.insert(id, clock.clone());
        Ok(())
    }
}

/// Adds 300 lanes to a clock.
fn large(mut clock: Clock) -> Clock {
    clock.extend((1..=300).map(|run| Dot::new(site(2), stream(1), lane(run, 0), 2).unwrap()));
    clock
}

proptest! {
    #![proptest_config(cases(100))]

    #[test]
    fn new_lanes_of_a_large_clock_are_read_back(steps in prop::collection::vec(any_clock(), 2..10)) {
        let mut clock = large(Clock::new());
        let epochs = steps.iter().zip(0..).map(|(applied, number)| {
            clock = clock.join(applied);
            StoredEpoch { number, since: None, clock: clock.clone() }
        });
        check(epochs.collect())?;
    }

    #[test]
    fn relative_blocks_are_read_back_and_damage_causes_no_panic(
        blocks in prop::collection::vec((any_clock(), any::<Vec<u8>>(), any::<(prop::sample::Index, u8)>()), 2..10),
    ) {
        let mut baselines = StoredBaselines::default();
        for (clock, later, (place, damage)) in blocks {
            let block = EpochBlock { first: StoredEpoch { number: 3, since: None, clock: large(clock) }, later };
            prop_assert_eq!(EpochBlock::baseline_of(&block.encode()), None);
            let mut bytes = block.encode_relative(&mut baselines).unwrap().unwrap();
            let baseline = &baselines.0[&EpochBlock::baseline_of(&bytes).unwrap()];
            prop_assert_eq!(&EpochBlock::decode_relative(3, &bytes, baseline)?, &block);
            let place = place.index(bytes.len() - block.later.len());
            prop_assert!(EpochBlock::decode_relative(3, &bytes[..place], baseline).is_err());
            bytes[place] = damage;
            let _ = EpochBlock::decode_relative(3, &bytes, baseline).map(|block| block.epochs());
        }
    }

    #[test]
    fn no_event_loses_its_epoch_and_each_minute_keeps_its_last(acts in prop::collection::vec(any_act(), 1..120)) {
        let mut site = Site::default();
        let first = StoredEpoch { number: 0, since: Some(site.stamp()), clock: Clock::new() };
        (site.kept, site.all) = (BTreeMap::from([(0, first.clone())]), BTreeMap::from([(0, first)]));
        for act in &acts {
            site.act(act);
            // Epochs that the next stamp, open transactions and committed events refer to.
            let named = site.open.iter().flatten().chain(&site.committed);
            for number in named.copied().chain([site.numbers.published()]) {
                prop_assert!(site.kept.contains_key(&number), "epoch {number} is missing");
            }
        }
        let begun = site.all[&0].since.unwrap().millis() / MINUTE_MS;
        for minute in begun..=site.stamp().millis() / MINUTE_MS {
            let at = Hlc::new(minute * MINUTE_MS, 0).unwrap();
            prop_assert_eq!(Site::at(&site.kept, at), Site::at(&site.all, at));
        }
    }

    #[test]
    fn packed_epochs_are_read_back(
        steps in prop::collection::vec((0..5u64, 0..3_000u64, prop::collection::vec(any_dot(), 0..4)), 1..60),
        own in any::<bool>(),
        from in any_clock(),
    ) {
        let (mut number, mut ms, mut clock) = (0, 1_800_000_000_000, from);
        let epochs = steps.into_iter().map(|(skipped, after_ms, applied)| {
            number += 1 + skipped;
            ms += after_ms;
            clock.extend(applied);
            StoredEpoch { number, since: own.then(|| Hlc::new(ms, 0).unwrap()), clock: clock.clone() }
        });
        check(epochs.collect())?;
    }

    #[test]
    fn epochs_that_no_site_writes_are_packed_too(clocks in prop::collection::vec((0..50u64, any_clock()), 1..40)) {
        let mut epochs = BTreeMap::new();
        for (number, clock) in clocks {
            epochs.insert(number, StoredEpoch { number, since: None, clock });
        }
        check(epochs.into_values().collect())?;
    }

    #[test]
    fn arbitrary_bytes_decode_to_epochs_or_an_error(bytes in prop::collection::vec(any::<u8>(), 0..200), clock in any_clock()) {
        let mut block = EpochBlock::from(StoredEpoch { number: 1, since: None, clock });
        block.later = bytes.clone();
        let _ = (block.epochs(), block.find(&BTreeSet::from([7])), block.around(Hlc::MAX), block.with_epochs(vec![]));
        let _ = EpochBlock::decode(1, &bytes);
    }
}

fn own_epochs(epochs: &[StoredEpoch]) -> bool {
    epochs.iter().all(|epoch| epoch.since.is_some())
}

fn check(epochs: Vec<StoredEpoch>) -> Result<(), TestCaseError> {
    let blocks = pack(epochs.clone());
    let read = blocks.iter().flat_map(|block| block.epochs().unwrap()).collect::<Vec<_>>();
    prop_assert_eq!(&read, &epochs);
    // Pack again with epochs that were left out at first, as when an epoch arrives late.
    let (late, early): (Vec<_>, Vec<_>) = epochs.iter().cloned().partition(|epoch| epoch.number % 3 == 0);
    if let [early] = pack(early).as_slice() {
        prop_assert_eq!(&early.clone().with_epochs(late).unwrap(), &blocks);
    }
    if own_epochs(&epochs) {
        for (epoch, next) in epochs.iter().zip(&epochs[1..]) {
            let stamp = next.since.unwrap();
            let block = blocks.iter().rfind(|block| block.first.number <= epoch.number).unwrap();
            let around = block.around(stamp).unwrap();
            let before = epochs.iter().rfind(|epoch| epoch.since < Some(stamp)).map(|epoch| epoch.number);
            prop_assert!(before.is_none_or(|before| before < block.first.number || around.contains(&before)));
        }
    }
    for epoch in &epochs {
        let block = blocks.iter().rfind(|block| block.first.number <= epoch.number).unwrap();
        prop_assert_eq!(block.find(&BTreeSet::from([epoch.number])).unwrap(), vec![epoch.clone()]);
    }
    // Add the epochs one by one, as an edge node does, and encode the blocks.
    let mut grown: Vec<EpochBlock> = Vec::new();
    for epoch in &epochs {
        match grown.pop() {
            Some(last) => grown.extend(last.with_epochs(vec![epoch.clone()]).unwrap()),
            None => grown.push(EpochBlock::from(epoch.clone())),
        }
    }
    prop_assert_eq!(&grown, &blocks);
    for mut block in blocks {
        let decoded = EpochBlock::decode(block.first.number, &block.encode()).unwrap();
        block.first.since = None;
        prop_assert_eq!(decoded, block);
    }
    Ok(())
}

#[test]
fn an_epoch_takes_few_bytes_however_many_sites_there_are() {
    let place = |site_number: u8, seq| Dot::new(site(site_number), stream(1), lane(7, 0), seq).unwrap();
    let mut clock: Clock = (0..100).map(|number| place(number, 1_000_000)).collect();
    let mut epochs = Vec::new();
    for number in 1..=100 {
        (0..4).for_each(|site| clock.advance(&place(site, 1_000_000 + number)));
        epochs.push(StoredEpoch { number, since: None, clock: clock.clone() });
    }
    let blocks = pack(epochs);
    assert_eq!((blocks.len(), blocks[0].later.len()), (1, 99 * 10));
}

#[test]
fn epoch_block_encoding_is_stable() {
    let place = |site_number: u8, seq| Dot::new(site(site_number), stream(1), lane(7, 0), seq).unwrap();
    let epoch = |number, ms, dots: &[Dot]| StoredEpoch {
        number,
        since: Some(Hlc::new(ms, 0).unwrap()),
        clock: dots.iter().copied().collect(),
    };
    let blocks = pack(vec![
        epoch(3, 1_000, &[place(1, 5)]),
        epoch(4, 1_300, &[place(1, 7)]),
        epoch(9, 1_301, &[place(1, 7), place(2, 1)]),
    ]);
    let expected = [
        vec![0, 0b11, 0xac, 0x02, 0, 2],
        vec![4, 0b11, 1, 1],
        site(2).0.as_bytes().to_vec(),
        stream(1).0.as_bytes().to_vec(),
        lane(7, 0).to_bits().to_be_bytes().to_vec(),
        vec![1],
    ];
    assert_eq!(blocks.iter().map(|block| block.later.clone()).collect::<Vec<_>>(), [expected.concat()]);
}
