-- ====================================================================================================================
-- gundb: what views in SQL keep beside the states of their keys
-- ====================================================================================================================

CREATE TABLE gundb.view_member (
    view   integer NOT NULL,
    key    bytea   NOT NULL,
    member uuid    NOT NULL,
    PRIMARY KEY (view, key, member)
);
COMMENT ON TABLE gundb.view_member IS 'Hashes of the values that count(DISTINCT) has counted, for each row of a view.';
ALTER TABLE gundb.view_member ALTER key SET STATISTICS 0, ALTER member SET STATISTICS 0;
SELECT pg_catalog.pg_extension_config_dump('gundb.view_member', '');

CREATE TABLE gundb.view_failure (
    view   integer     NOT NULL,
    key    bytea       NOT NULL,
    shown  text        NOT NULL,
    reason text        NOT NULL,
    since  timestamptz NOT NULL,
    PRIMARY KEY (view, key)
);
COMMENT ON TABLE gundb.view_failure IS
    'Rows that a query cannot compute from their aggregates, with the reason. To read it, query gundb.pending.';
ALTER TABLE gundb.view_failure ALTER key SET STATISTICS 0, ALTER shown SET STATISTICS 0, ALTER reason SET STATISTICS 0;
SELECT pg_catalog.pg_extension_config_dump('gundb.view_failure', '');
