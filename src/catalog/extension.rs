//! The extension in this database: its owner, types and version.

use crate::error::{Error, Result, internal, state};
use crate::pg::spi::{self, Mode};
use pgrx::pg_sys::{self, Datum, Oid};
use std::cell::Cell;
use std::ffi::{CStr, CString};

/// Constants of an installed extension.
#[derive(Clone, Copy)]
pub struct Extension {
    pub oid: Oid,
    pub owner: Oid,
    /// The table `gundb.event`.
    pub event: Oid,
    pub clock_type: Oid,
    pub hlc_type: Oid,
    pub lane_type: Oid,
    pub dot_type: Oid,
    pub chain_type: Oid,
    pub stamp_function: Oid,
    pub guard_function: Oid,
    /// The function `gundb.maintain`; invalid if the extension is older than views.
    pub maintain_function: Oid,
    /// The function `gundb.track`; invalid if the extension is older than tracked tables.
    pub track_function: Oid,
    /// The table `gundb.view_state`; invalid if the extension is older than views.
    pub view_state: Oid,
    /// The table `gundb.view_late`; invalid if the extension is older than the table.
    pub view_late: Oid,
}

thread_local! {
    static EXTENSION: Cell<Option<Extension>> = const { Cell::new(None) };
    static LAST_SEEN: Cell<u32> = const { Cell::new(0) };
}

/// Clears the cache of [`extension`], after a relation in it has changed.
pub fn clear_extension_cache() {
    EXTENSION.set(None);
}

/// Returns whether a change of a relation (0: any) invalidates the cache.
pub fn depends_on(oid: Oid) -> bool {
    EXTENSION.get().is_some_and(|extension| oid == Oid::INVALID || oid == extension.event)
}

/// Returns the oid of `gundb.event`, if it is cached.
pub fn extension_event() -> Oid {
    EXTENSION.get().map_or(Oid::INVALID, |extension| extension.event)
}

/// Returns the extension in this database, or an error.
pub fn extension() -> Result<Extension> {
    find_extension()?.ok_or_else(|| {
        Error::new(state::UNDEFINED_OBJECT, "extension \"gundb\" does not exist in this database")
            .hint("Run CREATE EXTENSION gundb;")
            .into()
    })
}

/// Returns the oid of the extension as of now, if this database has it. Runs no statement, so any hook may ask.
pub fn extension_oid() -> Option<Oid> {
    // SAFETY: a catalog lookup; with `missing_ok` a missing extension raises no error.
    Some(unsafe { pg_sys::get_extension_oid(c"gundb".as_ptr(), true) }).filter(|oid| *oid != Oid::INVALID)
}

/// Returns the extension in this database, if it is installed.
pub fn find_extension() -> Result<Option<Extension>> {
    if let Some(known) = EXTENSION.get() {
        return Ok(Some(known));
    }
    if extension_oid().is_none() {
        return Ok(None);
    }
    let found = spi::connect(|spi| {
        let rows = spi.run(
            "SELECT x.oid, x.extowner, c.oid,
                    (SELECT t.oid FROM pg_catalog.pg_type t WHERE t.typnamespace = n.oid AND t.typname = 'clock'),
                    (SELECT t.oid FROM pg_catalog.pg_type t WHERE t.typnamespace = n.oid AND t.typname = 'hlc'),
                    (SELECT t.oid FROM pg_catalog.pg_type t WHERE t.typnamespace = n.oid AND t.typname = 'lane'),
                    (SELECT t.oid FROM pg_catalog.pg_type t WHERE t.typnamespace = n.oid AND t.typname = 'dot'),
                    (SELECT p.oid FROM pg_catalog.pg_proc p WHERE p.pronamespace = n.oid AND p.proname = 'stamp'),
                    (SELECT v.oid FROM pg_catalog.pg_class v WHERE v.relnamespace = n.oid AND v.relname = 'view_state'),
                    (SELECT p.oid FROM pg_catalog.pg_proc p WHERE p.pronamespace = n.oid AND p.proname = 'maintain'),
                    (SELECT t.oid FROM pg_catalog.pg_type t WHERE t.typnamespace = n.oid AND t.typname = 'chain'),
                    (SELECT v.oid FROM pg_catalog.pg_class v WHERE v.relnamespace = n.oid AND v.relname = 'view_late'),
                    (SELECT p.oid FROM pg_catalog.pg_proc p WHERE p.pronamespace = n.oid AND p.proname = 'track'),
                    (SELECT p.oid FROM pg_catalog.pg_proc p WHERE p.pronamespace = n.oid AND p.proname = 'guard')
               FROM pg_catalog.pg_extension x
               JOIN pg_catalog.pg_namespace n ON n.oid = x.extnamespace
               JOIN pg_catalog.pg_class c ON c.relnamespace = n.oid AND c.relname = 'event'
              WHERE x.extname = 'gundb'",
            &[],
            Mode::Read,
            1,
        )?;
        Ok(rows.first().and_then(|row| {
            Some(Extension {
                oid: row.oid(1)?,
                owner: row.oid(2)?,
                event: row.oid(3)?,
                clock_type: row.oid(4)?,
                hlc_type: row.oid(5)?,
                lane_type: row.oid(6)?,
                dot_type: row.oid(7)?,
                stamp_function: row.oid(8)?,
                guard_function: row.oid(14).unwrap_or(Oid::INVALID),
                view_state: row.oid(9).unwrap_or(Oid::INVALID),
                maintain_function: row.oid(10).unwrap_or(Oid::INVALID),
                chain_type: row.oid(11)?,
                view_late: row.oid(12).unwrap_or(Oid::INVALID),
                track_function: row.oid(13).unwrap_or(Oid::INVALID),
            })
        }))
    })?;
    // Cached plans use the types of the extension that existed when they were made.
    let oid = found.map_or(0, |found| found.oid.to_u32());
    let before = LAST_SEEN.replace(oid);
    if before != oid && before != 0 {
        spi::clear_plan_cache();
    }
    EXTENSION.set(found);
    Ok(found)
}

/// Returns the oid of one of gundb's tables; None if it does not exist, for example before ALTER EXTENSION UPDATE.
pub fn own_table(name: &str) -> Result<Option<Oid>> {
    let text = CString::new(name).map_err(|_| internal("a table's name contained a NUL byte"))?;
    // SAFETY: catalog cache lookups.
    let table = unsafe {
        let schema = pg_sys::get_rel_namespace(extension()?.event);
        pg_sys::get_relname_relid(text.as_ptr(), schema)
    };
    Ok((table != Oid::INVALID).then_some(table))
}

/// Returns true if gundb has a function of this name; not before ALTER EXTENSION UPDATE, if it is new.
pub fn has_function(name: &CStr) -> bool {
    // SAFETY: catalog cache lookups; the list is released once it has been read.
    unsafe {
        let schema = pg_sys::get_namespace_oid(c"gundb".as_ptr(), true);
        let cache = pg_sys::SysCacheIdentifier::PROCNAMEARGSNSP as i32;
        let list = pg_sys::SearchSysCacheList(cache, 1, name.as_ptr().into(), Datum::null(), Datum::null());
        let is_own = |member: &*mut pg_sys::CatCTup| {
            (*pg_sys::GETSTRUCT!(&raw mut (**member).tuple).get().cast::<pg_sys::FormData_pg_proc>()).pronamespace
                == schema
        };
        let exists = (*list).members.as_slice((*list).n_members as usize).iter().any(is_own);
        pg_sys::ReleaseCatCacheList(list);
        exists
    }
}

/// Returns the role that owns the extension.
pub fn owner() -> Result<Oid> {
    Ok(extension()?.owner)
}

/// Returns the installed version of the extension.
pub fn version() -> Result<String> {
    spi::connect(|spi| {
        let rows =
            spi.run("SELECT extversion FROM pg_catalog.pg_extension WHERE extname = 'gundb'", &[], Mode::Read, 1)?;
        rows.first().and_then(|row| row.text(1)).ok_or_else(|| internal("the extension is gone"))
    })
}

/// Returns whether a version is newer than this library.
pub fn is_newer_than_library(version: &str) -> bool {
    let parts = |version: &str| version.split('.').map(|part| part.parse::<u64>().unwrap_or(0)).collect::<Vec<_>>();
    parts(version) > parts(env!("CARGO_PKG_VERSION"))
}
