-- ====================================================================================================================
-- gundb: whole clocks that packed epochs share, so that a large fleet does not store one for each run
-- ====================================================================================================================

CREATE TABLE gundb.epoch_baseline (
    id    bigint      NOT NULL,
    clock gundb.clock NOT NULL
);
COMMENT ON TABLE gundb.epoch_baseline IS
    'Large clocks that rows of gundb.epoch_block share. Such a row has an empty clock, and its column later begins '
    'with the difference from one of these. Duplicate rows are harmless.';
CREATE INDEX epoch_baseline_id ON gundb.epoch_baseline (id);
ALTER TABLE gundb.epoch_baseline ALTER COLUMN clock SET STATISTICS 0, REPLICA IDENTITY FULL;
SELECT pg_catalog.pg_extension_config_dump('gundb.epoch_baseline', '');
