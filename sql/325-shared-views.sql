-- ====================================================================================================================
-- gundb: views in SQL, and views that travel between sites
-- ====================================================================================================================

CREATE TABLE gundb.view_share (
    name     text PRIMARY KEY,
    relation regclass,
    settled  text,
    problem  text
);
COMMENT ON TABLE gundb.view_share IS
    'For each shared view, its table at this site and the last definition that was carried out here. To read it, call '
    'gundb.shared_views().';
SELECT pg_catalog.pg_extension_config_dump('gundb.view_share', '');

CREATE FUNCTION gundb.define_view(
    name text, query text, version integer DEFAULT 1, strict boolean DEFAULT false, shared boolean DEFAULT true
) RETURNS regclass
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_define_view';
COMMENT ON FUNCTION gundb.define_view(text, text, integer, boolean, boolean) IS
    'Defines a view by a SELECT over one stream ("Views in SQL" in the manual), and returns its table. '
    'Every append updates it in the same transaction, and every site that has the stream builds it, beside the '
    'stream''s table. version: a higher one replaces the view at all sites; the same definition or a lower version only '
    'raises a notice. strict: an append fails if the view cannot use the event, which is otherwise listed in '
    'gundb.pending. shared: false keeps the view at this site, where its name may have a schema. The caller must own the '
    'stream''s table, and have the rights of gundb.grant_admin. Error 22023 for a query outside the subset, 42710 for '
    'another definition under the same version.';

CREATE FUNCTION gundb.share_view(view regclass, version integer DEFAULT 1) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_share_view';
COMMENT ON FUNCTION gundb.share_view(regclass, integer) IS
    'Makes every site that has the stream build a view of this site, under the name of its table. Versions and rights '
    'are those of gundb.define_view; after gundb.alter_view, share the view again with a higher version. Error 42809 '
    'for a view with a reducer.';

CREATE FUNCTION gundb.withdraw_view(name text) RETURNS void
    LANGUAGE c VOLATILE PARALLEL UNSAFE AS 'MODULE_PATHNAME', 'gundb_withdraw_view';
COMMENT ON FUNCTION gundb.withdraw_view(text) IS
    'Drops a shared view at all sites. A site keeps it if somebody has added to its table, such as an index or a '
    'privilege; here that is error 2BP01. Only a higher version defines the view again. The rights are those of '
    'gundb.define_view.';

CREATE FUNCTION gundb.shared_views()
    RETURNS TABLE (name text, version integer, stream text, view regclass, state text, problem text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_shared_views';
COMMENT ON FUNCTION gundb.shared_views() IS
    'Returns the current version of each shared view, and its table here. state: current; behind or altered, with the '
    'problem; declined, by gundb.drop_view; withdrawn; or no stream. Another row, in the state ignored, shows a later '
    'version by a site whose definitions do not count here. Error 55P03, with the pid, while another session locks the '
    'definitions.';

-- A strict transition function skips NULL, and takes the first value as its state.
CREATE FUNCTION gundb.first_step(state anyelement, value anyelement) RETURNS anyelement
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE SET search_path = pg_catalog, pg_temp AS 'SELECT state';
COMMENT ON FUNCTION gundb.first_step(anyelement, anyelement) IS 'Transition function of gundb.first.';
CREATE FUNCTION gundb.last_step(state anyelement, value anyelement) RETURNS anyelement
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE SET search_path = pg_catalog, pg_temp AS 'SELECT value';
COMMENT ON FUNCTION gundb.last_step(anyelement, anyelement) IS 'Transition function of gundb.last.';

CREATE AGGREGATE gundb.first(anyelement) (SFUNC = gundb.first_step, STYPE = anyelement, PARALLEL = SAFE);
COMMENT ON AGGREGATE gundb.first(anyelement) IS
    'Returns the first value that is not NULL: gundb.first(value ORDER BY hlc). It works in views and in ordinary queries.';
CREATE AGGREGATE gundb.last(anyelement) (SFUNC = gundb.last_step, STYPE = anyelement, PARALLEL = SAFE);
COMMENT ON AGGREGATE gundb.last(anyelement) IS
    'Returns the last value that is not NULL: gundb.last(value ORDER BY hlc). It works in views and in ordinary queries.';
