//! The one verdict on a peer, for health checks, `gundb.site_status`, the console and metrics.
//!
//! Invariant: a peer is well only if its last sign of life is more recent than its expected interval.

use std::collections::BTreeMap;

use super::{CURRENT_MS, Link, Unreceived};
use crate::health::Status;
use crate::milliseconds::{DAY_MS, duration_text, time_text};
use crate::quantity::quantity;
use crate::sync::message::ON_POSTGRESQL;

/// Time without a session after which a dialled peer needs a look. Shorter interruptions mend themselves.
const SILENCE_MAX_MS: u64 = 60_000;
/// Age of unsent events at which a peer needs a look.
const UNSENT_MAX_MS: u64 = 300_000;
/// Default intervals: of a PostgreSQL site that lacks events, of any other site with sessions, and by courier.
const DATABASE_MS: u64 = 300_000;
pub(super) const SESSION_MS: u64 = DAY_MS;
pub(super) const COURIER_MS: u64 = 30 * DAY_MS;
/// Shortest and longest interval that can be set.
pub const EXPECTED_MS: std::ops::RangeInclusive<u64> = 1_000..=36_525 * DAY_MS;
/// Shortest time between two requests for a sign of life.
pub const PROBE_EVERY_MS: u64 = 10_000;

/// Returns the silence after which a peer with an open session is asked for a sign of life.
pub fn probe_after_ms(expected_ms: Option<u64>) -> u64 {
    (expected_ms.unwrap_or(u64::MAX) / 3).min(CURRENT_MS * 2 / 3)
}

/// State of a peer, as `gundb.site_status` shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    /// A session is open, or a parcel has just arrived.
    Connected,
    /// Events are refused or not taken, or an open session gets no answer.
    Stuck,
    /// The exchange is paused.
    Paused,
    /// The peer is not in contact now.
    Away,
    /// Nothing is known.
    Unknown,
}

impl State {
    /// Returns the word that users see.
    pub fn name(self) -> &'static str {
        match self {
            State::Connected => "connected",
            State::Stuck => "stuck",
            State::Paused => "paused",
            State::Away => "away",
            State::Unknown => "unknown",
        }
    }
}

/// Reason why a peer is not known to be well.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// The exchange is paused.
    Paused,
    /// This site has tried for a minute to reach the peer, or is turned away.
    Unreachable,
    /// The peer's last sign of life is older than its expected interval.
    Silent,
    /// Something was refused or withheld, which holds up later events.
    Refused,
    /// The peer lacks events that it should have taken by now.
    Behind,
    /// Events that the peer has shown do not arrive.
    Unreceived,
    /// Some of the facts could not be read.
    Unreadable,
    /// A session is open, but has long been silent.
    Mute,
    /// The peer has never given a sign of life.
    NeverHeard,
}

/// The verdict on a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Verdict {
    /// OK, UNKNOWN or WARNING.
    pub status: Status,
    /// The peer's state.
    pub state: State,
    /// None if the status is OK.
    pub cause: Option<Cause>,
}

/// Judges a peer.
pub fn judge_peer(link: &Link) -> Verdict {
    let cause = cause_of(link);
    let status = match cause {
        None => Status::Ok,
        Some(Cause::Unreadable | Cause::Mute | Cause::NeverHeard) => Status::Unknown,
        Some(_) => Status::Warning,
    };
    let state = match cause {
        Some(Cause::Paused) => State::Paused,
        Some(Cause::Refused | Cause::Unreceived) => State::Stuck,
        Some(Cause::Silent | Cause::Behind) if link.has_session() => State::Stuck,
        Some(Cause::Unreachable | Cause::Silent | Cause::Behind) => State::Away,
        _ if link.is_in_contact() => State::Connected,
        None => State::Away,
        Some(_) => State::Unknown,
    };
    Verdict { status, state, cause }
}

fn cause_of(link: &Link) -> Option<Cause> {
    let (has_session, is_default) = (link.has_session(), link.expected_ms.is_none());
    let has_lasted = link.since_ms.is_none_or(|age| age > SILENCE_MAX_MS);
    let is_failing = match link.is_courier {
        true => !link.is_removable && matches!(link.state.as_str(), "waiting" | "connecting"),
        false => link.is_dialled && !has_session,
    };
    let is_behind = match link.is_courier {
        true => link.oldest_to_send_ms.min(link.known_ms) > Some(link.round_trip_ms()),
        // A device that has just come back lacks old events for a moment.
        false => {
            link.oldest_to_send_ms > Some(UNSENT_MAX_MS)
                && (is_default && (link.is_dialled || link.is_database()) || has_session && has_lasted)
        }
    };
    // An idle session is silent until its peer is asked for a sign of life.
    let allowed_ms = link.interval_ms().max(if has_session { 3 * PROBE_EVERY_MS } else { 0 });
    // A refusal outlasts the program that has found it for a database.
    let is_refused = link.refusal.is_some()
        && (link.state == "connected" || link.needs_operator || link.state == "gone" && link.is_dialled);
    let is_silent = link.silence_ms() > Some(allowed_ms);
    // Without a daemon, single syncs note their contacts. The default interval of sessions is meant for daemons.
    let is_awaited_by_syncs = link.problem.is_none() && (link.is_courier || !is_default);
    let causes = [
        (link.state == "paused", Cause::Paused),
        (link.state == "unknown" && is_refused, Cause::Refused),
        (link.state == "unknown" && link.unreceived.is_some(), Cause::Unreceived),
        (link.state == "unknown" && is_awaited_by_syncs && is_silent, Cause::Silent),
        (link.state == "unknown", Cause::Unreadable),
        (is_failing && (has_lasted && is_default || link.needs_operator), Cause::Unreachable),
        (is_silent, Cause::Silent),
        (is_refused, Cause::Refused),
        (is_behind, Cause::Behind),
        (link.unreceived.is_some(), Cause::Unreceived),
        (link.problem.is_some(), Cause::Unreadable),
        (has_session && link.contact_ms > Some(CURRENT_MS), Cause::Mute),
        (!has_session && link.contact_ms.is_none() && is_default, Cause::NeverHeard),
    ];
    causes.into_iter().find_map(|(applies, cause)| applies.then_some(cause))
}

impl Verdict {
    /// Describes the cause. `now_ms` is the time from which the link's ages count, in milliseconds since 1970.
    pub fn reason(self, link: &Link, now_ms: u64) -> Option<String> {
        let since = |age: Option<u64>| age.map(|age| format!(" since {}", time_text(now_ms.saturating_sub(age))));
        let silence = match link.is_contact_ahead {
            true => " since the clock was set back".to_owned(),
            false => since(link.silence_ms()).unwrap_or_default(),
        };
        let text = match self.cause? {
            Cause::Paused => return link.error.clone(),
            Cause::Refused => return link.refusal.clone(),
            Cause::Unreadable => return link.problem.clone().or_else(|| link.error.clone()),
            Cause::Unreachable => format!("no session{}", since(link.since_ms).unwrap_or_default()),
            Cause::Silent => {
                format!("no sign of life{silence}, but one is expected within {}", duration_text(link.interval_ms()))
            }
            Cause::Behind => format!(
                "it lacks {}{}",
                quantity(link.to_send.unwrap_or_default(), "event"),
                since(link.oldest_to_send_ms).unwrap_or_default()
            ),
            Cause::Unreceived => {
                let Unreceived { events, stalled_ms, author } = link.unreceived.as_ref()?;
                let of = author.as_ref().map(|author| format!(", some written by {author}")).unwrap_or_default();
                let since = since(Some(*stalled_ms)).unwrap_or_default();
                format!(
                    "it has shown {} that this site lacks{of}, and none has arrived{since}",
                    quantity(*events, "event")
                )
            }
            Cause::Mute => format!("its session is open, but silent{silence}"),
            Cause::NeverHeard => "no sign of life yet".to_owned(),
        };
        Some(link.error.iter().fold(text, |text, error| format!("{text}: {error}")))
    }
}

impl Link {
    /// Gives all links to one site the last sign of life by any of them, and the interval that was set for any.
    pub fn share_contacts(links: &mut [Link]) {
        let least = |a: Option<u64>, b: Option<u64>| a.into_iter().chain(b).min();
        let mut by_site = BTreeMap::new();
        for (site, link) in links.iter().filter_map(|link| Some((link.site?, link))) {
            let (contact_ms, expected_ms) = by_site.entry(site).or_insert((None, None));
            (*contact_ms, *expected_ms) = (least(*contact_ms, link.contact_ms), least(*expected_ms, link.expected_ms));
        }
        for link in links {
            if let Some((contact_ms, expected_ms)) = link.site.and_then(|site| by_site.get(&site)) {
                (link.contact_ms, link.expected_ms) = (*contact_ms, link.expected_ms.or(*expected_ms));
            }
        }
    }

    /// Returns the time within which a sign of life is expected.
    pub fn interval_ms(&self) -> u64 {
        self.expected_ms.unwrap_or(match self.is_courier {
            true => COURIER_MS,
            false if self.is_database() && !self.has_session() && self.to_send != Some(0) => DATABASE_MS,
            false => SESSION_MS,
        })
    }

    /// Returns the time within which a message gets to the peer, and its answer back.
    pub fn round_trip_ms(&self) -> u64 {
        self.interval_ms().saturating_mul(if self.is_courier { 2 } else { 1 })
    }

    pub(super) fn has_session(&self) -> bool {
        self.state == "connected" && !self.is_courier
    }

    /// Returns true if a session is open, or the peer's last parcel is as recent as a current report.
    pub(super) fn is_in_contact(&self) -> bool {
        let is_carried = self.is_courier && !matches!(self.state.as_str(), "paused" | "unknown");
        self.has_session() || is_carried && self.contact_ms.is_some_and(|age| age < CURRENT_MS)
    }

    pub(super) fn is_database(&self) -> bool {
        self.software.as_ref().is_some_and(|software| software.contains(ON_POSTGRESQL))
    }

    fn silence_ms(&self) -> Option<u64> {
        self.contact_ms.or(self.known_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: u64 = 60_000;

    /// Returns an edge node that connects to this site, and was last heard of this long ago.
    fn device(state: &str, age_ms: u64) -> Link {
        let (since_ms, contact_ms) = (Some(age_ms), Some(age_ms));
        Link { state: state.to_owned(), since_ms, contact_ms, to_send: Some(3), ..Link::default() }
    }

    fn database(state: &str, age_ms: u64) -> Link {
        Link { software: Some(format!("gundb 0.4.0{ON_POSTGRESQL}")), ..device(state, age_ms) }
    }

    fn dialled(state: &str, age_ms: u64) -> Link {
        Link { is_dialled: true, error: Some("connection refused".to_owned()), ..device(state, age_ms) }
    }

    fn stick(state: &str, age_ms: u64) -> Link {
        Link { is_courier: true, is_removable: true, known_ms: Some(365 * DAY_MS), ..dialled(state, age_ms) }
    }

    #[test]
    fn each_kind_of_peer_has_its_interval() {
        use Cause::{Behind, Mute, NeverHeard, Paused, Refused, Silent, Unreachable, Unreadable};
        let within = |ms, link| Link { expected_ms: Some(ms), ..link };
        let lacking = |ms, link| Link { oldest_to_send_ms: Some(ms), ..link };
        let lasting = |link| Link { needs_operator: true, ..link };
        let refused = |link| Link { refusal: Some("no key".to_owned()), ..link };
        let cases = [
            (lasting(within(DAY_MS, dialled("waiting", 1_000))), State::Away, Some(Unreachable)),
            (refused(device("gone", 1_000)), State::Away, None),
            (lasting(refused(device("gone", 1_000))), State::Stuck, Some(Refused)),
            (lasting(refused(dialled("unknown", 0))), State::Stuck, Some(Refused)),
            (device("gone", DAY_MS), State::Away, None),
            (device("gone", DAY_MS + 1), State::Away, Some(Silent)),
            (lacking(60 * MINUTE, device("gone", 60 * MINUTE)), State::Away, None),
            (database("gone", 5 * MINUTE), State::Away, None),
            (database("gone", 6 * MINUTE), State::Away, Some(Silent)),
            (Link { to_send: None, ..database("gone", 6 * MINUTE) }, State::Away, Some(Silent)),
            (Link { to_send: Some(0), ..database("gone", 6 * MINUTE) }, State::Away, None),
            (Link { to_send: Some(0), ..database("gone", 2 * DAY_MS) }, State::Away, Some(Silent)),
            (lacking(6 * MINUTE, database("gone", 1_000)), State::Away, Some(Behind)),
            (within(DAY_MS, lacking(6 * MINUTE, database("gone", 6 * MINUTE))), State::Away, None),
            (dialled("waiting", 1_000), State::Away, None),
            (dialled("waiting", 2 * MINUTE), State::Away, Some(Unreachable)),
            (within(DAY_MS, dialled("waiting", 2 * MINUTE)), State::Away, None),
            (Link { contact_ms: None, ..dialled("connecting", 1_000) }, State::Unknown, Some(NeverHeard)),
            (stick("connected", MINUTE), State::Connected, None),
            (stick("waiting", 30 * DAY_MS), State::Away, None),
            (Link { since_ms: Some(0), ..stick("connected", 31 * DAY_MS) }, State::Away, Some(Silent)),
            (Link { contact_ms: None, ..stick("connected", 0) }, State::Away, Some(Silent)),
            (lacking(61 * DAY_MS, stick("gone", DAY_MS)), State::Away, Some(Behind)),
            (Link { is_removable: false, ..stick("waiting", 2 * MINUTE) }, State::Away, Some(Unreachable)),
            (within(2_000, device("gone", 3_000)), State::Away, Some(Silent)),
            (within(2_000, device("connected", 20_000)), State::Connected, None),
            (within(2_000, device("connected", 31_000)), State::Stuck, Some(Silent)),
            (device("connected", 16 * MINUTE), State::Connected, Some(Mute)),
            (lacking(6 * MINUTE, device("connected", 1_000)), State::Connected, None),
            (lacking(6 * MINUTE, device("connected", 2 * MINUTE)), State::Stuck, Some(Behind)),
            (Link { refusal: Some("a fork".to_owned()), ..device("connected", 0) }, State::Stuck, Some(Refused)),
            (Link { problem: Some("locked".to_owned()), ..device("connected", 0) }, State::Connected, Some(Unreadable)),
            (device("unknown", 0), State::Unknown, Some(Unreadable)),
            (dialled("unknown", 31 * DAY_MS), State::Unknown, Some(Unreadable)),
            (within(DAY_MS, dialled("unknown", 2 * DAY_MS)), State::Away, Some(Silent)),
            (stick("unknown", 31 * DAY_MS), State::Away, Some(Silent)),
            (device("paused", 0), State::Paused, Some(Paused)),
        ];
        for (link, state, cause) in cases {
            let verdict = judge_peer(&link);
            assert_eq!((verdict.state, verdict.cause), (state, cause), "{link:?}");
        }
    }

    #[test]
    fn sign_of_life_from_the_future_is_given_no_date() {
        let link = Link { is_contact_ahead: true, ..device("gone", 5_000 * DAY_MS) };
        let reason = judge_peer(&link).reason(&link, 20_000 * DAY_MS).unwrap();
        assert!(reason.starts_with("no sign of life since the clock was set back, but"), "{reason}");
    }

    #[test]
    fn a_sign_of_life_by_one_way_counts_for_all_ways_to_that_site() {
        let site = Some(uuid::Uuid::max());
        let mut links = [Link { site, ..device("gone", 2 * DAY_MS) }, Link { site, ..stick("gone", MINUTE) }];
        Link::share_contacts(&mut links);
        assert_eq!(links.map(|link| judge_peer(&link).status), [Status::Ok; 2]);
    }
}
