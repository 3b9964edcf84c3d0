-- Columns of CRDT types in tracked tables.
CREATE TABLE lamp (id integer PRIMARY KEY, stock gundb.bcounter NOT NULL DEFAULT '{}', sold gundb.pncounter NOT NULL DEFAULT '{}',
                   tags gundb.set NOT NULL DEFAULT '{}');
SELECT FROM gundb.track_table('lamp');
INSERT INTO lamp VALUES (1), (2);
UPDATE lamp SET stock = stock + 5, sold = sold + 2, tags = gundb.add(tags, 'red');
CREATE VIEW shown AS SELECT id, gundb.value(stock) AS stock, gundb.value(sold) AS sold, gundb.value(tags) AS tags FROM lamp ORDER BY id;

-- A reissued counter would be added to the old one.
UPDATE lamp SET stock = gundb.reissue(stock);
UPDATE lamp SET sold = gundb.reissue(sold) + 1;

-- An empty value removes nothing, which warns once.
UPDATE lamp SET stock = '{}';
UPDATE lamp SET tags = '{}';
WITH gone AS (DELETE FROM lamp WHERE id = 2 RETURNING id) INSERT INTO lamp SELECT id FROM gone;
TABLE shown;

-- An outdated copy, and a merge with another row's counter, are quiet.
CREATE TABLE loaded AS TABLE lamp;
UPDATE lamp SET stock = stock - 1, tags = gundb.add(tags, 'new');
UPDATE lamp SET stock = l.stock, tags = l.tags FROM loaded l WHERE l.id = lamp.id;
UPDATE lamp SET sold = sold || (SELECT gundb.reissue(sold) FROM lamp WHERE id = 2) WHERE id = 1;
TABLE shown;

-- The functions return NULL for NULL, so a column without a default is named.
CREATE TABLE note (id uuid PRIMARY KEY, tags gundb.set, likes gundb.gcounter DEFAULT '{}');
SELECT why, fix FROM gundb.track_schema(tables => '{note}');
