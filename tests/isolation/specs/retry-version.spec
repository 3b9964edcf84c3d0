# An append with an id and an expected version is retried while its first attempt is still open.
#
# The retry has taken a place in its lane when it learns that the event exists. It must give that place back.

setup
{
    DO $$ BEGIN PERFORM gundb.create_stream('moves'); END $$;
}

teardown
{
    DO $$ BEGIN PERFORM gundb.drop_stream('moves'); END $$;
}

session one
step first  { BEGIN; SELECT duplicate FROM gundb.append('moves', 'Paid', key => 'k', id => '00000000-0000-0000-0000-000000000001', expected_version => 0); }
step commit { COMMIT; }

session two
step retry  { SELECT duplicate FROM gundb.append('moves', 'Paid', key => 'k', id => '00000000-0000-0000-0000-000000000001', expected_version => 0); }
step next   { SELECT gundb.seq_of(dot) AS seq FROM gundb.append('moves', 'Sent'); }

permutation first retry commit next
