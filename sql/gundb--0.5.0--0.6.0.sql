-- ====================================================================================================================
-- gundb 0.5.0 to 0.6.0
-- ====================================================================================================================

\echo Use "ALTER EXTENSION gundb UPDATE" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

-- include 120-read.sql unsent_events
-- replace 120-read.sql stream
COMMENT ON COLUMN gundb.stream.unsent IS 'Number of this site''s events that no peer has confirmed; NULL if unknown.';
COMMENT ON COLUMN gundb.stream.oldest_unsent IS 'Age of the oldest of those.';

-- include 480-scopes.sql grant_scope

-- replace 460-orphans.sql table_foreign_keys
-- include 460-orphans.sql is_orphan
-- include 460-orphans.sql orphan_query
-- replace 460-orphans.sql orphans_by

-- include 535-accounts.sql
UPDATE gundb.losses_watched SET held = gundb.site_clock();
-- The worker looks through the histories of tables once, for what the last version has lost.
DELETE FROM gundb.contested_search WHERE view = 0;

-- include 995-privileges.sql
