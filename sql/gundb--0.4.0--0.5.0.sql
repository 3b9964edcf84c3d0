-- ====================================================================================================================
-- gundb 0.4.0 to 0.5.0
-- ====================================================================================================================

\echo Use "ALTER EXTENSION gundb UPDATE" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

-- include 050-spans.sql

-- include 120-read.sql open_table

-- replace 130-history.sql

-- replace 140-version.sql

-- include 300-views.sql view_key_columns

-- replace 325-shared-views.sql define_view

-- include 327-view-notes.sql
COMMENT ON COLUMN gundb.pending.kind IS
    'event: a view cannot use the event, or its table rejects the row. key: the event is still missing from a row of '
    'a view, because another transaction holds the row, or the view''s table rejects it. row: the same for a tracked '
    'table. history: a tracked table lacks old events, and the cut that stands for them. '
    'result: a query cannot compute a row from its aggregates. '
    'forget: the event is not hidden yet, or it is shortened and its order has not come. The other kinds are '
    'transactions of other sites, each shown by its first event. time: its events are in the future. stream: its '
    'stream does not exist here. table: a constraint, index or trigger of yours on the stream''s table rejects it. '
    'behind: it waits for one of these. bundle: a part of something whose rest has not arrived. fork, malformed: it '
    'was refused, because the event contradicts what is stored here or is invalid. unknown: another session locks one '
    'of gundb''s tables, and reason says which session. What waits is tried again at least once a minute.';

-- include 328-kept-views.sql

-- include 329-partial-views.sql

-- replace 330-view-list.sql

-- replace 410-shared-tables.sql table_sequences

-- replace 460-orphans.sql table_foreign_keys

-- include 460-orphans.sql strays

-- replace 460-orphans.sql orphans

-- replace 420-tracked-schemas.sql track_schema

-- replace 420-tracked-schemas.sql why_local

-- replace 450-clashes.sql orphans_by

-- include 410-shared-tables.sql hidden_ranges
CREATE OR REPLACE VIEW gundb.tracked_table AS SELECT t.*, gundb.hidden_ranges(t.stream) AS hidden FROM gundb.tracked_tables() t;

-- include 470-partitions.sql

-- include 480-scopes.sql

-- replace 500-past.sql id_conflicts

-- replace 500-past.sql conflict

-- include 520-recent.sql

-- include 530-applications.sql

-- include 540-migrations.sql

-- replace 610-peers.sql compare

-- include 620-contacts.sql sign_of_life
COMMENT ON TABLE gundb.contact IS
    'The part of gundb.peer_state that survives a crash and a dump. last_contact may be 25 minutes behind. To read it, '
    'query gundb.peer_status.';

-- include 620-contacts.sql sync_obstacle

-- replace 630-flush.sql

-- include 645-baselines.sql

-- include 650-transfers.sql

-- include 820-retention.sql approve_deletion

-- replace 820-retention.sql accept_gap

-- replace 820-retention.sql set_retention

-- replace 820-retention.sql close_history

-- include 825-dropped-keys.sql

-- replace 900-administration.sql grant_admin

-- replace 920-site-checks.sql

-- replace 930-health.sql health_checks

-- replace 930-health.sql check_health

-- include 930-health.sql health_finding

-- include 930-health.sql server_problems

-- include 945-problems.sql

CREATE INDEX ignored_event_relation ON gundb.ignored_event (relation);
COMMENT ON TABLE gundb.ignored_event IS
    'Events that a view or a tracked table has ignored, as for a misspelt type or a missing key. After 100 rows of a '
    'relation, an id of zeros stands for all further events. gundb.health warns of those that still count.';

-- 0.4.0 has only counted the events that a query skips.
INSERT INTO gundb.ignored_event (relation, message, id)
SELECT d.relation, format('view %s has skipped events without a key, which gundb.rebuild_view finds', d.relation),
       '00000000-0000-0000-0000-000000000000'
  FROM gundb.view_definition d
 WHERE json_typeof(d.columns) = 'string' AND (SELECT sum(s.events) FROM gundb.view_skipped s WHERE s.view = d.number) > 0;

-- replace 980-names.sql report_peer_status

-- include 995-privileges.sql
