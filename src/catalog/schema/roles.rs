//! The roles that may make the steps of a schema, and run them.

use crate::catalog::query::Query;
use crate::catalog::text_array_arg;
use crate::error::Result;
use crate::pg::roles_in_ddl::Revocation;
use crate::pg::spi::{Mode, Row, arg};
use pgrx::pg_sys::Oid;
use std::collections::BTreeSet;

/// The owners of the tracked tables, or without any the owner of the database. Anybody can give a table the trigger,
/// but not a history.
const OWNERS: &str = "
    WITH owner AS (SELECT DISTINCT c.relowner AS oid FROM pg_trigger t JOIN pg_class c ON c.oid = t.tgrelid
                    WHERE t.tgfoid = 'gundb.track'::regproc AND NOT c.relispartition AND c.relowner IN (
                              SELECT h.relowner FROM pg_inherits i JOIN pg_class h ON h.oid = i.inhrelid
                               WHERE i.inhparent = 'gundb.event'::regclass))
    TABLE owner UNION ALL SELECT datdba FROM pg_database WHERE datname = current_database() AND NOT EXISTS (TABLE owner)";

pub fn schema_owners() -> Result<Vec<String>> {
    Query::caller(Mode::Latest).rows(
        &format!("SELECT pg_get_userbyid(oid)::text FROM ({OWNERS}) o ORDER BY 1"),
        &[],
        |row| row.text(1),
    )
}

/// Returns the query for the oids of the roles that have the rights of one of the [`schema_owners`].
pub(in crate::catalog) fn trusted_roles_query() -> String {
    format!(
        "SELECT r.oid FROM pg_roles r, (SELECT array_agg(oid) FROM ({OWNERS}) o) o (owners)
          WHERE r.rolname = 'pg_database_owner' OR true = ANY (SELECT pg_has_role(r.oid, unnest(o.owners), 'USAGE'))"
    )
}

pub fn trusted_roles() -> Result<Vec<String>> {
    let statement = format!("SELECT pg_get_userbyid(oid)::text FROM ({}) r ORDER BY 1", trusted_roles_query());
    Query::caller(Mode::Latest).rows(&statement, &[], |row| row.text(1))
}

/// Returns all other roles.
pub fn lesser_roles() -> Result<BTreeSet<String>> {
    let statement = format!("SELECT rolname::text FROM pg_roles WHERE oid NOT IN ({})", trusted_roles_query());
    Query::caller(Mode::Latest).collect(&statement, &[], |row| row.text(1))
}

/// Returns false if an object of another role still has a privilege that a REVOKE was to take away.
pub fn is_revoked(Revocation { objects, grantees, privileges }: &Revocation) -> Result<bool> {
    let statement = "
        SELECT FROM (SELECT relacl, relowner FROM pg_class WHERE oid = ANY ($1)
                      UNION ALL SELECT nspacl, nspowner FROM pg_namespace WHERE oid = ANY ($1)
                      UNION ALL SELECT coalesce(proacl, acldefault('f', proowner)), proowner FROM pg_proc WHERE oid = ANY ($1)
                    ) o (acl, owner), aclexplode(nullif(o.acl, '{}')) a
         WHERE NOT pg_has_role(o.owner, 'USAGE') AND (cardinality($3) = 0 OR lower(a.privilege_type) = ANY ($3))
           AND CASE a.grantee WHEN 0 THEN 'public' ELSE pg_get_userbyid(a.grantee)::text END = ANY ($2)";
    let objects = arg::array(pgrx::pg_sys::OIDOID, objects.iter().map(|object| Some((*object).into())));
    let args = [objects, text_array_arg(Some(grantees)), text_array_arg(Some(privileges))];
    Ok(Query::caller(Mode::Latest).count(statement, &args)? == 0)
}

/// Returns true if the caller has the rights of all [`schema_owners`].
pub fn owns_schema() -> Result<bool> {
    Ok(Query::caller(Mode::Latest)
        .count(&format!("SELECT FROM ({OWNERS}) o WHERE NOT pg_has_role(oid, 'USAGE')"), &[])?
        == 0)
}

/// Returns a tracked table if the role owns none of them.
pub fn tracked_table_not_of(role: &str) -> Result<Option<String>> {
    let statement = "SELECT min(c.oid::regclass::text) FROM pg_trigger t JOIN pg_class c ON c.oid = t.tgrelid
                      WHERE t.tgfoid = 'gundb.track'::regproc HAVING NOT bool_or(pg_has_role($1::name, c.relowner, 'USAGE'))";
    Ok(Query::caller(Mode::Latest).rows(statement, &[arg::text(role)], |row| row.text(1))?.pop())
}

/// The role under which statements run.
pub struct CurrentRole {
    pub name: String,
    pub is_superuser: bool,
}

pub fn current_role() -> Result<CurrentRole> {
    let statement = "SELECT rolname::text, rolsuper FROM pg_roles WHERE rolname = current_user";
    let mut found = Query::caller(Mode::Latest).rows(statement, &[], |row| row.text(1).zip(row.bool(2)))?;
    let (name, is_superuser) = found.pop().unwrap_or_default();
    Ok(CurrentRole { name, is_superuser })
}

/// Returns a role that may run the SQL of another site, or else the reason why it may not.
pub fn confined_role(name: &str) -> Result<core::result::Result<Oid, String>> {
    let statement = "
        SELECT o.oid, coalesce(
                   (SELECT concat('is a member of ' || nullif(r.rolname, o.rolname) || ', which ', why)
                      FROM pg_roles r, LATERAL (SELECT CASE
                               WHEN r.rolsuper THEN 'is a superuser'
                               WHEN r.rolcreaterole THEN 'may create roles'
                               WHEN r.rolreplication
                                 OR r.rolname IN ('pg_read_server_files', 'pg_write_server_files', 'pg_execute_server_program')
                                 OR EXISTS (SELECT FROM pg_proc p
                                             WHERE p.proname IN ('lo_import', 'lo_export', 'pg_read_file', 'pg_read_binary_file')
                                               AND p.pronamespace = 'pg_catalog'::regnamespace
                                               AND has_function_privilege(r.oid, p.oid, 'EXECUTE'))
                                 OR EXISTS (SELECT FROM pg_parameter_acl a
                                             WHERE has_parameter_privilege(r.oid, a.parname, 'ALTER SYSTEM'))
                                   THEN 'may reach the server''s files or programs'
                               WHEN has_table_privilege(r.oid, 'gundb.schema_note', 'INSERT, UPDATE, DELETE, TRUNCATE, TRIGGER')
                                   THEN 'may change the tables of gundb'
                               WHEN has_table_privilege(r.oid, 'pg_authid', 'SELECT') THEN 'may read passwords'
                           END) w (why)
                     WHERE pg_has_role(o.oid, r.oid, 'MEMBER') AND why IS NOT NULL ORDER BY r.oid <> o.oid, r.rolname LIMIT 1),
                   CASE WHEN NOT o.rolcanlogin THEN 'lacks LOGIN, for which it needs no password'
                        WHEN NOT has_database_privilege(o.oid, current_database(), 'CONNECT')
                            THEN 'may not connect to this database' END)
          FROM pg_roles o WHERE o.rolname = $1";
    let verdict = |row: Row| row.text(2).map(Err).or_else(|| row.oid(1).map(Ok));
    let verdict = Query::caller(Mode::Latest)
        .rows(statement, &[arg::text(name)], verdict)?
        .pop()
        .unwrap_or(Err("does not exist".to_owned()));
    Ok(verdict.map_err(|why| format!("role \"{name}\" {why}")))
}

/// Lets a role call the functions that scripts use, such as `once` and `track_schema`.
pub fn grant_admin(role: &str) -> Result<()> {
    Query::caller(Mode::Latest).run("SELECT FROM gundb.grant_admin($1::name)", &[arg::text(role)])
}
