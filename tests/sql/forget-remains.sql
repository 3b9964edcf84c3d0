-- Data that an order would leave, or take, unasked.
CREATE EXTENSION citext;
DO $$BEGIN
    CREATE COLLATION any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    CREATE DOMAIN address AS text COLLATE any_case;
EXCEPTION WHEN feature_not_supported THEN
    CREATE DOMAIN address AS citext;  -- in a build without ICU
END$$;
CREATE TABLE person (id integer PRIMARY KEY, login citext UNIQUE, mail address UNIQUE);
CREATE TABLE post (id integer PRIMARY KEY, login citext REFERENCES person (login), mail address REFERENCES person (mail));
CREATE TABLE visit (id integer PRIMARY KEY, person integer REFERENCES person);
SELECT count(*) FROM gundb.track_schema();
INSERT INTO person VALUES (1, 'Ann', 'ann@example'), (2, 'Bob', NULL), (3, 'Cy', NULL);

-- Deleted rows are found by the equality of the type or collation.
INSERT INTO post VALUES (10, 'ANN', NULL), (11, NULL, 'Ann@Example'), (12, 'BOB', NULL);
DELETE FROM post;
SELECT stream, row_key, action FROM gundb.forget_preview('1', '{person}') ORDER BY 1, 2;

-- The order for a key also covers an earlier row of somebody else.
INSERT INTO visit VALUES (40, 1);
DELETE FROM visit;
INSERT INTO visit VALUES (40, 2);
SELECT stream, row_key, events FROM gundb.forget_preview('2', '{person}') ORDER BY 1, 2;

-- The history of a dropped table is named while it has the key.
DROP TABLE visit;
SELECT count(*) FROM gundb.forget_preview('3', '{person}');
SELECT count(*) FROM gundb.forget_all('2', '{person}');
SELECT events FROM gundb.forget('visit', '40');
SELECT count(*) FROM gundb.forget_preview('1', '{person}');

-- A row comes back if only its delete is forgotten.
SELECT FROM gundb.create_stream('members');
SELECT FROM gundb.create_view('member', 'members', '{"name": {"fold": "lww", "value": "name"}}', delete => '{Left}');
INSERT INTO members (type, key, data) VALUES ('Came', 'ann', '{"name": "Ann"}'), ('Came', 'bob', '{"name": "Bob"}');
INSERT INTO members (type, key, data) VALUES ('Left', 'ann', '{}'), ('Left', 'bob', '{}');
SELECT events FROM gundb.forget('members', ids => ARRAY(SELECT id FROM members WHERE key = 'bob'));
SELECT events FROM gundb.forget('members', ids => ARRAY(SELECT id FROM members WHERE key = 'ann' AND type = 'Left'));
SELECT name FROM member;

-- Added columns keep their values.
ALTER TABLE members ADD received timestamptz, ADD number serial, ADD name text GENERATED ALWAYS AS (data->>'name') STORED, ADD copied text;
SELECT events FROM gundb.forget('members', 'ann');
