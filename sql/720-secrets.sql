-- ====================================================================================================================
-- gundb: the key for stored secrets
--
-- pg_read_all_data reads user mappings, but does not bypass row security. Publications have tables, but no user mappings.
-- So secrets are encrypted in the one place, with a key in the other. pg_upgrade copies both, and pg_dump neither.
-- ====================================================================================================================

CREATE TABLE gundb.storage_key (
    is_one boolean PRIMARY KEY DEFAULT true CHECK (is_one),
    key    bytea   NOT NULL
);
ALTER TABLE gundb.storage_key ENABLE ROW LEVEL SECURITY, ALTER key SET STATISTICS 0;
COMMENT ON TABLE gundb.storage_key IS
    'The key with which this site''s secret key and the passwords of its peers are encrypted in the user mapping of the '
    'server gundb_peers. Without it they are lost.';
