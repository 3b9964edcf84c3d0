-- ====================================================================================================================
-- gundb: setval for the sequences of shared tables
-- ====================================================================================================================

CREATE FUNCTION gundb.setval(sequence regclass, value bigint, is_called boolean) RETURNS bigint
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_setval';
COMMENT ON FUNCTION gundb.setval(regclass, bigint, boolean) IS
    'Runs in place of PostgreSQL''s setval, and does the same unless sites share the sequence''s keys. Such a sequence '
    'only moves ahead within this site''s block: to the value if that lies there, else past the keys that rows have '
    'there. Returns the sequence''s last value. Needs UPDATE on the sequence.';
