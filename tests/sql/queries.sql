-- Views in SQL: rows of arrays, errors, refusals by row, reverts and repeated ids, and queries outside the subset.
\i include/attempt.sql
\i include/apply.sql
\pset format unaligned

SELECT gundb.create_stream('tickets');
CREATE FUNCTION line(sku text, qty text, price text) RETURNS jsonb LANGUAGE sql
    RETURN jsonb_build_object('sku', sku, 'qty', qty::jsonb, 'price', price::jsonb);
CREATE FUNCTION close(ticket text, VARIADIC lines jsonb[]) RETURNS void LANGUAGE sql AS $$
    INSERT INTO tickets (id, type, key, data)
    VALUES (md5(ticket)::uuid, 'Closed', ticket, jsonb_build_object('at', '2026-03-31T23:30:00-05:00', 'lines', lines, 'who', 'Ana')) $$;
CREATE VIEW wrong AS SELECT v.view, c.* FROM gundb.view v, gundb.check_view(v.view) c;
SELECT close('t1', line('tea', '2', '1.50'), line('cup', '1', '4'), line('tea', '1', '1.50'));
SELECT gundb.define_view('sales', $$
    SELECT line->>'sku' AS sku, date_trunc('month', (data->>'at')::date)::date AS month,
           sum((line->>'qty')::numeric * (line->>'price')::numeric) AS total, count(*) AS lines
      FROM tickets, jsonb_array_elements(data->'lines') AS line
     WHERE type = 'Closed' GROUP BY 1, 2 $$);
SELECT gundb.define_view('ticket', $$
    SELECT key, jsonb_agg(data ORDER BY hlc) FILTER (WHERE type = 'Added') AS added,
           gundb.last(CASE type WHEN 'Opened' THEN 'open' WHEN 'Closed' THEN 'closed' END ORDER BY hlc) AS status
      FROM tickets GROUP BY key $$);
SELECT gundb.define_view('ticket_lines', $$
    SELECT key, n, gundb.first(line->>'sku' ORDER BY hlc) AS sku
      FROM tickets, jsonb_array_elements(data->'lines') WITH ORDINALITY AS l (line, n) GROUP BY key, n $$);
SELECT gundb.define_view('prices', $$
    SELECT value->>'sku' AS sku, gundb.last((value->'price')::numeric ORDER BY hlc) AS price
      FROM tickets, jsonb_array_elements(data->'lines') GROUP BY 1 $$, shared => false);
SELECT gundb.define_view('kinds', 'SELECT type FROM tickets GROUP BY type', shared => false);
INSERT INTO tickets (type, key, data) VALUES ('Opened', 't2', '{}'), ('Added', 't2', '{"qty": 1.0}'), ('Added', 't2', '[null]');
SELECT close('t3', line('tea', '1', '2'), line(NULL, '1', '1'), line('pot', '1', '9'), line('tea', '1', '3'));
INSERT INTO tickets (type, key, data) VALUES ('Closed', 't4', '{"at": "2026-01-01", "lines": null}');
SELECT * FROM sales ORDER BY 1;
SELECT * FROM ticket ORDER BY 1;
SELECT * FROM ticket_lines ORDER BY 1, 2;
SELECT * FROM prices ORDER BY 1;
SELECT * FROM kinds ORDER BY 1;
SELECT view, key, skipped, pending, left(query, 20) AS query FROM gundb.view ORDER BY view::text;
SELECT * FROM gundb.conflicts('prices');

-- An error in one element leaves the event out of all rows.
SELECT close('t5', line('tea', '1', '1'), line('cup', '1', '1'), line('pot', '"x"', '1'));
INSERT INTO tickets (type, key, data) VALUES ('Closed', 't6', '{"lines": {"sku": "tea"}}');
SELECT close('t7', VARIADIC array_fill(line('tea', '1', '1'), '{10001}'));
SELECT close('t8', line('tea', '1e600', '1e600'));
SELECT * FROM sales ORDER BY 1;
SELECT reason FROM gundb.pending WHERE view = 'sales'::regclass ORDER BY reason;
SELECT count(*) FROM gundb.revert('tickets', ARRAY(SELECT id FROM tickets WHERE key > 't4'));
SELECT count(*) FROM gundb.pending;

-- A view of sums takes a revert, and an equal copy of another site, without a scan of the stream.
SELECT gundb.drop_view('prices');
BEGIN;
SELECT pg_stat_get_xact_numscans('tickets'::regclass) AS scans \gset
SELECT count(*) FROM gundb.revert('tickets', ARRAY[md5('t1')::uuid]);
SELECT * FROM sales ORDER BY 1;
SELECT outcome FROM test_apply(delivery((SELECT jsonb_build_array(jsonb_build_object(
    'site', 1, 'ms', 1, 'stream', 'tickets', 'id', id, 'type', type, 'key', key, 'data', data)) FROM tickets WHERE id = md5('t3')::uuid)));
SELECT * FROM sales ORDER BY 1;
SELECT pg_stat_get_xact_numscans('tickets'::regclass) - :scans AS scans;
COMMIT;
SELECT * FROM wrong;
-- The revert is reverted; a copy with other content comes first in total order.
SELECT count(*) FROM gundb.revert('tickets', ARRAY(SELECT id FROM tickets WHERE meta->'reverts' ? md5('t1')::uuid::text));
SELECT outcome FROM test_apply(delivery(jsonb_build_array(jsonb_build_object('site', 2, 'ms', 0, 'stream', 'tickets', 'id', md5('t3')::uuid,
    'type', 'Closed', 'key', 't3', 'data', jsonb_build_object('at', '2026-03-01', 'lines', ARRAY[line('jug', '1', '7'), line('tea', '1', '7')])))));
SELECT * FROM sales ORDER BY 1;
SELECT * FROM wrong;
SELECT type, "row" FROM gundb.view_history('sales', 'cup, 2026-03-01');
SELECT * FROM gundb.view_at(NULL::ticket_lines, clock => gundb.site_clock(), key => 't3, 2');

-- A constraint refuses one row. The other row has the event once, whatever happens next.
ALTER TABLE sales ADD CONSTRAINT modest CHECK (total < 100);
SELECT close('t9', line('tea', '100', '1'), line('cup', '1', '1'));
SELECT close('t10', line('cup', '1', '1'));
SELECT kind, key, sqlstate FROM gundb.pending;
SELECT gundb.retry_pending();
SELECT count(*) FROM gundb.revert('tickets', ARRAY[md5('t10')::uuid]);
SELECT * FROM sales ORDER BY 1;
SELECT * FROM wrong;
SELECT close('t11', line('tea', '-50', '1'));
SELECT * FROM sales ORDER BY 1;
SELECT count(*) FROM gundb.pending;
SELECT gundb.define_view('sales', (SELECT query FROM gundb.view WHERE view = 'sales'::regclass), version => 2, strict => true);
SELECT state, answer FROM pg_temp.attempt($$SELECT close('t12', line('tea', '100', '1'), line('cup', '1', '1'))$$);
SELECT state, answer, detail FROM pg_temp.attempt($$SELECT close('t12', line('tea', '"x"', '1'))$$);

-- Probable misspellings.
INSERT INTO tickets (type, key, data) VALUES ('Clossed', 't14', '{}');
INSERT INTO tickets (type, key, data) VALUES ('Closed', 't14', '{"at": "2026-03-02", "lines": [{"sku": "cup", "qtty": 1, "price": 1}]}');

-- Upcasts apply, and totals outlast forgetting if what they need is kept.
SELECT gundb.define_upcast('tickets', 'Closed', 2, '[{"rename": "items", "to": "lines"}]');
INSERT INTO tickets (type, key, data) VALUES ('Closed', 't13', '{"at": "2026-03-02", "items": [{"sku": "cup", "qty": 1, "price": 10}]}');
SELECT count(*) FROM gundb.forget('tickets', 't1', keep => '{at, lines}');
SELECT count(*) FROM gundb.forget('tickets', 't2');
SELECT * FROM sales ORDER BY 1;
SELECT count(*) FROM gundb.view_state WHERE position('qty' IN encode(state, 'escape')) > 0;
SELECT * FROM wrong;
SELECT relation, differing FROM gundb.self_check() ORDER BY relation::text;

-- A query that reads a value under both of its names gets a warning. A forgotten event that lacks its order stays in sums.
SELECT gundb.create_stream('doses');
INSERT INTO doses (type, key, data) VALUES ('Given', 'ada', '{"ward": "A", "qty": 2, "n": 1}'), ('Given', 'bob', '{"ward": "A", "mg": 3, "n": 2}');
SELECT gundb.define_view('wards', $$
    SELECT data->>'ward' AS ward, sum(coalesce(data->>'mg', data->>'qty')::numeric) AS mg,
           jsonb_agg(key ORDER BY (data->>'n')::int) AS patients FROM doses GROUP BY 1 $$, shared => false);
SELECT gundb.define_upcast('doses', 'Given', 2, '[{"rename": "qty", "to": "mg"}]');
SELECT count(*) FROM gundb.forget('doses', 'bob', keep => '{ward, mg}');
SELECT *, (SELECT count(*) FROM gundb.pending WHERE view = 'wards'::regclass) AS pending FROM wards;
SELECT gundb.drop_view('wards');
-- So does a version that alters the table in place.
SELECT gundb.define_view('given', $$ SELECT key, sum((data->>'mg')::int) AS mg FROM doses GROUP BY key $$);
SELECT gundb.define_view('given', $$ SELECT key, sum((data->>'mg')::int + (data->>'qty')::int) AS mg FROM doses GROUP BY key $$, version => 2);
SELECT gundb.withdraw_view('given');

-- The fold list, and the value @data.
SELECT gundb.create_view('log', 'tickets', '{"all": {"fold": "list", "value": {"Noted": "@data"}},
                                             "by_rank": {"fold": "list", "value": "note", "by": "-rank"}}', types => '{Noted}');
INSERT INTO tickets (type, key, data) VALUES ('Noted', 'n', '{"note": "a", "rank": 1}'), ('Noted', 'n', '{"note": null, "rank": 2}'), ('Noted', 'n', '{}');
SELECT * FROM log;

-- Queries outside the subset.
SELECT a.state, a.answer, a.hint FROM unnest(ARRAY[
    '', 'SELECT key, count(*) FROM tickets', 'SELECT key, count(*) FROM nowhere GROUP BY key',
    E'SELECT key,\n       sum(data->>''qty'') FROM tickets GROUP BY key', 'SELECT key FROM tickets GROUP BY key; DROP TABLE tickets',
    'SELECT key, sum(sum(1)) AS n FROM tickets GROUP BY key', 'SELECT now() AS at FROM tickets GROUP BY 1']) q,
    pg_temp.attempt(format('SELECT gundb.define_view(''v'', %L)', q)) a;
SELECT a.state, a.answer FROM unnest(ARRAY[
    $$SELECT gundb.alter_view('sales', drop => '{total}')$$, $$SELECT gundb.set_view_begin('sales', '{Closed}')$$,
    $$SELECT gundb.create_view('v', 'tickets', '"SELECT key FROM tickets GROUP BY key"')$$,
    $$SELECT gundb.define_view('v', NULL)$$, $$SELECT gundb.define_view('public.v', 'SELECT key FROM tickets GROUP BY 1')$$,
    $$SELECT gundb.define_view('v', 'SELECT key FROM tickets GROUP BY 1', version => 0)$$,
    $$SELECT gundb.define_view('tickets', 'SELECT key FROM tickets GROUP BY 1')$$,
    $$SELECT gundb.define_view('kinds', 'SELECT key FROM tickets GROUP BY 1')$$,
    $$SELECT gundb.define_view('kinds', 'SELECT key FROM tickets GROUP BY 1', shared => false)$$]) s, pg_temp.attempt(s) a;
