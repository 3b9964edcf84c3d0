-- ====================================================================================================================
-- gundb: retention
--
-- Settings and cuts are events of the types RetentionSet, HistoryClosed and HistoryCut in gundb.definition.
-- ====================================================================================================================

CREATE TABLE gundb.hole (
    stream uuid      NOT NULL,
    site   uuid      NOT NULL,
    lane   bigint    NOT NULL,
    anchor bigint    NOT NULL,
    first  bigint    NOT NULL,
    hlc    gundb.hlc NOT NULL,
    chain  uuid      NOT NULL,
    cause  text      NOT NULL,
    PRIMARY KEY (stream, site, lane, anchor)
);
COMMENT ON TABLE gundb.hole IS
    'Events that this site does not hold: those of a lane from the seq first up to the event anchor, which has the '
    'stamp hlc and follows from chain. cause: retention, accepted, or missing while the lane waits for them.';
SELECT pg_catalog.pg_extension_config_dump('gundb.hole', '');

CREATE TABLE gundb.stream_window (
    stream text      PRIMARY KEY,
    since  gundb.hlc NOT NULL
);
COMMENT ON TABLE gundb.stream_window IS 'The stamp from which views show the events of a stream.';
SELECT pg_catalog.pg_extension_config_dump('gundb.stream_window', '');

CREATE TABLE gundb.stream_cut (
    stream  uuid NOT NULL,
    purpose text NOT NULL,
    cut     text NOT NULL,
    PRIMARY KEY (stream, purpose)
);
COMMENT ON TABLE gundb.stream_cut IS
    'Cuts of a table''s history. purpose: rows for the one that the table follows, window for the one at which views '
    'begin, draft for the one that this site is writing, oversized for one with a row that no event can hold.';
SELECT pg_catalog.pg_extension_config_dump('gundb.stream_cut', '');

CREATE FUNCTION gundb.set_retention(stream text, keep interval, kept_by text DEFAULT NULL,
                                    shrink_views boolean DEFAULT false) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_set_retention';
COMMENT ON FUNCTION gundb.set_retention(text, interval, text, boolean) IS
    'Lets this site drop the events of a stream that are older than keep, once all consumers here have read them and '
    'the peer kept_by has acknowledged them. Without kept_by, all sites that hold the stream must have acknowledged '
    'them, and they may be gone for good. keep => NULL ends that. Views then show only the events that are kept: '
    'error 55000 for a stream with views, unless shrink_views is true. The stream need not have arrived yet. A '
    'tracked table needs gundb.close_history first. A table with scopes stands for its whole group.';

CREATE FUNCTION gundb.approve_deletion(stream text) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_approve_deletion';
COMMENT ON FUNCTION gundb.approve_deletion(text) IS
    'Ends the wait of the old events that the check retention of gundb.health announces, and confirms that the system '
    'clock is right. Returns their number. They still wait for consumers and for other sites. To keep them instead, '
    'call gundb.set_retention(stream, NULL). Error 55000 if the stream has no retention.';

CREATE FUNCTION gundb.close_history("table" regclass, after interval) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_close_history';
COMMENT ON FUNCTION gundb.close_history(regclass, interval) IS
    'Makes the events of a tracked table final at all sites once they are older than after, so that nobody can revert '
    'them. This site then writes cuts, up to which sites with a retention drop the history. Drops nothing by itself. '
    'Call it at one site; the last call counts. after => NULL closes no further events. A table with scopes stands '
    'for its whole group.';

CREATE FUNCTION gundb.accept_gap(stream text) RETURNS timestamptz
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_accept_gap';
COMMENT ON FUNCTION gundb.accept_gap(text) IS
    'Gives up the events of a stream that this site lacks and a peer has dropped, so that the later ones can come. '
    'They are never fetched afterwards. Returns the time before which events may be missing. Error 55000 if the '
    'check retention of gundb.health reports no such events, and for three days if a peer without a retention has '
    'shown them.';

CREATE FUNCTION gundb.retention_rows()
    RETURNS TABLE (stream text, keep_ms bigint, kept_by text, since gundb.hlc, held_up_by text,
                   after_ms bigint, closed_by text, last_cut gundb.hlc)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_retention_rows';
COMMENT ON FUNCTION gundb.retention_rows() IS 'Returns the rows of gundb.retention.';

CREATE VIEW gundb.retention AS
    SELECT r.stream, pg_catalog.justify_hours(pg_catalog.make_interval(secs => r.keep_ms::float8 / 1000::float8)) AS keep,
           r.kept_by, r.since::timestamptz AS since, r.held_up_by,
           pg_catalog.justify_hours(pg_catalog.make_interval(secs => r.after_ms::float8 / 1000::float8)) AS closed_after,
           r.closed_by, r.last_cut::timestamptz AS last_cut
      FROM gundb.retention_rows() r;
COMMENT ON VIEW gundb.retention IS
    'The streams of which this site drops old events, or has dropped some, and the tables whose history is closed. '
    'Shows the streams that you may read, and all to members of pg_monitor.';
COMMENT ON COLUMN gundb.retention.stream IS 'Name of the stream.';
COMMENT ON COLUMN gundb.retention.keep IS 'Age from which on events are dropped; NULL if no more are.';
COMMENT ON COLUMN gundb.retention.kept_by IS 'The keeper, which must hold an event before it is dropped here.';
COMMENT ON COLUMN gundb.retention.since IS 'Views show the events from this time on; NULL while they show all.';
COMMENT ON COLUMN gundb.retention.held_up_by IS 'Why events are still here that should be gone by now.';
COMMENT ON COLUMN gundb.retention.closed_after IS 'Age from which on the events of a tracked table are final.';
COMMENT ON COLUMN gundb.retention.closed_by IS 'The site that writes the cuts of that table.';
COMMENT ON COLUMN gundb.retention.last_cut IS 'The table''s rows need no event from before this time.';

CREATE FUNCTION gundb.judge_retention(OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_retention';
COMMENT ON FUNCTION gundb.judge_retention() IS 'Returns the check retention of gundb.health.';

CREATE FUNCTION gundb.disk_free() RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_disk_free';
COMMENT ON FUNCTION gundb.disk_free() IS 'Returns the free bytes on the disk of this database''s default tablespace.';
