#!/usr/bin/env bash
# Prints the seconds that a hub with 30 tables takes at default settings: with 300 scopes, and without any.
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
