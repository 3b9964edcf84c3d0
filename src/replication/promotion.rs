//! The word of a failover manager about the promotion of this standby.
//!
//! Must hold: without that word, a promoted standby is a copy like any other, since a cold backup looks the same.

use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::call::ret;
use crate::pg::spi::{self, Mode};
use crate::pg::{standby, wal};
use crate::sql_function;
use crate::state::promotion;
use gundb_core::copy_detection::Promotion;

/// Maximum age of the primary's shutdown. After an older one it may have run again, without reaching this standby.
const SHUTDOWN_AGE_MAX_S: u64 = 60;

sql_function! {
    /// `announce_promotion(lossless)`
    fn gundb_announce_promotion(call) {
        if !may_promote()? {
            return Err(Error::new(state::PRIVILEGE, "permission denied to announce a promotion")
                .hint("Use a role that may call pg_promote().")
                .into());
        }
        if !wal::is_in_recovery() {
            return Err(Error::new(state::WRONG_STATE, "this server is no standby")
                .hint("Announce a promotion before it happens. Afterwards, SELECT gundb.take_over(); says that the old primary is gone.")
                .into());
        }
        let is_recent = |at_s: i64| at_s.unsigned_abs().abs_diff(run::now_ms() / 1_000) <= SHUTDOWN_AGE_MAX_S;
        let is_lossless = match call.arg(0) {
            Some(word) => word.value() != 0,
            None => standby::shutdown_of_primary()?.is_some_and(is_recent),
        };
        promotion::announce(Promotion { timeline: standby::replayed().1, is_lossless });
        Ok(ret::bool(is_lossless))
    }
}

fn may_promote() -> Result<bool> {
    let statement = "SELECT pg_catalog.has_function_privilege('pg_catalog.pg_promote(boolean, integer)', 'EXECUTE')";
    spi::connect(|spi| Ok(spi.run(statement, &[], Mode::Read, 1)?.first().and_then(|row| row.bool(1)) == Some(true)))
}
