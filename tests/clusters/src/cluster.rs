//! A PostgreSQL server that tests can create, start, stop, kill and copy.
//!
//! The server listens only on a socket in its own directory, so it needs no port, unless it is started with
//! [`Cluster::listening`]. fsync is off: tests kill processes, not the kernel, which keeps what they wrote.

use crate::machine::Machine;
use crate::postgres::{Postgres, as_server_user, run, server_user};
use crate::session::Session;
use crate::template::{self, create_data_directory};
use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::thread::sleep;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// Time limit for starting or stopping a server.
const PATIENCE: Duration = Duration::from_secs(60);
/// Maximum bytes of a server process's address space, so that a runaway one does not exhaust the machine.
const MEMORY_MAX: u64 = 8 << 30;
/// Lines of the log that a failed test prints.
const LOG_TAIL: usize = 40;

#[derive(Clone, Copy)]
pub enum Stop {
    Fast,
    /// Without a checkpoint, as after a power failure that the kernel survived.
    Immediate,
}

/// A server and its temporary directory, which is deleted with it.
pub struct Cluster {
    postgres: Postgres,
    home: TempDir,
    /// TCP port on 127.0.0.1, if the server listens on one.
    port: Option<u16>,
    /// The simulated clock and disk, if any.
    machine: Option<Arc<Machine>>,
}

impl Cluster {
    /// Starts a new server with gundb preloaded and with these settings.
    pub fn start(postgres: &Postgres, settings: &[(&str, &str)]) -> Cluster {
        Cluster::empty(postgres).begun(settings)
    }

    /// Starts a server with fsync on, whose sites do not report a critical problem to their peers.
    pub fn durable(postgres: &Postgres) -> Cluster {
        Cluster::start(postgres, &[("fsync", "on")])
    }

    /// Starts a server on a machine whose clock and disk may fail, with fsync on.
    pub fn on(machine: Arc<Machine>, postgres: &Postgres, settings: &[(&str, &str)]) -> Cluster {
        let mut cluster = Cluster::empty(postgres);
        cluster.machine = Some(machine);
        cluster.begun(&[settings, &[("fsync", "on")]].concat())
    }

    /// Starts a server that also listens on a free port of 127.0.0.1.
    pub fn listening(postgres: &Postgres, settings: &[(&str, &str)]) -> Cluster {
        let free = std::net::TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr());
        let mut cluster = Cluster::empty(postgres);
        cluster.port = Some(free.expect("a free port").port());
        cluster.begun(settings)
    }

    fn begun(self, settings: &[(&str, &str)]) -> Cluster {
        create_data_directory(&self.postgres, &self.data());
        let base = [("shared_preload_libraries", "gundb"), ("fsync", "off"), ("log_line_prefix", "%m [%p] %d ")];
        let lines: String = base.iter().chain(settings).map(|(name, value)| format!("{name} = '{value}'\n")).collect();
        self.configure(&lines);
        self.launch();
        self
    }

    /// Creates the temporary directory without a data directory, in `GUNDB_HOMES` if that is set.
    fn empty(postgres: &Postgres) -> Cluster {
        let homes = std::env::var_os("GUNDB_HOMES").map_or_else(std::env::temp_dir, PathBuf::from);
        let home = tempfile::Builder::new().prefix("gundb-").tempdir_in(homes).expect("a temporary directory");
        give_to_server_user(home.path());
        Cluster { postgres: postgres.clone(), home, port: None, machine: None }
    }

    pub fn data(&self) -> PathBuf {
        self.home.path().join("data")
    }

    /// Returns a directory that the server's user can write to and that is deleted with the cluster.
    pub fn home(&self) -> &Path {
        self.home.path()
    }

    /// Returns the port of the socket, and of 127.0.0.1 if the server listens there.
    pub fn port(&self) -> u16 {
        self.port.unwrap_or(5432)
    }

    pub fn postgres(&self) -> &Postgres {
        &self.postgres
    }

    /// Appends lines to the configuration. They take effect at the next start.
    pub fn configure(&self, lines: &str) {
        let path = self.data().join("postgresql.conf");
        let before = fs::read_to_string(&path).expect("postgresql.conf");
        fs::write(path, format!("{before}\n{lines}")).expect("postgresql.conf");
    }

    /// Starts the server.
    ///
    /// After a postmaster was killed, its backends may live on for a moment, and no server can start until they are
    /// gone.
    pub fn launch(&self) {
        let until = Instant::now() + PATIENCE;
        loop {
            let address = if self.port.is_some() { "127.0.0.1" } else { "" };
            let socket = format!(
                "-c listen_addresses='{address}' -c unix_socket_directories='{}' -p {}",
                self.home().display(),
                self.port()
            );
            let started = self.pg_ctl("start").args(["-o", &socket, "-l"]).arg(self.log()).status().expect("pg_ctl");
            if started.success() {
                return;
            }
            let in_use = self.log_tail(5).contains("is still in use");
            assert!(
                in_use && Instant::now() < until,
                "the server did not start:\n{}\n{}",
                self.log_tail(LOG_TAIL),
                self.processes()
            );
            sleep(Duration::from_millis(50));
        }
    }

    pub fn stop(&self, mode: Stop) {
        let mode = match mode {
            Stop::Fast => "fast",
            Stop::Immediate => "immediate",
        };
        run(self.pg_ctl("stop").args(["-m", mode]));
    }

    pub fn restart(&self) {
        self.stop(Stop::Fast);
        self.launch();
    }

    /// Promotes a standby.
    pub fn promote(&self) {
        run(&mut self.pg_ctl("promote"));
    }

    /// Kills the postmaster with SIGKILL and waits until it is gone.
    pub fn kill(&self) {
        let Some(postmaster) = self.postmaster() else { panic!("no server is running") };
        kill(postmaster);
    }

    pub fn is_running(&self) -> bool {
        self.postmaster().is_some_and(|postmaster| test_kill_process(postmaster).is_ok())
    }

    /// Returns the process id of the running postmaster.
    fn postmaster(&self) -> Option<Pid> {
        let file = fs::read_to_string(self.data().join("postmaster.pid")).ok()?;
        Pid::from_raw(file.lines().next()?.trim().parse().ok()?)
    }

    /// Describes the processes that run in this data directory, with their stacks if gdb is installed.
    fn processes(&self) -> String {
        let mut told = String::new();
        for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
            let path = entry.path();
            if fs::read_link(path.join("cwd")).is_ok_and(|cwd| cwd == self.data()) {
                let title = fs::read(path.join("cmdline")).unwrap_or_default();
                let pid = entry.file_name();
                let stack =
                    Command::new("gdb").args(["-p".as_ref(), pid.as_os_str()]).args(["-batch", "-ex", "bt"]).output();
                let stack = stack.map(|output| output.stdout).unwrap_or_default();
                told += &format!(
                    "process {pid:?}: {}\n{}\n",
                    String::from_utf8_lossy(&title).replace('\0', " "),
                    String::from_utf8_lossy(&stack)
                );
            }
        }
        told
    }

    fn pg_ctl(&self, action: &str) -> Command {
        let mut command = as_server_user("prlimit");
        command.arg(format!("--as={MEMORY_MAX}")).arg("--").arg(self.postgres.path("pg_ctl"));
        command.arg(action).arg("-D").arg(self.data()).args(["-w", "-s", "-t", "60"]);
        command
            .envs(self.machine.iter().flat_map(|machine| machine.environment()))
            .stdin(std::process::Stdio::null())
            .stdout(std::process::Stdio::null())
            .stderr(std::process::Stdio::null());
        command
    }

    /// Returns a command for a client program, with environment variables that lead to this server.
    pub fn client(&self, program: &str) -> Command {
        let mut command = self.postgres.program(program);
        command
            .env("PGHOST", self.home())
            .env("PGUSER", "postgres")
            .env("PGDATABASE", "postgres")
            .env("PGPORT", self.port().to_string());
        command
    }

    /// Connects to a database, and waits if the server is recovering from a crash.
    pub async fn connect(&self, database: &str) -> Session {
        let until = Instant::now() + PATIENCE;
        loop {
            match self.try_connect(database).await {
                Ok(session) => return session,
                Err(failure) if failure.is_crash() && Instant::now() < until => {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
                Err(failure) => panic!("connecting to {database}: {failure}"),
            }
        }
    }

    pub async fn try_connect(&self, database: &str) -> crate::session::Result<Session> {
        Session::connect(self.home(), self.port(), database).await
    }

    /// Connects to a new database with the extension.
    pub async fn database(&self, name: &str) -> Session {
        let create = format!("CREATE DATABASE \"{name}\" TEMPLATE {}", template::DATABASE);
        self.connect("postgres").await.run(&create).await;
        let session = self.connect(name).await;
        // This starts the worker, as it does in CREATE EXTENSION.
        session.run("SELECT gundb.check_loading()").await;
        session
    }

    /// Copies the data directory of this server, which must be stopped.
    pub fn copy_stopped(&self) -> Cluster {
        assert!(self.postmaster().is_none(), "the server must be stopped before its directory is copied");
        let copy = Cluster::empty(&self.postgres);
        run(as_server_user("cp").arg("-a").arg(self.data()).arg(copy.data()));
        copy
    }

    /// Makes a base backup of this running server, without starting it. `arguments` are passed to pg_basebackup.
    pub fn base_backup(&self, arguments: &[&str]) -> Cluster {
        let copy = Cluster::empty(&self.postgres);
        run(self.client("pg_basebackup").arg("-D").arg(copy.data()).args(["-c", "fast", "--no-sync"]).args(arguments));
        copy
    }

    /// Replaces this server's data directory by that of `copy`. Both servers must be stopped.
    pub fn put_back(&self, copy: Cluster) {
        for cluster in [self, &copy] {
            assert!(cluster.postmaster().is_none(), "a server must be stopped before its directory is changed");
        }
        fs::remove_dir_all(self.data()).expect("the data directory");
        fs::rename(copy.data(), self.data()).expect("the copy's data directory");
    }

    fn log(&self) -> PathBuf {
        self.home().join("log")
    }

    /// Returns the last lines of the server's log.
    pub fn log_tail(&self, lines: usize) -> String {
        let log = fs::read(self.log()).unwrap_or_default();
        let log = String::from_utf8_lossy(&log);
        let all: Vec<&str> = log.lines().collect();
        all[all.len().saturating_sub(lines)..].join("\n")
    }

    /// Returns the first line of the server's log that contains `word`, and the two lines after it.
    pub fn log_at(&self, word: &str) -> String {
        let log = fs::read(self.log()).unwrap_or_default();
        let log = String::from_utf8_lossy(&log);
        let lines: Vec<&str> = log.lines().skip_while(|line| !line.contains(word)).take(3).collect();
        lines.join("\n")
    }

    /// Returns the log lines of a crash that no test caused. PostgreSQL crashes on purpose when the disk fails to sync.
    pub fn own_crash(&self) -> Option<String> {
        let log = fs::read(self.log()).unwrap_or_default();
        let log = String::from_utf8_lossy(&log);
        let lost = |line: &&str| line.contains("PANIC") && line.contains("Input/output error");
        let aborted = self.log_count("terminated by signal 6");
        let what = if self.log_count("terminated by signal 11") > 0 {
            "terminated by signal 11"
        } else if log.lines().any(|line| line.contains("PANIC") && !lost(&line)) {
            "PANIC"
        } else if aborted > log.lines().filter(lost).count() {
            "terminated by signal 6"
        } else {
            return None;
        };
        Some(self.log_at(what))
    }

    /// Counts the occurrences of `word` in the server's log.
    pub fn log_count(&self, word: &str) -> usize {
        let log = fs::read(self.log()).unwrap_or_default();
        String::from_utf8_lossy(&log).matches(word).count()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("--- the end of the log of {} ---\n{}", self.postgres, self.log_tail(LOG_TAIL));
        }
        if self.postmaster().is_some() {
            // The directory is deleted anyway, so it does not matter if a half-dead server cannot be stopped.
            let _ = self.pg_ctl("stop").args(["-m", "immediate"]).status();
        }
    }
}

/// Sends SIGKILL to a process of a server that this test started, and waits until its parent has seen it die. Before
/// that, the server would still begin sessions that it is about to end.
pub fn kill(process: Pid) {
    // The process may have ended in the meantime.
    let _ = kill_process(process, Signal::KILL);
    let until = Instant::now() + PATIENCE;
    while test_kill_process(process).is_ok() {
        assert!(Instant::now() < until, "the killed process does not die");
        sleep(Duration::from_millis(1));
    }
}

pub(crate) fn give_to_server_user(directory: &Path) {
    if let Some(user) = server_user() {
        std::os::unix::fs::chown(directory, Some(user.uid), Some(user.gid)).expect("chown");
    }
}
