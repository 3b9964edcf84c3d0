-- ====================================================================================================================
-- gundb 0.3.3 to 0.3.4
-- ====================================================================================================================

\echo Use "ALTER EXTENSION gundb UPDATE" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

-- include 200-reports.sql

-- include 210-contested.sql

COMMENT ON FUNCTION gundb.table_conflicts(regclass, text) IS
    'Returns the writes to a tracked table that lost, as gundb.conflict does. key: only of this key. Reads the '
    'events of the keys that were written concurrently. Needs SELECT on the table and on its stream''s.';
COMMENT ON FUNCTION gundb.conflicts(regclass, text) IS
    'Returns conflicts in the lww columns of a view: values that lost against another one although neither author had '
    'seen the other''s write. A write whose author has seen both ends the conflict. key: only of this key. Reads the '
    'events of the keys that were written concurrently; the whole stream if the view''s key is not the event''s, or '
    'until gundb.review_conflicts has seen the view. Needs SELECT on the view''s table and on the stream''s.';
COMMENT ON FUNCTION gundb.delete_conflicts(regclass, text) IS
    'Returns rows of a view that one author deleted while another, who had not seen that, changed them. Such a row '
    'stays, without the events that the delete had seen. To end the conflict, append an event that writes the whole '
    'row, or delete it again. key: only of this key. Cost and rights are as for gundb.conflicts.';
COMMENT ON VIEW gundb.conflict IS
    'Conflicts between sites, in all views, tracked tables and streams that the caller may read completely. It looks '
    'at all ids of these streams each time. For less, call gundb.conflicts(view), gundb.delete_conflicts(view), '
    'gundb.table_conflicts(table), gundb.orphans(table) or gundb.id_conflicts(stream).';
