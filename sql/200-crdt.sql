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
            $sql$, kind.name, kind.meaning || ' A column of this type replicates only in a tracked table. '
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
    '(gundb.remaining), even if the counter''s value is larger; 22023 if the amount is negative.';

CREATE FUNCTION gundb.transfer(counter gundb.bcounter, recipient text, amount bigint) RETURNS gundb.bcounter
    LANGUAGE c VOLATILE STRICT PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_transfer';
COMMENT ON FUNCTION gundb.transfer(gundb.bcounter, text, bigint) IS
    'Transfers the right to subtract an amount from this site to another one. recipient: the result of '
    'gundb.replica() there. Error 23514 if this site may not subtract so much itself.';
CREATE FUNCTION gundb.available(counter gundb.bcounter, replica text DEFAULT NULL) RETURNS numeric
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_crdt_available';
COMMENT ON FUNCTION gundb.available(gundb.bcounter, text) IS 'Old name of gundb.remaining.';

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
