//! Changes of the streams that another site may send and get. Each is an event, like a revocation, so that a restored
//! site gets it back from any site that has heard it.
//!
//! The rights of an invited site belong to its invitation, and are read from these events. Those of a role or a peer
//! stand in a database's tables. A note says which change a table has, and goes back with it in a restore.
//!
//! Invariant: while a table lacks a change, the site sends no events.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::definitions::RIGHTS_CHANGED;
use gundb_core::{Event, SiteId};
use serde::{Deserialize, Serialize};

use crate::keyring::{json, read_note};
use crate::register::Register;
use crate::{Change, Decided, Fingerprint, Invitation, Keyring, Terms};

/// Returns true if an event of the system stream is a change of rights.
pub fn is_change(event: &Event) -> bool {
    event.kind == RIGHTS_CHANGED
}

/// The arguments `push`, `pull` and `accept` of an invitation, a grant or a peer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rights {
    /// Patterns of the streams that the dialling site sends.
    pub push: Vec<String>,
    /// Patterns of the streams that it gets.
    pub pull: Vec<String>,
    /// True if the other site may bring the events of third sites.
    pub accepts_any: bool,
}

/// The place where rights stand.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Holder {
    /// The code with this one-time key, and the site that has joined with it.
    Invitation(Fingerprint),
    /// The grant of a role.
    Role(String),
    /// A peer that this site dials.
    Peer(String),
}

/// The data of `RightsChanged`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RightsChange {
    /// The place of the rights.
    pub of: Holder,
    /// None if a grant has ended.
    pub rights: Option<Rights>,
}

impl RightsChange {
    fn note_name(&self) -> Option<String> {
        match &self.of {
            Holder::Invitation(_) => None,
            Holder::Role(role) => Some(format!("rights/role/{role}")),
            Holder::Peer(peer) => Some(format!("rights/peer/{peer}")),
        }
    }

    /// Returns the changes that record this one, once its table has it.
    pub fn record(&self) -> Vec<Change> {
        let note = self.note_name().map(|name| Change::Note(name, Some(json(self))));
        [Change::Define(RIGHTS_CHANGED, json(self))].into_iter().chain(note).collect()
    }
}

impl Terms {
    /// Returns the rights without the name.
    pub fn rights(&self) -> Rights {
        Rights { push: self.push.clone(), pull: self.pull.clone(), accepts_any: self.accepts_any }
    }

    /// Returns the terms with other rights.
    pub fn with_rights(self, Rights { push, pull, accepts_any }: Rights) -> Terms {
        Terms { name: self.name, push, pull, accepts_any }
    }
}

/// Returns the terms of a code after these changes, which are in total order.
pub(crate) fn present_terms(changes: &[(SiteId, RightsChange)], code: Fingerprint, terms: Terms) -> Terms {
    let last = changes.iter().rfind(|(_, change)| change.of == Holder::Invitation(code));
    last.and_then(|(_, change)| change.rights.clone()).into_iter().fold(terms, Terms::with_rights)
}

/// Returns the last change of each role and peer, if its table lacks it.
pub(crate) fn unapplied<K: Keyring>(keyring: &K, register: &Register) -> Result<Vec<(String, RightsChange)>, K::Error> {
    let own = register.rights.iter().filter(|(author, _)| *author == register.own);
    let last = BTreeMap::from_iter(own.filter_map(|(_, change)| Some((change.note_name()?, change))));
    let mut lacking = Vec::new();
    for (name, change) in last {
        if read_note::<_, RightsChange>(keyring, &name)?.as_ref() != Some(change) {
            lacking.push((name, change.clone()));
        }
    }
    Ok(lacking)
}

/// Brings the tables up to the changes that have come back after a restore.
pub fn restore<K: Keyring>(keyring: &K) -> Decided<(), K> {
    let lacking = unapplied(keyring, &Register::read(keyring)?)?.into_iter();
    let apply =
        |(name, change)| [Change::Note(name, Some(json(&change))), Change::Rights(change), Change::ReviewSessions];
    Ok(((), lacking.flat_map(apply).collect()))
}

/// Returns the last code for a name, if it gives a way here, and no site has joined with it.
pub(crate) fn unused_code<K: Keyring>(
    keyring: &K,
    register: &Register,
    name: &str,
) -> Result<Option<Invitation>, K::Error> {
    let is_used = |code: &Invitation| register.admitted().any(|one| one.data.invitation == code.key.fingerprint());
    Ok(keyring.invitation_for(name)?.filter(|code| code.terms.has_way() && !is_used(code)))
}

/// Returns the terms of the last code for a name, unless a site has joined with it.
pub fn open_terms<K: Keyring>(keyring: &K, name: &str) -> Result<Option<Terms>, K::Error> {
    Ok(unused_code(keyring, &Register::read(keyring)?, name)?.map(|code| code.terms))
}

/// Returns the sites that have a name here. A name that a site has given itself counts only if no code has it.
pub fn sites_named<K: Keyring>(keyring: &K, name: &str) -> Result<BTreeSet<SiteId>, K::Error> {
    let register = Register::read(keyring)?;
    match unused_code(keyring, &register, name)? {
        Some(_) => Ok(register.invited().remove(name).into_iter().flatten().collect()),
        None => register.named(keyring, name),
    }
}

/// Changes the rights of the sites that this one has admitted under a name, and of the unused code for it. Returns the
/// new terms; None if there is neither.
pub fn change_invited<K: Keyring>(keyring: &K, name: &str, change: impl Fn(&mut Rights)) -> Decided<Option<Terms>, K> {
    let register = Register::read(keyring)?;
    let (mut changes, mut result) = (Vec::new(), None);
    let mut changed = |code, terms: &Terms, changes: &mut Vec<Change>| {
        let mut rights = terms.rights();
        change(&mut rights);
        if rights != terms.rights() {
            changes.extend(RightsChange { of: Holder::Invitation(code), rights: Some(rights.clone()) }.record());
        }
        result.insert(terms.clone().with_rights(rights)).clone()
    };
    // A revoked site counts too, since its successor inherits its rights.
    let mut sites = register.invited().remove(name).unwrap_or_default();
    sites.extend(register.admitted_as(name).filter(|site| !sites.contains(site)));
    for site in sites.into_iter().rev() {
        let Some(admission) = register.admission_of(site).filter(|one| one.terms.has_way()) else { continue };
        let terms = Some(changed(admission.invitation, &admission.terms, &mut changes));
        let known = register.known.get(&site).filter(|known| known.terms != terms);
        changes.extend(known.map(|known| crate::register::Known { terms, ..known.clone() }.change()));
    }
    // An expired code counts too, since the next one inherits its rights.
    if let Some(code) = unused_code(keyring, &register, name)? {
        let before = present_terms(&register.rights, code.key.fingerprint(), code.terms.clone());
        let terms = changed(code.key.fingerprint(), &before, &mut changes);
        changes.push(Change::Invite(Invitation { terms, ..code }));
    }
    changes.extend((!changes.is_empty()).then_some(Change::ReviewSessions));
    Ok((result, changes))
}
