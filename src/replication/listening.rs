//! The news that the connection of a peer hears of. The peer says LISTEN gundb, and its session replaces that by a slot
//! among the [`listeners`], so that a fleet of devices does not wake whenever one of them has written.
//!
//! Must hold: the connection hears of each commit to a stream that it is sent. The worker announces a stream that is
//! new to it to all, and the pull that follows adds that stream.
//!
//! Unsafe: PostgreSQL's UNLISTEN.

use crate::catalog::{self, CurrentStreams};
use crate::error::Result;
use crate::pg::boundary::try_pg;
use crate::pg::spi::{self, Mode};
use crate::state::listeners::{self, CHANNEL, StreamSet};
use core::ffi::c_char;
use gundb_core::sync::filter::Flow;
use std::rc::Rc;

// Unguarded binding, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn Async_Unlisten(channel: *const c_char);
}

/// The streams of one session.
pub struct Listening {
    /// The streams that are sent.
    flow: Flow,
    /// Streams that row security stops. The next commit after its end must begin another session.
    bound: Vec<String>,
    /// The streams among which those of the slot were chosen.
    streams: Option<Rc<CurrentStreams>>,
}

impl Listening {
    /// Takes a slot if the peer listens, or has done so in an earlier session of this connection.
    pub fn begin(flow: Flow, bound: Vec<String>, gets_reports: bool) -> Result<Listening> {
        let statement =
            "SELECT FROM pg_catalog.pg_listening_channels() channel WHERE channel OPERATOR(pg_catalog.=) 'gundb'";
        let has_said_listen = spi::connect(|spi| Ok(!spi.run(statement, &[], Mode::Read, 0)?.is_empty()))?;
        if has_said_listen {
            // SAFETY: a constant.
            try_pg(|| unsafe { Async_Unlisten(CHANNEL.as_ptr()) })?;
        }
        if has_said_listen || listeners::is_listening() {
            listeners::listen(gets_reports);
        }
        Ok(Listening { flow, bound, streams: None })
    }

    /// Chooses the streams anew, if they have changed.
    pub fn follow_streams(&mut self) -> Result<()> {
        if !listeners::is_listening() || self.flow.is_all() {
            return Ok(());
        }
        let streams = catalog::current_streams()?;
        if self.streams.replace(streams.clone()).is_some_and(|before| Rc::ptr_eq(&before, &streams)) {
            return Ok(());
        }
        // A declared stream without a table counts too: the worker may have announced it before it was dropped.
        let streams = spi::as_owner(|| spi::with_latest_snapshot(catalog::known_streams))?;
        listeners::choose(StreamSet::of(
            streams.iter().filter(|name| self.flow.matches(name) || self.bound.contains(name)),
        ));
        Ok(())
    }
}
