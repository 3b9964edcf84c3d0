//! The worker's knowledge of the sites that dial this one, whose sessions run in other processes.

/// The state of one database.
#[derive(Clone, Copy, Default)]
pub struct Callers {
    /// True if any site, or `gundb run`, has begun a session since the server's start.
    pub exist: bool,
    /// The last time at which one asked for reports, in milliseconds since 1970.
    pub asked_ms: Option<u64>,
    /// True if a report has changed since they were last told so.
    pub have_news: bool,
    /// The last time at which any process needed the costly health checks, in milliseconds since 1970.
    pub reported_ms: u64,
    /// True if these checks are worth a process of their own.
    pub are_checks_slow: bool,
    /// The condition in this site's last report.
    condition: Option<[u8; 32]>,
}

impl Callers {
    /// Notes the condition in a report of this site, whichever process has made it.
    pub fn note_condition(&mut self, condition: [u8; 32]) {
        self.have_news |= self.condition.replace(condition).is_some_and(|before| before != condition);
    }
}
