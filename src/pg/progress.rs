//! Progress of long work: every few seconds a NOTICE, and the same text in `pg_stat_activity`, where the program
//! `gundb` finds that of any process.

use crate::error::Result;
use crate::pg::{activity, boundary};
use gundb_core::phrases::IN_PROGRESS;
use std::ffi::CString;
use std::time::{Duration, Instant};

const BETWEEN_NOTICES: Duration = Duration::from_secs(5);
/// Steps between two looks at the clock.
const STEPS_BETWEEN_LOOKS: u64 = 4096;

pub struct Progress<'a> {
    describe: Box<dyn Fn(u64) -> Result<String> + 'a>,
    done: u64,
    /// None until the first look at the clock.
    next: Option<Instant>,
    /// The text that `pg_stat_activity` had before the first notice.
    former: Option<CString>,
}

impl<'a> Progress<'a> {
    /// Starts to count. `describe` makes the text from the number of steps.
    pub fn new(describe: impl Fn(u64) -> Result<String> + 'a) -> Progress<'a> {
        Progress { describe: Box::new(describe), done: 0, next: None, former: None }
    }

    pub fn advance(&mut self, steps: u64) -> Result<()> {
        let looks_before = self.done / STEPS_BETWEEN_LOOKS;
        self.done += steps;
        if self.done / STEPS_BETWEEN_LOOKS == looks_before { Ok(()) } else { self.tell_if_due() }
    }

    fn tell_if_due(&mut self) -> Result<()> {
        let now = Instant::now();
        if now < *self.next.get_or_insert(now + BETWEEN_NOTICES) {
            return Ok(());
        }
        self.next = Some(now + BETWEEN_NOTICES);
        let text = (self.describe)(self.done)?;
        self.former.get_or_insert_with(activity::text);
        activity::set_text(&CString::new([IN_PROGRESS, &text].concat()).unwrap_or_default());
        boundary::notice(text)
    }
}

impl Drop for Progress<'_> {
    fn drop(&mut self) {
        self.former.iter().for_each(|former| activity::set_text(former));
    }
}
