-- The epochs of 100 devices with 52 restarts each, one for each run: as deliveries store them, and packed.
-- The devices write in turn, to a stream that all get and to one that no other device gets.
CREATE EXTENSION gundb;
CREATE FUNCTION pack_epochs(rows bigint) RETURNS bigint LANGUAGE c AS '$libdir/gundb', 'gundb_test_pack_epochs';
CREATE AGGREGATE joined(gundb.clock) (SFUNC = gundb.clock_join, STYPE = gundb.clock, INITCOND = '{}');
CREATE TABLE whole (LIKE gundb.epoch INCLUDING ALL);
INSERT INTO whole
SELECT site, ('x' || run)::bit(48)::bigint, 0, gundb.clock_join(joined(shared) OVER (ORDER BY turn), own)
  FROM (SELECT turn, site, run, gundb.clock_of(gundb.dot(site, gundb.stream_id('gundb'), lane, 1)) AS shared,
               joined(gundb.clock_of(gundb.dot(site, site, lane, 500))) OVER (PARTITION BY site ORDER BY turn) AS own
          FROM generate_series(1, 100 * 53) AS turn, CAST(md5((turn % 100)::text) AS uuid) AS site,
               substr(md5('run' || turn), 1, 12) AS run, CAST(run || '-0' AS gundb.lane) AS lane
         GROUP BY turn, site, run) AS turns;
INSERT INTO gundb.epoch TABLE whole;
SELECT pack_epochs(256) AS steps \gset
VACUUM FULL gundb.epoch;
SELECT format('PostgreSQL, 1 a run: %s MB; without baselines %s MB', round(sum(pg_total_relation_size(name)) / 1e6, 1),
              round(pg_total_relation_size('whole') / 1e6, 1))
  FROM unnest('{gundb.epoch, gundb.epoch_block, gundb.epoch_baseline}'::regclass[]) AS name;
