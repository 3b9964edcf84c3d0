# A view is rebuilt after the snapshot of a transaction that checks it. The check finds nothing wrong.

setup
{
    DO $$ BEGIN
        PERFORM gundb.create_stream('moves');
        PERFORM gundb.create_view('stock', 'moves', json_build_object('n', json_build_object('fold', 'count')));
        INSERT INTO moves (type, key) VALUES ('Moved', 'a');
    END $$;
}

teardown
{
    DO $$ BEGIN
        PERFORM gundb.drop_view('stock');
        PERFORM gundb.drop_stream('moves');
    END $$;
}

session checker
step begin   { BEGIN; SELECT count(*) FROM moves; }
step check   { SELECT * FROM gundb.check_view('stock'); }
step commit  { COMMIT; }

session builder
step append  { INSERT INTO moves (type, key) VALUES ('Moved', 'b'); }
step rebuild { SELECT gundb.rebuild_view('stock'); }
step alter   { SELECT gundb.alter_view('stock', add => json_build_object('c', json_build_object('fold', 'count'))); }

permutation begin append rebuild check commit
permutation begin append alter check commit
