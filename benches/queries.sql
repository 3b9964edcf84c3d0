-- Tables for queries.sh, in addition to schema.sql.

-- A ticket of five lines with ascending articles, of 1,000. In that order the hand-written trigger cannot deadlock.
CREATE FUNCTION bench.ticket(n bigint) RETURNS jsonb IMMUTABLE LANGUAGE plpgsql AS $$
BEGIN
    RETURN format('{"at": "2027-03-01T12:00:00+01:00", "lines": [
        {"sku": "a%s", "qty": 2, "price": 1.50}, {"sku": "b%s", "qty": 1, "price": 12}, {"sku": "c%s", "qty": 3, "price": 0.99},
        {"sku": "d%s", "qty": 1, "price": 4.25}, {"sku": "e%s", "qty": 6, "price": 2.10}]}',
        n % 199, n % 197, n % 193, n % 211, n % 200)::jsonb;
END
$$;

CREATE FUNCTION bench.make_sales(stream text) RETURNS regclass LANGUAGE sql AS $$
    SELECT gundb.define_view(stream || '_sales', format($q$
        SELECT line->>'sku' AS sku, date_trunc('month', (data->>'at')::date)::date AS month,
               sum((line->>'qty')::numeric * (line->>'price')::numeric) AS total
          FROM %I, jsonb_array_elements(data->'lines') AS line WHERE type = 'Closed' GROUP BY 1, 2$q$, stream))
$$;
SELECT gundb.create_stream('tickets');
SELECT bench.make_sales('tickets');

-- The rival: a table with the stream's columns and indexes, and a row trigger with one statement for all lines.
SELECT bench.make_twin('tickets', 'by_hand');
CREATE SEQUENCE bench.number CACHE 1000;
ALTER TABLE by_hand ALTER lane SET DEFAULT pg_backend_pid(), ALTER seq SET DEFAULT nextval('bench.number'),
                    ALTER hlc SET DEFAULT currval('bench.number'),
                    ALTER id SET DEFAULT ('01900000000070008' || 100000000000000 + currval('bench.number'))::uuid;
CREATE TABLE sales_by_hand (sku text, month date, total numeric, PRIMARY KEY (sku, month)) WITH (fillfactor = 80);
CREATE FUNCTION bench.add_ticket() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO sales_by_hand AS s
    SELECT line->>'sku', date_trunc('month', (NEW.data->>'at')::date)::date, sum((line->>'qty')::numeric * (line->>'price')::numeric)
      FROM jsonb_array_elements(NEW.data->'lines') AS line GROUP BY 1, 2 ORDER BY 1
        ON CONFLICT (sku, month) DO UPDATE SET total = s.total + excluded.total;
    RETURN NULL;
END
$$;
CREATE TRIGGER add_ticket AFTER INSERT ON by_hand FOR EACH ROW WHEN (NEW.type = 'Closed') EXECUTE FUNCTION bench.add_ticket();
