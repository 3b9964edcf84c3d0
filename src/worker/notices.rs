//! NOTIFY on channel `gundb` for `gundb run`, and on `gundb_<stream>` for applications. Peers that connect to this site
//! are woken as [`listeners`].
//!
//! Must hold: a full NOTIFY queue blocks nothing else; unsent notifications are retried. The queue fills up while a
//! listening session keeps a transaction open.
//!
//! Unsafe: PostgreSQL's NOTIFY.

use crate::error::{Error, Result, state};
use crate::pg::boundary::{self, try_pg};
use crate::state::listeners::{self, Audience, CHANNEL, StreamSet};
use crate::worker::event_loop::uptime_ms;
use crate::worker::transaction::transaction;
use core::ffi::{CStr, c_char};
use gundb_core::retry::RetrySchedule;
use gundb_transport::postgres::link::pushed_by;
use pgrx::{PgLogLevel, pg_sys};
use std::collections::BTreeSet;
use std::ffi::CString;
use std::time::Duration;

/// Payload: peers or their permissions have changed.
pub const PEERS: &CStr = c"peers";
/// Payload: exchange everything with all peers now.
pub const SYNC: &CStr = c"sync";

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn Async_Notify(channel: *const c_char, payload: *const c_char);
    fn pg_notification_queue_usage(fcinfo: pg_sys::FunctionCallInfo) -> pg_sys::Datum;
}

/// Notices that have not been sent yet.
#[derive(Default)]
pub struct Notices {
    /// Channels and payloads.
    unsent: BTreeSet<(CString, CString)>,
    /// Streams that have been announced.
    announced: BTreeSet<String>,
    retries: RetrySchedule,
}

impl Notices {
    /// Adds a notification for all peers and for `gundb run`.
    pub fn add(&mut self, payload: &CStr) {
        listeners::wake(&Audience::All);
        self.unsent.insert((CHANNEL.to_owned(), payload.to_owned()));
    }

    /// Adds notifications of new events in these streams. `pushed_to` is the backend that has received them all.
    pub fn add_streams(&mut self, streams: &[String], pushed_to: Option<i32>) {
        listeners::wake(&Audience::Streams(&StreamSet::of(streams), pushed_to));
        if streams.iter().any(|stream| !self.announced.contains(stream)) {
            self.announced.extend(streams.iter().cloned());
            self.add(c"");
        }
        // Unsent payloads pile up while the queue is full.
        let pushed_to = pushed_to.filter(|_| self.unsent.is_empty());
        let payload = pushed_to.and_then(|pid| CString::new(pushed_by(pid)).ok()).unwrap_or_default();
        for stream in streams {
            self.unsent
                .extend(CString::new(format!("gundb_{stream}")).ok().map(|channel| (channel, CString::default())));
            self.unsent.insert((CHANNEL.to_owned(), payload.clone()));
        }
    }

    /// Sends all notifications in one transaction, unless the queue was full a moment ago.
    pub fn send(&mut self) -> Result<()> {
        let started_ms = uptime_ms();
        if self.unsent.is_empty() || !self.retries.is_due(started_ms) {
            return Ok(());
        }
        let sent = transaction(|| {
            if self.retries.next_ms().is_some() {
                // PostgreSQL frees space in the queue only when somebody sends, which is impossible now, or asks for
                // its usage.
                // SAFETY: the function reads no arguments.
                try_pg(|| unsafe { pg_notification_queue_usage(core::ptr::null_mut()) })?;
            }
            self.unsent.iter().try_for_each(|(channel, payload)| notify(channel, payload))
        });
        let is_full = match sent {
            Ok(()) => {
                self.unsent.clear();
                false
            }
            Err(trouble) if trouble.sqlstate.as_bytes() == state::TOO_LARGE => true,
            Err(trouble) => return Err(trouble.into()),
        };
        if is_full && self.retries.next_ms().is_none() {
            let why = Error::new(state::TOO_LARGE, "gundb: the NOTIFY queue is full")
                .detail(
                    "Sessions that LISTEN are notified of new events once the queue has room again. Nothing else is \
                     affected.",
                )
                .hint(
                    "A session that listens has kept a transaction open for a long time. Find it by xact_start in \
                     pg_stat_activity.",
                );
            boundary::report(PgLogLevel::LOG, why)?;
        }
        self.retries.tried(started_ms, uptime_ms(), is_full);
        Ok(())
    }

    /// Returns the time until the next attempt, if notifications are unsent.
    pub fn wakes_in(&self) -> Option<Duration> {
        let at_ms = self.retries.next_ms().unwrap_or(0);
        (!self.unsent.is_empty()).then(|| Duration::from_millis(at_ms.saturating_sub(uptime_ms())))
    }
}

fn notify(channel: &CStr, payload: &CStr) -> Result<()> {
    let (channel, payload) = (channel.as_ptr(), payload.as_ptr());
    // SAFETY: both strings outlive the call.
    try_pg(|| unsafe { Async_Notify(channel, payload) })
}
