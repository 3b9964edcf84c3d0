-- ====================================================================================================================
-- gundb: health
--
-- The library has the list of checks, runs each, and renders its problems. If a check raises an error, its status is
-- UNKNOWN, and the others continue. Only the checks of PostgreSQL itself are here, each a branch of
-- gundb.server_problems: one cheap query, which reads gundb's own tables only through functions that wait for no lock.
-- ====================================================================================================================

CREATE FUNCTION gundb.health_checks() RETURNS SETOF text
    LANGUAGE c IMMUTABLE PARALLEL SAFE ROWS 20 AS 'MODULE_PATHNAME', 'gundb_health_checks';
COMMENT ON FUNCTION gundb.health_checks() IS 'Returns the names of the checks of gundb.health, in their order.';

CREATE FUNCTION gundb.check_health(name text, OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_check_health';
COMMENT ON FUNCTION gundb.check_health(text) IS 'Runs one check, and returns its row of gundb.health.';

CREATE FUNCTION gundb.health_finding(name text) RETURNS json
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_health_finding';
COMMENT ON FUNCTION gundb.health_finding(text) IS
    'Runs one check, and returns its row of gundb.health together with its rows of gundb.problem.';

CREATE FUNCTION gundb.server_problems(name text)
    RETURNS TABLE (code text, status text, message text, subjects text[], steps text[])
    LANGUAGE plpgsql VOLATILE STRICT PARALLEL UNSAFE ROWS 1
    SET search_path = pg_catalog, pg_temp
AS $$
#variable_conflict use_column
DECLARE
    standbys text := current_setting('synchronous_standby_names');
BEGIN
    CASE server_problems.name
    WHEN 'worker' THEN
        RETURN QUERY
        SELECT 'worker_stopped', CASE WHEN s.worker THEN 'OK' ELSE 'WARNING' END,
               CASE WHEN s.worker THEN 'The worker is running.' ELSE 'The worker is not running: peers are not dialled, NOTIFY is not sent, and waiting consumers look for events once a second.' END,
               NULL::text[],
               ARRAY[['Search the server''s log for "gundb". If no background worker slot is free, increase max_worker_processes.', NULL]]
          FROM gundb.status() s;

    WHEN 'version' THEN
        RETURN QUERY
        SELECT 'version_mismatch', CASE WHEN x.extversion = s.library_version THEN 'OK' ELSE 'WARNING' END,
               format('Extension %s, library %s.', x.extversion, s.library_version),
               NULL::text[], ARRAY[['Run', 'ALTER EXTENSION gundb UPDATE;']]
          FROM gundb.status() s, pg_extension x WHERE x.extname = 'gundb';

    WHEN 'lanes' THEN
        RETURN QUERY
        SELECT 'lanes_used_up', CASE WHEN s.lane_floor > 60000 THEN 'CRITICAL' WHEN s.lane_floor > 30000 THEN 'WARNING' ELSE 'OK' END,
               format('Dropped streams have used up %s of the 65536 writer slots since the server started.', s.lane_floor),
               NULL::text[], ARRAY[['Restart the server, which frees them.', NULL]]
          FROM gundb.status() s;

    WHEN 'restore' THEN
        RETURN QUERY
        SELECT 'restore_open', CASE WHEN s.restoring THEN 'WARNING' ELSE 'OK' END,
               CASE WHEN s.restoring THEN 'A restore is in progress: rows can be loaded into streams as they were dumped.' ELSE 'No restore is in progress.' END,
               NULL::text[], ARRAY[['Once the data is loaded, run', 'SELECT gundb.end_restore();']]
          FROM gundb.status() s;

    WHEN 'triggers' THEN
        RETURN QUERY
        SELECT 'trigger_disabled', CASE WHEN count(*) = 0 THEN 'OK' ELSE 'CRITICAL' END,
               coalesce('Tables on which a trigger of gundb is disabled or missing: ' || string_agg(DISTINCT t.name, ', ') || '.',
                        'All triggers of gundb are enabled.'),
               array_agg(DISTINCT t.name),
               ARRAY[['For each of them, run ALTER TABLE ... ENABLE TRIGGER ALL; for a view, then SELECT gundb.check_view(...) and gundb.rebuild_view(...).', NULL],
                     ['Drop tables without triggers, as pg_restore -t creates them: they are not streams. Until then, no peer is dialled.', NULL]]
          FROM (SELECT tr.tgrelid::regclass::text AS name
                  FROM pg_trigger tr JOIN pg_proc p ON p.oid = tr.tgfoid AND p.pronamespace = to_regnamespace('gundb')
                 WHERE p.proname IN ('stamp', 'guard', 'maintain', 'guard_view') AND tr.tgenabled <> 'A' AND NOT tr.tgisinternal
                 UNION ALL
                SELECT i.inhrelid::regclass::text FROM pg_inherits i
                 WHERE i.inhparent = 'gundb.event'::regclass
                   AND NOT EXISTS (SELECT FROM gundb.stream_table s WHERE s.relid = i.inhrelid)) t;

    WHEN 'views' THEN
        RETURN QUERY
        SELECT 'view_undefined', CASE WHEN count(*) = 0 THEN 'OK' ELSE 'WARNING' END,
               coalesce('Tables of views without a definition: ' || string_agg(v.name, ', ' ORDER BY v.name) || '.',
                        'Every view has its definition.'),
               array_agg(v.name),
               ARRAY[['The database was restored without its data, which includes all definitions.', NULL],
                     ['For each of these tables, run DROP TABLE, then SELECT gundb.create_view(...). Define event types again too.', NULL]]
          FROM (SELECT tr.tgrelid::regclass::text AS name FROM pg_trigger tr
                 WHERE tr.tgfoid = to_regproc('gundb.guard_view')
                   AND NOT EXISTS (SELECT FROM gundb.view_definitions() d WHERE d.relation = tr.tgrelid)) v;

    WHEN 'durability' THEN
        IF standbys <> '' AND NOT pg_is_in_recovery() AND current_setting('max_wal_senders') <> '0'
           AND (SELECT count(*) FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum'))
               < coalesce(substring(standbys FROM '^[^"(0-9]*([0-9]+) *[(]')::integer, 1) THEN
            RETURN QUERY
            SELECT 'standby_missing', 'CRITICAL',
                   'A synchronous standby is missing: commits wait, and this site confirms no events to its peers.',
                   NULL::text[], ARRAY[['Start the standby, or take it out of synchronous_standby_names.', NULL]];
        END IF;
        -- Sessions with peers make reports, and SET synchronous_commit for themselves. reset_val does not show that.
        RETURN QUERY
        SELECT CASE WHEN d.damages THEN 'fsync_off' ELSE 'synchronous_commit_off' END,
               CASE WHEN d.damages THEN 'CRITICAL' WHEN d.loses THEN 'WARNING' ELSE 'OK' END,
               CASE WHEN d.damages THEN 'fsync or full_page_writes is off: a power failure can damage the database.'
                    WHEN d.loses THEN 'synchronous_commit is off: a crash can lose the last acknowledged events.'
                    ELSE 'fsync, full_page_writes and synchronous_commit are on.' END,
               NULL::text[], ARRAY[['Turn them on in postgresql.conf.', NULL]]
          FROM (SELECT bool_or(s.name <> 'synchronous_commit') AS damages, bool_or(s.name = 'synchronous_commit') AS loses
                  FROM pg_settings s WHERE s.name IN ('fsync', 'full_page_writes', 'synchronous_commit') AND s.reset_val = 'off') d;

    WHEN 'adoption' THEN
        RETURN QUERY
        SELECT 'stream_name_taken', CASE WHEN count(*) > 0 THEN 'WARNING' ELSE 'OK' END,
               coalesce('Streams of peers without a table of their name: ' || string_agg(format('"%s": %s', a.name, a.problem), '; ' ORDER BY a.name) || '.',
                        'Every stream of a peer has a table of its name.'),
               array_agg(a.name::text),
               ARRAY[['Rename tables by ALTER TABLE ... RENAME TO ..., or choose another name by', 'SELECT gundb.create_stream(''name'', ''schema.table'');'],
                     ['Such tables are created in the schema gundb.stream_schema.', NULL]]
          FROM gundb.adoptions() a
          LEFT JOIN gundb.stream_table t ON t.name = a.name LEFT JOIN pg_class c ON c.oid = t.relid
          -- Not reported once somebody has created or renamed the table.
         WHERE c.relname IS NOT DISTINCT FROM a.made;

    WHEN 'foreign_keys' THEN
        RETURN QUERY
        SELECT 'unclassified', 'OK',
               coalesce('Streams with foreign keys: ' || string_agg(DISTINCT k.conrelid::regclass::text, ', ')
                            || '. An event of a peer waits until the referenced row exists here, and so do events that depend on it.',
                        'No stream has a foreign key.'),
               NULL::text[], '{}'::text[]
          FROM gundb.stream_table t JOIN pg_constraint k ON k.conrelid = t.relid AND k.contype = 'f';

    WHEN 'standing' THEN
        RETURN QUERY
        SELECT CASE s.state WHEN 'held' THEN 'copy_held' WHEN 'asking' THEN 'copy_asking' ELSE 'copy_unconfirmed' END,
               CASE s.state WHEN 'settled' THEN 'OK' WHEN 'held' THEN 'CRITICAL' ELSE 'WARNING' END,
               CASE s.state WHEN 'settled' THEN 'This database exchanges events as its site.'
                            WHEN 'held' THEN format('No events are exchanged, because another copy of this site is running. "%s" is that database, or a peer that has a session with it.', s.peer)
                            WHEN 'asking' THEN 'This database was restored, copied or promoted. It exchanges no events until a peer has said whether the original is still running.'
                            ELSE 'This database was restored, copied or promoted, and no peer could say whether the original is still running.' END,
               NULL::text[],
               CASE s.state WHEN 'asking' THEN ARRAY[['This takes up to half a minute once a peer can be reached. If the original has stopped, end the wait by', 'SELECT gundb.take_over();']]
                            WHEN 'held' THEN ARRAY[['To keep both, run here', 'SELECT gundb.new_identity(''name'');'],
                                       ['The hold ends by itself some time after that session has. To end it at once, stop the original, then run here', 'SELECT gundb.take_over();']]
                            ELSE ARRAY[['To replace the original by this copy, stop the original, then run here', 'SELECT gundb.take_over();'],
                                       ['To keep both, run here', 'SELECT gundb.new_identity(''name'');']] END
          FROM gundb.standing() s;
    END CASE;
END
$$;
COMMENT ON FUNCTION gundb.server_problems(text) IS
    'Part of gundb.health: runs a check of PostgreSQL itself. A row with the status OK only has the check''s message. '
    'steps: pairs of a text and a command.';

CREATE FUNCTION gundb.adoptions() RETURNS SETOF gundb.adoption
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.adoptions() IS
    'Returns the rows of gundb.adoption. Error 55P03, with the pid, while another session locks it.';

CREATE FUNCTION gundb.suspect_views() RETURNS SETOF gundb.view_suspect
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.suspect_views() IS
    'Returns the rows of gundb.view_suspect. Error 55P03, with the pid, while another session locks it.';
