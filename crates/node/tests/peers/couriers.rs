//! Couriers between stores: directories that both see or that are copied, torn, emptied or full of junk; and commands.

use super::store::{MemoryStore, TestSite};
use gundb_core::Clock;
use gundb_core::bundle::{WireLimits, encode_bundle, encode_hello};
use gundb_core::forget::Content;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Accept, Hello};
use gundb_node::peers::courier_sync::{CourierSync, CourierSyncError, Round};
use gundb_replication::{Export, LinkConfiguration, Origin, import_bundle};
use gundb_transport::courier::CourierFault;
use gundb_transport::exec::{Command, Limits};
use gundb_transport::file::{Directory, prepare};
use gundb_transport::url::{ExecTarget, FileTarget};
use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tempfile::TempDir;

/// Small, so that moderately large transactions are already split.
const FILE_BYTES: u64 = 128 << 10;

pub fn by_directory(root: &Path, own: &str, peer: &str, configuration: LinkConfiguration) -> CourierSync {
    let target = FileTarget { root: root.to_owned(), file_bytes: FILE_BYTES };
    let directory = Directory::new(target, own, peer, 100 << 20);
    CourierSync::new(peer, Box::new(directory), configuration, WireLimits::default(), Duration::from_secs(3_600))
}

pub fn now_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64
}

pub fn round(post: &mut CourierSync, store: &MemoryStore) -> Round {
    post.round(store, now_ms()).unwrap()
}

pub fn equal(a: &MemoryStore, b: &MemoryStore) {
    assert_eq!(a.count(), b.count());
    assert_eq!(a.events(), b.events());
}

#[test]
fn bundles_in_reverse_order_are_each_read_only_a_few_times() {
    const COUNT: usize = 100;
    let (paris, tokyo) = (MemoryStore::named("paris", &["moves"]), MemoryStore::named("tokyo", &["moves"]));
    (0..COUNT).for_each(|_| paris.append("moves", 1, 100));
    // Large enough for one transaction, but not for two. Larger transactions would be split into parts.
    let mut export = Export::begin(&*paris, Filter::all(), &Clock::new()).unwrap().with_bytes_max(400);
    let bundles = std::iter::from_fn(|| export.next(&*paris).unwrap()).collect::<Vec<_>>();
    assert!(bundles.len() > COUNT / 4 && bundles.iter().all(|bundle| bundle.part.is_none()), "{}", bundles.len());
    let origin = Origin { peer: String::new(), accept: Accept::Any };
    for bundle in bundles.iter().rev() {
        import_bundle(&*tokyo, &origin, &encode_bundle(bundle, 0), &WireLimits::default()).unwrap();
    }
    equal(&paris, &tokyo);
    let reads = tokyo.contents().buffered_reads;
    assert!(reads <= 3 * COUNT, "{reads}");
}

#[test]
fn a_directory_carries_events_both_ways_and_ends_empty() {
    let root = TempDir::new().unwrap();
    prepare(root.path()).unwrap();
    let (paris, tokyo) = (MemoryStore::named("paris", &["moves"]), MemoryStore::named("tokyo", &["moves"]));
    let mut to_tokyo = by_directory(root.path(), "paris", "tokyo", LinkConfiguration::all());
    let mut to_paris = by_directory(root.path(), "tokyo", "paris", LinkConfiguration::all());
    for _ in 0..500 {
        paris.append("moves", 3, 200);
    }
    tokyo.append("moves", 10, 200);
    let first = round(&mut to_tokyo, &paris);
    assert!(first.put > 0 && !first.synced && first.unconfirmed == first.put, "{first:?}");
    // Nothing is written twice, even by a new process.
    assert_eq!(round(&mut to_tokyo, &paris).put, 0);
    to_tokyo = by_directory(root.path(), "paris", "tokyo", LinkConfiguration::all());
    assert_eq!(round(&mut to_tokyo, &paris).put, 0);
    let second = round(&mut to_paris, &tokyo);
    assert_eq!((second.counts.new, second.put), (1_500, 1));
    let third = round(&mut to_tokyo, &paris);
    assert_eq!((third.counts.new, third.unconfirmed), (10, 0));
    equal(&paris, &tokyo);
    let fourth = round(&mut to_paris, &tokyo);
    assert!(fourth.synced, "{fourth:?}");
    assert!(round(&mut to_tokyo, &paris).synced);
    // Confirmed bundles are removed, and the hellos remain.
    for folder in ["paris--tokyo", "tokyo--paris"] {
        let names: Vec<_> =
            fs::read_dir(root.path().join(folder)).unwrap().map(|entry| entry.unwrap().file_name()).collect();
        assert_eq!(names, ["hello"], "{folder}");
    }
    tokyo.append("moves", 1, 10);
    round(&mut to_paris, &tokyo);
    assert_eq!(round(&mut to_tokyo, &paris).counts.new, 1);
}

#[test]
fn bundles_with_shortened_events_are_withdrawn_while_the_peer_speaks_protocol_1() {
    let root = TempDir::new().unwrap();
    prepare(root.path()).unwrap();
    let (paris, tokyo) = (MemoryStore::named("paris", &["moves"]), MemoryStore::named("tokyo", &["moves"]));
    let mut to_tokyo = by_directory(root.path(), "paris", "tokyo", LinkConfiguration::all());
    let mut to_paris = by_directory(root.path(), "tokyo", "paris", LinkConfiguration::all());
    (0..3).for_each(|_| paris.append("moves", 1, 10));
    let shortened = Content::default().in_place_of(&paris.events()[1]);
    paris.contents().events.insert(shortened.dot, shortened);
    assert_eq!(round(&mut to_tokyo, &paris).put, 1);
    let old = Hello { protocol: (1, 1), ..LinkConfiguration::all().hello(&*tokyo, 1).unwrap() };
    fs::create_dir_all(root.path().join("tokyo--paris")).unwrap();
    fs::write(root.path().join("tokyo--paris/hello"), encode_hello(&old)).unwrap();
    assert!(round(&mut to_tokyo, &paris).withheld.unwrap().contains("update gundb there"));
    assert_eq!(round(&mut to_paris, &tokyo).counts.new, 1);
    assert!(to_paris.peer().unwrap().software.contains("update gundb here"));
    // That round has left a hello of this version.
    assert_eq!(round(&mut to_tokyo, &paris).withheld, None);
    round(&mut to_paris, &tokyo);
    equal(&paris, &tokyo);
}

#[test]
fn partial_late_duplicate_and_torn_copies_are_harmless() {
    let seed = std::env::var("GUNDB_SEED").ok().and_then(|seed| seed.parse().ok());
    let times = if seed.is_some() { 1 } else { 2 };
    (0..times).for_each(|time| copies(seed.unwrap_or(now_ms() + time)));
}

fn copies(seed: u64) {
    let (near, far) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    prepare(near.path()).unwrap();
    prepare(far.path()).unwrap();
    let (paris, tokyo) =
        (MemoryStore::named("paris", &["moves", "readings"]), MemoryStore::named("tokyo", &["moves", "readings"]));
    let mut to_tokyo = by_directory(near.path(), "paris", "tokyo", LinkConfiguration::all());
    let mut to_paris = by_directory(far.path(), "tokyo", "paris", LinkConfiguration::all());
    println!("GUNDB_SEED={seed}");
    let mut state = seed | 1;
    let mut below = |bound: u64| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state % bound
    };
    for _ in 0..120 {
        match below(9) {
            0..=1 => paris.append(if below(2) == 0 { "moves" } else { "readings" }, 1 + below(20) as usize, 2_000),
            2 => tokyo.append("moves", 1 + below(5) as usize, 100),
            3 => paris.append("readings", 20, 10_000),
            4 => drop(round(&mut to_tokyo, &paris)),
            5 => drop(round(&mut to_paris, &tokyo)),
            // Somebody copies some files, some of them only in part, and sometimes loses or removes files.
            6 => copy(near.path(), far.path(), "paris--tokyo", &mut below),
            7 => copy(far.path(), near.path(), "tokyo--paris", &mut below),
            _ => lose(if below(2) == 0 { near.path() } else { far.path() }, &mut below),
        }
        if below(10) == 0 {
            to_tokyo = by_directory(near.path(), "paris", "tokyo", LinkConfiguration::all());
            to_paris = by_directory(far.path(), "tokyo", "paris", LinkConfiguration::all());
        }
    }
    let mut never = |_: u64| 1;
    for _ in 0..6 {
        round(&mut to_tokyo, &paris);
        copy(near.path(), far.path(), "paris--tokyo", &mut never);
        round(&mut to_paris, &tokyo);
        copy(far.path(), near.path(), "tokyo--paris", &mut never);
    }
    equal(&paris, &tokyo);
    let last = round(&mut to_tokyo, &paris);
    assert!(last.synced, "{last:?}");
}

/// Copies the files of a folder at random, some only in part.
fn copy(from: &Path, to: &Path, folder: &str, below: &mut impl FnMut(u64) -> u64) {
    let Ok(entries) = fs::read_dir(from.join(folder)) else { return };
    fs::create_dir_all(to.join(folder)).unwrap();
    for entry in entries {
        let path = entry.unwrap().path();
        if below(4) == 0 {
            continue;
        }
        let bytes = fs::read(&path).unwrap();
        let length = if below(6) == 0 { below(bytes.len() as u64 + 1) as usize } else { bytes.len() };
        fs::write(to.join(folder).join(path.file_name().unwrap()), &bytes[..length]).unwrap();
    }
}

fn lose(root: &Path, below: &mut impl FnMut(u64) -> u64) {
    for folder in ["paris--tokyo", "tokyo--paris"] {
        for entry in fs::read_dir(root.join(folder)).into_iter().flatten() {
            if below(3) == 0 {
                fs::remove_file(entry.unwrap().path()).unwrap();
            }
        }
    }
}

#[test]
fn transaction_larger_than_a_file_is_split_and_arrives_whole() {
    let root = TempDir::new().unwrap();
    prepare(root.path()).unwrap();
    let (paris, tokyo) = (MemoryStore::named("paris", &["moves"]), MemoryStore::named("tokyo", &["moves"]));
    paris.append("moves", 200, 5_000);
    let mut to_tokyo = by_directory(root.path(), "paris", "tokyo", LinkConfiguration::all());
    let mut to_paris = by_directory(root.path(), "tokyo", "paris", LinkConfiguration::all());
    let put = round(&mut to_tokyo, &paris);
    assert!(put.put >= 8, "{put:?}");
    let files: Vec<_> =
        fs::read_dir(root.path().join("paris--tokyo")).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(files.iter().all(|path| fs::metadata(path).unwrap().len() <= FILE_BYTES));
    // One part is lost: nothing of the transaction is visible, and all parts are written again.
    let mut parts: Vec<_> = files.into_iter().filter(|path| !path.ends_with("hello")).collect();
    parts.sort();
    fs::remove_file(&parts[3]).unwrap();
    assert_eq!(round(&mut to_paris, &tokyo).counts.new, 0);
    assert_eq!(tokyo.count(), 0);
    assert!(round(&mut to_tokyo, &paris).put > 0);
    assert_eq!(round(&mut to_paris, &tokyo).counts.new, 200);
    equal(&paris, &tokyo);
}

#[test]
fn junk_is_reported_and_left_in_place_without_blocking_others() {
    let root = TempDir::new().unwrap();
    prepare(root.path()).unwrap();
    let (paris, tokyo) = (MemoryStore::named("paris", &["moves"]), MemoryStore::named("tokyo", &["moves"]));
    let mut to_tokyo = by_directory(root.path(), "paris", "tokyo", LinkConfiguration::all());
    let mut to_paris = by_directory(root.path(), "tokyo", "paris", LinkConfiguration::all());
    paris.append("moves", 5, 100);
    round(&mut to_tokyo, &paris);
    let folder = root.path().join("paris--tokyo");
    fs::write(folder.join("000-junk"), vec![7; 10_000]).unwrap();
    fs::write(folder.join("000-empty"), "").unwrap();
    let bundle = fs::read_dir(&folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .find(|path| path.to_string_lossy().contains("-0000000"))
        .unwrap();
    let mut bytes = fs::read(&bundle).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(folder.join("000-flipped"), &bytes).unwrap();
    fs::write(folder.join("000-half"), &bytes[..middle]).unwrap();
    let came = round(&mut to_paris, &tokyo);
    assert_eq!((came.counts.new, came.useless.len()), (5, 4), "{came:?}");
    assert_eq!(round(&mut to_paris, &tokyo).useless.len(), 4);
    assert!(folder.join("000-junk").exists());
    // The sender removes files in its own folder that it cannot read either.
    round(&mut to_tokyo, &paris);
    assert!(!folder.join("000-junk").exists());
}

#[test]
fn peer_sends_and_receives_only_permitted_events() {
    let root = TempDir::new().unwrap();
    prepare(root.path()).unwrap();
    let streams = ["moves", "secrets", "settings"];
    let (paris, tokyo) = (MemoryStore::named("paris", &streams), MemoryStore::named("tokyo", &streams));
    let filter = |patterns: &[&str]| Filter::parse(patterns).unwrap();
    let device =
        LinkConfiguration { push: filter(&["moves"]), pull: filter(&["settings"]), ..LinkConfiguration::all() };
    let mut to_tokyo = by_directory(root.path(), "paris", "tokyo", device);
    let mut to_paris = by_directory(root.path(), "tokyo", "paris", LinkConfiguration::all());
    for (store, stream) in [(&paris, "moves"), (&paris, "secrets"), (&tokyo, "settings"), (&tokyo, "secrets")] {
        store.append(stream, 4, 10);
    }
    for _ in 0..3 {
        round(&mut to_tokyo, &paris);
        round(&mut to_paris, &tokyo);
    }
    assert_eq!((paris.count(), tokyo.count()), (12, 12));
    // Events that the peer may not deliver are rejected, whatever its hello says.
    let strict = LinkConfiguration { pull: filter(&["settings"]), accept: Accept::Own, ..LinkConfiguration::all() };
    let mut careful = by_directory(root.path(), "tokyo", "paris", strict);
    paris.append("moves", 1, 10);
    round(&mut to_tokyo, &paris);
    let refused = round(&mut careful, &tokyo);
    assert!(refused.useless.iter().any(|why| why.contains("does not accept stream")), "{refused:?}");
    assert_eq!(tokyo.count(), 12);
}

#[test]
fn unwanted_bundles_are_withdrawn_and_the_rest_is_rewritten() {
    let root = TempDir::new().unwrap();
    prepare(root.path()).unwrap();
    let [buoy, paris, tokyo] = ["buoy", "paris", "tokyo"].map(|name| MemoryStore::named(name, &["moves"]));
    // Paris had not seen the buoy's events when it wrote these.
    paris.append("moves", 4, 10);
    buoy.append("moves", 3, 10);
    round(&mut by_directory(root.path(), "buoy", "paris", LinkConfiguration::all()), &buoy);
    round(&mut by_directory(root.path(), "paris", "buoy", LinkConfiguration::all()), &paris);
    assert_eq!(paris.count(), 7);
    // Tokyo accepts events of any site, gets them, and then accepts only those of Paris.
    let mut to_tokyo = by_directory(root.path(), "paris", "tokyo", LinkConfiguration::all());
    round(&mut by_directory(root.path(), "tokyo", "paris", LinkConfiguration::all()), &tokyo);
    assert!(round(&mut to_tokyo, &paris).put > 0);
    let own = LinkConfiguration { accept: Accept::Own, ..LinkConfiguration::all() };
    let mut to_paris = by_directory(root.path(), "tokyo", "paris", own);
    let refused = round(&mut to_paris, &tokyo);
    assert!(refused.useless.iter().any(|why| why.contains("that the peer wrote itself")), "{refused:?}");
    for _ in 0..2 {
        round(&mut to_tokyo, &paris);
        round(&mut to_paris, &tokyo);
    }
    assert_eq!(tokyo.count(), 4);
    assert!(round(&mut to_tokyo, &paris).synced);
    // The next event of Paris depends on the buoy's events. It does not wait for them, since they are not sent to
    // Tokyo. Then Tokyo accepts events of any site again.
    paris.append("moves", 1, 10);
    round(&mut to_tokyo, &paris);
    round(&mut to_paris, &tokyo);
    assert_eq!(tokyo.count(), 5);
    to_paris.renew(LinkConfiguration::all());
    for _ in 0..2 {
        round(&mut to_paris, &tokyo);
        round(&mut to_tokyo, &paris);
    }
    round(&mut to_paris, &tokyo);
    equal(&paris, &tokyo);
}

#[test]
fn wrong_name_is_reported_until_the_peer_responds() {
    let root = TempDir::new().unwrap();
    prepare(root.path()).unwrap();
    let (boat, shore) = (MemoryStore::named("boat", &["moves"]), MemoryStore::named("Shore", &["moves"]));
    let meet = |own: &str, peer: &str| by_directory(root.path(), own, peer, LinkConfiguration::all());
    assert_eq!(round(&mut meet("boat", "stick"), &boat).wrong_name, None, "nobody has been there");
    assert!(round(&mut meet("boat", "boat"), &boat).wrong_name.unwrap().contains("is the name of this site"));
    round(&mut meet("Shore", "baot"), &shore);
    let told = |peer: &str| round(&mut meet("boat", peer), &boat).wrong_name.unwrap();
    assert!(told("Shore").contains("\"Shore\" writes bundles for \"baot\""), "{}", told("Shore"));
    let mut right = meet("Shore", "boat");
    round(&mut right, &shore);
    assert!(
        told("stick").contains("there are no bundles from \"stick\", but some from \"Shore\""),
        "{}",
        told("stick")
    );
    assert_eq!(round(&mut meet("boat", "Shore"), &boat).wrong_name, None);
    assert_eq!(round(&mut right, &shore).wrong_name, None);
}

#[test]
fn nothing_is_written_to_an_unmounted_directory() {
    let root = TempDir::new().unwrap();
    let paris = MemoryStore::named("paris", &["moves"]);
    let mut to_tokyo = by_directory(root.path(), "paris", "tokyo", LinkConfiguration::all());
    let fault = to_tokyo.round(&*paris, now_ms()).unwrap_err();
    assert!(matches!(fault, CourierSyncError::Courier(CourierFault::NotMounted { .. })), "{fault}");
    assert_eq!(fs::read_dir(root.path()).unwrap().count(), 0);
}

pub fn by_command(own: &str, peer: &str, command: String, resend: Duration) -> CourierSync {
    let limits = Limits { timeout: Duration::from_secs(10), given_bytes_max: 2 << 20, taken_bytes_max: 64 << 20 };
    let command = Command::new(ExecTarget { command }, own, peer, limits);
    CourierSync::new(peer, Box::new(command), LinkConfiguration::all(), WireLimits::default(), resend)
}

/// Returns a command that uses a file for each direction. Each file is read once and then removed.
pub fn by_boxes(root: &Path, own: &str, peer: &str, then: &str) -> String {
    let root = root.display();
    format!(
        "cat >> {root}/to-{peer}; {then} if [ -f {root}/to-{own} ]; then cat {root}/to-{own}; rm {root}/to-{own}; fi"
    )
}

#[test]
fn command_transport_resends_lost_events() {
    let root = TempDir::new().unwrap();
    let (paris, tokyo) = (MemoryStore::named("paris", &["moves"]), MemoryStore::named("tokyo", &["moves"]));
    let line = |own: &str, peer: &str, then: &str| by_boxes(root.path(), own, peer, then);
    let hour = Duration::from_secs(3_600);
    let mut to_tokyo = by_command("paris", "tokyo", line("paris", "tokyo", ""), hour);
    let mut to_paris = by_command("tokyo", "paris", line("tokyo", "paris", ""), hour);
    for _ in 0..100 {
        paris.append("moves", 10, 3_000);
    }
    tokyo.append("moves", 3, 10);
    for _ in 0..8 {
        round(&mut to_tokyo, &paris);
        round(&mut to_paris, &tokyo);
    }
    equal(&paris, &tokyo);
    assert!(round(&mut to_tokyo, &paris).synced);
    // The command loses a bundle. The peer shows that it was sent again.
    paris.append("moves", 1, 10);
    let mut forgetful = by_command(
        "paris",
        "tokyo",
        line("paris", "tokyo", &format!("rm {}/to-tokyo;", root.path().display())),
        Duration::from_millis(1),
    );
    forgetful.round(&*paris, now_ms()).unwrap();
    round(&mut to_paris, &tokyo);
    assert_eq!(tokyo.count() + 1, paris.count());
    let mut again = by_command("paris", "tokyo", line("paris", "tokyo", ""), Duration::from_millis(1));
    for _ in 0..10 {
        round(&mut again, &paris);
        round(&mut to_paris, &tokyo);
    }
    equal(&paris, &tokyo);
}

/// Only the first hello is news. If the peer misses it, the peer continues from the site's old state.
#[test]
fn wiped_site_repeats_its_hello_when_a_bundle_arrives_early() {
    let root = TempDir::new().unwrap();
    let (paris, tokyo) = (MemoryStore::named("paris", &["moves"]), MemoryStore::named("tokyo", &["moves"]));
    let hour = Duration::from_secs(3_600);
    let by_boxes = |own: &str, peer: &str| by_command(own, peer, by_boxes(root.path(), own, peer, ""), hour);
    let (mut to_tokyo, mut to_paris) = (by_boxes("paris", "tokyo"), by_boxes("tokyo", "paris"));
    paris.append("moves", 1, 10);
    for _ in 0..4 {
        round(&mut to_tokyo, &paris);
        round(&mut to_paris, &tokyo);
    }
    equal(&paris, &tokyo);
    let tokyo = MemoryStore::named("tokyo", &["moves"]);
    let mut to_paris = by_boxes("tokyo", "paris");
    for is_lost in [true, true, false] {
        paris.append("moves", 1, 10);
        round(&mut to_tokyo, &paris);
        assert_eq!(round(&mut to_paris, &tokyo).counts.pending, 1);
        if is_lost {
            fs::remove_file(root.path().join("to-paris")).unwrap();
        }
    }
    for _ in 0..3 {
        round(&mut to_tokyo, &paris);
        round(&mut to_paris, &tokyo);
    }
    equal(&paris, &tokyo);
}

#[test]
fn large_transaction_is_split_across_command_runs() {
    let root = TempDir::new().unwrap();
    let (paris, tokyo) = (MemoryStore::named("paris", &["moves"]), MemoryStore::named("tokyo", &["moves"]));
    paris.append("moves", 150, 50_000);
    paris.append("moves", 1, 10);
    let there = root.path().display();
    // Each run of the command writes its own file.
    let hour = Duration::from_secs(3_600);
    let mut to_tokyo = by_command("paris", "tokyo", format!("cat > {there}/run-$(date +%s%N)"), hour);
    let mut to_paris = by_command("tokyo", "paris", format!("cat > /dev/null; cat {there}/run-*"), hour);
    while round(&mut to_tokyo, &paris).more {}
    assert!(fs::read_dir(root.path()).unwrap().count() > 2);
    round(&mut to_paris, &tokyo);
    equal(&paris, &tokyo);
}

#[test]
fn a_command_that_fails_is_an_error_and_the_next_round_goes_on() {
    let paris = MemoryStore::named("paris", &["moves"]);
    paris.append("moves", 1, 10);
    let mut post = by_command("paris", "tokyo", "echo no carrier >&2; exit 1".to_owned(), Duration::from_secs(1));
    let fault = post.round(&*paris, now_ms()).unwrap_err();
    assert!(fault.to_string().contains("no carrier"), "{fault}");
    let mut post = by_command("paris", "tokyo", "cat > /dev/null; echo rubbish".to_owned(), Duration::from_secs(1));
    let fault = post.round(&*paris, now_ms()).unwrap_err();
    assert!(matches!(fault, CourierSyncError::Courier(CourierFault::InvalidOutput { .. })), "{fault}");
}

/// Terms for a peer that may only deliver its own events.
pub fn its_own() -> LinkConfiguration {
    LinkConfiguration { accept: Accept::Own, ..LinkConfiguration::all() }
}

#[test]
fn new_peer_never_sees_an_effect_before_its_cause() {
    for configuration in [LinkConfiguration::all(), its_own()] {
        let (near, far) = (TempDir::new().unwrap(), TempDir::new().unwrap());
        prepare(near.path()).unwrap();
        prepare(far.path()).unwrap();
        let [a, b, c] = ["a", "b", "c"].map(|name| MemoryStore::named(name, &["moves"]));
        a.append("moves", 1, 10);
        round(&mut by_directory(near.path(), "a", "b", LinkConfiguration::all()), &a);
        assert_eq!(round(&mut by_directory(near.path(), "b", "a", LinkConfiguration::all()), &b).counts.new, 1);
        b.append("moves", 1, 10);
        let mut to_c = by_directory(far.path(), "b", "c", LinkConfiguration::all());
        let mut to_b = by_directory(far.path(), "c", "b", configuration.clone());
        round(&mut to_c, &b);
        let first = round(&mut to_b, &c).counts;
        if configuration.accept == Accept::Any {
            assert_eq!((first.new, first.pending), (0, 1), "the cause is sent after the first hello");
            round(&mut to_c, &b);
            round(&mut to_b, &c);
            equal(&b, &c);
        } else {
            assert_eq!((first.new, first.pending), (1, 0), "this peer may not bring the cause");
        }
    }
}
