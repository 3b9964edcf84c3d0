//! The facts about other sites that forgetting takes from their keys.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::SiteId;
use gundb_core::members::KnownSites;
use gundb_core::sync::filter::Filter;

use crate::admission::GRANT;
use crate::register::{Register, site_of_peer};
use crate::{Expected, Keyring, Terms};

/// Returns a roll with the sites that this one has met, its authorities, and the revoked sites.
pub fn roll<K: Keyring>(keyring: &K) -> Result<KnownSites, K::Error> {
    let register = Register::read(keyring)?;
    let counting = register.revocations.iter().filter(|revocation| revocation.counts);
    let revoked = counting.map(|revocation| revocation.data.site).collect();
    // A restored site may have got its admissions back, but not its notes of those sites.
    let admitted = register.admitted().filter(|admission| register.is_self(admission.dot.site));
    let met = register.known.keys().copied().chain(admitted.map(|admission| admission.data.site));
    let met = met.filter(|site| !register.is_self(*site)).collect();
    let authorities = &register.authorities() - &revoked;
    let distrusted_by = distrusted_by(&register);
    Ok(KnownSites { met, authorities, revoked, distrusted_by, ..KnownSites::default() })
}

/// Returns true if a hello has come from a peer. With `expected`, only a site that has or had this key counts.
pub fn has_answered<K: Keyring>(keyring: &K, peer: &str, expected: Option<Expected>) -> Result<bool, K::Error> {
    let register = Register::read(keyring)?;
    let fits = |site: SiteId| {
        expected.is_none_or(|expected| register.all_keys().any(|(owner, key)| owner == site && expected.matches(&key)))
    };
    Ok(register.admitted_as(peer).into_iter().chain(site_of_peer(keyring, peer)?).any(fits))
}

/// Returns the patterns of the streams that each site may send which this one has invited, and has not revoked.
pub fn pushed_by_invited<K: Keyring>(keyring: &K) -> Result<BTreeSet<Vec<String>>, K::Error> {
    let register = Register::read(keyring)?;
    let sites = register.admitted().map(|admission| admission.data.site).filter(|site| !register.is_revoked(*site));
    Ok(sites.filter_map(|site| Some(register.terms_of(site)?.push.clone())).collect())
}

/// Returns the site that has last invited this one, if it did so with accept = own. It then ignores what this site
/// defines.
pub fn distrusting_inviter<K: Keyring>(keyring: &K) -> Result<Option<SiteId>, K::Error> {
    Ok(distrusted_by(&Register::read(keyring)?))
}

fn distrusted_by(register: &Register) -> Option<SiteId> {
    let last = register.admitted().find(|one| one.data.site == register.own && !register.is_self(one.dot.site));
    last.filter(|admission| !admission.data.terms.accepts_any).map(|admission| admission.dot.site)
}

/// The site that has last invited each site.
#[derive(Debug, Clone, Default)]
pub struct Inviters(BTreeMap<SiteId, SiteId>);

impl Inviters {
    /// Reads the admissions, also those that do not count here. A code that only gives a key invites nobody.
    pub fn read<K: Keyring>(keyring: &K) -> Result<Inviters, K::Error> {
        let mut inviters = Inviters::default();
        for admission in Register::read(keyring)?.admissions.iter().filter(|one| one.data.terms.has_way()) {
            let (site, inviter) = (admission.data.site, admission.dot.site);
            // A restored hub may get a new key from a site that it has invited.
            if site != inviter && inviters.above(inviter).all(|other| other != site) {
                inviters.0.insert(site, inviter);
            }
        }
        Ok(inviters)
    }

    /// Returns the inviter of a site, that site's inviter, and so on.
    pub fn above(&self, site: SiteId) -> impl Iterator<Item = SiteId> {
        std::iter::successors(self.0.get(&site), |site| self.0.get(site)).copied()
    }
}

/// Returns the sites that dial this one and may get a stream: by their invitations, or by one of these grants.
pub fn callers_getting<K: Keyring>(keyring: &K, stream: &str, grants: &[&str]) -> Result<BTreeSet<SiteId>, K::Error> {
    let mut callers = Register::read(keyring)?.known;
    callers.retain(|_, known| {
        let is_invited = |terms: &Terms| Filter::parse(&terms.pull).is_ok_and(|pull| pull.matches(stream));
        let mut used = known.ways.iter().filter_map(|way| way.strip_prefix(GRANT));
        known.terms.as_ref().is_some_and(is_invited) || used.any(|grant| grants.contains(&grant))
    });
    Ok(callers.into_keys().collect())
}
