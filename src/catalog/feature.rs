//! The features that the installed version of the extension has.
//!
//! A new library runs on the tables of an older version until ALTER EXTENSION UPDATE. Each feature is known by a table
//! or a column that came with it.
//!
//! Unsafe: catalog cache lookups.

use pgrx::pg_sys::{self, Oid};
use std::ffi::CStr;

/// A part of gundb that older versions of the extension lack.
#[derive(Clone, Copy)]
pub enum Feature {
    /// Views.
    Views,
    /// Applying the events of other sites.
    Deliveries,
    /// Peers and definers.
    Peers,
    /// The record of the upcasts that a view was built with. Without it, views use no upcasts.
    ViewUpcasts,
    /// Orders to forget. Without them, an order is stored like any other event.
    Forgetting,
    /// The table of the system stream. No version installs it; the first definition creates it.
    Definitions,
    /// One of gundb's tables, for a feature that needs no name of its own.
    Table(&'static CStr),
    /// The record of the place where the database runs.
    Place,
    /// Packed epochs.
    EpochBlocks,
    /// Thinning of old packed epochs.
    EpochThinning,
    /// Event types that begin the rows of a view.
    ViewBegins,
    /// Views that sites share.
    SharedViews,
    /// Kept state of views.
    KeptState,
    /// Notes of events that a view or a tracked table ignores.
    IgnoredEvents,
    /// Tables that wait to be tracked.
    WaitingTables,
    /// Records of the reverted events that consumers have skipped.
    SkippedEvents,
    /// Consumers that skip reverted events, since 0.3.1.
    ConsumerOptions,
    /// The SQLSTATEs with which tables have refused transactions, since 0.3.1.
    StagedSqlstates,
    /// Tracked tables that take rows from other sites, since 0.3.2.
    SharedTables,
    /// Keys of sites, invitations, and the notes in `gundb.trust_note`, since 0.3.3.
    Keys,
    /// Notes of keys that may have conflicts, since 0.3.4.
    ContestedKeys,
    /// Reports of other sites, since 0.3.4.
    Reports,
    /// Signatures of events.
    Signatures,
    /// Holes, windows and cuts of streams.
    Retention,
    /// Records of unfinished transfers.
    Transfers,
    /// Lasting records of peers, and the newer columns of `gundb.peer_state`, since 0.4.0.
    Contacts,
    /// Rows of epochs that add to an earlier epoch, since 0.4.0.
    EpochBases,
    /// Parked events and overdue consumers, since 0.4.0.
    Parking,
    /// The self-check, since 0.4.0.
    SelfCheck,
    /// The deferred trigger that writes events, since 0.4.0. Without it, the callback before commit writes all.
    CommitTrigger,
    /// Notes on the columns and failures of tracked tables, since 0.4.0.
    ColumnNotes,
    /// Referred columns of forgotten rows, since 0.4.0.
    NotedReferences,
    /// The key that encrypts stored secrets, since 0.4.0.
    StorageKey,
    /// Following the schema of another site, since 0.5.0.
    SchemaNotes,
    /// Rules of tracked tables, and counts of their overlaps, since 0.5.0.
    TableOptions,
    /// Tracking of partitioned tables, since 0.5.0.
    Partitions,
    /// Distinct members of views, and rows that cannot be computed, since 0.5.0.
    ViewNotes,
    /// One row for each transaction over several streams, since 0.5.0.
    PackedSpans,
    /// Counts of the dropped events of keys, since 0.5.0.
    DroppedCounts,
    /// Whole clocks that blocks of epochs share, since 0.5.0.
    EpochBaselines,
    /// The stamp from which a contested key may have conflicts.
    ContestedSince,
    /// The clock of the events that a delayed row lacks.
    DelayedRowLacks,
    /// Tables that gain scopes.
    OldStreams,
    /// Losses of tracked tables, counts of orphans, accepted breaches of rules, and the first place, since 0.6.0.
    Losses,
}

impl Feature {
    /// Returns whether this database has the feature. Runs no statement and takes no lock, so any hook may ask.
    pub fn is_installed(self) -> bool {
        match self {
            Feature::Views => has_table(c"view_definition"),
            Feature::Deliveries => has_table(c"view_late"),
            Feature::Peers => has_table(c"peer_state"),
            Feature::ViewUpcasts => has_table(c"view_upcast"),
            Feature::Forgetting => has_table(c"forget_searched"),
            Feature::Definitions => has_table(c"definition"),
            Feature::Table(name) => has_table(name),
            Feature::Place => has_table(c"place"),
            Feature::EpochBlocks => has_table(c"epoch_block"),
            Feature::EpochThinning => has_column(c"epoch_block", c"thinned"),
            Feature::ViewBegins => has_table(c"view_begin"),
            Feature::SharedViews => has_table(c"view_share"),
            Feature::KeptState => has_table(c"view_kept"),
            Feature::IgnoredEvents => has_table(c"ignored_event"),
            Feature::WaitingTables => has_table(c"table_waiting"),
            Feature::SkippedEvents => has_table(c"consumer_skipped"),
            Feature::ConsumerOptions => has_table(c"consumer_option"),
            Feature::StagedSqlstates => has_column(c"staged", c"sqlstate"),
            Feature::SharedTables => has_table(c"table_late"),
            Feature::Keys => has_table(c"trust_note"),
            Feature::ContestedKeys => has_table(c"contested"),
            Feature::Reports => has_table(c"report"),
            Feature::Signatures => has_table(c"signature"),
            Feature::Retention => has_table(c"stream_window"),
            Feature::Transfers => has_table(c"transfer"),
            Feature::Contacts => has_table(c"contact"),
            Feature::EpochBases => has_table(c"contact"),
            Feature::Parking => has_table(c"consumer_parked"),
            Feature::SelfCheck => has_table(c"walk"),
            Feature::CommitTrigger => has_table(c"commit_request"),
            Feature::ColumnNotes => has_table(c"table_column"),
            Feature::NotedReferences => has_table(c"forget_reference"),
            Feature::StorageKey => has_table(c"storage_key"),
            Feature::SchemaNotes => has_table(c"schema_note"),
            Feature::TableOptions => has_table(c"table_rule"),
            Feature::Partitions => has_table(c"table_hidden"),
            Feature::ViewNotes => has_table(c"view_failure"),
            Feature::PackedSpans => has_table(c"packed_span"),
            Feature::DroppedCounts => has_table(c"dropped_key"),
            Feature::EpochBaselines => has_table(c"epoch_baseline"),
            Feature::ContestedSince => has_column(c"contested", c"since"),
            Feature::DelayedRowLacks => has_column(c"table_late", c"lacks"),
            Feature::OldStreams => has_table(c"old_stream"),
            Feature::Losses => has_table(c"losses_watched"),
        }
    }
}

fn has_table(name: &CStr) -> bool {
    find_table(name) != Oid::INVALID
}

fn has_column(table: &CStr, column: &CStr) -> bool {
    // SAFETY: a catalog cache lookup, which finds nothing for an invalid oid.
    unsafe { pg_sys::get_attnum(find_table(table), column.as_ptr()) > 0 }
}

fn find_table(name: &CStr) -> Oid {
    // SAFETY: catalog cache lookups; with `missing_ok` a missing schema raises no error.
    unsafe { pg_sys::get_relname_relid(name.as_ptr(), pg_sys::get_namespace_oid(c"gundb".as_ptr(), true)) }
}
