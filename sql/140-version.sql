-- ====================================================================================================================
-- gundb: the version of a key
-- ====================================================================================================================

CREATE FUNCTION gundb.version(stream text, key text) RETURNS bigint
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    version bigint;
BEGIN
    IF stream IS NULL OR key IS NULL THEN
        RAISE EXCEPTION 'arguments "stream" and "key" must not be null' USING ERRCODE = '22004';
    END IF;
    EXECUTE format('SELECT count(DISTINCT id) FROM ONLY %s WHERE key = $1', gundb.open_table(gundb.stream_regclass(stream)))
       INTO version USING key;
    RETURN version + coalesce(gundb.dropped_events(stream, key), 0);
END
$$;
COMMENT ON FUNCTION gundb.version(text, text) IS
    'Returns the version of a key, to pass as expected_version: the number of rows of gundb.history, plus the '
    'events of the key that this site has dropped. Needs SELECT on '
    'the stream''s table. expected_version also counts events that row security hides.';
