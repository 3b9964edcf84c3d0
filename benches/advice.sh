#!/usr/bin/env bash
# `gundb table advise` on 500 tables with a million events, beside pg_dump of their histories.
# `make bench NAME=advice` builds a release and calls this.
#
#   GUNDB_BINARY=FILE    another build of the command line
set -euo pipefail
cd "$(dirname "$0")/.."

# shellcheck source=tests/cluster.sh
source tests/cluster.sh

cluster_start advice 15 shared_buffers=1GB max_wal_size=8GB max_locks_per_transaction=512
cluster_use advice
psql -X -q -v ON_ERROR_STOP=1 >/dev/null <<'SQL'
CREATE EXTENSION gundb;
SELECT format('CREATE TABLE t%s (id serial PRIMARY KEY, t1_id int, name text, num_things int, changed timestamptz)', n)
  FROM generate_series(1, 500) n \gexec
SELECT gundb.track_schema('public', strict => true);
SELECT format($$INSERT INTO t%s (t1_id, name, num_things) SELECT n, 'Thing ' || n, 0 FROM generate_series(1, 250) n$$, n)
  FROM generate_series(1, 500) n \gexec
SELECT format('UPDATE t%s SET num_things = num_things + 1, changed = now()', n)
  FROM generate_series(1, 500) n, generate_series(1, 7) \gexec
ANALYZE;
SQL

SECONDS=0
sums=$("${GUNDB_BINARY-target/binary/gundb}" --store "postgres:///postgres?host=$PGHOST&port=$PGPORT&user=$PGUSER" table advise public | grep -c '"sum"')
seconds=$SECONDS SECONDS=0
pg_dump --data-only --schema=tracked >/dev/null
((seconds <= 60 && sums == 500)) && verdict=met || verdict='NOT MET'
echo "advise: $seconds s, $sums of 500 sums found; pg_dump: $SECONDS s; ≤ 60 s: $verdict"
