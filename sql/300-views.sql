-- ====================================================================================================================
-- gundb: views
--
-- A view is a plain table with a row for each key. Only gundb writes to it. gundb.view_state has what is needed to add
-- further events to a row, such as the count for an average, or the removes of a set.
-- ====================================================================================================================

CREATE SEQUENCE gundb.view_number AS integer;
COMMENT ON SEQUENCE gundb.view_number IS 'Numbers for views, by which gundb''s other tables refer to them.';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_number', '');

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

CREATE FUNCTION gundb.view_key_columns(view regclass) RETURNS text[]
    LANGUAGE c STABLE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_view_key_columns';
COMMENT ON FUNCTION gundb.view_key_columns(regclass) IS
    'Returns the column key_columns of gundb.view. NULL while another session locks the definitions of views.';
