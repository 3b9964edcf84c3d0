//! The state of a request to forget at each site, and the words for it.

use uuid::Uuid;

use super::{Acknowledgement, Members};
use crate::forget::{Obstacle, Progress, Record, Request};
use crate::health::{Check, Code, Finding, Problem, Status, Tool};
use crate::milliseconds::DAY_MS;
use crate::report::is_before;
use crate::{Hlc, SiteId, quantity};

/// Age of a request at which a site that has not carried it out needs a look.
const OVERDUE_DAYS: u64 = 21;
/// The first version that carries out orders.
const FORGETS_SINCE: [u32; 3] = [0, 3, 3];

/// Remark for a table in [`Obstacle::Tables`] whose rows refer only by the option `references`.
pub const DECLARED: &str = " (by a declared reference)";

/// State of a request at a site, as far as it is known here.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ErasureState {
    /// The site holds the request.
    Heard(Progress),
    /// This site holds the request, and something outside the stream may still have the content.
    HeldUp(Obstacle),
    /// The site has carried out a request that names no event.
    Unmatched,
    /// The site has no event of the stream.
    Absent,
    /// The site lacks the request, and has none of its events.
    Unconcerned,
    /// The site lacks the request, and has not reported on a recall of its events.
    Recalled,
    /// The site lacks the request, and has events that this site cannot search for the key.
    Unseen,
    /// This site has only a recall of the request, so it cannot tell.
    Unknown,
    /// Only recalls of the request are left: its first order was lost before another site had got it.
    Lost,
    /// A site that can tell has said that the site is done.
    Vouched,
    /// The site is done, and waits for a member that this site does not know.
    Relaying,
    /// The site was retired before it was done.
    Retired,
    /// The site runs this software, which passes over orders.
    Unable(String),
    /// The site has not acknowledged the request.
    Silent,
}

impl ErasureState {
    /// Returns the state of a request at a site that reports this progress.
    pub(super) fn of(request: &Request, progress: Progress) -> ErasureState {
        if progress == Progress::Destroyed && request.is_unmatched() {
            ErasureState::Unmatched
        } else {
            ErasureState::Heard(progress)
        }
    }

    /// Returns true if the site has none of the content.
    pub fn is_destroyed(&self) -> bool {
        use ErasureState::{Absent, Heard, Unconcerned, Unmatched, Vouched};
        matches!(self, Heard(Progress::Destroyed) | Unmatched | Absent | Unconcerned | Vouched)
    }

    fn is_awaited(&self) -> bool {
        !self.is_destroyed() && *self != ErasureState::Retired
    }

    /// Returns a number that is the greater the further a site is from having destroyed the content.
    pub(super) fn backlog(&self) -> (usize, bool) {
        let rank =
            ["destroyed", "unmatched", "retired", "hidden", "stopped"].iter().position(|one| *one == self.state());
        (rank.unwrap_or(usize::MAX), matches!(self, ErasureState::Heard(_)))
    }

    /// Returns the word that users see.
    pub fn state(&self) -> &'static str {
        match self {
            ErasureState::Unmatched => "unmatched",
            _ if self.is_destroyed() => "destroyed",
            ErasureState::Retired => "retired",
            ErasureState::Heard(
                Progress::Stopped | Progress::Untrusted | Progress::Altered | Progress::PartlyRestored,
            ) => "stopped",
            ErasureState::Heard(Progress::Waiting | Progress::OpenTransaction)
            | ErasureState::HeldUp(Obstacle::Parts | Obstacle::Waiting) => "hidden",
            _ => "open",
        }
    }

    /// Returns the explanation that users see.
    pub fn reason(&self) -> Option<String> {
        Some(String::from(match self {
            ErasureState::Heard(Progress::Destroyed) => return None,
            ErasureState::Heard(Progress::OpenTransaction) => "a transaction from before the order is still open",
            ErasureState::Heard(Progress::Waiting) => "the waiting time is not over",
            ErasureState::Heard(Progress::Stragglers) => "it shows events whose authors have not heard of the order",
            ErasureState::Heard(Progress::Stopped) => "its owner has stopped the destruction",
            ErasureState::Heard(Progress::Untrusted) => {
                "the order needs approval: it came from a peer with accept = own"
            }
            ErasureState::Heard(Progress::Altered) => "the order needs approval: it changes values that it keeps",
            ErasureState::Heard(Progress::PartlyRestored) => {
                "the order was restored, but not with all events that this site has"
            }
            ErasureState::Heard(Progress::Pending) => {
                "a table or view has not taken what is left; see its pending events"
            }
            ErasureState::Heard(Progress::Unread) => "a consumer has read the events, but not the order",
            ErasureState::Heard(Progress::Unanswered) => "it has sent the events to a peer that has never answered",
            ErasureState::Heard(Progress::Kept) => "a kept view may have the content; see the check retention there",
            ErasureState::Heard(Progress::Referred) => "rows of other tables refer to the forgotten row",
            ErasureState::Heard(Progress::Refused) => {
                "it does not get the order, nor trust its recall; give the order there"
            }
            ErasureState::HeldUp(obstacle) => return Some(obstacle.reason()),
            ErasureState::Unmatched => "no event had the key; check its spelling",
            ErasureState::Absent => "it does not have the stream",
            ErasureState::Unconcerned => "it had none of the events, and is not told the key",
            ErasureState::Recalled => "it does not get the stream, and has not acknowledged the recall of its events",
            ErasureState::Unseen => "it does not get the order, and has events of the stream that have not come here",
            ErasureState::Unknown => "only sites that get the stream know; ask there",
            ErasureState::Lost => "the order was lost in a restore, and only its recall is left",
            ErasureState::Vouched => "a site that gets the stream says so",
            ErasureState::Relaying => "it waits for a site whose events do not come here; ask there",
            ErasureState::Retired => "it was retired, and may still have the content",
            ErasureState::Unable(software) => return Some(format!("{software} cannot forget; update it")),
            ErasureState::Silent => "it has not acknowledged the order",
        }))
    }
}

impl Obstacle {
    fn reason(&self) -> String {
        match self {
            Obstacle::Tables(names) => format!("rows of {} refer to the forgotten row", names.join(", ")),
            Obstacle::Consumers(names) => format!("the order is unread by consumer {}", names.join(", ")),
            Obstacle::Peers(names) => {
                format!("a courier may bring the events to {}, which has never answered", names.join(", "))
            }
            Obstacle::Gap => "a part of the order may wait behind a gap; see the check retention".to_owned(),
            Obstacle::Waiting => "events that may have the content have arrived, and are pending".to_owned(),
            Obstacle::Parts => "a transaction of the stream has partly arrived, and may have the key".to_owned(),
        }
    }
}

impl Acknowledgement {
    /// Returns the state of a request at the site, if the orders that it needs have come to it.
    pub(super) fn heard(&self, request: &Request) -> Option<Progress> {
        let progress = request.records.iter().filter_map(|record| self.statement.progress(record)).max();
        progress.filter(|_| self.has_heard_enough(request))
    }

    /// Returns true if the site holds the first order of a request. A site that takes only its peers' own events may
    /// get nothing of that order's author. It then needs the orders of each author concerned whose events it may hold:
    /// all of them, since each names other events.
    fn has_heard_enough(&self, Request { first, records, .. }: &Request) -> bool {
        let is_heard = |record: &Record| self.statement.heard.covers(&record.dot);
        // The answer to a recall names only what was recalled.
        let is_repeated = |record: &Record| record.recalled_by.is_none() && is_heard(record);
        let may_hold = |author: &&SiteId| {
            **author == self.event.dot.site
                || self.context.iter().any(|head| (head.site, head.stream) == (**author, first.dot.stream))
        };
        let mut authors = records.iter().flat_map(|record| &record.authors).filter(may_hold);
        let has_orders_of = |author: &SiteId| {
            let of_author = |record: &&Record| record.dot.site == *author && record.recalled_by.is_none();
            records.iter().filter(of_author).map(is_heard).min() == Some(true)
        };
        let is_out_of_reach = || self.context.of_site(first.dot.site).is_empty();
        is_heard(first) || is_out_of_reach() && records.iter().any(is_repeated) && authors.all(has_orders_of)
    }
}

impl Members {
    /// Returns the state of a request at each site, with the stamp of the acknowledgement that says so.
    pub fn standings(&self, request: &Request) -> impl Iterator<Item = (SiteId, ErasureState, Option<Hlc>)> {
        let is_partial = request.obstacle == Some(Obstacle::Gap);
        let hearsay = self.standing_by_hearsay(request).or(is_partial.then_some(ErasureState::Unknown));
        self.sites.iter().map(move |(&site, last)| {
            if site == self.own {
                return (site, own_standing(request), None);
            }
            let said = match &hearsay {
                Some(_) if self.roll.retired.contains(&site) => None,
                Some(hearsay) => Some(hearsay.clone()),
                None => last.first().and_then(|last| self.standing_at(request, last)),
            };
            let is_relaying = || {
                !self.roll.retired.contains(&site)
                    && last.first().is_some_and(|last| self.awaits_stranger(request, last))
            };
            let standing = match (said, self.roll.peers.get(&site)) {
                (Some(said), _) if said.is_destroyed() && hearsay.is_none() && is_relaying() => ErasureState::Relaying,
                (Some(said), _) if said.is_destroyed() => said,
                _ if self.roll.retired.contains(&site) => ErasureState::Retired,
                (Some(said), _) => said,
                (None, Some(software)) if is_before(software, FORGETS_SINCE) => ErasureState::Unable(software.clone()),
                (None, _) => ErasureState::Silent,
            };
            (site, standing, last.first().map(|last| last.event.hlc))
        })
    }

    /// Returns true if the orders of a request have a key that no member needs any more.
    pub fn are_done_with_key(&self, request: &Request) -> bool {
        request.records.iter().any(|record| record.key.is_some()) && self.are_done(request)
    }

    pub(super) fn are_done(&self, request: &Request) -> bool {
        self.standings(request).all(|(_, standing, _)| !standing.is_awaited())
    }

    /// Returns the health check `forgotten`.
    pub fn finding(&self, requests: &[Request], now_ms: u64, tool: Tool, name: impl Fn(SiteId) -> String) -> Finding {
        let problem = stuck_order(requests, tool, &name)
            .or_else(|| requests.iter().find_map(|request| self.incomplete_order(request, tool, &name)))
            .or_else(|| self.open_order(requests, now_ms, tool, &name));
        Finding::of(Check::Forgotten, problem, "No order to forget is open.")
    }

    fn incomplete_order(&self, request: &Request, tool: Tool, name: impl Fn(SiteId) -> String) -> Option<Problem> {
        let id = request.first.request;
        let is_own = request.first.dot.site == self.own;
        if let Some(site) = request.returned {
            let message = format!(
                "Events of {} have come after order {id} had lost its key, and may be about the same person.",
                name(site)
            );
            let problem = Problem::warning(Code::OrderIncomplete, message).about(id.to_string());
            return Some(problem.command("Give the order again. Then run", approve_command(id, tool)));
        }
        // This site comes first: only of itself does it know the exact reason.
        let mut standings = Vec::from_iter(self.standings(request));
        standings.sort_by_key(|(site, ..)| *site != self.own);
        standings.into_iter().find_map(|(site, standing, _)| {
            let problem = || {
                let reason = standing.reason().unwrap_or_default();
                let message = format!("Order {id} has not forgotten everything at {}: {reason}.", name(site));
                Problem::warning(Code::OrderIncomplete, message).about(id.to_string())
            };
            let approve_after = |text: &str| Some(problem().command(text, approve_command(id, tool)));
            match standing {
                ErasureState::Heard(Progress::Referred) if request.has_outdated_referrers => None,
                ErasureState::HeldUp(Obstacle::Tables(_)) | ErasureState::Heard(Progress::Referred) => {
                    let problem = problem().advise(
                        "At that site, gundb.forget_preview lists the rows, and gundb.forget_all removes them. If the \
                         order is for one scope only, name that scope's stream. In a detached partition, DELETE the row.",
                    );
                    let is_declared = standing.reason().is_some_and(|reason| reason.contains(DECLARED));
                    let lead = "Forget the rows of a declared reference by their keys. To keep them, run";
                    Some(match standing {
                        _ if is_declared => problem.command(lead, approve_command(id, tool)),
                        ErasureState::Heard(_) => problem.advise(
                            "If forget_preview lists none, the rows refer by a declared reference, and that site's \
                             health says what to do.",
                        ),
                        _ => problem,
                    })
                }
                ErasureState::HeldUp(Obstacle::Waiting) => {
                    let lead = "Bring what they wait for, or dismiss them. This says how:";
                    Some(problem().command(lead, tool.list("pending", "pending")))
                }
                ErasureState::Unmatched if is_own && site == self.own => {
                    approve_after("If the key was misspelt, forget the right one. Then run")
                }
                ErasureState::Lost => approve_after("Forget the same again at the restored site. Then run there"),
                _ => None,
            }
        })
    }

    /// Describes the oldest open order, which is a problem once it is overdue.
    fn open_order(
        &self,
        requests: &[Request],
        now_ms: u64,
        tool: Tool,
        name: impl Fn(SiteId) -> String,
    ) -> Option<Problem> {
        let awaited = |request| self.standings(request).find(|(_, standing, _)| standing.is_awaited());
        let open: Vec<_> = requests.iter().filter_map(|request| Some((&request.first, awaited(request)?))).collect();
        let (oldest, (site, standing, _)) = open.first()?;
        let (count, reason) = (quantity(open.len() as u64, "open order"), standing.reason().unwrap_or_default());
        let message = format!("{count} to forget. The oldest waits for {}: {reason}.", name(*site));
        let status = Status::Warning.when(now_ms > oldest.since_ms + OVERDUE_DAYS * DAY_MS);
        let problem = Problem::new(Code::OrderOverdue, status, message)
            .about(oldest.request.to_string())
            .figure("orders", open.len() as u64)
            .command("Connect or update the sites that this lists:", tool.list("forgotten", "forgotten"))
            .command("For one that is gone, run", tool.call("retire_site", "retire", "NAME"));
        Some(problem)
    }
}

fn stuck_order(requests: &[Request], tool: Tool, name: impl Fn(SiteId) -> String) -> Option<Problem> {
    let stuck: Vec<&Request> = requests.iter().filter(|request| request.progress() > Progress::Stopped).collect();
    let request @ Request { first, .. } = stuck.first()?;
    let reason = ErasureState::Heard(request.progress()).reason().unwrap_or_default();
    let (count, by) = (quantity(stuck.len() as u64, "order"), name(first.dot.site));
    let message = format!("{count} to forget cannot be carried out. The first is from {by}, and {reason}.");
    let problem = Problem::critical(Code::OrderStuck, message)
        .about(first.request.to_string())
        .figure("orders", stuck.len() as u64);
    Some(match request.progress() {
        Progress::Pending => problem.command("To see why, run", tool.list("pending", "pending")),
        _ => problem
            .command("If the order is right, run", approve_command(first.request, tool))
            .command("If not, run", restore_command(first.request, tool)),
    })
}

/// Returns the command that approves an order.
pub fn approve_command(id: Uuid, tool: Tool) -> String {
    tool.call("approve_forgetting", "forgotten approve", &id.to_string())
}

/// Returns the command that undoes an order.
pub fn restore_command(id: Uuid, tool: Tool) -> String {
    tool.call("restore_forgotten", "forgotten restore", &id.to_string())
}

fn own_standing(request: &Request) -> ErasureState {
    match (request.progress(), &request.obstacle) {
        (Progress::Unread | Progress::Unanswered | Progress::Referred, Some(obstacle)) => {
            ErasureState::HeldUp(obstacle.clone())
        }
        (Progress::OpenTransaction, Some(obstacle @ (Obstacle::Parts | Obstacle::Waiting))) => {
            ErasureState::HeldUp(obstacle.clone())
        }
        (Progress::Stragglers, Some(Obstacle::Gap)) => ErasureState::HeldUp(Obstacle::Gap),
        (progress, _) => ErasureState::of(request, progress),
    }
}
