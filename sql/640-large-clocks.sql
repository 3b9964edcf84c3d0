-- ====================================================================================================================
-- gundb: clocks that are stored as differences, so that a delivery does not write a large one whole
-- ====================================================================================================================

ALTER TABLE gundb.epoch ADD COLUMN base bigint;
COMMENT ON COLUMN gundb.epoch.base IS
    'Number of the earlier epoch of the run to whose clock this row''s clock adds; NULL if the clock is whole.';

ALTER TABLE gundb.peer_state ADD COLUMN holds_digest uuid, ADD COLUMN holds_more gundb.clock;
COMMENT ON COLUMN gundb.peer_state.holds_digest IS 'Tree digest of holds, if that is large.';
COMMENT ON COLUMN gundb.peer_state.holds_more IS 'Entries that the peer has beyond a large holds.';
