//! The procedures that a site runs by itself. Each is one transaction, and its failure stops no other.

use std::fmt;

use gundb_core::forget::{Unanswered, UpkeepInput};
use gundb_trust::{Change, arrears};

use crate::dropping::{self, Deleted};
use crate::orders::{self, Acknowledged, Terms, Work};
use crate::retention::{self, Review};
use crate::revocations::{self, Revocations};
use crate::{Backend, delivery, kept};

/// Pause while a stream's views wait for a cut. The last events that it needs may come without a definition.
const AWAITED_CUT_MS: u64 = 1_000;

/// A kind of work with a timer of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Duty {
    /// Telling sessions and other sites of revocations.
    Revocations,
    /// Reverting the revoked events of the sites that this one has revoked.
    RevokedEvents,
    /// Orders to forget, recalls, and acknowledgements.
    Orders,
    /// Acknowledgements for the retention of other sites, cuts, and the windows of views.
    Retention,
    /// Deleting old events.
    Deletion,
    /// Telling other sites what this one cannot pass on, and getting dropped events of its own back.
    Delivery,
}

impl Duty {
    /// All duties, in the order in which they run.
    pub const ALL: &[Duty] =
        &[Duty::Revocations, Duty::RevokedEvents, Duty::Orders, Duty::Retention, Duty::Deletion, Duty::Delivery];
}

/// The work of one transaction. Its text says what it does, in words that can follow "cannot".
#[derive(Clone)]
#[allow(missing_docs, reason = "each field is the procedure's argument of that name")]
pub enum Step {
    /// [`revocations::read`]
    ReadRevocations { known: usize },
    /// [`revocations::review`]
    ReviewRevokedEvents,
    /// One group of the changes that this review has returned.
    RevertRevokedEvents { changes: Vec<Change> },
    /// [`orders::find_work`]
    FindOrders,
    /// [`orders::end_leftover_transfers`]
    EndLeftoverTransfers,
    /// [`arrears::review`]
    ReviewArrears,
    /// [`Backend::search_for_orders`]
    SearchForOrders { stream: String },
    /// [`Backend::hide_pending`]
    HidePending { stream: String },
    /// [`orders::carry_out`]
    CarryOutOrders { stream: String, input: UpkeepInput },
    /// [`kept::follow_orders`]
    ForgetKeptRows { stream: String },
    /// [`orders::answer`]
    AnswerRecall { recall: Unanswered },
    /// [`orders::acknowledge`]
    Acknowledge { terms: Terms },
    /// [`retention::review`]
    ReviewRetention,
    /// [`kept::repeats::review`]
    FindRepeatedIds { stream: String },
    /// [`dropping::move_window`]
    MoveWindow { stream: String },
    /// [`dropping::delete_some`]
    Delete { stream: String, events_max: u64 },
    /// [`Backend::end_run`], so that events of a stream can be deleted.
    EndRun { stream: String },
    /// [`delivery::publish`]
    ReviewDelivery,
    /// [`delivery::end_run_if_needed`]
    AskForOwnEvents,
}

/// The result of a [`Step`], which counts once its transaction has committed.
#[allow(missing_docs, reason = "each has the result of its step's procedure")]
pub enum Outcome {
    /// The step is due again after so many milliseconds; 0 if work is left, and None if only news makes it due.
    Pause(Option<u64>),
    Revocations(Revocations),
    RevokedEvents(Vec<Vec<Change>>),
    Orders(Option<Work>),
    Recalls(Vec<Unanswered>),
    Retention(Option<Review>),
    Deleted(Deleted),
}

impl Step {
    /// Does the work, within the caller's transaction.
    pub fn run<B: Backend>(&self, site: &mut B) -> Result<Outcome, B::Error> {
        let done = |()| Outcome::Pause(None);
        let goes_on = |()| Outcome::Pause(Some(0));
        match self {
            Step::ReadRevocations { known } => revocations::read(site, *known).map(Outcome::Revocations),
            Step::ReviewRevokedEvents => revocations::review(site).map(Outcome::RevokedEvents),
            Step::RevertRevokedEvents { changes } => site.change_keys(changes.clone()).map(goes_on),
            Step::FindOrders => orders::find_work(site).map(Outcome::Orders),
            Step::EndLeftoverTransfers => orders::end_leftover_transfers(site).map(done),
            Step::ReviewArrears => {
                let changes = site.in_snapshot(|| arrears::review(&*site.keys()?))?;
                site.change_keys(changes).map(done)
            }
            Step::SearchForOrders { stream } => site.search_for_orders(stream).map(goes_on),
            Step::HidePending { stream } => site.hide_pending(stream).map(done),
            Step::CarryOutOrders { stream, input } => orders::carry_out(site, stream, input).map(Outcome::Pause),
            Step::ForgetKeptRows { stream } => kept::follow_orders(site, stream).map(Outcome::Pause),
            Step::AnswerRecall { recall } => orders::answer(site, recall).map(goes_on),
            Step::Acknowledge { terms } => Ok(match orders::acknowledge(site, terms)? {
                Acknowledged::AfterRecalls(recalls) => Outcome::Recalls(recalls),
                Acknowledged::Until(pause_ms) => Outcome::Pause(pause_ms),
            }),
            Step::ReviewRetention => retention::review(site).map(Outcome::Retention),
            Step::FindRepeatedIds { stream } => kept::repeats::review(site, stream).map(Outcome::Pause),
            Step::MoveWindow { stream } => {
                let awaits_cut = dropping::move_window(site, stream)?;
                Ok(if awaits_cut { Outcome::Pause(Some(AWAITED_CUT_MS)) } else { done(()) })
            }
            Step::Delete { stream, events_max } => {
                dropping::delete_some(site, stream, *events_max).map(Outcome::Deleted)
            }
            Step::EndRun { .. } => site.end_run().map(goes_on),
            Step::ReviewDelivery => delivery::publish(site).map(Outcome::Pause),
            Step::AskForOwnEvents => delivery::end_run_if_needed(site).map(Outcome::Pause),
        }
    }

    /// Returns the duty that the step belongs to.
    pub fn duty(&self) -> Duty {
        match self {
            Step::ReadRevocations { .. } => Duty::Revocations,
            Step::ReviewRevokedEvents | Step::RevertRevokedEvents { .. } => Duty::RevokedEvents,
            Step::FindOrders
            | Step::EndLeftoverTransfers
            | Step::ReviewArrears
            | Step::SearchForOrders { .. }
            | Step::HidePending { .. }
            | Step::CarryOutOrders { .. }
            | Step::ForgetKeptRows { .. }
            | Step::AnswerRecall { .. }
            | Step::Acknowledge { .. } => Duty::Orders,
            Step::ReviewRetention | Step::FindRepeatedIds { .. } | Step::MoveWindow { .. } => Duty::Retention,
            Step::Delete { .. } | Step::EndRun { .. } => Duty::Deletion,
            Step::ReviewDelivery | Step::AskForOwnEvents => Duty::Delivery,
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::ReadRevocations { .. } => f.write_str("read revocations"),
            Step::ReviewRevokedEvents => f.write_str("review the events of revoked sites"),
            Step::RevertRevokedEvents { .. } => f.write_str("revert the events of a revoked site"),
            Step::FindOrders => f.write_str("look for orders to forget"),
            Step::EndLeftoverTransfers => f.write_str("end leftover transfers"),
            Step::ReviewArrears => f.write_str("count the events that peers have shown"),
            Step::SearchForOrders { stream } => write!(f, "search stream \"{stream}\""),
            Step::HidePending { stream } | Step::CarryOutOrders { stream, .. } | Step::ForgetKeptRows { stream } => {
                write!(f, "carry out orders to forget in stream \"{stream}\"")
            }
            Step::AnswerRecall { .. } => f.write_str("answer a recall"),
            Step::Acknowledge { .. } => f.write_str("acknowledge"),
            Step::ReviewDelivery => f.write_str("look for stranded changes"),
            Step::AskForOwnEvents => f.write_str("get dropped events of this site back"),
            Step::FindRepeatedIds { stream } => write!(f, "look for repeated ids in stream \"{stream}\""),
            Step::ReviewRetention => f.write_str("look for old events"),
            Step::MoveWindow { stream } | Step::Delete { stream, .. } | Step::EndRun { stream } => {
                write!(f, "drop old events of stream \"{stream}\"")
            }
        }
    }
}
