#!/usr/bin/env bash
# Shares a real schema among three sites, by three commands at each, lets them write apart, and compares their rows.
#
#   schema.sh FILE ...   scripts for psql that create tables in the schema public and fill them, such as Pagila's
#
# VERSION=18 chooses PostgreSQL 18.
set -euo pipefail
(($#)) || { echo "usage: $0 FILE ..." >&2; exit 2; }
mapfile -t files < <(realpath -e "$@")
((${#files[@]} == $#)) || exit 2
cd "$(dirname "$0")/../.."
# shellcheck source=tests/applications/sites.sh
source tests/applications/sites.sh

load() { psql -X -q -v ON_ERROR_STOP=1 -d "$1" >/dev/null; }

track_schema() {
    echo "$1: $(at "$1" "SELECT string_agg(count || ' ' || result, ', ')
                           FROM (SELECT result, count(*) FROM gundb.track_schema(strict => true) GROUP BY 1 ORDER BY 1) r")"
}

for database in paris tokyo oslo; do createdb "$database"; done
sed -E '/^(DROP|CREATE) DATABASE |^\\c(onnect)? /d' "${files[@]}" | load paris
SECONDS=0

# Paris has the rows. Tokyo gets its schema from before they were tracked, and oslo from afterwards.
at paris 'CREATE EXTENSION gundb'
pg_dump --schema-only paris | load tokyo
at paris "SELECT FROM gundb.grant_peer('postgres', accept => 'any')" >/dev/null
track_schema paris
pg_dump --schema-only paris | load oslo
for site in tokyo oslo; do
    add_paris "$site"
    track_schema "$site"
done
for site in tokyo oslo; do await_keys "$site"; done
expect_equal tokyo oslo

for site in tokyo oslo; do at "$site" "SELECT FROM gundb.pause_peer('paris')" >/dev/null; done
for site in paris tokyo oslo; do psql -X -q -v ON_ERROR_STOP=1 -d "$site" -f tests/applications/writes.sql; done
for site in tokyo oslo; do at "$site" "SELECT FROM gundb.resume_peer('paris')" >/dev/null; done
expect_equal tokyo oslo
problems=$(table_health paris tokyo oslo)
[[ -z $problems ]] || { echo "$problems"; exit 1; }
