//! The keys whose signatures count, and whether signatures are required.
//!
//! The first key that this site learns of another is pinned. A further key counts if a key that counts vouches for it,
//! or if it was admitted or accepted by this site, by this site's inviter, or by the other site's inviter.
//!
//! Invariant: the word of any other authority replaces no key, or each relay could write in every name.

use std::collections::BTreeSet;

use gundb_core::definitions::KEY_ACCEPTED;
use gundb_core::{SiteId, as_text};
use serde::{Deserialize, Serialize};

use super::author::{ASKED, Author};
use crate::keyring::{REQUIRE_SIGNATURES, json, parse, read_note};
use crate::register::{Register, of_type};
use crate::{Change, Claim, Decided, Denial, Expected, Fingerprint, Key, Keyring, PeerIdentity};

/// The data of `KeyAccepted`.
#[derive(Serialize, Deserialize)]
struct Acceptance {
    #[serde(with = "as_text")]
    site: SiteId,
    key: Key,
}

/// The facts about a peer's signatures that its hellos have shown.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct PeerSigning {
    pub signs: bool,
    pub has_always_signed: bool,
    requires: bool,
    /// The last key that it has proven and that the peer's configuration names.
    configured: Option<Key>,
    /// The key that it expects of this site, if it knows of a change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expects: Option<Fingerprint>,
}

impl PeerSigning {
    /// Takes note of a site that was let in.
    pub fn update(&mut self, visitor: &PeerIdentity, own: SiteId) {
        let Claim::Proven(proof) = &visitor.claim else { return };
        if visitor.expected.is_some_and(|expected| expected.matches(&proof.key)) {
            self.configured = Some(proof.key);
        }
        if let Some(announcement) = &visitor.announcement {
            (self.signs, self.requires) = (true, announcement.requires);
            // A site that joins with a new code takes the key in that code.
            let expected = announcement.changed_keys.iter().find(|(site, _)| *site == own && proof.requests.is_empty());
            self.expects = expected.map(|(_, key)| *key);
            self.has_always_signed |= announcement.has_always_signed;
        }
    }
}

/// Returns a number that changes when sessions must begin anew, so that hellos ask for missing signatures.
pub(crate) fn requests<K: Keyring>(keyring: &K) -> Result<u64, K::Error> {
    Ok(keyring.notes(ASKED)?.iter().try_fold(0, |sum, note| parse(note).map(|ms: u64| ms.wrapping_add(sum)))?)
}

/// Returns the changes that make all sessions begin anew, since this site's hello has changed.
pub fn new_hellos(now_ms: u64) -> Vec<Change> {
    vec![Change::Note(format!("{ASKED}hello"), Some(json(&now_ms))), Change::ReviewSessions]
}

fn inviter_note(own: SiteId) -> String {
    format!("inviter/{own}")
}

/// Returns the change that notes whose code this site has joined by.
pub(crate) fn note_inviter(own: SiteId, inviter: Fingerprint) -> Change {
    Change::Note(inviter_note(own), Some(json(&inviter)))
}

/// Returns the site that first invited this one, once the two have met.
pub(crate) fn inviter<K: Keyring>(keyring: &K, register: &Register) -> Result<Option<SiteId>, K::Error> {
    let Some(inviter) = read_note::<_, Fingerprint>(keyring, &inviter_note(register.own))? else { return Ok(None) };
    let mut met = register.known.values().filter(|known| !register.is_revoked(known.site));
    Ok(met.find(|one| one.key.iter().chain(&one.former).any(|key| key.fingerprint() == inviter)).map(|one| one.site))
}

/// Returns the site that first invited this one, also under an earlier release.
pub fn first_inviter<K: Keyring>(keyring: &K) -> Result<Option<SiteId>, K::Error> {
    let register = Register::read(keyring)?;
    Ok(inviter(keyring, &register)?.or_else(|| earlier_inviter(&register).map(|(site, _)| site)))
}

/// Returns the site that invited this one under an earlier release, which kept no note, and the change that notes it.
pub(super) fn earlier_inviter(register: &Register) -> Option<(SiteId, Change)> {
    let inviter = register.admitted().filter(|admission| admission.data.site == register.own).last()?.dot.site;
    // Any authority can write an admission. Only a code puts its maker's key into this site's peers.
    Some((inviter, note_inviter(register.own, register.known.get(&inviter)?.signing.configured?.fingerprint())))
}

/// Returns the keys that a site has proven to this one, or for this site those that it has shown.
pub(super) fn met_keys(register: &Register, site: SiteId) -> BTreeSet<Key> {
    let codes: Vec<_> = register.admitted().filter(|one| register.is_self(one.dot.site)).collect();
    let keys = register.known.get(&site).into_iter().flat_map(|known| known.key.iter().chain(&known.former));
    let is_of_code = |fingerprint| codes.iter().any(|admission| admission.data.invitation == fingerprint);
    keys.copied().filter(|key| !is_of_code(key.fingerprint())).collect()
}

/// Returns the keys whose declarations count for a site. If there are none, the first that arrive count.
pub(super) fn vouched_keys<K: Keyring>(
    keyring: &K,
    register: &Register,
    author: &Author,
) -> Result<BTreeSet<Key>, K::Error> {
    let (site, mut keys) = (author.site(), author.keys.clone());
    if !author.has_declared() || site == register.own {
        keys.extend(met_keys(register, site));
    }
    if keys.is_empty() && site != register.own {
        keys.extend(register.admitted().filter(|one| one.data.site == site).last().map(|first| first.data.key));
    }
    keys.extend(register.known.get(&site).and_then(|known| known.signing.configured));
    let inviters = [inviter(keyring, register)?, author.inviter.map(SiteId)];
    let accepted = of_type::<Acceptance>(&keyring.definitions()?, KEY_ACCEPTED);
    let accepted = accepted.iter().map(|one| (one.dot, one.data.site, one.data.key));
    for (by, owner, key) in register.admissions.iter().map(|one| (one.dot, one.data.site, one.data.key)).chain(accepted)
    {
        if owner == site && (register.is_self(by.site) || inviters.contains(&Some(by.site))) && register.stands(&by) {
            keys.insert(key);
        }
    }
    Ok(keys)
}

/// Lets another key sign for a site: here, and at the sites that this one has invited. `key` is the key, or the
/// fingerprint of one whose signatures have arrived.
pub fn accept_key<K: Keyring>(keyring: &K, name: &str, key: &str) -> Decided<(), K> {
    let (expected, register) = (key.parse::<Expected>()?, Register::read(keyring)?);
    let site = register.find(keyring, name)?;
    if register.is_revoked(site) {
        return Err(Denial::denied(format!("site \"{name}\" is revoked")).into());
    }
    let author = Author::read(keyring, site)?;
    let mut changes = author.reconsider();
    let given = if let Expected::Key(key) = expected { Some(key) } else { None };
    let mut candidates = given.into_iter().chain(author.offered.map(|(key, _)| key)).chain(author.keys);
    let Some(key) = candidates.find(|key| expected.matches(key)) else {
        let hint = "Give the whole key. At that site, \"gundb key\" or SELECT gundb.site_key(); prints it.";
        return Err(Denial::conflict(format!("no key {expected} has signed for site \"{name}\"")).hint(hint).into());
    };
    if register.all_keys().any(|(owner, other)| other == key && owner != site) {
        return Err(Denial::invalid("this is the key of another site").hint(format!("Print it at \"{name}\".")).into());
    }
    changes.push(Change::Define(KEY_ACCEPTED, json(&Acceptance { site, key })));
    Ok(((), changes))
}

/// Returns true if the events of a site that signs count here only with their signatures.
pub fn are_required<K: Keyring>(keyring: &K) -> Result<bool, K::Error> {
    if let Some(setting) = keyring.require_signatures()? {
        return Ok(setting);
    }
    if keyring.note(&inviter_note(keyring.site()))?.is_some() {
        let register = Register::read(keyring)?;
        if let Some(inviter) = inviter(keyring, &register)?.and_then(|site| register.known.get(&site)) {
            return Ok(inviter.signing.requires);
        }
    }
    Ok(!keyring.is_updated()?)
}

/// Returns the change that stores the setting of an edge node. None is `auto`.
pub fn set_required(setting: Option<bool>) -> Change {
    Change::Note(REQUIRE_SIGNATURES.to_owned(), setting.map(|setting| json(&setting)))
}
