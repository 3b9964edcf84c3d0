//! Retention: the seeds of CI, and cases that seeds seldom reach. `make sim KIND=retention` runs more seeds.

use gundb_core::bundle::SignedBundle;
use gundb_core::sync::filter::Filter;
use gundb_core::{Clock, Dot, Hlc};
use gundb_replication::{Export, StoreError};
use gundb_sim::Counts;
use gundb_sim::retention::{CONFIRMED, KEEPER_SKIPS, Mutation, STREAM, WINDOW_IS_WHOLE, run};
use gundb_sim::signatures::{Link, Release, Site};

const NOW_MS: u64 = 1_000_000;
const OLD_MS: u64 = NOW_MS - 100_000;
const SHORT: Option<u64> = Some(1_000);

fn sites<const N: usize>() -> [Site; N] {
    std::array::from_fn(|number| {
        let mut site = Site::new(number, number as u64, Release::New);
        (site.keeps_parts, site.now_ms) = (true, NOW_MS);
        site
    })
}

/// Writes a transaction of old events.
fn write(site: &Site, events: usize) -> Vec<Dot> {
    site.write(OLD_MS, 0, &vec![STREAM; events])
}

fn sync(here: &Site, there: &Site) {
    Link::default().session(here, there, NOW_MS).unwrap();
}

fn has(site: &Site, dot: &Dot) -> bool {
    site.store.contents().events.contains_key(dot)
}

/// Returns a copy of a site without members that has dropped its old events.
fn after_dropping(site: &Site, events: u64) -> Site {
    gundb_replication::Store::signing_key(site).unwrap();
    let mut copy = site.clone();
    copy.retain(SHORT, None).unwrap();
    gundb_site::dropping::approve(&mut copy, STREAM).unwrap();
    assert_eq!(copy.drop_old(events).len() as u64, events);
    copy
}

/// Returns a link on which the last event of a transaction is damaged, so that the transaction is refused.
fn damaging(last: Dot, bundle_bytes: u64) -> Link<'static> {
    let alter = Box::new(move |bundle: &mut SignedBundle| {
        let events = bundle.transactions.iter_mut().flat_map(|transaction| &mut transaction.events);
        events.filter(|event| event.dot == last).for_each(|event| event.data = "1".to_owned());
    });
    Link { alter, bundle_bytes, calls_max: 20, ..Link::default() }
}

#[test]
fn old_events_go_and_no_others() {
    let mut counts = Counts::default();
    // In seed 956, events arrive after their hole was noted, and only the later ones are dropped.
    for seed in (1..=16).chain([956]) {
        counts.add(&run(seed, None, false).unwrap_or_else(|failure| panic!("seed {seed} fails: {failure}")));
    }
    for kind in ["dropped with a keeper", "dropped without", "events skipped", "hole passed on", "restore", "retired"] {
        assert!(counts.hits.contains_key(kind), "never happened: {kind}");
    }
    assert!(counts.hits.contains_key("hole split"));
    assert_eq!(run(1, None, false), run(1, None, false));
}

#[test]
fn each_planted_fault_breaks_its_property() {
    for (mutation, property) in [
        (Mutation::AnyPeerSkips, KEEPER_SKIPS),
        (Mutation::AnyHoleTaken, WINDOW_IS_WHOLE),
        (Mutation::NoConfirmationAwaited, CONFIRMED),
    ] {
        let failure = (1..=40).find_map(|seed| run(seed, Some(mutation), false).err());
        assert_eq!(failure.map(|failure| failure.property), Some(property), "{mutation:?}");
    }
}

#[test]
fn event_is_not_lost_when_a_device_goes_past_its_keeper() {
    let [archive, mut hub, mut relay, mut device] = sites();
    let dots = write(&relay, 3);
    hub.retain(Some(4_000), Some(archive.id)).unwrap();
    relay.retain(Some(2_000), Some(hub.id)).unwrap();
    device.retain(Some(1_000), Some(relay.id)).unwrap();
    sync(&device, &relay);
    sync(&device, &hub);
    hub.acknowledge();
    sync(&relay, &hub);
    assert_eq!(relay.drop_old(100).len(), 2);
    sync(&hub, &archive);
    assert!(has(&archive, &dots[0]));
}

#[test]
fn longer_keep_protects_events_before_earlier_holes() {
    let [site] = sites();
    site.write(OLD_MS, 1, &[STREAM; 3]);
    write(&site, 3);
    let mut site = after_dropping(&site, 2);
    site.retain(Some(500_000), None).unwrap();
    assert_eq!(site.drop_old(100), []);
}

#[test]
fn hole_whose_anchor_was_refused_does_not_hide_a_gap() {
    let [author, mut site] = sites();
    let dots = write(&author, 4);
    let author = after_dropping(&author, 2);
    site.retain(SHORT, None).unwrap();
    damaging(dots[3], 1 << 20).stick(&author, &site).unwrap();
    assert_eq!(site.store.contents().holes.len(), 1);
    assert_eq!(site.gap(), None);
    site.retain(None, None).unwrap();
    sync(&site, &author);
    assert!(site.accept_gap());
    sync(&site, &author);
    assert!(has(&site, &dots[3]));
}

#[test]
fn dropping_a_transaction_between_its_parts_is_no_damage() {
    let [site] = sites();
    write(&site, 10);
    write(&site, 1);
    let mut export = Export::begin(&site, Filter::all(), &Clock::new()).unwrap().with_bytes_max(400);
    export.next(&site).unwrap();
    assert!(matches!(export.next(&after_dropping(&site, 10)), Err(StoreError::Unavailable(_))));
}

#[test]
fn waiting_anchor_keeps_its_signature_when_its_hole_arrives() {
    for (bundle_bytes, stamp_max) in [(1 << 20, Hlc::MAX), (1 << 20, Hlc::MIN), (400, Hlc::MIN)] {
        let [author, mut relay, mut site] = sites();
        write(&author, 6);
        relay.retain(SHORT, None).unwrap();
        relay.store.contents().bounds.stamp_max = Hlc::MIN;
        sync(&after_dropping(&author, 5), &relay);
        let last = write(&author, 1)[0];
        relay.store.contents().bounds.stamp_max = stamp_max;
        Link { bundle_bytes, ..Link::default() }.session(&author, &relay, NOW_MS).unwrap();
        relay.store.contents().bounds.stamp_max = Hlc::MAX;
        sync(&author, &relay);
        site.retain(SHORT, None).unwrap();
        sync(&relay, &site);
        assert!(has(&site, &last), "{bundle_bytes} {stamp_max:?}: {:?}", site.state.borrow().alarms);
    }
}

#[test]
fn proof_of_an_anchor_does_not_continue_that_of_refused_parts() {
    let [author, mut relay, mut site] = sites();
    let dots = write(&author, 5);
    damaging(dots[4], 400).session(&author, &relay, NOW_MS).unwrap();
    assert!(!has(&relay, &dots[0]));
    relay.retain(SHORT, Some(author.id)).unwrap();
    sync(&author, &relay);
    site.retain(SHORT, None).unwrap();
    sync(&relay, &site);
    assert!(has(&site, &dots[4]), "{:?}", site.state.borrow().alarms);
}
