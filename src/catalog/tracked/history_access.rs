//! Privileges and row security of the histories of tracked tables, which show every row and column of their tables.

use crate::catalog::query::Query;
use crate::catalog::{may_own, table_label};
use crate::error::Result;
use crate::pg::spi::{self, Mode, Row, arg};
use pgrx::pg_sys::Oid;

/// Name of the policy that marks a history whose row security gundb has enabled.
const POLICY: &str = "gundb_hidden";

/// Takes away all privileges on a table but its owner's, such as those of ALTER DEFAULT PRIVILEGES.
pub fn revoke_all(table: Oid) -> Result<()> {
    revoke(&table_label(table)?, "SELECT relacl, relowner FROM pg_class WHERE oid = $1", arg::oid(table))
}

/// Like [`revoke_all`], for the roles that default privileges name. A restore grants those of the dump afterwards.
pub fn revoke_defaults(table: Oid) -> Result<()> {
    let query = "SELECT d.defaclacl, c.relowner FROM pg_class c, pg_default_acl d
                  WHERE c.oid = $1 AND d.defaclobjtype = 'r' AND d.defaclnamespace IN (0, c.relnamespace)";
    revoke(&table_label(table)?, query, arg::oid(table))
}

/// Like [`revoke_all`], for a schema whose name needs no quotes.
pub fn revoke_all_on_schema(name: &str) -> Result<()> {
    revoke(&format!("SCHEMA {name}"), "SELECT nspacl, nspowner FROM pg_namespace WHERE nspname = $1", arg::text(name))
}

/// Revokes on an object whose privileges and owner a query returns.
fn revoke(object: &str, query: &str, key: spi::Arg) -> Result<()> {
    let statement = format!(
        "SELECT string_agg(DISTINCT CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END, ', ')
           FROM ({query}) o (acl, owner), aclexplode(o.acl) a WHERE a.grantee <> o.owner"
    );
    let Some(roles) = Query::owner(Mode::Latest).value(&statement, &[key], Row::text)? else { return Ok(()) };
    Query::owner(Mode::Write).run_once(&format!("REVOKE ALL ON {object} FROM {roles} CASCADE"))
}

/// Hides the events of a table that has row security from everybody whom that restricts, and shows them again when it
/// has none any more. Row security that a user has given to the history stays as it is.
pub fn follow_row_security(history: Oid, table: Oid) -> Result<()> {
    let statement = "
        SELECT t.relrowsecurity AND NOT h.relrowsecurity, NOT t.relrowsecurity AND p.is_own, p.is_own, p.count = 1
          FROM pg_class t, pg_class h,
               LATERAL (SELECT bool_or(polname = $3), count(*) FROM pg_policy WHERE polrelid = h.oid) p (is_own, count)
         WHERE t.oid = $1 AND h.oid = $2";
    let label = table_label(history)?;
    let flags = |row: Row| Some([1, 2, 3, 4].map(|column| row.bool(column) == Some(true)));
    let args = [arg::oid(table), arg::oid(history), arg::text(POLICY)];
    let [hides, shows, is_marked, is_only_policy] =
        Query::owner(Mode::Latest).first(statement, &args, flags)?.unwrap_or_default();
    let statements = [
        (hides && !is_marked, format!("CREATE POLICY {POLICY} ON {label} USING (false)")),
        (hides, format!("ALTER TABLE {label} ENABLE ROW LEVEL SECURITY")),
        (shows && is_only_policy, format!("DROP POLICY {POLICY} ON {label}")),
        (shows && is_only_policy, format!("ALTER TABLE {label} DISABLE ROW LEVEL SECURITY")),
    ];
    Query::owner(Mode::Write)
        .run_all_once(statements.iter().filter(|(is_due, _)| *is_due).map(|(_, statement)| statement))
}

/// Runs before CREATE POLICY. Drops gundb's policy if the statement creates that one: a dump has it too, and enables
/// the row security of the tracked table earlier.
pub fn make_room_for_policy(table: Oid, name: &str) -> Result<()> {
    if name != POLICY || !is_hidden_history(table)? || !may_own(table)? {
        return Ok(());
    }
    let statement = format!("DROP POLICY {POLICY} ON {}", table_label(table)?);
    Query::caller(Mode::Write).run_once(&statement)
}

/// Returns true if a history has row security only because its table has. That does not keep it from peers.
pub fn is_hidden_history(history: Oid) -> Result<bool> {
    let statement = "SELECT FROM pg_policy WHERE polrelid = $1 AND polname = $2";
    Query::caller(Mode::Latest).exists(statement, &[arg::oid(history), arg::text(POLICY)])
}
