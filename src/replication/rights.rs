//! Writes grants and peers, and [records](gundb_trust::rights) their changes once any table has scopes.

use crate::catalog::{self, Grant, Peer};
use crate::error::Result;
use crate::pg::boundary;
use crate::replication::keyring;
use gundb_core::phrases::GETS_ALL_SCOPES;
use gundb_core::sync::filter::Filter;
use gundb_trust::rights::{Holder, Rights, RightsChange};

fn record(of: Holder, rights: Option<Rights>) -> Result<()> {
    if !catalog::Feature::Keys.is_installed() || catalog::scoped_tables(None)?.is_empty() {
        return Ok(());
    }
    let change = RightsChange { of, rights };
    keyring::decide(|_| Ok(((), change.record())))
}

/// Records that a role's grant is now this one.
pub fn record_grant(role: &str, before: Option<&Grant>, grant: Option<&Grant>) -> Result<()> {
    if before == grant { Ok(()) } else { record(Holder::Role(role.to_owned()), grant.cloned()) }
}

/// Records the filters of a peer that is new or changed.
pub fn record_peer(before: Option<&Peer>, peer: &Peer) -> Result<()> {
    let rights =
        |peer: &Peer| Rights { push: peer.push.clone(), pull: peer.pull.clone(), accepts_any: peer.accepts_any };
    if before.map(rights) == Some(rights(peer)) {
        return Ok(());
    }
    record(Holder::Peer(peer.name.clone()), Some(rights(peer)))
}

/// Moves the grant of an invitation's role to the invited site, so that a later word about that site replaces it.
/// Returns the rights that have moved.
pub fn fold_grant(name: &str) -> Result<Option<Rights>> {
    let role = format!("gundb_{name}");
    let Some((_, grant)) = catalog::grants()?.into_iter().find(|(other, _)| *other == role) else { return Ok(None) };
    // Dumps have no invitations.
    if catalog::invitation_for(name)?.is_some_and(|code| code.role.as_ref() != Some(&role)) {
        return Ok(None);
    }
    // Terms without any pattern are those of a code that only gives a key.
    let pull = if grant.push.is_empty() && grant.pull.is_empty() { vec!["!*".to_owned()] } else { grant.pull.clone() };
    let moved = Rights { pull, ..grant.clone() };
    let replace = |rights: &mut Rights| *rights = moved.clone();
    let is_invited = keyring::decide(|keys| gundb_trust::rights::change_invited(keys, name, replace))?.is_some();
    if !is_invited && catalog::invitation_for(name)?.is_none() {
        return Ok(None);
    }
    catalog::end_grant(&role)?;
    record_grant(&role, Some(&grant), None).map(|()| Some(moved))
}

/// Warns if a link lets an invited site get all scopes, although its other rights give it only some.
pub fn warn_if_widened(name: &str, before: &[String], now: &[String]) -> Result<()> {
    let [before, now] = [before, now].map(|patterns| Filter::parse(patterns).unwrap_or_default());
    let tables = catalog::scoped_tables(None)?;
    let Some((_, group)) = tables.iter().find(|(_, group)| now.matches_group(group) && !before.matches_group(group))
    else {
        return Ok(());
    };
    let message = format!("{name} now {GETS_ALL_SCOPES} ({group}/*), that is the rows of every site");
    boundary::warning_with_hint(message, "To give it only its own, set push and pull to {*, !*/*, */VALUE}.")
}
