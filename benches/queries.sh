#!/usr/bin/env bash
# A view in SQL over tickets of five lines, beside a hand-written trigger; and the cost of a revert in that view.
# `make bench NAME=queries` builds a release and calls this.
#
#   BENCH_ROUNDS=5     rounds of each row, interleaved
#   BENCH_SECONDS=3    of each measured run of pgbench
#   BENCH_QUICK=1      everything tiny, to see that it runs; the figures then mean nothing
set -euo pipefail
cd "$(dirname "$0")/.."

rounds=${BENCH_ROUNDS-5} seconds=${BENCH_SECONDS-3} bulk=20000
declare -A tickets=([few]=10000 [many]=1000000)
if [[ ${BENCH_QUICK-} == 1 ]]; then
    rounds=1 seconds=1 bulk=500 tickets=([few]=500 [many]=2000)
fi
# shellcheck source=tests/cluster.sh
source tests/cluster.sh

readonly results=$PWD/target/bench/queries.tsv
mkdir -p "${results%/*}"
: >"$results"

sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$@"; }
record() { printf '%s\t%s\t%s\n' "$@" >>"$results"; }
statement_ms() { psql -X -q -v ON_ERROR_STOP=1 -c '\timing on' -c "$1" | sed -n 's/^Time: \([0-9.]*\) ms.*/\1/p' | tail -n 1; }

cluster_start queries 15 shared_buffers=1GB max_wal_size=8GB checkpoint_timeout=1h autovacuum=off fsync=on
cluster_use queries
sql -f benches/schema.sql -f benches/queries.sql >/dev/null

# single TABLE CLIENTS: prints tickets a second.
single() {
    printf '%s\n' '\set n random(1, 1000000000)' "INSERT INTO $1 (type, key, data) VALUES ('Closed', :n, bench.ticket(:n));" >"$cluster_home/ticket.sql"
    pgbench --no-vacuum --protocol=prepared --client="$2" --jobs="$(($2 < 2 ? 1 : 2))" --file="$cluster_home/ticket.sql" \
        --time="$seconds" 2>&1 | sed -n 's/^tps = \([0-9.]*\).*/\1/p'
}

sql -c "CREATE TABLE source AS SELECT 'Closed' AS type, n::text AS key, bench.ticket(n) AS data FROM generate_series(1, $bulk) n"
for ((round = 1; round <= rounds; round++)); do
    sql -c 'VACUUM' -c CHECKPOINT
    for table in tickets by_hand; do
        for clients in 1 8; do record "ticket-$clients-$table" "$round" "$(single "$table" "$clients")"; done
        ms=$(statement_ms "INSERT INTO $table (type, key, data) TABLE source")
        record "ticket-bulk-$table" "$round" "$(awk "BEGIN { print $bulk * 1000 / $ms }")"
    done
done

for size in few many; do
    sql -c "SELECT gundb.create_stream('$size')" \
        -c "INSERT INTO $size (id, type, data) SELECT md5(n::text)::uuid, 'Closed', bench.ticket(n) FROM generate_series(1, ${tickets[$size]}) n" \
        -c "SELECT bench.make_sales('$size')" -c "VACUUM ANALYZE $size" -c CHECKPOINT >/dev/null
done
for ((round = 1; round <= rounds; round++)); do
    for size in few many; do
        record "ticket-revert-$size" "$round" "$(statement_ms "DO \$\$ BEGIN FOR n IN $((round * 100 - 99))..$((round * 100)) LOOP
            PERFORM gundb.revert('$size', ARRAY[md5(n::text)::uuid]); COMMIT; END LOOP; END \$\$")"
    done
done
benches/report.py /dev/null "$results"
