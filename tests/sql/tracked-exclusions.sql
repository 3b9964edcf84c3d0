-- The end of an exclusion warns if other sites have their own values in the column.
\i include/apply.sql
CREATE TABLE account (id uuid PRIMARY KEY, last_login text, theme text);
SELECT gundb.track_table_with('account', exclude => '{last_login, theme}');
SELECT gundb.track_table_with('account', exclude => '{last_login}');

-- Site 3 tracks the table too.
INSERT INTO gundb.definer VALUES (site(3));
SELECT outcome FROM test_apply(delivery((
    SELECT jsonb_agg(jsonb_build_object('site', 3, 'ms', seq, 'stream', 'gundb', 'type', type, 'key', key, 'data', data))
      FROM gundb.event WHERE type = 'TableTracked')));
SELECT gundb.track_table_with('account', exclude => '{last_login}');
SELECT gundb.track_table_with('account', exclude => '{}');
