//! The part of a key's state that dropped events have given.
//!
//! Invariant: an id is *settled* once any of its dots or reverts is dropped. Its effect is then in the kept row for
//! good, and its dots that are still held do not count.

use std::collections::BTreeSet;

use super::{Contexts, EventPosition, FoldError, FoldEvent, Outcome, RowState, Shape};
use crate::StreamId;
use crate::bytes::{DecodeError, Reader, put_varint};

const VERSION: u8 = 1;

/// The kept state of one key, in a view that is not [causal](Shape::is_causal).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptRow {
    /// The encoded key.
    pub key: Vec<u8>,
    /// The fold of the settled ids, with all of its members.
    pub state: RowState,
    /// The held events of the key whose ids are settled.
    pub settled: BTreeSet<EventPosition>,
}

impl KeptRow {
    /// Returns the row of a key that has lost no event.
    pub fn empty(shape: &Shape, key: &[u8]) -> KeptRow {
        KeptRow { key: key.to_vec(), state: RowState::empty(shape), settled: BTreeSet::new() }
    }

    /// Returns true if there is nothing to store.
    pub fn is_empty(&self) -> bool {
        !self.state.exists() && self.settled.is_empty()
    }

    /// Returns true if a held event must not be folded onto this row.
    pub fn has_settled(&self, event: &FoldEvent) -> bool {
        event.all_marks().any(|mark| self.settled.contains(&mark))
    }

    /// Folds in events that are about to be dropped.
    pub fn add(&mut self, stream: StreamId, events: &[FoldEvent]) -> Result<(), FoldError> {
        let Outcome::Merged(state) = self.state.merge(events, &Contexts::new(stream))? else { return Err(CAUSAL) };
        self.state = state;
        Ok(())
    }

    /// Adds a row of the same key that other events have given.
    pub fn combine(&mut self, mut other: KeptRow) -> Result<(), FoldError> {
        self.state = self.state.combine(&other.state)?.ok_or(CAUSAL)?;
        self.settled.append(&mut other.settled);
        Ok(())
    }

    /// Returns the stored form.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![VERSION];
        for part in [&self.key, &self.state.encode()] {
            put_varint(&mut bytes, part.len() as u64);
            bytes.extend_from_slice(part);
        }
        for members in self.state.member_sets() {
            put_varint(&mut bytes, members.len() as u64);
            members.iter().for_each(|member| bytes.extend_from_slice(member.as_bytes()));
        }
        self.settled.iter().for_each(|mark| mark.encode(&mut bytes));
        bytes
    }

    /// Reads the result of [`KeptRow::encode`].
    pub fn decode(bytes: &[u8]) -> Result<KeptRow, DecodeError> {
        let mut reader = Reader::of_kept(bytes);
        reader.version(VERSION)?;
        let key = reader.counted()?.to_vec();
        let mut state = RowState::decode(reader.counted()?)?;
        for members in state.member_sets_mut() {
            *members = (0..reader.count(16)?).map(|_| reader.uuid()).collect::<Result<_, _>>()?;
        }
        let mut settled = BTreeSet::new();
        while !reader.rest().is_empty() {
            settled.insert(EventPosition::decode(&mut reader)?);
        }
        Ok(KeptRow { key, state, settled })
    }
}

/// The error for a state that depends on contexts, which is a mistake of the caller.
const CAUSAL: FoldError = FoldError::Operation { column: 0 };
