//! The id and the author of an event, for views that people read.

use crate::catalog;
use crate::catalog::lock_wait::{Deadline, Parts, for_reading};
use crate::error::Result;
use crate::log::causality::with_scan;
use crate::monitoring::tables::{reads_all_of, sees_all, why_unreadable};
use crate::pg::call::ret;
use crate::sql_function;
use gundb_core::Dot;

sql_function! {
    /// `id_of(dot)`
    fn gundb_id_of(call) {
        let id = id_of(&call.required(call.dot(0)?, "dot")?)?;
        Ok(id.map_or_else(|| call.null(), |id| ret::uuid(&id)))
    }
}

fn id_of(dot: &Dot) -> Result<Option<[u8; 16]>> {
    // Views call this for each row, so the list of streams must not be read each time.
    let streams = catalog::current_streams()?;
    let Some(stream) = streams.by_id(dot.stream) else { return Ok(None) };
    if !reads_all_of(stream.table)? && !sees_all()? {
        return Ok(None);
    }
    let Ok(_readable) = for_reading(stream.table, Parts::Heads, Deadline::of_statement())? else { return Ok(None) };
    // SAFETY: within `with_scan`.
    with_scan(stream, |scan| unsafe { scan.id(&dot.site, dot.lane, dot.seq) })
}

sql_function! {
    /// `author_of(dot)`
    fn gundb_author_of(call) {
        let dot = call.required(call.dot(0)?, "dot")?;
        if why_unreadable(catalog::SITE_NAME_TABLES)?.is_some() {
            return Ok(call.null());
        }
        Ok(ret::text(&catalog::name_of_site(&dot.site)?))
    }
}
