-- Shared views at one site: versions, withdrawals, definitions of other sites, and rights.
\i include/attempt.sql
\i include/apply.sql
\pset format unaligned

CREATE SCHEMA shop;
SELECT gundb.create_stream('moves', 'shop.moves');
INSERT INTO shop.moves (type, key, data) VALUES ('Moved', 'a', '{"qty": 2}'), ('Moved', 'b', '{"qty": 3}'), ('Lost', 'b', '{"qty": 1}');
\set first 'SELECT key, count(*) AS n FROM moves GROUP BY key'
SELECT gundb.define_view('Stock', :'first');
SELECT gundb.define_view('stock', 'select m.key, COUNT(*) n from moves m group by 1;');
SELECT state, answer, hint FROM pg_temp.attempt($$SELECT gundb.define_view('stock', 'SELECT key FROM moves GROUP BY key')$$);

-- With the same key columns the table stays, even if the key is computed in another way.
GRANT SELECT ON shop.stock TO PUBLIC;
SELECT 'shop.stock'::regclass::oid AS before \gset
SELECT gundb.define_view('stock', $$SELECT type AS key, sum((data->>'qty')::int) AS n, max((data->>'qty')::int) AS most
                                      FROM moves GROUP BY 1$$, version => 2)::oid = :before AS stays;
SELECT * FROM shop.stock ORDER BY key;
SELECT gundb.define_view('stock', :'first');
SELECT state, answer FROM pg_temp.attempt($$SELECT gundb.define_view('stock', 'SELECT type FROM moves GROUP BY 1', version => 3)$$);
SELECT state, answer FROM pg_temp.attempt($$SELECT gundb.withdraw_view('stock')$$);
REVOKE SELECT ON shop.stock FROM PUBLIC;
SELECT gundb.define_view('stock', 'SELECT type FROM moves GROUP BY 1', version => 3)::oid = :before AS stays;

-- Dropped here, defined again, withdrawn.
SELECT gundb.drop_view('shop.stock');
SELECT * FROM gundb.shared_views();
SELECT gundb.define_view('stock', 'SELECT type FROM moves GROUP BY 1', version => 3);
SELECT gundb.withdraw_view('stock');
SELECT gundb.withdraw_view('stock');
SELECT gundb.define_view('stock', :'first', version => 3);
SELECT * FROM gundb.shared_views();
SELECT state, answer FROM pg_temp.attempt($$SELECT gundb.withdraw_view('nothing')$$);

-- A view of folds is shared where it is. Health warns while it is altered and not shared again.
SELECT gundb.share_view(gundb.create_view('totals', 'moves', '{"n": {"fold": "sum", "value": "qty"}}'));
SELECT gundb.alter_view('totals', add => '{"events": {"fold": "count"}}');
SELECT status, message FROM gundb.check_health('rebuild');
SELECT state, answer FROM pg_temp.attempt($$SELECT gundb.share_view('totals')$$);
SELECT gundb.share_view('totals', version => 2);
SELECT * FROM gundb.shared_views() WHERE name = 'totals';
CREATE FUNCTION same(state jsonb, event gundb.event) RETURNS jsonb IMMUTABLE LANGUAGE sql RETURN state;
SELECT state, answer FROM pg_temp.attempt($$SELECT gundb.share_view(gundb.create_reducer_view('r', 'moves', 'same(jsonb, gundb.event)'))$$);

-- An equal local view is adopted.
SELECT gundb.define_view('shop.own', :'first', shared => false)::oid AS before \gset
SELECT gundb.define_view('own', :'first')::oid = :before AS adopted;

-- Definitions of untrusted sites do not count. One that cannot be read does, and the view stays as it is.
BEGIN;
INSERT INTO gundb.definer (site) VALUES (site(2));
SELECT outcome FROM test_apply(delivery('[
    {"site": 1, "ms": 1, "stream": "gundb", "type": "ViewDefined", "key": "moves", "data": {"name": "own", "version": 9, "withdrawn": true}},
    {"site": 2, "ms": 2, "stream": "gundb", "type": "ViewDefined", "key": "moves", "data": {"name": "totals", "version": 3, "language": 2}},
    {"site": 2, "ms": 3, "stream": "gundb", "type": "ViewDefined", "key": "moves",
     "data": {"name": "evil", "version": 1, "language": 1, "query": "SELECT pg_sleep(9) AS key FROM moves GROUP BY 1"}},
    {"site": 2, "ms": 4, "stream": "gundb", "type": "ViewDefined", "key": "other",
     "data": {"name": "far", "version": 1, "language": 1, "query": "SELECT key FROM other GROUP BY 1"}},
    {"site": 2, "ms": 5, "stream": "gundb", "type": "ViewDefined", "key": "moves",
     "data": {"name": "new", "version": 1, "language": 1, "query": "SELECT key FROM moves GROUP BY 1"}},
    {"site": 2, "ms": 6, "stream": "gundb", "type": "ViewDefined", "key": "moves", "data": [1]}]'));
SELECT * FROM gundb.shared_views();
SELECT status FROM gundb.check_health('rebuild');
ROLLBACK;

-- It takes the rights of an administrator, and the stream. The view belongs to the stream's owner.
CREATE ROLE regress_definer;
GRANT CREATE ON SCHEMA public TO regress_definer;
\set VERBOSITY terse
SET ROLE regress_definer;
SELECT gundb.define_view('mine', :'first');
SELECT gundb.define_view('mine', :'first', shared => false);
SELECT gundb.withdraw_view('own');
RESET ROLE;
SELECT gundb.grant_admin('regress_definer');
SET ROLE regress_definer;
SELECT gundb.define_view('mine', :'first');
SELECT gundb.withdraw_view('own');
SELECT gundb.create_stream('notes');
SELECT gundb.define_view('own', 'SELECT key FROM notes GROUP BY key', version => 2);
SELECT gundb.define_view('mine', 'SELECT key FROM notes GROUP BY key');
RESET ROLE;
SELECT gundb.define_view('theirs', 'SELECT type FROM notes GROUP BY type');
SELECT relname, relowner::regrole FROM pg_class WHERE relname IN ('mine', 'theirs') ORDER BY 1;
SELECT gundb.drop_view('mine'), gundb.drop_view('theirs'), gundb.drop_stream('notes');

-- Default privileges grant nothing. A new table has the name and the owner of the old one; a publication holds that.
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO regress_definer, PUBLIC;
SELECT gundb.define_view('kinds', 'SELECT key FROM moves GROUP BY key');
SELECT has_table_privilege('regress_definer', 'shop.kinds', 'SELECT');
ALTER TABLE shop.kinds RENAME TO sorts;
GRANT USAGE ON SCHEMA shop TO regress_definer;
ALTER TABLE shop.sorts OWNER TO regress_definer;
SET client_min_messages = error;
CREATE PUBLICATION warehouse FOR TABLE shop.sorts;
RESET client_min_messages;
SELECT gundb.define_view('kinds', 'SELECT type FROM moves GROUP BY type', version => 2);
DROP PUBLICATION warehouse;
SELECT gundb.define_view('kinds', 'SELECT type FROM moves GROUP BY type', version => 2);
SELECT relowner::regrole FROM pg_class WHERE oid = 'shop.sorts'::regclass;
SELECT gundb.withdraw_view('kinds');
ALTER DEFAULT PRIVILEGES REVOKE SELECT ON TABLES FROM regress_definer, PUBLIC;
DROP OWNED BY regress_definer;
DROP ROLE regress_definer;
