-- ====================================================================================================================
-- gundb: peers
--
-- The configuration of peers is part of dumps. Passwords and the state of peers are not.
-- ====================================================================================================================

CREATE TABLE gundb.peer (
    name          text        PRIMARY KEY,
    url           text        NOT NULL,
    push          text[]      NOT NULL,
    pull          text[]      NOT NULL,
    accept        text        NOT NULL CHECK (accept IN ('own', 'any')),
    options       jsonb       NOT NULL,
    paused_since  timestamptz,
    paused_reason text,
    added         timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.peer IS
    'Peers that this site dials. gundb.add_peer, gundb.alter_peer and gundb.drop_peer change it; for reading there is '
    'gundb.peer_status.';
SELECT pg_catalog.pg_extension_config_dump('gundb.peer', '');

CREATE TABLE gundb.peer_grant (
    role    name        PRIMARY KEY,
    push    text[]      NOT NULL,
    pull    text[]      NOT NULL,
    accept  text        NOT NULL CHECK (accept IN ('own', 'any')),
    granted timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.peer_grant IS
    'Roles as which other sites may connect, and which streams they may send (push) and get (pull). gundb.grant_peer '
    'writes it. Roles are stored by name, so that a dump can be restored before they exist. Each one also has EXECUTE '
    'on gundb.session_hello, so that PostgreSQL refuses to drop it before gundb.revoke_peer.';
SELECT pg_catalog.pg_extension_config_dump('gundb.peer_grant', '');

-- Passwords are options of a user mapping, since CREATE PUBLICATION ... FOR ALL TABLES would publish a table.
CREATE FOREIGN DATA WRAPPER gundb_peer;
COMMENT ON FOREIGN DATA WRAPPER gundb_peer IS 'Used only by the server gundb_peers. It has no foreign tables.';
CREATE SERVER gundb_peers FOREIGN DATA WRAPPER gundb_peer;
COMMENT ON SERVER gundb_peers IS
    'Its user mapping has the passwords of this site''s peers, which gundb.set_peer_secret sets. Publications and '
    'pg_dump leave them out.';

CREATE TABLE gundb.peering (
    began timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.peering IS
    'Has a row once this site has, or ever had, a peer: other sites may then have its events.';
SELECT pg_catalog.pg_extension_config_dump('gundb.peering', '');

-- Not dumped, since a restored dump is in another place.
CREATE TABLE gundb.place (
    is_one      boolean     PRIMARY KEY DEFAULT true CHECK (is_one),
    system      bigint      NOT NULL,
    timeline    integer     NOT NULL,
    database    oid         NOT NULL,
    directory   text,
    host        text,
    is_verified boolean     NOT NULL,
    held_by     text,
    since       timestamptz NOT NULL DEFAULT now(),
    first_timeline  integer,
    first_directory text
);
COMMENT ON TABLE gundb.place IS
    'Where this database was when it last exchanged events. If it is somewhere else now, it was restored, copied or '
    'promoted, and first asks its peers whether the original is still running.';
COMMENT ON COLUMN gundb.place.is_verified IS 'False if no peer could say whether the original is still running.';
COMMENT ON COLUMN gundb.place.first_timeline IS 'The timeline before the promotions that have lost nothing.';
COMMENT ON COLUMN gundb.place.held_by IS
    'Peer that has an open session with another copy of this site, or that copy itself if it is a database of this '
    'server. While this is set, nothing is exchanged.';

CREATE TABLE gundb.definer (
    site  uuid        PRIMARY KEY,
    since timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.definer IS
    'Sites whose definitions of streams and event types apply here, since they came from a peer with accept = any. '
    'Those of other sites are listed in gundb.definition, but not applied.';
SELECT pg_catalog.pg_extension_config_dump('gundb.definer', '');

CREATE TABLE gundb.left_stream (
    name        text        PRIMARY KEY,
    since       timestamptz NOT NULL DEFAULT now(),
    declared_by uuid
);
COMMENT ON TABLE gundb.left_stream IS
    'Streams that are not taken from peers until gundb.create_stream creates them here. They were dropped or '
    'detached, or were declared only by a site whose definitions do not apply here.';
COMMENT ON COLUMN gundb.left_stream.declared_by IS
    'Site that has declared the stream; NULL if the stream was dropped or detached here.';
SELECT pg_catalog.pg_extension_config_dump('gundb.left_stream', '');

CREATE TABLE gundb.adoption (
    name    text        PRIMARY KEY,
    problem text        NOT NULL,
    since   timestamptz NOT NULL DEFAULT now(),
    tries   integer     NOT NULL DEFAULT 1,
    made    name
);
COMMENT ON TABLE gundb.adoption IS
    'Streams of peers that could not get a table of their name in gundb.stream_schema, and why. gundb.health reports '
    'them.';
COMMENT ON COLUMN gundb.adoption.made IS 'Name of the table that was created instead; NULL if there is none.';
SELECT pg_catalog.pg_extension_config_dump('gundb.adoption', '');

CREATE TABLE gundb.known_links (
    is_one boolean PRIMARY KEY DEFAULT true CHECK (is_one),
    known  bytea
);
COMMENT ON TABLE gundb.known_links IS 'Not used. Exists so that dumps of version 0.2 can be restored.';
SELECT pg_catalog.pg_extension_config_dump('gundb.known_links', '');

CREATE TABLE gundb.inbox (
    peer    text        NOT NULL,
    site    uuid        NOT NULL,
    run     bigint      NOT NULL,
    number  bigint      NOT NULL,
    part    bigint      NOT NULL,
    is_last boolean     NOT NULL,
    bundle  bytea       NOT NULL,
    since   timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (peer, site, run, number, part)
);
ALTER TABLE gundb.inbox ALTER COLUMN bundle SET STORAGE EXTERNAL;
COMMENT ON TABLE gundb.inbox IS
    'Received data that cannot be applied yet: parts of transactions that are larger than a bundle, and bundles that '
    'were imported before those on which they build (part = -1). peer: who sent it; empty for imported bundles, /own '
    'for what couriers brought from peers with accept = own, /staged for parts of transactions in gundb.staged.';
SELECT pg_catalog.pg_extension_config_dump('gundb.inbox', '');

CREATE FUNCTION gundb.pending_rows()
    RETURNS TABLE (kind text, view regclass, key text, dot gundb.dot, reason text, sqlstate text, since timestamptz, tries integer)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_pending_rows';
COMMENT ON FUNCTION gundb.pending_rows() IS 'Returns the rows of gundb.pending that the caller may see.';

CREATE FUNCTION gundb.pending_events()
    RETURNS TABLE (kind text, view regclass, key text, dot gundb.dot, reason text, sqlstate text, since timestamptz, tries integer, id uuid)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_pending_events';
COMMENT ON FUNCTION gundb.pending_events() IS 'Like gundb.pending_rows, with the ids of events that are not stored yet.';

CREATE VIEW gundb.pending WITH (security_barrier) AS
    SELECT p.kind, p.view, p.key, p.dot, p.reason, p.sqlstate, p.since, p.tries,
           (SELECT pg_catalog.jsonb_object_agg(gundb.stream_id(t.name), t.name) FROM gundb.stream_table t)
               ->> gundb.stream_of(p.dot)::text AS event_stream,
           CASE WHEN p.view IS NULL THEN p.id ELSE gundb.id_of(p.dot) END AS event_id, gundb.author_of(p.dot) AS event_site
      FROM gundb.pending_events() p;
COMMENT ON VIEW gundb.pending IS
    'Events that wait or were refused, and why. Members of pg_monitor and the extension''s owner see all of them, '
    'others those of their own views. gundb.retry_pending() tries again; gundb.accept_pending() accepts events from '
    'the future.';

-- Unlogged: a crash empties it, and a standby cannot read it.
CREATE UNLOGGED TABLE gundb.peer_state (
    name            text NOT NULL,
    role            text NOT NULL,
    site            uuid,
    run             bigint,
    site_name       text,
    software        text,
    state           text NOT NULL,
    since           timestamptz NOT NULL DEFAULT now(),
    last_contact    timestamptz,
    last_error      text,
    last_error_at   timestamptz,
    events_sent     bigint NOT NULL DEFAULT 0,
    bytes_sent      bigint NOT NULL DEFAULT 0,
    events_received bigint NOT NULL DEFAULT 0,
    bytes_received  bigint NOT NULL DEFAULT 0,
    round_trip_ms   double precision,
    skew_ms         bigint,
    holds           gundb.clock,
    synced          timestamptz,
    pid             integer,
    lost            timestamptz,
    their_push      text[],
    their_pull      text[],
    their_accept    text,
    offences        integer NOT NULL DEFAULT 0,
    offended        boolean NOT NULL DEFAULT false,
    paused_since    timestamptz,
    paused_reason   text,
    PRIMARY KEY (name, role)
) WITH (fillfactor = 50);
COMMENT ON TABLE gundb.peer_state IS
    'State of each peer, updated about once a second. Peers that this site dials, or that gundb run serves, are '
    'stored by name with an empty role; peers that connect to this site by their site''s UUID and their role. To '
    'read it, query gundb.peer_status.';
COMMENT ON COLUMN gundb.peer_state.holds IS 'Clock of what the peer has, as it last said.';
COMMENT ON COLUMN gundb.peer_state.synced IS 'When there was last nothing left to send or receive.';
COMMENT ON COLUMN gundb.peer_state.pid IS 'Process that serves the peer or dials it.';
COMMENT ON COLUMN gundb.peer_state.lost IS
    'When the last session with a peer that this site dials ended; NULL during a session.';
COMMENT ON COLUMN gundb.peer_state.their_push IS 'Streams that the peer sends, as it last said.';
COMMENT ON COLUMN gundb.peer_state.their_pull IS 'Streams that the peer takes, as it last said.';
COMMENT ON COLUMN gundb.peer_state.their_accept IS 'Whose events the peer takes, as it last said.';
COMMENT ON COLUMN gundb.peer_state.offences IS
    'Number of consecutive sessions in which a peer that connects to this site sent invalid data. After several it is '
    'paused (paused_since, paused_reason).';
COMMENT ON COLUMN gundb.peer_state.offended IS 'Whether the peer sent invalid data in the last session.';

-- Unlogged: gundb.compare fetches a result at once.
CREATE UNLOGGED TABLE gundb.comparison (
    token   bigint      PRIMARY KEY,
    made    timestamptz NOT NULL DEFAULT now(),
    problem text,
    report  jsonb
);
COMMENT ON TABLE gundb.comparison IS
    'Results of comparisons with peers, on their way from the worker to gundb.compare.';

-- --------------------------------------------------------------------------------------------------------------------
-- Adding and changing peers
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.add_peer(
    name text, url text, push text[] DEFAULT '{*}', pull text[] DEFAULT '{*}', accept text DEFAULT 'any',
    options jsonb DEFAULT '{}'
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_add_peer';
COMMENT ON FUNCTION gundb.add_peer(text, text, text[], text[], text, jsonb) IS
    'Adds a peer: another site with which this one exchanges events from now on, both ways over one connection that '
    'this site opens. url: postgres://user@host/database with libpq''s parameters, but without a password (see '
    'gundb.set_peer_secret, or use passfile=). URLs that begin with grpc, file or exec need gundb run. push: which '
    'streams to send; pull: which to get. Both are lists of patterns: * stands for any text, a leading ! excludes, '
    'and the last pattern that matches decides. The system stream is always exchanged. accept: any takes all events '
    'that the peer sends, own only those that it wrote itself. options: see "Replication" in the manual.';

CREATE FUNCTION gundb.alter_peer(
    name text, url text DEFAULT NULL, push text[] DEFAULT NULL, pull text[] DEFAULT NULL, accept text DEFAULT NULL,
    options jsonb DEFAULT NULL
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_alter_peer';
COMMENT ON FUNCTION gundb.alter_peer(text, text, text[], text[], text, jsonb) IS
    'Changes a peer. Arguments are as for gundb.add_peer; what is NULL stays as it is. The connection is opened '
    'again.';

CREATE FUNCTION gundb.drop_peer(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_drop_peer';
COMMENT ON FUNCTION gundb.drop_peer(text) IS
    'Removes a peer and its password. Events that came from it stay. Also removes the row of gundb.peer_status of a '
    'site that used to connect to this one.';

CREATE FUNCTION gundb.pause_peer(name text, reason text DEFAULT NULL) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_pause_peer';
COMMENT ON FUNCTION gundb.pause_peer(text, text) IS
    'Stops the exchange with a peer until gundb.resume_peer is called. Nothing is queued meanwhile; the peer catches '
    'up afterwards. reason: shown in gundb.peer_status.';

CREATE FUNCTION gundb.resume_peer(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_resume_peer';
COMMENT ON FUNCTION gundb.resume_peer(text) IS
    'Resumes the exchange with a peer that was paused, by hand or because it sent invalid data. For a peer that '
    'connects to this site, name is the name of its site.';

CREATE FUNCTION gundb.set_peer_secret(name text, secret text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_set_peer_secret';
COMMENT ON FUNCTION gundb.set_peer_secret(text, text) IS
    'Sets the password for connecting to a peer; NULL removes it. Only superusers and the extension''s owner can read '
    'it, and publications and pg_dump leave it out. With log_statement or log_min_duration_statement on, the '
    'server''s log would contain it: turn them off in the session first, or use passfile= in the URL.';

CREATE FUNCTION gundb.sync_now(name text, timeout interval DEFAULT '10 s') RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_sync_now';
COMMENT ON FUNCTION gundb.sync_now(text, interval) IS
    'Connects to a peer at once, and waits until nothing is left to send or receive, and none of the exchanged events '
    'waits in gundb.pending for its stream, table or time: here, or at a peer that this site dials. Returns false on a '
    'timeout, or at once if retrying cannot help, as with a wrong password; a warning gives the reason. For peers that '
    'this site dials or that gundb run serves. Not in a transaction that has appended, since its events are not '
    'visible to others yet.';

CREATE FUNCTION gundb.grant_peer(
    role name, push text[] DEFAULT '{*}', pull text[] DEFAULT '{*}', accept text DEFAULT 'own'
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_grant_peer';
COMMENT ON FUNCTION gundb.grant_peer(name, text[], text[], text) IS
    'Lets other sites connect as a role. push: which streams they may send; pull: which they may get; both as for '
    'gundb.add_peer. accept: own takes only events that the connecting site wrote itself, and does not apply its '
    'definitions; any also takes events that it passes on, and applies its definitions. The role needs no privileges '
    'on tables. Streams with row-level security that applies to the role are not exchanged. Calling it again changes '
    'the grant.';

CREATE FUNCTION gundb.revoke_peer(role name) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revoke_peer';
COMMENT ON FUNCTION gundb.revoke_peer(name) IS
    'Takes back what gundb.grant_peer has granted. Open sessions end at their next call.';

CREATE FUNCTION gundb.new_identity(name text) RETURNS uuid
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_new_identity';
COMMENT ON FUNCTION gundb.new_identity(text) IS
    'Turns a copy of a database into a site of its own, and returns its new UUID. name: the new site''s name. Applies '
    'to events appended after the commit; existing events keep their site. Blocks all appends until then.';

CREATE FUNCTION gundb.take_over() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_take_over';
COMMENT ON FUNCTION gundb.take_over() IS
    'Lets a restored, copied or promoted database continue as its site, even if another copy of the site may be '
    'running. Stop that one first: events of both would reach all sites.';

CREATE FUNCTION gundb.announce_promotion(lossless boolean DEFAULT NULL) RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_announce_promotion';
COMMENT ON FUNCTION gundb.announce_promotion(boolean) IS
    'Says, at a standby that is promoted within ten minutes, that its primary will never write again. All databases of '
    'the server then go on as their sites without asking peers. lossless: the standby has all commits, so no keys are '
    'skipped, and rights of a bcounter stay. NULL means: if the primary has shut down cleanly within a minute, and '
    'has streamed its last record here. Returns that result. Error 55000 at a primary; needs the right to call '
    'pg_promote().';

CREATE FUNCTION gundb.standing(OUT state text, OUT peer text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_standing';
COMMENT ON FUNCTION gundb.standing() IS
    'Returns whether this database exchanges events as its site. settled: it does. unverified: it does, but no peer '
    'could say whether the original of this copy is still running. asking: it was restored, copied or promoted, and '
    'is asking its peers whether the original is still running. held: the original is running, according to peer, and '
    'nothing is exchanged. gundb.health reports it.';

-- --------------------------------------------------------------------------------------------------------------------
-- Sessions: functions that the other site calls (docs/protocol.md)
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.session_hello(hello bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_hello';
COMMENT ON FUNCTION gundb.session_hello(bytea) IS
    'Starts a session, and ends the previous one: takes the hello of the site that connects and returns this site''s. '
    'Part of the protocol between sites ("Protocol" in the manual). Error 42501 for roles without gundb.grant_peer, before '
    'anything is read.';
CREATE FUNCTION gundb.session_push(bundle bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_push';
COMMENT ON FUNCTION gundb.session_push(bytea) IS
    'Takes a bundle and returns a receipt, which says what became of it. Needs a session that gundb.session_hello has '
    'started.';
CREATE FUNCTION gundb.session_pull(receipt bytea DEFAULT NULL) RETURNS bytea
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_pull';
COMMENT ON FUNCTION gundb.session_pull(bytea) IS
    'Returns the next bundle, or NULL if there is nothing to send now. receipt: the receipt for the previous bundle, '
    'if there was one. Needs a session that gundb.session_hello has started.';

CREATE FUNCTION gundb.session_compare(question bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_compare';
COMMENT ON FUNCTION gundb.session_compare(bytea) IS
    'Answers gundb.compare of another site: what this site has, or its digests at certain clocks. Needs a session '
    'that gundb.session_hello has started.';

CREATE FUNCTION gundb.session_other_run(question bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_other_run';
COMMENT ON FUNCTION gundb.session_other_run(bytea) IS
    'Tells a site whether another run of it has an open session here. A restored copy asks this before '
    'gundb.session_hello. For the same roles, and for those of invited sites.';

-- --------------------------------------------------------------------------------------------------------------------
-- Functions that gundb run calls, for peers whose URLs the worker does not dial
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.served_peers()
    RETURNS TABLE (name text, url text, push text[], pull text[], accept text, options jsonb)
    LANGUAGE sql STABLE SECURITY DEFINER PARALLEL SAFE
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT p.name, p.url, p.push, p.pull, p.accept, p.options
      FROM gundb.peer p
     WHERE p.paused_since IS NULL AND p.url NOT LIKE 'postgres%' AND current_setting('gundb.dial_peers') = 'on'
     ORDER BY p.name
$$;
COMMENT ON FUNCTION gundb.served_peers() IS
    'Returns the peers that gundb run has to serve now: those that are not paused and whose URLs the worker does not '
    'dial. NOTIFY on gundb with the payload "peers" says that they may have changed, and with "sync" that a session '
    'waits in gundb.sync_now.';
CREATE FUNCTION gundb.session_greet(peer text) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_greet';
COMMENT ON FUNCTION gundb.session_greet(text) IS 'Old name of gundb.session_start.';
CREATE FUNCTION gundb.note_peer(
    peer text, state text DEFAULT NULL, error text DEFAULT NULL, synced boolean DEFAULT false,
    bytes_sent bigint DEFAULT 0, bytes_received bigint DEFAULT 0, round_trip_ms double precision DEFAULT NULL,
    hello bytea DEFAULT NULL
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_note_peer';
COMMENT ON FUNCTION gundb.note_peer(text, text, text, boolean, bigint, bigint, double precision, bytea) IS
    'Old name of gundb.report_peer_status.';
CREATE FUNCTION gundb.known_streams() RETURNS SETOF text
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'gundb_known_streams';
COMMENT ON FUNCTION gundb.known_streams() IS
    'Returns the names of all streams that exist here or that any site has declared.';
CREATE FUNCTION gundb.courier_export(peer text, hello bytea, since gundb.clock, bundle_bytes bigint) RETURNS SETOF bytea
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_courier_export';
COMMENT ON FUNCTION gundb.courier_export(text, bytea, gundb.clock, bigint) IS
    'Returns the next bundles for a courier to a peer: a few megabytes, or none. hello: the peer''s last hello, or '
    'NULL if there was none. since: the clock that the peer will have once everything on its way has arrived. '
    'bundle_bytes: approximate size of a bundle before compression.';
CREATE FUNCTION gundb.courier_import(
    peer text, bundle bytea, OUT new bigint, OUT known bigint, OUT pending bigint, OUT refused bigint, OUT reason text
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_import';
COMMENT ON FUNCTION gundb.courier_import(text, bytea) IS
    'Imports a bundle that a courier has brought from a peer. Returns how many of its events were new, already known, '
    'or wait (pending), how many transactions were refused, and why the first of them was. A bundle that comes too '
    'early is kept, as by gundb.import_bundle.';

CREATE FUNCTION gundb.grant_daemon(role name) RETURNS void
    LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF role IS NULL THEN
        RAISE EXCEPTION 'argument "role" must not be null' USING ERRCODE = '22004';
    END IF;
    EXECUTE format(
        'GRANT EXECUTE ON FUNCTION gundb.served_peers(), gundb.session_greet(text),
             gundb.note_peer(text, text, text, boolean, bigint, bigint, double precision, bytea), gundb.known_streams(),
             gundb.courier_export(text, bytea, gundb.clock, bigint), gundb.courier_import(text, bytea)
         TO %I', role);
END
$$;
COMMENT ON FUNCTION gundb.grant_daemon(name) IS 'Old name of gundb.grant_gateway.';

-- --------------------------------------------------------------------------------------------------------------------
-- Bundles that are carried by other means
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.export_bundle(streams text[] DEFAULT NULL, since gundb.clock DEFAULT '{}') RETURNS SETOF bytea
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_export_bundle';
COMMENT ON FUNCTION gundb.export_bundle(text[], gundb.clock) IS
    'Returns events as bundles, to be carried to another site by any means and imported there by gundb.import_bundle. '
    'streams: names of streams; by default all. since: leave out what this clock covers, for instance the other '
    'site''s gundb.site_clock(). Definitions of streams and event types are always included.';
CREATE FUNCTION gundb.import_bundle(bundle bytea, OUT new bigint, OUT known bigint, OUT pending bigint)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_import_bundle';
COMMENT ON FUNCTION gundb.import_bundle(bytea) IS
    'Imports a bundle, whichever sites its events are from. Returns how many events were new, already known, or wait '
    '(pending). If a bundle on which it builds is missing, it is kept, and applied after that one. If it is not a '
    'valid bundle, raises error 22P03 and imports nothing.';
CREATE FUNCTION gundb.inspect_bundle(bundle bytea) RETURNS jsonb
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_inspect_bundle';
COMMENT ON FUNCTION gundb.inspect_bundle(bytea) IS
    'Returns a description of a bundle without importing it: its sender, the events on which it builds, and its '
    'transactions and events by stream.';

-- --------------------------------------------------------------------------------------------------------------------
-- Monitoring
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.wait_for(clock gundb.clock, peer text DEFAULT NULL, timeout interval DEFAULT '10 s') RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_wait_for';
COMMENT ON FUNCTION gundb.wait_for(gundb.clock, text, interval) IS
    'Waits until this site has all events that a clock covers, and its views show them. With peer: until that peer '
    'has received those of them that are sent to it. Returns false on a timeout. At READ COMMITTED the next statement '
    'sees the events. A PostgreSQL site that crashes can lose events that it has just received, and then gets them '
    'again; gundb.wait_for_flush rules that out. Not in a transaction that has appended.';

CREATE FUNCTION gundb.compare(peer text, timeout interval DEFAULT '10 s')
    RETURNS TABLE (kind text, name text, result text, differs_at gundb.dot, common bigint, only_here bigint, only_there bigint,
                   first_only_here gundb.dot, first_only_there gundb.dot, digest_here uuid, digest_there uuid, detail text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'gundb_compare';
COMMENT ON FUNCTION gundb.compare(text, interval) IS
    'Compares this site with a connected peer that it dials. Returns a row for each stream (kind stream), and for '
    'each view of an exchanged stream, whose definitions are compared (kind view). result: equal, differs, only here, '
    'only there, not exchanged, or dropped if one site has dropped events that the other holds. '
    'Only events that both sites have are compared: common is their number, digest_here '
    'and digest_there are their hashes. only_here and only_there count the others, such as those on their way; '
    'first_only_here and first_only_there are the first of them. differs_at: the first event that is different there, '
    'or that one site has lost.';

CREATE FUNCTION gundb.peer_states() RETURNS SETOF gundb.peer_state
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.peer_states() IS
    'Returns the rows of gundb.peer_state; none on a standby. Error 55P03, with the pid, while another session locks '
    'it.';

CREATE FUNCTION gundb.known_peers()
    RETURNS TABLE (peer text, role name, url text, push text[], pull text[], accept text, paused_since timestamptz,
                   paused_reason text, added timestamptz, state_name text, state_role text, site uuid, site_name text,
                   software text, state text, since timestamptz, lost timestamptz, last_contact timestamptz, last_error text,
                   last_error_at timestamptz, events_sent bigint, bytes_sent bigint, events_received bigint,
                   bytes_received bigint, round_trip_ms double precision, skew_ms bigint, pid integer, problem text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_known_peers';
COMMENT ON FUNCTION gundb.known_peers() IS
    'Returns the peers that this site dials and the roles as which others connect, with the state of each. problem: '
    'why the state is NULL, which is so while another session locks one of gundb''s tables.';

CREATE FUNCTION gundb.peer_lag()
    RETURNS TABLE (name text, role text, site uuid, missing bigint, oldest gundb.hlc, behind bigint)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_peer_lag';
COMMENT ON FUNCTION gundb.peer_lag() IS
    'Returns, for each peer and each site that wrote events, how many of these the peer lacks (missing), the '
    'timestamp of the first one (oldest), and how many this site lacks that the peer has (behind).';

CREATE FUNCTION gundb.lag_figures()
    RETURNS TABLE (name text, role text, site uuid, missing bigint, oldest gundb.hlc, behind bigint, problem text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_lag_figures';
COMMENT ON FUNCTION gundb.lag_figures() IS
    'Returns the same as gundb.peer_lag, but while another session locks a table, figures are NULL and problem says '
    'which session. A row without a name applies to all peers.';

CREATE FUNCTION gundb.name_if_known(site uuid) RETURNS text
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_name_if_known';
COMMENT ON FUNCTION gundb.name_if_known(uuid) IS
    'Returns the name of a site; NULL if it has none, or while another session locks gundb.definition.';

CREATE VIEW gundb.lag AS
    SELECT coalesce(p.site_name, l.name) AS peer, l.site, gundb.name_if_known(l.site) AS site_name,
           l.missing AS events, pg_catalog.clock_timestamp() - l.oldest::timestamptz AS age, l.behind, l.problem
      FROM gundb.lag_figures() l
      LEFT JOIN gundb.known_peers() p ON p.state_name = l.name AND p.state_role = l.role AND l.role <> '';
COMMENT ON VIEW gundb.lag IS 'How many events each peer lacks, by the site that wrote them.';

CREATE VIEW gundb.peer_status AS
    WITH lag AS MATERIALIZED (
        SELECT l.name, l.role, pg_catalog.sum(l.missing)::bigint AS missing, pg_catalog.min(l.oldest) AS oldest,
               pg_catalog.sum(l.behind)::bigint AS behind, pg_catalog.min(l.problem) AS problem
          FROM gundb.lag_figures() l GROUP BY l.name, l.role
    ), known AS (
        SELECT k.*, k.url NOT LIKE 'postgres%' AS is_elsewhere,
               k.url IS NOT NULL AND pg_catalog.current_setting('gundb.dial_peers', true) = 'off' AS is_off,
               EXISTS (SELECT FROM pg_catalog.pg_stat_get_activity(NULL) a WHERE a.pid = k.pid) AS is_served
          FROM gundb.known_peers() k
    )
    SELECT coalesce(k.peer, k.site_name) AS peer, k.role, k.site, k.url,
           CASE WHEN k.paused_since IS NOT NULL OR k.is_off THEN 'paused'
                WHEN k.problem IS NOT NULL THEN 'unknown'
                WHEN k.pid IS NOT NULL AND NOT k.is_served THEN 'gone'
                ELSE coalesce(k.state, 'new') END AS state,
           coalesce(k.paused_since, k.lost, k.since, k.added) AS since,
           k.last_contact,
           CASE WHEN k.paused_since IS NOT NULL THEN coalesce(k.paused_reason, k.last_error)
                WHEN k.is_off THEN 'gundb.dial_peers is off'
                WHEN k.problem IS NOT NULL THEN NULL
                WHEN k.is_elsewhere AND k.state IS NULL THEN 'the server does not dial URLs of this kind: start gundb run'
                WHEN k.is_elsewhere AND NOT k.is_served THEN 'gundb run, which served this peer, has ended'
                ELSE k.last_error END AS last_error,
           k.last_error_at,
           k.events_sent, k.bytes_sent, k.events_received, k.bytes_received,
           l.missing AS to_send, pg_catalog.clock_timestamp() - l.oldest::timestamptz AS oldest_to_send,
           CASE WHEN k.paused_since IS NULL AND k.is_off IS NOT TRUE THEN l.behind END AS to_receive,
           k.round_trip_ms * interval '1 ms' AS round_trip, k.skew_ms * interval '1 ms' AS skew,
           k.push, k.pull, k.accept, k.software,
           coalesce(k.problem, l.problem, (SELECT a.problem FROM lag a WHERE a.name IS NULL)) AS problem
      FROM known k
      LEFT JOIN lag l ON l.name = k.state_name AND l.role = k.state_role;
COMMENT ON VIEW gundb.peer_status IS
    'Peers and their state: those that this site dials, those that gundb run serves, and those that connect to this '
    'site.';

CREATE FUNCTION gundb.clock_figures(OUT lanes bigint, OUT runs bigint, OUT copies bigint)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_clock_figures';
COMMENT ON FUNCTION gundb.clock_figures() IS 'Old name of gundb.clock_stats.';

-- These tables have no primary key. In a publication FOR ALL TABLES, UPDATE and DELETE would fail without this.
ALTER TABLE gundb.own_run REPLICA IDENTITY FULL;
ALTER TABLE gundb.epoch REPLICA IDENTITY FULL;
ALTER TABLE gundb.epoch_block REPLICA IDENTITY FULL;
ALTER TABLE gundb.span REPLICA IDENTITY FULL;
ALTER TABLE gundb.view_pending REPLICA IDENTITY FULL;
ALTER TABLE gundb.view_late REPLICA IDENTITY FULL;
ALTER TABLE gundb.reverting REPLICA IDENTITY FULL;
ALTER TABLE gundb.peering REPLICA IDENTITY FULL;
