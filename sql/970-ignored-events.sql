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
