#!/usr/bin/env bash
# Tests the installed Python package, clients/python, on sites of a temporary PostgreSQL 15. Arguments are passed to
# pytest.
#
# Invariants: everything is installed into target/venv-python, with the versions in
# clients/python/tests/requirements.txt. Later runs only install the package itself.
set -euo pipefail
cd "$(dirname "$0")/.."

package=clients/python
venv=target/venv-python
tests/python-environment.sh
exec 8>target/venv-python.lock
flock 8 # two runs may start together
"$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-deps --no-build-isolation --no-index --force-reinstall "./$package"
exec 8>&-

cluster_in_memory=1
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
cluster_start python 15 fsync=off synchronous_commit=off max_connections=50 max_worker_processes=16
cluster_use python
cluster_template
export GUNDB_TEST_DSN="postgresql+psycopg://postgres@127.0.0.1:$PGPORT"

status=0
PYTHONDONTWRITEBYTECODE=1 "$venv/bin/python" -m pytest -p no:cacheprovider -c "$package/pyproject.toml" --rootdir "$package" "$package/tests" "$@" || status=$?
! grep 'terminated by signal\|PANIC' "$(cluster_log python)" || { echo "the server crashed"; status=1; }
exit "$status"
