-- ====================================================================================================================
-- gundb: loading
--
-- The numbered scripts of this folder, in their order, are the install script. They use plain CREATE: if an object
-- exists already, it belongs to somebody else, and the installation must fail.
-- ====================================================================================================================

\echo Use "CREATE EXTENSION gundb" to load this file. \quit

-- Do not use objects that somebody has put into the schema before. The setting ends with the script.
SET LOCAL search_path TO pg_catalog, pg_temp;

CREATE FUNCTION gundb.check_loading() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
    AS 'MODULE_PATHNAME', 'gundb_check_loading';
COMMENT ON FUNCTION gundb.check_loading() IS
    'Raises an error unless gundb was loaded when the server started and the database uses UTF8. The error''s hint is '
    'the command that corrects this.';

SELECT gundb.check_loading();

GRANT USAGE ON SCHEMA gundb TO PUBLIC;
-- ====================================================================================================================
-- gundb: types
--
-- hlc and lane are 64-bit numbers that PostgreSQL's own bigint functions compare, at the cost of a bigint. chain and
-- dot have a fixed length, clock is a varlena. docs/format.md has the bytes. Operators and min/max are in pg_catalog, so
-- that hlc >= … and a || b work with any search_path; everything else is in gundb.
-- ====================================================================================================================

-- --------------------------------------------------------------------------------------------------------------------
-- hlc: hybrid logical clock
-- --------------------------------------------------------------------------------------------------------------------

CREATE TYPE gundb.hlc;
CREATE FUNCTION gundb.hlc_in(cstring) RETURNS gundb.hlc
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_hlc_in';
CREATE FUNCTION gundb.hlc_out(gundb.hlc) RETURNS cstring
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_hlc_out';
CREATE FUNCTION gundb.hlc_recv(internal) RETURNS gundb.hlc
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_hlc_recv';
CREATE FUNCTION gundb.hlc_send(gundb.hlc) RETURNS bytea
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_hlc_send';
CREATE TYPE gundb.hlc (
    INPUT = gundb.hlc_in, OUTPUT = gundb.hlc_out, RECEIVE = gundb.hlc_recv, SEND = gundb.hlc_send,
    LIKE = bigint, CATEGORY = 'D'
);
COMMENT ON TYPE gundb.hlc IS
    'Timestamp of a hybrid logical clock: 48 bits of milliseconds since 1970 and a counter of 16 bits, up to the end '
    'of year 9999. Text form: 2026-11-23T00:41:07.123Z-0005. Cast it to timestamptz for the plain time.';

-- --------------------------------------------------------------------------------------------------------------------
-- lane: a gap-free sequence of events, within a run
-- --------------------------------------------------------------------------------------------------------------------

CREATE TYPE gundb.lane;
CREATE FUNCTION gundb.lane_in(cstring) RETURNS gundb.lane
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_lane_in';
CREATE FUNCTION gundb.lane_out(gundb.lane) RETURNS cstring
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_lane_out';
CREATE FUNCTION gundb.lane_recv(internal) RETURNS gundb.lane
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_lane_recv';
CREATE FUNCTION gundb.lane_send(gundb.lane) RETURNS bytea
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_lane_send';
CREATE TYPE gundb.lane (
    INPUT = gundb.lane_in, OUTPUT = gundb.lane_out, RECEIVE = gundb.lane_recv, SEND = gundb.lane_send,
    LIKE = bigint, CATEGORY = 'U'
);
COMMENT ON TYPE gundb.lane IS
    'Name of a lane: a gap-free sequence of events, written by one transaction at a time. It has 48 bits for the '
    'site''s run and 16 for a number. Text form: 9f3c01ab77e2-3.';

-- --------------------------------------------------------------------------------------------------------------------
-- Comparison of hlc and lane, by the functions of bigint
-- --------------------------------------------------------------------------------------------------------------------

DO LANGUAGE plpgsql $do$
DECLARE
    t text;
    f record;
BEGIN
    FOREACH t IN ARRAY ARRAY['hlc', 'lane'] LOOP
        FOR f IN
            SELECT * FROM (VALUES
                ('eq', 'int8eq', '=',  '=',  '<>', 'eqsel',       'eqjoinsel'),
                ('ne', 'int8ne', '<>', '<>', '=',  'neqsel',      'neqjoinsel'),
                ('lt', 'int8lt', '<',  '>',  '>=', 'scalarltsel', 'scalarltjoinsel'),
                ('le', 'int8le', '<=', '>=', '>',  'scalarlesel', 'scalarlejoinsel'),
                ('gt', 'int8gt', '>',  '<',  '<=', 'scalargtsel', 'scalargtjoinsel'),
                ('ge', 'int8ge', '>=', '<=', '<',  'scalargesel', 'scalargejoinsel')
            ) AS v (suffix, internal, operator, commutator, negator, restrict, joins)
        LOOP
            EXECUTE format(
                'CREATE FUNCTION gundb.%1$s_%2$s(gundb.%1$s, gundb.%1$s) RETURNS boolean
                     LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS %3$L',
                t, f.suffix, f.internal);
            EXECUTE format(
                'CREATE OPERATOR pg_catalog.%2$s (LEFTARG = gundb.%1$s, RIGHTARG = gundb.%1$s, FUNCTION = gundb.%1$s_%3$s,
                     COMMUTATOR = OPERATOR(pg_catalog.%4$s), NEGATOR = OPERATOR(pg_catalog.%5$s),
                     RESTRICT = %6$s, JOIN = %7$s %8$s)',
                t, f.operator, f.suffix, f.commutator, f.negator, f.restrict, f.joins,
                CASE f.operator WHEN '=' THEN ', HASHES, MERGES' ELSE '' END);
            EXECUTE format('COMMENT ON FUNCTION gundb.%1$s_%2$s(gundb.%1$s, gundb.%1$s) IS %3$L',
                t, f.suffix, format('Implements %s of %s.', f.operator, t));
        END LOOP;
        EXECUTE format(
            'CREATE FUNCTION gundb.%1$s_cmp(gundb.%1$s, gundb.%1$s) RETURNS integer
                 LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS ''btint8cmp''', t);
        EXECUTE format(
            'CREATE FUNCTION gundb.%1$s_sortsupport(internal) RETURNS void
                 LANGUAGE internal IMMUTABLE STRICT PARALLEL SAFE AS ''btint8sortsupport''', t);
        EXECUTE format(
            'CREATE FUNCTION gundb.%1$s_hash(gundb.%1$s) RETURNS integer
                 LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS ''hashint8''', t);
        EXECUTE format('COMMENT ON FUNCTION gundb.%1$s_cmp(gundb.%1$s, gundb.%1$s) IS ''Orders two values of %1$s: less than, equal to or greater than 0.''', t);
        EXECUTE format('COMMENT ON FUNCTION gundb.%1$s_sortsupport(internal) IS ''Sort support of %1$s.''', t);
        EXECUTE format('COMMENT ON FUNCTION gundb.%1$s_hash(gundb.%1$s) IS ''Hash of a value of %1$s.''', t);
        EXECUTE format(
            'CREATE OPERATOR CLASS gundb.%1$s_ops DEFAULT FOR TYPE gundb.%1$s USING btree AS
                 OPERATOR 1 pg_catalog.<, OPERATOR 2 pg_catalog.<=, OPERATOR 3 pg_catalog.=, OPERATOR 4 pg_catalog.>=, OPERATOR 5 pg_catalog.>,
                 FUNCTION 1 gundb.%1$s_cmp(gundb.%1$s, gundb.%1$s),
                 FUNCTION 2 gundb.%1$s_sortsupport(internal)', t);
        EXECUTE format(
            'CREATE OPERATOR CLASS gundb.%1$s_hash_ops DEFAULT FOR TYPE gundb.%1$s USING hash AS
                 OPERATOR 1 pg_catalog.=, FUNCTION 1 gundb.%1$s_hash(gundb.%1$s)', t);
    END LOOP;
END
$do$;

CREATE FUNCTION gundb.min_hlc(gundb.hlc, gundb.hlc) RETURNS gundb.hlc
    LANGUAGE internal IMMUTABLE STRICT PARALLEL SAFE AS 'int8smaller';
COMMENT ON FUNCTION gundb.min_hlc(gundb.hlc, gundb.hlc) IS 'Returns the earlier of two timestamps.';
CREATE FUNCTION gundb.max_hlc(gundb.hlc, gundb.hlc) RETURNS gundb.hlc
    LANGUAGE internal IMMUTABLE STRICT PARALLEL SAFE AS 'int8larger';
COMMENT ON FUNCTION gundb.max_hlc(gundb.hlc, gundb.hlc) IS 'Returns the later of two timestamps.';

CREATE AGGREGATE pg_catalog.min(gundb.hlc) (
    SFUNC = gundb.min_hlc, STYPE = gundb.hlc, COMBINEFUNC = gundb.min_hlc, SORTOP = OPERATOR(pg_catalog.<), PARALLEL = SAFE
);
COMMENT ON AGGREGATE pg_catalog.min(gundb.hlc) IS 'Earliest timestamp.';
CREATE AGGREGATE pg_catalog.max(gundb.hlc) (
    SFUNC = gundb.max_hlc, STYPE = gundb.hlc, COMBINEFUNC = gundb.max_hlc, SORTOP = OPERATOR(pg_catalog.>), PARALLEL = SAFE
);
COMMENT ON AGGREGATE pg_catalog.max(gundb.hlc) IS 'Latest timestamp.';

-- Casts to and from timestamptz. The result is the first hlc of the millisecond, so that
-- hlc >= '2026-01-01'::timestamptz::gundb.hlc can use an index on the column.
CREATE FUNCTION gundb.hlc(timestamptz) RETURNS gundb.hlc
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_hlc_from_timestamptz';
COMMENT ON FUNCTION gundb.hlc(timestamptz) IS
    'Converts a time to the first hlc of its millisecond, so that conditions such as hlc >= ... can use an index. '
    'Error 22008 outside 1970 to 9999.';
CREATE FUNCTION gundb.timestamptz(gundb.hlc) RETURNS timestamptz
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_hlc_to_timestamptz';
COMMENT ON FUNCTION gundb.timestamptz(gundb.hlc) IS 'Converts an hlc to its time, to the millisecond.';
CREATE CAST (timestamptz AS gundb.hlc) WITH FUNCTION gundb.hlc(timestamptz);
CREATE CAST (gundb.hlc AS timestamptz) WITH FUNCTION gundb.timestamptz(gundb.hlc) AS ASSIGNMENT;
-- Binary-coercible: hlc and lane are stored like bigint.
CREATE CAST (gundb.hlc AS bigint) WITHOUT FUNCTION;
CREATE CAST (gundb.lane AS bigint) WITHOUT FUNCTION;

-- --------------------------------------------------------------------------------------------------------------------
-- chain: the hash of a lane up to an event
-- --------------------------------------------------------------------------------------------------------------------

CREATE TYPE gundb.chain;
CREATE FUNCTION gundb.chain_in(cstring) RETURNS gundb.chain
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_chain_in';
CREATE FUNCTION gundb.chain_out(gundb.chain) RETURNS cstring
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_chain_out';
CREATE FUNCTION gundb.chain_recv(internal) RETURNS gundb.chain
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_chain_recv';
CREATE FUNCTION gundb.chain_send(gundb.chain) RETURNS bytea
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_chain_send';
CREATE TYPE gundb.chain (
    INPUT = gundb.chain_in, OUTPUT = gundb.chain_out, RECEIVE = gundb.chain_recv, SEND = gundb.chain_send,
    INTERNALLENGTH = 16, ALIGNMENT = char
);
COMMENT ON TYPE gundb.chain IS
    'Hash of a lane up to and including an event: 16 bytes of BLAKE3. Text form: 32 hexadecimal digits.';
CREATE FUNCTION gundb.chain_eq(gundb.chain, gundb.chain) RETURNS boolean
    LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS 'uuid_eq';
COMMENT ON FUNCTION gundb.chain_eq(gundb.chain, gundb.chain) IS 'Implements = of chain.';
CREATE FUNCTION gundb.chain_ne(gundb.chain, gundb.chain) RETURNS boolean
    LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS 'uuid_ne';
COMMENT ON FUNCTION gundb.chain_ne(gundb.chain, gundb.chain) IS 'Implements <> of chain.';
CREATE OPERATOR pg_catalog.= (
    LEFTARG = gundb.chain, RIGHTARG = gundb.chain, FUNCTION = gundb.chain_eq,
    COMMUTATOR = OPERATOR(pg_catalog.=), NEGATOR = OPERATOR(pg_catalog.<>), RESTRICT = eqsel, JOIN = eqjoinsel, HASHES, MERGES
);
CREATE OPERATOR pg_catalog.<> (
    LEFTARG = gundb.chain, RIGHTARG = gundb.chain, FUNCTION = gundb.chain_ne,
    COMMUTATOR = OPERATOR(pg_catalog.<>), NEGATOR = OPERATOR(pg_catalog.=), RESTRICT = neqsel, JOIN = neqjoinsel
);
CREATE FUNCTION gundb.chain_lt(gundb.chain, gundb.chain) RETURNS boolean
    LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS 'uuid_lt';
COMMENT ON FUNCTION gundb.chain_lt(gundb.chain, gundb.chain) IS 'Implements < of chain.';
CREATE OPERATOR pg_catalog.< (
    LEFTARG = gundb.chain, RIGHTARG = gundb.chain, FUNCTION = gundb.chain_lt, COMMUTATOR = OPERATOR(pg_catalog.>),
    NEGATOR = OPERATOR(pg_catalog.>=), RESTRICT = scalarltsel, JOIN = scalarltjoinsel
);
CREATE FUNCTION gundb.chain_le(gundb.chain, gundb.chain) RETURNS boolean
    LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS 'uuid_le';
COMMENT ON FUNCTION gundb.chain_le(gundb.chain, gundb.chain) IS 'Implements <= of chain.';
CREATE OPERATOR pg_catalog.<= (
    LEFTARG = gundb.chain, RIGHTARG = gundb.chain, FUNCTION = gundb.chain_le, COMMUTATOR = OPERATOR(pg_catalog.>=),
    NEGATOR = OPERATOR(pg_catalog.>), RESTRICT = scalarlesel, JOIN = scalarlejoinsel
);
CREATE FUNCTION gundb.chain_gt(gundb.chain, gundb.chain) RETURNS boolean
    LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS 'uuid_gt';
COMMENT ON FUNCTION gundb.chain_gt(gundb.chain, gundb.chain) IS 'Implements > of chain.';
CREATE OPERATOR pg_catalog.> (
    LEFTARG = gundb.chain, RIGHTARG = gundb.chain, FUNCTION = gundb.chain_gt, COMMUTATOR = OPERATOR(pg_catalog.<),
    NEGATOR = OPERATOR(pg_catalog.<=), RESTRICT = scalargtsel, JOIN = scalargtjoinsel
);
CREATE FUNCTION gundb.chain_ge(gundb.chain, gundb.chain) RETURNS boolean
    LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS 'uuid_ge';
COMMENT ON FUNCTION gundb.chain_ge(gundb.chain, gundb.chain) IS 'Implements >= of chain.';
CREATE OPERATOR pg_catalog.>= (
    LEFTARG = gundb.chain, RIGHTARG = gundb.chain, FUNCTION = gundb.chain_ge, COMMUTATOR = OPERATOR(pg_catalog.<=),
    NEGATOR = OPERATOR(pg_catalog.<), RESTRICT = scalargesel, JOIN = scalargejoinsel
);
CREATE FUNCTION gundb.chain_cmp(gundb.chain, gundb.chain) RETURNS integer
    LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS 'uuid_cmp';
COMMENT ON FUNCTION gundb.chain_cmp(gundb.chain, gundb.chain) IS 'Compares two chains by their bytes.';
CREATE FUNCTION gundb.chain_hash(gundb.chain) RETURNS integer
    LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS 'uuid_hash';
COMMENT ON FUNCTION gundb.chain_hash(gundb.chain) IS 'Hash of a chain.';
CREATE OPERATOR CLASS gundb.chain_ops DEFAULT FOR TYPE gundb.chain USING btree AS
    OPERATOR 1 pg_catalog.<, OPERATOR 2 pg_catalog.<=, OPERATOR 3 pg_catalog.=, OPERATOR 4 pg_catalog.>=,
    OPERATOR 5 pg_catalog.>, FUNCTION 1 gundb.chain_cmp(gundb.chain, gundb.chain);
CREATE OPERATOR CLASS gundb.chain_hash_ops DEFAULT FOR TYPE gundb.chain USING hash AS
    OPERATOR 1 pg_catalog.=, FUNCTION 1 gundb.chain_hash(gundb.chain);
CREATE CAST (gundb.chain AS uuid) WITHOUT FUNCTION;

-- --------------------------------------------------------------------------------------------------------------------
-- dot: an event's identity
-- --------------------------------------------------------------------------------------------------------------------

CREATE TYPE gundb.dot;
CREATE FUNCTION gundb.dot_in(cstring) RETURNS gundb.dot
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_in';
CREATE FUNCTION gundb.dot_out(gundb.dot) RETURNS cstring
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_out';
CREATE FUNCTION gundb.dot_recv(internal) RETURNS gundb.dot
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_recv';
CREATE FUNCTION gundb.dot_send(gundb.dot) RETURNS bytea
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_send';
CREATE TYPE gundb.dot (
    INPUT = gundb.dot_in, OUTPUT = gundb.dot_out, RECEIVE = gundb.dot_recv, SEND = gundb.dot_send,
    INTERNALLENGTH = 48, ALIGNMENT = char
);
COMMENT ON TYPE gundb.dot IS
    'Identity of an event, the same at every site: site, stream, lane and seq. Text form: site/stream/lane/seq, with '
    'UUIDs.';

CREATE FUNCTION gundb.dot_eq(gundb.dot, gundb.dot) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_eq';
COMMENT ON FUNCTION gundb.dot_eq(gundb.dot, gundb.dot) IS 'Implements = of dot.';
CREATE OPERATOR pg_catalog.= (
    LEFTARG = gundb.dot, RIGHTARG = gundb.dot, FUNCTION = gundb.dot_eq, COMMUTATOR = OPERATOR(pg_catalog.=),
    NEGATOR = OPERATOR(pg_catalog.<>), RESTRICT = eqsel, JOIN = eqjoinsel, HASHES, MERGES
);
CREATE FUNCTION gundb.dot_ne(gundb.dot, gundb.dot) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_ne';
COMMENT ON FUNCTION gundb.dot_ne(gundb.dot, gundb.dot) IS 'Implements <> of dot.';
CREATE OPERATOR pg_catalog.<> (
    LEFTARG = gundb.dot, RIGHTARG = gundb.dot, FUNCTION = gundb.dot_ne, COMMUTATOR = OPERATOR(pg_catalog.<>),
    NEGATOR = OPERATOR(pg_catalog.=), RESTRICT = neqsel, JOIN = neqjoinsel
);
CREATE FUNCTION gundb.dot_lt(gundb.dot, gundb.dot) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_lt';
COMMENT ON FUNCTION gundb.dot_lt(gundb.dot, gundb.dot) IS 'Implements < of dot.';
CREATE OPERATOR pg_catalog.< (
    LEFTARG = gundb.dot, RIGHTARG = gundb.dot, FUNCTION = gundb.dot_lt, COMMUTATOR = OPERATOR(pg_catalog.>),
    NEGATOR = OPERATOR(pg_catalog.>=), RESTRICT = scalarltsel, JOIN = scalarltjoinsel
);
CREATE FUNCTION gundb.dot_le(gundb.dot, gundb.dot) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_le';
COMMENT ON FUNCTION gundb.dot_le(gundb.dot, gundb.dot) IS 'Implements <= of dot.';
CREATE OPERATOR pg_catalog.<= (
    LEFTARG = gundb.dot, RIGHTARG = gundb.dot, FUNCTION = gundb.dot_le, COMMUTATOR = OPERATOR(pg_catalog.>=),
    NEGATOR = OPERATOR(pg_catalog.>), RESTRICT = scalarlesel, JOIN = scalarlejoinsel
);
CREATE FUNCTION gundb.dot_gt(gundb.dot, gundb.dot) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_gt';
COMMENT ON FUNCTION gundb.dot_gt(gundb.dot, gundb.dot) IS 'Implements > of dot.';
CREATE OPERATOR pg_catalog.> (
    LEFTARG = gundb.dot, RIGHTARG = gundb.dot, FUNCTION = gundb.dot_gt, COMMUTATOR = OPERATOR(pg_catalog.<),
    NEGATOR = OPERATOR(pg_catalog.<=), RESTRICT = scalargtsel, JOIN = scalargtjoinsel
);
CREATE FUNCTION gundb.dot_ge(gundb.dot, gundb.dot) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_ge';
COMMENT ON FUNCTION gundb.dot_ge(gundb.dot, gundb.dot) IS 'Implements >= of dot.';
CREATE OPERATOR pg_catalog.>= (
    LEFTARG = gundb.dot, RIGHTARG = gundb.dot, FUNCTION = gundb.dot_ge, COMMUTATOR = OPERATOR(pg_catalog.<=),
    NEGATOR = OPERATOR(pg_catalog.<), RESTRICT = scalargesel, JOIN = scalargejoinsel
);
CREATE FUNCTION gundb.dot_cmp(gundb.dot, gundb.dot) RETURNS integer
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_cmp';
COMMENT ON FUNCTION gundb.dot_cmp(gundb.dot, gundb.dot) IS 'Compares two dots by site, stream, lane and seq.';
CREATE FUNCTION gundb.dot_hash(gundb.dot) RETURNS integer
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_hash';
COMMENT ON FUNCTION gundb.dot_hash(gundb.dot) IS 'Hash of a dot.';
CREATE OPERATOR CLASS gundb.dot_ops DEFAULT FOR TYPE gundb.dot USING btree AS
    OPERATOR 1 pg_catalog.<, OPERATOR 2 pg_catalog.<=, OPERATOR 3 pg_catalog.=, OPERATOR 4 pg_catalog.>=,
    OPERATOR 5 pg_catalog.>, FUNCTION 1 gundb.dot_cmp(gundb.dot, gundb.dot);
CREATE OPERATOR CLASS gundb.dot_hash_ops DEFAULT FOR TYPE gundb.dot USING hash AS
    OPERATOR 1 pg_catalog.=, FUNCTION 1 gundb.dot_hash(gundb.dot);

CREATE FUNCTION gundb.dot(site uuid, stream uuid, lane gundb.lane, seq bigint) RETURNS gundb.dot
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_make';
COMMENT ON FUNCTION gundb.dot(uuid, uuid, gundb.lane, bigint) IS
    'Makes a dot from its parts. Error 22023 if seq is not positive.';
CREATE FUNCTION gundb.site_of(dot gundb.dot) RETURNS uuid
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_site';
COMMENT ON FUNCTION gundb.site_of(gundb.dot) IS 'Returns the UUID of the site that appended the event.';
CREATE FUNCTION gundb.stream_of(dot gundb.dot) RETURNS uuid
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_stream';
COMMENT ON FUNCTION gundb.stream_of(gundb.dot) IS 'Returns the UUID of the event''s stream.';
CREATE FUNCTION gundb.lane_of(dot gundb.dot) RETURNS gundb.lane
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_lane';
COMMENT ON FUNCTION gundb.lane_of(gundb.dot) IS 'Returns the lane of the event.';
CREATE FUNCTION gundb.seq_of(dot gundb.dot) RETURNS bigint
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_dot_seq';
COMMENT ON FUNCTION gundb.seq_of(gundb.dot) IS 'Returns the event''s position in its lane, from 1.';
CREATE FUNCTION gundb.stream_id(name text) RETURNS uuid
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_stream_id';
COMMENT ON FUNCTION gundb.stream_id(text) IS
    'Returns the UUID of the stream with this name. It is derived from the name (version 5), so it is the same at '
    'every site. Error 42602 if a stream cannot have this name.';

-- --------------------------------------------------------------------------------------------------------------------
-- clock: vector clock
-- --------------------------------------------------------------------------------------------------------------------

CREATE TYPE gundb.clock;
CREATE FUNCTION gundb.clock_in(cstring) RETURNS gundb.clock
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_in';
CREATE FUNCTION gundb.clock_out(gundb.clock) RETURNS cstring
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_out';
CREATE FUNCTION gundb.clock_recv(internal) RETURNS gundb.clock
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_recv';
CREATE FUNCTION gundb.clock_send(gundb.clock) RETURNS bytea
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_send';
CREATE TYPE gundb.clock (
    INPUT = gundb.clock_in, OUTPUT = gundb.clock_out, RECEIVE = gundb.clock_recv, SEND = gundb.clock_send,
    INTERNALLENGTH = VARIABLE, STORAGE = extended, ALIGNMENT = int4
);
COMMENT ON TYPE gundb.clock IS
    'Vector clock, which says which events are covered: for each site, stream and lane, all events up to a seq. Text '
    'form: {"site": {"stream": {"lane": seq}}}. Clocks are only partially ordered: both a <= b and b <= a can be '
    'false.';

CREATE FUNCTION gundb.clock_eq(gundb.clock, gundb.clock) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_eq';
COMMENT ON FUNCTION gundb.clock_eq(gundb.clock, gundb.clock) IS 'Returns whether two clocks cover the same events.';
CREATE OPERATOR pg_catalog.= (
    LEFTARG = gundb.clock, RIGHTARG = gundb.clock, FUNCTION = gundb.clock_eq,
    COMMUTATOR = OPERATOR(pg_catalog.=), NEGATOR = OPERATOR(pg_catalog.<>), RESTRICT = eqsel, JOIN = eqjoinsel, HASHES
);
CREATE FUNCTION gundb.clock_ne(gundb.clock, gundb.clock) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_ne';
COMMENT ON FUNCTION gundb.clock_ne(gundb.clock, gundb.clock) IS 'Returns whether two clocks cover different events.';
CREATE OPERATOR pg_catalog.<> (
    LEFTARG = gundb.clock, RIGHTARG = gundb.clock, FUNCTION = gundb.clock_ne,
    COMMUTATOR = OPERATOR(pg_catalog.<>), NEGATOR = OPERATOR(pg_catalog.=), RESTRICT = neqsel, JOIN = neqjoinsel
);
CREATE FUNCTION gundb.clock_lt(gundb.clock, gundb.clock) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_lt';
COMMENT ON FUNCTION gundb.clock_lt(gundb.clock, gundb.clock) IS
    'Returns whether the right clock covers everything that the left one covers, and more.';
CREATE OPERATOR pg_catalog.< (
    LEFTARG = gundb.clock, RIGHTARG = gundb.clock, FUNCTION = gundb.clock_lt,
    COMMUTATOR = OPERATOR(pg_catalog.>), RESTRICT = contsel, JOIN = contjoinsel
);
CREATE FUNCTION gundb.clock_le(gundb.clock, gundb.clock) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_le';
COMMENT ON FUNCTION gundb.clock_le(gundb.clock, gundb.clock) IS
    'Returns whether the right clock covers everything that the left one covers.';
CREATE OPERATOR pg_catalog.<= (
    LEFTARG = gundb.clock, RIGHTARG = gundb.clock, FUNCTION = gundb.clock_le,
    COMMUTATOR = OPERATOR(pg_catalog.>=), RESTRICT = contsel, JOIN = contjoinsel
);
CREATE FUNCTION gundb.clock_gt(gundb.clock, gundb.clock) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_gt';
COMMENT ON FUNCTION gundb.clock_gt(gundb.clock, gundb.clock) IS
    'Returns whether the left clock covers everything that the right one covers, and more.';
CREATE OPERATOR pg_catalog.> (
    LEFTARG = gundb.clock, RIGHTARG = gundb.clock, FUNCTION = gundb.clock_gt,
    COMMUTATOR = OPERATOR(pg_catalog.<), RESTRICT = contsel, JOIN = contjoinsel
);
CREATE FUNCTION gundb.clock_ge(gundb.clock, gundb.clock) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_ge';
COMMENT ON FUNCTION gundb.clock_ge(gundb.clock, gundb.clock) IS
    'Returns whether the left clock covers everything that the right one covers.';
CREATE OPERATOR pg_catalog.>= (
    LEFTARG = gundb.clock, RIGHTARG = gundb.clock, FUNCTION = gundb.clock_ge,
    COMMUTATOR = OPERATOR(pg_catalog.<=), RESTRICT = contsel, JOIN = contjoinsel
);
CREATE FUNCTION gundb.clock_join(gundb.clock, gundb.clock) RETURNS gundb.clock
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_join';
COMMENT ON FUNCTION gundb.clock_join(gundb.clock, gundb.clock) IS
    'Returns the smallest clock that covers everything that either clock covers. Same as ||.';
CREATE OPERATOR pg_catalog.|| (
    LEFTARG = gundb.clock, RIGHTARG = gundb.clock, FUNCTION = gundb.clock_join, COMMUTATOR = OPERATOR(pg_catalog.||)
);
CREATE FUNCTION gundb.clock_meet(gundb.clock, gundb.clock) RETURNS gundb.clock
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_meet';
COMMENT ON FUNCTION gundb.clock_meet(gundb.clock, gundb.clock) IS
    'Returns the clock that covers only what both clocks cover.';
CREATE FUNCTION gundb.clock_difference(gundb.clock, gundb.clock) RETURNS gundb.clock
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_difference';
COMMENT ON FUNCTION gundb.clock_difference(gundb.clock, gundb.clock) IS
    'Returns the entries of the left clock that are ahead of the right clock.';
CREATE FUNCTION gundb.clock_covers(gundb.clock, gundb.dot) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_covers';
COMMENT ON FUNCTION gundb.clock_covers(gundb.clock, gundb.dot) IS
    'Returns whether the clock covers the event. Same as @>.';
CREATE OPERATOR pg_catalog.@> (
    LEFTARG = gundb.clock, RIGHTARG = gundb.dot, FUNCTION = gundb.clock_covers, RESTRICT = contsel, JOIN = contjoinsel
);
CREATE FUNCTION gundb.concurrent(a gundb.clock, b gundb.clock) RETURNS boolean
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_concurrent';
COMMENT ON FUNCTION gundb.concurrent(gundb.clock, gundb.clock) IS
    'Returns whether each clock covers something that the other one does not.';
CREATE FUNCTION gundb.clock_digest(clock gundb.clock) RETURNS uuid
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_digest';
COMMENT ON FUNCTION gundb.clock_digest(gundb.clock) IS 'Returns a hash of the clock. Equal clocks have equal hashes.';
CREATE FUNCTION gundb.clock_entries(clock gundb.clock) RETURNS TABLE (site uuid, stream uuid, lane gundb.lane, seq bigint)
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_entries';
COMMENT ON FUNCTION gundb.clock_entries(gundb.clock) IS
    'Returns the clock as rows: for each site, stream and lane, the seq up to which the clock covers it.';
CREATE FUNCTION gundb.clock_hash(gundb.clock) RETURNS integer
    LANGUAGE internal IMMUTABLE STRICT PARALLEL SAFE AS 'hashvarlena';
COMMENT ON FUNCTION gundb.clock_hash(gundb.clock) IS 'Hash of a clock.';
CREATE OPERATOR CLASS gundb.clock_hash_ops DEFAULT FOR TYPE gundb.clock USING hash AS
    OPERATOR 1 pg_catalog.=, FUNCTION 1 gundb.clock_hash(gundb.clock);
CREATE CAST (gundb.clock AS jsonb) WITH INOUT;
CREATE CAST (jsonb AS gundb.clock) WITH INOUT;

CREATE FUNCTION gundb.clock_of_add(internal, gundb.dot) RETURNS internal
    LANGUAGE c IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_of_add';
COMMENT ON FUNCTION gundb.clock_of_add(internal, gundb.dot) IS 'Transition function of the aggregate clock_of.';
CREATE FUNCTION gundb.clock_of_combine(internal, internal) RETURNS internal
    LANGUAGE c IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_of_combine';
COMMENT ON FUNCTION gundb.clock_of_combine(internal, internal) IS 'Combines two states of the aggregate clock_of.';
CREATE FUNCTION gundb.clock_of_serial(internal) RETURNS bytea
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_of_serial';
COMMENT ON FUNCTION gundb.clock_of_serial(internal) IS 'Serializes a state of the aggregate clock_of.';
CREATE FUNCTION gundb.clock_of_deserial(bytea, internal) RETURNS internal
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_of_deserial';
COMMENT ON FUNCTION gundb.clock_of_deserial(bytea, internal) IS 'Reads a serialized state of the aggregate clock_of.';
CREATE FUNCTION gundb.clock_of_final(internal) RETURNS gundb.clock
    LANGUAGE c IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_clock_of_final';
COMMENT ON FUNCTION gundb.clock_of_final(internal) IS 'Final function of the aggregate clock_of.';
CREATE AGGREGATE gundb.clock_of(gundb.dot) (
    SFUNC = gundb.clock_of_add, STYPE = internal, FINALFUNC = gundb.clock_of_final,
    COMBINEFUNC = gundb.clock_of_combine, SERIALFUNC = gundb.clock_of_serial, DESERIALFUNC = gundb.clock_of_deserial,
    PARALLEL = SAFE
);
COMMENT ON AGGREGATE gundb.clock_of(gundb.dot) IS
    'Smallest clock that covers all these events. Without events, the empty clock.';
COMMENT ON FUNCTION gundb.hlc_in(cstring) IS 'Reads the text form of hlc. 22P02 if it is malformed.';
COMMENT ON FUNCTION gundb.hlc_out(gundb.hlc) IS 'Prints the text form of hlc.';
COMMENT ON FUNCTION gundb.hlc_recv(internal) IS 'Reads the binary form of hlc. 22P03 if it is malformed.';
COMMENT ON FUNCTION gundb.hlc_send(gundb.hlc) IS 'Prints the binary form of hlc.';
COMMENT ON FUNCTION gundb.lane_in(cstring) IS 'Reads the text form of lane. 22P02 if it is malformed.';
COMMENT ON FUNCTION gundb.lane_out(gundb.lane) IS 'Prints the text form of lane.';
COMMENT ON FUNCTION gundb.lane_recv(internal) IS 'Reads the binary form of lane. 22P03 if it is malformed.';
COMMENT ON FUNCTION gundb.lane_send(gundb.lane) IS 'Prints the binary form of lane.';
COMMENT ON FUNCTION gundb.chain_in(cstring) IS 'Reads the text form of chain. 22P02 if it is malformed.';
COMMENT ON FUNCTION gundb.chain_out(gundb.chain) IS 'Prints the text form of chain.';
COMMENT ON FUNCTION gundb.chain_recv(internal) IS 'Reads the binary form of chain. 22P03 if it is malformed.';
COMMENT ON FUNCTION gundb.chain_send(gundb.chain) IS 'Prints the binary form of chain.';
COMMENT ON FUNCTION gundb.dot_in(cstring) IS 'Reads the text form of dot. 22P02 if it is malformed.';
COMMENT ON FUNCTION gundb.dot_out(gundb.dot) IS 'Prints the text form of dot.';
COMMENT ON FUNCTION gundb.dot_recv(internal) IS 'Reads the binary form of dot. 22P03 if it is malformed.';
COMMENT ON FUNCTION gundb.dot_send(gundb.dot) IS 'Prints the binary form of dot.';
COMMENT ON FUNCTION gundb.clock_in(cstring) IS 'Reads the text form of clock. 22P02 if it is malformed.';
COMMENT ON FUNCTION gundb.clock_out(gundb.clock) IS 'Prints the text form of clock.';
COMMENT ON FUNCTION gundb.clock_recv(internal) IS 'Reads the binary form of clock. 22P03 if it is malformed.';
COMMENT ON FUNCTION gundb.clock_send(gundb.clock) IS 'Prints the binary form of clock.';
-- ====================================================================================================================
-- gundb: tables
-- ====================================================================================================================

-- The parent of all streams' tables. It has no rows of its own.
CREATE TABLE gundb.event (
    site  uuid        NOT NULL,
    lane  gundb.lane  NOT NULL,
    seq   bigint      NOT NULL,
    hlc   gundb.hlc   NOT NULL,
    xact  gundb.hlc   NOT NULL,
    epoch bigint      NOT NULL,
    id    uuid        NOT NULL,
    chain gundb.chain NOT NULL,
    salt  uuid        NOT NULL,
    type  text        NOT NULL,
    key   text,
    data  jsonb       NOT NULL DEFAULT '{}',
    meta  jsonb       NOT NULL DEFAULT '{}'
);
COMMENT ON TABLE gundb.event IS
    'All events of all streams, for reading. To append an event, insert it into its stream''s own table.';
COMMENT ON COLUMN gundb.event.site IS 'UUID of the site that appended the event.';
COMMENT ON COLUMN gundb.event.lane IS
    'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';
COMMENT ON COLUMN gundb.event.seq IS 'Position in the lane: 1, 2, 3 ...';
COMMENT ON COLUMN gundb.event.hlc IS
    'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';
COMMENT ON COLUMN gundb.event.xact IS
    'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';
COMMENT ON COLUMN gundb.event.epoch IS
    'Number of the epoch that says which events of other sites were known when this one was appended.';
COMMENT ON COLUMN gundb.event.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';
COMMENT ON COLUMN gundb.event.chain IS 'Hash of the lane up to and including this event.';
COMMENT ON COLUMN gundb.event.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';
COMMENT ON COLUMN gundb.event.type IS 'Type of the event: what happened.';
COMMENT ON COLUMN gundb.event.key IS
    'What the event is about, such as an order''s number; NULL if nothing in particular.';
COMMENT ON COLUMN gundb.event.data IS 'Content of the event.';
COMMENT ON COLUMN gundb.event.meta IS 'Information about the event itself, such as who caused it: a JSON object.';
-- PostgreSQL checks only the parent's privileges when it is read, so nobody but the owner gets any by default.

-- Each of the first transactions of a run writes the run's row, until one has committed. The last row's site is the
-- identity of this site.
CREATE TABLE gundb.own_run (
    site     uuid      NOT NULL,
    run      bigint    NOT NULL,
    previous bigint,
    started  gundb.hlc NOT NULL
);
COMMENT ON TABLE gundb.own_run IS
    'Runs of this site: one for each start of the server after which it has appended. The last row has the site''s '
    'identity. Duplicate rows are harmless.';
CREATE INDEX own_run_started ON gundb.own_run (started);
SELECT pg_catalog.pg_extension_config_dump('gundb.own_run', '');

CREATE TABLE gundb.epoch (
    site   uuid        NOT NULL,
    run    bigint      NOT NULL,
    number bigint      NOT NULL,
    clock  gundb.clock NOT NULL,
    since  gundb.hlc
);
COMMENT ON COLUMN gundb.epoch.since IS 'hlc of this site when the epoch began; NULL for epochs of other sites.';
COMMENT ON TABLE gundb.epoch IS
    'Clocks of what each run of a site had received, from other sites and from its earlier runs. Events refer to them '
    'by the epoch''s number, which gives their context. Older epochs are in gundb.epoch_block. Duplicate rows are '
    'harmless.';
CREATE INDEX epoch_number ON gundb.epoch (site, run, number);
-- ANALYZE would compare thousands of clocks, which takes minutes and improves no plan.
ALTER TABLE gundb.epoch ALTER COLUMN clock SET STATISTICS 0;
SELECT pg_catalog.pg_extension_config_dump('gundb.epoch', '');

CREATE TABLE gundb.epoch_block (
    site   uuid        NOT NULL,
    run    bigint      NOT NULL,
    number bigint      NOT NULL,
    clock  gundb.clock NOT NULL,
    since  gundb.hlc,
    later  bytea       NOT NULL,
    thinned boolean    NOT NULL DEFAULT false
);
COMMENT ON COLUMN gundb.epoch_block.number IS
    'Number of the first epoch of the block, to which clock and since belong.';
COMMENT ON COLUMN gundb.epoch_block.later IS 'The following epochs, each as its difference from the previous clock.';
COMMENT ON COLUMN gundb.epoch_block.thinned IS
    'Whether only the last epoch of each hour is left, besides those that events refer to.';
COMMENT ON TABLE gundb.epoch_block IS
    'Older epochs, packed. The worker moves them here from gundb.epoch, and after 30 days keeps only one an hour.';
CREATE INDEX epoch_block_number ON gundb.epoch_block (site, run, number);
CREATE INDEX epoch_block_since ON gundb.epoch_block (since) WHERE since IS NOT NULL;
CREATE INDEX epoch_block_whole ON gundb.epoch_block (since) WHERE since IS NOT NULL AND NOT thinned;
ALTER TABLE gundb.epoch_block ALTER COLUMN clock SET STATISTICS 0, ALTER COLUMN later SET STATISTICS 0;
SELECT pg_catalog.pg_extension_config_dump('gundb.epoch_block', '');

CREATE TABLE gundb.span (
    site   uuid      NOT NULL,
    xact   gundb.hlc NOT NULL,
    hlc    gundb.hlc NOT NULL,
    stream uuid      NOT NULL,
    events bigint    NOT NULL
);
COMMENT ON TABLE gundb.span IS
    'Transactions that wrote to more than one stream, here or at another site: their last hlc, and the number of '
    'their events in each stream.';
CREATE INDEX span_xact ON gundb.span (site, xact);
SELECT pg_catalog.pg_extension_config_dump('gundb.span', '');

-- A sequence is WAL-logged, and a rollback does not undo it. Its values are stored like hlc, with the highest bit
-- inverted, so that they sort like the timestamps.
CREATE SEQUENCE gundb.hlc_mark AS bigint MINVALUE -9223372036854775808 START WITH -9223372036854775808;
COMMENT ON SEQUENCE gundb.hlc_mark IS
    'Upper limit of the timestamps that this site has issued. The server sets its clock by it when it starts.';
SELECT pg_catalog.pg_extension_config_dump('gundb.hlc_mark', '');
-- pg_dump reads it.
GRANT SELECT ON SEQUENCE gundb.hlc_mark TO PUBLIC;
-- ====================================================================================================================
-- gundb: streams, event types, sites
-- ====================================================================================================================

CREATE FUNCTION gundb.stamp() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stamp';
COMMENT ON FUNCTION gundb.stamp() IS
    'Trigger function of streams. Turns an inserted row into an event: sets its site, lane, time, id and hash.';
CREATE FUNCTION gundb.guard() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_guard';
COMMENT ON FUNCTION gundb.guard() IS
    'Trigger function of streams. Rejects UPDATE, DELETE and TRUNCATE of events (GD001), and INSERT into gundb.event '
    '(42809).';

CREATE TRIGGER gundb_guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON gundb.event
    FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();
ALTER TABLE gundb.event ENABLE ALWAYS TRIGGER gundb_guard;

-- The stream of a table is the argument of its stamp trigger. It survives renames, dumps and restores.
CREATE VIEW gundb.stream_table AS
    SELECT pg_catalog.convert_from(pg_catalog.substr(t.tgargs, 1, pg_catalog.octet_length(t.tgargs) - 1), 'UTF8') AS name,
           t.tgrelid AS relid
      FROM pg_catalog.pg_inherits i
      JOIN pg_catalog.pg_trigger t ON t.tgrelid = i.inhrelid AND t.tgfoid = 'gundb.stamp'::pg_catalog.regproc AND t.tgnargs = 1
                                  -- BEFORE INSERT FOR EACH ROW
                                  AND t.tgtype = 7
     -- The casts prevent an index scan on inhparent, which without statistics would be repeated for each trigger.
     WHERE i.inhparent::pg_catalog.int8 = 'gundb.event'::pg_catalog.regclass::pg_catalog.int8;
COMMENT ON VIEW gundb.stream_table IS 'Streams and their tables in this database.';
GRANT SELECT ON gundb.stream_table TO PUBLIC;

CREATE FUNCTION gundb.create_stream(name text, as_table text DEFAULT NULL, closed boolean DEFAULT false) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_create_stream';
COMMENT ON FUNCTION gundb.create_stream(text, text, boolean) IS
    'Creates a stream and returns its table, which belongs to the caller. The table gets the stream''s name and is '
    'created in the current schema; as_table gives it another name, or schema.table. closed: accept only event types '
    'that gundb.define_event has defined. If the stream exists already, only raises a notice.';

CREATE FUNCTION gundb.drop_stream(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_drop_stream';
COMMENT ON FUNCTION gundb.drop_stream(text) IS
    'Drops a stream''s table with its events, at this site only. Peers do not bring the stream back until '
    'gundb.create_stream is called. Fails if other objects depend on the table. Only the table''s owner may do this.';

CREATE FUNCTION gundb.detach_stream(name text) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_detach_stream';
COMMENT ON FUNCTION gundb.detach_stream(text) IS
    'Turns a stream into a plain table, which it returns: lane, hlc, xact and chain become text, and gundb''s '
    'triggers are dropped. Rewrites the table. Only its owner may do this.';

CREATE FUNCTION gundb.define_event(
    stream text, type text, schema jsonb, version integer DEFAULT NULL, upcast regprocedure DEFAULT NULL
) RETURNS integer
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_define_event';
COMMENT ON FUNCTION gundb.define_event(text, text, jsonb, integer, regprocedure) IS
    'Defines an event type, or a new version of it, and returns the version''s number: 1, 2, 3 ... schema: a JSON '
    'Schema (draft 2020-12) that the data of new events must satisfy, or NULL for any data. It applies in this '
    'transaction at once, and in others after the commit. version: the number that you expect; error 22023 if the '
    'next version has another one. If the type is already defined like this, only raises a notice. upcast: must be '
    'NULL; use gundb.define_upcast. Types that are not defined, misspelt ones too, are accepted unless the stream is '
    'closed.';

CREATE FUNCTION gundb.site_id() RETURNS uuid
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_site_id';
COMMENT ON FUNCTION gundb.site_id() IS
    'Returns this site''s UUID. The UUID is created when it is first needed; error 25006 if that is in a read-only '
    'transaction.';
CREATE FUNCTION gundb.site_name() RETURNS text
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_site_name';
COMMENT ON FUNCTION gundb.site_name() IS
    'Returns this site''s name, or the first eight digits of its UUID if it has none.';
CREATE FUNCTION gundb.set_site_name(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_set_site_name';
COMMENT ON FUNCTION gundb.set_site_name(text) IS
    'Names this site. A name has 1 to 63 bytes, without control characters and without /. Several sites may have the '
    'same name.';
CREATE FUNCTION gundb.hlc_now() RETURNS gundb.hlc
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_hlc_now';
COMMENT ON FUNCTION gundb.hlc_now() IS
    'Returns a new timestamp of this site''s hybrid logical clock, later than all previous ones.';

-- gundb.definition, the table of the system stream, is created with the first definition.
CREATE FUNCTION gundb.definitions()
    RETURNS TABLE (hlc gundb.hlc, site uuid, lane gundb.lane, seq bigint, type text, key text, data jsonb)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_definitions';
COMMENT ON FUNCTION gundb.definitions() IS
    'Returns the events of the system stream, which define streams, event types and the names of sites. Error 55P03, '
    'with the pid, while another session locks its table.';

CREATE FUNCTION gundb.declared_streams() RETURNS TABLE (name text, closed boolean, problem text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_declared_streams';
COMMENT ON FUNCTION gundb.declared_streams() IS
    'Returns all streams that a site has created, and whether they accept only defined event types (closed). While '
    'that cannot be read, returns the streams that have a table here, and the reason in problem.';

CREATE FUNCTION gundb.runs()
    RETURNS TABLE (site uuid, run bigint, previous bigint, started gundb.hlc)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_runs';
COMMENT ON FUNCTION gundb.runs() IS 'Returns the runs of this site, without duplicates.';

CREATE VIEW gundb.event_type AS
    SELECT DISTINCT ON (d.key, d.data->>'type')
           d.key AS stream, d.data->>'type' AS type, (d.data->>'version')::integer AS version,
           nullif(d.data->'schema', 'null') AS schema, d.hlc::timestamptz AS defined
      FROM gundb.definitions() d WHERE d.type = 'EventDefined' AND d.data->>'version' ~ '^[0-9]{1,9}$'
     ORDER BY d.key, d.data->>'type', (d.data->>'version')::integer DESC, d.hlc DESC, d.site DESC, d.lane DESC, d.seq DESC;
COMMENT ON VIEW gundb.event_type IS 'Defined event types, each in its newest version.';
GRANT SELECT ON gundb.event_type TO PUBLIC;

REVOKE ALL ON FUNCTION gundb.create_stream(text, text, boolean), gundb.drop_stream(text), gundb.detach_stream(text),
    gundb.define_event(text, text, jsonb, integer, regprocedure), gundb.set_site_name(text), gundb.stamp(), gundb.guard()
    FROM PUBLIC;
-- ====================================================================================================================
-- gundb: appending
-- ====================================================================================================================

-- PostgreSQL caches the description of a named type, but builds that of OUT parameters again for each call.
CREATE TYPE gundb.appended AS (dot gundb.dot, id uuid, hlc gundb.hlc, version bigint, duplicate boolean);
COMMENT ON TYPE gundb.appended IS
    'Result of an append: the event''s identity (dot), id and time (hlc). version: the new number of events of the '
    'key, if expected_version was given. duplicate: whether the stream had the event already.';

CREATE FUNCTION gundb.append(
    stream text, type text, data jsonb DEFAULT '{}', key text DEFAULT NULL, meta jsonb DEFAULT '{}', id uuid DEFAULT NULL,
    expected_version bigint DEFAULT NULL, depends_on gundb.clock DEFAULT NULL
) RETURNS gundb.appended
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_append';
COMMENT ON FUNCTION gundb.append(text, text, jsonb, text, jsonb, uuid, bigint, gundb.clock) IS
    'Appends an event to a stream. id makes retries safe: if the stream has an event with this id and the same '
    'content, nothing is appended and that event is returned as a duplicate; other content is error GD006. '
    'expected_version: how many events the key must have so far (0 for none), else error GD005. The result''s version '
    'is then the new number, and NULL for a duplicate. depends_on: a clock whose events must all be here, else error '
    'GD007. Needs INSERT on the stream''s table.';

CREATE FUNCTION gundb.append_batch(stream text, events jsonb, depends_on gundb.clock DEFAULT NULL)
    RETURNS SETOF gundb.appended
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_append_batch';
COMMENT ON FUNCTION gundb.append_batch(text, jsonb, gundb.clock) IS
    'Appends several events, or none if one fails. events: an array of objects with type and, optionally, data, key, '
    'meta, id and expected_version, as for gundb.append.';
-- ====================================================================================================================
-- gundb: reading
-- ====================================================================================================================

GRANT SELECT ON gundb.span TO PUBLIC;

CREATE FUNCTION gundb.read(
    stream text DEFAULT NULL, after gundb.clock DEFAULT '{}', max integer DEFAULT 1000, types text[] DEFAULT NULL,
    key text DEFAULT NULL
) RETURNS TABLE (
    stream text, dot gundb.dot, hlc gundb.hlc, xact gundb.hlc, id uuid, type text, key text, data jsonb, meta jsonb,
    next gundb.clock
)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 1000 AS 'MODULE_PATHNAME', 'gundb_read';
COMMENT ON FUNCTION gundb.read(text, gundb.clock, integer, text[], text) IS
    'Returns a page of events that a clock does not cover yet, from one stream or from all that the caller may read. '
    'To get the next page, pass next of the last row as after. Transactions are returned whole, ordered by their last '
    'hlc, so a page has at most max events unless one transaction has more. types, key: return only these events.';

CREATE FUNCTION gundb.site_clock() RETURNS gundb.clock
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_site_clock';
COMMENT ON FUNCTION gundb.site_clock() IS
    'Returns the clock of this site, which covers exactly the events that are here, as this transaction sees them. '
    'Takes two index lookups for each lane. Error 55P03 within a second, with the stream and the pid, while another '
    'session locks a stream''s table.';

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
           FROM ONLY %2$s e WHERE e.key = $1 ORDER BY e.hlc, e.site, e.lane, e.seq',
        stream, gundb.stream_regclass(stream)) USING key;
END
$$;
COMMENT ON FUNCTION gundb.history(text, text) IS
    'Returns the events of one key, oldest first, in an order that is the same at every site. Needs SELECT on the '
    'stream''s table.';

CREATE FUNCTION gundb.stream_regclass(stream text) RETURNS regclass
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stream_regclass';
COMMENT ON FUNCTION gundb.stream_regclass(text) IS 'Returns the table of a stream. Error GD008 if there is none.';

CREATE FUNCTION gundb.stream_rows(stream text) RETURNS bigint
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stream_rows';
COMMENT ON FUNCTION gundb.stream_rows(text) IS
    'Returns the exact number of events in a stream. Takes two index lookups for each lane.';
CREATE FUNCTION gundb.stream_rows_since(stream text, since gundb.hlc) RETURNS bigint
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stream_rows_since';
COMMENT ON FUNCTION gundb.stream_rows_since(text, gundb.hlc) IS
    'Returns the number of events in a stream that are not older than a timestamp. Takes a binary search in each '
    'lane.';
CREATE FUNCTION gundb.events_after(stream text, clock gundb.clock) RETURNS bigint
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_events_after';
COMMENT ON FUNCTION gundb.events_after(text, gundb.clock) IS
    'Returns how many events of a stream, or of all streams, a clock does not cover; NULL while another session locks '
    'one of their tables.';

CREATE FUNCTION gundb.stream_figures(
    name text, relation regclass, OUT rows bigint, OUT today bigint, OUT bytes bigint, OUT problem text
)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stream_figures';
COMMENT ON FUNCTION gundb.stream_figures(text, regclass) IS
    'Returns the number of events in a stream (rows), those of the last 24 hours (today), and the size of its table '
    'with indexes (bytes). While another session locks the table, these are NULL, and problem says which session.';

CREATE VIEW gundb.stream AS
    SELECT t.name,
           gundb.stream_id(t.name) AS stream,
           t.relid::regclass AS "table",
           CASE WHEN d.problem IS NULL THEN coalesce(d.closed, false) END AS closed,
           f.rows,
           f.bytes,
           CASE WHEN f.rows > 0 THEN (f.bytes::numeric * f.today / f.rows)::bigint WHEN f.rows = 0 THEN 0 END AS bytes_a_day,
           coalesce(f.problem, d.problem) AS problem
      FROM gundb.stream_table t
      LEFT JOIN gundb.declared_streams() d ON d.name = t.name
     CROSS JOIN LATERAL gundb.stream_figures(t.name, t.relid) f;
COMMENT ON VIEW gundb.stream IS 'Streams in this database, with their size.';
GRANT SELECT ON gundb.stream TO PUBLIC;

-- --------------------------------------------------------------------------------------------------------------------
-- Consumers
-- --------------------------------------------------------------------------------------------------------------------

CREATE TABLE gundb.consumer_state (
    name     text        PRIMARY KEY,
    stream   text,
    types    text[],
    position gundb.clock NOT NULL,
    owner    regrole     NOT NULL,
    created  timestamptz NOT NULL DEFAULT pg_catalog.now(),
    moved    timestamptz
);
COMMENT ON TABLE gundb.consumer_state IS
    'Consumers, with the clock up to which each has read. To read it, query gundb.consumer.';
SELECT pg_catalog.pg_extension_config_dump('gundb.consumer_state', '');
CREATE TABLE gundb.consumer_option (
    name     text PRIMARY KEY,
    reverted text NOT NULL
);
COMMENT ON TABLE gundb.consumer_option IS 'Options of consumers that differ from the defaults.';
SELECT pg_catalog.pg_extension_config_dump('gundb.consumer_option', '');
CREATE TABLE gundb.consumer_skipped (
    consumer text NOT NULL,
    stream   text NOT NULL,
    id       uuid NOT NULL,
    PRIMARY KEY (consumer, stream, id)
);
COMMENT ON TABLE gundb.consumer_skipped IS 'Reverted events that a consumer has skipped.';
SELECT pg_catalog.pg_extension_config_dump('gundb.consumer_skipped', '');

CREATE FUNCTION gundb.consumer_options() RETURNS SETOF gundb.consumer_option
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.consumer_options() IS
    'Returns the rows of gundb.consumer_option. Error 55P03, with the pid, while another session locks it.';

CREATE FUNCTION gundb.consumers()
    RETURNS TABLE (name text, stream text, types text[], "position" gundb.clock, owner name, lag bigint, moved timestamptz)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_consumers';
COMMENT ON FUNCTION gundb.consumers() IS 'Returns the consumers with their lag.';
CREATE VIEW gundb.consumer AS
    SELECT c.*, coalesce(o.reverted, 'include') AS reverted
      FROM gundb.consumers() c LEFT JOIN gundb.consumer_options() o USING (name);
COMMENT ON VIEW gundb.consumer IS 'Consumers, with their position and lag.';
GRANT SELECT ON gundb.consumer TO PUBLIC;

CREATE FUNCTION gundb.create_consumer(
    name text, stream text DEFAULT NULL, types text[] DEFAULT NULL, start text DEFAULT 'beginning',
    after gundb.clock DEFAULT NULL
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_create_consumer';
COMMENT ON FUNCTION gundb.create_consumer(text, text, text[], text, gundb.clock) IS
    'Creates a consumer: a reader whose position is stored. It belongs to the caller. stream: the stream that it '
    'reads; by default all that its owner may read. types: only these event types. start: ''beginning'' or ''end''. '
    'after: start after this clock instead. A consumer is one site''s own: a consumer of the same name at another '
    'site gets the same events again.';
CREATE FUNCTION gundb.consume(name text, max integer DEFAULT 100, wait interval DEFAULT '0') RETURNS TABLE (
    stream text, dot gundb.dot, hlc gundb.hlc, xact gundb.hlc, id uuid, type text, key text, data jsonb, meta jsonb,
    next gundb.clock
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'gundb_consume';
COMMENT ON FUNCTION gundb.consume(text, integer, interval) IS
    'Returns the consumer''s next events and moves its position in the same transaction, so a rollback makes it '
    'return them again. Transactions are returned whole; max is as for gundb.read. wait: how long to wait for new '
    'events if there are none, at READ COMMITTED only. If two sessions use one consumer, the second waits for the '
    'first.';
CREATE FUNCTION gundb.seek_consumer(name text, start text DEFAULT 'beginning', after gundb.clock DEFAULT NULL) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_seek_consumer';
COMMENT ON FUNCTION gundb.seek_consumer(text, text, gundb.clock) IS
    'Moves a consumer to the ''beginning'' or ''end'', or after a clock.';
CREATE FUNCTION gundb.set_consumer(name text, reverted text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_set_consumer';
COMMENT ON FUNCTION gundb.set_consumer(text, text) IS
    'Changes how a consumer treats reverted events. ''include'', the default, returns all events. ''skip'' leaves out '
    'events that are reverted when the consumer reaches them, and their reverts; this takes an index lookup for each '
    'event.';
CREATE FUNCTION gundb.drop_consumer(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_drop_consumer';
COMMENT ON FUNCTION gundb.drop_consumer(text) IS 'Drops a consumer.';
-- ====================================================================================================================
-- gundb: causality, digests, proofs
-- ====================================================================================================================

CREATE FUNCTION gundb.context(event anyelement) RETURNS gundb.clock
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_context';
COMMENT ON FUNCTION gundb.context(anyelement) IS
    'Returns the context of an event: the clock of what its author had seen when appending it. event: a row of a '
    'stream''s table or of gundb.event, or a dot. Needs SELECT on the stream''s table.';
CREATE FUNCTION gundb.happened_before(a anyelement, b anyelement) RETURNS boolean
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_happened_before';
COMMENT ON FUNCTION gundb.happened_before(anyelement, anyelement) IS
    'Returns whether the author of event b had seen event a. Takes two rows of the same table, or two dots. Not '
    'transitive across sites while transactions are open.';
CREATE FUNCTION gundb.concurrent(a anyelement, b anyelement) RETURNS boolean
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_concurrent';
COMMENT ON FUNCTION gundb.concurrent(anyelement, anyelement) IS
    'Returns whether neither author had seen the other''s event. Takes two rows of the same table, or two dots.';
CREATE FUNCTION gundb.causal_sort(dots gundb.dot[], contexts gundb.clock[] DEFAULT NULL)
    RETURNS TABLE (place bigint, dot gundb.dot)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_causal_sort';
COMMENT ON FUNCTION gundb.causal_sort(gundb.dot[], gundb.clock[]) IS
    'Sorts events so that each one follows all those that its author had seen; otherwise they are ordered by dot. '
    'contexts: for events that are not here, their contexts, in the same order as dots. Error GD012 if the contexts '
    'form a cycle.';

CREATE FUNCTION gundb.dot_name(dot gundb.dot) RETURNS text
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_dot_name';
COMMENT ON FUNCTION gundb.dot_name(gundb.dot) IS
    'Returns a dot as text with names instead of UUIDs: site/stream/lane/seq. Error GD011, with the UUIDs, if several '
    'sites have this name.';
CREATE FUNCTION gundb.dot_named(name text) RETURNS gundb.dot
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_dot_named';
COMMENT ON FUNCTION gundb.dot_named(text) IS
    'Returns the dot for a text that gundb.dot_name has returned. Error GD011, with the UUIDs, if several sites have '
    'this name.';

CREATE FUNCTION gundb.id_of(dot gundb.dot) RETURNS uuid
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_id_of';
COMMENT ON FUNCTION gundb.id_of(gundb.dot) IS
    'Returns the id of a stored event. NULL if the event is not here, while its stream is locked, or if the caller '
    'neither may read the whole stream nor is a member of pg_monitor.';
CREATE FUNCTION gundb.author_of(dot gundb.dot) RETURNS text
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_author_of';
COMMENT ON FUNCTION gundb.author_of(gundb.dot) IS
    'Returns the name of the site that wrote an event. NULL while another session locks gundb.definition.';

CREATE FUNCTION gundb.digest(stream text DEFAULT NULL, clock gundb.clock DEFAULT NULL) RETURNS uuid
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_digest';
COMMENT ON FUNCTION gundb.digest(text, gundb.clock) IS
    'Returns a hash of the events of a stream, or of all streams. Two sites have the same hash exactly if they have '
    'the same events. clock: only of the events that it covers; error GD007 if some of them are not here. The time '
    'depends on the number of lanes, not of events.';
CREATE FUNCTION gundb.verify(stream text DEFAULT NULL)
    RETURNS TABLE (stream text, site uuid, lane gundb.lane, seq bigint, problem text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_verify';
COMMENT ON FUNCTION gundb.verify(text) IS
    'Checks the stored events of a stream, or of all that the caller may read, against their hashes. Returns the '
    'first damaged or missing event of each lane; no rows if all is well. Reads every event.';
-- ====================================================================================================================
-- gundb: administration and health
-- ====================================================================================================================

CREATE FUNCTION gundb.reset() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_reset';
COMMENT ON FUNCTION gundb.reset() IS
    'Deletes all events and moves all consumers to the beginning. Streams and event types stay. For test suites: '
    'error 55000 if this site ever had a peer. Blocks all appends meanwhile.';
CREATE FUNCTION gundb.uninstall(keep_tables boolean DEFAULT true) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_uninstall';
COMMENT ON FUNCTION gundb.uninstall(boolean) IS
    'Turns all streams into plain tables, so that DROP EXTENSION gundb is possible. keep_tables => false drops them '
    'instead. Rewrites the tables.';
CREATE FUNCTION gundb.begin_restore() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_begin_restore';
COMMENT ON FUNCTION gundb.begin_restore() IS
    'Starts a restore: until gundb.end_restore or the first append, rows can be loaded into streams with their '
    'original site, lane and seq, in every session. For data-only dumps. Only superusers may do this; error 55000 '
    'once this site has appended events. If the original database stays in use, call gundb.new_identity afterwards.';
CREATE FUNCTION gundb.end_restore() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_end_restore';
COMMENT ON FUNCTION gundb.end_restore() IS 'Ends the restore that gundb.begin_restore has started.';

CREATE FUNCTION gundb.grant_admin(role name) RETURNS void
    LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF role IS NULL THEN
        RAISE EXCEPTION 'argument "role" must not be null' USING ERRCODE = '22004';
    END IF;
    EXECUTE format(
        'GRANT EXECUTE ON FUNCTION gundb.create_stream(text, text, boolean), gundb.drop_stream(text),
             gundb.detach_stream(text), gundb.define_event(text, text, jsonb, integer, regprocedure),
             gundb.set_site_name(text), gundb.create_view(text, text, json, text, text[], text, text[], boolean),
             gundb.create_reducer_view(text, text, regprocedure, jsonb, text),
             gundb.track_table(regclass, text), gundb.untrack_table(regclass),
             gundb.track_table_with(regclass, text[], text[], boolean, text), gundb.once(text, text)
         TO %I', role);
END
$$;
COMMENT ON FUNCTION gundb.grant_admin(name) IS
    'Lets a role create, drop and detach streams, create views of its own streams, track its own tables, define event '
    'types, and name the site. REVOKE takes it back.';

CREATE FUNCTION gundb.status(
    OUT worker boolean, OUT library_version text, OUT run text, OUT hlc gundb.hlc, OUT drift_ms bigint,
    OUT lane_floor bigint, OUT restoring boolean
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_status';
COMMENT ON FUNCTION gundb.status() IS
    'Returns the state of gundb in this database: whether the worker is running, the version of the loaded library, '
    'the current run, the hybrid logical clock and how far it is ahead of the system clock, the lowest lane number '
    'that is free, and whether a restore is in progress. gundb.health interprets it.';

REVOKE ALL ON FUNCTION gundb.reset(), gundb.uninstall(boolean), gundb.begin_restore(), gundb.end_restore(),
    gundb.grant_admin(name), gundb.status() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.status() TO pg_monitor;
-- ====================================================================================================================
-- gundb: CRDT values
--
-- Eleven types whose values merge, in any order and however often, to the same value. A value is a varlena of the bytes
-- in docs/format.md; equal values have equal bytes, so comparing, hashing and sending are bytea's own functions. A loop
-- creates what all types have in common. The functions that change a value follow.
--
-- Most changes are numbered by the site that makes them. The first one may have to create the site's UUID or write the
-- run's record, so these functions are VOLATILE, and PARALLEL UNSAFE because parallel workers cannot write. Functions
-- that only remove what the value contains, and additions to a gset, need no site: they are IMMUTABLE, PARALLEL SAFE.
--
-- All are STRICT, like the operators of numbers: a NULL gives NULL.
-- ====================================================================================================================

-- --------------------------------------------------------------------------------------------------------------------
-- Common to all types
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.crdt_merge_combine(internal, internal) RETURNS internal
    LANGUAGE c IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_merge_combine';
COMMENT ON FUNCTION gundb.crdt_merge_combine(internal, internal) IS 'Combines two states of the aggregate merge.';
CREATE FUNCTION gundb.crdt_merge_serial(internal) RETURNS bytea
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_merge_serial';
COMMENT ON FUNCTION gundb.crdt_merge_serial(internal) IS 'Serializes a state of the aggregate merge.';
CREATE FUNCTION gundb.crdt_merge_deserial(bytea, internal) RETURNS internal
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_merge_deserial';
COMMENT ON FUNCTION gundb.crdt_merge_deserial(bytea, internal) IS 'Reads a serialized state of the aggregate merge.';

DO $do$
DECLARE
    kind record;
    f record;
BEGIN
    FOR kind IN
        SELECT * FROM (VALUES
            ('gcounter',  'numeric', 'numeric', 'A counter that only grows.'),
            ('pncounter', 'numeric', 'numeric', 'A counter that grows and shrinks.'),
            ('bcounter',  'numeric', 'numeric', 'A counter that never falls below zero: a site can subtract only what it has added or got by gundb.transfer.'),
            ('lww',       'jsonb',   'jsonb',   'A register: the last write wins.'),
            ('mv',        'jsonb',   'jsonb',   'A register that keeps concurrent writes until a later write replaces them.'),
            ('gset',      'text[]',  'texts',   'A set of texts that only grows.'),
            ('set',       'text[]',  'texts',   'A set of texts. An add wins over a concurrent remove.'),
            ('rw_set',    'text[]',  'texts',   'A set of texts. A remove wins over a concurrent add.'),
            ('flag',      'boolean', 'boolean', 'A flag, off at first. An enable wins over a concurrent disable.'),
            ('dw_flag',   'boolean', 'boolean', 'A flag, off at first. A disable wins over a concurrent enable.'),
            ('map',       'jsonb',   'jsonb',   'A map from texts to JSON. A put wins over a concurrent remove, and the last of concurrent puts wins.')
        ) AS v (name, result, symbol, meaning)
    LOOP
        EXECUTE format($sql$
            CREATE TYPE gundb.%1$I;
            CREATE FUNCTION gundb.%1$s_in(cstring) RETURNS gundb.%1$I
                LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_%1$s_in';
            CREATE FUNCTION gundb.%1$s_out(gundb.%1$I) RETURNS cstring
                LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_out';
            CREATE FUNCTION gundb.%1$s_recv(internal) RETURNS gundb.%1$I
                LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_%1$s_recv';
            CREATE FUNCTION gundb.%1$s_send(gundb.%1$I) RETURNS bytea
                LANGUAGE internal IMMUTABLE STRICT PARALLEL SAFE AS 'byteasend';
            CREATE TYPE gundb.%1$I (
                INPUT = gundb.%1$s_in, OUTPUT = gundb.%1$s_out, RECEIVE = gundb.%1$s_recv, SEND = gundb.%1$s_send,
                INTERNALLENGTH = VARIABLE, STORAGE = extended, ALIGNMENT = int4
            );
            COMMENT ON TYPE gundb.%1$I IS %2$L;
            COMMENT ON FUNCTION gundb.%1$s_in(cstring) IS 'Reads the text form of %1$s; {} is empty. 22P02 if it is malformed.';
            COMMENT ON FUNCTION gundb.%1$s_out(gundb.%1$I) IS 'Prints the text form of %1$s.';
            COMMENT ON FUNCTION gundb.%1$s_recv(internal) IS 'Reads the binary form of %1$s. 22P03 if it is malformed.';
            COMMENT ON FUNCTION gundb.%1$s_send(gundb.%1$I) IS 'Prints the binary form of %1$s.';
            $sql$, kind.name, kind.meaning || ' A column of this type does not replicate by itself; only streams do. '
                'The empty value is ''{}''. To copy a value to another row, use gundb.reissue().');

        -- Values are compared by their bytes. The order means nothing, but DISTINCT, GROUP BY and UNIQUE need one.
        FOR f IN
            SELECT * FROM (VALUES
                ('eq', '=',  '=',  '<>', 'eqsel',       'eqjoinsel'),
                ('ne', '<>', '<>', '=',  'neqsel',      'neqjoinsel'),
                ('lt', '<',  '>',  '>=', 'scalarltsel', 'scalarltjoinsel'),
                ('le', '<=', '>=', '>',  'scalarlesel', 'scalarlejoinsel'),
                ('gt', '>',  '<',  '<=', 'scalargtsel', 'scalargtjoinsel'),
                ('ge', '>=', '<=', '<',  'scalargesel', 'scalargejoinsel')
            ) AS v (suffix, operator, commutator, negator, restrict, joins)
        LOOP
            EXECUTE format($sql$
                CREATE FUNCTION gundb.%1$s_%2$s(gundb.%1$I, gundb.%1$I) RETURNS boolean
                    LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS 'bytea%2$s';
                COMMENT ON FUNCTION gundb.%1$s_%2$s(gundb.%1$I, gundb.%1$I) IS 'Implements %3$s of %1$s.';
                CREATE OPERATOR pg_catalog.%3$s (
                    LEFTARG = gundb.%1$I, RIGHTARG = gundb.%1$I, FUNCTION = gundb.%1$s_%2$s,
                    COMMUTATOR = OPERATOR(pg_catalog.%4$s), NEGATOR = OPERATOR(pg_catalog.%5$s),
                    RESTRICT = %6$s, JOIN = %7$s %8$s
                );
                $sql$, kind.name, f.suffix, f.operator, f.commutator, f.negator, f.restrict, f.joins,
                CASE f.operator WHEN '=' THEN ', HASHES, MERGES' ELSE '' END);
        END LOOP;
        EXECUTE format($sql$
            CREATE FUNCTION gundb.%1$s_cmp(gundb.%1$I, gundb.%1$I) RETURNS integer
                LANGUAGE internal IMMUTABLE STRICT LEAKPROOF PARALLEL SAFE AS 'byteacmp';
            COMMENT ON FUNCTION gundb.%1$s_cmp(gundb.%1$I, gundb.%1$I) IS 'Orders two values of %1$s by their bytes.';
            CREATE FUNCTION gundb.%1$s_hash(gundb.%1$I) RETURNS integer
                LANGUAGE internal IMMUTABLE STRICT PARALLEL SAFE AS 'hashvarlena';
            COMMENT ON FUNCTION gundb.%1$s_hash(gundb.%1$I) IS 'Hash of a value of %1$s.';
            CREATE FUNCTION gundb.%1$s_hash(gundb.%1$I, bigint) RETURNS bigint
                LANGUAGE internal IMMUTABLE STRICT PARALLEL SAFE AS 'hashvarlenaextended';
            COMMENT ON FUNCTION gundb.%1$s_hash(gundb.%1$I, bigint) IS 'Hash of a value of %1$s, with a salt.';
            CREATE OPERATOR CLASS gundb.%1$s_ops DEFAULT FOR TYPE gundb.%1$I USING btree AS
                OPERATOR 1 pg_catalog.<, OPERATOR 2 pg_catalog.<=, OPERATOR 3 pg_catalog.=, OPERATOR 4 pg_catalog.>=,
                OPERATOR 5 pg_catalog.>, FUNCTION 1 gundb.%1$s_cmp(gundb.%1$I, gundb.%1$I);
            CREATE OPERATOR CLASS gundb.%1$s_hash_ops DEFAULT FOR TYPE gundb.%1$I USING hash AS
                OPERATOR 1 pg_catalog.=, FUNCTION 1 gundb.%1$s_hash(gundb.%1$I),
                FUNCTION 2 gundb.%1$s_hash(gundb.%1$I, bigint);

            CREATE FUNCTION gundb.merge(a gundb.%1$I, b gundb.%1$I) RETURNS gundb.%1$I
                LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_merge';
            COMMENT ON FUNCTION gundb.merge(gundb.%1$I, gundb.%1$I) IS 'Merges two copies of a value: the result has the changes of both. Same as ||.';
            CREATE OPERATOR pg_catalog.|| (
                LEFTARG = gundb.%1$I, RIGHTARG = gundb.%1$I, FUNCTION = gundb.merge, COMMUTATOR = OPERATOR(pg_catalog.||)
            );
            CREATE FUNCTION gundb.crdt_merge_step(internal, gundb.%1$I) RETURNS internal
                LANGUAGE c IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_merge_step';
            COMMENT ON FUNCTION gundb.crdt_merge_step(internal, gundb.%1$I) IS 'Transition function of the aggregate merge.';
            CREATE FUNCTION gundb.crdt_merge_final(internal, gundb.%1$I) RETURNS gundb.%1$I
                LANGUAGE c IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_merge_final';
            COMMENT ON FUNCTION gundb.crdt_merge_final(internal, gundb.%1$I) IS 'Final function of the aggregate merge.';
            CREATE AGGREGATE gundb.merge(gundb.%1$I) (
                SFUNC = gundb.crdt_merge_step, STYPE = internal, FINALFUNC = gundb.crdt_merge_final, FINALFUNC_EXTRA,
                COMBINEFUNC = gundb.crdt_merge_combine, SERIALFUNC = gundb.crdt_merge_serial,
                DESERIALFUNC = gundb.crdt_merge_deserial, PARALLEL = SAFE
            );
            COMMENT ON AGGREGATE gundb.merge(gundb.%1$I) IS
                'Merges copies of one value: the result has the changes of all of them. Ignores NULLs. '
                'To combine values of different rows, pass them through gundb.reissue() first.';

            CREATE FUNCTION gundb.value(value gundb.%1$I) RETURNS %2$s
                LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_%3$s';
            COMMENT ON FUNCTION gundb.value(gundb.%1$I) IS 'Returns the current value in a plain PostgreSQL type.';
            CREATE FUNCTION gundb.jsonb(value gundb.%1$I) RETURNS jsonb
                LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_jsonb';
            COMMENT ON FUNCTION gundb.jsonb(gundb.%1$I) IS 'Returns the current value as JSON.';
            CREATE CAST (gundb.%1$I AS jsonb) WITH FUNCTION gundb.jsonb(gundb.%1$I) AS ASSIGNMENT;
            CREATE FUNCTION gundb.inspect(
                value gundb.%1$I, OUT kind text, OUT bytes bigint, OUT replicas bigint, OUT ranges bigint, OUT entries bigint
            )
                LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_inspect';
            COMMENT ON FUNCTION gundb.inspect(gundb.%1$I) IS
                'Returns the internals of a value: its size before compression (bytes), the databases that have changed it '
                '(replicas), ranges of their changes (as many as replicas, unless some changes are missing), and entries.';
            CREATE FUNCTION gundb.reissue(value gundb.%1$I) RETURNS gundb.%1$I
                LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_reissue';
            COMMENT ON FUNCTION gundb.reissue(gundb.%1$I) IS
                'Returns an independent copy of a value, for another row. Original and copy can both be changed and merged '
                'later: counters then add up, and sets have the elements of both.';
            $sql$, kind.name, kind.result, kind.symbol);
    END LOOP;
END
$do$;

CREATE CAST (gundb.flag    AS boolean) WITH FUNCTION gundb.value(gundb.flag)    AS ASSIGNMENT;
CREATE CAST (gundb.dw_flag AS boolean) WITH FUNCTION gundb.value(gundb.dw_flag) AS ASSIGNMENT;
CREATE CAST (gundb.gset    AS text[])  WITH FUNCTION gundb.value(gundb.gset)    AS ASSIGNMENT;
CREATE CAST (gundb.set     AS text[])  WITH FUNCTION gundb.value(gundb.set)     AS ASSIGNMENT;
CREATE CAST (gundb.rw_set  AS text[])  WITH FUNCTION gundb.value(gundb.rw_set)  AS ASSIGNMENT;

CREATE FUNCTION gundb.replica() RETURNS text
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_replica';
COMMENT ON FUNCTION gundb.replica() IS
    'Returns the name under which this database changes CRDT values: its site and a number. A recovered backup, a '
    'promoted standby, and a database made from a dump or a template get another number, since it depends on the '
    'system identifier, the timeline and the database''s oid. A copied data directory keeps it. Error 25006 during '
    'recovery.';

-- --------------------------------------------------------------------------------------------------------------------
-- Counters
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.crdt_sum_combine(internal, internal) RETURNS internal
    LANGUAGE c IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_sum_combine';
COMMENT ON FUNCTION gundb.crdt_sum_combine(internal, internal) IS 'Combines two states of sum over counters.';
CREATE FUNCTION gundb.crdt_sum_serial(internal) RETURNS bytea
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_sum_serial';
COMMENT ON FUNCTION gundb.crdt_sum_serial(internal) IS 'Serializes a state of sum over counters.';
CREATE FUNCTION gundb.crdt_sum_deserial(bytea, internal) RETURNS internal
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_sum_deserial';
COMMENT ON FUNCTION gundb.crdt_sum_deserial(bytea, internal) IS 'Reads a serialized state of sum over counters.';
CREATE FUNCTION gundb.crdt_sum_final(internal) RETURNS numeric
    LANGUAGE c IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_sum_final';
COMMENT ON FUNCTION gundb.crdt_sum_final(internal) IS 'Final function of sum over counters.';

DO $do$
DECLARE
    kind text;
BEGIN
    FOREACH kind IN ARRAY ARRAY['gcounter', 'pncounter', 'bcounter'] LOOP
        EXECUTE format($sql$
            CREATE CAST (gundb.%1$I AS numeric) WITH FUNCTION gundb.value(gundb.%1$I) AS ASSIGNMENT;
            CREATE FUNCTION gundb.int8(value gundb.%1$I) RETURNS bigint
                LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_int8';
            COMMENT ON FUNCTION gundb.int8(gundb.%1$I) IS 'Returns the current value of the counter. Error 22003 if it is out of range for bigint.';
            CREATE CAST (gundb.%1$I AS bigint) WITH FUNCTION gundb.int8(gundb.%1$I) AS ASSIGNMENT;

            CREATE FUNCTION gundb.crdt_sum_step(internal, gundb.%1$I) RETURNS internal
                LANGUAGE c IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_sum_step';
            COMMENT ON FUNCTION gundb.crdt_sum_step(internal, gundb.%1$I) IS 'Transition function of sum over counters.';
            CREATE AGGREGATE pg_catalog.sum(gundb.%1$I) (
                SFUNC = gundb.crdt_sum_step, STYPE = internal, FINALFUNC = gundb.crdt_sum_final,
                COMBINEFUNC = gundb.crdt_sum_combine, SERIALFUNC = gundb.crdt_sum_serial,
                DESERIALFUNC = gundb.crdt_sum_deserial, PARALLEL = SAFE
            );
            COMMENT ON AGGREGATE pg_catalog.sum(gundb.%1$I) IS 'Sum of different counters. For copies of one counter, use gundb.merge.';

            CREATE FUNCTION gundb.add(counter gundb.%1$I, amount bigint) RETURNS gundb.%1$I
                LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_add';
            CREATE OPERATOR pg_catalog.+ (LEFTARG = gundb.%1$I, RIGHTARG = bigint, FUNCTION = gundb.add);
            $sql$, kind);
    END LOOP;
    FOREACH kind IN ARRAY ARRAY['pncounter', 'bcounter'] LOOP
        EXECUTE format($sql$
            CREATE FUNCTION gundb.subtract(counter gundb.%1$I, amount bigint) RETURNS gundb.%1$I
                LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_subtract';
            CREATE OPERATOR pg_catalog.- (LEFTARG = gundb.%1$I, RIGHTARG = bigint, FUNCTION = gundb.subtract);
            $sql$, kind);
    END LOOP;
END
$do$;
COMMENT ON FUNCTION gundb.add(gundb.gcounter, bigint) IS
    'Adds an amount to the counter. Same as +. Error 22023 if the amount is negative, 22003 if this site''s share '
    'would exceed 2^64 - 1.';
COMMENT ON FUNCTION gundb.add(gundb.pncounter, bigint) IS
    'Adds an amount to the counter, or subtracts it if it is negative. Same as +. Error 22003 if this site''s share '
    'would exceed 2^64 - 1.';
COMMENT ON FUNCTION gundb.add(gundb.bcounter, bigint) IS
    'Adds an amount to the counter, and lets this site subtract as much later. Same as +. Error 22023 if the amount '
    'is negative.';
COMMENT ON FUNCTION gundb.subtract(gundb.pncounter, bigint) IS
    'Subtracts an amount from the counter, or adds it if it is negative. Same as -.';
COMMENT ON FUNCTION gundb.subtract(gundb.bcounter, bigint) IS
    'Subtracts an amount from the counter. Same as -. Error 23514 if this site may not subtract so much '
    '(gundb.available), even if the counter''s value is larger; 22023 if the amount is negative.';

CREATE FUNCTION gundb.transfer(counter gundb.bcounter, recipient text, amount bigint) RETURNS gundb.bcounter
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_transfer';
COMMENT ON FUNCTION gundb.transfer(gundb.bcounter, text, bigint) IS
    'Transfers the right to subtract an amount from this site to another one. recipient: the result of '
    'gundb.replica() there. Error 23514 if this site may not subtract so much itself.';
CREATE FUNCTION gundb.available(counter gundb.bcounter, replica text DEFAULT NULL) RETURNS numeric
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_available';
COMMENT ON FUNCTION gundb.available(gundb.bcounter, text) IS
    'Returns how much this site may subtract, or another one (the result of gundb.replica() there), according to this '
    'copy of the value.';

-- --------------------------------------------------------------------------------------------------------------------
-- Sets
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.add("set" gundb.gset, element text) RETURNS gundb.gset
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_gset_add';
COMMENT ON FUNCTION gundb.add(gundb.gset, text) IS 'Adds an element to the set. It cannot be removed.';
CREATE FUNCTION gundb.add("set" gundb.set, element text) RETURNS gundb.set
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_add_element';
COMMENT ON FUNCTION gundb.add(gundb.set, text) IS 'Adds an element to the set. This wins over a concurrent remove.';
CREATE FUNCTION gundb.add("set" gundb.rw_set, element text) RETURNS gundb.rw_set
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_add_element';
COMMENT ON FUNCTION gundb.add(gundb.rw_set, text) IS 'Adds an element to the set. A concurrent remove wins over this.';
CREATE FUNCTION gundb.remove("set" gundb.set, element text) RETURNS gundb.set
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_remove';
COMMENT ON FUNCTION gundb.remove(gundb.set, text) IS
    'Removes an element from the set. A concurrent add wins over this.';
CREATE FUNCTION gundb.remove("set" gundb.rw_set, element text) RETURNS gundb.rw_set
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_rw_set_remove';
COMMENT ON FUNCTION gundb.remove(gundb.rw_set, text) IS
    'Removes an element from the set. This wins over a concurrent add. The value keeps the removed element '
    'internally.';

DO $do$
DECLARE
    kind text;
BEGIN
    FOREACH kind IN ARRAY ARRAY['gset', 'set', 'rw_set'] LOOP
        EXECUTE format($sql$
            CREATE FUNCTION gundb.contains("set" gundb.%1$I, element text) RETURNS boolean
                LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_contains';
            COMMENT ON FUNCTION gundb.contains(gundb.%1$I, text) IS 'Returns whether the set contains an element. Same as @>.';
            CREATE OPERATOR pg_catalog.@> (
                LEFTARG = gundb.%1$I, RIGHTARG = text, FUNCTION = gundb.contains, RESTRICT = contsel, JOIN = contjoinsel
            );
            $sql$, kind);
    END LOOP;
END
$do$;

-- --------------------------------------------------------------------------------------------------------------------
-- Registers
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.set(register gundb.lww, value text) RETURNS gundb.lww
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_set_text';
COMMENT ON FUNCTION gundb.set(gundb.lww, text) IS
    'Replaces the register''s value by a text. This counts as the later write, even if the present value comes from a '
    'site whose clock is ahead.';
CREATE FUNCTION gundb.set(register gundb.lww, value jsonb) RETURNS gundb.lww
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_set_jsonb';
COMMENT ON FUNCTION gundb.set(gundb.lww, jsonb) IS
    'Replaces the register''s value by JSON. This counts as the later write, even if the present value comes from a '
    'site whose clock is ahead.';
CREATE FUNCTION gundb.set(register gundb.mv, value text) RETURNS gundb.mv
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_set_text';
COMMENT ON FUNCTION gundb.set(gundb.mv, text) IS
    'Replaces the register''s present values by a text. Concurrent writes are kept beside it.';
CREATE FUNCTION gundb.set(register gundb.mv, value jsonb) RETURNS gundb.mv
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_set_jsonb';
COMMENT ON FUNCTION gundb.set(gundb.mv, jsonb) IS
    'Replaces the register''s present values by JSON. Concurrent writes are kept beside it.';
CREATE FUNCTION gundb.clear(register gundb.mv) RETURNS gundb.mv
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_clear';
COMMENT ON FUNCTION gundb.clear(gundb.mv) IS 'Removes the register''s present values. Concurrent writes are kept.';
CREATE FUNCTION gundb.text_array(register gundb.mv) RETURNS text[]
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
    RETURN ARRAY(SELECT pg_catalog.jsonb_array_elements_text(gundb.value(register)));
COMMENT ON FUNCTION gundb.text_array(gundb.mv) IS
    'Returns the register''s values as text: strings as they are, other JSON as printed, null as NULL.';
CREATE CAST (gundb.mv AS text[]) WITH FUNCTION gundb.text_array(gundb.mv) AS ASSIGNMENT;

-- --------------------------------------------------------------------------------------------------------------------
-- Flags
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.enable(flag gundb.flag) RETURNS gundb.flag
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_enable';
COMMENT ON FUNCTION gundb.enable(gundb.flag) IS 'Turns the flag on. This wins over a concurrent disable.';
CREATE FUNCTION gundb.enable(flag gundb.dw_flag) RETURNS gundb.dw_flag
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_enable';
COMMENT ON FUNCTION gundb.enable(gundb.dw_flag) IS 'Turns the flag on. A concurrent disable wins over this.';
CREATE FUNCTION gundb.disable(flag gundb.flag) RETURNS gundb.flag
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_clear';
COMMENT ON FUNCTION gundb.disable(gundb.flag) IS 'Turns the flag off. A concurrent enable wins over this.';
CREATE FUNCTION gundb.disable(flag gundb.dw_flag) RETURNS gundb.dw_flag
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_dw_flag_disable';
COMMENT ON FUNCTION gundb.disable(gundb.dw_flag) IS 'Turns the flag off. This wins over a concurrent enable.';

-- --------------------------------------------------------------------------------------------------------------------
-- Map
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.put(map gundb.map, key text, value jsonb) RETURNS gundb.map
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_put';
COMMENT ON FUNCTION gundb.put(gundb.map, text, jsonb) IS
    'Stores a value under a key. This wins over a concurrent remove.';
CREATE FUNCTION gundb.remove(map gundb.map, key text) RETURNS gundb.map
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_crdt_remove';
COMMENT ON FUNCTION gundb.remove(gundb.map, text) IS 'Removes a key with its value. A concurrent put wins over this.';
-- ====================================================================================================================
-- gundb: views
--
-- A view is a plain table with a row for each key. Only gundb writes to it. gundb.view_state has what is needed to add
-- further events to a row, such as the count for an average, or the removes of a set.
-- ====================================================================================================================

CREATE SEQUENCE gundb.view_number AS integer;
COMMENT ON SEQUENCE gundb.view_number IS 'Numbers for views, by which gundb''s other tables refer to them.';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_number', '');
GRANT SELECT ON SEQUENCE gundb.view_number TO PUBLIC;

CREATE TABLE gundb.view_definition (
    relation regclass NOT NULL PRIMARY KEY,
    number   integer  NOT NULL UNIQUE,
    stream   text     NOT NULL,
    columns  json     NOT NULL,
    key      text     NOT NULL,
    types    text[],
    filter   text,
    deletes  text[]   NOT NULL,
    strict   boolean  NOT NULL,
    initial  jsonb
);
COMMENT ON TABLE gundb.view_definition IS 'Definitions of this site''s views. To read it, query gundb.view.';
COMMENT ON COLUMN gundb.view_definition.initial IS
    'State with which a reducer starts; NULL for other views. The reducer is the function in the default of the '
    'column "state", so PostgreSQL keeps it while the view exists, follows its renames, and dumps it.';
CREATE INDEX view_definition_stream ON gundb.view_definition (stream);
SELECT pg_catalog.pg_extension_config_dump('gundb.view_definition', '');

CREATE TABLE gundb.view_state (
    view  integer NOT NULL,
    key   bytea   NOT NULL,
    state bytea   NOT NULL,
    PRIMARY KEY (view, key)
) USING heap WITH (fillfactor = 80);
COMMENT ON TABLE gundb.view_state IS
    'Internal state of each row of a view, to which further events are added ("Formats" in the manual). Transactions that '
    'change the same row wait for each other here.';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_state', '');

CREATE TABLE gundb.view_skipped (
    view   integer NOT NULL,
    lane   integer NOT NULL,
    events bigint  NOT NULL,
    PRIMARY KEY (view, lane)
);
COMMENT ON TABLE gundb.view_skipped IS
    'Number of events without a key, for each view. There is a row for each lane, so that transactions do not wait '
    'for each other.';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_skipped', '');

CREATE TABLE gundb.view_suspect (
    view integer PRIMARY KEY
);
COMMENT ON TABLE gundb.view_suspect IS
    'Views that may lack events because of a bug in an earlier release, by their numbers. gundb.rebuild_view gives a '
    'view a new number, which takes it off this list.';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_suspect', '');

CREATE TABLE gundb.view_pending (
    view     integer     NOT NULL,
    key      text,
    dot      gundb.dot   NOT NULL,
    reason   text        NOT NULL,
    sqlstate text        NOT NULL,
    refused  boolean     NOT NULL,
    since    timestamptz NOT NULL,
    tries    integer     NOT NULL
);
COMMENT ON TABLE gundb.view_pending IS
    'Events that a view could not use, with the reason. To read it, query gundb.pending.';
COMMENT ON COLUMN gundb.view_pending.refused IS
    'True if a constraint, index or trigger on the view''s table rejected the row; false if the view cannot use the '
    'event itself.';
CREATE INDEX view_pending_view ON gundb.view_pending (view);
SELECT pg_catalog.pg_extension_config_dump('gundb.view_pending', '');

CREATE FUNCTION gundb.maintain() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_maintain';
COMMENT ON FUNCTION gundb.maintain() IS
    'Trigger function of streams that have views. Updates the views when events are appended.';
CREATE FUNCTION gundb.guard_view() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_guard_view';
COMMENT ON FUNCTION gundb.guard_view() IS 'Trigger function of views. Rejects direct changes to their tables (GD014).';

CREATE FUNCTION gundb.create_view(
    name text, stream text, columns json, key text DEFAULT '@key', types text[] DEFAULT NULL,
    filter text DEFAULT NULL, delete text[] DEFAULT NULL, strict boolean DEFAULT false
) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_create_view';
COMMENT ON FUNCTION gundb.create_view(text, text, json, text, text[], text, text[], boolean) IS
    'Creates a view and returns its table, which has a row for each key of a stream. From then on, every append '
    'updates it in the same transaction. name: the table''s name, or schema.name. columns: how events make each '
    'column ("Views and folds" in the manual). key: which parts of an event are the key. types, filter: which events count. delete: '
    'event types that delete the row. strict: an append fails if the view cannot use the event, which is otherwise '
    'listed in gundb.pending. If the same view exists already, only raises a notice. Appends to the stream continue '
    'meanwhile.';
CREATE FUNCTION gundb.create_reducer_view(
    name text, stream text, reducer regprocedure, initial jsonb DEFAULT '{}', key text DEFAULT '@key'
) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_create_reducer_view';
COMMENT ON FUNCTION gundb.create_reducer_view(text, text, regprocedure, jsonb, text) IS
    'Creates a view whose rows a function of yours computes, and returns its table. Besides the key it has one '
    'column, state jsonb. reducer: an IMMUTABLE function f(state jsonb, event gundb.event) RETURNS jsonb, which gets '
    'the events of a key one after the other, oldest first ("Views and folds" in the manual), and runs as the view''s owner. initial: '
    'the state before the first event. key: which parts of an event are the key. If the same view exists already, '
    'only raises a notice. Appends to the stream continue meanwhile.';
CREATE FUNCTION gundb.view_reducer(view regclass) RETURNS regprocedure
    LANGUAGE sql STABLE PARALLEL SAFE
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT d.refobjid::regprocedure
      FROM pg_attribute a
      JOIN pg_attrdef f ON f.adrelid = a.attrelid AND f.adnum = a.attnum
      JOIN pg_depend d ON d.classid = 'pg_attrdef'::regclass AND d.objid = f.oid AND d.refclassid = 'pg_proc'::regclass
     WHERE a.attrelid = view AND a.attname = 'state'
$$;
COMMENT ON FUNCTION gundb.view_reducer(regclass) IS
    'Returns the function of a reducer view, which is the one in the default of its column "state".';
CREATE FUNCTION gundb.drop_view(view regclass) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_drop_view';
COMMENT ON FUNCTION gundb.drop_view(regclass) IS
    'Drops a view. Its stream stays. Fails if other objects depend on the view''s table. Only the table''s owner may '
    'do this.';
CREATE FUNCTION gundb.alter_view(
    view regclass, add json DEFAULT NULL, change json DEFAULT NULL, drop text[] DEFAULT NULL
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_alter_view';
COMMENT ON FUNCTION gundb.alter_view(regclass, json, json, text[]) IS
    'Changes the columns of a view. drop: names of columns to drop. change, add: definitions of existing and of new '
    'columns, as for gundb.create_view. The table keeps its indexes, privileges and triggers, and your own columns. '
    'Only its owner may do this. Reads the whole stream; appends and queries wait only while the new columns are '
    'written.';
CREATE FUNCTION gundb.rebuild_view(view regclass) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_rebuild_view';
COMMENT ON FUNCTION gundb.rebuild_view(regclass) IS
    'Computes a view again from all events of its stream, including those that were pending, and returns its number '
    'of rows. Only the owner of its table may do this. Appends continue meanwhile, and queries see the old rows until '
    'the transaction commits.';
CREATE FUNCTION gundb.check_view(view regclass)
    RETURNS TABLE (key text, problem text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_check_view';
COMMENT ON FUNCTION gundb.check_view(regclass) IS
    'Returns the keys whose row or internal state differs from what their events give. There are none unless '
    'something was damaged, by the disk or by hand. Reads the whole stream.';

CREATE FUNCTION gundb.view_definitions() RETURNS SETOF gundb.view_definition
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.view_definitions() IS
    'Returns the rows of gundb.view_definition. Error 55P03, with the pid, while another session locks it.';

CREATE FUNCTION gundb.view_counts(view regclass, number integer, OUT skipped bigint, OUT pending bigint, OUT problem text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_view_counts';
COMMENT ON FUNCTION gundb.view_counts(regclass, integer) IS
    'Returns how many events have no key in a view (skipped) and how many it could not use (pending). problem: why '
    'these, or the number of rows, cannot be read now.';

CREATE FUNCTION gundb.is_view_locked(view regclass) RETURNS boolean
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_is_view_locked';
COMMENT ON FUNCTION gundb.is_view_locked(regclass) IS
    'Returns whether another session''s lock prevents reading a view.';

CREATE FUNCTION gundb.view_rows(view regclass) RETURNS bigint
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    found bigint;
BEGIN
    IF has_table_privilege(view, 'SELECT') AND NOT gundb.is_view_locked(view) THEN
        EXECUTE format('SELECT count(*) FROM ONLY %s', view) INTO found;
    END IF;
    RETURN found;
END
$$;
COMMENT ON FUNCTION gundb.view_rows(regclass) IS
    'Counts the rows of a view. NULL if the caller may not read it, or while another session locks its table.';

CREATE FUNCTION gundb.view_microseconds(view regclass) RETURNS double precision
    LANGUAGE c VOLATILE PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_view_microseconds';
COMMENT ON FUNCTION gundb.view_microseconds(regclass) IS
    'Returns how many microseconds it takes to update a view for an event of its stream: the average since the server '
    'started, or NULL if there is none.';

REVOKE ALL ON FUNCTION gundb.maintain(), gundb.guard_view(),
    gundb.create_view(text, text, json, text, text[], text, text[], boolean),
    gundb.create_reducer_view(text, text, regprocedure, jsonb, text) FROM PUBLIC;
-- ====================================================================================================================
-- gundb: tracked tables that several sites write to
--
-- The triggers and gundb.track_table are in 160-tracked-tables.sql. What sites say about a table is in gundb.definition.
-- ====================================================================================================================

CREATE FUNCTION gundb.track_table_with(
    "table" regclass, sum text[] DEFAULT NULL, exclude text[] DEFAULT NULL, theirs boolean DEFAULT false,
    stream text DEFAULT NULL
) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_track_table_with';
COMMENT ON FUNCTION gundb.track_table_with(regclass, text[], text[], boolean, text) IS
    'Like gundb.track_table, with choices. sum: columns in which whatever any site adds or takes away counts. exclude: '
    'columns that stay each site''s own. Both hold at all sites; NULL keeps the present choice. theirs: where this '
    'table and that of the other sites have different rows under one key, take the others'' in place of error GD017.';

CREATE FUNCTION gundb.once(name text, statement text DEFAULT NULL) RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_once';
COMMENT ON FUNCTION gundb.once(text, text) IS
    'Runs a migration''s statement and returns true, unless a migration of this name has run here, or at a site from '
    'which its effect has arrived. Without a statement, do the work yourself in the same transaction if it returns true.';

CREATE FUNCTION gundb.tracked_tables()
    RETURNS TABLE ("table" regclass, stream text, sum text[], exclude text[], begun_at text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_tracked_tables';
COMMENT ON FUNCTION gundb.tracked_tables() IS 'Returns the rows of gundb.tracked_table.';

CREATE VIEW gundb.tracked_table AS SELECT * FROM gundb.tracked_tables();
COMMENT ON VIEW gundb.tracked_table IS 'Tables that this site tracks.';
COMMENT ON COLUMN gundb.tracked_table."table" IS 'The table.';
COMMENT ON COLUMN gundb.tracked_table.stream IS 'Stream with its events.';
COMMENT ON COLUMN gundb.tracked_table.sum IS 'Columns in which whatever any site adds or takes away counts.';
COMMENT ON COLUMN gundb.tracked_table.exclude IS 'Columns that stay each site''s own.';
COMMENT ON COLUMN gundb.tracked_table.begun_at IS
    'Site that tracked it first. NULL if a version before 0.3.2 did: run gundb.track_table again to share it.';
GRANT SELECT ON gundb.tracked_table TO PUBLIC;

CREATE TABLE gundb.table_late (
    relation regclass    NOT NULL,
    key      text        NOT NULL,
    hlc      gundb.hlc   NOT NULL,
    dot      gundb.dot   NOT NULL,
    reason   text        NOT NULL,
    sqlstate text        NOT NULL,
    since    timestamptz NOT NULL,
    tries    integer     NOT NULL,
    tried    timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.table_late IS
    'Rows of tracked tables that do not show all of their events yet, each with the first event that it lacks. To read '
    'it, query gundb.pending.';
CREATE INDEX table_late_key ON gundb.table_late (key, relation);
ALTER TABLE gundb.table_late REPLICA IDENTITY FULL;
SELECT pg_catalog.pg_extension_config_dump('gundb.table_late', '');

-- --------------------------------------------------------------------------------------------------------------------
-- Keys
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.table_sequences("table" regclass) RETURNS TABLE ("column" name, sequence regclass)
    LANGUAGE sql STABLE PARALLEL SAFE ROWS 1
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT a.attname, s.seqrelid::regclass
      FROM (SELECT d.refobjsubid, d.objid FROM pg_depend d
             WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = $1 AND d.classid = d.refclassid
               AND d.deptype IN ('a', 'i')
             UNION
            SELECT f.adnum, d.refobjid FROM pg_attrdef f JOIN pg_depend d ON d.classid = f.tableoid AND d.objid = f.oid
             WHERE f.adrelid = $1 AND d.refclassid = 'pg_class'::regclass) u (attnum, sequence)
      JOIN pg_sequence s ON s.seqrelid = u.sequence AND s.seqincrement > 0 AND NOT s.seqcycle
      JOIN pg_attribute a ON a.attrelid = $1 AND a.attnum = u.attnum
      JOIN pg_type t ON t.oid = a.atttypid AND t.typcategory = 'N'
$$;
COMMENT ON FUNCTION gundb.table_sequences(regclass) IS
    'Returns the ascending sequences from which the numeric columns of a table take values.';

CREATE VIEW gundb.key_block AS
    SELECT DISTINCT s.sequence, greatest(q.seqmin, 0) AS first_key, q.seqmax AS last_key,
           CASE WHEN pg_catalog.has_sequence_privilege(s.sequence, 'SELECT, USAGE')
                THEN q.seqmax - greatest(coalesce(pg_catalog.pg_sequence_last_value(s.sequence), q.seqstart - 1), 0) END AS keys_left
      FROM gundb.tracked_tables() t, LATERAL gundb.table_sequences(t."table") s, pg_catalog.pg_sequence q
     WHERE q.seqrelid = s.sequence;
COMMENT ON VIEW gundb.key_block IS 'The block of keys in which each sequence of a tracked table counts at this site.';
COMMENT ON COLUMN gundb.key_block.sequence IS 'The sequence.';
COMMENT ON COLUMN gundb.key_block.first_key IS 'First key of the block; 0 while this site waits for one.';
COMMENT ON COLUMN gundb.key_block.last_key IS 'Last key of the block.';
COMMENT ON COLUMN gundb.key_block.keys_left IS 'Keys that are left in it; NULL if the caller may not read the sequence.';
GRANT SELECT ON gundb.key_block TO PUBLIC;

-- --------------------------------------------------------------------------------------------------------------------
-- Conflicts
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.table_conflicts("table" regclass, key text DEFAULT NULL)
    RETURNS TABLE (kind text, key text, "column" text, winner gundb.dot, winner_value text, other gundb.dot, other_value text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_table_conflicts';
COMMENT ON FUNCTION gundb.table_conflicts(regclass, text) IS
    'Returns the writes to a tracked table that lost, as gundb.conflict does. key: only of this key. Reads the '
    'events of the keys that were written concurrently. Needs SELECT on the table and on its stream''s.';

CREATE FUNCTION gundb.table_foreign_keys("table" regclass) RETURNS SETOF oid
    LANGUAGE sql STABLE PARALLEL SAFE ROWS 2
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT k.oid FROM pg_constraint k
     WHERE k.contype = 'f' AND k.conparentid = 0 AND k.convalidated
       AND (k.conrelid = $1 OR k.confrelid = $1 AND NOT EXISTS (
                SELECT FROM pg_trigger t WHERE t.tgrelid = k.conrelid AND t.tgfoid = to_regproc('gundb.track')))
       AND has_table_privilege(k.conrelid, 'SELECT') AND has_table_privilege(k.confrelid, 'SELECT')
       AND NOT row_security_active(k.confrelid)
$$;
COMMENT ON FUNCTION gundb.table_foreign_keys(regclass) IS
    'Part of gundb.orphans: returns the foreign keys that it checks.';

CREATE FUNCTION gundb.orphans("table" regclass)
    RETURNS TABLE (child regclass, key text, "constraint" name, columns text, parent regclass, parent_key text)
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE ROWS 10
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    query text;
BEGIN
    FOR query IN
        SELECT format('SELECT %s::regclass, %s::text, %L::name, %L::text, %s::regclass, concat_ws('', '', %s) FROM %s c
                        WHERE ROW(%6$s) IS NOT NULL AND NOT EXISTS (SELECT FROM %8$s p WHERE %9$s)',
                      k.conrelid,
                      (SELECT format(CASE count(*) WHEN 0 THEN 'c.ctid' WHEN 1 THEN '%s' ELSE 'jsonb_build_array(%s)' END,
                                     string_agg('c.' || quote_ident(a.attname), ', ' ORDER BY array_position(p.conkey, a.attnum)))
                         FROM pg_constraint p JOIN pg_attribute a ON a.attrelid = p.conrelid AND a.attnum = ANY (p.conkey)
                        WHERE p.conrelid = k.conrelid AND p.contype = 'p'),
                      k.conname, n.names, k.confrelid, n.list, k.conrelid::regclass, k.confrelid::regclass, n.condition)
          FROM gundb.table_foreign_keys(orphans."table") f JOIN pg_constraint k ON k.oid = f,
               LATERAL (SELECT string_agg(c.attname, ', ' ORDER BY u.place) AS names,
                               string_agg('c.' || quote_ident(c.attname), ', ' ORDER BY u.place) AS list,
                               string_agg(format('p.%I OPERATOR(%s.%s) c.%I', p.attname, o.oprnamespace::regnamespace, o.oprname, c.attname),
                                          ' AND ') AS condition
                          FROM unnest(k.conkey, k.confkey, k.conpfeqop) WITH ORDINALITY AS u (own, other, equal, place)
                          JOIN pg_attribute c ON c.attrelid = k.conrelid AND c.attnum = u.own
                          JOIN pg_attribute p ON p.attrelid = k.confrelid AND p.attnum = u.other
                          JOIN pg_operator o ON o.oid = u.equal) n
    LOOP
        RETURN QUERY EXECUTE query;
    END LOOP;
END
$$;
COMMENT ON FUNCTION gundb.orphans(regclass) IS
    'Returns the rows of a tracked table whose parent by a foreign key is missing, as after a delete at another site, '
    'and such rows of untracked tables that refer to it. Reads all of these tables that the caller may read.';

CREATE FUNCTION gundb.table_problems() RETURNS TABLE (status text, message text, what_to_do text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 1 AS 'MODULE_PATHNAME', 'gundb_table_problems';
COMMENT ON FUNCTION gundb.table_problems() IS 'Part of gundb.health: returns what is wrong with tracked tables.';

REVOKE ALL ON FUNCTION gundb.track_table_with(regclass, text[], text[], boolean, text), gundb.once(text, text),
    gundb.table_problems() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.table_problems() TO pg_monitor;
-- ====================================================================================================================
-- gundb: earlier states, conflicts, reverts
--
-- A row is a function of its events, so an earlier state is computed from the events that were known then. Nothing is
-- stored for it.
-- ====================================================================================================================

-- Epochs tell when the events of other sites arrived.
CREATE INDEX epoch_since ON gundb.epoch (since, number) WHERE since IS NOT NULL;

CREATE FUNCTION gundb.clock_at(at timestamptz) RETURNS gundb.clock
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_clock_at';
COMMENT ON FUNCTION gundb.clock_at(timestamptz) IS
    'Returns the clock of what this site knew at a time: its own events up to then, and what it had received from '
    'other sites. Events that it no longer has do not count. For a time in the future, returns the clock of '
    'everything. Takes two index lookups for each lane, or a binary search.';

CREATE FUNCTION gundb.moment_at(at timestamptz) RETURNS timestamptz
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_moment_at';
COMMENT ON FUNCTION gundb.moment_at(timestamptz) IS
    'Returns the time to which gundb.clock_at(at) and gundb.view_at(..., at => at) round the arrival of other sites'' '
    'events: at itself or less than a minute before it, and less than an hour before it if that is more than 30 days '
    'ago. This site''s own events always count up to the time itself. Takes four index lookups.';

CREATE FUNCTION gundb.view_at(
    view anyelement, at timestamptz DEFAULT NULL, clock gundb.clock DEFAULT NULL, key text DEFAULT NULL
) RETURNS SETOF anyelement
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_view_at';
COMMENT ON FUNCTION gundb.view_at(anyelement, timestamptz, gundb.clock, text) IS
    'Returns a view as it was: SELECT * FROM gundb.view_at(NULL::stock, at => ''...''). at: from the events that this '
    'site had at this time. clock: from the events that this clock covers. Without either, from all events. key: only '
    'the row of this key. Columns that you added to the table are NULL. Needs SELECT on it. Reads the whole stream, '
    'or the events of the key.';

CREATE FUNCTION gundb.view_history(view regclass, key text)
    RETURNS TABLE (dot gundb.dot, hlc gundb.hlc, type text, id uuid, "row" jsonb)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_view_history';
COMMENT ON FUNCTION gundb.view_history(regclass, text) IS
    'Returns the history of a row, oldest first: each event that changed it, and the row after that, or NULL if there '
    'was none. Sites with the same events return the same history. Needs SELECT on the view''s table and on the '
    'stream''s.';

CREATE FUNCTION gundb.view_digest(view regclass) RETURNS uuid
    LANGUAGE c STABLE PARALLEL UNSAFE
    SET "DateStyle" = 'ISO, YMD' SET "TimeZone" = 'UTC'
    AS 'MODULE_PATHNAME', 'gundb_view_digest';
COMMENT ON FUNCTION gundb.view_digest(regclass) IS
    'Returns a hash of a view''s rows. It is the same at two sites that define the view alike and have the same '
    'events. Columns that you added do not count. Reads and sorts the whole view. Needs SELECT on its table.';

-- --------------------------------------------------------------------------------------------------------------------
-- Conflicts
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.conflicts(view regclass, key text DEFAULT NULL)
    RETURNS TABLE (key text, "column" text, winner gundb.dot, winner_value text, other gundb.dot, other_value text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_conflicts';
COMMENT ON FUNCTION gundb.conflicts(regclass, text) IS
    'Returns conflicts in the lww columns of a view: values that lost against another one although neither author had '
    'seen the other''s write. A write whose author has seen both ends the conflict. key: only of this key. Reads the '
    'events of the keys that were written concurrently; the whole stream if the view''s key is not the event''s, or '
    'until gundb.review_conflicts has seen the view. Needs SELECT on the view''s table and on the stream''s.';

CREATE FUNCTION gundb.delete_conflicts(view regclass, key text DEFAULT NULL)
    RETURNS TABLE (key text, event gundb.dot, "delete" gundb.dot)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_delete_conflicts';
COMMENT ON FUNCTION gundb.delete_conflicts(regclass, text) IS
    'Returns rows of a view that one author deleted while another, who had not seen that, changed them. Such a row '
    'stays, without the events that the delete had seen. To end the conflict, append an event that writes the whole '
    'row, or delete it again. key: only of this key. Cost and rights are as for gundb.conflicts.';

CREATE FUNCTION gundb.id_conflicts(stream text) RETURNS TABLE (id uuid, dots gundb.dot[])
    LANGUAGE plpgsql STABLE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    -- What gundb puts into meta is not part of what was said.
    RETURN QUERY EXECUTE format(
        'SELECT e.id, array_agg(gundb.dot(e.site, gundb.stream_id(%1$L), e.lane, e.seq) ORDER BY e.hlc, e.site, e.lane, e.seq)
           FROM ONLY %2$s e
          WHERE e.id IN (SELECT r.id FROM ONLY %2$s r GROUP BY r.id HAVING count(*) > 1)
          GROUP BY e.id
         HAVING count(DISTINCT (e.type, e.key, e.data::text, (e.meta - ''actor'' - ''gundb.forgotten'')::text)) > 1',
        stream, gundb.stream_regclass(stream));
END
$$;
COMMENT ON FUNCTION gundb.id_conflicts(text) IS
    'Returns ids under which a stream has events with different content, because they were appended at sites, or in '
    'runs, that had not seen each other''s. Only the first one counts. Reads the index on id. Needs SELECT on the '
    'stream''s table.';

CREATE VIEW gundb.conflict AS
    SELECT 'lww' AS kind, s.name AS stream, d.relation AS view, c.key, c."column",
           c.winner, c.winner_value, c.other, c.other_value, NULL::uuid AS id, NULL::gundb.dot[] AS dots,
           gundb.id_of(c.winner) AS winner_id, gundb.author_of(c.winner) AS winner_site,
           gundb.id_of(c.other) AS other_id, gundb.author_of(c.other) AS other_site
      FROM gundb.view_definition d JOIN gundb.stream_table s ON s.name = d.stream, LATERAL gundb.conflicts(d.relation) c
     WHERE pg_catalog.has_table_privilege(d.relation, 'SELECT') AND NOT pg_catalog.row_security_active(d.relation)
       AND pg_catalog.has_table_privilege(s.relid, 'SELECT') AND NOT pg_catalog.row_security_active(s.relid)
    UNION ALL
    SELECT 'delete', s.name, d.relation, c.key, NULL, c.event, NULL, c."delete", NULL, NULL, NULL,
           gundb.id_of(c.event), gundb.author_of(c.event), gundb.id_of(c."delete"), gundb.author_of(c."delete")
      FROM gundb.view_definition d JOIN gundb.stream_table s ON s.name = d.stream, LATERAL gundb.delete_conflicts(d.relation) c
     WHERE pg_catalog.has_table_privilege(d.relation, 'SELECT') AND NOT pg_catalog.row_security_active(d.relation)
       AND pg_catalog.has_table_privilege(s.relid, 'SELECT') AND NOT pg_catalog.row_security_active(s.relid)
    UNION ALL
    SELECT 'id', s.name, NULL, NULL, NULL, NULL, NULL, NULL, NULL, i.id, i.dots,
           i.id, gundb.author_of(i.dots[1]), i.id, gundb.author_of(i.dots[2])
      FROM gundb.stream_table s, LATERAL gundb.id_conflicts(s.name) i
     WHERE s.name <> 'gundb' AND pg_catalog.has_table_privilege(s.relid, 'SELECT') AND NOT pg_catalog.row_security_active(s.relid)
       -- Sites that settle one clash may name the constraint differently.
       AND s.name NOT IN (SELECT t.stream FROM gundb.tracked_tables() t)
    UNION ALL
    SELECT c.kind, s.name, t."table", c.key, c."column", c.winner, c.winner_value, c.other, c.other_value, NULL, NULL,
           gundb.id_of(c.winner), gundb.author_of(c.winner), gundb.id_of(c.other), gundb.author_of(c.other)
      FROM gundb.tracked_tables() t JOIN gundb.stream_table s ON s.name = t.stream,
           LATERAL (SELECT * FROM gundb.table_conflicts(t."table")
                     WHERE pg_catalog.has_table_privilege(t."table", 'SELECT') AND NOT pg_catalog.row_security_active(t."table")
                       AND pg_catalog.has_table_privilege(s.relid, 'SELECT') AND NOT pg_catalog.row_security_active(s.relid)
                    OFFSET 0) c
    UNION ALL
    SELECT 'orphan', t.stream, o.child, o.key, o.columns, NULL, NULL, NULL, o.parent_key, NULL, NULL, NULL, NULL, NULL, NULL
      FROM gundb.tracked_tables() t, LATERAL gundb.orphans(t."table") o;
COMMENT ON VIEW gundb.conflict IS
    'Conflicts between sites, in all views, tracked tables and streams that the caller may read completely. It looks '
    'at all ids of these streams each time. For less, call gundb.conflicts(view), gundb.delete_conflicts(view), '
    'gundb.table_conflicts(table), gundb.orphans(table) or gundb.id_conflicts(stream).';
GRANT SELECT ON gundb.conflict TO PUBLIC;

-- --------------------------------------------------------------------------------------------------------------------
-- Reverts
-- --------------------------------------------------------------------------------------------------------------------

CREATE TABLE gundb.reverting (
    stream text NOT NULL
);
COMMENT ON TABLE gundb.reverting IS
    'Streams that have views and contain reverts. In other streams, gundb does not look for reverts. Duplicate rows '
    'are harmless.';
SELECT pg_catalog.pg_extension_config_dump('gundb.reverting', '');

CREATE FUNCTION gundb.revert(stream text, ids uuid[]) RETURNS TABLE (dot gundb.dot, id uuid, reverts uuid)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revert';
COMMENT ON FUNCTION gundb.revert(text, uuid[]) IS
    'Reverts events, given by their ids: views then show what they would without them, here and at every site that '
    'the reverts reach. Appends an event gundb.Reverted for each, with the id in meta.reverts, and returns these. '
    'Reverts can be reverted too. If an event is unknown or already reverted, raises an error and reverts none. Needs '
    'SELECT and INSERT on the stream''s table.';
CREATE FUNCTION gundb.revert(event anyelement) RETURNS gundb.dot
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revert_event';
COMMENT ON FUNCTION gundb.revert(anyelement) IS
    'Reverts one event, and returns the dot of the revert. event: a row of a stream''s table or of gundb.event, or a '
    'dot. For many events, gundb.revert(stream, ids) is faster.';
-- ====================================================================================================================
-- gundb: events of other sites, and pending ones
--
-- An event that cannot be applied yet does not hold up others: its row in a view may be locked, its stream may be
-- missing, or its time may be in the future. It is stored here, and applied later. Refused events are kept as evidence.
-- ====================================================================================================================

CREATE TABLE gundb.view_late (
    view     integer     NOT NULL,
    key      bytea       NOT NULL,
    shown    text        NOT NULL,
    dot      gundb.dot   NOT NULL,
    again    boolean     NOT NULL,
    reason   text        NOT NULL,
    sqlstate text        NOT NULL,
    since    timestamptz NOT NULL DEFAULT now(),
    tries    integer     NOT NULL DEFAULT 0,
    tried    timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.view_late IS
    'Events that are stored in their stream but missing from a row of a view, because the row was locked when they '
    'arrived, or could not be written. The worker adds them later, or the next transaction that changes the row. To '
    'read it, query gundb.pending.';
CREATE INDEX view_late_key ON gundb.view_late (view, key);
SELECT pg_catalog.pg_extension_config_dump('gundb.view_late', '');

CREATE TABLE gundb.staged (
    site     uuid        NOT NULL,
    run      bigint      NOT NULL,
    xact     gundb.hlc   NOT NULL,
    greatest gundb.hlc   NOT NULL,
    dot      gundb.dot   NOT NULL,
    kind     text        NOT NULL CHECK (kind IN ('time', 'stream', 'table', 'behind')),
    stream   uuid,
    until    gundb.hlc,
    accepted boolean     NOT NULL DEFAULT false,
    reason   text        NOT NULL,
    since    timestamptz NOT NULL DEFAULT now(),
    tries    integer     NOT NULL DEFAULT 1,
    document jsonb       NOT NULL,
    sqlstate text,
    PRIMARY KEY (site, run, xact, dot)
);
COMMENT ON COLUMN gundb.staged.sqlstate IS
    'SQLSTATE with which the stream''s table rejected the transaction; only for kind table.';
COMMENT ON TABLE gundb.staged IS
    'Transactions of other sites that wait: for the time of their events (time), for a stream to be created (stream), '
    'for its table to accept them (table), or for another one that waits (behind). Parts of a transaction that arrive '
    'from different peers wait separately, each under its first event. The parts of a transaction that is larger than '
    'a bundle are in gundb.inbox. To read it, query gundb.pending.';
-- Transactions that may be due. Those behind them need no check.
CREATE INDEX staged_due ON gundb.staged (kind) WHERE kind <> 'behind';
SELECT pg_catalog.pg_extension_config_dump('gundb.staged', '');

CREATE TABLE gundb.refused (
    dot         gundb.dot   NOT NULL,
    chain       gundb.chain NOT NULL,
    kind        text        NOT NULL CHECK (kind IN ('fork', 'malformed')),
    reason      text        NOT NULL,
    since       timestamptz NOT NULL DEFAULT now(),
    tries       integer     NOT NULL DEFAULT 1,
    transaction jsonb       NOT NULL,
    PRIMARY KEY (dot, chain)
);
COMMENT ON TABLE gundb.refused IS
    'Rejected transactions, kept as evidence, with the event that contradicts what is stored here. Two histories '
    'under one dot mean that a site was copied while it was running, or that somebody has altered events.';
SELECT pg_catalog.pg_extension_config_dump('gundb.refused', '');

CREATE FUNCTION gundb.retry_pending(view regclass DEFAULT NULL) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_retry_pending';
COMMENT ON FUNCTION gundb.retry_pending(regclass) IS
    'Tries pending events of a view again, and waits for rows that are locked. Without view: those of all views that '
    'the caller owns, and, for the extension''s owner, also waiting transactions of other sites. Returns how many '
    'succeeded. The others stay pending.';

CREATE FUNCTION gundb.accept_pending(dot gundb.dot DEFAULT NULL) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_accept_pending';
COMMENT ON FUNCTION gundb.accept_pending(gundb.dot) IS
    'Accepts transactions whose events are in the future, with all that waits for them. dot: only the transaction '
    'that gundb.pending lists under it with kind time. This moves the site''s own clock ahead too, so its new events '
    'will wait at its peers. Therefore events more than a day ahead are refused (55000); for those there is '
    'gundb.accept_pending_until. Returns the number of accepted transactions.';

CREATE FUNCTION gundb.accept_pending_until(until timestamptz) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_accept_pending_until';
COMMENT ON FUNCTION gundb.accept_pending_until(timestamptz) IS
    'Accepts transactions with events up to this time, however far in the future that is. Otherwise like '
    'gundb.accept_pending.';

CREATE TABLE gundb.dismissed (
    site  uuid      NOT NULL,
    run   bigint    NOT NULL,
    since gundb.hlc NOT NULL,
    PRIMARY KEY (site, run)
);
COMMENT ON TABLE gundb.dismissed IS
    'Runs of other sites from which gundb.dismiss_pending has dismissed transactions. Those from the timestamp since '
    'on are refused, whoever sends them.';
SELECT pg_catalog.pg_extension_config_dump('gundb.dismissed', '');

CREATE FUNCTION gundb.dismiss_pending(site uuid DEFAULT NULL, force boolean DEFAULT false, OUT dismissed bigint, OUT remaining bigint)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_dismiss_pending';
COMMENT ON FUNCTION gundb.dismiss_pending(uuid, boolean) IS
    'Removes waiting transactions whose events are in the future and have arrived again with the right time, as after '
    'gundb.restamp at their site. If a peer sends the old ones again, they are refused. site: only those of this '
    'site. force: also remove transactions that have not arrived again; they are lost if no other site has them. '
    'Returns how many were dismissed and how many still wait.';

CREATE FUNCTION gundb.restamp_events(OUT events bigint, OUT waiting bigint)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_restamp_events';
COMMENT ON FUNCTION gundb.restamp_events() IS 'Second step of gundb.restamp, after it has asked the peers.';

CREATE FUNCTION gundb.restamp(force boolean DEFAULT false, OUT events bigint, OUT waiting bigint)
    LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    bound CONSTANT timestamptz := clock_timestamp() + current_setting('gundb.max_time_drift')::interval;
    peer text;
    taken text;
BEGIN
    IF NOT force AND EXISTS (SELECT FROM gundb.event e WHERE e.site = gundb.site_id() AND e.hlc > bound::gundb.hlc) THEN
        FOR peer IN SELECT s.peer FROM gundb.peer_status s WHERE s.peer IS NOT NULL ORDER BY s.peer LOOP
            BEGIN
                -- Events that the peer has accepted are not counted in only_here.
                SELECT c.name INTO taken
                  FROM gundb.compare(peer, '5 s') c
                  JOIN (SELECT s.name, count(*) AS events FROM gundb.event e JOIN gundb.stream_table s ON s.relid = e.tableoid
                         WHERE e.site = gundb.site_id() AND e.hlc > bound::gundb.hlc GROUP BY s.name) a ON a.name = c.name
                 WHERE c.kind = 'stream' AND c.only_here < a.events LIMIT 1;
            EXCEPTION WHEN object_not_in_prerequisite_state OR connection_does_not_exist OR undefined_object THEN
                RAISE NOTICE 'cannot ask peer "%" which events it has: %', peer, SQLERRM
                    USING HINT = 'If it has accepted events from the future, they come back, wait here, and count once.';
            END;
            IF taken IS NOT NULL THEN
                RAISE EXCEPTION USING ERRCODE = '55000',
                    MESSAGE = format('peer "%s" already has events of this site from the future', peer),
                    DETAIL = format('Some are in stream "%s". They have moved the peer''s clock ahead.', taken),
                    HINT = 'Run SELECT * FROM gundb.restamp(); at the peer first. To continue anyway: SELECT * FROM gundb.restamp(force => true);';
            END IF;
        END LOOP;
    END IF;
    SELECT r.events, r.waiting INTO events, waiting FROM gundb.restamp_events() r;
END
$$;
COMMENT ON FUNCTION gundb.restamp(boolean) IS
    'Repairs this site after its system clock was ahead and has been corrected: appends its events from the future '
    'again with the present time, keeping their ids and order, and sets its hybrid clock back. Locks all streams, '
    'rebuilds the views concerned, and holds the events in memory. Error 55000 if a connected peer has accepted such '
    'events; with force they are appended again all the same, and count once. Returns how many events were appended '
    'again, and how many events of other sites wait for their time.';
REVOKE ALL ON FUNCTION gundb.accept_pending(gundb.dot), gundb.accept_pending_until(timestamptz),
    gundb.dismiss_pending(uuid, boolean), gundb.restamp_events(), gundb.restamp(boolean) FROM PUBLIC;
-- ====================================================================================================================
-- gundb: peers
--
-- The configuration of peers is part of dumps. Passwords and the state of peers are not.
-- ====================================================================================================================

CREATE TABLE gundb.peer (
    name          text        PRIMARY KEY,
    url           text        NOT NULL,
    push          text[]      NOT NULL,
    pull          text[]      NOT NULL,
    accept        text        NOT NULL CHECK (accept IN ('own', 'any')),
    options       jsonb       NOT NULL,
    paused_since  timestamptz,
    paused_reason text,
    added         timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.peer IS
    'Peers that this site dials. gundb.add_peer, gundb.alter_peer and gundb.drop_peer change it; for reading there is '
    'gundb.peer_status.';
SELECT pg_catalog.pg_extension_config_dump('gundb.peer', '');

CREATE TABLE gundb.peer_grant (
    role    name        PRIMARY KEY,
    push    text[]      NOT NULL,
    pull    text[]      NOT NULL,
    accept  text        NOT NULL CHECK (accept IN ('own', 'any')),
    granted timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.peer_grant IS
    'Roles as which other sites may connect, and which streams they may send (push) and get (pull). gundb.grant_peer '
    'writes it. Roles are stored by name, so that a dump can be restored before they exist. Each one also has EXECUTE '
    'on gundb.session_hello, so that PostgreSQL refuses to drop it before gundb.revoke_peer.';
SELECT pg_catalog.pg_extension_config_dump('gundb.peer_grant', '');

-- Passwords are options of a user mapping, since CREATE PUBLICATION ... FOR ALL TABLES would publish a table.
CREATE FOREIGN DATA WRAPPER gundb_peer;
COMMENT ON FOREIGN DATA WRAPPER gundb_peer IS 'Used only by the server gundb_peers. It has no foreign tables.';
CREATE SERVER gundb_peers FOREIGN DATA WRAPPER gundb_peer;
COMMENT ON SERVER gundb_peers IS
    'Its user mapping has the passwords of this site''s peers, which gundb.set_peer_secret sets. Publications and '
    'pg_dump leave them out.';

CREATE TABLE gundb.peering (
    began timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.peering IS
    'Has a row once this site has, or ever had, a peer: other sites may then have its events.';
SELECT pg_catalog.pg_extension_config_dump('gundb.peering', '');

-- Not dumped, since a restored dump is in another place.
CREATE TABLE gundb.place (
    is_one      boolean     PRIMARY KEY DEFAULT true CHECK (is_one),
    system      bigint      NOT NULL,
    timeline    integer     NOT NULL,
    database    oid         NOT NULL,
    directory   text,
    host        text,
    is_verified boolean     NOT NULL,
    held_by     text,
    since       timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.place IS
    'Where this database was when it last exchanged events. If it is somewhere else now, it was restored, copied or '
    'promoted, and first asks its peers whether the original is still running.';
COMMENT ON COLUMN gundb.place.is_verified IS 'False if no peer could say whether the original is still running.';
COMMENT ON COLUMN gundb.place.held_by IS
    'Peer that has an open session with another copy of this site, or that copy itself if it is a database of this '
    'server. While this is set, nothing is exchanged.';

CREATE TABLE gundb.definer (
    site  uuid        PRIMARY KEY,
    since timestamptz NOT NULL DEFAULT now()
);
COMMENT ON TABLE gundb.definer IS
    'Sites whose definitions of streams and event types apply here, since they came from a peer with accept = any. '
    'Those of other sites are listed in gundb.definition, but not applied.';
SELECT pg_catalog.pg_extension_config_dump('gundb.definer', '');

CREATE TABLE gundb.left_stream (
    name        text        PRIMARY KEY,
    since       timestamptz NOT NULL DEFAULT now(),
    declared_by uuid
);
COMMENT ON TABLE gundb.left_stream IS
    'Streams that are not taken from peers until gundb.create_stream creates them here. They were dropped or '
    'detached, or were declared only by a site whose definitions do not apply here.';
COMMENT ON COLUMN gundb.left_stream.declared_by IS
    'Site that has declared the stream; NULL if the stream was dropped or detached here.';
SELECT pg_catalog.pg_extension_config_dump('gundb.left_stream', '');

CREATE TABLE gundb.adoption (
    name    text        PRIMARY KEY,
    problem text        NOT NULL,
    since   timestamptz NOT NULL DEFAULT now(),
    tries   integer     NOT NULL DEFAULT 1,
    made    name
);
COMMENT ON TABLE gundb.adoption IS
    'Streams of peers that could not get a table of their name in gundb.stream_schema, and why. gundb.health reports '
    'them.';
COMMENT ON COLUMN gundb.adoption.made IS 'Name of the table that was created instead; NULL if there is none.';
SELECT pg_catalog.pg_extension_config_dump('gundb.adoption', '');

CREATE TABLE gundb.known_links (
    is_one boolean PRIMARY KEY DEFAULT true CHECK (is_one),
    known  bytea
);
COMMENT ON TABLE gundb.known_links IS 'Not used. Exists so that dumps of version 0.2 can be restored.';
SELECT pg_catalog.pg_extension_config_dump('gundb.known_links', '');

CREATE TABLE gundb.inbox (
    peer    text        NOT NULL,
    site    uuid        NOT NULL,
    run     bigint      NOT NULL,
    number  bigint      NOT NULL,
    part    bigint      NOT NULL,
    is_last boolean     NOT NULL,
    bundle  bytea       NOT NULL,
    since   timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (peer, site, run, number, part)
);
ALTER TABLE gundb.inbox ALTER COLUMN bundle SET STORAGE EXTERNAL;
COMMENT ON TABLE gundb.inbox IS
    'Received data that cannot be applied yet: parts of transactions that are larger than a bundle, and bundles that '
    'were imported before those on which they build (part = -1). peer: who sent it; empty for imported bundles, /own '
    'for what couriers brought from peers with accept = own, /staged for parts of transactions in gundb.staged.';
SELECT pg_catalog.pg_extension_config_dump('gundb.inbox', '');

CREATE FUNCTION gundb.pending_rows()
    RETURNS TABLE (kind text, view regclass, key text, dot gundb.dot, reason text, sqlstate text, since timestamptz, tries integer)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_pending_rows';
COMMENT ON FUNCTION gundb.pending_rows() IS 'Returns the rows of gundb.pending that the caller may see.';

CREATE FUNCTION gundb.pending_events()
    RETURNS TABLE (kind text, view regclass, key text, dot gundb.dot, reason text, sqlstate text, since timestamptz, tries integer, id uuid)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_pending_events';
COMMENT ON FUNCTION gundb.pending_events() IS 'Like gundb.pending_rows, with the ids of events that are not stored yet.';

CREATE VIEW gundb.pending WITH (security_barrier) AS
    SELECT p.kind, p.view, p.key, p.dot, p.reason, p.sqlstate, p.since, p.tries,
           (SELECT pg_catalog.jsonb_object_agg(gundb.stream_id(t.name), t.name) FROM gundb.stream_table t)
               ->> gundb.stream_of(p.dot)::text AS event_stream,
           CASE WHEN p.view IS NULL THEN p.id ELSE gundb.id_of(p.dot) END AS event_id, gundb.author_of(p.dot) AS event_site
      FROM gundb.pending_events() p;
COMMENT ON VIEW gundb.pending IS
    'Events that wait or were refused, and why. Members of pg_monitor and the extension''s owner see all of them, '
    'others those of their own views. gundb.retry_pending() tries again; gundb.accept_pending() accepts events from '
    'the future.';
GRANT SELECT ON gundb.pending TO PUBLIC;

-- Unlogged: a crash empties it, and a standby cannot read it.
CREATE UNLOGGED TABLE gundb.peer_state (
    name            text NOT NULL,
    role            text NOT NULL,
    site            uuid,
    run             bigint,
    site_name       text,
    software        text,
    state           text NOT NULL,
    since           timestamptz NOT NULL DEFAULT now(),
    last_contact    timestamptz,
    last_error      text,
    last_error_at   timestamptz,
    events_sent     bigint NOT NULL DEFAULT 0,
    bytes_sent      bigint NOT NULL DEFAULT 0,
    events_received bigint NOT NULL DEFAULT 0,
    bytes_received  bigint NOT NULL DEFAULT 0,
    round_trip_ms   double precision,
    skew_ms         bigint,
    holds           gundb.clock,
    synced          timestamptz,
    pid             integer,
    lost            timestamptz,
    their_push      text[],
    their_pull      text[],
    their_accept    text,
    offences        integer NOT NULL DEFAULT 0,
    offended        boolean NOT NULL DEFAULT false,
    paused_since    timestamptz,
    paused_reason   text,
    PRIMARY KEY (name, role)
) WITH (fillfactor = 50);
COMMENT ON TABLE gundb.peer_state IS
    'State of each peer, updated about once a second. Peers that this site dials, or that gundb run serves, are '
    'stored by name with an empty role; peers that connect to this site by their site''s UUID and their role. To '
    'read it, query gundb.peer_status.';
COMMENT ON COLUMN gundb.peer_state.holds IS 'Clock of what the peer has, as it last said.';
COMMENT ON COLUMN gundb.peer_state.synced IS 'When there was last nothing left to send or receive.';
COMMENT ON COLUMN gundb.peer_state.pid IS 'Process that serves the peer or dials it.';
COMMENT ON COLUMN gundb.peer_state.lost IS
    'When the last session with a peer that this site dials ended; NULL during a session.';
COMMENT ON COLUMN gundb.peer_state.their_push IS 'Streams that the peer sends, as it last said.';
COMMENT ON COLUMN gundb.peer_state.their_pull IS 'Streams that the peer takes, as it last said.';
COMMENT ON COLUMN gundb.peer_state.their_accept IS 'Whose events the peer takes, as it last said.';
COMMENT ON COLUMN gundb.peer_state.offences IS
    'Number of consecutive sessions in which a peer that connects to this site sent invalid data. After several it is '
    'paused (paused_since, paused_reason).';
COMMENT ON COLUMN gundb.peer_state.offended IS 'Whether the peer sent invalid data in the last session.';

-- Unlogged: gundb.compare fetches a result at once.
CREATE UNLOGGED TABLE gundb.comparison (
    token   bigint      PRIMARY KEY,
    made    timestamptz NOT NULL DEFAULT now(),
    problem text,
    report  jsonb
);
COMMENT ON TABLE gundb.comparison IS
    'Results of comparisons with peers, on their way from the worker to gundb.compare.';

-- --------------------------------------------------------------------------------------------------------------------
-- Adding and changing peers
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.add_peer(
    name text, url text, push text[] DEFAULT '{*}', pull text[] DEFAULT '{*}', accept text DEFAULT 'any',
    options jsonb DEFAULT '{}'
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_add_peer';
COMMENT ON FUNCTION gundb.add_peer(text, text, text[], text[], text, jsonb) IS
    'Adds a peer: another site with which this one exchanges events from now on, both ways over one connection that '
    'this site opens. url: postgres://user@host/database with libpq''s parameters, but without a password (see '
    'gundb.set_peer_secret, or use passfile=). URLs that begin with grpc, file or exec need gundb run. push: which '
    'streams to send; pull: which to get. Both are lists of patterns: * stands for any text, a leading ! excludes, '
    'and the last pattern that matches decides. The system stream is always exchanged. accept: any takes all events '
    'that the peer sends, own only those that it wrote itself. options: see "Replication" in the manual.';

CREATE FUNCTION gundb.alter_peer(
    name text, url text DEFAULT NULL, push text[] DEFAULT NULL, pull text[] DEFAULT NULL, accept text DEFAULT NULL,
    options jsonb DEFAULT NULL
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_alter_peer';
COMMENT ON FUNCTION gundb.alter_peer(text, text, text[], text[], text, jsonb) IS
    'Changes a peer. Arguments are as for gundb.add_peer; what is NULL stays as it is. The connection is opened '
    'again.';

CREATE FUNCTION gundb.drop_peer(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_drop_peer';
COMMENT ON FUNCTION gundb.drop_peer(text) IS
    'Removes a peer and its password. Events that came from it stay. Also removes the row of gundb.peer_status of a '
    'site that used to connect to this one.';

CREATE FUNCTION gundb.pause_peer(name text, reason text DEFAULT NULL) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_pause_peer';
COMMENT ON FUNCTION gundb.pause_peer(text, text) IS
    'Stops the exchange with a peer until gundb.resume_peer is called. Nothing is queued meanwhile; the peer catches '
    'up afterwards. reason: shown in gundb.peer_status.';

CREATE FUNCTION gundb.resume_peer(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_resume_peer';
COMMENT ON FUNCTION gundb.resume_peer(text) IS
    'Resumes the exchange with a peer that was paused, by hand or because it sent invalid data. For a peer that '
    'connects to this site, name is the name of its site.';

CREATE FUNCTION gundb.set_peer_secret(name text, secret text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_set_peer_secret';
COMMENT ON FUNCTION gundb.set_peer_secret(text, text) IS
    'Sets the password for connecting to a peer; NULL removes it. Only superusers and the extension''s owner can read '
    'it, and publications and pg_dump leave it out. With log_statement or log_min_duration_statement on, the '
    'server''s log would contain it: turn them off in the session first, or use passfile= in the URL.';

CREATE FUNCTION gundb.sync_now(name text, timeout interval DEFAULT '10 s') RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_sync_now';
COMMENT ON FUNCTION gundb.sync_now(text, interval) IS
    'Connects to a peer at once, and waits until nothing is left to send or receive. Returns false on a timeout, or '
    'at once if retrying cannot help, as with a wrong password; a warning gives the reason. For peers that this site '
    'dials or that gundb run serves. Not in a transaction that has appended, since its events are not visible to '
    'others yet.';

CREATE FUNCTION gundb.grant_peer(
    role name, push text[] DEFAULT '{*}', pull text[] DEFAULT '{*}', accept text DEFAULT 'own'
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_grant_peer';
COMMENT ON FUNCTION gundb.grant_peer(name, text[], text[], text) IS
    'Lets other sites connect as a role. push: which streams they may send; pull: which they may get; both as for '
    'gundb.add_peer. accept: own takes only events that the connecting site wrote itself, and does not apply its '
    'definitions; any also takes events that it passes on, and applies its definitions. The role needs no privileges '
    'on tables. Streams with row-level security that applies to the role are not exchanged. Calling it again changes '
    'the grant.';

CREATE FUNCTION gundb.revoke_peer(role name) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revoke_peer';
COMMENT ON FUNCTION gundb.revoke_peer(name) IS
    'Takes back what gundb.grant_peer has granted. Open sessions end at their next call.';

CREATE FUNCTION gundb.new_identity(name text) RETURNS uuid
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_new_identity';
COMMENT ON FUNCTION gundb.new_identity(text) IS
    'Turns a copy of a database into a site of its own, and returns its new UUID. name: the new site''s name. Applies '
    'to events appended after the commit; existing events keep their site. Blocks all appends until then.';

CREATE FUNCTION gundb.take_over() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_take_over';
COMMENT ON FUNCTION gundb.take_over() IS
    'Lets a restored, copied or promoted database continue as its site, even if another copy of the site may be '
    'running. Stop that one first: events of both would reach all sites.';

CREATE FUNCTION gundb.standing(OUT state text, OUT peer text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_standing';
COMMENT ON FUNCTION gundb.standing() IS
    'Returns whether this database exchanges events as its site. settled: it does. unverified: it does, but no peer '
    'could say whether the original of this copy is still running. asking: it was restored, copied or promoted, and '
    'is asking its peers whether the original is still running. held: the original is running, according to peer, and '
    'nothing is exchanged. gundb.health reports it.';

-- --------------------------------------------------------------------------------------------------------------------
-- Sessions: functions that the other site calls (docs/protocol.md)
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.session_hello(hello bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_hello';
COMMENT ON FUNCTION gundb.session_hello(bytea) IS
    'Starts a session, and ends the previous one: takes the hello of the site that connects and returns this site''s. '
    'Part of the protocol between sites ("Protocol" in the manual). Error 42501 for roles without gundb.grant_peer, before '
    'anything is read.';
CREATE FUNCTION gundb.session_push(bundle bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_push';
COMMENT ON FUNCTION gundb.session_push(bytea) IS
    'Takes a bundle and returns a receipt, which says what became of it. Needs a session that gundb.session_hello has '
    'started.';
CREATE FUNCTION gundb.session_pull(receipt bytea DEFAULT NULL) RETURNS bytea
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_pull';
COMMENT ON FUNCTION gundb.session_pull(bytea) IS
    'Returns the next bundle, or NULL if there is nothing to send now. receipt: the receipt for the previous bundle, '
    'if there was one. Needs a session that gundb.session_hello has started.';

CREATE FUNCTION gundb.session_compare(question bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_compare';
COMMENT ON FUNCTION gundb.session_compare(bytea) IS
    'Answers gundb.compare of another site: what this site has, or its digests at certain clocks. Needs a session '
    'that gundb.session_hello has started.';

CREATE FUNCTION gundb.session_other_run(question bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_other_run';
COMMENT ON FUNCTION gundb.session_other_run(bytea) IS
    'Tells a site whether another run of it has an open session here. A restored copy asks this before '
    'gundb.session_hello. For the same roles.';

-- --------------------------------------------------------------------------------------------------------------------
-- Functions that gundb run calls, for peers whose URLs the worker does not dial
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.served_peers()
    RETURNS TABLE (name text, url text, push text[], pull text[], accept text, options jsonb)
    LANGUAGE sql STABLE SECURITY DEFINER PARALLEL SAFE
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT p.name, p.url, p.push, p.pull, p.accept, p.options
      FROM gundb.peer p
     WHERE p.paused_since IS NULL AND p.url NOT LIKE 'postgres%' AND current_setting('gundb.dial_peers') = 'on'
     ORDER BY p.name
$$;
COMMENT ON FUNCTION gundb.served_peers() IS
    'Returns the peers that gundb run has to serve now: those that are not paused and whose URLs the worker does not '
    'dial. NOTIFY on gundb with the payload "peers" says that they may have changed, and with "sync" that a session '
    'waits in gundb.sync_now.';
CREATE FUNCTION gundb.session_greet(peer text) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_greet';
COMMENT ON FUNCTION gundb.session_greet(text) IS
    'Returns this site''s hello for a peer that gundb run serves. To start the session, pass the peer''s answer to '
    'gundb.session_hello in the same connection. Which streams are exchanged is set in gundb.peer.';
CREATE FUNCTION gundb.note_peer(
    peer text, state text DEFAULT NULL, error text DEFAULT NULL, synced boolean DEFAULT false,
    bytes_sent bigint DEFAULT 0, bytes_received bigint DEFAULT 0, round_trip_ms double precision DEFAULT NULL,
    hello bytea DEFAULT NULL
) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_note_peer';
COMMENT ON FUNCTION gundb.note_peer(text, text, text, boolean, bigint, bigint, double precision, bytea) IS
    'Updates gundb.peer_status for a peer that gundb run serves. Arguments that are NULL change nothing. synced: '
    'nothing is left to send or receive. hello: the last hello that a courier brought from the peer.';
CREATE FUNCTION gundb.known_streams() RETURNS SETOF text
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'gundb_known_streams';
COMMENT ON FUNCTION gundb.known_streams() IS
    'Returns the names of all streams that exist here or that any site has declared.';
CREATE FUNCTION gundb.courier_export(peer text, hello bytea, since gundb.clock, bundle_bytes bigint) RETURNS SETOF bytea
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_courier_export';
COMMENT ON FUNCTION gundb.courier_export(text, bytea, gundb.clock, bigint) IS
    'Returns the next bundles for a courier to a peer: a few megabytes, or none. hello: the peer''s last hello, or '
    'NULL if there was none. since: the clock that the peer will have once everything on its way has arrived. '
    'bundle_bytes: approximate size of a bundle before compression.';
CREATE FUNCTION gundb.courier_import(
    peer text, bundle bytea, OUT new bigint, OUT known bigint, OUT pending bigint, OUT refused bigint, OUT reason text
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_import';
COMMENT ON FUNCTION gundb.courier_import(text, bytea) IS
    'Imports a bundle that a courier has brought from a peer. Returns how many of its events were new, already known, '
    'or wait (pending), how many transactions were refused, and why the first of them was. A bundle that comes too '
    'early is kept, as by gundb.import_bundle.';

CREATE FUNCTION gundb.grant_daemon(role name) RETURNS void
    LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    IF role IS NULL THEN
        RAISE EXCEPTION 'argument "role" must not be null' USING ERRCODE = '22004';
    END IF;
    EXECUTE format(
        'GRANT EXECUTE ON FUNCTION gundb.served_peers(), gundb.session_greet(text),
             gundb.note_peer(text, text, text, boolean, bigint, bigint, double precision, bytea), gundb.known_streams(),
             gundb.courier_export(text, bytea, gundb.clock, bigint), gundb.courier_import(text, bytea)
         TO %I', role);
END
$$;
COMMENT ON FUNCTION gundb.grant_daemon(name) IS
    'Lets a role run gundb run, for peers whose URLs the worker does not dial. The role can then speak to them as '
    'this site, and read all events that are sent to them. REVOKE takes it back.';

-- --------------------------------------------------------------------------------------------------------------------
-- Bundles that are carried by other means
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.export_bundle(streams text[] DEFAULT NULL, since gundb.clock DEFAULT '{}') RETURNS SETOF bytea
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_export_bundle';
COMMENT ON FUNCTION gundb.export_bundle(text[], gundb.clock) IS
    'Returns events as bundles, to be carried to another site by any means and imported there by gundb.import_bundle. '
    'streams: names of streams; by default all. since: leave out what this clock covers, for instance the other '
    'site''s gundb.site_clock(). Definitions of streams and event types are always included.';
CREATE FUNCTION gundb.import_bundle(bundle bytea, OUT new bigint, OUT known bigint, OUT pending bigint)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_import_bundle';
COMMENT ON FUNCTION gundb.import_bundle(bytea) IS
    'Imports a bundle, whichever sites its events are from. Returns how many events were new, already known, or wait '
    '(pending). If a bundle on which it builds is missing, it is kept, and applied after that one. If it is not a '
    'valid bundle, raises error 22P03 and imports nothing.';
CREATE FUNCTION gundb.inspect_bundle(bundle bytea) RETURNS jsonb
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_inspect_bundle';
COMMENT ON FUNCTION gundb.inspect_bundle(bytea) IS
    'Returns a description of a bundle without importing it: its sender, the events on which it builds, and its '
    'transactions and events by stream.';

-- --------------------------------------------------------------------------------------------------------------------
-- Monitoring
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.wait_for(clock gundb.clock, peer text DEFAULT NULL, timeout interval DEFAULT '10 s') RETURNS boolean
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_wait_for';
COMMENT ON FUNCTION gundb.wait_for(gundb.clock, text, interval) IS
    'Waits until this site has all events that a clock covers, and its views show them. With peer: until that peer '
    'has those of them that are sent to it. Returns false on a timeout. At READ COMMITTED the next statement sees the '
    'events. Not in a transaction that has appended.';

CREATE FUNCTION gundb.compare(peer text, timeout interval DEFAULT '10 s')
    RETURNS TABLE (kind text, name text, result text, differs_at gundb.dot, common bigint, only_here bigint, only_there bigint,
                   first_only_here gundb.dot, first_only_there gundb.dot, digest_here uuid, digest_there uuid, detail text)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'gundb_compare';
COMMENT ON FUNCTION gundb.compare(text, interval) IS
    'Compares this site with a connected peer that it dials. Returns a row for each stream (kind stream), and for '
    'each view of an exchanged stream, whose definitions are compared (kind view). result: equal, differs, only here, '
    'only there, or not exchanged. Only events that both sites have are compared: common is their number, digest_here '
    'and digest_there are their hashes. only_here and only_there count the others, such as those on their way; '
    'first_only_here and first_only_there are the first of them. differs_at: the first event that is different there, '
    'or that one site has lost.';

CREATE FUNCTION gundb.peer_states() RETURNS SETOF gundb.peer_state
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.peer_states() IS
    'Returns the rows of gundb.peer_state; none on a standby. Error 55P03, with the pid, while another session locks '
    'it.';

CREATE FUNCTION gundb.known_peers()
    RETURNS TABLE (peer text, role name, url text, push text[], pull text[], accept text, paused_since timestamptz,
                   paused_reason text, added timestamptz, state_name text, state_role text, site uuid, site_name text,
                   software text, state text, since timestamptz, lost timestamptz, last_contact timestamptz, last_error text,
                   last_error_at timestamptz, events_sent bigint, bytes_sent bigint, events_received bigint,
                   bytes_received bigint, round_trip_ms double precision, skew_ms bigint, pid integer, problem text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_known_peers';
COMMENT ON FUNCTION gundb.known_peers() IS
    'Returns the peers that this site dials and the roles as which others connect, with the state of each. problem: '
    'why the state is NULL, which is so while another session locks one of gundb''s tables.';

CREATE FUNCTION gundb.peer_lag()
    RETURNS TABLE (name text, role text, site uuid, missing bigint, oldest gundb.hlc, behind bigint)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_peer_lag';
COMMENT ON FUNCTION gundb.peer_lag() IS
    'Returns, for each peer and each site that wrote events, how many of these the peer lacks (missing), the '
    'timestamp of the first one (oldest), and how many this site lacks that the peer has (behind).';

CREATE FUNCTION gundb.lag_figures()
    RETURNS TABLE (name text, role text, site uuid, missing bigint, oldest gundb.hlc, behind bigint, problem text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_lag_figures';
COMMENT ON FUNCTION gundb.lag_figures() IS
    'Returns the same as gundb.peer_lag, but while another session locks a table, figures are NULL and problem says '
    'which session. A row without a name applies to all peers.';

CREATE FUNCTION gundb.name_if_known(site uuid) RETURNS text
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_name_if_known';
COMMENT ON FUNCTION gundb.name_if_known(uuid) IS
    'Returns the name of a site; NULL if it has none, or while another session locks gundb.definition.';

CREATE VIEW gundb.lag AS
    SELECT coalesce(p.site_name, l.name) AS peer, l.site, gundb.name_if_known(l.site) AS site_name,
           l.missing AS events, pg_catalog.clock_timestamp() - l.oldest::timestamptz AS age, l.behind, l.problem
      FROM gundb.lag_figures() l
      LEFT JOIN gundb.known_peers() p ON p.state_name = l.name AND p.state_role = l.role AND l.role <> '';
COMMENT ON VIEW gundb.lag IS 'How many events each peer lacks, by the site that wrote them.';

CREATE VIEW gundb.peer_status AS
    WITH lag AS MATERIALIZED (
        SELECT l.name, l.role, pg_catalog.sum(l.missing)::bigint AS missing, pg_catalog.min(l.oldest) AS oldest,
               pg_catalog.sum(l.behind)::bigint AS behind, pg_catalog.min(l.problem) AS problem
          FROM gundb.lag_figures() l GROUP BY l.name, l.role
    ), known AS (
        SELECT k.*, k.url NOT LIKE 'postgres%' AS is_elsewhere,
               k.url IS NOT NULL AND pg_catalog.current_setting('gundb.dial_peers', true) = 'off' AS is_off,
               EXISTS (SELECT FROM pg_catalog.pg_stat_get_activity(NULL) a WHERE a.pid = k.pid) AS is_served
          FROM gundb.known_peers() k
    )
    SELECT coalesce(k.peer, k.site_name) AS peer, k.role, k.site, k.url,
           CASE WHEN k.paused_since IS NOT NULL OR k.is_off THEN 'paused'
                WHEN k.problem IS NOT NULL THEN 'unknown'
                WHEN k.pid IS NOT NULL AND NOT k.is_served THEN 'gone'
                ELSE coalesce(k.state, 'new') END AS state,
           coalesce(k.paused_since, k.lost, k.since, k.added) AS since,
           k.last_contact,
           CASE WHEN k.paused_since IS NOT NULL THEN coalesce(k.paused_reason, k.last_error)
                WHEN k.is_off THEN 'gundb.dial_peers is off'
                WHEN k.problem IS NOT NULL THEN NULL
                WHEN k.is_elsewhere AND k.state IS NULL THEN 'the server does not dial URLs of this kind: start gundb run'
                WHEN k.is_elsewhere AND NOT k.is_served THEN 'gundb run, which served this peer, has ended'
                ELSE k.last_error END AS last_error,
           k.last_error_at,
           k.events_sent, k.bytes_sent, k.events_received, k.bytes_received,
           l.missing AS to_send, pg_catalog.clock_timestamp() - l.oldest::timestamptz AS oldest_to_send,
           CASE WHEN k.paused_since IS NULL AND k.is_off IS NOT TRUE THEN l.behind END AS to_receive,
           k.round_trip_ms * interval '1 ms' AS round_trip, k.skew_ms * interval '1 ms' AS skew,
           k.push, k.pull, k.accept, k.software,
           coalesce(k.problem, l.problem, (SELECT a.problem FROM lag a WHERE a.name IS NULL)) AS problem
      FROM known k
      LEFT JOIN lag l ON l.name = k.state_name AND l.role = k.state_role;
COMMENT ON VIEW gundb.peer_status IS
    'Peers and their state: those that this site dials, those that gundb run serves, and those that connect to this '
    'site.';

CREATE FUNCTION gundb.clock_figures(OUT lanes bigint, OUT runs bigint, OUT copies bigint)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_clock_figures';
COMMENT ON FUNCTION gundb.clock_figures() IS
    'Returns the number of lanes and of runs in this site''s clock, and the number of other running copies of this '
    'database (copies): runs of the same site in which another database has appended since this run began, within the '
    'last day, and since a copy last became a site of its own or gundb.take_over() was called here. Error 55P03, with '
    'the pid, while another session locks a stream''s table.';

-- These tables have no primary key. In a publication FOR ALL TABLES, UPDATE and DELETE would fail without this.
ALTER TABLE gundb.own_run REPLICA IDENTITY FULL;
ALTER TABLE gundb.epoch REPLICA IDENTITY FULL;
ALTER TABLE gundb.epoch_block REPLICA IDENTITY FULL;
ALTER TABLE gundb.span REPLICA IDENTITY FULL;
ALTER TABLE gundb.view_pending REPLICA IDENTITY FULL;
ALTER TABLE gundb.view_late REPLICA IDENTITY FULL;
ALTER TABLE gundb.reverting REPLICA IDENTITY FULL;
ALTER TABLE gundb.peering REPLICA IDENTITY FULL;

REVOKE ALL ON FUNCTION gundb.add_peer(text, text, text[], text[], text, jsonb),
    gundb.alter_peer(text, text, text[], text[], text, jsonb), gundb.drop_peer(text), gundb.pause_peer(text, text),
    gundb.resume_peer(text), gundb.set_peer_secret(text, text), gundb.sync_now(text, interval),
    gundb.grant_peer(name, text[], text[], text), gundb.revoke_peer(name), gundb.new_identity(text),
    gundb.export_bundle(text[], gundb.clock), gundb.import_bundle(bytea), gundb.peer_states(), gundb.peer_lag(),
    gundb.known_peers(), gundb.lag_figures(), gundb.name_if_known(uuid),
    gundb.clock_figures(), gundb.compare(text, interval), gundb.served_peers(), gundb.session_greet(text),
    gundb.note_peer(text, text, text, boolean, bigint, bigint, double precision, bytea), gundb.known_streams(),
    gundb.courier_export(text, bytea, gundb.clock, bigint), gundb.courier_import(text, bytea), gundb.grant_daemon(name)
    FROM PUBLIC;
GRANT SELECT ON gundb.peer_status, gundb.lag TO pg_monitor;
GRANT EXECUTE ON FUNCTION gundb.peer_states(), gundb.peer_lag(), gundb.clock_figures(), gundb.known_peers(),
    gundb.lag_figures(), gundb.name_if_known(uuid) TO pg_monitor;
REVOKE ALL ON FUNCTION gundb.take_over(), gundb.standing() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.standing() TO pg_monitor;
-- ====================================================================================================================
-- gundb: the rules of the health checks that edge nodes share
-- ====================================================================================================================

CREATE FUNCTION gundb.judge_health(facts json, OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c IMMUTABLE STRICT PARALLEL SAFE AS 'MODULE_PATHNAME', 'gundb_judge_health';
COMMENT ON FUNCTION gundb.judge_health(json) IS 'Part of gundb.health: judges the facts of one check.';

REVOKE ALL ON FUNCTION gundb.judge_health(json) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.judge_health(json) TO pg_monitor;
-- ====================================================================================================================
-- gundb: health
--
-- Each check has a name in gundb.health_checks and a branch in gundb.check_health: one cheap query, which reads gundb's
-- own tables only through functions and views that wait for no lock. If a check raises an error, its status is UNKNOWN,
-- and the others continue. The branch of a check that edge nodes have too only gathers facts for gundb.judge_health.
-- ====================================================================================================================

CREATE FUNCTION gundb.health_checks() RETURNS SETOF text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE ROWS 20
    SET search_path = pg_catalog, pg_temp
AS $$
    SELECT unnest('{worker, version, clock, lanes, restore, triggers, views, durability, disk, peers, skew, pending,
                    copies, clocks, adoption, rebuild, foreign_keys, standing, tables, forgotten, history, keys}'::text[])
$$;
COMMENT ON FUNCTION gundb.health_checks() IS 'Returns the names of the checks of gundb.health, in their order.';

CREATE FUNCTION gundb.check_health(name text, OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE plpgsql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
    -- For locks that those functions do not check first, such as locks on system catalogs.
    SET lock_timeout = '50ms'
AS $$
#variable_conflict use_column
DECLARE
    facts json;
    why text;
    hint text;
BEGIN
    CASE check_health.name
    WHEN 'worker' THEN
        SELECT CASE WHEN s.worker THEN 'OK' ELSE 'WARNING' END,
               CASE WHEN s.worker THEN 'The worker is running.' ELSE 'The worker is not running: peers are not dialled, NOTIFY is not sent, and waiting consumers look for events once a second.' END,
               CASE WHEN NOT s.worker THEN 'Search the server''s log for "gundb". If no background worker slot is free, increase max_worker_processes.' END
          INTO status, message, what_to_do
          FROM gundb.status() s;

    WHEN 'version' THEN
        SELECT CASE WHEN x.extversion = s.library_version THEN 'OK' ELSE 'WARNING' END,
               format('Extension %s, library %s.', x.extversion, s.library_version),
               CASE WHEN x.extversion <> s.library_version THEN 'Run ALTER EXTENSION gundb UPDATE;' END
          INTO status, message, what_to_do
          FROM gundb.status() s, pg_extension x WHERE x.extname = 'gundb';

    WHEN 'clock' THEN
        SELECT json_build_object('ahead_ms', greatest(s.drift_ms, 0),
                                 'ahead_max_ms', (SELECT setting::bigint * 1000 FROM pg_settings WHERE name = 'gundb.max_time_drift'))
          INTO facts
          FROM gundb.status() s;

    WHEN 'lanes' THEN
        SELECT CASE WHEN s.lane_floor > 60000 THEN 'CRITICAL' WHEN s.lane_floor > 30000 THEN 'WARNING' ELSE 'OK' END,
               format('Dropped streams have used up %s of the 65536 writer slots since the server started.', s.lane_floor),
               CASE WHEN s.lane_floor > 30000 THEN 'Restart the server, which frees them.' END
          INTO status, message, what_to_do
          FROM gundb.status() s;

    WHEN 'restore' THEN
        SELECT CASE WHEN s.restoring THEN 'WARNING' ELSE 'OK' END,
               CASE WHEN s.restoring THEN 'A restore is in progress: rows can be loaded into streams as they were dumped.' ELSE 'No restore is in progress.' END,
               CASE WHEN s.restoring THEN 'Once the data is loaded, run SELECT gundb.end_restore();' END
          INTO status, message, what_to_do
          FROM gundb.status() s;

    WHEN 'triggers' THEN
        SELECT CASE WHEN count(*) = 0 THEN 'OK' ELSE 'CRITICAL' END,
               coalesce('Tables on which a trigger of gundb is disabled or missing: ' || string_agg(DISTINCT t.name, ', ') || '.',
                        'All triggers of gundb are enabled.'),
               CASE WHEN count(*) > 0 THEN 'For each of them, run ALTER TABLE ... ENABLE TRIGGER ALL; for a view, then SELECT gundb.check_view(...) and gundb.rebuild_view(...). Drop tables without triggers, as pg_restore -t creates them: they are not streams. Until then, no peer is dialled.' END
          INTO status, message, what_to_do
          FROM (SELECT tr.tgrelid::regclass::text AS name
                  FROM pg_trigger tr JOIN pg_proc p ON p.oid = tr.tgfoid AND p.pronamespace = to_regnamespace('gundb')
                 WHERE p.proname IN ('stamp', 'guard', 'maintain', 'guard_view') AND tr.tgenabled <> 'A' AND NOT tr.tgisinternal
                 UNION ALL
                SELECT i.inhrelid::regclass::text FROM pg_inherits i
                 WHERE i.inhparent = 'gundb.event'::regclass
                   AND NOT EXISTS (SELECT FROM gundb.stream_table s WHERE s.relid = i.inhrelid)) t;

    WHEN 'views' THEN
        SELECT CASE WHEN count(*) = 0 THEN 'OK' ELSE 'WARNING' END,
               coalesce('Tables of views without a definition: ' || string_agg(v.name, ', ' ORDER BY v.name) || '.',
                        'Every view has its definition.'),
               CASE WHEN count(*) > 0 THEN 'The database was restored without its data, which includes all definitions. For each of these tables, run DROP TABLE, then SELECT gundb.create_view(...). Define event types again too.' END
          INTO status, message, what_to_do
          FROM (SELECT tr.tgrelid::regclass::text AS name FROM pg_trigger tr
                 WHERE tr.tgfoid = to_regproc('gundb.guard_view')
                   AND NOT EXISTS (SELECT FROM gundb.view_definitions() d WHERE d.relation = tr.tgrelid)) v;

    WHEN 'durability' THEN
        SELECT CASE WHEN d.damages THEN 'CRITICAL' WHEN d.loses THEN 'WARNING' ELSE 'OK' END,
               CASE WHEN d.damages THEN 'fsync or full_page_writes is off: a power failure can damage the database.'
                    WHEN d.loses THEN 'synchronous_commit is off: a crash can lose the last acknowledged events.'
                    ELSE 'fsync, full_page_writes and synchronous_commit are on.' END,
               CASE WHEN d.damages OR d.loses THEN 'Turn them on in postgresql.conf.' END
          INTO status, message, what_to_do
          FROM (SELECT bool_or(name <> 'synchronous_commit') AS damages, coalesce(bool_or(name = 'synchronous_commit'), false) AS loses
                  FROM pg_settings WHERE name IN ('fsync', 'full_page_writes', 'synchronous_commit') AND setting = 'off') d;

    WHEN 'disk' THEN
        SELECT CASE WHEN count(s.problem) > 0 THEN 'UNKNOWN' ELSE 'OK' END,
               coalesce('Cannot be checked now: ' || min(s.problem) || '.',
                        format('Streams take %s and grow by %s a day.',
                               pg_size_pretty(coalesce(sum(s.bytes), 0)), pg_size_pretty(coalesce(sum(s.bytes_a_day), 0)))),
               CASE WHEN count(s.problem) > 0 THEN 'To see which streams are affected, run SELECT * FROM gundb.stream;' END
          INTO status, message, what_to_do
          FROM gundb.stream s;

    WHEN 'peers' THEN
        SELECT json_build_object('peers', coalesce(json_agg(p ORDER BY p.name), '[]'),
                                 'now_ms', (date_part('epoch', clock_timestamp()) * 1000)::bigint)
          INTO facts
          FROM (SELECT coalesce(s.peer, s.site::text, '') AS name, s.url IS NOT NULL AS is_dialled, s.state, s.problem,
                       (date_part('epoch', s.since) * 1000)::bigint AS since_ms, s.last_error AS error, s.to_send,
                       greatest(date_part('epoch', s.oldest_to_send) * 1000, 0)::bigint AS oldest_to_send_ms,
                       -- A gap may still be filled. Other refusals hold up all that depends on the event.
                       CASE WHEN s.last_error_at > s.since AND s.last_error LIKE 'refused there, %' AND s.last_error NOT LIKE '%: a gap: %'
                            THEN s.last_error END AS refusal
                  FROM gundb.peer_status s
                 WHERE s.url IS NOT NULL OR s.site IS NOT NULL AND s.state IN ('connected', 'paused') OR s.state = 'unknown') p;

    WHEN 'skew' THEN
        SELECT json_build_object('skew_ms', max(abs(p.skew_ms)),
                                 'ahead_max_ms', (SELECT setting::bigint * 1000 FROM pg_settings WHERE name = 'gundb.max_time_drift'))
          INTO facts
          FROM gundb.peer_states() p;

    WHEN 'pending' THEN
        SELECT json_build_object('entries', count(*) FILTER (WHERE n.kind <> 'unknown'),
                                 'forks', count(*) FILTER (WHERE n.kind = 'fork'),
                                 'malformed', count(*) FILTER (WHERE n.kind = 'malformed'),
                                 'problem', min(n.reason) FILTER (WHERE n.kind = 'unknown'))
          INTO facts
          FROM gundb.pending_rows() n;

    WHEN 'copies' THEN
        SELECT CASE WHEN f.copies > 0 THEN 'CRITICAL' ELSE 'OK' END,
               CASE WHEN f.copies > 0 THEN 'Another copy of this site is running: it has appended events since this server started.'
                    ELSE 'No other copy of this site has been seen.' END,
               CASE WHEN f.copies > 0 THEN 'Nothing is lost. Run SELECT gundb.new_identity(''name''); in one of the copies. If the other copy is gone, run SELECT gundb.take_over(); here.' END
          INTO status, message, what_to_do
          FROM gundb.clock_figures() f;

    WHEN 'clocks' THEN
        SELECT to_json(f) INTO facts FROM gundb.clock_figures() f;

    WHEN 'adoption' THEN
        SELECT CASE WHEN count(*) > 0 THEN 'WARNING' ELSE 'OK' END,
               coalesce('Streams of peers without a table of their name: ' || string_agg(format('"%s": %s', a.name, a.problem), '; ' ORDER BY a.name) || '.',
                        'Every stream of a peer has a table of its name.'),
               CASE WHEN count(*) > 0 THEN 'Rename tables by ALTER TABLE ... RENAME TO ..., or choose another name by SELECT gundb.create_stream(''name'', ''schema.table''); Such tables are created in the schema gundb.stream_schema.' END
          INTO status, message, what_to_do
          FROM gundb.adoptions() a
          -- Not reported once somebody has renamed the table.
         WHERE a.made IS NULL OR EXISTS (SELECT FROM gundb.stream_table t JOIN pg_class c ON c.oid = t.relid
                                          WHERE t.name = a.name AND c.relname = a.made);

    WHEN 'rebuild' THEN
        SELECT CASE WHEN count(*) > 0 THEN 'WARNING' ELSE 'OK' END,
               coalesce('Views that may lack events because of a bug in an earlier release: ' || string_agg(d.relation::text, ', ' ORDER BY d.relation::text) || '.',
                        'No view needs to be rebuilt.'),
               CASE WHEN count(*) > 0 THEN 'For each of them, run SELECT gundb.rebuild_view(''...''); Appends continue meanwhile.' END
          INTO status, message, what_to_do
          FROM gundb.suspect_views() s JOIN gundb.view_definitions() d ON d.number = s.view;
        IF status = 'OK' AND EXISTS (SELECT FROM gundb.outdated_views()) THEN
            SELECT 'WARNING', 'Views that do not use the current upcasts yet: ' || string_agg(v::text, ', ' ORDER BY v::text) || '.',
                   'The worker rebuilds them. If this stays, gundb.rebuild_view shows the error.'
              INTO status, message, what_to_do
              FROM gundb.outdated_views() v;
        END IF;

    WHEN 'foreign_keys' THEN
        SELECT 'OK',
               coalesce('Streams with foreign keys: ' || string_agg(DISTINCT k.conrelid::regclass::text, ', ')
                            || '. An event of a peer waits until the referenced row exists here, and so do events that depend on it.',
                        'No stream has a foreign key.'),
               NULL
          INTO status, message, what_to_do
          FROM gundb.stream_table t JOIN pg_constraint k ON k.conrelid = t.relid AND k.contype = 'f';

    WHEN 'standing' THEN
        SELECT CASE s.state WHEN 'settled' THEN 'OK' WHEN 'held' THEN 'CRITICAL' ELSE 'WARNING' END,
               CASE s.state WHEN 'settled' THEN 'This database exchanges events as its site.'
                            WHEN 'held' THEN format('No events are exchanged, because another copy of this site is running. "%s" is that database, or a peer that has a session with it.', s.peer)
                            WHEN 'asking' THEN 'This database was restored, copied or promoted. It exchanges no events until a peer has said whether the original is still running.'
                            ELSE 'This database was restored, copied or promoted, and no peer could say whether the original is still running.' END,
               CASE s.state WHEN 'settled' THEN NULL
                            WHEN 'asking' THEN 'This takes up to half a minute once a peer can be reached. If the original has stopped, SELECT gundb.take_over(); ends the wait.'
                            ELSE 'To replace the original by this copy, stop the original, then run SELECT gundb.take_over(); here. To keep both, run SELECT gundb.new_identity(''name''); here.' END
          INTO status, message, what_to_do
          FROM gundb.standing() s;

    WHEN 'tables' THEN
        SELECT coalesce((array_agg(p.status))[1], 'OK'), coalesce(string_agg(p.message, ' '), 'No tracked table has a problem.'),
               string_agg(DISTINCT p.what_to_do, ' ')
          INTO status, message, what_to_do
          FROM (SELECT * FROM gundb.table_problems() t
                 ORDER BY array_position('{CRITICAL, WARNING, UNKNOWN, OK}', t.status), t.message) p;

    WHEN 'forgotten', 'history' THEN
        SELECT * INTO status, message, what_to_do FROM gundb.judge_members(check_health.name);

    WHEN 'keys' THEN
        SELECT * INTO status, message, what_to_do FROM gundb.judge_keys();
    END CASE;
    IF facts IS NOT NULL THEN
        SELECT * INTO status, message, what_to_do FROM gundb.judge_health(json_build_object(check_health.name, facts));
    END IF;
EXCEPTION WHEN OTHERS THEN
    GET STACKED DIAGNOSTICS why = PG_EXCEPTION_DETAIL, hint = PG_EXCEPTION_HINT;
    status := 'UNKNOWN';
    message := format('Cannot be checked now: %s.', rtrim(SQLERRM || coalesce('. ' || nullif(why, ''), ''), '.'));
    what_to_do := coalesce(nullif(hint, ''), 'Try again. If the error persists, correct its cause.');
END
$$;
COMMENT ON FUNCTION gundb.check_health(text) IS 'Runs one check, and returns its row of gundb.health.';

CREATE FUNCTION gundb.adoptions() RETURNS SETOF gundb.adoption
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.adoptions() IS
    'Returns the rows of gundb.adoption. Error 55P03, with the pid, while another session locks it.';

CREATE FUNCTION gundb.suspect_views() RETURNS SETOF gundb.view_suspect
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.suspect_views() IS
    'Returns the rows of gundb.view_suspect. Error 55P03, with the pid, while another session locks it.';

REVOKE ALL ON FUNCTION gundb.health_checks(), gundb.check_health(text), gundb.adoptions(), gundb.suspect_views() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.health_checks(), gundb.check_health(text), gundb.adoptions(), gundb.suspect_views() TO pg_monitor;
-- ====================================================================================================================
-- gundb: the view of the checks in 140-health.sql
-- ====================================================================================================================

CREATE VIEW gundb.health AS
    SELECT c."check", h.status, h.message COLLATE pg_catalog."C" AS message, h.what_to_do
      FROM gundb.health_checks() c ("check") CROSS JOIN LATERAL gundb.check_health(c."check") h;
COMMENT ON VIEW gundb.health IS 'Checks of this site: what is wrong, and what to do about it.';
GRANT SELECT ON gundb.health TO pg_monitor;
-- ====================================================================================================================
-- gundb: columns of the views that people read
--
-- Comments only: an upgrade script includes this file whole.
-- ====================================================================================================================

COMMENT ON COLUMN gundb.conflict.kind IS
    'lww: two authors wrote the same column of a row. delete: one author deleted a row, and another changed it. id: '
    'two events with different content have the same id. In tracked tables also deleted: a write to a row that '
    'another author deleted; clash: a write gave way to a row that had its unique value first; orphan: a row has no '
    'parent.';
COMMENT ON COLUMN gundb.conflict.stream IS 'Stream of the events.';
COMMENT ON COLUMN gundb.conflict.view IS 'View or tracked table that shows the conflict; NULL for kind id.';
COMMENT ON COLUMN gundb.conflict.key IS
    'Key of the row, its values separated by a comma and a space; NULL for kind id.';
COMMENT ON COLUMN gundb.conflict."column" IS 'Column with the conflict; NULL if it concerns the whole row.';
COMMENT ON COLUMN gundb.conflict.winner IS
    'For kind lww: event whose value the view shows. For kind delete: last event of the row, which stays. For kinds '
    'deleted and clash: the event to revert, to bring the write back.';
COMMENT ON COLUMN gundb.conflict.winner_value IS 'Value that the view shows, for kinds lww and clash.';
COMMENT ON COLUMN gundb.conflict.other IS
    'Event whose value lost, although its author had not seen the winner. For kind delete: the delete.';
COMMENT ON COLUMN gundb.conflict.other_value IS 'Value that lost. For kind orphan: key of the missing parent.';
COMMENT ON COLUMN gundb.conflict.id IS 'Id that the events share; only for kind id.';
COMMENT ON COLUMN gundb.conflict.dots IS 'Events with this id, of which the first one counts; only for kind id.';
COMMENT ON COLUMN gundb.conflict.winner_id IS 'Id of the event that won.';
COMMENT ON COLUMN gundb.conflict.winner_site IS 'Name of the site that wrote it.';
COMMENT ON COLUMN gundb.conflict.other_id IS 'Id of the other event.';
COMMENT ON COLUMN gundb.conflict.other_site IS 'Name of the site that wrote it.';

COMMENT ON COLUMN gundb.consumer.name IS 'Name of the consumer.';
COMMENT ON COLUMN gundb.consumer.stream IS 'Stream that it reads; NULL for all streams.';
COMMENT ON COLUMN gundb.consumer.types IS 'Event types that it reads; NULL for all types.';
COMMENT ON COLUMN gundb.consumer.position IS 'Clock up to which it has read.';
COMMENT ON COLUMN gundb.consumer.owner IS 'Role that created it and may use it.';
COMMENT ON COLUMN gundb.consumer.lag IS
    'Number of events after its position, including types that it does not read. NULL while another session locks a '
    'stream; gundb.stream says which session.';
COMMENT ON COLUMN gundb.consumer.moved IS 'When its position last moved; NULL if never.';
COMMENT ON COLUMN gundb.consumer.reverted IS
    'Whether it gets reverted events (include) or not (skip). gundb.set_consumer changes it.';

COMMENT ON COLUMN gundb.event_type.stream IS 'Stream in which the type is defined.';
COMMENT ON COLUMN gundb.event_type.type IS 'Name of the event type.';
COMMENT ON COLUMN gundb.event_type.version IS 'Newest version.';
COMMENT ON COLUMN gundb.event_type.schema IS 'JSON Schema that the data of new events must satisfy; NULL for any data.';
COMMENT ON COLUMN gundb.event_type.defined IS 'When this version was defined, by the clock of the site that did it.';

COMMENT ON COLUMN gundb.health."check" IS 'Name of the check.';
COMMENT ON COLUMN gundb.health.status IS
    'OK: nothing to do. WARNING: act soon. CRITICAL: act now. UNKNOWN: the check is not possible at present, and '
    'message says why.';
COMMENT ON COLUMN gundb.health.message IS 'Result of the check.';
COMMENT ON COLUMN gundb.health.what_to_do IS 'What to do about it; NULL if nothing.';

COMMENT ON COLUMN gundb.lag.peer IS 'Name of the peer, as in gundb.peer_status.';
COMMENT ON COLUMN gundb.lag.site IS 'UUID of the site that wrote the events.';
COMMENT ON COLUMN gundb.lag.site_name IS 'Name of that site.';
COMMENT ON COLUMN gundb.lag.events IS 'Number of its events that this site has to send to the peer.';
COMMENT ON COLUMN gundb.lag.age IS 'How long ago the oldest of them was appended.';
COMMENT ON COLUMN gundb.lag.behind IS 'Number of its events that the peer has and this site lacks.';
COMMENT ON COLUMN gundb.lag.problem IS 'Why figures are NULL: the session that locks a table.';

COMMENT ON COLUMN gundb.peer_status.peer IS
    'Name of the peer; for one that connects to this site, the name of its site.';
COMMENT ON COLUMN gundb.peer_status.role IS 'Role as which the peer connects to this site; NULL if this site dials it.';
COMMENT ON COLUMN gundb.peer_status.site IS 'UUID of its site; NULL before the first contact.';
COMMENT ON COLUMN gundb.peer_status.url IS
    'URL at which this site dials it; NULL for a peer that connects to this site.';
COMMENT ON COLUMN gundb.peer_status.state IS
    'connected: a session is open. connecting: is being dialled. waiting: will be dialled again after a pause. new: '
    'was not tried yet. paused: by hand, because it sent invalid data, or by gundb.dial_peers. gone: the process that '
    'served it has ended. unknown: another session locks one of gundb''s tables.';
COMMENT ON COLUMN gundb.peer_status.since IS
    'When the state last changed. For a peer that this site dials and cannot reach: when the last session ended.';
COMMENT ON COLUMN gundb.peer_status.last_contact IS 'When the peer last sent anything.';
COMMENT ON COLUMN gundb.peer_status.last_error IS
    'What is wrong at present, or why the peer is paused; NULL if all is well.';
COMMENT ON COLUMN gundb.peer_status.last_error_at IS 'When the last error happened, even if it is over.';
COMMENT ON COLUMN gundb.peer_status.events_sent IS
    'Number of events sent to the peer since it was added, or since the server''s last crash.';
COMMENT ON COLUMN gundb.peer_status.bytes_sent IS 'Size of the bundles that contained them, in bytes.';
COMMENT ON COLUMN gundb.peer_status.events_received IS 'Number of events received from the peer in the same time.';
COMMENT ON COLUMN gundb.peer_status.bytes_received IS 'Size of the bundles that contained them, in bytes.';
COMMENT ON COLUMN gundb.peer_status.to_send IS 'Number of events that the peer still has to get from this site.';
COMMENT ON COLUMN gundb.peer_status.oldest_to_send IS 'How long ago the oldest of them was appended.';
COMMENT ON COLUMN gundb.peer_status.to_receive IS
    'Number of events that this site still has to get from the peer; NULL while the peer is paused.';
COMMENT ON COLUMN gundb.peer_status.round_trip IS 'Duration of the last call to the peer and back.';
COMMENT ON COLUMN gundb.peer_status.skew IS 'How far the peer''s system clock is ahead of this site''s.';
COMMENT ON COLUMN gundb.peer_status.push IS 'Streams that are sent to the peer, as patterns.';
COMMENT ON COLUMN gundb.peer_status.pull IS 'Streams that are taken from the peer, as patterns.';
COMMENT ON COLUMN gundb.peer_status.accept IS
    'Whose events are taken from the peer: only those that it wrote itself (own), or all (any).';
COMMENT ON COLUMN gundb.peer_status.software IS 'Program and version that the peer runs.';
COMMENT ON COLUMN gundb.peer_status.problem IS 'Why figures are NULL: the session that locks a table.';

COMMENT ON COLUMN gundb.pending.kind IS
    'event: a view cannot use the event, or its table rejects the row. key: the event is still missing from a row of '
    'a view, because another transaction holds the row, or the view''s table rejects it. row: the same for a tracked '
    'table. forget: the event is not hidden yet, or it is shortened and its order has not come. The other kinds are '
    'transactions of other sites, each shown by its first event. time: its events are in the future. stream: its '
    'stream does not exist here. table: a constraint, index or trigger of yours on the stream''s table rejects it. '
    'behind: it waits for one of these. bundle: a part of something whose rest has not arrived. fork, malformed: it '
    'was refused, because the event contradicts what is stored here or is invalid. unknown: another session locks one '
    'of gundb''s tables, and reason says which session. What waits is tried again at least once a minute.';
COMMENT ON COLUMN gundb.pending.view IS 'View or tracked table that lacks the event; NULL for transactions of other sites.';
COMMENT ON COLUMN gundb.pending.key IS
    'Key of the row that lacks the event, its values separated by a comma and a space; NULL if there is none or it '
    'cannot be read.';
COMMENT ON COLUMN gundb.pending.dot IS 'The event.';
COMMENT ON COLUMN gundb.pending.reason IS 'Why it waits or was refused: the error of the last try.';
COMMENT ON COLUMN gundb.pending.sqlstate IS 'SQLSTATE of that error ("Errors" in the manual).';
COMMENT ON COLUMN gundb.pending.since IS 'When it was first tried.';
COMMENT ON COLUMN gundb.pending.tries IS 'How often it was tried.';
COMMENT ON COLUMN gundb.pending.event_stream IS 'Stream of the event; NULL if it does not exist here.';
COMMENT ON COLUMN gundb.pending.event_id IS 'Id of the event; NULL for a waiting transaction that is larger than a bundle.';
COMMENT ON COLUMN gundb.pending.event_site IS 'Name of the site that wrote the event.';

COMMENT ON COLUMN gundb.stream.name IS 'Name of the stream, the same at every site.';
COMMENT ON COLUMN gundb.stream.stream IS 'UUID of the stream, derived from its name.';
COMMENT ON COLUMN gundb.stream."table" IS 'Table of the stream in this database.';
COMMENT ON COLUMN gundb.stream.closed IS 'Whether it accepts only defined event types.';
COMMENT ON COLUMN gundb.stream.rows IS 'Exact number of events.';
COMMENT ON COLUMN gundb.stream.bytes IS 'Size of the table with its indexes, in bytes.';
COMMENT ON COLUMN gundb.stream.bytes_a_day IS
    'Estimated growth in bytes a day: the events of the last 24 hours, at the stream''s average size.';
COMMENT ON COLUMN gundb.stream.problem IS 'Why figures are NULL: the session that locks the table.';

COMMENT ON COLUMN gundb.stream_table.name IS 'Name of the stream.';
COMMENT ON COLUMN gundb.stream_table.relid IS 'Oid of its table.';
-- ====================================================================================================================
-- gundb: tracked tables
--
-- A tracked table is an ordinary table with a trigger that makes events of its changes. The trigger's arguments name the
-- stream of these events, and columns that events call otherwise, so that renames, dumps and restores keep them.
-- ====================================================================================================================

CREATE FUNCTION gundb.track() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_track';
COMMENT ON FUNCTION gundb.track() IS
    'Trigger function of tracked tables. Notes changed rows, which become events when the transaction commits.';
CREATE FUNCTION gundb.guard_tracked() RETURNS trigger
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_guard_tracked';
COMMENT ON FUNCTION gundb.guard_tracked() IS
    'Trigger function of the streams of tracked tables. Rejects events that do not come from the table (GD014).';

CREATE FUNCTION gundb.track_table("table" regclass, stream text DEFAULT NULL) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_track_table';
COMMENT ON FUNCTION gundb.track_table(regclass, text) IS
    'Gives a table a history: from now on, each change of a row is an event of a stream, whose table is returned. '
    'gundb.view_history, gundb.view_at, gundb.revert, gundb.check_view and gundb.view_digest work on the table as on a '
    'view. Rows that exist become events too. If the stream has come from a peer, the table gets its rows, and all '
    'sites can write to it; error GD017 if rows differ under one key. Run again, it makes events of what changed '
    'without triggers. stream: name of the stream; by default that of the table, after its schema if that is not '
    'public. Only the table''s owner may do this.';
CREATE FUNCTION gundb.untrack_table("table" regclass) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_untrack_table';
COMMENT ON FUNCTION gundb.untrack_table(regclass) IS
    'Stops tracking a table, which stays as it is. Its history stays too; gundb.drop_stream drops it. Only the table''s '
    'owner may do this.';

REVOKE ALL ON FUNCTION gundb.track_table(regclass, text), gundb.untrack_table(regclass) FROM PUBLIC;
-- ====================================================================================================================
-- gundb: plainer names for released functions. Each calls the earlier one as the caller, so existing grants apply.
-- ====================================================================================================================

CREATE FUNCTION gundb.remaining(counter gundb.bcounter, replica text DEFAULT NULL) RETURNS numeric
    LANGUAGE sql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$ SELECT * FROM gundb.available(counter, replica) $$;
COMMENT ON FUNCTION gundb.remaining(gundb.bcounter, text) IS 'The same as gundb.available, and needs the same privilege.';

CREATE FUNCTION gundb.clock_stats(OUT lanes bigint, OUT runs bigint, OUT copies bigint)
    LANGUAGE sql STABLE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$ SELECT * FROM gundb.clock_figures() $$;
COMMENT ON FUNCTION gundb.clock_stats() IS 'The same as gundb.clock_figures, and needs the same privilege.';

CREATE FUNCTION gundb.grant_gateway(role name) RETURNS void
    LANGUAGE sql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$ SELECT * FROM gundb.grant_daemon(role) $$;
COMMENT ON FUNCTION gundb.grant_gateway(name) IS 'The same as gundb.grant_daemon, and needs the same privilege.';

CREATE FUNCTION gundb.session_start(peer text) RETURNS bytea
    LANGUAGE sql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$ SELECT * FROM gundb.session_greet(peer) $$;
COMMENT ON FUNCTION gundb.session_start(text) IS 'The same as gundb.session_greet, and needs the same privilege.';

CREATE FUNCTION gundb.report_peer_status(
    peer text, state text DEFAULT NULL, error text DEFAULT NULL, synced boolean DEFAULT false,
    bytes_sent bigint DEFAULT 0, bytes_received bigint DEFAULT 0, round_trip_ms double precision DEFAULT NULL,
    hello bytea DEFAULT NULL
) RETURNS void
    LANGUAGE sql VOLATILE PARALLEL UNSAFE
    SET search_path = pg_catalog, pg_temp
AS $$ SELECT * FROM gundb.note_peer(peer, state, error, synced, bytes_sent, bytes_received, round_trip_ms, hello) $$;
COMMENT ON FUNCTION gundb.report_peer_status(text, text, text, boolean, bigint, bigint, double precision, bytea) IS 'The same as gundb.note_peer, and needs the same privilege.';
-- ====================================================================================================================
-- gundb: event types that begin the rows of a view
-- ====================================================================================================================

CREATE TABLE gundb.view_begin (
    view  integer PRIMARY KEY,
    types text[]  NOT NULL
);
COMMENT ON TABLE gundb.view_begin IS
    'Event types that begin a row, for the views that have any, by their numbers. To read it, query gundb.view.';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_begin', '');

CREATE FUNCTION gundb.view_begins() RETURNS SETOF gundb.view_begin
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_own_rows';
COMMENT ON FUNCTION gundb.view_begins() IS
    'Returns the rows of gundb.view_begin. Error 55P03, with the pid, while another session locks it.';

CREATE FUNCTION gundb.set_view_begin(view regclass, begin text[]) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_set_view_begin';
COMMENT ON FUNCTION gundb.set_view_begin(regclass, text[]) IS
    'Sets the event types that begin a row of a view. Other events then count only while an event of these types that '
    'they knew of is not deleted, so deletes win ("Views and folds" in the manual). begin: the types; with an empty '
    'array any event makes a row, as in a new view. If the types change, the view is computed again, as by '
    'gundb.rebuild_view. Only the owner of its table may do this.';
-- ====================================================================================================================
-- gundb: the list of views
-- ====================================================================================================================

CREATE VIEW gundb.view AS
    SELECT d.relation AS view, d.stream, d.key, d.columns, d.types, d.filter, d.deletes AS delete, d.strict,
           gundb.view_rows(d.relation) AS rows,
           c.skipped, c.pending,
           gundb.view_microseconds(d.relation) AS microseconds,
           CASE WHEN d.initial IS NOT NULL THEN gundb.view_reducer(d.relation) END AS reducer, d.initial, c.problem,
           coalesce((SELECT b.types FROM gundb.view_begins() b WHERE b.view = d.number), '{}') AS begin
      FROM gundb.view_definitions() d CROSS JOIN LATERAL gundb.view_counts(d.relation, d.number) c;
COMMENT ON VIEW gundb.view IS 'Views of this site, with their definitions.';
GRANT SELECT ON gundb.view TO PUBLIC;

COMMENT ON COLUMN gundb.view.view IS 'Table of the view.';
COMMENT ON COLUMN gundb.view.stream IS 'Stream whose events the view shows.';
COMMENT ON COLUMN gundb.view.key IS 'Which parts of an event are the key.';
COMMENT ON COLUMN gundb.view.columns IS 'Columns besides the key, and how events make each of them ("Views and folds" in the manual).';
COMMENT ON COLUMN gundb.view.types IS 'Event types that count; NULL for all.';
COMMENT ON COLUMN gundb.view.filter IS 'Condition for events to count; NULL for all.';
COMMENT ON COLUMN gundb.view.delete IS 'Event types that delete a row.';
COMMENT ON COLUMN gundb.view.strict IS
    'Whether an append fails if the view cannot use the event. Otherwise the event is listed in gundb.pending.';
COMMENT ON COLUMN gundb.view.rows IS 'Number of rows, which takes a scan; NULL if you may not read the view.';
COMMENT ON COLUMN gundb.view.skipped IS 'Number of events without a key.';
COMMENT ON COLUMN gundb.view.pending IS 'Number of events that the view could not use; gundb.pending says why.';
COMMENT ON COLUMN gundb.view.microseconds IS
    'Average time that an event of the stream takes to update the view, since the server started; NULL if there was '
    'none.';
COMMENT ON COLUMN gundb.view.reducer IS 'Function that computes the rows; NULL if columns define them.';
COMMENT ON COLUMN gundb.view.initial IS 'State with which the reducer starts.';
COMMENT ON COLUMN gundb.view.problem IS 'Why figures are NULL: the session that locks a table.';
COMMENT ON COLUMN gundb.view.begin IS 'Event types that begin a row (gundb.set_view_begin); empty if any event does.';
-- ====================================================================================================================
-- gundb: forgetting, and acknowledgements
-- ====================================================================================================================

CREATE TABLE gundb.forget_order (
    stream uuid  NOT NULL,
    id     uuid  NOT NULL,
    site   uuid  NOT NULL,
    record jsonb NOT NULL,
    PRIMARY KEY (stream, id, site)
);
COMMENT ON TABLE gundb.forget_order IS 'State of each order to forget at this site. To read it, query gundb.forgotten.';
SELECT pg_catalog.pg_extension_config_dump('gundb.forget_order', '');

CREATE TABLE gundb.forget_name (
    id      uuid NOT NULL,
    stream  uuid NOT NULL,
    "order" uuid NOT NULL,
    PRIMARY KEY (id, stream, "order")
);
COMMENT ON TABLE gundb.forget_name IS 'Ids of events that orders to forget name, each with the id of the order.';
SELECT pg_catalog.pg_extension_config_dump('gundb.forget_name', '');

CREATE TABLE gundb.forget_original (
    dot   bytea PRIMARY KEY,
    event bytea NOT NULL
);
COMMENT ON TABLE gundb.forget_original IS
    'Forgotten events as they were, until gundb.forget_after has passed. pg_dump leaves them out.';

CREATE TABLE gundb.forget_due (
    dot        gundb.dot   PRIMARY KEY,
    stream     uuid        NOT NULL,
    id         uuid        NOT NULL,
    is_order   boolean     NOT NULL,
    is_trusted boolean,
    reason     text,
    sqlstate   text,
    since      timestamptz NOT NULL DEFAULT now(),
    tries      integer     NOT NULL DEFAULT 0
);
COMMENT ON TABLE gundb.forget_due IS
    'Orders to forget that are not carried out yet, events that are not shortened yet, and shortened events whose '
    'order has not come. To read it, query gundb.pending.';
CREATE INDEX forget_due_id ON gundb.forget_due (id);
CREATE INDEX forget_due_work ON gundb.forget_due (stream) WHERE sqlstate IS DISTINCT FROM 'GD007';
SELECT pg_catalog.pg_extension_config_dump('gundb.forget_due', '');

CREATE TABLE gundb.forget_searched (
    stream uuid PRIMARY KEY
);
COMMENT ON TABLE gundb.forget_searched IS
    'Streams that were searched for orders to forget which an earlier version of gundb has stored. pg_dump leaves '
    'them out.';

-- Statistics would keep samples of keys and contents after the rows are gone.
ALTER TABLE gundb.forget_order ALTER COLUMN record SET STATISTICS 0;
ALTER TABLE gundb.forget_original ALTER COLUMN event SET STATISTICS 0;
ALTER TABLE gundb.staged ALTER COLUMN document SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.refused ALTER COLUMN transaction SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.inbox ALTER COLUMN bundle SET STATISTICS 0;
ALTER TABLE gundb.forget_due ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.table_late ALTER COLUMN key SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.view_pending ALTER COLUMN key SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;
ALTER TABLE gundb.view_late
    ALTER COLUMN key SET STATISTICS 0, ALTER COLUMN shown SET STATISTICS 0, ALTER COLUMN reason SET STATISTICS 0;

CREATE FUNCTION gundb.forget(
    stream text, key text DEFAULT NULL, keep text[] DEFAULT '{}', ids uuid[] DEFAULT NULL, OUT id uuid, OUT events bigint
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_forget';
COMMENT ON FUNCTION gundb.forget(text, text, text[], uuid[]) IS
    'Removes the content of events, at all sites. Readers lose it at once, and each site destroys it after '
    'gundb.forget_after. key: all events of this key, also those that sites write before they hear of the order. ids: '
    'these events instead; the id of an earlier order stands for its events. keep: paths that stay, such as qty, '
    'address.city or @key; for a tracked table, columns. Returns the id of the order, and the number of events here. '
    'Only the owner of the stream''s table may do this.';

CREATE FUNCTION gundb.stop_forgetting(id uuid) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_stop_forgetting';
COMMENT ON FUNCTION gundb.stop_forgetting(uuid) IS
    'Keeps this site from destroying the content of an order, until gundb.approve_forgetting. It stays hidden. Only '
    'the owner of the stream''s table may do this.';

CREATE FUNCTION gundb.approve_forgetting(id uuid) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_approve_forgetting';
COMMENT ON FUNCTION gundb.approve_forgetting(uuid) IS
    'Lets this site destroy the content of an order that gundb.forgotten shows as stopped, once the waiting time is '
    'over. Only the owner of the stream''s table may do this.';

CREATE FUNCTION gundb.restore_forgotten(id uuid) RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_restore_forgotten';
COMMENT ON FUNCTION gundb.restore_forgotten(uuid) IS
    'Appends the content of an order anew, as new events for all sites, and reverts what was left of the old ones. '
    'Returns the number of new events. Error 55000 if this site has destroyed the content, or if another order '
    'forgets all of it too. Only the owner of the stream''s table may do this.';

CREATE FUNCTION gundb.forgotten_rows()
    RETURNS TABLE (id uuid, stream text, key text, keep text[], ordered gundb.hlc, ordered_by text, site text, state text,
                   reason text, acknowledged gundb.hlc)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 100 AS 'MODULE_PATHNAME', 'gundb_forgotten_rows';
COMMENT ON FUNCTION gundb.forgotten_rows() IS 'Returns the rows of gundb.forgotten.';

CREATE VIEW gundb.forgotten AS
    SELECT f.id, f.stream, f.key, f.keep, f.ordered::timestamptz AS ordered, f.ordered_by, f.site, f.state, f.reason,
           f.acknowledged::timestamptz AS acknowledged
      FROM gundb.forgotten_rows() f;
COMMENT ON VIEW gundb.forgotten IS
    'Orders to forget, with a row for each site: which have destroyed the content, which have not, and why. Owners '
    'see those of their streams, members of pg_monitor all, without keys.';
COMMENT ON COLUMN gundb.forgotten.id IS 'Id of the order.';
COMMENT ON COLUMN gundb.forgotten.stream IS 'Stream of the events.';
COMMENT ON COLUMN gundb.forgotten.key IS 'Key of the events, until all members have destroyed the content.';
COMMENT ON COLUMN gundb.forgotten.keep IS 'Paths that stay.';
COMMENT ON COLUMN gundb.forgotten.ordered IS 'When the order was given.';
COMMENT ON COLUMN gundb.forgotten.ordered_by IS 'Site at which it was given.';
COMMENT ON COLUMN gundb.forgotten.site IS 'Site whose state the row shows.';
COMMENT ON COLUMN gundb.forgotten.state IS
    'open: the site may still show content. hidden: it will destroy the content. stopped: it waits for its owner. '
    'destroyed: it has none left. retired: nobody waits for it.';
COMMENT ON COLUMN gundb.forgotten.reason IS 'Explanation of the state.';
COMMENT ON COLUMN gundb.forgotten.acknowledged IS 'Time of the site''s last acknowledgement; NULL for this site.';
GRANT SELECT ON gundb.forgotten TO PUBLIC;

CREATE FUNCTION gundb.retire_site(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_retire_site';
COMMENT ON FUNCTION gundb.retire_site(text) IS
    'Tells all sites to wait no longer for the acknowledgements of a site that is gone. Its events are still taken. '
    'name: its name or UUID.';

CREATE FUNCTION gundb.acknowledge() RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_acknowledge';
COMMENT ON FUNCTION gundb.acknowledge() IS
    'Tells other sites now which events this site holds and which content it has destroyed, as the worker does at '
    'most once a day. Error 55000 while a transaction is open that wrote before the last acknowledgement.';

CREATE FUNCTION gundb.judge_members(name text, OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_members';
COMMENT ON FUNCTION gundb.judge_members(text) IS 'Part of gundb.health: runs the check forgotten or history.';

REVOKE ALL ON FUNCTION gundb.retire_site(text), gundb.acknowledge(), gundb.judge_members(text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.judge_members(text) TO pg_monitor;
-- ====================================================================================================================
-- gundb: upcasts
-- ====================================================================================================================

CREATE TABLE gundb.view_upcast (
    view    integer PRIMARY KEY,
    upcasts text[]  NOT NULL
);
COMMENT ON TABLE gundb.view_upcast IS 'Upcasts that views were built with, for the views that have any, by their numbers.';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_upcast', '');

CREATE FUNCTION gundb.define_upcast(stream text, type text, version integer, mapping jsonb) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_define_upcast';
COMMENT ON FUNCTION gundb.define_upcast(text, text, integer, jsonb) IS
    'Makes views, reads and consumers at all sites see old events of a type in a new form. Stored events do not '
    'change. version: the version of the type that the upcast leads to; upcasts apply in this order, and defining one '
    'again replaces it. mapping: an array of rules that rename, move, default, drop or convert ("Change the form of '
    'events" in the manual); an empty one withdraws the upcast. Rebuilds the stream''s views, as gundb.rebuild_view '
    'does. If the upcast exists already, only raises a notice. The caller must own the stream''s table and be allowed '
    'to call gundb.define_event. Error 22023 for an invalid mapping, 42809 for the stream of a tracked table.';

CREATE FUNCTION gundb.upcasts(stream text) RETURNS TABLE (type text, version integer, mapping jsonb)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_upcasts';
COMMENT ON FUNCTION gundb.upcasts(text) IS 'Returns the upcasts that apply to a stream, ordered by type and version.';

CREATE FUNCTION gundb.upcast(stream text, type text, data jsonb) RETURNS jsonb
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_upcast';
COMMENT ON FUNCTION gundb.upcast(text, text, jsonb) IS
    'Returns the data of an event in its new form, for queries and triggers on a stream''s table.';

CREATE FUNCTION gundb.outdated_views() RETURNS SETOF regclass
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_outdated_views';
COMMENT ON FUNCTION gundb.outdated_views() IS
    'Returns the views that do not use the current upcasts of their streams yet. The worker rebuilds them, and so does '
    'gundb.rebuild_view. Error 55P03, with the pid, while another session locks the definitions.';
-- ====================================================================================================================
-- gundb: keys, invitations and revocations
--
-- The secret key is an option of the user mapping that has the passwords of peers. Admissions and revocations are
-- events of the system stream.
-- ====================================================================================================================

CREATE TABLE gundb.trust_note (
    name text  PRIMARY KEY,
    note jsonb NOT NULL
);
COMMENT ON TABLE gundb.trust_note IS
    'Public keys of the sites that this one has met (site/...), the site that each peer is (peer/...), and how far '
    'the events of revoked sites were reviewed (review/...). For reading there is gundb.site.';
SELECT pg_catalog.pg_extension_config_dump('gundb.trust_note', '');

-- Not dumped, since a restored dump cannot tell which codes were used or replaced after it.
CREATE TABLE gundb.invitation (
    name        text        PRIMARY KEY,
    key         text        NOT NULL,
    fingerprint text        NOT NULL UNIQUE,
    push        text[]      NOT NULL,
    pull        text[]      NOT NULL,
    accept      text        NOT NULL CHECK (accept IN ('own', 'any')),
    expires     timestamptz NOT NULL,
    role        name
);
COMMENT ON TABLE gundb.invitation IS
    'The last code for each name that gundb.invite has made: the public half of its one-time key, its terms, its date, '
    'and the role that was made for it. Nobody can join with what stands here.';

CREATE FUNCTION gundb.invite(
    name text, address text DEFAULT NULL, push text[] DEFAULT NULL, pull text[] DEFAULT NULL,
    accept text DEFAULT NULL, valid interval DEFAULT NULL
)
    RETURNS text
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_invite';
COMMENT ON FUNCTION gundb.invite(text, text, text[], text[], text, interval) IS
    'Returns a secret code with which one device joins, once. It replaces earlier codes for the name. address: how '
    'the device reaches this site; by default gundb.address. For a postgres URL without a user, creates the role '
    'gundb_NAME. For a file or exec URL, adds the peer. Without any, the code is for a site that is a peer already. '
    'push: which streams the device may send; pull: which it may get; accept: as for gundb.grant_peer. By '
    'default a new device exchanges all streams with accept = own, and a site that is invited again keeps its rights. '
    'valid: by default a day, for a courier 90 days.';

CREATE FUNCTION gundb.join(code text, address text DEFAULT NULL) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_join';
COMMENT ON FUNCTION gundb.join(text, text) IS
    'Joins the site that made a code: adds it as a peer, and asks it for admission with the next exchange. address: '
    'replaces the one in the code. With this site''s recovery code, restores its key. With a code that this site has '
    'made for its own name, changes its key. With log_statement or log_min_duration_statement on, the server''s log '
    'would contain the code: turn them off in the session first.';

CREATE FUNCTION gundb.recovery_code() RETURNS text
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_recovery_code';
COMMENT ON FUNCTION gundb.recovery_code() IS
    'Returns this site''s secret key as a code, for the safe. After a restore from pg_dump, gundb.join takes it. '
    'Whoever has it can be this site.';

CREATE FUNCTION gundb.site_key() RETURNS text
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_site_key';
COMMENT ON FUNCTION gundb.site_key() IS
    'Returns this site''s public key, for the option key of a peer at another site.';

CREATE FUNCTION gundb.known_sites() RETURNS TABLE (site uuid, name text, fingerprint text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_known_sites';
COMMENT ON FUNCTION gundb.known_sites() IS
    'Returns the sites that have a name or a key here, for gundb.site.';

CREATE FUNCTION gundb.revoke_site(name text, undo boolean DEFAULT false) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revoke_site';
COMMENT ON FUNCTION gundb.revoke_site(text, boolean) IS
    'Shuts a site out wherever the word arrives, and reverts its events that reach this site afterwards. name: its '
    'name or UUID. undo: takes this site''s revocation back, with its reverts.';

CREATE FUNCTION gundb.revocations()
    RETURNS TABLE (site uuid, name text, revoked_by text, revoked gundb.hlc, counts boolean, not_heard text[])
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revocations';
COMMENT ON FUNCTION gundb.revocations() IS
    'Returns the rows of gundb.revocation.';

CREATE VIEW gundb.revocation AS
    SELECT r.site, r.name, r.revoked_by, r.revoked::timestamptz AS revoked, r.counts, r.not_heard FROM gundb.revocations() r;
COMMENT ON VIEW gundb.revocation IS 'Revoked sites, and the sites that have not heard of it yet.';
COMMENT ON COLUMN gundb.revocation.site IS 'UUID of the revoked site.';
COMMENT ON COLUMN gundb.revocation.name IS 'Its name.';
COMMENT ON COLUMN gundb.revocation.revoked_by IS 'Site at which it was revoked.';
COMMENT ON COLUMN gundb.revocation.revoked IS 'When it was revoked.';
COMMENT ON COLUMN gundb.revocation.counts IS
    'Whether this site refuses it. If not, the word came by no link with accept = any; gundb.revoke_site makes it count.';
COMMENT ON COLUMN gundb.revocation.not_heard IS 'Sites that have not said that they refuse it.';

CREATE FUNCTION gundb.revoked_events(name text)
    RETURNS TABLE (stream text, id uuid, hlc gundb.hlc, type text, key text, data jsonb, reverted boolean)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_revoked_events';
COMMENT ON FUNCTION gundb.revoked_events(text) IS
    'Returns the events of a revoked site that its revocation does not name: those that had not arrived when it was '
    'revoked. Their times are by that site''s clock.';

CREATE FUNCTION gundb.restore_revoked(name text, before timestamptz DEFAULT NULL, ids uuid[] DEFAULT NULL)
    RETURNS bigint
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_restore_revoked';
COMMENT ON FUNCTION gundb.restore_revoked(text, timestamptz, uuid[]) IS
    'Takes back the reverts of gundb.revoked_events, and returns their number. before: only for events with an '
    'earlier time. ids: only for these events.';

CREATE FUNCTION gundb.judge_keys(OUT status text, OUT message text, OUT what_to_do text)
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_judge_keys';
COMMENT ON FUNCTION gundb.judge_keys() IS
    'Part of gundb.health: runs the check keys.';

CREATE FUNCTION gundb.export_sealed_bundle(receiver text, streams text[] DEFAULT NULL, since gundb.clock DEFAULT '{}')
    RETURNS SETOF bytea
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_export_sealed_bundle';
COMMENT ON FUNCTION gundb.export_sealed_bundle(text, text[], gundb.clock) IS
    'Like gundb.export_bundle, but only the receiver and this site can read the bundles. receiver: the name of a site '
    'whose key is known here, or its gundb.site_key().';

CREATE FUNCTION gundb.import_sealed_bundle(
    sender text, bundle bytea, OUT new bigint, OUT known bigint, OUT pending bigint
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_import_sealed_bundle';
COMMENT ON FUNCTION gundb.import_sealed_bundle(text, bytea) IS
    'Like gundb.import_bundle, but takes only a bundle that the sender has sealed for this site; else error 42501. '
    'sender: the name of a site whose key is known here, or its gundb.site_key().';

-- --------------------------------------------------------------------------------------------------------------------
-- Functions that gundb run calls, so that it never has the key
-- --------------------------------------------------------------------------------------------------------------------

CREATE FUNCTION gundb.session_offer(peer text) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_offer';
COMMENT ON FUNCTION gundb.session_offer(text) IS
    'Like gundb.session_greet, but the hello is signed. The peer''s answer goes to gundb.session_accept. For roles '
    'that may call gundb.session_greet.';

CREATE FUNCTION gundb.session_accept(hello bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_accept';
COMMENT ON FUNCTION gundb.session_accept(bytea) IS
    'Starts a session with the answer to gundb.session_offer. Returns the secret with which the caller encrypts this '
    'one session; NULL if the peer''s release has no keys.';

CREATE FUNCTION gundb.session_admit(hello bytea) RETURNS bytea
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_session_admit';
COMMENT ON FUNCTION gundb.session_admit(bytea) IS
    'Like gundb.session_hello, but only for invited sites, on the terms of their codes, whatever the role was '
    'granted.';

CREATE FUNCTION gundb.courier_addressing(peer text, OUT result bytea, OUT state text, OUT denial text)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_addressing';
COMMENT ON FUNCTION gundb.courier_addressing(text) IS
    'Says how parcels go to a peer. result: changes with the keys of both sites. state: awaited if only a hello may '
    'go, invited if the peer has not used its code yet. denial: why nothing can go. For roles that may call '
    'gundb.session_greet.';

CREATE FUNCTION gundb.courier_seal(
    peer text, message bytea, OUT result bytea, OUT state text, OUT denial text
)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_seal';
COMMENT ON FUNCTION gundb.courier_seal(text, bytea) IS
    'Returns the parcel for a hello or a bundle, or why there is none (denial). For roles that may call '
    'gundb.session_greet.';

CREATE FUNCTION gundb.courier_open(
    peer text, parcel bytea, OUT result bytea, OUT state text, OUT denial text
)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_open';
COMMENT ON FUNCTION gundb.courier_open(text, bytea) IS
    'Returns the message in a parcel from a peer, or why it is refused (denial); neither for a bundle that must wait '
    'for its sender''s hello. For roles that may call gundb.session_greet.';

CREATE FUNCTION gundb.courier_reopen(
    peer text, parcel bytea, OUT result bytea, OUT state text, OUT denial text
)
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_courier_reopen';
COMMENT ON FUNCTION gundb.courier_reopen(text, bytea) IS
    'Returns the message in a parcel that this site has made for a peer. state: current, outdated if it has other '
    'keys than the present ones, foreign if this site cannot open it, or damaged. For roles that may call '
    'gundb.session_greet.';

REVOKE ALL ON FUNCTION gundb.invite(text, text, text[], text[], text, interval), gundb.join(text, text),
    gundb.recovery_code(), gundb.site_key(), gundb.revoke_site(text, boolean), gundb.revocations(),
    gundb.revoked_events(text), gundb.restore_revoked(text, timestamptz, uuid[]), gundb.judge_keys(),
    gundb.export_sealed_bundle(text, text[], gundb.clock), gundb.import_sealed_bundle(text, bytea)
    FROM PUBLIC;
GRANT SELECT ON gundb.revocation TO pg_monitor;
GRANT EXECUTE ON FUNCTION gundb.revocations(), gundb.judge_keys() TO pg_monitor;
-- ====================================================================================================================
-- gundb: the list of sites
-- ====================================================================================================================

CREATE VIEW gundb.site AS
    WITH own AS (
        SELECT r.site, pg_catalog.count(*) AS runs, pg_catalog.min(r.started) AS since, pg_catalog.max(r.started) AS latest
          FROM gundb.runs() r GROUP BY r.site
    )
    SELECT site,
           coalesce(known.name, pg_catalog.substr(pg_catalog.replace(site::text, '-', ''), 1, 8)) AS name,
           coalesce(own.latest = (SELECT pg_catalog.max(o.latest) FROM own o), false) AS own,
           coalesce(own.runs, 0) AS runs,
           own.since::timestamptz AS since,
           known.fingerprint
      FROM own FULL JOIN gundb.known_sites() known USING (site);
COMMENT ON VIEW gundb.site IS 'Sites that are known here, including this one.';
GRANT SELECT ON gundb.site TO PUBLIC;

COMMENT ON COLUMN gundb.site.site IS 'UUID of the site.';
COMMENT ON COLUMN gundb.site.name IS 'Name of the site, or the first eight digits of its UUID if it has none.';
COMMENT ON COLUMN gundb.site.own IS 'Whether it is this site.';
COMMENT ON COLUMN gundb.site.runs IS
    'Number of server starts after which this database has appended as this site; 0 for other sites.';
COMMENT ON COLUMN gundb.site.since IS 'When this database first appended as this site; NULL for other sites.';
COMMENT ON COLUMN gundb.site.fingerprint IS
    'Hash of the site''s public key; NULL if it was neither met nor admitted, or if its release has no keys.';
-- ====================================================================================================================
-- gundb: the state of all sites, from their reports
-- ====================================================================================================================

-- Unlogged: sites report again after a crash.
CREATE UNLOGGED TABLE gundb.report (
    site        uuid        PRIMARY KEY,
    report      bytea       NOT NULL,
    credentials bytea       NOT NULL,
    made        timestamptz NOT NULL,
    is_verified boolean     NOT NULL
);
-- Errors may quote the content of events.
ALTER TABLE gundb.report ALTER COLUMN report SET STATISTICS 0;
COMMENT ON TABLE gundb.report IS
    'The last signed report of each other site about itself and its peers. To read it, query gundb.site_status.';

CREATE FUNCTION gundb.site_states()
    RETURNS TABLE (name text, site uuid, through text, status text, state text, reason text, problems text, since timestamptz,
                   last_contact timestamptz, reported timestamptz, lacks bigint, software text, disk_free bigint)
    LANGUAGE c VOLATILE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_site_states';
COMMENT ON FUNCTION gundb.site_states() IS
    'Returns the rows of gundb.site_status. Error 55P03, with the pid, while another session locks one of their tables.';

CREATE VIEW gundb.site_status AS SELECT * FROM gundb.site_states();
COMMENT ON VIEW gundb.site_status IS
    'The state of all sites, also of those that are no peers of this one. Sites report to peers from which they accept '
    'any events. Times are by this site''s clock.';
COMMENT ON COLUMN gundb.site_status.name IS 'Name of the site.';
COMMENT ON COLUMN gundb.site_status.site IS 'UUID of the site; NULL for a peer that was never reached.';
COMMENT ON COLUMN gundb.site_status.through IS 'Site whose peer it is, and from which its state is known.';
COMMENT ON COLUMN gundb.site_status.status IS 'OK, UNKNOWN, WARNING or CRITICAL: the worst of state and problems.';
COMMENT ON COLUMN gundb.site_status.state IS
    'here: this site. connected. stuck: connected, but events are refused or not taken. paused. away. unknown: no '
    'chain of sessions and reports of the last 15 minutes leads to it.';
COMMENT ON COLUMN gundb.site_status.reason IS 'Reason for the state.';
COMMENT ON COLUMN gundb.site_status.problems IS
    'A wrong clock, a disk that is nearly full, and the warnings in its last report. This site''s own are in gundb.health.';
COMMENT ON COLUMN gundb.site_status.since IS 'When the state began.';
COMMENT ON COLUMN gundb.site_status.last_contact IS 'When the site in through had last heard of it, as of that site''s last report.';
COMMENT ON COLUMN gundb.site_status.reported IS 'When it made its last report; NULL if none has arrived.';
COMMENT ON COLUMN gundb.site_status.lacks IS 'Number of events that waited for it at the site in through; NULL if that is not known.';
COMMENT ON COLUMN gundb.site_status.software IS 'Its version of gundb.';
COMMENT ON COLUMN gundb.site_status.disk_free IS 'Free bytes on its disk, as of its last report.';

REVOKE ALL ON FUNCTION gundb.site_states() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION gundb.site_states() TO pg_monitor;
GRANT SELECT ON gundb.site_status TO pg_monitor;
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
    'changes no result, only the time that gundb.conflict takes.';
REVOKE ALL ON FUNCTION gundb.review_conflicts() FROM PUBLIC;
