-- ====================================================================================================================
-- gundb: causality, digests, proofs
-- ====================================================================================================================

CREATE FUNCTION gundb.context(event anyelement) RETURNS gundb.clock
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_context';
COMMENT ON FUNCTION gundb.context(anyelement) IS
    'Returns the context of an event: the clock of what its author had seen when appending it. event: a row of a '
    'stream''s table or of gundb.event, or a dot. Needs SELECT on the stream''s table.';
CREATE FUNCTION gundb.happened_before(a anyelement, b anyelement) RETURNS boolean
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_happened_before';
COMMENT ON FUNCTION gundb.happened_before(anyelement, anyelement) IS
    'Returns whether the author of event b had seen event a. Takes two rows of the same table, or two dots. Not '
    'transitive across sites while transactions are open.';
CREATE FUNCTION gundb.concurrent(a anyelement, b anyelement) RETURNS boolean
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_concurrent';
COMMENT ON FUNCTION gundb.concurrent(anyelement, anyelement) IS
    'Returns whether neither author had seen the other''s event. Takes two rows of the same table, or two dots.';
CREATE FUNCTION gundb.causal_sort(dots gundb.dot[], contexts gundb.clock[] DEFAULT NULL)
    RETURNS TABLE (place bigint, dot gundb.dot)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_causal_sort';
COMMENT ON FUNCTION gundb.causal_sort(gundb.dot[], gundb.clock[]) IS
    'Sorts events so that each one follows all those that its author had seen; otherwise they are ordered by dot. '
    'contexts: for events that are not here, their contexts, in the same order as dots. Error GD012 if the contexts '
    'form a cycle.';

CREATE FUNCTION gundb.dot_name(dot gundb.dot) RETURNS text
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_dot_name';
COMMENT ON FUNCTION gundb.dot_name(gundb.dot) IS
    'Returns a dot as text with names instead of UUIDs: site/stream/lane/seq. Error GD011, with the UUIDs, if several '
    'sites have this name.';
CREATE FUNCTION gundb.dot_named(name text) RETURNS gundb.dot
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_dot_named';
COMMENT ON FUNCTION gundb.dot_named(text) IS
    'Returns the dot for a text that gundb.dot_name has returned. Error GD011, with the UUIDs, if several sites have '
    'this name.';

CREATE FUNCTION gundb.id_of(dot gundb.dot) RETURNS uuid
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_id_of';
COMMENT ON FUNCTION gundb.id_of(gundb.dot) IS
    'Returns the id of a stored event. NULL if the event is not here, while its stream is locked, or if the caller '
    'neither may read the whole stream nor is a member of pg_monitor.';
CREATE FUNCTION gundb.author_of(dot gundb.dot) RETURNS text
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_author_of';
COMMENT ON FUNCTION gundb.author_of(gundb.dot) IS
    'Returns the name of the site that wrote an event. NULL while another session locks gundb.definition.';

CREATE FUNCTION gundb.digest(stream text DEFAULT NULL, clock gundb.clock DEFAULT NULL) RETURNS uuid
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_digest';
COMMENT ON FUNCTION gundb.digest(text, gundb.clock) IS
    'Returns a hash of the events of a stream, or of all streams. Two sites have the same hash exactly if they have '
    'the same events. clock: only of the events that it covers; error GD007 if some of them are not here. The time '
    'depends on the number of lanes, not of events.';
CREATE FUNCTION gundb.verify(stream text DEFAULT NULL)
    RETURNS TABLE (stream text, site uuid, lane gundb.lane, seq bigint, problem text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_verify';
COMMENT ON FUNCTION gundb.verify(text) IS
    'Checks the stored events of a stream, or of all that the caller may read, against their hashes. Returns the '
    'first damaged or missing event of each lane; no rows if all is well. Reads every event.';
