//! The channels on which the connection of a peer hears of news. A peer listens on `gundb`, which announces every
//! commit. If it takes only a few streams, its session listens on their channels instead, so that a fleet of devices
//! does not pull whenever one of them has written.
//!
//! Must hold: the connection hears of each commit to a stream that it is sent. The worker announces a stream that is
//! new to it on [`PEERS_CHANNEL`] too, and the pull that follows adds its channel.
//!
//! Unsafe: PostgreSQL's LISTEN.

use crate::catalog::{self, CurrentStreams};
use crate::error::Result;
use crate::pg::boundary::try_pg;
use crate::pg::spi::{self, Mode};
use core::ffi::{CStr, c_char};
use gundb_core::sync::filter::Flow;
use std::collections::BTreeSet;
use std::ffi::CString;
use std::rc::Rc;

/// Channel that tells connected peers of new events in any stream.
pub const CHANNEL: &CStr = c"gundb";
/// Channel that tells peers which do not listen on [`CHANNEL`] of everything but new events.
pub const PEERS_CHANNEL: &CStr = c"gundb.peers";
/// Channel that tells the peers which get reports that one has changed.
pub const REPORTS_CHANNEL: &CStr = c"reports.gundb";

/// Maximum streams on whose channels a session listens. PostgreSQL compares each notification with all of them.
const STREAMS_MAX: usize = 100;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn Async_Listen(channel: *const c_char);
    fn Async_Unlisten(channel: *const c_char);
}

/// Returns the channel of a stream.
pub fn channel_of(stream: &str) -> Option<CString> {
    CString::new(format!("gundb_{stream}")).ok()
}

/// The channels of one session, which ends if its transaction is rolled back.
pub struct Listening {
    /// The streams that are sent.
    flow: Flow,
    /// Streams that row security stops. The next commit after its end must begin another session.
    bound: Vec<String>,
    /// Channels of gundb that the connection listens on. Empty if the peer does not listen.
    channels: BTreeSet<CString>,
    /// The streams for which the channels were chosen.
    streams: Option<Rc<CurrentStreams>>,
}

impl Listening {
    /// Takes over the channels that the peer, or an earlier session of this connection, listens on.
    pub fn begin(flow: Flow, bound: Vec<String>, gets_reports: bool) -> Result<Listening> {
        let mut channels: BTreeSet<CString> = spi::connect(|spi| {
            let rows = spi.run("SELECT pg_listening_channels()", &[], Mode::Read, 0)?;
            Ok(rows.iter().filter_map(|row| CString::new(row.text(1)?).ok()).collect())
        })?;
        let is_narrowed = channels.contains(PEERS_CHANNEL);
        channels.retain(|channel| **channel == *CHANNEL || is_narrowed && channel.to_bytes().starts_with(b"gundb"));
        if gets_reports && !channels.is_empty() {
            // SAFETY: a constant.
            try_pg(|| unsafe { Async_Listen(REPORTS_CHANNEL.as_ptr()) })?;
        }
        Ok(Listening { flow, bound, channels, streams: None })
    }

    /// Changes the channels at commit, if the streams have changed.
    pub fn follow_streams(&mut self) -> Result<()> {
        if self.channels.is_empty() || self.flow.is_all() && self.channels.contains(CHANNEL) {
            return Ok(());
        }
        let streams = catalog::current_streams()?;
        if self.streams.replace(streams.clone()).is_some_and(|before| Rc::ptr_eq(&before, &streams)) {
            return Ok(());
        }
        // A declared stream without a table counts too: the worker may have announced it before it was dropped.
        let streams = spi::as_owner(|| spi::with_latest_snapshot(catalog::known_streams))?;
        let sent: Vec<_> =
            streams.iter().filter(|stream| self.flow.matches(stream) || self.bound.contains(stream)).collect();
        let wanted = match sent.len() < streams.len() && sent.len() <= STREAMS_MAX {
            true => sent.iter().filter_map(|stream| channel_of(stream)).chain([PEERS_CHANNEL.to_owned()]).collect(),
            false => BTreeSet::from([CHANNEL.to_owned()]),
        };
        for channel in wanted.symmetric_difference(&self.channels) {
            let (change, name) =
                (if wanted.contains(channel) { Async_Listen } else { Async_Unlisten }, channel.as_ptr());
            // SAFETY: the name outlives the call.
            try_pg(|| unsafe { change(name) })?;
        }
        self.channels = wanted;
        Ok(())
    }
}
