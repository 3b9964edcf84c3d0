-- ====================================================================================================================
-- gundb: keys that may have conflicts
--
-- Not dumped: without these notes, conflicts are found from whole streams until the worker has made them again.
-- ====================================================================================================================

-- A key may have several rows, so that nobody waits for another's.
CREATE TABLE gundb.contested (
    relation oid  NOT NULL,
    stream   uuid NOT NULL,
    key      text NOT NULL
);
CREATE INDEX contested_key ON gundb.contested (relation, key);
CREATE INDEX contested_forgotten ON gundb.contested (key);
ALTER TABLE gundb.contested REPLICA IDENTITY FULL, ALTER COLUMN key SET STATISTICS 0;
COMMENT ON TABLE gundb.contested IS
    'Keys of views and tracked tables that got events whose authors had not seen each other''s. Only these can have '
    'conflicts. The worker removes those that are settled.';

CREATE TABLE gundb.contested_search (
    relation oid     NOT NULL,
    view     integer NOT NULL,
    is_done  boolean NOT NULL
);
ALTER TABLE gundb.contested_search REPLICA IDENTITY FULL;
COMMENT ON TABLE gundb.contested_search IS
    'Views and tracked tables whose earlier events are being searched for such keys, or were (is_done). view: the '
    'number of the view''s present states; 0 for a tracked table.';

CREATE FUNCTION gundb.review_conflicts() RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_review_conflicts';
COMMENT ON FUNCTION gundb.review_conflicts() IS
    'Does at once what the worker does every ten minutes: finds the keys that may have conflicts in new, rebuilt and '
    'restored views and tracked tables, and drops settled keys from that list. Returns the number of keys in it. It '
    'also counts the orphans of large tables. It changes only what health knows, and the time that gundb.conflict takes.';
