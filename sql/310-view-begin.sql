-- ====================================================================================================================
-- gundb: event types that begin the rows of a view
-- ====================================================================================================================

CREATE TABLE gundb.view_begin (
    view  integer PRIMARY KEY,
    types text[]  NOT NULL
);
COMMENT ON TABLE gundb.view_begin IS
    'Event types that begin a row, for the views that have any, by their numbers. To read it, query gundb.view.';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_begin', '');

CREATE FUNCTION gundb.view_begins() RETURNS SETOF gundb.view_begin
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.view_begins() IS
    'Returns the rows of gundb.view_begin. Error 55P03, with the pid, while another session locks it.';

CREATE FUNCTION gundb.set_view_begin(view regclass, begin text[]) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_set_view_begin';
COMMENT ON FUNCTION gundb.set_view_begin(regclass, text[]) IS
    'Sets the event types that begin a row of a view. Other events then count only while an event of these types that '
    'they knew of is not deleted, so deletes win ("Views and folds" in the manual). begin: the types; with an empty '
    'array any event makes a row, as in a new view. If the types change, the view is computed again, as by '
    'gundb.rebuild_view. Only the owner of its table may do this.';
