#!/usr/bin/env bash
# Runs the SQL regression tests and isolation specs on one version of PostgreSQL:
#
#   regress.sh VERSION [NAME ...]            compares the output with the expected output
#   regress.sh VERSION --accept [NAME ...]   accepts the output as expected, and shows the changes
#
# tests/sql/NAME.sql is run by psql, and tests/isolation/specs/NAME.spec by PostgreSQL's isolationtester, once at each
# isolation level. The expected output is in expected/NAME.out, in NAME.LEVEL.out if a level differs from READ
# COMMITTED, and in either with -VERSION before .out if a version of PostgreSQL differs. Each test has a new copy of a
# database with the extension. The clients are those of PostgreSQL 15, or of the tree GUNDB_CLIENTS, so only the server affects
# the output. If a server crashes, the run fails even if all outputs match.
#
#   JOBS=N          tests at a time, each on a server of its own, since roles are shared; by default one for each core
#   LEVELS='A B'    only these of read-committed, repeatable-read and serializable; without the first, only specs run
#   MEMCHECK=1      runs the servers under valgrind's memcheck, and fails if that reports anything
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

cluster_in_memory=1
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
# shellcheck source=tests/result.sh
source tests/result.sh

results=$PWD/target/regress/$version${MEMCHECK:+-memcheck}
rm -rf "$results"
mkdir -p "$results"/{sql,isolation}
clients=$(cluster_tree "${GUNDB_CLIENTS-15}")
pgxs=$("$clients/bin/pg_config" --pgxs)
# The jobs must not copy a tree at the same time.
cluster_tree "$version" >/dev/null
levels=${LEVELS:-read-committed repeatable-read serializable}
timeout_s=600
if [[ ${MEMCHECK-} ]]; then
    cluster_memcheck "$version"
    timeout_s=7200
fi
export PGTZ=UTC PGDATESTYLE=ISO PGAPPNAME=regress LC_ALL=C.UTF-8
unset RUST_BACKTRACE

# run KIND NAME LEVEL: runs a test and prints its output.
run() {
    case $1 in
        sql) (cd tests/sql && timeout "$timeout_s" psql -X -a -q <"$2.sql") ;;
        isolation)
            PGOPTIONS="-c default_transaction_isolation=${3//-/\\ }" timeout "$timeout_s" isolationtester "dbname=$PGDATABASE" \
                <"tests/isolation/specs/$2.spec"
            ;;
    esac
}

# candidates KIND NAME LEVEL: lists the files that may contain the expected output. The first one that exists counts.
candidates() {
    local stem=tests/$1/expected/$2 major=${version%%-*}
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

# check KIND NAME LEVEL: runs a test in a new database, and adds its title to the file passed or failed.
check() {
    local level=$3 title=$1/$2 result want outcome=ok
    result_begin
    [[ $level == read-committed ]] || title+=.$level
    result=$results/$title.out
    want=$(expected "$@")
    export PGDATABASE=${title/\//_}
    # check_loading() starts the worker, as it does in CREATE EXTENSION.
    psql -X -q -d postgres -c "CREATE DATABASE \"$PGDATABASE\" TEMPLATE with_gundb STRATEGY file_copy" \
        -c "\\connect \"$PGDATABASE\"" -c 'SELECT gundb.check_loading()' >/dev/null
    run "$@" >"$result" 2>&1 || outcome='the client failed'
    # After a crash, the server needs a moment to recover.
    timeout 60 bash -c 'until pg_isready -q -d postgres; do sleep 0.1; done'
    psql -X -q -d postgres -c "DROP DATABASE \"$PGDATABASE\"" || outcome='its database could not be dropped'
    if [[ $accept && $outcome == ok ]]; then
        accept "$result" "$@"
    elif ! diff -u "$want" "$result" >"$result.diff" 2>&1; then
        outcome='its output differs'
    fi
    if [[ $outcome == ok ]]; then
        result PASS "$version: $title"
        echo "$title" >>"$results/passed"
    else
        result FAIL "$version: $title  $outcome"
        echo "$title" >>"$results/failed"
        head -n 100 "$result.diff" 2>/dev/null || true
    fi
}

# job NUMBER FILE ...: starts a server, and runs those of the tests on it that no other job has taken.
job() {
    local server=pg$version-$1 file name level
    shift
    cluster_start "$server" "$version" fsync=off max_prepared_transactions=10 log_checkpoints=off
    cluster_use "$server"
    PATH=$clients/bin:${pgxs%/makefiles/*}/test/isolation:$PATH
    cluster_template
    for file; do
        mkdir "$cluster_home/taken-${file##*/}" 2>/dev/null || continue
        name=$(basename "${file%.*}")
        if [[ $file == *.sql ]]; then
            [[ $levels != *read-committed* ]] || check sql "$name" read-committed
            continue
        fi
        for level in $levels; do
            # If two SERIALIZABLE sessions define one type, sometimes one of them gets 40001.
            [[ $name/$level == define-event/serializable ]] || check isolation "$name" "$level"
        done
    done
    cat "$(cluster_log "$server")" >>"$results/server.log"
}

files=()
for file in tests/sql/*.sql tests/isolation/specs/*.spec; do
    name=${file##*/}
    [[ $# != 0 && " $* " != *" ${name%.*} "* ]] || files+=("$file")
done

touch "$results"/{passed,failed,server.log}
pids=()
for ((number = 1; number <= ${JOBS:-$(nproc)} && number <= ${#files[@]}; number++)); do
    job "$number" "${files[@]}" &
    pids+=($!)
done
for pid in "${pids[@]}"; do
    wait "$pid" || echo 'a job ended early' >>"$results/failed"
done

if grep -E -A1 'was terminated by signal|PANIC|TRAP:' "$results/server.log"; then
    echo 'a server crashed' >>"$results/failed"
fi
if grep -m10 -A12 'MEMCHECK:' "$results/server.log"; then
    echo 'memcheck has found errors' >>"$results/failed"
fi
if [[ -s $results/failed ]]; then
    echo "The servers' log is $results/server.log."
    sed 's/^/failed: /' "$results/failed"
fi
echo "$version: $(wc -l <"$results/passed") passed, $(wc -l <"$results/failed") failed"
[[ ! -s $results/failed ]]
