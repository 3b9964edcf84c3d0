//! Values of columns, read from the texts that events have.
//!
//! Unsafe: input functions.

use crate::error::{Error, Result, state};
use crate::pg::boundary::try_pg;
use crate::pg::call::ret;
use crate::pg::datum::MICROSECONDS_1970_TO_2000;
use crate::tracking::table::column::Column;
use crate::tracking::table::event_text::text_for;
use crate::tracking::table::text_settings::{self, Settings};
use crate::tracking::table::{Tracked, conversion};
use gundb_core::Json;
use gundb_core::timestamp::Micros;
use pgrx::pg_sys::{self, Datum, Oid};

unsafe extern "C-unwind" {
    // Unguarded binding, so that `try_pg` receives the complete error.
    fn InputFunctionCall(
        function: *mut pg_sys::FmgrInfo,
        text: *mut core::ffi::c_char,
        parameter: Oid,
        modifier: i32,
    ) -> Datum;
}

/// The input functions of a table's columns, looked up when first needed.
pub struct Input<'a> {
    tracked: &'a Tracked,
    functions: Vec<Option<(pg_sys::FmgrInfo, Oid)>>,
    memory: pg_sys::MemoryContext,
}

impl<'a> Input<'a> {
    /// # Safety
    /// `memory` outlives the value.
    pub unsafe fn of(tracked: &'a Tracked, memory: pg_sys::MemoryContext) -> Input<'a> {
        Input { tracked, functions: vec![None; tracked.columns.len()], memory }
    }

    /// Reads a value of the column with this number. Fails if the type would round or cut it.
    pub fn value(&mut self, number: usize, json: &Json) -> Result<Option<Datum>> {
        let (column, text) = (&self.tracked.columns[number], text_for(json));
        let value = self.text(number, text.as_deref().map(|text| conversion::readable(column, text)).as_deref())?;
        let Some((text, datum)) = text.zip(value).filter(|(text, _)| conversion::may_lose(column, text)) else {
            return Ok(value);
        };
        // SAFETY: a value of the column.
        let shown = unsafe { conversion::print(column, datum)? };
        if !conversion::loses(column, &text, &shown, None)? {
            return Ok(value);
        }
        let why = format!("column \"{}\" of type {} cannot hold {text:.60}", column.name, column.type_name);
        Err(Error::new(state::REFUSED_ROW, why).into())
    }

    pub fn text(&mut self, number: usize, text: Option<&str>) -> Result<Option<Datum>> {
        let (column, memory) = (&self.tracked.columns[number], self.memory);
        let parsed = text.and_then(|text| parse_common(column, text));
        if parsed.is_some() && !cfg!(debug_assertions) {
            return Ok(parsed);
        }
        let (function, parameter) = self.functions[number].get_or_insert_with(|| {
            let (mut oid, mut parameter, mut function) = (Oid::INVALID, Oid::INVALID, pg_sys::FmgrInfo::default());
            // SAFETY: catalog lookups; the memory outlives the function's description.
            unsafe {
                pg_sys::getTypeInputInfo(column.kind, &mut oid, &mut parameter);
                pg_sys::fmgr_info_cxt(oid, &mut function, memory);
            }
            (function, parameter)
        });
        // NULL is read too, since a domain may refuse it.
        let source = text.map(ret::c_string).transpose()?.map_or(core::ptr::null_mut(), Datum::cast_mut_ptr);
        let _settings = (Settings::pin(), text.filter(|_| column.has_money).and_then(text_settings::money_for));
        // SAFETY: the input function of the column's type.
        let value = try_pg(|| unsafe { InputFunctionCall(function, source, *parameter, column.modifier) })?;
        debug_assert!(parsed.is_none_or(|parsed| parsed == value), "PostgreSQL reads {text:?} otherwise");
        Ok(text.map(|_| value))
    }
}

/// Reads integers and times in the form that sites write, at half the cost of their input functions. Builds with debug
/// assertions compare the two.
fn parse_common(column: &Column, text: &str) -> Option<Datum> {
    match column.kind {
        pg_sys::INT4OID => text.parse::<i32>().ok().map(Datum::from),
        pg_sys::INT8OID => text.parse().ok().map(ret::int8),
        pg_sys::TIMESTAMPTZOID if column.modifier < 0 && text.ends_with("+00") => {
            text.parse::<Micros>().ok().map(|time| ret::int8(time.get() - MICROSECONDS_1970_TO_2000))
        }
        _ => None,
    }
}
