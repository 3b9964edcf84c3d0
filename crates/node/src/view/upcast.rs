//! Rebuilds views when the upcasts of their streams change.
//!
//! Invariant: a view is maintained with the upcasts that it was built with. It is rebuilt in the transaction that
//! stores others.

use std::sync::Arc;

use uuid::Uuid;

use crate::error::Result;
use crate::progress::Progress;
use crate::store::definitions::Definitions;
use crate::store::transaction::StoreTransaction;
use crate::store::writer_state::Views;
use crate::view::{View, fold_anew};

impl View {
    /// Returns whether the view was built with other upcasts than its stream has.
    pub(crate) fn is_outdated(&self, definitions: &Definitions) -> bool {
        definitions
            .streams
            .get(&self.definition.stream)
            .is_some_and(|stream| stream.input.clone().for_view(self.input.kept) != self.input)
    }
}

/// Rebuilds the views that are outdated.
pub fn rebuild_outdated(writing: &mut StoreTransaction<'_, '_>) -> Result<()> {
    let (views, definitions) = (writing.state.views.clone(), writing.state.definitions.clone());
    let mut outdated = views.0.values().filter(|view| view.is_outdated(&definitions));
    outdated.try_for_each(|view| rebuild_onto(writing, &view.name, view.input.kept))
}

/// Rebuilds a view with its stream's upcasts: onto the kept state with this id, or else for the window.
pub fn rebuild_onto(writing: &mut StoreTransaction<'_, '_>, name: &str, kept: Option<Uuid>) -> Result<()> {
    let old = writing.state.views.view(name)?;
    let input = writing.state.definitions.stream(&old.definition.stream)?.input.clone().for_view(kept);
    let view = View { input, ..View::new(old.name.clone(), old.group, old.definition.clone())? };
    fold_anew(writing, &view, &Progress::default())?;
    writing.tables.view.insert(name, view.encode()?.as_slice())?;
    let mut views = writing.state.views.0.clone();
    views.insert(view.name.clone(), Arc::new(view));
    writing.state.views = Arc::new(Views(views));
    Ok(())
}
