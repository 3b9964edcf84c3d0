-- ====================================================================================================================
-- gundb 0.4.0 to 0.5.0
-- ====================================================================================================================

\echo Use "ALTER EXTENSION gundb UPDATE" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

-- ====================================================================================================================
-- gundb: transactions over several streams
-- ====================================================================================================================

-- A transaction whose streams arrive by different ways has a row for each arrival.
CREATE TABLE gundb.packed_span (
    site    uuid      NOT NULL,
    xact    gundb.hlc NOT NULL,
    hlc     gundb.hlc NOT NULL,
    streams bytea     NOT NULL
);
COMMENT ON TABLE gundb.packed_span IS
    'Like gundb.span, with one row for a transaction. streams has 20 bytes for each: its id, and the number of events. '
    'To read it, query gundb.transaction_span.';
-- Few sites share a stamp, and entries without the site take half the room.
CREATE INDEX packed_span_xact ON gundb.packed_span (xact);
ALTER TABLE gundb.packed_span REPLICA IDENTITY FULL;
SELECT pg_catalog.pg_extension_config_dump('gundb.packed_span', '');

COMMENT ON TABLE gundb.span IS 'The rows of gundb.transaction_span that releases before 0.5.0 have written.';

CREATE VIEW gundb.transaction_span AS
    SELECT s.site, s.xact, s.hlc, s.stream, s.events FROM gundb.span s
     UNION
    SELECT p.site, p.xact, p.hlc, pg_catalog.encode(pg_catalog.substr(p.streams, at, 16), 'hex')::uuid,
           ('x' || pg_catalog.encode(pg_catalog.substr(p.streams, at + 16, 4), 'hex'))::bit(32)::bigint
      FROM gundb.packed_span p, pg_catalog.generate_series(1, pg_catalog.length(p.streams), 20) AS at;
COMMENT ON VIEW gundb.transaction_span IS
    'Transactions that wrote to more than one stream, here or at another site: their last hlc, and the number of '
    'their events in each stream.';
COMMENT ON COLUMN gundb.transaction_span.site IS 'The site that wrote the transaction.';
COMMENT ON COLUMN gundb.transaction_span.xact IS 'Its first stamp.';
COMMENT ON COLUMN gundb.transaction_span.hlc IS 'Its last stamp.';
COMMENT ON COLUMN gundb.transaction_span.stream IS 'Id of one of its streams.';
COMMENT ON COLUMN gundb.transaction_span.events IS 'Number of its events in that stream.';

CREATE FUNCTION gundb.open_table("table" regclass) RETURNS regclass
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_open_table';
COMMENT ON FUNCTION gundb.open_table(regclass) IS
    'Locks a table that a function is about to read, and returns it. Error 40001 if the table was rewritten after the '
    'caller''s snapshot was taken, so that it would look empty.';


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
        stream, gundb.open_table(gundb.stream_regclass(stream))) USING key;
END
$$;
COMMENT ON FUNCTION gundb.history(text, text) IS
    'Returns the events of one key, oldest first, in an order that is the same at every site. An id that several sites '
    'have accepted is returned once, so the number of rows is the key''s version. Needs SELECT on the stream''s table.';

-- ====================================================================================================================
-- gundb: the version of a key
-- ====================================================================================================================

CREATE OR REPLACE FUNCTION gundb.version(stream text, key text) RETURNS bigint
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    version bigint;
BEGIN
    IF stream IS NULL OR key IS NULL THEN
        RAISE EXCEPTION 'arguments "stream" and "key" must not be null' USING ERRCODE = '22004';
    END IF;
    EXECUTE format('SELECT count(DISTINCT id) FROM ONLY %s WHERE key = $1', gundb.open_table(gundb.stream_regclass(stream)))
       INTO version USING key;
    RETURN version + coalesce(gundb.dropped_events(stream, key), 0);
END
$$;
COMMENT ON FUNCTION gundb.version(text, text) IS
    'Returns the version of a key, to pass as expected_version: the number of rows of gundb.history, plus the '
    'events of the key that this site has dropped. Needs SELECT on '
    'the stream''s table. expected_version also counts events that row security hides.';

CREATE FUNCTION gundb.view_key_columns(view regclass) RETURNS text[]
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_view_key_columns';
COMMENT ON FUNCTION gundb.view_key_columns(regclass) IS
    'Returns the column key_columns of gundb.view. NULL while another session locks the definitions of views.';

CREATE OR REPLACE FUNCTION gundb.define_view(
    name text, query text, version integer DEFAULT 1, strict boolean DEFAULT false, shared boolean DEFAULT true
) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_define_view';
COMMENT ON FUNCTION gundb.define_view(text, text, integer, boolean, boolean) IS
    'Defines a view by a SELECT over one stream ("Views in SQL" in the manual), and returns its table. '
    'Every append updates it in the same transaction, and every site that has the stream builds it, beside the '
    'stream''s table. version: a higher one replaces the view at all sites; the same definition or a lower version only '
    'raises a notice. strict: an append fails if the view cannot use the event, which is otherwise listed in '
    'gundb.pending. shared: false keeps the view at this site, where its name may have a schema. The caller must own the '
    'stream''s table, and have the rights of gundb.grant_admin. Error 22023 for a query outside the subset, 42710 for '
    'another definition under the same version.';


-- ====================================================================================================================
-- gundb: what views in SQL keep beside the states of their keys
-- ====================================================================================================================

CREATE TABLE gundb.view_member (
    view   integer NOT NULL,
    key    bytea   NOT NULL,
    member uuid    NOT NULL,
    PRIMARY KEY (view, key, member)
);
COMMENT ON TABLE gundb.view_member IS 'Hashes of the values that count(DISTINCT) has counted, for each row of a view.';
ALTER TABLE gundb.view_member ALTER key SET STATISTICS 0, ALTER member SET STATISTICS 0;
SELECT pg_catalog.pg_extension_config_dump('gundb.view_member', '');

CREATE TABLE gundb.view_failure (
    view   integer     NOT NULL,
    key    bytea       NOT NULL,
    shown  text        NOT NULL,
    reason text        NOT NULL,
    since  timestamptz NOT NULL,
    PRIMARY KEY (view, key)
);
COMMENT ON TABLE gundb.view_failure IS
    'Rows that a query cannot compute from their aggregates, with the reason. To read it, query gundb.pending.';
ALTER TABLE gundb.view_failure ALTER key SET STATISTICS 0, ALTER shown SET STATISTICS 0, ALTER reason SET STATISTICS 0;
SELECT pg_catalog.pg_extension_config_dump('gundb.view_failure', '');
COMMENT ON COLUMN gundb.pending.kind IS
    'event: a view cannot use the event, or its table rejects the row. key: the event is still missing from a row of '
    'a view, because another transaction holds the row, or the view''s table rejects it. row: the same for a tracked '
    'table. history: a tracked table lacks old events, and the cut that stands for them. '
    'result: a query cannot compute a row from its aggregates. '
    'forget: the event is not hidden yet, or it is shortened and its order has not come. The other kinds are '
    'transactions of other sites, each shown by its first event. time: its events are in the future. stream: its '
    'stream does not exist here. table: a constraint, index or trigger of yours on the stream''s table rejects it. '
    'behind: it waits for one of these. bundle: a part of something whose rest has not arrived. fork, malformed: it '
    'was refused, because the event contradicts what is stored here or is invalid. unknown: another session locks one '
    'of gundb''s tables, and reason says which session. What waits is tried again at least once a minute.';

-- ====================================================================================================================
-- gundb: views that keep what dropped events gave
-- ====================================================================================================================

CREATE TABLE gundb.view_kept (
    name  text  COLLATE "C" PRIMARY KEY,
    value bytea NOT NULL
);
COMMENT ON TABLE gundb.view_kept IS
    'What dropped events gave to the views of gundb.keep_view. It cannot be computed again. pg_dump leaves out the '
    'rows that an order to forget hides.';
ALTER TABLE gundb.view_kept ALTER name SET STATISTICS 0, ALTER value SET STATISTICS 0;
SELECT pg_catalog.pg_extension_config_dump('gundb.view_kept', $$WHERE name NOT LIKE '% hidden %'$$);

CREATE FUNCTION gundb.keep_view(view regclass) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_keep_view';
COMMENT ON FUNCTION gundb.keep_view(regclass) IS
    'Lets a view at this site keep what its events gave when a retention drops them, so that it has the rows of a site '
    'that drops nothing. From then on it cannot be dropped or get another definition. The caller must own the view and '
    'the stream''s table. Error 42809 for a view with a reducer, deletes, sets, flags or maps, or of a tracked table.';

CREATE FUNCTION gundb.discard_kept_state(view regclass) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_discard_kept_state';
COMMENT ON FUNCTION gundb.discard_kept_state(regclass) IS
    'Ends gundb.keep_view, and deletes for good what dropped events gave to the view.';

CREATE FUNCTION gundb.kept_keys(view regclass) RETURNS SETOF text
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_kept_keys';
COMMENT ON FUNCTION gundb.kept_keys(regclass) IS
    'Returns the keys of a kept view to which dropped events gave something, also those whose rows HAVING hides. The '
    'caller must own the view.';

CREATE FUNCTION gundb.discard_kept_row(view regclass, key text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_discard_kept_row';
COMMENT ON FUNCTION gundb.discard_kept_row(regclass, text) IS
    'Deletes for good what dropped events gave to one row of a kept view. key: as for gundb.view_history.';

CREATE FUNCTION gundb.accept_kept_state(view regclass, problem text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_accept_kept_state';
COMMENT ON FUNCTION gundb.accept_kept_state(regclass, text) IS
    'Goes on with the rows of a kept view despite a problem that the check retention of gundb.health names: reverts, '
    'left-out, definition, missed-orders, restored, or the id of an order to forget. For an order, you declare that no '
    'row has its content; rows that it has hidden come back, unless it is in force.';

CREATE FUNCTION gundb.view_is_kept(view regclass) RETURNS boolean
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_view_is_kept';
COMMENT ON FUNCTION gundb.view_is_kept(regclass) IS 'Returns the column kept of gundb.view.';

-- ====================================================================================================================
-- gundb: views that lack old events
-- ====================================================================================================================

CREATE FUNCTION gundb.partial_before(view regclass) RETURNS timestamptz
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_partial_before';
COMMENT ON FUNCTION gundb.partial_before(regclass) IS 'Returns the column partial_before of gundb.view.';

-- ====================================================================================================================
-- gundb: the list of views
-- ====================================================================================================================

CREATE OR REPLACE VIEW gundb.view AS
    SELECT d.relation AS view, d.stream, d.key, d.columns, d.types,
           CASE WHEN json_typeof(d.columns) <> 'string' THEN d.filter END AS filter, d.deletes AS delete, d.strict,
           gundb.view_rows(d.relation) AS rows,
           c.skipped, c.pending,
           gundb.view_microseconds(d.relation) AS microseconds,
           CASE WHEN d.initial IS NOT NULL THEN gundb.view_reducer(d.relation) END AS reducer, d.initial, c.problem,
           coalesce((SELECT b.types FROM gundb.view_begins() b WHERE b.view = d.number), '{}') AS begin,
           CASE json_typeof(d.columns) WHEN 'string' THEN d.columns #>> '{}' END AS query,
           gundb.partial_before(d.relation) AS partial_before,
           gundb.view_key_columns(d.relation) AS key_columns,
           CASE json_typeof(d.columns) WHEN 'string' THEN d.filter::json END AS rules,
           gundb.view_is_kept(d.relation) AS kept
      FROM gundb.view_definitions() d CROSS JOIN LATERAL gundb.view_counts(d.relation, d.number) c;
COMMENT ON VIEW gundb.view IS 'Views of this site, with their definitions.';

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
COMMENT ON COLUMN gundb.view.partial_before IS
    'The view lacks events from before this time, which this site does not keep or never got; NULL if it has all.';
COMMENT ON COLUMN gundb.view.key_columns IS 'Names of the columns that tell the rows apart.';
COMMENT ON COLUMN gundb.view.rules IS 'What was fixed with the query: its time zones, and the key''s columns that can be NULL.';
COMMENT ON COLUMN gundb.view.kept IS 'Whether the view keeps what dropped events gave (gundb.keep_view).';

CREATE OR REPLACE FUNCTION gundb.table_sequences("table" regclass) RETURNS TABLE ("column" name, sequence regclass)
    LANGUAGE plpgsql STABLE PARALLEL SAFE ROWS 1
    SET search_path = pg_catalog, pg_temp
    -- One plan for the session, with index lookups only: this runs for each of hundreds of tables.
    SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off
    SET jit = off
AS $$
#variable_conflict use_column
BEGIN
    RETURN QUERY
    SELECT a.attname, s.seqrelid::regclass
      FROM (SELECT d.refobjsubid, d.objid FROM pg_depend d
             WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = $1 AND d.deptype IN ('a', 'i')
               -- The casts keep the planner from reading all dependencies of a catalog.
               AND d.classid::int8 = d.refclassid::int8
             UNION
            SELECT f.adnum, d.refobjid FROM pg_attrdef f JOIN pg_depend d ON d.classid = f.tableoid AND d.objid = f.oid
             WHERE f.adrelid = $1 AND d.refclassid::int8 = 'pg_class'::regclass::int8) u (attnum, sequence)
      JOIN pg_sequence s ON s.seqrelid = u.sequence AND s.seqincrement > 0 AND NOT s.seqcycle
      JOIN pg_attribute a ON a.attrelid = $1 AND a.attnum = u.attnum
      JOIN pg_type t ON t.oid = a.atttypid AND t.typcategory = 'N';
END
$$;
COMMENT ON FUNCTION gundb.table_sequences(regclass) IS
    'Returns the ascending sequences from which the numeric columns of a table take values.';


CREATE OR REPLACE FUNCTION gundb.table_foreign_keys("table" regclass) RETURNS SETOF oid
    LANGUAGE plpgsql STABLE PARALLEL SAFE ROWS 2
    SET search_path = pg_catalog, pg_temp
    -- One plan for the session, with index lookups only: this runs for each of hundreds of tables.
    SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off
    SET jit = off
AS $$
#variable_conflict use_column
DECLARE
    -- Partitions may have foreign keys of their own.
    tables CONSTANT oid[] := $1::oid || ARRAY(SELECT p.relid::oid FROM pg_partition_tree($1) p);
BEGIN
    RETURN QUERY
    SELECT k.oid FROM pg_constraint k
     -- A foreign key has triggers on both of its tables, and pg_constraint has no index for the parent.
     WHERE k.oid = ANY (ARRAY(SELECT t.tgconstraint FROM pg_trigger t WHERE t.tgrelid = ANY (tables)))
       AND k.contype = 'f' AND k.conparentid = 0 AND k.convalidated
       AND (k.conrelid = ANY (tables) OR k.confrelid = $1 AND NOT EXISTS (
                SELECT FROM pg_trigger t WHERE t.tgrelid = k.conrelid AND t.tgfoid = to_regproc('gundb.track')))
       AND has_table_privilege(k.conrelid, 'SELECT') AND has_table_privilege(k.confrelid, 'SELECT')
       AND NOT row_security_active(k.confrelid);
END
$$;
COMMENT ON FUNCTION gundb.table_foreign_keys(regclass) IS
    'Part of gundb.orphans: returns the foreign keys that it checks.';


CREATE FUNCTION gundb.strays("table" regclass) RETURNS TABLE (key text, columns text, parent regclass, parent_key text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 1 AS 'MODULE_PATHNAME', 'gundb_strays';
COMMENT ON FUNCTION gundb.strays(regclass) IS
    'Part of gundb.orphans: returns the children without a foreign key whose parent is in another scope, or that '
    'have no scope since it is missing.';


CREATE OR REPLACE FUNCTION gundb.orphans("table" regclass)
    RETURNS TABLE (child regclass, key text, "constraint" name, columns text, parent regclass, parent_key text)
    LANGUAGE sql STABLE PARALLEL UNSAFE ROWS 10
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT o.* FROM gundb.table_foreign_keys($1) f, unnest('{false, true}'::boolean[]) of_clashes, gundb.orphans_by(f, of_clashes) o
    UNION ALL
    SELECT $1, s.key, NULL, s.columns, s.parent, s.parent_key FROM gundb.strays($1) s WHERE $1 IS NOT NULL
$$;
COMMENT ON FUNCTION gundb.orphans(regclass) IS
    'Returns the rows of a tracked table whose parent by a foreign key is missing, as after a delete at another site, '
    'and such rows of untracked tables that refer to it. While a clash is open, it also returns all rows that refer to '
    'the value that clashed, since some may belong to the row that gave way. A child whose parent is in another scope '
    'counts too, even without a foreign key. Reads all of these tables that the caller may read.';

CREATE OR REPLACE FUNCTION gundb.track_schema(
    schema text DEFAULT 'public', skip text[] DEFAULT NULL, dry_run boolean DEFAULT false, strict boolean DEFAULT false,
    begins boolean DEFAULT NULL, theirs boolean DEFAULT false, tables text[] DEFAULT NULL, options jsonb DEFAULT NULL
) RETURNS TABLE ("table" regclass, result text, why text, fix text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 50 AS 'MODULE_PATHNAME', 'gundb_track_schema';
COMMENT ON FUNCTION gundb.track_schema(text, text[], boolean, boolean, boolean, boolean, text[], jsonb) IS
    'Tracks the tables of a schema. Run it at each site that does not follow the schema, and again after each '
    'migration. The first site to call it begins tables; the others join them, or wait until they have come, and then '
    'the worker joins. Returns a row for each table. result: tracked, joined, already, local, waits or refused; why: '
    'the reason, and warnings; fix: SQL that removes the reason, if there is any. skip: names of tables that stay '
    'local, with * as a wildcard, besides those of gundb.why_local; NULL keeps this site''s list, or takes that of the '
    'first site. dry_run: changes nothing, and reads no rows. strict: fails, and tracks nothing, if any table is '
    'refused. begins: true makes this site the one that begins tables, false never does. theirs: as for '
    'gundb.track_table_with. tables: only these, even if they are skipped or local. options: by table, or under * for '
    'each, as in {"product": {"sum": ["on_hand"]}}; also exclude, stream, sequence, clash, keys, sites, sequences, '
    'series, range, quiet, tied, home, home_columns, references, unique, check, history, scope, group, parent and by. '
    'An option that a call omits stays.';


CREATE OR REPLACE FUNCTION gundb.why_local("table" text, columns text[] DEFAULT '{}') RETURNS text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT CASE
        WHEN $1 ~ ('^(alembic_.*|.*_alembic_version|migrate_version|django_migrations|schema_migrations|data_migrations'
                   '|ar_internal_metadata|flyway_schema_history|databasechangelog(lock)?|_prisma_migrations'
                   '|_sqlx_migrations|__diesel_schema_migrations|__EFMigrationsHistory|knex_migrations(_lock)?'
                   '|SequelizeMeta|goose_db_version|doctrine_migration_versions'
                   '|ir_module(_dependency|_config_wizard_item)?)$')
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


CREATE OR REPLACE FUNCTION gundb.orphans_by(foreign_key oid, of_clashes boolean)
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
                              ELSE 'NOT EXISTS (SELECT FROM %8$s p WHERE %9$s%12$s)' END,
                  k.conrelid,
                  (SELECT format(CASE count(*) WHEN 0 THEN 'c.ctid' WHEN 1 THEN '%s' ELSE 'jsonb_build_array(%s)' END,
                                 string_agg('c.' || quote_ident(a.attname), ', ' ORDER BY place))
                     FROM (SELECT i.indkey, i.indnkeyatts FROM pg_index i
                            WHERE i.indrelid = k.conrelid AND (i.indisprimary OR i.indisreplident)
                            ORDER BY i.indimmediate DESC, i.indisprimary DESC LIMIT 1) i,
                          generate_series(0, i.indnkeyatts - 1) place, pg_attribute a
                    WHERE a.attrelid = k.conrelid AND a.attnum = i.indkey[place]),
                  k.conname, n.names, k.confrelid, n.list, gundb.open_table(k.conrelid), gundb.open_table(k.confrelid),
                  n.is_parent, n.parent_names, n.has_clashed,
                  -- A parent in another scope is missing for the sites that hold only the child's.
                  (SELECT format(' AND c.gundb_scope IS NOT DISTINCT FROM p.%I::text',
                                 coalesce(gundb.table_options(k.confrelid)->>'scope', 'gundb_scope'))
                     FROM pg_attribute a
                    WHERE a.attrelid = k.conrelid AND a.attname = 'gundb_scope'
                      AND gundb.table_options(coalesce(pg_partition_root(a.attrelid), a.attrelid))->'by' = to_jsonb(n.own_names)))
      INTO query
      FROM pg_constraint k,
           LATERAL (SELECT string_agg(c.attname, ', ' ORDER BY u.place) AS names,
                           array_agg(c.attname::text ORDER BY u.place) AS own_names,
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

CREATE FUNCTION gundb.hidden_ranges(stream text) RETURNS text[]
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_hidden_ranges';
COMMENT ON FUNCTION gundb.hidden_ranges(text) IS 'Part of gundb.tracked_table: returns its column hidden.';

CREATE OR REPLACE VIEW gundb.tracked_table AS SELECT t.*, gundb.hidden_ranges(t.stream) AS hidden FROM gundb.tracked_tables() t;

-- ====================================================================================================================
-- gundb: partitions that have left tracked tables
--
-- Both tables go by the stream, which outlasts the tracked table. key has the names of the key's columns at the time.
-- ====================================================================================================================

CREATE TABLE gundb.table_hidden (
    stream    text    NOT NULL,
    condition text    NOT NULL,
    key       text[]  NOT NULL,
    level     integer NOT NULL,
    bounds    text    NOT NULL
);
ALTER TABLE gundb.table_hidden REPLICA IDENTITY FULL, ALTER key SET STATISTICS 0;
COMMENT ON TABLE gundb.table_hidden IS
    'The constraints of partitions that had rows when they were detached or dropped. This site shows no row that meets '
    'one, unless the bounds of other partitions take the row down to the same level. To read it, query gundb.tracked_table.';
SELECT pg_catalog.pg_extension_config_dump('gundb.table_hidden', '');

CREATE TABLE gundb.table_detached (
    relation regclass PRIMARY KEY,
    stream   text     NOT NULL,
    key      text[]   NOT NULL
);
ALTER TABLE gundb.table_detached ALTER key SET STATISTICS 0;
COMMENT ON TABLE gundb.table_detached IS
    'Tables that were partitions of a tracked table. An order to forget stays open while one of them has the row.';
-- In another database, the number of a dropped table could be that of any table.
SELECT pg_catalog.pg_extension_config_dump('gundb.table_detached',
    'WHERE EXISTS (SELECT FROM pg_catalog.pg_class c WHERE c.oid = relation)');

COMMENT ON COLUMN gundb.tracked_table.hidden IS
    'Bounds of detached or dropped partitions whose rows this site does not show, although it has their events.';

-- ====================================================================================================================
-- gundb: the scopes of tracked tables
-- ====================================================================================================================

CREATE FUNCTION gundb.scope_states() RETURNS TABLE (stream text, tables text[], events bigint, sent_to text[], taken_from text[])
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_scope_states';
COMMENT ON FUNCTION gundb.scope_states() IS 'Returns the rows of gundb.scope.';

CREATE VIEW gundb.scope AS SELECT * FROM gundb.scope_states();
COMMENT ON VIEW gundb.scope IS 'The scopes that this site holds. Each is a stream with its rows of several tracked tables.';
COMMENT ON COLUMN gundb.scope.stream IS 'Name of the stream: the group, a slash, and the value of the scope column.';
COMMENT ON COLUMN gundb.scope.tables IS 'The tables of its group.';
COMMENT ON COLUMN gundb.scope.events IS 'Number of its events.';
COMMENT ON COLUMN gundb.scope.sent_to IS 'The peers that get it.';
COMMENT ON COLUMN gundb.scope.taken_from IS 'The peers that may write it.';

CREATE TABLE gundb.old_stream (
    stream text        PRIMARY KEY,
    copied gundb.clock NOT NULL
);
COMMENT ON TABLE gundb.old_stream IS
    'The streams of tables that have gained scopes, and whose rows follow those scopes here. copied: the events that '
    'this site need not copy into a scope any more.';
SELECT pg_catalog.pg_extension_config_dump('gundb.old_stream', '');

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
        stream, gundb.open_table(gundb.stream_regclass(stream)));
END
$$;
COMMENT ON FUNCTION gundb.id_conflicts(text) IS
    'Returns ids under which a stream has events with different content, because they were appended at sites, or in '
    'runs, that had not seen each other''s. Only the first one counts. Reads the index on id. Needs SELECT on the '
    'stream''s table.';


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
       AND s.name NOT IN (SELECT t.stream FROM gundb.tracked_tables() t) AND s.relid::text NOT LIKE 'tracked."%/%'
    UNION ALL
    SELECT c.kind, o.name, t."table", c.key, c."column", c.winner, c.winner_value, c.other, c.other_value, NULL, NULL,
           gundb.id_of(c.winner), gundb.author_of(c.winner), gundb.id_of(c.other), gundb.author_of(c.other)
      FROM gundb.tracked_tables() t JOIN gundb.stream_table s ON s.name = t.stream,
           LATERAL (SELECT * FROM gundb.table_conflicts(t."table")
                     WHERE pg_catalog.has_table_privilege(t."table", 'SELECT') AND NOT pg_catalog.row_security_active(t."table")
                       AND pg_catalog.has_table_privilege(s.relid, 'SELECT') AND NOT pg_catalog.row_security_active(s.relid)
                    OFFSET 0) c
      JOIN gundb.stream_table o ON gundb.stream_id(o.name) = gundb.stream_of(c.winner)
    UNION ALL
    SELECT 'orphan', t.stream, o.child, o.key, o.columns, NULL, NULL, NULL, o.parent_key, NULL, NULL, NULL, NULL, NULL, NULL
      FROM gundb.tracked_tables() t, LATERAL gundb.orphans(t."table") o;
COMMENT ON VIEW gundb.conflict IS
    'Conflicts between sites, in all views, tracked tables and streams that the caller may read completely. It looks '
    'at all ids of these streams each time. For less, call gundb.conflicts(view), gundb.delete_conflicts(view), '
    'gundb.table_conflicts(table), gundb.orphans(table) or gundb.id_conflicts(stream).';


-- ====================================================================================================================
-- gundb: the places from which the history of a late or contested row is read
-- ====================================================================================================================

ALTER TABLE gundb.table_late ADD lacks gundb.clock;
COMMENT ON COLUMN gundb.table_late.lacks IS
    'For a row that was locked, the event in each lane from which on it lacks all. NULL if it may lack any.';

ALTER TABLE gundb.contested ADD since gundb.hlc;
COMMENT ON COLUMN gundb.contested.since IS
    'Of two events that are in conflict, the later one is not before this stamp. NULL if it may be any.';

-- ====================================================================================================================
-- gundb: overlapping transactions, and the options and rules of tracked tables
-- ====================================================================================================================

ALTER TABLE gundb.contested ADD lost bigint, ADD overlapping text[], ADD is_given_twice boolean;
COMMENT ON COLUMN gundb.contested.lost IS
    'Number of the row''s conflicts other than overlaps. NULL for a view, and until the worker has counted them.';
COMMENT ON COLUMN gundb.contested.overlapping IS 'Columns with open overlaps. An empty text stands for the whole row.';
COMMENT ON COLUMN gundb.contested.is_given_twice IS 'Whether two different rows have got this interleaved key.';

CREATE FUNCTION gundb.transaction_of(dot gundb.dot) RETURNS SETOF gundb.event
    LANGUAGE plpgsql STABLE STRICT PARALLEL UNSAFE ROWS 10
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    history regclass := (SELECT t.relid FROM gundb.stream_table t WHERE gundb.stream_id(t.name) = gundb.stream_of($1));
    author uuid := gundb.site_of($1);
    begun gundb.hlc;
    query text;
BEGIN
    IF history IS NOT NULL THEN
        EXECUTE format('SELECT xact FROM ONLY %s WHERE site = $1 AND lane = $2 AND seq = $3', history)
           INTO begun USING author, gundb.lane_of($1), gundb.seq_of($1);
    END IF;
    SELECT string_agg(format('SELECT site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta
                                FROM ONLY %s WHERE site = $1 AND xact = $2', t.relid::regclass), ' UNION ALL ')
      INTO query FROM gundb.stream_table t
     WHERE t.relid = history
        OR t.name <> 'gundb' AND gundb.stream_id(t.name) IN (
               SELECT s.stream FROM gundb.transaction_span s WHERE s.site = author AND s.xact = begun);
    IF begun IS NOT NULL THEN
        RETURN QUERY EXECUTE query || ' ORDER BY hlc' USING author, begun;
    END IF;
END
$$;
COMMENT ON FUNCTION gundb.transaction_of(gundb.dot) IS
    'Returns the events that were committed together with an event, and that one, as far as this site has them. Reads '
    'all events of their author in these streams, and needs SELECT on the streams'' tables.';

CREATE FUNCTION gundb.table_options("table" regclass) RETURNS jsonb
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_table_options';
COMMENT ON FUNCTION gundb.table_options(regclass) IS
    'Returns the options of gundb.track_schema that hold for a table; NULL if it is not tracked. It leaves out stream, '
    'sequence and history, and shows check only to the table''s owner.';

CREATE TABLE gundb.table_rule (
    relation    regclass NOT NULL,
    name        text     NOT NULL,
    is_check    boolean  NOT NULL,
    query       text     NOT NULL,
    first_count bigint,
    last_count  bigint,
    checked     timestamptz,
    obstacle    text,
    PRIMARY KEY (relation, name, is_check)
);
COMMENT ON TABLE gundb.table_rule IS
    'The rules that are declared for tracked tables at this site, with the numbers of rows that broke them at their '
    'first and last checks. To read it, query gundb.health.';
COMMENT ON COLUMN gundb.table_rule.is_check IS 'False if the query is made from the option references or unique.';
COMMENT ON COLUMN gundb.table_rule.obstacle IS 'The reason why the last attempt gave no result.';
-- In another database, the number of a dropped table could be that of any table.
SELECT pg_catalog.pg_extension_config_dump('gundb.table_rule',
    'WHERE EXISTS (SELECT FROM pg_catalog.pg_class c WHERE c.oid = relation)');

-- ====================================================================================================================
-- gundb: a schema that travels
--
-- Dumps and steps are events of the stream gundb_schema. Each site reports its position in gundb.definition.
-- ====================================================================================================================

CREATE TABLE gundb.schema_note (
    name  text  PRIMARY KEY,
    value jsonb NOT NULL
);
COMMENT ON TABLE gundb.schema_note IS
    'Whose schema this site follows, and which steps it has run. To read it, query gundb.schema_status.';
SELECT pg_catalog.pg_extension_config_dump('gundb.schema_note', '');

CREATE FUNCTION gundb.migrate(script text, replaces integer DEFAULT NULL) RETURNS integer
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_migrate';
COMMENT ON FUNCTION gundb.migrate(text, integer) IS
    'Runs a script here, and after the commit at each site that follows this one. Returns the number of the step. The '
    'script must change only rows that still need it; wrap other changes in gundb.once. replaces: run it only at the '
    'followers that have not done this step, in its place; an empty script skips the step. Error 55000 unless this '
    'site begins tables, and 42501 unless you own all tracked tables.';

CREATE FUNCTION gundb.follow_schema(
    site text, owner text DEFAULT NULL, until integer DEFAULT NULL, options jsonb DEFAULT NULL
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_follow_schema';
COMMENT ON FUNCTION gundb.follow_schema(text, text, integer, jsonb) IS
    'Runs the steps of another site here, and first its dump if this database has no tables. That trusts the site with '
    'all that the role owner may do, which includes the rights of gundb.grant_admin. A NULL site ends it. until: the '
    'last step to run for now; 0 takes only the dump. options: {"after": 41} declares that this site has the steps up '
    'to that one. Only superusers may do this.';

CREATE FUNCTION gundb.publish_schema(dump text, step integer) RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_publish_schema';
COMMENT ON FUNCTION gundb.publish_schema(text, integer) IS
    'Sends the SQL that creates the schema to sites without tables, for gundb invite --schema. Returns false if the '
    'last dump is the same. step: the last step before the dump began; error 40001 if there is a later one.';

CREATE FUNCTION gundb.schema_states()
    RETURNS TABLE (site text, is_local boolean, follows text, step integer, state text, problem text, as_of timestamptz)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_schema_states';
COMMENT ON FUNCTION gundb.schema_states() IS 'Returns the rows of gundb.schema_status.';

CREATE VIEW gundb.schema_status AS SELECT * FROM gundb.schema_states();
COMMENT ON VIEW gundb.schema_status IS 'The step of the schema at which each site is.';
COMMENT ON COLUMN gundb.schema_status.site IS 'Name of the site.';
COMMENT ON COLUMN gundb.schema_status.is_local IS 'Whether it is this site.';
COMMENT ON COLUMN gundb.schema_status.follows IS 'The site whose steps it runs.';
COMMENT ON COLUMN gundb.schema_status.step IS 'The last step that it has done.';
COMMENT ON COLUMN gundb.schema_status.state IS 'As in gundb.migration, for its next step or else its last.';
COMMENT ON COLUMN gundb.schema_status.problem IS 'Why it fails, waits or differs.';
COMMENT ON COLUMN gundb.schema_status.as_of IS 'When the site reported that.';

CREATE FUNCTION gundb.migration_states()
    RETURNS TABLE (step integer, script text, site text, state text, problem text, as_of timestamptz)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_migration_states';
COMMENT ON FUNCTION gundb.migration_states() IS 'Returns the rows of gundb.migration.';

CREATE VIEW gundb.migration AS SELECT * FROM gundb.migration_states();
COMMENT ON VIEW gundb.migration IS 'Each step of the schema''s author, with its state at each site.';
COMMENT ON COLUMN gundb.migration.step IS 'Number of the step, in the order of commits.';
COMMENT ON COLUMN gundb.migration.script IS
    'Its statements, or those that have replaced them. NULL unless you own all tracked tables.';
COMMENT ON COLUMN gundb.migration.site IS 'Name of the site.';
COMMENT ON COLUMN gundb.migration.state IS
    'done. differs: it has run, but the tables are not like the author''s. failed: it is tried again. waiting: the '
    'site follows, and has not reported this step yet. held: it is beyond the site''s until. unknown: the site does '
    'not follow, or has not reported.';
COMMENT ON COLUMN gundb.migration.problem IS 'Why it fails, waits or differs.';
COMMENT ON COLUMN gundb.migration.as_of IS 'When the site last reported.';

CREATE OR REPLACE FUNCTION gundb.compare(peer text, timeout interval DEFAULT '10 s')
    RETURNS TABLE (kind text, name text, result text, differs_at gundb.dot, common bigint, only_here bigint, only_there bigint,
                   first_only_here gundb.dot, first_only_there gundb.dot, digest_here uuid, digest_there uuid, detail text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'gundb_compare';
COMMENT ON FUNCTION gundb.compare(text, interval) IS
    'Compares this site with a connected peer that it dials. Returns a row for each stream (kind stream), and for '
    'each view of an exchanged stream, whose definitions are compared (kind view). result: equal, differs, only here, '
    'only there, not exchanged, or dropped if one site has dropped events that the other holds. '
    'Only events that both sites have are compared: common is their number, digest_here '
    'and digest_there are their hashes. only_here and only_there count the others, such as those on their way; '
    'first_only_here and first_only_there are the first of them. differs_at: the first event that is different there, '
    'or that one site has lost.';


CREATE FUNCTION gundb.sign_of_life(name text, role text, pid integer) RETURNS timestamptz
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_sign_of_life';
COMMENT ON FUNCTION gundb.sign_of_life(text, text, integer) IS
    'Returns the last contact for a row of gundb.peer_state from shared memory. While nothing else changes, the row is '
    'written only every 15 minutes.';

COMMENT ON TABLE gundb.contact IS
    'The part of gundb.peer_state that survives a crash and a dump. last_contact may be 25 minutes behind. To read it, '
    'query gundb.peer_status.';

CREATE FUNCTION gundb.sync_obstacle(peer text) RETURNS text
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_sync_obstacle';
COMMENT ON FUNCTION gundb.sync_obstacle(text) IS
    'Returns the reason why this site lacks events of a peer that has no more to send, or NULL. For roles that may '
    'call gundb.session_greet.';

-- ====================================================================================================================
-- gundb: waiting until events are on a disk
-- ====================================================================================================================

CREATE OR REPLACE FUNCTION gundb.wait_for_flush(clock gundb.clock, peer text DEFAULT NULL, timeout interval DEFAULT '10 s')
    RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_wait_for_flush';
COMMENT ON FUNCTION gundb.wait_for_flush(gundb.clock, text, interval) IS
    'Like gundb.wait_for, but the events are also on the disk of this site, or of the peer, so that a crash does not '
    'lose them. If that server has synchronous standbys, they are on their disks too. '
    'The peer must be one that this site dials, with gundb 0.4.0 or later. Returns false on a timeout. '
    'Does not wait for a synchronous standby.';

-- ====================================================================================================================
-- gundb: whole clocks that packed epochs share, so that a large fleet does not store one for each run
-- ====================================================================================================================

CREATE TABLE gundb.epoch_baseline (
    id    bigint      NOT NULL,
    clock gundb.clock NOT NULL
);
COMMENT ON TABLE gundb.epoch_baseline IS
    'Large clocks that rows of gundb.epoch_block share. Such a row has an empty clock, and its column later begins '
    'with the difference from one of these. Duplicate rows are harmless.';
CREATE INDEX epoch_baseline_id ON gundb.epoch_baseline (id);
ALTER TABLE gundb.epoch_baseline ALTER COLUMN clock SET STATISTICS 0, REPLICA IDENTITY FULL;
SELECT pg_catalog.pg_extension_config_dump('gundb.epoch_baseline', '');

-- ====================================================================================================================
-- gundb: transfers that outlast a connection
-- ====================================================================================================================

-- Not dumped: after a restore, a transfer begins anew.
CREATE TABLE gundb.transfer (
    peer  text PRIMARY KEY,
    state text NOT NULL
);
COMMENT ON TABLE gundb.transfer IS
    'Unfinished transfers with each peer, as JSON: their progress, and the transactions whose parts are in gundb.inbox. '
    'To read it, query the check transfers of gundb.health.';

CREATE FUNCTION gundb.approve_deletion(stream text) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_approve_deletion';
COMMENT ON FUNCTION gundb.approve_deletion(text) IS
    'Ends the wait of the old events that the check retention of gundb.health announces, and confirms that the system '
    'clock is right. Returns their number. They still wait for consumers and for other sites. To keep them instead, '
    'call gundb.set_retention(stream, NULL). Error 55000 if the stream has no retention.';


CREATE OR REPLACE FUNCTION gundb.accept_gap(stream text) RETURNS timestamptz
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_accept_gap';
COMMENT ON FUNCTION gundb.accept_gap(text) IS
    'Gives up the events of a stream that this site lacks and a peer has dropped, so that the later ones can come. '
    'They are never fetched afterwards. Returns the time before which events may be missing. Error 55000 if the '
    'check retention of gundb.health reports no such events, and for three days if a peer without a retention has '
    'shown them.';


CREATE OR REPLACE FUNCTION gundb.set_retention(stream text, keep interval, kept_by text DEFAULT NULL,
                                    shrink_views boolean DEFAULT false) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_set_retention';
COMMENT ON FUNCTION gundb.set_retention(text, interval, text, boolean) IS
    'Lets this site drop the events of a stream that are older than keep, once all consumers here have read them and '
    'the peer kept_by has acknowledged them. Without kept_by, all sites that hold the stream must have acknowledged '
    'them, and they may be gone for good. keep => NULL ends that. Views then show only the events that are kept: '
    'error 55000 for a stream with views, unless shrink_views is true. The stream need not have arrived yet. A '
    'tracked table needs gundb.close_history first. A table with scopes stands for its whole group.';


CREATE OR REPLACE FUNCTION gundb.close_history("table" regclass, after interval) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_close_history';
COMMENT ON FUNCTION gundb.close_history(regclass, interval) IS
    'Makes the events of a tracked table final at all sites once they are older than after, so that nobody can revert '
    'them. This site then writes cuts, up to which sites with a retention drop the history. Drops nothing by itself. '
    'Call it at one site; the last call counts. after => NULL closes no further events. A table with scopes stands '
    'for its whole group.';


-- ====================================================================================================================
-- gundb: the versions of keys whose events were dropped
-- ====================================================================================================================

CREATE TABLE gundb.dropped_key (
    stream uuid   NOT NULL,
    entry  bigint NOT NULL,
    count  bigint NOT NULL,
    PRIMARY KEY (stream, entry)
);
COMMENT ON TABLE gundb.dropped_key IS
    'The numbers of events that this site has dropped. entry: the hash of their key, which is negative; 0 for all '
    'events of the stream; 1 for the number of keys.';
SELECT pg_catalog.pg_extension_config_dump('gundb.dropped_key', '');

CREATE FUNCTION gundb.dropped_events(stream text, key text) RETURNS bigint
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_dropped_events';
COMMENT ON FUNCTION gundb.dropped_events(text, text) IS
    'Returns the number of a key''s events that this site has dropped; NULL if that is not known, or if you may not '
    'read the stream.';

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


-- ====================================================================================================================
-- gundb: the health checks about other sites
-- ====================================================================================================================

CREATE OR REPLACE FUNCTION gundb.judge_sites("check" text, OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_sites';
COMMENT ON FUNCTION gundb.judge_sites(text) IS 'Part of gundb.health: runs the check peers, reports or transfers.';

CREATE OR REPLACE FUNCTION gundb.health_checks() RETURNS SETOF text
    LANGUAGE c IMMUTABLE PARALLEL SAFE ROWS 20 AS 'MODULE_PATHNAME', 'gundb_health_checks';
COMMENT ON FUNCTION gundb.health_checks() IS 'Returns the names of the checks of gundb.health, in their order.';


CREATE OR REPLACE FUNCTION gundb.check_health(name text, OUT status text, OUT message text, OUT what_to_do text)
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
          -- Not reported once somebody has renamed the table.
         WHERE a.made IS NULL OR EXISTS (SELECT FROM gundb.stream_table t JOIN pg_class c ON c.oid = t.relid
                                          WHERE t.name = a.name AND c.relname = a.made);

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
                            ELSE ARRAY[['To replace the original by this copy, stop the original, then run here', 'SELECT gundb.take_over();'],
                                       ['To keep both, run here', 'SELECT gundb.new_identity(''name'');']] END
          FROM gundb.standing() s;
    END CASE;
END
$$;
COMMENT ON FUNCTION gundb.server_problems(text) IS
    'Part of gundb.health: runs a check of PostgreSQL itself. A row with the status OK only has the check''s message. '
    'steps: pairs of a text and a command.';


-- ====================================================================================================================
-- gundb: the problems that the checks in 930-health.sql find
-- ====================================================================================================================

CREATE VIEW gundb.problem AS
    SELECT c."check", p.code, p.status, p.subject, p.figures,
           pg_catalog.to_timestamp(p.evidence_ms OPERATOR(pg_catalog./) 1000) AS evidence, p.message, p.steps
      FROM gundb.health_checks() c ("check")
     CROSS JOIN LATERAL pg_catalog.json_to_recordset(pg_catalog.json_object_field(gundb.health_finding(c."check"), 'problems'))
           p (code text, status text, subject text, figures jsonb, evidence_ms double precision, message text, steps jsonb);
COMMENT ON VIEW gundb.problem IS
    'The single problems from which gundb.health is rendered, for programs. A check that is OK has a row too while it '
    'has no evidence yet.';
COMMENT ON COLUMN gundb.problem."check" IS 'Name of the check in gundb.health.';
COMMENT ON COLUMN gundb.problem.code IS 'Kind of the problem, such as retention_gap. A code keeps its meaning in later versions.';
COMMENT ON COLUMN gundb.problem.status IS 'UNKNOWN, WARNING or CRITICAL.';
COMMENT ON COLUMN gundb.problem.subject IS
    'Name of the table, view, stream, site or consumer, or id of the order to forget; NULL for this site, or for several.';
COMMENT ON COLUMN gundb.problem.figures IS 'Numbers behind the message, as an object.';
COMMENT ON COLUMN gundb.problem.evidence IS 'When the facts were observed; NULL if there is no evidence.';
COMMENT ON COLUMN gundb.problem.message IS 'The facts, in sentences.';
COMMENT ON COLUMN gundb.problem.steps IS 'Advice, as an array of objects with a text, and a command or null.';

CREATE INDEX ignored_event_relation ON gundb.ignored_event (relation);
COMMENT ON TABLE gundb.ignored_event IS
    'Events that a view or a tracked table has ignored, as for a misspelt type or a missing key. After 100 rows of a '
    'relation, an id of zeros stands for all further events. gundb.health warns of those that still count.';

-- 0.4.0 has only counted the events that a query skips.
INSERT INTO gundb.ignored_event (relation, message, id)
SELECT d.relation, format('view %s has skipped events without a key, which gundb.rebuild_view finds', d.relation),
       '00000000-0000-0000-0000-000000000000'
  FROM gundb.view_definition d
 WHERE json_typeof(d.columns) = 'string' AND (SELECT sum(s.events) FROM gundb.view_skipped s WHERE s.view = d.number) > 0;

CREATE OR REPLACE FUNCTION gundb.report_peer_status(
    peer text, state text DEFAULT NULL, error text DEFAULT NULL, synced boolean DEFAULT false,
    bytes_sent bigint DEFAULT 0, bytes_received bigint DEFAULT 0, round_trip_ms double precision DEFAULT NULL,
    hello bytea DEFAULT NULL
) RETURNS void
    LANGUAGE sql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$ SELECT * FROM gundb.note_peer(peer, state, error, synced, bytes_sent, bytes_received, round_trip_ms, hello) $$;
COMMENT ON FUNCTION gundb.report_peer_status(text, text, text, boolean, bigint, bigint, double precision, bytea) IS
    'Updates gundb.peer_status for a peer that gundb run serves. Arguments that are NULL change nothing. state: '
    'connecting, connected or waiting; refused only marks the last error as one that needs an operator. synced: '
    'nothing is left to send or receive. hello: the last hello that a courier brought from the peer. Needs EXECUTE on '
    'its old name, gundb.note_peer.';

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
        guard, guard_view, import_bundle, import_sealed_bundle, invite, join, known_streams, maintain, new_identity,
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
