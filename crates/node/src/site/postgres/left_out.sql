-- The objects that a new site does not get from the dump: its catalog and OID, the option of pg_dump that excludes it,
-- and the beginnings of the archive's entries with grants that the option leaves in.
-- $1 and $2: catalogs and OIDs of the objects that the user has named.
WITH RECURSIVE named AS (
    SELECT catalog::oid, object::oid FROM ROWS FROM (pg_catalog.unnest($1), pg_catalog.unnest($2)) AS given (catalog, object)
), extensions AS (
    SELECT e.tableoid, e.oid FROM pg_catalog.pg_extension e
     WHERE e.extname = 'pg_repack' OR (e.tableoid, e.oid) IN (TABLE named)
        OR ('pg_catalog.pg_namespace'::regclass::oid, e.extnamespace) IN (TABLE named) AND e.extname <> 'gundb'
), schemas AS (
    SELECT n.tableoid, n.oid, n.nspname FROM pg_catalog.pg_namespace n
     WHERE (n.tableoid, n.oid) IN (
               TABLE named
               UNION SELECT classid, objid FROM pg_catalog.pg_depend WHERE deptype = 'e' AND (refclassid, refobjid) IN (TABLE extensions))
), tables AS (
    SELECT c.oid FROM pg_catalog.pg_class c
     WHERE c.relkind = 'f' OR (c.tableoid, c.oid) IN (TABLE named) OR c.relnamespace IN (SELECT oid FROM schemas)
        OR c.oid IN (SELECT relid FROM gundb.stream_table UNION SELECT relation::oid FROM gundb.view_definitions())
    UNION
    SELECT c.oid FROM tables t JOIN pg_catalog.pg_inherits i ON i.inhparent = t.oid JOIN pg_catalog.pg_class c ON c.oid = i.inhrelid
     WHERE c.relispartition
), sequences AS (
    -- A serial column's sequence goes with its table, unless another object uses it.
    SELECT c.oid FROM pg_catalog.pg_class c
      JOIN pg_catalog.pg_depend owned ON (owned.classid, owned.objid, owned.refclassid) = (c.tableoid, c.oid, c.tableoid)
     WHERE c.relkind = 'S' AND owned.refobjid IN (TABLE tables) AND NOT EXISTS (
               SELECT FROM pg_catalog.pg_depend used LEFT JOIN pg_catalog.pg_attrdef d ON (d.tableoid, d.oid) = (used.classid, used.objid)
                WHERE (used.refclassid, used.refobjid) = (c.tableoid, c.oid) AND (d.adrelid IN (TABLE tables)) IS NOT TRUE)
)
SELECT catalog::text, object::text, NULL, NULL FROM (TABLE named UNION TABLE extensions) AS other
UNION ALL
SELECT c.tableoid::text, c.oid::text,
       pg_catalog.format('--exclude-table="%s"."%s"', pg_catalog.replace(n.nspname, '"', '""'), pg_catalog.replace(c.relname, '"', '""')), NULL
  FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
 WHERE c.oid IN (TABLE tables UNION TABLE sequences) AND c.relkind NOT IN ('i', 'I')
   AND n.nspname NOT IN ('gundb', 'tracked') AND n.oid NOT IN (SELECT oid FROM schemas)
UNION ALL
-- pg_dump keeps the grants on an extension's objects, even in an excluded schema.
SELECT tableoid::text, oid::text, pg_catalog.format('--exclude-schema="%s"', pg_catalog.replace(nspname, '"', '""')),
       pg_catalog.format(entry, nspname)
  FROM schemas, (VALUES ('ACL - SCHEMA %I '), ('ACL %s TABLE '), ('ACL %s COLUMN '), ('ACL %s SEQUENCE '), ('ACL %s FUNCTION '),
                        ('ACL %s PROCEDURE '), ('ACL %s TYPE ')) AS grants (entry)
