//! Installations of PostgreSQL with gundb. Their programs run as the user that owns the servers.

use std::ffi::OsStr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::LazyLock;
use std::{env, fmt, fs};

/// An installation of PostgreSQL with gundb.
#[derive(Clone, Debug)]
pub struct Postgres {
    version: u32,
    tree: PathBuf,
}

impl Postgres {
    /// Returns PostgreSQL 15: that of `GUNDB_PG15`, or the one in this checkout's target directory.
    pub fn fifteen() -> Postgres {
        Postgres::find(15).expect("GUNDB_PG15 names a PostgreSQL 15 with gundb, or `make setup extension-15` made one")
    }

    /// Returns PostgreSQL 15 with the last release of gundb, which tests/mixed.sh builds.
    pub fn previous() -> Postgres {
        let tree = env::var_os("GUNDB_PREVIOUS").map(|target| Path::new(&target).join("pg/15"));
        let tree = tree.expect("GUNDB_PREVIOUS names what was built of the last release: make test-mixed");
        Postgres { version: 15, tree: fs::canonicalize(tree).expect("a PostgreSQL with the last release") }
    }

    /// Returns all installed versions: 15, and 18 if `GUNDB_PG18` is set.
    pub fn all() -> Vec<Postgres> {
        if let (Ok("quick"), Ok(test)) = (env::var("TIER").as_deref(), env::var("NEXTEST_TEST_NAME")) {
            // Otherwise no tier would run the test with PostgreSQL 18.
            let line = format!("{test}  also 18");
            assert!(include_str!("../quick.txt").lines().any(|listed| listed == line), "quick.txt lacks: {line}");
        }
        let mut all = vec![Postgres::fifteen()];
        all.extend(env::var_os("GUNDB_PG18").and_then(|_| Postgres::find(18)));
        all
    }

    /// Returns the versions on which a test repeats itself: 15, or all if `GUNDB_EVERY_VERSION` is set.
    pub fn repeated() -> Vec<Postgres> {
        if env::var_os("GUNDB_EVERY_VERSION").is_some() { Postgres::all() } else { vec![Postgres::fifteen()] }
    }

    fn find(version: u32) -> Option<Postgres> {
        let private = || Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../target/pg/{version}"));
        let tree = env::var_os(format!("GUNDB_PG{version}")).map_or_else(private, PathBuf::from);
        let tree = fs::canonicalize(tree).ok()?;
        tree.join("bin/postgres").exists().then_some(Postgres { version, tree })
    }

    pub fn version(&self) -> u32 {
        self.version
    }

    /// Returns a command for a program of this PostgreSQL.
    pub fn program(&self, name: &str) -> Command {
        as_server_user(self.path(name))
    }

    /// Returns the path of a program.
    pub fn path(&self, name: &str) -> PathBuf {
        self.tree.join("bin").join(name)
    }
}

impl fmt::Display for Postgres {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PostgreSQL {}", self.version)
    }
}

pub(crate) struct User {
    pub uid: u32,
    pub gid: u32,
    home: String,
}

/// Returns the user postgres if the test runs as root, which PostgreSQL refuses.
pub(crate) fn server_user() -> Option<&'static User> {
    static USER: LazyLock<User> = LazyLock::new(|| {
        let entry = String::from_utf8(run(Command::new("getent").args(["passwd", "postgres"])).stdout).expect("text");
        let fields: Vec<&str> = entry.split(':').collect();
        User { uid: fields[2].parse().expect("a uid"), gid: fields[3].parse().expect("a gid"), home: fields[5].into() }
    });
    rustix::process::geteuid().is_root().then(|| &*USER)
}

/// Returns a command that runs as the servers' user. RUST_BACKTRACE is set on purpose: even then, no message of gundb
/// may contain a backtrace.
pub fn as_server_user(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    if let Some(user) = server_user() {
        command.uid(user.uid).gid(user.gid).env("HOME", &user.home).env("USER", "postgres").env("LOGNAME", "postgres");
    }
    command.env("RUST_BACKTRACE", "1").env("LC_ALL", "C.UTF-8").env("PGTZ", "UTC").current_dir("/");
    command
}

/// Runs a command to its end, and panics if it fails.
pub fn run(command: &mut Command) -> Output {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(
        output.status.success(),
        "{command:?}: {}\n{}{}",
        output.status,
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    output
}
