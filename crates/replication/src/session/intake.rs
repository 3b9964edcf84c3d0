//! A receiver's account of a transfer: the transactions of which it has some parts, and the sender's backlog.

use gundb_core::sync::message::Hello;
use gundb_core::sync::transfer::{Backlog, Change, Partial};
use gundb_core::{Hlc, TransactionId};

#[derive(Debug)]
pub(super) struct Intake {
    /// A transfer with this peer that has not begun.
    blank: Backlog,
    /// Transactions whose parts were stored in earlier sessions.
    earlier: Vec<Partial>,
    backlog: Option<Backlog>,
    changes: Vec<Change>,
}

impl Intake {
    pub fn new(mine: &Hello, theirs: &Hello) -> Intake {
        let own = mine.transfers.as_deref().cloned().unwrap_or_default();
        let blank = Backlog::with(theirs.site, &theirs.name);
        let backlog = theirs.transfers.as_ref().and_then(|theirs| theirs.sending.as_ref()).map(|told| {
            // The last receipts may not have reached the sender.
            let known = own.receiving.as_ref().filter(|known| known.total == told.total && known.left < told.left);
            let Backlog { total, left, stalls, .. } = *known.unwrap_or(told);
            Backlog { total, left, stalls, ..blank.clone() }
        });
        let changes = Vec::from_iter((backlog != own.receiving).then(|| Change::Receiving(backlog.clone())));
        let mut intake = Intake { blank, earlier: own.partials, backlog, changes };
        intake.discard(|partial| theirs.transfers.is_none() || partial.content <= mine.clock);
        intake
    }

    /// Returns the parts of a transaction that an earlier session has stored.
    pub fn stored(&self, transaction: TransactionId) -> Option<&Partial> {
        self.earlier.iter().find(|partial| partial.transaction == transaction)
    }

    /// Like [`Intake::stored`], when this session goes on with the transaction or begins it anew.
    pub fn take(&mut self, transaction: TransactionId) -> Option<Partial> {
        self.earlier.extract_if(.., |partial| partial.transaction == transaction).next()
    }

    /// Notes that the sender has given up a transaction of which it has sent parts in this session.
    pub fn abandoned(&mut self, transaction: TransactionId) {
        self.changes.push(Change::Obsolete(transaction));
    }

    /// Notes a bundle that is taken: the number of its events, their greatest stamp, and the backlog after it.
    pub fn took(&mut self, events: u64, ends: Option<Hlc>, left: u64) {
        // Transactions come in the order of their greatest stamps, so the sender has passed these over.
        self.discard(|partial| Some(partial.ends) <= ends || left == 0);
        if left == 0 {
            self.changes.extend(self.backlog.take().map(|_| Change::Receiving(None)));
        } else if events > 0 {
            let backlog = self.backlog.get_or_insert_with(|| self.blank.clone());
            backlog.advance(events, left);
            backlog.stalls = 0;
            self.changes.push(Change::Receiving(self.backlog.clone()));
        }
    }

    fn discard(&mut self, mut is_obsolete: impl FnMut(&Partial) -> bool) {
        let obsolete = self.earlier.extract_if(.., |partial| is_obsolete(partial));
        self.changes.extend(obsolete.map(|partial| Change::Obsolete(partial.transaction)));
    }

    pub fn take_changes(&mut self) -> Vec<Change> {
        std::mem::take(&mut self.changes)
    }
}
