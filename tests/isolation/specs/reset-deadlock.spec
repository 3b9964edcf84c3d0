# gundb.reset() closes a circle with a reader that, like the worker, looks for no deadlock any more. Both succeed.

setup { DO $$ BEGIN PERFORM gundb.create_stream('moves'); END $$; }
setup { INSERT INTO moves (type) VALUES ('Old'); }
teardown { DO $$ BEGIN PERFORM gundb.drop_stream('moves'); END $$; }

# Holds up the reset between the streams and the signatures.
session delayer
step delay         { BEGIN; LOCK gundb.consumer_skipped IN ACCESS SHARE MODE; }
step let_go        { COMMIT; }

session reader
setup              { SET deadlock_timeout = '10 min'; }
step read_first    { BEGIN; LOCK gundb.signature IN ACCESS SHARE MODE; }
step read_stream   { LOCK moves IN ACCESS SHARE MODE; }
step read_commit   { COMMIT; }

session admin
step reset         { DO $$ BEGIN PERFORM gundb.reset(); END $$; }
step count         { SELECT count(*) FROM moves; }

permutation delay read_first reset read_stream let_go read_commit count
