#!/usr/bin/env bash
# Runs the test suites of other projects twice, on plain tables and with all tables tracked, and prints a table.
#
#   applications.sh [NAME ...]   django-guardian, wagtail, mailman; by default all
#
# Fails if a test fails, or if a table differs from its events after a test. The projects come from
# PyPI, in the versions of tests/applications/requirements.txt. They and their logs stay in target/applications.
set -euo pipefail
cd "$(dirname "$0")/.."

names=("$@")
((${#names[@]})) || names=(django-guardian wagtail mailman)
here=$PWD/tests/applications home=$PWD/target/applications
python=$home/venv/bin/python
pip() { "$python" -m pip --quiet --disable-pip-version-check "$@"; }

if ! cmp -s "$here/requirements.txt" "$home/requirements.txt"; then
    echo "applications: installing into $home"
    rm -rf "$home"
    python3 -m venv "$home/venv"
    pip install --no-deps --no-compile -r "$here/requirements.txt"
    # These run from their source distributions. Wagtail's wheel has its tests.
    for name in django-guardian mailman; do
        pip download --no-deps --no-binary "$name" --constraint "$here/requirements.txt" --dest "$home/$name" "$name"
        tar -xf "$home/$name"/*.tar.gz -C "$home/$name" --strip-components 1
    done
    mkdir "$home/wagtail"
    cp "$here/requirements.txt" "$home"
fi
pip install --no-deps --no-build-isolation --no-index --force-reinstall ./clients/python

# shellcheck source=tests/cluster.sh
source tests/cluster.sh
cluster_start applications 15 fsync=off synchronous_commit=off jit=off
cluster_use applications

# suite NAME MODE: runs suite.py in the project's directory, on the database NAME-MODE.
suite() {
    local log=$home/$1/$2.log started=$SECONDS
    (cd "$home/$1" && PGDATABASE=$1-$2 TMPDIR=$cluster_home "$python" "$here/suite.py" "$1" "$2") >"$log" 2>&1 ||
        { tail -n 30 "$log"; return 1; }
    echo "$1, $2: $((SECONDS - started)) s"
}

for name in "${names[@]}"; do
    [[ -d $home/$name ]] || { echo "unknown application $name" >&2; exit 2; }
    createdb "$name-schema"
    # Wagtail's migrations take minutes, so their result is kept.
    schema=$home/$name/schema.sql
    if [[ -e $schema ]]; then
        psql -X -q -v ON_ERROR_STOP=1 --single-transaction -d "$name-schema" -f "$schema" >/dev/null
    else
        suite "$name" schema
        pg_dump -f "$schema.part" "$name-schema"
        mv "$schema.part" "$schema"
    fi
    for mode in plain tracked; do
        createdb --template "$name-schema" "$name-$mode"
        [[ $mode == plain ]] || psql -X -q -d "$name-$mode" -c 'CREATE EXTENSION gundb'
        suite "$name" "$mode"
    done
done
! grep 'terminated by signal\|PANIC' "$(cluster_log applications)" || { echo "the server crashed"; exit 1; }
"$python" "$here/report.py" "$home" "${names[@]}"
