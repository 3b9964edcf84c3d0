//! Dropping of old events. [`gundb_core::retention`] decides.
//!
//! Invariant: only the writer thread changes settings and drops events, so nothing is dropped by an earlier setting.
//!
//! | file | contents |
//! |---|---|
//! | `upkeep` | finding the keeper, acknowledging for other sites, moving the window of views |
//! | `dropping` | deleting events with all that belongs to them |

mod dropping;
mod upkeep;

use std::time::Duration;

use gundb_core::forget::LogMut;
use gundb_core::retention::{self, Final, Keeper, RetentionError, Setting, Settings};
use gundb_core::sync::filter::system_stream;
use gundb_core::{Hlc, StreamId, StreamName};
use gundb_trust::signatures::new_hellos;
use serde::{Deserialize, Serialize};

use crate::error::{Error, Kind, Result};
use crate::store::forget::members;
use crate::store::keys::{self, Keys};
use crate::store::transaction::{StoreTransaction, now_ms, uuid_v7};
use crate::store::{Edge, links};

/// The retention that the owner wants for a stream.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewRetention {
    pub stream: String,
    /// Age from which on events are dropped. None keeps all.
    pub keep: Option<Duration>,
    /// Name of the keeper. Without one, all members must have acknowledged an event.
    pub kept_by: Option<String>,
    /// True if `kept_by` names a peer that is not configured yet. Otherwise it names a configured one, or a known site.
    pub keeper_is_peer: bool,
    /// True if the stream's views may show less than they do now.
    pub shrink_views: bool,
}

impl From<RetentionError> for Error {
    fn from(error: RetentionError) -> Error {
        use RetentionError::{Definitions, Itself, Keep, Views};
        let (kind, hint) = match error {
            Definitions | Keep | Itself => (Kind::Invalid, error.hint()),
            Views(_) => {
                (Kind::Conflict, Some("If that is what you want, run gundb stream retain with --shrink-views."))
            }
            _ => (Kind::Conflict, error.hint()),
        };
        hint.into_iter().fold(Error::new(kind, format!("cannot set the retention: {error}")), Error::hint)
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
            changed_setting(writing, &new)?.map_or(Ok(()), |setting| state_setting(writing, &setting))
        })
    }

    /// Fails if [`Edge::set_retention`] would. Changes nothing.
    pub(crate) fn check_retention(&self, new: &NewRetention) -> Result<()> {
        let new = new.clone();
        self.writer.call(false, move |writing| changed_setting(writing, &new).map(drop))
    }

    /// Gives up the events of a stream that this site lacks and a peer has dropped. Returns the stamp before which
    /// events may be missing.
    pub fn accept_gap(&self, stream: &str) -> Result<Hlc> {
        let name = stream.to_owned();
        self.writer.call(true, move |writing| {
            let settings = Settings::read(writing)?;
            let Some(before) = retention::gaps(writing, &settings)?.remove(&StreamId::of_name(&name)) else {
                let message = format!("no peer has reported dropped events that stream \"{name}\" lacks");
                return Err(Error::new(Kind::Conflict, message)
                    .hint("The check retention of gundb health names the streams that lack any."));
            };
            let before = before.min(Hlc::new(now_ms(), 0).unwrap_or(before));
            state_setting(writing, &Setting { gaps_before: Some(before), ..settings.of(&name) }).map(|()| before)
        })
    }
}

/// Checks a retention. Returns its setting, unless the site has that already.
fn changed_setting(writing: &StoreTransaction<'_, '_>, wanted: &NewRetention) -> Result<Option<Setting>> {
    let settings = Settings::read(writing)?;
    let keep_ms = wanted.keep.map(|keep| u64::try_from(keep.as_millis()).unwrap_or(u64::MAX));
    let kept_by = wanted.kept_by.as_deref().filter(|_| keep_ms.is_some());
    let keeper = kept_by.map(|name| keeper(writing, name, wanted)).transpose()?;
    let old = settings.of(&wanted.stream);
    let new = Setting { keep_ms, keeper, ..old.clone() };
    settings.check(writing, &members(writing)?, &new, |site| Ok(writing.state.definitions.site_name(site)))?;
    let name = new.stream.parse::<StreamName>().map_err(|why| Error::new(Kind::Invalid, why.to_string()))?;
    let views = Vec::from_iter(writing.state.views.of_stream(name.id()).map(|view| view.name.clone()));
    if new.keeps_less_than(&old) && !views.is_empty() && !wanted.shrink_views {
        return Err(RetentionError::Views(views).into());
    }
    Ok((new != old).then_some(new))
}

/// Finds a keeper, and checks the filters of the link to it.
fn keeper(writing: &StoreTransaction<'_, '_>, name: &str, wanted: &NewRetention) -> Result<Keeper> {
    let link = links::all(writing.tables, writing.directory)?.into_iter().find(|link| link.name == name);
    if link.as_ref().is_some_and(|link| !link.push.matches(&wanted.stream) && !link.pull.matches(&wanted.stream)) {
        return Err(RetentionError::KeeperLacksStream(name.to_owned()).into());
    }
    gundb_trust::keeper(&Keys::of(writing), name, wanted.keeper_is_peer || link.is_some_and(|link| link.is_peer))
}

/// Appends a setting, and lets sessions begin anew with it.
fn state_setting(writing: &mut StoreTransaction<'_, '_>, setting: &Setting) -> Result<()> {
    writing.append(system_stream(), vec![setting.event(uuid_v7(now_ms())?)])?;
    keys::apply(writing, new_hellos(now_ms()))
}
