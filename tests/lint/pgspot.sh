#!/usr/bin/env bash
# Runs pgspot over the install and upgrade scripts, to check that they look up no name in a schema that others can write
# to.
set -euo pipefail
cd "$(dirname "$0")/../.."

python=$PWD/target/venv/bin/python
if ! "$python" -c 'import pgspot' 2>/dev/null; then
    echo "skipped: pgspot is not installed (make setup-lint)"
    exit
fi
scripts=$(mktemp -d)
trap 'rm -rf "$scripts"' EXIT
tests/extension.sh scripts "$scripts"
# An upgrade replaces the extension's own objects, so pgspot reads it after the install script of the previous release,
# as if that was installed now.
for upgrade in "$scripts"/gundb--*--*.sql; do
    released=${upgrade##*/gundb--}
    {
        echo 'SET LOCAL search_path TO pg_catalog, pg_temp;'
        zcat "tests/releases/gundb--${released%%--*}.sql.gz"
        cat "$upgrade"
    } >"$scripts/both"
    mv "$scripts/both" "$upgrade"
done
# Remove psql's commands, because pgspot only parses SQL.
sed -i '/^\\echo/d' "$scripts"/*.sql
# pgspot fails on functions with a body in SQL instead of a string. Names in such a body were resolved when the function
# was created, as in any other statement, and so the body is checked like one.
# PS015 warns about replaced views, but PostgreSQL refuses to replace a view that does not belong to the extension.
"$python" - --ignore PS015 "$scripts"/*.sql <<'EOF'
import sys
from pgspot import cli, visitors

of_text = visitors.SQLVisitor.visit_CreateFunctionStmt

def visit(self, ancestors, node):
    if node.sql_body is None:
        of_text(self, ancestors, node)
    elif node.replace:
        self.state.warn("PS002", visitors.format_function(node))

visitors.SQLVisitor.visit_CreateFunctionStmt = visit
sys.exit(cli.run())
EOF
