//! Progress bars for people at a terminal, and the progress of transfers.
//!
//! Invariants: a bar is drawn only if standard error is a terminal, and never with `--json`. It is removed before any
//! other output.

use std::io::{IsTerminal, Read, Write, stderr};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use gundb_core::phrases::IN_PROGRESS;
use gundb_core::sync::transfer;
use gundb_replication::SharedStore;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use crate::command::Context;
use crate::peers::config::Config;
use crate::progress::Progress;
use crate::site::postgres::connection::{Connection, Value};
use crate::store::transaction::now_ms;

/// Work that takes less time gets no bar.
const AFTER: Duration = Duration::from_millis(300);
const EVERY: Duration = Duration::from_millis(100);
const TRANSFERS_EVERY: Duration = Duration::from_secs(5);

/// Unit of the progress.
#[derive(Debug, Clone, Copy)]
pub enum Counted {
    Bytes,
    /// Events and rows from which a view is built.
    Steps,
    /// The amount of work is unknown.
    Unknown,
}

impl Context {
    /// Runs `work`, and shows a progress bar if it takes long.
    pub fn watched<T>(
        &mut self,
        what: &'static str,
        counted: Counted,
        work: impl FnOnce(&mut Context, &Progress) -> T,
    ) -> T {
        let progress = Progress::default();
        if self.out.is_json() || !stderr().is_terminal() {
            return work(self, &progress);
        }
        std::thread::scope(|scope| {
            let (done, is_done) = channel::<()>();
            let looked_at = progress.clone();
            let drawing = scope.spawn(move || {
                let mut bar = None;
                let mut patience = AFTER;
                while is_done.recv_timeout(patience) == Err(RecvTimeoutError::Timeout) {
                    draw(bar.get_or_insert_with(|| begin(what, counted)), &looked_at);
                    patience = EVERY;
                }
                bar.inspect(ProgressBar::finish_and_clear);
            });
            let value = work(self, &progress);
            drop(done);
            // Wait until the bar is removed, so that further output starts on an empty line.
            let _ = drawing.join();
            value
        })
    }
}

/// Runs an exchange or other work of a site, and prints its progress every few seconds while that changes. These are
/// whole lines, since the exchange prints its results meanwhile.
pub fn with_progress<T>(is_json: bool, read: impl Fn() -> Option<String> + Send, exchange: impl FnOnce() -> T) -> T {
    std::thread::scope(|scope| {
        let (_running, ended) = channel::<()>();
        scope.spawn(move || {
            let mut last = String::new();
            while !is_json && ended.recv_timeout(TRANSFERS_EVERY) == Err(RecvTimeoutError::Timeout) {
                if let Some(message) = read().filter(|message| *message != last && message != transfer::NO_TRANSFER) {
                    let _ = writeln!(stderr(), "{message}");
                    last = message;
                }
            }
        });
        exchange()
    })
}

/// Returns the progress of a database's long work, or else the message of its health check `transfers`.
pub fn progress_of_database(url: &str) -> Option<String> {
    let statement = "
        SELECT coalesce((SELECT string_agg(substr(query, length($1) + 1), '; ') FROM pg_catalog.pg_stat_activity
                          WHERE datname = current_database() AND state = 'active' AND starts_with(query, $1)),
                        (SELECT message FROM gundb.check_health('transfers')))";
    Connection::dial(url, None).ok()?.value(statement, &[Value::Text(IN_PROGRESS)]).ok()
}

/// Returns the message of the health check `transfers` of an edge store, for the peers that it dials.
pub fn transfers_of_store(store: &SharedStore, config: &Config) -> Option<String> {
    let all = Vec::from_iter(config.peers.iter().filter_map(|peer| store.transfers(&peer.name).ok()?));
    Some(transfer::finding(&all, now_ms()).message)
}

fn begin(what: &'static str, counted: Counted) -> ProgressBar {
    let template = match counted {
        Counted::Bytes => "{msg} {wide_bar} {bytes}/{total_bytes} {bytes_per_sec} {eta}",
        Counted::Steps => "{msg} {wide_bar} {human_pos}/{human_len} {per_sec} {eta}",
        Counted::Unknown => "{msg} {spinner} {elapsed}",
    };
    let style = ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar());
    ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr()).with_style(style).with_message(what)
}

fn draw(bar: &ProgressBar, progress: &Progress) {
    let (done, total) = progress.look();
    if total > 0 {
        bar.set_length(total.max(done));
    }
    bar.set_position(done);
    bar.tick();
}

/// A reader that counts its bytes as progress.
pub struct Counting<R> {
    pub input: R,
    pub progress: Progress,
}

impl<R: Read> Read for Counting<R> {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        let bytes = self.input.read(buffer)?;
        self.progress.advance(bytes as u64);
        Ok(bytes)
    }
}
