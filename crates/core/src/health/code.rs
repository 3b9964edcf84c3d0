//! The codes of problems.
//!
//! Invariants: a released code keeps its name and its meaning. Each code has an entry in `docs/troubleshooting.md`.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

macro_rules! codes {
    ($($code:ident = $name:literal, $title:literal;)*) => {
        /// The kind of a problem.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Code {
            $(#[doc = $title] $code,)*
        }

        impl Code {
            /// All codes.
            pub const ALL: &[Code] = &[$(Code::$code),*];

            /// Returns the name that programs see.
            pub fn name(self) -> &'static str {
                match self {
                    $(Code::$code => $name,)*
                }
            }

            /// Returns a sentence without names and without a full stop, for headings and reports.
            pub fn title(self) -> &'static str {
                match self {
                    $(Code::$code => $title,)*
                }
            }
        }
    };
}

codes! {
    // Any check.
    Locked = "locked", "A lock hides a part of the site's state";
    CheckFailed = "check_failed", "A health check cannot be run";
    OnStandby = "on_standby", "A check does not apply to a standby";

    // The site's processes and settings.
    WorkerStopped = "worker_stopped", "The worker is not running";
    DaemonStopped = "daemon_stopped", "No daemon is running";
    UpkeepFailing = "upkeep_failing", "The store's upkeep keeps failing";
    VersionMismatch = "version_mismatch", "The extension needs an update";
    ClockAhead = "clock_ahead", "The site's stamps are ahead of its system clock";
    LanesUsedUp = "lanes_used_up", "Writer slots are running out";
    RestoreOpen = "restore_open", "A restore is in progress";
    TriggerDisabled = "trigger_disabled", "A trigger of gundb is disabled or missing";
    ViewUndefined = "view_undefined", "A view has lost its definition";
    FsyncOff = "fsync_off", "A power failure can damage the database";
    SynchronousCommitOff = "synchronous_commit_off", "A crash can lose the last events";
    StandbyMissing = "standby_missing", "A synchronous standby is missing";
    StandbyAwaited = "standby_awaited", "Events wait for a standby";
    StandbyAsynchronous = "standby_asynchronous", "A failover could make things count twice";
    DiskFilling = "disk_filling", "The disk is filling up";
    HistoriesGrowing = "histories_growing", "Histories of tables will fill the disk";
    DiskUnmeasured = "disk_unmeasured", "The free space on the disk is not known";
    ClockLarge = "clock_large", "The site's vector clock is very large";

    // Other sites.
    PeerPaused = "peer_paused", "A peer is paused";
    PeerUnreachable = "peer_unreachable", "A peer cannot be reached";
    PeerSilent = "peer_silent", "A peer is silent";
    PeerRefusal = "peer_refusal", "Events are refused between the site and a peer";
    PeerBehind = "peer_behind", "A peer lacks old events";
    EventsUnreceived = "events_unreceived", "Events that a peer has shown do not arrive";
    PeerUnknown = "peer_unknown", "The state of a peer is unknown";
    SiteCutOff = "site_cut_off", "A site behind a hub is cut off";
    SiteCritical = "site_critical", "Another site has a critical problem";
    RowSecurity = "row_security", "Row-level security stops the exchange of a stream";
    PeerClockSkewed = "peer_clock_skewed", "The system clock of a peer differs";
    PeerTimeUnknown = "peer_time_unknown", "No peer has reported its time";
    TransferStalled = "transfer_stalled", "A large transfer makes no progress";
    StreamNameTaken = "stream_name_taken", "A stream of a peer has no table of its name";

    // Events that wait.
    EventsPending = "events_pending", "Events are pending";
    EventsForked = "events_forked", "Events were refused as a fork";
    EventsMalformed = "events_malformed", "Events were refused as invalid";
    EventsIgnored = "events_ignored", "Events are ignored";
    ConsumerOverdue = "consumer_overdue", "A consumer has left events unread";
    ConsumerWorkReturned = "consumer_work_returned", "A consumer may do work twice after a restore";
    EventsParked = "events_parked", "A consumer has parked events that need a person";

    // Copies of the site.
    CopyRunning = "copy_running", "Another copy of the site is in use";
    CopyHeld = "copy_held", "No events are exchanged, because the original is running";
    CopyAsking = "copy_asking", "A copy of the site waits for the answer of a peer";
    CopyUnconfirmed = "copy_unconfirmed", "The database may be a copy of a running site";

    // Views.
    ViewSuspect = "view_suspect", "A view may lack events";
    ViewOutdated = "view_outdated", "A view does not use the current upcasts";
    ViewZoneOutdated = "view_zone_outdated", "The rules of a view's time zone have changed";
    ViewIncomplete = "view_incomplete", "A view of a history lacks values of its table";
    SharedViewDiffers = "shared_view_differs", "A shared view differs from its current version";

    // Tracked tables.
    TableFailing = "table_failing", "The worker cannot maintain a table";
    TableUnfit = "table_unfit", "A table is no longer fit to be tracked";
    TableBegunApart = "table_begun_apart", "A table was begun separately at two sites";
    TableNotJoined = "table_not_joined", "A table has not joined the other sites yet";
    TableJoinInDoubt = "table_join_in_doubt", "A table may not be the one that the other sites have";
    TableJoinRefused = "table_join_refused", "A table could not join the other sites";
    TableWrittenUnjoined = "table_written_unjoined", "A table was written before it had joined the other sites";
    TableWaiting = "table_waiting", "Tables wait to be shared";
    TableUntracked = "table_untracked", "New tables are not shared";
    TableSharedElsewhere = "table_shared_elsewhere", "Tables that other sites share are not tracked";
    TableMissing = "table_missing", "Tables that other sites share are missing";
    TableChoicesDiffer = "table_choices_differ", "Sites sum or exclude different columns of a table";
    ChangesUnsent = "changes_unsent", "No peer takes the changes of a table";
    ScopeNotSent = "scope_not_sent", "No peer sends a scope that this site holds";
    RelayBlocked = "relay_blocked", "Another site cannot pass changes on";
    OwnEventsMissing = "own_events_missing", "A table lacks changes that the site has made itself";
    ScopesTooMany = "scopes_too_many", "There are more scopes than gundb is planned for";
    OldStreamHeld = "old_stream_held", "A table has gained scopes, but its old stream is still in use";
    ScopesBypassed = "scopes_bypassed", "A site writes a table without its scopes";
    SiteOutdated = "site_outdated", "A site runs a version that does not protect moves or later rows";
    MigrationRunTwice = "migration_run_twice", "A migration of data has run at two sites";
    ColumnMissing = "column_missing", "A table lacks columns that another site has";
    ColumnSwapped = "column_swapped", "A name stands for different columns at two sites";
    ColumnReplaced = "column_replaced", "A column was replaced at another site";
    ColumnRewriting = "column_rewriting", "A column is being written again";
    DroppedColumnWritten = "dropped_column_written", "Another site writes to a dropped column";
    FirstValueDisputed = "first_value_disputed", "A column has different first values at two sites";
    FirstValueUndecided = "first_value_undecided", "A column has no agreed first value";
    SequenceOwner = "sequence_owner", "A sequence has another owner than its table";
    SequenceEmpty = "sequence_empty", "A sequence has no keys";
    Orphans = "orphans", "A foreign key is broken";
    OrphansUnsearched = "orphans_unsearched", "A table has not been searched for orphans";
    ClashesUnsearched = "clashes_unsearched", "A table has not been searched for clashes";
    ClashDeletedRows = "clash_deleted_rows", "Clashes of unique values have deleted rows";
    ClashChangedRows = "clash_changed_rows", "Clashes of unique values have changed rows";
    ClashChildren = "clash_children", "Rows refer to a value that clashed";
    OptionsUnconfirmed = "options_unconfirmed", "A site does not follow the options of a table";
    SiteUnnumbered = "site_unnumbered", "The site waits for its number";
    NumberGivenTwice = "number_given_twice", "Two sites have had the same number";
    KeysOutOfOrder = "keys_out_of_order", "Interleaved keys do not rise with time";
    SequenceUndivided = "sequence_undivided", "A sequence gives the same numbers at each site";
    RangeFilling = "range_filling", "A range of numbers is running out";
    HomeUnknown = "home_unknown", "The home of a table is not known";

    // A schema that travels.
    StepFailed = "step_failed", "A step of the schema cannot run";
    StepWaiting = "step_waiting", "The site waits for its schema";
    SchemaDiffers = "schema_differs", "Tables differ from those of the schema's author";
    SchemaUnrecorded = "schema_unrecorded", "The schema has changed at its author without a step";
    StepMissedWrite = "step_missed_write", "A step of the schema may not have done to a row what was meant";
    RemovedTableWritten = "removed_table_written", "A step has removed a table or partition that was still written";
    FollowerStuck = "follower_stuck", "Another site does not keep up with the schema";

    // Conflicts that an application must know of.
    Overlaps = "overlaps", "Transactions of two sites have overlapped";
    KeyGivenTwice = "key_given_twice", "A key was given to two rows";
    NumberLost = "number_lost", "A write of a number was lost, and may have been an addition";
    WriteLostToMove = "write_lost_to_move", "A write was lost because its row had moved";
    MoveIncomplete = "move_incomplete", "A row has left its scope, and is in no other";
    WriteAfterCut = "write_after_cut", "A write has come after its history was closed";
    OverlapsUncounted = "overlaps_uncounted", "Tables have not been searched for overlaps yet";
    RuleBroken = "rule_broken", "Rows break a declared rule";
    RuleUnchecked = "rule_unchecked", "A declared rule could not be checked";
    TreeUnguarded = "tree_unguarded", "Several sites write a tree";

    // The self-check.
    EventsDamaged = "events_damaged", "Stored events are missing or changed";
    RowsDiffer = "rows_differ", "Rows differ from their events";
    SitesDisagree = "sites_disagree", "Two sites get different rows from the same events";
    SelfCheckOverdue = "self_check_overdue", "The self-check is overdue";
    SelfCheckPending = "self_check_pending", "Rows have not been compared with their events yet";

    // Forgetting and retention.
    OrderStuck = "order_stuck", "An order to forget cannot be carried out";
    OrderIncomplete = "order_incomplete", "An order has not forgotten everything";
    OrderOverdue = "order_overdue", "An order to forget has been open for weeks";
    OrderDropsValues = "order_drops_values", "An order takes values that were meant to stay";
    TransactionTooLong = "transaction_too_long", "An open transaction holds up acknowledgements";
    RetentionGap = "retention_gap", "Events are missing that a peer has dropped";
    TableIncomplete = "table_incomplete", "A table has not fully arrived";
    CutHeldUp = "cut_held_up", "The history of a table is not being cut";
    ViewPartial = "view_partial", "Views lack old events";
    KeptStateStale = "kept_state_stale", "Kept rows may be wrong";
    KeptStateUnforgotten = "kept_state_unforgotten", "Kept rows may have forgotten content";
    DeletionAnnounced = "deletion_announced", "Old events will be deleted";
    DeletionUnapproved = "deletion_unapproved", "Old events go slowly until the time is confirmed";
    DroppingHeldUp = "dropping_held_up", "Old events are not being dropped";

    // Keys and signatures.
    KeyMissing = "key_missing", "The site was restored without its key";
    KeyRefused = "key_refused", "Other sites refuse the site's key";
    EventsLost = "events_lost", "The site has lost events of its own";
    SiteRevoked = "site_revoked", "The site was revoked";
    KeyChanged = "key_changed", "A site has shown another key";
    KeyNotAccepted = "key_not_accepted", "Events have come with a key that does not count";
    PeerKeyLost = "peer_key_lost", "A site has lost its key";
    DeviceReplaced = "device_replaced", "A replaced device is still admitted";
    RevocationIgnored = "revocation_ignored", "A revocation by another site does not count";
    RevocationUnheard = "revocation_unheard", "Some sites have not heard of a revocation";
    RevokedEvents = "revoked_events", "Events of a revoked site need a look";
    ParcelsInClear = "parcels_in_clear", "Parcels are not encrypted";
    SignaturesMissing = "signatures_missing", "Stored events lack their signatures";
    EventsUnsigned = "events_unsigned", "Events have come without a signature that counts";
    HistoryDiffers = "history_differs", "Stored events differ from their signed history";

    // A message of a release that has no codes, or a code of a later release.
    Unclassified = "unclassified", "A health check has found a problem";
}

impl Code {
    /// Returns true if the code only says that there is no evidence, where none is to be expected. Nobody needs to act,
    /// so the check stays OK, but it is not shown as passed.
    pub fn awaits_evidence(self) -> bool {
        matches!(self, Code::OnStandby | Code::DiskUnmeasured | Code::PeerTimeUnknown | Code::SelfCheckPending)
    }

    /// Returns true if the trouble is that of another site, or of the link to it.
    pub fn is_about_others(self) -> bool {
        use Code::{
            PeerBehind, PeerClockSkewed, PeerPaused, PeerRefusal, PeerSilent, PeerTimeUnknown, PeerUnknown,
            PeerUnreachable, SiteCritical, SiteCutOff,
        };
        let is_of_link =
            matches!(self, PeerPaused | PeerUnreachable | PeerSilent | PeerRefusal | PeerBehind | PeerUnknown);
        is_of_link
            || matches!(self, Code::FollowerStuck | Code::RelayBlocked)
            || matches!(self, SiteCutOff | SiteCritical | PeerClockSkewed | PeerTimeUnknown | Code::EventsUnreceived)
    }

    /// Returns true if reports may carry the messages of such problems, which quote no key, value or error.
    pub(crate) fn is_quotable(self) -> bool {
        use Code::{
            ClockAhead, EventsDamaged, EventsForked, EventsMalformed, EventsPending, LanesUsedUp, RowsDiffer,
            SelfCheckOverdue, SitesDisagree, VersionMismatch,
        };
        let is_of_self_check = matches!(self, EventsDamaged | RowsDiffer | SitesDisagree | SelfCheckOverdue);
        is_of_self_check
            || matches!(
                self,
                VersionMismatch | ClockAhead | LanesUsedUp | EventsPending | EventsForked | EventsMalformed
            )
    }
}

impl Serialize for Code {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for Code {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Code, D::Error> {
        let name = String::deserialize(deserializer)?;
        Ok(Code::ALL.iter().copied().find(|code| code.name() == name).unwrap_or(Code::Unclassified))
    }
}
