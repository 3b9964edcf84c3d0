//! The sites, links and readers that still use the old streams of a group.

use crate::catalog::{self, LinkFilters, quote_literal};
use crate::error::Result;
use crate::replication::keyring;
use crate::tracking::declare::schema::drift::list;
use crate::tracking::scopes::gain::{holdovers, old_stream, switch};
use crate::tracking::scopes::streams::is_hub;
use crate::tracking::table::{Tracked, linked_streams};
use gundb_core::health::{Code, Problem};
use gundb_core::quantity;
use gundb_core::sync::filter::Filter;
use std::collections::BTreeSet;
use std::rc::Rc;

/// Returns the problems of these tables, which are those of a group.
pub fn problems(group: &str, tables: &[Rc<Tracked>]) -> Result<Vec<Problem>> {
    if let Some(first) = tables.iter().find(|tracked| tracked.declarations.gaining.is_some())
        && catalog::groups_after_backup()?.iter().any(|other| other == group)
    {
        let message = format!(
            "This site is restored from before it made the scopes {group}/*, and neither shows nor sends them."
        );
        let call = format!("SELECT gundb.track_table({});", quote_literal(&catalog::quoted_table(first.table)?));
        let lead = "Narrow each link again, and let the sites bring their scopes back. Then run";
        return Ok(vec![Problem::critical(Code::OldStreamHeld, message).command(lead, call)]);
    }
    let warning = |message| Problem::warning(Code::OldStreamHeld, message);
    let (mut due, mut readers, mut held, mut gained) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for tracked in tables {
        due.extend(switch::is_due(tracked)?.then(|| tracked.stream.clone()));
        if tracked.declarations.gained().is_some() {
            readers.extend(catalog::readers_of(&tracked.stream)?);
            held.extend((!holdovers::held(tracked)?.is_empty()).then(|| tracked.stream.clone()));
            gained.push(&**tracked);
        }
    }
    let (mut found, links) = (Vec::new(), if gained.is_empty() { Vec::new() } else { linked_streams::all()? });
    found.extend((!due.is_empty()).then(|| {
        warning(format!("Not all changes of {} are in scopes yet.", list(&due)))
            .advise("The worker waits for open transactions, and for parents that another site has yet to send.")
    }));
    found.extend((!readers.is_empty()).then(|| {
        warning(format!("These miss changes, since their tables have gained scopes: {}.", list(&readers)))
            .advise(format!("Read \"{group}/VALUE\" instead."))
    }));
    let brings_all = |link: &LinkFilters| link.inward.iter().all(|filter| filter.matches_group(group));
    if is_hub(&tables[0])? {
        found.extend(outdated_sites(tables)?);
        found.extend(links.iter().filter_map(|link| open_link(link, group, &gained)));
    } else if held.is_empty() || links.is_empty() {
        return Ok(found);
    } else if let unsent @ 1.. = gained.iter().map(|it| old_stream::count_unsent(it)).sum::<Result<u64>>()? {
        let message = format!("No peer has {} from before this site switched to scopes.", quantity(unsent, "change"));
        let advice = "Exchange events with the hub. The link must carry the streams that the tables had before their \
                      scopes. This site's own filters for the hub must also let all scopes through.";
        found.push(Problem::warning(Code::ChangesUnsent, message).figure("changes", unsent).advise(advice));
    } else if !links.iter().any(brings_all) && gained.iter().all(|it| old_stream::unswitched_peer(it, &links).is_none())
    {
        let drop = format!("SELECT gundb.drop_stream(name) FROM unnest({}) name;", array(held.iter()));
        let problem = warning(format!("This site still has the past of all scopes in {}.", list(&held)));
        found.push(problem.command("To remove that, run", drop));
    }
    Ok(found)
}

/// Returns the problem of sites that track these tables with a version that knows no scopes.
fn outdated_sites(tables: &[Rc<Tracked>]) -> Result<Option<Problem>> {
    let layouts = tables.iter().flat_map(|tracked| tracked.declarations.shared_layouts().current());
    let sites = BTreeSet::from_iter(layouts.filter(|(_, layout)| layout.unique.is_none()).map(|(site, _)| site));
    let retired = if sites.is_empty() { return Ok(None) } else { keyring::read(gundb_trust::Keyring::retired)? };
    let present = sites.iter().filter(|site| !retired.contains(site));
    let names = present.map(catalog::name_of_site).collect::<Result<Vec<_>>>()?;
    let message = format!("These sites see no changes of tables with scopes: {}.", list(&names));
    Ok((!names.is_empty()).then(|| Problem::critical(Code::ScopesBypassed, message).advise("Update gundb there.")))
}

/// Returns the problem of a device, or of a peer that has switched, that may still write any scope through old streams.
fn open_link(link: &LinkFilters, group: &str, tables: &[&Tracked]) -> Option<Problem> {
    let (site, taken, peer) = (link.site?, link.inward.first()?, &link.peer);
    let switched = tables.iter().filter(|tracked| !old_stream::has_yet_to_switch(tracked, site));
    let narrowed = taken.within_scopes(&Vec::from_iter(switched.map(|it| (it.stream.clone(), group.to_owned()))));
    let patterns = |filter: &Filter| array(filter.patterns());
    let (taken, sent) = (patterns(&narrowed.ok().filter(|it| it != taken)?), patterns(link.outward.first()?));
    let accept = if link.accepts_any { "any" } else { "own" };
    let statement = match &link.role {
        Some(role) => format!("SELECT gundb.grant_peer({}, {taken}, {sent}, '{accept}');", quote_literal(role)),
        None => format!("SELECT gundb.alter_peer({}, pull => {taken});", quote_literal(peer)),
    };
    let message = format!("Peer {peer} may still write all scopes through old streams.");
    Some(
        Problem::warning(Code::OldStreamHeld, message)
            .command("Once all sites and devices on that link write to scopes, run", statement),
    )
}

fn array(texts: impl Iterator<Item = impl AsRef<str>>) -> String {
    format!("ARRAY[{}]::text[]", Vec::from_iter(texts.map(|text| quote_literal(text.as_ref()))).join(", "))
}
