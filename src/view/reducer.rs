//! Calls a user's reducer for one event after the other, each passed as a whole, in a subtransaction.
//!
//! The calls go through the function manager, so a plan is made once per session or batch, depending on the function's
//! language, and not for each event. A failure rolls back the subtransaction and leaves out the event. Earlier results
//! are kept, since an IMMUTABLE function has done nothing that could be lost.
//!
//! Must hold: a [`Reducer`] lives within one [`crate::pg::spi::as_table_owner`], whose role and search path the
//! function runs under; gundb writes nothing while it lives.
//!
//! Unsafe: the function manager.

use crate::catalog::{self, ReducerRecord};
use crate::error::{Error, ErrorClass, Failure, Result, internal};
use crate::log::upcast;
use crate::pg::boundary::{check_interrupts, stop_reason, try_pg};
use crate::pg::datum::{bytes_of, varlena};
use crate::pg::jsonb::{self, JsonbError};
use crate::pg::scan::{Scan, Visibility, column};
use crate::pg::spi::as_table_owner;
use crate::pg::subtransaction::Subtransaction;
use crate::state::stream::Stream;
use crate::view::table::ViewTable;
use core::mem::offset_of;
use gundb_core::Printer;
use gundb_core::fold::{EventPosition, REDUCED_BYTES_MAX, Reduce};
use gundb_core::schema::Stop;
use gundb_core::upcast::{Upcasts, ViewInput};
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::{self, Datum, Oid};
use std::borrow::Cow;
use std::ffi::CString;
use std::rc::Rc;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn fmgr_info_cxt(function: Oid, info: *mut pg_sys::FmgrInfo, memory: pg_sys::MemoryContext);
    fn pg_detoast_datum(datum: *mut pg_sys::varlena) -> *mut pg_sys::varlena;
    fn DirectFunctionCall1Coll(function: pg_sys::PGFunction, collation: Oid, argument: Datum) -> Datum;
    fn jsonb_in(fcinfo: pg_sys::FunctionCallInfo) -> Datum;
}

/// The reason for leaving out an event.
#[derive(Clone)]
pub struct Refusal {
    pub sqlstate: Cow<'static, str>,
    pub reason: String,
}

impl Refusal {
    fn new(sqlstate: &'static str, reason: impl Into<String>) -> Refusal {
        Refusal { sqlstate: sqlstate.into(), reason: reason.into() }
    }
}

/// A call with two arguments.
#[repr(C)]
struct Frame {
    info: pg_sys::FunctionCallInfoBaseData,
    arguments: [pg_sys::NullableDatum; 2],
}

// PostgreSQL's own struct ends with a variable number of arguments.
const _: () = assert!(offset_of!(Frame, arguments) == size_of::<pg_sys::FunctionCallInfoBaseData>());

pub struct Reducer {
    /// The reason for leaving out all events, if the function cannot be called at all.
    refusal: Option<Refusal>,
    frame: Box<Frame>,
    /// The row type of `gundb.event`. Other columns of the stream's table are not passed.
    descriptor: pg_sys::TupleDesc,
    subtransaction: Option<Subtransaction>,
    events: Scan,
    input: Rc<ViewInput>,
    /// The last state: its text, and the jsonb that is passed to the function.
    state: Option<(String, Datum)>,
    /// Holds the function's own memory, the descriptor and the last state.
    memory: PgMemoryContexts,
    /// Holds the allocations of a call; emptied after each.
    call_memory: PgMemoryContexts,
}

impl Reducer {
    /// # Safety
    /// `relation` is the stream's table, open for as long as the value lives.
    pub unsafe fn new(
        relation: pg_sys::Relation,
        stream: &Stream,
        view: &ViewTable,
        record: &ReducerRecord,
    ) -> Result<Reducer> {
        let event = catalog::extension()?.event;
        let mut memory = PgMemoryContexts::new("gundb reducer");
        let kept = memory.value();
        // SAFETY: the descriptor is a copy, and like what is told of the function lies in `memory`.
        unsafe {
            let (descriptor, info) = memory.switch_to(|_| {
                let descriptor = pg_sys::lookup_rowtype_tupdesc_copy(pg_sys::get_rel_type_id(event), -1);
                (descriptor, pg_sys::palloc0(size_of::<pg_sys::FmgrInfo>()).cast::<pg_sys::FmgrInfo>())
            });
            if (*descriptor).natts as usize != column::COUNT {
                return Err(internal("gundb.event does not have the columns of an event"));
            }
            let (function, refusal) = (record.function, why_not(record.function));
            if refusal.is_none() {
                try_pg(|| fmgr_info_cxt(function, info, kept))?;
            }
            let base = pg_sys::FunctionCallInfoBaseData { flinfo: info, nargs: 2, ..Default::default() };
            let frame = Box::new(Frame { info: base, arguments: Default::default() });
            let call_memory = PgMemoryContexts::new("gundb call of a reducer");
            let events = Scan::begin(relation, stream.primary_key, Visibility::Latest)?;
            let (subtransaction, state, input) = (None, None, view.input.clone());
            Ok(Reducer { refusal, frame, descriptor, subtransaction, events, input, state, memory, call_memory })
        }
    }

    /// Ends the subtransaction, if one is open.
    pub fn done(mut self) -> Result<()> {
        self.subtransaction.take().map_or(Ok(()), Subtransaction::release)
    }

    /// Returns a state as the jsonb that is passed to the function.
    unsafe fn given(&mut self, state: &str) -> Result<Datum> {
        if let Some((text, datum)) = &self.state
            && text == state
        {
            return Ok(*datum);
        }
        let text = CString::new(state).map_err(|_| internal("a state contained a NUL byte"))?;
        let (source, call_memory) = (text.as_ptr(), self.call_memory.value());
        // SAFETY: the text outlives the call; the value is copied before the memory is emptied.
        unsafe {
            let datum = try_pg(|| {
                let before = pg_sys::CurrentMemoryContext;
                pg_sys::CurrentMemoryContext = call_memory;
                let datum = DirectFunctionCall1Coll(Some(jsonb_in), Oid::INVALID, Datum::from(source));
                pg_sys::CurrentMemoryContext = before;
                datum
            })?;
            Ok(self.keep(state.to_owned(), datum))
        }
    }

    /// Keeps a state in place of the last one, and frees the memory of the call.
    unsafe fn keep(&mut self, text: String, datum: Datum) -> Datum {
        unsafe {
            let kept = self.memory.switch_to(|_| varlena(bytes_of(datum)));
            if let Some((_, last)) = self.state.replace((text, kept)) {
                pg_sys::pfree(last.cast_mut_ptr());
            }
            self.call_memory.reset();
            kept
        }
    }

    /// Calls the function. The outer error is gundb's, the inner one the function's.
    unsafe fn call(&mut self, state: &str, mark: &EventPosition) -> Result<Result<Option<Datum>>> {
        if stop_reason() == Some(Stop::Interrupted) {
            check_interrupts()?;
        }
        // SAFETY: two arguments of the types that the function was declared with when the view was made; those of a
        // function never change. What it returns lies in the memory of the call.
        unsafe {
            let state = self.given(state)?;
            let (events, descriptor, upcasts) = (&mut self.events, self.descriptor, &self.input.upcasts);
            let event = self
                .call_memory
                .switch_to(|_| in_new_form(events.composite(mark, descriptor)?, descriptor, upcasts))?;
            self.frame.arguments = [state, event].map(|value| pg_sys::NullableDatum { value, isnull: false });
            self.frame.info.isnull = false;
            let (frame, call_memory) = (&raw mut *self.frame, self.call_memory.value());
            let function = (*self.frame.info.flinfo).fn_addr.ok_or_else(|| internal("a function has no address"))?;
            Ok(try_pg(|| {
                let before = pg_sys::CurrentMemoryContext;
                pg_sys::CurrentMemoryContext = call_memory;
                let result = function(frame.cast());
                let result = (!(*frame).info.isnull).then(|| Datum::from(pg_detoast_datum(result.cast_mut_ptr())));
                pg_sys::CurrentMemoryContext = before;
                result
            }))
        }
    }
}

/// Returns an event with its data in the new form.
///
/// # Safety
/// `event` is a row of `gundb.event` in memory, and `descriptor` its type.
unsafe fn in_new_form(event: Datum, descriptor: pg_sys::TupleDesc, upcasts: &Upcasts) -> Result<Datum> {
    if upcasts.is_empty() {
        return Ok(event);
    }
    let (mut values, mut nulls) = ([Datum::null(); column::COUNT], [false; column::COUNT]);
    // SAFETY: the arrays have an element for each column; type and data are NOT NULL.
    unsafe {
        let t_len = pg_sys::VARSIZE_ANY!(event.cast_mut_ptr::<pg_sys::varlena>()).get_usize() as u32;
        let mut stored = pg_sys::HeapTupleData { t_len, t_data: event.cast_mut_ptr(), ..Default::default() };
        pg_sys::heap_deform_tuple(&mut stored, descriptor, values.as_mut_ptr(), nulls.as_mut_ptr());
        let Some(data) = upcast::new_form(upcasts, values[column::TYPE], values[column::DATA])? else {
            return Ok(event);
        };
        values[column::DATA] = data;
        let tuple = pg_sys::heap_form_tuple(descriptor, values.as_mut_ptr(), nulls.as_mut_ptr());
        Ok(pg_sys::HeapTupleHeaderGetDatum((*tuple).t_data))
    }
}

impl Reduce for Reducer {
    /// The position of the event in the stream.
    type Event = EventPosition;
    type Refusal = Refusal;
    type Failure = Failure;

    fn reduce(&mut self, state: &str, mark: &EventPosition) -> Result<core::result::Result<String, Refusal>> {
        if let Some(refusal) = &self.refusal {
            return Ok(Err(refusal.clone()));
        }
        if self.subtransaction.is_none() {
            self.subtransaction = Some(Subtransaction::begin()?);
        }
        // SAFETY: the relation is open.
        let called = unsafe { self.call(state, mark)? };
        let refused = |sqlstate, reason: String| Ok(Err(Refusal::new(sqlstate, reason)));
        let outcome = match called {
            Ok(Some(datum)) => {
                let mut printer = Printer::new(REDUCED_BYTES_MAX);
                // SAFETY: a jsonb.
                match jsonb::print(unsafe { bytes_of(datum) }, &mut printer) {
                    Ok(()) => {
                        let text = printer.finish();
                        // SAFETY: as above.
                        unsafe { self.keep(text.clone(), datum) };
                        return Ok(Ok(text));
                    }
                    Err(JsonbError::TooLarge) => {
                        refused("54000", format!("the reducer returned more than {REDUCED_BYTES_MAX} bytes"))
                    }
                    Err(JsonbError::TooDeep) => {
                        refused("54000", format!("the reducer returned more than {} levels", jsonb::DEPTH_MAX))
                    }
                    Err(JsonbError::Malformed) => refused("22P03", "the reducer returned invalid jsonb".to_owned()),
                }
            }
            Ok(None) => refused("22004", "the reducer returned NULL".to_owned()),
            Err(failure) => {
                self.subtransaction.take().map_or(Ok(()), Subtransaction::undo)?;
                match failure {
                    Failure::Postgres(error) if failure.class() == ErrorClass::Refusal => {
                        let refusal =
                            Refusal { sqlstate: Failure::Postgres(error).sqlstate().into(), reason: error.message() };
                        error.free();
                        Ok(Err(refusal))
                    }
                    failure => return Err(failure),
                }
            }
        };
        // SAFETY: nothing in it is used any more.
        unsafe { self.call_memory.reset() };
        outcome
    }
}

/// Raises an error if a view's reducer cannot be called. Otherwise all events would be left out, and the view would
/// silently be empty.
pub fn refuse_uncallable(view: &ViewTable) -> Result<()> {
    let Some(ReducerRecord { function, .. }) = view.record.reducer else { return Ok(()) };
    let Some(Refusal { sqlstate, reason }) = as_table_owner(view.relation, || Ok(why_not(function)))? else {
        return Ok(());
    };
    let hint = match &*sqlstate {
        NOT_IMMUTABLE => format!("ALTER FUNCTION {} IMMUTABLE;", catalog::function_label(function)?),
        NOT_ALLOWED => format!("GRANT EXECUTE ON FUNCTION {} to the view's owner.", catalog::function_label(function)?),
        _ => "Run SELECT gundb.drop_view('name'); then create the view again.".to_owned(),
    };
    let label = catalog::table_label(view.relation)?;
    let mut code = [0; 5];
    code.copy_from_slice(&sqlstate.as_bytes()[..5]);
    Err(Error::new(&code, format!("cannot fold view {label}: {reason}"))
        .detail("Appends succeed, but leave their events pending. The view's rows are unchanged.")
        .hint(hint)
        .into())
}

const NOT_THERE: &str = "42883";
const NOT_IMMUTABLE: &str = "42P17";
const NOT_ALLOWED: &str = "42501";

/// Returns the reason why the current role, the view's owner, cannot call a function, if there is one.
fn why_not(function: Oid) -> Option<Refusal> {
    if function == Oid::INVALID {
        return Some(Refusal::new(NOT_THERE, "the view's table no longer refers to its reducer"));
    }
    // SAFETY: asks caches.
    unsafe {
        if pg_sys::func_volatile(function) as u8 != pg_sys::PROVOLATILE_IMMUTABLE {
            return Some(Refusal::new(NOT_IMMUTABLE, "the reducer is no longer IMMUTABLE"));
        }
        let (role, execute) = (pg_sys::GetUserId(), pg_sys::ACL_EXECUTE as pg_sys::AclMode);
        #[cfg(feature = "pg15")]
        let right = pg_sys::pg_proc_aclcheck(function, role, execute);
        #[cfg(not(feature = "pg15"))]
        let right = pg_sys::object_aclcheck(pg_sys::ProcedureRelationId, function, role, execute);
        let may = right == pg_sys::AclResult::ACLCHECK_OK;
        (!may).then(|| Refusal::new(NOT_ALLOWED, "the owner of the view may not execute the reducer"))
    }
}
