#!/usr/bin/env bash
# Records data and messages of this version, so that tests/lifecycle.sh of every later version can read them:
#
#   record.sh
#
#   commit           the commit of the release
#   dump.sql.gz      a database that uses every feature, dumped by pg_dump
#   edge.tar.gz      the store of an edge node with the same events and some of its own
#   *.bundle         the bundles that these two exchange
#   sessions         the messages between two edge nodes, call by call
#   python           the public names of the Python package
#   digests          the digests of events and views at both sites
#
# The files are written to tests/releases/VERSION. Run this script for each release, after `make extension-15
# program test-python`. Never record a release again: the files stand for existing databases.
set -euo pipefail
cd "$(dirname "$0")/../.."

version=$(sed -nE "s/^default_version = '(.*)'/\1/p" gundb.control)
out=$PWD/tests/releases/$version
program=$PWD/target/debug/gundb
here=$PWD/tests/releases
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
mkdir -p "$out"
git rev-parse HEAD >"$out/commit"

cluster_start recorded 15 gundb.dial_peers=off
cluster_use recorded
sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 -d shop "$@"; }
# bundles NAME < ROWS: writes each row, a bytea in hexadecimal, to a file.
bundles() {
    local number=0 row
    while read -r row; do
        number=$((number + 1))
        tr a-f A-F <<<"${row#\\x}" | basenc --base16 --decode >"$out/$1-$number.bundle"
    done
}

psql -X -q -c 'CREATE DATABASE shop'
sql -c 'CREATE EXTENSION gundb' -f "$here/record.sql" >/dev/null
# After the restart, events belong to another run.
cluster_restart recorded
sql -c "INSERT INTO moves (type, key, data) VALUES ('Moved', 'k1', '{\"qty\": 100}')"

edge=$cluster_home/edge
boat() { "$program" --store "$edge" "$@"; }
boat init --name boat
sql -c 'SELECT gundb.export_bundle()' | bundles paris
for file in "$out"/paris-*.bundle; do boat bundle import "$file"; done
boat view create stock moves '{"total": {"fold": "sum", "value": {"Moved": "qty", "Taken": "-qty"}}, "last": {"fold": "lww", "value": "place"}, "latest": {"fold": "lww", "value": "place", "by": "at"}}'
boat append moves Moved --key k1 --data '{"qty": 7, "place": "boat", "at": "2026-03-09T10:00:00Z"}'
boat append moves Moved --key new --data '{"qty": 8, "place": "boat"}'
boat bundle export "$cluster_home/out"
install -m 644 "$cluster_home"/out/* "$out/boat-1.bundle"
install -m 644 "$out/boat-1.bundle" "$cluster_home/bundle"
sql -c "SELECT new, known, pending FROM gundb.import_bundle(pg_read_binary_file('$cluster_home/bundle'))"

{
    sql -c "SELECT 'paris moves ' || gundb.digest('moves')" -c "SELECT 'paris audit ' || gundb.digest('audit')" \
        -c "SELECT 'paris stock ' || gundb.view_digest('stock')" -c "SELECT 'paris counted ' || gundb.view_digest('counted')"
    printf 'boat moves %s\n' "$(boat digest moves)"
    printf 'boat stock %s\n' "$(boat view digest stock)"
} >"$out/digests"
pg_dump -d shop | gzip -9n >"$out/dump.sql.gz"
tar -C "$cluster_home" -czf "$out/edge.tar.gz" edge
cargo test --workspace --test node-tests -- --ignored record_sessions
target/venv-python/bin/python clients/python/tests/test_released.py >"$out/python"
ls -l "$out"
