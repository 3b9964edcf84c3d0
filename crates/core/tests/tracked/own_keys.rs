//! The keys that each site may draw from a shared sequence.

use gundb_core::SiteId;
use gundb_core::tracked::key_blocks::{Block, Entry, Ledger, STOPPED};
use gundb_core::tracked::key_entries::{StoredEntry, ledger_of_entries};
use gundb_core::tracked::numbering::{Interleaving, Stride};
use gundb_core::tracked::own_keys::{KeyHolder, SequenceState, SharedSequence, is_maintained, position_after_skip};

use super::network::{PARIS, TOKYO, site_id};

const ALL: Block = Block { first: 1, last: i32::MAX as i64 };

type Done<T = ()> = Result<T, !>;

/// A sequence of the type integer, with the ledger that its site holds.
struct Sequence {
    ledger: Ledger,
    state: SequenceState,
    position: i64,
}

impl Sequence {
    fn new(ledger: &Ledger, number: Option<u32>) -> Sequence {
        let state = SequenceState {
            bounds: ALL,
            type_max: ALL.last,
            increment: 1,
            is_indexed: false,
            stride: None,
            has_schema: true,
            number,
        };
        Sequence { ledger: ledger.clone(), state, position: 1 }
    }
}

impl SharedSequence for Sequence {
    type Error = !;

    fn ledger(&self) -> &Ledger {
        &self.ledger
    }
    fn state(&self) -> SequenceState {
        self.state
    }
    fn now_ms(&self) -> u64 {
        0
    }
    fn position(&self) -> Done<i64> {
        Ok(self.position)
    }
    fn has_rows_in(&self, _: Block) -> Done<bool> {
        Ok(false)
    }
    fn has_rows_ahead(&self, _: Block) -> Done<bool> {
        Ok(false)
    }
    fn may_begin_at_one(&self) -> Done<bool> {
        Ok(self.position == 1)
    }
    fn is_unchanged(&self) -> bool {
        true
    }
    fn is_confined_to(&self, block: Option<Block>) -> bool {
        self.state.bounds == block.unwrap_or(STOPPED)
    }
    fn append(&mut self, site: SiteId, entry: Entry) -> Done {
        self.ledger.record(site, 0, entry);
        Ok(())
    }
    fn append_interleaving(&mut self, site: SiteId, keys: Interleaving, _: &str) -> Done {
        self.ledger.interleave(site, keys);
        Ok(())
    }
    fn hold(&mut self) -> Done {
        Ok(())
    }
    fn follow(&mut self, stride: Option<Stride>) -> Done {
        self.state.stride = stride;
        Ok(())
    }
    fn confine(&mut self, block: Option<Block>) -> Done {
        self.state.bounds = block.unwrap_or(STOPPED);
        if !self.state.bounds.contains(self.position) {
            self.position = self.state.bounds.first;
        }
        Ok(())
    }
    fn pass_rows(&mut self, _: Block) -> Done {
        Ok(())
    }
}

/// Paris has begun the table.
fn holder(site: usize, members: &[SiteId]) -> KeyHolder<'_> {
    KeyHolder {
        site: site_id(site),
        may_claim: site == PARIS,
        may_give: true,
        members,
        interleaved_sites: None,
        schema: "public",
        has_number: true,
    }
}

fn maintained(holder: KeyHolder, mut sequence: Sequence) -> Sequence {
    holder.maintain(&mut sequence).unwrap();
    sequence
}

#[test]
fn lone_site_keeps_all_keys_and_a_joiner_draws_none_before_its_gift() {
    let paris = maintained(holder(PARIS, &[]), Sequence::new(&Ledger::default(), None));
    assert_eq!(paris.state.bounds, ALL);
    for ledger in [&Ledger::default(), &paris.ledger] {
        assert_eq!(maintained(holder(TOKYO, &[]), Sequence::new(ledger, None)).state.bounds, STOPPED);
    }
}

#[test]
fn members_count_in_disjoint_blocks() {
    let members = [site_id(TOKYO)];
    let paris = maintained(holder(PARIS, &members), Sequence::new(&Ledger::default(), None));
    let tokyo = maintained(holder(TOKYO, &[]), Sequence::new(&paris.ledger, None));
    let [here, there] = [paris.state.bounds, tokyo.state.bounds];
    assert!(here.first == 1 && here.last < there.first && there.first < there.last, "{here:?} {there:?}");
    assert_eq!([is_maintained(&paris, site_id(PARIS)), is_maintained(&tokyo, site_id(TOKYO))], [Ok(true), Ok(true)]);
}

#[test]
fn restored_site_gives_no_keys() {
    let members = [site_id(TOKYO)];
    let restored = KeyHolder { may_give: false, ..holder(PARIS, &members) };
    assert_eq!(maintained(restored, Sequence::new(&Ledger::default(), None)).ledger.blocks(members[0]), []);
}

#[test]
fn interleaved_sites_share_no_key_and_one_without_a_number_draws_none() {
    let interleaving = |site| KeyHolder { interleaved_sites: Some(10), ..holder(site, &[]) };
    let paris = maintained(interleaving(PARIS), Sequence::new(&Ledger::default(), Some(0)));
    let tokyo = maintained(interleaving(TOKYO), Sequence::new(&paris.ledger, Some(1)));
    let [here, there] = [paris.state.stride.unwrap(), tokyo.state.stride.unwrap()];
    assert!(here.keys.is_from_one);
    assert!((1..100).all(|key| !(here.has(key) && there.has(key))) && (1..100).any(|key| there.has(key)));
    let unnumbered = maintained(interleaving(TOKYO), Sequence::new(&paris.ledger, None));
    assert_eq!((unnumbered.state.bounds, unnumbered.state.stride), (STOPPED, None));
}

#[test]
fn earlier_claim_of_another_site_takes_nothing_from_the_origin() {
    let claim = |site| StoredEntry {
        site: site_id(site),
        at_ms: 0,
        entry: Entry::Claim(ALL),
        is_trusted: true,
        had_no_keys: false,
    };
    let ledger = ledger_of_entries(vec![claim(TOKYO), claim(PARIS)], Some(site_id(PARIS)));
    assert_eq!(ledger.owner_of(1), Some(site_id(PARIS)));
}

#[test]
fn skip_leaves_half_of_the_remaining_keys() {
    assert_eq!([0, 99, 100].map(|random| position_after_skip(10, 10_000, 100, random)), [110, 209, 110]);
    assert_eq!(position_after_skip(10, 50, 100, 7), 30);
}
