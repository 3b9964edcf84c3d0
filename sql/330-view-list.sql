-- ====================================================================================================================
-- gundb: the list of views
-- ====================================================================================================================

CREATE VIEW gundb.view AS
    SELECT d.relation AS view, d.stream, d.key, d.columns, d.types,
           CASE WHEN json_typeof(d.columns) <> 'string' THEN d.filter END AS filter, d.deletes AS delete, d.strict,
           gundb.view_rows(d.relation) AS rows,
           c.skipped, c.pending,
           gundb.view_microseconds(d.relation) AS microseconds,
           CASE WHEN d.initial IS NOT NULL THEN gundb.view_reducer(d.relation) END AS reducer, d.initial, c.problem,
           coalesce((SELECT b.types FROM gundb.view_begins() b WHERE b.view = d.number), '{}') AS begin,
           CASE json_typeof(d.columns) WHEN 'string' THEN d.columns #>> '{}' END AS query,
           gundb.partial_before(d.relation) AS partial_before,
           gundb.view_key_columns(d.relation) AS key_columns,
           CASE json_typeof(d.columns) WHEN 'string' THEN d.filter::json END AS rules,
           gundb.view_is_kept(d.relation) AS kept
      FROM gundb.view_definitions() d CROSS JOIN LATERAL gundb.view_counts(d.relation, d.number) c;
COMMENT ON VIEW gundb.view IS 'Views of this site, with their definitions.';

COMMENT ON COLUMN gundb.view.view IS 'Table of the view.';
COMMENT ON COLUMN gundb.view.stream IS 'Stream whose events the view shows.';
COMMENT ON COLUMN gundb.view.key IS 'Which parts of an event are the key.';
COMMENT ON COLUMN gundb.view.columns IS 'Columns besides the key, and how events make each of them ("Views and folds" in the manual).';
COMMENT ON COLUMN gundb.view.types IS 'Event types that count; NULL for all.';
COMMENT ON COLUMN gundb.view.filter IS 'Condition for events to count; NULL for all.';
COMMENT ON COLUMN gundb.view.delete IS 'Event types that delete a row.';
COMMENT ON COLUMN gundb.view.strict IS
    'Whether an append fails if the view cannot use the event. Otherwise the event is listed in gundb.pending.';
COMMENT ON COLUMN gundb.view.rows IS 'Number of rows, which takes a scan; NULL if you may not read the view.';
COMMENT ON COLUMN gundb.view.skipped IS 'Number of events without a key.';
COMMENT ON COLUMN gundb.view.pending IS 'Number of events that the view could not use; gundb.pending says why.';
COMMENT ON COLUMN gundb.view.microseconds IS
    'Average time that an event of the stream takes to update the view, since the server started; NULL if there was '
    'none.';
COMMENT ON COLUMN gundb.view.reducer IS 'Function that computes the rows; NULL if columns define them.';
COMMENT ON COLUMN gundb.view.initial IS 'State with which the reducer starts.';
COMMENT ON COLUMN gundb.view.problem IS 'Why figures are NULL: the session that locks a table.';
COMMENT ON COLUMN gundb.view.begin IS 'Event types that begin a row (gundb.set_view_begin); empty if any event does.';
COMMENT ON COLUMN gundb.view.query IS
    'SELECT that defines the view (gundb.define_view), which columns then holds as a JSON string; NULL for other views.';
COMMENT ON COLUMN gundb.view.partial_before IS
    'The view lacks events from before this time, which this site does not keep or never got; NULL if it has all.';
COMMENT ON COLUMN gundb.view.key_columns IS 'Names of the columns that tell the rows apart.';
COMMENT ON COLUMN gundb.view.rules IS 'What was fixed with the query: its time zones, and the key''s columns that can be NULL.';
COMMENT ON COLUMN gundb.view.kept IS 'Whether the view keeps what dropped events gave (gundb.keep_view).';
