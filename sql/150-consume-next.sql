-- ====================================================================================================================
-- gundb: consuming a given number of events
-- ====================================================================================================================

CREATE FUNCTION gundb.consume_next(name text, max integer DEFAULT 1, wait interval DEFAULT '0') RETURNS TABLE (
    stream text, dot gundb.dot, hlc gundb.hlc, xact gundb.hlc, id uuid, type text, key text, data jsonb, meta jsonb,
    next gundb.clock, at timestamptz, tries integer
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 1 AS 'MODULE_PATHNAME', 'gundb_consume_next';
COMMENT ON FUNCTION gundb.consume_next(text, integer, interval) IS
    'Like gundb.consume, but returns at most max events, even if that splits a transaction. The consumer moves past '
    'exactly these. at: the time of hlc. tries: how often the event was parked by gundb.park.';
