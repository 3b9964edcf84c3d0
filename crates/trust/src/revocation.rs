//! Revocations, and the sites that have heard of them.
//!
//! Invariant: a revocation names the events of the site that stay in force by their places in lanes, never by time.

use std::collections::BTreeSet;

use gundb_core::bundle::{WireLimits, decode_bundle};
use gundb_core::definitions::{REVOCATION_HEARD, REVOCATION_WITHDRAWN, SITE_REVOKED};
use gundb_core::forget::{Progress, Record};
use gundb_core::{Clock, Dot, Event, Hlc, SiteId};

use crate::admission::GRANT;
use crate::invitation::withdraw_code;
use crate::keyring::json;
use crate::register::{Defined, Reference, Register, Revoked};
use crate::{Change, Decided, Denial, Keyring};

/// A revocation as people see it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listed {
    /// The revoked site.
    pub site: SiteId,
    /// Its name.
    pub name: String,
    /// Name of the site that revoked it.
    pub revoked_by: String,
    /// Time of the revocation.
    pub revoked: Hlc,
    /// True if this site refuses the revoked one.
    pub counts: bool,
    /// Names of the sites that have not said that they refuse it.
    pub not_heard: Vec<String>,
}

/// Returns true if an event of the system stream is a revocation.
pub fn is_revocation(event: &Event) -> bool {
    event.kind == SITE_REVOKED
}

/// Revokes a site, and withdraws the open code for the name. Returns false if this site has done so already.
pub fn revoke<K: Keyring>(keyring: &K, name: &str) -> Decided<bool, K> {
    let register = Register::read(keyring)?;
    let mut changes = withdraw_code(keyring, &register, name)?;
    if !changes.is_empty() && register.named(keyring, name)?.is_empty() {
        return Ok((true, changes));
    }
    let site = register.find(keyring, name)?;
    if site == register.own {
        let hint = "If a copy of this site was stolen, give this one a new identity, then revoke the old one.";
        return Err(Denial::invalid("a site cannot revoke itself").hint(hint).into());
    }
    if register.in_force(site).any(|revocation| revocation.dot.site == register.own) {
        return Ok((!changes.is_empty(), changes));
    }
    // By now this site may hold events of the thief, which it must not name if another site has named fewer.
    let holds = match register.in_force(site).map(|other| other.data.holds.clone()).reduce(|a, b| a.join(&b)) {
        Some(holds) => holds,
        None => keyring.clock()?.iter().filter(|head| head.site == site).collect::<Clock>(),
    };
    let ways = register.known.get(&site).into_iter().flat_map(|known| &known.ways);
    let grants = ways.filter(|way| way.starts_with(GRANT)).cloned().collect();
    changes.push(Change::Define(SITE_REVOKED, json(&Revoked { site, holds, grants })));
    changes.extend(register.role_of(keyring, site)?.map(|role| Change::Login { role, is_allowed: false }));
    Ok((true, changes))
}

/// Takes back this site's revocation of another. Returns the names of the sites whose revocations still shut it out.
pub fn withdraw<K: Keyring>(keyring: &K, name: &str) -> Decided<Vec<String>, K> {
    let register = Register::read(keyring)?;
    let site = register.find(keyring, name)?;
    let (own, others): (Vec<_>, Vec<_>) = register.in_force(site).partition(|one| one.dot.site == register.own);
    let others = others.iter().map(|other| register.name_of(keyring, other.dot.site)).collect::<Result<Vec<_>, _>>()?;
    if own.is_empty() {
        let denial = Denial::conflict(format!("this site has not revoked \"{name}\""));
        return Err(others
            .iter()
            .fold(denial, |denial, other| denial.hint(format!("Take it back at \"{other}\".")))
            .into());
    }
    let withdrawals = own.iter().map(|revocation| refer(REVOCATION_WITHDRAWN, revocation));
    let login = register.role_of(keyring, site)?.map(|role| Change::Login { role, is_allowed: true });
    Ok((others, withdrawals.chain(login).collect()))
}

fn refer(kind: &'static str, revocation: &Defined<Revoked>) -> Change {
    Change::Define(kind, json(&Reference { revocation: revocation.dot, site: Some(revocation.data.site.to_string()) }))
}

/// Tells the other sites which revocations have newly come to count here.
pub fn acknowledge<K: Keyring>(keyring: &K) -> Decided<(), K> {
    let register = Register::read(keyring)?;
    let is_new = |revocation: &&Defined<Revoked>| {
        let is_own = [revocation.dot.site, revocation.data.site].contains(&register.own);
        revocation.counts && !is_own && !register.who_heard(revocation.dot).any(|site| site == register.own)
    };
    Ok(((), register.revocations.iter().filter(is_new).map(|revocation| refer(REVOCATION_HEARD, revocation)).collect()))
}

/// Takes the trust from orders to forget that are revoked events, so that they destroy nothing without approval.
pub fn distrust<K: Keyring>(keyring: &K, records: &mut [Record]) -> Result<(), K::Error> {
    let is_open = |record: &Record| {
        record.is_trusted && record.progress != Progress::Destroyed && record.dot.site != keyring.site()
    };
    if records.iter().any(is_open) && keyring.definitions()?.iter().any(is_revocation) {
        let register = Register::read(keyring)?;
        for record in records.iter_mut().filter(|record| is_open(record)) {
            record.is_trusted = register.stands(&record.dot);
        }
    }
    Ok(())
}

/// Leaves out the revoked events.
pub fn standing<K: Keyring>(keyring: &K, mut events: Vec<Event>) -> Result<Vec<Event>, K::Error> {
    if !events.is_empty() && keyring.definitions()?.iter().any(is_revocation) {
        let register = Register::read(keyring)?;
        events.retain(|event| register.stands(&event.dot));
    }
    Ok(events)
}

/// Refuses a bundle in clear that a revoked site has made. Bytes that are no bundle are left to the import.
pub fn check_bundle<K: Keyring>(keyring: &K, bundle: &[u8], limits: &WireLimits) -> Result<(), K::Error> {
    let register = Register::read(keyring)?;
    let maker = (!register.revocations.is_empty()).then(|| decode_bundle(bundle, limits).ok()).flatten();
    match maker.map(|bundle| bundle.site).filter(|site| *site != register.own && register.is_revoked(*site)) {
        Some(site) => Err(Denial::denied(format!("site \"{}\" is revoked", register.name_of(keyring, site)?)).into()),
        None => Ok(()),
    }
}

/// Returns the revocations that were not taken back, whether or not they count here. Nobody waits for `retired` sites.
pub fn list<K: Keyring>(keyring: &K, retired: &BTreeSet<SiteId>) -> Result<Vec<Listed>, K::Error> {
    listed(keyring, &Register::read(keyring)?, retired)
}

/// Returns the `retired` sites and those that this one refuses.
pub fn gone<K: Keyring>(keyring: &K, mut retired: BTreeSet<SiteId>) -> Result<BTreeSet<SiteId>, K::Error> {
    let register = Register::read(keyring)?;
    retired.extend(register.revocations.iter().map(|one| one.data.site).filter(|site| register.is_revoked(*site)));
    Ok(retired)
}

pub(crate) fn listed<K: Keyring>(
    keyring: &K,
    register: &Register,
    retired: &BTreeSet<SiteId>,
) -> Result<Vec<Listed>, K::Error> {
    if register.revocations.is_empty() {
        return Ok(Vec::new());
    }
    let mut members = register.sites();
    members.extend(keyring.clock()?.iter().map(|head| head.site).chain([register.own]));
    members.retain(|site| !retired.contains(site) && !register.is_revoked(*site));
    let row = |revocation: &Defined<Revoked>| {
        let site = revocation.data.site;
        let mut heard = BTreeSet::from([site]);
        for other in register.revocations.iter().filter(|other| other.data.site == site) {
            heard.extend(register.who_heard(other.dot).chain([other.dot.site]));
        }
        heard.extend(register.is_revoked(site).then_some(register.own));
        let names = members.difference(&heard).map(|member| register.name_of(keyring, *member));
        let mut not_heard = names.collect::<Result<Vec<_>, _>>()?;
        not_heard.sort();
        let (name, revoked_by) = (register.name_of(keyring, site)?, register.name_of(keyring, revocation.dot.site)?);
        Ok(Listed { site, name, revoked_by, revoked: revocation.hlc, counts: register.is_revoked(site), not_heard })
    };
    register.revocations.iter().map(row).collect()
}

impl Register {
    fn who_heard(&self, revocation: Dot) -> impl Iterator<Item = SiteId> {
        self.heard.iter().filter(move |heard| heard.data.revocation == revocation).map(|heard| heard.dot.site)
    }
}
