//! Sites that share the values of a sequence.

use std::collections::BTreeSet;

use gundb_core::SiteId;
use gundb_core::tracked::key_blocks::{Block, Entry, KEY_MAX, Ledger, Situation};

use super::network::site_id;
use super::seeds;
use crate::world::Chance;

const INTEGER_MAX: i64 = i32::MAX as i64;
const MINUTE_MS: u64 = 60_000;

#[derive(Clone, Default)]
struct Site {
    /// Indexes of the entries that the site holds.
    held: BTreeSet<usize>,
    ledger: Ledger,
    position: i64,
    is_restored: bool,
}

struct Sequence {
    /// All entries in total order, with their authors and times.
    entries: Vec<(SiteId, u64, Entry)>,
    sites: Vec<Site>,
    members: Vec<SiteId>,
    now_ms: u64,
}

impl Sequence {
    /// Returns sites of which the first has claimed all keys.
    fn new(sites: usize, last: i64) -> Sequence {
        let sites = vec![Site::default(); sites];
        let mut sequence = Sequence { entries: Vec::new(), sites, members: Vec::new(), now_ms: 0 };
        sequence.append(0, Entry::Claim(Block { first: 1, last }));
        sequence
    }

    fn append(&mut self, site: usize, entry: Entry) {
        self.sites[site].held.insert(self.entries.len());
        self.sites[site].ledger.record(site_id(site), self.now_ms, entry);
        self.entries.push((site_id(site), self.now_ms, entry));
    }

    /// Gives a site more entries, and lets it make its own.
    fn receive(&mut self, site: usize, entries: impl IntoIterator<Item = usize>) {
        let Site { held, ledger, .. } = &mut self.sites[site];
        held.extend(entries);
        *ledger = Ledger::default();
        held.iter().map(|at| self.entries[*at]).for_each(|(site, at_ms, entry)| ledger.record(site, at_ms, entry));
        for _ in 0..1_000 {
            let Site { ref ledger, position, is_restored, .. } = self.sites[site];
            let (members, now_ms) = (&self.members[..], self.now_ms);
            let situation = Situation { site: site_id(site), position, members, may_give: !is_restored, now_ms };
            let Some(entry) = ledger.next_entry(&situation) else { return };
            self.append(site, entry);
        }
        panic!("site {site} makes entries without end");
    }

    /// Exchanges entries until no site makes any more.
    fn rest(&mut self) {
        for _ in 0..50 {
            let before = self.entries.len();
            self.now_ms += MINUTE_MS;
            (0..self.sites.len()).for_each(|site| self.receive(site, 0..self.entries.len()));
            if self.entries.len() == before {
                return;
            }
        }
        panic!("the sites do not come to rest");
    }

    fn next_key(&mut self, site: usize) -> Option<i64> {
        let Site { ledger, position, .. } = &mut self.sites[site];
        let block = ledger.current(site_id(site), *position).filter(|block| block.last != *position)?;
        *position = if block.contains(*position) { *position + 1 } else { block.first };
        Some(*position)
    }
}

fn assert_disjoint(ledger: &Ledger, sites: usize, seed: u64) {
    let mut blocks: Vec<_> = (0..sites).flat_map(|site| ledger.blocks(site_id(site))).collect();
    blocks.sort();
    assert!(blocks.iter().all(|block| 0 < block.first && block.first <= block.last), "seed {seed}: {blocks:?}");
    assert!(blocks.windows(2).all(|pair| pair[0].last < pair[1].first), "seed {seed}: {blocks:?}");
}

#[test]
fn second_site_begins_at_20_000_001() {
    for (last, position) in [(INTEGER_MAX, 0), (INTEGER_MAX, 1042), (KEY_MAX, 1042)] {
        let mut sequence = Sequence::new(3, last);
        sequence.sites[0].position = position;
        sequence.rest();
        assert_eq!([0, 1, 2].map(|site| sequence.next_key(site).unwrap()), [position + 1, 20_000_001, 30_000_001]);
    }
}

#[test]
fn cut_off_sites_never_use_a_key_twice_and_come_to_rest() {
    for seed in seeds(100) {
        println!("seed {seed}");
        let mut chance = Chance(seed);
        let (sites, last) = (2 + chance.below(6), [300, 1_000, 10_000, 32_767][chance.below(4)]);
        let (mut sequence, mut used) = (Sequence::new(sites, last), BTreeSet::new());
        sequence.members = (0..chance.below(sites + 1)).map(site_id).collect();
        for _ in 0..200 {
            let site = chance.below(sites);
            sequence.now_ms += chance.below(3_000) as u64;
            sequence.receive(site, sequence.sites[chance.below(sites)].held.clone());
            for key in (0..chance.below(40)).map_while(|_| sequence.next_key(site)) {
                assert!(key <= last && used.insert(key), "seed {seed}: key {key}");
            }
        }
        sequence.rest();
        assert_disjoint(&sequence.sites[0].ledger, sites, seed);
        assert!(last < 10_000 || (0..sites).all(|site| sequence.next_key(site).is_some()), "seed {seed}");
    }
}

#[test]
fn three_hundred_sites_get_keys_of_an_integer_sequence() {
    for members in [0, 300] {
        let mut sequence = Sequence::new(300, INTEGER_MAX);
        sequence.members = (0..members).map(site_id).collect();
        sequence.rest();
        let ledger = &sequence.sites[0].ledger;
        assert_disjoint(ledger, 300, 0);
        let keys = |site| ledger.blocks(site_id(site)).iter().map(|block| block.last - block.first + 1).sum::<i64>();
        let fewest = (0..300).map(keys).min().unwrap();
        assert!(fewest >= 10_000, "a site has {fewest} keys");
    }
}

#[test]
fn gift_just_below_a_used_block_is_not_lost() {
    let mut sequence = Sequence::new(3, INTEGER_MAX);
    sequence.append(0, Entry::Gift(site_id(1), Block { first: 1_001, last: 2_000 }));
    sequence.append(0, Entry::Gift(site_id(1), Block { first: 501, last: 1_000 }));
    sequence.sites[1].position = 2_000;
    sequence.receive(1, 0..3);
    assert_eq!(sequence.next_key(1), Some(501));
}

#[test]
fn later_claim_extends_the_block() {
    let mut sequence = Sequence::new(1, INTEGER_MAX);
    sequence.append(0, Entry::Claim(Block { first: 1, last: KEY_MAX }));
    assert_eq!(sequence.sites[0].ledger.blocks(site_id(0)), [Block { first: 1, last: KEY_MAX }]);
}

#[test]
fn restored_giver_waits_for_its_lost_gifts() {
    let mut sequence = Sequence::new(3, INTEGER_MAX);
    let backup = Site { is_restored: true, ..sequence.sites[0].clone() };
    let ask = |sequence: &mut Sequence, site| {
        for (from, to) in [(0, site), (site, 0), (0, site)] {
            sequence.receive(to, sequence.sites[from].held.clone());
        }
        sequence.next_key(site)
    };
    assert_eq!(ask(&mut sequence, 1), Some(20_000_001));
    sequence.sites[0] = backup;
    assert_eq!(ask(&mut sequence, 2), None);
    sequence.receive(0, sequence.sites[1].held.clone());
    sequence.sites[0].is_restored = false;
    assert_eq!(ask(&mut sequence, 2), Some(30_000_001));
}

#[test]
fn keys_that_a_restored_site_spends_or_gives_in_vain_are_not_free_again() {
    let (gift, overlapping) = (Block { first: 81, last: 100 }, Block { first: 51, last: 100 });
    for entry in [Entry::Spent(overlapping), Entry::Gift(site_id(2), overlapping)] {
        let mut sequence = Sequence::new(1, 100);
        sequence.append(0, Entry::Gift(site_id(1), gift));
        sequence.append(0, entry);
        let blocks = [0, 1, 2].map(|site| sequence.sites[0].ledger.blocks(site_id(site)).to_vec());
        assert_eq!(blocks, [vec![Block { first: 1, last: 50 }], vec![gift], vec![]]);
    }
}

#[test]
fn invalid_and_extreme_entries_leave_each_key_one_owner() {
    const KEYS: [i64; 11] = [i64::MIN, -1, 0, 1, 2, 17, INTEGER_MAX, KEY_MAX, i64::MAX - 99, i64::MAX - 1, i64::MAX];
    for seed in seeds(300) {
        let (mut chance, mut ledger) = (Chance(seed), Ledger::default());
        for _ in 0..60 {
            let [first, last, position] = [(); 3].map(|()| KEYS[chance.below(KEYS.len())]);
            let [site, other] = [(); 2].map(|()| site_id(chance.below(3)));
            let (block, now_ms) = (Block { first, last }, [0, MINUTE_MS, u64::MAX][chance.below(3)]);
            let entries = [Entry::Claim(block), Entry::Request, Entry::Gift(other, block), Entry::Spent(block)];
            ledger.record(site, now_ms, entries[chance.below(4)]);
            if let Some(entry) =
                ledger.next_entry(&Situation { site, position, members: &[other], may_give: true, now_ms })
            {
                ledger.record(site, now_ms, entry);
            }
            assert!(!ledger.has_young_request(site, u64::MAX), "seed {seed}");
            assert_disjoint(&ledger, 3, seed);
        }
    }
}
