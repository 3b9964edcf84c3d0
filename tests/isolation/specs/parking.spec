# Two sessions use one consumer, and one of them parks or unparks an event.
#
# The second waits for the first. A parked event is returned to one transaction that commits, and is not returned while
# it is parked. Above READ COMMITTED, a session whose snapshot is older than the other's change gets 40001.

setup
{
    DO $$ BEGIN PERFORM gundb.create_stream('moves'); PERFORM gundb.create_consumer('mail', 'moves'); END $$;
    CREATE PROCEDURE park(kind text, retry_in interval) LANGUAGE sql
        AS $$ SELECT gundb.park('mail', 'moves', id, NULL, retry_in) FROM moves WHERE type = kind $$;
}
setup { INSERT INTO moves (type) VALUES ('A'), ('B'); }
setup { DO $$ BEGIN PERFORM gundb.consume_next('mail'); CALL park('A', '0'); END $$; }

teardown
{
    SET client_min_messages = error;
    DO $$ BEGIN PERFORM gundb.drop_consumer('mail'); PERFORM gundb.drop_stream('moves'); END $$;
    DROP PROCEDURE park;
}

session one
step one_consume  { BEGIN; SELECT type, tries FROM gundb.consume_next('mail'); }
step one_park_b   { BEGIN; CALL park('B', NULL); }
step one_discard  { BEGIN; SELECT gundb.unpark('mail', id, discard => true) FROM moves WHERE type = 'A'; }
step one_commit   { COMMIT; }
step one_rollback { ROLLBACK; }

session two
step two_consume  { SELECT type, tries FROM gundb.consume_next('mail', 2); }

permutation one_consume two_consume one_commit
permutation one_consume two_consume one_rollback
permutation one_park_b two_consume one_commit
permutation one_discard two_consume one_commit
