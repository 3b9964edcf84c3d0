//! A site as the [`Backend`] of the procedures that ship. It has no views and no locks.

use std::collections::BTreeSet;
use std::ops::Deref;

use gundb_core::forget::{FORGET_AFTER_MS, LogMut, Request, UpkeepInput};
use gundb_core::log::NewEvent;
use gundb_core::members::{Members, Readers, Statement};
use gundb_core::retention::Removal;
use gundb_core::stream_name::system_stream;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::transfer::{self, Transfers};
use gundb_core::tracked::Cut;
use gundb_core::view::ReadEvent;
use gundb_core::{Dot, Run, SiteId, StreamId};
use gundb_replication::signatures::{SignedLog, Writes};
use gundb_replication::{ConfiguredLink, Snapshot};
use gundb_site::delivery::Peers;
use gundb_site::kept::{KeptError, LocalView, Unfolded};
use gundb_site::versions::Counts;
use gundb_site::{Backend, ViewWindow};
use gundb_trust::Change;
use gundb_trust::signatures::has_lost_secret;
use uuid::Uuid;

use super::Site;
use crate::forget::Mutation;
use crate::forget::STREAM_NAME;
use crate::random::Random;
use crate::{Failure, fleet, retention};

impl From<KeptError> for Failure {
    fn from(error: KeptError) -> Failure {
        Failure::new("a site without views has no kept state", error.to_string())
    }
}

impl Backend for Site {
    type Error = Failure;
    type Log = Site;

    fn in_snapshot<T>(&self, read: impl FnOnce() -> Result<T, Failure>) -> Result<T, Failure> {
        read()
    }

    fn log(&self) -> Result<impl Deref<Target = Site>, Failure> {
        Ok(self)
    }

    fn keys(&self) -> Result<impl Deref<Target = impl SignedLog<Error = Failure>>, Failure> {
        Ok(self)
    }

    fn members(log: &Site) -> Result<Members, Failure> {
        let held = log.holds();
        if let Some((_, members)) = log.state.borrow().members.as_ref().filter(|(clock, _)| *clock == held) {
            return Ok(members.clone());
        }
        let members = log.as_upkeep(|| Members::read(log, log.roll()?))?;
        log.state.borrow_mut().members = log.peering.as_ref().map(|_| (held, members.clone()));
        Ok(members)
    }

    fn requests(log: &Site, members: &Members) -> Result<Vec<Request>, Failure> {
        log.as_upkeep(|| members.requests(log, &Readers::default()))
    }

    fn stored_stream(&self, stream: StreamId) -> Result<Option<String>, Failure> {
        Ok(self.stream_name(stream).expect("memory"))
    }

    fn links(&self) -> Result<Vec<ConfiguredLink>, Failure> {
        let link = |name| ConfiguredLink { name, is_peer: true, push: Filter::all(), pull: Filter::all() };
        Ok(self.peering.iter().filter_map(|peering| Some(link(peering.peer.clone()?.0))).collect())
    }

    fn peers(&self) -> Result<Peers, Failure> {
        Ok(Peers { own: [self.id].into(), links: self.links.clone(), is_database: true })
    }

    fn filters_of(&self, _: SiteId) -> Result<Vec<Filter>, Failure> {
        Ok(Vec::new())
    }

    fn now_ms(&self) -> u64 {
        self.now_ms + self.ahead_ms
    }

    fn upkeep_input(&self) -> Result<UpkeepInput, Failure> {
        let open = self.forgetting.open.as_ref().filter(|_| !self.has(Mutation::OpenTransactionsIgnored));
        Ok(UpkeepInput {
            now_ms: Backend::now_ms(self),
            forget_after_ms: self.forgetting.after_ms.unwrap_or(FORGET_AFTER_MS),
            open_since_ms: open.map(|(since_ms, _)| *since_ms),
            ..UpkeepInput::default()
        })
    }

    fn current_run(&self) -> Result<Option<Run>, Failure> {
        Ok(Some(self.store.contents().identity.run))
    }

    /// A restored site does not know of its restore, as after a snapshot of its disk.
    fn is_unconfirmed_copy(&self) -> Result<bool, Failure> {
        Ok(false)
    }

    fn place(&self) -> Result<String, Failure> {
        Ok(self.retention.place.to_string())
    }

    fn has_lost_key(&self) -> Result<bool, Failure> {
        has_lost_secret(self)
    }

    fn can_acknowledge(&self) -> Result<bool, Failure> {
        Ok(true)
    }

    fn define(&mut self, event: NewEvent) -> Result<(), Failure> {
        self.commit(self.stamp(system_stream(), 0, vec![event]));
        Ok(())
    }

    fn acknowledge(&mut self, statement: &Statement) -> Result<(), Failure> {
        self.define(statement.event(self.id, Uuid::nil()))
    }

    fn change_keys(&mut self, changes: Vec<Change>) -> Result<(), Failure> {
        for change in changes {
            match change {
                Change::Revert(..) if self.has_fault(fleet::Mutation::LateEventsStay) => {}
                Change::Revert(stream, reverts) => self.append(stream, reverts)?,
                change => self.make(Writes { changes: vec![change], ..Writes::default() }),
            }
        }
        Ok(())
    }

    /// No session is open during the upkeep.
    fn review_sessions(&mut self) -> Result<(), Failure> {
        Ok(())
    }

    /// The next run follows from this one. The site's own random numbers would repeat after a restore.
    fn end_run(&mut self) -> Result<(), Failure> {
        let run = &mut self.store.contents().identity.run;
        *run = Run::new(Random::new(run.number()).between(1, 1 << 40)).expect("a run");
        Ok(())
    }

    fn view_names(&self, _: &str) -> Result<Vec<String>, Failure> {
        Ok(Vec::new())
    }

    fn refold(&mut self, _: &LocalView, _: &[Vec<u8>], _: &Dot) -> Result<(), Failure> {
        Ok(())
    }

    fn local_views(&self, _: &str, _: bool) -> Result<Vec<LocalView>, Failure> {
        Ok(Vec::new())
    }

    fn rebuild_view(&mut self, _: &LocalView, _: Option<Uuid>) -> Result<(), Failure> {
        Ok(())
    }

    fn lock_appenders(&mut self, _: &str) -> Result<(), Failure> {
        Ok(())
    }

    fn lock_settings(&mut self, _: &str) -> Result<(), Failure> {
        Ok(())
    }

    fn unfolded(&self, _: &LocalView) -> Result<Unfolded, Failure> {
        Ok(Unfolded::default())
    }

    fn unindex(&mut self, _: &LocalView, _: &[ReadEvent]) -> Result<(), Failure> {
        Ok(())
    }

    fn kept_entries(&self, _: &str) -> Result<Vec<Vec<u8>>, Failure> {
        Ok(Vec::new())
    }

    fn put_kept(&mut self, _: &str, _: &[u8]) -> Result<(), Failure> {
        Ok(())
    }

    fn delete_kept(&mut self, _: &str) -> Result<(), Failure> {
        Ok(())
    }

    fn view_windows(&self, _: &str) -> Result<Vec<ViewWindow>, Failure> {
        Ok(Vec::new())
    }

    fn set_window(&mut self, stream: &str, window: &ViewWindow) -> Result<(), Failure> {
        self.retention.since.insert(stream.to_owned(), window.since);
        if stream == retention::STREAM {
            self.retention.window_cut.clone_from(&window.cut);
        }
        Ok(())
    }

    fn rebuild_outdated_views(&mut self, _: &str) -> Result<(), Failure> {
        Ok(())
    }

    fn rebuild_views(&mut self, _: &str) -> Result<(), Failure> {
        Ok(())
    }

    fn cut_of_rows(&self, stream: &str) -> Result<Option<Cut>, Failure> {
        Ok(self.retention.rows_cut.clone().filter(|_| stream == retention::STREAM))
    }

    fn streams_with_cuts(&self) -> Result<BTreeSet<StreamId>, Failure> {
        Ok(self.retention.rows_cut.iter().map(|cut| cut.stream).collect())
    }

    fn delete_missing(&mut self, anchors: &[Dot]) -> Result<(), Failure> {
        self.store.contents().holes.retain(|anchor, _| !anchors.contains(anchor));
        Ok(())
    }

    fn lock_for_deleting(&mut self, _: &str) -> Result<(), Failure> {
        Ok(())
    }

    fn lock_authors(&mut self, _: &BTreeSet<SiteId>) -> Result<(), Failure> {
        Ok(())
    }

    fn set_gate_note(&mut self, name: &str, note: &str) -> Result<(), Failure> {
        self.state.get_mut().notes.insert(name.to_owned(), note.to_owned());
        Ok(())
    }

    fn dropped_counts(&self, stream: StreamId, entries: &[i64]) -> Result<Counts, Failure> {
        Ok(entries.iter().filter_map(|entry| Some((*entry, *self.retention.counts.get(&(stream, *entry))?))).collect())
    }

    fn set_dropped_counts(&mut self, stream: StreamId, counts: &Counts) -> Result<(), Failure> {
        self.retention.counts.extend(counts.iter().map(|(entry, count)| ((stream, *entry), *count)));
        self.retention.counts.retain(|_, count| *count > 0);
        Ok(())
    }

    fn ids_of(&self, removal: &Removal) -> Result<Vec<Uuid>, Failure> {
        let contents = self.store.contents();
        Ok(contents.events.range(removal.first.dot..removal.anchor.dot).map(|(_, event)| event.id).collect())
    }

    fn delete(&mut self, removal: &Removal, writes: Writes) -> Result<(), Failure> {
        for anchor in &removal.replaced {
            let noted = self.store.contents().holes.remove(anchor);
            self.retention.has_split_hole |=
                noted.is_some_and(|noted| noted.is_taken() && noted.first < removal.hole.first);
        }
        self.make(writes);
        self.state.get_mut().members = None;
        self.forgetting.originals.retain(|dot, _| !(removal.first.dot..removal.anchor.dot).contains(dot));
        let mut contents = self.store.contents();
        let events = contents.events.extract_if(removal.first.dot..removal.anchor.dot, |_, _| true);
        self.retention.deleted.extend(events.map(|(_, event)| event));
        Ok(())
    }

    /// The checks read the contexts of dropped events.
    fn release_epochs(&mut self, _: &Removal) -> Result<(), Failure> {
        Ok(())
    }

    fn is_alone(&self) -> Result<bool, Failure> {
        Ok(false)
    }

    /// A site learns of the orders that it has stored when it is updated.
    fn unsearched_streams(&self) -> Result<Vec<String>, Failure> {
        Ok(Vec::new())
    }

    fn search_for_orders(&mut self, _: &str) -> Result<(), Failure> {
        self.absorb().map(drop)
    }

    fn streams_with_open_orders(&self) -> Result<Vec<String>, Failure> {
        let is_open = self.forgetting.records.values().any(|record| record.is_open());
        Ok(Vec::from_iter(is_open.then(|| STREAM_NAME.to_owned())))
    }

    fn hide_pending(&mut self, _: &str) -> Result<(), Failure> {
        Ok(())
    }

    fn change_stream<T>(
        &mut self,
        _: StreamId,
        change: impl FnOnce(&mut Site, u64) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let now_ms = Backend::now_ms(self);
        change(self, now_ms)
    }

    fn pending_orders(_: &Site, _: StreamId) -> Result<BTreeSet<Uuid>, Failure> {
        Ok(BTreeSet::new())
    }

    fn takes_reparented_row(_: &Site, _: &Request) -> Result<bool, Failure> {
        Ok(false)
    }

    fn drop_order_notes(_: &Site, _: StreamId) -> Result<(), Failure> {
        Ok(())
    }

    fn catching_up_until_ms(&self) -> Result<u64, Failure> {
        Ok(0)
    }

    fn delete_unlisted_parts(&mut self) -> Result<(), Failure> {
        Ok(())
    }

    /// The sites that carry out orders resume no transfers.
    fn unfinished_transfers(&self) -> Result<Vec<(String, Transfers)>, Failure> {
        Ok(Vec::new())
    }

    fn change_transfers(&mut self, peer: &str, change: transfer::Change) -> Result<(), Failure> {
        gundb_replication::Store::note_transfer(self, peer, change).expect("memory");
        Ok(())
    }
}
