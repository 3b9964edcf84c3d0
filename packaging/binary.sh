#!/usr/bin/env bash
# Builds the program as it is shipped: target/binary/gundb. Arguments go to cargo.
set -euo pipefail
cd "$(dirname "$0")/.."

# Packed relocations save 0.6 MB. They need glibc 2.36, and on Debian 12 the linker has them only for x86-64.
flags=()
if [[ $(uname -m) == x86_64 ]] && libc=$(getconf GNU_LIBC_VERSION 2>/dev/null) &&
    printf '%s\n' 'glibc 2.36' "$libc" | sort --check=quiet --version-sort; then
    flags=(-C 'link-arg=-Wl,-z,pack-relative-relocs')
fi
# Rust's own linker, which it uses only for x86-64, can fold identical functions.
if [[ -x $(rustc --print sysroot)/lib/rustlib/x86_64-unknown-linux-gnu/bin/gcc-ld/ld.lld ]]; then
    flags+=(-C 'link-arg=-Wl,--icf=all')
fi
cargo rustc --profile binary -p gundb-node --bin gundb "$@" -- "${flags[@]}"
