//! Brings views up to date after definitions of other sites have arrived: shared views, and upcasts.
//!
//! Must hold: each view has its own transaction, which waits for no lock for long. A failure stops nothing else.

use crate::error::Result;
use crate::view::shared;
use crate::view::upcast::{outdated_views, rebuild_outdated};
use crate::worker::chore::chore;
use crate::worker::event_loop::uptime_ms;
use gundb_core::retry::RetrySchedule;
use std::time::Duration;

#[derive(Default)]
pub struct OutdatedViews {
    retries: RetrySchedule,
    /// Duration of the last rebuilds.
    pub took: Duration,
}

impl OutdatedViews {
    /// Builds shared views and rebuilds outdated ones, if a try is due. Returns whether some may be left.
    pub fn rebuild(&mut self) -> Result<bool> {
        let started_ms = uptime_ms();
        if !self.retries.is_due(started_ms) {
            return Ok(true);
        }
        let names = chore("look for shared views", shared::open_names)?;
        let mut is_left = names.is_none();
        for name in names.unwrap_or_default() {
            is_left |= chore(&format!("build the shared view \"{name}\""), || shared::try_follow(&name))? != Some(true);
        }
        let views = chore("look for outdated views", outdated_views)?;
        is_left |= views.is_none();
        for view in views.unwrap_or_default() {
            let what = format!("rebuild the view with OID {} for new upcasts", view.to_u32());
            is_left |= chore(&what, || rebuild_outdated(&[view]))?.is_none();
        }
        self.took = Duration::from_millis(uptime_ms() - started_ms);
        self.retries.tried(started_ms, uptime_ms(), is_left);
        Ok(is_left)
    }
}
