-- ====================================================================================================================
-- gundb: closing the conflicts of tracked tables; the values that clashed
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
