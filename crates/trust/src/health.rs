//! The health check `keys`.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use gundb_core::health::{Finding, Status};
use gundb_core::{SiteId, quantity};

use crate::lost::Lost;
use crate::own::Secrets;
use crate::register::Register;
use crate::{Expected, Keyring, Recipient, recipient, revocation, signatures};

/// Maximum names in a sentence.
const NAMES_MAX: usize = 10;

/// The kind of commands that advice names.
#[derive(Debug, Clone, Copy)]
pub enum Tool {
    /// SQL.
    Sql,
    /// The program `gundb`.
    Shell,
}

impl Tool {
    /// Returns a command with one argument, and the punctuation that ends its sentence.
    fn command(self, function: &str, command: &str, argument: &str) -> String {
        let is_plain = argument.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        match self {
            Tool::Sql => format!("SELECT gundb.{function}('{}');", argument.replace('\'', "''")),
            Tool::Shell if is_plain => format!("\"gundb {command} {argument}\"."),
            Tool::Shell => format!("\"gundb {command} '{}'\".", argument.replace('\'', "'\\''")),
        }
    }

    fn invite(self, name: &str) -> String {
        self.command("invite", "invite", name)
    }

    fn revoke(self, name: &str) -> String {
        self.command("revoke_site", "revoke", name)
    }

    fn give_up(self) -> &'static str {
        match self {
            Tool::Sql => "SELECT gundb.give_up_events();",
            Tool::Shell => "\"gundb take-back --give-up\".",
        }
    }
}

pub(crate) fn names(names: &[String]) -> String {
    let more = names.len().checked_sub(NAMES_MAX).filter(|more| *more > 0).map(|more| format!(" and {more} more"));
    names.iter().take(NAMES_MAX).map(String::as_str).collect::<Vec<_>>().join(", ") + &more.unwrap_or_default()
}

/// Returns the message and the advice if other sites hold events that this one has lost.
fn lost_events<K: Keyring>(keyring: &K, register: &Register, tool: Tool) -> Result<Option<(String, String)>, K::Error> {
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
    let sources = lost.sources().map(|site| register.name_of(keyring, site)).collect::<Result<Vec<_>, _>>()?;
    if !sources.is_empty() && signatures::Author::read(keyring, register.own)?.refused_event(keyring)?.is_none() {
        message += &format!(" The next exchange takes them back from {}.", names(&sources));
    }
    let advice = format!(
        "Signed events come back by themselves. To take others back from a site that is in the right hands, run {} If \
         there is none, revoke and forget again what was revoked and forgotten after the backup, then run {}",
        tool.command("take_back_events", "take-back", "NAME"),
        tool.give_up()
    );
    Ok(Some((message, advice)))
}

/// Runs the check. `couriers` are the peers that are reached by courier, with their configured keys.
pub fn finding<K: Keyring>(
    keyring: &K,
    couriers: &[(String, Option<Expected>)],
    retired: &BTreeSet<SiteId>,
    tool: Tool,
) -> Result<Finding, K::Error> {
    let (register, mut found) = (Register::read(keyring)?, Vec::<(Status, String, String)>::new());
    let name = |site| register.name_of(keyring, site);
    if register.key_of(register.own).is_some() && Secrets::read(keyring)?.is_none() {
        let message = "This site was restored without its key, so it sends nothing.".to_owned();
        let (join, own) = (tool.command("join", "join", "CODE"), name(register.own)?);
        let advice = format!("With the recovery code, or a code that a peer makes by inviting \"{own}\", run {join}");
        found.push((Status::Critical, message, advice));
    }
    found.extend(lost_events(keyring, &register, tool)?.map(|(message, advice)| (Status::Critical, message, advice)));
    let (mut keyless, mut without_tls) = (Vec::new(), Vec::new());
    let is_present = |site: SiteId| site != register.own && !register.is_revoked(site) && !retired.contains(&site);
    for known in register.known.values().filter(|known| is_present(known.site)) {
        let key = register.key_of(known.site);
        if let Some((key, refused)) = key.zip(known.refused).filter(|(key, refused)| key != refused) {
            let (name, key, refused) = (name(known.site)?, key.fingerprint(), refused.fingerprint());
            let advice =
                format!("If it was restored, run {} If it was stolen, run {}", tool.invite(&name), tool.revoke(&name));
            found.push((Status::Critical, format!("{name} has the key {key}, but showed {refused}."), advice));
        } else if known.lacks_key && key == known.key {
            let name = name(known.site)?;
            let advice = format!("Let it join with its recovery code, or with the code from {}", tool.invite(&name));
            found.push((Status::Warning, format!("{name} has lost its key, so nothing is taken from it."), advice));
        } else if key.is_none() && !known.is_former_self {
            keyless.push(name(known.site)?);
        } else if known.speaks_tls == Some(false) {
            without_tls.push(name(known.site)?);
        }
    }
    for (name, sites) in register.invited() {
        for earlier in sites.into_iter().filter(|site| is_present(*site)).skip(1) {
            let message = format!("Another device has joined as {name}, and the earlier one is still admitted.");
            found.push((
                Status::Warning,
                message,
                format!("To shut it out, run {}", tool.revoke(&earlier.to_string())),
            ));
        }
    }
    for revocation in revocation::listed(keyring, &register, retired)? {
        let (name, by) = (&revocation.name, &revocation.revoked_by);
        if revocation.site == register.own && revocation.counts {
            let advice = format!("If this is a mistake, take the revocation back at {by}.");
            found.push((Status::Critical, format!("This site was revoked by {by}."), advice));
        } else if revocation.site == register.own {
            found.push((Status::Ok, format!("{by} has revoked this site, which does not count here."), String::new()));
        } else if !revocation.counts {
            let advice = format!("If that is right, run {}", tool.revoke(name));
            found.push((Status::Warning, format!("{by} has revoked {name}, which does not count here."), advice));
        } else if !revocation.not_heard.is_empty() {
            let message = format!("Not heard that {name} is revoked: {}.", names(&revocation.not_heard));
            let advice = "Connect or update these sites. Retire those that are gone.".to_owned();
            found.push((Status::Warning, message, advice));
        }
    }
    let mut in_clear = Vec::new();
    for (peer, expected) in couriers {
        if recipient(keyring, peer, *expected)? == Ok(Recipient::Unknown) {
            in_clear.push(peer.clone());
        }
    }
    if !in_clear.is_empty() {
        let message = format!("Parcels go in clear to peers that have shown no key: {}.", names(&in_clear));
        let advice = "Bring their hello here, or set their key; earlier releases must be updated first.".to_owned();
        found.push((Status::Warning, message, advice));
    }
    if !keyless.is_empty() {
        keyless.sort();
        found.push((
            Status::Ok,
            format!("Peers of earlier releases, without keys: {}.", names(&keyless)),
            String::new(),
        ));
    }
    if !without_tls.is_empty() {
        without_tls.sort();
        let message = format!("Peers whose sessions use the encryption of 0.3, not TLS: {}.", names(&without_tls));
        found.push((Status::Ok, message, String::new()));
    }
    let ignored = register.admissions.iter().filter(|one| !one.counts).map(|one| one.dot.site).collect::<BTreeSet<_>>();
    if !ignored.is_empty() {
        let authors = ignored.into_iter().map(name).collect::<Result<Vec<_>, _>>()?;
        found.push((
            Status::Ok,
            format!("Admissions by these sites do not count here: {}.", names(&authors)),
            String::new(),
        ));
    }
    found.extend(signatures::health::findings(keyring, &register, is_present, tool)?);
    found.sort_by_key(|(status, ..)| Reverse(*status));
    found.dedup();
    found.truncate(NAMES_MAX);
    let Some((status, ..)) = found.first() else {
        return Ok(Finding::new("keys", Status::Ok, "No key has a problem.".to_owned(), ""));
    };
    let messages: Vec<&str> = found.iter().map(|(_, message, _)| message.as_str()).collect();
    let mut advice: Vec<&str> =
        found.iter().map(|(.., advice)| advice.as_str()).filter(|one| !one.is_empty()).collect();
    advice.dedup();
    Ok(Finding::new("keys", *status, messages.join(" "), &advice.join(" ")))
}
