-- A member of pg_monitor sees what waits, but keys and values only of streams that it may read.
SET client_min_messages = error;
CREATE ROLE gundb_watcher IN ROLE pg_monitor;
SELECT gundb.create_stream('visits'), gundb.create_stream('bills');
SELECT gundb.create_view('totals', 'visits', '{"n": {"fold": "sum", "value": "n"}}');
INSERT INTO visits (type, key, data) VALUES ('Seen', 'secret key', '{"n": "secret value"}');
-- The other kinds are planted, with the same event.
BEGIN;
INSERT INTO gundb.view_late (view, key, shown, dot, again, reason, sqlstate)
SELECT view, '\x00', 'secret key', dot, false, 'secret value', '23514' FROM gundb.view_pending;
INSERT INTO gundb.table_late (relation, key, hlc, dot, reason, sqlstate, since, tries)
SELECT 'totals', 'secret key', v.hlc, p.dot, 'secret value', '23514', now(), 1 FROM gundb.view_pending p, visits v;
INSERT INTO gundb.forget_due (dot, stream, id, is_order, reason, sqlstate)
SELECT dot, gundb.stream_of(dot), gen_random_uuid(), false, 'secret value', '23514' FROM gundb.view_pending;
INSERT INTO gundb.staged (site, run, xact, greatest, dot, kind, reason, sqlstate, tries, document)
SELECT v.site, t.tries, v.hlc, v.hlc, p.dot, t.kind, t.reason, '23514', t.tries,
       jsonb_build_object('events', (SELECT coalesce(jsonb_agg(jsonb_build_object('stream', gundb.stream_id(s))), '[]') FROM unnest(t.streams) s))
  FROM gundb.view_pending p, visits v,
       (VALUES (1, 'table', 'secret value of one stream', '{visits}'::text[]), (2, 'table', 'secret value of two streams', '{visits,bills}'),
               (3, 'table', 'secret value of a large transaction', '{}'), (4, 'time', 'too far ahead', '{visits}')) t (tries, kind, reason, streams);
PREPARE waits AS SELECT kind, view, key, reason, sqlstate, event_stream FROM gundb.pending ORDER BY kind, tries;
EXECUTE waits;
SET ROLE gundb_watcher;
EXECUTE waits;
SELECT count(*) AS entries, count(*) FILTER (WHERE p::text LIKE '%secret%') AS with_values FROM gundb.pending_rows() p;
RESET ROLE;
GRANT SELECT ON visits TO gundb_watcher;
SET ROLE gundb_watcher;
EXECUTE waits;
RESET ROLE;
ALTER TABLE visits ENABLE ROW LEVEL SECURITY;
SET ROLE gundb_watcher;
SELECT count(*) AS entries, count(*) FILTER (WHERE p::text LIKE '%secret%') AS with_values FROM gundb.pending p;
RESET ROLE;
-- The owner of a view sees its entries whole.
ALTER TABLE totals OWNER TO gundb_watcher;
SET ROLE gundb_watcher;
SELECT kind, key FROM gundb.pending p WHERE p::text LIKE '%secret%' ORDER BY kind;
ROLLBACK;

-- The same goes for health: keys of rows that differ, and errors of the worker.
CREATE TABLE patient (name text PRIMARY KEY, age integer);
SELECT FROM gundb.track_table('patient');
INSERT INTO patient VALUES ('secret key', 1);
BEGIN;
UPDATE pg_trigger SET tgenabled = 'D' WHERE tgrelid = 'patient'::regclass;
UPDATE pg_class SET relname = relname WHERE oid = 'patient'::regclass;
UPDATE patient SET age = 2;
UPDATE pg_trigger SET tgenabled = 'A' WHERE tgrelid = 'patient'::regclass;
UPDATE pg_class SET relname = relname WHERE oid = 'patient'::regclass;
COMMIT;
SELECT differing FROM gundb.self_check('patient');
BEGIN;
INSERT INTO gundb.table_failure VALUES ('patient'::regclass, 'secret value');
PREPARE quoted AS SELECT "check", status, message LIKE '%secret%' AS quotes FROM gundb.health
                   WHERE "check" IN ('tables', 'self_check') ORDER BY 1;
SET ROLE gundb_watcher;
EXECUTE quoted;
RESET ROLE;
GRANT SELECT ON patient TO gundb_watcher;
SET ROLE gundb_watcher;
EXECUTE quoted;
ROLLBACK;
DROP ROLE gundb_watcher;
