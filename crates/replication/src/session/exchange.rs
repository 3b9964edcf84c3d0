//! The client's state of one session: both directions, and when to pull.
//!
//! In a busy mesh a bundle often overtakes its causes, which come over other links. It is then dropped and sent again
//! together with those causes. After such a race, the client gives the causes a head start in both directions.

use std::collections::VecDeque;

use crate::replication_set::Page;
use crate::session::client::{Action, PULLS_MAX, RETRY_MS, RETRY_SOON_MS};
use crate::session::gathering::Gathering;
use crate::session::has_come;
use crate::session::receiver::{Check, LocalState, Receiver};
use crate::session::sender::{GATHER_MS, HOLD_MS, Sender};
use crate::signatures::Signatures;
use gundb_core::bundle::{Bundle, SignedBundle};
use gundb_core::hole::Hole;
use gundb_core::sync::message::{Hello, Outcome, Receipt};
use gundb_core::{Clock, Dot, LaneKey, Seq};

/// Increase of the delay between pulls for news after each one that brought nothing.
pub(super) const IDLE_STEP_MS: u64 = 5;
/// Maximum delay between pulls for news.
pub(super) const IDLE_MS_MAX: u64 = 50;

/// Delay of each bundle after a race.
const HEAD_START_MS: u64 = 50;
/// Time after a race for which bundles are delayed.
const RACE_MS: u64 = 5_000;

/// A page or a bundle, and the time until which it is delayed.
#[derive(Debug)]
struct Queued<T> {
    item: T,
    until_ms: Option<u64>,
}

impl<T> Queued<T> {
    fn is_due(&self, now_ms: u64) -> bool {
        self.until_ms.is_none_or(|until_ms| has_come(until_ms, HEAD_START_MS, now_ms))
    }
}

#[derive(Debug)]
pub(super) struct Exchange {
    pub(super) sender: Sender,
    pub(super) receiver: Receiver,
    pub(super) theirs: Hello,
    pub(super) pushes: Gathering,
    pub(super) pulls: Gathering,
    /// The next page to push.
    ready: Option<Queued<Page>>,
    /// Pulled bundles that have not been checked yet.
    arrived: VecDeque<Queued<SignedBundle>>,
    /// Time at which a bundle last overtook its causes.
    raced_ms: Option<u64>,
    applying: bool,
    /// The receipt to send with the next pull.
    owed: Option<Receipt>,
    /// The server end has news.
    pub(super) news: bool,
    /// The last pull brought events.
    flowing: bool,
    /// Maximum number of pulls in flight now.
    window: usize,
    /// Number of pulls for news since one brought events.
    idle: u64,
    /// Time of the last pull.
    pulled_ms: u64,
    /// Time of the next pull, if the server end asked what is held here.
    pull_at: Option<u64>,
    /// The server end has said in its last bundle that more events are to come.
    is_more_promised: bool,
    /// The last missing event of each gap at which the server end stops a lane, by its last bundle.
    gaps: Vec<Dot>,
    /// True if a commit here may have closed one of these gaps.
    may_have_closed_gap: bool,
    /// Time of the first refusal.
    refused_ms: Option<u64>,
    /// The refusal for which the session before ended.
    refused_before: Option<FirstRefused>,
}

/// The first refused event of the first lane in which any was refused, whichever end refused it.
pub(super) type FirstRefused = (LaneKey, Seq);

impl Exchange {
    pub(super) fn new(mine: &Hello, theirs: Hello, refused_before: Option<FirstRefused>, gather_ms: u64) -> Exchange {
        Exchange {
            sender: Sender::new(mine, &theirs),
            receiver: Receiver::new(mine, &theirs),
            theirs: Hello { clock: Clock::new(), ..theirs },
            pushes: Gathering::new(gather_ms),
            pulls: Gathering::new(gather_ms),
            ready: None,
            arrived: VecDeque::new(),
            raced_ms: None,
            applying: false,
            owed: None,
            news: true,
            flowing: false,
            window: 1,
            idle: 0,
            pulled_ms: 0,
            pull_at: None,
            is_more_promised: false,
            gaps: Vec::new(),
            may_have_closed_gap: false,
            refused_ms: None,
            refused_before,
        }
    }

    /// Notes that something was committed here.
    pub(super) fn news_here(&mut self) {
        self.sender.news();
        self.may_have_closed_gap = !self.gaps.is_empty();
    }

    /// Takes the next page to push.
    pub(super) fn page(&mut self, page: Page, now_ms: u64) {
        let may_race = matches!(&page, Page::Transactions { transactions, .. } if !transactions.is_empty());
        self.ready = Some(self.queued(may_race, page, now_ms));
    }

    /// Returns the bundle to push now, if there is one.
    pub(super) fn take_ready(&mut self, now_ms: u64) -> Option<Bundle> {
        let Queued { item: mut page, until_ms } = self.ready.take_if(|ready| ready.is_due(now_ms))?;
        if until_ms.is_some() {
            self.sender.remove_held(&mut page);
        }
        self.sender.page(page, now_ms).inspect(|bundle| self.pushes.passed(bundle, self.sender.backlog(), now_ms))
    }

    /// Returns whether the sender may make another bundle now.
    pub(super) fn may_send(&mut self, now_ms: u64) -> bool {
        // Whatever follows a dropped bundle is dropped too.
        let awaits_receipt = self.has_raced(now_ms) && self.sender.has_in_flight();
        !self.pushes.holds(now_ms)
            && !awaits_receipt
            && self.sender.gathers_until().is_none_or(|at_ms| has_come(at_ms, GATHER_MS, now_ms))
    }

    /// Returns whether events are delayed in either direction.
    pub(super) fn delays(&self) -> bool {
        let gathers = self.pulls.is_pausing() || self.pushes.is_pausing() && self.sender.has_news();
        let is_awaited = self.is_more_promised && self.pull_at.is_some();
        gathers || is_awaited || self.sender.waits() || self.ready.is_some() || !self.arrived.is_empty()
    }

    /// Makes a pull due now, however many have brought nothing.
    pub(super) fn pull_at_once(&mut self) {
        (self.news, self.idle) = (true, 0);
    }

    /// Returns whether nothing is being read, applied or delayed.
    pub(super) fn is_idle(&self) -> bool {
        !self.applying && !self.delays() && !self.sender.is_reading()
    }

    fn has_raced(&self, now_ms: u64) -> bool {
        self.raced_ms.is_some_and(|raced_ms| !has_come(raced_ms + RACE_MS, RACE_MS, now_ms))
    }

    fn queued<T>(&self, may_race: bool, item: T, now_ms: u64) -> Queued<T> {
        Queued { item, until_ms: (may_race && self.has_raced(now_ms)).then_some(now_ms + HEAD_START_MS) }
    }

    fn note_race(&mut self, receipt: &Receipt, now_ms: u64) {
        if matches!(receipt.outcome, Outcome::Early(_)) {
            self.raced_ms = Some(now_ms);
        }
    }

    pub(super) fn receipt(&mut self, receipt: &Receipt, now_ms: u64) {
        self.sender.receipt(receipt, now_ms);
        self.note_race(receipt, now_ms);
        self.retry_if_refused(now_ms);
    }

    pub(super) fn bundle(&mut self, bundle: Option<SignedBundle>, now_ms: u64) {
        match bundle {
            Some(bundle) if bundle.is_announcement() => self.flowing = true,
            Some(bundle) => {
                self.pulls.passed(&bundle, bundle.backlog, now_ms);
                let holes = Signatures::decode_holes(&bundle.signatures);
                self.gaps = holes.iter().filter(|hole| !hole.is_taken()).map(Hole::last).collect();
                let asks = bundle.transactions.is_empty();
                self.flowing = !asks;
                self.is_more_promised = bundle.backlog > 0;
                self.idle = if asks { self.idle } else { 0 };
                self.window = if asks || self.has_raced(now_ms) { 1 } else { PULLS_MAX.min(self.window + 1) };
                if asks {
                    // Count from the last question. An earlier answer might have nothing to report yet, and would not
                    // be repeated.
                    self.pull_at = Some(now_ms + HOLD_MS);
                }
                self.arrived.push_back(self.queued(bundle.part.is_none(), bundle, now_ms));
            }
            None => {
                self.flowing = false;
                self.window = 1;
            }
        }
    }

    /// Checks bundles that have arrived, until one is to be applied or stored.
    pub(super) fn look(&mut self, now_ms: u64, local: &impl LocalState) -> Option<Action> {
        while !self.applying {
            let bundle = self.arrived.pop_front_if(|queued| queued.is_due(now_ms))?.item;
            let check = self.receiver.check(bundle, local);
            self.sender.learn(self.receiver.shown());
            match check {
                Check::Answer(receipt) => self.answered(Some(receipt), now_ms),
                Check::Apply(delivery) => {
                    self.applying = true;
                    return Some(Action::Apply(delivery));
                }
                Check::Stage(stage) => {
                    self.applying = true;
                    return Some(Action::Stage(stage));
                }
            }
        }
        None
    }

    pub(super) fn answered(&mut self, receipt: Option<Receipt>, now_ms: u64) {
        self.applying = false;
        if let Some(receipt) = receipt {
            self.note_race(&receipt, now_ms);
            self.owe(receipt);
        }
        self.retry_if_refused(now_ms);
    }

    fn owe(&mut self, receipt: Receipt) {
        self.owed = Some(match self.owed.take() {
            Some(owed) => both(owed, receipt),
            None => receipt,
        });
    }

    /// Returns the receipt to send with a pull, if one is to be made now.
    pub(super) fn pull(&mut self, pulls: usize, now_ms: u64, local: &impl LocalState) -> Option<Option<Receipt>> {
        if std::mem::take(&mut self.may_have_closed_gap) {
            // The server end goes on with such a lane only once it is told.
            let holds = local.clock();
            if self.gaps.extract_if(.., |last| holds.covers(last)).count() > 0 {
                self.pull_at = Some(now_ms);
            }
        }
        let is_due = self.pull_at.is_some_and(|at_ms| has_come(at_ms, HOLD_MS, now_ms));
        let owes = self.owed.is_some() && self.pull_at.is_none();
        let is_told = self.news && has_come(self.news_at(), IDLE_MS_MAX, now_ms);
        if self.pulls.holds(now_ms)
            || pulls + self.arrived.len() >= self.window
            || !(is_told || self.flowing || owes || is_due)
        {
            return None;
        }
        if is_told && !self.flowing {
            self.idle += 1;
        }
        (self.news, self.pulled_ms) = (false, now_ms);
        if is_due || self.receiver.owes_holds() {
            self.pull_at = None;
            let says = self.receiver.says(local);
            self.owe(says);
        }
        Some(self.owed.take())
    }

    /// Returns when the session has to be looked at again though nothing happens. Times that have passed are left out:
    /// what was due then waits for an answer.
    pub(super) fn wakes_at(&self, now_ms: u64) -> Option<u64> {
        let news_at = self.news.then(|| self.news_at());
        let moments = [self.sender.wakes_at(), self.sender.gathers_until(), self.pull_at, news_at, self.retry_at()];
        let delayed =
            [self.ready.as_ref().and_then(|page| page.until_ms), self.arrived.front().and_then(|next| next.until_ms)];
        let race_ends = self.raced_ms.filter(|_| self.sender.has_in_flight()).map(|raced_ms| raced_ms + RACE_MS);
        let pauses = [race_ends, self.pushes.until(now_ms), self.pulls.until(now_ms)];
        moments.into_iter().chain(delayed).chain(pauses).flatten().filter(|at_ms| *at_ms > now_ms).min()
    }

    /// Returns whether the session is to begin anew, so that refused events are offered again.
    pub(super) fn is_to_retry(&self, now_ms: u64) -> bool {
        self.retry_at().is_some_and(|at_ms| has_come(at_ms, RETRY_MS, now_ms)) && !self.applying
    }

    /// Returns when to begin the session anew: soon if the session before ended for another refusal or for none, since
    /// trying again then has helped, or may.
    fn retry_at(&self) -> Option<u64> {
        let is_known = self.refused_before.is_some() && self.refused_before == self.first_refused();
        Some(self.refused_ms? + if is_known { RETRY_MS } else { RETRY_SOON_MS })
    }

    pub(super) fn first_refused(&self) -> Option<FirstRefused> {
        let sent = self.sender.scope().blocked.first_key_value().map(|(lane, seq)| (*lane, *seq));
        sent.into_iter().chain(self.receiver.first_refused()).min()
    }

    /// Returns when to pull for news: soon, unless recent pulls for news brought nothing, as when the news is of events
    /// that this end gets elsewhere.
    fn news_at(&self) -> u64 {
        self.pulled_ms + IDLE_MS_MAX.min(self.idle.saturating_sub(1) * IDLE_STEP_MS)
    }

    fn retry_if_refused(&mut self, now_ms: u64) {
        if self.sender.refusal().or(self.receiver.refusal()).is_some() {
            self.refused_ms = self.refused_ms.or(Some(now_ms));
        }
    }
}

/// Merges two receipts. Of two bundles that were accepted, the later number stands for both.
pub(super) fn both(earlier: Receipt, later: Receipt) -> Receipt {
    let holds = earlier.holds.join(&later.holds);
    let refusals = [earlier.refusals, later.refusals].concat();
    // Number 0 answers no bundle; and if the earlier bundle was dropped, its outcome must be reported.
    let is_first = later.number == 0 || earlier.outcome != Outcome::Taken;
    let (number, outcome) = if is_first { (earlier.number, earlier.outcome) } else { (later.number, later.outcome) };
    Receipt { number, outcome, refusals, holds }
}
