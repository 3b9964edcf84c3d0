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

-- ====================================================================================================================
-- gundb: comparisons of hlc with timestamptz
--
-- An hlc compares as hlc::timestamptz would. The planner inlines each operator as a comparison with a bound of type
-- hlc, so that hlc > now() - interval '1 hour' uses the index.
-- ====================================================================================================================

CREATE FUNCTION gundb.hlc_bound("time" timestamptz, is_included boolean) RETURNS gundb.hlc
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_hlc_bound';
COMMENT ON FUNCTION gundb.hlc_bound(timestamptz, boolean) IS
    'Returns the first hlc whose time is later than a time, or equal to it if is_included; after the year 9999, a '
    'value above every hlc. Comparisons of hlc with timestamptz use it, so it shows in plans.';

DO LANGUAGE plpgsql $do$
DECLARE
    f record;
    side record;
BEGIN
    FOR f IN
        SELECT * FROM (VALUES
            ('eq', '=',  'eq', '=',  'h >= gundb.hlc_bound(t, true) AND h < gundb.hlc_bound(t, false)'),
            ('ne', '<>', 'ne', '<>', 'h < gundb.hlc_bound(t, true) OR h >= gundb.hlc_bound(t, false)'),
            ('lt', '<',  'gt', '>',  'h < gundb.hlc_bound(t, true)'),
            ('le', '<=', 'ge', '>=', 'h < gundb.hlc_bound(t, false)'),
            ('gt', '>',  'lt', '<',  'h >= gundb.hlc_bound(t, false)'),
            ('ge', '>=', 'le', '<=', 'h >= gundb.hlc_bound(t, true)')
        ) AS v (suffix, operator, mirrored_suffix, mirrored, body)
    LOOP
        FOR side IN
            SELECT * FROM (VALUES
                ('hlc_timestamptz', f.suffix, 'h gundb.hlc, t timestamptz', 'gundb.hlc', 'timestamptz', f.operator, f.mirrored),
                ('timestamptz_hlc', f.mirrored_suffix, 't timestamptz, h gundb.hlc', 'timestamptz', 'gundb.hlc', f.mirrored, f.operator)
            ) AS v (prefix, suffix, arguments, left_type, right_type, operator, commutator)
        LOOP
            -- Not STRICT, which would keep a body with AND from being inlined. NULL gives NULL anyway.
            EXECUTE format(
                'CREATE FUNCTION gundb.%s_%s(%s) RETURNS boolean LANGUAGE sql IMMUTABLE PARALLEL SAFE RETURN %s',
                side.prefix, side.suffix, side.arguments, f.body);
            EXECUTE format('COMMENT ON FUNCTION gundb.%s_%s(%s) IS %L', side.prefix, side.suffix, side.arguments,
                format('Implements %s of hlc and timestamptz.', side.operator));
            EXECUTE format(
                'CREATE OPERATOR pg_catalog.%s (LEFTARG = %s, RIGHTARG = %s, FUNCTION = gundb.%s_%s,
                     COMMUTATOR = OPERATOR(pg_catalog.%s))',
                side.operator, side.left_type, side.right_type, side.prefix, side.suffix, side.commutator);
        END LOOP;
    END LOOP;
END
$do$;

-- ====================================================================================================================
-- gundb: the events of one key
-- ====================================================================================================================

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
           FROM (SELECT DISTINCT ON (id) site, lane, seq, hlc, id, type, data, meta
                   FROM ONLY %2$s WHERE key = $1 ORDER BY id, hlc, site, lane, seq) e
          ORDER BY e.hlc, e.site, e.lane, e.seq',
        stream, gundb.stream_regclass(stream)) USING key;
END
$$;
COMMENT ON FUNCTION gundb.history(text, text) IS
    'Returns the events of one key, oldest first, in an order that is the same at every site. An id that several sites '
    'have accepted is returned once, so the number of rows is the key''s version. Needs SELECT on the stream''s table.';

-- ====================================================================================================================
-- gundb: the version of a key
-- ====================================================================================================================

CREATE FUNCTION gundb.version(stream text, key text) RETURNS bigint
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    version bigint;
BEGIN
    IF stream IS NULL OR key IS NULL THEN
        RAISE EXCEPTION 'arguments "stream" and "key" must not be null' USING ERRCODE = '22004';
    END IF;
    EXECUTE format('SELECT count(DISTINCT id) FROM ONLY %s WHERE key = $1', gundb.stream_regclass(stream))
       INTO version USING key;
    RETURN version;
END
$$;
COMMENT ON FUNCTION gundb.version(text, text) IS
    'Returns the version of a key, to pass as expected_version: the number of rows of gundb.history. Needs SELECT on '
    'the stream''s table. expected_version also counts events that row security hides.';

-- ====================================================================================================================
-- gundb: consuming a given number of events
-- ====================================================================================================================

CREATE FUNCTION gundb.consume_next(name text, max integer DEFAULT 1, wait interval DEFAULT '0') RETURNS TABLE (
    stream text, dot gundb.dot, hlc gundb.hlc, xact gundb.hlc, id uuid, type text, key text, data jsonb, meta jsonb,
    next gundb.clock, at timestamptz, tries integer
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 1 AS 'MODULE_PATHNAME', 'gundb_consume_next';
COMMENT ON FUNCTION gundb.consume_next(text, integer, interval) IS
    'Like gundb.consume, but returns at most max events, even if that splits a transaction. The consumer moves past '
    'exactly these. at: the time of hlc. tries: how often the event was parked by gundb.park.';

-- ====================================================================================================================
-- gundb: parked events, overdue consumers, and the ids of reactions
-- ====================================================================================================================

CREATE TABLE gundb.consumer_parked (
    consumer    text        NOT NULL,
    stream      text        NOT NULL,
    id          uuid        NOT NULL,
    reason      text,
    tries       integer     NOT NULL,
    since       timestamptz NOT NULL,
    retry_at    timestamptz,
    behind      uuid,
    is_returned boolean     NOT NULL DEFAULT false,
    changed_by  bigint,
    PRIMARY KEY (consumer, id, stream)
);
COMMENT ON TABLE gundb.consumer_parked IS 'Events that consumers have parked. To read it, query gundb.parked.';
COMMENT ON COLUMN gundb.consumer_parked.is_returned IS
    'Whether the consumer has returned the event. The row only keeps tries, in case the event is parked again.';
COMMENT ON COLUMN gundb.consumer_parked.changed_by IS 'Transaction that has parked or returned the event.';
CREATE INDEX consumer_parked_due ON gundb.consumer_parked (consumer, retry_at, since) WHERE retry_at IS NOT NULL;
CREATE INDEX consumer_parked_returned ON gundb.consumer_parked (consumer) WHERE is_returned;
SELECT pg_catalog.pg_extension_config_dump('gundb.consumer_parked', '');

CREATE TABLE gundb.consumer_watch (
    name     text PRIMARY KEY,
    overdue  interval,
    examined gundb.clock
);
COMMENT ON TABLE gundb.consumer_watch IS 'Facts about consumers for gundb.health. overdue: set by gundb.watch_consumer.';
COMMENT ON COLUMN gundb.consumer_watch.examined IS
    'Clock up to which the consumer has found nothing more to return. Its position stays before events that row '
    'security hides, and these are not overdue.';
SELECT pg_catalog.pg_extension_config_dump('gundb.consumer_watch', '');

CREATE FUNCTION gundb.park(name text, stream text, id uuid, reason text DEFAULT NULL, retry_in interval DEFAULT NULL)
    RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_park';
COMMENT ON FUNCTION gundb.park(text, text, uuid, text, interval) IS
    'Puts an event off for one consumer, which goes on with later events. The consumer may have returned the event '
    'already, or not have reached it yet. retry_in: return it again after this time, in another transaction; NULL '
    'waits for gundb.unpark. reason: a note for gundb.parked. Error 42704 if the consumer cannot get such an event, '
    '42809 for an order to forget.';

CREATE FUNCTION gundb.unpark(name text, id uuid DEFAULT NULL, discard boolean DEFAULT false) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_unpark';
COMMENT ON FUNCTION gundb.unpark(text, uuid, boolean) IS
    'Makes a consumer''s parked events due now, all or one, and returns their number. discard: give one event up '
    'instead, with the reverts behind it, so that the consumer never returns it. Error 42704 if the id is not parked.';

CREATE FUNCTION gundb.parked_events() RETURNS TABLE (
    consumer text, stream text, id uuid, reason text, tries integer, since timestamptz, retry_at timestamptz,
    behind uuid
)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_parked_events';
COMMENT ON FUNCTION gundb.parked_events() IS
    'Returns the rows of gundb.parked. Error 55P03, with the pid, while another session locks their table.';
CREATE VIEW gundb.parked AS SELECT * FROM gundb.parked_events();
COMMENT ON VIEW gundb.parked IS
    'Events that the caller''s consumers have parked. Members of pg_monitor see those of all consumers.';
COMMENT ON COLUMN gundb.parked.consumer IS 'Name of the consumer.';
COMMENT ON COLUMN gundb.parked.stream IS 'Stream of the event.';
COMMENT ON COLUMN gundb.parked.id IS 'Id of the event.';
COMMENT ON COLUMN gundb.parked.reason IS
    'The note that gundb.park was last given. It is erased when the event is forgotten. Only the consumer''s owner '
    'and roles that may read the whole stream see it.';
COMMENT ON COLUMN gundb.parked.tries IS 'How often gundb.park was called for the event.';
COMMENT ON COLUMN gundb.parked.since IS 'When it was first parked.';
COMMENT ON COLUMN gundb.parked.retry_at IS 'When it is due; NULL if it waits for gundb.unpark, or behind another event.';
COMMENT ON COLUMN gundb.parked.behind IS 'For a revert: id of the parked event that it reverts, and follows.';
GRANT SELECT ON gundb.parked TO PUBLIC;

CREATE FUNCTION gundb.watch_consumer(name text, overdue interval) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_watch_consumer';
COMMENT ON FUNCTION gundb.watch_consumer(text, interval) IS
    'Sets how long this site may hold an event that a consumer has not read, before gundb.health warns. overdue: up '
    'to a hundred years. NULL restores the default of two days.';

CREATE FUNCTION gundb.consumer_backlogs() RETURNS TABLE (
    name text, overdue_after interval, lag bigint, overdue bigint, parked bigint, stuck bigint
)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_consumer_backlogs';
COMMENT ON FUNCTION gundb.consumer_backlogs() IS
    'Returns for each consumer its interval of gundb.watch_consumer, and numbers of events. lag: unread ones. '
    'overdue: those among them, and among the parked ones that are due, that have waited longer than the interval. '
    'stuck: parked without a retry, or at least ten times. Error 55P03, with the pid, while another session locks a '
    'table that it reads.';

CREATE FUNCTION gundb.derived_id(cause uuid, name text) RETURNS uuid
    LANGUAGE c IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_derived_id';
COMMENT ON FUNCTION gundb.derived_id(uuid, text) IS
    'Returns the id for an event that follows from another one, a UUID of version 5. All sites get the same id, so '
    'the event counts once even if each appends it. cause: the other event''s id. name: tells the reactions to one '
    'cause apart. Error 22004 for NULL, with which each site would make an id of its own.';

-- ====================================================================================================================
-- gundb: views in SQL, and views that travel between sites
-- ====================================================================================================================

CREATE TABLE gundb.view_share (
    name     text PRIMARY KEY,
    relation regclass,
    settled  text,
    problem  text
);
COMMENT ON TABLE gundb.view_share IS
    'For each shared view, its table at this site and the last definition that was carried out here. To read it, call '
    'gundb.shared_views().';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_share', '');

CREATE FUNCTION gundb.define_view(
    name text, query text, version integer DEFAULT 1, strict boolean DEFAULT false, shared boolean DEFAULT true
) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_define_view';
COMMENT ON FUNCTION gundb.define_view(text, text, integer, boolean, boolean) IS
    'Defines a view by a SELECT with GROUP BY over one stream ("Views in SQL" in the manual), and returns its table. '
    'Every append updates it in the same transaction, and every site that has the stream builds it, beside the '
    'stream''s table. version: a higher one replaces the view at all sites; the same definition or a lower version only '
    'raises a notice. strict: an append fails if the view cannot use the event, which is otherwise listed in '
    'gundb.pending. shared: false keeps the view at this site, where its name may have a schema. The caller must own the '
    'stream''s table, and have the rights of gundb.grant_admin. Error 22023 for a query outside the subset, 42710 for '
    'another definition under the same version.';

CREATE FUNCTION gundb.share_view(view regclass, version integer DEFAULT 1) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_share_view';
COMMENT ON FUNCTION gundb.share_view(regclass, integer) IS
    'Makes every site that has the stream build a view of this site, under the name of its table. Versions and rights '
    'are those of gundb.define_view; after gundb.alter_view, share the view again with a higher version. Error 42809 '
    'for a view with a reducer.';

CREATE FUNCTION gundb.withdraw_view(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_withdraw_view';
COMMENT ON FUNCTION gundb.withdraw_view(text) IS
    'Drops a shared view at all sites. A site keeps it if somebody has added to its table, such as an index or a '
    'privilege; here that is error 2BP01. Only a higher version defines the view again. The rights are those of '
    'gundb.define_view.';

CREATE FUNCTION gundb.shared_views()
    RETURNS TABLE (name text, version integer, stream text, view regclass, state text, problem text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_shared_views';
COMMENT ON FUNCTION gundb.shared_views() IS
    'Returns the current version of each shared view, and its table here. state: current; behind or altered, with the '
    'problem; declined, by gundb.drop_view; withdrawn; or no stream. Another row, in the state ignored, shows a later '
    'version by a site whose definitions do not count here. Error 55P03, with the pid, while another session locks the '
    'definitions.';

-- A strict transition function skips NULL, and takes the first value as its state.
CREATE FUNCTION gundb.first_step(state anyelement, value anyelement) RETURNS anyelement
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE SET search_path = pg_catalog, pg_temp AS 'SELECT state';
COMMENT ON FUNCTION gundb.first_step(anyelement, anyelement) IS 'Transition function of gundb.first.';
CREATE FUNCTION gundb.last_step(state anyelement, value anyelement) RETURNS anyelement
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE SET search_path = pg_catalog, pg_temp AS 'SELECT value';
COMMENT ON FUNCTION gundb.last_step(anyelement, anyelement) IS 'Transition function of gundb.last.';

CREATE AGGREGATE gundb.first(anyelement) (SFUNC = gundb.first_step, STYPE = anyelement, PARALLEL = SAFE);
COMMENT ON AGGREGATE gundb.first(anyelement) IS
    'Returns the first value that is not NULL: gundb.first(value ORDER BY hlc). It works in views and in ordinary queries.';
CREATE AGGREGATE gundb.last(anyelement) (SFUNC = gundb.last_step, STYPE = anyelement, PARALLEL = SAFE);
COMMENT ON AGGREGATE gundb.last(anyelement) IS
    'Returns the last value that is not NULL: gundb.last(value ORDER BY hlc). It works in views and in ordinary queries.';

-- ====================================================================================================================
-- gundb: the list of views
-- ====================================================================================================================

CREATE OR REPLACE VIEW gundb.view AS
    SELECT d.relation AS view, d.stream, d.key, d.columns, d.types, d.filter, d.deletes AS delete, d.strict,
           gundb.view_rows(d.relation) AS rows,
           c.skipped, c.pending,
           gundb.view_microseconds(d.relation) AS microseconds,
           CASE WHEN d.initial IS NOT NULL THEN gundb.view_reducer(d.relation) END AS reducer, d.initial, c.problem,
           coalesce((SELECT b.types FROM gundb.view_begins() b WHERE b.view = d.number), '{}') AS begin,
           CASE json_typeof(d.columns) WHEN 'string' THEN d.columns #>> '{}' END AS query
      FROM gundb.view_definitions() d CROSS JOIN LATERAL gundb.view_counts(d.relation, d.number) c;
COMMENT ON VIEW gundb.view IS 'Views of this site, with their definitions.';
GRANT SELECT ON gundb.view TO PUBLIC;

COMMENT ON COLUMN gundb.view.view IS 'Table of the view.';
COMMENT ON COLUMN gundb.view.stream IS 'Stream whose events the view shows.';
COMMENT ON COLUMN gundb.view.key IS 'Which parts of an event are the key.';
COMMENT ON COLUMN gundb.view.columns IS 'Columns besides the key, and how events make each of them ("Views and folds" in the manual).';
COMMENT ON COLUMN gundb.view.types IS 'Event types that count; NULL for all.';
COMMENT ON COLUMN gundb.view.filter IS 'Condition for events to count; NULL for all.';
COMMENT ON COLUMN gundb.view.delete IS 'Event types that delete a row.';
COMMENT ON COLUMN gundb.view.strict IS
    'Whether an append fails if the view cannot use the event. Otherwise the event is listed in gundb.pending.';
COMMENT ON COLUMN gundb.view.rows IS 'Number of rows, which takes a scan; NULL if you may not read the view.';
COMMENT ON COLUMN gundb.view.skipped IS 'Number of events without a key.';
COMMENT ON COLUMN gundb.view.pending IS 'Number of events that the view could not use; gundb.pending says why.';
COMMENT ON COLUMN gundb.view.microseconds IS
    'Average time that an event of the stream takes to update the view, since the server started; NULL if there was '
    'none.';
COMMENT ON COLUMN gundb.view.reducer IS 'Function that computes the rows; NULL if columns define them.';
COMMENT ON COLUMN gundb.view.initial IS 'State with which the reducer starts.';
COMMENT ON COLUMN gundb.view.problem IS 'Why figures are NULL: the session that locks a table.';
COMMENT ON COLUMN gundb.view.begin IS 'Event types that begin a row (gundb.set_view_begin); empty if any event does.';
COMMENT ON COLUMN gundb.view.query IS
    'SELECT that defines the view (gundb.define_view), which columns then holds as a JSON string; NULL for other views.';

-- ====================================================================================================================
-- gundb: waiting until events are on a disk
-- ====================================================================================================================

CREATE FUNCTION gundb.wait_for_flush(clock gundb.clock, peer text DEFAULT NULL, timeout interval DEFAULT '10 s')
    RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_wait_for_flush';
COMMENT ON FUNCTION gundb.wait_for_flush(gundb.clock, text, interval) IS
    'Like gundb.wait_for, but the events are also on the disk of this site, or of the peer, so that a crash does not '
    'lose them. The peer must be one that this site dials, with gundb 0.4.0 or later. Returns false on a timeout. '
    'Does not wait for a synchronous standby.';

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

-- ====================================================================================================================
-- gundb: all tables of a schema
--
-- Which site begins the tables of a schema, and which tables a site leaves out, is in gundb.definition.
-- ====================================================================================================================

CREATE FUNCTION gundb.track_schema(
    schema text DEFAULT 'public', skip text[] DEFAULT NULL, dry_run boolean DEFAULT false, strict boolean DEFAULT false,
    begins boolean DEFAULT NULL, theirs boolean DEFAULT false, tables text[] DEFAULT NULL, options jsonb DEFAULT NULL
) RETURNS TABLE ("table" regclass, result text, why text, fix text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 50 AS 'MODULE_PATHNAME', 'gundb_track_schema';
COMMENT ON FUNCTION gundb.track_schema(text, text[], boolean, boolean, boolean, boolean, text[], jsonb) IS
    'Tracks the tables of a schema. Run it at each site, and again after each migration. The first site to call it '
    'begins tables; the others join them, or wait until they have come, and then the worker joins. Returns a row for '
    'each table. result: tracked, joined, already, local, waits or refused; why: the reason, and warnings; fix: SQL '
    'that removes the reason, if there is any. skip: names of tables that stay local, with * as a wildcard, besides '
    'those of gundb.why_local; NULL keeps this site''s list, or takes that of the first site. dry_run: changes nothing, '
    'and reads no rows. strict: fails, and tracks nothing, if any table is refused. begins: true makes this site the '
    'one that begins tables, false never does. theirs: as for gundb.track_table_with. tables: only these, even if they '
    'are skipped or local. options: by table, as in {"product": {"sum": ["on_hand"]}}; also exclude, stream, and '
    'sequence, which becomes the default of an integer key that has none.';

CREATE FUNCTION gundb.why_local("table" text, columns text[] DEFAULT '{}') RETURNS text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT CASE
        WHEN $1 ~ ('^(alembic_.*|.*_alembic_version|migrate_version|django_migrations|schema_migrations|data_migrations'
                   '|ar_internal_metadata|flyway_schema_history|databasechangelog(lock)?|_prisma_migrations'
                   '|_sqlx_migrations|__diesel_schema_migrations|__EFMigrationsHistory|knex_migrations(_lock)?'
                   '|SequelizeMeta|goose_db_version|doctrine_migration_versions)$')
          OR $1 = 'migrations' AND $2 @> '{migration, batch}'
            THEN 'it lists migrations, which run at every site'
        -- A table named just "session" or "sessions" may be a conference's, so its columns decide.
        WHEN $1 ~ '^(django_session|user_sessions_session|flask_sessions|beaker_cache|spring_session(_attributes)?)$'
          OR $2 @> '{session_id, data}' AND $2 <@ '{id, session_id, data, expiry, created_at, updated_at}'
          OR $1 ~ '^sessions?$' AND ($2 @> '{payload, last_activity}' OR $2 @> '{sid, sess, expire}')
            THEN 'it holds login sessions'
        WHEN $1 ~ ('^((django_)?apscheduler_.*|background_task(_completedtask)?|(django_)?celery_.*|kombu_.*'
                   '|django_(dramatiq|q|tasks)_.*|huey_.*|pgqueuer.*|procrastinate_.*|delayed_jobs|good_job.*'
                   '|que_(jobs|lockers|values)|solid_queue_.*|oban_(jobs|peers)|qrtz_.*)$')
            THEN 'it is a job queue, whose jobs would run at every site'
        WHEN $1 ~ '^solid_(cache|cable)_' THEN 'it is a cache'
    END
$$;
COMMENT ON FUNCTION gundb.why_local(text, text[]) IS
    'Returns why gundb.track_schema leaves a table of this name and these columns untracked, or NULL if it does not. '
    'These are the tables in which common frameworks keep migrations, login sessions, job queues and caches.';

CREATE TABLE gundb.table_waiting (
    relation   regclass NOT NULL,
    request    jsonb    NOT NULL,
    is_refused boolean  NOT NULL
);
COMMENT ON TABLE gundb.table_waiting IS
    'Tables that the worker tracks for gundb.track_schema as soon as it can. gundb.health lists them.';
COMMENT ON COLUMN gundb.table_waiting.request IS 'The arguments of gundb.track_schema that concern the table.';
COMMENT ON COLUMN gundb.table_waiting.is_refused IS
    'Whether the worker''s last attempt was refused. The reason is not kept, since it may quote rows.';
ALTER TABLE gundb.table_waiting REPLICA IDENTITY FULL;
-- In another database, the number of a dropped table could be that of any table.
SELECT pg_catalog.pg_extension_config_dump('gundb.table_waiting',
    'WHERE EXISTS (SELECT FROM pg_catalog.pg_class c WHERE c.oid = relation)');

REVOKE ALL ON FUNCTION gundb.track_schema(text, text[], boolean, boolean, boolean, boolean, text[], jsonb) FROM PUBLIC;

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

-- ====================================================================================================================
-- gundb: the upkeep of tracked tables
-- ====================================================================================================================

-- --------------------------------------------------------------------------------------------------------------------
-- Events that are written by a deferred trigger
-- --------------------------------------------------------------------------------------------------------------------

CREATE UNLOGGED TABLE gundb.commit_request ();
COMMENT ON TABLE gundb.commit_request IS
    'Always empty. A transaction that changes a tracked table whose history has triggers or views inserts a row, to '
    'make gundb.write_events fire before it commits.';

CREATE FUNCTION gundb.write_events() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_write_events';
COMMENT ON FUNCTION gundb.write_events() IS
    'Trigger function of gundb.commit_request. Writes the changes of tracked tables as events.';
REVOKE ALL ON FUNCTION gundb.write_events() FROM PUBLIC;

CREATE CONSTRAINT TRIGGER write_events AFTER INSERT ON gundb.commit_request DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION gundb.write_events();
ALTER TABLE gundb.commit_request ENABLE ALWAYS TRIGGER write_events;

-- --------------------------------------------------------------------------------------------------------------------
-- The state of tables at this site
-- --------------------------------------------------------------------------------------------------------------------

-- A column may have several rows, so that nobody waits for another's.
CREATE TABLE gundb.table_column (
    stream     text    NOT NULL,
    property   text    NOT NULL,
    first      text,
    exclusions integer NOT NULL
);
CREATE INDEX table_column_stream ON gundb.table_column (stream);
ALTER TABLE gundb.table_column REPLICA IDENTITY FULL;
COMMENT ON TABLE gundb.table_column IS
    'The columns that tracked tables have or had here, each with the first value and the number of exclusions under '
    'which its rows were written. If the definitions give others by now, the worker writes the column again. '
    'An empty property says that the table was dropped.';
SELECT pg_catalog.pg_extension_config_dump('gundb.table_column', '');

CREATE UNLOGGED TABLE gundb.table_failure (
    relation oid  NOT NULL,
    message  text NOT NULL
);
ALTER TABLE gundb.table_failure ALTER COLUMN message SET STATISTICS 0;
COMMENT ON TABLE gundb.table_failure IS
    'Errors that keep the worker from the upkeep of tracked tables. To read it, query gundb.health.';

-- --------------------------------------------------------------------------------------------------------------------
-- Row security
-- --------------------------------------------------------------------------------------------------------------------

-- A scan of a parent ignores the policies of its children.
ALTER TABLE gundb.event ENABLE ROW LEVEL SECURITY;
CREATE POLICY unrestricted_streams ON gundb.event USING (NOT pg_catalog.row_security_active(tableoid));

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

-- ====================================================================================================================
-- gundb: the self-check of tracked tables and views
--
-- Not dumped: a restored database has not been checked yet.
-- ====================================================================================================================

CREATE TABLE gundb.walk (
    relation oid     PRIMARY KEY,
    view     integer NOT NULL,
    result   text    NOT NULL
);
COMMENT ON TABLE gundb.walk IS
    'The result of the last complete walk through each tracked table and view. view: the number of the view''s states; '
    '0 for a tracked table. To read it, query gundb.health.';

CREATE TABLE gundb.differing_key (
    relation     oid     NOT NULL,
    stream       uuid    NOT NULL,
    key          text[]  NOT NULL,
    is_event_key boolean NOT NULL
);
ALTER TABLE gundb.differing_key REPLICA IDENTITY FULL, ALTER COLUMN key SET STATISTICS 0;
COMMENT ON TABLE gundb.differing_key IS
    'Keys whose rows differed from their events in the last walk, at most 1000 for each table or view. To read it, '
    'query gundb.difference.';

CREATE FUNCTION gundb.self_check("table" regclass DEFAULT NULL)
    RETURNS TABLE (relation regclass, keys bigint, differing bigint, agrees_with text[], differs_from text[])
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_self_check';
COMMENT ON FUNCTION gundb.self_check(regclass) IS
    'Does at once what the worker does every day: walks through a tracked table or view, or through all that the caller '
    'owns, and renews gundb.difference and the check self_check of gundb.health. Returns for each the number of keys, '
    'the number of those whose rows differ from their events, and the sites that get the same values from the same '
    'events, or other values. The numbers are NULL, with a warning, if events are missing or were changed. '
    'Reads all rows and events without pauses. Blocks no writer.';

CREATE FUNCTION gundb.differences()
    RETURNS TABLE (relation regclass, key text, problem text, "column" text, value_here text, value_by_events text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_differences';
COMMENT ON FUNCTION gundb.differences() IS 'Returns the rows of gundb.difference.';

CREATE VIEW gundb.difference AS SELECT * FROM gundb.differences();
COMMENT ON VIEW gundb.difference IS
    'Rows that the last self-check has found to differ from their events, and that still do, in all tracked tables and '
    'views that the caller may read completely. At most 1000 keys for each. gundb.mend ends the differences.';
COMMENT ON COLUMN gundb.difference.relation IS 'The tracked table or view.';
COMMENT ON COLUMN gundb.difference.key IS 'Key of the row.';
COMMENT ON COLUMN gundb.difference.problem IS
    'the value differs; the row is missing; the row should not exist; or, in a view, the state differs, from which the '
    'next value will be computed.';
COMMENT ON COLUMN gundb.difference."column" IS 'The column whose value differs; NULL for the other problems.';
COMMENT ON COLUMN gundb.difference.value_here IS 'The value that the row has.';
COMMENT ON COLUMN gundb.difference.value_by_events IS 'The value that the events give.';
GRANT SELECT ON gundb.difference TO PUBLIC;

CREATE FUNCTION gundb.mend("table" regclass, theirs boolean DEFAULT false) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_mend';
COMMENT ON FUNCTION gundb.mend(regclass, boolean) IS
    'Checks a tracked table or view, ends its differences, and returns the number of keys that were mended. A tracked '
    'table keeps its rows, and gets events for them, which reach all sites and can be reverted; with theirs => true '
    'its rows are written as the events give them. A view is always computed again. If anything differs, writers wait '
    'until the transaction ends. Only the owner may do this. Error XX001 if events are missing or were changed.';

CREATE FUNCTION gundb.judge_self_check(OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_self_check';
COMMENT ON FUNCTION gundb.judge_self_check() IS 'Part of gundb.health: runs the check self_check.';
REVOKE ALL ON FUNCTION gundb.judge_self_check() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.judge_self_check() TO pg_monitor;

-- ====================================================================================================================
-- gundb: when peers last gave a sign of life, and how soon the next one is expected
-- ====================================================================================================================

-- Logged and dumped, unlike gundb.peer_state: a crash or a restore must not make this site forget who is silent.
CREATE TABLE gundb.contact (
    name         text        NOT NULL,
    role         text        NOT NULL,
    site         uuid,
    site_name    text,
    software     text,
    last_contact timestamptz NOT NULL,
    hello_ms     bigint,
    PRIMARY KEY (name, role)
);
COMMENT ON TABLE gundb.contact IS
    'The part of gundb.peer_state that survives a crash and a dump. last_contact may be ten minutes behind. To read it, '
    'query gundb.peer_status.';
COMMENT ON COLUMN gundb.contact.hello_ms IS
    'Time in the last hello that a courier has brought, by the peer''s clock. Reading it again is no sign of life.';
SELECT pg_catalog.pg_extension_config_dump('gundb.contact', '');

CREATE TABLE gundb.expected_contact (
    name   text        PRIMARY KEY,
    within interval    NOT NULL,
    since  timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.expected_contact IS
    'The intervals that gundb.expect_contact has set. since: when the first was set for the name.';
SELECT pg_catalog.pg_extension_config_dump('gundb.expected_contact', '');
GRANT SELECT ON gundb.expected_contact TO pg_monitor;

CREATE FUNCTION gundb.expect_contact(name text, within interval) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_expect_contact';
COMMENT ON FUNCTION gundb.expect_contact(text, interval) IS
    'Sets how long a site may be silent before gundb.health warns. name: a peer, a site that connects to this one, or '
    'one that gundb.invite has invited. within: from a second to a hundred years. NULL restores the default: 5 minutes '
    'for a PostgreSQL site that lacks events, 30 days by courier, else a day; and a minute for a peer that this site '
    'fails to reach.';
REVOKE ALL ON FUNCTION gundb.expect_contact(text, interval) FROM PUBLIC;

ALTER TABLE gundb.peer_state ADD COLUMN is_gap boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN gundb.peer_state.is_gap IS
    'Whether last_error is a refusal for lack of an earlier event, which may still arrive.';

-- ====================================================================================================================
-- gundb: clocks that are stored as differences, so that a delivery does not write a large one whole
-- ====================================================================================================================

ALTER TABLE gundb.epoch ADD COLUMN base bigint;
COMMENT ON COLUMN gundb.epoch.base IS
    'Number of the earlier epoch of the run to whose clock this row''s clock adds; NULL if the clock is whole.';

ALTER TABLE gundb.peer_state ADD COLUMN holds_digest uuid, ADD COLUMN holds_more gundb.clock;
COMMENT ON COLUMN gundb.peer_state.holds_digest IS 'Tree digest of holds, if that is large.';
COMMENT ON COLUMN gundb.peer_state.holds_more IS 'Entries that the peer has beyond a large holds.';

-- ====================================================================================================================
-- gundb: events of other sites that a view or a tracked table ignores, probably by a slip of their author
-- ====================================================================================================================

CREATE TABLE gundb.ignored_event (
    relation regclass    NOT NULL,
    message  text        NOT NULL,
    id       uuid        NOT NULL,
    arrived  timestamptz NOT NULL DEFAULT pg_catalog.now()
);
ALTER TABLE gundb.ignored_event REPLICA IDENTITY FULL;
COMMENT ON TABLE gundb.ignored_event IS
    'Probable slips in events of other sites, such as a misspelt type, because of which a view or a tracked table '
    'ignores them: the first event of each kind. gundb.health warns until you delete the row.';

CREATE FUNCTION gundb.ignored_events() RETURNS SETOF gundb.ignored_event
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.ignored_events() IS
    'Returns the rows of gundb.ignored_event. Error 55P03, with the pid, while another session locks it.';
REVOKE ALL ON FUNCTION gundb.ignored_events() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.ignored_events() TO pg_monitor;

-- The last contact of a courier's peer was only this site's own look into the directory.
UPDATE gundb.peer_state s SET last_contact = NULL
  FROM gundb.peer p WHERE p.name = s.name AND s.role = '' AND p.url ~ '^(file|exec):';
INSERT INTO gundb.contact (name, role, site, site_name, software, last_contact)
SELECT name, role, site, site_name, software, last_contact FROM gundb.peer_state WHERE last_contact IS NOT NULL;

COMMENT ON COLUMN gundb.site_status.state IS
    'here: this site. connected: a session is open, or its last parcel is at most 15 minutes old. stuck: events are '
    'refused or not taken, or its open session is silent. paused. away: status says whether for longer than expected. '
    'unknown: it was never heard of, or no chain of sessions and reports of the last 15 minutes leads to its hub.';

-- ====================================================================================================================
-- gundb: the health checks about other sites
-- ====================================================================================================================

CREATE FUNCTION gundb.judge_sites("check" text, OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_sites';
COMMENT ON FUNCTION gundb.judge_sites(text) IS 'Part of gundb.health: runs the check peers or reports.';

REVOKE ALL ON FUNCTION gundb.judge_sites(text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.judge_sites(text) TO pg_monitor;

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
                    copies, clocks, adoption, rebuild, foreign_keys, standing, tables, self_check, forgotten,
                    history, keys, reports, consumers, retention}'::text[])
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

    WHEN 'peers', 'reports' THEN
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
-- gundb: closing the conflicts of tracked tables; the rows that refer to values that clashed
-- ====================================================================================================================

CREATE FUNCTION gundb.close_conflicts("table" regclass, key text DEFAULT NULL) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_close_conflicts';
COMMENT ON FUNCTION gundb.close_conflicts(regclass, text) IS
    'Accepts the rows of a tracked table as they are: the conflicts that gundb.table_conflicts lists now are no longer '
    'listed, here and at every site that the events reach, and gundb.health no longer reports their clashes. key: only '
    'of this key. Returns the number of conflicts. Appends an Updated without values for each key; reverting it opens '
    'them again. Needs SELECT and UPDATE on the table, and SELECT on its stream''s.';

CREATE FUNCTION gundb.clashed_values("table" regclass, columns text[]) RETURNS SETOF text[]
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 1 AS 'MODULE_PATHNAME', 'gundb_clashed_values';
COMMENT ON FUNCTION gundb.clashed_values(regclass, text[]) IS
    'Part of gundb.orphans: returns the values of these columns that rows have lost in open clashes; nothing unless the '
    'caller may read the tracked table and its stream.';

CREATE FUNCTION gundb.orphans_by(foreign_key oid, of_clashes boolean)
    RETURNS TABLE (child regclass, key text, "constraint" name, columns text, parent regclass, parent_key text)
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE ROWS 10
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    query text;
BEGIN
    SELECT format('SELECT %s::regclass, %s::text, %L::name, %L::text, %s::regclass, concat_ws('', '', %s) FROM %s c
                    WHERE ROW(%6$s) IS NOT NULL AND '
                      || CASE WHEN of_clashes
                              THEN 'EXISTS (SELECT FROM gundb.clashed_values(%5$s, %10$L) v, %8$s p WHERE %9$s AND %11$s)'
                              ELSE 'NOT EXISTS (SELECT FROM %8$s p WHERE %9$s)' END,
                  k.conrelid,
                  (SELECT format(CASE count(*) WHEN 0 THEN 'c.ctid' WHEN 1 THEN '%s' ELSE 'jsonb_build_array(%s)' END,
                                 string_agg('c.' || quote_ident(a.attname), ', ' ORDER BY place))
                     FROM (SELECT i.indkey, i.indnkeyatts FROM pg_index i
                            WHERE i.indrelid = k.conrelid AND (i.indisprimary OR i.indisreplident)
                            ORDER BY i.indimmediate DESC, i.indisprimary DESC LIMIT 1) i,
                          generate_series(0, i.indnkeyatts - 1) place, pg_attribute a
                    WHERE a.attrelid = k.conrelid AND a.attnum = i.indkey[place]),
                  k.conname, n.names, k.confrelid, n.list, k.conrelid::regclass, k.confrelid::regclass, n.is_parent,
                  n.parent_names, n.has_clashed)
      INTO query
      FROM pg_constraint k,
           LATERAL (SELECT string_agg(c.attname, ', ' ORDER BY u.place) AS names,
                           array_agg(p.attname::text ORDER BY u.place) AS parent_names,
                           string_agg('c.' || quote_ident(c.attname), ', ' ORDER BY u.place) AS list,
                           string_agg(format('p.%I OPERATOR(%s.%s) c.%I', p.attname, o.oprnamespace::regnamespace, o.oprname, c.attname),
                                      ' AND ') AS is_parent,
                           string_agg(format('p.%I OPERATOR(%s.%s) v.v[%s]::%s', p.attname, s.oprnamespace::regnamespace, s.oprname,
                                             u.place, format_type(p.atttypid, -1)), ' AND ') AS has_clashed
                      FROM unnest(k.conkey, k.confkey, k.conpfeqop, k.conppeqop) WITH ORDINALITY AS u (own, other, equal, same, place)
                      JOIN pg_attribute c ON c.attrelid = k.conrelid AND c.attnum = u.own
                      JOIN pg_attribute p ON p.attrelid = k.confrelid AND p.attnum = u.other
                      JOIN pg_operator o ON o.oid = u.equal JOIN pg_operator s ON s.oid = u.same) n
     WHERE k.oid = foreign_key AND k.contype = 'f'
       AND (NOT of_clashes OR EXISTS (SELECT FROM gundb.clashed_values(k.confrelid, n.parent_names)));
    IF query IS NOT NULL THEN
        RETURN QUERY EXECUTE query;
    END IF;
END
$$;
COMMENT ON FUNCTION gundb.orphans_by(oid, boolean) IS
    'Part of gundb.orphans: returns the rows whose parent by one foreign key is missing, or with of_clashes those whose '
    'parent has a value that clashed.';

-- ====================================================================================================================
-- gundb: rows of tracked tables that have no parent, or perhaps the wrong one
--
-- Functions only: an upgrade script replaces this file whole.
-- ====================================================================================================================

CREATE OR REPLACE FUNCTION gundb.table_foreign_keys("table" regclass) RETURNS SETOF oid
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

CREATE OR REPLACE FUNCTION gundb.orphans("table" regclass)
    RETURNS TABLE (child regclass, key text, "constraint" name, columns text, parent regclass, parent_key text)
    LANGUAGE sql STABLE PARALLEL UNSAFE ROWS 10
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT o.* FROM gundb.table_foreign_keys($1) f, unnest('{false, true}'::boolean[]) of_clashes, gundb.orphans_by(f, of_clashes) o
$$;
COMMENT ON FUNCTION gundb.orphans(regclass) IS
    'Returns the rows of a tracked table whose parent by a foreign key is missing, as after a delete at another site, '
    'and such rows of untracked tables that refer to it. While a clash is open, it also returns all rows that refer to '
    'the value that clashed, since some may belong to the row that gave way. Reads all of these tables that the caller '
    'may read.';

-- ====================================================================================================================
-- gundb: setval for the sequences of shared tables
-- ====================================================================================================================

CREATE FUNCTION gundb.setval(sequence regclass, value bigint, is_called boolean) RETURNS bigint
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_setval';
COMMENT ON FUNCTION gundb.setval(regclass, bigint, boolean) IS
    'Runs in place of PostgreSQL''s setval, and does the same unless sites share the sequence''s keys. Such a sequence '
    'only moves ahead within this site''s block: to the value if that lies there, else past the keys that rows have '
    'there. Returns the sequence''s last value. Needs UPDATE on the sequence.';

-- ====================================================================================================================
-- gundb: columns of the views that people read
--
-- Comments only: an upgrade script includes this file whole.
-- ====================================================================================================================

COMMENT ON COLUMN gundb.conflict.kind IS
    'lww: two authors wrote the same column of a row. delete: one author deleted a row, and another changed it. id: '
    'two events with different content have the same id. In tracked tables also deleted: a write to a row that '
    'another author deleted; clash: a write gave way to a row that had its unique value first; same: two authors '
    'changed a number to the same value, so one of two increments may be lost (make the column a sum); twice: two '
    'authors inserted one key, and its sum has both amounts; orphan: a row has no parent, or refers to a value that '
    'clashed.';
COMMENT ON COLUMN gundb.conflict.stream IS 'Stream of the events.';
COMMENT ON COLUMN gundb.conflict.view IS 'View or tracked table that shows the conflict; NULL for kind id.';
COMMENT ON COLUMN gundb.conflict.key IS
    'Key of the row, its values separated by a comma and a space; NULL for kind id.';
COMMENT ON COLUMN gundb.conflict."column" IS 'Column with the conflict; NULL if it concerns the whole row.';
COMMENT ON COLUMN gundb.conflict.winner IS
    'For kind lww: event whose value the view shows. For kind delete: last event of the row, which stays. For kinds '
    'deleted and clash: the event to revert, to bring the write back.';
COMMENT ON COLUMN gundb.conflict.winner_value IS 'Value that the view shows, for kinds lww, clash, same and twice.';
COMMENT ON COLUMN gundb.conflict.other IS
    'Event whose value lost, although its author had not seen the winner. For kind delete: the delete.';
COMMENT ON COLUMN gundb.conflict.other_value IS
    'Value that lost. For kind twice: amount of the earlier insert. For kind orphan: value by which the row refers to its parent.';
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
COMMENT ON COLUMN gundb.peer_status.last_contact IS
    'The peer''s last sign of life: its last message in a session, or when it wrote the last hello that a courier brought.';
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
    'table. history: a tracked table lacks old events, and the cut that stands for them. '
    'forget: the event is not hidden yet, or it is shortened and its order has not come. The other kinds are '
    'transactions of other sites, each shown by its first event. time: its events are in the future. stream: its '
    'stream does not exist here. table: a constraint, index or trigger of yours on the stream''s table rejects it. '
    'behind: it waits for one of these. bundle: a part of something whose rest has not arrived. fork, malformed: it '
    'was refused, because the event contradicts what is stored here or is invalid. unknown: another session locks one '
    'of gundb''s tables, and reason says which session. What waits is tried again at least once a minute.';
COMMENT ON COLUMN gundb.pending.view IS 'View or tracked table that lacks the event; NULL for transactions of other sites.';
COMMENT ON COLUMN gundb.pending.key IS
    'Key of the row that lacks the event, its values separated by a comma and a space; NULL if there is none, if it '
    'cannot be read, or for a member of pg_monitor that neither owns the view nor may read the whole stream.';
COMMENT ON COLUMN gundb.pending.dot IS 'The event.';
COMMENT ON COLUMN gundb.pending.reason IS
    'Why it waits or was refused: the error of the last try. An error that may quote values is hidden from the same '
    'roles as key.';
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

COMMENT ON FUNCTION gundb.revoke_site(text, boolean) IS
    'Shuts a site out wherever the word arrives, and reverts its events that reach this site afterwards. name: its '
    'name or UUID. A name also withdraws the code that is open for it. undo: takes this site''s revocation back, with '
    'its reverts.';
COMMENT ON FUNCTION gundb.courier_addressing(text) IS
    'Says how parcels go to a peer. result: changes with the keys of both sites. state: awaited if only a hello may '
    'go, withholding if that is because this site has lost events, invited if the peer has not used its code yet. '
    'denial: why nothing can go. For roles that may call gundb.session_greet.';

-- --------------------------------------------------------------------------------------------------------------------
-- Functions by which gundb run speaks TLS with a peer, while the key stays in the database
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.session_handshake(peer text, client_hello bytea, OUT offer bytea, OUT hello bytea, OUT key bytea)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_handshake';
COMMENT ON FUNCTION gundb.session_handshake(text, bytea) IS
    'Like gundb.session_offer, for a caller that speaks TLS. offer: the first call to the peer. hello: this site''s '
    'hello, to be sent inside TLS. key: the public key for the handshake. The peer''s hello goes to '
    'gundb.session_accept, which returns NULL after a TLS handshake. For roles that may call gundb.session_greet.';

CREATE FUNCTION gundb.session_sign(content bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_sign';
COMMENT ON FUNCTION gundb.session_sign(bytea) IS
    'Signs the content of a TLS client''s CertificateVerify message, once after each gundb.session_handshake. Fails '
    'with 55000 without a handshake, and with 22023 for any other content.';

-- ====================================================================================================================
-- gundb: events of this site that only other sites hold after a restore
--
-- Hellos show them, and gundb.trust_note lists them (lost/..., given-up/...). While there are any, the check keys of gundb.health is
-- CRITICAL, and devices are sent nothing.
-- ====================================================================================================================

CREATE FUNCTION gundb.take_back_events(name text) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_take_back_events';
COMMENT ON FUNCTION gundb.take_back_events(text) IS
    'After a restore, lets a peer bring the events that this site has written and lost, and returns their number. '
    'Only unsigned or destroyed ones need this. They arrive with the next exchange, whatever the peer may send '
    'otherwise. name: its name or UUID. It is believed about what this site wrote, so name only one that is in the '
    'right hands. Error 55000 if it has shown no such events.';

CREATE FUNCTION gundb.give_up_events() RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_give_up_events';
COMMENT ON FUNCTION gundb.give_up_events() IS
    'After a restore, does without the events of this site that peers have shown and that it lacks, and returns their '
    'number. Devices are sent events again, so first repeat the revocations and orders to forget that are lost.';

REVOKE ALL ON FUNCTION gundb.take_back_events(text), gundb.give_up_events() FROM PUBLIC;

-- ====================================================================================================================
-- gundb: the key for stored secrets
--
-- pg_read_all_data reads user mappings, but does not bypass row security. Publications have tables, but no user mappings.
-- So secrets are encrypted in the one place, with a key in the other. pg_upgrade copies both, and pg_dump neither.
-- ====================================================================================================================

CREATE TABLE gundb.storage_key (
    is_one boolean PRIMARY KEY DEFAULT true CHECK (is_one),
    key    bytea   NOT NULL
);
ALTER TABLE gundb.storage_key ENABLE ROW LEVEL SECURITY, ALTER key SET STATISTICS 0;
COMMENT ON TABLE gundb.storage_key IS
    'The key with which this site''s secret key and the passwords of its peers are encrypted in the user mapping of the '
    'server gundb_peers. Without it they are lost.';

-- ====================================================================================================================
-- gundb: signed events
--
-- gundb.trust_note has the keys whose signatures count (author/...), and the declarations of their sites.
-- ====================================================================================================================

CREATE TABLE gundb.signature (
    site   uuid   NOT NULL,
    stream uuid   NOT NULL,
    lane   bigint NOT NULL,
    block  bigint NOT NULL,
    proofs bytea  NOT NULL,
    PRIMARY KEY (site, stream, lane, block)
);
COMMENT ON TABLE gundb.signature IS
    'Signatures of the events of other sites, for passing them on: a row for each 128 events of a lane.';
SELECT pg_catalog.pg_extension_config_dump('gundb.signature', '');

ALTER TABLE gundb.own_run ADD COLUMN signs boolean;
COMMENT ON COLUMN gundb.own_run.signs IS 'NULL if the run began under a release that did not sign its events.';

CREATE FUNCTION gundb.accept_key(name text, key text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_accept_key';
COMMENT ON FUNCTION gundb.accept_key(text, text) IS
    'Lets a new key sign the events of a site that has lost its old one: here, and at the sites that this one has '
    'invited. name: the site''s name or UUID. key: the result of gundb.site_key() there. Whoever has that key can '
    'write in the site''s name, so get it from the site itself. Events that were refused come again within a minute.';
REVOKE ALL ON FUNCTION gundb.accept_key(text, text) FROM PUBLIC;

CREATE FUNCTION gundb.encrypt_secrets() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_encrypt_secrets';
SELECT gundb.encrypt_secrets();
DROP FUNCTION gundb.encrypt_secrets();
-- The statistics of the catalog may have the secrets in clear.
ANALYZE pg_catalog.pg_user_mapping;

-- ====================================================================================================================
-- gundb: forgetting all that one key reaches, and the receipt
-- ====================================================================================================================

CREATE TABLE gundb.forget_reference (
    dot   bytea PRIMARY KEY,
    event bytea NOT NULL
);
COMMENT ON TABLE gundb.forget_reference IS
    'Values of forgotten rows in the unique columns that foreign keys refer to. They are destroyed with the other '
    'content, or later with the last row that refers to them. pg_dump leaves them out.';
-- Statistics would keep samples after the rows are gone.
ALTER TABLE gundb.forget_reference ALTER COLUMN event SET STATISTICS 0;

CREATE FUNCTION gundb.forget_preview(key text, streams text[] DEFAULT NULL)
    RETURNS TABLE (stream text, "table" regclass, row_key text, events bigint, action text, reason text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 SET row_security = off AS 'MODULE_PATHNAME', 'gundb_forget_preview';
COMMENT ON FUNCTION gundb.forget_preview(text, text[]) IS
    'Lists what gundb.forget_all would do, and changes nothing: the streams and tracked tables that have the key, the '
    'former keys of its rows, and all rows that refer to those by foreign keys, also in untracked tables. action: '
    'forget, by an order for all sites; delete, at this site; or unlink, for a foreign key with ON DELETE SET NULL or '
    'SET DEFAULT. streams: look for the key only in these. The caller must own the tables of the streams.';

CREATE FUNCTION gundb.forget_all(
    key text, streams text[] DEFAULT NULL, keep json DEFAULT '{}', OUT id uuid, OUT events bigint, OUT rows bigint
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE SET row_security = off AS 'MODULE_PATHNAME', 'gundb_forget_all';
COMMENT ON FUNCTION gundb.forget_all(text, text[], json) IS
    'Forgets all that gundb.forget_preview lists, up to 10,000 keys and rows. keep: the paths or columns that stay, by '
    'stream, such as {"visits": ["sku", "qty"]}. Returns an id that stands for all the orders, the number of events, '
    'and the number of rows that were deleted or unlinked, which cannot be undone. Without streams, error 22023 if no '
    'stream has the key, or if tracked tables have it that do not refer to each other.';

CREATE FUNCTION gundb.forget_receipt(id uuid)
    RETURNS TABLE (site text, state text, events bigint, destroyed timestamptz, reason text, restored timestamptz,
                   site_id uuid)
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_forget_receipt';
COMMENT ON FUNCTION gundb.forget_receipt(uuid) IS
    'Returns a row for each site about all orders that one call of gundb.forget or gundb.forget_all has caused: the '
    'state of the one that is furthest behind, and once all are destroyed, the number of their events at that site '
    'and the time of destruction by its clock. A site before 0.4.0 tells no number, and the time is that of its '
    'acknowledgement. If a site has restored any of the content, all rows have that time, and none has a time of '
    'destruction. The UUID tells sites of one name apart. For owners of the streams, and members of pg_monitor.';

CREATE FUNCTION gundb.forget_parts() RETURNS TABLE (id uuid, part_of uuid)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_forget_parts';
COMMENT ON FUNCTION gundb.forget_parts() IS
    'Returns the orders of gundb.forgotten that one call has given besides its first, each with the id of the first. '
    'Only that id stands for all of them.';

-- ====================================================================================================================
-- gundb: retention
--
-- Settings and cuts are events of the types RetentionSet, HistoryClosed and HistoryCut in gundb.definition.
-- ====================================================================================================================

CREATE TABLE gundb.hole (
    stream uuid      NOT NULL,
    site   uuid      NOT NULL,
    lane   bigint    NOT NULL,
    anchor bigint    NOT NULL,
    first  bigint    NOT NULL,
    hlc    gundb.hlc NOT NULL,
    chain  uuid      NOT NULL,
    cause  text      NOT NULL,
    PRIMARY KEY (stream, site, lane, anchor)
);
COMMENT ON TABLE gundb.hole IS
    'Events that this site does not hold: those of a lane from the seq first up to the event anchor, which has the '
    'stamp hlc and follows from chain. cause: retention, accepted, or missing while the lane waits for them.';
SELECT pg_catalog.pg_extension_config_dump('gundb.hole', '');

CREATE TABLE gundb.stream_window (
    stream text      PRIMARY KEY,
    since  gundb.hlc NOT NULL
);
COMMENT ON TABLE gundb.stream_window IS 'The stamp from which views show the events of a stream.';
SELECT pg_catalog.pg_extension_config_dump('gundb.stream_window', '');

CREATE TABLE gundb.stream_cut (
    stream  uuid NOT NULL,
    purpose text NOT NULL,
    cut     text NOT NULL,
    PRIMARY KEY (stream, purpose)
);
COMMENT ON TABLE gundb.stream_cut IS
    'Cuts of a table''s history. purpose: rows for the one that the table follows, window for the one at which views '
    'begin, draft for the one that this site is writing, oversized for one with a row that no event can hold.';
SELECT pg_catalog.pg_extension_config_dump('gundb.stream_cut', '');

CREATE FUNCTION gundb.set_retention(stream text, keep interval, kept_by text DEFAULT NULL,
                                    shrink_views boolean DEFAULT false) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_set_retention';
COMMENT ON FUNCTION gundb.set_retention(text, interval, text, boolean) IS
    'Lets this site drop the events of a stream that are older than keep, once all consumers here have read them and '
    'the peer kept_by has acknowledged them. Without kept_by, all sites that hold the stream must have acknowledged '
    'them, and they may be gone for good. keep => NULL ends that. Views then show only the events that are kept: '
    'error 55000 for a stream with views, unless shrink_views is true. The stream need not have arrived yet. A '
    'tracked table needs gundb.close_history first.';

CREATE FUNCTION gundb.close_history("table" regclass, after interval) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_close_history';
COMMENT ON FUNCTION gundb.close_history(regclass, interval) IS
    'Makes the events of a tracked table final at all sites once they are older than after, so that nobody can revert '
    'them. This site then writes cuts, up to which sites with a retention drop the history. Drops nothing by itself. '
    'Call it at one site; the last call counts. after => NULL closes no further events.';

CREATE FUNCTION gundb.accept_gap(stream text) RETURNS timestamptz
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_accept_gap';
COMMENT ON FUNCTION gundb.accept_gap(text) IS
    'Gives up the events of a stream that this site lacks and a peer has dropped, so that the later ones can come. '
    'They are never fetched afterwards. Returns the time before which events may be missing. Error 55000 if the '
    'check retention of gundb.health reports no such events.';
REVOKE ALL ON FUNCTION gundb.set_retention(text, interval, text, boolean), gundb.accept_gap(text),
    gundb.close_history(regclass, interval) FROM PUBLIC;

CREATE FUNCTION gundb.retention_rows()
    RETURNS TABLE (stream text, keep_ms bigint, kept_by text, since gundb.hlc, held_up_by text,
                   after_ms bigint, closed_by text, last_cut gundb.hlc)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_retention_rows';
COMMENT ON FUNCTION gundb.retention_rows() IS 'Returns the rows of gundb.retention.';

CREATE VIEW gundb.retention AS
    SELECT r.stream, pg_catalog.justify_hours(pg_catalog.make_interval(secs => r.keep_ms::float8 / 1000::float8)) AS keep,
           r.kept_by, r.since::timestamptz AS since, r.held_up_by,
           pg_catalog.justify_hours(pg_catalog.make_interval(secs => r.after_ms::float8 / 1000::float8)) AS closed_after,
           r.closed_by, r.last_cut::timestamptz AS last_cut
      FROM gundb.retention_rows() r;
COMMENT ON VIEW gundb.retention IS
    'The streams of which this site drops old events, or has dropped some, and the tables whose history is closed. '
    'Shows the streams that you may read, and all to members of pg_monitor.';
COMMENT ON COLUMN gundb.retention.stream IS 'Name of the stream.';
COMMENT ON COLUMN gundb.retention.keep IS 'Age from which on events are dropped; NULL if no more are.';
COMMENT ON COLUMN gundb.retention.kept_by IS 'The keeper, which must hold an event before it is dropped here.';
COMMENT ON COLUMN gundb.retention.since IS 'Views show the events from this time on; NULL while they show all.';
COMMENT ON COLUMN gundb.retention.held_up_by IS 'Why events are still here that should be gone by now.';
COMMENT ON COLUMN gundb.retention.closed_after IS 'Age from which on the events of a tracked table are final.';
COMMENT ON COLUMN gundb.retention.closed_by IS 'The site that writes the cuts of that table.';
COMMENT ON COLUMN gundb.retention.last_cut IS 'The table''s rows need no event from before this time.';
GRANT SELECT ON gundb.retention TO PUBLIC;

CREATE FUNCTION gundb.judge_retention(OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_retention';
COMMENT ON FUNCTION gundb.judge_retention() IS 'Returns the check retention of gundb.health.';
REVOKE ALL ON FUNCTION gundb.judge_retention() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.judge_retention() TO pg_monitor;

CREATE FUNCTION gundb.disk_free() RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_disk_free';
COMMENT ON FUNCTION gundb.disk_free() IS 'Returns the free bytes on the disk of this database''s default tablespace.';
REVOKE ALL ON FUNCTION gundb.disk_free() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.disk_free() TO pg_monitor;

COMMENT ON COLUMN gundb.forgotten.state IS
    'open: the site may still show content. hidden: it will destroy the content. stopped: it waits for its owner. '
    'destroyed: it has none left. restored: a site has appended the content again. unmatched: no event had the key. '
    'retired: nobody waits for it.';

-- Keys whose only conflicts are of the kinds same and twice have no notes, so the worker must search again.
DELETE FROM gundb.contested_search WHERE view = 0;

-- Makes the worker look at everything again.
SELECT gundb.check_loading();
