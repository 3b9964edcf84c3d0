-- A backend caches the clocks of epochs. An epoch that is rolled back may arrive again with another clock, and then
-- only that one counts. Builds with debug assertions raise an error if a cached clock differs from the stored one.
\i include/apply.sql
CREATE TABLE note (id integer PRIMARY KEY, body text);
SELECT gundb.track_table('note');

-- Site 2 inserts a row and updates it. Site 3 updates it later, having seen site 2's events up to the given one.
CREATE FUNCTION conflicts_after(seen bigint) RETURNS bigint LANGUAGE sql AS $$
    SELECT count(*) FROM test_apply(delivery('[
        {"site": 2, "ms": 1, "stream": "note", "type": "Inserted", "key": "1", "data": {"id": 1, "body": "first"}},
        {"site": 2, "ms": 2, "stream": "note", "type": "Updated", "key": "1", "data": {"body": "of 2"}},
        {"site": 3, "ms": 3, "stream": "note", "type": "Updated", "key": "1", "data": {"body": "of 3"}, "epoch": 1}]',
        ARRAY[epoch(3, 1, ARRAY[dot(2, seen, stream => 'note')])]));
    SELECT count(*) FROM gundb.conflict;
$$;

BEGIN;
SELECT conflicts_after(1);
ROLLBACK;

BEGIN;
SAVEPOINT before;
SELECT conflicts_after(2);
ROLLBACK TO before;
SELECT conflicts_after(1);
COMMIT;
