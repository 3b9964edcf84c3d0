-- A view of a table whose key or filter reads a column gets a warning.
CREATE TABLE product (id integer PRIMARY KEY, kind text);
SELECT gundb.track_table('product'), gundb.create_stream('notes');
\set columns '{"kind": {"fold": "lww", "value": "kind"}}'
SELECT gundb.create_view('lamps', 'product', :'columns', filter => $$kind = 'lamp'$$, delete => '{Deleted}');
SELECT gundb.create_view('by_id', 'product', :'columns', key => 'id', delete => '{Deleted}');
-- These are no copies of a table's rows.
SELECT gundb.create_view('once_lamps', 'product', :'columns', filter => $$kind = 'lamp'$$);
SELECT gundb.create_view('lamp_notes', 'notes', :'columns', filter => $$kind = 'lamp'$$, delete => '{Deleted}');
