//! Signatures in bundles and hellos: any bytes, and true ones with any bits changed. No altered event is taken.

use gundb_core::bundle::SignedBundle;
use gundb_replication::signatures::Signatures;
use gundb_sim::signatures::{Attack, Link, Release, STREAMS, Site};
use gundb_trust::signatures::Announcement;

thread_local! {
    /// A relay, and a site behind it that knows the author's key and lacks its last events.
    static SITES: [Site; 2] = {
        let [author, relay, site] = [0, 1, 2].map(|number| Site::new(number, number as u64, Release::New));
        for receivers in [&[&relay, &site][..], &[&relay]] {
            author.write(1, 0, &STREAMS.repeat(2));
            receivers.iter().for_each(|receiver| drop(Link::default().stick(&author, receiver).unwrap()));
        }
        [relay, site]
    };
}

pub fn run(bytes: &[u8]) {
    let signatures = Signatures::decode(bytes);
    assert_eq!(Signatures::decode(&signatures.encode()), signatures);
    if let Some(announcement) = Announcement::decode(bytes) {
        assert_eq!(Announcement::decode(&announcement.encode()), Some(announcement));
    }
    let Some((choice, mask)) = bytes.split_first() else { return };
    let [relay, site] = SITES.with(Clone::clone);
    let alter = Box::new(|bundle: &mut SignedBundle| {
        Attack::ALL.get(usize::from(choice % 16)).and_then(|(attack, _)| attack.strike(&relay, bundle));
        bundle.signatures.resize(bundle.signatures.len().max(mask.len()), 0);
        bundle.signatures.iter_mut().zip(mask).for_each(|(byte, bits)| *byte ^= bits);
    });
    Link { alter, ..Link::default() }.stick(&relay, &site).unwrap();
    let (taken, written) = (site.store.contents(), relay.store.contents());
    assert!(taken.events.iter().all(|(dot, event)| written.events.get(dot) == Some(event)));
    assert_eq!(taken.epochs, written.epochs);
}
