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

-- replace 140-health.sql

-- include 150-columns.sql

-- include 180-forget.sql

-- ANALYZE no longer replaces the samples of these columns.
DELETE FROM pg_catalog.pg_statistic s
 USING pg_catalog.pg_attribute a JOIN pg_catalog.pg_class c ON c.oid = a.attrelid
 WHERE (s.starelid, s.staattnum) = (a.attrelid, a.attnum) AND a.attstattarget = 0
   AND c.relnamespace = 'gundb'::pg_catalog.regnamespace;

-- include 185-upcasts.sql

-- include 190-trust.sql

-- replace 195-site-list.sql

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
