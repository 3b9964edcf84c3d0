#!/usr/bin/env bash
# Runs unchanged applications with their web servers at two sites: connected, cut and healed (tests/two_sites).
#
#   two-sites.sh [NAME ...]                     gitea, mediawiki, redmine, gnuhealth, oscar, pgbench; by default all
#   two-sites.sh --without-profile [NAME ...]   shows what goes wrong without options, and counts the overlaps
#   two-sites.sh --one-database [NAME ...]      tests the test: both web servers use one database, without gundb
#   two-sites.sh --advice [NAME ...]            a day at one site, then its advice: unanswered, and answered as by the profile
#   two-sites.sh NAME-follows ...               oscar, redmine, gnuhealth: the branch starts empty; only the hub migrates
#   two-sites.sh oscar-follows-by-stick         the same without a line, and with PostgreSQL 18 at the branch
#
#   PG_TREE=DIRECTORY   runs on that PostgreSQL, which has gundb installed, instead of target/pg/15
#
# Gitea comes from conda-forge, so it needs micromamba. Downloads, logs and a dump of each installed application stay
# in target/two-sites. Remove NAME.sql there to install an application again.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022 # the applications run as another user when we are root

readonly GITEA='gitea=1.25.5'
cache=$PWD/target/two-sites

# install_from_pypi NAME REQUIREMENTS
install_from_pypi() {
    ! cmp -s "$2" "$cache/$1/requirements.txt" || return 0
    python3 -m venv "$cache/$1"
    "$cache/$1/bin/pip" install --quiet --disable-pip-version-check --no-deps -r "$2"
    cp "$2" "$cache/$1/requirements.txt"
}

names=() options=()
for argument; do
    if [[ $argument == -* ]]; then options+=("$argument"); else names+=("$argument"); fi
done
((${#names[@]})) || names=(gitea mediawiki redmine gnuhealth oscar pgbench)

mkdir -p "$cache"
tests/python-environment.sh
for name in "${names[@]}"; do
    if [[ $name == mediawiki || $name == redmine* ]]; then
        tests/setup.sh web
    elif [[ $name == gitea ]] && ! compgen -G "$cache/gitea/conda-meta/${GITEA/=/-}-*" >/dev/null; then
        micromamba create --yes --quiet --no-deps --prefix "$cache/gitea" --override-channels -c conda-forge "$GITEA"
    elif [[ $name == gnuhealth* ]]; then
        install_from_pypi gnuhealth tests/two_sites/requirements.txt
    elif [[ $name == oscar* ]]; then
        install_from_pypi oscar tests/applications/oscar-new.txt
        [[ $name == oscar ]] || install_from_pypi oscar-old tests/applications/oscar-old.txt
    fi
done

# shellcheck source=tests/cluster.sh
source tests/cluster.sh
[[ ! ${PG_TREE-} ]] || cluster_tree() { realpath "$PG_TREE"; }

# Each site starts a copy of this server.
settings=(fsync=off jit=off max_locks_per_transaction=512 timezone=UTC)
cluster_start template 15 "${settings[@]}"
cluster_stop template
if [[ ${names[*]} == *-by-stick* ]]; then
    cluster_start template-18 18 "${settings[@]}"
    cluster_stop template-18
fi

PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=tests target/venv-python/bin/python -u -m two_sites \
    --home "$cluster_home" --program "${GUNDB_BINARY-target/debug/gundb}" "${options[@]}" "${names[@]}"
