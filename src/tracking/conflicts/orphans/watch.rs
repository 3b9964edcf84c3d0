//! Watches the links of large tables for orphans, in short steps.
//!
//! Must hold: each orphan that arriving events make is found by its key, or by a walk that begins after them.

use crate::catalog::{self, Link, SMALL_PAGES_MAX};
use crate::error::Result;
use crate::pg::{partition, spi};
use crate::tracking::conflicts::orphans::changed_keys::{KEYS_MAX, Search, condition};
use crate::tracking::conflicts::orphans::links;
use crate::tracking::table::column::Column;
use crate::tracking::table::{self, Tracked};
use gundb_core::Clock;
use pgrx::pg_sys::Oid;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::{Duration, Instant};

/// Pages that one step of a walk reads.
const PAGES_AT_ONCE: u64 = 128;
const WALK_EVERY: Duration = Duration::from_secs(86_400);
/// The pause between two walks is at least this many times as long as the first has taken.
const WALK_REST: u32 = 20;
/// Interval at which orphans and delayed rows are looked at again, since they can change without news.
const LOOK_AGAIN: Duration = Duration::from_secs(10);

/// The state of one link. A new worker begins with a walk.
pub struct Watch {
    /// The tracked table whose health tells of the link.
    table: Oid,
    link: Link,
    /// The events that are checked, by stream.
    checked: BTreeMap<String, Clock>,
    /// Streams with later events; None until all have been read once.
    news: Option<BTreeSet<String>>,
    /// Keys of children that are orphans or delayed, and of parents that are delayed.
    children: BTreeSet<String>,
    parents: BTreeSet<String>,
    /// Orphans that are not among `children`, which only a walk can count.
    others: u64,
    recorded: Option<u64>,
    look_at: Option<Instant>,
    walk: Option<Walk>,
    walk_at: Instant,
    rested: Instant,
}

#[derive(Clone, Copy)]
struct Walk {
    begun: Instant,
    stepped: Instant,
    page: u64,
    others: u64,
}

/// Counts the orphans of all large tables at once.
pub fn count_now() -> Result<()> {
    for (tracked, link) in large_links()? {
        let (count, _) = spi::as_table_owner(tracked.table, || links::orphans(&tracked, &link, "true", 0))?;
        catalog::set_orphan_count(&link, count, true)?;
    }
    Ok(())
}

/// Returns the links whose children are large, each with the table whose health tells of it.
fn large_links() -> Result<Vec<(Rc<Tracked>, Link)>> {
    let (mut tables, mut large) = (BTreeSet::new(), Vec::new());
    if !catalog::Feature::Losses.is_installed() || catalog::is_being_restored()? {
        return Ok(large);
    }
    let tracked = BTreeSet::from_iter(catalog::tracked_tables()?.into_iter().map(|(table, _)| table.to_u32()));
    let referring = if tracked.is_empty() { Vec::new() } else { catalog::referring_tables()? };
    for of_child in referring.chunk_by(|a, b| a.0 == b.0) {
        let concerned = of_child.iter().flat_map(|(child, parent)| [child.to_u32(), parent.to_u32()]);
        let concerned = Vec::from_iter(concerned.filter(|table| tracked.contains(table)));
        // Half the size, so that the first walk is done when health begins to rely on it.
        if !concerned.is_empty() && catalog::pages_of(of_child[0].0)?.total > SMALL_PAGES_MAX / 2 {
            tables.extend(concerned);
        }
    }
    for tracked in tables.into_iter().filter_map(|table| table::find(table.into()).transpose()) {
        let tracked = tracked?;
        for link in spi::as_table_owner(tracked.table, || links::of(&tracked))? {
            large.extend(
                (catalog::pages_of(link.child)?.total > SMALL_PAGES_MAX / 2).then_some((Rc::clone(&tracked), link)),
            );
        }
    }
    Ok(large)
}

/// Brings the watches in line with the links of large tables.
pub fn renew(watches: &mut Vec<Watch>) -> Result<()> {
    if catalog::find_extension()?.is_none() || !catalog::Feature::Losses.is_installed() {
        return Ok(());
    }
    let large = Vec::from_iter(large_links()?.into_iter().map(|(tracked, link)| (tracked.table, link)));
    catalog::keep_orphan_counts(large.iter().map(|(_, link)| link.child))?;
    watches.retain(|watch| large.iter().any(|(table, link)| (*table, link) == (watch.table, &watch.link)));
    for (table, link) in large {
        if watches.iter().all(|watch| (watch.table, &watch.link) != (table, &link)) {
            watches.push(Watch::new(table, link));
        }
    }
    Ok(())
}

impl Watch {
    fn new(table: Oid, link: Link) -> Watch {
        let now = Instant::now();
        let (checked, children, parents) = Default::default();
        Watch {
            table,
            link,
            checked,
            news: None,
            children,
            parents,
            others: 0,
            recorded: None,
            look_at: Some(now),
            walk: None,
            walk_at: now,
            rested: now,
        }
    }

    /// Takes note of streams with new events.
    pub fn news(&mut self, at: Instant, streams: &[String]) {
        if let Some(news) = self.news.as_mut().filter(|_| !streams.is_empty()) {
            news.extend(streams.iter().cloned());
            self.look_at = Some(self.look_at.map_or(at, |planned| planned.min(at)));
        }
    }

    /// Returns the time of the next step.
    pub fn due_at(&self) -> Instant {
        let walk_at = self.walk.map_or(self.walk_at.max(self.rested), |walk| walk.stepped);
        self.look_at.map_or(walk_at, |at| at.min(walk_at))
    }

    /// Makes up for a step whose transaction has failed.
    pub fn failed(&mut self) {
        let later = Instant::now() + LOOK_AGAIN;
        // Keys may be lost, and a count may not be stored.
        (self.recorded, self.look_at, self.walk_at) = (None, None, later);
        self.walk = self.walk.map(|walk| Walk { stepped: later, ..walk });
    }

    pub fn step(&mut self) -> Result<()> {
        let Some(tracked) = table::find(self.table)? else {
            self.failed();
            return Ok(());
        };
        let now = Instant::now();
        let is_walked = spi::as_table_owner(self.table, || match self.look_at.take_if(|at| *at <= now) {
            Some(_) => self.check_keys(&tracked).map(|()| false),
            None => self.check_pages(&tracked),
        })?;
        if !self.children.is_empty() || !self.parents.is_empty() {
            self.look_at = self.look_at.or(Some(now + LOOK_AGAIN));
        }
        if is_walked || self.walk.is_none() && self.others > 0 {
            self.walk_at = self.walk_at.min(now + if self.others > 0 { LOOK_AGAIN } else { WALK_EVERY });
        }
        Ok(())
    }

    /// Checks the rows of new events, and those that are remembered.
    fn check_keys(&mut self, tracked: &Tracked) -> Result<()> {
        let child = table::find(partition::root(self.link.child)?)?;
        let parent = table::find(self.link.parent)?;
        let mut news = self.news.replace(BTreeSet::new());
        let (mut children, mut parents) = (core::mem::take(&mut self.children), core::mem::take(&mut self.parents));
        let mut is_complete = true;
        let mut read = self.checked.clone();
        for (table, is_child) in [(&child, true), (&parent, false)] {
            let Some(table) = table else { continue };
            let parts = match &mut news {
                Some(streams) => streams.iter().filter_map(|name| table.part_in(name)).collect(),
                None => table.parts()?,
            };
            let columns = if is_child { &self.link.by } else { &self.link.to };
            // A foreign key has checked this site's own writes.
            let search = Search { columns, is_child, skips_own: self.link.foreign_key.is_some() };
            for part in parts {
                let keys = if is_child { &mut children } else { &mut parents };
                // The events at the first look are left to the first walk.
                let checked = news.as_ref().map(|_| self.checked.get(part.stream_name()).cloned().unwrap_or_default());
                let (held, has_all) = search.add_keys(&part, checked.as_ref(), keys)?;
                read.insert(part.stream_name().to_owned(), held);
                is_complete &= has_all;
            }
        }
        self.checked = read;
        let mut conditions = Vec::new();
        if let Some(child) = &child {
            conditions.extend(condition(child, |column| Some(column.name.clone()), &children)?);
            self.children = delayed_among(child, &children)?;
        }
        if let Some(parent) = parent.as_ref().filter(|_| !parents.is_empty()) {
            let referring =
                |column: &Column| Some(self.link.by[self.link.to.iter().position(|to| *to == column.name)?].clone());
            let is_by_key = parent.key.iter().all(|at| referring(&parent.columns[*at]).is_some());
            if is_by_key && catalog::is_indexed(&self.link)? {
                conditions.extend(condition(parent, referring, &parents)?);
            } else {
                is_complete = false;
            }
            self.parents = delayed_among(parent, &parents)?;
        }
        let mut orphans = BTreeSet::new();
        for condition in conditions {
            let (count, keys) = links::orphans(tracked, &self.link, &condition, KEYS_MAX)?;
            is_complete &= self.remember(child.as_deref(), count, &keys) == 0;
            orphans.extend(keys);
        }
        if !is_complete {
            self.walk_at = Instant::now();
        }
        let found = orphans.len() as u64;
        // A new worker has yet to find again what the last one has.
        if self.recorded.is_some() || found > 0 {
            self.record(if child.is_some() { found + self.others } else { found.max(self.others) }, false)
        } else {
            Ok(())
        }
    }

    /// Checks the next pages of the child. Returns true at its end.
    fn check_pages(&mut self, tracked: &Tracked) -> Result<bool> {
        let now = Instant::now();
        let mut walk = self.walk.unwrap_or(Walk { begun: now, stepped: now, page: 0, others: 0 });
        if walk.page == 0 {
            self.walk_at = now + WALK_EVERY;
        }
        let pages = catalog::pages_of(self.link.child)?;
        // A condition on positions reads that part of each partition.
        let end = walk.page + (PAGES_AT_ONCE * pages.longest / pages.total.max(1)).max(1);
        let condition = format!("c.ctid >= '({},0)' AND c.ctid < '({end},0)'", walk.page);
        let (count, keys) = links::orphans(tracked, &self.link, &condition, KEYS_MAX)?;
        let child = table::find(partition::root(self.link.child)?)?;
        walk.others += self.remember(child.as_deref(), count, &keys);
        (walk.page, walk.stepped) = (end, now);
        if end < pages.longest {
            self.walk = Some(walk);
            self.look_at = self.look_at.or((count > 0).then_some(now));
            return Ok(false);
        }
        (self.walk, self.others) = (None, walk.others);
        self.rested = now + (walk.begun.elapsed() * WALK_REST).min(WALK_EVERY);
        self.recorded = Some(u64::MAX);
        self.check_keys(tracked)?;
        self.record(self.recorded.unwrap_or(0), true).map(|()| true)
    }

    /// Remembers the keys of orphans. Returns the number of those that cannot be found again by a key.
    fn remember(&mut self, child: Option<&Tracked>, count: u64, keys: &[String]) -> u64 {
        match child.filter(|_| self.children.len() as u64 + count <= KEYS_MAX as u64 / 2) {
            Some(child) => self.children.extend(keys.iter().map(|key| child.with_prefix(key.clone()))),
            None => return count,
        }
        0
    }

    fn record(&mut self, orphans: u64, is_walked: bool) -> Result<()> {
        match self.recorded.replace(orphans) == Some(orphans) && !is_walked {
            true => Ok(()),
            false => catalog::set_orphan_count(&self.link, orphans, is_walked),
        }
    }
}

/// Returns those of a table's keys whose rows do not show all their events yet.
fn delayed_among(table: &Tracked, keys: &BTreeSet<String>) -> Result<BTreeSet<String>> {
    Ok(catalog::delayed_row_stamps(table.table.into(), keys.iter().map(String::as_str))?.into_keys().collect())
}
