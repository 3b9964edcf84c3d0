-- Copies: one id that several sites have accepted is one event for readers, consumers, histories and reverts.
\i include/apply.sql
\i include/attempt.sql
SELECT gundb.create_stream('moves');
CREATE FUNCTION id(n integer) RETURNS uuid LANGUAGE sql IMMUTABLE AS $$SELECT ('00000000-0000-0000-0000-' || lpad(n::text, 12, '0'))::uuid$$;
-- Stores events as a new site has written them, each in a transaction of its own.
CREATE SEQUENCE sites;
CREATE FUNCTION arrive(events jsonb) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
    site bigint := nextval('sites');
BEGIN
    RETURN (SELECT count(*) FROM test_apply(delivery((
        SELECT jsonb_agg(e || jsonb_build_object('site', site, 'ms', site * 1000 + o)) FROM jsonb_array_elements(events) WITH ORDINALITY AS a (e, o)))));
END
$$;
CREATE FUNCTION copy_of(condition text) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
    events jsonb;
BEGIN
    EXECUTE 'SELECT jsonb_agg(jsonb_build_object(''id'', id, ''type'', type, ''key'', key, ''data'', data, ''meta'', meta) ORDER BY hlc) FROM moves WHERE ' || condition INTO events;
    RETURN arrive(events);
END
$$;
SELECT gundb.create_consumer('early', 'moves'), gundb.create_consumer('late', 'moves'), gundb.create_consumer('single', 'moves');

-- ---------------------------------------------------------------------------------------------------------------------
-- Readers get the first copy that they reach
-- ---------------------------------------------------------------------------------------------------------------------

INSERT INTO moves (type, key, data, id) VALUES ('Paid', 'a', '{"eur": 50}', id(1));
SELECT type, data FROM gundb.consume('early');
-- The copy comes later, has other content, and is first in total order.
SELECT arrive(jsonb_build_array(jsonb_build_object('id', id(1), 'type', 'Paid', 'key', 'a', 'data', '{"eur": 51}'::jsonb)));
SELECT type, data FROM gundb.consume('early');
SELECT lag FROM gundb.consumer WHERE name = 'early';
SELECT type, data FROM gundb.consume('late');
SELECT type, data FROM gundb.read('moves');
SELECT type, data FROM gundb.read();
-- The length of the history is the version, and the table keeps both.
SELECT data, gundb.version('moves', 'a'), (SELECT count(*) FROM moves) AS stored FROM gundb.history('moves', 'a');
SELECT version FROM gundb.append('moves', 'Sent', key => 'a', expected_version => gundb.version('moves', 'a'));
SELECT gundb.version('moves', 'nobody');
SELECT a.state FROM (VALUES ($$SELECT gundb.version('moves', NULL)$$), ($$SELECT gundb.version('none', 'a')$$)) AS v (statement), pg_temp.attempt(statement) AS a;
-- A copy does not fill a page: an empty page would look like the end.
SELECT type FROM gundb.read('moves', (SELECT next FROM gundb.read('moves', max => 1)), max => 1);
SELECT type FROM gundb.consume_next('single');
SELECT type FROM gundb.consume_next('single');
SELECT type FROM gundb.consume_next('single');

-- Ids that gundb has made, of which a few come again, and ids that are far apart in the index.
INSERT INTO moves (type, data) SELECT 'Many', to_jsonb(n) FROM generate_series(1, 1500) AS n;
INSERT INTO moves (type, data, id) SELECT 'Random', to_jsonb(n), md5(n::text)::uuid FROM generate_series(1, 100) AS n;
SELECT copy_of($$type IN ('Many', 'Random') AND data::integer % 97 = 0$$);
SELECT type, count(*), count(DISTINCT id) AS ids FROM gundb.consume('early', 10000) GROUP BY 1 ORDER BY 1;
SELECT copy_of($$type = 'Many' AND data::integer IN (1, 700, 1500)$$);
SELECT count(*) FROM gundb.consume('early');

-- ---------------------------------------------------------------------------------------------------------------------
-- A copy that the filter or row security hides does not count
-- ---------------------------------------------------------------------------------------------------------------------

SELECT arrive(jsonb_build_array(jsonb_build_object('id', id(2), 'type', 'Draft', 'key', 'secret')));
SELECT arrive(jsonb_build_array(jsonb_build_object('id', id(2), 'type', 'Final', 'key', 'open')));
SELECT type FROM gundb.read('moves', max => NULL) WHERE id = id(2);
SELECT type FROM gundb.read('moves', types => '{Final}');
SELECT type FROM gundb.read('moves', key => 'open');
CREATE ROLE regress_copies_clerk;
GRANT SELECT ON moves TO regress_copies_clerk;
ALTER TABLE moves ENABLE ROW LEVEL SECURITY;
CREATE POLICY open ON moves USING (key = 'open');
SET ROLE regress_copies_clerk;
SELECT type FROM gundb.read('moves');
RESET ROLE;
ALTER TABLE moves DISABLE ROW LEVEL SECURITY;
DROP OWNED BY regress_copies_clerk;
DROP ROLE regress_copies_clerk;

-- ---------------------------------------------------------------------------------------------------------------------
-- Reverts
-- ---------------------------------------------------------------------------------------------------------------------

SELECT gundb.create_consumer('all', 'moves', start => 'end'), gundb.create_consumer('skips', 'moves', start => 'end'), gundb.set_consumer('skips', 'skip');
INSERT INTO moves (type, key, id) VALUES ('Charged', 'c', id(3));
SELECT type FROM gundb.consume('skips');
SELECT copy_of($$key = 'c'$$);
-- A statement that meets both copies reverts the event once. A further statement is refused.
SELECT count(*) AS calls, count(DISTINCT revert::text) AS reverts FROM (SELECT gundb.revert(e) FROM moves e WHERE id = id(3)) AS r (revert);
SELECT state FROM pg_temp.attempt($$SELECT gundb.revert(e) FROM moves e WHERE id = id(3)$$);
-- Another site has reverted it too: there is one refund. A consumer that got the event gets its revert.
SELECT copy_of($$type = 'gundb.Reverted'$$);
SELECT type, count(*) FROM moves WHERE key = 'c' GROUP BY 1 ORDER BY 1;
SELECT type FROM gundb.consume('all');
SELECT type FROM gundb.consume('skips');

-- ---------------------------------------------------------------------------------------------------------------------
-- Views get the events of a batch also if its last one is there already
-- ---------------------------------------------------------------------------------------------------------------------

SELECT gundb.create_view('counts', 'moves', '{"n": {"fold": "count"}}', types => '{Sold}');
SELECT duplicate FROM gundb.append_batch('moves', jsonb_build_array(
    jsonb_build_object('type', 'Sold', 'key', 'tea', 'id', id(4)), '{"type": "Sold", "key": "cup"}'::jsonb, jsonb_build_object('type', 'Sold', 'key', 'tea', 'id', id(4))));
SELECT * FROM counts ORDER BY key;
