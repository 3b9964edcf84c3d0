-- Kept views at a site that is alone: bad input, privileges, the past, the self-check, and a wrong order to forget.
\i include/attempt.sql
\pset format unaligned
SELECT gundb.set_site_name('alone'), gundb.create_stream('readings');
SELECT FROM gundb.define_view('highest', $$
    SELECT key, max((data->>'c')::int) AS c, count(DISTINCT data->>'c') AS kinds FROM readings WHERE key IS NOT NULL GROUP BY 1$$);
SELECT FROM gundb.create_view('counts', 'readings', '{"n": {"fold": "count"}}');
SELECT FROM gundb.create_view('tags', 'readings', '{"n": {"fold": "count"}}', delete => '{Removed}');
CREATE TABLE stock (id int PRIMARY KEY);
SELECT FROM gundb.track_table('stock');
SELECT FROM gundb.create_view('changes', 'stock', '{"n": {"fold": "count"}}');

SELECT gundb.keep_view(NULL);
SELECT gundb.keep_view('readings');
SELECT gundb.keep_view('tags');
SELECT gundb.keep_view('changes');
SELECT gundb.discard_kept_state('highest');
CREATE ROLE regress_keeper;
SET ROLE regress_keeper;
SELECT gundb.keep_view('highest');
TABLE gundb.view_kept;
RESET ROLE;
ALTER TABLE highest OWNER TO regress_keeper;
ALTER TABLE readings OWNER TO regress_keeper;
SET ROLE regress_keeper;
SELECT gundb.keep_view('highest'), gundb.keep_view('highest');
RESET ROLE;
REASSIGN OWNED BY regress_keeper TO CURRENT_USER;
DROP ROLE regress_keeper;
SELECT gundb.keep_view('counts'), gundb.drop_view('tags'), gundb.drop_view('changes');

CREATE PROCEDURE pg_temp.await(condition text) LANGUAGE plpgsql AS $$
DECLARE
    holds boolean;
BEGIN
    FOR attempt IN 1 .. 1200 LOOP
        EXECUTE 'SELECT ' || condition INTO holds;
        IF holds THEN RETURN; END IF;
        COMMIT;
        PERFORM pg_sleep(0.05);
    END LOOP;
    RAISE 'never true: %', condition;
END $$;
CREATE PROCEDURE pg_temp.measure(keys text[], celsius int[]) LANGUAGE sql AS $$
    INSERT INTO readings (type, key, data) SELECT 'Read', k, jsonb_build_object('c', c) FROM unnest(keys, celsius) u (k, c)
$$;
CALL pg_temp.measure('{fridge}', '{19}');
SELECT gundb.site_clock() AS early \gset
CALL pg_temp.measure('{fridge, cellar, cellar}', '{5, 12, 8}');
SELECT gundb.set_retention('readings', '1 s');
CALL pg_temp.await('count(*) = 1 FROM readings');
SELECT view, kept, partial_before, gundb.rebuild_view(view) FROM gundb.view ORDER BY view::text;
SELECT * FROM highest JOIN counts USING (key) ORDER BY key;
SELECT * FROM gundb.view_at(NULL::highest, key => 'fridge');
SELECT state FROM pg_temp.attempt(format('SELECT gundb.view_at(NULL::highest, clock => %L::gundb.clock)', :'early'));
SELECT "row" FROM gundb.view_history('highest', 'cellar');

-- Nothing throws the state away unasked.
SELECT gundb.drop_view('highest');
SELECT gundb.withdraw_view('highest');
SELECT gundb.define_view('highest', 'SELECT key, count(*) AS n FROM readings GROUP BY 1', version => 2);
SELECT gundb.alter_view('counts', add => '{"c": {"fold": "sum", "value": "c"}}');
SELECT gundb.set_view_begin('counts', '{Read}');
SELECT gundb.discard_kept_row('highest', NULL);
SELECT gundb.discard_kept_row('highest', 'attic');
SELECT gundb.accept_kept_state('highest', 'all');

-- The checks miss no row that has only dropped events.
ALTER TABLE highest DISABLE TRIGGER ALL;
DELETE FROM highest WHERE key = 'fridge';
ALTER TABLE highest ENABLE ALWAYS TRIGGER gundb_guard;
SELECT * FROM gundb.check_view('highest');
SELECT differing FROM gundb.self_check('highest');
SELECT gundb.rebuild_view('highest');
SELECT differing FROM gundb.self_check('highest');

-- The rows that a wrong order has hidden join those that were kept since.
SELECT id AS wrong FROM gundb.forget('readings', key => 'fridge') \gset
CALL pg_temp.await('count(*) = 1 FROM highest');
CALL pg_temp.measure('{fridge, fridge, fridge, cellar}', '{5, 5, 6, 8}');
CALL pg_temp.await($$count(*) = 0 FROM readings WHERE key = 'fridge'$$);
SELECT * FROM highest ORDER BY key;
SELECT gundb.accept_kept_state('highest', :'wrong');
SELECT gundb.stop_forgetting(:'wrong'), gundb.accept_kept_state('highest', :'wrong');
SELECT * FROM highest ORDER BY key;
SELECT stream, action FROM gundb.forget_preview('fridge');

-- An approval hides them again, and a restore brings them back by itself.
SELECT gundb.set_retention('readings', NULL);
SELECT id AS wrong FROM gundb.forget('readings', key => 'cellar') \gset
CALL pg_temp.await('count(*) = 1 FROM highest');
SELECT gundb.stop_forgetting(:'wrong'), gundb.accept_kept_state('highest', :'wrong');
SELECT gundb.kept_keys('highest');
SELECT gundb.approve_forgetting(:'wrong');
CALL pg_temp.await('count(*) = 1 FROM highest');
SELECT FROM gundb.restore_forgotten(:'wrong');
CALL pg_temp.await($$c = 12 FROM highest WHERE key = 'cellar'$$);

-- A stricter order does not name the dropped events that the first has spared.
SELECT id AS mild FROM gundb.forget('readings', key => 'cellar', keep => '{@key, c}') \gset
SET client_min_messages = error;
SELECT FROM gundb.forget('readings', ids => ARRAY[:'mild'::uuid]);
CALL pg_temp.await($$count(*) = 2 FROM gundb.problem WHERE message LIKE '%may have content of order%'$$);

-- After a change of upcasts, the paths of an order no longer say what the rows have.
SELECT gundb.define_upcast('readings', 'Read', 2, '[{"rename": "t", "to": "c"}]');
SELECT gundb.accept_kept_state('highest', 'definition');
SELECT FROM gundb.forget('readings', key => 'fridge', keep => '{@key, c}');
CALL pg_temp.await($$count(*) = 2 FROM gundb.problem WHERE message LIKE '%highest%may have content of order%'$$);

-- An order is stuck while the view's table holds on to a row.
CREATE TABLE alarm (key text REFERENCES highest);
INSERT INTO alarm VALUES ('fridge');
SELECT FROM gundb.forget('readings', key => 'fridge');
CALL pg_temp.await($$count(*) = 1 FROM gundb.problem WHERE code = 'order_stuck'$$);
DROP TABLE alarm;
SELECT FROM gundb.retry_pending();
CALL pg_temp.await($$count(*) = 0 FROM highest WHERE key = 'fridge'$$);

SELECT gundb.reset();
SELECT kept, gundb.rebuild_view(view) FROM gundb.view;
SELECT gundb.discard_kept_state('highest'), gundb.discard_kept_state('counts');
SELECT count(*) FROM gundb.view_kept;
