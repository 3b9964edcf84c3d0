//! The unfinished transfers with one peer, and their parts, in memory.

use gundb_core::sync::transfer::{Change, OutOfStep, Transfers};

use crate::session::receiver::{Delivery, Stage};

/// The unfinished transfers with one peer.
#[derive(Debug, Clone, Default)]
pub struct StoredParts {
    /// The record for hellos.
    pub transfers: Transfers,
    parts: Vec<Stage>,
}

impl StoredParts {
    /// Changes the record, and deletes the parts that it no longer lists.
    pub fn change(&mut self, change: Change) -> Result<(), OutOfStep> {
        let mut transfers = self.transfers.clone();
        let obsolete = transfers.change(change, 0)?;
        self.parts.retain(|part| !obsolete.contains(&part.transaction));
        self.transfers = transfers;
        Ok(())
    }

    /// Stores a part.
    pub fn stage(&mut self, stage: Stage) -> Result<(), OutOfStep> {
        self.change(stage.change()).map(|()| self.parts.push(stage))
    }

    /// Takes out the parts that a delivery completes.
    pub fn complete(&mut self, delivery: &Delivery) -> Result<Vec<Stage>, OutOfStep> {
        delivery.change().map(|change| self.change(change)).transpose()?;
        Ok(self.parts.extract_if(.., |part| Some(part.transaction) == delivery.completes).collect())
    }
}
