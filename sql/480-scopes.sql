-- ====================================================================================================================
-- gundb: the scopes of tracked tables
-- ====================================================================================================================

CREATE FUNCTION gundb.scope_states() RETURNS TABLE (stream text, tables text[], events bigint, sent_to text[], taken_from text[])
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_scope_states';
COMMENT ON FUNCTION gundb.scope_states() IS 'Returns the rows of gundb.scope.';

CREATE VIEW gundb.scope AS SELECT * FROM gundb.scope_states();
COMMENT ON VIEW gundb.scope IS 'The scopes that this site holds. Each is a stream with its rows of several tracked tables.';
COMMENT ON COLUMN gundb.scope.stream IS 'Name of the stream: the group, a slash, and the value of the scope column.';
COMMENT ON COLUMN gundb.scope.tables IS 'The tables of its group.';
COMMENT ON COLUMN gundb.scope.events IS 'Number of its events.';
COMMENT ON COLUMN gundb.scope.sent_to IS 'The peers that get it.';
COMMENT ON COLUMN gundb.scope.taken_from IS 'The peers that may write it.';

CREATE FUNCTION gundb.grant_scope(name text, scope text, withdraw boolean DEFAULT false) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_grant_scope';
COMMENT ON FUNCTION gundb.grant_scope(text, text, boolean) IS
    'Lets a site get and write one more scope, and leaves its other rights as they are. name: a site that this one has '
    'invited, whether or not it has joined, or a peer. scope: a value of the scope column. withdraw: takes the scope '
    'away instead; the site keeps the rows that it has.';

CREATE TABLE gundb.old_stream (
    stream text        PRIMARY KEY,
    copied gundb.clock NOT NULL
);
COMMENT ON TABLE gundb.old_stream IS
    'The streams of tables that have gained scopes, and whose rows follow those scopes here. copied: the events that '
    'this site need not copy into a scope any more.';
SELECT pg_catalog.pg_extension_config_dump('gundb.old_stream', '');
