# shellcheck shell=bash
# shellcheck disable=SC2154 # tests/lifecycle.sh sets these variables
# Programs for the command line and the services of each release. A part of tests/lifecycle.sh.

start commands
# The programs mostly wait for their timeouts, so they run together.
declare -A running
for release in "${recorded[@]}"; do
    if grep -q 'program.sh GUNDB URL' "tests/releases/$release/program.sh"; then
        sql -d postgres -c "CREATE DATABASE \"for_$release\""
        sql -d "for_$release" -c 'CREATE EXTENSION gundb'
    fi
    TMPDIR=$cluster_home "tests/releases/$release/program.sh" target/debug/gundb \
        "postgres://postgres@127.0.0.1:$PGPORT/for_$release" >"$cluster_home/said by $release" 2>&1 </dev/null &
    running[$release]=$!
done
has_run() { wait "${running[$1]}" || { cat "$cluster_home/said by $1"; return 1; }; }
for release in "${recorded[@]}"; do
    ok "the command line that was written for $release runs" has_run "$release"
    [[ -e tests/releases/$release/interfaces.gz ]] || continue
    ok "the routes, calls and problem codes of $release are still there" python3 tests/releases/interfaces.py "$release"
done
finish commands
