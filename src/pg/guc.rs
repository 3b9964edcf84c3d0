//! A configuration parameter that is set for a while.
//!
//! Unsafe: settings.

use core::ffi::CStr;
use pgrx::pg_sys;

/// Restores the previous value of the parameter when it drops, also while an error unwinds.
pub struct GucGuard(i32);

impl GucGuard {
    pub fn new(name: &CStr, value: &CStr) -> GucGuard {
        GucGuard::set(name, value, pg_sys::GucContext::PGC_USERSET)
    }

    /// Sets a parameter that only superusers may set.
    pub fn privileged(name: &CStr, value: &CStr) -> GucGuard {
        GucGuard::set(name, value, pg_sys::GucContext::PGC_SUSET)
    }

    fn set(name: &CStr, value: &CStr, context: pg_sys::GucContext::Type) -> GucGuard {
        // SAFETY: NUL-terminated strings, copied; the nest level is closed when the value drops.
        unsafe {
            let guard = GucGuard(pg_sys::NewGUCNestLevel());
            pg_sys::set_config_option(
                name.as_ptr(),
                value.as_ptr(),
                context,
                pg_sys::GucSource::PGC_S_SESSION,
                pg_sys::GucAction::GUC_ACTION_SAVE,
                true,
                0,
                false,
            );
            guard
        }
    }
}

impl Drop for GucGuard {
    fn drop(&mut self) {
        // SAFETY: gives back what was saved; does not raise.
        unsafe { pg_sys::AtEOXact_GUC(false, self.0) };
    }
}
