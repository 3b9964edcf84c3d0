//! The rules of the checks that PostgreSQL sites and edge nodes share, unless another module has them. A site gathers
//! [`Facts`], and [`Facts::judge`] says what is wrong and what to do about it.

use serde::Deserialize;

use crate::health::{Check, Code, DAILY_BYTES, Finding, HISTORIES_WARNING_DAYS, Problem, Status, Tool};
use crate::quantity::quantity;
use crate::report::{Link, links_finding};

/// Size of a site's clock at which hellos become slow.
const LANES_MAX: u64 = 100_000;
/// Days until the disk is full, below which it needs a look, and below which the message says so.
const DISK_WARNING_DAYS: f64 = 3.0;
const DISK_FORECAST_DAYS: f64 = 1_000.0;
/// Maximum views for each of which the advice has a command.
const COMMANDS_MAX: usize = 10;

/// Input of one check. As JSON it is an object whose only key is the check's name. A member `problem` is the lock that
/// has hidden some of the facts.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Facts {
    /// Lead of this site's stamps over its system clock, and the lead from which events wait.
    Clock { ahead_ms: u64, ahead_max_ms: u64 },
    /// Size of the events, their growth during the last day, and the free bytes on their disk.
    Disk {
        bytes: u64,
        bytes_a_day: u64,
        free: Option<u64>,
        problem: Option<String>,
        /// The growth of each history that is older than a day and has no retention, with the name of its stream.
        #[serde(default)]
        histories: Vec<(String, u64)>,
    },
    /// The peers, and the time in milliseconds since 1970. Only from a database with an extension before 0.4.0.
    Peers { peers: Vec<Peer>, now_ms: u64 },
    /// Greatest difference between this system clock and a peer's, the lead from which events wait, and the name of
    /// that peer. If no peer has reported its time, `peer` is any of them.
    Skew { skew_ms: Option<u64>, ahead_max_ms: u64, peer: Option<String> },
    /// Number of pending entries, of the forks and malformed events among them, and why events are ignored.
    Pending { entries: u64, forks: u64, malformed: u64, problem: Option<String>, ignored: Option<String> },
    /// Number of other copies of this site that have lately appended events.
    Copies { copies: u64 },
    /// Size of this site's vector clock.
    Clocks { lanes: u64, runs: u64 },
    /// Views that may lack events, views that lack upcasts, and shared views with the reason why each differs.
    Rebuild {
        suspect: Vec<String>,
        outdated: Vec<String>,
        shared: Vec<(String, String)>,
        /// Views with a time zone whose rules have changed, each with the zone.
        #[serde(default)]
        zones: Vec<(String, String)>,
    },
    /// The backlog of each consumer.
    Consumers(Vec<ConsumerFacts>),
}

/// The events that wait for a consumer.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct ConsumerFacts {
    /// Name of the consumer.
    pub name: String,
    /// Time for which an event may wait, in words.
    pub overdue_after: String,
    /// Number of events that have waited longer.
    pub overdue: u64,
    /// Number of parked events that need a person.
    pub stuck: u64,
}

/// State of a peer in a database with an extension before 0.4.0, which does not tell its last contact.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub struct Peer {
    /// Name of the peer.
    pub name: String,
    /// True if this site connects to the peer.
    pub is_dialled: bool,
    /// State as in `gundb.peer_status`.
    pub state: String,
    /// Beginning of the state, in milliseconds since 1970.
    pub since_ms: Option<u64>,
    /// The present error.
    pub error: Option<String>,
    /// A refusal in this session that holds up later events.
    pub refusal: Option<String>,
    /// Number of events that the peer lacks.
    pub to_send: Option<u64>,
    /// Age of the oldest of those events.
    pub oldest_to_send_ms: Option<u64>,
    /// Reason why some of these facts could not be read.
    pub problem: Option<String>,
}

impl Facts {
    /// Runs the check.
    pub fn judge(&self, tool: Tool) -> Finding {
        match *self {
            Facts::Clock { ahead_ms, ahead_max_ms } => {
                Finding::of_one(Check::Clock, clock(ahead_ms, ahead_max_ms, tool))
            }
            Facts::Disk { problem: Some(ref lock), .. } => {
                Finding::of_one(Check::Disk, Problem::locked(format!("Cannot be checked now: {lock}.")))
            }
            Facts::Disk { bytes, bytes_a_day, free, ref histories, .. } => {
                let growing = free.and_then(|free| growing_histories(histories, free));
                Finding::of_one(Check::Disk, disk(bytes, bytes_a_day, free, tool))
                    .with_problems(Check::Disk, Vec::from_iter(growing))
                    .figure(DAILY_BYTES, bytes_a_day)
            }
            Facts::Peers { ref peers, now_ms } => {
                let links = Vec::from_iter(peers.iter().map(|peer| peer.link(now_ms)));
                links_finding(&links, now_ms, &[], Vec::new(), tool)
            }
            Facts::Skew { skew_ms, ahead_max_ms, ref peer } => {
                Finding::of_one(Check::Skew, skew(skew_ms, ahead_max_ms, peer.clone()))
            }
            Facts::Pending { entries, forks, malformed, ref problem, ref ignored } => {
                let lock =
                    problem.as_ref().map(|lock| Problem::locked(format!("Cannot be checked completely now: {lock}.")));
                let ignored = ignored.as_deref().map(|reasons| ignored_events(reasons, tool));
                let problems = [pending(entries, forks, malformed, tool), ignored, lock];
                Finding::of(Check::Pending, problems.into_iter().flatten(), "Nothing is pending.")
            }
            Facts::Copies { copies } => {
                let problem = (copies > 0).then(|| running_copy(tool).figure("copies", copies));
                Finding::of(Check::Copies, problem, "No other copy of this site has been seen.")
            }
            Facts::Clocks { lanes, runs } => Finding::of_one(Check::Clocks, clock_size(lanes, runs)),
            Facts::Rebuild { ref suspect, ref outdated, ref shared, ref zones } => {
                let problems =
                    [suspect_views(suspect, tool), outdated_views(outdated, tool), shared_views(shared, tool)];
                let problems = problems.into_iter().flatten().chain(zones.iter().map(outdated_zone));
                Finding::of(Check::Rebuild, problems, "No view needs to be rebuilt.")
            }
            Facts::Consumers(ref all) => {
                let well = tool.either(
                    "No consumer has overdue events, or events that are parked without a retry or ten times.",
                    "No consumer has overdue events.",
                );
                let problems = all.iter().flat_map(|one| [one.parked(tool), one.unread(tool)]);
                Finding::of(Check::Consumers, problems.flatten(), well)
            }
        }
    }
}

fn outdated_zone((view, zone): &(String, String)) -> Problem {
    Problem::warning(Code::ViewZoneOutdated, format!("View {view} has other rules for {zone} than this site has now."))
        .about(view.clone())
        .advise("Define it again with a higher version. If it is not shared, drop it first.")
}

fn clock(ahead_ms: u64, ahead_max_ms: u64, tool: Tool) -> Problem {
    let status = Status::Critical.when(ahead_ms > ahead_max_ms).max(Status::Warning.when(ahead_ms > ahead_max_ms / 2));
    Problem::new(
        Code::ClockAhead,
        status,
        format!("The hybrid logical clock is {ahead_ms} ms ahead of the system clock."),
    )
    .figure("ahead_ms", ahead_ms)
    .advise("Correct the system clock (NTP).")
    .command("If the hybrid clock stays ahead, run", tool.list("restamp()", "restamp"))
    .advise("Events that are too far in the future wait at the peers.")
}

/// Says when the disk is full at the rate of the last day. Counts on no dropping, which stops when a site is cut off.
fn disk(bytes: u64, bytes_a_day: u64, free: Option<u64>, tool: Tool) -> Problem {
    let [size, growth] = [bytes, bytes_a_day].map(|bytes| format!("{:.1} MB", bytes as f64 / 1e6));
    let mut message = format!("Events take {size} and grow by {growth} a day.");
    let Some(free) = free else {
        return Problem::unknown(Code::DiskUnmeasured, message + " The free space cannot be measured.");
    };
    let days = free as f64 / bytes_a_day as f64;
    if days < DISK_FORECAST_DAYS {
        message += &format!(" Unless events are dropped, the disk is full in {days:.1} days.");
    }
    let retain = tool.either("gundb.set_retention", "gundb stream retain");
    Problem::new(Code::DiskFilling, Status::Warning.when(days < DISK_WARNING_DAYS), message)
        .figure("free_bytes", free)
        .figure(DAILY_BYTES, bytes_a_day)
        .advise(format!("Make room, or drop old events with {retain}."))
}

/// Warns early, since closing histories needs a decision, and frees nothing until all sites have acknowledged it.
pub fn growing_histories(histories: &[(String, u64)], free: u64) -> Option<Problem> {
    let bytes_a_day = histories.iter().map(|(_, bytes)| bytes).sum();
    let days = free.checked_div(bytes_a_day).filter(|days| *days < HISTORIES_WARNING_DAYS)?;
    let (fastest, _) = histories.iter().max_by_key(|(_, bytes)| bytes)?;
    let message = format!(
        "At the rate of the last day, the histories of tables fill the disk in {}. \"{fastest}\" grows most.",
        quantity(days, "day")
    );
    let problem = Problem::warning(Code::HistoriesGrowing, message);
    Some(problem.command("Make room, or see what closing them would mean", "gundb table close public 90d"))
}

fn skew(skew_ms: Option<u64>, ahead_max_ms: u64, peer: Option<String>) -> Problem {
    let Some(skew_ms) = skew_ms else {
        return Problem::new(
            Code::PeerTimeUnknown,
            Status::Unknown.when(peer.is_some()),
            "No peer has reported its time.",
        );
    };
    let message = format!("The system clocks of peers differ from this one by at most {skew_ms} ms.");
    let problem = Problem::new(Code::PeerClockSkewed, Status::Warning.when(skew_ms > ahead_max_ms / 2), message);
    Problem { subject: peer, ..problem }
        .figure("skew_ms", skew_ms)
        .advise("Correct the system clocks (NTP). Events that are too far in the future wait.")
}

fn pending(entries: u64, forks: u64, malformed: u64, tool: Tool) -> Option<Problem> {
    let refused = forks.saturating_add(malformed);
    let items = |count, one, many| format!("{} {}", quantity(count, "item"), if count == 1 { one } else { many });
    let message = match entries {
        0 if refused == 0 => return None,
        _ if refused == 0 => format!("{} pending.", items(entries, "is", "are")),
        _ if refused >= entries => format!("{} refused.", items(refused, "was", "were")),
        _ => {
            format!("{} refused, and {} pending.", items(refused, "was", "were"), items(entries - refused, "is", "are"))
        }
    };
    let problem = match (forks, malformed) {
        (0, 0) => Problem::warning(Code::EventsPending, message),
        (0, _) => Problem::critical(Code::EventsMalformed, message),
        _ => Problem::critical(Code::EventsForked, message),
    };
    let problem = problem
        .figure("items", entries)
        .figure("refused_items", refused)
        .command("For the reasons, run", tool.list("pending", "pending"));
    let retry = tool.either("SELECT gundb.retry_pending();", "gundb pending --retry");
    Some(match forks {
        0 => problem.command("To try again at once after removing them, run", retry),
        _ => problem.advise(
            "A fork means that there are two histories under one site's name: see \"Recover from a fork\" in the manual.",
        ),
    })
}

fn ignored_events(reasons: &str, tool: Tool) -> Problem {
    let problem = Problem::warning(Code::EventsIgnored, format!("Events are ignored: {reasons}.")).advise(
        "Correct the view, or revert the events and append them again. If there were many, then rebuild the view.",
    );
    match tool {
        Tool::Sql => problem
            .advise("gundb.ignored_event has their ids.")
            .command("To accept that they are ignored, run", "DELETE FROM gundb.ignored_event;"),
        Tool::Shell => problem,
    }
}

fn running_copy(tool: Tool) -> Problem {
    let since = tool.either("this server started, or last stopped", "this store began its present run");
    let message = format!("Another copy of this site is running: it has appended events since {since}.");
    let rename = tool.either("SELECT gundb.new_identity('name');", "gundb init --new-identity --name NAME");
    let problem =
        Problem::critical(Code::CopyRunning, message).command("Nothing is lost. In one of the copies, run", rename);
    match tool {
        Tool::Sql => problem.command("If the other copy is gone, run here", "SELECT gundb.take_over();"),
        Tool::Shell => problem.advise("In the other copy, this alarm ends a day after the last of those events."),
    }
}

fn clock_size(lanes: u64, runs: u64) -> Problem {
    let message = format!("Entries in this site's vector clock: {lanes}, from {}.", quantity(runs, "site start"));
    Problem::new(Code::ClockLarge, Status::Warning.when(lanes > LANES_MAX), message)
        .figure("lanes", lanes)
        .figure("runs", runs)
        .advise("Each start of a site adds entries, which slow down connecting. Find out which site starts so often.")
}

/// Returns a warning about views, with the commands that rebuild them after the words `lead`.
fn to_rebuild(code: Code, views: &[String], what: &str, lead: &str, tool: Tool) -> Option<Problem> {
    let problem = Problem::warning(code, format!("{what}: {}.", views.join(", "))).about_all(views);
    let leads = core::iter::once(lead).chain(core::iter::repeat("Then run"));
    let with_command = |problem: Problem, (view, lead): (&String, &str)| {
        problem.command(lead, tool.call("rebuild_view", "view rebuild", view))
    };
    (!views.is_empty()).then(|| views.iter().take(COMMANDS_MAX).zip(leads).fold(problem, with_command))
}

fn suspect_views(views: &[String], tool: Tool) -> Option<Problem> {
    let what = "Views that may lack events because of a bug in an earlier release";
    to_rebuild(Code::ViewSuspect, views, what, "Appends continue during a rebuild. Run", tool)
}

fn outdated_views(views: &[String], tool: Tool) -> Option<Problem> {
    let lead = tool.either("The worker rebuilds them. If this stays, see the error by", "Run");
    to_rebuild(Code::ViewOutdated, views, "Views that do not use the current upcasts yet", lead, tool)
}

fn shared_views(views: &[(String, String)], tool: Tool) -> Option<Problem> {
    let names = Vec::from_iter(views.iter().map(|(name, _)| name.clone()));
    let reasons = Vec::from_iter(views.iter().map(|(name, why)| format!("\"{name}\": {why}")));
    let message = format!("Shared views that differ from their current version: {}.", reasons.join("; "));
    let advice = tool.either(
        "Remove the obstacle, and the worker builds the view. Share an altered view again with a higher version.",
        "Drop a view that has the name with gundb view drop NAME. For a version that cannot be read, update gundb.",
    );
    (!views.is_empty()).then(|| Problem::warning(Code::SharedViewDiffers, message).about_all(&names).advise(advice))
}

impl ConsumerFacts {
    fn unread(&self, tool: Tool) -> Option<Problem> {
        let ConsumerFacts { name, overdue_after, overdue, .. } = self;
        let events = quantity(*overdue, "event");
        let message = format!("Consumer \"{name}\" has left {events} unread for longer than {overdue_after}.");
        let advice = "Start the consumer's program, or drop a consumer that nobody uses.";
        let advice = format!("{advice}{}", tool.either(" gundb.watch_consumer allows it more time.", ""));
        let problem = Problem::warning(Code::ConsumerOverdue, message).about(name).figure("events", *overdue);
        (*overdue > 0).then(|| problem.advise(advice))
    }

    fn parked(&self, tool: Tool) -> Option<Problem> {
        let ConsumerFacts { name, stuck, .. } = self;
        let events = if *stuck == 1 { "event that needs" } else { "events that need" };
        let problem =
            Problem::warning(Code::EventsParked, format!("Consumer \"{name}\" has {stuck} parked {events} a person."))
                .about(name)
                .figure("events", *stuck)
                .advise("gundb.parked has the reasons.")
                .command("Correct the cause, then run", tool.call("unpark", "unpark", name));
        (*stuck > 0).then_some(problem)
    }
}

impl Peer {
    fn link(&self, now_ms: u64) -> Link {
        let Peer { name, is_dialled, state, since_ms, error, refusal, to_send, oldest_to_send_ms, problem } =
            self.clone();
        let since_ms = since_ms.map(|since_ms| now_ms.saturating_sub(since_ms));
        let contact_ms = since_ms.filter(|_| state != "connected");
        let rest = Link { since_ms, contact_ms, ..Link::default() };
        Link { name, is_dialled, state, error, refusal, to_send, oldest_to_send_ms, problem, ..rest }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lasting_trouble_with_a_peer_is_reported() {
        let judge = |peer: &Peer, now_ms| Facts::Peers { peers: vec![peer.clone()], now_ms }.judge(Tool::Shell);
        let (name, state) = ("tokyo".to_owned(), "waiting".to_owned());
        let away = Peer { name, state, is_dialled: true, since_ms: Some(1_500), ..Peer::default() };
        assert_eq!(judge(&away, 60_000).what_to_do, None);
        assert_eq!(judge(&away, 62_000).message, "1 peer, 0 connected. tokyo: no session since 1970-01-01T00:00:01Z.");
        assert_eq!(judge(&Peer { is_dialled: false, ..away.clone() }, 62_000).status, Status::Ok);
        assert_eq!(judge(&Peer { oldest_to_send_ms: Some(400_000), ..away.clone() }, 0).status, Status::Warning);
        assert_eq!(judge(&Peer { problem: Some("locked".to_owned()), ..away }, 0).status, Status::Unknown);
    }

    #[test]
    fn unreadable_entries_neither_count_as_health_nor_hide_a_fork() {
        let status = |entries, forks| {
            let problem = Some("locked".to_owned());
            Facts::Pending { entries, forks, malformed: 0, problem, ignored: None }.judge(Tool::Sql).status
        };
        assert_eq!([status(0, 0), status(1, 0), status(1, 1)], [Status::Unknown, Status::Warning, Status::Critical]);
    }

    #[test]
    fn histories_that_fill_the_disk_within_half_a_year_are_a_warning() {
        let histories = [("stock".to_owned(), 600), ("sale".to_owned(), 400)];
        let problem = growing_histories(&histories, 182_999).expect("a warning");
        assert!(problem.message.ends_with("in 182 days. \"stock\" grows most."), "{}", problem.message);
        assert_eq!((growing_histories(&histories, 183_000), growing_histories(&[], 0)), (None, None));
    }

    #[test]
    fn disk_that_is_full_within_three_days_is_a_warning() {
        let judge = |bytes_a_day| {
            Facts::Disk { bytes: 8_000_000, bytes_a_day, free: Some(10_000_000), problem: None, histories: Vec::new() }
                .judge(Tool::Shell)
        };
        let [soon, later, never] = [4_000_000, 1_000_000, 0].map(judge);
        assert_eq!([soon.status, later.status, never.status], [Status::Warning, Status::Ok, Status::Ok]);
        assert!(soon.message.ends_with("full in 2.5 days.") && never.message.ends_with("0.0 MB a day."));
    }
}
