-- Rows that refer to a forgotten row and are hard to find.
CREATE ROLE regress_clinic;
CREATE TABLE patient (id integer PRIMARY KEY, name text);
CREATE TABLE note (id integer PRIMARY KEY, patient integer REFERENCES patient);
ALTER TABLE note OWNER TO regress_clinic;
SELECT FROM gundb.track_table('patient');
INSERT INTO patient VALUES (1, 'first'), (2, 'second'), (3, 'third');

-- A policy that also restricts the table's owner hides no referring row.
INSERT INTO note VALUES (10, 1);
ALTER TABLE note ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
SELECT events FROM gundb.forget('patient', key => '1');
SELECT state, reason FROM gundb.forgotten;

-- The key has no events any more, but forget_all finds the table by the order.
SELECT row_key, action, reason FROM gundb.forget_preview('1');
SELECT count(*) FROM gundb.forget_all('1');
TABLE note;

-- A deleted row that has its parent from the default of a new column.
CREATE TABLE letter (id integer PRIMARY KEY, body text);
SELECT FROM gundb.track_table('letter');
INSERT INTO letter VALUES (20, 'to the second'), (21, 'to the third');
ALTER TABLE letter ADD patient integer DEFAULT 2 REFERENCES patient;
UPDATE letter SET patient = 3 WHERE id = 21;
DELETE FROM letter;
SELECT stream, row_key, action FROM gundb.forget_preview('2');

-- A DELETE and an INSERT of one key are one change, so the history keeps what the row said about its former parent.
INSERT INTO patient VALUES (4, 'fourth'), (5, 'fifth');
INSERT INTO letter VALUES (22, 'to the fourth', 4);
BEGIN;
DELETE FROM letter;
INSERT INTO letter VALUES (22, 'to the fifth', 5);
COMMIT;
SELECT stream, row_key, action FROM gundb.forget_preview('4');
SELECT events FROM gundb.forget('patient', key => '4');

-- A row gets another key and another parent at once. One that keeps its parent is forgotten under both keys.
INSERT INTO patient VALUES (6, 'sixth');
INSERT INTO letter VALUES (23, 'to the sixth', 6), (24, 'to the sixth', 6);
UPDATE letter SET id = 33, body = 'to the fifth', patient = 5 WHERE id = 23;
UPDATE letter SET id = 34 WHERE id = 24;
SELECT stream, row_key, reason FROM gundb.forget_preview('6');

-- Events lack a generated column.
CREATE TABLE form (id integer PRIMARY KEY, fields jsonb,
                   patient integer GENERATED ALWAYS AS ((fields->>'patient')::integer) STORED REFERENCES patient);
SELECT FROM gundb.track_table('form');
SELECT stream, row_key, action FROM gundb.forget_preview('3');

DROP TABLE note;
DROP ROLE regress_clinic;
