#!/usr/bin/env bash
# Installs what clients/python/tests/requirements.txt names into target/venv-python, unless it is there.
set -euo pipefail
cd "$(dirname "$0")/.."

requirements=clients/python/tests/requirements.txt
venv=target/venv-python
exec 8>target/venv-python.lock
flock 8 # two runs may start together
if ! cmp -s "$requirements" "$venv/requirements.txt"; then
    echo "python: installing what $requirements names into $venv"
    [[ -x $venv/bin/python ]] || python3 -m venv "$venv"
    "$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-deps -r "$requirements"
    cp "$requirements" "$venv/requirements.txt"
fi
