#!/usr/bin/env bash
# Records data and messages of this version, so that tests/lifecycle.sh of every later version can read them:
#
#   record.sh
#
#   commit           the commit of the release
#   dump.sql.gz      a database that uses every feature, dumped by pg_dump
#   recovery         the recovery code of that site
#   follower.sql.gz  a database that holds one scope of it, and follows its schema
#   edge.tar.gz      the store of an edge node with the same events and some of its own
#   *-N.bundle       the bundles that the first database and the edge node exchange
#   step.bundle      a step of the schema and a row, which the follower does not have yet
#   sessions         the messages between two edge nodes, call by call
#   python           the public names of the Python package
#   interfaces.gz    the routes of HTTP, the calls of gRPC, and the codes of problems
#   digests          the digests of events and views at the first database and the edge node
#   *.shown          the results of show.sql in the two dumped databases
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
north() { sql -d north "$@"; }
# await COMMAND...: waits for up to a minute until the command prints t.
await() {
    local end=$((SECONDS + 60))
    until [[ $("$@") == t ]]; do
        ((SECONDS < end)) || { echo "never true: $*" >&2; return 1; }
        sleep 0.2
    done
}
# import FILE [ARGUMENT OF psql ...]
import() {
    install -m 644 "$1" "$cluster_home/bundle"
    sql "${@:2}" -c "SELECT gundb.import_bundle(pg_read_binary_file('$cluster_home/bundle'))" >/dev/null
}
unhex() { tr a-f A-F <<<"${1#\\x}" | basenc --base16 --decode; }
# bundles NAME < ROWS: writes each row, a bytea in hexadecimal, to a file.
bundles() {
    local number=0 row
    while read -r row; do
        number=$((number + 1))
        unhex "$row" >"$out/$1-$number.bundle"
    done
}

psql -X -q -c 'CREATE DATABASE shop'
sql -c 'CREATE EXTENSION gundb' -f "$here/record.sql" >/dev/null
paris() { "$program" --store "postgres://postgres@127.0.0.1:$PGPORT/shop" "$@"; }
paris table share shop --profile "$here/record-profile.json"
paris schema publish
sql -c "SELECT gundb.migrate('ALTER TABLE shop.sale ADD cents int; UPDATE shop.sale SET cents = total * 100 WHERE cents IS NULL')"
sql -c "UPDATE shop.sale SET branch = 'north' WHERE id = 2" -c 'UPDATE shop.article SET stock = stock - 3'
# The worker may not have recorded the site's place yet, and then the restart would look like a restore.
sql -c 'SELECT gundb.take_over()'
# After the restart, events belong to another run.
cluster_restart recorded
sql -c "INSERT INTO moves (type, key, data) VALUES ('Moved', 'k1', '{\"qty\": 100}')"

edge=$cluster_home/edge
boat() { "$program" --store "$edge" "$@"; }
boat init --name boat

# Each site keeps a view of a stream that it sends to nobody, and drops that stream's events. It does so before it hears
# of other sites, since it would wait for their acknowledgements.
daily="SELECT key, (data->>'day')::int AS day, max((data->>'celsius')::numeric) AS highest,
              count(DISTINCT data->>'celsius') AS kinds, count(*) AS n FROM readings GROUP BY 1, 2"
sql -v daily="$daily" >/dev/null <<'END'
SELECT gundb.create_stream('readings');
SELECT gundb.keep_view(gundb.define_view('daily', :'daily', shared => false));
INSERT INTO readings (type, key, data)
SELECT 'Read', 'fridge', jsonb_build_object('day', n % 3, 'celsius', n) FROM generate_series(1, 9) n;
INSERT INTO readings (type, key, data) VALUES ('Read', 'cellar', '{"day": 1, "celsius": 12}');
END
boat stream create readings
boat view define daily "$daily" --local
boat view keep daily
sql -c "SELECT json_build_object('type', type, 'key', key, 'data', data) FROM readings ORDER BY hlc" |
    boat append readings --lines - --batch 9
sql -c "SELECT gundb.set_retention('readings', '1 s')"
boat stream retain readings 1s
timeout 10 "$program" --store "$edge" run || (($? == 124))
[[ $(boat --json read readings | wc -l) == 1 ]]
await sql -c 'SELECT count(*) = 1 FROM readings'
# The last event must stay, however old the recording becomes.
sql -c "SELECT gundb.set_retention('readings', '100 years')"
boat stream retain readings 36500d

sql -c "SELECT gundb.export_bundle('{*, !readings}')" | bundles paris
for file in "$out"/paris-*.bundle; do boat bundle import "$file"; done
boat view create stock moves '{"total": {"fold": "sum", "value": {"Moved": "qty", "Taken": "-qty"}}, "last": {"fold": "lww", "value": "place"}, "latest": {"fold": "lww", "value": "place", "by": "at"}}'
boat append moves Moved --key k1 --data '{"qty": 7, "place": "boat", "at": "2026-03-09T10:00:00Z"}'
boat append moves Moved --key new --data '{"qty": 8, "place": "boat"}'
mkdir "$cluster_home/out"
boat bundle export "$cluster_home/out" --streams '*,!readings'
install -m 644 "$cluster_home"/out/* "$out/boat-1.bundle"
import "$out/boat-1.bundle"

# The follower takes the schema's dump and one step. The next step stays in a bundle.
# for_north: prints a bundle with what the follower lacks.
for_north() { unhex "$(sql -c "SELECT gundb.export_bundle('{*, !readings, !*/*, */north}', '$(north -c 'SELECT gundb.site_clock()')')")"; }
psql -X -q -c 'CREATE DATABASE north' -c 'CREATE ROLE shop LOGIN' -c 'GRANT CREATE ON DATABASE north TO shop'
north -c 'CREATE EXTENSION gundb' -c 'GRANT CREATE ON SCHEMA public TO shop' -c "SELECT gundb.set_site_name('north')"
for_north >"$cluster_home/first"
import "$cluster_home/first" -d north
await north -c 'SELECT count(*) = 0 FROM gundb.pending'
north -c "SELECT gundb.follow_schema('paris', 'shop')"
await north -c "SELECT step = 1 AND state = 'done' FROM gundb.schema_status WHERE is_local"
await north -c 'SELECT count(*) = 2 FROM shop.sale_line'
sql -c "SELECT gundb.migrate('ALTER TABLE shop.sale ADD note text')" -c "INSERT INTO shop.sale (branch, note) VALUES ('north', 'later')"
for_north >"$out/step.bundle"

# Epochs are packed once a run has many, and get a baseline once their clocks have over 64 lanes. So many devices write,
# and then both sites get one event after another, each time answering it.
# ping DEVICE
ping() {
    local store=$cluster_home/device-$1
    [[ -d $store ]] || { "$program" --store "$store" init --name "device-$1" && "$program" --store "$store" stream create pings; }
    "$program" --store "$store" append pings Pinged --key "$1"
    rm "$cluster_home"/out/*
    "$program" --store "$store" bundle export "$cluster_home/out"
    import "$cluster_home"/out/*
    boat bundle import "$cluster_home"/out/*
} >/dev/null
sql -c "SELECT gundb.create_stream('pings')" >/dev/null
for device in {1..33}; do ping "$device"; done
cluster_restart recorded
for _ in {1..40}; do
    ping 1
    sql -c "INSERT INTO pings (type) VALUES ('Answered')"
    boat append pings Answered >/dev/null
done
# The worker packs at its start.
cluster_restart recorded
await sql -c 'SELECT count(*) > 0 FROM gundb.epoch_baseline'
boat compact

{
    sql -c "SELECT 'paris moves ' || gundb.digest('moves')" -c "SELECT 'paris audit ' || gundb.digest('audit')" \
        -c "SELECT 'paris stock ' || gundb.view_digest('stock')" -c "SELECT 'paris counted ' || gundb.view_digest('counted')"
    printf 'boat moves %s\n' "$(boat digest moves)"
    printf 'boat stock %s\n' "$(boat view digest stock)"
    printf 'boat daily %s\n' "$(boat view digest daily)"
} >"$out/digests"
cp "$here/show.sql" "$out"
sql -f "$out/show.sql" >"$out/dump.shown"
north -f "$out/show.sql" >"$out/follower.shown"
sql -c 'SELECT gundb.recovery_code()' >"$out/recovery"
pg_dump -d shop | gzip -9n >"$out/dump.sql.gz"
pg_dump -d north | gzip -9n >"$out/follower.sql.gz"
tar -C "$cluster_home" -czf "$out/edge.tar.gz" edge
cargo test --workspace --test node-tests -- --ignored record_sessions
target/venv-python/bin/python clients/python/tests/test_released.py >"$out/python"
python3 "$here/interfaces.py" | gzip -9n >"$out/interfaces.gz"
ls -l "$out"
