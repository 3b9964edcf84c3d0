-- Health warns while a view of a table lacks the default of a column that was added.
CREATE TABLE product (id integer PRIMARY KEY, price numeric);
INSERT INTO product VALUES (1, 40);
ALTER TABLE product ADD note text DEFAULT 'new';
INSERT INTO product VALUES (2, 50, NULL);
SELECT gundb.track_table('product');
SELECT gundb.create_view('price_list', 'product', key => '@key as id', delete => '{Deleted}', columns => '{
    "note": {"fold": "lww", "value": "note"}, "tax": {"fold": "lww", "value": "vat", "type": "numeric"}}');
PREPARE warned AS SELECT status, message FROM gundb.problem WHERE code = 'view_incomplete';
EXECUTE warned;
ALTER TABLE product ADD vat integer NOT NULL DEFAULT 19;
INSERT INTO product VALUES (3, 90, NULL, 7);
EXECUTE warned;
UPDATE product SET vat = 0 WHERE vat = 19;
UPDATE product SET vat = 19 WHERE vat = 0;
SELECT * FROM price_list ORDER BY id;
EXECUTE warned;
