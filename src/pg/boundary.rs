//! The two-way border between Rust and PostgreSQL's `longjmp` errors.
//!
//! pgrx turns every PostgreSQL error that crosses a Rust frame into its own report and drops what it has no
//! field for: SQLSTATEs it does not list (ours among them), constraint and column names, context lines. A user
//! of `append` must see exactly what a plain INSERT would have shown, so:
//!
//! - [`entry`] is the outermost frame of every function that PostgreSQL calls; it raises a [`Failure`] only when
//!   no Rust value that needs dropping is left on the stack;
//! - [`try_pg`] calls C code that may run a user's code, and hands back the error whole, to be rethrown as it was.
//!
//! Nothing that is reported carries a Rust backtrace, whatever RUST_BACKTRACE says ([`register`]).
//!
//! Each call through `pg_sys` expands to kilobytes of pgrx's guard. Generic functions that are used often therefore
//! leave such calls to functions that are not generic, here and in the other modules of `pg`.
//!
//! May touch: PostgreSQL's exception stack. Nothing else in the crate does.

use crate::error::{Error, Failure, state};
use cee_scape::{SigJmpBufFields, call_with_sigsetjmp};
use core::ffi::{c_char, c_int};
use core::mem::{ManuallyDrop, MaybeUninit};
use gundb_core::schema::Stop;
use pgrx::pg_sys;
use std::any::Any;
use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::OnceLock;
use std::thread::{self, ThreadId};

/// The thread that PostgreSQL's code runs on, also in processes forked from it.
static MAIN_THREAD: OnceLock<ThreadId> = OnceLock::new();

thread_local! {
    /// The location of the last panic that was not an error of PostgreSQL's.
    static PANICKED_AT: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Replaces pgrx's panic hook, which captures a backtrace, if RUST_BACKTRACE is set, for each PostgreSQL error that
/// passes a Rust frame, even a cancel; users would see it as the error's DETAIL.
pub fn register() {
    MAIN_THREAD.get_or_init(|| thread::current().id());
    std::panic::set_hook(Box::new(|panic| {
        // A PostgreSQL error on its way is reported where it is caught.
        let Some(message) = panic.payload_as_str() else { return };
        let place = panic.location().map(ToString::to_string).unwrap_or_default();
        if MAIN_THREAD.get() == Some(&thread::current().id()) {
            PANICKED_AT.set(Some(place));
        } else {
            // This thread has no connection to report to, but its standard error goes to the server's log.
            eprintln!("gundb: a thread panicked at {place}: {message}");
        }
    }));
}

/// Returns the defect that a panic stands for, or None for a PostgreSQL error on its way.
fn defect(payload: &(dyn Any + Send)) -> Option<Error> {
    let message = payload.downcast_ref::<String>().map(String::as_str);
    let message = message.or_else(|| payload.downcast_ref::<&str>().copied())?;
    let place = PANICKED_AT.take().unwrap_or_default();
    Some(Error::new(state::INTERNAL, message).detail(format!("Panicked at {place}.")))
}

/// An error caught from PostgreSQL, with all fields. It lives as long as the transaction: on its way out, memory
/// contexts are deleted, SPI is finished and subtransactions are rolled back, with all that was allocated in them.
#[derive(Clone, Copy)]
pub struct PgError(*mut pg_sys::ErrorData);

impl PgError {
    /// The primary message.
    pub fn message(&self) -> String {
        self.text(|error| error.message).unwrap_or_default()
    }

    /// The DETAIL.
    pub fn detail(&self) -> Option<String> {
        self.text(|error| error.detail)
    }

    /// The HINT.
    pub fn hint(&self) -> Option<String> {
        self.text(|error| error.hint)
    }

    /// True if a function in a procedural language has raised it, so that its text may quote any data.
    pub fn is_of_language(&self) -> bool {
        self.text(|error| error.domain.cast_mut()).is_some_and(|domain| !domain.starts_with("postgres"))
    }

    /// Returns the function and the line at which a procedural language has raised it.
    pub fn place(&self) -> Option<String> {
        self.text(|error| error.context)?.lines().find(|line| line.starts_with("PL/")).map(str::to_owned)
    }

    fn text(&self, field: fn(&pg_sys::ErrorData) -> *mut c_char) -> Option<String> {
        // SAFETY: CopyErrorData returned this pointer, and it is never freed before it is rethrown; each text is null
        // or a NUL-terminated string.
        unsafe {
            let text = field(&*self.0);
            (!text.is_null()).then(|| core::ffi::CStr::from_ptr(text).to_string_lossy().into_owned())
        }
    }

    /// The SQLSTATE, unpacked from six bits per character.
    pub fn sqlstate(&self) -> String {
        // SAFETY: as above.
        let packed = unsafe { (*self.0).sqlerrcode };
        (0..5).map(|place| char::from(((packed >> (6 * place)) & 0x3f) as u8 + b'0')).collect()
    }
}

impl PgError {
    /// The SQLSTATE, as PostgreSQL packs it.
    pub fn sqlerrcode(&self) -> i32 {
        // SAFETY: as for `text`.
        unsafe { (*self.0).sqlerrcode }
    }

    /// Takes out the position in the statement, counted in characters from 1.
    pub fn take_position(&mut self) -> Option<usize> {
        // SAFETY: as for `text`.
        usize::try_from(core::mem::take(unsafe { &mut (*self.0).cursorpos })).ok().filter(|position| *position > 0)
    }

    /// Adds a line to the CONTEXT.
    pub fn add_context(&mut self, line: &str) {
        let text = self.text(|error| error.context).map_or(line.to_owned(), |inner| format!("{inner}\n{line}"));
        let text = std::ffi::CString::new(text).unwrap_or_default();
        // SAFETY: as above. The copy lives as long as the error.
        unsafe { (*self.0).context = pg_sys::MemoryContextStrdup((*self.0).assoc_context, text.as_ptr()) };
    }

    /// Frees an error that is not passed on.
    pub fn free(self) {
        // SAFETY: as above; whoever passes an error on does not call this.
        unsafe { pg_sys::FreeErrorData(self.0) };
    }
}

impl core::fmt::Debug for PgError {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "PgError({})", self.message())
    }
}

// SAFETY: these are PostgreSQL's own functions with the signatures of elog.h. They are declared here, beside
// pgrx's guarded ones, because a guarded one would catch the very error that is being raised.
unsafe extern "C-unwind" {
    fn errstart(elevel: c_int, domain: *const c_char) -> bool;
    fn PostmasterIsAliveInternal() -> bool;
    fn errcode(sqlerrcode: c_int) -> c_int;
    fn errmsg_internal(fmt: *const c_char, ...) -> c_int;
    fn errdetail_internal(fmt: *const c_char, ...) -> c_int;
    fn errhint(fmt: *const c_char, ...) -> c_int;
    fn errfinish(filename: *const c_char, lineno: c_int, funcname: *const c_char);
    fn ReThrowError(edata: *mut pg_sys::ErrorData) -> !;
    fn pg_re_throw() -> !;
    fn ProcessInterrupts();
    fn stack_is_too_deep() -> bool;
    fn pg_server_to_client(text: *const c_char, length: c_int) -> *mut c_char;
}

/// Runs C code that may raise an error, and returns the error instead of jumping.
///
/// The caller must pass the error on (or roll back to a savepoint): PostgreSQL's state is that of a failed statement.
/// `f` must hold nothing that needs dropping and must call only raw C functions, so that the jump skips nothing.
pub fn try_pg<T: Copy>(f: impl FnOnce() -> T) -> Result<T, Failure> {
    // SAFETY: this is PG_TRY / PG_CATCH. The saved values are restored on both ways out.
    unsafe {
        let context = pg_sys::CurrentMemoryContext;
        let exception_stack = pg_sys::PG_exception_stack;
        let context_stack = pg_sys::error_context_stack;
        let mut result = MaybeUninit::<T>::uninit();
        let jumped = call_with_sigsetjmp(false, |buffer| {
            pg_sys::PG_exception_stack = (buffer as *const SigJmpBufFields).cast_mut().cast();
            result.write(f());
            0
        });
        pg_sys::PG_exception_stack = exception_stack;
        pg_sys::error_context_stack = context_stack;
        if jumped == 0 { Ok(result.assume_init()) } else { Err(Failure::Postgres(catch(context))) }
    }
}

/// Runs `f`, and returns a lock timeout as its error, also one that has met pgrx's guard and so became a panic. Any
/// call through `pg_sys` that opens a relation can wait for a lock. The caller must roll back.
pub fn with_lock_timeouts<T>(f: impl FnOnce() -> Result<T, Failure>) -> Result<T, Failure> {
    catch_unwind(AssertUnwindSafe(f)).unwrap_or_else(|payload| Err(lock_timeout_of(payload)))
}

#[cold]
fn lock_timeout_of(payload: Box<dyn Any + Send>) -> Failure {
    match payload.downcast_ref() {
        Some(pg_sys::panic::CaughtError::PostgresError(report))
            if report.sql_error_code() == pgrx::PgSqlErrorCode::ERRCODE_LOCK_NOT_AVAILABLE =>
        {
            // SAFETY: pgrx has copied the error, and leaves this to whoever handles it.
            unsafe { pg_sys::FlushErrorState() };
            // It is raised again, so that it counts as PostgreSQL's. gundb's own errors end the transaction.
            let timeout = Error::new(state::LOCK_NOT_AVAILABLE, report.message());
            self::report(pgrx::PgLogLevel::ERROR, timeout).expect_err("an error of level ERROR returned")
        }
        _ => resume_unwind(payload),
    }
}

/// Copies the error that was just raised into memory that outlives whatever it passes, and returns to `context`.
///
/// # Safety
/// Only right after the jump.
#[cold]
#[inline(never)]
unsafe fn catch(context: pg_sys::MemoryContext) -> PgError {
    // SAFETY: the error is copied out of ErrorContext before the error state is flushed.
    unsafe {
        let lasting = pg_sys::TopTransactionContext;
        pg_sys::CurrentMemoryContext = if lasting.is_null() { context } else { lasting };
        let error = pg_sys::CopyErrorData();
        pg_sys::FlushErrorState();
        pg_sys::CurrentMemoryContext = context;
        PgError(error)
    }
}

/// Returns the reason to stop a long or deep computation, if there is one.
pub fn stop_reason() -> Option<Stop> {
    // SAFETY: reads a flag that signal handlers set, and the address of the stack.
    unsafe {
        if (&raw const pg_sys::InterruptPending).read_volatile() != 0 {
            Some(Stop::Interrupted)
        } else {
            stack_is_too_deep().then_some(Stop::TooDeep)
        }
    }
}

/// Handles a pending interrupt. A cancel or the end of the session is returned as an error.
pub fn check_interrupts() -> Result<(), Failure> {
    // SAFETY: PostgreSQL's own handler, whose longjmp is caught.
    try_pg(|| unsafe { ProcessInterrupts() })
}

/// Ends this process if the postmaster is gone, since no other server can start on its files until then. PostgreSQL
/// checks this only while it waits, which a process that always has work, such as the receiving end of a pipeline,
/// never does.
pub fn end_if_orphaned() -> Result<(), Failure> {
    // SAFETY: PostgreSQL's own check of the postmaster.
    if unsafe { PostmasterIsAliveInternal() } {
        return Ok(());
    }
    report(pgrx::PgLogLevel::FATAL, Error::new(b"57P01", "terminating connection due to unexpected postmaster exit"))
}

/// A failure reduced to plain pointers into PostgreSQL's memory, so that no Rust value is left to drop.
#[derive(Clone, Copy)]
enum Raise {
    Own { level: c_int, code: c_int, message: *const c_char, detail: *const c_char, hint: *const c_char },
    Again(*mut pg_sys::ErrorData),
}

fn pg_string(text: &str) -> *const c_char {
    // A NUL byte would silently cut the message short.
    let text = for_client(text.replace('\0', "\u{fffd}"));
    // SAFETY: pnstrdup copies `len` bytes and adds the NUL.
    unsafe { pg_sys::pnstrdup(text.as_ptr().cast(), text.len()) }
}

/// Returns a text that can be sent. Characters that the client's encoding does not have would raise an error of their
/// own, in place of this one, and even for a mere notice.
fn for_client(text: String) -> String {
    // SAFETY: reads a setting.
    if text.is_ascii() || unsafe { pg_sys::pg_get_client_encoding() } == pg_sys::pg_enc::PG_UTF8 as c_int {
        return text;
    }
    let (start, length) = (text.as_ptr().cast(), text.len() as c_int);
    // SAFETY: converts `length` bytes and touches nothing else, whether it raises an error or not.
    match try_pg(|| unsafe { pg_server_to_client(start, length) }) {
        Ok(_) => text,
        Err(failure) => {
            failure.free();
            text.chars().map(|letter| if letter.is_ascii() { letter } else { '?' }).collect()
        }
    }
}

impl Raise {
    fn of(error: &Error, level: c_int) -> Raise {
        let optional = |text: &Option<String>| text.as_deref().map_or(core::ptr::null(), pg_string);
        Raise::Own {
            level,
            code: error.sqlerrcode(),
            message: pg_string(&error.message),
            detail: optional(&error.detail),
            hint: optional(&error.hint),
        }
    }

    /// # Safety
    /// With level ERROR it jumps: no frame between here and PostgreSQL may hold a value that needs dropping.
    unsafe fn throw(self) {
        const AS_IS: *const c_char = c"%s".as_ptr();
        unsafe {
            match self {
                Raise::Again(error) => throw_again(error),
                Raise::Own { level, code, message, detail, hint } => {
                    if errstart(level, core::ptr::null()) {
                        errcode(code);
                        errmsg_internal(AS_IS, message);
                        if !detail.is_null() {
                            errdetail_internal(AS_IS, detail);
                        }
                        if !hint.is_null() {
                            errhint(AS_IS, hint);
                        }
                        errfinish(c"gundb".as_ptr(), 0, core::ptr::null());
                    }
                }
            }
        }
    }
}

/// Rethrows a caught error and frees its memory, because a user's loop that catches errors may raise many in one
/// transaction.
///
/// # Safety
/// It jumps: no frame between here and PostgreSQL may hold a value that needs dropping.
unsafe fn throw_again(error: *mut pg_sys::ErrorData) -> ! {
    unsafe {
        let (exception_stack, context_stack) = (pg_sys::PG_exception_stack, pg_sys::error_context_stack);
        // PostgreSQL copies the error to its own stack of errors, and jumps here.
        call_with_sigsetjmp(false, |buffer| {
            pg_sys::PG_exception_stack = (buffer as *const SigJmpBufFields).cast_mut().cast();
            ReThrowError(error)
        });
        pg_sys::PG_exception_stack = exception_stack;
        pg_sys::error_context_stack = context_stack;
        pg_sys::FreeErrorData(error);
        pg_re_throw()
    }
}

/// Runs the body of a function that PostgreSQL calls; a failure becomes a PostgreSQL error with all its fields.
///
/// # Safety
/// Only as the whole body of an `extern "C-unwind"` function called by PostgreSQL on its main thread.
#[inline]
pub unsafe fn entry<T: Copy>(body: impl FnOnce() -> Result<T, Failure>) -> T {
    let (mut body, mut value) = (ManuallyDrop::new(body), MaybeUninit::uninit());
    // SAFETY: `run` calls the closure once, and returns only if that succeeds. Nothing in this frame needs dropping.
    unsafe {
        run(&mut || {
            value.write(ManuallyDrop::take(&mut body)()?);
            Ok(())
        });
        value.assume_init()
    }
}

/// The part of [`entry`] that all functions share.
unsafe fn run(body: &mut dyn FnMut() -> Result<(), Failure>) {
    let outcome = unsafe {
        pg_sys::panic::pgrx_extern_c_guard(|| {
            let outcome = catch_unwind(AssertUnwindSafe(body)).unwrap_or_else(|payload| match defect(&*payload) {
                Some(defect) => Err(defect.into()),
                None => resume_unwind(payload),
            });
            outcome.map_err(|failure| match failure {
                Failure::Own(error) => Raise::of(&error, pgrx::PgLogLevel::ERROR as c_int),
                Failure::Postgres(PgError(error)) => Raise::Again(error),
            })
        })
    };
    if let Err(raise) = outcome {
        // SAFETY: `raise` is plain data and nothing else is alive in this frame.
        unsafe { raise.throw() };
        unreachable!("an error of level ERROR returned")
    }
}

/// Reports a message below ERROR: a NOTICE to the client, a LOG line, a WARNING.
///
/// Sending one may run interrupt checks, so a cancel can arrive here; pass the failure on.
pub fn report(level: pgrx::PgLogLevel, error: Error) -> Result<(), Failure> {
    let raise = Raise::of(&error, level as c_int);
    drop(error);
    // SAFETY: the closure holds only plain data.
    try_pg(|| unsafe { raise.throw() })
}

/// Warns the client of something that may quote its data, which must stay out of the server's log.
pub fn warn_client(error: Error) -> Result<(), Failure> {
    let raise = Raise::of(&error, pg_sys::WARNING_CLIENT_ONLY as c_int);
    drop(error);
    // SAFETY: the closure holds only plain data.
    try_pg(|| unsafe { raise.throw() })
}

pub fn notice(message: impl Into<String>) -> Result<(), Failure> {
    report(pgrx::PgLogLevel::NOTICE, Error::new(b"00000", message))
}

/// Warns of something that the user should know although the command succeeded.
pub fn warning_with_hint(message: impl Into<String>, hint: impl Into<String>) -> Result<(), Failure> {
    report(pgrx::PgLogLevel::WARNING, Error::new(b"01000", message).hint(hint))
}

pub fn notice_with_hint(message: impl Into<String>, hint: impl Into<String>) -> Result<(), Failure> {
    report(pgrx::PgLogLevel::NOTICE, Error::new(b"00000", message).hint(hint))
}
