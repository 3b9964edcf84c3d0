-- ====================================================================================================================
-- gundb 0.3.4 to 0.4.0
-- ====================================================================================================================

\echo Use "ALTER EXTENSION gundb UPDATE" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

-- The functions that compare hlc, lane and chain are called through the library. They keep their OIDs, and so indexes
-- stay valid.
DO $$
DECLARE
    definition text;
BEGIN
    FOR definition IN
        SELECT pg_get_functiondef(p.oid) FROM pg_proc p JOIN pg_language l ON l.oid = p.prolang
         WHERE p.pronamespace = 'gundb'::regnamespace AND p.prokind = 'f' AND l.lanname = 'internal'
           AND p.proname ~ '^(hlc|lane|chain)_|^(min|max)_hlc$'
    LOOP
        EXECUTE regexp_replace(replace(definition, 'LANGUAGE internal', 'LANGUAGE c'),
                               'AS [$]function[$]([a-z0-9_]+)[$]function[$]', E'AS ''MODULE_PATHNAME'', ''gundb_\\1''');
    END LOOP;
END
$$;

-- include 030-hlc-time.sql

-- replace 130-history.sql

-- include 140-version.sql

-- include 150-consume-next.sql

-- include 155-parking.sql

-- include 325-shared-views.sql

-- replace 330-view-list.sql

-- include 630-flush.sql

COMMENT ON FUNCTION gundb.sync_now(text, interval) IS
    'Connects to a peer at once, and waits until nothing is left to send or receive, and none of the exchanged events '
    'waits in gundb.pending for its stream, table or time: here, or at a peer that this site dials. Returns false on a '
    'timeout, or at once if retrying cannot help, as with a wrong password; a warning gives the reason. For peers that '
    'this site dials or that gundb run serves. Not in a transaction that has appended, since its events are not '
    'visible to others yet.';
COMMENT ON FUNCTION gundb.wait_for(gundb.clock, text, interval) IS
    'Waits until this site has all events that a clock covers, and its views show them. With peer: until that peer '
    'has received those of them that are sent to it. Returns false on a timeout. At READ COMMITTED the next statement '
    'sees the events. A PostgreSQL site that crashes can lose events that it has just received, and then gets them '
    'again; gundb.wait_for_flush rules that out. Not in a transaction that has appended.';
COMMENT ON TYPE gundb.hlc IS
    'Timestamp of a hybrid logical clock: 48 bits of milliseconds since 1970 and a counter of 16 bits, up to the end '
    'of year 9999. Text form: 2026-11-23T00:41:07.123Z-0005; a time with an offset is read too. Cast it to timestamptz '
    'for the plain time. It compares with timestamptz as that time does.';
DO $$
DECLARE
    kind text;
BEGIN
    FOREACH kind IN ARRAY '{gcounter,pncounter,bcounter,lww,mv,gset,set,rw_set,flag,dw_flag,map}'::text[] LOOP
        EXECUTE format('COMMENT ON TYPE gundb.%I IS %L', kind, replace(
            obj_description(format('gundb.%I', kind)::regtype, 'pg_type'),
            'does not replicate by itself; only streams do', 'replicates only in a tracked table'));
    END LOOP;
END
$$;
COMMENT ON FUNCTION gundb.read(text, gundb.clock, integer, text[], text) IS
    'Returns a page of events that a clock does not cover yet, from one stream or from all that the caller may read. '
    'To get the next page, pass next of the last row as after. Transactions are returned whole, ordered by their last '
    'hlc, so a page has at most max events unless one transaction has more. An id that several sites have accepted is '
    'returned once. types, key: return only these events. With key, next may leave out transactions of other keys.';
COMMENT ON FUNCTION gundb.consume(text, integer, interval) IS
    'Returns the consumer''s next events and moves its position in the same transaction, so a rollback makes it '
    'return them again. Each id is returned once. Transactions are returned whole; max is as for gundb.read. The '
    'consumer moves past all rows, also those that LIMIT drops, which raises a warning: use gundb.consume_next '
    'instead. wait: how long to wait for new events if there are none, at READ COMMITTED only. If two sessions use one '
    'consumer, the second waits for the first.';

-- Move the descriptions of renamed functions to their new names.
COMMENT ON FUNCTION gundb.remaining(gundb.bcounter, text) IS
    'Returns how much this site may subtract, or another one (the result of gundb.replica() there), according to this '
    'copy of the value.';
COMMENT ON FUNCTION gundb.available(gundb.bcounter, text) IS 'Old name of gundb.remaining.';
COMMENT ON FUNCTION gundb.clock_stats() IS
    'Returns the number of lanes and of runs in this site''s clock, and the number of other running copies of this '
    'database (copies): runs of the same site in which another database has appended since this run began, within the '
    'last day, and since a copy last became a site of its own or gundb.take_over() was called here. Error 55P03, with '
    'the pid, while another session locks a stream''s table. Needs EXECUTE on its old name, gundb.clock_figures.';
COMMENT ON FUNCTION gundb.clock_figures() IS 'Old name of gundb.clock_stats.';
COMMENT ON FUNCTION gundb.grant_gateway(name) IS
    'Lets a role run gundb run, for peers whose URLs the worker does not dial. The role can then speak to them as this '
    'site, and read all events that are sent to them. REVOKE takes it back. Needs EXECUTE on its old name, '
    'gundb.grant_daemon.';
COMMENT ON FUNCTION gundb.grant_daemon(name) IS 'Old name of gundb.grant_gateway.';
COMMENT ON FUNCTION gundb.session_start(text) IS
    'Returns this site''s hello for a peer that gundb run serves. To start the session, pass the peer''s answer to '
    'gundb.session_hello in the same connection. Which streams are exchanged is set in gundb.peer. Needs EXECUTE on '
    'its old name, gundb.session_greet.';
COMMENT ON FUNCTION gundb.session_greet(text) IS 'Old name of gundb.session_start.';
COMMENT ON FUNCTION gundb.report_peer_status(text, text, text, boolean, bigint, bigint, double precision, bytea) IS
    'Updates gundb.peer_status for a peer that gundb run serves. Arguments that are NULL change nothing. synced: '
    'nothing is left to send or receive. hello: the last hello that a courier brought from the peer. Needs EXECUTE on '
    'its old name, gundb.note_peer.';
COMMENT ON FUNCTION gundb.note_peer(text, text, text, boolean, bigint, bigint, double precision, bytea) IS
    'Old name of gundb.report_peer_status.';
COMMENT ON FUNCTION gundb.subtract(gundb.bcounter, bigint) IS
    'Subtracts an amount from the counter. Same as -. Error 23514 if this site may not subtract so much '
    '(gundb.remaining), even if the counter''s value is larger; 22023 if the amount is negative.';

-- include 420-tracked-schemas.sql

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
             gundb.set_retention(text, interval, text, boolean), gundb.accept_gap(text),
             gundb.close_history(regclass, interval),
             gundb.track_table(regclass, text), gundb.untrack_table(regclass),
             gundb.track_table_with(regclass, text[], text[], boolean, text), gundb.once(text, text),
             gundb.track_schema(text, text[], boolean, boolean, boolean, boolean, text[], jsonb)
         TO %I', role);
END
$$;

-- Whoever may track a table may track a schema.
DO $$
DECLARE
    role text;
BEGIN
    FOR role IN
        SELECT CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END
          FROM pg_proc p, aclexplode(p.proacl) a
         WHERE p.oid = 'gundb.track_table_with'::regproc AND a.grantee <> p.proowner
    LOOP
        EXECUTE 'GRANT EXECUTE ON FUNCTION gundb.track_schema TO ' || role;
    END LOOP;
END
$$;

-- include 430-table-upkeep.sql

-- The histories of tables that have row security get it too.
DO $$
DECLARE
    history regclass;
BEGIN
    FOR history IN
        SELECT s.relid FROM gundb.stream_table s
          JOIN pg_class h ON h.oid = s.relid AND NOT h.relrowsecurity
          JOIN pg_trigger t ON t.tgfoid = 'gundb.track'::regproc
                           AND position(convert_to(s.name, 'UTF8') || '\x00'::bytea IN t.tgargs) = 1
          JOIN pg_class c ON c.oid = t.tgrelid AND c.relrowsecurity
    LOOP
        EXECUTE format('CREATE POLICY gundb_hidden ON %s USING (false)', history);
        EXECUTE format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', history);
    END LOOP;
END
$$;

-- include 960-self-check.sql

-- include 620-contacts.sql

-- include 640-large-clocks.sql

-- include 970-ignored-events.sql

-- The last contact of a courier's peer was only this site's own look into the directory.
UPDATE gundb.peer_state s SET last_contact = NULL
  FROM gundb.peer p WHERE p.name = s.name AND s.role = '' AND p.url ~ '^(file|exec):';
INSERT INTO gundb.contact (name, role, site, site_name, software, last_contact)
SELECT name, role, site, site_name, software, last_contact FROM gundb.peer_state WHERE last_contact IS NOT NULL;

COMMENT ON COLUMN gundb.site_status.state IS
    'here: this site. connected: a session is open, or its last parcel is at most 15 minutes old. stuck: events are '
    'refused or not taken, or its open session is silent. paused. away: status says whether for longer than expected. '
    'unknown: it was never heard of, or no chain of sessions and reports of the last 15 minutes leads to its hub.';

-- include 920-site-checks.sql

-- replace 930-health.sql

-- include 450-clashes.sql

-- replace 460-orphans.sql

-- include 440-setval.sql

-- include 990-columns.sql

COMMENT ON FUNCTION gundb.revoke_site(text, boolean) IS
    'Shuts a site out wherever the word arrives, and reverts its events that reach this site afterwards. name: its '
    'name or UUID. A name also withdraws the code that is open for it. undo: takes this site''s revocation back, with '
    'its reverts.';
COMMENT ON FUNCTION gundb.courier_addressing(text) IS
    'Says how parcels go to a peer. result: changes with the keys of both sites. state: awaited if only a hello may '
    'go, withholding if that is because this site has lost events, invited if the peer has not used its code yet. '
    'denial: why nothing can go. For roles that may call gundb.session_greet.';

-- include 705-tls.sql

-- include 710-lost-events.sql

-- include 720-secrets.sql

-- include 740-signatures.sql

CREATE FUNCTION gundb.encrypt_secrets() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_encrypt_secrets';
SELECT gundb.encrypt_secrets();
DROP FUNCTION gundb.encrypt_secrets();
-- The statistics of the catalog may have the secrets in clear.
ANALYZE pg_catalog.pg_user_mapping;

-- include 810-forget-all.sql

-- include 820-retention.sql

COMMENT ON COLUMN gundb.forgotten.state IS
    'open: the site may still show content. hidden: it will destroy the content. stopped: it waits for its owner. '
    'destroyed: it has none left. restored: a site has appended the content again. unmatched: no event had the key. '
    'retired: nobody waits for it.';

-- Keys whose only conflicts are of the kinds same and twice have no notes, so the worker must search again.
DELETE FROM gundb.contested_search WHERE view = 0;

-- Makes the worker look at everything again.
SELECT gundb.check_loading();
