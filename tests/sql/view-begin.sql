-- Views with begin: a beginning lives until a delete has seen it, and other events count while one lives that they saw.
\i include/apply.sql
SELECT gundb.create_stream('moves');
\set columns '{"name": {"fold": "lww", "value": "name"}, "code": {"fold": "lww", "value": "code"}, "n": {"fold": "sum", "value": "\\"gundb.add\\".n"}}'
SELECT gundb.create_view('item', 'moves', :'columns', delete => '{Deleted}');

-- Site 2 deletes a and b while site 3 changes them; then it inserts b again. Nobody has inserted c.
SELECT DISTINCT outcome FROM test_apply(delivery('[
    {"site": 2, "ms": 1, "type": "Inserted", "key": "a", "data": {"name": "Lamp", "code": "A", "gundb.add": {"n": 10}}},
    {"site": 2, "ms": 2, "type": "Inserted", "key": "b", "data": {"name": "Desk", "code": "B"}},
    {"site": 2, "ms": 3, "type": "Deleted", "key": "a"},
    {"site": 2, "ms": 4, "type": "Deleted", "key": "b"},
    {"site": 2, "ms": 5, "type": "Inserted", "key": "b", "data": {"name": "Chair", "code": "B"}},
    {"site": 3, "ms": 6, "epoch": 1, "type": "Updated", "key": "a", "data": {"name": "Lantern", "gundb.add": {"n": -3}}},
    {"site": 3, "ms": 7, "epoch": 1, "type": "Updated", "key": "b", "data": {"name": "Table"}},
    {"site": 3, "ms": 8, "epoch": 1, "type": "Updated", "key": "c", "data": {"name": "Ghost"}}]',
    ARRAY[epoch(3, 1, ARRAY[dot(2, 2)])]));
SELECT * FROM item ORDER BY key;
SELECT view, begin FROM gundb.view;
SELECT gundb.set_view_begin('item', begin => '{Inserted}');
SELECT * FROM item ORDER BY key;
SELECT view, begin FROM gundb.view;
SELECT count(*) FROM gundb.conflict;

-- A revert of the delete brings back the row, with the write that the delete had not seen.
SELECT count(gundb.revert(m)) FROM moves m WHERE key = 'a' AND type = 'Deleted';
SELECT type, "row" FROM gundb.view_history('item', 'a');

-- Two sites insert one key apart: one row, in which both amounts count.
SELECT DISTINCT outcome FROM test_apply(delivery('[
    {"site": 4, "ms": 11, "type": "Inserted", "key": "x", "data": {"name": "Later", "gundb.add": {"n": 7}}},
    {"site": 5, "ms": 10, "type": "Inserted", "key": "x", "data": {"name": "Earlier", "gundb.add": {"n": 5}}}]'));
SELECT kind, key, winner_value, other_value FROM gundb.conflict;

-- A value that yields is replaced (r) or undone (u) in the place of its write, so a newer one stands (s).
INSERT INTO moves (type, key, data) VALUES
    ('Inserted', 'r', '{"code": "taken"}'),
    ('Inserted', 's', '{"code": "taken"}'), ('Updated', 's', '{"code": "newer"}'),
    ('Inserted', 'u', '{"code": "older"}'), ('Updated', 'u', '{"code": "taken", "name": "stays"}');
INSERT INTO moves (type, key, data, meta)
SELECT 'gundb.Yielded', key, CASE key WHEN 'u' THEN '{}' ELSE '{"code": "taken~4f2a"}' END::jsonb,
       jsonb_build_object('gundb.clash', jsonb_build_object('of', id, 'constraint', 'item_code_key', 'holder', 'h',
                                                            'undone', CASE key WHEN 'u' THEN '["code"]' ELSE '[]' END::jsonb))
  FROM moves WHERE data->>'code' = 'taken';
-- One that names no write does nothing.
INSERT INTO moves (type, key, data) VALUES ('gundb.Yielded', 'r', '{"code": "stray"}');
-- A table began to sum a column that had values.
INSERT INTO moves (type, key, data) VALUES ('Inserted', 't', '{"n": 5}');
INSERT INTO moves (type, key, data) VALUES ('Updated', 't', '{"n": 8}');
INSERT INTO moves (type, key, data) VALUES ('Updated', 't', '{"gundb.add": {"n": -1}}');
SELECT * FROM item ORDER BY key;
SELECT * FROM gundb.check_view('item');
SELECT (SELECT array_agg(i ORDER BY key) FROM item i) = array_agg(p ORDER BY key) AS same FROM gundb.view_at(NULL::item) p;

-- The same commands again change nothing, nor does a change that is rolled back.
SELECT number FROM gundb.view_definition \gset
SELECT gundb.create_view('item', 'moves', :'columns', delete => '{Deleted}');
SELECT gundb.set_view_begin('item', '{Inserted}');
BEGIN;
SELECT gundb.set_view_begin('item', '{}');
SELECT begin, rows FROM gundb.view;
ROLLBACK;
SELECT number = :number AS same FROM gundb.view_definition;

-- Rebuilding and altering keep begin.
SELECT gundb.rebuild_view('item');
SELECT gundb.alter_view('item', add => '{"writes": {"fold": "count"}}', drop => '{name}');
INSERT INTO moves (type, key) VALUES ('Updated', 'c'), ('Deleted', 'x');
SELECT * FROM item ORDER BY key;
SELECT types FROM gundb.view_begin;

-- One statement can create a view and set its begin.
SELECT gundb.set_view_begin(gundb.create_view('twin', 'moves', '{}', delete => '{Deleted}'), '{Inserted}');
SELECT array_agg(key ORDER BY key) FROM twin;
SELECT gundb.drop_view('twin');

-- Bad input.
SELECT gundb.set_view_begin('item', NULL);
SELECT gundb.set_view_begin(NULL, '{Inserted}');
SELECT gundb.set_view_begin('item', '{NULL}');
SELECT gundb.set_view_begin('item', '{""}');
SELECT gundb.set_view_begin('item', '{Inserted,Deleted}');
SELECT gundb.set_view_begin('item', '{gundb.Yielded}');
SELECT gundb.set_view_begin('moves', '{Inserted}');
CREATE FUNCTION keep(state jsonb, event gundb.event) RETURNS jsonb IMMUTABLE LANGUAGE sql AS 'SELECT state';
SELECT gundb.create_reducer_view('kept', 'moves', 'keep(jsonb, gundb.event)');
SELECT gundb.set_view_begin('kept', '{Inserted}');
\set VERBOSITY terse
SET ROLE pg_monitor;
SELECT gundb.set_view_begin('item', '{}');
SELECT view, begin FROM gundb.view ORDER BY view::text;
RESET ROLE;

-- A reset keeps begin.
SELECT gundb.reset();
SELECT types FROM gundb.view_begin;

SELECT gundb.drop_view('item');
SELECT count(*) FROM gundb.view_begin;

-- A stream and its view can be created in one statement.
SELECT gundb.create_stream('at_once'), gundb.create_view('counted_at_once', 'at_once', '{"n": {"fold": "count"}}');
INSERT INTO at_once (type, key) VALUES ('Seen', 'k');
TABLE counted_at_once;
