//! Appends events that gundb itself makes, without planning a statement or building a row twice.
//!
//! Must hold: nothing of a user's would see the events on their way into the table, and nothing could refuse them
//! ([`is_possible`]). Otherwise they must be inserted by a statement.
//!
//! Unsafe: relations.

use crate::catalog::RowEvent;
use crate::error::Result;
use crate::log::rows::{self, Fires, Indexing};
use crate::log::stamp::{Content, Writer, coordinates};
use crate::settings;
use crate::state::stream::Stream;
use crate::state::writers::Target;
use crate::view::fold_appended;
use gundb_core::{Dot, Event};
use pgrx::pg_sys;
use uuid::Uuid;

/// Returns whether the current user can append to a stream directly.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn is_possible(relation: pg_sys::Relation, stream: &Stream) -> Result<bool> {
    unsafe {
        let is_owner = (*(*relation).rd_rel).relowner == pg_sys::GetUserId();
        let is_free = stream.append_problem.is_none() && !stream.closed && stream.types.is_empty();
        let is_known_plain = stream.has_user_code.get() == Some(&false);
        Ok(is_owner
            && is_free
            && !settings::stamp_actor()
            && (is_known_plain || rows::are_plain(relation, Fires::Here)?))
    }
}

/// Appends events, and updates the stream's views. `meta` is the canonical text for those that have none of their own.
///
/// # Safety
/// `relation` is the stream's open table, and appending [`is_possible`].
pub unsafe fn append(
    relation: pg_sys::Relation,
    stream: &Stream,
    new: Vec<RowEvent>,
    meta: &str,
    indexing: Indexing,
) -> Result<()> {
    let writer = Writer::open()?;
    // All events are stamped before any is stored, so the first stamp is noted for all keys.
    let mut target = Some(Target::all_keys(stream.table)?);
    let mut events = Vec::with_capacity(new.len());
    for RowEvent { kind, key, data, id, meta: own } in new {
        let meta = own.as_deref().unwrap_or(meta);
        let content = Content { kind, key: Some(&key), data: &data, meta };
        // SAFETY: the caller's promise.
        let c = unsafe { coordinates(relation, stream, &writer, &content, id.map(Uuid::into_bytes), target.take())? };
        events.push(Event {
            dot: Dot { site: writer.site, stream: stream.id, lane: c.lane, seq: c.seq },
            hlc: c.hlc,
            xact: c.xact,
            epoch: c.epoch,
            id: Uuid::from_bytes(c.id),
            kind: kind.to_owned(),
            key: Some(key),
            data,
            meta: meta.to_owned(),
            salt: c.salt,
            chain: c.chain,
        });
    }
    // SAFETY: as above.
    unsafe {
        rows::insert(relation, stream, &events.iter().collect::<Vec<_>>(), indexing)?;
        if stream.views.is_empty() { Ok(()) } else { fold_appended(relation) }
    }
}
