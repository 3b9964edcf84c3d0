//! The rules for a schema at this site: whether it begins tables, and which it leaves out.

use crate::catalog::{self, SchemaTable};
use crate::error::Result;
use crate::log::run;
use crate::pg::{advisory, spi};
use crate::tracking::table::declarations::{Declarations, has_come_back, own_sites, stream_for};
use gundb_core::SiteId;
use gundb_core::definitions::SCHEMA_TRACKED;
use gundb_core::sync::filter::Filter;
use gundb_core::tracked::schema::{SchemaDeclaration, SchemaDeclarations, is_skipped, table_of_stream};
use uuid::Uuid;

/// Namespace of the locks on schemas.
const SCHEMAS: &str = "gundb schemas";

/// Waits for every other transaction that tracks tables of this schema.
pub fn lock(schema: &str) -> Result<()> {
    advisory::lock_name(SCHEMAS, schema)
}

/// Takes the lock of [`lock`] if it is free.
pub fn try_lock(schema: &str) -> bool {
    advisory::try_lock_name(SCHEMAS, schema)
}

pub struct Rules {
    schema: String,
    /// This site; nil if it has never appended.
    site: SiteId,
    all: SchemaDeclarations,
    /// This site's declaration as it is stored, and as this call makes it.
    stored: Option<SchemaDeclaration>,
    own: SchemaDeclaration,
    skipped: Filter,
    /// The reason why this site has not become the one that begins tables, although it knows of no other.
    doubt: Option<String>,
}

impl Rules {
    pub fn read(schema: &str) -> Result<Rules> {
        let (site, own_sites) = (spi::with_latest_snapshot(catalog::site_if_any)?, own_sites()?);
        let site = site.unwrap_or(SiteId(Uuid::nil()));
        let mut definitions = catalog::table_definitions(schema, &[SCHEMA_TRACKED])?;
        definitions.retain(|one| one.is_trusted || own_sites.contains(&one.site));
        let all = SchemaDeclarations(definitions.iter().filter_map(|one| Some((one.site, one.data()?))).collect());
        let stored = all.last_of(site, |author| own_sites.contains(author));
        let own = stored.clone().unwrap_or_default();
        Ok(Rules { schema: schema.to_owned(), site, skipped: all.skipped_by(&own), all, stored, own, doubt: None })
    }

    /// Applies the arguments of a call. `tables` are all tables of the schema.
    pub fn choose(
        &mut self,
        skip: Option<Vec<String>>,
        is_whole: bool,
        begins: Option<bool>,
        tables: &[SchemaTable],
    ) -> Result<()> {
        self.own.whole |= is_whole;
        self.own.skip = skip.or(self.own.skip.take());
        self.own.dropped = self.dropped_streams()?;
        match (self.all.beginner(), begins) {
            (Some((site, term)), Some(true)) if site != self.site => self.own.term = Some(term.saturating_add(1)),
            (Some(_), _) | (None, Some(false)) => {}
            (None, Some(true)) => self.own.term = Some(0),
            (None, None) => {
                self.doubt = doubt_of_being_first(tables)?;
                self.own.term = self.doubt.is_none().then_some(0);
            }
        }
        self.all.0.push((self.site, self.own.clone()));
        self.skipped = self.all.skipped_by(&self.own);
        Ok(())
    }

    /// Tells all sites what [`Rules::choose`] has changed.
    pub fn declare(&self) -> Result<()> {
        if self.stored.as_ref() == Some(&self.own) {
            return Ok(());
        }
        run::site()?;
        catalog::define_for_table(SCHEMA_TRACKED, &self.schema, &self.own)
    }

    /// Returns the site that begins tables.
    pub fn beginner(&self) -> Option<SiteId> {
        self.all.beginner().map(|(site, _)| site)
    }

    pub fn may_begin(&self) -> bool {
        self.beginner() == Some(self.site)
    }

    /// Returns true if this site wants all tables of the schema tracked.
    pub fn is_whole(&self) -> bool {
        self.own.whole
    }

    /// Returns true if the site that begins tables wants all of the schema tracked.
    pub fn is_whole_at_beginner(&self) -> bool {
        self.beginner().and_then(|site| self.all.last_of(site, |_| false)).is_some_and(|declared| declared.whole)
    }

    pub fn skips(&self, table: &str) -> bool {
        is_skipped(&self.skipped, table)
    }

    /// Returns true if a site no longer has the table of a stream.
    pub fn is_dropped(&self, stream: &str) -> bool {
        self.all.is_dropped(stream)
    }

    /// Returns the reason why a table that no site is known to track must wait.
    pub fn why_waiting(&self) -> Result<String> {
        Ok(match (self.all.beginner(), &self.doubt) {
            (Some((site, _)), _) if site == self.site => "its stream is arriving".to_owned(),
            (Some((site, _)), _) => {
                format!("{} begins tables, and this one has not come yet", catalog::name_of_site(&site)?)
            }
            (None, Some(doubt)) => format!("{doubt}; if this site is to begin tables, add begins => true"),
            (None, None) => "no site is known to begin tables".to_owned(),
        })
    }

    /// Returns the streams of the schema's tables that this site has tracked and no longer does.
    fn dropped_streams(&self) -> Result<Vec<String>> {
        let tracked = catalog::tracked_tables()?;
        let mut histories = catalog::declared_histories()?;
        histories.retain(|one| one.was_own && table_of_stream(&self.schema, &one.stream).is_some());
        histories.retain(|one| tracked.iter().all(|(_, stream)| *stream != one.stream));
        let mut dropped = Vec::new();
        for history in histories {
            if self.own.dropped.contains(&history.stream) || !has_come_back(&history.stream)? {
                dropped.push(history.stream);
            }
        }
        Ok(dropped)
    }
}

/// Returns the reason to think that another site has been first, whose declaration is not here.
fn doubt_of_being_first(tables: &[SchemaTable]) -> Result<Option<String>> {
    let (own, tracked) = (own_sites()?, catalog::tracked_tables()?);
    let mut other = None;
    for table in tables {
        let stream = match tracked.iter().find(|(oid, _)| *oid == table.oid) {
            Some((_, stream)) => stream.clone(),
            None => stream_for(catalog::stream_name_of_table(table.oid)?)?,
        };
        match Declarations::read(&stream)?.origins().next() {
            Some(origin) if Some(origin) == catalog::site_if_any()? => return Ok(None),
            Some(origin) => other = other.or(Some(origin)),
            None if other.is_none() => other = catalog::tracked_at(&stream)?.filter(|site| !own.contains(site)),
            None => {}
        }
    }
    if let Some(site) = other {
        return Ok(Some(format!("{} has begun other tables of the schema", catalog::name_of_site(&site)?)));
    }
    Ok(catalog::unheard_peer()?.map(|peer| format!("peer {peer} has not answered yet, and may have begun the table")))
}
