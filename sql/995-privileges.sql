-- ====================================================================================================================
-- gundb: all privileges on the extension's objects
--
-- Everybody may use a function or a type, and only the owner a relation, unless it is listed here. No other script
-- grants or revokes, and this one comes last, in updates too.
--
-- New objects get exactly these privileges, whatever ALTER DEFAULT PRIVILEGES says. On older ones an update undoes only
-- what the default privileges did, and keeps what an administrator has granted or revoked.
-- ====================================================================================================================

DO $$
DECLARE
    owner_functions CONSTANT name[] := '{
        accept_gap, accept_key, accept_pending, accept_pending_until, acknowledge, add_peer, alter_peer, approve_deletion,
        begin_restore, close_history, compare, courier_export, courier_import, create_reducer_view, create_stream,
        create_view, define_event, detach_stream, dismiss_pending, drop_peer, drop_stream, end_restore,
        expect_contact, export_bundle, export_sealed_bundle, follow_schema, give_up_events, grant_admin, grant_daemon, grant_peer,
        grant_scope, guard, guard_view, import_bundle, import_sealed_bundle, invite, join, known_streams, maintain, new_identity,
        note_peer, once, pause_peer, recovery_code, reset, restamp, restamp_events, restore_revoked, resume_peer,
        retire_site, review_conflicts, revoke_peer, revoke_site, revoked_events, served_peers, session_greet,
        set_peer_secret, set_retention, set_site_name, sign_of_life, site_key, stamp, sync_now, take_back_events, take_over,
        track_schema, track_table, track_table_with, uninstall, untrack_table, write_events}';
    monitor_functions CONSTANT name[] := '{
        adoptions, check_health, clock_figures, disk_free, health_checks, health_finding, ignored_events, judge_health,
        judge_keys, judge_members, judge_retention, judge_self_check, judge_sites, known_peers, lag_figures,
        name_if_known, peer_lag, peer_states, revocations, scope_states, site_states, standing, status, suspect_views,
        table_problems}';
    -- pg_dump reads the sequences.
    public_relations CONSTANT name[] := '{
        conflict, consumer, definition, difference, event_type, forgotten, hlc_mark, key_block, migration, parked, pending,
        packed_span, retention, schema_status, site, span, stream, stream_table, tracked_table, transaction_span, view, view_number}';
    monitor_relations CONSTANT name[] := '{
        expected_contact, health, lag, peer_status, problem, revocation, scope, site_status}';
    everybody CONSTANT oid := 0;
    monitor CONSTANT oid := 'pg_monitor'::regrole;
    made_later oid[] := '{}';
    histories oid;
    change record;
BEGIN
    -- Releases before 0.5.0 left the defaults on objects that are no members of the extension: the system stream,
    -- histories that came from other sites, and the schema of histories.
    IF to_regclass('gundb.definition') IS NOT NULL THEN
        made_later := ARRAY(
            SELECT t.relid::oid FROM gundb.stream_table t
             WHERE t.name = 'gundb'
                OR (SELECT d.site NOT IN (SELECT r.site FROM gundb.own_run r) FROM gundb.definition d
                     WHERE d.key = t.name AND d.type = 'TableTracked' ORDER BY d.hlc LIMIT 1));
        histories := (SELECT c.relnamespace FROM gundb.stream_table t JOIN pg_class c ON c.oid = t.relid
                       WHERE c.relnamespace = to_regnamespace('tracked') LIMIT 1);
    END IF;

    FOR change IN
        WITH extension AS (
            SELECT x.oid, x.xmin AS script, x.extowner AS installer FROM pg_extension x WHERE x.extname = 'gundb'
        ), member AS (
            SELECT d.classid, d.objid, d.xmin = x.script AS is_new FROM pg_depend d, extension x
             WHERE d.refclassid = 'pg_extension'::regclass AND d.refobjid = x.oid AND d.deptype = 'e'
             UNION ALL
            SELECT 'pg_class'::regclass, unnest(made_later), false
             UNION ALL
            SELECT 'pg_namespace'::regclass, n.oid, n.xmin = x.script FROM pg_namespace n, extension x
             WHERE n.nspname = 'gundb' OR n.oid = histories
        ), object AS (
            -- kind is that of pg_default_acl. Besides the owner, at most one role has one privilege.
            SELECT m.*, o.*, i.initprivs AS initial
              FROM member m LEFT JOIN pg_init_privs i ON (i.classoid, i.objoid, i.objsubid) = (m.classid, m.objid, 0),
                   LATERAL (
                SELECT 'f', 'FUNCTION', p.oid::regprocedure::text, p.proname, p.pronamespace, p.proowner,
                       coalesce(p.proacl, acldefault('f', p.proowner)), 'EXECUTE',
                       CASE WHEN p.proname = ANY (monitor_functions) THEN monitor WHEN p.proname <> ALL (owner_functions) THEN everybody END
                  FROM pg_proc p WHERE (p.tableoid, p.oid) = (m.classid, m.objid)
                 UNION ALL
                SELECT CASE c.relkind WHEN 'S' THEN 'S' ELSE 'r' END, CASE c.relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END,
                       c.oid::regclass::text, c.relname, c.relnamespace, c.relowner, c.relacl, 'SELECT',
                       CASE WHEN c.relnamespace <> 'gundb'::regnamespace THEN NULL
                            WHEN c.relname = ANY (monitor_relations) THEN monitor WHEN c.relname = ANY (public_relations) THEN everybody END
                  FROM pg_class c WHERE (c.tableoid, c.oid) = (m.classid, m.objid) AND c.relkind IN ('r', 'v', 'S')
                 UNION ALL
                SELECT 'T', 'TYPE', t.oid::regtype::text, t.typname, t.typnamespace, t.typowner,
                       coalesce(t.typacl, acldefault('T', t.typowner)), 'USAGE', everybody
                  FROM pg_type t WHERE (t.tableoid, t.oid) = (m.classid, m.objid) AND t.typarray <> 0
                 UNION ALL
                SELECT 'n', 'SCHEMA', n.nspname::text, n.nspname, 0, n.nspowner, n.nspacl, 'USAGE', everybody
                  FROM pg_namespace n WHERE (n.tableoid, n.oid) = (m.classid, m.objid)
                   ) o (kind, keyword, label, name, schema, owner, acl, privilege, role)
        ), granted AS (
            SELECT o.*, a.grantee, a.privilege_type, a.is_grantable,
                   (a.grantee, a.privilege_type) IS NOT DISTINCT FROM (o.role, o.privilege) AS is_meant,
                   (a.grantee, a.privilege_type) IN (SELECT i.grantee, i.privilege_type FROM aclexplode(o.initial) i) AS is_initial
              FROM object o, aclexplode(o.acl) a WHERE a.grantee <> o.owner AND a.grantor = o.owner
        ), present_default AS (
            SELECT d.defaclobjtype::text AS kind, d.defaclnamespace AS schema, a.grantee, a.privilege_type
              FROM pg_default_acl d, extension x, aclexplode(d.defaclacl) a WHERE d.defaclrole = x.installer
        ), applied_default AS (
            -- pg_init_privs has what an object had when a script last granted or revoked on it. For these four that
            -- was at the installation, so they also tell of defaults that are gone by now.
            SELECT g.kind, g.grantee, g.privilege_type FROM granted g
             WHERE NOT g.is_new AND NOT g.is_meant AND g.is_initial AND g.name IN ('reset', 'span', 'hlc_mark', 'gundb')
             UNION
            -- A present default counts only if it has left a trace. storage_key shows one also after a restore.
            SELECT kind, grantee, privilege_type FROM granted g JOIN present_default d USING (kind, grantee, privilege_type)
             WHERE NOT g.is_new AND NOT g.is_meant AND (g.is_initial OR g.name = 'storage_key' OR kind = 'T')
               AND d.schema IN (0, g.schema)
        ), missing AS (
            SELECT o.* FROM object o
             WHERE o.role IS NOT NULL
               AND (o.role, o.privilege) NOT IN (SELECT a.grantee, a.privilege_type FROM aclexplode(o.acl) a)
        ), step AS (
            SELECT false AS grants, g.is_new, g.keyword, g.classid, g.objid, g.label, g.grantee, g.is_grantable,
                   string_agg(g.privilege_type, ', ' ORDER BY g.privilege_type) AS privileges
              FROM granted g
             WHERE NOT g.is_meant
               AND (g.is_new
                    OR (g.is_initial OR g.initial IS NULL) AND (g.kind, g.grantee, g.privilege_type) IN (TABLE applied_default)
                    OR g.kind = 'r' AND g.objid = ANY (made_later) AND (g.kind, g.grantee, g.privilege_type) IN (
                           SELECT d.kind, d.grantee, d.privilege_type FROM present_default d WHERE d.schema IN (0, g.schema)))
             GROUP BY 1, 2, 3, 4, 5, 6, 7, 8
             UNION ALL
            -- A hardened default has kept PUBLIC from all functions or types, so also from gundb.setval or gundb.clock.
            SELECT true, m.is_new OR m.kind = 'n', m.keyword, m.classid, m.objid, m.label, m.role, false, m.privilege FROM missing m
             WHERE m.is_new OR m.kind = 'n' AND (SELECT bool_and(o.is_new) FROM object o WHERE o.kind = 'f')
                OR m.role = everybody AND m.kind IN (SELECT o.kind FROM missing o WHERE o.name IN ('setval', 'clock'))
                   AND m.kind IN (SELECT d.kind FROM present_default d WHERE d.schema = 0 GROUP BY 1 HAVING bool_and(d.grantee <> everybody))
        )
        SELECT s.grants, s.is_new, s.classid, s.is_grantable, array_agg(s.objid) AS objects,
               format('%s on %s %s%s', s.privileges, count(*), lower(s.keyword), CASE WHEN count(*) > 1 THEN 's' END) AS summary,
               format('%s ON %s %s', s.privileges, s.keyword, string_agg(s.label, ', ' ORDER BY s.label)) AS what,
               CASE s.grantee WHEN everybody THEN 'PUBLIC' ELSE s.grantee::regrole::text END AS role
          FROM step s GROUP BY s.grants, s.is_new, s.keyword, s.classid, s.grantee, s.is_grantable, s.privileges
         ORDER BY s.grants, role, what
    LOOP
        EXECUTE format(CASE WHEN change.grants THEN 'GRANT %s TO %s' ELSE 'REVOKE %s FROM %s CASCADE' END, change.what, change.role);
        CONTINUE WHEN change.is_new;
        -- PostgreSQL has just recorded the administrator's grants as the extension's, and pg_dump would leave them out.
        UPDATE pg_init_privs i
           SET initprivs = ARRAY(SELECT item FROM unnest(i.initprivs) item
                                  WHERE EXISTS (SELECT FROM aclexplode(ARRAY[item]) a WHERE a.grantee IN (everybody, monitor, a.grantor)))
         WHERE i.classoid = change.classid AND i.objoid = ANY (change.objects) AND i.objsubid = 0;
        DELETE FROM pg_shdepend d USING pg_database b, pg_init_privs i
         WHERE b.datname = current_database() AND (d.dbid, d.classid, d.objid, d.objsubid) = (b.oid, i.classoid, i.objoid, i.objsubid)
           AND i.classoid = change.classid AND i.objoid = ANY (change.objects) AND d.deptype = 'i'
           AND d.refobjid NOT IN (SELECT a.grantee FROM aclexplode(i.initprivs) a);
        DELETE FROM pg_init_privs i WHERE i.classoid = change.classid AND i.objoid = ANY (made_later || histories);
        -- A script's notices are not shown.
        IF change.grants THEN
            RAISE WARNING 'granted % of gundb to PUBLIC, which default privileges had kept from it', change.summary
                USING HINT = format('To take that back: REVOKE %s FROM PUBLIC;', change.what);
        ELSE
            RAISE WARNING 'revoked % of gundb from %, which default privileges had granted', change.summary, change.role
                USING DETAIL = format('To give all of it back: GRANT %s TO %s%s;', change.what, change.role,
                                      CASE WHEN change.is_grantable THEN ' WITH GRANT OPTION' END),
                      HINT = format('A role that creates streams and views, or tracks tables, needs only SELECT gundb.grant_admin(%L); '
                                    'one that reads gundb.health needs pg_monitor.',
                                    (parse_ident(CASE change.role WHEN 'PUBLIC' THEN 'its_name' ELSE change.role END))[1]);
        END IF;
    END LOOP;
END
$$;
