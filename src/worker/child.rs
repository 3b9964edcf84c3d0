//! A process that the worker starts for work that cannot be cut into short transactions.
//!
//! Must hold: it ends with the worker, so it keeps nobody from dropping or copying the database.
//!
//! Unsafe: background workers.

use crate::error::Result;
use crate::pg::{boundary, guc};
use crate::replication;
use crate::worker::{event_loop, launcher};
use pgrx::pg_sys::{self, Datum, Oid};
use std::time::Instant;

pub struct Child {
    handle: *mut pg_sys::BackgroundWorkerHandle,
    pub begun: Instant,
}

impl Child {
    /// Starts a process that logs in as a role, or with an invalid one as a superuser. Returns None if no slot is free.
    pub fn start(kind: &str, function: &str, role: Oid) -> Option<Child> {
        // SAFETY: variables of this process; PostgreSQL copies the description, and the handle outlives transactions.
        unsafe {
            let mut description = launcher::for_database(kind, function, pg_sys::MyDatabaseId);
            description.bgw_main_arg = Datum::from(description.bgw_main_arg.value() | (role.to_u32() as usize) << 32);
            let mut handle = core::ptr::null_mut();
            let register = |_: &mut _| pg_sys::RegisterDynamicBackgroundWorker(&mut description, &mut handle);
            let is_started = pgrx::PgMemoryContexts::TopMemoryContext.switch_to(register);
            is_started.then(|| Child { handle, begun: Instant::now() })
        }
    }

    /// The worker's latch is set when this becomes false.
    pub fn is_running(&self) -> bool {
        // SAFETY: a handle of this process.
        unsafe { pg_sys::GetBackgroundWorkerPid(self.handle, &mut 0) != pg_sys::BgwHandleStatus::BGWH_STOPPED }
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        // SAFETY: a handle of this process, which is not used again.
        unsafe {
            pg_sys::TerminateBackgroundWorker(self.handle);
            pg_sys::pfree(self.handle.cast());
        }
    }
}

/// Does the work of such a process, with the settings of the worker.
///
/// # Safety
/// Called by the process before anything else, with the argument of its main function.
pub unsafe fn run(arg: Datum, work: fn() -> Result<()>) {
    // SAFETY: the caller's promise.
    unsafe {
        boundary::entry(|| {
            event_loop::listen_to_signals();
            connect(arg);
            replication::settings::pin_all_transactions();
            guc::set_for_session(c"search_path", c"pg_catalog, pg_temp");
            work().or_else(|failure| if event_loop::is_stopped() { Ok(()) } else { Err(failure) })
        })
    }
}

/// Connects such a process to its database. Returns its role.
///
/// # Safety
/// Called once by the process, with the argument of its main function.
pub unsafe fn connect(arg: Datum) -> Oid {
    let role = Oid::from((arg.value() >> 32) as u32);
    // SAFETY: the caller's promise.
    unsafe {
        pg_sys::BackgroundWorkerInitializeConnectionByOid(Oid::from(arg.value() as u32), role, 0);
        pg_sys::CurrentMemoryContext = pg_sys::TopMemoryContext;
    }
    role
}
