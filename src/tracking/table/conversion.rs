//! The text of an event, read by a column's present type, which may not be the type that printed it.
//!
//! A type may read a text without an error and yet lose some of it: `date` drops the time, `numeric(8,1)` rounds. No
//! list of such types is complete. So the value is printed, and the types that other sites have judge whether it is the
//! same.
//!
//! Unsafe: input and output functions.

use crate::error::{ErrorClass, Result};
use crate::pg::boundary::try_pg;
use crate::pg::call::ret;
use crate::pg::subtransaction;
use crate::tracking::table::column::{Column, Form};
use crate::tracking::table::event_text::own_text;
use crate::tracking::table::text_settings::{self, Settings};
use core::ffi::c_char;
use gundb_core::Decimal;
use pgrx::pg_sys::{self, Datum, Oid};
use std::borrow::Cow;
use std::ffi::CStr;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn OidInputFunctionCall(function: Oid, text: *mut c_char, parameter: Oid, modifier: i32) -> Datum;
    fn OidOutputFunctionCall(function: Oid, value: Datum) -> *mut c_char;
    fn OidFunctionCall2Coll(function: Oid, collation: Oid, a: Datum, b: Datum) -> Datum;
}

/// Returns the text from which the session reads a value of an event, given as JSON. None for null.
pub fn session_text(column: &Column, json: &str) -> Result<Option<String>> {
    match own_text(json) {
        // SAFETY: a value of the column.
        Some(text) if column.has_money => unsafe { output(column, read(column, &text)?).map(Some) },
        text => Ok(text.map(|text| readable(column, &text).into_owned())),
    }
}

/// Returns a text as the column's type can read it: numbers take no sign of money, and integers no decimal places, not
/// even zeros.
pub fn readable<'a>(column: &Column, text: &'a str) -> Cow<'a, str> {
    match column.form {
        Form::Number if text.contains('$') => amount(text).into(),
        Form::Smallint | Form::Integer | Form::Bigint => {
            let zeros = text.split_once('.').filter(|(_, fraction)| fraction.bytes().all(|digit| digit == b'0'));
            zeros.map_or(text, |(whole, _)| whole).into()
        }
        _ => text.into(),
    }
}

/// Returns the number in a text of `money`.
fn amount(text: &str) -> String {
    text.replace(['$', ','], "")
}

/// Returns the text that a column shows for the text of an event, or None if its type cannot read that.
pub fn shown(column: &Column, text: &str) -> Result<Option<String>> {
    // SAFETY: a value of the column.
    unless_refused(|| unsafe { print(column, read(column, text)?) })
}

/// Returns the text of a value.
///
/// # Safety
/// The value is one of the column's.
pub unsafe fn print(column: &Column, value: Datum) -> Result<String> {
    let _settings = (Settings::pin(), column.has_money.then(text_settings::money));
    // SAFETY: the caller's promise.
    unsafe { output(column, value) }
}

/// Returns false if a column's type is sure to keep the value of this text, if it can read it at all.
pub fn may_lose(column: &Column, text: &str) -> bool {
    match column.form {
        Form::Text => text.ends_with(' '),
        Form::Boolean | Form::Smallint | Form::Integer | Form::Bigint | Form::Json | Form::Jsonb => false,
        _ if column.base.0 == pg_sys::NUMERICOID && column.scale.is_some_and(|scale| has_places(text, scale)) => false,
        _ => column.base.1 >= 0 || column.characters_max.is_some() || !column.other_types.is_empty(),
    }
}

/// Returns true if a text ends with a point and at least one digit, but at most `scale`.
fn has_places(text: &str, scale: usize) -> bool {
    let places = text.bytes().rev().take_while(u8::is_ascii_digit).count();
    (1..=scale).contains(&places) && text[..text.len() - places].ends_with('.')
}

/// Returns true if a column, which shows the text of an event as `shown`, has lost some of its value. `peer` is the
/// column before or after a change of its type.
pub fn loses(column: &Column, text: &str, shown: &str, peer: Option<&Column>) -> Result<bool> {
    if text == shown {
        return Ok(false);
    }
    let is_number = column.form == Form::Number || column.scale.is_some() || column.base.0 == pg_sys::MONEYOID;
    if let (true, Ok(number), Ok(kept)) = (is_number, text.parse::<Decimal>(), amount(shown).parse::<Decimal>()) {
        return Ok(number != kept);
    }
    if column.characters_max.is_some() || column.base.0 == pg_sys::CHAROID {
        return Ok(column.base.0 != pg_sys::BPCHAROID || text.trim_end() != shown.trim_end());
    }
    let mut judges = Vec::from_iter([Some(column), peer].into_iter().flatten().map(|column| column.base.0));
    for name in &column.other_types {
        // A peer must not make this site run functions of its choice.
        let kind = unless_refused(|| input(pg_sys::REGTYPEOID, -1, name))?.map(|kind| kind.value() as u32);
        judges.extend(kind.filter(|kind| *kind < pg_sys::FirstNormalObjectId).map(Oid::from));
    }
    for judge in judges {
        if unless_refused(|| tells_apart(judge, text, shown))? == Some(true) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns true if a type reads two texts as different values. A type for texts cannot judge: it sees only spellings.
fn tells_apart(kind: Oid, a: &str, b: &str) -> Result<bool> {
    // SAFETY: cache lookups; the operator is the type's own.
    unsafe {
        let mut category = 0;
        try_pg(|| pg_sys::get_type_category_preferred(kind, &mut category, &mut false))?;
        let equal = (*pg_sys::lookup_type_cache(kind, pg_sys::TYPECACHE_EQ_OPR as i32)).eq_opr;
        if equal == Oid::INVALID || category as u8 == pg_sys::TYPCATEGORY_STRING {
            return Ok(false);
        }
        let (function, a) = (pg_sys::get_opcode(equal), input(kind, -1, a)?);
        let Some(b) = unless_refused(|| input(kind, -1, b))? else {
            // A time without its date, for instance.
            return Ok(category as u8 == pg_sys::TYPCATEGORY_DATETIME);
        };
        Ok(try_pg(|| OidFunctionCall2Coll(function, pg_sys::DEFAULT_COLLATION_OID, a, b))?.value() == 0)
    }
}

/// Returns None if `f` fails because of the data.
pub fn unless_refused<T>(f: impl FnOnce() -> Result<T>) -> Result<Option<T>> {
    match subtransaction::attempt(f)? {
        Err(failure) if failure.class() == ErrorClass::Refusal => {
            failure.free();
            Ok(None)
        }
        result => result.map(Some),
    }
}

pub fn read(column: &Column, text: &str) -> Result<Datum> {
    let _money = column.has_money.then(|| text_settings::money_for(text));
    input(column.kind, column.modifier, &readable(column, text))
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
