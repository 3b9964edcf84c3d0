#!/usr/bin/env bash
# The console over a site with 300 peers, 20 of them paused, and 1,000 streams. `make bench-console` builds and calls
# this.
set -euo pipefail
cd "$(dirname "$0")/.."

# shellcheck source=tests/cluster.sh
source tests/cluster.sh
cluster_start console 15 shared_buffers=1GB max_wal_size=16GB checkpoint_timeout=1h autovacuum=off
cluster_use console
psql -X -q -v ON_ERROR_STOP=1 >/dev/null <<'SQL'
CREATE EXTENSION gundb;
SET synchronous_commit = off;
SET client_min_messages = warning;
SELECT format('SELECT gundb.create_stream(%L)', 'stream_' || n), format('SELECT gundb.append(%L, %L)', 'stream_' || n, 'Noted')
  FROM generate_series(1, 1000) n \gexec
SELECT count(gundb.add_peer('clinic-' || n, 'file:///media/stick')) FROM generate_series(1, 300) n;
SELECT count(gundb.pause_peer('clinic-' || n)) FROM generate_series(1, 20) n;
VACUUM ANALYZE;
CHECKPOINT;
SQL
python3 benches/console.py "${GUNDB_BINARY-target/binary/gundb}" "$cluster_home/console"
