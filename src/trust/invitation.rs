//! `invite`, `join`, `recovery_code` and `site_key`.

use crate::catalog::{self, Peer};
use crate::error::{Error, Result, state};
use crate::log::consumer::interval_ms;
use crate::log::run;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::boundary;
use crate::pg::call::ret;
use crate::replication::keyring::{self, decide};
use crate::replication::link_configuration;
use crate::replication::rights;
use crate::replication::{peer, url};
use crate::settings;
use crate::sql_function;
use crate::state::transaction;
use crate::trust::scopes;
use gundb_core::definitions::TABLE_SCOPED;
use gundb_core::limits::NAME_BYTES_MAX;
use gundb_transport::url::{PeerUrl, with_user, with_user_of};
use gundb_trust::{Code, Denial, Expected, Invitation, Invite, Joining, Namesake, Terms, password_verifier};

/// Maximum validity of a code: a hundred years.
const VALID_MS_MAX: u64 = 36_500 * Invitation::VALID_MS;

sql_function! {
    /// `invite(name, address, push, pull, accept, valid)`
    fn gundb_invite(call) {
        let name = call.required(call.text(0), "name")?;
        peer::check_name(name)?;
        // The code is the newer word.
        let granted = rights::fold_grant(name)?;
        let (terms, address) = usual(name, call.text(1))?;
        let terms = granted.into_iter().fold(terms, Terms::with_rights);
        let (push, pull) = (peer::patterns(call, 2, "push")?, peer::patterns(call, 3, "pull")?);
        let is_asked = pull.is_some();
        let mut terms = terms.with(push, pull, peer::accepts_any(call, 4)?);
        scopes::cast(&mut terms)?;
        let valid_ms = call.arg(5).map(|valid| interval_ms(Some(valid), "valid")).transpose()?;
        let invite = invite(terms.clone(), address, valid_ms.map(i64::unsigned_abs))?;
        if invite.name != invite.inviter_name {
            scopes::describe(&terms, is_asked)?;
        }
        Ok(ret::text(&Code::Invite(invite).reveal()))
    }
}

fn is_courier(url: &str) -> bool {
    PeerUrl::parse(url).is_ok_and(|url| !url.is_session())
}

/// Returns the default terms for a name, and the address that is given or the default one.
fn usual(name: &str, address: Option<&str>) -> Result<(Terms, Option<String>)> {
    let address = address.map(str::to_owned);
    if let Some(Peer { name, url, push, pull, accepts_any, .. }) = catalog::find_peer(name)?
        && is_courier(&url)
    {
        return Ok((Terms { name, push: pull, pull: push, accepts_any }, address.or(Some(url))));
    }
    let (terms, is_only_key) = keyring::read(|keys| gundb_trust::usual_terms(keys, name, address.is_some()))?;
    Ok((terms, address.or_else(settings::address).filter(|address| !address.is_empty() && !is_only_key)))
}

fn invite(mut terms: Terms, address: Option<String>, valid_ms: Option<u64>) -> Result<Invite> {
    let own = catalog::name_of_site(&run::site()?)?;
    if terms.name == own {
        return decide(|keys| gundb_trust::invite(keys, &own, &terms, None, None, Invitation::VALID_MS));
    }
    if terms.pull.iter().any(|pattern| pattern == "!*/*")
        && !catalog::tracked_tables()?.is_empty()
        && catalog::defined_keys(TABLE_SCOPED)?.is_empty()
    {
        let hint = "Tables get scopes from the option scope of gundb.track_schema().";
        crate::pg::boundary::warning_with_hint(format!("no table has scopes, so {} gets all rows", terms.name), hint)?;
    }
    // Through an old stream, a new site could write any scope.
    if !catalog::scoped_tables(None)?.is_empty() && catalog::link_filters()?.iter().all(|link| link.peer != terms.name)
    {
        terms.push = link_configuration::within_scopes(&terms.push, None)?.patterns().map(str::to_owned).collect();
    }
    let present = catalog::find_peer(&terms.name)?;
    let role = format!("gundb_{}", terms.name);
    let as_role = address.as_deref().and_then(|address| with_user(address, &role));
    if as_role.is_some() && role.len() > NAME_BYTES_MAX {
        return Err(Error::new(state::NAME_TOO_LONG, format!("role name \"{role}\" is too long")).into());
    }
    let (role, address) = (as_role.is_some().then_some(role.as_str()), as_role.or(address));
    if let Some(PeerUrl::Postgres(target)) = address.as_deref().map(url::parse).transpose()? {
        scopes::refuse_wider_role(&terms, &target.user)?;
    }
    let (courier, line) =
        (address.as_ref().filter(|url| is_courier(url)), address.as_ref().filter(|url| !is_courier(url)));
    let usual_ms = if courier.is_some() { Invitation::VALID_BY_COURIER_MS } else { Invitation::VALID_MS };
    let valid_ms = valid_ms.unwrap_or(usual_ms).min(VALID_MS_MAX);
    let invite = decide(|keys| gundb_trust::invite(keys, &own, &terms, line.map(String::as_str), role, valid_ms))?;
    warn_of_namesakes(&terms.name)?;
    if let Some(role) = role {
        create_role(role, &invite)?;
    }
    if let Some(url) = courier {
        let Terms { name, push, pull, accepts_any } = terms;
        let options = peer::with_key(present.as_ref(), Expected::Key(invite.one_time().key()));
        peer::put(&Peer { name, url: url.clone(), push: pull, pull: push, accepts_any, options, is_paused: false })?;
    }
    peer::begin_peering().map(|()| invite)
}

fn warn_of_namesakes(name: &str) -> Result<()> {
    for Namesake { site, warning } in keyring::read(|keys| gundb_trust::namesakes(keys, name))? {
        let hint = format!("If that device replaces it, run SELECT gundb.revoke_site('{site}');");
        boundary::report(pgrx::PgLogLevel::WARNING, Error::new(b"01000", warning).hint(hint))?;
    }
    Ok(())
}

fn create_role(role: &str, invite: &Invite) -> Result<()> {
    if !catalog::create_invited_role(role, &password_verifier(&invite.password()), &invite.name)? {
        return Err(Error::new(state::DUPLICATE_OBJECT, format!("role \"{role}\" already exists"))
            .detail("It was not made by an invitation to this database.")
            .hint("Drop the role, choose another name for the device, or name a role in the address.")
            .into());
    }
    let is_local = |host: &str| host.starts_with('/') || ["localhost", "127.0.0.1", "::1"].contains(&host);
    let is_remote = match invite.address.as_deref().map(url::parse).transpose()? {
        Some(PeerUrl::Postgres(target)) => !target.hosts.iter().all(|host| is_local(&host.name)),
        _ => false,
    };
    // Only superusers can read the file.
    if is_remote && let Ok(Some(database)) = attempt(LockTimeout::Short, || catalog::missing_hba_line(role))? {
        let (database, role) = (catalog::quote_identifier(&database), catalog::quote_identifier(role));
        boundary::notice_with_hint(
            format!("no line of pg_hba.conf lets role {role} in from other machines"),
            format!("Add \"host {database} {role} all scram-sha-256\", then run SELECT pg_reload_conf();"),
        )?;
    }
    Ok(())
}

sql_function! {
    /// `join(code, address)`
    fn gundb_join(call) {
        catalog::conceal_statement(c"SELECT gundb.join(...)");
        let code: Code = call.required(call.text(0), "code")?.parse()?;
        let of_code = if let Code::Invite(invite) = &code { invite.address.as_deref() } else { None };
        let address = call.text(1).map(|address| with_user_of(address, of_code));
        address.as_deref().map(url::check).transpose()?;
        let warning = keyring::read(|keys| gundb_trust::recovery_warning(keys, &code))?;
        if let Some(joining) = decide(|keys| gundb_trust::join(keys, &code))? {
            add_inviter(&joining, address.as_deref())?;
        } else if matches!(code, Code::Recovery(..)) {
            restore_passwords()?;
        }
        if let Some(warning) = warning {
            boundary::warning_with_hint(warning, "Give each peer that stays silent a new code from gundb.invite.")?;
        }
        // Sessions begin again, with the new key or the request.
        transaction::with(|t| t.peers_changed = true);
        Ok(call.void())
    }
}

/// Gives a restored site the passwords of the roles that invitations have made for it.
fn restore_passwords() -> Result<()> {
    let role = format!("gundb_{}", catalog::name_of_site(&run::site()?)?);
    for Peer { name, url, .. } in catalog::peers()? {
        if let Ok(PeerUrl::Postgres(target)) = PeerUrl::parse(&url)
            && (target.user == role && target.passfile.is_none() && catalog::peer_secret(&name)?.is_none())
            && let Some(password) = keyring::read(|keys| gundb_trust::invited_password(keys, &name))?
        {
            catalog::set_peer_secret(&name, Some(&password))?;
        }
    }
    Ok(())
}

fn add_inviter(Joining { invite, secret, obsolete_peers }: &Joining, address: Option<&str>) -> Result<()> {
    obsolete_peers.iter().try_for_each(|peer| catalog::delete_peer(peer))?;
    let name = &invite.inviter_name;
    let Some(url) = address.or(invite.address.as_deref()) else {
        if catalog::peers()?.is_empty() && catalog::grants()?.is_empty() && !catalog::has_invited()? {
            let hint =
                format!("Say how \"{name}\" is reached, as in SELECT gundb.join('CODE', 'file:///media/stick');");
            return Err(Error::new(state::INVALID_PARAMETER, "the code has no address").hint(hint).into());
        }
        return Ok(());
    };
    url::parse(url)?;
    let present = catalog::find_peer(name)?;
    let options = peer::with_key(present.as_ref(), Expected::Fingerprint(invite.inviter));
    let all = || vec!["*".to_owned()];
    let new = Peer {
        name: name.clone(),
        url: String::new(),
        push: all(),
        pull: all(),
        accepts_any: true,
        options: String::new(),
        is_paused: false,
    };
    peer::put(&Peer { url: url.to_owned(), options, ..present.unwrap_or(new) })?;
    if invite.has_password {
        catalog::set_peer_secret(name, Some(&invite.own_password(secret)))?;
    }
    peer::begin_peering()
}

sql_function! {
    /// `recovery_code()`
    fn gundb_recovery_code(_call) { Ok(ret::text(&decide(gundb_trust::recovery_code)?.reveal())) }
}

sql_function! {
    /// `site_key()`
    fn gundb_site_key(_call) {
        Ok(ret::text(&decide(gundb_trust::own_keys)?.key().ok_or_else(Denial::lost_key)?.to_string()))
    }
}
