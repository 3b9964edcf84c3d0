-- ====================================================================================================================
-- gundb: reading
-- ====================================================================================================================

CREATE FUNCTION gundb.read(
    stream text DEFAULT NULL, after gundb.clock DEFAULT '{}', max integer DEFAULT 1000, types text[] DEFAULT NULL,
    key text DEFAULT NULL
) RETURNS TABLE (
    stream text, dot gundb.dot, hlc gundb.hlc, xact gundb.hlc, id uuid, type text, key text, data jsonb, meta jsonb,
    next gundb.clock
)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 1000 AS 'MODULE_PATHNAME', 'gundb_read';
COMMENT ON FUNCTION gundb.read(text, gundb.clock, integer, text[], text) IS
    'Returns a page of events that a clock does not cover yet, from one stream or from all that the caller may read. '
    'To get the next page, pass next of the last row as after. Transactions are returned whole, ordered by their last '
    'hlc, so a page has at most max events unless one transaction has more. An id that several sites have accepted is '
    'returned once. types, key: return only these events. With key, next may leave out transactions of other keys.';

CREATE FUNCTION gundb.site_clock() RETURNS gundb.clock
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_site_clock';
COMMENT ON FUNCTION gundb.site_clock() IS
    'Returns the clock of this site, which covers exactly the events that are here, as this transaction sees them. '
    'Takes two index lookups for each lane. Error 55P03 within a second, with the stream and the pid, while another '
    'session locks a stream''s table.';

CREATE FUNCTION gundb.stream_regclass(stream text) RETURNS regclass
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stream_regclass';
COMMENT ON FUNCTION gundb.stream_regclass(text) IS 'Returns the table of a stream. Error GD008 if there is none.';

CREATE FUNCTION gundb.open_table("table" regclass) RETURNS regclass
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_open_table';
COMMENT ON FUNCTION gundb.open_table(regclass) IS
    'Locks a table that a function is about to read, and returns it. Error 40001 if the table was rewritten after the '
    'caller''s snapshot was taken, so that it would look empty.';

CREATE FUNCTION gundb.stream_rows(stream text) RETURNS bigint
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stream_rows';
COMMENT ON FUNCTION gundb.stream_rows(text) IS
    'Returns the exact number of events in a stream. Takes two index lookups for each lane.';
CREATE FUNCTION gundb.stream_rows_since(stream text, since gundb.hlc) RETURNS bigint
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stream_rows_since';
COMMENT ON FUNCTION gundb.stream_rows_since(text, gundb.hlc) IS
    'Returns the number of events in a stream that are not older than a timestamp. Takes a binary search in each '
    'lane.';
CREATE FUNCTION gundb.events_after(stream text, clock gundb.clock) RETURNS bigint
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_events_after';
COMMENT ON FUNCTION gundb.events_after(text, gundb.clock) IS
    'Returns how many events of a stream, or of all streams, a clock does not cover; NULL while another session locks '
    'one of their tables.';

CREATE FUNCTION gundb.stream_figures(
    name text, relation regclass, OUT rows bigint, OUT today bigint, OUT bytes bigint, OUT problem text
)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stream_figures';
COMMENT ON FUNCTION gundb.stream_figures(text, regclass) IS
    'Returns the number of events in a stream (rows), those of the last 24 hours (today), and the size of its table '
    'with indexes (bytes). While another session locks the table, these are NULL, and problem says which session.';

CREATE FUNCTION gundb.unsent_events() RETURNS TABLE (stream text, events bigint, oldest gundb.hlc, stays_here boolean)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'gundb_unsent_events';
COMMENT ON FUNCTION gundb.unsent_events() IS
    'Returns, for each stream, the number of this site''s events that no peer has confirmed, and the timestamp of the '
    'first. stays_here: true if the filters of all links leave the stream out. A locked stream has no row, and neither '
    'has any stream on a standby, or after a crash until a peer has answered.';

CREATE VIEW gundb.stream AS
    WITH unsent AS MATERIALIZED (SELECT * FROM gundb.unsent_events())
    SELECT t.name,
           gundb.stream_id(t.name) AS stream,
           t.relid::regclass AS "table",
           CASE WHEN d.problem IS NULL THEN coalesce(d.closed, false) END AS closed,
           f.rows,
           f.bytes,
           CASE WHEN f.rows > 0 THEN (f.bytes::numeric * f.today / f.rows)::bigint WHEN f.rows = 0 THEN 0 END AS bytes_a_day,
           coalesce(f.problem, d.problem) AS problem,
           (SELECT u.events FROM unsent u WHERE u.stream = t.name) AS unsent,
           (SELECT pg_catalog.clock_timestamp() - u.oldest::timestamptz FROM unsent u WHERE u.stream = t.name) AS oldest_unsent
      FROM gundb.stream_table t
      LEFT JOIN gundb.declared_streams() d ON d.name = t.name
     CROSS JOIN LATERAL gundb.stream_figures(t.name, t.relid) f;
COMMENT ON VIEW gundb.stream IS 'Streams in this database, with their size.';

-- --------------------------------------------------------------------------------------------------------------------
-- Consumers
-- --------------------------------------------------------------------------------------------------------------------

CREATE TABLE gundb.consumer_state (
    name     text        PRIMARY KEY,
    stream   text,
    types    text[],
    position gundb.clock NOT NULL,
    owner    regrole     NOT NULL,
    created  timestamptz NOT NULL DEFAULT pg_catalog.now(),
    moved    timestamptz
);
COMMENT ON TABLE gundb.consumer_state IS
    'Consumers, with the clock up to which each has read. To read it, query gundb.consumer.';
SELECT pg_catalog.pg_extension_config_dump('gundb.consumer_state', '');
CREATE TABLE gundb.consumer_option (
    name     text PRIMARY KEY,
    reverted text NOT NULL
);
COMMENT ON TABLE gundb.consumer_option IS 'Options of consumers that differ from the defaults.';
SELECT pg_catalog.pg_extension_config_dump('gundb.consumer_option', '');
CREATE TABLE gundb.consumer_skipped (
    consumer text NOT NULL,
    stream   text NOT NULL,
    id       uuid NOT NULL,
    PRIMARY KEY (consumer, stream, id)
);
COMMENT ON TABLE gundb.consumer_skipped IS 'Reverted events that a consumer has skipped.';
SELECT pg_catalog.pg_extension_config_dump('gundb.consumer_skipped', '');

CREATE FUNCTION gundb.consumer_options() RETURNS SETOF gundb.consumer_option
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.consumer_options() IS
    'Returns the rows of gundb.consumer_option. Error 55P03, with the pid, while another session locks it.';

CREATE FUNCTION gundb.consumers()
    RETURNS TABLE (name text, stream text, types text[], "position" gundb.clock, owner name, lag bigint, moved timestamptz)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_consumers';
COMMENT ON FUNCTION gundb.consumers() IS 'Returns the consumers with their lag.';
CREATE VIEW gundb.consumer AS
    SELECT c.*, coalesce(o.reverted, 'include') AS reverted
      FROM gundb.consumers() c LEFT JOIN gundb.consumer_options() o USING (name);
COMMENT ON VIEW gundb.consumer IS 'Consumers, with their position and lag.';

CREATE FUNCTION gundb.create_consumer(
    name text, stream text DEFAULT NULL, types text[] DEFAULT NULL, start text DEFAULT 'beginning',
    after gundb.clock DEFAULT NULL
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_create_consumer';
COMMENT ON FUNCTION gundb.create_consumer(text, text, text[], text, gundb.clock) IS
    'Creates a consumer: a reader whose position is stored. It belongs to the caller. stream: the stream that it '
    'reads; by default all that its owner may read. types: only these event types. start: ''beginning'' or ''end''. '
    'after: start after this clock instead. A consumer is one site''s own: a consumer of the same name at another '
    'site gets the same events again.';
CREATE FUNCTION gundb.consume(name text, max integer DEFAULT 100, wait interval DEFAULT '0') RETURNS TABLE (
    stream text, dot gundb.dot, hlc gundb.hlc, xact gundb.hlc, id uuid, type text, key text, data jsonb, meta jsonb,
    next gundb.clock
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'gundb_consume';
COMMENT ON FUNCTION gundb.consume(text, integer, interval) IS
    'Returns the consumer''s next events and moves its position in the same transaction, so a rollback makes it '
    'return them again. Each id is returned once. Transactions are returned whole; max is as for gundb.read. The '
    'consumer moves past all rows, also those that LIMIT drops, which raises a warning: use gundb.consume_next '
    'instead. wait: how long to wait for new events if there are none, at READ COMMITTED only. If two sessions use one '
    'consumer, the second waits for the first.';
CREATE FUNCTION gundb.seek_consumer(name text, start text DEFAULT 'beginning', after gundb.clock DEFAULT NULL) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_seek_consumer';
COMMENT ON FUNCTION gundb.seek_consumer(text, text, gundb.clock) IS
    'Moves a consumer to the ''beginning'' or ''end'', or after a clock.';
CREATE FUNCTION gundb.set_consumer(name text, reverted text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_set_consumer';
COMMENT ON FUNCTION gundb.set_consumer(text, text) IS
    'Changes how a consumer treats reverted events. ''include'', the default, returns all events. ''skip'' leaves out '
    'events that are reverted when the consumer reaches them, and their reverts; this takes an index lookup for each '
    'event.';
CREATE FUNCTION gundb.drop_consumer(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_drop_consumer';
COMMENT ON FUNCTION gundb.drop_consumer(text) IS 'Drops a consumer.';
