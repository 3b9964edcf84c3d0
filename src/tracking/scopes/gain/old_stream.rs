//! The functions of streams, applied to the old stream of a table.

use crate::catalog::{self, LinkFilters, QualifiedName, StreamKind};
use crate::error::{Error, Result, state};
use crate::pg::scan::{EventScan, Visibility};
use crate::pg::spi::{self, as_table_owner};
use crate::tracking::past::forget::tracked_by;
use crate::tracking::past::histories::with_histories;
use crate::tracking::scopes::gain::holdovers;
use crate::tracking::scopes::gain::search::Search;
use crate::tracking::scopes::streams::is_hub;
use crate::tracking::table::{Part, Tracked, linked_streams};
use gundb_core::tracked::Change;
use gundb_core::{Dot, SiteId, quantity};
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
    if let Some(peer) = unswitched_peer(&tracked, &linked_streams::all()?) {
        return Err(refusal(&format!("peer {peer} has not switched to scopes yet")).into());
    }
    let unsent = count_unsent(&tracked)?;
    if unsent > 0 {
        let error = refusal(&format!("no peer has taken {}", quantity(unsent, "change")));
        return Err(error.hint("Let the hub take the stream once more, or take them back by gundb.revert.").into());
    }
    Ok(Some((tracked.table, catalog::qualified_name(tracked.stream_table()?)?)))
}

pub fn has_yet_to_switch(tracked: &Tracked, site: SiteId) -> bool {
    tracked.declarations.lineage.origin_of(&site).is_some() && !tracked.declarations.switched.contains(&site)
}

/// Returns a peer whose holdovers this site may have to pass on.
pub fn unswitched_peer(tracked: &Tracked, links: &[LinkFilters]) -> Option<String> {
    let mut bringing = links.iter().filter(|link| link.brings(&tracked.stream));
    bringing.find(|link| link.site.is_some_and(|site| has_yet_to_switch(tracked, site))).map(|link| link.peer.clone())
}

/// Returns the number of holdovers that have no copy here, and that no peer but their author is known to have.
pub fn count_unsent(tracked: &Tracked) -> Result<u64> {
    let Some(gained) = tracked.declarations.gained() else { return Ok(0) };
    let (peers, mut count) = (spi::as_owner(catalog::held_by_peers)?, 0);
    let search = Search::among(tracked.parts()?.into_iter().map(|part| part.part).collect());
    with_histories(&tracked.with_part(Part::Own), Visibility::Latest, |old| {
        holdovers::held(tracked)?.iter().try_for_each(|Dot { site, stream, lane, .. }| {
            let clocks = peers.iter().filter(|peer| peer.site != Some(site)).map(|peer| &peer.holds);
            let after = clocks.chain([&gained.covered]).map(|it| it.get(site, stream, lane)).max().unwrap_or(0);
            old.walk(EventScan::Lane { index: old.stream.primary_key, site, lane, after }, |event| {
                let Some(key) = event.key else { return Ok(()) };
                let counts = |one: &&Change| one.id == event.id && one.clash.is_none() && one.action.kind().is_some();
                count += u64::from(
                    search.part_with(tracked, event.id)?.is_none() && old.of(key)?.standing().iter().any(counts),
                );
                Ok(())
            })
        })
    })?;
    Ok(count)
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
