#!/usr/bin/env bash
# Instructions per operation of gundb and its rivals on PostgreSQL 15, counted by callgrind. Other load on the machine
# does not change them. `make bench NAME=instructions` builds a release and calls this.
#
#   instructions.sh [ROW ...]   insert view daily update bulk read query · arrive live tpcb relay · partitions scopes released
#
#   BENCH_BEFORE=FILE           the results.tsv of a build without signatures, as a further rival
#   BENCH_RELEASED=DIRECTORY    for the row released: a checkout of 0.4.0, after its `make bench-queries`
#
# The whole server runs under callgrind, so each process has a profile of its own. A session starts a new profile by
# calling pg_jit_available(), and a background process when it reloads the configuration. The data is made before, at
# full speed. Results and profiles go to target/bench/instructions; callgrind_annotate --inclusive=yes reads a profile.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly all_rows='insert view daily update bulk read query arrive live tpcb relay partitions scopes'
rows=" ${*:-$all_rows} "
for row in $rows; do
    [[ " $all_rows released " == *" $row "* ]] || { sed -n '5s/^# *//p' "$0" >&2; exit 2; }
done

die() { printf 'bench: %s\n' "$@" >&2; exit 1; }

# shellcheck source=tests/cluster.sh
source tests/cluster.sh

readonly here=$PWD/benches out=$PWD/target/bench/instructions home=$cluster_home/counted
# Operations that are counted, after as many to warm up. Together they must not exceed the 1,000 keys.
readonly n=500
mkdir -p "$out"
: >"$out/results.tsv"

cmp -s "$(target/pg/15/bin/pg_config --pkglibdir)/gundb.so" target/pg15/release/libgundb.so ||
    die "the gundb installed in target/pg/15 is not the release build of this checkout: make bench NAME=instructions"

# wants ROW ...: succeeds if one of these is to be measured.
wants() {
    local row
    for row; do
        [[ $rows != *" $row "* ]] || return 0
    done
    return 1
}

sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$@"; }
prepare() { PGOPTIONS='-c client_min_messages=error' sql "$@" >/dev/null; }

# await DATABASE CONDITION
await() {
    local deadline=$((SECONDS + 300))
    until [[ $(sql -d "$1" -c "SELECT $2" 2>/dev/null) == t ]]; do
        ((SECONDS < deadline)) || die "database $1 did not reach $2" "$(tail "$(cluster_log counted)")"
        sleep 0.5
    done
}

# callgrind writes its last profile after the server has stopped.
stop() {
    [[ ! -e $home ]] || cluster_stop counted
    [[ -z ${valgrind-} ]] || wait "$valgrind" || true
    valgrind=
}
trap 'stop; cluster_stop_all' EXIT

# start SETTING=VALUE ...: starts a new server at full speed.
start() {
    stop
    rm -rf "$home"
    cluster_start counted 15 shared_buffers=256MB max_wal_size=4GB checkpoint_timeout=1h autovacuum=off jit=off fsync=off \
        full_page_writes=off max_parallel_workers_per_gather=0 max_worker_processes=16 wal_retrieve_retry_interval=500ms "$@"
    cluster_use counted
}

create_database() {
    prepare -c "CREATE DATABASE $1"
    prepare -d "$1" -f "$here/schema.sql" -f "$here/instructions.sql"
    data=$(sql -d "$1" -c 'SELECT bench.data()')
}

# connect_sites HERE THERE STREAMS: with "hot" and the definitions, the sites have STREAMS + 2 streams.
connect_sites() {
    create_database "$1"
    create_database "$2"
    prepare -d "$1" <<SQL
        SELECT gundb.create_stream('hot');
        SELECT format('SELECT gundb.create_stream(%1\$L); SELECT gundb.append(%1\$L, ''Begun'')', 's' || s)
          FROM generate_series(1, $3) s \\gexec
SQL
    prepare -d "$2" -c "SELECT gundb.grant_peer('postgres', accept => 'any')"
    prepare -d "$1" -c "SELECT gundb.add_peer('there', 'postgres://postgres@127.0.0.1:$PGPORT/$2')"
    await "$2" "to_regclass('hot') IS NOT NULL AND count(*) = $3 FROM gundb.event WHERE type = 'Begun'"
}

# --- counting ---------------------------------------------------------------------------------------------------------

# Work that is due by the clock, about once a second, is not counted: reports, the peer's status, the worker's chores,
# sealed bundles, old epochs, and a writer's look at constraints and filters. callgrind slows the server down so much
# that it would outweigh the events.
readonly uncounted=('*::reports::if_possible' '*::update_peer_status' '*::chore::chore' '*::courier::open_kept'
    '*::log::epoch::pack' '*::first_values::amend' '*::unsent_changes::is_cut_off')

# Restarts the server under callgrind.
restart_counted() {
    stop
    cluster_as_server valgrind --tool=callgrind --vgdb=no --dump-line=no --callgrind-out-file="$home/profile.%p" \
        --dump-before=pg_jit_available --dump-before=ProcessConfigFile --dump-after=ProcessConfigFile \
        "${uncounted[@]/#/--toggle-collect=}" --collect-atstart=yes \
        "$home/tree/bin/postgres" -D "$home/data" -p "$PGPORT" >>"$(cluster_log counted)" 2>&1 &
    valgrind=$!
    await postgres true
}

# profile_of PID [AGE]: prints the path of the profile that a process has finished last, or with AGE=2 the one before.
profile_of() { find "$home" -maxdepth 1 -name "profile.$1.*" | sort -V | tail -n "${2-1}" | head -n 1; }

# record FIGURE OPERATIONS PROFILE ...: the figure is in thousands of instructions.
record() {
    local profile part=0
    for profile in "${@:3}"; do cp "$profile" "$out/$1.$((++part)).callgrind"; done
    awk -v figure="$1" -v n="$2" '/^totals:/ { sum += $2 } END { printf "%s\t1\t%.1f\n", figure, sum / n / 1000 }' "${@:3}" |
        tee -a "$out/results.tsv" >&2
}

# transactions STATEMENT OPTION ...: runs a prepared statement, which may use :n, :stamp, :key, :id and :data.
transactions() {
    printf '%s\n' '\set n :n + 1' '\set stamp :base + :n' '\set key random(1, 1000)' '\set id random(1, 20000)' "$1" >"$home/script"
    pgbench --no-vacuum --protocol=prepared --random-seed=1 --file="$home/script" -D n=0 -D data="$data" \
        -D base="$((200000000000000 + SECONDS * 1000000))" "${@:2}" >"$out/pgbench.log" 2>&1 || die "$(<"$out/pgbench.log")"
}

# count FIGURE STATEMENT: each run of the statement is a transaction.
count() {
    transactions "$2
\\if :n % $n = 0
SELECT pg_jit_available(), pg_backend_pid() AS pid \\gset
\\shell echo :pid > $home/pid
\\endif" --transactions="$((2 * n))"
    record "$1" "$n" "$(profile_of "$(<"$home/pid")")"
}

# count_once FIGURE OPERATIONS WARM_UP STATEMENT
count_once() {
    local pid
    pid=$(sql -c 'SELECT pg_backend_pid()' -c "$3" -c 'SELECT pg_jit_available()' -c "$4" -c 'SELECT pg_jit_available()' | sed -n 1p)
    record "$1" "$2" "$(profile_of "$pid")"
}

load_buffers() {
    prepare -c 'CREATE EXTENSION IF NOT EXISTS pg_prewarm' \
        -c "SELECT pg_prewarm(oid) FROM pg_class WHERE relkind IN ('r', 'i') AND oid > 16383 AND relpages > 1"
}

readonly given='(type, key, data)' all='(lane, seq, hlc, id, type, key, data)'
readonly one="$given VALUES ('ItemMoved', :key, :data);"
readonly new_id="('01900000000070008' || :stamp)::uuid"
readonly one_plain="$all VALUES (:base, :n, :stamp, $new_id, 'ItemMoved', :key, :data);"
readonly many="$given SELECT type, key, data FROM source" many_plain="$all SELECT * FROM source"
readonly change='SET price = price + 1, updated = now() WHERE id'

# --- one site ---------------------------------------------------------------------------------------------------------

# fill_lanes STREAM CLIENTS STARTS: appends 12,000 events. Each client holds its first transaction open, and so gets a
# lane of its own, at each start of the server.
fill_lanes() {
    local start
    prepare -c "SELECT gundb.create_stream('$1')"
    for ((start = 1; start <= $3; start++)); do
        cluster_restart counted
        transactions "BEGIN;
INSERT INTO $1 $one
\\if :n = 1
\\sleep 2 s
\\endif
COMMIT;" --client="$2" --transactions="$((12000 / $2 / $3))"
    done
}

make_one_site() {
    prepare <<SQL
        CREATE TABLE source AS TABLE bench.events;
        SELECT gundb.create_stream(name) FROM unnest('{hot, viewed, bulk}'::text[]) name;
        SELECT bench.make_twin('hot', name) FROM unnest('{plain, plain_viewed, plain_bulk}'::text[]) name;
        SELECT bench.make_simple(name) FROM unnest('{simple, simple_bulk}'::text[]) name;
        SELECT bench.make_stock('viewed'), bench.keep_by_hand('plain_viewed');
        INSERT INTO hot $many;
        INSERT INTO viewed $many;
        INSERT INTO simple $many;
        INSERT INTO plain $many_plain;
        INSERT INTO plain_viewed $many_plain;
        SELECT bench.make_products(name, 20000) FROM unnest('{untracked, audited, tracked}'::text[]) name;
        SELECT bench.audit('audited');
        SELECT gundb.track_table('tracked');
        SELECT bench.make_products(name, 20000) FROM unnest('{series, home}'::text[]) name;
        ALTER TABLE home ALTER id ADD GENERATED BY DEFAULT AS IDENTITY (START 20001);
        SELECT gundb.track_schema(tables => '{series, home}', strict => true,
            options => '{"series": {"series": ["on_hand"]}, "home": {"keys": "interleaved", "home": {"by": "id"}}}');
SQL
    if wants daily; then prepare -f "$here/daily.sql" -c "INSERT INTO measured $many" -c "INSERT INTO plain_measured $many_plain"; fi
    if wants read; then
        fill_lanes few 8 1
        fill_lanes wide 30 4
    fi
    prepare -c 'CALL bench.loosen_indexes()' -c 'VACUUM ANALYZE'
}

# Makes a site with a view, each of whose keys another site has written last.
make_shared_view() {
    connect_sites view_here view_there 0
    prepare -d view_there -c "SELECT bench.make_stock('hot')"
    prepare -d view_there -c 'CREATE VIEW source AS TABLE bench.events' -c "INSERT INTO hot $many LIMIT 19000"
    await view_here 'count(*) = 19000 FROM hot'
    prepare -d view_here -c 'CREATE VIEW source AS TABLE bench.events' -c "INSERT INTO hot $many LIMIT 1000"
    await view_there 'sum(moves) = 20000 FROM stock'
    prepare -d view_here -c "SELECT gundb.pause_peer('there')"
    prepare -d view_there -c 'CALL bench.loosen_indexes()' -c 'VACUUM ANALYZE'
}

# count_query FIGURE TABLE TYPE_OF_HLC
count_query() {
    local loop="DO \$\$ DECLARE first_hlc $3 := (SELECT min(hlc) FROM $2); BEGIN FOR i IN 1 .. 200 LOOP
        PERFORM seq FROM $2 WHERE hlc > first_hlc ORDER BY hlc, lane LIMIT 1; END LOOP; END \$\$"
    count_once "$1" 200 "SET plan_cache_mode = force_generic_plan; $loop" "$loop"
}

one_site() {
    local table
    start
    create_database one
    local -x PGDATABASE=one
    make_one_site
    if wants view; then make_shared_view; fi
    restart_counted
    load_buffers
    if wants insert; then
        count k-insert-simple "INSERT INTO simple $one"
        count k-insert-plain "INSERT INTO plain $one_plain"
        count k-insert "INSERT INTO hot $one"
        count k-append "SELECT * FROM gundb.append('hot', 'ItemMoved', :data, :key);"
        count k-append-id "SELECT * FROM gundb.append('hot', 'ItemMoved', :data, :key, id => $new_id);"
    fi
    if wants view; then
        count k-view-trigger "INSERT INTO plain_viewed $one_plain"
        PGDATABASE=view_there load_buffers
        PGDATABASE=view_there count k-view-sites "INSERT INTO hot $given VALUES ('ItemMoved', :n, :data);"
        # Afterwards, each key was last written in this run of the server.
        prepare -c "INSERT INTO viewed $many LIMIT 1000"
        count k-view "INSERT INTO viewed $one"
    fi
    if wants daily; then
        count k-daily-trigger "INSERT INTO plain_measured $one_plain"
        count k-daily "INSERT INTO measured $one"
    fi
    if wants update; then
        for table in untracked audited tracked home; do count "k-update-$table" "UPDATE $table $change = :id;"; done
        for table in tracked series; do
            count "k-count-$table" "UPDATE $table SET on_hand = on_hand + 1, updated = now() WHERE id = :id;"
        done
    fi
    if wants bulk; then
        count_once k-bulk-simple 20000 "INSERT INTO simple_bulk $many LIMIT 1" "INSERT INTO simple_bulk $many"
        count_once k-bulk-plain 20000 "INSERT INTO plain_bulk (type, data) VALUES ('', '0')" "INSERT INTO plain_bulk $many_plain"
        count_once k-bulk 20000 "INSERT INTO bulk $many LIMIT 1" "INSERT INTO bulk $many"
    fi
    if wants read; then
        count_once k-read-plain 12000 "SELECT bench.read_plain('few')" "SELECT bench.read_plain('few')"
        count_once k-read-8 12000 "SELECT bench.read_pages('few')" "SELECT bench.read_pages('few')"
        count_once k-read-120 12000 "SELECT bench.read_pages('wide')" "SELECT bench.read_pages('wide')"
    fi
    if wants query; then
        count_query k-query-plain plain bigint
        count_query k-query hot gundb.hlc
    fi
}

# --- two sites: databases of one server -------------------------------------------------------------------------------

declare -A from=([gundb]=here [native]=near) to=([gundb]=there [native]=far)
# A new backend takes seconds under callgrind, so each database has one session that stays.
declare -A questions answers
# Makes each event and each backlog recognisable.
mark=0

# connect DATABASE [SESSION]: by default, the session has the name of its database.
connect() {
    local question answer session=${2-$1}
    mkfifo "$home/$session.in" "$home/$session.out"
    sql -d "$1" <"$home/$session.in" >"$home/$session.out" &
    exec {question}>"$home/$session.in" {answer}<"$home/$session.out"
    questions[$session]=$question answers[$session]=$answer
}

# ask SESSION STATEMENT
ask() {
    local line
    printf '%s;\n\\echo .\n' "$2" >&"${questions[$1]}"
    while read -r line <&"${answers[$1]}" || die "the session with $1 has ended"; [[ $line != . ]]; do
        [[ -z $line ]] || echo "$line"
    done
}

# until_true DATABASE CONDITION
until_true() {
    local deadline=$((SECONDS + 600))
    until [[ $(ask "$1" "SELECT $2") == t ]]; do
        ((SECONDS < deadline)) || die "database $1 did not reach $2"
        sleep 0.05
    done
}

# pid_of DATABASE CONDITION
pid_of() {
    ask "$1" "SELECT pid FROM pg_stat_activity WHERE datname = '$1' AND $2 AND pid <> pg_backend_pid()
               ORDER BY backend_start DESC LIMIT 1"
}

make_two_sites() {
    local database
    connect_sites here there 0
    prepare -d here -c "SELECT bench.make_products('shared', 20000)" -c "SELECT gundb.track_table('shared')"
    await there "EXISTS (SELECT FROM gundb.definitions() WHERE key = 'shared')"
    prepare -d there -c "SELECT bench.make_products('shared', 0)" -c "SELECT gundb.track_table('shared')"
    await there 'count(*) = 20000 FROM shared'
    for database in here there; do
        prepare -d $database -c "SELECT bench.make_products('blocks', 0), bench.make_products('interleaved', 0)" \
            -c 'ALTER TABLE blocks ALTER id ADD GENERATED BY DEFAULT AS IDENTITY' \
            -c 'ALTER TABLE interleaved ALTER id ADD GENERATED BY DEFAULT AS IDENTITY' \
            -c "SELECT gundb.track_schema(tables => '{blocks, interleaved}', options => '{\"interleaved\": {\"keys\": \"interleaved\"}}')"
    done
    await there "count(*) = 2 AND min(keys_left) > 0 FROM gundb.key_block"
    if wants live; then connect_sites many_here many_there 198; fi
    for database in near far; do
        create_database $database
        prepare -d $database -c "SELECT bench.make_products('shared', 20000)" \
            -c "SELECT bench.make_twin(gundb.create_stream('model'), 'hot')"
    done
    prepare -d near -c 'CREATE PUBLICATION moves FOR TABLE shared, hot' \
        -c "SELECT pg_create_logical_replication_slot('moves', 'pgoutput')"
    prepare -d far -c "CREATE SUBSCRIPTION moves CONNECTION 'host=127.0.0.1 port=$PGPORT dbname=near user=postgres'
                       PUBLICATION moves WITH (copy_data = false, create_slot = false, enabled = false)"
    for database in here there near far; do prepare -d $database -c 'VACUUM ANALYZE'; done
}

# trickle WAY EVENTS: each event is visible at the receiver before the next one is written.
trickle() {
    local i insert
    for ((i = 0; i < $2; i++)); do
        insert="$given VALUES ('ItemMoved', '$((++mark))', '$data')"
        [[ $1 != native ]] || insert="$all VALUES (1, $mark, $mark, gen_random_uuid(), 'ItemMoved', '$mark', '$data')"
        ask "${from[$1]}" "INSERT INTO hot $insert"
        until_true "${to[$1]}" "EXISTS (SELECT FROM hot WHERE key = '$mark')"
    done
}

# Waits until the sender sleeps. One that is stopped at work may hold a lock that the writers need.
stop_sender() {
    until grep -q '^State:.S' "/proc/$sender/status"; do sleep 0.05; done
    kill -STOP "$sender"
}

# backlog WAY STATEMENT: the sender is stopped while the rows change, so that it finds them all at once.
backlog() {
    stop_sender
    ask "${from[$1]}" "$2; UPDATE shared SET on_hand = -$((++mark)) WHERE id = 1"
    kill -CONT "$sender"
    until_true "${to[$1]}" "on_hand = -$mark FROM shared WHERE id = 1"
}

# new_profiles WAY: an idle backend reloads the configuration only at its next statement, hence the event.
new_profiles() {
    ask "${to[$1]}" 'SELECT pg_reload_conf()' >/dev/null
    sleep 2
    trickle "$1" 1
}

# exchange WAY COMMAND ...: runs the command, and sets `sent` and `received` to the profiles of the two processes.
exchange() {
    local way=$1 sender receiver
    if [[ $way == native ]]; then
        sender=$(pid_of near "backend_type = 'walsender'")
        receiver=$(pid_of far "backend_type = 'logical replication worker'")
    else
        sender=$(pid_of "${from[$way]}" "backend_type = 'gundb worker'")
        receiver=$(pid_of "${to[$way]}" "query LIKE '%session_%'")
    fi
    "${@:2}"
    new_profiles "$way"
    sent=$(profile_of "$sender" 2) received=$(profile_of "$receiver" 2)
}

# Gives all four databases the tables of pgbench. The subscription is not running yet.
make_bank() {
    local database sums='{"pgbench_accounts": {"sum": ["abalance"]}, "pgbench_tellers": {"sum": ["tbalance"]},
                          "pgbench_branches": {"sum": ["bbalance"]}}'
    local tables=pgbench_accounts,pgbench_tellers,pgbench_branches,pgbench_history
    for database in here there near far; do
        pgbench --initialize --quiet --scale=2 --init-steps="dt$([[ $database == there ]] || echo G)p" $database 2>/dev/null
        prepare -d $database -c 'ALTER TABLE pgbench_history ADD id bigserial PRIMARY KEY'
    done
    prepare -d near -c "ALTER PUBLICATION moves ADD TABLE $tables"
    prepare -d far -c 'ALTER SUBSCRIPTION moves ENABLE' -c 'ALTER SUBSCRIPTION moves REFRESH PUBLICATION WITH (copy_data = false)' \
        -c 'ALTER SUBSCRIPTION moves DISABLE'
    prepare -d here -c "SELECT gundb.track_schema(tables => '{$tables}', options => '$sums')" -c "SELECT gundb.sync_now('there', '5 min')"
    prepare -d there -c "SELECT gundb.track_schema(tables => '{$tables}')"
    await there 'count(*) = 200000 FROM pgbench_accounts'
    for database in here there near far; do prepare -d $database -c 'VACUUM ANALYZE'; done
}

# deliver_tpcb WAY DELIVERIES: each has 13 transactions of each of the sessions in `clients`.
deliver_tpcb() {
    local delivery client i aid tid bid delta
    for ((delivery = 0; delivery < $2; delivery++)); do
        stop_sender
        for client in "${clients[@]}"; do
            for ((i = 0; i < 13; i++)); do
                aid=$(((RANDOM * 32768 + RANDOM) % 200000 + 1)) tid=$((RANDOM % 20 + 1)) bid=$((RANDOM % 2 + 1))
                delta=$((RANDOM % 10001 - 5000))
                echo "BEGIN;
                    UPDATE pgbench_accounts SET abalance = abalance + $delta WHERE aid = $aid;
                    SELECT abalance FROM pgbench_accounts WHERE aid = $aid \\gset
                    UPDATE pgbench_tellers SET tbalance = tbalance + $delta WHERE tid = $tid;
                    UPDATE pgbench_branches SET bbalance = bbalance + $delta WHERE bid = $bid;
                    INSERT INTO pgbench_history (tid, bid, aid, delta, mtime) VALUES ($tid, $bid, $aid, $delta, CURRENT_TIMESTAMP);
                    END;"
            done >&"${questions[$client]}"
        done
        for client in "${clients[@]}"; do ask "$client" ''; done
        kill -CONT "$sender"
        until_true "${to[$1]}" "count(*) = $(ask "${from[$1]}" 'SELECT count(*) FROM pgbench_history') FROM pgbench_history"
    done
}

# count_tpcb WAY: the writers, the sender and the receiver.
count_tpcb() {
    local client clients=("$1"-{1..4}) written=() deliveries=10 transactions=520
    RANDOM=1
    for client in "${clients[@]}"; do connect "${from[$1]}" "$client"; done
    exchange "$1" deliver_tpcb "$1" 4
    for client in "${clients[@]}"; do ask "$client" 'SELECT pg_jit_available()' >/dev/null; done
    exchange "$1" deliver_tpcb "$1" $deliveries
    for client in "${clients[@]}"; do
        # Their profiles have ended, since they have reloaded the configuration before this statement.
        written+=("$(profile_of "$(ask "$client" 'SELECT pg_backend_pid()')" 2)")
        printf '\\q\n' >&"${questions[$client]}"
    done
    record "k-tpcb-writer-$1" $transactions "${written[@]}"
    record "k-tpcb-sender-$1" $transactions "$sent"
    record "k-tpcb-receiver-$1" $transactions "$received"
    record "k-tpcb-$1" $transactions "${written[@]}" "$sent" "$received"
}

two_sites() {
    local way database table sent received
    local each="FOR i IN 1 .. $((4 * n)) LOOP UPDATE shared $change = 2 + i * 7919 % 9999; COMMIT; END LOOP"
    start wal_level=logical
    make_two_sites
    if wants tpcb; then make_bank; fi
    if wants live; then from[many]=many_here to[many]=many_there; fi
    restart_counted
    for database in "${from[@]}" "${to[@]}"; do connect "$database"; done
    for way in gundb many native; do
        [[ -v from[$way] ]] || continue
        [[ $way != native ]] || ask far 'ALTER SUBSCRIPTION moves ENABLE'
        trickle $way 10
        [[ $way == many ]] || ask "${from[$way]}" "UPDATE shared $change = 1"
        new_profiles $way
        if wants live; then
            exchange $way trickle $way 50
            record k-live-$way 51 "$sent" "$received"
        fi
        if wants arrive && [[ $way != many ]]; then
            exchange $way backlog $way "DO \$\$ BEGIN $each; END \$\$"
            record k-arrive-$way $((4 * n)) "$received"
            exchange $way backlog $way "UPDATE shared $change BETWEEN 10001 AND 10000 + 10 * $n"
            record k-arrive-bulk-$way $((10 * n)) "$received"
        fi
        if wants tpcb && [[ $way != many ]]; then count_tpcb $way; fi
        if wants arrive && [[ $way == gundb ]]; then
            for table in blocks interleaved; do
                exchange $way backlog $way "INSERT INTO $table OVERRIDING USER VALUE TABLE shared LIMIT $((4 * n))"
                record k-arrive-$table $((4 * n)) "$received"
            done
        fi
    done
    for database in "${from[@]}" "${to[@]}"; do printf '\\q\n' >&"${questions[$database]}"; done
}

# --- catching up, directly and through a relay ------------------------------------------------------------------------

# catch_up FIGURE EVENTS: the sender of that way has a backlog, and its peer is paused. Also records bytes per event.
catch_up() {
    local sender=${from[$1]} receiver=${to[$1]} sent received
    local disk="SELECT sum(pg_total_relation_size(oid)) FROM pg_class
                 WHERE relkind = 'r' AND (relnamespace = 'gundb'::regnamespace OR relname = 'hot')"
    local line="SELECT coalesce(bytes_sent + bytes_received, 0) FROM gundb.peer_status WHERE peer = 'there'"
    local disk_before line_before
    disk_before=$(ask "$receiver" "$disk") line_before=$(ask "$sender" "$line")
    ask "$sender" 'SELECT pg_reload_conf()' >/dev/null
    sleep 2
    ask "$sender" "SELECT gundb.resume_peer('there')" >/dev/null
    until_true "$sender" "gundb.sync_now('there', '10 min')"
    exchange "$1" until_true "$receiver" "count(*) >= $2 FROM hot"
    record "k-$1" "$2" "$sent" "$received"
    printf '%s\t1\t%d\n' "bytes-disk-$1" "$((($(ask "$receiver" "$disk") - disk_before) / $2))" \
        "bytes-line-$1" "$((($(ask "$sender" "$line") - line_before) / $2))" | tee -a "$out/results.tsv" >&2
}

three_sites() {
    local database events=$((40 * n))
    start
    connect_sites author relay 0
    create_database behind
    prepare -d behind -c "SELECT gundb.grant_peer('postgres', accept => 'any')"
    prepare -d relay -c "SELECT gundb.add_peer('there', 'postgres://postgres@127.0.0.1:$PGPORT/behind')"
    await behind "to_regclass('hot') IS NOT NULL"
    for database in author relay; do prepare -d $database -c "SELECT gundb.pause_peer('there')"; done
    cluster_restart counted
    PGDATABASE=author transactions "INSERT INTO hot $one" --client=8 --transactions="$((events / 8))"
    restart_counted
    # Marks must differ from the keys of the backlog.
    mark=$((mark + 1000))
    from=([catch-up]=author [relayed]=relay) to=([catch-up]=relay [relayed]=behind)
    for database in author relay behind; do connect $database; done
    catch_up catch-up "$events"
    catch_up relayed "$events"
    for database in author relay behind; do printf '\\q\n' >&"${questions[$database]}"; done
}

# --- a view in SQL that 0.4.0 has defined, before and after the update ------------------------------------------------

count_tickets() {
    restart_counted
    load_buffers
    count "$1" "INSERT INTO tickets $given VALUES ('Closed', :key, bench.ticket(:n));"
}

released_view() {
    local cluster_top=${BENCH_RELEASED:?} data='{}'
    start
    prepare -c 'CREATE DATABASE released'
    prepare -d released -f "$cluster_top/benches/schema.sql" -f "$cluster_top/benches/queries.sql" \
        -c "INSERT INTO tickets $given SELECT 'Closed', n, bench.ticket(n) FROM generate_series(1, 2000) n" -c 'VACUUM ANALYZE'
    prepare -c 'CREATE DATABASE updated TEMPLATE released'
    PGDATABASE=released count_tickets k-ticket-released
    stop
    cluster_top=$PWD
    rm -rf "$cluster_home/trees"
    ln -sfn "$(cluster_tree 15)" "$home/tree"
    cluster_launch counted
    cluster_use counted
    prepare -d updated -c 'ALTER EXTENSION gundb UPDATE'
    PGDATABASE=updated count_tickets k-ticket
}

# pack_updates TABLE ...: packs two backlogs of the author for each.
pack_updates() {
    local table round
    for table in "$@"; do
        for round in 1 2; do
            prepare -d author -c "DO \$\$ BEGIN FOR i IN 1 .. $((2 * n)) LOOP
                UPDATE $table $change = 1 + (i * 7919 + $round) % 5000; COMMIT; END LOOP; END \$\$"
            pack "${table}_backlog_$round"
        done
    done
}

# --- 100 partitions beside a plain table ------------------------------------------------------------------------------

# pack NAME: keeps the new events of the database "author" as bundles in a table of this site.
pack() {
    prepare -c "CREATE TABLE $1 (bundle bytea)"
    sql -d author -c "COPY (SELECT gundb.export_bundle(since => (SELECT clock FROM packed))) TO STDOUT" \
        -c 'UPDATE packed SET clock = gundb.site_clock()' | prepare -c "COPY $1 FROM STDIN"
}

partitions() {
    local table added import='SELECT gundb.import_bundle(bundle) FROM'
    local track="SELECT gundb.track_table('whole'), gundb.track_table('split')"
    start
    create_database author
    create_database one
    local -x PGDATABASE=one
    prepare -d author -c "SELECT bench.make_products('whole', 5000), bench.make_products('split', 5000)" -c "$track" \
        -c 'CREATE TABLE packed AS SELECT NULL::gundb.clock AS clock'
    pack first_rows
    prepare -c "$import first_rows" -c "SELECT bench.make_products('whole', 0), bench.make_products('whole_untracked', 5000)" \
        -c "SELECT bench.make_partitioned('split', 'whole'), bench.make_partitioned('split_untracked', 'whole')"
    await one "to_regclass('tracked.split') IS NOT NULL AND NOT EXISTS (SELECT FROM gundb.staged)"
    prepare -c "$track" -c 'INSERT INTO split_untracked TABLE whole' -c 'VACUUM ANALYZE'
    pack_updates whole split
    restart_counted
    for table in whole split; do
        count_once "k-spread-$table" $((2 * n)) "$import ${table}_backlog_1" "$import ${table}_backlog_2"
        count "k-$table-tracked" "UPDATE $table $change = 1 + :id % 5000;"
        count "k-$table-untracked" "UPDATE ${table}_untracked $change = 1 + :id % 5000;"
        added=$(tail -n 2 "$out/results.tsv" | awk 'NR == 1 { tracked = $3 } NR == 2 { print tracked - $3 }')
        printf 'k-own-%s\t1\t%s\n' "$table" "$added" | tee -a "$out/results.tsv" >&2
    done
}

# --- three scopes beside a plain table --------------------------------------------------------------------------------

scopes() {
    local table import='SELECT gundb.import_bundle(bundle) FROM'
    local track="SELECT gundb.track_schema(tables => '{flat, flat_line, scoped, scoped_line}', options => '{
        \"scoped\": {\"scope\": \"place\"}, \"flat\": {\"scope\": false}, \"flat_line\": {\"scope\": false}}', skip => '{packed}')"
    start
    create_database author
    create_database one
    local -x PGDATABASE=one
    for table in flat scoped; do
        local line="CREATE TABLE ${table}_line (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), product bigint REFERENCES $table)"
        prepare -d author -c "SELECT bench.make_products('$table', 5000)" -c "UPDATE $table SET place = id % 3" -c "$line"
        prepare -c "SELECT bench.make_products('$table', 0)" -c "$line"
    done
    prepare -d author -c "$track" -c 'CREATE TABLE packed AS SELECT NULL::gundb.clock AS clock'
    pack first_rows
    prepare -c "$import first_rows"
    await one "to_regclass('tracked.flat') IS NOT NULL AND NOT EXISTS (SELECT FROM gundb.staged)"
    prepare -c "$track"
    await one '(SELECT count(*) FROM scoped) = 5000'
    prepare -c 'VACUUM ANALYZE'
    pack_updates flat scoped
    restart_counted
    for table in flat scoped; do
        count_once "k-spread-$table" $((2 * n)) "$import ${table}_backlog_1" "$import ${table}_backlog_2"
        count "k-update-$table" "UPDATE $table $change = 1 + :id % 5000;"
        count "k-child-$table" "INSERT INTO ${table}_line (product) VALUES (1 + :id % 5000);"
    done
}

if wants insert view daily update bulk read query; then one_site; fi
if wants arrive live tpcb; then two_sites; fi
if wants relay; then three_sites; fi
if wants partitions; then partitions; fi
if wants scopes; then scopes; fi
if wants released; then released_view; fi
python3 "$here/report.py" /dev/null "$out/results.tsv" <(sed 's/^/before-/' "${BENCH_BEFORE:-/dev/null}") |
    tee "$out/report.md"
