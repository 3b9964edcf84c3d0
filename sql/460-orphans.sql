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
       AND k.contype = 'f' AND k.conparentid = 0
       AND (k.conrelid = ANY (tables) OR k.confrelid = $1 AND NOT EXISTS (
                SELECT FROM pg_trigger t WHERE t.tgrelid = k.conrelid AND t.tgfoid = to_regproc('gundb.track')))
       AND has_table_privilege(k.conrelid, 'SELECT') AND has_table_privilege(k.confrelid, 'SELECT')
       AND NOT row_security_active(k.confrelid);
END
$$;
COMMENT ON FUNCTION gundb.table_foreign_keys(regclass) IS
    'Part of gundb.orphans: returns the foreign keys that it checks.';

CREATE FUNCTION gundb.is_orphan(parent regclass, columns text[], "values" text[], is_in_scope boolean, child regclass, key text)
    RETURNS boolean
    LANGUAGE c STABLE PARALLEL UNSAFE COST 1000 AS 'MODULE_PATHNAME', 'gundb_is_orphan';
COMMENT ON FUNCTION gundb.is_orphan(regclass, text[], text[], boolean, regclass, text) IS
    'Part of gundb.orphans: returns false if a missing parent is hidden here, or in a scope that this site lacks. A child '
    'is given for a foreign key that is NOT VALID: false then also means that no merge has parted the two, and NULL '
    'that their histories cannot tell.';

CREATE FUNCTION gundb.orphan_query(foreign_key oid, of_clashes boolean, condition text) RETURNS text
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    result text;
BEGIN
    SELECT format('SELECT %s::regclass, o.key, %L::name, %L::text, %s::regclass, o.parent_key
                     FROM (SELECT %s::text AS key, concat_ws('', '', %s) AS parent_key, ARRAY[%s] AS texts, c.xmin AS writer
                             FROM %s c WHERE ROW(%6$s) IS NOT NULL AND (%9$s) AND %10$s OFFSET 0) o WHERE %11$s',
                  k.conrelid, k.conname, n.names, k.confrelid,
                  (SELECT format(CASE count(*) WHEN 0 THEN 'c.ctid' WHEN 1 THEN '%s' ELSE 'jsonb_build_array(%s)' END,
                                 string_agg('c.' || quote_ident(a.attname), ', ' ORDER BY place))
                     FROM (SELECT i.indkey, i.indnkeyatts FROM pg_index i
                            WHERE i.indrelid = k.conrelid AND (i.indisprimary OR i.indisreplident)
                            ORDER BY i.indimmediate DESC, i.indisprimary DESC LIMIT 1) i,
                          generate_series(0, i.indnkeyatts - 1) place, pg_attribute a
                    WHERE a.attrelid = k.conrelid AND a.attnum = i.indkey[place]),
                  n.list, n.texts, gundb.open_table(k.conrelid), condition,
                  CASE WHEN of_clashes
                       THEN format('EXISTS (SELECT FROM gundb.clashed_values(%s, %L) v, %s p WHERE %s AND %s)',
                                   k.confrelid, n.parent_names, gundb.open_table(k.confrelid), n.is_parent, n.has_clashed)
                       ELSE format('NOT EXISTS (SELECT FROM %s p WHERE %s%s%s)',
                                   gundb.open_table(k.confrelid), n.is_parent, s.in_scope,
                                   -- The parents' periods must cover the child's.
                                   CASE WHEN to_jsonb(k)->'conperiod' = 'true'
                                        THEN format(' HAVING range_agg(p.%I) @> c.%I', n.parent_names[cardinality(k.conkey)],
                                                    n.own_names[cardinality(k.conkey)]) END) END,
                  CASE WHEN of_clashes THEN 'true'
                       ELSE format('coalesce(gundb.is_orphan(%s::regclass, %L, o.texts, %L, %L::oid::regclass, o.key), age(o.writer) < %s)',
                                   k.confrelid, n.parent_names, s.in_scope IS NOT NULL,
                                   CASE WHEN NOT k.convalidated THEN k.conrelid END, format('age(%L::xid)', k.xmin)) END)
      INTO result
      FROM pg_constraint k,
           LATERAL (SELECT string_agg(c.attname, ', ' ORDER BY u.place) AS names,
                           array_agg(c.attname::text ORDER BY u.place) AS own_names,
                           array_agg(p.attname::text ORDER BY u.place) AS parent_names,
                           string_agg('c.' || quote_ident(c.attname), ', ' ORDER BY u.place) AS list,
                           string_agg(format('c.%I::text', c.attname), ', ' ORDER BY u.place) AS texts,
                           string_agg(format('p.%I OPERATOR(%s.%s) c.%I', p.attname, o.oprnamespace::regnamespace, o.oprname, c.attname),
                                      ' AND ') AS is_parent,
                           string_agg(format('p.%I OPERATOR(%s.%s) v.v[%s]::%s', p.attname, s.oprnamespace::regnamespace, s.oprname,
                                             u.place, format_type(p.atttypid, -1)), ' AND ') AS has_clashed
                      FROM unnest(k.conkey, k.confkey, k.conpfeqop, k.conppeqop) WITH ORDINALITY AS u (own, other, equal, same, place)
                      JOIN pg_attribute c ON c.attrelid = k.conrelid AND c.attnum = u.own
                      JOIN pg_attribute p ON p.attrelid = k.confrelid AND p.attnum = u.other
                      JOIN pg_operator o ON o.oid = u.equal JOIN pg_operator s ON s.oid = u.same) n
           -- A parent in another scope is missing for the sites that hold only the child's.
           LEFT JOIN LATERAL (
               SELECT format(' AND c.gundb_scope IS NOT DISTINCT FROM p.%I::text',
                             coalesce(gundb.table_options(k.confrelid)->>'scope', 'gundb_scope')) AS in_scope
                 FROM pg_attribute a
                WHERE a.attrelid = k.conrelid AND a.attname = 'gundb_scope'
                  AND gundb.table_options(coalesce(pg_partition_root(a.attrelid), a.attrelid))->'by' = to_jsonb(n.own_names)) s ON true
     WHERE k.oid = foreign_key AND k.contype = 'f'
       AND (NOT of_clashes OR EXISTS (SELECT FROM gundb.clashed_values(k.confrelid, n.parent_names)));
    RETURN result;
END
$$;
COMMENT ON FUNCTION gundb.orphan_query(oid, boolean, text) IS
    'Part of gundb.orphans: returns the query of gundb.orphans_by, for the rows c that meet a condition.';

CREATE FUNCTION gundb.orphans_by(foreign_key oid, of_clashes boolean)
    RETURNS TABLE (child regclass, key text, "constraint" name, columns text, parent regclass, parent_key text)
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE ROWS 10
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    query CONSTANT text := gundb.orphan_query(foreign_key, of_clashes, 'true');
BEGIN
    IF query IS NOT NULL THEN
        RETURN QUERY EXECUTE query;
    END IF;
END
$$;
COMMENT ON FUNCTION gundb.orphans_by(oid, boolean) IS
    'Part of gundb.orphans: returns the rows whose parent by one foreign key is missing, or with of_clashes those whose '
    'parent has a value that clashed.';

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
