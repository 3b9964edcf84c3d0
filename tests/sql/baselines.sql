-- Ended runs with large clocks are packed relative to shared baselines, and give the same contexts.
\i include/apply.sql
CREATE FUNCTION test_pack_epochs(rows bigint) RETURNS bigint LANGUAGE c VOLATILE AS '$libdir/gundb', 'gundb_test_pack_epochs';
SELECT gundb.create_stream('moves') IS NOT NULL AS made;

-- Three sites have eight runs each. Their clocks have lanes of a stream that this site does not take.
CREATE TABLE sent AS
    SELECT s, r, n, ARRAY(SELECT dot(100 + l % 20, n + (l = s)::integer, 0, hashint4(l) & 2147483647, 'other')
                            FROM generate_series(s, 400 + 4 * r + n) l) AS seen
      FROM generate_series(1, 3) s, generate_series(1, 8) r, generate_series(1, 4) n;
CREATE FUNCTION deliver(runs integer[], numbers integer[]) RETURNS SETOF text LANGUAGE sql AS $$
    SELECT DISTINCT outcome FROM test_apply((
        SELECT delivery(jsonb_agg(jsonb_build_object('site', s, 'run', r, 'lane', n, 'ms', 10 * r + n, 'epoch', n, 'type', 'Moved')))
               || jsonb_build_object('epochs', jsonb_agg(epoch(s, n, seen, r)))
          FROM sent WHERE r = ANY (runs) AND n = ANY (numbers)))
$$;
CREATE VIEW contexts AS
    SELECT count(*), count(*) FILTER (WHERE (SELECT gundb.clock_of(d) FROM unnest(seen) d) =
               (SELECT gundb.clock_of(gundb.dot(e.site, e.stream, e.lane, e.seq)) FROM gundb.clock_entries(gundb.context(m)) e WHERE e.site <> m.site)) AS are_right,
           (SELECT array_agg(DISTINCT run) FROM gundb.epoch WHERE since IS NULL) AS unpacked
      FROM moves m JOIN sent ON (m.site, m.lane) = (site(s), lane(r, n));

SELECT deliver('{4, 5, 6, 7}', '{2, 3}');
SELECT deliver('{8}', '{2}');
SELECT FROM test_pack_epochs(256);
\c
TABLE contexts;

-- Earlier runs arrive late, and so do epochs before, within and after packed ones. The present run goes on.
SELECT deliver('{1, 2, 3, 4}', '{1, 2, 4}') ORDER BY 1;
SELECT FROM test_pack_epochs(256);
SELECT deliver('{8}', '{3}');
SELECT FROM test_pack_epochs(256);
\c
TABLE contexts;
SELECT bool_and(clock = '{}') AS are_relative, (SELECT count(*) FROM gundb.epoch_baseline) < count(*) / 3 AS share_baselines
  FROM gundb.epoch_block;

-- A lost baseline is an error, and never an empty context.
DELETE FROM gundb.epoch_baseline;
\set VERBOSITY sqlstate
TABLE contexts;
