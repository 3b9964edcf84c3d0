-- ====================================================================================================================
-- gundb: closing the conflicts of tracked tables; the rows that refer to values that clashed
-- ====================================================================================================================

CREATE FUNCTION gundb.close_conflicts("table" regclass, key text DEFAULT NULL) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_close_conflicts';
COMMENT ON FUNCTION gundb.close_conflicts(regclass, text) IS
    'Accepts the rows of a tracked table as they are: the conflicts that gundb.table_conflicts lists now are no longer '
    'listed, here and at every site that the events reach, and gundb.health no longer reports their clashes. key: only '
    'of this key. Returns the number of conflicts. Appends an Updated without values for each key; reverting it opens '
    'them again. Needs SELECT and UPDATE on the table, and SELECT on its stream''s.';

CREATE FUNCTION gundb.clashed_values("table" regclass, columns text[]) RETURNS SETOF text[]
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 1 AS 'MODULE_PATHNAME', 'gundb_clashed_values';
COMMENT ON FUNCTION gundb.clashed_values(regclass, text[]) IS
    'Part of gundb.orphans: returns the values of these columns that rows have lost in open clashes; nothing unless the '
    'caller may read the tracked table and its stream.';

CREATE FUNCTION gundb.orphans_by(foreign_key oid, of_clashes boolean)
    RETURNS TABLE (child regclass, key text, "constraint" name, columns text, parent regclass, parent_key text)
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE ROWS 10
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    query text;
BEGIN
    SELECT format('SELECT %s::regclass, %s::text, %L::name, %L::text, %s::regclass, concat_ws('', '', %s) FROM %s c
                    WHERE ROW(%6$s) IS NOT NULL AND '
                      || CASE WHEN of_clashes
                              THEN 'EXISTS (SELECT FROM gundb.clashed_values(%5$s, %10$L) v, %8$s p WHERE %9$s AND %11$s)'
                              ELSE 'NOT EXISTS (SELECT FROM %8$s p WHERE %9$s%12$s)' END,
                  k.conrelid,
                  (SELECT format(CASE count(*) WHEN 0 THEN 'c.ctid' WHEN 1 THEN '%s' ELSE 'jsonb_build_array(%s)' END,
                                 string_agg('c.' || quote_ident(a.attname), ', ' ORDER BY place))
                     FROM (SELECT i.indkey, i.indnkeyatts FROM pg_index i
                            WHERE i.indrelid = k.conrelid AND (i.indisprimary OR i.indisreplident)
                            ORDER BY i.indimmediate DESC, i.indisprimary DESC LIMIT 1) i,
                          generate_series(0, i.indnkeyatts - 1) place, pg_attribute a
                    WHERE a.attrelid = k.conrelid AND a.attnum = i.indkey[place]),
                  k.conname, n.names, k.confrelid, n.list, gundb.open_table(k.conrelid), gundb.open_table(k.confrelid),
                  n.is_parent, n.parent_names, n.has_clashed,
                  -- A parent in another scope is missing for the sites that hold only the child's.
                  (SELECT format(' AND c.gundb_scope IS NOT DISTINCT FROM p.%I::text',
                                 coalesce(gundb.table_options(k.confrelid)->>'scope', 'gundb_scope'))
                     FROM pg_attribute a
                    WHERE a.attrelid = k.conrelid AND a.attname = 'gundb_scope'
                      AND gundb.table_options(coalesce(pg_partition_root(a.attrelid), a.attrelid))->'by' = to_jsonb(n.own_names)))
      INTO query
      FROM pg_constraint k,
           LATERAL (SELECT string_agg(c.attname, ', ' ORDER BY u.place) AS names,
                           array_agg(c.attname::text ORDER BY u.place) AS own_names,
                           array_agg(p.attname::text ORDER BY u.place) AS parent_names,
                           string_agg('c.' || quote_ident(c.attname), ', ' ORDER BY u.place) AS list,
                           string_agg(format('p.%I OPERATOR(%s.%s) c.%I', p.attname, o.oprnamespace::regnamespace, o.oprname, c.attname),
                                      ' AND ') AS is_parent,
                           string_agg(format('p.%I OPERATOR(%s.%s) v.v[%s]::%s', p.attname, s.oprnamespace::regnamespace, s.oprname,
                                             u.place, format_type(p.atttypid, -1)), ' AND ') AS has_clashed
                      FROM unnest(k.conkey, k.confkey, k.conpfeqop, k.conppeqop) WITH ORDINALITY AS u (own, other, equal, same, place)
                      JOIN pg_attribute c ON c.attrelid = k.conrelid AND c.attnum = u.own
                      JOIN pg_attribute p ON p.attrelid = k.confrelid AND p.attnum = u.other
                      JOIN pg_operator o ON o.oid = u.equal JOIN pg_operator s ON s.oid = u.same) n
     WHERE k.oid = foreign_key AND k.contype = 'f'
       AND (NOT of_clashes OR EXISTS (SELECT FROM gundb.clashed_values(k.confrelid, n.parent_names)));
    IF query IS NOT NULL THEN
        RETURN QUERY EXECUTE query;
    END IF;
END
$$;
COMMENT ON FUNCTION gundb.orphans_by(oid, boolean) IS
    'Part of gundb.orphans: returns the rows whose parent by one foreign key is missing, or with of_clashes those whose '
    'parent has a value that clashed.';
