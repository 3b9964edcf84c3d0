-- The worker tries deferred keys in turn, even if one refused key takes all the time that it has for a view.
\i include/apply.sql
SELECT gundb.create_stream('moves');
SELECT gundb.create_view('counts', 'moves', '{"n": {"fold": "count"}}');
-- The refusal takes longer than WORKER_TRIES_FOR. The worker then pauses for so long that the key is due again.
CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(0.6); RAISE 'no'; END $$;
CREATE TRIGGER refuse BEFORE INSERT ON counts FOR EACH ROW EXECUTE FUNCTION refuse();
SELECT * FROM test_apply(delivery('[{"site": 2, "ms": 1, "type": "Moved", "key": "a"}, {"site": 2, "ms": 2, "xact": 1, "type": "Moved", "key": "b"}]'));
DO $$ BEGIN
    FOR i IN 1..1200 LOOP
        EXIT WHEN (SELECT sum(tries) FROM gundb.pending) >= 2;
        PERFORM pg_sleep(0.05);
    END LOOP;
END $$;
SELECT key, tries > 0 AS was_tried FROM gundb.pending ORDER BY key;
