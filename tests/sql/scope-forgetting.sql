-- Forgetting follows a declared parent like a foreign key.
\pset format unaligned
\pset tuples_only on
CREATE TABLE patient (id int PRIMARY KEY, clinic text);
CREATE TABLE note (id int PRIMARY KEY, patient bigint, body text);
INSERT INTO patient VALUES (1, 'north'), (2, 'north'), (3, 'south');
INSERT INTO note VALUES (10, 1, 'secret'), (11, 1, 'deleted secret'), (20, 2, 'secret'), (30, 3, 'stays');
SELECT count(*) FROM gundb.track_schema(options => '{"*": {"scope": "clinic"}, "note": {"parent": "patient", "by": "patient"}}');
DELETE FROM note WHERE id = 11;
ALTER TABLE note RENAME patient TO person;
SELECT FROM gundb.forget_all('1', '{patient}');
SELECT id FROM note ORDER BY id;
SELECT FROM gundb.forget('patient', '2');
SELECT FROM gundb.forget_all('2', '{patient}');
SELECT id FROM note ORDER BY id;
SELECT count(*) FROM tracked."scope/north" WHERE data::text LIKE '%secret%';

-- A child's key has served a stranger in another scope. A child that has only changed its parent is no stranger.
INSERT INTO patient VALUES (4, 'north');
DELETE FROM note WHERE id = 30;
INSERT INTO note VALUES (30, 4, 'secret'), (31, 3, 'misfiled');
UPDATE note SET person = 4 WHERE id = 31;
SELECT stream, row_key FROM gundb.forget_preview('4', '{patient}') ORDER BY 1, 2;

-- A child that has gone to another parent, scope and key holds no order open.
INSERT INTO patient VALUES (5, 'north');
INSERT INTO note VALUES (50, 5, 'secret');
UPDATE note SET person = 3, id = 51, body = 'stays' WHERE id = 50;
SELECT FROM gundb.forget_all('5', '{patient}');
SELECT id, body FROM note WHERE person = 3;
SELECT count(*) FROM tracked."scope/north" WHERE key = 'note/50';

-- Nor does a new row with a key that was forgotten in two scopes.
INSERT INTO patient VALUES (6, 'north');
UPDATE patient SET clinic = 'south' WHERE id = 6;
SELECT FROM gundb.forget_all('6', '{patient}');
INSERT INTO patient VALUES (6, 'south');
SELECT key, reason FROM gundb.forgotten WHERE reason LIKE '%give the order%';
