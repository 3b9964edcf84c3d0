-- Heads of lanes are cached: in shared memory for the next writer, and in a backend for its next read. Each block
-- changes a stream in a way that would leave a cache stale. Builds with debug assertions also compare every cached
-- head with the index.
\i include/apply.sql
SELECT gundb.create_stream('moves');
ALTER TABLE moves ADD CHECK (type <> 'Refused');
CREATE UNIQUE INDEX ON moves (key);

-- Appends an event, and returns its seq.
CREATE FUNCTION next_seq() RETURNS bigint LANGUAGE sql AS $$ INSERT INTO moves (type) VALUES ('Moved') RETURNING seq $$;
-- Compares the clock with the table. A clock is cached by the second call after a change, and used by the third.
CREATE VIEW state AS
SELECT (SELECT count(*) FROM moves) AS events,
       ARRAY(SELECT (SELECT coalesce(sum(seq), 0) FROM gundb.clock_entries(gundb.site_clock())
                      WHERE stream = gundb.stream_id('moves') AND call > 0)
               FROM generate_series(1, 3) AS call) AS in_clock,
       (SELECT count(*) FROM gundb.verify('moves')) AS damaged;

-- A commit.
INSERT INTO moves (type, key) VALUES ('Moved', 'taken');
TABLE state;
SELECT next_seq();
TABLE state;

-- A rollback. Until then the transaction's clock has its own event.
BEGIN;
SELECT next_seq();
TABLE state;
ROLLBACK;
TABLE state;
SELECT next_seq();

-- A savepoint before the lane is taken, and one after.
BEGIN;
SAVEPOINT first;
SELECT next_seq();
ROLLBACK TO first;
COMMIT;
SELECT next_seq();
BEGIN;
SELECT next_seq();
SAVEPOINT second;
SELECT next_seq();
ROLLBACK TO second;
COMMIT;
SELECT next_seq();
TABLE state;

-- Rows that are stamped and then refused or dropped, in a transaction that commits.
DO $$ BEGIN INSERT INTO moves (type) VALUES ('Refused'); EXCEPTION WHEN check_violation THEN END $$;
SELECT next_seq();
INSERT INTO moves (type, key) VALUES ('Moved', 'taken') ON CONFLICT DO NOTHING;
SELECT next_seq();
-- The head is not put back although a row was inserted, so the next writer must not find the one before.
INSERT INTO moves (type, key) VALUES ('Moved', 'free') ON CONFLICT DO NOTHING;
SELECT next_seq();
TABLE state;

-- Events of another site.
SELECT outcome FROM test_apply(delivery('[{"site": 1, "ms": 1, "type": "Moved"}]'));
TABLE state;

-- Rows that are loaded without triggers, as by pg_restore --disable-triggers.
ALTER TABLE moves DISABLE TRIGGER zz_gundb_stamp;
CREATE TEMP TABLE kept AS SELECT * FROM moves WHERE site = site(1);
ALTER TABLE moves DISABLE TRIGGER gundb_guard;
DELETE FROM moves WHERE site = site(1);
ALTER TABLE moves ENABLE ALWAYS TRIGGER gundb_guard;
TABLE state;
INSERT INTO moves TABLE kept;
ALTER TABLE moves ENABLE ALWAYS TRIGGER zz_gundb_stamp;
TABLE state;

-- The lane's last event is deleted by hand: while the guard is still disabled, and before it is enabled again.
ALTER TABLE moves DISABLE TRIGGER gundb_guard;
SELECT next_seq();
TABLE state;
DELETE FROM moves WHERE seq = 11;
TABLE state;
SELECT next_seq();
ALTER TABLE moves ENABLE ALWAYS TRIGGER gundb_guard;
SELECT next_seq();
ALTER TABLE moves DISABLE TRIGGER gundb_guard;
DELETE FROM moves WHERE seq = 12;
ALTER TABLE moves ENABLE ALWAYS TRIGGER gundb_guard;
SELECT next_seq();
TABLE state;

-- A reset, rolled back and committed.
BEGIN;
SELECT gundb.reset();
TABLE state;
ROLLBACK;
TABLE state;
SELECT next_seq();
SELECT gundb.reset();
TABLE state;
SELECT next_seq();
SELECT next_seq();

-- A stream that is dropped and created again begins new lanes.
DROP VIEW state;
SELECT gundb.drop_stream('moves');
SELECT gundb.create_stream('moves');
SELECT next_seq();
SELECT next_seq();
SELECT count(*) AS damaged FROM gundb.verify('moves');

-- A reset warns of the rows that it leaves in a tracked table.
CREATE TABLE note (id integer PRIMARY KEY);
SELECT gundb.track_table('note');
INSERT INTO note VALUES (1);
SELECT gundb.reset();
DELETE FROM note;
SELECT gundb.reset();
