//! The parts that all commands share: the store, the output, warnings, and clocks as arguments.

use std::io::Write;
use std::path::{Path, PathBuf};

use axum::http::Method;
use gundb_core::Hlc;
use gundb_core::milliseconds::duration_text;
use gundb_core::restamp::ahead_ms;
use serde::de::{DeserializeOwned, IgnoredAny};

use crate::command::output::Output;
use crate::error::{Kind, Result};
use crate::http::client::Client;
use crate::site::postgres::Database;
use crate::site::served::Served;
use crate::site::{Site, SiteReader, Task};
use crate::store::transaction::now_ms;
use crate::store::{Edge, Options};

/// Parameters that all commands share.
pub struct Context {
    pub(super) store: PathBuf,
    pub(super) options: Options,
    pub(super) out: Output,
}

impl Context {
    /// Opens the edge store for writing.
    pub(super) fn open(&self) -> Result<Edge> {
        Edge::open(&self.store, self.options)
    }

    /// Opens the edge store for a daemon. Waits while a command has it, but not for another daemon.
    pub(super) fn open_for_daemon(&self) -> Result<Edge> {
        let mut has_told = false;
        loop {
            match self.open() {
                Err(busy) if busy.kind == Kind::Busy && Client::of(&self.store)?.is_none() => {
                    if !std::mem::replace(&mut has_told, true) {
                        self.note("another process has the store open; waiting for it");
                    }
                    std::thread::sleep(crate::peers::supervisor::LOOKS_EVERY);
                }
                opened => return opened,
            }
        }
    }

    /// Opens the edge store for writing, or for reading if another process has it.
    pub(super) fn open_beside_daemon(&self) -> Result<Edge> {
        match self.open() {
            Err(error) if error.kind == Kind::Busy => Edge::open_to_read(&self.store, self.options),
            opened => opened,
        }
    }

    /// Returns the store's URL if it is a PostgreSQL site.
    pub(super) fn url(&self) -> Option<&str> {
        self.store.to_str().filter(|store| store.contains("://"))
    }

    /// Prints a warning about a successful command whose result may surprise the user.
    pub(super) fn warn(&self, warning: &str) {
        let text = match self.out.is_json() {
            true => serde_json::json!({ "warning": warning }).to_string(),
            false => format!("gundb: warning: {warning}"),
        };
        // Ignore errors: there is no other place to report them.
        let _ = writeln!(std::io::stderr(), "{text}");
    }

    /// Prints an informational message on standard error.
    pub(super) fn note(&self, note: &str) {
        self.note_as(serde_json::json!({ "note": note }), note);
    }

    /// Like [`Context::note`], with another document for programs.
    pub(super) fn note_as(&self, document: serde_json::Value, note: &str) {
        let text = match self.out.is_json() {
            true => document.to_string(),
            false => format!("gundb: note: {note}"),
        };
        // Ignore errors: there is no other place to report them.
        let _ = writeln!(std::io::stderr(), "{text}");
    }

    /// Opens the store for writing. If a daemon has it, writes go through the daemon.
    pub(super) fn site(&self) -> Result<Box<dyn Site>> {
        if let Some(url) = self.url() {
            return Ok(Box::new(Database::open(url)?));
        }
        match self.open() {
            Err(busy) if busy.kind == Kind::Busy => Ok(Box::new(Served::open(&self.store, self.options)?.ok_or(busy)?)),
            opened => Ok(Box::new(opened?)),
        }
    }

    /// Like [`Context::site`], but does not check first that a database has the extension.
    pub(super) fn site_unchecked(&self) -> Result<Box<dyn Site>> {
        match self.url() {
            Some(url) => Ok(Box::new(Database::open_unchecked(url)?)),
            None => self.site(),
        }
    }

    /// Opens the store, carries out one task, and returns its result.
    pub(super) fn run_task<T: DeserializeOwned>(&self, task: Task) -> Result<T> {
        task.run(self.site_unchecked()?.as_ref())
    }

    /// Clears the state and the key of a peer. That reads nothing, so it also works beside a lazy daemon.
    pub(super) fn reset_peer(&self, name: &str) -> Result<()> {
        match self.open() {
            // A configuration may be edited without a store.
            Err(error) if error.kind == Kind::NotFound => Ok(()),
            Err(busy) if busy.kind == Kind::Busy => {
                let task = Task::ResetPeer { name: name.to_owned() };
                Client::of(&self.store)?.ok_or(busy)?.call(Method::POST, &["tasks"], &task).map(|_: IgnoredAny| ())
            }
            opened => opened?.reset_peer(name),
        }
    }

    /// Opens the store for reading, also while another process writes to it.
    pub(super) fn read(&self) -> Result<Box<dyn SiteReader>> {
        self.read_other(&self.store)
    }

    /// Opens another store for reading.
    pub(super) fn read_other(&self, store: &Path) -> Result<Box<dyn SiteReader>> {
        match store.to_str().filter(|store| store.contains("://")) {
            Some(url) => Ok(Box::new(Database::open(url)?)),
            None => Ok(Box::new(Edge::open_to_read(store, self.options)?)),
        }
    }
}

/// Prints a warning with a hint on standard error. The command continues.
pub(super) fn warn(context: &Context, message: &str, hint: &str) {
    let text = match context.out.is_json() {
        true => serde_json::json!({ "warning": message, "hint": hint }).to_string(),
        false => format!("gundb: warning: {message}\nhint: {hint}"),
    };
    // Ignore errors: there is no other place to report them.
    let _ = writeln!(std::io::stderr(), "{text}");
}

/// Warns if the site's stamps are so far ahead of the local clock that its peers hold back its events.
pub(super) fn warn_if_ahead(context: &Context, stamp: Hlc) {
    let ahead_ms = ahead_ms(stamp, now_ms());
    if u128::from(ahead_ms) > Edge::DRIFT_MAX.as_millis() {
        let command = if context.url().is_some() { "SELECT gundb.restamp();" } else { "gundb restamp" };
        let message = format!(
            "this site's clock is {} ahead of the system clock, so its new events wait that long at its peers",
            duration_text(ahead_ms)
        );
        warn(
            context,
            &message,
            &format!("If the system clock is correct now, give the events correct times: {command}"),
        );
    }
}

pub(super) fn parse_clock(text: &str) -> Result<gundb_core::Clock, String> {
    text.parse().map_err(|why: gundb_core::ClockTextError| why.to_string())
}
