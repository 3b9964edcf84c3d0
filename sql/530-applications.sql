-- ====================================================================================================================
-- gundb: overlapping transactions, and the options and rules of tracked tables
-- ====================================================================================================================

ALTER TABLE gundb.contested ADD lost bigint, ADD overlapping text[], ADD is_given_twice boolean;
COMMENT ON COLUMN gundb.contested.lost IS
    'Number of the row''s conflicts other than overlaps. NULL for a view, and until the worker has counted them.';
COMMENT ON COLUMN gundb.contested.overlapping IS 'Columns with open overlaps. An empty text stands for the whole row.';
COMMENT ON COLUMN gundb.contested.is_given_twice IS 'Whether two different rows have got this interleaved key.';

CREATE FUNCTION gundb.transaction_of(dot gundb.dot) RETURNS SETOF gundb.event
    LANGUAGE plpgsql STABLE STRICT PARALLEL UNSAFE ROWS 10
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    history regclass := (SELECT t.relid FROM gundb.stream_table t WHERE gundb.stream_id(t.name) = gundb.stream_of($1));
    author uuid := gundb.site_of($1);
    begun gundb.hlc;
    query text;
BEGIN
    IF history IS NOT NULL THEN
        EXECUTE format('SELECT xact FROM ONLY %s WHERE site = $1 AND lane = $2 AND seq = $3', history)
           INTO begun USING author, gundb.lane_of($1), gundb.seq_of($1);
    END IF;
    SELECT string_agg(format('SELECT site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta
                                FROM ONLY %s WHERE site = $1 AND xact = $2', t.relid::regclass), ' UNION ALL ')
      INTO query FROM gundb.stream_table t
     WHERE t.relid = history
        OR t.name <> 'gundb' AND gundb.stream_id(t.name) IN (
               SELECT s.stream FROM gundb.transaction_span s WHERE s.site = author AND s.xact = begun);
    IF begun IS NOT NULL THEN
        RETURN QUERY EXECUTE query || ' ORDER BY hlc' USING author, begun;
    END IF;
END
$$;
COMMENT ON FUNCTION gundb.transaction_of(gundb.dot) IS
    'Returns the events that were committed together with an event, and that one, as far as this site has them. Reads '
    'all events of their author in these streams, and needs SELECT on the streams'' tables.';

CREATE FUNCTION gundb.table_options("table" regclass) RETURNS jsonb
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_table_options';
COMMENT ON FUNCTION gundb.table_options(regclass) IS
    'Returns the options of gundb.track_schema that hold for a table; NULL if it is not tracked. It leaves out stream, '
    'sequence and history, and shows check only to the table''s owner.';

CREATE TABLE gundb.table_rule (
    relation    regclass NOT NULL,
    name        text     NOT NULL,
    is_check    boolean  NOT NULL,
    query       text     NOT NULL,
    first_count bigint,
    last_count  bigint,
    checked     timestamptz,
    obstacle    text,
    PRIMARY KEY (relation, name, is_check)
);
COMMENT ON TABLE gundb.table_rule IS
    'The rules that are declared for tracked tables at this site, with the numbers of rows that broke them at their '
    'first and last checks. To read it, query gundb.health.';
COMMENT ON COLUMN gundb.table_rule.is_check IS 'False if the query is made from the option references or unique.';
COMMENT ON COLUMN gundb.table_rule.obstacle IS 'The reason why the last attempt gave no result.';
-- In another database, the number of a dropped table could be that of any table.
SELECT pg_catalog.pg_extension_config_dump('gundb.table_rule',
    'WHERE EXISTS (SELECT FROM pg_catalog.pg_class c WHERE c.oid = relation)');
