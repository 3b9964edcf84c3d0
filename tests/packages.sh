#!/usr/bin/env bash
# Tests the Debian packages on a bare Debian: they install with their dependencies, work, and leave nothing behind.
#
#   packages.sh [release|dev]    selects the build for the packages; the default is dev, which the other tests have built
#   packages.sh dist             tests those of `make release-debs`, for PostgreSQL GUNDB_MAJOR
#
# Works in a directory below target/, in separate namespaces without a network, so no process outlives the test. Only
# root can create those; for other users the test is skipped.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=tests/bare.sh
source tests/bare.sh

if ((EUID != 0)); then
    echo "skipped: only root can unpack a bare Debian and install packages in it"
    exit
fi

readonly work=target/packages root=target/packages/root
rm -rf $work
mkdir -p $root
trap 'rm -rf --one-file-system $root' EXIT

bare_make
if [[ ${1-} == dist ]]; then
    install -D -m 644 -t $work/deb target/dist/{"postgresql-$GUNDB_MAJOR-gundb",gundb}_*.deb
else
    packaging/deb.sh target/pg/15/bin/pg_config "${1:-dev}" $work/deb
fi
tar --extract --file=$bare_tar --directory=$root
cp $work/deb/*.deb $root/tmp/
awk '/^```/ { is_sql = $0 == "```sql"; next } is_sql' docs/how-to/install.md >$root/tmp/readme.sql

if command -v systemd-analyze >/dev/null; then
    mkdir $work/unit
    dpkg-deb --fsys-tarfile $work/deb/gundb_*.deb | tar --extract --directory=$work/unit
    # Of the unit's dependencies, only kill is installed.
    install -D -m 755 /dev/null $work/unit/bin/kill
    printf '[Unit]\n' | tee $work/unit/usr/lib/systemd/system/{sysinit,basic,shutdown,network-online,multi-user}.target >/dev/null
    printf '[Service]\nExecStart=/bin/kill\n' >$work/unit/usr/lib/systemd/system/modprobe@.service
    # The drop-ins for couriers must not weaken the sandbox (exposure in tenths), except for sendmail, which has to gain
    # privileges.
    for instance in boat mail tape sendmail; do
        [[ $instance == boat ]] || install -D -m 644 -t "$work/unit/etc/systemd/system/gundb@$instance.service.d" \
            "$work/unit/usr/share/gundb/couriers/$instance.conf"
        systemd-analyze verify --man=no --root="$(realpath $work/unit)" "gundb@$instance.service"
        [[ $instance == sendmail ]] ||
            systemd-analyze security --offline=true --threshold=70 --root="$(realpath $work/unit)" "gundb@$instance.service" >/dev/null
    done
    echo "the unit is one, with its drop-ins too"
else
    echo "skipped: systemd-analyze, to verify the unit, is not here"
fi

# The remaining output comes from inside the namespaces.
# shellcheck disable=SC2016 # $0 is the inner shell's
unshare --mount --pid --net --ipc --uts --fork --kill-child bash -c 'mount -t proc proc "$0/proc" && exec chroot "$0" /bin/bash -s' $root <<'INSIDE'
set -euo pipefail
export PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive PGOPTIONS='-c client_min_messages=warning'
trap 'echo "failed: $BASH_COMMAND" >&2' ERR
cd /tmp
install() { apt-get install --yes -qq --no-install-recommends "$@" >/tmp/apt.log 2>&1 </dev/null || { tail -n 20 /tmp/apt.log; exit 1; }; }
# Lists all files except those of running programs, apt, dpkg and servers.
files() { find / -xdev \( -path /proc -o -path /tmp -o -path /run -o -path /var/log -o -path /var/cache -o -path /var/lib/apt -o -path /var/lib/dpkg -o -path /var/lib/postgresql \) -prune -o -print | sort; }
as_postgres() { runuser -u postgres -- "$@"; }
sql() { as_postgres psql -X -qAt -v ON_ERROR_STOP=1 "$@" </dev/null; }

apt-get install --simulate --no-install-recommends ./*.deb | grep "^Inst postgresql-$GUNDB_MAJOR " >/dev/null || { echo "the extension does not ask for PostgreSQL"; exit 1; }

mkdir -p /etc/postgresql-common/createcluster.d
echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/gundb.conf
install man-db postgresql-$GUNDB_MAJOR
pg_createcluster $GUNDB_MAJOR main --pgoption listen_addresses= >/dev/null 2>&1
pg_ctlcluster $GUNDB_MAJOR main start
files >before

echo "--- install"
install ./*.deb
dpkg-query -W -f '${Package} ${Version} ${Status}\n' gundb postgresql-$GUNDB_MAJOR-gundb
said=$(sql -c 'CREATE EXTENSION gundb' 2>&1) && { echo "the extension was made without being loaded"; exit 1; }
grep -q shared_preload_libraries <<<"$said" || { echo "$said"; exit 1; }
sql -c "ALTER SYSTEM SET shared_preload_libraries = 'gundb'"
pg_ctlcluster $GUNDB_MAJOR main restart
sql -c 'CREATE EXTENSION gundb' -c "SELECT gundb.set_site_name('shore')" -c "SELECT gundb.create_stream('orders')" \
    -c "INSERT INTO orders (type, data) VALUES ('Ordered', '{}')" -c 'SELECT count(*) FROM orders' | tail -n 1 | grep -qx 1
as_postgres createdb shop
[[ $(sql -d shop -f readme.sql | tail -n 1) == '1|Lamp' ]]
sql -c 'DROP DATABASE branch' -c 'DROP DATABASE shop WITH (FORCE)'
echo "the extension works, and so do the manual's two sites"

gundb --store /tmp/boat init --name boat
gundb --store /tmp/boat stream create orders
gundb --store /tmp/boat append orders Ordered --data '{}' >/dev/null
[[ $(gundb --store /tmp/boat read orders | wc -l) == 1 ]]
as_postgres gundb --store 'postgres://postgres@%2Fvar%2Frun%2Fpostgresql/postgres' stream list | grep -q orders
echo "the program works"
for page in gundb gundb-peer-add gundb-view-create; do
    man --warnings "$page" 2>man.err | grep -q NAME
    [[ ! -s man.err ]] || { cat man.err; exit 1; }
done
bash -n /usr/share/bash-completion/completions/gundb
echo "manual pages render: $(ls /usr/share/man/man1/gundb* | wc -l)"

echo "--- purge"
sql -c 'SELECT gundb.uninstall(keep_tables => false)' -c 'DROP EXTENSION gundb'
sql -c 'ALTER SYSTEM RESET shared_preload_libraries'
pg_ctlcluster $GUNDB_MAJOR main restart
apt-get purge --yes -qq gundb postgresql-$GUNDB_MAJOR-gundb >/dev/null
[[ $(sql -c 'SELECT 1') == 1 ]]
files >after
diff before after
echo "nothing is left behind"
pg_ctlcluster $GUNDB_MAJOR main stop
INSIDE
echo "packages: passed in $SECONDS seconds"
