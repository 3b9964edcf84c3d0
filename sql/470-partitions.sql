-- ====================================================================================================================
-- gundb: partitions that have left tracked tables
--
-- Both tables go by the stream, which outlasts the tracked table. key has the names of the key's columns at the time.
-- ====================================================================================================================

CREATE TABLE gundb.table_hidden (
    stream    text    NOT NULL,
    condition text    NOT NULL,
    key       text[]  NOT NULL,
    level     integer NOT NULL,
    bounds    text    NOT NULL
);
ALTER TABLE gundb.table_hidden REPLICA IDENTITY FULL, ALTER key SET STATISTICS 0;
COMMENT ON TABLE gundb.table_hidden IS
    'The constraints of partitions that had rows when they were detached or dropped. This site shows no row that meets '
    'one, unless the bounds of other partitions take the row down to the same level. To read it, query gundb.tracked_table.';
SELECT pg_catalog.pg_extension_config_dump('gundb.table_hidden', '');

CREATE TABLE gundb.table_detached (
    relation regclass PRIMARY KEY,
    stream   text     NOT NULL,
    key      text[]   NOT NULL
);
ALTER TABLE gundb.table_detached ALTER key SET STATISTICS 0;
COMMENT ON TABLE gundb.table_detached IS
    'Tables that were partitions of a tracked table. An order to forget stays open while one of them has the row.';
-- In another database, the number of a dropped table could be that of any table.
SELECT pg_catalog.pg_extension_config_dump('gundb.table_detached',
    'WHERE EXISTS (SELECT FROM pg_catalog.pg_class c WHERE c.oid = relation)');

COMMENT ON COLUMN gundb.tracked_table.hidden IS
    'Bounds of detached or dropped partitions whose rows this site does not show, although it has their events.';
