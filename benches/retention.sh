#!/usr/bin/env bash
# Retention: the size of sites over a simulated year, joining a table at its cut, and appends meanwhile.
# `make bench NAME=retention` builds releases and calls this. Arguments choose among year, join, appends and edge.
#
#   BENCH_SCALE=1    share of the full numbers of events and rows; at 1 it takes hours
set -euo pipefail
cd "$(dirname "$0")/.."

tests/python-environment.sh
# shellcheck source=tests/cluster.sh
source tests/cluster.sh

# The server and the device share a clock that can be put forward.
cc -O2 -shared -fPIC tests/clusters/src/machine.c -o "$cluster_home/machine.so"
export GUNDB_MACHINE=$cluster_home/machine
head -c 24 /dev/zero >"$GUNDB_MACHINE"
chmod a+rw "$GUNDB_MACHINE"
cluster_start sites 15 shared_buffers=4GB max_wal_size=16GB checkpoint_timeout=1d autovacuum=off max_worker_processes=16
cluster_stop sites
cluster_use sites
cluster_as_server env LD_PRELOAD="$cluster_home/machine.so" "$(command -v pg_ctl)" start --wait --pgdata="$PGHOST/data" \
    --log="$(cluster_log sites)" --options="-p $PGPORT" >/dev/null
PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=tests target/venv-python/bin/python benches/retention.py \
    "$cluster_home" "${GUNDB_BINARY-target/binary/gundb}" "$@"
