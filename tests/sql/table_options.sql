-- The options of track_schema at one site: what a dry run foretells, and what is refused.
CREATE SCHEMA app;
SET search_path = app, public;
CREATE TABLE job (id serial PRIMARY KEY);
CREATE TABLE models (id serial PRIMARY KEY, name text NOT NULL UNIQUE);
CREATE TABLE issue (id serial PRIMARY KEY, repo_id int, index int, model smallint, UNIQUE (repo_id, index));
CREATE TABLE star (id serial PRIMARY KEY, uid int NOT NULL, repo_id int NOT NULL, UNIQUE (uid, repo_id));
CREATE TABLE counter (name text PRIMARY KEY, number_next int, small smallint, large int);
INSERT INTO counter VALUES ('invoice', 5, 1, 600000);
CREATE SEQUENCE numbering_7;
CREATE SEQUENCE far START 700000;
\pset format unaligned
SELECT "table", why FROM gundb.track_schema('app', dry_run => true);

-- Invalid options fail the call.
SELECT gundb.track_schema('app', options => '{"issue": {"serie": ["index"]}}');
SELECT gundb.track_schema('app', options => '{"issue": {"home": 1}}');
SELECT gundb.track_schema('app', options => '{"issue": {"sequences": ["far"]}}');
SELECT gundb.track_schema('app', options => '{"*": {"sites": 1}}');
SELECT gundb.track_schema('app', options => '{"*": {"history": "events"}}');
SELECT gundb.track_schema('app', options => '{"*": {"sequences": ["far"]}}');
SELECT gundb.track_schema('app', options => '{"*": {"sequences": ["near"]}}');

-- Options that do not fit a table refuse it, and leave no trace.
SELECT options, result, why
  FROM (VALUES ('counter', '{"series": ["name"]}'), ('counter', '{"series": ["small"]}'), ('counter', '{"series": ["large"]}'),
               ('counter', '{"series": ["large"], "sum": ["large"]}'), ('issue', '{"series": ["index"]}'),
               ('issue', '{"quiet": ["indx"]}'), ('issue', '{"home": "nowhere"}'), ('issue', '{"home": {"by": "repo_id"}}'),
               ('issue', '{"home_columns": ["index"]}'), ('issue', '{"references": {"repo_id": "repo"}}'),
               ('issue', '{"references": {"repo_id": "counter"}}'), ('issue', '{"check": {"a": "SELECT FROM isue"}}')) o (name, options),
       gundb.track_schema('app', tables => ARRAY[name], options => jsonb_build_object(name, options::jsonb));
SELECT count(*) FROM gundb.tracked_table WHERE stream LIKE 'app.%';

-- With options nothing is left to foretell but the clashes. Options that a call omits stay, also for later tables.
SELECT "table", result FROM gundb.track_schema('app', skip => '{job,far}', options => '{
    "*": {"keys": "interleaved", "sites": 4, "sequences": ["numbering_*"], "quiet": ["model"], "history": "%_events"},
    "counter": {"series": ["number_next"]}, "star": {"clash": "delete"},
    "issue": {"clash": "renumber", "references": {"model": "models"}, "check": {"positive": "SELECT FROM issue WHERE index < 1"}}}');
CREATE TABLE later (id serial PRIMARY KEY, model int);
SELECT "table", result, why FROM gundb.track_schema('app', dry_run => true);
SELECT count(*) FROM gundb.track_schema('app');
SELECT t."table", s.relid::regclass, gundb.table_options(t."table")
  FROM gundb.tracked_table t JOIN gundb.stream_table s ON s.name = t.stream WHERE t.stream LIKE 'app.%' ORDER BY t.stream;
INSERT INTO later SELECT FROM generate_series(1, 2) RETURNING id;

-- An untracked table is a plain one again.
SELECT gundb.untrack_table('later'), gundb.untrack_table('counter');
INSERT INTO later DEFAULT VALUES RETURNING id;
UPDATE counter SET number_next = 5000000 RETURNING number_next;
SET client_min_messages = warning;
DROP SCHEMA app CASCADE;
