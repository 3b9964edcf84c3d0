#!/usr/bin/env bash
# Checks that each tests/main.rs names all files and folders of tests beside it. Cargo would leave out the others.
# Also checks that the tests of tests/clusters/quick.txt exist.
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
while read -r test _; do
    file=tests/clusters/tests/${test%::*}
    file=${file//:://}
    grep -qs "fn ${test##*::}(" "$file.rs" "$file/mod.rs" || { echo "tests/clusters/quick.txt names an unknown test: $test"; status=1; }
done < <(grep '^[a-z]' tests/clusters/quick.txt)
exit "$status"
