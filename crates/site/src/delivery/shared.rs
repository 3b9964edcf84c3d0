//! Tells from the definitions which streams are shared tables or scopes, and which site is their hub.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::SiteId;
use gundb_core::definitions::{SCHEMA_TRACKED, TABLE_TRACKED};
use gundb_core::retention::RetainedLog;
use gundb_core::tracked::Layout;
use gundb_core::tracked::schema::SchemaDeclarations;

use crate::definitions::{counts, read_all};
use crate::scopes::Groups;

/// A stream with changes of rows.
#[derive(Debug, Clone, Copy)]
pub(super) struct Shared {
    pub kind: Kind,
    /// The site that has begun the table, or declared the scopes.
    pub origin: SiteId,
    /// The site that must get all changes. None for a table among equal sites, none of which begins its schema.
    pub hub: Option<SiteId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Table,
    Scope,
    /// The own stream of a table that has scopes.
    OldStream,
}

/// Reads definitions as they are needed.
pub(super) struct SharedStreams<'a, L> {
    log: &'a L,
    own: &'a BTreeSet<SiteId>,
    groups: Groups,
    /// The site that begins tables, by schema.
    beginners: BTreeMap<String, Option<SiteId>>,
}

impl<'a, L: RetainedLog> SharedStreams<'a, L> {
    pub fn read(log: &'a L, own: &'a BTreeSet<SiteId>) -> Result<Self, L::Error> {
        Ok(SharedStreams { log, own, groups: Groups::read(log)?, beginners: BTreeMap::new() })
    }

    /// Returns None unless the stream is a scope, or a table that another site has too.
    pub fn find(&mut self, stream: &str) -> Result<Option<Shared>, L::Error> {
        if let Some(table) = self.groups.of_scope(stream).or_else(|| self.groups.table(stream)).cloned() {
            let kind = if table.stream == stream { Kind::OldStream } else { Kind::Scope };
            let hub = self.beginner(&table.stream)?.or(Some(table.origin));
            return Ok(Some(Shared { kind, origin: table.origin, hub }));
        }
        let mut layouts = read_all::<_, Layout>(self.log, stream, TABLE_TRACKED)?;
        // A table that this site has begun apart is not the one that other sites have.
        if let Some(origin) = layouts.iter().rfind(|(site, _)| self.own.contains(site)).map(|(_, own)| own.origin) {
            layouts.retain(|(_, layout)| layout.origin == origin);
        }
        let Some((_, layout)) = layouts.iter().find(|(site, _)| !self.own.contains(site)) else { return Ok(None) };
        let hub = self.beginner(stream)?.filter(|hub| layouts.iter().any(|(site, _)| site == hub));
        Ok(Some(Shared { kind: Kind::Table, origin: SiteId(layout.origin), hub }))
    }

    fn beginner(&mut self, table: &str) -> Result<Option<SiteId>, L::Error> {
        let schema = table.split_once('.').map_or("public", |(schema, _)| schema);
        if let Some(known) = self.beginners.get(schema) {
            return Ok(*known);
        }
        let mut declarations = SchemaDeclarations::default();
        for (site, declaration) in read_all(self.log, schema, SCHEMA_TRACKED)? {
            if self.own.contains(&site) || counts(self.log, site)? {
                declarations.0.push((site, declaration));
            }
        }
        let beginner = declarations.beginner().map(|(site, _)| site);
        self.beginners.insert(schema.to_owned(), beginner);
        Ok(beginner)
    }
}
