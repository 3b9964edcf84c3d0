//! The facts about all objects that steps can carry.
//!
//! Must hold: reading them waits for no lock. Two transactions that each alter a table would otherwise deadlock.

use crate::catalog::query::Query;
use crate::catalog::schema::roles::trusted_roles_query;
use crate::error::Result;
use crate::pg::guc::GucGuard;
use crate::pg::spi::{Mode, as_owner};
use gundb_core::migration::objects::{Fact, Objects};

/// The objects of the application. Partitions, also detached ones, and sequences are each site's own.
const WHOLES: &str = r"
    locked AS MATERIALIZED (
        SELECT d.objid FROM pg_lock_status() l JOIN pg_depend d ON d.refclassid = 'pg_class'::regclass AND d.refobjid = l.relation
         WHERE l.mode = 'AccessExclusiveLock' AND l.pid IS DISTINCT FROM pg_backend_pid()
           AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database())),
    member AS MATERIALIZED (SELECT objid FROM pg_depend WHERE deptype = 'e'),
    space AS MATERIALIZED (
        SELECT n.*, 'schema ' || quote_ident(n.nspname) AS whole FROM pg_namespace n
         WHERE n.nspname !~ '^(pg_.*|information_schema|gundb|tracked|repack)$' AND n.oid NOT IN (TABLE member)),
    rel AS MATERIALIZED (
        SELECT c.*, CASE WHEN c.relkind IN ('v', 'm') THEN 'view ' ELSE 'table ' END || c.oid::regclass AS whole
          FROM pg_class c
         WHERE c.relkind IN ('r', 'p', 'v', 'm') AND NOT c.relispartition AND c.relnamespace IN (SELECT oid FROM space)
           AND c.oid NOT IN (TABLE member) AND c.oid NOT IN (SELECT relation::oid FROM gundb.table_detached)
           AND c.oid NOT IN (SELECT tgrelid FROM pg_trigger WHERE tgfoid IN ('gundb.stamp'::regproc, 'gundb.guard_view'::regproc))
           AND NOT (c.relname LIKE 'template\_%' AND c.relnamespace IN (SELECT extnamespace FROM pg_extension WHERE extname = 'pg_partman'))),
    col AS MATERIALIZED (
        SELECT a.attrelid, a.attnum, a.attname, a.atttypid, a.atttypmod, a.attnotnull, a.attidentity, a.attgenerated, a.attacl,
               r.whole, r.relkind, r.relowner
          FROM rel r JOIN pg_attribute a ON a.attrelid = r.oid WHERE a.attnum > 0 AND NOT a.attisdropped AND a.attname <> 'gundb_scope'),
    func AS MATERIALIZED (
        SELECT p.*, 'function ' || p.oid::regprocedure AS whole FROM pg_proc p
         WHERE p.pronamespace IN (SELECT oid FROM space) AND p.oid NOT IN (TABLE member))";

/// The columns: whole, part, flags, definition, role, owner.
const FACTS: &str = r"
    SELECT whole, NULL, '', NULL, NULL::oid, nspowner FROM space
     UNION ALL
    SELECT r.whole, NULL,
           concat_ws(', ', CASE WHEN r.relrowsecurity THEN 'row security' END, CASE WHEN r.relforcerowsecurity THEN 'forced' END,
                     (SELECT string_agg(option_name, ', ' ORDER BY option_name) FROM pg_options_to_table(r.reloptions)
                       WHERE CASE WHEN option_name LIKE 'security%' THEN option_value::bool END),
                     CASE WHEN w.oid IS NOT NULL AND r.relowner NOT IN (TABLE trusted) THEN 'owner ' || r.relowner::regrole END),
           CASE WHEN w.oid NOT IN (TABLE locked) THEN pg_get_viewdef(w.ev_class) END, NULL, r.relowner
      FROM rel r LEFT JOIN pg_rewrite w ON w.ev_class = r.oid AND w.rulename = '_RETURN'
     UNION ALL
    SELECT a.whole, 'column ' || quote_ident(a.attname),
           concat_ws(' ', format_type(a.atttypid, a.atttypmod), CASE WHEN a.attnotnull THEN 'NOT NULL' END,
                     CASE WHEN a.attidentity <> '' OR a.attgenerated <> '' THEN 'GENERATED' WHEN d.oid IS NOT NULL THEN 'DEFAULT' END),
           CASE WHEN d.oid NOT IN (TABLE locked) THEN pg_get_expr(d.adbin, d.adrelid) END, NULL, NULL
      FROM col a LEFT JOIN pg_attrdef d ON (d.adrelid, d.adnum) = (a.attrelid, a.attnum) WHERE a.relkind IN ('r', 'p')
     UNION ALL
    SELECT r.whole, 'constraint ' || quote_ident(k.conname), CASE WHEN k.convalidated THEN '' ELSE 'NOT VALID' END,
           CASE WHEN k.oid NOT IN (TABLE locked) THEN pg_get_constraintdef(k.oid) END, NULL, NULL
      FROM rel r JOIN pg_constraint k ON k.conrelid = r.oid
     WHERE k.contype NOT IN ('n', 't') AND k.conparentid = 0 AND k.conname !~ '^gundb_scope_'
     UNION ALL
    SELECT r.whole, 'index ' || i.indexrelid::regclass, CASE WHEN i.indisunique THEN 'UNIQUE' ELSE '' END,
           CASE WHEN i.indexrelid NOT IN (TABLE locked) THEN pg_get_indexdef(i.indexrelid) END, NULL, NULL
      FROM rel r JOIN pg_index i ON i.indrelid = r.oid
     WHERE i.indisvalid AND i.indexrelid NOT IN (SELECT conindid FROM pg_constraint WHERE contype IN ('p', 'u', 'x'))
     UNION ALL
    SELECT r.whole, 'trigger ' || quote_ident(t.tgname),
           CASE t.tgenabled WHEN 'D' THEN 'disabled' WHEN 'R' THEN 'REPLICA' WHEN 'A' THEN 'ALWAYS' ELSE 'enabled' END,
           CASE WHEN t.oid NOT IN (TABLE locked) THEN pg_get_triggerdef(t.oid) END, NULL, NULL
      FROM rel r JOIN pg_trigger t ON t.tgrelid = r.oid JOIN pg_proc p ON p.oid = t.tgfoid
     WHERE NOT t.tgisinternal AND p.pronamespace <> 'gundb'::regnamespace AND t.tgname <> 'repack_trigger'
     UNION ALL
    SELECT r.whole, 'rule ' || quote_ident(w.rulename), '',
           CASE WHEN w.oid NOT IN (TABLE locked) THEN pg_get_ruledef(w.oid) END, NULL, NULL
      FROM rel r JOIN pg_rewrite w ON w.ev_class = r.oid WHERE w.rulename <> '_RETURN'
     UNION ALL
    SELECT r.whole, format('policy %I for %s', p.polname, CASE WHEN role = 0 THEN 'PUBLIC' WHEN role IN (TABLE trusted) THEN 'the owner' ELSE role::regrole::text END),
           concat(CASE WHEN NOT p.polpermissive THEN 'restrictive ' END, p.polcmd),
           CASE WHEN p.oid NOT IN (TABLE locked) THEN concat(pg_get_expr(p.polqual, p.polrelid), ';', pg_get_expr(p.polwithcheck, p.polrelid)) END,
           CASE WHEN role NOT IN (TABLE trusted) THEN role END, NULL
      FROM rel r JOIN pg_policy p ON p.polrelid = r.oid, unnest(p.polroles) role
     UNION ALL
    SELECT p.whole, NULL,
           CASE WHEN p.prosecdef THEN concat('SECURITY DEFINER', CASE WHEN p.proowner NOT IN (TABLE trusted) THEN ', owner ' || p.proowner::regrole END) ELSE '' END,
           CASE WHEN p.oid NOT IN (TABLE locked) THEN
                      concat_ws(' ', sha256(convert_to(p.prosrc, 'UTF8')), pg_get_function_sqlbody(p.oid), p.proconfig, p.provolatile, p.prorettype::regtype) END,
           NULL, p.proowner
      FROM func p
     UNION ALL
    SELECT 'type ' || t.oid::regtype, NULL, '',
           concat_ws(' ', t.typtype, format_type(nullif(t.typbasetype, 0), t.typtypmod), t.typnotnull,
                     ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = t.oid ORDER BY enumsortorder),
                     ARRAY(SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE contypid = t.oid AND contype = 'c' ORDER BY conname),
                     ARRAY(SELECT attname || ' ' || atttypid::regtype FROM pg_attribute WHERE attrelid = t.typrelid AND NOT attisdropped ORDER BY attnum)),
           NULL, t.typowner
      FROM pg_type t
     WHERE t.typnamespace IN (SELECT oid FROM space) AND t.oid NOT IN (TABLE member)
       AND (t.typtype IN ('e', 'd', 'r') OR t.typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c'))
     UNION ALL
    SELECT o.whole, concat('grant to ', CASE g.grantee WHEN 0 THEN 'PUBLIC' ELSE g.grantee::regrole::text END, ' on column ' || o.part),
           coalesce(string_agg(DISTINCT g.privilege, ', ' ORDER BY g.privilege), ''), NULL, g.grantee, NULL
      FROM (SELECT whole, NULL, relacl, relowner, false FROM rel
             UNION ALL SELECT whole, quote_ident(attname), attacl, relowner, false FROM col WHERE attacl IS NOT NULL
             UNION ALL SELECT whole, NULL, coalesce(proacl, acldefault('f', proowner)), proowner, true FROM func
             UNION ALL SELECT whole, NULL, nspacl, nspowner, true FROM space) o (whole, part, acl, owner, may_be_public),
           -- A privilege that PUBLIC may have by default needs a fact that it has none.
           LATERAL (SELECT grantee, privilege_type FROM aclexplode(nullif(o.acl, '{}')) WHERE privilege_type <> 'MAINTAIN'
                     UNION ALL SELECT 0, NULL WHERE o.may_be_public) g (grantee, privilege)
     WHERE g.grantee <> o.owner AND g.grantee NOT IN (TABLE trusted) GROUP BY o.whole, o.part, g.grantee";

/// Returns the facts as of now. The caller has pinned the settings on which the text of constants depends.
pub fn schema_objects() -> Result<Objects> {
    // A dump and its restore change the casts and parentheses of a definition.
    let statement = format!(
        r"WITH trusted AS MATERIALIZED ({}), {WHOLES}
          SELECT concat(whole, E'\t' || part), flags,
                 current_setting('server_version_num')::int / 10000 || ':' || left(encode(sha256(convert_to(
                     regexp_replace(definition COLLATE {C}, '::[a-z ]+(\[\])?|[()\s]', '', 'g'), 'UTF8')), 'base64'), 10),
                 pg_get_userbyid(nullif(role, 0))::text, owner NOT IN (TABLE trusted)
            FROM ({FACTS}) f (whole, part, flags, definition, role, owner)",
        trusted_roles_query(),
        C = "\"C\""
    );
    let _strings = GucGuard::new(c"standard_conforming_strings", c"on");
    let _jit = GucGuard::new(c"jit", c"off");
    let read = || {
        // An object that is dropped meanwhile gives NULL.
        Query::caller(Mode::Latest).filter_map(&statement, &[], |row| {
            let (flags, is_foreign) = (row.text(2)?, row.bool(5) == Some(true));
            Some((row.text(1)?, Fact { flags, text: row.text(3), role: row.text(4), is_optional: false, is_foreign }))
        })
    };
    Ok(as_owner(read)?.into_iter().collect())
}
