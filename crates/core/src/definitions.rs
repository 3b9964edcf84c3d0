//! The types of the system stream: for each its key, whose word counts, and what a new one concerns.
//!
//! Invariant: a site stores and passes on a definition of any type and any author. Only its readers pass over one.

/// The authors whose definitions of a type count at a site.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Word {
    /// Each site, since it speaks only of itself, or of what it owns.
    Anybody,
    /// This site and its definers.
    Definer,
    /// This site, its definers, and the site that began the table which it has joined. A site that overlooked the
    /// scopes of that table would send its rows to all.
    DefinerOrOrigin,
    /// The register of `gundb_trust` decides, by who has admitted whom.
    Register,
}

/// The things that a site must look at again when a definition arrives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Concern {
    /// No table and no view depends on it.
    Nothing,
    /// The stream that its key names, with its table and views.
    Stream,
    /// The sequence whose ledger its key names.
    Ledger,
    /// All streams, tables and views.
    Everything,
}

/// The relation of a definition's author to the site that reads it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Authority {
    /// The site itself, or one of its definers.
    Trusted,
    /// Another site, whose table the reader has joined.
    Origin,
    /// Any other site.
    Stranger,
}

macro_rules! definition_types {
    ($($(#[$doc:meta])* $constant:ident = $name:ident, $key:literal, $word:ident, $concern:ident;)*) => {
        /// A type of the system stream.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum DefinitionType {
            $($(#[$doc])* $name,)*
        }

        $($(#[$doc])* pub const $constant: &str = stringify!($name);)*

        impl DefinitionType {
            /// Returns None for a type of a later version.
            pub fn named(name: &str) -> Option<DefinitionType> {
                match name {
                    $($constant => Some(DefinitionType::$name),)*
                    _ => None,
                }
            }

            /// Returns the start that all its keys have. It is empty if the key is the name of something.
            pub const fn key_prefix(self) -> &'static str {
                match self {
                    $(DefinitionType::$name => $key,)*
                }
            }

            const fn word(self) -> Word {
                match self {
                    $(DefinitionType::$name => Word::$word,)*
                }
            }

            const fn concern(self) -> Concern {
                match self {
                    $(DefinitionType::$name => Concern::$concern,)*
                }
            }
        }
    };
}

definition_types! {
    /// A stream exists. Key: its name.
    STREAM_DECLARED = StreamDeclared, "", Definer, Stream;
    /// A version of an event type. Key: the stream.
    EVENT_DEFINED = EventDefined, "", Definer, Everything;
    /// An old form of an event type becomes a new one. Key: the stream.
    UPCAST_DEFINED = UpcastDefined, "", Definer, Everything;
    /// A version of a shared view. Key: the stream.
    VIEW_DEFINED = ViewDefined, "", Definer, Everything;
    /// The name of a site. Key: its id. Each site may name itself.
    SITE_NAMED = SiteNamed, "", Anybody, Everything;
    /// A site will write no more.
    SITE_RETIRED = SiteRetired, "retired/", Definer, Everything;
    /// The events that a site holds, and the orders that it has carried out. The key ends with its id.
    ACKNOWLEDGED = Acknowledged, "acknowledged/", Anybody, Nothing;
    /// The streams that a relay cannot pass on.
    RELAY_BLOCKED = RelayBlocked, "relays/", Anybody, Everything;
    /// A site has joined by an invitation.
    SITE_ADMITTED = SiteAdmitted, "trust/", Register, Everything;
    /// A site is no longer trusted.
    SITE_REVOKED = SiteRevoked, "trust/", Register, Everything;
    /// A site has heard of a revocation.
    REVOCATION_HEARD = RevocationHeard, "trust/", Register, Everything;
    /// A revocation no longer holds.
    REVOCATION_WITHDRAWN = RevocationWithdrawn, "trust/", Register, Everything;
    /// An invitation no longer holds.
    INVITATION_WITHDRAWN = InvitationWithdrawn, "trust/", Register, Everything;
    /// A further key signs a site's events.
    KEY_ACCEPTED = KeyAccepted, "trust/", Register, Everything;
    /// The streams that a peer may send and get.
    RIGHTS_CHANGED = RightsChanged, "trust/", Register, Everything;
    /// Events that an order to forget has missed.
    EVENTS_RECALLED = EventsRecalled, "recalled/", Anybody, Everything;
    /// A site's order forgets a row in one scope only.
    ORDER_LIMITED = OrderLimited, "orders/", Anybody, Everything;
    /// The time for which a site keeps a stream's events.
    RETENTION_SET = RetentionSet, "retention/", Anybody, Everything;
    /// An administrator has approved a deletion. It only records that.
    DELETION_APPROVED = DeletionApproved, "retention/", Anybody, Everything;
    /// Somebody has kept a view, or changed its kept state. The key ends with the id of its stream.
    KEPT_STATE_CHANGED = KeptStateChanged, "kept/", Anybody, Everything;
    /// The time after which a table's history is cut.
    HISTORY_CLOSED = HistoryClosed, "retention/", Definer, Everything;
    /// A cut of a table's history. The key ends with the id of its stream.
    HISTORY_CUT = HistoryCut, "cut/", Definer, Everything;
    /// The layout of a site's table. Key: its stream.
    TABLE_TRACKED = TableTracked, "", Anybody, Stream;
    /// The summed and the excluded columns of a table. Key: its stream.
    TABLE_CONFIGURED = TableConfigured, "", Definer, Stream;
    /// A table's new name. Key: that name.
    TABLE_RENAMED = TableRenamed, "", Anybody, Nothing;
    /// The stream that a site's table has had. Key: the table's name.
    TABLE_UNTRACKED = TableUntracked, "", Anybody, Everything;
    /// A table has scopes. Key: its own stream.
    TABLE_SCOPED = TableScoped, "", DefinerOrOrigin, Stream;
    /// Goes with each [`TABLE_SCOPED`], so that one key finds all tables with scopes.
    SCOPES_LISTED = ScopesListed, "scoped/", DefinerOrOrigin, Nothing;
    /// Options of a table. Key: its stream.
    TABLE_OPTIONS_SET = TableOptionsSet, "", Definer, Stream;
    /// The options that a site follows. Key: the table's stream.
    TABLE_OPTIONS_CONFIRMED = TableOptionsConfirmed, "", Anybody, Stream;
    /// Ends earlier definitions with its key: all if its author is a definer, else that author's own.
    OPTIONS_TAKEN_BACK = OptionsTakenBack, "", Anybody, Everything;
    /// A site's rules for the tables of a schema. Key: the schema.
    SCHEMA_TRACKED = SchemaTracked, "", Definer, Everything;
    /// Options for each table of a schema. Key: the schema.
    SCHEMA_OPTIONS_SET = SchemaOptionsSet, "", Definer, Everything;
    /// The number of a site, which decides its keys and ranges. Key: the schema.
    SITE_NUMBERED = SiteNumbered, "", Definer, Everything;
    /// A site has a sequence that counts in ranges. Key: the schema.
    SEQUENCE_DECLARED = SequenceDeclared, "", Anybody, Everything;
    /// A site has counted to a number in such a sequence. Key: the schema.
    SEQUENCE_REACHED = SequenceReached, "", Anybody, Nothing;
    /// A site owns the keys of a sequence. Key: the name of their ledger, as for the next four.
    KEYS_CLAIMED = KeysClaimed, "", Anybody, Ledger;
    /// A site asks for a block of keys.
    KEYS_REQUESTED = KeysRequested, "", Anybody, Ledger;
    /// A site gives a block to another.
    KEYS_GIVEN = KeysGiven, "", Anybody, Ledger;
    /// A site has used a block, or given it up.
    KEYS_SPENT = KeysSpent, "", Anybody, Ledger;
    /// Sites take turns at keys. It comes with a [`KEYS_SPENT`].
    KEYS_INTERLEAVED = KeysInterleaved, "", Anybody, Nothing;
    /// A site has run a change of data. Key: its name.
    MIGRATION_RUN = MigrationRun, "", Anybody, Everything;
    /// The step that a site has reached.
    SCHEMA_REPORTED = SchemaReported, "gundb_schema", Anybody, Nothing;
}

/// Returns true if a definition of this type by this author counts. One of an unknown type does not.
pub fn counts(kind: &str, author: Authority) -> bool {
    DefinitionType::named(kind).is_some_and(|kind| match kind.word() {
        Word::Anybody | Word::Register => true,
        Word::Definer => author == Authority::Trusted,
        Word::DefinerOrOrigin => author != Authority::Stranger,
    })
}

/// Returns what a new definition of this type concerns. One of an unknown type may concern everything.
pub fn concern(kind: &str) -> Concern {
    DefinitionType::named(kind).map_or(Concern::Everything, DefinitionType::concern)
}

/// Returns true if the table has this type, and allows it this key.
pub fn is_listed(kind: &str, key: &str) -> bool {
    DefinitionType::named(kind).is_some_and(|kind| key.starts_with(kind.key_prefix()))
}

impl Authority {
    /// Returns the author of a definition that has nothing to do with the reader's tables.
    pub fn trusted_if(is_trusted: bool) -> Authority {
        if is_trusted { Authority::Trusted } else { Authority::Stranger }
    }
}
