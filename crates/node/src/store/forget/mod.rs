//! Orders to forget, and acknowledgements. [`gundb_core::forget`] and [`gundb_core::members`] decide.
//!
//! Invariant: an event is shortened in the commit that stores it or its order.
//!
//! | file | contents |
//! |---|---|
//! | `log` | the store, as core reads and changes it |
//! | `upkeep` | work that follows from stored events, and from time |

mod log;
pub(super) mod upkeep;

use std::collections::BTreeSet;
use std::time::Duration;

use gundb_core::SiteId;
use gundb_core::forget::{self, Decision, ForgetError, Forgotten, Keep, Log, LogMut, Request, Target, requests};
use gundb_core::members::Members;
use gundb_core::sync::filter::system_stream;
use gundb_core::tracked::TABLE_TRACKED;
use uuid::Uuid;

use crate::error::Result;
use crate::store::transaction::{StoreTransaction, now_ms, uuid_v7};
use crate::store::{Edge, meta_keys};

pub(super) use log::originals;
pub use log::{Parts, ReadLog};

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
                (false, _) => Keep::parse(&paths)?.with_old_forms(&writing.state.definitions.stream(&name)?.upcasts)?,
            };
            forget::forget(writing, stream, &target, &keep, uuid_v7(now_ms())?, now_ms())
        })
    }

    /// Stops or approves the destruction of an order's content in this store.
    pub fn decide_forgetting(&self, id: Uuid, decision: Decision) -> Result<()> {
        self.writer.call(true, move |writing| forget::decide(writing, &request(writing, id)?, decision))
    }

    /// Appends the content of an order anew. Returns the number of new events.
    pub fn restore_forgotten(&self, id: Uuid) -> Result<u64> {
        self.writer.call(true, move |writing| Ok(forget::restore(writing, &request(writing, id)?)?.len() as u64))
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
        self.writer.call(true, |writing| {
            let statement = log::members(writing)?.statement(&writing.records()?);
            writing.append(system_stream(), vec![statement.event(writing.state.site, uuid_v7(now_ms())?)])
        })
    }

    /// Tells all sites to wait no longer for the site with this name or UUID.
    pub fn retire_site(&self, name: &str) -> Result<()> {
        let name = name.to_owned();
        self.writer.call(true, move |writing| {
            let sites = writing.state.definitions.sites.iter();
            let named: Vec<_> = sites.filter(|(_, other)| **other == name).map(|(site, _)| *site).collect();
            let event = log::members(writing)?.retirement(&name, &named, uuid_v7(now_ms())?);
            writing.append(system_stream(), vec![event.map_err(|why| crate::Error::new(crate::Kind::Invalid, why))?])
        })
    }

    /// Returns a snapshot of the events and of the orders to forget.
    pub fn log(&self) -> Result<ReadLog> {
        Ok(ReadLog { shown: self.shown(), snapshot: self.snapshot()? })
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
}

fn request(writing: &StoreTransaction<'_, '_>, id: Uuid) -> Result<Request> {
    let found = requests(writing.records()?).into_iter().find(|request| request.first.request == id);
    Ok(found.ok_or(ForgetError::NoRequest(id))?)
}
