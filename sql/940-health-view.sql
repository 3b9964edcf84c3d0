-- ====================================================================================================================
-- gundb: the view of the checks in 930-health.sql
-- ====================================================================================================================

CREATE VIEW gundb.health AS
    SELECT c."check", h.status, h.message COLLATE pg_catalog."C" AS message, h.what_to_do
      FROM gundb.health_checks() c ("check") CROSS JOIN LATERAL gundb.check_health(c."check") h;
COMMENT ON VIEW gundb.health IS 'Checks of this site: what is wrong, and what to do about it.';
