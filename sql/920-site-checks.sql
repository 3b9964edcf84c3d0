-- ====================================================================================================================
-- gundb: the health checks about other sites
-- ====================================================================================================================

CREATE FUNCTION gundb.judge_sites("check" text, OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_sites';
COMMENT ON FUNCTION gundb.judge_sites(text) IS 'Part of gundb.health: runs the check peers, reports or transfers.';
