//! Groups of scopes. A closing or a retention under the name `GROUP/*` covers each scope, also later ones.
//!
//! Invariant: no stream has such a name. So a site of 0.4.0 consents to no cut of a scope, and pledges none.

use std::collections::BTreeMap;

use super::{RetainedLog, authority_of};
use crate::definitions::{self, Authority};
use crate::definitions::{SCOPES_LISTED, TABLE_SCOPED, TABLE_TRACKED};
use crate::members::Members;
use crate::stream_name::system_stream;
use crate::{Event, SiteId, StreamId, StreamName};

/// Returns the name of the group of a stream that could be a scope. A group is its own group.
pub fn group_of(stream: &str) -> Option<String> {
    crate::stream_name::group_of(stream).map(|group| format!("{group}/*"))
}

/// Returns true for the name of a group.
pub fn is_group(name: &str) -> bool {
    name.strip_suffix("/*").is_some_and(|group| !group.contains('/') && group.parse::<StreamName>().is_ok())
}

/// Returns true if a name is that of a stream, or of the stream's group.
pub fn covers(name: &str, stream: &str) -> bool {
    let value = || stream.strip_prefix(name.strip_suffix("/*")?)?.strip_prefix('/');
    name == stream || value().is_some_and(|value| !value.contains('/'))
}

/// Returns true if a definition makes a stream a scope. One that a device has begun has no definition of its own.
pub fn lists_scope(event: &Event, stream: &str) -> bool {
    event.kind == SCOPES_LISTED && text_of(event, "group").is_some_and(|group| covers(&format!("{group}/*"), stream))
}

/// Returns the name of a table's group, given its own stream. None if the table has no scopes.
pub fn group_of_table<L: RetainedLog>(log: &L, stream: &str) -> Result<Option<String>, L::Error> {
    let events = log.events_of_key(system_stream(), stream, usize::MAX)?;
    let has_joined = |origin: SiteId| {
        let mut layouts = events.iter().filter(|event| event.kind == TABLE_TRACKED && event.dot.site == log.site());
        layouts.any(|layout| text_of(layout, "origin") == Some(origin.to_string()))
    };
    for event in events.iter().filter(|event| event.kind == TABLE_SCOPED) {
        let authority = match authority_of(log, event.dot.site)? {
            Authority::Stranger if has_joined(event.dot.site) => Authority::Origin,
            other => other,
        };
        if definitions::counts(&event.kind, authority) {
            return Ok(text_of(event, "group").map(|group| format!("{group}/*")));
        }
    }
    Ok(None)
}

fn text_of(event: &Event, property: &str) -> Option<String> {
    let data = serde_json::from_str::<serde_json::Value>(&event.data).ok()?;
    data.get(property)?.as_str().map(str::to_owned)
}

/// The knowledge of who holds a scope of a closed group, or is to get it.
pub(super) struct ScopeHolders<'a> {
    members: &'a Members,
    stream: &'a str,
    /// The sites with a known link, each true if this site or another member sends it the scope.
    sent: BTreeMap<SiteId, bool>,
}

impl<'a> ScopeHolders<'a> {
    pub fn read<L: RetainedLog>(log: &L, members: &'a Members, stream: &'a str) -> Result<Self, L::Error> {
        let senders = members.sites().filter(|site| !members.is_gone(*site));
        let consents = senders.filter_map(|site| members.last_acknowledgement(site)?.statement.consents.get(stream));
        let mut sent = log.sends(stream)?;
        sent.extend(consents.flat_map(|consent| &consent.sent_to).map(|site| (SiteId(*site), true)));
        Ok(ScopeHolders { members, stream, sent })
    }

    /// Returns whether a member is among them. None if nothing tells.
    pub fn include<L: RetainedLog>(&self, log: &L, site: SiteId, id: StreamId) -> Result<Option<bool>, L::Error> {
        let last = self.members.last_acknowledgement(site);
        let consent = |name: &str| last?.statement.consents.get(name);
        let of_group = group_of(self.stream).and_then(|group| consent(&group));
        let written = self.members.clock().lanes(site, id);
        let mut has_events = consent(self.stream).is_some_and(|consent| consent.has_events);
        match last {
            // A context goes on covering a scope that its site has dropped.
            Some(last) if of_group.is_some_and(|consent| consent.lists_scopes) => {
                for &(lane, seq) in written {
                    let head = crate::Dot { site, stream: id, lane, seq };
                    has_events = has_events || log.event(&head)?.is_none_or(|event| !last.has_seen(&event));
                }
            }
            Some(last) if last.context.origins().any(|(_, other)| other == id) => has_events = true,
            _ => has_events |= !written.is_empty(),
        }
        Ok(if has_events { Some(true) } else { self.sent.get(&site).copied().or(of_group.map(|_| false)) })
    }
}
