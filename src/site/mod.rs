//! This database as the [`Backend`] of the procedures that all sites share.
//!
//! Must hold: the caller has a transaction, and has checked its user's rights.
//!
//! | file | contents |
//! |---|---|
//! | `deleting` | ending the run, and deleting the events of a removal |
//! | `tables` | the rows of tracked tables, for cuts |

mod deleting;
pub mod tables;

use crate::catalog::{self, CutFor, StreamTable, ViewRecord};
use crate::error::{Error, Failure, Result, state};
use crate::forget::log::DatabaseLog;
use crate::forget::members;
use crate::forget::{arrival, referring, reparented};
use crate::log::place::{self, Standing, standing};
use crate::log::{epoch, run};
use crate::pg::attempt::LockTimeout;
use crate::pg::{advisory, spi};
use crate::replication::keyring::{self, Keys};
use crate::replication::{delivery, durability};
use crate::state::shared;
use crate::view::table::ViewTable;
use crate::view::upcast::rebuild_outdated;
use crate::view::{kept, lock, refold_keys};
use core::ops::Deref;
use gundb_core::copy_detection::Location;
use gundb_core::forget::{Request, UpkeepInput};
use gundb_core::log::NewEvent;
use gundb_core::members::{Members, Statement};
use gundb_core::phrases::{ADD_SHRINK_VIEWS, CALL_KEEP_VIEW};
use gundb_core::retention::{Removal, RetentionError};
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::transfer::{self, Transfers};
use gundb_core::tracked::Cut;
use gundb_core::upcast::ViewInput;
use gundb_core::view::ReadEvent;
use gundb_core::{Dot, Run, SiteId, StreamId};
use gundb_replication::ConfiguredLink;
use gundb_replication::signatures::{SignedLog, Writes};
use gundb_site::delivery::Peers;
use gundb_site::kept::{LocalView, Unfolded};
use gundb_site::versions::Counts;
use gundb_site::{Backend, ViewWindow};
use gundb_trust::Change;
use gundb_trust::signatures::has_lost_secret;
use pgrx::pg_sys;
use std::collections::BTreeSet;
use uuid::Uuid;

/// This database, within the caller's transaction.
pub struct Site;

impl From<RetentionError> for Failure {
    fn from(error: RetentionError) -> Failure {
        let (sqlstate, hint) = match error {
            RetentionError::Definitions => (state::WRONG_OBJECT, None),
            RetentionError::Keep | RetentionError::Itself => {
                (state::INVALID_PARAMETER, error.hint().map(str::to_owned))
            }
            RetentionError::Views(_) => (
                state::WRONG_STATE,
                Some(format!(
                    "If that is what you want, {ADD_SHRINK_VIEWS}. To keep a view's old rows, {CALL_KEEP_VIEW} first."
                )),
            ),
            _ => (state::WRONG_STATE, error.hint().map(str::to_owned)),
        };
        let action =
            if matches!(error, RetentionError::Obtainable(_)) { "accept the gap" } else { "set the retention" };
        hint.into_iter().fold(Error::new(sqlstate, format!("cannot {action}: {error}")), Error::hint).into()
    }
}

/// Returns the table of a stream, as of now.
pub fn table_of(stream: StreamId) -> Result<StreamTable> {
    let dropped = || Error::new(state::LOCK_NOT_AVAILABLE, "the stream was dropped meanwhile").into();
    catalog::current_streams()?.by_id(stream).cloned().ok_or_else(dropped)
}

fn view_tables(stream: &str) -> Result<Vec<pg_sys::Oid>> {
    Ok(catalog::views_of(stream)?.iter().map(|view| view.relation).collect())
}

/// Returns the views of a stream that show its window.
fn window_views(stream: &str) -> Result<impl Iterator<Item = ViewRecord>> {
    Ok(catalog::views_of(stream)?.into_iter().filter(|view| view.kept().is_none()))
}

impl Backend for Site {
    type Error = Failure;
    type Log = DatabaseLog;

    fn in_snapshot<T>(&self, read: impl FnOnce() -> Result<T>) -> Result<T> {
        spi::as_owner(|| spi::with_latest_snapshot(read))
    }

    fn log(&self) -> Result<impl Deref<Target = DatabaseLog>> {
        DatabaseLog::for_reading().map(Box::new)
    }

    fn keys(&self) -> Result<impl Deref<Target = impl SignedLog<Error = Failure>>> {
        Keys::open().map(Box::new)
    }

    fn members(log: &DatabaseLog) -> Result<Members> {
        members::read(log)
    }

    fn requests(log: &DatabaseLog, members: &Members) -> Result<Vec<Request>> {
        members::requests(log, members)
    }

    fn stored_stream(&self, stream: StreamId) -> Result<Option<String>> {
        Ok(catalog::current_streams()?.by_id(stream).map(|table| table.name.clone()))
    }

    fn links(&self) -> Result<Vec<ConfiguredLink>> {
        catalog::configured_links()
    }

    fn peers(&self) -> Result<Peers> {
        delivery::peers()
    }

    fn filters_of(&self, site: SiteId) -> Result<Vec<Filter>> {
        Ok(catalog::filters_of(site)?.iter().map(|patterns| Filter::parse(patterns).unwrap_or_default()).collect())
    }

    fn now_ms(&self) -> u64 {
        run::now_ms()
    }

    fn upkeep_input(&self) -> Result<UpkeepInput> {
        members::situation()
    }

    fn current_run(&self) -> Result<Option<Run>> {
        Ok(Run::new(shared::database()?.running().run))
    }

    fn is_unconfirmed_copy(&self) -> Result<bool> {
        Ok(catalog::is_being_restored()? || standing()? != Standing::Settled)
    }

    /// A container gets another host name at each start.
    fn place(&self) -> Result<String> {
        let Location { system, timeline, database, directory, host: _ } = place::before_promotions()?;
        Ok(format!("{system}/{timeline}/{database}/{}", directory.unwrap_or_default()))
    }

    fn has_lost_key(&self) -> Result<bool> {
        Ok(catalog::Feature::Signatures.is_installed() && keyring::read(has_lost_secret)?)
    }

    fn can_acknowledge(&self) -> Result<bool> {
        durability::standbys_answer()
    }

    fn define(&mut self, event: NewEvent) -> Result<()> {
        catalog::append_definition(&event)
    }

    fn acknowledge(&mut self, statement: &Statement) -> Result<()> {
        members::acknowledge(statement)
    }

    fn change_keys(&mut self, changes: Vec<Change>) -> Result<()> {
        keyring::apply(changes)
    }

    fn review_sessions(&mut self) -> Result<()> {
        shared::database().map(|mine| mine.peers_changed())
    }

    fn end_run(&mut self) -> Result<()> {
        deleting::end_run()
    }

    fn view_names(&self, stream: &str) -> Result<Vec<String>> {
        window_views(stream)?.map(|view| catalog::table_label(view.relation)).collect()
    }

    fn view_windows(&self, stream: &str) -> Result<Vec<ViewWindow>> {
        let inputs = window_views(stream)?.map(|view| ViewInput::from_texts(&view.upcasts));
        Ok(inputs.map(|input| ViewWindow { since: input.since, cut: input.cut }).collect())
    }

    fn set_window(&mut self, stream: &str, window: &ViewWindow) -> Result<()> {
        catalog::set_window(stream, window.since)?;
        catalog::set_cut(StreamId::of_name(stream), CutFor::Window, window.cut.as_ref())
    }

    fn rebuild_outdated_views(&mut self, stream: &str) -> Result<()> {
        rebuild_outdated(&view_tables(stream)?)
    }

    fn rebuild_views(&mut self, stream: &str) -> Result<()> {
        window_views(stream)?.try_for_each(|view| catalog::rebuild_view(view.relation))
    }

    fn cut_of_rows(&self, stream: &str) -> Result<Option<Cut>> {
        let Some(present) = catalog::cut(StreamId::of_name(stream), CutFor::Rows)? else { return Ok(None) };
        Ok(tables::cut_before_clashes(stream)?.unwrap_or(Some(present)))
    }

    fn streams_with_cuts(&self) -> Result<BTreeSet<StreamId>> {
        catalog::streams_with_cuts()
    }

    fn local_views(&self, stream: &str, are_kept: bool) -> Result<Vec<LocalView>> {
        let views = catalog::views_of(stream)?
            .into_iter()
            .filter(|view| view.kept().is_some() == are_kept && view.reducer.is_none());
        views.map(|view| ViewTable::read(view)?.local()).collect()
    }

    fn rebuild_view(&mut self, view: &LocalView, kept: Option<Uuid>) -> Result<()> {
        kept::rebuild(view, kept)
    }

    fn refold(&mut self, view: &LocalView, keys: &[Vec<u8>], order: &Dot) -> Result<()> {
        refold_keys(&ViewTable::read(kept::record_of(view)?)?, keys, order)
    }

    fn lock_appenders(&mut self, stream: &str) -> Result<()> {
        let (table, mode) = lock::appenders(table_of(StreamId::of_name(stream))?.table);
        catalog::lock(table, mode)
    }

    fn unfolded(&self, view: &LocalView) -> Result<Unfolded> {
        let number = kept::record_of(view)?.number;
        Ok(Unfolded {
            left_out: catalog::left_out_dots(number, spi::Mode::Latest)?.into_iter().collect(),
            refused: catalog::refused_dots(number)?,
            deferred_keys: catalog::late_keys(number)?,
        })
    }

    fn unindex(&mut self, view: &LocalView, events: &[ReadEvent]) -> Result<()> {
        let number = kept::record_of(view)?.number;
        let stream = StreamId::of_name(&view.stream);
        let dots = BTreeSet::from_iter(events.iter().map(|event| event.mark.dot(stream)));
        let left_out = catalog::left_out_dots(number, spi::Mode::Latest)?;
        catalog::delete_left_out(number, left_out.iter().filter(|dot| dots.contains(dot)))
    }

    fn kept_entries(&self, prefix: &str) -> Result<Vec<Vec<u8>>> {
        catalog::kept_now(prefix)
    }

    fn put_kept(&mut self, name: &str, value: &[u8]) -> Result<()> {
        catalog::put_kept(name, value)
    }

    fn delete_kept(&mut self, prefix: &str) -> Result<()> {
        catalog::delete_kept(prefix)
    }

    fn delete_missing(&mut self, anchors: &[Dot]) -> Result<()> {
        catalog::delete_holes(anchors, true)
    }

    fn lock_for_deleting(&mut self, stream: &str) -> Result<()> {
        let table = table_of(StreamId::of_name(stream))?.table;
        advisory::lock_contents(table, pg_sys::ExclusiveLock)?;
        catalog::lock(table, pg_sys::RowExclusiveLock)
    }

    fn lock_settings(&mut self, stream: &str) -> Result<()> {
        advisory::lock_name("gundb.retention", stream)
    }

    fn lock_authors(&mut self, authors: &BTreeSet<SiteId>) -> Result<()> {
        advisory::lock_origins(authors.iter().copied())
    }

    fn set_gate_note(&mut self, name: &str, note: &str) -> Result<()> {
        catalog::set_trust_note(name, Some(note))
    }

    fn dropped_counts(&self, stream: StreamId, entries: &[i64]) -> Result<Counts> {
        catalog::dropped_counts(stream, entries)
    }

    fn set_dropped_counts(&mut self, stream: StreamId, counts: &Counts) -> Result<()> {
        catalog::set_dropped_counts(stream, counts)
    }

    fn ids_of(&self, removal: &Removal) -> Result<Vec<Uuid>> {
        let events = deleting::events_of(&table_of(removal.first.dot.stream)?, removal)?;
        Ok(events.into_iter().map(|(_, id)| id).collect())
    }

    fn delete(&mut self, removal: &Removal, writes: Writes) -> Result<()> {
        self.in_snapshot(|| deleting::delete(&table_of(removal.first.dot.stream)?, removal, writes))
    }

    fn release_epochs(&mut self, Removal { first, anchor, .. }: &Removal) -> Result<()> {
        spi::with_latest_snapshot(|| epoch::release(first.epoch_id(), anchor.epoch))
    }

    fn is_alone(&self) -> Result<bool> {
        Ok(!catalog::knows_other_sites()?
            && catalog::order_records(None)?.is_empty()
            && catalog::streams_with_due_events()?.is_empty())
    }

    fn unsearched_streams(&self) -> Result<Vec<String>> {
        let searched = catalog::searched_streams()?;
        let is_new = |table: &&StreamTable| table.name != SYSTEM_STREAM && !searched.contains(&table.stream);
        Ok(catalog::current_streams()?.iter().filter(is_new).map(|table| table.name.clone()).collect())
    }

    fn search_for_orders(&mut self, stream: &str) -> Result<()> {
        arrival::search(&table_of(StreamId::of_name(stream))?)
    }

    fn streams_with_open_orders(&self) -> Result<Vec<String>> {
        let records = catalog::order_records(None)?;
        let mut open = BTreeSet::from_iter(records.iter().filter(|one| one.is_open()).map(|one| one.dot.stream));
        open.extend(catalog::streams_with_due_events()?);
        open.into_iter().filter_map(|stream| self.stored_stream(stream).transpose()).collect()
    }

    fn hide_pending(&mut self, stream: &str) -> Result<()> {
        arrival::carry_out(&table_of(StreamId::of_name(stream))?, true)
    }

    fn change_stream<T>(
        &mut self,
        stream: StreamId,
        change: impl FnOnce(&mut DatabaseLog, u64) -> Result<T>,
    ) -> Result<T> {
        let mut log = DatabaseLog::for_changing(table_of(stream)?, LockTimeout::Short)?;
        change(&mut log, run::now_ms())
    }

    fn pending_orders(log: &DatabaseLog, stream: StreamId) -> Result<BTreeSet<Uuid>> {
        log.reading(|| catalog::pending_orders(stream)).map(BTreeSet::from_iter)
    }

    fn takes_reparented_row(log: &DatabaseLog, request: &Request) -> Result<bool> {
        log.reading(|| reparented::may_be_taken(request))
    }

    fn drop_order_notes(log: &DatabaseLog, stream: StreamId) -> Result<()> {
        log.table(stream).map_or(Ok(()), |table| referring::drop_notes(log, table))
    }

    /// The worker waits after each start instead.
    fn catching_up_until_ms(&self) -> Result<u64> {
        Ok(0)
    }

    fn delete_unlisted_parts(&mut self) -> Result<()> {
        if catalog::Feature::Transfers.is_installed() { catalog::delete_all_unlisted_parts() } else { Ok(()) }
    }

    fn unfinished_transfers(&self) -> Result<Vec<(String, Transfers)>> {
        if catalog::Feature::Transfers.is_installed() {
            catalog::all_transfers().map(Vec::from_iter)
        } else {
            Ok(Vec::new())
        }
    }

    fn change_transfers(&mut self, peer: &str, change: transfer::Change) -> Result<()> {
        catalog::change_transfers(peer, change, run::now_ms())
    }
}
