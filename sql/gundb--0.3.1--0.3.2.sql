-- ====================================================================================================================
-- gundb 0.3.1 to 0.3.2
-- ====================================================================================================================

\echo Use "ALTER EXTENSION gundb UPDATE" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

-- include 105-shared-tables.sql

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

-- replace 140-health.sql

-- include 150-columns.sql

-- include 175-view-begin.sql

CREATE OR REPLACE VIEW gundb.view AS
    SELECT d.relation AS view, d.stream, d.key, d.columns, d.types, d.filter, d.deletes AS delete, d.strict,
           gundb.view_rows(d.relation) AS rows,
           c.skipped, c.pending,
           gundb.view_microseconds(d.relation) AS microseconds,
           CASE WHEN d.initial IS NOT NULL THEN gundb.view_reducer(d.relation) END AS reducer, d.initial, c.problem,
           coalesce((SELECT b.types FROM gundb.view_begins() b WHERE b.view = d.number), '{}') AS begin
      FROM gundb.view_definitions() d CROSS JOIN LATERAL gundb.view_counts(d.relation, d.number) c;
COMMENT ON COLUMN gundb.view.begin IS 'Event types that begin a row (gundb.set_view_begin); empty if any event does.';
