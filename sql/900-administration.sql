-- ====================================================================================================================
-- gundb: administration and health
-- ====================================================================================================================

CREATE FUNCTION gundb.reset() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_reset';
COMMENT ON FUNCTION gundb.reset() IS
    'Deletes all events and moves all consumers to the beginning. Streams and event types stay. For test suites: '
    'error 55000 if this site ever had a peer. Blocks all appends meanwhile.';
CREATE FUNCTION gundb.uninstall(keep_tables boolean DEFAULT true) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_uninstall';
COMMENT ON FUNCTION gundb.uninstall(boolean) IS
    'Turns all streams into plain tables, so that DROP EXTENSION gundb is possible. keep_tables => false drops them '
    'instead. Rewrites the tables.';
CREATE FUNCTION gundb.begin_restore() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_begin_restore';
COMMENT ON FUNCTION gundb.begin_restore() IS
    'Starts a restore: until gundb.end_restore or the first append, rows can be loaded into streams with their '
    'original site, lane and seq, in every session. For data-only dumps. Only superusers may do this; error 55000 '
    'once this site has appended events. If the original database stays in use, call gundb.new_identity afterwards.';
CREATE FUNCTION gundb.end_restore() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_end_restore';
COMMENT ON FUNCTION gundb.end_restore() IS 'Ends the restore that gundb.begin_restore has started.';

CREATE FUNCTION gundb.grant_admin(role name) RETURNS void
    LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF role IS NULL THEN
        RAISE EXCEPTION 'argument "role" must not be null' USING ERRCODE = '22004';
    END IF;
    EXECUTE format(
        'GRANT EXECUTE ON FUNCTION gundb.create_stream(text, text, boolean), gundb.drop_stream(text),
             gundb.detach_stream(text), gundb.define_event(text, text, jsonb, integer, regprocedure),
             gundb.set_site_name(text), gundb.create_view(text, text, json, text, text[], text, text[], boolean),
             gundb.create_reducer_view(text, text, regprocedure, jsonb, text),
             gundb.set_retention(text, interval, text, boolean), gundb.accept_gap(text),
             gundb.approve_deletion(text), gundb.close_history(regclass, interval),
             gundb.track_table(regclass, text), gundb.untrack_table(regclass),
             gundb.track_table_with(regclass, text[], text[], boolean, text), gundb.once(text, text),
             gundb.track_schema(text, text[], boolean, boolean, boolean, boolean, text[], jsonb)
         TO %I', role);
END
$$;
COMMENT ON FUNCTION gundb.grant_admin(name) IS
    'Lets a role create, drop and detach streams, create views of its own streams, track its own tables, define event '
    'types, and name the site. REVOKE takes it back.';

CREATE FUNCTION gundb.status(
    OUT worker boolean, OUT library_version text, OUT run text, OUT hlc gundb.hlc, OUT drift_ms bigint,
    OUT lane_floor bigint, OUT restoring boolean
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_status';
COMMENT ON FUNCTION gundb.status() IS
    'Returns the state of gundb in this database: whether the worker is running, the version of the loaded library, '
    'the current run, the hybrid logical clock and how far it is ahead of the system clock, the lowest lane number '
    'that is free, and whether a restore is in progress. gundb.health interprets it.';
