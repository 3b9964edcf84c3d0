//! The daemon: listens, dials and runs couriers until it is stopped.
//!
//! SIGTERM and SIGINT stop it after it has closed all sessions. SIGHUP, or a change of the configuration file, makes it
//! reload the file. If the new configuration is invalid, it reports that and keeps the previous one.

use crate::peers::daemon::{Daemon, DaemonError};
use crate::peers::error::CommandError;
use crate::peers::supervisor::{LOOKS_EVERY, Supervisor, Watched};
use gundb_core::bundle::WireLimits;
use gundb_replication::SharedStore;
use gundb_transport::grpc::Application;
use std::path::Path;
use std::sync::Arc;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::Notify;

/// Reason why the daemon wakes up.
pub(super) enum Woken {
    Stop,
    Reload,
    /// Time for the regular check.
    Look,
}

/// Signals to the daemon, and changes of its configuration file.
pub(super) struct Signals {
    runtime: tokio::runtime::Runtime,
    stops: Signal,
    interrupts: Signal,
    hangups: Signal,
    configuration: Watched,
    wake: Arc<Notify>,
}

impl Signals {
    /// Starts to listen for signals.
    pub(super) fn new(configuration: &Path) -> Result<Signals, DaemonError> {
        let system = |error| DaemonError::System { what: "cannot listen for signals".to_owned(), error };
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_io().enable_time().build().map_err(system)?;
        let (stops, interrupts, hangups) = {
            let _inside = runtime.enter();
            let listen = |kind| signal(kind).map_err(system);
            (listen(SignalKind::terminate())?, listen(SignalKind::interrupt())?, listen(SignalKind::hangup())?)
        };
        Ok(Signals {
            runtime,
            stops,
            interrupts,
            hangups,
            configuration: Watched::new(configuration),
            wake: Arc::default(),
        })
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
        let is_changed = self.configuration.has_changed();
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
    let mut supervisor = Supervisor::start(store, limits, configuration, report)?;
    let supervise = || {
        let application = serve(&mut supervisor.daemon)?;
        supervisor.daemon.listen(Some(application))?;
        ready(&supervisor.daemon);
        loop {
            supervisor.look()?;
            match signals.next() {
                Woken::Stop => return Ok(()),
                Woken::Look => {}
                Woken::Reload => supervisor.reload(),
            }
        }
    };
    let ended = supervise();
    supervisor.stop();
    ended
}
