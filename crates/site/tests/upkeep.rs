//! The timers and the order of steps, with a host that only answers.

use std::collections::VecDeque;
use std::time::Duration;

use gundb_core::forget::UpkeepInput;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_site::dropping::Deleted;
use gundb_site::orders::Work;
use gundb_site::retention::Review;
use gundb_site::revocations::Revocations;
use gundb_site::{Duty, Host, Outcome, Pace, Step, Timer, Upkeep};

const PACE: Pace = Pace {
    events_at_once: 10,
    rest_after_deleting: 4,
    pause_after_failure: Duration::ZERO,
    catching_up: Duration::ZERO,
};

/// A site with orders and a retention in the streams `a` and `b`.
#[derive(Default)]
struct Scripted {
    now: Duration,
    step_takes: Duration,
    /// The texts of the steps that have run.
    ran: Vec<String>,
    /// Steps fail whose text has this.
    fails: Option<&'static str>,
    /// The results of the next deletions.
    deletions: VecDeque<Deleted>,
    /// Number of times that carrying out orders leaves work.
    orders_left: usize,
    has_revoked: bool,
}

impl Host for Scripted {
    type Error = !;

    fn uptime(&self) -> Duration {
        self.now
    }

    fn log(&mut self, _: &str) -> Result<(), !> {
        Ok(())
    }

    fn run(&mut self, step: &Step) -> Result<Option<Outcome>, !> {
        let text = if matches!(step, Step::EndRun { .. }) { "end the run".to_owned() } else { step.to_string() };
        self.now += self.step_takes;
        self.ran.push(text.clone());
        if self.fails.is_some_and(|part| text.contains(part)) {
            return Ok(None);
        }
        let streams = || vec!["a".to_owned(), "b".to_owned()];
        Ok(Some(match step {
            Step::ReadRevocations { .. } => {
                Outcome::Revocations(Revocations { has_revoked: self.has_revoked, ..Revocations::default() })
            }
            Step::ReviewRevokedEvents => Outcome::RevokedEvents(Vec::new()),
            Step::FindOrders => Outcome::Orders(Some(Work {
                unsearched: Vec::new(),
                open: streams(),
                kept: [].into(),
                input: UpkeepInput::default(),
            })),
            Step::CarryOutOrders { .. } if self.orders_left > 0 => {
                self.orders_left -= 1;
                Outcome::Pause(Some(0))
            }
            Step::ReviewRetention => Outcome::Retention(Some(Review { retained: streams(), ..Review::default() })),
            Step::Delete { .. } => Outcome::Deleted(self.deletions.pop_front().unwrap_or(Deleted::Nothing)),
            _ => Outcome::Pause(None),
        }))
    }

    fn cut(&mut self, _: &[String]) -> Result<Duration, !> {
        Ok(Duration::MAX)
    }
}

/// Returns the upkeep after it has done all that a start leaves to do.
fn settled(host: &mut Scripted) -> Upkeep {
    let mut upkeep = Upkeep::new(PACE);
    let Ok(()) = upkeep.finish(Duty::ALL, host);
    upkeep
}

/// Waits for the next duties, and returns their steps.
fn next_steps(upkeep: &mut Upkeep, host: &mut Scripted) -> Vec<String> {
    host.now = host.now.max(upkeep.next());
    host.ran.clear();
    let Ok(()) = upkeep.run_due(host);
    std::mem::take(&mut host.ran)
}

#[test]
fn site_at_rest_looks_every_ten_minutes_and_ignores_other_streams() {
    let mut upkeep = settled(&mut Scripted::default());
    upkeep.news(&["other".to_owned()]);
    assert_eq!(upkeep.next(), Timer::PAUSE_MAX);
    upkeep.news(&["b".to_owned()]);
    assert_eq!(upkeep.next(), Timer::PAUSE_MIN);
}

#[test]
fn revocations_are_read_at_once_while_other_duties_rest() {
    let mut host = Scripted { step_takes: Duration::from_millis(100), has_revoked: true, ..Scripted::default() };
    let mut upkeep = settled(&mut host);
    upkeep.news(&[SYSTEM_STREAM.to_owned()]);
    assert!(upkeep.next() <= host.now);
    assert_eq!(next_steps(&mut upkeep, &mut host), ["read revocations", "review the events of revoked sites"]);
}

#[test]
fn failure_in_one_stream_holds_up_no_other_and_is_tried_again() {
    let mut host = Scripted { fails: Some("\"a\""), ..Scripted::default() };
    let mut upkeep = settled(&mut host);
    for done in ["carry out orders to forget in stream \"b\"", "acknowledge", "drop old events of stream \"b\""] {
        assert!(host.ran.iter().any(|step| step == done), "{done}");
    }
    assert_eq!(upkeep.next(), Timer::PAUSE_MIN);
    host.fails = None;
    assert!(next_steps(&mut upkeep, &mut host).iter().any(|step| step.contains("forget in stream \"a\"")));
    assert_eq!(upkeep.next(), Duration::from_secs(10));
}

#[test]
fn site_acknowledges_only_when_no_work_on_orders_is_left() {
    let mut host = Scripted { orders_left: 1, ..Scripted::default() };
    let mut upkeep = Upkeep::new(PACE);
    assert_eq!(upkeep.run(Duty::Orders, &mut host), Ok(Some(Duration::ZERO)));
    assert!(host.ran.iter().all(|step| step != "acknowledge"));
    assert_eq!(upkeep.run(Duty::Orders, &mut host), Ok(None));
    assert_eq!(host.ran.last().unwrap(), "acknowledge");
}

#[test]
fn streams_take_turns_at_deleting_and_the_run_ends_when_it_must() {
    let some = Deleted::Some(1, gundb_core::Hlc::MIN);
    let deletions = [some, Deleted::NotOfThisRun, some].into();
    let mut host = Scripted { deletions, ..Scripted::default() };
    let mut upkeep = Upkeep::new(PACE);
    let Ok(()) = upkeep.finish(&[Duty::Retention], &mut host);
    host.ran.clear();
    let Ok(()) = upkeep.finish(&[Duty::Deletion], &mut host);
    let steps = host.ran.iter().map(|step| step.trim_start_matches("drop old events of stream ").trim_matches('"'));
    assert_eq!(Vec::from_iter(steps), ["a", "b", "end the run", "b", "a", "b"]);
}

#[test]
fn deleting_takes_its_share_of_the_time_and_less_beside_other_work() {
    let mut host = Scripted::default();
    let mut upkeep = settled(&mut host);
    let Ok(_) = upkeep.run(Duty::Retention, &mut host);
    host.step_takes = Duration::from_millis(10);
    next_steps(&mut upkeep, &mut host);
    assert_eq!(upkeep.next(), Duration::from_millis(50));
    upkeep.note_busy();
    assert_eq!(upkeep.next(), Duration::from_millis(200));
}

#[test]
fn deleting_goes_on_soon_after_a_machine_was_frozen_during_a_step() {
    let deletions = [Deleted::Some(1, gundb_core::Hlc::MIN); 2].into();
    let mut host = Scripted { deletions, ..Scripted::default() };
    let mut upkeep = Upkeep::new(PACE);
    let Ok(()) = upkeep.finish(&[Duty::Retention], &mut host);
    host.step_takes = Duration::from_secs(7 * 86_400);
    let Ok(_) = upkeep.run(Duty::Deletion, &mut host);
    upkeep.note_busy();
    host.step_takes = Duration::ZERO;
    host.now += Timer::PAUSE_MAX;
    host.ran.clear();
    let Ok(()) = upkeep.run_due(&mut host);
    assert!(host.ran.iter().any(|step| step.starts_with("drop old events")), "{:?}", host.ran);
}
