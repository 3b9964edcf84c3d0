use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::*;
use crate::health::{self, Finding, Problem, Tool};
use crate::milliseconds::duration_text;

const NOW: u64 = 1_000_000_000_000;
const NAMES: [&str; 4] = ["paris", "hub", "clinic", "tablet"];

fn site(name: &str) -> SiteId {
    SiteId(Uuid::from_u128(NAMES.iter().position(|known| *known == name).unwrap() as u128 + 1))
}

fn link(name: &str, state: &str) -> Link {
    let (site, name, state) = (Some(site(name).0), name.to_owned(), state.to_owned());
    Link { name, site, state, is_dialled: true, since_ms: Some(100_000), contact_ms: Some(500), ..Link::default() }
}

fn report(name: &str, peers: Vec<Link>) -> Report {
    let software = "gundb 0.3.4".to_owned();
    Report {
        site: site(name),
        name: name.to_owned(),
        software,
        now_ms: NOW,
        disk: None,
        alerts: Vec::new(),
        peers,
        checks: Vec::new(),
        announces: false,
    }
}

fn held(report: &Report, age_ms: u64) -> HeldReport {
    let (bytes, made_ms) = (report.encode(), NOW - age_ms);
    HeldReport { site: report.site, bytes, credentials: Vec::new(), made_ms, is_verified: true }
}

/// Returns the rows as paris sees them.
fn rows(peers: Vec<Link>, held: &[HeldReport], gone: &[&str]) -> Vec<SiteStatus> {
    let known: BTreeMap<_, _> = NAMES.iter().map(|name| (site(name), (*name).to_owned())).collect();
    survey(&report("paris", peers), held, &known, &BTreeSet::from_iter(gone.iter().copied().map(site)))
}

/// Returns the row of a site, as paris sees it over this link to the hub.
fn row(name: &str, to_hub: Link, held: &[HeldReport]) -> SiteStatus {
    let rows = rows(vec![to_hub], held, &[]);
    assert_eq!(rows.len(), NAMES.len());
    rows.into_iter().find(|row| row.name == name).unwrap()
}

#[test]
fn a_site_behind_a_hub_is_shown_as_the_hub_sees_it() {
    let away = Link { error: Some("connection refused".to_owned()), to_send: Some(12), ..link("clinic", "waiting") };
    let hub = [held(&report("hub", vec![link("paris", "connected"), away]), 7_000)];
    let clinic = row("clinic", link("hub", "connected"), &hub);
    assert_eq!((clinic.status, clinic.state.as_str(), clinic.lacks), (Status::Warning, "away", Some(12)));
    assert_eq!(clinic.through.as_deref(), Some("hub"));
    assert_eq!(clinic.reason.as_deref(), Some("no session since 2001-09-09T01:44:53Z: connection refused"));
    assert_eq!((clinic.since_ms, clinic.contact_ms), (Some(NOW - 107_000), Some(NOW - 7_500)));
    assert_eq!(row("paris", link("hub", "connected"), &hub).state, "here");
    assert_eq!(row("tablet", link("hub", "connected"), &hub).status, Status::Unknown);
}

#[test]
fn silence_is_not_health() {
    let hub = report("hub", vec![link("clinic", "connected")]);
    let status = |age_ms| {
        let reports = [held(&hub, 0), held(&report("clinic", Vec::new()), age_ms)];
        row("clinic", link("hub", "connected"), &reports).status
    };
    assert_eq!([status(0), status(CURRENT_MS)], [Status::Ok, Status::Unknown]);
    assert_eq!(row("clinic", link("hub", "connected"), &[held(&hub, 0)]).reason.unwrap(), "it does not report");
    for (to_hub, age_ms) in [("connected", CURRENT_MS), ("waiting", 0), ("paused", 0)] {
        let clinic = row("clinic", link("hub", to_hub), &[held(&hub, age_ms)]);
        assert_eq!((clinic.status, clinic.since_ms), (Status::Unknown, Some(NOW - age_ms)));
        assert_eq!(clinic.reason.as_deref(), Some("no news through hub; then: connected"));
    }
    let frozen = Link { contact_ms: Some(CURRENT_MS + 1), ..link("hub", "connected") };
    assert_eq!(row("hub", frozen, &[held(&hub, CURRENT_MS)]).status, Status::Unknown);
    // A hub's word that an absent device is in time is not enough.
    let hub = report("hub", vec![Link { is_dialled: false, ..link("tablet", "gone") }]);
    let status = |age_ms| {
        let reports = [held(&hub, 0), held(&report("tablet", Vec::new()), age_ms)];
        row("tablet", link("hub", "connected"), &reports).status
    };
    assert_eq!([status(3_600_000), status(2 * 86_400_000)], [Status::Ok, Status::Unknown]);
}

#[test]
fn one_session_is_enough() {
    let hub = report("hub", vec![link("tablet", "waiting"), link("clinic", "connected")]);
    let clinic = report("clinic", vec![link("hub", "connected"), link("tablet", "connected")]);
    let tablet = row("tablet", link("hub", "connected"), &[held(&hub, 0), held(&clinic, 0)]);
    assert_eq!((tablet.state.as_str(), tablet.through.as_deref()), ("connected", Some("clinic")));
}

#[test]
fn a_stuck_site_is_not_well_because_of_a_site_behind_it() {
    let stuck = Link { refusal: Some("locked".to_owned()), ..link("clinic", "connected") };
    let reports = [
        report("hub", vec![stuck]),
        report("clinic", vec![link("hub", "connected"), link("tablet", "connected")]),
        report("tablet", vec![link("clinic", "connected")]),
    ];
    let clinic = row("clinic", link("hub", "connected"), &reports.map(|report| held(&report, 0)));
    assert_eq!((clinic.state.as_str(), clinic.through.as_deref()), ("stuck", Some("hub")));
}

#[test]
fn a_hub_with_the_name_of_this_site_cannot_vouch_for_others() {
    let hub = Report { name: "paris".to_owned(), ..report("hub", vec![link("clinic", "connected")]) };
    assert_eq!(row("clinic", link("hub", "connected"), &[held(&hub, 0)]).status, Status::Unknown);
}

#[test]
fn a_site_that_is_gone_is_listed_only_as_a_peer_or_while_it_is_connected() {
    let hub = [held(&report("hub", vec![link("clinic", "connected"), link("tablet", "waiting")]), 0)];
    let names =
        |to_hub| -> Vec<_> { rows(vec![link("hub", to_hub)], &hub, &NAMES).into_iter().map(|row| row.name).collect() };
    assert_eq!(names("connected"), ["clinic", "hub", "paris"]);
    assert_eq!(names("waiting"), ["hub", "paris"]);
}

#[test]
fn a_clock_is_wrong_here_if_all_peers_agree_on_another_time() {
    let problems = |skews: [i64; 2]| -> Vec<_> {
        let skewed = |(name, ms)| Link { skew_ms: Some(ms), ..link(name, "connected") };
        let rows = rows(["clinic", "hub"].into_iter().zip(skews).map(skewed).collect(), &[], &[]);
        rows.into_iter().filter_map(|row| Some(format!("{}: {}", row.name, row.problems?))).collect()
    };
    let hour = duration_text(3_600_000);
    let expected = format!("paris: Its system clock is {hour} behind that of all of its peers.");
    assert_eq!(problems([3_600_000, 3_600_200]), [expected]);
    assert_eq!(problems([3_600_000, 0]), [format!("clinic: Its system clock is {hour} ahead of that of paris.")]);
    assert_eq!(problems([3_600_000, 7_200_000]).len(), 2);
}

#[test]
fn a_wrong_clock_of_a_hub_is_shown_though_a_courier_measures_none() {
    let skewed = ["clinic", "tablet"].map(|name| Link { skew_ms: Some(3_600_000), ..link(name, "connected") });
    let hub = [held(&report("hub", skewed.to_vec()), 0)];
    let problems = |name| row(name, Link { is_courier: true, ..link("hub", "connected") }, &hub).problems;
    assert!(problems("hub").unwrap().ends_with("behind that of all of its peers."));
    assert_eq!(problems("clinic"), None);
}

#[test]
fn texts_of_another_site_arrive_short_and_without_control_characters() {
    let text = format!("\x1b[2J\n{}", "é".repeat(10_000));
    let peer = Link { name: text.clone(), software: Some(text.clone()), error: Some(text.clone()), ..Link::default() };
    let sent = Report { name: text.clone(), software: text, ..report("hub", vec![peer]) };
    let Report { name, software, mut peers, .. } = Report::decode(&serde_json::to_vec(&sent).unwrap()).unwrap();
    let peer = peers.remove(0);
    for text in [name, software, peer.name, peer.software.unwrap(), peer.error.unwrap()] {
        assert_eq!(text, format!("[2J{}", "é".repeat(TEXT_MAX - 3)));
    }
}

#[test]
fn a_full_disk_and_a_wrong_clock_are_problems() {
    let hub = report("hub", vec![Link { skew_ms: Some(-3 * 86_400_000), ..link("clinic", "connected") }]);
    let clinic = Report { disk: Some(Disk { free: 2_000_000, total: 8_000_000_000 }), ..report("clinic", Vec::new()) };
    let clinic = row("clinic", link("hub", "connected"), &[held(&hub, 0), held(&clinic, 0)]);
    assert_eq!((clinic.status, clinic.disk_free), (Status::Critical, Some(2_000_000)));
    let problems = clinic.problems.unwrap();
    assert!(problems.contains("behind that of hub.") && problems.ends_with("only 2 of 8000 MB free."), "{problems}");
}

#[test]
fn an_old_report_never_comes_back_but_a_corrected_clock_is_heard() {
    let at = |now_ms| Report { now_ms, ..report("hub", Vec::new()) };
    assert!(at(NOW).replaces(NOW - 1, NOW));
    assert!(!at(NOW - 1).replaces(NOW, NOW) && !at(NOW).replaces(NOW, NOW));
    assert!(at(NOW).replaces(NOW + 86_400_000, NOW));
    assert!(!at(NOW - 86_400_000).replaces(NOW + 86_400_000, NOW));
}

#[test]
fn report_from_the_future_gives_way_to_a_younger_one_that_a_courier_has_brought() {
    const DAY: u64 = 86_400_000;
    let at = |now_ms| Report { now_ms, ..report("clinic", Vec::new()) };
    let (future, carried) = (at(NOW + 5_000 * DAY), at(NOW - 2 * DAY));
    let held = |made_ms| HeldReport {
        site: future.site,
        bytes: future.encode(),
        credentials: Vec::new(),
        made_ms,
        is_verified: true,
    };
    assert!(held(NOW - 3 * DAY).gives_way_to(&carried, 2 * DAY, NOW));
    assert!(held(future.now_ms).gives_way_to(&carried, 2 * DAY, NOW), "this site had the wrong time too");
    assert!(!held(NOW - DAY).gives_way_to(&carried, 2 * DAY, NOW));
}

#[test]
fn figures_that_move_are_no_news() {
    let with = |link| report("hub", vec![link]).substance();
    let before = with(link("clinic", "connected"));
    assert_eq!(with(Link { to_send: Some(5), contact_ms: Some(1), ..link("clinic", "connected") }), before);
    assert_ne!(with(link("clinic", "waiting")), before);
    assert_eq!(with(link("clinic", "waiting")), with(link("clinic", "connecting")));
}

#[test]
fn a_critical_report_is_a_warning_here_until_the_site_is_mended_replaced_or_gone() {
    let saying = |status: &str| {
        let of_older_site = format!(r#"{{"check": "self_check", "status": "{status}", "message": "Rows differ."}}"#);
        let alert = serde_json::from_str(&of_older_site).unwrap();
        Report { alerts: vec![alert], ..report("clinic", Vec::new()) }
    };
    let finding = |held: &[HeldReport], gone: &[&str]| {
        reports_finding(held, &gone.iter().map(|name| site(name)).collect(), false, Tool::Sql)
    };
    let alarm = held(&saying("CRITICAL"), 86_400_000);
    let warning = finding(std::slice::from_ref(&alarm), &[]);
    assert_eq!(warning.status, Status::Warning);
    assert_eq!(warning.message, "Site \"clinic\" was CRITICAL at 2001-09-08T01:46:40Z: Rows differ.");
    assert_eq!(finding(&[held(&saying("WARNING"), 0)], &[]).status, Status::Ok);
    assert_eq!(finding(std::slice::from_ref(&alarm), &["clinic"]).status, Status::Ok);
    let successor = Report { site: site("tablet"), ..report("clinic", Vec::new()) };
    assert_eq!(finding(&[held(&successor, 0), alarm], &[]).status, Status::Ok);
}

#[test]
fn health_warns_of_the_same_sites_as_the_survey() {
    let silent = |name| Link { is_dialled: false, contact_ms: Some(2 * 86_400_000), ..link(name, "gone") };
    let known: BTreeMap<_, _> = NAMES.iter().map(|name| (site(name), (*name).to_owned())).collect();
    let hub = [held(&report("hub", vec![silent("tablet")]), 0)];
    let own = report("paris", vec![link("hub", "connected"), link("clinic", "connected"), link("clinic", "paused")]);
    let own_device = report("paris", vec![silent("tablet")]);
    for (own, gone, warned) in [
        (&own, None, &["clinic", "tablet"][..]),
        (&own, Some("tablet"), &["clinic"]),
        (&own_device, None, &["tablet"]),
        (&own_device, Some("tablet"), &[]),
    ] {
        let gone = gone.map(site).into_iter().collect();
        let rows = survey(own, &hub, &known, &gone).into_iter().filter(|row| row.status == Status::Warning);
        assert_eq!(rows.map(|row| row.name).collect::<Vec<_>>(), warned);
        let finding = peers_finding(own, &hub, &known, &gone, Vec::new(), Tool::Sql);
        assert_eq!(finding.status == Status::Ok, warned.is_empty());
        assert!(["clinic", "tablet"].iter().all(|name| finding.message.contains(name) == warned.contains(name)));
    }
}

/// Returns the report of a clinic whose check has found one problem.
fn reporting(check: health::Check, problem: Problem) -> Report {
    Report { alerts: Alert::of([Finding::of_one(check, problem)], 5_000), ..report("clinic", Vec::new()) }
}

fn row_at_hub(clinic: &Report) -> SiteStatus {
    let hub = report("hub", vec![link("clinic", "connected")]);
    let rows = survey(&hub, &[held(clinic, 0)], &BTreeMap::new(), &BTreeSet::new());
    rows.into_iter().find(|row| row.name == "clinic").unwrap()
}

#[test]
fn each_critical_check_reaches_the_hub() {
    let own_codes = Code::ALL.iter().filter(|code| !code.is_about_others());
    for (check, code) in health::Check::ALL.iter().flat_map(|check| own_codes.clone().map(move |code| (check, code))) {
        let clinic = reporting(*check, Problem::critical(*code, "Trouble."));
        assert_eq!(row_at_hub(&clinic).status, Status::Critical, "{check:?} {code:?}");
        let at_hub = reports_finding(&[held(&clinic, 0)], &BTreeSet::new(), false, Tool::Sql);
        assert_eq!(at_hub.status, Status::Warning, "{check:?} {code:?}");
    }
}

#[test]
fn hub_with_fsync_off_names_the_sites_that_share_the_setting_and_warns_of_all_else() {
    let at_hub = |code| {
        let clinic = reporting(health::Check::Durability, Problem::critical(code, "Trouble."));
        reports_finding(&[held(&clinic, 0)], &BTreeSet::new(), true, Tool::Sql)
    };
    let shared = at_hub(Code::FsyncOff);
    assert_eq!((shared.status, &*shared.message), (Status::Ok, "As here, fsync or full_page_writes is off at clinic."));
    assert_eq!(at_hub(Code::RetentionGap).status, Status::Warning);
}

#[test]
fn alert_names_the_subject_and_the_age_but_quotes_no_error() {
    let failure = Problem::critical(Code::TableFailing, "Key (name)=(Ada) exists.").about("crew").observed(Some(2_000));
    let [alert] = &Report::decode(&reporting(health::Check::Tables, failure).encode()).unwrap().alerts[..] else {
        panic!("one alert")
    };
    assert_eq!((alert.check.as_str(), alert.status, alert.age_ms), ("tables", Status::Critical, Some(3_000)));
    assert_eq!(alert.message, "The worker cannot maintain a table: crew.");
}

#[test]
fn site_without_evidence_is_not_well_at_its_hub() {
    let clinic = reporting(health::Check::SelfCheck, Problem::unknown(Code::SelfCheckPending, "Not yet."));
    assert_eq!((clinic.alerts[0].age_ms, row_at_hub(&clinic).status), (None, Status::Unknown));
}

#[test]
fn trouble_of_a_peer_is_reported_but_not_held_against_the_reporter() {
    let clinic = reporting(health::Check::Peers, Problem::warning(Code::PeerSilent, "tablet: silent."));
    assert_eq!((clinic.alerts.len(), row_at_hub(&clinic).status), (1, Status::Ok));
}

#[test]
fn kept_alerts_age_without_being_news_and_cost_a_hundredth_of_the_time() {
    let finding = Finding::of_one(health::Check::Disk, Problem::warning(Code::DiskFilling, "Full soon."));
    let kept = KeptAlerts::new(vec![finding], 980, 1_000);
    assert_eq!([2_999, 3_000].map(|now_ms| kept.is_due(now_ms)), [false, true]);
    assert_eq!([4_999, 5_000].map(|now_ms| kept.clone().prolonged(3_000).is_due(now_ms)), [false, true]);
    let at = |now_ms| Report { alerts: kept.at(now_ms).collect(), ..report("clinic", Vec::new()) };
    assert_eq!(at(2_500).alerts[0].age_ms, Some(1_500));
    assert_eq!(at(2_500).substance(), at(1_000).substance());
}

#[test]
fn results_of_tables_last_until_a_write_less_room_or_an_hour() {
    let disk = Finding::of_one(health::Check::Disk, Problem::new(Code::DiskFilling, Status::Ok, "Room."));
    let unfit = Finding::of_one(health::Check::Tables, Problem::critical(Code::TableUnfit, "Unfit."));
    let basis = Basis { writes: 4, unannounced: 7 };
    let kept = KeptAlerts::until_a_write(vec![disk.figure(health::DAILY_BYTES, 10_u64), unfit], basis, 900, 1_000);
    assert_eq!([7, 8].map(|unannounced| kept.rests_on(unannounced)), [true, false]);
    let idle = Circumstances { writes: 4, free: 1_830 };
    assert_eq!([60_999, 61_000].map(|now_ms| kept.is_due_in(now_ms, idle)), [false, true]);
    for changed in [Circumstances { writes: 5, ..idle }, Circumstances { free: 1_829, ..idle }] {
        assert_eq!([2_999, 3_000].map(|now_ms| kept.is_due_in(now_ms, changed)), [false, true]);
        assert!(!kept.still_last(3_000, changed));
    }
    let paused = Finding::of_one(health::Check::Peers, Problem::warning(Code::PeerPaused, "Paused."));
    let later = kept.with_others(vec![paused], 61_000, 61_010);
    assert_eq!(Vec::from_iter(later.at(61_010).map(|alert| alert.check)), ["peers", "tables"]);
    assert_eq!([71_009, 71_010].map(|now_ms| later.is_due_in(now_ms, idle)), [false, true]);
    assert_eq!([61_009, 3_600_999, 3_601_000].map(|now_ms| later.still_last(now_ms, idle)), [false, true, false]);
    assert_eq!(Vec::from_iter(later.with_others(Vec::new(), 0, 71_010).at(71_010).map(|it| it.check)), ["tables"]);

    let locked = Finding::of_one(health::Check::Tables, Problem::locked("Locked."));
    assert!(!KeptAlerts::until_a_write(vec![locked], basis, 900, 1_000).still_last(1_000, idle));
}
