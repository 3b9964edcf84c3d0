-- A view warns of types and properties that nearly match its definition, once in a session.
SELECT gundb.create_stream('moves');
SELECT gundb.create_view('stock', 'moves', '{"on_hand": {"fold": "sum", "value": {"Received": "qty", "Sold": "-item.qty"}}}');
INSERT INTO moves (type, key, data) VALUES ('Received', 'apples', '{"qty": 10}'), ('Recieved', 'apples', '{"qty": 5}');
INSERT INTO moves (type, key, data) VALUES ('Recieved', 'apples', '{"qty": 1}');
SELECT count(*) FROM gundb.append('moves', 'Sold', '{"item": {"Qty": 3}}', key => 'apples');
-- Other types get no warning. Those that the view names do, if they lack their values or the key.
INSERT INTO moves (type, key, data) VALUES ('Counted', 'apples', '{"qty": 1}'), ('Counted', NULL, '{}');
INSERT INTO moves (type, key, data) VALUES ('Sold', 'apples', '{"item": 7}'), ('Sold', 'apples', '[]'), ('Received', NULL, '{"qty": 1}');
SELECT * FROM stock;
-- A defined type is meant as it is written.
SELECT gundb.define_event('moves', 'Hold', NULL);
INSERT INTO moves (type, key, data) VALUES ('Hold', 'apples', '{"qty": 1}');
-- The slip may be in the view. Its author is warned of the events that are there.
SELECT gundb.create_view('counts', 'moves', '{"n": {"fold": "count"}, "last": {"fold": "lww", "value": "qty"}}', types => '{Received, Countd}');
-- Events of other sites are shown by health, again after each delete.
\i include/apply.sql
DELETE FROM gundb.ignored_event;
CREATE VIEW pending AS SELECT status, message FROM gundb.health WHERE "check" = 'pending';
CREATE TABLE theirs AS SELECT delivery('[{"site": 2, "ms": 1, "type": "Sodl", "key": "a"}, {"site": 2, "ms": 2, "type": "Sodl", "key": "a"},
                                         {"site": 2, "ms": 3, "type": "Sodl", "key": "a"}]');
SELECT outcome FROM theirs, generate_series(1, 2) n, test_apply(part(delivery, n));
TABLE pending;
DELETE FROM gundb.ignored_event RETURNING relation;
SELECT status FROM pending;
SELECT outcome FROM theirs, test_apply(part(delivery, 3));
SELECT status FROM pending;
-- The warning quotes the definition, so only readers of the view get it.
CREATE ROLE regress_misspeller;
GRANT INSERT ON moves TO regress_misspeller;
SET ROLE regress_misspeller;
INSERT INTO moves (type, key, data) VALUES ('sold', 'apples', '{}');
RESET ROLE;
DROP OWNED BY regress_misspeller;
DROP ROLE regress_misspeller;
