-- ====================================================================================================================
-- gundb: waiting until events are on a disk
-- ====================================================================================================================

CREATE FUNCTION gundb.wait_for_flush(clock gundb.clock, peer text DEFAULT NULL, timeout interval DEFAULT '10 s')
    RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_wait_for_flush';
COMMENT ON FUNCTION gundb.wait_for_flush(gundb.clock, text, interval) IS
    'Like gundb.wait_for, but the events are also on the disk of this site, or of the peer, so that a crash does not '
    'lose them. If that server has synchronous standbys, they are on their disks too. '
    'The peer must be one that this site dials, with gundb 0.4.0 or later. Returns false on a timeout. '
    'Does not wait for a synchronous standby.';
