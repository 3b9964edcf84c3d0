#!/usr/bin/env bash
# What a site keeps of the contexts of events: bytes a day at ten deliveries a second between five sites, and what a whole
# clock for each would take. Before that, the epochs of a year of a large fleet. `make bench-epochs` calls this. It takes about
# ten minutes.
#
#   epochs.sh [ROUNDS]      with 0, only the fleet
#
# In each round (1,500 of them) each site appends an event, and the four others take it in: four deliveries a site. The day
# is reckoned from what that leaves, with one epoch more a minute, which is kept for gundb.clock_at().
set -euo pipefail
cd "$(dirname "$0")/.."

# shellcheck source=tests/cluster.sh
source tests/cluster.sh

readonly rounds=${1-1500} sites=5 deliveries_a_day=864000
sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$@"; }

cluster_start epochs 15 fsync=off max_worker_processes=16 gundb.dial_peers=off
cluster_use epochs

echo 'the epochs of 100 devices with 52 restarts each (target: 20 MB at a device)'
cargo test -q --workspace --lib -- --ignored --nocapture size_of_a_year_of_a_hundred_devices | grep -o 'edge store.*'
createdb fleet
sql -d fleet -f benches/epochs_fleet.sql
((rounds > 0)) || exit 0

for ((site = 1; site <= sites; site++)); do
    createdb "site$site"
    sql -d "site$site" -c 'CREATE EXTENSION gundb' -c "SELECT gundb.create_stream('orders')" >/dev/null
done
# At one site each epoch is written down as it would stand without being packed or forgotten.
sql -d site1 <<'END'
CREATE TABLE public.whole (LIKE gundb.epoch INCLUDING ALL);
CREATE FUNCTION public.write_down() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO public.whole SELECT NEW.*; RETURN NULL; END $$;
CREATE TRIGGER write_down AFTER INSERT ON gundb.epoch FOR EACH ROW EXECUTE FUNCTION public.write_down();
END
sql -d postgres -v sites="$sites" -v rounds="$rounds" -f benches/epochs.sql >/dev/null

# The worker packs once a minute.
until [[ $(sql -d site1 -c 'SELECT max(count) < 300 FROM (SELECT count(*) FROM gundb.epoch GROUP BY site, run) AS runs') == t ]]; do sleep 1; done
sql -d site1 -c 'VACUUM gundb.epoch, gundb.epoch_block, public.whole'
sql -d site1 -v deliveries="$(((sites - 1) * rounds))" -v day="$deliveries_a_day" <<'END'
-- Kept are the epochs to which events refer. A few hundred of each run are not packed yet.
SELECT pg_total_relation_size('public.whole') AS whole, pg_total_relation_size('gundb.epoch_block') AS packed,
       pg_total_relation_size('gundb.epoch') AS recent, (SELECT count(*) FROM public.whole) AS epochs,
       (SELECT count(DISTINCT (site, lane::bigint >> 16, epoch)) FROM orders) AS kept, (SELECT count(*) FROM gundb.epoch) AS unpacked \gset
SELECT :packed::numeric / (:kept - :unpacked) AS each \gset
SELECT format('%s deliveries drew or brought %s epochs, of which %s are kept, %s B each once they are packed', :deliveries, :epochs, :kept, round(:each));
SELECT format('a day of %s deliveries, a whole clock for each epoch: %s', :day, pg_size_pretty(:day::numeric * :whole / :deliveries));
SELECT format('the same day, forgotten and packed:                      %s', pg_size_pretty(:each * (:day::numeric * :kept / :deliveries + 1440)));
SELECT format('beside it, at any time, what is not packed yet:              %s', pg_size_pretty(:recent::bigint));
END
