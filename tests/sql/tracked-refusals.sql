-- Tables that cannot be tracked, each with the reason and the way out.
CREATE TABLE orders_labels (order_id integer, label_id integer);
SELECT gundb.track_table('orders_labels');
ALTER TABLE orders_labels ADD UNIQUE (order_id, label_id);
SELECT gundb.track_table('orders_labels');
ALTER TABLE orders_labels ALTER order_id SET NOT NULL, ALTER label_id SET NOT NULL;
SELECT gundb.track_table('orders_labels');
ALTER TABLE orders_labels REPLICA IDENTITY USING INDEX orders_labels_order_id_label_id_key;
SELECT gundb.track_table('orders_labels');
CREATE TABLE seat (line integer, place integer, PRIMARY KEY (place, line) DEFERRABLE);
SELECT gundb.track_table('seat');
CREATE TABLE by_generated (a integer, id integer GENERATED ALWAYS AS (a + 1) STORED PRIMARY KEY);
SELECT gundb.track_table('by_generated');
CREATE EXTENSION citext;
CREATE TABLE account (email citext PRIMARY KEY);
SELECT gundb.track_table('account');
CREATE TABLE by_float (id double precision PRIMARY KEY);
SELECT gundb.track_table('by_float');
CREATE TABLE by_numeric (id numeric PRIMARY KEY);
SELECT gundb.track_table('by_numeric');
-- Only ICU has such collations, and some builds of PostgreSQL lack it.
CREATE COLLATION loose FROM "C";
UPDATE pg_collation SET collisdeterministic = false WHERE collname = 'loose';
CREATE TABLE by_collation (a integer, id text COLLATE loose, PRIMARY KEY (a, id));
SELECT gundb.track_table('by_collation');
CREATE TABLE log (id bigint PRIMARY KEY) PARTITION BY RANGE (id);
CREATE UNLOGGED TABLE log_all PARTITION OF log DEFAULT;
SELECT gundb.track_table('log');
SELECT gundb.track_table('log_all');
CREATE TABLE parent (id integer PRIMARY KEY);
CREATE TABLE child (PRIMARY KEY (id)) INHERITS (parent);
SELECT gundb.track_table('parent');
SELECT gundb.track_table('child');
CREATE UNLOGGED TABLE "Cache" (id integer PRIMARY KEY);
SELECT gundb.track_table('"Cache"');
CREATE TEMPORARY TABLE mine (id integer PRIMARY KEY);
SELECT gundb.track_table('mine');
CREATE TABLE secret (id integer PRIMARY KEY);
ALTER TABLE secret ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
SELECT gundb.track_table('secret');
CREATE VIEW v AS SELECT 1 AS id;
SELECT gundb.track_table('v');
CREATE MATERIALIZED VIEW m AS SELECT 1 AS id;
SELECT gundb.track_table('m');
SELECT gundb.create_stream('moves');
SELECT gundb.track_table('moves');
SELECT gundb.create_view('stock', 'moves', '{"n": {"fold": "count"}}');
SELECT gundb.track_table('stock');
SELECT gundb.track_table('gundb.own_run');
SELECT gundb.track_table('nothing');
SELECT gundb.track_table(1::regclass);
SELECT gundb.track_table(NULL);

-- A sum may have a CHECK on itself alone, and no other constraint.
CREATE TABLE shelf (id integer PRIMARY KEY, n integer CHECK (n >= 0), size integer);
SELECT gundb.track_table_with('shelf', sum => '{n}');
ALTER TABLE shelf ADD CONSTRAINT fits CHECK (n <= 100);
ALTER TABLE shelf ADD CHECK (n <= size);
ALTER TABLE shelf ADD UNIQUE (n);

-- Keys of one text for each value are fine.
CREATE TYPE size AS ENUM ('small', 'large');
CREATE DOMAIN code AS varchar(10);
CREATE TABLE fine (a code, b numeric(12,3), c date, d timestamptz, e size, f boolean, g char(3), h bytea, PRIMARY KEY (a, b, c, d, e, f, g, h));
SELECT gundb.track_table('fine');
SET TimeZone = 'Asia/Tokyo';
SET DateStyle = 'German';
SET bytea_output = 'escape';
INSERT INTO fine VALUES ('x', 1, '2026-12-23', '2026-12-23 09:00:00.5+09', 'large', true, 'ab', '\x00ff');
RESET ALL;
SELECT key, data FROM tracked.fine;

-- Twice, under a name that is taken, and without rights.
SELECT gundb.track_table('fine');
CREATE TABLE orders (id integer PRIMARY KEY);
SELECT gundb.create_stream('orders', as_table => 'order_events');
SELECT gundb.track_table('orders');
SELECT gundb.track_table('orders', stream => 'order_history');
SELECT gundb.untrack_table('moves');
CREATE ROLE clerk;
GRANT ALL ON orders TO clerk;
SELECT gundb.grant_admin('clerk');
SET ROLE clerk;
SELECT gundb.track_table('orders');
SELECT gundb.untrack_table('orders');
-- Who changes rows needs no right to the history.
INSERT INTO orders VALUES (1);
SELECT * FROM tracked.order_history;
RESET ROLE;
SELECT type, key FROM tracked.order_history;
BEGIN;
INSERT INTO orders VALUES (2);
PREPARE TRANSACTION 'x';
ROLLBACK;
DROP OWNED BY clerk;
DROP ROLE clerk;
