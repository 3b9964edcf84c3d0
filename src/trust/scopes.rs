//! `grant_scope`, and what an invitation says of the scopes that it gives.

use crate::catalog::{self, Grant, LinkFilters, Peer};
use crate::error::{Error, Result, state};
use crate::pg::attempt::if_possible;
use crate::pg::boundary;
use crate::replication::keyring::{self, decide};
use crate::replication::{delivery, peer, rights};
use crate::sql_function;
use gundb_core::StreamId;
use gundb_core::sync::filter::Filter;
use gundb_core::tracked::scope::ScopeChange;
use gundb_site::scopes::{Groups, Remark};
use gundb_trust::rights::{Rights, change_invited, open_terms, sites_named};
use gundb_trust::{Inviters, Keyring, Terms};
use std::collections::BTreeSet;

sql_function! {
    /// `grant_scope(name, scope, withdraw)`
    fn gundb_grant_scope(call) {
        let (name, value) = (call.required(call.text(0), "name")?, call.required(call.text(1), "scope")?);
        let is_granted = !call.required(call.bool(2), "withdraw")?;
        catalog::lock_secrets()?;
        let groups = groups()?;
        let value = keyring::read(|keys| groups.cast(&keys.definitions_log()?, value))??;
        let change = ScopeChange { value: &value, groups: &groups.names(), is_granted };
        rights::fold_grant(name)?;
        let is_invited = decide(|keys| change_invited(keys, name, |it| change.apply(&mut it.push, &mut it.pull)))?.is_some();
        let (is_peer, has_role) = (change_peer(name, change)?, change_roles(name, change)?);
        if !(is_invited || is_peer || has_role) {
            let error = Error::new(state::UNDEFINED_OBJECT, format!("site \"{name:.100}\" is neither invited nor a peer"));
            return Err(error.hint("gundb.peer_status lists the peers. Call this at the site that has invited it.").into());
        }
        if !is_granted {
            let gives = |grant: &Grant| {
                let mut other = grant.clone();
                change.apply(&mut other.push, &mut other.pull);
                other != *grant
            };
            let roles = catalog::grants()?.into_iter().filter(|(role, grant)| !role.starts_with("gundb_") && gives(grant));
            roles.take(1).try_for_each(|(role, _)| warn_of_open_codes(&role, |other| other == name))?;
        }
        peer::begin_peering()?;
        held()?.and_then(|held| groups.warn_if_empty(&value, &held)).map_or(Ok(()), say)?;
        Ok(call.void())
    }
}

fn groups() -> Result<Groups> {
    keyring::read(|keys| Groups::read(&keys.definitions_log()?))
}

/// Returns the streams that have events here; None while one is locked.
fn held() -> Result<Option<BTreeSet<StreamId>>> {
    if_possible(|| Ok(Some(keyring::read(Keyring::clock)?.origins().map(|(_, stream)| stream).collect())))
}

fn say(remark: Remark) -> Result<()> {
    match remark {
        Remark::Notice(message) => boundary::notice(message),
        Remark::Warning(message, hint) => boundary::warning_with_hint(message, hint),
    }
}

/// Changes the peer that this site dials under a name. Returns false if there is none.
fn change_peer(name: &str, change: ScopeChange) -> Result<bool> {
    let Some(mut peer): Option<Peer> = catalog::find_peer(name)? else { return Ok(false) };
    change.apply(&mut peer.push, &mut peer.pull);
    peer::put(&peer).map(|()| true)
}

/// Changes the grants of the roles as which a site connects. Returns false if there is none.
fn change_roles(name: &str, change: ScopeChange) -> Result<bool> {
    let (links, mut has_role) = (catalog::link_filters()?, false);
    let sites = keyring::read(|keys| sites_named(keys, name))?;
    let is_named = |link: &&LinkFilters| link.site.is_some_and(|site| sites.contains(&site));
    for (role, before) in catalog::grants()? {
        let (own, others): (Vec<&LinkFilters>, _) =
            links.iter().filter(|link| link.role.as_ref() == Some(&role)).partition(is_named);
        if own.is_empty() {
            continue;
        }
        if let Some(other) = others.first() {
            let message = format!("cannot change the scopes of \"{name}\" alone, since it connects as role \"{role}\"");
            let error =
                Error::new(state::WRONG_STATE, message).detail(format!("Site \"{}\" uses that role too.", other.peer));
            return Err(error.hint("Invite the site with an address that names no role.").into());
        }
        if sites.len() > 1 {
            let error = Error::new(state::WRONG_STATE, format!("several sites have the name \"{name}\""));
            return Err(error.hint("Revoke the wrong one, or give the UUID in place of the name.").into());
        }
        warn_of_open_codes(&role, |other| other != name)?;
        let mut grant: Grant = before.clone();
        change.apply(&mut grant.push, &mut grant.pull);
        catalog::set_grant(&role, &grant)?;
        rights::record_grant(&role, Some(&before), Some(&grant))?;
        has_role = true;
    }
    Ok(has_role)
}

/// Warns of the sites that may yet join as a role with a grant. A code does not say which role its address names.
fn warn_of_open_codes(role: &str, is_concerned: impl Fn(&str) -> bool) -> Result<()> {
    for name in catalog::invited_by_line()?.into_iter().filter(|name| is_concerned(name)) {
        let has_role = catalog::invitation_for(&name)?.is_some_and(|code| code.role.is_some());
        if !has_role && keyring::read(|keys| open_terms(keys, &name))?.is_some() {
            let message = format!("if \"{name}\" joins as role \"{role}\", it gets the scopes of that role's grant");
            boundary::warning_with_hint(message, "If so, invite it again with an address that names no role.")?;
        }
    }
    Ok(())
}

/// Gives the scopes in an invitation the form that their column prints.
pub fn cast(terms: &mut Terms) -> Result<()> {
    let groups = groups()?;
    keyring::read(|keys| groups.cast_terms(&keys.definitions_log()?, terms))
}

/// Raises an error if the grant of the role in an invitation's address would give more scopes than the code.
pub fn refuse_wider_role(terms: &Terms, role: &str) -> Result<()> {
    let Some((_, Rights { pull, .. })) = catalog::grants()?.into_iter().find(|(other, _)| other == role) else {
        return Ok(());
    };
    let (granted, invited) = (Filter::parse(&pull).unwrap_or_default(), Filter::parse(&terms.pull).unwrap_or_default());
    let values = pull.iter().filter_map(|pattern| Some(pattern.split_once('/')?.1)).chain(["*"]);
    let groups = groups()?;
    let mut scopes = values.flat_map(|value| groups.names().into_iter().map(move |group| format!("{group}/{value}")));
    let Some(scope) = scopes.find(|scope| granted.matches(scope) && !invited.matches(scope)) else { return Ok(()) };
    Err(Error::new(state::WRONG_STATE, format!("\"{}\" would get {scope} by the grant of role \"{role}\"", terms.name))
        .hint("Leave the role out of the address, so that the site gets a role of its own.")
        .into())
}

/// Says which scopes an invitation gives, and warns if the invited site's events would not get beyond this one.
pub fn describe(terms: &Terms, is_asked: bool) -> Result<()> {
    let groups = groups()?;
    if !groups.names().is_empty() {
        groups.describe(terms, held()?.as_ref(), is_asked).into_iter().try_for_each(say)?;
    }
    let dead_end = || Ok(delivery::peers()?.warn_of_dead_end(terms, &keyring::read(Inviters::read)?));
    if_possible(dead_end)?.map_or(Ok(()), say)
}
