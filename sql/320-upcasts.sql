-- ====================================================================================================================
-- gundb: upcasts
-- ====================================================================================================================

CREATE TABLE gundb.view_upcast (
    view    integer PRIMARY KEY,
    upcasts text[]  NOT NULL
);
COMMENT ON TABLE gundb.view_upcast IS 'Upcasts that views were built with, for the views that have any, by their numbers.';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_upcast', '');

CREATE FUNCTION gundb.define_upcast(stream text, type text, version integer, mapping jsonb) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_define_upcast';
COMMENT ON FUNCTION gundb.define_upcast(text, text, integer, jsonb) IS
    'Makes views, reads and consumers at all sites see old events of a type in a new form. Stored events do not '
    'change. version: the version of the type that the upcast leads to; upcasts apply in this order, and defining one '
    'again replaces it. mapping: an array of rules that rename, move, default, drop or convert ("Change the form of '
    'events" in the manual); an empty one withdraws the upcast. Rebuilds the stream''s views, as gundb.rebuild_view '
    'does. If the upcast exists already, only raises a notice. The caller must own the stream''s table and be allowed '
    'to call gundb.define_event. Error 22023 for an invalid mapping, 42809 for the stream of a tracked table.';

CREATE FUNCTION gundb.upcasts(stream text) RETURNS TABLE (type text, version integer, mapping jsonb)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_upcasts';
COMMENT ON FUNCTION gundb.upcasts(text) IS 'Returns the upcasts that apply to a stream, ordered by type and version.';

CREATE FUNCTION gundb.upcast(stream text, type text, data jsonb) RETURNS jsonb
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_upcast';
COMMENT ON FUNCTION gundb.upcast(text, text, jsonb) IS
    'Returns the data of an event in its new form, for queries and triggers on a stream''s table.';

CREATE FUNCTION gundb.outdated_views() RETURNS SETOF regclass
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_outdated_views';
COMMENT ON FUNCTION gundb.outdated_views() IS
    'Returns the views that do not use the current upcasts of their streams yet. The worker rebuilds them, and so does '
    'gundb.rebuild_view. Error 55P03, with the pid, while another session locks the definitions.';
