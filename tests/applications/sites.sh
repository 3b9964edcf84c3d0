# shellcheck shell=bash
# Sites for the scripts beside this one: databases of one temporary server. All others dial the site paris.

# shellcheck source=tests/cluster.sh
source tests/cluster.sh
cluster_start sites "${VERSION-15}" fsync=off synchronous_commit=off jit=off max_worker_processes=16
cluster_use sites

# at SITE SQL: runs one command, and prints its rows.
at() { psql -X -qAt -v ON_ERROR_STOP=1 -d "$1" -c "$2"; }

add_paris() { at "$1" "SELECT FROM gundb.add_peer('paris', 'postgres://postgres@127.0.0.1:$PGPORT/paris')" >/dev/null; }

# eventually WHAT COMMAND ...: repeats a command until it succeeds.
eventually() {
    local deadline=$((SECONDS + 120))
    until "${@:2}"; do
        ((SECONDS < deadline)) || { echo "FAILED: $1" >&2; return 1; }
        sleep 0.5
    done
}

is_true() { [[ $(at "$1" "$2") == t ]]; }

sync_with_paris() { is_true "$1" "SELECT gundb.sync_now('paris', '5 min')"; }

# await_keys SITE: waits until a site tracks all tables that paris does, and has keys for them.
await_keys() {
    local tables
    tables=$(at paris 'SELECT count(*) FROM gundb.tracked_table')
    eventually "$1 has all tables and their keys" is_true "$1" "
        SELECT count(begun_at) = $tables AND NOT EXISTS (SELECT FROM gundb.key_block WHERE keys_left = 0)
          FROM gundb.tracked_table"
}

# rows_of SITE: prints the number and a hash of the rows of each tracked table, computed without gundb.
rows_of() {
    psql -X -qAt -v ON_ERROR_STOP=1 -d "$1" <<'SQL'
SELECT format('SELECT %L, count(*), md5(string_agg(to_jsonb(r)::text, '''' ORDER BY to_jsonb(r)::text)) FROM %1$s r', "table")
  FROM gundb.tracked_table ORDER BY "table"::text \gexec
SQL
}

# are_equal SITE ...: exchanges events, and compares the rows of sites with those of paris.
are_equal() {
    local site
    for site in "$@" "$@"; do sync_with_paris "$site"; done
    rows_of paris >"$cluster_home/paris.rows"
    for site; do
        rows_of "$site" | diff "$cluster_home/paris.rows" - >"$cluster_home/difference" || return 1
    done
}

# expect_equal SITE ...: fails unless sites come to have the rows of paris, and each site's rows match its events.
expect_equal() {
    local site
    if ! eventually "$* have the rows of paris" are_equal "$@"; then
        cat "$cluster_home/difference"
        for site in paris "$@"; do at "$site" "SELECT DISTINCT '$site', kind, reason FROM gundb.pending LIMIT 20"; done
        return 1
    fi
    for site in paris "$@"; do
        if at "$site" 'SELECT t."table", c.* FROM gundb.tracked_table t, gundb.check_view(t."table") c LIMIT 20' | grep .; then
            echo "FAILED: these rows of $site differ from their events" >&2
            return 1
        fi
    done
    ! grep 'terminated by signal\|PANIC' "$(cluster_log sites)" || { echo "the server crashed" >&2; return 1; }
    awk -F'|' -v sites="paris $*" -v seconds="$SECONDS" '{ rows += $2 }
        END { printf "%d tables with %d rows are equal at %s (%d s)\n", NR, rows, sites, seconds }' "$cluster_home/paris.rows"
}

# table_health SITE ...: prints the check of tables at each site that has a problem.
table_health() {
    local site
    for site; do
        at "$site" "SELECT '$site: ' || status || ' ' || message FROM gundb.health WHERE \"check\" = 'tables' AND status <> 'OK'"
    done
}
