#!/usr/bin/env bash
# Tests the program for 64-bit ARM under qemu: its exchange with a PostgreSQL site of this machine, its size, and all
# tests of the command line and the daemon.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=tests/cluster.sh
source tests/cluster.sh

readonly binary=$PWD/target/aarch64-unknown-linux-gnu/binary/gundb
export GUNDB_PROGRAM=$binary-qemu
printf '#!/bin/sh\nexec qemu-aarch64 -L /usr/aarch64-linux-gnu %q "$@"\n' "$binary" | install -m 755 /dev/stdin "$GUNDB_PROGRAM"

boat() { "$GUNDB_PROGRAM" --store "$cluster_home/boat" "$@"; }
shore() { psql -X -qAt -v ON_ERROR_STOP=1 "$@"; }
same() {
    [[ -n $2 && $2 == "$3" ]] || { echo "arm64: $1 differ: $2 and $3" >&2; exit 1; }
    echo "arm64: equal $1: $2"
}

readonly columns='{"total": {"fold": "sum", "value": "qty"}, "mean": {"fold": "avg", "value": "qty"}, "last": {"fold": "lww", "value": "qty"}}'
cluster_start shore 15
cluster_use shore
shore >/dev/null <<SQL
CREATE EXTENSION gundb;
CREATE ROLE boat LOGIN;
SELECT gundb.grant_peer('boat'), gundb.create_stream('moves');
SELECT gundb.create_view('stock', 'moves', '$columns');
INSERT INTO moves (type, key, data) SELECT 'Moved', 'Äpfel ' || n % 7, jsonb_build_object('qty', n / 3.0) FROM generate_series(1, 5000) n;
SQL
boat init --name boat
boat stream create moves
boat view create stock moves "$columns"
boat append moves Moved --key 'Äpfel 1' --data '{"qty": -2.5}'
boat peer add shore "postgres://boat@127.0.0.1:$PGPORT/postgres"
boat sync --once
same 'digests of events' "$(boat digest moves)" "$(shore -c "SELECT gundb.digest('moves')")"
same 'digests of the view' "$(boat view digest stock)" "$(shore -c "SELECT gundb.view_digest('stock')")"

# These figures include the emulator, so a device needs less.
begun=${EPOCHREALTIME/[^0-9]/}
coproc daemon { exec "$GUNDB_PROGRAM" --store "$cluster_home/boat" run 2>&1; }
read -r -u "${daemon[0]}"
# shellcheck disable=SC2154 # coproc sets it
pid=$daemon_PID
echo "arm64: gundb run has started after $(((${EPOCHREALTIME/[^0-9]/} - begun) / 1000)) ms, emulated"
boat view digest stock >/dev/null
echo "arm64: it takes $(awk '/^VmRSS/ {printf "%.1f", $2 / 1000}' "/proc/$pid/status") MB of memory, with the emulator"
kill "$pid"
wait "$pid" || true

bytes=$(stat --format=%s "$binary")
echo "arm64: the binary has $bytes bytes; the limit is 27 MB"
((bytes <= 27000000))

cargo test --workspace --test node-tests -- command:: processes::
