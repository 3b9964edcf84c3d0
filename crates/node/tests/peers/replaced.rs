//! Couriers after a change: a restored or replaced store that finds its predecessor's bundles on the medium, another
//! medium, or a new process.

use super::couriers::{by_boxes, by_command, by_directory, equal, its_own, now_ms, round};
use super::store::{MemoryStore, TestSite};
use gundb_core::sync::message::Accept;
use gundb_replication::LinkConfiguration;
use gundb_transport::file::prepare;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tempfile::TempDir;

fn stick() -> TempDir {
    let root = TempDir::new().unwrap();
    prepare(root.path()).unwrap();
    root
}

/// Returns the bundles in a folder in the order in which they were written.
fn bundles(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut bundles: Vec<PathBuf> = paths.filter(|path| !path.ends_with("hello")).collect();
    bundles.sort();
    bundles
}

#[test]
fn restored_site_keeps_its_outgoing_bundles_and_recovers_their_events() {
    let all = ["moves", "engine"];
    // The backup contains the stream or not, and the peer has written a hello to this medium or not.
    for (known, has_spoken) in [(&all[..], true), (&all[..1], true), (&all[..], false), (&all[..1], false)] {
        let root = stick();
        let (paris, tokyo) = (MemoryStore::named("paris", &all), MemoryStore::named("tokyo", &all));
        let at_paris = || by_directory(root.path(), "paris", "tokyo", LinkConfiguration::all());
        let mut to_paris = by_directory(root.path(), "tokyo", "paris", LinkConfiguration::all());
        if has_spoken {
            round(&mut to_paris, &tokyo);
        }
        paris.append("engine", 3, 10);
        assert_eq!(round(&mut at_paris(), &paris).put, 1);
        let restored = MemoryStore::named("paris", known);
        for _ in 0..2 {
            let found = round(&mut at_paris(), &restored);
            assert_eq!((found.put, found.unconfirmed, found.synced), (0, 1, false), "{known:?} {has_spoken}");
        }
        restored.append("moves", 1, 10);
        round(&mut at_paris(), &restored);
        assert_eq!(round(&mut to_paris, &tokyo).counts.new, 4, "{known:?} {has_spoken}");
        round(&mut at_paris(), &restored);
        assert!(bundles(&root.path().join("paris--tokyo")).is_empty());
        if known.len() == all.len() {
            equal(&restored, &tokyo);
        }
    }
}

#[test]
fn only_copy_of_a_bundle_is_kept_until_its_missing_predecessor_arrives() {
    let root = stick();
    let (paris, tokyo) = (MemoryStore::named("paris", &["moves"]), MemoryStore::named("tokyo", &["moves"]));
    let at_paris = || by_directory(root.path(), "paris", "tokyo", LinkConfiguration::all());
    for _ in 0..2 {
        paris.append("moves", 1, 10);
        assert_eq!(round(&mut at_paris(), &paris).put, 1);
    }
    let folder = root.path().join("paris--tokyo");
    let put = bundles(&folder);
    let aside = root.path().join("aside");
    fs::rename(&put[0], &aside).unwrap();
    round(&mut at_paris(), &MemoryStore::named("paris", &["moves"]));
    assert_eq!(bundles(&folder), put[1..]);
    fs::rename(&aside, &put[0]).unwrap();
    round(&mut by_directory(root.path(), "tokyo", "paris", LinkConfiguration::all()), &tokyo);
    equal(&paris, &tokyo);
}

#[test]
fn replaced_peer_is_accepted_and_so_is_its_predecessor_with_accept_any() {
    for (configuration, holds_all) in
        [(LinkConfiguration::all(), true), (LinkConfiguration::all(), false), (its_own(), true), (its_own(), false)]
    {
        let root = stick();
        let (paris, tokyo) = (MemoryStore::named("paris", &["moves"]), MemoryStore::named("tokyo", &["moves"]));
        let mut to_paris = by_directory(root.path(), "tokyo", "paris", configuration.clone());
        for count in [1, 3] {
            paris.append("moves", count, 10);
            round(&mut by_directory(root.path(), "paris", "tokyo", LinkConfiguration::all()), &paris);
            if count == 1 {
                round(&mut to_paris, &tokyo);
            }
        }
        // The same store with a new identity, or a new store: another site with the same name.
        let anew = MemoryStore::named("paris anew", &["moves"]);
        if holds_all {
            let aside = stick();
            round(&mut by_directory(aside.path(), "paris", "anew", LinkConfiguration::all()), &paris);
            round(&mut by_directory(aside.path(), "anew", "paris", LinkConfiguration::all()), &anew);
            equal(&anew, &paris);
        }
        anew.append("moves", 2, 10);
        let mut last = None;
        for _ in 0..3 {
            last = Some(round(&mut by_directory(root.path(), "paris", "tokyo", LinkConfiguration::all()), &anew));
            round(&mut to_paris, &tokyo);
        }
        let takes_all = configuration.accept == Accept::Any;
        assert_eq!(tokyo.count(), if takes_all { 6 } else { 3 }, "{configuration:?}, {holds_all}");
        // Events that no other site holds are not reported as confirmed.
        assert_eq!(last.unwrap().synced, takes_all || holds_all, "{configuration:?}, {holds_all}");
    }
}

#[test]
fn two_alternating_sticks_each_get_a_receipt() {
    let root = TempDir::new().unwrap();
    let [mounted, first, second] = ["mounted", "first", "second"].map(|name| root.path().join(name));
    for stick in [&first, &second] {
        fs::create_dir(stick).unwrap();
        prepare(stick).unwrap();
    }
    let (boat, shore) = (MemoryStore::named("boat", &["moves"]), MemoryStore::named("shore", &["moves"]));
    // The daemon on shore keeps running, while each visit on board is a new process.
    let mut to_boat = by_directory(&mounted, "shore", "boat", LinkConfiguration::all());
    let mut visit = |stick: &Path| {
        fs::rename(stick, &mounted).unwrap();
        let aboard = round(&mut by_directory(&mounted, "boat", "shore", LinkConfiguration::all()), &boat);
        round(&mut to_boat, &shore);
        fs::rename(&mounted, stick).unwrap();
        aboard.put
    };
    visit(&first);
    visit(&second);
    boat.append("moves", 1, 10);
    // The event is written once to each stick, since either may be the only one to arrive. Then each carries the
    // confirmation.
    assert_eq!([&first, &second, &first, &second].map(|stick| visit(stick)), [1, 1, 0, 0]);
}

#[test]
fn restart_resends_only_unconfirmed_events_to_a_command() {
    let root = TempDir::new().unwrap();
    let (paris, tokyo) = (MemoryStore::named("paris", &["moves"]), MemoryStore::named("tokyo", &["moves"]));
    let hour = Duration::from_secs(3_600);
    let by_boxes = |own: &str, peer: &str| by_command(own, peer, by_boxes(root.path(), own, peer, ""), hour);
    let at_paris = || round(&mut by_boxes("paris", "tokyo"), &paris);
    let at_tokyo = || round(&mut by_boxes("tokyo", "paris"), &tokyo);
    paris.append("moves", 50, 1_000);
    for _ in 0..3 {
        at_paris();
        at_tokyo();
    }
    equal(&paris, &tokyo);
    assert_eq!(at_paris().put, 0);
    paris.append("moves", 1, 10);
    for _ in 0..2 {
        let again = at_paris();
        assert!(again.put == 1 && again.put_bytes < 2_000, "{again:?}");
    }
    // Tokyo imports it, and confirms it in its next round.
    at_tokyo();
    at_tokyo();
    at_paris();
    assert_eq!(at_paris().put, 0);
    // Another site with the same name gets all events, although its clock is behind.
    let anew = MemoryStore::named("tokyo anew", &["moves"]);
    for _ in 0..3 {
        by_boxes("tokyo", "paris").round(&*anew, now_ms() - 1_000_000).unwrap();
        at_paris();
    }
    by_boxes("tokyo", "paris").round(&*anew, now_ms() - 1_000_000).unwrap();
    equal(&paris, &anew);
}
