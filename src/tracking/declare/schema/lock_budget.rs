//! The number of tables that one transaction can track without filling the server's table of locks.
//!
//! A new history, with its indexes, stays locked until the commit. A full table of locks would fail other sessions too.

use crate::catalog;
use crate::error::Result;

/// Maximum locks that tracking one ordinary table takes.
const LOCKS_PER_TABLE: i64 = 32;
/// Locks that the stream of a new scope takes.
pub const LOCKS_PER_SCOPE: i64 = 15;

/// Returns the value that `max_locks_per_transaction` needs for so many more locks; None if they fit now.
pub fn setting_for(locks: i64) -> Result<Option<i64>> {
    if locks == 0 {
        return Ok(None);
    }
    let (used, per_session, sessions) = catalog::lock_table_usage()?;
    let needed = ((used + locks) * 4 / 3).unsigned_abs().div_ceil(sessions.max(1).unsigned_abs());
    // Some more are left for the tables, and for other sessions' work.
    Ok((needed.cast_signed() > per_session).then(|| (needed * 5 / 4).next_multiple_of(16).cast_signed()))
}

pub struct LockBudget {
    /// Tables that fit before the locks must be counted again.
    tables_left: i64,
    is_spent: bool,
    /// Locks that new scopes will take.
    of_scopes: i64,
}

impl LockBudget {
    pub fn beside(of_scopes: i64) -> LockBudget {
        LockBudget { tables_left: 0, is_spent: false, of_scopes }
    }

    /// Returns true if another table fits. A quarter of the locks is left to others.
    pub fn take(&mut self) -> Result<bool> {
        if self.tables_left <= 0 && !self.is_spent {
            let (used, per_session, sessions) = catalog::lock_table_usage()?;
            self.tables_left =
                (per_session * sessions * 3 / 4 - used - core::mem::take(&mut self.of_scopes)) / LOCKS_PER_TABLE;
            self.is_spent = self.tables_left <= 0;
        }
        self.tables_left -= 1;
        Ok(!self.is_spent)
    }
}
