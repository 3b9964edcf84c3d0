-- ====================================================================================================================
-- gundb: comparisons of hlc with timestamptz
--
-- An hlc compares as hlc::timestamptz would. The planner inlines each operator as a comparison with a bound of type
-- hlc, so that hlc > now() - interval '1 hour' uses the index.
-- ====================================================================================================================

CREATE FUNCTION gundb.hlc_bound("time" timestamptz, is_included boolean) RETURNS gundb.hlc
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_hlc_bound';
COMMENT ON FUNCTION gundb.hlc_bound(timestamptz, boolean) IS
    'Returns the first hlc whose time is later than a time, or equal to it if is_included; after the year 9999, a '
    'value above every hlc. Comparisons of hlc with timestamptz use it, so it shows in plans.';

DO LANGUAGE plpgsql $do$
DECLARE
    f record;
    side record;
BEGIN
    FOR f IN
        SELECT * FROM (VALUES
            ('eq', '=',  'eq', '=',  'h >= gundb.hlc_bound(t, true) AND h < gundb.hlc_bound(t, false)'),
            ('ne', '<>', 'ne', '<>', 'h < gundb.hlc_bound(t, true) OR h >= gundb.hlc_bound(t, false)'),
            ('lt', '<',  'gt', '>',  'h < gundb.hlc_bound(t, true)'),
            ('le', '<=', 'ge', '>=', 'h < gundb.hlc_bound(t, false)'),
            ('gt', '>',  'lt', '<',  'h >= gundb.hlc_bound(t, false)'),
            ('ge', '>=', 'le', '<=', 'h >= gundb.hlc_bound(t, true)')
        ) AS v (suffix, operator, mirrored_suffix, mirrored, body)
    LOOP
        FOR side IN
            SELECT * FROM (VALUES
                ('hlc_timestamptz', f.suffix, 'h gundb.hlc, t timestamptz', 'gundb.hlc', 'timestamptz', f.operator, f.mirrored),
                ('timestamptz_hlc', f.mirrored_suffix, 't timestamptz, h gundb.hlc', 'timestamptz', 'gundb.hlc', f.mirrored, f.operator)
            ) AS v (prefix, suffix, arguments, left_type, right_type, operator, commutator)
        LOOP
            -- Not STRICT, which would keep a body with AND from being inlined. NULL gives NULL anyway.
            EXECUTE format(
                'CREATE FUNCTION gundb.%s_%s(%s) RETURNS boolean LANGUAGE sql IMMUTABLE PARALLEL SAFE RETURN %s',
                side.prefix, side.suffix, side.arguments, f.body);
            EXECUTE format('COMMENT ON FUNCTION gundb.%s_%s(%s) IS %L', side.prefix, side.suffix, side.arguments,
                format('Implements %s of hlc and timestamptz.', side.operator));
            EXECUTE format(
                'CREATE OPERATOR pg_catalog.%s (LEFTARG = %s, RIGHTARG = %s, FUNCTION = gundb.%s_%s,
                     COMMUTATOR = OPERATOR(pg_catalog.%s))',
                side.operator, side.left_type, side.right_type, side.prefix, side.suffix, side.commutator);
        END LOOP;
    END LOOP;
END
$do$;
