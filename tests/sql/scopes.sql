-- Scopes at one site: their choice, capture, children, moves, guards and forgetting. Peers are in the cluster tests.
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only on
CREATE TEMPORARY TABLE seen (id uuid, stream oid);
CREATE FUNCTION pg_temp.news() RETURNS SETOF text LANGUAGE sql AS $$
    WITH new AS (SELECT s.name, s.relid, e.* FROM gundb.event e JOIN gundb.stream_table s ON s.relid = e.tableoid
                  WHERE s.name <> 'gundb' AND (e.id, s.relid) NOT IN (TABLE seen)),
         noted AS (INSERT INTO seen SELECT id, relid FROM new)
    SELECT concat_ws(' ', name, type, key, data, nullif(meta - '{gundb.act, reverts}'::text[], '{}')) COLLATE "C" FROM new ORDER BY 1 $$;
\set news 'SELECT pg_temp.news(); SELECT c.* FROM gundb.tracked_table, gundb.check_view("table") c;'

CREATE TABLE product (id serial PRIMARY KEY);
CREATE TABLE sale (id serial PRIMARY KEY, shop text, total int);
CREATE TABLE line (id serial PRIMARY KEY, sale int REFERENCES sale ON DELETE CASCADE INITIALLY DEFERRED, product int REFERENCES product);
CREATE TABLE a_note (id serial PRIMARY KEY, line int);
CREATE TABLE swap (id serial PRIMARY KEY, old int REFERENCES sale, new int REFERENCES sale);
CREATE TABLE price (store int, product int, cents int, PRIMARY KEY (store, product)) PARTITION BY LIST (store);
CREATE TABLE price_1 PARTITION OF price FOR VALUES IN (1);
CREATE TABLE price_rest PARTITION OF price DEFAULT;
INSERT INTO sale VALUES (1, 'north', 10), (2, 'south', 20), (3, NULL, 30);
INSERT INTO line VALUES (1, 1), (2, 2);
INSERT INTO a_note VALUES (1, 1);
INSERT INTO price VALUES (1, 1, 5);

-- Nothing goes to all sites by oversight.
SELECT FROM gundb.track_schema(options => '{"*": {"scope": true}}');
SELECT FROM gundb.track_schema(options => '{"*": {"scope": "shop", "group": "a/b"}}');
SELECT * FROM gundb.track_schema(options => '{"*": {"scope": "shop"}, "price": {"scope": "nope"}}');
SELECT count(*) FROM gundb.tracked_table;
\set track 'SELECT "table", result FROM gundb.track_schema(options => ''{"*": {"scope": "shop"}, "product": {"scope": false}, "sale": {"sum": ["total"]}, "swap": {"by": "new"}, "a_note": {"parent": "line", "by": "line"}, "price": {"scope": "store", "group": "prices"}}'');'
:track
:track
:news
TABLE gundb.scope;
SELECT gundb.table_options('line');
CREATE TABLE wage (id serial PRIMARY KEY, day date);
CREATE TABLE till (id serial PRIMARY KEY, shop uuid);
SELECT gundb.track_table('wage');
SELECT * FROM gundb.track_schema(tables => '{wage, till, sale}', options => '{"sale": {"scope": false}, "wage": {"scope": "day"}}');
DROP TABLE wage;

-- A move takes the children along, without their triggers, and tells no scope a key of the other.
CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''lines are final''; END';
CREATE TRIGGER refuse BEFORE UPDATE ON line FOR EACH ROW EXECUTE FUNCTION refuse();
UPDATE sale SET shop = 'east' WHERE id = 1;
UPDATE sale SET id = 4, shop = 'south' WHERE id = 3;
UPDATE price SET store = 2;
UPDATE sale SET total = total + 1 WHERE id = 1;
:news
SELECT type, "row" FROM gundb.view_history('sale', '1');
SELECT * FROM gundb.view_at(NULL::public.line) ORDER BY 1;
SELECT count(*) FROM gundb.revert('scope/north', ARRAY(SELECT id FROM tracked."scope/north" WHERE key = 'sale/1' AND type = 'Deleted'));
SELECT count(*) FROM gundb.revert('scope/east', ARRAY(SELECT id FROM tracked."scope/east" WHERE type = 'Updated'));

-- Children may come before their parents, and cannot choose their scope.
BEGIN;
INSERT INTO a_note VALUES (5, 5);
INSERT INTO line VALUES (5, 5);
INSERT INTO sale VALUES (5, 'west', 1);
INSERT INTO line (id, sale, gundb_scope) VALUES (6, 5, 'north');
COMMIT;
UPDATE sale SET shop = NULL WHERE id = 2;
DELETE FROM sale WHERE id = 2;
TRUNCATE a_note;
:news

-- One revert brings parents back before their children.
INSERT INTO swap (id, new) VALUES (1, 5);
BEGIN;
SET CONSTRAINTS ALL IMMEDIATE;
DELETE FROM swap;
DELETE FROM sale WHERE id = 5;
COMMIT;
BEGIN;
SET CONSTRAINTS ALL IMMEDIATE;
SELECT count(*) FROM gundb.revert('scope/west', ARRAY(SELECT id FROM tracked."scope/west" WHERE type = 'Deleted'));
COMMIT;
:news

-- A cascade reaches a child that came before its parent.
BEGIN;
SAVEPOINT early;
INSERT INTO line (id, sale) VALUES (70, 70);
RELEASE early;
INSERT INTO sale VALUES (70, 'north', 1);
DELETE FROM sale WHERE id = 70;
COMMIT;
SELECT count(*) FROM line WHERE id = 70;

-- No detour leads to a table that was meant to have scopes, and goes to all sites.
SELECT gundb.untrack_table('product');
SELECT result, why FROM gundb.track_schema(tables => '{product}', options => '{"product": {"scope": "id"}}');
SELECT result FROM gundb.track_schema(tables => '{product}', options => '{"product": {"scope": false}}');
CREATE SCHEMA other CREATE TABLE remark (id serial PRIMARY KEY, sale int REFERENCES public.sale);
SELECT result, why FROM gundb.track_schema('other');
SELECT result, why FROM gundb.track_schema('other', options => '{"remark": {"scope": false}}');
DROP TABLE other.remark;

-- A child finds its parent by the equality of their type. Counters cannot move.
CREATE EXTENSION citext;
CREATE TABLE book (name citext UNIQUE, shop text, last int, id serial PRIMARY KEY);
CREATE TABLE page (id serial PRIMARY KEY, book citext REFERENCES book (name));
SELECT result FROM gundb.track_schema(tables => '{book, page}', options => '{"book": {"series": ["last"]}}');
INSERT INTO book VALUES ('abc', 'north', 1);
INSERT INTO page VALUES (1, 'ABC') RETURNING gundb_scope;
UPDATE book SET shop = 'south';
ALTER TABLE page OWNER TO pg_monitor;
SELECT count(*) FROM pg_class WHERE relname ~ '^scope/' AND relowner = 'pg_monitor'::regrole;
ALTER TABLE page OWNER TO CURRENT_USER;
:news

-- Bad values, and migrations.
INSERT INTO sale VALUES (9, '');
INSERT INTO sale VALUES (9, 'a/b');
INSERT INTO sale VALUES (9, 'a*');
INSERT INTO sale VALUES (9, repeat('x', 300));
ALTER TABLE sale DROP shop;
ALTER TABLE sale ALTER shop TYPE text USING upper(shop);
ALTER TABLE line DROP sale;
ALTER TABLE line RENAME gundb_scope TO mine;
SELECT gundb.track_table_with('sale', exclude => '{shop}');
SELECT gundb.set_retention('scope/north', '1 year');
SELECT gundb.define_view('sales', 'SELECT count(*) AS n FROM tracked.sale');
SELECT gundb.append('scope/north', 'Inserted', key => 'sale/9');
SELECT gundb.drop_stream('scope/west');
SELECT gundb.create_consumer('sales', 'sale');
SELECT gundb.forget_all('sale/1');
ALTER TABLE sale RENAME shop TO branch;
ALTER TABLE sale RENAME TO ticket;
ALTER TABLE ticket ADD paid bool DEFAULT true;
INSERT INTO line VALUES (7, 5);
INSERT INTO price VALUES (1, 2, 7);
DROP TABLE price_1;
CREATE TABLE price_1 PARTITION OF price FOR VALUES IN (1);
SELECT gundb.untrack_table('line');
INSERT INTO line VALUES (8, 1);
SELECT gundb.track_table('line');
:news

-- The self-check finds a row in the wrong scope.
BEGIN;
UPDATE pg_trigger SET tgenabled = 'D' WHERE tgrelid = 'ticket'::regclass AND tgname = 'gundb_track';
UPDATE pg_class SET relname = relname WHERE oid = 'ticket'::regclass;
UPDATE ticket SET branch = 'north' WHERE id = 4;
UPDATE pg_trigger SET tgenabled = 'A' WHERE tgrelid = 'ticket'::regclass AND tgname = 'gundb_track';
UPDATE pg_class SET relname = relname WHERE oid = 'ticket'::regclass;
COMMIT;
SELECT relation, differing FROM gundb.self_check('ticket');
SELECT gundb.mend('ticket', theirs => true);
SELECT branch FROM ticket WHERE id = 4;

-- Orders go into each scope that has had the key, and into no other stream.
SELECT events FROM gundb.forget('sale', '99');
SELECT stream, row_key, events FROM gundb.forget_preview('1', '{sale}') ORDER BY 1, 2;
SELECT id AS given FROM gundb.forget_all('1', '{sale}') \gset
SELECT count(*) FROM gundb.event WHERE key IN ('sale/1', 'line/1', 'line/8');
SELECT events FROM gundb.forget('sale', '4', '{total}');
SELECT id FROM ticket;
SELECT gundb.restore_forgotten(:'given');
SELECT gundb.retry_pending();
SELECT * FROM line ORDER BY 1;
SELECT c.* FROM gundb.tracked_table, gundb.check_view("table") c;
SELECT status, message FROM gundb.table_problems();

-- Rows are not mended by a history that has lost events.
ALTER TABLE tracked."scope/west" DISABLE TRIGGER gundb_guard;
DELETE FROM tracked."scope/west" WHERE key = 'sale/5';
SELECT gundb.mend('ticket', theirs => true);
SELECT gundb.uninstall(keep_tables => true);
SELECT count(*) FROM pg_trigger WHERE tgname ~ 'gundb' AND tgrelid::regclass::text !~ '^gundb';
