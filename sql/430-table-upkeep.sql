-- ====================================================================================================================
-- gundb: the upkeep of tracked tables
-- ====================================================================================================================

-- --------------------------------------------------------------------------------------------------------------------
-- Events that are written by a deferred trigger
-- --------------------------------------------------------------------------------------------------------------------

CREATE UNLOGGED TABLE gundb.commit_request ();
COMMENT ON TABLE gundb.commit_request IS
    'Always empty. A transaction that changes a tracked table whose history has triggers or views inserts a row, to '
    'make gundb.write_events fire before it commits.';

CREATE FUNCTION gundb.write_events() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_write_events';
COMMENT ON FUNCTION gundb.write_events() IS
    'Trigger function of gundb.commit_request. Writes the changes of tracked tables as events.';

CREATE CONSTRAINT TRIGGER write_events AFTER INSERT ON gundb.commit_request DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION gundb.write_events();
ALTER TABLE gundb.commit_request ENABLE ALWAYS TRIGGER write_events;

-- --------------------------------------------------------------------------------------------------------------------
-- The state of tables at this site
-- --------------------------------------------------------------------------------------------------------------------

-- A column may have several rows, so that nobody waits for another's.
CREATE TABLE gundb.table_column (
    stream     text    NOT NULL,
    property   text    NOT NULL,
    first      text,
    exclusions integer NOT NULL
);
CREATE INDEX table_column_stream ON gundb.table_column (stream);
ALTER TABLE gundb.table_column REPLICA IDENTITY FULL;
COMMENT ON TABLE gundb.table_column IS
    'The columns that tracked tables have or had here, each with the first value and the number of exclusions under '
    'which its rows were written. If the definitions give others by now, the worker writes the column again. '
    'An empty property says that the table was dropped.';
SELECT pg_catalog.pg_extension_config_dump('gundb.table_column', '');

CREATE UNLOGGED TABLE gundb.table_failure (
    relation oid  NOT NULL,
    message  text NOT NULL
);
ALTER TABLE gundb.table_failure ALTER COLUMN message SET STATISTICS 0;
COMMENT ON TABLE gundb.table_failure IS
    'Errors that keep the worker from the upkeep of tracked tables. To read it, query gundb.health.';

-- --------------------------------------------------------------------------------------------------------------------
-- Row security
-- --------------------------------------------------------------------------------------------------------------------

-- A scan of a parent ignores the policies of its children.
ALTER TABLE gundb.event ENABLE ROW LEVEL SECURITY;
CREATE POLICY unrestricted_streams ON gundb.event USING (NOT pg_catalog.row_security_active(tableoid));
