//! The interface of a site's storage: PostgreSQL, a key-value file, or memory.
//!
//! Invariant: no method has a default, since "nothing" or "yes" is safe for none of them.

use std::collections::BTreeSet;
use std::ops::Deref;

use gundb_core::forget::{LogMut, Request, UpkeepInput};
use gundb_core::log::NewEvent;
use gundb_core::members::{Members, Statement};
use gundb_core::retention::{Removal, RetainedLog, RetentionError};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::transfer::{self, Transfers};
use gundb_core::tracked::Cut;
use gundb_core::view::ReadEvent;
use gundb_core::{Dot, Hlc, Run, SiteId, StreamId};
use gundb_replication::ConfiguredLink;
use gundb_replication::signatures::{SignedLog, Writes};
use gundb_trust::{Change, Denial};
use uuid::Uuid;

use crate::delivery::Peers;
use crate::kept::{KeptError, LocalView, Unfolded};
use crate::versions::Counts;

/// The events of a stream that a view shows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ViewWindow {
    /// The stamp from which it shows events; None if it shows all.
    pub since: Option<Hlc>,
    /// The cut at that stamp, if the stream is a table's history.
    pub cut: Option<Cut>,
}

/// A site within one transaction. An error undoes the transaction.
pub trait Backend {
    /// Error of the store.
    type Error: From<Denial> + From<RetentionError> + From<KeptError>;
    /// The site's events, as core reads and changes them.
    type Log: RetainedLog<Error = Self::Error> + LogMut;

    // Reading.

    /// Runs `read`, in which everything is read as of one moment after all earlier calls.
    fn in_snapshot<T>(&self, read: impl FnOnce() -> Result<T, Self::Error>) -> Result<T, Self::Error>;
    /// Returns the events of all streams. Use them within [`Backend::in_snapshot`].
    fn log(&self) -> Result<impl Deref<Target = Self::Log>, Self::Error>;
    /// Returns the keys and proofs. Use them within [`Backend::in_snapshot`].
    fn keys(&self) -> Result<impl Deref<Target = impl SignedLog<Error = Self::Error>>, Self::Error>;
    /// Returns the members, with their last acknowledgements.
    fn members(log: &Self::Log) -> Result<Members, Self::Error>;
    /// Returns the requests to forget as they stand now, with all that may still have their content.
    fn requests(log: &Self::Log, members: &Members) -> Result<Vec<Request>, Self::Error>;
    /// Returns the name of a stream, if its events are stored here.
    fn stored_stream(&self, stream: StreamId) -> Result<Option<String>, Self::Error>;
    /// Returns the configured peers. It may return the grants too.
    fn links(&self) -> Result<Vec<ConfiguredLink>, Self::Error>;
    /// Returns the links with the peers' filters and clocks. Call it before [`Backend::in_snapshot`], or a peer may
    /// seem to have more of this site's events than the site itself.
    fn peers(&self) -> Result<Peers, Self::Error>;
    /// Returns the filters in a site's last hellos, for both directions, as far as they are kept.
    fn filters_of(&self, site: SiteId) -> Result<Vec<Filter>, Self::Error>;

    // The state of the site.

    /// Returns the wall clock, in milliseconds since 1970.
    fn now_ms(&self) -> u64;
    /// Returns the time, the waiting time of orders, and the start of the oldest other transaction that writes.
    fn upkeep_input(&self) -> Result<UpkeepInput, Self::Error>;
    /// Returns the present run, if one has begun.
    fn current_run(&self) -> Result<Option<Run>, Self::Error>;
    /// Returns true while this is a restored or copied store that may not speak for the site.
    fn is_unconfirmed_copy(&self) -> Result<bool, Self::Error>;
    /// Returns a text that a restart leaves as it is, and that a restore or a copy changes as far as the host can tell.
    fn place(&self) -> Result<String, Self::Error>;
    /// Returns true if the site has had a secret key, and lacks it now.
    fn has_lost_key(&self) -> Result<bool, Self::Error>;
    /// Returns false while an acknowledgement could not become durable, as when a synchronous standby is missing.
    fn can_acknowledge(&self) -> Result<bool, Self::Error>;

    // Appending.

    /// Appends an event to the system stream, under a new id.
    fn define(&mut self, event: NewEvent) -> Result<(), Self::Error>;
    /// Appends an acknowledgement. Other sites drop events on its word, so it must be durable before it is sent.
    fn acknowledge(&mut self, statement: &Statement) -> Result<(), Self::Error>;
    /// Makes changes that `gundb-trust` has asked for.
    fn change_keys(&mut self, changes: Vec<Change>) -> Result<(), Self::Error>;
    /// Makes open sessions ask again whether they may go on, at once and whether or not the transaction commits.
    fn review_sessions(&mut self) -> Result<(), Self::Error>;
    /// Ends the run, once no transaction appends.
    fn end_run(&mut self) -> Result<(), Self::Error>;

    // Views.

    /// Returns the names of a stream's views, except the kept ones.
    fn view_names(&self, stream: &str) -> Result<Vec<String>, Self::Error>;
    /// Returns the windows with which those views were built.
    fn view_windows(&self, stream: &str) -> Result<Vec<ViewWindow>, Self::Error>;
    /// Stores the window that a stream's views are to show.
    fn set_window(&mut self, stream: &str, window: &ViewWindow) -> Result<(), Self::Error>;
    /// Rebuilds those of a stream's views that were built with another window or other upcasts.
    fn rebuild_outdated_views(&mut self, stream: &str) -> Result<(), Self::Error>;
    /// Rebuilds the views of a stream, except the kept ones.
    fn rebuild_views(&mut self, stream: &str) -> Result<(), Self::Error>;
    /// Returns the cut after which the rows of a tracked table and their open clashes need all events. A site without
    /// such rows returns that of its window.
    fn cut_of_rows(&self, stream: &str) -> Result<Option<Cut>, Self::Error>;
    /// Returns the streams for whose rows a cut is stored.
    fn streams_with_cuts(&self) -> Result<BTreeSet<StreamId>, Self::Error>;

    // Kept state.

    /// Returns the views of a stream that are kept, or else those that are not and have no reducer.
    fn local_views(&self, stream: &str, are_kept: bool) -> Result<Vec<LocalView>, Self::Error>;
    /// Rebuilds a view onto the kept state with this id, or else for the window.
    fn rebuild_view(&mut self, view: &LocalView, kept: Option<Uuid>) -> Result<(), Self::Error>;
    /// Folds encoded keys again because of an order. It is [pending](Backend::pending_orders) until their rows follow.
    fn refold(&mut self, view: &LocalView, keys: &[Vec<u8>], order: &Dot) -> Result<(), Self::Error>;
    /// Keeps away whoever appends to a stream or updates its views, until the transaction ends.
    fn lock_appenders(&mut self, stream: &str) -> Result<(), Self::Error>;
    /// Returns the events that the rows of a view lack.
    fn unfolded(&self, view: &LocalView) -> Result<Unfolded, Self::Error>;
    /// Deletes a view's references to events that are about to be dropped.
    fn unindex(&mut self, view: &LocalView, events: &[ReadEvent]) -> Result<(), Self::Error>;
    /// Returns the values of the entries whose names begin with a text, as of now.
    fn kept_entries(&self, prefix: &str) -> Result<Vec<Vec<u8>>, Self::Error>;
    /// Stores an entry. Its name is ASCII.
    fn put_kept(&mut self, name: &str, value: &[u8]) -> Result<(), Self::Error>;
    /// Deletes the entries whose names begin with a text.
    fn delete_kept(&mut self, prefix: &str) -> Result<(), Self::Error>;

    // Deleting.

    /// Deletes the notes of missing events with these anchors, except those of holes that were taken meanwhile.
    fn delete_missing(&mut self, anchors: &[Dot]) -> Result<(), Self::Error>;
    /// Keeps away whoever changes a stream's settings or events, or builds a view of it, until the transaction ends.
    fn lock_for_deleting(&mut self, stream: &str) -> Result<(), Self::Error>;
    /// Keeps away whoever changes the settings of a stream, which need not have arrived, until the transaction ends.
    fn lock_settings(&mut self, stream: &str) -> Result<(), Self::Error>;
    /// Keeps away whoever applies events of these sites, until the transaction ends.
    fn lock_authors(&mut self, authors: &BTreeSet<SiteId>) -> Result<(), Self::Error>;
    /// Stores the note that [`RetainedLog::gate_note`] returns.
    fn set_gate_note(&mut self, name: &str, note: &str) -> Result<(), Self::Error>;
    /// Returns those of these entries of a stream that have a count. Call it within [`Backend::in_snapshot`].
    fn dropped_counts(&self, stream: StreamId, entries: &[i64]) -> Result<Counts, Self::Error>;
    /// Stores counts, and deletes those that are 0.
    fn set_dropped_counts(&mut self, stream: StreamId, counts: &Counts) -> Result<(), Self::Error>;
    /// Returns the ids of the events of a removal.
    fn ids_of(&self, removal: &Removal) -> Result<Vec<Uuid>, Self::Error>;
    /// Deletes the holes that a removal replaces, makes the writes, and deletes its events with all that is theirs.
    fn delete(&mut self, removal: &Removal, writes: Writes) -> Result<(), Self::Error>;
    /// Deletes the epochs to which only the events of a removal have referred.
    fn release_epochs(&mut self, removal: &Removal) -> Result<(), Self::Error>;

    // Forgetting.

    /// Returns true if the site has no order and knows no other site. False is always safe.
    fn is_alone(&self) -> Result<bool, Self::Error>;
    /// Returns the streams that may have orders which an earlier release has stored like other events.
    fn unsearched_streams(&self) -> Result<Vec<String>, Self::Error>;
    /// Takes up those orders.
    fn search_for_orders(&mut self, stream: &str) -> Result<(), Self::Error>;
    /// Returns at least the streams that have an open order, or events that are still to be hidden.
    fn streams_with_open_orders(&self) -> Result<Vec<String>, Self::Error>;
    /// Hides the events that could not be hidden when they or their order arrived.
    fn hide_pending(&mut self, stream: &str) -> Result<(), Self::Error>;
    /// Locks a stream, and then calls `change` with a log that may change it, and with the time.
    fn change_stream<T>(
        &mut self,
        stream: StreamId,
        change: impl FnOnce(&mut Self::Log, u64) -> Result<T, Self::Error>,
    ) -> Result<T, Self::Error>;
    /// Returns the ids of the orders whose shortened events a table or view has not taken yet.
    fn pending_orders(log: &Self::Log, stream: StreamId) -> Result<BTreeSet<Uuid>, Self::Error>;
    /// Returns true if a request may take a row that has meanwhile got another parent, and nobody has decided about it.
    fn takes_reparented_row(log: &Self::Log, request: &Request) -> Result<bool, Self::Error>;
    /// Deletes the store's own notes about those orders of a locked stream that need none any more.
    fn drop_order_notes(log: &Self::Log, stream: StreamId) -> Result<(), Self::Error>;
    /// Returns the time before which a new store is still catching up, and acknowledges only orders.
    fn catching_up_until_ms(&self) -> Result<u64, Self::Error>;

    // Transfers.

    /// Deletes the stored parts of transactions that no transfer lists.
    fn delete_unlisted_parts(&mut self) -> Result<(), Self::Error>;
    /// Returns the unfinished transfers, with the names of their peers.
    fn unfinished_transfers(&self) -> Result<Vec<(String, Transfers)>, Self::Error>;
    /// Changes the record of a peer's transfers.
    fn change_transfers(&mut self, peer: &str, change: transfer::Change) -> Result<(), Self::Error>;
}
