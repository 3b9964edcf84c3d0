#!/usr/bin/env bash
# Runs Rust tests with nextest, which gets the arguments. tests/setup.sh installs it if the machine has none.
set -euo pipefail
cd "$(dirname "$0")/.."

PATH+=:$PWD/target/venv/bin
# All packages, as in the Makefile, so that nothing is compiled twice. Many tests wait for servers, daemons or timers,
# so two run on each core.
exec cargo nextest run --workspace --no-fail-fast --test-threads "$(($(nproc) * 2))" "$@"
