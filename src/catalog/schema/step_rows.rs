//! The statements by which a follower fits the rows of its tables to a step.

use crate::catalog::argument::texts;
use crate::catalog::query::Query;
use crate::catalog::table_label;
use crate::error::Result;
use crate::pg::guc::ReplicaRole;
use crate::pg::spi::{self, Mode, arg};
use pgrx::pg_sys::Oid;

/// Creates or drops the triggers that call `gundb.pass_over`. One fires before all others, so that those do nothing for
/// a row that is left alone. The other fires last, when a new row has its scope.
pub fn set_pass_over(table: Oid, is_on: bool) -> Result<()> {
    let label = table_label(table)?;
    let statement = |(name, events)| match is_on {
        true => {
            format!("CREATE TRIGGER {name} BEFORE {events} ON {label} FOR EACH ROW EXECUTE FUNCTION gundb.pass_over()")
        }
        false => format!("DROP TRIGGER IF EXISTS {name} ON {label}"),
    };
    let statements = [("\"!gundb_pass_over\"", "UPDATE OR DELETE"), ("zzz_gundb_pass_over", "INSERT")].map(statement);
    Query::caller(Mode::Write).run_all_once(statements)
}

/// The rows of a default partition while they make room for a new partition.
pub struct DefaultRows {
    insert: String,
    rows: Vec<String>,
}

/// Deletes the rows of a table's default partition, if it has one. No ordinary trigger and no foreign key acts.
pub fn take_default_rows(table: Oid) -> Result<Option<DefaultRows>> {
    let statement = "
        SELECT format('DELETE FROM %s t RETURNING (t.*)::text', p.partdefid::regclass),
               format('INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %2$s FROM unnest($1::%s[])',
                      p.partrelid::regclass, string_agg(quote_ident(a.attname), ', '), p.partdefid::regclass)
          FROM pg_partitioned_table p JOIN pg_attribute a ON a.attrelid = p.partrelid
         WHERE p.partrelid = $1 AND p.partdefid <> 0 AND a.attnum > 0 AND NOT a.attisdropped AND a.attgenerated = ''
         GROUP BY p.partrelid, p.partdefid";
    let Some((delete, insert)) =
        Query::caller(Mode::Latest).rows(statement, &[arg::oid(table)], |row| row.text(1).zip(row.text(2)))?.pop()
    else {
        return Ok(None);
    };
    let _replica = ReplicaRole::assume();
    let rows = spi::without_forced_row_security(|| Query::caller(Mode::Write).rows_once(&delete, |row| row.text(1)))?;
    Ok(Some(DefaultRows { insert, rows }))
}

impl DefaultRows {
    pub fn put_back(self) -> Result<()> {
        let (_replica, rows) = (ReplicaRole::assume(), [texts(self.rows.iter().map(|row| Some(row.as_str())))]);
        spi::without_forced_row_security(|| Query::caller(Mode::Write).run(&self.insert, &rows))
    }
}
