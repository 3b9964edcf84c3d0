# shellcheck shell=bash
# shellcheck disable=SC2154 # tests/lifecycle.sh sets these variables
# Upgrades from each release, and its SQL program. A part of tests/lifecycle.sh.
#
# tests/releases has the install scripts of releases. Each must upgrade to the same objects as a new installation.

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
# not_called DATABASE RELEASE: lists the functions, arguments and columns of a release that its program in tests/releases
# does not use. The database must have that release installed.
not_called() {
    sql -d "$1" -v program="$(<"tests/releases/$2/program.sql")" <<'END'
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
runs_program() { sql -d "$1" -f "tests/releases/$2/program.sql" >/dev/null; }

released=tests/releases/gundb--$current.sql.gz
if [[ -e $released ]]; then
    ok "the install script of release $current is as it was released" cmp <(cat sql/[0-9]*.sql) <(zcat "$released")
fi

offer_releases
start upgrade max_worker_processes=16
sql -d postgres -c 'CREATE DATABASE fresh'
sql -d fresh -c 'CREATE EXTENSION gundb'
fresh=$(members fresh)
for release in "${releases[@]}"; do
    old="from $release"
    sql -d postgres -c "CREATE DATABASE \"$old\""
    sql -d "$old" -c "CREATE EXTENSION gundb VERSION '$release'"
    if [[ -d tests/releases/$release ]]; then
        missing=$(not_called "$old" "$release")
        ok "the program of $release calls all that it offered" diff /dev/null <(printf %s "$missing")
    fi
    sql -d "$old" -c "SELECT gundb.create_stream('s')" >/dev/null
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
    if [[ -d tests/releases/$release ]]; then
        ok "the program of $release runs in a new database" runs_program fresh "$release"
        ok "the program of $release runs in a database that was upgraded" runs_program "$old" "$release"
    fi
    sql -d postgres -c "DROP DATABASE \"$old\""

    sql -d postgres -c 'CREATE DATABASE emptied'
    ok "this library drops a stream and resets a site of $release" sql -d emptied -o /dev/null \
        -c "CREATE EXTENSION gundb VERSION '$release'" -c "SELECT gundb.create_stream('gone')" \
        -c "INSERT INTO gone (type) VALUES ('A')" -c "SELECT gundb.drop_stream('gone')" -c 'SELECT gundb.reset()'
    sql -d postgres -c 'DROP DATABASE emptied'
done

# After REINDEX CONCURRENTLY of the view states, a release before 0.3.0 may have lost events.
for name in untouched reindexed; do
    sql -d postgres -c "CREATE DATABASE $name"
    sql -d "$name" -c "CREATE EXTENSION gundb VERSION '0.2.0'" -c "SELECT gundb.create_stream('s')" \
        -c "SELECT gundb.create_view('v', 's', '{\"n\": {\"fold\": \"count\"}}')" >/dev/null
done
sql -d reindexed -c 'REINDEX TABLE CONCURRENTLY gundb.view_state'
rebuild="SELECT status, message ~ 'public.v\.$' FROM gundb.health WHERE \"check\" = 'rebuild'"
for name in untouched reindexed; do in_silence update_extension "$name"; done
ok 'after the upgrade from 0.2.0, health names the views that may lack events' test "$(sql -d reindexed -c "$rebuild")" = 'WARNING|t'
ok 'health no longer names a view of 0.2.0 that is rebuilt' test "$(sql -d reindexed -c "SELECT gundb.rebuild_view('v')" -c "$rebuild")" = $'0\nOK|f'
ok 'health names no view of 0.2.0 where nothing was reindexed' test "$(sql -d untouched -c "$rebuild")" = 'OK|f'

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
in_silence update_extension holding
ok 'release 0.2.0, upgraded, carries the order out' until_true 30 has_names 'Bob 1'

# An update locks gundb's tables in another order than the worker does.
workers="SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'gundb worker' AND datname = 'updating'"
sql -d postgres -c 'CREATE DATABASE updating' -c 'CREATE ROLE clerk'
sql -d updating -c "CREATE EXTENSION gundb VERSION '${releases[-1]}'"
until_true 30 returns postgres "$workers AND wait_event = 'Extension'" 1
worker=$(sql -d postgres -c "${workers/count(\*)/pid}")
sql -d updating -c 'SET ROLE clerk' -c 'ALTER EXTENSION gundb UPDATE' 2>/dev/null || true
ok 'a role that may not update the extension does not stop the worker' returns postgres "$workers AND pid = $worker" 1
exec {session}> >(sql -d updating)
echo 'BEGIN; ALTER EXTENSION gundb UPDATE;' >&"$session"
ok 'no worker runs during an update' until_true 30 returns postgres "$workers" 0
echo 'COMMIT;' >&"$session"
exec {session}>&-
ok 'the worker comes back after an update' until_true 30 returns postgres "$workers" 1
finish upgrade
