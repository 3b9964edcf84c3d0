-- ====================================================================================================================
-- gundb: a schema that travels
--
-- Dumps and steps are events of the stream gundb_schema. Each site reports its position in gundb.definition.
-- ====================================================================================================================

CREATE TABLE gundb.schema_note (
    name  text  PRIMARY KEY,
    value jsonb NOT NULL
);
COMMENT ON TABLE gundb.schema_note IS
    'Whose schema this site follows, and which steps it has run. To read it, query gundb.schema_status.';
SELECT pg_catalog.pg_extension_config_dump('gundb.schema_note', '');

CREATE FUNCTION gundb.migrate(script text, replaces integer DEFAULT NULL) RETURNS integer
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_migrate';
COMMENT ON FUNCTION gundb.migrate(text, integer) IS
    'Runs a script here, and after the commit at each site that follows this one. Returns the number of the step. The '
    'script must change only rows that still need it; wrap other changes in gundb.once. replaces: run it only at the '
    'followers that have not done this step, in its place; an empty script skips the step. Error 55000 unless this '
    'site begins tables, and 42501 unless you own all tracked tables.';

CREATE FUNCTION gundb.follow_schema(
    site text, owner text DEFAULT NULL, until integer DEFAULT NULL, options jsonb DEFAULT NULL
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_follow_schema';
COMMENT ON FUNCTION gundb.follow_schema(text, text, integer, jsonb) IS
    'Runs the steps of another site here, and first its dump if this database has no tables. That trusts the site with '
    'all that the role owner may do, which includes the rights of gundb.grant_admin. A NULL site ends it. until: the '
    'last step to run for now; 0 takes only the dump. options: {"after": 41} declares that this site has the steps up '
    'to that one. Only superusers may do this.';

CREATE FUNCTION gundb.publish_schema(dump text, step integer) RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_publish_schema';
COMMENT ON FUNCTION gundb.publish_schema(text, integer) IS
    'Sends the SQL that creates the schema to sites without tables, for gundb invite --schema. Returns false if the '
    'last dump is the same. step: the last step before the dump began; error 40001 if there is a later one.';

CREATE FUNCTION gundb.accept_schema() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_accept_schema';
COMMENT ON FUNCTION gundb.accept_schema() IS
    'Ends the present warnings about the schema of this site. At the author those are changes without a step, and '
    'writes to tables that a step has removed. At a follower they are its differences from the author, and rows that '
    'a script has missed in a scope that it may not write. Error 42501 unless you own all tracked tables.';

CREATE FUNCTION gundb.pass_over() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_pass_over';
COMMENT ON FUNCTION gundb.pass_over() IS
    'The trigger by which a follower''s script leaves later rows alone. It exists only while a step runs.';

CREATE FUNCTION gundb.schema_states()
    RETURNS TABLE (site text, is_local boolean, follows text, step integer, state text, problem text, as_of timestamptz)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_schema_states';
COMMENT ON FUNCTION gundb.schema_states() IS 'Returns the rows of gundb.schema_status.';

CREATE VIEW gundb.schema_status AS SELECT * FROM gundb.schema_states();
COMMENT ON VIEW gundb.schema_status IS 'The step of the schema at which each site is.';
COMMENT ON COLUMN gundb.schema_status.site IS 'Name of the site.';
COMMENT ON COLUMN gundb.schema_status.is_local IS 'Whether it is this site.';
COMMENT ON COLUMN gundb.schema_status.follows IS 'The site whose steps it runs.';
COMMENT ON COLUMN gundb.schema_status.step IS 'The last step that it has done.';
COMMENT ON COLUMN gundb.schema_status.state IS 'As in gundb.migration, for its next step or else its last.';
COMMENT ON COLUMN gundb.schema_status.problem IS 'Why it fails, waits or differs.';
COMMENT ON COLUMN gundb.schema_status.as_of IS 'When the site reported that.';

CREATE FUNCTION gundb.migration_states()
    RETURNS TABLE (step integer, script text, site text, state text, problem text, as_of timestamptz)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_migration_states';
COMMENT ON FUNCTION gundb.migration_states() IS 'Returns the rows of gundb.migration.';

CREATE VIEW gundb.migration AS SELECT * FROM gundb.migration_states();
COMMENT ON VIEW gundb.migration IS 'Each step of the schema''s author, with its state at each site.';
COMMENT ON COLUMN gundb.migration.step IS 'Number of the step, in the order of commits.';
COMMENT ON COLUMN gundb.migration.script IS
    'Its statements, or those that have replaced them. NULL unless you own all tracked tables.';
COMMENT ON COLUMN gundb.migration.site IS 'Name of the site.';
COMMENT ON COLUMN gundb.migration.state IS
    'done. differs: it has run, but the tables are not like the author''s. failed: it is tried again. waiting: the '
    'site follows, and has not reported this step yet. held: it is beyond the site''s until. unknown: the site does '
    'not follow, or has not reported.';
COMMENT ON COLUMN gundb.migration.problem IS 'Why it fails, waits or differs.';
COMMENT ON COLUMN gundb.migration.as_of IS 'When the site last reported.';
