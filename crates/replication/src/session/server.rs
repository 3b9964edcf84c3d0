//! The server end of a session: answers the client's calls.
//!
//! Invariant: this state lives as long as its answers stand. If the transaction of a call is rolled back, the caller
//! drops the `Server`; the client sees the failure and begins anew with a hello.

use crate::replication_set::{Page, Query};
use crate::session::has_come;
use crate::session::receiver::{Check, LocalState, Receiver};
use crate::session::sender::{HOLD_MS, Sender, Turn};
use gundb_core::apply::Verdict;
use gundb_core::bundle::{Bundle, SignedBundle};
use gundb_core::sync::message::{Hello, Mismatch, Receipt};
use gundb_core::sync::transfer::Change;

// Earlier name.
pub use self::Server as Answerer;

/// The server end of a session.
#[derive(Debug)]
pub struct Server {
    sender: Sender,
    receiver: Receiver,
    /// Time of the last answer that asked the peer to pull again soon.
    asked_ms: Option<u64>,
}

/// The next step of a pull.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Pulled {
    /// Read this, and pass the page to [`Server::read`].
    Read(Query),
    /// Send this answer. A bundle without transactions means: pull again in a moment. None means: pull again when there
    /// is news.
    Answer(Option<Bundle>),
}

impl Server {
    /// Begins a session with the site whose hello is `theirs`. `mine` is the answer; it must be made after everything
    /// that was pushed before has been applied.
    pub fn hello(mine: &Hello, theirs: &Hello) -> Result<Server, Mismatch> {
        mine.agree(theirs)?;
        Ok(Server { sender: Sender::new(mine, theirs), receiver: Receiver::new(mine, theirs), asked_ms: None })
    }

    /// Checks a bundle that was pushed. After a delivery is applied, call [`Server::applied`]; after a part is
    /// stored, [`Server::staged`].
    pub fn push(&mut self, bundle: impl Into<SignedBundle>, local: &impl LocalState) -> Check {
        let check = self.receiver.check(bundle, local);
        self.sender.learn(self.receiver.shown());
        check
    }

    /// Takes the verdicts on the transactions of a delivery, in their order, and returns the answer.
    pub fn applied(&mut self, verdicts: &[Verdict]) -> Option<Receipt> {
        self.receiver.applied(verdicts)
    }

    /// Notes that a part was stored, and returns the answer.
    pub fn staged(&mut self) -> Option<Receipt> {
        self.receiver.staged()
    }

    /// Handles a pull: the client asks for a bundle, and may answer earlier ones.
    pub fn pull(&mut self, receipt: Option<&Receipt>, now_ms: u64) -> Pulled {
        if let Some(receipt) = receipt {
            self.sender.receipt(receipt, now_ms);
        }
        self.sender.news();
        self.turn(now_ms)
    }

    /// Takes the receipt of a pull whose answer is ready.
    pub(super) fn receipt(&mut self, receipt: &Receipt, now_ms: u64) {
        self.sender.receipt(receipt, now_ms);
    }

    /// Takes a page that was read.
    pub fn read(&mut self, page: Page, now_ms: u64) -> Pulled {
        let is_large = matches!(page, Page::Large { .. } | Page::Part { .. });
        match self.sender.page(page, now_ms) {
            None if is_large => self.turn(now_ms),
            None => self.later(now_ms),
            some => Pulled::Answer(some),
        }
    }

    /// Returns the changes of the peer's [transfers](crate::Store::transfers) that are still to be recorded.
    pub(super) fn take_changes(&mut self) -> Vec<Change> {
        self.receiver.take_changes().into_iter().chain(self.sender.take_change()).collect()
    }

    /// The sending end.
    pub fn sender(&self) -> &Sender {
        &self.sender
    }

    /// The receiving end.
    pub fn receiver(&self) -> &Receiver {
        &self.receiver
    }

    fn turn(&mut self, now_ms: u64) -> Pulled {
        match self.sender.turn(now_ms) {
            Some(Turn::Read(query)) => Pulled::Read(query),
            Some(Turn::Send(bundle)) => Pulled::Answer(Some(bundle)),
            None => self.later(now_ms),
        }
    }

    /// Answers when there is nothing to send now. If events are held back, it asks what the receiver holds, but only
    /// once in a while and not at every pull.
    fn later(&mut self, now_ms: u64) -> Pulled {
        let is_due = self.asked_ms.is_none_or(|asked_ms| has_come(asked_ms + HOLD_MS / 2, HOLD_MS / 2, now_ms));
        if !self.sender.waits() || !is_due {
            return Pulled::Answer(None);
        }
        self.asked_ms = Some(now_ms);
        Pulled::Answer(Some(self.sender.ask()))
    }
}
