//! Caches of definitions, which follow the system stream.

use crate::catalog;
use crate::error::Result;
use crate::log::projections::StreamArrival;
use crate::pg::relation;
use crate::state::transaction;
use crate::tracking::declare::concerned_tables::Concerned;

/// Makes all sessions reload the definitions of streams, and the declarations of their tables.
pub fn invalidate(new: &StreamArrival) -> Result<()> {
    let concerned = Concerned::read(new.stream.table, &new.lanes)?;
    transaction::with(|t| t.peers_changed |= concerned.has_scopes);
    if concerned.is_everything || !concerned.streams.is_empty() {
        let streams = catalog::streams()?.into_iter().map(|stream| (stream.table, stream.name));
        let tables = streams.chain(catalog::tracked_tables()?).filter(|(_, name)| concerned.has_stream(name));
        tables.for_each(|(table, _)| relation::invalidate(table));
    }
    Ok(())
}
