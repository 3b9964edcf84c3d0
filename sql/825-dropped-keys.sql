-- ====================================================================================================================
-- gundb: the versions of keys whose events were dropped
-- ====================================================================================================================

CREATE TABLE gundb.dropped_key (
    stream uuid   NOT NULL,
    entry  bigint NOT NULL,
    count  bigint NOT NULL,
    PRIMARY KEY (stream, entry)
);
COMMENT ON TABLE gundb.dropped_key IS
    'The numbers of events that this site has dropped. entry: the hash of their key, which is negative; 0 for all '
    'events of the stream; 1 for the number of keys.';
SELECT pg_catalog.pg_extension_config_dump('gundb.dropped_key', '');

CREATE FUNCTION gundb.dropped_events(stream text, key text) RETURNS bigint
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_dropped_events';
COMMENT ON FUNCTION gundb.dropped_events(text, text) IS
    'Returns the number of a key''s events that this site has dropped; NULL if that is not known, or if you may not '
    'read the stream.';
