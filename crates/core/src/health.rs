//! Health checks that PostgreSQL sites and edge nodes share. A site gathers [`Facts`], and [`Facts::judge`] says what
//! is wrong and what to do about it.
//!
//! Invariant: facts that could not be read never count as health.

use serde::Deserialize;

use crate::forget::Progress;
use crate::quantity::quantity;
use crate::report::{Link, links_finding};

/// Time without a session after which a dialled peer needs a look. Shorter interruptions mend themselves.
pub const SILENCE_MAX_MS: u64 = 60_000;
/// Age of unsent events at which a peer needs a look.
pub const UNSENT_MAX_MS: u64 = 300_000;
/// Size of a site's clock at which hellos become slow.
const LANES_MAX: u64 = 100_000;

/// Result of a check, the best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    /// Nothing to do.
    Ok,
    /// The check could not be run completely.
    Unknown,
    /// Act soon.
    Warning,
    /// Act now.
    Critical,
}

impl Status {
    /// Returns the word that users see.
    pub fn name(self) -> &'static str {
        match self {
            Status::Ok => "OK",
            Status::Unknown => "UNKNOWN",
            Status::Warning => "WARNING",
            Status::Critical => "CRITICAL",
        }
    }

    /// Returns the status with this name. Words of later versions count as unknown.
    pub fn named(name: &str) -> Status {
        let known = [Status::Ok, Status::Warning, Status::Critical];
        known.into_iter().find(|status| status.name() == name).unwrap_or(Status::Unknown)
    }

    fn when(self, applies: bool) -> Status {
        if applies { self } else { Status::Ok }
    }
}

/// One row of `gundb.health` and of `gundb health`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    /// Name of the check.
    pub check: String,
    /// Result of the check.
    pub status: Status,
    /// The facts, in sentences.
    pub message: String,
    /// The next step for a person, unless the status is OK.
    pub what_to_do: Option<String>,
}

impl Finding {
    /// Returns a finding. The advice is dropped if nothing is wrong.
    pub fn new(check: &str, status: Status, message: String, advice: &str) -> Finding {
        Finding {
            check: check.to_owned(),
            status,
            message,
            what_to_do: (status != Status::Ok).then(|| advice.to_owned()),
        }
    }
}

/// Commands that advice names, each with the punctuation that ends its sentence.
#[derive(Debug, Clone, Copy)]
pub struct Commands {
    restamp: &'static str,
    /// The command that gives up missing events, with STREAM in place of the name.
    pub(crate) accept_gap: &'static str,
    pub(crate) for_peers: &'static str,
    pub(crate) list_sites: &'static str,
    list_pending: &'static str,
    retry_pending: &'static str,
    /// Commands for an order, with ID in place of its id.
    approve: &'static str,
    restore: &'static str,
    pub(crate) for_overdue_orders: &'static str,
    pub(crate) self_check: &'static str,
    /// Advice for a view that differs from its events, and the command that shows its rows at a clock.
    for_differing_view: fn(&str) -> String,
    rows_at: fn(&str, &str) -> String,
}

impl Commands {
    /// Commands of a PostgreSQL site.
    pub const SQL: Commands = Commands {
        accept_gap: "SELECT gundb.accept_gap('STREAM');",
        restamp: "SELECT * FROM gundb.restamp();",
        for_peers: "For details, run SELECT * FROM gundb.peer_status; To resume a paused peer, run SELECT \
                    gundb.resume_peer(...); If a site may be silent for longer, run SELECT gundb.expect_contact(...); \
                    If it is gone for good, run SELECT gundb.retire_site(...), gundb.drop_peer(...);",
        list_sites: "SELECT * FROM gundb.site_status;",
        list_pending: "SELECT * FROM gundb.pending;",
        retry_pending: "SELECT gundb.retry_pending();",
        approve: "SELECT gundb.approve_forgetting('ID');",
        restore: "SELECT gundb.restore_forgotten('ID');",
        for_overdue_orders: "SELECT * FROM gundb.forgotten; lists the sites. Connect or update them. For one that is \
                             gone: SELECT gundb.retire_site('name');",
        self_check: "SELECT * FROM gundb.self_check();",
        for_differing_view: |name| {
            format!(
                "SELECT * FROM gundb.difference; shows the values. To compute the rows again: SELECT gundb.mend({});",
                literal(name)
            )
        },
        rows_at: |name, clock| format!("SELECT * FROM gundb.view_at(NULL::{name}, clock => '{clock}');"),
    };
    /// Commands of an edge node.
    pub const SHELL: Commands = Commands {
        accept_gap: "\"gundb stream accept-gap STREAM\".",
        restamp: "\"gundb restamp\".",
        for_peers: "For details, run \"gundb peer list\". To resume a paused peer, run \"gundb peer resume NAME\". If a \
                    site may be silent for longer, run \"gundb peer expect NAME TIME\". If it is gone for good, run \
                    \"gundb retire NAME\".",
        list_sites: "\"gundb sites --status\".",
        list_pending: "\"gundb pending\".",
        retry_pending: "\"gundb pending --retry\".",
        approve: "\"gundb forgotten approve ID\".",
        restore: "\"gundb forgotten restore ID\".",
        for_overdue_orders: "\"gundb forgotten\" lists the sites. Connect or update them. For one that is gone: \"gundb \
                             retire NAME\".",
        self_check: "\"gundb self-check\".",
        for_differing_view: |name| {
            format!(
                "\"gundb view check {name}\" lists the keys. Run \"gundb view rebuild {name}\", and check the \
                 disk."
            )
        },
        rows_at: |name, clock| format!("\"gundb view at {name} --clock '{clock}'\"."),
    };

    /// Returns the advice for an order to forget that is stuck.
    pub(crate) fn for_order(&self, id: uuid::Uuid, progress: Progress) -> String {
        if progress == Progress::Pending {
            return format!("To see why, run {}", self.list_pending);
        }
        format!("If the order is right, run {} If not, run {}", self.approve, self.restore)
            .replace("ID", &id.to_string())
    }

    /// Returns the advice for an order to forget that names no event.
    pub(crate) fn for_unmatched_order(&self, id: uuid::Uuid) -> String {
        format!("If the key was misspelt, forget the right one. Then run {}", self.approve)
            .replace("ID", &id.to_string())
    }

    /// Returns the advice for an order to forget of which only a recall is left.
    pub(crate) fn for_lost_order(&self, id: uuid::Uuid) -> String {
        format!("Forget the same again at the restored site. Then run there {}", self.approve)
            .replace("ID", &id.to_string())
    }

    /// Returns the advice for an order to forget that drops values which an upcast has moved.
    pub(crate) fn for_moved_values(&self, id: uuid::Uuid) -> String {
        format!("Run {} Then forget the same again. To give the values up, run {}", self.restore, self.approve)
            .replace("ID", &id.to_string())
    }

    /// Returns the advice for rows that differ from their events.
    pub(crate) fn for_differences(&self, name: &str, is_view: bool) -> String {
        if is_view {
            return (self.for_differing_view)(name);
        }
        let table = literal(name);
        format!(
            "SELECT * FROM gundb.difference; shows the values. To keep the rows and give them to all sites: SELECT \
             gundb.mend({table}); To write the rows from the events: SELECT gundb.mend({table}, theirs => true);"
        )
    }

    /// Returns the advice for sites that get different rows from the events of a clock.
    pub(crate) fn for_disagreement(&self, name: &str, clock: &str) -> String {
        format!(
            "Give both sites the same version of gundb, and verify their events. To find the rows, compare at both \
             sites {}",
            (self.rows_at)(name, clock)
        )
    }
}

/// Returns a text as an SQL literal.
fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// Input of one check. As JSON it is an object whose only key is the check's name.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Facts {
    /// Lead of this site's stamps over its system clock, and the lead from which events wait.
    Clock { ahead_ms: u64, ahead_max_ms: u64 },
    /// The peers, and the time in milliseconds since 1970. Only from a database with an extension before 0.4.0.
    Peers { peers: Vec<Peer>, now_ms: u64 },
    /// Greatest difference between this system clock and a peer's, and the lead from which events wait.
    Skew { skew_ms: Option<u64>, ahead_max_ms: u64 },
    /// Number of pending entries, of the forks and malformed events among them, and why some could not be read.
    Pending { entries: u64, forks: u64, malformed: u64, problem: Option<String> },
    /// Size of this site's vector clock.
    Clocks { lanes: u64, runs: u64 },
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
    pub fn judge(&self, commands: &Commands) -> Finding {
        match *self {
            Facts::Clock { ahead_ms, ahead_max_ms } => Finding::new(
                "clock",
                Status::Critical.when(ahead_ms > ahead_max_ms).max(Status::Warning.when(ahead_ms > ahead_max_ms / 2)),
                format!("The hybrid logical clock is {ahead_ms} ms ahead of the system clock."),
                &format!(
                    "Correct the system clock (NTP). If the hybrid clock stays ahead, run {} Events that are too far in \
                     the future wait at the peers.",
                    commands.restamp
                ),
            ),
            Facts::Peers { ref peers, now_ms } => {
                links_finding(&peers.iter().map(|peer| peer.link(now_ms)).collect::<Vec<_>>(), now_ms, &[], commands)
            }
            Facts::Skew { skew_ms, ahead_max_ms } => Finding::new(
                "skew",
                Status::Warning.when(skew_ms > Some(ahead_max_ms / 2)),
                match skew_ms {
                    Some(ms) => format!("The system clocks of peers differ from this one by at most {ms} ms."),
                    None => "No peer has reported its time.".to_owned(),
                },
                "Correct the system clocks (NTP). Events that are too far in the future wait.",
            ),
            Facts::Pending { entries, forks, malformed, ref problem } => {
                judge_pending(entries, forks, malformed, problem.as_deref(), commands)
            }
            Facts::Clocks { lanes, runs } => Finding::new(
                "clocks",
                Status::Warning.when(lanes > LANES_MAX),
                format!("Entries in this site's vector clock: {lanes}, from {}.", quantity(runs, "site start")),
                "Each start of a site adds entries, which slow down connecting. Find out which site starts so often.",
            ),
        }
    }
}

pub(crate) fn incomplete(problem: &str) -> String {
    format!("Cannot be checked completely now: {problem}.")
}

fn judge_pending(entries: u64, forks: u64, malformed: u64, problem: Option<&str>, commands: &Commands) -> Finding {
    let refused = forks.saturating_add(malformed);
    let status = Status::Critical.when(refused > 0).max(Status::Warning.when(entries > 0));
    let items = |count, one, many| format!("{} {}", quantity(count, "item"), if count == 1 { one } else { many });
    let message = match (problem, entries) {
        (Some(problem), _) => incomplete(problem),
        (None, 0) => "Nothing is pending.".to_owned(),
        (None, _) if refused == 0 => format!("{} pending.", items(entries, "is", "are")),
        (None, _) if refused >= entries => format!("{} refused.", items(refused, "was", "were")),
        (None, _) => {
            format!("{} refused, and {} pending.", items(refused, "was", "were"), items(entries - refused, "is", "are"))
        }
    };
    let remedy = match forks {
        0 => format!("To try again at once after removing them, run {}", commands.retry_pending),
        _ => "A fork means that there are two histories under one site's name: see \"Recover from a fork\" in the manual."
            .to_owned(),
    };
    let advice = format!("For the reasons, run {} {remedy}", commands.list_pending);
    Finding::new("pending", status.max(Status::Unknown.when(problem.is_some())), message, &advice)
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
        let judge = |peer: &Peer, now_ms| Facts::Peers { peers: vec![peer.clone()], now_ms }.judge(&Commands::SHELL);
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
            Facts::Pending { entries, forks, malformed: 0, problem }.judge(&Commands::SQL).status
        };
        assert_eq!([status(0, 0), status(1, 0), status(1, 1)], [Status::Unknown, Status::Warning, Status::Critical]);
    }
}
