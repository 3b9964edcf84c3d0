//! Joins a site with the code of an invitation, or restores a key with a recovery code.
//!
//! Invariant: whatever goes wrong, the same call can be made again, or one with another code.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use gundb_replication::SharedStore;
use gundb_transport::url::{PeerUrl, escaped, with_user_of};
use gundb_trust::{Code, Expected, Invite, Joining};

use crate::durable::write_private;
use crate::error::{Error, Kind, Result};
use crate::peers::config::{self, Config, ConfigError};
use crate::peers::contacts;
use crate::peers::error::CommandError;
use crate::peers::peer::{self, Existing, NewPeer};
use crate::peers::sync::{self, Outcome};
use crate::site::postgres::connection::Connection;
use crate::store::{Edge, NewRetention, Options};

/// Options of [`Edge::join`].
#[derive(Debug, Clone)]
pub struct JoinOptions {
    /// Address of the site that made the code, such as `file:///media/stick`. None means the address in the code.
    pub address: Option<String>,
    /// Streams of which only recent events are kept, and for how long. The inviting site keeps the rest.
    pub keep: Vec<(String, Duration)>,
    /// Maximum time for the first exchange.
    pub timeout: Duration,
    /// Options of the store.
    pub store: Options,
}

impl Default for JoinOptions {
    fn default() -> JoinOptions {
        JoinOptions { address: None, keep: Vec::new(), timeout: Duration::from_secs(60), store: Options::default() }
    }
}

/// A code with options that fit it.
pub struct Request<'a> {
    pub code: Code,
    options: &'a JoinOptions,
    address: Option<String>,
    pub retentions: Vec<NewRetention>,
}

impl Request<'_> {
    pub fn new<'a>(code: &str, options: &'a JoinOptions) -> Result<Request<'a>> {
        let mut request = Request { code: code.parse()?, options, address: None, retentions: Vec::new() };
        request.address = request.invite().and_then(|Invite { address, .. }| {
            options.address.as_ref().map(|given| with_user_of(given, address.as_deref())).or(address.clone())
        });
        if let Some((invite, address)) = request.invite().zip(request.address()) {
            let invalid = |error| ConfigError::Url { name: invite.inviter_name.clone(), error };
            PeerUrl::parse(address).map_err(|error| CommandError::from(invalid(error)))?;
        }
        for (stream, keep) in options.keep.iter().cloned() {
            let Some(invite) = request.invite() else {
                return Err(Error::new(Kind::Usage, "--keep requires the invitation of another site")
                    .hint("Omit it, and use gundb stream retain."));
            };
            if request.retentions.iter().any(|other| other.stream == stream) {
                return Err(Error::new(Kind::Usage, format!("--keep names stream \"{stream}\" twice")));
            }
            let kept_by = Some(invite.inviter_name.clone());
            let new = NewRetention { stream, keep: Some(keep), kept_by, keeper_is_peer: true, shrink_views: false };
            request.retentions.push(new);
        }
        Ok(request)
    }

    /// Returns the invitation, unless the code only changes or restores this site's key.
    pub fn invite(&self) -> Option<&Invite> {
        match &self.code {
            Code::Invite(invite) if invite.name != invite.inviter_name => Some(invite),
            _ => None,
        }
    }

    /// Returns the address of the inviting site.
    pub fn address(&self) -> Option<&str> {
        self.address.as_deref()
    }

    /// Opens the store, or creates it with the invited name.
    pub fn open(&self, directory: &Path) -> Result<Edge> {
        match (self.invite().filter(|_| !Edge::is_in(directory)), self.address()) {
            (Some(invite), Some(_)) => Edge::create(directory, &invite.name, self.options.store),
            (Some(invite), None) => {
                let hint = format!("Say how {} is reached, as in --address file:///media/stick", invite.inviter_name);
                Err(Error::new(Kind::Usage, "the code has no address").hint(hint))
            }
            (None, _) => Edge::open(directory, self.options.store),
        }
    }

    /// Joins. Returns the result of the first exchange, if the inviting site is one that this site reaches.
    pub fn join(&self, edge: &Arc<Edge>, directory: &Path) -> Result<Option<Outcome>> {
        // The code may replace a peer that has the keeper's name.
        let check = |new: &NewRetention| edge.check_retention(&NewRetention { kept_by: None, ..new.clone() });
        self.retentions.iter().try_for_each(check)?;
        let joining = edge.decide(|keys| gundb_trust::join(keys, &self.code))?;
        self.retentions.iter().try_for_each(|new| edge.set_retention(new))?;
        let store: SharedStore = edge.clone();
        let Some(joining) = joining else { return Ok(None) };
        let had = edge.clock();
        let mut starts = BTreeMap::new();
        let begun = Instant::now();
        loop {
            let Some(mut outcome) = self.exchange(&store, directory, &joining)? else { return Ok(None) };
            let known = starts.clone();
            starts.extend(edge.start_after_gaps(&had)?);
            if starts == known || begun.elapsed() > self.options.timeout {
                for (stream, start) in starts {
                    let (start, peer) = (start.time_text(), &outcome.peer);
                    outcome.said += &format!(
                        "; stream {stream} starts at {start}, since {peer} has dropped older events, so it takes no expected version"
                    );
                }
                return Ok(Some(outcome));
            }
        }
    }

    /// Fails if the first exchange has.
    pub fn check(&self, outcome: Option<&Outcome>) -> Result<()> {
        let Some((invite, Outcome { is_done: false, said, .. })) = self.invite().zip(outcome) else { return Ok(()) };
        let hint = match invite.has_password && said.contains("password") {
            true => "The password in a code ends with its first use, and with its date. Ask for a new code.",
            false if said.contains("dropped") => {
                "gundb health names the stream, and says how to do without its old events."
            }
            false => "Nothing is lost. When the cause is removed, run the same command again.",
        };
        Err(Error::new(Kind::Differs, format!("cannot join {}: {said}", invite.inviter_name)).hint(hint))
    }

    /// Makes the inviting site a peer, and exchanges events with it.
    fn exchange(&self, store: &SharedStore, directory: &Path, joining: &Joining) -> Result<Option<Outcome>> {
        let Joining { invite, secret, obsolete_peers } = joining;
        let configuration = directory.join(config::FILE_NAME);
        let name = &invite.inviter_name;
        for peer in Config::read(&configuration).map_err(CommandError::from)?.peers {
            if obsolete_peers.contains(&peer.name) {
                peer::drop_peer(&configuration, &peer.name)?;
            }
        }
        let mut login = None;
        if let Some(address) = self.address() {
            if invite.has_password && address.starts_with("postgres") {
                login = Some(Login::new(directory, name, address)?);
            }
            let url = login.as_ref().map_or(address, |login| &login.url);
            let key = Some(Expected::Fingerprint(invite.inviter));
            let new = NewPeer { name, url, push: &[], pull: &[], accept: None, key };
            peer::put(&configuration, &new, Existing::Redirect)?;
        }
        let config = Config::read(&configuration).map_err(CommandError::from)?;
        if config.peers.iter().all(|peer| peer.name != *name) {
            return Ok(None);
        }
        // The admission replaces the code's password, and its answer may be lost: now, or in an earlier attempt.
        let passwords = [invite.password(), invite.own_password(secret)];
        login.iter().try_for_each(|login| login.choose(&passwords[0], &passwords[1]))?;
        let mut outcome = None;
        let names = std::slice::from_ref(name);
        let synced = sync::sync_once(store, Edge::limits(), &config, names, self.options.timeout, |one| {
            contacts::note_sync(directory, one);
            outcome = Some(one.clone());
        });
        let is_done = outcome.as_ref().is_some_and(|outcome| outcome.is_done);
        login.iter().try_for_each(|login| {
            if is_done { login.set(&passwords[1]) } else { login.choose(&passwords[1], &passwords[0]) }
        })?;
        match synced {
            Ok(()) | Err(CommandError::Unsynced { .. }) => Ok(outcome),
            Err(error) => Err(error.into()),
        }
    }
}

/// The password file for the role that an invitation has made.
struct Login {
    /// The peer's URL, which names the file.
    url: String,
    file: PathBuf,
}

impl Login {
    fn new(store: &Path, peer: &str, address: &str) -> Result<Login> {
        let file = store.canonicalize()?.join(format!("{peer}.pgpass"));
        let path = file.to_string_lossy().split('/').map(escaped).collect::<Vec<_>>().join("/");
        Ok(Login { url: format!("{address}{}passfile={path}", if address.contains('?') { '&' } else { '?' }), file })
    }

    fn set(&self, password: &str) -> Result<()> {
        Ok(write_private(&self.file, format!("*:*:*:*:{password}\n").as_bytes())?)
    }

    /// Stores the first password if the server takes it, else the second.
    fn choose(&self, first: &str, second: &str) -> Result<()> {
        self.set(first)?;
        Connection::dial(&self.url, None).map(Connection::close).or_else(|_| self.set(second))
    }
}
