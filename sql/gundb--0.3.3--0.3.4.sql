-- ====================================================================================================================
-- gundb 0.3.3 to 0.3.4
-- ====================================================================================================================

\echo Use "ALTER EXTENSION gundb UPDATE" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

-- ====================================================================================================================
-- gundb: the state of all sites, from their reports
-- ====================================================================================================================

-- Unlogged: sites report again after a crash.
CREATE UNLOGGED TABLE gundb.report (
    site        uuid        PRIMARY KEY,
    report      bytea       NOT NULL,
    credentials bytea       NOT NULL,
    made        timestamptz NOT NULL,
    is_verified boolean     NOT NULL
);
-- Errors may quote the content of events.
ALTER TABLE gundb.report ALTER COLUMN report SET STATISTICS 0;
COMMENT ON TABLE gundb.report IS
    'The last signed report of each other site about itself and its peers. To read it, query gundb.site_status.';

CREATE FUNCTION gundb.site_states()
    RETURNS TABLE (name text, site uuid, through text, status text, state text, reason text, problems text, since timestamptz,
                   last_contact timestamptz, reported timestamptz, lacks bigint, software text, disk_free bigint)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_site_states';
COMMENT ON FUNCTION gundb.site_states() IS
    'Returns the rows of gundb.site_status. Error 55P03, with the pid, while another session locks one of their tables.';

CREATE VIEW gundb.site_status AS SELECT * FROM gundb.site_states();
COMMENT ON VIEW gundb.site_status IS
    'The state of all sites, also of those that are no peers of this one. Sites report to peers from which they accept '
    'any events. Times are by this site''s clock.';
COMMENT ON COLUMN gundb.site_status.name IS 'Name of the site.';
COMMENT ON COLUMN gundb.site_status.site IS 'UUID of the site; NULL for a peer that was never reached.';
COMMENT ON COLUMN gundb.site_status.through IS 'Site whose peer it is, and from which its state is known.';
COMMENT ON COLUMN gundb.site_status.status IS 'OK, UNKNOWN, WARNING or CRITICAL: the worst of state and problems.';
COMMENT ON COLUMN gundb.site_status.state IS
    'here: this site. connected. stuck: connected, but events are refused or not taken. paused. away. unknown: no '
    'chain of sessions and reports of the last 15 minutes leads to it.';
COMMENT ON COLUMN gundb.site_status.reason IS 'Reason for the state.';
COMMENT ON COLUMN gundb.site_status.problems IS
    'A wrong clock, a disk that is nearly full, and the warnings in its last report. This site''s own are in gundb.health.';
COMMENT ON COLUMN gundb.site_status.since IS 'When the state began.';
COMMENT ON COLUMN gundb.site_status.last_contact IS 'When the site in through had last heard of it, as of that site''s last report.';
COMMENT ON COLUMN gundb.site_status.reported IS 'When it made its last report; NULL if none has arrived.';
COMMENT ON COLUMN gundb.site_status.lacks IS 'Number of events that waited for it at the site in through; NULL if that is not known.';
COMMENT ON COLUMN gundb.site_status.software IS 'Its version of gundb.';
COMMENT ON COLUMN gundb.site_status.disk_free IS 'Free bytes on its disk, as of its last report.';

REVOKE ALL ON FUNCTION gundb.site_states() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.site_states() TO pg_monitor;
GRANT SELECT ON gundb.site_status TO pg_monitor;

-- ====================================================================================================================
-- gundb: keys that may have conflicts
--
-- Not dumped: without these notes, conflicts are found from whole streams until the worker has made them again.
-- ====================================================================================================================

-- A key may have several rows, so that nobody waits for another's.
CREATE TABLE gundb.contested (
    relation oid  NOT NULL,
    stream   uuid NOT NULL,
    key      text NOT NULL
);
CREATE INDEX contested_key ON gundb.contested (relation, key);
CREATE INDEX contested_forgotten ON gundb.contested (key);
ALTER TABLE gundb.contested REPLICA IDENTITY FULL, ALTER COLUMN key SET STATISTICS 0;
COMMENT ON TABLE gundb.contested IS
    'Keys of views and tracked tables that got events whose authors had not seen each other''s. Only these can have '
    'conflicts. The worker removes those that are settled.';

CREATE TABLE gundb.contested_search (
    relation oid     NOT NULL,
    view     integer NOT NULL,
    is_done  boolean NOT NULL
);
ALTER TABLE gundb.contested_search REPLICA IDENTITY FULL;
COMMENT ON TABLE gundb.contested_search IS
    'Views and tracked tables whose earlier events are being searched for such keys, or were (is_done). view: the '
    'number of the view''s present states; 0 for a tracked table.';

CREATE FUNCTION gundb.review_conflicts() RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_review_conflicts';
COMMENT ON FUNCTION gundb.review_conflicts() IS
    'Does at once what the worker does every ten minutes: finds the keys that may have conflicts in new, rebuilt and '
    'restored views and tracked tables, and drops settled keys from that list. Returns the number of keys in it. It '
    'changes no result, only the time that gundb.conflict takes.';
REVOKE ALL ON FUNCTION gundb.review_conflicts() FROM PUBLIC;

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
