//! The writer's cached state: lane heads, clock, definitions, views and the run.
//!
//! Invariant: it equals the last commit plus the changes of the current transaction. After a failed transaction it is
//! loaded again.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use gundb_core::apply::LaneHead;
use gundb_core::{Clock, Dot, Hlc, LaneKey, Run, SiteId, StreamId};
use uuid::Uuid;

use crate::error::{Error, Result};
use crate::store::definitions::Definitions;
use crate::store::meta_keys;
use crate::store::reader::{Head, Reader};
use crate::store::restamp::Dismissed;
use crate::store::shutdown_token::ShutdownToken;
use crate::store::tables::numbered_bytes;
use crate::view::View;

pub struct WriterState {
    pub site: SiteId,
    /// None until a run begins or continues.
    pub run: Option<Run>,
    pub epoch: u64,
    /// True if an event may refer to the last epoch.
    pub is_epoch_used: bool,
    /// Greatest stamp issued or seen.
    pub hlc: Hlc,
    pub lanes: HashMap<LaneKey, (u32, LaneHead)>,
    /// Lanes whose heads changed in the current transaction.
    pub moved: BTreeSet<LaneKey>,
    pub clock: Arc<Clock>,
    pub definitions: Arc<Definitions>,
    pub views: Arc<Views>,
    /// Streams that contain reverts. All others skip the lookup of reverts.
    pub reverting: HashSet<StreamId>,
    /// Streams that contain orders to forget.
    pub forgetting: BTreeSet<StreamId>,
    /// True if events have come that concern those orders.
    pub needs_upkeep: bool,
    /// Number of the last courier bundle.
    pub bundle: u64,
    /// True if transactions are waiting to be applied.
    pub has_pending: bool,
    /// Smallest stamp of the transactions that wait for their time.
    pub due: Option<Hlc>,
    /// Runs whose transactions are refused, each from a given stamp on.
    pub dismissed: Dismissed,
}

/// Views by name.
#[derive(Debug, Default)]
pub struct Views(pub BTreeMap<String, Arc<View>>);

impl Views {
    pub fn of_stream(&self, stream: StreamId) -> impl Iterator<Item = &Arc<View>> {
        self.0.values().filter(move |view| view.stream == stream)
    }
}

impl WriterState {
    /// Loads the state from the file. `goes_on` decides, by the clean-shutdown token, whether the last run continues.
    pub fn load(reader: &impl Reader, goes_on: impl FnOnce(&ShutdownToken) -> bool) -> Result<WriterState> {
        let site = reader.meta(meta_keys::SITE)?.and_then(|bytes| Uuid::from_slice(&bytes).ok());
        let site = SiteId(site.ok_or_else(|| Error::damaged("the site's identity is missing"))?);
        let (mut lanes, mut clock, mut hlc) = (HashMap::new(), Clock::new(), Hlc::MIN);
        for (number, Head { lane, last }) in reader.all_lanes()? {
            hlc = hlc.max(last.hlc);
            clock.advance(&Dot { site: lane.site, stream: lane.stream, lane: lane.lane, seq: last.seq });
            lanes.insert(lane, (number, last));
        }
        let mut views = Views::default();
        for (name, definition) in reader.views()? {
            views.0.insert(name.clone(), Arc::new(View::read(name, &definition)?));
        }
        let (mut reverting, mut forgetting) = (HashSet::new(), BTreeSet::new());
        for (stream, ..) in reader.streams()? {
            if !reader.metas(&format!("{}{stream}", meta_keys::ORDERS))?.is_empty() {
                forgetting.insert(stream);
            }
            if reader.meta(&meta_keys::has_reverts(stream))?.is_some() {
                reverting.insert(stream);
            }
        }
        let mut state = WriterState {
            site,
            run: reader.meta(meta_keys::RUN)?.map(|bytes| run_of(&bytes)).transpose()?,
            epoch: 0,
            is_epoch_used: true,
            hlc: hlc.max(reader.meta(meta_keys::STAMP)?.map(|bytes| stamp_of(&bytes)).transpose()?.unwrap_or(Hlc::MIN)),
            lanes,
            moved: BTreeSet::new(),
            clock: Arc::new(clock),
            definitions: Arc::new(Definitions::read(reader, site)?),
            views: Arc::new(views),
            reverting,
            needs_upkeep: !forgetting.is_empty(),
            forgetting,
            bundle: reader.meta(meta_keys::BUNDLE)?.map(|bytes| number_of(&bytes)).transpose()?.unwrap_or(0),
            has_pending: !reader.pending()?.is_empty(),
            due: None,
            dismissed: reader
                .meta(meta_keys::DISMISSED)?
                .map(|bytes| Dismissed::decode(&bytes))
                .transpose()?
                .unwrap_or_default(),
        };
        // The first retry finds out what the transactions wait for.
        state.due = state.has_pending.then_some(Hlc::MIN);
        state.epoch = reader.meta(meta_keys::EPOCH)?.map(|bytes| number_of(&bytes)).transpose()?.unwrap_or(0);
        if !state.shutdown_token().is_some_and(|token| goes_on(&token)) {
            state.run = None;
            state.epoch = 0;
        }
        Ok(state)
    }

    /// Returns the clean-shutdown token, which tells this state of the file from every other state that a run could
    /// continue from. None before the first run.
    ///
    /// Everything that a run issues only once changes the token: events change the chains of their lanes, which include
    /// random salts; epochs and bundle numbers are hashed directly.
    pub fn shutdown_token(&self) -> Option<ShutdownToken> {
        let run = self.run?;
        let heads = self.lanes.iter().map(|(lane, (_, head))| {
            let LaneKey { site, stream, lane } = *lane;
            (Dot { site, stream, lane, seq: head.seq }, head.chain)
        });
        let digest = gundb_core::digest(heads.collect());
        let numbers = [numbered_bytes(self.site, run, self.epoch), numbered_bytes(self.site, run, self.bundle)];
        let hash = gundb_core::record::state_hash(&[&digest, &numbers[0], &numbers[1]]);
        Some(hash)
    }
}

fn run_of(bytes: &[u8]) -> Result<Run> {
    Run::new(number_of(bytes)?).ok_or_else(|| Error::damaged("the run"))
}

fn stamp_of(bytes: &[u8]) -> Result<Hlc> {
    Hlc::from_bits(number_of(bytes)?).ok_or_else(|| Error::damaged("the stamp"))
}

pub fn number_of(bytes: &[u8]) -> Result<u64> {
    bytes.try_into().map(u64::from_be_bytes).map_err(Error::damaged)
}
