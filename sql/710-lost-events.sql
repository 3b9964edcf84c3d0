-- ====================================================================================================================
-- gundb: events of this site that only other sites hold after a restore
--
-- Hellos show them, and gundb.trust_note lists them (lost/..., given-up/...). While there are any, the check keys of gundb.health is
-- CRITICAL, and devices are sent nothing.
-- ====================================================================================================================

CREATE FUNCTION gundb.take_back_events(name text) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_take_back_events';
COMMENT ON FUNCTION gundb.take_back_events(text) IS
    'After a restore, lets a peer bring the events that this site has written and lost, and returns their number. '
    'Only unsigned or destroyed ones need this. They arrive with the next exchange, whatever the peer may send '
    'otherwise. name: its name or UUID. It is believed about what this site wrote, so name only one that is in the '
    'right hands. Error 55000 if it has shown no such events.';

CREATE FUNCTION gundb.give_up_events() RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_give_up_events';
COMMENT ON FUNCTION gundb.give_up_events() IS
    'After a restore, does without the events of this site that peers have shown and that it lacks, and returns their '
    'number. Devices are sent events again, so first repeat the revocations and orders to forget that are lost.';
