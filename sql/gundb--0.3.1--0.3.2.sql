-- ====================================================================================================================
-- gundb 0.3.1 to 0.3.2
-- ====================================================================================================================

\echo Use "ALTER EXTENSION gundb UPDATE" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

-- ====================================================================================================================
-- gundb: tracked tables that several sites write to
--
-- The triggers and gundb.track_table are in 160-tracked-tables.sql. What sites say about a table is in gundb.definition.
-- ====================================================================================================================

CREATE FUNCTION gundb.track_table_with(
    "table" regclass, sum text[] DEFAULT NULL, exclude text[] DEFAULT NULL, theirs boolean DEFAULT false,
    stream text DEFAULT NULL
) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_track_table_with';
COMMENT ON FUNCTION gundb.track_table_with(regclass, text[], text[], boolean, text) IS
    'Like gundb.track_table, with choices. sum: columns in which whatever any site adds or takes away counts. exclude: '
    'columns that stay each site''s own. Both hold at all sites; NULL keeps the present choice. theirs: where this '
    'table and that of the other sites have different rows under one key, take the others'' in place of error GD017.';

CREATE FUNCTION gundb.once(name text, statement text DEFAULT NULL) RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_once';
COMMENT ON FUNCTION gundb.once(text, text) IS
    'Runs a migration''s statement and returns true, unless a migration of this name has run here, or at a site from '
    'which its effect has arrived. Without a statement, do the work yourself in the same transaction if it returns true.';

CREATE FUNCTION gundb.tracked_tables()
    RETURNS TABLE ("table" regclass, stream text, sum text[], exclude text[], begun_at text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_tracked_tables';
COMMENT ON FUNCTION gundb.tracked_tables() IS 'Returns the rows of gundb.tracked_table.';

CREATE VIEW gundb.tracked_table AS SELECT * FROM gundb.tracked_tables();
COMMENT ON VIEW gundb.tracked_table IS 'Tables that this site tracks.';
COMMENT ON COLUMN gundb.tracked_table."table" IS 'The table.';
COMMENT ON COLUMN gundb.tracked_table.stream IS 'Stream with its events.';
COMMENT ON COLUMN gundb.tracked_table.sum IS 'Columns in which whatever any site adds or takes away counts.';
COMMENT ON COLUMN gundb.tracked_table.exclude IS 'Columns that stay each site''s own.';
COMMENT ON COLUMN gundb.tracked_table.begun_at IS
    'Site that tracked it first. NULL if a version before 0.3.2 did: run gundb.track_table again to share it.';
GRANT SELECT ON gundb.tracked_table TO PUBLIC;

CREATE TABLE gundb.table_late (
    relation regclass    NOT NULL,
    key      text        NOT NULL,
    hlc      gundb.hlc   NOT NULL,
    dot      gundb.dot   NOT NULL,
    reason   text        NOT NULL,
    sqlstate text        NOT NULL,
    since    timestamptz NOT NULL,
    tries    integer     NOT NULL,
    tried    timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.table_late IS
    'Rows of tracked tables that do not show all of their events yet, each with the first event that it lacks. To read '
    'it, query gundb.pending.';
CREATE INDEX table_late_key ON gundb.table_late (key, relation);
ALTER TABLE gundb.table_late REPLICA IDENTITY FULL;
SELECT pg_catalog.pg_extension_config_dump('gundb.table_late', '');

-- --------------------------------------------------------------------------------------------------------------------
-- Keys
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.table_sequences("table" regclass) RETURNS TABLE ("column" name, sequence regclass)
    LANGUAGE sql STABLE PARALLEL SAFE ROWS 1
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT a.attname, s.seqrelid::regclass
      FROM (SELECT d.refobjsubid, d.objid FROM pg_depend d
             WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = $1 AND d.classid = d.refclassid
               AND d.deptype IN ('a', 'i')
             UNION
            SELECT f.adnum, d.refobjid FROM pg_attrdef f JOIN pg_depend d ON d.classid = f.tableoid AND d.objid = f.oid
             WHERE f.adrelid = $1 AND d.refclassid = 'pg_class'::regclass) u (attnum, sequence)
      JOIN pg_sequence s ON s.seqrelid = u.sequence AND s.seqincrement > 0 AND NOT s.seqcycle
      JOIN pg_attribute a ON a.attrelid = $1 AND a.attnum = u.attnum
      JOIN pg_type t ON t.oid = a.atttypid AND t.typcategory = 'N'
$$;
COMMENT ON FUNCTION gundb.table_sequences(regclass) IS
    'Returns the ascending sequences from which the numeric columns of a table take values.';

CREATE VIEW gundb.key_block AS
    SELECT DISTINCT s.sequence, greatest(q.seqmin, 0) AS first_key, q.seqmax AS last_key,
           CASE WHEN pg_catalog.has_sequence_privilege(s.sequence, 'SELECT, USAGE')
                THEN q.seqmax - greatest(coalesce(pg_catalog.pg_sequence_last_value(s.sequence), q.seqstart - 1), 0) END AS keys_left
      FROM gundb.tracked_tables() t, LATERAL gundb.table_sequences(t."table") s, pg_catalog.pg_sequence q
     WHERE q.seqrelid = s.sequence;
COMMENT ON VIEW gundb.key_block IS 'The block of keys in which each sequence of a tracked table counts at this site.';
COMMENT ON COLUMN gundb.key_block.sequence IS 'The sequence.';
COMMENT ON COLUMN gundb.key_block.first_key IS 'First key of the block; 0 while this site waits for one.';
COMMENT ON COLUMN gundb.key_block.last_key IS 'Last key of the block.';
COMMENT ON COLUMN gundb.key_block.keys_left IS 'Keys that are left in it; NULL if the caller may not read the sequence.';
GRANT SELECT ON gundb.key_block TO PUBLIC;

-- --------------------------------------------------------------------------------------------------------------------
-- Conflicts
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.table_conflicts("table" regclass, key text DEFAULT NULL)
    RETURNS TABLE (kind text, key text, "column" text, winner gundb.dot, winner_value text, other gundb.dot, other_value text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_table_conflicts';
COMMENT ON FUNCTION gundb.table_conflicts(regclass, text) IS
    'Returns the writes to a tracked table that lost, as gundb.conflict does. key: only of this key. Reads the whole '
    'stream, or the events of the key. Needs SELECT on the table and on its stream''s.';

CREATE FUNCTION gundb.table_foreign_keys("table" regclass) RETURNS SETOF oid
    LANGUAGE sql STABLE PARALLEL SAFE ROWS 2
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT k.oid FROM pg_constraint k
     WHERE k.contype = 'f' AND k.conparentid = 0 AND k.convalidated
       AND (k.conrelid = $1 OR k.confrelid = $1 AND NOT EXISTS (
                SELECT FROM pg_trigger t WHERE t.tgrelid = k.conrelid AND t.tgfoid = to_regproc('gundb.track')))
       AND has_table_privilege(k.conrelid, 'SELECT') AND has_table_privilege(k.confrelid, 'SELECT')
       AND NOT row_security_active(k.confrelid)
$$;
COMMENT ON FUNCTION gundb.table_foreign_keys(regclass) IS
    'Part of gundb.orphans: returns the foreign keys that it checks.';

CREATE FUNCTION gundb.orphans("table" regclass)
    RETURNS TABLE (child regclass, key text, "constraint" name, columns text, parent regclass, parent_key text)
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE ROWS 10
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    query text;
BEGIN
    FOR query IN
        SELECT format('SELECT %s::regclass, %s::text, %L::name, %L::text, %s::regclass, concat_ws('', '', %s) FROM %s c
                        WHERE ROW(%6$s) IS NOT NULL AND NOT EXISTS (SELECT FROM %8$s p WHERE %9$s)',
                      k.conrelid,
                      (SELECT format(CASE count(*) WHEN 0 THEN 'c.ctid' WHEN 1 THEN '%s' ELSE 'jsonb_build_array(%s)' END,
                                     string_agg('c.' || quote_ident(a.attname), ', ' ORDER BY array_position(p.conkey, a.attnum)))
                         FROM pg_constraint p JOIN pg_attribute a ON a.attrelid = p.conrelid AND a.attnum = ANY (p.conkey)
                        WHERE p.conrelid = k.conrelid AND p.contype = 'p'),
                      k.conname, n.names, k.confrelid, n.list, k.conrelid::regclass, k.confrelid::regclass, n.condition)
          FROM gundb.table_foreign_keys(orphans."table") f JOIN pg_constraint k ON k.oid = f,
               LATERAL (SELECT string_agg(c.attname, ', ' ORDER BY u.place) AS names,
                               string_agg('c.' || quote_ident(c.attname), ', ' ORDER BY u.place) AS list,
                               string_agg(format('p.%I OPERATOR(%s.%s) c.%I', p.attname, o.oprnamespace::regnamespace, o.oprname, c.attname),
                                          ' AND ') AS condition
                          FROM unnest(k.conkey, k.confkey, k.conpfeqop) WITH ORDINALITY AS u (own, other, equal, place)
                          JOIN pg_attribute c ON c.attrelid = k.conrelid AND c.attnum = u.own
                          JOIN pg_attribute p ON p.attrelid = k.confrelid AND p.attnum = u.other
                          JOIN pg_operator o ON o.oid = u.equal) n
    LOOP
        RETURN QUERY EXECUTE query;
    END LOOP;
END
$$;
COMMENT ON FUNCTION gundb.orphans(regclass) IS
    'Returns the rows of a tracked table whose parent by a foreign key is missing, as after a delete at another site, '
    'and such rows of untracked tables that refer to it. Reads all of these tables that the caller may read.';

CREATE FUNCTION gundb.table_problems() RETURNS TABLE (status text, message text, what_to_do text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 1 AS 'MODULE_PATHNAME', 'gundb_table_problems';
COMMENT ON FUNCTION gundb.table_problems() IS 'Part of gundb.health: returns what is wrong with tracked tables.';

REVOKE ALL ON FUNCTION gundb.track_table_with(regclass, text[], text[], boolean, text), gundb.once(text, text),
    gundb.table_problems() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.table_problems() TO pg_monitor;

CREATE OR REPLACE VIEW gundb.conflict AS
    SELECT 'lww' AS kind, s.name AS stream, d.relation AS view, c.key, c."column",
           c.winner, c.winner_value, c.other, c.other_value, NULL::uuid AS id, NULL::gundb.dot[] AS dots,
           gundb.id_of(c.winner) AS winner_id, gundb.author_of(c.winner) AS winner_site,
           gundb.id_of(c.other) AS other_id, gundb.author_of(c.other) AS other_site
      FROM gundb.view_definition d JOIN gundb.stream_table s ON s.name = d.stream, LATERAL gundb.conflicts(d.relation) c
     WHERE pg_catalog.has_table_privilege(d.relation, 'SELECT') AND NOT pg_catalog.row_security_active(d.relation)
       AND pg_catalog.has_table_privilege(s.relid, 'SELECT') AND NOT pg_catalog.row_security_active(s.relid)
    UNION ALL
    SELECT 'delete', s.name, d.relation, c.key, NULL, c.event, NULL, c."delete", NULL, NULL, NULL,
           gundb.id_of(c.event), gundb.author_of(c.event), gundb.id_of(c."delete"), gundb.author_of(c."delete")
      FROM gundb.view_definition d JOIN gundb.stream_table s ON s.name = d.stream, LATERAL gundb.delete_conflicts(d.relation) c
     WHERE pg_catalog.has_table_privilege(d.relation, 'SELECT') AND NOT pg_catalog.row_security_active(d.relation)
       AND pg_catalog.has_table_privilege(s.relid, 'SELECT') AND NOT pg_catalog.row_security_active(s.relid)
    UNION ALL
    SELECT 'id', s.name, NULL, NULL, NULL, NULL, NULL, NULL, NULL, i.id, i.dots,
           i.id, gundb.author_of(i.dots[1]), i.id, gundb.author_of(i.dots[2])
      FROM gundb.stream_table s, LATERAL gundb.id_conflicts(s.name) i
     WHERE s.name <> 'gundb' AND pg_catalog.has_table_privilege(s.relid, 'SELECT') AND NOT pg_catalog.row_security_active(s.relid)
       -- Sites that settle one clash may name the constraint differently.
       AND s.name NOT IN (SELECT t.stream FROM gundb.tracked_tables() t)
    UNION ALL
    SELECT c.kind, s.name, t."table", c.key, c."column", c.winner, c.winner_value, c.other, c.other_value, NULL, NULL,
           gundb.id_of(c.winner), gundb.author_of(c.winner), gundb.id_of(c.other), gundb.author_of(c.other)
      FROM gundb.tracked_tables() t JOIN gundb.stream_table s ON s.name = t.stream,
           LATERAL (SELECT * FROM gundb.table_conflicts(t."table")
                     WHERE pg_catalog.has_table_privilege(t."table", 'SELECT') AND NOT pg_catalog.row_security_active(t."table")
                       AND pg_catalog.has_table_privilege(s.relid, 'SELECT') AND NOT pg_catalog.row_security_active(s.relid)
                    OFFSET 0) c
    UNION ALL
    SELECT 'orphan', t.stream, o.child, o.key, o.columns, NULL, NULL, NULL, o.parent_key, NULL, NULL, NULL, NULL, NULL, NULL
      FROM gundb.tracked_tables() t, LATERAL gundb.orphans(t."table") o;
COMMENT ON VIEW gundb.conflict IS
    'Conflicts between sites, in all views, tracked tables and streams that the caller may read completely. It reads '
    'all these streams each time. For less, call gundb.conflicts(view), gundb.delete_conflicts(view), '
    'gundb.table_conflicts(table), gundb.orphans(table) or gundb.id_conflicts(stream).';

CREATE OR REPLACE FUNCTION gundb.grant_admin(role name) RETURNS void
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
             gundb.track_table(regclass, text), gundb.untrack_table(regclass),
             gundb.track_table_with(regclass, text[], text[], boolean, text), gundb.once(text, text)
         TO %I', role);
END
$$;

COMMENT ON FUNCTION gundb.track_table(regclass, text) IS
    'Gives a table a history: from now on, each change of a row is an event of a stream, whose table is returned. '
    'gundb.view_history, gundb.view_at, gundb.revert, gundb.check_view and gundb.view_digest work on the table as on a '
    'view. Rows that exist become events too. If the stream has come from a peer, the table gets its rows, and all '
    'sites can write to it; error GD017 if rows differ under one key. Run again, it makes events of what changed '
    'without triggers. stream: name of the stream; by default that of the table, after its schema if that is not '
    'public. Only the table''s owner may do this.';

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
                    copies, clocks, adoption, rebuild, foreign_keys, standing, tables}'::text[])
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
    'table. The other kinds are '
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

COMMENT ON COLUMN gundb.site.site IS 'UUID of the site.';
COMMENT ON COLUMN gundb.site.name IS 'Name of the site, or the first eight digits of its UUID if it has none.';
COMMENT ON COLUMN gundb.site.own IS 'Whether it is this site.';
COMMENT ON COLUMN gundb.site.runs IS
    'Number of server starts after which this database has appended as this site; 0 for other sites.';
COMMENT ON COLUMN gundb.site.since IS 'When this database first appended as this site; NULL for other sites.';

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
-- gundb: event types that begin the rows of a view
-- ====================================================================================================================

CREATE TABLE gundb.view_begin (
    view  integer PRIMARY KEY,
    types text[]  NOT NULL
);
COMMENT ON TABLE gundb.view_begin IS
    'Event types that begin a row, for the views that have any, by their numbers. To read it, query gundb.view.';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_begin', '');

CREATE FUNCTION gundb.view_begins() RETURNS SETOF gundb.view_begin
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.view_begins() IS
    'Returns the rows of gundb.view_begin. Error 55P03, with the pid, while another session locks it.';

CREATE FUNCTION gundb.set_view_begin(view regclass, begin text[]) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_set_view_begin';
COMMENT ON FUNCTION gundb.set_view_begin(regclass, text[]) IS
    'Sets the event types that begin a row of a view. Other events then count only while an event of these types that '
    'they knew of is not deleted, so deletes win ("Views and folds" in the manual). begin: the types; with an empty '
    'array any event makes a row, as in a new view. If the types change, the view is computed again, as by '
    'gundb.rebuild_view. Only the owner of its table may do this.';

CREATE OR REPLACE VIEW gundb.view AS
    SELECT d.relation AS view, d.stream, d.key, d.columns, d.types, d.filter, d.deletes AS delete, d.strict,
           gundb.view_rows(d.relation) AS rows,
           c.skipped, c.pending,
           gundb.view_microseconds(d.relation) AS microseconds,
           CASE WHEN d.initial IS NOT NULL THEN gundb.view_reducer(d.relation) END AS reducer, d.initial, c.problem,
           coalesce((SELECT b.types FROM gundb.view_begins() b WHERE b.view = d.number), '{}') AS begin
      FROM gundb.view_definitions() d CROSS JOIN LATERAL gundb.view_counts(d.relation, d.number) c;
COMMENT ON COLUMN gundb.view.begin IS 'Event types that begin a row (gundb.set_view_begin); empty if any event does.';
