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

-- replace 420-tracked-schemas.sql track_schema
-- replace 460-orphans.sql table_foreign_keys
-- include 460-orphans.sql is_orphan
-- include 460-orphans.sql orphan_query
-- replace 460-orphans.sql orphans_by

-- replace 510-contested.sql review_conflicts
-- replace 810-forget-all.sql forget_preview
COMMENT ON COLUMN gundb.conflict.kind IS
    'lww: two authors wrote the same column of a row. delete: one author deleted a row, and another changed it. id: '
    'two events with different content have the same id. In tracked tables also deleted: a write to a row that '
    'another author deleted; clash: a write gave way to a row that had its unique value first; same: two authors '
    'changed a number to the same value, so one of two increments may be lost (make the column a sum); twice: two '
    'authors inserted one key, and its sum has both amounts; orphan: a row has no parent, or refers to a value that '
    'clashed; overlap: an act may count twice, or only in part; dropped: a write to a column that was dropped here.';

-- include 535-accounts.sql
UPDATE gundb.losses_watched SET held = gundb.site_clock();
-- The worker looks through the histories of tables once, for what the last version has lost.
DELETE FROM gundb.contested_search WHERE view = 0;

-- include 540-migrations.sql accept_schema
-- include 540-migrations.sql pass_over
CREATE INDEX staged_order ON gundb.staged (greatest);
CREATE INDEX staged_steps ON gundb.staged (greatest) WHERE document->'events' @> '[{"type": "StepMade"}]';
CREATE INDEX staged_against_steps ON gundb.staged (greatest)
    WHERE document->'events' @> '[{"type": "StepReplaced"}]' OR document->'events' @> '[{"type": "SiteRevoked"}]';

ALTER TABLE gundb.place ADD first_timeline integer, ADD first_directory text;
COMMENT ON COLUMN gundb.place.first_timeline IS 'The timeline before the promotions that have lost nothing.';
-- include 610-peers.sql announce_promotion
-- replace 610-peers.sql session_other_run
-- replace 930-health.sql server_problems

-- include 995-privileges.sql
