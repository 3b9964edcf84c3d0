#!/usr/bin/env bash
# Runs tests/load on temporary servers: bad lines, busy rows, old rows, many tables. --help lists the scenarios.
#
#   load.sh [SCENARIO ...]          small, as a test: fails if a count misses its target
#   load.sh --full [SCENARIO ...]   at full size, with times and rivals; needs a release build
#
#   MAJOR=18   runs on that PostgreSQL instead of 15
set -euo pipefail
cd "$(dirname "$0")/.."

tests/python-environment.sh
[[ ${1-} == --full ]] || cluster_in_memory=1
# shellcheck source=tests/cluster.sh
source tests/cluster.sh

# Each scenario starts copies of this server.
cluster_start template "${MAJOR-15}" fsync=off full_page_writes=off shared_buffers=256MB max_wal_size=8GB \
    checkpoint_timeout=1h max_worker_processes=16
cluster_stop template

PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=tests target/venv-python/bin/python -m load \
    --home "$cluster_home" --program "${GUNDB_BINARY-target/debug/gundb}" "$@"
