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
