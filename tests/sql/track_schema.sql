-- gundb.track_schema at one site: results, refusals with their fixes, warnings, arguments, roles and health.
\pset null ∅
CREATE VIEW pg_temp.tables_health AS SELECT status, message, what_to_do FROM gundb.health WHERE "check" = 'tables';

CREATE TABLE product (id serial PRIMARY KEY, name text, on_hand integer NOT NULL, secret text);
CREATE TABLE book (id integer PRIMARY KEY REFERENCES product);
CREATE UNLOGGED TABLE link (a integer, b integer);
CREATE TABLE log (at timestamptz, who text, what text, why text);
CREATE TABLE reading (at date PRIMARY KEY) PARTITION BY RANGE (at);
CREATE UNLOGGED TABLE reading_all PARTITION OF reading DEFAULT;
CREATE TABLE schema_migrations (version text PRIMARY KEY);
CREATE TABLE sessions (id serial PRIMARY KEY, session_id text, data text);
CREATE TABLE session (id serial PRIMARY KEY, speaker text);
CREATE TABLE solid_queue_jobs (id serial PRIMARY KEY);
CREATE TABLE "Cache of pages" (id serial PRIMARY KEY);
CREATE SEQUENCE patient_seq;
CREATE TABLE patient (id bigint PRIMARY KEY, scan oid);
CREATE TABLE node (id serial PRIMARY KEY, path text UNIQUE, numchild integer, likes_count integer);
CREATE VIEW cheap AS TABLE product;
SELECT gundb.create_stream('moves'), gundb.create_view('counts', 'moves', '{"n": {"fold": "count"}}');
INSERT INTO product (name, on_hand, secret) VALUES ('Lamp', 10, 'x');

-- A dry run tells everything and changes nothing.
SELECT count(*) AS definitions FROM gundb.definition \gset
SELECT * FROM gundb.track_schema(skip => '{Cache*}', dry_run => true);
SELECT count(*) = :definitions, (SELECT count(*) FROM gundb.tracked_table) FROM gundb.definition;

-- strict raises all refusals at once.
SELECT * FROM gundb.track_schema(strict => true);
SELECT count(*) FROM gundb.tracked_table;

-- One refusal stops no other table, whenever it shows.
SELECT "table", result, why FROM gundb.track_schema('public', '{Cache*}', options => '{
    "product": {"sum": ["on_hand"], "exclude": ["secret"], "stream": "goods"}, "session": {"sum": ["speaker"]}}');
SELECT data FROM tracked.goods;
SELECT to_regclass('tracked.session');
TABLE pg_temp.tables_health;

-- The fixes run as they are. Later calls keep the patterns.
SELECT fix FROM gundb.track_schema(dry_run => true) \gexec
SELECT "table", result FROM gundb.track_schema() WHERE result <> 'already';
SELECT sequence FROM gundb.key_block ORDER BY sequence::text;
SELECT "table", result FROM gundb.track_schema(skip => '{Cache*, log, reading, product}') WHERE result <> 'already';
TABLE pg_temp.tables_health;

-- Running it again changes nothing.
SELECT count(*) AS events FROM gundb.event \gset
SELECT result, count(*) FROM gundb.track_schema() GROUP BY 1 ORDER BY 1;
SELECT count(*) = :events FROM gundb.event;

-- A migration adds tables. Named ones are tracked although they are local, and options can change.
CREATE TABLE visit (id bigint PRIMARY KEY);
TABLE pg_temp.tables_health;
SELECT * FROM gundb.track_schema(tables => '{visit, solid_queue_jobs, product}',
                                 options => '{"visit": {"sequence": "patient_seq"}, "product": {"sum": []}}');
SELECT * FROM gundb.table_sequences('visit');
TABLE pg_temp.tables_health;

-- A table that was rebuilt goes on with its history.
DROP TABLE visit;
CREATE TABLE visit (id bigint PRIMARY KEY DEFAULT nextval('patient_seq'));
SELECT * FROM gundb.track_schema() WHERE result = 'tracked';

-- Bad arguments
SELECT * FROM gundb.track_schema(NULL);
SELECT * FROM gundb.track_schema('nowhere');
SELECT * FROM gundb.track_schema('gundb');
SELECT * FROM gundb.track_schema(skip => '{""}');
SELECT * FROM gundb.track_schema(skip => '{NULL}');
SELECT * FROM gundb.track_schema(tables => '{moves}');
SELECT * FROM gundb.track_schema(options => '{"nothing": {}}');
SELECT * FROM gundb.track_schema(options => '{"product": {"summ": []}}');

-- A role that is no superuser tracks its own tables.
CREATE ROLE schema_owner;
CREATE SCHEMA shop AUTHORIZATION schema_owner;
CREATE SCHEMA closed;
CREATE TABLE shop.theirs (id serial PRIMARY KEY);
SET ROLE schema_owner;
CREATE TABLE shop.mine (id serial PRIMARY KEY);
SELECT * FROM gundb.track_schema('shop');
RESET ROLE;
SELECT gundb.grant_admin('schema_owner');
SET ROLE schema_owner;
SELECT * FROM gundb.track_schema('shop');
SELECT * FROM gundb.track_schema('closed');
SET ROLE pg_monitor;
SELECT status, message FROM gundb.health WHERE "check" = 'tables';
RESET ROLE;

-- track_table warns of keys and large objects once the table may be shared.
CREATE SEQUENCE scan_id_seq;
CREATE TABLE scan (id integer PRIMARY KEY, body oid);
SELECT gundb.track_table('scan');
SELECT gundb.grant_peer('schema_owner');
SELECT gundb.track_table('scan');
SELECT gundb.revoke_peer('schema_owner');

REASSIGN OWNED BY schema_owner TO postgres;
DROP OWNED BY schema_owner;
DROP ROLE schema_owner;
