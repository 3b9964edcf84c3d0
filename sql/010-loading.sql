-- ====================================================================================================================
-- gundb: loading
--
-- The numbered scripts of this folder, in their order, are the install script. They use plain CREATE: if an object
-- exists already, it belongs to somebody else, and the installation must fail.
-- ====================================================================================================================

\echo Use "CREATE EXTENSION gundb" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

CREATE FUNCTION gundb.check_loading() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
    AS 'MODULE_PATHNAME', 'gundb_check_loading';
COMMENT ON FUNCTION gundb.check_loading() IS
    'Raises an error unless gundb was loaded when the server started and the database uses UTF8. The error''s hint is '
    'the command that corrects this.';

SELECT gundb.check_loading();
