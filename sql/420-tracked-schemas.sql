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
    'Tracks the tables of a schema. Run it at each site that does not follow the schema, and again after each '
    'migration. The first site to call it begins tables; the others join them, or wait until they have come, and then '
    'the worker joins. Returns a row for each table. result: tracked, joined, already, local, waits or refused; why: '
    'the reason, and warnings; fix: SQL that removes the reason, if there is any. skip: names of tables that stay '
    'local, with * as a wildcard, besides those of gundb.why_local; NULL keeps this site''s list, or takes that of the '
    'first site. dry_run: changes nothing, and tells the size of large histories from a sample of rows. strict: fails, '
    'and tracks nothing, if any table is refused. begins: true makes this site the one that begins tables, false never '
    'does. theirs: as for gundb.track_table_with. tables: only these, even if they are skipped or local. options: by '
    'table, or under * for each, as in {"product": {"sum": ["on_hand"]}}; also exclude, stream, sequence, clash, keys, '
    'sites, sequences, series, range, quiet, tied, home, home_columns, references, unique, check, history, scope, '
    'group, parent and by. An option that a call omits stays.';

CREATE FUNCTION gundb.why_local("table" text, columns text[] DEFAULT '{}') RETURNS text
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
