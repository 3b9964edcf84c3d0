//! Faults of a machine: a damaged file, a full or read-only disk, a clock set to 1970.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::{fs, panic};

use crate::support::{Random, create, every_fold, seed, something};
use gundb_core::{Clock, StreamId};
use gundb_node::{Edge, Kind, Options, Result};
use tempfile::{TempDir, tempdir};

fn gundb(store: &Path, words: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_gundb"));
    command.arg("--store").arg(store).args(words);
    command
}

/// Returns the exit code and the error output.
fn ended(output: &Output) -> (i32, String) {
    (output.status.code().unwrap_or(-1), String::from_utf8_lossy(&output.stderr).into_owned())
}

fn says(mut command: Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {:?}", ended(&output));
    String::from_utf8(output.stdout).unwrap()
}

/// Uses all functions of a store whose file may be damaged.
fn use_all(directory: &Path, random: &mut Random) -> Result<()> {
    let edge = Edge::open(directory, Options::default())?;
    edge.read_stream("s", &Clock::new(), usize::MAX)?;
    edge.verify()?;
    edge.view_rows("v", None)?;
    edge.check_view("v")?;
    edge.append(vec![something(random, "s")], None)?;
    edge.rebuild_view("v")?;
    edge.digest(None)?;
    edge.close()
}

/// Returns true if damage was reported. It must never cause a panic or another kind of error.
fn is_told(directory: &Path, random: &mut Random, damage: &str) -> bool {
    match panic::catch_unwind(panic::AssertUnwindSafe(|| use_all(directory, random))) {
        Err(_) => panic!("{damage}: a panic"),
        Ok(Err(why)) => {
            assert!(matches!(why.kind, Kind::Damaged | Kind::Storage), "{damage}: {:?}: {why}", why.kind);
            true
        }
        Ok(Ok(())) => false,
    }
}

#[test]
fn damaged_file_reads_correctly_or_fails_without_crashing() {
    let mut random = Random(seed());
    let directory = tempdir().unwrap();
    let edge = create(directory.path(), "a");
    edge.create_stream("s", false).unwrap();
    edge.create_view("v", every_fold("s")).unwrap();
    for _ in 0..20 {
        edge.append((0..5).map(|_| something(&mut random, "s")).collect(), None).unwrap();
    }
    edge.close().unwrap();
    let file = directory.path().join("gundb.redb");
    let whole = fs::read(&file).unwrap();
    let mut told = 0;
    for turn in 0..60 {
        let mut bytes = whole.clone();
        let at = random.below(bytes.len() as u64) as usize;
        match turn % 3 {
            // Flip a bit, zero a sector, or truncate the file.
            0 => bytes[at] ^= 1 << random.below(8),
            1 => bytes[at..].iter_mut().take(512).for_each(|byte| *byte = 0),
            _ => bytes.truncate(at),
        }
        fs::write(&file, &bytes).unwrap();
        told += usize::from(is_told(directory.path(), &mut random, &format!("turn {turn} at {at}")));
    }
    assert!(told > 0);
}

#[test]
fn damaged_stream_name_is_reported() {
    let mut random = Random(seed());
    let directory = tempdir().unwrap();
    let edge = create(directory.path(), "a");
    edge.create_stream("s", false).unwrap();
    edge.create_view("v", every_fold("s")).unwrap();
    edge.close().unwrap();
    let file = directory.path().join("gundb.redb");
    let whole = fs::read(&file).unwrap();
    // In the table `stream`, the id is the key. The name is at the end of the value, and the values follow all keys.
    let id = StreamId::of_name("s");
    let mut told = 0;
    for (at, _) in whole.windows(16).enumerate().filter(|(_, bytes)| bytes == id.0.as_bytes()) {
        for name in (at + 16..whole.len().min(at + 100)).filter(|&place| whole[place] == b's') {
            let mut bytes = whole.clone();
            bytes[name] = 0;
            fs::write(&file, &bytes).unwrap();
            told += usize::from(is_told(directory.path(), &mut random, &format!("the byte at {name}")));
        }
    }
    assert!(told > 0);
}

#[test]
fn store_that_was_cut_short_says_so() {
    let directory = tempdir().unwrap();
    let store = directory.path().join("store");
    says(gundb(&store, &["init", "--name", "boat"]));
    let file =
        fs::read_dir(&store).unwrap().flatten().find(|file| file.file_name().to_string_lossy().ends_with(".redb"));
    let (path, whole) = file.map(|file| (file.path(), fs::read(file.path()).unwrap())).unwrap();
    for length in [100, 4096, whole.len() / 2] {
        fs::write(&path, &whole[..length]).unwrap();
        let (_, complaint) = ended(&gundb(&store, &["status"]).output().unwrap());
        assert!(complaint.contains("damaged") && !complaint.contains("buffer"), "{length}: {complaint}");
    }
}

#[test]
fn reader_is_not_refused_while_writers_come_and_go() {
    let directory = tempdir().unwrap();
    let store = directory.path().join("store");
    says(gundb(&store, &["init", "--name", "boat"]));
    std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            for _ in 0..150 {
                let _ = Edge::open(&store, Options::default()).and_then(Edge::close);
            }
        });
        while !writer.is_finished() {
            Edge::open_to_read(&store, Options::default()).unwrap();
        }
    });
}

struct Mounted(TempDir);

impl Mounted {
    /// Mounts a file system of this size. Returns None if mounting is not possible.
    fn new(size: &str) -> Option<Mounted> {
        let directory = tempdir().unwrap();
        let size = format!("size={size}");
        let mount = Command::new("mount").args(["-t", "tmpfs", "-o", &size, "tmpfs"]).arg(directory.path()).output();
        if !mount.is_ok_and(|mount| mount.status.success()) {
            println!("skipped: a file system cannot be mounted here");
            return None;
        }
        Some(Mounted(directory))
    }

    fn store(&self) -> PathBuf {
        self.0.path().join("store")
    }

    fn again(&self, options: &str) {
        let status = Command::new("mount").args(["-o", &format!("remount,{options}")]).arg(self.0.path()).status();
        assert!(status.unwrap().success());
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg(self.0.path()).status();
    }
}

#[test]
fn unwritable_disk_is_reported_and_stays_readable() {
    let Some(disk) = Mounted::new("16m") else { return };
    let store = disk.store();
    says(gundb(&store, &["init", "--name", "boat"]));
    says(gundb(&store, &["stream", "create", "s"]));
    says(gundb(&store, &["append", "s", "A", "--key", "k"]));
    disk.again("ro");
    for words in [["append", "s", "B"].as_slice(), &["stream", "create", "t"], &["compact"]] {
        let (code, complaint) = ended(&gundb(&store, words).output().unwrap());
        assert_eq!(code, 7, "{words:?}: {complaint}");
        assert!(complaint.contains("read-only"), "{words:?}: {complaint}");
    }
    assert_eq!(says(gundb(&store, &["--json", "read", "s"])).lines().count(), 1);
    says(gundb(&store, &["verify"]));
    disk.again("rw");
    says(gundb(&store, &["append", "s", "B"]));
    assert_eq!(says(gundb(&store, &["--json", "read", "s"])).lines().count(), 2);
}

#[test]
fn full_disk_is_reported_and_acknowledged_events_survive() {
    let Some(disk) = Mounted::new("6m") else { return };
    let store = disk.store();
    says(gundb(&store, &["init", "--name", "boat"]));
    says(gundb(&store, &["stream", "create", "s"]));
    let lines = tempdir().unwrap();
    let lines = lines.path().join("lines");
    let line = format!("{{\"type\": \"A\", \"data\": \"{}\"}}\n", "x".repeat(500));
    fs::write(&lines, line.repeat(20_000)).unwrap();
    let append = ["--json", "append", "s", "--batch", "100", "--lines", lines.to_str().unwrap()];
    let output = gundb(&store, &append).output().unwrap();
    let (code, complaint) = ended(&output);
    assert_eq!(code, 7, "{complaint}");
    assert!(complaint.contains("Free some space"), "{complaint}");
    let acknowledged = String::from_utf8(output.stdout).unwrap().lines().count();
    let held = says(gundb(&store, &["--json", "read", "s"])).lines().count();
    assert!(acknowledged > 0 && held >= acknowledged, "{acknowledged} {held}");
    disk.again("size=32m");
    says(gundb(&store, &["append", "s", "B"]));
    says(gundb(&store, &["verify"]));
    assert_eq!(says(gundb(&store, &["--json", "read", "s"])).lines().count(), held + 1);
}

#[test]
fn lazy_append_that_a_full_disk_loses_fails() {
    let Some(disk) = Mounted::new("3m") else { return };
    let (store, directory) = (disk.store(), tempdir().unwrap());
    says(gundb(&store, &["init", "--name", "boat"]));
    says(gundb(&store, &["stream", "create", "s"]));
    let lines = directory.path().join("lines");
    fs::write(&lines, format!("{{\"type\": \"A\", \"data\": \"{}\"}}\n", "x".repeat(900)).repeat(400)).unwrap();
    let append =
        || gundb(&store, &["--durability", "lazy", "append", "s", "--lines", lines.to_str().unwrap()]).output();
    let succeeded = (0..20).take_while(|_| append().unwrap().status.success()).count();
    assert_eq!(says(gundb(&store, &["--json", "read", "s"])).lines().count(), succeeded * 400);
    assert_eq!(ended(&append().unwrap()).0, 7);
}

/// Library that replaces the program's wall clock with one near 1970.
const CLOCK: &str = r#"
#define _GNU_SOURCE
#include <time.h>
#include <unistd.h>
#include <sys/syscall.h>
int clock_gettime(clockid_t id, struct timespec *now) {
    int answer = syscall(SYS_clock_gettime, id, now);
    if (answer == 0 && id == CLOCK_REALTIME) now->tv_sec %= 1000;
    return answer;
}
"#;

#[test]
fn a_clock_at_1970_loses_nothing_and_its_stamps_go_on_ascending() {
    let directory = tempdir().unwrap();
    let (source, library) = (directory.path().join("clock.c"), directory.path().join("clock.so"));
    fs::write(&source, CLOCK).unwrap();
    let compiled = Command::new("cc").args(["-shared", "-fPIC", "-o"]).arg(&library).arg(&source).status();
    if !compiled.is_ok_and(|status| status.success()) {
        println!("skipped: there is no C compiler");
        return;
    }
    fs::set_permissions(&library, fs::Permissions::from_mode(0o755)).unwrap();
    let in_1970 = |store: &Path, words: &[&str]| {
        let mut command = gundb(store, words);
        command.env("LD_PRELOAD", &library);
        says(command)
    };
    let stamps = |store: &Path| -> Vec<String> {
        let events = says(gundb(store, &["--json", "read", "s"]));
        let event = |line: &str| serde_json::from_str::<serde_json::Value>(line).unwrap();
        events.lines().map(|line| event(line)["hlc"].as_str().unwrap().to_owned()).collect()
    };
    let (boat, shore) = (directory.path().join("boat"), directory.path().join("shore"));
    in_1970(&boat, &["init", "--name", "boat"]);
    in_1970(&boat, &["stream", "create", "s"]);
    in_1970(&boat, &["append", "s", "A"]);
    assert!(stamps(&boat)[0].starts_with("1970-01-01T00:"), "{:?}", stamps(&boat));
    says(gundb(&boat, &["append", "s", "B"]));
    // With the clock back at 1970, stamps continue from the last one.
    in_1970(&boat, &["append", "s", "C"]);
    let appended = stamps(&boat);
    assert!(appended.is_sorted() && appended.len() == 3 && !appended[2].starts_with("1970"), "{appended:?}");

    // To a new site with this clock, events from today are from the future. They wait until its clock is correct.
    let bundles = directory.path().join("bundles");
    says(gundb(&boat, &["bundle", "export", bundles.to_str().unwrap()]));
    in_1970(&shore, &["init", "--name", "shore"]);
    for bundle in fs::read_dir(&bundles).unwrap() {
        in_1970(&shore, &["bundle", "import", bundle.unwrap().path().to_str().unwrap()]);
    }
    assert!(in_1970(&shore, &["--json", "pending"]).lines().count() > 0);
    in_1970(&shore, &["stream", "create", "t"]);
    in_1970(&shore, &["append", "t", "A"]);
    // From here on the clock is correct.
    says(gundb(&shore, &["pending", "--retry"]));
    assert_eq!(says(gundb(&shore, &["pending"])).lines().count(), 1);
    assert_eq!(says(gundb(&shore, &["digest", "s"])), says(gundb(&boat, &["digest", "s"])));
    says(gundb(&shore, &["verify"]));
}
