//! A schema whose tables are tracked by one call at each site: which site begins its tables, and what a site does with
//! each of them.
//!
//! Invariant: sites that hold the same declarations agree on one site that begins tables. All others only join.

use serde::{Deserialize, Serialize};

use crate::id::SiteId;
use crate::stream_name::SYSTEM_STREAM;
use crate::sync::filter::Filter;

/// The data of [`SCHEMA_TRACKED`](crate::definitions::SCHEMA_TRACKED). It replaces the site's earlier declarations.
#[derive(Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(default)]
pub struct SchemaDeclaration {
    /// True if the site wants all tables of the schema tracked, and not only some that it named.
    pub whole: bool,
    /// Patterns of the tables that stay local. None takes those of the site that begins tables.
    pub skip: Option<Vec<String>>,
    /// The site's claim to begin tables: 0 if it knew of no other, else one more than the claim that it replaces.
    pub term: Option<u32>,
    /// Streams whose tables the site has dropped or untracked.
    pub dropped: Vec<String>,
}

/// The declarations of all sites about one schema, in total order.
#[derive(Default)]
pub struct SchemaDeclarations(pub Vec<(SiteId, SchemaDeclaration)>);

impl SchemaDeclarations {
    /// Returns the site that begins tables, with its term: the earliest claim of the highest term.
    pub fn beginner(&self) -> Option<(SiteId, u32)> {
        self.0.iter().rev().filter_map(|(site, one)| Some((*site, one.term?))).max_by_key(|(_, term)| *term)
    }

    /// Returns the last declaration of a site. A copy of a database inherits that of its former identities, but not the
    /// claim to begin tables, which the original may still use.
    pub fn last_of(&self, site: SiteId, is_own: impl Fn(&SiteId) -> bool) -> Option<SchemaDeclaration> {
        let own = self.0.iter().rfind(|(author, _)| *author == site).map(|(_, last)| last.clone());
        own.or_else(|| {
            let (_, last) = self.0.iter().rfind(|(author, _)| is_own(author))?;
            Some(SchemaDeclaration { term: None, ..last.clone() })
        })
    }

    /// Returns the patterns of the tables that stay local at the site with this declaration.
    pub fn skipped_by(&self, own: &SchemaDeclaration) -> Filter {
        let claims = self.0.iter().filter_map(|(site, one)| Some((*site, one.term?, one.skip.as_ref()?)));
        let beginner = self.beginner();
        let inherited = claims.max_by_key(|(site, term, _)| (Some((*site, *term)) == beginner, *term));
        let patterns = own.skip.as_ref().or(inherited.map(|(.., patterns)| patterns));
        patterns.and_then(|patterns| Filter::parse(patterns).ok()).unwrap_or_default()
    }

    /// Returns true if a site has said that it no longer has the table of this stream.
    pub fn is_dropped(&self, stream: &str) -> bool {
        let is_last = |at: usize, site: &SiteId| self.0.iter().skip(at + 1).all(|(later, _)| later != site);
        let lists = |one: &SchemaDeclaration| one.dropped.iter().any(|dropped| dropped == stream);
        self.0.iter().enumerate().any(|(at, (site, one))| lists(one) && is_last(at, site))
    }
}

/// Returns whether a table's name matches the patterns of [`SchemaDeclarations::skipped_by`].
pub fn is_skipped(patterns: &Filter, table: &str) -> bool {
    table != SYSTEM_STREAM && patterns.matches(table)
}

/// Returns the table of a schema for which a stream has the default name.
pub fn table_of_stream<'a>(schema: &str, stream: &'a str) -> Option<&'a str> {
    match schema {
        "public" => (!stream.contains('.')).then_some(stream),
        _ => stream.strip_prefix(schema)?.strip_prefix('.'),
    }
}

/// The part that a table has in a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tracking {
    /// The table is tracked.
    Member,
    /// The table is tracked, but another site began the table earlier.
    Apart,
    /// The table is not tracked, and other sites have its history.
    Shared,
    /// The table is not tracked, and has an earlier history of this site alone.
    Lapsed,
    /// The table has no history here.
    New,
}

/// The facts that decide what a site does with a table.
#[derive(Clone, Copy, Debug)]
pub struct TableFacts {
    /// The table's part in a history.
    pub tracking: Tracking,
    /// True if the site's patterns leave it out.
    pub is_skipped: bool,
    /// True if tables of its kind stay local by default.
    pub is_local: bool,
    /// True if this site begins tables.
    pub may_begin: bool,
}

/// The next step for a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TrackingAction {
    /// Leave it tracked.
    Keep,
    /// Leave it untracked.
    StayLocal,
    /// Take part in its history.
    Join,
    /// Begin its history.
    Begin,
    /// Wait for another site to begin it.
    Wait,
}

impl TableFacts {
    /// Returns the next step. A table that is local by default is joined if another site has chosen to track it.
    pub fn step(self) -> TrackingAction {
        match self.tracking {
            Tracking::Member => TrackingAction::Keep,
            Tracking::Apart if self.is_skipped => TrackingAction::Keep,
            _ if self.is_skipped => TrackingAction::StayLocal,
            Tracking::Apart | Tracking::Shared => TrackingAction::Join,
            _ if self.is_local => TrackingAction::StayLocal,
            Tracking::Lapsed => TrackingAction::Join,
            Tracking::New if self.may_begin => TrackingAction::Begin,
            Tracking::New => TrackingAction::Wait,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use uuid::Uuid;

    const A: SiteId = SiteId(Uuid::from_u128(1));
    const B: SiteId = SiteId(Uuid::from_u128(2));

    fn claim(term: u32, skip: Option<&str>) -> SchemaDeclaration {
        SchemaDeclaration { term: Some(term), skip: skip.map(|one| vec![one.to_owned()]), ..Default::default() }
    }

    #[test]
    fn the_earliest_claim_holds_until_a_site_takes_over() {
        let mut all = SchemaDeclarations(vec![(B, claim(0, None)), (A, claim(0, None))]);
        assert_eq!(all.beginner(), Some((B, 0)));
        all.0.extend([(A, claim(1, None)), (B, claim(0, Some("x")))]);
        assert_eq!(all.beginner(), Some((A, 1)));
    }

    #[test]
    fn a_copy_inherits_the_patterns_but_not_the_claim() {
        let all = SchemaDeclarations(vec![(A, claim(0, Some("x")))]);
        assert_eq!(all.last_of(B, |_| true), Some(SchemaDeclaration { term: None, ..claim(0, Some("x")) }));
        assert_eq!(all.last_of(B, |_| false), None);
    }

    #[test]
    fn a_site_without_patterns_takes_the_last_ones_of_the_beginner() {
        let all =
            SchemaDeclarations(vec![(A, claim(0, Some("a"))), (A, claim(0, Some("b*"))), (B, claim(0, Some("c")))]);
        let skips =
            |own: &SchemaDeclaration| ["a", "bb", "c", "gundb"].map(|name| is_skipped(&all.skipped_by(own), name));
        assert_eq!(skips(&SchemaDeclaration::default()), [false, true, false, false]);
        assert_eq!(skips(&claim(0, Some("c"))), [false, false, true, false]);
    }

    #[test]
    fn only_the_beginner_begins_and_only_a_table_without_a_history() {
        for tracking in [Tracking::Member, Tracking::Apart, Tracking::Shared, Tracking::Lapsed, Tracking::New] {
            for bits in 0..8 {
                let (is_skipped, is_local, may_begin) = (bits & 1 != 0, bits & 2 != 0, bits & 4 != 0);
                let step = TableFacts { tracking, is_skipped, is_local, may_begin }.step();
                assert_eq!(step == TrackingAction::Begin, tracking == Tracking::New && bits == 4);
            }
        }
    }
}
