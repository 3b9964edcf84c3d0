#!/usr/bin/env bash
# pgbench at two sites, beside pglogical, logical replication and a plain server. `make bench NAME=tpcb` builds a
# release and calls this.
#
#   tpcb.sh [tpcb] [whole]
set -euo pipefail
cd "$(dirname "$0")/.."

(($#)) || set -- tpcb whole
exec tests/load.sh --full "$@"
