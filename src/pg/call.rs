//! Reading a function's arguments and building its result.
//!
//! Unsafe: datums. The SQL declaration of each function fixes the types of its arguments. A body that asks for a type
//! other than `sql/` declares is a defect, which its first call in the tests shows.

use crate::error::{Error, Result, internal, state};
use crate::pg::boundary::try_pg;
use crate::pg::datum::{self, array_elements, stored_hlc, stored_lane, to_stored, uuid_bytes};
use crate::pg::generated::Generated;
use crate::pg::relation::attribute;
use crate::pg::spi::as_table_owner;
use gundb_core::{Clock, Dot, Hlc, Lane};
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::{self, Datum, Oid};

/// One call of a function.
#[derive(Clone, Copy)]
pub struct Call {
    fcinfo: pg_sys::FunctionCallInfo,
}

/// The result NULL.
pub const NULL: Datum = Datum::null();

impl Call {
    /// # Safety
    /// `fcinfo` is valid for as long as the value lives.
    pub unsafe fn new(fcinfo: pg_sys::FunctionCallInfo) -> Call {
        Call { fcinfo }
    }

    pub fn fcinfo(&self) -> pg_sys::FunctionCallInfo {
        self.fcinfo
    }

    /// Argument `i`, counted from 0; None for NULL.
    pub fn arg(&self, i: usize) -> Option<Datum> {
        // SAFETY: PostgreSQL passes as many arguments as are declared.
        unsafe {
            if i >= (*self.fcinfo).nargs as usize {
                return None;
            }
            let argument = &*(*self.fcinfo).args.as_ptr().add(i);
            (!argument.isnull).then_some(argument.value)
        }
    }

    /// The type of argument `i` in this call, for polymorphic functions.
    pub fn arg_type(&self, i: usize) -> Oid {
        // SAFETY: fcinfo is valid.
        unsafe { pg_sys::get_fn_expr_argtype((*self.fcinfo).flinfo, i as i32) }
    }

    pub fn bytes<'a>(&self, i: usize) -> Option<&'a [u8]> {
        // SAFETY: declared as a varlena.
        self.arg(i).map(|datum| unsafe { datum::bytes_of(datum) })
    }

    pub fn text<'a>(&self, i: usize) -> Option<&'a str> {
        // SAFETY: declared as text.
        self.arg(i).map(|datum| unsafe { datum::text_of(datum) })
    }

    pub fn c_string<'a>(&self, i: usize) -> Option<&'a str> {
        self.arg(i).map(|datum| {
            // SAFETY: declared as cstring.
            let text = unsafe { core::ffi::CStr::from_ptr(datum.cast_mut_ptr()) };
            text.to_str().unwrap_or("\u{fffd}")
        })
    }

    pub fn int8(&self, i: usize) -> Option<i64> {
        self.arg(i).map(|datum| datum.value() as i64)
    }

    pub fn float8(&self, i: usize) -> Option<f64> {
        self.arg(i).map(|datum| f64::from_bits(datum.value() as u64))
    }

    pub fn int4(&self, i: usize) -> Option<i32> {
        self.arg(i).map(|datum| datum.value() as i32)
    }

    pub fn bool(&self, i: usize) -> Option<bool> {
        self.arg(i).map(|datum| datum.value() != 0)
    }

    pub fn uuid(&self, i: usize) -> Option<[u8; 16]> {
        // SAFETY: declared as uuid or another type of 16 bytes.
        self.arg(i).map(|datum| unsafe { uuid_bytes(datum) })
    }

    pub fn hlc(&self, i: usize) -> Option<Hlc> {
        self.int8(i).map(stored_hlc)
    }

    pub fn lane(&self, i: usize) -> Option<Lane> {
        self.int8(i).map(stored_lane)
    }

    pub fn dot(&self, i: usize) -> Result<Option<Dot>> {
        let Some(datum) = self.arg(i) else { return Ok(None) };
        // SAFETY: declared as gundb.dot, 48 bytes.
        let bytes = unsafe { *datum.cast_mut_ptr::<[u8; 48]>() };
        Dot::from_bytes(&bytes).map(Some).map_err(|error| internal(format!("a stored dot is damaged: {error}")))
    }

    pub fn clock(&self, i: usize) -> Result<Option<Clock>> {
        let Some(bytes) = self.bytes(i) else { return Ok(None) };
        Clock::decode(bytes).map(Some).map_err(|error| internal(format!("a stored clock is damaged: {error}")))
    }

    /// A text array argument without NULLs.
    pub fn text_array(&self, i: usize) -> Result<Option<Vec<String>>> {
        let Some(datum) = self.arg(i) else { return Ok(None) };
        // SAFETY: declared as text[].
        let elements = unsafe { array_elements(datum, pg_sys::TEXTOID) };
        elements
            .into_iter()
            .map(|element| match element {
                // SAFETY: an element of a text array.
                Some(datum) => Ok(unsafe { datum::text_of(datum) }.to_owned()),
                None => Err(Error::new(state::INVALID_PARAMETER, "the array must not contain NULL").into()),
            })
            .collect::<Result<Vec<_>>>()
            .map(Some)
    }

    /// An argument that must not be NULL.
    pub fn required<T>(&self, value: Option<T>, name: &str) -> Result<T> {
        value.ok_or_else(|| Error::new(b"22004", format!("argument \"{name}\" must not be null")).into())
    }

    /// The result NULL.
    pub fn null(&self) -> Datum {
        // SAFETY: fcinfo is valid.
        unsafe { (*self.fcinfo).isnull = true };
        NULL
    }

    /// The result of a function that returns void.
    pub fn void(&self) -> Datum {
        NULL
    }

    /// A row of the function's declared result type.
    pub fn row(&self, values: &[Option<Datum>]) -> Result<Datum> {
        let mut descriptor: pg_sys::TupleDesc = core::ptr::null_mut();
        // SAFETY: fcinfo is valid; `values` has one entry per declared column, which is checked.
        unsafe {
            let class = pg_sys::get_call_result_type(self.fcinfo, core::ptr::null_mut(), &mut descriptor);
            if class != pg_sys::TypeFuncClass::TYPEFUNC_COMPOSITE || (*descriptor).natts as usize != values.len() {
                return Err(internal("a function's result does not have the declared columns"));
            }
            pg_sys::BlessTupleDesc(descriptor);
            let (mut datums, mut nulls) = split(values);
            let tuple = pg_sys::heap_form_tuple(descriptor, datums.as_mut_ptr(), nulls.as_mut_ptr());
            Ok(pg_sys::HeapTupleHeaderGetDatum((*tuple).t_data))
        }
    }

    /// The table whose rows the function is declared to return.
    pub fn table_of_result(&self) -> Result<Oid> {
        let mut row_type = Oid::INVALID;
        // SAFETY: fcinfo is valid; asks a cache.
        let table = unsafe {
            pg_sys::get_call_result_type(self.fcinfo, &mut row_type, core::ptr::null_mut());
            pg_sys::get_typ_typrelid(row_type)
        };
        if table == Oid::INVALID { Err(internal("the function does not return rows of a table")) } else { Ok(table) }
    }

    /// A set-returning function's rows, kept in PostgreSQL's tuplestore.
    pub fn rows(&self) -> RowSet {
        self.row_set(0)
    }

    /// Like [`Call::rows`], for a function whose rows are single values.
    pub fn values(&self) -> RowSet {
        // SRF_SINGLE_USE_EXPECTED, later named MAT_SRF_USE_EXPECTED_DESC.
        self.row_set(1)
    }

    fn row_set(&self, flags: u32) -> RowSet {
        // SAFETY: sets up the result of a function declared as SETOF or TABLE.
        unsafe {
            #[cfg(feature = "pg15")]
            pg_sys::SetSingleFuncCall(self.fcinfo, flags);
            #[cfg(not(feature = "pg15"))]
            pg_sys::InitMaterializedSRF(self.fcinfo, flags);
            RowSet { info: (*self.fcinfo).resultinfo.cast() }
        }
    }
}

fn split(values: &[Option<Datum>]) -> (Vec<Datum>, Vec<bool>) {
    (values.iter().map(|v| v.unwrap_or(NULL)).collect(), values.iter().map(Option::is_none).collect())
}

/// The rows of a set-returning function.
pub struct RowSet {
    info: *mut pg_sys::ReturnSetInfo,
}

impl RowSet {
    pub fn push(&self, values: &[Option<Datum>]) {
        let (datums, nulls) = split(values);
        self.push_all(&datums, &nulls);
    }

    /// Adds a row whose values and null flags are separate already. PostgreSQL copies it.
    pub fn push_all(&self, values: &[Datum], nulls: &[bool]) {
        // SAFETY: the store and descriptor were set up in `rows`.
        unsafe {
            pg_sys::tuplestore_putvalues(
                (*self.info).setResult,
                (*self.info).setDesc,
                values.as_ptr().cast_mut(),
                nulls.as_ptr().cast_mut(),
            );
        }
    }

    /// Adds a row of a table, given without the table's dropped columns, which the result still has.
    pub fn push_present(&self, values: &[Datum], nulls: &[bool]) {
        // SAFETY: the descriptor was set up in `rows`.
        let is_dropped: Vec<bool> = unsafe {
            let descriptor = (*self.info).setDesc;
            (0..(*descriptor).natts as usize).map(|i| (*attribute(descriptor, i)).attisdropped).collect()
        };
        let mut present = values.iter().zip(nulls);
        let all = is_dropped.iter().map(|&is_dropped| {
            let value = if is_dropped { None } else { present.next() };
            value.map_or((NULL, true), |(&value, &is_null)| (value, is_null))
        });
        let (values, nulls): (Vec<Datum>, Vec<bool>) = all.unzip();
        self.push_all(&values, &nulls);
    }

    /// Returns a writer for rows whose values are texts. They belong to the result's columns of these names; other
    /// columns are NULL.
    pub fn of_texts<'a>(&self, names: impl Iterator<Item = &'a str>) -> Result<TextRows> {
        // SAFETY: the descriptor was set up in `rows`.
        unsafe {
            let descriptor = (*self.info).setDesc;
            let input = |name: &str| -> Result<Input> {
                let missing = || internal(format!("the result has no column {name:?}"));
                let text = std::ffi::CString::new(name).map_err(|_| missing())?;
                let number = pg_sys::SPI_fnumber(descriptor, text.as_ptr());
                let column = usize::try_from(number - 1).map_err(|_| missing())?;
                let (mut function, mut parameter) = (Oid::INVALID, Oid::INVALID);
                let type_of = pg_sys::SPI_gettypeid(descriptor, number);
                pg_sys::getTypeInputInfo(type_of, &mut function, &mut parameter);
                let mut found = pg_sys::FmgrInfo::default();
                pg_sys::fmgr_info(function, &mut found);
                Ok(Input { column, function: found, parameter })
            };
            let inputs = names.map(input).collect::<Result<Vec<_>>>()?;
            let rows = RowSet { info: self.info };
            let columns = (*descriptor).natts as usize;
            Ok(TextRows { rows, columns, inputs, generated: None, memory: PgMemoryContexts::new("gundb row") })
        }
    }

    /// The result of the function itself.
    pub fn done(self) -> Datum {
        NULL
    }
}

/// The input function of a column.
struct Input {
    column: usize,
    function: pg_sys::FmgrInfo,
    parameter: Oid,
}

/// The rows of a set-returning function, made of texts.
pub struct TextRows {
    rows: RowSet,
    columns: usize,
    inputs: Vec<Input>,
    generated: Option<Generated>,
    memory: PgMemoryContexts,
}

impl TextRows {
    /// Fills in the generated columns of a table, whose rows these are.
    pub fn generating(mut self, table: Oid) -> Result<TextRows> {
        self.generated = as_table_owner(table, || Generated::of(table))?;
        Ok(self)
    }

    /// Adds a row: texts in the order of the names that were given. PostgreSQL copies it.
    pub fn push(&mut self, texts: &[Option<String>]) -> Result<()> {
        unsafe extern "C-unwind" {
            // Unguarded bindings, so that `try_pg` receives the complete error.
            fn InputFunctionCall(
                function: *mut pg_sys::FmgrInfo,
                text: *mut core::ffi::c_char,
                parameter: Oid,
                modifier: i32,
            ) -> Datum;
        }
        let (mut values, mut nulls) = (vec![NULL; self.columns], vec![true; self.columns]);
        let inputs = &mut self.inputs;
        // SAFETY: each function is the input function of its column's type; what it makes is copied before it is freed.
        unsafe {
            self.memory.switch_to(|_| {
                for (input, text) in inputs.iter_mut().zip(texts) {
                    let Some(text) = text else { continue };
                    let text = ret::c_string(text)?.cast_mut_ptr();
                    let (function, parameter) = (&raw mut input.function, input.parameter);
                    values[input.column] = try_pg(|| InputFunctionCall(function, text, parameter, -1))?;
                    nulls[input.column] = false;
                }
                if let Some(generated) = &mut self.generated {
                    as_table_owner(generated.table(), || generated.fill(&mut values, &mut nulls))?;
                }
                self.rows.push_all(&values, &nulls);
                Ok::<_, crate::error::Failure>(())
            })?;
            self.memory.reset();
        }
        Ok(())
    }
}

/// Constructors of results.
pub mod ret {
    use super::*;

    pub fn hlc(hlc: Hlc) -> Datum {
        Datum::from(to_stored(hlc.to_bits()))
    }
    /// The time of a stamp.
    pub fn timestamptz(hlc: Hlc) -> Datum {
        Datum::from(hlc.millis() as i64 * 1000 - datum::MICROSECONDS_1970_TO_2000)
    }
    pub fn lane(lane: Lane) -> Datum {
        Datum::from(to_stored(lane.to_bits()))
    }
    pub fn dot(dot: &Dot) -> Datum {
        datum::fixed(&dot.to_bytes())
    }
    pub fn clock(clock: &Clock) -> Datum {
        datum::varlena(&clock.encode())
    }
    pub fn text(text: &str) -> Datum {
        datum::varlena(text.as_bytes())
    }
    pub fn c_string(text: &str) -> Result<Datum> {
        if text.contains('\0') {
            return Err(internal("a text contained a NUL byte"));
        }
        // SAFETY: pnstrdup copies that many bytes into the current memory context, and ends them with a NUL.
        Ok(Datum::from(unsafe { pg_sys::pnstrdup(text.as_ptr().cast(), text.len()) }))
    }
    pub fn int8(value: i64) -> Datum {
        Datum::from(value)
    }
    pub fn bool(value: bool) -> Datum {
        Datum::from(value)
    }
    pub fn float8(value: f64) -> Datum {
        Datum::from(value.to_bits() as i64)
    }
    pub fn uuid(bytes: &[u8; 16]) -> Datum {
        datum::fixed(bytes)
    }
    /// A jsonb from its text, which must be JSON.
    pub fn jsonb(text: &str) -> Result<Datum> {
        unsafe extern "C-unwind" {
            // Unguarded bindings, so that `try_pg` receives the complete error.
            fn OidInputFunctionCall(
                function: Oid,
                text: *mut core::ffi::c_char,
                parameter: Oid,
                modifier: i32,
            ) -> Datum;
        }
        let text = c_string(text)?.cast_mut_ptr();
        // SAFETY: jsonb's own input function.
        try_pg(|| unsafe { OidInputFunctionCall(Oid::from(pg_sys::F_JSONB_IN), text, pg_sys::JSONBOID, -1) })
    }
}

/// Declares a function that SQL can name: `AS 'MODULE_PATHNAME', 'gundb_…'`, with the version record that
/// PostgreSQL looks up beside it (`PG_FUNCTION_INFO_V1`).
#[macro_export]
macro_rules! sql_function {
    ($(#[$meta:meta])* fn $name:ident($call:ident) $body:block) => {
        $(#[$meta])*
        ///
        /// # Safety
        /// Called by PostgreSQL with a valid `fcinfo`.
        #[unsafe(no_mangle)]
        pub unsafe extern "C-unwind" fn $name(fcinfo: ::pgrx::pg_sys::FunctionCallInfo) -> ::pgrx::pg_sys::Datum {
            // SAFETY: `fcinfo` comes from PostgreSQL.
            let call = unsafe { $crate::pg::call::Call::new(fcinfo) };
            let body = move || -> $crate::error::Result<::pgrx::pg_sys::Datum> {
                let $call = call;
                $body
            };
            // SAFETY: nothing else is done here.
            unsafe { $crate::pg::boundary::entry(body) }
        }
        const _: () = {
            #[unsafe(export_name = concat!("pg_finfo_", stringify!($name)))]
            extern "C" fn version() -> &'static ::pgrx::pg_sys::Pg_finfo_record {
                const V1: ::pgrx::pg_sys::Pg_finfo_record = ::pgrx::pg_sys::Pg_finfo_record { api_version: 1 };
                &V1
            }
        };
    };
}
