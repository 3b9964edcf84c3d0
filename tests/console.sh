#!/usr/bin/env bash
# Drives the console in Chromium, over an edge store and over PostgreSQL 15 and 18. Arguments are passed to pytest.
#
#   GUNDB_SCREENSHOTS=DIRECTORY   takes pictures of all pages instead of running the tests
set -euo pipefail
cd "$(dirname "$0")/.."

tests/setup.sh browser
venv=target/venv-console
if ! cmp -s tests/console/requirements.txt "$venv/requirements.txt"; then
    [[ -x $venv/bin/python ]] || python3 -m venv "$venv"
    "$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-deps -r tests/console/requirements.txt
    cp tests/console/requirements.txt "$venv"
fi

cluster_in_memory=1
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
for version in 15 18; do
    cluster_start "pg$version" "$version" max_worker_processes=16
    cluster_use "pg$version"
    export "GUNDB_PORT_$version=$PGPORT"
done
export GUNDB_BINARY=${GUNDB_BINARY-$PWD/target/debug/gundb}
[[ -z ${GUNDB_SCREENSHOTS-} ]] || set -- -o python_files=screenshots.py "$@"
PYTHONDONTWRITEBYTECODE=1 "$venv/bin/python" -m pytest -q -p no:cacheprovider tests/console "$@"
