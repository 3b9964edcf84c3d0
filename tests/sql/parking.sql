-- Parked events: when they come back, and how they meet savepoints, reverts, copies, forgetting and roles.
\i include/attempt.sql
\i include/apply.sql
\pset tuples_only on
\pset format unaligned
SELECT gundb.create_stream('moves'), gundb.create_stream('notes');
CREATE FUNCTION id(n integer) RETURNS uuid LANGUAGE sql IMMUTABLE AS $$SELECT ('00000000-0000-0000-0000-' || lpad(n::text, 12, '0'))::uuid$$;
-- Names an event by its number, and a revert by one r more than the event that it reverts.
CREATE FUNCTION label(event uuid) RETURNS text LANGUAGE plpgsql STRICT AS $$
BEGIN
    RETURN coalesce('r' || label((SELECT (meta->'reverts'->>0)::uuid FROM moves WHERE id = event LIMIT 1)),
                    substring(event::text FROM '^[0-]{24}0*(\d+)$'), 'order');
END
$$;
CREATE FUNCTION add(VARIADIC numbers integer[]) RETURNS void LANGUAGE sql
    AS $$INSERT INTO moves (id, type, key, data) SELECT id(n), 'Moved', n, '{"name": "Ann"}' FROM unnest(numbers) n$$;
CREATE FUNCTION revert(name text) RETURNS bigint LANGUAGE sql
    AS $$SELECT count(*) FROM gundb.revert('moves', ARRAY(SELECT DISTINCT id FROM moves WHERE label(id) = name))$$;
-- Shows the next events, with their tries.
CREATE FUNCTION got(consumer text, max integer DEFAULT 100) RETURNS text LANGUAGE sql
    AS $$SELECT coalesce(string_agg(label(id) || repeat('*', tries), ' '), 'nothing') FROM gundb.consume_next(consumer, max)$$;
CREATE FUNCTION parked(name text) RETURNS text LANGUAGE sql AS $$
    SELECT coalesce(string_agg(concat(label(id), repeat('*', tries), ' behind ' || label(behind), ' (' || reason || ')'), ', ' ORDER BY since), 'none')
      FROM gundb.parked WHERE consumer = name$$;

-- ---------------------------------------------------------------------------------------------------------------------
-- Later events pass a parked one, and a due one comes first
-- ---------------------------------------------------------------------------------------------------------------------

SELECT gundb.create_consumer('mail', 'moves'), gundb.create_consumer('other', 'moves'), add(1, 2, 3);
BEGIN;
SELECT gundb.park('mail', stream, id, 'no address') FROM gundb.consume_next('mail');
COMMIT;
SELECT got('mail', 1), parked('mail'), got('other');
SELECT gundb.unpark('mail');
SELECT got('mail'), parked('mail');
SELECT got('mail');
-- Not before its time, and not in the transaction that parks it. Each try counts.
SELECT gundb.park('mail', 'moves', id(2), retry_in => '1 hour'), gundb.park('mail', 'moves', id(3), retry_in => '0'), got('mail');
SELECT label(id), retry_at - since BETWEEN '59 min' AND '61 min' FROM gundb.parked ORDER BY since;
SELECT got('mail'), got('mail'), gundb.park('mail', 'moves', id(3), 'again', retry_in => '0'), got('mail');
SELECT got('mail');
-- A waiting consumer gets an event that becomes due.
SELECT gundb.park('mail', 'moves', id(1), retry_in => '50 ms');
SELECT label(id) FROM gundb.consume_next('mail', wait => '1 min');
-- consume returns them too, in the order of parking, and at most max of them.
SELECT gundb.park('mail', 'moves', id(1)), gundb.unpark('mail'), add(4);
SELECT label(id) FROM gundb.consume('mail', 1);
SELECT label(id) FROM gundb.consume('mail');
-- Nothing is left of events that were handled.
SELECT got('mail');
SELECT count(*) FROM gundb.consumer_parked;

-- An event that the consumer has not reached is left out. If it is due before, it comes in its place.
SELECT add(5, 6, 7, 8);
SELECT gundb.park('mail', 'moves', id(5), 'kills the handler'), gundb.park('mail', 'moves', id(7), retry_in => '0');
SELECT a.* FROM pg_temp.attempt($$SELECT gundb.unpark('mail', id(5), discard => true)$$) a;
SELECT got('mail', 1), got('mail'), parked('mail');

-- Rollbacks and savepoints take back parking, unparking and the return.
BEGIN;
SAVEPOINT first;
SELECT gundb.park('mail', 'moves', id(6)), gundb.unpark('mail', id(5)), got('mail'), parked('mail');
ROLLBACK TO first;
SELECT got('mail'), parked('mail'), gundb.unpark('mail');
COMMIT;
BEGIN;
SELECT got('mail');
ROLLBACK;
SELECT got('mail'), gundb.park('mail', 'moves', id(5));

-- Moving a consumer keeps its parked events. After a rewind a due event comes once.
SELECT gundb.seek_consumer('mail');
SELECT got('mail');
SELECT gundb.seek_consumer('mail'), gundb.unpark('mail');
SELECT got('mail');
SELECT add(9);
SELECT gundb.park('mail', 'moves', id(9), retry_in => '0'), gundb.seek_consumer('mail', 'end');
SELECT got('mail');
-- More due events than are looked up at once, some of them not reached.
SELECT add(VARIADIC ARRAY(SELECT generate_series(101, 180)));
SELECT count(*) FROM gundb.consume_next('mail', 40);
SELECT count(gundb.park('mail', 'moves', id(n), retry_in => '0')) FROM generate_series(180, 101, -1) n;
SELECT count(*), count(DISTINCT id), min(tries), (array_agg(label(id) ORDER BY ordinality))[1] FROM gundb.consume_next('mail', 1000) WITH ORDINALITY;
-- An event that is discarded never comes. Dropping a consumer drops its parked events, with a warning.
SELECT gundb.park('mail', 'moves', id(1), retry_in => '0'), gundb.unpark('mail', id(1), discard => true);
SELECT got('mail'), gundb.park('mail', 'moves', id(2));
SELECT gundb.drop_consumer('mail'), gundb.create_consumer('mail', 'moves', start => 'end'), parked('mail');

-- ---------------------------------------------------------------------------------------------------------------------
-- Reverts follow a parked event. With skip, both go
-- ---------------------------------------------------------------------------------------------------------------------

SELECT gundb.create_consumer('skip', 'moves', start => 'end'), gundb.set_consumer('skip', 'skip');
SELECT gundb.create_consumer('typed', 'moves', '{Moved}', 'end'), gundb.set_consumer('typed', 'skip');
CREATE VIEW each AS SELECT unnest('{mail, skip, typed}'::text[]) AS name;
SELECT add(10, 11);
SELECT name, got(name), gundb.park(name, 'moves', id(10)) FROM each;
SELECT revert('10'), revert('11');
SELECT name, got(name), parked(name) FROM each;
-- The event is brought back.
SELECT revert('r10');
SELECT name, got(name), parked(name) FROM each;
SELECT a.* FROM gundb.parked p, pg_temp.attempt(format($$SELECT gundb.unpark('mail', %L)$$, p.id)) a WHERE p.behind = id(10);
-- Each revert comes in a later call, so that the event can be parked again first.
SELECT gundb.unpark('mail'), got('mail'), gundb.park('mail', 'moves', id(10)), got('mail'), parked('mail');
SELECT gundb.unpark('mail'), got('mail'), got('mail'), got('mail'), parked('mail');

-- Reverted and brought back before the consumer looks: it stays parked. If it is due, it comes once.
SELECT add(12, 13);
SELECT name, got(name), gundb.park(name, 'moves', id(12)), gundb.park(name, 'moves', id(13), retry_in => '0') FROM each;
SELECT revert('12'), revert('13');
SELECT revert('r12'), revert('r13');
SELECT name, got(name), parked(name) FROM each;
SELECT name, gundb.unpark(name, id(12), discard => true), got(name), got(name), parked(name) FROM each;
-- Due, or not reached, when it is reverted.
SELECT add(14, 15);
SELECT name, got(name, 1), gundb.park(name, 'moves', id(14), retry_in => '0'), gundb.park(name, 'moves', id(15)) FROM each;
SELECT revert('14'), revert('15');
SELECT name, got(name), got(name), parked(name) FROM each;
SELECT gundb.unpark('mail', id(15), discard => true);
-- One call has returned the event and its revert, and the handler parks the event.
SELECT add(16);
SELECT revert('16');
SELECT got('mail'), gundb.park('mail', 'moves', id(16));
SELECT gundb.park('mail', 'moves', id, 'unknown event', '0') FROM moves WHERE label(id) = 'r16';
SELECT got('mail'), parked('mail');
SELECT gundb.unpark('mail'), got('mail'), got('mail');
SELECT gundb.drop_consumer('skip'), gundb.drop_consumer('typed');

-- ---------------------------------------------------------------------------------------------------------------------
-- Copies of an id are one event
-- ---------------------------------------------------------------------------------------------------------------------

SELECT add(20, 21);
SELECT got('mail', 1), gundb.park('mail', 'moves', id(20)), gundb.park('mail', 'moves', id(21));
SELECT count(*) FROM test_apply(delivery(jsonb_build_array(
    jsonb_build_object('site', 1, 'ms', 1, 'type', 'Moved', 'id', id(20)), jsonb_build_object('site', 1, 'ms', 2, 'type', 'Moved', 'id', id(21)))));
SELECT got('mail'), parked('mail');
SELECT gundb.unpark('mail'), got('mail'), got('mail');

-- ---------------------------------------------------------------------------------------------------------------------
-- Forgetting erases the reason, and an order cannot be parked
-- ---------------------------------------------------------------------------------------------------------------------

SELECT add(30, 31);
SELECT gundb.park('mail', 'moves', id(30), 'Ann has no address'), gundb.park('mail', 'moves', id(31), 'stays');
SELECT events FROM gundb.forget('moves', '30');
SELECT parked('mail');
-- A handler that had the content before parks the event only now.
SELECT gundb.park('mail', 'moves', id(30), 'Ann has no address');
SELECT got('mail'), parked('mail');
SELECT a.* FROM moves m, pg_temp.attempt(format($$SELECT gundb.park('mail', 'moves', %L)$$, m.id)) a WHERE m.type = 'gundb.Forgotten';
SELECT gundb.unpark('mail');
SELECT label(id), key, data FROM gundb.consume_next('mail', 5);

-- ---------------------------------------------------------------------------------------------------------------------
-- Roles, row security, and streams that are gone
-- ---------------------------------------------------------------------------------------------------------------------

CREATE ROLE parking_clerk;
CREATE ROLE parking_stranger;
CREATE ROLE parking_watcher IN ROLE pg_monitor;
GRANT SELECT ON moves TO parking_clerk;
ALTER TABLE moves ENABLE ROW LEVEL SECURITY;
CREATE POLICY shown ON moves USING (key IN ('1', '2'));
SET ROLE parking_clerk;
SELECT gundb.create_consumer('clerk');
SELECT got('clerk', 2), gundb.park('clerk', 'moves', id(1), 'secret', '0');
SELECT a.state, a.answer FROM unnest(ARRAY[$$SELECT gundb.park('clerk', 'moves', id(3))$$, $$SELECT gundb.park('clerk', 'notes', id(1))$$,
    $$SELECT gundb.park('mail', 'moves', id(1))$$, $$SELECT gundb.unpark('mail')$$, $$SELECT gundb.watch_consumer('mail', '1 s')$$,
    $$SELECT count(*) FROM gundb.consumer_parked$$]) AS statement, pg_temp.attempt(statement) AS a;
SELECT consumer, reason FROM gundb.parked;
SET ROLE parking_stranger;
SELECT count(*) FROM gundb.parked;
SET ROLE parking_watcher;
SELECT consumer, reason FROM gundb.parked;
RESET ROLE;
ALTER POLICY shown ON moves USING (key = '2');
SET ROLE parking_clerk;
SELECT got('clerk'), parked('clerk');
RESET ROLE;
ALTER POLICY shown ON moves USING (key IN ('1', '2'));
SET ROLE parking_clerk;
SELECT got('clerk'), gundb.unpark('clerk'), got('clerk');
RESET ROLE;
INSERT INTO notes (id, type) VALUES (id(1), 'Noted');
SELECT gundb.create_consumer('notes', 'notes'), gundb.park('notes', 'notes', id(1));
SELECT gundb.drop_stream('notes');
SELECT parked('notes'), gundb.unpark('notes', id(1), discard => true), parked('notes');

-- ---------------------------------------------------------------------------------------------------------------------
-- Invalid arguments
-- ---------------------------------------------------------------------------------------------------------------------

SELECT gundb.create_stream('spare'), gundb.create_consumer('few', 'moves', '{Other}');
INSERT INTO spare (id, type) VALUES (id(1), 'Moved');
SELECT a.state, a.answer FROM unnest(ARRAY[
    $$SELECT gundb.park('male', 'moves', id(1))$$, $$SELECT gundb.park('mail', 'move', id(1))$$, $$SELECT gundb.park('mail', 'moves', id(99))$$,
    $$SELECT gundb.park('mail', 'spare', id(1))$$, $$SELECT gundb.park('few', 'moves', id(1))$$,
    $$SELECT gundb.park(NULL, 'moves', id(1))$$, $$SELECT gundb.park('mail', NULL, id(1))$$, $$SELECT gundb.park('mail', 'moves', NULL)$$,
    $$SELECT gundb.park('mail', 'moves', id(1), retry_in => '-1 s')$$, $$SELECT gundb.park('mail', 'moves', id(1), retry_in => '200 years')$$,
    $$SELECT gundb.unpark(NULL)$$, $$SELECT gundb.unpark('mail', id(1))$$, $$SELECT gundb.unpark('mail', discard => true)$$,
    $$SELECT gundb.unpark('mail', id(1), NULL)$$]) AS statement, pg_temp.attempt(statement) AS a;
SELECT gundb.park('mail', 'moves', id(1), repeat('ä', 5000));
SELECT length(reason) FROM gundb.parked WHERE consumer = 'mail';

DROP OWNED BY parking_clerk;
DROP ROLE parking_clerk, parking_stranger, parking_watcher;
