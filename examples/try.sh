#!/usr/bin/env bash
# Opens psql on two connected sites, paris and tokyo. `make try` builds the prerequisites.
#
# The sites are two databases of a temporary server, so that \c switches between them. The server trusts every client,
# and therefore listens only on a socket in a private directory. When psql ends, the server and all files are removed.
#
# GUNDB_BINARY is the path of the program gundb; the default is target/debug/gundb.
set -euo pipefail
cd "$(dirname "$0")/.."

program=$(realpath -m "${GUNDB_BINARY-target/debug/gundb}")
[[ -x $program ]] || { echo "$program does not exist; make try builds it" >&2; exit 1; }

# Variables such as PGHOSTADDR and PGSERVICE would send psql to the user's own server.
unset "${!PG@}" "${!GUNDB_@}"
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
# A second Ctrl-C must not interrupt the removal.
trap 'trap "" INT; cluster_stop_all' EXIT

sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$@" </dev/null; }

start_sites() {
    local site host
    cluster_start sites 15 listen_addresses=
    cluster_use sites
    host=${PGHOST//\//%2F}:$PGPORT
    for site in paris tokyo; do
        sql -c "CREATE DATABASE $site" -c "ALTER DATABASE $site SET gundb.address = 'postgres://$host/$site'"
        sql -d $site -c 'CREATE EXTENSION gundb' -c "SELECT gundb.set_site_name('$site')" >/dev/null
    done
    sql -d tokyo -c 'CREATE ROLE gundb_paris LOGIN' -c "SELECT gundb.grant_peer('gundb_paris', accept => 'any')" >/dev/null
    sql -d paris -c "SELECT gundb.add_peer('tokyo', 'postgres://gundb_paris@$host/tokyo')" >/dev/null
    [[ $(sql -d paris -c "SELECT gundb.sync_now('tokyo')") == t ]] && return
    echo "paris cannot connect to tokyo; the end of the server's log:" >&2
    tail -n 20 "$(cluster_log sites)" >&2
    exit 1
}

start_sites
export PATH=${program%/*}:$PATH GUNDB_STORE=$cluster_home/device PSQL_HISTORY=$cluster_home/history
# With bracketed paste, psql would take the pasted lines after \c for its arguments.
printf '$include %s\n' /etc/inputrc "${INPUTRC-~/.inputrc}" >"$cluster_home/inputrc"
echo 'set enable-bracketed-paste off' >>"$cluster_home/inputrc"
export INPUTRC=$cluster_home/inputrc

cat <<END

Two sites are running and connected: paris and tokyo. You are at paris. README.md has a first session.

  \\c tokyo                            switch to tokyo; \\c paris switches back
  SELECT gundb.pause_peer('tokyo');   at paris: cut the link; resume_peer restores it
  \\! gundb --help                     run the program for devices
  \\q                                  quit, and delete both sites

From another terminal: psql -h $PGHOST -p $PGPORT -U postgres tokyo

END

# At a prompt, Ctrl-C only cancels a statement. Job control gives the terminal to psql alone, so that the signal does
# not end make and this script. Ctrl-Z is ignored, because this script would take it for the end of psql.
[[ ! -t 0 ]] || set -m
(trap '' TSTP && exec psql -X -d paris)
