#!/usr/bin/env bash
# Runs the SQL regression tests and isolation specs on one version of PostgreSQL:
#
#   regress.sh VERSION [NAME ...]            compares the output with the expected output
#   regress.sh VERSION --accept [NAME ...]   accepts the output as expected, and shows the changes
#
# tests/sql/NAME.sql is run by psql, and tests/isolation/specs/NAME.spec by PostgreSQL's isolationtester, once at each
# isolation level. The expected output is in expected/NAME.out, in NAME.LEVEL.out if a level differs from READ
# COMMITTED, and in either with -VERSION before .out if a version of PostgreSQL differs. Each test has a new database
# with the extension. The clients are those of PostgreSQL 15, or of the tree GUNDB_CLIENTS, so only the server affects
# the output. If a server crashes, the run fails even if all outputs match.
set -euo pipefail
cd "$(dirname "$0")/.."

version=$1
shift
accept=
if [[ ${1-} == --accept ]]; then
    accept=1
    shift
fi

for name; do
    [[ -e tests/sql/$name.sql || -e tests/isolation/specs/$name.spec ]] || { echo "There is no test named $name." >&2; exit 1; }
done

# shellcheck source=tests/cluster.sh
source tests/cluster.sh

results=$PWD/target/regress/$version
rm -rf "$results"
mkdir -p "$results"/{sql,isolation}
cluster_start "pg$version" "$version" fsync=off max_prepared_transactions=10 log_checkpoints=off
cluster_use "pg$version"
clients=$(cluster_tree "${GUNDB_CLIENTS-15}")
pgxs=$("$clients/bin/pg_config" --pgxs)
PATH=$clients/bin:${pgxs%/makefiles/*}/test/isolation:$PATH
export PGTZ=UTC PGDATESTYLE=ISO PGAPPNAME=regress LC_ALL=C.UTF-8
unset RUST_BACKTRACE

# run KIND NAME LEVEL: runs a test and prints its output.
run() {
    case $1 in
        sql) (cd tests/sql && timeout 600 psql -X -a -q <"$2.sql") ;;
        isolation)
            PGOPTIONS="-c default_transaction_isolation=${3//-/\\ }" timeout 600 isolationtester "dbname=$PGDATABASE" \
                <"tests/isolation/specs/$2.spec"
            ;;
    esac
}

# candidates KIND NAME LEVEL: lists the files that may contain the expected output. The first one that exists counts.
candidates() {
    local stem=tests/$1/expected/$2 major=${version%-installed}
    printf '%s\n' "$stem.$3-$major.out" "$stem.$3.out" "$stem-$major.out" "$stem.out"
}

expected() {
    local candidate
    for candidate in $(candidates "$@"); do
        [[ ! -e $candidate ]] || break
    done
    echo "$candidate"
}

# accept RESULT KIND NAME LEVEL: accepts a result as expected. It gets its own file only if it differs from the next
# more general one. (The others are compared with 15 and READ COMMITTED.)
accept() {
    local result=$1 own=tests/$2/expected/$3 want
    shift
    [[ $3 == read-committed ]] || own+=.$3
    [[ $version == 15 ]] || own+=-$version
    want=$(expected "$@")
    diff -uN "$want" "$result" && return
    rm -f "$own.out"
    cmp -s "$(expected "$@")" "$result" || cp "$result" "$own.out"
}

passed=0 failed=()
check() {
    local level=$3 title=$1/$2 result want start_us=${EPOCHREALTIME/[^0-9]/} outcome=ok
    [[ $level == read-committed ]] || title+=.$level
    result=$results/$title.out
    want=$(expected "$@")
    export PGDATABASE=${title/\//_}
    psql -X -q -d postgres -c "CREATE DATABASE \"$PGDATABASE\""
    psql -X -q -c 'CREATE EXTENSION gundb'
    run "$@" >"$result" 2>&1 || outcome='FAILED (the client)'
    # After a crash, the server needs a moment to recover.
    timeout 60 bash -c 'until pg_isready -q -d postgres; do sleep 0.1; done'
    psql -X -q -d postgres -c "DROP DATABASE \"$PGDATABASE\"" || outcome='FAILED (its database could not be dropped)'
    if [[ $accept && $outcome == ok ]]; then
        accept "$result" "$@"
    elif ! diff -u "$want" "$result" >"$result.diff" 2>&1; then
        outcome=FAILED
    fi
    printf '%6d ms  %s: %s  %s\n' $(((${EPOCHREALTIME/[^0-9]/} - start_us) / 1000)) "$version" "$title" "$outcome"
    if [[ $outcome == ok ]]; then
        passed=$((passed + 1))
    else
        failed+=("$title")
        head -n 100 "$result.diff" 2>/dev/null || true
    fi
}

wanted() { [[ $# == 1 || " ${*:2} " == *" $1 "* ]]; }
for file in tests/sql/*.sql tests/isolation/specs/*.spec; do
    [[ -e $file ]] || continue
    name=$(basename "${file%.*}")
    wanted "$name" "$@" || continue
    case $file in
        tests/sql/*) check sql "$name" read-committed ;;
        # If two SERIALIZABLE sessions define one type, sometimes one of them gets 40001.
        */define-event.spec) for level in read-committed repeatable-read; do check isolation "$name" "$level"; done ;;
        *) for level in read-committed repeatable-read serializable; do check isolation "$name" "$level"; done ;;
    esac
done

cp "$(cluster_log "pg$version")" "$results/server.log"
if grep -E -A1 'was terminated by signal|PANIC|TRAP:' "$results/server.log"; then
    failed+=('the server crashed')
fi
if ((${#failed[@]})); then
    echo "--- the end of the server's log, $results/server.log ---"
    tail -n 30 "$results/server.log"
    printf 'failed: %s\n' "${failed[@]}"
fi
echo "$version: $passed passed, ${#failed[@]} failed"
((${#failed[@]} == 0))
