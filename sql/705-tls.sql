-- --------------------------------------------------------------------------------------------------------------------
-- Functions by which gundb run speaks TLS with a peer, while the key stays in the database
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.session_handshake(peer text, client_hello bytea, OUT offer bytea, OUT hello bytea, OUT key bytea)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_handshake';
COMMENT ON FUNCTION gundb.session_handshake(text, bytea) IS
    'Like gundb.session_offer, for a caller that speaks TLS. offer: the first call to the peer. hello: this site''s '
    'hello, to be sent inside TLS. key: the public key for the handshake. The peer''s hello goes to '
    'gundb.session_accept, which returns NULL after a TLS handshake. For roles that may call gundb.session_greet.';

CREATE FUNCTION gundb.session_sign(content bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_sign';
COMMENT ON FUNCTION gundb.session_sign(bytea) IS
    'Signs the content of a TLS client''s CertificateVerify message, once after each gundb.session_handshake. Fails '
    'with 55000 without a handshake, and with 22023 for any other content.';
