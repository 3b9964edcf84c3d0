//! Adds, lists, moves, pauses and drops peers. The commands change the configuration file, which a running daemon
//! reloads by itself.

use crate::peers::config::{Config, ConfigError, check_name};
use crate::peers::edit::Edit;
use crate::peers::error::CommandError;
use crate::peers::state::Phase;
use crate::peers::{contacts, report};
use crate::site::{ExchangeState, ListedPeer};
use gundb_core::sync::filter::Filter;
use gundb_transport::file::prepare;
use gundb_transport::url::{PeerUrl, with_user};
use gundb_trust::Expected;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

/// Adds a peer, and prepares the directory of a courier. Returns a description for the user.
pub fn add(
    configuration: &Path,
    name: &str,
    url: &str,
    push: &[String],
    pull: &[String],
    accept: Option<&str>,
) -> Result<&'static str, CommandError> {
    put(configuration, &NewPeer { name, url, push, pull, accept, key: None }, Existing::Refuse)
}

/// A peer to add. Empty lists mean the defaults.
#[derive(Debug, Clone, Copy)]
pub struct NewPeer<'a> {
    pub name: &'a str,
    pub url: &'a str,
    pub push: &'a [String],
    pub pull: &'a [String],
    pub accept: Option<&'a str>,
    /// The key that it must have.
    pub key: Option<Expected>,
}

/// Treatment of a peer that has the name of a new one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Existing {
    Refuse,
    Replace,
    /// Change only its URL and its key.
    Redirect,
}

/// Like [`add`], with a key.
pub fn put(configuration: &Path, peer: &NewPeer<'_>, existing: Existing) -> Result<&'static str, CommandError> {
    let NewPeer { name, url, push, pull, accept, key } = *peer;
    check_name(name)?;
    let parsed = PeerUrl::parse(url).map_err(|error| ConfigError::Url { name: name.to_owned(), error })?;
    for patterns in [push, pull] {
        Filter::parse(patterns).map_err(|error| ConfigError::Filter { name: name.to_owned(), error })?;
    }
    let mut edit = Edit::open(configuration)?;
    let exists = existing != Existing::Refuse && edit.set_url(name, url);
    if exists && existing == Existing::Replace {
        edit.drop_peer(name)?;
    }
    if !exists || existing == Existing::Replace {
        edit.add(name, url, push, pull, accept)?;
    }
    key.map(|key| edit.set_key(name, key)).transpose()?;
    let prepared = match &parsed {
        PeerUrl::File(target) => prepare(&target.root)?,
        _ => false,
    };
    edit.save()?;
    Ok(added(prepared))
}

/// Prepares the directory for a courier of a PostgreSQL site if it exists on this machine, since the daemon may run
/// elsewhere. Returns a description for the user.
pub fn prepare_here(url: &str) -> Result<&'static str, CommandError> {
    let prepared = match PeerUrl::parse(url) {
        Ok(PeerUrl::File(target)) if target.root.is_dir() => prepare(&target.root)?,
        // The database reports invalid URLs.
        _ => false,
    };
    Ok(added(prepared))
}

fn added(prepared: bool) -> &'static str {
    if prepared { "added, and its directory prepared" } else { "added" }
}

/// Gives a peer another address. Its key and its filters stay.
pub fn move_peer(configuration: &Path, name: &str, url: &str) -> Result<(), CommandError> {
    let url = moved_url(&Edit::open(configuration)?.url(name)?, url);
    put(configuration, &NewPeer { name, url: &url, push: &[], pull: &[], accept: None, key: None }, Existing::Redirect)
        .map(drop)
}

/// Returns a new URL with the user and the parameters of the old one, unless it has its own or is of another kind. So a
/// device keeps the role and the password file of its invitation.
pub fn moved_url(old: &str, new: &str) -> String {
    /// Parameters that are part of the address.
    const PLACE: [&str; 3] = ["host", "port", "server_name"];
    fn name(parameter: &str) -> &str {
        parameter.split_once('=').map_or(parameter, |(name, _)| name)
    }
    let user = match (PeerUrl::parse(old), old.split_once("://").zip(new.split_once("://"))) {
        (Ok(PeerUrl::Postgres(target)), _) if new.starts_with("postgres") => Some(target.user),
        (Ok(url), Some(((from, _), (to, _)))) if url.is_session() && from == to => None,
        _ => return new.to_owned(),
    };
    let new = user.and_then(|user| with_user(new, &user)).unwrap_or_else(|| new.to_owned());
    let (place, given) = new.split_once('?').unwrap_or((&new, ""));
    let given: Vec<&str> = given.split('&').filter(|parameter| !parameter.is_empty()).collect();
    let stays = |parameter: &&str| {
        !PLACE.contains(&name(parameter)) && given.iter().all(|other| name(other) != name(parameter))
    };
    let kept = old.split_once('?').into_iter().flat_map(|(_, parameters)| parameters.split('&')).filter(stays);
    let parameters: Vec<&str> = given.iter().copied().chain(kept).collect();
    if parameters.is_empty() { place.to_owned() } else { format!("{place}?{}", parameters.join("&")) }
}

/// Pauses or resumes a peer.
pub fn pause(configuration: &Path, name: &str, paused: bool) -> Result<(), CommandError> {
    let mut edit = Edit::open(configuration)?;
    edit.pause(name, paused)?;
    edit.save()?;
    Ok(())
}

/// Sets the key that a peer must have.
pub fn set_key(configuration: &Path, name: &str, key: Expected) -> Result<(), CommandError> {
    let mut edit = Edit::open(configuration)?;
    edit.set_key(name, key)?;
    edit.save()?;
    Ok(())
}

/// Drops a peer. Its events remain.
pub fn drop_peer(configuration: &Path, name: &str) -> Result<(), CommandError> {
    let mut edit = Edit::open(configuration)?;
    edit.drop_peer(name)?;
    edit.expect(name, None)?;
    edit.save()?;
    Ok(())
}

/// Sets the time within which a sign of life is expected of a site, or restores the default.
pub fn expect(configuration: &Path, name: &str, within: Option<Duration>) -> Result<(), CommandError> {
    let mut edit = Edit::open(configuration)?;
    edit.expect(name, within)?;
    edit.save()?;
    Ok(())
}

/// Returns all peers and grants. Includes their status if a daemon is running.
pub fn list(configuration: &Path, report: &Path) -> Result<Vec<ListedPeer>, CommandError> {
    let config = Config::read(configuration)?;
    let told = report::read(report);
    let contacts = contacts::read(report);
    let state_of = |name: &str| told.as_ref()?.get(name).cloned();
    let peers = config.peers.iter().map(|peer| ListedPeer {
        name: Some(peer.name.clone()),
        url: Some(peer.url.clone()),
        push: Some(peer.push.clone()),
        pull: Some(peer.pull.clone()),
        accept: Some(format!("{:?}", peer.accept).to_lowercase()),
        paused: peer.paused,
        key: peer.key.map(|key| key.to_string()),
        last_refusal: contacts.get(&peer.name).filter(|_| told.is_none()).and_then(|contact| contact.refusal.clone()),
        remembered: contacts.get(&peer.name).map(|contact| ExchangeState {
            contact_ms: Some(contact.contact_ms).filter(|contact_ms| *contact_ms > 0),
            known_ms: Some(contact.known_ms),
            expected_ms: config.expect.get(&peer.name).map(|seconds| seconds.saturating_mul(1_000)),
            ..ExchangeState::default()
        }),
        now: state_of(&peer.name),
        ..ListedPeer::default()
    });
    // Persons of the console do not exchange anything.
    let grants = config.grants.iter().filter(|grant| grant.is_peer() || grant.console.is_none()).map(|grant| {
        // The client may not have connected since the daemon started.
        let waiting = ExchangeState { state: Some(Phase::Waiting.name().to_owned()), ..ExchangeState::default() };
        ListedPeer {
            name: Some(grant.name.clone()),
            push: Some(grant.push.clone()),
            pull: Some(grant.pull.clone()),
            accept: Some(format!("{:?}", grant.accept).to_lowercase()),
            peer: Some(grant.is_peer()),
            now: state_of(&grant.name).or(told.is_some().then_some(waiting)),
            ..ListedPeer::default()
        }
    });
    // Invited sites need no grant. They are known here once they have connected, or are expected to.
    let met = told.iter().flatten().filter(|(_, now)| now.site.is_some()).map(|(name, _)| name.clone());
    let earlier = contacts.clone().into_iter().filter(|(_, contact)| contact.is_invited && contact.site.is_some());
    let mut invited: BTreeSet<String> =
        met.chain(earlier.map(|(name, _)| name)).chain(config.expect.keys().cloned()).collect();
    invited.retain(|name| config.link_configuration_of(name).is_none());
    let invited = invited.into_iter().map(|name| ListedPeer {
        invited: true,
        peer: Some(true),
        now: state_of(&name),
        name: Some(name),
        ..ListedPeer::default()
    });
    Ok(peers.chain(grants).chain(invited).collect())
}
