//! The reads that both kinds of site offer.
//!
//! Invariant: no method here sends anything to a daemon, so a command beside one reads the store's file directly.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use gundb_core::health::Finding;
use gundb_core::report::SiteStatus;
use gundb_core::{Chain, Clock, Dot, Hlc, SiteId, StreamId};
use uuid::Uuid;

use crate::error::Result;
use crate::progress::Progress;
use crate::site::forgetting::Forgetting;
use crate::site::retention::RetainedStream;
use crate::site::trust::Trust;
use crate::site::{EventType, Figures, Found, KnownSite, Next, Page, PeerStatus, Pending, ReadEvent, StreamRow};
use crate::store::Appended;
use crate::view::range::RowRange;
use crate::view::{Change, Definition, Row, View};

/// A site whose events and views can be read.
pub trait SiteReader {
    /// Returns the site's keys and revocations.
    fn trust(&self) -> &dyn Trust;
    /// Returns the site's orders to forget.
    fn forgetting(&self) -> &dyn Forgetting;

    /// Returns the streams of this site by name.
    fn streams(&self) -> Result<Vec<StreamRow>>;
    /// Returns the streams of which this site drops old events or has dropped some, by name.
    fn retained_streams(&self) -> Result<Vec<RetainedStream>>;
    /// Returns the time before which a view lacks events, in milliseconds since 1970.
    fn partial_before_ms(&self, view: &str) -> Result<Option<u64>>;
    fn stream_name(&self, stream: StreamId) -> Result<Option<String>>;
    /// Returns all known sites, including this one.
    fn sites(&self) -> Result<Vec<KnownSite>>;
    /// Returns the name of a site, or its uuid if it has none.
    fn site_name(&self, site: SiteId) -> Result<String>;
    /// Returns the event types of a stream by name.
    fn event_types(&self, stream: &str) -> Result<Vec<EventType>>;

    /// Returns warnings about events that were just appended, such as views that do not show them.
    fn warnings(&self, appended: &[Appended]) -> Result<Vec<String>>;
    /// Reads a page of a stream's events beyond a clock: at most `events_max`, but at least one transaction.
    fn read(&self, stream: &str, page: &Page, events_max: usize, found: Found<'_, ReadEvent>) -> Result<Next>;
    /// Waits until the stream may have new events since the last read.
    fn await_news(&self, stream: &str) -> Result<()>;
    /// Returns the id of a stored event.
    fn id_of(&self, dot: &Dot) -> Result<Uuid>;
    /// Returns the data of the first event of each id that is held, without upcasts.
    fn stored_data(&self, stream: &str, ids: &[Uuid]) -> Result<BTreeMap<Uuid, String>>;
    /// Returns those of the ids whose events are reverted now.
    fn reverted(&self, stream: &str, ids: &[Uuid]) -> Result<BTreeSet<Uuid>> {
        let mut reverted = BTreeSet::new();
        // Each event with the last of its reverts that was found.
        let mut chains: Vec<(Uuid, Uuid)> = ids.iter().map(|id| (*id, *id)).collect();
        while !chains.is_empty() {
            chains.iter_mut().for_each(|(_, last)| *last = gundb_core::fold::revert_id(last));
            let held = self.stored_data(stream, &chains.iter().map(|(_, last)| *last).collect::<Vec<_>>())?;
            chains.retain(|(_, last)| held.contains_key(last));
            reverted = &reverted ^ &chains.iter().map(|(id, _)| *id).collect();
        }
        Ok(reverted)
    }

    /// Returns the name of the site that has invited this edge node, if it ignores the node's definitions.
    fn distrusting_inviter(&self) -> Result<Option<String>> {
        Ok(None)
    }
    /// Returns a warning if other sites ignore how this edge node has defined or withdrawn a shared view.
    fn unshared_warning(&self, _name: &str) -> Result<Option<String>> {
        Ok(None)
    }
    /// Returns the views by name.
    fn views(&self) -> Result<Vec<(String, Definition)>>;
    fn view(&self, name: &str) -> Result<Arc<View>>;
    /// Passes on the selected rows of a view, now or as of a clock. If more follow the limit, passes on one of them.
    fn view_rows(&self, name: &str, range: &RowRange, at: Option<&Clock>, found: Found<'_, Row>) -> Result<()>;
    /// Returns all changes of a key's row in total order.
    fn view_history(&self, name: &str, key: &str) -> Result<Vec<Change>>;
    /// Returns the keys whose row differs from the fold of their events, with the problem.
    fn check_view(&self, name: &str) -> Result<Vec<(String, String)>>;
    /// Returns a hash of a view's rows.
    fn view_digest(&self, name: &str) -> Result<[u8; 16]>;
    /// Returns the events that a view cannot fold, with the reasons.
    fn view_left_out(&self, name: &str) -> Result<Vec<(Dot, String)>>;
    /// Returns warnings about the paths that a view reads, right after the view, a type or an upcast was defined.
    fn path_warnings(&self, name: &str) -> Vec<String>;

    /// Returns the time of the site's wall clock, in milliseconds since 1970.
    fn now_ms(&self) -> Result<u64>;
    /// Runs the health checks. An edge store does not know its peers, so the caller passes them.
    fn health(&self, peers: &[PeerStatus]) -> Result<Vec<Finding>>;
    /// Returns the state of all sites. `peers` is as for `health`.
    fn site_states(&self, _peers: &[PeerStatus]) -> Result<Vec<SiteStatus>> {
        Ok(Vec::new())
    }
    /// Returns statistics about the site.
    fn figures(&self) -> Result<Figures>;
    /// Returns the clock of all events held.
    fn clock(&self) -> Result<Clock>;
    /// Returns the clock that the site had at a time, in milliseconds since 1970.
    fn clock_at(&self, millis: u64) -> Result<Clock>;
    /// Returns the clock of a stream's events whose stamps are less than this one.
    fn clock_before(&self, stream: &str, stamp: Hlc) -> Result<Clock>;
    /// Returns the chains of events, and None for events that are not held.
    fn chains(&self, dots: &[Dot]) -> Result<Vec<Option<Chain>>>;
    /// Returns a hash of all events held, or of those of one stream.
    fn digest(&self, stream: Option<&str>) -> Result<[u8; 16]>;
    /// Recomputes all chains. Returns the mismatches.
    fn verify(&self, progress: &Progress) -> Result<Vec<String>>;
    /// Returns everything that waits or was refused.
    fn pending(&self) -> Result<Vec<Pending>>;
}
