-- ====================================================================================================================
-- gundb: tracked tables
--
-- A tracked table is an ordinary table with a trigger that makes events of its changes. The trigger's arguments name the
-- stream of these events, and columns that events call otherwise, so that renames, dumps and restores keep them.
-- ====================================================================================================================

CREATE FUNCTION gundb.track() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_track';
COMMENT ON FUNCTION gundb.track() IS
    'Trigger function of tracked tables. Notes changed rows, which become events when the transaction commits.';
CREATE FUNCTION gundb.guard_tracked() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_guard_tracked';
COMMENT ON FUNCTION gundb.guard_tracked() IS
    'Trigger function of the streams of tracked tables. Rejects events that do not come from the table (GD014).';

CREATE FUNCTION gundb.track_table("table" regclass, stream text DEFAULT NULL) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_track_table';
COMMENT ON FUNCTION gundb.track_table(regclass, text) IS
    'Gives a table a history: from now on, each change of a row is an event of a stream, whose table is returned. '
    'gundb.view_history, gundb.view_at, gundb.revert, gundb.check_view and gundb.view_digest work on the table as on a '
    'view. Rows that exist become events too. If the stream has come from a peer, the table gets its rows, and all '
    'sites can write to it; error GD017 if rows differ under one key. Run again, it makes events of what changed '
    'without triggers. stream: name of the stream; by default that of the table, after its schema if that is not '
    'public. Only the table''s owner may do this.';
CREATE FUNCTION gundb.untrack_table("table" regclass) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_untrack_table';
COMMENT ON FUNCTION gundb.untrack_table(regclass) IS
    'Stops tracking a table, which stays as it is. Its history stays too; gundb.drop_stream drops it. Only the table''s '
    'owner may do this.';
