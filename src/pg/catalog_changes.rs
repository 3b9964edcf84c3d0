//! A number that changes whenever the catalog may have, so that what was read from it can be kept until then.
//!
//! Unsafe: the count of invalidation messages.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use pgrx::pg_sys;

unsafe extern "C-unwind" {
    static SharedInvalidMessageCounter: u64;
    fn AcceptInvalidationMessages();
}

/// Returns None in a transaction that has written, whose own changes are not counted.
pub fn count() -> Result<Option<u64>> {
    // SAFETY: in a transaction; a variable of this process.
    unsafe {
        try_pg(|| AcceptInvalidationMessages())?;
        let has_written = pg_sys::GetTopTransactionIdIfAny() != pg_sys::InvalidTransactionId;
        Ok((!has_written).then_some(SharedInvalidMessageCounter))
    }
}
