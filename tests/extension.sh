#!/usr/bin/env bash
# Builds the extension for one PostgreSQL and installs it there:
#
#   extension.sh build|install|uninstall PG_CONFIG dev|release|test [ARGUMENT OF CARGO ...]
#   extension.sh scripts DIRECTORY        writes only the SQL scripts, for inspection
#
# `test` is the dev profile with the dependencies that the tests use, so these are compiled once. The other profiles
# have only the features that are shipped.
#
# The install script gundb--VERSION.sql is the concatenation of sql/[0-9]*.sql in numeric order. In an upgrade script,
# sql/gundb--A--B.sql, the line "-- include FILE" is replaced by such a file, and "-- replace FILE" by a file whose
# functions and views exist already. A name after FILE selects one of them with its comment. DESTDIR is supported for
# packagers.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022

die() { printf '%s\n' "$@" >&2; exit 1; }

extension_version=$(sed -nE "s/^default_version = '(.*)'/\1/p" gundb.control)

# Writes the install script and the upgrade scripts to a directory.
write_scripts() {
    cat sql/[0-9]*.sql | install -m 644 /dev/stdin "$1/gundb--$extension_version.sql"
    local upgrade
    for upgrade in sql/gundb--*--*.sql; do
        awk '$1 == "--" && ($2 == "include" || $2 == "replace") {
                 is_selected = !$4
                 while ((getline line <("sql/" $3)) > 0) {
                     if ($4 && line ~ /^(CREATE|ALTER|COMMENT|SELECT|DO|--) /) is_selected = line ~ " (FUNCTION|VIEW) gundb[.]" $4 "[( ]"
                     if ($2 == "replace") if (line ~ /^CREATE (FUNCTION|VIEW)/) sub(/^CREATE/, "CREATE OR REPLACE", line)
                     if (is_selected) print line
                 }
                 close("sql/" $3)
                 next
             } { print }' \
            "$upgrade" | install -m 644 /dev/stdin "$1/${upgrade##*/}"
    done
}

if [[ $1 == scripts ]]; then
    write_scripts "$2"
    exit
fi

action=$1 profile=$3 cargo_arguments=("${@:4}")
pg_config=$(command -v "$2" || true)
[[ -n $pg_config ]] || die "$2 is not there. Debian has it in postgresql-server-dev-NN; PG_CONFIG=… says where it is."

version=$("$pg_config" --version | sed -E 's/^PostgreSQL ([0-9]+).*/\1/')
[[ $version =~ ^1[5-8]$ ]] || die "gundb builds for PostgreSQL 15 to 18; $pg_config is of $("$pg_config" --version | head -n 1)."
library=${DESTDIR-}$("$pg_config" --pkglibdir)/gundb.so
scripts=${DESTDIR-}$("$pg_config" --sharedir)/extension

# cargo rebuilds the bindings if pg_config changes, so the private trees and the system's PostgreSQL have separate
# target directories.
case $pg_config in
    target/pg/* | "$PWD"/target/pg/*) target_dir=$PWD/target/pg$version ;;
    *) target_dir=$PWD/target/install/pg$version ;;
esac
target_dir=${GUNDB_TARGET_DIR:-$target_dir}
built=$target_dir/${profile/dev/debug}/libgundb.so

# Prints the path of a pg_config for pgrx. That refuses a server whose compiler flags it does not know, and conda-forge's
# have one that only affects optimisation. A wrapper hides it.
pg_config_for_pgrx() {
    local path wrapper=$target_dir/pg_config text
    path=$(realpath -s "$pg_config")
    if [[ $("$path" --cflags) == *' -ftree-vectorize'* ]]; then
        printf -v text '#!/usr/bin/env bash\nset -o pipefail\n%q "$@" | sed "s/ -ftree-vectorize//g"' "$path"
        [[ -e $wrapper && $(<"$wrapper") == "$text" ]] || install -D -m 755 /dev/stdin "$wrapper" <<<"$text"
        path=$(realpath -s "$wrapper")
    fi
    echo "$path"
}

# Builds in the tests' target directory. There cargo has one file for the library, and would build it anew whenever the
# version of PostgreSQL changes. So each version keeps a copy, which is good until a source changes.
build_with_tests() {
    mkdir -p "${built%/*}"
    exec 9>target/extension.lock
    flock 9
    local sources=(Cargo.toml Cargo.lock src proto crates/*/Cargo.toml crates/*/build.rs crates/*/src "target/pg/$version/origin")
    [[ ! -e $built || $(find "${sources[@]}" -newer "$built" -print -quit) ]] || return 0
    touch "$built.begun"
    # The example is there for the reason that the Makefile gives at PROGRAM.
    PGRX_PG_CONFIG_PATH=$(pg_config_for_pgrx) cargo build --workspace --lib --example stamp_cost \
        --no-default-features --features "gundb/pg$version,gundb-node/cli"
    cp target/debug/libgundb.so "$built"
    touch --reference "$built.begun" "$built"
}

build() {
    if [[ $profile == test ]]; then
        build_with_tests
        return
    fi
    if ! command -v cargo >/dev/null; then
        # In `make build && sudo make install`, root usually has no cargo.
        [[ -e $built ]] || die "cargo is not in PATH, and there is no build to install: please run make build first."
        return
    fi
    [[ -e $built ]] || echo "Building gundb for PostgreSQL $version ($profile); README.md says how long the first time takes."
    PGRX_PG_CONFIG_PATH=$(pg_config_for_pgrx) CARGO_TARGET_DIR=$target_dir \
        cargo build -p gundb --profile "$profile" --no-default-features --features "gundb/pg$version" "${cargo_arguments[@]}"
}

remove() {
    rm -f "$library" "$scripts"/gundb.control "$scripts"/gundb--*.sql
}

case $action in
    build)
        build
        ;;
    install)
        build
        remove
        install -D -m 755 "$built" "$library"
        install -D -m 644 -t "$scripts" gundb.control
        write_scripts "$scripts"
        echo "Installed gundb $extension_version ($profile) for PostgreSQL $version: $library"
        ;;
    uninstall)
        remove
        ;;
    *)
        die "unknown action: $action"
        ;;
esac
