#!/usr/bin/env bash
# Runs the commands of the documents in order, and compares their output with the documents.
#
#   docs.sh [FILE ...]            checks all documents, or these
#   docs.sh --accept [FILE ...]   writes the actual output into the documents; review the difference afterwards
#   docs.sh --show FILE ...       prints each block and its output
#
# Each document gets new servers, one per site, and its own working directory, which for a document in examples/
# contains copies of its files. tests/docs.py parses and runs the documents, and docs/internals/contributing.md describes how they
# specify what to run where. docs/reference.md is generated from the catalog by tests/reference.sql, and with it
# docs/reference-internal.md. This script also checks that every function has a comment and a topic, and that each
# document is a chapter of docs/SUMMARY.md. tests/manual.py generates docs/README.md, and checks paths, citations and terms.
#
# GUNDB_BINARY is the path of the program gundb; the default is target/debug/gundb.
set -euo pipefail
cd "$(dirname "$0")/.."

mode=()
if [[ ${1-} == --accept || ${1-} == --show ]]; then
    mode=("$1")
    shift
fi
all=(README.md CHANGELOG.md SECURITY.md docs/*.md docs/*/*.md examples/*/*.md)
documents=("$@")
((${#documents[@]})) || documents=("${all[@]}")

cluster_in_memory=1
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
# shellcheck source=tests/result.sh
source tests/result.sh

binary=$(realpath "${GUNDB_BINARY-target/debug/gundb}")
[[ -x $binary ]] || { echo "$binary is not there: cargo build -p gundb-node" >&2; exit 1; }
PATH=$(dirname "$binary"):$PATH

failed=0 ran=0
at() { (cluster_use "$1" && shift && psql -X -q -v ON_ERROR_STOP=1 "$@" >/dev/null); }

# like VERSION: creates the templates of all servers. like-server-VERSION has an empty database shop, and in
# like-site-VERSION it also has the extension.
like() {
    cluster_start "like-server-$1" "$1" log_checkpoints=off
    at "like-server-$1" -c 'CREATE DATABASE shop'
    cluster_stop "like-server-$1"
    cluster_start "like-site-$1" "$1" --like "like-server-$1"
    at "like-site-$1" -d shop -c 'CREATE EXTENSION gundb'
    cluster_stop "like-site-$1"
}
like 15

# tells FILE: checks that a document contains each word of the standard input, which has one per line.
tells() {
    local word failed=0
    while read -r word; do
        grep -qFw -- "$word" "$1" || { echo "$1 does not tell of $word"; failed=1; }
    done
    return "$failed"
}

# reference: checks that both pages of the reference match the catalog, that every object has a comment and a topic, and
# that the other documents list all settings, health checks, errors and commands.
reference() {
    local problems=$cluster_home/problems page
    cluster_start catalog 15 --like like-site-15
    (cluster_use catalog && psql -X -q -At -v ON_ERROR_STOP=1 -v problems="$problems" -d shop -f tests/reference.sql \
        -v first_page="$cluster_home/reference.md" -v second_page="$cluster_home/reference-internal.md") || return
    (cluster_use catalog && psql -X -q -At -d shop -c "SELECT name FROM pg_settings WHERE name LIKE 'gundb.%'") | tells docs/settings.md || return
    (cluster_use catalog && psql -X -q -At -d shop -c "SELECT format('\`%s\`', gundb.health_checks())") | tells docs/troubleshooting.md || return
    cluster_stop catalog immediate
    grep -rhoE 'GD0[0-9]{2}' src crates/*/src sql | sort -u | tells docs/errors.md || return
    "$binary" --help | sed '/^Options:/,$d' | grep -oP '^  \K[a-z-]+' | tells docs/edge.md || return
    { "$binary" --help && "$binary" run --help; } | grep -oE 'GUNDB_[A-Z]+' | sort -u | tells docs/edge.md || return
    [[ ! -s $problems ]] || { cat "$problems"; return 1; }
    for page in reference.md reference-internal.md; do
        [[ ${mode-} != --accept ]] || cp "$cluster_home/$page" docs/
        diff -u "docs/$page" "$cluster_home/$page" ||
            { echo "docs/$page is not what the catalog says: make accept-docs TESTS=docs/reference.md"; return 1; }
    done
}

# begin KIND NAME VERSION [SETTING=VALUE ...]: starts a server of this kind.
begin() {
    [[ -d $cluster_home/like-$1-$3 ]] || like "$3" || return
    cluster_start "$2" "$3" --like "like-$1-$3" "${@:4}" || return
    [[ $1 != site ]] || at "$2" -d shop -c "SELECT gundb.set_site_name('$2')"
}

[[ ${mode-} == --show ]] || python3 tests/manual.py "${mode[@]}" "${documents[@]}" || failed=1
python3 tests/docs.py check "${documents[@]}" || failed=1
python3 tests/book.py missing "${all[@]}" || failed=1

for document in "${documents[@]}"; do
    run_mode=("${mode[@]}")
    if [[ $document == docs/reference.md ]]; then
        reference || failed=1
        # The expected output is that of tests/reference-examples.sql, so it cannot be accepted in the page.
        [[ ${mode-} != --accept ]] || run_mode=()
    fi
    python3 tests/docs.py sites "$document" >"$cluster_home/sites"
    [[ -s $cluster_home/sites ]] || continue
    outcome=PASS names=()
    result_begin
    while read -r -a server; do
        begin "${server[@]}" </dev/null
        names+=("${server[1]}")
    done <"$cluster_home/sites"
    python3 tests/docs.py run "$document" "$cluster_home" "${run_mode[@]}" || outcome=FAIL
    for name in "${names[@]}"; do
        ! grep 'terminated by signal\|PANIC' "$(cluster_log "$name")" || { echo "$document: the server $name crashed"; outcome=FAIL; }
        cluster_stop "$name" immediate
        rm -rf "${cluster_home:?}/$name"
    done
    ran=$((ran + 1))
    result "$outcome" "$document"
    [[ $outcome == PASS ]] || failed=1
done

echo "$ran documents in $SECONDS seconds"
exit "$failed"
