-- Tables that are tracked already gain scopes.
\pset format unaligned
\pset tuples_only on
CREATE TABLE customer (id serial PRIMARY KEY, shop text);
CREATE TABLE sale (id serial PRIMARY KEY, branch text, customer int REFERENCES customer, total numeric(8, 2) NOT NULL);
CREATE TABLE line (id serial PRIMARY KEY, sale int REFERENCES sale) PARTITION BY RANGE (id);
CREATE TABLE line_1 PARTITION OF line FOR VALUES FROM (1) TO (3);
CREATE TABLE line_2 PARTITION OF line FOR VALUES FROM (3) TO (9);
SELECT count(*) FROM gundb.track_schema(options => '{"sale": {"sum": ["total"]}}');
INSERT INTO customer VALUES (1, 'north');
INSERT INTO sale VALUES (1, 'north', 1, 1.50), (2, 'a/b', 1, 2);
INSERT INTO line VALUES (1, 1), (2, NULL), (3, 2);
ALTER TABLE sale RENAME branch TO shop;
ALTER TABLE line DETACH PARTITION line_2;
SELECT gundb.site_clock() AS earlier \gset
UPDATE sale SET total = total + 1;
\set options '{"*": {"scope": "shop"}}'

-- A reader of the old stream, a table that is not named, or one invalid row stops all of them.
SELECT gundb.create_consumer('printer', 'line');
SELECT "table", result, why FROM gundb.track_schema(options => :'options') ORDER BY 1;
SELECT gundb.drop_consumer('printer');
SELECT "table", result, why FROM gundb.track_schema(tables => '{customer, sale}', options => :'options') ORDER BY 1;
SELECT count(*) FROM gundb.track_schema(options => :'options');
UPDATE sale SET shop = 'south' WHERE id = 2;
SELECT "table", result FROM gundb.track_schema(dry_run => true, options => :'options') ORDER BY 1;
SELECT count(*) FROM gundb.scope;

-- The transaction may write before and after. Hidden rows get their scopes too.
BEGIN;
UPDATE sale SET total = total + 10;
UPDATE line SET sale = 1 WHERE id = 2;
SELECT "table", result FROM gundb.track_schema(options => :'options') ORDER BY 1;
UPDATE sale SET total = total + 100;
UPDATE line SET sale = 2 WHERE id = 2;
COMMIT;
SELECT type, key, data, meta FROM tracked."scope/south" ORDER BY key, hlc;
SELECT * FROM line ORDER BY id;
SELECT DISTINCT result FROM gundb.track_schema(options => :'options');
SELECT sum(differing) FROM gundb.self_check();
SELECT status FROM gundb.check_health('tables');

-- The past can be read, but not changed.
SELECT * FROM gundb.view_at(NULL::sale, clock => :'earlier');
SELECT * FROM gundb.view_at(NULL::public.line, clock => :'earlier', key => '1');
SELECT * FROM gundb.view_at(NULL::sale, clock => gundb.site_clock());
SELECT type, "row"->'total' FROM gundb.view_history('sale', '1');
SELECT gundb.drop_stream('sale');
\set VERBOSITY sqlstate
SELECT gundb.revert(e) FROM tracked.sale e WHERE type = 'Updated';
\set VERBOSITY default

-- Forgetting covers the old stream, and a row comes back once.
SELECT FROM gundb.forget('line', '1');
SELECT id AS request FROM gundb.forget('sale', '1') \gset
SELECT count(*) FROM tracked.sale WHERE key = '1';
SELECT gundb.restore_forgotten(:'request');
SELECT gundb.retry_pending();
SELECT * FROM sale ORDER BY id;
