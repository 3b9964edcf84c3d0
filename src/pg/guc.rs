//! Configuration parameters: setting one for a while, and reading the configuration files again.
//!
//! Unsafe: settings.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use core::ffi::CStr;
use pgrx::pg_sys;

/// Reads the configuration files again if this process was signalled to.
pub fn reload_if_asked() -> Result<()> {
    // Unguarded binding, so that `try_pg` receives the complete error.
    unsafe extern "C-unwind" {
        fn ProcessConfigFile(context: pg_sys::GucContext::Type);
    }
    // SAFETY: a flag that a signal handler sets. PostgreSQL's own long waits reload in the same way.
    unsafe {
        if (&raw const pg_sys::ConfigReloadPending).read_volatile() == 0 {
            return Ok(());
        }
        (&raw mut pg_sys::ConfigReloadPending).write_volatile(0);
        try_pg(|| ProcessConfigFile(pg_sys::GucContext::PGC_SIGHUP))
    }
}

/// Sets a parameter as a superuser's SET does.
pub fn set_for_session(name: &CStr, value: &CStr) {
    set(name, value, pg_sys::GucContext::PGC_SUSET, pg_sys::GucAction::GUC_ACTION_SET);
}

/// Sets a parameter as SET LOCAL does.
pub fn set_for_transaction(name: &CStr, value: &CStr) {
    set(name, value, pg_sys::GucContext::PGC_USERSET, pg_sys::GucAction::GUC_ACTION_LOCAL);
}

/// Returns the value of a parameter; an empty text if there is no such parameter.
pub fn get(name: &CStr) -> String {
    // SAFETY: the result is NUL-terminated or null, and is copied at once.
    unsafe {
        let value = pg_sys::GetConfigOption(name.as_ptr(), true, false);
        if value.is_null() { String::new() } else { CStr::from_ptr(value).to_string_lossy().into_owned() }
    }
}

fn set(name: &CStr, value: &CStr, context: pg_sys::GucContext::Type, action: pg_sys::GucAction::Type) {
    let source = pg_sys::GucSource::PGC_S_SESSION;
    // SAFETY: NUL-terminated strings, which are copied.
    unsafe { pg_sys::set_config_option(name.as_ptr(), value.as_ptr(), context, source, action, true, 0, false) };
}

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
        // SAFETY: the nest level is closed when the value drops.
        let guard = GucGuard(unsafe { pg_sys::NewGUCNestLevel() });
        set(name, value, context, pg_sys::GucAction::GUC_ACTION_SAVE);
        guard
    }
}

impl Drop for GucGuard {
    fn drop(&mut self) {
        // SAFETY: gives back what was saved; does not raise.
        unsafe { pg_sys::AtEOXact_GUC(false, self.0) };
    }
}

/// Makes only triggers fire that are enabled as ALWAYS or REPLICA, for as long as it lives.
pub struct ReplicaRole(core::ffi::c_int);

impl ReplicaRole {
    pub fn assume() -> ReplicaRole {
        // SAFETY: the variable behind session_replication_role, which is read when triggers fire. Changing the setting
        // itself would invalidate all plans.
        unsafe {
            let before = ReplicaRole(pg_sys::SessionReplicationRole);
            pg_sys::SessionReplicationRole = pg_sys::SESSION_REPLICATION_ROLE_REPLICA as core::ffi::c_int;
            before
        }
    }
}

impl Drop for ReplicaRole {
    fn drop(&mut self) {
        // SAFETY: gives back what was saved.
        unsafe { pg_sys::SessionReplicationRole = self.0 };
    }
}
