//! The problems of the account of delivery, with their causes and remedies.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::health::{Code, Problem, Tool};
use gundb_core::sync::filter::Filter;
use gundb_core::{SiteId, quantity};

use super::account::Entry;
use super::notice::Notice;
use super::shared::Kind;
use super::{Account, PeerLink};

/// Names that a message lists.
const LISTED_MAX: usize = 5;

impl Account {
    /// Returns the problems. `table_of` names the table of a stream, and `name_of` a site.
    pub fn problems(&self, table_of: impl Fn(&str) -> String, name_of: impl Fn(SiteId) -> String) -> Vec<Problem> {
        let tool = if self.peers.is_database { Tool::Sql } else { Tool::Shell };
        let mut found = Vec::new();
        for entry in &self.entries {
            let subject = if entry.kind == Kind::Scope { entry.stream.clone() } else { table_of(&entry.stream) };
            found.extend(stranded(entry, &subject, tool, &name_of));
            found.extend(missing(entry, &subject));
        }
        let (stale, are_relayed): (Vec<_>, Vec<_>) =
            self.entries.iter().filter(|it| it.is_stale).map(|it| (it.stream.clone(), it.is_relay)).unzip();
        found.extend(stale.first().map(|first| {
            let peer = peer_noun(are_relayed.contains(&true));
            let message = format!("No {peer} sends {}, so those rows are not updated here.", list(&stale));
            let problem = Problem::warning(Code::ScopeNotSent, message).about_all(&stale);
            match tool {
                Tool::Sql => {
                    problem.command("Have that granted, or remove each by", tool.call("drop_stream", "", first))
                }
                Tool::Shell => problem.advise(
                    "Have that granted. To remove those rows, join anew with an empty store, but only once \
                     \"gundb status\" shows no unsent events.",
                ),
            }
        }));
        let mut by_relay = BTreeMap::<_, Vec<_>>::new();
        self.notices.iter().for_each(|notice| by_relay.entry(notice.relay).or_default().push(notice));
        by_relay.into_iter().for_each(|(relay, notices)| found.extend(self.of_relay(relay, &notices, &name_of)));
        found
    }

    /// Says why a sync is not complete, if changes of this site are stranded.
    pub fn obstacle(&self) -> Option<String> {
        let describe = |(stream, count): (String, u64)| format!("{} of \"{stream}\"", quantity(count, "change"));
        let stranded = Vec::from_iter(self.stranded().into_iter().map(describe));
        let peer = peer_noun(self.entries.iter().any(|entry| entry.own > 0 && entry.is_relay));
        (!stranded.is_empty()).then(|| format!("No {peer} takes {}; see the health check tables", list(&stranded)))
    }

    fn of_relay(&self, relay: SiteId, notices: &[&Notice], name_of: &impl Fn(SiteId) -> String) -> Vec<Problem> {
        let name = name_of(relay);
        let streams = |test: fn(&Notice) -> bool| {
            Vec::from_iter(notices.iter().filter(|it| test(it)).map(|notice| notice.stream.clone()))
        };
        let warning = |message| Problem::warning(Code::RelayBlocked, message).about(&name);
        let (stale, stranded) = (streams(|it| it.trouble.is_stale), streams(|it| !it.trouble.authors.is_empty()));
        let mut found = Vec::from_iter((!stale.is_empty()).then(|| {
            let message = format!("Site {name} no longer gets {}, so the sites behind it get no news.", list(&stale));
            warning(message).advise(format!("Give {name} that scope again, or withdraw it from the sites behind it."))
        }));
        if stranded.is_empty() {
            return found;
        }
        let authors = BTreeSet::from_iter(notices.iter().flat_map(|notice| &notice.trouble.authors));
        let authors = list(&Vec::from_iter(authors.into_iter().map(|author| name_of(SiteId(*author)))));
        let problem =
            warning(format!("Site {name} cannot pass on changes that {authors} made in {}.", list(&stranded)));
        let link = self.peers.links.iter().find(|link| link.site == Some(relay) && !link.accepts_any);
        let own_only = link.filter(|_| self.peers.is_database && notices.iter().any(|it| it.trouble.is_own_only));
        found.push(match own_only {
            None => problem.advise(format!("The health of {name} has the cause.")),
            Some(link) => {
                let statement = match &link.role {
                    None => format!("SELECT gundb.alter_peer({}, accept => 'any');", Tool::Sql.quote(&link.peer)),
                    Some(role) => {
                        let (push, pull) = (array(link.inward.first()), array(link.outward.first()));
                        format!("SELECT gundb.grant_peer({}, {push}, {pull}, 'any');", Tool::Sql.quote(role))
                    }
                };
                problem.command(
                    format!("This site takes only events that {name} wrote itself. To take all, run"),
                    statement,
                )
            }
        });
        found
    }
}

fn stranded(entry: &Entry, subject: &str, tool: Tool, name_of: &impl Fn(SiteId) -> String) -> Option<Problem> {
    let count = Some(entry.own + entry.relayed.values().sum::<u64>()).filter(|count| *count > 0)?;
    let noun = noun(entry);
    let mut message =
        format!("{noun} {subject} has {} that no {} takes.", quantity(count, "change"), peer_noun(entry.is_relay));
    if !entry.relayed.is_empty() {
        let authors = list(&Vec::from_iter(entry.relayed.keys().map(|author| name_of(*author))));
        message += &format!(" {} came from {authors}.", if entry.own > 0 { "Some" } else { "They" });
    }
    let revert = tool.either("gundb.revert", "\"gundb revert\"");
    let problem = Problem::warning(Code::ChangesUnsent, message).about(subject).figure("changes", count);
    Some(
        problem.advise(remedy(entry)).advise(format!("Changes that no site is to keep can be taken back by {revert}.")),
    )
}

fn remedy(entry: &Entry) -> String {
    let Some(link @ PeerLink { peer, .. }) = &entry.link else {
        return "All peers of this site are sites behind it. Connect it to the hub again.".to_owned();
    };
    if entry.kind == Kind::OldStream {
        "The table has scopes now. Append the same changes again, so that they go to their scopes.".to_owned()
    } else if link.sends(&entry.stream) {
        format!("Peer {peer} takes only events that this site wrote itself. Let it accept any.")
    } else if link.outward.first().is_some_and(|push| !push.matches(&entry.stream)) {
        format!("This site's own filter for peer {peer} leaves {} out. Add it to push.", entry.stream)
    } else if entry.kind == Kind::Scope {
        format!("Peer {peer} does not take that scope from this site. Have it granted there.")
    } else {
        format!("Peer {peer} does not take {} from this site. Have it added to push there.", entry.stream)
    }
}

fn missing(entry: &Entry, subject: &str) -> Option<Problem> {
    let (noun, peer) = (noun(entry), &entry.link.as_ref()?.peer);
    (entry.missing > 0).then(|| {
        let events = quantity(entry.missing, "event");
        let message = format!("{noun} {subject} lacks {events} that this site wrote, and that its peers have.");
        let problem = Problem::warning(Code::OwnEventsMissing, message).about(subject).figure("events", entry.missing);
        problem.advise(format!("This site takes only events that peer {peer} wrote itself. Accept any from it."))
    })
}

fn noun(entry: &Entry) -> &'static str {
    if entry.kind == Kind::Scope { "Scope" } else { "Table" }
}

fn peer_noun(is_relay: bool) -> &'static str {
    if is_relay { "peer toward the hub" } else { "peer" }
}

fn list(names: &[String]) -> String {
    let listed = Vec::from_iter(names.iter().take(LISTED_MAX).map(String::as_str)).join(", ");
    match names.len().saturating_sub(LISTED_MAX) {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}

fn array(filter: Option<&Filter>) -> String {
    let patterns = filter.into_iter().flat_map(Filter::patterns).map(|pattern| Tool::Sql.quote(pattern));
    format!("ARRAY[{}]::text[]", Vec::from_iter(patterns).join(", "))
}
