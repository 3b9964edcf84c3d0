#!/usr/bin/env bash
# Runs random lives of one kind (tests/storm) on temporary servers. `storm.sh KIND --help` lists the arguments.
#
#   storm.sh [tables] [ARGUMENT ...]     an application with tracked tables
#   storm.sh numbers [ARGUMENT ...]      sites with interleaved keys, series, homes and overlaps
#   storm.sh steps [ARGUMENT ...]        sites that follow a schema, with kills and restores
#   storm.sh scopes [ARGUMENT ...]       a hub and two shops that have only their own rows
#   storm.sh fleet [ARGUMENT ...]        a hub with its devices
#   storm.sh production [ARGUMENT ...]   a hub with a standby, a pool, rewrites and odd settings
#   storm.sh years [ARGUMENT ...]        sites that drop old events, over months of faked time
#   storm.sh everything [ARGUMENT ...]   a chain of shops with all features, judged by the markers of its writes
#
#   JOBS=N   lives at a time, each with a PostgreSQL 15 and an 18 of its own; by default one more than there are cores
set -euo pipefail
cd "$(dirname "$0")/.."

kind=tables
if [[ ${1--} != -* ]]; then
    kind=$1
    shift
fi

settings=(jit=off shared_buffers=16MB)
case $kind in
tables | numbers | steps | scopes | fleet)
    settings+=(fsync=off synchronous_commit=off full_page_writes=off wal_level=minimal max_wal_senders=0 autovacuum=off
        max_connections=40 max_worker_processes=16 timezone=UTC)
    [[ $kind != fleet ]] || settings+=(gundb.forget_after=0 gundb.reconnect_max=1)
    ;;
production) settings+=(fsync=off max_connections=20 wal_keep_size=1GB gundb.reconnect_max=1) ;;
# These servers sync, since health would warn otherwise.
years) settings+=(max_connections=20 autovacuum=off timezone=UTC) ;;
# A killed server leaves its shared memory behind, unless that is in its directory.
everything)
    settings+=(max_connections=20 autovacuum=off gundb.forget_after=0 gundb.reconnect_max=1 dynamic_shared_memory_type=mmap)
    ;;
*)
    echo "unknown kind $kind; choose tables, numbers, steps, scopes, fleet, production, years or everything" >&2
    exit 2
    ;;
esac

tests/python-environment.sh
[[ ! $kind =~ ^(tables|steps|production)$ ]] || tests/setup.sh server
cluster_in_memory=1
# shellcheck source=tests/cluster.sh
source tests/cluster.sh
jobs=${JOBS:-$(($(nproc) + 1))}

# A locale that prints money in another way. It is compiled once.
locales=target/storm-locales
if [[ ! -d $locales ]]; then
    mkdir -p "$locales.$$"
    localedef --inputfile=de_DE --charmap=UTF-8 "$locales.$$/de_DE.UTF-8"
    # Another run may have been faster.
    mv --no-target-directory "$locales.$$" "$locales" 2>/dev/null || rm -r "$locales.$$"
fi
cp -r "$locales" "$cluster_home/locales"
chmod -R a+rX "$cluster_home/locales"
export LOCPATH=$cluster_home/locales

[[ $kind != years ]] || cc -O2 -shared -fPIC tests/clusters/src/machine.c -o "$cluster_home/machine.so"

if [[ " $* " == *" --old"* ]]; then
    previous=$(tests/previous.sh)
    rm -rf target/pg/previous
    cp -a --link "$previous/target/pg/15" target/pg/previous
    cluster_start previous previous "${settings[@]}"
    cluster_stop previous
    ln -s "$previous/target/debug/gundb" "$cluster_home/previous/gundb"
fi

for version in 15 18; do
    if [[ $kind =~ ^(production|years|everything)$ ]]; then
        # Each life starts copies of this server.
        cluster_start "$version" "$version" "${settings[@]}"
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

PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=tests target/venv-python/bin/python -m storm "$kind" \
    --home "$cluster_home" --jobs "$jobs" --program "${GUNDB_BINARY-target/debug/gundb}" "$@"
