#!/usr/bin/env bash
# Builds the last release from git, once, and prints its directory. RELEASE=0.2.0 names an earlier one.
#
# The last release is the newest directory in tests/releases, and its build stays in target/previous.
set -euo pipefail
cd "$(dirname "$0")/.."

release=${RELEASE:-$(find tests/releases -mindepth 1 -maxdepth 1 -type d -printf '%f\n' | sort -V | tail -n 1)}
source=$PWD/target/previous/$release
if [[ ! -x $source/target/debug/gundb ]]; then
    echo "building gundb $release in ${source#"$PWD/"}; this takes some minutes"
    rm -rf "$source"
    mkdir -p "$source"
    git archive "$(<"tests/releases/$release/commit")" | tar -x -C "$source"
    make -C "$source" --no-print-directory extension-15
    (cd "$source" && cargo build -p gundb-node)
fi >&2
echo "$source"
