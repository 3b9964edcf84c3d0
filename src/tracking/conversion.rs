//! The text of an event, read by a column's present type, which may not be the type that printed it.
//!
//! Unsafe: input and output functions.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use crate::pg::call::ret;
use crate::tracking::column::Column;
use crate::tracking::pinned::{self, Settings};
use crate::tracking::told::own_text;
use core::ffi::c_char;
use pgrx::pg_sys::{self, Datum, Oid};
use std::ffi::CStr;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn OidInputFunctionCall(function: Oid, text: *mut c_char, parameter: Oid, modifier: i32) -> Datum;
    fn OidOutputFunctionCall(function: Oid, value: Datum) -> *mut c_char;
}

/// Returns the text from which the session reads a value of an event, given as JSON. None for null.
pub fn session_text(column: &Column, json: &str) -> Result<Option<String>> {
    match own_text(json) {
        // SAFETY: a value of the column.
        Some(text) if column.has_money => unsafe { output(column, read(column, &text)?).map(Some) },
        text => Ok(text),
    }
}

fn read(column: &Column, text: &str) -> Result<Datum> {
    let _money = column.has_money.then(|| pinned::money_for(text));
    input(column.kind, column.modifier, text)
}

fn input(kind: Oid, modifier: i32, text: &str) -> Result<Datum> {
    let (_settings, text) = (Settings::pin(), ret::c_string(text)?.cast_mut_ptr());
    let (mut function, mut parameter) = (Oid::INVALID, Oid::INVALID);
    // SAFETY: the type's own input function.
    unsafe {
        pg_sys::getTypeInputInfo(kind, &mut function, &mut parameter);
        try_pg(|| OidInputFunctionCall(function, text, parameter, modifier))
    }
}

/// Prints a value of a column under the present settings.
unsafe fn output(column: &Column, value: Datum) -> Result<String> {
    // SAFETY: the output function of the value's type; it returns a NUL-terminated string.
    unsafe {
        Ok(CStr::from_ptr(try_pg(|| OidOutputFunctionCall(column.output, value))?).to_string_lossy().into_owned())
    }
}
