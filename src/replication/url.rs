//! Validation of peer URLs.

use crate::error::{Error, Result, state};
use crate::pg::boundary;
use gundb_transport::url::PeerUrl;

/// Returns whether the worker connects to this URL itself.
pub fn is_dialled(url: &str) -> bool {
    url.starts_with("postgres:") || url.starts_with("postgresql:")
}

/// Parses a URL. The message of an error never repeats a URL that contains a password.
pub fn parse(url: &str) -> Result<PeerUrl> {
    PeerUrl::parse(url).map_err(|why| {
        why.hint().into_iter().fold(Error::new(state::INVALID_PARAMETER, why.to_string()), Error::hint).into()
    })
}

/// Refuses an invalid URL, and says if the server does not dial it.
pub fn check(url: &str) -> Result<()> {
    if matches!(parse(url)?, PeerUrl::Postgres(_)) {
        return Ok(());
    }
    let scheme = url.split(':').next().unwrap_or_default();
    boundary::notice(format!(
        "gundb run must serve this peer, because the server itself does not support {scheme}: URLs"
    ))
}
