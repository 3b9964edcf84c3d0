//! Appends events of a table's rows, each to the stream of its part.
//!
//! Unsafe: memory contexts, rows.

use crate::error::Result;
use crate::settings;
use crate::tracking::capture::appender::Appender;
use crate::tracking::scopes::streams;
use crate::tracking::table::row_text::Row;
use crate::tracking::table::{Part, Tracked};
use pgrx::PgMemoryContexts;
use pgrx::pg_sys;

pub struct Appenders {
    /// In the order of their names.
    open: Vec<(Part, Appender)>,
    /// Outlasts the memory of the row for which a stream is opened.
    memory: pg_sys::MemoryContext,
}

impl Appenders {
    pub fn new() -> Appenders {
        // SAFETY: a variable of this process.
        Appenders { open: Vec::new(), memory: unsafe { pg_sys::CurrentMemoryContext } }
    }

    /// Returns the appender of a part, which begins with the session's context.
    pub fn of(&mut self, part: &Tracked) -> Result<&mut Appender> {
        let at = self.open.partition_point(|(other, _)| *other < part.part);
        if self.open.get(at).is_none_or(|(other, _)| *other != part.part) {
            streams::before_write(part)?;
            // SAFETY: the context outlives this value.
            let mut appender = unsafe { PgMemoryContexts::For(self.memory).switch_to(|_| Appender::open(part))? };
            settings::with_context(|context| appender.set_context(context))?;
            self.open.insert(at, (part.part.clone(), appender));
        }
        Ok(&mut self.open[at].1)
    }

    /// # Safety
    /// The row is one of the table's.
    pub unsafe fn of_row(&mut self, tracked: &Tracked, row: &Row) -> Result<&mut Appender> {
        // SAFETY: the caller's promise.
        self.of(&unsafe { tracked.part_of(row)? })
    }

    pub fn flush(&mut self) -> Result<()> {
        self.open.iter_mut().try_for_each(|(_, appender)| appender.flush())
    }
}
