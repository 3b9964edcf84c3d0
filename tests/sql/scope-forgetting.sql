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
