#!/usr/bin/env bash
# Runs the SQL, isolation and lifecycle tests on every supported version of PostgreSQL:
#
#   versions.sh [MAJOR ...]      by default 15, 16, 17 and 18
#
# 16 and 17 come from conda-forge, so they need micromamba. A failure does not end the run; a table at the end has the
# outcome of each version.
set -euo pipefail
cd "$(dirname "$0")/.."

majors=("$@")
((${#majors[@]})) || majors=(15 16 17 18)

tests/setup.sh
[[ ${majors[*]} != *1[67]* ]] || tests/setup.sh conda
make --no-print-directory program

summary=() failed=0
for major in "${majors[@]}"; do
    printf '\n=== PostgreSQL %s ===\n' "$major"
    sql='not built' lifecycle='not built'
    if tests/extension.sh install "target/pg/$major/bin/pg_config" test; then
        sql=ok lifecycle=ok
        tests/regress.sh "$major" || sql=FAILED
        tests/lifecycle.sh "$major" || lifecycle=FAILED
    fi
    [[ $sql == ok && $lifecycle == ok ]] || failed=1
    summary+=("$major" "$sql" "$lifecycle")
done

echo
printf '%-12s %-19s %s\n' PostgreSQL 'SQL and isolation' lifecycle "${summary[@]}"
exit "$failed"
