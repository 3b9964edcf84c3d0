//! A bridge between two server ends, driven by a client of both: it brings the bundles of each end to the other, and
//! the receipts back.
//!
//! Invariants: a bundle is brought unaltered, in the order in which its sender gave it. Each receipt goes to the end
//! whose bundle it answers. The bridge does not decide which events flow or whether a bundle fits; both ends do that.
//! Whatever goes wrong, the session begins anew with hellos.
//!
//! To drive it: make the calls that [`Bridge::poll`] asks for, those to each end in their order, until it returns
//! None; then wait for an answer, for news of an end, or for [`Bridge::wakes_at`].

use std::collections::VecDeque;

use crate::reports;
use crate::session::client::{PULLS_MAX, RETRY_MS};
use crate::session::exchange::{IDLE_MS_MAX, IDLE_STEP_MS, both};
use crate::session::gathering::Gathering;
use crate::session::has_come;
use crate::session::progress::Progress;
use crate::session::sender::HOLD_MS;
use crate::signatures::Signatures;
use gundb_core::Clock;
use gundb_core::bundle::{
    Frame, Kind, WireError, WireLimits, decode_receipt, decode_signed_bundle, encode_receipt, encode_reports,
};
use gundb_core::sync::message::{Receipt, Refused};

/// One of the two ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum End {
    /// The site on whose behalf the calls are made.
    Here,
    /// The peer.
    There,
}

impl End {
    /// Returns the other end.
    pub fn other(self) -> End {
        match self {
            End::Here => End::There,
            End::There => End::Here,
        }
    }
}

/// A call to one end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ask {
    /// Pull a bundle, with the receipt for earlier ones. The answer, a bundle or nothing, goes to [`Bridge::pulled`].
    Pull(Option<Vec<u8>>),
    /// Push a bundle. The answer, its receipt, goes to [`Bridge::pushed`].
    Push(Vec<u8>),
}

/// A session between two ends that have each been given the other's hello.
#[derive(Debug)]
pub struct Bridge {
    limits: WireLimits,
    from_here: Direction,
    from_there: Direction,
    /// The first event that was refused, and the end that refused it.
    refusal: Option<(End, Refused)>,
    /// Time at which the session begins anew, since something was refused.
    retry_at: Option<u64>,
    reporting: Reporting,
}

/// A round of reports: this end is asked for its own, the peer gets them and answers, and this end gets the answer.
#[derive(Debug)]
enum Reporting {
    /// The session has no reports.
    Off,
    /// The next round begins at this time.
    Due(u64),
    /// These reports are to be brought to an end.
    Ready(End, Vec<u8>),
    /// An answer is awaited.
    Asked { is_last: bool },
}

/// The bundles from one end to the other.
#[derive(Debug)]
struct Direction {
    /// Bundles to push to the other end.
    ready: VecDeque<Vec<u8>>,
    /// A bundle that only asks what the other end holds, and the time at which it is pushed: the answer may not have
    /// changed before.
    question: Option<(Vec<u8>, u64)>,
    /// Calls in flight.
    pulls: usize,
    pushes: usize,
    /// The receipt to send with the next pull.
    owed: Option<Receipt>,
    news: bool,
    /// The last pull brought events.
    flowing: bool,
    /// Number of pulls for news since one brought events.
    idle: u64,
    /// Time of the last pull.
    pulled_ms: u64,
    gathering: Gathering,
    progress: Progress,
    /// The events of this session's bundles.
    carried: Clock,
    /// Time at which an idle session begins anew, since the last bundle has named a gap. Only a new hello or a receipt
    /// tells the sender that another peer has closed it.
    gap_retry_at: Option<u64>,
}

impl Bridge {
    /// Returns a session that has just begun.
    pub fn new(limits: WireLimits) -> Bridge {
        let (from_here, from_there) = (Direction::new(), Direction::new());
        Bridge { limits, from_here, from_there, refusal: None, retry_at: None, reporting: Reporting::Off }
    }

    /// Makes the session carry reports, which both ends must be able to read.
    pub fn with_reports(self) -> Bridge {
        Bridge { reporting: Reporting::Due(0), ..self }
    }

    /// Makes each direction pause for this long after a small bundle, so that later changes share one.
    pub fn gathering(mut self, pause_ms: u64) -> Bridge {
        self.from_here.gathering = Gathering::new(pause_ms);
        self.from_there.gathering = Gathering::new(pause_ms);
        self
    }

    /// Ends those pauses until everything is exchanged, since somebody waits for that.
    pub fn hurry(&mut self) {
        self.from_here.gathering.hurry();
        self.from_there.gathering.hurry();
    }

    /// Begins the next session of the same two ends.
    pub fn begin_anew(&mut self, has_reports: bool) {
        self.from_here.begin_anew();
        self.from_there.begin_anew();
        self.refusal = None;
        self.retry_at = None;
        self.reporting = if has_reports { Reporting::Due(0) } else { Reporting::Off };
    }

    /// Returns whether this session has brought events that no earlier one has.
    pub fn has_progressed(&self) -> bool {
        self.from_here.progress.is_made() || self.from_there.progress.is_made()
    }

    /// Returns the events that this session has brought to the peer. Those that wait there are brought by each session.
    pub fn delivered(&self) -> &Clock {
        &self.from_here.carried
    }

    /// Carries reports at once.
    pub fn report_now(&mut self) {
        if let Reporting::Due(at_ms) = &mut self.reporting {
            *at_ms = 0;
        }
    }

    /// Notes that an end has news.
    pub fn news(&mut self, end: End) {
        self.from(end).news = true;
    }

    /// Returns the next call, and the end that it goes to.
    pub fn poll(&mut self, now_ms: u64) -> Option<(End, Ask)> {
        match &mut self.reporting {
            Reporting::Due(at_ms) if has_come(*at_ms, reports::EVERY_MS, now_ms) => {
                self.reporting = Reporting::Asked { is_last: false };
                return Some((End::Here, Ask::Pull(Some(encode_reports(Vec::new())))));
            }
            Reporting::Ready(end, reports) => {
                let (end, reports) = (*end, std::mem::take(reports));
                self.reporting = Reporting::Asked { is_last: end == End::Here };
                return Some((end, Ask::Pull(Some(reports))));
            }
            _ => {}
        }
        for end in [End::Here, End::There] {
            let direction = self.from(end);
            if let Some(bundle) = direction.brings(now_ms) {
                return Some((end.other(), Ask::Push(bundle)));
            }
            if let Some(receipt) = direction.pull(now_ms) {
                return Some((end, Ask::Pull(receipt.as_ref().map(encode_receipt))));
            }
        }
        None
    }

    /// Takes an end's answer to a pull.
    pub fn pulled(&mut self, end: End, bundle: Option<Vec<u8>>, now_ms: u64) {
        let (limits, mut bundle) = (self.limits, bundle);
        if let Reporting::Asked { is_last } = self.reporting
            && let Some(reports) =
                bundle.take_if(|bytes| Frame::read(bytes).is_ok_and(|frame| frame.kind == Kind::Reports))
        {
            // This end may have had news since the round began, which it now counts as sent.
            self.reporting = match (is_last || end == End::There) && reports == encode_reports(Vec::new()) {
                true => Reporting::Due(now_ms + reports::EVERY_MS),
                false => Reporting::Ready(end.other(), reports),
            };
            return;
        }
        self.from(end).given(bundle, &limits, now_ms);
    }

    /// Takes an end's answer to a push.
    pub fn pushed(&mut self, end: End, receipt: &[u8], now_ms: u64) -> Result<(), WireError> {
        let receipt = decode_receipt(receipt, &self.limits)?;
        if let Some(refused) = receipt.refusals.first() {
            self.refusal = self.refusal.take().or_else(|| Some((end, refused.clone())));
            self.retry_at = self.retry_at.or(Some(now_ms + RETRY_MS));
        }
        let direction = self.from(end.other());
        direction.progress.answered(&receipt);
        direction.pushes = direction.pushes.saturating_sub(1);
        direction.owed = Some(match direction.owed.take() {
            Some(owed) => both(owed, receipt),
            None => receipt,
        });
        Ok(())
    }

    /// Returns whether nothing is left to bring either way, as far as both ends have said.
    pub fn is_quiet(&self) -> bool {
        let is_reporting = matches!(self.reporting, Reporting::Ready(..) | Reporting::Asked { .. });
        self.from_here.is_quiet() && self.from_there.is_quiet() && !is_reporting
    }

    /// Returns the first event that was refused in this session, and the end that refused it.
    pub fn refusal(&self) -> Option<&(End, Refused)> {
        self.refusal.as_ref()
    }

    /// Returns whether the session is to begin anew, so that refused events, and those behind a gap, are offered again.
    pub fn is_to_retry(&self, now_ms: u64) -> bool {
        self.retry_times().any(|at_ms| has_come(at_ms, RETRY_MS, now_ms))
    }

    /// Returns when to call [`Bridge::poll`] again though nothing happens. Times that have passed are left out: what
    /// was due then waits for an answer.
    pub fn wakes_at(&self, now_ms: u64) -> Option<u64> {
        let moments = [&self.from_here, &self.from_there].into_iter().flat_map(|direction| direction.moments(now_ms));
        let reports_at = if let Reporting::Due(at_ms) = self.reporting { Some(at_ms) } else { None };
        moments.chain(self.retry_times()).chain(reports_at).filter(|at_ms| *at_ms > now_ms).min()
    }

    fn retry_times(&self) -> impl Iterator<Item = u64> {
        let for_gaps = [self.from_here.gap_retry_at, self.from_there.gap_retry_at].into_iter().flatten();
        self.retry_at.into_iter().chain(for_gaps.filter(|_| self.is_quiet()))
    }

    fn from(&mut self, end: End) -> &mut Direction {
        match end {
            End::Here => &mut self.from_here,
            End::There => &mut self.from_there,
        }
    }
}

impl Direction {
    fn new() -> Direction {
        Direction {
            ready: VecDeque::new(),
            question: None,
            pulls: 0,
            pushes: 0,
            owed: None,
            news: true,
            flowing: false,
            idle: 0,
            pulled_ms: 0,
            gathering: Gathering::default(),
            progress: Progress::default(),
            carried: Clock::new(),
            gap_retry_at: None,
        }
    }

    fn begin_anew(&mut self) {
        self.progress.closed();
        self.gathering.hurry();
        *self =
            Direction { progress: std::mem::take(&mut self.progress), gathering: self.gathering, ..Direction::new() };
    }

    /// Returns the next bundle to push.
    fn brings(&mut self, now_ms: u64) -> Option<Vec<u8>> {
        let due = self.question.take_if(|(_, at_ms)| has_come(*at_ms, HOLD_MS, now_ms));
        self.ready.extend(due.map(|(question, _)| question));
        let bundle = self.ready.pop_front()?;
        self.pushes += 1;
        Some(bundle)
    }

    /// Returns the receipt to send with a pull, if one is to be made now.
    fn pull(&mut self, now_ms: u64) -> Option<Option<Receipt>> {
        let is_told = self.news && has_come(self.news_at(), IDLE_MS_MAX, now_ms);
        // While events flow, pull ahead; otherwise one pull is enough.
        let has_room = if self.flowing { self.pulls + self.pushes < PULLS_MAX } else { self.pulls == 0 };
        if self.is_quiet() {
            self.gathering.quiet();
        }
        if self.gathering.holds(now_ms) || !has_room || !(is_told || self.flowing || self.owed.is_some()) {
            return None;
        }
        if is_told && !self.flowing {
            self.idle += 1;
        }
        (self.news, self.pulled_ms) = (false, now_ms);
        self.pulls += 1;
        Some(self.owed.take())
    }

    /// Takes a bundle that the end gave, or nothing.
    fn given(&mut self, bundle: Option<Vec<u8>>, limits: &WireLimits, now_ms: u64) {
        self.pulls = self.pulls.saturating_sub(1);
        self.flowing = false;
        let Some(bytes) = bundle else { return };
        // If a bundle cannot be decoded, the end that receives it reports the error.
        let decoded = decode_signed_bundle(&bytes, limits).ok();
        if let Some(bundle) = &decoded {
            if bundle.is_announcement() {
                self.flowing = true;
                return;
            }
            let has_gap = Signatures::decode_holes(&bundle.signatures).iter().any(|hole| !hole.is_taken());
            self.gap_retry_at = has_gap.then_some(now_ms + RETRY_MS);
            self.progress.pushed(bundle);
            self.carried.extend(bundle.transactions.iter().flat_map(|one| &one.events).map(|event| event.dot));
            self.gathering.passed(bundle, bundle.backlog, now_ms);
        }
        let asks = decoded.filter(|bundle| bundle.transactions.is_empty());
        // Only the last question counts: a bundle with events that follows it asks the same.
        self.question = asks.map(|_| (bytes.clone(), now_ms + HOLD_MS));
        if self.question.is_none() {
            (self.flowing, self.idle) = (true, 0);
            self.ready.push_back(bytes);
        }
    }

    fn is_quiet(&self) -> bool {
        let stands = self.pulls + self.pushes == 0 && self.ready.is_empty();
        stands && self.question.is_none() && self.owed.is_none() && !self.news && !self.flowing
    }

    fn moments(&self, now_ms: u64) -> impl Iterator<Item = u64> {
        let question = self.question.as_ref().map(|(_, at_ms)| *at_ms);
        self.news.then(|| self.news_at()).into_iter().chain(question).chain(self.gathering.until(now_ms))
    }

    /// Returns when to pull for news: soon, unless recent pulls for news brought nothing.
    fn news_at(&self) -> u64 {
        self.pulled_ms + IDLE_MS_MAX.min(self.idle.saturating_sub(1) * IDLE_STEP_MS)
    }
}
