//! The tracked tables of this database, as [`gundb_site::cutting`] reads and changes them.
//!
//! Must hold: a cut of a scope carries the rows of all tables of its group, also of those that this site lacks.
//!
//! Unsafe: the stream's table.

use super::{Site, table_of};
use crate::catalog::{self, RowEvent};
use crate::error::{Error, Failure, Result, internal, state};
use crate::forget::log::DatabaseLog;
use crate::log::run;
use crate::pg::scan::{EventScan, Stored, Visibility};
use crate::pg::{advisory, spi};
use crate::settings;
use crate::tracking::capture::appender::Appender;
use crate::tracking::conflicts::closed_history::HeldHistory;
use crate::tracking::declare::blank_copies;
use crate::tracking::merge;
use crate::tracking::past::histories::{Histories, change, incomplete, with_histories};
use crate::tracking::table::column::is_crdt;
use crate::tracking::table::declarations::Declarations;
use crate::tracking::table::{Tracked, part};
use crate::view::build::clock_of;
use crate::view::check_cursor::KeyCursor;
use crate::view::contexts::Contexts;
use crate::view::online_build::with_stream;
use core::ops::Deref;
use gundb_core::log::NewEvent;
use gundb_core::retention::{Blocker, Settings, covers};
use gundb_core::tracked::{CARRIED, Change, Cut, FirstValues};
use gundb_core::{Clock, Dot, Hlc, SiteId, StreamId};
use gundb_site::cutting::{self, CutFor, KeyChanges, Postponed, Rewrite, Tables};
use pgrx::pg_sys::{self, Oid};
use std::collections::{BTreeMap, BTreeSet};

impl From<Postponed> for Failure {
    fn from(_: Postponed) -> Failure {
        Error::new(state::LOCK_NOT_AVAILABLE, "the cut has to wait").into()
    }
}

/// Lets a history follow its last cut at once, and so the scopes of its table that need one. Fails if any has to wait.
pub fn follow_cut(history: Oid) -> Result<()> {
    let stream = with_stream(history, |_, stream| Ok(stream.name.clone()))?;
    if !catalog::Feature::Retention.is_installed() {
        return Ok(());
    }
    let mut streams =
        Vec::from_iter(spi::with_latest_snapshot(catalog::awaiting_cuts)?.into_iter().map(|it| it.0.name));
    if !streams.is_empty() {
        let group = gundb_site::retention::subject(&Site, &stream)?;
        streams.retain(|scope| covers(&group, scope));
    }
    streams.iter().chain([&stream]).try_for_each(|stream| {
        cutting::follow_now(&mut Site, stream)?;
        if cutting::awaits_cut(&Site, stream)? { Err(incomplete(stream).into()) } else { Ok(()) }
    })
}

/// Returns the cut up to which a table's events may be dropped, if an open clash after it needs the later ones. A
/// keeper lists the clash by itself.
pub fn cut_before_clashes(stream: &str) -> Result<Option<Option<Cut>>> {
    if Settings::read(&DatabaseLog::of_definitions()?)?.of(stream).keeper.is_some() {
        return Ok(None);
    }
    let mut cuts = Vec::new();
    for part in part::all_in(stream)? {
        let is_settled = |all: Vec<_>| part.id().scope.is_some_and(|scope| !all.contains(&scope));
        if !catalog::contested_streams(part.table)?.is_some_and(is_settled) {
            cuts.extend(with_histories(&part, Visibility::Snapshot, |all| HeldHistory::of(all)?.cut_before_clashes())?);
        }
    }
    Ok(cuts.into_iter().min_by_key(|cut| cut.as_ref().map(Cut::rank)))
}

fn history(stream: &str) -> Result<Oid> {
    Ok(table_of(StreamId::of_name(stream))?.table)
}

/// Returns any part in a stream that had one a moment ago.
fn tracked(stream: &str) -> Result<Tracked> {
    let mut parts = part::tables_in(stream)?.into_iter().filter_map(|table| part::find(table, stream).transpose());
    parts.next().unwrap_or_else(|| Err(Postponed.into()))
}

/// Returns the parts in a stream whose rows follow its events. A table has such rows once it has joined.
fn joined_parts(stream: &str) -> Result<Vec<Tracked>> {
    let joined = |part: Tracked| Ok(blank_copies::awaited_site(&part)?.is_none().then_some(part));
    part::all_in(stream)?.into_iter().map(joined).filter_map(Result::transpose).collect()
}

/// Returns the tables of a scope's group that this site does not track, by their own streams.
fn lacking_tables(stream: &str, parts: &[Tracked]) -> Result<Vec<(String, Declarations)>> {
    let declared = |own: String| {
        let mut declarations = Declarations::read(&own)?;
        let earliest = declarations.origins().next();
        declarations.origin = declarations.origin.or(earliest);
        Ok((own, declarations))
    };
    catalog::scoped_in(stream)?
        .into_iter()
        .filter(|own| parts.iter().all(|it| it.stream != *own))
        .map(declared)
        .collect()
}

fn row_of(purpose: CutFor) -> catalog::CutFor {
    match purpose {
        CutFor::Rows => catalog::CutFor::Rows,
        CutFor::Draft => catalog::CutFor::Draft,
        CutFor::Oversized => catalog::CutFor::Oversized,
    }
}

/// The rules by which the tables of a stream fold their keys.
struct Rules {
    parts: Vec<Tracked>,
    /// The columns that merge and the first values of the [`lacking_tables`], as the sites have declared them.
    lacking: BTreeMap<String, (Vec<String>, FirstValues, Declarations)>,
}

impl Rules {
    fn read(stream: &str) -> Result<Rules> {
        let parts = part::all_in(stream)?;
        let rules = |(own, declarations): (String, Declarations)| {
            let layouts = declarations.shared_layouts();
            let types = layouts.current().into_values().flat_map(|layout| &layout.types);
            let crdts = types.filter(|(_, kind)| is_crdt(kind)).map(|(property, _)| property.clone()).collect();
            let first_values = layouts.first_values(&declarations.definers);
            (own, (crdts, first_values, declarations))
        };
        Ok(Rules { lacking: lacking_tables(stream, &parts)?.into_iter().map(rules).collect(), parts })
    }

    /// Gives the changes of a key its table's rules. None of them counts if the key is no table's.
    fn apply<'a>(
        &'a self,
        histories: &'a Histories,
        key: String,
        mut changes: Vec<Change>,
    ) -> KeyChanges<'a, Contexts> {
        let of = |part: &'a Tracked| (&part.crdts, &part.first_values, &part.declarations);
        let lacking = || self.lacking.get(key.split_once('/')?.0).map(|(crdts, first, all)| (crdts, first, all));
        let rules = self.parts.iter().find(|part| part.without_prefix(&key).is_some()).map(of).or_else(lacking);
        let (crdts, first_values, declarations) = rules.unwrap_or(of(histories.tracked));
        changes.retain(|change| match histories.tracked.scoping() {
            Some(_) => rules.is_some() && !declarations.is_apart(&change.mark.site),
            None => !histories.is_apart(&change.mark.site),
        });
        KeyChanges { key, changes, crdts, first_values, causality: &histories.contexts }
    }
}

impl Tables for Site {
    type Causality = Contexts;

    fn definitions_log(&self) -> Result<impl Deref<Target = DatabaseLog>> {
        DatabaseLog::of_definitions().map(Box::new)
    }

    fn held(&self, stream: &str) -> Result<Clock> {
        with_stream(history(stream)?, |_, stream| clock_of(stream, Visibility::Latest))
    }

    fn stored_cut(&self, stream: &str, purpose: CutFor) -> Result<Option<Cut>> {
        spi::with_latest_snapshot(|| catalog::cut(StreamId::of_name(stream), row_of(purpose)))
    }

    fn tracks(&self, stream: &str) -> Result<bool> {
        Ok(!part::all_in(stream)?.is_empty())
    }

    fn has_events_to_hide(&self, stream: &str) -> Result<bool> {
        catalog::has_due_events(StreamId::of_name(stream))
    }

    fn layout_obstacle(&self, stream: &str, is_gone: impl Fn(SiteId) -> Result<bool>) -> Result<Option<Blocker>> {
        let parts = part::all_in(stream)?;
        for (own, declarations) in lacking_tables(stream, &parts)? {
            // No definition tells that a site has dropped a table, so a person has to.
            let is_given_up = catalog::current_streams()?.by_id(StreamId::of_name(&own)).is_none();
            for site in declarations.layouts_of_others(declarations.origin)?.into_keys() {
                if !is_given_up && !is_gone(site)? {
                    let remedy =
                        "Track that table here. If all sites have dropped it, call gundb.drop_stream with its name.";
                    return Ok(Some(Blocker::Cutting(format!("this site does not track table \"{own}\""), remedy)));
                }
            }
        }
        for tracked in parts {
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
        let rules = Rules::read(stream)?;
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
                found(rules.apply(histories, key, changes.into_iter().flatten().collect()));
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
        let rules = Rules::read(stream)?;
        with_histories(&tracked(stream)?, Visibility::Latest, |histories| {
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
                found(rules.apply(histories, key, changes));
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
        spi::as_table_owner(if tracked.scoping().is_some() { history(stream)? } else { tracked.table }, || {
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

    fn lock_rows(&mut self, stream: &str) -> Result<bool> {
        catalog::lock(history(stream)?, pg_sys::RowExclusiveLock)?;
        for table in part::tables_in(stream)? {
            catalog::lock(table, pg_sys::RowExclusiveLock)?;
            advisory::lock_rows(table, pg_sys::ExclusiveLock)?;
        }
        Ok(!joined_parts(stream)?.is_empty())
    }

    fn change_cut(&mut self, stream: &str, cut: &Cut, rows: Rewrite) -> Result<()> {
        let parts = joined_parts(stream)?;
        self.store_cut(stream, CutFor::Rows, Some(cut))?;
        match rows {
            Rewrite::All => parts.iter().try_for_each(|part| merge::rewrite_all(part, None)),
            Rewrite::Keys(keys) => {
                let has_row = |key: &String| parts.iter().any(|part| part.without_prefix(key).is_some());
                merge::refresh(stream, keys.into_iter().filter(has_row), None)
            }
        }
    }
}
