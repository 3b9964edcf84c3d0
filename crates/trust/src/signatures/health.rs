//! Problems with signatures, for the health check `keys`.

use std::collections::BTreeSet;

use gundb_core::health::{Code, Problem, Status};
use gundb_core::{Dot, SiteId};

use super::{Author, are_required, policy};
use crate::health::{names, note};
use crate::register::Register;
use crate::{Keyring, Tool};

/// Time for which a refused key or event is reported, unless it comes again. An invented one never gets its proof.
const REPORTED_MS: u64 = 30 * 86_400_000;

/// Returns problems and notes. `is_present` is false for this site, and for those that are revoked or retired.
pub(crate) fn problems<K: Keyring>(
    keyring: &K,
    register: &Register,
    is_present: impl Fn(SiteId) -> bool,
    tool: Tool,
) -> Result<Vec<Problem>, K::Error> {
    let (is_required, mut found) = (are_required(keyring)?, Vec::new());
    let old_peers = register.known.values().filter(|known| !known.signing.signs && !known.ways.is_empty());
    let (mut unsigned, mut with_gaps) = (BTreeSet::from_iter(old_peers.map(|known| known.site)), Vec::new());
    let mut unchecked = Vec::new();
    for mut author in Author::all(keyring)? {
        if author.has_history && is_present(author.site()) {
            let held = keyring.clock()?;
            let is_partial = |head: &Dot| (1..head.seq).contains(&held.get(head.site, head.stream, head.lane));
            if author.history(keyring)?.heads.keys().any(is_partial) {
                unchecked.push(register.name_of(keyring, author.site())?);
            }
        }
        found.extend(differing_history(keyring, register, &mut author)?);
        found.extend(refusal(keyring, register, &author, tool)?);
        if author.has_declared() {
            unsigned.remove(&author.site());
        } else if author.unsigned_from.is_some() {
            unsigned.insert(author.site());
        }
        if is_present(author.site()) && !author.gaps(keyring)?.is_empty() {
            let name = register.name_of(keyring, author.site())?;
            with_gaps.push(match &author.unsigned_from {
                Some(peer) => format!("{name} (by {})", peer_name(keyring, peer)?),
                None => name,
            });
        }
    }
    let unsigned = unsigned.into_iter().filter(|site| is_present(*site)).map(|site| register.name_of(keyring, site));
    let mut unsigned = unsigned.collect::<Result<Vec<_>, _>>()?;
    unsigned.sort();
    with_gaps.sort();
    unchecked.sort();
    found.extend(note("Events of these sites come unsigned", &unsigned));
    found.extend(note("Early events of these sites are unverified until all have come", &unchecked));
    if !with_gaps.is_empty() {
        let message = format!("Some events of these sites are here without their signatures: {}.", names(&with_gaps));
        let problem = Problem::new(Code::SignaturesMissing, Status::Warning.when(is_required), message)
            .figure("sites", with_gaps.len() as u64);
        found.push(problem.advise("The signatures follow from any peer that has them. Update the sites in between."));
    }
    if !is_required {
        let command = tool.either(
            "ALTER SYSTEM SET gundb.require_signatures = on; SELECT pg_reload_conf();",
            "\"gundb key --require-signatures on\".",
        );
        found.push(Problem::note(match unsigned.is_empty() && with_gaps.is_empty() {
            true => format!("Signatures are not required, but can be now: run {command}"),
            false => "Signatures are not required.".to_owned(),
        }));
    }
    Ok(found)
}

/// Returns a name for the source of a delivery, which is a peer, a grant followed by "/" and a site, or nothing.
pub fn peer_name<K: Keyring>(keyring: &K, peer: &str) -> Result<String, K::Error> {
    match peer.rsplit_once('/').and_then(|(_, site)| site.parse().ok()) {
        Some(site) => Register::read(keyring)?.name_of(keyring, site),
        None => Ok(if peer.is_empty() { "an import" } else { peer }.to_owned()),
    }
}

fn differing_history<K: Keyring>(
    keyring: &K,
    register: &Register,
    author: &mut Author,
) -> Result<Option<Problem>, K::Error> {
    let Some(dot) = author.differing.as_ref().and_then(|dot| dot.parse().ok()) else { return Ok(None) };
    let signed = author.history(keyring)?.heads.get(&dot).copied();
    if keyring.event(&dot)?.is_none_or(|held| Some(held.chain) == signed) {
        return Ok(None);
    }
    let name = register.name_of(keyring, author.site())?;
    let message = format!("The events of {name} that are stored here differ from the history that it has signed.");
    let advice = "To find the event, compare the two sites: see \"Recover from a fork\" in the manual.";
    Ok(Some(Problem::critical(Code::HistoryDiffers, message).about(name).advise(advice)))
}

fn refusal<K: Keyring>(
    keyring: &K,
    register: &Register,
    author: &Author,
    tool: Tool,
) -> Result<Option<Problem>, K::Error> {
    let is_recent = |at_ms: u64| keyring.now_ms().saturating_sub(at_ms) < REPORTED_MS;
    let unproven = author.refused_event(keyring)?.filter(|unproven| is_recent(unproven.at_ms));
    if let Some((key, at_ms)) = author.offered.filter(|(_, at_ms)| is_recent(*at_ms))
        && !policy::vouched_keys(keyring, register, author)?.contains(&key)
    {
        let (name, key) = (register.name_of(keyring, author.site())?, key.fingerprint());
        let accept = tool.either(
            format!("SELECT gundb.accept_key({}, 'KEY');", tool.quote(&name)),
            format!("gundb key --accept {} KEY", author.site()),
        );
        let message = format!("Events of {name} have come with the key {key}, which does not count here.");
        let status = if unproven.is_some() { Status::Critical } else { Status::Warning };
        let problem = Problem::new(Code::KeyNotAccepted, status, message)
            .about(name)
            .observed(Some(at_ms))
            .command("If it has a new key, print the key there and run", accept)
            .advise("Otherwise they are forged.");
        return Ok(Some(problem));
    }
    let Some(unproven) = unproven else { return Ok(None) };
    let (name, way) = (register.name_of(keyring, author.site())?, peer_name(keyring, &unproven.peer)?);
    let message = format!("Events of {name} have come by {way} without a signature that counts, and must come again.");
    let advice = match (author.site() == register.own, tool) {
        (true, Tool::Sql) => "If you trust that site, name it to gundb.take_back_events.".to_owned(),
        (true, Tool::Shell) => "If you trust that site, name it to \"gundb take-back\".".to_owned(),
        _ => format!(
            "Update gundb at the sites between {name} and this one, or connect the two by another way. If that \
             does not help, see \"Events that nobody can sign\" in the manual."
        ),
    };
    Ok(Some(Problem::warning(Code::EventsUnsigned, message).about(name).observed(Some(unproven.at_ms)).advise(advice)))
}
