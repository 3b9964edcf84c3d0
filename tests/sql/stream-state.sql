-- The effect of drop_stream and reset on each table of gundb that has a column "stream". src/projection/changes.rs
-- gives the reasons. A new such table fails here until the list has it.
CREATE TEMP TABLE listed (name name, drop_stream text, reset text);
INSERT INTO listed VALUES
    ('consumer_parked',  'keeps',   'deletes'),
    ('consumer_skipped', 'keeps',   'deletes'),
    ('consumer_state',   'keeps',   'keeps'),
    ('contested',        'keeps',   'deletes'),
    ('differing_key',    'keeps',   'keeps'),
    ('dropped_key',      'deletes', 'deletes'),
    ('forget_due',       'deletes', 'deletes'),
    ('forget_name',      'deletes', 'deletes'),
    ('forget_order',     'deletes', 'deletes'),
    ('forget_searched',  'deletes', 'deletes'),
    ('hole',             'deletes', 'deletes'),
    ('moving_value',     'keeps',   'keeps'),
    ('old_stream',       'keeps',   'keeps'),
    ('reverting',        'keeps',   'keeps'),
    ('signature',        'keeps',   'deletes'),
    ('span',             'deletes', 'deletes'),
    ('staged',           'keeps',   'deletes'),
    ('stream_cut',       'deletes', 'deletes'),
    ('stream_window',    'deletes', 'keeps'),
    ('table_column',     'keeps',   'keeps'),
    ('table_detached',   'keeps',   'keeps'),
    ('table_hidden',     'keeps',   'keeps'),
    ('view_definition',  'refuses', 'keeps');

SELECT gundb.create_stream('moves');
INSERT INTO moves (type, key) VALUES ('A', 'a');

-- Gives a table a made-up row about the stream, and returns what a statement does to it. Takes all of that back.
CREATE FUNCTION pg_temp.effect(name name, statement text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
    relation regclass := format('gundb.%I', name);
    command text;
    effect text := 'refuses';
BEGIN
    FOR command IN
        SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', relation, conname)
          FROM pg_constraint WHERE conrelid = relation AND contype IN ('c', 'f')
        UNION ALL
        SELECT format('INSERT INTO %s (%s) VALUES (%s)', relation, string_agg(quote_ident(attname), ', '), string_agg(
                   CASE WHEN attname = 'stream' AND atttypid = 'uuid'::regtype THEN $v$gundb.stream_id('moves')$v$
                        WHEN attname = 'stream' THEN $v$'moves'$v$
                        WHEN typname = 'uuid' THEN 'gen_random_uuid()'
                        WHEN typname = 'hlc' THEN '(SELECT max(hlc) FROM gundb.definition)'
                        WHEN typname = 'dot' THEN '(SELECT dot FROM gundb.read(''moves''))'
                        WHEN typname = 'timestamptz' THEN 'now()'
                        WHEN typcategory = 'A' OR typname IN ('json', 'jsonb', 'clock') THEN $v$'{}'$v$
                        ELSE $v$'1'$v$ END, ', '))
          FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
         WHERE attrelid = relation AND attnum > 0 AND (attname = 'stream' OR attnotnull AND NOT atthasdef)
    LOOP
        EXECUTE CASE WHEN name = 'view_definition' AND command LIKE 'INSERT%'
                     THEN $v$SELECT gundb.create_view('stock', 'moves', '{"n": {"fold": "count"}}')$v$ ELSE command END;
    END LOOP;
    BEGIN
        EXECUTE statement;
        EXECUTE format($q$SELECT CASE count(*) WHEN 0 THEN 'deletes' ELSE 'keeps' END FROM %s
                           WHERE stream::text IN ('moves', gundb.stream_id('moves')::text)$q$, relation) INTO effect;
    EXCEPTION WHEN dependent_objects_still_exist THEN
    END;
    RAISE SQLSTATE 'TAKEN';
EXCEPTION WHEN SQLSTATE 'TAKEN' THEN
    RETURN effect;
END
$$;

SELECT c.relname AS name, pg_temp.effect(c.relname, $$SELECT gundb.drop_stream('moves')$$) AS drop_stream,
       pg_temp.effect(c.relname, 'SELECT gundb.reset()') AS reset
  FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid
 WHERE c.relnamespace = 'gundb'::regnamespace AND c.relkind = 'r' AND a.attname = 'stream'
EXCEPT TABLE listed ORDER BY 1;
