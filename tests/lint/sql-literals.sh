#!/usr/bin/env bash
# Checks that no SQL of ours has a backslash in a plain literal, whose meaning depends on standard_conforming_strings.
set -euo pipefail
cd "$(dirname "$0")/../.."

# In Rust a backslash is doubled, and '\\' alone is a character.
found=$(grep -rnE "[ (,]'([^' ]+\\\\{2}|\\\\{2}[^'])" src crates/node/src/site crates/transport/src/postgres || true)
found+=$(grep -nE "(^|[ (,])'[^']*\\\\" sql/[0-9]*.sql || true)
[[ -z $found ]] || { printf "%s\nWrite E'...' instead.\n" "$found"; exit 1; }
