-- The examples of the functions that open the SQL reference, for tests/reference.sql. tests/docs.sh runs them as part
-- of docs/reference.md, in the order of that page, and compares their output unless it is NULL.

CREATE TEMP TABLE example (name text PRIMARY KEY, site text, statements text, output text);
INSERT INTO example VALUES
('create_stream', 'paris', $sql$
SELECT gundb.create_stream('orders');
$sql$, $output$
 create_stream
---------------
 orders
(1 row)
$output$),

('append', 'paris', $sql$
SELECT version, duplicate FROM gundb.append('orders', 'Ordered', '{"eur": 30}', key => 'ada', expected_version => 0);
$sql$, $output$
 version | duplicate
---------+-----------
       1 | f
(1 row)
$output$),

('read', 'paris', $sql$
SELECT type, key, data FROM gundb.read('orders', max => 10);
$sql$, $output$
  type   | key |    data
---------+-----+-------------
 Ordered | ada | {"eur": 30}
(1 row)
$output$),

('create_consumer', 'paris', $sql$
SELECT gundb.create_consumer('billing', 'orders');
SELECT name, lag FROM gundb.consumer;
$sql$, $output$
  name   | lag
---------+-----
 billing |   1
(1 row)
$output$),

('consume', 'paris', $sql$
SELECT type, key FROM gundb.consume('billing');
$sql$, $output$
  type   | key
---------+-----
 Ordered | ada
(1 row)
$output$),

('define_view', 'paris', $sql$
SELECT gundb.define_view('spent', $$SELECT key, sum((data->>'eur')::numeric) AS eur FROM orders GROUP BY key$$);
SELECT * FROM spent;
$sql$, $output$
 define_view
-------------
 spent
(1 row)

 key | eur
-----+-----
 ada |  30
(1 row)
$output$),

('view_at', 'paris', $sql$
SELECT gundb.site_clock() AS before \gset
INSERT INTO orders (type, key, data) VALUES ('Ordered', 'ada', '{"eur": 12}');
SELECT * FROM gundb.view_at(NULL::spent, clock => :'before');
$sql$, $output$
 key | eur
-----+-----
 ada |  30
(1 row)
$output$),

('view_history', 'paris', $sql$
SELECT type, "row" FROM gundb.view_history('spent', 'ada');
$sql$, $output$
  type   |            row
---------+---------------------------
 Ordered | {"eur": 30, "key": "ada"}
 Ordered | {"eur": 42, "key": "ada"}
(2 rows)
$output$),

('revert', 'paris', $sql$
SELECT count(*) FROM gundb.revert('orders', ARRAY(SELECT id FROM orders WHERE data->>'eur' = '30'));
SELECT * FROM spent;
$sql$, $output$
 count
-------
     1
(1 row)

 key | eur
-----+-----
 ada |  12
(1 row)
$output$),

('track_table', 'paris', $sql$
CREATE TABLE product (sku text PRIMARY KEY, price integer);
SELECT gundb.track_table('product');
$sql$, $output$
   track_table
-----------------
 tracked.product
(1 row)
$output$),

('invite', 'paris', $sql$
SELECT gundb.invite('tokyo', 'postgres://paris.example/shop', accept => 'any');
$sql$, NULL),

('join', 'tokyo', $sql$
SELECT gundb.join('CODE');
$sql$, NULL),

('sync_now', 'tokyo', $sql$
SELECT gundb.sync_now('paris');
$sql$, $output$
 sync_now
----------
 t
(1 row)
$output$),

('revoke_site', 'paris', $sql$
SELECT gundb.revoke_site('tokyo');
SELECT name, revoked_by FROM gundb.revocation;
$sql$, $output$
 name  | revoked_by
-------+------------
 tokyo | paris
(1 row)
$output$),

('forget', 'paris', $sql$
SELECT events FROM gundb.forget('orders', key => 'ada', keep => '{eur}');
SELECT key, data FROM orders WHERE type = 'Ordered' ORDER BY hlc;
$sql$, $output$
 events
--------
      3
(1 row)

 key |    data
-----+-------------
     | {"eur": 30}
     | {"eur": 12}
(2 rows)
$output$);
