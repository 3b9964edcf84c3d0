-- Epochs are removed and packed without changing the context of any event.
\i include/apply.sql
SET TimeZone = 'UTC';
CREATE FUNCTION test_pack_epochs(rows bigint) RETURNS bigint LANGUAGE c VOLATILE AS '$libdir/gundb', 'gundb_test_pack_epochs';
CREATE FUNCTION test_thin_epochs(before gundb.hlc) RETURNS bigint LANGUAGE c VOLATILE AS '$libdir/gundb', 'gundb_test_thin_epochs';
SELECT gundb.create_stream('moves') IS NOT NULL AS made;

-- Three hundred deliveries from site 2, each depending on one more event of site 3. This site appends after every
-- tenth.
CREATE TABLE theirs AS SELECT delivery(jsonb_agg(jsonb_build_object('site', 2, 'ms', n, 'epoch', n, 'type', 'Theirs', 'key', n::text) ORDER BY n),
                                       array_agg(epoch(2, n, ARRAY[dot(3, n)]))) AS all_of_them FROM generate_series(1, 300) n;
DO $$
DECLARE
    d jsonb := (SELECT all_of_them FROM theirs);
    epochs jsonb := (SELECT jsonb_object_agg(e->>'number', e) FROM jsonb_array_elements(d->'epochs') e);
BEGIN
    FOR n IN 1..300 LOOP
        PERFORM test_apply(jsonb_build_object('transactions', jsonb_build_array(d->'transactions'->(n - 1)),
                                              'epochs', jsonb_build_array(epochs->n::text)));
        COMMIT;
        IF n % 10 = 0 THEN
            INSERT INTO moves (type, key) VALUES ('Ours', n::text);
            COMMIT;
        END IF;
    END LOOP;
END
$$;
SELECT type, count(*) FROM moves GROUP BY type ORDER BY type;

-- ---------------------------------------------------------------------------------------------------------------------
-- Removal
-- ---------------------------------------------------------------------------------------------------------------------

-- Of this site's own epochs, those remain that events refer to, the first, the last two, and the last of each minute.
SELECT count(DISTINCT number) BETWEEN 30 AND 40 AS few FROM gundb.epoch JOIN gundb.own_run USING (site, run);
SELECT count(*) FROM gundb.epoch WHERE site = site(2);

-- ---------------------------------------------------------------------------------------------------------------------
-- Packing
-- ---------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION contexts() RETURNS TABLE (hlc gundb.hlc, seen text) LANGUAGE sql AS $$SELECT hlc, gundb.context(m)::text FROM moves m$$;
CREATE TABLE before AS SELECT * FROM contexts();
CREATE TABLE times AS SELECT at, gundb.clock_at(at)::text AS clock FROM (SELECT min(since::timestamptz) + n * (max(since::timestamptz) - min(since::timestamptz)) / 20 AS at
    FROM gundb.epoch, generate_series(-1, 20) n GROUP BY n) AS t;
SELECT test_pack_epochs(1000) AS none_has_so_many, test_pack_epochs(16) > 0 AS packed, test_pack_epochs(16) AS nothing_is_left;
SELECT count(*) < 40 AS few, (SELECT count(*) FROM gundb.epoch_block) BETWEEN 2 AND 6 AS blocks FROM gundb.epoch;
SELECT count(*) AS events, (SELECT count(*) FROM (SELECT * FROM contexts() EXCEPT SELECT * FROM before) AS changed) AS changed FROM before;
SELECT count(*) AS times, count(*) FILTER (WHERE gundb.clock_at(at)::text <> clock) AS changed FROM times;
-- Packed epochs are exported with the events.
SELECT (gundb.inspect_bundle(b)->>'epochs')::integer >= 330 AS told FROM gundb.export_bundle() b;

-- Epochs that arrive late, from another lane, belong between packed ones.
SELECT outcome, count(*) FROM test_apply(delivery((SELECT jsonb_agg(jsonb_build_object('site', 5, 'ms', n, 'epoch', 10 * n, 'type', 'Even') ORDER BY n) FROM generate_series(1, 50) n),
                                                  (SELECT array_agg(epoch(5, 10 * n, ARRAY[dot(4, n)])) FROM generate_series(1, 50) n))) GROUP BY outcome;
SELECT test_pack_epochs(16) > 0 AS packed;
SELECT outcome, count(*) FROM test_apply(delivery((SELECT jsonb_agg(jsonb_build_object('site', 5, 'ms', 100 + n, 'lane', 1, 'epoch', 10 * n - 5, 'type', 'Odd') ORDER BY n) FROM generate_series(1, 50) n),
                                                  (SELECT array_agg(epoch(5, 10 * n - 5, ARRAY[dot(4, n), dot(3, 1)])) FROM generate_series(1, 50) n))) GROUP BY outcome;
SELECT test_pack_epochs(16) > 0 AS packed;
SELECT type, count(*), count(*) FILTER (WHERE gundb.context(m) >= (SELECT gundb.clock_of(d) FROM unnest(ARRAY[dot(4, (epoch + 5) / 10)]) AS d)) AS have_seen
  FROM moves m WHERE type IN ('Even', 'Odd') GROUP BY type ORDER BY type;
SELECT count(*) FROM gundb.epoch WHERE site = site(5);

-- ---------------------------------------------------------------------------------------------------------------------
-- Rounding of an epoch's time
-- ---------------------------------------------------------------------------------------------------------------------

INSERT INTO gundb.epoch (site, run, number, clock, since) SELECT site(9), 1, number, '{}', since::gundb.hlc
  FROM (VALUES (0, '2020-01-01T10:00:10.000Z'), (1, '2020-01-01T10:00:20.000Z'), (7, '2020-01-01T10:00:50.000Z'), (9, '2020-01-01T10:05:30.000Z')) AS v (number, since);
SELECT at::time, gundb.moment_at(at)::time AS counts_until FROM unnest(ARRAY['2020-01-01 10:00:00', '2020-01-01 10:00:15', '2020-01-01 10:00:30', '2020-01-01 10:00:55', '2020-01-01 10:04:59.9',
    '2020-01-01 10:05:00', '2020-01-01 10:05:20', '2020-01-01 10:05:40']::timestamptz[]) AS at;
SELECT gundb.moment_at('-infinity'), gundb.moment_at('infinity'), gundb.moment_at(NULL), gundb.moment_at(now()) = now() AS now;

-- ---------------------------------------------------------------------------------------------------------------------
-- Thinning
-- ---------------------------------------------------------------------------------------------------------------------

-- One epoch per minute, of an old run. Events refer to two of them.
INSERT INTO gundb.epoch (site, run, number, clock, since) SELECT site(8), 1, n, coalesce(gundb.clock_of(dot(3, n)) FILTER (WHERE n > 0), '{}'), stamp(n * 60000) FROM generate_series(0, 400) n GROUP BY n;
SELECT outcome FROM test_apply(delivery('[{"site": 8, "ms": 6000001, "epoch": 100, "type": "Old"}, {"site": 8, "ms": 12420001, "epoch": 207, "type": "Old"}]'));
SELECT test_pack_epochs(16) > 0 AS packed;
SELECT sum(length(later)) AS bytes FROM gundb.epoch_block WHERE site = site(8);
SELECT test_thin_epochs(stamp(0)) AS none_is_so_old, test_thin_epochs(stamp(86400000)) AS thinned, test_thin_epochs(stamp(86400000)) AS nothing_is_left;
SELECT sum(length(later)) AS bytes FROM gundb.epoch_block WHERE site = site(8);
SELECT epoch, gundb.context(m) >= gundb.clock_of(dot(3, epoch)) AS has_seen FROM moves m WHERE type = 'Old' GROUP BY m, epoch ORDER BY epoch;
SELECT at::time, gundb.moment_at(at)::time AS counts_until FROM unnest(ARRAY['2026-01-01 00:30:00', '2026-01-01 01:45:00', '2026-01-01 02:00:00']::timestamptz[]) AS at;

-- ---------------------------------------------------------------------------------------------------------------------
-- Transactions over several streams
-- ---------------------------------------------------------------------------------------------------------------------

SELECT gundb.create_stream('a') IS NOT NULL AS a, gundb.create_stream('b') IS NOT NULL AS b;
BEGIN;
INSERT INTO moves (type) VALUES ('Both');
INSERT INTO a (type) VALUES ('Both');
COMMIT;
BEGIN;
INSERT INTO a (type) VALUES ('Gone');
INSERT INTO b (type) VALUES ('Gone');
COMMIT;
SELECT count(*) FROM gundb.transaction_span;
SELECT gundb.drop_stream('a');
SELECT count(*) FROM gundb.transaction_span;
SELECT gundb.drop_stream('b');
SELECT count(*) FROM gundb.transaction_span;
