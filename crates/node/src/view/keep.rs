//! The owner's calls for kept views, and the mark of partial ones.

use gundb_core::Hlc;
use gundb_core::retention::partial_before;
use gundb_core::view::encode_key;
use gundb_site::kept::{self, Action};

use crate::error::Result;
use crate::store::reader::{Reader, kept_entries};
use crate::store::transaction::{now_ms, uuid_v7};
use crate::store::{Edge, KeptChange};
use crate::view::{View, key_values};

impl Edge {
    /// Begins or changes the kept state of a view.
    pub fn change_kept(&self, name: &str, change: &KeptChange) -> Result<()> {
        let name = name.to_owned();
        let change = change.clone();
        self.writer.call(true, move |writing| {
            let view = writing.state.views.view(&name)?.clone();
            let action = match &change {
                KeptChange::Keep => Action::Keep(uuid_v7(now_ms())?),
                KeptChange::Discard => Action::Discard,
                KeptChange::DiscardRow(key) => Action::DiscardRow(encode_key(&key_values(&view, key)?)),
                KeptChange::Accept(problem) => Action::Accept(problem.clone()),
            };
            kept::perform(writing, &view.local(), &action)?;
            // A new version may have waited for the end of the kept state.
            super::follow_shared(writing)
        })
    }

    /// Returns the keys of a kept view to which dropped events gave something.
    pub fn kept_keys(&self, name: &str) -> Result<Vec<String>> {
        self.view(name)?.local().kept()?.key_texts(kept_entries(&self.snapshot()?))
    }

    /// Returns the stamp before which a view lacks events, since this site does not keep them.
    pub fn partial_before(&self, view: &View) -> Result<Option<Hlc>> {
        if !self.shown().definitions.has_retention {
            return Ok(None);
        }
        let snapshot = self.snapshot()?;
        let holes = snapshot.stream_holes(Some(view.stream))?;
        Ok(match kept::states(kept_entries(&snapshot))?.iter().find(|state| Some(state.id) == view.input.kept) {
            Some(state) => state.partial_before(&holes),
            None => partial_before(snapshot.window(view.stream)?, &holes),
        })
    }
}
