//! Reads for whoever looks after a site: codes, consumers, orders to forget, and the state of tables.
//!
//! Invariant: nothing here changes the site. An edge node has no tracked tables and parks no events, so its lists of
//! these are empty.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::SiteId;
use gundb_core::sync::filter::Filter;
use gundb_core::tracked::options::TableOptions;
use serde::Deserialize;
use uuid::Uuid;

use crate::error::Result;
use crate::site::postgres::consumers::ParkedEvent;

/// The states of `gundb.forgotten`, from done to furthest behind.
pub(super) const ORDER_STATES: [&str; 7] =
    ["destroyed", "unmatched", "retired", "hidden", "restored", "stopped", "open"];

/// A site that can be looked after.
pub trait Admin {
    /// Returns the last code for each name, by name.
    fn codes(&self) -> Result<Vec<Code>>;
    /// Returns the admissions of devices at any site, oldest first.
    fn admissions(&self) -> Result<Vec<Admission>>;
    /// Returns sites that are retired. A database knows only of those that it has retired itself.
    fn retired(&self) -> Result<BTreeSet<SiteId>>;
    /// Returns the consumers by name.
    fn consumers(&self) -> Result<Vec<Consumer>>;
    /// Returns the orders to forget, newest first. Those of one call count as one.
    fn order_summaries(&self) -> Result<Vec<OrderSummary>>;
    /// Lists what forgetting a key would reach, from these streams or from all.
    fn forget_preview(&self, key: &str, streams: &[String]) -> Result<Preview>;
    /// Returns what the last self-check has found to differ from its events.
    fn differences(&self) -> Result<Vec<Difference>>;

    /// Returns the milliseconds within which sites are expected, by name, as far as the list of peers lacks them.
    fn expected_intervals(&self) -> Result<BTreeMap<String, u64>> {
        Ok(BTreeMap::new())
    }
    /// Returns the parked events that the role may see.
    fn parked_events(&self) -> Result<Vec<ParkedEvent>> {
        Ok(Vec::new())
    }
    /// Returns the ordinary tables of a database by name, shared or not.
    fn table_states(&self) -> Result<Vec<TableState>> {
        Ok(Vec::new())
    }
    /// Returns the options of the tracked tables, by their names.
    fn table_options(&self) -> Result<BTreeMap<String, TableOptions>> {
        Ok(BTreeMap::new())
    }
    fn key_blocks(&self) -> Result<Vec<KeyBlock>> {
        Ok(Vec::new())
    }
    /// Returns the scopes of a database by name.
    fn scopes(&self) -> Result<Vec<ScopeState>> {
        Ok(Vec::new())
    }
    /// Returns the step of the schema at which each site is, if the schema travels.
    fn schema_states(&self) -> Result<Vec<SchemaState>> {
        Ok(Vec::new())
    }
}

/// The joining of a device by a code.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Admission {
    pub site: SiteId,
    /// The name in the code. The device may have given itself another since.
    pub name: String,
    /// Fingerprint of the code.
    pub code: String,
    /// The streams that it may send; None if the code only gave it a key.
    pub push: Option<Filter>,
    /// True if this site has admitted it.
    pub is_own: bool,
}

impl Admission {
    /// Reads the data of a definition. Any site can write one that is invalid.
    pub(super) fn read(data: &str, is_own: bool) -> Option<Admission> {
        #[derive(Deserialize)]
        struct Data {
            site: String,
            name: String,
            invitation: String,
            push: Vec<String>,
            pull: Vec<String>,
        }
        let Data { site, name, invitation, push, pull } = serde_json::from_str(data).ok()?;
        let push = Filter::parse(&push).ok().filter(|push| !push.is_empty() || !pull.is_empty());
        Some(Admission { site: site.parse().ok()?, name, code: invitation, push, is_own })
    }

    /// Returns true if the last code by which this site has joined another does not let it send a stream.
    pub fn forbids_sending(all: &[Admission], own: SiteId, stream: &str) -> bool {
        let last = all.iter().rfind(|one| one.site == own && !one.is_own);
        last.and_then(|last| last.push.as_ref()).is_some_and(|push| !push.matches(stream))
    }
}

/// An invitation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Code {
    /// Name of the invited device.
    pub name: String,
    /// End of its validity; 0 if it was withdrawn.
    pub expires_ms: u64,
    /// True if a device was admitted with it.
    pub is_used: bool,
}

/// State of a code, in the order in which lists have them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CodeState {
    Open,
    Used,
    Expired,
    Withdrawn,
}

impl Code {
    pub(super) fn new(name: String, fingerprint: &str, expires_ms: u64, admissions: &[Admission]) -> Code {
        Code { name, expires_ms, is_used: admissions.iter().any(|one| one.is_own && one.code == fingerprint) }
    }

    pub fn state(&self, now_ms: u64) -> CodeState {
        match self.expires_ms {
            _ if self.is_used => CodeState::Used,
            0 => CodeState::Withdrawn,
            expires_ms if expires_ms < now_ms => CodeState::Expired,
            _ => CodeState::Open,
        }
    }
}

/// A consumer. Figures that are not known are None.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Consumer {
    pub name: String,
    /// None if it reads all streams.
    pub stream: Option<String>,
    /// Number of events after its position.
    pub lag: Option<u64>,
    /// Number of events that have waited longer than the consumer is allowed.
    pub overdue: Option<u64>,
    pub parked: Option<u64>,
    /// Time at which its position last moved.
    pub moved_ms: Option<u64>,
}

/// The first order of a call, with the number of sites in each state. A site's state is that of the call's order that
/// is furthest behind there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OrderSummary {
    pub id: Uuid,
    pub stream: Option<String>,
    /// None once all sites are done, for an order by ids, or if the role may not see it.
    pub key: Option<String>,
    /// Ids of the call's other orders.
    pub parts: Vec<Uuid>,
    /// The paths that any of them keeps.
    pub keep: BTreeSet<String>,
    pub ordered_ms: u64,
    /// Name of the site that gave it.
    pub ordered_by: String,
    /// Number of sites by their state in `gundb.forgotten`.
    pub states: BTreeMap<String, u64>,
}

/// All that forgetting a key would reach.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Preview {
    pub lines: Vec<Reached>,
    /// Places that could not be searched.
    pub warnings: Vec<String>,
}

/// A row of `gundb.forget_preview`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reached {
    /// None for an untracked table.
    pub stream: Option<String>,
    pub table: Option<String>,
    pub key: Option<String>,
    pub events: Option<u64>,
    /// `forget`, `delete` or `unlink`.
    pub action: String,
    /// `key`, or the way by which the key leads to the row.
    pub reason: String,
}

/// A row of `gundb.difference`. An edge node has one for each view, without a key.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Difference {
    pub table: String,
    pub key: Option<String>,
    pub problem: String,
    pub column: Option<String>,
    pub value_here: Option<String>,
    pub value_by_events: Option<String>,
}

/// The part that a table has in replication, in the order in which lists have them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sharing {
    /// `track_schema` would refuse it.
    Refused,
    /// The table waits for the site that begins tables.
    Waits,
    /// The table is not tracked, and nothing is known to speak against it.
    Untracked,
    Shared,
    /// The table is skipped, or of a kind that stays at its site.
    Local,
}

/// An ordinary table of a database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TableState {
    /// The name as SQL writes it.
    pub name: String,
    pub sharing: Sharing,
    /// Reason and warnings, as `track_schema` gives them.
    pub why: Option<String>,
    /// SQL that removes the reason.
    pub fix: Option<String>,
    /// Name of the site that tracked it first.
    pub begun_at: Option<String>,
    /// Its sums and its excluded columns, each as a list.
    pub sums: Option<String>,
    pub excluded: Option<String>,
}

/// A row of `gundb.scope`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct ScopeState {
    pub stream: String,
    pub events: Option<u64>,
    pub sent_to: Option<Vec<String>>,
    pub taken_from: Option<Vec<String>>,
}

/// A row of `gundb.schema_status`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct SchemaState {
    pub site: String,
    pub follows: Option<String>,
    pub step: Option<u64>,
    pub state: String,
    pub problem: Option<String>,
    /// The number of the step that fails there, and its script if the role may see that.
    pub failed_step: Option<u64>,
    pub script: Option<String>,
}

/// A row of `gundb.key_block`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyBlock {
    pub sequence: String,
    /// 0 while this site waits for a block.
    pub first: u64,
    pub last: u64,
    /// None if the role may not read the sequence.
    pub left: Option<u64>,
}
