//! The next duty of a site whose schema travels.

use std::collections::BTreeMap;
use std::ops::Range;

use gundb_core::SiteId;
use gundb_core::migration::duty::{Duty, DutyFacts, Progress, SchemaStage, Standing, Terms};
use gundb_core::migration::{Entry, Head, Kind, Shapes, Steps};
use uuid::Uuid;

const HUB: SiteId = SiteId(Uuid::from_u128(1));

type Read<T> = Result<T, !>;

/// A follower to which nothing has happened, unless a field says so.
#[derive(Default)]
struct Facts {
    is_revoked: bool,
    is_behind: bool,
    lacks_own_rows: bool,
    has_foreign_signature: bool,
}

impl DutyFacts for Facts {
    type Role = String;
    type Error = !;

    fn is_revoked(&self, _: SiteId) -> Read<bool> {
        Ok(self.is_revoked)
    }
    fn has_caught_up(&self) -> Read<bool> {
        Ok(!self.is_behind)
    }
    fn shapes(&self) -> Read<Shapes> {
        Ok(Shapes::new())
    }
    fn has_progress(&self) -> Read<bool> {
        Ok(false)
    }
    fn lacks_own_rows(&self) -> Read<bool> {
        Ok(self.lacks_own_rows)
    }
    fn has_unjoined_tables(&self, _: &Steps, _: Range<u32>) -> Read<bool> {
        Ok(false)
    }
    fn has_untracked_schema(&self) -> Read<bool> {
        Ok(false)
    }
    fn table_owners(&self) -> Read<Vec<String>> {
        Ok(vec!["app".to_owned()])
    }
    fn confined_role(&self, name: &str) -> Read<Result<String, String>> {
        Ok(if name == "postgres" { Err("it is a superuser".to_owned()) } else { Ok(name.to_owned()) })
    }
    fn has_own_signature(&self, _: &Entry) -> Read<bool> {
        Ok(!self.has_foreign_signature)
    }
}

fn entry(serial: u64, after: Option<&Entry>, kind: Kind) -> Entry {
    let after = after.map(Entry::position).unwrap_or_default();
    let head = Head { kind, after, serial, tables: BTreeMap::new(), body: Uuid::nil() };
    Entry { site: HUB, id: Uuid::from_u128(serial.into()), head }
}

fn two_steps() -> [Entry; 2] {
    let one = entry(1, None, Kind::Step);
    let two = entry(2, Some(&one), Kind::Step);
    [one, two]
}

fn follower<'a>(entries: &'a [Entry], done: Option<&Entry>) -> Standing<'a> {
    let position = done.map(Entry::position).unwrap_or_default();
    Standing {
        entries,
        followed: Some(HUB),
        terms: Some(Terms { owner: "app", until: None }),
        is_author: false,
        progress: Some(Progress { position, ..Progress::default() }),
        failed_job: None,
    }
}

#[track_caller]
fn assert_duty(standing: Standing, facts: &Facts, start: &str) {
    let duty = match standing.duty(facts).unwrap() {
        Duty::Run(job) => job.entry.map_or("track".to_owned(), |it| format!("run {} as {}", it.head.serial, job.owner)),
        Duty::Wait(why) => format!("wait: {why}"),
        Duty::Stop(why) => format!("stop: {why}"),
        other => format!("{other:?}"),
    };
    assert!(duty.starts_with(start), "{duty}");
}

#[test]
fn follower_runs_steps_in_order_and_no_further_than_it_is_told() {
    let steps = two_steps();
    let facts = &Facts::default();
    assert_duty(follower(&steps, None), facts, "run 1 as app");
    assert_duty(follower(&steps, Some(&steps[0])), facts, "run 2 as app");
    assert_duty(follower(&steps, Some(&steps[1])), facts, "Nothing");
    let terms = Some(Terms { owner: "app", until: Some(1) });
    assert_duty(Standing { terms, ..follower(&steps, Some(&steps[0])) }, facts, "Held");
}

#[test]
fn gap_and_fork_stop_a_follower() {
    let [one, two] = two_steps();
    assert_duty(follower(&[two], None), &Facts::default(), "stop: step 1 has not arrived");
    assert_duty(follower(&[one, entry(3, None, Kind::Step)], None), &Facts::default(), "stop: there are two steps 1");
}

#[test]
fn nothing_runs_for_a_doubtful_author_or_as_a_mighty_role() {
    let steps = two_steps();
    let standing = follower(&steps, None);
    assert_duty(Standing { followed: None, ..standing }, &Facts::default(), "wait: its author has not answered");
    assert_duty(standing, &Facts { is_revoked: true, ..Facts::default() }, "stop: its author is revoked");
    let terms = Some(Terms { owner: "postgres", until: None });
    assert_duty(Standing { terms, ..standing }, &Facts::default(), "stop: it is a superuser");
}

#[test]
fn restored_site_waits_for_its_rows_and_runs_only_its_own_signature() {
    let steps = two_steps();
    let standing = follower(&steps, None);
    assert_duty(standing, &Facts { lacks_own_rows: true, ..Facts::default() }, "wait: it was restored");
    let author = Standing { terms: None, is_author: true, ..standing };
    assert_duty(author, &Facts::default(), "run 1 as app");
    let facts = Facts { has_foreign_signature: true, ..Facts::default() };
    assert_duty(author, &facts, "stop: its own step 1 has come back after a restore, but another key");
}

#[test]
fn new_site_takes_the_dump_once_it_has_caught_up() {
    let dump = [entry(1, None, Kind::Dump)];
    let new = |entries| Standing { progress: None, ..follower(entries, None) };
    assert_duty(new(&dump), &Facts { is_behind: true, ..Facts::default() }, "wait: it has not caught up");
    assert_duty(new(&[]), &Facts::default(), "wait: no dump has arrived");
    assert_duty(new(&dump), &Facts::default(), "run 1 as app");
}

#[test]
fn tables_of_a_step_are_tracked_before_the_next_and_those_of_a_dump_after_the_last() {
    let steps = two_steps();
    let at = |stage, done: &Entry| Standing {
        progress: Some(Progress { position: done.position(), start: 0, stage }),
        ..follower(&steps, None)
    };
    let facts = &Facts::default();
    assert_duty(at(SchemaStage::Untracked, &steps[0]), facts, "track");
    assert_duty(at(SchemaStage::Loaded, &steps[0]), facts, "run 2");
    assert_duty(Standing { failed_job: Some(steps[1].id), ..at(SchemaStage::Loaded, &steps[0]) }, facts, "track");
    assert_duty(at(SchemaStage::Loaded, &steps[1]), facts, "track");
}
