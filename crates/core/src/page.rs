//! Pages of whole transactions, merged from many lanes, for reading, consumers and replication.
//!
//! A state machine without I/O: [`Merge::step`] says what it needs or what comes next; the caller fetches rows and
//! supplies them. The rows stay with the caller, and the merge only gets their coordinates.
//!
//! Invariants: a transaction is returned whole (as far as it is in the lanes being read). Transactions are ordered by
//! their greatest stamps, and the events of each are in total order. `rows_max` is exceeded only by a larger
//! transaction that comes first.
//!
//! The head of each lane is enough: a transaction holds its lane until it ends, so greatest stamps ascend within a
//! lane, and all parts of a transaction are at the heads of their lanes when its turn comes. For a lane whose head is
//! not known yet, the heap has a lower bound of the head's greatest stamp. Rows are only requested when that bound is
//! the smallest, so a page reads no further into a lane than it must.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};

use crate::event::TransactionId;
use crate::hlc::Hlc;
use crate::id::{Lane, Run, Seq, SiteId, StreamId};

/// Index of a lane among those given to [`Merge::new`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LaneIndex(pub usize);

/// Identifies a lane among all lanes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LaneKey {
    /// The site that writes the lane.
    pub site: SiteId,
    /// The stream that the lane belongs to.
    pub stream: StreamId,
    /// The lane.
    pub lane: Lane,
}

/// The coordinates of an event in its lane.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Row {
    /// Seq of the event.
    pub seq: Seq,
    /// Stamp of the event.
    pub hlc: Hlc,
    /// First stamp of the event's transaction.
    pub xact: Hlc,
    /// The transaction may have written to other streams: the merge then asks for its greatest stamp.
    pub wide: bool,
    /// The row counts towards `rows_max`. Rows that a filter leaves out do not, but they are still supplied, since they
    /// determine the transaction's place.
    pub counts: bool,
}

/// Consecutive rows of one lane.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Segment {
    /// The lane.
    pub lane: LaneIndex,
    /// The first row.
    pub from_seq: Seq,
    /// The last row.
    pub to_seq: Seq,
    /// Number of rows that were supplied, from the first to the last.
    pub rows: usize,
}

/// A transaction whose turn has come.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Placed {
    /// The transaction.
    pub transaction: TransactionId,
    /// Greatest stamp of the transaction, over all streams.
    pub greatest_stamp: Hlc,
    /// Number of its rows that count towards `rows_max`.
    pub counted_rows: usize,
    /// Its rows, in total order.
    pub segments: Vec<Segment>,
}

/// The next thing that the merge needs or returns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Supply the next rows of this lane with [`Merge::supply`].
    NeedRows(LaneIndex),
    /// Supply the greatest stamp of this transaction over all streams with [`Merge::span`].
    NeedSpan(TransactionId),
    /// The next transaction.
    Transaction(Placed),
    /// The page is full. If anything is left, it is for another page.
    Full,
    /// All lanes are at their ends.
    End,
}

/// Error in the rows that were supplied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SupplyError {
    /// There is no such lane.
    #[error("there is no lane {} in the merge", .lane.0)]
    UnknownLane {
        /// The lane named.
        lane: LaneIndex,
    },
    /// Rows came after the end of the lane.
    #[error("rows of lane {} after its end", .lane.0)]
    AfterEnd {
        /// The lane.
        lane: LaneIndex,
    },
    /// There were no rows, though the lane is not at its end: asking again would go on for ever.
    #[error("no rows of lane {}, which is not at its end", .lane.0)]
    Nothing {
        /// The lane.
        lane: LaneIndex,
    },
    /// The rows are not in ascending order.
    #[error("the rows of lane {} do not ascend at seq {seq}", .lane.0)]
    Order {
        /// The lane.
        lane: LaneIndex,
        /// The row that does not come after the one before it.
        seq: Seq,
    },
}

/// Returns the seq of a transaction's last event in a lane, given that of any of its events there. `is_of_transaction`
/// looks a seq up. The steps double and then halve, so a short transaction takes few lookups however long the lane is.
pub fn transaction_end<E>(mut seq: Seq, mut is_of_transaction: impl FnMut(Seq) -> Result<bool, E>) -> Result<Seq, E> {
    let (mut step, mut has_overshot): (Seq, _) = (1, false);
    while step > 0 {
        match seq.checked_add(step) {
            Some(next) if is_of_transaction(next)? => seq = next,
            _ => has_overshot = true,
        }
        step = if has_overshot { step / 2 } else { step.saturating_mul(2) };
    }
    Ok(seq)
}

/// Position of a transaction among others. Stamps are unique in a run, so no two transactions share a place.
type SortKey = (Hlc, SiteId, Run);

/// A lane's entry in the heap. At the same place, a lower bound comes before a known head, since it may belong to the
/// same transaction.
type Entry = Reverse<(SortKey, Readiness, usize)>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Readiness {
    /// The place is a lower bound.
    Bound,
    /// The lane's first transaction is complete, and the place is its own.
    Whole,
}

/// The first transaction of a lane, as far as it is known.
#[derive(Clone, Copy)]
enum Head {
    Ended,
    Incomplete { at_least: Hlc },
    Unplaced { transaction: TransactionId, at_least: Hlc },
    Whole { transaction: TransactionId, greatest_stamp: Hlc },
}

/// The state of merging one page.
#[derive(Debug)]
pub struct Merge {
    lanes: Vec<LaneState>,
    /// One entry for each lane that is not at its end. Its place is a lower bound, which is updated when it comes to
    /// the top.
    heap: BinaryHeap<Entry>,
    spans: BTreeMap<TransactionId, Option<Hlc>>,
    /// An empty buffer for the lanes of a transaction.
    spare: Vec<usize>,
    rows_max: usize,
    rows_taken: usize,
}

#[derive(Debug)]
struct LaneState {
    key: LaneKey,
    /// Rows that were supplied and have not been returned yet.
    rows: VecDeque<Row>,
    at_end: bool,
    /// Number of rows that are known to belong to the first transaction.
    head_rows: usize,
    /// Greatest stamp among these, or in the last transaction that was returned.
    greatest_stamp: Hlc,
    last_seq: Seq,
}

impl Merge {
    /// Returns the merge for a page of at most `rows_max` rows, but at least one transaction, from these lanes.
    pub fn new(lanes: impl IntoIterator<Item = LaneKey>, rows_max: usize) -> Merge {
        let lanes: Vec<LaneState> = lanes.into_iter().map(LaneState::new).collect();
        let heap =
            lanes.iter().enumerate().map(|(index, lane)| lane.entry(index, Hlc::MIN, Readiness::Bound)).collect();
        Merge { lanes, heap, spans: BTreeMap::new(), spare: Vec::new(), rows_max, rows_taken: 0 }
    }

    /// Supplies the next rows of a lane, in order of seq, and whether they are the last. Seqs may be missing, for
    /// example if a filter leaves transactions out.
    pub fn supply(
        &mut self,
        lane: LaneIndex,
        rows: impl IntoIterator<Item = Row>,
        at_end: bool,
    ) -> Result<(), SupplyError> {
        let state = self.lanes.get_mut(lane.0).ok_or(SupplyError::UnknownLane { lane })?;
        if state.at_end {
            return Err(SupplyError::AfterEnd { lane });
        }
        let rows_before = state.rows.len();
        for row in rows {
            if row.seq <= state.last_seq {
                return Err(SupplyError::Order { lane, seq: row.seq });
            }
            state.last_seq = row.seq;
            state.rows.push_back(row);
        }
        if state.rows.len() == rows_before && !at_end {
            return Err(SupplyError::Nothing { lane });
        }
        state.at_end = at_end;
        Ok(())
    }

    /// Supplies the greatest stamp of a transaction over all streams, whether or not it was asked for; None if it wrote
    /// to one stream only.
    pub fn span(&mut self, transaction: TransactionId, greatest_stamp: Option<Hlc>) {
        self.spans.insert(transaction, greatest_stamp);
    }

    /// Notes that a returned transaction is not put into the page: its rows do not count towards `rows_max`.
    pub fn leave_out(&mut self, placed: &Placed) {
        self.rows_taken = self.rows_taken.saturating_sub(placed.counted_rows);
    }

    /// Returns the next thing to do. O(log lanes) per transaction; a transaction in several lanes also needs its rows
    /// sorted.
    pub fn step(&mut self) -> Step {
        loop {
            if self.rows_taken > 0 && self.rows_taken >= self.rows_max {
                // Do not find out whether something is left: that may take a read.
                return if self.heap.is_empty() { Step::End } else { Step::Full };
            }
            let Some(Reverse((place, readiness, index))) = self.heap.peek().copied() else {
                return Step::End;
            };
            let Some(lane) = self.lanes.get_mut(index) else {
                return Step::End;
            };
            let head = lane.head(&self.spans);
            let entry = lane.entry_of(index, head);
            if entry != Some(Reverse((place, readiness, index))) {
                // The entry was out of date; another lane may come before this one now.
                self.heap.pop();
                self.heap.extend(entry);
                continue;
            }
            return match head {
                Head::Whole { transaction, greatest_stamp } => self.place(transaction, greatest_stamp),
                Head::Unplaced { transaction, .. } => Step::NeedSpan(transaction),
                Head::Incomplete { .. } | Head::Ended => Step::NeedRows(LaneIndex(index)),
            };
        }
    }

    /// Takes a transaction, whose parts are all at the top of the heap, unless it does not fit into the page.
    fn place(&mut self, transaction: TransactionId, greatest_stamp: Hlc) -> Step {
        let mut indices = self.lanes_of(transaction, greatest_stamp);
        let lanes = indices.iter().filter_map(|index| self.lanes.get(*index));
        let counted_rows = lanes.map(LaneState::counted_head_rows).sum();
        if self.rows_taken > 0 && self.rows_taken.saturating_add(counted_rows) > self.rows_max {
            self.push_back(&indices, greatest_stamp);
            return Step::Full;
        }
        let segments = self.take_segments(&indices);
        self.spans.remove(&transaction);
        self.push_back(&indices, greatest_stamp);
        indices.clear();
        self.spare = indices;
        self.rows_taken = self.rows_taken.saturating_add(counted_rows);
        Step::Transaction(Placed { transaction, greatest_stamp, counted_rows, segments })
    }

    /// Removes the lanes that begin with this transaction from the heap, and returns them.
    fn lanes_of(&mut self, transaction: TransactionId, greatest_stamp: Hlc) -> Vec<usize> {
        let place = (greatest_stamp, transaction.site, transaction.run);
        let mut indices = std::mem::take(&mut self.spare);
        while let Some(Reverse((found, _, index))) = self.heap.peek().copied() {
            let lane = self.lanes.get(index);
            if found != place || lane.and_then(LaneState::head_transaction) != Some(transaction) {
                break;
            }
            self.heap.pop();
            indices.push(index);
        }
        indices
    }

    /// Returns lanes to the heap, each at the place of its first transaction, which ends no earlier than `at_least`.
    fn push_back(&mut self, indices: &[usize], at_least: Hlc) {
        for &index in indices {
            if let Some(lane) = self.lanes.get_mut(index) {
                let head = lane.head(&self.spans);
                self.heap.push(lane.entry_of(index, head).unwrap_or(lane.entry(index, at_least, Readiness::Bound)));
            }
        }
    }

    /// Takes the first transaction off these lanes, as segments in total order.
    fn take_segments(&mut self, indices: &[usize]) -> Vec<Segment> {
        if let [index] = indices {
            let whole = self
                .lanes
                .get_mut(*index)
                .and_then(|lane| lane.take_head().map(|row| Segment::of_row(*index, row.seq)).reduce(Segment::with));
            return whole.map_or_else(Vec::new, |whole| vec![whole]);
        }
        let mut rows: Vec<(Hlc, LaneKey, Seq, usize)> = Vec::new();
        for index in indices {
            if let Some(lane) = self.lanes.get_mut(*index) {
                let key = lane.key;
                rows.extend(lane.take_head().map(|row| (row.hlc, key, row.seq, *index)));
            }
        }
        rows.sort_unstable();
        // Within a lane stamps ascend with seqs. If the history is damaged and they do not, segments end there.
        let runs = rows.chunk_by(|(_, _, a_seq, a_lane), (_, _, b_seq, b_lane)| a_lane == b_lane && a_seq < b_seq);
        let segments =
            runs.map(|run| run.iter().map(|(_, _, seq, index)| Segment::of_row(*index, *seq)).reduce(Segment::with));
        segments.flatten().collect()
    }
}

impl Segment {
    fn of_row(index: usize, seq: Seq) -> Segment {
        Segment { lane: LaneIndex(index), from_seq: seq, to_seq: seq, rows: 1 }
    }

    fn with(self, next: Segment) -> Segment {
        Segment { to_seq: next.to_seq, rows: self.rows + next.rows, ..self }
    }
}

impl LaneState {
    fn new(key: LaneKey) -> LaneState {
        LaneState { key, rows: VecDeque::new(), at_end: false, head_rows: 0, greatest_stamp: Hlc::MIN, last_seq: 0 }
    }

    fn entry(&self, index: usize, at_least: Hlc, readiness: Readiness) -> Entry {
        Reverse(((at_least, self.key.site, self.key.lane.run()), readiness, index))
    }

    /// Returns the entry for the lane's first transaction; None if the lane has ended.
    fn entry_of(&self, index: usize, head: Head) -> Option<Entry> {
        match head {
            Head::Ended => None,
            Head::Incomplete { at_least } | Head::Unplaced { at_least, .. } => {
                Some(self.entry(index, at_least, Readiness::Bound))
            }
            Head::Whole { greatest_stamp, .. } => Some(self.entry(index, greatest_stamp, Readiness::Whole)),
        }
    }

    fn head_transaction(&self) -> Option<TransactionId> {
        let xact = self.rows.front()?.xact;
        Some(TransactionId { site: self.key.site, run: self.key.lane.run(), xact })
    }

    fn counted_head_rows(&self) -> usize {
        self.rows.iter().take(self.head_rows).filter(|row| row.counts).count()
    }

    /// Returns the state of the lane's first transaction, from the rows supplied so far. Each row is examined once.
    fn head(&mut self, spans: &BTreeMap<TransactionId, Option<Hlc>>) -> Head {
        let Some((transaction, first)) = self.head_transaction().zip(self.rows.front().copied()) else {
            return if self.at_end { Head::Ended } else { Head::Incomplete { at_least: self.greatest_stamp } };
        };
        while let Some(row) = self.rows.get(self.head_rows).filter(|row| row.xact == first.xact) {
            self.greatest_stamp = self.greatest_stamp.max(row.hlc);
            self.head_rows += 1;
        }
        let at_least = self.greatest_stamp;
        if self.head_rows == self.rows.len() && !self.at_end {
            return Head::Incomplete { at_least };
        }
        match spans.get(&transaction) {
            None if first.wide => Head::Unplaced { transaction, at_least },
            None | Some(None) => Head::Whole { transaction, greatest_stamp: at_least },
            // A transaction never ends before its own rows, whatever stamp was supplied.
            Some(Some(stamp)) => Head::Whole { transaction, greatest_stamp: at_least.max(*stamp) },
        }
    }

    fn take_head(&mut self) -> impl Iterator<Item = Row> + '_ {
        let taken = std::mem::take(&mut self.head_rows);
        (0..taken).filter_map(|_| self.rows.pop_front())
    }
}
