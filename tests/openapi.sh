#!/usr/bin/env bash
# Tests the HTTP service of a new edge node on loopback against crates/node/openapi.json, with requests that
# schemathesis generates. Arguments are passed to schemathesis run, such as --seed N or --max-examples N.
set -euo pipefail
cd "$(dirname "$0")/.."

venv=$PWD/target/venv-openapi
if ! cmp -s tests/openapi/requirements.txt "$venv/requirements.txt"; then
    [[ -x $venv/bin/python ]] || python3 -m venv "$venv"
    "$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-deps -r tests/openapi/requirements.txt
    cp tests/openapi/requirements.txt "$venv"
fi

gundb=$(realpath "${GUNDB_BINARY-target/debug/gundb}")
settings=$PWD/tests/openapi/schemathesis.toml
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$work"' EXIT
cd "$work"
unset GUNDB_STORE GUNDB_CONFIG

# The objects that the examples in the file name.
"$gundb" init --name van
"$gundb" stream create stock
"$gundb" view create stock stock '{"sold": {"fold": "sum", "value": "qty"}}'
"$gundb" append stock Sold --key A-1 --data '{"qty": 1}'
token=$("$gundb" grant add till --application --define)

mkfifo log
"$gundb" run --http 127.0.0.1:0 2>log &
exec 3<log
read -r line <&3
url=http://${line#*http://}
cat <&3 >errors &

"$venv/bin/schemathesis" --config-file "$settings" run "$url/v1/openapi.json" --url "$url" --header "Authorization: Bearer $token" "$@"
"$gundb" verify
! grep panicked errors
