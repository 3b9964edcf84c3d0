//! The rows of the views, which are maintained as events come, as sites maintain theirs.
//!
//! Invariant: core merges events into a row or folds it again, and at any moment the row equals the fold of all its
//! events. `specified` folds by the specification, from the events alone, and shares no line with the maintenance.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use gundb_core::fold::{
    Appended, Causality, EventPosition, FoldEvent, FoldValue, RowState, is_reverted, specification,
};
use gundb_core::stream_name::system_stream;
use gundb_core::view::{Batch, Folded, Folder, Lookup, ReadEvent, Reading, Update, as_one};
use gundb_core::{Clock, Epoch, StreamId, happened_before};
use uuid::Uuid;

use crate::check::Failure;
use crate::definition::{DEFINITIONS, Definition, FOLDS};
use crate::mutation::Mutation;
use crate::stored::Stored;
use crate::view_mutation::ViewMutation;

/// Clocks of the epochs that a node knows.
pub type Epochs = BTreeMap<Epoch, Rc<Clock>>;

/// One view of a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ViewId {
    stream: StreamId,
    /// Index into [`DEFINITIONS`].
    view: usize,
}

impl ViewId {
    pub fn definition(self) -> &'static Definition {
        &DEFINITIONS[self.view]
    }
}

/// A row's view and key.
pub type Row = (ViewId, Vec<u8>);

/// One in this many changed rows is checked at once; all rows are checked at the end of a run.
const CHECKED_ONE_IN: u64 = 4;

/// Rows of a node, with the indexes that find their events.
#[derive(Clone, Default)]
pub struct Views {
    /// Dots of each id, in total order.
    ids: BTreeMap<(ViewId, Uuid), Vec<Rc<ReadEvent>>>,
    /// Ids that have a dot in each row.
    keyed: BTreeMap<Row, BTreeSet<Uuid>>,
    pub rows: BTreeMap<Row, RowState>,
    /// Number of changes to rows.
    changes: u64,
}

/// Causality by the epochs that a node knows.
pub struct Contexts<'a> {
    pub stream: StreamId,
    pub epochs: &'a Epochs,
    pub view_mutation: ViewMutation,
}

impl Causality for Contexts<'_> {
    fn happened_before(&self, a: &EventPosition, b: &EventPosition) -> bool {
        self.view_mutation.sees(a, b).unwrap_or_else(|| {
            let nothing = Clock::new();
            let clock = self.epochs.get(&b.epoch_id()).map_or(&nothing, |clock| clock);
            happened_before(&a.dot(self.stream), a.hlc, b.site, b.lane.run(), b.hlc, clock)
        })
    }
}

/// The events of a stream, as core looks them up, with planted faults.
struct StreamEvents<'a> {
    views: &'a Views,
    view_id: ViewId,
    mutation: Mutation,
}

impl Lookup for StreamEvents<'_> {
    type Error = Failure;

    fn events(&mut self, id: &Uuid) -> Result<Vec<ReadEvent>, Failure> {
        Ok(self.views.dots(self.view_id, id).iter().map(|event| ReadEvent::clone(event)).collect())
    }

    fn is_reverted(&mut self, id: &Uuid) -> Result<bool, Failure> {
        Ok(self.mutation != Mutation::LateRevertedCounted && self.views.is_out(self.view_id, id))
    }

    fn is_repeated(&mut self, id: &Uuid) -> Result<bool, Failure> {
        Ok(self.mutation != Mutation::SameIdCountedTwice && self.views.dots(self.view_id, id).len() > 1)
    }
}

impl Views {
    /// Returns true if the node holds an event with this id.
    pub fn has_id(&self, stream: StreamId, id: &Uuid) -> bool {
        self.ids.contains_key(&(ViewId { stream, view: FOLDS }, *id))
    }

    /// Returns the stored events with an id, in total order.
    fn dots(&self, view_id: ViewId, id: &Uuid) -> &[Rc<ReadEvent>] {
        self.ids.get(&(view_id, *id)).map_or(&[], Vec::as_slice)
    }

    /// Brings the rows up to date with stored events, and compares some of them with the fold of all their events.
    pub fn maintain(
        &mut self,
        events: &[Rc<Stored>],
        epochs: &Epochs,
        mutation: Mutation,
        is_own: bool,
    ) -> Result<(), Failure> {
        let mut batches: BTreeMap<ViewId, Batch> = BTreeMap::new();
        for (view_id, read) in readings(events) {
            let same = self.ids.entry((view_id, read.id)).or_default();
            let at = same.partition_point(|other| other.mark < read.mark);
            same.insert(at, read.clone());
            for (key, _) in read.keys() {
                self.keyed.entry((view_id, key.to_vec())).or_default().insert(read.id);
            }
            if mutation != Mutation::RevertNotRefolded || read.reverts().is_none() {
                batches.entry(view_id).or_default().insert(ReadEvent::clone(read));
            }
        }
        for (view_id, mut batch) in batches {
            // The faults are planted in columns that only this view has.
            let mutation = if view_id.view == FOLDS { mutation } else { Mutation::Nothing };
            for (key, update) in batch.decide(&mut StreamEvents { views: self, view_id, mutation })? {
                let (row, stream) = ((view_id, key), view_id.stream);
                let contexts = Contexts { stream, epochs, view_mutation: ViewMutation::new(mutation, is_own) };
                let state = match update {
                    Update::Merge(events) => self.merge(&row, events, &contexts)?,
                    Update::Refold(_) => self.refold(&row, &contexts)?,
                };
                self.changes += 1;
                if self.changes.is_multiple_of(CHECKED_ONE_IN) {
                    self.check(&row, &state, epochs)?;
                }
                if state == view_id.definition().empty {
                    self.rows.remove(&row);
                } else {
                    self.rows.insert(row, state);
                }
            }
        }
        Ok(())
    }

    fn is_out(&self, view_id: ViewId, id: &Uuid) -> bool {
        is_reverted(id, |revert| Ok::<_, ()>(self.has_id(view_id.stream, revert))).unwrap_or(false)
    }

    /// Returns the row's state with the events merged.
    fn merge(&self, row: &Row, mut events: Vec<FoldEvent>, contexts: &Contexts<'_>) -> Result<RowState, Failure> {
        let state = self.rows.get(row).unwrap_or(&row.0.definition().empty);
        contexts.view_mutation.spoil(state, &mut events);
        let new = events.clone();
        folder(row, contexts)
            .merge(state.clone(), events, |reason, _| {
                let mut events = self.events(row, contexts);
                contexts.view_mutation.skip_refold(reason, &new, &mut events);
                Ok(events)
            })
            .and_then(folded)
    }

    fn refold(&self, row: &Row, contexts: &Contexts<'_>) -> Result<RowState, Failure> {
        folded(folder(row, contexts).fold(self.events(row, contexts)))
    }

    /// Returns the events of a row that count.
    fn events(&self, row: &Row, contexts: &Contexts<'_>) -> Vec<FoldEvent> {
        let ids = self.keyed.get(row).into_iter().flatten().filter(|id| !self.is_out(row.0, id));
        let dots = ids.map(|id| self.dots(row.0, id));
        let known = dots.map(|dots| if contexts.view_mutation.knows_other_dots() { dots } else { &dots[..1] });
        known.filter_map(|dots| as_one(dots.iter().map(|event| &**event), &row.1)).collect()
    }

    /// Checks that a maintained row is the fold of all its events, each id counted once.
    fn check(&self, row: &Row, state: &RowState, epochs: &Epochs) -> Result<(), Failure> {
        let ids = self.keyed.get(row).map_or(0, BTreeSet::len) as u64;
        if state.alive() > ids {
            let detail = format!("{} events are counted of {ids} ids", state.alive());
            return Err(Failure::new("one id counts once", detail));
        }
        let folded =
            self.refold(row, &Contexts { stream: row.0.stream, epochs, view_mutation: ViewMutation::default() })?;
        // Compare the state as it is read back from the disk.
        if folded == RowState::decode(&state.encode()).map_err(unfolded)? {
            return Ok(());
        }
        let definition = row.0.definition();
        let detail = definition.differing(&definition.values(state), &definition.values(&folded));
        Err(Failure::new("a view is the fold of its events", detail))
    }
}

fn folder<'a>(row: &Row, contexts: &'a Contexts<'_>) -> Folder<'a, Contexts<'a>> {
    let Definition { view, shape, .. } = row.0.definition();
    Folder { view, shape, causality: contexts }
}

/// Returns the state of a row. Everything that users say can be folded.
fn folded(folded: Folded) -> Result<RowState, Failure> {
    match folded.left_out.first() {
        Some(left_out) => Err(unfolded(left_out)),
        None => Ok(folded.state),
    }
}

/// Returns all rows as the specification defines them.
pub fn specified(events: &[Rc<Stored>], epochs: &Epochs) -> Result<BTreeMap<Row, Vec<FoldValue>>, Failure> {
    let mut reverts: BTreeMap<ViewId, BTreeSet<Uuid>> = BTreeMap::new();
    let mut ids: BTreeMap<(ViewId, Uuid), Vec<&ReadEvent>> = BTreeMap::new();
    for (view_id, read) in readings(events) {
        match read.reading {
            Reading::Reverts(_) => drop(reverts.entry(view_id).or_default().insert(read.id)),
            _ => ids.entry((view_id, read.id)).or_default().push(read),
        }
    }
    let mut keyed: BTreeMap<Row, Vec<Appended>> = BTreeMap::new();
    for ((view_id, id), dots) in ids {
        for row in dots.iter().min_by_key(|dot| dot.mark).map_or(&[][..], |first| first.reading.rows()) {
            let appended = dots.iter().map(|dot| Appended { id, mark: dot.mark, effect: row.effect.clone() });
            keyed.entry((view_id, row.bytes.clone())).or_default().extend(appended);
        }
    }
    let mut rows = BTreeMap::new();
    for (row, appended) in keyed {
        let contexts = Contexts { stream: row.0.stream, epochs, view_mutation: ViewMutation::default() };
        let (folds, reverts) = (&row.0.definition().shape.folds, reverts.entry(row.0).or_default());
        let values = specification::row(folds, &appended, reverts, &contexts).map_err(unfolded)?;
        rows.extend(values.map(|values| (row, values)));
    }
    Ok(rows)
}

/// Returns the events of users as each view of their stream reads them.
fn readings(events: &[Rc<Stored>]) -> impl Iterator<Item = (ViewId, &Rc<ReadEvent>)> {
    events.iter().filter(|event| event.dot.stream != system_stream()).flat_map(|event| {
        event.read().iter().enumerate().map(|(view, read)| (ViewId { stream: event.dot.stream, view }, read))
    })
}

fn unfolded(error: impl std::fmt::Debug) -> Failure {
    Failure::new("what users say can be folded", format!("{error:?}"))
}
