-- Partitioned tracked tables at one site: capture, moves, and partitions that come and go.
\set VERBOSITY terse
\set ECHO none
\i include/tracked.sql
\set ECHO all
\pset format unaligned
\pset tuples_only on
SET DateStyle = ISO;
\set news 'SELECT * FROM pg_temp.news(''sale'') UNION ALL SELECT problem, key, NULL FROM gundb.check_view(''sale'');'
\set hidden 'SELECT hidden FROM gundb.tracked_table WHERE stream = ''sale'';'

-- February has its columns in other positions, and partitions of its own.
CREATE TABLE sale (old int, id int, month int, n int NOT NULL DEFAULT 0, note text, PRIMARY KEY (id, month)) PARTITION BY RANGE (month);
ALTER TABLE sale DROP old;
CREATE TABLE jan PARTITION OF sale FOR VALUES FROM (1) TO (2);
CREATE TABLE feb (note text, n int NOT NULL, month int NOT NULL, id int NOT NULL) PARTITION BY HASH (id);
CREATE TABLE feb_0 PARTITION OF feb FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE feb_1 PARTITION OF feb FOR VALUES WITH (MODULUS 2, REMAINDER 1);
ALTER TABLE sale ATTACH PARTITION feb FOR VALUES FROM (2) TO (3);
CREATE TABLE rest PARTITION OF sale DEFAULT;
INSERT INTO sale VALUES (1, 1, 10, 'a'), (2, 2, 10, 'b'), (3, 3, 10, 'c'), (4, 4, 10, 'd');
SELECT gundb.track_table_with('sale', sum => '{n}');
:news
SELECT gundb.track_table('jan');
SELECT gundb.untrack_table('jan');
UPDATE feb SET n = n + 1;
COPY jan FROM STDIN (DELIMITER ',');
5,1,1,e
\.
:news

-- A move changes the key, however many partitions it passes. One that ends where it began is an update.
BEGIN;
UPDATE sale SET month = 3 WHERE id = 5;
UPDATE sale SET note = 'moved' WHERE id = 5;
SAVEPOINT s;
UPDATE sale SET month = 1 WHERE id = 5;
ROLLBACK TO s;
UPDATE sale SET month = 2 WHERE id = 5;
UPDATE sale SET month = 2 WHERE id = 1;
UPDATE sale SET month = 1, n = n + 1 WHERE id = 1;
COMMIT;
:news
SELECT key, meta - 'gundb.act' FROM tracked.sale WHERE meta ?| '{gundb.was, gundb.became}' ORDER BY hlc;

-- Rows leave the default partition without events, whether they are inserted after ATTACH or come with it.
BEGIN;
DELETE FROM sale WHERE month IN (3, 4);
CREATE TABLE mar PARTITION OF sale FOR VALUES FROM (3) TO (4);
ALTER TABLE mar OWNER TO CURRENT_USER;
CREATE TABLE apr (LIKE sale);
INSERT INTO apr VALUES (4, 4, 10, 'd'), (6, 4, 1, 'new');
ALTER TABLE sale ATTACH PARTITION apr FOR VALUES FROM (4) TO (5);
INSERT INTO sale VALUES (3, 3, 10, 'c');
UPDATE apr SET n = n + 2;
COMMIT;
:news

-- Default and hash partitions leave only when they are empty. Their deleted rows can still come back.
INSERT INTO sale VALUES (7, 9, 1, 'g');
UPDATE sale SET note = (SELECT string_agg(md5(i::text), '') FROM generate_series(1, 300) i) WHERE id = 2;
SELECT count(*) FROM pg_temp.news('sale');
DROP TABLE rest;
ALTER TABLE feb DETACH PARTITION feb_0;
ALTER TABLE feb DETACH PARTITION feb_0 CONCURRENTLY;
BEGIN;
UPDATE sale SET month = 1 WHERE id = 5;
CREATE TEMPORARY TABLE aside AS TABLE feb;
DELETE FROM feb;
SAVEPOINT s;
DROP TABLE feb_0;
ROLLBACK TO s;
DROP TABLE feb_0, feb_1;
CREATE TABLE feb_all PARTITION OF feb FOR VALUES WITH (MODULUS 1, REMAINDER 0);
INSERT INTO feb TABLE aside;
COMMIT;
:news
:hidden

-- DETACH and DROP hide ranges. Nothing makes deletes of their rows.
BEGIN;
UPDATE jan SET note = 'last' WHERE id = 1;
ALTER TABLE sale DETACH PARTITION jan;
COMMIT;
DROP TABLE feb;
:hidden
SELECT status, message FROM gundb.table_problems();
INSERT INTO sale VALUES (8, 1);
UPDATE sale SET month = 2 WHERE id = 7;
SELECT gundb.track_table('sale');
SELECT differing FROM gundb.self_check();
SELECT gundb.untrack_table('sale');
SELECT count(*) FROM pg_trigger WHERE tgfoid = 'gundb.track'::regproc;
INSERT INTO sale VALUES (8, 1);
SELECT gundb.track_table('sale');
DELETE FROM sale WHERE id = 8;
SELECT "table", result FROM gundb.track_schema();
:news

-- ATTACH joins, also after a rename of the key.
ALTER TABLE sale RENAME month TO period;
ALTER TABLE jan RENAME month TO period;
UPDATE jan SET note = 'other' WHERE id = 1;
INSERT INTO jan VALUES (8, 1, 1, 'h');
\set VERBOSITY default
ALTER TABLE sale ATTACH PARTITION jan FOR VALUES FROM (1) TO (2);
\set VERBOSITY terse
DELETE FROM jan WHERE id = 1;
BEGIN;
ALTER TABLE sale ATTACH PARTITION jan FOR VALUES FROM (1) TO (2);
UPDATE sale SET n = n + 3 WHERE id = 1;
COMMIT;
TABLE jan ORDER BY id;
:news

-- A row that comes back is pending until a partition takes it.
CREATE TABLE feb PARTITION OF sale FOR VALUES FROM (2) TO (3) PARTITION BY LIST (id);
SELECT key, reason FROM gundb.pending;
CREATE TABLE feb_2 PARTITION OF feb FOR VALUES IN (2);
SELECT id, n, length(note), (SELECT count(*) FROM gundb.pending) FROM feb;
:hidden

-- TRUNCATE deletes, once for each row. An empty partition hides nothing, and a revert finds another.
TRUNCATE mar;
DROP TABLE mar;
:hidden
SELECT count(gundb.revert(e)) FROM tracked.sale e WHERE type = 'Deleted' AND key = '[3, 3]';
TABLE rest ORDER BY id;
ALTER TABLE sale ADD vat int DEFAULT 19, ADD twice int GENERATED ALWAYS AS (2 * n) STORED;
SELECT * FROM pg_temp.differences('sale');
ALTER TABLE sale DISABLE TRIGGER ALL;
ALTER TABLE jan DISABLE TRIGGER ALL;
TRUNCATE sale;
:news

-- Guards.
DROP TRIGGER gundb_track_truncate ON jan;
ALTER TABLE jan DISABLE TRIGGER gundb_track;
ALTER TABLE jan SET UNLOGGED;
ALTER TABLE jan ADD UNIQUE (note) DEFERRABLE;
CREATE UNLOGGED TABLE may PARTITION OF sale FOR VALUES FROM (5) TO (6);
ALTER TABLE sale DROP CONSTRAINT sale_pkey;
CREATE SCHEMA archive;
ALTER TABLE jan SET SCHEMA archive;
DROP SCHEMA archive CASCADE;
DROP TABLE archive.jan, sale;

-- Smaller partitions show their parts of a range, whatever the session's settings were.
CREATE TABLE log (at timestamptz PRIMARY KEY) PARTITION BY RANGE (at);
SET TimeZone = 'Asia/Tokyo';
SET DateStyle = 'SQL, DMY';
CREATE TABLE half PARTITION OF log FOR VALUES FROM ('2030-01-01') TO ('2030-07-01');
CREATE TABLE unused PARTITION OF log FOR VALUES FROM ('2030-07-01') TO (MAXVALUE);
INSERT INTO log VALUES ('2030-02-01'), ('2030-05-01');
SELECT gundb.track_table('log');
ALTER TABLE log DETACH PARTITION half CONCURRENTLY;
ALTER TABLE log DETACH PARTITION unused CONCURRENTLY;
SET DateStyle = 'ISO, MDY';
CREATE TABLE q1 PARTITION OF log FOR VALUES FROM ('2030-01-01') TO ('2030-04-01');
SELECT at, hidden FROM log, gundb.tracked_table;

-- A plain copy that is swapped in gets the hidden rows.
CREATE TABLE copy (LIKE log INCLUDING ALL);
INSERT INTO copy TABLE log;
DROP TABLE log;
ALTER TABLE copy RENAME TO log;
SELECT gundb.track_table('log');
SELECT at, hidden FROM log, gundb.tracked_table ORDER BY 1;
SELECT type, count(*) FROM tracked.log GROUP BY 1;

-- A migration within a move makes events of its deletes.
CREATE TABLE stock (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE stock_rest PARTITION OF stock DEFAULT;
INSERT INTO stock VALUES (1), (2);
SELECT gundb.track_table('stock');
BEGIN;
DELETE FROM stock;
ALTER TABLE stock ADD note text;
INSERT INTO stock VALUES (1), (2);
COMMIT;

-- Neither hidden rows nor those of an event trigger get wrong events, and nothing refers to one partition.
CREATE TABLE stock_9 PARTITION OF stock FOR VALUES FROM (9) TO (10);
INSERT INTO stock VALUES (9, 'a');
CREATE TABLE child (id int REFERENCES stock_9);
ALTER TABLE log ADD stock int REFERENCES stock_9;
DROP TABLE stock_9;
ALTER TABLE stock ALTER note TYPE text USING upper(note);
CREATE FUNCTION fill() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO stock VALUES (8); END';
CREATE EVENT TRIGGER fill ON ddl_command_end WHEN tag IN ('CREATE TABLE') EXECUTE FUNCTION fill();
CREATE TABLE stock_8 PARTITION OF stock FOR VALUES FROM (8) TO (9);
DROP EVENT TRIGGER fill;

-- A partition goes to another table within one transaction.
BEGIN;
DELETE FROM stock_rest;
ALTER TABLE stock DETACH PARTITION stock_rest;
CREATE TABLE store (LIKE stock INCLUDING ALL) PARTITION BY RANGE (id);
ALTER TABLE store ATTACH PARTITION stock_rest DEFAULT;
SELECT gundb.track_table('store');
INSERT INTO store VALUES (5);
COMMIT;
SELECT type, key FROM tracked.store;

-- A range that could not be read again is not hidden.
CREATE TYPE size AS ENUM ('s');
CREATE DOMAIN known_size AS size;
CREATE TABLE shirt (size known_size PRIMARY KEY) PARTITION BY LIST (size);
SELECT gundb.track_table('shirt');
CREATE TABLE small PARTITION OF shirt FOR VALUES IN ('s');
INSERT INTO shirt VALUES ('s');
DROP TABLE small;

-- Keys that a new type spells differently get new events.
CREATE TABLE plain (id int PRIMARY KEY);
INSERT INTO plain VALUES (1);
SELECT gundb.track_table('plain');
ALTER TABLE plain ALTER id TYPE numeric(8,2);
ALTER TABLE plain ADD note text;
INSERT INTO plain VALUES (2, 'b');
ALTER TABLE plain ALTER id TYPE numeric(8,2) USING 3 - id;
SELECT count(*) FROM gundb.check_view('plain');

-- Forgetting reads a key as the table's owner.
CREATE ROLE regress_partition_owner;
CREATE DOMAIN guarded AS int;
CREATE TABLE person (id int PRIMARY KEY);
CREATE TABLE visit (id guarded PRIMARY KEY, person int) PARTITION BY RANGE (id);
CREATE TABLE visit_all PARTITION OF visit (FOREIGN KEY (person) REFERENCES person) DEFAULT;
ALTER TABLE visit OWNER TO regress_partition_owner;
ALTER TABLE visit_all OWNER TO regress_partition_owner;
SELECT gundb.track_table('person'), gundb.track_table('visit');
INSERT INTO person VALUES (1);
INSERT INTO visit VALUES (5, 1);
DELETE FROM visit;
ALTER DOMAIN guarded ADD CHECK (current_user = 'regress_partition_owner');
SELECT stream, row_key FROM gundb.forget_preview('1', '{person}') ORDER BY 1;
REASSIGN OWNED BY regress_partition_owner TO current_user;
DROP OWNED BY regress_partition_owner;
DROP ROLE regress_partition_owner;

-- TRUNCATE warns of the hidden rows that it does not reach.
CREATE TABLE emptied (id integer PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE emptied_old PARTITION OF emptied FOR VALUES FROM (0) TO (10);
CREATE TABLE emptied_new PARTITION OF emptied FOR VALUES FROM (10) TO (20);
SELECT FROM gundb.track_table('emptied');
TRUNCATE emptied;
INSERT INTO emptied VALUES (1), (11);
DROP TABLE emptied_old;
TRUNCATE emptied_new;
TRUNCATE emptied;
