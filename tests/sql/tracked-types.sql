-- Values of every type come back byte for byte, whatever the session's settings.
\set VERBOSITY terse
\set ECHO none
\i include/tracked.sql
\set ECHO all
SET TimeZone = 'Asia/Kolkata';
SET DateStyle = 'SQL, DMY';
SET IntervalStyle = 'sql_standard';
SET extra_float_digits = -5;
SET bytea_output = 'escape';
CREATE EXTENSION hstore;
CREATE EXTENSION citext;
CREATE EXTENSION ltree;
CREATE TYPE mood AS ENUM ('ok', 'bad', 'it''s "so"');
CREATE TYPE pair AS (a integer, b text);
CREATE DOMAIN positive AS numeric(10,2) CHECK (VALUE > 0);

CREATE TABLE sample (n serial, type text, value text);
INSERT INTO sample (type, value) VALUES
    ('bool', 't'), ('int2', '-32768'), ('int4', '2147483647'), ('int8', '-9223372036854775808'), ('oid', '4294967295'),
    ('numeric', '1.50'), ('numeric', 'NaN'), ('numeric', '-Infinity'), ('numeric', '1e100'), ('numeric', '-0.000'), ('numeric', '0.10'),
    ('float8', '-0'), ('float8', '5e-324'), ('float8', '1.7976931348623157e308'), ('float8', 'NaN'), ('float8', '0.1'), ('float8', '1e15'), ('float8', '1e16'),
    ('float4', '0.1'), ('float4', '16777216'), ('float4', '-Infinity'), ('money', '$1,234.50'),
    ('text', ''), ('text', E'a "quoted" \\ line\nand \t tab \u0001 \u2028 é 😀'), ('text', 'null'), ('varchar', 'x'), ('varchar(5)', 'abcde'), ('bpchar(5)', 'ab'), ('"char"', 'a'), ('name', 'abc'),
    ('jsonb', 'null'), ('jsonb', '"abc"'), ('jsonb', '"null"'), ('jsonb', '1.0'), ('jsonb', 'true'), ('jsonb', '{"b": 1, "a": [null, 1e3]}'), ('jsonb', '[]'),
    ('json', '{"b":1,  "a":2, "b":3}'), ('json', 'null'), ('json', '{"a": 1}'), ('json', ' [1]'), ('json', '"x"'), ('jsonpath', '$."a"[*]?(@ > 1)'),
    ('int4[]', '[2:3]={1,2}'), ('int4[]', '{{1,2},{3,4}}'), ('text[]', '{NULL,"null","","a,b"}'), ('jsonb[]', '{"null",NULL}'), ('int4[]', '{}'), ('timestamptz[]', '{"2026-01-01 00:00:00+00"}'),
    ('timestamptz', 'infinity'), ('timestamptz', '0044-03-15 12:00:00+00 BC'), ('timestamptz', '12345-01-01 00:00:00+00'), ('timestamptz', '2026-12-23 01:02:03.000001+00'),
    ('timestamp', '2026-01-02 00:00:00.123456'), ('date', '0044-03-15 BC'), ('date', '2026-02-01'), ('time', '24:00:00'), ('timetz', '12:00:00+05:30'),
    ('interval', '1 mon -2 days 03:04:05.6'), ('interval', '-1 days +02:03:00'), ('bytea', '\x00ff5c27'), ('bytea', ''),
    ('inet', '10.0.0.1/8'), ('cidr', '10.0.0.0/8'), ('macaddr', '08:00:2b:01:02:03'), ('macaddr8', '08:00:2b:01:02:03:04:05'), ('uuid', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'),
    ('bit(4)', '1010'), ('varbit', '101'), ('varbit', ''), ('point', '(1.5,2)'), ('line', '{1,-1,0}'), ('lseg', '[(0,0),(1,1)]'), ('box', '(1,1),(0,0)'), ('path', '((0,0),(1,1))'), ('path', '[(0,0),(1,1)]'),
    ('polygon', '((0,0),(1,1),(1,0))'), ('circle', '<(0,0),0.1>'), ('tsvector', '''a'':1A ''b'':2'), ('tsquery', '''a'' & !''b'''),
    ('int4range', '[1,5)'), ('int8range', 'empty'), ('numrange', '[1.0,1.10]'), ('daterange', '[2026-01-01,)'), ('tsrange', '["2026-01-01 00:00:00",)'), ('tstzrange', '["2026-01-01 00:00:00+00",)'),
    ('int4multirange', '{[1,3),[5,7)}'), ('int8multirange', '{}'), ('nummultirange', '{[1.0,2]}'), ('datemultirange', '{[2026-01-01,2026-01-05)}'), ('tsmultirange', '{}'), ('tstzmultirange', '{["2026-01-01 00:00:00+00",)}'),
    ('xml', '<a b="1">1</a>'), ('pg_lsn', '0/16B3748'), ('tid', '(0,1)'), ('xid', '12'), ('xid8', '12'), ('cid', '3'), ('int2vector', '1 2'), ('oidvector', '1 2'), ('refcursor', 'c'),
    ('pg_snapshot', '10:20:10,14'), ('txid_snapshot', '10:20:'), ('aclitem', 'postgres=r/postgres'),
    ('regclass', 'sample'), ('regtype', 'mood'), ('regproc', 'now'), ('regprocedure', 'sum(int4)'), ('regoper', '||/'), ('regoperator', '+(int4,int4)'), ('regrole', 'postgres'), ('regnamespace', 'public'), ('regconfig', 'english'), ('regdictionary', 'simple'), ('regcollation', '"C"'),
    ('mood', 'it''s "so"'), ('pair', '(1,"x,""y")'), ('pair[]', '{"(1,a)",NULL}'), ('positive', '1.50'),
    ('hstore', '"a"=>"1", "b"=>NULL'), ('citext', 'Bob'), ('ltree', 'a.b.c'), ('gundb.gcounter', '{}');
-- Some builds of PostgreSQL cannot read XML.
UPDATE sample SET value = NULL WHERE type = 'xml'
    AND NOT (SELECT setting LIKE '%--with-libxml%' FROM pg_config WHERE name = 'CONFIGURE');
-- Types of PostgreSQL without a sample: those that cannot be written.
SELECT t.typname FROM pg_type t
 WHERE t.typnamespace = 'pg_catalog'::regnamespace AND t.typtype IN ('b', 'r', 'm') AND t.typcategory <> 'A'
   AND NOT EXISTS (SELECT FROM sample s WHERE s.type::regtype = t.oid) ORDER BY 1;

\set ECHO none
SELECT format('CREATE TABLE every (id integer PRIMARY KEY, %s)', string_agg(format('c%s %s', n, type), ', ' ORDER BY n)) FROM sample \gexec
\set ECHO all
SELECT gundb.track_table('every');
SET DateStyle = 'ISO';
SET IntervalStyle = 'postgres';
\set ECHO none
SELECT format('INSERT INTO every VALUES (1, %s)', string_agg(format('%L', value), ', ' ORDER BY n)) FROM sample \gexec
\set ECHO all
SET DateStyle = 'SQL, DMY';
SET IntervalStyle = 'sql_standard';
CREATE TABLE before AS SELECT * FROM every;
SELECT count(*) FROM gundb.view_at(NULL::every) e, before b WHERE e *= b;

-- Deleted and brought back; set to NULL one after the other and brought back.
DELETE FROM every;
SELECT count(*) FROM gundb.revert('every', (SELECT array_agg(id) FROM tracked.every WHERE type = 'Deleted'));
SELECT count(*) FROM every e, before b WHERE e *= b;
DO $$ BEGIN FOR i IN 1..(SELECT count(*) FROM sample) LOOP EXECUTE format('UPDATE every SET c%s = NULL', i); COMMIT; END LOOP; END $$;
SELECT count(*) = (SELECT count(value) FROM sample) AS each_column_once
  FROM gundb.revert('every', (SELECT array_agg(id) FROM tracked.every WHERE type = 'Updated'));
SELECT count(*) FROM every e, before b WHERE e *= b;

-- The text in the event is that which pg_dump writes.
SET TimeZone = 'UTC';
SET DateStyle = 'ISO';
SET IntervalStyle = 'postgres';
RESET extra_float_digits;
SET bytea_output = 'hex';
SET search_path = pg_catalog;
SELECT s.type, s.value, data->>('c' || n) AS told, jsonb_typeof(data->('c' || n)) AS kind
  FROM public.sample s, tracked.every e WHERE e.type = 'Inserted' AND data->>('c' || n) IS DISTINCT FROM s.value ORDER BY n;
RESET search_path;
SELECT string_agg(DISTINCT s.type, ', ') FILTER (WHERE kind = 'number') AS numbers, string_agg(DISTINCT s.type, ', ') FILTER (WHERE kind = 'boolean') AS booleans,
       string_agg(DISTINCT s.type, ', ') FILTER (WHERE kind IN ('object', 'array')) AS documents
  FROM sample s, tracked.every e, jsonb_typeof(data->('c' || n)) AS kind WHERE e.type = 'Inserted';

-- The same values arrive from another site, whatever the settings of the session that brings them.
\set ECHO none
\i include/apply.sql
SET DateStyle = 'SQL, DMY';
SET IntervalStyle = 'sql_standard';
SET array_nulls = off;
SELECT outcome FROM test_apply(delivery((
    SELECT jsonb_agg(jsonb_build_object('site', 2, 'ms', 1, 'stream', 'every', 'type', type, 'key', '2', 'data', data || '{"id": 2}'))
      FROM tracked.every WHERE type = 'Inserted')));
RESET array_nulls;
UPDATE before SET id = 2;
SELECT count(*) FROM every e, before b WHERE e *= b;
-- The indexes of the stream, which gundb fills itself, have every event.
CREATE EXTENSION amcheck;
SELECT count(bt_index_check(indexrelid, true)) FROM pg_index WHERE indrelid = 'tracked.every'::regclass;

-- Large values, stored out of line: what did not change is neither read nor sent.
CREATE TABLE book (id integer PRIMARY KEY, title text, content text, picture bytea);
ALTER TABLE book ALTER content SET STORAGE EXTERNAL;
INSERT INTO book SELECT 1, 'one', string_agg(md5(n::text), ''), decode(string_agg(md5(n::text), ''), 'hex') FROM generate_series(1, 3000) n;
SELECT gundb.track_table('book');
UPDATE book SET title = 'two';
UPDATE book SET content = content || '';
UPDATE book SET content = content || '!';
SELECT type, (SELECT jsonb_object_agg(k, length(v)) FROM jsonb_each_text(data) AS d (k, v)) AS lengths FROM tracked.book ORDER BY hlc;
SELECT * FROM pg_temp.differences('book');
