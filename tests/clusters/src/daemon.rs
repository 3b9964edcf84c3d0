//! `gundb run` as a process that tests can start, stop and kill.

use crate::machine::Machine;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::{OnceLock, mpsc};
use std::time::{Duration, Instant};

/// Time limit for the start and the end of a daemon, enough for slow machines.
const PATIENCE: Duration = Duration::from_secs(60);

/// A running daemon. Dropping it kills the process.
pub struct Daemon {
    child: Child,
    /// Lines of the standard error.
    lines: mpsc::Receiver<String>,
}

/// Returns the path of the program, which is built at the first use.
pub fn program() -> &'static Path {
    static PROGRAM: OnceLock<PathBuf> = OnceLock::new();
    PROGRAM.get_or_init(|| {
        // `make test` has built it with the tests. A build of this package alone would compile dependencies anew.
        if std::env::var_os("GUNDB_PACKAGES").is_none() {
            let built = Command::new(env!("CARGO")).args(["build", "-q", "-p", "gundb-node"]).status().expect("cargo");
            assert!(built.success(), "gundb cannot be built");
        }
        let test = std::env::current_exe().expect("this program's path");
        // Cargo does not promise how deep in the profile's directory it keeps a test.
        let program = test.ancestors().map(|directory| directory.join("gundb")).find(|program| program.is_file());
        program.unwrap_or_else(|| panic!("there is no gundb in a directory above {}", test.display()))
    })
}

/// Returns a command on a store, which may be the URL of a database.
pub fn command(store: &str, arguments: &[&str]) -> Command {
    let mut command = Command::new(program());
    command.args(["--store", store]).args(arguments);
    command
}

/// Runs a command and returns its output.
pub fn output(store: &str, arguments: &[&str]) -> Output {
    command(store, arguments).output().expect("gundb")
}

impl Daemon {
    /// Starts a daemon and waits until it is running.
    pub fn start(store: &str, arguments: &[&str]) -> Daemon {
        Daemon::begin(command(store, &[&["run"], arguments].concat()))
    }

    /// Starts a daemon on a machine whose clock and disk may fail, and tries again while the disk fails.
    pub fn on(machine: &Machine, store: &str) -> Daemon {
        let until = Instant::now() + PATIENCE;
        loop {
            let mut command = command(store, &["run"]);
            command.envs(machine.environment());
            match Daemon::try_begin(command) {
                Ok(daemon) => return daemon,
                Err(said) => assert!(said.contains("Input/output error") && Instant::now() < until, "{said}"),
            }
        }
    }

    /// Starts a daemon by this command, and waits until it is running.
    pub fn begin(command: Command) -> Daemon {
        Daemon::try_begin(command).unwrap_or_else(|said| panic!("gundb run does not begin: {said}"))
    }

    /// Starts a daemon. If it ends early, returns its standard error.
    fn try_begin(mut command: Command) -> Result<Daemon, String> {
        let mut child = command.stderr(Stdio::piped()).stdout(Stdio::null()).spawn().expect("gundb run");
        let (tell, lines) = mpsc::channel();
        let errors = BufReader::new(child.stderr.take().expect("its errors"));
        std::thread::spawn(move || errors.lines().map_while(Result::ok).try_for_each(|line| tell.send(line)));
        let daemon = Daemon { child, lines };
        match daemon.hear("running") {
            Ok(_) => Ok(daemon),
            Err(said) => Err(said),
        }
    }

    /// Waits for a line that contains `what`, and returns it.
    pub fn until_says(&self, what: &str) -> String {
        self.hear(what).unwrap_or_else(|said| panic!("\"{what}\" is not said, but {said}"))
    }

    /// Returns the next line that contains `what`, or all other output if there is none in time.
    fn hear(&self, what: &str) -> Result<String, String> {
        let (until, mut said) = (Instant::now() + PATIENCE, String::new());
        loop {
            match self.lines.recv_timeout(until.saturating_duration_since(Instant::now())) {
                Ok(line) if line.contains(what) => return Ok(line),
                Ok(line) => {
                    println!("{line}");
                    said += &format!("{line}\n");
                }
                Err(error) => return Err(format!("{said}{error}")),
            }
        }
    }

    /// Stops the daemon, and checks that it exits successfully and soon.
    pub fn stop(self) {
        let took = self.end();
        assert!(took < Duration::from_secs(12), "{took:?}");
    }

    /// Stops the daemon and returns the time that it took. It may wait for a peer that has fallen silent.
    pub fn end(mut self) -> Duration {
        let begun = Instant::now();
        let id = self.child.id().to_string();
        assert!(Command::new("kill").arg(id).status().expect("kill").success());
        let status = self.child.wait().expect("its end");
        assert!(status.success(), "{status}");
        begun.elapsed()
    }

    /// Kills the daemon, as a power failure would.
    pub fn kill(mut self) {
        self.child.kill().expect("kill");
        self.child.wait().expect("its end");
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        self.lines.try_iter().for_each(|line| println!("{line}"));
    }
}
