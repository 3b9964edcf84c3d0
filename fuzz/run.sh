#!/usr/bin/env bash
# Runs all fuzz targets, or only the given ones, for FUZZ_SECONDS each (default 60). They start from the golden files,
# fuzz/seeds and the findings of earlier runs. A crash fails the run and leaves its input in fuzz/artifacts/TARGET.
set -euo pipefail
cd "$(dirname "$0")/.."

if ! cargo fuzz --version >/dev/null 2>&1; then
    echo "skipped: the targets of fuzz/ need cargo-fuzz (cargo install cargo-fuzz --locked)"
    exit
fi
# Allows the stable compiler to instrument the code.
export RUSTC_BOOTSTRAP=1
targets=("$@")
((${#targets[@]})) || mapfile -t targets < <(basename -s .rs fuzz/src/targets/*.rs | grep -vx mod)
for target in "${targets[@]}"; do
    mkdir -p "fuzz/corpus/$target" "fuzz/artifacts/$target"
    cp crates/core/tests/golden/* "fuzz/corpus/$target"
    [[ ! -d fuzz/seeds/$target ]] || cp "fuzz/seeds/$target"/* "fuzz/corpus/$target"
    # Core forbids unsafe code, and runs many times faster without the address sanitizer. Overflow panics.
    GUNDB_FUZZ_TARGET=$target cargo fuzz run --sanitizer none --features libfuzzer fuzz "fuzz/corpus/$target" -- \
        -max_total_time="${FUZZ_SECONDS:-60}" -timeout=20 -artifact_prefix="fuzz/artifacts/$target/" \
        -dict=fuzz/words.dict -print_final_stats=1
done
