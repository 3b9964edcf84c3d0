# shellcheck shell=bash
# Dumps of tracked tables. A part of tests/lifecycle.sh.

start dumps
for name in shop restored alone; do sql -d postgres -c "CREATE DATABASE $name"; done
sql -d shop >/dev/null <<'END'
CREATE EXTENSION gundb;
CREATE TABLE product (id integer PRIMARY KEY, price integer);
INSERT INTO product VALUES (1, 40), (2, 90);
SELECT gundb.track_table('product');
ALTER TABLE product RENAME price TO cents;
UPDATE product SET cents = 35 WHERE id = 1;
END
pg_dump -d shop | sql -d restored >/dev/null
sql -d restored -c 'UPDATE product SET cents = cents + 1'
ok 'a restored tracked table goes on with its history' test \
    "$(sql -d restored -c "SELECT \"row\"->>'cents' FROM gundb.view_history('product', '1')")" = $'40\n35\n36'
sql -d alone -c 'CREATE EXTENSION gundb'
pg_dump -d shop --table product | sql -d alone >/dev/null
error=$(sql -d alone -c 'UPDATE product SET cents = 1' 2>&1 || true)
ok 'a table that was restored without its stream says so' grep -q 'stream "product" of tracked table public.product does not exist' <<<"$error"
ok 'health names a table that was restored without its stream' grep -q 'lacks its stream product' <<<"$(sql -d alone -c 'SELECT message FROM gundb.table_problems()')"
sql -d alone -c "$(sed -n 's/^HINT:  Begin a new history: //p' <<<"$error")" -c 'UPDATE product SET cents = 1' >/dev/null
ok 'a table without its stream begins a new history by the command in the hint' test \
    "$(sql -d alone -c "SELECT \"row\"->>'cents' FROM gundb.view_history('product', '1')")" = $'35\n1'
finish dumps
