//! Grants of inbound clients, and their authentication.

use crate::peers::config::{Config, ConfigError, Grant};
use gundb_replication::LinkConfiguration;
use gundb_transport::grpc::{Credentials, Refusal, RefusalKind, Token};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::{PoisonError, RwLock};

/// The current grants.
#[derive(Debug)]
pub struct Grants(RwLock<Vec<AuthorizedClient>>);

/// An authorised client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuthorizedClient {
    /// Grant in the configuration.
    pub grant: Grant,
    /// Link configuration of its sessions as a peer.
    pub configuration: LinkConfiguration,
    token: Option<Token>,
}

impl Grants {
    /// Creates the grants of a configuration. Reads the token files.
    pub fn new(config: &Config) -> Result<Grants, ConfigError> {
        Ok(Grants(RwLock::new(grants(config)?)))
    }

    /// Applies a new configuration. Returns true if a grant has changed.
    pub fn renew(&self, config: &Config) -> Result<bool, ConfigError> {
        let renewed = grants(config)?;
        let mut grants = self.0.write().unwrap_or_else(PoisonError::into_inner);
        let is_other = *grants != renewed;
        *grants = renewed;
        Ok(is_other)
    }

    /// Returns true if any grant allows pages of this origin.
    pub fn has_origin(&self, origin: &str) -> bool {
        let grants = self.0.read().unwrap_or_else(PoisonError::into_inner);
        grants.iter().any(|client| client.grant.origins.iter().any(|allowed| allowed == origin))
    }

    /// Returns the grant for these credentials.
    pub fn authenticate(&self, shown: &Credentials) -> Result<AuthorizedClient, Refusal> {
        let grants = self.0.read().unwrap_or_else(PoisonError::into_inner);
        // Compare with all grants, so that the time taken does not depend on the match.
        let fits = |client: &&AuthorizedClient| {
            let by_token = client.token.is_some() && client.token == shown.token;
            let by_name = client.grant.certificate.as_ref().is_some_and(|name| shown.names.contains(name));
            by_token || by_name
        };
        let found: Vec<&AuthorizedClient> = grants.iter().filter(fits).collect();
        let unknown = || {
            let said = match (&shown.token, shown.names.is_empty()) {
                (None, true) => "it sent neither a token nor a certificate",
                (None, false) => "no grant has a name of its certificate",
                (Some(_), _) => "no grant has its token",
            };
            Refusal::new(RefusalKind::Unknown, said)
        };
        found.first().map(|client| (*client).clone()).ok_or_else(unknown)
    }
}

fn grants(config: &Config) -> Result<Vec<AuthorizedClient>, ConfigError> {
    let client = |grant: &Grant| {
        let token = grant.token_file.as_deref().map(token).transpose()?;
        let token = token.or_else(|| grant.token_hash.as_deref().and_then(Token::of_hash));
        Ok(AuthorizedClient { grant: grant.clone(), configuration: config.link_configuration_of_grant(grant)?, token })
    };
    config.grants.iter().map(client).collect()
}

/// Reads a token from its file. Other users must not be able to read the file; if root owns it, its group may.
fn token(path: &Path) -> Result<Token, ConfigError> {
    let fault =
        |why: String| ConfigError::Wrong { why: format!("cannot use the token_file {}: {why}", path.display()) };
    let metadata = fs::metadata(path).map_err(|error| fault(error.to_string()))?;
    let forbidden = if metadata.uid() == 0 { 0o037 } else { 0o077 };
    if !metadata.is_file() || metadata.mode() & forbidden != 0 {
        return Err(fault("other users can read it; restrict its permissions with chmod 0600".to_owned()));
    }
    let text = fs::read_to_string(path).map_err(|error| fault(error.to_string()))?;
    Token::of_text(&text)
        .ok_or_else(|| fault("it has no token, which is at least 16 letters, digits and signs".to_owned()))
}
