#!/usr/bin/env bash
# A program written for the command line of gundb 0.5.0: runs each command with each of its flags.
#
#   program.sh GUNDB URL    the program to be tried, and a database that has only the extension
#
# tests/lifecycle.sh runs it. What stands here is never changed: it has been promised.
set -euo pipefail
home=$(mktemp -d)
trap 'rm -rf "$home"' EXIT
program=$1
database=$2
export GUNDB_STORE=$home/site
gundb() { "$program" "$@"; }

gundb --durability lazy init --name site
gundb --json stream create moves
gundb stream create shut --closed
gundb stream list
gundb event define moves Moved --schema '{"required": ["qty"]}'
gundb event define moves Taken --schema-file - <<<'{"required": ["qty"]}'
gundb event show moves Moved
id=00000000-0000-0000-0000-000000000001
gundb append moves Moved --key k --data '{"qty": 1}' --meta '{"by": "x"}' --id $id --expected-version 0 --depends-on '{}'
gundb append moves --lines - --batch 10 <<<'{"type": "Moved", "key": "k", "data": {"qty": 2}}'
printf 'kind,shop,sku,qty\nMoved,a,1,3\nTaken,a,2,-\n' >"$home/moves.csv"
gundb append shut --csv "$home/moves.csv" && exit 1
gundb stream create table
gundb append table --csv "$home/moves.csv" --type-column kind --columns 'qty:number' --key-columns shop,sku --null -
gundb read moves --after '{}' --key k --type Moved --limit 5
gundb tail moves --lines 1
gundb tail moves -n 1
timeout 1 "$program" tail moves --follow || (($? == 124))
timeout 1 "$program" tail moves -f || (($? == 124))
gundb consume moves reader --peek --limit 1
gundb consume moves reader
gundb view create stock moves '{"n": {"fold": "sum", "value": "qty"}}' --key @key --types Moved --filter '@meta.test is null' --delete Gone --strict
echo '{"n": {"fold": "count"}}' >"$home/columns.json"
gundb view create counts moves --columns-file "$home/columns.json"
gundb view create rows moves '{"n": {"fold": "lww", "value": "qty"}}' --begin Moved
gundb view create reduced moves --reducer nothing && exit 1
gundb view list
gundb view show stock --key k
gundb view at stock --time 2100-01-01T00:00:00Z --key k
gundb view at stock --clock '{}'
gundb view history stock k
gundb view check stock
gundb view digest stock
gundb view rebuild stock
gundb view left-out stock
gundb revert moves $id
gundb view drop stock
gundb status
gundb status --prometheus
timeout 1 "$program" status --watch 1 || (($? == 124))
gundb clock --at 2100-01-01T00:00:00.000Z
gundb digest moves
gundb verify
gundb compare --clock '{}' || true
gundb pending --retry
gundb pending --accept
gundb pending --accept --until 2100-01-01T00:00:00.000Z
gundb pending --dismiss
gundb pending --dismiss --force
gundb restamp --force --timeout 1 --config "$GUNDB_STORE/gundb.toml"
gundb bundle export "$home/out" --streams moves --since '{}'
gundb bundle inspect "$home"/out/*
gundb bundle verify "$home"/out/*
gundb --store "$home/other" init --name other
gundb --store "$home/other" bundle import "$home"/out/*
gundb compare "$home/other" || true
mkdir "$home/stick"
gundb peer add other "file://$home/stick" --push moves --pull '*' --accept own
gundb peer list
gundb peer pause other
gundb peer resume other
gundb sync --once other --timeout 10 --config "$GUNDB_STORE/gundb.toml"
timeout 3 "$program" run --config "$GUNDB_STORE/gundb.toml" || (($? == 124))
gundb peer drop other
gundb view conflicts counts k
gundb event define moves Moved --schema '{"required": ["quantity"]}'
gundb event upcast moves Moved 2 '[{"rename": "qty", "to": "quantity"}]'
gundb acknowledge
gundb sites
gundb sites --status
gundb key --age
gundb key --recovery
mkdir "$home/post"
code=$(gundb invite tablet --address "file://$home/post" --push '*' --pull '*' --accept own --valid 1d)
gundb sync --once tablet || true
gundb --store "$home/tablet" join "$code" --address "file://$home/post" --timeout 10
gundb sync --once tablet
gundb forgotten after 1d
order=$(gundb --json forget moves --key k --keep place | grep -oE '[0-9a-f-]{36}' | head -1)
gundb forgotten
gundb forgotten stop "$order"
gundb forgotten restore "$order"
gundb forgotten approve --help
gundb forget moves --ids $id
gundb bundle export "$home/sealed" --to tablet
gundb --store "$home/tablet" bundle import --from "$(gundb key)" "$home"/sealed/*
gundb peer add keyed "file://$home/stick" --key "$(gundb --store "$home/other" key)"
gundb revoke tablet
gundb revoked
gundb revoked tablet --restore --before 2100-01-01T00:00:00Z
gundb revoke tablet --undo
gundb retire tablet
gundb peer try --help
gundb health || (($? == 1))
gundb web --help
gundb compact
gundb completions bash
mkdir "$home/manual"
gundb manual "$home/manual"
cp -r "$GUNDB_STORE" "$home/copy"
gundb --store "$home/copy" init --name copy --new-identity

gundb stream create sales
printf 'Sales\nno;code;day;price\n1;007;31.01.2026;1,50\n' >"$home/sales.csv"
gundb append sales Sold --csv "$home/sales.csv" --separator ';' --decimal comma --date-order dmy --encoding windows-1252 \
    --header-line 2 --from-line 3 --text-columns code --id-columns no
gundb append sales Sold --csv "$home/sales.csv" --header-line 2 --decimal comma --id-by-content
gundb view define totals --query-file - --local <<<'SELECT key, count(*) AS n FROM sales GROUP BY key'
gundb view share totals --version 1
gundb view define totals 'SELECT key, count(*) AS sold FROM sales GROUP BY key' --version 2
gundb view withdraw totals
gundb self-check
gundb grant add till --application --define --origin https://till.example
gundb grant add boat --peer
gundb grant list
gundb grant drop till
gundb peer expect keyed 2d
gundb peer move keyed "file://$home/post"
gundb key --require-signatures on
gundb invite phone --address "file://$home/post" --qr
gundb forgotten receipt "$order"
gundb stream retain sales 30d --shrink-views
gundb stream retention
# These need other sites or free ports. --help ends a command after the arguments before it were accepted.
gundb stream retain sales 30d --kept-by hub --help
gundb stream accept-gap sales --help
gundb parked mail --discard $id --help
gundb grant add desk --console look --help
gundb peer trust keyed "$(gundb key)" --help
gundb invite phone --replace --help
gundb join code --keep sales=7d --help
gundb take-back --give-up --help
gundb bundle unwrap file --help
gundb run --http 127.0.0.1:1 --web 127.0.0.1:2 --web-host console.example --help
gundb web --listen 127.0.0.1:1 --web-host console.example --help

gundb --version
gundb -V
gundb read sales --since 2001-01-01T00:00:00Z
timeout 1 "$program" read sales --follow || (($? == 124))
timeout 1 "$program" read sales -f || (($? == 124))
gundb consume sales counter --type Sold
gundb stream create readings
gundb append readings --lines - <<<'{"type": "Read", "key": "a", "data": {"day": 1}}
{"type": "Read", "key": "a", "data": {"day": 2}}'
gundb view define daily "SELECT key, (data->>'day')::int AS day, count(*) AS n FROM readings GROUP BY 1, 2" --strict
cursor=$(gundb view show daily --where key=a --from day=1 --before day=9 --desc --limit 1 2>&1 | grep -oP -- '--cursor \K\S+')
gundb view show daily --where key=a --from day=1 --before day=9 --desc --limit 1 --cursor "$cursor"
gundb view at daily --time 2100-01-01T00:00:00Z --where key=a --from day=1 --before day=9 --desc --limit 1 --cursor "$cursor"
gundb view keep daily
gundb view kept-keys daily
gundb view discard-kept daily --all
gundb stream approve-deletion sales
gundb grant add scale --application --push readings --pull '!*' --config "$GUNDB_STORE/gundb.toml"
gundb grant list --config "$GUNDB_STORE/gundb.toml"
gundb grant drop scale --config "$GUNDB_STORE/gundb.toml"
gundb invite north --address "file://$home/post" --scope north --expect 7d

export GUNDB_STORE=$database
gundb table share public
gundb schema migrate - <<<'CREATE TABLE product (id serial PRIMARY KEY, name text); CREATE TABLE page (url text PRIMARY KEY)'
gundb table advise public >"$home/profile.json"
gundb table share public --profile "$home/profile.json" --home hub --dry-run
gundb table share public --profile "$home/profile.json" --theirs
gundb schema migrate - --replaces 1 <<<'CREATE TABLE product (id serial PRIMARY KEY, name text)'
gundb schema publish --skip page
gundb schema status
gundb stream close-history product 30d
gundb invite south --address "file://$home/post" --schema --schema-skip page

# These need other sites or dropped events.
gundb join code --owner shop --follow --help
gundb key --accept tablet "$(gundb key)" --help
gundb revoked tablet --restore --ids $id --help
gundb parked mail --retry $id --help
gundb view discard-kept daily --key 'a, 1' --help
gundb view accept-kept daily reverts --help
