#!/usr/bin/env bash
# Upgrades a real Django project, the shop Oscar, at two sites at different times, with sales in between. Then a third
# site joins. Fails unless all three have the same rows.
#
# Both versions come from PyPI, as oscar-old.txt and oscar-new.txt name them, and stay in target/oscar. VERSION=18
# chooses PostgreSQL 18.
set -euo pipefail
cd "$(dirname "$0")/../.."
here=$PWD/tests/applications home=$PWD/target/oscar

for release in old new; do
    if ! cmp -s "$here/oscar-$release.txt" "$home/$release/requirements.txt"; then
        echo "upgrade: installing into $home/$release"
        python3 -m venv --clear "$home/$release"
        "$home/$release/bin/pip" install --quiet --disable-pip-version-check --no-deps -r "$here/oscar-$release.txt"
        cp "$here/oscar-$release.txt" "$home/$release/requirements.txt"
    fi
done

# shellcheck source=tests/applications/sites.sh
source tests/applications/sites.sh

# shop SITE RELEASE COMMAND ...: runs a command of shop.py. Its output goes to a log.
shop() {
    echo "$1, $2 release: ${*:3}"
    PGDATABASE=$1 PYTHONPATH=$PWD/clients/python/src "$home/$2/bin/python" -B "$here/shop.py" "${@:3}" \
        >"$cluster_home/shop.log" 2>&1 || { tail -n 30 "$cluster_home/shop.log"; return 1; }
}

new_site() {
    createdb "$1"
    at "$1" "CREATE EXTENSION gundb; SELECT FROM gundb.set_site_name('$1')" >/dev/null
}

# join SITE RELEASE: adds a site as docs/how-to/django.md says.
join() {
    new_site "$1"
    add_paris "$1"
    sync_with_paris "$1"
    if ! shop "$1" "$2" migrate >/dev/null; then
        grep -q 'differs from that of the other sites' "$cluster_home/shop.log" || { cat "$cluster_home/shop.log"; return 1; }
        shop "$1" "$2" track_tables --theirs
    fi
    await_keys "$1"
    echo "$1, $2 release: joined"
}

# sell_apart RELEASE RELEASE: paris and tokyo sell while they are cut off, and then meet.
sell_apart() {
    at tokyo "SELECT FROM gundb.pause_peer('paris')" >/dev/null
    shop paris "$1" sell
    shop tokyo "$2" sell
    at tokyo "SELECT FROM gundb.resume_peer('paris')" >/dev/null
    sync_with_paris tokyo
}

new_site paris
at paris "SELECT FROM gundb.grant_peer('postgres', accept => 'any')" >/dev/null
shop paris old migrate
shop paris old open
join tokyo old
sell_apart old old
expect_equal tokyo

shop paris new migrate
sell_apart new old
table_health paris tokyo | cut -c -200
shop tokyo new migrate
await_keys tokyo
sell_apart new new
expect_equal tokyo

join oslo new
shop oslo new sell
expect_equal tokyo oslo
echo "$(at oslo 'SELECT count(*) FROM order_order') orders, $(at oslo 'SELECT count(*) FROM gundb.conflict') conflicts"
table_health paris tokyo oslo
