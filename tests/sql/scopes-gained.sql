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

-- The children of a former row do not go with the stranger that has its key or its unique value now.
CREATE SCHEMA clinic;
SET search_path = clinic;
CREATE TABLE patient (id text PRIMARY KEY, ward text, card text UNIQUE);
CREATE TABLE note (id text PRIMARY KEY, patient text, memo text DEFAULT 'kept');
CREATE TABLE page (id text PRIMARY KEY);
CREATE TABLE visit (id text PRIMARY KEY, card text REFERENCES patient (card) INITIALLY DEFERRED);
SELECT count(*) FROM gundb.track_schema('clinic', options => '{"note": {"exclude": ["memo"]}}');
INSERT INTO patient SELECT id, 'a', id FROM unnest('{again, deleted, forgotten, moved, renamed, restored, reverted}'::text[]) id;
INSERT INTO note SELECT id, id FROM patient UNION VALUES ('early', 'early'), ('given', NULL);
INSERT INTO note VALUES ('reused', 'deleted');
INSERT INTO page VALUES ('deleted'), ('reused');
INSERT INTO visit VALUES ('before', 'moved'), ('along', 'renamed');
DELETE FROM note WHERE id = 'reused';
DELETE FROM patient WHERE id IN ('again', 'deleted');
UPDATE patient SET id = 'other' WHERE id = 'renamed';
SELECT FROM gundb.forget('clinic.patient', 'forgotten');
SELECT gundb.restore_forgotten(id) FROM gundb.forget('clinic.patient', 'restored');
SELECT count(gundb.revert(e)) FROM tracked."clinic.patient" e WHERE key = 'reverted';
INSERT INTO patient SELECT unnest('{deleted, early, forgotten, renamed, reverted}'::text[]), 'b' UNION SELECT 'again', 'a';
BEGIN;
UPDATE patient SET card = NULL WHERE id = 'moved';
UPDATE patient SET card = 'moved' WHERE id = 'early';
INSERT INTO visit VALUES ('after', 'moved');
COMMIT;
UPDATE patient SET ward = 'b' WHERE id IN ('moved', 'other');
INSERT INTO note VALUES ('new', 'deleted'), ('newer', 'forgotten'), ('reused', 'deleted');
UPDATE note SET patient = 'deleted' WHERE id = 'given';
SELECT DISTINCT result FROM gundb.track_schema('clinic', options => '{"patient": {"scope": "ward", "group": "ward"},
    "note": {"parent": "patient", "by": "patient", "exclude": ["memo"]}, "page": {"parent": "note", "by": "id"}}');
SELECT gundb_scope, memo, string_agg(id, ' ' ORDER BY id) FROM note GROUP BY 1, 2 ORDER BY 1;
SELECT string_agg(key, ' ' ORDER BY key) FROM tracked."ward/";
SELECT string_agg(key, ' ' ORDER BY key) FROM unnest('{note, visit}'::regclass[]) t, gundb.orphans(t);
UPDATE note SET memo = memo WHERE id = 'deleted';
SELECT * FROM page ORDER BY id;
SELECT sum(differing) FROM gundb.self_check();

-- Nor does a cascade take them.
ALTER TABLE visit DROP CONSTRAINT visit_card_fkey, ADD FOREIGN KEY (card) REFERENCES patient (card) ON UPDATE CASCADE ON DELETE CASCADE;
UPDATE patient SET card = 'next' WHERE card = 'moved';
DELETE FROM patient WHERE card = 'moved';
DELETE FROM visit WHERE id = 'before';
UPDATE patient SET card = 'next', ward = 'a' WHERE card = 'moved';
SELECT * FROM visit ORDER BY id;
