#!/usr/bin/env bash
# Runs the tests of the crates, which need no PostgreSQL. Arguments select tests by name. Without any, the simulator's
# planted faults are left to `make test-long`.
set -euo pipefail
cd "$(dirname "$0")/.."

(($#)) || set -- -- --skip planted_fault_is_caught
exec tests/nextest.sh -E 'not package(gundb-clusters)' "$@"
