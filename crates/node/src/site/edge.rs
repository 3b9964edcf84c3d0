//! [`Site`] and [`SiteReader`] for an edge store.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use gundb_core::bundle::{Bundle, decode_bundle, encode_bundle};
use gundb_core::health::Finding;
use gundb_core::report::SiteStatus;
use gundb_core::sync::filter::Filter;
use gundb_core::{Chain, Clock, Dot, Hlc, SiteId, StreamId};
use gundb_replication::{Export, NodeStore, Store, StoreError};
use gundb_trust::parcel;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::progress::Progress;
use crate::site::forgetting::Forgetting;
use crate::site::retention::{self, RetainedStream};
use crate::site::trust::Trust;
use crate::site::{
    EventType, Figures, Found, KnownSite, Next, Page, PeerStatus, Pending, ReadEvent, Reverted, Site, SiteReader,
    StreamRow, Task, edge_health, edge_task,
};
use crate::store::reader::Reader;
use crate::store::transaction::now_ms;
use crate::store::{Appended, Edge, New, Selection, apply};
use crate::view::range::RowRange;
use crate::view::{Change, Definition, Row, View};

/// Interval at which the file is checked for commits of another process.
const LOOK_EVERY: Duration = Duration::from_millis(200);
/// Compression level of bundles. Higher than in sessions, since couriers may be slow.
const LEVEL: i32 = 6;

impl Site for Edge {
    fn reader(&self) -> &dyn SiteReader {
        self
    }

    fn run_task(&self, task: Task) -> Result<serde_json::Value> {
        edge_task::run(self, task)
    }

    fn close(self: Box<Self>) -> Result<()> {
        Edge::close(*self)
    }

    fn create_stream(&self, name: &str, closed: bool) -> Result<bool> {
        Edge::create_stream(self, name, closed)
    }

    fn define_upcast(&self, stream: &str, kind: &str, version: i32, mapping: &str) -> Result<()> {
        Edge::define_upcast(self, stream, kind, version, mapping)
    }

    fn define_event(&self, stream: &str, kind: &str, schema: Option<&str>) -> Result<u32> {
        Edge::define_event(self, stream, kind, schema)
    }

    fn append(&self, events: Vec<New>, depends_on: Option<Clock>) -> Result<Vec<Appended>> {
        Edge::append(self, events, depends_on)
    }

    fn consume(
        &self,
        consumer: &str,
        stream: &str,
        types: &[String],
        events_max: usize,
        found: Found<'_, ReadEvent>,
    ) -> Result<Next> {
        let batch = self.consume_types(consumer, stream, types, events_max)?;
        batch.events.into_iter().map(ReadEvent::from).try_for_each(found)?;
        Ok(Next { after: batch.position, more: batch.more })
    }

    fn consumed(&self, consumer: &str, stream: &str, next: &Next) -> Result<()> {
        // Whoever polls an idle consumer must not cause a write each time.
        let position = self.positions()?.into_iter().find(|(name, ..)| name == consumer).map(|(.., position)| position);
        if position.unwrap_or_default() == next.after {
            Ok(())
        } else {
            Edge::consumed(self, consumer, stream, &next.after)
        }
    }

    fn revert(&self, stream: &str, ids: &[Uuid]) -> Result<Vec<Reverted>> {
        let reverts = Edge::revert(self, stream, ids)?;
        Ok(reverts.into_iter().map(|Appended { id, dot, .. }| Reverted { id, dot }).collect())
    }

    fn create_view(&self, name: &str, definition: Definition, progress: &Progress) -> Result<bool> {
        Edge::create_view_told(self, name, definition, progress)
    }

    fn define_view(&self, name: &str, version: i32, definition: Definition) -> Result<bool> {
        Edge::define_view(self, name, version, definition)
    }

    fn withdraw_view(&self, name: &str) -> Result<()> {
        Edge::withdraw_view(self, name)
    }

    fn create_reducer_view(&self, _name: &str, _stream: &str, _reducer: &str, _key: &str) -> Result<bool> {
        Err(Error::new(Kind::Invalid, "reducers are SQL functions, which an edge node cannot run")
            .hint("Create the view at a PostgreSQL site, or define it with folds instead."))
    }

    fn rebuild_view(&self, name: &str, progress: &Progress) -> Result<u64> {
        Edge::rebuild_view_told(self, name, progress)
    }

    fn drop_view(&self, name: &str) -> Result<()> {
        Edge::drop_view(self, name)
    }

    fn export(
        &self,
        streams: Option<&[String]>,
        since: &Clock,
        progress: &Progress,
        found: Found<'_, (Bundle, Vec<u8>)>,
    ) -> Result<()> {
        self.export_numbered(streams, since, progress, || Store::next_bundle_number(self), found)
    }

    fn export_sealed(
        &self,
        receiver: &str,
        streams: Option<&[String]>,
        since: &Clock,
        found: Found<'_, Vec<u8>>,
    ) -> Result<()> {
        self.export_sealed_by(self, receiver, streams, since, found)
    }
}

impl SiteReader for Edge {
    fn trust(&self) -> &dyn Trust {
        self
    }

    fn forgetting(&self) -> &dyn Forgetting {
        self
    }

    fn streams(&self) -> Result<Vec<StreamRow>> {
        let (shown, snapshot) = (self.shown(), self.snapshot()?);
        let (counts, mut rows) = (snapshot.event_counts(&Clock::new(), &snapshot.clock()?)?, Vec::new());
        for (name, stream) in &shown.definitions.streams {
            let heads = snapshot.lanes(Some(stream.id))?;
            rows.push(StreamRow {
                name: name.clone(),
                events: counts.get(&stream.id).copied().unwrap_or(0),
                lanes: heads.len() as u64,
                types: stream.types.len() as u64,
                closed: stream.closed,
            });
        }
        Ok(rows)
    }

    fn partial_before_ms(&self, view: &str) -> Result<Option<u64>> {
        Ok(self.partial_before(&*Edge::view(self, view)?)?.map(Hlc::millis))
    }

    fn retained_streams(&self) -> Result<Vec<RetainedStream>> {
        retention::at_edge(self)
    }

    fn stream_name(&self, stream: StreamId) -> Result<Option<String>> {
        Ok(self.shown().definitions.name(stream).map(str::to_owned))
    }

    fn sites(&self) -> Result<Vec<KnownSite>> {
        let shown = self.shown();
        let named = shown.definitions.sites.keys().copied();
        let ids: BTreeSet<SiteId> = named.chain(shown.clock.iter().map(|dot| dot.site)).chain([shown.site]).collect();
        let known = |id| KnownSite { id, name: shown.definitions.site_name(id), is_own: id == shown.site };
        Ok(ids.into_iter().map(known).collect())
    }

    fn site_name(&self, site: SiteId) -> Result<String> {
        Ok(self.shown().definitions.site_name(site))
    }

    fn event_types(&self, stream: &str) -> Result<Vec<EventType>> {
        let shown = self.shown();
        let types = shown.definitions.stream(stream)?.types.iter();
        Ok(types
            .map(|(name, defined)| EventType {
                name: name.clone(),
                version: defined.version,
                schema: defined.schema.clone(),
            })
            .collect())
    }

    fn warnings(&self, appended: &[Appended]) -> Result<Vec<String>> {
        Ok([self.views_not_updated(appended)?, self.stranding_warnings(appended).unwrap_or_default()].concat())
    }

    fn read(&self, stream: &str, page: &Page, events_max: usize, found: Found<'_, ReadEvent>) -> Result<Next> {
        let selection = Selection { kind: page.kind.as_deref(), key: page.key.as_deref() };
        let reading = self.read_selected(stream, selection, &page.after, events_max)?;
        reading.events.into_iter().map(ReadEvent::from).try_for_each(found)?;
        Ok(Next { after: reading.after, more: reading.more })
    }

    fn await_news(&self, _stream: &str) -> Result<()> {
        // Another process writes the file and sends no notification.
        std::thread::sleep(LOOK_EVERY);
        self.renew()
    }

    fn id_of(&self, dot: &Dot) -> Result<Uuid> {
        Ok(self.event(dot)?.id)
    }

    fn stored_data(&self, stream: &str, ids: &[Uuid]) -> Result<BTreeMap<Uuid, String>> {
        let snapshot = self.snapshot()?;
        let mut stored = BTreeMap::new();
        for id in ids {
            let first = snapshot.events_of_id(StreamId::of_name(stream), id)?.into_iter().next();
            stored.extend(first.map(|(_, event)| (*id, event.data)));
        }
        Ok(stored)
    }

    fn path_warnings(&self, name: &str) -> Vec<String> {
        let Ok(view) = Edge::view(self, name) else { return Vec::new() };
        view.reads_twice().into_iter().chain(self.unlisted_paths(&view).unwrap_or_default()).collect()
    }

    fn distrusting_inviter(&self) -> Result<Option<String>> {
        let inviter = self.read_keys(|keys| gundb_trust::distrusting_inviter(keys))?;
        Ok(inviter.map(|inviter| self.shown().definitions.site_name(inviter).to_string()))
    }

    fn unshared_warning(&self, name: &str) -> Result<Option<String>> {
        if !self.shown().definitions.own_views.contains(name) {
            return Ok(None);
        }
        Ok(self.distrusting_inviter()?.map(|inviter| {
            format!(
                "site \"{inviter}\" ignores this change of view \"{name}\", because it has invited this device with \
                 accept = own; to give all sites the same rows, define a higher version there"
            )
        }))
    }

    fn views(&self) -> Result<Vec<(String, Definition)>> {
        Ok(self.shown().views.0.iter().map(|(name, view)| (name.clone(), view.definition.clone())).collect())
    }

    fn view(&self, name: &str) -> Result<Arc<View>> {
        Edge::view(self, name)
    }

    fn view_rows(&self, name: &str, range: &RowRange, at: Option<&Clock>, found: Found<'_, Row>) -> Result<()> {
        let view = Edge::view(self, name)?;
        self.scan_rows(&view, range, at, &|| Ok(()))?.1.into_iter().try_for_each(found)
    }

    fn view_history(&self, name: &str, key: &str) -> Result<Vec<Change>> {
        Edge::view_history(self, name, key)
    }

    fn check_view(&self, name: &str) -> Result<Vec<(String, String)>> {
        Edge::check_view(self, name)
    }

    fn view_digest(&self, name: &str) -> Result<[u8; 16]> {
        Edge::view_digest(self, name)
    }

    fn view_left_out(&self, name: &str) -> Result<Vec<(Dot, String)>> {
        Edge::view_left_out(self, name)
    }

    fn now_ms(&self) -> Result<u64> {
        Ok(now_ms())
    }

    fn health(&self, peers: &[PeerStatus]) -> Result<Vec<Finding>> {
        edge_health::all(self, peers)
    }

    fn site_states(&self, peers: &[PeerStatus]) -> Result<Vec<SiteStatus>> {
        Edge::site_states(self, peers)
    }

    fn figures(&self) -> Result<Figures> {
        let (shown, snapshot) = (self.shown(), self.snapshot()?);
        let clock = snapshot.clock()?;
        let (_, lanes, runs, sites) = Figures::of(&clock);
        let unsent = self.unsent()?;
        Ok(Figures {
            unsent: Some(unsent.iter().map(|unsent| unsent.events).sum()),
            oldest_unsent: unsent.iter().map(|unsent| unsent.oldest).min(),
            site: Some(shown.site),
            name: Some(shown.definitions.site_name(shown.site)),
            streams: Some(shown.definitions.streams.len() as u64),
            views: Some(shown.views.0.len() as u64),
            events: Some(snapshot.event_counts(&Clock::new(), &clock)?.values().sum()),
            lanes: Some(lanes),
            runs: Some(runs),
            sites: Some(sites),
            last_hlc: snapshot.lanes(None)?.iter().map(|(_, head)| head.last.hlc).max(),
            pending: Some(snapshot.pending()?.len() as u64),
            early_bundles: Some(Reader::letters(&snapshot)?.len() as u64),
            refused: Some(snapshot.refused()?.len() as u64),
            bytes: Some(self.file_bytes()),
            problems: Vec::new(),
        })
    }

    fn clock(&self) -> Result<Clock> {
        Ok((*Edge::clock(self)).clone())
    }

    fn clock_at(&self, millis: u64) -> Result<Clock> {
        Edge::clock_at(self, millis)
    }

    fn clock_before(&self, stream: &str, stamp: Hlc) -> Result<Clock> {
        self.stamped_before(stamp, |name| name == stream)
    }

    fn chains(&self, dots: &[Dot]) -> Result<Vec<Option<Chain>>> {
        dots.iter().map(|dot| Ok(NodeStore::chain(self, dot)?)).collect()
    }

    fn digest(&self, stream: Option<&str>) -> Result<[u8; 16]> {
        Edge::digest(self, stream)
    }

    fn verify(&self, progress: &Progress) -> Result<Vec<String>> {
        Edge::verify_told(self, progress)
    }

    fn pending(&self) -> Result<Vec<Pending>> {
        let (shown, snapshot) = (self.shown(), self.snapshot()?);
        let mut all = Vec::new();
        for (name, _) in self.views()? {
            for (dot, reason) in Edge::view_left_out(self, &name)? {
                all.push(Pending {
                    view: Some(name.clone()),
                    id: Some(self.id_of(&dot)?),
                    ..waits("event", Some(dot), reason)
                });
            }
            for (key, reason) in self.view_failures(&name)? {
                let key = Some(key).filter(|key| !key.is_empty());
                all.push(Pending { view: Some(name.clone()), key, ..waits("result", None, reason) });
            }
        }
        for transaction in Edge::pending(self)? {
            let streams = transaction.events.iter().map(|event| event.dot.stream);
            let missing =
                streams.into_iter().find(|id| !shown.definitions.streams.values().any(|known| known.id == *id));
            let greatest = transaction.greatest_stamp();
            let (kind, reason) = match missing {
                Some(id) => (
                    "stream",
                    format!("stream {} does not exist here", shown.definitions.name(id).unwrap_or(&id.to_string())),
                ),
                None if !apply::until(greatest).is_zero() => {
                    ("time", format!("its time {} is too far ahead of this site's clock", greatest.time_text()))
                }
                None => ("behind", "an earlier transaction is pending".to_owned()),
            };
            let (dot, id) = transaction.events.first().map(|event| (event.dot, event.id)).unzip();
            all.push(Pending { id, ..waits(kind, dot, reason) });
        }
        for (_, letter) in Reader::letters(&snapshot)? {
            let Bundle { site, .. } = decode_bundle(&letter, &Edge::limits()).map_err(Error::damaged)?;
            all.push(waits(
                "bundle",
                None,
                format!("a bundle of site {site}: earlier events on which it builds have not arrived"),
            ));
        }
        for event in self.log()?.unexplained()? {
            let reason = gundb_core::forget::UNEXPLAINED.to_owned();
            all.push(Pending { id: Some(event.id), ..waits("forget", Some(event.dot), reason) });
        }
        for (dot, refusal) in snapshot.refused()? {
            all.push(waits(&refusal.kind, Some(dot), refusal.reason));
        }
        Ok(all)
    }
}

impl Edge {
    /// Like [`Site::export`], with another source of the bundles' numbers. It writes nothing else.
    pub(super) fn export_numbered(
        &self,
        streams: Option<&[String]>,
        since: &Clock,
        progress: &Progress,
        next_number: impl Fn() -> Result<u64, StoreError>,
        found: Found<'_, (Bundle, Vec<u8>)>,
    ) -> Result<()> {
        let filter = streams.map_or_else(|| Ok(Filter::all()), Filter::parse);
        let filter = filter.map_err(|why| Error::new(Kind::Usage, why.to_string()))?;
        progress.expect(beyond(self, &filter, since)?);
        let mut export = Export::begin(self, filter, since)?;
        while let Some(bundle) = export.next_numbered(self, &next_number)? {
            let bytes = encode_bundle(&bundle, LEVEL);
            found((bundle.bundle, bytes))?;
        }
        Ok(())
    }

    /// Like [`Site::export_sealed`]. The bundles come from `site`, and are sealed with the keys of this store.
    pub(super) fn export_sealed_by(
        &self,
        site: &dyn Site,
        receiver: &str,
        streams: Option<&[String]>,
        since: &Clock,
        found: Found<'_, Vec<u8>>,
    ) -> Result<()> {
        let receiver = self.read_keys(|keys| gundb_trust::receiver(keys, receiver))?;
        site.export(streams, since, &Progress::default(), &mut |(_, bytes)| {
            found(parcel::seal(self.decide(|keys| gundb_trust::own_keys(keys))?, &receiver, &bytes)?)
        })
    }
}

fn waits(kind: &str, dot: Option<Dot>, reason: String) -> Pending {
    Pending { kind: kind.to_owned(), view: None, key: None, dot, id: None, reason, since_ms: None }
}

/// Returns the number of events beyond a clock in the streams that the filter selects.
fn beyond(edge: &Edge, filter: &Filter, since: &Clock) -> Result<u64> {
    let shown = edge.shown();
    let is_taken = |stream| shown.definitions.name(stream).is_some_and(|name| filter.matches(name));
    Ok(edge.snapshot()?.event_counts(since, &shown.clock.restrict_to_streams(is_taken))?.values().sum())
}
