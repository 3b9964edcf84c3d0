# Two batches have the same keys of a view in opposite order. Both lock them in ascending order, so the second waits
# while it holds none, and there is no deadlock.

setup
{
    DO $$ BEGIN
        PERFORM gundb.create_stream('moves');
        PERFORM gundb.create_view('counts', 'moves', json_build_object('n', json_build_object('fold', 'count')));
    END $$;
    CREATE FUNCTION pass(type text) RETURNS boolean LANGUAGE sql
        AS $$SELECT type <> 'Slow' OR pg_advisory_xact_lock_shared(1) IS NOT NULL$$;
    CREATE FUNCTION event(type text, key text) RETURNS jsonb RETURN jsonb_build_object('type', type, 'key', key);
    ALTER TABLE moves ADD CHECK (pass(type));
    INSERT INTO moves (type, key) VALUES ('Sold', 'tea'), ('Sold', 'cup');
}

teardown
{
    DO $$ BEGIN PERFORM gundb.drop_view('counts'); PERFORM gundb.drop_stream('moves'); END $$;
    DROP FUNCTION pass, event;
}

# Above READ COMMITTED, the later of two writers of a view's row always fails.
session one
setup          { SET default_transaction_isolation = 'read committed'; }
step one_batch { SELECT count(*) FROM gundb.append_batch('moves', jsonb_build_array(event('Sold', 'tea'), event('Slow', 'cup'))); }

session two
step two_hold    { DO $$ BEGIN PERFORM pg_advisory_lock(1); END $$; }
step two_batch   { SELECT count(*) FROM gundb.append_batch('moves', jsonb_build_array(event('Sold', 'cup'), event('Sold', 'tea'))); }
step two_release { DO $$ BEGIN PERFORM pg_advisory_unlock(1); END $$; }
teardown
{
    SELECT key, n FROM counts ORDER BY key;
}

permutation two_hold one_batch two_batch two_release
