-- The rival that people have before gundb: one row a transaction into a table with a uuid as its key, and one index.
\set key random(1, 1000)
INSERT INTO simple (type, key, data) VALUES ('ItemMoved', :key, :data);
