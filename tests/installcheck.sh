#!/usr/bin/env bash
# Runs the SQL tests and isolation specs on the gundb that is installed in a PostgreSQL:
#
#   installcheck.sh PG_CONFIG [NAME ...]
#
# Unlike the installcheck of PGXS, this uses no running server: the tests need gundb preloaded, and create roles. It
# starts a temporary server from the same installation. It builds and installs nothing.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022

die() { printf '%s\n' "$@" >&2; exit 1; }

pg_config=$(command -v "$1") || die "$1 is not there. PG_CONFIG=… says where it is."
shift
major=$("$pg_config" --version | sed -E 's/^PostgreSQL ([0-9]+).*/\1/')
library=$("$pg_config" --pkglibdir)/gundb.so
[[ -e $library ]] || die "$library is not there: please run make install first."

names=("$@")
if ((${#names[@]} == 0)); then
    skipped=()
    for file in tests/sql/*.sql tests/isolation/specs/*.spec; do
        name=$(basename "${file%.*}")
        if grep -qE 'include/apply\.sql|gundb_test_' "$file" && ! grep -q gundb_test_apply "$library"; then
            skipped+=("$name")
        else
            names+=("$name")
        fi
    done
    ((${#skipped[@]} == 0)) || echo "skipped, since a release build has no functions for tests: ${skipped[*]}"
fi

readonly tree=$major-installed
mkdir -p "target/pg/$tree"
ln -sfn "$("$pg_config" --bindir)" "target/pg/$tree/bin"
GUNDB_CLIENTS=$tree exec tests/regress.sh "$tree" "${names[@]}"
