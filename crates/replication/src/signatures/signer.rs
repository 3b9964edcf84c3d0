//! The proofs for a page: new ones for this site's events, and stored ones, cut to the page, for those of others.
//!
//! Invariant: a stored proof is sent only if the events that are held give its hash.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::bundle::{Bundle, SignedBundle};
use gundb_core::hole::Hole;
use gundb_core::stream_name::system_stream;
use gundb_core::{Clock, Dot, Event, Hlc, LaneKey, Seq, SiteId};
use gundb_trust::signatures::{
    Announcement, Author, BLOCK, Gap, Hash, LaneProof, Leaf, START, SigningKey, block_of, declaration_id, lane_of,
};

use super::Signatures;
use super::block::{self, StoredProof};
use super::log::{Contexts, Mark, SignedLog, Writes, hash_after};
use crate::Store;
use crate::replication_set::{Page, Query};

/// Maximum number of blocks of held events that one bundle proves.
const GAP_BLOCKS_MAX: u64 = 64;
/// Bytes of a bundle's limit for which it proves one such block.
const BYTES_FOR_GAP_BLOCK: u64 = 8 << 10;
/// Maximum number of lanes whose last hash is remembered.
const LANES_MAX: usize = 10_000;

/// The state of signing for one session, or one export. The default signs nothing.
#[derive(Debug, Default)]
pub struct Signer {
    /// The receiver's announcement, less the gaps that were served; None if it reads no signatures.
    receiver: Option<Announcement>,
    /// True if each bundle must be readable by itself.
    is_carried: bool,
    /// This site's key, once the store has given one.
    key: Option<SigningKey>,
    contexts: Contexts,
    /// The hash after the last event that was sent of each lane.
    hashes: BTreeMap<LaneKey, (Seq, Hash)>,
    /// Events that the receiver had before the present page.
    presumed: Clock,
    /// Declarations and definers that were sent, each with an event of that page. Pages can be dropped.
    sent: BTreeMap<Sent, Dot>,
    /// Greatest stamp of the transaction that is sent in parts.
    large_ends: Option<Hlc>,
    /// Maximum number of blocks in `for_gaps`.
    gap_blocks: u64,
    for_page: Signatures,
    for_gaps: Vec<LaneProof>,
    /// The holes of the last page, and those that have last caused a bundle.
    holes: Vec<Hole>,
    told_holes: Vec<Hole>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Sent {
    Declaration(u64),
    Definer(SiteId),
}

/// Consecutive events of a lane, with their [ends](LaneProof::ends).
#[derive(Default)]
struct Segment {
    marks: Vec<Mark>,
    ends: Vec<u64>,
}

type Segments = BTreeMap<LaneKey, Segment>;

impl Segment {
    fn push(&mut self, mark: Mark, greatest: Hlc) {
        if self.marks.last().is_some_and(|last| last.xact == mark.xact) {
            self.goes_on();
        }
        self.ends.push(greatest.to_bits().saturating_sub(mark.hlc.to_bits()) + 1);
        self.marks.push(mark);
    }

    fn goes_on(&mut self) {
        self.ends.last_mut().into_iter().for_each(|end| *end = 0);
    }

    fn read<L: SignedLog>(log: &L, Gap { first, last }: Gap) -> Result<Segment, L::Error> {
        // The next event shows whether the last transaction goes on.
        let marks = log.marks(&lane_of(&first), first.seq..=last + 1)?;
        let spans = log.spans(first.site, first.lane.run(), &marks.iter().map(|mark| mark.xact).collect())?;
        let (spans, mut segment) = (BTreeMap::from_iter(spans), Segment::default());
        marks.into_iter().for_each(|mark| segment.push(mark, spans.get(&mark.xact).copied().unwrap_or(mark.hlc)));
        segment.marks.retain(|mark| mark.seq <= last);
        segment.ends.truncate(segment.marks.len());
        Ok(segment)
    }
}

impl Signer {
    /// Returns the signer for a session with a peer whose hello has this announcement.
    pub fn for_session(announcement: &[u8]) -> Signer {
        Signer { receiver: Announcement::decode(announcement), ..Signer::default() }
    }

    /// Returns the signer for carried bundles. It signs for any receiver, which may be updated before they arrive.
    pub fn for_export(announcement: &[u8]) -> Signer {
        let receiver = Some(Announcement::decode(announcement).unwrap_or_default());
        Signer { receiver, is_carried: true, ..Signer::default() }
    }

    /// Answers a query, and makes the proofs for [`Signer::attach`].
    pub fn read<S: Store + ?Sized>(&mut self, store: &S, query: &Query) -> Result<Page, S::Error> {
        let mut page = store.read(query)?;
        let Some(receiver) = &self.receiver else { return Ok(page) };
        if let Query::Next { after, bytes_max, .. } = query {
            self.gap_blocks = (bytes_max / BYTES_FOR_GAP_BLOCK).clamp(1, GAP_BLOCKS_MAX);
            (self.presumed, self.contexts, self.large_ends) = (after.clone(), Contexts::default(), None);
        }
        if let Page::Transactions { holes, .. } | Page::Large { holes, .. } = &page {
            self.holes.clone_from(holes);
        }
        let is_empty = matches!(&page, Page::Transactions { transactions, .. } if transactions.is_empty());
        if !is_empty || !receiver.gaps.is_empty() {
            if self.key.is_none() {
                self.key = store.signing_key()?;
            }
            store.sign(self, &page)?;
        }
        if let Page::Transactions { held_back, .. } = &mut page {
            // The sender then asks what the receiver holds, and that bundle carries the proofs and the holes.
            *held_back |=
                !self.for_gaps.is_empty() || is_empty && !self.holes.is_empty() && self.holes != self.told_holes;
        }
        Ok(page)
    }

    /// Returns the bytes that the proofs of the last page add to its bundle.
    pub(crate) fn page_bytes(&self) -> u64 {
        self.for_page.encode().len() as u64
    }

    /// Adds the proofs to the bundle of the last page, or to one without events.
    pub fn attach(&mut self, bundle: Bundle) -> SignedBundle {
        let mut signatures = Signatures::default();
        if !bundle.transactions.is_empty() {
            signatures = std::mem::take(&mut self.for_page);
        }
        if self.large_ends.is_none() {
            signatures.proofs.append(&mut self.for_gaps);
        }
        if !self.holes.is_empty() {
            let events = bundle.transactions.iter().flat_map(|transaction| &transaction.events);
            let sent = BTreeSet::from_iter(events.map(|event| event.dot));
            signatures.holes.extend(self.holes.iter().filter(|hole| !hole.is_taken() || sent.contains(&hole.anchor)));
            self.told_holes.clone_from(&self.holes);
        }
        SignedBundle { bundle, signatures: signatures.encode(), backlog: 0 }
    }

    /// Makes the proofs for a page. [`Store::sign`] calls this.
    pub fn sign<L: SignedLog>(&mut self, log: &L, page: &Page) -> Result<(), L::Error> {
        let mut lanes = Segments::new();
        let mut add = |events: &[Event], greatest| {
            for event in events {
                lanes.entry(lane_of(&event.dot)).or_default().push(Mark::of(event), greatest);
            }
        };
        match page {
            Page::Transactions { transactions, epochs, .. } => {
                self.contexts.add(epochs);
                transactions.iter().for_each(|transaction| add(&transaction.events, transaction.greatest_stamp()));
                self.serve_gaps(log)?;
            }
            Page::Large { ends, epochs, .. } => {
                self.large_ends = Some(*ends);
                self.contexts.add(epochs);
            }
            Page::Part { events, ranges_left } => {
                add(events, self.large_ends.unwrap_or(Hlc::MIN));
                ranges_left.first().and_then(|range| lanes.get_mut(&range.lane)).into_iter().for_each(Segment::goes_on);
            }
        }
        let proofs = self.prove(log, &lanes)?.into_iter().map(|(proof, _)| proof).collect();
        self.for_page = Signatures { proofs, definers: Some(BTreeSet::new()), ..Signatures::default() };
        let mut last_site = None;
        for (lane, segment) in &lanes {
            let Some(first) = segment.marks.first().map(|mark| dot(lane, mark.seq)) else { continue };
            if last_site.replace(lane.site) != Some(lane.site) {
                self.declare(log, first)?;
            }
        }
        self.name_definers(log, &lanes)
    }

    /// Returns true if the page with this event must carry something.
    fn is_due(&mut self, sent: Sent, event: Dot) -> bool {
        let is_due = self.is_carried || self.sent.get(&sent).is_none_or(|dot| !self.presumed.covers(dot));
        self.sent.extend(is_due.then_some((sent, event)));
        is_due
    }

    /// Adds the declarations of an event's author that the receiver may lack.
    fn declare<L: SignedLog>(&mut self, log: &L, event: Dot) -> Result<(), L::Error> {
        let own = self.key.as_ref().filter(|_| event.site == log.site()).map(|key| key.declaration_id);
        let author = if own.is_none() { Author::read(log, event.site)? } else { Author::default() };
        // A site that knows of no declaration takes the events whose proofs this one lacks.
        if author.keys.len() == 1 && !author.gaps(log)?.is_empty() {
            return Ok(());
        }
        let mut ids = Vec::from_iter(author.declaration_ids.iter().copied().chain(own));
        ids.retain(|id| self.receiver.as_ref().is_some_and(|receiver| !receiver.declarations.contains(id)));
        ids.retain(|id| self.is_due(Sent::Declaration(*id), event));
        if !ids.is_empty() {
            let all = match own {
                Some(_) => self.key.iter().map(|key| key.declaration.clone()).collect(),
                None => author.declarations(log)?,
            };
            self.for_page.declarations.extend(all.into_iter().filter(|bytes| ids.contains(&declaration_id(bytes))));
        }
        Ok(())
    }

    /// Adds the sites that may define, if the page has definitions.
    fn name_definers<L: SignedLog>(&mut self, log: &L, lanes: &Segments) -> Result<(), L::Error> {
        let system = system_stream();
        let defining = || lanes.iter().filter(|(lane, _)| lane.stream == system);
        let Some(event) = defining().find_map(|(lane, segment)| Some(dot(lane, segment.marks.first()?.seq))) else {
            return Ok(());
        };
        let (authors, mut definers) = (BTreeSet::from_iter(defining().map(|(lane, _)| lane.site)), log.definers()?);
        definers.insert(log.site());
        definers.retain(|site| self.is_due(Sent::Definer(*site), event) || authors.contains(site));
        self.for_page.definers = Some(definers);
        Ok(())
    }

    /// Proves the next events of one site that the receiver holds without signatures.
    fn serve_gaps<L: SignedLog>(&mut self, log: &L) -> Result<(), L::Error> {
        while self.for_gaps.is_empty()
            && let Some(receiver) = self.receiver.as_mut().filter(|receiver| !receiver.gaps.is_empty())
        {
            let (lanes, mut rest) = next_of_gaps(log, &mut receiver.gaps, self.gap_blocks)?;
            self.for_gaps = self.prove(log, &lanes)?.into_iter().map(|(proof, _)| proof).collect();
            // The receiver closes a gap only from its beginning.
            let is_next = |gap: &Gap, proof: &LaneProof| gap.first == Dot { seq: proof.body_last() + 1, ..proof.first };
            rest.take_if(|gap| !self.for_gaps.iter().any(|proof| is_next(gap, proof)));
            self.receiver.iter_mut().for_each(|receiver| receiver.gaps.extend(rest));
        }
        Ok(())
    }

    /// Returns the proofs for events, each with the hash after its body.
    fn prove<L: SignedLog>(&mut self, log: &L, lanes: &Segments) -> Result<Vec<(LaneProof, Hash)>, L::Error> {
        if self.hashes.len() > LANES_MAX {
            self.hashes.clear();
        }
        let (mut own, mut others) = (Vec::new(), Vec::new());
        for (lane, Segment { marks, ends }) in lanes {
            let (leaves, mut done) = (self.contexts.leaves(log, lane, marks)?, 0);
            while let Some(first) = marks.get(done).filter(|_| done < leaves.len()).map(|mark| dot(lane, mark.seq)) {
                let block = (first.seq..=(block_of(first.seq) + 1) * BLOCK).zip(marks.iter().skip(done));
                let in_block = done..leaves.len().min(done + block.take_while(|(seq, mark)| *seq == mark.seq).count());
                let leaves = leaves.get(in_block.clone()).unwrap_or_default();
                if lane.site == log.site() {
                    own.push(self.own_proof(log, first, leaves, ends.get(in_block.clone()).unwrap_or_default())?);
                } else {
                    others.extend(self.stored_proofs(log, first, leaves)?);
                }
                done = in_block.end;
            }
        }
        if let Some(key) = &self.key {
            key.sign(&mut own);
            others.append(&mut own);
        }
        Ok(others)
    }

    fn remembered_before(&self, first: &Dot) -> Option<Hash> {
        self.hashes.get(&lane_of(first)).filter(|(seq, _)| seq + 1 == first.seq).map(|(_, hash)| *hash)
    }

    fn own_proof<L: SignedLog>(
        &mut self,
        log: &L,
        first: Dot,
        leaves: &[Leaf],
        ends: &[u64],
    ) -> Result<(LaneProof, Hash), L::Error> {
        let start = Dot { seq: block_of(first.seq) * BLOCK + 1, ..first };
        let before = match self.remembered_before(&first) {
            _ if first == start => START,
            Some(hash) => hash,
            None => {
                let earlier = Segment::read(log, Gap { first: start, last: first.seq - 1 })?;
                hash_after(START, &self.contexts.leaves(log, &lane_of(&first), &earlier.marks)?, &earlier.ends)
            }
        };
        let (proof, after) = (LaneProof::unsigned(first, before, ends.to_vec()), hash_after(before, leaves, ends));
        self.hashes.insert(lane_of(&first), (proof.last(), after));
        Ok((proof, after))
    }

    /// Returns the proofs for those of these events of one block that have one.
    fn stored_proofs<L: SignedLog>(
        &mut self,
        log: &L,
        mut first: Dot,
        mut leaves: &[Leaf],
    ) -> Result<Vec<(LaneProof, Hash)>, L::Error> {
        let (mut stored, mut proofs) = (block::read(log, &lane_of(&first), block_of(first.seq))?, Vec::new());
        stored.sort_by_key(|one| one.proof.first.seq);
        for one in &stored {
            let start = Dot { seq: first.seq.max(one.proof.first.seq), ..first };
            let Some(rest) = leaves.get((start.seq - first.seq) as usize..) else { break };
            let remembered = self.remembered_before(&start).filter(|_| start != one.proof.first);
            let mut cut = self.cut(log, one, start, rest, remembered)?;
            if cut.is_none() && remembered.is_some() {
                cut = self.cut(log, one, start, rest, None)?;
            }
            if let Some((proof, after)) = cut {
                self.hashes.insert(lane_of(&first), (proof.body_last(), after));
                first.seq = proof.body_last() + 1;
                leaves = rest.get((first.seq - start.seq) as usize..).unwrap_or_default();
                proofs.push((proof, after));
            }
        }
        Ok(proofs)
    }

    /// Cuts a stored proof to the first of these events, as many as it covers.
    fn cut<L: SignedLog>(
        &mut self,
        log: &L,
        stored: &StoredProof,
        first: Dot,
        leaves: &[Leaf],
        before: Option<Hash>,
    ) -> Result<Option<(LaneProof, Hash)>, L::Error> {
        let (lane, whole) = (lane_of(&first), &stored.proof);
        let is_covered =
            |(seq, leaf): &(Seq, &Leaf)| *seq <= whole.body_last() || whole.tail_from(*seq).first() == Some(leaf);
        let count = (first.seq..).zip(leaves).take_while(is_covered).count();
        let Some(body) = leaves.get(..count).filter(|body| !body.is_empty()) else { return Ok(None) };
        let before = match stored.hash_at(first.seq - 1).or(before) {
            Some(hash) => hash,
            None => match self.contexts.stored_leaves(log, &lane, whole.first.seq..=first.seq - 1)? {
                Some(earlier) => hash_after(whole.before, &earlier, &whole.ends),
                None => return Ok(None),
            },
        };
        let next = first.seq + count as u64;
        let Some(mut tail) = self.contexts.stored_leaves(log, &lane, next..=whole.body_last())? else {
            return Ok(None);
        };
        let (after, checked) = (hash_after(before, body, whole.ends_from(first.seq)), next + tail.len() as u64 - 1);
        if stored.hash_at(checked) != Some(hash_after(after, &tail, whole.ends_from(next))) {
            return Ok(None);
        }
        tail.extend(whole.tail_from(checked + 1));
        let mut proof = whole.clone();
        proof.tail = tail;
        proof.begin_at(first.seq, before);
        Ok(Some((proof, after)))
    }
}

fn dot(lane: &LaneKey, seq: Seq) -> Dot {
    Dot { site: lane.site, stream: lane.stream, lane: lane.lane, seq }
}

/// Takes events of one site off a list of gaps. Returns up to `room` blocks, and the rest of a gap that has more.
fn next_of_gaps<L: SignedLog>(
    log: &L,
    gaps: &mut Vec<Gap>,
    mut room: u64,
) -> Result<(Segments, Option<Gap>), L::Error> {
    let (site, mut lanes) = (gaps.last().map(|gap| gap.first.site), BTreeMap::new());
    while let Some(Gap { first, last }) = gaps.pop_if(|gap| room > 0 && Some(gap.first.site) == site) {
        let end = last.min((block_of(first.seq) + room) * BLOCK);
        lanes.insert(lane_of(&first), Segment::read(log, Gap { first, last: end })?);
        if end < last {
            return Ok((lanes, Some(Gap { first: Dot { seq: end + 1, ..first }, last })));
        }
        room -= block_of(end) - block_of(first.seq) + 1;
    }
    Ok((lanes, None))
}

/// Returns the writes by which a copy of a site can pass on the original's events once it is a site of its own. With
/// the original's key it signs them all. Without, it asks its peers for their signatures.
pub fn before_new_identity<L: SignedLog>(log: &L, key: Option<SigningKey>) -> Result<Writes, L::Error> {
    let mut author = Author::read(log, log.site())?;
    author.lacks_all_proofs(log)?;
    if key.is_none() {
        return Ok(Writes { changes: author.into_changes(), ..Writes::default() });
    }
    let (mut gaps, mut writes) = (author.gaps(log)?, Writes::default());
    let mut signer = Signer { key, ..Signer::default() };
    while !gaps.is_empty() {
        let (lanes, rest) = next_of_gaps(log, &mut gaps, GAP_BLOCKS_MAX)?;
        gaps.extend(rest);
        signer.contexts = Contexts::default();
        for (proof, after_body) in signer.prove(log, &lanes)? {
            writes.add_proof(log, StoredProof { proof, after_body }, Seq::MAX)?;
        }
    }
    Ok(writes)
}
