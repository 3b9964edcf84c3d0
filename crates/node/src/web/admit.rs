//! Plans that let a device in or shut it out.
//!
//! A site chooses its own name, which may be that of another. So a name is looked up in every place where revoking
//! would find it: among admissions, peers and the names of sites.

use std::collections::BTreeSet;

use gundb_core::SiteId;

use crate::error::{Error, Kind, Result};
use crate::peers::invite::InviteOptions;
use crate::site::admin::{Admission, CodeState};
use crate::site::inspect::Inspect;
use crate::web::overview::Overview;
use crate::web::plan::Plan;
use crate::web::statement::Statement;
use crate::web::text::plain;

/// Returns the name under which a device can be replaced: this site has admitted it, and nobody since under that name.
/// A new code for the name then has the same rights.
pub fn replaceable(admissions: &[Admission], site: SiteId) -> Option<&str> {
    let name = &admissions.iter().rfind(|one| one.site == site && one.is_own)?.name;
    admissions.iter().rfind(|one| one.name == *name).filter(|last| last.site == site).map(|_| name.as_str())
}

/// Returns the UUID of each revoked site, with the name of the site that has revoked it.
fn revocations(site: &dyn Inspect) -> Result<Vec<(String, String)>> {
    let in_force = |row: Vec<Option<String>>| match row.as_slice() {
        [_, Some(by), _, Some(counts), _, Some(id)] if counts == "true" => Some((id.clone(), by.clone())),
        _ => None,
    };
    Ok(site.trust().revocations()?.into_iter().filter_map(in_force).collect())
}

/// Returns the UUIDs of the sites that a name may mean, and that are not revoked.
fn namesakes(site: &dyn Inspect, overview: &Overview, name: &str) -> Result<BTreeSet<String>> {
    let admitted = site.admissions()?.into_iter().filter(|one| one.name == name).map(|one| one.site);
    let peers = overview.peers.iter().filter(|peer| peer.name == name).filter_map(|peer| peer.site);
    let named = site.sites()?.into_iter().filter(|known| known.name == name && !known.is_own).map(|known| known.id);
    let mut all: BTreeSet<String> = admitted.chain(peers).chain(named).map(|id| id.to_string()).collect();
    for (id, _) in revocations(site)? {
        all.remove(&id);
    }
    Ok(all)
}

pub fn invite(
    site: &dyn Inspect,
    overview: &Overview,
    options: InviteOptions,
    replaced: Option<String>,
) -> Result<Plan> {
    let name = plain(&options.name);
    let mut notes =
        vec!["One device can join with the code, once. It replaces earlier codes for this name.".to_owned()];
    if let Some(replaced) = &replaced {
        let admissions = site.admissions()?;
        if replaced.parse().ok().and_then(|id| replaceable(&admissions, id)) != Some(&options.name) {
            let error =
                Error::new(Kind::Conflict, format!("this site has not admitted that device as \"{name}\" last"));
            return Err(error.hint("Revoke the device, and invite its successor with the streams that it needs."));
        }
        notes.insert(
            0,
            "The present device is revoked. The new one gets its name, and its rights unless you gave others."
                .to_owned(),
        );
    }
    let namesakes = namesakes(site, overview, &options.name).or_else(|error| match error.concerns_a_part() {
        true => Ok(BTreeSet::new()),
        false => Err(error),
    })?;
    if namesakes.iter().any(|id| Some(id) != replaced.as_ref()) {
        notes.push(format!("A site named {name} is known already, and is not revoked. To shut it out, use Replace."));
        let is_by_courier = overview.peers.iter().any(|peer| peer.name == options.name && peer.is_courier);
        notes.extend(
            is_by_courier.then(|| "It gets no more parcels until a device has joined with the new code.".to_owned()),
        );
    }
    let title = format!("{} {name}", if replaced.is_some() { "Replace" } else { "Invite" });
    Ok(Plan { title, notes, statement: Statement::Invite(options, replaced), data: None, basis: Vec::new() })
}

pub fn withdraw_code(site: &dyn Inspect, overview: &Overview, name: String) -> Result<Plan> {
    let (now_ms, shown) = (site.now_ms()?, plain(&name));
    if !site.codes()?.iter().any(|code| code.name == name && code.state(now_ms) == CodeState::Open) {
        let error = Error::new(Kind::Conflict, format!("no code is open for \"{shown}\""));
        return Err(error.hint("Nothing was written. If a device has joined with the code, revoke that device."));
    }
    if !namesakes(site, overview, &name)?.is_empty() {
        let error = Error::new(Kind::Conflict, format!("withdrawing the code would also revoke the site \"{shown}\""));
        return Err(error.hint("Invite that name again instead: a new code replaces this one."));
    }
    let notes = vec!["Nobody can join with it any more. A revoked site of this name stays revoked.".to_owned()];
    let (title, statement) = (format!("Withdraw the code for {shown}"), Statement::Revoke { site: name, undo: false });
    Ok(Plan { title, notes, statement, data: None, basis: Vec::new() })
}

/// Plans to take back this site's revocation of the site with a UUID.
pub fn take_back(site: &dyn Inspect, overview: &Overview, id: String, name: &str) -> Result<Plan> {
    let all = revocations(site)?;
    let others =
        Vec::from_iter(all.iter().filter(|(of, by)| *of == id && *by != overview.name).map(|(_, by)| plain(by)));
    let note = match others.is_empty() {
        true => "The device is let in again, and its reverted events come back.".to_owned(),
        false => format!("The device stays shut out until {} has taken back its revocation too.", others.join(" and ")),
    };
    let (title, statement) =
        (format!("Take back the revocation of {name}"), Statement::Revoke { site: id, undo: true });
    Ok(Plan { title, notes: vec![note], statement, data: None, basis: Vec::new() })
}
