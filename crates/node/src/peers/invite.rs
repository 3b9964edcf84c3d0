//! Invites a device to an edge node, and sets how soon it is expected.

use std::path::Path;
use std::time::Duration;

use gundb_transport::url::PeerUrl;
use gundb_trust::{Code, Expected, Invitation, Terms};

use crate::error::{Error, Kind, Result};
use crate::peers::config::{Accepts, Config, ConfigError, Peer};
use crate::peers::error::CommandError;
use crate::peers::peer::{self, Existing, NewPeer};
use crate::peers::report;
use crate::peers::scopes;
use crate::store::Edge;
use gundb_site::scopes::{Groups, Remark};

/// The arguments of `gundb invite`. None means the default.
#[derive(Debug, Clone, Default)]
pub struct InviteOptions {
    pub name: String,
    pub address: Option<String>,
    pub push: Option<Vec<String>>,
    pub pull: Option<Vec<String>>,
    pub accepts_any: Option<bool>,
    pub valid: Option<Duration>,
}

/// Returns a code, and adds the device as a peer if a courier reaches it. The store may be open for reading only.
pub fn invite(edge: &Edge, configuration: &Path, options: &InviteOptions) -> Result<String> {
    let own = edge.shown().definitions.site_name(edge.site());
    let peers = Config::read(configuration).map_err(CommandError::from)?.peers;
    let present = peers.iter().find(|peer| peer.name == options.name && peer.is_courier());
    let address = options.address.as_deref().or(present.map(|peer| peer.url.as_str())).filter(|_| options.name != own);
    let url = address.map(PeerUrl::parse).transpose();
    let url = url.map_err(|error| CommandError::from(ConfigError::Url { name: options.name.clone(), error }))?;
    if matches!(url, Some(PeerUrl::Postgres(_))) {
        let hint = "Give the address at which gundb run listens, such as grpc://host:4862.";
        return Err(Error::new(Kind::Invalid, "an edge node cannot be reached by a postgres: URL").hint(hint));
    }
    let is_courier = url.is_some_and(|url| !url.is_session());
    let usual_ms = if is_courier { Invitation::VALID_BY_COURIER_MS } else { Invitation::VALID_MS };
    let valid_ms = options.valid.map_or(usual_ms, |valid| valid.as_secs() * 1_000);
    let usual = match present.cloned() {
        Some(Peer { name, push, pull, accept, .. }) => {
            Terms { name, push: pull, pull: push, accepts_any: accept == Accepts::Any }
        }
        None => edge.read_keys(|keys| gundb_trust::usual_terms(keys, &options.name, address.is_some()))?.0,
    };
    let (log, mut terms) = (edge.log()?, usual.with(options.push.clone(), options.pull.clone(), options.accepts_any));
    Groups::read(&log)?.cast_terms(&log, &mut terms)?;
    drop(log);
    let line = address.filter(|_| !is_courier);
    let invite = edge.decide(|keys| gundb_trust::invite(keys, &own, &terms, line, None, valid_ms))?;
    if let Some(url) = address.filter(|_| is_courier) {
        let accept = Some(if terms.accepts_any { "any" } else { "own" });
        let key = Some(Expected::Key(invite.one_time().key()));
        let peer = NewPeer { name: &options.name, url, push: &terms.pull, pull: &terms.push, accept, key };
        peer::put(configuration, &peer, Existing::Replace)?;
    }
    Ok(Code::Invite(invite).reveal())
}

/// Says what the code gives that was just made with these options.
pub(crate) fn remarks(edge: &Edge, options: &InviteOptions) -> Result<Vec<Remark>> {
    let code = edge.invitations()?.into_iter().find(|code| code.terms.name == options.name);
    code.map_or(Ok(Vec::new()), |code| scopes::describe(edge, &code.terms, options.pull.is_some()))
}

/// Sets the time within which a sign of life is expected of a peer or an invited device, or restores the default.
pub fn expect(
    directory: &Path,
    configuration: &Path,
    invitations: impl FnOnce() -> Result<Vec<Invitation>>,
    name: &str,
    within: Option<Duration>,
) -> Result<()> {
    let is_peer = peer::list(configuration, &directory.join(report::FILE_NAME))?
        .iter()
        .any(|peer| peer.name.as_deref() == Some(name));
    if !is_peer && !invitations()?.iter().any(|invitation| invitation.terms.name == name) {
        let hint = "Add it with gundb peer add, or invite it with gundb invite.";
        return Err(Error::new(Kind::NotFound, format!("peer \"{name}\" does not exist")).hint(hint));
    }
    Ok(peer::expect(configuration, name, within)?)
}

// Name up to version 0.3.4.
#[doc(hidden)]
pub use InviteOptions as Wish;
