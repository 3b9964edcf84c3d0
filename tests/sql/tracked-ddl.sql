-- Statements that change a tracked table itself.
\set VERBOSITY terse
SET TimeZone = 'UTC';
CREATE TABLE item (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), name text, price integer, old text);
ALTER TABLE item DROP COLUMN old;
INSERT INTO item VALUES ('00000000-0000-0000-0000-000000000001', 'Lamp', 40), ('00000000-0000-0000-0000-000000000002', 'Chair', 15);
SELECT gundb.track_table('item');

-- A renamed column keeps its history; a new column of the same name is another one.
ALTER TABLE item RENAME COLUMN price TO cents;
ALTER TABLE item ADD COLUMN price numeric(8,2);
UPDATE item SET cents = 3500, price = 35 WHERE name = 'Lamp';
SELECT tgargs FROM pg_trigger WHERE tgrelid = 'item'::regclass AND tgname = 'gundb_track';
SELECT tgname, tgenabled FROM pg_trigger WHERE tgrelid = 'item'::regclass AND NOT tgisinternal ORDER BY 1;
SELECT type, data FROM tracked.item ORDER BY hlc;
SELECT "row" - 'id' AS "row" FROM gundb.view_history('item', '00000000-0000-0000-0000-000000000001');

-- What was changed before ALTER in the same transaction is in the history as it was, and so is what USING computes.
BEGIN;
UPDATE item SET name = 'Big Lamp' WHERE name = 'Lamp';
ALTER TABLE item ALTER COLUMN cents TYPE bigint USING cents * 10;
UPDATE item SET name = 'Bigger Lamp' WHERE name = 'Big Lamp';
UPDATE item SET name = 'Biggest Lamp' WHERE name = 'Bigger Lamp';
ALTER TABLE item RENAME TO things;
COMMIT;
SELECT type, data FROM tracked.item ORDER BY hlc OFFSET 3;

-- TRUNCATE deletes every row. Rows inserted later in the transaction are new.
BEGIN;
INSERT INTO things (name) VALUES ('Vase');
DELETE FROM things WHERE name = 'Vase';
TRUNCATE things;
INSERT INTO things VALUES ('00000000-0000-0000-0000-000000000001', 'Lamp again');
UPDATE things SET cents = 1;
COMMIT;
SELECT type, key, data FROM tracked.item ORDER BY hlc OFFSET 7;
SELECT * FROM gundb.view_at(NULL::things);

-- What is undone gives no event, even if ALTER has made events of it.
BEGIN;
UPDATE things SET cents = 2;
SAVEPOINT s;
UPDATE things SET cents = 3;
ALTER TABLE things ADD COLUMN note text;
UPDATE things SET note = 'new';
ROLLBACK TO s;
COMMIT;
SELECT type, key, data FROM tracked.item ORDER BY hlc OFFSET 10;

-- The key stays.
ALTER TABLE things DROP CONSTRAINT item_pkey;
ALTER TABLE things DROP COLUMN id;
DROP TRIGGER gundb_track ON things;
ALTER TABLE things DISABLE TRIGGER ALL;
UPDATE things SET cents = 5;
ALTER TABLE things DISABLE TRIGGER gundb_track;
UPDATE things SET cents = 6;
SELECT type, key, data FROM tracked.item ORDER BY hlc OFFSET 11;

SELECT gundb.drop_stream('item');
INSERT INTO tracked.item (type, key) VALUES ('Deleted', '1');
CREATE SCHEMA shop;
ALTER TABLE things SET SCHEMA shop;
ALTER SCHEMA shop RENAME TO "My Shop";
UPDATE "My Shop".things SET cents = 7;
DROP SCHEMA "My Shop" CASCADE;
SELECT count(*) FROM tracked.item;
SELECT gundb.drop_stream('item');

-- Only a default that differs by row makes events.
CREATE TABLE guest (id int PRIMARY KEY);
SELECT gundb.track_table('guest');
SELECT gundb.add_peer('stick', 'file:///nowhere');
ALTER TABLE guest ADD came timestamptz DEFAULT now();
INSERT INTO guest VALUES (1);
ALTER TABLE guest ADD fee numeric(5, 2) DEFAULT 0, ADD twice int GENERATED ALWAYS AS (2 * id) STORED;
ALTER TABLE guest ADD token uuid DEFAULT gen_random_uuid();
SELECT type, jsonb_object_keys(data) FROM tracked.guest WHERE type = 'Updated';

-- Renaming needs no rights in gundb, also if the table was tracked.
CREATE ROLE regress_renamer;
CREATE SCHEMA renamer AUTHORIZATION regress_renamer CREATE TABLE former (id serial PRIMARY KEY) CREATE TABLE plain (id integer);
SELECT gundb.track_table('renamer.former') IS NOT NULL AS tracked, gundb.untrack_table('renamer.former');
SET ROLE regress_renamer;
ALTER TABLE renamer.former RENAME TO later;
ALTER TABLE renamer.plain RENAME TO other;
ALTER INDEX renamer.former_pkey RENAME TO later_pkey;
ALTER SEQUENCE renamer.former_id_seq RENAME TO later_id_seq;
RESET ROLE;
SELECT key, data FROM gundb.definition WHERE type = 'TableUntracked' AND key LIKE 'renamer.%';
REASSIGN OWNED BY regress_renamer TO current_user;
DROP OWNED BY regress_renamer;
DROP ROLE regress_renamer;
