-- ====================================================================================================================
-- gundb: signed events
--
-- gundb.trust_note has the keys whose signatures count (author/...), and the declarations of their sites.
-- ====================================================================================================================

CREATE TABLE gundb.signature (
    site   uuid   NOT NULL,
    stream uuid   NOT NULL,
    lane   bigint NOT NULL,
    block  bigint NOT NULL,
    proofs bytea  NOT NULL,
    PRIMARY KEY (site, stream, lane, block)
);
COMMENT ON TABLE gundb.signature IS
    'Signatures of the events of other sites, for passing them on: a row for each 128 events of a lane.';
SELECT pg_catalog.pg_extension_config_dump('gundb.signature', '');

ALTER TABLE gundb.own_run ADD COLUMN signs boolean;
COMMENT ON COLUMN gundb.own_run.signs IS 'NULL if the run began under a release that did not sign its events.';

CREATE FUNCTION gundb.accept_key(name text, key text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_accept_key';
COMMENT ON FUNCTION gundb.accept_key(text, text) IS
    'Lets a new key sign the events of a site that has lost its old one: here, and at the sites that this one has '
    'invited. name: the site''s name or UUID. key: the result of gundb.site_key() there. Whoever has that key can '
    'write in the site''s name, so get it from the site itself. Events that were refused come again within a minute.';
