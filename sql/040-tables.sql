-- ====================================================================================================================
-- gundb: tables
-- ====================================================================================================================

-- The parent of all streams' tables. It has no rows of its own.
CREATE TABLE gundb.event (
    site  uuid        NOT NULL,
    lane  gundb.lane  NOT NULL,
    seq   bigint      NOT NULL,
    hlc   gundb.hlc   NOT NULL,
    xact  gundb.hlc   NOT NULL,
    epoch bigint      NOT NULL,
    id    uuid        NOT NULL,
    chain gundb.chain NOT NULL,
    salt  uuid        NOT NULL,
    type  text        NOT NULL,
    key   text,
    data  jsonb       NOT NULL DEFAULT '{}',
    meta  jsonb       NOT NULL DEFAULT '{}'
);
COMMENT ON TABLE gundb.event IS
    'All events of all streams, for reading. To append an event, insert it into its stream''s own table.';
COMMENT ON COLUMN gundb.event.site IS 'UUID of the site that appended the event.';
COMMENT ON COLUMN gundb.event.lane IS
    'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';
COMMENT ON COLUMN gundb.event.seq IS 'Position in the lane: 1, 2, 3 ...';
COMMENT ON COLUMN gundb.event.hlc IS
    'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';
COMMENT ON COLUMN gundb.event.xact IS
    'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';
COMMENT ON COLUMN gundb.event.epoch IS
    'Number of the epoch that says which events of other sites were known when this one was appended.';
COMMENT ON COLUMN gundb.event.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';
COMMENT ON COLUMN gundb.event.chain IS 'Hash of the lane up to and including this event.';
COMMENT ON COLUMN gundb.event.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';
COMMENT ON COLUMN gundb.event.type IS 'Type of the event: what happened.';
COMMENT ON COLUMN gundb.event.key IS
    'What the event is about, such as an order''s number; NULL if nothing in particular.';
COMMENT ON COLUMN gundb.event.data IS 'Content of the event.';
COMMENT ON COLUMN gundb.event.meta IS 'Information about the event itself, such as who caused it: a JSON object.';
-- PostgreSQL checks only the parent's privileges when it is read, so nobody but the owner gets any by default.

-- Each of the first transactions of a run writes the run's row, until one has committed. The last row's site is the
-- identity of this site.
CREATE TABLE gundb.own_run (
    site     uuid      NOT NULL,
    run      bigint    NOT NULL,
    previous bigint,
    started  gundb.hlc NOT NULL
);
COMMENT ON TABLE gundb.own_run IS
    'Runs of this site: one for each start of the server after which it has appended. The last row has the site''s '
    'identity. Duplicate rows are harmless.';
CREATE INDEX own_run_started ON gundb.own_run (started);
SELECT pg_catalog.pg_extension_config_dump('gundb.own_run', '');

CREATE TABLE gundb.epoch (
    site   uuid        NOT NULL,
    run    bigint      NOT NULL,
    number bigint      NOT NULL,
    clock  gundb.clock NOT NULL,
    since  gundb.hlc
);
COMMENT ON COLUMN gundb.epoch.since IS 'hlc of this site when the epoch began; NULL for epochs of other sites.';
COMMENT ON TABLE gundb.epoch IS
    'Clocks of what each run of a site had received, from other sites and from its earlier runs. Events refer to them '
    'by the epoch''s number, which gives their context. Older epochs are in gundb.epoch_block. Duplicate rows are '
    'harmless.';
CREATE INDEX epoch_number ON gundb.epoch (site, run, number);
-- ANALYZE would compare thousands of clocks, which takes minutes and improves no plan.
ALTER TABLE gundb.epoch ALTER COLUMN clock SET STATISTICS 0;
SELECT pg_catalog.pg_extension_config_dump('gundb.epoch', '');

CREATE TABLE gundb.epoch_block (
    site   uuid        NOT NULL,
    run    bigint      NOT NULL,
    number bigint      NOT NULL,
    clock  gundb.clock NOT NULL,
    since  gundb.hlc,
    later  bytea       NOT NULL,
    thinned boolean    NOT NULL DEFAULT false
);
COMMENT ON COLUMN gundb.epoch_block.number IS
    'Number of the first epoch of the block, to which clock and since belong.';
COMMENT ON COLUMN gundb.epoch_block.later IS 'The following epochs, each as its difference from the previous clock.';
COMMENT ON COLUMN gundb.epoch_block.thinned IS
    'Whether only the last epoch of each hour is left, besides those that events refer to.';
COMMENT ON TABLE gundb.epoch_block IS
    'Older epochs, packed. The worker moves them here from gundb.epoch, and after 30 days keeps only one an hour.';
CREATE INDEX epoch_block_number ON gundb.epoch_block (site, run, number);
CREATE INDEX epoch_block_since ON gundb.epoch_block (since) WHERE since IS NOT NULL;
CREATE INDEX epoch_block_whole ON gundb.epoch_block (since) WHERE since IS NOT NULL AND NOT thinned;
ALTER TABLE gundb.epoch_block ALTER COLUMN clock SET STATISTICS 0, ALTER COLUMN later SET STATISTICS 0;
SELECT pg_catalog.pg_extension_config_dump('gundb.epoch_block', '');

CREATE TABLE gundb.span (
    site   uuid      NOT NULL,
    xact   gundb.hlc NOT NULL,
    hlc    gundb.hlc NOT NULL,
    stream uuid      NOT NULL,
    events bigint    NOT NULL
);
CREATE INDEX span_xact ON gundb.span (site, xact);
SELECT pg_catalog.pg_extension_config_dump('gundb.span', '');

-- A sequence is WAL-logged, and a rollback does not undo it. Its values are stored like hlc, with the highest bit
-- inverted, so that they sort like the timestamps.
CREATE SEQUENCE gundb.hlc_mark AS bigint MINVALUE -9223372036854775808 START WITH -9223372036854775808;
COMMENT ON SEQUENCE gundb.hlc_mark IS
    'Upper limit of the timestamps that this site has issued. The server sets its clock by it when it starts.';
SELECT pg_catalog.pg_extension_config_dump('gundb.hlc_mark', '');
