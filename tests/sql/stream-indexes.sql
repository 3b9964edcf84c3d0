-- The events of a key are found with the index that gundb creates. A user's index on the same columns with other
-- operators or another order is not used.
SELECT gundb.create_stream('moves');
-- A revert cannot be subtracted from lww, so the events of its key are read.
SELECT gundb.create_view('stock', 'moves', '{"n": {"fold": "count"}, "last": {"fold": "lww", "value": "@type"}}');
INSERT INTO moves (type, key) SELECT 'Moved', k FROM unnest('{a,B,c,D,_e,f,G,é,Z,ÿ}'::text[]) AS k, generate_series(1, 3);
CREATE TABLE moved AS SELECT key, array_agg(id ORDER BY hlc) AS ids FROM moves GROUP BY key;
SET enable_seqscan = off;

-- Returns whether a statement scans the whole stream.
CREATE FUNCTION reads_all(statement text) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
    before bigint := pg_stat_get_xact_numscans('moves'::regclass);
BEGIN
    EXECUTE statement;
    RETURN pg_stat_get_xact_numscans('moves'::regclass) > before;
END $$;
-- Reverts one event of each key.
CREATE FUNCTION revert_of_each(place integer) RETURNS TABLE (reads_all boolean) LANGUAGE sql AS
    $$ SELECT bool_or(reads_all(format('SELECT gundb.revert(''moves'', ARRAY[%L]::uuid[])', ids[place]))) FROM moved $$;
SELECT * FROM revert_of_each(1);
SELECT key, n FROM stock ORDER BY key COLLATE "C";
SELECT reads_all($$SELECT gundb.view_history('stock', 'a')$$), reads_all($$SELECT gundb.view_at(NULL::stock, key => 'a')$$);

-- Without gundb's index, the whole stream is scanned, whatever other indexes exist.
SELECT format('DROP INDEX %s', indexrelid::regclass) FROM pg_index WHERE indrelid = 'moves'::regclass AND indpred IS NOT NULL \gexec
CREATE INDEX ON moves (key, hlc DESC);
CREATE INDEX ON moves (key text_pattern_ops, hlc);
-- An index with another collation, if the server has one.
DO $$ BEGIN
    EXECUTE (SELECT format('CREATE INDEX ON moves (key COLLATE %I, hlc)', collname) FROM pg_collation
              WHERE collname IN ('en-x-icu', 'POSIX') ORDER BY collprovider = 'i' DESC LIMIT 1);
END $$;
CREATE INDEX ON moves (key, hlc) WHERE key <> 'a';
CREATE INDEX ON moves (key, hlc) WHERE type IS NOT NULL;
CREATE INDEX ON moves (key, hlc) WHERE key IS NOT NULL AND type <> 'Moved';
SELECT * FROM revert_of_each(2);
SELECT key, n FROM stock ORDER BY key COLLATE "C";
SELECT * FROM gundb.check_view('stock');
CREATE INDEX ON moves (key, hlc);
SELECT * FROM revert_of_each(3);
SELECT count(*) FROM stock;
SELECT * FROM gundb.check_view('stock');
