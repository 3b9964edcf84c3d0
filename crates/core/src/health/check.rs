//! The health checks, and the kinds of site that have each.

macro_rules! checks {
    ($($(#[$doc:meta])* $check:ident = $name:literal,)*) => {
        /// A health check. PostgreSQL sites have all of them.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Check {
            $($(#[$doc])* $check,)*
        }

        impl Check {
            /// All checks, in the order in which they are shown.
            pub const ALL: &[Check] = &[$(Check::$check),*];

            /// Returns the name that users see.
            pub fn name(self) -> &'static str {
                match self {
                    $(Check::$check => $name,)*
                }
            }
        }
    };
}

checks! {
    /// The worker of a database, or the daemon and the upkeep of an edge node.
    Worker = "worker",
    /// The versions of extension and library.
    Version = "version",
    /// The lead of this site's stamps over its system clock.
    Clock = "clock",
    /// The writer slots that dropped streams have used up.
    Lanes = "lanes",
    /// A restore that has not ended.
    Restore = "restore",
    /// The triggers of gundb.
    Triggers = "triggers",
    /// Tables of views without a definition.
    Views = "views",
    /// The server's settings for crashes, and its synchronous standbys.
    Durability = "durability",
    /// The time until the disk is full.
    Disk = "disk",
    /// The verdicts on peers, and on the sites behind them.
    Peers = "peers",
    /// The system clocks of peers.
    Skew = "skew",
    /// Events that wait, were refused, or are ignored.
    Pending = "pending",
    /// Other copies of this site that append events.
    Copies = "copies",
    /// The size of this site's vector clock.
    Clocks = "clocks",
    /// Streams of peers whose table name was taken.
    Adoption = "adoption",
    /// Views that are behind their definitions.
    Rebuild = "rebuild",
    /// Streams with foreign keys.
    ForeignKeys = "foreign_keys",
    /// The answer of peers to a database that was restored, copied or promoted.
    Standing = "standing",
    /// Tracked tables, and whether their changes reach the hub.
    Tables = "tables",
    /// Overlapping transactions in tracked tables, and the declared rules of applications.
    Conflicts = "conflicts",
    /// The last comparisons of rows with their events.
    SelfCheck = "self_check",
    /// Orders to forget.
    Forgotten = "forgotten",
    /// Acknowledgements of members.
    History = "history",
    /// Keys, revocations and signatures.
    Keys = "keys",
    /// Other sites that call their own state critical.
    Reports = "reports",
    /// Events that wait for consumers.
    Consumers = "consumers",
    /// Gaps, and old events that are not dropped.
    Retention = "retention",
    /// Large transfers.
    Transfers = "transfers",
    /// The steps of a schema that travels, at this site and at its followers.
    Migrations = "migrations",
}

impl Check {
    /// Returns the check with this name.
    pub fn named(name: &str) -> Option<Check> {
        Check::ALL.iter().copied().find(|check| check.name() == name)
    }

    /// Returns true if edge nodes have the check too.
    pub fn is_at_edge(self) -> bool {
        use Check::{Adoption, Durability, ForeignKeys, Lanes, Restore, Standing, Triggers, Version, Views};
        !matches!(self, Version | Lanes | Restore | Triggers | Views | Durability | Adoption | ForeignKeys | Standing)
            && !matches!(self, Check::Conflicts | Check::Migrations)
    }

    /// Returns true if the check is about the exchange of events, in which a standby takes no part.
    pub fn needs_primary(self) -> bool {
        matches!(self, Check::Worker | Check::Peers | Check::Skew | Check::Reports | Check::Transfers)
    }

    /// Returns true if the check reads every table or stream, and no time that passes can give it a new problem. Those
    /// of `Disk` also depend on the free space, and `Tables` has one about changes that have waited for a week.
    pub fn lasts_until_a_write(self) -> bool {
        use Check::{Adoption, Clocks, Copies, Disk, ForeignKeys, Tables, Triggers, Views};
        matches!(self, Tables | Disk | Triggers | Views | ForeignKeys | Adoption | Copies | Clocks)
    }

    /// Returns true if a database runs the check for each report. It uses the results of the others for a while.
    pub fn is_quick(self) -> bool {
        use Check::{Clock, Lanes, Pending, Restore, SelfCheck, Standing, Version, Worker};
        matches!(self, Worker | Version | Clock | Lanes | Restore | Pending | Standing | SelfCheck)
    }
}
