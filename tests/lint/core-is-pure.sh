#!/usr/bin/env bash
# Checks that the crates core, trust, replication and site can be tested anywhere: no database, no I/O, no ambient
# time or randomness, no unsafe code. Checks their dependencies and their own source, without comments.
set -euo pipefail
cd "$(dirname "$0")/../.."

# Direct dependencies that core may use. Before you add a crate, check that it is pure, small and maintained. (prost:
# sites exchange protobuf, so that other programs can read it. zstd: works only in memory; written in C, and widely
# fuzzed. ring: its random numbers are not used.)
readonly allowed='blake3 curve25519-dalek data-encoding ed25519-dalek gundb-core gundb-replication gundb-site gundb-trust
    jiff jsonschema num-bigint prost regex ring serde serde_json sqlparser stacker strsim thiserror time uuid zeroize zstd'
# Crates that must not be indirect dependencies either.
readonly forbidden='async-std chrono hyper libpq-sys mio pgrx pgrx-pg-sys postgres rand reqwest rustls
    socket2 tempfile tokio tokio-postgres ureq'
# Code with side effects. Comments are ignored.
readonly effects='\bunsafe\b|\bpgrx\b|\btokio\b|\bstd::(fs|net|env|process|thread|io)\b|\bSystemTime\b|\bInstant\b|\bthread_rng\b|\bSystemRandom\b|\bnow_v7\b|\bnew_v[147]\b|\bprintln!|\beprintln!'

status=0
complain() {
    printf '%s\n' "$@"
    status=1
}

names() { cargo tree -p gundb-core -p gundb-trust -p gundb-replication -p gundb-site -e normal --prefix none --format '{p}' "$@" | cut -d' ' -f1 | sort -u; }

for crate in $(names --depth 1); do
    [[ " ${allowed//[[:space:]]/ } " == *" $crate "* ]] || complain "core depends on $crate, which is not on the list of $0"
done
for crate in $(names); do
    [[ " ${forbidden//[[:space:]]/ } " != *" $crate "* ]] || complain "core depends on $crate:" \
        "$(cargo tree -p gundb-core -p gundb-trust -p gundb-replication -p gundb-site -e normal -i "$crate" --prefix indent 2>/dev/null)"
done

found=$(grep -rnE --include='*.rs' "$effects" crates/{core,trust,replication,site}/src | grep -vE '^[^:]+:[0-9]+:\s*//' || true)
[[ -z $found ]] || complain "core reaches outside itself:" "$found"
for root in crates/{core,trust,replication,site}/src/lib.rs; do
    grep -q '^#!\[forbid(unsafe_code)\]' "$root" || complain "$root does not forbid unsafe_code"
done

((status)) || echo "core, trust, replication and site are pure"
exit "$status"
