-- Views in SQL: NULL groups, the last step, time zones, tracked tables, and the hints for what is left out.
\i include/attempt.sql
\pset format unaligned
\pset null ∅
SET DateStyle = ISO;

SELECT gundb.create_stream('doses');
CREATE FUNCTION give(patient text, data jsonb) RETURNS void LANGUAGE sql AS $$
    INSERT INTO doses (type, key, data) VALUES ('Given', patient, data) $$;
CREATE VIEW wrong AS SELECT v.view, c.* FROM gundb.view v, gundb.check_view(v.view) c;
CREATE FUNCTION key_of(view regclass) RETURNS text LANGUAGE sql AS $$
    SELECT concat_ws(' ', pg_get_constraintdef(k.oid), c.relreplident)
      FROM pg_class c LEFT JOIN pg_constraint k ON k.conrelid = c.oid AND k.contype <> 'n' WHERE c.oid = view $$;

-- NULL is a group. A later version changes the key in place, in both directions.
\set lots 'SELECT sum((data->>''mg'')::int) AS mg, data->>''lot'' AS lot FROM public.doses '
SELECT key_of(gundb.define_view('lots', :'lots' || 'GROUP BY lot', strict => true));
SELECT give('ada', '{"mg": 2, "lot": "NULL"}'), give('bob', '{"mg": 30}'), give(NULL, '{"mg": 1}');
TABLE lots ORDER BY lot;
SELECT l.* FROM unnest('{"NULL", \\NULL}'::text[]) k, gundb.view_at(NULL::lots, clock => gundb.site_clock(), key => k) l;
GRANT SELECT ON lots TO PUBLIC;
SELECT key_of(gundb.define_view('lots', :'lots' || $$WHERE data->>'lot' IS NOT NULL GROUP BY lot$$, version => 2));
TABLE lots;
CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN coalesce(NEW, OLD); END';
CREATE TRIGGER pass BEFORE INSERT OR UPDATE OR DELETE ON lots FOR EACH ROW EXECUTE FUNCTION pass();
SELECT key_of(gundb.define_view('lots', replace(:'lots', ' FROM', ', count(*) FROM') || 'GROUP BY lot', version => 3));
SELECT give('cem', '{"mg": 4}');
TABLE lots ORDER BY lot;
SELECT answer FROM pg_temp.attempt('ALTER TABLE lots DROP CONSTRAINT lots_lot_key');

-- A view of gundb 0.4 keeps its rules when its definition is repeated.
SELECT gundb.define_view('earlier', 'SELECT key, count(*) FROM doses WHERE key IS NOT NULL GROUP BY 1', shared => false);
UPDATE gundb.view_definition SET columns = '"SELECT key, count(*) FROM doses GROUP BY 1"' WHERE relation = 'earlier'::regclass;
SELECT key_of(gundb.define_view('earlier', 'SELECT key, count(*) FROM doses GROUP BY key', shared => false));
SELECT gundb.drop_view('earlier');

-- HAVING hides a row and keeps its state. A row that cannot be computed is pending until it can.
SELECT gundb.define_view('rates', $$
    SELECT upper(key COLLATE "C") AS who, 60 / sum((data->>'mg')::int) AS rate FROM doses GROUP BY key HAVING count(*) > 1 ORDER BY 1 $$);
SELECT give('ada', '{"mg": 1}');
TABLE rates;
SELECT give('ada', '{"mg": -3}');
SELECT kind, view, key, reason, (SELECT count(*) FROM rates) FROM gundb.pending;
SELECT gundb.rebuild_view('rates');
SELECT status, message FROM gundb.check_health('pending');
SELECT give('ada', '{"mg": 5}');
SELECT *, (SELECT count(*) FROM gundb.pending) AS pending FROM rates;

-- The state of count(DISTINCT) does not grow. Forgetting removes the members.
SELECT key_of(gundb.define_view('total', 'SELECT count(DISTINCT key) AS patients, max(hlc::timestamptz) IS NULL AS is_empty FROM doses'));
INSERT INTO doses (type, key, data) SELECT 'Seen', n % 500, '{}' FROM generate_series(1, 700) n;
SELECT give('1', '{}'), give('dan', '{}');
SELECT count(*) FROM gundb.forget('doses', 'bob');
SELECT *, (SELECT count(*) FROM gundb.view_member) AS members, (SELECT max(length(state)) < 60 FROM gundb.view_state) AS is_small FROM total;
CREATE TRIGGER pass BEFORE INSERT OR UPDATE OR DELETE ON total FOR EACH ROW EXECUTE FUNCTION pass();
SET client_min_messages = error;
CREATE PUBLICATION totals FOR TABLE total;
RESET client_min_messages;
SELECT gundb.define_view('total', $$SELECT count(DISTINCT key) AS patients, count(*) AS events FROM doses WHERE type = 'Given'$$, version => 2);
SELECT give('eve', '{}');
TABLE total;
SELECT max("row"->>'patients') FROM gundb.view_history('total', '');
SELECT answer FROM pg_temp.attempt('DROP INDEX ' || (SELECT indexrelid::regclass FROM pg_index WHERE indrelid = 'total'::regclass));
TABLE wrong;
SELECT sum(differing) FROM gundb.self_check();

-- The session's zone is fixed with the view. Health tells when the server's rules for it have changed.
SET TimeZone = 'America/Lima';
\set days 'SELECT (data->>''at'')::timestamptz::date AS day, count(*) FROM doses WHERE data ? ''at'' GROUP BY 1'
SELECT gundb.define_view('days', :'days');
SET TimeZone = 'Asia/Tokyo';
SELECT gundb.define_view('days', :'days'), gundb.define_view('days_in_tokyo', :'days', shared => false);
SET TIME ZONE -9;
SELECT gundb.define_view('days_at_sea', :'days', shared => false), give('ada', '{"at": "2027-06-01T03:00:00Z"}');
SELECT * FROM days, days_in_tokyo, days_at_sea;
SELECT message FROM gundb.check_health('rebuild');
UPDATE gundb.view_definition SET filter = (SELECT replace(rules::text, 'America/Lima', 'Asia/Tokyo') FROM gundb.view WHERE view = 'days'::regclass)
 WHERE relation = 'days_in_tokyo'::regclass;
SELECT message FROM gundb.check_health('rebuild');
SELECT a.answer FROM unnest('{Mars/Olympus, America/Argentina, Europe/../UTC}'::text[]) z,
    pg_temp.attempt(format('SELECT gundb.define_view(''v'', %L)', format('SELECT hlc::timestamptz AT TIME ZONE %L AS t FROM doses', z))) a;

-- The stream of a tracked table has changes, not rows.
CREATE TABLE vial (id int PRIMARY KEY, ward text);
SELECT gundb.track_table('vial');
SELECT a.state, a.answer, a.hint FROM unnest(ARRAY[
    'SELECT ward, count(*) FROM vial GROUP BY 1', 'SELECT count(*) FROM vial', 'SELECT type, count(*) FROM public.vial GROUP BY 1',
    'SELECT type, count(*) FROM vial GROUP BY 1', 'SELECT count(*) FROM tracked.vial']) WITH ORDINALITY q (query, n),
    pg_temp.attempt(format('SELECT gundb.define_view(%L, %L)', 'v' || n, query)) a;

-- Each hint for what is left out has an ordinary view over the views a and b, which gives the rows of the refused query.
BEGIN;
SELECT gundb.create_stream('s');
INSERT INTO s (type, key, data) SELECT 'A', n % 13, jsonb_build_object('n', n * n, 'day', current_date - n % 11) FROM generate_series(1, 60) n;
CREATE FUNCTION follow(refused text, a text, b text, OUT problem text, OUT rows bigint, OUT differing bigint)
    LANGUAGE plpgsql SET client_min_messages = warning AS $$
DECLARE
    hint text;
BEGIN
    SELECT t.answer, t.hint INTO problem, hint FROM pg_temp.attempt(format('SELECT gundb.define_view(''v'', %L)', refused)) t;
    PERFORM gundb.define_view('a', a, shared => false), gundb.define_view('b', coalesce(b, a), shared => false);
    EXECUTE substring(hint FROM '(CREATE VIEW .*)\.$');
    EXECUTE format('SELECT (SELECT count(*) FROM report), count(*)
                      FROM ((TABLE report EXCEPT ALL (%1$s)) UNION ALL ((%1$s) EXCEPT ALL TABLE report)) d', refused) INTO rows, differing;
    DROP VIEW report;
    PERFORM gundb.drop_view(name::regclass) FROM unnest('{a, b}'::text[]) name;
END $$;
\set sums 'SELECT key, sum((data->>''n'')::int) AS total FROM s GROUP BY 1'
\set counts 'SELECT key, count(*) FROM doses WHERE type = ''Seen'' GROUP BY 1'
\set daily 'SELECT (data->>''day'')::date AS day, count(*) AS total FROM s GROUP BY 1'
SELECT f.* FROM (VALUES
    (format('SELECT * FROM (%s) x JOIN (%s) y USING (key)', :'sums', :'counts'), :'sums', :'counts'),
    (:'sums' || ' UNION ALL ' || :'counts', :'sums', :'counts'),
    (replace(:'sums', 'BY 1', 'BY ROLLUP (key)'), :'sums', $$SELECT NULL AS key, sum((data->>'n')::int) FROM s$$),
    (:'sums' || ' ORDER BY 2 DESC LIMIT 10', :'sums', NULL),
    (format('SELECT avg(total) FROM (%s) x', :'sums'), :'sums', NULL),
    (replace(:'daily', ' FROM', $$, sum(count(*)) OVER (ORDER BY (data->>'day')::date) FROM$$), :'daily', NULL),
    (replace(:'daily', 'GROUP', $$WHERE (data->>'day')::date > current_date - 7 GROUP$$), :'daily', NULL),
    ($$SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY (data->>'n')::int) FROM s$$, $$SELECT (data->>'n')::int AS value FROM s$$, NULL)
) q (refused, a, b), follow(refused, a, b) f;
COMMIT;

SELECT gundb.reset();
TABLE total;
TABLE wrong;
