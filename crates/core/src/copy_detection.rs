//! Decides whether a database may exchange events, although it may be a copy of a site that is still running.
//!
//! A backup, a disk image or a promoted standby continues its site. If the original has stopped, that is what a restore
//! is for. If it has not, as with a test server made from last night's backup, every event that the copy sends is in
//! production for good. So a database that finds itself elsewhere ([`Location::change_to`]) asks its peers whether
//! another run of its site has an open session with them, and [`decide`] draws the conclusion from their answers.

use crate::chain::hash;
use crate::id::SiteId;
use std::time::Duration;
use uuid::Uuid;

/// Time for which a peer may go on reporting a session of the former self: it takes up to 25 s to notice that a server
/// has died. Also the time to wait for a peer that does not answer.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// Pause between two questions to the same peer.
pub const ASK_EVERY: Duration = Duration::from_secs(1);

/// The same while the copy is held.
pub const ASK_HELD_EVERY: Duration = Duration::from_secs(4);

/// Maximum time between the announcement of a promotion and the promotion.
pub const PROMOTION_WITHIN: Duration = Duration::from_secs(600);

/// Properties of the place where a database runs. A copy differs from its original in at least one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Location {
    /// PostgreSQL's system identifier. It changes with `initdb`, and so with `pg_upgrade`, or `pg_restore` on another
    /// server.
    pub system: u64,
    /// The timeline. It changes with a promotion, or a recovery to a point in time.
    pub timeline: u32,
    /// The database's oid. It changes with CREATE DATABASE … TEMPLATE.
    pub database: u32,
    /// The identity of the data directory's files. It changes with `pg_basebackup` or `cp`. None if the file system has
    /// none.
    pub directory: Option<String>,
    /// The name of the machine: the only property that tells clones of a whole disk apart.
    pub host: Option<String>,
}

/// Difference between the place of a database and the one that it exchanged events from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    /// No difference: at most, the server was restarted.
    None,
    /// Only the machine's name differs, which containers change at each start, or a property that is not known on one
    /// side.
    Slight,
    /// The database was restored, copied or promoted.
    Clear,
}

impl Location {
    /// Returns a timeline for a copy, whose real one another copy may have too. It is of this directory and timeline
    /// alone, and greater than any real one.
    pub fn made_up_timeline(&self) -> u32 {
        let [a, b, c, d, ..] =
            hash(&[self.directory.as_deref().unwrap_or_default().as_bytes(), &self.timeline.to_be_bytes()]);
        u32::from_be_bytes([a, b, c, d]) >> 2 | 1 << 30
    }

    /// Compares the place that was recorded, if any was, with the present one.
    pub fn change_to(recorded: Option<&Location>, now: &Location) -> Change {
        let Some(before) = recorded else { return Change::Clear };
        let differs = |one: &Option<String>, other: &Option<String>| one.is_some() && other.is_some() && one != other;
        if (before.system, before.timeline, before.database) != (now.system, now.timeline, now.database)
            || differs(&before.directory, &now.directory)
        {
            Change::Clear
        } else if before != now {
            Change::Slight
        } else {
            Change::None
        }
    }
}

/// The word of an operator or a failover manager, given at a standby, that its primary will never write again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Promotion {
    /// The timeline of that primary.
    pub timeline: u32,
    /// True if the standby has all that the primary has committed.
    pub is_lossless: bool,
}

impl Promotion {
    /// Returns true if this promotion alone leads from the recorded place to the present one. A primary that was
    /// itself an unconfirmed copy has not recorded its place, so its standby gains nothing by the word.
    pub fn leads(&self, recorded: &Location, now: &Location) -> bool {
        (recorded.system, recorded.database, recorded.timeline) == (now.system, now.database, self.timeline)
            && now.timeline > self.timeline
    }
}

/// The time for which the peer that has caused a hold has had no session with the original.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Absence {
    /// Time since the peer first said so.
    pub lasted: Duration,
    /// True if the peer has reported the session on the same connection. Otherwise the peer may have been out of
    /// reach for the original too, which then needs time to dial it again.
    pub has_seen_end: bool,
}

impl Absence {
    /// Returns true if the original counts as gone. The longer both have run, the more likely the copy is a test
    /// server, which must not take over while the original restarts. So the absence must last half as long as that.
    pub fn ends_hold(&self, held_for: Duration, reconnect_max: Duration) -> bool {
        let least = if self.has_seen_end { PATIENCE } else { PATIENCE + 2 * reconnect_max };
        self.lasted >= least.max(held_for.saturating_sub(self.lasted) / 2)
    }
}

/// The latest answer of a peer to the question whether another run of this site has an open session with it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    /// The peer has not answered yet.
    Awaited,
    /// The peer could not be reached.
    Unreachable,
    /// The peer cannot tell: its version does not know the question, or it is reached by a courier.
    Unknown,
    /// No other run has an open session.
    Gone,
    /// Another run has an open session. The duration is the time since the peer first said so.
    Alive(Duration),
}

/// The decision that follows from the answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    /// Wait, and ask the peers again whose answers can still change.
    Ask,
    /// Exchange events.
    Exchange {
        /// A peer has said that the former self is gone, or there is no peer to exchange with. False if no peer could
        /// tell.
        is_verified: bool,
    },
    /// Exchange nothing until an administrator decides which copy goes on.
    Hold,
}

/// Decides, given the answers of all peers that this site exchanges events with, and the time since it began to ask.
pub fn decide(answers: &[Answer], asked_for: Duration) -> Decision {
    let longest =
        answers.iter().filter_map(|answer| if let Answer::Alive(since) = answer { Some(*since) } else { None }).max();
    if let Some(longest) = longest {
        return if longest >= PATIENCE { Decision::Hold } else { Decision::Ask };
    }
    let some = |answer| answers.contains(&answer);
    let is_over = asked_for >= PATIENCE;
    if some(Answer::Awaited) && !is_over {
        return Decision::Ask;
    }
    if some(Answer::Gone) || answers.is_empty() {
        return Decision::Exchange { is_verified: true };
    }
    // An unreachable peer may know the answer. If no peer can be reached, there is nothing to exchange either.
    let is_final = is_over || !some(Answer::Unreachable);
    if some(Answer::Unknown) && is_final { Decision::Exchange { is_verified: false } } else { Decision::Ask }
}

/// Encodes the question to a peer: the site and the run that asks, 0 if none has begun.
pub fn encode_question(site: SiteId, run: u64) -> Vec<u8> {
    [site.0.as_bytes().as_slice(), &run.to_be_bytes()].concat()
}

/// Decodes a question; None if the bytes are not one.
pub fn decode_question(bytes: &[u8]) -> Option<(SiteId, u64)> {
    let (site, run) = bytes.split_first_chunk::<16>()?;
    Some((SiteId(Uuid::from_bytes(*site)), u64::from_be_bytes(run.try_into().ok()?)))
}

/// Encodes a peer's answer.
pub fn encode_answer(is_alive: bool) -> Vec<u8> {
    vec![u8::from(is_alive)]
}

/// Decodes an answer; None if the peer cannot tell, or gives an answer that this version does not know.
pub fn decode_answer(bytes: Option<&[u8]>) -> Option<bool> {
    match bytes {
        Some([0]) => Some(false),
        Some([1]) => Some(true),
        _ => None,
    }
}

// Name up to version 0.3.4.
#[doc(hidden)]
pub use Location as Place;

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn place() -> Location {
        let text = |text: &str| Some(text.to_owned());
        Location { system: 7, timeline: 1, database: 16384, directory: text("12-34"), host: text("paris") }
    }

    #[test]
    fn every_kind_of_copy_is_detected_but_a_restart_is_not() {
        let change = |now: Location| Location::change_to(Some(&place()), &now);
        assert_eq!(change(place()), Change::None);
        assert_eq!(Location::change_to(None, &place()), Change::Clear, "a dump was restored");
        assert_eq!(change(Location { system: 8, ..place() }), Change::Clear, "pg_upgrade");
        assert_eq!(change(Location { timeline: 2, ..place() }), Change::Clear, "a promoted standby");
        assert_eq!(change(Location { database: 16385, ..place() }), Change::Clear, "a template");
        assert_eq!(change(Location { directory: Some("12-35".to_owned()), ..place() }), Change::Clear, "a base backup");
        assert_eq!(change(Location { host: Some("test".to_owned()), ..place() }), Change::Slight, "a disk image");
    }

    #[test]
    fn unknown_directory_and_host_are_a_slight_change() {
        let unknown = Location { directory: None, host: None, ..place() };
        assert_eq!(Location::change_to(Some(&unknown), &place()), Change::Slight);
        assert_eq!(Location::change_to(Some(&place()), &unknown), Change::Slight);
        assert_eq!(Location::change_to(Some(&unknown), &unknown), Change::None);
    }

    #[test]
    fn one_gone_answer_lets_the_copy_replace_the_original() {
        for others in [&[][..], &[Answer::Unknown], &[Answer::Unreachable], &[Answer::Unreachable, Answer::Unknown]] {
            let answers = [others, &[Answer::Gone]].concat();
            assert_eq!(decide(&answers, SECOND), Decision::Exchange { is_verified: true }, "{answers:?}");
        }
    }

    #[test]
    fn wait_for_an_unresponsive_peer_times_out() {
        let answers = [Answer::Gone, Answer::Awaited];
        assert_eq!(decide(&answers, SECOND), Decision::Ask);
        assert_eq!(decide(&answers, PATIENCE), Decision::Exchange { is_verified: true });
    }

    #[test]
    fn exchange_is_blocked_if_a_peer_still_sees_the_original_after_the_timeout() {
        let answers = |since| [Answer::Gone, Answer::Unknown, Answer::Alive(since)];
        // This holds however long no peer could be reached before.
        assert_eq!(decide(&answers(SECOND), 100 * PATIENCE), Decision::Ask);
        assert_eq!(decide(&answers(PATIENCE - SECOND), PATIENCE), Decision::Ask);
        assert_eq!(decide(&answers(PATIENCE), PATIENCE), Decision::Hold);
    }

    #[test]
    fn events_are_exchanged_unverified_if_no_peer_knows() {
        assert_eq!(decide(&[Answer::Unknown, Answer::Unknown], SECOND), Decision::Exchange { is_verified: false });
        // An unreachable peer may know the answer.
        let answers = [Answer::Unknown, Answer::Unreachable];
        assert_eq!(decide(&answers, SECOND), Decision::Ask);
        assert_eq!(decide(&answers, PATIENCE), Decision::Exchange { is_verified: false });
    }

    #[test]
    fn a_copy_that_reaches_nobody_goes_on_asking() {
        assert_eq!(decide(&[Answer::Unreachable, Answer::Unreachable], 100 * PATIENCE), Decision::Ask);
        assert_eq!(decide(&[Answer::Awaited], 100 * PATIENCE), Decision::Ask);
        assert_eq!(decide(&[], SECOND), Decision::Exchange { is_verified: true });
    }

    #[test]
    fn announced_promotion_counts_only_for_the_database_that_its_primary_had_confirmed() {
        let word = Promotion { timeline: 1, is_lossless: true };
        let promoted = Location { timeline: 2, directory: None, host: None, ..place() };
        assert!(word.leads(&place(), &promoted));
        assert!(!word.leads(&promoted, &promoted), "it is recorded by now");
        assert!(!word.leads(&place(), &Location { database: 16385, ..promoted.clone() }), "a template");
        let of_copy = Promotion { timeline: 2, ..word };
        assert!(!of_copy.leads(&place(), &Location { timeline: 3, ..promoted }), "the primary was a restored backup");
    }

    #[test]
    fn hold_ends_after_an_absence_that_no_restart_or_broken_line_explains() {
        let ends = |lasted: u32, has_seen_end, held_for: u32| {
            Absence { lasted: lasted * SECOND, has_seen_end }.ends_hold(held_for * SECOND, 60 * SECOND)
        };
        assert!(!ends(29, true, 45) && ends(30, true, 45));
        assert!(!ends(149, false, 200) && ends(150, false, 200));
        assert!(!ends(600, true, 86_400 + 600) && ends(43_200, true, 86_400 + 43_200));
    }

    #[test]
    fn questions_and_answers_round_trip() {
        let site = SiteId(Uuid::from_u128(0x1234));
        assert_eq!(decode_question(&encode_question(site, 99)), Some((site, 99)));
        for malformed in [&[][..], &[0; 16], &[0; 23], &[0; 25]] {
            assert_eq!(decode_question(malformed), None);
        }
        for is_alive in [false, true] {
            assert_eq!(decode_answer(Some(&encode_answer(is_alive))), Some(is_alive));
        }
        for unknown in [None, Some(&[][..]), Some(&[2]), Some(&[1, 1])] {
            assert_eq!(decode_answer(unknown), None);
        }
    }
}
