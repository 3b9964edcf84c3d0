-- ====================================================================================================================
-- gundb: forgetting, and acknowledgements
-- ====================================================================================================================

CREATE TABLE gundb.forget_order (
    stream uuid  NOT NULL,
    id     uuid  NOT NULL,
    site   uuid  NOT NULL,
    record jsonb NOT NULL,
    PRIMARY KEY (stream, id, site)
);
COMMENT ON TABLE gundb.forget_order IS 'State of each order to forget at this site. To read it, query gundb.forgotten.';
SELECT pg_catalog.pg_extension_config_dump('gundb.forget_order', '');

CREATE TABLE gundb.forget_name (
    id      uuid NOT NULL,
    stream  uuid NOT NULL,
    "order" uuid NOT NULL,
    PRIMARY KEY (id, stream, "order")
);
COMMENT ON TABLE gundb.forget_name IS 'Ids of events that orders to forget name, each with the id of the order.';
SELECT pg_catalog.pg_extension_config_dump('gundb.forget_name', '');

CREATE TABLE gundb.forget_original (
    dot   bytea PRIMARY KEY,
    event bytea NOT NULL
);
COMMENT ON TABLE gundb.forget_original IS
    'Forgotten events as they were, until gundb.forget_after has passed. pg_dump leaves them out.';

CREATE TABLE gundb.forget_due (
    dot        gundb.dot   PRIMARY KEY,
    stream     uuid        NOT NULL,
    id         uuid        NOT NULL,
    is_order   boolean     NOT NULL,
    is_trusted boolean,
    reason     text,
    sqlstate   text,
    since      timestamptz NOT NULL DEFAULT now(),
    tries      integer     NOT NULL DEFAULT 0
);
COMMENT ON TABLE gundb.forget_due IS
    'Orders to forget that are not carried out yet, events that are not shortened yet, and shortened events whose '
    'order has not come. To read it, query gundb.pending.';
CREATE INDEX forget_due_id ON gundb.forget_due (id);
CREATE INDEX forget_due_work ON gundb.forget_due (stream) WHERE sqlstate IS DISTINCT FROM 'GD007';
SELECT pg_catalog.pg_extension_config_dump('gundb.forget_due', '');

CREATE TABLE gundb.forget_searched (
    stream uuid PRIMARY KEY
);
COMMENT ON TABLE gundb.forget_searched IS
    'Streams that were searched for orders to forget which an earlier version of gundb has stored. pg_dump leaves '
    'them out.';

-- Statistics would keep samples of keys and contents after the rows are gone.
ALTER TABLE gundb.forget_order ALTER COLUMN record SET STATISTICS 0;
ALTER TABLE gundb.forget_original ALTER COLUMN event SET STATISTICS 0;
ALTER TABLE gundb.staged ALTER COLUMN document SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.refused ALTER COLUMN transaction SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.inbox ALTER COLUMN bundle SET STATISTICS 0;
ALTER TABLE gundb.forget_due ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.table_late ALTER COLUMN key SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.view_pending ALTER COLUMN key SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.view_late
    ALTER COLUMN key SET STATISTICS 0, ALTER COLUMN shown SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;

CREATE FUNCTION gundb.forget(
    stream text, key text DEFAULT NULL, keep text[] DEFAULT '{}', ids uuid[] DEFAULT NULL, OUT id uuid, OUT events bigint
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_forget';
COMMENT ON FUNCTION gundb.forget(text, text, text[], uuid[]) IS
    'Removes the content of events, at all sites. Readers lose it at once, and each site destroys it after '
    'gundb.forget_after. key: all events of this key, also those that sites write before they hear of the order. ids: '
    'these events instead; the id of an earlier order stands for its events. keep: paths that stay, such as qty, '
    'address.city or @key; for a tracked table, columns. Returns the id of the order, and the number of events here. '
    'Only the owner of the stream''s table may do this.';

CREATE FUNCTION gundb.stop_forgetting(id uuid) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stop_forgetting';
COMMENT ON FUNCTION gundb.stop_forgetting(uuid) IS
    'Keeps this site from destroying the content of an order, until gundb.approve_forgetting. It stays hidden. Only '
    'the owner of the stream''s table may do this.';

CREATE FUNCTION gundb.approve_forgetting(id uuid) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_approve_forgetting';
COMMENT ON FUNCTION gundb.approve_forgetting(uuid) IS
    'Lets this site destroy the content of an order that gundb.forgotten shows as stopped, once the waiting time is '
    'over. Only the owner of the stream''s table may do this.';

CREATE FUNCTION gundb.restore_forgotten(id uuid) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_restore_forgotten';
COMMENT ON FUNCTION gundb.restore_forgotten(uuid) IS
    'Appends the content of an order anew, as new events for all sites, and reverts what was left of the old ones. '
    'Returns the number of new events. Error 55000 if this site has destroyed the content, or if another order '
    'forgets all of it too. Only the owner of the stream''s table may do this.';

CREATE FUNCTION gundb.forgotten_rows()
    RETURNS TABLE (id uuid, stream text, key text, keep text[], ordered gundb.hlc, ordered_by text, site text, state text,
                   reason text, acknowledged gundb.hlc)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'gundb_forgotten_rows';
COMMENT ON FUNCTION gundb.forgotten_rows() IS 'Returns the rows of gundb.forgotten.';

CREATE VIEW gundb.forgotten AS
    SELECT f.id, f.stream, f.key, f.keep, f.ordered::timestamptz AS ordered, f.ordered_by, f.site, f.state, f.reason,
           f.acknowledged::timestamptz AS acknowledged
      FROM gundb.forgotten_rows() f;
COMMENT ON VIEW gundb.forgotten IS
    'Orders to forget, with a row for each site: which have destroyed the content, which have not, and why. Owners '
    'see those of their streams, members of pg_monitor all, without keys.';
COMMENT ON COLUMN gundb.forgotten.id IS 'Id of the order.';
COMMENT ON COLUMN gundb.forgotten.stream IS 'Stream of the events.';
COMMENT ON COLUMN gundb.forgotten.key IS 'Key of the events, until all members have destroyed the content.';
COMMENT ON COLUMN gundb.forgotten.keep IS 'Paths that stay.';
COMMENT ON COLUMN gundb.forgotten.ordered IS 'When the order was given.';
COMMENT ON COLUMN gundb.forgotten.ordered_by IS 'Site at which it was given.';
COMMENT ON COLUMN gundb.forgotten.site IS 'Site whose state the row shows.';
COMMENT ON COLUMN gundb.forgotten.state IS
    'open: the site may still show content. hidden: it will destroy the content. stopped: it waits for its owner. '
    'destroyed: it has none left. restored: a site has appended the content again. unmatched: no event had the key. '
    'retired: nobody waits for it.';
COMMENT ON COLUMN gundb.forgotten.reason IS 'Explanation of the state.';
COMMENT ON COLUMN gundb.forgotten.acknowledged IS 'Time of the site''s last acknowledgement; NULL for this site.';

CREATE FUNCTION gundb.retire_site(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_retire_site';
COMMENT ON FUNCTION gundb.retire_site(text) IS
    'Tells all sites to wait no longer for the acknowledgements of a site that is gone. Its events are still taken. '
    'name: its name or UUID.';

CREATE FUNCTION gundb.acknowledge() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_acknowledge';
COMMENT ON FUNCTION gundb.acknowledge() IS
    'Tells other sites now which events this site holds and which content it has destroyed, as the worker does at '
    'most once a day. Error 55000 while a transaction is open that wrote before the last acknowledgement.';

CREATE FUNCTION gundb.judge_members(name text, OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_members';
COMMENT ON FUNCTION gundb.judge_members(text) IS 'Part of gundb.health: runs the check forgotten or history.';
