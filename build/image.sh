#!/bin/sh
# image.sh PROGRAM: builds the container image `serf` from the program and Debian's busybox-static, without a base
# image. The directory texts/ from `make` must be beside the program. ENGINE selects docker or podman.
set -eu

fail() {
    echo "$*" >&2
    exit 1
}

program=$(realpath "$1")
cd "$(dirname "$0")/.."
engine=${ENGINE:-$(command -v docker || command -v podman)} || fail "Missing: docker or podman"
busybox=$(command -v busybox) || fail "Missing package: busybox-static"
! ldd "$busybox" >/dev/null 2>&1 || fail "$busybox needs shared libraries. Install the package busybox-static."
# The processor's number in the ELF header.
[ "$(od -An -j18 -N2 "$program")" = "$(od -An -j18 -N2 "$busybox")" ] ||
    fail "$program and $busybox are for different processors."

umask 022
rm -rf out/image
mkdir -p out/image/bin out/image/usr/bin
mkdir -m 1777 out/image/tmp
install "$program" out/image/usr/bin/serf
install "$busybox" out/image/bin/busybox
install -D -m 644 "$(dirname "$program")/texts/LICENSES" out/image/usr/share/serf/LICENSES
mkdir out/image/usr/share/busybox
# The help begins with the version and the copyright.
"$busybox" --help | sed '/^$/q' | cat - dist/notices/GPL-2.0 >out/image/usr/share/busybox/LICENSE
for tool in $("$busybox" --list | grep -vx busybox); do
    ln -s busybox "out/image/bin/$tool"
done

# podman's own image format has no health check.
DOCKER_BUILDKIT=1 BUILDAH_FORMAT=docker "$engine" build -q -f dist/Dockerfile --target busybox -t serf .
