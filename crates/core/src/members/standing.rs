//! The state of a request to forget at each site, and the words for it.

use super::{Acknowledgement, Members};
use crate::forget::{DAY_MS, Progress, Record, Request};
use crate::health::{Commands, Finding, Status};
use crate::{Hlc, SiteId, quantity};

/// Age of a request at which a site that has not carried it out needs a look.
const OVERDUE_DAYS: u64 = 21;
/// The first version that carries out orders.
const FORGETS_SINCE: [u32; 3] = [0, 3, 3];

/// State of a request at a site, as far as it is known here.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Standing {
    /// The site holds the request.
    Heard(Progress),
    /// The site has no event of the stream.
    Absent,
    /// The site was retired before it was done.
    Retired,
    /// The site runs this software, which passes over orders.
    Unable(String),
    /// The site has not acknowledged the request.
    Silent,
}

impl Standing {
    /// Returns true if the site has none of the content.
    pub fn is_destroyed(&self) -> bool {
        matches!(self, Standing::Heard(Progress::Destroyed) | Standing::Absent)
    }

    fn is_awaited(&self) -> bool {
        !self.is_destroyed() && *self != Standing::Retired
    }

    /// Returns the word that users see.
    pub fn state(&self) -> &'static str {
        match self {
            _ if self.is_destroyed() => "destroyed",
            Standing::Retired => "retired",
            Standing::Heard(Progress::Stopped | Progress::Untrusted | Progress::Altered) => "stopped",
            Standing::Heard(Progress::Waiting | Progress::OpenTransaction) => "hidden",
            _ => "open",
        }
    }

    /// Returns the explanation that users see.
    pub fn reason(&self) -> Option<String> {
        Some(String::from(match self {
            Standing::Heard(Progress::Destroyed) => return None,
            Standing::Heard(Progress::OpenTransaction) => "a transaction from before the order is still open",
            Standing::Heard(Progress::Waiting) => "the waiting time is not over",
            Standing::Heard(Progress::LateEvents) => "it shows events whose authors have not heard of the order",
            Standing::Heard(Progress::Stopped) => "its owner has stopped the destruction",
            Standing::Heard(Progress::Untrusted) => "the order needs approval: it came from a peer with accept = own",
            Standing::Heard(Progress::Altered) => "the order needs approval: it changes values that it keeps",
            Standing::Heard(Progress::Pending) => "a table or view has not taken what is left; see its pending events",
            Standing::Absent => "it does not have the stream",
            Standing::Retired => "it was retired, and may still have the content",
            Standing::Unable(software) => return Some(format!("{software} cannot forget; update it")),
            Standing::Silent => "it has not acknowledged the order",
        }))
    }
}

impl Acknowledgement {
    /// Returns true if the site holds the first order of a request. A site that takes only its peers' own events may
    /// never get that. It then needs an order of each author concerned whose events it may hold.
    fn has_heard_enough(&self, Request { first, records }: &Request) -> bool {
        let is_heard = |record: &Record| self.statement.heard.covers(&record.dot);
        let may_hold = |author: &&SiteId| {
            **author == self.event.dot.site
                || self.context.iter().any(|head| (head.site, head.stream) == (**author, first.dot.stream))
        };
        let mut authors = records.iter().flat_map(|record| &record.authors).filter(may_hold);
        is_heard(first)
            || authors.all(|author| records.iter().any(|record| record.dot.site == *author && is_heard(record)))
    }
}

impl Members {
    /// Returns the state of a request at each site, with the stamp of the acknowledgement that says so.
    pub fn standings(&self, request: &Request) -> impl Iterator<Item = (SiteId, Standing, Option<Hlc>)> {
        self.sites.iter().map(move |(&site, last)| {
            if site == self.own {
                return (site, Standing::Heard(request.progress()), None);
            }
            let said = last.first().and_then(|last| {
                let progress = request.records.iter().filter_map(|record| last.statement.progress(record)).max();
                let absent = last.statement.absent.covers(&request.first.dot).then_some(Standing::Absent);
                progress.filter(|_| last.has_heard_enough(request)).map(Standing::Heard).or(absent)
            });
            let standing = match (said, self.roll.peers.get(&site)) {
                (Some(said), _) if said.is_destroyed() => said,
                _ if self.roll.retired.contains(&site) => Standing::Retired,
                (Some(said), _) => said,
                (None, Some(software)) if is_too_old(software) => Standing::Unable(software.clone()),
                (None, _) => Standing::Silent,
            };
            (site, standing, last.first().map(|last| last.event.hlc))
        })
    }

    /// Returns true if the orders of a request have a key that no member needs any more.
    pub fn are_done_with_key(&self, request: &Request) -> bool {
        request.records.iter().any(|record| record.key.is_some())
            && self.standings(request).all(|(_, standing, _)| !standing.is_awaited())
    }

    /// Returns the health check `forgotten`.
    pub fn finding(
        &self,
        requests: &[Request],
        now_ms: u64,
        commands: &Commands,
        name: impl Fn(SiteId) -> String,
    ) -> Finding {
        let finding = |status, message, advice: &str| Finding::new("forgotten", status, message, advice);
        let stuck: Vec<&Request> = requests.iter().filter(|request| request.progress() > Progress::Stopped).collect();
        if let Some(request @ Request { first, .. }) = stuck.first() {
            let reason = Standing::Heard(request.progress()).reason().unwrap_or_default();
            let (count, by) = (quantity(stuck.len() as u64, "order"), name(first.dot.site));
            let message = format!("{count} to forget cannot be carried out. The first is from {by}, and {reason}.");
            return finding(Status::Critical, message, &commands.for_order(first.request, request.progress()));
        }
        let awaited = |request| self.standings(request).find(|(_, standing, _)| standing.is_awaited());
        let open: Vec<_> = requests.iter().filter_map(|request| Some((&request.first, awaited(request)?))).collect();
        let Some((oldest, (site, standing, _))) = open.first() else {
            return finding(Status::Ok, "No order to forget is open.".to_owned(), "");
        };
        let (count, reason) = (quantity(open.len() as u64, "open order"), standing.reason().unwrap_or_default());
        let message = format!("{count} to forget. The oldest waits for {}: {reason}.", name(*site));
        let is_overdue = now_ms > oldest.since_ms + OVERDUE_DAYS * DAY_MS;
        finding(if is_overdue { Status::Warning } else { Status::Ok }, message, commands.for_overdue_orders)
    }
}

fn is_too_old(software: &str) -> bool {
    let version = software.split(' ').nth(1).unwrap_or_default();
    let numbers: Result<Vec<u32>, _> = version.split('.').map(str::parse).collect();
    numbers.is_ok_and(|numbers| *numbers < *FORGETS_SINCE.as_slice())
}
