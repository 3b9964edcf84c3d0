//! The last signs of life of an edge node's peers, in a file beside the store, so that a daemon that starts again still
//! knows who is silent. A single sync leaves its result there too, for the health check.
//!
//! Invariant: the file never has a later contact than there was. It may be ten minutes behind.

use crate::durable::{keep_owner, sync_parent};
use crate::peers::daemon::Daemon;
use crate::peers::now_ms;
use crate::peers::state::{PeerState, Phase};
use crate::peers::sync::Outcome;
use gundb_core::report::{PROBE_EVERY_MS, probe_after_ms};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// Name of the file in a store's directory.
const FILE_NAME: &str = "contacts.json";
/// Contacts within one such period are not worth a write.
const PERIOD_MS: u64 = 600_000;

/// The lasting facts about a peer. Times are in milliseconds since 1970.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Contact {
    /// Site of the peer, if it was ever reached.
    pub site: Option<uuid::Uuid>,
    /// Software in its last hello.
    pub software: String,
    /// True if it came without a grant in the configuration.
    pub is_invited: bool,
    /// Time at which this site began to wait for it.
    pub known_ms: u64,
    /// Time of its last sign of life, or 0 if there was none.
    pub contact_ms: u64,
    /// Time in the last hello that a courier has brought, by the peer's clock.
    hello_ms: u64,
    /// Reason why the last exchange was refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refusal: Option<String>,
}

impl Contact {
    /// Takes over what the daemon has heard. A courier's hello counts once, and not for later than now.
    fn learn(&mut self, state: &PeerState, now_ms: u64) {
        if let Some((site, ..)) = &state.site {
            (self.site, self.software) = (Some(site.0), state.software.clone());
        }
        if state.phase == Phase::Connected {
            self.refusal = None;
        } else if state.is_denied && self.refusal.is_none() {
            self.refusal.clone_from(&state.error);
        }
        if state.contact_ms > 0 {
            self.contact_ms = state.contact_ms;
        }
        if state.hello_ms > 0 && std::mem::replace(&mut self.hello_ms, state.hello_ms) != state.hello_ms {
            self.contact_ms = self.contact_ms.max(state.hello_ms).min(now_ms);
        }
    }

    fn rounded(&self) -> Contact {
        Contact { contact_ms: self.contact_ms / PERIOD_MS, ..self.clone() }
    }
}

/// Returns the contacts of the store whose status file has this path; none if they cannot be read.
pub fn read(report: &Path) -> BTreeMap<String, Contact> {
    let bytes = fs::read(report.with_file_name(FILE_NAME)).unwrap_or_default();
    serde_json::from_slice(&bytes).unwrap_or_default()
}

/// Keeps the sign of life of a single sync, and its refusal until one succeeds. A line that is down says nothing either
/// way.
pub(super) fn note_sync(directory: &Path, outcome: &Outcome) {
    let (mut contacts, now_ms) = (Contacts::open(&directory.join(FILE_NAME)), now_ms());
    let contact =
        contacts.known.entry(outcome.peer.clone()).or_insert(Contact { known_ms: now_ms, ..Contact::default() });
    let [contact_ms, hello_ms] = ["contact_ms", "hello_ms"].map(|time| outcome.details[time].as_u64().unwrap_or(0));
    contact.learn(&PeerState { contact_ms, hello_ms, ..PeerState::default() }, now_ms);
    if outcome.is_refused() {
        contact.refusal = Some(format!("at the last sync: {}", outcome.said));
    } else if outcome.is_done {
        contact.refusal = None;
    }
    if let Err(error) = contacts.save(true) {
        eprintln!("gundb: cannot write {}: {error}", contacts.path.display());
    }
}

/// The contacts of a running daemon.
pub(crate) struct Contacts {
    path: PathBuf,
    known: BTreeMap<String, Contact>,
    saved: BTreeMap<String, Contact>,
    probed_ms: u64,
}

impl Contacts {
    pub(crate) fn open(report: &Path) -> Contacts {
        let known = read(report);
        Contacts { path: report.with_file_name(FILE_NAME), saved: known.clone(), known, probed_ms: 0 }
    }

    /// Updates the contacts and the daemon's states from each other, and asks idle sessions for a sign of life.
    pub(crate) fn update(&mut self, daemon: &Daemon) {
        let (now_ms, config, states) = (now_ms(), daemon.config(), daemon.states().all());
        let names: BTreeSet<String> =
            self.known.keys().chain(states.keys()).chain(config.expect.keys()).cloned().collect();
        let may_probe = now_ms.abs_diff(self.probed_ms) >= PROBE_EVERY_MS;
        for name in names {
            let is_configured = config.link_configuration_of(&name).is_some();
            let expected_ms = config.expect.get(&name).map(|seconds| seconds.saturating_mul(1_000));
            let new = Contact { is_invited: !is_configured, known_ms: now_ms, ..Contact::default() };
            let (contact, mut is_quiet) = (self.known.entry(name.clone()).or_insert(new), false);
            contact.is_invited &= !is_configured;
            daemon.states().note(&name, |state| {
                contact.learn(state, now_ms);
                (state.contact_ms, state.expected_ms, state.lasting) =
                    (contact.contact_ms, expected_ms, contact.clone());
                is_quiet =
                    state.phase == Phase::Connected && now_ms.abs_diff(state.contact_ms) > probe_after_ms(expected_ms);
            });
            let is_connecting = states.get(&name).is_some_and(|state| state.sessions > 0);
            if !(is_configured
                || is_connecting
                || expected_ms.is_some()
                || contact.is_invited && contact.site.is_some())
            {
                self.known.remove(&name);
                daemon.states().remove(&name);
            } else if is_quiet && may_probe {
                daemon.probe(&name);
                self.probed_ms = now_ms;
            }
        }
    }

    /// Writes the file if it is too far behind, or with `exactly` if it differs at all.
    pub(crate) fn save(&mut self, exactly: bool) -> io::Result<()> {
        let rounded = |all: &BTreeMap<String, Contact>| -> Vec<_> {
            all.iter().map(|(name, contact)| (name.clone(), contact.rounded())).collect()
        };
        if self.known == self.saved || !exactly && rounded(&self.known) == rounded(&self.saved) {
            return Ok(());
        }
        let unfinished = self.path.with_extension("json.unfinished");
        let mut file = File::create(&unfinished)?;
        keep_owner(&self.path, &file);
        file.write_all(&serde_json::to_vec_pretty(&self.known)?)?;
        file.sync_all()?;
        fs::rename(&unfinished, &self.path)?;
        sync_parent(&self.path)?;
        self.saved.clone_from(&self.known);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hello_that_stays_on_the_medium_counts_once_even_if_its_clock_is_ahead() {
        let mut contact = Contact::default();
        let mut read_at = |hello_ms, now_ms| {
            contact.learn(&PeerState { hello_ms, ..PeerState::default() }, now_ms);
            contact.contact_ms
        };
        assert_eq!([read_at(10, 50), read_at(10, 60), read_at(5, 70)], [10, 10, 10]);
        assert_eq!([read_at(900, 80), read_at(900, 90), read_at(901, 100)], [80, 80, 100]);
    }
}
