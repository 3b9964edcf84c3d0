-- ====================================================================================================================
-- gundb: earlier states, conflicts, reverts
--
-- A row is a function of its events, so an earlier state is computed from the events that were known then. Nothing is
-- stored for it.
-- ====================================================================================================================

-- Epochs tell when the events of other sites arrived.
CREATE INDEX epoch_since ON gundb.epoch (since, number) WHERE since IS NOT NULL;

CREATE FUNCTION gundb.clock_at(at timestamptz) RETURNS gundb.clock
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_clock_at';
COMMENT ON FUNCTION gundb.clock_at(timestamptz) IS
    'Returns the clock of what this site knew at a time: its own events up to then, and what it had received from '
    'other sites. Events that it no longer has do not count. For a time in the future, returns the clock of '
    'everything. Takes two index lookups for each lane, or a binary search.';

CREATE FUNCTION gundb.moment_at(at timestamptz) RETURNS timestamptz
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_moment_at';
COMMENT ON FUNCTION gundb.moment_at(timestamptz) IS
    'Returns the time to which gundb.clock_at(at) and gundb.view_at(..., at => at) round the arrival of other sites'' '
    'events: at itself or less than a minute before it, and less than an hour before it if that is more than 30 days '
    'ago. This site''s own events always count up to the time itself. Takes four index lookups.';

CREATE FUNCTION gundb.view_at(
    view anyelement, at timestamptz DEFAULT NULL, clock gundb.clock DEFAULT NULL, key text DEFAULT NULL
) RETURNS SETOF anyelement
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_view_at';
COMMENT ON FUNCTION gundb.view_at(anyelement, timestamptz, gundb.clock, text) IS
    'Returns a view as it was: SELECT * FROM gundb.view_at(NULL::stock, at => ''...''). at: from the events that this '
    'site had at this time. clock: from the events that this clock covers. Without either, from all events. key: only '
    'the row of this key. Columns that you added to the table are NULL. Needs SELECT on it. Reads the whole stream, '
    'or the events of the key.';

CREATE FUNCTION gundb.view_history(view regclass, key text)
    RETURNS TABLE (dot gundb.dot, hlc gundb.hlc, type text, id uuid, "row" jsonb)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_view_history';
COMMENT ON FUNCTION gundb.view_history(regclass, text) IS
    'Returns the history of a row, oldest first: each event that changed it, and the row after that, or NULL if there '
    'was none. Sites with the same events return the same history. Needs SELECT on the view''s table and on the '
    'stream''s.';

CREATE FUNCTION gundb.view_digest(view regclass) RETURNS uuid
    LANGUAGE c STABLE PARALLEL UNSAFE
    SET "DateStyle" = 'ISO, YMD' SET "TimeZone" = 'UTC'
    AS 'MODULE_PATHNAME', 'gundb_view_digest';
COMMENT ON FUNCTION gundb.view_digest(regclass) IS
    'Returns a hash of a view''s rows. It is the same at two sites that define the view alike and have the same '
    'events. Columns that you added do not count. Reads and sorts the whole view. Needs SELECT on its table.';

-- --------------------------------------------------------------------------------------------------------------------
-- Conflicts
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.conflicts(view regclass, key text DEFAULT NULL)
    RETURNS TABLE (key text, "column" text, winner gundb.dot, winner_value text, other gundb.dot, other_value text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_conflicts';
COMMENT ON FUNCTION gundb.conflicts(regclass, text) IS
    'Returns conflicts in the lww columns of a view: values that lost against another one although neither author had '
    'seen the other''s write. A write whose author has seen both ends the conflict. key: only of this key. Reads the '
    'events of the keys that were written concurrently; the whole stream if the view''s key is not the event''s, or '
    'until gundb.review_conflicts has seen the view. Needs SELECT on the view''s table and on the stream''s.';

CREATE FUNCTION gundb.delete_conflicts(view regclass, key text DEFAULT NULL)
    RETURNS TABLE (key text, event gundb.dot, "delete" gundb.dot)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_delete_conflicts';
COMMENT ON FUNCTION gundb.delete_conflicts(regclass, text) IS
    'Returns rows of a view that one author deleted while another, who had not seen that, changed them. Such a row '
    'stays, without the events that the delete had seen. To end the conflict, append an event that writes the whole '
    'row, or delete it again. key: only of this key. Cost and rights are as for gundb.conflicts.';

CREATE FUNCTION gundb.id_conflicts(stream text) RETURNS TABLE (id uuid, dots gundb.dot[])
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

CREATE VIEW gundb.conflict AS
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

-- --------------------------------------------------------------------------------------------------------------------
-- Reverts
-- --------------------------------------------------------------------------------------------------------------------

CREATE TABLE gundb.reverting (
    stream text NOT NULL
);
COMMENT ON TABLE gundb.reverting IS
    'Streams that have views and contain reverts. In other streams, gundb does not look for reverts. Duplicate rows '
    'are harmless.';
SELECT pg_catalog.pg_extension_config_dump('gundb.reverting', '');

CREATE FUNCTION gundb.revert(stream text, ids uuid[]) RETURNS TABLE (dot gundb.dot, id uuid, reverts uuid)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revert';
COMMENT ON FUNCTION gundb.revert(text, uuid[]) IS
    'Reverts events, given by their ids: views then show what they would without them, here and at every site that '
    'the reverts reach. Appends an event gundb.Reverted for each, with the id in meta.reverts, and returns these. '
    'Reverts can be reverted too. If an event is unknown or already reverted, raises an error and reverts none. Needs '
    'SELECT and INSERT on the stream''s table.';
CREATE FUNCTION gundb.revert(event anyelement) RETURNS gundb.dot
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revert_event';
COMMENT ON FUNCTION gundb.revert(anyelement) IS
    'Reverts one event, and returns the dot of the revert. event: a row of a stream''s table or of gundb.event, or a '
    'dot. For many events, gundb.revert(stream, ids) is faster.';
