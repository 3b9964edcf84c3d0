-- ====================================================================================================================
-- gundb: the self-check of tracked tables and views
--
-- Not dumped: a restored database has not been checked yet.
-- ====================================================================================================================

CREATE TABLE gundb.walk (
    relation oid     PRIMARY KEY,
    view     integer NOT NULL,
    result   text    NOT NULL
);
COMMENT ON TABLE gundb.walk IS
    'The result of the last complete walk through each tracked table and view. view: the number of the view''s states; '
    '0 for a tracked table. To read it, query gundb.health.';

CREATE TABLE gundb.differing_key (
    relation     oid     NOT NULL,
    stream       uuid    NOT NULL,
    key          text[]  NOT NULL,
    is_event_key boolean NOT NULL
);
ALTER TABLE gundb.differing_key REPLICA IDENTITY FULL, ALTER COLUMN key SET STATISTICS 0;
COMMENT ON TABLE gundb.differing_key IS
    'Keys whose rows differed from their events in the last walk, at most 1000 for each table or view. To read it, '
    'query gundb.difference.';

CREATE FUNCTION gundb.self_check("table" regclass DEFAULT NULL)
    RETURNS TABLE (relation regclass, keys bigint, differing bigint, agrees_with text[], differs_from text[])
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_self_check';
COMMENT ON FUNCTION gundb.self_check(regclass) IS
    'Does at once what the worker does every day: walks through a tracked table or view, or through all that the caller '
    'owns, and renews gundb.difference and the check self_check of gundb.health. Returns for each the number of keys, '
    'the number of those whose rows differ from their events, and the sites that get the same values from the same '
    'events, or other values. The numbers are NULL, with a warning, if events are missing or were changed. '
    'Reads all rows and events without pauses. Blocks no writer.';

CREATE FUNCTION gundb.differences()
    RETURNS TABLE (relation regclass, key text, problem text, "column" text, value_here text, value_by_events text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_differences';
COMMENT ON FUNCTION gundb.differences() IS 'Returns the rows of gundb.difference.';

CREATE VIEW gundb.difference AS SELECT * FROM gundb.differences();
COMMENT ON VIEW gundb.difference IS
    'Rows that the last self-check has found to differ from their events, and that still do, in all tracked tables and '
    'views that the caller may read completely. At most 1000 keys for each. gundb.mend ends the differences.';
COMMENT ON COLUMN gundb.difference.relation IS 'The tracked table or view.';
COMMENT ON COLUMN gundb.difference.key IS 'Key of the row.';
COMMENT ON COLUMN gundb.difference.problem IS
    'the value differs; the row is missing; the row should not exist; or, in a view, the state differs, from which the '
    'next value will be computed.';
COMMENT ON COLUMN gundb.difference."column" IS 'The column whose value differs; NULL for the other problems.';
COMMENT ON COLUMN gundb.difference.value_here IS 'The value that the row has.';
COMMENT ON COLUMN gundb.difference.value_by_events IS 'The value that the events give.';

CREATE FUNCTION gundb.mend("table" regclass, theirs boolean DEFAULT false) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_mend';
COMMENT ON FUNCTION gundb.mend(regclass, boolean) IS
    'Checks a tracked table or view, ends its differences, and returns the number of keys that were mended. A tracked '
    'table keeps its rows, and gets events for them, which reach all sites and can be reverted; with theirs => true '
    'its rows are written as the events give them. A view is always computed again. If anything differs, writers wait '
    'until the transaction ends. Only the owner may do this. Error XX001 if events are missing or were changed.';

CREATE FUNCTION gundb.judge_self_check(OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_self_check';
COMMENT ON FUNCTION gundb.judge_self_check() IS 'Part of gundb.health: runs the check self_check.';
