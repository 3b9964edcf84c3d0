#!/usr/bin/env bash
# Tests the lifecycle of the extension on one version of PostgreSQL: loading, the worker, upgrades.
#
#   lifecycle.sh VERSION [PART ...]
#
# The parts are the files in tests/lifecycle, and the default is all of them. No part depends on another. Run them after
# changes to loading, the launcher or worker, the ProcessUtility hook, or anything in sql/.
#
# Each check prints a line. Its time is counted from the end of the previous check, so it includes the set-up:
#
#   PASS [   1.234s] lifecycle 15: NAME
set -euo pipefail
cd "$(dirname "$0")/.."

version=$1
shift
(($#)) || set -- loading worker upgrades commands data dumps privileges
current=$(sed -nE "s/^default_version = '(.*)'/\1/p" gundb.control)
cluster_in_memory=1
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
# shellcheck source=tests/result.sh
source tests/result.sh
unset RUST_BACKTRACE
shopt -s nullglob

passed=0 failed=0
report() { result "$1" "lifecycle $version: $2"; }
trap 'report FAIL "the set-up in ${BASH_SOURCE[0]}, line $LINENO"' ERR
# ok NAME COMMAND...: a check that passes if the command succeeds.
ok() {
    local name=$1
    shift
    if "$@"; then
        passed=$((passed + 1))
        report PASS "$name"
    else
        failed=$((failed + 1))
        report FAIL "$name"
    fi
}
sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$@"; }
# until_true SECONDS COMMAND...: retries until the command succeeds.
until_true() {
    local end_us=$((${EPOCHREALTIME/[^0-9]/} + $1 * 1000000))
    shift
    until "$@"; do
        ((${EPOCHREALTIME/[^0-9]/} < end_us)) || return 1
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
update_extension() { sql -d "$1" -c 'ALTER EXTENSION gundb UPDATE'; }
# in_silence COMMAND...: prints the output of the command only if it fails.
in_silence() { "$@" >"$cluster_home/said" 2>&1 || { cat "$cluster_home/said"; return 1; }; }
# returns DATABASE QUERY TEXT: succeeds if the query returns this text.
returns() { [[ $(sql -d "$1" -c "$2") == "$3" ]]; }

# start NAME [SETTING=VALUE ...]: starts a new server, and lets client programs use it.
start() {
    cluster_start "$1" "$version" --like blank "${@:2}"
    cluster_use "$1"
}
# finish NAME: stops a server, and frees its space.
finish() {
    cluster_stop "$1" immediate
    rm -r "${cluster_home:?}/$1"
}
# Lets CREATE EXTENSION install each earlier release.
offer_releases() {
    local directory release
    directory=$("$(cluster_tree "$version")"/bin/pg_config --sharedir)/extension
    for release in "${releases[@]}"; do
        # Parts may run at the same time, so none may see half a file.
        zcat "tests/releases/gundb--$release.sql.gz" | install -m 644 /dev/stdin "$directory/$release.$$"
        mv "$directory/$release.$$" "$directory/gundb--$release.sql"
    done
}

# The earlier releases, and those of them whose programs and data are recorded.
releases=() recorded=()
for script in tests/releases/gundb--*.sql.gz; do
    release=$(basename "${script##*--}" .sql.gz)
    [[ $release != "$current" ]] || continue
    releases+=("$release")
    [[ ! -d tests/releases/$release ]] || recorded+=("$release")
done

cluster_start blank "$version" shared_preload_libraries= fsync=off
cluster_stop blank
for part; do
    # shellcheck source=/dev/null
    source "tests/lifecycle/$part.sh"
done

echo "$version: $passed passed, $failed failed"
exit $((failed > 0))
