//! Retention: a site drops old events of a stream, once other sites have acknowledged them.
//!
//! Dropped events leave a [hole](crate::hole) in their lane.
//!
//! Invariants: a clock covers a dot if the site holds the event, or if the dot lies in a hole. An anchor is held whole
//! and is old itself, so its signed stamp proves the age of its hole, and the last event of a lane stays. Orders to
//! forget stay too.
//!
//! | file | contents |
//! |---|---|
//! | `setting` | the retention of each site, as events of the system stream |
//! | `group` | the names that cover all scopes of a group, and the members that hold a scope |
//! | `window` | the holes that a site takes from its peers |
//! | `witness` | the acknowledgements on which a site relies, and those that it owes |
//! | `closing` | the closed history of a table, and the moment up to which it may be cut |
//! | `cuts` | the cuts of a table, and those that a site follows |
//! | `cut_time` | the time that the closing site believes |
//! | `counted_time` | the time that a site has seen pass |
//! | `gate` | the delays that keep one clock, setting or restore from deleting events |
//! | `announcement` | the deletions that wait there |
//! | `holders` | the old events that other sites may still hold |
//! | `partial` | the views that lack old events |
//! | `reverts` | the old reverts that newer events need |
//! | `plan` | the events that may be dropped now |
//! | `status` | the reason why old events stay; the health check |

mod announcement;
mod closing;
mod counted_time;
mod cut_time;
mod cuts;
mod gate;
mod group;
mod holders;
mod partial;
mod plan;
mod reverts;
mod setting;
mod status;
mod window;
mod witness;

use std::collections::{BTreeMap, BTreeSet};

use crate::log::Log;
use crate::tracked::Cut;
use crate::{Clock, Dot, Event, Hlc, SiteId, StreamId};

use crate::hole::Hole;
pub use announcement::Announcement;
pub use closing::{ClosedHistory, Final, refuse_cut, refuse_final};
pub use cut_time::CutTime;
pub use cuts::{Cuts, cut_to_restore, straggler_rows, stragglers, uncovered};
pub use gate::{Delay, Gate};
pub use group::{covers, group_of, group_of_table, is_group, lists_scope};
pub use partial::{partial_before, unagreed_views};
pub use plan::{Plan, Removal, changes_views};
pub use reverts::NeededRevert;
pub use setting::{
    Closing, KEEP_MS, Keeper, RetentionError, Setting, Settings, is_tracked, keep_text, short_keep_warning,
};
pub use status::{Blocker, blockers, finding, gap_text, gaps};
pub use window::{HoleLimits, Window};
pub use witness::{acknowledgement_due, promises};

/// Returns what a site's definitions are worth here, apart from tables that this site has joined.
pub fn authority_of<L: RetainedLog>(log: &L, site: SiteId) -> Result<crate::definitions::Authority, L::Error> {
    Ok(crate::definitions::Authority::trusted_if(site == log.site() || log.is_definer(&site)?))
}

/// Returns true if a definition counts here.
fn counts<L: RetainedLog>(log: &L, event: &Event) -> Result<bool, L::Error> {
    Ok(crate::definitions::counts(&event.kind, authority_of(log, event.dot.site)?))
}

/// A log whose lanes may have holes.
pub trait RetainedLog: Log {
    /// Returns the event at a dot, or else the next one of its lane.
    fn event_from(&self, dot: &Dot) -> Result<Option<Event>, Self::Error>;
    /// Returns the holes of one stream, or of all.
    fn holes(&self, stream: Option<StreamId>) -> Result<Vec<Hole>, Self::Error>;
    /// Returns the stamp from which views show the events of a stream; None if they show all.
    fn since(&self, stream: &str) -> Result<Option<Hlc>, Self::Error>;
    /// Returns the cut at that stamp, if the stream is a table's history.
    fn cut(&self, stream: &str) -> Result<Option<Cut>, Self::Error>;
    /// Returns the note with this [name](Gate::note_name).
    fn gate_note(&self, name: &str) -> Result<Option<String>, Self::Error>;
    /// Returns true if the definitions of another site count here.
    fn is_definer(&self, site: &SiteId) -> Result<bool, Self::Error>;
    /// Leaves out the events of revoked sites that their revocations do not name.
    fn standing(&self, events: Vec<Event>) -> Result<Vec<Event>, Self::Error> {
        Ok(events)
    }
    /// Returns the consumers of a stream, each with the events that it will not read again.
    fn consumers(&self, stream: &str) -> Result<Vec<(String, Clock)>, Self::Error>;
    /// Returns the peers that are to get a stream, and are no members yet because they have never answered.
    fn unanswered_peers(&self, _stream: &str) -> Result<Vec<String>, Self::Error> {
        Ok(Vec::new())
    }
    /// Returns the peers that are to get a stream by the filters of both ends, whether or not they have it.
    fn receivers(&self, _stream: &str) -> Result<BTreeSet<SiteId>, Self::Error> {
        Ok(BTreeSet::new())
    }
    /// Returns the sites with which this one has a link, each with whether a link sends it the stream.
    fn sends(&self, _stream: &str) -> Result<BTreeMap<SiteId, bool>, Self::Error> {
        Ok(BTreeMap::new())
    }
    /// Returns the names of the streams that have arrived.
    fn held_streams(&self) -> Result<Vec<String>, Self::Error> {
        Ok(Vec::new())
    }
    /// Returns the names of all streams that any site has declared.
    fn declared_streams(&self) -> Result<Vec<String>, Self::Error> {
        self.held_streams()
    }
    /// Returns the orders to forget of a stream, also those that are not carried out yet.
    fn orders(&self, stream: StreamId) -> Result<BTreeSet<Dot>, Self::Error> {
        Ok(self.records()?.iter().map(|record| record.dot).filter(|dot| dot.stream == stream).collect())
    }
}
