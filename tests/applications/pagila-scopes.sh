#!/usr/bin/env bash
# Divides Pagila by store while the shop of store 1 sells cut off, and compares the rows with those of a database
# without gundb that has run the same statements.
#
#   pagila-scopes.sh SCHEMA DATA   the two scripts of Pagila 3.1.0
set -euo pipefail
(($# == 2)) || { echo "usage: $0 SCHEMA DATA" >&2; exit 2; }
schema=$(realpath -e "$1") data=$(realpath -e "$2")
cd "$(dirname "$0")/../.."
# shellcheck source=tests/applications/sites.sh
source tests/applications/sites.sh

# Pagila's customers and staff rent at both stores, so they go to all sites.
options="(SELECT jsonb_object_agg(\"table\", '{\"scope\": false}'::jsonb) FROM gundb.tracked_table)
    - '{rental, payment}'::text[] || '{\"inventory\": {\"scope\": \"store_id\"}}'"

# sell SITE STORE DAY: rents out 100 films, takes their payments, and takes back those of earlier days.
sell() {
    local site
    for site in "$1" plain; do
        at "$site" "
            UPDATE rental r SET return_date = '2022-07-$3' FROM inventory i
             WHERE i.inventory_id = r.inventory_id AND store_id = $2 AND return_date IS NULL;
            WITH new AS (
                INSERT INTO rental (rental_date, inventory_id, customer_id, staff_id)
                SELECT '2022-07-$3', inventory_id, 1, $2 FROM inventory WHERE store_id = $2 ORDER BY 2 LIMIT 100 RETURNING *)
            INSERT INTO payment (customer_id, staff_id, rental_id, amount, payment_date)
            SELECT customer_id, staff_id, rental_id, 2.99, rental_date FROM new"
    done
}

# books SITE CONDITION
books() {
    at "$1" "SELECT format('%s rows, %s paid, hash %s', count(*), sum(amount), sum(hashtext(r::text)))
               FROM (SELECT inventory_id, rental_date, return_date, amount
                       FROM inventory FULL JOIN rental USING (inventory_id) FULL JOIN payment USING (rental_id) WHERE $2) r"
}

agree() { [[ $(books paris true) == "$(books plain true)" && $(books shop true) == "$(books plain 'store_id = 1')" ]]; }

for database in plain shop; do createdb "$database"; done
psql -X -q -v ON_ERROR_STOP=1 -d plain -f "$schema" -f "$data" -c '\c shop' -f "$schema" >/dev/null
createdb --template plain paris
for site in paris shop; do at "$site" 'CREATE EXTENSION gundb'; done
at paris "SELECT FROM gundb.grant_peer('postgres'), gundb.track_schema(strict => true)"
add_paris shop
at shop 'SELECT FROM gundb.track_schema(begins => false)'
await_keys shop
expect_equal shop

at shop "SELECT FROM gundb.pause_peer('paris')"
sell shop 1 01
sell paris 2 02
at paris "SELECT FROM gundb.grant_peer('postgres', '{*, !*/*, */1}', '{*, !*/*, */1}')"
SECONDS=0
at paris "SELECT FROM gundb.track_schema(strict => true, options => $options)"
echo "the hub has divided its rows in $SECONDS s"
sell shop 1 03
sell paris 2 04
at shop "SELECT FROM gundb.resume_peer('paris')"
eventually 'the shop has only its store' is_true shop 'SELECT max(store_id) = 1 FROM inventory'
sell shop 1 05
eventually 'both sites have the books of the plain database' agree
for site in paris shop; do
    echo "$site: $(books "$site" true), as without gundb ($SECONDS s)"
    is_true "$site" 'SELECT sum(differing) = 0 AND NOT EXISTS (TABLE gundb.conflict) FROM gundb.self_check()'
done
