#!/usr/bin/env bash
# Tests the exchange between sites of the last release and those of this version. Arguments select tests, and
# RELEASE=0.2.0 an earlier release.
#
# Building a release takes too long for CI, which replays recorded messages instead (crates/node/tests/released.rs).
set -euo pipefail
cd "$(dirname "$0")/.."

source=$(tests/previous.sh)
release=${source##*/}
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
GUNDB_PG15=$(cluster_tree 15)
export GUNDB_PG15 GUNDB_PREVIOUS=$source/target
(($#)) || set -- mixed::
# Releases from 0.3.3 on have keys, and read forgotten events.
if printf '%s\n' 0.3.3 "$release" | sort --check=quiet --version-sort; then
    export GUNDB_PREVIOUS_HAS_KEYS=1
    set -- "$@" --skip forgotten_events
fi
# Releases from 0.4.0 on speak TLS, take part in cuts, and have views in SQL.
if printf '%s\n' 0.4.0 "$release" | sort --check=quiet --version-sort; then
    export GUNDB_PREVIOUS_HAS_TLS=1
    set -- "$@" --skip holds_up_cuts
else
    set -- "$@" --skip rows_of_a_query --skip gains_scopes
fi
# Releases from 0.5.0 on have scopes, and expressions in the queries of views.
if printf '%s\n' 0.5.0 "$release" | sort --check=quiet --version-sort; then
    export GUNDB_PREVIOUS_HAS_SCOPES=1 GUNDB_PREVIOUS_HAS_EXPRESSIONS=1
else
    set -- "$@" --skip change_scopes --skip between_scopes --skip follows_an_author --skip restored_sequence
fi
export GUNDB_PACKAGES=--workspace
cargo test $GUNDB_PACKAGES --test clusters -- --ignored "$@"
