-- ====================================================================================================================
-- gundb 0.3.2 to 0.3.3
-- ====================================================================================================================

\echo Use "ALTER EXTENSION gundb UPDATE" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

CREATE OR REPLACE FUNCTION gundb.id_conflicts(stream text) RETURNS TABLE (id uuid, dots gundb.dot[])
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    -- What gundb puts into meta is not part of what was said.
    RETURN QUERY EXECUTE format(
        'SELECT e.id, array_agg(gundb.dot(e.site, gundb.stream_id(%1$L), e.lane, e.seq) ORDER BY e.hlc, e.site, e.lane, e.seq)
           FROM ONLY %2$s e
          WHERE e.id IN (SELECT r.id FROM ONLY %2$s r GROUP BY r.id HAVING count(*) > 1)
          GROUP BY e.id
         HAVING count(DISTINCT (e.type, e.key, e.data::text, (e.meta - ''actor'' - ''gundb.forgotten'')::text)) > 1',
        stream, gundb.stream_regclass(stream));
END
$$;

-- ====================================================================================================================
-- gundb: health
--
-- Each check has a name in gundb.health_checks and a branch in gundb.check_health: one cheap query, which reads gundb's
-- own tables only through functions and views that wait for no lock. If a check raises an error, its status is UNKNOWN,
-- and the others continue. The branch of a check that edge nodes have too only gathers facts for gundb.judge_health.
-- ====================================================================================================================

CREATE OR REPLACE FUNCTION gundb.health_checks() RETURNS SETOF text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE ROWS 20
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT unnest('{worker, version, clock, lanes, restore, triggers, views, durability, disk, peers, skew, pending,
                    copies, clocks, adoption, rebuild, foreign_keys, standing, tables, forgotten, history, keys}'::text[])
$$;
COMMENT ON FUNCTION gundb.health_checks() IS 'Returns the names of the checks of gundb.health, in their order.';

CREATE OR REPLACE FUNCTION gundb.check_health(name text, OUT status text, OUT message text, OUT what_to_do text)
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

    WHEN 'disk' THEN
        SELECT CASE WHEN count(s.problem) > 0 THEN 'UNKNOWN' ELSE 'OK' END,
               coalesce('Cannot be checked now: ' || min(s.problem) || '.',
                        format('Streams take %s and grow by %s a day.',
                               pg_size_pretty(coalesce(sum(s.bytes), 0)), pg_size_pretty(coalesce(sum(s.bytes_a_day), 0)))),
               CASE WHEN count(s.problem) > 0 THEN 'To see which streams are affected, run SELECT * FROM gundb.stream;' END
          INTO status, message, what_to_do
          FROM gundb.stream s;

    WHEN 'peers' THEN
        SELECT json_build_object('peers', coalesce(json_agg(p ORDER BY p.name), '[]'),
                                 'now_ms', (date_part('epoch', clock_timestamp()) * 1000)::bigint)
          INTO facts
          FROM (SELECT coalesce(s.peer, s.site::text, '') AS name, s.url IS NOT NULL AS is_dialled, s.state, s.problem,
                       (date_part('epoch', s.since) * 1000)::bigint AS since_ms, s.last_error AS error, s.to_send,
                       greatest(date_part('epoch', s.oldest_to_send) * 1000, 0)::bigint AS oldest_to_send_ms,
                       -- A gap may still be filled. Other refusals hold up all that depends on the event.
                       CASE WHEN s.last_error_at > s.since AND s.last_error LIKE 'refused there, %' AND s.last_error NOT LIKE '%: a gap: %'
                            THEN s.last_error END AS refusal
                  FROM gundb.peer_status s
                 WHERE s.url IS NOT NULL OR s.site IS NOT NULL AND s.state IN ('connected', 'paused') OR s.state = 'unknown') p;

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
        SELECT coalesce((array_agg(p.status))[1], 'OK'), coalesce(string_agg(p.message, ' '), 'No tracked table has a problem.'),
               string_agg(DISTINCT p.what_to_do, ' ')
          INTO status, message, what_to_do
          FROM (SELECT * FROM gundb.table_problems() t
                 ORDER BY array_position('{CRITICAL, WARNING, UNKNOWN, OK}', t.status), t.message) p;

    WHEN 'forgotten', 'history' THEN
        SELECT * INTO status, message, what_to_do FROM gundb.judge_members(check_health.name);

    WHEN 'keys' THEN
        SELECT * INTO status, message, what_to_do FROM gundb.judge_keys();
    END CASE;
    IF facts IS NOT NULL THEN
        SELECT * INTO status, message, what_to_do FROM gundb.judge_health(json_build_object(check_health.name, facts));
    END IF;
EXCEPTION WHEN OTHERS THEN
    GET STACKED DIAGNOSTICS why = PG_EXCEPTION_DETAIL, hint = PG_EXCEPTION_HINT;
    status := 'UNKNOWN';
    message := format('Cannot be checked now: %s.', rtrim(SQLERRM || coalesce('. ' || nullif(why, ''), ''), '.'));
    what_to_do := coalesce(nullif(hint, ''), 'Try again. If the error persists, correct its cause.');
END
$$;
COMMENT ON FUNCTION gundb.check_health(text) IS 'Runs one check, and returns its row of gundb.health.';

CREATE OR REPLACE FUNCTION gundb.adoptions() RETURNS SETOF gundb.adoption
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.adoptions() IS
    'Returns the rows of gundb.adoption. Error 55P03, with the pid, while another session locks it.';

CREATE OR REPLACE FUNCTION gundb.suspect_views() RETURNS SETOF gundb.view_suspect
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.suspect_views() IS
    'Returns the rows of gundb.view_suspect. Error 55P03, with the pid, while another session locks it.';

REVOKE ALL ON FUNCTION gundb.health_checks(), gundb.check_health(text), gundb.adoptions(), gundb.suspect_views() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.health_checks(), gundb.check_health(text), gundb.adoptions(), gundb.suspect_views() TO pg_monitor;

-- ====================================================================================================================
-- gundb: columns of the views that people read
--
-- Comments only: an upgrade script includes this file whole.
-- ====================================================================================================================

COMMENT ON COLUMN gundb.conflict.kind IS
    'lww: two authors wrote the same column of a row. delete: one author deleted a row, and another changed it. id: '
    'two events with different content have the same id. In tracked tables also deleted: a write to a row that '
    'another author deleted; clash: a write gave way to a row that had its unique value first; orphan: a row has no '
    'parent.';
COMMENT ON COLUMN gundb.conflict.stream IS 'Stream of the events.';
COMMENT ON COLUMN gundb.conflict.view IS 'View or tracked table that shows the conflict; NULL for kind id.';
COMMENT ON COLUMN gundb.conflict.key IS
    'Key of the row, its values separated by a comma and a space; NULL for kind id.';
COMMENT ON COLUMN gundb.conflict."column" IS 'Column with the conflict; NULL if it concerns the whole row.';
COMMENT ON COLUMN gundb.conflict.winner IS
    'For kind lww: event whose value the view shows. For kind delete: last event of the row, which stays. For kinds '
    'deleted and clash: the event to revert, to bring the write back.';
COMMENT ON COLUMN gundb.conflict.winner_value IS 'Value that the view shows, for kinds lww and clash.';
COMMENT ON COLUMN gundb.conflict.other IS
    'Event whose value lost, although its author had not seen the winner. For kind delete: the delete.';
COMMENT ON COLUMN gundb.conflict.other_value IS 'Value that lost. For kind orphan: key of the missing parent.';
COMMENT ON COLUMN gundb.conflict.id IS 'Id that the events share; only for kind id.';
COMMENT ON COLUMN gundb.conflict.dots IS 'Events with this id, of which the first one counts; only for kind id.';
COMMENT ON COLUMN gundb.conflict.winner_id IS 'Id of the event that won.';
COMMENT ON COLUMN gundb.conflict.winner_site IS 'Name of the site that wrote it.';
COMMENT ON COLUMN gundb.conflict.other_id IS 'Id of the other event.';
COMMENT ON COLUMN gundb.conflict.other_site IS 'Name of the site that wrote it.';

COMMENT ON COLUMN gundb.consumer.name IS 'Name of the consumer.';
COMMENT ON COLUMN gundb.consumer.stream IS 'Stream that it reads; NULL for all streams.';
COMMENT ON COLUMN gundb.consumer.types IS 'Event types that it reads; NULL for all types.';
COMMENT ON COLUMN gundb.consumer.position IS 'Clock up to which it has read.';
COMMENT ON COLUMN gundb.consumer.owner IS 'Role that created it and may use it.';
COMMENT ON COLUMN gundb.consumer.lag IS
    'Number of events after its position, including types that it does not read. NULL while another session locks a '
    'stream; gundb.stream says which session.';
COMMENT ON COLUMN gundb.consumer.moved IS 'When its position last moved; NULL if never.';
COMMENT ON COLUMN gundb.consumer.reverted IS
    'Whether it gets reverted events (include) or not (skip). gundb.set_consumer changes it.';

COMMENT ON COLUMN gundb.event_type.stream IS 'Stream in which the type is defined.';
COMMENT ON COLUMN gundb.event_type.type IS 'Name of the event type.';
COMMENT ON COLUMN gundb.event_type.version IS 'Newest version.';
COMMENT ON COLUMN gundb.event_type.schema IS 'JSON Schema that the data of new events must satisfy; NULL for any data.';
COMMENT ON COLUMN gundb.event_type.defined IS 'When this version was defined, by the clock of the site that did it.';

COMMENT ON COLUMN gundb.health."check" IS 'Name of the check.';
COMMENT ON COLUMN gundb.health.status IS
    'OK: nothing to do. WARNING: act soon. CRITICAL: act now. UNKNOWN: the check is not possible at present, and '
    'message says why.';
COMMENT ON COLUMN gundb.health.message IS 'Result of the check.';
COMMENT ON COLUMN gundb.health.what_to_do IS 'What to do about it; NULL if nothing.';

COMMENT ON COLUMN gundb.lag.peer IS 'Name of the peer, as in gundb.peer_status.';
COMMENT ON COLUMN gundb.lag.site IS 'UUID of the site that wrote the events.';
COMMENT ON COLUMN gundb.lag.site_name IS 'Name of that site.';
COMMENT ON COLUMN gundb.lag.events IS 'Number of its events that this site has to send to the peer.';
COMMENT ON COLUMN gundb.lag.age IS 'How long ago the oldest of them was appended.';
COMMENT ON COLUMN gundb.lag.behind IS 'Number of its events that the peer has and this site lacks.';
COMMENT ON COLUMN gundb.lag.problem IS 'Why figures are NULL: the session that locks a table.';

COMMENT ON COLUMN gundb.peer_status.peer IS
    'Name of the peer; for one that connects to this site, the name of its site.';
COMMENT ON COLUMN gundb.peer_status.role IS 'Role as which the peer connects to this site; NULL if this site dials it.';
COMMENT ON COLUMN gundb.peer_status.site IS 'UUID of its site; NULL before the first contact.';
COMMENT ON COLUMN gundb.peer_status.url IS
    'URL at which this site dials it; NULL for a peer that connects to this site.';
COMMENT ON COLUMN gundb.peer_status.state IS
    'connected: a session is open. connecting: is being dialled. waiting: will be dialled again after a pause. new: '
    'was not tried yet. paused: by hand, because it sent invalid data, or by gundb.dial_peers. gone: the process that '
    'served it has ended. unknown: another session locks one of gundb''s tables.';
COMMENT ON COLUMN gundb.peer_status.since IS
    'When the state last changed. For a peer that this site dials and cannot reach: when the last session ended.';
COMMENT ON COLUMN gundb.peer_status.last_contact IS 'When the peer last sent anything.';
COMMENT ON COLUMN gundb.peer_status.last_error IS
    'What is wrong at present, or why the peer is paused; NULL if all is well.';
COMMENT ON COLUMN gundb.peer_status.last_error_at IS 'When the last error happened, even if it is over.';
COMMENT ON COLUMN gundb.peer_status.events_sent IS
    'Number of events sent to the peer since it was added, or since the server''s last crash.';
COMMENT ON COLUMN gundb.peer_status.bytes_sent IS 'Size of the bundles that contained them, in bytes.';
COMMENT ON COLUMN gundb.peer_status.events_received IS 'Number of events received from the peer in the same time.';
COMMENT ON COLUMN gundb.peer_status.bytes_received IS 'Size of the bundles that contained them, in bytes.';
COMMENT ON COLUMN gundb.peer_status.to_send IS 'Number of events that the peer still has to get from this site.';
COMMENT ON COLUMN gundb.peer_status.oldest_to_send IS 'How long ago the oldest of them was appended.';
COMMENT ON COLUMN gundb.peer_status.to_receive IS
    'Number of events that this site still has to get from the peer; NULL while the peer is paused.';
COMMENT ON COLUMN gundb.peer_status.round_trip IS 'Duration of the last call to the peer and back.';
COMMENT ON COLUMN gundb.peer_status.skew IS 'How far the peer''s system clock is ahead of this site''s.';
COMMENT ON COLUMN gundb.peer_status.push IS 'Streams that are sent to the peer, as patterns.';
COMMENT ON COLUMN gundb.peer_status.pull IS 'Streams that are taken from the peer, as patterns.';
COMMENT ON COLUMN gundb.peer_status.accept IS
    'Whose events are taken from the peer: only those that it wrote itself (own), or all (any).';
COMMENT ON COLUMN gundb.peer_status.software IS 'Program and version that the peer runs.';
COMMENT ON COLUMN gundb.peer_status.problem IS 'Why figures are NULL: the session that locks a table.';

COMMENT ON COLUMN gundb.pending.kind IS
    'event: a view cannot use the event, or its table rejects the row. key: the event is still missing from a row of '
    'a view, because another transaction holds the row, or the view''s table rejects it. row: the same for a tracked '
    'table. forget: the event is not hidden yet, or it is shortened and its order has not come. The other kinds are '
    'transactions of other sites, each shown by its first event. time: its events are in the future. stream: its '
    'stream does not exist here. table: a constraint, index or trigger of yours on the stream''s table rejects it. '
    'behind: it waits for one of these. bundle: a part of something whose rest has not arrived. fork, malformed: it '
    'was refused, because the event contradicts what is stored here or is invalid. unknown: another session locks one '
    'of gundb''s tables, and reason says which session. What waits is tried again at least once a minute.';
COMMENT ON COLUMN gundb.pending.view IS 'View or tracked table that lacks the event; NULL for transactions of other sites.';
COMMENT ON COLUMN gundb.pending.key IS
    'Key of the row that lacks the event, its values separated by a comma and a space; NULL if there is none or it '
    'cannot be read.';
COMMENT ON COLUMN gundb.pending.dot IS 'The event.';
COMMENT ON COLUMN gundb.pending.reason IS 'Why it waits or was refused: the error of the last try.';
COMMENT ON COLUMN gundb.pending.sqlstate IS 'SQLSTATE of that error ("Errors" in the manual).';
COMMENT ON COLUMN gundb.pending.since IS 'When it was first tried.';
COMMENT ON COLUMN gundb.pending.tries IS 'How often it was tried.';
COMMENT ON COLUMN gundb.pending.event_stream IS 'Stream of the event; NULL if it does not exist here.';
COMMENT ON COLUMN gundb.pending.event_id IS 'Id of the event; NULL for a waiting transaction that is larger than a bundle.';
COMMENT ON COLUMN gundb.pending.event_site IS 'Name of the site that wrote the event.';

COMMENT ON COLUMN gundb.stream.name IS 'Name of the stream, the same at every site.';
COMMENT ON COLUMN gundb.stream.stream IS 'UUID of the stream, derived from its name.';
COMMENT ON COLUMN gundb.stream."table" IS 'Table of the stream in this database.';
COMMENT ON COLUMN gundb.stream.closed IS 'Whether it accepts only defined event types.';
COMMENT ON COLUMN gundb.stream.rows IS 'Exact number of events.';
COMMENT ON COLUMN gundb.stream.bytes IS 'Size of the table with its indexes, in bytes.';
COMMENT ON COLUMN gundb.stream.bytes_a_day IS
    'Estimated growth in bytes a day: the events of the last 24 hours, at the stream''s average size.';
COMMENT ON COLUMN gundb.stream.problem IS 'Why figures are NULL: the session that locks the table.';

COMMENT ON COLUMN gundb.stream_table.name IS 'Name of the stream.';
COMMENT ON COLUMN gundb.stream_table.relid IS 'Oid of its table.';

-- ====================================================================================================================
-- gundb: forgetting, and acknowledgements
-- ====================================================================================================================

CREATE TABLE gundb.forget_order (
    stream uuid  NOT NULL,
    id     uuid  NOT NULL,
    site   uuid  NOT NULL,
    record jsonb NOT NULL,
    PRIMARY KEY (stream, id, site)
);
COMMENT ON TABLE gundb.forget_order IS 'State of each order to forget at this site. To read it, query gundb.forgotten.';
SELECT pg_catalog.pg_extension_config_dump('gundb.forget_order', '');

CREATE TABLE gundb.forget_name (
    id      uuid NOT NULL,
    stream  uuid NOT NULL,
    "order" uuid NOT NULL,
    PRIMARY KEY (id, stream, "order")
);
COMMENT ON TABLE gundb.forget_name IS 'Ids of events that orders to forget name, each with the id of the order.';
SELECT pg_catalog.pg_extension_config_dump('gundb.forget_name', '');

CREATE TABLE gundb.forget_original (
    dot   bytea PRIMARY KEY,
    event bytea NOT NULL
);
COMMENT ON TABLE gundb.forget_original IS
    'Forgotten events as they were, until gundb.forget_after has passed. pg_dump leaves them out.';

CREATE TABLE gundb.forget_due (
    dot        gundb.dot   PRIMARY KEY,
    stream     uuid        NOT NULL,
    id         uuid        NOT NULL,
    is_order   boolean     NOT NULL,
    is_trusted boolean,
    reason     text,
    sqlstate   text,
    since      timestamptz NOT NULL DEFAULT now(),
    tries      integer     NOT NULL DEFAULT 0
);
COMMENT ON TABLE gundb.forget_due IS
    'Orders to forget that are not carried out yet, events that are not shortened yet, and shortened events whose '
    'order has not come. To read it, query gundb.pending.';
CREATE INDEX forget_due_id ON gundb.forget_due (id);
CREATE INDEX forget_due_work ON gundb.forget_due (stream) WHERE sqlstate IS DISTINCT FROM 'GD007';
SELECT pg_catalog.pg_extension_config_dump('gundb.forget_due', '');

CREATE TABLE gundb.forget_searched (
    stream uuid PRIMARY KEY
);
COMMENT ON TABLE gundb.forget_searched IS
    'Streams that were searched for orders to forget which an earlier version of gundb has stored. pg_dump leaves '
    'them out.';

-- Statistics would keep samples of keys and contents after the rows are gone.
ALTER TABLE gundb.forget_order ALTER COLUMN record SET STATISTICS 0;
ALTER TABLE gundb.forget_original ALTER COLUMN event SET STATISTICS 0;
ALTER TABLE gundb.staged ALTER COLUMN document SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.refused ALTER COLUMN transaction SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.inbox ALTER COLUMN bundle SET STATISTICS 0;
ALTER TABLE gundb.forget_due ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.table_late ALTER COLUMN key SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.view_pending ALTER COLUMN key SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.view_late
    ALTER COLUMN key SET STATISTICS 0, ALTER COLUMN shown SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;

CREATE FUNCTION gundb.forget(
    stream text, key text DEFAULT NULL, keep text[] DEFAULT '{}', ids uuid[] DEFAULT NULL, OUT id uuid, OUT events bigint
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_forget';
COMMENT ON FUNCTION gundb.forget(text, text, text[], uuid[]) IS
    'Removes the content of events, at all sites. Readers lose it at once, and each site destroys it after '
    'gundb.forget_after. key: all events of this key, also those that sites write before they hear of the order. ids: '
    'these events instead; the id of an earlier order stands for its events. keep: paths that stay, such as qty, '
    'address.city or @key; for a tracked table, columns. Returns the id of the order, and the number of events here. '
    'Only the owner of the stream''s table may do this.';

CREATE FUNCTION gundb.stop_forgetting(id uuid) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stop_forgetting';
COMMENT ON FUNCTION gundb.stop_forgetting(uuid) IS
    'Keeps this site from destroying the content of an order, until gundb.approve_forgetting. It stays hidden. Only '
    'the owner of the stream''s table may do this.';

CREATE FUNCTION gundb.approve_forgetting(id uuid) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_approve_forgetting';
COMMENT ON FUNCTION gundb.approve_forgetting(uuid) IS
    'Lets this site destroy the content of an order that gundb.forgotten shows as stopped, once the waiting time is '
    'over. Only the owner of the stream''s table may do this.';

CREATE FUNCTION gundb.restore_forgotten(id uuid) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_restore_forgotten';
COMMENT ON FUNCTION gundb.restore_forgotten(uuid) IS
    'Appends the content of an order anew, as new events for all sites, and reverts what was left of the old ones. '
    'Returns the number of new events. Error 55000 if this site has destroyed the content, or if another order '
    'forgets all of it too. Only the owner of the stream''s table may do this.';

CREATE FUNCTION gundb.forgotten_rows()
    RETURNS TABLE (id uuid, stream text, key text, keep text[], ordered gundb.hlc, ordered_by text, site text, state text,
                   reason text, acknowledged gundb.hlc)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'gundb_forgotten_rows';
COMMENT ON FUNCTION gundb.forgotten_rows() IS 'Returns the rows of gundb.forgotten.';

CREATE VIEW gundb.forgotten AS
    SELECT f.id, f.stream, f.key, f.keep, f.ordered::timestamptz AS ordered, f.ordered_by, f.site, f.state, f.reason,
           f.acknowledged::timestamptz AS acknowledged
      FROM gundb.forgotten_rows() f;
COMMENT ON VIEW gundb.forgotten IS
    'Orders to forget, with a row for each site: which have destroyed the content, which have not, and why. Owners '
    'see those of their streams, members of pg_monitor all, without keys.';
COMMENT ON COLUMN gundb.forgotten.id IS 'Id of the order.';
COMMENT ON COLUMN gundb.forgotten.stream IS 'Stream of the events.';
COMMENT ON COLUMN gundb.forgotten.key IS 'Key of the events, until all members have destroyed the content.';
COMMENT ON COLUMN gundb.forgotten.keep IS 'Paths that stay.';
COMMENT ON COLUMN gundb.forgotten.ordered IS 'When the order was given.';
COMMENT ON COLUMN gundb.forgotten.ordered_by IS 'Site at which it was given.';
COMMENT ON COLUMN gundb.forgotten.site IS 'Site whose state the row shows.';
COMMENT ON COLUMN gundb.forgotten.state IS
    'open: the site may still show content. hidden: it will destroy the content. stopped: it waits for its owner. '
    'destroyed: it has none left. retired: nobody waits for it.';
COMMENT ON COLUMN gundb.forgotten.reason IS 'Explanation of the state.';
COMMENT ON COLUMN gundb.forgotten.acknowledged IS 'Time of the site''s last acknowledgement; NULL for this site.';
GRANT SELECT ON gundb.forgotten TO PUBLIC;

CREATE FUNCTION gundb.retire_site(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_retire_site';
COMMENT ON FUNCTION gundb.retire_site(text) IS
    'Tells all sites to wait no longer for the acknowledgements of a site that is gone. Its events are still taken. '
    'name: its name or UUID.';

CREATE FUNCTION gundb.acknowledge() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_acknowledge';
COMMENT ON FUNCTION gundb.acknowledge() IS
    'Tells other sites now which events this site holds and which content it has destroyed, as the worker does at '
    'most once a day. Error 55000 while a transaction is open that wrote before the last acknowledgement.';

CREATE FUNCTION gundb.judge_members(name text, OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_members';
COMMENT ON FUNCTION gundb.judge_members(text) IS 'Part of gundb.health: runs the check forgotten or history.';

REVOKE ALL ON FUNCTION gundb.retire_site(text), gundb.acknowledge(), gundb.judge_members(text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.judge_members(text) TO pg_monitor;

-- ANALYZE no longer replaces the samples of these columns.
DELETE FROM pg_catalog.pg_statistic s
 USING pg_catalog.pg_attribute a JOIN pg_catalog.pg_class c ON c.oid = a.attrelid
 WHERE (s.starelid, s.staattnum) = (a.attrelid, a.attnum) AND a.attstattarget = 0
   AND c.relnamespace = 'gundb'::pg_catalog.regnamespace;

-- ====================================================================================================================
-- gundb: upcasts
-- ====================================================================================================================

CREATE TABLE gundb.view_upcast (
    view    integer PRIMARY KEY,
    upcasts text[]  NOT NULL
);
COMMENT ON TABLE gundb.view_upcast IS 'Upcasts that views were built with, for the views that have any, by their numbers.';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_upcast', '');

CREATE FUNCTION gundb.define_upcast(stream text, type text, version integer, mapping jsonb) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_define_upcast';
COMMENT ON FUNCTION gundb.define_upcast(text, text, integer, jsonb) IS
    'Makes views, reads and consumers at all sites see old events of a type in a new form. Stored events do not '
    'change. version: the version of the type that the upcast leads to; upcasts apply in this order, and defining one '
    'again replaces it. mapping: an array of rules that rename, move, default, drop or convert ("Change the form of '
    'events" in the manual); an empty one withdraws the upcast. Rebuilds the stream''s views, as gundb.rebuild_view '
    'does. If the upcast exists already, only raises a notice. The caller must own the stream''s table and be allowed '
    'to call gundb.define_event. Error 22023 for an invalid mapping, 42809 for the stream of a tracked table.';

CREATE FUNCTION gundb.upcasts(stream text) RETURNS TABLE (type text, version integer, mapping jsonb)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_upcasts';
COMMENT ON FUNCTION gundb.upcasts(text) IS 'Returns the upcasts that apply to a stream, ordered by type and version.';

CREATE FUNCTION gundb.upcast(stream text, type text, data jsonb) RETURNS jsonb
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_upcast';
COMMENT ON FUNCTION gundb.upcast(text, text, jsonb) IS
    'Returns the data of an event in its new form, for queries and triggers on a stream''s table.';

CREATE FUNCTION gundb.outdated_views() RETURNS SETOF regclass
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_outdated_views';
COMMENT ON FUNCTION gundb.outdated_views() IS
    'Returns the views that do not use the current upcasts of their streams yet. The worker rebuilds them, and so does '
    'gundb.rebuild_view. Error 55P03, with the pid, while another session locks the definitions.';

-- ====================================================================================================================
-- gundb: keys, invitations and revocations
--
-- The secret key is an option of the user mapping that has the passwords of peers. Admissions and revocations are
-- events of the system stream.
-- ====================================================================================================================

CREATE TABLE gundb.trust_note (
    name text  PRIMARY KEY,
    note jsonb NOT NULL
);
COMMENT ON TABLE gundb.trust_note IS
    'Public keys of the sites that this one has met (site/...), the site that each peer is (peer/...), and how far '
    'the events of revoked sites were reviewed (review/...). For reading there is gundb.site.';
SELECT pg_catalog.pg_extension_config_dump('gundb.trust_note', '');

-- Not dumped, since a restored dump cannot tell which codes were used or replaced after it.
CREATE TABLE gundb.invitation (
    name        text        PRIMARY KEY,
    key         text        NOT NULL,
    fingerprint text        NOT NULL UNIQUE,
    push        text[]      NOT NULL,
    pull        text[]      NOT NULL,
    accept      text        NOT NULL CHECK (accept IN ('own', 'any')),
    expires     timestamptz NOT NULL,
    role        name
);
COMMENT ON TABLE gundb.invitation IS
    'The last code for each name that gundb.invite has made: the public half of its one-time key, its terms, its date, '
    'and the role that was made for it. Nobody can join with what stands here.';

CREATE FUNCTION gundb.invite(
    name text, address text DEFAULT NULL, push text[] DEFAULT NULL, pull text[] DEFAULT NULL,
    accept text DEFAULT NULL, valid interval DEFAULT NULL
)
    RETURNS text
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_invite';
COMMENT ON FUNCTION gundb.invite(text, text, text[], text[], text, interval) IS
    'Returns a secret code with which one device joins, once. It replaces earlier codes for the name. address: how '
    'the device reaches this site; by default gundb.address. For a postgres URL without a user, creates the role '
    'gundb_NAME. For a file or exec URL, adds the peer. Without any, the code is for a site that is a peer already. '
    'push: which streams the device may send; pull: which it may get; accept: as for gundb.grant_peer. By '
    'default a new device exchanges all streams with accept = own, and a site that is invited again keeps its rights. '
    'valid: by default a day, for a courier 90 days.';

CREATE FUNCTION gundb.join(code text, address text DEFAULT NULL) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_join';
COMMENT ON FUNCTION gundb.join(text, text) IS
    'Joins the site that made a code: adds it as a peer, and asks it for admission with the next exchange. address: '
    'replaces the one in the code. With this site''s recovery code, restores its key. With a code that this site has '
    'made for its own name, changes its key. With log_statement or log_min_duration_statement on, the server''s log '
    'would contain the code: turn them off in the session first.';

CREATE FUNCTION gundb.recovery_code() RETURNS text
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_recovery_code';
COMMENT ON FUNCTION gundb.recovery_code() IS
    'Returns this site''s secret key as a code, for the safe. After a restore from pg_dump, gundb.join takes it. '
    'Whoever has it can be this site.';

CREATE FUNCTION gundb.site_key() RETURNS text
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_site_key';
COMMENT ON FUNCTION gundb.site_key() IS
    'Returns this site''s public key, for the option key of a peer at another site.';

CREATE FUNCTION gundb.known_sites() RETURNS TABLE (site uuid, name text, fingerprint text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_known_sites';
COMMENT ON FUNCTION gundb.known_sites() IS
    'Returns the sites that have a name or a key here, for gundb.site.';

CREATE FUNCTION gundb.revoke_site(name text, undo boolean DEFAULT false) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revoke_site';
COMMENT ON FUNCTION gundb.revoke_site(text, boolean) IS
    'Shuts a site out wherever the word arrives, and reverts its events that reach this site afterwards. name: its '
    'name or UUID. undo: takes this site''s revocation back, with its reverts.';

CREATE FUNCTION gundb.revocations()
    RETURNS TABLE (site uuid, name text, revoked_by text, revoked gundb.hlc, counts boolean, not_heard text[])
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revocations';
COMMENT ON FUNCTION gundb.revocations() IS
    'Returns the rows of gundb.revocation.';

CREATE VIEW gundb.revocation AS
    SELECT r.site, r.name, r.revoked_by, r.revoked::timestamptz AS revoked, r.counts, r.not_heard FROM gundb.revocations() r;
COMMENT ON VIEW gundb.revocation IS 'Revoked sites, and the sites that have not heard of it yet.';
COMMENT ON COLUMN gundb.revocation.site IS 'UUID of the revoked site.';
COMMENT ON COLUMN gundb.revocation.name IS 'Its name.';
COMMENT ON COLUMN gundb.revocation.revoked_by IS 'Site at which it was revoked.';
COMMENT ON COLUMN gundb.revocation.revoked IS 'When it was revoked.';
COMMENT ON COLUMN gundb.revocation.counts IS
    'Whether this site refuses it. If not, the word came by no link with accept = any; gundb.revoke_site makes it count.';
COMMENT ON COLUMN gundb.revocation.not_heard IS 'Sites that have not said that they refuse it.';

CREATE FUNCTION gundb.revoked_events(name text)
    RETURNS TABLE (stream text, id uuid, hlc gundb.hlc, type text, key text, data jsonb, reverted boolean)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revoked_events';
COMMENT ON FUNCTION gundb.revoked_events(text) IS
    'Returns the events of a revoked site that its revocation does not name: those that had not arrived when it was '
    'revoked. Their times are by that site''s clock.';

CREATE FUNCTION gundb.restore_revoked(name text, before timestamptz DEFAULT NULL, ids uuid[] DEFAULT NULL)
    RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_restore_revoked';
COMMENT ON FUNCTION gundb.restore_revoked(text, timestamptz, uuid[]) IS
    'Takes back the reverts of gundb.revoked_events, and returns their number. before: only for events with an '
    'earlier time. ids: only for these events.';

CREATE FUNCTION gundb.judge_keys(OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_keys';
COMMENT ON FUNCTION gundb.judge_keys() IS
    'Part of gundb.health: runs the check keys.';

CREATE FUNCTION gundb.export_sealed_bundle(receiver text, streams text[] DEFAULT NULL, since gundb.clock DEFAULT '{}')
    RETURNS SETOF bytea
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_export_sealed_bundle';
COMMENT ON FUNCTION gundb.export_sealed_bundle(text, text[], gundb.clock) IS
    'Like gundb.export_bundle, but only the receiver and this site can read the bundles. receiver: the name of a site '
    'whose key is known here, or its gundb.site_key().';

CREATE FUNCTION gundb.import_sealed_bundle(
    sender text, bundle bytea, OUT new bigint, OUT known bigint, OUT pending bigint
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_import_sealed_bundle';
COMMENT ON FUNCTION gundb.import_sealed_bundle(text, bytea) IS
    'Like gundb.import_bundle, but takes only a bundle that the sender has sealed for this site; else error 42501. '
    'sender: the name of a site whose key is known here, or its gundb.site_key().';

-- --------------------------------------------------------------------------------------------------------------------
-- Functions that gundb run calls, so that it never has the key
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.session_offer(peer text) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_offer';
COMMENT ON FUNCTION gundb.session_offer(text) IS
    'Like gundb.session_greet, but the hello is signed. The peer''s answer goes to gundb.session_accept. For roles '
    'that may call gundb.session_greet.';

CREATE FUNCTION gundb.session_accept(hello bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_accept';
COMMENT ON FUNCTION gundb.session_accept(bytea) IS
    'Starts a session with the answer to gundb.session_offer. Returns the secret with which the caller encrypts this '
    'one session; NULL if the peer''s release has no keys.';

CREATE FUNCTION gundb.session_admit(hello bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_admit';
COMMENT ON FUNCTION gundb.session_admit(bytea) IS
    'Like gundb.session_hello, but only for invited sites, on the terms of their codes, whatever the role was '
    'granted.';

CREATE FUNCTION gundb.courier_addressing(peer text, OUT result bytea, OUT state text, OUT denial text)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_addressing';
COMMENT ON FUNCTION gundb.courier_addressing(text) IS
    'Says how parcels go to a peer. result: changes with the keys of both sites. state: awaited if only a hello may '
    'go, invited if the peer has not used its code yet. denial: why nothing can go. For roles that may call '
    'gundb.session_greet.';

CREATE FUNCTION gundb.courier_seal(
    peer text, message bytea, OUT result bytea, OUT state text, OUT denial text
)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_seal';
COMMENT ON FUNCTION gundb.courier_seal(text, bytea) IS
    'Returns the parcel for a hello or a bundle, or why there is none (denial). For roles that may call '
    'gundb.session_greet.';

CREATE FUNCTION gundb.courier_open(
    peer text, parcel bytea, OUT result bytea, OUT state text, OUT denial text
)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_open';
COMMENT ON FUNCTION gundb.courier_open(text, bytea) IS
    'Returns the message in a parcel from a peer, or why it is refused (denial); neither for a bundle that must wait '
    'for its sender''s hello. For roles that may call gundb.session_greet.';

CREATE FUNCTION gundb.courier_reopen(
    peer text, parcel bytea, OUT result bytea, OUT state text, OUT denial text
)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_reopen';
COMMENT ON FUNCTION gundb.courier_reopen(text, bytea) IS
    'Returns the message in a parcel that this site has made for a peer. state: current, outdated if it has other '
    'keys than the present ones, foreign if this site cannot open it, or damaged. For roles that may call '
    'gundb.session_greet.';

REVOKE ALL ON FUNCTION gundb.invite(text, text, text[], text[], text, interval), gundb.join(text, text),
    gundb.recovery_code(), gundb.site_key(), gundb.revoke_site(text, boolean), gundb.revocations(),
    gundb.revoked_events(text), gundb.restore_revoked(text, timestamptz, uuid[]), gundb.judge_keys(),
    gundb.export_sealed_bundle(text, text[], gundb.clock), gundb.import_sealed_bundle(text, bytea)
    FROM PUBLIC;
GRANT SELECT ON gundb.revocation TO pg_monitor;
GRANT EXECUTE ON FUNCTION gundb.revocations(), gundb.judge_keys() TO pg_monitor;

-- ====================================================================================================================
-- gundb: the list of sites
-- ====================================================================================================================

CREATE OR REPLACE VIEW gundb.site AS
    WITH own AS (
        SELECT r.site, pg_catalog.count(*) AS runs, pg_catalog.min(r.started) AS since, pg_catalog.max(r.started) AS latest
          FROM gundb.runs() r GROUP BY r.site
    )
    SELECT site,
           coalesce(known.name, pg_catalog.substr(pg_catalog.replace(site::text, '-', ''), 1, 8)) AS name,
           coalesce(own.latest = (SELECT pg_catalog.max(o.latest) FROM own o), false) AS own,
           coalesce(own.runs, 0) AS runs,
           own.since::timestamptz AS since,
           known.fingerprint
      FROM own FULL JOIN gundb.known_sites() known USING (site);
COMMENT ON VIEW gundb.site IS 'Sites that are known here, including this one.';
GRANT SELECT ON gundb.site TO PUBLIC;

COMMENT ON COLUMN gundb.site.site IS 'UUID of the site.';
COMMENT ON COLUMN gundb.site.name IS 'Name of the site, or the first eight digits of its UUID if it has none.';
COMMENT ON COLUMN gundb.site.own IS 'Whether it is this site.';
COMMENT ON COLUMN gundb.site.runs IS
    'Number of server starts after which this database has appended as this site; 0 for other sites.';
COMMENT ON COLUMN gundb.site.since IS 'When this database first appended as this site; NULL for other sites.';
COMMENT ON COLUMN gundb.site.fingerprint IS
    'Hash of the site''s public key; NULL if it was neither met nor admitted, or if its release has no keys.';

-- Wakes the worker at commit, so that views get the upcasts that arrived before the update.
SELECT gundb.check_loading();

CREATE OR REPLACE FUNCTION gundb.history(stream text, key text)
    RETURNS TABLE (dot gundb.dot, hlc gundb.hlc, id uuid, type text, data jsonb, meta jsonb)
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF stream IS NULL OR key IS NULL THEN
        RAISE EXCEPTION 'arguments "stream" and "key" must not be null' USING ERRCODE = '22004';
    END IF;
    RETURN QUERY EXECUTE format(
        'SELECT gundb.dot(e.site, gundb.stream_id(%1$L), e.lane, e.seq), e.hlc, e.id, e.type,
                gundb.upcast(%1$L, e.type, e.data), e.meta
           FROM ONLY %2$s e WHERE e.key = $1 ORDER BY e.hlc, e.site, e.lane, e.seq',
        stream, gundb.stream_regclass(stream)) USING key;
END
$$;
COMMENT ON FUNCTION gundb.define_event(text, text, jsonb, integer, regprocedure) IS
    'Defines an event type, or a new version of it, and returns the version''s number: 1, 2, 3 ... schema: a JSON '
    'Schema (draft 2020-12) that the data of new events must satisfy, or NULL for any data. It applies in this '
    'transaction at once, and in others after the commit. version: the number that you expect; error 22023 if the '
    'next version has another one. If the type is already defined like this, only raises a notice. upcast: must be '
    'NULL; use gundb.define_upcast. Types that are not defined, misspelt ones too, are accepted unless the stream is '
    'closed.';
