#!/usr/bin/env bash
# Runs ruff and mypy on the Python package and on the tests that are written in Python.
set -euo pipefail
cd "$(dirname "$0")/../.."

tests/python-environment.sh
venv=target/venv-python
package=clients/python
typed=(tests/{storm,load,two_sites,releases,failover} tests/{manual,tiers}.py benches/retention.py)
untyped=(tests/console benches/console.py)

"$venv/bin/ruff" check --no-cache "$package" "${typed[@]}" "${untyped[@]}"
"$venv/bin/ruff" format --no-cache --check --quiet "$package" "${typed[@]}" "${untyped[@]}"
"$venv/bin/mypy" --config-file "$package/pyproject.toml" --cache-dir "$venv/mypy" "$package"/{src,tests} "${typed[@]}"
