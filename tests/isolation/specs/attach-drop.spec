# A table is dropped while another transaction attaches, replaces or writes it. Its range must be hidden each time.

setup
{
    CREATE TABLE sale (id int PRIMARY KEY) PARTITION BY LIST (id);
    CREATE TABLE part (LIKE sale);
    INSERT INTO part VALUES (1);
    DO $$ BEGIN PERFORM gundb.track_table('sale'); END $$;
}

teardown
{
    DROP TABLE sale;
    DO $$ BEGIN PERFORM gundb.drop_stream('sale'); END $$;
}

session one
step one_attach { BEGIN; ALTER TABLE sale ATTACH PARTITION part FOR VALUES IN (1); }
step one_again  { BEGIN; DROP TABLE part; CREATE TABLE part PARTITION OF sale FOR VALUES IN (1); }
step one_write  { BEGIN; UPDATE part SET id = 1; }
step one_commit { COMMIT; }

session two
step two_drop   { DROP TABLE part; }
step two_look   { SELECT hidden, (SELECT count(*) FROM gundb.check_view('sale')) AS wrong FROM gundb.tracked_table; }

permutation one_attach two_drop one_commit two_look
permutation one_attach one_commit one_again two_drop one_commit two_look
permutation one_attach one_commit one_write one_commit one_write one_commit one_write two_drop one_commit two_look
