# An append with an expected version, beside a writer that names none.
#
# The versioned append waits for an earlier event of its key, also for one that is stamped and not yet stored. It gets
# GD005 after a commit, and succeeds after a rollback. The plain writer never waits for the check, and is never the
# victim of a deadlock: a transaction that has appended, or has locked a view's row, gives up after a moment.

setup
{
    DO $$ BEGIN PERFORM gundb.create_stream('moves'); END $$;
    -- Holds up an event between its stamp and its insertion.
    CREATE FUNCTION pass(type text) RETURNS boolean LANGUAGE sql
        AS $$SELECT type <> 'Slow' OR pg_advisory_xact_lock_shared(1) IS NOT NULL$$;
    ALTER TABLE moves ADD CHECK (pass(type));
    DO $$ BEGIN PERFORM gundb.append('moves', 'First', key => 'b'); END $$;
}

teardown
{
    DO $$ BEGIN PERFORM gundb.drop_view(v) FROM to_regclass('counts') AS v WHERE v IS NOT NULL; END $$;
    DO $$ BEGIN PERFORM gundb.drop_stream('moves'); END $$;
    DROP FUNCTION pass;
}

session plain
step plain_begin     { BEGIN; }
step plain_save      { SAVEPOINT s; }
step plain_append    { INSERT INTO moves (type, key) VALUES ('Cancelled', 'a'), ('Other', 'z'); }
step plain_slow      { INSERT INTO moves (type, key) VALUES ('Slow', 'a'); }
step plain_same_id   { INSERT INTO moves (type, key, id) VALUES ('Shipped', 'a', '00000000-0000-0000-0000-000000000001'); }
step plain_of_row    { INSERT INTO moves (type, key) VALUES ('Cancelled', 'b'); }
step plain_undo      { ROLLBACK TO s; }
step plain_commit    { COMMIT; }
step plain_rollback  { ROLLBACK; }

session versioned
step versioned_begin    { BEGIN; }
step versioned_other    { INSERT INTO moves (type, key) VALUES ('Other', 'y'); }
step versioned_append   { SELECT version, duplicate FROM gundb.append('moves', 'Shipped', key => 'a', expected_version => 0, id => '00000000-0000-0000-0000-000000000001'); }
step versioned_lock     { SELECT n FROM counts WHERE key = 'b' FOR UPDATE; }
step versioned_of_row   { SELECT version FROM gundb.append('moves', 'Shipped', key => 'b', expected_version => 1); }
step versioned_commit   { COMMIT; }

session third
step third_view    { DO $$ BEGIN PERFORM gundb.create_view('counts', 'moves', json_build_object('n', json_build_object('fold', 'count'))); END $$; }
step third_hold    { DO $$ BEGIN PERFORM pg_advisory_lock(1); END $$; }
step third_release { DO $$ BEGIN PERFORM pg_advisory_unlock(1); END $$; }
step third_later   { INSERT INTO moves (type, key) VALUES ('Later', 'a'); }
teardown
{
    SELECT key, string_agg(type, ',' ORDER BY hlc) AS history FROM moves WHERE key IN ('a', 'b') GROUP BY key ORDER BY key;
}

permutation plain_begin plain_append versioned_append plain_commit
permutation plain_begin plain_append versioned_append third_later plain_rollback
permutation plain_begin plain_save plain_append versioned_append plain_undo plain_commit
permutation third_hold plain_begin plain_slow versioned_append third_release plain_commit
permutation plain_begin plain_same_id versioned_append plain_commit
permutation versioned_begin versioned_append plain_append versioned_commit
permutation plain_begin plain_append versioned_begin versioned_other versioned_append versioned_commit plain_commit
permutation third_view versioned_begin versioned_lock plain_of_row versioned_of_row versioned_commit
