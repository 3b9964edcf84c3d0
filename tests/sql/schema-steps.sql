-- Steps at their author: scripts, recording, bad input and privileges. Followers are in the cluster tests.
\pset format unaligned
\set VERBOSITY terse
TABLE gundb.schema_status;
TABLE gundb.migration;
SELECT gundb.set_site_name('hub');
CREATE TABLE product (id serial PRIMARY KEY, price int);
CREATE TABLE schema_migrations (version text PRIMARY KEY);
INSERT INTO product (price) VALUES (1), (1);
SELECT FROM gundb.track_schema(options => '{"*": {"sequences": ["receipt_*"]}}');

-- A script is whole or nothing, leaves no setting behind, and its new tables are tracked.
SELECT gundb.migrate(E'\uFEFFBEGIN;\r\nCREATE TABLE color (id int PRIMARY KEY);\r\nCREATE INDEX CONCURRENTLY ON color (id); SET search_path = pg_temp; COMMIT;');
SELECT "table" FROM gundb.tracked_table ORDER BY stream;
SELECT gundb.migrate('ALTER TABLE product ADD cents int; SELECT 1 / 0');
SELECT gundb.migrate('CREATE TABLE tag (id uuid PRIMARY KEY); INSERT INTO tag VALUES (gen_random_uuid())');
SELECT gundb.migrate(NULL);
SELECT gundb.migrate('-- nothing');
SELECT gundb.migrate('SELECT 1; COMMIT; SELECT 2');
SELECT gundb.migrate('COPY product FROM STDIN');
SELECT gundb.migrate('\! true');
SELECT gundb.migrate('SELECT gundb.migrate(''SELECT 1'')');
SELECT gundb.migrate('', replaces => 2);
SELECT gundb.publish_schema(repeat(' ', 100000000), 1);
SELECT gundb.publish_schema('SELECT 1', 0);
SELECT gundb.publish_schema('SELECT 1', 1);
SELECT gundb.publish_schema('SELECT 1', 1);
SELECT gundb.set_retention('gundb_schema', '1 day');
SELECT gundb.forget('gundb_schema', key => 'any');
SELECT gundb.drop_stream('gundb_schema');

-- Followers would get these otherwise, or not at all.
BEGIN;
SELECT FROM gundb.track_schema(options => '{"product": {"check": {"priced": "SELECT FROM product WHERE price < 0"}}}');
SELECT gundb.migrate($$CREATE TABLE log (day date PRIMARY KEY) PARTITION BY RANGE (day);
    CREATE TABLE past PARTITION OF log (day DEFAULT now()) FOR VALUES FROM (MINVALUE) TO ('2020-01-01')$$);
SELECT gundb.migrate('CREATE TABLE future PARTITION OF log FOR VALUES FROM (now()) TO (MAXVALUE)');
SELECT gundb.untrack_table('color');
ROLLBACK;

CREATE FUNCTION make_table() RETURNS void LANGUAGE plpgsql AS 'BEGIN CREATE TABLE by_function (); END';
SET gundb.share_ddl = on;
-- Step 2 has the statements that stay, and the list.
BEGIN ISOLATION LEVEL SERIALIZABLE;
ALTER TABLE product ADD cents int \; UPDATE product SET cents = 100 \; COMMENT ON COLUMN product.cents IS 'é; ü';
SAVEPOINT trial;
DROP TABLE color;
ROLLBACK TO trial;
INSERT INTO schema_migrations VALUES ('2');
COMMIT;
DO $$ BEGIN
    PERFORM make_table();
    EXECUTE format('CREATE TYPE %I AS ENUM ()', 'mood');
    BEGIN
        CREATE SCHEMA lost;
        CREATE SCHEMA lost;
    EXCEPTION WHEN duplicate_schema THEN CREATE SCHEMA found;
    END;
END $$;
CREATE INDEX CONCURRENTLY by_price ON product (price);
DROP INDEX CONCURRENTLY by_price;
INSERT INTO schema_migrations VALUES ('6');
CREATE MATERIALIZED VIEW total AS SELECT 1 WITH NO DATA \; REFRESH MATERIALIZED VIEW total;

-- None of these is a step.
REFRESH MATERIALIZED VIEW total;
UPDATE schema_migrations SET version = version;
CREATE UNIQUE INDEX CONCURRENTLY invalid ON product (price);
DROP INDEX invalid;
CREATE TABLE IF NOT EXISTS product ();
DROP TABLE IF EXISTS scratch;
CREATE TEMP TABLE scratch AS TABLE product;
CREATE INDEX ON scratch (id);
CREATE VIEW of_scratch AS TABLE scratch;
DROP TABLE scratch, color;
DROP TABLE scratch CASCADE;
CREATE FUNCTION pg_temp.one() RETURNS int RETURN 1;
CREATE SEQUENCE receipt_1;
ALTER SEQUENCE product_id_seq RESTART 10;
CREATE TABLE copied AS TABLE product;
SELECT * INTO copied FROM product;
SELECT gundb.create_stream('moves');
CREATE INDEX ON moves (type);
CREATE ROLE regress_guest;
SET check_function_bodies = off \; SET row_security = off \; SELECT set_config('search_path', '', false);
GRANT CREATE ON SCHEMA public TO regress_guest;
RESET check_function_bodies \; RESET row_security \; RESET search_path;

-- Whoever makes a step acts as the owner of all tables at the followers.
SET ROLE regress_guest;
CREATE TABLE IF NOT EXISTS of_guest ();
SELECT gundb.migrate('SELECT 1');
SELECT gundb.migrate('SELECT 1', replaces => 1);
SELECT gundb.follow_schema('hub', 'regress_guest');
INSERT INTO tracked.gundb_schema (type) VALUES ('StepMade');
SELECT count(*) AS steps, count(script) AS scripts FROM gundb.migration;
RESET ROLE;
SELECT step, state, script FROM gundb.migration;
SELECT status, message FROM gundb.check_health('migrations');

SELECT gundb.follow_schema('other', 'regress_nobody');
SELECT gundb.follow_schema('other', 'regress_guest');
ALTER ROLE regress_guest LOGIN NOINHERIT CREATEROLE;
SELECT gundb.follow_schema('other', 'regress_guest');
ALTER ROLE regress_guest NOCREATEROLE;
GRANT pg_execute_server_program TO regress_guest;
SELECT gundb.follow_schema('other', 'regress_guest');
REVOKE pg_execute_server_program FROM regress_guest;
SELECT gundb.follow_schema('other', 'regress_guest');
SELECT gundb.follow_schema(NULL, until => -1);
SELECT gundb.follow_schema(NULL, options => '{"after": 99}');
DROP OWNED BY regress_guest;
DROP ROLE regress_guest;
