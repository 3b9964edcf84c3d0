//! Streams exchanged with a peer.

use crate::catalog::{self, Grant, Peer};
use crate::error::{Error, Failure, Result, state};
use crate::replication::peer::Options;
use gundb_core::sync::filter::{Filter, FilterError};
use gundb_core::sync::message::Accept;
use gundb_replication::{LinkConfiguration, left_streams, row_security};
use pgrx::pg_sys::{self, Oid};

/// Returns the link configuration for a peer that this site connects to.
pub fn of_peer(peer: &Peer) -> Result<LinkConfiguration> {
    let pull = accepted(&peer.pull, &catalog::left_streams()?)?;
    let push = sent(&peer.push, Some(&peer.name))?;
    configuration(push, pull, peer.accepts_any, Options::parse(&peer.options)?)
}

/// Returns the link configuration for a site that connects as this role. Push and pull are seen from that site. Streams
/// whose row security applies to the role are excluded, because the peer would receive lanes with gaps.
pub fn of_grant(grant: &Grant, role: Oid) -> Result<LinkConfiguration> {
    let (bound, left) = (bound_streams(role)?, catalog::left_streams()?);
    let restricted = |filter| row_security::restrict(filter, &bound).map_err(invalid);
    let (push, pull) = (restricted(sent(&grant.pull, None)?)?, restricted(accepted(&grant.push, &left)?)?);
    configuration(push, pull, grant.accepts_any, Options::default())
}

fn configuration(push: Filter, pull: Filter, accepts_any: bool, options: Options) -> Result<LinkConfiguration> {
    let accept = if accepts_any { Accept::Any } else { Accept::Own };
    let Options { bundle_bytes, compression, .. } = options;
    Ok(LinkConfiguration { push, pull, accept, bundle_bytes_max: bundle_bytes, compression })
}

fn filter(patterns: &[String]) -> Result<Filter> {
    Filter::parse(patterns).map_err(invalid)
}

/// Parses the patterns of outgoing streams. Those of a restored hub may be from before its scopes.
fn sent(patterns: &[String], peer: Option<&str>) -> Result<Filter> {
    let withheld = catalog::groups_after_backup()?.into_iter().map(|group| format!("!{group}/*"));
    within_scopes(&Vec::from_iter(patterns.iter().cloned().chain(withheld)), peer)
}

/// Parses patterns, and excludes the streams that may have rows of other scopes than they match, unless the peer is the
/// hub.
pub fn within_scopes(patterns: &[String], peer: Option<&str>) -> Result<Filter> {
    let filter = filter(patterns)?;
    if filter.is_all() { Ok(filter) } else { filter.within_scopes(&catalog::scoped_tables(peer)?).map_err(invalid) }
}

/// Parses the patterns of incoming streams, and excludes the streams that this site has left.
fn accepted(patterns: &[String], left: &[String]) -> Result<Filter> {
    // Nobody is to create an old stream again, so it is left out as by the configuration.
    let scoped = if left.is_empty() { Vec::new() } else { catalog::scoped_tables(None)? };
    let (old, left): (Vec<_>, Vec<_>) = left.iter().cloned().partition(|name| scoped.iter().any(|it| it.0 == *name));
    let patterns = Vec::from_iter(patterns.iter().cloned().chain(old.iter().map(|name| format!("!{name}"))));
    left_streams::restrict(filter(&patterns)?, &left).map_err(invalid)
}

fn invalid(why: FilterError) -> Failure {
    Error::new(state::INVALID_PARAMETER, "invalid stream pattern in the peer's push or pull list").because(why).into()
}

/// Returns the streams whose row security applies to a role.
pub fn bound_streams(role: Oid) -> Result<Vec<String>> {
    let mut bound = Vec::new();
    for stream in catalog::current_streams()?.with_row_security().iter().filter(|stream| is_bound(stream.table, role)) {
        bound.extend((!catalog::is_hidden_history(stream.table)?).then(|| stream.name.clone()));
    }
    Ok(bound)
}

/// Returns the streams that a role's grant carries and that row security keeps from it, each with that role.
pub fn stopped_streams() -> Result<Vec<(String, String)>> {
    let mut stopped = Vec::new();
    for (name, grant) in catalog::grants()? {
        let Some(role) = catalog::find_role(&name)? else { continue };
        let (push, pull) = (filter(&grant.push)?, filter(&grant.pull)?);
        let carried = bound_streams(role)?.into_iter().filter(|stream| push.matches(stream) || pull.matches(stream));
        stopped.extend(carried.map(|stream| (stream, name.clone())));
    }
    Ok(stopped)
}

fn is_bound(table: Oid, role: Oid) -> bool {
    // SAFETY: a cache lookup; with `noError` it does not fail for row_security = off.
    unsafe { pg_sys::check_enable_rls(table, role, true) == pg_sys::CheckEnableRlsResult::RLS_ENABLED as i32 }
}

/// Returns whether this site accepts the stream from any peer.
pub fn is_taken(name: &str) -> Result<bool> {
    let left = catalog::left_streams()?;
    let peers = catalog::peers()?.into_iter().filter(|peer| !peer.is_paused).map(|peer| peer.pull);
    let grants = catalog::grants()?.into_iter().map(|(_, grant)| grant.push);
    let takes = |is_taken, patterns: Vec<String>| Result::Ok(is_taken || accepted(&patterns, &left)?.matches(name));
    let invited = || super::keyring::read(gundb_trust::pushed_by_invited);
    Ok(peers.chain(grants).try_fold(false, takes)?
        || catalog::Feature::Keys.is_installed() && invited()?.into_iter().try_fold(false, takes)?)
}
