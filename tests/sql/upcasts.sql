-- Upcasts: views, reads and consumers see old events in the new form, and stored events stay as they are.
\i include/attempt.sql
\i include/apply.sql
\pset format unaligned

SELECT gundb.create_stream('moves'), gundb.create_consumer('reader', 'moves');
CREATE FUNCTION listed(state jsonb, event gundb.event) RETURNS jsonb IMMUTABLE LANGUAGE sql
    AS $$SELECT state || jsonb_build_array(event.data->'quantity')$$;
SELECT gundb.create_view('stock', 'moves', '{"total": {"fold": "sum", "value": "quantity"}, "unit": {"fold": "lww", "value": "unit"}}');
SELECT gundb.create_view('old_paths', 'moves', '{"total": {"fold": "sum", "value": "qty"}}', key => 'city');
SELECT gundb.create_reducer_view('lists', 'moves', 'listed(jsonb, gundb.event)', '[]');
INSERT INTO moves (type, key, data) VALUES
    ('Moved', 'a', jsonb_build_object('qty', '5', 'city', 'Oslo', 'note', repeat('long', 100000))),
    ('Moved', 'a', '{"quantity": 2, "unit": "t", "at": {"city": "Oslo"}}'),
    ('Moved', 'b', '{"qty": "\"many\""}'), ('Moved', 'c', '[1]'), ('Other', 'c', '{"qty": 1}');
SELECT count(*) FROM gundb.read('moves') WHERE data ? 'qty';
SELECT gundb.site_clock() AS before \gset
\set mapping '[{"rename": "qty", "to": "quantity"}, {"convert": "quantity", "to": "numeric"}, {"move": "city", "to": "at.city"}, {"default": "unit", "value": "kg"}, {"drop": "note"}]'
SELECT gundb.define_upcast('moves', 'Moved', 2, :'mapping');
SELECT gundb.define_upcast('moves', 'Moved', 2, :'mapping');
SELECT * FROM gundb.upcasts('moves');
-- An old program goes on writing.
INSERT INTO moves (type, key, data) VALUES ('Moved', 'a', '{"qty": 10}');
SELECT type, data FROM gundb.read('moves');
SELECT data FROM gundb.consume('reader');
SELECT data FROM gundb.history('moves', 'a');
SELECT data - 'note' AS stored FROM moves WHERE key = 'a' ORDER BY hlc;
SELECT * FROM stock ORDER BY key;
SELECT * FROM old_paths;
SELECT * FROM lists ORDER BY key;
SELECT reason FROM gundb.pending;
SELECT * FROM gundb.view_at(NULL::stock, clock => :'before') ORDER BY key;
SELECT to_jsonb(h) - '{dot, hlc, id, site}'::text[] AS change FROM unnest('{stock, lists}'::regclass[]) v, gundb.view_history(v, 'a') h;
SELECT gundb.create_view('later', 'moves', '{"total": {"fold": "sum", "value": "quantity"}}', key => 'at.city');
SELECT * FROM later;
SELECT gundb.drop_view('later');

-- An upcast applies in its transaction at once, and is rolled back with it.
BEGIN ISOLATION LEVEL REPEATABLE READ;
INSERT INTO moves (type, key, data) VALUES ('Moved', 'a', '{"quantity": 100}');
SELECT gundb.define_upcast('moves', 'Moved', 2, '[]');
INSERT INTO moves (type, key, data) VALUES ('Moved', 'a', '{"qty": 1000}');
SELECT total, gundb.upcast('moves', 'Moved', '{"qty": 1}') FROM stock WHERE key = 'a';
ROLLBACK;
SELECT total, gundb.upcast('moves', 'Moved', '{"qty": 1}') FROM stock WHERE key = 'a';

-- Upcasts of untrusted sites and invalid ones do not count. Others leave views outdated until they are rebuilt.
BEGIN;
INSERT INTO gundb.definer (site) VALUES (site(2));
SELECT outcome FROM test_apply(delivery('[
    {"site": 1, "ms": 1, "stream": "gundb", "type": "UpcastDefined", "key": "moves", "data": {"type": "Moved", "version": 3, "mapping": [{"drop": "quantity"}]}},
    {"site": 2, "ms": 2, "stream": "gundb", "type": "UpcastDefined", "key": "moves", "data": {"type": "Moved", "version": 4, "mapping": [{"burn": "quantity"}]}},
    {"site": 2, "ms": 3, "stream": "gundb", "type": "UpcastDefined", "key": "moves", "data": {"type": "Other", "version": 2, "mapping": [{"rename": "qty", "to": "quantity"}]}}]'));
SELECT type, version FROM gundb.upcasts('moves');
SELECT * FROM gundb.outdated_views();
SELECT * FROM gundb.check_view('stock');
SET LOCAL client_min_messages = error;
SELECT gundb.rebuild_view(view) FROM gundb.outdated_views() AS view;
SELECT * FROM gundb.outdated_views();
SELECT * FROM stock ORDER BY key;
COMMIT;
SELECT c.* FROM gundb.view v, gundb.check_view(v.view) c;
SELECT * FROM gundb.verify();

-- Views keep their upcasts over a reset.
SELECT gundb.reset();
INSERT INTO moves (type, key, data) VALUES ('Moved', 'a', '{"qty": 3}');
SELECT *, (SELECT count(*) FROM gundb.view_upcast) AS records FROM stock;

-- Bad input.
SELECT a.state, a.answer FROM unnest(ARRAY[
    NULL, '{}', '[1]', '[{"renam": "a"}]', '[{"drop": "a"}, {"rename": "b"}]', '[{"drop": "a", "to": "b"}]', '[{"drop": 1}]',
    '[{"drop": ""}]', '[{"drop": "@key"}]', '[{"drop": "a[0]"}]', '[{"rename": "a", "to": "b.c"}]', '[{"move": "a", "to": "a.b"}]',
    '[{"convert": "a", "to": "float"}]', '[{"rename": "a", "to": "qty"}]', '[{"default": "a", "value": 1e100000}]',
    repeat('[', 99) || repeat(']', 99), '[' || repeat('{"drop": "a"}, ', 100) || '{"drop": "a"}]']) m,
    pg_temp.attempt(format('SELECT gundb.define_upcast(''moves'', ''Moved'', 3, %L)', m)) a;
CREATE TABLE product (id integer PRIMARY KEY);
SELECT FROM gundb.track_table('product', 'products');
SELECT a.state, a.answer, a.hint FROM (VALUES
    ('move', 'A', 2), ('gundb', 'A', 2), ('products', 'Inserted', 2), ('moves', 'gundb.Reverted', 2), ('moves', '', 2), ('moves', 'A', 0)) v (s, t, n),
    pg_temp.attempt(format('SELECT gundb.define_upcast(%L, %L, %s, ''[{"drop": "a"}]'')', s, t, n)) a;

-- It takes the right to define event types, and the stream.
CREATE ROLE regress_upcaster;
GRANT CREATE ON SCHEMA public TO regress_upcaster;
\set VERBOSITY terse
SET ROLE regress_upcaster;
SELECT gundb.define_upcast('moves', 'Moved', 2, '[]');
RESET ROLE;
SELECT gundb.grant_admin('regress_upcaster');
SET ROLE regress_upcaster;
SELECT gundb.define_upcast('moves', 'Moved', 2, '[]');
SELECT gundb.create_stream('own');
SELECT gundb.create_view('own_view', 'own', '{"n": {"fold": "sum", "value": "n"}}');
INSERT INTO own (type, key) VALUES ('A', 'k');
SELECT gundb.define_upcast('own', 'A', 2, '[{"default": "n", "value": 1}]');
SELECT * FROM own_view;
SELECT gundb.drop_view('own_view'), gundb.drop_stream('own');
RESET ROLE;
DROP OWNED BY regress_upcaster;
DROP ROLE regress_upcaster;

-- Forgotten content of an earlier version is restored in its new form.
SELECT gundb.create_stream('people');
SELECT gundb.define_event('people', 'Met', '{"required": ["name"]}');
INSERT INTO people (type, key, data) VALUES ('Met', 'k', '{"name": "Ana"}');
SELECT gundb.define_event('people', 'Met', '{"required": ["called"]}');
SELECT gundb.define_upcast('people', 'Met', 2, '[{"rename": "name", "to": "called"}]');
SELECT id AS forgotten FROM gundb.forget('people', 'k') \gset
SELECT gundb.restore_forgotten(:'forgotten');
SELECT data FROM people WHERE type = 'Met' ORDER BY hlc;
-- If the schema takes the old form, it comes back as it was.
INSERT INTO people (type, key, data) VALUES ('Left', 'l', '{"note": "early"}');
SELECT gundb.define_upcast('people', 'Left', 1, '[{"drop": "note"}]');
SELECT gundb.restore_forgotten(id) FROM gundb.forget('people', 'l');
SELECT data FROM people WHERE type = 'Left' ORDER BY hlc;
