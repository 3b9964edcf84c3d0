-- ====================================================================================================================
-- gundb: tracked tables that several sites write to
--
-- The triggers and gundb.track_table are in 400-tracked-tables.sql. What sites say about a table is in gundb.definition.
-- ====================================================================================================================

CREATE FUNCTION gundb.track_table_with(
    "table" regclass, sum text[] DEFAULT NULL, exclude text[] DEFAULT NULL, theirs boolean DEFAULT false,
    stream text DEFAULT NULL
) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_track_table_with';
COMMENT ON FUNCTION gundb.track_table_with(regclass, text[], text[], boolean, text) IS
    'Like gundb.track_table, with choices. sum: columns in which whatever any site adds or takes away counts. exclude: '
    'columns that stay each site''s own. Both hold at all sites; NULL keeps the present choice. theirs: where this '
    'table and that of the other sites have different rows under one key, take the others'' in place of error GD017.';

CREATE FUNCTION gundb.once(name text, statement text DEFAULT NULL) RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_once';
COMMENT ON FUNCTION gundb.once(text, text) IS
    'Runs a migration''s statement and returns true, unless a migration of this name has run here, or at a site from '
    'which its effect has arrived. Without a statement, do the work yourself in the same transaction if it returns true.';

CREATE FUNCTION gundb.tracked_tables()
    RETURNS TABLE ("table" regclass, stream text, sum text[], exclude text[], begun_at text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_tracked_tables';
COMMENT ON FUNCTION gundb.tracked_tables() IS 'Returns the rows of gundb.tracked_table.';

CREATE FUNCTION gundb.hidden_ranges(stream text) RETURNS text[]
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_hidden_ranges';
COMMENT ON FUNCTION gundb.hidden_ranges(text) IS 'Part of gundb.tracked_table: returns its column hidden.';

CREATE VIEW gundb.tracked_table AS SELECT t.*, gundb.hidden_ranges(t.stream) AS hidden FROM gundb.tracked_tables() t;
COMMENT ON VIEW gundb.tracked_table IS 'Tables that this site tracks.';
COMMENT ON COLUMN gundb.tracked_table."table" IS 'The table.';
COMMENT ON COLUMN gundb.tracked_table.stream IS 'Stream with its events.';
COMMENT ON COLUMN gundb.tracked_table.sum IS 'Columns in which whatever any site adds or takes away counts.';
COMMENT ON COLUMN gundb.tracked_table.exclude IS 'Columns that stay each site''s own.';
COMMENT ON COLUMN gundb.tracked_table.begun_at IS
    'Site that tracked it first. NULL if a version before 0.3.2 did: run gundb.track_table again to share it.';

CREATE TABLE gundb.table_late (
    relation regclass    NOT NULL,
    key      text        NOT NULL,
    hlc      gundb.hlc   NOT NULL,
    dot      gundb.dot   NOT NULL,
    reason   text        NOT NULL,
    sqlstate text        NOT NULL,
    since    timestamptz NOT NULL,
    tries    integer     NOT NULL,
    tried    timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.table_late IS
    'Rows of tracked tables that do not show all of their events yet, each with the first event that it lacks. To read '
    'it, query gundb.pending.';
CREATE INDEX table_late_key ON gundb.table_late (key, relation);
ALTER TABLE gundb.table_late REPLICA IDENTITY FULL;
SELECT pg_catalog.pg_extension_config_dump('gundb.table_late', '');

-- --------------------------------------------------------------------------------------------------------------------
-- Keys
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.table_sequences("table" regclass) RETURNS TABLE ("column" name, sequence regclass)
    LANGUAGE plpgsql STABLE PARALLEL SAFE ROWS 1
    SET search_path = pg_catalog, pg_temp
    -- One plan for the session, with index lookups only: this runs for each of hundreds of tables.
    SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off
    SET jit = off
AS $$
#variable_conflict use_column
BEGIN
    RETURN QUERY
    SELECT a.attname, s.seqrelid::regclass
      FROM (SELECT d.refobjsubid, d.objid FROM pg_depend d
             WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = $1 AND d.deptype IN ('a', 'i')
               -- The casts keep the planner from reading all dependencies of a catalog.
               AND d.classid::int8 = d.refclassid::int8
             UNION
            SELECT f.adnum, d.refobjid FROM pg_attrdef f JOIN pg_depend d ON d.classid = f.tableoid AND d.objid = f.oid
             WHERE f.adrelid = $1 AND d.refclassid::int8 = 'pg_class'::regclass::int8) u (attnum, sequence)
      JOIN pg_sequence s ON s.seqrelid = u.sequence AND s.seqincrement > 0 AND NOT s.seqcycle
      JOIN pg_attribute a ON a.attrelid = $1 AND a.attnum = u.attnum
      JOIN pg_type t ON t.oid = a.atttypid AND t.typcategory = 'N';
END
$$;
COMMENT ON FUNCTION gundb.table_sequences(regclass) IS
    'Returns the ascending sequences from which the numeric columns of a table take values.';

CREATE VIEW gundb.key_block AS
    SELECT DISTINCT s.sequence, greatest(q.seqmin, 0) AS first_key, q.seqmax AS last_key,
           CASE WHEN pg_catalog.has_sequence_privilege(s.sequence, 'SELECT, USAGE')
                THEN q.seqmax - greatest(coalesce(pg_catalog.pg_sequence_last_value(s.sequence), q.seqstart - 1), 0) END AS keys_left
      FROM gundb.tracked_tables() t, LATERAL gundb.table_sequences(t."table") s, pg_catalog.pg_sequence q
     WHERE q.seqrelid = s.sequence;
COMMENT ON VIEW gundb.key_block IS 'The block of keys in which each sequence of a tracked table counts at this site.';
COMMENT ON COLUMN gundb.key_block.sequence IS 'The sequence.';
COMMENT ON COLUMN gundb.key_block.first_key IS 'First key of the block; 0 while this site waits for one.';
COMMENT ON COLUMN gundb.key_block.last_key IS 'Last key of the block.';
COMMENT ON COLUMN gundb.key_block.keys_left IS 'Keys that are left in it; NULL if the caller may not read the sequence.';

-- --------------------------------------------------------------------------------------------------------------------
-- Conflicts
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.table_conflicts("table" regclass, key text DEFAULT NULL)
    RETURNS TABLE (kind text, key text, "column" text, winner gundb.dot, winner_value text, other gundb.dot, other_value text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_table_conflicts';
COMMENT ON FUNCTION gundb.table_conflicts(regclass, text) IS
    'Returns the writes to a tracked table that lost, as gundb.conflict does. key: only of this key. Reads the '
    'events of the keys that were written concurrently. Needs SELECT on the table and on its stream''s.';

CREATE FUNCTION gundb.table_problems() RETURNS TABLE (status text, message text, what_to_do text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 1 AS 'MODULE_PATHNAME', 'gundb_table_problems';
COMMENT ON FUNCTION gundb.table_problems() IS 'Part of gundb.health: returns what is wrong with tracked tables.';
