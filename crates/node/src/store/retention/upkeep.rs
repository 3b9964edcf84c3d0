//! The writer thread's duties for retention, apart from deleting.
//!
//! Invariant: the caller's commit waits for the disk, since other sites drop events on the word of an acknowledgement.

use gundb_core::StreamId;
use gundb_core::forget::{LogMut, UpkeepInput};
use gundb_core::retention::{self, Plan, RetainedLog, Setting, Settings};
use gundb_core::sync::filter::system_stream;
use gundb_core::tracked::Cut;

use crate::error::Result;
use crate::store::forget::{members, requests};
use crate::store::keys::Keys;
use crate::store::meta_keys;
use crate::store::transaction::{StoreTransaction, now_ms, uuid_v7};
use crate::view::rebuild_outdated;

impl StoreTransaction<'_, '_> {
    /// Deletes obsolete notes, finds keepers, and acknowledges if another site waits for that. Returns the streams with
    /// a setting, and the milliseconds until the next review.
    pub(in crate::store) fn review_retention(&mut self) -> Result<(Vec<String>, Option<u64>)> {
        for anchor in retention::obsolete(&self.holes(None)?, &self.state.clock) {
            self.remove_meta(&meta_keys::hole(&anchor))?;
        }
        if !self.state.definitions.has_retention {
            return Ok((Vec::new(), None));
        }
        let (settings, members) = (Settings::read(self)?, members(self)?);
        for setting in settings.own() {
            // Open sessions go on, so that this does not interrupt the first exchange.
            if let Some(found) =
                setting.completed(&members, |name| gundb_trust::site_of_peer(&Keys::of(&*self), name))?
            {
                self.append(system_stream(), vec![found.event(uuid_v7(now_ms())?)])?;
            }
        }
        let input = UpkeepInput { now_ms: now_ms(), ..UpkeepInput::default() };
        let due_ms = retention::acknowledgement_due(self, &members, &settings, &input)?;
        let due_in_ms = due_ms.map(|due_ms| due_ms.saturating_sub(input.now_ms));
        if due_in_ms == Some(0) {
            let promises = retention::promises(self, &members, &settings, input.now_ms)?;
            let statement = members.statement(&requests(self, &members)?).with_promises(promises);
            self.append(system_stream(), vec![statement.event(self.state.site, uuid_v7(now_ms())?)])?;
        }
        let held = settings.own().filter(|setting| self.group_of(setting.stream_id()).is_some());
        let pause_ms = settings.own().filter_map(Setting::pause_ms).chain(due_in_ms).min();
        Ok((held.map(|setting| setting.stream.clone()).collect(), pause_ms))
    }

    /// Moves the window of a stream if that is due, and rebuilds its views. Returns true if they wait for a cut.
    pub(in crate::store) fn move_window(&mut self, stream: &str) -> Result<bool> {
        let (plan, key) = (self.retention_plan(stream)?, meta_keys::since(StreamId::of_name(stream)));
        if plan.since != self.since(stream)? || plan.cut != self.cut(stream)? {
            let cut = plan.cut.as_ref().map(Cut::text).unwrap_or_default();
            match plan.since {
                Some(since) => self.put_meta(&key, &[&since.to_bits().to_be_bytes(), cut.as_bytes()].concat())?,
                None => self.remove_meta(&key)?,
            }
            self.learn()?;
        }
        rebuild_outdated(self).map(|()| plan.awaits_cut())
    }

    pub(super) fn retention_plan(&self, stream: &str) -> Result<Plan> {
        Plan::of(self, &members(self)?, &Settings::read(self)?, stream, now_ms())
    }
}
