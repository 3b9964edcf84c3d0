//! Carried rows, and the change from one cut of a table's history to the next. Each is a walk through the keys, in
//! transactions that lock no row.
//!
//! Must hold: a table changes its cut in one transaction with all rows that this changes. Usually there are none.

use crate::catalog::{self, CutFor, RowEvent, StreamTable};
use crate::error::{Result, internal};
use crate::pg::scan::{EventScan, Stored, Visibility};
use crate::pg::{advisory, spi};
use crate::replication::keyring;
use crate::tracking::column::is_crdt;
use crate::tracking::events::Appender;
use crate::tracking::histories::{Histories, change, incomplete, with_histories};
use crate::tracking::table::{self, Tracked};
use crate::tracking::{blank, merge};
use crate::view::build::clock_of;
use crate::view::check_cursor::KeyCursor;
use crate::view::online_build::with_stream;
use gundb_core::retention::{Blocker, Cuts, late_rows, uncovered};
use gundb_core::tracked::{CARRIED, Carry, Change, Cut};
use gundb_core::{Clock, Dot, Hlc, Json, SiteId, StreamId};
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;
use std::rc::Rc;

/// A walk through the keys of a table, for one cut.
#[derive(Clone)]
pub struct Walk {
    pub cut: Cut,
    /// The cut that the table followed when it began.
    present: Option<Cut>,
    cursor: KeyCursor,
    /// The events that were there before it began.
    begun: Clock,
    /// Number of rows to carry.
    pub rows: u64,
    /// The stamp before which the cut must end, if it cannot where it does.
    pub straddled: Option<Hlc>,
    /// True if an earlier walk has written some of the rows.
    pub is_resumed: bool,
    /// Keys whose rows the cut changes.
    changed: BTreeSet<String>,
}

impl Walk {
    pub fn new(history: Oid, cut: Cut) -> Result<Walk> {
        Ok(Walk {
            present: present(cut.stream)?,
            cut,
            cursor: KeyCursor::default(),
            begun: held(history)?,
            rows: 0,
            straddled: None,
            is_resumed: false,
            changed: BTreeSet::new(),
        })
    }

    pub fn is_done(&self) -> bool {
        self.cursor.is_done
    }

    /// Returns the carried rows of the next keys, except those that are written already.
    pub fn carry_next(&mut self, tracked: &Tracked) -> Result<Vec<RowEvent>> {
        let mut events = Vec::new();
        self.each_next(tracked, |walk, histories, key, changes| {
            let is_written = |one: &Change| {
                one.mark.site == walk.cut.site && one.carried.as_ref().is_some_and(|it| it.cut == walk.cut.id)
            };
            let is_written = changes.iter().any(is_written);
            match histories.history(changes).carry(&walk.cut) {
                _ if is_written => walk.is_resumed = true,
                Carry::Nothing => {}
                Carry::Straddled(at) => walk.straddled = walk.straddled.into_iter().chain([at]).min(),
                Carry::Row { id, data, meta } => {
                    let event = RowEvent::new(CARRIED, key, Json::Object(data).to_string());
                    events.push(RowEvent { id: Some(id), meta: Some(meta.to_string()), ..event });
                }
            }
        })?;
        self.rows += events.len() as u64;
        Ok(events)
    }

    /// Takes a step towards following the cut. Returns true once the table does, or no longer should.
    pub fn follow(&mut self, history: &StreamTable) -> Result<bool> {
        let tracked = lock(history)?;
        let holes = spi::with_latest_snapshot(|| catalog::holes(Some(history.stream)))?;
        let is_incomplete = uncovered(self.present.as_ref(), &holes).is_some();
        let is_last_step = is_incomplete || self.is_done() || tracked.is_none();
        let is_usable = || {
            Result::Ok(
                self.cut.is_within(&held(history.table)?)
                    && uncovered(Some(&self.cut), &holes).is_none()
                    && !has_forgotten_row(&self.cut)?,
            )
        };
        match tracked {
            _ if present(history.stream)? != self.present || is_last_step && !is_usable()? => {}
            None => adopt(&self.cut)?,
            Some(tracked) if is_incomplete => adopt(&self.cut).and_then(|()| merge::rewrite_all(&tracked, None))?,
            Some(tracked) if !self.is_done() => {
                self.each_next(&tracked, |walk, histories, key, changes| {
                    walk.changed.extend(is_changed(histories, &walk.cut, changes).then_some(key));
                })?;
                return Ok(false);
            }
            Some(tracked) => {
                let changed = with_histories(&tracked, Visibility::Latest, |histories| self.changed_by_now(histories))?;
                adopt(&self.cut).and_then(|()| merge::refresh(tracked.table, changed, None))?;
            }
        }
        Ok(true)
    }

    /// Looks again at the keys that were noted, and at those that have got events during the walk.
    fn changed_by_now(&mut self, histories: &Histories) -> Result<BTreeSet<String>> {
        let (index, mut keys) = (histories.stream.primary_key, core::mem::take(&mut self.changed));
        for Dot { site, stream, lane, .. } in
            clock_of(histories.stream, Visibility::Latest)?.difference(&self.begun).iter()
        {
            histories.walk(
                EventScan::Lane { index, site, lane, after: self.begun.get(site, stream, lane) },
                |event| {
                    keys.extend(event.key.filter(|_| event.kind != CARRIED).map(str::to_owned));
                    Ok(())
                },
            )?;
        }
        let if_changed = |key: String| Ok(is_changed(histories, &self.cut, histories.changes(&key)?).then_some(key));
        keys.into_iter().filter_map(|key| if_changed(key).transpose()).collect()
    }

    /// Passes the next keys to `found`, without the changes that both the present cut and the walk's cover.
    fn each_next(
        &mut self,
        tracked: &Tracked,
        mut found: impl FnMut(&mut Walk, &Histories, String, Vec<Change>),
    ) -> Result<()> {
        let step = |histories: &Histories| {
            let index = histories.stream.by_key.ok_or_else(|| internal("a history has no index over its keys"))?;
            let is_covered = |event: &Stored| {
                [histories.cut.as_ref(), Some(&self.cut)]
                    .iter()
                    .all(|cut| cut.is_some_and(|cut| cut.covers(&event.mark)))
            };
            let read = |event: &Stored| (!is_covered(event)).then(|| change(event));
            // SAFETY: the relation is open.
            let keys =
                with_stream(histories.stream.table, |relation, _| unsafe { self.cursor.next(relation, index, read) })?;
            keys.into_iter()
                .for_each(|(key, changes)| found(self, histories, key, changes.into_iter().flatten().collect()));
            Ok(())
        };
        spi::with_latest_snapshot(|| with_histories(tracked, Visibility::Snapshot, step))
    }
}

fn is_changed(histories: &Histories, cut: &Cut, changes: Vec<Change>) -> bool {
    !histories.history_under(Some(cut), changes.clone()).has_row_of(&histories.history(changes))
}

fn adopt(cut: &Cut) -> Result<()> {
    [CutFor::Draft, CutFor::Oversized]
        .into_iter()
        .try_for_each(|purpose| catalog::set_cut(cut.stream, purpose, None))?;
    catalog::set_cut(cut.stream, CutFor::Rows, Some(cut))
}

/// Returns the events of a history, as of now.
pub fn held(history: Oid) -> Result<Clock> {
    with_stream(history, |_, stream| clock_of(stream, Visibility::Latest))
}

/// Keeps those away who write rows by their events, and those who begin to track. Returns the table, if it has joined.
fn lock(history: &StreamTable) -> Result<Option<Rc<Tracked>>> {
    catalog::lock(history.table, pg_sys::RowExclusiveLock)?;
    let Some(table) = table::of_stream(&history.name)? else { return Ok(None) };
    catalog::lock(table, pg_sys::RowExclusiveLock)?;
    advisory::lock_rows(table, pg_sys::ExclusiveLock)?;
    let Some(tracked) = table::find(table)? else { return Ok(None) };
    Ok(blank::awaited_site(&tracked)?.is_none().then_some(tracked))
}

/// Returns the cut that a table is to follow in place of its present one, as of now.
pub fn next(history: &StreamTable) -> Result<Option<Cut>> {
    let (present, held) = (present(history.stream)?, held(history.table)?);
    let next = keyring::read(|keys| {
        Ok(Cuts::read(&keys.definitions_log()?, &history.name)?.next(
            present.as_ref(),
            &held,
            &catalog::holes(Some(history.stream))?,
        ))
    })?;
    Ok(if next.as_ref().map_or(Ok(false), has_forgotten_row)? { None } else { next })
}

/// Returns the cut that a table follows, as of now.
pub fn present(stream: StreamId) -> Result<Option<Cut>> {
    spi::with_latest_snapshot(|| catalog::cut(stream, CutFor::Rows))
}

fn has_forgotten_row(cut: &Cut) -> Result<bool> {
    Ok(keyring::read(|keys| late_rows(keys.log()?, cut.stream))?.iter().any(|dot| cut.knows(dot)))
}

/// Lets a history follow its last cut at once. Fails if it has to wait for one.
pub fn follow_now(history: Oid) -> Result<()> {
    let history = with_stream(history, |_, stream| Ok(stream.table()))?;
    if catalog::retains()?
        && let Some(cut) = next(&history)?
    {
        let mut walk = Walk::new(history.table, cut)?;
        while !walk.follow(&history)? {}
    }
    let awaited = spi::with_latest_snapshot(|| catalog::awaited_cut(history.stream))?;
    awaited.map_or(Ok(()), |_| Err(incomplete(&history.name).into()))
}

pub fn append(tracked: &Tracked, carried: Vec<RowEvent>) -> Result<()> {
    spi::as_table_owner(tracked.table, || {
        let mut appender = Appender::open(tracked)?;
        carried.into_iter().try_for_each(|event| appender.push(event))?;
        appender.flush()
    })
}

/// Returns the reason why the rows that this site would carry may not be those of the other sites.
pub fn obstacle(tracked: &Tracked, is_gone: impl Fn(SiteId) -> Result<bool>) -> Result<Option<Blocker>> {
    let declarations = &tracked.declarations;
    if declarations.origin.is_none() || declarations.origins().any(|origin| Some(origin) != declarations.origin) {
        let reason = "the sites do not all share one table yet".to_owned();
        return Ok(Some(Blocker::Cutting(reason, "See the check tables.")));
    }
    let excluded = declarations.choices().exclude;
    let differs = |(property, kind): &(&String, &String)| {
        is_crdt(kind) != tracked.crdts.contains(property) && !excluded.contains(property)
    };
    for (site, layout) in declarations.shared_layouts().current() {
        if let Some((property, _)) = layout.types.iter().find(differs)
            && !is_gone(site)?
        {
            let reason = format!("column \"{property}\" has CRDT values at only some sites");
            return Ok(Some(Blocker::Cutting(reason, "Run the migration of that column where it is missing.")));
        }
    }
    Ok(None)
}
