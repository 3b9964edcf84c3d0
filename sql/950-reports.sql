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
    'here: this site. connected: a session is open, or its last parcel is at most 15 minutes old. stuck: events are '
    'refused or not taken, or its open session is silent. paused. away: status says whether for longer than expected. '
    'unknown: it was never heard of, or no chain of sessions and reports of the last 15 minutes leads to its hub.';
COMMENT ON COLUMN gundb.site_status.reason IS 'Reason for the state.';
COMMENT ON COLUMN gundb.site_status.problems IS
    'A wrong clock, a disk that is nearly full, and the warnings in its last report. This site''s own are in gundb.health.';
COMMENT ON COLUMN gundb.site_status.since IS 'When the state began.';
COMMENT ON COLUMN gundb.site_status.last_contact IS 'When the site in through had last heard of it, as of that site''s last report.';
COMMENT ON COLUMN gundb.site_status.reported IS 'When it made its last report; NULL if none has arrived.';
COMMENT ON COLUMN gundb.site_status.lacks IS 'Number of events that waited for it at the site in through; NULL if that is not known.';
COMMENT ON COLUMN gundb.site_status.software IS 'Its version of gundb.';
COMMENT ON COLUMN gundb.site_status.disk_free IS 'Free bytes on its disk, as of its last report.';
