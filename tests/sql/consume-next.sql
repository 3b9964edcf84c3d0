-- consume_next, which splits transactions, and the warning of consume under a LIMIT.
\i include/attempt.sql
\i include/apply.sql
SELECT gundb.create_stream('moves'), gundb.create_stream('notes');
SELECT gundb.create_consumer('mail', 'moves');
INSERT INTO moves (type) VALUES ('A'), ('B'), ('C');
INSERT INTO moves (type) VALUES ('D'), ('E');

-- ---------------------------------------------------------------------------------------------------------------------
-- At most max events
-- ---------------------------------------------------------------------------------------------------------------------

SELECT type, at = hlc::timestamptz AS is_time, tries FROM gundb.consume_next('mail');
SELECT lag FROM gundb.consumer;
BEGIN;
SELECT type, gundb.events_after('moves', next) AS events_left FROM gundb.consume_next('mail', 3);
ROLLBACK;
-- consume goes on inside the transaction.
SELECT type FROM gundb.consume('mail', 1);
SELECT type FROM gundb.consume_next('mail', NULL);
SELECT type FROM gundb.consume_next('mail', 5, '10 ms');
SELECT type FROM gundb.consume_next('mail', 5, '10 ms');
SELECT a.state, a.answer FROM (VALUES ($$SELECT gundb.consume_next('mail', 0)$$), ($$SELECT gundb.consume_next(NULL)$$), ($$SELECT gundb.consume_next('male')$$),
    ($$SELECT gundb.consume_next('mail', 1, '-1 s')$$)) AS v (statement), pg_temp.attempt(statement) AS a;

-- ---------------------------------------------------------------------------------------------------------------------
-- Large transactions
-- ---------------------------------------------------------------------------------------------------------------------

-- One that ends after a smaller one of another site, although it begins before; one over two streams.
SELECT count(*) FROM test_apply(delivery((
    SELECT jsonb_agg(jsonb_build_object('site', 1, 'xact', 2, 'ms', 2 * n, 'type', 'Long')) || '[{"site": 2, "ms": 301, "type": "Short"}]'
      FROM generate_series(1, 200) AS n)));
DO $$ BEGIN FOR n IN 1..150 LOOP INSERT INTO moves (type) VALUES ('Wide'); INSERT INTO notes (type) VALUES ('Wide'), ('Other'); END LOOP; END $$;
CREATE FUNCTION one_by_one(consumer text, max integer) RETURNS uuid[] LANGUAGE plpgsql AS $$
DECLARE
    ids uuid[] := '{}';
    page uuid[];
BEGIN
    LOOP
        page := ARRAY(SELECT id FROM gundb.consume_next(consumer, max));
        ASSERT cardinality(page) <= max;
        EXIT WHEN page = '{}';
        ids := ids || page;
    END LOOP;
    RETURN ids;
END
$$;
-- The order is that of read.
SELECT gundb.create_consumer('ones'), gundb.create_consumer('sevens', types => '{Wide, Long, Short}');
SELECT one_by_one('ones', 1) = ARRAY(SELECT id FROM gundb.read(max => NULL)) AS is_same;
SELECT one_by_one('sevens', 7) = ARRAY(SELECT id FROM gundb.read(max => NULL, types => '{Wide, Long, Short}')) AS is_same;
-- A call does not fetch the whole transaction.
SELECT gundb.seek_consumer('mail', 'end');
INSERT INTO moves (type) SELECT 'Bulk' FROM generate_series(1, 5000);
BEGIN;
SELECT seq_tup_read + idx_tup_fetch AS before FROM pg_stat_xact_user_tables WHERE relname = 'moves' \gset
SELECT type FROM gundb.consume_next('mail');
SELECT seq_tup_read + idx_tup_fetch - :before < 500 AS fetches_few FROM pg_stat_xact_user_tables WHERE relname = 'moves';
COMMIT;
-- It goes on behind more copies than it fetches at once.
SELECT gundb.seek_consumer('mail', 'end');
SELECT count(*) FROM test_apply(delivery((
    SELECT jsonb_agg(jsonb_build_object('site', 3, 'xact', 1, 'ms', n, 'type', type, 'id', id) ORDER BY n) || '[{"site": 3, "xact": 1, "ms": 999, "type": "New"}]'
      FROM (SELECT row_number() OVER () AS n, type, id FROM moves WHERE type = 'Bulk' LIMIT 150) AS e)));
SELECT type FROM gundb.consume_next('mail');

-- ---------------------------------------------------------------------------------------------------------------------
-- consume warns if a LIMIT drops events
-- ---------------------------------------------------------------------------------------------------------------------

SELECT gundb.create_consumer('few', 'moves', '{A, B, C}');
CREATE TABLE done (type text);
BEGIN;
SAVEPOINT start;
SELECT type FROM gundb.consume('few') LIMIT 1;
ROLLBACK TO start;
\set VERBOSITY terse
SELECT type FROM gundb.consume_next('few', 2) LIMIT 1;
ROLLBACK TO start;
SELECT (gundb.consume('few')).type LIMIT 1;
ROLLBACK TO start;
WITH events AS (SELECT * FROM gundb.consume('few')) SELECT type FROM events ORDER BY type DESC LIMIT 2;
ROLLBACK TO start;
INSERT INTO done SELECT (SELECT type FROM gundb.consume('few') LIMIT 1);
ROLLBACK TO start;
DO $$ DECLARE event record; BEGIN SELECT * INTO event FROM gundb.consume('few'); END $$;
ROLLBACK TO start;
-- These lose nothing.
DO $$ DECLARE event record; BEGIN SELECT * INTO event FROM gundb.consume_next('few'); END $$;
ROLLBACK TO start;
DO $$ DECLARE events bigint; BEGIN SELECT count(*) INTO events FROM gundb.consume('few'); END $$;
ROLLBACK TO start;
DO $$ DECLARE event record; events CURSOR FOR SELECT * FROM gundb.consume('few'); BEGIN FOR event IN events LOOP END LOOP; END $$;
ROLLBACK TO start;
SELECT type FROM gundb.consume('few') LIMIT 3;
ROLLBACK TO start;
SELECT count(*) FROM gundb.consume('few') LIMIT 1;
ROLLBACK TO start;
SELECT ARRAY(SELECT type FROM gundb.consume('few')) LIMIT 1;
ROLLBACK TO start;
SELECT e.type FROM gundb.consume('few') e, LATERAL (SELECT FROM moves WHERE id = e.id LIMIT 1) AS m;
ROLLBACK TO start;
WITH stored AS (INSERT INTO done SELECT type FROM gundb.consume('few') RETURNING type) SELECT * FROM stored LIMIT 1;
ROLLBACK;
