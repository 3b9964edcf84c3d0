//! Keeps gundb's own statements from calling a lesser role's function as a superuser. They need not name one for that:
//! the planner evaluates parts of indexes and statistics, types run the checks of domains, and JSON uses casts.
//!
//! At a site that runs the steps of another, no such function is called. At any site, none is evaluated by the planner
//! under the rights that gundb borrows from its owner.
//!
//! Unsafe: hooks, catalog caches.

use crate::error::{Error, Result, state};
use crate::pg::{boundary, spi};
use core::ffi::{CStr, c_char, c_int};
use pgrx::pg_sys::{self, Datum, FmgrHookEventType, FmgrInfo, Oid};
use std::sync::OnceLock;

static mut PREVIOUS_NEEDS: pg_sys::needs_fmgr_hook_type = None;
static mut PREVIOUS_CALL: pg_sys::fmgr_hook_type = None;
static HAS_FOLLOWED: OnceLock<fn() -> Result<bool>> = OnceLock::new();

/// Installs the hooks.
pub fn register(has_followed: fn() -> Result<bool>) {
    HAS_FOLLOWED.get_or_init(|| has_followed);
    // SAFETY: called from _PG_init.
    unsafe {
        (PREVIOUS_NEEDS, PREVIOUS_CALL) = (pg_sys::needs_fmgr_hook, pg_sys::fmgr_hook);
        pg_sys::needs_fmgr_hook = Some(needs_hook);
        pg_sys::fmgr_hook = Some(around_call);
    }
}

/// A function that needs the hook is not inlined either, for which its text would be parsed.
unsafe extern "C-unwind" fn needs_hook(function: Oid) -> bool {
    // SAFETY: an error unwinds a frame that has nothing to drop.
    unsafe {
        PREVIOUS_NEEDS.is_some_and(|needs| needs(function))
            || is_suspect(function) && boundary::entry(|| is_forbidden(function))
    }
}

unsafe extern "C-unwind" fn around_call(event: FmgrHookEventType::Type, info: *mut FmgrInfo, private: *mut Datum) {
    // SAFETY: as above.
    unsafe {
        if event == FmgrHookEventType::FHET_START {
            before_call((*info).fn_oid);
        }
        if let Some(previous) = PREVIOUS_CALL {
            previous(event, info, private);
        }
    }
}

/// Raises an error if a function must not be called now.
///
/// # Safety
/// The caller's frames have nothing to drop.
pub unsafe fn before_call(function: Oid) {
    let refuse = || {
        if !is_forbidden(function)? {
            return Ok(());
        }
        // SAFETY: a catalog lookup; the name is a NUL-terminated copy.
        let name = unsafe { CStr::from_ptr(pg_sys::format_procedure_qualified(function)) }.to_string_lossy();
        Err(Error::new(state::PRIVILEGE, format!("gundb does not call function {name} as a superuser"))
            .detail("It belongs to a lesser role, and may have come from another site.")
            .hint("Connect as another role, or take its schema out of the superuser's search_path. If you trust it, give it to a superuser.")
            .into())
    };
    if is_suspect(function) {
        // SAFETY: the caller's promise.
        unsafe { boundary::entry(refuse) }
    }
}

/// Returns true within a statement of the program, which marks it if the user has given the session another name.
pub fn is_of_program() -> bool {
    // SAFETY: variables of this process.
    unsafe { begins(pg_sys::application_name, b"gundb\0") || begins(pg_sys::debug_query_string, b"/* gundb */") }
}

/// The quick part of the test. The worker and gundb's functions are known by their search path.
fn is_suspect(function: Oid) -> bool {
    // SAFETY: a variable of this process.
    let is_pinned = || unsafe { begins(pg_sys::namespace_search_path, spi::PINNED_PATH.to_bytes_with_nul()) };
    function.to_u32() >= pg_sys::FirstNormalObjectId && (is_pinned() || is_of_program())
}

fn is_forbidden(function: Oid) -> Result<bool> {
    // SAFETY: catalog cache lookups; the tuple is released once it has been read.
    let may_be_folded = unsafe {
        let tuple = pg_sys::SearchSysCache1(pg_sys::SysCacheIdentifier::PROCOID as c_int, function.into());
        if tuple.is_null() {
            return Ok(false);
        }
        let pg_sys::FormData_pg_proc { proowner, provolatile, .. } =
            *pg_sys::GETSTRUCT!(tuple).get().cast::<pg_sys::FormData_pg_proc>();
        pg_sys::ReleaseSysCache(tuple);
        if proowner == pg_sys::GetUserId() || !pg_sys::superuser() || pg_sys::superuser_arg(proowner) {
            return Ok(false);
        }
        provolatile as u8 != pg_sys::PROVOLATILE_VOLATILE
    };
    Ok(may_be_folded && spi::has_borrowed_rights()
        || HAS_FOLLOWED.get().map_or(Ok(false), |has_followed| has_followed())?)
}

/// # Safety
/// The text is NUL-terminated, or null. No byte is read after one that differs.
unsafe fn begins(text: *const c_char, start: &[u8]) -> bool {
    !text.is_null() && start.iter().enumerate().all(|(at, byte)| unsafe { *text.add(at).cast::<u8>() } == *byte)
}
