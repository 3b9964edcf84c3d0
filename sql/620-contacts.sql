-- ====================================================================================================================
-- gundb: when peers last gave a sign of life, and how soon the next one is expected
-- ====================================================================================================================

-- Logged and dumped, unlike gundb.peer_state: a crash or a restore must not make this site forget who is silent.
CREATE TABLE gundb.contact (
    name         text        NOT NULL,
    role         text        NOT NULL,
    site         uuid,
    site_name    text,
    software     text,
    last_contact timestamptz NOT NULL,
    hello_ms     bigint,
    PRIMARY KEY (name, role)
);
COMMENT ON TABLE gundb.contact IS
    'The part of gundb.peer_state that survives a crash and a dump. last_contact may be 25 minutes behind. To read it, '
    'query gundb.peer_status.';
COMMENT ON COLUMN gundb.contact.hello_ms IS
    'Time in the last hello that a courier has brought, by the peer''s clock. Reading it again is no sign of life.';
SELECT pg_catalog.pg_extension_config_dump('gundb.contact', '');

CREATE FUNCTION gundb.sign_of_life(name text, role text, pid integer) RETURNS timestamptz
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_sign_of_life';
COMMENT ON FUNCTION gundb.sign_of_life(text, text, integer) IS
    'Returns the last contact for a row of gundb.peer_state from shared memory. While nothing else changes, the row is '
    'written only every 15 minutes.';

CREATE TABLE gundb.expected_contact (
    name   text        PRIMARY KEY,
    within interval    NOT NULL,
    since  timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.expected_contact IS
    'The intervals that gundb.expect_contact has set. since: when the first was set for the name.';
SELECT pg_catalog.pg_extension_config_dump('gundb.expected_contact', '');

CREATE FUNCTION gundb.expect_contact(name text, within interval) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_expect_contact';
COMMENT ON FUNCTION gundb.expect_contact(text, interval) IS
    'Sets how long a site may be silent before gundb.health warns. name: a peer, a site that connects to this one, or '
    'one that gundb.invite has invited. within: from a second to a hundred years. NULL restores the default: 5 minutes '
    'for a PostgreSQL site that lacks events, 30 days by courier, else a day; and a minute for a peer that this site '
    'fails to reach.';

ALTER TABLE gundb.peer_state ADD COLUMN is_gap boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN gundb.peer_state.is_gap IS
    'Whether last_error is a refusal for lack of an earlier event, which may still arrive.';

CREATE FUNCTION gundb.sync_obstacle(peer text) RETURNS text
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_sync_obstacle';
COMMENT ON FUNCTION gundb.sync_obstacle(text) IS
    'Returns the reason why this site lacks events of a peer that has no more to send, or NULL. For roles that may '
    'call gundb.session_greet.';
