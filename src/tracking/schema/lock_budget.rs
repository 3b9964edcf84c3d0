//! The number of tables that one transaction can track without filling the server's table of locks.
//!
//! A new history, with its indexes, stays locked until the commit. A full table of locks would fail other sessions too.

use crate::catalog;
use crate::error::Result;

/// Maximum locks that tracking one ordinary table takes.
const LOCKS_PER_TABLE: i64 = 32;

#[derive(Default)]
pub struct LockBudget {
    /// Tables that fit before the locks must be counted again.
    tables_left: i64,
    is_spent: bool,
}

impl LockBudget {
    /// Returns true if another table fits. A quarter of the locks is left to others.
    pub fn take(&mut self) -> Result<bool> {
        if self.tables_left <= 0 && !self.is_spent {
            let (used, capacity) = catalog::lock_table_usage()?;
            self.tables_left = (capacity * 3 / 4 - used) / LOCKS_PER_TABLE;
            self.is_spent = self.tables_left <= 0;
        }
        self.tables_left -= 1;
        Ok(!self.is_spent)
    }
}
