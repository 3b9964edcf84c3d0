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
REVOKE ALL ON FUNCTION gundb.write_events() FROM PUBLIC;

CREATE CONSTRAINT TRIGGER write_events AFTER INSERT ON gundb.commit_request DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION gundb.write_events();
ALTER TABLE gundb.commit_request ENABLE ALWAYS TRIGGER write_events;

-- --------------------------------------------------------------------------------------------------------------------
-- Row security
-- --------------------------------------------------------------------------------------------------------------------

-- A scan of a parent ignores the policies of its children.
ALTER TABLE gundb.event ENABLE ROW LEVEL SECURITY;
CREATE POLICY unrestricted_streams ON gundb.event USING (NOT pg_catalog.row_security_active(tableoid));
