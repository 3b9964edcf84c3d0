//! The health check `keys`, and the facts that the keyring adds to the check `peers`.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use gundb_core::health::{Check, Code, Finding, Problem, Tool};
use gundb_core::report::Link;
use gundb_core::{SiteId, quantity};

use crate::lost::Lost;
use crate::own::Secrets;
use crate::register::{Known, Register};
use crate::{Expected, Keyring, Recipient, arrears, recipient, revocation, revoked_events, signatures};

/// Maximum names in a sentence.
const NAMES_MAX: usize = 10;

fn invite(tool: Tool, name: &str) -> String {
    tool.call("invite", "invite", name)
}

fn revoke(tool: Tool, name: &str) -> String {
    tool.call("revoke_site", "revoke", name)
}

pub(crate) fn names(names: &[String]) -> String {
    let more = names.len().checked_sub(NAMES_MAX).filter(|more| *more > 0).map(|more| format!(" and {more} more"));
    names.iter().take(NAMES_MAX).map(String::as_str).collect::<Vec<_>>().join(", ") + &more.unwrap_or_default()
}

/// Returns the peers that expect a key of this site which it has never had.
fn refusing_sites(register: &Register) -> impl Iterator<Item = SiteId> {
    let own = register.known.get(&register.own).into_iter().flat_map(|own| own.key.iter().chain(&own.former));
    let own = BTreeSet::from_iter(own.map(|key| key.fingerprint()));
    let peers = register.known.values();
    peers.filter(move |peer| peer.signing.expects.is_some_and(|key| !own.contains(&key))).map(|peer| peer.site)
}

/// Returns a problem if other sites hold events that this one has lost.
fn lost_events<K: Keyring>(
    keyring: &K,
    register: &Register,
    refusing: &BTreeSet<SiteId>,
    tool: Tool,
) -> Result<Option<Problem>, K::Error> {
    let lost = Lost::read(keyring)?;
    let mut holders: Vec<_> = lost.holders().collect();
    if holders.is_empty() {
        return Ok(None);
    }
    holders.sort_by_key(|(_, count)| Reverse(*count));
    let holder = |(site, count)| register.name_of(keyring, site).map(|name| format!("{name} ({count})"));
    let holders = holders.into_iter().map(holder).collect::<Result<Vec<_>, _>>()?;
    let mut message = format!(
        "This site has lost {} of its own, perhaps revocations or orders to forget, so it sends nothing to devices. \
         Held by: {}.",
        quantity(lost.total(), "event"),
        names(&holders)
    );
    let sources = lost.sources().filter(|site| !refusing.contains(site) && !register.is_revoked(*site));
    let sources = sources.map(|site| register.name_of(keyring, site)).collect::<Result<Vec<_>, _>>()?;
    if !sources.is_empty() && signatures::Author::read(keyring, register.own)?.refused_event(keyring)?.is_none() {
        message += &format!(" The next exchange takes them back from {}.", names(&sources));
    }
    let problem = Problem::critical(Code::EventsLost, message)
        .figure("events", lost.total())
        .command(
            "Signed events come back by themselves. For the others, choose a site that has them and is not stolen, and run",
            tool.call("take_back_events", "take-back", "NAME"),
        )
        .command(
            "If there is no such site, repeat each revocation and order to forget that is newer than the backup, then run",
            tool.either("SELECT gundb.give_up_events();", "gundb take-back --give-up"),
        );
    Ok(Some(problem))
}

/// Runs the check. `couriers` are the peers that are reached by courier, with their configured keys.
pub fn finding<K: Keyring>(
    keyring: &K,
    couriers: &[(String, Option<Expected>)],
    retired: &BTreeSet<SiteId>,
    tool: Tool,
) -> Result<Finding, K::Error> {
    let register = Register::read(keyring)?;
    let mut found = Vec::new();
    let name = |site| register.name_of(keyring, site);
    if register.key_of(register.own).is_some() && Secrets::read(keyring)?.is_none() {
        let own = name(register.own)?;
        let run = tool.either("run", "stop the daemon and run");
        let lead = format!("With the recovery code, or a code that a peer makes by inviting \"{own}\", {run}");
        let problem =
            Problem::critical(Code::KeyMissing, "This site was restored without its key, so it sends nothing.");
        found.push(problem.command(lead, tool.call("join", "join", "CODE")));
    }
    let (mut keyless, mut without_tls) = (Vec::new(), Vec::new());
    let is_present = |site: SiteId| site != register.own && !register.is_revoked(site) && !retired.contains(&site);
    let refusing = BTreeSet::from_iter(refusing_sites(&register).filter(|site| is_present(*site)));
    if !refusing.is_empty() {
        let sites = refusing.iter().map(|site| name(*site)).collect::<Result<Vec<_>, _>>()?;
        let message = format!(
            "These sites refuse this site's key, since they know a newer one: {}. It was probably restored from before \
             a change of its key.",
            names(&sites)
        );
        let problem = Problem::critical(Code::KeyRefused, message).figure("sites", sites.len() as u64);
        found.push(problem.command("With the newest recovery code, run", tool.call("join", "join", "CODE")));
    }
    found.extend(lost_events(keyring, &register, &refusing, tool)?);
    for known in register.known.values().filter(|known| is_present(known.site)) {
        let key = register.key_of(known.site);
        if let Some((key, refused)) = key.zip(known.refused).filter(|(key, refused)| key != refused) {
            let (name, key, refused) = (name(known.site)?, key.fingerprint(), refused.fingerprint());
            let problem =
                Problem::critical(Code::KeyChanged, format!("{name} has the key {key}, but showed {refused}."))
                    .command("If it was restored, run", invite(tool, &name))
                    .command("If it was stolen, run", revoke(tool, &name));
            found.push(problem.about(name));
        } else if known.lacks_key && key == known.key {
            let name = name(known.site)?;
            let problem =
                Problem::warning(Code::PeerKeyLost, format!("{name} has lost its key, so nothing is taken from it."))
                    .command("Let it join with its recovery code, or with the code from", invite(tool, &name));
            found.push(problem.about(name));
        } else if key.is_none() && !known.is_former_self {
            keyless.push(name(known.site)?);
        } else if known.speaks_tls == Some(false) {
            without_tls.push(name(known.site)?);
        }
    }
    for (name, sites) in register.invited() {
        for earlier in sites.into_iter().filter(|site| is_present(*site)).skip(1) {
            let message = format!("Another device has joined as {name}, and the earlier one is still admitted.");
            let problem = Problem::warning(Code::DeviceReplaced, message).about(name);
            found.push(problem.command("To shut it out, run", revoke(tool, &earlier.to_string())));
        }
    }
    let revocations = revocation::listed(keyring, &register, retired)?;
    found.extend(revocations.iter().filter_map(|revocation| of_revocation(revocation, register.own, tool)));
    let revoked_here = register.revocations.iter().filter(|one| one.dot.site == register.own);
    for site in BTreeSet::from_iter(revoked_here.map(|one| one.data.site)) {
        found.extend(revoked_events_problem(keyring, &register, site, tool)?);
        for holder in
            arrears::holders_of_revoked_events(keyring, &register, site)?.into_iter().filter(|one| is_present(*one))
        {
            let (holder, name) = (name(holder)?, name(site)?);
            let message =
                format!("{holder} holds events of the revoked {name} that this site lacks, and cannot revert.");
            let problem = Problem::warning(Code::RevokedEvents, message).about(name);
            found.push(problem.advise(format!("Export a bundle at {holder}, and import it here.")));
        }
    }
    found.extend(parcels_in_clear(keyring, couriers)?);
    keyless.sort();
    found.extend(note("Peers of earlier releases, without keys", &keyless));
    without_tls.sort();
    found.extend(note("Peers whose sessions use the encryption of 0.3, not TLS", &without_tls));
    let ignored = register.admissions.iter().filter(|one| !one.counts).map(|one| one.dot.site).collect::<BTreeSet<_>>();
    let authors = ignored.into_iter().map(name).collect::<Result<Vec<_>, _>>()?;
    found.extend(note("Admissions by these sites do not count here", &authors));
    found.extend(signatures::health::problems(keyring, &register, is_present, tool)?);
    Ok(Finding::abridged(Check::Keys, found, "No key has a problem.", "finding"))
}

/// Adds to this site's links the events that do not arrive, and the peers that have lost their keys.
pub fn complete_links<K: Keyring>(keyring: &K, links: &mut [Link]) -> Result<(), K::Error> {
    arrears::add_to(keyring, links)?;
    // A session says so itself.
    let absent = Vec::from_iter(links.iter_mut().filter(|link| !link.is_dialled && link.state != "connected"));
    if absent.is_empty() {
        return Ok(());
    }
    let all = Known::all(keyring)?;
    for link in absent {
        let Some(known) = link.site.and_then(|site| all.get(&SiteId(site))) else { continue };
        if known.lacks_key && Register::read(keyring)?.key_of(known.site) == known.key {
            link.refusal = Some("it has lost its key, so nothing is taken from it".to_owned());
            link.needs_operator = true;
        }
    }
    Ok(())
}

/// Returns a note that lists sites, unless there are none.
pub(crate) fn note(opening: &str, sites: &[String]) -> Option<Problem> {
    (!sites.is_empty()).then(|| Problem::note(format!("{opening}: {}.", names(sites))))
}

fn of_revocation(revocation: &revocation::Listed, own: SiteId, tool: Tool) -> Option<Problem> {
    let (name, by) = (&revocation.name, &revocation.revoked_by);
    Some(match (revocation.site == own, revocation.counts) {
        (true, true) => Problem::critical(Code::SiteRevoked, format!("This site was revoked by {by}."))
            .advise(format!("If this is a mistake, take the revocation back at {by}.")),
        (true, false) => Problem::note(format!("{by} has revoked this site, which does not count here.")),
        (false, false) => {
            Problem::warning(Code::RevocationIgnored, format!("{by} has revoked {name}, which does not count here."))
                .about(name)
                .command("If that is right, run", revoke(tool, name))
        }
        (false, true) if revocation.not_heard.is_empty() => return None,
        (false, true) => {
            let message = format!("Not heard that {name} is revoked: {}.", names(&revocation.not_heard));
            Problem::warning(Code::RevocationUnheard, message)
                .about(name)
                .figure("sites", revocation.not_heard.len() as u64)
                .advise("Connect or update these sites. Retire those that are gone.")
        }
    })
}

/// Returns a problem if a site that this one has revoked has revoked events that no person has judged.
fn revoked_events_problem<K: Keyring>(
    keyring: &K,
    register: &Register,
    site: SiteId,
    tool: Tool,
) -> Result<Option<Problem>, K::Error> {
    let events @ 1.. = revoked_events::unjudged(keyring, register, site)? else { return Ok(None) };
    let name = register.name_of(keyring, site)?;
    let message = format!(
        "This site has got {} of {name} after revoking it. Honest ones are reverted too, and forged ones may stay.",
        quantity(events, "event")
    );
    let quoted = tool.quote(&name);
    let list = tool.either(format!("SELECT * FROM gundb.revoked_events({quoted});"), format!("gundb revoked {quoted}"));
    let restore = tool.either(
        format!("SELECT gundb.restore_revoked({quoted}, before => 'TIME');"),
        format!("gundb revoked {quoted} --restore --before TIME"),
    );
    let problem = Problem::warning(Code::RevokedEvents, message)
        .about(name)
        .figure("events", events)
        .command("List them by", list)
        .command("Bring back those from before the theft, even if there are none, by", restore);
    Ok(Some(problem))
}

fn parcels_in_clear<K: Keyring>(
    keyring: &K,
    couriers: &[(String, Option<Expected>)],
) -> Result<Option<Problem>, K::Error> {
    let mut peers = Vec::new();
    for (peer, expected) in couriers {
        if recipient(keyring, peer, *expected)? == Ok(Recipient::Unknown) {
            peers.push(peer.clone());
        }
    }
    let message = format!("Parcels go in clear to peers that have shown no key: {}.", names(&peers));
    let problem = Problem::warning(Code::ParcelsInClear, message)
        .about_all(&peers)
        .advise("Bring their hello here, or set their key; earlier releases must be updated first.");
    Ok((!peers.is_empty()).then_some(problem))
}
