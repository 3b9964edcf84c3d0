-- Queries that must have the same results in a recorded database and after its restore or upgrade. record.sh copies this
-- file to the release's directory, since later releases record more.
SET TimeZone = 'UTC';
SET client_min_messages = error;
SELECT * FROM shop.article ORDER BY id;
SELECT * FROM shop.sale ORDER BY id;
SELECT * FROM shop.sale_line ORDER BY id;
SELECT * FROM shop.visit ORDER BY day;
SELECT "table", gundb.table_options("table") FROM gundb.tracked_table ORDER BY "table"::text;
SELECT stream, tables, events FROM gundb.scope ORDER BY stream;
SELECT type, "row" FROM gundb.view_history('shop.sale', '2');
SELECT step, script FROM gundb.migration GROUP BY step, script ORDER BY step;
SELECT follows, step, state FROM gundb.schema_status WHERE is_local;
SELECT name, version, state, gundb.view_digest(view) FROM gundb.shared_views() ORDER BY name;
SELECT view, gundb.view_digest(view) FROM gundb.view WHERE kept;
SELECT view, kept_key FROM gundb.view, gundb.kept_keys(view) kept_key WHERE kept ORDER BY kept_key;
SELECT stream, keep FROM gundb.retention ORDER BY stream;
-- The context of an event is read from its epoch, which may be packed.
SELECT t.name, count(*), md5(string_agg(gundb.context(e)::text, ' ' ORDER BY e.hlc, e.site))
  FROM gundb.event e JOIN gundb.stream_table t ON t.relid = e.tableoid WHERE t.name IN ('moves', 'pings') GROUP BY t.name ORDER BY t.name;
