-- ====================================================================================================================
-- gundb: streams, event types, sites
-- ====================================================================================================================

CREATE FUNCTION gundb.stamp() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stamp';
COMMENT ON FUNCTION gundb.stamp() IS
    'Trigger function of streams. Turns an inserted row into an event: sets its site, lane, time, id and hash.';
CREATE FUNCTION gundb.guard() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_guard';
COMMENT ON FUNCTION gundb.guard() IS
    'Trigger function of streams. Rejects UPDATE, DELETE and TRUNCATE of events (GD001), and INSERT into gundb.event '
    '(42809).';

CREATE TRIGGER gundb_guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON gundb.event
    FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();
ALTER TABLE gundb.event ENABLE ALWAYS TRIGGER gundb_guard;

-- The stream of a table is the argument of its stamp trigger. It survives renames, dumps and restores.
CREATE VIEW gundb.stream_table AS
    SELECT pg_catalog.convert_from(pg_catalog.substr(t.tgargs, 1, pg_catalog.octet_length(t.tgargs) - 1), 'UTF8') AS name,
           t.tgrelid AS relid
      FROM pg_catalog.pg_inherits i
      JOIN pg_catalog.pg_trigger t ON t.tgrelid = i.inhrelid AND t.tgfoid = 'gundb.stamp'::pg_catalog.regproc AND t.tgnargs = 1
                                  -- BEFORE INSERT FOR EACH ROW
                                  AND t.tgtype = 7
     -- The casts prevent an index scan on inhparent, which without statistics would be repeated for each trigger.
     WHERE i.inhparent::pg_catalog.int8 = 'gundb.event'::pg_catalog.regclass::pg_catalog.int8;
COMMENT ON VIEW gundb.stream_table IS 'Streams and their tables in this database.';

CREATE FUNCTION gundb.create_stream(name text, as_table text DEFAULT NULL, closed boolean DEFAULT false) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_create_stream';
COMMENT ON FUNCTION gundb.create_stream(text, text, boolean) IS
    'Creates a stream and returns its table, which belongs to the caller. The table gets the stream''s name and is '
    'created in the current schema; as_table gives it another name, or schema.table. closed: accept only event types '
    'that gundb.define_event has defined. If the stream exists already, only raises a notice.';

CREATE FUNCTION gundb.drop_stream(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_drop_stream';
COMMENT ON FUNCTION gundb.drop_stream(text) IS
    'Drops a stream''s table with its events, at this site only. Peers do not bring the stream back until '
    'gundb.create_stream is called. Fails if other objects depend on the table. Only the table''s owner may do this.';

CREATE FUNCTION gundb.detach_stream(name text) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_detach_stream';
COMMENT ON FUNCTION gundb.detach_stream(text) IS
    'Turns a stream into a plain table, which it returns: lane, hlc, xact and chain become text, and gundb''s '
    'triggers are dropped. Rewrites the table. Only its owner may do this.';

CREATE FUNCTION gundb.define_event(
    stream text, type text, schema jsonb, version integer DEFAULT NULL, upcast regprocedure DEFAULT NULL
) RETURNS integer
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_define_event';
COMMENT ON FUNCTION gundb.define_event(text, text, jsonb, integer, regprocedure) IS
    'Defines an event type, or a new version of it, and returns the version''s number: 1, 2, 3 ... schema: a JSON '
    'Schema (draft 2020-12) that the data of new events must satisfy, or NULL for any data. It applies in this '
    'transaction at once, and in others after the commit. version: the number that you expect; error 22023 if the '
    'next version has another one. If the type is already defined like this, only raises a notice. upcast: must be '
    'NULL; use gundb.define_upcast. Types that are not defined, misspelt ones too, are accepted unless the stream is '
    'closed.';

CREATE FUNCTION gundb.site_id() RETURNS uuid
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_site_id';
COMMENT ON FUNCTION gundb.site_id() IS
    'Returns this site''s UUID. The UUID is created when it is first needed; error 25006 if that is in a read-only '
    'transaction.';
CREATE FUNCTION gundb.site_name() RETURNS text
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_site_name';
COMMENT ON FUNCTION gundb.site_name() IS
    'Returns this site''s name, or the first eight digits of its UUID if it has none.';
CREATE FUNCTION gundb.set_site_name(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_set_site_name';
COMMENT ON FUNCTION gundb.set_site_name(text) IS
    'Names this site. A name has 1 to 63 bytes, without control characters and without /. Several sites may have the '
    'same name.';
CREATE FUNCTION gundb.hlc_now() RETURNS gundb.hlc
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_hlc_now';
COMMENT ON FUNCTION gundb.hlc_now() IS
    'Returns a new timestamp of this site''s hybrid logical clock, later than all previous ones.';

-- gundb.definition, the table of the system stream, is created with the first definition.
CREATE FUNCTION gundb.definitions()
    RETURNS TABLE (hlc gundb.hlc, site uuid, lane gundb.lane, seq bigint, type text, key text, data jsonb)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_definitions';
COMMENT ON FUNCTION gundb.definitions() IS
    'Returns the events of the system stream, which define streams, event types and the names of sites. Error 55P03, '
    'with the pid, while another session locks its table.';

CREATE FUNCTION gundb.declared_streams() RETURNS TABLE (name text, closed boolean, problem text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_declared_streams';
COMMENT ON FUNCTION gundb.declared_streams() IS
    'Returns all streams that a site has created, and whether they accept only defined event types (closed). While '
    'that cannot be read, returns the streams that have a table here, and the reason in problem.';

CREATE FUNCTION gundb.runs()
    RETURNS TABLE (site uuid, run bigint, previous bigint, started gundb.hlc)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_runs';
COMMENT ON FUNCTION gundb.runs() IS 'Returns the runs of this site, without duplicates.';

CREATE VIEW gundb.event_type AS
    SELECT DISTINCT ON (d.key, d.data->>'type')
           d.key AS stream, d.data->>'type' AS type, (d.data->>'version')::integer AS version,
           nullif(d.data->'schema', 'null') AS schema, d.hlc::timestamptz AS defined
      FROM gundb.definitions() d WHERE d.type = 'EventDefined' AND d.data->>'version' ~ '^[0-9]{1,9}$'
     ORDER BY d.key, d.data->>'type', (d.data->>'version')::integer DESC, d.hlc DESC, d.site DESC, d.lane DESC, d.seq DESC;
COMMENT ON VIEW gundb.event_type IS 'Defined event types, each in its newest version.';
