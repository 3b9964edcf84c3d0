-- ====================================================================================================================
-- gundb: events that a view or a tracked table ignores, probably by a slip of their author
-- ====================================================================================================================

CREATE TABLE gundb.ignored_event (
    relation regclass    NOT NULL,
    message  text        NOT NULL,
    id       uuid        NOT NULL,
    arrived  timestamptz NOT NULL DEFAULT pg_catalog.now()
);
ALTER TABLE gundb.ignored_event REPLICA IDENTITY FULL;
CREATE INDEX ignored_event_relation ON gundb.ignored_event (relation);
COMMENT ON TABLE gundb.ignored_event IS
    'Events that a view or a tracked table has ignored, as for a misspelt type or a missing key. After 100 rows of a '
    'relation, an id of zeros stands for all further events. gundb.health warns of those that still count.';

CREATE FUNCTION gundb.ignored_events() RETURNS SETOF gundb.ignored_event
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.ignored_events() IS
    'Returns the rows of gundb.ignored_event. Error 55P03, with the pid, while another session locks it.';
