-- ====================================================================================================================
-- gundb: the places from which the history of a late or contested row is read
-- ====================================================================================================================

ALTER TABLE gundb.table_late ADD lacks gundb.clock;
COMMENT ON COLUMN gundb.table_late.lacks IS
    'For a row that was locked, the event in each lane from which on it lacks all. NULL if it may lack any.';

ALTER TABLE gundb.contested ADD since gundb.hlc;
COMMENT ON COLUMN gundb.contested.since IS
    'Of two events that are in conflict, the later one is not before this stamp. NULL if it may be any.';
