//! Bundles carried by couriers: lost, late, duplicated, in any order.

use gundb_core::Clock;
use gundb_core::bundle::{Bundle, From, WireLimits, encode_bundle};
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::Accept;
use gundb_replication::courier::peer_hello::PeerHello;
use gundb_replication::{BundleBuffer, Export, Origin, import_bundle};
use proptest::prelude::*;

use crate::sites::{PAGE_BYTES, STREAMS, Site, Truth, clock};
use crate::strategies::cases;

/// Exports a site's events for receivers that hold `since`.
fn export(from: &Site, since: Clock) -> Vec<Bundle> {
    let mut export = Export::begin(&from.store, Filter::all(), &since).unwrap().with_bytes_max(PAGE_BYTES);
    std::iter::from_fn(|| export.next(&from.store).unwrap()).map(|signed| signed.bundle).collect()
}

fn import(to: &mut Site, bundle: Bundle) {
    let origin = Origin { peer: String::new(), accept: Accept::Any };
    import_bundle(&to.store, &origin, &encode_bundle(&bundle, 0), &WireLimits::default()).unwrap();
    to.check_causes();
}

fn two() -> (Site, Site) {
    let truth = Truth::default();
    (Site::new(1, &truth), Site::new(2, &truth))
}

#[test]
fn stale_hello_of_an_ended_run_is_ignored() {
    let mut site = Site::new(1, &Truth::default());
    site.writes(&[("s", 0)]);
    let backup = site.clone();
    site.writes(&[("s", 0)]);
    site.now_ms += 10;
    let late = site.hello();
    let mut restored = Site { now_ms: site.now_ms + 10, ..backup };
    restored.starts(1);
    let mut peer_hello = PeerHello::default();
    let held = |peer_hello: &PeerHello| peer_hello.last().unwrap().clock.clone();
    assert!(peer_hello.receive(restored.hello()));
    for _ in 0..2 {
        assert!(
            !peer_hello.receive(late.clone()) && held(&peer_hello) == clock(&restored),
            "what the other run held besides may be lost"
        );
    }
    restored.writes(&[("t", 0)]);
    restored.now_ms += 10;
    assert!(peer_hello.receive(restored.hello()) && held(&peer_hello) == clock(&restored), "it is heard again");
    // If they are heard in order, the later hello counts, whatever the earlier one held. If the peer's clock went back,
    // only what both held counts.
    let mut peer_hello = PeerHello::default();
    assert!(
        peer_hello.receive(late.clone())
            && peer_hello.receive(restored.hello())
            && held(&peer_hello) == clock(&restored)
    );
    let mut peer_hello = PeerHello::default();
    restored.now_ms = 0;
    assert!(peer_hello.receive(late.clone()) && peer_hello.receive(restored.hello()));
    assert_eq!(held(&peer_hello), late.clock.meet(&clock(&restored)));
    // Further hellos show that the restored site is the one that is running.
    for _ in 0..2 {
        restored.now_ms += 1;
        peer_hello.receive(restored.hello());
    }
    assert_eq!(held(&peer_hello), clock(&restored));
}

#[test]
fn bundle_lists_its_dependencies_and_waits_for_them() {
    let (mut from, mut to) = two();
    (0..12).for_each(|n| drop(from.writes(&[("s", n % 2), ("t", 0)])));
    let bundles = export(&from, Clock::new());
    assert_eq!(bundles[0].from, From::Clock(Clock::new()));
    assert_eq!(bundles.iter().map(|bundle| bundle.number).collect::<Vec<_>>(), (1..=6).collect::<Vec<_>>());
    for bundle in bundles.iter().skip(1).chain(&bundles[2..4]) {
        import(&mut to, bundle.clone());
        assert!(to.count() == 0, "the first is missing");
    }
    import(&mut to, bundles[0].clone());
    assert_eq!(clock(&from), clock(&to));
    assert!(to.store.buffered().unwrap().is_empty());
    // An export since then contains only what was written since then.
    let since = clock(&to);
    from.writes(&[("u", 0)]);
    let [bundle] = &export(&from, since.clone())[..] else { panic!("one bundle") };
    assert_eq!(bundle.from, From::Clock(since));
}

proptest! {
    #![proptest_config(cases(100))]

    #[test]
    fn bundles_in_any_order_deliver_everything_in_causal_order(
        writes in proptest::collection::vec((any::<bool>(), 0..STREAMS.len(), prop_oneof![4 => 1..4usize, 1 => 9..20usize]), 1..30),
        order in proptest::collection::vec(any::<prop::sample::Index>(), 0..40),
    ) {
        let (mut from, mut to) = two();
        let mut there = Site::new(3, &from.truth);
        for (own, stream, length) in writes {
            // Some of the events come from another site.
            let writer = if own { &mut from } else { &mut there };
            writer.writes(&vec![(STREAMS[stream], 0); length]);
            let bundles = export(&there, clock(&from));
            bundles.into_iter().for_each(|bundle| import(&mut from, bundle));
        }
        let bundles = export(&from, Clock::new());
        for which in order {
            import(&mut to, bundles[which.index(bundles.len())].clone());
        }
        bundles.into_iter().for_each(|bundle| import(&mut to, bundle));
        prop_assert_eq!(clock(&from), clock(&to));
    }
}
