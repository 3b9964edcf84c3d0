#!/usr/bin/env bash
# Checks that each tests/main.rs names all files and folders of tests beside it. Cargo would leave out the others.
set -euo pipefail
cd "$(dirname "$0")/../.."
shopt -s nullglob

status=0
for main in crates/*/tests/main.rs tests/clusters/tests/main.rs; do
    for file in "${main%/*}"/*.rs "${main%/*}"/*/mod.rs; do
        module=$(basename "${file%/mod.rs}" .rs)
        [[ $module == main ]] || grep -qx "mod $module;" "$main" || { echo "$main lacks: mod $module;"; status=1; }
    done
done
exit "$status"
