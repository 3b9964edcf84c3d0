#!/usr/bin/env bash
# Prints what two sites show after they have written apart: with a tracked table, and with the logical replication of
# PostgreSQL 18 in both directions (origin = none). `make compare-tables` calls this.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=tests/cluster.sh
source tests/cluster.sh

declare -rA other=([paris]=tokyo [tokyo]=paris)
at() { (cluster_use "$1" && PGOPTIONS='-c client_min_messages=error' psql -X -q -A -t -v ON_ERROR_STOP=1 -c "$2"); }
both() { at paris "$1" && at tokyo "$1"; }
port() { cat "$cluster_home/$1/port"; }
until_true() {
    local end=$((SECONDS + 60))
    until [[ $(at "$1" "$2") == t ]]; do
        ((SECONDS < end)) || { echo "never true at $1: $2" >&2; exit 1; }
        sleep 0.05
    done
}

# Each of these runs a statement at paris, then one at tokyo, while they are cut off, and lets them meet.
tracked() {
    at paris "SELECT gundb.track_table('$table')"
    until_true tokyo "SELECT EXISTS (SELECT FROM gundb.definitions() WHERE key = '$table')"
    at tokyo "SELECT gundb.track_table('$table')"
    at paris "SELECT gundb.pause_peer('tokyo')"
    until_true tokyo "SELECT bool_and(state <> 'connected') FROM gundb.peer_status"
    at paris "${1//TABLE/$table}" && at tokyo "${2//TABLE/$table}"
    at paris "SELECT gundb.resume_peer('tokyo')"
    until_true paris "SELECT gundb.sync_now('tokyo')"
    both 'SELECT gundb.retry_pending()'
}
native() {
    local site
    both "CREATE PUBLICATION $table FOR TABLE $table, done"
    for site in paris tokyo; do
        at "$site" "CREATE SUBSCRIPTION $table CONNECTION 'host=127.0.0.1 port=$(port "${other[$site]}") user=postgres'
                    PUBLICATION $table WITH (origin = none, copy_data = false, enabled = false, disable_on_error)"
    done
    at paris "${1//TABLE/$table}" && at tokyo "${2//TABLE/$table}"
    # This row shows that everything before it has arrived.
    both "ALTER SUBSCRIPTION $table ENABLE; INSERT INTO done VALUES ('$table')"
    for site in paris tokyo; do
        until_true "$site" "SELECT NOT subenabled OR (SELECT count(*) = 2 FROM done WHERE name = subname)
                              FROM pg_subscription WHERE subname = '$table'"
    done
}

number=0
compare() {
    local way table rows stopped
    printf '| %s |' "$1"
    for way in tracked native; do
        table=t$((++number))
        both "CREATE TABLE $table (id int PRIMARY KEY, code text UNIQUE, price int); INSERT INTO $table VALUES (1, 'a', 40)"
        "$way" "$2" "$3" >/dev/null
        mapfile -t rows < <(both "SELECT coalesce(string_agg(t::text, ' ' ORDER BY id), 'no row') FROM $table t")
        stopped=$(both "SELECT '; replication stops' FROM pg_subscription WHERE subname = '$table' AND NOT subenabled" | uniq)
        if [[ ${rows[0]} == "${rows[1]}" ]]; then
            printf ' both: %s%s |' "${rows[0]}" "$stopped"
        else
            printf ' **differ**: %s and %s%s |' "${rows[@]}" "$stopped"
        fi
        both "DROP SUBSCRIPTION IF EXISTS $table"
    done
    echo
}

for site in paris tokyo; do cluster_start "$site" 18 wal_level=logical wal_retrieve_retry_interval=10ms; done
both "CREATE EXTENSION gundb; CREATE TABLE done (name text)"
at tokyo "SELECT gundb.grant_peer('postgres', accept => 'any')" >/dev/null
at paris "SELECT gundb.add_peer('tokyo', 'postgres://postgres@127.0.0.1:$(port tokyo)/postgres')" >/dev/null

printf '| both have (1,a,40), and write apart | gundb | logical replication, both ways |\n|---|---|---|\n'
compare 'different columns' 'UPDATE TABLE SET price = 35' "UPDATE TABLE SET code = 'b'"
compare 'the same column' 'UPDATE TABLE SET price = 35' 'UPDATE TABLE SET price = 30'
compare 'one unique value' "INSERT INTO TABLE VALUES (2, 'x', 1)" "INSERT INTO TABLE VALUES (3, 'x', 1)"
compare 'a delete beside an update' 'DELETE FROM TABLE' 'UPDATE TABLE SET price = 30'
compare 'both change the key' 'UPDATE TABLE SET id = 2' 'UPDATE TABLE SET id = 3'
compare 'TRUNCATE beside an insert' 'TRUNCATE TABLE' "INSERT INTO TABLE VALUES (2, 'x', 1)"
