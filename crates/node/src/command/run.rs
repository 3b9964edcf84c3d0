//! The daemon: listens, dials and runs couriers until it is stopped.
//!
//! SIGTERM and SIGINT stop it after it has closed all sessions. SIGHUP, or a change of the configuration file, makes it
//! reload the file. If the new configuration is invalid, it reports that and keeps the previous one.

use crate::peers::config::Config;
use crate::peers::contacts::Contacts;
use crate::peers::daemon::{Daemon, DaemonError};
use crate::peers::error::CommandError;
use crate::peers::{nudge, report};
use gundb_core::bundle::WireLimits;
use gundb_replication::SharedStore;
use gundb_transport::grpc::Application;
use std::fs::File;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::Notify;

/// Interval at which the configuration file and the peers are checked.
const LOOKS_EVERY: Duration = Duration::from_secs(2);

/// Reason why the daemon wakes up.
pub(super) enum Woken {
    Stop,
    Reload,
    /// Time for the regular check.
    Look,
}

/// Signals to the daemon, and changes of its configuration file.
pub(super) struct Signals<'a> {
    runtime: tokio::runtime::Runtime,
    stops: Signal,
    interrupts: Signal,
    hangups: Signal,
    configuration: &'a Path,
    wake: Arc<Notify>,
    read_at: Option<SystemTime>,
}

impl Signals<'_> {
    /// Starts to listen for signals.
    pub(super) fn new(configuration: &Path) -> Result<Signals<'_>, DaemonError> {
        let system = |error| DaemonError::System { what: "cannot listen for signals".to_owned(), error };
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_io().enable_time().build().map_err(system)?;
        let (stops, interrupts, hangups) = {
            let _inside = runtime.enter();
            let listen = |kind| signal(kind).map_err(system);
            (listen(SignalKind::terminate())?, listen(SignalKind::interrupt())?, listen(SignalKind::hangup())?)
        };
        let (wake, read_at) = (Arc::new(Notify::new()), changed_at(configuration));
        Ok(Signals { runtime, stops, interrupts, hangups, configuration, wake, read_at })
    }

    /// Returns a handle that wakes the daemon at once.
    pub(super) fn wake(&self) -> Arc<Notify> {
        Arc::clone(&self.wake)
    }

    /// Waits for the next event.
    pub(super) fn next(&mut self) -> Woken {
        let Signals { runtime, stops, interrupts, hangups, wake, .. } = self;
        let woken = runtime.block_on(async {
            tokio::select! {
                _ = stops.recv() => Woken::Stop,
                _ = interrupts.recv() => Woken::Stop,
                _ = hangups.recv() => Woken::Reload,
                () = wake.notified() => Woken::Look,
                () = tokio::time::sleep(LOOKS_EVERY) => Woken::Look,
            }
        });
        let changed = changed_at(self.configuration);
        let is_changed = changed != self.read_at;
        self.read_at = changed;
        if matches!(woken, Woken::Look) && is_changed { Woken::Reload } else { woken }
    }
}

/// Runs until stopped. `serve` returns the service for applications. `ready` is called once everything has started.
pub fn run<A: Application>(
    store: SharedStore,
    limits: WireLimits,
    configuration: &Path,
    report: &Path,
    serve: impl FnOnce(&mut Daemon) -> Result<Arc<A>, DaemonError>,
    ready: impl FnOnce(&Daemon),
) -> Result<(), CommandError> {
    let mut signals = Signals::new(configuration)?;
    let config = Config::read(configuration)?;
    // Other processes can then invite, though they cannot write to the store.
    store.own_keys()?;
    let mut daemon = Daemon::new(store, limits)?;
    daemon.apply(config)?;
    let application = serve(&mut daemon)?;
    daemon.listen(Some(application))?;
    ready(&daemon);
    let (mut left, mut has_failed, mut contacts) = (None, false, Contacts::open(report));
    loop {
        // An outdated status file does not affect the peers.
        contacts.update(&daemon);
        let told = tell(&daemon, report, &mut left).and_then(|()| contacts.save(false));
        if let Some(error) = told.as_ref().err().filter(|_| !has_failed) {
            eprintln!("gundb: cannot write {} or the contacts beside it: {error}", report.display());
        }
        has_failed = told.is_err();
        match signals.next() {
            Woken::Stop => break,
            Woken::Look => {}
            Woken::Reload => {
                let applied =
                    Config::read(configuration).map_err(DaemonError::from).and_then(|config| daemon.apply(config));
                match applied {
                    Ok(()) => eprintln!("gundb: reloaded {}", configuration.display()),
                    Err(error) => eprintln!("gundb: {error}; the previous configuration stays in effect"),
                }
            }
        }
        report.parent().into_iter().flat_map(nudge::take).for_each(|name| daemon.sync_now(&name));
        if let Some(why) = daemon.listening_ended() {
            daemon.stop();
            return Err(CommandError::Deaf { why });
        }
    }
    contacts.update(&daemon);
    let _ = contacts.save(true);
    daemon.stop();
    let _ = std::fs::remove_file(report);
    Ok(())
}

fn changed_at(path: &Path) -> Option<SystemTime> {
    std::fs::metadata(path).and_then(|metadata| metadata.modified()).ok()
}

/// Writes the status of the peers if it has changed, and keeps the file open to hold its lock.
fn tell(daemon: &Daemon, path: &Path, left: &mut Option<(String, File)>) -> std::io::Result<()> {
    let states = daemon.states().all();
    // The peers' threads report errors of the store.
    let to_send_max = daemon.to_send_max(&states).unwrap_or_default();
    let text = format!("{:#}\n", report::to_json(&states, &to_send_max));
    if left.as_ref().is_none_or(|(said, _)| *said != text) {
        let file = report::leave(path, &text)?;
        *left = Some((text, file));
    }
    Ok(())
}
