#!/usr/bin/env bash
# Runs the tests that start their own servers: the crate tests/clusters, with the private PostgreSQL trees in GUNDB_PG15
# and GUNDB_PG18 (programs in bin/, gundb installed). Arguments select tests by name. Without any, the long tests that
# are listed below are left out, unless NEXTEST_PROFILE is long.
#
#   TIER=quick   only the tests of tests/clusters/quick.txt, with PostgreSQL 15 alone
#   TIER=more    only the others
set -euo pipefail
cd "$(dirname "$0")/.."

tests/setup.sh server
# The long runs need more room.
[[ ${NEXTEST_PROFILE-} == long ]] || cluster_in_memory=1
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
GUNDB_PG15=$(cluster_tree 15)
unset GUNDB_PG18
if [[ ${TIER-} != quick ]]; then
    GUNDB_PG18=$(cluster_tree 18)
    export GUNDB_PG18
fi
GUNDB_TEMPLATES=$cluster_home/templates
cluster_as_server mkdir "$GUNDB_TEMPLATES"
export GUNDB_PG15 GUNDB_TEMPLATES GUNDB_HOMES=$cluster_under
# The selection of the Makefile, so that nothing is compiled twice.
export GUNDB_PACKAGES=--workspace

# listed MARK: prints a filter for the tests of the quick tier whose lines have this mark.
listed() { awk -v mark="$1" '/^[a-z]/ && $0 ~ mark { printf "test(=%s) or ", $1 } END { print "none()" }' tests/clusters/quick.txt; }

long=(
    # Large sizes.
    a_thousand_streams ten_thousand_savepoints more_streams_than_the_lock_table clock_with_a_million_entries
    however_small_they_are_stored independent_of_the_event_count in_no_file_of_ten_sites ten_sites_in_a_ring
    # The test that a ring and a mesh of three sites get too.
    a_chain_of_three_survives a_star_of_three_survives
    # Tests of the checker of histories.
    every_history_with_a_planted_fault measure_history_length
)
if [[ $# == 0 && ${NEXTEST_PROFILE-} != long ]]; then
    filter="not test(/$(IFS='|' && echo "${long[*]}")/)"
    case ${TIER-} in
        quick) filter=$(listed '') ;;
        more) filter+=" and (not ($(listed '')) or $(listed 'also 18'))" ;;
    esac
    set -- -E "$filter"
fi

make --silent program
tests/nextest.sh --test clusters "$@"
