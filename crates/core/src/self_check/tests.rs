use uuid::Uuid;

use super::*;
use crate::health::{Status, Tool};
use crate::report::Report;
use crate::{Chain, Clock, Dot, Lane, Run, SiteId, StreamId};

const NOW: u64 = 100 * DAY_MS;

fn stream() -> StreamId {
    StreamId::of_name("s")
}

fn dot(seq: u64) -> Dot {
    Dot::new(SiteId(Uuid::from_u128(1)), stream(), Lane::new(Run::new(7).unwrap(), 1), seq).unwrap()
}

/// A site's table with one column, in which event n has written row n.
#[derive(Clone, Copy)]
struct Table<'a> {
    kind: &'a str,
    values: &'a [&'a str],
    is_shortened: bool,
}

const PLAIN: Table = Table { kind: "text", values: &["a", "b"], is_shortened: false };

impl Table<'_> {
    fn walk(self, reports: &[Report], earlier: Vec<Comparison>) -> (Option<Check>, Vec<Comparison>) {
        let subject = Subject::new(stream(), None).with_column("v", &[Some(self.kind)]);
        let mut tally = Tally::new(subject, Clock::from_iter([dot(self.values.len() as u64)]), reports, earlier);
        for (seq, value) in (1..).zip(self.values) {
            let event = EventMark { chain: Chain([seq as u8; 16]), is_shortened: self.is_shortened };
            let of_row = || Contribution::of(vec![event], Some(&[Some((*value).to_owned())]));
            tally.add(1, |clock| Ok::<_, !>(clock.covers(&dot(seq)).then(of_row))).unwrap();
        }
        tally.finish(NOW)
    }

    fn report(self, site: u128) -> Report {
        let (site, name) = (SiteId(Uuid::from_u128(site)), format!("site {site}"));
        let (checks, software) = (Vec::from_iter(self.walk(&[], Vec::new()).0), String::new());
        let report = Report {
            site,
            name,
            software,
            now_ms: NOW,
            disk: None,
            alerts: vec![],
            peers: vec![],
            checks,
            announces: false,
        };
        Report::decode(&report.encode()).unwrap()
    }

    /// Returns the columns that differ from those of another site; None if the tables were not compared.
    fn compared_with(self, other: Table) -> Option<Vec<String>> {
        self.walk(&[other.report(2)], Vec::new()).1.pop().map(|comparison| comparison.differing)
    }
}

#[test]
fn sites_are_compared_at_the_clock_of_the_report() {
    let ahead = Table { values: &["a", "b", "c"], ..PLAIN };
    assert_eq!(ahead.compared_with(PLAIN), Some(vec![]));
    assert_eq!(ahead.compared_with(Table { values: &["b", "a"], ..PLAIN }), Some(vec!["v".to_owned()]));
    assert_eq!(PLAIN.compared_with(ahead), None);
}

#[test]
fn other_types_and_forgotten_events_raise_no_alarm() {
    let other = Table { values: &["x", "y"], ..PLAIN };
    assert_eq!(PLAIN.compared_with(Table { kind: "name", ..other }), Some(vec![]));
    assert_eq!(PLAIN.compared_with(Table { is_shortened: true, ..other }), None);
}

#[test]
fn disagreement_stays_until_a_later_comparison_replaces_it() {
    let differing = PLAIN.walk(&[Table { values: &["x"], ..PLAIN }.report(2)], Vec::new()).1;
    assert_eq!(PLAIN.walk(&[], differing.clone()).1, differing);
    let many: Vec<_> = (2..20).rev().map(|site| PLAIN.report(site)).collect();
    assert!(PLAIN.walk(&many, differing).1.iter().all(|comparison| comparison.differing.is_empty()));
}

#[test]
fn hub_compares_itself_with_all_sites_in_turn() {
    let reports: Vec<_> = (2..12).map(|site| PLAIN.report(site)).collect();
    assert_eq!((0..3).fold(Vec::new(), |earlier, _| PLAIN.walk(&reports, earlier).1).len(), 10);
}

#[test]
fn check_with_a_bad_clock_is_skipped() {
    for clock in ["zz", "0", "ffff", "é0"] {
        let mut report = PLAIN.report(2);
        report.checks[0].clock = clock.to_owned();
        assert_eq!(PLAIN.walk(&[report], Vec::new()).1, []);
    }
}

#[test]
fn daily_reports_carry_every_check_in_time_and_stay_small() {
    let checks: Vec<_> = (0..100).map(|events| Check { events, ..PLAIN.report(2).checks.remove(0) }).collect();
    let mut seen = std::collections::BTreeSet::new();
    for day in 0..60 {
        let chosen = in_rotation(checks.clone(), day * DAY_MS);
        assert!(chosen.iter().map(|check| serde_json::to_vec(check).unwrap().len()).sum::<usize>() <= 4096);
        seen.extend(chosen.iter().map(|check| check.events));
    }
    assert_eq!(seen.len(), checks.len());
}

#[test]
fn report_without_checks_is_that_of_earlier_versions() {
    let old = r#"{"site":"00000000-0000-0000-0000-000000000002","name":"a","software":"gundb 0.3.4","now_ms":1,"disk":null,"alerts":[],"peers":[]}"#;
    assert_eq!(Report::decode(old.as_bytes()).unwrap().encode(), old.as_bytes());
}

fn judged(record: Record) -> (Status, String) {
    let table = Checked { name: "t".to_owned(), is_view: false, record, keys: vec!["secret".to_owned()] };
    let finding = finding(std::slice::from_ref(&table), NOW, DAY_MS, Tool::Sql);
    assert!(crate::report::Alert::of([finding.clone()], NOW).iter().all(|alert| !alert.message.contains("secret")));
    (finding.status, finding.message)
}

#[test]
fn health_says_when_rows_were_last_compared() {
    let walked = |days: u64| Record { walked_ms: Some(NOW - days * DAY_MS), ..Record::default() };
    assert!(matches!(judged(Record::default()), (Status::Ok, text) if text.contains("not been compared")));
    assert!(matches!(judged(walked(1)), (Status::Ok, text) if text.contains("1970-04-10T00:00:00Z")));
    assert_eq!(judged(walked(3)).0, Status::Unknown);
    assert_eq!(judged(Record { due_since_ms: Some(0), ..Record::default() }).0, Status::Unknown);
    let message = "Table t differed from its events in 2 rows at 1970-04-11T00:00:00Z: \"secret\" and more.";
    assert_eq!(judged(Record { differing: 2, ..walked(0) }), (Status::Critical, message.to_owned()));
}

#[test]
fn health_names_a_table_whose_digests_fit_into_no_report() {
    let check = Some(Check { clock: "0".repeat(70_000), ..Check::default() });
    let (_, message) = judged(Record { walked_ms: Some(NOW), check, ..Record::default() });
    assert!(message.ends_with("Other sites get no digests of t, which are too large."), "{message}");
}
