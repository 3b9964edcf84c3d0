//! Setting a retention, and accepting a gap. [`gundb_site::retention`] has the procedures.
//!
//! Invariant: only the writer thread changes settings and drops events, so nothing is dropped by an earlier setting.
//!
//! | file | contents |
//! |---|---|
//! | `deleting` | deleting events with all that belongs to them |
//! | `request` | the requests for a retention, and for kept state |

pub(super) mod deleting;
pub(super) mod request;

use std::collections::BTreeSet;

use gundb_core::log::Log;
use gundb_core::retention::{Final, RetentionError, Settings, gaps, is_group};
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::{Clock, Hlc, StreamId, StreamName};
use gundb_site::retention::{self, NewSetting};

use crate::error::{Error, Kind, Result};
use crate::store::Edge;
use crate::store::dropped_keys::dropped_of_key;
use crate::store::forget::Parts;
use crate::store::retention::request::NewRetention;
use crate::store::transaction::StoreTransaction;

impl From<RetentionError> for Error {
    fn from(error: RetentionError) -> Error {
        use RetentionError::{Definitions, Itself, Keep, Views};
        let (kind, hint) = match error {
            Definitions | Keep | Itself => (Kind::Invalid, error.hint()),
            Views(_) => (
                Kind::Conflict,
                Some(
                    "If that is what you want, run gundb stream retain with --shrink-views. To keep a view's old rows, \
                     run gundb view keep first.",
                ),
            ),
            _ => (Kind::Conflict, error.hint()),
        };
        let action =
            if matches!(error, RetentionError::Obtainable(_)) { "accept the gap" } else { "set the retention" };
        hint.into_iter().fold(Error::new(kind, format!("cannot {action}: {error}")), Error::hint)
    }
}

impl From<Final> for Error {
    fn from(error: Final) -> Error {
        Error::new(Kind::Conflict, error.to_string()).hint(Final::HINT)
    }
}

impl Edge {
    /// Sets or ends the retention of a stream, which need not have arrived yet.
    pub fn set_retention(&self, new: &NewRetention) -> Result<()> {
        let new = new.clone();
        self.writer.call(true, move |writing| {
            let setting = new.setting(writing)?;
            retention::set(writing, setting)
        })
    }

    /// Fails if [`Edge::set_retention`] would. Changes nothing.
    pub(crate) fn check_retention(&self, new: &NewRetention) -> Result<()> {
        let new = new.clone();
        self.writer.call(false, move |writing| retention::check(writing, new.setting(writing)?).map(drop))
    }

    /// Returns the version of a key: the number of its events, with those that this site has dropped and counted.
    pub fn version(&self, stream: &str, key: &str) -> Result<u64> {
        let log = self.log()?;
        let id = StreamId::of_name(stream);
        let held = BTreeSet::from_iter(log.events_of_key(id, key, usize::MAX)?.iter().map(|event| event.id));
        Ok(held.len() as u64 + dropped_of_key(log.parts().0, id, key)?.unwrap_or(0))
    }

    /// Returns the warnings for retiring a site.
    pub(crate) fn only_held_by(&self, site: &str) -> Result<Vec<String>> {
        let name = site.to_owned();
        self.writer.call(false, move |writing| retention::only_held_by(writing, &name))
    }

    /// Accepts the gaps of the streams of which this site has had no event from others. Returns where each begins.
    pub(crate) fn start_after_gaps(&self, had: &Clock) -> Result<Vec<(String, Hlc)>> {
        let log = self.log()?;
        let definitions = self.shown().definitions;
        let is_new = |id: &StreamId| had.origins().all(|(site, stream)| stream != *id || site == self.site());
        let mut starts = Vec::new();
        let gaps = gaps(&log, &Settings::read(&log)?, super::transaction::now_ms())?;
        for name in gaps.into_keys().filter(is_new).filter_map(|id| definitions.name(id)) {
            let stream = name.to_owned();
            let start = self.writer.call(true, move |writing| retention::start_after_gap(writing, &stream))?;
            starts.extend(start.map(|start| (name.to_owned(), start)));
        }
        Ok(starts)
    }

    /// Ends the wait of the old events that health announces, and confirms the system clock. Returns their number.
    pub fn approve_deletion(&self, stream: &str) -> Result<u64> {
        let name = stream.to_owned();
        self.writer.call(true, move |writing| gundb_site::dropping::approve(writing, &name))?.ok_or_else(|| {
            Error::new(Kind::Conflict, format!("stream \"{stream}\" has no retention"))
                .hint("gundb stream retention lists the streams that have one.")
        })
    }

    /// Gives up the events of a stream that this site lacks and a peer has dropped. Returns the stamp before which
    /// events may be missing.
    pub fn accept_gap(&self, stream: &str) -> Result<Hlc> {
        let name = stream.to_owned();
        self.writer.call(true, move |writing| retention::accept_gap(writing, &name))?.ok_or_else(|| {
            Error::new(Kind::Conflict, format!("no peer has reported dropped events that stream \"{stream}\" lacks"))
                .hint("The check retention of gundb health names the streams that lack any.")
        })
    }
}

impl NewRetention {
    /// Checks the stream's name, and finds the keeper.
    fn setting(&self, writing: &StoreTransaction<'_, '_>) -> Result<NewSetting<'_>> {
        let stream = self.stream.as_str();
        if stream == SYSTEM_STREAM {
            return Err(RetentionError::Definitions.into());
        }
        if !is_group(stream) {
            stream.parse::<StreamName>().map_err(|why| Error::new(Kind::Invalid, why.to_string()))?;
        }
        let keep_ms = self.keep.map(|keep| u64::try_from(keep.as_millis()).unwrap_or(u64::MAX));
        let kept_by = self.kept_by.as_deref().filter(|_| keep_ms.is_some());
        let keeper =
            kept_by.map(|name| retention::find_keeper(writing, stream, name, self.keeper_is_peer)).transpose()?;
        Ok(NewSetting { stream, keep_ms, keeper, shrinks_views: self.shrink_views })
    }
}
