//! The command line, over a store in a file and over a PostgreSQL site.

mod advice;
#[path = "../../../../crates/node/tests/processes/browser.rs"]
mod browser;
mod close;
mod console;
mod console_decisions;
mod console_warnings;
mod delivery;
mod dumps;
mod files;
mod following;
mod gaining;
mod kept;
mod moves;
mod partial_followers;
mod postgres;
mod read_copies;
mod retention;
mod rights;
mod scope_cuts;
mod scopes;
mod script;
mod silence;
mod sites;
mod steps;
mod syncs;
mod undoing;
mod world;
mod years;

use std::io::Write;
use std::process::{Command, Output, Stdio};

/// A store that commands are run on.
pub struct Store {
    pub at: String,
}

impl Store {
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_command"));
        command.arg("--store").arg(&self.at).args(arguments).env("GUNDB_DURABILITY", "lazy").env("TZ", "CET-1");
        command
    }

    pub fn run(&self, arguments: &[&str], input: &str) -> Output {
        let mut child = self.command(arguments);
        let child = child.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        let mut child = child.expect("the command line");
        // A command that needs no input may already have closed it.
        let _ = child.stdin.take().expect("its input").write_all(input.as_bytes());
        child.wait_with_output().expect("its output")
    }

    /// Returns the output of a command that must succeed.
    pub fn says(&self, arguments: &[&str]) -> String {
        let output = self.run(arguments, "");
        let complaint = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{}: {arguments:?}: {complaint}", self.at);
        String::from_utf8(output.stdout).expect("text")
    }

    /// Returns the exit code and the error message of a command that must fail.
    pub fn fails(&self, arguments: &[&str]) -> (i32, String) {
        let output = self.run(arguments, "");
        (output.status.code().expect("a code"), String::from_utf8(output.stderr).expect("text"))
    }
}

/// Replaces everything that differs between stores: dots, stamps, clocks and generated ids.
pub fn masked(text: &str) -> String {
    let mut masked = String::new();
    for piece in text.split_inclusive(['"', ' ', '\n']) {
        let end = piece.len() - usize::from(piece.ends_with(['"', ' ', '\n']));
        let (word, after) = piece.split_at(end);
        let word = match word {
            _ if word.parse::<gundb_core::Dot>().is_ok() => "DOT",
            _ if word.parse::<gundb_core::Hlc>().is_ok() => "HLC",
            _ if word.starts_with("00000000-") => word,
            _ if word.parse::<uuid::Uuid>().is_ok() => "UUID",
            _ => word,
        };
        masked.push_str(word);
        masked.push_str(after);
    }
    masked
}
