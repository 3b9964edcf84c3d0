//! Views as a projection.

use crate::error::{Failure, Result};
use crate::{catalog, view};
use gundb_site::Backend;
use std::collections::BTreeSet;

/// Builds the views of these streams again.
pub fn rebuild(streams: &BTreeSet<&str>) -> Result<()> {
    for view in catalog::views()?.iter().filter(|view| streams.contains(view.stream.as_str())) {
        catalog::rebuild_view(view.relation)?;
    }
    Ok(())
}

/// Leaves all views as they are without events, and without kept rows.
pub fn empty_all(site: &mut impl Backend<Error = Failure>) -> Result<()> {
    for view in catalog::views()? {
        if view.kept().is_some() {
            gundb_site::kept::reset(site, &view.stream)?;
        }
        catalog::clear_view_states(view.number)?;
        catalog::clear_ignored(view.relation)?;
        view::empty(view.relation)?;
    }
    Ok(())
}
