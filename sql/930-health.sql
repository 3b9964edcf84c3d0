-- ====================================================================================================================
-- gundb: health
--
-- Each check has a name in gundb.health_checks and a branch in gundb.check_health: one cheap query, which reads gundb's
-- own tables only through functions and views that wait for no lock. If a check raises an error, its status is UNKNOWN,
-- and the others continue. The branch of a check that edge nodes have too only gathers facts for gundb.judge_health.
-- ====================================================================================================================

CREATE FUNCTION gundb.health_checks() RETURNS SETOF text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE ROWS 20
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT unnest('{worker, version, clock, lanes, restore, triggers, views, durability, disk, peers, skew, pending,
                    copies, clocks, adoption, rebuild, foreign_keys, standing, tables, self_check, forgotten,
                    history, keys, reports, consumers, retention, transfers}'::text[])
$$;
COMMENT ON FUNCTION gundb.health_checks() IS 'Returns the names of the checks of gundb.health, in their order.';

CREATE FUNCTION gundb.check_health(name text, OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
    -- For locks that those functions do not check first, such as locks on system catalogs.
    SET lock_timeout = '50ms'
AS $$
#variable_conflict use_column
DECLARE
    facts json;
    why text;
    hint text;
BEGIN
    IF pg_is_in_recovery() AND check_health.name IN ('worker', 'peers', 'skew', 'reports', 'transfers') THEN
        status := 'OK';
        message := 'Does not apply to a standby, which exchanges no events. Check this on the primary.';
        RETURN;
    END IF;
    CASE check_health.name
    WHEN 'worker' THEN
        SELECT CASE WHEN s.worker THEN 'OK' ELSE 'WARNING' END,
               CASE WHEN s.worker THEN 'The worker is running.' ELSE 'The worker is not running: peers are not dialled, NOTIFY is not sent, and waiting consumers look for events once a second.' END,
               CASE WHEN NOT s.worker THEN 'Search the server''s log for "gundb". If no background worker slot is free, increase max_worker_processes.' END
          INTO status, message, what_to_do
          FROM gundb.status() s;

    WHEN 'version' THEN
        SELECT CASE WHEN x.extversion = s.library_version THEN 'OK' ELSE 'WARNING' END,
               format('Extension %s, library %s.', x.extversion, s.library_version),
               CASE WHEN x.extversion <> s.library_version THEN 'Run ALTER EXTENSION gundb UPDATE;' END
          INTO status, message, what_to_do
          FROM gundb.status() s, pg_extension x WHERE x.extname = 'gundb';

    WHEN 'clock' THEN
        SELECT json_build_object('ahead_ms', greatest(s.drift_ms, 0),
                                 'ahead_max_ms', (SELECT setting::bigint * 1000 FROM pg_settings WHERE name = 'gundb.max_time_drift'))
          INTO facts
          FROM gundb.status() s;

    WHEN 'lanes' THEN
        SELECT CASE WHEN s.lane_floor > 60000 THEN 'CRITICAL' WHEN s.lane_floor > 30000 THEN 'WARNING' ELSE 'OK' END,
               format('Dropped streams have used up %s of the 65536 writer slots since the server started.', s.lane_floor),
               CASE WHEN s.lane_floor > 30000 THEN 'Restart the server, which frees them.' END
          INTO status, message, what_to_do
          FROM gundb.status() s;

    WHEN 'restore' THEN
        SELECT CASE WHEN s.restoring THEN 'WARNING' ELSE 'OK' END,
               CASE WHEN s.restoring THEN 'A restore is in progress: rows can be loaded into streams as they were dumped.' ELSE 'No restore is in progress.' END,
               CASE WHEN s.restoring THEN 'Once the data is loaded, run SELECT gundb.end_restore();' END
          INTO status, message, what_to_do
          FROM gundb.status() s;

    WHEN 'triggers' THEN
        SELECT CASE WHEN count(*) = 0 THEN 'OK' ELSE 'CRITICAL' END,
               coalesce('Tables on which a trigger of gundb is disabled or missing: ' || string_agg(DISTINCT t.name, ', ') || '.',
                        'All triggers of gundb are enabled.'),
               CASE WHEN count(*) > 0 THEN 'For each of them, run ALTER TABLE ... ENABLE TRIGGER ALL; for a view, then SELECT gundb.check_view(...) and gundb.rebuild_view(...). Drop tables without triggers, as pg_restore -t creates them: they are not streams. Until then, no peer is dialled.' END
          INTO status, message, what_to_do
          FROM (SELECT tr.tgrelid::regclass::text AS name
                  FROM pg_trigger tr JOIN pg_proc p ON p.oid = tr.tgfoid AND p.pronamespace = to_regnamespace('gundb')
                 WHERE p.proname IN ('stamp', 'guard', 'maintain', 'guard_view') AND tr.tgenabled <> 'A' AND NOT tr.tgisinternal
                 UNION ALL
                SELECT i.inhrelid::regclass::text FROM pg_inherits i
                 WHERE i.inhparent = 'gundb.event'::regclass
                   AND NOT EXISTS (SELECT FROM gundb.stream_table s WHERE s.relid = i.inhrelid)) t;

    WHEN 'views' THEN
        SELECT CASE WHEN count(*) = 0 THEN 'OK' ELSE 'WARNING' END,
               coalesce('Tables of views without a definition: ' || string_agg(v.name, ', ' ORDER BY v.name) || '.',
                        'Every view has its definition.'),
               CASE WHEN count(*) > 0 THEN 'The database was restored without its data, which includes all definitions. For each of these tables, run DROP TABLE, then SELECT gundb.create_view(...). Define event types again too.' END
          INTO status, message, what_to_do
          FROM (SELECT tr.tgrelid::regclass::text AS name FROM pg_trigger tr
                 WHERE tr.tgfoid = to_regproc('gundb.guard_view')
                   AND NOT EXISTS (SELECT FROM gundb.view_definitions() d WHERE d.relation = tr.tgrelid)) v;

    WHEN 'durability' THEN
        SELECT CASE WHEN d.damages THEN 'CRITICAL' WHEN d.loses THEN 'WARNING' ELSE 'OK' END,
               CASE WHEN d.damages THEN 'fsync or full_page_writes is off: a power failure can damage the database.'
                    WHEN d.loses THEN 'synchronous_commit is off: a crash can lose the last acknowledged events.'
                    ELSE 'fsync, full_page_writes and synchronous_commit are on.' END,
               CASE WHEN d.damages OR d.loses THEN 'Turn them on in postgresql.conf.' END
          INTO status, message, what_to_do
          FROM (SELECT bool_or(name <> 'synchronous_commit') AS damages, coalesce(bool_or(name = 'synchronous_commit'), false) AS loses
                  FROM pg_settings WHERE name IN ('fsync', 'full_page_writes', 'synchronous_commit') AND setting = 'off') d;
        why := current_setting('synchronous_standby_names');
        IF why <> '' AND NOT pg_is_in_recovery() AND current_setting('max_wal_senders') <> '0'
           AND (SELECT count(*) FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum'))
               < coalesce(substring(why FROM '^[^"(0-9]*([0-9]+) *[(]')::integer, 1) THEN
            status := 'CRITICAL';
            message := 'A synchronous standby is missing: commits wait, and this site confirms no events to its peers. ' || message;
            what_to_do := concat_ws(' ', 'Start the standby, or take it out of synchronous_standby_names.', what_to_do);
        END IF;

    WHEN 'disk' THEN
        -- The forecast counts on no dropping, since that stops when a site is cut off.
        SELECT CASE WHEN s.problem IS NOT NULL THEN 'UNKNOWN' WHEN days < 3 THEN 'WARNING' ELSE 'OK' END,
               coalesce('Cannot be checked now: ' || s.problem || '.',
                        format('Streams take %s and grow by %s a day.', pg_size_pretty(s.bytes), pg_size_pretty(s.growth))
                        || CASE WHEN days < 1000 THEN format(' Unless events are dropped, the disk is full in %s days.', days)
                                ELSE '' END),
               CASE WHEN s.problem IS NOT NULL THEN 'To see which streams are affected, run SELECT * FROM gundb.stream;'
                    WHEN days < 3 THEN 'Make room, or drop old events with gundb.set_retention.' END
          INTO status, message, what_to_do
          FROM (SELECT min(one.problem) AS problem, coalesce(sum(one.bytes), 0) AS bytes,
                       coalesce(sum(least(one.bytes_a_day, one.bytes)), 0) AS growth
                  FROM gundb.stream one) s,
               round(gundb.disk_free() / nullif(s.growth, 0), 1) AS days;

    WHEN 'skew' THEN
        SELECT json_build_object('skew_ms', max(abs(p.skew_ms)),
                                 'ahead_max_ms', (SELECT setting::bigint * 1000 FROM pg_settings WHERE name = 'gundb.max_time_drift'))
          INTO facts
          FROM gundb.peer_states() p;

    WHEN 'pending' THEN
        SELECT json_build_object('entries', count(*) FILTER (WHERE n.kind <> 'unknown'),
                                 'forks', count(*) FILTER (WHERE n.kind = 'fork'),
                                 'malformed', count(*) FILTER (WHERE n.kind = 'malformed'),
                                 'problem', min(n.reason) FILTER (WHERE n.kind = 'unknown'))
          INTO facts
          FROM gundb.pending_rows() n;

    WHEN 'copies' THEN
        SELECT CASE WHEN f.copies > 0 THEN 'CRITICAL' ELSE 'OK' END,
               CASE WHEN f.copies > 0 THEN 'Another copy of this site is running: it has appended events since this server started.'
                    ELSE 'No other copy of this site has been seen.' END,
               CASE WHEN f.copies > 0 THEN 'Nothing is lost. Run SELECT gundb.new_identity(''name''); in one of the copies. If the other copy is gone, run SELECT gundb.take_over(); here.' END
          INTO status, message, what_to_do
          FROM gundb.clock_figures() f;

    WHEN 'clocks' THEN
        SELECT to_json(f) INTO facts FROM gundb.clock_figures() f;

    WHEN 'adoption' THEN
        SELECT CASE WHEN count(*) > 0 THEN 'WARNING' ELSE 'OK' END,
               coalesce('Streams of peers without a table of their name: ' || string_agg(format('"%s": %s', a.name, a.problem), '; ' ORDER BY a.name) || '.',
                        'Every stream of a peer has a table of its name.'),
               CASE WHEN count(*) > 0 THEN 'Rename tables by ALTER TABLE ... RENAME TO ..., or choose another name by SELECT gundb.create_stream(''name'', ''schema.table''); Such tables are created in the schema gundb.stream_schema.' END
          INTO status, message, what_to_do
          FROM gundb.adoptions() a
          -- Not reported once somebody has renamed the table.
         WHERE a.made IS NULL OR EXISTS (SELECT FROM gundb.stream_table t JOIN pg_class c ON c.oid = t.relid
                                          WHERE t.name = a.name AND c.relname = a.made);

    WHEN 'rebuild' THEN
        SELECT CASE WHEN count(*) > 0 THEN 'WARNING' ELSE 'OK' END,
               coalesce('Views that may lack events because of a bug in an earlier release: ' || string_agg(d.relation::text, ', ' ORDER BY d.relation::text) || '.',
                        'No view needs to be rebuilt.'),
               CASE WHEN count(*) > 0 THEN 'For each of them, run SELECT gundb.rebuild_view(''...''); Appends continue meanwhile.' END
          INTO status, message, what_to_do
          FROM gundb.suspect_views() s JOIN gundb.view_definitions() d ON d.number = s.view;
        IF status = 'OK' AND EXISTS (SELECT FROM gundb.outdated_views()) THEN
            SELECT 'WARNING', 'Views that do not use the current upcasts yet: ' || string_agg(v::text, ', ' ORDER BY v::text) || '.',
                   'The worker rebuilds them. If this stays, gundb.rebuild_view shows the error.'
              INTO status, message, what_to_do
              FROM gundb.outdated_views() v;
        END IF;
        IF status = 'OK' THEN
            SELECT string_agg(format('"%s": %s', s.name, s.problem), '; ' ORDER BY s.name) INTO why
              FROM gundb.shared_views() s WHERE s.problem IS NOT NULL;
            IF why IS NOT NULL THEN
                status := 'WARNING';
                message := 'Shared views that differ from their current version: ' || why || '.';
                what_to_do := 'Remove the obstacle, and the worker builds the view. Share an altered view again with a higher version.';
            END IF;
        END IF;

    WHEN 'foreign_keys' THEN
        SELECT 'OK',
               coalesce('Streams with foreign keys: ' || string_agg(DISTINCT k.conrelid::regclass::text, ', ')
                            || '. An event of a peer waits until the referenced row exists here, and so do events that depend on it.',
                        'No stream has a foreign key.'),
               NULL
          INTO status, message, what_to_do
          FROM gundb.stream_table t JOIN pg_constraint k ON k.conrelid = t.relid AND k.contype = 'f';

    WHEN 'standing' THEN
        SELECT CASE s.state WHEN 'settled' THEN 'OK' WHEN 'held' THEN 'CRITICAL' ELSE 'WARNING' END,
               CASE s.state WHEN 'settled' THEN 'This database exchanges events as its site.'
                            WHEN 'held' THEN format('No events are exchanged, because another copy of this site is running. "%s" is that database, or a peer that has a session with it.', s.peer)
                            WHEN 'asking' THEN 'This database was restored, copied or promoted. It exchanges no events until a peer has said whether the original is still running.'
                            ELSE 'This database was restored, copied or promoted, and no peer could say whether the original is still running.' END,
               CASE s.state WHEN 'settled' THEN NULL
                            WHEN 'asking' THEN 'This takes up to half a minute once a peer can be reached. If the original has stopped, SELECT gundb.take_over(); ends the wait.'
                            ELSE 'To replace the original by this copy, stop the original, then run SELECT gundb.take_over(); here. To keep both, run SELECT gundb.new_identity(''name''); here.' END
          INTO status, message, what_to_do
          FROM gundb.standing() s;

    WHEN 'tables' THEN
        SELECT coalesce((array_agg(p.status ORDER BY rank))[1], 'OK'),
               coalesce(string_agg(p.message, ' ' ORDER BY rank, p.message), 'No tracked table has a problem.'),
               string_agg(DISTINCT p.what_to_do, ' ')
          INTO status, message, what_to_do
          FROM gundb.table_problems() p, array_position('{CRITICAL, WARNING, UNKNOWN, OK}', p.status) rank;

    WHEN 'self_check' THEN
        SELECT * INTO status, message, what_to_do FROM gundb.judge_self_check();

    WHEN 'forgotten', 'history' THEN
        SELECT * INTO status, message, what_to_do FROM gundb.judge_members(check_health.name);

    WHEN 'retention' THEN
        SELECT * INTO status, message, what_to_do FROM gundb.judge_retention();

    WHEN 'keys' THEN
        SELECT * INTO status, message, what_to_do FROM gundb.judge_keys();

    WHEN 'peers', 'reports', 'transfers' THEN
        SELECT * INTO status, message, what_to_do FROM gundb.judge_sites(check_health.name);

    WHEN 'consumers' THEN
        SELECT CASE WHEN count(*) > 0 THEN 'WARNING' ELSE 'OK' END,
               coalesce(string_agg(p.message, ' ' ORDER BY b.name, p.message), 'No consumer has overdue events, or events that are parked without a retry or ten times.'),
               string_agg(DISTINCT p.what_to_do, ' ')
          INTO status, message, what_to_do
          FROM gundb.consumer_backlogs() b, LATERAL (VALUES
                   (b.overdue, format('Consumer "%s" has left %s %s unread for longer than %s.', b.name, b.overdue,
                                      CASE b.overdue WHEN 1 THEN 'event' ELSE 'events' END, b.overdue_after),
                    'Start the consumer''s program, or drop a consumer that nobody uses. gundb.watch_consumer allows it more time.'),
                   (b.stuck, format('Consumer "%s" has %s parked %s a person.', b.name, b.stuck,
                                    CASE b.stuck WHEN 1 THEN 'event that needs' ELSE 'events that need' END),
                    'gundb.parked has the reasons. Correct the cause, then run SELECT gundb.unpark(''consumer'');')
               ) p (events, message, what_to_do)
         WHERE p.events > 0;
    END CASE;
    IF facts IS NOT NULL THEN
        SELECT * INTO status, message, what_to_do FROM gundb.judge_health(json_build_object(check_health.name, facts));
    END IF;
    IF check_health.name = 'pending' AND status = 'OK' THEN
        SELECT string_agg(i.message, '; ') INTO why
          FROM (SELECT DISTINCT i.message FROM gundb.ignored_events() i JOIN pg_class c ON c.oid = i.relation ORDER BY 1 LIMIT 5) i;
        IF why IS NOT NULL THEN
            status := 'WARNING';
            message := format('Events of other sites are ignored: %s.', why);
            what_to_do := 'gundb.ignored_event has the first event of each kind. Correct the program that wrote it, or the view, and append again what is missing. Then run DELETE FROM gundb.ignored_event;';
        END IF;
    END IF;
EXCEPTION WHEN OTHERS THEN
    GET STACKED DIAGNOSTICS why = PG_EXCEPTION_DETAIL, hint = PG_EXCEPTION_HINT;
    status := 'UNKNOWN';
    message := format('Cannot be checked now: %s.', rtrim(SQLERRM || coalesce('. ' || nullif(why, ''), ''), '.'));
    what_to_do := coalesce(nullif(hint, ''), 'Try again. If the error persists, correct its cause.');
END
$$;
COMMENT ON FUNCTION gundb.check_health(text) IS 'Runs one check, and returns its row of gundb.health.';

CREATE FUNCTION gundb.adoptions() RETURNS SETOF gundb.adoption
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.adoptions() IS
    'Returns the rows of gundb.adoption. Error 55P03, with the pid, while another session locks it.';

CREATE FUNCTION gundb.suspect_views() RETURNS SETOF gundb.view_suspect
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.suspect_views() IS
    'Returns the rows of gundb.view_suspect. Error 55P03, with the pid, while another session locks it.';
