#!/usr/bin/env bash
# Tests the lifecycle of the extension on one version of PostgreSQL: loading, the worker, upgrades.
#
#   lifecycle.sh VERSION
#
# Run it after changes to loading, the launcher or worker, the ProcessUtility hook, or anything in sql/. tests/releases
# contains the install scripts of releases. Each of them must still upgrade to the same objects as a new installation.
set -euo pipefail
cd "$(dirname "$0")/.."

version=$1
cluster_in_memory=1
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
unset RUST_BACKTRACE
shopt -s nullglob

passed=0 failed=0
# ok NAME COMMAND...: a check that passes if the command succeeds.
ok() {
    local name=$1
    shift
    if "$@"; then
        passed=$((passed + 1))
        printf 'ok      %s: %s\n' "$version" "$name"
    else
        failed=$((failed + 1))
        printf 'FAILED  %s: %s\n' "$version" "$name"
    fi
}
sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$@"; }
# until_true SECONDS COMMAND...: retries until the command succeeds.
until_true() {
    local end=$((SECONDS + $1))
    shift
    until "$@"; do
        ((SECONDS < end)) || return 1
        sleep 0.1
    done
}
# within MS COMMAND...: checks that the command succeeds within this many milliseconds.
within() {
    local limit_ms=$1 start_us=${EPOCHREALTIME/[^0-9]/} took_ms
    shift
    "$@" || return 1
    took_ms=$(((${EPOCHREALTIME/[^0-9]/} - start_us) / 1000))
    ((took_ms <= limit_ms)) || { echo "took $took_ms ms"; return 1; }
}
workers() { sql -d postgres -c "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'gundb worker' AND datname = '$1'"; }
has_workers() { [[ $(workers "$1") == "$2" ]]; }

# --- Loading ----------------------------------------------------------------------------------------------------------

cluster_start plain "$version" shared_preload_libraries=pg_stat_statements
cluster_use plain
error=$(sql -d postgres -v VERBOSITY=verbose -c 'CREATE EXTENSION gundb' 2>&1 || true)
ok 'without preloading, CREATE EXTENSION fails with GD013' grep -q 'GD013' <<<"$error"
hint=$(sed -n 's/^HINT:  Run \(ALTER SYSTEM .*;\) and restart.*/\1/p' <<<"$error")
ok 'the hint is a command that keeps what is loaded, each name quoted apart' \
    test "$hint" = "ALTER SYSTEM SET shared_preload_libraries = 'pg_stat_statements', 'gundb';"
sql -d postgres -c "$hint"
cluster_restart plain
ok 'after the hinted command and a restart it succeeds' sql -d postgres -c 'CREATE EXTENSION gundb'
ok 'a database that is not in UTF8 is refused' bash -c '
    psql -X -q -d postgres -c "CREATE DATABASE latin ENCODING LATIN1 LOCALE \"C\" TEMPLATE template0" &&
    psql -X -q -d latin -c "CREATE EXTENSION gundb" 2>&1 | grep -q UTF8'
cluster_stop plain

# --- The worker -------------------------------------------------------------------------------------------------------

cluster_start live "$version" fsync=off max_prepared_transactions=5
cluster_use live
sql -d postgres -c 'CREATE DATABASE one'
ok 'no worker where there is no extension' has_workers one 0
sql -d one -c 'CREATE EXTENSION gundb'
ok 'CREATE EXTENSION starts a worker without a restart' until_true 5 has_workers one 1
sql -d one -c "SELECT gundb.create_stream('s')" -c "INSERT INTO s (type) VALUES ('a')" >/dev/null
ok 'an append is told by NOTIFY' bash -c '
    psql -X -q -d one <<<"LISTEN gundb_s; INSERT INTO s (type) VALUES ('"'b'"'); SELECT pg_sleep(1); SELECT 1;" |
        grep -q "notification \"gundb_s\""'
ok 'CREATE DATABASE … TEMPLATE succeeds within 5 s beside a live worker' \
    within 5000 sql -d postgres -c 'CREATE DATABASE copy TEMPLATE one'
ok 'the worker comes back after it' until_true 10 has_workers one 1
ok 'the copy goes on in a run of its own' bash -c '
    [[ $(psql -X -qAt -d copy -c "INSERT INTO s (type) VALUES ('"'c'"'); SELECT count(DISTINCT lane) FROM s") == 2 ]]'
ok 'the copy acts on CRDT values as another replica of the same site' bash -c '
    replica() { psql -X -qAt -d "$1" -c "SELECT gundb.replica()"; }
    one=$(replica one) copy=$(replica copy); [[ $one != "$copy" && ${one%/*} == "${copy%/*}" ]]'
ok 'the copy has a worker once it appends' until_true 10 has_workers copy 1
ok 'ALTER DATABASE … RENAME succeeds within 5 s' within 5000 sql -d postgres -c 'ALTER DATABASE copy RENAME TO copied'
ok 'DROP DATABASE succeeds within 5 s' within 5000 sql -d postgres -c 'DROP DATABASE copied'
ok 'a failed DROP DATABASE lets the worker come back' bash -c '
    psql -X -q -d one -c "SELECT pg_sleep(12)" >/dev/null & sleep 0.5
    ! psql -X -q -d postgres -c "DROP DATABASE one" 2>/dev/null; wait'
ok 'and it is back' until_true 10 has_workers one 1
# terminate PATTERN: ends these processes, and waits until they are gone.
terminate() { sql -d postgres -c "SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity WHERE backend_type ~ '$1'" >/dev/null; }
is_idle() { [[ $(sql -d postgres -c "SELECT wait_event_type FROM pg_stat_activity WHERE backend_type = 'gundb worker' AND datname = 'one'") == Extension ]]; }
terminate 'gundb worker'
ok 'a worker that was terminated is started again' until_true 10 is_idle
launcher() { sql -d postgres -c "SELECT pid FROM pg_stat_activity WHERE backend_type = 'gundb launcher'"; }
is_another_launcher() { local pid; pid=$(launcher) && [[ $pid && $pid != "$1" ]]; }
worker() { sql -d postgres -c "SELECT pid FROM pg_stat_activity WHERE backend_type = 'gundb worker' AND datname = 'one'"; }
pids="$(launcher) $(worker)"
sql -d one -c "SELECT gundb.create_stream('busy')" >/dev/null
for _ in {1..50}; do
    sql -d postgres -c "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE backend_type ~ 'gundb (launcher|worker)'" >/dev/null
    sql -d one -c "INSERT INTO busy (type) VALUES ('a')"
done
sql -d one -c "SELECT gundb.drop_stream('busy')" >/dev/null
ok 'launcher and worker go on after pg_cancel_backend, idle or busy' test "$(launcher) $(worker)" = "$pids"
ok 'and the log does not speak of it' bash -c '! grep "canceling statement" "$1"' - "$(cluster_log live)"
pid=$(launcher)
terminate 'gundb launcher'
# These databases change while there is no launcher.
sql -d postgres -c 'CREATE DATABASE two' -c 'ALTER DATABASE two RENAME TO renamed'
sql -d renamed -c 'CREATE EXTENSION gundb'
ok 'a launcher that was terminated comes back' until_true 15 is_another_launcher "$pid"
ok 'it finds the worker that is there, and what was made meanwhile' until_true 10 has_workers renamed 1
sleep 2
ok 'no database has a second worker' test "$(workers one) $(workers renamed)" = '1 1'
ok 'DROP DATABASE succeeds within 5 s after that' within 5000 sql -d postgres -c 'DROP DATABASE renamed'
terminate 'gundb worker'
ok 'a worker of an earlier launcher is started again too' until_true 10 has_workers one 1
terminate 'gundb (launcher|worker)'
ok 'launcher and worker come back together' until_true 15 has_workers one 1
ok 'DROP EXTENSION is refused while there are streams' bash -c '! psql -X -q -d one -c "DROP EXTENSION gundb CASCADE" 2>/dev/null'
sql -d one -c 'SELECT gundb.uninstall()' -c 'DROP EXTENSION gundb' >/dev/null 2>&1
ok 'DROP EXTENSION ends the worker' until_true 5 has_workers one 0
ok 'DROP EXTENSION leaves nothing of its own, in pg_catalog either' test "$(sql -d one -c "SELECT count(*) FROM (
    SELECT oid FROM pg_operator UNION ALL SELECT oid FROM pg_proc UNION ALL SELECT oid FROM pg_cast UNION ALL
    SELECT oid FROM pg_opclass UNION ALL SELECT oid FROM pg_opfamily) AS objects WHERE oid >= 16384")" = 0
ok 'the events are still there, in a plain table' test "$(sql -d one -c 'SELECT count(*) FROM s')" = 2
sql -d one -c 'DROP TABLE s' -c 'CREATE EXTENSION gundb'
ok 'CREATE EXTENSION again starts anew' until_true 5 has_workers one 1
for _ in {1..10}; do sql -d one -c 'DROP EXTENSION gundb' -c 'CREATE EXTENSION gundb'; done
ok 'an extension that is dropped and made again at once has a worker' until_true 15 has_workers one 1
sql -d postgres -c 'CREATE DATABASE two'
sql -d two -c BEGIN -c 'CREATE EXTENSION gundb' -c "PREPARE TRANSACTION 'made'"
cluster_restart live
sleep 1
sql -d two -c "COMMIT PREPARED 'made'"
ok 'CREATE EXTENSION in a prepared transaction starts a worker at COMMIT PREPARED' until_true 5 has_workers two 1
state_of() { [[ $(sql -d two -c "SELECT state FROM gundb.peer_status") == "$1" ]]; }
sql -d one -c "SELECT gundb.grant_peer('postgres')" >/dev/null
sql -d two -c BEGIN -c "SELECT gundb.add_peer('one', 'postgres://postgres@127.0.0.1:$PGPORT/one')" -c "PREPARE TRANSACTION 'peer'" \
    -c "COMMIT PREPARED 'peer'" >/dev/null
ok 'a peer that was added in a prepared transaction is dialled' until_true 10 state_of connected
sql -d two -c BEGIN -c "SELECT gundb.pause_peer('one')" -c "PREPARE TRANSACTION 'open'" >/dev/null
ended=$(sql -d two -c "SELECT now() FROM pg_stat_activity WHERE CASE WHEN datname = 'two' AND backend_type LIKE 'gundb worker%' THEN pg_terminate_backend(pid, 5000) END")
is_dialled_again() { [[ $(sql -d two -c "SELECT last_contact > '$ended' AND state = 'connected' FROM gundb.peer_status") == t ]]; }
ok 'a transaction that stays prepared does not hold up the worker' until_true 15 is_dialled_again
sql -d two -c "ROLLBACK PREPARED 'open'"
sql -d two -c BEGIN -c "SELECT gundb.pause_peer('one')" -c "PREPARE TRANSACTION 'pause'" -c "COMMIT PREPARED 'pause'" >/dev/null
ok 'one that was paused so is not' until_true 5 bash -c '
    [[ $(psql -X -qAt -d postgres -c "SELECT count(*) FROM pg_stat_activity WHERE datname = '"'one'"' AND backend_type = '"'client backend'"'") == 0 ]]'
sql -d one -c "SELECT gundb.create_stream('far')" -c "DO \$\$ BEGIN FOR i IN 1..300 LOOP INSERT INTO far (type) SELECT 'a' FROM generate_series(1, 200); COMMIT; END LOOP; END \$\$" >/dev/null
# Without a brake, catching up can be over before the worker has first reported on it.
sql -d two -c "SELECT gundb.create_stream('far')" \
    -c "CREATE FUNCTION brake() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.02); RETURN NULL; END'" \
    -c 'CREATE TRIGGER brake AFTER INSERT ON far FOR EACH ROW WHEN (NEW.seq % 200 = 0) EXECUTE FUNCTION brake()' \
    -c 'ALTER TABLE far ENABLE ALWAYS TRIGGER brake' >/dev/null
sql -d two -c "SELECT gundb.resume_peer('one')" >/dev/null
catches_up() { [[ $(sql -d two -c "SELECT to_receive BETWEEN 1 AND 60010 FROM gundb.peer_status") == t ]]; }
ok 'a site that catches up shows what is left' until_true 20 catches_up
ok 'a fast shutdown takes at most 5 s' within 5000 cluster_stop live
cluster_start full "$version" fsync=off max_worker_processes=2
cluster_use full
sql -d postgres -c 'CREATE EXTENSION gundb' -c "SELECT gundb.create_stream('s')" -c "INSERT INTO s (type) VALUES ('a')" >/dev/null
ok 'where no worker slot is free, appends go on and health says it' bash -c '
    [[ $(psql -X -qAt -d postgres -c "SELECT status FROM gundb.health WHERE \"check\" = '"'worker'"'") == WARNING ]]'
ok 'and the log says it once, with what to do' bash -c '
    sleep 3; [[ $(grep -c "no background worker slot is free" "$1") == 1 ]] && grep -q "Increase max_worker_processes" "$1"' - "$(cluster_log full)"
cluster_stop full

if ((version >= 17)); then
    cluster_start notify "$version" fsync=off max_notify_queue_pages=64
    cluster_use notify
    sql -d postgres -c 'CREATE EXTENSION gundb' -c "SELECT gundb.create_stream('s')" >/dev/null
    until_true 5 has_workers postgres 1
    pid=$(sql -d postgres -c "SELECT pid FROM pg_stat_activity WHERE backend_type = 'gundb worker'")
    sql -d postgres -c 'LISTEN filler' -c BEGIN -c 'SELECT pg_sleep(600)' >/dev/null 2>&1 &
    is_asleep() { [[ $(sql -d postgres -c "SELECT count(*) FROM pg_stat_activity WHERE query ~ '^SELECT pg_sleep'") == 1 ]]; }
    until_true 5 is_asleep
    for _ in {1..100}; do sql -d postgres -c "SELECT pg_notify('filler', repeat('x', 7900))" >/dev/null 2>&1 || break; done
    sql -d postgres -c "INSERT INTO s (type) VALUES ('a')"
    sleep 2
    ok 'where the NOTIFY queue is full, the worker goes on' test \
        "$(sql -d postgres -c "SELECT pid FROM pg_stat_activity WHERE backend_type = 'gundb worker'")" = "$pid"
    ok 'and the log says it once' test "$(grep -c 'gundb: the NOTIFY queue is full' "$(cluster_log notify)")" = 1
    ok 'who listens is told once it has room' bash -c '
        { echo "LISTEN gundb_s; SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query ~ '"'^SELECT pg_sleep'"';"
          for i in {1..20}; do echo "SELECT pg_sleep(0.5);"; done; } | psql -X -q -d postgres | grep -q "notification \"gundb_s\""'
    cluster_stop notify
fi

# --- Upgrades ---------------------------------------------------------------------------------------------------------

current=$(sed -nE "s/^default_version = '(.*)'/\1/p" gundb.control)
cluster_start upgrade "$version" fsync=off
cluster_use upgrade
# Describes the extension's members with their definitions, comments and privileges.
members() {
    sql -d "$1" <<'END'
SELECT pg_describe_object(d.classid, d.objid, d.objsubid),
       coalesce(pg_get_functiondef(p.oid), pg_get_viewdef(c.oid),
                (SELECT string_agg(format('%s %s %s', a.attname, format_type(a.atttypid, a.atttypmod), a.attnotnull), ', ' ORDER BY a.attnum)
                   FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped)),
       obj_description(d.objid, d.classid::regclass::text), coalesce(p.proacl, c.relacl),
       (SELECT string_agg(pg_get_indexdef(i.indexrelid), E'\n' ORDER BY pg_get_indexdef(i.indexrelid))
          FROM pg_index i WHERE i.indrelid = c.oid)
  FROM pg_depend d
  LEFT JOIN pg_proc p ON d.classid = 'pg_proc'::regclass AND p.oid = d.objid AND p.prokind = 'f'
  LEFT JOIN pg_class c ON d.classid = 'pg_class'::regclass AND c.oid = d.objid
 WHERE d.refclassid = 'pg_extension'::regclass AND d.deptype = 'e'
 ORDER BY pg_describe_object(d.classid, d.objid, d.objsubid) COLLATE "C"
END
}
# Lists the functions, arguments and columns of a release that its program in tests/releases does not use. Queries the
# database in which that release is installed.
not_called() {
    sql -d "offered by $1" -v program="$(<"tests/releases/$1/program.sql")" <<'END'
WITH member AS (
    SELECT classid, objid FROM pg_depend d JOIN pg_extension e ON d.refobjid = e.oid AND e.extname = 'gundb' WHERE deptype = 'e'
), function AS (
    SELECT p.proname AS name, unnest(coalesce(nullif(p.proargnames[1:p.pronargs], '{}'), '{NULL}')) AS argument
      FROM pg_proc p JOIN member m ON m.classid = 'pg_proc'::regclass AND m.objid = p.oid
     WHERE p.prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype, 'internal'::regtype)
       AND NOT EXISTS (SELECT FROM pg_type t WHERE p.oid IN (t.typinput, t.typoutput, t.typsend, t.typreceive))
       AND NOT EXISTS (SELECT FROM pg_amproc a WHERE a.amproc = p.oid)
       AND NOT EXISTS (SELECT FROM pg_aggregate a WHERE p.oid IN (a.aggtransfn, a.aggfinalfn, a.aggcombinefn, a.aggserialfn, a.aggdeserialfn))
       AND NOT EXISTS (SELECT FROM pg_operator o WHERE o.oprcode = p.oid AND p.proargnames IS NULL)
)
SELECT name, argument FROM function
 WHERE :'program' !~ ('\m' || name || '\(') OR argument <> '' AND :'program' !~ ('\m' || argument || '"? => ')
UNION
SELECT c.relname, a.attname FROM pg_class c JOIN member m ON m.classid = 'pg_class'::regclass AND m.objid = c.oid
  JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
 WHERE c.relkind = 'v' AND :'program' !~ ('\m' || a.attname || '\M[^;]* FROM [^;]*\mgundb\.' || c.relname || '\M')
END
}
# in_silence COMMAND...: prints the output of the command only if it fails.
in_silence() { "$@" >"$cluster_home/said" 2>&1 || { cat "$cluster_home/said"; return 1; }; }
runs_program() { sql -d "$1" -f "tests/releases/$2/program.sql" >/dev/null; }
# restore DATABASE RELEASE [VERSION]: loads the recorded dump, into this version of the extension or another one.
restore() {
    zcat "tests/releases/$2/dump.sql.gz" | sed "s/^\(CREATE EXTENSION .* WITH SCHEMA gundb\);/\1${3+ VERSION '$3'};/" |
        PGOPTIONS='-c client_min_messages=error' sql -d "$1" >/dev/null
}
# Compares the digests of a database with those that tests/releases/record.sh has recorded.
shows() {
    diff <(grep ^paris "tests/releases/$2/digests") <(sql -d "$1" <<'END'
SELECT 'paris moves ' || gundb.digest('moves');
SELECT 'paris audit ' || gundb.digest('audit');
SELECT 'paris stock ' || gundb.view_digest('stock');
SELECT 'paris counted ' || gundb.view_digest('counted');
END
    ) && test -z "$(sql -d "$1" -c "SELECT key, problem FROM gundb.check_view('stock')" -c "SELECT * FROM gundb.verify()")"
}
imports() {
    local file
    for file in tests/releases/"$2"/*.bundle; do
        install -m 644 "$file" "$cluster_home/bundle"
        sql -d "$1" -c "SELECT gundb.import_bundle(pg_read_binary_file('$cluster_home/bundle'))" >/dev/null || return
    done
    # The worker creates the streams' tables.
    until_true 20 holds_all "$1"
}
holds_all() { [[ $(sql -d "$1" -c "SELECT count(*) FROM gundb.pending") == 0 ]]; }
edge_shows() {
    tar -C "$cluster_home" -xzf "tests/releases/$1/edge.tar.gz"
    local store=$cluster_home/edge
    diff <(grep ^boat "tests/releases/$1/digests") <(
        printf 'boat moves %s\n' "$(target/debug/gundb --store "$store" digest moves)"
        printf 'boat stock %s\n' "$(target/debug/gundb --store "$store" view digest stock)"
    ) && in_silence target/debug/gundb --store "$store" append moves Moved --key k1 &&
        in_silence target/debug/gundb --store "$store" view check stock
}

sql -d postgres -c 'CREATE DATABASE fresh'
sql -d fresh -c 'CREATE EXTENSION gundb'
fresh=$(members fresh)
for packed in tests/releases/gundb--*.sql.gz; do
    script=$cluster_home/$(basename "$packed" .gz)
    zcat "$packed" >"$script"
    release=${script##*--}
    release=${release%.sql}
    if [[ $release == "$current" ]]; then
        ok "the install script of release $release is as it was released" bash -c 'cmp <(cat sql/[0-9]*.sql) "$1"' - "$script"
        continue
    fi
    install -m 644 "$script" "$("$(cluster_tree "$version")"/bin/pg_config --sharedir)/extension/"
    old="from $release"
    sql -d postgres -c "CREATE DATABASE \"$old\"" -c "CREATE DATABASE \"offered by $release\""
    sql -d "offered by $release" -c "CREATE EXTENSION gundb VERSION '$release'"
    sql -d "$old" -c "CREATE EXTENSION gundb VERSION '$release'" -c "SELECT gundb.create_stream('s')" >/dev/null
    secret=$(sql -d "$old" -c "SELECT gundb.add_peer('tokyo', 'postgres://peer@127.0.0.1:1/shop')" \
        -c "SELECT gundb.set_peer_secret('tokyo', 'open sesame')" 2>/dev/null && echo '{encrypted/tokyo}' || true)
    # Other sessions upgrade the extension and create a view. This session must notice both.
    seen=$(sql -d "$old" <<END
INSERT INTO s (type, key) VALUES ('Before', 'a');
SELECT count(*) FROM gundb.read();
\! psql -X -q -d '$old' -c 'ALTER EXTENSION gundb UPDATE'
\! psql -X -q -A -t -d '$old' -c "SELECT gundb.create_view('v', 's', '{\"n\": {\"fold\": \"count\"}}')"
INSERT INTO s (type, key) VALUES ('After', 'a');
SELECT count(*) FROM gundb.read();
SELECT n FROM v;
END
    )
    ok "release $release appends with this library, upgrades, and folds in a session that was there before" \
        test "$seen" = $'1\nv\n2\n2'
    ok "release $release, upgraded, has the passwords of its peers encrypted in a user mapping" \
        test "$(sql -d "$old" -c "SELECT nullif(ARRAY(SELECT split_part(o, '=', 1) FROM unnest(umoptions) o WHERE o NOT LIKE '%site/%'), '{}') AS umoptions FROM pg_user_mappings WHERE srvname = 'gundb_peers'")" = "${secret//$'\n'/}"
    ok "release $release, upgraded, has what a fresh installation has" \
        diff <(echo "$fresh") <(members "$old")
    records=tests/releases/$release
    [[ -d $records ]] || continue
    ok "the program written for $release calls all that it offered" test -z "$(not_called "$release")"
    ok "it runs in a new database" runs_program fresh "$release"
    ok "and in one that was upgraded" runs_program "$old" "$release"
    ok "the command line that was written for $release runs" in_silence "tests/releases/$release/program.sh" target/debug/gundb
    sql -d postgres -c "CREATE DATABASE \"dump of $release\"" -c "CREATE DATABASE \"data of $release\""
    ok "a dump of $release is restored into this version" restore "dump of $release" "$release"
    ok "and shows what it showed there" shows "dump of $release" "$release"
    restore "data of $release" "$release" "$release"
    ok "the data of $release is upgraded" sql -d "data of $release" -c 'ALTER EXTENSION gundb UPDATE'
    ok "and shows what it showed before" shows "data of $release" "$release"
    if zgrep -q 'gundb\.track(' "$records/dump.sql.gz"; then
        ok "its tracked table goes on, and can be shared" test "$(sql -d "data of $release" -c 'SET client_min_messages = error' \
            -c 'UPDATE product SET price = 30' -c "SELECT gundb.track_table('product')" -c 'SELECT begun_at FROM gundb.tracked_table' \
            -c "SELECT \"row\"->>'price' FROM gundb.view_history('product', '1')" | xargs)" = 'tracked.product paris 40.00 35.00 30.00'
    fi
    ok "bundles of $release are taken here" imports fresh "$release"
    ok "the edge store of $release opens, and shows what it showed" edge_shows "$release"
done
# After REINDEX CONCURRENTLY of the view states, a release before 0.3.0 may have lost events.
for name in untouched reindexed; do
    sql -d postgres -c "CREATE DATABASE $name"
    sql -d "$name" -c "CREATE EXTENSION gundb VERSION '0.2.0'" -c "SELECT gundb.create_stream('s')" \
        -c "SELECT gundb.create_view('v', 's', '{\"n\": {\"fold\": \"count\"}}')" >/dev/null
done
sql -d reindexed -c 'REINDEX TABLE CONCURRENTLY gundb.view_state'
rebuild="SELECT status, message ~ 'public.v\.$' FROM gundb.health WHERE \"check\" = 'rebuild'"
for name in untouched reindexed; do sql -d "$name" -c 'ALTER EXTENSION gundb UPDATE'; done
ok 'after the upgrade health names the views that may lack events' test "$(sql -d reindexed -c "$rebuild")" = 'WARNING|t'
ok 'until they are rebuilt' test "$(sql -d reindexed -c "SELECT gundb.rebuild_view('v')" -c "$rebuild")" = $'0\nOK|f'
ok 'and names none where nothing was reindexed' test "$(sql -d untouched -c "$rebuild")" = 'OK|f'

# --- Dumps of tracked tables ------------------------------------------------------------------------------------------

for name in shop restored alone; do sql -d postgres -c "CREATE DATABASE $name"; done
sql -d shop >/dev/null <<'END'
CREATE EXTENSION gundb;
CREATE TABLE product (id integer PRIMARY KEY, price integer);
INSERT INTO product VALUES (1, 40), (2, 90);
SELECT gundb.track_table('product');
ALTER TABLE product RENAME price TO cents;
UPDATE product SET cents = 35 WHERE id = 1;
END
pg_dump -d shop | sql -d restored >/dev/null
sql -d restored -c 'UPDATE product SET cents = cents + 1'
ok 'a restored tracked table goes on with its history' test \
    "$(sql -d restored -c "SELECT \"row\"->>'cents' FROM gundb.view_history('product', '1')")" = $'40\n35\n36'
sql -d alone -c 'CREATE EXTENSION gundb'
pg_dump -d shop --table product | sql -d alone >/dev/null
error=$(sql -d alone -c 'UPDATE product SET cents = 1' 2>&1 || true)
ok 'one that was restored without its stream says so' grep -q 'stream "product" of tracked table public.product does not exist' <<<"$error"
ok 'and so does health' grep -q 'lacks its stream product' <<<"$(sql -d alone -c 'SELECT message FROM gundb.table_problems()')"
sql -d alone -c "$(sed -n 's/^HINT:  Begin a new history: //p' <<<"$error")" -c 'UPDATE product SET cents = 1' >/dev/null
ok 'and begins a new history by the command in the hint' test \
    "$(sql -d alone -c "SELECT \"row\"->>'cents' FROM gundb.view_history('product', '1')")" = $'35\n1'

# --- Orders to forget, from before an upgrade -------------------------------------------------------------------------

# The other server has more databases than workers.
cluster_start orders "$version" fsync=off
cluster_use orders
# An extension before 0.3.3 stores an order to forget like any other event.
for name in ordering holding; do sql -d postgres -c "CREATE DATABASE $name"; done
bundle=$(sql -d ordering <<'END' | tail -n 1
CREATE EXTENSION gundb;
SELECT gundb.create_stream('s');
INSERT INTO s (type, key, data) VALUES ('Got', 'ann', '{"name": "Ann"}'), ('Got', 'bob', '{"name": "Bob"}');
SELECT gundb.forget('s', 'ann');
SELECT gundb.export_bundle();
END
)
sql -d holding -c "CREATE EXTENSION gundb VERSION '0.2.0'" -c "SELECT gundb.create_stream('s')" \
    -c "SELECT gundb.create_view('v', 's', '{\"name\": {\"fold\": \"lww\", \"value\": \"name\"}}')" \
    -c "SELECT gundb.import_bundle('$bundle')" >/dev/null
has_names() { [[ $(sql -d holding -c 'SELECT name FROM v ORDER BY 1' -c "SELECT count(*) FROM s WHERE data ? 'name'" | xargs) == "$1" ]]; }
ok 'release 0.2.0 holds an order to forget, and shows the events' has_names 'Ann Bob 2'
sql -d holding -c 'ALTER EXTENSION gundb UPDATE'
ok 'after the upgrade it carries the order out' until_true 30 has_names 'Bob 1'

# --- Default privileges -----------------------------------------------------------------------------------------------

cluster_start defaults "$version" fsync=off max_worker_processes=16
cluster_use defaults
sql -d postgres -c 'CREATE ROLE app' -c 'CREATE ROLE clerk'
# privileges DATABASE: lists what the role app may do with gundb's objects.
privileges() {
    sql -d "$1" <<'END' | sort
SELECT oid::regprocedure FROM pg_proc WHERE oid >= 16384 AND has_function_privilege('app', oid, 'EXECUTE');
SELECT typname FROM pg_type WHERE typnamespace = 'gundb'::regnamespace AND has_type_privilege('app', oid, 'USAGE');
SELECT relname, p FROM pg_class, unnest('{SELECT,INSERT,UPDATE,DELETE,TRIGGER}'::text[]) p
 WHERE relnamespace = 'gundb'::regnamespace AND has_table_privilege('app', oid, p);
SELECT has_schema_privilege('app', 'gundb', 'USAGE'), has_schema_privilege('app', 'gundb', 'CREATE');
END
}
# set_defaults DATABASE plain|lavish|hardened|withdrawn
set_defaults() {
    case $2 in
        lavish) printf 'ALTER DEFAULT PRIVILEGES GRANT ALL ON %s TO app;' TABLES SEQUENCES FUNCTIONS SCHEMAS ;;
        withdrawn) printf 'ALTER DEFAULT PRIVILEGES REVOKE ALL ON %s FROM app;' TABLES SEQUENCES FUNCTIONS SCHEMAS ;;
        hardened) printf 'ALTER DEFAULT PRIVILEGES REVOKE ALL ON %s FROM PUBLIC;' FUNCTIONS TYPES ;;
    esac | sql -d "$1"
}
# install_under DATABASE DEFAULTS VERSION
install_under() {
    sql -d postgres -c "CREATE DATABASE $1"
    set_defaults "$1" "$2"
    sql -d "$1" -c "CREATE EXTENSION gundb VERSION '$3'" -c "SELECT gundb.create_stream('s')" >/dev/null
}
update() { sql -d "$1" -c 'ALTER EXTENSION gundb UPDATE' 2>&1; }
install_under plain plain "$current"
for defaults in hardened lavish; do
    install_under "$defaults" "$defaults" "$current"
    ok "$defaults default privileges change nothing" diff <(privileges plain) <(privileges "$defaults")
    install_under "old_$defaults" "$defaults" 0.4.0
    sql -d "old_$defaults" -c "SELECT gundb.grant_admin('clerk')" -c 'GRANT SELECT ON gundb.peer TO clerk' >/dev/null
    # The library of 0.4.0 left the defaults on this table too.
    [[ $defaults != lavish ]] || sql -d old_lavish -c 'GRANT ALL ON gundb.definition TO app'
    before=$(privileges "old_$defaults")
    said=$(update "old_$defaults")
    ok 'and the update undoes what they did to 0.4.0' diff <(privileges plain) <(privileges "old_$defaults")
    sql -d postgres -c "CREATE DATABASE restored_$defaults"
    pg_dump "old_$defaults" | sql -d "restored_$defaults" >/dev/null
    ok 'also in a dump' diff <(privileges plain) <(privileges "restored_$defaults")
    ok "it keeps an administrator's grants, also for dumps" \
        test "$(pg_dump -s "old_$defaults" | grep -cE '^GRANT .* gundb\.(peer|create_stream)\b.* TO clerk')" = 2
done
sed -n 's/^DETAIL:  To give all of it back: //p' <<<"$said" | sql -d old_lavish
ok 'the statements that it prints give everything back' test -z "$(comm -23 <(echo "$before") <(privileges old_lavish))"
install_under withdrawn lavish 0.4.0
set_defaults withdrawn withdrawn
update withdrawn >/dev/null
ok 'it finds defaults that were withdrawn since' diff <(privileges plain) <(privileges withdrawn)
install_under later plain 0.4.0
sql -d later -c "SELECT gundb.grant_admin('app')" -c 'GRANT SELECT ON gundb.peer TO app' >/dev/null
set_defaults later lavish
ok 'and revokes nothing for defaults that came after the installation' test -z "$(update later)"

echo "$version: $passed passed, $failed failed"
exit $((failed > 0))
