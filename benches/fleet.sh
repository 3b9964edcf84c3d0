#!/usr/bin/env bash
# What the size of a hub's clock costs. `make bench NAME=fleet` builds a release and calls this.
#
#   fleet.sh [curve] [devices]
#
# curve    for each size: the hub's processor time and WAL for a delivery of one event, from a device that takes only the
#          hub's prices and from a site that holds everything; the bytes of that site's reconnection
# devices  100 and 300 connected devices that write 30 events a second in all: the hub's processor time, and the time
#          from an append to its commit at the hub
#
# FLEET_SIZES lists sizes as SITESxRUNS, each with ten streams. The first is the rival of the others.
set -euo pipefail
cd "$(dirname "$0")/.."

# shellcheck source=tests/cluster.sh
source tests/cluster.sh

readonly sizes=${FLEET_SIZES:-10x1 300x6 300x60 300x400} deliveries=40 pause_ms=50 count=${FLEET_DEVICES:-300}
readonly writes_a_second=30
readonly settings=(shared_buffers=1GB max_wal_size=16GB checkpoint_timeout=1h autovacuum=off)

sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$@"; }
at() { (cluster_use "$1" && sql "${@:2}"); }
await() { until [[ $(at "$1" -c "$2") == t ]]; do sleep 0.1; done; }

# start NAME SITESxRUNS SETTING...: a site with the events of a fleet.
start() {
    cluster_start "$1" 15 "${settings[@]}" "${@:3}"
    at "$1" -o /dev/null -v sites="${2%x*}" -v runs="${2#*x}" -f benches/fleet.sql
    # The epochs of the next run cover them.
    cluster_restart "$1"
}

start_hub() {
    start hub "$@"
    at hub -o /dev/null -c "SELECT gundb.create_stream('prices')" -c "INSERT INTO prices (type) VALUES ('Set')" \
        -c 'CREATE ROLE device LOGIN' -c "SELECT gundb.grant_peer('device')"
    url=$(cluster_use hub && echo "postgres://device@127.0.0.1:$PGPORT/postgres?sslmode=disable")
}

remove() {
    cluster_stop "$1" immediate
    rm -rf "${cluster_home:?}/$1"
}

# start_devices COUNT: the coprocess `devices`, once all are in sync.
start_devices() {
    coproc devices { exec target/debug/devices "$cluster_home/devices" "$url" "$1"; }
    read -r <&"${devices[0]}"
}

# devices_write EVENTS PAUSE_MS
devices_write() {
    echo "$1 $2" >&"${devices[1]}"
    read -r <&"${devices[0]}"
}

stop_devices() {
    local input=${devices[1]} process=$!
    exec {input}>&-
    wait "$process"
    rm -rf "$cluster_home/devices"
}

# site_writes EVENTS PAUSE_MS
site_writes() {
    at site -c "DO \$\$ BEGIN FOR n IN 1..$1 LOOP
        INSERT INTO sales (type) VALUES ('Sold'); COMMIT; PERFORM pg_sleep($2 / 1000.0); END LOOP; END \$\$"
}

# Prints the processor time in ns of the hub's lasting processes, and its position in the WAL.
hub_totals() {
    at hub -F ' ' -c "SELECT sum(split_part(pg_read_file('/proc/' || pid || '/schedstat'), ' ', 1)::bigint), pg_current_wal_insert_lsn() - '0/0'
                        FROM pg_stat_activity WHERE pid <> pg_backend_pid()"
}

# batch WRITER: prints µs and bytes of WAL for one delivery.
batch() {
    local before after sold
    sold=$(at hub -c "SELECT count(*) FROM sales WHERE hlc > now() - interval '1 day'")
    read -ra before <<<"$(hub_totals)"
    "$1" "$deliveries" "$pause_ms"
    await hub "SELECT count(*) = $sold + $deliveries FROM sales WHERE hlc > now() - interval '1 day'"
    read -ra after <<<"$(hub_totals)"
    echo "$(((after[0] - before[0]) / deliveries / 1000)) $(((after[1] - before[1]) / deliveries))"
}

# measure WRITER: prints the medians of seven batches. They leave out what the worker does once, after a new peer.
measure() {
    local column
    for _ in {1..7}; do batch "$1"; done >"$cluster_home/batches"
    for column in 1 2; do cut -d ' ' -f "$column" "$cluster_home/batches" | sort -n | sed -n 4p; done | xargs
}

# The first note of a session dates `synced` just before `since`, and at rest no other follows.
readonly synced="SELECT coalesce(bool_or(state = 'connected' AND synced > since - interval '1 s'), false) FROM gundb.peer_state"
site_bytes() { sleep 2 && at site -c 'SELECT sum(bytes_sent + bytes_received) FROM gundb.peer_state'; }

# reconnect STATEMENT: prints the bytes of a reconnection, before which the statement runs at the hub.
reconnect() {
    local before
    at site -o /dev/null -c "SELECT gundb.pause_peer('hub')"
    before=$(site_bytes)
    at hub -o /dev/null -c "$1"
    at site -o /dev/null -c "SELECT gundb.resume_peer('hub')"
    await site "$synced"
    echo "$(($(site_bytes) - before))"
}

curve() {
    local size small=() figures
    printf '%9s | %-31s | %-31s | %s\n' '' 'a delivery from a device' 'from a site with all events' 'its reconnection'
    printf '%9s | %15s %15s | %15s %15s | %11s %11s\n' entries 'CPU µs' 'WAL B' 'CPU µs' 'WAL B' 'no news, B' 'an event, B'
    for size in $sizes; do
        start_hub "$size"
        start_devices 1
        figures=$(measure devices_write)
        stop_devices
        start site "$size"
        at site -o /dev/null -c "SELECT gundb.add_peer('hub', '$url')"
        await site "$synced"
        figures+=" $(measure site_writes) $(reconnect SELECT) $(reconnect "INSERT INTO prices (type) VALUES ('Set')")"
        read -ra figures <<<"$figures"
        ((${#small[@]})) || small=("${figures[@]}")
        printf '%9d |' "$((${size%x*} * ${size#*x} * 10))"
        for place in 0 1 2 3; do
            awk -v now="${figures[place]}" -v small="${small[place]}" 'BEGIN { printf " %7d (%4.2f×)", now, now / small }'
            ((place % 2 == 0)) || printf ' |'
        done
        printf ' %11d %11d\n' "${figures[@]:4}"
        remove site
        remove hub
    done
    echo 'Targets at 180,000 entries: at most 1.5× for a delivery, and 20,000 B without news.'
}

# fleet COUNT: prints the hub's thousandths of a core, and the milliseconds from an append to its commit at the hub, at
# p50 and p99. Together the devices write as often, whatever their number.
fleet() {
    local between_ms=$((1000 * $1 / writes_a_second)) rounds=$((60 * writes_a_second / $1)) begun before after
    start_hub 300x60 max_connections="$(($1 + 20))" track_commit_timestamp=on
    echo "$1 devices join, and each learns of all others" >&2
    start_devices "$1"
    # In the first rounds, each device begins a lane and sends its first epoch.
    devices_write "$((rounds / 2))" "$between_ms"
    begun=$(at hub -c 'SELECT now()')
    read -ra before <<<"$(hub_totals)"
    devices_write "$rounds" "$between_ms"
    await hub "SELECT count(*) = ($rounds / 2 + $rounds) * $1 FROM sales WHERE type = 'Sold'"
    read -ra after <<<"$(hub_totals)"
    at hub -F ' ' -c "SELECT round($((after[0] - before[0])) / 1e6 / extract(epoch FROM now() - '$begun')),
                             round(percentile_cont(0.5) WITHIN GROUP (ORDER BY ms)), round(percentile_cont(0.99) WITHIN GROUP (ORDER BY ms))
                        FROM sales, LATERAL (SELECT 1000 * extract(epoch FROM pg_xact_commit_timestamp(sales.xmin) - hlc::timestamptz)) AS took (ms)
                       WHERE type = 'Sold' AND hlc > '$begun'::timestamptz" >>"$cluster_home/fleets"
    stop_devices
    remove hub
}

many_devices() {
    fleet "$((count / 3))"
    fleet "$count"
    echo "$writes_a_second writes a second in all, to a hub whose clock has 180,000 entries"
    printf '%9s | %11s | %7s | %7s\n' devices '% of a core' 'p50, ms' 'p99, ms'
    awk -v few="$((count / 3))" -v many="$count" '
        { share[NR] = $1 / 10; printf "%9d | %11.1f | %7d | %7d\n", NR == 1 ? few : many, share[NR], $2, $3 }
        END { printf "%9d | %11.1f | computed, on the line through both\n", 1000, share[1] + (share[2] - share[1]) * (1000 - few) / (many - few)
              printf "Processor time of %d devices / %d: %.2f (target: at most 1.5). Target for p99: 1000.\n", many, few, share[2] / share[1] }' \
        "$cluster_home/fleets"
}

(($#)) || set -- curve devices
for part; do
    case $part in
        curve) curve ;;
        devices) many_devices ;;
        *) echo "unknown part $part; choose curve or devices" >&2 && exit 2 ;;
    esac
done
