-- A faulty site updates rows, and claims to have seen an update with a later stamp. That update still wins, as it does
-- at sites that get the events one by one.
\i include/apply.sql
CREATE TABLE note (id integer PRIMARY KEY, body text);
INSERT INTO note SELECT n, 'first' FROM generate_series(1, 5) n;
SELECT gundb.track_table('note');
-- Site 3 tracks the table too.
INSERT INTO gundb.definer VALUES (site(3));
SELECT outcome FROM test_apply(delivery((
    SELECT jsonb_agg(jsonb_build_object('site', 3, 'ms', seq, 'stream', 'gundb', 'type', type, 'key', key, 'data', data))
      FROM gundb.event WHERE type = 'TableTracked')));

-- Its stamps are older than those of the rows.
SELECT count(*) FROM test_apply(delivery(
    (SELECT jsonb_agg(jsonb_build_object('site', 3, 'ms', 100 + n, 'stream', 'note', 'type', 'Updated', 'key', n::text,
                                         'data', '{"body": "of 3"}'::jsonb, 'epoch', 1))
       FROM generate_series(1, 5) n),
    ARRAY[epoch(3, 1, (SELECT array_agg(gundb.dot(site, stream, lane, seq)) FROM gundb.clock_entries(gundb.site_clock())))]))
 WHERE outcome = 'taken';
SELECT body, count(*) FROM note GROUP BY body;
