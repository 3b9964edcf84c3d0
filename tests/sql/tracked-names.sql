-- Odd names are quoted everywhere.
\set VERBOSITY terse
\set ECHO none
\i include/tracked.sql
\set ECHO all
CREATE SCHEMA "My ""Shop""";
CREATE TABLE "My ""Shop"""."Order's %s $1 \ items" (
    "key" text, "Select" integer, "a""b" text, "c'd" text, "inserted0" text, "key0" text, "ü ñ" text, " " text, "{}" text, "x.y" text, "$1" text, "tab	" text, "back\slash" text,
    PRIMARY KEY ("Select", "a""b"));
SELECT gundb.track_table('"My ""Shop"""."Order''s %s $1 \ items"', stream => 'odd "names"''s \');
\set t '"My ""Shop"""."Order''s %s $1 \\ items"'
INSERT INTO :t VALUES ('k', 1, 'a', 'c', 'i', 'k0', 'ü', 'space', 'braces', 'dots', 'dollar', 'tab', 'back');
UPDATE :t SET "c'd" = 'new', "ü ñ" = '"', "back\slash" = '\', "x.y" = NULL;
SELECT type, key, data FROM tracked."odd ""names""'s \" ORDER BY hlc;
ALTER TABLE :t RENAME COLUMN "a""b" TO "b'a\";
ALTER TABLE :t RENAME COLUMN "c'd" TO "Select "" from";
UPDATE :t SET "Select "" from" = 'renamed';
SELECT "row" FROM gundb.view_history(:'t', '[1, "a"]');
DELETE FROM :t;
SELECT count(*) FROM gundb.revert('odd "names"''s \', (SELECT array_agg(id) FROM tracked."odd ""names""'s \" WHERE type = 'Deleted'));
SELECT * FROM :t;
SELECT * FROM pg_temp.differences(:'t');
SELECT gundb.untrack_table(:'t');
DROP TABLE :t;
-- A name that is too long for a stream.
CREATE TABLE a_table_with_a_very_long_name_that_a_stream_could_not_have_too (id integer PRIMARY KEY);
SELECT gundb.track_table('a_table_with_a_very_long_name_that_a_stream_could_not_have_too');
SELECT gundb.untrack_table('a_table_with_a_very_long_name_that_a_stream_could_not_have_too');
SELECT gundb.track_table('a_table_with_a_very_long_name_that_a_stream_could_not_have_too', stream => 'short');
