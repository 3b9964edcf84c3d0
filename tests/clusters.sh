#!/usr/bin/env bash
# Runs the tests that start their own servers: the crate tests/clusters, with the private PostgreSQL trees in GUNDB_PG15
# and GUNDB_PG18 (programs in bin/, gundb installed). Arguments select tests by name.
set -euo pipefail
cd "$(dirname "$0")/.."

# shellcheck source=tests/cluster.sh
source tests/cluster.sh
GUNDB_PG15=$(cluster_tree 15)
GUNDB_PG18=$(cluster_tree 18)
GUNDB_TEMPLATES=$cluster_home/templates
cluster_as_server mkdir "$GUNDB_TEMPLATES"
export GUNDB_PG15 GUNDB_PG18 GUNDB_TEMPLATES
if command -v cargo-nextest >/dev/null; then
    # Servers and clients mostly wait for each other, so run 1.5 tests per core.
    # shellcheck disable=SC2086 # several words
    cargo nextest run ${GUNDB_PACKAGES:--p gundb-clusters} -E 'package(gundb-clusters)' --no-fail-fast --test-threads "$((($(nproc) * 3 + 1) / 2))" "$@"
else
    cargo test -p gundb-clusters --no-fail-fast -- "$@"
fi
