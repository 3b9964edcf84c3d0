# shellcheck shell=bash
# Loading of the library. A part of tests/lifecycle.sh.

start plain shared_preload_libraries=pg_stat_statements
error=$(sql -d postgres -v VERBOSITY=verbose -c 'CREATE EXTENSION gundb' 2>&1 || true)
ok 'without preloading, CREATE EXTENSION fails with GD013' grep -q 'GD013' <<<"$error"
hint=$(sed -n 's/^HINT:  Run \(ALTER SYSTEM .*;\) and restart.*/\1/p' <<<"$error")
ok 'the hint is a command that keeps what is loaded, each name quoted apart' \
    test "$hint" = "ALTER SYSTEM SET shared_preload_libraries = 'pg_stat_statements', 'gundb';"
sql -d postgres -c "$hint"
cluster_restart plain
ok 'after the hinted command and a restart, CREATE EXTENSION succeeds' sql -d postgres -c 'CREATE EXTENSION gundb'
ok 'a database that is not in UTF8 is refused' bash -c '
    psql -X -q -d postgres -c "CREATE DATABASE latin ENCODING LATIN1 LOCALE \"C\" TEMPLATE template0" &&
    psql -X -q -d latin -c "CREATE EXTENSION gundb" 2>&1 | grep -q UTF8'
finish plain
