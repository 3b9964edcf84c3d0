#!/usr/bin/env bash
# Makes an image for CloudNativePG's image volumes from a Debian package of the extension, and prints its name:
#
#   extension-image.sh postgresql-18-gundb_VERSION_ARCHITECTURE.deb
#
# The image has only files, in the layout that CloudNativePG expects: /lib and /share/extension. Nothing runs during the
# build, so any machine makes the image for any architecture.
set -euo pipefail
umask 022

package=$1
field() { dpkg-deb --field "$package" "$1"; }
name=$(field Package) version=$(field Version) architecture=$(field Architecture)
major=${name//[^0-9]/}
((major >= 18)) || { echo "$name: image volumes need PostgreSQL 18 or later" >&2; exit 1; }
readonly image=gundb-extension:${version%-*}-$major-$architecture

context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
dpkg-deb --extract "$package" "$context"
cat >"$context/Dockerfile" <<DOCKERFILE
FROM scratch
COPY usr/lib/postgresql/$major/lib /lib
COPY usr/share/postgresql/$major/extension /share/extension
COPY usr/share/doc/$name/copyright usr/share/doc/$name/crates.gz /licenses/
DOCKERFILE
docker build --quiet --platform "linux/$architecture" --tag "$image" "$context" >&2
echo "$image"
