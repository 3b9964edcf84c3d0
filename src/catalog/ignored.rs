//! `gundb.ignored_event`: events of other sites that a view or a tracked table ignores.

use crate::catalog::own_table;
use crate::error::Result;
use crate::pg::spi::{self, Mode, arg, as_owner};
use pgrx::pg_sys::{self, Oid};
use uuid::Uuid;

/// Maximum rows for one relation.
const ROWS_MAX: i64 = 100;

/// Records an event that a relation ignores, unless one with this message is recorded. Two transactions may both do so,
/// since neither must wait for the other.
pub fn note_ignored(relation: Oid, message: &str, id: &Uuid) -> Result<()> {
    if own_table("ignored_event")?.is_none() {
        return Ok(());
    }
    let statement = "INSERT INTO gundb.ignored_event (relation, message, id) SELECT $1, $2, $3
                       FROM gundb.ignored_event WHERE relation = $1
                     HAVING count(*) < $4 AND count(*) FILTER (WHERE message = $2) = 0";
    let relation = arg::of(pg_sys::REGCLASSOID, Some(relation.into()));
    let args = [relation, arg::text(message), arg::uuid(id.as_bytes()), arg::int8(ROWS_MAX)];
    as_owner(|| spi::connect(|spi| spi.run(statement, &args, Mode::Latest, 0).map(drop)))
}
