-- ====================================================================================================================
-- gundb: what the worker has found of lost writes, orphans and broken rules
-- ====================================================================================================================

ALTER TABLE gundb.contested ADD losses text[];
COMMENT ON COLUMN gundb.contested.losses IS 'Kinds of the row''s open conflicts that are no ordinary merging, each as JSON.';

CREATE TABLE gundb.losses_watched (
    since timestamptz NOT NULL,
    held  gundb.clock
);
ALTER TABLE gundb.losses_watched REPLICA IDENTITY FULL;
COMMENT ON TABLE gundb.losses_watched IS
    'Times at which this database, or one that it was restored from, got a version that warns of lost numbers. Those '
    'lost before the first of these times are only counted. held: the events that it had, after an update.';
SELECT pg_catalog.pg_extension_config_dump('gundb.losses_watched', '');
INSERT INTO gundb.losses_watched VALUES (pg_catalog.clock_timestamp());

CREATE TABLE gundb.orphan_count (
    child       oid         NOT NULL,
    foreign_key oid         NOT NULL,
    orphans     bigint      NOT NULL,
    walked      timestamptz,
    PRIMARY KEY (child, foreign_key)
);
COMMENT ON TABLE gundb.orphan_count IS
    'Orphans that the worker has found in large tables, and when it last read all rows. foreign_key is 0 for a child '
    'of scopes that has none. To read it, query gundb.health.';

CREATE TABLE gundb.accepted_breach (
    relation regclass NOT NULL,
    name     text     NOT NULL,
    is_check boolean  NOT NULL,
    digests  bigint[] NOT NULL,
    PRIMARY KEY (relation, name, is_check)
);
COMMENT ON TABLE gundb.accepted_breach IS
    'Digests of the rows that have broken a rule of gundb.table_rule at each check since its first.';
SELECT pg_catalog.pg_extension_config_dump('gundb.accepted_breach',
    'WHERE EXISTS (SELECT FROM pg_catalog.pg_class c WHERE c.oid = relation)');

CREATE TABLE gundb.rule_position (
    relation oid         NOT NULL,
    name     text        NOT NULL,
    checked  gundb.clock NOT NULL,
    PRIMARY KEY (relation, name)
);
COMMENT ON TABLE gundb.rule_position IS
    'For the options references and unique of a large table: the events whose rows have been checked.';

CREATE TABLE gundb.moving_value (
    relation oid  NOT NULL,
    stream   uuid NOT NULL,
    key      text NOT NULL,
    "column" text NOT NULL,
    value    text,
    PRIMARY KEY (stream, key, "column")
);
ALTER TABLE gundb.moving_value ALTER COLUMN key SET STATISTICS 0, ALTER COLUMN value SET STATISTICS 0;
COMMENT ON TABLE gundb.moving_value IS
    'Values of excluded columns in rows that another site has moved, and that are pending at their new place.';
