-- ====================================================================================================================
-- gundb 0.4.0 to 0.5.0
-- ====================================================================================================================

\echo Use "ALTER EXTENSION gundb UPDATE" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

-- include 120-read.sql open_table

-- replace 130-history.sql

-- replace 140-version.sql

-- replace 450-clashes.sql orphans_by

-- replace 500-past.sql id_conflicts

-- replace 630-flush.sql

-- replace 930-health.sql

-- include 995-privileges.sql
