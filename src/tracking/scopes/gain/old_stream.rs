//! The functions of streams, applied to the old stream of a table.

use crate::catalog::{self, QualifiedName, StreamKind};
use crate::error::{Error, Result, state};
use crate::pg::scan::{EventScan, Visibility};
use crate::pg::spi::{self, as_table_owner};
use crate::tracking::declarations::own_sites;
use crate::tracking::forget::tracked_by;
use crate::tracking::histories::with_histories;
use crate::tracking::reach;
use crate::tracking::scopes::gain::late;
use crate::tracking::scopes::streams::is_hub;
use crate::tracking::table::{Part, Tracked};
use gundb_core::quantity;
use pgrx::pg_sys::Oid;
use uuid::Uuid;

/// Raises an error if a tracked table needs a stream. If it is an old one, returns that table and the stream's place.
pub fn before_drop(name: &str) -> Result<Option<(Oid, QualifiedName)>> {
    let Some(tracked) = tracked_by(name)?.filter(|it| it.declarations.gained().is_some()) else {
        return catalog::refuse_if_tracked(name).map(|()| None);
    };
    let refusal = |why: &str| Error::new(state::WRONG_STATE, format!("cannot drop \"{name}\", because {why}"));
    if is_hub(&tracked)? {
        return Err(refusal("this site copies its late events into scopes").into());
    }
    let unsent = count_unsent(&tracked)?;
    if unsent > 0 {
        let error = refusal(&format!("no peer has {} of this site", quantity(unsent, "change")));
        return Err(error.hint("Let the hub take the stream once more.").into());
    }
    Ok(Some((tracked.table, catalog::qualified_name(tracked.stream_table()?)?)))
}

/// Returns the number of this site's late changes that no peer is known to have.
pub fn count_unsent(tracked: &Tracked) -> Result<u64> {
    let Some(gained) = tracked.declarations.gained() else { return Ok(0) };
    let late = late::held(tracked)?.difference(&gained.covered);
    spi::with_latest_snapshot(|| reach::count_unsent(tracked.stream_table()?, &late, &own_sites()?))
}

/// Puts an empty stream in the place of a table's old one, as a table that has always had scopes has.
pub fn replace(table: Oid, name: &str, place: &QualifiedName) -> Result<()> {
    let history = as_table_owner(table, || catalog::create_stream_table(name, place, StreamKind::History))?;
    catalog::index_history(history)?;
    catalog::guard_history(history)?;
    catalog::follow_row_security(history, table)
}

/// Raises an error if the first rows of a table's scopes stand for one of these events.
pub fn refuse_revert(name: &str, ids: &[Uuid]) -> Result<()> {
    let Some(tracked) = tracked_by(name)? else { return Ok(()) };
    let Some(gained) = tracked.declarations.gained() else { return Ok(()) };
    with_histories(&tracked.with_part(Part::Own), Visibility::Latest, |old| {
        old.walk(EventScan::Ids { index: old.stream.by_id, ids: &ids.iter().copied().collect() }, |event| {
            if !gained.covered.covers(&event.mark.dot(old.stream.id)) {
                return Ok(());
            }
            let message = format!("cannot revert event {}, since its table has gained scopes after it", event.id);
            Err(Error::new(state::WRONG_STATE, message).hint("Change the row instead.").into())
        })
    })
}
