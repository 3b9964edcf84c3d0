-- ====================================================================================================================
-- gundb: parked events, overdue consumers, and the ids of reactions
-- ====================================================================================================================

CREATE TABLE gundb.consumer_parked (
    consumer    text        NOT NULL,
    stream      text        NOT NULL,
    id          uuid        NOT NULL,
    reason      text,
    tries       integer     NOT NULL,
    since       timestamptz NOT NULL,
    retry_at    timestamptz,
    behind      uuid,
    is_returned boolean     NOT NULL DEFAULT false,
    changed_by  bigint,
    PRIMARY KEY (consumer, id, stream)
);
COMMENT ON TABLE gundb.consumer_parked IS 'Events that consumers have parked. To read it, query gundb.parked.';
COMMENT ON COLUMN gundb.consumer_parked.is_returned IS
    'Whether the consumer has returned the event. The row only keeps tries, in case the event is parked again.';
COMMENT ON COLUMN gundb.consumer_parked.changed_by IS 'Transaction that has parked or returned the event.';
CREATE INDEX consumer_parked_due ON gundb.consumer_parked (consumer, retry_at, since) WHERE retry_at IS NOT NULL;
CREATE INDEX consumer_parked_returned ON gundb.consumer_parked (consumer) WHERE is_returned;
SELECT pg_catalog.pg_extension_config_dump('gundb.consumer_parked', '');

CREATE TABLE gundb.consumer_watch (
    name     text PRIMARY KEY,
    overdue  interval,
    examined gundb.clock
);
COMMENT ON TABLE gundb.consumer_watch IS 'Facts about consumers for gundb.health. overdue: set by gundb.watch_consumer.';
COMMENT ON COLUMN gundb.consumer_watch.examined IS
    'Clock up to which the consumer has found nothing more to return. Its position stays before events that row '
    'security hides, and these are not overdue.';
SELECT pg_catalog.pg_extension_config_dump('gundb.consumer_watch', '');

CREATE FUNCTION gundb.park(name text, stream text, id uuid, reason text DEFAULT NULL, retry_in interval DEFAULT NULL)
    RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_park';
COMMENT ON FUNCTION gundb.park(text, text, uuid, text, interval) IS
    'Puts an event off for one consumer, which goes on with later events. The consumer may have returned the event '
    'already, or not have reached it yet. retry_in: return it again after this time, in another transaction; NULL '
    'waits for gundb.unpark. reason: a note for gundb.parked. Error 42704 if the consumer cannot get such an event, '
    '42809 for an order to forget.';

CREATE FUNCTION gundb.unpark(name text, id uuid DEFAULT NULL, discard boolean DEFAULT false) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_unpark';
COMMENT ON FUNCTION gundb.unpark(text, uuid, boolean) IS
    'Makes a consumer''s parked events due now, all or one, and returns their number. discard: give one event up '
    'instead, with the reverts behind it, so that the consumer never returns it. Error 42704 if the id is not parked.';

CREATE FUNCTION gundb.parked_events() RETURNS TABLE (
    consumer text, stream text, id uuid, reason text, tries integer, since timestamptz, retry_at timestamptz,
    behind uuid
)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_parked_events';
COMMENT ON FUNCTION gundb.parked_events() IS
    'Returns the rows of gundb.parked. Error 55P03, with the pid, while another session locks their table.';
CREATE VIEW gundb.parked AS SELECT * FROM gundb.parked_events();
COMMENT ON VIEW gundb.parked IS
    'Events that the caller''s consumers have parked. Members of pg_monitor see those of all consumers.';
COMMENT ON COLUMN gundb.parked.consumer IS 'Name of the consumer.';
COMMENT ON COLUMN gundb.parked.stream IS 'Stream of the event.';
COMMENT ON COLUMN gundb.parked.id IS 'Id of the event.';
COMMENT ON COLUMN gundb.parked.reason IS
    'The note that gundb.park was last given. It is erased when the event is forgotten. Only the consumer''s owner '
    'and roles that may read the whole stream see it.';
COMMENT ON COLUMN gundb.parked.tries IS 'How often gundb.park was called for the event.';
COMMENT ON COLUMN gundb.parked.since IS 'When it was first parked.';
COMMENT ON COLUMN gundb.parked.retry_at IS 'When it is due; NULL if it waits for gundb.unpark, or behind another event.';
COMMENT ON COLUMN gundb.parked.behind IS 'For a revert: id of the parked event that it reverts, and follows.';

CREATE FUNCTION gundb.watch_consumer(name text, overdue interval) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_watch_consumer';
COMMENT ON FUNCTION gundb.watch_consumer(text, interval) IS
    'Sets how long this site may hold an event that a consumer has not read, before gundb.health warns. overdue: up '
    'to a hundred years. NULL restores the default of two days.';

CREATE FUNCTION gundb.consumer_backlogs() RETURNS TABLE (
    name text, overdue_after interval, lag bigint, overdue bigint, parked bigint, stuck bigint
)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_consumer_backlogs';
COMMENT ON FUNCTION gundb.consumer_backlogs() IS
    'Returns for each consumer its interval of gundb.watch_consumer, and numbers of events. lag: unread ones. '
    'overdue: those among them, and among the parked ones that are due, that have waited longer than the interval. '
    'stuck: parked without a retry, or at least ten times. Error 55P03, with the pid, while another session locks a '
    'table that it reads.';

CREATE FUNCTION gundb.derived_id(cause uuid, name text) RETURNS uuid
    LANGUAGE c IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_derived_id';
COMMENT ON FUNCTION gundb.derived_id(uuid, text) IS
    'Returns the id for an event that follows from another one, a UUID of version 5. All sites get the same id, so '
    'the event counts once even if each appends it. cause: the other event''s id. name: tells the reactions to one '
    'cause apart. Error 22004 for NULL, with which each site would make an id of its own.';
