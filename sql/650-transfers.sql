-- ====================================================================================================================
-- gundb: transfers that outlast a connection
-- ====================================================================================================================

-- Not dumped: after a restore, a transfer begins anew.
CREATE TABLE gundb.transfer (
    peer  text PRIMARY KEY,
    state text NOT NULL
);
COMMENT ON TABLE gundb.transfer IS
    'Unfinished transfers with each peer, as JSON: their progress, and the transactions whose parts are in gundb.inbox. '
    'To read it, query the check transfers of gundb.health.';
