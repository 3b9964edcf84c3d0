# shellcheck shell=bash
# A bare Debian for scripts that `source` this file: the release that carries PostgreSQL GUNDB_MAJOR (15).
#
#   bare_make     creates target/bare/RELEASE.tar once: Debian's smallest system, and beside it, not installed, the
#                 packages that gundb's packages and images need, so that nothing is downloaded later.
#
# Invariants: only target/ is written to, apart from the packages that setup.sh installs. Concurrent calls wait for the
# first one.

# shellcheck source=packaging/debian.sh
source packaging/debian.sh
export GUNDB_MAJOR=${GUNDB_MAJOR:-15}
bare_suite=$(debian_suite "$GUNDB_MAJOR")
bare_tar=target/bare/$bare_suite.tar

bare_make() {
    mkdir -p target/bare
    (
        flock 9
        [[ ! -e $bare_tar ]] || exit 0
        tests/setup.sh deploy
        echo "making a bare Debian: $bare_tar"
        # The mirror is this machine's, and so is the choice whether its lists may be old, as those of a snapshot are.
        options="Acquire::Languages \"none\"; $(apt-config dump Acquire::Check-Valid-Until)"
        # Its PostgreSQL must be as new as the one that the extension is built against.
        mapfile -t security < <(debian_security "$bare_suite")
        # shellcheck disable=SC2016 # it is mmdebstrap who fills in $1
        mmdebstrap --mode=root --variant=minbase --format=tar --quiet --skip=cleanup/apt --aptopt="$options" \
            --customize-hook='echo force-unsafe-io >"$1/etc/dpkg/dpkg.cfg.d/test"' \
            --customize-hook='chroot "$1" apt-get clean' \
            --customize-hook='chroot "$1" apt-get install --yes -qq --download-only --no-install-recommends \
                ca-certificates man-db "postgresql-$GUNDB_MAJOR" >/dev/null' \
            "$bare_suite" "$bare_tar.new" "$(debian_mirror)" "${security[@]}" &&
            mv "$bare_tar.new" "$bare_tar"
    ) 9>target/bare/lock
}
