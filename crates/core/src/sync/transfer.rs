//! A site's record of its unfinished transfers with one peer. It outlasts connections and restarts, and each hello
//! carries it.
//!
//! Invariant: a store changes the record and the parts that it lists in one transaction. The backlogs only steer the
//! size of bundles and inform people, so losing a change of them does no harm.

use serde::{Deserialize, Serialize};

use crate::health::{Check, Code, Finding, Problem};
use crate::milliseconds::duration_text;
use crate::{Clock, Dot, Hlc, Run, SiteId, TransactionId, as_text, quantity};

/// Maximum number of partial transactions of one peer. A sender turns from one to another only if an earlier
/// transaction has reached it between two connections.
const PARTIALS_MAX: usize = 8;
/// Maximum bytes of a record that is read.
const BYTES_MAX: usize = 16 << 20;
/// Connections without progress, and time without progress, from which health warns.
const STALLS_MAX: u32 = 3;
const STANDSTILL_MAX_MS: u64 = 600_000;
/// Time after which a transfer that nobody has tried again is left to the check `peers`. Its events may have gone
/// another way.
const RESTING_MS: u64 = 86_400_000;
/// Message of the check `transfers` while there is none.
pub const NO_TRANSFER: &str = "No large transfer is under way.";

/// The unfinished transfers with one peer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Transfers {
    /// Transactions of which the peer has sent some parts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub partials: Vec<Partial>,
    /// Events on their way to the peer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sending: Option<Backlog>,
    /// Events on their way from the peer, by its own word.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub receiving: Option<Backlog>,
}

/// The stored parts of a transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partial {
    /// The transaction.
    #[serde(with = "TransactionText")]
    pub transaction: TransactionId,
    /// Greatest stamp of the whole transaction.
    #[serde(with = "as_text")]
    pub ends: Hlc,
    /// Number of parts.
    pub parts: u64,
    /// Number of events in them.
    pub events: u64,
    /// The last of these events in each lane.
    #[serde(with = "as_text")]
    pub content: Clock,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "TransactionId")]
struct TransactionText {
    #[serde(with = "as_text")]
    site: SiteId,
    #[serde(with = "as_text")]
    run: Run,
    #[serde(with = "as_text")]
    xact: Hlc,
}

/// The progress of a transfer in one direction.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Backlog {
    /// Name of the other site.
    pub peer: String,
    /// Id of the other site.
    #[serde(with = "as_text::optional")]
    pub site: Option<SiteId>,
    /// Approximate number of events in the whole transfer.
    pub total: u64,
    /// Approximate number of events that have not arrived.
    pub left: u64,
    /// Number of connections in a row that have brought nothing.
    pub stalls: u32,
    /// Time of the last progress, in milliseconds since 1970. [`Transfers::change`] sets it.
    pub moved_ms: u64,
    /// Bytes of the sender's first bundle in a connection, once a connection has broken.
    pub start_bytes: Option<u64>,
    /// The first event that the sender has sent in its last connection, until a receipt comes.
    #[serde(with = "as_text::optional")]
    pub unconfirmed: Option<Dot>,
}

/// A change of the record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// A part with this many events is stored, and gives this partial transaction.
    Part(Partial, u64),
    /// The last part of a transaction has come after this many events. The store takes the parts out.
    Completed(TransactionId, u64),
    /// The parts of a transaction are no longer needed.
    Obsolete(TransactionId),
    /// The transfer to the peer has this state, or has ended.
    Sending(Option<Backlog>),
    /// The transfer from the peer has this state, or has ended.
    Receiving(Option<Backlog>),
}

/// A part does not continue the stored ones. The session of a broken connection may still have been at work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("another session with the peer has changed the stored parts of a large transaction")]
pub struct OutOfStep;

impl Transfers {
    /// Returns the record as JSON.
    pub fn encode(&self) -> String {
        // It fails only for maps with keys that are not texts.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Reads a record; None if the bytes are none.
    pub fn decode(bytes: &[u8]) -> Option<Transfers> {
        (bytes.len() <= BYTES_MAX).then(|| serde_json::from_slice(bytes).ok())?
    }

    /// Returns true if the record need not be stored.
    pub fn is_empty(&self) -> bool {
        *self == Transfers::default()
    }

    /// Makes a change. Returns the transactions whose parts the store must delete, before it stores a new one.
    pub fn change(&mut self, change: Change, now_ms: u64) -> Result<Vec<TransactionId>, OutOfStep> {
        let mut obsolete = Vec::new();
        match change {
            Change::Part(partial, events) => {
                let stored = self.take(partial.transaction);
                if partial.parts == 1 {
                    obsolete.push(partial.transaction);
                } else if stored.map(|it| (it.parts + 1, it.events + events)) != Some((partial.parts, partial.events)) {
                    return Err(OutOfStep);
                }
                if self.partials.len() >= PARTIALS_MAX {
                    self.partials.sort_by_key(|partial| partial.events);
                    obsolete.push(self.partials.remove(0).transaction);
                }
                self.partials.push(partial);
            }
            Change::Completed(transaction, events) => {
                self.take(transaction).filter(|stored| stored.events == events).ok_or(OutOfStep)?;
            }
            Change::Obsolete(transaction) => obsolete.extend(self.take(transaction).map(|_| transaction)),
            Change::Sending(backlog) => self.sending = backlog.map(|new| new.after(self.sending.as_ref(), now_ms)),
            Change::Receiving(backlog) => {
                self.receiving = backlog.map(|new| new.after(self.receiving.as_ref(), now_ms));
            }
        }
        Ok(obsolete)
    }

    /// Returns the changes that end what no session will finish: transactions that have come another way, and transfers
    /// with a site that is gone. Their parts would keep content from being forgotten.
    pub fn leftovers(&self, held: &Clock, is_gone: impl Fn(SiteId) -> bool) -> Vec<Change> {
        let is_over = [&self.sending, &self.receiving].into_iter().flatten().filter_map(|it| it.site).any(is_gone);
        let obsolete = self.partials.iter().filter(|partial| is_over || partial.content <= *held);
        let mut changes = Vec::from_iter(obsolete.map(|partial| Change::Obsolete(partial.transaction)));
        if is_over || !changes.is_empty() && changes.len() == self.partials.len() {
            changes.push(Change::Receiving(None));
        }
        changes.extend(is_over.then_some(Change::Sending(None)));
        changes
    }

    fn take(&mut self, transaction: TransactionId) -> Option<Partial> {
        self.partials.extract_if(.., |partial| partial.transaction == transaction).next()
    }
}

impl Backlog {
    /// Returns a transfer with a site that has not begun.
    pub fn with(site: SiteId, name: &str) -> Backlog {
        Backlog { peer: name.to_owned(), site: Some(site), ..Backlog::default() }
    }

    /// Notes that `left` events remain after `events` more have arrived.
    pub fn advance(&mut self, events: u64, left: u64) {
        self.total = self.total.max(self.done().saturating_add(events).saturating_add(left));
        self.left = left;
    }

    /// Returns the number of events that have arrived.
    pub fn done(&self) -> u64 {
        self.total.saturating_sub(self.left)
    }

    fn after(self, earlier: Option<&Backlog>, now_ms: u64) -> Backlog {
        let unmoved = earlier.filter(|earlier| earlier.done() == self.done());
        Backlog { moved_ms: unmoved.map_or(now_ms, |earlier| earlier.moved_ms), ..self }
    }

    /// Says for how long nothing has arrived, if that needs a look.
    fn standstill(&self, now_ms: u64) -> Option<String> {
        let still_ms = now_ms.saturating_sub(self.moved_ms);
        if self.stalls >= STALLS_MAX {
            return Some(format!("in the last {}", quantity(self.stalls.into(), "connection")));
        }
        (STANDSTILL_MAX_MS..RESTING_MS).contains(&still_ms).then(|| format!("for {}", duration_text(still_ms)))
    }
}

/// Runs the health check `transfers` on the records of all peers. The figure `transfers` counts the unfinished ones.
pub fn finding(all: &[Transfers], now_ms: u64) -> Finding {
    let backlogs = all.iter().flat_map(|one| [("to", &one.sending), ("from", &one.receiving)]);
    let described = backlogs.filter_map(|(direction, backlog)| Some(backlog.as_ref()?.described(direction, now_ms)));
    let problems = Vec::from_iter(described);
    let count = problems.len() as u64;
    Finding::abridged(Check::Transfers, problems, NO_TRANSFER, "transfer").figure("transfers", count)
}

impl Backlog {
    /// Returns the problem of a transfer that stands still, or else a note of its progress.
    fn described(&self, direction: &str, now_ms: u64) -> Problem {
        let peer = self.peer.replace(char::is_control, "");
        let subject = format!("The transfer {direction} \"{peer}\"");
        let percent = u128::from(self.done()) * 100 / u128::from(self.total.max(1));
        let state = format!("is at {} of about {} ({percent} %)", self.done(), quantity(self.total, "event"));
        match self.standstill(now_ms) {
            Some(since) => {
                Problem::warning(Code::TransferStalled, format!("{subject} has made no progress {since}. It {state}."))
                    .about(peer)
                    .figure("done_events", self.done())
                    .figure("total_events", self.total)
                    .advise(
                        "Look at the peer's last error, and at the line. One connection must carry at least one whole \
                     event, and a whole transaction if either site is older than 0.5.0. If it cannot, carry the events \
                     by courier.",
                    )
            }
            None if now_ms.saturating_sub(self.moved_ms) >= RESTING_MS => {
                Problem::note(format!("{subject} was interrupted over a day ago. It {state}."))
            }
            None => Problem::note(format!("{subject} {state}.")),
        }
    }
}
