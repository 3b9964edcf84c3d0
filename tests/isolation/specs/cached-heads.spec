# A session that has cached the heads of a stream gets the clock of its snapshot, whatever others do meanwhile: commit,
# roll back, end the run, or load rows without triggers.

setup
{
    DO $$ BEGIN PERFORM gundb.create_stream('moves'); END $$;
    INSERT INTO moves (type) VALUES ('Moved'), ('Moved');
    CREATE TABLE last_event AS SELECT * FROM moves WHERE seq = 2;
    CREATE FUNCTION in_clock() RETURNS numeric STABLE LANGUAGE sql
        AS $$ SELECT sum(seq) FROM gundb.clock_entries(gundb.site_clock()) WHERE stream = gundb.stream_id('moves') $$;
}

teardown
{
    DROP FUNCTION in_clock;
    DROP TABLE last_event;
    DO $$ BEGIN PERFORM gundb.drop_stream('moves'); END $$;
}

session reader
step begin_read { BEGIN; SELECT count(*) FROM last_event; }
step look       { SELECT in_clock() AS first, in_clock() AS second; }
step end_read   { COMMIT; }

session writer
step write      { BEGIN; INSERT INTO moves (type) VALUES ('Moved'); }
step commit     { COMMIT; }
step rollback   { ROLLBACK; }
step lose
{
    ALTER TABLE moves DISABLE TRIGGER gundb_guard;
    DELETE FROM moves WHERE seq = 2;
    ALTER TABLE moves ENABLE ALWAYS TRIGGER gundb_guard;
}
step restore
{
    ALTER TABLE moves DISABLE TRIGGER zz_gundb_stamp;
    INSERT INTO moves TABLE last_event;
    ALTER TABLE moves ENABLE ALWAYS TRIGGER zz_gundb_stamp;
}
step end_run    { BEGIN; SAVEPOINT before; DO $$ BEGIN PERFORM gundb.reset(); END $$; ROLLBACK TO before; }

permutation look write look commit look
permutation look write look rollback look
permutation look begin_read write commit look end_read look
permutation write begin_read commit look end_read look
permutation look write commit end_run look rollback look
permutation look lose look restore look
permutation lose begin_read restore look end_read look
