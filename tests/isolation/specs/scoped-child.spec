# A child is inserted while its parent moves to another scope. At READ COMMITTED it ends up with its parent.

setup
{
    SET client_min_messages = warning;
    CREATE TABLE IF NOT EXISTS sale (id serial PRIMARY KEY, shop text);
    CREATE TABLE IF NOT EXISTS item (id serial PRIMARY KEY, sale int REFERENCES sale);
    INSERT INTO sale VALUES (1, 'north'), (2, 'south');
    DO $$ BEGIN PERFORM gundb.track_schema(strict => true, options => jsonb_build_object('*', jsonb_build_object('scope', 'shop'))); END $$;
}

teardown { TRUNCATE sale, item; }

session one
setup           { BEGIN ISOLATION LEVEL READ COMMITTED; }
step one_move   { UPDATE sale SET shop = 'south'; }
step one_commit { COMMIT; }

session two
setup           { BEGIN ISOLATION LEVEL READ COMMITTED; }
step two_insert { INSERT INTO item (sale) VALUES (1); }
step two_commit { COMMIT; }
step two_read   { SELECT gundb_scope FROM item; }

permutation one_move two_insert one_commit two_commit two_read
permutation two_insert one_move two_commit one_commit two_read
