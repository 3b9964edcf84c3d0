#!/usr/bin/env bash
# The cost of two connected sites at rest, beside a subscription of PostgreSQL's logical replication: transaction ids, and
# bytes on the line with the headers of IP and TCP. Other load on the machine does not change the figures.
#
#   rest.sh [SECONDS]      by default BENCH_REST or 600; the figures are scaled to an hour
set -euo pipefail
cd "$(dirname "$0")/.."

# shellcheck source=tests/cluster.sh
source tests/cluster.sh

readonly seconds=${1-${BENCH_REST-600}} servers=(hub branch publisher subscriber)
# IPv4, and TCP with timestamps.
readonly header_bytes=52
at() { (cluster_use "$1" && psql -X -q -A -t -v ON_ERROR_STOP=1 -c "$2"); }
port() { cat "$cluster_home/$1/port"; }

for server in "${servers[@]}"; do
    cluster_start "$server" 15 wal_level=logical shared_buffers=16MB
    at "$server" 'CREATE TABLE item (id serial PRIMARY KEY, name text)'
done
{
    at publisher 'CREATE PUBLICATION everything FOR ALL TABLES'
    at subscriber "CREATE SUBSCRIPTION everything CONNECTION 'host=127.0.0.1 port=$(port publisher)' PUBLICATION everything"
    for site in hub branch; do at $site "CREATE EXTENSION gundb; SELECT gundb.set_site_name('$site')"; done
    at hub "SELECT gundb.grant_peer('postgres', accept => 'any'), gundb.track_table('item'); INSERT INTO item (name) VALUES ('lamp')"
    at branch "SELECT gundb.add_peer('hub', 'postgres://postgres@127.0.0.1:$(port hub)/postgres')"
    at branch "SELECT gundb.sync_now('hub', '1 min')"
    at branch "SELECT gundb.track_table('item')"
    at branch "SELECT gundb.sync_now('hub', '1 min')"
    # This would follow from the set-up in the first minutes.
    for site in hub branch; do at $site 'SELECT gundb.self_check(), gundb.review_conflicts(), gundb.acknowledge()'; done
    for server in "${servers[@]}"; do at "$server" 'VACUUM ANALYZE'; done
} >/dev/null
sleep $((seconds < 90 ? seconds : 90))

# line SERVER: prints the address of the server's only client, and the bytes of that connection in both directions.
line() {
    ss --no-header --tcp --info --numeric --oneline state established "sport = :$(port "$1")" | awk -v header=$header_bytes '{
        for (i = 1; i <= NF; i++) if (split($i, pair, ":") == 2) count[pair[1]] = pair[2]
        print $4, count["bytes_sent"] + count["bytes_received"] + header * (count["segs_in"] + count["segs_out"]) }'
}
# counters DIALLED DIALLING
counters() {
    local next_id='SELECT pg_snapshot_xmax(pg_current_snapshot())'
    echo "$(at "$1" "$next_id") $(at "$2" "$next_id") $(line "$1")"
}
# row TITLE BEFORE AFTER
row() {
    awk -v title="$1" -v seconds="$seconds" '{
        if (NF != 8 || $3 != $7) { print "the connection of " title " did not last" >"/dev/stderr"; exit 1 }
        hour = 3600 / seconds
        printf "| %s | %.0f | %.0f | %.1f |\n", title, ($5 - $1) * hour, ($6 - $2) * hour, ($8 - $4) * hour / 1000 }' <<<"$2 $3"
}

ours=$(counters hub branch)
theirs=$(counters publisher subscriber)
sleep "$seconds"
echo "| an hour at rest, from $seconds s | transaction ids, dialled site | dialling site | kB on the line |"
echo '|---|---|---|---|'
row gundb "$ours" "$(counters hub branch)"
row 'logical replication' "$theirs" "$(counters publisher subscriber)"
echo '| target | 6 | 6 | 40 |'
