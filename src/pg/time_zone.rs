//! The session's time zone, and the files of the server's time zone database.
//!
//! Unsafe: PostgreSQL's time zone library.

use core::ffi::{CStr, c_char, c_int};
use pgrx::pg_sys;
use std::ffi::CString;
use std::io::Read;
use std::os::fd::FromRawFd;

/// Returns the setting `TimeZone`.
pub fn of_session() -> String {
    // SAFETY: a backend always has a zone, and its name is never freed.
    unsafe { CStr::from_ptr(pg_sys::pg_get_timezone_name(pg_sys::session_timezone)) }.to_string_lossy().into_owned()
}

/// Returns the file from which PostgreSQL reads a zone.
pub fn file(name: &str) -> Option<Vec<u8>> {
    unsafe extern "C-unwind" {
        fn pg_open_tzfile(name: *const c_char, canonical: *mut c_char) -> c_int;
    }
    // Asked for the canonical name, the function compares each part of the name with the entries of a directory, and
    // passes over those with a leading dot. So no name leads out of the database.
    let (name, mut canonical) = (CString::new(name).ok()?, [0; pg_sys::TZ_STRLEN_MAX as usize + 1]);
    let (name, canonical) = (name.as_ptr(), canonical.as_mut_ptr());
    // SAFETY: the buffer has the length that the function expects.
    let descriptor = unsafe { pg_sys::ffi::pg_guard_ffi_boundary(|| pg_open_tzfile(name, canonical)) };
    // SAFETY: nobody else has the new descriptor.
    let mut file = (descriptor >= 0).then(|| unsafe { std::fs::File::from_raw_fd(descriptor) })?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes).ok().map(|_| bytes)
}
