//! The tracked tables of this database, as [`gundb_site::cutting`] reads and changes them.
//!
//! Unsafe: the stream's table.

use super::{Site, table_of};
use crate::catalog::{self, RowEvent};
use crate::error::{Error, Failure, Result, internal, state};
use crate::forget::log::Database;
use crate::log::run;
use crate::pg::scan::{EventScan, Stored, Visibility};
use crate::pg::{advisory, spi};
use crate::settings;
use crate::tracking::closed::HeldHistory;
use crate::tracking::column::is_crdt;
use crate::tracking::events::Appender;
use crate::tracking::forget::tracked_by;
use crate::tracking::histories::{Histories, change, incomplete, with_histories};
use crate::tracking::table::{self, Tracked};
use crate::tracking::{blank, merge};
use crate::view::build::clock_of;
use crate::view::check_cursor::KeyCursor;
use crate::view::contexts::Contexts;
use crate::view::online_build::with_stream;
use core::ops::Deref;
use gundb_core::forget::NewEvent;
use gundb_core::retention::{Blocker, Settings};
use gundb_core::tracked::{CARRIED, Change, Cut};
use gundb_core::{Clock, Dot, Hlc, SiteId, StreamId};
use gundb_site::cutting::{self, CutFor, KeyChanges, Postponed, Rewrite, Tables};
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;
use std::rc::Rc;

impl From<Postponed> for Failure {
    fn from(_: Postponed) -> Failure {
        Error::new(state::LOCK_NOT_AVAILABLE, "the cut has to wait").into()
    }
}

/// Lets a history follow its last cut at once. Fails if it has to wait for one.
pub fn follow_cut(history: Oid) -> Result<()> {
    let stream = with_stream(history, |_, stream| Ok(stream.name.clone()))?;
    if !catalog::retains()? {
        return Ok(());
    }
    cutting::follow_now(&mut Site, &stream)?;
    if cutting::awaits_cut(&Site, &stream)? { Err(incomplete(&stream).into()) } else { Ok(()) }
}

/// Returns the cut up to which a table's events may be dropped, if an open clash after it needs the later ones. A
/// keeper lists the clash by itself.
pub fn cut_before_clashes(stream: &str) -> Result<Option<Option<Cut>>> {
    let Some(tracked) = tracked_by(stream)? else { return Ok(None) };
    if Settings::read(&Database::of_definitions()?)?.of(stream).keeper.is_some() {
        return Ok(None);
    }
    with_histories(&tracked, Visibility::Snapshot, |histories| HeldHistory::of(histories)?.cut_before_clashes())
}

fn history(stream: &str) -> Result<Oid> {
    Ok(table_of(StreamId::of_name(stream))?.table)
}

/// Returns a table that was tracked a moment ago.
fn tracked(stream: &str) -> Result<Rc<Tracked>> {
    tracked_by(stream)?.ok_or_else(|| Postponed.into())
}

fn row_of(purpose: CutFor) -> catalog::CutFor {
    match purpose {
        CutFor::Rows => catalog::CutFor::Rows,
        CutFor::Draft => catalog::CutFor::Draft,
        CutFor::Oversized => catalog::CutFor::Oversized,
    }
}

fn key_changes<'a>(histories: &'a Histories, key: String, mut changes: Vec<Change>) -> KeyChanges<'a, Contexts> {
    changes.retain(|change| !histories.is_apart(&change.mark.site));
    let (crdts, first_values) = (&histories.tracked.crdts, &histories.tracked.first_values);
    KeyChanges { key, changes, crdts, first_values, causality: &histories.contexts }
}

impl Tables for Site {
    type Causality = Contexts;

    fn definitions_log(&self) -> Result<impl Deref<Target = Database>> {
        Database::of_definitions().map(Box::new)
    }

    fn held(&self, stream: &str) -> Result<Clock> {
        with_stream(history(stream)?, |_, stream| clock_of(stream, Visibility::Latest))
    }

    fn stored_cut(&self, stream: &str, purpose: CutFor) -> Result<Option<Cut>> {
        spi::with_latest_snapshot(|| catalog::cut(StreamId::of_name(stream), row_of(purpose)))
    }

    fn tracks(&self, stream: &str) -> Result<bool> {
        Ok(tracked_by(stream)?.is_some())
    }

    fn has_events_to_hide(&self, stream: &str) -> Result<bool> {
        catalog::has_due_events(StreamId::of_name(stream))
    }

    fn layout_obstacle(&self, stream: &str, is_gone: impl Fn(SiteId) -> Result<bool>) -> Result<Option<Blocker>> {
        let tracked = tracked(stream)?;
        let declarations = &tracked.declarations;
        let apart = declarations.sites_apart().map(&is_gone).collect::<Result<Vec<_>>>()?;
        if declarations.origin.is_none() || apart.contains(&false) {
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

    fn next_keys(
        &self,
        stream: &str,
        after: Option<String>,
        skipped: &Clock,
        mut found: impl FnMut(KeyChanges<'_, Contexts>),
    ) -> Result<bool> {
        let tracked = tracked(stream)?;
        let step = |histories: &Histories| {
            let open = clock_of(histories.stream, Visibility::Snapshot)?.difference(skipped);
            let first = |head: Dot| Dot { seq: skipped.get(head.site, head.stream, head.lane) + 1, ..head };
            let from = histories.least_stamp(&open.iter().map(first).collect())?;
            let mut cursor = KeyCursor::after(after, from.unwrap_or(Hlc::MIN));
            let index = histories.stream.by_key.ok_or_else(|| internal("a history has no index over its keys"))?;
            let id = histories.stream.id;
            let read = |event: &Stored| (!skipped.covers(&event.mark.dot(id))).then(|| change(event));
            // SAFETY: the relation is open.
            let keys =
                with_stream(histories.stream.table, |relation, _| unsafe { cursor.next(relation, index, read) })?;
            for (key, changes) in keys {
                found(key_changes(histories, key, changes.into_iter().flatten().collect()));
            }
            Ok(cursor.is_done)
        };
        spi::with_latest_snapshot(|| with_histories(&tracked, Visibility::Snapshot, step))
    }

    fn keys_since(
        &self,
        stream: &str,
        mut keys: BTreeSet<String>,
        since: &Clock,
        mut found: impl FnMut(KeyChanges<'_, Contexts>),
    ) -> Result<()> {
        with_histories(&*tracked(stream)?, Visibility::Latest, |histories| {
            let index = histories.stream.primary_key;
            for Dot { site, stream, lane, .. } in
                clock_of(histories.stream, Visibility::Latest)?.difference(since).iter()
            {
                histories.walk(
                    EventScan::Lane { index, site, lane, after: since.get(site, stream, lane) },
                    |event| {
                        keys.extend(event.key.filter(|_| event.kind != CARRIED).map(str::to_owned));
                        Ok(())
                    },
                )?;
            }
            for key in keys {
                let changes = histories.changes(&key)?;
                found(key_changes(histories, key, changes));
            }
            Ok(())
        })
    }

    fn event_bytes_max(&self) -> usize {
        settings::max_event_bytes()
    }

    fn author(&mut self) -> Result<SiteId> {
        run::site()
    }

    fn next_stamp(&mut self) -> Result<Hlc> {
        run::next_stamp()
    }

    fn lock_for_carrying(&mut self, stream: &str) -> Result<()> {
        advisory::lock_contents(history(stream)?, pg_sys::ShareLock)
    }

    fn append_carried(&mut self, stream: &str, rows: Vec<NewEvent>) -> Result<()> {
        let tracked = tracked(stream)?;
        spi::as_table_owner(tracked.table, || {
            let mut appender = Appender::open(&tracked)?;
            for NewEvent { id, key, data, meta, .. } in rows {
                let event = RowEvent::new(CARRIED, key.unwrap_or_default(), data);
                appender.push(RowEvent { id: Some(id), meta: Some(meta), ..event })?;
            }
            appender.flush()
        })
    }

    fn store_cut(&mut self, stream: &str, purpose: CutFor, cut: Option<&Cut>) -> Result<()> {
        catalog::set_cut(StreamId::of_name(stream), row_of(purpose), cut)
    }

    /// A table has such rows once it has joined.
    fn lock_rows(&mut self, stream: &str) -> Result<bool> {
        catalog::lock(history(stream)?, pg_sys::RowExclusiveLock)?;
        let Some(table) = table::of_stream(stream)? else { return Ok(false) };
        catalog::lock(table, pg_sys::RowExclusiveLock)?;
        advisory::lock_rows(table, pg_sys::ExclusiveLock)?;
        let Some(tracked) = table::find(table)? else { return Ok(false) };
        Ok(blank::awaited_site(&tracked)?.is_none())
    }

    fn change_cut(&mut self, stream: &str, cut: &Cut, rows: Rewrite) -> Result<()> {
        let tracked = tracked(stream)?;
        self.store_cut(stream, CutFor::Rows, Some(cut))?;
        match rows {
            Rewrite::All => merge::rewrite_all(&tracked, None),
            Rewrite::Keys(keys) => merge::refresh(stream, keys, None),
        }
    }
}
