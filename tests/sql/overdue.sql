-- The check consumers of gundb.health, and the ids of reactions.
\i include/attempt.sql
\i include/apply.sql
\pset tuples_only on
\pset format unaligned
SELECT gundb.create_stream('moves'), gundb.create_stream('secret');
CREATE VIEW verdict AS SELECT * FROM gundb.check_health('consumers');
SELECT * FROM verdict;

-- ---------------------------------------------------------------------------------------------------------------------
-- Unread events
-- ---------------------------------------------------------------------------------------------------------------------

SELECT gundb.create_consumer('mail', 'moves', '{Sold}');
INSERT INTO moves (type) VALUES ('Sold'), ('Sold'), ('Counted');
SELECT * FROM gundb.consumer_backlogs();
SELECT status FROM verdict;
SELECT gundb.watch_consumer('mail', overdue => '0');
SELECT * FROM gundb.consumer_backlogs();
SELECT * FROM verdict;
-- Reading also passes the types that the consumer leaves out.
SELECT count(*) FROM gundb.consume('mail');
SELECT status FROM verdict;

-- gundb.reset deletes parked events with their streams' contents.
BEGIN;
SELECT count(gundb.park('mail', 'moves', id)) FROM moves WHERE type = 'Sold';
COMMIT;
SELECT gundb.reset();
SELECT * FROM gundb.consumer_backlogs();

-- Events that were written long ago count from their arrival.
SELECT gundb.watch_consumer('mail', '1 hour');
SELECT count(*) FROM test_apply(delivery('[{"site": 1, "ms": 1, "type": "Sold"}, {"site": 1, "ms": 2, "type": "Sold"}]'));
INSERT INTO moves (type) VALUES ('Sold');
SELECT lag, overdue FROM gundb.consumer_backlogs();
-- Two hours later, as far as the arrivals go.
UPDATE gundb.epoch SET since = gundb.hlc(since::timestamptz - interval '2 hours') WHERE since IS NOT NULL;
SELECT lag, overdue FROM gundb.consumer_backlogs();
SELECT gundb.watch_consumer('mail', NULL);
SELECT * FROM gundb.consumer_backlogs();
SELECT count(*) FROM gundb.consume('mail');

-- ---------------------------------------------------------------------------------------------------------------------
-- Parked events
-- ---------------------------------------------------------------------------------------------------------------------

SELECT id FROM moves ORDER BY hlc LIMIT 1 \gset
SELECT gundb.park('mail', 'moves', :'id');
SELECT * FROM verdict;
SELECT count(gundb.park('mail', 'moves', :'id', retry_in => '1 hour')) FROM generate_series(2, 9);
SELECT status FROM verdict;
-- A retry that nobody takes is overdue.
BEGIN;
SELECT gundb.unpark('mail'), gundb.watch_consumer('mail', '0');
SELECT * FROM gundb.consumer_backlogs();
ROLLBACK;
SELECT gundb.park('mail', 'moves', :'id', retry_in => '1 hour');
SELECT status, message FROM verdict;
SELECT gundb.unpark('mail');
SELECT tries FROM gundb.consume_next('mail');
SELECT status FROM verdict;
SELECT gundb.watch_consumer('mail', '0'), gundb.drop_consumer('mail');
SELECT count(*) FROM gundb.consumer_watch;

-- ---------------------------------------------------------------------------------------------------------------------
-- Events that the consumer's role may not read are not overdue
-- ---------------------------------------------------------------------------------------------------------------------

CREATE ROLE overdue_clerk;
GRANT SELECT ON moves TO overdue_clerk;
ALTER TABLE moves ENABLE ROW LEVEL SECURITY;
CREATE POLICY shown ON moves USING (key = 'north');
INSERT INTO moves (type, key) VALUES ('Sold', 'north'), ('Sold', 'south');
INSERT INTO secret (type) VALUES ('Noted');
SET ROLE overdue_clerk;
SELECT gundb.create_consumer('north'), gundb.watch_consumer('north', '0');
SELECT lag, overdue FROM gundb.consumer_backlogs();
SELECT key FROM gundb.consume('north');
SELECT lag, overdue FROM gundb.consumer_backlogs();
SELECT gundb.seek_consumer('north');
SELECT lag, overdue FROM gundb.consumer_backlogs();
RESET ROLE;

SELECT a.state, a.answer FROM unnest(ARRAY[$$SELECT gundb.watch_consumer('nort', '1 s')$$, $$SELECT gundb.watch_consumer(NULL, '1 s')$$,
    $$SELECT gundb.watch_consumer('north', '-1 s')$$, $$SELECT gundb.watch_consumer('north', '200 years')$$]) AS statement, pg_temp.attempt(statement) AS a;
SELECT gundb.watch_consumer('north', '100 years');
SELECT status FROM verdict;
DROP OWNED BY overdue_clerk;
DROP ROLE overdue_clerk;

-- ---------------------------------------------------------------------------------------------------------------------
-- Derived ids
-- ---------------------------------------------------------------------------------------------------------------------

-- These values are part of the format.
SELECT name, gundb.derived_id('00000000-0000-0000-0000-000000000001', name) FROM unnest('{bill, Bill, "", größe}'::text[]) AS name;
SELECT a.state, a.answer FROM unnest(ARRAY[$$SELECT gundb.derived_id(NULL, 'bill')$$, $$SELECT gundb.derived_id(gen_random_uuid(), NULL)$$])
    AS statement, pg_temp.attempt(statement) AS a;
