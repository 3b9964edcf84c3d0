-- ====================================================================================================================
-- gundb: the writes to tracked tables whose loss health warns of
-- ====================================================================================================================

ALTER TABLE gundb.contested ADD losses text[];
COMMENT ON COLUMN gundb.contested.losses IS 'Kinds of the row''s open conflicts that are no ordinary merging, each as JSON.';

CREATE TABLE gundb.losses_watched (
    since timestamptz NOT NULL
);
ALTER TABLE gundb.losses_watched REPLICA IDENTITY FULL;
COMMENT ON TABLE gundb.losses_watched IS
    'Times at which this database, or one that it was restored from, got a version that warns of lost numbers. Those '
    'lost before the first of these times are only counted.';
SELECT pg_catalog.pg_extension_config_dump('gundb.losses_watched', '');
INSERT INTO gundb.losses_watched VALUES (pg_catalog.clock_timestamp());
