-- ====================================================================================================================
-- gundb: the problems that the checks in 930-health.sql find
-- ====================================================================================================================

CREATE VIEW gundb.problem AS
    SELECT c."check", p.code, p.status, p.subject, p.figures,
           pg_catalog.to_timestamp(p.evidence_ms OPERATOR(pg_catalog./) 1000) AS evidence, p.message, p.steps
      FROM gundb.health_checks() c ("check")
     CROSS JOIN LATERAL pg_catalog.json_to_recordset(pg_catalog.json_object_field(gundb.health_finding(c."check"), 'problems'))
           p (code text, status text, subject text, figures jsonb, evidence_ms double precision, message text, steps jsonb);
COMMENT ON VIEW gundb.problem IS
    'The single problems from which gundb.health is rendered, for programs. A check that is OK has a row too while it '
    'has no evidence yet.';
COMMENT ON COLUMN gundb.problem."check" IS 'Name of the check in gundb.health.';
COMMENT ON COLUMN gundb.problem.code IS 'Kind of the problem, such as retention_gap. A code keeps its meaning in later versions.';
COMMENT ON COLUMN gundb.problem.status IS 'UNKNOWN, WARNING or CRITICAL.';
COMMENT ON COLUMN gundb.problem.subject IS
    'Name of the table, view, stream, site or consumer, or id of the order to forget; NULL for this site, or for several.';
COMMENT ON COLUMN gundb.problem.figures IS 'Numbers behind the message, as an object.';
COMMENT ON COLUMN gundb.problem.evidence IS 'When the facts were observed; NULL if there is no evidence.';
COMMENT ON COLUMN gundb.problem.message IS 'The facts, in sentences.';
COMMENT ON COLUMN gundb.problem.steps IS 'Advice, as an array of objects with a text, and a command or null.';
