-- ====================================================================================================================
-- gundb: plainer names for released functions. Each calls the earlier one as the caller, so existing grants apply.
-- ====================================================================================================================

CREATE FUNCTION gundb.remaining(counter gundb.bcounter, replica text DEFAULT NULL) RETURNS numeric
    LANGUAGE sql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$ SELECT * FROM gundb.available(counter, replica) $$;
COMMENT ON FUNCTION gundb.remaining(gundb.bcounter, text) IS
    'Returns how much this site may subtract, or another one (the result of gundb.replica() there), according to this '
    'copy of the value.';

CREATE FUNCTION gundb.clock_stats(OUT lanes bigint, OUT runs bigint, OUT copies bigint)
    LANGUAGE sql STABLE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$ SELECT * FROM gundb.clock_figures() $$;
COMMENT ON FUNCTION gundb.clock_stats() IS
    'Returns the number of lanes and of runs in this site''s clock, and the number of other running copies of this '
    'database (copies): runs of the same site in which another database has appended since this run began, within the '
    'last day, and since a copy last became a site of its own or gundb.take_over() was called here. Error 55P03, with '
    'the pid, while another session locks a stream''s table. Needs EXECUTE on its old name, gundb.clock_figures.';

CREATE FUNCTION gundb.grant_gateway(role name) RETURNS void
    LANGUAGE sql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$ SELECT * FROM gundb.grant_daemon(role) $$;
COMMENT ON FUNCTION gundb.grant_gateway(name) IS
    'Lets a role run gundb run, for peers whose URLs the worker does not dial. The role can then speak to them as this '
    'site, and read all events that are sent to them. REVOKE takes it back. Needs EXECUTE on its old name, '
    'gundb.grant_daemon.';

CREATE FUNCTION gundb.session_start(peer text) RETURNS bytea
    LANGUAGE sql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$ SELECT * FROM gundb.session_greet(peer) $$;
COMMENT ON FUNCTION gundb.session_start(text) IS
    'Returns this site''s hello for a peer that gundb run serves. To start the session, pass the peer''s answer to '
    'gundb.session_hello in the same connection. Which streams are exchanged is set in gundb.peer. Needs EXECUTE on '
    'its old name, gundb.session_greet.';

CREATE FUNCTION gundb.report_peer_status(
    peer text, state text DEFAULT NULL, error text DEFAULT NULL, synced boolean DEFAULT false,
    bytes_sent bigint DEFAULT 0, bytes_received bigint DEFAULT 0, round_trip_ms double precision DEFAULT NULL,
    hello bytea DEFAULT NULL
) RETURNS void
    LANGUAGE sql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$ SELECT * FROM gundb.note_peer(peer, state, error, synced, bytes_sent, bytes_received, round_trip_ms, hello) $$;
COMMENT ON FUNCTION gundb.report_peer_status(text, text, text, boolean, bigint, bigint, double precision, bytea) IS
    'Updates gundb.peer_status for a peer that gundb run serves. Arguments that are NULL change nothing. state: '
    'connecting, connected or waiting; refused only marks the last error as one that needs an operator. synced: '
    'nothing is left to send or receive. hello: the last hello that a courier brought from the peer. Needs EXECUTE on '
    'its old name, gundb.note_peer.';
