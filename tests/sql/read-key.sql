-- read(key => ...) takes the key's events from the index, and returns them in the order of a read without a key.
\i include/apply.sql
SELECT gundb.create_stream('moves'), gundb.create_stream('notes');
-- The first event of the key is in a transaction that ends after the second.
SELECT count(*) FROM test_apply(delivery((
    SELECT '[{"site": 1, "xact": 1, "ms": 1, "type": "Second", "key": "k"}]' || jsonb_agg(jsonb_build_object('site', 1, 'xact', 1, 'ms', 2 * n, 'type', 'Other'))
           || '[{"site": 2, "ms": 71, "type": "First", "key": "k"}, {"site": 2, "ms": 75, "type": "Third", "key": "k"}]'
      FROM generate_series(1, 37) AS n)));
INSERT INTO moves (type, key) SELECT 'Other', 'o' || n % 2 FROM generate_series(1, 3000) AS n;
INSERT INTO notes (type, key) SELECT 'Other', 'o' || n % 2 FROM generate_series(1, 1500) AS n;
BEGIN;
INSERT INTO moves (type, key) VALUES ('Fourth', 'k'), ('Other', NULL), ('Fifth', 'k'), ('Other', NULL);
INSERT INTO notes (type) VALUES ('Last');
COMMIT;
INSERT INTO notes (type, key) VALUES ('Sixth', 'k');

BEGIN;
SELECT seq_tup_read + idx_tup_fetch AS before FROM pg_stat_xact_user_tables WHERE relname = 'moves' \gset
SELECT type FROM gundb.read('moves', key => 'k');
SELECT seq_tup_read + idx_tup_fetch - :before < 100 AS fetches_few FROM pg_stat_xact_user_tables WHERE relname = 'moves';
COMMIT;
SELECT type FROM gundb.read('moves', key => 'k', types => '{Fifth, First}');
SELECT count(*) FROM gundb.read('moves', key => 'nobody');
-- Page by page, over both streams. next covers the whole of each returned transaction.
WITH RECURSIVE page (number, types, next) AS (
    SELECT 0, NULL::text, '{}'::gundb.clock
    UNION ALL
    SELECT number + 1, r.* FROM page, LATERAL (
        SELECT string_agg(type, ','), (array_agg(r.next))[1] FROM gundb.read(after => page.next, max => 1, key => 'k') r HAVING count(*) > 0) AS r)
SELECT types, (SELECT count(*) FROM gundb.read(after => page.next, max => NULL) r WHERE r.xact IN (SELECT xact FROM gundb.event WHERE type = ANY (string_to_array(types, ',')))) AS uncovered
  FROM page WHERE number > 0 ORDER BY number;
-- A key with many events, and a stream without the index, are read from the lanes.
SELECT count(*) FROM gundb.read('moves', max => 10, key => 'o1');
SELECT format('DROP INDEX %s', indexrelid::regclass) AS dropping FROM pg_index WHERE indrelid = 'moves'::regclass AND indpred IS NOT NULL \gset
:dropping;
SELECT type FROM gundb.read('moves', key => 'k');
SELECT version FROM gundb.append('moves', 'Seventh', key => 'k', expected_version => 5);

-- Row security applies.
CREATE ROLE regress_read_key_clerk;
GRANT SELECT ON notes TO regress_read_key_clerk;
INSERT INTO notes (type, key) SELECT CASE n WHEN 70 THEN 'Shown' ELSE 'Hidden' END, 'k' FROM generate_series(1, 70) AS n;
ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
CREATE POLICY shown ON notes USING (type = 'Shown');
SET ROLE regress_read_key_clerk;
SELECT type FROM gundb.read('notes', max => 10, key => 'k');
RESET ROLE;
DROP OWNED BY regress_read_key_clerk;
DROP ROLE regress_read_key_clerk;
