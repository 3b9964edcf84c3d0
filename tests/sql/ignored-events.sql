-- Health warns of the events that a view ignores or skips, as long as they count.
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only on
CREATE VIEW pending AS SELECT status, message FROM gundb.check_health('pending');
SELECT gundb.create_stream('shots');
SELECT gundb.define_event('shots', 'Given', '{"properties": {"lot": {}, "doses": {}}}'),
       gundb.define_event('shots', 'Ordered', '{"properties": {"doses": {}}}');
SELECT gundb.create_view('by_lot', 'shots', '{"doses": {"fold": "sum", "value": "doses"}}', key => 'lot');
SELECT key_columns FROM gundb.view;
-- These are not meant for the view: one has none of its values, and the other's type never has its key.
INSERT INTO shots (type, data) VALUES ('Opened', '{}'), ('Ordered', '{"doses": 5}');
TABLE pending;
-- These are. Noting them takes no predicate lock, by which another append could fail.
BEGIN ISOLATION LEVEL SERIALIZABLE;
INSERT INTO shots (type, key, data) VALUES ('Given', 'a', '{"doses": 1}');
INSERT INTO shots (type, key, data) VALUES ('Given', 'b', '{"doses": 2}');
SELECT count(*) FROM pg_locks WHERE mode = 'SIReadLock' AND relation::regclass::text ~ 'ignored';
COMMIT;
-- A pending event does not hide them, and a monitor needs no right to the stream.
INSERT INTO shots (type, key, data) VALUES ('Given', 'a', '{"lot": "L", "doses": "many"}');
SET ROLE pg_monitor;
SELECT message FROM gundb.check_health('pending');
RESET ROLE;
-- The warning ends with the revert of the last one, and comes back with the revert of a revert.
SELECT count(gundb.revert(e)) FROM shots e WHERE key = 'a';
TABLE pending;
SELECT count(gundb.revert(e)) FROM shots e WHERE key = 'b';
SELECT gundb.rebuild_view('by_lot');
TABLE pending;
BEGIN;
SELECT count(gundb.revert(e)) FROM shots e WHERE hlc = (SELECT hlc FROM shots ORDER BY hlc DESC LIMIT 1);
TABLE pending;
ROLLBACK;
-- Events beyond the hundredth have one note, until a rebuild.
INSERT INTO shots (type, key, data) SELECT 'Given', 'c', '{"doses": 1}' FROM generate_series(1, 150);
SELECT count(*) FROM gundb.ignored_event;
SELECT count(gundb.revert(e)) FROM shots e WHERE key = 'c' AND id IN (SELECT id FROM gundb.ignored_event);
SELECT gundb.rebuild_view('by_lot');
SELECT count(*), (SELECT status FROM pending) FROM gundb.ignored_event;
SELECT count(gundb.revert(e)) FROM shots e WHERE id IN (SELECT id FROM gundb.ignored_event);
TABLE pending;
-- A schema that allows further properties does not excuse a slip, but one that lists the property does.
INSERT INTO shots (type, data) VALUES ('Given', '{"lot": "L", "dose": 1}');
SELECT status FROM pending;
SELECT gundb.define_event('shots', 'Given', '{"properties": {"lot": {}, "doses": {}, "dose": {}}}');
SELECT status FROM pending;
SELECT gundb.drop_view('by_lot');
SELECT count(*) FROM gundb.ignored_event;

-- Paths are compared with schemas when the view is defined. A reference or a free object may have any property.
SELECT gundb.create_stream('readings');
SELECT gundb.define_event('readings', 'Measured', '{"$defs": {"any": {}}, "required": ["at"], "properties": {
    "celsius": {}, "free": {"type": "object"}, "linked": {"$ref": "#/$defs/any", "properties": {}},
    "probes": {"anyOf": [{"items": {"properties": {"name": {}}}}, {"type": "null"}]}}}');
SELECT gundb.define_view('hot', $$
    SELECT key, sum((data->>'celcius')::numeric) AS a, count(data->>'at') AS b, count(data->'free'->>'x') AS c,
           count(data->'linked'->>'x') AS d, count(p->>'name') AS e, count(p->>'serial') AS f, count(meta->>'x') AS g
      FROM readings, jsonb_array_elements(data->'probes') p WHERE type = 'Measured' GROUP BY key$$);
INSERT INTO readings (type, key, data) VALUES ('Measured', 'k', '{"at": 1, "celsius": 30, "probes": [{}]}');
TABLE pending;
-- And when the type is defined, which repeats no warning. An undefined type may have the other path.
SELECT gundb.create_view('doors', 'readings', '{"open": {"fold": "sum", "value": {"Opened": "-seconds"}},
                                                "who": {"fold": "lww", "value": "who"}}');
SELECT gundb.define_event('readings', 'Opened', '{"properties": {"minutes": {}}}');
