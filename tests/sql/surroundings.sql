-- Streams in typical databases: clients with other encodings, event triggers, row-level security, and schemas restored
-- without data.
\i include/attempt.sql
SELECT gundb.create_stream('moves');
SELECT gundb.create_view('stock', 'moves', '{"total": {"fold": "sum", "value": "n"}}');

-- The client's encoding lacks some letters. A notice must not make the append fail, and an error keeps its SQLSTATE.
SET client_encoding = 'LATIN1';
INSERT INTO moves (type, key, data) VALUES ('Moved', 'a', jsonb_build_object('n', repeat('abc ', 40)));
INSERT INTO moves (type, key, data) VALUES ('Moved', 'a', '{"n": "5 \u20ac"}');
INSERT INTO moves (id, type, key, data) VALUES ('018f3c5e-7a1b-7c3d-9e4f-5a6b7c8d9e10', 'Moved', 'a', '{"n": 1}');
\set VERBOSITY sqlstate
INSERT INTO moves (id, type, key, data) VALUES ('018f3c5e-7a1b-7c3d-9e4f-5a6b7c8d9e10', 'Moved', 'a', '{"n": 1}');
\set VERBOSITY default
RESET client_encoding;
SELECT count(*) FROM moves;

-- A "last changed" column is common, so a stamp can be read as a time.
SELECT gundb.create_view('touched', 'moves', '{"changed": {"fold": "max", "value": "@hlc", "type": "timestamptz"}}');
SELECT t.key, t.changed = (SELECT max(m.hlc)::timestamptz FROM moves m WHERE m.key = t.key) AS is_the_last FROM touched t;

-- An event trigger that appends an event for each dropped object, even if that is the stream's own view.
CREATE FUNCTION tell() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM gundb.append('moves', 'Dropped', key => tg_tag); END $$;
CREATE EVENT TRIGGER tell ON sql_drop EXECUTE FUNCTION tell();
ALTER EVENT TRIGGER tell ENABLE ALWAYS;
SELECT gundb.drop_view('touched');
SELECT gundb.drop_view('stock');
DROP EVENT TRIGGER tell;
SELECT type, key FROM moves WHERE type = 'Dropped';
SELECT * FROM gundb.verify();

-- Events hidden by row-level security still count.
CREATE ROLE gundb_bound;
GRANT SELECT ON moves TO gundb_bound;
ALTER TABLE moves ENABLE ROW LEVEL SECURITY;
CREATE POLICY dropped ON moves USING (type = 'Dropped');
SET ROLE gundb_bound;
SELECT * FROM pg_temp.attempt('SELECT gundb.verify(''moves'')');
SELECT * FROM gundb.verify();
RESET ROLE;
ALTER TABLE moves DISABLE ROW LEVEL SECURITY;
DROP OWNED BY gundb_bound;
DROP ROLE gundb_bound;

-- After a restore of the schema without data, the views' tables exist without their definitions.
SELECT gundb.create_view('stock', 'moves', '{"total": {"fold": "sum", "value": "n"}}');
DELETE FROM gundb.view_definition;
SELECT status, message, what_to_do FROM gundb.health WHERE "check" = 'views';
SELECT * FROM pg_temp.attempt($$SELECT gundb.create_view('stock', 'moves', '{}')$$);
DROP TABLE stock;
SELECT status, message FROM gundb.health WHERE "check" = 'views';
SELECT gundb.create_view('stock', 'moves', '{"events": {"fold": "count"}}');
SELECT * FROM stock ORDER BY key;

-- The session's output format of times does not affect the rows.
SELECT gundb.create_view('times', 'moves', '{"at": {"fold": "max", "value": "@hlc", "type": "timestamptz"}}');
SET TimeZone = 'Asia/Kolkata';
SET DateStyle = 'SQL, DMY';
SELECT * FROM gundb.check_view('times');
RESET TimeZone;
RESET DateStyle;

-- A stream that is dropped and created again stays closed.
SELECT gundb.create_stream('ledger', closed => true);
SELECT gundb.define_event('ledger', 'Booked', NULL);
SELECT gundb.drop_stream('ledger');
SELECT gundb.create_stream('ledger');
SELECT closed FROM gundb.stream WHERE name = 'ledger';
SELECT state, answer FROM pg_temp.attempt('INSERT INTO ledger (type) VALUES (''Boked'')');
