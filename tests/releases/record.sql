-- The database that tests/releases/record.sh records for each release. It contains every kind of stored data.
\set ON_ERROR_STOP on
\set QUIET on
SELECT gundb.set_site_name('paris');
SELECT gundb.create_stream('moves');
SELECT gundb.create_stream('audit');
SELECT gundb.define_event('moves', 'Checked', '{"required": ["qty"]}');
SELECT gundb.create_view('stock', 'moves', delete => '{Gone}', columns => '{
    "total": {"fold": "sum", "value": {"Moved": "qty", "Taken": "-qty"}}, "events": {"fold": "count"}, "mean": {"fold": "avg", "value": "qty"},
    "least": {"fold": "min", "value": "at", "type": "timestamptz"}, "most": {"fold": "max", "value": "day", "type": "date"},
    "last": {"fold": "lww", "value": "place"}, "first": {"fold": "fww", "value": "document", "type": "jsonb"},
    "latest": {"fold": "lww", "value": "place", "by": "at"}, "places": {"fold": "mv", "value": "place"},
    "labels": {"fold": "set", "add": {"Labelled": "label"}, "remove": {"Unlabelled": "label"}},
    "sure": {"fold": "rw_set", "add": {"Labelled": "label"}, "remove": {"Unlabelled": "label"}},
    "is_on": {"fold": "flag", "value": {"Switched": "on"}}, "is_off": {"fold": "dw_flag", "value": {"Switched": "on"}},
    "notes": {"fold": "map", "key": {"Noted": "name"}, "value": {"Noted": "note"}, "remove": {"Erased": "name"}}}');
CREATE FUNCTION count_events(state jsonb, event gundb.event) RETURNS jsonb LANGUAGE sql IMMUTABLE AS
    $$SELECT pg_catalog.jsonb_build_object('n', coalesce((state->>'n')::int, 0) + 1, 'last', event.type)$$;
SELECT gundb.create_reducer_view('counted', 'moves', 'count_events(jsonb, gundb.event)');
INSERT INTO moves (type, key, data)
SELECT 'Moved', 'k' || n % 7, jsonb_build_object('qty', n * 1.5, 'place', 'place ' || n % 3, 'day', '2026-02-1' || n % 9,
                                                 'at', '2026-03-0' || 1 + n % 9 || 'T08:0' || n % 10 || ':00Z', 'document', jsonb_build_object('n', n))
  FROM generate_series(1, 60) n;
INSERT INTO moves (type, key, data) VALUES
    ('Taken', 'k1', '{"qty": 2}'), ('Labelled', 'k1', '{"label": "a"}'), ('Labelled', 'k1', '{"label": "b"}'), ('Unlabelled', 'k1', '{"label": "a"}'),
    ('Switched', 'k2', '{"on": true}'), ('Noted', 'k2', '{"name": "n", "note": "é"}'), ('Gone', 'k3', '{}'), ('Checked', 'k4', '{"qty": 1}'),
    ('Moved', 'k5', '{"qty": "no number"}');
SELECT count(*) FROM gundb.revert('moves', (SELECT array_agg(id) FROM moves WHERE key = 'k6' AND seq % 2 = 0));
BEGIN;
INSERT INTO audit (type, key) VALUES ('Seen', 'k1');
INSERT INTO moves (type, key, data) VALUES ('Moved', 'k1', '{"qty": 1}');
COMMIT;
SELECT gundb.create_consumer('reader', 'moves');
SELECT count(*) FROM gundb.consume('reader', 20);
SELECT gundb.add_peer('tokyo', 'file:///media/stick', push => '{moves}');
SELECT gundb.add_peer('hub', 'postgres://paris@hub.invalid/shop', push => '{*, !readings}');
SELECT gundb.pause_peer('hub', 'recorded'), gundb.set_peer_secret('hub', 'correct horse');
CREATE TABLE merged (id int PRIMARY KEY, n gundb.pncounter, words gundb.set, note gundb.lww);
INSERT INTO merged SELECT 1, gundb.add('{}'::gundb.pncounter, 5), gundb.add('{}'::gundb.set, 'a'), gundb.set('{}'::gundb.lww, 'b'::text);
CREATE TABLE product (id serial PRIMARY KEY, name text NOT NULL, price numeric(8,2));
INSERT INTO product (name, price) VALUES ('Lamp', 40), ('Chair', 90);
SELECT gundb.track_table('product');
UPDATE product SET price = 35 WHERE id = 1;
ALTER TABLE product RENAME name TO title;
DELETE FROM product WHERE id = 2;
SELECT gundb.define_view('audited', 'SELECT key, count(*) AS n FROM audit GROUP BY key');
SELECT gundb.park('reader', 'moves', (SELECT id FROM moves ORDER BY hlc LIMIT 1), 'recorded');
SELECT gundb.expect_contact('tokyo', '7 days');
-- record.sh shares these tables by record-profile.json.
CREATE SCHEMA shop;
SELECT count(*) FROM gundb.track_schema('shop', begins => true);
CREATE TABLE shop.article (id serial PRIMARY KEY, code int UNIQUE, stock int NOT NULL, state text, reason text, views int);
CREATE TABLE shop.counter (name text PRIMARY KEY, last int);
CREATE TABLE shop.sale (id serial PRIMARY KEY, branch text NOT NULL, total int);
CREATE TABLE shop.sale_line (id serial PRIMARY KEY, sale int REFERENCES shop.sale, article int REFERENCES shop.article);
CREATE TABLE shop.visit (day int PRIMARY KEY, guests int) PARTITION BY RANGE (day);
CREATE TABLE shop.visit_1 PARTITION OF shop.visit FOR VALUES FROM (0) TO (100);
CREATE TABLE shop.page_cache (url text PRIMARY KEY);
CREATE SEQUENCE shop.receipt_no;
INSERT INTO shop.article (code, stock) VALUES (7, 10);
INSERT INTO shop.counter VALUES ('invoice', 1);
INSERT INTO shop.sale (branch, total) VALUES ('north', 40), ('south', 15), ('south', 20);
INSERT INTO shop.sale_line (sale, article) VALUES (1, 1), (2, 1), (3, 1);
INSERT INTO shop.visit VALUES (1, 30);
