-- ====================================================================================================================
-- gundb: the rules of the health checks that edge nodes share
-- ====================================================================================================================

CREATE FUNCTION gundb.judge_health(facts json, OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_judge_health';
COMMENT ON FUNCTION gundb.judge_health(json) IS 'Part of gundb.health: judges the facts of one check.';
