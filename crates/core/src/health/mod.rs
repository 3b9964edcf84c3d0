//! Health as data. A site runs each [`Check`], which returns a [`Finding`] with its [`Problem`]s. `gundb.health`,
//! reports, the console and the metrics all show these findings.
//!
//! Invariants: facts that could not be read never count as health. Programs act on a problem's [`Code`], subject and
//! figures, and never on its message.
//!
//! | file | contents |
//! |---|---|
//! | `check` | the list of checks |
//! | `code` | the list of problems |
//! | `problem` | a problem, and the steps that remedy it |
//! | `finding` | the result of a check |

mod check;
mod code;
mod finding;
mod problem;

pub use check::Check;
pub use code::Code;
pub use finding::Finding;
pub use problem::{Problem, Remedy, Status, Tool};

/// Days until histories alone fill the disk, below which somebody should decide to close them.
pub(crate) const HISTORIES_WARNING_DAYS: u64 = 183;
/// Name of the figure with the growth of all events.
pub(crate) const DAILY_BYTES: &str = "daily_bytes";

/// Returns the problem of a consumer whose work may have come back after a restore, without its position.
pub fn returned_work(consumer: &str, since: &str) -> Problem {
    let message = format!(
        "Consumer \"{consumer}\" may do work twice: events that this site wrote from {since} on were lost and have \
         come back, but its position has not."
    );
    Problem::warning(Code::ConsumerWorkReturned, message).about(consumer).advise(
        "Stop it. Look for work since then that it has done twice, and revert one. Move it past the events whose work \
         is back.",
    )
}
