//! The own streams of tables that have scopes. Such a stream may have rows of any scope.

use gundb_core::sync::filter::Filter;
use gundb_core::{SiteId, StreamId};
use gundb_trust::signatures::first_inviter;
use gundb_trust::{AuthMethod, PeerIdentity, site_of_peer};

use crate::error::{Error, Kind, Result};
use crate::store::definitions::ScopedTable;
use crate::store::{Edge, forget, links};

impl Edge {
    /// Returns a link's filter without the old streams of groups that it does not carry whole. The hub and this site's
    /// inviter still get them, since holdovers go that way.
    pub(super) fn without_old_streams(&self, push: Filter, peer: &str) -> Result<Filter> {
        let tables = &self.shown().definitions.scoped_tables;
        if tables.is_empty() {
            return Ok(push);
        }
        let (site, inviter) = self.read_keys(|keys| Ok((site_of_peer(keys, peer)?, first_inviter(keys)?)))?;
        let leads_to = |hub: SiteId| site.is_some_and(|site| site == hub || Some(site) == inviter);
        let withheld = tables.iter().filter(|table| !leads_to(table.hub));
        push.within_scopes(&Vec::from_iter(withheld.map(|table| (table.stream.clone(), table.group.clone()))))
            .map_err(|why| Error::new(Kind::Invalid, why.to_string()))
    }

    /// Returns true if a peer answers as a site that the hello to it did not expect, which may be the hub.
    pub(super) fn changes_old_streams(&self, visitor: &PeerIdentity) -> Result<bool> {
        let (AuthMethod::Dialled(peer), shown) = (&visitor.way, self.shown()) else { return Ok(false) };
        Ok(shown.definitions.gained_tables() > 0
            && visitor.site != shown.site
            && self.read_keys(|keys| site_of_peer(keys, peer))? != Some(visitor.site))
    }

    /// Returns the old streams that have events here, although this site does not get all scopes of their groups.
    pub(crate) fn surplus_old_streams(&self) -> Result<Vec<String>> {
        let (mut tables, clock) = (self.shown().definitions.scoped_tables.clone(), self.clock());
        tables.retain(|table| {
            let id = StreamId::of_name(&table.stream);
            clock.origins().any(|(_, stream)| stream == id)
        });
        if !tables.is_empty() {
            let snapshot = self.snapshot()?;
            let (links, hellos) = (links::all(&snapshot, self.directory())?, forget::hellos(&snapshot)?);
            // Only the store's owner can read the keys.
            let inviter = self.read_keys(|keys| first_inviter(keys)).unwrap_or_default();
            tables.retain(|ScopedTable { group, hub, .. }| {
                let upstream = hellos.iter().filter(|hello| hello.site == *hub || Some(hello.site) == inviter);
                upstream.map(|hello| hello.push.matches_group(group)).max() == Some(false)
                    || links.iter().map(|link| link.pull.matches_group(group)).max() == Some(false)
            });
        }
        Ok(tables.into_iter().map(|table| table.stream).collect())
    }
}
