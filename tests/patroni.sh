#!/usr/bin/env bash
# Runs tests/failover: a hub under Patroni fails over while it, a shop and a device write.
#
#   patroni.sh ROUNDS    each round is a switchover and a kill, in synchronous mode and again with gundb.standby_slots
set -euo pipefail
cd "$(dirname "$0")/.."

tests/python-environment.sh
# shellcheck source=tests/cluster.sh
source tests/cluster.sh

cluster_start template 15
cluster_stop template
# The servers' user may be unable to read the project.
cp -r target/patroni "$cluster_home/patroni"

PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=tests target/venv-python/bin/python -m failover \
    --home "$cluster_home" --program "${GUNDB_BINARY-target/debug/gundb}" "$@"
