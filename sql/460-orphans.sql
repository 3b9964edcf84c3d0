-- ====================================================================================================================
-- gundb: rows of tracked tables that have no parent, or perhaps the wrong one
-- ====================================================================================================================

CREATE FUNCTION gundb.table_foreign_keys("table" regclass) RETURNS SETOF oid
    LANGUAGE plpgsql STABLE PARALLEL SAFE ROWS 2
    SET search_path = pg_catalog, pg_temp
    -- One plan for the session, with index lookups only: this runs for each of hundreds of tables.
    SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off
    SET jit = off
AS $$
#variable_conflict use_column
DECLARE
    -- Partitions may have foreign keys of their own.
    tables CONSTANT oid[] := $1::oid || ARRAY(SELECT p.relid::oid FROM pg_partition_tree($1) p);
BEGIN
    RETURN QUERY
    SELECT k.oid FROM pg_constraint k
     -- A foreign key has triggers on both of its tables, and pg_constraint has no index for the parent.
     WHERE k.oid = ANY (ARRAY(SELECT t.tgconstraint FROM pg_trigger t WHERE t.tgrelid = ANY (tables)))
       AND k.contype = 'f' AND k.conparentid = 0 AND k.convalidated
       AND (k.conrelid = ANY (tables) OR k.confrelid = $1 AND NOT EXISTS (
                SELECT FROM pg_trigger t WHERE t.tgrelid = k.conrelid AND t.tgfoid = to_regproc('gundb.track')))
       AND has_table_privilege(k.conrelid, 'SELECT') AND has_table_privilege(k.confrelid, 'SELECT')
       AND NOT row_security_active(k.confrelid);
END
$$;
COMMENT ON FUNCTION gundb.table_foreign_keys(regclass) IS
    'Part of gundb.orphans: returns the foreign keys that it checks.';

CREATE FUNCTION gundb.strays("table" regclass) RETURNS TABLE (key text, columns text, parent regclass, parent_key text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 1 AS 'MODULE_PATHNAME', 'gundb_strays';
COMMENT ON FUNCTION gundb.strays(regclass) IS
    'Part of gundb.orphans: returns the children without a foreign key whose parent is in another scope, or that '
    'have no scope since it is missing.';

CREATE FUNCTION gundb.orphans("table" regclass)
    RETURNS TABLE (child regclass, key text, "constraint" name, columns text, parent regclass, parent_key text)
    LANGUAGE sql STABLE PARALLEL UNSAFE ROWS 10
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT o.* FROM gundb.table_foreign_keys($1) f, unnest('{false, true}'::boolean[]) of_clashes, gundb.orphans_by(f, of_clashes) o
    UNION ALL
    SELECT $1, s.key, NULL, s.columns, s.parent, s.parent_key FROM gundb.strays($1) s WHERE $1 IS NOT NULL
$$;
COMMENT ON FUNCTION gundb.orphans(regclass) IS
    'Returns the rows of a tracked table whose parent by a foreign key is missing, as after a delete at another site, '
    'and such rows of untracked tables that refer to it. While a clash is open, it also returns all rows that refer to '
    'the value that clashed, since some may belong to the row that gave way. A child whose parent is in another scope '
    'counts too, even without a foreign key. Reads all of these tables that the caller may read.';
