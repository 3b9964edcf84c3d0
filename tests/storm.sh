#!/usr/bin/env bash
# Runs tests/storm on temporary servers. --help lists the arguments.
#
#   storm.sh [ARGUMENT ...]         random lives of an application with tracked tables
#   storm.sh fleet [ARGUMENT ...]   random lives of a hub with its devices
#   storm.sh production [ARGUMENT ...]   random lives of a hub with a standby, a pool, rewrites and odd settings
#   storm.sh years [ARGUMENT ...]   random lives of sites that drop old events, over months of faked time
#   storm.sh numbers [ARGUMENT ...]   random lives of sites with interleaved keys, series, homes and overlaps
#   storm.sh steps [ARGUMENT ...]   random lives of sites that follow a schema, with kills and restores
#   storm.sh scopes [ARGUMENT ...]   random lives of a hub and two shops that have only their own rows
#
#   JOBS=N   lives at a time, each with a PostgreSQL 15 and an 18 of its own; by default one more than there are cores
set -euo pipefail
cd "$(dirname "$0")/.."

module=storm
if [[ ${1-} =~ ^(fleet|production|years|numbers|steps|scopes)$ ]]; then
    module=storm.$1
    shift
fi

tests/python-environment.sh
[[ $module != storm && $module != storm.production && $module != storm.steps ]] || tests/setup.sh server
cluster_in_memory=1
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
jobs=${JOBS:-$(($(nproc) + 1))}

# A locale that prints money in another way. It is compiled once.
locales=target/storm-locales
if [[ ! -d $locales ]]; then
    mkdir -p "$locales.$$"
    localedef --inputfile=de_DE --charmap=UTF-8 "$locales.$$/de_DE.UTF-8"
    mv --no-target-directory "$locales.$$" "$locales"
fi
cp -r "$locales" "$cluster_home/locales"
chmod -R a+rX "$cluster_home/locales"
export LOCPATH=$cluster_home/locales

[[ $module != storm.years ]] || cc -O2 -shared -fPIC tests/clusters/src/machine.c -o "$cluster_home/machine.so"

settings=(fsync=off synchronous_commit=off full_page_writes=off wal_level=minimal max_wal_senders=0 autovacuum=off
    jit=off shared_buffers=16MB max_connections=40 max_worker_processes=16 timezone=UTC)
for version in 15 18; do
    if [[ $module == storm.production ]]; then
        # Each life starts copies of this server.
        cluster_start "$version" "$version" fsync=off jit=off shared_buffers=16MB max_connections=20 wal_keep_size=1GB \
            gundb.reconnect_max=1
        cluster_stop "$version"
        continue
    fi
    if [[ $module == storm.years ]]; then
        # Each site starts a copy of this server. It syncs, since health would warn otherwise.
        cluster_start "$version" "$version" jit=off shared_buffers=16MB max_connections=20 autovacuum=off timezone=UTC
        cluster_stop "$version"
        continue
    fi
    cluster_start "$version-1" "$version" "${settings[@]}"
    if ((jobs > 1)); then
        cluster_stop "$version-1"
        for ((job = 2; job <= jobs; job++)); do cluster_start "$version-$job" "$version" --like "$version-1"; done
        cluster_launch "$version-1"
    fi
done

PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=tests target/venv-python/bin/python -m "$module" \
    --home "$cluster_home" --jobs "$jobs" --program "${GUNDB_BINARY-target/debug/gundb}" "$@"
