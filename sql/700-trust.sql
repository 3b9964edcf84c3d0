-- ====================================================================================================================
-- gundb: keys, invitations and revocations
--
-- The secret key is an option of the user mapping that has the passwords of peers. Admissions and revocations are
-- events of the system stream.
-- ====================================================================================================================

CREATE TABLE gundb.trust_note (
    name text  PRIMARY KEY,
    note jsonb NOT NULL
);
COMMENT ON TABLE gundb.trust_note IS
    'Public keys of the sites that this one has met (site/...), the site that each peer is (peer/...), and how far '
    'the events of revoked sites were reviewed (review/...). For reading there is gundb.site.';
SELECT pg_catalog.pg_extension_config_dump('gundb.trust_note', '');

-- Not dumped, since a restored dump cannot tell which codes were used or replaced after it.
CREATE TABLE gundb.invitation (
    name        text        PRIMARY KEY,
    key         text        NOT NULL,
    fingerprint text        NOT NULL UNIQUE,
    push        text[]      NOT NULL,
    pull        text[]      NOT NULL,
    accept      text        NOT NULL CHECK (accept IN ('own', 'any')),
    expires     timestamptz NOT NULL,
    role        name
);
COMMENT ON TABLE gundb.invitation IS
    'The last code for each name that gundb.invite has made: the public half of its one-time key, its terms, its date, '
    'and the role that was made for it. Nobody can join with what stands here.';

CREATE FUNCTION gundb.invite(
    name text, address text DEFAULT NULL, push text[] DEFAULT NULL, pull text[] DEFAULT NULL,
    accept text DEFAULT NULL, valid interval DEFAULT NULL
)
    RETURNS text
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_invite';
COMMENT ON FUNCTION gundb.invite(text, text, text[], text[], text, interval) IS
    'Returns a secret code with which one device joins, once. It replaces earlier codes for the name. address: how '
    'the device reaches this site; by default gundb.address. For a postgres URL without a user, creates the role '
    'gundb_NAME. For a file or exec URL, adds the peer. Without any, the code is for a site that is a peer already. '
    'push: which streams the device may send; pull: which it may get; accept: as for gundb.grant_peer. By '
    'default a new device exchanges all streams with accept = own, and a site that is invited again keeps its rights. '
    'valid: by default a day, for a courier 90 days.';

CREATE FUNCTION gundb.join(code text, address text DEFAULT NULL) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_join';
COMMENT ON FUNCTION gundb.join(text, text) IS
    'Joins the site that made a code: adds it as a peer, and asks it for admission with the next exchange. address: '
    'replaces the one in the code. With this site''s recovery code, restores its key. With a code that this site has '
    'made for its own name, changes its key. With log_statement or log_min_duration_statement on, the server''s log '
    'would contain the code: turn them off in the session first.';

CREATE FUNCTION gundb.recovery_code() RETURNS text
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_recovery_code';
COMMENT ON FUNCTION gundb.recovery_code() IS
    'Returns this site''s secret key as a code, for the safe. After a restore from pg_dump, gundb.join takes it. '
    'Whoever has it can be this site.';

CREATE FUNCTION gundb.site_key() RETURNS text
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_site_key';
COMMENT ON FUNCTION gundb.site_key() IS
    'Returns this site''s public key, for the option key of a peer at another site.';

CREATE FUNCTION gundb.known_sites() RETURNS TABLE (site uuid, name text, fingerprint text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_known_sites';
COMMENT ON FUNCTION gundb.known_sites() IS
    'Returns the sites that have a name or a key here, for gundb.site.';

CREATE FUNCTION gundb.revoke_site(name text, undo boolean DEFAULT false) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revoke_site';
COMMENT ON FUNCTION gundb.revoke_site(text, boolean) IS
    'Shuts a site out wherever the word arrives, and reverts its events that reach this site afterwards. name: its '
    'name or UUID. A name also withdraws the code that is open for it. undo: takes this site''s revocation back, with '
    'its reverts.';

CREATE FUNCTION gundb.revocations()
    RETURNS TABLE (site uuid, name text, revoked_by text, revoked gundb.hlc, counts boolean, not_heard text[])
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revocations';
COMMENT ON FUNCTION gundb.revocations() IS
    'Returns the rows of gundb.revocation.';

CREATE VIEW gundb.revocation AS
    SELECT r.site, r.name, r.revoked_by, r.revoked::timestamptz AS revoked, r.counts, r.not_heard FROM gundb.revocations() r;
COMMENT ON VIEW gundb.revocation IS 'Revoked sites, and the sites that have not heard of it yet.';
COMMENT ON COLUMN gundb.revocation.site IS 'UUID of the revoked site.';
COMMENT ON COLUMN gundb.revocation.name IS 'Its name.';
COMMENT ON COLUMN gundb.revocation.revoked_by IS 'Site at which it was revoked.';
COMMENT ON COLUMN gundb.revocation.revoked IS 'When it was revoked.';
COMMENT ON COLUMN gundb.revocation.counts IS
    'Whether this site refuses it. If not, the word came by no link with accept = any; gundb.revoke_site makes it count.';
COMMENT ON COLUMN gundb.revocation.not_heard IS 'Sites that have not said that they refuse it.';

CREATE FUNCTION gundb.revoked_events(name text)
    RETURNS TABLE (stream text, id uuid, hlc gundb.hlc, type text, key text, data jsonb, reverted boolean)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revoked_events';
COMMENT ON FUNCTION gundb.revoked_events(text) IS
    'Returns the events of a revoked site that its revocation does not name: those that had not arrived when it was '
    'revoked. Their times are by that site''s clock.';

CREATE FUNCTION gundb.restore_revoked(name text, before timestamptz DEFAULT NULL, ids uuid[] DEFAULT NULL)
    RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_restore_revoked';
COMMENT ON FUNCTION gundb.restore_revoked(text, timestamptz, uuid[]) IS
    'Takes back the reverts of gundb.revoked_events, and returns their number. before: only for events with an '
    'earlier time. ids: only for these events.';

CREATE FUNCTION gundb.judge_keys(OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_keys';
COMMENT ON FUNCTION gundb.judge_keys() IS
    'Part of gundb.health: runs the check keys.';

CREATE FUNCTION gundb.export_sealed_bundle(receiver text, streams text[] DEFAULT NULL, since gundb.clock DEFAULT '{}')
    RETURNS SETOF bytea
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_export_sealed_bundle';
COMMENT ON FUNCTION gundb.export_sealed_bundle(text, text[], gundb.clock) IS
    'Like gundb.export_bundle, but only the receiver and this site can read the bundles. receiver: the name of a site '
    'whose key is known here, or its gundb.site_key().';

CREATE FUNCTION gundb.import_sealed_bundle(
    sender text, bundle bytea, OUT new bigint, OUT known bigint, OUT pending bigint
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_import_sealed_bundle';
COMMENT ON FUNCTION gundb.import_sealed_bundle(text, bytea) IS
    'Like gundb.import_bundle, but takes only a bundle that the sender has sealed for this site; else error 42501. '
    'sender: the name of a site whose key is known here, or its gundb.site_key().';

-- --------------------------------------------------------------------------------------------------------------------
-- Functions that gundb run calls, so that it never has the key
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.session_offer(peer text) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_offer';
COMMENT ON FUNCTION gundb.session_offer(text) IS
    'Like gundb.session_greet, but the hello is signed. The peer''s answer goes to gundb.session_accept. For roles '
    'that may call gundb.session_greet.';

CREATE FUNCTION gundb.session_accept(hello bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_accept';
COMMENT ON FUNCTION gundb.session_accept(bytea) IS
    'Starts a session with the answer to gundb.session_offer. Returns the secret with which the caller encrypts this '
    'one session; NULL if the peer''s release has no keys.';

CREATE FUNCTION gundb.session_admit(hello bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_admit';
COMMENT ON FUNCTION gundb.session_admit(bytea) IS
    'Like gundb.session_hello, but only for invited sites, on the terms of their codes, whatever the role was '
    'granted.';

CREATE FUNCTION gundb.courier_addressing(peer text, OUT result bytea, OUT state text, OUT denial text)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_addressing';
COMMENT ON FUNCTION gundb.courier_addressing(text) IS
    'Says how parcels go to a peer. result: changes with the keys of both sites. state: awaited if only a hello may '
    'go, withholding if that is because this site has lost events, invited if the peer has not used its code yet. '
    'denial: why nothing can go. For roles that may call gundb.session_greet.';

CREATE FUNCTION gundb.courier_seal(
    peer text, message bytea, OUT result bytea, OUT state text, OUT denial text
)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_seal';
COMMENT ON FUNCTION gundb.courier_seal(text, bytea) IS
    'Returns the parcel for a hello or a bundle, or why there is none (denial). For roles that may call '
    'gundb.session_greet.';

CREATE FUNCTION gundb.courier_open(
    peer text, parcel bytea, OUT result bytea, OUT state text, OUT denial text
)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_open';
COMMENT ON FUNCTION gundb.courier_open(text, bytea) IS
    'Returns the message in a parcel from a peer, or why it is refused (denial); neither for a bundle that must wait '
    'for its sender''s hello. For roles that may call gundb.session_greet.';

CREATE FUNCTION gundb.courier_reopen(
    peer text, parcel bytea, OUT result bytea, OUT state text, OUT denial text
)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_reopen';
COMMENT ON FUNCTION gundb.courier_reopen(text, bytea) IS
    'Returns the message in a parcel that this site has made for a peer. state: current, outdated if it has other '
    'keys than the present ones, foreign if this site cannot open it, or damaged. For roles that may call '
    'gundb.session_greet.';
