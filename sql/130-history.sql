-- ====================================================================================================================
-- gundb: the events of one key
-- ====================================================================================================================

CREATE FUNCTION gundb.history(stream text, key text)
    RETURNS TABLE (dot gundb.dot, hlc gundb.hlc, id uuid, type text, data jsonb, meta jsonb)
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF stream IS NULL OR key IS NULL THEN
        RAISE EXCEPTION 'arguments "stream" and "key" must not be null' USING ERRCODE = '22004';
    END IF;
    RETURN QUERY EXECUTE format(
        'SELECT gundb.dot(e.site, gundb.stream_id(%1$L), e.lane, e.seq), e.hlc, e.id, e.type,
                gundb.upcast(%1$L, e.type, e.data), e.meta
           FROM (SELECT DISTINCT ON (id) site, lane, seq, hlc, id, type, data, meta
                   FROM ONLY %2$s WHERE key = $1 ORDER BY id, hlc, site, lane, seq) e
          ORDER BY e.hlc, e.site, e.lane, e.seq',
        stream, gundb.open_table(gundb.stream_regclass(stream))) USING key;
END
$$;
COMMENT ON FUNCTION gundb.history(text, text) IS
    'Returns the events of one key, oldest first, in an order that is the same at every site. An id that several sites '
    'have accepted is returned once, so the number of rows is the key''s version. Needs SELECT on the stream''s table.';
