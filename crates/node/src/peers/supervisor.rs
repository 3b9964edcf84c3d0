//! Keeps a daemon in step with the files beside its store: the configuration, the status of peers, their last signs of
//! life, and requests to try a peer at once.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use gundb_core::bundle::WireLimits;
use gundb_replication::SharedStore;

use crate::peers::config::Config;
use crate::peers::contacts::Contacts;
use crate::peers::daemon::{Daemon, DaemonError};
use crate::peers::error::CommandError;
use crate::peers::{nudge, report};

/// Interval at which the configuration file and the peers are checked.
pub const LOOKS_EVERY: Duration = Duration::from_secs(2);

/// Notices changes of a file.
pub struct Watched {
    path: PathBuf,
    changed_at: Option<SystemTime>,
}

impl Watched {
    pub fn new(path: &Path) -> Watched {
        let mut watched = Watched { path: path.to_owned(), changed_at: None };
        watched.has_changed();
        watched
    }

    /// Returns true if the file has changed since the last call.
    pub fn has_changed(&mut self) -> bool {
        let changed_at = std::fs::metadata(&self.path).and_then(|metadata| metadata.modified()).ok();
        std::mem::replace(&mut self.changed_at, changed_at) != changed_at
    }
}

pub struct Supervisor {
    pub daemon: Daemon,
    configuration: PathBuf,
    report: PathBuf,
    contacts: Contacts,
    /// Text of the status file, and the file, which holds its lock while it is open.
    written: Option<(String, File)>,
    /// True if the last write failed, and was logged.
    has_failed: bool,
}

impl Supervisor {
    /// Starts the peers of a configuration file. The daemon does not listen yet.
    pub fn start(
        store: SharedStore,
        limits: WireLimits,
        configuration: &Path,
        report: &Path,
    ) -> Result<Supervisor, CommandError> {
        let config = Config::read(configuration)?;
        // Other processes can then invite, though they cannot write to the store.
        store.own_keys()?;
        let mut supervisor = Supervisor {
            daemon: Daemon::new(store, limits)?,
            configuration: configuration.to_owned(),
            report: report.to_owned(),
            contacts: Contacts::open(report),
            written: None,
            has_failed: false,
        };
        match supervisor.daemon.apply(config) {
            Ok(()) => Ok(supervisor),
            Err(error) => {
                supervisor.daemon.stop();
                Err(error.into())
            }
        }
    }

    /// Reads the configuration file again. If it is invalid, logs that and keeps the previous one.
    pub fn reload(&mut self) {
        let config = Config::read(&self.configuration).map_err(DaemonError::from);
        match config.and_then(|config| self.daemon.apply(config)) {
            Ok(()) => eprintln!("gundb: reloaded {}", self.configuration.display()),
            Err(error) => eprintln!("gundb: {error}; the previous configuration stays in effect"),
        }
    }

    /// Passes on requests, and updates the files. Fails if the daemon has stopped listening.
    pub fn look(&mut self) -> Result<(), CommandError> {
        self.report.parent().into_iter().flat_map(nudge::take).for_each(|name| self.daemon.sync_now(&name));
        self.contacts.update(&self.daemon);
        // An outdated status file does not affect the peers.
        let written = self.write_status().and_then(|()| self.contacts.save(false));
        if let Some(error) = written.as_ref().err().filter(|_| !self.has_failed) {
            eprintln!("gundb: cannot write {} or the contacts beside it: {error}", self.report.display());
        }
        self.has_failed = written.is_err();
        self.daemon.listening_ended().map_or(Ok(()), |why| Err(CommandError::Deaf { why }))
    }

    /// Ends all sessions.
    pub fn stop(mut self) {
        self.contacts.update(&self.daemon);
        let _ = self.contacts.save(true);
        self.daemon.stop();
        let _ = std::fs::remove_file(&self.report);
    }

    /// Writes the status of the peers if it has changed.
    fn write_status(&mut self) -> std::io::Result<()> {
        self.daemon.save_link_states();
        let states = self.daemon.states().all();
        // The peers' threads report errors of the store.
        let to_send_max = self.daemon.to_send_max(&states).unwrap_or_default();
        let text = format!("{:#}\n", report::to_json(&states, &to_send_max));
        if self.written.as_ref().is_none_or(|(written, _)| *written != text) {
            let file = report::leave(&self.report, &text)?;
            self.written = Some((text, file));
        }
        Ok(())
    }
}
