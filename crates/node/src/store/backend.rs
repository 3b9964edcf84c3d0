//! The write transaction as the [`Backend`] of the procedures that all sites share.
//!
//! Invariant: only the writer thread has such a transaction. So it needs no locks, and no other transaction is open.

use std::collections::BTreeSet;
use std::ops::Deref;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use gundb_core::forget::{FORGET_AFTER_MS, LogMut, Request, UpkeepInput};
use gundb_core::log::NewEvent;
use gundb_core::members::{Members, Statement};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::retention::{Removal, RetainedLog};
use gundb_core::stream_name::system_stream;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::transfer::{self, Transfers};
use gundb_core::tracked::Cut;
use gundb_core::view::ReadEvent;
use gundb_core::{Dot, Run, SiteId, StreamId};
use gundb_replication::ConfiguredLink;
use gundb_replication::signatures::{SignedLog, Writes};
use gundb_site::delivery::Peers;
use gundb_site::kept::{LocalView, Unfolded};
use gundb_site::versions::Counts;
use gundb_site::{Backend, ViewWindow};
use gundb_trust::Change;
use uuid::Uuid;

use crate::error::{Error, Result};
use crate::progress::Progress;
use crate::store::keys::{self, Keys};
use crate::store::reader::{Reader, kept_entries};
use crate::store::retention::deleting;
use crate::store::transaction::{EventSource, StoreTransaction, now_ms, uuid_v7};
use crate::store::transfers;
use crate::store::writer_state::number_of;
use crate::store::{FILE, dropped_keys, forget, last_words, links, meta_keys};
use crate::view::{View, fold_again, fold_anew, kept, rebuild_onto, rebuild_outdated, unindex};

impl StoreTransaction<'_, '_> {
    /// Returns the views of a stream that show its window.
    fn window_views(&self, stream: &str) -> impl Iterator<Item = &Arc<View>> {
        self.state.views.of_stream(StreamId::of_name(stream)).filter(|view| view.kept().is_none())
    }

    fn stored_number(&self, key: &str) -> Result<Option<u64>> {
        self.tables.meta(key)?.map(|bytes| number_of(&bytes)).transpose()
    }
}

impl Backend for StoreTransaction<'_, '_> {
    type Error = Error;
    type Log = Self;

    fn in_snapshot<T>(&self, read: impl FnOnce() -> Result<T>) -> Result<T> {
        read()
    }

    fn log(&self) -> Result<impl Deref<Target = Self>> {
        Ok(self)
    }

    fn keys(&self) -> Result<impl Deref<Target = impl SignedLog<Error = Error>>> {
        Ok(Box::new(Keys::of(self)))
    }

    fn members(log: &Self) -> Result<Members> {
        forget::members(log)
    }

    fn requests(log: &Self, members: &Members) -> Result<Vec<Request>> {
        forget::requests(log, members)
    }

    fn stored_stream(&self, stream: StreamId) -> Result<Option<String>> {
        Ok(self.group_of(stream).and(self.state.definitions.name(stream)).map(str::to_owned))
    }

    fn links(&self) -> Result<Vec<ConfiguredLink>> {
        links::all(self.tables, self.directory)
    }

    fn peers(&self) -> Result<Peers> {
        Ok(last_words::stored_peers(&*self.tables, self.state.site, self.directory))
    }

    fn filters_of(&self, site: SiteId) -> Result<Vec<Filter>> {
        let hellos = forget::hellos(self.tables)?.into_iter().filter(|hello| hello.site == site);
        Ok(hellos.flat_map(|hello| [hello.push, hello.pull]).collect())
    }

    fn now_ms(&self) -> u64 {
        now_ms()
    }

    fn upkeep_input(&self) -> Result<UpkeepInput> {
        let forget_after_ms = self.stored_number(meta_keys::FORGET_AFTER)?.unwrap_or(FORGET_AFTER_MS);
        Ok(UpkeepInput { now_ms: now_ms(), forget_after_ms, ..UpkeepInput::default() })
    }

    fn current_run(&self) -> Result<Option<Run>> {
        Ok(self.state.run)
    }

    /// A copy of a store begins a run of its own, and cannot be told from the original.
    fn is_unconfirmed_copy(&self) -> Result<bool> {
        Ok(false)
    }

    /// The time of the file's creation. Its inode would not do, since FAT gives another at each mount.
    fn place(&self) -> Result<String> {
        let created = self.directory.and_then(|directory| directory.join(FILE).metadata().ok()?.created().ok());
        let since_1970 = created.and_then(|created| created.duration_since(UNIX_EPOCH).ok());
        Ok(since_1970.unwrap_or_default().as_millis().to_string())
    }

    fn has_lost_key(&self) -> Result<bool> {
        keys::has_lost_key(self)
    }

    /// Each commit of the upkeep waits for the disk.
    fn can_acknowledge(&self) -> Result<bool> {
        Ok(true)
    }

    fn define(&mut self, event: NewEvent) -> Result<()> {
        self.append(system_stream(), vec![NewEvent { id: uuid_v7(now_ms())?, ..event }])
    }

    fn acknowledge(&mut self, statement: &Statement) -> Result<()> {
        self.define(statement.event(self.state.site, Uuid::nil()))
    }

    fn change_keys(&mut self, changes: Vec<Change>) -> Result<()> {
        keys::apply(self, changes)
    }

    /// Sessions count the definitions themselves, with each commit.
    fn review_sessions(&mut self) -> Result<()> {
        Ok(())
    }

    fn end_run(&mut self) -> Result<()> {
        self.state.run = None;
        self.run().map(drop)
    }

    fn view_names(&self, stream: &str) -> Result<Vec<String>> {
        Ok(self.window_views(stream).map(|view| view.name.clone()).collect())
    }

    fn view_windows(&self, stream: &str) -> Result<Vec<ViewWindow>> {
        let views = self.window_views(stream);
        Ok(views.map(|view| ViewWindow { since: view.input.since, cut: view.input.cut.clone() }).collect())
    }

    fn set_window(&mut self, stream: &str, window: &ViewWindow) -> Result<()> {
        let key = meta_keys::since(StreamId::of_name(stream));
        let cut = window.cut.as_ref().map(Cut::text).unwrap_or_default();
        match window.since {
            Some(since) => self.put_meta(&key, &[&since.to_bits().to_be_bytes(), cut.as_bytes()].concat())?,
            None => self.remove_meta(&key)?,
        }
        self.learn()
    }

    fn rebuild_outdated_views(&mut self, _: &str) -> Result<()> {
        rebuild_outdated(self)
    }

    fn rebuild_views(&mut self, stream: &str) -> Result<()> {
        let views = Vec::from_iter(self.window_views(stream).cloned());
        views.iter().try_for_each(|view| fold_anew(self, view, &Progress::default()))
    }

    fn cut_of_rows(&self, stream: &str) -> Result<Option<Cut>> {
        self.cut(stream)
    }

    /// An edge node has no rows of tracked tables.
    fn streams_with_cuts(&self) -> Result<BTreeSet<StreamId>> {
        Ok(BTreeSet::new())
    }

    fn local_views(&self, stream: &str, are_kept: bool) -> Result<Vec<LocalView>> {
        let views = self.state.views.of_stream(StreamId::of_name(stream));
        Ok(views.filter(|view| view.kept().is_some() == are_kept).map(|view| view.local()).collect())
    }

    fn rebuild_view(&mut self, view: &LocalView, kept: Option<Uuid>) -> Result<()> {
        rebuild_onto(self, &view.name, kept)
    }

    fn refold(&mut self, view: &LocalView, keys: &[Vec<u8>], _: &Dot) -> Result<()> {
        let view = self.state.views.view(&view.name)?.clone();
        keys.iter().try_for_each(|key| fold_again(self, &view, key, EventSource::Others))
    }

    fn lock_appenders(&mut self, _: &str) -> Result<()> {
        Ok(())
    }

    fn unfolded(&self, view: &LocalView) -> Result<Unfolded> {
        kept::unfolded(&*self.tables, self.state.views.view(&view.name)?)
    }

    fn unindex(&mut self, view: &LocalView, events: &[ReadEvent]) -> Result<()> {
        self.change();
        let view = self.state.views.view(&view.name)?.clone();
        unindex(self, &view, events)
    }

    fn kept_entries(&self, prefix: &str) -> Result<Vec<Vec<u8>>> {
        kept_entries(&*self.tables)(prefix)
    }

    fn put_kept(&mut self, name: &str, value: &[u8]) -> Result<()> {
        self.put_meta(&meta_keys::kept(name), value)
    }

    fn delete_kept(&mut self, prefix: &str) -> Result<()> {
        self.change();
        let start = meta_keys::kept(prefix);
        Ok(self.tables.meta.retain_in(start.as_str()..format!("{start}~").as_str(), |_, _| false)?)
    }

    fn delete_missing(&mut self, anchors: &[Dot]) -> Result<()> {
        anchors.iter().try_for_each(|anchor| self.remove_meta(&meta_keys::hole(anchor)))
    }

    fn lock_for_deleting(&mut self, _: &str) -> Result<()> {
        Ok(())
    }

    fn lock_settings(&mut self, _: &str) -> Result<()> {
        Ok(())
    }

    fn lock_authors(&mut self, _: &BTreeSet<SiteId>) -> Result<()> {
        Ok(())
    }

    fn set_gate_note(&mut self, name: &str, note: &str) -> Result<()> {
        self.put_meta(&meta_keys::trust(name), note.as_bytes())
    }

    fn dropped_counts(&self, stream: StreamId, entries: &[i64]) -> Result<Counts> {
        dropped_keys::dropped_counts(self.tables, stream, entries)
    }

    fn set_dropped_counts(&mut self, stream: StreamId, counts: &Counts) -> Result<()> {
        counts.iter().try_for_each(|(entry, count)| match count {
            0 => self.remove_meta(&meta_keys::dropped(stream, *entry)),
            count => self.put_meta(&meta_keys::dropped(stream, *entry), &count.to_be_bytes()),
        })
    }

    fn ids_of(&self, removal: &Removal) -> Result<Vec<Uuid>> {
        deleting::ids_of(self, removal)
    }

    fn delete(&mut self, removal: &Removal, writes: Writes) -> Result<()> {
        deleting::delete(self, removal, writes)
    }

    fn release_epochs(&mut self, removal: &Removal) -> Result<()> {
        deleting::release_epochs(self, removal)
    }

    /// Finding out would cost as much as looking for work.
    fn is_alone(&self) -> Result<bool> {
        Ok(false)
    }

    fn unsearched_streams(&self) -> Result<Vec<String>> {
        let is_searched = self.stored_number(meta_keys::FORGETS_SINCE)?.is_some();
        Ok(self.state.definitions.streams.keys().filter(|_| !is_searched).cloned().collect())
    }

    /// The first call searches all streams.
    fn search_for_orders(&mut self, _: &str) -> Result<()> {
        if self.stored_number(meta_keys::FORGETS_SINCE)?.is_some() { Ok(()) } else { forget::arrival::search(self) }
    }

    fn streams_with_open_orders(&self) -> Result<Vec<String>> {
        self.state.forgetting.iter().filter_map(|stream| self.stored_stream(*stream).transpose()).collect()
    }

    /// An event is hidden in the commit that stores it or its order.
    fn hide_pending(&mut self, _: &str) -> Result<()> {
        Ok(())
    }

    fn change_stream<T>(&mut self, _: StreamId, change: impl FnOnce(&mut Self, u64) -> Result<T>) -> Result<T> {
        change(self, now_ms())
    }

    /// No view refuses a shortened event.
    fn pending_orders(_: &Self, _: StreamId) -> Result<BTreeSet<Uuid>> {
        Ok(BTreeSet::new())
    }

    /// An edge node knows no foreign keys. The site of the order warns when the late change reaches it.
    fn takes_reparented_row(_: &Self, _: &Request) -> Result<bool> {
        Ok(false)
    }

    /// Only the rows of tracked tables need such notes.
    fn drop_order_notes(_: &Self, _: StreamId) -> Result<()> {
        Ok(())
    }

    fn catching_up_until_ms(&self) -> Result<u64> {
        Ok(self.stored_number(meta_keys::FORGETS_SINCE)?.unwrap_or_else(now_ms) + DAY_MS)
    }

    /// Parts are deleted in the commit that changes their record.
    fn delete_unlisted_parts(&mut self) -> Result<()> {
        Ok(())
    }

    fn unfinished_transfers(&self) -> Result<Vec<(String, Transfers)>> {
        transfers::all(self.tables)
    }

    fn change_transfers(&mut self, peer: &str, change: transfer::Change) -> Result<()> {
        self.change();
        transfers::change(self.tables, peer, change, now_ms())
    }
}
