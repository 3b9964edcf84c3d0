-- ====================================================================================================================
-- gundb: events of other sites, and pending ones
--
-- An event that cannot be applied yet does not hold up others: its row in a view may be locked, its stream may be
-- missing, or its time may be in the future. It is stored here, and applied later. Refused events are kept as evidence.
-- ====================================================================================================================

CREATE TABLE gundb.view_late (
    view     integer     NOT NULL,
    key      bytea       NOT NULL,
    shown    text        NOT NULL,
    dot      gundb.dot   NOT NULL,
    again    boolean     NOT NULL,
    reason   text        NOT NULL,
    sqlstate text        NOT NULL,
    since    timestamptz NOT NULL DEFAULT now(),
    tries    integer     NOT NULL DEFAULT 0,
    tried    timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.view_late IS
    'Events that are stored in their stream but missing from a row of a view, because the row was locked when they '
    'arrived, or could not be written. The worker adds them later, or the next transaction that changes the row. To '
    'read it, query gundb.pending.';
CREATE INDEX view_late_key ON gundb.view_late (view, key);
SELECT pg_catalog.pg_extension_config_dump('gundb.view_late', '');

CREATE TABLE gundb.staged (
    site     uuid        NOT NULL,
    run      bigint      NOT NULL,
    xact     gundb.hlc   NOT NULL,
    greatest gundb.hlc   NOT NULL,
    dot      gundb.dot   NOT NULL,
    kind     text        NOT NULL CHECK (kind IN ('time', 'stream', 'table', 'behind')),
    stream   uuid,
    until    gundb.hlc,
    accepted boolean     NOT NULL DEFAULT false,
    reason   text        NOT NULL,
    since    timestamptz NOT NULL DEFAULT now(),
    tries    integer     NOT NULL DEFAULT 1,
    document jsonb       NOT NULL,
    sqlstate text,
    PRIMARY KEY (site, run, xact, dot)
);
COMMENT ON COLUMN gundb.staged.sqlstate IS
    'SQLSTATE with which the stream''s table rejected the transaction; only for kind table.';
COMMENT ON TABLE gundb.staged IS
    'Transactions of other sites that wait: for the time of their events (time), for a stream to be created (stream), '
    'for its table to accept them (table), or for another one that waits (behind). Parts of a transaction that arrive '
    'from different peers wait separately, each under its first event. The parts of a transaction that is larger than '
    'a bundle are in gundb.inbox. To read it, query gundb.pending.';
-- Transactions that may be due. Those behind them need no check.
CREATE INDEX staged_due ON gundb.staged (kind) WHERE kind <> 'behind';
CREATE INDEX staged_order ON gundb.staged (greatest);
CREATE INDEX staged_steps ON gundb.staged (greatest) WHERE document->'events' @> '[{"type": "StepMade"}]';
CREATE INDEX staged_against_steps ON gundb.staged (greatest)
    WHERE document->'events' @> '[{"type": "StepReplaced"}]' OR document->'events' @> '[{"type": "SiteRevoked"}]';
SELECT pg_catalog.pg_extension_config_dump('gundb.staged', '');

CREATE TABLE gundb.refused (
    dot         gundb.dot   NOT NULL,
    chain       gundb.chain NOT NULL,
    kind        text        NOT NULL CHECK (kind IN ('fork', 'malformed')),
    reason      text        NOT NULL,
    since       timestamptz NOT NULL DEFAULT now(),
    tries       integer     NOT NULL DEFAULT 1,
    transaction jsonb       NOT NULL,
    PRIMARY KEY (dot, chain)
);
COMMENT ON TABLE gundb.refused IS
    'Rejected transactions, kept as evidence, with the event that contradicts what is stored here. Two histories '
    'under one dot mean that a site was copied while it was running, or that somebody has altered events.';
SELECT pg_catalog.pg_extension_config_dump('gundb.refused', '');

CREATE FUNCTION gundb.retry_pending(view regclass DEFAULT NULL) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_retry_pending';
COMMENT ON FUNCTION gundb.retry_pending(regclass) IS
    'Tries pending events of a view again, and waits for rows that are locked. Without view: those of all views that '
    'the caller owns, and, for the extension''s owner, also waiting transactions of other sites. Returns how many '
    'succeeded. The others stay pending.';

CREATE FUNCTION gundb.accept_pending(dot gundb.dot DEFAULT NULL) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_accept_pending';
COMMENT ON FUNCTION gundb.accept_pending(gundb.dot) IS
    'Accepts transactions whose events are in the future, with all that waits for them. dot: only the transaction '
    'that gundb.pending lists under it with kind time. This moves the site''s own clock ahead too, so its new events '
    'will wait at its peers. Therefore events more than a day ahead are refused (55000); for those there is '
    'gundb.accept_pending_until. Returns the number of accepted transactions.';

CREATE FUNCTION gundb.accept_pending_until(until timestamptz) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_accept_pending_until';
COMMENT ON FUNCTION gundb.accept_pending_until(timestamptz) IS
    'Accepts transactions with events up to this time, however far in the future that is. Otherwise like '
    'gundb.accept_pending.';

CREATE TABLE gundb.dismissed (
    site  uuid      NOT NULL,
    run   bigint    NOT NULL,
    since gundb.hlc NOT NULL,
    PRIMARY KEY (site, run)
);
COMMENT ON TABLE gundb.dismissed IS
    'Runs of other sites from which gundb.dismiss_pending has dismissed transactions. Those from the timestamp since '
    'on are refused, whoever sends them.';
SELECT pg_catalog.pg_extension_config_dump('gundb.dismissed', '');

CREATE FUNCTION gundb.dismiss_pending(site uuid DEFAULT NULL, force boolean DEFAULT false, OUT dismissed bigint, OUT remaining bigint)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_dismiss_pending';
COMMENT ON FUNCTION gundb.dismiss_pending(uuid, boolean) IS
    'Removes waiting transactions whose events are in the future and have arrived again with the right time, as after '
    'gundb.restamp at their site. If a peer sends the old ones again, they are refused. site: only those of this '
    'site. force: also remove transactions that have not arrived again; they are lost if no other site has them. '
    'Returns how many were dismissed and how many still wait.';

CREATE FUNCTION gundb.restamp_events(OUT events bigint, OUT waiting bigint)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_restamp_events';
COMMENT ON FUNCTION gundb.restamp_events() IS 'Second step of gundb.restamp, after it has asked the peers.';

CREATE FUNCTION gundb.restamp(force boolean DEFAULT false, OUT events bigint, OUT waiting bigint)
    LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    bound CONSTANT timestamptz := clock_timestamp() + current_setting('gundb.max_time_drift')::interval;
    peer text;
    taken text;
BEGIN
    IF NOT force AND EXISTS (SELECT FROM gundb.event e WHERE e.site = gundb.site_id() AND e.hlc > bound::gundb.hlc) THEN
        FOR peer IN SELECT s.peer FROM gundb.peer_status s WHERE s.peer IS NOT NULL ORDER BY s.peer LOOP
            BEGIN
                -- Events that the peer has accepted are not counted in only_here.
                SELECT c.name INTO taken
                  FROM gundb.compare(peer, '5 s') c
                  JOIN (SELECT s.name, count(*) AS events FROM gundb.event e JOIN gundb.stream_table s ON s.relid = e.tableoid
                         WHERE e.site = gundb.site_id() AND e.hlc > bound::gundb.hlc GROUP BY s.name) a ON a.name = c.name
                 WHERE c.kind = 'stream' AND c.only_here < a.events LIMIT 1;
            EXCEPTION WHEN object_not_in_prerequisite_state OR connection_does_not_exist OR undefined_object THEN
                RAISE NOTICE 'cannot ask peer "%" which events it has: %', peer, SQLERRM
                    USING HINT = 'If it has accepted events from the future, they come back, wait here, and count once.';
            END;
            IF taken IS NOT NULL THEN
                RAISE EXCEPTION USING ERRCODE = '55000',
                    MESSAGE = format('peer "%s" already has events of this site from the future', peer),
                    DETAIL = format('Some are in stream "%s". They have moved the peer''s clock ahead.', taken),
                    HINT = 'Run SELECT * FROM gundb.restamp(); at the peer first. To continue anyway: SELECT * FROM gundb.restamp(force => true);';
            END IF;
        END LOOP;
    END IF;
    SELECT r.events, r.waiting INTO events, waiting FROM gundb.restamp_events() r;
END
$$;
COMMENT ON FUNCTION gundb.restamp(boolean) IS
    'Repairs this site after its system clock was ahead and has been corrected: appends its events from the future '
    'again with the present time, keeping their ids and order, and sets its hybrid clock back. Locks all streams, '
    'rebuilds the views concerned, and holds the events in memory. Error 55000 if a connected peer has accepted such '
    'events; with force they are appended again all the same, and count once. Returns how many events were appended '
    'again, and how many events of other sites wait for their time.';
