# shellcheck shell=bash
# Temporary PostgreSQL clusters for scripts that `source` this file:
#
#   cluster_start NAME VERSION [SETTING=VALUE ...]   creates and starts one with gundb preloaded, UTF8, C.UTF-8, trust
#   cluster_start NAME VERSION --like NAME [SETTING=VALUE ...]   the same, as a copy of a stopped one, which is faster
#   cluster_use NAME                                 sets the environment of client programs (PGHOST, PGPORT, PGUSER, PATH)
#   cluster_template                                 creates with_gundb, a template of new sites, at the server in use
#   cluster_restart NAME [fast|immediate]
#   cluster_stop NAME [fast|immediate]
#   cluster_memcheck VERSION                         lets servers start under valgrind, which reports in their logs
#   cluster_log NAME                                 prints the path of the server's log
#   cluster_tree VERSION                             prints the path of the private PostgreSQL tree
#   cluster_keep FILE, cluster_stop_kept FILE        keeps all servers running and records them; stops them
#
# Invariants: everything is in one new directory, cluster_home. It is in /tmp, or in /dev/shm if the script has set
# cluster_in_memory and there is room. However the script ends, its servers are stopped and the directory is removed.
# Nothing else is changed, and no other process is signalled. As root the servers run as the user postgres, because
# PostgreSQL refuses root. A cluster listens on a socket in its directory and on a free port of 127.0.0.1.

cluster_top=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

# Succeeds if /dev/shm has 6 GB free, and programs in it may run.
cluster_has_memory() {
    local free_mb
    free_mb=$(df --output=avail --block-size=1M /dev/shm 2>/dev/null | tail -n 1)
    ((${free_mb:-0} > 6000)) && ! grep -q ' /dev/shm .*noexec' /proc/mounts
}
cluster_under=/tmp
if [[ ${cluster_in_memory-} ]] && cluster_has_memory; then cluster_under=/dev/shm; fi
# A short name, because the path of a socket may have only 107 bytes.
cluster_home=$(mktemp -d "$cluster_under/gundb.XXXXXX")
((EUID != 0)) || chown postgres "$cluster_home"

cluster_stop_all() {
    local data
    for data in "$cluster_home"/*/data; do
        [[ ! -e $data ]] || cluster_stop "$(basename "$(dirname "$data")")" immediate
    done
    rm -rf "$cluster_home"
}
trap cluster_stop_all EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM

# Runs a command as the servers' user, from a directory that this user can read. RUST_BACKTRACE is set on purpose: even
# then, no message of gundb may contain a backtrace.
cluster_as_server() (
    cd "$cluster_home" || exit
    if ((EUID == 0)); then
        exec runuser -u postgres -- env RUST_BACKTRACE=1 "$@"
    else
        exec env RUST_BACKTRACE=1 "$@"
    fi
)

cluster_tree() {
    local tree=$cluster_top/target/pg/$1 copy=$cluster_home/trees/$1
    # If the servers' user cannot read the tree, for example below root's home, it gets a copy.
    if ! cluster_as_server test -x "$tree/bin/postgres"; then
        [[ -d $copy ]] || { mkdir -p "$cluster_home/trees" && cp -a "$tree" "$copy"; }
        tree=$copy
    fi
    printf '%s\n' "$tree"
}

cluster_log() { printf '%s\n' "$cluster_home/$1/log"; }

cluster_memcheck() {
    cluster_wrapper=$cluster_home/memcheck
    install -m 644 "$cluster_top/tests/memcheck.supp" "$cluster_home"
    install -m 755 /dev/stdin "$cluster_wrapper" <<SCRIPT
#!/bin/sh
exec valgrind --quiet --leak-check=no --num-callers=30 --error-markers=MEMCHECK: \\
    --suppressions='$cluster_home/memcheck.supp' '$(cluster_tree "$1")/bin/postgres' "\$@" -c jit=off
SCRIPT
}

cluster_start() {
    local name=$1 version=$2 dir=$cluster_home/$1 setting value
    shift 2
    cluster_as_server mkdir "$dir"
    ln -s "$(cluster_tree "$version")" "$dir/tree"
    if [[ ${1-} == --like ]]; then
        cluster_as_server cp -a "$cluster_home/$2/data" "$dir/data"
        shift 2
    else
        cluster_initdb "$dir"
    fi
    for setting in listen_addresses=127.0.0.1 unix_socket_directories="$dir" shared_preload_libraries=gundb \
        log_line_prefix='%m [%p] %d ' "$@"; do
        value=${setting#*=}
        printf "%s = '%s'\n" "${setting%%=*}" "${value//\'/\'\'}"
    done >>"$dir/data/postgresql.conf"
    cluster_launch "$name"
}

cluster_initdb() {
    cluster_as_server "$1/tree/bin/initdb" --pgdata="$1/data" --username=postgres --auth=trust \
        --encoding=UTF8 --locale=C.UTF-8 --no-sync >"$1/initdb.log" 2>&1 || { cat "$1/initdb.log" >&2; return 1; }
}

# Starts the server on a free port, and prints the end of its log if that fails.
cluster_launch() {
    local dir=$cluster_home/$1 tries
    for tries in {1..10}; do
        # Below the range of ephemeral ports, so that no other process takes the port during a restart.
        printf '%s\n' "$((20000 + RANDOM % 12000))" >"$dir/port"
        cluster_pg_ctl "$1" start ${cluster_wrapper:+-p "$cluster_wrapper"} --log="$dir/log" --options="-p $(<"$dir/port")" && return
        tail -n 5 "$dir/log" | grep -q 'Address already in use' || break
    done
    echo "PostgreSQL did not start (try $tries); the end of its log:" >&2
    tail -n 20 "$dir/log" >&2
    return 1
}

cluster_pg_ctl() {
    local dir=$cluster_home/$1
    shift
    cluster_as_server "$dir/tree/bin/pg_ctl" "$@" --pgdata="$dir/data" --wait --timeout=120 </dev/null >/dev/null
}

cluster_stop() { cluster_pg_ctl "$1" stop --mode="${2-fast}" 2>/dev/null || true; }

cluster_restart() { cluster_pg_ctl "$1" restart --mode="${2-fast}" --log="$cluster_home/$1/log"; }

cluster_use() {
    local dir=$cluster_home/$1
    PGPORT=$(<"$dir/port")
    export PGHOST=$dir PGPORT PGUSER=postgres PGDATABASE=postgres PSQLRC=/dev/null PSQL_PAGER=
    PATH=$(realpath "$dir/tree/bin"):$PATH
}

# Copying a database is ten times faster than CREATE EXTENSION. The template accepts no connections, so it has no worker.
cluster_template() {
    psql -X -q -v ON_ERROR_STOP=1 -d postgres -c 'CREATE DATABASE with_gundb' -c '\connect with_gundb' \
        -c 'CREATE EXTENSION gundb' -c '\connect postgres' -c 'ALTER DATABASE with_gundb ALLOW_CONNECTIONS false'
}

cluster_keep() {
    trap - EXIT
    printf '%s\n' "$cluster_home" >"$1"
}

cluster_stop_kept() {
    if [[ -s $1 ]]; then
        rmdir "$cluster_home"
        cluster_home=$(<"$1")
        rm "$1"
    fi
    # The trap stops the servers.
}
