-- A site that holds what a fleet has written: `sites` devices with ten streams and `runs` runs each, one event a lane.
-- The events are loaded past the trigger. Their chains are made up, so they cannot be sent.
CREATE EXTENSION gundb;
SELECT gundb.create_stream(CASE WHEN n = 1 THEN 'sales' ELSE 'log' || n END) FROM generate_series(1, 10) n;
SELECT format($$
    ALTER TABLE %1$I DISABLE TRIGGER zz_gundb_stamp;
    INSERT INTO %1$I (site, lane, seq, hlc, xact, epoch, id, chain, salt, type)
    SELECT md5(site::text)::uuid, (substr(md5(site || '/' || run), 1, 12) || '-0')::gundb.lane, 1, stamp, stamp, 0,
           md5(site || ' ' || run)::uuid, md5('')::gundb.chain, md5('')::uuid, 'Started'
      FROM generate_series(1, %2$s) site, generate_series(1, %3$s) run,
           LATERAL (SELECT (date '2026-01-01' + run * interval '1 hour')::timestamptz::gundb.hlc) AS at (stamp)
     ORDER BY 1, 2;
    ALTER TABLE %1$I ENABLE ALWAYS TRIGGER zz_gundb_stamp$$, name, :sites, :runs)
  FROM gundb.stream_table WHERE name <> 'gundb' \gexec
VACUUM ANALYZE;
