//! Gets back the own events of a stream that a site has dropped, and takes again.
//!
//! No peer sends a site the events of its present run. So that run must end.

use gundb_core::log::Log;
use gundb_core::{Clock, Dot};
use gundb_trust::lost::given_up;

use super::PeerLink;
use crate::Backend;

/// Pause while a stream lacks such events. A peer's word that it has them is no news that would wake the upkeep.
const AWAITED_MS: u64 = 2_000;

/// Ends the run if only that keeps a peer from sending events which the site has dropped. Returns the time until it is
/// to be called again, if any.
pub fn end_run_if_needed<B: Backend>(site: &mut B) -> Result<Option<u64>, B::Error> {
    let Some(run) = site.current_run()? else { return Ok(None) };
    let dropped = site.in_snapshot(|| given_up(&*site.keys()?))?;
    let dropped = Clock::from_iter(dropped.iter().filter(|head| head.lane.run() == run));
    if dropped.is_empty() || site.is_unconfirmed_copy()? {
        return Ok(None);
    }
    let links = site.peers()?.links;
    let lacking = dropped.difference(&site.in_snapshot(|| site.log()?.clock())?);
    let mut pause_ms = None;
    for head in lacking.iter() {
        let Some(stream) = site.stored_stream(head.stream)? else { continue };
        let has_some = |holds: &Clock| holds.covers(&Dot { seq: 1, ..head });
        if links
            .iter()
            .any(|link| link.accepts_any && link.brings(&stream) && link.holds.as_ref().is_some_and(has_some))
        {
            return site.end_run().map(|()| None);
        }
        let may_bring =
            |link: &PeerLink| link.accepts_any && link.inward.first().is_none_or(|own| own.matches(&stream));
        pause_ms = pause_ms.or(links.iter().any(may_bring).then_some(AWAITED_MS));
    }
    Ok(pause_ms)
}
