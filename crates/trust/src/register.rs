//! The keys, admissions and revocations that count at this site.
//!
//! Admissions and revocations are events of the system stream. They count if an *authority* wrote them: this site, a
//! direct peer with accept = any, or a site that an authority has admitted with accept = any. A revocation also counts
//! once an authority says that it has heard it, so it spreads along such links. A device whose events a hub merely
//! forwards is no authority anywhere.
//!
//! Invariants: no event of a revoked site counts unless its revocation names the event. If two other sites revoke each
//! other, both are shut out, unless one has admitted the other. A key that was replaced never comes back by an event.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::definitions::{
    INVITATION_WITHDRAWN, REVOCATION_HEARD, REVOCATION_WITHDRAWN, RIGHTS_CHANGED, SITE_ADMITTED, SITE_REVOKED,
};
use gundb_core::retention::Keeper;
use gundb_core::{Clock, Dot, Event, Hlc, SiteId, as_text};
use serde::{Deserialize, Serialize};

use crate::keyring::{json, parse, peer_note, read_note};
use crate::own::Secrets;
use crate::rights::{RightsChange, present_terms};
use crate::signatures::policy::PeerSigning;
use crate::{Change, Denial, DenialKind, Expected, Fingerprint, Key, Keyring, Terms};

const KNOWN: &str = "site/";

/// This site's note about a site that it has met, or about itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Known {
    #[serde(with = "as_text")]
    pub site: SiteId,
    /// The name in its last hello.
    pub name: Option<String>,
    /// None if its release has no keys.
    pub key: Option<Key>,
    /// Keys that were replaced, and one-time keys that were used up.
    pub former: BTreeSet<Key>,
    /// The grants and peers by which it has come.
    pub ways: BTreeSet<String>,
    /// The terms on which it last came with nothing but its key, for monitoring.
    pub terms: Option<Terms>,
    /// The ways that had accept = any when it last came by them.
    pub trusted_by: BTreeSet<String>,
    #[serde(default)]
    pub signing: PeerSigning,
    /// True if this site is a copy of it, with a new identity.
    pub is_former_self: bool,
    /// True if it said in its last hello that it has lost its key.
    pub lacks_key: bool,
    /// Another key that was shown in its name since it last proved its own.
    pub refused: Option<Key>,
    /// True once it has proven its key by TLS; false if only by the exchange of 0.3.3. None before its first session.
    pub speaks_tls: Option<bool>,
}

impl Known {
    pub fn new(site: SiteId) -> Known {
        Known {
            site,
            name: None,
            key: None,
            former: BTreeSet::new(),
            ways: BTreeSet::new(),
            terms: None,
            trusted_by: BTreeSet::new(),
            signing: PeerSigning::default(),
            is_former_self: false,
            lacks_key: false,
            refused: None,
            speaks_tls: None,
        }
    }

    pub fn read<K: Keyring>(keyring: &K, site: SiteId) -> Result<Known, K::Error> {
        Ok(read_note(keyring, &format!("{KNOWN}{site}"))?.unwrap_or_else(|| Known::new(site)))
    }

    /// Reads the notes about all sites.
    pub fn all<K: Keyring>(keyring: &K) -> Result<BTreeMap<SiteId, Known>, K::Error> {
        let notes = keyring.notes(KNOWN)?;
        Ok(notes.iter().map(|note| parse(note).map(|known: Known| (known.site, known))).collect::<Result<_, _>>()?)
    }

    pub fn pin(&mut self, key: Key) {
        self.former.extend(self.key.replace(key));
        self.former.remove(&key);
        (self.lacks_key, self.refused) = (false, None);
    }

    pub fn change(&self) -> Change {
        Change::Note(format!("{KNOWN}{}", self.site), Some(json(self)))
    }
}

/// The data of `SiteAdmitted`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Admission {
    #[serde(with = "as_text")]
    pub site: SiteId,
    pub key: Key,
    /// Fingerprint of the code's one-time key.
    pub invitation: Fingerprint,
    /// From the site's hello. Unlike [`Known`], this comes back after a restore.
    #[serde(default)]
    pub has_always_signed: bool,
    #[serde(flatten)]
    pub terms: Terms,
}

/// The data of `SiteRevoked`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Revoked {
    #[serde(with = "as_text")]
    pub site: SiteId,
    /// The site's events that stay in force.
    #[serde(with = "as_text")]
    pub holds: Clock,
    /// The grants whose password or token the site has.
    pub grants: BTreeSet<String>,
}

/// The data of `RevocationHeard` and `RevocationWithdrawn`.
#[derive(Serialize, Deserialize)]
pub(crate) struct Reference {
    #[serde(with = "as_text")]
    pub revocation: Dot,
    /// UUID of the revoked site. Releases before 0.4.0 leave it out.
    pub site: Option<String>,
}

/// The data of `InvitationWithdrawn`.
#[derive(Serialize, Deserialize)]
pub(crate) struct WithdrawnCode {
    /// Fingerprint of the code's one-time key.
    pub invitation: Fingerprint,
}

/// An event of the system stream with its data.
#[derive(Debug, Clone)]
pub(crate) struct Defined<T> {
    pub dot: Dot,
    pub hlc: Hlc,
    pub data: T,
    /// True if it counts here.
    pub counts: bool,
}

pub(crate) struct Register {
    pub own: SiteId,
    pub known: BTreeMap<SiteId, Known>,
    /// All admissions, in total order.
    pub admissions: Vec<Defined<Admission>>,
    /// The revocations that were not withdrawn, in total order.
    pub revocations: Vec<Defined<Revoked>>,
    /// The revocations that were.
    pub withdrawn: Vec<Defined<Revoked>>,
    pub heard: Vec<Defined<Reference>>,
    /// The codes that this site has made and withdrawn.
    pub withdrawn_codes: Vec<Fingerprint>,
    /// The changes of rights that this site and its former identities have made, in total order.
    pub rights: Vec<(SiteId, RightsChange)>,
}

/// Returns the events of a type whose data can be parsed. Any site can write others.
pub(crate) fn of_type<T: for<'a> Deserialize<'a>>(events: &[Event], kind: &str) -> Vec<Defined<T>> {
    let parsed = |event: &Event| {
        Some(Defined { dot: event.dot, hlc: event.hlc, data: serde_json::from_str(&event.data).ok()?, counts: false })
    };
    events.iter().filter(|event| event.kind == kind).filter_map(parsed).collect()
}

impl Register {
    pub fn read<K: Keyring>(keyring: &K) -> Result<Register, K::Error> {
        let known = Known::all(keyring)?;
        let mut events = keyring.definitions()?;
        events.sort_by(Event::cmp_total);
        let mut register = Register {
            own: keyring.site(),
            known,
            admissions: of_type(&events, SITE_ADMITTED),
            revocations: Vec::new(),
            withdrawn: Vec::new(),
            heard: of_type(&events, REVOCATION_HEARD),
            withdrawn_codes: Vec::new(),
            rights: Vec::new(),
        };
        let changes = of_type::<RightsChange>(&events, RIGHTS_CHANGED).into_iter();
        register.rights =
            changes.filter(|one| register.is_self(one.dot.site)).map(|one| (one.dot.site, one.data)).collect();
        for Defined { data, .. } in register.admissions.iter_mut().filter(|_| !register.rights.is_empty()) {
            data.terms = present_terms(&register.rights, data.invitation, data.terms.clone());
        }
        let codes = of_type::<WithdrawnCode>(&events, INVITATION_WITHDRAWN).into_iter();
        register.withdrawn_codes =
            codes.filter(|code| register.is_self(code.dot.site)).map(|code| code.data.invitation).collect();
        let (mut revocations, withdrawals) =
            (of_type::<Revoked>(&events, SITE_REVOKED), of_type(&events, REVOCATION_WITHDRAWN));
        // Otherwise a thief could name his own events.
        revocations.retain(|revocation| revocation.dot.site != revocation.data.site);
        // Each step leaves out what those wrote afterwards that the step before has found revoked. Sites that a thief
        // has admitted must drop out before their revocations are held against anybody.
        register.find_vouched(&revocations, &withdrawals);
        for _ in 0..2 {
            register.find_vouched(&revocations, &withdrawals);
            register.drop_late_revocations();
        }
        let authorities = register.authorities();
        let counts =
            |admission: &Defined<_>| authorities.contains(&admission.dot.site) && register.stands(&admission.dot);
        let counting: Vec<bool> = register.admissions.iter().map(counts).collect();
        register.admissions.iter_mut().zip(counting).for_each(|(admission, counts)| admission.counts = counts);
        Ok(register)
    }

    /// Lets the revocations count that an authority has written or heard, given those that count so far.
    fn find_vouched(&mut self, revocations: &[Defined<Revoked>], withdrawals: &[Defined<Reference>]) {
        let authorities = self.authorities();
        let judged = revocations.iter().map(|revocation| {
            let author = revocation.dot.site;
            let refers =
                |other: &&Defined<Reference>| other.data.revocation == revocation.dot && self.stands(&other.dot);
            let counts = authorities.contains(&author)
                || self.heard.iter().filter(refers).any(|heard| authorities.contains(&heard.dot.site));
            let is_withdrawn = withdrawals.iter().filter(refers).any(|withdrawal| withdrawal.dot.site == author);
            (is_withdrawn, Defined { counts, ..revocation.clone() })
        });
        let (withdrawn, others): (Vec<_>, Vec<_>) = judged.partition(|(is_withdrawn, _)| *is_withdrawn);
        [self.withdrawn, self.revocations] = [withdrawn, others].map(|all| all.into_iter().map(|one| one.1).collect());
    }

    /// Stops revocations from counting whose authors were revoked before.
    fn drop_late_revocations(&mut self) {
        let has_admitted = |a, b| self.admissions.iter().any(|one| (one.dot.site, one.data.site) == (a, b));
        let counts = |revocation: &Defined<Revoked>| {
            let (author, target) = (revocation.dot.site, revocation.data.site);
            let is_mutual = |other: &Defined<Revoked>| other.dot.site == target;
            let is_overruled = author != self.own
                && self.in_force(author).any(is_mutual)
                && (target == self.own || has_admitted(target, author) && !has_admitted(author, target));
            revocation.counts && !is_overruled && (self.stands(&revocation.dot) || self.in_force(author).all(is_mutual))
        };
        let counting: Vec<bool> = self.revocations.iter().map(counts).collect();
        self.revocations.iter_mut().zip(counting).for_each(|(revocation, counts)| revocation.counts = counts);
    }

    pub fn authorities(&self) -> BTreeSet<SiteId> {
        let trusted = self.known.values().filter(|known| !known.trusted_by.is_empty() || known.is_former_self);
        let mut authorities: BTreeSet<SiteId> = trusted.map(|known| known.site).chain([self.own]).collect();
        // A site is admitted before it admits others, unless a clock is wrong; then it is no authority.
        for admission in self.admissions.iter().filter(|admission| admission.data.terms.accepts_any) {
            if authorities.contains(&admission.dot.site) && self.stands(&admission.dot) {
                authorities.insert(admission.data.site);
            }
        }
        authorities
    }

    /// Returns the revocations of a site that count.
    pub fn in_force(&self, site: SiteId) -> impl Iterator<Item = &Defined<Revoked>> {
        self.revocations.iter().filter(move |revocation| revocation.counts && revocation.data.site == site)
    }

    pub fn is_revoked(&self, site: SiteId) -> bool {
        self.in_force(site).next().is_some()
    }

    /// Returns true if a site is revoked, or if this site has heard so and has lost the revocation in a restore.
    pub fn refuses(&self, site: SiteId) -> bool {
        let is_held = |dot: Dot| self.revocations.iter().chain(&self.withdrawn).any(|one| one.dot == dot);
        let mut own = self.heard.iter().filter(|heard| heard.dot.site == self.own).map(|heard| &heard.data);
        self.is_revoked(site) || own.any(|heard| !is_held(heard.revocation) && heard.site == Some(site.to_string()))
    }

    /// Returns false if an event's author is revoked, and no revocation names the event.
    pub fn stands(&self, dot: &Dot) -> bool {
        dot.site == self.own
            || !self.is_revoked(dot.site)
            || self.in_force(dot.site).any(|revocation| revocation.data.holds.covers(dot))
    }

    /// Returns true if a revoked site has the password, the token or the address of a way.
    pub fn is_closed(&self, way: &str) -> bool {
        self.revocations.iter().filter(|revocation| revocation.counts).any(|Defined { data, .. }| {
            data.grants.contains(way) || self.known.get(&data.site).is_some_and(|known| known.ways.contains(way))
        })
    }

    pub fn is_self(&self, site: SiteId) -> bool {
        site == self.own || self.known.get(&site).is_some_and(|known| known.is_former_self)
    }

    /// Returns the admissions that count, the last first.
    pub fn admitted(&self) -> impl Iterator<Item = &Defined<Admission>> {
        self.admissions.iter().rev().filter(|admission| admission.counts)
    }

    /// Returns this site's last admission of another.
    pub fn admission_of(&self, site: SiteId) -> Option<&Admission> {
        let own = self.admitted().find(|admission| admission.data.site == site && self.is_self(admission.dot.site));
        own.map(|admission| &admission.data)
    }

    /// Returns the present terms of a site that this one has admitted.
    pub fn terms_of(&self, site: SiteId) -> Option<&Terms> {
        self.admission_of(site).map(|admission| &admission.terms)
    }

    /// Returns the role that this site has made for another, unless a later code has replaced its password.
    pub fn role_of<K: Keyring>(&self, keyring: &K, site: SiteId) -> Result<Option<String>, K::Error> {
        let Some(admission) = self.admitted().find(|admission| admission.data.site == site) else { return Ok(None) };
        Ok(keyring.invitation(admission.data.invitation)?.and_then(|invitation| invitation.role))
    }

    /// Returns the sites that this one has admitted and not revoked, by name, the last first.
    pub fn invited(&self) -> BTreeMap<&str, Vec<SiteId>> {
        let (mut invited, mut seen) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new());
        for Defined { data, .. } in self.admitted().filter(|admission| self.is_self(admission.dot.site)) {
            if seen.insert(data.site) && !self.is_revoked(data.site) {
                invited.entry(data.terms.name.as_str()).or_default().push(data.site);
            }
        }
        invited
    }

    /// Returns true if a site was admitted by the code whose one-time key a peer's configuration names. Unlike the
    /// note about that key, the admission comes back after a restore.
    pub fn has_used(&self, site: SiteId, code: Expected) -> bool {
        self.admitted().any(|Defined { data, .. }| data.site == site && data.invitation == code.fingerprint())
    }

    /// Returns true if this site was admitted by the code with this one-time key.
    pub fn has_joined_by(&self, invitation: &Key) -> bool {
        let fingerprint = invitation.fingerprint();
        self.admissions.iter().any(|Defined { data, .. }| data.site == self.own && data.invitation == fingerprint)
    }

    /// Returns the key that a site must have.
    pub fn key_of(&self, site: SiteId) -> Option<Key> {
        let known = self.known.get(&site);
        let admitted = self.admitted().find(|admission| admission.data.site == site && site != self.own);
        let is_current = |key: &Key| known.is_none_or(|known| !known.former.contains(key));
        admitted.map(|admission| admission.data.key).filter(is_current).or(known.and_then(|known| known.key))
    }

    /// Returns the present and the former keys of all sites.
    pub fn all_keys(&self) -> impl Iterator<Item = (SiteId, Key)> {
        let met = self.known.values().flat_map(|one| one.key.iter().chain(&one.former).map(|key| (one.site, *key)));
        met.chain(self.admitted().map(|admission| (admission.data.site, admission.data.key)))
    }

    /// Returns the site that was last admitted under a name.
    pub fn admitted_as(&self, name: &str) -> Option<SiteId> {
        self.admitted().find(|admission| admission.data.terms.name == name).map(|admission| admission.data.site)
    }

    /// Returns all sites that were met or admitted.
    pub fn sites(&self) -> BTreeSet<SiteId> {
        self.known.keys().copied().chain(self.admitted().map(|admission| admission.data.site)).collect()
    }

    /// Returns a site's name for people: the one under which it was admitted, if it was.
    pub fn name_of<K: Keyring>(&self, keyring: &K, site: SiteId) -> Result<String, K::Error> {
        if let Some(admission) = self.admitted().find(|admission| admission.data.site == site) {
            return Ok(admission.data.terms.name.clone());
        }
        let said = || self.known.get(&site)?.name.clone();
        Ok(keyring.name_of(site)?.or_else(said).unwrap_or_else(|| site.to_string()))
    }

    /// Returns the sites that a person may mean by a name or a UUID. The name under which a site was admitted, or is a
    /// peer, goes before those that sites give themselves.
    pub fn named<K: Keyring>(&self, keyring: &K, name: &str) -> Result<BTreeSet<SiteId>, K::Error> {
        let admitted = self.admitted().filter(|admission| admission.data.terms.name == name);
        let mut found: BTreeSet<SiteId> = admitted.map(|admission| admission.data.site).collect();
        found.extend(site_of_peer(keyring, name)?);
        if let Ok(site) = name.parse() {
            let is_known = self.sites().contains(&site)
                || self.revocations.iter().any(|one| one.data.site == site)
                || keyring.clock()?.iter().any(|head| head.site == site);
            found.extend(is_known.then_some(site));
        } else if found.is_empty() {
            let met = self.known.values().filter(|known| known.name.as_deref() == Some(name));
            found.extend(keyring.sites_named(name)?.into_iter().chain(met.map(|known| known.site)));
        }
        if found.iter().any(|site| !self.is_revoked(*site)) && found.len() > 1 {
            found.retain(|site| !self.is_revoked(*site));
        }
        Ok(found)
    }

    /// Like [`Register::find`], but a revoked site comes before the device that has replaced it.
    pub fn find_revoked<K: Keyring>(&self, keyring: &K, name: &str) -> Result<SiteId, K::Error> {
        let named = self.admitted().filter(|admission| admission.data.terms.name == name).map(|one| one.data.site);
        match Vec::from_iter(BTreeSet::from_iter(named.filter(|site| self.is_revoked(*site)))).as_slice() {
            [site] => Ok(*site),
            _ => self.find(keyring, name),
        }
    }

    /// Like [`Register::named`], but there must be exactly one.
    pub fn find<K: Keyring>(&self, keyring: &K, name: &str) -> Result<SiteId, K::Error> {
        let shown: String = name.chars().take(100).collect();
        match Vec::from_iter(self.named(keyring, name)?).as_slice() {
            [site] => Ok(*site),
            [] => Err(Denial::new(DenialKind::NotFound, format!("site \"{shown}\" is not known here")).into()),
            several => {
                let ids = several.iter().map(SiteId::to_string).collect::<Vec<_>>().join(", ");
                let hint = format!("Give one of their UUIDs: {ids}");
                Err(Denial::invalid(format!("several sites are named \"{shown}\"")).hint(hint).into())
            }
        }
    }
}

/// Returns the keeper that a person names: a peer, which need not have answered yet, or a site by its name or UUID.
pub fn keeper<K: Keyring>(keyring: &K, name: &str, is_peer: bool) -> Result<Keeper, K::Error> {
    let site = if is_peer { site_of_peer(keyring, name)? } else { Some(Register::read(keyring)?.find(keyring, name)?) };
    Ok(Keeper { name: name.to_owned(), site })
}

/// Returns the site that has last answered as a peer.
pub fn site_of_peer<K: Keyring>(keyring: &K, peer: &str) -> Result<Option<SiteId>, K::Error> {
    Ok(read_note::<_, String>(keyring, &peer_note(peer))?.and_then(|site| site.parse().ok()))
}

/// Returns true if the site that has last answered as a peer has ever spoken TLS with this one.
pub fn speaks_tls<K: Keyring>(keyring: &K, peer: &str) -> Result<bool, K::Error> {
    let Some(site) = site_of_peer(keyring, peer)? else { return Ok(false) };
    Ok(Known::read(keyring, site)?.speaks_tls == Some(true))
}

/// Returns the keys of all sites that have one here.
pub fn known_keys<K: Keyring>(keyring: &K) -> Result<BTreeMap<SiteId, Key>, K::Error> {
    let register = Register::read(keyring)?;
    let mut keys: BTreeMap<_, _> =
        register.sites().into_iter().filter_map(|site| Some((site, register.key_of(site)?))).collect();
    if let Some(secrets) = Secrets::read(keyring)? {
        keys.insert(register.own, secrets.secret()?.key());
    }
    Ok(keys)
}
