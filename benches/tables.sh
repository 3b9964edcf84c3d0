#!/usr/bin/env bash
# A tracked table beside the plain one, and beside one with a hand-written audit trigger. `make bench-tables` builds a
# release and calls this.
#
#   tables.sh [ROW ...]    one bulk memory track arrive clashes
#
#   BENCH_ROUNDS=5         rounds of each row, interleaved
#   BENCH_SECONDS=3        of each measured run of pgbench
#   BENCH_QUICK=1          everything tiny, to see that it runs; the figures then mean nothing
#
# Printed are the medians of the rounds' ratios, each of figures that were measured side by side.
set -euo pipefail
cd "$(dirname "$0")/.."

rows=" ${*:-one bulk memory track arrive clashes} "
rounds=${BENCH_ROUNDS-5} seconds=${BENCH_SECONDS-3} bulk=100000 many=1000000
if [[ ${BENCH_QUICK-} == 1 ]]; then
    rounds=1 seconds=1 bulk=2000 many=20000
fi
# shellcheck source=tests/cluster.sh
source tests/cluster.sh

readonly out=$PWD/target/bench
mkdir -p "$out"
readonly results=$out/tables.tsv
: >"$results"

sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$@"; }
record() { printf '%s\t%s\t%s\n' "$@" >>"$results"; }
say() { printf '%4d s  %s\n' "$SECONDS" "$*" >&2; }
statement_ms() { psql -X -q -v ON_ERROR_STOP=1 -c '\timing on' -c "$1" | sed -n 's/^Time: \([0-9.]*\) ms.*/\1/p' | tail -n 1; }

cluster_start tables 15 shared_buffers=1GB max_wal_size=8GB checkpoint_timeout=1h autovacuum=off fsync=on
cluster_use tables
say "making three tables of $bulk rows"
cat >"$cluster_home/schema.sql" <<SQL
CREATE EXTENSION gundb;
CREATE FUNCTION make(name text, rows integer) RETURNS void LANGUAGE plpgsql AS \$\$
BEGIN
    EXECUTE format('CREATE TABLE %I (id bigint PRIMARY KEY, sku text NOT NULL, name text NOT NULL, price numeric(10,2) NOT NULL,
        on_hand integer NOT NULL, place text, note text, active boolean NOT NULL, created timestamptz NOT NULL,
        updated timestamptz NOT NULL) WITH (fillfactor = 80)', name);
    EXECUTE format('INSERT INTO %I SELECT n, ''S-'' || n, ''Product number '' || n, n %% 1000, 100, ''shelf '' || n %% 50, repeat(''x'', 60),
        true, now(), now() FROM generate_series(1, %s) n', name, rows);
    EXECUTE format('CREATE INDEX ON %I (sku)', name);
    EXECUTE format('CREATE INDEX ON %I (place)', name);
END \$\$;
SQL
sql -f "$cluster_home/schema.sql" -f - >/dev/null <<SQL
SELECT make(name, $bulk) FROM unnest('{plain, audited, tracked}'::text[]) name;

-- An audit trigger as the PostgreSQL wiki has it.
CREATE TABLE audit (id bigserial PRIMARY KEY, tbl text, key text, op text, at timestamptz, who text, was jsonb, now jsonb);
CREATE INDEX ON audit (key, at);
CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS \$\$
BEGIN
    INSERT INTO audit (tbl, key, op, at, who, was, now)
    VALUES (TG_TABLE_NAME, NEW.id::text, TG_OP, now(), session_user, to_jsonb(OLD), to_jsonb(NEW));
    RETURN NULL;
END \$\$;
CREATE TRIGGER audit AFTER UPDATE ON audited FOR EACH ROW EXECUTE FUNCTION audit();
SELECT gundb.track_table('tracked');
SQL
sql -c 'VACUUM ANALYZE'

# rate TABLE CLIENTS: updates of one row a second.
rate() {
    printf '\\set id random(1, %s)\nUPDATE %s SET price = price + 1, updated = now() WHERE id = :id;\n' "$bulk" "$1" >"$cluster_home/update.sql"
    pgbench --no-vacuum --protocol=prepared --client="$2" --jobs="$(($2 < 2 ? 1 : 2))" --file="$cluster_home/update.sql" \
        --time="$seconds" 2>&1 | sed -n 's/^tps = \([0-9.]*\).*/\1/p'
}

one() {
    local round commit clients table
    for ((round = 1; round <= rounds; round++)); do
        for commit in off on; do
            for clients in 1 8; do
                say "one row a transaction, $clients clients, synchronous_commit $commit, round $round of $rounds"
                for table in plain audited tracked; do
                    record "one-$clients-$commit-$table" "$round" \
                        "$(PGOPTIONS="-c synchronous_commit=$commit" rate "$table" "$clients")"
                done
            done
        done
        sql -c 'VACUUM' -c CHECKPOINT
    done
}

bulk() {
    local round table
    for ((round = 1; round <= rounds; round++)); do
        say "UPDATE of $bulk rows, round $round of $rounds"
        for table in plain audited tracked; do
            record "bulk-$table" "$round" "$(statement_ms "UPDATE $table SET price = price + 1, updated = now()")"
            sql -c "VACUUM $table" -c CHECKPOINT
        done
    done
}

# The memory that a backend has of its own while it updates many rows.
memory() {
    local pid peak=0 kb updating
    say "UPDATE of $many rows: memory"
    sql -c "SELECT make('many', $many)" -c "SELECT gundb.track_table('many')" >/dev/null
    PGAPPNAME=many sql -c 'UPDATE many SET price = price + 1' &
    updating=$!
    until pid=$(sql -c "SELECT pid FROM pg_stat_activity WHERE application_name = 'many'") && [[ $pid ]]; do sleep 0.05; done
    while kill -0 "$updating" 2>/dev/null; do
        kb=$(sed -n 's/^RssAnon:[[:space:]]*\([0-9]*\) kB/\1/p' "/proc/$pid/status" 2>/dev/null || true)
        ((${kb:-0} <= peak)) || peak=$kb
        sleep 0.05
    done
    wait "$updating"
    record memory 1 "$((peak / 1024))"
}

# track_table beside a writer: its time, and how long the writer waited at most.
track() {
    say "track_table on $many rows beside a writer"
    sql -c "SELECT make('busy', $many)" -c "CREATE TABLE stock AS SELECT id::text AS key, to_jsonb(b) AS data FROM busy b" \
        -c "SELECT gundb.create_stream('copy')" -c 'VACUUM ANALYZE' -c CHECKPOINT >/dev/null
    printf '\\set id random(1, %s)\nUPDATE busy SET price = price + 1 WHERE id = :id;\n' "$many" >"$cluster_home/busy.sql"
    beside_writer track-insert "INSERT INTO copy (type, key, data) SELECT 'Inserted', key, data FROM stock"
    sql -c 'VACUUM busy' -c CHECKPOINT
    beside_writer track-table "SELECT gundb.track_table('busy')"
}

# beside_writer FIGURE STATEMENT: records the statement's time, and the longest write meanwhile.
beside_writer() {
    (cd "$cluster_home" && exec pgbench --no-vacuum --file=busy.sql --time=600 --log --log-prefix="$1" --rate=500) >/dev/null 2>&1 &
    local writer=$!
    sleep 1
    record "$1" 1 "$(statement_ms "$2")"
    sleep 1
    kill "$writer"
    wait "$writer" || true
    # The last column is the time for which pgbench was behind its schedule when the write began.
    record "$1-wait" 1 "$(cat "$cluster_home/$1".[0-9]* | sed '$d' | awk '$3 - $7 > most { most = $3 - $7 } END { print most / 1000 }')"
}

at() { (cluster_use "$1" && shift && PGOPTIONS='-c client_min_messages=error' sql "$@"); }
# await SERVER CONDITION
await() { at "$1" -c "SET statement_timeout = '5 min'" -c "DO \$\$ BEGIN WHILE ($2) IS NOT TRUE LOOP PERFORM pg_sleep(0.01); COMMIT; END LOOP; END \$\$"; }
# site NAME [PEER]: starts a site, which dials the peer.
site() {
    cluster_start "$1" 15 shared_buffers=512MB max_wal_size=8GB checkpoint_timeout=1h autovacuum=off fsync=on wal_level=logical \
        wal_retrieve_retry_interval=10ms
    at "$1" -f "$cluster_home/schema.sql" -c "SELECT gundb.grant_peer('postgres', accept => 'any')"
    (($# == 1)) || at "$1" -c "SELECT gundb.add_peer('hub', 'postgres://postgres@127.0.0.1:$(<"$cluster_home/$2/port")/postgres')"
} >/dev/null
# join_table SERVER
join_table() {
    await "$1" "EXISTS (SELECT FROM gundb.definitions() WHERE key = 'shared')"
    at "$1" -c "SELECT gundb.track_table('shared')" >/dev/null
}

# Rows that were updated while the other side was away, from its return until it has the last. The rival has servers of
# its own, so that it does not decode gundb's WAL.
arrive() {
    local round shape way begun mark=0
    local -rA away=([gundb]="SELECT gundb.pause_peer('hub')" [native]='ALTER SUBSCRIPTION shared DISABLE')
    local -rA back=([gundb]="SELECT gundb.resume_peer('hub')" [native]='ALTER SUBSCRIPTION shared ENABLE')
    site from-gundb; site to-gundb from-gundb; site from-native; site to-native
    at from-gundb -c "SELECT make('shared', $bulk)" -c "SELECT gundb.track_table('shared')" >/dev/null
    at from-native -c "SELECT make('shared', $bulk)" -c 'CREATE PUBLICATION shared FOR TABLE shared' >/dev/null
    at to-gundb -c "SELECT make('shared', 0)" >/dev/null
    join_table to-gundb
    at to-native -c "SELECT make('shared', $bulk)" -c "CREATE SUBSCRIPTION shared CONNECTION
        'host=127.0.0.1 port=$(<"$cluster_home/from-native/port") user=postgres' PUBLICATION shared WITH (copy_data = false)" >/dev/null
    printf '\\set id random(1, %s)\nUPDATE shared SET price = price + 1, updated = now() WHERE id = :id;\n' "$bulk" >"$cluster_home/update.sql"
    for ((round = 1; round <= rounds; round++)); do
        say "rows that arrive, round $round of $rounds"
        for shape in single bulk; do
            for way in gundb native; do
                at "to-$way" -c "${away[$way]}" -c CHECKPOINT >/dev/null
                if [[ $shape == single ]]; then
                    (cluster_use "from-$way" && PGOPTIONS='-c synchronous_commit=off' pgbench --no-vacuum --protocol=prepared --client=4 \
                        --file="$cluster_home/update.sql" --transactions="$((bulk / 8))" >/dev/null 2>&1)
                else
                    at "from-$way" -c "UPDATE shared SET price = price + 1, updated = now() WHERE id <= $bulk / 2"
                fi
                at "from-$way" -c "UPDATE shared SET on_hand = $((--mark)) WHERE id = 1" -c CHECKPOINT
                begun=${EPOCHREALTIME/[^0-9]/}
                at "to-$way" -c "${back[$way]}" >/dev/null
                await "to-$way" "SELECT on_hand = $mark FROM shared WHERE id = 1"
                record "arrive-$shape-$way" "$round" "$((${EPOCHREALTIME/[^0-9]/} - begun))"
            done
        done
    done
}

# Two of three sites take the same unique values while they are cut off.
clashes() {
    local server count=$((bulk / 10)) table='CREATE TABLE shared (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), code int UNIQUE)'
    say "$count clashes at three sites"
    site hub; site one hub; site two hub
    at hub -c "$table" -c "SELECT gundb.track_table('shared')" >/dev/null
    for server in one two; do
        at $server -c "$table" && join_table $server
        at $server -c "SELECT gundb.pause_peer('hub')" -c "INSERT INTO shared (code) SELECT generate_series(1, $count)" >/dev/null
    done
    for server in one two; do at $server -c "SELECT gundb.resume_peer('hub')" >/dev/null; done
    for server in one two hub; do await $server "SELECT count(*) = 2 * $count FROM shared"; done
    for server in one two; do at $server -c "SELECT gundb.sync_now('hub')" >/dev/null; done
    record clash-events 1 "$(at hub -c "SELECT count(*) / $count.0 FROM tracked.shared WHERE type <> 'Inserted'")"
    record clash-ids 1 "$(at hub -c "SELECT count(DISTINCT id) / $count.0 FROM tracked.shared WHERE type <> 'Inserted'")"
    say 'settled'
}

for row in one bulk memory track arrive clashes; do
    [[ $rows != *" $row "* ]] || "$row"
done

python3 - "$results" <<'PYTHON'
import statistics, sys
found = {}
for line in open(sys.argv[1]):
    figure, round_, value = line.split("\t")
    found.setdefault(figure, []).append(float(value))

def line(title, ratio, bar, met):
    print(f"{title:<62} {ratio:>8} {bar:>9}  {'met' if met else 'NOT MET'}")

def ratio(figure, rival):
    return statistics.median(a / b for a, b in zip(found[figure], found[rival]))

print(f"{'':<62} {'':>8} {'target':>9}")
for commit in ("off", "on"):
    for clients in (1, 8):
        name = f"one-{clients}-{commit}-"
        if name + "tracked" in found:
            title = f"UPDATE of one row, {clients} client{'s' * (clients > 1)}, synchronous_commit {commit}"
            value = ratio(name + "tracked", name + "audited")
            line(f"{title}: audit trigger", f"{value:.2f}", "≥ 1.00", value >= 1)
            print(f"{title + ': plain table':<62} {ratio(name + 'tracked', name + 'plain'):>8.2f}")
if "bulk-tracked" in found:
    value = ratio("bulk-audited", "bulk-tracked")
    line("UPDATE of 100,000 rows: audit trigger", f"{value:.2f}", "≥ 1.50", value >= 1.5)
    value = ratio("bulk-tracked", "bulk-plain")
    line("UPDATE of 100,000 rows: plain table, in time", f"{value:.2f}", "≤ 4.00", value <= 4)
if "memory" in found:
    value = found["memory"][0]
    line("UPDATE of 1,000,000 rows: memory of the backend", f"{value:.0f} MiB", "≤ 256 MiB", value <= 256)
if "track-table" in found:
    value = ratio("track-table", "track-insert")
    line("track_table on 1,000,000 rows: INSERT … SELECT, in time", f"{value:.2f}", "≤ 1.50", value <= 1.5)
    value = found["track-table-wait"][0]
    line("longest wait of a writer meanwhile", f"{value:.0f} ms", "≤ 300 ms", value <= 300)
    print(f"{'… beside INSERT … SELECT, which takes no lock':<62} {found['track-insert-wait'][0]:>5.0f} ms")
for shape, text in (("single", "a transaction each"), ("bulk", "in one transaction")):
    if f"arrive-{shape}-gundb" in found:
        value = ratio(f"arrive-{shape}-native", f"arrive-{shape}-gundb")
        line(f"rows that arrive, {text}: logical replication", f"{value:.2f}", "≥ 0.80", value >= 0.8)
for figure, text, bar in (("clash-events", "events", 3), ("clash-ids", "ids", 1)):
    for value in found.get(figure, []):
        line(f"10,000 clashes at three sites: {text} for each", f"{value:.2f}", f"≤ {bar:.2f}", value <= bar)
PYTHON
