# Transactions over two streams, one of which is rolled back to a savepoint, which releases the lane to other sessions.
#
# gundb.transaction_span, which contains a transaction's number of events in each stream, must count only events that exist and
# belong to the transaction.

setup
{
    DO $$ BEGIN PERFORM gundb.create_stream('moves'); PERFORM gundb.create_stream('orders'); END $$;
}

teardown
{
    DO $$ BEGIN PERFORM gundb.drop_stream('moves'); PERFORM gundb.drop_stream('orders'); END $$;
}

session one
step one_order    { BEGIN; INSERT INTO orders (type) VALUES ('One'); }
step one_undone   { SAVEPOINT a; INSERT INTO moves (type) VALUES ('Undone'), ('Undone'); ROLLBACK TO SAVEPOINT a; }
step one_move     { INSERT INTO moves (type) VALUES ('One'), ('One'), ('One'); }
step one_commit   { COMMIT; }

session two
step two_moves    { INSERT INTO moves (type) VALUES ('Two'); }
step two_begin    { BEGIN; INSERT INTO moves (type) VALUES ('Two'), ('Two'); }
step two_commit   { COMMIT; }
teardown
{
    SELECT count(s.xact) AS spans, count(*) FILTER (WHERE e.streams = 1 AND s.xact IS NOT NULL) AS needless,
           count(*) FILTER (WHERE e.streams > 1 AND e.events IS DISTINCT FROM s.events) AS wrong,
           (SELECT count(*) FROM gundb.verify()) AS damaged
      FROM (SELECT site, xact, tableoid, count(*) AS events, max(hlc) AS hlc, count(*) OVER (PARTITION BY site, xact) AS streams
              FROM gundb.event GROUP BY site, xact, tableoid) AS e
      LEFT JOIN gundb.stream_table t ON t.relid = e.tableoid
      LEFT JOIN gundb.transaction_span s ON s.site = e.site AND s.xact = e.xact AND s.stream = gundb.stream_id(t.name);
}

permutation one_order one_undone one_commit two_moves
permutation one_order one_undone two_moves one_commit
permutation one_order one_undone two_moves two_moves one_move one_commit
permutation one_order one_undone two_begin one_move two_commit one_commit
permutation one_order one_undone two_begin two_commit one_commit
permutation one_order two_moves one_move one_undone one_commit
permutation one_order one_move two_moves one_undone two_moves one_commit
permutation two_begin one_order one_undone two_commit one_move one_commit
permutation two_begin one_order one_undone one_commit two_commit
