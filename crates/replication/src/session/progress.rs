//! Tells whether a connection has advanced a transfer. If not, dialling again at once would only repeat its bytes.

use gundb_core::bundle::Bundle;
use gundb_core::sync::message::{Outcome, Receipt};
use gundb_core::{Clock, Dot};
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(super) struct Progress {
    /// The last events of the bundles that any connection has delivered. Events that wait at the peer are not in its
    /// hello, and a site before 0.5.0 keeps no parts, so each connection delivers those again.
    delivered: Clock,
    /// The last event of each unanswered bundle, by the bundle's number.
    unanswered: BTreeMap<u64, Dot>,
    has_pushed: bool,
    has_delivered: bool,
    has_taken: bool,
}

impl Progress {
    pub fn closed(&mut self) {
        *self = Progress { delivered: std::mem::take(&mut self.delivered), ..Progress::default() };
    }

    /// Notes a new session, whose bundles are numbered anew.
    pub fn greeted(&mut self) {
        self.unanswered.clear();
    }

    pub fn pushed(&mut self, bundle: &Bundle) {
        let Some(last) = bundle.transactions.last().and_then(|transaction| transaction.events.last()) else { return };
        self.has_pushed = true;
        self.unanswered.insert(bundle.number, last.dot);
    }

    pub fn answered(&mut self, receipt: &Receipt) {
        let Some(last) = self.unanswered.remove(&receipt.number) else { return };
        if receipt.outcome == Outcome::Taken && !self.delivered.covers(&last) {
            self.delivered.extend([last]);
            self.has_delivered |= receipt.refusals.is_empty();
        }
    }

    /// Notes a part that ends with this event.
    pub fn took_part(&mut self, last: Dot) {
        self.has_taken |= !self.delivered.covers(&last);
        self.delivered.advance(&last);
    }

    pub fn took_events(&mut self) {
        self.has_taken = true;
    }

    /// A push that is stuck outweighs the events that arrive beside it.
    pub fn is_made(&self) -> bool {
        if self.has_pushed { self.has_delivered } else { self.has_taken }
    }
}
