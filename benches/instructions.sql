-- Tables for instructions.sh, in addition to schema.sql.

-- A table of ten columns with three indexes, as an application would track it.
CREATE FUNCTION bench.make_products(name text, rows integer) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    EXECUTE format($f$
        CREATE TABLE %1$I (
            id bigint PRIMARY KEY, sku text NOT NULL, name text NOT NULL, price numeric(10,2) NOT NULL,
            on_hand integer NOT NULL, place text, note text, active boolean NOT NULL, created timestamptz NOT NULL,
            updated timestamptz NOT NULL
        ) WITH (fillfactor = 80);
        INSERT INTO %1$I
        SELECT n, 'S-' || n, 'Product number ' || n, n %% 1000, 100, 'shelf ' || n %% 50, repeat('x', 60), true, now(), now()
          FROM generate_series(1, %2$s) AS n;
        CREATE INDEX ON %1$I (sku);
        CREATE INDEX ON %1$I (place)
    $f$, name, rows);
END
$$;

-- An empty table like one of products, in 100 partitions.
CREATE FUNCTION bench.make_partitioned(name text, model regclass) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    EXECUTE format('CREATE TABLE %I (LIKE %s INCLUDING ALL) PARTITION BY RANGE (id)', name, model);
    FOR n IN 0 .. 99 LOOP
        EXECUTE format('CREATE TABLE %I PARTITION OF %I FOR VALUES FROM (%s) TO (%3$s + 50) WITH (fillfactor = 80)',
                       name || n, name, 1 + 50 * n);
    END LOOP;
END
$$;

-- The audit trigger: it stores the old and the new row as jsonb.
CREATE FUNCTION bench.audit(audited regclass) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    CREATE TABLE audit (id bigserial PRIMARY KEY, tbl text, key text, op text, at timestamptz, who text, was jsonb, now jsonb);
    CREATE INDEX ON audit (key, at);
    CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $f$
    BEGIN
        INSERT INTO audit (tbl, key, op, at, who, was, now)
        VALUES (TG_TABLE_NAME, NEW.id::text, TG_OP, now(), session_user, to_jsonb(OLD), to_jsonb(NEW));
        RETURN NULL;
    END
    $f$;
    EXECUTE format('CREATE TRIGGER audit AFTER UPDATE ON %s FOR EACH ROW EXECUTE FUNCTION audit()', audited);
END
$$;

-- A view of three columns, like the table of bench.keep_by_hand.
CREATE FUNCTION bench.make_stock(stream text) RETURNS regclass LANGUAGE sql AS $$
    SELECT gundb.create_view('stock', stream, '{
        "total": {"fold": "sum", "value": "quantity"}, "place": {"fold": "lww", "value": "to"}, "moves": {"fold": "count"}}')
$$;

-- 20,000 events of 1,000 keys, with the coordinates that the plain table needs.
CREATE VIEW bench.events AS
SELECT 1::bigint AS lane, n AS seq, 100000000000000 + n AS hlc, ('01900000000070008' || 100000000000000 + n)::uuid AS id,
       'ItemMoved'::text AS type, (1 + n * 7919 % 1000)::text AS key, bench.data() AS data
  FROM generate_series(1::bigint, 20000) AS n;

-- Leaves room in the indexes by key. They were filled evenly, so all their pages would split at once.
CREATE PROCEDURE bench.loosen_indexes() LANGUAGE plpgsql AS $$
DECLARE
    index regclass;
BEGIN
    FOR index IN
        SELECT indexrelid FROM pg_index WHERE pg_get_indexdef(indexrelid) ~ '\(key, ' AND indrelid::regclass::text !~ 'bulk'
    LOOP
        EXECUTE format('ALTER INDEX %s SET (fillfactor = 60)', index);
        EXECUTE format('REINDEX INDEX %s', index);
    END LOOP;
END
$$;
