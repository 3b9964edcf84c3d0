# shellcheck shell=bash
# Sources of Debian's packages, for scripts that `source` this file.

# Prints GUNDB_MIRROR, or the mirror that this machine uses.
debian_mirror() {
    # shellcheck disable=SC2016 # apt fills it in
    local mirror=${GUNDB_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)}
    echo "${mirror:?apt knows no mirror of Debian: run apt-get update, or set GUNDB_MIRROR}"
}

# debian_security SUITE: prints the source of a Debian release's security updates, if this machine has one.
debian_security() {
    # shellcheck disable=SC2016 # apt fills it in
    apt-get indextargets --format 'deb $(REPO_URI) $(CODENAME) main' "Codename: $1-security" | sed -n 1p
}

# debian_suite MAJOR: prints the Debian release that carries this PostgreSQL.
debian_suite() {
    case $1 in
        15) echo bookworm ;;
        17) echo trixie ;;
        18) echo forky ;;
        *) echo "no Debian release carries PostgreSQL $1; use make deb PG_CONFIG=…" >&2; return 1 ;;
    esac
}
