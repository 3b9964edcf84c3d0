#!/usr/bin/env bash
# Makes the files of a release in target/dist, on Debian 12:
#
#   release.sh debs|binaries|images|wheel|checksums
#
# The Debian packages are for this machine's architecture, amd64 or arm64. The other parts are made on amd64.
# The images are made of the files in the Debian packages, on DEBIAN_IMAGE (debian:bookworm-slim). For a quick trial,
# PROFILE=dev leaves the extension unoptimised.
set -euo pipefail
cd "$(dirname "$0")/.."

version=$(sed -nE "s/^default_version = '(.*)'/\1/p" gundb.control)
readonly dist=target/dist
mkdir -p $dist

debs() {
    local major pg_config
    for major in 15 16 17 18; do
        pg_config=$(packaging/headers.sh "$major")
        # One target directory for all, so that they share the dependencies.
        GUNDB_TARGET_DIR=$PWD/target/install/release packaging/deb.sh "$pg_config" "${PROFILE:-release}" $dist server
    done
    packaging/deb.sh "$pg_config" release $dist edge
}

binaries() {
    install -m 755 target/binary/gundb "$dist/gundb-$version-linux-amd64"
    install -m 755 target/aarch64-unknown-linux-gnu/binary/gundb "$dist/gundb-$version-linux-arm64"
}

images() {
    local context=target/images base=${DEBIAN_IMAGE:-debian:bookworm-slim} image package
    rm -rf $context
    mkdir -p $context/prebuilt $context/docker
    dpkg-deb --extract "$dist/postgresql-15-gundb_$version"-*_amd64.deb $context/prebuilt/server
    dpkg-deb --extract "$dist/gundb_$version"-*_amd64.deb $context/prebuilt/edge
    cp docker/*.sh $context/docker
    for image in server edge; do
        docker build --target $image --tag "gundb-$image:$version" --tag gundb-$image --build-arg RUST_IMAGE="$base" \
            --build-arg DEBIAN_IMAGE="$base" --build-arg PREBUILT=prebuilt --file docker/Dockerfile $context
        docker save "gundb-$image:$version" gundb-$image:latest | gzip >"$dist/gundb-$image-$version.tar.gz"
    done
    for package in "$dist/postgresql-18-gundb_$version"-*.deb; do
        image=$(packaging/extension-image.sh "$package")
        docker save "$image" | gzip >"$dist/${image/:/-}.tar.gz"
    done
}

wheel() { target/venv/bin/python -m pip wheel --quiet --disable-pip-version-check --no-deps --wheel-dir $dist ./clients/python; }

checksums() (
    cd $dist
    sha256sum -- *gundb* | tee SHA256SUMS
)

case ${1-} in
    debs | binaries | images | wheel | checksums) "$1" ;;
    *) sed -n '4s/^# *//p' "$0" >&2; exit 2 ;;
esac
