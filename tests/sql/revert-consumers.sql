-- revert warns of consumers that get the event, and not its revert.
SELECT gundb.create_stream('orders');
INSERT INTO orders (type, key) VALUES ('Placed', 'a');
SELECT gundb.create_consumer('billing', 'orders', '{Placed}'), gundb.create_consumer('skipping', NULL, '{Placed}'),
       gundb.create_consumer('informed', 'orders', '{Placed, gundb.Reverted}'), gundb.create_consumer('all', 'orders'),
       gundb.create_consumer('other', 'orders', '{Shipped}'), gundb.set_consumer('skipping', 'skip');
SELECT key FROM gundb.consume('skipping');
INSERT INTO orders (type, key) VALUES ('Placed', 'b');
SELECT count(*) FROM gundb.revert('orders', ARRAY(SELECT id FROM orders WHERE key = 'a'));
SELECT count(*) FROM gundb.revert('orders', ARRAY(SELECT id FROM orders WHERE key = 'b'));
