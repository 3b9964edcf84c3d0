//! PostgreSQL's spinlock around a value in shared memory. That of pgrx prepares for an error at each call, which takes
//! longer than the lock itself, and an append takes several.
//!
//! Must hold: code that holds the lock is short, and does not call PostgreSQL.
//!
//! Unsafe: the lock.

use crate::pg::memcheck;
use core::cell::UnsafeCell;
use core::ops::{Deref, DerefMut};
use pgrx::pg_sys::slock_t;

// Unguarded bindings of the C macros that pgrx wraps. They raise no error; a stuck lock ends the server.
unsafe extern "C" {
    fn SpinLockInit__pgrx_cshim(lock: *mut slock_t);
    fn SpinLockAcquire__pgrx_cshim(lock: *mut slock_t);
    fn SpinLockRelease__pgrx_cshim(lock: *mut slock_t);
}

pub struct SpinLock<T> {
    value: UnsafeCell<T>,
    lock: UnsafeCell<slock_t>,
}

// SAFETY: the value is reached only under the lock.
unsafe impl<T: Send> Sync for SpinLock<T> {}

impl<T> SpinLock<T> {
    pub fn new(value: T) -> SpinLock<T> {
        let new = SpinLock { value: UnsafeCell::new(value), lock: UnsafeCell::default() };
        // SAFETY: nobody else has the lock yet, and an open lock may be moved.
        unsafe { SpinLockInit__pgrx_cshim(new.lock.get()) };
        new
    }

    pub fn lock(&self) -> Guard<'_, T> {
        // SAFETY: the lock was initialized.
        unsafe { SpinLockAcquire__pgrx_cshim(self.lock.get()) };
        memcheck::mark_defined(self.value.get());
        Guard(self)
    }
}

/// The value while the lock is held.
pub struct Guard<'a, T>(&'a SpinLock<T>);

impl<T> Deref for Guard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        // SAFETY: the lock is held.
        unsafe { &*self.0.value.get() }
    }
}

impl<T> DerefMut for Guard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        // SAFETY: the lock is held.
        unsafe { &mut *self.0.value.get() }
    }
}

impl<T> Drop for Guard<'_, T> {
    fn drop(&mut self) {
        // SAFETY: the lock is held.
        unsafe { SpinLockRelease__pgrx_cshim(self.0.lock.get()) };
    }
}
