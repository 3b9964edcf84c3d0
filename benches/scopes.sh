#!/usr/bin/env bash
# Prints the seconds that a hub with 30 tables takes at default settings: with 300 scopes, and without any. Then the
# bytes that a shop gets of a million rows, and the seconds for moving all of them. BENCH_ROWS sets another number.
# `make bench NAME=scopes` builds a release and calls this.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=tests/cluster.sh
source tests/cluster.sh

sql() { PGOPTIONS='-c client_min_messages=error' psql -X -q -v ON_ERROR_STOP=1 "$@" >/dev/null; }
dump() { pg_dump >/dev/null; }

# timed LABEL COMMAND ...
timed() {
    local TIMEFORMAT="%2R s  $PGDATABASE: $1"
    time "${@:2}"
}

cluster_start hub 15
cluster_use hub
declare -A options=([plain]='{}' [scoped]='{"*": {"scope": "shop"}}')
for database in plain scoped; do
    sql -d postgres -c "CREATE DATABASE $database"
    export PGDATABASE=$database
    sql -c 'CREATE EXTENSION gundb'
    for table in t{1..30}; do
        echo "CREATE TABLE $table (id serial PRIMARY KEY, shop int, n int);"
        echo "INSERT INTO $table (shop, n) SELECT generate_series(1, 300), 0;"
    done | sql
    timed track_schema sql -c "SELECT gundb.track_schema(strict => true, options => '${options[$database]}')"
    timed 'an UPDATE over all shops' sql -c 'UPDATE t1 SET n = n + 1'
    timed pg_dump dump
    for _ in 1 2 3; do timed 'health in a new session (target: 1 s)' sql -c 'TABLE gundb.health'; done
    psql -X -A -t -c "SELECT count(*) || ' tables are tracked' FROM gundb.tracked_tables()"
done

rows=${BENCH_ROWS:-1000000}
sale='CREATE EXTENSION gundb; CREATE TABLE sale (id serial PRIMARY KEY, shop int, note text)'
track="SELECT gundb.track_schema(strict => true, options => '${options[scoped]}')"
sql -d postgres -c 'DROP DATABASE plain' -c 'DROP DATABASE scoped'
for count in 1000 "$rows"; do
    sql -d postgres -c "CREATE DATABASE hub_$count" -c "CREATE DATABASE shop_$count"
    PGDATABASE=hub_$count
    sql -c "$sale" -c "SELECT gundb.grant_peer('postgres', '{*, !*/*, */0}', '{*, !*/*, */0}')" -c "
        INSERT INTO sale (shop, note) SELECT (n > 1000)::int * (1 + n % 299), md5(n::text) FROM generate_series(1, $count) n"
    timed track_schema sql -c "$track"
    PGDATABASE=shop_$count
    sql -c "$sale" -c "SELECT gundb.add_peer('hub', 'postgres://postgres@127.0.0.1:$PGPORT/hub_$count')"
    timed joining sql -c "SELECT gundb.sync_now('hub', '10 min')" -c 'SELECT gundb.track_schema()'
    psql -X -A -t -c "SELECT format('the shop has %s rows and %s scope, by %s bytes (target: 1 MB more than from the small hub)',
        (SELECT count(*) FROM sale), (SELECT count(*) FROM gundb.stream_table WHERE name ~ '/'), bytes_received) FROM gundb.peer_status"
done
PGDATABASE=hub_$rows
timed 'an UPDATE that moves all rows' sql -c 'UPDATE sale SET shop = (shop + 1) % 300'
psql -X -A -t -c "SELECT sum(events) || ' events, three for each row' FROM gundb.scope"
