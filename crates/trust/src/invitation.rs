//! Invitations: the code that a site makes, the device that joins with it, and the admission.
//!
//! There is no protocol of its own. A device that joins puts its request into its hellos, over whatever carries them,
//! until its admission arrives in the system stream.
//!
//! Invariants: the inviting site keeps only the public half of the code. A code admits one key, before its date, unless
//! it was withdrawn. It gives a known site a new key only if it has that site's name.

use std::num::NonZeroU32;

use data_encoding::BASE64;
use gundb_core::SiteId;
use gundb_core::definitions::{INVITATION_WITHDRAWN, SITE_ADMITTED};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::phrases::ADMITTED_ALREADY;
use gundb_core::sync::filter::Filter;
use gundb_core::timestamp::Micros;
use ring::{digest, hmac, pbkdf2};
use serde::{Deserialize, Serialize};

use crate::code::own_password;
use crate::credentials::Request;
use crate::keyring::json;
use crate::own::{Secrets, secrets, shown};
use crate::register::{Admission, Known, Register, WithdrawnCode, site_of_peer};
use crate::rights::unused_code;
use crate::signatures::policy;
use crate::{Change, Code, Decided, Denial, Invite, Key, Keyring, Secret, own_keys};

const SCRAM: &str = "SCRAM-SHA-256$4096:";
const SCRAM_ITERATIONS: NonZeroU32 = NonZeroU32::MIN.saturating_add(4_095);

/// The rights of an invited device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// Name of the device.
    pub name: String,
    /// Patterns of the streams that it may send.
    pub push: Vec<String>,
    /// Patterns of the streams that it may get.
    pub pull: Vec<String>,
    /// True if it may bring the events of other sites.
    pub accepts_any: bool,
}

impl Terms {
    /// Returns the terms with which a device sends its own events to these streams, and gets them.
    fn of(name: &str, patterns: &[&str]) -> Terms {
        let patterns: Vec<String> = patterns.iter().map(|pattern| (*pattern).to_owned()).collect();
        Terms { name: name.to_owned(), push: patterns.clone(), pull: patterns, accepts_any: false }
    }

    /// Returns false if the code only gives a key to a site that has another way here.
    pub(crate) fn has_way(&self) -> bool {
        !(self.push.is_empty() && self.pull.is_empty())
    }

    /// Returns these terms with the given changes.
    pub fn with(self, push: Option<Vec<String>>, pull: Option<Vec<String>>, accepts_any: Option<bool>) -> Terms {
        let (push, pull) = (push.unwrap_or(self.push), pull.unwrap_or(self.pull));
        Terms { name: self.name, push, pull, accepts_any: accepts_any.unwrap_or(self.accepts_any) }
    }
}

/// Returns the terms of a code unless a person gives others, so that inviting a site again does not widen its rights.
/// Also returns true if the site comes by a grant or is dialled, and gets no new way: then the code only gives it a
/// key.
pub fn usual_terms<K: Keyring>(keyring: &K, name: &str, has_address: bool) -> Result<(Terms, bool), K::Error> {
    let register = Register::read(keyring)?;
    // A code that nobody has used is newer than any admission.
    if let Some(code) = unused_code(keyring, &register, name)? {
        return Ok((code.terms, false));
    }
    let admitted = register.admitted_as(name).and_then(|site| register.terms_of(site));
    if let Some(terms) = admitted.filter(|terms| terms.has_way()) {
        return Ok((terms.clone(), false));
    }
    let is_peer = |known: &Known| known.name.as_deref() == Some(name) && !register.is_revoked(known.site);
    let is_only_key = !has_address && register.known.values().any(is_peer);
    Ok((Terms::of(name, if is_only_key { &[] } else { &["*"] }), is_only_key))
}

/// The inviting site's record of a code.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invitation {
    /// Public half of the one-time key.
    pub key: Key,
    /// The device's rights.
    pub terms: Terms,
    /// End of the code's validity, in milliseconds since 1970.
    pub expires_ms: u64,
    /// The role whose password follows from the code.
    pub role: Option<String>,
}

impl Invitation {
    /// Default validity of a code for a line.
    pub const VALID_MS: u64 = DAY_MS;
    /// Default validity of a code for a courier.
    pub const VALID_BY_COURIER_MS: u64 = 90 * DAY_MS;

    pub(crate) fn expired(&self) -> Denial {
        Denial::denied(format!("the code for \"{}\" expired at {}", self.terms.name, time(self.expires_ms)))
            .hint("Invite the device again.")
    }
}

fn time(ms: u64) -> String {
    let micros = (ms / 1_000).cast_signed().checked_mul(1_000_000).and_then(Micros::new);
    micros.map(|micros| micros.to_string()).unwrap_or_default()
}

/// Makes a code. `own_name` is the name by which this site goes. A code for that name changes this site's key.
pub fn invite<K: Keyring>(
    keyring: &K,
    own_name: &str,
    terms: &Terms,
    address: Option<&str>,
    role: Option<&str>,
    valid_ms: u64,
) -> Decided<Invite, K> {
    for patterns in [&terms.push, &terms.pull] {
        Filter::parse(patterns).map_err(|why| Denial::invalid(format!("invalid stream patterns: {why}")))?;
    }
    if valid_ms == 0 {
        return Err(Denial::invalid("the time for which a code is valid must be positive").into());
    }
    let (own, mut changes) = own_keys(keyring)?;
    let invite = Invite {
        name: terms.name.clone(),
        inviter_name: own_name.to_owned(),
        inviter: own.key().ok_or_else(Denial::lost_key)?.fingerprint(),
        address: address.map(str::to_owned),
        has_password: role.is_some(),
        seed: keyring.random()?.first_chunk::<16>().copied().unwrap_or_default().into(),
    };
    invite.check()?;
    if Register::read(keyring)?.is_revoked(keyring.site()) {
        return Err(revoked_inviter().into());
    }
    if terms.name != own_name {
        let (key, expires_ms) = (invite.one_time().key(), keyring.now_ms().saturating_add(valid_ms));
        changes.push(Change::Invite(Invitation { key, terms: terms.clone(), expires_ms, role: role.map(Into::into) }));
    }
    Ok((invite, changes))
}

/// A site that was admitted under the name in a new code.
#[derive(Debug)]
pub struct Namesake {
    /// The site.
    pub site: SiteId,
    /// The warning for whoever invites.
    pub warning: String,
}

/// Returns the sites that were admitted under a name, and are not revoked.
pub fn namesakes<K: Keyring>(keyring: &K, name: &str) -> Result<Vec<Namesake>, K::Error> {
    let sites = Register::read(keyring)?.invited().remove(name).unwrap_or_default();
    let warning = format!("site \"{name}\" {ADMITTED_ALREADY}, and stays so if another device joins with this code");
    Ok(sites.into_iter().map(|site| Namesake { site, warning: warning.clone() }).collect())
}

/// Returns the changes that withdraw the code for a name, if it is still open. That is an event, so that it is in
/// dumps, and a restored site gets it back.
pub(crate) fn withdraw_code<K: Keyring>(keyring: &K, register: &Register, name: &str) -> Result<Vec<Change>, K::Error> {
    let is_open = |code: &Invitation| {
        code.expires_ms >= keyring.now_ms()
            && register.admitted().all(|one| one.data.invitation != code.key.fingerprint())
    };
    let Some(code) = keyring.invitation_for(name)?.filter(is_open) else { return Ok(Vec::new()) };
    let event = Change::Define(INVITATION_WITHDRAWN, json(&WithdrawnCode { invitation: code.key.fingerprint() }));
    let login = code.role.clone().map(|role| Change::Login { role, is_allowed: false });
    Ok([event, Change::Invite(Invitation { expires_ms: 0, ..code })].into_iter().chain(login).collect())
}

pub(crate) fn withdrawn() -> Denial {
    Denial::denied("the code was withdrawn").hint("Invite the device again, or drop its peer.")
}

fn revoked_inviter() -> Denial {
    Denial::denied("the inviting site is revoked itself").hint("Ask another site for a code.")
}

/// Another site's invitation that this one has taken. The caller makes sure that the inviting site is a peer.
#[derive(Debug)]
pub struct Joining {
    /// The invitation.
    pub invite: Invite,
    /// This site's secret key.
    pub secret: Secret,
    /// Peers that were added for earlier codes with another name, which never got this site admitted.
    pub obsolete_peers: Vec<String>,
}

/// Takes a code at the device. Returns None unless it is another site's invitation.
pub fn join<K: Keyring>(keyring: &K, code: &Code) -> Decided<Option<Joining>, K> {
    let (site, present) = (keyring.site(), secrets(keyring)?.0);
    let store = |secrets: Secrets| -> Result<Vec<Change>, K::Error> {
        Ok([secrets.change()].into_iter().chain(shown(keyring, secrets.secret()?.key())?).collect())
    };
    let invite = match code {
        Code::Invite(invite) => invite,
        Code::Recovery(other, ..) if *other != site => {
            let why = format!("the recovery code is for site {other}, but this is site {site}");
            return Err(Denial::invalid(why).hint("Restore that site first.").into());
        }
        Code::Recovery(_, secret, _) if present.as_ref().is_some_and(|own| own.secret().as_ref() == Ok(secret)) => {
            return Ok((None, Vec::new()));
        }
        Code::Recovery(_, secret, _) if Known::read(keyring, site)?.former.contains(&secret.key()) => {
            let why = "the recovery code has a key that this site has replaced since";
            return Err(Denial::conflict(why).hint("Use a later one, or a new code from a peer.").into());
        }
        Code::Recovery(_, secret, lineage) => {
            let mut known = Known::read(keyring, site)?;
            known.former.extend(lineage.keys());
            known.pin(secret.key());
            return Ok((None, vec![Secrets::recover(present, site, secret, lineage)?.change(), known.change()]));
        }
    };
    let name = keyring.name_of(site)?;
    let is_own = |key: &Key| key.fingerprint() == invite.inviter;
    let has_lost_key = present.is_none();
    let mut secrets = present.map_or_else(|| keyring.random().map(|random| Secrets::new(site, &Secret(random))), Ok)?;
    if is_own(&secrets.secret()?.key()) && invite.name == invite.inviter_name {
        secrets.succeed(&Secret(keyring.random()?))?;
        return Ok((None, store(secrets)?));
    }
    let known = Known::read(keyring, site)?;
    if known.key.iter().chain(&known.former).any(is_own) {
        let hint = format!("Use it at \"{}\". A copy of a site needs a new identity first.", invite.name);
        return Err(Denial::invalid("this site has made the code itself").hint(hint).into());
    }
    let register = Register::read(keyring)?;
    let mut obsolete_peers = Vec::new();
    if let Some(name) = name.as_ref().filter(|name| **name != invite.name) {
        // A site that has met nobody is not bound to the name in a code that has failed.
        let has_met_nobody = register.sites().iter().all(|other| *other == site) && register.admissions.is_empty();
        obsolete_peers = secrets.take_codes_for(name).into_iter().map(|failed| failed.inviter_name).collect();
        if obsolete_peers.is_empty() || !has_met_nobody {
            let why = format!("the code is for site \"{}\", but this is site \"{name}\"", invite.name);
            return Err(Denial::conflict(why)
                .hint("Ask for a code with this site's name, or use another store.")
                .into());
        }
    }
    if register
        .sites()
        .into_iter()
        .any(|site| register.is_revoked(site) && register.key_of(site).is_some_and(|key| is_own(&key)))
    {
        return Err(revoked_inviter().into());
    }
    secrets.add_code(invite);
    let secret = secrets.secret()?;
    let mut changes = store(secrets)?;
    // A peer that gives a restored site a new key gains no say in its later keys.
    if !has_lost_key && policy::inviter(keyring, &register)?.is_none() {
        changes.push(policy::note_inviter(site, invite.inviter));
    }
    changes.extend((name.as_ref() != Some(&invite.name)).then(|| Change::Name(invite.name.clone())));
    obsolete_peers.retain(|peer| *peer != invite.inviter_name);
    Ok((Some(Joining { invite: invite.clone(), secret, obsolete_peers }), changes))
}

/// Returns a warning if the key in a recovery code will have no signature by the key of the restored dump. Call it
/// before [`join`].
pub fn recovery_warning<K: Keyring>(keyring: &K, code: &Code) -> Result<Option<&'static str>, K::Error> {
    let Code::Recovery(_, secret, lineage) = code else { return Ok(None) };
    let dumped = Known::read(keyring, keyring.site())?.key.filter(|key| *key != secret.key());
    let is_unsigned = dumped.is_some_and(|dumped| lineage.keys().all(|earlier| earlier != dumped));
    let warning = "the key in the recovery code is not signed by the key that this site had at its dump, so peers \
                   that have missed the change refuse it";
    Ok((is_unsigned && Secrets::read(keyring)?.is_none()).then_some(warning))
}

/// Returns the password of the role that a peer has made when it invited this site. Returns None if the peer has not
/// admitted this site with its present key.
pub fn invited_password<K: Keyring>(keyring: &K, peer: &str) -> Result<Option<String>, K::Error> {
    let (register, inviter) = (Register::read(keyring)?, site_of_peer(keyring, peer)?);
    let Some(secret) = Secrets::read(keyring)?.map(|secrets| secrets.secret()).transpose()? else { return Ok(None) };
    let admission = register.admitted().find(|one| one.data.site == register.own && Some(one.dot.site) == inviter);
    Ok(admission.filter(|one| one.data.key == secret.key()).map(|one| own_password(&secret, one.data.invitation)))
}

/// The terms of a site that has joined, with the changes that admit it.
type Enrolled = Result<(Terms, Vec<Change>), Denial>;

/// Decides about a request to join. The same key with the same code gets the same answer again.
pub(crate) fn enrol<K: Keyring>(
    keyring: &K,
    register: &Register,
    site: SiteId,
    key: &Key,
    request: &Request,
    has_always_signed: bool,
) -> Result<Enrolled, K::Error> {
    let fingerprint = request.invitation.fingerprint();
    let mut own = register.admissions.iter().filter(|admission| register.is_self(admission.dot.site));
    if let Some(used) = own.find(|admission| admission.data.invitation == fingerprint) {
        if used.data.site == site && register.key_of(site) == Some(*key) {
            return Ok(Ok((used.data.terms.clone(), Vec::new())));
        }
        let (name, at, by) = (&used.data.terms.name, time(used.hlc.millis()), used.data.key.fingerprint());
        let hint = format!("If that was not your device, revoke \"{name}\", and invite it again.");
        return Ok(Err(Denial::denied(format!("the code was used at {at} by {by}")).hint(hint)));
    }
    if register.withdrawn_codes.contains(&fingerprint) {
        return Ok(Err(withdrawn()));
    }
    let Some(invitation) = keyring.invitation(fingerprint)? else {
        return Ok(Err(Denial::denied("the inviting site does not know the code").hint("Invite the device again.")));
    };
    if invitation.expires_ms < keyring.now_ms() {
        return Ok(Err(invitation.expired()));
    }
    if register.is_revoked(register.own) {
        return Ok(Err(revoked_inviter()));
    }
    if register.known.get(&site).is_some_and(|known| known.former.contains(key)) {
        let hint = "Change its key: at that site, join with a code that it has made for its own name.";
        return Ok(Err(
            Denial::denied(format!("\"{}\" shows a key that it has replaced", invitation.terms.name)).hint(hint)
        ));
    }
    let Invitation { terms, role, .. } = invitation;
    let terms = crate::rights::present_terms(&register.rights, fingerprint, terms);
    let is_known = register.sites().contains(&site) || keyring.clock()?.iter().any(|head| head.site == site);
    let name = register.name_of(keyring, site)?;
    if site == register.own || is_known && register.key_of(site) != Some(*key) && name != terms.name {
        return Ok(Err(Denial::denied(format!("the code is for \"{}\", not for site \"{name}\"", terms.name))));
    }
    let admission = Admission { site, key: *key, invitation: fingerprint, has_always_signed, terms: terms.clone() };
    let mut changes = vec![Change::Define(SITE_ADMITTED, json(&admission))];
    if let Some(role) = role {
        if !is_verifier(&request.verifier) {
            return Ok(Err(Denial::denied("the request to join has no new password")));
        }
        changes.push(Change::Password { role, verifier: request.verifier.clone() });
    }
    Ok(Ok((terms, changes)))
}

/// Returns a random password in the form that PostgreSQL stores (RFC 5802), so that no statement has the password.
pub fn password_verifier(password: &str) -> String {
    let salt = blake3::derive_key("gundb password salt", password.as_bytes());
    let (salt, mut salted) = (salt.split_at(16).0, [0; 32]);
    pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, SCRAM_ITERATIONS, salt, password.as_bytes(), &mut salted);
    let mac = |text: &str| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &salted), text.as_bytes());
    let (stored, server) = (digest::digest(&digest::SHA256, mac("Client Key").as_ref()), mac("Server Key"));
    format!("{SCRAM}{}${}:{}", BASE64.encode(salt), BASE64.encode(stored.as_ref()), BASE64.encode(server.as_ref()))
}

/// Returns false for any text that PostgreSQL would take for a password in clear.
fn is_verifier(text: &str) -> bool {
    let length = |text: &str| BASE64.decode(text.as_bytes()).map(|bytes| bytes.len()).ok();
    let parts = text.strip_prefix(SCRAM).and_then(|rest| rest.split_once('$'));
    let parts = parts.and_then(|(salt, keys)| Some((salt, keys.split_once(':')?)));
    parts.is_some_and(|(salt, (stored, server))| [salt, stored, server].map(length) == [Some(16), Some(32), Some(32)])
}
