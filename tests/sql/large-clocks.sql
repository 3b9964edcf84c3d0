-- The epochs of a large clock are stored as differences, and give the same contexts: as rows, packed and thinned.
\i include/apply.sql
CREATE FUNCTION test_pack_epochs(rows bigint) RETURNS bigint LANGUAGE c VOLATILE AS '$libdir/gundb', 'gundb_test_pack_epochs';
CREATE FUNCTION test_thin_epochs(before gundb.hlc) RETURNS bigint LANGUAGE c VOLATILE AS '$libdir/gundb', 'gundb_test_thin_epochs';
SELECT gundb.create_stream('moves') IS NOT NULL AS made;

-- Two hundred sites write an event each, which arrive one by one. Each is followed by an event of site 1, which has seen
-- all of them so far. This site appends after every fortieth, and notes what it holds.
CREATE TABLE theirs AS SELECT
    delivery(jsonb_agg(jsonb_build_object('site', 1000 + n, 'ms', 2 * n, 'type', 'Device') ORDER BY n)) AS devices,
    delivery(jsonb_agg(jsonb_build_object('site', 1, 'ms', 2 * n + 1, 'epoch', n, 'type', 'Hub') ORDER BY n)) AS hub
    FROM generate_series(1, 200) n;
CREATE FUNCTION first_devices(n bigint) RETURNS gundb.dot[] LANGUAGE sql
    AS $$SELECT array_agg(dot(1000 + m, 1)) FROM generate_series(1, n::integer) m$$;
CREATE TABLE held (key text, clock gundb.clock);
DO $$
DECLARE
    t theirs := (SELECT theirs FROM theirs);
BEGIN
    FOR n IN 1..200 LOOP
        PERFORM test_apply(jsonb_build_object('transactions', jsonb_build_array(t.devices->'transactions'->(n - 1), t.hub->'transactions'->(n - 1)),
                                              'epochs', jsonb_build_array(epoch(1000 + n, 0, '{}'), epoch(1, n, first_devices(n)))));
        COMMIT;
        IF n % 40 = 0 AND n < 200 THEN
            INSERT INTO held VALUES (n, gundb.site_clock());
            INSERT INTO moves (type, key) VALUES ('Ours', n);
            COMMIT;
        END IF;
    END LOOP;
END
$$;
CREATE VIEW contexts AS
    SELECT type, count(*), count(*) FILTER (WHERE CASE type
        WHEN 'Ours' THEN gundb.context(m) = (SELECT clock FROM held WHERE held.key = m.key)
        ELSE (SELECT gundb.clock_of(gundb.dot(e.site, e.stream, e.lane, e.seq)) FROM gundb.clock_entries(gundb.context(m)) e WHERE e.site <> site(1))
             = (SELECT gundb.clock_of(d) FROM unnest(first_devices(epoch)) d) END) AS are_right
      FROM moves m WHERE type <> 'Device' GROUP BY type ORDER BY type;
CREATE VIEW sizes AS
    SELECT site = site(1) AS of_site_1, max((SELECT count(*) FROM gundb.clock_entries(clock))) FILTER (WHERE number > 100) < 25 AS are_small,
           count(DISTINCT base) > 3 AS have_bases
      FROM gundb.epoch WHERE site IN (site(1), gundb.site_id()) GROUP BY 1 ORDER BY 1;
TABLE contexts;
TABLE sizes;
CREATE TABLE now AS SELECT gundb.clock_at(now()) AS clock;
SELECT clock = gundb.site_clock() AS is_whole FROM now;

-- The rows that remain add to packed epochs. Each new session finds them without a cache.
SELECT test_pack_epochs(1) > 0 AS packed;
\c
TABLE contexts;
SELECT test_thin_epochs((now() + interval '40 days')::gundb.hlc) >= 0 AS thinned;
\c
TABLE contexts;
INSERT INTO held VALUES ('last', gundb.site_clock());
INSERT INTO moves (type, key) VALUES ('Ours', 'last');
TABLE contexts;

-- The clock follows deliveries that are rolled back, and more lanes than the log of changes has entries for.
CREATE FUNCTION lanes() RETURNS bigint LANGUAGE sql
    AS $$SELECT count(*) FROM gundb.clock_entries(gundb.site_clock()) WHERE stream = gundb.stream_id('moves')$$;
SELECT lanes();
BEGIN;
SAVEPOINT before;
SELECT outcome FROM test_apply(delivery('[{"site": 2, "ms": 1, "type": "Undone"}]'));
SELECT lanes();
ROLLBACK TO before;
SELECT lanes();
SELECT outcome FROM test_apply(delivery('[{"site": 3, "ms": 1, "type": "Kept"}]'));
CREATE TEMP TABLE undone AS SELECT delivery(jsonb_agg(jsonb_build_object('site', 4, 'lane', n, 'xact', 1, 'ms', n, 'type', 'Undone'))) AS delivery FROM generate_series(1, 200) n;
DO $$
BEGIN
    FOR n IN 1..85 LOOP
        BEGIN
            PERFORM test_apply(delivery) FROM undone;
            RAISE SQLSTATE 'P0099';
        EXCEPTION WHEN SQLSTATE 'P0099' THEN
        END;
    END LOOP;
END
$$;
SELECT lanes();
ROLLBACK;
SELECT lanes();
