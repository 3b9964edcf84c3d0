-- ====================================================================================================================
-- gundb 0.3.4 to 0.4.0
-- ====================================================================================================================

\echo Use "ALTER EXTENSION gundb UPDATE" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

-- include 168-tracked-schemas.sql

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

-- include 165-table-upkeep.sql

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

-- include 260-self-check.sql

-- replace 140-health.sql

-- include 106-clashes.sql

-- replace 107-orphans.sql

-- include 108-setval.sql

-- include 150-columns.sql

-- Keys whose only conflicts are of the kinds same and twice have no notes, so the worker must search again.
DELETE FROM gundb.contested_search WHERE view = 0;

-- Makes the worker look at everything again.
SELECT gundb.check_loading();
