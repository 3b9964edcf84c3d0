#!/usr/bin/env bash
# Fetches the headers of a PostgreSQL for this machine's architecture, and prints the path of a pg_config for them:
#
#   headers.sh 15|16|17|18
#
# So one Debian 12 builds the packages for all versions, and they need no newer C library than its own. The headers come
# from the Debian release that carries the version; none carries 16, whose headers come from conda-forge. apt verifies
# the download; it works in target/headers, and the system's packages and lists stay as they are.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=packaging/debian.sh
source packaging/debian.sh

major=$1
readonly tree=$PWD/target/headers/$major
readonly include=$tree/usr/include/postgresql

# Both sources put the headers into $include/$major/server, and set `release` to their version.
from_debian() {
    local suite
    suite=$(debian_suite "$major")
    mkdir -p "$tree/lists/partial"
    cd "$tree"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(debian_mirror) $suite main" >sources.list
    local apt=(apt-get -qq -o "Dir::Etc::SourceList=$tree/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$tree/lists"
        -o "Dir::Cache=$tree" -o Dir::State::Status=/dev/null -o Acquire::Languages=none)
    "${apt[@]}" update
    "${apt[@]}" download "postgresql-server-dev-$major"
    dpkg-deb --extract ./*.deb .
    release=$(dpkg-deb --field ./*.deb Version | cut -d- -f1)
}

from_conda() {
    local pg_config=target/pg/$major/bin/pg_config
    tests/setup.sh conda
    mkdir -p "$include/$major"
    cp -aL "$("$pg_config" --includedir-server)" "$include/$major/server"
    release=$("$pg_config" --version | cut -d' ' -f2)
}

fetch() {
    local release
    rm -rf "$tree"
    if ((major == 16)); then from_conda; else from_debian; fi
    install -D -m 755 /dev/stdin "$tree/bin/pg_config" <<CONFIG
#!/bin/sh
case \$1 in
    --version) echo "PostgreSQL $release" ;;
    --includedir-server) echo "$include/$major/server" ;;
    --includedir | --pkgincludedir) echo "$include" ;;
    --libdir | --pkglibdir) echo /usr/lib/postgresql/$major/lib ;;
    --sharedir) echo /usr/share/postgresql/$major ;;
    --cppflags) echo -D_GNU_SOURCE ;;
    --configure) ;;
    *) echo "pg_config: \$1 is not known from headers alone" >&2; exit 1 ;;
esac
CONFIG
}

[[ -x $tree/bin/pg_config ]] || fetch >&2
echo "$tree/bin/pg_config"
