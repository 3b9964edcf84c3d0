//! Orders to forget, and acknowledgements. [`gundb_core::forget`] and [`gundb_core::members`] decide.
//!
//! Invariant: an event is shortened in the commit that stores it or its order.
//!
//! | file | contents |
//! |---|---|
//! | `log` | the store, as core reads and changes it |
//! | `arrival` | hiding of events as they and their orders are stored |

pub(super) mod arrival;
mod log;

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use gundb_core::SiteId;
use gundb_core::definitions::TABLE_TRACKED;
use gundb_core::forget::{self, Decision, ForgetError, Forgotten, Keep, LogMut, Omission, Request, Target};
use gundb_core::log::Log;
use gundb_core::members::Members;
use gundb_core::retention::{covers, cut_to_restore, group_of_table, is_tracked};
use gundb_core::stream_name::system_stream;
use gundb_trust::Key;
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::store::reader::Reader;
use crate::store::transaction::{StoreTransaction, now_ms, uuid_v7};
use crate::store::{Edge, meta_keys};

pub use log::{Parts, ReadLog};
pub(super) use log::{hellos, members, requests};

impl Edge {
    /// Removes the content of events, here and at every site that the order reaches. `keep` has the paths that stay.
    pub fn forget(&self, stream: &str, target: &Target, keep: &[String]) -> Result<Forgotten> {
        let (name, target, paths) = (stream.to_owned(), target.clone(), keep.to_vec());
        self.writer.call(true, move |writing| {
            let stream = writing.state.definitions.stream(&name)?.id;
            let definitions = writing.events_of_key(system_stream(), &name, usize::MAX)?;
            let keep = match (definitions.iter().any(|event| event.kind == TABLE_TRACKED), &target) {
                (true, Target::Key(_)) => Keep::of_columns(&paths)?,
                (true, Target::Ids(_)) => return Err(ForgetError::WholeRows.into()),
                (false, _) => {
                    Keep::parse(&paths)?.with_old_forms(&writing.state.definitions.stream(&name)?.input.upcasts)?
                }
            };
            forget::forget(writing, stream, &target, &keep, uuid_v7(now_ms())?, now_ms())
        })
    }

    /// Stops or approves the destruction of an order's content in this store.
    pub fn decide_forgetting(&self, id: Uuid, decision: Decision) -> Result<()> {
        self.writer.call(true, move |writing| {
            steered(writing, id)?.iter().try_for_each(|request| forget::decide(writing, request, decision))
        })
    }

    /// Appends the content of an order anew. Returns the number of new events.
    pub fn restore_forgotten(&self, id: Uuid) -> Result<u64> {
        self.restore_with_warnings(id).map(|(count, _)| count)
    }

    pub(crate) fn restore_with_warnings(&self, id: Uuid) -> Result<(u64, Vec<String>)> {
        self.writer.call(true, move |writing| {
            let mut count = 0;
            let mut warnings = Vec::new();
            let name = |request: &Request| Some(writing.state.definitions.name(request.first.dot.stream)?.to_owned());
            let streams = BTreeSet::from_iter(forget::requests_of(writing, id)?.iter().filter_map(name));
            for request in &steered(writing, id)? {
                let stream = writing.state.definitions.name(request.first.dot.stream).unwrap_or_default();
                let group = group_of_table(writing, stream)?;
                let has_order_in_scope = group.is_some_and(|group| streams.iter().any(|other| covers(&group, other)));
                let is_table = is_tracked(writing, stream)?;
                if is_table && let Some(omission) = Omission::of(writing, request, has_order_in_scope)? {
                    warnings.push(match omission.words(stream) {
                        (message, Some(hint)) => format!("{message}. {hint}"),
                        (message, None) => message,
                    });
                    omission.settle(writing, request)?;
                    continue;
                }
                let cut = cut_to_restore(writing, stream, request)?;
                let replaced = if is_table { forget::replaced_row(writing, request)? } else { None };
                let doubts = replaced.into_iter().chain(forget::lost_concurrency(writing, request)?);
                let events = forget::restore_under(writing, request, cut.as_ref())?;
                warnings.extend(doubts.filter(|_| !events.is_empty()));
                count += events.len() as u64;
            }
            Ok((count, warnings))
        })
    }

    /// Sets the time between the arrival of an order and the destruction of the content.
    pub fn set_forget_after(&self, time: Duration) -> Result<()> {
        let ms = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        self.writer.call(true, move |writing| {
            writing.state.needs_upkeep = true;
            writing.put_meta(meta_keys::FORGET_AFTER, &ms.to_be_bytes())
        })
    }

    /// Appends an acknowledgement now.
    pub fn acknowledge(&self) -> Result<()> {
        self.writer.call(true, acknowledge)
    }

    /// Notes that parcels are addressed to the code of an invited peer, which is no member until it answers.
    pub(super) fn note_invited(&self, peer: &str, key: &Key) -> Result<()> {
        let (name, note) = (meta_keys::invited(peer), serde_json::to_vec(&(peer, key)).map_err(Error::damaged)?);
        if self.snapshot()?.meta(&name)?.as_ref() == Some(&note) {
            return Ok(());
        }
        self.writer.call(true, move |writing| writing.put_meta(&name, &note))
    }

    /// Tells all sites to wait no longer for the site with this name or UUID.
    pub fn retire_site(&self, name: &str) -> Result<()> {
        let name = name.to_owned();
        self.writer.call(true, move |writing| {
            let sites = writing.state.definitions.sites.iter();
            let named: Vec<_> = sites.filter(|(_, other)| **other == name).map(|(site, _)| *site).collect();
            let event = log::members(writing)?.retirement(&name, &named, uuid_v7(now_ms())?);
            let was_invited = writing.tables.meta(&meta_keys::invited(&name))?.is_some();
            writing.remove_meta(&meta_keys::invited(&name))?;
            writing.state.needs_upkeep = true;
            match event {
                Ok(event) => writing.append(system_stream(), vec![event]),
                Err(_) if was_invited => Ok(()),
                Err(why) => Err(Error::new(Kind::Invalid, why)),
            }
        })
    }

    /// Returns a snapshot of the events and of the orders to forget.
    pub fn log(&self) -> Result<ReadLog> {
        Ok(ReadLog { shown: self.shown(), snapshot: self.snapshot()?, directory: self.directory().map(Path::to_owned) })
    }
}

impl ReadLog {
    /// Returns the sites for which nobody waits.
    pub fn retired(&self) -> Result<BTreeSet<SiteId>> {
        gundb_core::members::retired(self, |site| self.parts().0.is_definer(&site.0))
    }

    pub fn members(&self) -> Result<Members> {
        log::members(self)
    }

    /// Returns the requests as they stand now.
    pub fn requests(&self, members: &Members) -> Result<Vec<Request>> {
        log::requests(self, members)
    }
}

/// Appends an acknowledgement. Other sites drop events on its word, so the commit must wait for the disk.
fn acknowledge(writing: &mut StoreTransaction<'_, '_>) -> Result<()> {
    let members = log::members(writing)?;
    let statement = members.statement(&log::requests(writing, &members)?);
    gundb_site::Backend::acknowledge(writing, &statement)
}

/// Returns the requests to which the owner's word about an id applies.
fn steered(writing: &StoreTransaction<'_, '_>, id: Uuid) -> Result<Vec<Request>> {
    Ok(forget::requests_of(writing, id)?.into_iter().filter(|request| request.is_steered_by(id)).collect())
}
