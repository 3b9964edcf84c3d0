#!/usr/bin/env bash
# Runs the tests that start their own servers: the crate tests/clusters, with the private PostgreSQL trees in GUNDB_PG15
# and GUNDB_PG18 (programs in bin/, gundb installed). Arguments select tests by name. Without any, the long tests that
# are listed below are left out, unless NEXTEST_PROFILE is long.
set -euo pipefail
cd "$(dirname "$0")/.."

tests/setup.sh server
# The long runs need more room.
[[ ${NEXTEST_PROFILE-} == long ]] || cluster_in_memory=1
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
GUNDB_PG15=$(cluster_tree 15)
GUNDB_PG18=$(cluster_tree 18)
GUNDB_TEMPLATES=$cluster_home/templates
cluster_as_server mkdir "$GUNDB_TEMPLATES"
export GUNDB_PG15 GUNDB_PG18 GUNDB_TEMPLATES GUNDB_HOMES=$cluster_under
# The selection of the Makefile, so that nothing is compiled twice.
export GUNDB_PACKAGES=--workspace

long=(
    # Large sizes.
    a_thousand_streams ten_thousand_savepoints more_streams_than_the_lock_table clock_with_a_million_entries
    however_small_they_are_stored independent_of_the_event_count in_no_file_of_ten_sites ten_sites_in_a_ring
    # The test that a ring and a mesh of three sites get too.
    a_chain_of_three_survives a_star_of_three_survives
    # Tests of the checker of histories.
    every_history_with_a_planted_fault measure_history_length
)
skipped=()
if [[ $# == 0 && ${NEXTEST_PROFILE-} != long ]]; then
    for name in "${long[@]}"; do skipped+=(--skip "$name"); done
fi

make --no-print-directory --silent program
if command -v cargo-nextest >/dev/null; then
    # Servers and clients mostly wait for each other, so run two tests per core.
    cargo nextest run $GUNDB_PACKAGES --test clusters --no-fail-fast --test-threads "$(($(nproc) * 2))" \
        "$@" ${skipped:+--} "${skipped[@]}"
else
    cargo test $GUNDB_PACKAGES --test clusters --no-fail-fast -- "$@" "${skipped[@]}"
fi
