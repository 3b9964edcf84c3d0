//! An array in shared memory, of a length that is fixed when the server starts.
//!
//! Unsafe: shared memory.

use core::ffi::CStr;
use pgrx::pg_sys;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicPtr, AtomicUsize};

/// The address of the array. Backends inherit it from the postmaster. The array is empty if gundb was not preloaded.
pub struct SharedArray<T> {
    name: &'static CStr,
    start: AtomicPtr<T>,
    len: AtomicUsize,
}

impl<T> SharedArray<T> {
    pub const fn new(name: &'static CStr) -> SharedArray<T> {
        SharedArray { name, start: AtomicPtr::new(core::ptr::dangling_mut()), len: AtomicUsize::new(0) }
    }

    /// Finds the array in shared memory, or creates it with elements from `empty`.
    ///
    /// # Safety
    /// Only in the hook that initializes shared memory, which was requested. `T` has no pointers into one process, and
    /// needs no greater alignment than a cache line's.
    pub unsafe fn attach(&self, len: usize, empty: impl Fn() -> T) {
        let mut found = false;
        // SAFETY: the memory has the requested size, and begins at a cache line.
        unsafe {
            let start = pg_sys::ShmemInitStruct(self.name.as_ptr(), len * size_of::<T>(), &mut found).cast::<T>();
            if !found {
                (0..len).for_each(|i| start.add(i).write(empty()));
            }
            self.start.store(start, Relaxed);
        }
        self.len.store(len, Relaxed);
    }

    pub fn all(&self) -> &[T] {
        // SAFETY: the elements were written in `attach`, and shared memory stays mapped.
        unsafe { core::slice::from_raw_parts(self.start.load(Relaxed), self.len.load(Relaxed)) }
    }

    /// Returns the element that is `offset` places behind the one that a number hashes to.
    pub fn by_hash(&self, number: u64, offset: usize) -> Option<&T> {
        // Fibonacci hashing spreads numbers that differ by little, such as the OIDs of tables.
        let hash = (number.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 40) as usize;
        let all = self.all();
        all.get((hash + offset).checked_rem(all.len())?)
    }
}
