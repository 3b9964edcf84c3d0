#!/usr/bin/env bash
# Forgetting the 1,000 events of a key beside reverting them, in a stream with a view; and appends meanwhile.
# `make bench-forget` builds a release and calls this.
#
#   BENCH_EVENTS=10000000    events of the stream
#   BENCH_ROUNDS=9           rounds, interleaved
set -euo pipefail
cd "$(dirname "$0")/.."

events=${BENCH_EVENTS-10000000} rounds=${BENCH_ROUNDS-9}
# shellcheck source=tests/cluster.sh
source tests/cluster.sh

sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$@"; }
# Waits for the worker to review earlier orders, so that each figure has the work of one order, or none.
settle() { until [[ $(sql -c "SELECT count(*) FROM gundb.forget_order WHERE record->'is_settled' <> 'true'") == 0 ]]; do sleep 0.2; done; sleep 0.5; }
# Prints the time of the second statement; the first warms the session up.
second_ms() { settle; sql -c "$1" -c '\timing on' -c "$2" | sed -n 's/^Time: \([0-9.]*\) ms.*/\1/p'; }
median() { sort -n | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'; }
forget() { echo "SELECT gundb.forget('visits', key => 'P-$1', keep => '{sku, qty}')"; }
revert() { echo "SELECT count(*) FROM gundb.revert('visits', ARRAY(SELECT id FROM visits WHERE key = 'P-$1'))"; }

cluster_start forget 15 shared_buffers=4GB max_wal_size=16GB checkpoint_timeout=1h autovacuum=off fsync=on
cluster_use forget
echo "appending $events events" >&2
sql -c 'CREATE EXTENSION gundb' -c "SELECT gundb.create_stream('visits')" -c "
    SELECT gundb.create_view('patient', 'visits', '{\"name\": {\"fold\": \"lww\", \"value\": \"name\"}, \"qty\": {\"fold\": \"sum\", \"value\": \"qty\"}}')" -c "
    INSERT INTO visits (type, key, data)
    SELECT 'Treated', 'P-' || n % ($events / 1000), jsonb_build_object('name', 'Patient ' || n, 'sku', 'S-' || n % 50, 'qty', n % 7)
      FROM generate_series(1, $events) n" -c 'ANALYZE visits' -c CHECKPOINT >/dev/null
cd "$cluster_home"
printf '%s\n' '\set key random(1, 1000)' "INSERT INTO visits (type, key, data) VALUES ('Treated', 'Q-' || :key, '{\"qty\": 1}');" >append.sql

# p99 [STATEMENT]: milliseconds of the appends of four clients, in three seconds during which the statement runs.
p99() {
    settle
    rm -f latency.*
    pgbench --no-vacuum --protocol=prepared --client=4 --time=3 --log --log-prefix=latency --file=append.sql >/dev/null 2>&1 &
    sql -c 'SELECT pg_sleep(1)' -c "${1-SELECT}" >/dev/null
    wait $!
    cut -d ' ' -f 3 latency.* | sort -n | awk '{ us[NR] = $1 } END { print us[int(NR * 0.99)] / 1000 }'
}

# Keys that are far apart share no pages.
step=$((events / 1000 / rounds / 6))
for ((round = 0, key = 0; round < rounds; round++, key += 6 * step)); do
    echo "round $((round + 1)) of $rounds" >&2
    echo "$(second_ms "$(revert $key)" "$(revert $((key + step)))")" "$(p99)" \
        "$(second_ms "$(forget $((key + 2 * step)))" "$(forget $((key + 3 * step)))")" "$(p99 "$(forget $((key + 4 * step)))")" \
        "$(p99 "$(revert $((key + 5 * step)))")"
done >figures

# row TITLE COLUMN RIVAL BAR
row() {
    local ratio
    ratio=$(awk -v a="$2" -v b="$3" '{ print $a / $b }' figures | median)
    printf '%-46s %7.1f ms %7.1f ms %6.2f  ≤ %s  %s\n' "$1" "$(cut -d ' ' -f "$2" figures | median)" "$(cut -d ' ' -f "$3" figures | median)" \
        "$ratio" "$4" "$(awk -v ratio="$ratio" -v bar="$4" 'BEGIN { print ratio <= bar ? "met" : "NOT MET" }')"
}
row 'forgetting 1,000 events; reverting them' 3 1 2.0
row 'p99 of appends beside it; without' 4 2 1.2
row 'p99 of appends beside a revert; without' 5 2 1.2
