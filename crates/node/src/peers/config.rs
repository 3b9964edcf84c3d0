//! The configuration file: peers to dial, grants for inbound peers, and the listening address. `docs/transports.md`
//! documents it.
//!
//! Invariants: the file contains no secrets, only the names of files that contain them; an unknown property is an error
//! and never ignored.

use gundb_core::limits::is_name;
use gundb_core::report::EXPECTED_MS;
use gundb_core::sync::filter::{Filter, FilterError};
use gundb_core::sync::message::Accept;
use gundb_replication::session::sender::BUNDLE_BYTES;
use gundb_replication::{ConfiguredLink, LinkConfiguration};
use gundb_transport::grpc::Token;
use gundb_transport::url::{PeerUrl, UrlError, host_and_port};
use gundb_trust::Expected;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Name of the file in a store's directory.
pub const FILE_NAME: &str = "gundb.toml";
/// Maximum bytes of the file.
const FILE_BYTES_MAX: u64 = 1 << 20;

#[derive(Debug, Clone, PartialEq, Eq, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Address to listen on. If absent, the site does not listen.
    pub listen: Option<Listen>,
    /// Address at which applications are served by HTTP.
    pub http: Option<Listen>,
    /// Peers that this site dials or reaches by courier.
    #[serde(rename = "peer")]
    pub peers: Vec<Peer>,
    /// Grants for inbound peers.
    #[serde(rename = "grant")]
    pub grants: Vec<Grant>,
    /// Maximum seconds between attempts to reach a peer.
    pub reconnect_max: Option<u64>,
    /// Seconds of silence after which a connection is checked.
    pub keep_alive: Option<u64>,
    /// Seconds within which a sign of life is expected, by the name of a peer, a grant or an invited site.
    pub expect: BTreeMap<String, u64>,
}

/// Address and limits of a listener.
#[derive(Debug, Clone, PartialEq, Eq, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Listen {
    /// Host and port, such as `[::]:4862`.
    pub address: String,
    /// PEM file with the certificate. Without it there is no TLS.
    pub certificate: Option<PathBuf>,
    /// File with the certificate's private key.
    pub key: Option<PathBuf>,
    /// File with the authorities that may sign client certificates.
    pub client_roots: Option<PathBuf>,
    /// True if clients must show a certificate.
    #[serde(default)]
    pub client_certificate_required: bool,
    /// Maximum concurrent sessions.
    pub sessions_max: Option<usize>,
    /// Maximum concurrent connections.
    pub connections_max: Option<usize>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Peer {
    /// Name of the peer at this site. For a courier's directory, it must be the name of the peer's site.
    pub name: String,
    pub url: String,
    /// Patterns of the streams to send.
    #[serde(default = "all")]
    pub push: Vec<String>,
    /// Patterns of the streams to receive.
    #[serde(default = "all")]
    pub pull: Vec<String>,
    /// Authors whose events are accepted.
    #[serde(default)]
    pub accept: Accepts,
    #[serde(default)]
    pub paused: bool,
    /// The key that the peer must have, or its fingerprint. If absent, its first key counts.
    pub key: Option<Expected>,
    /// Maximum bytes of a bundle before compression.
    pub bundle_bytes: Option<u64>,
    /// Level of zstd, or 0 for no compression.
    pub compression: Option<i32>,
    /// For sessions: seconds for which changes are gathered after a small bundle.
    pub gather: Option<u64>,
    /// For couriers: seconds between rounds.
    pub interval: Option<u64>,
    /// For commands: maximum seconds of one run.
    pub timeout: Option<u64>,
    /// For commands: seconds after which unconfirmed events are sent again.
    pub resend: Option<u64>,
}

/// Access for an inbound peer or an application.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Grant {
    pub name: String,
    /// File with the token that the client shows.
    pub token_file: Option<PathBuf>,
    /// BLAKE3 hash of the token, as `gundb grant add` writes it.
    pub token_hash: Option<String>,
    /// Name in the certificate that the client shows.
    pub certificate: Option<String>,
    /// For a PostgreSQL site: role of the client in the database. The role's grants decide what is exchanged.
    pub role: Option<String>,
    /// Patterns of the streams that the client may send.
    #[serde(default = "all")]
    pub push: Vec<String>,
    /// Patterns of the streams that the client may read.
    #[serde(default = "all")]
    pub pull: Vec<String>,
    /// Authors whose events the client may send.
    #[serde(default = "own")]
    pub accept: Accepts,
    /// True if the client may connect as a peer. If absent, it may unless it is a person.
    pub peer: Option<bool>,
    /// True if the client may use the application service: append to streams that it may send, and read those that it
    /// may read.
    #[serde(default)]
    pub application: bool,
    /// True if the application may define the streams that it may send and read, their event types and their views.
    #[serde(default)]
    pub define: bool,
    /// Origins of the web pages that may use this grant, such as `https://till.example`.
    #[serde(default)]
    pub origins: Vec<String>,
    /// Rights of a person in the console. If absent, the client cannot log in there.
    pub console: Option<ConsoleRights>,
}

/// Rights of a person in the console.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ConsoleRights {
    /// May see all pages.
    Look,
    /// May also revert events, settle conflicts, and try again what has failed.
    Work,
    /// May also pause peers, accept what waits, declare streams, invite and revoke.
    Administer,
}

impl Grant {
    /// Returns true if the client may connect as a peer.
    pub fn is_peer(&self) -> bool {
        self.peer.unwrap_or(self.console.is_none())
    }

    fn check(&self) -> Result<(), ConfigError> {
        let wrong = |why: String| Err(ConfigError::Wrong { why: format!("grant \"{}\" {why}", self.name) });
        let credentials = [self.token_file.is_some(), self.token_hash.is_some(), self.certificate.is_some()];
        if credentials.into_iter().filter(|is_given| *is_given).count() != 1 {
            return wrong("needs either a token_file or a certificate, or a token_hash of gundb grant add".to_owned());
        }
        if self.token_hash.as_ref().is_some_and(|hash| Token::of_hash(hash).is_none()) {
            return wrong("has an invalid token_hash: expected 64 hexadecimal digits".to_owned());
        }
        if !self.application && (self.define || !self.origins.is_empty()) {
            return wrong("has define or origins, which need application = true".to_owned());
        }
        match self.origins.iter().find(|origin| !is_origin(origin)) {
            Some(origin) => wrong(format!(
                "has the invalid origin \"{origin}\": write it as browsers do, such as https://till.example or \
                 http://localhost:8000, in lower case and without a path, a pattern or a default port"
            )),
            None => Ok(()),
        }
    }
}

/// Authors whose events are accepted from a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Accepts {
    /// Only the peer itself.
    Own,
    #[default]
    Any,
}

fn all() -> Vec<String> {
    vec!["*".to_owned()]
}

fn own() -> Accepts {
    Accepts::Own
}

/// Error in the configuration.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read or written.
    #[error("cannot use the configuration file {}: {why}", .path.display())]
    File {
        path: PathBuf,
        /// Error of the operating system.
        why: String,
    },
    /// The file is not TOML, or has an unknown or invalid property.
    #[error("cannot parse the configuration file {}: {why}", .path.display())]
    Malformed {
        path: PathBuf,
        /// Description with the position in the file.
        why: String,
    },
    /// The URL of a peer is invalid.
    #[error("peer \"{name}\": {error}")]
    Url {
        /// Name of the peer or grant.
        name: String,
        error: UrlError,
    },
    /// A stream pattern is invalid.
    #[error("peer \"{name}\": {error}")]
    Filter {
        /// Name of the peer or grant.
        name: String,
        error: FilterError,
    },
    /// Any other error.
    #[error("{why}")]
    Wrong {
        /// Complete error message.
        why: String,
    },
}

impl ConfigError {
    /// Returns the next step for the user.
    pub fn hint(&self) -> Option<String> {
        match self {
            ConfigError::Url { error, .. } => error.hint(),
            _ => None,
        }
    }
}

impl Config {
    /// Reads the file. A missing file counts as empty.
    pub fn read(path: &Path) -> Result<Config, ConfigError> {
        match text_of(path)? {
            None => Ok(Config::default()),
            Some(text) => Config::parse(&text, path),
        }
    }

    /// Parses and validates the text of the file at `path`.
    pub fn parse(text: &str, path: &Path) -> Result<Config, ConfigError> {
        let malformed = |error: toml_edit::de::Error| ConfigError::Malformed {
            path: path.to_owned(),
            why: error.to_string().trim_end().to_owned(),
        };
        let config: Config = toml_edit::de::from_str(text).map_err(malformed)?;
        config.check()?;
        Ok(config)
    }

    fn check(&self) -> Result<(), ConfigError> {
        let wrong = |why: String| Err(ConfigError::Wrong { why });
        let mut names = BTreeSet::new();
        for name in self.peers.iter().map(|peer| &peer.name).chain(self.grants.iter().map(|grant| &grant.name)) {
            check_name(name)?;
            if !names.insert(name) {
                return wrong(format!("two peers or grants have the name \"{name}\""));
            }
        }
        for peer in &self.peers {
            peer.url()?;
            self.link_configuration(peer)?;
        }
        for (name, seconds) in &self.expect {
            check_name(name)?;
            if !EXPECTED_MS.contains(&seconds.saturating_mul(1_000)) {
                return wrong(format!("expect: the time of \"{name}\" must be from 1 second to 100 years"));
            }
        }
        for grant in &self.grants {
            self.link_configuration_of_grant(grant)?;
            grant.check()?;
        }
        if let Some(listen) = &self.listen {
            listen.place()?;
            listen.check_tls("listen")?;
        }
        if let Some(http) = &self.http {
            http.check_tls("http")?;
            if http.sessions_max.is_some() {
                return wrong("http: sessions_max belongs to [listen]".to_owned());
            }
        }
        Ok(())
    }

    /// Returns the terms for a peer.
    pub fn link_configuration(&self, peer: &Peer) -> Result<LinkConfiguration, ConfigError> {
        Ok(LinkConfiguration {
            push: filter(&peer.name, &peer.push)?,
            pull: filter(&peer.name, &peer.pull)?,
            accept: peer.accept.into(),
            bundle_bytes_max: peer.bundle_bytes.unwrap_or(BUNDLE_BYTES).clamp(64 << 10, 64 << 20),
            compression: peer.compression.unwrap_or(1).clamp(0, 19),
        })
    }

    /// Returns the terms for an inbound peer. Since the grant is written from the client's perspective, push and pull
    /// are swapped.
    pub fn link_configuration_of_grant(&self, grant: &Grant) -> Result<LinkConfiguration, ConfigError> {
        Ok(LinkConfiguration {
            push: filter(&grant.name, &grant.pull)?,
            pull: filter(&grant.name, &grant.push)?,
            accept: grant.accept.into(),
            bundle_bytes_max: BUNDLE_BYTES,
            compression: 1,
        })
    }

    /// Returns the link configuration of the peer or grant with this name.
    pub fn link_configuration_of(&self, name: &str) -> Option<LinkConfiguration> {
        let peer = self.peers.iter().find(|peer| peer.name == name);
        let grant = || self.grants.iter().find(|grant| grant.name == name);
        peer.map(|peer| self.link_configuration(peer))
            .or_else(|| grant().map(|grant| self.link_configuration_of_grant(grant)))?
            .ok()
    }

    /// Returns the peers and the grants, with their filters.
    pub fn links(&self) -> Result<Vec<ConfiguredLink>, ConfigError> {
        let peers = self.peers.iter().map(|peer| (&peer.name, true, self.link_configuration(peer)));
        let grants = self.grants.iter().map(|grant| (&grant.name, false, self.link_configuration_of_grant(grant)));
        let link = |(name, is_peer, terms): (&String, bool, Result<LinkConfiguration, ConfigError>)| {
            terms.map(|LinkConfiguration { push, pull, .. }| ConfiguredLink { name: name.clone(), is_peer, push, pull })
        };
        peers.chain(grants).map(link).collect()
    }

    /// Returns the maximum pause between attempts to reach a peer.
    pub fn reconnect_max(&self) -> Duration {
        Duration::from_secs(self.reconnect_max.unwrap_or(60).max(1))
    }

    /// Returns the time of silence after which a connection is checked.
    pub fn keep_alive(&self) -> Duration {
        Duration::from_secs(self.keep_alive.unwrap_or(20).max(1))
    }
}

impl Peer {
    /// Returns the pause after a small bundle.
    pub fn gather_ms(&self) -> u64 {
        self.gather.unwrap_or(0).min(gundb_replication::session::GATHER_SECONDS_MAX) * 1_000
    }

    pub fn is_courier(&self) -> bool {
        self.url().is_ok_and(|url| !url.is_session())
    }

    pub fn url(&self) -> Result<PeerUrl, ConfigError> {
        let mut url = PeerUrl::parse(&self.url).map_err(|error| ConfigError::Url { name: self.name.clone(), error })?;
        if let PeerUrl::Grpc(target) = &mut url {
            target.by_key = self.key.is_some();
        }
        Ok(url)
    }

    /// Returns the time between courier rounds.
    pub fn interval(&self) -> Duration {
        let usual = if self.url.starts_with("exec:") { 300 } else { 5 };
        Duration::from_secs(self.interval.unwrap_or(usual).max(1))
    }

    /// Returns the time after which unconfirmed events are sent again.
    pub fn resend(&self) -> Duration {
        Duration::from_secs(self.resend.unwrap_or(3_600).max(1))
    }
}

impl Listen {
    /// Checks the settings of TLS. `table` is the listener's name in the file.
    fn check_tls(&self, table: &str) -> Result<(), ConfigError> {
        let wrong = |why: &str| Err(ConfigError::Wrong { why: format!("{table}: {why}") });
        if self.certificate.is_some() != self.key.is_some() {
            return wrong("certificate and key must be given together");
        }
        if self.certificate.is_none() && self.client_roots.is_some() {
            return wrong(
                "client_roots needs a certificate and a key, because clients show certificates only over TLS",
            );
        }
        if self.client_certificate_required && self.client_roots.is_none() {
            return wrong("client_certificate_required needs client_roots");
        }
        Ok(())
    }

    /// Returns the host and the port.
    pub fn place(&self) -> Result<(String, u16), ConfigError> {
        let port = self.address.trim_start_matches(':');
        if port.bytes().all(|byte| byte.is_ascii_digit()) {
            let port = if port.is_empty() { "4862" } else { port };
            let why = format!(
                "listen: \"{}\" has no host; write \"[::]:{port}\" for all addresses of this machine",
                self.address
            );
            return Err(ConfigError::Wrong { why });
        }
        let wrong = |error: UrlError| ConfigError::Wrong { why: format!("listen: \"{}\": {error}", self.address) };
        host_and_port(&self.address).map_err(wrong)
    }
}

impl From<Accepts> for Accept {
    fn from(accepts: Accepts) -> Accept {
        match accepts {
            Accepts::Own => Accept::Own,
            Accepts::Any => Accept::Any,
        }
    }
}

/// Returns true if a browser could send this text as the origin of a page.
fn is_origin(text: &str) -> bool {
    let Some((scheme, host)) = text.split_once("://") else { return false };
    let is_plain = |part: &str| {
        let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b".-_:[]".contains(&byte);
        !part.is_empty() && part.bytes().all(is_allowed)
    };
    let has_default_port = scheme == "http" && host.ends_with(":80") || scheme == "https" && host.ends_with(":443");
    is_plain(scheme) && is_plain(host) && !has_default_port
}

fn filter(name: &str, patterns: &[String]) -> Result<Filter, ConfigError> {
    Filter::parse(patterns).map_err(|error| ConfigError::Filter { name: name.to_owned(), error })
}

/// Checks the name of a peer by the rules of PostgreSQL sites.
pub fn check_name(name: &str) -> Result<(), ConfigError> {
    if is_name(name) {
        return Ok(());
    }
    let shown: String = name.chars().take(100).collect();
    Err(ConfigError::Wrong {
        why: format!(
            "invalid peer name \"{shown}\": a name has 1 to 63 bytes, contains no control characters and no /, and is \
             not a uuid"
        ),
    })
}

/// Returns the text of the file, or None if it does not exist.
pub(super) fn text_of(path: &Path) -> Result<Option<String>, ConfigError> {
    let fault = |why: String| ConfigError::File { path: path.to_owned(), why };
    match std::fs::metadata(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(fault(error.to_string())),
        Ok(metadata) if metadata.len() > FILE_BYTES_MAX => Err(fault("it is larger than 1 MB".to_owned())),
        Ok(_) => std::fs::read_to_string(path).map(Some).map_err(|error| fault(error.to_string())),
    }
}
