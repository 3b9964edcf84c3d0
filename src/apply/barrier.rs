//! Makes events wait that arrive after a step of the schema. The step could otherwise fail on rows that only a later
//! step allows. The worker lifts the barrier.

use crate::catalog::{self, Following, OutstandingStep, STEP_MADE, SchemaNote};
use crate::error::Result;
use crate::log::run;
use crate::state::transaction;
use gundb_core::apply::{Verdict, Wait};
use gundb_core::stream_name::SCHEMA_STREAM;
use gundb_core::{Event, SiteId, StreamId};

#[derive(Clone, Copy, Default)]
pub struct Barrier {
    /// The site whose steps run here; None if this site has no stream of steps.
    author: Option<SiteId>,
    is_closed: bool,
    /// True if a step of this delivery has closed the barrier, and that is not stored yet.
    is_new: bool,
}

impl Barrier {
    pub fn read(own: SiteId) -> Result<Barrier> {
        if catalog::schema_stream()?.is_none() || !catalog::Feature::SchemaNotes.is_installed() {
            return Ok(Barrier::default());
        }
        let author = Following::read()?.map_or(Some(own), |following| following.author.map(SiteId));
        let is_closed = OutstandingStep::read()?.is_some_and(|step| step.blocks(run::now_ms()));
        Ok(Barrier { author, is_closed, is_new: false })
    }

    pub fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Returns the verdict on a transaction that could otherwise be taken.
    pub fn objection(&self) -> Option<Verdict> {
        self.is_closed.then_some(Verdict::Wait(Wait::Rules))
    }

    pub fn has_step(&self, events: &[Event]) -> bool {
        let is_step = |event: &Event| event.kind == STEP_MADE && event.dot.stream == StreamId::of_name(SCHEMA_STREAM);
        self.author.is_some_and(|author| events.iter().any(|event| event.dot.site == author && is_step(event)))
    }

    /// Closes the barrier behind a step that was taken.
    pub fn pass(&mut self, has_step: bool, verdict: &Verdict) {
        self.is_new |= has_step && matches!(verdict, Verdict::Take(_));
        self.is_closed |= self.is_new;
    }

    pub fn store(&mut self) -> Result<()> {
        if !core::mem::take(&mut self.is_new) {
            return Ok(());
        }
        // The step's own event may be no news, if only other streams of its transaction were missing.
        transaction::with(|t| t.peers_changed = true);
        OutstandingStep { blocks_since_ms: Some(run::now_ms()) }.write()
    }
}
