//! Signed events: the seeds of CI, and single lies of a relay. `make sim KIND=signatures` runs more seeds.

use gundb_core::bundle::SignedBundle;
use gundb_core::forget::{Content, FORGOTTEN, Order};
use gundb_core::sync::filter::Filter;
use gundb_core::{Dot, Event, Hlc};
use gundb_replication::memory::NewEvent;
use gundb_replication::signatures::{Signatures, SignedLog, before_removal};
use gundb_sim::Counts;
use gundb_sim::signatures::{Attack, Link, Mutation, Release, STREAMS, Site, run};
use gundb_trust::signatures::{accept_key, set_required};
use gundb_trust::{Change, own_keys};
use uuid::Uuid;

const NOW_MS: u64 = 1_000_000;
const WELL: &str = "OK No key has a problem.";

fn sites<const N: usize>(release: Release) -> [Site; N] {
    std::array::from_fn(|number| Site::new(number, number as u64, release))
}

fn write(site: &Site, transactions: usize) -> Vec<Dot> {
    (0..transactions).flat_map(|_| site.write(NOW_MS, 0, &["orders"])).collect()
}

fn sync(row: &[&Site]) {
    row.windows(2).for_each(|pair| Link::default().session(pair[0], pair[1], NOW_MS).unwrap());
}

/// Returns an author, a relay, and a site behind the relay that has one event of the author.
fn row() -> [Site; 3] {
    let all = sites(Release::New);
    write(&all[0], 1);
    sync(&all.each_ref());
    all
}

fn altering<'a>(alter: impl FnMut(&mut SignedBundle) + 'a) -> Link<'a> {
    Link { alter: Box::new(alter), ..Link::default() }
}

fn count(site: &Site) -> usize {
    site.store.contents().events.len()
}

#[track_caller]
fn says(text: &str, part: &str) {
    assert!(text.contains(part), "{text:?} lacks {part:?}");
}

#[test]
fn no_forged_event_shows_and_no_honest_one_is_held_up() {
    let mut counts = Counts::default();
    // In seed 9516, a relay has proofs for only the first events of a transaction from before signatures.
    for seed in (1..=24).chain([9516]) {
        counts.add(&run(seed, None, None).unwrap_or_else(|failure| panic!("seed {seed} fails: {failure}")));
    }
    for kind in Attack::ALL.map(|(_, name)| name).iter().chain(&["key invented", "key changed", "restore", "update"]) {
        assert!(counts.hits.contains_key(kind), "never happened: {kind}");
    }
    assert_eq!(run(1, None, None), run(1, None, None));
}

#[test]
fn each_attack_succeeds_without_its_check() {
    for (attack, mutation, property) in [
        (Some(Attack::EventInvented), Mutation::SignaturesNotRequired, "an event is as"),
        (Some(Attack::SignaturesStripped), Mutation::SignaturesNotRequired, "an event is as"),
        (Some(Attack::EventAltered), Mutation::MismatchIgnored, "an event is as"),
        (Some(Attack::EpochAltered), Mutation::MismatchIgnored, "an epoch is as"),
        (Some(Attack::EpochInvented), Mutation::EpochsBelieved, "an epoch is as"),
        (Some(Attack::EndAltered), Mutation::EndsBelieved, "a transaction ends"),
        (Some(Attack::HistoryCut), Mutation::CutIgnored, "a transaction is whole"),
        (None, Mutation::KeysNotPinned, "an event is as"),
    ] {
        let is_caught =
            |seed: &u64| run(*seed, Some(mutation), attack).is_err_and(|one| one.property.starts_with(property));
        let seed = (1..=100).find(is_caught).unwrap_or_else(|| panic!("{attack:?} {mutation:?}"));
        assert!(run(seed, None, attack).is_ok(), "{attack:?}, seed {seed}");
    }
}

#[test]
fn altered_event_is_listed_with_the_relay_and_the_true_one_is_taken() {
    for attack in [Attack::EventAltered, Attack::ContentAltered, Attack::EpochAltered] {
        let [author, relay, site] = row();
        write(&relay, 1);
        sync(&[&author, &relay, &site]);
        write(&author, 1);
        sync(&[&author, &relay]);
        altering(|bundle| _ = attack.strike(&relay, bundle)).session(&relay, &site, NOW_MS).unwrap();
        assert_eq!(count(&site), 2, "{attack:?}");
        says(&site.state.borrow().evidence[0], "; brought by site1");
        sync(&[&author, &site]);
        assert_eq!(site.store.contents().events, author.store.contents().events);
    }
}

#[test]
fn page_that_ends_between_two_signatures_needs_the_hashes_up_to_the_next() {
    let [author, relay, site] = row();
    write(&author, 300);
    sync(&[&author, &relay]);
    let without_tails = altering(|bundle| {
        let mut signatures = Signatures::decode(&bundle.signatures);
        signatures.proofs.iter_mut().for_each(|proof| proof.tail.clear());
        bundle.signatures = signatures.encode();
    });
    Link { bundle_bytes: 5_000, ..without_tails }.session(&relay, &site, NOW_MS).unwrap();
    assert_eq!((count(&site), site.state.borrow().evidence.len()), (1, 0));
    says(&site.health(), "WARNING Events of site0 have come by site1 without a signature");

    Link { bundle_bytes: 5_000, calls_max: 3, ..Link::default() }.session(&relay, &site, NOW_MS).unwrap();
    let next = Site::new(3, 3, Release::New);
    sync(&[&site, &next]);
    assert!((2..128).contains(&count(&next)), "{}", count(&next));
    assert_eq!([site.health(), next.health()], [WELL; 2]);
}

#[test]
fn transaction_with_one_altered_part_is_dropped_whole() {
    for keeps_parts in [false, true] {
        let [author, relay, site] = row();
        let site = Site { keeps_parts, ..site };
        author.write(NOW_MS, 0, &STREAMS.repeat(500));
        sync(&[&author, &relay]);
        let link = altering(|bundle| {
            if bundle.part.is_some_and(|part| part.index == 3) {
                Attack::EventAltered.strike(&relay, bundle).unwrap();
            }
        });
        Link { bundle_bytes: 10_000, ..link }.session(&relay, &site, NOW_MS).unwrap();
        assert_eq!((count(&site), site.state.borrow().evidence.len()), (1, 1));
        Link { bundle_bytes: 7_000, ..Link::default() }.session(&relay, &site, NOW_MS).unwrap();
        let next = Site::new(3, 3, Release::New);
        sync(&[&site, &next]);
        assert_eq!(count(&next), 1_001);
    }
}

#[test]
fn one_stream_of_a_transaction_is_valid_without_the_other() {
    let [author, relay, site] = row();
    author.write(NOW_MS, 0, &STREAMS);
    Link { streams: Filter::parse(&["orders"]).unwrap(), ..Link::default() }.session(&author, &relay, NOW_MS).unwrap();
    sync(&[&relay, &site]);
    assert_eq!((count(&site), site.health().as_str()), (2, WELL));
}

#[test]
fn events_behind_an_old_relay_wait_or_are_named_and_get_their_signatures_later() {
    let [author, strict, lenient] = row();
    lenient.decide(|_| Ok(((), vec![set_required(Some(false))]))).unwrap();
    let old = Site::new(3, 3, Release::Old);
    write(&author, 300);
    sync(&[&author, &old, &strict]);
    sync(&[&old, &lenient]);
    assert_eq!((count(&strict), count(&lenient)), (1, 301));
    says(&strict.health(), "WARNING Events of site0 have come by site3 without a signature");
    says(&lenient.health(), "without their signatures: site0 (by site3)");

    Link { bundle_bytes: 1_000, ..Link::default() }.session(&lenient, &author, NOW_MS).unwrap();
    says(&lenient.health(), "OK Signatures are not required, but can be now");
    sync(&[&lenient, &strict]);
    assert_eq!((count(&strict), strict.health().as_str()), (301, WELL));
}

#[test]
fn events_that_wait_during_an_update_get_their_signatures_later() {
    let [author, _, site] = row();
    let old = Site::new(3, 3, Release::Old);
    old.store.contents().bounds.stamp_max = Hlc::MIN;
    write(&author, 1);
    sync(&[&author, &old]);
    let relay = Site { release: Release::Updated, ..old };
    sync(&[&author, &relay]);
    assert_eq!(count(&relay), 0);

    relay.store.contents().bounds.stamp_max = Hlc::MAX;
    sync(&[&author, &relay]);
    says(&relay.health(), "without their signatures: site0");
    sync(&[&author, &relay, &site]);
    assert_eq!((count(&site), site.health().as_str()), (2, WELL));

    for seed in [887, 1640, 1899, 2476] {
        run(seed, None, None).unwrap_or_else(|failure| panic!("seed {seed} fails: {failure}"));
    }
}

#[test]
fn history_that_differs_from_the_signed_one_is_critical_and_goes_no_further() {
    let [author, relay, site] = sites(Release::Old);
    write(&author, 3);
    sync(&[&author, &relay]);
    altering(|bundle| _ = Attack::EventAltered.strike(&relay, bundle)).stick(&relay, &site).unwrap();
    let [author, relay, site] = [author, relay, site].map(|site| Site { release: Release::Updated, ..site });
    author.write(NOW_MS, 0, &["audit"]);
    sync(&[&author, &relay, &site]);
    says(&relay.health(), "OK Signatures are not required, but can be now");
    says(&site.health(), "CRITICAL The events of site0 that are stored here differ");

    let new = Site::new(3, 3, Release::New);
    says(&Link::default().stick(&site, &new).unwrap()[0], "differs from the history");
    says(&new.health(), "Early events of these sites are unverified until all have come: site0.");
    sync(&[&relay, &new]);
    assert_eq!(new.held(), author.held());
}

#[test]
fn key_that_replaces_a_lost_one_counts_only_once_it_is_accepted_here() {
    let [author, relay, site] = row();
    author.state.borrow_mut().secrets = None;
    write(&author, 1);
    let key = author.decide(own_keys).unwrap().key().unwrap();
    sync(&[&author, &relay]);
    says(&relay.health(), "CRITICAL Events of site0 have come with the key");
    assert!(relay.decide(|keys| accept_key(keys, "site0", &"0".repeat(32))).is_err());
    relay.decide(|keys| accept_key(keys, "site0", &key.fingerprint().to_string())).unwrap();
    let terms = r#""name": "site0", "push": [], "pull": [], "accepts_any": true"#;
    let data =
        format!(r#"{{"site": "{}", "key": "{key}", "invitation": "{}", {terms}}}"#, author.id, key.fingerprint());
    relay.decide(|_| Ok(((), vec![Change::Define("SiteAdmitted", data)]))).unwrap();
    sync(&[&author, &relay, &site, &relay]);
    assert_eq!((count(&relay), count(&site)), (4, 3));

    site.decide(|keys| accept_key(keys, "site0", &key.to_string())).unwrap();
    assert!(site.health().starts_with("OK"), "{}", site.health());
    sync(&[&relay, &site]);
    assert_eq!((count(&site), site.health().as_str()), (5, "OK Admissions by these sites do not count here: site1."));
}

#[test]
fn replaced_key_stays_good_for_a_site_that_learns_the_new_one_first() {
    let [author, relay, _] = row();
    author.change_key();
    author.write(NOW_MS, 0, &["audit"]);
    let new = Site::new(3, 3, Release::New);
    Link { streams: Filter::parse(&["audit"]).unwrap(), ..Link::default() }.stick(&author, &new).unwrap();
    sync(&[&relay, &new]);
    assert_eq!([count(&relay), count(&new)], [2, 2]);
    assert_eq!([relay.health(), new.health()], [WELL; 2]);
}

#[test]
fn forgotten_event_keeps_its_signature_and_a_definition_cannot_pass_for_one() {
    let [author, relay, site] = row();
    let dots = ["orders", "gundb"].map(|stream| author.write(NOW_MS, 0, &[stream])[0]);
    sync(&[&author, &relay]);
    for dot in dots {
        relay.store.contents().events.entry(dot).and_modify(|event| *event = Content::default().in_place_of(event));
    }
    says(&Link::default().stick(&relay, &site).unwrap().concat(), "a definition cannot be forgotten");
    assert_eq!(dots.map(|dot| site.held().unwrap().covers(&dot)), [true, false]);
}

#[test]
fn block_has_one_proof_however_many_sessions_have_brought_its_events() {
    let [author, relay, site] = row();
    for _ in 0..140 {
        write(&author, 1);
        write(&relay, 1);
        sync(&[&author, &relay, &site]);
    }
    let sizes = Vec::from_iter(site.state.borrow().blocks.values().map(Vec::len));
    assert!(sizes.len() == 4 && sizes.iter().all(|bytes| *bytes < 400), "{sizes:?}");
}

#[test]
fn relay_proves_what_it_holds_while_the_signed_event_waits_or_was_removed() {
    for waits in [true, false] {
        let [author, relay, site] = row();
        write(&author, 3);
        let early = author.write(2 * NOW_MS, 0, &["orders"])[0];
        relay.store.contents().bounds.stamp_max = if waits { Hlc::new(NOW_MS + 1, 0).unwrap() } else { Hlc::MAX };
        sync(&[&author, &relay]);
        if !waits {
            relay.make(before_removal(&relay, [early].into_iter()).unwrap());
            relay.store.contents().events.remove(&early);
        }
        sync(&[&relay, &site]);
        assert_eq!((count(&site), site.health().as_str()), (4, WELL));
    }
}

#[test]
fn event_in_a_place_that_is_held_cannot_move_the_end_of_a_transaction() {
    let [author, relay, site] = row();
    let held = *site.store.contents().events.keys().next().unwrap();
    author.write(NOW_MS, 0, &["audit"]);
    sync(&[&author, &relay]);
    let mut link = altering(|bundle| {
        for transaction in &mut bundle.transactions {
            let mut dummy = transaction.events[0].clone();
            (dummy.dot, dummy.hlc) = (held, Hlc::new(NOW_MS + 9, 0).unwrap());
            transaction.ends = dummy.hlc;
            transaction.events.push(dummy);
        }
    });
    says(&link.stick(&relay, &site).unwrap().concat(), "end or epochs are not those");
    assert_eq!(count(&site), 1);
}

#[test]
fn shortened_order_cannot_name_other_events() {
    let order = |id| Order { events: [(Uuid::from_u128(id), Content::default())].into(), ..Order::default() };
    let keeping = Order { keep: vec!["qty".to_owned()], ..order(1) };
    for (told, is_taken) in [(order(1), true), (order(2), false), (keeping, false)] {
        let [author, relay, site] = row();
        let data = Order { key: Some("P-1".to_owned()), ..order(1) }.event(Uuid::nil()).data;
        let dot = author.store.append_at(NOW_MS, [NewEvent { stream: "orders", lane: 0, kind: FORGOTTEN, data }])[0];
        sync(&[&author, &relay]);
        let mut link = altering(|bundle| {
            for event in bundle.transactions.iter_mut().flat_map(|transaction| &mut transaction.events) {
                *event = Event { data: told.event(event.id).data, ..Content::default().in_place_of(event) };
            }
        });
        link.stick(&relay, &site).unwrap();
        assert_eq!(site.held().unwrap().covers(&dot), is_taken, "{told:?}");
    }
}
