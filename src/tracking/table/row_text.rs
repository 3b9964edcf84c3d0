//! The content of events: values as the text that their type prints, and the text of keys.
//!
//! In events, numbers, booleans, and JSON objects and arrays stand as such; all other values are strings. So
//! `data->>'x'` is the text of column x, whatever its type, and NULL only if the column is. JSON null, for instance, is
//! the string `null`.
//!
//! Must hold: the text does not depend on the session's settings. [`Settings`] ensures that, with the same values as
//! pg_dump.
//!
//! Unsafe: datums.

use crate::error::{Error, Result, state};
use crate::pg::boundary::{try_pg, warning_with_hint};
use crate::pg::datum::{bytes_of, text_of};
use crate::pg::jsonb;
use crate::pg::partition::Partition;
use crate::tracking::capture::appender;
use crate::tracking::table::column::{Column, Form};
use crate::tracking::table::event_text::{ExpectedRow, UNLIMITED, own_text};
use crate::tracking::table::text_settings::{self, Settings};
use crate::tracking::table::{Tracked, conversion};
use crate::{catalog, settings};
use gundb_core::Decimal;
use gundb_core::json::{Json, Limits, Printer, TooLarge, canonical_text};
use gundb_core::tracked::{self, ADD, Overwrite, merge_crdts};
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::{self, Datum};
use std::borrow::Cow;
use std::ffi::CStr;

unsafe extern "C-unwind" {
    // Unguarded bindings, so that `try_pg` receives the complete error.
    fn OutputFunctionCall(function: *mut pg_sys::FmgrInfo, value: Datum) -> *mut core::ffi::c_char;
    fn datum_image_eq(a: Datum, b: Datum, by_value: bool, length: core::ffi::c_int) -> bool;
}

/// A value as it stands in an event.
enum Value<'a> {
    /// A string.
    Text(Cow<'a, str>),
    /// Anything else, as canonical JSON.
    Json(Cow<'a, str>),
}

impl Value<'_> {
    fn text(&self) -> &str {
        match self {
            Value::Text(text) | Value::Json(text) => text,
        }
    }

    fn print(&self, printer: &mut Printer) -> core::result::Result<(), TooLarge> {
        match self {
            Value::Text(text) => printer.string(text),
            Value::Json(text) => printer.number(text),
        }
    }
}

/// The columns of a row: values and null flags.
#[derive(Clone)]
pub struct Row {
    pub values: Vec<Datum>,
    pub nulls: Vec<bool>,
}

impl Row {
    pub fn of_nulls(width: usize) -> Row {
        Row { values: vec![Datum::null(); width], nulls: vec![true; width] }
    }

    /// Gives a row of a partition the positions of the root.
    pub fn in_root(self, partition: Option<&Partition>) -> Row {
        let Some(Partition { places: Some(places), .. }) = partition else { return self };
        let cell = |place: &Option<usize>| place.map_or((Datum::null(), true), |at| (self.values[at], self.nulls[at]));
        let (values, nulls) = places.iter().map(cell).unzip();
        Row { values, nulls }
    }

    /// # Safety
    /// The slot holds a row, into which the values point.
    pub unsafe fn of_slot(slot: *mut pg_sys::TupleTableSlot) -> Row {
        // SAFETY: the caller's promise.
        unsafe {
            let columns = (*(*slot).tts_tupleDescriptor).natts;
            pg_sys::slot_getsomeattrs(slot, columns);
            Row {
                values: core::slice::from_raw_parts((*slot).tts_values, columns as usize).to_vec(),
                nulls: core::slice::from_raw_parts((*slot).tts_isnull, columns as usize).to_vec(),
            }
        }
    }

    pub fn set(&mut self, place: usize, value: Option<Datum>) {
        (self.values[place], self.nulls[place]) = (value.unwrap_or(Datum::null()), value.is_none());
    }

    pub fn value(&self, column: &Column) -> Option<Datum> {
        (!self.nulls[column.place]).then(|| self.values[column.place])
    }

    /// Returns the value of a column of an integer type.
    pub fn integer(&self, column: &Column) -> Option<i64> {
        let value = self.value(column)?.value();
        match column.form {
            Form::Smallint => Some((value as i16).into()),
            Form::Integer => Some((value as i32).into()),
            Form::Bigint => Some(value as i64),
            _ => None,
        }
    }
}

/// The state of a row before a change.
#[derive(Clone, Copy)]
pub enum Before<'a> {
    Nothing,
    Row(&'a Row),
    /// The row as its events give it.
    Expected(&'a ExpectedRow),
}

/// Prints the rows of a tracked table.
pub struct Content<'a> {
    pub tracked: &'a Tracked,
    /// Output functions by column, looked up when first needed.
    outputs: Vec<Option<Box<pg_sys::FmgrInfo>>>,
    memory: PgMemoryContexts,
    limit: usize,
    /// True if it has warned of an overwritten CRDT value.
    has_warned: bool,
}

impl<'a> Content<'a> {
    pub fn of(tracked: &'a Tracked) -> Content<'a> {
        let outputs = tracked.columns.iter().map(|_| None).collect();
        let memory = PgMemoryContexts::new("gundb output functions");
        Content { tracked, outputs, memory, limit: settings::max_event_bytes(), has_warned: false }
    }

    /// Returns whether two rows have the same key and scope.
    ///
    /// # Safety
    /// Both are rows of the table.
    pub unsafe fn has_same_key(&self, a: &Row, b: &Row) -> bool {
        // SAFETY: the caller's promise.
        let is_same = |column| unsafe { is_same(column, a, b) };
        self.tracked.key.iter().all(|at| is_same(&self.tracked.columns[*at]))
            && self.tracked.scope_column().is_none_or(is_same)
    }

    /// Returns the text of a row's key: that of its column, or a JSON array for several columns.
    ///
    /// # Safety
    /// The row is one of the table's.
    pub unsafe fn key(&mut self, row: &Row) -> Result<String> {
        let _settings = Settings::pin();
        let tracked = self.tracked;
        if let [column] = tracked.key.as_slice() {
            // SAFETY: the caller's promise.
            let value = unsafe { self.value(*column, row.values[tracked.columns[*column].place])? };
            return Ok(tracked.with_prefix(value.text().to_owned()));
        }
        let mut printer = Printer::new(self.limit);
        printer.begin_array().map_err(too_large)?;
        for &column in &tracked.key {
            // SAFETY: the caller's promise.
            let value = unsafe { self.value(column, row.values[tracked.columns[column].place])? };
            value.print(&mut printer).map_err(too_large)?;
        }
        printer.end_array().map_err(too_large)?;
        Ok(tracked.with_prefix(printer.finish()))
    }

    /// Returns the data of an event: the columns that differ from what was there before, and those tied to them. None
    /// if none does.
    ///
    /// # Safety
    /// Both are rows of the table.
    pub unsafe fn data(&mut self, before: Before, row: &Row) -> Result<Option<String>> {
        let _settings = Settings::pin();
        let tracked = self.tracked;
        let mut groups = Vec::new();
        for (number, column) in tracked.columns.iter().enumerate() {
            // SAFETY: the caller's promise.
            let is_same = match before {
                Before::Nothing => break,
                Before::Row(before) => unsafe { is_same(column, before, row) },
                Before::Expected(told) => match &told[number] {
                    Some(json) => unsafe { self.is_as_told(number, json, row)? },
                    None => true,
                },
            };
            groups.extend((!is_same).then_some(column.group));
        }
        let is_whole = matches!(before, Before::Nothing);
        if !is_whole && groups.is_empty() {
            return Ok(None);
        }
        let mut printer = Printer::reusing(String::with_capacity(128), self.limit);
        let mut amounts = Vec::new();
        // Columns are in the order of jsonb. The amounts come last, which is right unless a name sorts after theirs.
        let mut is_in_order = true;
        printer.begin_object().map_err(too_large)?;
        for (number, column) in
            tracked.columns.iter().enumerate().filter(|(_, c)| is_whole || groups.contains(&c.group))
        {
            // SAFETY: as above.
            if let Some(amount) = unsafe { self.amount(number, before, row)? } {
                amounts.push((&column.property, amount));
                continue;
            }
            is_in_order = (column.property.len(), column.property.as_str()) < (ADD.len(), ADD);
            printer.key(&column.property).map_err(too_large)?;
            match row.value(column) {
                None => printer.null().map_err(too_large)?,
                // SAFETY: as above.
                Some(value) => unsafe { self.value(number, value)?.print(&mut printer).map_err(too_large)? },
            }
        }
        if amounts.is_empty() {
            printer.end_object().map_err(too_large)?;
            return Ok(Some(printer.finish()));
        }
        printer.key(ADD).and_then(|()| printer.begin_object()).map_err(too_large)?;
        for (property, amount) in amounts {
            printer.key(property).and_then(|()| printer.number(&amount.to_string())).map_err(too_large)?;
        }
        printer.end_object().and_then(|()| printer.end_object()).map_err(too_large)?;
        if is_in_order {
            debug_assert!(gundb_core::json::is_canonical(printer.as_str(), UNLIMITED), "{}", printer.as_str());
            return Ok(Some(printer.finish()));
        }
        Ok(Some(canonical_text(printer.as_str(), UNLIMITED).map_err(|_| appender::too_large())?))
    }

    /// Returns whether a column of a row has the value of an event, given as JSON. The event may be from before a
    /// change of the column's type, and spell the value differently.
    ///
    /// # Safety
    /// The row is one of the table's.
    pub unsafe fn is_as_told(&mut self, number: usize, json: &str, row: &Row) -> Result<bool> {
        let column = &self.tracked.columns[number];
        // SAFETY: the caller's promise.
        unsafe {
            if self.json(number, row.value(column))? == json {
                return Ok(true);
            }
            let Some((text, value)) = own_text(json).zip(row.value(column)) else { return Ok(false) };
            let shown = conversion::print(column, value)?;
            Ok(conversion::shown(column, &text)?.as_ref() == Some(&shown)
                && !(conversion::may_lose(column, &text) && conversion::loses(column, &text, &shown, None)?))
        }
    }

    /// Returns the amount that a change adds to a summed column, or None if the event must have the column's value.
    ///
    /// # Safety
    /// Both are rows of the table.
    pub unsafe fn amount(&mut self, number: usize, before: Before, row: &Row) -> Result<Option<Decimal>> {
        let column = &self.tracked.columns[number];
        if !column.is_sum || column.scale.is_none() {
            return Ok(None);
        }
        if let Before::Row(before) = before
            && let Some((before, after)) = integer(column, before).zip(integer(column, row))
        {
            return Ok(Some(Decimal::from(i128::from(after) - i128::from(before))));
        }
        // SAFETY: the caller's promise.
        let mut value_in = |row: &Row| unsafe { self.parsed(number, row.value(column)) };
        let after = value_in(row)?;
        if let Json::String(text) = after {
            return Err(Error::new(state::OUT_OF_RANGE, format!("summed column \"{}\" cannot be {text}", column.name))
                .hint("Write a finite number.")
                .into());
        }
        let before = match before {
            Before::Nothing => Some(Decimal::zero()),
            Before::Row(before) if before.value(column).is_none() => Some(Decimal::zero()),
            Before::Row(before) => tracked::number(&value_in(before)?),
            Before::Expected(_) => None,
        };
        Ok(tracked::number(&after).zip(before).map(|(after, before)| after.plus(&before.negated())))
    }

    /// Returns whether a change has replaced a CRDT value by one that lacks some of it. Raises an error if the merge
    /// would double a counter, and warns if it undoes an overwrite.
    ///
    /// # Safety
    /// Both are rows of the table.
    pub unsafe fn needs_merge(&mut self, before: &Row, row: &Row) -> Result<bool> {
        let mut needs_merge = false;
        for (number, column) in self.tracked.columns.iter().enumerate() {
            // SAFETY: the caller's promise.
            unsafe {
                if column.is_crdt && !is_same(column, before, row) {
                    let after = self.parsed(number, row.value(column))?;
                    let before = self.parsed(number, before.value(column))?;
                    if merge_crdts(&before, &after) != after {
                        Overwrite::of(&before, &after).map_or(Ok(()), |overwrite| self.object(column, overwrite))?;
                        needs_merge = true;
                    }
                }
            }
        }
        Ok(needs_merge)
    }

    fn object(&mut self, column: &Column, overwrite: Overwrite) -> Result<()> {
        let subject =
            || Result::Ok(format!("column \"{}\" of {}", column.name, catalog::quoted_table(self.tracked.table)?));
        match overwrite {
            Overwrite::Reissued => Err(Error::new(
                state::INVALID_PARAMETER,
                format!("cannot overwrite {} with a reissued counter", subject()?),
            )
            .detail("A tracked table merges the two counters, which would add the copy to the old total.")
            .hint("Change the counter by +, - or gundb.transfer(). To add another, write x || gundb.reissue(y).")
            .into()),
            Overwrite::Fresh if core::mem::replace(&mut self.has_warned, true) => Ok(()),
            Overwrite::Fresh => warning_with_hint(
                format!("{} keeps its old content, since a tracked table merges what is written", subject()?),
                "Change the value by its operators and functions, such as - or gundb.remove().",
            ),
        }
    }

    /// Returns a row as events would give it.
    ///
    /// # Safety
    /// The row is one of the table's.
    pub unsafe fn told(&mut self, row: &Row) -> Result<ExpectedRow> {
        let columns = self.tracked.columns.iter().enumerate();
        // SAFETY: the caller's promise.
        columns.map(|(number, column)| unsafe { self.json(number, row.value(column)) }.map(Some)).collect()
    }

    /// Like [`Content::json`], parsed.
    ///
    /// # Safety
    /// The value is one of the column's.
    pub unsafe fn parsed(&mut self, number: usize, value: Option<Datum>) -> Result<Json> {
        // SAFETY: the caller's promise.
        Ok(Json::parse(&unsafe { self.json(number, value)? }, UNLIMITED).map_err(|_| appender::too_large())?)
    }

    /// Returns a value of a column as JSON, as it stands in an event.
    ///
    /// # Safety
    /// The value is one of the column's.
    pub unsafe fn json(&mut self, number: usize, value: Option<Datum>) -> Result<String> {
        let Some(value) = value else { return Ok("null".to_owned()) };
        let _settings = Settings::pin();
        let mut printer = Printer::new(usize::MAX);
        // SAFETY: the caller's promise.
        unsafe { self.value(number, value)?.print(&mut printer).map_err(too_large)? };
        Ok(printer.finish())
    }

    /// Returns a value of a column as it stands in an event.
    unsafe fn value<'v>(&mut self, number: usize, value: Datum) -> Result<Value<'v>> {
        // SAFETY: the value has the column's type.
        unsafe { value_of(&self.tracked.columns[number], value, self.limit, || self.printed(number, value)) }
    }

    /// Returns the text that a column's output function prints.
    unsafe fn printed(&mut self, number: usize, value: Datum) -> Result<String> {
        let Content { outputs, memory, .. } = self;
        let output = outputs[number].get_or_insert_with(|| {
            let mut function = Box::<pg_sys::FmgrInfo>::default();
            // SAFETY: the memory lives as long as the function's description.
            unsafe { pg_sys::fmgr_info_cxt(self.tracked.columns[number].output, &mut *function, memory.value()) };
            function
        });
        let function = &raw mut **output;
        let _money = self.tracked.columns[number].has_money.then(text_settings::money);
        // SAFETY: the output function of the value's type; it returns a NUL-terminated string.
        unsafe {
            let text = try_pg(|| OutputFunctionCall(function, value))?;
            let owned = CStr::from_ptr(text).to_string_lossy().into_owned();
            pg_sys::pfree(text.cast());
            Ok(owned)
        }
    }
}

/// Like [`Content::json`], for any column of the table, and slower.
///
/// # Safety
/// The value is one of the column's.
pub unsafe fn json_of(column: &Column, value: Option<Datum>) -> Result<String> {
    let Some(value) = value else { return Ok("null".to_owned()) };
    let mut printer = Printer::new(usize::MAX);
    // SAFETY: the caller's promise.
    let value = unsafe { value_of(column, value, usize::MAX, || conversion::print(column, value))? };
    value.print(&mut printer).map_err(too_large)?;
    Ok(printer.finish())
}

/// Returns a value as it stands in an event. `printed` returns the text that its type prints.
unsafe fn value_of<'v>(
    column: &Column,
    value: Datum,
    limit: usize,
    printed: impl FnOnce() -> Result<String>,
) -> Result<Value<'v>> {
    // SAFETY: the value has the column's type.
    unsafe {
        Ok(match column.form {
            Form::Text => Value::Text(text_of(value).into()),
            Form::Boolean => Value::Json(if value.value() != 0 { "true" } else { "false" }.into()),
            Form::Smallint => Value::Json((value.value() as i16).to_string().into()),
            Form::Integer => Value::Json((value.value() as i32).to_string().into()),
            Form::Bigint => Value::Json((value.value() as i64).to_string().into()),
            Form::Number => {
                let text = printed()?;
                // Others, such as 1e+20, NaN and -0, would not keep their text.
                if is_canonical(&text) { Value::Json(text.into()) } else { Value::Text(text.into()) }
            }
            Form::Json => {
                let text = text_of(value);
                of_json(text.into(), is_canonical(text))
            }
            Form::Jsonb => {
                let mut printer = Printer::new(limit);
                jsonb::print(bytes_of(value), &mut printer).map_err(|_| too_large(TooLarge { limit_bytes: 0 }))?;
                of_json(printer.finish().into(), true)
            }
            Form::Printed => Value::Text(printed()?.into()),
        })
    }
}

/// Returns whether a text is JSON that jsonb prints in the same way.
fn is_canonical(text: &str) -> bool {
    gundb_core::json::is_canonical(text, Limits::default())
}

/// Returns JSON as it stands in an event.
fn of_json(text: Cow<str>, is_canonical: bool) -> Value {
    let is_such = is_canonical && !text.starts_with(['"', 'n']);
    if is_such { Value::Json(text) } else { Value::Text(text) }
}

/// Returns whether two rows have the same bytes in a column. A value that is stored out of line and did not change is
/// not read.
///
/// # Safety
/// Both are rows of the column's table.
pub unsafe fn is_same(column: &Column, before: &Row, after: &Row) -> bool {
    let (a, b) = (before.values[column.place], after.values[column.place]);
    match (before.nulls[column.place], after.nulls[column.place]) {
        (true, true) => return true,
        (false, false) => {}
        _ => return false,
    }
    if column.by_value {
        // Bytes beyond the type's length may differ.
        return (a.value() ^ b.value()) << (8 * (size_of::<usize>() - column.length as usize)) == 0;
    }
    // SAFETY: values of the column's type.
    unsafe {
        if column.length == -1 {
            let (a, b) = (a.cast_mut_ptr::<pg_sys::varlena>(), b.cast_mut_ptr::<pg_sys::varlena>());
            if pg_sys::VARATT_IS_1B_E!(a) && pg_sys::VARATT_IS_1B_E!(b) {
                let size = pg_sys::VARSIZE_EXTERNAL!(a).get_usize();
                let bytes = |value: *mut pg_sys::varlena| core::slice::from_raw_parts(value.cast::<u8>(), size);
                if size == pg_sys::VARSIZE_EXTERNAL!(b).get_usize() && bytes(a) == bytes(b) {
                    return true;
                }
            }
        }
        datum_image_eq(a, b, column.by_value, column.length.into())
    }
}

fn too_large(_: TooLarge) -> Error {
    appender::too_large()
}

/// Returns the value of a column of integers, unless it is NULL.
fn integer(column: &Column, row: &Row) -> Option<i64> {
    let bits = row.value(column)?.value();
    match column.kind {
        pg_sys::INT2OID => Some((bits as i16).into()),
        pg_sys::INT4OID => Some((bits as i32).into()),
        pg_sys::INT8OID => Some(bits as i64),
        _ => None,
    }
}
