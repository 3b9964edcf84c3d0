# Partitions are written and detached while their root gets tracked, and DETACH CONCURRENTLY is interrupted.

setup
{
    CREATE TABLE item (id integer PRIMARY KEY, n integer) PARTITION BY RANGE (id);
    CREATE TABLE low PARTITION OF item FOR VALUES FROM (0) TO (10);
    CREATE TABLE high PARTITION OF item FOR VALUES FROM (10) TO (20);
    INSERT INTO item VALUES (1, 0), (11, 0);
}

teardown
{
    DROP TABLE low, item;
    DO $$ BEGIN PERFORM gundb.drop_stream('item'); END $$;
}

session one
step one_begin    { BEGIN; }
step one_track    { DO $$ BEGIN PERFORM gundb.track_table('item'); END $$; }
step one_write    { UPDATE item SET n = n + 1; }
step one_cancel
{
    DO $$ BEGIN
        PERFORM pg_cancel_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND query ~ '^ALTER';
    END $$;
}
step one_commit   { COMMIT; }

session two
step two_begin    { BEGIN; }
step two_write    { UPDATE low SET n = n + 10; }
step two_commit   { COMMIT; }
step two_detach   { ALTER TABLE item DETACH PARTITION low; }
step two_slowly   { ALTER TABLE item DETACH PARTITION low CONCURRENTLY; }
step two_finalize { ALTER TABLE item DETACH PARTITION low FINALIZE; }
step two_check    { SELECT hidden, (SELECT count(*) FROM gundb.check_view('item')) AS wrong FROM gundb.tracked_table; }
teardown          { SELECT * FROM gundb.view_at(NULL::item) ORDER BY id; }

permutation two_begin two_write one_track two_commit two_check
permutation one_begin one_track two_detach one_commit two_check
permutation one_track one_begin one_write two_slowly(one_cancel) one_cancel two_check one_commit two_write two_finalize two_write two_check
