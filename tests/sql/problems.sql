-- gundb.problem: the codes, subjects, figures and steps behind gundb.health.
\pset format unaligned
CREATE VIEW shown AS
    SELECT "check", code, status, subject, figures, evidence > now() - interval '1 hour' AS is_recent,
           jsonb_path_query_array(steps, '$.command ? (@ != null)') AS commands
      FROM gundb.problem WHERE "check" NOT IN ('worker', 'durability');
TABLE shown;

-- A check without evidence is OK, since nobody needs to act, but has a problem that says so.
CREATE TABLE bed (id int PRIMARY KEY);
SELECT gundb.track_schema('public') IS NULL;
SELECT status FROM gundb.check_health('self_check');
TABLE shown;
SELECT count(*) FROM gundb.self_check();
TABLE shown;

-- Checks in SQL and in the library.
SELECT gundb.create_stream('moves'), gundb.create_consumer('mail', 'moves'), gundb.watch_consumer('mail', overdue => '0');
INSERT INTO moves (type) VALUES ('Moved'), ('Moved');
ALTER TABLE moves DISABLE TRIGGER gundb_guard;
CREATE TABLE ward (id int PRIMARY KEY);
TABLE shown;

-- Each row of gundb.health has the worst status of its problems, and their messages.
SELECT h."check" FROM gundb.health h LEFT JOIN gundb.problem p USING ("check")
 WHERE h."check" <> 'worker' AND (h.status <> coalesce(p.status, 'OK') OR strpos(h.message, p.message) = 0);
ALTER TABLE moves ENABLE ALWAYS TRIGGER gundb_guard;

-- A check that fails is unknown, and the others go on.
CREATE ROLE regress_problems IN ROLE pg_monitor;
REVOKE EXECUTE ON FUNCTION gundb.standing() FROM pg_monitor;
SET ROLE regress_problems;
SELECT "check", status, evidence, message FROM gundb.problem WHERE code = 'check_failed';
RESET ROLE;
DROP ROLE regress_problems;

SELECT gundb.health_finding(NULL) IS NULL AS of_null;
SELECT gundb.health_finding('moon');
