# shellcheck shell=bash
# shellcheck disable=SC2154 # tests/lifecycle.sh sets these variables
# The launcher and the workers: when they start, end and come back. A part of tests/lifecycle.sh.

workers() { sql -d postgres -c "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'gundb worker' AND datname = '$1'"; }
has_workers() { [[ $(workers "$1") == "$2" ]]; }
# is_asleep: succeeds if a session is in pg_sleep.
is_asleep() { returns postgres "SELECT count(*) FROM pg_stat_activity WHERE query ~ '^SELECT pg_sleep'" 1; }
wake_sleeper="SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity WHERE query ~ '^SELECT pg_sleep'"
# is_notified DATABASE STATEMENT SECONDS: succeeds if a session that listens to the stream s is notified that soon after the
# statement.
is_notified() {
    local heard=$cluster_home/heard
    : >"$heard"
    # psql looks for notifications only after a statement.
    poll() { echo 'SELECT 1;' && grep -q 'notification "gundb_s"' "$heard"; }
    { echo "LISTEN gundb_s; $2;" && until_true "$3" poll; } | psql -X -q -d "$1" >"$heard"
}

start live max_prepared_transactions=5
sql -d postgres -c 'CREATE DATABASE one'
ok 'no worker where there is no extension' has_workers one 0
sql -d one -c 'CREATE EXTENSION gundb'
ok 'CREATE EXTENSION starts a worker without a restart' until_true 5 has_workers one 1
sql -d one -c "SELECT gundb.create_stream('s')" -c "INSERT INTO s (type) VALUES ('a')" >/dev/null
ok 'an append is told by NOTIFY' is_notified one "INSERT INTO s (type) VALUES ('b')" 1
ok 'CREATE DATABASE … TEMPLATE succeeds within 5 s beside a live worker' \
    within 5000 sql -d postgres -c 'CREATE DATABASE copy TEMPLATE one'
ok 'the worker comes back after CREATE DATABASE … TEMPLATE' until_true 10 has_workers one 1
ok 'the copy goes on in a run of its own' bash -c '
    [[ $(psql -X -qAt -d copy -c "INSERT INTO s (type) VALUES ('"'c'"'); SELECT count(DISTINCT lane) FROM s") == 2 ]]'
ok 'the copy acts on CRDT values as another replica of the same site' bash -c '
    replica() { psql -X -qAt -d "$1" -c "SELECT gundb.replica()"; }
    one=$(replica one) copy=$(replica copy); [[ $one != "$copy" && ${one%/*} == "${copy%/*}" ]]'
ok 'the copy has a worker once it appends' until_true 10 has_workers copy 1
ok 'ALTER DATABASE … RENAME succeeds within 5 s' within 5000 sql -d postgres -c 'ALTER DATABASE copy RENAME TO copied'
ok 'DROP DATABASE succeeds within 5 s' within 5000 sql -d postgres -c 'DROP DATABASE copied'
sql -d one -c 'SELECT pg_sleep(600)' >/dev/null 2>&1 &
until_true 5 is_asleep
ok 'DROP DATABASE fails while a session uses the database' bash -c '! psql -X -q -d postgres -c "DROP DATABASE one" 2>/dev/null'
sql -d postgres -c "$wake_sleeper" >/dev/null
ok 'a failed DROP DATABASE lets the worker come back' until_true 10 has_workers one 1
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
ok 'the log does not speak of pg_cancel_backend' bash -c '! grep "canceling statement" "$1"' - "$(cluster_log live)"
pid=$(launcher)
terminate 'gundb launcher'
# These databases change while there is no launcher.
sql -d postgres -c 'CREATE DATABASE two' -c 'ALTER DATABASE two RENAME TO renamed'
sql -d renamed -c 'CREATE EXTENSION gundb'
ok 'a launcher that was terminated comes back' until_true 15 is_another_launcher "$pid"
ok 'a new launcher finds the worker that is there, and what was made meanwhile' until_true 10 has_workers renamed 1
# No event shows that a second worker fails to come. The launcher's first pause is a second.
sleep 2
ok 'no database has a second worker' test "$(workers one) $(workers renamed)" = '1 1'
ok 'DROP DATABASE succeeds within 5 s under a new launcher' within 5000 sql -d postgres -c 'DROP DATABASE renamed'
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
ok 'after DROP EXTENSION the events are in a plain table' test "$(sql -d one -c 'SELECT count(*) FROM s')" = 2
sql -d one -c 'DROP TABLE s' -c 'CREATE EXTENSION gundb'
ok 'CREATE EXTENSION again starts anew' until_true 5 has_workers one 1
for _ in {1..10}; do sql -d one -c 'DROP EXTENSION gundb' -c 'CREATE EXTENSION gundb'; done
ok 'an extension that is dropped and made again at once has a worker' until_true 15 has_workers one 1
sql -d postgres -c 'CREATE DATABASE two'
sql -d two -c BEGIN -c 'CREATE EXTENSION gundb' -c "PREPARE TRANSACTION 'made'"
cluster_restart live
# The launcher looks into each database first, and reports that nowhere.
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
ok 'a peer that was paused in a prepared transaction is not dialled' until_true 5 bash -c '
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
finish live

start full max_worker_processes=2
sql -d postgres -c 'CREATE EXTENSION gundb' -c "SELECT gundb.create_stream('s')" -c "INSERT INTO s (type) VALUES ('a')" >/dev/null
ok 'where no worker slot is free, appends go on and health says it' bash -c '
    [[ $(psql -X -qAt -d postgres -c "SELECT status FROM gundb.health WHERE \"check\" = '"'worker'"'") == WARNING ]]'
ok 'the log says once that no worker slot is free, with what to do' bash -c '
    sleep 3; [[ $(grep -c "no background worker slot is free" "$1") == 1 ]] && grep -q "Increase max_worker_processes" "$1"' - "$(cluster_log full)"
finish full

if ((version >= 17)); then
    start notify max_notify_queue_pages=64
    sql -d postgres -c 'CREATE EXTENSION gundb' -c "SELECT gundb.create_stream('s')" >/dev/null
    until_true 5 has_workers postgres 1
    pid=$(sql -d postgres -c "SELECT pid FROM pg_stat_activity WHERE backend_type = 'gundb worker'")
    sql -d postgres -c 'LISTEN filler' -c BEGIN -c 'SELECT pg_sleep(600)' >/dev/null 2>&1 &
    until_true 5 is_asleep
    for _ in {1..100}; do sql -d postgres -c "SELECT pg_notify('filler', repeat('x', 7900))" >/dev/null 2>&1 || break; done
    sql -d postgres -c "INSERT INTO s (type) VALUES ('a')"
    # The worker tries again twice a second.
    sleep 2
    ok 'where the NOTIFY queue is full, the worker goes on' test \
        "$(sql -d postgres -c "SELECT pid FROM pg_stat_activity WHERE backend_type = 'gundb worker'")" = "$pid"
    ok 'the log says once that the NOTIFY queue is full' test "$(grep -c 'gundb: the NOTIFY queue is full' "$(cluster_log notify)")" = 1
    ok 'a listener is notified once the queue has room' is_notified postgres "$wake_sleeper" 10
    finish notify
fi
