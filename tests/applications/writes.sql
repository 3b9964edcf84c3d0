-- Writes to all tracked tables of any schema: copies rows under new keys, changes a text in the first rows, as all other
-- sites do too, and deletes a row if no foreign key refers to the table.
DO $$
DECLARE
    t regclass;
    columns text;
    label name;
    written bigint;
    inserted bigint := 0;
    updated bigint := 0;
    deleted bigint := 0;
BEGIN
    FOR t IN SELECT "table" FROM gundb.tracked_table LOOP
        SELECT string_agg(quote_ident(attname), ', ') INTO columns FROM pg_attribute
         WHERE attrelid = t AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
           AND attname NOT IN (SELECT "column" FROM gundb.table_sequences(t));
        IF columns IS NOT NULL THEN
            EXECUTE format('INSERT INTO %s (%s) SELECT %2$s FROM %1$s LIMIT 5 ON CONFLICT DO NOTHING', t, columns);
            GET DIAGNOSTICS written = ROW_COUNT;
            inserted := inserted + written;
        END IF;

        SELECT attname INTO label FROM pg_attribute a
         WHERE attrelid = t AND atttypid IN ('text'::regtype, 'varchar'::regtype) AND attgenerated = ''
           AND atttypmod NOT BETWEEN 0 AND 12
           AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = t AND a.attnum = ANY (conkey) AND contype <> 'n')
           AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = t AND indisunique AND a.attnum = ANY (indkey))
         ORDER BY random() LIMIT 1;
        IF label IS NOT NULL THEN
            EXECUTE format('UPDATE %s SET %I = current_database()
                             WHERE (tableoid, ctid) IN (SELECT tableoid, ctid FROM %1$s r ORDER BY r::text LIMIT 5)', t, label);
            GET DIAGNOSTICS written = ROW_COUNT;
            updated := updated + written;
        END IF;

        IF NOT EXISTS (SELECT FROM pg_constraint WHERE confrelid = t) THEN
            EXECUTE format('DELETE FROM %s WHERE (tableoid, ctid) IN (SELECT tableoid, ctid FROM %1$s ORDER BY random() LIMIT 1)', t);
            GET DIAGNOSTICS written = ROW_COUNT;
            deleted := deleted + written;
        END IF;
    END LOOP;
    RAISE INFO '%: % rows inserted, % updated, % deleted', current_database(), inserted, updated, deleted;
END
$$;
