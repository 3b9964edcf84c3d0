-- ====================================================================================================================
-- gundb: views that lack old events
-- ====================================================================================================================

CREATE FUNCTION gundb.partial_before(view regclass) RETURNS timestamptz
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_partial_before';
COMMENT ON FUNCTION gundb.partial_before(regclass) IS 'Returns the column partial_before of gundb.view.';
