#!/usr/bin/env bash
# The self-check of a tracked table and of two views: a walk at once, the worker's share of a core while it walks, and
# its time between walks. `make bench-self-check` builds a release and calls this.
#
#   BENCH_ROWS=1000000    rows of the table and of each view
#   BENCH_IDLE=60         seconds for which the idle worker is watched
set -euo pipefail
cd "$(dirname "$0")/.."

rows=${BENCH_ROWS-1000000} idle=${BENCH_IDLE-60}
# shellcheck source=tests/cluster.sh
source tests/cluster.sh

sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$@"; }
# Prints the seconds that a new backend spends on a core for a statement.
seconds() { sql -c "$1" -c "SELECT pg_read_file('/proc/self/schedstat')" | awk 'NF == 3 { print $1 / 1e9 }'; }
set_interval() { sql -c "ALTER SYSTEM SET gundb.self_check_interval = '$1'" -c 'SELECT pg_reload_conf()' >/dev/null; }
# Prints the wall clock and the worker's time on a core, in nanoseconds.
clocks() { echo "$(date +%s%N) $(cut -d ' ' -f 1 "/proc/$worker/schedstat")"; }
# share TITLE CLOCKS CLOCKS BAR
share() {
    awk -v title="$1" -v bar="$4" '{ wall = $3 - $1; core = $4 - $2; percent = 100 * core / wall
        printf "%-44s %8.1f s, %7.3f s of a core: %5.2f %%  ≤ %s %%  %s\n", title, wall / 1e9, core / 1e9, percent, bar, percent <= bar ? "met" : "NOT MET" }' <<<"$2 $3"
}

cluster_start self_check 15 shared_buffers=1GB max_wal_size=8GB checkpoint_timeout=1h autovacuum=off
cluster_use self_check
echo "writing $rows rows" >&2
sql >/dev/null <<SQL
CREATE EXTENSION gundb;
CREATE TABLE product (id bigint PRIMARY KEY, name text, price numeric(8,2), changed timestamptz);
INSERT INTO product SELECT n, 'Product ' || n, n % 10000 / 100.0, now() FROM generate_series(1, $rows) n;
SELECT gundb.track_table('product'), gundb.create_stream('moves');
INSERT INTO moves (type, key, data) SELECT 'Moved', n, jsonb_build_object('sku', n, 'qty', n % 7) FROM generate_series(1, $rows) n;
SELECT gundb.create_view('by_key', 'moves', '{"qty": {"fold": "sum", "value": "qty"}}', '@key as id');
SELECT gundb.create_view('by_data', 'moves', '{"qty": {"fold": "sum", "value": "qty"}}', 'sku::bigint as sku');
VACUUM ANALYZE;
SELECT gundb.review_conflicts();
SQL
for relation in product by_key by_data; do
    printf '%-44s %8.1f s of a core\n' "gundb.self_check('$relation')" "$(seconds "SELECT gundb.self_check('$relation')")"
done

# The worker may have begun to walk by now, so the measurement takes a new one.
worker_pid() { sql -c "SELECT pid FROM pg_stat_activity WHERE backend_type LIKE 'gundb worker%' AND datname = current_database()"; }
sql -c "SELECT pg_terminate_backend($(worker_pid), 60000)" -c 'DELETE FROM gundb.walk' >/dev/null
until worker=$(worker_pid) && [[ $worker ]]; do sleep 0.1; done
before=$(clocks)
set_interval 1s
# The worker has made its list once it has noted that the walks are due.
until [[ $(sql -c 'SELECT count(*) FROM gundb.walk') == 3 ]]; do sleep 0.1; done
set_interval 1d
until [[ $(sql -c "SELECT count(result::json->>'walked_ms') FROM gundb.walk") == 3 ]]; do sleep 0.5; done
share 'the worker walks through all three' "$before" "$(clocks)" 10
sleep 2
before=$(clocks)
sleep "$idle"
share 'the worker between walks' "$before" "$(clocks)" 0.01
sql -c "SELECT status || ': ' || message FROM gundb.health WHERE \"check\" = 'self_check'"
