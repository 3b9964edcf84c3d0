-- ====================================================================================================================
-- gundb: appending
-- ====================================================================================================================

-- PostgreSQL caches the description of a named type, but builds that of OUT parameters again for each call.
CREATE TYPE gundb.appended AS (dot gundb.dot, id uuid, hlc gundb.hlc, version bigint, duplicate boolean);
COMMENT ON TYPE gundb.appended IS
    'Result of an append: the event''s identity (dot), id and time (hlc). version: the new number of events of the '
    'key, if expected_version was given. duplicate: whether the stream had the event already.';

CREATE FUNCTION gundb.append(
    stream text, type text, data jsonb DEFAULT '{}', key text DEFAULT NULL, meta jsonb DEFAULT '{}', id uuid DEFAULT NULL,
    expected_version bigint DEFAULT NULL, depends_on gundb.clock DEFAULT NULL
) RETURNS gundb.appended
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_append';
COMMENT ON FUNCTION gundb.append(text, text, jsonb, text, jsonb, uuid, bigint, gundb.clock) IS
    'Appends an event to a stream. id makes retries safe: if the stream has an event with this id and the same '
    'content, nothing is appended and that event is returned as a duplicate; other content is error GD006. '
    'expected_version: how many events the key must have so far (0 for none), else error GD005. The result''s version '
    'is then the new number, and NULL for a duplicate. depends_on: a clock whose events must all be here, else error '
    'GD007. Needs INSERT on the stream''s table.';

CREATE FUNCTION gundb.append_batch(stream text, events jsonb, depends_on gundb.clock DEFAULT NULL)
    RETURNS SETOF gundb.appended
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_append_batch';
COMMENT ON FUNCTION gundb.append_batch(text, jsonb, gundb.clock) IS
    'Appends several events, or none if one fails. events: an array of objects with type and, optionally, data, key, '
    'meta, id and expected_version, as for gundb.append.';
